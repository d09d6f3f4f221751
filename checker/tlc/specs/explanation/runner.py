"""Explains a counterexample of any kind, with one short run of TLC on its states."""

from collections.abc import Iterator
from contextlib import contextmanager

from precede.checker.support.errors import EnvironmentProblem
from precede.checker.support.signals import deadline
from precede.checker.support.stop_reason import INTERRUPTED, time_is_up
from ...common.config_file import ConfigFile
from ...traces.findings import Finding
from ...traces.tla_trace import Locate, TlaTrace
from ..checked_formulas import BEHAVIOUR
from ..nondeterminism import find_varying_operator
from ..spec_tools import Search, Tools, ToolStopped
from ..step_probes import PATIENCE_SECONDS, Parse
from ..syntax_tree import Level
from .actions import ActionWriter
from .brief import Explanation
from .companions import Companions
from .marks import Marks, Scope
from .nearest_action import describe_nearest, plan_nearest
from .passes import INCOMPLETE, NoExplanation, NothingFalse, Pass, find_checked, run_passes
from .progress import explain_assertion, explain_dead_end, explain_liveness, plan_assignments, write_action
from .reader import read_findings
from .reasons import Steps, add_explanation, build_reason, read_history
from .sites import write_sequence

EXPLAINERS = {"deadlock": explain_dead_end, "liveness": explain_liveness, "assertion": explain_assertion}
GRACE_SECONDS = 2
"""After a limit has ended TLC, this is the time to read what it has printed."""


def explain_violation(tools: Tools, search: Search, parse: Parse, trace: TlaTrace, locate: Locate) -> TlaTrace:
    """Return a trace, which `search` has found, with why it is a violation, and with the lines that its steps ran.

    Raises NoExplanation, also after Ctrl-C.
    """
    with explaining(tools, PATIENCE_SECONDS):
        explanation, steps = _explain(tools, search, parse, trace, locate)
        if unrepeated := steps.origins.unrepeated_steps:
            tools.note_omission(INCOMPLETE, f"a further run of TLC could not take step {unrepeated[0]} again")
        return add_explanation(trace, explanation, steps)


@contextmanager
def explaining(tools: Tools, seconds: float) -> Iterator[None]:
    """Give an explanation so many seconds, within the user's time limit. Whatever ends it raises NoExplanation."""
    limit, tools.explanation_ends = seconds, tools.seconds + seconds
    if tools.run.time_limit is not None and tools.run.time_limit < tools.explanation_ends:
        limit, seconds = tools.run.time_limit, max(0, tools.run.time_limit - tools.seconds)

    def stop(frame: object) -> None:
        alarm.set(GRACE_SECONDS)  # a caller may take the error for that of one tool, and go on
        raise ToolStopped(time_is_up(limit))

    try:
        with deadline(stop) as alarm:
            alarm.set(seconds + GRACE_SECONDS)
            yield
    except KeyboardInterrupt:
        tools.stopped = INTERRUPTED
        raise NoExplanation("interrupted") from None
    except (EnvironmentProblem, OSError) as error:
        raise NoExplanation(str(error)) from error
    except (LookupError, ValueError, RecursionError) as error:  # the result of a long search must not get lost
        raise NoExplanation("precede cannot follow its syntax tree") from error


def _explain(tools: Tools, search: Search, parse: Parse, trace: TlaTrace, locate: Locate) -> tuple[Explanation, Steps]:
    if tools.stopped or (formulas := parse()) is None:
        raise NoExplanation(tools.stopped or "TLC's parser did not export the formulas")
    tree, last = formulas.tree, trace.states[-1]
    if not set(tree.variables) <= last.keys():
        raise NoExplanation("the counterexample does not show all variables")
    kind = trace.failure.kind if trace.failure and not trace.deepest_states else "deadlock"

    def prepare() -> tuple[Search, Marks]:
        probe = Search(search.workspace.copy(), ConfigFile(search.config.text), is_probe=True)
        level = Level.ACTION if kind in ("step", "assertion") else Level.STATE
        return probe, Marks(Companions(formulas, probe.workspace), locate, level)

    roots = formulas.roots(*BEHAVIOUR) + (formulas.roots("PROPERTY") if kind == "liveness" else [])
    operator = find_varying_operator(formulas, roots, knows_level=kind == "deadlock")
    if kind in ("invariant", "step"):
        if not operator:
            try:
                return _explain_invariant(tools, *prepare(), trace, follows_steps=True)
            except NothingFalse:
                raise
            except NoExplanation, LookupError, ValueError, RecursionError:  # the steps are not essential
                tools.note_omission(INCOMPLETE, "precede could not follow the steps")
        return _explain_invariant(tools, *prepare(), trace, follows_steps=False)
    if operator:
        raise NoExplanation(f"the specification uses {operator}, whose value the counterexample does not show")
    explanation, steps = EXPLAINERS[kind](tools, *prepare(), trace)
    if not explanation.why:
        raise NoExplanation(tools.stopped or "TLC could not evaluate its parts on the counterexample")
    return explanation, steps


def _explain_invariant(
    tools: Tools, probe: Search, marks: Marks, trace: TlaTrace, follows_steps: bool
) -> tuple[Explanation, Steps]:
    """Return why the invariant is false in the last state, or the action property in the last step."""
    reports, is_step = marks.reports, marks.reports.level is Level.ACTION
    name, index = trace.failure.name if trace.failure else "", len(trace.actions) - is_step
    # TLC does not always say which of several properties forbids a step. The report on a true one is empty.
    names = probe.config.names("PROPERTY") if is_step and name not in marks.tree.symbols else [name]
    start, end = (marks.write(subject, Scope()) for subject in ("start", "end"))
    report = write_sequence(start, *(_write_report(marks, name) for name in names), end)
    passes = {"report": Pass(report, [index], has_details=True)}
    passes |= plan_nearest(marks, names, trace) if is_step and follows_steps else {}
    passes |= plan_assignments(write_action(ActionWriter(marks)), trace) if follows_steps else {}
    printed = run_passes(tools, probe, marks, trace.states, passes)
    own = printed["report"].get(index, [])
    findings = read_findings(own[0].report, reports.sites, trace.states, reports.level) if own else []
    is_finished = any(mark.subject == "end" for mark in own)
    if not findings and is_finished:
        raise NothingFalse(f"precede found no false part of it in the last {'step' if is_step else 'state'} alone")
    if not findings:
        raise NoExplanation(tools.stopped or "TLC could not evaluate its parts")
    steps = read_history(marks, trace, printed)
    reason = build_reason(findings, describe_nearest(marks, trace, printed), steps.origins, len(trace.actions))
    why = findings if is_finished else [*findings, Finding(outcome="TLC could evaluate no more")]
    return Explanation(reason, why, len(trace.actions)), steps


def _write_report(marks: Marks, name: str) -> str:
    """Return the report on the invariant or property with this name. Raises NoExplanation."""
    callee = find_checked(marks, name)
    if operator := find_varying_operator(marks.formulas, [callee.body]):
        raise NoExplanation(f"it uses {operator}, whose value the counterexample does not show")
    return marks.reports.write_invariant(callee)
