"""Finds out with a few runs what a failure of a random search needs, before shrinking spends thousands on it.

A random run of replicas uses some *features*: its operations, and kinds of fault such as a reload. Most failures repeat
a bug that is known already, and `isolate_features` shows that by leaving out one feature after another.
"""

from __future__ import annotations

from collections.abc import Set

from precede.checker.replicas.invariants import CONVERGENCE, STABLE_RELOAD
from precede.checker.replicas.problem import ReplicaProblem
from .findings import Findings
from .plans import Plan, Step, deliver_rest, list_features, remove_feature, restrict_to_channel
from .players import Player
from .run_monitor import Failure, find_failure
from .shrinking import classify


def isolate_features(problem: ReplicaProblem, player: Player, failure: Failure, suspects: Set[str]) -> Failure:
    """Return a failure of the same kind without the features that it does not need. The `suspects` go first."""
    kind, is_sync = classify(failure.name, failure.error), problem.interface.sync
    for feature in sorted(list_features(failure.plan, is_sync), key=lambda feature: (feature not in suspects, feature)):
        if (plan := remove_feature(failure.plan, feature)) != failure.plan:
            other = find_failure(problem, player.play(_complete(problem, plan)), Findings(()))
            if other and classify(other.name, other.error) == kind:
                failure = other
    return failure


def find_earlier_damage(problem: ReplicaProblem, player: Player, failure: Failure) -> Failure | None:
    """Return a run which shows that a view was wrong already before the last step of a failure, if there is one.

    A wrong view makes many different operations fail afterwards, and each would look like another bug.
    """
    if failure.name == CONVERGENCE or not failure.plan.steps:
        return None
    *steps, last = failure.plan.steps
    may_reload = sum(step.kind == "reload" for step in steps) < problem.bounds.reloads and last.kind != "reload"
    for ending in ([], [Step("reload", last.replica)]) if may_reload else ([],):
        plan = _complete(problem, Plan(failure.plan.processes, (*steps, *ending)))
        other = find_failure(problem, player.play(plan), Findings(()))
        if other and other.name in (CONVERGENCE, STABLE_RELOAD):
            return other
    return None


def _complete(problem: ReplicaProblem, plan: Plan) -> Plan:
    """Return a plan that the channels allow, and that delivers all packets at its end."""
    if problem.interface.sync:
        return Plan(plan.processes, (*plan.steps, Step("drain", 1)))
    return deliver_rest(restrict_to_channel(plan, problem.bounds.channel))
