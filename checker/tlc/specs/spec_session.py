"""The state of one check of a specification: its files, its first search, and all that goes into its result.

So that the verdict comes little later than TLC's own, the parser and the PlusCal translator run beside that search.
"""

import os
import shutil
from collections.abc import Callable, Sequence
from concurrent.futures import Executor, Future
from contextlib import suppress
from dataclasses import replace

from precede.checker.support.errors import ModelError, PrecedeError, PropertyError, UsageError
from precede.checker.support.outputs import record_output, require_outputs
from precede.checker.support.shell import format_command
from ..common.coverage import sum_action_counts
from ..common.output import LIVENESS_WITH_SYMMETRY, TlcOutput, is_call_stack
from ..common.process import UNLIMITED_WALKS, TlcProcess, diagnose_incomplete
from ..common.values import list_pairs
from ..traces.tla_trace import Failure, TlaTrace
from . import pluscal, spec_errors
from .aliased_states import extend_alias
from .checked_formulas import REDUCTIONS, CheckedFormulas, parse_formulas
from .checkpoints import Checkpoints
from .counterexamples import CounterexampleBuilder
from .nondeterminism import explain_nondeterminism
from .spec_evidence import Evidence, collect_evidence
from .spec_failure import NO_INITIAL_STATE_CODES, find_failure
from .spec_result import MAY_END, Remarks, SpecResult
from .spec_setup import SpecSetup
from .spec_tools import Search, Tools, ToolStopped
from .workspace import Workspace

# Codes of TLC's messages.
PROPERTY_ERROR_CODES = frozenset([2111, 2113, 2146])
CHANGED_UNCHANGED = 2143
IRRELEVANT_WARNINGS = (2401, 2776)
TRACE_SPECIFICATIONS = ("*_TTrace_*", "SpecTE.*")
"""The files of -generateSpecTE, with a current and with the bundled TLC."""


class Session:
    """One check, from the preparation of the files to the result. `spec_runner` decides its verdict."""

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
        self.avoided_defects: set[int | str] = set()
        """The issues of the `known_defects` that the text has been rewritten for."""
        self.counterexamples = CounterexampleBuilder(
            tools, self.search, background, lambda: self.formulas, self.warnings.append
        )
        self.warnings += self.setup.warnings
        if workspace.missing_proof_libraries:
            names = ", ".join(workspace.missing_proof_libraries)
            self.warnings.append(f"theorems and proofs were skipped, so TLC did without {names} of the proof system")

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

    def has_started(self, process: TlcProcess) -> bool:
        """Return whether precede has chosen the command line of a search."""
        return True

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

    def _start_parser(self) -> Future[CheckedFormulas | None]:
        copy = self.workspace.copy()
        return self.background.submit(parse_formulas, self.tools, copy, self.config, self.workspace.locate)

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

    def use_rewriting(self, workspace: Workspace, java_options: Sequence[str]) -> None:
        """Let all further searches use the text and the options that avoid some defects of TLC."""
        self.workspace.modules = workspace.modules
        self.tools.java_options = [*self.tools.java_options, *java_options]
        self._formulas = self._start_parser()

    def drop_reduction(self, keyword: str) -> None:
        """Let the result, and all further searches, do without the VIEW or the SYMMETRY."""
        self.config.replace(keyword)
        del self.reductions[keyword]

    def build_result(
        self,
        process: TlcProcess,
        failure: Failure | None = None,
        trace: TlaTrace | None = None,
        stopped: str | None = None,
    ) -> SpecResult:
        """Return the result that rests on this search. `stopped` says why it is incomplete."""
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
        evaluated = {as_typed(name): count.evaluated for name, count in self.evidence.counts.items()}
        scopes = {as_typed(name): scope for name, scope in self.evidence.scopes.items()}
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
            evaluated=evaluated,
            scopes=scopes,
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
        is_in_verdict = failure is not None and failure.kind in ("error", "assumption")
        warnings = self.list_messages(output, known_errors=int(is_in_verdict))
        warnings += sorted(self.tools.omissions.values())
        warnings += [divergence.warning for divergence in self.divergences]
        return warnings + self.advise_on_end(output, failure)

    def advise_on_end(self, output: TlcOutput, failure: Failure | None) -> list[str]:
        """Return the hint for a deadlock that may be meant. PlusCal ends only with every process at "Done"."""
        has_algorithm = any(module.algorithm for module in self.workspace.modules.values())
        counter = output.trace[-1].get("pc") if output.trace else None
        is_done = ({label for _, label in list_pairs(counter)} or {counter}) == {"Done"}
        return [MAY_END] if failure and failure.kind == "deadlock" and (is_done or not has_algorithm) else []

    def find_stop_reason(self, process: TlcProcess) -> str | None:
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

    def find_failure(self, process: TlcProcess) -> Failure | None:
        """Return the violation or evaluation error of a search, or None. Raises as `spec_failure.find_failure`."""
        try:
            return find_failure(process, self.tools, self.setup, self.workspace, lambda: self.formulas)
        except PrecedeError as error:
            output = process.output
            error.report = Remarks(output.printed, output.printed_lines, self.list_messages(output, 1))
            raise

    def build_trace(self, process: TlcProcess, failure: Failure) -> TlaTrace | None:
        """Return the explained counterexample of a search; None if TLC printed no whole one."""
        return self.counterexamples.build(process, failure, self.workers)
