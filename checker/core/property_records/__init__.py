"""The built-in properties, each as one `PropertyRecord`.

To add a safety property, write its record here, with its meaning and its precondition, and list it in `RECORDS`.
`record` explains the parts. Problems, results and traces name a property by a string, which `RECORDS` looks up.
"""

from collections.abc import Collection, Iterable

from precede.checker.support.errors import STUCK, UNFAIR_CYCLE, VIOLATED
from . import meanings
from .record import Culprit, DefaultBounds, Kind, Obstacle, Precondition, PropertyRecord

CAUSAL_ORDER = PropertyRecord(
    name="CausalOrder",
    synonyms=("causal", "causality", "causal consistency", "causal delivery", "order", "ordering", "safety"),
    kind=Kind.INVARIANT,
    find=meanings.find_early_delivery,
    culprit=Culprit.EARLY_DELIVERY,
    required_events="deliveries",
    precondition=None,
    explain_small_bounds=meanings.explain_no_causal_pair,
    default_bounds=None,
    exit_code=VIOLATED,
    description="When a message is delivered at a process, every message to that process in its causal past has been "
    "delivered there.",
    headline="A message is delivered too early",
    caption="delivered too early",
)
DELIVERY = PropertyRecord(
    name="Delivery",
    synonyms=("liveness", "eventual delivery", "reliability", "validity", "termination", "deadlock", "no deadlock"),
    kind=Kind.LIVENESS,
    find=meanings.find_undelivered_copy,
    culprit=Culprit.WAIT,
    required_events="sends",
    precondition=None,
    explain_small_bounds=None,
    default_bounds=None,
    exit_code=STUCK,
    description="No run gets stuck while a message is undelivered, and none goes on for ever without delivering it.",
    headline="A message is never delivered",
    caption="is not delivered",
)
INTEGRITY = PropertyRecord(
    name="Integrity",
    synonyms=("no duplicates", "no duplication", "at most once", "exactly once"),
    kind=Kind.INVARIANT,
    find=meanings.find_surplus_delivery,
    culprit=Culprit.DELIVERY,
    required_events="deliveries",
    precondition=None,
    explain_small_bounds=None,
    default_bounds=None,
    exit_code=VIOLATED,
    description="A message is delivered at most once at a process.",
    headline="A message is delivered twice",
    caption="delivered twice",
)
NO_NEEDLESS_DELAY = PropertyRecord(
    name="NoNeedlessDelay",
    synonyms=("delay", "no delay"),
    kind=Kind.INVARIANT,
    find=meanings.find_needless_delay,
    culprit=Culprit.WAIT,
    required_events="sends",
    precondition=None,
    explain_small_bounds=None,
    default_bounds=None,
    exit_code=VIOLATED,
    description="A message whose causal predecessors have all been delivered at a process can be delivered there.",
    headline="A message waits without need",
    caption="held back although it could be delivered",
)
MINIMALITY = PropertyRecord(
    name="Minimality",
    synonyms=("minimal", "optimal", "optimality"),
    kind=Kind.INVARIANT,
    find=meanings.find_wrong_fact,
    culprit=Culprit.MESSAGE,
    required_events="sends",
    precondition=None,
    explain_small_bounds=None,
    default_bounds=None,
    exit_code=VIOLATED,
    description="Control information asserts exactly what is required: sent, not known to be delivered, and with no "
    "later message that stands for it.",
    headline="Control information is redundant or missing",
    caption="the message that the wrong fact is about",
)
FIFO_ORDER = PropertyRecord(
    name="FifoOrder",
    synonyms=("fifo",),
    kind=Kind.INVARIANT,
    find=meanings.find_overtaking,
    culprit=Culprit.EARLY_DELIVERY,
    required_events="deliveries",
    precondition=None,
    explain_small_bounds=meanings.explain_no_fifo_pair,
    default_bounds=None,
    exit_code=VIOLATED,
    description="A process delivers the messages of each sender in the order in which they were sent.",
    headline="A message overtakes an earlier one of its sender",
    caption="delivered too early",
)
TOTAL_ORDER = PropertyRecord(
    name="TotalOrder",
    synonyms=("total", "atomic", "atomic broadcast"),
    kind=Kind.INVARIANT,
    find=meanings.find_opposite_orders,
    culprit=Culprit.DELIVERY,
    required_events="deliveries",
    precondition=Precondition(
        meanings.has_common_pair,
        Obstacle(
            "no two processes ever delivered the same two messages",
            "allow two sends that have two destinations in common",
        ),
    ),
    explain_small_bounds=None,
    default_bounds=DefaultBounds(processes=4, sends=2),  # two senders share two receivers only among four
    exit_code=VIOLATED,
    description="Two processes that deliver the same two messages deliver them in the same order.",
    headline="Two processes deliver in different orders",
    caption="the message that TotalOrder is about",
)
AGREEMENT = PropertyRecord(
    name="Agreement",
    synonyms=("uniform agreement", "atomicity"),
    kind=Kind.LIVENESS,
    find=meanings.find_partial_delivery,
    culprit=Culprit.MESSAGE,
    required_events="deliveries",
    precondition=None,
    explain_small_bounds=None,
    default_bounds=None,
    exit_code=VIOLATED,
    description="If one process delivers a message, every destination that stays up delivers it too.",
    headline="Only some destinations deliver a message",
    caption="the message that Agreement is about",
)
SEND_PROGRESS = PropertyRecord(
    name="SendProgress",
    synonyms=("progress", "starvation"),
    kind=Kind.LIVENESS,
    find=meanings.find_blocked_sender,
    culprit=Culprit.MESSAGE,
    required_events="sends",
    precondition=None,
    explain_small_bounds=None,
    default_bounds=None,
    exit_code=VIOLATED,
    description="No process that may still send is refused for ever.",
    headline="A sender is blocked for ever",
    caption="the message that SendProgress is about",
)

LOCAL_RECORDS = (CAUSAL_ORDER, DELIVERY, INTEGRITY, NO_NEEDLESS_DELAY, MINIMALITY, FIFO_ORDER)
"""Those that the kernels of every search check. The others are *global properties*: only the state engine and single
runs check them, from their meanings. A new record is not listed here."""


def index_records(*records: PropertyRecord) -> dict[str, PropertyRecord]:
    """Return the records by name. Raises TypeError if a name is taken, or if a "holds" could be vacuous."""
    by_name: dict[str, PropertyRecord] = {}
    for record in records:
        if by_name.setdefault(record.name, record) is not record:
            raise TypeError(f"two records are called {record.name}")
        # Liveness and the local properties need none, since the engines check them with code of their own.
        if record.precondition is None and record.kind is not Kind.LIVENESS and record not in LOCAL_RECORDS:
            raise TypeError(f"the record of {record.name} has no precondition")
    return by_name


RECORDS = index_records(*LOCAL_RECORDS, TOTAL_ORDER, AGREEMENT, SEND_PROGRESS)
"""All built-in properties by name, in the order in which they are listed to users."""
SYNONYMS = {name: record.synonyms for name, record in RECORDS.items()}
"""What `models.validation`, which cannot import the checker, is told of the properties."""

OWN_DEFAULT_SENDS = "".join(
    f"; for {name} {record.default_bounds.sends}" for name, record in RECORDS.items() if record.default_bounds
)
"""Follows the usual default in the help of `--sends`."""


class Incidental(str):
    """The name of a property that a search checks on its way, but does not go on for once all others are violated."""


IMPLIED_SEND_PROGRESS = Incidental(SEND_PROGRESS.name)
"""SendProgress as random runs check it on their way: only for the sends that they try, which costs next to nothing."""


def list_sought(names: Collection[str]) -> list[str]:
    """Return the properties whose violation ends a search: those that are not `Incidental`, or else all."""
    return [name for name in names if not isinstance(name, Incidental)] or list(names)


def find_culprit(name: str) -> Culprit:
    """Return what a violation of a property blames; for one that is not built in, at most a message."""
    return RECORDS[name].culprit if name in RECORDS else Culprit.MESSAGE


def find_own_bounds(properties: Iterable[object]) -> DefaultBounds | None:
    """Return default bounds that suit all these properties that have their own; None if none has."""
    records = (RECORDS[item] for item in properties if isinstance(item, str) and item in RECORDS)
    own = [record.default_bounds for record in records if record.default_bounds]
    if not own:
        return None
    return DefaultBounds(max(each.processes for each in own), max(each.sends for each in own))


def violation_exit_code(name: str | None, is_lasso: bool = False) -> int:
    """Return the exit code for a violated property. `is_lasso`: its counterexample ends in a loop."""
    code = RECORDS[name].exit_code if name in RECORDS else VIOLATED
    return UNFAIR_CYCLE if is_lasso and code == STUCK else code
