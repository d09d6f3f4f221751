"""Removes from a template or a wrapper the lines that a test does not need.

The test is a generated script in Python or JavaScript for a bug report, and should be short. It is made from a
*template*, which fixes clocks and random numbers, and a *wrapper*, precede's replica class for a CRDT library. Both are
our own files, so regular expressions can rely on their layout. `marker` is the language's sign for a comment, and
`idle` has the stripped lines that a trial run never entered.

Only code that the test does not run is ever removed. A statement that runs without a visible effect may be the very
one that the library gets wrong, and without it the test would also fail after the repair.
"""

from __future__ import annotations

import re
from collections.abc import Set

_BRANCH = re.compile(r"(?P<indent> *)(?P<keyword>else if|elif|if|else)\b")


def select_lines(template: str, marker: str, switches: dict[str, bool]) -> str:
    """Keep a line that ends in the comment "NAME" if that switch is on, and one with "no NAME" if it is off."""
    lines = []
    for line in template.splitlines():
        code, _, comment = line.rpartition(f" {marker} ")
        name = comment.removeprefix("no ")
        if name not in switches:
            lines.append(line)
        elif switches[name] == (name == comment):
            lines.append(code.rstrip())
    return "\n".join(lines) + "\n"


def drop_lines_for_others(code: str, marker: str, steps: str) -> str:
    """Remove each line that ends in a comment such as "only for undo, redo", unless the steps call such a method.

    The comments above the line go with it. This is meant for the shipped wrappers.
    """

    def select(match: re.Match[str]) -> str:
        is_needed = any(re.search(rf"\.{name}\b", steps) for name in match["names"].split(", "))
        return f"{match['code']}\n" if is_needed else ""

    pattern = rf"^(?P<code>(?: *{marker} .*\n)*.*\S) +{marker} only for (?P<names>\w+(?:, \w+)*)\n"
    return re.sub(pattern, select, code, flags=re.MULTILINE)


def drop_unused(text: str, definition: re.Pattern[str], use: str, elsewhere: str = "") -> str:
    """Remove the definitions in `text` that nothing uses, in it or `elsewhere`.

    The group "name" of `definition` is the defined name. `use` is the pattern of a use, with {} for that name.
    """
    while True:
        for match in definition.finditer(text):
            rest = text[: match.start()] + text[match.end() :]
            if not re.search(use.format(re.escape(match["name"])), rest + elsewhere):
                text = rest
                break
        else:
            return text


def drop_idle_pins(template: str, idle: Set[str]) -> str:
    """Remove the lines of a template that replace a clock or a random generator by a function that nobody calls."""
    lines = template.splitlines(keepends=True)  # an idle branch stays, since a repaired class may need it
    return "".join(line for line in lines if line.strip() not in idle or is_branch(line))


def is_branch(line: str) -> bool:
    """Return whether a line of Python or JavaScript starts a branch of an `if` statement."""
    return _BRANCH.match(line) is not None


def drop_idle_branches(code: str, idle: Set[str]) -> str:
    """Remove the branches of a shipped wrapper that the test does not take. `idle` has their first lines.

    A branch that raises an exception is a check, and stays. So does a conditional expression: wrappers use one to
    choose between an older and a newer interface, so that the test still works with other releases.
    """
    lines, kept = code.splitlines(keepends=True), []
    while lines:
        line = lines.pop(0)
        branch = _BRANCH.match(line)
        indent = branch["indent"] if branch else ""
        block, rest = _split_block(lines, indent)
        if branch is None or line.strip() not in idle or re.search(r"\b(?:raise|throw) ", "".join([line, *block])):
            kept.append(line)
            continue
        # Drop this branch with the comments above it, and repair the rest of its statement.
        lines = rest
        if branch["keyword"] == "if" and lines[:1] == [f"{indent}else:\n"]:
            block, rest = _split_block(lines[1:], indent)
            lines = [inner.removeprefix("    ") for inner in block] + rest
        elif branch["keyword"] == "if" and lines:  # the next branch becomes the first
            following = re.sub(rf"^{indent}(?:else |el(?=if ))", indent, lines[0])
            idle = {*idle, following.strip()} if lines[0].strip() in idle else idle
            lines[0] = following
        while kept and kept[-1].startswith((f"{indent}#", f"{indent}//")):
            kept.pop()
    return "".join(kept)


def _split_block(lines: list[str], indent: str) -> tuple[list[str], list[str]]:
    """Return the first lines that are indented by more than `indent`, and the rest."""
    end = next((i for i, line in enumerate(lines) if not line.startswith(f"{indent} ")), len(lines))
    return lines[:end], lines[end:]


def fill_template(template: str, source: str, steps: str) -> str:
    """Replace the lines CLASS and STEPS. Neither text is searched for the other word."""
    before, _, rest = template.partition("CLASS\n")
    return before + source + rest.replace("STEPS\n", steps)
