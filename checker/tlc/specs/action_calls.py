r"""Finds the definitions that make up the next-state action of a TLA+ specification, in its syntax tree.

In a counterexample, TLC names a step after a disjunct of Next only if Next is a plain disjunction, and an old TLC gives
no arguments. To get better names, `step_probes` rewrites the definitions found here so that they print their calls. For

    Next == \E p \in Procs : Send(p) \/ Receive(p)
    Send(p) == Post(p) /\ sent' = sent + 1

these are Next, which only chooses between Send and Receive; Send, which assigns a variable and so names the step;
Receive; and the helper Post.
"""

import re
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import NamedTuple

from ..common.config_file import ConfigFile
from .pluscal_map import ALGORITHM
from .syntax_tree import CONJUNCTIONS, DEFINITION, DISJUNCTIONS, EXISTS, Level, Node, Span, SyntaxTree, read_node
from .workspace import Workspace

WRAPPERS = ("LetInNode", "LabelNode", "SubstInNode")
"""The nodes that only surround a formula: LET, a label, and the substitutions of an INSTANCE."""
PLUSCAL_PROCESS = re.compile(r"\bprocess\b\s*\(?\s*(\w+)\s*(?:=|\\in\b)")


@dataclass
class ActionDefinition:
    """A definition that Next applies, directly or not. `parameters` leaves out those that are operators.

    `choices` are the definitions that it only chooses among, or stands for. `is_choice` says that it has a disjunction
    of them, and `assigns` that it gives a variable its next value itself. For a PlusCal `process Host = 0`, whose
    definition has no parameter `self`, `process` is the text "0".
    """

    name: str
    body: Node
    parameters: list[str]
    choices: set[str] = field(default_factory=set)
    is_choice: bool = False
    assigns: bool = False
    has_unchanged: bool = False
    builds_arguments: bool = False
    process: str = ""

    @property
    def is_action(self) -> bool:
        r"""Whether it says itself what a step does, and so names it.

        `(A \/ B(p)) /\ UNCHANGED x` only embeds other actions. But a definition that gets a computed argument, as in
        `Send([to |-> p]) /\ UNCHANGED x`, is a helper.
        """
        return self.assigns or (self.has_unchanged and self.builds_arguments)


class NextAction(NamedTuple):
    """The `text` of the next-state action, valid in the root module, and the `definitions` that can report calls.

    `names` are those of all definitions that it applies, without the prefixes of instances.
    """

    text: str
    definitions: dict[str, ActionDefinition]
    names: frozenset[str]


def find_next_action(tree: SyntaxTree, config: ConfigFile, workspace: Workspace) -> NextAction | None:
    """Return the next-state action of a configuration; None if it has no `[][Next]_vars` that can be found."""
    reader = _Reader(tree, config)
    if names := config.names("NEXT"):
        text = names[0]
        if text not in tree.definitions:
            return None
        reader.enter(tree.definitions[text])
    else:
        formulas = [tree.definitions[name] for name in config.names("SPECIFICATION") if name in tree.definitions]
        found = next((steps for formula in formulas for steps in reader.iter_steps(formula)), None)
        if found is None:
            return None
        prefix, node = found
        text = prefix + read_node(workspace, node)
        reader.visit(node, ActionDefinition("", node, []))
        reader.note_tested(node)
    spans = {name: one.body.span for name, one in reader.definitions.items()}
    usable = {}
    for name, definition in reader.definitions.items():
        span = spans[name]
        # Only the modules of the workspace can be rewritten to report their calls.
        if span.module not in workspace.modules or definition.body.level is not Level.ACTION:
            continue
        if name.rpartition("!")[2] in reader.tested:  # under ENABLED an action is tested, not taken
            continue
        # A definition in a LET is rewritten as a part of the one around it.
        is_local = any(_contains(outer, span) for other, outer in spans.items() if other != name)
        if not is_local:
            usable[name] = definition
    for name, identifier in _iter_single_processes(tree, workspace):
        if name in usable and not usable[name].parameters and spans[name].module == identifier.span.module:
            usable[name].process = " ".join(read_node(workspace, identifier).split())
    return NextAction(text, usable, frozenset(name.rpartition("!")[2] for name in reader.definitions))


def _iter_single_processes(tree: SyntaxTree, workspace: Workspace) -> Iterator[tuple[str, Node]]:
    r"""Yield the name and the identifier of each `process Name = identifier` of a PlusCal algorithm.

    The translator lists the processes in their order, as in `ProcSet == {0} \cup (Workers)`.
    """
    for symbol in tree.all_definitions:
        module = workspace.modules.get(symbol.span.module) if symbol.name == "ProcSet" else None
        if module is None or not (algorithm := ALGORITHM.search(module.text)):
            continue
        actions = {one.name for one in tree.all_definitions if one.level is Level.ACTION}
        declared = dict.fromkeys(PLUSCAL_PROCESS.findall(module.text, algorithm.start()))
        names, sets = [name for name in declared if name in actions], [symbol.body]
        while len(sets) < len(names) and sets[0].builtin == "\\union":
            sets[:1] = sets[0].operands
        for name, members in zip(names, sets, strict=True) if len(sets) == len(names) else ():
            if members.builtin == "$SetEnumerate" and len(members.operands) == 1:
                yield name, members.operands[0]


def _contains(outer: Span, inner: Span) -> bool:
    ends = (inner.line, inner.column), (inner.last_line, inner.last_column)
    return outer.module == inner.module and all(outer.contains(*end) for end in ends)


class _Reader:
    """Collects the `definitions` by their names without an instance's prefix, and those `tested` by ENABLED."""

    def __init__(self, tree: SyntaxTree, config: ConfigFile) -> None:
        self.tree, self.overrides = tree, config.list_overrides()
        self.definitions: dict[str, ActionDefinition] = {}
        self.tested: set[str] = set()
        self._searched: set[Node] = set()

    def iter_steps(self, node: Node, prefix: str = "") -> Iterator[tuple[str, Node]]:
        """Yield A for each conjunct `[][A]_v` of a formula, with the prefix, such as "I!", of the instance it is in."""
        builtin, operator = node.builtin, node.operator
        if node.tag == DEFINITION:
            instance, separator, _ = node.name.rpartition("!")
            yield from self.iter_steps(self._override(node).body, prefix + instance + separator)
        elif node.tag == "SubstInNode":
            yield from self.iter_steps(node.body, prefix)
        elif builtin == "$SquareAct":
            yield prefix, node.operands[0]
        elif builtin in ("[]", *CONJUNCTIONS):
            for operand in node.operands:
                yield from self.iter_steps(operand, prefix)
        elif operator is not None and operator.tag == DEFINITION and not node.operands:
            yield from self.iter_steps(operator, prefix) if node.level is Level.TEMPORAL else ()

    def enter(self, symbol: Node) -> str:
        """Read a definition, unless that was done. Return its name."""
        symbol = self._override(symbol)
        name, body = symbol.plain_name, symbol.body.skip_instances()
        if name in self.definitions and self.definitions[name].body.span.module != body.span.module:
            name = f"{body.span.module}!{name}"  # as for the Next of an embedded module
        if name not in self.definitions:
            parameters = [
                parameter.name
                for parameter in symbol.parameters
                if parameter.findtext("arity", "0") == "0" and parameter.span.module == body.span.module
            ]
            self.definitions[name] = ActionDefinition(name, body, parameters)
            self.visit(body, self.definitions[name])
            self.note_tested(body)
        return name

    def note_tested(self, formula: Node) -> None:
        """Add the definitions under each ENABLED of a formula, also in those that it uses, as `Idle == ~ENABLED A`."""
        parts = [part for part in (formula, *formula.iter_dependencies()) if part not in self._searched]
        self._searched.update(parts)
        for node in (node for part in parts for node in part.iter("OpApplNode") if node.builtin == "ENABLED"):
            self.tested |= {symbol.plain_name for symbol in node.iter_dependencies()}

    def visit(self, node: Node, owner: ActionDefinition, is_whole: bool = True, is_disjunct: bool = False) -> None:
        """Record in `owner` what a part of its body does: choose among other definitions, or assign a variable.

        `is_whole` says that no conjunct beside the part changes variables, and `is_disjunct` that it is one of several
        alternatives. `Level.ACTION` is the TLA+ level of a formula with primed variables.
        """
        if node.tag in WRAPPERS:
            self.visit(node.body, owner, is_whole, is_disjunct)
            return
        if node.level is not Level.ACTION:
            return
        builtin, operator, operands = node.builtin, node.operator, node.operands
        if builtin == "UNCHANGED" or (builtin == "=" and not self._changes_variables(node)):
            owner.has_unchanged = True
        elif builtin in DISJUNCTIONS:
            for operand in operands:
                self.visit(operand, owner, is_whole=True, is_disjunct=is_disjunct or len(operands) > 1)
        elif builtin in (*CONJUNCTIONS, EXISTS):
            changing = [one for one in operands if self._changes_variables(one)]
            for operand in operands:
                self.visit(operand, owner, is_whole and len(changing) == 1, is_disjunct)
        elif builtin == "$IfThenElse":
            for branch in operands[1:]:
                self.visit(branch, owner, is_whole, is_disjunct=True)
        elif builtin == "$Case":
            for arm in operands:
                self.visit(arm.operands[-1], owner, is_whole, is_disjunct=True)
        elif operator is not None and operator.tag == DEFINITION:
            name = self.enter(operator)
            callee = self.definitions[name]
            owner.builds_arguments |= any(operand.operands for operand in operands)
            if is_whole or callee.is_choice:
                owner.choices.add(name)
                owner.is_choice |= is_disjunct or (callee.is_choice and not callee.is_action)
        else:
            owner.assigns = True

    def _changes_variables(self, node: Node) -> bool:
        builtin, operands = node.builtin, node.operands
        if builtin == "=" and operands[0].builtin == "'":  # x' = x changes nothing
            old, new = operands[1], operands[0].operands[0]
            return bool(old.operands) or old.operator is not new.operator
        return node.level is Level.ACTION and builtin != "UNCHANGED"

    def _override(self, symbol: Node) -> Node:
        """Return the definition by which the configuration replaces a symbol (`A <- B`), or else the symbol."""
        return self.tree.definitions.get(self.overrides.get(symbol.name, ""), symbol)
