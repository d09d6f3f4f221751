"""Match the expression of --parser against a log in a child process, so that endless backtracking can be killed.

The child reads a JSON request from standard input, and prints one JSON list per match.
"""

import json
import re
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

from precede.checker.spark.remote_files import LogPath, RemoteFolder, locate
from precede.checker.support.decoding import KEPT_BYTE, has_kept_bytes
from precede.checker.support.errors import EnvironmentProblem, UsageError
from precede.checker.support.portable import limit_memory
from precede.checker.support.subprocesses import TimeoutExpired, run_process
from .encodings import ANSI_COLOUR, UNDECODED_LINE, join_container_lines, read_whole_text
from .journal_entries import RECEIVED_AT, restore_message

MAX_MEMORY = 4 * 2**30
MAX_UNMATCHED_LENGTH = 2000
WHOLE_LINE = "(line)"
FLUSH_SECONDS = 0.02
_REST_OF_VALUE = re.compile(rf"[\w:./-]{{0,200}}+{KEPT_BYTE.pattern}", re.ASCII)


class Match(NamedTuple):
    """One result. `content` holds an event's named groups, or the text of a line that no match touches."""

    execution: str
    line: int
    content: dict[str, str] | str


def run_regex(
    path: LogPath, encoding: str, expression: str, delimiter: str | None, seconds: float, skip: int, keeps_lines: bool
) -> Iterator[Match]:
    """Yield the matches after the first `skip` lines of a log. With `keeps_lines`, each has the group `WHOLE_LINE`.

    Raises EnvironmentProblem if the log is unreadable, and UsageError if matching takes longer than `seconds`.
    """
    with tempfile.TemporaryFile() as output, tempfile.TemporaryFile() as errors:
        command = [sys.executable, "-P", "-c", f"from {__name__} import child; child()"]
        where = {"path": str(path), "is_local": isinstance(path, Path), "encoding": encoding}
        what = {"expression": expression, "delimiter": delimiter, "skip": skip, "keeps_lines": keeps_lines}
        request = json.dumps(where | what)
        try:
            done = run_process(command, seconds, request.encode(), stdout=output, stderr=errors)
        except TimeoutExpired:
            output.seek(0)
            lines = output.read().splitlines()
            at = Match(*json.loads(lines[-2])).line if len(lines) > 1 else 1  # the last line may be cut off
            raise UsageError(
                f"{path}: the regular expression did not come to its end within {seconds:g} s (it got to line {at:,} "
                "at least); give one that backtracks less, or a larger --parse-limit"
            ) from None
        if done.returncode:
            errors.seek(0)
            error_lines = errors.read().decode(errors="replace").strip().splitlines()
            why = error_lines[-1][:200] if error_lines else "the reader of the log ended early"
            raise EnvironmentProblem(f"{path}: {why}")
        output.seek(0)
        yield from (Match(*json.loads(line)) for line in output)


def child() -> None:
    """Run the child process: print each `Match` as a line of JSON."""
    request = json.load(sys.stdin)
    limit_memory(MAX_MEMORY)
    try:
        log = Path(request["path"]) if request["is_local"] else locate(request["path"])
        assert not isinstance(log, RemoteFolder)
        text = join_container_lines(read_whole_text(log, request["encoding"]))
        text = "\n" * request["skip"] + text.split("\n", request["skip"])[-1]
        if RECEIVED_AT in text:
            text = "\n".join(restore_message(line, request["encoding"]) for line in text.split("\n"))
        _print_matches(ANSI_COLOUR.sub("", text), request["expression"], request["delimiter"], request["keeps_lines"])
    except MemoryError:
        sys.exit("out of memory while the log was matched")
    except (OSError, ValueError, EnvironmentProblem) as error:
        sys.exit(str(error).removeprefix(f"{request['path']}: "))


def _print_matches(text: str, expression: str, delimiter: str | None, keeps_lines: bool) -> None:
    pattern = re.compile(expression, re.MULTILINE | re.ASCII)
    line, counted, flushed_at = 1, 0, time.monotonic()
    for name, begin, end in _split_executions(text, delimiter):
        for offset, result in _scan(pattern, text, begin, end):
            line += text.count("\n", counted, offset)
            counted = offset
            if isinstance(result, str):
                result = mark_undecoded(result, expression)
            elif keeps_lines:
                result[WHOLE_LINE] = _cut_out_line(text, offset)
            sys.stdout.write(json.dumps(Match(name, line, result)) + "\n")
            # If this process is killed, its output so far tells the user how far it got.
            if time.monotonic() - flushed_at > FLUSH_SECONDS:
                sys.stdout.flush()
                flushed_at = time.monotonic()


def _cut_out_line(text: str, offset: int) -> str:
    """Return the line around an offset, or its nearest part if it is very long."""
    before = text[max(0, offset - MAX_UNMATCHED_LENGTH // 2) : offset].rpartition("\n")[2]
    return before + text[offset : offset + MAX_UNMATCHED_LENGTH // 2].partition("\n")[0]


def _scan(pattern: re.Pattern[str], text: str, begin: int, end: int) -> Iterator[tuple[int, dict[str, str] | str]]:
    """Yield the matches and the unmatched lines with their offsets. A match has the offset of its `host` group."""
    for match in pattern.finditer(text, begin, end):
        if match.end() > match.start():
            yield from _whole_lines(text, begin, match.start())
            groups = read_groups(match)
            offset = match.start("host" if "host" in groups else 0)
            yield min(max(offset, match.start()), match.end()), groups  # a group in a lookaround lies outside
            begin = match.end()
    yield from _whole_lines(text, begin, end)


def read_groups(match: re.Match[str]) -> dict[str, str]:
    """Return the named groups that took part in a match. A value that is cut at an undecoded byte keeps that byte."""
    groups = {name: value for name, value in match.groupdict().items() if value is not None}
    for name in () if match.string.isascii() else groups:
        start, end = match.span(name)
        before, after = match.string[max(0, start - 1) : start], _REST_OF_VALUE.match(match.string, end)
        groups[name] = (before if has_kept_bytes(before) else "") + groups[name] + (after[0] if after else "")
    return groups


def mark_undecoded(line: str, expression: str) -> str:
    """Return an unmatched line, or its placeholder if it might match but for bytes that do not decode."""
    variants = (KEPT_BYTE.sub(character, line) for character in "0aA " if has_kept_bytes(line))
    return UNDECODED_LINE if any(re.search(expression, one, re.ASCII) for one in variants) else line


def _whole_lines(text: str, begin: int, end: int) -> Iterator[tuple[int, str]]:
    """Yield the non-blank lines that lie entirely between the offsets `begin` and `end`."""
    for part in text[begin:end].split("\n"):
        stop = begin + len(part)
        if part.strip() and (begin == 0 or text[begin - 1] == "\n") and text[stop : stop + 1] in "\n":
            yield begin, part[:MAX_UNMATCHED_LENGTH]
        begin = stop + 1


def _split_executions(text: str, delimiter: str | None) -> list[tuple[str, int, int]]:
    """Split the log into (name, begin, end) parts. The name is the delimiter's `trace` group, or the part's number."""
    if delimiter is None:
        return [("", 0, len(text))]
    marks = [match for match in re.compile(delimiter, re.MULTILINE | re.ASCII).finditer(text) if match.group()]
    preamble_end, *ends = [*(mark.start() for mark in marks), len(text)]
    parts, used = [("", 0, preamble_end)] if text[:preamble_end].strip() else [], {""}
    for number, (mark, end) in enumerate(zip(marks, ends, strict=True), 1):
        name = mark.groupdict().get("trace") or str(number)
        while name in used:
            name += f" ({number})"
        used.add(name)
        parts.append((name, mark.end(), end))
    return parts
