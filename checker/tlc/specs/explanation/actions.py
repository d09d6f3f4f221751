r"""Lets TLC try each action in a state, and says at which guard each one stops.

The next-state action is written again with print marks, and TLC evaluates it as it did in the search: depth first, and
each conjunction from the left. So the marks show every successor with its action, and the first false guard of every
branch.

A *named action* is what the user would name: `Send(1)` in `Next == \E p \in P : Send(p) \/ Receive(p)`. A definition
that only chooses among others, as Next does, or a process in a PlusCal translation, is followed into them.
"""

from collections.abc import Sequence
from dataclasses import dataclass, field
from itertools import count, pairwise
from typing import NamedTuple

from ...common.values import Value
from ..checked_formulas import ASSERT
from ..syntax_tree import CONJUNCTIONS, DISJUNCTIONS, EXISTS, LET_OR_LABEL, Level, Node
from .companions import Callee
from .marks import Case, Mark, Marks, Scope
from .sites import write_if, write_sequence

FORKS = (*DISJUNCTIONS, "$IfThenElse", "$Case")
COMPARISONS = ("=", "/=", "<", ">", "\\leq", "\\geq", "\\in", "\\notin", "\\subseteq", "\\lnot")
MAX_LABEL = 60
UNKNOWN_VARIABLE = ""
FALSE, EMPTY, UNSATISFIED = "is false", "is false: it ranges over an empty set", "cannot be satisfied"
IDLE = "is false: the step leaves its subscript unchanged"
CONDITION = "the condition of the IF around it"


class Action(NamedTuple):
    """An action with its arguments: its `text`, the `bindings` that this does not show, and its `definition`."""

    text: str
    bindings: str
    definition: Node

    def __str__(self) -> str:
        return f"`{self.text}` {self.bindings}".strip()


class Label(NamedTuple):
    """Names an action in every case. A number among the `pieces` of its text is the index of a value of the case."""

    pieces: tuple[str | int, ...]
    definition: Node
    scope: Scope = Scope()

    def fill(self, case: Case) -> Action:
        """Return the action in one case."""
        text = "".join(piece if isinstance(piece, str) else case[piece] for piece in self.pieces)
        return Action(text, self.scope.describe(case, self.pieces), self.definition)


class Branching(NamedTuple):
    """The condition of an IF in an action, with its two `branches`. Its print mark has its value."""

    label: Label
    node: Node
    branches: tuple[Node, ...]


@dataclass(frozen=True, eq=False)
class StepCondition:
    """A guard, the test of an IF or CASE, or an `\\E` that a step may pass. `number` is the order of reading."""

    node: Node
    number: int


class Guard(NamedTuple):
    """A conjunct of an action, after `rank` others, inside the IFs of `branchings`. `outcome` describes its failure.

    `path` has the formulas that lead to it from the next-state action. A step that runs it has passed the
    `conditions`. One that is `in_constraint` tests a successor.
    """

    label: Label
    node: Node
    scope: Scope
    rank: int
    branchings: tuple[Branching, ...]
    path: tuple[Node, ...]
    conditions: tuple[StepCondition, ...]
    in_constraint: bool
    outcome: str = FALSE

    def list_choices(self) -> list[tuple[Node, Node]]:
        """Return each disjunction, IF and CASE with the branch that leads to the conjunct."""
        return [(parent, child) for parent, child in pairwise(self.path) if parent.builtin in FORKS]

    def shares_branch(self, other: Guard) -> bool:
        """Return whether one step of an action may need both conjuncts."""
        chosen = dict(self.list_choices())
        return all(chosen.get(fork, branch) is branch for fork, branch in other.list_choices())

    def list_inputs(self) -> list[Node]:
        """Return the conjunct, the conditions around it, and the sets from which its bound variables come."""
        sets = [one for node in self.path[:-1] for one in node.sets]
        return [self.node, *(one.node for one in self.branchings), *sets]

    def describe_bindings(self, case: Case) -> str:
        """Return words such as "for m = 2" for the values of a case that the action's name does not show."""
        return self.scope.describe(case, [*self.label.pieces, *dict(self.label.scope.names).values()])


class Failure(NamedTuple):
    """A `guard` that is false in the case of a `mark`."""

    guard: Guard
    mark: Mark

    @property
    def action(self) -> Action:
        """The action that it blocks, or a branch of which it blocks."""
        return self.guard.label.fill(self.mark.case)


class Assignment(NamedTuple):
    """A `conjunct` with primes, and the `variables` to which it gives values, which may include UNKNOWN_VARIABLE.

    `is_kept` says that it has the form `UNCHANGED v`.
    """

    conjunct: Guard
    variables: tuple[str, ...]
    is_kept: bool


class Assertion(NamedTuple):
    """A `call` of Assert. Its mark says that it fails, and has the next values of the variables that are `primed`."""

    call: Guard
    primed: tuple[str, ...]


class _Place(NamedTuple):
    """Where the writer is: in the action `label`, after `rank` conjuncts, in the instance `prefix`, such as "I!"."""

    label: Label
    prefix: tuple[str | int, ...] = ()
    rank: int = 0
    is_named: bool = False
    """Whether the label is final, or a definition further down may give a better one."""
    branchings: tuple[Branching, ...] = ()
    path: tuple[Node, ...] = ()
    conditions: tuple[StepCondition, ...] = ()

    def under(self, *conditions: StepCondition) -> _Place:
        """Return the place behind these further conditions."""
        return self._replace(conditions=(*self.conditions, *conditions))


class Successor(NamedTuple):
    """The `values` of the variables after an `action`, their `assignments`, and the print marks printed for that step.

    `bindings` has the values of the quantified variables around the assignments, as in "for m = 2".
    `conditions` has the reports on those that the step passed, if the evaluation pass asks for them.
    """

    action: Action
    values: Value
    assignments: dict[str, Assignment]
    bindings: str
    marks: list[Mark]
    conditions: dict[StepCondition, str]


@dataclass
class Attempts:
    """What the actions do in one state: their `successors`, and the `failures`: the marks of their false guards."""

    successors: list[Successor] = field(default_factory=list)
    failures: list[Failure] = field(default_factory=list)
    branchings: list[tuple[Branching, Mark]] = field(default_factory=list)


SUCCESSOR = object()
"""The subject of the print mark for a next state."""


class ActionWriter:
    """Writes the next-state action with print marks. If it `marks_assertions`, one that fails only ends its branch.

    If it `reports_primes`, a false conjunct with primes gets a report, in an evaluation pass that asks for those.
    `assigns` is false for a constraint, which only tests the next state.
    """

    def __init__(
        self, marks: Marks, marks_assertions: bool = False, reports_primes: bool = False, assigns: bool = True
    ) -> None:
        self.marks, self.companions, self.marks_assertions = marks, marks.companions, marks_assertions
        self.reports_primes, self.assigns = reports_primes, assigns
        self._numbers = count()

    def write_next(self, node: Node, scope: Scope) -> str:
        """Return an action that is equivalent to `node`."""
        return self._write(node, scope, _Place(self._label_text(node, scope, ())))

    def write_definition(self, callee: Callee) -> str:
        """Like `write_next`, for the definition without parameters that the configuration names after NEXT."""
        place = _Place(Label((callee.prefix, callee.definition.name), callee.definition), (callee.prefix,))
        return self.marks.write_call(callee, callee.body, Scope(), lambda body, at: self._write_body(body, at, place))

    def write_after_step(self, callee: Callee) -> str:
        """Return a guard which says that a definition without parameters is true in the next state."""
        reports, label = self.marks.reports, Label((callee.prefix, callee.definition.name), callee.definition)

        def write(body: Node, scope: Scope) -> str:
            report = reports.sites.write_primed(reports.write_predicate(body, value=False))
            guard = Guard(label, body, scope, 0, (), (body,), (), in_constraint=True)
            return self._write_guard(f"{self.companions.quote(body)}'", guard, report)

        return self.marks.write_call(callee, callee.body, Scope(), write)

    def _write_body(self, body: Node, scope: Scope, place: _Place) -> str:
        if place.is_named or self._is_choice(body):
            return self._write(body, scope, place)
        return self._write_named(body, scope, place)

    def _write_named(self, node: Node, scope: Scope, place: _Place) -> str:
        action = self._write(node, scope, place._replace(is_named=True))
        return write_sequence(self.marks.write(place.label, scope), action)

    def _write(self, node: Node, scope: Scope, place: _Place) -> str:
        marks = self.marks
        quote = self.companions.quote
        builtin, operands = node.builtin, node.operands
        if not place.is_named and not self._leads_to_call(node):
            return self._write_named(node, scope, place._replace(label=self._label_text(node, scope, place.prefix)))
        place = place._replace(path=(*place.path, node))
        if node.tag in LET_OR_LABEL:
            return self.companions.write_let(node, self._write(node.body, scope, place))
        if builtin in CONJUNCTIONS:
            return self._write_conjunction(node.flatten(CONJUNCTIONS), scope, place)
        guard = Guard(
            place.label, node, scope, place.rank, place.branchings, place.path, place.conditions, not self.assigns
        )
        if self.marks_assertions and marks.formulas.origin(node) == ASSERT:
            return self._write_assertion(guard)
        if node.level < Level.ACTION and not self._has_assertion(node):
            return self._write_guard(quote(node), guard, marks.reports.write_predicate(node, value=False))
        if builtin in DISJUNCTIONS:
            return "(" + " \\/ ".join(self._write(operand, scope, place) for operand in operands) + ")"
        sets = node.sets
        if builtin == EXISTS and all(one.level < Level.ACTION for one in sets):
            bounds, inner = marks.write_bounds(node, scope)
            values = write_sequence(*(marks.reports.values.write_term(one) for one in sets))
            has_case = self._write_guard(f"\\E {bounds} : TRUE", guard._replace(outcome=EMPTY), values)
            return f"({has_case} /\\ \\E {bounds} : {self._write_case(node, inner, place)})"
        if builtin == "$IfThenElse":
            test = quote(operands[0])
            mark = "TRUE"
            if operands[0].level is Level.STATE:
                branching = Branching(place.label, operands[0], tuple(operands[1:]))
                report = marks.write_detail(marks.reports.write_condition(operands[0], CONDITION))
                mark = write_sequence(marks.write(branching, scope, test), report)
                place = place._replace(branchings=(branching, *place.branchings))
            then = self._write_branch(operands[1], scope, place, operands[0], value=True)
            otherwise = self._write_branch(operands[2], scope, place, operands[0], value=False)
            return write_sequence(mark, write_if(test, then, otherwise))
        if builtin == "$Case":
            arms = []
            for arm in operands:
                condition, result = arm.operands
                if condition.tag == "StringNode":  # that is how the syntax tree writes OTHER
                    arms.append(f"OTHER -> {self._write(result, scope, place)}")
                else:
                    quoted = quote(condition)
                    branch = self._write_branch(result, scope, place, condition, value=True)
                    arms.append(f"{quoted} -> {branch}")
            return f"(CASE {' [] '.join(arms)})"
        if builtin == "$AngleAct" and self.reports_primes:
            changes = self._write_guard(f"~UNCHANGED {quote(operands[1])}", guard._replace(outcome=IDLE), "TRUE")
            return write_sequence(self._write(operands[0], scope, place), changes)
        if callee := marks.find_callee(node):
            inner_place = place if place.is_named else self._enter(node, callee, scope, place)
            return marks.write_call(callee, node, scope, lambda body, at: self._write_body(body, at, inner_place))
        # A conjunct with primes cannot be put into an IF, where it would assign nothing. So it stands between two
        # print marks: the first counts as a failure, unless the second follows.
        guard = guard._replace(outcome=UNSATISFIED)
        only_reads_primes = builtin == "=>" and operands[1].level < Level.ACTION
        is_test = self._is_condition(node) or only_reads_primes or not self.assigns
        variables = () if is_test else tuple(list_assigned(marks, node, scope.calls))
        assignment = Assignment(guard, variables, builtin == "UNCHANGED")
        conjunct = quote(node)
        if self.reports_primes and builtin == "UNCHANGED":
            conjunct = _write_attempt(conjunct, self._write_kept(operands[0]))
        elif self.reports_primes:
            conjunct = _write_attempt(conjunct, write_if(marks.reports.write_causes(node), "TRUE"))
        return write_sequence(marks.write(guard, scope), conjunct, marks.write(assignment, scope))

    def _write_kept(self, node: Node) -> str:
        """Return `UNCHANGED node` item by item, with a report on the first that has another next value already."""
        if node.builtin == "$Tuple":
            return write_sequence(*map(self._write_kept, node.operands))
        if (callee := self.companions.find_callee(node)) and not callee.arguments:
            return self.companions.write_call(callee, "kept", lambda body, _: self._write_kept(body))
        report = write_if(self.marks.reports.values.write_changes(node), "TRUE")
        return _write_attempt(f"UNCHANGED {self.companions.quote(node)}", report)

    def _write_conjunction(self, conjuncts: Sequence[Node], scope: Scope, place: _Place) -> str:
        """The reports on the guards come last, so that TLC makes few for actions that do not take the step."""
        guards = [StepCondition(one, next(self._numbers)) for one in conjuncts if self._is_condition(one)]
        parts = []
        for rank, conjunct in enumerate(conjuncts, place.rank):
            is_named = place.is_named or not self._changes_variables(conjunct)
            parts.append(self._write(conjunct, scope, place.under(*guards)._replace(rank=rank, is_named=is_named)))
        passed = (self._write_passed(one, self.marks.reports.write_predicate(one.node, value=True)) for one in guards)
        return write_sequence(*parts, *passed)

    def _write_case(self, quantifier: Node, scope: Scope, place: _Place) -> str:
        """Return the body of an `\\E`. One that only chooses constant arguments for an action is no condition."""
        if not place.is_named and all(one.level is Level.CONSTANT for one in quantifier.sets):
            return self._write(quantifier.operands[0], scope, place)
        condition = StepCondition(quantifier, next(self._numbers))
        body = self._write(quantifier.operands[0], scope, place.under(condition))
        report = self.marks.reports.write_witness(quantifier, quote_bounds(self.marks, quantifier))
        return write_sequence(body, self._write_passed(condition, report))

    def _write_branch(self, branch: Node, scope: Scope, place: _Place, test: Node, value: bool) -> str:
        """Return a branch that is taken if `test` has this `value`."""
        condition = StepCondition(test, next(self._numbers))
        action = self._write(branch, scope, place.under(condition))
        return write_sequence(action, self._write_passed(condition, self.marks.reports.write_predicate(test, value)))

    def _write_passed(self, condition: StepCondition, report: str) -> str:
        return write_if(
            write_sequence("PrecedeHasConditions(TRUE)", self.marks.write(condition, Scope()), report), "TRUE"
        )

    def _is_condition(self, conjunct: Node) -> bool:
        """Return whether a conjunct may keep a step from being taken, which TRUE, Print and Assert do not."""
        is_effect = self.companions.formulas.origin(conjunct)[0] == "TLC" or self._has_assertion(conjunct)
        if conjunct.level is Level.ACTION:  # as PlusCal's `await x > 0` after an assignment to x
            is_comparison = conjunct.operator is not None and conjunct.operator.name in COMPARISONS
            return is_comparison and (conjunct.builtin not in ("=", "\\in") or conjunct.operands[0].builtin != "'")
        return conjunct.builtin != "TRUE" and not is_effect

    def _write_guard(self, test: str, guard: Guard, report: str) -> str:
        failure = write_sequence(self.marks.write(guard, guard.scope), self.marks.write_detail(report), "FALSE")
        return write_if(test, "TRUE", failure)

    def _has_assertion(self, node: Node) -> bool:
        return self.marks_assertions and self.marks.formulas.uses(ASSERT, node)

    def _write_assertion(self, call: Guard) -> str:
        marks, condition = self.marks, call.node.operands[0]
        primes = (one for one in self.companions.formulas.walk([condition]) if one.builtin == "'")
        primed = marks.formulas.list_variables(*primes)
        values = ", ".join(f"{name}'" for name in primed)
        mark = marks.write(Assertion(call, tuple(primed)), call.scope, f"<<{values}>>")
        report = marks.write_detail(marks.reports.write_predicate(condition, value=False))
        return write_if(self.companions.quote(condition), "TRUE", write_sequence(mark, report, "FALSE"))

    def _enter(self, call: Node, callee: Callee, scope: Scope, place: _Place) -> _Place:
        """Return the place at the start of a called definition, with a label such as `I(1)!Send(p)`."""
        _, indices = self.marks.add_arguments(call, scope)
        texts = map(self.companions.abridge, call.operands)
        pairs = zip(indices, texts, strict=True)
        arguments: list[str | int] = [text if index is None else index for index, text in pairs]
        extra = len(arguments) - len(callee.arguments)  # the first ones are those of the instance
        instance: list[str | int] = [callee.prefix]
        if extra:
            instance = [callee.prefix.partition("(")[0], *_enclose(arguments[:extra]), "!"]
        prefix = (*place.prefix, *instance)
        pieces = (*prefix, callee.definition.name, *_enclose(arguments[extra:]))
        label = Label(pieces, callee.definition, scope if None in indices else Scope())
        return place._replace(label=label, prefix=prefix)

    def _label_text(self, node: Node, scope: Scope, prefix: tuple[str | int, ...]) -> Label:
        text = self.companions.abridge(node)
        text = text if len(text) <= MAX_LABEL else f"{text[: MAX_LABEL - 4]} ..."
        return Label((*prefix, "(", text, ")") if any(prefix) else (text,), node, scope)

    def _list_alternatives(self, node: Node) -> list[Node]:
        """Return the parts of a formula of which each describes its whole step, apart from guards and UNCHANGED."""
        builtin, operands = node.builtin, node.operands
        if node.tag in LET_OR_LABEL:
            return [node.body]
        if builtin in CONJUNCTIONS:
            changing = list(filter(self._changes_variables, node.flatten(CONJUNCTIONS)))
            return changing if len(changing) == 1 else []
        if builtin == EXISTS:
            is_plain = all(one.level < Level.ACTION for one in node.sets)
            return operands if is_plain else []
        return operands if builtin in DISJUNCTIONS else []

    def _find_action_callee(self, node: Node) -> Callee | None:
        is_call = node.level is Level.ACTION and not node.builtin
        callee = self.marks.find_callee(node) if is_call else None
        return None if callee is None or self.marks.is_local(callee) else callee

    def _leads_to_call(self, node: Node) -> bool:
        return bool(self._find_action_callee(node)) or any(map(self._leads_to_call, self._list_alternatives(node)))

    def _is_choice(self, node: Node) -> bool:
        """Return whether a body chooses among other definitions, or among the arguments of one."""
        if callee := self._find_action_callee(node):  # a PlusCal process with one label is only that call
            return self.marks.is_translated(node) or self._is_choice(callee.body)
        builtin, alternatives = node.builtin, self._list_alternatives(node)
        if builtin in DISJUNCTIONS:
            return self._leads_to_call(node)
        return any(
            self._is_choice(one) or (builtin == EXISTS and self._find_action_callee(one)) for one in alternatives
        )

    def _changes_variables(self, node: Node) -> bool:
        return node.level is Level.ACTION and node.builtin != "UNCHANGED"


def _write_attempt(conjunct: str, report: str) -> str:
    """Return an action that is equivalent to a conjunct with primes, and evaluates `report` if that has no solution."""
    success = write_sequence(conjunct, "PrecedeSucceed(0)")
    failure = write_sequence(write_if("PrecedeHasFailed(0)", report, "FALSE"), "FALSE")
    return write_sequence("PrecedeAttempt(0)", f"({success} \\/ {failure})")


def list_assignments(marks: Marks) -> list[Assignment]:
    """Return the assignments of the next-state action, apart from UNCHANGED."""
    return [one for one in marks.subjects if isinstance(one, Assignment) and not one.is_kept]


def list_assigned(marks: Marks, node: Node, calls: Sequence[Node] = ()) -> list[str]:
    """Return the variables v of `v' = e`, `v' \\in S` or `UNCHANGED v`, to which the `calls` lead."""

    def list_items(part: Node) -> list[str]:
        if part.builtin == "$Tuple":
            return [name for item in part.operands for name in list_items(item)]
        if not part.operands and (callee := marks.companions.find_callee(part)):
            return list_items(callee.body)
        return [marks.reports.values.find_variable(_substitute(part, calls)) or UNKNOWN_VARIABLE]

    if node.builtin in ("=", "\\in") and (left := node.operands[0]).builtin == "'":
        return list_items(left.operands[0])
    return list_items(node.operands[0]) if node.builtin == "UNCHANGED" else [UNKNOWN_VARIABLE]


def _substitute(variable: Node, calls: Sequence[Node]) -> Node:
    """Return what the instances that the `calls` enter put in the place of a variable, as with `chan <- in`."""
    instances = []
    for call in calls:
        body = None if call.operator is None else call.operator.find("body/*")
        while body is not None and body.tag == "SubstInNode":
            instances.append(body)
            body = body.body
    for instance in reversed(instances):
        values = {declared.target: value for declared, value in instance.iterfind("substs/Subst")}
        if (symbol := variable.operator) is not None and symbol in values:
            variable = values[symbol]
    return variable


def quote_bounds(marks: Marks, quantifier: Node) -> str:
    r"""Return a quantifier without its body, as in `\E x \in S : ...`."""
    abridge = marks.companions.abridge
    colons_in_sets = sum(abridge(one).count(":") for one in quantifier.sets)
    return ":".join(abridge(quantifier).split(":")[: colons_in_sets + 1]).rstrip() + " : ..."


def _enclose(arguments: Sequence[str | int]) -> list[str | int]:
    pieces = [piece for argument in arguments for piece in (", ", argument)]
    return ["(", *pieces[1:], ")"] if pieces else []


def read_attempts(marks: Sequence[Mark]) -> Attempts:
    """Return what the marks of one state say. The report on a guard gets those on the conditions that led to it."""
    attempts, actions, reports = Attempts(), list[Action](), dict[Branching, str]()
    # The search is depth first, so the latest assignment to a variable is the one on the way to a successor.
    latest: dict[str, Assignment] = {}
    bindings: dict[Assignment, str] = {}
    passed: dict[StepCondition, str] = {}
    for mark in marks:
        if isinstance(mark.subject, Label):
            actions.append(mark.subject.fill(mark.case))
            latest = {}
        elif isinstance(mark.subject, Branching):
            attempts.branchings.append((mark.subject, mark))
            reports[mark.subject] = mark.report
        elif isinstance(mark.subject, StepCondition):
            passed[mark.subject] = mark.report
        elif isinstance(mark.subject, Guard):
            report = "\n".join([mark.report, *(reports[one] for one in mark.subject.branchings)])
            attempts.failures.append(Failure(mark.subject, mark._replace(report=report)))
        elif isinstance(mark.subject, Assignment):
            if [(guard, own.case) for guard, own in attempts.failures[-1:]] == [(mark.subject.conjunct, mark.case)]:
                attempts.failures.pop()  # it has not failed. For `x' \in S`, this mark comes once for each member
            known = {} if UNKNOWN_VARIABLE in mark.subject.variables else latest
            latest = known | dict.fromkeys(filter(None, mark.subject.variables), mark.subject)
            bindings[mark.subject] = mark.subject.conjunct.describe_bindings(mark.case)
        elif isinstance(mark.subject, Assertion) or not actions:  # without them, Next was not found
            continue
        elif mark.subject is SUCCESSOR:
            innermost = max((bindings[one] for one in latest.values()), key=len, default="")
            around = {condition for one in latest.values() for condition in one.conjunct.conditions} & passed.keys()
            conditions = {one: passed[one] for one in sorted(around, key=lambda one: one.number)}
            attempts.successors.append(Successor(actions[-1], mark.value, latest, innermost, [], conditions))
        else:  # a print mark on the step just found, such as that of a fairness condition
            attempts.successors[-1].marks.append(mark)
    return attempts
