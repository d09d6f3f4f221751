"""Leads from a line of a PlusCal translation back to the algorithm, which is the text that the user has to change.

The translator knows from which statement each part of its output comes, but tells only a Java program that calls it.
That program is compiled when it is first needed. A Java without a compiler leaves the labels: the translator names each
action after its label, or after its process if that has only one label.
"""

import re
from collections import defaultdict
from collections.abc import Callable, Iterator
from difflib import SequenceMatcher
from functools import cached_property
from typing import NamedTuple

from ..common.config_file import blank, blank_comments

ALGORITHM = re.compile(r"--\s?(?:fair\s+)?algorithm\s+\w+")
TRANSLATION = re.compile(r"BEGIN TRANSLATION.*\n((?s:.*?))END TRANSLATION")
ASSERTION_PLACE = re.compile(r"(?<=Failure of assertion at )[^\"]*")
"""The line and column in the message of an `assert`, which change with every line that is added above it."""
DEFINITION = re.compile(r"^(\w+)(?:\(self\))? ==", re.MULTILINE)
STATEMENT_START = r"(?:^|[;{})]|\b(?:begin|do|then|else|either|or))[ \t]*"
LABEL = re.compile(STATEMENT_START + r"(?P<name>\w+)[ \t]*:(?![=:]|\s*\w+\s*\\in)(?P<sign>[+-]?)", re.MULTILINE)
UNIT = re.compile(
    r"(?P<fair>fair\s*\+?\s*)?\b(?:process[\s(]+(?P<process>\w+)\s*(?:=|\\in)"
    r"|procedure\s+(?P<procedure>\w+)\s*\(|algorithm\s+\w+)"
)
JUMP = re.compile(r"""\bpc' = (?:\[pc EXCEPT .* = )?(?:"(?P<target>\w+)"|Head\(stack)""")
LOOP = re.compile(r"\bwhile\b")
TOKEN = re.compile(r'"(?:[^"\\\n]|\\.)*"|\w+|\S')
STATEMENT_ENDS = (";", "end", "else", "elsif", "or")
MAPPING_PROGRAM = r"""
import java.nio.file.*;
import pcal.*;

class PrecedeMapping {
  public static void main(String[] files) throws Exception {
    Translator translator = new Translator(Files.readString(Path.of(files[0])), new String[] {"-label", files[0]});
    try {
      Translator.class.getMethod("translate").invoke(translator);
    } catch (NoSuchMethodException newer) {  // it takes a callback on checksums
      Object ignore = Class.forName("pcal.ValidationCallBack$Noop").getConstructor().newInstance();
      Translator.class.getMethod("translate", Class.forName("pcal.ValidationCallBack")).invoke(translator, ignore);
    }
    TLAtoPCalMapping mapping = translator.getMapping();
    String[] lines = translator.getOutput().split("\r?\n");
    for (int n = 0; !lines[mapping.tlaStartLine + n].contains("END TRANSLATION"); n++) {
      String line = lines[mapping.tlaStartLine + n].stripTrailing(), origin = "0 0";
      String head = "^(\\w+(\\(self\\))? == )?(\\s|/\\\\|\\\\/|THEN\\b|ELSE\\b)*";
      // A variable of `with` is mapped by its expression. Its whole line leads to the start of the statement.
      String binder = "(\\\\E \\w+ \\\\in (?=.*:$)|LET \\w+ == (?=.* IN$))?";
      int start = line.length() - line.replaceFirst(head + binder, "").length();
      int end = line.replaceFirst("(:| IN)$", "").length();
      try {
        Region found = TLAtoPCalMapping.ApplyMapping(mapping, new Region(n, start, end - start));
        origin = (found.getBegin().getLine() + 1) + " " + found.getBegin().getColumn();
      } catch (RuntimeException unmapped) {
      }
      System.out.println("mapped " + origin + " " + line);
    }
  }
}
"""
"""Translates a file, and prints each line of the translation after the line and column of its origin."""
MAPPED_LINE = re.compile(r"^mapped (\d+) (\d+) (.*)", re.MULTILINE)


class Label(NamedTuple):
    """The `label` of an action, and the head of the process, procedure or algorithm around it: its `unit`."""

    label: re.Match[str]
    unit: re.Match[str]


class AlgorithmMap:
    """The map for the `text` of a module with an algorithm and its translation, whose lines count from 1.

    `run_mapping` returns the output of MAPPING_PROGRAM, or "" if that cannot run.
    """

    def __init__(self, text: str, run_mapping: Callable[[], str]) -> None:
        self._run_mapping = run_mapping
        text = text.expandtabs()
        start, translation = ALGORITHM.search(text), TRANSLATION.search(text)
        assert start and translation
        self.lines = dict(enumerate(translation[1].split("\n")[:-1], _find_line(translation, 1)))
        """The text of each line of the translation."""
        self._code = code = blank(text[: start.start()]) + blank_comments(text[start.start() : translation.start()])
        labels: dict[str, Label] = {}  # by the name of the action
        units = list(UNIT.finditer(code))
        for unit, end in zip(units, [*(one.start() for one in units[1:]), len(code)], strict=False):
            found = list(LABEL.finditer(code, unit.end(), end))
            labels |= {label["name"]: Label(label, unit) for label in found}
            if len(found) == 1 and unit["process"]:
                labels[unit["process"]] = Label(found[0], unit)
        self.has_counter = bool(re.search(r"\bpc\b", translation[1]))
        """Whether there is a variable pc. The translator omits it if each process is one loop with one label."""
        if len(labels) == len(units) == 1 and not self.has_counter:
            labels["Next"] = next(iter(labels.values()))
        self._units = units
        self._labels_by_name = labels
        self.labels: dict[int, Label] = {}
        """The label to whose translation a line belongs."""
        name = ""
        for number, line in self.lines.items():
            # A definition goes on over empty and indented lines. Any other line, such as a comment, ends it.
            if head := DEFINITION.match(line):
                name = head[1]
            elif line and not line.startswith(" "):
                name = ""
            if name in labels:
                self.labels[number] = labels[name]

    def __deepcopy__(self, memo: object) -> AlgorithmMap:
        """All copies of a module share the map, so that Java runs at most once."""
        return self

    @cached_property
    def statements(self) -> dict[int, tuple[int, int]]:
        """The line and column of the origin of each line that has one. The user's translation may be that of another
        translator, or outdated, so only its lines that the new translation has too are mapped."""
        mapped = MAPPED_LINE.findall(self._run_mapping())
        old = [_normalize(line) for line in self.lines.values()]
        new = [_normalize(text) for _, _, text in mapped]
        numbers = list(self.lines)
        statements = {}
        for old_start, new_start, size in SequenceMatcher(None, old, new, autojunk=False).get_matching_blocks():
            for number, row in zip(numbers[old_start:], mapped[new_start : new_start + size], strict=False):
                line, column, _ = row
                if line != "0":  # MAPPING_PROGRAM prints 0 for a line without an origin
                    statements[number] = int(line), int(column)
        return statements | dict(self._iter_jumps(statements))

    def _iter_jumps(self, statements: dict[int, tuple[int, int]]) -> Iterator[tuple[int, tuple[int, int]]]:
        """Yield the origins of `return`, `goto` and `call`. The translator names the statement around their `pc'`."""
        jumps: dict[tuple[re.Match[str], str], list[int]] = defaultdict(list)
        for line in statements:
            jump = JUMP.search(self.lines[line])
            if jump and not jump["target"]:  # the next line restores the stack, or a variable from it
                yield line, statements.get(line + 1, statements[line])
            elif jump and line in self.labels:
                jumps[self.labels[line].label, jump["target"]].append(line)
        for (label, target), lines in jumps.items():
            callee = self._labels_by_name[target].unit["procedure"] if target in self._labels_by_name else None
            pattern = re.compile(rf"\b(?:goto\s+{target}|call\s+{callee or target})\b")
            following = LABEL.search(self._code, label.end())
            found = list(pattern.finditer(self._code, label.end(), following.end() if following else len(self._code)))
            if len(found) == len(lines):  # or else some branch gets there without a jump
                yield from ((line, (_find_line(one, 0), 0)) for line, one in zip(lines, found, strict=True))

    def find_origin(self, line: int) -> tuple[int, str] | None:
        """Return the line of the algorithm for one of the translation, and words for its label; None if unknown."""
        if line not in self.lines:
            return None
        label = self.labels[line].label if line in self.labels else None
        statement = self.statements.get(line)
        origin = statement[0] if statement else label and _find_line(label, 1)
        return (origin, f" (label {label['name']})" if label else "") if origin else None

    def find_step_start(self, line: int, label: str) -> int:
        """Return the line at which a step begins, given any line of the algorithm in its action, and its label or "".

        The first line of an action may come from a branch that the step did not take.
        """
        if label in self._labels_by_name:
            return _find_line(self._labels_by_name[label].label, 1)
        units = [unit for unit in self._units if _find_line(unit, 0) <= line]
        loop = LOOP.search(self._code, units[-1].end()) if units and not self.has_counter else None
        return _find_line(loop, 0) if loop and line <= self._code.count("\n") else line

    def quote_assignment(self, line: int) -> str:
        """Return the assignment, such as `x := x + 1`, from which a line of the translation comes; or ""."""
        target = re.search(r"(\w+)' =", self.lines.get(line, ""))
        if not target or line not in self.statements:
            return ""
        first, column = self.statements[line]
        text, depth = self._code.split("\n", first - 1)[-1][column:], 0
        for token in TOKEN.finditer(text):  # the end of the translator's region may lie inside a string
            depth += (token[0] == "{") - (token[0] == "}")
            if depth < 0 or token[0] in STATEMENT_ENDS:
                statement = " ".join(text[: token.start()].split())
                return statement if re.match(rf"{target[1]} ?(?:[.\[].*)?:=", statement) else ""
        return ""

    def name_fairness(self, line: int, is_weak: bool) -> tuple[int, str] | None:
        """Return where and how the action at a line would become fair, or strongly fair if it `is_weak`."""
        if line not in self.labels:
            return None
        label, unit = self.labels[line]
        if label["sign"] == "-":
            return _find_line(label, 1), f"`{label['name']}:-` exempts this label from fairness"
        if unit["process"] and not unit["fair"]:
            return _find_line(unit, 0), f"`fair{'+' * is_weak} process` would give {unit['process']} its own fairness"
        if is_weak and unit["process"]:
            advice = f"`{label['name']}:+` would make this label strongly fair, and `fair+ process` all labels"
            return _find_line(label, 1), advice
        if not is_weak and not any(unit.groups()):
            return _find_line(unit, 0), "`--fair algorithm` would make the algorithm fair"
        return None


def _normalize(line: str) -> str:
    return "".join(ASSERTION_PLACE.sub("", line).split())


def _find_line(found: re.Match[str], group: int) -> int:
    return found.string.count("\n", 0, found.start(group)) + 1
