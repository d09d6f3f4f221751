"""Try the readings in which several processes of a log are really one. Joining them can only reveal a violation.

Two processes that exchange no messages, and do not get the same ones, may be one in these cases:

- They are replicas of a service that did not run side by side: a pod was restarted under another name.
- Only their files name them, and they did not run side by side, or have a topic each, or one only sends and the other
  only consumes.
- With --key, they take messages of the same topics, and the log names no consumers: they may share the work.

`file_readings` has the readings that the names of files suggest.
"""

import glob
from collections import defaultdict
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from fnmatch import fnmatchcase
from functools import partial
from itertools import combinations
from math import inf
from typing import Any, NamedTuple

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from precede.checker.core.trace.values import printable
from precede.checker.support.errors import UsageError
from precede.checker.support.verdicts import Verdict
from .distributed.datasets import restore_columns, set_columns
from .distributed.partitioning import hash_numbers, hash_strings
from .execution import dictionary_encode
from .execution_audit import AuditOutcome
from .handlers.consumers import strip_replica
from .readers.process_names import matches_file
from .readers.read_stats import LogSurvey
from .readers.records import join_with_slash
from .readings import EACH_PROCESS, ONE_LOG, Choice, require_agreement
from .tables import DELIVER, EVENTS, RECEIVE, SEND, list_some, shorten
from .trials import MISFITS, Events, Trial

MAX_JOININGS = 16
MAX_CANDIDATES = 256
"""With more readings, or more processes that may be joined, none is tried, and the user is asked."""
MIN_STEM_LENGTH = 3
SAMPLED_IDS = 64
"""An outline has so many of the lowest hashes of its ids (a bottom-k sketch), whatever blocks its events are in."""
QUESTION = "the answer depends on which processes are one; choose a command below, or give --process NAME=A,B"
Block = frozenset[str]
"""The names of the processes that a reading takes for one."""


@dataclass
class _Outline:
    """What a process has logged. Its period is known by its times, or else by its (file, line)."""

    service: str
    execution: str
    has_instance: bool
    start: float = inf
    end: float = -inf
    is_timed: bool = True
    has_spans: bool = False
    names_destinations: bool = False
    places: list[tuple[int, int]] = field(default_factory=list)
    topics: set[str] = field(default_factory=set)
    sent: set[int] = field(default_factory=set)
    received: set[int] = field(default_factory=set)

    @property
    def files(self) -> set[int]:
        return {file for file, _ in self.places}


class Files(NamedTuple):
    """The paths of the logs by their numbers, and the processes that are only guessed from a path."""

    paths: Sequence[str] = ()
    guessed: Collection[str] = ()
    stated: Collection[str] = ()  # the other processes that paths name


def _name_processes(events: pa.Table) -> pa.ChunkedArray:
    """Return the process of each event, as "service/instance" if it has an instance."""
    return join_with_slash(events["process"], events["instance"])


def list_processes(events: Events) -> dict[str, str]:
    """Return the service of each process, as the log or the name of a replica tells it."""
    rows = (row for table in events.inspect(_list_names) for row in table.to_pylist())
    return {
        row["name"]: row["service"] or (row["process"] if row["instance"] else strip_replica(row["process"]))
        for row in rows
        if row["process"]
    }


def _join_renamed(services: Mapping[str, str]) -> dict[str, str]:
    """Give each process the shortest service with which its own begins: `mail-new` may have replaced `mail`."""
    known = set(services.values())

    def find_stem(service: str) -> str:
        stems = (service[:length] for length in range(MIN_STEM_LENGTH, len(service)))
        return next((stem for stem in stems if stem in known), service)

    return {name: find_stem(service) for name, service in services.items()}


def _list_names(table: pa.Table) -> pa.Table:
    names = ["process", "instance", "service"]
    distinct = restore_columns(table, EVENTS).group_by(names, use_threads=False).aggregate([])
    return distinct.append_column("name", _name_processes(distinct))


def matches_process(name: str, pattern: str) -> bool:
    """Return whether a pattern of --process matches a process, or the service before its instance."""
    return fnmatchcase(name, pattern) or fnmatchcase(name, f"{pattern}/*")


def join_processes(patterns: Mapping[str, str], table: pa.Table, *, as_replicas: bool = False) -> pa.Table:
    """Give the events of the processes that match a pattern its process, or `as_replicas` only that service."""
    events = restore_columns(table, EVENTS)
    names, indices = dictionary_encode(_name_processes(events))
    matching = ((new for one, new in patterns.items() if matches_process(name, one)) for name in names.to_pylist())
    new_names = pa.array([*(next(some, None) for some in matching), None], pa.string())
    joined = new_names.take(indices % len(new_names))
    if as_replicas:
        return set_columns(table, service=pc.coalesce(joined, events["service"]))
    loses_instance = pc.and_(pc.is_valid(joined), pc.is_valid(events["instance"]))
    return set_columns(
        table,
        process=pc.coalesce(joined, events["process"]),
        instance=pc.if_else(loses_instance, None, events["instance"]),
        service=pc.coalesce(events["service"], pc.if_else(loses_instance, events["process"], None)),
    )


def join_stated_processes(events: Events, survey: LogSurvey) -> Events:
    """Apply the patterns of --process that are about names in the log. Raises UsageError if one matches nothing."""
    named = [log for log in survey.logs if log.form.layout.process]
    stated = survey.options.processes.items()
    patterns = {one: new for one, new in stated if not any(matches_file(log.path, one) for log in named)}
    if not patterns:
        return events
    names = sorted(list_processes(events))
    for pattern in patterns:
        if not any(matches_process(name, pattern) for name in names):
            what, known = ("files", sorted({log.path.name for log in named})) if named else ("processes", names)
            advice = "" if named else "; to join files, give --field process= too"
            examples = printable(list_some(known, 5))
            raise UsageError(f"--process: {pattern} matches none of the {what}, such as {examples}{advice}")
    for stats in survey.stats:
        joined = {new for one, new in patterns.items() for name in stats.processes if matches_process(name, one)}
        stats.processes = stats.processes | joined  # so their files must be put in order
    return events.rewrite(partial(join_processes, patterns))


def _outline_block(table: pa.Table) -> pa.Table:
    """Return a row for each process, file and direction in a block of `EVENTS`."""
    events = restore_columns(table, EVENTS)
    events = events.filter(np.isin(events["kind"].to_numpy(), (SEND, DELIVER, RECEIVE)))
    columns = {name: events[name] for name in ("file", "line", "time", "execution", "instance", "sequence")}
    columns |= {"name": _name_processes(events), "is_send": pc.equal(events["kind"], SEND)}
    columns["has_destinations"] = pc.is_valid(events["destinations"])
    columns["topic"] = pc.replace_substring_regex(events["channel"], r"/\d+$", "")
    # Ids may count for each topic. Calls carry causality, but are no messages.
    ids = hash_numbers(hash_strings(events["message"]) ^ hash_strings(events["channel"]))
    columns["id"] = pa.array(ids, mask=np.asarray(pc.fill_null(events["call"], False)))
    totals = [(name, function) for name in ("line", "time") for function in ("min", "max", "count")]
    totals += [("execution", "min"), ("instance", "count"), ("sequence", "count"), ("has_destinations", "any")]
    totals += [("topic", "distinct"), ("id", "distinct")]
    rows = pa.table(columns).group_by(["name", "file", "is_send"]).aggregate(totals)
    lowest = [np.sort(one.values.to_numpy())[:SAMPLED_IDS] for one in rows["id_distinct"]]
    return set_columns(rows, id_distinct=pa.array(lowest, pa.list_(pa.int64())))


def _outline_processes(trial: Trial, services: Mapping[str, str]) -> dict[str, _Outline]:
    outlines: dict[str, _Outline] = {}
    rows = (row for table in trial.events.inspect(_outline_block) for row in table.to_pylist())
    for row in sorted(rows, key=lambda row: (row["file"], row["line_min"])):
        execution = trial.joined.get(row["execution_min"], row["execution_min"])
        one = outlines.setdefault(row["name"], _Outline(services[row["name"]], execution, row["instance_count"] > 0))
        one.is_timed &= row["time_count"] == row["line_count"]
        if one.is_timed:
            one.start, one.end = min(one.start, row["time_min"]), max(one.end, row["time_max"])
        one.has_spans |= row["sequence_count"] > 0
        one.names_destinations |= row["has_destinations_any"]
        one.places += [(row["file"], row["line_min"]), (row["file"], row["line_max"])]
        one.topics.update(row["topic_distinct"])
        ids = one.sent if row["is_send"] else one.received
        ids.update(row["id_distinct"])
        ids.intersection_update(sorted(ids)[:SAMPLED_IDS])
    return outlines


def _run_side_by_side(one: _Outline, other: _Outline) -> bool:
    """Return whether two periods share half of the shorter one. A pod and its successor may overlap a little."""
    periods = [(each.start, each.end) for each in (one, other)]
    if not (one.is_timed and other.is_timed):
        shared = min(one.files & other.files, default=None)
        if shared is None:
            return False
        lines = [[line for file, line in each.places if file == shared] for each in (one, other)]
        periods = [(min(own), max(own)) for own in lines]
    overlap = min(end for _, end in periods) - max(start for start, _ in periods)
    return overlap > 0 and 2 * overlap >= min(end - start for start, end in periods)


def _are_distinct(one: _Outline, other: _Outline) -> bool:
    """Return whether the messages show two processes. A successor may get a few messages again, but not most."""
    exchange = not (one.sent.isdisjoint(other.received) and other.sent.isdisjoint(one.received))
    shared = len(one.received & other.received)
    get_the_same = 2 * shared > min(len(one.received), len(other.received))
    return exchange or get_the_same or one.execution != other.execution


def _differ_in_topics(one: _Outline, other: _Outline) -> bool:
    return bool(one.topics and other.topics) and one.topics.isdisjoint(other.topics)


def _may_be_restart(one: _Outline, other: _Outline) -> bool:
    return one.service == other.service and not _run_side_by_side(one, other)


def _may_have_one_writer(one: _Outline, other: _Outline) -> bool:
    """Return whether two files may be of one process. Without times, nothing suggests that one follows the other."""
    is_divided_by_role = not (one.sent or other.received) or not (other.sent or one.received)
    is_timed = one.is_timed and other.is_timed
    return is_divided_by_role or (is_timed and (_differ_in_topics(one, other) or not _run_side_by_side(one, other)))


def _may_share_work(one: _Outline, other: _Outline) -> bool:
    return bool(one.received and other.received) and not _differ_in_topics(one, other)


def _list_joinings(pairs: Collection[Block]) -> list[list[Block]] | None:
    """Return each way to join processes, of which any two must be a pair, so that no more can be joined.

    Return None if there are too many.
    """
    partners: dict[str, set[str]] = defaultdict(set)
    for pair in pairs:
        for name in pair:
            partners[name] |= pair
    partitions: list[list[Block]] = [[]]
    for name, own in sorted(partners.items()):
        is_in_clique = all(partners[other] == own for other in own)  # then all of these end up in one block
        grown = []
        for blocks in partitions:
            fitting = [block for block in blocks if block <= own]
            grown += [[block | {name} if block is chosen else block for block in blocks] for chosen in fitting]
            if not (fitting and is_in_clique):
                grown.append([*blocks, frozenset([name])])
        partitions = grown
        if len(partitions) > MAX_JOININGS**2:
            return None

    def is_maximal(blocks: list[Block]) -> bool:
        return not any(all(other <= partners[name] for name in one) for one, other in combinations(blocks, 2))

    maximal = filter(is_maximal, partitions)
    joinings = [[block for block in blocks if len(block) > 1] for blocks in maximal]
    return joinings if len(joinings) <= MAX_JOININGS else None


def compare_processes(trial: Trial, outcome: AuditOutcome | None, files: Files) -> Choice | None:
    """Return the choice if joining processes may undo a "holds". `outcome` is that of the `trial`, if it is known."""
    if trial.options.rules.keeps_processes:
        return None
    services = _join_renamed(list_processes(trial.events))
    has_replicas = len(set(services.values())) < len(services)
    may_hide_replicas = trial.options.rules.key and (outcome is None or outcome.totals["processes"])
    if len(services) < 3 or not (has_replicas or may_hide_replicas or len(files.guessed) > 1):
        return None
    return _Readings(trial, outcome or trial.try_out(), _outline_processes(trial, services), files).compare()


class _Readings(NamedTuple):
    """The likeliest reading as a `trial` with its `outcome`, and the processes in it."""

    trial: Trial
    outcome: AuditOutcome
    outlines: dict[str, _Outline]
    files: Files

    def compare(self) -> Choice | None:
        verdicts: list[Verdict | None] = [Verdict.HOLDS]
        options: dict[str, dict[str, Any]] = {}
        for names, may_be_one in self._list_candidates():
            joinings = self._list_joinings(names, may_be_one)
            verdicts += [None] if joinings is None else []
            for blocks in joinings or ():
                verdict, changes = self._try(blocks, as_replicas=may_be_one is _may_share_work)
                verdicts.append(verdict)
                if verdict != Verdict.HOLDS:
                    options[" and ".join(map(_describe_block, blocks))] = changes
        return require_agreement(verdicts, Choice(QUESTION, {"each is a process": {"process": EACH_PROCESS}} | options))

    def _list_candidates(self) -> Iterator[tuple[list[str], Callable[[_Outline, _Outline], bool]]]:
        """Yield the processes of each case, with the test for two of them."""
        outlines, files = self.outlines, self.files
        is_addressed = any(one.names_destinations for one in outlines.values())  # that confirms the names
        replicas = defaultdict(list)
        for name, one in outlines.items():
            is_logged = name not in files.guessed and name not in files.stated
            is_compared = self.trial.options.rules.key and not one.sent  # --key compares the replicas of a consumer
            if is_logged and not is_compared and (one.has_instance or not is_addressed):
                replicas[one.service].append(name)
        yield [name for names in replicas.values() if names[1:] for name in names], _may_be_restart
        if not is_addressed:
            yield [name for name in outlines if name in files.guessed], _may_have_one_writer
        if self.outcome.totals["processes"]:
            yield [name for name in outlines if name not in files.stated], _may_share_work

    def _list_joinings(
        self, names: list[str], may_be_one: Callable[[_Outline, _Outline], bool]
    ) -> list[list[Block]] | None:
        if len(names) > MAX_CANDIDATES:
            return None
        pairs = []
        for pair in combinations(names, 2):
            one, other = (self.outlines[name] for name in pair)
            if may_be_one(one, other) and not _are_distinct(one, other):
                pairs.append(frozenset(pair))
        return _list_joinings(pairs) if pairs else []

    def _try(self, blocks: list[Block], *, as_replicas: bool) -> tuple[Verdict, dict[str, Any]]:
        """Return the worst verdict with these processes joined, and the options of its command."""
        members = [self.outlines[name] for block in blocks for name in block]
        is_timed = all(one.is_timed for one in members)
        names = {block: self._name_block(block) for block in blocks}
        patterns = {glob.escape(name): names[block] for block in blocks for name in block}
        change = partial(join_processes, patterns, as_replicas=as_replicas and is_timed)
        joined = self.trial._replace(events=self.trial.events.rewrite(change))
        stated = tuple(f"{names[block]}={','.join(self._list_patterns(block))}" for block in blocks)
        options: dict[str, Any] = {"process": stated}
        orders = [(joined, options)]
        has_files = len({file for one in members for file in one.files}) > 1
        if has_files and joined.options.rules.order != "time" and not any(one.has_spans for one in members):
            options |= {"together": ONE_LOG} if self.outcome.executions == 1 else {}
            orders = self._order_files(joined, options, is_timed=is_timed)
        for trial, changes in orders:
            outcome = trial.try_out()
            new_codes = outcome.codes - self.outcome.codes
            if outcome.verdict == Verdict.VIOLATED:
                return Verdict.VIOLATED, changes
            if new_codes and new_codes.isdisjoint({*MISFITS, "cycle"}):
                return Verdict.INCOMPLETE, changes
        return Verdict.HOLDS, options

    def _order_files(
        self, trial: Trial, options: dict[str, Any], *, is_timed: bool
    ) -> list[tuple[Trial, dict[str, Any]]]:
        """Return the orders in which the files of a joined process may have been written, each with its options."""
        if is_timed:
            return [(trial.with_rules(order="time"), options | {"order": "merge"})]
        backwards = np.arange(len(self.files.paths), dtype=np.int32)[::-1]
        named = ((trial, self.files.paths), (trial.renumber(backwards), self.files.paths[::-1]))
        return [(one, options | {"order": "lines", "logs": tuple(paths)}) for one, paths in named]

    def _name_block(self, block: Block) -> str:
        """Name joined processes after their service if they are all of it, else after the first."""
        service = self.outlines[min(block)].service
        is_whole = block == {name for name, one in self.outlines.items() if one.service == service}
        return (service if is_whole else min(block)).replace("=", "_")

    def _list_patterns(self, block: Block) -> Iterator[str]:
        """Yield the values for --process: the files of a process that is named after them, else its name."""
        for name in sorted(block):
            paths = [self.files.paths[file] for file in sorted(self.outlines[name].files) if name in self.files.guessed]
            yield from (glob.escape(one).replace(",", "?") for one in paths or [name])


def _describe_block(block: Block) -> str:
    *others, last = (f"`{shorten(name)}`" for name in sorted(block))
    return f"{list_some(others, 4)} and {last} are one process"
