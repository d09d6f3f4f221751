"""Compiles a copy of a model's function in which every expression reports its value to an *expression probe*.

    if stamp[k] > clock[k]:    becomes    if __probe__.leave(__probe__.enter(7), stamp[k] > clock[k]):

and so on for the operands. `leave` returns the value that it is given, so each expression is still evaluated once, and
in Python's order. The number is the index of a `Site`. An assignment or `del` is followed by `__probe__.store(7)`.
A statement is preceded by `__probe__.reach(line)`, and a simple one runs only `if __probe__.runs(7)`. `line_probe`
implements the probe of a record, and `switches` that of an experiment.
"""

import ast
import copy
from collections.abc import Sequence
from dataclasses import dataclass, field
from functools import lru_cache
from itertools import pairwise
from pathlib import Path
from types import CodeType, FunctionType
from typing import NamedTuple, cast

from precede.checker.support.notebook_cells import name_source
from precede.models.attribute_uses import nested_code
from ..code.bytecode import get_code
from ..code.grammar import find_unknown_syntax
from ..code.source import MissingSource, find_first_line, read_source, rewritten_trees

PROBE = "__probe__"
PLACEHOLDER = "<the log of evaluations>"
"""A constant of the compiled code, which `with_log` replaces. The model's globals thus stay as they are."""
LAMBDA = "<lambda>"
YIELDS = (ast.Yield, ast.YieldFrom)
COMPREHENSIONS = (ast.GeneratorExp, ast.ListComp, ast.SetComp, ast.DictComp)
SKIPPABLE = (ast.Assign, ast.AnnAssign, ast.AugAssign, ast.Delete, ast.Expr, ast.Break, ast.Continue)
NEWER_SYNTAX = {"TemplateStr", "Interpolation", "TypeAlias", *(kind.__name__ for kind in COMPREHENSIONS)}
"""The nodes that get probes although they are not in `grammar`, as a comprehension with a star is not."""
Function = ast.FunctionDef | ast.AsyncFunctionDef


class Branch(NamedTuple):
    """What the statements in one branch of a test can do.

    `results` has the source text of whatever they return, yield or raise. `changes` has the variables that they assign
    or call a method of. The flags say whether they contain a `break` or a `continue`.
    """

    results: frozenset[str] = frozenset()
    changes: frozenset[str] = frozenset()
    breaks: bool = False
    continues: bool = False


@dataclass(eq=False)
class Site:
    """An expression in the source. `guard` is the innermost test on which its evaluation depends.

    `role` is "test" (it chooses a branch), "match" (the subject of a match statement), "except" (a handler), "result"
    (it is returned or yielded), "raise", "iterable", "element" (of a comprehension), "body" (of a lambda), "update" (as
    in `+=`), "entered" (the variable after `with ... as`), or "".
    """

    file: str
    node: ast.expr
    text: str
    guard: Site | None
    loops: tuple[ast.AST, ...]
    """The `for` and `while` statements around it, the innermost last."""
    role: str = ""
    target: ast.expr | None = None
    """The variable or the pattern to which the value, or each item of an iterable, is assigned."""
    is_statement: bool = False
    """Whether the expression is not part of another one."""
    statement: ast.stmt | None = None
    """The innermost statement around it, without probes; None for the `return None` that ends a function."""
    source: str = ""
    """The text of its file."""
    nonlocals: frozenset[str] = frozenset()
    """The names that its function declares `nonlocal`."""
    targets: tuple[ast.expr, ...] = ()
    """For the value of an assignment or the stand-in for that of a `del`: all the targets of its statement."""
    is_container: bool = False
    """Whether only an attribute or an item of the value is used."""
    branches: dict[bool, Branch] = field(default_factory=dict)
    """For a test, the branch that each outcome selects."""


class ProbedCode(NamedTuple):
    """The code of a function with probes, and the sites that these refer to."""

    code: CodeType
    sites: Sequence[Site]


def compile_with_probes(function: FunctionType) -> ProbedCode | None:
    """Return a function's code with probes; None if its source is missing, changed, ambiguous or too new."""
    code = get_code(function)
    try:
        source = read_source(function)
        functions = _list_functions(source)
    except MissingSource:
        if code not in rewritten_trees:
            return None
        source, tree = rewritten_trees[code]
        functions = _find_functions(tree)
    found = [one for one in functions if one.name == code.co_name]
    found = [one for one in found if find_first_line(cast(ast.FunctionDef, one)) == code.co_firstlineno]
    is_written = len(found) == 1 and not code.co_filename.startswith("<")  # unlike attrs' code
    return _compile(found[0], code, name_source(code.co_filename), source) if is_written else None


@lru_cache(maxsize=128)
def _list_functions(source: str) -> list[Function]:
    """Return the functions, coroutines and lambdas of a file."""
    return _find_functions(ast.parse(source))


def _find_functions(tree: ast.Module) -> list[Function]:
    nodes = (_define_lambda(node) if isinstance(node, ast.Lambda) else node for node in ast.walk(tree))
    return [node for node in nodes if isinstance(node, Function)]


def _define_lambda(node: ast.Lambda) -> ast.FunctionDef:
    """Return the `def` that means the same as a lambda."""
    definition = cast(ast.FunctionDef, ast.parse("def function(): pass").body[0])
    definition.name, definition.args = LAMBDA, node.args
    definition.body = [ast.copy_location(ast.Return(node.body), node.body)]
    return ast.copy_location(definition, node)


def has_probes(code: CodeType) -> bool:
    """Return whether code reports to a probe."""
    return PROBE in (*code.co_varnames, *code.co_cellvars, *code.co_freevars)


def with_log(code: CodeType, log: object) -> CodeType:
    """Return probed code that calls `log.begin(line, parameters)` at the start of each function, to get its probe."""

    def substitute(constant: object) -> object:
        if isinstance(constant, CodeType):
            return with_log(constant, log)
        return log if type(constant) is str and constant == PLACEHOLDER else constant

    return code.replace(co_consts=tuple(map(substitute, code.co_consts)))


@lru_cache(maxsize=512)
def _compile(definition: Function, code: CodeType, file: str, source: str) -> ProbedCode | None:
    """The cached part of `compile_with_probes`. Code objects compare equal whatever their `file`."""
    if any(type(node).__name__ not in NEWER_SYNTAX for node in find_unknown_syntax(definition, definition)):
        return None
    inserter = _ProbeInserter(Path(file).name, source)
    try:
        probed = _compile_definition(inserter.rewrite(definition), code)
    except AttributeError, RecursionError, SyntaxError, TypeError, ValueError:  # it will run without probes
        return None
    return ProbedCode(probed, inserter.sites) if probed.co_freevars == code.co_freevars else None


def _compile_definition(definition: Function, like: CodeType) -> CodeType:
    """Compile a function alone, but with the free variables and the private names (`self.__x`) of `like`."""
    # The definition is put into a class inside a function. The function's parameters provide the free variables, and
    # the class has the name of the real one, on which the mangling of private names depends.
    scopes = like.co_qualname.split(".")
    owners = [name for name, inner in pairwise(scopes) if "<locals>" not in (name, inner)]
    free = ", ".join(name for name in like.co_freevars if name != "__class__")
    # Python ignores leading underscores when it mangles names. They keep this class from hiding the real one.
    module = ast.parse(f"def outer({free}):\n class ___{owners[-1] if owners else ''}: pass")
    owner = next(node for node in ast.walk(module) if isinstance(node, ast.ClassDef))
    owner.body = [definition]
    compiled = compile(ast.fix_missing_locations(module), like.co_filename, "exec", dont_inherit=True)
    return next(inner for inner in nested_code(compiled) if inner.co_qualname.endswith(f"{owner.name}.{like.co_name}"))


def _summarize(statements: Sequence[ast.stmt]) -> Branch:
    """Describe one branch of a test."""
    results, changes = set(), set()
    nodes = [node for statement in statements for node in ast.walk(statement)]
    for node in nodes:
        match node:
            case ast.Return(value) | ast.Yield(value) | ast.YieldFrom(value) | ast.Raise(value):
                results.add(ast.unparse(value) if value else "None")
            case ast.Name(name, ast.Store()) | ast.Call(ast.Attribute(ast.Name(name))):
                changes.add(name)
    kinds = set(map(type, nodes))
    return Branch(frozenset(results), frozenset(changes), ast.Break in kinds, ast.Continue in kinds)


def _call_probe(method: str, *arguments: ast.expr | int | str) -> ast.Call:
    function = ast.Attribute(ast.Name(PROBE, ast.Load()), method, ast.Load())
    return ast.Call(function, [a if isinstance(a, ast.expr) else ast.Constant(a) for a in arguments], [])


def _report(method: str, *arguments: int | str) -> ast.stmt:
    return ast.Expr(_call_probe(method, *arguments))


def _list_bound_names(*targets: ast.AST | None) -> list[str]:
    """Return the variables that the targets of `for` or `with`, or the pattern of a `case`, assign."""
    names = []
    for node in (node for target in targets if target for node in ast.walk(target)):
        match node:
            case ast.Name(name, ast.Store()) | ast.MatchAs(_, str(name)) | ast.MatchStar(str(name)):
                names.append(name)
    return names


def _has_yield(node: ast.AST) -> bool:
    return any(isinstance(part, YIELDS) for part in ast.walk(node))


def _is_generator(node: ast.AST) -> bool:
    """Return whether a function has a `yield` outside the functions that it defines."""
    parts = (part for part in ast.iter_child_nodes(node) if not isinstance(part, Function | ast.Lambda))
    return isinstance(node, YIELDS) or any(map(_is_generator, parts))


def _uses_value_of_yield(statement: ast.stmt) -> bool:
    """Return whether a statement, apart from its blocks, does more with a `yield` than to run it."""
    if isinstance(statement, ast.Expr) and isinstance(statement.value, YIELDS):
        return False
    return any(_has_yield(part) for part in ast.iter_child_nodes(statement) if isinstance(part, ast.expr))


def _is_executed(statement: ast.stmt) -> bool:
    """Return False for a docstring and for a declaration."""
    match statement:
        case ast.Expr(ast.Constant(str())) | ast.AnnAssign(value=None) | ast.Global() | ast.Nonlocal():
            return False
    return True


class _ProbeInserter(ast.NodeTransformer):
    """Inserts probes into one function, and lists its `sites`.

    `guard` and `loops` are as in `Site`, for the node that is being visited. `depth` counts the expressions around it.
    """

    def __init__(self, file: str, source: str) -> None:
        self.file, self.source, self.lines, self.sites = file, source, source.split("\n"), list[Site]()
        self.statement: ast.stmt | None = None
        self.nonlocals = frozenset[str]()
        self.originals: dict[ast.AST, ast.stmt] = {}
        """For each statement that is being rewritten, the one that it was copied from."""
        self.guard: Site | None = None
        self.loops: tuple[ast.AST, ...] = ()
        self.depth = 0
        self.line = 0
        """The line that was last reported. Further statements in it are not."""
        self.is_async_generator = False

    def rewrite(self, definition: Function) -> Function:
        """Return a copy of a function with probes."""
        duplicate = copy.deepcopy(definition)
        pairs = zip(ast.walk(duplicate), ast.walk(definition), strict=True)
        self.originals = {new: old for new, old in pairs if isinstance(old, ast.stmt)}
        return self.visit_FunctionDef(duplicate)

    def visit(self, node: ast.AST) -> ast.AST:
        if isinstance(node, ast.ClassDef | ast.pattern | ast.arguments):
            return node
        return self._probe(node) if isinstance(node, ast.expr) else super().visit(node)

    def _add_site(self, node: ast.expr, role: str = "", target: ast.expr | None = None) -> Site:
        where = not self.depth, self.statement, self.source, self.nonlocals
        site = Site(self.file, node, self._text_of(node), self.guard, self.loops, role, target, *where)
        self.sites.append(site)
        return site

    def _text_of(self, node: ast.expr) -> str:
        """Return an expression as it is written; one of several lines, on one line and without its comments."""
        if getattr(node, "end_lineno", None) != node.lineno or isinstance(node, ast.Name):
            return ast.unparse(node)
        return self.lines[node.lineno - 1].encode()[node.col_offset : node.end_col_offset].decode()

    def _probe(
        self, node: ast.expr, role: str = "", target: ast.expr | None = None, is_async: bool = False
    ) -> ast.expr:
        """Return an expression with probes around it and its operands. Its site is the first one that this adds."""
        is_value = isinstance(getattr(node, "ctx", ast.Load()), ast.Load)
        if not is_value or isinstance(node, ast.Starred | ast.Slice):
            return self._probe_operands(node)
        if isinstance(node, YIELDS):
            node.value = node.value and self._probe(node.value, "result")  # type: ignore[assignment]
            if isinstance(node, ast.Yield):
                node.value = _call_probe("suspend", node.value or ast.Constant(None))
            return node
        index = len(self.sites)
        self._add_site(node, role, node.target if isinstance(node, ast.NamedExpr) and not target else target)
        if _has_yield(node):  # other code runs before it has a value
            return node
        self.depth += 1
        inner = node if type(node).__name__ in ("JoinedStr", "TemplateStr") else self._probe_operands(node)
        self.depth -= 1
        method = "iterate" if role == "iterable" else "leave"
        method = "iterate_async" if is_async else method
        return ast.copy_location(_call_probe(method, _call_probe("enter", index), inner), node)

    def _probe_operands(self, original: ast.expr) -> ast.expr:
        """Return a copy with probed operands, so that the node of the site stays as it was written."""
        node, guard = copy.copy(original), self.guard
        if isinstance(node, ast.Attribute | ast.Subscript):
            first = len(self.sites)
            node.value = self._probe(node.value)
            if first < len(self.sites):
                self.sites[first].is_container = True
            if isinstance(node, ast.Subscript):
                node.slice = self._probe(node.slice)
        elif isinstance(node, ast.Call):
            if isinstance(node.func, ast.Attribute):
                node.func = ast.Attribute(self._probe(node.func.value), node.func.attr, ast.Load())
            elif isinstance(node.func, ast.Call):
                node.func = self._probe(node.func)
            node.args = [self._probe(argument) for argument in node.args]
            node.keywords = [ast.keyword(keyword.arg, self._probe(keyword.value)) for keyword in node.keywords]
        elif isinstance(node, ast.Await):
            node.value = _call_probe("wait", self._probe(node.value))
        elif isinstance(node, ast.Lambda):
            node.body = self._probe(node.body, "body")
        elif isinstance(node, ast.IfExp):
            node.test = self._probe_test(node.test)
            node.body, node.orelse = self._probe(node.body), self._probe(node.orelse)
        elif isinstance(node, COMPREHENSIONS):
            node.generators = [self._probe_clause(clause) for clause in node.generators]
            for name in ("key", "value") if isinstance(node, ast.DictComp) else ("elt",):
                if element := getattr(node, name):  # `{**part for part in parts}` has no value
                    setattr(node, name, self._probe(element, "element"))
        else:
            for name, part in ast.iter_fields(node):
                if isinstance(part, list):
                    setattr(node, name, [self._probe(p) if isinstance(p, ast.expr) else p for p in part])
                elif isinstance(part, ast.expr):
                    setattr(node, name, self._probe(part))
        self.guard = guard
        return node

    def _probe_clause(self, clause: ast.comprehension) -> ast.comprehension:
        iterable = self._probe(clause.iter, "iterable", clause.target, bool(clause.is_async))
        return ast.comprehension(clause.target, iterable, list(map(self._probe_test, clause.ifs)), clause.is_async)

    def _probe_test(
        self, test: ast.expr, body: Sequence[ast.stmt] = (), orelse: Sequence[ast.stmt] = (), role: str = "test"
    ) -> ast.expr:
        """Probe a test, and make it the guard of what is visited next."""
        first, probed = len(self.sites), self._probe(test, role)
        if not isinstance(test, YIELDS):
            self.guard = self.sites[first]
            yes, no = ([self.originals.get(one, one) for one in block] for block in (body, orelse))
            self.guard.branches = {True: _summarize(yes), False: _summarize(no)}
        return probed

    def _visit_block(self, statements: Sequence[ast.stmt]) -> list[ast.stmt]:
        """Visit statements. A test in one of them does not guard the next."""
        block: list[ast.AST] = []
        outer = self.guard, self.statement
        for statement in statements:
            self.statement = self.originals.get(statement)
            if self.statement and _is_executed(statement) and statement.lineno != self.line:
                block.append(self._reach(statement.lineno))
            if _uses_value_of_yield(statement):
                block.append(_report("skip_line"))
            if isinstance(statement, ast.Return | ast.Assign) and isinstance(statement.value, ast.Lambda):
                block.append(self._probe_lambda(statement.value))
                statement.value = ast.copy_location(ast.Name(LAMBDA, ast.Load()), statement.value)
            start, first = len(block), len(self.sites)
            match statement:
                case ast.Pass() | ast.Break() | ast.Continue():  # they have no expression that would show that they ran
                    block += [ast.Expr(self._probe(ast.Constant(None, lineno=statement.lineno))), statement]
                case ast.Expr(ast.Constant()) | ast.AnnAssign(value=None):
                    block.append(statement)
                case ast.Assign() | ast.AnnAssign() | ast.AugAssign() | ast.Delete():
                    block += self._probe_assignment(statement)
                case _:
                    block.append(self.visit(statement))
            # Without its last `return`, any function gives None, and that experiment says nothing.
            is_early_return = isinstance(statement, ast.Return) and bool(self.guard or self.loops)
            if first < len(self.sites) and (isinstance(statement, SKIPPABLE) or is_early_return):
                instead: list[ast.stmt] = [ast.Continue()] if isinstance(statement, ast.Break) else []
                block[start:] = [ast.If(_call_probe("runs", first), block[start:], instead)]  # type: ignore[arg-type]
            self.guard, self.statement = outer
        return block  # type: ignore[return-value]

    def _probe_lambda(self, node: ast.Lambda) -> ast.stmt:
        """Return a probed `def` for a lambda that is returned or assigned, so that its calls get their arguments."""
        definition = _define_lambda(node)
        self.originals[definition.body[0]] = copy.deepcopy(definition.body[0])
        return self.visit_FunctionDef(definition)

    def _reach(self, line: int) -> ast.stmt:
        self.line = line
        return _report("reach", line)

    def _probe_assignment(self, node: ast.Assign | ast.AnnAssign | ast.AugAssign | ast.Delete) -> list[ast.stmt]:
        """Probe the value, and the containers and indices in the targets. Then report the store to the probe."""
        targets = node.targets if isinstance(node, ast.Assign | ast.Delete) else [node.target]
        value = getattr(node, "value", None) or ast.Constant(None, lineno=node.lineno)
        if _has_yield(value):
            return [node]
        first = len(self.sites)
        probed = self._probe(value, "update" if isinstance(node, ast.AugAssign) else "", targets[0])
        self.sites[first].targets = tuple(targets)
        self.depth += 1
        probed_targets = list(map(self._probe, targets))
        self.depth -= 1
        store = _call_probe("store", first)
        if isinstance(node, ast.Delete):
            return [ast.Expr(probed), ast.Delete(probed_targets), ast.Expr(store)]
        if not isinstance(node, ast.AugAssign):
            return [ast.Assign(probed_targets, probed), ast.Expr(store)]
        store.args += [ast.Name(node.target.id, ast.Load())] if isinstance(node.target, ast.Name) else []
        node.target, node.value = probed_targets[0], probed  # type: ignore[assignment]
        return [node, ast.Expr(store)]

    def visit_FunctionDef(self, node: Function) -> Function:
        outer, self.guard, self.loops = (self.loops, self.nonlocals, self.is_async_generator), None, ()
        self.is_async_generator = isinstance(node, ast.AsyncFunctionDef) and _is_generator(node)
        self.nonlocals = frozenset(name for one in node.body if isinstance(one, ast.Nonlocal) for name in one.names)
        names = [a.arg for a in (*node.args.posonlyargs, *node.args.args, *node.args.kwonlyargs)]
        names += [stars + a.arg for stars, a in (("*", node.args.vararg), ("**", node.args.kwarg)) if a]
        parameters = ", ".join(f"{name!r}: {name.lstrip('*')}" for name in names)
        # `with` gets the probe for this call. A last `return None` makes the implicit result visible.
        begin = ast.parse(f"{PLACEHOLDER!r}.begin({node.lineno}, {{{parameters}}})", mode="eval").body
        end = ast.Return(None, lineno=node.end_lineno or node.lineno, col_offset=0)
        self.line = 0
        body = self._visit_block([*node.body, end])
        node.body = [ast.With([ast.withitem(begin, ast.Name(PROBE, ast.Store()))], body)]
        self.loops, self.nonlocals, self.is_async_generator = outer
        return node

    visit_AsyncFunctionDef = visit_FunctionDef

    def visit_If(self, node: ast.If | ast.While) -> ast.AST:
        node.test = self._probe_test(node.test, node.body, node.orelse)
        node.body, node.orelse = self._visit_block(node.body), self._visit_block(node.orelse)
        return node

    def visit_While(self, node: ast.While) -> ast.AST:
        self.loops += (node,)
        self.visit_If(node)
        node.test = ast.BoolOp(ast.Or(), [_call_probe("repeat", node.lineno), node.test])
        node.body.insert(0, _report("begin_iteration", node.lineno))
        self.loops = self.loops[:-1]
        return node

    def visit_For(self, node: ast.For | ast.AsyncFor) -> ast.AST:
        node.iter = self._probe(node.iter, "iterable", node.target, isinstance(node, ast.AsyncFor))
        self.loops += (node,)
        begin = _report("begin_iteration", node.lineno), _report("bind", *_list_bound_names(node.target))
        node.body = [*begin, *self._visit_block(node.body)]
        self.loops = self.loops[:-1]
        node.orelse = self._visit_block(node.orelse)
        return node

    visit_AsyncFor = visit_For

    def visit_Match(self, node: ast.Match) -> ast.AST:
        bodies = [statement for case in node.cases for statement in case.body]
        node.subject = self._probe_test(node.subject, bodies, bodies, "match")
        subject = self.guard
        for case in node.cases:
            self.guard = subject
            guard = self._probe_test(case.guard, case.body) if case.guard else ast.Constant(True)
            self.line = case.pattern.lineno
            matched = _call_probe("reach", self.line), _call_probe("bind", *_list_bound_names(case.pattern))
            case.guard = ast.BoolOp(ast.Or(), [*matched, guard])
            case.body = self._visit_block(case.body)
        return node

    def visit_Try(self, node: ast.Try | ast.TryStar) -> ast.AST:
        node.body, node.orelse = self._visit_block(node.body), self._visit_block(node.orelse)
        node.finalbody, guard = self._visit_block(node.finalbody), self.guard
        for handler in node.handlers:
            self.guard = guard
            caught = ast.Expr(_call_probe("catch", len(self.sites)))
            self.guard = self._add_site(handler.type or ast.copy_location(ast.Name("BaseException"), handler), "except")
            handler.body = [self._reach(handler.lineno), caught, *self._visit_block(handler.body)]
        return node

    visit_TryStar = visit_Try

    def visit_With(self, node: ast.With | ast.AsyncWith) -> ast.AST:
        for item in node.items:
            item.context_expr = self._probe(item.context_expr)
        names = _list_bound_names(*(item.optional_vars for item in node.items))
        variables = [item.optional_vars for item in node.items if isinstance(item.optional_vars, ast.Name)]
        entered = [self._probe(ast.copy_location(ast.Name(v.id, ast.Load()), v), "entered", v) for v in variables]
        node.body = [_report("bind", *names), *map(ast.Expr, entered), *self._visit_block(node.body)]
        return node

    visit_AsyncWith = visit_With

    def visit_Return(self, node: ast.Return) -> ast.AST:
        if self.is_async_generator:  # it must not return a value
            return node
        none = ast.Constant(None, lineno=node.lineno, col_offset=0)
        return ast.Return(self._probe(node.value or none, "result"))

    def visit_Raise(self, node: ast.Raise) -> ast.AST:
        node.exc = node.exc and self._probe(node.exc, "raise")
        return node
