"""Decide once for all files whether 06/01/2026 has the day or the month first.

One file, or one block of it, often has a single day, which shows nothing. So the times of all files with the same
notation are read ahead of the audit, until one of them fits only one order.
"""

import re
from collections import defaultdict
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from precede.checker.support.errors import EnvironmentProblem, UsageError
from ..execution import dictionary_encode
from . import encodings
from .fields import to_string
from .rotation import read_first_events
from .sources import Log, ReadOptions, read_log
from .times import DATE_ORDERS, measure_misfit, parse_texts

NUMERIC_DATE = (
    r"(?:^|[^\d./:-])(?P<date>\d\d?(?P<mark>[./-])\d\d?(?:[./-]\d\d(?:\d\d)?)?)(?:[ ,T]+\d\d?:|[./-]\d{2,4}$)"
)
MAX_WHOLE_BYTES = 2**27
"""Files are read whole up to this total size. Of the others, only the first lines count."""
UNDECIDED = "nothing shows whether the dates have the day or the month first, so they order nothing; write YYYY-MM-DD"


def settle_date_order(logs: Sequence[Log], reading: ReadOptions, order: str | None) -> list[Log]:
    """Return the logs with the order of day and month, or without their times if a guess would change their order.

    Raises UsageError if the audit, whose --order is `order`, cannot do without these times.
    """
    notations = defaultdict(list)
    for log in logs:
        if date := re.search(NUMERIC_DATE, _show_time(log)):
            notations[date["mark"]].append(log)
    settled = list(logs)
    for group in notations.values():
        # The times of a lone file sort nothing, and only confirm its lines. A guess does that better than no times.
        likelier, is_ambiguous = _choose_order(group, reading)
        may_guess = len(logs) == 1 and order in (None, "lines")
        date_order = likelier if may_guess or not is_ambiguous else None
        if date_order is None:
            message = f"{reading.name(group[0].path)}: {UNDECIDED}"
            if order == "lines":
                reading.notes.append(message)
            elif order or group[0].table:
                raise UsageError(message)
            else:  # the times might have contradicted the lines, or the names of the files
                reading.doubts.append(f"{message}, or name the files from the oldest to the newest, with --order lines")
        for log in group:
            fields = log.form.layout.fields if date_order else {**log.form.layout.fields, "time": [], "end": []}
            settled[log.number] = _change_layout(
                log, date_order=date_order, guesses_dates=is_ambiguous and may_guess, fields=fields
            )
    return settled


def _show_time(log: Log) -> str:
    """Return a text that has the log's first time. The groups of --parser have no examples."""
    layout = log.form.layout
    if log.form.parser and layout.fields.get("time"):
        return next(encodings.read_chunks(log.path, log.encoding, size=2**16), "")
    return next((to_string(layout.examples[name]) for name in layout.sampled_fields("time")), "")


def _change_layout(log: Log, **changes: Any) -> Log:
    return replace(log, form=replace(log.form, layout=replace(log.form.layout, **changes)))


def _choose_order(logs: Sequence[Log], reading: ReadOptions) -> tuple[str, bool]:
    """Return the one of `DATE_ORDERS` that fits better, and whether both fit and sort the times differently."""
    times: dict[str, list[list[float | None]]] = {order: [] for order in DATE_ORDERS}
    for texts in _read_time_texts(logs, reading):
        for order, files in times.items():
            files.append(parse_texts(texts, order))
        if len({files[-1].count(None) for files in times.values()}) > 1:
            break
    misfits = {order: measure_misfit(files) for order, files in times.items()}
    evidence = {misfit._replace(span=0) for misfit in misfits.values()}
    is_ambiguous = len(evidence) == 1 and len(set(map(_rank_times, times.values()))) > 1
    return min(DATE_ORDERS, key=misfits.__getitem__), is_ambiguous


def _rank_times(files: Sequence[list[float | None]]) -> tuple[int, ...]:
    """Return the indices that sort the times of all files together."""
    return tuple(np.argsort([time or 0 for file in files for time in file], kind="stable"))


def _read_time_texts(logs: Sequence[Log], reading: ReadOptions) -> Iterator[list[str]]:
    """Yield for each log the times, as it spells them, of the first and last line of each stretch with one date."""
    yield from ([_show_time(log)] for log in logs if not log.form.parser)  # one of these often decides
    size = 0
    for log in logs:
        fields = log.form.layout.fields
        unparsed = _change_layout(log, fields={**fields, "name": fields["time"], "time": [], "end": []})
        with suppress(EnvironmentProblem, OSError):  # the audit reports it when it reads the file
            size += log.path.stat().st_size
            read = read_log if size <= MAX_WHOLE_BYTES else read_first_events
            yield _thin_out(read(unparsed, reading).select(["name", "line"]).sort_by("line")["name"].drop_null())


def _thin_out(texts: pa.ChunkedArray) -> list[str]:
    _, dates = dictionary_encode(pc.struct_field(pc.extract_regex(texts, NUMERIC_DATE), "date"))
    is_edge = (np.diff(dates, prepend=-1) != 0) | (np.diff(dates, append=-1) != 0)
    return list(texts.filter(is_edge).to_pylist())
