"""Plans: runs of any length in a few lines. A trace stores the plan of a long run, and `search.beyond` plays it.

A *plan* is a sequence of *phases*. Each repeats some sends while some links are withheld; every other packet arrives
before the next send. After the last phase, nothing is withheld.
"""

from collections.abc import Iterator
from typing import Any, NamedTuple

from ..bounds import LongBounds
from ..semantics.system import FAULT_KINDS
from .fields import JsonFields

HOLD_KINDS = ("all", "first", "signals", "some")
ORDERS = ("oldest", "newest", "random")
OWN_STEPS = ("forced", "none", "optional")
MAX_PHASES, MAX_PHASE_LENGTH = 100, 1000
NOBODY = frozenset[int]()


class Send(NamedTuple):
    """A process sends a message. If the model refuses, the phase goes on without it."""

    process: int
    dests: frozenset[int]


class Hold(NamedTuple):
    """Withholds packets from `sources` to `targets`: all, the first of each link, the signals, or a random half.

    On a FIFO channel, those behind a withheld one wait too. With a `period`, they are released after every so many
    repetitions.
    """

    sources: frozenset[int] = NOBODY
    targets: frozenset[int] = NOBODY
    kind: str = "all"
    period: int = 0


class Fault(NamedTuple):
    """A fault that is due `delay` steps into its phase. It hits the process or a packet of the step before it.

    If it `is_harsh`, a crash cuts off packets, and a duplicate arrives only after the last phase.
    """

    kind: str
    delay: int = 0
    is_harsh: bool = False


class Phase(NamedTuple):
    """Repeats `sends` so many `times`. Packets that are free together arrive in the `order` given.

    `own_steps` says which internal steps are taken: the forced ones, none, or optional ones too. `seed` decides all
    that is left to chance.
    """

    sends: tuple[Send, ...] = ()
    times: int = 1
    hold: Hold = Hold()
    order: str = "oldest"
    own_steps: str = "forced"
    faults: tuple[Fault, ...] = ()
    seed: int = 0


class Plan(NamedTuple):
    """The phases of a run of so many processes."""

    processes: int
    phases: tuple[Phase, ...]


def describe_plan(plan: Plan) -> Iterator[str]:
    """Yield a line for each phase, and for each release of withheld packets."""
    before = Phase()
    for phase in plan.phases:
        if before.hold.sources and before.hold != phase.hold:
            yield f"the withheld packets arrive{_describe_order(phase)}"
        if line := "; ".join(_describe_phase(phase, plan.processes)):
            yield line
        before = phase


def _describe_order(phase: Phase) -> str:
    return {"oldest": "", "newest": ", the newest first", "random": " in a random order"}[phase.order]


def _describe_phase(phase: Phase, processes: int) -> Iterator[str]:
    def name(group: frozenset[int]) -> str:
        return "all" if len(group) >= max(3, processes - 1) else ",".join(map(str, sorted(group)))

    if phase.sends:
        sends = ", ".join(f"{send.process} sends to {name(send.dests)}" for send in phase.sends)
        yield f"{phase.times:,} times: {sends}" if phase.times > 1 else sends
    if (hold := phase.hold).sources:
        links = f"from {name(hold.sources)} to {name(hold.targets)}"
        what = {"all": "everything", "first": "the first packet", "signals": "each signal", "some": "a random half"}
        release = f", and released after every {hold.period:,}{_describe_order(phase)}" if hold.period else ""
        yield f"{what[hold.kind]} {links} is withheld{release}"
    if phase.own_steps != "forced":
        yield "internal steps wait" if phase.own_steps == "none" else "optional steps are taken"
    for fault in phase.faults:
        yield {
            "crash": "a process crashes",
            "restart": "a process restarts",
            "lose": "a packet is lost",
            "duplicate": "a packet is duplicated" + (", and the copy arrives last" if fault.is_harsh else ""),
        }[fault.kind]


def plan_to_json(plan: Plan) -> list[dict[str, Any]]:
    """Return the phases as the field `plan` of a trace."""
    return [
        {
            "sends": [{"process": send.process, "dests": sorted(send.dests)} for send in phase.sends],
            "times": phase.times,
            "hold": phase.hold._asdict()
            | {"sources": sorted(phase.hold.sources), "targets": sorted(phase.hold.targets)},
            "order": phase.order,
            "own_steps": phase.own_steps,
            "faults": [fault._asdict() for fault in phase.faults],
            "seed": phase.seed,
        }
        for phase in plan.phases
    ]


def parse_plan(top: JsonFields, processes: int) -> Plan:
    """Parse the field `plan` of a trace of so many processes. Raises TraceFormatError."""
    return Plan(processes, tuple(_parse_phase(phase, processes) for phase in top.objects("plan", MAX_PHASES)))


def _parse_phase(fields: JsonFields, processes: int) -> Phase:
    def parse_group(owner: JsonFields, name: str) -> frozenset[int]:
        return frozenset(owner.integers(name, 1, processes))

    def parse_send(send: JsonFields) -> Send:
        return Send(send.integer("process", 1, processes), parse_group(send, "dests"))

    def parse_fault(fault: JsonFields) -> Fault:
        return Fault(fault.choice("kind", FAULT_KINDS), fault.integer("delay", 0, most), fault.boolean("is_harsh"))

    hold, most = fields.object("hold"), LongBounds.max_sends
    links = parse_group(hold, "sources"), parse_group(hold, "targets")
    return Phase(
        sends=tuple(map(parse_send, fields.objects("sends", MAX_PHASE_LENGTH))),
        times=fields.integer("times", 1, most),
        hold=Hold(*links, hold.choice("kind", HOLD_KINDS), hold.integer("period", 0, most)),
        order=fields.choice("order", ORDERS),
        own_steps=fields.choice("own_steps", OWN_STEPS),
        faults=tuple(map(parse_fault, fields.objects("faults", MAX_PHASE_LENGTH))),
        seed=fields.integer("seed", 0, 2**32),
    )
