"""Finds a set of parts that a header can lose together, and for every other part a run that shows why it stays.

1. Check the original model. A reduced model must keep the properties that the original claims, or turns out to have.
2. Add one candidate after the other to the set, if the model without the whole set survives a few random runs,
   and if the packets of such runs really lack the set.
3. Put the set through the expensive tests. If one fails, find the part to blame by bisection, and go back to 2.
4. Try to prove the reduced model for any number of processes; failing that, the model without fewer parts.

The set is maximal in that no further candidate could be added. Another set may be larger. Parts may overlap, as a row
and a column of a matrix do, so they are compared as sets of header cells, such as `control[receiver][sender]`.
"""

import time
from bisect import bisect_left
from collections.abc import Callable, Collection, Iterator
from contextlib import contextmanager
from dataclasses import replace
from typing import NamedTuple

from precede.checker.core.limits import poll_stuck_calls
from precede.checker.core.problem import Problem
from precede.checker.core.properties import default_properties
from precede.checker.core.property_records import DELIVERY, INTEGRITY, MINIMALITY, SEND_PROGRESS, TOTAL_ORDER
from precede.checker.core.result import Result
from precede.checker.support.stop_reason import INTERRUPTED, StopReason, time_is_up
from precede.models import Model
from .distance import measure_distance
from .inference import infer_headers
from .names import find_names
from .parts import ANY, INDEX_PLACEHOLDER, SAME, Cell, Part, Parts, collect_cells, describe_path, list_parts
from .random_runs import list_walk_seeds
from .refutation import MAX_STATES, PROMPTNESS, Failure, Tester, find_failure
from .removal_proof import RemovalProver
from .result import HeaderResult, Need, PartResult
from .shapes import AUTHOR, RELAY, SENDER, Scalar, Shape
from .trials import GROWTH, Test, Trials

SAMPLED_RUNS = 40
"""The number of random runs from whose packets the shape of the header is inferred."""


class _Refutation(NamedTuple):
    """Why a part stays: this test failed without it, when these `others` were removed too."""

    others: Parts
    test: Test


class _Finished(Exception):
    """The original model is wrong or cannot be checked, so there is nothing to remove parts from."""


def list_required_properties(model: Model) -> tuple[str, ...]:
    """Return the properties that make a model correct. Total order can take the place of causal order."""
    names = model.claims if TOTAL_ORDER.name in model.claims else default_properties(model)
    return tuple(name for name in names if name not in (MINIMALITY.name, PROMPTNESS))


class HeaderAnalysis:
    """The analysis of one model within the bounds of a problem, for at most so many `seconds`.

    With `may_lower_sends`, the bound is lowered until it has few enough states. With `has_default_bound`, the models
    must also pass a plain `precede check`. Raises ModelError if the original model fails. After Ctrl-C or the time
    limit, the result has what was established until then.
    """

    def __init__(
        self,
        problem: Problem,
        seconds: float | None,
        on_text: Callable[[str], None],
        may_lower_sends: bool = False,
        has_default_bound: bool = False,
    ) -> None:
        self.loaded = problem.calls.loaded
        self.result = HeaderResult(self.loaded, problem.bounds)
        self.tester = Tester(problem, seconds, on_text)
        self.required = list_required_properties(self.loaded.model)
        self.trials = Trials(self.tester)
        self.prover = RemovalProver(self.tester, self.required, self.result)
        self._seconds, self._may_lower_sends = seconds, may_lower_sends
        self._has_default_bound = has_default_bound
        # Set once, when the header has been sampled.
        self._candidates: list[Part] = []
        self._names: dict[Shape, str] = {}
        # The current selection: the parts that go together, and the parts that stay.
        self.removed: Parts = ()
        self._refuted: dict[Part, _Refutation] = {}

    def decide(self) -> HeaderResult:
        """Find only which parts are needed within the bound."""
        with self._recording_stops():
            self._find_removable_set()
        return self.result

    def run(self) -> HeaderResult:
        """Also find the shortest runs and the distance from the optimum, and try a proof."""
        with self._recording_stops():
            self._find_removable_set()
            self._explain()
            while not self._prove_removed():  # the prover's own tests have refuted the set
                self._select_and_test()
                self._explain()
        return self.result

    def check_original(self) -> HeaderResult:
        """Find only whether a plain `precede check` refutes the model; if so, the result has a `fault`."""
        self.required = self.tester.properties = default_properties(self.loaded.model)
        with self._recording_stops():
            if failure := self.tester.check_default_bound(self.loaded):
                self._accept_failure_of_original(failure)
        return self.result

    @contextmanager
    def _recording_stops(self) -> Iterator[None]:
        started = time.monotonic()
        try:
            with poll_stuck_calls(self.tester.poll_call):
                yield
        except _Finished:
            self.result.parts = []
        except TimeoutError:
            self.result.stopped = time_is_up(self._seconds or 0)
        except KeyboardInterrupt:
            self.result.stopped = INTERRUPTED
        if self.result.stopped and not self.result.parts:
            self.result.parts = self._describe_unfinished()
        self.result.seconds = time.monotonic() - started

    def _find_removable_set(self) -> None:
        self._settle_properties()
        runs = self.tester.sample(self.loaded, list_walk_seeds(SAMPLED_RUNS))
        headers = infer_headers((packet, run.bounds.processes) for run in runs for packet in run.packets)
        self.trials.headers = headers
        self.result.evaluated = sum(shape.roles.total() for shape in headers)
        self.result.has_relays = AUTHOR in headers.packet.named_roles
        self._candidates, self._names = list_parts(headers), find_names(self.loaded.model, headers)
        self._select_and_test()

    # Step 1: the original model.

    def _settle_properties(self) -> None:
        """Leave in `tester.properties` those that the original model has, and that a reduced one must keep."""
        tester, is_direct = self.tester, self.loaded.model.direct
        further = (DELIVERY.name,) if is_direct else (DELIVERY.name, INTEGRITY.name, SEND_PROGRESS.name)
        tester.properties = tuple(dict.fromkeys((*self.required, *further, PROMPTNESS)))
        search = self._search_original()
        while failure := find_failure(search, self.required) or find_failure(search, tester.properties):
            self._accept_failure_of_original(failure)
        if not search.complete:
            self.result.stopped = search.stopped
            raise _Finished
        self.result.delays_sends = search.refuses_sends
        if search.refuses_sends and is_direct and SEND_PROGRESS.name not in tester.properties:
            tester.properties += (SEND_PROGRESS.name,)
        if self._may_lower_sends or search.distinct_states:
            tester.max_states = 2 * max(MAX_STATES, search.distinct_states or 0)
        for test in (tester.check_default_bound, tester.screen) if self._has_default_bound else (tester.screen,):
            while failure := self.trials.apply(test, ()):
                self._accept_failure_of_original(failure)

    def _search_original(self) -> Result:
        """Model-check the original. If that is allowed, lower the bound on sends until it has few enough states."""
        tester, limit = self.tester, MAX_STATES if self._may_lower_sends else None
        while True:
            search = tester.search(self.loaded, tester.bounds, tester.properties, limit)
            if search.stop_reason is not StopReason.STATE_LIMIT or tester.bounds.sends == 1:
                return search
            tester.bounds = self.result.bounds = replace(tester.bounds, sends=tester.bounds.sends - 1)

    def _accept_failure_of_original(self, failure: Failure) -> None:
        """Stop demanding a property that the original model lacks. If the model is wrong without it, finish."""
        tester = self.tester
        if failure.error:
            raise failure.error
        if failure.property in self.required or failure.property not in tester.properties:
            self.result.fault = tester.shorten(self.loaded, failure)
            raise _Finished
        tester.properties = tuple(name for name in tester.properties if name != failure.property)
        if failure.property == PROMPTNESS:
            self.result.needless_wait = tester.shorten(self.loaded, failure)
        self.trials.forget_outcomes()
        self._refuted.clear()

    # Steps 2 and 3: the selection.

    def _select_and_test(self) -> None:
        """Select parts until their set passes all tests, and enter them in the result."""
        tester, result = self.tester, self.result
        result.parts = []
        tests = [tester.explore, tester.run_randomly]
        if tester.has_completed_default_bound:
            tests.append(tester.check_default_bound)
        else:
            tester.evidence.pop("default", None)  # that evidence is about the original model
        tests.append(tester.run_long)
        self._select()
        # Each new selection must pass the earlier tests again, so the search for a failing test starts over.
        while True:
            failed = next((test for test in tests if self.trials.apply(test, self.removed)), None)
            if failed is None:
                break
            self._blame(failed)
            self._select()
        result.delays_sends |= tester.refuses_sends
        result.properties, result.evidence = tester.properties, list(tester.evidence.values())
        result.parts = [self._describe(part, Need.NOT_WITHIN_BOUND) for part in self.removed]
        result.parts += [
            self._describe_kept(part, *self._recall_failure(part)) for part in self._list_kept(self._refuted)
        ]
        result.opaque = self._describe_opaque()

    def _describe_opaque(self) -> str | None:
        """Return a clause on a value that stays in the header, and of which a part might go."""
        gone = collect_cells(self.removed)
        for shape in self.trials.headers.walk():
            if (
                isinstance(shape, Scalar)
                and shape.opaque
                and any(Cell(shape, each) not in gone for each in shape.roles)
            ):
                path = describe_path(INDEX_PLACEHOLDER.sub(ANY, shape.path))
                return f"{path} is {shape.opaque}, and was not taken apart; send tuples, dicts or objects instead"
        return None

    def _select(self) -> None:
        """Remove each candidate in turn that passes the cheap tests, unless its earlier refutation still applies."""
        self.removed = ()
        for part in self._candidates:
            if part in self._refuted and set(self._refuted[part].others) <= set(self.removed):
                continue
            self._refuted.pop(part, None)
            if part.cells <= collect_cells(self.removed):
                continue
            if self.trials.screen(self.removed, part):
                self._refuted[part] = _Refutation(self.removed, self.tester.screen)
            else:
                self.removed += (part,)

    def _blame(self, test: Test) -> None:
        """Find a removed part whose addition to those before it makes the test fail, and rule it out."""
        parts = self.removed
        # The length of the shortest prefix whose removal fails the test. With 0, the original model fails it.
        length = bisect_left(range(len(parts)), True, key=lambda n: self.trials.apply(test, parts[:n]) is not None)
        if length:
            self._refuted[parts[length - 1]] = _Refutation(parts[: length - 1], test)
        elif failure := self.trials.apply(test, ()):
            self._accept_failure_of_original(failure)

    # The report on each part.

    def _describe_unfinished(self) -> list[PartResult]:
        """Return the table of a stopped selection. Only a part with a failure is decided: any other may yet get one."""
        return [
            self._describe_kept(part, *self._recall_failure(part))
            if part in self._refuted
            else self._describe(part, Need.UNDECIDED)
            for part in (*self.removed, *self._list_kept(self._candidates))
        ]

    def _list_kept(self, among: Collection[Part]) -> list[Part]:
        """Return the smallest of these parts that stay. A row of a matrix is not listed if one of its cells is."""
        gone = collect_cells(self.removed)
        kept: list[Part] = []
        refuted = [part for part in self._candidates if part in among and part.cells - gone]
        for part in sorted(refuted, key=lambda part: len(part.cells)):
            if self._find_repeated(part) or not any(other.cells - gone <= part.cells for other in kept):
                kept.append(part)
        shapes = list(self.trials.headers.walk())
        return sorted(kept, key=lambda part: (shapes.index(part.shape), refuted.index(part)))

    def _find_repeated(self, part: Part) -> str | None:
        """Return an expression that equals the part, such as `clock[sender]`; None if that reads a removed cell."""
        if part.shape.source:
            shape, roles = part.shape.source
            patterns = [roles]
            if self.tester.bounds.self_addressed != "forbidden":  # the receiver may be the sender
                patterns.append((SENDER,) * len(roles))
            senders = (AUTHOR, RELAY) if AUTHOR in shape.named_roles else (SENDER,)
            read = []
            for pattern in patterns:
                for sender in senders:
                    read.append(Part(shape, tuple(sender if role == SENDER else role for role in pattern)))
            if collect_cells(read) & collect_cells(self.removed):
                return None
        return part.shape.repeats if part.is_whole else None

    def _recall_failure(self, part: Part) -> tuple[Parts, Failure]:
        """Return the other parts that were gone when this one was refuted, and the failure."""
        others, test = self._refuted[part]
        failure = self.trials.apply(test, (*others, part))
        assert failure is not None
        return others, failure

    def _describe(self, part: Part, need: Need) -> PartResult:
        repeats = self._find_repeated(part)
        constants = [(path, value) for path, value in part.constants if value]
        read_as = ", ".join(f"{value!r} at {path}" if path else repr(value) for path, value in constants)
        return PartResult(part.path, self._names.get(part.shape), need, repeats, read_as=read_as or None)

    def _describe_kept(self, part: Part, others: Parts, failure: Failure) -> PartResult:
        need = Need.NEEDED if failure.is_conclusive else Need.UNDECIDED
        if failure.property == GROWTH:
            need, others = Need.SAVES_SPACE, ()
        return replace(self._describe(part, need), failure=failure, once_gone=tuple(other.path for other in others))

    def _explain(self) -> None:
        """Shorten the run of each needed part, and measure the distance from the optimum."""
        for position, part in enumerate(self._list_kept(self._refuted), len(self.removed)):
            others, failure = self._recall_failure(part)
            if failure.is_conclusive and failure.property != GROWTH:
                others, failure = self._isolate(part, others, failure)
                failure = self.tester.shorten(self.trials.reduce((*others, part)).loaded, failure)
                self.result.parts[position] = self._describe_kept(part, others, failure)
        counters = self.trials.build_entry_counter(()), self.trials.build_entry_counter(self.removed)
        self.tester.activity = "the distance from the optimum"
        self.result.distance = measure_distance(self.tester, *counters)

    def _isolate(self, part: Part, others: Parts, failure: Failure) -> tuple[Parts, Failure]:
        """Put back as many of the other parts as possible while the model still fails without this one."""
        test = self._refuted[part].test
        if alone := self.trials.apply(test, (part,)) or self.trials.apply(self.tester.explore, (part,)):
            return (), alone
        for other in others:
            fewer = tuple(kept for kept in others if kept != other)
            if simpler := self.trials.apply(test, (*fewer, part)):
                others, failure = fewer, simpler
        return others, failure

    # Step 4: the proof.

    def _prove_removed(self) -> bool:
        """Mark the parts whose removal is proved. Return False if the attempt has refuted one instead."""
        result, prover = self.result, self.prover
        if self.removed and (obstacle := prover.find_obstacle()):
            result.why_unproved = obstacle
            return True
        # Unused fields and diagonals leave the model's own invariant intact, so their removal is the easiest to prove.
        simple = tuple(part for part in self.removed if part.is_whole or SAME in part.pattern)
        for parts in filter(None, dict.fromkeys((self.removed, simple))):
            if self.trials.apply(prover.attempt, parts) and parts == self.removed:
                result.parts = []
                self._blame(prover.attempt)
                return False
            if reason := prover.explain_missing_proof(self.trials.reduce(parts).loaded):
                result.why_unproved = result.why_unproved or reason
                continue
            result.proved = prover.goals
            for part in parts:
                result.parts[self.removed.index(part)] = self._describe(part, Need.NEVER)
            break
        return True
