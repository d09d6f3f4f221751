"""List the plausible readings of the files of sends and deliveries, and try them all. The files are parsed once.

A reading says which files are one process (`guessed_processes`), and then which are one run and in which order
(`arrangement`). A reading that does not fit the events is dropped. If the others disagree, each gets a command that
settles all three questions. If they all hold, `process_readings` tries what no name suggests.
"""

from collections import defaultdict
from collections.abc import Callable, Sequence
from dataclasses import replace
from typing import Any, NamedTuple

import numpy as np

from precede.checker.support.verdicts import Verdict
from .arrangement import Arrangement
from .execution_audit import AuditOptions, AuditOutcome
from .file_periods import are_topics, follow_each_other, measure_periods
from .guessed_processes import (
    Naming,
    group_by_execution,
    is_guess,
    list_merged_files,
    list_similar_files,
    name_by_shared_names,
    name_by_words,
    name_each_file,
    name_part,
    rename_logs,
)
from .process_readings import Files, compare_processes
from .readers.read_stats import LogSurvey
from .readers.sources import Log
from .readings import PROCESS_QUESTION, Choice, require_agreement
from .trials import MISFITS, Events, Trial

MAX_READINGS = 8
"""With more ways to name the processes, none is tried, and the user is asked."""
Evaluate = Callable[[Arrangement], AuditOutcome]
"""Returns the outcome of an arrangement's `main`, without what only a report needs."""


class Decision(NamedTuple):
    """The arrangement to report, with its outcome, and what the user must still choose."""

    arrangement: Arrangement
    outcome: AuditOutcome
    choice: Choice | None


class _Reading(NamedTuple):
    """A naming of the processes, with the options that state it, and the decision about runs and order under it."""

    naming: Naming
    options: dict[str, Any]
    decision: Decision

    @property
    def verdict(self) -> Verdict | None:
        return None if self.decision.choice else self.decision.outcome.verdict

    def list_options(self) -> dict[str, dict[str, Any]]:
        """Return the options of a command for each answer to the remaining question."""
        choice, condition = self.decision.choice, self.naming.condition
        if not (choice and choice.options):
            return {condition: self.options}
        return {f"{condition}, and {further}": self.options | options for further, options in choice.options.items()}


class FileReadings:
    """Has the `likeliest` arrangement, and compares the other readings with it. `order` is the user's --order."""

    def __init__(self, events: Events, survey: LogSurvey, options: AuditOptions, order: str | None) -> None:
        self._parsed, self._survey, self._order = Trial(events, {}, options), survey, order
        self._notes = list(survey.options.notes)  # an arrangement adds its own
        self.likeliest = Arrangement(events, survey, options, order)
        one_run = {log.default: group.name for group in self.likeliest.groups for log in group.logs}
        executions = group_by_execution(survey, {**survey.joined, **one_run})
        self._merged = list_merged_files(survey)
        self._shared = name_by_shared_names(survey, executions)
        self._similar = [] if survey.options.naming else list_similar_files(executions)

    @property
    def has_rivals(self) -> bool:
        """Whether `decide` may prefer another arrangement than the `likeliest`."""
        return bool(self._merged or self._shared or self._similar)

    def decide(self, result: AuditOutcome, evaluate: Evaluate) -> Decision:
        """Try the other readings, given the `result` of the likeliest one."""
        guess = Decision(self.likeliest, result, self.likeliest.compare(result))
        namings = self._list_namings(guess)
        decision = self._compare_namings(guess, namings, evaluate)
        if decision.choice or decision.outcome.verdict != Verdict.HOLDS:
            return decision
        main, logs = decision.arrangement.main, decision.arrangement.survey.logs
        tried = {self._survey.logs[number].path for one in namings for number in one.list_joined(self._survey.logs)}
        named = {log.form.layout.process or "" for log in logs} - {""}
        guessed = {log.form.layout.process or "" for log in logs if log.path_names and log.path not in tried}
        places = {self._survey.options.name(log.path): str(log.place) for log in logs}
        files = Files([places[name] for name in main.options.files], guessed, named - guessed)
        return decision._replace(choice=compare_processes(main, decision.outcome, files))

    def _compare_namings(self, guess: Decision, namings: Sequence[Naming], evaluate: Evaluate) -> Decision:
        result = guess.outcome
        if not namings:
            return guess
        if len(namings) > MAX_READINGS:
            options = {naming.condition: {"naming": naming.field} for naming in namings}
            return guess._replace(choice=Choice(PROCESS_QUESTION, options))
        readings = [self._try(naming, guess, evaluate) for naming in namings]
        decisions = [guess, *(reading.decision for reading in readings)]
        misfits = MISFITS - frozenset.intersection(*(decision.outcome.codes for decision in decisions))
        readings = [reading for reading in readings if self._fits(reading, guess, misfits)]
        if all(reading.decision is guess for reading in readings):
            return guess
        verdicts = {reading.verdict for reading in readings}
        options = {condition: one for reading in readings for condition, one in reading.list_options().items()}
        agree = len(readings) == 1 or verdicts in ({Verdict.HOLDS}, {Verdict.VIOLATED})
        # Joining two senders would make their equal ids pass for retries, so only separate runs explain such ids.
        may_hide_ids = "sent-twice" in result.codes and readings[0].decision.outcome.executions <= result.executions
        if agree and _is_misfit(guess, misfits) and not may_hide_ids and verdicts != {result.verdict}:
            return self._adopt(readings[0])
        verdicts.add(None if guess.choice else result.verdict)
        return guess._replace(choice=require_agreement(verdicts, Choice(PROCESS_QUESTION, options)))

    def _adopt(self, reading: _Reading) -> Decision:
        """Return the decision of a reading that replaces the guess. Its remaining commands state its naming."""
        decision = reading.decision
        decision.arrangement.survey.options.notes.append(f"only one reading fits: {reading.naming.condition}")
        if decision.choice:
            return decision._replace(choice=decision.choice._replace(options=reading.list_options()))
        return decision

    def _list_namings(self, guess: Decision) -> list[Naming]:
        """Return the different ways to name the processes; none if only the guess is plausible, or matters."""
        survey = self._survey
        if guess.outcome.verdict == Verdict.VIOLATED and not (guess.choice or self._merged):
            return []  # joining files undoes no violation
        namings = [name_part(survey, 1, self._merged[0].path_names[0])] if self._merged else []
        namings += self._shared
        if similar := [logs for logs in self._similar if self._may_have_one_writer(logs, guess.outcome)]:
            namings.append(name_by_words(similar))
        distinct: dict[object, Naming] = {}
        for naming in [name_each_file(survey), *namings] if namings else ():
            distinct.setdefault(naming.partition(survey.logs), naming)
        return list(distinct.values())

    def _try(self, naming: Naming, guess: Decision, evaluate: Evaluate) -> _Reading:
        """Audit the files as the command with this naming would."""
        options = {"naming": naming.field}
        if is_guess(naming, self._survey.logs):
            return _Reading(naming, options, guess)
        own = replace(self._survey.options, notes=list(self._notes), doubts=list(self._survey.options.doubts))
        survey, numbers = rename_logs(self._survey, naming, own, self._order)
        events, _, audit_options = self._rename(self._parsed, naming).renumber(numbers)
        arrangement = Arrangement(events, survey, audit_options, self._order)
        if arrangement.merge_overlapping_files():
            options["order"] = "merge"
        outcome = evaluate(arrangement)
        # Their order is a guess here, whereas the command would audit such files apart.
        outcome.is_contested = any(log.is_unordered for log in survey.logs)
        return _Reading(naming, options, Decision(arrangement, outcome, arrangement.compare(outcome)))

    def _rename(self, trial: Trial, naming: Naming) -> Trial:
        files = self._parsed.options.files
        return trial.rename({files[number]: process for number, process in naming.processes.items()})

    def _fits(self, reading: _Reading, guess: Decision, misfits: frozenset[str]) -> bool:
        """Return whether the events allow a reading."""
        decision = reading.decision
        if _is_misfit(decision, misfits):
            return False
        if decision is guess:
            return True
        has_times = all(log.form.layout.sampled_fields("time") for log in self._survey.logs)
        if has_times and "cycle" not in guess.outcome.codes and _is_misfit(decision, frozenset({"cycle"})):
            return False
        # While a choice is open, the outcome may have the files of one process in several executions.
        as_one = self._try_in_place(reading.naming) if decision.choice else decision.outcome
        return not self._joins_replicas(reading.naming, as_one, guess.outcome)

    def _may_have_one_writer(self, logs: Sequence[Log], apart: AuditOutcome) -> bool:
        """Return whether some of these files may follow each other, or have a topic each."""
        relations = self.likeliest.relations
        periods = measure_periods(relations.extents.to_pylist())
        known = {log.number: periods[log.number] for log in logs if log.number in periods}
        if len(known) < 2:  # spans have no periods
            return False
        if np.isnan(list(known.values())).any():
            naming = name_by_words([logs])
            return not self._joins_replicas(naming, self._try_in_place(naming), apart)
        *others, last_to_start = sorted(known.values())
        first_to_end = min(others, key=lambda period: period[1])
        return are_topics(relations.find_topics(), known) or follow_each_other([first_to_end, last_to_start], logs)

    def _try_in_place(self, naming: Naming) -> AuditOutcome:
        """Return the outcome of a naming with the runs and the order of the likeliest reading."""
        return self._rename(self.likeliest.main, naming).try_out()

    def _joins_replicas(self, naming: Naming, as_one: AuditOutcome, apart: AuditOutcome) -> bool:
        """Return whether a naming joins files that sends address by name, or of which one gets all their messages."""
        receipts = defaultdict(list)
        for stats in self._survey.stats:
            if stats.log.number in naming.processes:
                receipts[naming.processes[stats.log.number]].append(stats.messages - stats.sends)
        copies = apart.deliveries - as_one.deliveries
        is_misaddressed = "not-addressed" in as_one.codes - apart.codes
        return is_misaddressed or 0 < copies == sum(sum(own) - max(own) for own in receipts.values())


def _is_misfit(decision: Decision, codes: frozenset[str]) -> bool:
    """Return whether one of these problems leaves a reading without a verdict. An open choice may still remove it."""
    outcome = decision.outcome
    return not decision.choice and outcome.verdict == Verdict.INCOMPLETE and not codes.isdisjoint(outcome.codes)
