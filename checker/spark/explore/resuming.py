"""Decide whether an exploration resumes the levels in its folder, or computes new ones that will replace them.

A finished search of the user's code is never reused. An unfinished one is resumed if the user's files are unchanged.
"""

from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, closing, contextmanager
from dataclasses import dataclass, field
from typing import Any

from precede.checker.core.loading.user_files import UserFiles
from precede.checker.core.model_calls import ModelCalls
from precede.checker.search.explicit.checks.local_checks import FAILURE
from precede.checker.search.explicit.steps.step_errors import ForwardingNeeded
from ..replacement import NEXT_FOLDER, RESTART_NOTE, replace_result
from ..storage import StoragePath, copy_access, remove
from .folder import PROBLEM_FILE, ExplorationFolder, LevelRecord, read_level_records, read_problem
from .old_levels import has_old_levels
from .tables import TABLES

OLD_LEVELS_NOTE = "the levels in --out are computed again, since those of a version before 0.6 may be wrong"
EARLIER_TABLES_NOTE = "--out keeps the tables of the earlier search until this one is finished"


@dataclass
class Resumption:
    """Chooses the folder in which a search runs. `notes` tell the user what became of earlier work."""

    calls: ModelCalls
    describe: Callable[[], dict[str, Any]]  # returns the problem
    user_files: UserFiles
    wanted: Sequence[int]  # the masks of the properties whose violations together end the search
    notes: list[str] = field(default_factory=list)
    has_result: bool = False  # the caller sets this if its search has finished

    @contextmanager
    def open(self, out: StoragePath) -> Iterator[ExplorationFolder]:
        """Lock `out`, and provide the folder for the search. Raises the errors of `ExplorationFolder.open`.

        A search may discover that the model forwards the messages of others. The states must then track those, so the
        folder is emptied and `retry_with_forwarding` starts again. Resuming remembers that.
        """
        with closing(ExplorationFolder(out, self.user_files)) as folder:
            earlier = folder.open(self.describe())
            if not earlier:
                folder.start_again(self.describe())
            is_replaced = bool(earlier) and not self._try_to_resume(out)
            if not is_replaced:
                remove(out / NEXT_FOLDER)
            with ExitStack() as cleanup:
                working = cleanup.enter_context(self._open_next(out)) if is_replaced else folder
                try:
                    yield working
                except ForwardingNeeded:
                    working.start_again(self.describe())
                    raise
            if not is_replaced:
                return
            if self._is_finished(earlier) and not self.has_result:
                self.notes.append(EARLIER_TABLES_NOTE)
            else:
                replace_result(out, [*TABLES, "levels"], PROBLEM_FILE)

    @contextmanager
    def _open_next(self, out: StoragePath) -> Iterator[ExplorationFolder]:
        path = out / NEXT_FOLDER
        if not ((path / PROBLEM_FILE).is_file() and read_level_records(path) and self._try_to_resume(path)):
            remove(path)
            path.mkdir()
            copy_access(out, path)
        with closing(ExplorationFolder(path, self.user_files)) as folder:
            folder.open(self.describe())
            yield folder

    def _try_to_resume(self, path: StoragePath) -> bool:
        """Return whether the levels in a folder can be used. If so, take over what their search had learnt."""
        problem, records = read_problem(path), read_level_records(path)
        if has_old_levels(path, records):
            self.notes = [OLD_LEVELS_NOTE]
            return False
        stored = problem.get("user_code")
        has_ended = self._is_finished(records) or _collect_violations(records) & FAILURE
        if has_ended and (self.user_files.has_code or stored):
            return False
        if change := self.user_files.explain_change(stored):
            self.notes = [RESTART_NOTE.format(change)]
            return False
        self.notes = []
        self.user_files.inherit(stored)
        if problem.get("forwards") and not self.calls.model.direct:
            self.calls.forwards = True
        return True

    def _is_finished(self, records: Sequence[LevelRecord]) -> bool:
        violated = _collect_violations(records)
        return records[-1].states == 0 or (bool(self.wanted) and all(mask & violated for mask in self.wanted))


def _collect_violations(records: Sequence[LevelRecord]) -> int:
    return sum({1 << position for record in records for position in record.violations})
