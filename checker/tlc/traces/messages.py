"""Recognises the messages of a TLA+ run, names them, and finds one that overtakes another; or says why there are none.

`find_messages` turns a list of states into processes and arrows, so that it can be drawn as a space-time diagram.
`message_channels` guesses which variables hold messages, and `message_transit` follows each through the run.
"""

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from precede.checker.support.errors import UsageError
from precede.checker.support.progress import counted, join_with_and
from ..common.values import Value, is_record, list_pairs, natural_order
from .action_names import name_action
from .message_addresses import name_of
from .message_channels import MAX_COPIES, ChannelSearch
from .message_containers import MESSAGE_NAME, Container
from .message_labels import format_label, split_kind
from .message_transit import ANYONE, MAX_SEARCHED, Copy, Fate, Transit
from .step_actors import OTHERS, Actors
from .tla_trace import TlaTrace

NO_MESSAGES = "none"
MAX_PROCESSES = 60
MAX_LISTED = 6


class Overtaking(NamedTuple):
    """A process received `early`, although it had not received `late`, which was sent causally before."""

    early: Copy
    late: Copy

    def __str__(self) -> str:
        return f"{self.early.label} overtakes {self.late.label} at {self.early.receiver}"


@dataclass
class Messages:
    """The messages of a run, in the order of sending. `variables` hold them, and `processes` exchange them.

    Each of the `copies` is an arrow. The `unread` messages have none, since they name no receiver and no other process
    reads them. `sent_in` and `ended_in` have both kinds, by step. `actors[step - 1]` are the processes that take part
    in a step. `notes` tell the reader what the diagram cannot show.
    """

    variables: list[str]
    processes: list[str]
    copies: list[Copy]
    unread: list[Copy]
    actors: list[list[str]] = field(default_factory=list)
    overtaking: Overtaking | None = None
    notes: list[str] = field(default_factory=list)
    guess: str = ""
    """The note that names the channels whose senders and receivers are guessed, if there are any."""
    sent_in: dict[int, list[Copy]] = field(default_factory=lambda: defaultdict(list))
    ended_in: dict[int | None, list[Copy]] = field(default_factory=lambda: defaultdict(list))
    _remarks: dict[int | None, list[str]] = field(default_factory=lambda: defaultdict(list))

    def __post_init__(self) -> None:
        for copy in (*self.copies, *self.unread):
            self.sent_in[copy.sent].append(copy)
            self.ended_in[copy.ended].append(copy)
            if copy.peeked:
                self._remarks[copy.peeked].append(f"{copy.receiver} reads {copy.label}, which stays (inferred)")
            if copy.removed:
                self._remarks[copy.removed].append(f"{_name_copy(copy)}, read in step {copy.ended}, is removed")

    def describe_step(self, step: int) -> str:
        """Say what happens to messages in a step, counted from 1; "" if nothing does."""
        parts = []
        receipts = defaultdict(list)
        for copy in self.ended_in[step]:
            if copy.lost:
                parts.append(f"{_name_copy(copy)} is {'gone' if copy.inferred else 'dropped'}")
            else:
                receipts[copy.receiver, copy.inferred].append(copy.label)
        parts += [
            f"{receiver} receives {', '.join(labels)}{' (inferred)' if inferred else ''}"
            for (receiver, inferred), labels in receipts.items()
        ]
        parts += self._remarks[step]
        multicasts = defaultdict(list)
        for copy in self.sent_in[step]:
            if copy.original:
                parts.append(f"{_name_copy(copy)} is duplicated{' or sent again' if copy.may_be_resent else ''}")
            else:
                multicasts[copy.sender, copy.label].append(copy.receiver)
        for (sender, label), receivers in multicasts.items():
            named = ", ".join(sorted(filter(None, receivers), key=natural_order))
            parts.append(f"{sender} sends {label}" + (f" to {named}" if named else ""))
        return "; ".join(parts)


def _name_copy(copy: Copy) -> str:
    return copy.label if copy.receiver == ANYONE else f"{copy.label} to {copy.receiver}"


def find_messages(trace: TlaTrace) -> Messages | None:
    """Return the messages of a run, or None if none between two processes can be recognised.

    The processes of a PlusCal algorithm need no guess, so they are there even without a message.
    """
    if trace.hints.variable == NO_MESSAGES:
        return None
    messages = _follow_messages(trace)
    if messages or not 1 < len(trace.processes) <= MAX_PROCESSES:
        return messages
    actors = Actors(trace, (), set())
    step_actors = []
    for step in range(1, len(trace.states)):
        actor = actors.by_state(step)
        step_actors.append([name for name in trace.processes if name == actor])
    return Messages([], list(trace.processes), [], [], step_actors)


def _follow_messages(trace: TlaTrace) -> Messages | None:
    transit = ChannelSearch(trace).follow_likely_channels()
    if transit is None:
        return None
    everything = sorted(transit.copies, key=lambda copy: copy.sent)
    copies = [copy for copy in everything if copy.receiver != ANYONE]
    processes = _list_processes(transit)
    if not copies or len(processes) > MAX_PROCESSES:
        return None
    _name_messages(everything)
    read = {copy.message for copy in copies}
    unread = [copy for copy in everything if copy.receiver == ANYONE and (copy.message not in read or copy.original)]
    messages = Messages([channel.container.name for channel in transit.channels], processes, copies, unread)
    messages.actors = [_list_actors(messages, step, transit) for step in range(1, len(trace.states))]
    messages.guess = _describe_guess(transit, messages)
    messages.notes = [*_list_notes(transit, messages), *filter(None, [messages.guess])]
    messages.overtaking = _find_overtaking(messages, transit)
    return messages


def explain_no_diagram(trace: TlaTrace) -> str:
    """Return why `find_messages` finds nothing in a run, and which option would help."""
    if trace.hints.variable == NO_MESSAGES:
        return "--messages none was given"
    search = ChannelSearch(trace)
    if search.too_large:
        return (
            f"{search.too_large[0].name} has over {MAX_COPIES:,} messages; --messages VARIABLE names another variable"
        )
    transit = search.follow_likely_channels()
    if transit and len(_list_processes(transit)) > MAX_PROCESSES:
        return f"the messages name over {MAX_PROCESSES} processes; --sender and --receiver name other fields"
    # A channel that is in use, if only by processes that write to themselves, says more than a possible log.
    if search.unsupported and not any(one.signs.is_named and one.signs.is_taken for one in search.candidates):
        name = search.unsupported[0].name
        return (
            f"no other process removes or reads a member of {name} in this run, so it may be a log; "
            f"if it holds messages, give --messages {name}"
        )
    advice = "--sender FIELD and --receiver FIELD name their ends"
    for candidate in search.candidates:
        name = candidate.channel.container.name
        if any(copy.receiver != ANYONE for copy in candidate.copies):
            return f"each message in {name} goes from a process to itself; {advice}"
        if {copy.sender for copy in candidate.copies} == {OTHERS}:
            return (
                f"no variable is a function of processes, so it is unknown who sends the messages in {name}; {advice}"
            )
        if _is_probed(trace):
            return f"the messages in {name} name no receiver, and no other process reads one in this run; {advice}"
        return (
            f"the messages in {name} name no receiver, and the states do not show who reads them; "
            "give --receiver FIELD, or let `precede tlc` on the specification find the readers"
        )
    return _explain_no_channel(trace, search)


def _explain_no_channel(trace: TlaTrace, search: ChannelSearch) -> str:
    """Like `explain_no_diagram`, if no container is even a candidate. The advice names the likeliest one."""

    def changes_members(container: Container) -> bool:
        return any(difference.step for difference in container.differences)  # step 0 gives the initial members

    def varies(variable: str) -> bool:
        return any(state[variable] != trace.states[0][variable] for state in trace.states)

    changing = list(filter(changes_members, search.containers))
    named = [name for name in trace.states[0] if MESSAGE_NAME.search(name)]
    varying = list(filter(varies, named))
    if named and not varying and not trace.hints.variable:
        return f"{named[0]} does not change in this run, so no message is sent; --messages names another variable"
    likely = [one for one in changing if one.is_named or one.has_compound_members]
    if likely:
        container = max(likely, key=lambda one: (one.is_named, not one.is_store))
        example = container.differences[0].member.value
        fields = [str(name) for name, _ in list_pairs(example)][:MAX_LISTED]
        choices = f" (its {'fields' if is_record(example) else 'positions'}: {', '.join(fields)})" if fields else ""
        return (
            f"no sender and receiver are known for the members of {container.name}; if they are messages, give "
            f"--messages {container.name} --sender FIELD --receiver FIELD{choices}"
        )
    if varying:
        return f"{varying[0]} is no set, bag or sequence of messages; --messages names another variable"
    if changing:
        names = join_with_and([one.name for one in changing[:MAX_LISTED]])
        return f"nothing suggests messages in {names}; --messages VARIABLE names the variable that has them"
    return "no set, bag or sequence gains or loses a member in this run, so --messages has nothing to select"


def require_usable_hints(trace: TlaTrace) -> None:
    """Raise UsageError if the trace has hints, but they select no message."""
    if any(trace.hints) and trace.hints.variable != NO_MESSAGES and _follow_messages(trace) is None:
        flags = zip(("--messages", "--sender", "--receiver"), trace.hints, strict=True)
        given = " ".join(f"{flag} {value}" for flag, value in flags if value)
        raise UsageError(
            f"{given}: this selects no message between two processes; the variables are {', '.join(trace.states[0])}, "
            "and --sender and --receiver take a field such as from or msg.from, a position in a tuple, "
            "or index1 or index2 of a queue"
        )


def _is_probed(trace: TlaTrace) -> bool:
    """Return whether TLC has said for each step which messages it needs."""
    return sum(details.needed is not None for details in trace.details.values()) == len(trace.actions)


def _list_processes(transit: Transit) -> list[str]:
    """Return the processes that send or receive, and the idle ones: of PlusCal, or indices such as in `inbox[p]`."""
    names = {name for copy in transit.copies for name in (copy.sender, copy.receiver)} - {ANYONE}
    for channel in transit.channels:
        indices = {name_of(index) for index in channel.container.indices}
        envelopes = (envelope for envelopes in channel.envelopes.values() for envelope in envelopes)
        if not channel.has_fields and all(envelope.receiver in indices for envelope in envelopes):
            names |= indices
    if len(names.union(transit.trace.processes)) <= MAX_PROCESSES:
        names.update(transit.trace.processes)
    return sorted(names, key=natural_order)


def _describe_guess(transit: Transit, messages: Messages) -> str:
    """Return a warning if the ends of the messages are guessed, with the options that help."""
    hints, drawn = transit.trace.hints, {copy.channel for copy in messages.copies}
    guessed = [one.container for one in transit.channels if not one.has_fields and not one.has_parties]
    guessed = [container for container in guessed if container.name in drawn]
    if not guessed and not any(hints) and _may_be_data(transit, messages):
        return (
            f"it is a guess that the ends of the messages in {join_with_and(sorted(drawn))} are processes: "
            "--sender and --receiver name other fields, and --messages none draws no diagram"
        )
    if not guessed or (hints.sender and hints.receiver):
        return ""
    form = "a field, a position, index1 or index2" if any(one.indices for one in guessed) else "a field or a position"
    names = join_with_and([container.name for container in guessed])
    return f"the direction of the messages in {names} is a guess: --sender and --receiver ({form}) correct it"


def _may_be_data(transit: Transit, messages: Messages) -> bool:
    """Return whether only the names of fields suggest the processes: `from` and `to` may as well be accounts."""
    if any(one.has_parties or one.container.indices for one in transit.channels):
        return False
    return set(messages.processes).isdisjoint(map(transit.actors.by_state, range(1, len(transit.trace.states))))


def _list_notes(transit: Transit, messages: Messages) -> list[str]:
    """Return the remarks on how to read the diagram, and on what it cannot show."""
    notes, fates = [], {copy.fate for copy in messages.copies + messages.unread}
    containers = [channel.container for channel in transit.channels]
    growing = {container.name for container in containers if not container.is_consumed and not container.is_queue}
    if Fate.INFERRED in fates:
        notes.append("a dashed arrow is inferred: the states alone do not show that receipt")
    if _is_probed(transit.trace) and any(not copy.ended and copy.channel in growing for copy in messages.copies):
        notes.append("a message that no step needed is shown as still in transit")
    if Fate.GONE in fates:
        notes.append("a message that is gone (?) was either received or dropped")
    if messages.unread:
        notes.append("a message that names no receiver has an arrow only to the processes that read it")
    if OTHERS in messages.processes:
        notes.append(f"{OTHERS} has the steps of no particular process")
    actions = {f"({name_action(transit.trace, step)})" for step in range(1, len(transit.trace.states))}
    if actions.intersection(messages.processes):
        notes.append("a party in parentheses is named after its first action")
    notes += [
        f"no message leaves {container.name} in this run, so receipts may be missing"
        for container in containers
        if not container.is_consumed and (container.is_queue or not _is_probed(transit.trace))
    ]
    notes += [
        f"{counted(len(container.negative), 'message')} with a negative count in {container.name}: not drawn"
        for container in containers
        if container.negative
    ]
    skipped = (+transit.skipped).items()
    return notes + [
        f"{counted(n, 'message')} in {name} without a known sender or receiver: not drawn" for name, n in skipped
    ]


def _list_actors(messages: Messages, step: int, transit: Transit) -> list[str]:
    """Return the processes that send or receive in a step; if it moves no message, the one whose variables change."""
    ended, sent = messages.ended_in[step], messages.sent_in[step]
    # A loss and a duplication are the network's doing, and so name no process.
    receivers = {copy.receiver for copy in ended if not copy.lost}
    senders = {copy.sender for copy in sent if not copy.original}
    actors = receivers | senders
    if not actors:
        actors = {transit.actors.by_state(step) if ended or sent else transit.step_actors[step]}
    return sorted(actors.intersection(messages.processes), key=natural_order)


def _name_messages(copies: Sequence[Copy]) -> None:
    """Number and label the messages. Equal copies that one process sends in one step are one message."""
    numbers: dict[tuple[int, str, str, Value], int] = {}
    has_many_channels = len({copy.channel for copy in copies}) > 1
    for copy in copies:
        if copy.original:
            copy.message, copy.label = copy.original.message, copy.original.label
            continue
        copy.message = numbers.setdefault((copy.sent, copy.sender, copy.channel, copy.content), len(numbers) + 1)
        # With a variable for each kind of message, the variable's name is the kind.
        is_kind = has_many_channels and not split_kind(copy.content)[0]
        copy.label = format_label(copy.content, copy.channel if is_kind else "") or f"m{copy.message}"


def _find_overtaking(messages: Messages, transit: Transit) -> Overtaking | None:
    """Return the last certain receipt at which a causally earlier message to the same process is certainly unread."""
    # Vector clocks whose entries are steps: the last send of each process that a process, or a message, knows of.
    latest: dict[str, dict[str, int]] = defaultdict(dict)
    pasts: dict[int, dict[str, int]] = {}
    receipts = []
    for step in range(len(messages.actors) + 1):
        for copy in messages.ended_in[step]:
            if copy.fate is Fate.RECEIVED and copy.receiver != OTHERS:
                receipts.append(copy)
                known = latest[copy.receiver]
                known.update({name: max(sent, known.get(name, 0)) for name, sent in pasts[copy.message].items()})
        for copy in messages.sent_in[step]:
            if not copy.original:
                latest[copy.sender][copy.sender] = step if copy.sender != OTHERS else 0
                pasts[copy.message] = dict(latest[copy.sender])
    # `late` is overtaken if it is still pending at the receipt of `early`, whose vector clock includes its send.
    for early in reversed(receipts[-MAX_SEARCHED:]):
        for late in messages.copies:
            is_pending = late.ended is None or (late.ended > (early.ended or 0) and not late.lost)
            is_earlier = 0 < late.sent < early.sent and late.sent <= pasts[early.message].get(late.sender, 0)
            if late.receiver == early.receiver and is_pending and is_earlier and not late.original:
                if _is_unread(late, early.ended or 0, messages, transit):
                    return Overtaking(early, late)
                break
    return None


def _is_unread(late: Copy, until: int, messages: Messages, transit: Transit) -> bool:
    """Return whether the receiver has certainly not seen a message, or an equal one, up to the step `until`.

    Any step of the receiver may read a message and leave it in place, unless the step receives another one, or TLC
    has found that it does not need this one.
    """
    for copy in messages.copies:
        is_equal = (copy.sender, copy.receiver, copy.content) == (late.sender, late.receiver, late.content)
        seen_in = copy.peeked or copy.ended
        if is_equal and seen_in and seen_in <= until and copy.fate is not Fate.DROPPED:
            return False
    is_set = all(not one.container.is_queue for one in transit.channels if one.container.name == late.channel)
    for step in range(late.sent + 1, until):
        details, actor = transit.trace.details.get(step), transit.step_actors[step]
        is_probed = is_set and details is not None and details.needed is not None
        may_be_receiver = actor == late.receiver or (not actor and transit.actors.changes_state(step))
        if may_be_receiver and not is_probed and not messages.ended_in[step]:
            return False
    return True
