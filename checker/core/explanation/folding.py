"""Folds the iterations and the recursive calls that repeat in a listing, for the terminal and the page.

A moment of the kind "fold" stands for those that are left out, and its note counts them. A loop keeps its first two
iterations and its last one. A recursion keeps its first round and, if it ends, its last one.
"""

from bisect import bisect_left
from collections import Counter, defaultdict, deque
from collections.abc import Iterable, Iterator, Sequence
from itertools import groupby, pairwise
from typing import NamedTuple

from precede.checker.support.progress import counted
from ..trace.data import Trace
from ..trace.explanation_data import ModelCall, Moment

EQUAL, SIMILAR = "with the same lines and values", "with the same lines"
MIN_ITERATIONS = {EQUAL: 2, SIMILAR: 10}
"""Fewer iterations are not folded. The values of a short loop may be what the reader is looking for."""
MIN_ROUNDS = 10
"""Nor are fewer rounds of a recursion that ends."""
MAX_FOLDED_MOMENTS = 10_000
"""precede records no call that is as long. A file that has one gets it listed as it is."""


class _Fold(NamedTuple):
    """The `moment` that stands for those in `spans`, at the place of the first."""

    moment: Moment
    spans: tuple[range, ...]


def fold_repetitions(trace: Trace, call: ModelCall, quoted: Iterable[int] = ()) -> dict[int, Moment]:
    """Return the moments of a call that is in the order of time, by their indices, with folds in place of some.

    The moments with the indices in `quoted` stay, and so do those that last assigned a part of the state or a header.
    """
    moments = call.moments
    if not 0 < len(moments) <= MAX_FOLDED_MOMENTS:
        return dict(enumerate(moments))
    kept = sorted({*quoted, *(part.moment for part in call.assigned if part.moment is not None)})
    found = [fold for loop in _list_loops(moments) for fold in _fold_loop(moments, loop, kept)]
    found += _fold_recursions(moments, kept, _count_endless_calls(trace, call))
    folds = {fold.spans[0].start: fold for fold in found}
    shown, hidden = {}, set[int]()
    for index, moment in enumerate(moments):
        if index in hidden:
            continue
        if fold := folds.get(index):
            hidden.update(*fold.spans)
        shown[index] = fold.moment if fold else moment
    return shown


def _has_any(span: range, indices: Sequence[int]) -> bool:
    """Return whether one of the sorted `indices` lies in a span."""
    return bisect_left(indices, span.start) < bisect_left(indices, span.stop)


def _list_loops(moments: Sequence[Moment]) -> list[list[int]]:
    """Return for each execution of a loop the indices at which its iterations begin. A cut begins a new list."""
    loops: list[list[int]] = []
    running: list[list[int]] = []  # the loops of the calls that are under way, the innermost call last
    for index, moment in enumerate(moments):
        if moment.kind == "cut":
            running.clear()
        deepest = moment.depth - 1 if moment.kind == "call" else moment.depth
        while running and moments[running[-1][0]].depth > deepest:
            running.pop()
        if not moment.iteration:
            continue
        for position in reversed(range(len(running))):
            head = moments[running[position][-1]]
            if (head.depth, head.line, head.iteration + 1) == (moment.depth, moment.line, moment.iteration):
                running[position].append(index)
                del running[position + 1 :]
                break
        else:
            loops.append([index])
            running.append(loops[-1])
    return loops


def _list_path(moments: Sequence[Moment]) -> tuple[tuple[str, int], ...]:
    return tuple((moment.file, moment.line) for moment in moments if moment.kind == "line")


def _fold_loop(moments: Sequence[Moment], heads: Sequence[int], kept: Sequence[int]) -> Iterator[_Fold]:
    """Yield a fold for each sequence of iterations that do what earlier ones did."""
    iterations = [range(start, stop) for start, stop in pairwise(heads)]
    likenesses = _compare_iterations(moments, iterations, kept)
    for likeness, group in groupby(iterations, likenesses.get):
        repeated = list(group)
        if likeness is None or len(repeated) < MIN_ITERATIONS[likeness]:
            continue
        span, count = range(repeated[0].start, repeated[-1].stop), counted(len(repeated), "more iteration")
        note = f"{count} {likeness}"
        if _is_stopped_in_repetition(moments, repeated[-1]) and not _has_any(range(span.stop, len(moments)), kept):
            span, note = range(span.start, len(moments) - 1), f"at least {note}"
        head = moments[span.start]
        own = (moment for moment in moments[span.start : span.stop] if moment.depth == head.depth)
        variables = {name: text for moment in own for name, text in moment.variables}
        yield _Fold(head._replace(kind="fold", iteration=0, notes=(note,), variables=tuple(variables.items())), (span,))


def _compare_iterations(
    moments: Sequence[Moment], iterations: Sequence[range], kept: Sequence[int]
) -> dict[range, str]:
    """Return `EQUAL` or `SIMILAR` for the iterations that may be folded, by how they resemble an earlier one."""
    likenesses, records = {}, set()
    # Two paths may alternate. One that was last taken longer ago is a rare branch, which the reader must see.
    paths = deque[object](maxlen=2)
    for count, span in enumerate(iterations, 1):
        own = moments[span.start : span.stop]
        path, record = _list_path(own), tuple(moment._replace(iteration=0, variables=()) for moment in own)
        arguments = tuple(moment.variables for moment in own if moment.kind == "call")
        if count > 2 and path in paths and not _has_any(span, kept):
            likenesses[span] = EQUAL if (record, arguments) in records else SIMILAR
        paths.append(path)
        records.add((record, arguments))
    return likenesses


def _is_stopped_in_repetition(moments: Sequence[Moment], iteration: range) -> bool:
    """Return whether the record ends with a cut, after no more than the beginning of another such iteration."""
    if moments[-1].kind != "cut" or len(moments) - iteration.stop > len(iteration) + 1:
        return False
    rest = _list_path(moments[iteration.stop :])
    return rest == _list_path(moments[iteration.start : iteration.stop])[: len(rest)]


def _count_endless_calls(trace: Trace, call: ModelCall) -> int:
    """Return how many calls were nested when a call failed by an endless recursion; 0 for any other call."""
    if call.step <= len(trace.steps) or trace.failure is None or not trace.failure.is_recursion:
        return 0
    return sum(1 + frame.omitted for frame in trace.failure.frames)


def _link_calls(moments: Sequence[Moment]) -> tuple[dict[int, range], dict[int, int]]:
    """Return the span of each call, and for a recursive one the nearest call around it from the same line.

    Calls are named by their indices. The same line has called the same function, so a round lies between the two.
    """
    spans, outer = {}, {}
    running: list[tuple[int, object]] = []
    by_site: defaultdict[object, list[int]] = defaultdict(list)
    places: dict[int, tuple[str, int]] = {}  # the latest line at each depth
    for index, moment in enumerate(moments):
        deepest = moment.depth - 1 if moment.kind == "call" else moment.depth
        while running and moments[running[-1][0]].depth > deepest and moment.kind != "cut":
            start, site = running.pop()
            spans[start] = range(start, index)
            by_site[site].pop()
        if moment.kind == "call":
            site = places.get(moment.depth - 1), moment.file, moment.function
            if by_site[site]:
                outer[index] = by_site[site][-1]
            by_site[site].append(index)
            running.append((index, site))
        places[moment.depth] = moment.file, moment.line
    return spans | {start: range(start, len(moments)) for start, _ in running}, outer


def _hides_line(moments: Sequence[Moment], hidden: Sequence[range]) -> bool:
    """Return whether some line of the source runs only within the spans `hidden`."""
    inside = Counter(place for span in hidden for place in _list_path(moments[span.start : span.stop]))
    everywhere = Counter(_list_path(moments))
    return any(count == everywhere[place] for place, count in inside.items())


def _fold_recursions(moments: Sequence[Moment], kept: Sequence[int], endless_calls: int) -> Iterator[_Fold]:
    """Yield a fold for each call that begins another round of a long recursion, or of an endless one."""
    spans, outer = _link_calls(moments)
    innermost: dict[int, tuple[int, int]] = {}  # for a call: the most rounds inside it, and the call of the last one
    for index in reversed(outer):
        rounds, last = innermost.setdefault(index, (0, index))
        innermost[outer[index]] = max(innermost.get(outer[index], (0, 0)), (rounds + 1, last))
    deepest = max(spans, key=lambda index: (moments[index].depth, index), default=0)
    for index in outer:
        call, (rounds, last) = moments[index], innermost[index]
        round_depth = moments[last].depth - moments[outer[last]].depth
        reaches_end = deepest in spans[index] and moments[deepest].depth - moments[last].depth <= round_depth
        hidden: tuple[range, ...]
        if endless_calls > call.depth and reaches_end:
            hidden = (spans[index],)
            note = f"the recursion goes on for {counted(endless_calls - call.depth, 'more call')}"
        elif rounds >= MIN_ROUNDS:
            hidden = range(index, last), range(spans[last].stop, spans[index].stop)
            if _hides_line(moments, hidden):
                continue
            note = f"{counted(rounds, 'more round')} of the recursion, before the last one"
        else:
            continue
        if not any(_has_any(span, kept) for span in hidden):
            yield _Fold(Moment("fold", call.depth, call.function, call.file, call.line, notes=(note,)), hidden)
