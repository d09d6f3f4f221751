"""Removes from a template or a wrapper the lines that a test does not need.

Both are our own files, so regular expressions can rely on their layout. `marker` is the language's sign for a comment.

Only code that the test does not run is ever removed. A statement that runs without a visible effect may be the very
one that the library gets wrong, and without it the test would also fail after the repair.
"""

import re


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


def select_used(template: str, definition: re.Pattern[str], code: str) -> str:
    """Return only the definitions of a template that `code` names, directly or through others."""
    return drop_unused("".join(match[0] for match in definition.finditer(template)), definition, r"(?<!\.)\b{}\(", code)


def fill_template(template: str, source: str, steps: str) -> str:
    """Replace the lines CLASS and STEPS. Neither text is searched for the other word."""
    before, _, rest = template.partition("CLASS\n")
    return before + source + rest.replace("STEPS\n", steps)
