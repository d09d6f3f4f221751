"""Runs TLC on a verification problem: writes its input, builds the command line, and turns its output into a result.

`precede tlc MODEL` calls `run_tlc` to get a second, independent answer for the same bounds and properties.
"""

import shutil
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any

from precede.checker.core import tla_specs
from precede.checker.core.bounds import Bounds
from precede.checker.core.properties import UserProperty
from precede.checker.core.tla_specs import SPEC_MODULES, require_expressible, require_symmetry
from precede.checker.support.errors import EnvironmentProblem, PrecedeError
from precede.checker.support.files import temporary_folder
from precede.checker.support.java import Jar, find_jar, find_java, supports_parallel_liveness
from precede.checker.support.verdicts import Verdict, require_evidence
from ..common.coverage import sum_action_counts
from ..common.output import TlcOutput
from ..common.process import (
    COVERAGE_OPTIONS,
    OnProgress,
    Simulation,
    TlcProcess,
    build_tlc_command,
    diagnose_incomplete,
    simulation_options,
)
from ..specs.spec_tools import QUICK_START_OPTIONS
from .configuration import (
    IDLE_SUFFIX,
    SEMANTIC_VARIANTS,
    STEP_ORDER,
    TEMPORAL_FORMULAS,
    format_configuration,
    list_functions,
    map_formulas,
    require_specification,
    select_invariants,
    select_steps,
    write_specification,
)
from .mapping import omit_delivery_order
from .result import LIVENESS_FORMULA, Findings, TlcResult

GRAPH_OPTIONS = ("-dump", "dot,actionlabels", "graph.dot")


def run_tlc(
    model: str,
    readings: Mapping[str, str],
    bounds: Bounds,
    properties: Sequence[str | UserProperty],
    *,
    workers: int = 1,
    time_limit: float | None = None,
    memory: int | None = None,
    on_progress: OnProgress | None = None,
    dump: Path | None = None,
    graph: Path | None = None,
    settings: Mapping[str, Any] | None = None,
    temporal: Sequence[str] = (),
    symmetry: bool = False,
    coverage: bool = False,
    simulate: Simulation | None = None,
    walks: Path | None = None,
    is_short: bool = False,
    judge: bool = True,
    jar: str | Path | None = None,
    examine: Callable[[str], Findings] | None = None,
    explain: Callable[[str, TlcProcess], str | None] | None = None,
) -> TlcResult:
    """Check the specification of a built-in model with TLC. After a limit or Ctrl-C the result is incomplete.

    Args:
        readings: For each ambiguous step of the model's paper, the letter of the chosen interpretation.
        time_limit: In seconds.
        memory: A limit on Java's heap, in bytes.
        dump: A file that receives every distinct state.
        graph: A file that receives every transition, in Graphviz format.
        settings: The parameters of the model that are set.
        temporal: Further formulas of the module CausalWorkload to check. Old versions of TLC, like the bundled one,
            then use one worker, because they can miss violations with more.
        symmetry: Count states once that differ only by a permutation of the processes.
        coverage: Count the steps of each action.
        simulate: Take random walks. The result is incomplete unless they find a violation.
        walks: A folder that receives a file for each of these walks.
        is_short: The run takes only seconds, so Java is set up for a quick start.
        judge: If False, TLC checks no invariant, not even TypeOK, and so explores the whole bound.
        jar: The TLC to use.
        examine: Gets the text of the configuration after a search that ended, and says what else limits its verdict.
        explain: Gets that text and the process after an error, and may return a better message for it.

    Raises UsageError (no specification for this model, readings and bounds), EnvironmentProblem (Java or the jar is
    missing, TLC crashed, unreadable output), and SpecificationError, ConfigurationError or ModelError (TLC rejected the
    specification or failed to evaluate it).
    """
    require_specification(model, properties)
    require_expressible(model, readings, bounds, settings)
    if symmetry:
        require_symmetry(model, readings, bounds, settings, temporal)
    jar = find_jar(jar)
    java = find_java(jar)
    if temporal and not supports_parallel_liveness(jar):
        workers = 1
    invariants = select_invariants(model, properties) if judge else ()
    steps = select_steps(model, properties) if judge else ()
    cfg = format_configuration(
        model, readings, bounds, invariants, settings=settings, temporal=(*steps, *temporal), symmetry=symmetry
    )
    options = [
        *(GRAPH_OPTIONS if graph else ()),
        *(COVERAGE_OPTIONS if coverage else ()),
        *(simulation_options(simulate, "walks/walk" if walks else "") if simulate else ()),
    ]
    try:
        with temporary_folder("precede-tlc-") as name:
            folder = Path(name)
            write_specification(folder, model, cfg)
            (folder / "walks").mkdir()
            command = build_tlc_command(
                java,
                jar,
                folder,
                SPEC_MODULES[model],
                workers,
                memory,
                bool(dump),
                options,
                checks_liveness=bool(temporal),
                java_options=QUICK_START_OPTIONS if is_short else (),
            )
            process = TlcProcess(time_limit, on_progress)
            process.run(command, folder)
            if dump is not None and process.finished:
                shutil.move(folder / "states.dump", dump)
            if walks is not None and process.finished:
                shutil.move(folder / "walks", walks)
            if graph is not None and process.finished:
                shutil.move(folder / "graph.dot", graph)
    except OSError as error:
        raise EnvironmentProblem(f"TLC could not be run: {error}") from None
    output = process.output
    violated = output.violated if output.violated in steps else identify_violated_formula(output, temporal)
    try:
        verdict, stopped = _decide(process, violated, simulate)
    except PrecedeError as error:
        if explain and (message := explain(cfg, process)):
            raise type(error)(message) from None
        raise
    is_whole_search = process.finished and simulate is None
    judges_nothing = is_whole_search and verdict is Verdict.INCOMPLETE  # nothing else makes such a search incomplete
    findings = examine(cfg) if examine and is_whole_search else Findings()
    if findings.incomplete and not violated:
        verdict, stopped, judges_nothing = Verdict.INCOMPLETE, findings.incomplete, False
    # To check fairness, TLC also evaluates actions that it does not take, which spoils their counts.
    counts_steps = LIVENESS_FORMULA not in temporal
    actions = sum_action_counts(output.coverage, counts_states=simulate is None, counts_steps=counts_steps)
    trace = [*map(omit_delivery_order, output.trace)] if process.finished else []
    if violated and violated.endswith(IDLE_SUFFIX):  # the step that violates the property is still to come
        trace += trace[-1:]
    formulas = map_formulas(list_functions(properties))
    return TlcResult(
        model=model,
        readings=dict(readings),
        bounds=bounds,
        invariants=invariants,
        workers=workers,
        version=output.version,
        verdict=verdict,
        stopped=stopped,
        violated=violated,
        distinct_states=output.distinct,
        transitions=_without_initial_state(output.generated),
        depth=_without_initial_state(output.depth),
        queue=output.queue,
        seconds=process.seconds,
        trace=tuple(trace),
        loop=_without_initial_state(output.back_to),
        temporal=tuple(temporal),
        symmetry=symmetry,
        simulation=simulate,
        coverage=actions if coverage else None,
        judges_nothing=judges_nothing,
        caveats=findings.caveats,
        steps=steps,
        functions={formula: name for name, names in formulas.items() for formula in names},
        build=Jar(jar).version,
    )


def _without_initial_state(states: int | None) -> int | None:
    """Convert one of TLC's numbers of states, which include the initial state, to a number of steps."""
    return None if states is None else states - 1


def _decide(process: TlcProcess, violated: str | None, simulate: Simulation | None) -> tuple[Verdict, str | None]:
    """Return the verdict, and why the run does not cover the whole bound; None if it does."""
    stopped = None if process.finished else diagnose_incomplete(process)
    if violated:
        return Verdict.VIOLATED, stopped
    if stopped:
        return Verdict.INCOMPLETE, stopped
    if simulate is not None:
        return Verdict.INCOMPLETE, f"all {simulate.walks:,} random walks are taken: evidence, not proof"
    steps = max(0, (process.output.generated or 0) - 1)
    checked = require_evidence(
        Verdict.HOLDS, steps, reason="the specification allows no step", remedy="raise the bounds, such as --sends"
    )
    return checked.verdict, checked.note or None


def list_temporal_formulas(model: str) -> tuple[str, ...]:
    """Return the temporal formulas that the model's specification defines: liveness, and the refinement of causal
    multicast (or of semantic multicast, if the model's order is semantic)."""
    known = tla_specs.collect_definitions(SPEC_MODULES[model])
    variants = SEMANTIC_VARIANTS if tla_specs.get_model_class(model).semantic else {}
    formulas = (variants.get(name, name) for name in TEMPORAL_FORMULAS)
    return tuple(name for name in formulas if name in known)


def identify_violated_formula(output: TlcOutput, temporal: Sequence[str]) -> str | None:
    """Return the name of the violated invariant or formula of `temporal`, or None.

    TLC 2.15 names no liveness formula, and gives only the source location of an action property. The kind of violation
    still identifies the formula: only the refinement constrains single steps, and it constrains nothing else.
    """
    if output.kind in (None, "invariant") or output.violated == STEP_ORDER:
        return output.violated
    named = [name for name in temporal if name in (output.violated or "").replace(",", " ").split()]
    of_that_kind = [name for name in temporal if (name == LIVENESS_FORMULA) == (output.kind == "liveness")]
    candidates = named or of_that_kind or temporal
    return candidates[0] if candidates else output.violated or output.kind
