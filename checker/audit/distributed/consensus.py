"""Answer the questions of `scope.Scope` for a whole execution, although each task has only a partition of it.

A *log question* is a named fact about the whole log, such as "an id is sent twice". Some have an answer for each
*question label*, a tuple such as (service, topic) that means the same in all partitions. A `Labeller` gives the labels
of array indices.

A task answers each question from the *totals* that it was given, or else from its own events. It reports both its
contributions and the answers that it used. The driver adds the contributions up, and accepts the results only if every
answer agrees with these new totals; otherwise the step runs again with them. Partitions are chosen by hashes, so they
resemble each other, and the first round is usually the last.

This is exact by induction over the questions: all tasks reach the first one alike, so its total is right. If all have
used that, they also reach the second one alike.
"""

import hashlib
import json
from collections import Counter
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from typing import Any, NamedTuple

import numpy as np

from ..execution import Array
from ..scope import Label, Labeller, Scope
from .datasets import CannotPartition, Dataset

MAX_ROUNDS = 30
"""Each round settles at least one more question, and fewer than so many depend on each other."""
MIN_LABELS, MAX_LABELS = 5000, 1_000_000
"""The partitions share `MAX_LABELS` for each question, but each may have `MIN_LABELS`."""
Totals = Mapping[str, Any]
"""For each question, its maximum, or a `Counter` of labels."""


class _Sum(NamedTuple):
    """A task's contribution to a question that has a number for each label."""

    question: str
    labels: list[Label]
    numbers: list[int]


class _Answer(NamedTuple):
    """The answer that a task has used for a question, and the method of `Scope` that gave it."""

    method: str
    question: str
    value: Any


class PartitionScope(Scope):
    """The `Scope` of a task. `totals` come from the previous round, and the `settled` ones from an earlier step.

    `rank` and `send_rank` have the index of each event among all events, and among all sends, of the execution.
    """

    is_whole = False

    def __init__(self, totals: Totals, settled: Totals, rank: Array, send_rank: Array | None = None) -> None:
        self.totals, self.settled, self.rank, self.send_rank = totals, settled, rank, send_rank
        self.maxima: list[tuple[str, Any]] = []  # the task's own value for each question of `maximum`
        self.sums: list[_Sum] = []
        self.answers: list[_Answer] = []
        self.must_repeat = False  # `partition_handlers` sets it to get another round, with the clocks of threads

    def maximum(self, question: str, value: Any) -> Any:
        """Return the greatest `value` of all partitions; for an array, that of each entry."""
        if question in self.settled:
            return self.settled[question]
        answer = np.maximum(value, self.totals.get(question, value))
        self.maxima.append((question, np.asarray(value).tolist()))
        self.answers.append(_Answer("maximum", question, answer.tolist()))
        return answer

    def offer(self, question: str, labels: list[Label]) -> None:
        """Contribute to `unite` without using its answer."""
        self.sums.append(_Sum(question, labels, [1] * len(labels)))

    def unite(self, question: str, labels: list[Label]) -> list[Label]:
        """Return the labels of all partitions, sorted, so that their indices mean the same everywhere."""
        if question in self.settled:
            return _sort(set(self.settled[question]))
        self.offer(question, labels)
        answer = _sort({*labels, *self.totals.get(question, ())})
        self.answers.append(_Answer("unite", question, _digest(answer)))
        return answer

    def are_positive(self, question: str, numbers: Array, label: Labeller, is_needed: bool = True) -> Array:
        """Return for each number whether the sum for its label, over all partitions, is positive."""
        labels, own = label(np.arange(len(numbers))), numbers.astype(np.int64).tolist()
        known = self.totals.get(question, {})
        answer = [known.get(one, number) > 0 for one, number in zip(labels, own, strict=True)]
        self.sums.append(_Sum(question, labels, own))
        if is_needed:  # otherwise the caller ignores the answer, so a wrong one does no harm
            self.answers.append(_Answer("are_positive", question, list(zip(labels, answer, strict=True))))
        return np.array(answer, bool)

    def find_mixed(self, question: str, group: Array, is_rare: Array, label: Labeller) -> Array:
        """Mask the rare entries in a *mixed group*: one with an entry that is not rare in some partition.

        Only the labels of their groups reach the driver, so the caller marks as *rare* the kind of which there are few.
        """
        rare = label(np.flatnonzero(is_rare))
        candidates = set(self.unite(f"{question}: candidates", list(set(rare))))
        mixed = set(self.unite(question, list(candidates.intersection(label(np.flatnonzero(~is_rare))))))
        is_mixed = np.zeros(len(group), bool)
        is_mixed[is_rare] = [one in mixed for one in rare]
        return is_mixed

    def rank_events(self, count: int) -> Array:
        """Return the index in the whole execution of each of the task's `count` events."""
        return self.rank

    def rank_sends(self, sends: Array) -> Array:
        """Return the index among all sends of the execution for `sends`, which are indices of the task's events."""
        assert self.send_rank is not None
        return np.asarray(self.send_rank[sends])

    @contextmanager
    def contribute_only(self) -> Iterator[None]:
        """Within the block, questions are asked for a later step, and their answers are not used."""
        used = len(self.answers)
        yield
        del self.answers[used:]

    def as_json(self, partitions: int) -> dict[str, Any] | None:
        """Return the field `scope` of the task's report; None if the labels of all partitions would be too many."""
        if any(len(one.labels) > max(MIN_LABELS, MAX_LABELS // partitions) for one in self.sums):
            return None
        return {"maxima": self.maxima, "sums": self.sums, "answers": self.answers, "must_repeat": self.must_repeat}


def _sort(labels: set[Label]) -> list[Label]:
    return sorted(labels, key=lambda label: [(part is not None, part) for part in label])


def _digest(labels: list[Label]) -> str:
    return hashlib.sha256(json.dumps(labels).encode()).hexdigest()


class Agreed(NamedTuple):
    """The cached results of a step, the reports of its tasks, and the totals."""

    results: Dataset
    reports: list[dict[str, Any]]
    totals: Totals


def run_until_agreed(run: Callable[[Totals], Dataset]) -> Agreed:
    """Repeat a step until its tasks have used the right answers. Raises CannotPartition."""
    totals: Totals = {}
    for _ in range(MAX_ROUNDS):
        results = run(totals).cache()
        reports = [report for _, report in results.collect_reports()]
        scopes = [report.pop("scope") for report in reports]
        if None in scopes:
            raise CannotPartition("it has too many topics, keys of broadcasts, or races between partitions")
        totals = _add_up(scopes)
        is_finished = not any(scope["must_repeat"] for scope in scopes)
        answers = (_Answer(*answer) for scope in scopes for answer in scope["answers"])
        if is_finished and all(_is_right(answer, totals[answer.question]) for answer in answers):
            return Agreed(results, reports, totals)
        results.release()
    raise CannotPartition("its partitions do not agree on how to read it")


def _add_up(scopes: list[dict[str, Any]]) -> Totals:
    totals: dict[str, Any] = {}
    for scope in scopes:
        for question, value in scope["maxima"]:
            totals[question] = np.maximum(value, totals.get(question, value))
        for question, labels, numbers in scope["sums"]:
            totals.setdefault(question, Counter()).update(dict(zip(map(tuple, labels), numbers, strict=True)))
    return totals


def _is_right(answer: _Answer, total: Any) -> bool:
    if answer.method == "maximum":
        return np.array_equal(total, answer.value)
    if answer.method == "unite":
        return bool(_digest(_sort(set(total))) == answer.value)
    return all((total[tuple(label)] > 0) == is_positive for label, is_positive in answer.value)
