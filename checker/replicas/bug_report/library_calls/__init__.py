"""Writes a bug of a CRDT library as a script that calls only the library, without the replica class that found it.

1. `recording` runs the class once more, with proxies that note each use of the library as a statement.
2. `callbacks` gives transactions and listeners their bodies.
3. `assertions` finds the reads of the library in which the bug shows. If a wrapper has computed the wrong value,
   `origins` does, and the script gets the functions for that from `readers`.
4. `slicing` leaves out the statements that can safely go, and tries the result.
5. `printing` and `layout` write the text.

Nothing here knows a particular library or wrapper. What cannot be written so raises `UnsupportedRun`.

A *call phase* is one call of the class, such as an operation or a view; replica 0 stands for its loading. A `Statement`
is one use of the library in a phase (see there for its kinds), and its `parent` the callback around it, or 0. Its
`code` has a result reference, written `<id>` here, for each result that it uses: its `operands`. A *read* returns plain
data. `readers` is about the functions of a wrapper that normalise such data. `recording.mismatch` is a comparison in a
wrapper that has failed, and `may_sort` says that the class may sort what it reads. An `Ending` is a last statement.
"""

import json
import os
from collections.abc import Iterator
from contextlib import suppress
from itertools import islice
from pathlib import Path

from precede.checker.core.external import NO_FAILURE
from precede.checker.core.trace.data import Trace
from precede.checker.support.subprocesses import TimeoutExpired
from precede.checker.support.version import TOOL
from ...class_source import ClassSource
from ...invariants import CONVERGENCE, LOCAL_EFFECT, STABLE_RELOAD
from ...script_export import to_comment_text
from .. import write_bug_test
from ..calls import (
    BugTest,
    Detail,
    has_sync,
    list_calls,
    list_used_replicas,
    plan_conclusion,
    read_last_answer,
    read_probe,
)
from ..pruning import drop_lines_for_others
from .assertions import Comparisons, Ending, is_part, may_sort_view
from .callbacks import copy_closed_callbacks, resolve_callbacks
from .layout import WANTED_LINES, Script, lay_out
from .origins import OriginComparisons
from .printing import Printer, advance_receipts
from .readers import Readers
from .recording import Recording, Statement, UnsupportedRun, record_calls
from .slicing import Slicer

MAX_ASSERTIONS = 3
"""How many of the possible assertions are tried, of those from `assertions` and of those from `origins`."""
_SUMMARIES = {
    CONVERGENCE: "two replicas have the same updates, but differ",
    STABLE_RELOAD: "saving and loading changes a document",
    LOCAL_EFFECT: "an edit has a wrong effect",
    NO_FAILURE: "the last statement fails",
}


def write_library_calls(trace: Trace, source: ClassSource, error: str | None, folder: Path, runs: int) -> BugTest:
    """Return a script that has shown the trace's bug in `folder`, `runs` times in a row.

    `error` is the first line of the exception with which a replica fails, if one does. This runs the class. Raises
    UnsupportedRun and UsageError.
    """
    if has_sync(trace):
        raise UnsupportedRun("a repaired sync protocol may need other packets")
    if trace.violation is None or trace.violation.property not in _SUMMARIES:
        raise UnsupportedRun("the invariant is about the views of the class")
    # The lines of a wrapper that serve only other operations seldom matter, so the first attempt is without them.
    methods = " ".join(f".{call.move.what!s} .{call.move.kind}" for call in list_calls(trace))
    text = drop_lines_for_others(source.text, "//" if source.is_javascript else "#", methods)
    writer = _Writer(trace, trace.violation.property, error, folder, runs)
    may_sort = not source.is_shipped and may_sort_view(text)
    try:
        return writer.write(source._replace(text=text) if source.is_wrapper else source, may_sort)
    except UnsupportedRun:
        if source.is_wrapper and text != source.text:
            with suppress(UnsupportedRun):
                return writer.write(source, may_sort)
        raise


class _Writer:
    """Records a run that violates `property`, and tries scripts for it. The arguments are as above."""

    def __init__(self, trace: Trace, property: str, error: str | None, folder: Path, runs: int) -> None:
        self._trace, self._property, self._error, self._folder, self._runs = trace, property, error, folder, runs
        self._outcomes: dict[str, bool] = {}
        """For each probe script that has been run, whether it has shown the bug."""

    def write(self, source: ClassSource, may_sort: bool) -> BugTest:
        """Record the class, and return the script for the first ending that shows the bug. Raises UnsupportedRun."""
        readers = Readers(source.text if source.is_wrapper else "", source.is_javascript)
        if source.is_wrapper:
            source = source._replace(text=readers.instrument())
        test = write_bug_test(self._trace, source, Detail.RECORDED)
        recording = record_calls(test, self._folder)
        self._align(recording)
        if source.is_wrapper:
            self._mark_attempts(recording)
            copy_closed_callbacks(recording)
        failing = self._remove_caught_errors(recording)
        resolve_callbacks(recording)
        reason = "no single result of the library shows the bug"
        for ending in [Ending(failing)] if failing else self._list_endings(recording, source, may_sort):
            if script := self._shrink(recording, ending, test, readers):
                return test._replace(text=script.text)
            reason = "the calls of the library alone do not show the bug each time"
        raise UnsupportedRun(reason)

    def _align(self, recording: Recording) -> None:
        """Label the phases with the trace's steps, and drop the replicas that it does not use."""
        phases, calls = recording.phases, list_calls(self._trace)
        steps = [index for index, phase in enumerate(phases) if phase.kind == "step"]
        views = {phase.replica: json.loads(phase.view) for phase in phases if phase.view}
        final = [view for view in plan_conclusion(self._trace).views if not view.is_earlier]
        if len(steps) != len(calls) or any(views.get(view.replica) != json.loads(view.recorded) for view in final):
            raise UnsupportedRun("the run changes when its calls of the library are recorded")
        for index, call in zip(steps, calls, strict=True):
            phases[index] = phases[index]._replace(kind=call.move.kind, jump=call.move.jump)
        used = {0, *list_used_replicas(self._trace)}
        recording.statements = [one for one in recording.statements if phases[one.phase].replica in used]
        recording.phases = [phase if phase.replica in used else phase._replace(view=None) for phase in phases]

    def _mark_attempts(self, recording: Recording) -> None:
        """Mark the calls whose exceptions a wrapper provokes and catches, as to abort a transaction, as attempts."""
        for call in recording.statements:
            error, is_in_operation = call.error, recording.get_phase(call).kind == "operation"
            if error is None or call.parent or call.kind not in ("call", "set") or not is_in_operation:
                continue
            may_be_refusal = any(message is None or message in error for message in recording.refusals)
            if may_be_refusal or error.partition("\n")[0] == self._error:
                continue
            call.kind, call.error = "attempt", None
            for one in recording.statements:
                if one.parent and (one.phase, one.error) == (call.phase, error):
                    one.error = None

    def _remove_caught_errors(self, recording: Recording) -> Statement | None:
        """Remove the statements that only test for a feature. Return the one that raises the run's error, if any."""
        # A script that threw the class's own complaint would fail whatever the library does.
        recording.remove([one for one in recording.statements if one.kind == "throw" and one.error is not None])
        raising = [one for one in recording.statements if one.error is not None]
        last = [one for one in raising if one.phase == recording.last_phase]
        fatal = [one for one in last if (one.error or "").partition("\n")[0] == self._error]
        caught = {one.id for one in raising if one not in fatal}
        if any(recording.by_id[id].kind not in ("get", "new", "import") for id in caught):
            raise UnsupportedRun("the class catches an exception of the library")
        # What follows the failure at the top level is the class's cleanup.
        caught |= {one.id for one in recording.statements if fatal and one.id > fatal[-1].id and not one.parent}
        recording.statements = [one for one in recording.statements if one.id not in caught]
        # A comparison that fails within a transaction is no failure of the library's call.
        return fatal[-1] if fatal and not recording.mismatch else None

    def _list_endings(self, recording: Recording, source: ClassSource, may_sort: bool) -> Iterator[Ending]:
        yield from islice(self._list_assertions(Comparisons(recording, may_sort)), MAX_ASSERTIONS)
        if source.is_wrapper:
            may_sort = may_sort and not recording.mismatch  # only views are sorted in place
            yield from islice(self._list_assertions(OriginComparisons(recording, may_sort)), MAX_ASSERTIONS)

    def _list_assertions(self, comparisons: Comparisons | OriginComparisons) -> Iterator[Ending]:
        trace = self._trace
        if len(trace.compared) == 2:
            return comparisons.compare_replicas(*trace.compared)
        me = trace.steps[-1].processes[0] if trace.steps else None
        if self._property == STABLE_RELOAD and me:
            return comparisons.compare_around_last_step(me)
        if self._property == LOCAL_EFFECT and me:
            return comparisons.compare_with_expected(me, read_last_answer(trace, me).get("expected"))
        return comparisons.compare_as_in_error(self._error or "")

    def _shrink(self, recording: Recording, ending: Ending, test: BugTest, readers: Readers) -> Script | None:
        """Return the shortest script with this ending that was found; None if none shows the bug each time."""
        slicer = Slicer(recording, ending)
        slicer.require_receipts()
        slicer.require_no_encoded_data(test.text)
        summary = _SUMMARIES[self._property]
        if self._property == NO_FAILURE and ending.values:  # the complaint in "Class: complaint: values"
            summary = (self._error or "").split(": ")[1]
        header = to_comment_text(f"{', '.join(test.libraries) or 'A bug'}: {summary}. Found by {TOOL}.")

        def write(statements: list[Statement]) -> Script:
            return lay_out(recording, Printer(recording, statements, slicer.is_query).write(), ending, header, readers)

        def fails(statements: list[Statement]) -> bool:
            probe = write(statements).probe
            if probe not in self._outcomes:
                self._outcomes[probe] = _has_values(self._run(test._replace(text=probe), recording, ending), ending)
            return self._outcomes[probe]

        if (statements := slicer.minimize(fails)) is None:
            return None
        # Moving each receipt up to its operation saves variables. That is used only to shorten a long script.
        script, advanced = write(statements), advance_receipts(recording, statements)
        is_shortened = script.text.count("\n") > max(WANTED_LINES, write(advanced).text.count("\n"))
        if is_shortened and fails(advanced):
            script = write(advanced)
        outputs = (self._run(test._replace(text=script.text), recording, ending, seed) for seed in range(self._runs))
        return None if None in outputs else script

    def _run(self, test: BugTest, recording: Recording, ending: Ending, hash_seed: int = 0) -> bytes | None:
        """Run a script. Return its output if it ends with the exception that shows the bug, and else None."""
        path = os.pathsep.join(filter(None, [*recording.path, os.environ.get("PYTHONPATH")]))
        error = "AssertionError" if ending.values else (self._error or "").removesuffix(": ")
        with suppress(TimeoutExpired, OSError, UnicodeError):
            done = test.run(self._folder, PYTHONPATH=path, PYTHONHASHSEED=str(hash_seed))
            if done.returncode == 1 and error in done.stderr.decode(errors="replace"):
                return done.stdout
        return None


def _has_values(output: bytes | None, ending: Ending) -> bool:
    """Return whether a probe script has reached its last statement, with the values of the trace."""
    values = read_probe(output or b"")
    return values is not None and len(values) == len(ending.values) and all(map(is_part, values, ending.values))
