"""The lowest part of the compiler of kernels: typed values, and the LLVM instructions (as text) that compute with them.

`translator` walks a kernel's syntax tree and handles control flow; for each operation on numbers, arrays and tuples, it
calls a method of `Builder`.

A `Value` holds no number, but the names of the registers that will hold it at run time. Each method of `Builder`
appends instructions and returns the value of their result. For integers in the registers %r1 and %r2, `binary("Add", a,
b)` appends `%r3 = add i64 %r1, %r2` and returns `Value(INT, ("%r3",))`. In LLVM, `i64` is an integer of either sign,
`i1` a Boolean, and `getelementptr` computes an address; `zext` and `sext` widen with zeros or with the sign, and `nsw`
and `nuw` promise that nothing overflows.

The rules are Numba's, which `bounds_checks` cross-checks. Integers are 64 bits wide and wrap around. An operation is
unsigned only if both operands are. `//` and `%` round down, and give 0 for a divisor of 0. Shift counts are taken
modulo 64. A negative index counts from the end. Numba rounds uint64 and a signed integer to floats where they meet;
here they are compared exactly, and have no common type.
"""

import struct
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from functools import cached_property
from itertools import count
from typing import Any, NamedTuple

import numpy as np


class Unsupported(TypeError):
    """A kernel uses a part of Python that the compiler lacks."""

    location = ""
    """The innermost kernel and line."""

    def __str__(self) -> str:
        return f"{self.location}kernels do not support {self.args[0]}"


@dataclass(frozen=True)
class Number:
    """The type of a number: NumPy's kind ("b", "i", "u" or "f") and its width in memory."""

    kind: str
    bits: int = 64

    @property
    def stored(self) -> str:
        """The LLVM type of an array element."""
        return "double" if self.kind == "f" else f"i{self.bits}"


@dataclass(frozen=True)
class Array:
    """The type of a contiguous array. Its registers hold the address of the data, then the shape."""

    element: Number
    dimensions: int


@dataclass(frozen=True)
class Group:
    """The type of a tuple that a kernel builds. Its registers are those of its items."""

    items: tuple[Type, ...]


@dataclass(frozen=True)
class Struct:
    """The type of a tuple that Python passes. One register points to its items in the *frame*, a read-only array of
    words. Passing a table therefore costs one register, however many arrays it has."""

    kind: type
    """The tuple's class, which for a named tuple has the names of the items."""
    items: tuple[Type, ...]

    @cached_property
    def offsets(self) -> list[int]:
        """The index of each item's first word, and at the end the number of words."""
        offsets = [0]
        for item in self.items:
            offsets.append(offsets[-1] + (item.offsets[-1] if isinstance(item, Struct) else len(register_types(item))))
        return offsets


Type = Number | Array | Group | Struct

BOOL, INT, UINT, FLOAT = Number("b", 8), Number("i"), Number("u"), Number("f")


class Value(NamedTuple):
    """A value at run time: its type, and the LLVM registers or constants that hold it."""

    type: Type
    registers: tuple[str, ...]

    @property
    def register(self) -> str:
        """The only register of a number or record, or the data address of an array."""
        return self.registers[0]


NOTHING = Value(Group(()), ())
"""The empty tuple, which is the result of a function that returns nothing."""

_INTEGER_INSTRUCTIONS = {"Add": "add", "Sub": "sub", "Mult": "mul", "BitAnd": "and", "BitOr": "or", "BitXor": "xor"}
_FLOAT_INSTRUCTIONS = {"Add": "fadd", "Sub": "fsub", "Mult": "fmul", "Div": "fdiv"}
_PREDICATES = {"Eq": "eq", "NotEq": "ne", "Lt": "lt", "LtE": "le", "Gt": "gt", "GtE": "ge"}

DECLARATIONS = """
declare double @log1p(double) nounwind
declare double @llvm.pow.f64(double, double)
declare double @llvm.fabs.f64(double)
declare i64 @llvm.sadd.sat.i64(i64, i64)
declare i64 @llvm.uadd.sat.i64(i64, i64)
declare void @llvm.trap()
declare void @llvm.memmove.p0.p0.i64(ptr, ptr, i64, i1)
declare void @llvm.prefetch.p0(ptr, i32, i32, i32)
!0 = !{}
"""
"""What a module needs beside the functions of `Builder`."""


def register_types(type: Type) -> list[str]:
    """Return the LLVM type of each register of a value."""
    if isinstance(type, Number):
        return [{"b": "i1", "f": "double"}.get(type.kind, "i64")]
    if isinstance(type, Array):
        return ["ptr", *["i64"] * type.dimensions]
    if isinstance(type, Struct):
        return ["ptr"]
    return [each for item in type.items for each in register_types(item)]


def number_type(dtype: Any) -> Number:
    """Return the type for a NumPy dtype, or for a class of numbers."""
    found = np.dtype(dtype)
    if not found.isnative or (found.kind not in "biu" and found != np.float64):
        raise Unsupported(f"values of type {found}")
    return Number(found.kind, 8 * found.itemsize)


def widen(type: Number) -> Number:
    """Return the type of a number in a register. Among signed integers the width makes no difference there."""
    return INT if type.kind == "i" else type


def type_of(value: Any) -> Type:
    """Return the type of an argument."""
    if isinstance(value, np.ndarray):
        return Array(number_type(value.dtype), value.ndim)
    if isinstance(value, tuple):
        return Struct(type(value), tuple(map(type_of, value)))
    return INT if isinstance(value, int) and not isinstance(value, bool) else constant(value).type


def constant(value: Any) -> Value:
    """Return a number, or a tuple of numbers, as a value."""
    if isinstance(value, tuple):
        return group(map(constant, value))
    if isinstance(value, bool | np.bool_):
        return Value(BOOL, ("true" if value else "false",))
    if isinstance(value, float):
        return Value(FLOAT, (f"0x{struct.pack('>d', value).hex()}",))
    if isinstance(value, np.integer):
        return Value(widen(number_type(value.dtype)), (str(value),))
    if isinstance(value, int) and -(2**63) <= value < 2**64:
        return Value(INT if value < 2**63 else UINT, (str(int(value)),))
    raise Unsupported(f"the constant {value!r}")


def group(items: Iterable[Value]) -> Value:
    """Return a tuple of these values."""
    values = list(items)
    return Value(Group(tuple(each.type for each in values)), tuple(r for each in values for r in each.registers))


def unify(first: Type, second: Type) -> Type | None:
    """Return the type that holds the values of both types; None if there is none."""
    if first == second:
        return first
    if isinstance(first, Group) and isinstance(second, Group) and len(first.items) == len(second.items):
        items = tuple(filter(None, map(unify, first.items, second.items)))
        return Group(items) if len(items) == len(first.items) else None
    if not isinstance(first, Number) or not isinstance(second, Number):
        return None
    if BOOL in (first, second):
        return second if first == BOOL else first
    if first.kind == second.kind:
        return first if first.bits > second.bits else second
    if FLOAT in (first, second):
        return FLOAT
    return None if UINT in (first, second) else INT


def split(value: Value) -> list[Value]:
    """Return the items of a tuple that a kernel has built."""
    assert isinstance(value.type, Group)
    rest = iter(value.registers)
    return [Value(item, tuple(next(rest) for _ in register_types(item))) for item in value.type.items]


def _as_number(value: Value) -> Number:
    if not isinstance(value.type, Number):
        raise Unsupported("arithmetic on arrays or tuples")
    return value.type


class Block(NamedTuple):
    """A basic block: its label, and its instructions so far."""

    label: str
    lines: list[str]


class Builder:
    """Appends instructions to the basic blocks of one function."""

    has_negative_indices = True
    """Whether a variable index may be negative. If not, the test for that is left out."""

    def __init__(self) -> None:
        self._numbers = count()
        self.blocks: list[Block] = []
        self.block = self.new_block()
        """The block that receives the next instruction."""

    def new_block(self) -> Block:
        """Add an empty block."""
        self.blocks.append(Block(f"b{next(self._numbers)}", []))
        return self.blocks[-1]

    def new_value(self, type: Type) -> Value:
        """Return a value in unused registers, which the caller defines."""
        return Value(type, tuple(f"%r{next(self._numbers)}" for _ in register_types(type)))

    def emit(self, instruction: str) -> str:
        """Append an instruction, and return the register of its result."""
        register = f"%r{next(self._numbers)}"
        self.block.lines.append(f"{register} = {instruction}")
        return register

    def body(self) -> str:
        """Return all blocks as text."""
        return "".join(f"{label}:\n" + "".join(f"  {line}\n" for line in lines) for label, lines in self.blocks)

    def require(self, condition: Value) -> None:
        """Abort the process unless the Boolean `condition` holds: a kernel cannot raise, and must not go on."""
        holds, fails = self.new_block(), self.new_block()
        self.block.lines.append(f"br i1 {condition.register}, label %{holds.label}, label %{fails.label}")
        fails.lines.extend(["call void @llvm.trap()", "unreachable"])
        self.block = holds

    def convert(self, value: Value, target: Type) -> Value:
        """Convert a number, or the items of a tuple, as a cast in C does."""
        if value.type == target:
            return value
        if isinstance(value.type, Group) and isinstance(target, Group):
            return group(map(self.convert, split(value), target.items))
        source, register = _as_number(value), value.register
        assert isinstance(target, Number)
        if target == BOOL:
            return self.compare("NotEq", value, Value(source, ("0.0" if source == FLOAT else "0",)))
        if source == BOOL:
            register = self.emit(f"zext i1 {register} to i64")
        if target == FLOAT:
            return Value(FLOAT, (self.emit(f"{'s' if source == INT else 'u'}itofp i64 {register} to double"),))
        if source == FLOAT:
            register = self.emit(f"fpto{'s' if target.kind == 'i' else 'u'}i double {register} to i64")
        if target.bits < 64:
            return self._extend(self.emit(f"trunc i64 {register} to {target.stored}"), target)
        return Value(target, (register,))

    def _extend(self, register: str, type: Number) -> Value:
        """Return the value of a register that has the width of an array element."""
        if type == BOOL:
            register = self.emit(f"icmp ne i8 {register}, 0")
        elif type.bits < 64:
            register = self.emit(f"{'s' if type.kind == 'i' else 'z'}ext {type.stored} {register} to i64")
        return Value(widen(type), (register,))

    def _convert_alike(self, first: Value, second: Value) -> tuple[Value, Value]:
        common = unify(first.type, second.type)
        if common is None:
            raise Unsupported("values without a common type")
        return self.convert(first, common), self.convert(second, common)

    def select(self, condition: Value, yes: Value, no: Value) -> Value:
        """Return `yes` if the Boolean `condition` holds, else `no`."""
        yes, no = self._convert_alike(yes, no)
        parts = zip(register_types(yes.type), yes.registers, no.registers, strict=True)
        chosen = (self.emit(f"select i1 {condition.register}, {kind} {a}, {kind} {b}") for kind, a, b in parts)
        return Value(yes.type, tuple(chosen))

    def compare(self, operator: str, left: Value, right: Value) -> Value:
        """Compare two numbers; `operator` is the name of its class in `ast`."""
        if operator not in _PREDICATES:
            raise Unsupported(f"the operator {operator}")
        if {left.type, right.type} == {INT, UINT}:
            return self._compare_signed_with_unsigned(operator, left, right)
        left, right = self._convert_alike(left, right)
        type, predicate = _as_number(left), _PREDICATES[operator]
        if type == FLOAT:
            test = "fcmp une" if predicate == "ne" else f"fcmp o{predicate}"
        elif predicate in ("eq", "ne"):
            test = f"icmp {predicate}"
        else:
            test = f"icmp s{predicate}" if type == INT else f"icmp u{predicate}"
        return Value(BOOL, (self.emit(f"{test} {register_types(type)[0]} {left.register}, {right.register}"),))

    def _compare_signed_with_unsigned(self, operator: str, left: Value, right: Value) -> Value:
        """Compare exactly. A negative number is below every unsigned one, just as it is below 0."""
        zero = constant(0)
        if left.type == INT:
            is_negative, if_negative = self.compare("Lt", left, zero), self.compare(operator, left, zero)
        else:
            is_negative, if_negative = self.compare("Lt", right, zero), self.compare(operator, zero, right)
        as_unsigned = self.compare(operator, self.convert(left, UINT), self.convert(right, UINT))
        return self.select(is_negative, if_negative, as_unsigned)

    def binary(self, operator: str, left: Value, right: Value) -> Value:
        """Apply an arithmetic or bitwise operator, given by the name of its class in `ast`."""
        kinds = _as_number(left).kind + _as_number(right).kind  # such as "iu" for signed and unsigned
        if kinds == "bb" and operator.startswith("Bit"):
            return Value(BOOL, (self.emit(f"{_INTEGER_INSTRUCTIONS[operator]} i1 {left.register}, {right.register}"),))
        if "f" in kinds or operator == "Div":
            a, b = self.convert(left, FLOAT).register, self.convert(right, FLOAT).register
            if operator in _FLOAT_INSTRUCTIONS:
                return Value(FLOAT, (self.emit(f"{_FLOAT_INSTRUCTIONS[operator]} double {a}, {b}"),))
            if operator == "Pow" and kinds == "ff":
                return Value(FLOAT, (self.emit(f"call double @llvm.pow.f64(double {a}, double {b})"),))
            raise Unsupported(f"the operator {operator} for floats")
        is_shift = operator.endswith("Shift")
        type = UINT if kinds == "uu" or (is_shift and kinds[0] == "u") else INT
        left, right = self.convert(left, type), self.convert(right, type)
        if operator in ("FloorDiv", "Mod"):
            quotient, remainder = self._divide(left, right)
            return remainder if operator == "Mod" else quotient
        if is_shift:
            right = self.binary("BitAnd", right, constant(63))  # as processors do; LLVM leaves larger counts undefined
            instruction = "shl" if operator == "LShift" else "lshr" if type == UINT else "ashr"
        elif not (instruction := _INTEGER_INSTRUCTIONS.get(operator, "")):
            raise Unsupported(f"the operator {operator} for integers")
        return Value(type, (self.emit(f"{instruction} i64 {left.register}, {right.register}"),))

    def _divide(self, left: Value, right: Value) -> tuple[Value, Value]:
        """Return the quotient, rounded down, and the remainder. Both are 0 where the processor would trap."""
        type = left.type
        zero, one = Value(type, ("0",)), Value(type, ("1",))
        traps = self.compare("Eq", right, zero)
        if type == INT:
            is_lowest, is_minus_one = (
                self.compare("Eq", left, constant(-(2**63))),
                self.compare("Eq", right, constant(-1)),
            )
            overflows = self.binary("BitAnd", is_lowest, is_minus_one)
            traps = self.binary("BitOr", traps, overflows)
        left, right = self.select(traps, zero, left), self.select(traps, one, right)
        quotient, rest = (
            Value(type, (self.emit(f"{'s' if type == INT else 'u'}{name} i64 {left.register}, {right.register}"),))
            for name in ("div", "rem")
        )
        if type == UINT:
            return quotient, rest
        # The processor rounds towards zero, which is upwards if the exact quotient is negative.
        signs_differ = self.compare("Lt", self.binary("BitXor", rest, right), zero)
        rounded_up = self.binary("BitAnd", signs_differ, self.compare("NotEq", rest, zero))
        return self.binary("Sub", quotient, rounded_up), self.select(rounded_up, self.binary("Add", rest, right), rest)

    def unary(self, operator: str, value: Value) -> Value:
        """Apply `not`, `~` or `-`, given by the name of its class in `ast`."""
        type = _as_number(value)
        if operator == "Not" or (operator == "Invert" and type == BOOL):
            return self.binary("BitXor", self.convert(value, BOOL), constant(True))
        if operator == "USub" and type == FLOAT:
            return Value(FLOAT, (self.emit(f"fneg double {value.register}"),))
        if operator == "UAdd" or type == BOOL:
            raise Unsupported(f"the operator {operator}")
        if operator == "USub":
            result = self.binary("Sub", constant(0), value)
        else:
            result = self.binary("BitXor", value, constant(-1))
        # As in Numba, the result for a narrow unsigned number keeps only that many bits.
        return self.convert(self.convert(result, type), UINT) if type.kind == "u" else result

    def absolute(self, value: Value) -> Value:
        """Return the absolute value of a number."""
        if value.type == FLOAT:
            return Value(FLOAT, (self.emit(f"call double @llvm.fabs.f64(double {value.register})"),))
        if _as_number(value).kind == "u":
            return value
        return self.select(self.compare("Lt", value, constant(0)), self.unary("USub", value), value)

    def length(self, value: Value) -> Value:
        """Return the length of an array or tuple."""
        if isinstance(value.type, Number):
            raise Unsupported("the length of a number")
        return Value(INT, value.registers[1:2]) if isinstance(value.type, Array) else constant(len(value.type.items))

    def size(self, array: Value) -> Value:
        """Return the number of elements of an array."""
        size = "1"
        for length in array.registers[1:]:
            size = self.emit(f"mul nuw nsw i64 {size}, {length}")
        return Value(INT, (size,))

    def _position(self, index: Value, length: Value, may_be_negative: bool = False) -> Value:
        """Return an index as counted from the start. `has_negative_indices` concerns only variable indices."""
        if _as_number(index).kind not in "iu":
            raise Unsupported("an index that is not an integer")
        may_be_negative = may_be_negative or self.has_negative_indices or index.register.startswith("-")
        # A constant is its own "register", so one that consists of digits is known not to be negative.
        if index.type != INT or index.register.isdigit() or not may_be_negative:
            return self.convert(index, INT)
        is_negative = self.compare("Lt", index, constant(0))
        return self.binary("Add", index, self.select(is_negative, length, constant(0)))

    def _skip_rows(self, array: Value, rows: Value) -> str:
        """Return the address of a row of an array, or of an element if it has one dimension."""
        assert isinstance(array.type, Array)
        offset = rows.register
        for length in array.registers[2:]:
            offset = self.emit(f"mul i64 {offset}, {length}")
        return self.emit(f"getelementptr {array.type.element.stored}, ptr {array.register}, i64 {offset}")

    def view(self, array: Value, index: Value) -> Value:
        """Return `array[index]` as an array of one dimension less; `load` and `store` take one without dimensions."""
        if not isinstance(array.type, Array) or array.type.dimensions == 0:
            raise Unsupported("too many indices")
        address = self._skip_rows(array, self._position(index, self.length(array)))
        return Value(Array(array.type.element, array.type.dimensions - 1), (address, *array.registers[2:]))

    def slice(self, array: Value, start: Value | None, stop: Value | None) -> Value:
        """Return `array[start:stop]`."""
        if not isinstance(array.type, Array) or array.type.dimensions == 0:
            raise Unsupported("a slice of something other than an array")
        length = self.length(array)

        def clamp(index: Value, least: Value) -> Value:
            if index.type == UINT:
                index = self.extreme("Lt", [index, self.convert(length, UINT)])
            position = self._position(index, length, may_be_negative=True)
            return self.extreme("Lt", [self.extreme("Gt", [position, least]), length])

        start = constant(0) if start is None else clamp(start, constant(0))
        rows = self.binary("Sub", length if stop is None else clamp(stop, start), start)
        return Value(array.type, (self._skip_rows(array, start), rows.register, *array.registers[2:]))

    def extreme(self, operator: str, values: Sequence[Value]) -> Value:
        """Return the minimum ("Lt") or maximum ("Gt") of numbers."""
        best = values[0]
        for value in values[1:]:
            best = self.select(self.compare(operator, value, best), value, best)
        return best

    def load(self, view: Value) -> Value:
        """Return the element of a view without dimensions; any other view is returned as it is."""
        if not isinstance(view.type, Array) or view.type.dimensions:
            return view
        return self._extend(self.emit(f"load {view.type.element.stored}, ptr {view.register}"), view.type.element)

    def store(self, view: Value, value: Value) -> None:
        """Write a number to a view without dimensions."""
        if not isinstance(view.type, Array) or view.type.dimensions:
            raise Unsupported("an assignment to something other than an element")
        element = view.type.element
        register = self.convert(value, element).register
        if element == BOOL:
            register = self.emit(f"zext i1 {register} to i8")
        elif element.bits < 64:
            register = self.emit(f"trunc i64 {register} to {element.stored}")
        self.block.lines.append(f"store {element.stored} {register}, ptr {view.register}")

    def copy(self, view: Value, source: Value) -> None:
        """Copy an array of one dimension to a view of the same type and length. They may overlap."""
        if view.type != source.type or not isinstance(view.type, Array) or view.type.dimensions != 1:
            raise Unsupported("an assignment of an array to something other than a row of its type")
        self.require(self.compare("Eq", self.length(view), self.length(source)))
        size = self.binary("Mult", self.length(view), constant(max(1, view.type.element.bits // 8)))
        arguments = f"ptr {view.registers[0]}, ptr {source.registers[0]}, i64 {size.register}, i1 false"
        self.block.lines.append(f"call void @llvm.memmove.p0.p0.i64({arguments})")

    def prefetch(self, array: Value, index: Value) -> Value:
        """Start loading a row or element of an array into the processor's cache."""
        address = self._skip_rows(array, self.convert(index, INT))
        self.block.lines.append(f"call void @llvm.prefetch.p0(ptr {address}, i32 0, i32 3, i32 1)")
        return NOTHING

    def item(self, value: Value, index: Value) -> Value:
        """Return an item of an array or tuple. Unless the index is constant, a tuple's items must have one type."""
        type = value.type
        if isinstance(type, Array | Number):
            return self.load(self.view(value, index))
        if index.register.lstrip("-").isdigit():
            number = range(len(type.items))[int(index.register)]  # checks the index, and resolves a negative one
            if isinstance(type, Group):
                return split(value)[number]
            return self._read_frame(value.register, str(type.offsets[number]), type.items[number])
        if len(set(type.items)) != 1:
            raise Unsupported("a variable index into a tuple of several types")
        index = self._position(index, self.length(value))
        if isinstance(type, Struct):
            offset = self.binary("Mult", index, constant(type.offsets[1]))
            return self._read_frame(value.register, offset.register, type.items[0])
        chosen, *others = split(value)
        for number, other in enumerate(others, 1):
            chosen = self.select(self.compare("Eq", index, constant(number)), other, chosen)
        return chosen

    def _read_frame(self, record: str, offset: str, type: Type) -> Value:
        """Read the item at a word offset of a record. LLVM may move or repeat these loads: the frame never changes."""
        address = self.emit(f"getelementptr inbounds i64, ptr {record}, i64 {offset}")
        if isinstance(type, Struct):
            return Value(type, (address,))
        registers = []
        kinds = ["i64"] if type == BOOL else register_types(type)  # a Boolean takes a whole word, too
        for number, kind in enumerate(kinds):
            word = self.emit(f"getelementptr inbounds i64, ptr {address}, i64 {number}") if number else address
            registers.append(self.emit(f"load {kind}, ptr {word}, !invariant.load !0"))
        return self.convert(Value(INT, (registers[0],)), BOOL) if type == BOOL else Value(type, tuple(registers))
