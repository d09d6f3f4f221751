"""Read the spans that OpenTelemetry's JavaScript SDK prints to the console.

It writes each as an object in Node's notation, such as `{ traceId: 'ab12', id: undefined }`, over many lines and among
the application's own output. So each block from a line "{" to a line "}" is cut out, and rewritten to JSON.
"""

import json
import re
from collections.abc import Iterable, Iterator
from typing import Any

from .encodings import MAX_LINE_LENGTH, Line
from .records import Skipped

NODE_MARKER = re.compile(r"^  traceId: '[0-9a-f]{32}', *$", re.MULTILINE)
_STRING = r"""'(?>[^'\\\n]|\\.)*+'|"(?>[^"\\\n]|\\.)*+"|`(?>[^`\\\n]|\\.)*+`"""
_TOKEN = re.compile(
    rf"(?P<strings>(?:{_STRING})(?: \+\s++(?:{_STRING}))*+)(?:\.\.\. \d++ more characters?)?"
    r"|(?P<hidden>\[(?:Object|Array)\])"  # Node leaves out what is nested too deeply
    r"|(?P<type>[A-Za-z_$][\w$]*+(?:\(\d++\))? (?=[{\[]))"
    r"|(?P<number>-?\d[\d.]*+(?:e[+-]?\d++)?)|(?P<word>[A-Za-z_$][\w$]*+)|=>"
)
"""Matches a token that JSON may spell differently: strings joined by +, a class name before an object, a bare word, or
the arrow of a Map."""
_CONSTANTS = {"undefined": "null", "null": "null", "true": "true", "false": "false"}
ADVICE = "a span of Node's ConsoleSpanExporter is cut or mixed with other output"


def read_console_objects(lines: Iterable[Line]) -> Iterator[tuple[int, Any]]:
    """Yield each printed span as a JSON value, or `Skipped` if it is damaged, with the number of its first line."""
    # The block that is being collected: the number of its first line, its lines, and their total length.
    first, block, size = 0, list[str](), 0
    for number, text in lines:
        line = text.rstrip()
        if line == "{" or size > MAX_LINE_LENGTH:
            yield from _parse_block(first, block)
            first, block, size = number, [], 0
        if block or line == "{" or NODE_MARKER.match(line):
            first = first if block else number
            block.append(line)
            size += len(line)
        if line == "}":
            yield from _parse_block(first, block)
            block, size = [], 0
    yield from _parse_block(first, block)


def _parse_block(first: int, lines: list[str]) -> Iterator[tuple[int, Any]]:
    text = "\n".join(lines)
    if "\n  instrumentationScope: " in text or NODE_MARKER.search(text):  # else the application printed it
        try:
            yield first, json.loads(_TOKEN.sub(_token_to_json, text))
        except ValueError, RecursionError:
            yield first, Skipped(ADVICE)


def _token_to_json(token: re.Match[str]) -> str:
    if token["strings"]:
        parts = (part[1:-1] for part in re.findall(_STRING, token["strings"]))
        return json.dumps(re.sub(r"""\\(['"`\\])""", r"\1", "".join(parts)))
    if token["word"]:
        return _CONSTANTS.get(token["word"]) or json.dumps(token["word"])
    return {"hidden": "null", "type": "", "number": token[0]}.get(token.lastgroup or "", ":")
