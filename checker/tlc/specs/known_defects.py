"""The table of TLC's known defects: the builds that have each, its trigger, and how a second search avoids it.

`second_searches` calls `find_defects` after a search, and searches again after `avoid_defects`. If a defect cannot be
avoided, the verdict is "incomplete". The numbers are those of issues in github.com/tlaplus/tlaplus.
"""

from collections.abc import Callable, Sequence
from functools import partial
from typing import NamedTuple

from precede.checker.support.java import LATEST_FIX, Jar
from ..common import liveness_repair
from ..common.output import TlcOutput
from . import defect_triggers as triggers
from .checked_formulas import CheckedFormulas
from .defect_triggers import Specification, Trigger
from .syntax_tree import rewrite_spans
from .workspace import Workspace

NOT_FIXED = "9999"
QUEUE_IN_MEMORY = 8192
"""With no more states than this, TLC writes none of its queue to the disk."""
TAUTOLOGY = 2253
"""The code of TLC's message that a temporal formula is a tautology."""


class Defect(NamedTuple):
    """A wrong answer of the builds from the day `since` to before the day `fixed`. `effect` completes "this TLC".

    `issue` is its number, or else the commit that has fixed it.

    `find` returns where a specification may meet it, and the rewriting that avoids it; a `java_option` may do so too.
    With a `symptom`, it can only cause an output of which that is true.
    """

    issue: int | str
    effect: str
    fixed: str
    find: Callable[[Specification], Trigger | None]
    symptom: Callable[[TlcOutput], bool] | None = None
    since: str = ""
    java_option: str = ""

    def affects(self, jar: Jar) -> bool:
        """Return whether a TLC has it. One of unknown age may have any."""
        return not jar.sources or self.since <= jar.sources < self.fixed

    @property
    def reference(self) -> str:
        """The issue or the commit, in GitHub's notation."""
        return f"tlaplus/tlaplus{'#' if isinstance(self.issue, int) else '@'}{self.issue}"


def _is_violation(output: TlcOutput) -> bool:
    return output.kind is not None


def _is_safety_violation(output: TlcOutput) -> bool:
    return output.kind not in (None, "liveness")


def _is_liveness_violation(output: TlcOutput) -> bool:
    return output.kind == "liveness"


def _may_lack_cycle(output: TlcOutput) -> bool:
    return output.kind is None and output.finished and (output.distinct or 0) >= liveness_repair.FEWEST_STATES


def _may_have_used_disk(output: TlcOutput) -> bool:
    return (output.distinct or 0) > QUEUE_IN_MEMORY or any("StatePoolWriter" in error for error in output.errors)


def _is_tautology_error(output: TlcOutput) -> bool:
    return TAUTOLOGY in output.codes


def _is_undefined_error(output: TlcOutput) -> bool:
    return any("is either undefined or not an operator" in error for error in output.errors)


DEFECTS = (
    Defect(362, "can take a definition for the variable of the same name", "2021-01-25", triggers.find_name_clash),
    Defect(615, 'is one behind with TLCGet("level") in a new state', "2021-05-19", triggers.find_level_of_successor),
    Defect(
        604, "can ignore a constant part of a temporal formula", "2021-04-19", triggers.find_temporal_constant,
        _is_liveness_violation,
    ),
    Defect(
        648, "draws a random constant anew at each use", "2022-02-25", triggers.find_random_constant, _is_violation
    ),
    Defect(
        648, "draws a random constant anew at each use, unless TLCEval encloses it", NOT_FIXED,
        partial(triggers.find_random_constant, can_cache=True), _is_violation, since="2022-02-25",
    ),
    Defect(726, "can exchange the values of a function that it prints", "2022-05-03", triggers.find_printed_function),
    Defect(
        525, "ignores a formula []P or ~<>P of the specification, which belongs into its actions", NOT_FIXED,
        triggers.find_always_formula, _is_safety_violation,
    ),
    Defect(
        742, "takes a property for a tautology if there are too many conditions of strong fairness", "2022-07-14",
        triggers.find_temporal_disjunction, _is_tautology_error,
    ),
    Defect(
        798, "can keep an outdated value of an argument", "2023-09-22", triggers.find_cached_argument,
        java_option="-Dtlc2.value.impl.LazyValue.off=true",
    ),
    Defect(
        297, "fails on a definition in an instance that stands for variables", NOT_FIXED,
        triggers.find_variables_of_instance, _is_undefined_error,
    ),
    # Issue 1302 has the same trigger, and was fixed two weeks earlier.
    Defect(1145, "can get an EXCEPT on an unevaluated function wrong", "2026-02-25", triggers.find_lazy_edit),
    Defect(725, "can get ENABLED wrong in an instance", "2026-03-10", triggers.find_enabled_operator),
    Defect(
        725, "can get ENABLED of a primed call wrong in an instance", NOT_FIXED,
        partial(triggers.find_enabled_operator, is_lambda_right=True), since="2026-03-10",
    ),
    Defect(1407, "can get = and # between sets of functions wrong", "2026-09-09", triggers.find_compared_function_sets),
    Defect(
        1432, "can tell functions on empty intervals apart", "2026-09-26", triggers.find_empty_interval,
        since="2021-08-23",
    ),
    Defect(
        "181330706", "gets the domain of a function wrong if a tuple of names follows a list of names", "2026-10-03",
        triggers.find_tuple_after_list,
    ),
    Defect(
        1487, "forgets the condition of a set when it stores a state, if there is a VIEW", "2026-10-27",
        triggers.find_filter_with_view, _may_have_used_disk,
    ),
    Defect(
        liveness_repair.ISSUE, "can miss a cycle that violates liveness", liveness_repair.FIXED,
        triggers.find_temporal_property, _may_lack_cycle,
    ),
    Defect(
        1515, "can ignore an EXCEPT on a function whose value is a condition", "2026-12-04",
        triggers.find_edited_condition,
    ),
    Defect(
        1532, "can lose the prime of a function whose value is a condition", "2026-12-15",
        triggers.find_primed_condition,
    ),
    Defect("ec64e6925", "lets a tuple of names match a longer tuple", "2026-12-15", triggers.find_tuple_filter),
    Defect("52a6ba2d8", "can round a negative quotient up", LATEST_FIX, triggers.find_division_without_integers),
    Defect(
        819, "fails on a property that quantifies over an empty set", NOT_FIXED, triggers.find_quantified_property,
        _is_tautology_error, since="2023-06-19",
    ),
)  # fmt: skip


class Occurrence(NamedTuple):
    """A defect that a specification may meet, first at this `place`."""

    defect: Defect
    place: str
    trigger: Trigger

    @property
    def is_avoidable(self) -> bool:
        """Whether a rewriting, an option or a repaired class is sure to avoid it."""
        return bool(self.trigger.edits or self.defect.java_option or self.trigger.is_repaired)

    def describe(self) -> str:
        """Return a clause for the verdict."""
        return f"this TLC {self.defect.effect}, as at {self.place} ({self.defect.reference})"


def find_defects(jar: Jar, workspace: Workspace, formulas: CheckedFormulas, output: TlcOutput) -> list[Occurrence]:
    """Return an occurrence for each defect of this TLC that may have led to the `output` of its search."""
    specification, found = Specification(workspace, formulas, jar), []
    for defect in DEFECTS:
        is_possible = defect.affects(jar) and (defect.symptom is None or defect.symptom(output))
        if is_possible and (trigger := defect.find(specification)):
            found.append(Occurrence(defect, formulas.locate(trigger.node), trigger))
    return found


def avoid_defects(workspace: Workspace, occurrences: Sequence[Occurrence]) -> list[str] | None:
    """Rewrite the workspace, and return the options for Java; None if one of the defects cannot be avoided."""
    edits = [edit for occurrence in occurrences for edit in occurrence.trigger.edits]
    if not all(occurrence.is_avoidable for occurrence in occurrences) or not rewrite_spans(workspace, edits):
        return None
    return [occurrence.defect.java_option for occurrence in occurrences if occurrence.defect.java_option]
