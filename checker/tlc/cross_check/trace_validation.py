"""Trace validation: checks with TLC that the TLA+ specification allows a run of the Python model.

A generated module lists the run's states, and counts the steps taken in a variable `Taken`. Its next-state action
demands both a step of the specification and the next listed state. So TLC reaches all listed states if the
specification allows the run, and otherwise their number tells which step it refuses. A second module then takes all
steps from the state before that one, to explain the difference.
"""

from collections.abc import Sequence
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any

from precede.checker.core.bounds import Bounds
from precede.checker.core.job_result import JobResult
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.result import Schedule
from precede.checker.core.semantics import Run
from precede.checker.core.semantics.event_text import describe
from precede.checker.core.tla_specs import SPEC_MODULES, require_expressible
from precede.checker.support.errors import EnvironmentProblem
from precede.checker.support.files import temporary_folder
from precede.checker.support.formats import VALIDATION
from precede.checker.support.java import find_jar, find_java
from precede.checker.support.verdicts import Verdict
from ..common.process import OnProgress, TlcProcess, build_tlc_command, diagnose_incomplete
from ..common.values import Value, format_value
from .comparison import read_dump
from .configuration import format_configuration, require_specification, write_specification
from .state_mappings import TlaState
from .trace_encoding import FLAT_OPERATORS, FlatRun, ValueWriter, format_substitutions

MODULE = "Validation"
NO_STEPS = "the run has no steps, so there is nothing that the specification could allow or refuse"


@dataclass(frozen=True)
class ValidationResult(JobResult):
    """TLC's verdict on a run. `refused` is the number of the first step that the specification does not allow (0: the
    initial state), or None if it allows all. `stopped` is the reason if TLC ended early. `tlc` is TLC's version."""

    model: str
    steps: int
    refused: int | None
    stopped: str | None
    explanation: str
    tlc: str | None
    seconds: float
    trace = None

    @property
    def verdict(self) -> str:
        """`agree` if the specification allows the run, `disagree` if it does not, or `incomplete`."""
        if self.stopped:
            return Verdict.INCOMPLETE
        return Verdict.AGREE if self.refused is None else Verdict.DISAGREE

    def lines(self) -> list[str]:
        """Return the explanation."""
        return [self.explanation]

    def as_json(self) -> dict[str, Any]:
        """Return the versioned JSON object of `precede trace validate --json`."""
        return VALIDATION.document(**asdict(self), exit_code=self.exit_code)


def validate_trace(
    calls: ModelCalls,
    bounds: Bounds,
    schedule: Schedule,
    *,
    time_limit: float | None = None,
    on_progress: OnProgress | None = None,
) -> ValidationResult:
    """Check with TLC that the model's specification allows the run of `schedule`.

    Raises UsageError (no specification for this model, readings and bounds), ImpossibleStep (the Python model cannot
    take the schedule), and the errors of `run_tlc` about Java and TLC.
    """
    model = calls.loaded.name
    require_specification(model, ())
    require_expressible(model, calls.loaded.readings, bounds, calls.loaded.settings)
    if not schedule:
        return ValidationResult(model, 0, None, NO_STEPS, f"incomplete: {NO_STEPS}", tlc=None, seconds=0.0)
    tla_states, sends, labels = _replay(calls, bounds, schedule)
    with temporary_folder("precede-tlc-") as name:
        folder = Path(name)
        write_specification(folder, model, format_trace_configuration(calls, bounds))
        (folder / f"{SPEC_MODULES[model]}.cfg").rename(folder / f"{MODULE}.cfg")
        module = generate_trace_module(SPEC_MODULES[model], tla_states, sends)
        process = _run_module(folder, module, time_limit, on_progress)
        stopped = None if process.finished else diagnose_incomplete(process)
        reached = process.output.distinct or 0
        if stopped is None and reached > len(tla_states):
            raise EnvironmentProblem(f"TLC found {reached} states in a run of {len(tla_states)}, which cannot be")
        refused = None if stopped or reached == len(tla_states) else reached
        if stopped:
            text = f"incomplete: {stopped}"
        elif process.output.violated:
            refused, text = reached - 1, f"TypeOK does not hold after step {reached - 1}"
        elif refused is None:
            text = f"the specification allows the run: all {len(schedule)} steps"
            text += "" if sends else "; no message is sent in them"
        elif refused == 0:
            text = "the specification starts in another state than the model"
        else:
            instead = _explain_refusal(folder, model, sends, tla_states[refused - 1], tla_states[refused], time_limit)
            text = f"the specification does not allow step {refused} ({labels[refused - 1]}): {instead}"
    return ValidationResult(model, len(schedule), refused, stopped, text, process.output.version, process.seconds)


def format_trace_configuration(calls: ModelCalls, bounds: Bounds, prefix: str = MODULE) -> str:
    """Return the .cfg text for a module from `generate_trace_module`."""
    loaded = calls.loaded
    cfg = format_configuration(loaded.name, loaded.readings, bounds, ("TypeOK",), settings=loaded.settings)
    return cfg.replace("SPECIFICATION Spec", f"SPECIFICATION {prefix}Spec") + format_substitutions(loaded.name, prefix)


def generate_trace_module(
    module: str, tla_states: Sequence[TlaState], sends: Value, module_name: str = MODULE, prefix: str = MODULE
) -> str:
    """Generate a module whose only behaviour follows `tla_states`, as far as the specification allows. Its definitions
    start with `prefix`. `tla_states` and `sends` come from a `FlatRun`."""
    writer = ValueWriter(prefix)
    states = [", ".join(f"{name} |-> {writer.format(value)}" for name, value in state.items()) for state in tla_states]
    listed = ",\n".join(f"    [{state}]" for state in states)
    equal = " /\\ ".join(f"{name}' = {prefix}States[{prefix}Taken + 2].{name}" for name in tla_states[0])
    first = " /\\ ".join(f"{name} = {prefix}States[1].{name}" for name in tla_states[0])
    definition = f"{prefix}States == <<\n{listed}>>"
    last = len(tla_states) - 1
    step = f"{prefix}Taken + 1 \\in 1..{last} /\\ Next /\\ {equal} /\\ {prefix}Taken' = {prefix}Taken + 1"
    # The run stutters at its end, which TLC would else call a deadlock. The bundled TLC refuses CHECK_DEADLOCK.
    end = f"{prefix}Taken = {last} /\\ UNCHANGED <<{prefix}Taken, vars>>"
    return _format_module(
        module, writer, sends, f"Init /\\ {first}", f"({step}) \\/ ({end})", states=definition, name=module_name,
        prefix=prefix,
    )  # fmt: skip


def _generate_step_module(module: str, before: TlaState, sends: Value) -> str:
    """Generate a module that takes every step of the specification from the state `before`."""
    writer = ValueWriter(MODULE)
    values = " /\\ ".join(f"{name} = {writer.format(value)}" for name, value in before.items())
    return _format_module(module, writer, sends, values, f"{MODULE}Taken = 0 /\\ Next /\\ {MODULE}Taken' = 1")


def _format_module(
    module: str, writer: ValueWriter, sends: Value, init: str, next: str, *, states: str = "", name: str = MODULE,
    prefix: str = MODULE,
) -> str:  # fmt: skip
    """Return the text of a module that extends the specification `module` and counts its steps.

    `states` is a further definition, and `init` and `next` are the initial predicate and the action, all as TLA+ text.
    The action must count the step. `sends` is the set of the run's messages. `writer` has the definitions that these
    texts refer to.
    """
    sent = writer.format(sends)
    return "\n".join([
        f"---- MODULE {name} ----", f"EXTENDS {module}", f"VARIABLE {prefix}Taken", *writer.lines, states,
        f"{prefix}Sends == {sent}", FLAT_OPERATORS.format(prefix),
        f"{prefix}Init == {prefix}Taken = 0 /\\ {init}",
        f"{prefix}Next == {next}",
        f"{prefix}Spec == {prefix}Init /\\ [][{prefix}Next]_<<{prefix}Taken, vars>>", "====", "",
    ])  # fmt: skip


def _run_module(
    folder: Path, text: str, time_limit: float | None, on_progress: OnProgress | None, dump: bool = False
) -> TlcProcess:
    (folder / f"{MODULE}.tla").write_text(text, encoding="utf-8")
    process = TlcProcess(time_limit, on_progress)
    jar = find_jar()
    process.run(build_tlc_command(find_java(jar), jar, folder, MODULE, workers=1, memory=None, dump=dump), folder)
    return process


def _replay(calls: ModelCalls, bounds: Bounds, schedule: Schedule) -> tuple[list[TlaState], Value, list[str]]:
    """Return the run's states, the initial one first; the messages sent; and the label of each step."""
    run = Run(calls, bounds)
    flat = FlatRun(run)
    tla_states, labels = [flat.map_current_state()], []
    for event in schedule:
        step = run.take(event)
        labels.append(describe(event, step.message, step.called))
        tla_states.append(flat.map_current_state())
    return tla_states, flat.map_sends(), labels


def _explain_refusal(
    folder: Path, model: str, sends: Value, before: TlaState, expected: TlaState, time_limit: float | None
) -> str:
    """Describe how the specification's closest step from `before` differs from the `expected` state."""
    cfg = folder / f"{MODULE}.cfg"
    cfg.write_text(cfg.read_text(encoding="utf-8").replace("INVARIANTS\n    TypeOK\n", ""))
    process = _run_module(
        folder, _generate_step_module(SPEC_MODULES[model], before, sends), time_limit, None, dump=True
    )
    if not process.finished:
        return "it cannot be asked what it does instead"
    states = [state for state in read_dump(folder / "states.dump") if state.pop(f"{MODULE}Taken") == 1]
    # Two steps send and deliver the same messages if the causal pasts after them are equal.
    same_event = [state for state in states if state["past"] == expected["past"]]
    if not same_event:
        return "no step of it sends or delivers the same here"
    nearest = min(same_event, key=lambda state: len(_describe_differences(state, expected)))
    return "; ".join(_describe_differences(nearest, expected)[:3])


def _describe_differences(spec_state: TlaState, model_state: TlaState) -> list[str]:
    """List the differences by variable and process. "There" is the specification, and "here" the Python model."""
    found = []
    for name, actual in model_state.items():
        specified = spec_state[name]
        pairs = [(name, specified, actual)]
        if isinstance(actual, tuple) and isinstance(specified, tuple):
            pairs = [
                (f"{name}[{p}]", there, here) for p, (there, here) in enumerate(zip(specified, actual, strict=True), 1)
            ]
        for where, there, here in pairs:
            if there == here:
                continue
            if isinstance(there, frozenset) and isinstance(here, frozenset):
                there, here = there - here, here - there
            found.append(f"{where} has {format_value(there)} there and {format_value(here)} here")
    return found
