"""The result of an SQL query, as Python values, aligned text, CSV and JSON."""

from __future__ import annotations

import csv
import io
import json
from numbers import Number
from typing import Any

import pyarrow as pa
from rich.text import Text

from precede.checker.core.report import format_table
from precede.checker.core.result import JobResult
from precede.checker.support.files import escape_csv_formula
from precede.checker.support.formats.spark_exploration import QUERY
from .queries import first_rows, format_cell


class QueryResult(JobResult):
    """The first `rows` of a query, the names of its `columns`, and whether these rows are `complete`.

    `table` has the same rows in Arrow. `computed` counts the rows that were computed: all, if Parquet was written.
    """

    trace = None

    def __init__(self, table: pa.Table, max_rows: int) -> None:
        self.table, self.computed = table.slice(0, max_rows), int(table.num_rows)
        self.columns, self.rows, self.complete = first_rows(table, max_rows)

    def lines(self) -> list[Text]:
        """Return the rows in aligned columns, with numbers to the right."""
        columns = range(len(self.columns))
        numeric = [i for i in columns if all(isinstance(row[i], int | float | None) for row in self.rows)]
        return format_table(
            [[Text(format_cell(value)) for value in row] for row in (self.columns, *self.rows)], right=numeric
        )

    def as_json(self) -> dict[str, Any]:
        """Return the JSON object of `precede query`. Values that JSON cannot represent become strings."""
        rows = json.loads(json.dumps(self.rows, default=str))
        return QUERY.document(columns=self.columns, rows=rows, complete=self.complete)

    def as_csv(self) -> str:
        """Return the rows as CSV with a header. Strings that a spreadsheet would run as formulas are escaped."""

        def encode(value: object) -> str:
            return (
                ""
                if value is None
                else format_cell(value)
                if isinstance(value, Number)
                else escape_csv_formula(format_cell(value))
            )

        out = io.StringIO()
        csv.writer(out, lineterminator="\n").writerows(map(encode, row) for row in (self.columns, *self.rows))
        return out.getvalue()
