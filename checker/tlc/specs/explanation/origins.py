"""Says which assignments gave the variables of a false guard or goal their values, and which did not.

A forgotten or wrong update is not where the run gets stuck, but in an action that should have made a guard true. So TLC
evaluates the next-state action in each step of the run, and the print marks show the conjunct that assigned each
variable. Following what those conjuncts read gives a short dynamic slice (Korel and Laski, Dynamic Program Slicing,
1988).
"""

import re
from collections import defaultdict
from collections.abc import Container, Iterator, Sequence

from ...common.values import Function, is_same
from ...traces.action_names import GENERIC_NAME
from ...traces.findings import Finding
from ...traces.tla_trace import TlaTrace
from ..checked_formulas import ASSERT
from ..syntax_tree import CONJUNCTIONS, DISJUNCTIONS, Level, Node
from .actions import FORKS, Assignment, Guard, Successor, list_assignments, read_attempts
from .guards import is_label_test, join_some
from .marks import Mark, Marks
from .passes import Printed

MAX_VARIABLES = 4
MAX_ASSIGNMENTS = 3
MAX_SUSPECTS = 2
MAX_PLACES = 5
IDENTITY = re.compile(r"(\w+)' *= *\1")
MAX_IDENTITIES = 2
"""With more conjuncts of the form `v' = v`, that is just how the author writes UNCHANGED."""


class Origins:
    """Tells which conjunct of the specification assigned each variable in each step of a `trace`.

    `printed` has the print marks that TLC passed when it repeated the steps. A `Finding` is one line of an explanation,
    such as "`coins` is -1 (since step 2)". Most methods take the lines so far, and return further lines that cite
    assignments, such as "`coins' = coins - 2` ran in step 2, `Next`".
    """

    def __init__(self, marks: Marks, trace: TlaTrace, printed: Printed) -> None:
        self._marks, self._trace = marks, trace
        self._steps = read_steps(trace, printed)
        self._ran = {number: _list_ran(step, printed[number - 1]) for number, step in self._steps.items()}
        self.unrepeated_steps = sorted({index + 1 for index in printed} - self._steps.keys())
        """The steps that TLC was asked to take again, and did not."""
        self._is_translation = any(is_label_test(marks, one) for one in marks.subjects if isinstance(one, Guard))
        conjuncts = {one.conjunct.node for one in list_assignments(marks)}
        self._identities = identities = {one for one in conjuncts if IDENTITY.fullmatch(marks.companions.abridge(one))}
        self._like_unchanged = identities if self._is_translation or len(identities) > MAX_IDENTITIES else set()

    def slice_variables(self, findings: Sequence[Finding]) -> list[str]:
        """Return the variables that the findings show, in their order, and then those that their assignments read."""
        variables = list_shown_variables(self._marks, findings)
        for variable in variables:
            ran = [one.conjunct for one in self._find_executed(variable).values() if not self._keeps(one)]
            read = self._marks.formulas.list_variables(*(node for one in ran for node in one.list_inputs()))
            variables += [name for name in read if name not in variables]
        return [name for name in variables if not (self._is_translation and name == "pc")]  # every label assigns pc

    def explain(
        self, variables: Sequence[str], findings: Sequence[Finding], limit: int
    ) -> tuple[list[Finding], list[Finding]]:
        """Return two lists of lines about these variables: suspect assignments, and a section for each variable.

        An assignment is suspect if it ran but never changed its variable. There are at most `limit` sections, each
        headed "what assigns `x`:". A section begins with the assignments in the steps that the `findings` cite.
        """
        cited = {one.step for one in findings}
        sections = []
        for variable in variables:
            entries = list(self._iter_assignments(variable, cited))
            if entries:
                sections.append([Finding(outcome=f"what assigns `{variable}`:"), *entries])
        idle = self._list_idle_assignments(variables, findings)
        return idle, [line for section in sections[:limit] for line in section]

    def find_setter(self, value: Finding) -> tuple[str, int] | None:
        """Return the variable whose value a finding shows, and the step that set it; None if no assignment is known.

        For "`x[1]` is 0 (since step 2)", that is ("x", 2).
        """
        variable = next(iter(list_shown_variables(self._marks, [value])), "")
        return (variable, value.step) if value.step in self._find_executed(variable) else None

    def cite_setter(self, variable: str, step: int, verb: str = "ran", depth: int = 0) -> Finding:
        """Return the line of the assignment to a variable in a step."""
        assignment = self._steps[step].assignments[variable]
        effect = "" if self._keeps(assignment) or self._changes(step, variable) else ", and changed nothing"
        return self._marks.cite_assignment(assignment.conjunct.node, f"{verb} in {self.name_step(step)}{effect}", depth)

    def list_setters(self, findings: Sequence[Finding]) -> list[Finding]:
        """Return the assignments that have set the values among some findings, the latest first."""
        setters = sorted(dict.fromkeys(filter(None, map(self.find_setter, findings))), key=lambda one: -one[1])
        return [self.cite_setter(*one) for one in setters if not (self._is_translation and one[0] == "pc")]

    def list_missed_updates(self, findings: Sequence[Finding]) -> list[Finding]:
        """Return the latest assignment to each variable whose value is shown, if that assignment changed nothing.

        For an element such as `x[1]`, only the last step counts: an earlier one is likely to be about another element.
        """
        lines, values = [], [one for one in findings if not one.location]
        for variable in list_shown_variables(self._marks, values):
            step = max((n for n, one in self._find_executed(variable).items() if not self._keeps(one)), default=0)
            is_relevant = step == len(self._trace.actions) or self._is_read_whole(variable, values)
            is_kept = step and not any(self._changes(n, variable) for n in range(step, len(self._trace.states)))
            if is_kept and is_relevant:
                lines.append(self.cite_setter(variable, step))
        return lines[:MAX_SUSPECTS]

    def find_last_setter(self, findings: Sequence[Finding]) -> int:
        """Return the latest step that has set a value among some findings; 0 if none is known."""
        return max((step for _, step in filter(None, map(self.find_setter, findings))), default=0)

    def cite_last_assignments(self, value: Finding, reader: int) -> list[Finding]:
        """Cite the last assignment to the variable of `value` before step `reader` read it; no line if it is unknown.

        For an element such as `x[i]`, cite the last assignment that changed that element.
        """
        variable = next(iter(list_shown_variables(self._marks, [value])), "")
        before = reader + (value.step == reader or value.expression == f"{variable}'")
        assigned = [n for n, one in self._find_executed(variable).items() if n < before and not self._keeps(one)]
        step = value.step
        is_whole = value.expression.removesuffix("'") == variable and self._is_read_whole(variable, [value])
        if is_whole and assigned and (step is None or not self._changes(max(assigned), variable)):
            step = max(assigned)
        return [self.cite_setter(variable, step)] if step in assigned and not value.location else []

    def list_last_updates(self, findings: Sequence[Finding], only_changes: bool = False) -> list[Finding]:
        """Return the conjuncts of the last step, UNCHANGED among them, for the variables whose values are shown."""
        last, values = len(self._trace.actions), [one for one in findings if not one.location]
        variables = [name for name in list_shown_variables(self._marks, values) if last in self._find_executed(name)]
        variables = [name for name in variables if not only_changes or self._changes(last, name)]
        return list(dict.fromkeys(self.cite_setter(name, last) for name in variables))

    def name_error_label(self, step: int) -> Finding | None:
        """Return a line on the PlusCal procedure that ends in a step without `return`; None if that is unknown."""
        assignment = self._find_executed("pc").get(step)
        if assignment is None or not (procedure := self._marks.name_unit(assignment.conjunct.node, "procedure")):
            return None
        outcome = f"the procedure `{procedure}` ends without `return` in {self.name_step(step)}"
        return Finding(0, self._marks.locate(assignment.conjunct.node), outcome=outcome)

    def summarize(self, findings: Sequence[Finding]) -> list[Finding]:
        """Return a short form of `explain`, which begins with the latest assignments of the values in the findings.

        For the first variable, it adds the assignments that never ran, and the later steps that left it UNCHANGED.
        """
        lines = self.list_setters(findings)[:MAX_SUSPECTS]
        values = [one for one in findings if not one.location] or findings
        for variable in self.slice_variables(values)[:1]:
            executed = self._find_executed(variable)
            assigned = [step for step, one in executed.items() if not self._keeps(one)]
            if not lines and assigned and self._is_read_whole(variable, values):
                lines = [self.cite_setter(variable, assigned[0])]
            if not self._is_followed(variable):
                break
            others = self._list_skipped(variable)
            lines += [one._replace(depth=0) for one in self._iter_other_branches(others, executed)][:1]
            if others and len(executed) == len(self._trace.actions):
                lines.append(Finding(outcome=f"an assignment to `{variable}` never ran in {self._name_places(others)}"))
            kept = [one for step, one in executed.items() if step > max(assigned, default=0)]
            if kept and not self._is_translation:  # there, nobody has written UNCHANGED
                steps = "later steps" if assigned else "steps"
                if not assigned and len(executed) < len(self._trace.actions):  # an earlier step may have set it
                    count = next(n for n in range(len(executed) + 1) if len(self._trace.actions) - n not in executed)
                    steps = f"last {count} steps" if count == len(executed) > 1 else "traced steps"
                lines.append(Finding(outcome=f"the {steps} kept `{variable}`: {self._name_places(kept)}"))
        return lines

    def list_executed_lines(self) -> dict[int, tuple[str, ...]]:
        """Return for each step the places, as file:line, of its assignments and of the calls and tests before them."""
        marks, origin, steps = self._marks, self._marks.formulas.origin, {}
        for number, ran in self._ran.items():
            nodes = set[Node]()
            for conjunct in (one.conjunct for one in ran):
                path = conjunct.path if conjunct.path[0].builtin else conjunct.path[1:]  # without the Next of Spec
                parts = [part for one in path for part in one.flatten(CONJUNCTIONS)]
                calls = (part for part in parts if part.operator is not None and not part.builtin)
                nodes.update(one for one in calls if origin(one) == ASSERT or not marks.is_translated(one))
                nodes.update((part for part in parts if part.level < Level.ACTION), conjunct.list_inputs())
            lines = {(node.span.module, line) for node in nodes for line in _find_certain_lines(node)}
            places = (marks.reports.locate(*line).partition(" (")[0] for line in sorted(lines))
            steps[number] = tuple(dict.fromkeys(filter(None, places)))
        return steps

    def list_all(self) -> dict[int, list[Finding]]:
        """Return for each step the conjuncts that gave its variables their values."""
        return {step: list(self._iter_conjuncts(step)) for step in sorted(self._steps)}

    def _iter_conjuncts(self, step: int) -> Iterator[Finding]:
        for assignment in self._ran[step]:
            if self._keeps(assignment) and self._marks.is_translated(assignment.conjunct.node):
                continue  # nobody has written it
            changed = [f"`{name}`" for name in assignment.variables if name and self._changes(step, name)]
            outcome = f"changed {join_some(changed)}" if changed else "changed nothing"
            yield self._marks.cite_assignment(assignment.conjunct.node, outcome)

    def _is_read_whole(self, variable: str, findings: Sequence[Finding]) -> bool:
        """Return whether a variable has no elements, or the findings show its whole value.

        If they show only `x[1]`, an assignment to `x` may be irrelevant, since it may set `x[2]`.
        """
        has_elements = isinstance(self._trace.states[-1].get(variable), tuple | Function)
        return not has_elements or any(one.expression == variable and one.step is not None for one in findings)

    def _list_idle_assignments(self, variables: Sequence[str], findings: Sequence[Finding]) -> list[Finding]:
        """Return the assignments that ran and never changed their variable.

        Many a reset is harmless, so only `v' = v` counts for a variable that the findings do not show whole.
        """
        shown = [name for name in list_shown_variables(self._marks, findings) if self._is_read_whole(name, findings)]
        idle = []
        for variable in variables:
            for steps in self._group_steps(variable):  # those in which one assignment ran
                if any(self._changes(step, variable) for step in steps):
                    continue
                conjunct = self._steps[steps[0]].assignments[variable].conjunct
                if variable in shown or conjunct.node in self._identities:
                    idle.append(self.cite_setter(variable, max(steps), "last ran"))
        return idle[:MAX_SUSPECTS]

    def name_step(self, step: int) -> str:
        """Return words such as "step 3, `Send(1)`". A disjunct without a name is called as TLC calls it."""
        action = self._steps[step].action
        return f"step {step}, {action if action.definition.name else f'`{self._trace.actions[step - 1].name}`'}"

    def _iter_assignments(self, variable: str, cited: Container[int | None]) -> Iterator[Finding]:
        """Yield the lines of a variable's section: the assignments that ran, those that did not, and UNCHANGED.

        Assignments that ran in the `cited` steps come first. There are no lines unless the variable `_is_followed`.
        """
        executed = self._find_executed(variable)
        if not self._is_followed(variable):
            return
        groups = sorted(self._group_steps(variable), key=lambda steps: not any(step in cited for step in steps))
        latest = [max(steps) for steps in groups]
        yield from (self.cite_setter(variable, step, "last ran", depth=1) for step in latest[:MAX_ASSIGNMENTS])
        others = self._list_skipped(variable)
        yield from list(self._iter_other_branches(others, executed))[:MAX_SUSPECTS]
        kept = list(filter(self._keeps, executed.values()))
        is_complete = len(executed) == len(self._trace.actions)
        for title, group in (
            ("other assignments ran in", [executed[step] for step in latest[MAX_ASSIGNMENTS:]]),
            ("an assignment never ran in" if is_complete else "it is also assigned in", others),
            ("UNCHANGED kept it, the latest first, in", [] if self._is_translation else kept),
        ):
            if group:
                yield Finding(1, outcome=f"{title} {self._name_places(group)}")

    def _is_followed(self, variable: str) -> bool:
        """Return whether each change of a variable has its assignment. If not, the known ones would mislead."""
        executed = self._find_executed(variable)
        return not any(self._changes(step, variable) for step in self._steps if step not in executed)

    def _list_skipped(self, variable: str) -> list[Assignment]:
        """Return the assignments to a variable that no step is known to have run."""
        ran = {_identify(one) for step in self._ran.values() for one in step}
        own = (one for one in list_assignments(self._marks) if variable in one.variables)
        return [one for one in own if not self._keeps(one) and _identify(one) not in ran]

    def _iter_other_branches(self, skipped: Sequence[Assignment], executed: dict[int, Assignment]) -> Iterator[Finding]:
        """Yield each IF around a `skipped` assignment, with the last of the `executed` that took its other branch."""
        marks, abridge = self._marks, self._marks.companions.abridge
        pending = {one.conjunct.branchings[0]: one.conjunct for one in skipped if one.conjunct.branchings}
        for step, taken in ((step, one.conjunct) for step, one in executed.items()):
            for branching in taken.branchings:
                is_true = branching.branches[0] in taken.path
                if branching not in pending or is_true == (branching.branches[0] in pending[branching].path):
                    continue
                outcome = f"was {str(is_true).lower()} in {self.name_step(step)}"
                call = pending.pop(branching).scope.calls[-1]
                if marks.formulas.symbol_of(call) not in (None, branching.label.definition):
                    outcome += f", in the call `{abridge(call)}` at {marks.locate(call)}"
                yield marks.cite(branching.node, outcome, "the condition of an assignment that was skipped", depth=1)

    def _find_executed(self, variable: str) -> dict[int, Assignment]:
        """Return the conjunct that gave a variable its value in each step, the latest first."""
        return {n: step.assignments[variable] for n, step in self._steps.items() if variable in step.assignments}

    def _group_steps(self, variable: str) -> list[list[int]]:
        """Return for each assignment to a variable, apart from UNCHANGED, the steps in which it ran."""
        steps: dict[tuple[Node, Node], list[int]] = defaultdict(list)
        for step, assignment in self._find_executed(variable).items():
            if not self._keeps(assignment):
                steps[_identify(assignment)].append(step)
        return list(steps.values())

    def _keeps(self, assignment: Assignment) -> bool:
        """Return whether a conjunct is UNCHANGED, or a `v' = v` that the specification uses in place of UNCHANGED."""
        return assignment.is_kept or assignment.conjunct.node in self._like_unchanged

    def _changes(self, step: int, variable: str) -> bool:
        return not is_same(self._trace.states[step - 1][variable], self._trace.states[step][variable])

    def _name_places(self, assignments: Sequence[Assignment]) -> str:
        """Return the actions of some assignments with their lines. Only the first in a file has the file's name."""
        names, previous_file = dict[str, str](), ""
        for conjunct in (one.conjunct for one in assignments):
            file, _, line = self._marks.locate(conjunct.node).partition(" (")[0].partition(":")
            name = self._name_definition(conjunct)
            place = f" at line {line}" if file == previous_file else f" at {file}:{line}"
            names.setdefault(f"{name}{file}:{line}", name + place if line else name)
            previous_file = file
        return join_some(list(names.values()), MAX_PLACES)

    def _name_definition(self, conjunct: Guard) -> str:
        """Return the name of a conjunct's action; if that has none, of the definition in which the conjunct stands."""
        callees = filter(None, map(self._marks.companions.find_callee, reversed(conjunct.scope.calls)))
        name = conjunct.label.definition.name or next((one.definition.name for one in callees), "")
        return f"`{name}`" if name else "the next-state action"


def read_steps(trace: TlaTrace, printed: Printed) -> dict[int, Successor]:
    """Map each step's number to the action and the assignments with which TLC has repeated that step.

    If several actions lead to the same state, choose the action whose name the trace has.
    """
    steps = {}
    for index, marks in printed.items():
        ways, name = read_attempts(marks).successors, trace.actions[index].name
        plain = name.partition("(")[0].rpartition("!")[2]
        exact = [way for way in ways if way.action.text.replace(" ", "") == name.replace(" ", "")]
        if len({way.action.definition for way in ways}) > 1 and not GENERIC_NAME.fullmatch(plain):
            ways = [way for way in ways if plain in _list_called_names(way)]
        if ways:
            steps[index + 1] = (exact or ways)[0]
    return steps


def _list_ran(step: Successor, marks: Sequence[Mark]) -> list[Assignment]:
    """Return the assignments of a step in their order. A variable has several if a later one tests its next value."""
    last = list(dict.fromkeys(step.assignments.values()))
    if len(step.assignments) < len(step.values):  # then these do not tell which branches the step took
        return last

    def is_on_branch(assignment: Assignment) -> bool:
        return all(assignment.conjunct.shares_branch(one.conjunct) for one in last)

    passed = dict.fromkeys(mark.subject for mark in marks if isinstance(mark.subject, Assignment))
    return [one for one in passed if any(one.variables) and is_on_branch(one)]


def _find_certain_lines(node: Node) -> set[int]:
    """Return the lines of an expression, without those of its branches, of which it is unknown which ran."""
    lines = set(range(node.span.line, node.span.last_line + 1))
    for fork in node.iter("OpApplNode"):
        if fork.builtin in FORKS and fork.span.line < fork.span.last_line:
            starts_with_branch = fork.builtin in DISJUNCTIONS and node.level < Level.ACTION
            lines -= set(range(fork.span.line + (not starts_with_branch), fork.span.last_line + 1))
    return lines


def _list_called_names(way: Successor) -> set[str]:
    """Return the names of a step's action and of the operators through which it reached its assignments."""
    calls = (call for one in way.assignments.values() for call in one.conjunct.scope.calls)
    return {way.action.definition.name, *(call.operator.plain_name for call in calls if call.operator is not None)}


def list_shown_variables(marks: Marks, findings: Sequence[Finding]) -> list[str]:
    """Return the variables that the findings show, in their order."""
    words = (word for one in findings for word in re.findall(r'(?<![."\w])\w+', one.expression))
    return [word for word in dict.fromkeys(words) if word in marks.tree.variables]


def _identify(assignment: Assignment) -> tuple[Node, Node]:
    """Return the key of an assignment: its conjunct and its action.

    So a conjunct of a shared definition, such as Send(m), counts once for each action that uses it.
    """
    return assignment.conjunct.node, assignment.conjunct.label.definition
