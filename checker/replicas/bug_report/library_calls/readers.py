"""Finds the functions of a wrapper that a script can take along, to normalise what the library returns.

Two deltas can differ and still mean the same formatted text, so a wrapper compares `listRuns(text.toDelta())`. Such a
*reader* is a function or method that uses no state of the replica, and calls only other readers. The recorder notes
each call of one whose arguments all come from the library. If the assertion needs that call, the script gets a copy of
the reader. Wrappers are our own files, so regular expressions can rely on their layout.
"""

import re
import textwrap
from collections.abc import Iterator
from typing import NamedTuple

_CLASS = re.compile(r"^class (\w+)", re.MULTILINE)
# A function, or with an `indent` a method: its first line, and the lines that are indented further.
_JAVASCRIPT_FUNCTION = re.compile(
    r"^(?P<indent>  |(?=function ))(?:function )?(?P<name>\w+)\("
    r"(?:.*; }\n|.*\{(?: //.*)?\n(?:(?P=indent)  .*\n)+(?P=indent)}\n)",
    re.MULTILINE,
)
_PYTHON_FUNCTION = re.compile(
    r"^(?P<indent>    (?=def \w+\(self\b)|)def (?P<name>\w+)\(.*\n(?:\n*(?P=indent)    .*\n)+", re.MULTILINE
)
_CALL = re.compile(r"(?:(?<=\.\.\.)|(?<![\w.]))(\w+)\(|\bmap\((\w+)[,)]")
"""The name of a function that is called, but not as a member, or that is given to `map`."""
_USES_STATE = re.compile(r"\b(?:this|self|super|pick|requireSame|require_same)\b")


class _Function(NamedTuple):
    """A function or method, which the wrapper has under the expression `location`. `text` defines it as a function."""

    location: str
    text: str


class Readers:
    """The readers of the wrapper with this `source`. An empty source has none."""

    def __init__(self, source: str, is_javascript: bool) -> None:
        self._source, self._is_javascript = source, is_javascript
        self._functions: dict[str, _Function] = {}
        for match in (_JAVASCRIPT_FUNCTION if is_javascript else _PYTHON_FUNCTION).finditer(source):
            if not match["indent"]:
                self._functions[match["name"]] = _Function(match["name"], match[0])
            elif classes := _CLASS.findall(source, 0, match.start()):
                self._add_method(classes[-1], match["name"], textwrap.dedent(match[0]))

    def _add_method(self, owner: str, name: str, text: str) -> None:
        """Keep a method of the class `owner` as a function. One that it overrides stays under another name."""
        if overridden := self._functions.get(name):
            base = f"{name}Base" if self._is_javascript else f"{name}_base"
            self._functions[base] = overridden._replace(text=overridden.text.replace(f"{name}(", f"{base}(", 1))
            text = re.sub(rf"\bsuper(?:\(\))?\.{name}\(", f"{base}(", text)
        text = re.sub(r"\b(?:this|self)\.(?=\w+\()", "", text)
        if self._is_javascript:
            self._functions[name] = _Function(f"{owner}.prototype.{name}", f"function {text}")
        else:
            self._functions[name] = _Function(f"{owner}.{name}", re.sub(r"\(self(?:, )?", "(", text, count=1))

    def list_definitions(self, code: str) -> list[str]:
        """Return the definitions of the functions that code calls, directly or through others."""
        texts = [code]
        for text in texts:  # the list grows
            for name in map("".join, _CALL.findall(text)):
                # A local function or a parameter may have the same name.
                is_local = re.search(rf"const {name} = \(|\A(?:function|def) \w+\([^()]*\b{name}[,)]", text)
                if name in self._functions and not is_local and self._functions[name].text not in texts:
                    texts.append(self._functions[name].text)
        return [re.sub(r" +(?://|#) only for .*", "", text).rstrip() for text in texts[1:]]

    def instrument(self) -> str:
        """Return the source, with statements that let the recorder watch its readers and its comparisons."""
        lines = "".join(f"{line}{';' if self._is_javascript else ''}\n" for line in self._list_watches())
        return re.sub(r"^(?=serve\(\w+\);?$)", lambda _: lines, self._source, flags=re.MULTILINE)

    def _list_watches(self) -> Iterator[str]:
        """Yield the assignments that replace each reader, and the function that compares, by a watched one."""
        declared = re.findall(r"\w+", " ".join(re.findall(r"^let ([\w, ]+);", self._source, re.MULTILINE)))
        for name, (location, _) in self._functions.items():
            code = re.sub(r"(?://|# ).*", "", "\n".join(self.list_definitions(f"{name}()")))
            if name == "requireSame":
                yield f"{name} = recorder.watchComparison({name})"
            elif name == "require_same":
                yield f"{name} = recorder.watch_comparison({name})"
            elif _USES_STATE.search(code):
                continue
            elif self._is_javascript:
                variables = ", ".join(one for one in declared if re.search(rf"\b{one}\b", code))
                yield f'{location} = recorder.watchReader("{name}", {location}, () => [{variables}])'
            else:
                is_method = location != name
                yield f'{location} = recorder.watch_reader("{name}", {location}, skipped={int(is_method)})'
