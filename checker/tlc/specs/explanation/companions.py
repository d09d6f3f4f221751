"""Quotes the user's TLA+, and adds reports to it in the scopes where their names have a meaning.

The report on the body of a definition becomes its *companion*: a new definition with the same parameters, directly
after it in its module or LET. The report on `I!Safe(p)` is then the call `I!PrecedeWhy7(0, p)`, to which TLC applies
the substitutions of the instance. The user's own definitions stay as they are.
"""

import re
from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable
from itertools import accumulate, count
from typing import NamedTuple

from ...common.config_file import ConfigFile, blank
from ...common.values import NAME
from ..checked_formulas import CheckedFormulas
from ..probe_module import extend_module
from ..syntax_tree import DEFINITION, Node
from ..workspace import STRING, Workspace

STRING_OR_LABEL = re.compile(rf"{STRING.pattern}|(?P<label>\b\w+\s*(?:\([\w\s,]*\)\s*)?::(?!=))")
RECURSIVE = re.compile(r"\bRECURSIVE\s+((?:\w+\s*(?:\([\s_,]*\))?\s*,\s*)*\w+)")
MAX_QUOTE = 110
MAX_COMPANIONS = 800
"""Beyond this number, calls are shown with their values only, so that the modules stay quick to parse."""


class Callee(NamedTuple):
    """The `definition` that a call leads to, the `prefix` of its instance, such as "I(1)!", and its `arguments`.

    `body` is that of the definition; for a reference such as `Inv!2`, it is the selected part of that. If the
    configuration puts the definition in the place of the one that is called, that one is `overridden`.
    """

    definition: Node
    prefix: str
    arguments: list[Node]
    body: Node
    overridden: Node | None = None


class Companions:
    """Writes companions for the definitions of `formulas`. `insert_all` then adds them to the `workspace`."""

    def __init__(self, formulas: CheckedFormulas, workspace: Workspace) -> None:
        self.formulas, self.tree, self.workspace = formulas, formulas.tree, workspace
        for module in workspace.modules.values():
            module.text = module.text.expandtabs()
        self._code = {name: _blank_labels(module.code) for name, module in workspace.modules.items()}
        self._line_starts = {
            name: [0, *accumulate(len(line) + 1 for line in code.split("\n"))] for name, code in self._code.items()
        }
        self._recursive = {name: " ".join(RECURSIVE.findall(code)) for name, code in self._code.items()}
        self._originals = {
            symbol.body.span: symbol for symbol in self.tree.all_definitions if self._is_original(symbol)
        }
        """The definitions that have a text, by the place of their bodies. An INSTANCE only imports such bodies."""
        self._written: dict[Node, dict[Hashable, tuple[str, str]]] = defaultdict(dict)
        """For a definition and a purpose, the name and the text of the companion."""
        self._numbers = count()
        self._total = 0
        self.follows_overrides = False
        """Whether a call of a definition that the configuration replaces leads to the replacement."""
        self._overrides: dict[str, str] = {}

    def quote(self, node: Node) -> str:
        """Return an expression for TLC. It keeps its columns, on which the meaning of bulleted lists depends."""
        text = self._read(node)
        if "\n" in text:
            text = "\n" + " " * (node.span.column - 1) + text
        return text if node.tag == "OpArgNode" else f"({text})"

    def abridge(self, node: Node) -> str:
        """Return an expression on one short line, for a person."""
        text = " ".join(self._flatten(node).split())
        return text if len(text) <= MAX_QUOTE else f"{text[: MAX_QUOTE - 4]} ..."

    def make_name(self) -> str:
        """Return a new name for a bound variable."""
        return f"precede_{next(self._numbers)}"

    def find_callee(self, node: Node) -> Callee | None:
        """Return what a node calls; None if that is no definition, or can have no companion."""
        if node.builtin == "$Nop":
            return self._resolve_reference(node)
        symbol = node.operator
        if self.follows_overrides and symbol in self.formulas.overrides and symbol in self._originals.values():
            callee = self._resolve(self.formulas.overrides[symbol], node.operands)
            return callee._replace(overridden=symbol) if callee and not callee.prefix else None
        return None if symbol is None else self._resolve(symbol, node.operands)

    def find_named(self, name: str) -> Callee | None:
        """Like `find_callee`, for a name that the configuration has, such as that of an invariant."""
        symbol = self.tree.symbols.get(name)
        return None if symbol is None else self._resolve(self.formulas.overrides.get(symbol, symbol), [])

    def _resolve(self, symbol: Node, operands: list[Node]) -> Callee | None:
        """Like `find_callee`. A definition has no companion if it is overridden, recursive, or in a jar."""
        if symbol.tag != DEFINITION or self._total >= MAX_COMPANIONS:
            return None
        definition = self._originals.get(symbol.body.skip_instances().span)
        if definition is None or {symbol, definition} & {*self.formulas.overrides, *self.formulas.values}:
            return None
        if self._is_recursive(definition):
            return None
        parameters = definition.parameters
        *instances, _ = symbol.name.split("!")
        extra = len(operands) - len(parameters)  # the arguments of the instance, as in I(1)!Safe
        if (extra and len(instances) != 1) or not all(NAME.fullmatch(one.name) for one in parameters):
            return None
        if extra:
            instances[0] += f"({', '.join(map(self.quote, operands[:extra]))})"
        return Callee(definition, "".join(f"{name}!" for name in instances), operands[extra:], definition.body)

    def write_call(self, callee: Callee, purpose: Hashable, write: Callable[[Node, str], str], extra: str = "0") -> str:
        """Return a call of the companion for a purpose. `write` gets the definition's body, and returns its report.

        A companion has one more parameter, whose name `write` also gets, and whose value is `extra`. It is needed even
        if it is unused: TLC evaluates a definition without parameters in advance, or only once.
        """
        definition, purpose = callee.definition, (callee.body, purpose)
        if purpose not in self._written[definition]:
            self._total += 1
            name, parameter = f"PrecedeWhy{next(self._numbers)}", self.make_name()
            parameters = ", ".join([parameter, *map(_declare, definition.parameters)])
            report = write(callee.body, parameter)
            self._written[definition][purpose] = name, f"{name}({parameters}) == {report}"
        name, _ = self._written[definition][purpose]
        if callee.overridden is not None:
            name = self._write_placeholder(callee.overridden, name)
        return f"{callee.prefix}{name}({', '.join([extra, *map(self.quote, callee.arguments)])})"

    def _write_placeholder(self, overridden: Node, companion: str) -> str:
        """Return a name that the configuration will replace by a companion, which the caller's module cannot see."""
        name = f"{companion}For{overridden.span.line}{overridden.span.module}"
        parameters = ", ".join(["precede_unused", *map(_declare, overridden.parameters)])
        self._written[overridden][companion] = name, f"{name}({parameters}) == CASE FALSE -> TRUE"
        self._overrides[name] = companion
        return name

    def write_let(self, node: Node, report: str) -> str:
        """Return a LET with the definitions of `node` and their companions, around a report. A label adds nothing."""
        if node.tag == "LabelNode":
            return report
        span = node.span
        code, (start, _), (body, _) = self._code[span.module], self._locate(node), self._locate(node.body)
        head = self._insert(code[: code.rindex("IN", start, body)], node.follow("opDefs/*[UID]"))
        return f"(\n{' ' * (span.column - 1)}{head[start:]}\nIN {report})"

    def insert_all(self, config: ConfigFile) -> None:
        """Add the remaining companions, which are in no LET, to their modules, and their overrides to `config`."""
        for placeholder, companion in self._overrides.items():
            config.assign(placeholder, f"<- {companion}")
        for name, module in self.workspace.modules.items():
            definitions = [one for one in self._written if one.span.module == name]
            for one in sorted(definitions, key=lambda one: one.span, reverse=True):
                added = 1 + sum(1 + text.count("\n") for _, text in self._written[one].values())
                module.breaks += [one.span.last_line] * added  # so that TLC's errors are cited at the user's lines
            if definitions:
                module.text = self._insert(module.text, definitions)
                extend_module(module, "PrecedePrinting")

    def _resolve_reference(self, node: Node) -> Callee | None:
        """Follow a reference such as `Inv!2`, unless it leads into a LET or a quantifier, whose names it would need."""
        name, target = "".join(self._read(node).split()), node.operands[0].skip_instances().span
        while name and name not in self.tree.definitions:
            name = name.rpartition("!")[0]
        callee = self._resolve(self.tree.definitions[name], []) if name else None
        if callee is None:
            return None
        pending = [callee.body]
        for part in pending:
            if part.span == target:
                return callee._replace(body=part)
            if part.find("boundSymbols") is None:
                pending += [part.body] if part.tag == "LabelNode" else part.operands
        return None

    def _insert(self, text: str, definitions: Iterable[Node]) -> str:
        """Move the companions of these definitions into the text of their module, from its end to its start."""
        for definition in sorted(self._written.keys() & definitions, key=lambda one: one.span, reverse=True):
            companions = [companion for _, companion in self._written.pop(definition).values()]
            _, end = self._locate(definition)
            text = "\n".join([text[:end], *companions, " " * definition.span.last_column + text[end:]])
        return text

    def _flatten(self, node: Node) -> str:
        """Return the text of a node with infix operators for its bulleted lists, whose indentation will be lost."""
        if connective := {"$ConjList": " /\\ ", "$DisjList": " \\/ "}.get(node.builtin):
            items = (self._flatten(item).strip() for item in node.operands)
            return connective.join(f"({item})" if re.search(r"/\\|\\/|=>|:|ELSE", item) else item for item in items)
        text, (offset, _) = self._read(node), self._locate(node)
        for inner in sorted(self._list_bulleted(node), key=lambda one: one.span, reverse=True):
            start, end = self._locate(inner)
            text = f"{text[: start - offset]}({self._flatten(inner)}){text[end - offset :]}"
        return text

    def _list_bulleted(self, node: Node) -> list[Node]:
        """Return the outermost bulleted lists in the text of a node."""
        if node.builtin in ("$ConjList", "$DisjList"):
            return [node]
        if node.builtin == "$Nop":  # a reference such as Inv!2, whose operand stands elsewhere
            return []
        return [found for part in node.parts for found in self._list_bulleted(part)]

    def _is_original(self, symbol: Node) -> bool:
        if symbol.find("body/*") is None or symbol.body.tag == "SubstInNode":
            return False
        whole, body = symbol.span, symbol.body.span
        is_inside = whole.module == body.module and whole.line <= body.line <= whole.last_line
        return is_inside and whole.module in self._code and "!" not in symbol.name

    def _is_recursive(self, definition: Node) -> bool:
        """Return whether a definition is declared RECURSIVE, or has the form `f[x \\in S] == ...`."""
        is_function = definition.body.builtin.endswith("RecursiveFcnSpec")
        return is_function or definition.name in re.findall(r"\w+", self._recursive[definition.span.module])

    def _read(self, node: Node) -> str:
        return self._code[node.span.module][slice(*self._locate(node))]

    def _locate(self, node: Node) -> tuple[int, int]:
        """Return the offsets at which a node starts and ends in its module."""
        span = node.span
        starts = self._line_starts[span.module]
        return starts[span.line - 1] + span.column - 1, starts[span.last_line - 1] + span.last_column


def _declare(parameter: Node) -> str:
    arity = int(parameter.findtext("arity", "0"))
    return parameter.name + (f"({', '.join('_' * arity)})" if arity else "")


def _blank_labels(code: str) -> str:
    """A label such as `P0::` may occur only once in a definition, but a report quotes a formula several times."""
    return STRING_OR_LABEL.sub(lambda found: blank(found[0]) if found["label"] else found[0], code)
