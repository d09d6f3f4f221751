"""Prints TLA+ operators: chooses their names, orders them so that each follows those it uses, and breaks lines."""

import re
import textwrap
from collections.abc import Iterable, Mapping, Sequence
from itertools import chain, count

from . import syntax as tla
from .syntax import Expr, Name, Node, Operator

WIDTH = 100
MIN_WIDTH = 36
"""An expression this short is never broken, however deeply it is nested."""
MAX_HANG = 12
"""The arguments of an operator with a longer name begin on a line of their own, if they need several."""
PLACEHOLDER = re.compile(r"([$&^]\d+|\n *)")
"""In a node's `form`: an argument (`$0`; `&0` may need parentheses; `^0` is outside its scope), or a line break."""


class Printer:
    """No name that it chooses is `reserved`, and no operator gets a name that is defined `later` in the module."""

    def __init__(self, reserved: Iterable[str] = (), later: Iterable[str] = ()) -> None:
        self.paragraphs: list[str] = []
        self._taken, self._later = set(reserved), set(later)
        self._operators: dict[Name, str] = {}
        self._by_text: dict[tuple[str, str], str] = {}
        self._started: set[Operator] = set()

    def print(self, operators: Sequence[Operator]) -> list[str]:
        """Return the definitions of these operators, which keep their names, and of all new ones that they use."""
        printed = len(self.paragraphs)
        self._operators |= {operator: operator.hint for operator in operators}
        self._taken.update(self._operators.values())
        for operator in operators:
            self._define(operator)
        return self.paragraphs[printed:]

    def pass_later_names(self) -> None:
        """Go on below the text that defines the `later` names, where not even a bound name may be one of them."""
        self._taken |= self._later

    def format(self, expr: Expr) -> str:
        """Return the text of an expression without names, as the indented body of a definition."""
        return self._format(expr, {}, 4)

    def _define(self, operator: Operator) -> None:
        if operator in self._started:  # mutual recursion
            self._name(operator)
            self.paragraphs.append(self._declare(operator))
            return
        self._started.add(operator)
        for name in tla.count_uses(operator.body):
            if isinstance(name, Operator) and name is not operator and name not in self._operators:
                self._define(name)
        paragraphs = map(_clean_comment, operator.comment.splitlines())
        lines = [f"\\* {line}" for paragraph in paragraphs for line in textwrap.wrap(paragraph, WIDTH)]
        if operator not in self._operators:
            # A function is translated once for each tuple of argument types, mostly with the same result.
            key = operator.hint, self._format_definition(operator, "?")
            if key in self._by_text:
                self._operators[operator] = self._by_text[key]
                return
            self._by_text[key] = self._name(operator)
            if operator in tla.count_uses(operator.body):
                lines.append(self._declare(operator))
        self.paragraphs.append("\n".join([*lines, self._format_definition(operator, self._operators[operator])]))

    def _name(self, operator: Operator) -> str:
        spellings = self._choose_spellings([operator], {Name(x): x for x in self._later})
        self._operators[operator] = text = spellings[operator]
        self._taken.add(text)
        return text

    def _declare(self, operator: Operator) -> str:
        blanks = tla.call(operator, *(Node("_") for _ in operator.parameters))
        return f"RECURSIVE {self._format(blanks, {}, None)}"

    def _format_definition(self, operator: Operator, name: str) -> str:
        names = self._choose_spellings(operator.parameters, {operator: name})
        head = self._format(tla.call(operator, *operator.parameters), names, None)
        body = self._format(operator.body, names, 4)
        line = f"{head} == {body}"
        return line if len(line) <= WIDTH and "\n" not in line else f"{head} ==\n    {body}"

    def _choose_spellings(self, new: Iterable[Name], outer: Mapping[Name, str]) -> dict[Name, str]:
        """Return the names in scope, with an unused spelling for each new one."""
        names = dict(outer)
        for name in new:
            stem = re.sub(r"\W|^[WS]F_", "", name.hint, flags=re.ASCII).lstrip("_0123456789") or "x"
            texts = filter(tla.is_identifier, chain([stem], (f"{stem}{n}" for n in count(1))))
            if name in names:  # bound again inside its own scope: the outer spelling stays taken
                names[Name(name.hint)] = names[name]
            names[name] = next(text for text in texts if text not in self._taken and text not in names.values())
        return names

    def _format(self, expr: Expr, names: Mapping[Name, str], column: int | None) -> str:
        """Format an expression that begins at `column`; on one line if that is None."""
        if isinstance(expr, Name):
            return names.get(expr) or self._operators[expr]
        if not expr.args:
            return expr.form
        line = self._fill(expr.form, expr, names, None)
        if column is None or (len(line) <= max(WIDTH - column, MIN_WIDTH) and "LET " not in line):
            return line
        form = expr.form
        if expr.tag in ("/\\", "\\/"):
            form = "\n".join(f"{expr.tag} ${n}" for n in range(len(expr.args)))
        elif expr.tag == "call" and line.index("(") > MAX_HANG:
            form = "$0(\n  $1)"
        elif expr.tag == "if" and tla.match(expr.args[2], "if"):
            form = "IF $0\nTHEN $1\nELSE\n$2"
        return self._fill(form, expr, names, column)

    def _fill(self, form: str, node: Node, outer: Mapping[Name, str], column: int | None) -> str:
        inner = self._choose_spellings(node.binds, outer) if node.binds else outer
        margin = " " * (column or 0)
        text = margin
        for piece in PLACEHOLDER.split(form):
            if not PLACEHOLDER.fullmatch(piece):
                text += piece
            elif piece[0] == "\n":
                text += " " if column is None else piece + margin
            else:
                sign, argument = piece[0], node.args[int(piece[1:])]
                level = argument.level if isinstance(argument, Node) else tla.ATOM
                if (sign == "^" and level == tla.OPEN) or (sign == "&" and level <= min(node.level, tla.ARITHMETIC)):
                    argument = Node("($0)", (argument,))
                start = None if column is None else len(text.rpartition("\n")[2])
                text += self._format(argument, outer if sign == "^" else inner, start)
        return text[len(margin) :]


def _clean_comment(text: str) -> str:
    """Remove what TLC, or precede's own search for declarations, could mistake for TLA+."""
    return " ".join(re.sub(r"\(\*|\*\)|={4,}|-{4,}|[^ -~]", " ", text).split())
