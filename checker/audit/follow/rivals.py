"""Try the other readings of a growing log (--follow) on its latest events, as an audit of the whole log would."""

import pyarrow as pa
import pyarrow.compute as pc

from ..execution_audit import AuditOptions
from ..handlers.handler_order import OrderRules
from ..output.report import KEY_FINDING_LABELS
from ..process_readings import Files, compare_processes
from ..readers.vocabulary import Vocabulary
from ..readings import Choice
from ..runner import wrap_events
from ..tables import IGNORED
from ..trials import Trial

MAX_LOOSE_TABLES = 256
"""A table for each line would take far more memory than its event, so this many are combined."""
LINES_OR_TIMES = Choice(
    "lines and times disagree on the order of events",
    {"the times are right": {"order": "time"}, "the lines are in order": {"field": "time="}},
)
BY_KEY = Choice("messages of one key may be out of order across replicas or senders; give --key FIELD", {})


class RecentEvents:
    """Keeps the events of one to two times `window` messages, and collects the `choices` that they leave open."""

    def __init__(self, name: str, words: Vocabulary, rules: OrderRules, window: int) -> None:
        self.choices: dict[str, Choice] = {}  # by their reasons
        self.is_audited = True
        """Whether the caller has compared keys and times, if the log has any to compare."""
        self._options = AuditOptions([name], diagrams=0, is_stored=False, words=words, rules=rules)
        self._combined: list[pa.Table] = []
        self._loose: list[pa.Table] = []
        self._rows, self._max_rows = 0, 4 * window

    def add(self, events: pa.Table) -> None:
        """Add the next `EVENTS`. If that makes too many, try the readings, and forget the older half."""
        self._loose.append(events.filter(pc.not_equal(events["kind"], IGNORED)).sort_by("line"))
        self._rows += self._loose[-1].num_rows
        if len(self._loose) >= MAX_LOOSE_TABLES:
            self._combined, self._loose = [*self._combined, pa.concat_tables(self._loose).combine_chunks()], []
        if self._rows > self._max_rows:
            self.finish()
            newer = pa.concat_tables([*self._combined, *self._loose])[-self._max_rows // 2 :]
            self._combined, self._loose, self._rows = [newer], [], newer.num_rows

    def finish(self) -> None:
        """Try the readings of the events that are kept."""
        if self._rows:
            self.compare(pa.concat_tables([*self._combined, *self._loose]))

    def compare(self, events: pa.Table) -> None:
        """Try the readings of some `EVENTS`."""
        trial = Trial(wrap_events(events), {}, self._options)
        outcome = None if self.is_audited else trial.try_out()
        choices = [compare_processes(trial, outcome, Files())]
        if outcome:
            choices.append(LINES_OR_TIMES if "time-order" in outcome.codes else None)
            choices.append(BY_KEY if any(outcome.totals[kind] for kind in KEY_FINDING_LABELS) else None)
        self.choices = {choice.reason: choice for choice in choices if choice} | self.choices
