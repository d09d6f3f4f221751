"""Draw space-time diagrams of the violations that an audit has found.

A log is too long to draw. So each violation becomes a `Scene`, the few messages that show it. Their events, with a few
nearby ones, become a `Trace` with the log's names, and `render` draws that. An event's *causal rank* is its index in
`order.events`, an order that respects causality.
"""

from collections.abc import Sequence
from typing import NamedTuple

from precede.checker.core.bounds import Bounds
from precede.checker.core.causal_past import MessageId
from precede.checker.core.property_records import CAUSAL_ORDER
from precede.checker.core.result import ReceiveEvent, SendEvent
from precede.checker.core.semantics.event_text import DisplayNames
from precede.checker.core.trace.data import LOG_SOURCE, Trace, TracePacket, TraceState, TraceStep, Violation
from precede.checker.core.trace.file import serialize_trace
from precede.checker.render.renderer import draw_diagram
from precede.checker.support.errors import PrecedeError
from precede.checker.support.version import TOOL
from precede.models import Message
from ..execution import Execution
from ..matching.message_pairs import EventOrder, Pairing
from ..order.causal_chains import ViolatingPair, find_smallest_causal_pair, link_pair
from ..order.crowns import Crown
from ..order.handler_analysis import link_handlers
from ..tables import DELIVER, SEND, shorten
from .documents import DocumentBuilder, format_violation

MAX_CONTEXT_EVENTS = 12
"""The most events to show in addition to those of the violation itself. Where more lie between these, none is shown:
the arrows of a busy system would hide the violation, and a part of them would show delivered messages as in transit."""
MAX_PROCESSES = 12
MAX_SCANNED_EVENTS = 2000


class Scene(NamedTuple):
    """The subject of a diagram: `process` has delivered `message` too early, ahead of the message `before`."""

    property: str  # the one that is violated: CausalOrder or Synchronous
    explanation: str
    messages: tuple[int, ...]  # all that take part, including those of the causal chains
    message: int
    before: int
    process: int | None = None  # None for a crown
    replica: int | None = None  # the process that delivers `before`, if that may be another


class Diagram(NamedTuple):
    """A scene as SVG, and as the contents of a trace file that `precede trace html` can turn into a page."""

    svg: str
    trace: str


def draw_diagrams(builder: DocumentBuilder, limit: int) -> list[Diagram]:
    """Draw at most `limit` diagrams: the smallest pairs and the crown first, then the first early deliveries."""
    diagrams: list[Diagram] = []
    for scene in _choose_scenes(builder, limit):
        if len(diagrams) < limit and (picture := _draw_scene(builder, scene)):
            diagrams.append(picture)
    return diagrams


def _choose_scenes(builder: DocumentBuilder, limit: int) -> list[Scene]:
    """Return scenes for the smallest violating pairs, the first `limit` early deliveries, and the crown."""
    analysis = builder.analysis
    execution, paired = analysis.execution, analysis.paired
    if execution is None or paired is None or analysis.order is None:
        return []
    pairs: dict[int, ViolatingPair] = {}  # by the early copy
    for smallest in filter(None, (analysis.causal_pair, analysis.fifo_pair)):  # the headline names the first
        pairs.setdefault(smallest.early, smallest)
    for index, copy in enumerate(analysis.early[:limit].tolist()):
        if copy not in pairs:
            pairs[copy] = _explain_early_delivery(builder, index)
    scenes = []
    for copy, pair in pairs.items():
        early, text = int(paired.message_of[copy]), format_violation(builder.describe_pair(pair) or {})
        _, late_delivery = pair.deliveries or (-1, -1)
        replica = int(execution.process[late_delivery]) if late_delivery >= 0 else None
        involved = (pair.late, early, *pair.chain)
        scenes.append(Scene(CAUSAL_ORDER.name, text, involved, early, pair.late, int(paired.to[copy]), replica))
    if analysis.crown and len(scenes) <= limit:
        scenes.insert(2, _describe_crown(execution, analysis.crown))  # behind the two smallest pairs
    return scenes


def _explain_early_delivery(builder: DocumentBuilder, index: int) -> ViolatingPair:
    """Return a message that the early delivery with this index has overtaken, with the chain between them."""
    analysis = builder.analysis
    execution, paired, order = analysis.execution, analysis.paired, analysis.order
    assert execution is not None and paired is not None and order is not None
    until = int(analysis.check.early.other[index])  # the delivery that it should have waited for
    if analysis.held is None:  # the check for keys and retries ran, which has already named the overtaken message
        return link_handlers(analysis, analysis.check.early, index)
    if until < 0:  # the overtaken message is never delivered, so it must be searched for
        return find_smallest_causal_pair(execution, paired, order, analysis.early[index : index + 1])
    return link_pair(execution, paired, order, int(analysis.early[index]), int(execution.message[until]), exact=False)


def _describe_crown(execution: Execution, crown: Crown) -> Scene:
    names = ", ".join(map(execution.show_message, crown.messages[:4]))
    text = f"a crown of {len(crown.messages)}: {names}: the send of each comes before a delivery of the next"
    involved = tuple(dict.fromkeys([*crown.messages, *(m for chain in crown.chains for m in chain)]))
    return Scene("Synchronous", text, involved, message=crown.messages[0], before=crown.messages[1])


def _draw_scene(builder: DocumentBuilder, scene: Scene) -> Diagram | None:
    """Draw a scene, or return None if it has too many processes to be legible."""
    analysis = builder.analysis
    execution, paired, order = analysis.execution, analysis.paired, analysis.order
    assert execution is not None and paired is not None and order is not None
    is_plain_log = analysis.held is not None  # among keys and replicas, other messages only distract
    context = MAX_CONTEXT_EVENTS if is_plain_log else 0
    involved = _select_processes(execution, paired, scene)
    if not 2 <= len(involved) <= MAX_PROCESSES:
        return None
    events = _select_events(execution, paired, order, scene, involved, context)
    numbers = {p: i for i, p in enumerate(involved, 1)}
    try:
        trace = _build_trace(builder, numbers, events, scene)
        svg = draw_diagram(trace)
    except PrecedeError:
        return None
    return Diagram(svg, serialize_trace(trace))


def _select_processes(execution: Execution, paired: Pairing, scene: Scene) -> list[int]:
    """Return the senders of a scene, and the process that delivers too early, or for a crown all receivers."""
    senders = {int(execution.process[paired.send[m]]) for m in scene.messages}
    if scene.process is None:
        involved = senders.union(*map(paired.destinations, scene.messages))
    else:
        involved = senders | {p for p in (scene.process, scene.replica) if p is not None}
    for destinations in map(paired.destinations, scene.messages):  # a message may count only at another replica
        if involved.isdisjoint(destinations):
            involved.update(destinations[:1])
    return sorted(involved if len(involved) <= MAX_PROCESSES else senders)


def _select_events(
    execution: Execution, paired: Pairing, order: EventOrder, scene: Scene, involved: list[int], context: int
) -> list[int]:
    """Return the events of a scene's messages in order, and those in between if they are at most `context`."""
    own = [int(paired.send[m]) for m in scene.messages]
    own += [int(paired.delivered[c]) for m in scene.messages for c in paired.copies(m) if paired.to[c] in involved]
    ranks = sorted({int(order.rank[e]) for e in own if e >= 0 and order.rank[e] >= 0})
    without_context = [int(order.events[rank]) for rank in ranks]
    if ranks[-1] - ranks[0] > MAX_SCANNED_EVENTS:
        return without_context
    # The context is what the same processes send to each other in between, and the deliveries of that.
    chosen, sent = set(ranks), set(scene.messages)
    for rank in range(ranks[0], ranks[-1]):
        e = int(order.events[rank])
        m, p = int(execution.message[e]), int(execution.process[e])
        if rank in chosen or p not in involved:
            continue
        if paired.role[e] == SEND and any(d in involved for d in paired.destinations(m)):
            sent.add(m)
        elif paired.role[e] != DELIVER or m not in sent:
            continue
        chosen.add(rank)
        if len(chosen) > len(ranks) + context:
            return without_context
    return [int(order.events[rank]) for rank in sorted(chosen)]


def _build_trace(builder: DocumentBuilder, numbers: dict[int, int], events: Sequence[int], scene: Scene) -> Trace:
    """Convert an excerpt to a trace. `numbers` maps the processes that it shows to their numbers in the trace."""
    execution, paired = builder.analysis.execution, builder.analysis.paired
    assert execution is not None and paired is not None
    # `e`, `m`: an event and a message of the log. `p`, `d`: processes of the trace, from 1. `packets` numbers the
    # copies in transit by (m, d), and `violated` is the step of the early delivery.
    ids: dict[int, MessageId] = {}
    messages: dict[int, Message] = {}
    packets: dict[tuple[int, int], int] = {}
    steps: list[TraceStep] = []
    transmitted, violated = 0, len(events)
    culprit = None if scene.process is None else numbers.get(scene.process)
    for e in events:
        m, p = int(execution.message[e]), numbers[int(execution.process[e])]
        location, text = f"{builder.files[int(execution.file[e])]}:{execution.line[e]}", execution.event_text(e)
        here = (TraceState(p, {"log": location} | ({"says": text} if text else {})),)
        if paired.role[e] == SEND:
            dests = [numbers[d] for d in paired.destinations(m) if d in numbers]
            ids[m] = (p, 1 + sum(sender == p for sender, _ in ids.values()))
            messages[m] = Message(*ids[m], frozenset(dests))
            sent = []
            for d in sorted(dests):
                transmitted += 1
                packets[m, d] = transmitted
                sent.append(TracePacket(packets[m, d], p, d, ids[m], None))
            steps.append(TraceStep(SendEvent(p, frozenset(dests)), messages[m], packets=tuple(sent), states=here))
        elif (m, p) in packets:
            delivered = ((ids[m], p),)
            step = TraceStep(
                ReceiveEvent(p, ids[m]), messages[m], packets.pop((m, p)), delivered=delivered, states=here
            )
            steps.append(step)
            if (m, p) == (scene.message, culprit):
                violated = len(steps)
    message_names = {id: execution.show_message(m) for m, id in ids.items()}
    names = DisplayNames(tuple(map(execution.show_process, numbers)), message_names)
    subject = culprit, ids.get(scene.message), ids.get(scene.before)
    last = violated if violated < len(steps) else None
    return Trace(
        tool=TOOL,
        source=LOG_SOURCE,
        model="an excerpt",
        title=f"Around a violation in {shorten(builder.analysis.name)}",
        readings={},
        bounds=Bounds(processes=len(numbers), sends=max(1, len(ids)), dests="multicast"),
        scenario=None,
        violation=Violation(scene.property, scene.explanation, *subject, step=last),
        initial=(None,) * len(numbers),
        steps=tuple(steps),
        names=names,
    )
