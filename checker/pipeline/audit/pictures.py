"""Draw space-time diagrams of violations: the messages of a violating pair or crown, their chain, and nearby events.

An excerpt of the log becomes a trace that keeps the log's names, and `checker.diagram` draws it.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import NamedTuple

from precede.models import Message

from ...bounds import Bounds
from ...diagram import draw
from ...errors import PrecedeError
from ...event_text import Names
from ...history import MessageId
from ...result import ReceiveEvent, SendEvent
from ...trace.data import FROM_LOG, Trace, TracePacket, TraceState, TraceStep, Violation
from ...trace.file import as_text
from ...version import TOOL
from .chains import Pair, chain, smallest_causal_pair
from .describing import Describer, violation_sentence
from .execution import Execution
from .pairing import Ordered, Paired
from .tables import DELIVER, SEND, short

MOST_CONTEXT = 24
"""The most events to show in addition to those of the violation itself."""
MOST_INVOLVED = 12
LOOKED_AT = 2000


class Scene(NamedTuple):
    """The subject of a diagram: `process` (-1 for a crown) delivered `message` ahead of `before`, among `messages`."""

    property: str
    explanation: str
    messages: tuple[int, ...]
    message: int
    before: int
    process: int


class Picture(NamedTuple):
    """A scene as SVG, and as the contents of a trace file that `precede trace html` can turn into a page."""

    svg: str
    trace: str


def pictures(describer: Describer, most: int) -> list[Picture]:
    """Draw at most `limit` diagrams: the smallest pairs and the crown first, then the first early deliveries."""
    found: list[Picture] = []
    for scene in _scenes(describer, most):
        if len(found) < most and (picture := _drawn(describer, scene)):
            found.append(picture)
    return found


def _scenes(describer: Describer, most: int) -> list[Scene]:
    judged = describer.judged
    execution, paired, order = judged.execution, judged.paired, judged.order
    if execution is None or paired is None or order is None:
        return []
    scenes: list[Scene] = []
    pairs = {pair.early: pair for pair in (judged.fifo_pair, judged.causal_pair) if pair}
    for i, copy in enumerate(judged.early[:most].tolist()):
        until = int(describer.delays.until[i])
        if copy not in pairs and until < 0:
            pairs[copy] = smallest_causal_pair(execution, paired, order, judged.early[i : i + 1])
        elif copy not in pairs:
            late = int(execution.message[until])
            between = chain(execution, order, paired.role, int(paired.send[late]), int(paired.send[paired.of[copy]]))
            pairs[copy] = Pair(copy, late, between or (), False)
    for copy, pair in pairs.items():
        early, text = int(paired.of[copy]), violation_sentence(describer.pair(pair) or {})
        scenes.append(
            Scene("CausalOrder", text, (pair.late, early, *pair.chain), early, pair.late, int(paired.to[copy]))
        )
    if judged.crown and len(scenes) < most + 1:
        crown = judged.crown
        names = ", ".join(short(execution.message_name(m)) for m in crown.messages[:4])
        text = f"a crown of {len(crown.messages)}: {names}: the send of each comes before a delivery of the next"
        involved = tuple(dict.fromkeys([*crown.messages, *(m for part in crown.chains for m in part)]))
        scenes.insert(
            min(len(scenes), 2), Scene("Synchronous", text, involved, crown.messages[0], crown.messages[1], -1)
        )
    return scenes


def _drawn(describer: Describer, scene: Scene) -> Picture | None:
    """Draw a scene, or return None if it has too many processes to be legible."""
    judged = describer.judged
    execution, paired, order = judged.execution, judged.paired, judged.order
    assert execution is not None and paired is not None and order is not None
    involved, events = _excerpt(execution, paired, order, scene)
    if not 2 <= len(involved) <= MOST_INVOLVED:
        return None
    numbers = {p: i for i, p in enumerate(involved, 1)}
    try:
        trace = _trace(describer, execution, paired, numbers, events, scene)
        svg = draw(trace)
    except PrecedeError:
        return None
    return Picture(svg, as_text(trace))


def _excerpt(execution: Execution, paired: Paired, order: Ordered, scene: Scene) -> tuple[list[int], list[int]]:
    """Return the processes and ordered events to draw: those of the scene's messages, and some others for context."""
    copies = {m: range(paired.copy_start[m], paired.copy_end[m]) for m in scene.messages}
    senders = {int(execution.process[paired.send[m]]) for m in scene.messages}
    crowned = {int(paired.to[c]) for m in scene.messages for c in copies[m]} if scene.process < 0 else {scene.process}
    involved = sorted(senders | crowned if len(senders | crowned) <= MOST_INVOLVED else senders)
    own = [int(paired.send[m]) for m in scene.messages]
    own += [int(paired.delivered[c]) for m in scene.messages for c in copies[m] if int(paired.to[c]) in involved]
    places = sorted({int(order.place[e]) for e in own if e >= 0 and order.place[e] >= 0})
    chosen, sent, count = set(places), set(scene.messages), 0
    for place in range(places[0], min(places[-1], places[0] + LOOKED_AT)):
        e = int(order.events[place])
        m, p = int(execution.message[e]), int(execution.process[e])
        if place in chosen or count >= MOST_CONTEXT or p not in involved:
            continue
        if paired.role[e] == SEND and any(
            int(d) in involved for d in paired.to[paired.copy_start[m] : paired.copy_end[m]]
        ):
            sent.add(m)
        elif paired.role[e] != DELIVER or m not in sent:
            continue
        chosen.add(place)
        count += 1
    return involved, [int(order.events[place]) for place in sorted(chosen)]


def _trace(
    describer: Describer,
    execution: Execution,
    paired: Paired,
    numbers: dict[int, int],
    events: Sequence[int],
    scene: Scene,
) -> Trace:
    ids: dict[int, MessageId] = {}
    messages: dict[int, Message] = {}
    packets: dict[tuple[int, int], int] = {}
    steps: list[TraceStep] = []
    transmitted, violated = 0, len(events)
    for e in events:
        m, p = int(execution.message[e]), numbers[int(execution.process[e])]
        place, says = f"{describer.files[int(execution.file[e])]}:{execution.line[e]}", execution.text_of(e)
        here = (TraceState(p, {"log": place} | ({"says": says} if says else {})),)
        if paired.role[e] == SEND:
            dests = [numbers[int(d)] for d in paired.to[paired.copy_start[m] : paired.copy_end[m]] if int(d) in numbers]
            ids[m] = (p, 1 + sum(sender == p for sender, _ in ids.values()))
            messages[m] = Message(*ids[m], frozenset(dests))
            sent = []
            for d in sorted(dests):
                transmitted += 1
                packets[m, d] = transmitted
                sent.append(TracePacket(packets[m, d], p, d, ids[m], None))
            steps.append(TraceStep(SendEvent(p, frozenset(dests)), messages[m], packets=tuple(sent), states=here))
        elif (m, p) in packets:
            step = TraceStep(ReceiveEvent(p, ids[m]), messages[m], packets.pop((m, p)), delivered=((ids[m], p),))
            steps.append(replace(step, states=here))
            if (m, p) == (scene.message, numbers.get(scene.process)):
                violated = len(steps)
    names = Names(
        tuple(short(execution.process_name(p)) for p in numbers),
        {id: short(execution.message_name(m)) for m, id in ids.items()},
    )
    return Trace(
        tool=TOOL,
        source=FROM_LOG,
        model="an excerpt",
        title=f"Around a violation in {short(describer.judged.name)}",
        readings={},
        bounds=Bounds(processes=len(numbers), sends=max(1, len(ids)), dests="multicast"),
        scenario=None,
        violation=Violation(
            scene.property,
            scene.explanation,
            numbers.get(scene.process),
            ids.get(scene.message),
            ids.get(scene.before),
            step=violated if violated < len(steps) else None,
        ),
        initial=(None,) * len(numbers),
        steps=tuple(steps),
        names=names,
    )
