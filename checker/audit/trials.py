"""Change parsed events as another reading of their files would, so that it can be tried without parsing them again."""

import json
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import partial
from itertools import chain
from typing import Any, NamedTuple, Protocol

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from .distributed.datasets import Streams, restore_columns, set_columns
from .execution import Array
from .execution_audit import AuditOptions, AuditOutcome
from .file_relations import Query
from .tables import EVENTS
from .totals import Totals

TRIAL_PARTITIONS = 16
"""On Spark, one task checks a further reading of up to so many partitions. Dividing it costs several times more."""
MISFITS = frozenset({"never-sent", "not-addressed", "one-process", "sent-twice"})
"""The codes of the problems which show that a reading does not fit, if another reading lacks them."""
RowBatches = Iterator[list[dict[str, Any]]]
"""Batches of `PARTS` rows."""


class Events(Protocol):
    """The `EVENTS` of all logs, in this process or on Spark."""

    def relate(self, query: Query) -> Streams:
        """Return the results of `file_relations.compare_outlines`."""

    def rewrite(self, change: Callable[[pa.Table], pa.Table]) -> Events:
        """Return the events with `change` applied to each block."""

    def inspect(self, question: Callable[[pa.Table], pa.Table]) -> list[pa.Table]:
        """Return the answer to `question` for each block."""

    def audit(self, joined: Mapping[str, str], options: AuditOptions, done: set[str]) -> RowBatches:
        """Audit the executions not in `done`. `joined` gives a shared name to those that are parts of one."""


class Trial(NamedTuple):
    """The events under one reading, with the shared names of executions and the options of their audit."""

    events: Events
    joined: Mapping[str, str]
    options: AuditOptions

    def with_rules(self, **changes: Any) -> Trial:
        """Return the trial with these fields of its `OrderRules` changed."""
        return self._replace(options=self.options._replace(rules=self.options.rules._replace(**changes)))

    def rename(self, processes: Mapping[str, str]) -> Trial:
        """Return the trial in which the logs with these names belong to other processes."""
        names = [processes.get(file) for file in self.options.files]
        return self._replace(events=self.events.rewrite(partial(_rename_processes, names)))

    def renumber(self, numbers: Array) -> Trial:
        """Return the trial with the logs in another order. `numbers` has the new number of each."""
        if (np.diff(numbers) > 0).all():
            return self
        options = self.options._replace(
            files=[self.options.files[old] for old in np.argsort(numbers)],
            partly_read=frozenset(int(numbers[old]) for old in self.options.partly_read),
            logs_with_steps={int(numbers[old]): path for old, path in self.options.logs_with_steps.items()},
        )
        return Trial(self.events.rewrite(partial(_renumber_files, numbers)), self.joined, options)

    def audit(self, done: set[str]) -> RowBatches:
        """Audit the executions not in `done`."""
        return self.events.audit(self.joined, self.options, done)

    def audit_briefly(self) -> RowBatches:
        """Audit all executions, without what only a report needs."""
        options = self.options._replace(diagrams=0, is_stored=False, needs_costs=False)
        return self.events.audit(self.joined, options._replace(whole_partitions=TRIAL_PARTITIONS), set())

    def try_out(self) -> AuditOutcome:
        """Return the outcome of `audit_briefly`. Its `doubts` are the codes of its problems."""
        outcome = AuditOutcome()
        totals = Totals(outcome, max_traces=0)
        for row in chain.from_iterable(self.audit_briefly()):
            totals.add(json.loads(row["document"]), ())
        outcome.doubts = list(totals.finish())
        outcome.codes = frozenset(outcome.doubts)
        return outcome


def _rename_processes(names: Sequence[str | None], table: pa.Table) -> pa.Table:
    """Give the events of each file the process that `names` has at its number, unless that is None."""
    events = restore_columns(table, EVENTS)
    return set_columns(table, process=pc.coalesce(pa.array(names, pa.string()).take(events["file"]), events["process"]))


def _renumber_files(numbers: Array, events: pa.Table) -> pa.Table:
    return set_columns(events, file=numbers[events["file"].to_numpy()])
