"""Puts printed statements together as a script: with a header, imports, a clock if it jumps, and the assertion."""

import json
import re
import textwrap
from itertools import groupby
from typing import NamedTuple

from ..calls import write_probe
from .assertions import Ending
from .readers import Readers
from .recording import SEPARATOR, Recording, Statement, UnsupportedRun

MAX_COLUMNS = 120
WANTED_LINES = 20
"""A longer script gets loops for repeated statements."""
MIN_REPETITIONS = 3
_UPDATE = re.compile(r"\bupdate\d+\b(?! =)|\bupdates\d+\[\d+\]")
_TWO_DECLARATIONS = re.compile(r"((const|let) .*);\n\2 (.*)")
_TWO_EMPTY_LISTS = re.compile(r"([\w, ]+) = ([][, ]+)\n(\w+) = \[\]")
_LIBRARY_NAME = re.compile(r"\b[A-Z](?=\.)")
"""The capital letter by which a wrapper in JavaScript names its library, as in `Y.Doc`."""
_PYTHON_CLOCK = "now = time.time_ns()", "time.time_ns, time.time = lambda: now, lambda: now / 1e9"
_JAVASCRIPT_CLOCK = "let now = Date.now();", "Date.now = () => now;"


class Script(NamedTuple):
    """The `text` of a script. `probe` is the same, but prints what its last statement is about to compare."""

    text: str
    probe: str


def lay_out(
    recording: Recording, printed: list[tuple[Statement, str]], ending: Ending, header: str, readers: Readers
) -> Script:
    """Return the script with these statements. `header` is the text of its comment. Raises UnsupportedRun."""
    is_javascript = recording.is_javascript
    *body, last = _insert_jumps(recording, [(one, text) for one, text in printed if one.kind != "import"])
    head = [f"{'//' if is_javascript else '#'} {line}" for line in textwrap.wrap(header, 116)]
    head += _list_imports(recording, printed, "\n".join([*body, last]))
    sides = last.split(SEPARATOR) if ending.values else []
    last = _write_assertion(sides, ending, is_javascript) if sides else _allow_refusals(last, recording)
    if _count_lines(*head, *body, last) > WANTED_LINES:
        body = _roll_loops(body, is_javascript)
    body = _join_declarations(body, is_javascript)
    definitions = _list_definitions(recording, readers, "\n".join([*body, last]))
    # An empty line precedes the statements, unless only that would make the script too long.
    gap = [""] if definitions or _count_lines(*head, *body, last) != WANTED_LINES else []
    start = "\n".join([*head, *definitions, *gap, *body])
    return Script(f"{start}\n{last}\n", f"{start}\n{write_probe(sides, is_javascript)}\n{last}\n")


def _count_lines(*texts: str) -> int:
    return sum(text.count("\n") + 1 for text in texts)


def _list_imports(recording: Recording, printed: list[tuple[Statement, str]], code: str) -> list[str]:
    """Return the imports for the `code`. A clock comes before the library, which may take it when it is loaded."""
    lines: list[str] = []
    if not recording.is_javascript:
        lines += (f"import {name}" for name in ("copy", "json") if re.search(rf"(?<![\w.]){name}\.", code))
    if any(phase.jump for phase in recording.phases):
        lines += _JAVASCRIPT_CLOCK if recording.is_javascript else ("import time", *_PYTHON_CLOCK)
    return lines + list(dict.fromkeys(text for one, text in printed if one.kind == "import"))


def _list_definitions(recording: Recording, readers: Readers, code: str) -> list[str]:
    """Return the wrapper's functions that the `code` calls, with empty lines before them."""
    namespace = max((one.text for one in recording.statements if one.kind == "reader"), default="")
    texts = [_LIBRARY_NAME.sub(rf"\g<0>{namespace}", one) for one in readers.list_definitions(code)]
    return ["", *texts] if texts and recording.is_javascript else [f"\n{one}" for one in texts]


def _insert_jumps(recording: Recording, printed: list[tuple[Statement, str]]) -> list[str]:
    """Return the texts of the statements, with one that moves the clock wherever it has jumped."""
    texts, reached = [], 0
    for statement, text in printed:
        if statement.kind != "list" and statement.phase > reached:
            if jump := sum(phase.jump for phase in recording.phases[reached + 1 : statement.phase + 1]):
                texts.append(f"now += {jump};" if recording.is_javascript else f"now += {jump} * 10**6")
            reached = statement.phase
        texts.append(text)
    return texts


def _write_assertion(sides: list[str], ending: Ending, is_javascript: bool) -> str:
    """Return the assertion, and as a comment the values that it has got, if there is room."""
    left, right = sides
    line = f'require("assert").deepStrictEqual({left}, {right});' if is_javascript else f"assert {left} == {right}"
    values = " and ".join("nothing" if value is None else json.dumps(value) for value in ending.values)
    commented = f"{line}{' //' if is_javascript else '  #'} got {values}"
    return commented if len(commented) <= MAX_COLUMNS else line


def _allow_refusals(text: str, recording: Recording) -> str:
    """Let the failing statement raise a documented refusal, since a repair may turn the failure into one."""
    if not recording.refusals:
        return text
    if None in recording.refusals:
        raise UnsupportedRun("the class declares refusals other than by their messages")
    if recording.is_javascript:
        test = " && ".join(f"!String(error).includes({json.dumps(one)})" for one in recording.refusals)
        return f"try {{\n{textwrap.indent(text, '  ')}\n}} catch (error) {{\n  if ({test}) throw error;\n}}"
    test = " and ".join(f"{one!r} not in str(error)" for one in recording.refusals)
    return f"try:\n{textwrap.indent(text, '    ')}\nexcept Exception as error:\n    if {test}:\n        raise"


def _roll_loops(texts: list[str], is_javascript: bool) -> list[str]:
    """Replace consecutive statements that differ at most in one update by a loop."""
    result = []
    for form, group in groupby(texts, lambda text: _UPDATE.sub("update", text, count=1)):
        repeated = list(group)
        updates = ", ".join(match[0] for match in map(_UPDATE.search, repeated) if match)
        if len(repeated) < MIN_REPETITIONS and (len(repeated) == 1 or "\n" not in form):
            result += repeated
        elif is_javascript:
            head = f"for (const update of [{updates}])" if updates else f"for (let i = 0; i < {len(repeated)}; i++)"
            result.append(f"{head} {form}" if len(head + form) < MAX_COLUMNS else f"{head}\n  {form}")
        else:
            head = f"for update in ({updates}):" if updates else f"for _ in range({len(repeated)}):"
            result.append(f"{head}\n{textwrap.indent(form, '    ')}")
    return result


def _join_declarations(texts: list[str], is_javascript: bool) -> list[str]:
    """Join consecutive declarations that fit on one line; in Python only those of empty lists."""
    pattern, replacement = (_TWO_DECLARATIONS, r"\1, \3") if is_javascript else (_TWO_EMPTY_LISTS, r"\1, \3 = \2, []")
    result = texts[:1]
    for text in texts[1:]:
        match = pattern.fullmatch(f"{result[-1]}\n{text}")
        if match and len(joined := match.expand(replacement)) <= MAX_COLUMNS:
            result[-1] = joined
        else:
            result.append(text)
    return result
