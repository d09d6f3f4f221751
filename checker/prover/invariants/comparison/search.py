"""Searches for calls that take every branch of a model, and compares the formulas with CPython on them.

It is a coverage-guided fuzzer with a fixed seed and a fixed amount of work. It begins with the calls of the short
runs, and goes through these stages:

1. Z3 chooses numbers for each outcome of a comparison that those calls lack (concolic.py).
2. Counters are shifted to both sides of each constant of the model.
3. Calls are varied at random.
4. Senders address themselves.

A branch that needs a large collection or many processes is left to lowering.py.

A fault behind a threshold may show only on some of the calls that get there. So a call that takes a new branch is
*explored* in turn: it is solved and varied again, and a short run goes on from it.

`trials.within(work, items)` ends a loop once it has cost that much.
"""

from collections import Counter, defaultdict
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from itertools import product, zip_longest
from typing import Any

import z3

from precede.models import Message, Model
from ...trusted.symexec.translation.handlers import SymbolicProtocol
from ...trusted.symexec.translation.model_interface import STATE
from .branches import Branch
from .calls import Call, Encoding
from .concolic import Execution, Renumbering, Site, solve_outcome
from .fuzzer import SMALL, STAGE_WORK, Fuzzer
from .mutators import Nudge, Shift, Survey
from .trials import ATTEMPTS, CALL_WORK, CELL_WORK, MAX_WORK, BranchReport

Goal = tuple[Site, int]
"""An outcome of a comparison in the model's code: its instruction, and the sign of the difference of its sides."""
FAR = 10 * SMALL
"""A number beyond this one is out of reach of the short runs, and thresholds closer than this count as one."""
DEFAULT_THRESHOLD = 1000
"""Counters are shifted to this number if the model has no large constant."""


def compare_branches(
    model: Model, encoding: Encoding, load: str, seeds: Sequence[Call], on_progress: Callable[[str], None]
) -> BranchReport:
    """Compare the formulas with CPython on every branch for which a call can be found.

    `seeds` are calls on which they agree, and `load` is "unicast", "multicast" or "broadcast". Raises Unsupported, with
    a line of the model, if they differ or Python raises an error, and no obligation is false.
    """
    return _Search(model, encoding, load, on_progress).run(seeds)


class _Search(Fuzzer):
    """Chooses the calls to try. The *ordinary calls* are a selection from those of the short runs."""

    def __init__(self, model: Model, encoding: Encoding, load: str, on_progress: Callable[[str], None]) -> None:
        super().__init__(model, encoding, load, on_progress)
        self.context = z3.Context()
        self.attempts = Counter[Goal]()
        """How often Z3 was asked for each outcome. One that the short runs have counts as asked for often enough."""
        self.largest = 2**31 if encoding.translation.uses_arrays else 2**130  # NumPy's numbers must not overflow
        self.thresholds = {x for x in self.trials.model.code.constants if SMALL < x < self.largest}
        """The numbers at which the model may change its behaviour: its constants, and those that Z3 has found."""

    def run(self, seeds: Sequence[Call]) -> BranchReport:
        ordinary = self._trace_seeds(seeds)
        self._solve_all(ordinary)
        self._explore(MAX_WORK // 4)
        self._shift_counters(ordinary)
        self._explore(MAX_WORK // 8)
        self._vary_at_random(ordinary)
        self._explore(MAX_WORK // 8)
        self._send_to_oneself(ordinary)
        self._explore(MAX_WORK // 8)
        report = self.trials.report()
        for method in {call.method for call in seeds} - {call.method for call in ordinary}:  # too long to be traced
            file, line = self.trials.locate(next(call for call in seeds if call.method == method))
            report.missing.add(Branch(file, line, "", True))
        return report

    def _trace_seeds(self, seeds: Sequence[Call]) -> list[Call]:
        """Note the branches of the short runs, and return some of their calls for each path."""
        by_path = self.trials.add_compared(self.rng.sample(seeds, len(seeds)), 3 * STAGE_WORK)
        # First one call for each path, then a second one, and so on. The methods take turns.
        by_method = defaultdict[str, list[Call]](list)
        for i in range(ATTEMPTS):
            for (method, _), calls in by_path.items():
                if i < len(calls) and (method != "start" or i < 2):
                    by_method[method].append(calls[i])
        turns = zip_longest(*(by_method[method] for method in sorted(by_method)))
        return [call for turn in turns for call in turn if call]

    def _survey(self, call: Call) -> Survey:
        survey = Survey(self.encoding, call)
        self.trials.work += CELL_WORK * survey.parts
        return survey

    def _execute(self, call: Call) -> Execution | None:
        """Return the comparisons that a call makes; None if it takes too long, or traced integers do not fit it."""
        with self.trials.attempt(4 * CALL_WORK) as allowance, suppress(TypeError):
            allowance.spend(3 * CELL_WORK * self.trials.size_of(call))
            return self.trials.model.run_concolically(call, allowance)
        return None

    def _solve_all(self, calls: Sequence[Call]) -> None:
        executions = []
        for call in self.trials.within(STAGE_WORK, calls):
            if execution := self._execute(call):
                executions.append((call, execution))
        # Z3 need not be asked for an outcome that one of these calls has anyway.
        for _, execution in executions:
            self.attempts |= Counter({(note.site, note.sign): ATTEMPTS for note in execution.notes})
        # A call asks Z3 for each outcome at most once, so all outcomes get a turn before the work is spent.
        for call, execution in self.trials.within(MAX_WORK // 4, executions):
            self._solve(call, execution)

    def _solve(self, call: Call, execution: Execution) -> None:
        """Try to change each comparison of a call to an outcome that has seldom been asked for."""
        notes_by_goal = defaultdict[Goal, list[int]](list)  # the indexes of the notes that could be given this outcome
        for index, note in enumerate(execution.notes):
            for sign in note.other_signs:
                notes_by_goal[note.site, sign].append(index)
        for (site, sign), indexes in notes_by_goal.items():
            if self.attempts[site, sign] < ATTEMPTS:
                self.attempts[site, sign] += 1
                index, solution = self.rng.choice(indexes), None
                with self.trials.attempt() as allowance:
                    solution = solve_outcome(execution, index, sign, self.context, self.rng, allowance)
                if solution:
                    self._try_solution(call, solution)

    def _try_solution(self, call: Call, numbers: dict[int, int]) -> None:
        """Try the call with the new numbers, and note the threshold that they show."""
        magnitude = max(map(abs, numbers.values()))
        if magnitude >= self.largest:
            return
        if (result := self.trials.vary(call, Renumbering(numbers))) and magnitude > FAR:
            self.trials.beyond.append(result.call)
            if all(abs(magnitude - known) > FAR for known in self.thresholds):
                self.thresholds.add(magnitude)

    def _explore(self, work: int) -> None:
        """Look around the calls that have taken a rare branch."""
        for call in self.trials.within(work, self.trials.unexplored_calls()):
            if execution := self._execute(call):
                self._solve(call, execution)
            parts = self._survey(call).parts
            for _ in self.trials.within(CALL_WORK // 2, range(4)):
                self.trials.vary(call, Nudge(self.rng, 2 / (parts + 1), call.processes))
            self.run_from(call, [self.rng.randint(1, call.processes)], length=6, work=CALL_WORK)

    def _shift_counters(self, ordinary: Sequence[Call]) -> None:
        """Move a number of a call onto or just beyond a threshold, together with some or all of the others."""
        calls = [call for call in ordinary if call.method != "start"]
        thresholds = sorted(self.thresholds) or [DEFAULT_THRESHOLD]
        rounds = product(calls[: 12 * ATTEMPTS], self.rng.sample(thresholds, len(thresholds)))
        work = STAGE_WORK * 3 // 2 if self.thresholds else STAGE_WORK // 2
        for call, threshold in self.trials.within(work, rounds):
            if not (numbers := self._survey(call).numbers):
                continue
            path, number = self.rng.choice(numbers)
            amount = threshold - number + self.rng.choice((-1, 0, 1, 1, 2 * SMALL))
            for applies in _choose_numbers(path, number):
                self.trials.vary(call, Shift(amount, applies))

    def _vary_at_random(self, ordinary: Sequence[Call]) -> None:
        """Change calls slightly, or swap their states. Calls beyond a threshold get most of the work."""
        beyond = self.trials.beyond
        known = [call for call in (*ordinary, *beyond) if call.method != "start"]
        if not known:
            return
        states = defaultdict[tuple[int, int], list[Any]](list)  # by process and count of processes
        for call in known:
            states[call.process, call.processes].append(call.state)
        work = 2 * STAGE_WORK if beyond or self.trials.find_missing() else STAGE_WORK
        for _ in self.trials.within(work, range(MAX_WORK)):
            call = self.rng.choice(beyond if beyond and self.rng.random() < 0.7 else known)
            size = self.trials.size_of(call)
            is_too_large = size * CELL_WORK > CALL_WORK // 20
            if call.method == "start" or is_too_large:
                continue
            if self.rng.random() < 0.3 and (others := states[call.process, call.processes]):
                call = call._replace(state=self.rng.choice(others))
            expected_changes = self.rng.choice((1, 2, 4))
            self.trials.vary(call, Nudge(self.rng, expected_changes / (size + 1), call.processes))

    def _send_to_oneself(self, ordinary: Sequence[Call]) -> None:
        """Let senders address themselves. No proof covers that, but many models have branches for it."""
        protocol = self.encoding
        if isinstance(protocol, SymbolicProtocol) and (protocol.is_prompt or self.trials.model.is_wrapped):
            return  # the formulas assume that no sender does
        for call in self.trials.within(STAGE_WORK // 2, ordinary):
            if isinstance(message := call.argument, Message) and self.trials.find_missing():
                dests = frozenset([call.process, *(() if self.load == "unicast" else message.dests)])
                self.run_from(call._replace(argument=message._replace(dests=dests)), [], length=5, work=CALL_WORK)


def _choose_numbers(path: str, number: int) -> Iterator[Callable[[str, int], bool]]:
    """Yield tests that choose some numbers to be shifted together with this one: all, the state's, or its field's."""
    yield lambda other, x: x >= min(number, 1)
    yield lambda other, x: other.startswith(STATE) == path.startswith(STATE)
    yield lambda other, x: other == path
