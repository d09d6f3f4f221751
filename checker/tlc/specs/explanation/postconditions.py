"""Repeats a search, to learn which part of its postcondition is false, and how far its longest runs get.

A specification that validates a log takes one step for each entry. Its postcondition compares the depth of the search
with the length of the log, so if that is false, TLC has no counterexample to print. The second search has an invariant
that counts the states of the greatest depth, and is false for the first of them. TLC prints the run to that one, and
goes on. At the end it evaluates a report formula on the postcondition.
"""

from typing import NamedTuple

from ...common.config_file import ConfigFile
from ...common.process import TlcProcess
from ...traces.findings import Finding
from ...traces.tla_trace import Failure, Locate
from ..checked_formulas import BEHAVIOUR, CONSTRAINTS, CheckedFormulas
from ..nondeterminism import SET, find_drawing_operator, list_statistics
from ..probe_module import extend_module
from ..spec_errors import explain_failed_run
from ..spec_tools import Search, Tools
from ..syntax_tree import CONJUNCTIONS
from .companions import Companions
from .dead_ends import adapt_to_log
from .marks import Marks, Scope
from .passes import NoExplanation, add_printing_module, find_checked
from .sites import write_sequence

DEPTH_MODULE = r"""---- MODULE PrecedeDepth ----
EXTENDS PrecedePrinting
LOCAL INSTANCE TLC
LOCAL INSTANCE Naturals
\* Register 86 counts the deepest states. Register 87 says whether the constraints admit the state that TLC has just
\* generated, since it checks invariants in the others too. With a variable as an argument, no formula is constant.
ASSUME TLCSet(86, 0) /\ TLCSet(87, FALSE)
PrecedeBeginState(p_variable) == TLCSet(87, FALSE)
PrecedeAdmitState(p_variable) == TLCSet(87, TLCGet("level") = 1)
PrecedeAdmitStep(p_variable) == TLCSet(87, TRUE)
PrecedeIsNotFirst(p_depth, p_variable) ==
  IF TLCGet(87) /\ TLCGet("level") = p_depth THEN TLCSet(86, TLCGet(86) + 1) /\ TLCGet(86) > 1 ELSE TRUE
PrecedeDeepest(p_unused) == TLCGet(86)
===="""
LONG_SECONDS = 15
"""From this length on, a search profits from Java's optimising compiler."""


class Repetition(NamedTuple):
    """The false parts of the postcondition; and the number of `deepest_states`, to one of which `process` has a run.

    That number is 0 if the violated formula is not about the depth.
    """

    findings: list[Finding]
    process: TlcProcess
    deepest_states: int


def is_about_depth(formulas: CheckedFormulas, failure: Failure) -> bool:
    """Return whether a postcondition reads the depth of the search, or a temporal property the length of its queue.

    These are the two ways to say that some run gets to the end of a log.
    """
    statistic = {"postcondition": "diameter", "liveness": "queue"}.get(failure.kind)
    return statistic in list_statistics(formulas, formulas.find_bodies(failure.name))


def repeat_search(
    tools: Tools, search: Search, formulas: CheckedFormulas, first: TlcProcess, failure: Failure, patience: float,
    locate: Locate,
) -> Repetition:  # fmt: skip
    """Search again for at most `patience` seconds, after the `first` search has ended in a failure.

    Raises NoExplanation, or EnvironmentProblem.
    """
    roots = formulas.roots(*BEHAVIOUR, *CONSTRAINTS) + formulas.find_bodies(failure.name)
    if operator := find_drawing_operator(formulas, roots):
        raise NoExplanation(f"the specification uses {operator}, so a second search may differ")
    depth = first.output.depth or 1 if formulas.tree.variables and is_about_depth(formulas, failure) else None
    for _ in range(2):  # the depth may differ from that of a search which had several workers, or ended early
        second, marks = _prepare_search(search, formulas, failure, depth, locate)
        second.is_long = first.seconds > LONG_SECONDS
        process = tools.run_tlc(second, patience)
        printed = {mark.subject: mark for mark in marks.read("\n".join(process.output.printed))}
        if process.stopped or "start" not in printed:
            raise NoExplanation(explain_failed_run(process, second.workspace))
        findings = marks.read_causes(printed["start"], [{}])
        if depth is not None and _has_right_depth(formulas, marks, failure, findings):
            return Repetition(findings, process, 0)
        if depth is None or (depth == process.output.depth and process.output.trace):
            return Repetition(findings, process, printed["start"].value)
        depth = process.output.depth or 1
    return Repetition(findings, process, 0)


def _has_right_depth(formulas: CheckedFormulas, marks: Marks, failure: Failure, findings: list[Finding]) -> bool:
    """Return whether a postcondition is false only in conjuncts that do not read the depth. Then no log is rejected."""
    bodies = formulas.find_bodies(failure.name)
    if failure.kind != "postcondition" or len(bodies) != 1:
        return False
    conjuncts = marks.reports.list_operands(bodies[0], CONJUNCTIONS)
    false_roles = {finding.role for finding in findings if finding.depth == 0}
    false_conjuncts = [
        conjunct
        for number, conjunct in enumerate(conjuncts, 1)
        if f"conjunct {number} of {len(conjuncts)}" in false_roles
    ]
    return bool(false_conjuncts) and "diameter" not in list_statistics(formulas, false_conjuncts)


def _prepare_search(
    first: Search, formulas: CheckedFormulas, failure: Failure, depth: int | None, locate: Locate
) -> tuple[Search, Marks]:
    """Return the search, and its print marks. Without a `depth`, it looks for no run."""
    search = Search(first.workspace.copy(), ConfigFile(first.config.text), is_probe=True, options=["-continue"])
    workspace, config = search.workspace, search.config
    marks = Marks(Companions(formulas, workspace), locate)
    adapt_to_log(marks, is_certain=True)
    start = marks.write("start", Scope(), "PrecedeDeepest(0)")
    is_postcondition = failure.kind == "postcondition"
    report = marks.reports.write_invariant(find_checked(marks, failure.name)) if is_postcondition else "TRUE"
    marks.companions.insert_all(config)
    add_printing_module(workspace)
    workspace.add_module(DEPTH_MODULE)
    extend_module(workspace.modules[workspace.root], "PrecedeDepth")
    # TLC has checked these formulas already. But one that writes a register may do so for the postcondition.
    for keyword in ("INVARIANT", "PROPERTY"):
        writers = [name for name in config.names(keyword) if formulas.uses(SET, *formulas.find_bodies(name))]
        config.replace(keyword, writers)
    for keyword in ("ALIAS", "_POSSIBLE"):
        config.replace(keyword)
    _define(search, "POSTCONDITION", write_sequence(start, report))
    if depth is not None:
        variable = formulas.tree.variables[0]
        constraints = f"PrecedeBeginState({variable})", *config.names("CONSTRAINT"), f"PrecedeAdmitState({variable})"
        _define(search, "CONSTRAINT", *constraints)
        _define(search, "ACTION_CONSTRAINT", *config.names("ACTION_CONSTRAINT"), f"PrecedeAdmitStep({variable})")
        _define(search, "INVARIANT", *config.names("INVARIANT"), f"PrecedeIsNotFirst({depth}, {variable})")
    return search, marks


def _define(search: Search, keyword: str, *conjuncts: str) -> None:
    """Let the configuration name only this conjunction after a keyword."""
    search.workspace.define(f"Precede{keyword} == {write_sequence(*conjuncts)}", "the explanation")
    search.config.replace(keyword, [f"Precede{keyword}"])
