"""Runs TLC on any TLA+ specification, and turns its output into a result whose verdict can be trusted.

This is `precede tlc FILE.tla`. TLC's own answer is not always enough, so one check may run it several times:

- If the specification may meet one of TLC's `known_defects`, a second search avoids it. If none can, the result is
  "incomplete".
- VIEW and SYMMETRY let TLC merge states. That can fake a violation of liveness, or hide any violation (`reductions`),
  so a doubtful result is searched again without them.
- A false postcondition has no counterexample, so a second search looks for its false part, and for a longest run.
- A violation that may be wrong, or has no name, is confirmed by `spec_recheck`. A run on which the temporal property
  turns out to be true makes the result "incomplete".
- "No error" becomes "holds" only if each formula was really evaluated (`spec_evidence`), and TLC drew no random values
  (`nondeterminism`). Otherwise it is "incomplete".

`spec_session` has the state of the check, and `second_searches` repeats its search. `spec_failure` reads what
each search has found, and `counterexamples` builds the run of a violation, which is announced before it is explained.
"""

from collections.abc import Callable
from concurrent.futures import Executor, ThreadPoolExecutor
from dataclasses import replace
from functools import partial
from pathlib import Path

from precede.checker.core.trace.values import printable
from precede.checker.support.files import temporary_folder
from precede.checker.support.java import HOW_TO_UPDATE
from precede.checker.support.progress import join_with_and
from precede.checker.support.stop_reason import INTERRUPTED
from ..common.output import ASSUMPTION_FALSE, LIVENESS_WITH_SYMMETRY, TlcOutput
from ..common.process import OnProgress, TlcProcess
from ..traces.findings import limit_findings
from ..traces.tla_trace import Failure, trace_from_output
from . import pluscal
from .candidates import list_unused_predicates
from .explanation.passes import NoExplanation, NothingFalse, PropertyTrue
from .explanation.postconditions import is_about_depth, repeat_search
from .explanation.runner import explaining
from .reductions import Doubt, find_doubts
from .second_searches import avoid_known_defects, repeat_without, require_one_answer
from .spec_recheck import confirm_violation, find_violated_property
from .spec_result import SpecResult
from .spec_session import Session
from .spec_setup import SpecRun
from .spec_tools import Tools
from .syntax_tree import Level
from .workspace import Workspace


def run_specification(
    run: SpecRun,
    on_progress: OnProgress | None = None,
    announce: Callable[[str], None] = lambda text: None,
    announce_violation: Callable[[str], None] = lambda summary: None,
) -> SpecResult:
    """Let TLC check a temporary copy of a specification.

    `announce` gets TLC's answer as soon as it is known, and `announce_violation` the summary of a violation as soon as
    that is certain, before it is explained.

    Raises SpecificationError (syntax, a missing module), ConfigurationError (also for a false assumption about the
    constants), UsageError, or EnvironmentProblem (a missing file, no Java, a TLC that is too old or crashed).
    """
    return run_session(run, partial(Session, announce=announce, announce_violation=announce_violation), on_progress)


def run_session(
    run: SpecRun, create: Callable[[Tools, Workspace, Executor], Session], on_progress: OnProgress | None = None
) -> SpecResult:
    """Create a session, and return its result. Its temporary files and its programs are gone by then."""
    tools = Tools(run, on_progress)
    with temporary_folder("precede-tlc-") as folder, ThreadPoolExecutor() as background:
        try:
            try:
                return _check(create(tools, Workspace(run.spec, run.libraries, Path(folder)), background))
            except pluscal.OutdatedTranslations as outdated:
                (renewed := Path(folder, "renewed")).mkdir()
                workspace = Workspace(run.spec, run.libraries, renewed)
                outdated.renew(workspace)
                return _check(create(tools, workspace, background))
        finally:
            tools.stopped = INTERRUPTED  # this ends what still runs in the background


def _check(session: Session) -> SpecResult:
    process = session.search_first()
    # A false assumption is an error of the configuration, but only if no defect of TLC has caused it.
    failure = None if ASSUMPTION_FALSE in process.output.codes else session.find_failure(process)
    if failure is None and process.finished:
        session.announce("TLC found no error; checking what it has evaluated")
    try:
        return _conclude(session, avoid_known_defects(session, session.search, process))
    except KeyboardInterrupt:  # the result of a long search must not get lost
        session.tools.stopped = INTERRUPTED
        if failure is None:
            return session.build_result(process, stopped=INTERRUPTED)
        session.caveats.append("as TLC reports it; the checks of its counterexample were interrupted")
        return session.build_result(process, failure, session.build_trace(process, failure))


def _conclude(session: Session, process: TlcProcess) -> SpecResult:
    """Return the result for a search, or for a more trustworthy one that replaces it."""
    if session.doubt and ASSUMPTION_FALSE in process.output.codes and session.counterexamples.rejects_true_runs:
        return session.build_result(process, stopped=f"TLC reports a false assumption, but {session.doubt}")
    failure = session.find_failure(process)
    is_about_fairness = failure.kind == "liveness" if failure else bool(session.config.names("PROPERTY"))
    if any(is_about_fairness or not divergence.is_only_fairness for divergence in session.divergences):
        session.doubt = "TLC checked a translation that differs from the PlusCal algorithm"
    if failure and session.doubt and session.counterexamples.rejects_true_runs:
        report = "an error" if failure.kind == "error" else f"a violation ({failure.title})"
        report = "such a run" if session.run.question and failure.kind == "invariant" else report
        return session.build_result(process, stopped=f"TLC reports {report}, but {session.doubt}")
    require_one_answer(session, process)
    if failure is None:
        return _conclude_without_failure(session, process)
    if keyword := _find_suspect_reduction(session, failure, process.output):
        # A view often hides a counter that grows without bound.
        second = repeat_without(session, [keyword], session.tools.patience if keyword == "VIEW" else None)
        if second.finished or keyword == "SYMMETRY":
            session.warnings.append(
                f"with {keyword} {session.reductions[keyword]}, TLC's check of liveness failed, which it can do "
                f"wrongly; this is the result of a second search without {keyword}"
            )
            session.drop_reduction(keyword)
            return _conclude(session, second)
    if session.doubt:
        session.caveats.append(f"but {session.doubt}")
    result = _conclude_with_longest_run(session, process, failure)
    return _conclude_with_failure(session, process, failure) if result is None else result


def _find_suspect_reduction(session: Session, failure: Failure, output: TlcOutput) -> str | None:
    """A cycle among merged states need not be a run, and with SYMMETRY, TLC may fail when it tries to print it."""
    is_internal_error = failure.kind == "error" and not output.call_stack
    if session.run.simulation:
        return None
    if failure.kind == "liveness":
        return next((keyword for keyword in ("SYMMETRY", "VIEW") if keyword in session.reductions), None)
    is_symmetric = "SYMMETRY" in session.reductions and LIVENESS_WITH_SYMMETRY in output.warnings
    return "SYMMETRY" if is_internal_error and is_symmetric else None


def _conclude_without_failure(session: Session, process: TlcProcess) -> SpecResult:
    """Return "holds" with its caveats, "incomplete", or a failure that a VIEW or SYMMETRY has hidden."""
    stopped = session.find_stop_reason(process)
    is_evaluated = any(count.evaluated for count in session.evidence.counts.values())
    if (stopped and (session.tools.stopped or not is_evaluated)) or session.formulas is None:
        return session.build_result(process, stopped=stopped)
    doubts = find_doubts(session.formulas) if session.config.has_behaviours else []
    keywords = [doubt.keyword for doubt in doubts]
    second = repeat_without(session, keywords, session.tools.patience) if doubts else None
    if second and session.find_failure(second):
        hiding = join_with_and([f"{keyword} {session.reductions[keyword]}" for keyword in keywords])
        session.caveats.append(f"in a second search without {hiding}, with which TLC finds no error")
        session.warnings += _describe_flaws(session, doubts)
        for keyword in keywords:
            session.drop_reduction(keyword)
        return _conclude(session, second)
    # No failure was hidden. Say for each reduction whether a search without it has shown that.
    confirmed = keywords if second and second.finished else []
    for keyword, name in session.reductions.items():
        session.caveats.append(
            f"with {keyword} {name} and also without it"
            if keyword in confirmed
            else f"assuming that {keyword} {name} merges only equivalent states"
        )
    session.caveats += session.run.passed.list_caveats()
    has_formulas = session.setup.config_file or session.config.names("INVARIANT") or session.config.names("PROPERTY")
    if not has_formulas and not stopped and (predicates := list_unused_predicates(session.formulas)):
        session.caveats.append(f"no invariant was checked: --invariant can name {join_with_and(predicates)}")
    if overridden := session.formulas.list_overridden_definitions():
        session.caveats.append(f"with {join_with_and(overridden)} overridden by the configuration")
    flaws = [] if confirmed else _describe_flaws(session, doubts)
    unsafe = f"{flaws[0]}, and a search without it did not finish" if flaws else None
    doubt = session.tools.stopped or session.doubt or unsafe
    return replace(session.build_result(process, stopped=doubt or stopped), holds_in_part=bool(stopped and not doubt))


def _describe_flaws(session: Session, doubts: list[Doubt]) -> list[str]:
    return [f"{keyword} {session.reductions[keyword]} {flaw}" for keyword, flaw in doubts if flaw]


def _conclude_with_failure(session: Session, process: TlcProcess, failure: Failure) -> SpecResult:
    """Return the result for a failure, after the checks that its kind needs."""
    confirmed = None
    if failure.kind == "liveness" and (session.run.simulation or "VIEW" in session.reductions):  # it may be no run
        confirmed = confirm_violation(session.tools, session.search, process.output)
        if confirmed is None:
            return session.build_result(process, stopped=session.tools.stopped or _describe_unconfirmed_loop(session))
    else:
        verdict = f"error: {failure.location}" if failure.kind == "error" else f"violated: {failure.title}"
        verdict = f"TLC says {verdict}" if failure.kind == "liveness" else verdict
        session.announce(printable(f"{session.setup.restore_expressions(verdict)}; explaining, which Ctrl-C skips"))
        if failure.kind in ("liveness", "step") and not failure.name:  # TLC has not said which property it is
            confirmed = confirm_violation(session.tools, session.search, process.output)
            if confirmed is None and not session.run.simulation:
                confirmed = find_violated_property(session.tools, session.search, failure.kind)
    if confirmed:
        failure = failure._replace(name=confirmed.name)
    if failure.kind not in ("error", "liveness") and process.output.trace:  # any other verdict may still change
        title = session.setup.restore_expressions(failure.title)
        session.announce_violation(
            "; ".join([title, *session.caveats, *session.advise_on_end(process.output, failure)])
        )
    try:
        trace = session.build_trace(confirmed.process if confirmed else process, failure)
    except PropertyTrue:
        return _conclude_after_false_alarm(session, process, failure)
    return session.build_result(process, failure, trace)


def _describe_unconfirmed_loop(session: Session) -> str:
    doubt = "reported a violation of liveness, but a check of its run did not confirm it"
    if session.run.simulation:
        return f"TLC's simulation {doubt}; search without --simulate"
    return f"with VIEW {session.reductions['VIEW']}, TLC {doubt}, and a search without the VIEW did not finish"


def _conclude_after_false_alarm(session: Session, process: TlcProcess, failure: Failure) -> SpecResult:
    """Return the violation of another property on the states of TLC's run; if there is none, "incomplete"."""
    search, rejected = session.search.copy(), failure.name
    while rejected and len(search.config.names("PROPERTY")) > 1:
        others = [name for name in search.config.names("PROPERTY") if name != rejected]
        search.config.replace("PROPERTY", others)
        confirmed = confirm_violation(session.tools, search, process.output)
        if confirmed is None:
            break
        other = failure._replace(name=confirmed.name)
        try:
            return session.build_result(process, other, session.build_trace(confirmed.process, other))
        except PropertyTrue:
            rejected = confirmed.name
    return session.build_result(process, stopped=_describe_false_alarm(session, failure))


def _describe_false_alarm(session: Session, failure: Failure) -> str:
    """Return why the result is incomplete if TLC's counterexample satisfies the property, and the remedy."""
    doubt = f"TLC reports a violation of the {failure.title}, but that is true on the run which TLC gives"
    if not session.run.jar.is_old:
        return f"{doubt}, so TLC or precede has a defect; --drop-in shows the run"
    return f"{doubt}. This TLC gets some temporal formulas wrong; {HOW_TO_UPDATE}"


def _conclude_with_longest_run(session: Session, process: TlcProcess, failure: Failure) -> SpecResult | None:
    """Return the result for a false postcondition, or for a property that stands in for one; else None."""
    is_postcondition = failure.kind == "postcondition"
    if is_postcondition and failure.name in session.config.names("_POSSIBLE"):  # which TLC checks as one
        is_action = session.formulas and session.formulas.tree.symbols[failure.name].level is Level.ACTION
        session.caveats.append(f"no {'step' if is_action else 'state'} satisfies {failure.name} in this search")
        return None
    may_stand_in = failure.kind == "liveness" and session.workspace.mentions('"queue"')
    if session.run.simulation or not (is_postcondition or may_stand_in) or (formulas := session.formulas) is None:
        return None
    if may_stand_in and not (is_about_depth(formulas, failure) and session.run.jar.knows_keyword("POSTCONDITION")):
        return None
    if is_postcondition:
        session.announce_violation("; ".join([failure.title, *session.caveats]))
    locate = session.counterexamples.locate_briefly
    try:
        with explaining(session.tools, round(2 * session.tools.patience)):  # it may search twice
            findings, second, count = repeat_search(
                session.tools, session.search, formulas, process, failure, session.tools.patience, locate
            )
            if is_postcondition and not findings:
                raise NothingFalse("precede found no false part of it in a second search")
            run = trace_from_output(second.output, session.workspace.root, failure, locate) if count else None
    except NoExplanation as reason:
        session.warnings.append(f"there is no explanation of why the {failure.title} is false: {reason}")
        return None
    if not run and not is_postcondition:
        return None
    if not run:
        return replace(session.build_result(process, failure), false_parts=limit_findings(findings))
    run = replace(run, why=limit_findings(findings), deepest_states=count, hints=session.run.hints)
    return session.build_result(process, failure, session.counterexamples.complete(run, failure, run.states))
