"""Finds out where the state keeps the variables of a loop over a buffer, so that an iteration can be a step of its own.

    clock, buffer, out = state.clock, {*state.buffer, packet}, []
    while ready := ...:  # advances clock, removes a packet from buffer, appends its message to out
    return Step(State(clock, frozenset(buffer)), (), tuple(out))

Between two iterations, the process's state is the one that the method would return if the loop ended there. So a
variable that the loop changes must either collect results (`out`), or end up in a field of the state, its *home field*.

To find the homes, the method runs with `insert_probes` in place of its loop. That gives each variable a recognisable
unknown value, a *home probe*. `find` then sees where the returned state has it. Above, the probes of `clock` and
`buffer` come back in the two fields of `State`. The SMT functions of a probe are known by their VARIABLE_PREFIX. In
this file, `at` is the `PartPath` of a part of a variable, and `call` is one way through the method's branches.
"""

from contextlib import suppress
from dataclasses import replace
from itertools import product

from ...smt import terms as smt
from ...smt.solver import is_valid
from .. import values as sym
from ..encoding import shapes
from ..encoding.cells import ignore_obligation, to_cells
from ..encoding.sender_queues import key_by_sender
from ..encoding.shape_inference import infer_shape, infer_state_shape, join_shapes
from ..errors import Unsupported
from ..operations.iteration import iterate
from ..translation.model_interface import PROCESS_CONSTANTS, STATE
from ..values import Branch, SymCollection, Value
from . import loop_variables
from .loop_variables import PartPath, Parts, recast, split_parts, symbols_in, variable_of, variable_shape, with_parts
from .paths import ExecutionPath, Loop, MethodPath
from .result_lists import RESULT_PREFIX, VARIABLE_PREFIX, opaque_sequence

PRE_STATE = "before"
"""The prefix of the SMT functions of the state at the call. STATE is then that of the state before an iteration."""


class LoopHomes:
    """The homes of the variables of one loop, in states of the given shape."""

    def __init__(self, state_shape: shapes.Shape) -> None:
        self.state = shapes.arbitrary_value(state_shape, STATE)
        """The arbitrary state before an iteration."""
        self.probes: Parts = {}
        """An arbitrary value for each part that may have a home."""
        self.result_lists: dict[PartPath, SymCollection] = {}
        """Arbitrary earlier contents for each part that collects results."""
        self.home_of: dict[PartPath, PartPath] = {}
        """For each part with a home, the path of that field in the state."""
        self.stored_constants: Parts = {}
        """The field of `state` for each part that the loop only reads, and that the state stores."""
        self._fields = dict(split_parts(self.state))
        self._probe_shapes: dict[PartPath, shapes.Shape] = {}
        self._unchanged: Parts = {}

    def insert_probes(self, call: MethodPath, node: Loop) -> None:
        """In place of the loop, give each changed part a probe, and note the lists that collect results."""
        self._unchanged = _unchanged_parts(call)
        for at, part in call.carried.parts.items():
            if _collects_results(part):
                self.result_lists[at] = opaque_sequence(part.kind, f"{RESULT_PREFIX}{at}")
            elif part not in PROCESS_CONSTANTS:
                with suppress(Unsupported):
                    shape = self._probe_shapes.setdefault(at, variable_shape(part))
                    if symbols_in(probe := loop_variables.arbitrary_like(part, f"{VARIABLE_PREFIX}{at}", shape)):
                        self.probes[at] = probe
        call.carried.set_parts(self.probes)

    def find(self, returned_state: Value) -> None:
        """Find the field of the returned state that holds each probe. Raises Unsupported if a probe was altered.

        Storing `clock + 1`, or storing `clock` twice, is refused: an iteration must be able to read the variable from
        one field and write it back there.
        """
        self.home_of, self.stored_constants = {}, {}
        for home, field in loop_variables.split_like(returned_state, self.state, ()):
            probe_symbols = {symbol for symbol in symbols_in(field) if symbol.name.startswith(VARIABLE_PREFIX)}
            for at in (at for at, probe in self.probes.items() if probe_symbols & symbols_in(probe)):
                if at in self.home_of or not has_same_contents(field, self.probes[at]):
                    raise Unsupported(f"{variable_of(at)} is changed again after the loop")
                self.home_of[at] = home
            # A variable that the loop only reads, and that this field stores, can be read from the field too.
            if symbols_in(field) and not probe_symbols:
                stored_here = [at for at, value in self._unchanged.items() if _is_stored_as(value, field)]
                self.stored_constants |= dict.fromkeys(stored_here, self._fields[home])

    def read_from_state(self, prototypes: Parts) -> Parts:
        """Return the field of `state` for each part with a home, converted to the classes of its prototype."""
        return {at: recast(self._fields[home], prototypes[at]) for at, home in self.home_of.items()}

    def state_with(self, path: ExecutionPath, values: Parts) -> Value:
        """Return `state` with the value of each part in its home, converted to the class of that field."""
        new = {}
        for at, home in self.home_of.items():
            value, field = values[at], self._fields[home]
            is_listed = sym.is_a(value, *sym.SETS) and field.kind in sym.SEQUENCES
            new[home] = recast(iterate(path.evaluator, value) if is_listed else value, field)
            if getattr(field, "is_heap", False) and not getattr(value, "is_heap", False):
                new[home] = replace(new[home], is_heap=False)
        return with_parts(self.state, new)

    def widen_probes(self, results: list[Parts]) -> bool:
        """Widen the shape of each probe to cover its value after each iteration. Return whether a shape has grown."""
        before = dict(self._probe_shapes)
        for after, (at, probe) in product(results, self.probes.items()):
            if at in after:
                self._probe_shapes[at] = join_shapes(self._probe_shapes[at], variable_shape(recast(after[at], probe)))
        return self._probe_shapes != before

    def require_no_duplicates(self, path: ExecutionPath, values: Parts) -> None:
        """Require that a list whose home is a set has no duplicates; otherwise the state would not determine it."""
        for at, home in self.home_of.items():
            if sym.is_a(self._fields[home], *sym.SETS) and sym.is_a(values[at], *sym.SEQUENCES):
                # Encoding the list as a sorted tuple records exactly that obligation. The definitions are not needed.
                bag = replace(values[at], kind=tuple, ascending=True)
                list(to_cells(infer_shape(bag), bag, VARIABLE_PREFIX, path.evaluator.require))

    def require_storable_start(self, call: MethodPath, state_shape: shapes.Shape) -> None:
        """Require that the variables enter the loop with values that the state can hold.

        Only for such values is the code after the loop known to store them unchanged: it may drop repeated entries.
        """
        required_anyway = _conditions_to_store(state_shape, call.only_move().state)
        for condition, text in _conditions_to_store(state_shape, self.state_with(call, call.carried.parts)):
            if (condition, text) not in required_anyway:
                call.evaluator.require(condition, text)


def _conditions_to_store(shape: shapes.Shape, state: Value) -> list[tuple[smt.Term, str]]:
    """Return the obligations under which the state can be encoded, each with its description."""
    conditions: list[tuple[smt.Term, str]] = []
    list(to_cells(shape, state, STATE, lambda condition, text: conditions.append((condition, text))))
    return conditions


def _collects_results(part: Value) -> bool:
    """Return whether this is a sequence that does not come from the state, and so is taken for a list of results."""
    if isinstance(part, SymCollection) and (part.vector or part.padded or any(map(_is_stored, part.branches))):
        return False
    return sym.is_a(part, *sym.SEQUENCES)


def _is_stored(branch: Branch) -> bool:
    """Return whether these items come from a collection of the state in which the method was called."""
    return bool(branch.bound) and any(symbol.name.startswith(PRE_STATE) for symbol in branch.test.symbols)


def _unchanged_parts(call: MethodPath) -> Parts:
    """Return the parts of the variables that the loop does not change.

    Left out are the heap variables within a changed value (`inside`), those that stand for many objects, such as all
    rows of a matrix (`indexes`), and the PROCESS_CONSTANTS, such as the process's own number, which need no home.
    """
    sites, changed = call.evaluator.heap.sites, {*call.carried.names, *call.carried.inside}
    parts: Parts = {}
    for name, value in call.evaluator.scope.variables.items():
        if name not in changed and not (name in sites and sites[name].indexes):
            parts.update(split_parts(call.evaluator.resolve(value), (name,), in_objects=False))
    return {at: part for at, part in parts.items() if part not in PROCESS_CONSTANTS}


def _is_stored_as(value: Value, field: Value) -> bool:
    """Return whether this field of the returned state is exactly the value of a variable."""
    if value == field:
        return True
    # Two values of the same dict of sets may name their bound variables differently, so ask the solver.
    if sym.is_a(value, dict) and sym.is_a(field, dict) and symbols_in(value) == symbols_in(field):
        with suppress(Unsupported):
            return has_same_contents(field, value)
    return False


def has_same_contents(field: Value, value: Value) -> bool:
    """Return whether a state field provably holds the value, apart from its class (as a list stored as a tuple)."""
    are_collections = isinstance(field, SymCollection) and isinstance(value, SymCollection)
    if are_collections and len(field.branches) != len(value.branches):
        return False
    value, shape = recast(value, field), infer_state_shape(field)
    if infer_state_shape(value) != shape:
        return False
    first, second = (to_cells(key_by_sender(shape), one, VARIABLE_PREFIX, ignore_obligation) for one in (field, value))
    return all(is_valid(smt.implies(a.present, smt.eq(a.value, b.value))) for a, b in zip(first, second, strict=True))
