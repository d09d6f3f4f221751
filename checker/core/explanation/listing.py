"""Lists what each call of a run executed and assigned, for the source pane of a page."""

from collections import defaultdict
from collections.abc import Iterator, Sequence, Set
from typing import Any

from ..trace.explanation_data import MAX_OUTCOMES, AssignedPart, ExecutedLine, Listing, ModelCall, SourceFile
from ..trace.fields import MAX_STRING_LENGTH
from .assignments import Link
from .chain import describe_link, find_header
from .evaluations import Log
from .parts import Path, format_part, name_part
from .run_log import Call, RunLog


def build_listing(run: RunLog, first_index: int) -> Listing | None:
    """Return the listing of a run; None if a call is missing, or a file is too long or has the name of another."""
    files = _list_files([*run.calls, *run.listed_calls]) if run.is_listed else None
    if files is None:
        return None
    calls = [_describe_call(run, call, first_index) for call in run.calls if call.after is not None or call.refused]
    calls += [whole for call in run.listed_calls for whole in _describe_as_whole(call)]
    return Listing(files, tuple(sorted(calls, key=lambda call: (call.step, call.refused is not None))))


def build_listing_of(calls: Sequence[Call]) -> Listing | None:
    """Return the listing of single calls, without the parts that they assign; None as for `build_listing`."""
    files = _list_files(calls)
    return None if files is None else Listing(files, tuple(map(_describe_lines, calls)))


def _list_files(calls: Sequence[Call]) -> tuple[SourceFile, ...] | None:
    files = {SourceFile(*source) for call in calls for source in call.log.sources}
    are_usable = len({file.name for file in files}) == len(files) and all(len(t) <= MAX_STRING_LENGTH for _, t in files)
    return tuple(sorted(files)) if are_usable else None


def _describe_lines(call: Call) -> ModelCall:
    log = call.log
    moments = tuple(log.lines.list_moments().values())
    return ModelCall(log.step, log.process, call.method, _list_lines(log), (), call.refused, moments)


def _describe_as_whole(call: Call) -> list[ModelCall]:
    """Describe a call whose values were not followed: its last line gives the whole state, of each of its processes."""
    described = _describe_lines(call)
    last = described.moments[-1]
    assigned = (AssignedPart("", last.file, last.line, None, len(described.moments) - 1),)
    processes = call.after if call.method == "joint" else [described.process]
    return [described._replace(process=process, assigned=assigned) for process in processes]


def list_assigned(run: RunLog, call: Call) -> list[tuple[Path, Link]]:
    """Return the parts of the new state that a call has assigned, in order, each with its last assignment."""
    if call.after is None:
        return []
    found = []
    for path, link in _walk(run, call.after, call.origins, call.log):
        computed = _skip_moves(link)
        is_changed = format_part(call.before, path) != format_part(call.after, path)
        # A move that carries a part over into a new immutable state does not assign it.
        if computed or (is_changed and (path or not any(run.flow.assignments.walk(call.after)))):
            found.append((path, computed or link))
    return sorted(found, key=lambda pair: pair[1].time)


def _walk(run: RunLog, value: Any, origins: Set[Link], log: Log) -> Iterator[tuple[Path, Link]]:
    """Yield the links of one call for a value and its parts."""
    parts = run.flow.assignments.walk(value)
    links = (*(((), link) for link in origins), *parts)
    return ((path, link) for path, link in links if link.log is log)


def _skip_moves(link: Link) -> Link | None:
    """Return the link of the same call that computed the value of a move; None if an earlier call did."""
    while link.is_move:
        inputs = [earlier for earlier in link.inputs if earlier.log is link.log]
        if not inputs:
            return None
        link = max(inputs, key=lambda one: one.time)
    return link


def _describe_call(run: RunLog, call: Call, first_index: int) -> ModelCall:
    def describe(value: Any, path: Path, link: Link, packet: int | None) -> AssignedPart:
        line = describe_link(link)
        is_of_this_call = link.log is call.log  # an earlier one may have made a packet that was stored
        moment = line.execution.moment if line.execution and is_of_this_call else None
        return AssignedPart(name_part(value, path, first_index), line.file, line.line, packet, moment)

    assigned = [describe(call.after, path, link, None) for path, link in list_assigned(run, call)]
    for number, packet in call.packets:
        for header in find_header(run, packet):
            found = [(path, _skip_moves(link)) for path, link in _walk(run, packet.control, header.inputs, call.log)]
            computed = sorted(((path, link) for path, link in found if link), key=lambda pair: pair[1].time)
            whole = [] if any(not path for path, _ in computed) else [((), header)]
            assigned += [describe(packet.control, path, link, number) for path, link in (*whole, *computed)]
    distinct = {part._replace(moment=None): part for part in assigned}
    return _describe_lines(call)._replace(assigned=tuple(distinct.values()))


def _list_lines(log: Log) -> tuple[ExecutedLine, ...]:
    outcomes: defaultdict[tuple[str, int], list[bool]] = defaultdict(list)
    for evaluation in log.evaluations:
        site = evaluation.site
        if site.statement is not None:
            outcomes[site.file, site.statement.lineno] += []
            is_test = site.role == "test" and evaluation.truth is not None
            outcomes[site.file, site.node.lineno] += [bool(evaluation.truth)] if is_test else []
    return tuple(ExecutedLine(*place, tuple(found[:MAX_OUTCOMES])) for place, found in outcomes.items())
