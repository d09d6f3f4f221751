"""Tells the parts of an invariant that only keep track of waiting messages from those that give variables a meaning."""

from collections.abc import Iterable

from ...trusted.symexec.encoding.shapes import Shape, has_message, walk_shapes
from ...trusted.theories.network.redundant_fields import find_collections
from ...trusted.theories.theory import SYSTEM, Conjunct
from .atoms import DELIVERED, HAS_ARRIVED, HAS_LEFT, SENT


def find_buffers(state: Shape) -> tuple[str, ...]:
    """Return the paths of the state's collections of messages, each with a final dot, as in "state.held."."""
    return tuple(f"{path}." for path, shape in find_collections(state) if any(map(has_message, walk_shapes(shape))))


def select_buffer_conjuncts(invariant: Iterable[Conjunct], state: Shape) -> list[Conjunct]:
    """Return the global conjuncts that read a buffer, or that only say how far a message has come."""
    if not (buffers := find_buffers(state)):
        return []
    stages = {symbol for atom in (SENT, HAS_LEFT, HAS_ARRIVED, DELIVERED) for symbol in atom.term.symbols}

    def is_selected(conjunct: Conjunct) -> bool:
        paths = (f"{symbol.name.removeprefix('all ')}." for symbol in conjunct.formula.symbols)
        return conjunct.formula.symbols <= stages or any(path.startswith(buffers) for path in paths)

    return [conjunct for conjunct in invariant if conjunct.holder == SYSTEM and is_selected(conjunct)]
