"""The entry point of the symmetry analysis, which shows from a model's source that it treats all processes alike.

It runs the model's methods on sorts: abstract values such as PROCESS, NUMBER, or a `Struct` of these. The sorts of
the states and packets grow with each pass, until they cover all that the model can produce.
"""

from contextlib import suppress
from pathlib import Path

from precede.checker.core.model_calls.code_analysis.single_calls import remove_patch
from precede.checker.imports.scope import user_code_lock
from precede.checker.support.notebook_cells import name_source
from precede.models import Message, Model, Packet, Step
from .calls import Interpreter
from .heap import without_none
from .operators import SETS, is_ordered
from .sorts import (
    NOTHING,
    NUMBER,
    PROCESS,
    Collection,
    NotEstablished,
    Process,
    ProcessCount,
    Sort,
    Struct,
    Unreachable,
    describe,
    kind_of,
    require_fixed_order,
    require_numbers,
    require_storable,
    sort_of,
)

MESSAGE = Struct(Message, (PROCESS, NUMBER, Collection(frozenset, PROCESS)), Message._fields)
MAX_PASSES = 12
"""A model needs three to five passes, unless it nests its values ever more deeply."""


def explain_not_established(model: Model, *, ignore_stored_order: bool = False) -> str | None:
    """Return None if the source shows that a model treats all processes alike; else the reason, with its line.

    None means that renamed arguments give renamed results, or an exception in both cases, for `start`, `send`,
    `receive` and the methods for facts, with any number of processes. The model is not called.

    It also means that a renaming keeps the numbers of distinct states and packets, unless `ignore_stored_order` is set.
    """
    has_own_steps = type(model).internal is not Model.internal or type(model).joint is not Model.joint
    if model.semantic or has_own_steps:
        return "models with semantic order, internal steps or joint steps are not analysed"
    analysis = _Analysis(model)
    try:
        with user_code_lock:
            remove_patch()
            analysis.run()
        if not ignore_stored_order:
            require_fixed_order("a state", analysis.state)
            require_fixed_order("a packet", analysis.control)
    except NotEstablished as reason:
        return f"{reason} ({analysis.format_location()})"
    except RecursionError:
        return "its values are nested too deeply to analyse"
    return None


class _Analysis(Interpreter):
    """The analysis of one model. `state` and `control` cover all states and all control information found so far."""

    def __init__(self, model: Model) -> None:
        super().__init__()
        self.model = model
        self.state = self.control = NOTHING
        self.method = ""

    def format_location(self) -> str:
        if not self.frames:
            return f"in {type(self.model).__name__}" + (f".{self.method}" if self.method else "")
        return f"{Path(name_source(self.frame.function.__code__.co_filename)).name}, line {self.path[-1].lineno}"

    def run(self) -> None:
        """Make passes until one changes nothing. That one has checked the code with the final sorts."""
        for _ in range(MAX_PASSES):
            before, self.heap.has_changed = (self.state, self.control), False
            self.state = self.heap.join(self.state, self._call_model("start", PROCESS, ProcessCount()))
            require_storable(self.state)
            self._add_steps(self._call_model("send", self.state, MESSAGE))
            self._add_steps(self._call_model("receive", self.state, _build_packet(self.control)))
            for method, argument in ("state_facts", self.state), ("packet_facts", _build_packet(self.control)):
                if getattr(type(self.model), method) is not getattr(Model, method):
                    self._check_fact(self._item_sort(self._call_model(method, argument)))
            if before == (self.state, self.control) and not self.heap.has_changed:
                self.method = ""
                return
        raise NotEstablished("its values are nested ever more deeply")

    def _call_model(self, method: str, *arguments: Sort) -> Sort:
        self.method = method
        with suppress(Unreachable):
            return self.call_attribute(sort_of(self.model), method, [*arguments], {})
        return NOTHING

    def _item_sort(self, sort: Sort) -> Sort:
        """Return the sort of the items of a collection that may be None."""
        present = without_none(sort)
        return NOTHING if present is NOTHING else self.consume(present).item

    def _add_steps(self, result: Sort) -> None:
        """Extend `state` and `control` by what `send` or `receive` returns.

        The order of the packets does not matter, since symmetry is used only if each destination gets one.
        """
        step = without_none(result)
        if kind_of(step) is not Step:
            step = self._item_sort(step)
        if step is NOTHING:
            return
        if not isinstance(step, Struct) or step.kind is not Step:
            raise NotEstablished(f"{describe(step)} is returned in place of a Step")
        state, packets, delivered, *_ = step.parts
        self.state = self.heap.join(self.state, state)
        self.heap.join(MESSAGE, self._item_sort(delivered))
        if not (self.model.direct or is_ordered(without_none(delivered)) or kind_of(delivered) in SETS):
            raise NotEstablished("messages are delivered in an order that may depend on process numbers")
        # The checker copies each packet, so that it shares nothing with a state.
        sent = self.heap.copy_deeply("packet", self._item_sort(packets), originals=[])
        packet = without_none(self.heap.join(_build_packet(self.control), sent))
        assert isinstance(packet, Struct)
        self.control = packet.parts[packet.names.index("control")]

    def _check_fact(self, fact: Sort) -> None:
        """Require that a fact is ((sender, number), destination)."""
        match fact:
            case Struct(parts=(Struct(parts=(Process(offset=0), number, *_)), Process(offset=0))):
                require_numbers("the number in a fact", number)
            case _ if fact is not NOTHING:
                raise NotEstablished("a fact may name a particular process")


def _build_packet(control: Sort) -> Struct:
    return Struct(Packet, (PROCESS, PROCESS, MESSAGE, control), Packet._fields)
