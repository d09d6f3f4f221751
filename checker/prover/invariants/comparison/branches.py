"""Measures which branches of a model's code a call takes, by tracing CPython's bytecode.

A *bytecode branch* is one outcome of a conditional jump. So each operand of `and` and `or`, a conditional expression,
the test of a comprehension, a loop and an `except` all have their own: `if a and b:` has two jumps, and four branches.
CPython reports each instruction before it runs, so the instruction that is reported after a jump tells which branch was
taken.
"""

import dis
import re
import sys
from collections import Counter
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from contextlib import contextmanager
from itertools import takewhile
from types import CodeType, FrameType
from typing import Any, NamedTuple

from precede.models.introspection import list_instructions

TraceFunction = Callable[[FrameType, str, object], Any]
_NO_OPERAND = frozenset({"COPY", "TO_BOOL", "EXTENDED_ARG", "NOP", "NOT_TAKEN"})
"""The instructions that some versions of Python put between a test and its jump."""
_LABEL_VARIABLE = re.compile(r"__(old\d+|mutable|error)__")
"""The names in the tests that precede inserts around a labelled statement."""


class Branch(NamedTuple):
    """One `outcome` of a test: true or false, for a loop whether it has another item, for `except` whether it catches.

    `span` tells the tests of a line apart. It is the same for the two copies that Python makes of a `while` test,
    and does not depend on where a test ends, which a lowered constant changes.
    """

    file: str
    line: int
    span: str
    outcome: bool


class Jump(NamedTuple):
    """A conditional jump: the branch that `falls` through to the instruction at `next_offset`, and the other one."""

    next_offset: int
    falls: Branch
    jumps: Branch
    is_except: bool  # it tests an `except` clause, which catches if the jump falls through
    exempt: frozenset[Branch]  # its branches that need no comparison, such as one that only raises an error


class BranchTracer:
    """Traces calls into the code of some `files`, and learns which branches there are in the code that they run."""

    def __init__(self, files: Collection[str], model: object) -> None:
        self.files = files
        self._model = model
        self._jumps: dict[CodeType, dict[int, Jump]] = {}  # of each function that has run, by offset
        self._catches: set[Branch] = set()  # the branches into an `except` clause of those functions
        self._exempt: set[Branch] = set()  # their branches that need no comparison

    def find_missing(self, reached: Collection[Branch], taken: Collection[Branch]) -> list[Branch]:
        """Return the branches that are not `taken`, of the tests that were `reached`.

        Code that was never reached lies behind one of these, so it is not listed itself.
        """
        known = {one._replace(outcome=outcome) for one in reached for outcome in (False, True)} | self._catches
        return sorted(known - self._exempt - set(taken))

    @contextmanager
    def trace(self, on_instruction: Callable[[], None], shadows: Mapping[str, Any]) -> Iterator[dict[Branch, None]]:
        """Trace the block, and fill a dict with the branches that it takes, in their order.

        The traced code sees the `shadows` in place of the built-ins of these names.
        """
        taken: dict[Branch, None] = {}
        shadowed: list[tuple[dict[str, Any], str]] = []

        def on_call(frame: FrameType, event: str, argument: object) -> TraceFunction | None:
            if frame.f_code.co_filename not in self.files:
                return None
            for name in shadows.keys() - frame.f_globals.keys():
                frame.f_globals[name] = shadows[name]
                shadowed.append((frame.f_globals, name))
            on_opcode = _record_branches(self._find_jumps(frame), taken, on_instruction)
            frame.f_trace = on_opcode  # the next line has no effect without it
            frame.f_trace_opcodes, frame.f_trace_lines = True, False
            return on_opcode

        before = sys.gettrace()
        sys.settrace(on_call)
        try:
            yield taken
        finally:
            sys.settrace(before)
            for namespace, name in shadowed:
                del namespace[name]

    def _find_jumps(self, frame: FrameType) -> dict[int, Jump]:
        code = frame.f_code
        if code not in self._jumps:
            names_of_model = {name for name, value in frame.f_locals.items() if value is self._model}
            self._jumps[code] = read_jumps(code, constants=names_of_model)
            for jump in self._jumps[code].values():
                self._exempt |= jump.exempt
                if jump.is_except:
                    self._catches.add(jump.falls)
        return self._jumps[code]


def _record_branches(
    jumps: Mapping[int, Jump], taken: dict[Branch, None], on_instruction: Callable[[], None]
) -> TraceFunction:
    """Return the trace function for one frame. It enters in `taken` the outcome of each of these jumps."""
    previous: Jump | None = None  # the jump that the last instruction was, if it was one

    def on_opcode(frame: FrameType, event: str, argument: object) -> TraceFunction:
        nonlocal previous
        if event == "opcode":
            on_instruction()
            current = jumps.get(frame.f_lasti)
            if previous and current is not previous:
                taken[previous.falls if frame.f_lasti == previous.next_offset else previous.jumps] = None
            previous = current
        return on_opcode

    return on_opcode


def read_jumps(code: CodeType, constants: set[str]) -> dict[int, Jump]:
    """Return the conditional jumps by offset. `constants` are the local variables with one value in all calls."""
    instructions = list(list_instructions(code))
    constants = constants | _find_constant_variables(instructions, constants)
    jumps = {}
    for i, one in enumerate(instructions):
        is_conditional = one.opname == "FOR_ITER" or ("JUMP" in one.opname and "_IF_" in one.opname)
        if is_conditional and (jump := _read_jump(code, instructions, i, constants)):
            jumps[one.offset] = jump
    return jumps


def _read_jump(code: CodeType, instructions: list[dis.Instruction], index: int, constants: set[str]) -> Jump | None:
    """Describe the jump at this index. Return None if the model's author has written no test for it."""
    jump, following = instructions[index], instructions[index + 1 :]
    before = [one for one in instructions[:index] if one.opname not in _NO_OPERAND]
    test, place = before[-1], before[-1].positions or dis.Positions()
    if test.opname == "WITH_EXCEPT_START" or _is_label_test(before):
        return None
    # The links of `a < b < c` have one position, and differ in that of their last operand.
    has_columns = place.col_offset is not None
    starts = [one.positions[::2] for one in before[-2:] if one.positions and _is_in(one, place)]  # line and column
    span = str(starts if has_columns else jump.offset)
    jumps_if = jump.opname.endswith(("_IF_TRUE", "_IF_TRUE_OR_POP", "_IF_NONE"))
    jumps = Branch(code.co_filename, place.lineno or code.co_firstlineno, span, outcome=jumps_if)
    falls = jumps._replace(outcome=not jumps_if)

    at_target = [one for one in instructions if one.offset >= jump.argval]
    exempt = {branch for branch, rest in ((falls, following), (jumps, at_target)) if _only_raises(rest)}
    is_except = test.opname == "CHECK_EXC_MATCH"
    if is_except:
        exempt.add(jumps)
    elif jump.opname != "FOR_ITER" and _is_constant(before, constants):
        exempt |= {falls, jumps}
    return Jump(following[0].offset, falls, jumps, is_except, frozenset(exempt))


def _is_label_test(instructions: Sequence[dis.Instruction]) -> bool:
    """Return whether the last instruction completes a test that precede has inserted around a labelled statement."""
    *operands, test = instructions[-3:]
    is_binary = test.opname in ("COMPARE_OP", "IS_OP", "CONTAINS_OP", "CHECK_EXC_MATCH")
    return is_binary and any(_LABEL_VARIABLE.search(one.argrepr) for one in operands)


def _only_raises(instructions: Sequence[dis.Instruction]) -> bool:
    """Return whether this code raises an error before it jumps, returns or stores anything."""
    ends = (one.opname for one in instructions if re.search("RAISE|JUMP|RETURN|YIELD|FOR_ITER|STORE", one.opname))
    return "RAISE" in next(ends, "")


def _find_constant_variables(instructions: list[dis.Instruction], constants: set[str]) -> set[str]:
    """Return the local variables that a function assigns only once, at its very beginning, from its `constants`."""
    stores = Counter(one.argval for one in instructions if "STORE" in one.opname)
    found = set[str]()
    for i, one in enumerate(takewhile(lambda one: "JUMP" not in one.opname, instructions)):
        is_only_store = one.opname == "STORE_FAST" and stores[one.argval] == 1
        if is_only_store and instructions[i - 1].opname == "LOAD_ATTR" and _is_constant(instructions[:i], constants):
            found.add(one.argval)
    return found


def _is_constant(instructions: Sequence[dis.Instruction], constants: set[str]) -> bool:
    """Return whether the expression that the last instruction completes reads no local variable but `constants`.

    Such a test, as in `if self.variant == "a"`, has one outcome in all calls, since a model never changes.
    """
    whole = instructions[-1].positions
    if whole is None or whole.col_offset is None:
        return False
    parts = list(takewhile(lambda one: _is_in(one, whole), reversed(instructions)))
    variables = {one.argval for one in parts if re.search("LOAD_(FAST|DEREF|CLOSURE)", one.opname)}
    # The expression must begin with a name. A `case` does not: it tests a value that earlier code has left.
    begins_with_name = re.search("LOAD_(FAST|DEREF|GLOBAL)", parts[-1].opname)
    return bool(begins_with_name) and variables <= constants and not any("MATCH" in one.opname for one in parts)


def _is_in(instruction: dis.Instruction, whole: Any) -> bool:
    """Return whether the source of the instruction lies within `whole`, which is a `dis.Positions`."""
    part: Any = instruction.positions
    if part is None or part.col_offset is None:
        return False
    begins_inside = (whole.lineno, whole.col_offset) <= (part.lineno, part.col_offset)
    return bool(begins_inside and (part.end_lineno, part.end_col_offset) <= (whole.end_lineno, whole.end_col_offset))
