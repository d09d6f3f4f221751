"""The facts that the prover collects while it translates all methods of one model into SMT formulas.

Each method is executed by an evaluator of its own. They share one `Translation`, which stays with the translated model.
For example, once any method has called NumPy, its `hypotheses` contain "no integer overflows", which the report of the
proof then lists.

Two context variables spare deeply nested code an argument. Each is set only within a `with` block:

- The *active translation* serves the functions on values that have no evaluator: `equal`, `merge` and `to_cells`.
- `ignoring_bookkeeping` is an option of the caller, which applies to all translations in its block.
"""

from collections import Counter, OrderedDict
from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass, field
from enum import Enum, auto
from typing import Any

import numpy as np

from .errors import StoredInput
from .magnitudes import Magnitudes


class Guarantee(Enum):
    """A fact about the contents of an untracked field, without which some operation on it might fail."""

    ONLY_NUMBERS = auto()  # needed to compute with `counts.get(k, 0)`
    PRINTABLE = auto()  # formatting runs no code of the model; needed to print the field
    SHALLOW = auto()  # the nesting is bounded; needed by printing and deep copies, which are recursive
    COPYABLE = auto()  # `copy` keeps all parts; needed when the model copies the field
    NO_VIEW = auto()  # no part is a view of a dict; needed since precede copies each state, and cannot copy `d.keys()`


FieldGuarantee = tuple[str, Guarantee]
"""The path of a field, and a guarantee about it."""


@dataclass
class Bookkeeping:
    """Which fields of a process's state a proof can leave out, because they affect no step, as a statistic does not.

    A field is named by its path, such as "state.stats.sent". It is *tracked* if the formulas describe its value, and
    *untracked* if they leave it out. Code that touches an untracked field must still raise no error, which may rest on
    a *guarantee* about its contents: `counts.get(k, 0) + 1` needs "all values are numbers". If some code needs a
    guarantee that other code breaks, the field is tracked after all. `operations.untracked` fills these sets.
    """

    is_enabled: bool = True
    """False if all fields are to be tracked."""
    used: set[str] = field(default_factory=set)
    """The fields that have turned out to affect a step, and so are tracked."""
    untracked: set[str] = field(default_factory=set)
    """The fields that the latest translation has left out."""
    needs: set[FieldGuarantee] = field(default_factory=set)
    """The guarantees on which some code relies."""
    breaks: set[FieldGuarantee] = field(default_factory=set)
    """The guarantees that some code breaks."""
    aliased: set[str] = field(default_factory=set)
    """The untracked fields that hold a mutable object which the model can still change through another reference."""
    broken_by_writes: set[Guarantee] = field(default_factory=set)
    """The guarantees that some change of a tracked object breaks. That object may be in any `aliased` field."""
    enum_members: dict[tuple[str, str], None] = field(default_factory=dict)
    """In order, the pairs of a field and a member of an Enum in it whose formatting may run code of the model."""
    host_classes: set[type] = field(default_factory=set)
    """The classes of the objects with an untracked field other than a number. They may nest without bound."""
    multiplied: set[str] = field(default_factory=set)
    """The fields whose numbers are multiplied, or added to each other, and so may grow quickly."""


_bookkeeping: ContextVar[Bookkeeping] = ContextVar("bookkeeping")
_active: ContextVar[Translation] = ContextVar("translation")


@contextmanager
def ignoring_bookkeeping() -> Iterator[Bookkeeping]:
    """Let the translations in the block, all of one model, leave out its bookkeeping."""
    bookkeeping = Bookkeeping()
    token = _bookkeeping.set(bookkeeping)
    try:
        yield bookkeeping
    finally:
        _bookkeeping.reset(token)


@dataclass(eq=False)
class Translation:
    """The facts that the evaluators of one model share.

    All methods are executed again until the `summary` stops changing, so each sees the facts that later code adds.
    """

    size: int | None = None
    """The only number of processes for which the formulas are exact (see `values.fixed_size`); None for any."""
    bookkeeping: Bookkeeping = field(default_factory=lambda: _bookkeeping.get(Bookkeeping(is_enabled=False)))
    """The one of the enclosing `ignoring_bookkeeping` block, which outlasts a restart of the translation."""
    hypotheses: set[str] = field(default_factory=set)
    """What the formulas assume without proof (see `trusted.assumptions`)."""
    look_alikes: set[type] = field(default_factory=set)
    """The classes that the model uses and that the formulas take for others: OrderedDict for dict, and NumPy's scalars
    for int and bool. The few operations that tell them apart are then refused."""
    fills_in_queues: bool = False
    """Whether a defaultdict of queues may be encoded with a queue for every process (see `encoding.sender_queues`)."""
    has_unregistered_logger: bool = False
    """Whether the model has a logger that `logging.getLogger` does not return. Python cannot copy such a one."""
    magnitudes: Magnitudes = field(default_factory=Magnitudes)
    """The numbers that the model stores, and those that must not grow too large, as for `str`, which limits digits."""
    held_objects: dict[str, set[Any]] = field(default_factory=dict)
    """For each untracked field, the sites or classes of the objects stored in it (see `operations.nesting`)."""
    written_objects: dict[Any, set[Any]] = field(default_factory=dict)
    """For each site and each class, the sites or classes of the objects that are written into one of its objects."""
    checked_caches: set[Any] = field(default_factory=set)
    """The functions under `functools.cache` whose cached results have been compared with their code."""
    cache_arguments: dict[Any, dict[object, Any]] = field(default_factory=dict)
    """For each of these functions, one symbolic argument list of each combination of types."""
    stored_inputs: dict[StoredInput, None] = field(default_factory=dict)
    """In order, the objects of packets that code has stored in the state. They only serve to explain a refusal."""
    _serials: Counter[str] = field(default_factory=Counter)
    """How many numbers `next_serial` has given out for each purpose."""

    @property
    def uses_arrays(self) -> bool:
        """Whether the model creates NumPy arrays."""
        return np.integer in self.look_alikes

    @property
    def uses_ordered_dicts(self) -> bool:
        """Whether the model creates an OrderedDict. Any value that looks like a plain dict may then be one."""
        return OrderedDict in self.look_alikes

    def summary(self) -> object:
        """Return the facts under which code that was executed earlier may have to be refused."""
        fields = self.bookkeeping
        return set(self.look_alikes), self.has_unregistered_logger, set(fields.aliased), set(fields.enum_members)

    def next_serial(self, purpose: str) -> int:
        """Return 0, 1, 2 and so on for each purpose, to give new SMT functions distinct names."""
        self._serials[purpose] += 1
        return self._serials[purpose] - 1

    @contextmanager
    def activated(self) -> Iterator[None]:
        """Make this the active translation in the block."""
        token = _active.set(self)
        try:
            yield
        finally:
            _active.reset(token)


def active_translation() -> Translation:
    """Return the translation that is running; an empty one if none is."""
    return _active.get(None) or Translation()
