"""Find the header of a table with commas, semicolons, tabs, bars or spaces between its cells, and read its rows.

A table is recognised by a header with names that the audit knows, such as `process` or `offset`.

`read_csv_entries` defines how rows are read, line by line in Python. Arrow is many times quicker, but knows nothing of
remarks, repeated headers, or records inside cells. So it gets only the *regular* blocks of lines, which have none.
"""

import csv
import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from itertools import chain
from typing import NamedTuple

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc
from pyarrow import csv as arrow_csv

from precede.checker.support.decoding import KEPT_BYTE
from ..arrays import take_batches
from .encodings import Line, split_block
from .fields import FIELD_NAMES, FieldLayout, normalise_name
from .line_formats import unwrap_record
from .nested_lists import open_lists
from .records import (
    BATCH_SIZE,
    Entry,
    Skipped,
    build_events_table,
    build_suspect_rows,
    find_unread_rows,
    normalise_table,
    skip_line,
)
from .sequence_fields import is_counter, is_log_position, split_compound
from .vocabulary import Vocabulary

CSV_SEPARATORS = ",\t;| "
MAX_TITLE_LINES = 30
"""The most lines, such as a title or comments, that may precede the header."""
MAX_HEADER_LENGTH = 20_000
MAX_HEADER_VARIANTS = 2
"""Joined exports may have two headers. More rows that differ only beside the known names are a log of `name: value`."""
IRREGULAR_CHARACTERS = "{=\r\0\x1b\x1a\ufeff"
"""The signs of a record inside a cell, and the characters that the reader of lines removes."""
RULE_LINE = r"(?m)^ *\|? *:?-+:? *(?:\| *:?-+:? *)+\|? *$"
"""Matches the line below the header of a Markdown table."""


class CsvHeader(NamedTuple):
    """The row of a CSV file that names the columns."""

    line: int
    separator: str
    names: list[str]


def find_header(lines: Sequence[Line], user_fields: Iterable[str], words: Vocabulary) -> CsvHeader | None:
    """Return the first leading row with the most known field names, or None if the lines are not a table."""
    usual = (name for names in FIELD_NAMES.values() for name in names)
    users = (normalise_name(part) for name in user_fields for part in (name, *split_compound(name)))
    known = {*usual, "key", *users} - {""}
    candidates: list[tuple[int, CsvHeader, frozenset[str]]] = []
    rows_with: dict[frozenset[str], set[tuple[str, ...]]] = defaultdict(set)  # by their known names
    leading = [(at, line) for at, line in lines[:MAX_TITLE_LINES] if len(line) < MAX_HEADER_LENGTH]
    rows = {separator: [_split_row(line, separator) for _, line in leading] for separator in CSV_SEPARATORS}
    for index, (number, line) in enumerate(leading):
        if "{" in line:  # a brace means JSON or a vector clock, which a row may have, but no header
            continue
        for separator in CSV_SEPARATORS:
            names = rows[separator][index]
            found = frozenset(known.intersection(map(normalise_name, names)))
            # A name like that of a position, such as `lsn`, is enough too.
            count = len(found) or any(n.isidentifier() and (is_log_position(n) or is_counter(n)) for n in names)
            is_named = count and _may_be_header(names, count, separator, words)
            if is_named and not _is_event(names, rows[separator], words):
                candidates.append((count, CsvHeader(number, separator, _make_unique(names)), found))
                rows_with[found].add(tuple(names))
    _, best, found = max(candidates, key=lambda candidate: candidate[0], default=(0, None, frozenset()))
    return None if words.sought and found and len(rows_with[found]) > MAX_HEADER_VARIANTS else best


def parse_header(line: str) -> CsvHeader | None:
    """Return the first line of a part file as its header; None unless it is only names. They need not be known."""
    separator = max(CSV_SEPARATORS.strip(" "), key=line.count)
    if not KEPT_BYTE.sub("", line).replace("\t", "").isprintable():
        return None
    names = _split_row(line, separator)
    is_header = names and all(re.fullmatch(r"(?!\d)[\w@][\w.()-]*", KEPT_BYTE.sub("_", name)) for name in names)
    return CsvHeader(1, separator, _make_unique(names)) if is_header else None


def _split_row(line: str, separator: str) -> list[str]:
    row = next(csv.reader([_normalise_spaces(line, separator)], delimiter=separator, skipinitialspace=True))
    return [cell.strip() for cell in row]


def _is_event(cells: list[str], rows: list[list[str]], words: Vocabulary) -> bool:
    """Return whether a row with known names is an event all the same, such as "node,send,message".

    The name of a column may have a verb too, as `sent_at` does. But the cells below it then have none.
    """
    others = [row for row in rows if len(row) == len(cells) and row != cells]
    columns = [column for column, cell in enumerate(cells[:2]) if words.kind(cell)]
    return any(not others or any(words.kind(row[column]) for row in others) for column in columns)


def _may_be_header(names: list[str], known_count: int, separator: str, words: Vocabulary) -> bool:
    if separator == " ":  # prose has such words too, so all must be known
        return known_count == len(names) > 2
    is_plain = all(KEPT_BYTE.sub("_", name).isidentifier() or name in words.sought for name in names)
    has_position = is_plain and any(normalise_name(name) in map(normalise_name, names) for name in words.sought[:1])
    return known_count > 1 or len(names) > 2 or has_position


def _make_unique(names: list[str]) -> list[str]:
    """Add its column's number to each name that occurred before."""
    return [f"{name} {i + 1}" if name in names[:i] else name for i, name in enumerate(names)]


def _normalise_spaces(line: str, separator: str) -> str:
    """Strip trailing spaces from a row. If spaces separate the cells, collapse each run of white space to one."""
    return " ".join(line.split()) if separator == " " else line.rstrip(" ")


def read_csv_entries(header: CsvHeader, lines: Iterable[Line], words: Vocabulary) -> Iterator[Entry]:
    """Yield the rows below the header, ignoring titles above it, empty rows, rule lines and repeated headers."""
    width = len(header.names)
    for row_lines, cells in _read_rows(header, lines):
        (number, text), *continuation = row_lines
        if isinstance(cells, csv.Error):
            yield number, Skipped(f"not CSV: {cells}")
            continue
        filled = len(cells) - cells.count("")
        # A quoted cell may span lines. But if one of those looks like a whole event, a quotation mark has swallowed it.
        if any(line.count(header.separator) >= width - 1 and words.find_verb(line) for _, line in continuation):
            last, _ = row_lines[-1]
            yield number, Skipped(f"a quotation mark is not closed, so the row runs on to line {last:,}")
        elif any(cells[width:]):
            yield number, Skipped(f"{len(cells)} cells below {width} names; quote a cell that holds the separator")
        elif (filled == 1 and not _is_lone_value(cells, width)) or text.startswith("# "):  # a remark between the rows
            yield number, skip_line(text, words)
        elif filled and cells != header.names and not re.match(RULE_LINE, text):
            yield number, unwrap_record(dict(zip(header.names, cells, strict=False)), words)


def _is_lone_value(cells: list[str], width: int) -> bool:
    """Return whether the only filled cell of a row is a number or an id, beside empty columns or none."""
    return len(cells) == width and bool(re.fullmatch(r"[\w.:/+-]*\d", "".join(cells)))


def _double_quotes(line: str, separator: str) -> str:
    """Return a row with "" where Spark escapes a quotation mark with a backslash. A row of standard CSV stays."""
    if '\\"' not in line:
        return line
    standard = re.compile(f"(?:{_build_cell_pattern(separator)})*")
    if standard.fullmatch(line + "\n"):
        return line

    def convert(cell: re.Match[str]) -> str:
        return re.sub(r'\\(["\\])', lambda escape: escape[1].replace('"', '""'), cell[0])

    converted = re.sub(r'(?<!\\)"(?>[^"\\]|\\.)*+"', convert, line)
    return converted if standard.fullmatch(converted + "\n") else line


def _read_rows(header: CsvHeader, lines: Iterable[Line]) -> Iterator[tuple[list[Line], list[str] | csv.Error]]:
    """Yield the lines of each row below the header, with its cells or the error in it."""
    taken: list[Line] = []  # what the reader has consumed for its current row

    def feed_reader() -> Iterator[str]:
        for number, line in lines:
            if number > header.line:
                taken.append((number, line))
                yield _double_quotes(_normalise_spaces(line, header.separator), header.separator) + "\n"

    reader = csv.reader(feed_reader(), delimiter=header.separator, skipinitialspace=True)
    while True:
        taken.clear()
        try:
            yield taken, next(reader)
        except StopIteration:
            return
        except csv.Error as error:
            yield taken, error


def parse_blocks(
    header: CsvHeader, blocks: Iterable[Line], layout: FieldLayout, file: int, default: str
) -> Iterator[pa.Table]:
    """Parse consecutive blocks of whole lines, each with the number of its first line."""
    is_key_a_list = not set(layout.fields.get("key", ())).isdisjoint(layout.fields.get("destinations", ()))
    for cells, first, lines in read_cells(header, blocks):
        if cells is None or layout.sought_in_lists or is_key_a_list:  # only the reader of lines handles lists
            for batch in take_batches(open_lists(read_csv_entries(header, lines, layout.words), layout), BATCH_SIZE):
                yield build_events_table(batch, layout, file, default)
        else:
            nulls = pa.nulls(cells.num_rows, pa.string())
            table = pa.table({name: cells[name] if name in header.names else nulls for name in layout.names})
            events = normalise_table(table, first + np.arange(cells.num_rows), file, default, layout)
            rows = np.array(find_unread_rows(events, layout), np.int64)
            unread = zip((first + rows).tolist(), cells.take(rows).to_pylist() if len(rows) else [], strict=True)
            yield pa.concat_tables([events, *build_suspect_rows(list(unread), [events], layout, file, default)])


def read_cells(header: CsvHeader, blocks: Iterable[Line]) -> Iterator[tuple[pa.Table | None, int, Iterable[Line]]]:
    """Yield the parts below the header: the cells as strings (None unless regular), the first line, and all lines."""
    rest = iter(blocks)
    for first, block in rest:
        while block and first <= header.line:
            first, block = first + 1, block.partition("\n")[2]
        if '"' in block and not _has_plain_quotes(block, header.separator):  # a cell may go on in the next block
            yield None, first, (line for one in chain([(first, block)], rest) for line in split_block(*one))
            return
        yield _parse_with_arrow(block, header), first, split_block(first, block)


def _has_plain_quotes(block: str, separator: str) -> bool:
    """Return whether quotation marks enclose only whole cells, each within one line."""
    return bool(pc.match_substring_regex(block, rf"\A(?:{_build_cell_pattern(separator)})*\z").as_py())


def _build_cell_pattern(separator: str) -> str:
    return rf'(?:[^"{separator}\n]*|"(?:[^"\n]|"")*")[{separator}\n]'


def _parse_with_arrow(block: str, header: CsvHeader) -> pa.Table | None:
    is_ambiguous = header.separator == " " or len(set(header.names)) < len(header.names)
    if is_ambiguous or any(character in block for character in IRREGULAR_CHARACTERS):
        return None
    if header.separator == "|" and pc.match_substring_regex(block, RULE_LINE).as_py():
        return None
    try:
        table = arrow_csv.read_csv(
            pa.BufferReader(block.encode()),
            arrow_csv.ReadOptions(column_names=header.names, block_size=2**22),
            arrow_csv.ParseOptions(delimiter=header.separator, ignore_empty_lines=False),
            arrow_csv.ConvertOptions(column_types=dict.fromkeys(header.names, pa.string())),
        )
    except pa.ArrowException:
        return None
    # A remark has a single cell or begins with "#", and a status line of kcat with "%".
    filled = sum(pc.binary_length(pc.utf8_trim_whitespace(column)).to_numpy() > 0 for column in table.columns)
    start = pc.utf8_trim_whitespace(table.column(0))
    signs = [pc.starts_with(start, "#"), pc.starts_with(start, "%"), pc.equal(start, header.names[0])]
    signs += [pc.greater_equal(pc.binary_length(column), csv.field_size_limit()) for column in table.columns]
    return None if np.any(filled < 2) or any(pc.any(sign).as_py() for sign in signs) else table
