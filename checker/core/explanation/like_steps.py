"""Folds the like steps of a long run into sentences such as "1 sends 1.2 to 1.256, and 2 delivers them".

The diagram in the terminal and the page both show these folds. Steps are alike if one process does the same with the
messages of one sender. A rare step is never folded, and neither is one that the violation or its explanation names.
"""

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Sequence, Set
from itertools import groupby
from typing import NamedTuple

from precede.checker.support.progress import counted, join_with_and
from ..causal_past import MessageId
from ..semantics.event_text import DisplayNames
from ..trace.data import Trace, TraceStep
from ..trace.explanation_data import ONCE
from ..trace.text import name_messages
from ..trace.values import printable
from .reason_text import Explanation

MAX_UNFOLDED_RUN = 20
"""A run of up to so many steps is shown whole."""
MIN_LIKE_STEPS = 4
"""A fold has at least so many steps, and the run has as many like each of them."""
MAX_TEXT_LENGTH = 100
"""A fold that takes more characters to describe only counts its messages."""


class Fold(NamedTuple):
    """The steps from `first` to `last`, both included and counted from 1. `text` says what happens in them."""

    first: int
    last: int
    text: str


def fold_steps(trace: Trace, explanations: Sequence[Explanation] = ()) -> list[Fold]:
    """Return the folds of a run in order. The steps that the `explanations` name lie in none."""
    if len(trace.steps) <= MAX_UNFOLDED_RUN or trace.is_of_log or trace.is_of_replicas:
        return []
    frequency = Counter(map(_classify, trace.steps))
    shown = {*_list_steps_of_violation(trace), *_list_explained_steps(explanations)}
    shown |= {number for number, step in enumerate(trace.steps, 1) if frequency[_classify(step)] < MIN_LIKE_STEPS}
    folds = []
    for is_shown, group in groupby(range(1, len(trace.steps) + 1), shown.__contains__):
        numbers = list(group)
        if not is_shown and len(numbers) >= MIN_LIKE_STEPS:
            first, last = numbers[0], numbers[-1]
            folds.append(Fold(first, last, printable(_describe(trace.names, trace.steps[first - 1 : last]))))
    return folds


def _classify(step: TraceStep) -> object:
    """Return a value that like steps share."""
    return step.kind, step.process, step.called, step.id and step.id[0], bool(step.delivered), bool(step.packets)


def _list_steps_of_violation(trace: Trace) -> Iterator[int]:
    """Yield the last steps, the first of a loop, crashes and restarts, and the steps of the violation's messages."""
    yield from (trace.violated_after, len(trace.steps))
    if trace.loop is not None:
        yield trace.loop + 1
    involved = {trace.violation.message, trace.violation.before} - {None} if trace.violation else set()
    for number, step in enumerate(trace.steps, 1):
        handled = {step.id, *(packet.message for packet in step.packets), *(one for one, _ in step.delivered)}
        if step.kind in ("crash", "restart") or handled & involved:
            yield number


def _list_explained_steps(explanations: Sequence[Explanation]) -> Iterator[int | None]:
    """Yield the steps of the deciding tests, and those of the chain that is shown without `--verbose`."""
    for one in explanations:
        yield from (one.tested, one.step, *(cure.step for cure in one.cures if cure.value.endswith(ONCE)))
    chains = [one.chain for index, one in enumerate(explanations) if index == 0 or one.is_dropped or one.cures]
    yield from (line.step for chain in chains for section in chain for line in section.lines)


def _describe(names: DisplayNames, steps: Sequence[TraceStep]) -> str:
    """Say who sends, delivers, or only receives which messages, and count the other steps."""
    sent, delivered, received = (defaultdict[int, set[MessageId]](set) for _ in range(3))
    others = Counter[str]()
    for step in steps:
        for message, process in step.delivered:
            delivered[process].add(message)
        if step.id and step.process and step.kind in ("send", "receive"):
            (sent if step.is_send else received)[step.process].add(step.id)
        elif not step.delivered:
            others[_name_step(step)] += 1
    undelivered = {process: messages - delivered.get(process, set()) for process, messages in received.items()}
    all_sent = set[MessageId]().union(*sent.values())
    clauses = [
        *_list_clauses(names, sent.items(), "send"),
        *_list_clauses(names, delivered.items(), "deliver", all_sent),
        *(f"{clause} without delivery" for clause in _list_clauses(names, undelivered.items(), "receive", all_sent)),
    ]
    counts = [counted(count, noun) for noun, count in others.items()]
    text = ", and ".join(clauses) if len(clauses) <= 2 else "; ".join(clauses)
    if clauses and len(text) <= MAX_TEXT_LENGTH:
        return f"{text}; also {join_with_and(counts)}" if counts else text
    return join_with_and([counted(count, noun) for noun, count in Counter(map(_name_step, steps)).items()])


def _name_step(step: TraceStep) -> str:
    nouns = {"send": "send", "lose": "lost packet", "duplicate": "duplicate"}
    nouns["receive"] = "receipt" if step.id else "received signal"
    return nouns.get(step.kind, f"{step.kind} step")


def _list_clauses(
    names: DisplayNames, deeds: Iterable[tuple[int, set[MessageId]]], verb: str, named: Set[MessageId] = frozenset()
) -> Iterator[str]:
    """Yield "2 and 3 deliver 1.1 to 1.9" for the processes with the same messages, which are "them" if just `named`."""
    actors = defaultdict[frozenset[MessageId], list[str]](list)
    for process, messages in sorted(deeds):
        if messages:
            actors[frozenset(messages)].append(names.place(process))
    for shared, places in actors.items():
        objects = "them" if shared == named and len(shared) > 1 else join_with_and(name_messages(names, sorted(shared)))
        yield f"{join_with_and(places)} {verb if len(places) > 1 else f'{verb}s'} {objects}"
