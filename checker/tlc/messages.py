"""Recognises messages in the states of a TLA+ run.

A *channel* is a part of a variable that holds messages: a set, bag or sequence, or one for each process or pair of
processes. A message is sent in the step that adds it, and received in the step that removes it. Its sender and receiver
come from its fields, or from the indices of its queue. In a queue for each receiver, a message without a sender field
is from the one process whose variables change in the step. Whatever does not fit gets no arrow.
"""

from __future__ import annotations

import re
from collections import Counter, defaultdict, deque
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from functools import lru_cache
from itertools import pairwise
from typing import NamedTuple

from precede.checker.support.errors import UsageError
from .tla_trace import MessageHints, State, TlaTrace, changed_variables
from .values import Function, Value, format_value, is_record, list_pairs, natural_order

SENDER_FIELDS = ("from", "src", "source", "sender", "snd", "sndr", "frm", "origin", "orig")
RECEIVER_FIELDS = ("to", "dst", "dest", "destination", "receiver", "rcv", "rcvr", "recv", "recipient", "target")
KIND_FIELDS = ("type", "kind", "tag", "op", "cmd", "text", "name")
DECORATED = "(?:m|msg)?(?:{})(?:s|id|node|proc|process|pid|addr)?"
CHANNEL_NAME = re.compile(r"(?i:chan|msg|messag|inbox|mail|network|queue|link|wire|transit|packet)|(?<![a-z])(?i:net)")
STORE_NAME = re.compile(r"(?i:log|stack|hist|ledger|journal)")
WORD_START = r"(?:(?<![A-Za-z])|(?=[A-Z][a-z]))(?i:{})"
"""Matches at the start of a word of a name in camel case or with underscores."""
LOSS_NAME = re.compile(WORD_START.format("lose|loss|lost|drop|discard|crash|restart|reboot|disconnect|partition"))
FAULT_NAME = re.compile(WORD_START.format("fail|fault|kill|reset|timeout|expire|clear|purge|omit"))
RECEIPT_NAME = re.compile(WORD_START.format("recv|rcv|receive(?!r)|handle|deliver|on(?-i:[A-Z_])"))
DUPLICATION_NAME = re.compile(WORD_START.format("dup"))
NO_MESSAGES = "none"
EACH = "*"
MAX_FIELDS = 30
MAX_PROCESSES = 60
MAX_COPIES = 20_000
MAX_LABEL = 32
MAX_PART = 24
MAX_SEARCHED = 200
"""The most candidates that a search among the messages tries, so that none grows quadratically."""


@dataclass(eq=False)
class Copy:
    """A message on its way to one process. It is `sent` in a step (0: it is in the initial state), and received or
    `lost` in the step `ended`. The copies of a multicast share the number `message`. A duplicate has its `original`."""

    sender: str
    receiver: str
    content: Value
    sent: int
    ended: int | None = None
    lost: bool = False
    original: Copy | None = None
    message: int = 0
    label: str = ""


class Overtaking(NamedTuple):
    """A process received `early`, although it had not received `late`, which was sent causally before."""

    early: Copy
    late: Copy

    def __str__(self) -> str:
        return f"{self.early.label} overtakes {self.late.label} at {self.early.receiver}"


@dataclass
class Messages:
    """The messages of a run, in the order of sending, and for each step the processes that take part in it."""

    variables: list[str]
    processes: list[str]
    copies: list[Copy]
    actors: list[list[str]]
    overtaking: Overtaking | None
    notes: list[str]
    sent_in: dict[int, list[Copy]] = field(default_factory=lambda: defaultdict(list))
    ended_in: dict[int | None, list[Copy]] = field(default_factory=lambda: defaultdict(list))

    def __post_init__(self) -> None:
        for copy in self.copies:
            self.sent_in[copy.sent].append(copy)
            self.ended_in[copy.ended].append(copy)

    def describe_step(self, step: int) -> str:
        """Say what happens to messages in a step, counted from 1; "" if nothing does."""
        parts = [
            f"{copy.label} to {copy.receiver} is dropped" if copy.lost else f"{copy.receiver} receives {copy.label}"
            for copy in self.ended_in[step]
        ]
        multicasts = defaultdict(list)
        for copy in self.sent_in[step]:
            if copy.original:
                parts.append(f"{copy.label} to {copy.receiver} is duplicated")
            else:
                multicasts[copy.sender, copy.label].append(copy.receiver)
        parts += [f"{sender} sends {label} to {', '.join(to)}" for (sender, label), to in multicasts.items()]
        return "; ".join(parts)


class _Envelope(NamedTuple):
    """A message in a channel. The sender is None if only the step that adds the message tells."""

    sender: str | None
    receiver: str
    content: Value


@dataclass
class _Channel:
    """The messages in one channel. `has_fields` says that they name both ends themselves, and `is_shared` that a
    process takes from a queue that is not its own, as from that of a lock."""

    path: tuple[str, ...]
    copies: list[Copy] = field(default_factory=list)
    processes: set[str] = field(default_factory=set)
    has_fields: bool = True
    is_queue: bool = False
    is_shared: bool = False
    skipped: int = 0

    @property
    def name(self) -> str:
        return ".".join(part for part in self.path if part != EACH)

    @property
    def evidence(self) -> tuple[bool, bool, bool]:
        """Whether it has the name of a channel, a message leaves it, and its messages name both ends."""
        return bool(CHANNEL_NAME.search(self.name)), any(copy.ended for copy in self.copies), self.has_fields

    @property
    def is_plausible(self) -> bool:
        """Whether it is a channel rather than, say, a log of each process."""
        is_named, is_consumed, has_fields = self.evidence
        if has_fields:
            return is_named or is_consumed or EACH not in self.path
        is_inbox = is_consumed and self.is_queue and not STORE_NAME.search(self.name)
        return (is_named or is_inbox) and not self.is_shared


def find_messages(trace: TlaTrace) -> Messages | None:
    """Return the messages of a run, or None if none between two processes can be recognised."""
    hints, found = trace.hints, []
    if hints.variable == NO_MESSAGES:
        return None
    wanted = None if hints.variable is None else [name.strip() for name in hints.variable.split(",")]
    for variable, value in trace.states[0].items():
        for path in _list_paths((variable,), value):
            if wanted is None or variable in wanted or _Channel(path).name in wanted:
                channel = _follow_channel(trace, path)
                if channel and (wanted or channel.is_plausible):
                    found.append(channel)
    channels = _select_channels(found, takes_all=wanted is not None)
    copies = sorted((copy for channel in channels for copy in channel.copies), key=lambda copy: copy.sent)
    processes = sorted({name for channel in channels for name in channel.processes}, key=natural_order)
    if not copies or len(processes) > MAX_PROCESSES:
        return None
    _name_messages(copies)
    notes = [
        f"no message leaves {one.name} in this run, so the states show no receipt"
        for one in channels
        if not one.evidence[1]
    ]
    notes += [
        f"{one.skipped} without a known sender or receiver in {one.name}: not drawn" for one in channels if one.skipped
    ]
    messages = Messages([one.name for one in channels], processes, copies, [], None, notes)
    for step in range(1, len(trace.states)):
        actors = {copy.receiver for copy in messages.ended_in[step] if not copy.lost}
        actors |= {copy.sender for copy in messages.sent_in[step] if not copy.original}
        if not messages.ended_in[step] and not messages.sent_in[step]:
            actors = {_find_actor(trace, step, set(processes), {one.path[0] for one in channels})} & set(processes)
        messages.actors.append(sorted(actors, key=natural_order))
    messages.overtaking = _find_overtaking(messages)
    return messages


def require_usable_hints(trace: TlaTrace) -> None:
    """Raise UsageError if the trace has hints, but they select no message."""
    if any(trace.hints) and trace.hints.variable != NO_MESSAGES and find_messages(trace) is None:
        flags = zip(("--messages", "--sender", "--receiver"), trace.hints, strict=True)
        given = " ".join(f"{flag} {value}" for flag, value in flags if value)
        raise UsageError(
            f"{given}: this selects no message between two processes; the variables are {', '.join(trace.states[0])}, "
            "and --sender and --receiver take a field, a position in a tuple, or index1 or index2 of a queue"
        )


def _list_paths(path: tuple[str, ...], value: Value) -> Iterator[tuple[str, ...]]:
    """Yield the paths at which a value may have channels: through fields, and through all entries of a function."""
    if isinstance(value, frozenset | tuple | Function):
        yield path
    pairs = list_pairs(value) if len(path) < 4 else []
    if pairs and path.count(EACH) < 2:
        yield from _list_paths((*path, EACH), pairs[0][1])
    if is_record(value) and len(path) - path.count(EACH) < 2:
        for name, part in pairs[:MAX_FIELDS]:
            yield from _list_paths((*path, name), part)


def _find_containers(
    value: Value, path: Sequence[str], indices: tuple[Value, ...] = ()
) -> dict[tuple[Value, ...], Value]:
    """Return the values at a path, by their indices. Raises LookupError if the value has another shape."""
    if not path:
        return {indices: value}
    if not isinstance(value, tuple | Function):
        raise LookupError
    pairs = dict(value.pairs if isinstance(value, Function) else enumerate(value, 1))
    if path[0] != EACH:
        return _find_containers(pairs[path[0]], path[1:], indices)
    containers = {}
    for key, part in pairs.items():
        keys = key if isinstance(key, tuple) and len(key) == 2 else (key,)
        containers.update(_find_containers(part, path[1:], (*indices, *keys)))
    return containers


def _count_members(container: Value) -> Counter[Value]:
    """Return the members of a set, sequence or bag. Raises LookupError for any other value."""
    if isinstance(container, frozenset | tuple):
        return Counter(container)
    pairs = container.pairs if isinstance(container, Function) else ()
    if not pairs or not all(isinstance(key, Function | tuple) and type(count) is int for key, count in pairs):
        raise LookupError
    return +Counter(dict(pairs))


def _list_differences(
    states: Sequence[State], channel: _Channel
) -> Iterator[tuple[int, tuple[Value, ...], Value, int]]:
    """Yield (step, indices, member, how many more of it there are). Raises LookupError if the path is no channel."""
    variable, *path = channel.path
    before: dict[tuple[Value, ...], Value] = {}
    is_resized = False
    for step, (previous, state) in enumerate(pairwise([{}, *states])):
        if previous.get(variable) is state[variable]:
            continue
        after = _find_containers(state[variable], path)
        if step and before.keys() != after.keys():
            raise LookupError
        for indices, new in after.items():
            old = before.get(indices, ())
            if old != new:
                is_sequence = isinstance(new, tuple) and isinstance(old, tuple)
                is_resized |= not is_sequence or (step > 0 and len(old) != len(new))
                channel.is_queue |= is_sequence
                counts = _count_members(new)
                counts.subtract(_count_members(old))
                yield from ((step, indices, member, count) for member, count in counts.items() if count)
        channel.processes.update(name_of(index) for indices in ([] if step else after) for index in indices)
        before = after
    if not is_resized:  # an array, not a queue
        raise LookupError


def _follow_channel(trace: TlaTrace, path: tuple[str, ...]) -> _Channel | None:
    """Return the messages at a path; None if there is none from one process to another."""
    channel = _Channel(path)
    try:
        differences = list(_list_differences(trace.states, channel))
    except LookupError:
        return None
    if sum(abs(count) for *_, count in differences) > 2 * MAX_COPIES:
        return None
    is_reversed = _is_receiver_first(trace, channel, differences)
    steps: dict[int, Counter[_Envelope]] = defaultdict(Counter)
    for step, indices, member, count in differences:
        envelopes, has_fields = _address(member, indices, is_reversed, trace.hints)
        channel.has_fields &= has_fields or not envelopes
        channel.skipped += not envelopes and count > 0
        for envelope in envelopes:
            steps[step][envelope] += count
    if channel.has_fields:
        channel.processes.clear()  # the indices may be anything
    in_transit: dict[_Envelope, deque[Copy]] = defaultdict(deque)
    for step, counts in steps.items():
        if len(channel.copies) + (+counts).total() > MAX_COPIES:
            return None
        _take_step(trace, channel, step, counts, in_transit)
    channel.processes.update(name for copy in channel.copies for name in (copy.sender, copy.receiver))
    return channel if any(copy.sender != copy.receiver for copy in channel.copies) else None


def _take_step(
    trace: TlaTrace, channel: _Channel, step: int, counts: Counter[_Envelope], in_transit: dict[_Envelope, deque[Copy]]
) -> None:
    """Record the copies that a step removes from the channel and adds to it."""
    action = trace.actions[step - 1].name.partition("(")[0] if step else ""
    removed, added = (sorted(side.elements(), key=_envelope_order) for side in (-counts, +counts))
    changed = changed_variables(trace.states[step - 1], trace.states[step]) if step else []
    is_network_step = changed == [channel.path[0]]
    ended = []
    for envelope in removed:
        rewritten = next((new for new in added[:MAX_SEARCHED] if _is_rewritten(envelope, new)), None)
        if in_transit[envelope] and rewritten:
            added.remove(rewritten)
            in_transit[rewritten].append(in_transit[envelope].popleft())
            continue
        ended.append(envelope)
        if in_transit[envelope]:
            copy = in_transit[envelope].popleft()
            copy.ended, copy.lost = step, _is_loss(trace, step, channel, copy.receiver)
            if not copy.lost and not channel.has_fields and "pc" in changed:
                channel.is_shared |= _find_actor(trace, step, set(), set(changed) - {"pc"}) not in ("", copy.receiver)
    actor = None
    if step and any(envelope.sender is None for envelope in added):
        receivers = {envelope.receiver for envelope in ended}
        actor = (
            receivers.pop() if len(receivers) == 1 else _find_actor(trace, step, channel.processes, {channel.path[0]})
        )
    for envelope in added:
        waiting = in_transit[envelope]
        original = waiting[0] if waiting and is_network_step and DUPLICATION_NAME.search(action) else None
        sender = original.sender if original else envelope.sender or actor
        if sender:
            waiting.append(Copy(sender, envelope.receiver, envelope.content, step, original=original))
            channel.copies.append(waiting[-1])
        else:
            channel.skipped += 1


def _is_loss(trace: TlaTrace, step: int, channel: _Channel, receiver: str) -> bool:
    """Return whether a step that removes a message drops it, judging by the action's name and by who acts."""
    action = trace.actions[step - 1].name.partition("(")[0]
    if RECEIPT_NAME.match(action):
        return False
    if LOSS_NAME.search(action):
        return True
    is_fault = bool(FAULT_NAME.search(action)) and not RECEIPT_NAME.search(action)
    return is_fault and _find_actor(trace, step, {receiver}, {channel.path[0]}) != receiver


def _envelope_order(envelope: _Envelope) -> str:
    return natural_order(f"{envelope.sender} {envelope.receiver} {format_value(envelope.content)}")


def _is_rewritten(old: _Envelope, new: _Envelope) -> bool:
    """Return whether `new` is `old` with another value in a field, such as its age, rather than another message."""
    if old[:2] != new[:2] or old.sender in (None, old.receiver) or not is_record(old.content):
        return False
    return is_record(new.content) and len(old.content.pairs ^ new.content.pairs) == 2


def _is_receiver_first(
    trace: TlaTrace, channel: _Channel, differences: Sequence[tuple[int, tuple[Value, ...], Value, int]]
) -> bool:
    """Return whether queue [a][b] leads from b to a, judging by the process that acts when the queue changes."""
    votes = 0
    for step, indices, _, count in [one for one in differences if one[0] and len(one[1]) == 2][:MAX_SEARCHED]:
        actor = _find_actor(trace, step, channel.processes, {channel.path[0]})
        votes += count * ((actor == name_of(indices[1])) - (actor == name_of(indices[0])))
    return votes > 0


def _address(
    member: Value, indices: tuple[Value, ...], is_reversed: bool, hints: MessageHints
) -> tuple[list[_Envelope], bool]:
    """Return an envelope for each receiver of a message, and whether its own fields name both ends."""
    fields = {str(name): part for name, part in list_pairs(member)} if is_record(member) or any(hints[1:]) else {}
    known = {f"index{number}": index for number, index in enumerate(indices, 1)} | fields
    sender_key = hints.sender or _find_field(tuple(fields), SENDER_FIELDS)
    receiver_key = hints.receiver or _find_field(tuple(fields), RECEIVER_FIELDS)
    if any(key and key not in known for key in (sender_key, receiver_key)):
        return [], False
    sender, receiver = (known[key] if key else None for key in (sender_key, receiver_key))
    has_fields = sender_key in fields and receiver_key in fields
    others = [index for index in indices if index != (receiver if sender is None else sender)]
    if sender is None and receiver is None and len(indices) == 2:
        sender, receiver = indices[::-1] if is_reversed else indices
    elif receiver is None and 1 <= len(indices) <= 2:
        receiver = (others or indices)[-1]
    elif sender is None and others and len(indices) <= 2:
        sender = others[0]
    if receiver is None or isinstance(sender, frozenset):
        return [], False
    ends = {sender_key, receiver_key}
    content = member
    if is_record(member):
        content = Function(frozenset(pair for pair in member.pairs if pair[0] not in ends))
    elif fields:
        content = tuple(part for name, part in fields.items() if name not in ends)
    receivers = receiver if isinstance(receiver, frozenset) else [receiver]
    return [
        _Envelope(None if sender is None else name_of(sender), name_of(to), content) for to in receivers
    ], has_fields


@lru_cache(maxsize=256)
def _find_field(fields: tuple[str, ...], names: tuple[str, ...]) -> str | None:
    """Return the field with the first of these names, which may be decorated as in mdest, from_id or srcNode."""
    plain = {name.lower().replace("_", ""): name for name in fields}
    return next((plain[key] for name in names for key in plain if re.fullmatch(DECORATED.format(name), key)), None)


def _find_actor(trace: TlaTrace, step: int, processes: set[str], channels: set[str]) -> str:
    """Return the one process whose entries change in the variables indexed by processes, or else the one that is an
    argument of the action; "" if there is none. PlusCal's `pc` counts first."""
    before, after = trace.states[step - 1 : step + 1]
    actors: set[str] = set()
    for variable in changed_variables(before, after):
        old, new = ({name_of(key): part for key, part in list_pairs(state.get(variable))} for state in (before, after))
        is_indexed = variable == "pc" or processes <= new.keys() or new.keys() <= processes
        if variable not in channels and is_indexed and old.keys() == new.keys():
            changed = {name for name in new if old[name] != new[name]}
            if variable == "pc" and len(changed) == 1:
                return changed.pop()
            actors |= changed
    if not actors:
        arguments = trace.actions[step - 1].name.partition("(")[2].removesuffix(")").split(",")
        actors = {argument.strip(' "') for argument in arguments if len(arguments) == 1} & processes
    return actors.pop() if len(actors) == 1 else ""


def _select_channels(found: Sequence[_Channel], takes_all: bool) -> list[_Channel]:
    """Return the likeliest channel, and the others that carry different messages, as with requests and replies."""
    chosen: list[_Channel] = []
    seen: set[tuple[str, str, Value]] = set()
    for channel in sorted(found, key=lambda one: (sum(one.evidence), one.evidence, len(one.copies)), reverse=True):
        contents = {(copy.sender, copy.receiver, copy.content) for copy in channel.copies}
        overlaps = any(_is_inside(one.name, channel.name) or _is_inside(channel.name, one.name) for one in chosen)
        is_likely = takes_all or (sum(channel.evidence) >= 2 and not contents & seen)
        if not chosen or (is_likely and not overlaps):
            chosen.append(channel)
            seen |= contents
    return chosen


def _is_inside(inner: str, outer: str) -> bool:
    return f"{inner}.".startswith(f"{outer}.")


def name_of(value: Value) -> str:
    """Return a value as a name in a diagram: a string without its quotes."""
    return value if isinstance(value, str) and value else format_value(value)


def _name_messages(copies: Sequence[Copy]) -> None:
    """Number and label the messages. Equal copies that one process sends in one step are one message."""
    numbers: dict[tuple[int, str, Value], int] = {}
    for copy in copies:
        if copy.original:
            copy.message, copy.label = copy.original.message, copy.original.label
            continue
        copy.message = numbers.setdefault((copy.sent, copy.sender, copy.content), len(numbers) + 1)
        label = _format_content(copy.content) or f"m{copy.message}"
        copy.label = label if len(label) <= MAX_LABEL else f"{label[: MAX_LABEL - 3]}..."


def _format_content(content: Value) -> str:
    """Format a message without its addresses: its kind, then the other short values in brackets."""
    if not isinstance(content, tuple | Function):
        return name_of(content)
    fields = {str(name): text for name, part in list_pairs(content) if len(text := name_of(part)) <= MAX_PART}
    kind = _find_field(tuple(fields), KIND_FIELDS) or (next(iter(fields)) if len(fields) == 1 else None)
    rest = ",".join(text for name, text in fields.items() if name != kind)
    return (fields[kind] if kind else "") + (f"({rest})" if rest else "")


def _find_overtaking(messages: Messages) -> Overtaking | None:
    """Return the last receipt at which a causally earlier message to the same process is still on its way."""
    latest: dict[str, dict[str, int]] = defaultdict(dict)  # for each process, the last send of each that it knows of
    pasts: dict[int, dict[str, int]] = {}
    receipts = []
    for step in range(len(messages.actors) + 1):
        for copy in messages.ended_in[step]:
            if not copy.lost:
                receipts.append(copy)
                known = latest[copy.receiver]
                known.update({name: max(sent, known.get(name, 0)) for name, sent in pasts[copy.message].items()})
        for copy in messages.sent_in[step]:
            if not copy.original:
                latest[copy.sender][copy.sender] = step
                pasts[copy.message] = dict(latest[copy.sender])
    for early in reversed(receipts[-MAX_SEARCHED:]):
        for late in messages.copies:
            is_pending = late.ended is None or (late.ended > (early.ended or 0) and not late.lost)
            is_earlier = 0 < late.sent < early.sent and late.sent <= pasts[early.message].get(late.sender, 0)
            if late.receiver == early.receiver and is_pending and is_earlier and not late.original:
                return Overtaking(early, late)
    return None
