"""Translates calls of the model's own functions.

A function becomes an operator, once for each tuple of argument types. It returns its result together with the arguments
that it changes: for `def take(q): return q.pop(0)`, `Take(q) == [q |-> Tail(q), result |-> q[1]]`. A `Summary` tells
the caller what to write back. Lambdas, functions that get one, or return a mutable part of an argument, are inlined.
"""

import ast
import inspect
import linecache
import re
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from types import FunctionType, GeneratorType

from precede.checker.core.code.source import Definition
from precede.checker.prover.trusted.symexec.errors import Unsupported
from precede.checker.prover.trusted.symexec.introspection.definitions import find_definition
from precede.checker.prover.trusted.symexec.introspection.names import assigned_names, find_local_names, walk_scope
from . import syntax as tla
from .attributes import Closure, Method, look_up
from .context import NO_VALUE, Context, Exit, Frame, Outcome, fold_exits, list_exits, map_exits
from .datatypes import MAX_ROUNDS, NEVER, NONE, STATIC, UNBOUNDED_NESTING, Type, join, join_all
from .iterators import require_single_use
from .liveness import find_captured_names, find_read_names
from .memory import ANY_KEY, NEW_ITEM, Bindings, may_contain
from .syntax import Name, Operator
from .values import YIELDED, Choice, Place, Unreachable, Untranslatable, Value, Variable, build_collection, build_record

CALLER = "caller"
"""The frame of the objects that a function gets as arguments. Its parameters are aliases of them."""
RESULT = "return"  # no argument has this name
MAX_DEPTH = 20
LABELLED_STEP = re.compile(r"\s*(?P<code>\S.*?)\s+# (?P<label>[\w.(]*\d[\w.()]*).*\s*")
READING = re.compile(r"\b[A-Z]+-\d+[a-z]")
"""A docstring that names a reading, such as RST-2b, may describe a branch that was not chosen."""


@dataclass
class Summary:
    """What a caller must know about a translated function."""

    operator: Operator = field(compare=False)
    result: Value | None = None
    """The result's type, and its place if it lies in an argument; None if the function never returns."""
    changed: dict[str, Type] = field(default_factory=dict)
    """The arguments that it changes, with their new types."""
    vacated: list[Place] = field(default_factory=list)
    """The parts of its arguments whose objects it may replace or move."""
    returns_argument: bool = False
    errors: list[Unsupported] = field(default_factory=list, compare=False)
    inputs: Sequence[Value] = field(default=(), compare=False)
    """Kept alive, since the key of the summary has the addresses of static ones."""
    is_finished: bool = field(default=False, compare=False)
    is_recursive: bool = field(default=False, compare=False)

    @property
    def fields(self) -> dict[str, str]:
        """The field of the operator's value for each changed argument, and under RESULT that for the result."""
        fields: dict[str, str] = {}
        for name in self.changed:
            fields[name] = tla.name_field(name, [*fields.values(), "result"])
        is_known = self.result is None or self.result.is_constant or self.returns_argument
        return fields if is_known else fields | {RESULT: "result"}


def call_function(context: Context, callee: Closure, args: Sequence[Value], keywords: Mapping[str, Value]) -> Value:
    """Translate a call, and apply its changes to the arguments."""
    arguments, captured = bind_arguments(context, callee, args, keywords), _find_captured(context, callee)
    for name, value in arguments.items():
        require_single_use(name, value, _get_body(callee.node))
    inputs = captured | arguments
    gets_function = any(isinstance(value.constant, Closure | Method | Choice) for value in arguments.values())
    hides_captured = not captured.keys().isdisjoint(arguments)  # the operator would get two parameters of one name
    if isinstance(callee.node, ast.Lambda) or gets_function or hides_captured:
        return inline(context, callee, arguments)
    summary = summarise(context, callee, arguments, captured)
    if not summary.is_recursive and _needs_inlining(summary, inputs):
        return inline(context, callee, arguments)
    return _apply_summary(context, summary, inputs)


def _mangle_private_names(tree: ast.Module) -> ast.Module:
    """Give private attributes such as `__x` their true names."""
    for cls in [node for node in ast.walk(tree) if isinstance(node, ast.ClassDef)][::-1]:
        for node in ast.walk(cls):
            if isinstance(node, ast.Attribute) and node.attr.startswith("__") and not node.attr.endswith("__"):
                node.attr = f"_{cls.name.lstrip('_')}{node.attr}"
    return tree


def read_function(function: FunctionType) -> Closure:
    """Return the syntax tree of a function as it is written, with a frame for its global names."""
    if function.__code__.co_flags & (inspect.CO_COROUTINE | inspect.CO_ASYNC_GENERATOR):
        raise Untranslatable(f"{function.__name__} is a coroutine", "define it without `async`")
    return Closure(find_definition(function, _mangle_private_names), Frame(function, ""))


def bind_arguments(
    context: Context, callee: Closure, args: Sequence[Value], keywords: Mapping[str, Value]
) -> dict[str, Value]:
    """Return the value of each parameter."""
    spec = callee.node.args
    positional, named = [arg.arg for arg in spec.posonlyargs + spec.args], [arg.arg for arg in spec.kwonlyargs]
    given = dict(zip(positional, args, strict=False)) | dict(keywords)
    defaults = dict(zip(named, spec.kw_defaults, strict=True))
    defaults |= zip(reversed(positional), reversed(spec.defaults), strict=False)
    bound = {}
    for name in positional + named:
        if name in given:
            bound[name] = given.pop(name)
        elif default := defaults.get(name):
            with context.using(frame=callee.frame):
                if any(look_up(context, read) != value for read, value in callee.default_inputs):
                    raise Untranslatable(f"the default of `{name}` reads a variable that has changed", "pass it")
                bound[name] = context.evaluate(default)
        else:
            raise Untranslatable(f"a call lacks the argument `{name}`", "add it")
    if (given and not spec.kwarg) or (len(args) > len(positional) and not spec.vararg):
        raise Untranslatable("a call has an argument too many", "remove it")
    if spec.vararg:
        bound[spec.vararg.arg] = build_collection(tuple, args[len(positional) :])
    if spec.kwarg:
        bound[spec.kwarg.arg] = build_record(dict, given)
    return bound


def _get_body(node: Definition) -> list[ast.stmt]:
    return node.body if isinstance(node, ast.FunctionDef) else [ast.copy_location(ast.Return(node.body), node)]


def _translate_body(context: Context, node: Definition, arguments: Mapping[str, Value]) -> Outcome:
    """Translate the body in the current frame. A generator returns the list of all that it yields."""
    body, frame = _get_body(node), context.frame
    if context.depth > MAX_DEPTH:
        raise Untranslatable("calls are nested too deeply, or a recursive function gets a function", "write a loop")
    frame.names = frozenset([*arguments, *find_local_names(body)])
    frame.live = find_captured_names(body) | {YIELDED}
    for name, value in arguments.items():
        context.bind(Variable(frame, name), value)
    is_generator = any(isinstance(part, ast.Yield | ast.YieldFrom) for part in walk_scope(body))
    if is_generator:
        context.bind(Variable(frame, YIELDED), build_collection(list, []))

    def return_yielded(exit_: Exit) -> Exit:
        items = context.read(Place(Variable(frame, YIELDED)), exit_.bindings)
        return exit_._replace(value=Value(items.expr, replace(items.type, cls=GeneratorType)))

    with context.using(depth=context.depth + 1):
        outcome = context.execute(body)
    return map_exits(outcome, return_yielded) if is_generator else outcome


def inline(context: Context, callee: Closure, arguments: Mapping[str, Value]) -> Value:
    """Translate a call in place."""
    with context.using(frame=Frame(callee.frame.function, context.frame.title, callee.frame)):
        outcome = _translate_body(context, callee.node, arguments)
        if any(isinstance(exit_.value.constant, Closure | Choice) for exit_ in list_exits(outcome)):
            return context.merge(outcome)  # the variables live on, for the function that is returned
        return context.leave_frame(outcome)


def _is_fixed_argument(value: Value) -> bool:
    """Return whether an argument needs no TLA+ parameter: the model, a function, a reading's letter, or N."""
    return value.type in (STATIC, NONE) or isinstance(value.constant, str) or value.expr == tla.PROCESSES


def _find_captured(context: Context, callee: Closure) -> dict[str, Value]:
    """Return the variables of enclosing functions that a local function uses, itself or through another."""
    found: dict[str, Value] = {}
    pending = [callee.node]
    for node in pending:
        body = _get_body(node)
        outer = {name for part in walk_scope(body) if isinstance(part, ast.Nonlocal) for name in part.names}
        for name in sorted(find_read_names(node).difference(assigned_names(body)) | outer):
            with context.using(frame=callee.frame):
                variable = context.find(name)
            if variable and name not in found:
                found[name] = value = context.read(Place(variable))
                if isinstance(value.constant, Closure):
                    pending.append(value.constant.node)
    return found


def _apply_summary(context: Context, summary: Summary, inputs: dict[str, Value]) -> Value:
    """Call a function's operator, write the changed `inputs` back to their places, and return its result."""
    context.errors += summary.errors
    if summary.result is None:
        raise Unreachable
    fields, expr = summary.fields, _apply_operator(summary, inputs)
    if len(fields) > 1:
        expr = context.define("after", expr)
    for place in summary.vacated:
        if target := inputs[place.variable.name].place:
            context.vacate(target.extend(*place.path))
    for name, type_ in summary.changed.items():
        new = Value(tla.unpack(expr, fields, fields[name]), type_)
        context.change(inputs[name], new)
        inputs[name] = context.read(target) if (target := inputs[name].place) else new
    result = summary.result
    if result.place:
        if result.place.path:
            raise Untranslatable("a recursive function returns a mutable part of its argument", "return a copy")
        return inputs[result.place.variable.name]
    if result.type.cls is GeneratorType:
        result = replace(result, contains=tuple(value.place for value in inputs.values() if value.place))
    return result if result.is_constant else replace(result, expr=tla.unpack(expr, fields, "result"))


def _needs_inlining(summary: Summary, inputs: Mapping[str, Value]) -> bool:
    """Return whether the call must be inlined, because it does what a TLA+ operator cannot.

    That is to return a part of an argument or a function, or to change an object that it gets under two names.
    """
    result = summary.result
    if result and ((result.place and result.place.path) or result.type == STATIC):
        return True
    *_, body = tla.match(summary.operator.body, "let") or [summary.operator.body]
    returned = tla.match(body, "sequence")
    if any(isinstance(part, tla.Node) and part.tag == "string" for part in returned):
        return True  # a string in a returned tuple may be a reading's letter, whose tests are decided only if inlined
    places = {name: inputs[name].place for name in summary.changed}
    changed = {name: place for name, place in places.items() if place}
    # A packet that is passed beside its buffer is only read, so a copy will do.
    watched = {
        name: value.place
        for name, value in inputs.items()
        if value.place and value.type.is_mutable and (name in changed or value.type.kind in ("sequence", "set", "dict"))
    }
    pairs = ((changed[first], watched[second]) for first in changed for second in watched if first != second)
    return any(may_contain(a, b) or may_contain(b, a) for a, b in pairs)


def _apply_operator(summary: Summary, inputs: Mapping[str, Value]) -> tla.Expr:
    """Return the call of a function's operator, or the argument that it merely returns."""
    operator, args = summary.operator, [value.expr for value in inputs.values() if not _is_fixed_argument(value)]
    if not summary.is_recursive and operator.body in operator.parameters:
        return args[operator.parameters.index(operator.body)]
    return tla.call(operator, *args)


def create_operator(callee: Closure, title: str = "") -> Operator:
    """Return an operator without a body: IsReady for `is_ready`, with the line, docstring and steps as its comment."""
    node = callee.node
    name, doc = (node.name, ast.get_docstring(node)) if isinstance(node, ast.FunctionDef) else ("lambda", None)
    if doc and READING.search(doc):
        doc = None
    if name.startswith("__"):
        name = ".".join(callee.frame.function.__qualname__.split(".")[-2:])
    title = title or "".join(word[:1].upper() + word[1:] for word in re.split(r"[._]", name))
    heading = f"line {node.lineno}: {name}" + (". " + " ".join(doc.partition("\n\n")[0].split()) if doc else "")
    return Operator(title, "\n".join([heading, *_list_labelled_steps(callee)]))


def _list_labelled_steps(callee: Closure) -> list[str]:
    """Return the statements that end in a comment with the label of a paper's step, as in `# R2`, each after it."""
    lines = linecache.getlines(callee.frame.function.__code__.co_filename)
    found = map(LABELLED_STEP.fullmatch, lines[callee.node.lineno - 1 : callee.node.end_lineno])
    return [f"{step['label']}: {step['code']}" for step in found if step and not READING.search(step[0])]


def summarise(
    context: Context, callee: Closure, arguments: Mapping[str, Value], captured: Mapping[str, Value]
) -> Summary:
    """Translate a function for these argument types. A recursive one is translated until its summary is stable."""
    inputs = {**captured, **arguments}
    key = callee.node, callee.frame.function, *map(_build_cache_key, inputs.values())
    found: Summary | None = context.summaries.get(key)
    if found:
        found.is_recursive |= not found.is_finished
        return found
    summary, known = Summary(create_operator(callee)), context.summaries
    for _ in range(MAX_ROUNDS):
        assumed = summary
        # If this fails, the assumption must not stay: it would tell later calls that the function never returns.
        with context.using(summaries=known | {key: replace(summary, errors=[])}):
            with open_operator(context, summary.operator, callee, arguments, captured) as (outcome, start):
                summary = _build_summary(context, assumed, outcome, start)
            summaries = context.summaries
        summary.is_recursive = summaries[key].is_recursive
        if summary == assumed or not summary.is_recursive:
            summary.is_finished, summary.inputs = True, [*inputs.values()]
            context.summaries = summaries | {key: summary}
            return summary
    raise Untranslatable(UNBOUNDED_NESTING)


def _build_cache_key(value: Value) -> object:
    """Return what the translation of a function depends on in one of its arguments."""
    if isinstance(value.constant, Closure):
        return value.constant.node
    if value.type == STATIC:
        return id(value.constant)
    return value.expr if _is_fixed_argument(value) else value.type


@contextmanager
def open_operator(
    context: Context, operator: Operator, callee: Closure, arguments: Mapping[str, Value], captured: Mapping[str, Value]
) -> Iterator[tuple[Outcome, Bindings]]:
    """Translate a function on its own. Yield its outcome and its variables at the start; the caller sets the body."""
    start: Bindings = {}
    operator.parameters = parameters = list[Name]()
    for name, value in {**captured, **arguments}.items():
        if not _is_fixed_argument(value):
            parameters.append(Name(name))
            value = Value(parameters[-1], value.type)
        start[Variable(CALLER if name in arguments else callee.frame, name)] = replace(value, place=None)
    frame = Frame(callee.frame.function, operator.hint, callee.frame)
    with context.using(frame=frame, bindings=start, definitions=[], vacated=[], embedded=(), errors=[]):
        aliases = {name: context.read(Place(Variable(CALLER, name))) for name in arguments}
        yield _translate_body(context, callee.node, aliases), start


def _build_summary(context: Context, assumed: Summary, outcome: Outcome, start: Bindings) -> Summary:
    """Define the operator's body, and return the summary. Recursive calls were translated with that `assumed`."""
    summary, exits = Summary(assumed.operator, errors=context.errors), list_exits(outcome)
    if not exits:
        return summary
    changed = []
    for variable, initial in start.items():
        if any(exit_.bindings[variable] != initial for exit_ in exits):
            changed.append(variable)
    for variable in changed:
        types = (context.read(Place(variable), exit_.bindings).type for exit_ in exits)
        summary.changed[variable.name] = join_all([assumed.changed.get(variable.name, NEVER), *types])
    for variable, path in context.vacated:
        # The caller cannot evaluate the function's keys.
        keys = tuple(key if isinstance(key, str) or key == NEW_ITEM else ANY_KEY for key in path)
        place = Place(Variable(CALLER, variable.name), keys)
        if variable in start and place not in summary.vacated:
            summary.vacated.append(place)
    result = fold_exits(outcome, lambda exit_: exit_.value)
    if result.type in (NONE, STATIC) or (result.is_constant and not result.type.is_mutable):
        summary.result = NO_VALUE if result.type == NONE else replace(result, place=None)
    else:
        is_argument = result.place and result.place.variable in start and result.type.is_mutable
        type_ = join(assumed.result.type if assumed.result else NEVER, result.type)
        argument_place = result.place if is_argument else None
        summary.result = Value(tla.NONE, type_, place=argument_place, is_borrowed=result.is_borrowed)
        summary.returns_argument = bool(is_argument)
    fields = summary.fields

    def pack(exit_: Exit) -> Value:
        parts = {variable.name: context.read(Place(variable), exit_.bindings) for variable in changed}
        parts[RESULT] = exit_.value
        packed = tla.pack({name: parts[key].expr for key, name in fields.items()})
        return Value(packed, NEVER if changed else result.type)

    summary.operator.body = tla.let(context.definitions, fold_exits(outcome, pack).expr)
    return summary
