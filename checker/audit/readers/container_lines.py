"""Join the parts into which container runtimes cut a line of more than 16 KiB.

In the CRI format of Kubernetes, a line is `TIME STREAM TAG TEXT`, and each part but the last has the tag `P`. Docker's
json-file driver writes `{"log": TEXT, "stream": STREAM, ...}`, and only the last part ends in a line feed. In both, the
parts of stdout and stderr may alternate.
"""

import json
import re
from contextlib import suppress
from dataclasses import dataclass, field

DOCKER_PART_BYTES = 2**14
MIN_DOCKER_PART_LENGTH = DOCKER_PART_BYTES // 4
"""In characters, of which each has at most four bytes."""
POSSIBLE_PART = rf'^\d{{4}}-\S+ std(?:out|err) P|^\{{"log":.{{{MIN_DOCKER_PART_LENGTH}}}'
"""Matches, in Python and in Java, every part but the last of a line, and some other long lines."""
HEAD_LENGTH = 2**16
CUT_SHORT = "(cut by the container runtime, and its last part is missing)"
"""The placeholder for such a line. Its first parts may end in the middle of a number."""
_CRI_LINE = re.compile(r"(?P<head>\d{4}-\d\d-\d\dT\S++ (?P<stream>stdout|stderr)) (?P<tag>[PF])(?::\S*+)?(?: |$)")
_CONTAINER_LINE = re.compile(rf'^(?:\{{"log":|{_CRI_LINE.pattern})', re.MULTILINE)


def has_container_lines(text: str) -> bool:
    """Return whether a text begins like the log of a container."""
    return bool(_CONTAINER_LINE.search(text, 0, HEAD_LENGTH))


@dataclass
class _Unfinished:
    """The texts of the parts so far, their total length, and the line of the last one."""

    texts: list[str] = field(default_factory=list)
    length: int = 0
    last: int = 0


class PartJoiner:
    """Joins parts in consecutive blocks of a log. A line of over `max_length` characters becomes `too_long`."""

    def __init__(self, max_length: int, too_long: str) -> None:
        self._max_length, self._too_long = max_length, too_long
        self._streams: dict[str, _Unfinished] = {}

    def join(self, first: int, block: str) -> str:
        """Return whole lines, numbered from `first`, with each long one in place of its last part.

        Its other parts become blank lines, so that all lines keep their numbers.
        """
        if not (self._streams or has_container_lines(block)):
            return block
        return "\n".join(self._take(number, line) for number, line in enumerate(block.split("\n"), first))

    def list_unfinished(self) -> list[tuple[int, str]]:
        """Return the number of each line whose last part is missing, with its placeholder."""
        return sorted((parts.last, CUT_SHORT) for parts in self._streams.values())

    def _take(self, number: int, line: str) -> str:
        is_candidate = self._streams or len(line) > MIN_DOCKER_PART_LENGTH or " P" in line
        if not (is_candidate and (part := _parse_part(line))):
            return line
        stream, text, is_last = part
        if is_last and stream not in self._streams:
            return line
        parts = self._streams.setdefault(stream, _Unfinished())
        parts.length, parts.last = parts.length + len(text), number
        if parts.length <= self._max_length:
            parts.texts.append(text)
        return self._rebuild(self._streams.pop(stream), line) if is_last else ""

    def _rebuild(self, parts: _Unfinished, last: str) -> str:
        """Return the `last` part with the texts of all."""
        if parts.length > self._max_length:
            return self._too_long
        text = "".join(parts.texts)
        if cri := _CRI_LINE.match(last):
            return f"{cri['head']} {cri['tag']} {text}"
        return json.dumps(json.loads(last) | {"log": text})


def _parse_part(line: str) -> tuple[str, str, bool] | None:
    """Return the stream of a container's line, its text, and whether that ends a line; None for any other line."""
    if cri := _CRI_LINE.match(line):
        return cri["stream"], line[cri.end() :], cri["tag"] == "F"
    if line.startswith('{"log":'):
        with suppress(ValueError, RecursionError, KeyError, AttributeError):  # then it is not Docker's
            record = json.loads(line)
            text = record["log"]
            # Collectors that copy these records remove the line feed, so a short text is whole without one.
            is_last = text.endswith("\n") or len(text.encode(errors="replace")) < DOCKER_PART_BYTES
            return str(record["stream"]), text, is_last
    return None
