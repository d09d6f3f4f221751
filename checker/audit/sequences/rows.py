"""The table operations in which the check of --sequence is written (`query`). They know nothing of what it seeks.

`check` implements them with NumPy, and `on_spark.sequence_windows` with Spark.
"""

from collections.abc import Mapping, Sequence
from typing import Any, Protocol, Self

Values = Any
"""A column: an array of NumPy, or an expression of Spark. Both have comparisons, arithmetic, `&`, `|` and `~`."""


class Rows(Protocol):
    """Some records of a log, in the order in which they are checked. No method changes its table.

    Beside the columns of `rules.RECORDS`, there are `position`, which sorts as the positions do; `number`, if they are
    whole numbers; and `record`, a reference to the record itself. A group, as in SQL, is the rows that agree in some
    columns, in which null equals null.
    """

    def __getitem__(self, name: str) -> Values:
        """Return a column."""

    def assign(self, **columns: Values) -> Self:
        """Return the table with more columns."""

    def choose(self, condition: Values, if_true: Values, if_false: Values) -> Values:
        """Return one of two values for each row."""

    def where(self, condition: Values) -> Self:
        """Return the rows that satisfy a condition."""

    def cache(self) -> Self:
        """Return the same rows, to be used several times."""

    def scan(self, group: Sequence[str], maxima: Mapping[str, str], by: Sequence[str] = ()) -> Self:
        """Add running maxima: `maxima={"a": "b"}` adds as `a` the greatest `b` of the earlier rows of the group.

        Also add `is_first`, for the rows that have no earlier one; their maxima are undefined. The rows are sorted by
        the columns `by`, and then by their order. Columns that are not named here may be lost until `restore`. Missing
        values are passed over, but the first column of `maxima` must have none.
        """

    def restore(self, records: Self) -> Self:
        """Add the columns that `scan` has lost, from a table that has all these rows."""

    def narrow(self, other: Self, group: Sequence[str], positions: Sequence[str] = ()) -> Self:
        """Return at least the rows whose group occurs in `other`. This only saves time.

        With `positions`, a row is needed only if one of these columns of `other` has its position.
        """

    def look_up(self, name: str, records: Self, group: Sequence[str], position: str) -> Self:
        """Add as `name` the first `record` in `records` with this row's group, and the position in column `position`.

        There must be one, and `records` must include these rows.
        """

    def has_other_disposition(self, earlier: str) -> Values:
        """Return whether the record in the column `earlier` has a status in its `disposition` that this row lacks."""

    def merge(self, others: Sequence[Self], by: str) -> Self:
        """Unite tables, with the columns that all have. Of the rows of one record, keep that with the least `by`."""

    def sum(self, *columns: Values) -> list[int]:
        """Return the sum of each column; for a condition, the number of rows that satisfy it."""

    def list_ranges(self, group: Sequence[str], within: Sequence[str], limit: int) -> list[dict[str, Any]]:
        """Return some groups, each with its columns, its `lowest` and `highest` number, and the `size` of its set of
        positions. A group is left out if it is the only one of its wider group by the columns `within`."""

    def list_keys(self, limit: int) -> list[str]:
        """Return the first distinct keys, in alphabetical order."""

    def list_pairs(self, other: str, limit: int) -> list[tuple[dict[str, Any], dict[str, Any]]]:
        """Return the first rows by file and line, each with the record to which its column `other` refers."""
