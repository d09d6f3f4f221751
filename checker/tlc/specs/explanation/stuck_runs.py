"""Chooses and orders the lines that say why a run is stuck: in a deadlock, or on a loop that never reaches its goal.

That is the liveness goal (see `relevance`), such as the Q of `P ~> Q`. A specification has many false guards
and few mistakes, so the lines are ordered by how likely they are to show the mistake:

1. Reasons about fairness: `Serve(1)` stays enabled, but no fairness condition covers it. In the short form, the guards
   of a blocked action that is nearer to the goal come before them.
2. An assignment that never changed its variable, and the step that disabled an action for good.
3. The false guards of the blocked actions, with their values. Where no action can change the state, those come
   first whose action got furthest.
4. The origins of those values: the assignments to their variables.

The choice rests on guesses, such as that nobody wants fairness for a crash. It never affects the verdict. An
action's *distance* says how indirectly it can influence the goal, and is infinite if it cannot. The *witness binding*
is the values for which the property fails, such as p = 1; an action on other values *ignores* it.
"""

import math
from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass

from ...common.values import format_value, is_same, list_pairs
from ...traces.findings import MAX_REASON, Finding
from ...traces.tla_trace import TlaTrace
from .actions import UNSATISFIED, Action, Attempts, Failure, Guard, read_attempts
from .brief import MIN_ENTRY, Explanation, abridge, compose, take_first_entry
from .dead_ends import describe_depth, sort_by_progress
from .fairness import ONLY, Loop, name_state
from .guards import MAX_CASES, is_label_test, iter_guard_findings, join_some
from .marks import Marks, indent
from .origins import MAX_VARIABLES, Origins, list_shown_variables
from .passes import Printed
from .relevance import Relevance, is_fault

UNTESTED = Finding(outcome="more fairness would exclude this run; whether the property then holds was not checked")
MAX_GUARDS = 24
"""How many lines the false guards get in a reason."""
MAX_DETAILED_STATES = 30
MAX_REPEATED_VALUE = 60
"""A value with more characters is shown only once."""


def describe_dead_end(
    marks: Marks, trace: TlaTrace, attempts: Attempts, origins: Origins, earlier: Printed, formula: Sequence[Finding]
) -> Explanation:
    """Return why a run cannot go on from its last state. `earlier` has the successors of the states before that.

    `formula` has the lines on the postcondition or the property that is therefore false; a deadlock has none.
    """
    failures, enabled = sort_by_progress(marks, attempts.failures), {one.action for one in attempts.successors}
    opening = describe_depth(trace, attempts) if trace.deepest_states else []
    if not failures:
        return Explanation(compose(formula, opening, []), [*formula, *opening])
    guards = shown = drop_repeated_values(list(iter_guard_findings(marks, failures, trace.states, enabled)))
    idle, sources = origins.explain(origins.slice_variables(guards), guards, MAX_VARIABLES)
    disabling = [] if trace.deepest_states else _describe_disabling_step(marks, trace, failures[0].action, earlier)
    depth = 1 if opening else 0
    why = [*formula, *idle, *disabling, *opening, *indent(guards, depth), *sources]
    if sum(not one.depth for one in guards) > MAX_GUARDS // 2:  # the cases of one guard must not hide another action
        shown = drop_repeated_values(list(iter_guard_findings(marks, failures, trace.states, enabled, max_cases=1)))
    decisive, end = take_first_entry(shown), None
    is_at_first_guards = not formula and not opening and not any(one.guard.rank for one in failures)
    if marks.is_translated(failures[0].guard.node):
        # Each process is at one label, so the guards of its other labels say nothing.
        decisive = shown = [one for one in shown if one.depth or one.location]
        opening = _describe_counters(trace, origins) + opening
    elif is_at_first_guards and (end := _describe_end(marks, failures, guards, origins)):
        decisive, opening = guards, [end]
        shown = [one for one in shown if one.location or f"`{one.expression}` = " not in end.outcome]
    ending = [] if end else _merge(idle[:1], origins.summarize(decisive))
    effect = abridge(formula, MAX_REASON // 2, beside=shown)
    shown = abridge(indent(shown, depth), MAX_GUARDS, "guard", beside=[*effect, *opening, *ending])
    cause = [*opening, *shown, *ending] or guards
    reason = cause + effect if failures[0].guard.outcome == UNSATISFIED else effect + cause
    return Explanation(reason, why, origins.find_last_setter(decisive))


def _describe_counters(trace: TlaTrace, origins: Origins) -> list[Finding]:
    """Return the lines on the processes of an algorithm that are at "Error" or "Done", which have no action."""
    # In an algorithm without processes, pc is a single label. It gets the key None.
    counters = [dict(list_pairs(state.get("pc"))) or {None: state.get("pc")} for state in trace.states]
    lines = []
    for label in ("Error", "Done"):
        processes = sorted((key for key, value in counters[-1].items() if value == label), key=format_value)
        if not processes:
            continue
        subject = "the algorithm is"
        if processes != [None]:
            names = join_some(list(map(format_value, processes)))
            subject = f"the processes {names} are" if processes[1:] else f"the process {names} is"
        lines.append(Finding(outcome=f'{subject} at the label "{label}"'))
        if label == "Error":
            causes: dict[str, Finding] = {}  # by location, since several processes may fail in one procedure
            for process in processes:
                arrival = next(step for step, counter in enumerate(counters) if counter.get(process) == label)
                if cause := origins.name_error_label(arrival):
                    causes[cause.location] = cause
            lines += indent(list(causes.values()))
    return lines


def _merge(idle: Sequence[Finding], origins: Sequence[Finding]) -> list[Finding]:
    quoted = {(one.location, one.expression) for one in idle}
    return [*idle, *(one for one in origins if (one.location, one.expression) not in quoted)][:MIN_ENTRY]


def _quote_fairness(reasons: Sequence[Finding]) -> list[Finding]:
    """Return the lines on the fairness that the specification has; only the first, if they are too many."""
    start = next((n for n, one in enumerate(reasons) if one.outcome.startswith("the specification has")), len(reasons))
    lines = take_first_entry(reasons[start:])
    if len(lines) <= MIN_ENTRY:
        return lines
    return [lines[0]._replace(outcome=lines[0].outcome.replace(ONLY, "the fairness conditions include", 1))]


def _describe_end(
    marks: Marks, failures: Sequence[Failure], guards: Sequence[Finding], origins: Origins
) -> Finding | None:
    """Return one sentence for a state in which every action stops at its first guard, with the values that they read.

    Nothing tells a run that is over from one whose last step has set a value that nobody expects.
    """
    values = [one for one in guards if not one.location and one.outcome.startswith("is ")]
    phrases = {}
    for value in sorted(values, key=lambda one: -(one.step or 0)):
        if value.expression.partition("[")[0].partition(".")[0] in marks.tree.variables:
            phrases[f"`{value.expression}` = {value.outcome.removeprefix('is ')}"] = origins.find_setter(value)
    if not phrases:
        return None
    variables = marks.formulas.list_variables(*(node for one in failures for node in one.guard.list_inputs()))
    (first, setter), *others = phrases.items()
    place = origins.cite_setter(*setter).location if setter else ""
    if not others and len(variables) == 1:
        which = f", which this line has set in step {setter[1]}" if setter and place else ""
        return Finding(0, place, outcome=f"no guard accepts {first}{which}")
    first += f" (set by this line in step {setter[1]})" if setter and place else ""
    listed = join_some([first, *(phrase for phrase, _ in others)])
    return Finding(0, place, outcome=f"every action stops at its first guard, with {listed}")


@dataclass(frozen=True)
class Lasso:
    """A run that ends in a `loop`. An action that is enabled on the loop and never taken is *neglected*.

    A neglected action is *incidental* if it has no fairness and is unlikely to matter, and otherwise a *suspect*. Those
    that are `initially_enabled`, as a new request is, are likelier to have no fairness on purpose.
    """

    marks: Marks
    trace: TlaTrace
    loop: Loop
    relevance: Relevance
    origins: Origins
    initially_enabled: set[Action]

    def describe(
        self, opening: Sequence[Finding], goal: Sequence[Finding], details: Attempts, earlier: Printed
    ) -> Explanation:
        """Return the `opening` lines on the property, among which are those on the `goal`, and then all others.

        `details` has the values of the guards in the loop's first state, and `earlier` the successors before the loop.
        """
        marks, loop, origins = self.marks, self.loop, self.origins
        awaited = self._find_awaited_action()
        disabling = _describe_disabling_step(marks, self.trace, awaited, earlier) if awaited else []
        incidental = self._list_incidental(has_other_reason=bool(disabling))
        suspects = [one for one in loop.neglected if one not in incidental]
        reasons = list(loop.iter_findings(self._rank, details, incidental))
        # The reason speaks of fairness only if a suspect can influence the goal, or its fairness is too weak.
        has_suspect = any(self.relevance.distance(one) < math.inf or one not in loop.uncovered for one in suspects)
        blocked = self._find_blocked(with_branches=True)
        failures = self.relevance.sort_failures(list(blocked))
        if not loop.enabled or self._has_mismatch:  # as in a deadlock
            failures = sort_by_progress(marks, failures)
        guards = self._describe_guards(failures, blocked, MAX_CASES)
        if self.trace.stutters or has_suspect:
            waiting = [one for one in goal if list_shown_variables(marks, [one])][:1]  # its own update may be missing
            variables = origins.slice_variables([*waiting, *guards, *reasons, *goal])
        else:  # the steps of the loop keep the goal from coming true, so what they read matters more than other guards
            variables = [*dict.fromkeys(origins.slice_variables([*goal, *reasons]) + origins.slice_variables(guards))]
        idle, sources = origins.explain(variables, [*goal, *reasons, *guards], MAX_VARIABLES)
        first = reasons + idle + disabling if suspects else idle + disabling + reasons
        why = drop_repeated_values([*opening, *first, *guards, *sources, *loop.mention(incidental)])
        action = take_first_entry([one for one in reasons if one.location or one.depth])
        is_dead_end = self._has_mismatch or not (loop.enabled or (loop.idle and action))
        if self.trace.stutters and guards and is_dead_end and not has_suspect:
            attempts = loop.attempts[len(self.trace.actions)]
            return describe_dead_end(marks, self.trace, attempts, origins, {}, opening)._replace(why=why)
        if has_suspect:
            fairness, setter = [*take_first_entry(reasons)[:MAX_REASON], *_quote_fairness(reasons), UNTESTED], 0
            nearest = min(map(self.relevance.distance, suspects))
            is_blocked_nearer = any(self.relevance.distance(one.action) < nearest for one in failures)
            before, after = ([], fairness) if is_blocked_nearer else (fairness, [])
        else:  # what the steps of the loop do says more than the guard of an action that is not taken
            before = [] if self._has_mismatch else [*disabling, *action[:MIN_ENTRY]]
            before = before if before or guards else reasons[:1]
            cause = [*before, *take_first_entry(guards)]
            read = cause if list_shown_variables(marks, cause) else goal
            after, setter = _merge(idle[:1], origins.summarize(read)), origins.find_last_setter(read)
        helpful = self._select_helpful(failures)
        shown = drop_repeated_values(self._describe_guards(helpful, blocked, max_cases=1))
        before = [*abridge(opening, MAX_REASON // 2, beside=[*before, *shown, *after]), *before]
        return Explanation([*before, *abridge(shown, MAX_GUARDS, "guard", before + after), *after], why, setter)

    def _may_help(self, action: Action) -> bool:
        return self.relevance.distance(action) < math.inf and not is_fault(action)

    @property
    def _has_mismatch(self) -> bool:
        """Whether an action is blocked because a variable cannot take its next value, such as a logged one."""
        guards = (failure.guard for failure in self._find_blocked())
        return any(one.outcome == UNSATISFIED and not self.marks.is_translated(one.node) for one in guards)

    def _rank(self, action: Action) -> tuple[float, ...]:
        """Sort first the actions for the values with which the property fails, and then those nearest to the goal."""
        return self.relevance.ignores_witness(action), action in self.initially_enabled, self.relevance.distance(action)

    def _list_incidental(self, has_other_reason: bool) -> list[Action]:
        is_only_action = len({one.definition for one in self.loop.enabled}) == 1

        def is_incidental(action: Action) -> bool:
            is_other_request = action in self.initially_enabled and self.relevance.ignores_witness(action)
            is_unrelated = self.relevance.distance(action) == math.inf and not is_only_action
            return is_fault(action) or (has_other_reason and is_other_request) or is_unrelated

        return sorted(filter(is_incidental, self.loop.uncovered), key=self._rank)

    def _find_awaited_action(self) -> Action | None:
        """Return the action nearest to the liveness goal among those that are never enabled on the loop."""
        blocked = (failure.action for failure in self.relevance.sort_failures(list(self._find_blocked())))
        return next((one for one in blocked if self._may_help(one) and not self.relevance.ignores_witness(one)), None)

    def _find_blocked(self, with_branches: bool = False) -> dict[Failure, int]:
        """Return the guards that keep an action from ever leaving the loop; `with_branches`, also a branch of one.

        Each comes with the index of the state of the loop in which its action gets furthest.
        """
        marks, loop = self.marks, self.loop
        enabled = {*loop.enabled, *loop.idle}
        closed = loop.list_closed_branches() if with_branches else set()
        # For each blocked action or branch, its false guards in each state.
        tries: dict[object, dict[int, list[Failure]]] = defaultdict(lambda: defaultdict(list))
        for index, attempt in list(loop.attempts.items())[:MAX_DETAILED_STATES]:
            for failure in attempt.failures:
                branch = failure.guard, failure.mark.case
                if failure.action not in enabled:
                    tries[failure.action][index].append(failure)
                elif branch in closed and not self._is_in_idle_branch(failure):
                    tries[branch][index].append(failure)
        blocked: dict[Failure, int] = {}
        for by_state in tries.values():
            index, failures = max(by_state.items(), key=lambda item: max(one.guard.rank for one in item[1]))
            if not enabled or not all(_selects_process(marks, one.guard) for one in failures):
                blocked |= dict.fromkeys(failures, index)
        return blocked

    def _is_in_idle_branch(self, failure: Failure) -> bool:
        """Return whether the branch of a false guard is enabled for other values, for which it changes nothing."""
        step = self.loop.idle.get(failure.action)
        assignments = step.assignments.values() if step and failure.action not in self.loop.enabled else ()
        conjuncts = [one.conjunct for one in assignments if not one.is_kept]
        return bool(conjuncts) and all(map(failure.guard.shares_branch, conjuncts))

    def _select_helpful(self, failures: list[Failure]) -> list[Failure]:
        """Return every alternative of the first action, and then the guards of the others that may lead to the goal."""
        ran = {action.name.partition("(")[0] for action in self.trace.actions}
        ran |= {action.definition.name for action in self.loop.enabled}
        by_action: dict[Action, list[Failure]] = {one.action: [] for one in failures}
        for failure in sorted(failures, key=lambda one: one.guard.node.span):
            by_action[failure.action].append(failure)
        helpful: list[Failure] = []
        for action, own in by_action.items():
            # An action that has run, and now stops at its one first guard, only awaits its turn.
            awaits_turn = action.definition.name in ran and own[0].guard == own[-1].guard and not own[0].guard.rank
            if not helpful or (self._may_help(action) and not awaits_turn):
                helpful += own
        return helpful

    def _describe_guards(self, failures: list[Failure], blocked: dict[Failure, int], max_cases: int) -> list[Finding]:
        """Return the lines on the false guards, each in the state whose index `blocked` has."""
        loop = self.loop
        findings: list[Finding] = []
        for index in dict.fromkeys(blocked[one] for one in failures):
            here = [one for one in failures if blocked[one] == index]
            guards = list(iter_guard_findings(self.marks, here, self.trace.states[: index + 1], loop.idle, max_cases))
            if self.trace.stutters and not loop.enabled and not loop.idle:
                return guards
            findings += [Finding(outcome=f"what blocks other steps {name_state(index)}:"), *indent(guards)]
        return findings


def _selects_process(marks: Marks, guard: Guard) -> bool:
    """Return whether a guard tests only a label or constants, which say which actions are meant for a process."""
    has_fixed_cases = not any(one.level for node in guard.path for one in node.sets)
    return is_label_test(marks, guard) or (has_fixed_cases and marks.is_fixed(guard.node, guard.scope))


def _describe_disabling_step(marks: Marks, trace: TlaTrace, awaited: Action, earlier: Printed) -> list[Finding]:
    """Return a line on the step that disabled an action for good, if another action took that step.

    `earlier` has the successors of the states before the run got stuck, the latest first.
    """
    for index, printed in earlier.items():
        successors = read_attempts(printed).successors
        if any(one.action == awaited for one in successors):
            after = tuple(trace.states[index + 1][name] for name in marks.tree.variables)
            taken = [one.action for one in successors if is_same(one.values, after)]
            if not taken or awaited in taken:
                return []
            outcome = f"{taken[0]} in step {index + 1} disabled {awaited}, which is never enabled again"
            return [Finding(0, marks.locate(taken[0].definition), outcome=outcome)]
    return []


def drop_repeated_values(findings: Sequence[Finding]) -> list[Finding]:
    """Return the findings without the lines that repeat a long value."""
    kept, seen = [], set[str]()
    for one in findings:
        is_long_value = one.outcome.startswith("is ") and not one.location and len(one.outcome) > MAX_REPEATED_VALUE
        if not (is_long_value and one.text in seen):
            kept.append(one)
        seen.add(one.text)
    return kept
