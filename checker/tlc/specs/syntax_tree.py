"""The syntax tree of a TLA+ specification, as its parser SANY exports it in XML (sany.xsd in tla2tools.jar).

A `Node` is an XML element. Nearly every expression is an OpApplNode, which applies an operator to operands; so do
variables, quantifiers and bulleted lists. Its operator is a reference to a *symbol*: a definition, a declared constant
or variable, a parameter, or a built-in operator. The document lists each symbol once, and a reference has only its UID.
So `x + 1` is an OpApplNode whose operator refers to the definition of +, and whose first operand is an OpApplNode that
refers to the declaration of x.
"""

import re
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator
from enum import IntEnum
from functools import cached_property
from typing import TYPE_CHECKING, NamedTuple, cast
from xml.etree import ElementTree

from ..common.config_file import blank_spans
from ..common.coverage import source_span
from .flow_graph import iter_reachable
from .spec_tools import Tools
from .workspace import Workspace

DECLARATION = "OpDeclNode"
DEFINITION = "UserDefinedOpKind"
CONJUNCTIONS = ("\\land", "$ConjList")
DISJUNCTIONS = ("\\lor", "$DisjList")
EXISTS = "$BoundedExists"
LET_OR_LABEL = ("LetInNode", "LabelNode")
VARIABLE_KIND = "3"
"""The `kind` of a declaration that is a variable rather than a constant."""
CONTROL_CHARACTER = re.compile(r"[\x00-\x08\x0b\x0c\x0e-\x1f]|&#(?:[0-8]|1[124-9]|2\d|3[01]);")
"""What the exporter copies from strings and comments although XML does not allow it, such as a form feed."""


class Level(IntEnum):
    """What an expression depends on: no variable, one state, a step (it has primes), or a whole behaviour.

    See Lamport, Specifying Systems, section 17.2.
    """

    CONSTANT = 0
    STATE = 1
    ACTION = 2
    TEMPORAL = 3


class Span(NamedTuple):
    """Where a node is. Lines and columns count from 1, with a tab stop every 8 columns; the end is included."""

    module: str
    line: int
    column: int
    last_line: int
    last_column: int

    def contains(self, line: int, column: int) -> bool:
        """Return whether a position of its module is inside it."""
        return (self.line, self.column) <= (line, column) <= (self.last_line, self.last_column)


class Node(ElementTree.Element):
    """An expression, a symbol, a reference to a symbol, or any other element of the document."""

    symbols_by_uid: dict[str | None, Node]
    """Only a reference has it."""

    if TYPE_CHECKING:  # the parser makes every element a Node
        find: Callable[[str], Node | None]  # type: ignore[assignment]
        findall: Callable[[str], list[Node]]  # type: ignore[assignment]
        iterfind: Callable[[str], Iterator[Node]]  # type: ignore[assignment]
        iter: Callable[..., Iterator[Node]]  # type: ignore[assignment]

        def __iter__(self) -> Iterator[Node]: ...
        def __getitem__(self, index: int) -> Node: ...  # type: ignore[override]

    @property
    def target(self) -> Node:
        """The symbol that a reference refers to."""
        return self.symbols_by_uid[self.findtext("UID")]

    def follow(self, path: str) -> list[Node]:
        """Return the symbols that the references at an XPath below this node refer to."""
        return [reference.target for reference in self.iterfind(path)]

    @cached_property
    def operator(self) -> Node | None:
        """The symbol that it applies; None for a literal, a LET and the like."""
        return next(iter(self.follow("operator/*")), None)

    @cached_property
    def symbol(self) -> Node | None:
        """The symbol that it applies, or passes as an argument."""
        return next(iter(self.follow("argument/*")), self.operator)

    @cached_property
    def builtin(self) -> str:
        """The name of the built-in operator that it applies, such as "[]" or "$ConjList"; or ""."""
        return self.operator.name if self.operator is not None and self.operator.tag == "BuiltInKind" else ""

    @cached_property
    def operands(self) -> list[Node]:
        """The operands of an application. That of a quantifier is its body."""
        return self.findall("operands/*")

    @cached_property
    def body(self) -> Node:
        """The body of a definition, a LET, a label or an instantiated formula."""
        return self.findall("body/*")[0]

    @cached_property
    def sets(self) -> list[Node]:
        r"""The S of each `x \in S` with which it binds variables."""
        return [bound[-1] for bound in self.iterfind("boundSymbols/bound")]

    @cached_property
    def parts(self) -> list[Node]:
        """The expressions directly inside it: its sets, its operands and its body."""
        return [*self.sets, *self.operands, *self.findall("body/*")]

    @property
    def parameters(self) -> list[Node]:
        """The symbols of a definition's parameters."""
        return self.follow("params/*/FormalParamNodeRef")

    @property
    def name(self) -> str:
        """The name of a symbol. That of a definition in a named instance has the form Instance!Name."""
        return self.findtext("uniquename", "")

    @property
    def plain_name(self) -> str:
        """The name without that of an instance."""
        return self.name.rpartition("!")[2]

    @property
    def is_symbol(self) -> bool:
        """Whether it is a symbol, and not an expression."""
        return self.find("uniquename") is not None and self.tag != "LabelNode"

    @property
    def is_variable(self) -> bool:
        """Whether it is a symbol that is declared with VARIABLE."""
        return self.tag == DECLARATION and self.findtext("kind") == VARIABLE_KIND

    @property
    def level(self) -> Level:
        """The TLA+ level that SANY gives it, for which every parameter is a constant."""
        return Level(int(self.findtext("level", "0")))

    @cached_property
    def span(self) -> Span:
        """Its place in its module."""
        paths = ("line/begin", "column/begin", "line/end", "column/end")
        numbers = (int(self.findtext(f"location/{path}", "0")) for path in paths)
        return Span(self.findtext("location/filename", ""), *numbers)

    def skip_instances(self) -> Node:
        """Return a body without the substitutions that each INSTANCE wraps around it."""
        return self.body.skip_instances() if self.tag == "SubstInNode" else self

    def flatten(self, operators: tuple[str, ...]) -> list[Node]:
        """Return the operands of nested applications of these built-in operators; itself if it applies another."""
        if self.builtin not in operators:
            return [self]
        return [part for operand in self.operands for part in operand.flatten(operators)]

    def iter_dependencies(self) -> Iterator[Node]:
        """Yield each symbol that it uses, directly or through definitions, once."""
        return iter_reachable(self._used, lambda symbol: symbol._used)

    @cached_property
    def _used(self) -> list[Node]:
        return self.follow(".//operator/*") + self.follow(".//argument/*")


class SyntaxTree:
    """The tree of a module and all that it imports. `definitions` and `variables` are those visible in the module."""

    def __init__(self, document: Node) -> None:
        by_uid = {entry.findtext("UID"): entry[-1] for entry in document.iterfind("context/entry")}
        for reference in document.iterfind(".//*[UID]"):
            reference.symbols_by_uid = by_uid
        self.modules = {symbol.name: symbol for symbol in by_uid.values() if symbol.tag == "ModuleNode"}
        self.all_definitions = [symbol for symbol in by_uid.values() if symbol.tag == DEFINITION]
        visible = self.modules[document.findtext("RootModule", "")].follow("*[UID]")
        self.symbols = {symbol.name: symbol for symbol in visible}
        self.definitions = {name: symbol for name, symbol in self.symbols.items() if symbol.tag == DEFINITION}
        self.variables = [name for name, symbol in self.symbols.items() if symbol.is_variable]
        self.assumptions = [symbol for symbol in visible if symbol.tag == "AssumeNode"]


def parse_module(tools: Tools, workspace: Workspace, module: str) -> SyntaxTree | None:
    """Return the tree of a module of the workspace; None if SANY does not export one, as after a syntax error."""
    workspace.write()
    offline = "-o"  # or the exporter would download the schema
    done = tools.run_tool(workspace, "tla2sany.xml.XMLExporter", [offline, f"{module}.tla"])
    start = done.stdout.find("<?xml")
    if done.returncode or start < 0:
        return None
    text = CONTROL_CHARACTER.sub(" ", done.stdout[start:])
    parser = ElementTree.XMLParser(target=ElementTree.TreeBuilder(element_factory=Node))
    try:
        return SyntaxTree(cast(Node, ElementTree.fromstring(text, parser)))
    except ElementTree.ParseError, KeyError:
        return None


def read_node(workspace: Workspace, node: Node) -> str:
    """Return the text of a node on one line; "" if it is in a jar."""
    span = node.span
    return source_span(workspace.read_source(span.module).expandtabs().split("\n"), *span[1:])


def rewrite_nodes(workspace: Workspace, edits: Iterable[tuple[Node, str]]) -> bool:
    """Replace the text of each node by a template, as `rewrite_spans` does."""
    return rewrite_spans(workspace, {node.span: template for node, template in edits}.items())


def rewrite_spans(workspace: Workspace, edits: Iterable[tuple[Span, str]]) -> bool:
    """Replace the text of each span by a template, in which {} is the old text. Return False if one is in a jar.

    One span may contain another. The old text and what follows it keep their columns, on which the meaning of bulleted
    lists depends. So each insertion ends with a line break, which `Workspace.locate` takes into account.
    """
    # From the outside in, so that the insertions at one position can be put into the right order.
    ordered = sorted(set(edits), key=lambda edit: (*edit[0][:3], -edit[0].last_line, -edit[0].last_column, edit[1]))
    if any(span.module not in workspace.modules for span, _ in ordered):
        return False
    lines = {span.module: workspace.modules[span.module].text.expandtabs().split("\n") for span, _ in ordered}
    insertions: dict[tuple[str, int, int], str] = defaultdict(str)
    for span, template in ordered:
        before, keeps_text, after = template.format("\0").partition("\0")
        end = span.module, span.last_line, span.last_column
        insertions[span.module, span.line, span.column - 1] += before
        insertions[end] = after + insertions[end]
        if not keeps_text:
            _blank_span(lines[span.module], span)
    for (name, line, offset), text in sorted(insertions.items(), reverse=True):  # from the end, so that all stay valid
        if text:
            old = lines[name][line - 1]
            lines[name][line - 1] = f"{old[:offset]}{text}\n{' ' * offset}{old[offset:]}"
            workspace.modules[name].breaks.append(line)
    for name, edited in lines.items():
        workspace.modules[name].text = "\n".join(edited)
    return True


def _blank_span(lines: list[str], span: Span) -> None:
    for number in range(span.line, span.last_line + 1):
        line = lines[number - 1]
        start = span.column - 1 if number == span.line else 0
        lines[number - 1] = blank_spans(line, [(start, span.last_column if number == span.last_line else len(line))])
