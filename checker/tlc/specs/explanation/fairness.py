r"""Says why fairness does not force the actions that are enabled on the loop of a counterexample, and are not taken.

A condition `WF_v(A)` or `SF_v(A)` covers a step if that is an `<<A>>_v` step. TLC tests this for every successor of
every state on the loop, so it does not matter how the condition is written: for one action, a process, or all of Next.
A run that stutters has a loop of one state.
"""

from collections import defaultdict
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from ...common.values import is_same
from ...traces.findings import Finding
from ...traces.tla_trace import TlaTrace
from ..syntax_tree import CONJUNCTIONS, DISJUNCTIONS, LET_OR_LABEL, Level, Node
from .actions import Action, ActionWriter, Attempts, Branching, Guard, Successor, quote_bounds
from .companions import Callee
from .guards import iter_branch_findings, join_some
from .marks import Case, Mark, Marks, Scope, indent
from .sites import write_if, write_sequence

FAIRNESS = ("$WF", "$SF")
MAX_CONDITIONS = 6
MAX_BRANCHINGS = 3
MAX_IDLE_ACTIONS = 3
ONLY = "the specification has only"


class Condition(NamedTuple):
    """A formula `WF_v(A)` or `SF_v(A)` of the specification, which the `calls` lead to."""

    node: Node
    calls: tuple[Node, ...]


class Unchanged(NamedTuple):
    """The subject of the mark for a step that satisfies the A of the condition `node`, but does not change its v."""

    node: Node


Instance = tuple[Condition, Case]  # a condition with the values of the quantifiers around it
Rank = Callable[[Action], tuple[float, ...]]  # a sort key that puts the likeliest cause first


class SpecificationWriter:
    """Writes the parts of the formula that the configuration names after SPECIFICATION, with print marks.

    `conditions` are the fairness conditions that were found, and `contexts` has the outermost quantifier or test
    around each. There can be others only in the temporal formulas that are `unread`.
    """

    def __init__(self, marks: Marks, specification: Callee | None) -> None:
        self.marks, self.companions, self.specification = marks, marks.companions, specification
        self.conditions: dict[Condition, Scope] = {}
        self.contexts: dict[Condition, Node] = {}
        self.unread: dict[Node, None] = {}

    def write_next(self, writer: ActionWriter) -> str:
        """Return the next-state action, as the writer writes it."""
        return self._write_root(lambda node, scope: "TRUE", writer.write_next)

    def write_enabled(self) -> str:
        """Return a true formula that marks each fairness condition whose action is enabled."""
        return self._write_root(lambda node, scope: self._write_test("ENABLED ", node, scope))

    def write_covering(self) -> str:
        """Return a true formula that marks each fairness condition that covers the step, or would but for its v."""

        def write(node: Node, scope: Scope) -> str:
            action = self.companions.quote(node.operands[1])
            return self._write_test("", node, scope, write_if(action, self.marks.write(Unchanged(node), scope)))

        return self._write_root(write)

    def quote(self, context: Node) -> str:
        """Return the conditions in a context for a person, with the formula that says for which cases they hold."""
        whole = self.companions.abridge(context)
        texts = [self.companions.abridge(one.node) for one, outer in self.contexts.items() if outer is context]
        if all(text in whole for text in texts):
            return f"`{whole}`"
        head = f"{whole.partition(':')[0].rstrip()} : ..." if whole.startswith("\\A") else whole
        return f"{join_some([f'`{text}`' for text in texts])} in `{head}`"

    def _write_test(self, operator: str, node: Node, scope: Scope, otherwise: str = "TRUE") -> str:
        condition = Condition(node, scope.calls)
        self.conditions[condition] = scope
        return write_if(operator + quote_fair_step(self.marks, node), self.marks.write(condition, scope), otherwise)

    def _write_root(
        self, write_condition: Callable[[Node, Scope], str], write_next: Callable[[Node, Scope], str] | None = None
    ) -> str:
        """Write the specification with its fairness conditions and its next-state action given by these functions."""
        marks = self.marks

        def write(node: Node, scope: Scope, context: Node | None = None) -> str:
            outer = node if context is None else context
            builtin, operands = node.builtin, node.operands
            if node.level is not Level.TEMPORAL:
                return "TRUE"
            if node.tag in LET_OR_LABEL:
                return self.companions.write_let(node, write(node.body, scope, context))
            if builtin in CONJUNCTIONS:
                return write_sequence(*(write(operand, scope, context) for operand in operands))
            if builtin == "$BoundedForall":
                bounds, inner = marks.write_bounds(node, scope)
                return write_if(f"\\A {bounds} : {write(operands[0], inner, outer)}", "TRUE")
            if builtin in ("=>", "$IfThenElse") and marks.is_fixed(operands[0], scope):
                branches = (write(one, scope, outer) for one in operands[1:])
                return write_if(self.companions.quote(operands[0]), *branches)
            if builtin in FAIRNESS:
                self.contexts[Condition(node, scope.calls)] = outer
                return write_condition(node, scope)
            if builtin == "[]" and operands[0].builtin == "$SquareAct":
                return write_next(operands[0].operands[0], scope) if write_next else "TRUE"
            if callee := find_temporal_callee(marks, node):
                return marks.write_call(callee, node, scope, lambda body, at: write(body, at, context))
            if not _allows_stuttering(node):
                self.unread[node] = None
            return "TRUE"

        callee = self.specification
        return "TRUE" if callee is None else marks.write_call(callee, callee.body, Scope(), write)


def _allows_stuttering(node: Node) -> bool:
    """Return whether a formula is like `<>[][A]_v`, which is true of every run that stops, and so forces no step."""
    return node.builtin == "$SquareAct" or (node.builtin in ("[]", "<>") and _allows_stuttering(node.operands[0]))


def quote_fair_step(marks: Marks, condition: Node) -> str:
    """Return `<<A>>_v` for `WF_v(A)` or `SF_v(A)`."""
    subscript, action = map(marks.companions.quote, condition.operands)
    return f"<<{action}>>_{subscript}"


def find_temporal_callee(marks: Marks, node: Node) -> Callee | None:
    """Return what a temporal formula calls; None if it passes on another one, which TLC cannot test in a state."""
    callee = marks.companions.find_callee(node)
    return None if callee and any(one.level is Level.TEMPORAL for one in callee.arguments) else callee


@dataclass
class _Activity:
    """What one action does on the loop. Dicts without values are sets that keep their order."""

    enabled_in: set[int] = field(default_factory=set)  # the states in which it can change the state
    covering: dict[Instance, None] = field(default_factory=dict)
    wrong_subscripts: dict[Node, None] = field(default_factory=dict)  # the conditions that would cover it but for v
    is_taken: bool = False
    step_with_choice: int | None = None  # the first step that it takes although it has another successor too
    taken_calls: set[Node] = field(default_factory=set)  # the calls that lead to its steps on the loop
    declined_calls: dict[Node, None] = field(default_factory=dict)  # those that lead to its other successors


class Loop:
    """What the actions and the fairness conditions do on the loop of a `trace`.

    `attempts` and `condition_marks` have, for the index of each state on it, what the actions do there, and the print
    marks of the conditions whose actions are enabled. `enabled` has the actions that can change a state of the loop,
    and `idle` those with a step that changes nothing. `is_consistent` says that some action takes each of its steps.
    """

    def __init__(
        self,
        writer: SpecificationWriter,
        trace: TlaTrace,
        attempts: Mapping[int, Attempts],
        condition_marks: Mapping[int, Sequence[Mark]],
    ) -> None:
        self._writer, self._marks, self._trace, self.attempts = writer, writer.marks, trace, attempts
        self._enabled_conditions = {index: set(_list_instances(marks)) for index, marks in condition_marks.items()}
        self.enabled: dict[Action, _Activity] = {}
        self.idle: dict[Action, Successor] = {}
        self._satisfied: dict[Instance, int] = {}  # the first step of the loop that satisfies each condition
        self._branches: dict[tuple[Action, Branching], dict[bool, int]] = defaultdict(dict)
        """The values that each IF's condition has when its action is taken, with the first such step."""
        self.is_consistent = True
        for index, attempt in attempts.items():
            self._record_state(index, attempt)

    def _record_state(self, index: int, attempt: Attempts) -> None:
        step, states, variables = index + 1, self._trace.states, self._marks.tree.variables
        before, after = (tuple(states[n][name] for name in variables) for n in (index, min(step, len(states) - 1)))
        taken, declined = set[Action](), set[Action]()
        for successor in attempt.successors:
            if is_same(successor.values, before):
                self.idle.setdefault(successor.action, successor)
                continue
            activity = self.enabled.setdefault(successor.action, _Activity())
            covering = _list_instances(successor.marks)
            activity.enabled_in.add(index)
            activity.covering |= dict.fromkeys(covering)
            subjects = (mark.subject for mark in successor.marks)
            activity.wrong_subscripts |= {one.node: None for one in subjects if isinstance(one, Unchanged)}
            calls = [call for one in successor.assignments.values() for call in one.conjunct.scope.calls]
            if is_same(successor.values, after):
                taken.add(successor.action)
                activity.is_taken = True
                activity.taken_calls.update(calls)
                self._satisfied = dict.fromkeys(covering, step) | self._satisfied
            else:
                declined.add(successor.action)
                activity.declined_calls |= dict.fromkeys(calls)
        for branching, mark in attempt.branchings:
            if (action := branching.label.fill(mark.case)) in taken:
                self._branches[action, branching].setdefault(bool(mark.value), step)
        for action in taken & declined:
            self.enabled[action].step_with_choice = self.enabled[action].step_with_choice or step
        self.is_consistent &= bool(taken) or is_same(before, after)

    @property
    def neglected(self) -> list[Action]:
        """The actions that are enabled on the loop, and are not taken on it."""
        return [action for action, activity in self.enabled.items() if not activity.is_taken]

    @property
    def uncovered(self) -> list[Action]:
        """The neglected actions that certainly have no fairness."""
        if self._writer.unread:  # a formula that was not understood may be a fairness condition for any action
            return []
        return [action for action in self.neglected if not self.enabled[action].covering]

    def list_closed_branches(self) -> set[tuple[Guard, Case]]:
        """Return the guards that are false in every state of the loop in which their action is enabled."""
        false: dict[tuple[Guard, Case], set[int]] = defaultdict(set)
        for index, attempt in self.attempts.items():
            for guard, mark in attempt.failures:
                false[guard, mark.case].add(index)
        enabled_in = defaultdict(set, {action: activity.enabled_in for action, activity in self.enabled.items()})
        return {
            (guard, case) for (guard, case), states in false.items() if enabled_in[guard.label.fill(case)] <= states
        }

    def iter_findings(self, rank: Rank, details: Attempts, incidental: Collection[Action]) -> Iterator[Finding]:
        """Yield why each neglected action is not forced, in the order of `rank`, and then what else is remarkable.

        `details` has the reports for the first state of the loop. The `incidental` actions, which are unlikely to
        matter, are left out. Actions of one definition with the same reasons share their lines.
        """
        marks, abridge = self._marks, self._marks.companions.abridge
        groups: dict[tuple[Node, str, frozenset[tuple[Node, bool]]], list[Action]] = defaultdict(list)
        suspects = [action for action in sorted(self.neglected, key=rank) if action not in incidental]
        for action in suspects:
            covering = self.enabled[action].covering
            reasons = frozenset((condition.node, (condition, case) in self._satisfied) for condition, case in covering)
            groups[action.definition, self._describe_action(action), reasons].append(action)
        for (_, outcome, _), (first, *others) in groups.items():
            yield from (self._make_finding(first, outcome), *self._iter_unfair_disjuncts(first))
            for instance in list(self.enabled[first].covering)[:MAX_CONDITIONS]:
                yield from indent(self._explain_unforced(instance, first))
            for node in () if self.enabled[first].covering else self.enabled[first].wrong_subscripts:
                reason = f"does not cover it, because the step leaves `{abridge(node.operands[0])}` unchanged"
                yield marks.cite(node, reason, depth=1)
            if not self.enabled[first].covering and self._writer.specification:
                yield from indent(marks.name_fairness(first.definition, self._writer.specification.body))
            if others:
                yield Finding(1, outcome=f"likewise {join_some(list(map(str, others)))}")
        uncovered = {action.definition for action in suspects if not self.enabled[action].covering}
        if uncovered and (self._writer.conditions or not self._writer.unread):
            yield from self._describe_conditions(uncovered)
        for node in self._writer.unread if uncovered else ():
            yield marks.cite(node, "may state fairness, but precede cannot analyse it")
        if not self.neglected:
            rest = "every action that can change a state of the loop is taken on it"
            yield Finding(outcome="no action can change the last state" if self._trace.stutters else rest)
        if not groups:
            yield from self._list_steady_conditions(rank)
        for action in sorted((one for one in self.enabled if self.enabled[one].step_with_choice), key=rank)[
            :MAX_CONDITIONS
        ]:
            step = self.enabled[action].step_with_choice
            yield self._make_finding(action, f"is taken in step {step}, where it could also have had another outcome")
            yield from self._iter_unfair_disjuncts(action)
        yield from self._iter_idle_actions(rank, details)

    def _iter_idle_actions(self, rank: Rank, details: Attempts) -> Iterator[Finding]:
        """Yield the actions whose only steps stutter. The first of each definition gets the reason."""
        marks, groups = self._marks, defaultdict[Node, list[Action]](list)
        partly_blocked = {failure.action for attempt in self.attempts.values() for failure in attempt.failures}
        for action in sorted(self.idle.keys() - self.enabled.keys(), key=lambda one: (rank(one), str(one))):
            assignments = self.idle[action].assignments.values()
            is_explicit = all(one.is_kept and not one.conjunct.branchings for one in assignments)
            # Its author meant a disjunct `UNCHANGED vars` to change nothing.
            if not (is_explicit and (action in partly_blocked or not action.definition.name)):
                groups[action.definition].append(action)
        for action, *others in list(groups.values())[:MAX_IDLE_ACTIONS]:
            yield self._make_finding(action, f"is enabled, but changes nothing {self.idle[action].bindings}")
            own = [(one, mark) for one, mark in details.branchings if one.label.fill(mark.case) == action]
            states = self._trace.states[: min(self.attempts) + 1]
            reasons = list(iter_branch_findings(marks, own[-MAX_BRANCHINGS:], states))
            yield from indent(reasons or list(self._iter_idle_conjuncts(self.idle[action])))
            if others:
                yield Finding(1, outcome=f"likewise {join_some(list(map(str, others)))}")

    def _iter_idle_conjuncts(self, successor: Successor) -> Iterator[Finding]:
        """Yield the quantifiers that choose the values for a stuttering step, and its assignments."""
        marks = self._marks
        conjuncts = [one.conjunct for one in dict.fromkeys(successor.assignments.values()) if not one.is_kept]
        quantifiers = [node for one in conjuncts for node in one.path[:-1] if node.sets]
        for node in list(dict.fromkeys(quantifiers))[-MAX_BRANCHINGS:] if successor.bindings else ():
            yield Finding(0, marks.locate(node), "", quote_bounds(marks, node), "allows that")
        for node in (one.node for one in conjuncts[:MAX_BRANCHINGS]):
            yield marks.cite_assignment(node, "gives the old value")

    def mention(self, incidental: Sequence[Action]) -> Iterator[Finding]:
        """Yield a line for the uncovered actions that are unlikely to matter, and the fairness if all are such."""
        if incidental:
            outcome = f"also enabled, without fairness: {join_some(list(map(str, incidental)))}"
            yield Finding(0, self._marks.locate(incidental[0].definition), outcome=outcome)
            if len(incidental) == len(self.uncovered):
                yield from indent(self._describe_conditions({one.definition for one in incidental}))

    def _iter_unfair_disjuncts(self, action: Action) -> Iterator[Finding]:
        """Yield the calls among the disjuncts of an action that are enabled, never taken, and used by no fairness."""
        marks, formulas = self._marks, self._marks.formulas
        choices = (one for one in formulas.walk([action.definition]) if one.builtin in DISJUNCTIONS)
        disjuncts = {operand for one in choices for operand in one.operands} - self.enabled[action].taken_calls
        conditions = [*(one.node for one in self._writer.conditions), *self._writer.unread]
        fair = set(map(formulas.symbol_of, formulas.walk(conditions)))
        for call in self.enabled[action].declined_calls if conditions else ():
            if call in disjuncts and formulas.symbol_of(call) not in fair:
                yield marks.cite(call, "is enabled, and in no fairness condition", role="its disjunct", depth=1)

    def _list_steady_conditions(self, rank: Rank) -> list[Finding]:
        """Return the IFs that always go the same way on the loop, since the other branch may be the way out of it."""
        steady = [key for key, values in self._branches.items() if len(values) == 1]
        findings = []
        for action, branching in sorted(steady, key=lambda key: rank(key[0]))[:MAX_BRANCHINGS]:
            ((value, step),) = self._branches[action, branching].items()
            outcome = f"is {str(value).lower()} in step {step}; the loop never takes the other branch"
            findings.append(self._marks.cite(branching.node, outcome, role=f"a condition in {action}"))
        return findings

    def _make_finding(self, action: Action, outcome: str) -> Finding:
        location = self._marks.locate(action.definition)
        return Finding(0, location, "", action.text, f"{action.bindings} {outcome}".strip())

    def _describe_action(self, action: Action) -> str:
        states = sorted(self.enabled[action].enabled_in)
        is_always = states == list(self.attempts)
        when = "stays enabled" if is_always else f"is enabled now and then, as {name_state(states[0])}"
        if not self.enabled[action].covering and not self._writer.unread:
            return f"{when}, but no fairness condition covers it"
        return f"{when}, but is not taken" + ("" if self._trace.stutters else " on the loop")

    def _explain_unforced(self, instance: Instance, action: Action) -> list[Finding]:
        """Return why the loop satisfies a fairness condition without the action; nothing if that is not known."""
        marks, (condition, case), guards = self._marks, instance, list[Guard]()
        disabled = [index for index, enabled in self._enabled_conditions.items() if instance not in enabled]
        if instance in self._satisfied:
            reason = f"is satisfied by step {self._satisfied[instance]} instead"
        elif disabled and condition.node.builtin == "$WF":
            reason = f"does not force it: this fairness is weak, and its action is disabled {name_state(disabled[0])}"
            failures = self.attempts[disabled[0]].failures
            guards = [guard for guard, mark in failures if guard.label.fill(mark.case) == action]
        else:
            return []
        outcome = f"{self._writer.conditions[condition].describe(case)} {reason}".strip()
        findings = [marks.cite(condition.node, outcome)]
        if len(guards) == 1:
            findings.append(marks.cite(guards[0].node, f"{guards[0].outcome} there", depth=1))
        return findings + marks.name_fairness(action.definition, condition.node, instance not in self._satisfied)

    def _describe_conditions(self, uncovered: set[Node]) -> list[Finding]:
        """Return the fairness that there is, since what is missing belongs there. That of these actions comes first."""
        marks, conditions = self._marks, self._writer.conditions
        if not conditions:
            location = marks.locate(self._writer.specification.definition) if self._writer.specification else ""
            outcome = "the specification has no fairness condition, so a run may always stop"
            return [Finding(0, location, outcome=outcome)]
        ordered = sorted(conditions, key=lambda one: uncovered.isdisjoint(one.node.iter_dependencies()))
        contexts = list(dict.fromkeys(self._writer.contexts[one] for one in ordered))
        opening = "the specification has" if self._writer.unread else ONLY
        findings = [
            Finding(min(n, 1), marks.locate(one), outcome=f"{'and' if n else opening} {self._writer.quote(one)}")
            for n, one in enumerate(contexts[:MAX_CONDITIONS])
        ]
        if others := contexts[MAX_CONDITIONS:]:
            findings.append(Finding(1, outcome=f"and the fairness at {join_some(list(map(marks.locate, others)))}"))
        return findings


def name_state(index: int) -> str:
    """Return words for the state with this index."""
    return f"after step {index}" if index else "in the initial state"


def _list_instances(marks: Sequence[Mark]) -> list[Instance]:
    return [(mark.subject, mark.case) for mark in marks if isinstance(mark.subject, Condition)]
