"""Analyses the bytecode of a program for `precede_state`: what its code can still use from some instruction on.

`precede_state` hashes the state of a running Python program, to notice when two sequences of inputs have led to the
same one. It needs to know which variables still matter, and how deep the value stack of each waiting frame is.

A variable is *live* at an instruction if some path from there reads it before writing it. The value of any other
variable, such as the last input line, cannot matter. Defining a function counts as reading all that it names.
"""

from __future__ import annotations

import dis
from bisect import bisect_right
from types import CodeType
from typing import NamedTuple

GLOBAL, LOCAL, ATTRIBUTE, IMPORT = "global", "local", "attribute", "import"
_KINDS = {
    "LOAD_NAME": GLOBAL, "LOAD_GLOBAL": GLOBAL, "DELETE_NAME": GLOBAL, "DELETE_GLOBAL": GLOBAL,
    "LOAD_FROM_DICT_OR_GLOBALS": GLOBAL, "IMPORT_NAME": IMPORT,
}  # fmt: skip
"""What the name is that an instruction uses. For all other instructions with a name, it is an attribute."""
_STORES = {
    "STORE_NAME": GLOBAL, "STORE_GLOBAL": GLOBAL, "STORE_FAST": LOCAL, "STORE_FAST_STORE_FAST": LOCAL,
    "STORE_DEREF": LOCAL,
}  # fmt: skip
_PATH_ENDS = {
    "RETURN_VALUE", "RETURN_CONST", "RAISE_VARARGS", "RERAISE", "JUMP_FORWARD", "JUMP_BACKWARD",
    "JUMP_BACKWARD_NO_INTERRUPT",
}  # fmt: skip
"""The instructions that the next one does not follow."""
_GENERATOR_FLAGS = 0x20 | 0x80 | 0x200
"""CO_GENERATOR, CO_COROUTINE and CO_ASYNC_GENERATOR."""


class Opaque(Exception):
    """The state of the program cannot be read. The text completes the sentence "the program ..."."""


class Names(NamedTuple):
    """The names that some code uses, by kind."""

    globals: frozenset[str]
    locals: frozenset[str]
    attributes: frozenset[str]
    imports: frozenset[str]

    @classmethod
    def group(cls, uses) -> Names:
        """Sort pairs (kind, name) by their kind."""
        kinds = GLOBAL, LOCAL, ATTRIBUTE, IMPORT
        return cls._make(frozenset(name for kind, name in uses if kind == each) for each in kinds)


class _ControlFlow(NamedTuple):
    """By the index of each reachable instruction: the depth of the stack, its successors and its exception handlers."""

    depths: dict[int, int]
    successors: dict[int, list[int]]
    handlers: dict[int, list[int]]


class Position(NamedTuple):
    """An instruction, with the depth of the value stack and the live names before it."""

    instruction: dis.Instruction
    depth: int
    live: Names


def _list_names(instruction: dis.Instruction) -> tuple[str, ...]:
    return instruction.argval if isinstance(instruction.argval, tuple) else (instruction.argval,)


def _list_uses(instruction: dis.Instruction) -> set[tuple[str, str]]:
    """Return what an instruction reads, as pairs (kind, name)."""
    if instruction.opname in _STORES:
        return set()
    if instruction.opname == "STORE_FAST_LOAD_FAST":
        stored, loaded = instruction.argval
        return set() if loaded == stored else {(LOCAL, loaded)}
    if instruction.opcode in dis.hasname:
        return {(_KINDS.get(instruction.opname, ATTRIBUTE), instruction.argval)}
    if instruction.opcode in dis.haslocal or instruction.opcode in dis.hasfree:
        return {(LOCAL, name) for name in _list_names(instruction)}
    if instruction.opcode not in dis.hasconst:
        return set()
    if isinstance(instruction.argval, CodeType):
        return _list_all_uses(instruction.argval)
    # A string may name an attribute, as in a class pattern or in `attrgetter`.
    texts = [each for each in _list_names(instruction) if isinstance(each, str)]
    return {(ATTRIBUTE, part) for text in texts for part in text.split(".") if part.isidentifier()}


def _list_writes(instruction: dis.Instruction) -> set[tuple[str, str]]:
    if instruction.opname == "STORE_FAST_LOAD_FAST":
        return {(LOCAL, instruction.argval[0])}
    kind = _STORES.get(instruction.opname)
    return {(kind, name) for name in _list_names(instruction)} if kind else set()


def _list_all_uses(code: CodeType) -> set[tuple[str, str]]:
    """Return what a call of this code may read, apart from its own variables. Raises Opaque."""
    instructions = list(dis.get_instructions(code))
    # Both run when an object is freed, and so even if only a dead variable refers to it.
    if "__del__" in code.co_names or code.co_name == "__del__":
        raise Opaque("defines __del__")
    if code.co_flags & _GENERATOR_FLAGS and any(each.opname == "PUSH_EXC_INFO" for each in instructions):
        raise Opaque(f"has try or with in the generator or coroutine {code.co_name}")
    return {(kind, name) for each in instructions for kind, name in _list_uses(each) if kind != LOCAL}


def _may_compare_identities(code: CodeType) -> bool:
    """Return whether this code, or code inside it, applies `is` to what may be two equal strings, numbers or tuples."""
    instructions = list(dis.get_instructions(code))
    for operand, each in zip(instructions, instructions[1:]):  # noqa: B905, RUF007 (older Pythons)
        is_singleton = operand.opname == "LOAD_CONST" and (operand.argval is None or type(operand.argval) is bool)
        is_class = operand.opname == "LOAD_ATTR" and operand.argval == "__class__"  # as in a dataclass's `__eq__`
        is_common = operand.opname == "LOAD_COMMON_CONSTANT"  # of each, such as None and `any`, there is one object
        if each.opname == "IS_OP" and (each.is_jump_target or not (is_singleton or is_class or is_common)):
            return True
    return any(_may_compare_identities(each) for each in code.co_consts if isinstance(each, CodeType))


def _list_constants(constants: tuple) -> list:
    """Return the strings, numbers and tuples among some constants, also in their code, frozen sets and slices."""
    found = []
    for each in constants:
        if isinstance(each, (CodeType, frozenset)):
            found += _list_constants(each.co_consts if isinstance(each, CodeType) else tuple(each))
        elif type(each) is slice:
            found += _list_constants((each.start, each.stop, each.step))
        elif type(each) in (str, bytes, int, float, tuple):
            found.append(each)
    return found


def _stack_effect(instruction: dis.Instruction, is_jump: bool) -> int:
    """Like `dis.stack_effect`, which for these three instructions does not tell what really is on the stack."""
    if instruction.opname == "CALL":
        return -1 - instruction.arg
    exceptions = {"PRECALL": 0, "RETURN_GENERATOR": 1}
    return exceptions.get(instruction.opname, dis.stack_effect(instruction.opcode, instruction.arg, jump=is_jump))


def _describe(constant: object) -> object:
    """Return a constant in a form whose `repr` is the same in every process; that of a code object has an address."""
    if not isinstance(constant, CodeType):
        return constant
    code = constant
    variables = code.co_varnames, code.co_cellvars, code.co_freevars
    signature = code.co_argcount, code.co_posonlyargcount, code.co_kwonlyargcount, code.co_flags
    body = code.co_code, code.co_exceptiontable, code.co_names, [*map(_describe, code.co_consts)]
    return [code.co_filename, code.co_qualname, code.co_firstlineno, variables, signature, body]


class Analysis:
    """What is known of one code object. Its parts are computed when they are first needed."""

    def __init__(self, code: CodeType) -> None:
        self.code = code
        self.description = repr(_describe(code)).encode()
        """Bytes that identify the code, for hashing."""
        cells = [name for name in code.co_cellvars if name not in code.co_varnames]
        self.variables = (*code.co_varnames, *cells, *code.co_freevars)
        """The names of the entries of a frame that come before its value stack."""
        self.compares_identities = _may_compare_identities(code)
        self.constants = _list_constants(code.co_consts)
        self._names: Names | None = None
        self._positions: dict[int, Position] = {}

    def list_names(self) -> Names:
        """Return all names that a call may use. Raises Opaque."""
        if self._names is None:
            self._names = Names.group(_list_all_uses(self.code))
        return self._names

    def find_position(self, offset: int) -> Position:
        """Return the position of the instruction that covers a byte offset. Raises Opaque."""
        if offset not in self._positions:
            instructions = list(dis.get_instructions(self.code))
            index = bisect_right([each.offset for each in instructions], offset) - 1
            flow = self._trace_flow(instructions)
            live = _find_live(instructions, flow)[index]
            if "super" in self.code.co_names:  # it reads these without naming them
                live |= {(LOCAL, name) for name in (*self.code.co_varnames[:1], "__class__")}
            # A comprehension's variable may have the name of a free one, and writing one leaves the other live.
            live |= {(LOCAL, name) for name in self.code.co_freevars if self.variables.count(name) > 1}
            self._positions[offset] = Position(instructions[index], flow.depths[index], Names.group(live))
        return self._positions[offset]

    def _trace_flow(self, instructions: list[dis.Instruction]) -> _ControlFlow:
        """Follow all paths from the first instruction. Raises Opaque if they disagree on the depth of the stack."""
        index_at = {each.offset: index for index, each in enumerate(instructions)}
        entries = dis.Bytecode(self.code).exception_entries
        flow, pending = _ControlFlow({}, {}, {}), [(0, 0)]  # pairs of an index and a depth
        while pending:
            index, depth = pending.pop()
            if flow.depths.setdefault(index, depth) != depth or not 0 <= depth <= self.code.co_stacksize:
                raise Opaque(f"has bytecode in {self.code.co_name} that precede cannot follow")
            if index in flow.successors:
                continue
            each = instructions[index]
            following = [] if each.opname in _PATH_ENDS else [(index + 1, depth + _stack_effect(each, is_jump=False))]
            if each.opcode in dis.hasjrel or each.opcode in dis.hasjabs:
                following.append((index_at[each.argval], depth + _stack_effect(each, is_jump=True)))
            catching = [
                (index_at[entry.target], entry.depth + (2 if entry.lasti else 1))
                for entry in entries
                if entry.start <= each.offset < entry.end
            ]
            flow.successors[index] = [target for target, _ in following]
            flow.handlers[index] = [target for target, _ in catching]
            pending += following + catching
        return flow


def _find_live(instructions: list[dis.Instruction], flow: _ControlFlow) -> dict[int, set]:
    """Return the live names before each reachable instruction: the usual backward data-flow analysis."""
    live = {index: _list_uses(instructions[index]) for index in flow.successors}
    while True:
        size = sum(map(len, live.values()))
        for index in sorted(live, reverse=True):
            written = _list_writes(instructions[index])
            live[index].update(*(live[each] - written for each in flow.successors[index]))
            live[index].update(*(live[each] for each in flow.handlers[index]))
        if size == sum(map(len, live.values())):
            return live


_analyses: dict[int, Analysis] = {}


def analyse(code: CodeType) -> Analysis:
    """Return the one analysis of a code object."""
    if id(code) not in _analyses:
        _analyses[id(code)] = Analysis(code)
    return _analyses[id(code)]
