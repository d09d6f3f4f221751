"""Translates the source of kernels to LLVM functions, in one pass that also infers the types.

Kernels may use only a subset of Python: numbers, arrays, tuples, `if`, `while`, `for`, and calls of kernels and of a
few built-in functions. Anything else raises `Unsupported`. A function is translated once for each combination of
argument types. Each assignment may give a variable a new type, and where paths meet, the types are unified. A variable
can be read only where every path has assigned it. Globals are constants. A `range` with step 0, or the assignment of an
array to a slice of another length, aborts the process.

LLVM code consists of basic blocks, and assigns each register once. So the translator keeps, for the path that it is on,
a table from each Python variable to the registers with its present value. A path that has yet to be continued is an
`Edge`. In `if c: x = 1` / `else: x = 2.5`, `fork` makes two edges, and each branch is translated on one. `join` then
starts a block where they meet, in which `x` is a new float register. A *phi* instruction sets it according to the block
from which control came.

The subset of Python is frozen: it does not grow (README.md says why).
"""

import ast
import builtins
import math
import re
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from functools import cache
from typing import Any, NamedTuple

import numpy as np

from .ir_builder import (
    BOOL,
    FLOAT,
    INT,
    NOTHING,
    UINT,
    Array,
    Block,
    Builder,
    Group,
    Number,
    Struct,
    Type,
    Unsupported,
    Value,
    constant,
    group,
    number_type,
    register_types,
    unify,
)
from .runtime import Kernel, KernelDispatch, flat, prefetch
from .source_digest import referenced_values

Variables = dict[str, Value]

RESULT = "<result>"
"""The name under which a returned value, or that of a conditional expression, travels along an `Edge`."""

_CALLED_SYMBOL = re.compile(r'@"[^"]+"')
"""Finds the calls of kernels in a function's body, since only their symbols are quoted."""


class Edge(NamedTuple):
    """A block that still lacks its final jump, and the variables at its end."""

    block: Block
    variables: Variables


class Branches(NamedTuple):
    """The paths on which a condition is true, and those on which it is false."""

    if_true: list[Edge]
    if_false: list[Edge]

    def short_circuit(self, connective: ast.boolop) -> tuple[list[Edge], list[Edge]]:
        """For an operand of `and` or `or`, return the paths that decide the result, and those that go on."""
        if isinstance(connective, ast.And):
            return self.if_false, self.if_true
        return self.if_true, self.if_false


class Function(NamedTuple):
    """A translated kernel: its LLVM name, its result type, and the first line and the body of its definition."""

    symbol: str
    result: Type
    head: str
    body: str


class Module:
    """The LLVM functions of a kernel and of all kernels that it calls."""

    def __init__(self) -> None:
        self.functions: dict[tuple[Kernel, tuple[Type, ...]], Function] = {}
        self._active: set[Kernel] = set()
        """The kernels that are being translated, by which recursion is noticed."""

    def call(self, builder: Builder, kernel: Kernel, arguments: Sequence[Value]) -> Value:
        """Emit a call of a kernel, which is translated first if these argument types are new."""
        key = kernel, tuple(each.type for each in arguments)
        if key not in self.functions:
            if kernel in self._active:
                raise Unsupported(f"the recursion of {kernel.name}")
            self._active.add(kernel)
            self.functions[key] = _Translator(self, kernel).translate(key[1])
            self._active.remove(kernel)
        symbol, result = self.functions[key].symbol, self.functions[key].result
        packed = builder.emit(f"call {_struct(result)} {symbol}({_parameters(arguments)})")
        places = range(len(register_types(result)))
        return Value(result, tuple(builder.emit(f"extractvalue {_struct(result)} {packed}, {i}") for i in places))

    def format_definitions(self, entry_body: str) -> str:
        """Return the LLVM text of all functions. `entry_body` is the code that calls the outermost kernel.

        A function with a single call is inlined at once. LLVM would inline it anyway, but only after optimising it,
        and would then optimise the result again: that doubles the time of its optimiser.
        """
        calls = Counter(_CALLED_SYMBOL.findall(entry_body))
        definitions = []
        for (kernel, _), function in reversed(self.functions.items()):  # callers come before their callees
            is_inlined = kernel.inlined or calls[function.symbol] == 1
            copies = calls[function.symbol] if is_inlined else 1
            for callee in _CALLED_SYMBOL.findall(function.body):
                calls[callee] += copies
            attributes = "nounwind alwaysinline" if is_inlined else "nounwind"
            definitions.append(f"{function.head} {attributes} {{\n{function.body}}}\n")
        return "".join(definitions)


def _struct(type: Type) -> str:
    return "{" + ", ".join(register_types(type)) + "}"


def _parameters(values: Sequence[Value]) -> str:
    """List the registers of values with their types. LLVM moves loads out of loops if it knows a record's size."""
    parameters = []
    for value in values:
        for kind, register in zip(register_types(value.type), value.registers, strict=True):
            if isinstance(value.type, Struct):
                size = 8 * value.type.offsets[-1] or 1  # in bytes; LLVM refuses 0
                parameters.append(f"{kind} align 8 dereferenceable({size}) {register}")
            else:
                parameters.append(f"{kind} {register}")
    return ", ".join(parameters)


@cache
def _parse_definitions(source: str) -> dict[int, ast.FunctionDef]:
    """Return the functions of a file by the number of their first line, which may hold a decorator."""
    found = (node for node in _walk_statements(ast.parse(source)) if isinstance(node, ast.FunctionDef))
    return {min([node.lineno, *(each.lineno for each in node.decorator_list)]): node for node in found}


def _walk_statements(node: ast.AST) -> Iterator[ast.AST]:
    """Yield all statements below a node. `ast.walk` also visits every expression, which slows down a first run."""
    for field in ("body", "orelse", "handlers", "finalbody", "cases"):
        for child in getattr(node, field, ()):
            yield child
            yield from _walk_statements(child)


def _unify_variables(edges: Sequence[Edge]) -> dict[str, Type]:
    """Return the common type of each variable. One that lacks a value on some path, or a common type, is left out."""
    types: dict[str, Type] = {}
    for name, first in edges[0].variables.items():
        common: Type | None = first.type
        for edge in edges[1:]:
            other = edge.variables.get(name)
            if other is not first and common is not None:
                common = None if other is None else unify(common, other.type)
        if common is not None:
            types[name] = common
    return types


class _Translator(Builder):
    """Translates one kernel for one combination of argument types."""

    def __init__(self, module: Module, kernel: Kernel) -> None:
        super().__init__()
        self.module, self.kernel = module, kernel
        self.has_negative_indices = kernel.has_negative_indices
        self.globals = dict(referenced_values(kernel))
        self.variables: Variables = {}
        """The value of each local variable on the path that is being translated."""
        self.exits: dict[type, list[Edge]] = {ast.Return: [], ast.Break: [], ast.Continue: []}
        """The paths that have ended in a `return`, `break` or `continue`, and wait to be joined at its target."""

    def translate(self, types: Sequence[Type]) -> Function:
        """Return the LLVM function for parameters of these types. It returns a struct of the result's registers."""
        code = self.kernel.function.__code__
        definition = _parse_definitions(self.kernel.source).get(code.co_firstlineno)
        if definition is None or definition.name != code.co_name or len(types) != code.co_argcount:
            raise Unsupported(f"{self.kernel.name}: it needs a `def` in a source file, and all its arguments")
        parameters = [self.new_value(type) for type in types]
        self.variables = dict(zip(code.co_varnames, parameters, strict=False))
        self.run([*definition.body, ast.Return(None, lineno=definition.lineno)])
        result = self.join_results(self.exits[ast.Return])
        packed, struct = "zeroinitializer", _struct(result.type)
        for place, (kind, register) in enumerate(zip(register_types(result.type), result.registers, strict=True)):
            packed = self.emit(f"insertvalue {struct} {packed}, {kind} {register}, {place}")
        self.block.lines.append(f"ret {struct} {packed}")
        symbol = f'@"{code.co_name}.{len(self.module.functions)}"'
        head = f"define internal {struct} {symbol}({_parameters(parameters)})"
        return Function(symbol, result.type, head, self.body())

    # Control flow

    def edge(self) -> Edge:
        """Return the path that has reached the current block."""
        return Edge(self.block, dict(self.variables))

    def join(self, edges: Sequence[Edge]) -> bool:
        """Continue where these paths meet. Return False if there are none."""
        if len(edges) == 1:
            self.block = edges[0].block
            self.variables = dict(edges[0].variables)
        elif edges:
            variables = dict(edges[0].variables)
            types = _unify_variables(edges)
            # Only a variable whose value depends on the path needs new registers.
            merged: dict[str, Value] = {}
            for name in types:
                if any(edge.variables[name] != variables[name] for edge in edges):
                    merged[name] = self.new_value(types[name])
            target = self.new_block()
            self.connect(edges, target, merged)
            self.block = target
            self.variables = {name: variables[name] for name in types} | merged
        return bool(edges)

    def connect(self, edges: Sequence[Edge], target: Block, merged: Variables) -> None:
        """Let the edges jump to `target`, and define the `merged` values there by phi instructions."""
        for name, value in merged.items():
            incoming = []
            for edge in edges:
                self.block = edge.block  # a conversion must be emitted before the jump
                incoming.append((self.convert(edge.variables[name], value.type).registers, edge.block.label))
            for place, kind in enumerate(register_types(value.type)):
                sources = ", ".join(f"[{registers[place]}, %{label}]" for registers, label in incoming)
                target.lines.insert(0, f"{value.registers[place]} = phi {kind} {sources}")
        for edge in edges:
            edge.block.lines.append(f"br label %{target.label}")

    def result_edge(self, value: Value) -> Edge:
        """Like `edge`, for a path that carries the value of an expression."""
        return Edge(self.block, self.variables | {RESULT: value})

    def join_results(self, edges: Sequence[Edge]) -> Value:
        """Continue where these paths meet, and return the value that they carry."""
        if not self.join(edges) or RESULT not in self.variables:
            raise Unsupported("results without a common type")
        return self.variables.pop(RESULT)

    def fork(self, condition: Value) -> Branches:
        """Branch on a value."""
        register = self.convert(condition, BOOL).register
        yes, no = self.new_block(), self.new_block()
        self.block.lines.append(f"br i1 {register}, label %{yes.label}, label %{no.label}")
        return Branches([Edge(yes, dict(self.variables))], [Edge(no, dict(self.variables))])

    def branch(self, test: ast.expr) -> Branches:
        """Like `fork`, for a condition that may short-circuit."""
        if isinstance(test, ast.Constant) and test.value is True:
            return Branches([self.edge()], [])
        if not isinstance(test, ast.BoolOp):
            return self.fork(self.evaluate(test))
        undecided: list[Edge] = [self.edge()]
        decided: list[Edge] = []
        for operand in test.values:
            if self.join(undecided):
                newly_decided, undecided = self.branch(operand).short_circuit(test.op)
                decided += newly_decided
        return Branches(undecided, decided) if isinstance(test.op, ast.And) else Branches(decided, undecided)

    def run(self, statements: Sequence[ast.stmt]) -> list[Edge]:
        """Translate statements, and return the path that leaves them at the end, if there is one."""
        for statement in statements:
            try:
                if not self.execute(statement):
                    return []
            except Unsupported as error:
                error.location = error.location or f"{self.kernel.name}, line {statement.lineno}: "
                raise
        return [self.edge()]

    def execute(self, statement: ast.stmt) -> bool:
        """Translate a statement, and return whether the next one can be reached."""
        match statement:
            case ast.Pass() | ast.Expr(ast.Constant()):
                pass
            case ast.Expr(expression):
                self.evaluate(expression)
            case ast.Assign(targets, expression):
                value = self.evaluate(expression)
                for target in targets:
                    self.assign(target, value)
            case ast.AugAssign(ast.Name(name) as target, operator, right):
                self.variables[name] = self.evaluate(ast.BinOp(target, operator, right))
            case ast.AugAssign(ast.Subscript(array, index), operator, right):
                view = self.locate(self.evaluate(array), index)
                self.store(view, self.binary(type(operator).__name__, self.load(view), self.evaluate(right)))
            case ast.If(test, body, otherwise):
                ends = []
                for edges, statements in zip(self.branch(test), (body, otherwise), strict=True):
                    if self.join(edges):
                        ends += self.run(statements)
                return self.join(ends)
            case ast.While(test, body, []):
                return self.loop(statement, lambda: self.branch(test), lambda: self.run(body))
            case ast.For(orelse=[]):
                return self.iterate(statement)
            case ast.Return(returned):
                value = self.evaluate(returned) if returned else NOTHING
                self.exits[ast.Return].append(Edge(self.block, {RESULT: value}))
                return False
            case ast.Break() | ast.Continue():
                self.exits[type(statement)].append(self.edge())
                return False
            case _:
                raise Unsupported(f"the statement {type(statement).__name__}")
        return True

    def loop(
        self,
        node: ast.stmt,
        test: Callable[[], Branches],
        body: Callable[[], list[Edge]],
        counter: str = "",
    ) -> bool:
        """Translate a loop. If an iteration widens a variable's type, say from int to float, start again with that.

        `test` and `body` emit the two parts of the loop `node`. `counter` names a hidden variable that `body` changes.
        Return whether the loop can be left.
        """
        assigned = {counter} | {n.id for n in ast.walk(node) if isinstance(n, ast.Name) and type(n.ctx) is ast.Store}
        entry, outer, first_block = self.edge(), self.exits, len(self.blocks)
        types = {name: value.type for name, value in entry.variables.items()}
        while True:
            self.exits = {kind: [] for kind in outer}
            # A variable that the loop assigns gets new registers at its head, for the first and all later iterations.
            carried = {name: self.new_value(type) for name, type in types.items() if name in assigned}
            start = Edge(self.new_block(), {name: entry.variables[name] for name in types} | carried)
            self.join([start])
            # The paths on which the test enters the body, and those that leave; `repeating` return to the head.
            staying, leaving = test()
            repeating = (body() if self.join(staying) else []) + self.exits[ast.Continue]
            wider = _unify_variables([start, *repeating])
            if wider == types:
                break
            types = wider
            del self.blocks[first_block:]  # discard this attempt
        self.connect([entry, *repeating], start.block, carried)
        outer[ast.Return] += self.exits[ast.Return]
        leaving += self.exits[ast.Break]
        self.exits = outer
        return self.join(leaving)

    def iterate(self, node: ast.For) -> bool:
        """Translate a loop over a range, an array or a tuple."""
        items = None
        if isinstance(node.iter, ast.Call) and self.resolve(node.iter.func) is range:
            start, stop, step = self.evaluate_range(node.iter.args)
        else:
            items = self.evaluate(node.iter)
            start, stop, step = constant(0), self.length(items), constant(1)
        self.require(self.convert(step, BOOL))
        counter = f"<counter {len(self.blocks)}>"  # hidden, because the body may assign to the loop variable
        self.variables[counter] = start

        def test() -> Branches:
            below, above = (self.compare(operator, self.variables[counter], stop) for operator in ("Lt", "Gt"))
            return self.fork(below if step.register == "1" else self.select(is_descending, above, below))

        def body() -> list[Edge]:
            index = self.variables[counter]
            # A step of 1 cannot pass `stop`, so LLVM is told that it does not wrap (nsw, nuw). Others saturate.
            sign = "s" if index.type == INT else "u"
            if step.register in ("1", "-1"):
                following = self.emit(f"add n{sign}w i64 {index.register}, {step.register}")
            else:  # a longer step could wrap around
                following = self.emit(f"call i64 @llvm.{sign}add.sat.i64(i64 {index.register}, i64 {step.register})")
            self.variables[counter] = Value(index.type, (following,))
            self.assign(node.target, index if items is None else self.item(items, index))
            return self.run(node.body)

        is_descending = self.compare("Lt", step, Value(step.type, ("0",)))
        return self.loop(node, test, body, counter)

    def evaluate_range(self, arguments: Sequence[ast.expr]) -> list[Value]:
        """Return the start, stop and step of a `range`, all signed or all unsigned."""
        limits = [self.evaluate(argument) for argument in arguments]
        common: Type | None = limits[0].type
        for limit in limits:
            common = None if common is None else unify(common, limit.type)
        if not isinstance(common, Number) or common.kind not in "iu":
            raise Unsupported("a range over these types")
        if len(limits) == 1:
            limits.insert(0, constant(0))
        if len(limits) == 2:
            limits.append(constant(1))
        return [self.convert(limit, INT if common == INT else UINT) for limit in limits]

    def assign(self, target: ast.expr, value: Value) -> None:
        """Translate an assignment to a name, to a tuple of targets, or to an element or slice of an array."""
        match target:
            case ast.Name(name):
                self.variables[name] = value
            case ast.Tuple(parts):
                for part, item in zip(parts, self.unpack(value), strict=True):
                    self.assign(part, item)
            case ast.Subscript(array, index):
                view = self.locate(self.evaluate(array), index)
                if isinstance(value.type, Array):
                    self.copy(view, value)
                elif isinstance(view.type, Array) and view.type.dimensions:
                    self.module.call(self, _FILL, [self.flatten(view), value])
                else:
                    self.store(view, value)
            case _:
                raise Unsupported(f"an assignment to {ast.unparse(target)}")

    # Expressions

    def resolve(self, node: ast.expr) -> Any:
        """Return the Python object that a global name, or an attribute of `numpy` or `math`, stands for; else None.

        Globals come from the snapshot that the kernel's cache key was computed from, so that code and key agree.
        """
        if isinstance(node, ast.Attribute) and ((module := self.resolve(node.value)) is np or module is math):
            return getattr(module, node.attr, None)
        if not isinstance(node, ast.Name) or node.id in self.kernel.function.__code__.co_varnames:
            return None
        return self.globals.get(node.id, vars(builtins).get(node.id))

    def evaluate(self, node: ast.expr) -> Value:
        """Emit the instructions for an expression, and return its value."""
        match node:
            case ast.Name(name) if name in self.variables:
                return self.variables[name]
            case ast.Name() | ast.Attribute() if (found := self.resolve(node)) is not None:
                return constant(found)
            case ast.Name(name):
                raise Unsupported(f"reading `{name}` unless every path has assigned it, with compatible types")
            case ast.Attribute(owner, name):
                return self.attribute(self.evaluate(owner), name)
            case ast.Subscript(owner, index):
                value = self.evaluate(owner)
                if isinstance(value.type, Array):
                    return self.load(self.locate(value, index))
                return self.item(value, self.evaluate(index))
            case ast.Constant(number):
                return constant(number)
            case ast.UnaryOp(ast.USub(), ast.Constant(int(number))):
                return constant(-number)
            case ast.UnaryOp(operator, operand):
                return self.unary(type(operator).__name__, self.evaluate(operand))
            case ast.BinOp(left, arithmetic, right):
                return self.binary(type(arithmetic).__name__, self.evaluate(left), self.evaluate(right))
            case ast.Compare():
                return self.compare_chain(node)
            case ast.BoolOp():
                return self.evaluate_connective(node)
            case ast.IfExp():
                return self.evaluate_conditional(node)
            case ast.Tuple(items):
                return group(map(self.evaluate, items))
            case ast.Call(function, arguments, []):
                return self.call(self.resolve(function), self.evaluate_arguments(arguments))
        raise Unsupported(f"the expression {ast.unparse(node)}")

    def evaluate_connective(self, node: ast.BoolOp) -> Value:
        """Translate `a and b` or `a or b`, whose value is the operand that decides it."""
        results = []
        for operand in node.values[:-1]:
            value = self.evaluate(operand)
            decided, undecided = self.fork(value).short_circuit(node.op)
            self.join(decided)
            results.append(self.result_edge(value))
            self.join(undecided)
        results.append(self.result_edge(self.evaluate(node.values[-1])))
        return self.join_results(results)

    def evaluate_conditional(self, node: ast.IfExp) -> Value:
        """Translate `a if condition else b`."""
        results = []
        for edges, expression in zip(self.branch(node.test), (node.body, node.orelse), strict=True):
            if self.join(edges):
                results.append(self.result_edge(self.evaluate(expression)))
        return self.join_results(results)

    def evaluate_arguments(self, arguments: Sequence[ast.expr]) -> list[Value]:
        values: list[Value] = []
        for argument in arguments:
            if isinstance(argument, ast.Starred):
                values += self.unpack(self.evaluate(argument.value))
            else:
                values.append(self.evaluate(argument))
        return values

    def unpack(self, value: Value) -> list[Value]:
        if not isinstance(value.type, Group | Struct):
            raise Unsupported("unpacking something other than a tuple")
        return [self.item(value, constant(number)) for number in range(len(value.type.items))]

    def compare_chain(self, node: ast.Compare) -> Value:
        """Translate a comparison such as `a < b <= c`, which stops at the first part that fails."""
        left, failed = self.evaluate(node.left), []
        for operator, operand in zip(node.ops, node.comparators, strict=True):
            right = self.evaluate(operand)
            result, left = self.compare(type(operator).__name__, left, right), right
            if operand is not node.comparators[-1]:
                holds, fails = self.fork(result)
                self.join(fails)
                failed.append(self.result_edge(result))
                self.join(holds)
        return self.join_results([*failed, self.result_edge(result)]) if failed else result

    def attribute(self, owner: Value, name: str) -> Value:
        """Return a field of a named tuple, or an array's `shape` or `size`."""
        if isinstance(owner.type, Struct) and name in (fields := getattr(owner.type.kind, "_fields", ())):
            return self.item(owner, constant(fields.index(name)))
        if isinstance(owner.type, Array) and name == "shape":
            return group(Value(INT, (length,)) for length in owner.registers[1:])
        if isinstance(owner.type, Array) and name == "size":
            return self.size(owner)
        raise Unsupported(f"the attribute {name}")

    def locate(self, array: Value, index: ast.expr) -> Value:
        """Return `array[index]` as a view. Only the last index may be a slice, so that the view is contiguous."""
        indices = index.elts if isinstance(index, ast.Tuple) else [index]
        for each in indices:
            if isinstance(each, ast.Slice) and each is indices[-1] and each.step is None:
                start, stop = (self.evaluate(end) if end else None for end in (each.lower, each.upper))
                array = self.slice(array, start, stop)
            else:
                array = self.view(array, self.evaluate(each))
        return array

    def flatten(self, array: Value) -> Value:
        assert isinstance(array.type, Array)
        return Value(Array(array.type.element, 1), (array.register, self.size(array).register))

    def call(self, function: Any, arguments: list[Value]) -> Value:
        """Translate a call of a kernel, a cast or a built-in function."""
        if isinstance(function, KernelDispatch) and isinstance(arguments[0].type, Struct):
            function = function.functions[arguments[0].type.kind]
        if isinstance(function, Kernel):
            return self.module.call(self, function, arguments)
        match arguments:
            case [value] if isinstance(function, type) and issubclass(function, np.generic | bool | float):
                return self.convert(value, number_type(function))
            case [value] if function is int and value.type in (BOOL, INT, FLOAT):  # Numba keeps uint64 unsigned
                return self.convert(value, INT)
            case [value] if function is len:
                return self.length(value)
            case [value] if function is abs:
                return self.absolute(value)
            case [Value(Array()) as array] if function is flat:
                return self.flatten(array)
            case [Value(Array()) as array, index] if function is prefetch:
                return self.prefetch(array, index)
            case [value] if function is math.log1p:
                return Value(FLOAT, (self.emit(f"call double @log1p(double {self.convert(value, FLOAT).register})"),))
            case [_, _, *_] if function is min or function is max:
                return self.extreme("Lt" if function is min else "Gt", arguments)
        raise Unsupported(f"a call of {function!r} with these arguments")


def _fill(values: Any, number: Any) -> None:
    """Assign a number to a slice."""
    for index in range(len(values)):
        values[index] = number


_FILL = Kernel(_fill, inlined=True, provide=NotImplemented)
"""Only other kernels call it, so it needs no entry of its own."""
