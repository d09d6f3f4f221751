"""Counts what TLC evaluated for each formula, after a complete search in which it reported no error.

TLC says "no error" also if it had nothing to evaluate: there is no initial state, say, or an invariant mentions no
variable. precede says "holds" only if each formula was evaluated on a case in which it could have failed. So each gets
a `Count`, and a count of 0 makes the verdict "incomplete".

Where TLC's own numbers do not tell, a *probe search* does: a further search with one changed formula. For example, if
TLC finds no violation even of a liveness property that is always false, then there is no infinite behaviour to check.
"""

from collections.abc import Iterable
from dataclasses import dataclass, field
from functools import cached_property

from precede.checker.support.progress import join_with_and
from precede.checker.support.verdicts import Verdict, require_evidence
from ..common.output import TlcOutput
from .machine_closure import has_fair_behaviour
from .property_parts import Part, PropertyReader, Role
from .spec_tools import Search, Tools
from .syntax_tree import SyntaxTree, read_node, rewrite_nodes

PROBE = "PrecedeProbe"
MAX_QUOTE = 60
NO_FORMULAS = "there is no invariant, property or assertion, and no check for deadlock"


@dataclass(frozen=True)
class Count:
    """The number of states or steps on which a formula was evaluated. If it is 0, `reason` and `remedy` explain."""

    evaluated: int
    reason: str = ""
    remedy: str = ""


@dataclass
class Evidence:
    """The count for each formula, by its name.

    `scopes` has a remark for the verdict on each formula that means less than it seems, such as "depends only on the
    constants".
    """

    counts: dict[str, Count] = field(default_factory=dict)
    scopes: dict[str, str] = field(default_factory=dict)
    whole: Count | None = None
    """Set if the search as a whole checked nothing."""

    def explain_lack(self) -> str | None:
        """Return why "no error" does not mean "holds"; None if it does."""
        nothing = Count(0, NO_FORMULAS, "give --invariant or --property")
        counts = [self.whole] if self.whole else [*self.counts.values()] or [nothing]
        least = min(counts, key=lambda count: count.evaluated)
        checked = require_evidence(Verdict.HOLDS, least.evaluated, reason=least.reason, remedy=least.remedy)
        if checked.verdict is Verdict.HOLDS or not any(count.evaluated for count in counts):
            return checked.note or None
        unchecked = [name for name, count in self.counts.items() if not count.evaluated]
        verb = "was" if len(unchecked) == 1 else "were"
        return f"{join_with_and(unchecked)} {verb} not checked: {least.reason}; {least.remedy}"


def collect_evidence(tools: Tools, search: Search, output: TlcOutput, tree: SyntaxTree) -> Evidence:
    """Return the evidence of a complete search without an error. A probe that is stopped sets `tools.stopped`."""
    config = search.config
    formulas = config.names("INVARIANT") + config.names("PROPERTY")
    if not config.has_behaviours:
        lack = Count(0, "the configuration names no behaviour to explore", "give it SPECIFICATION, or INIT and NEXT")
        if formulas or not tree.assumptions:
            return Evidence(dict.fromkeys(formulas, lack), whole=lack)
        return Evidence({"assumptions": Count(len(tree.assumptions))})
    counter = _EvidenceCounter(tools, search, output, tree)
    if empty := counter.find_empty_search():
        return Evidence(dict.fromkeys(formulas, empty), whole=empty)
    return counter.count_all()


class _EvidenceCounter:
    """Counts for a search of a specification that has behaviours, and not only assumptions.

    The `_check_*` methods return a `Count` of 0 if they find that a formula was not really checked, and else None.
    """

    def __init__(self, tools: Tools, search: Search, output: TlcOutput, tree: SyntaxTree) -> None:
        self.tools, self.search, self.output, self.tree = tools, search, output, tree
        self.config = search.config
        self.reader = PropertyReader(tree, self.config)
        self.evidence = Evidence()
        self.states = output.distinct or 0
        self.initial_states = output.initial_states or 0
        self.steps = max(0, (output.generated or 0) - self.initial_states)
        self.constraints = join_with_and(self.config.constraints) if self.config.constraints else ""

    def find_empty_search(self) -> Count | None:
        """Return the count 0 if there is no initial state, or the constraints let the search go nowhere."""
        if not self.output.generated:
            return Count(0, "there is no initial state", "check the initial predicate and the constants")
        if not self.states:
            return Count(0, f"the constraint {self.constraints} excludes every initial state", "weaken it")
        if self.constraints and self.steps and self.output.depth == 1 and not self._is_any_step_allowed():
            return Count(0, f"the constraint {self.constraints} excludes every step", "weaken it")
        return None

    def count_all(self) -> Evidence:
        """Count for the formulas of the configuration, for deadlock, and for assertions."""
        config, counts = self.config, self.evidence.counts
        for name in config.names("INVARIANT"):
            is_constant = name in self.tree.definitions and self.reader.is_constant(name)
            counts[name] = self._count_constant(name) if is_constant else Count(self.states)
        for name in config.names("PROPERTY"):
            counts[name] = self._count_property(name)
        for name in config.names("POSTCONDITION") + config.names("_POSSIBLE"):
            counts[name] = Count(1)
        if self.search.checks_deadlock:
            counts["no deadlock"] = Count(self.states)
        behaviour = config.names("SPECIFICATION") + config.names("NEXT")
        if self.steps and any(self.reader.uses(name, "Assert") for name in behaviour if name in self.tree.definitions):
            counts["assertions"] = Count(self.steps)
        return self.evidence

    def _count_constant(self, name: str) -> Count:
        """Count a formula without variables. One such as `N > 0` could have failed for the given constants."""
        if name in self.tree.definitions and self.reader.reads_constant(name):
            self.evidence.scopes[name] = "depends only on the constants"
            return Count(1)
        return Count(0, f"{name} depends on no variable", "state it with ASSUME, or name another formula")

    def _count_property(self, name: str) -> Count:
        """Count for a temporal property, by the roles of its conjuncts (`parts`).

        A part without a temporal operator is an INITIAL_PREDICATE if it stands beside a `[][A]_v` (STEPS), and else a
        STATE_PREDICATE. A CONDITIONAL one applies only after certain initial states, as `P => <>Q` does.
        """
        parts = self.reader.split(name) if name in self.tree.definitions else []
        roles = {part.role for part in parts} - {Role.CONSTANT}
        if not roles:
            return self._count_constant(name)
        if Role.STATE_PREDICATE in roles and (lack := self._check_state_predicates(name, parts)):
            return lack
        if Role.CONDITIONAL in roles and (lack := self._check_conditions(name, parts)):
            return lack
        if roles & {Role.LIVENESS, Role.CONDITIONAL} and (lack := self._lack_of_behaviours):
            return lack
        if Role.INITIAL_PREDICATE in roles:
            initial = self._quote(part for part in parts if part.role is Role.INITIAL_PREDICATE)
            self.evidence.scopes.setdefault(name, f"with {initial} as initial predicate")
        if roles - {Role.INITIAL_PREDICATE} == {Role.STEPS}:
            changes = self.steps if self.states > 1 else 0  # [][A]_v allows every step that changes nothing
            return Count(changes, f"{name} is about steps, but none changes the state", "check the next-state action")
        return Count(self.states)

    def _check_state_predicates(self, name: str, parts: list[Part]) -> Count | None:
        """Check the state predicates of a property in all states. Return the count 0 unless they are true in all.

        If they are, the property holds whether the first state or every state was meant.
        """
        predicates = [part for part in parts if part.role is Role.STATE_PREDICATE]
        if len(parts) == 1:
            subject, remedy = name, "give it with --invariant, or as INVARIANT"
            verdict = self.tools.probe(self.search.with_only("INVARIANT", name))
        else:
            subject, remedy = f"{self._quote(predicates)} in {name}", "write [] before it"
            probe = self.search.with_only("PROPERTY", name)
            is_edited = rewrite_nodes(probe.workspace, [(part.node, "[]({})") for part in predicates])
            verdict = self.tools.probe(probe) if is_edited else Verdict.INCOMPLETE
        if verdict is Verdict.HOLDS:
            predicate = "a state predicate" if len(parts) == 1 else f"its state predicate {self._quote(predicates)}"
            self.evidence.scopes[name] = f"{predicate} also checked as an invariant"
            return None
        reason = f"{subject} is a state predicate, so as a property it says nothing beyond the initial state"
        if verdict is Verdict.VIOLATED:
            remedy = f"if you mean every state, it is violated: to see the run, {remedy}"
        return Count(0, reason, remedy)

    def _check_conditions(self, name: str, parts: list[Part]) -> Count | None:
        """Return the count 0 if the initial states alone satisfy the conditional parts, as `P => <>Q` without P."""
        conditional = [part for part in parts if part.role is Role.CONDITIONAL]
        probe = self.search.with_only("PROPERTY", name)
        # The `cuts` replace the temporal operands by constants. If `P => FALSE` holds too, Q was never needed.
        is_edited = rewrite_nodes(probe.workspace, [cut for part in conditional for cut in part.cuts])
        if is_edited and self.tools.probe(probe) is Verdict.HOLDS:
            reason = (
                f"the condition of {self._quote(conditional)} in {name} is evaluated only in the initial state, "
                "where it makes the rest irrelevant"
            )
            return Count(0, reason, "to apply it in every state, write ~> or [](...)")
        self.evidence.scopes.setdefault(name, "with its condition evaluated in the initial state")
        return None

    @cached_property
    def _lack_of_behaviours(self) -> Count | None:
        """The count 0 if a constraint has cut off behaviours, or none is fair, so that all liveness holds."""
        if self.constraints and not self._is_all_within_constraints():
            reason = f"the constraint {self.constraints} cuts off behaviours, any of which may violate liveness"
            return Count(0, reason, "bound the actions of the specification instead")
        if has_fair_behaviour(self.reader, self.config):
            return None
        # No behaviour satisfies the probe. It mentions a variable, since TLC refuses constant temporal formulas.
        verdict = self._probe_property(f"<>[](<<{self.tree.variables[0]}>> = <<>>)")
        if verdict is not Verdict.HOLDS:
            return None
        reason = "no behaviour satisfies the fairness conditions of the specification, so any liveness property holds"
        return Count(0, reason, "check that their actions are part of the next-state action")

    def _is_any_step_allowed(self) -> bool:
        """Return whether some step that changes the state satisfies all constraints."""
        return self._probe_property(self._write_always(f"~({self._constraint_on_steps})")) is Verdict.VIOLATED

    def _is_all_within_constraints(self) -> bool:
        """Return whether no initial state and no step is cut off. TLC checks properties also on those that are."""
        conjuncts = [*self.config.names("CONSTRAINT"), self._write_always(self._constraint_on_steps)]
        return self._probe_property(" /\\ ".join(conjuncts)) is Verdict.HOLDS

    @property
    def _constraint_on_steps(self) -> str:
        allowed = [f"{name}'" for name in self.config.names("CONSTRAINT")] + [*self.config.names("ACTION_CONSTRAINT")]
        return " /\\ ".join(allowed)

    def _write_always(self, action: str) -> str:
        return f"[][{action}]_<<{', '.join(self.tree.variables)}>>"

    def _probe_property(self, formula: str) -> Verdict:
        probe = self.search.with_only("PROPERTY", PROBE)
        probe.workspace.define(f"{PROBE} == {formula}", PROBE)
        return self.tools.probe(probe)

    def _quote(self, parts: Iterable[Part]) -> str:
        """Return the text of the first of these parts, abridged."""
        workspace, node = self.search.workspace, next(iter(parts)).node
        text = " ".join(read_node(workspace, node).split())
        if len(text) > MAX_QUOTE:
            return f"{text[:MAX_QUOTE]}..."
        return text or workspace.locate(node.span.module, node.span.line)
