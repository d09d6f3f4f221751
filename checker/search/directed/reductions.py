"""The reductions that shrinking tries. Each yields candidates: a script with one change, and the bounds for it.

A script is a run as a tuple of `Intent`s. A send and the receipts of its packets have the same `send_id`, so removing
all intents with that id removes a message. A candidate need not be executable: replaying it skips impossible events.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from itertools import combinations, permutations

from precede.checker.core.bounds import Bounds
from precede.checker.core.result import Event, FaultEvent, JointEvent, ReceiveEvent, SendEvent
from .intents import Intent, Script

Renumbering = dict[int, int]
"""The new number of each process that remains."""
Candidate = tuple[Bounds, Script]
Reduction = Callable[[Bounds, Script], Iterator[Candidate]]

MAX_LENGTH_FOR_PAIRS = 24
"""Pairs of events are removed only from scripts of at most this length."""


def remove_process(bounds: Bounds, script: Script) -> Iterator[Candidate]:
    """Remove one process, with its steps and the packets to it. The last process is tried first."""
    if bounds.processes > 2 and not bounds.groups:
        for removed in range(bounds.processes, 0, -1):
            yield _eliminate_process(bounds, script, removed)


def merge_processes(bounds: Bounds, script: Script) -> Iterator[Candidate]:
    """Merge two processes into one."""
    if bounds.processes > 2 and not bounds.groups:
        for removed, heir in permutations(range(bounds.processes, 0, -1), 2):
            yield _eliminate_process(bounds, script, removed, heir)


def remove_messages(bounds: Bounds, script: Script) -> Iterator[Candidate]:
    """Remove sends together with their receipts: half of the sends, then a quarter, and so on down to one."""
    sends = [intent.send_id for intent in script if isinstance(intent.event, SendEvent)]
    for removed in _chunks(sends):
        yield bounds, tuple(intent for intent in script if intent.send_id not in removed)


def keep_causal_past(bounds: Bounds, script: Script) -> Iterator[Candidate]:
    """Remove the events that cannot have influenced the last one."""
    senders = {intent.send_id: intent.event.process for intent in script if isinstance(intent.event, SendEvent)}
    processes = {process for intent in script[-1:] for process in _actors(intent.event)}  # whose earlier events count
    received: set[int | None] = set()
    kept = []
    for intent in reversed(script):
        if isinstance(intent.event, SendEvent) and intent.send_id in received:
            processes.add(intent.event.process)
        if not processes.issuperset(_actors(intent.event)):
            continue
        kept.append(intent)
        if intent.sender == senders.get(intent.send_id):
            received.add(intent.send_id)
        elif intent.sender is not None:  # a signal or a relayed packet may stem from any earlier event of its sender
            processes.add(intent.sender)
    yield bounds, tuple(reversed(kept))


def silence_sender(bounds: Bounds, script: Script) -> Iterator[Candidate]:
    """Remove all messages of one process."""
    sends = [(intent.event.process, intent.send_id) for intent in script if isinstance(intent.event, SendEvent)]
    for process in sorted({sender for sender, _ in sends}):
        removed = {send_id for sender, send_id in sends if sender == process}
        yield bounds, tuple(intent for intent in script if intent.send_id not in removed)


def remove_receipts(bounds: Bounds, script: Script) -> Iterator[Candidate]:
    """Remove receipts, but no send and not the last event: half of them, then a quarter, and so on down to one."""
    receipts = [index for index, intent in enumerate(script[:-1]) if isinstance(intent.event, ReceiveEvent)]
    for removed in (frozenset(receipts), *_chunks(receipts)):
        yield bounds, tuple(intent for index, intent in enumerate(script) if index not in removed)


def remove_events(bounds: Bounds, script: Script) -> Iterator[Candidate]:
    """Remove consecutive events: half of them, then a quarter, and so on down to one."""
    for removed in _chunks(range(len(script))):
        yield bounds, tuple(intent for index, intent in enumerate(script) if index not in removed)


def remove_referenced_event(bounds: Bounds, script: Script) -> Iterator[Candidate]:
    """Remove one event, and adjust later events of its process that refer to an earlier event by number.

    Models with semantic order use the number of the alternative to say on which event a step depends.
    """
    if any(_alternative(intent) for intent in script):
        yield from ((bounds, _remove_and_renumber(script, index)) for index in reversed(range(len(script))))


def remove_event_pairs(bounds: Bounds, script: Script) -> Iterator[Candidate]:
    """Remove any two events from a short script. Removing a send also removes its receipts."""
    if len(script) <= MAX_LENGTH_FOR_PAIRS:
        for pair in combinations(range(len(script)), 2):
            removed_sends = {script[index].send_id for index in pair if isinstance(script[index].event, SendEvent)}
            rest = (intent for index, intent in enumerate(script) if index not in pair)
            yield bounds, tuple(intent for intent in rest if intent.send_id not in removed_sends)


def merge_messages(bounds: Bounds, script: Script) -> Iterator[Candidate]:
    """Merge two messages of one sender into one, with the destinations of both, at the position of either send."""
    sends = {index: intent.event for index, intent in enumerate(script) if isinstance(intent.event, SendEvent)}
    for first, second in combinations(sends, 2):
        if sends[first].process == sends[second].process:
            merged = sends[first]._replace(dests=sends[first].dests | sends[second].dests)
            yield bounds, _absorb_send(_replace_event(script, first, merged), kept=first, removed=second)
            yield bounds, _absorb_send(_replace_event(script, second, merged), kept=second, removed=first)


def _absorb_send(script: Script, kept: int, removed: int) -> Script:
    """Remove the send at the index `removed`. Its receipts become receipts of the send at `kept`."""
    old_id, new_id = script[removed].send_id, script[kept].send_id
    rest = (*script[:removed], *script[removed + 1 :])
    return tuple(intent._replace(send_id=new_id) if intent.send_id == old_id else intent for intent in rest)


def remove_destination(bounds: Bounds, script: Script) -> Iterator[Candidate]:
    """Remove one destination from one message."""
    for index, intent in enumerate(script):
        event = intent.event
        if isinstance(event, SendEvent) and len(event.dests) > 1:
            for d in sorted(event.dests, reverse=True):
                yield bounds, _replace_event(script, index, event._replace(dests=event.dests - {d}))


def lower_alternative(bounds: Bounds, script: Script) -> Iterator[Candidate]:
    """Let one event take the model's first alternative, or the alternative before its current one."""
    for index, intent in enumerate(script):
        if current := _alternative(intent):
            for alternative in sorted({0, current - 1}):
                yield bounds, _replace_event(script, index, _set_alternative(intent.event, alternative))


REDUCTIONS: tuple[Reduction, ...] = (
    remove_messages,
    remove_events,
    remove_process,
    merge_processes,
    remove_destination,
    merge_messages,
    remove_event_pairs,
    remove_referenced_event,
    lower_alternative,
)
"""The reductions, in the order in which they are tried. Each yields smaller candidates."""
LONG_RUN_REDUCTIONS = (
    keep_causal_past, remove_process, silence_sender, remove_messages, remove_receipts, *REDUCTIONS[1:]
)  # fmt: skip
"""Those for runs of many processes or sends. A counter that wraps needs all its sends, but few receipts."""


def renumber_processes(bounds: Bounds, script: Script) -> Candidate:
    """Renumber the processes in the order of their first steps; then come those only addressed, then the rest."""
    acting = [p for intent in script for p in _actors(intent.event)]
    addressed = [p for intent in script if isinstance(intent.event, SendEvent) for p in sorted(intent.event.dests)]
    order = dict.fromkeys((*acting, *addressed, *range(1, bounds.processes + 1)))
    mapping = {p: number for number, p in enumerate(order, 1)}
    return bounds, tuple(_map_processes(intent, mapping) for intent in script)


def _replace_event(script: Script, index: int, event: Event) -> Script:
    return (*script[:index], script[index]._replace(event=event), *script[index + 1 :])


def _alternative(intent: Intent) -> int:
    """Return which of the model's nondeterministic alternatives the event takes, counting from 0."""
    return 0 if isinstance(intent.event, FaultEvent) else intent.event.alternative


def _set_alternative(event: Event, alternative: int) -> Event:
    return event if isinstance(event, FaultEvent) else event._replace(alternative=alternative)


def _actors(event: Event) -> list[int]:
    return [] if isinstance(event, JointEvent) else [event.process]


def _eliminate_process(bounds: Bounds, script: Script, removed: int, heir: int | None = None) -> Candidate:
    """Drop process `removed` and close the gap in the numbers. If `heir` is given, it takes over the steps."""
    remaining = [p for p in range(1, bounds.processes + 1) if p != removed]
    mapping = {p: number for number, p in enumerate(remaining, 1)}
    if heir is not None:
        mapping[removed] = mapping[heir]
    # A send is lost with its sender, or with all its destinations. Merging never makes it self-addressed.
    sends = {intent.send_id: intent.event for intent in script if isinstance(intent.event, SendEvent)}
    lost = {id for id, send in sends.items() if send.process not in mapping or not _map_destinations(send, mapping)}
    gone = {removed} - mapping.keys()
    survivors = (i for i in script if i.send_id not in lost and gone.isdisjoint([*_actors(i.event), i.sender]))
    return replace(bounds, processes=len(remaining)), tuple(_map_processes(intent, mapping) for intent in survivors)


def _map_destinations(event: SendEvent, mapping: Renumbering) -> frozenset[int]:
    own = {mapping[event.process]} if event.process in event.dests else set()
    others = {mapping[d] for d in event.dests if d in mapping} - {mapping[event.process]}
    return frozenset(own | others)


def _map_processes(intent: Intent, mapping: Renumbering) -> Intent:
    event = intent.event
    if isinstance(event, SendEvent):
        event = event._replace(process=mapping[event.process], dests=_map_destinations(event, mapping))
    elif not isinstance(event, JointEvent):
        event = event._replace(process=mapping[event.process])
    return intent._replace(event=event, sender=None if intent.sender is None else mapping[intent.sender])


def _remove_and_renumber(script: Script, index: int) -> Script:
    """Remove the event at `index`, and decrement its process's later references to it or to events after it."""
    actors = _actors(script[index].event)
    event_number = 1 + sum(_actors(intent.event) == actors for intent in script[:index])  # among those of its process
    later = []
    for intent in script[index + 1 :]:
        chosen = _alternative(intent)
        must_shift = _actors(intent.event) == actors and chosen >= event_number
        later.append(intent._replace(event=_set_alternative(intent.event, chosen - 1)) if must_shift else intent)
    return (*script[:index], *later)


def _chunks[T](items: Sequence[T]) -> Iterator[frozenset[T]]:
    """Yield groups of consecutive items, from the end: halves, then quarters, and so on down to single items."""
    size = (len(items) + 1) // 2
    while size:
        for end in range(len(items), 0, -size):
            yield frozenset(items[max(0, end - size) : end])
        size = 0 if size == 1 else (size + 1) // 2
