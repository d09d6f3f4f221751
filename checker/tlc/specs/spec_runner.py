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

`spec_failure` reads what each search has found, and `counterexamples` builds the run of a violation.

So that the verdict comes little later than TLC's own, the parser and the PlusCal translator run beside the search, and
a violation of safety is announced before it is explained.
"""

from __future__ import annotations

import os
import shutil
from collections.abc import Callable, Set
from concurrent.futures import Executor, Future, ThreadPoolExecutor
from contextlib import suppress
from dataclasses import replace
from functools import partial
from pathlib import Path

from precede.checker.core.trace.values import printable
from precede.checker.support.errors import ConfigurationError, ModelError, PrecedeError, PropertyError, UsageError
from precede.checker.support.files import temporary_folder
from precede.checker.support.java import HOW_TO_UPDATE, LATEST_FIX
from precede.checker.support.outputs import record_output, require_outputs
from precede.checker.support.progress import join_with_and
from precede.checker.support.shell import format_command
from precede.checker.support.stop_reason import INTERRUPTED
from ..common.config_file import ConfigFile
from ..common.coverage import sum_action_counts
from ..common.output import ASSUMPTION_FALSE, LIVENESS_WITH_SYMMETRY, TlcOutput, is_call_stack
from ..common.process import UNLIMITED_WALKS, OnProgress, TlcProcess, diagnose_incomplete
from ..common.values import list_pairs
from ..traces.findings import limit_findings
from ..traces.tla_trace import SPAN, Failure, TlaTrace, trace_from_output
from . import pluscal, spec_errors
from .aliased_states import extend_alias
from .candidates import list_other_specifications, list_unused_predicates
from .checked_formulas import BEHAVIOUR, REDUCTIONS, CheckedFormulas
from .checkpoints import Checkpoints
from .counterexamples import CounterexampleBuilder
from .explanation.passes import NoExplanation, NothingFalse, PropertyTrue
from .explanation.postconditions import is_about_depth, repeat_search
from .explanation.runner import explaining
from .known_defects import avoid_defects, find_defects
from .nondeterminism import explain_nondeterminism
from .reductions import Doubt, find_doubts
from .spec_evidence import Evidence, collect_evidence
from .spec_failure import NO_INITIAL_STATE_CODES, find_failure
from .spec_recheck import confirm_violation, find_violated_property
from .spec_result import MAY_END, Remarks, SpecResult
from .spec_setup import SpecRun, SpecSetup
from .spec_tools import Search, Tools, ToolStopped
from .syntax_tree import Level, parse_module
from .workspace import Workspace

# Codes of TLC's messages.
PROPERTY_ERROR_CODES = frozenset([2111, 2113, 2146])
CHANGED_UNCHANGED = 2143
IRRELEVANT_WARNINGS = (2401, 2776)
TRACE_SPECIFICATIONS = ("*_TTrace_*", "SpecTE.*")
"""The files of -generateSpecTE, with a current and with the bundled TLC."""
MIN_RECHECK_SECONDS = 20
RECHECK_FACTOR = 5
"""A second search, such as one without the VIEW, may take this many times as long as the first."""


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
                return create(tools, Workspace(run.spec, run.libraries, Path(folder)), background).check()
            except pluscal.OutdatedTranslations as outdated:
                (renewed := Path(folder, "renewed")).mkdir()
                workspace = Workspace(run.spec, run.libraries, renewed)
                outdated.renew(workspace)
                return create(tools, workspace, background).check()
        finally:
            tools.stopped = INTERRUPTED  # this ends what still runs in the background


def _summarize(output: TlcOutput) -> tuple[object, ...]:
    """Return what two searches have in common if they have found the same. The lines in their messages may differ."""
    violated = SPAN.sub("", output.violated or "")
    return output.kind, violated, output.distinct, output.generated, output.trace, ASSUMPTION_FALSE in output.codes


class Session:
    """One check, from the preparation of the files to the result."""

    def __init__(
        self,
        tools: Tools,
        workspace: Workspace,
        background: Executor,
        announce: Callable[[str], None] = lambda text: None,
        announce_violation: Callable[[str], None] = lambda summary: None,
    ) -> None:
        self.run = run = tools.run
        self.tools = tools
        self.workspace = workspace
        self.background = background
        self.announce = announce
        self.announce_violation = announce_violation
        renewed = [module.path.name for module in workspace.modules.values() if module.translation]
        self.warnings = [
            f"{name} has no translation of its PlusCal algorithm; a copy was translated"
            for name in pluscal.translate_missing(tools, workspace)
        ]
        self._divergences = background.submit(pluscal.find_divergences, tools, workspace.copy())
        try:
            self.setup = SpecSetup(run, workspace)
        except UsageError:  # an option may name a definition that only a new translation has
            pluscal.require_current_translations(self.divergences)
            raise
        self.config = self.setup.config
        self.workers = tools.count_workers(self.config)
        self._formulas = self._start_parser()
        checks_deadlock = self.setup.checks_deadlock
        self.search = Search(workspace, self.config, checks_deadlock, may_simulate=True, may_count_coverage=True)
        self.has_unchecked_states = False
        """Whether the search goes on from a checkpoint whose states may not have been checked for the same."""
        self.evidence = Evidence()  # how often each formula was evaluated
        self.reductions = {keyword: name for keyword in REDUCTIONS for name in self.config.names(keyword)}
        """The name after VIEW and after SYMMETRY, by that keyword, as long as the result rests on it."""
        self.caveats = [f"in a new translation of the algorithm in {name}, whose own differs" for name in renewed]
        """The clauses that qualify the verdict in its own line. `warnings` are notes below the result."""
        self.doubt: str | None = None
        """Why TLC's answer cannot be trusted, such as a defect that could not be avoided."""
        self.counterexamples = CounterexampleBuilder(
            tools, self.search, background, lambda: self.formulas, self.warnings.append
        )
        self.warnings += self.setup.warnings
        if workspace.missing_proof_libraries:
            names = ", ".join(workspace.missing_proof_libraries)
            self.warnings.append(f"theorems and proofs were skipped, so TLC did without {names} of the proof system")

    def check(self) -> SpecResult:
        """Run TLC, and return its result."""
        process = self.search_first()
        try:
            failure = self._find_failure(process)
        except PrecedeError as error:
            output = process.output
            error.report = Remarks(output.printed, output.printed_lines, self.list_messages(output, 1))
            raise
        if failure is None and process.finished:
            self.announce("TLC found no error; checking what it has evaluated")
        try:
            return self._conclude(process, failure)
        except KeyboardInterrupt:  # the result of a long search must not get lost
            self.tools.stopped = INTERRUPTED
            if failure is None:
                return self._build_result(process, stopped=INTERRUPTED)
            self.caveats.append("as TLC reports it; the checks of its counterexample were interrupted")
            return self._build_result(process, failure, self.build_trace(process, failure))

    def search_first(self) -> TlcProcess:
        """Run the search that the user has asked for."""
        require_outputs(self.run.passed.list_outputs(self.run.spec.parent))
        checkpoints = Checkpoints(self.run, self.search)
        self.has_unchecked_states = checkpoints.has_unchecked_states
        self.warnings += self.run.passed.list_notes()
        if self.workers < self.run.workers:
            self.warnings.append("one worker was used, since this TLC can miss violations of liveness with more")
        self.extend_alias()
        try:
            process = self.tools.run_tlc(
                self.search, is_first=True, on_checkpoint=checkpoints.update_digest, on_poll=self._poll_translations
            )
            checkpoints.update_digest(process.output)
            self._keep_files(process)
        finally:  # the search of a new translation replaces them
            for output in self.run.passed.list_outputs(self.run.spec.parent):
                record_output(output.path, output.kind)
        pluscal.require_current_translations(self.divergences)
        return process

    def _poll_translations(self) -> None:
        """End the search of an outdated translation at once: it may have no end."""
        if self._divergences.done():
            pluscal.require_current_translations(self.divergences)

    def extend_alias(self) -> None:
        """Let the searches from now on print the variables too, if the configuration has an ALIAS."""
        if self.config.names("ALIAS") and self.formulas:
            extend_alias(self.search, self.formulas.tree)

    def _keep_files(self, process: TlcProcess) -> None:
        """Rescue the files that TLC writes beside the module, and say how to go on from its checkpoint."""
        if "-generateSpecTE" in self.run.passed.once:
            for file in (file for pattern in TRACE_SPECIFICATIONS for file in self.workspace.folder.glob(pattern)):
                self.warnings.append(f"TLC wrote {shutil.copy(file, self.run.spec.parent)}")
        if (folder := process.output.checkpoint) and os.path.isdir(folder):
            option = format_command("-recover", os.path.normpath(folder))
            self.warnings.append(f"to go on from TLC's last checkpoint, repeat the command with {option}")

    def _conclude(self, process: TlcProcess, failure: Failure | None) -> SpecResult:
        # Each `_repeat_` replaces the first search by a more trustworthy one.
        process, failure = self._repeat_without_defects(process, failure)
        is_about_fairness = failure.kind == "liveness" if failure else bool(self.config.names("PROPERTY"))
        if any(is_about_fairness or not divergence.is_only_fairness for divergence in self.divergences):
            self.doubt = "TLC checked a translation that differs from the PlusCal algorithm"
        if failure and self.doubt and self.counterexamples.rejects_true_runs:
            report = "an error" if failure.kind == "error" else f"a violation ({failure.title})"
            return self._build_result(process, stopped=f"TLC reports {report}, but {self.doubt}")
        if failure and self.doubt:
            self.caveats.append(f"but {self.doubt}")
        self._require_one_answer(process)
        if failure and (result := self._conclude_with_longest_run(process, failure)) is not None:
            return result
        if failure and self._may_be_due_to_symmetry(failure, process.output):
            process = self._repeat_without_symmetry()
            failure = self._find_failure(process)
        if failure and failure.kind == "liveness" and self.config.names("VIEW") and not self.run.simulation:
            process = self._repeat_without_view() or process
            failure = self._find_failure(process)
        if failure is None:
            return self._conclude_without_failure(process)
        return self._conclude_with_failure(process, failure)

    def _start_parser(self) -> Future[CheckedFormulas | None]:
        copy = self.workspace.copy()

        def parse() -> CheckedFormulas | None:
            tree = parse_module(self.tools, copy, copy.root)
            return None if tree is None else CheckedFormulas(tree, self.config, self.workspace.locate)

        return self.background.submit(parse)

    @property
    def formulas(self) -> CheckedFormulas | None:
        """What TLC checks; None if its parser was stopped, or does not export the syntax tree."""
        with suppress(ToolStopped):
            return self._formulas.result()
        return None

    @property
    def divergences(self) -> list[pluscal.Divergence]:
        """The PlusCal algorithms whose TLA+ translation is out of date; none if the comparison was stopped."""
        with suppress(ToolStopped):
            return self._divergences.result()
        return []

    @property
    def patience(self) -> float:
        """The seconds after which a second search is given up."""
        return max(MIN_RECHECK_SECONDS, RECHECK_FACTOR * self.tools.seconds)

    def _repeat_without_defects(
        self, first: TlcProcess, failure: Failure | None, avoided: Set[int] = frozenset()
    ) -> tuple[TlcProcess, Failure | None]:
        """Return the search that avoids the defects which the `first` may have met, or that one if they made no
        difference. Set `doubt` if they cannot be avoided. The issues in `avoided` are dealt with."""
        if not (first.finished or failure) or self.tools.stopped or self.formulas is None:
            return first, failure
        found = find_defects(self.run.jar, self.workspace, self.formulas, first.output)
        occurrences = [one for one in found if one.defect.issue not in avoided]
        if not occurrences:
            return first, failure
        warning = "; ".join(occurrence.describe() for occurrence in occurrences)
        is_error = failure is not None and failure.kind == "error"
        is_symptom = any(occurrence.defect.symptom for occurrence in occurrences)
        workspace = self.workspace.copy()
        if (options := avoid_defects(workspace, occurrences)) is not None:
            second = self.tools.run_tlc(replace(self.search, workspace=workspace, java_options=options), self.patience)
            output = second.output
            # An error may be due to the rewriting, unless the first search had one that the defect explains.
            is_next_error = is_error and is_symptom and output.has_begun and not second.stopped
            if second.finished or output.kind or ASSUMPTION_FALSE in output.codes or is_next_error:
                if not is_error and _summarize(output) == _summarize(first.output):
                    return first, failure
                self.workspace.modules = workspace.modules
                self.tools.java_options = [*self.tools.java_options, *options]
                self._formulas = self._start_parser()
                self.caveats.append(f"in a copy that was rewritten because {warning}")
                issues = {occurrence.defect.issue for occurrence in occurrences}
                return self._repeat_without_defects(second, self._find_failure(second), avoided | issues)
            warning += ", and a search that avoids this failed"
        if is_symptom or not is_error:  # any other error is most likely the user's
            self.doubt = f"{warning}; {HOW_TO_UPDATE}" if self.run.jar.sources < LATEST_FIX else warning
        return first, failure

    def _require_one_answer(self, first: TlcProcess) -> None:
        """Without a configuration, raise ConfigurationError if another specification may give another answer."""
        if self.setup.config_file or not first.finished or self.tools.stopped or self.formulas is None:
            return
        for name in list_other_specifications(self.formulas):
            search = self.search.copy()
            for keyword in BEHAVIOUR:
                search.config.replace(keyword)
            search.config.replace("SPECIFICATION", [name])
            other = self.tools.run_tlc(search, self.patience)
            # One that TLC cannot evaluate was not meant to be checked.
            is_different = other.finished and bool(other.output.kind) != bool(first.output.kind)
            if self.tools.stopped:
                self.caveats.append(f"{name} may be the specification too, and was not checked")
            elif is_different or other.stopped:
                file, (assumed, *_) = self.run.spec.with_suffix(".cfg"), self.config.names("SPECIFICATION") or ["Next"]
                raise ConfigurationError(
                    f"{self.run.spec}: is {assumed} the specification, or {name}? The answer "
                    f"{'depends' if is_different else 'may depend'} on it: write, for example, SPECIFICATION {name} "
                    f"into {file}"
                )

    def _conclude_without_failure(self, process: TlcProcess) -> SpecResult:
        """Return "holds" with its caveats, "incomplete", or a failure that a VIEW or SYMMETRY has hidden."""
        stopped = self._find_stop_reason(process)
        is_evaluated = any(count.evaluated for count in self.evidence.counts.values())
        if (stopped and (self.tools.stopped or not is_evaluated)) or self.formulas is None:
            return self._build_result(process, stopped=stopped)
        doubts = find_doubts(self.formulas) if self.config.has_behaviours else []
        second = self._repeat_without(doubts) if doubts else None
        if second and (failure := self._find_failure(second)):
            for keyword, _ in doubts:
                self.config.replace(keyword)
            hiding = join_with_and([f"{keyword} {self.reductions[keyword]}" for keyword, _ in doubts])
            self.caveats.append(f"in a second search without {hiding}, with which TLC finds no error")
            self.warnings += self._describe_flaws(doubts)
            return self._conclude_with_failure(second, failure)
        # No failure was hidden. Say for each reduction whether a search without it has shown that.
        confirmed = [doubt.keyword for doubt in doubts] if second and second.finished else []
        for keyword, name in self.reductions.items():
            self.caveats.append(
                f"with {keyword} {name} and also without it"
                if keyword in confirmed
                else f"assuming that {keyword} {name} merges only equivalent states"
            )
        self.caveats += self.run.passed.list_caveats()
        has_formulas = self.setup.config_file or self.config.names("INVARIANT") or self.config.names("PROPERTY")
        if not has_formulas and not stopped and (predicates := list_unused_predicates(self.formulas)):
            self.caveats.append(f"no invariant was checked: --invariant can name {join_with_and(predicates)}")
        if overridden := self.formulas.list_overridden_definitions():
            self.caveats.append(f"with {join_with_and(overridden)} overridden by the configuration")
        flaws = [] if confirmed else self._describe_flaws(doubts)
        unsafe = f"{flaws[0]}, and a search without it did not finish" if flaws else None
        doubt = self.tools.stopped or unsafe
        return replace(self._build_result(process, stopped=doubt or stopped), holds_in_part=bool(stopped and not doubt))

    def _repeat_without(self, doubts: list[Doubt]) -> TlcProcess:
        search = replace(self.search, workspace=self.workspace.copy(), config=ConfigFile(self.config.text))
        for keyword, _ in doubts:
            search.config.replace(keyword)
        return self.tools.run_tlc(search, patience=self.patience)

    def _describe_flaws(self, doubts: list[Doubt]) -> list[str]:
        return [f"{keyword} {self.reductions[keyword]} {flaw}" for keyword, flaw in doubts if flaw]

    def _conclude_with_failure(self, process: TlcProcess, failure: Failure) -> SpecResult:
        """Return the result for a failure, after the checks that its kind needs."""
        confirmed = None
        if failure.kind == "liveness" and (self.run.simulation or self.config.names("VIEW")):  # the loop may be no run
            confirmed = confirm_violation(self.tools, self.search, process.output)
            if confirmed is None:
                return self._build_result(process, stopped=self.tools.stopped or self._describe_unconfirmed_loop())
        else:
            verdict = f"error: {failure.location}" if failure.kind == "error" else f"violated: {failure.title}"
            verdict = f"TLC says {verdict}" if failure.kind == "liveness" else verdict
            self.announce(printable(f"{self.setup.restore_expressions(verdict)}; explaining, which Ctrl-C skips"))
            if failure.kind in ("liveness", "step") and not failure.name:  # TLC has not said which property it is
                confirmed = confirm_violation(self.tools, self.search, process.output)
                if confirmed is None and not self.run.simulation:
                    confirmed = find_violated_property(self.tools, self.search, failure.kind)
        if confirmed:
            failure = failure._replace(name=confirmed.name)
        if failure.kind not in ("error", "liveness") and process.output.trace:  # any other verdict may still change
            title = self.setup.restore_expressions(failure.title)
            self.announce_violation("; ".join([title, *self.caveats, *self._advise_on_end(process.output, failure)]))
        try:
            trace = self.build_trace(confirmed.process if confirmed else process, failure)
        except PropertyTrue:
            return self._conclude_after_false_alarm(process, failure)
        return self._build_result(process, failure, trace)

    def _describe_unconfirmed_loop(self) -> str:
        doubt = "reported a violation of liveness, but a check of its run did not confirm it"
        if self.run.simulation:
            return f"TLC's simulation {doubt}; search without --simulate"
        return f"with VIEW {self.reductions['VIEW']}, TLC {doubt}, and a search without the VIEW did not finish"

    def _conclude_after_false_alarm(self, process: TlcProcess, failure: Failure) -> SpecResult:
        """Return the violation of another property on the states of TLC's run; if there is none, "incomplete"."""
        search, rejected = self.search.copy(), failure.name
        while rejected and (others := [name for name in search.config.names("PROPERTY") if name != rejected]):
            search.config.replace("PROPERTY", others)
            confirmed = confirm_violation(self.tools, search, process.output)
            if confirmed is None:
                break
            other = failure._replace(name=confirmed.name)
            try:
                return self._build_result(process, other, self.build_trace(confirmed.process, other))
            except PropertyTrue:
                rejected = confirmed.name
        return self._build_result(process, stopped=self._describe_false_alarm(failure))

    def _describe_false_alarm(self, failure: Failure) -> str:
        """Return why the result is incomplete if TLC's counterexample satisfies the property, and the remedy."""
        doubt = f"TLC reports a violation of the {failure.title}, but that is true on the run which TLC gives"
        if not self.run.jar.is_old:
            return f"{doubt}, so TLC or precede has a defect; --drop-in shows the run"
        return f"{doubt}. This TLC gets some temporal formulas wrong; {HOW_TO_UPDATE}"

    def _conclude_with_longest_run(self, process: TlcProcess, failure: Failure) -> SpecResult | None:
        """Return the result for a false postcondition, or for a property that stands in for one; else None."""
        is_postcondition = failure.kind == "postcondition"
        if is_postcondition and failure.name in self.config.names("_POSSIBLE"):  # which TLC checks as one
            is_action = self.formulas and self.formulas.tree.symbols[failure.name].level is Level.ACTION
            self.caveats.append(f"no {'step' if is_action else 'state'} satisfies {failure.name} in this search")
            return None
        may_stand_in = failure.kind == "liveness" and self.workspace.mentions('"queue"')
        if self.run.simulation or not (is_postcondition or may_stand_in) or (formulas := self.formulas) is None:
            return None
        if may_stand_in and not (is_about_depth(formulas, failure) and self.run.jar.knows_keyword("POSTCONDITION")):
            return None
        if is_postcondition:
            self.announce_violation("; ".join([failure.title, *self.caveats]))
        locate = self.counterexamples.locate_briefly
        try:
            with explaining(self.tools, round(2 * self.patience)):  # it may search twice
                findings, second, count = repeat_search(
                    self.tools, self.search, formulas, process, failure, self.patience, locate
                )
                if is_postcondition and not findings:
                    raise NothingFalse("precede found no false part of it in a second search")
                run = trace_from_output(second.output, self.workspace.root, failure, locate) if count else None
        except NoExplanation as reason:
            self.warnings.append(f"there is no explanation of why the {failure.title} is false: {reason}")
            return None
        if not run and not is_postcondition:
            return None
        if not run:
            return replace(self._build_result(process, failure), false_parts=limit_findings(findings))
        run = replace(run, why=limit_findings(findings), deepest_states=count, hints=self.run.hints)
        return self._build_result(process, failure, self.counterexamples.complete(run, failure, run.states))

    def _may_be_due_to_symmetry(self, failure: Failure, output: TlcOutput) -> bool:
        """A cycle among merged states need not be a run, and TLC itself may fail when it tries to print it."""
        if not self.config.names("SYMMETRY") or self.run.simulation:
            return False
        is_internal_error = failure.kind == "error" and not output.call_stack
        return failure.kind == "liveness" or (is_internal_error and LIVENESS_WITH_SYMMETRY in output.warnings)

    def _repeat_without_symmetry(self) -> TlcProcess:
        self.warnings.append(
            "with SYMMETRY, TLC's check of liveness failed, which it can do wrongly; "
            "this is the result of a second search without SYMMETRY"
        )
        self.config.replace("SYMMETRY")
        del self.reductions["SYMMETRY"]
        return self.tools.run_tlc(replace(self.search, workspace=self.workspace.copy()))

    def _repeat_without_view(self) -> TlcProcess | None:
        """Return the search without the VIEW, whose merged states may form a cycle that is no run; None if it fails.

        A view often hides a counter that grows without bound, so this search may never end, and is given up in time.
        """
        process = self._repeat_without([Doubt("VIEW")])
        if not process.finished:
            return None
        self.warnings.append(
            "with a VIEW, TLC's check of liveness failed, which it can do wrongly; "
            "this is the result of a second search without the VIEW"
        )
        self.config.replace("VIEW")
        del self.reductions["VIEW"]
        return process

    def _build_result(
        self,
        process: TlcProcess,
        failure: Failure | None = None,
        trace: TlaTrace | None = None,
        stopped: str | None = None,
    ) -> SpecResult:
        run = self.run
        config = self.config
        output = process.output
        # An expression on the command line was given a generated name. `as_typed` puts the user's own text back.
        as_typed = self.setup.restore_expressions
        failure = failure and failure._replace(name=as_typed(failure.name))
        if trace and trace.failure:
            trace = replace(trace, failure=trace.failure._replace(name=as_typed(trace.failure.name)))
        counts = sum_action_counts(output.coverage, counts_states=not run.simulation, counts_steps=True)
        violations = []
        if failure:
            for violation in output.violations:
                title = spec_errors.replace_spans(as_typed(violation.name), self.workspace)
                state_on_one_line = " ".join(violation.state.split()).removeprefix("/\\ ")
                violations.append(replace(violation, name=title, state=state_on_one_line))
        error_class = PropertyError if output.codes & PROPERTY_ERROR_CODES else ModelError
        return SpecResult(
            spec=run.spec,
            config=self.setup.config_file,
            jar=run.jar.path,
            version=run.jar.version,
            workers=self.workers,
            invariants=tuple(map(as_typed, config.names("INVARIANT"))),
            properties=tuple(map(as_typed, config.names("PROPERTY"))),
            constraints=config.constraints,
            # A second search may have taken these two out of `config`.
            view=next(iter(self.setup.original.names("VIEW")), None),
            symmetry=next(iter(self.setup.original.names("SYMMETRY")), None),
            caveats=tuple(self.caveats),
            violations=tuple(violations),
            violation_count=output.violation_count if failure else 0,
            is_overruled=failure is None and bool(output.kind or (self.doubt and output.errors)),
            verbose=run.verbose,
            checks_deadlock=self.search.checks_deadlock,
            has_behaviours=config.has_behaviours,
            simulation=run.simulation,
            failure=trace.failure if trace else failure,
            stopped=stopped and as_typed(stopped),
            trace=trace,
            distinct_states=output.distinct,
            generated_states=output.generated,
            initial_states=output.initial_states,
            depth=output.depth,
            queue=output.queue,
            coverage=counts if run.coverage else None,
            printed=tuple(output.printed),
            printed_lines=output.printed_lines,
            warnings=tuple(map(as_typed, (*self.warnings, *self._list_final_warnings(output, failure)))),
            seconds=self.tools.seconds,
            evaluated={as_typed(name): count.evaluated for name, count in self.evidence.counts.items()},
            scopes={as_typed(name): scope for name, scope in self.evidence.scopes.items()},
            error_code=error_class.exit_code,
        )

    def list_messages(self, output: TlcOutput, known_errors: int) -> list[str]:
        """Return the warnings of TLC and its parser, and its errors after the first `known_errors`."""
        passed = self.run.passed
        workspace = self.workspace
        ignored = (*IRRELEVANT_WARNINGS, *NO_INITIAL_STATE_CODES)
        errors = [] if output.codes & NO_INITIAL_STATE_CODES else output.errors
        errors = errors[:1] + [error for error in errors[1:] if not spec_errors.CONSEQUENCE.match(error)]
        cleaned = [spec_errors.clean_error(error, workspace) for error in errors if not is_call_stack(error)]
        further = [f"TLC also reports: {error}" for error in list(dict.fromkeys(cleaned))[known_errors:]]
        messages = spec_errors.limit_messages(further, "errors")
        for code, texts in output.warnings.items():
            if code not in ignored and not passed.hides_warning(code):
                cleaned = [spec_errors.clean_error(text, workspace) for text in texts]
                messages += spec_errors.limit_messages(cleaned, "such warnings")
        if "-nowarning" not in passed.given:
            parser = spec_errors.list_parser_warnings(output.free_text, workspace)
            messages += spec_errors.limit_messages(parser, "warnings of the parser")
        return messages

    def _list_final_warnings(self, output: TlcOutput, failure: Failure | None) -> list[str]:
        jar = self.run.jar
        is_in_verdict = failure is not None and failure.kind in ("error", "assumption")
        warnings = self.list_messages(output, known_errors=int(is_in_verdict))
        warnings += sorted(self.tools.omissions.values())
        warnings += [divergence.warning for divergence in self.divergences]
        warnings += self._advise_on_end(output, failure)
        if jar.is_old:
            warnings.append(f"this TLC is from {jar.built} and has known wrong answers; {HOW_TO_UPDATE}")
        return warnings

    def _advise_on_end(self, output: TlcOutput, failure: Failure | None) -> list[str]:
        """Return the hint for a deadlock that may be meant. PlusCal ends only with every process at "Done"."""
        has_algorithm = any(module.algorithm for module in self.workspace.modules.values())
        counter = output.trace[-1].get("pc") if output.trace else None
        is_done = ({label for _, label in list_pairs(counter)} or {counter}) == {"Done"}
        return [MAY_END] if failure and failure.kind == "deadlock" and (is_done or not has_algorithm) else []

    def _find_stop_reason(self, process: TlcProcess) -> str | None:
        """Return why a run without a failure proves nothing; None if it shows that all formulas hold."""
        output, simulation = process.output, self.run.simulation
        if process.finished and simulation and not output.codes & NO_INITIAL_STATE_CODES:
            walks = "the" if simulation.walks == UNLIMITED_WALKS else f"all {simulation.walks:,}"
            return f"{walks} random walks are taken: evidence, not proof"
        ended_by_itself = not process.stopped and process.exit_status.code == 0
        passed, has_properties = self.run.passed, bool(self.config.names("PROPERTY"))
        has_postcondition = bool(self.config.names("POSTCONDITION") + self.config.names("_POSSIBLE"))
        gap = passed.explain_partial_search(process.seconds, has_properties, has_postcondition)
        if ended_by_itself and gap:
            return gap
        if ended_by_itself and "-dfid" in passed.given and not output.finished:
            return "the depth of -dfid was reached"
        if process.finished and self.has_unchecked_states:
            return "the states before the checkpoint were not checked in this run"
        if process.finished or output.codes & NO_INITIAL_STATE_CODES:
            return self.find_lack_of_evidence(output)
        if ended_by_itself and output.queue:
            if output.finished:  # TLC has then evaluated them
                self.caveats += [f"the postcondition {name} is true" for name in self.config.names("POSTCONDITION")]
            return "the specification stopped TLC before all states were explored"
        return diagnose_incomplete(process)

    def find_lack_of_evidence(self, output: TlcOutput) -> str | None:
        """Return why a complete search without an error does not show that all formulas hold; or None."""
        if LIVENESS_WITH_SYMMETRY in output.warnings and output.distinct:
            return "with SYMMETRY, TLC can miss violations of liveness"
        if self.formulas is None:
            unknown = "its parser did not export the formulas, so it is unknown what was checked"
            return self.tools.stopped or f"TLC found no error, but {unknown}"
        if nondeterminism := explain_nondeterminism(self.formulas):
            return nondeterminism
        if self.doubt:
            return self.doubt
        if CHANGED_UNCHANGED in output.warnings:
            return "an action changes a variable that it also lists as UNCHANGED, so TLC left those steps out"
        self.evidence = collect_evidence(self.tools, self.search, output, self.formulas.tree)
        return self.tools.stopped or self.evidence.explain_lack()

    def _find_failure(self, process: TlcProcess) -> Failure | None:
        return find_failure(process, self.tools, self.setup, self.workspace, lambda: self.formulas)

    def build_trace(self, process: TlcProcess, failure: Failure) -> TlaTrace | None:
        """Return the explained counterexample of a search; None if TLC printed no whole one."""
        return self.counterexamples.build(process, failure, self.workers)
