"""Trace validation: checks with TLC that the TLA+ specification allows a run of the Python model.

A generated module lists the run's states, and lets TLC take only specification steps from each state to the next.
"""

from __future__ import annotations

import tempfile
from collections.abc import Iterable, Sequence
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any

from ..bounds import Bounds
from ..calls import ModelCalls
from ..errors import DISAGREE, HOLDS, INCOMPLETE, EnvironmentProblem
from ..event_text import describe
from ..formats import VALIDATION
from ..result import Schedule
from ..run import Run
from .child import Child, OnProgress
from .comparing import read_dump
from .configuration import configuration, require_specification, write_specification
from .declared import MODULES, require_counterpart
from .endings import why_incomplete
from .mapping import Image
from .recorded import FLAT, FlatRun, Written, substitutions
from .running import tlc_command
from .tools import find_jar, find_java
from .values import Value, show

MODULE = "Validation"
NO_STEPS = "the run has no steps, so there is nothing that the specification could allow or refuse"


@dataclass(frozen=True)
class Validation:
    """TLC's verdict on a run. `refused` is the number of the first step that the specification does not allow (0: the
    initial state), or None if it allows all. `stopped` is the reason if TLC ended early."""

    model: str
    steps: int
    refused: int | None
    stopped: str | None
    explanation: str
    tlc: str | None
    seconds: float

    @property
    def exit_code(self) -> int:
        """The exit code: 0 if the run is allowed, 1 if specification and model disagree, 3 if TLC was stopped."""
        return INCOMPLETE if self.stopped else HOLDS if self.refused is None else DISAGREE

    def as_json(self) -> dict[str, Any]:
        """Return the versioned JSON object of `precede trace validate --json`."""
        return VALIDATION.document(**asdict(self), exit_code=self.exit_code)


def validate(
    calls: ModelCalls,
    bounds: Bounds,
    schedule: Schedule,
    *,
    time_limit: float | None = None,
    on_progress: OnProgress | None = None,
) -> Validation:
    """Check with TLC that the model's specification allows the run of `schedule`.

    Raises UsageError (no specification for this model, readings and bounds), ImpossibleStep (the Python model cannot
    take the schedule), and the errors of `run_tlc` about Java and TLC.
    """
    model = calls.loaded.name
    require_specification(model, ())
    require_counterpart(model, calls.loaded.readings, bounds, calls.loaded.settings)
    if not schedule:
        return Validation(model, 0, None, NO_STEPS, f"incomplete: {NO_STEPS}", None, 0.0)
    images, sends, labels = _followed(calls, bounds, schedule)
    with tempfile.TemporaryDirectory(prefix="precede-tlc-") as name:
        folder = Path(name)
        write_specification(folder, model, configuration_of_run(calls, bounds))
        (folder / f"{MODULES[model]}.cfg").rename(folder / f"{MODULE}.cfg")
        child = _asked(folder, following(MODULES[model], images, sends), time_limit, on_progress)
        stopped = None if child.finished else why_incomplete(child)
        reached = child.output.distinct or 0
        if stopped is None and reached > len(images):
            raise EnvironmentProblem(f"TLC found {reached} states in a run of {len(images)}, which cannot be")
        refused = None if stopped or reached == len(images) else reached
        if stopped:
            text = f"incomplete: {stopped}"
        elif child.output.violated:
            refused, text = reached - 1, f"TypeOK does not hold after step {reached - 1}"
        elif refused is None:
            text = f"the specification allows the run: all {len(schedule)} steps"
            text += "" if sends else "; no message is sent in them"
        elif refused == 0:
            text = "the specification starts in another state than the model"
        else:
            instead = _instead(folder, model, sends, images[refused - 1], images[refused], time_limit)
            text = f"the specification does not allow step {refused} ({labels[refused - 1]}): {instead}"
    return Validation(model, len(schedule), refused, stopped, text, child.output.version, child.seconds)


def configuration_of_run(calls: ModelCalls, bounds: Bounds, prefix: str = MODULE) -> str:
    """Return the .cfg text for a module from `generate_trace_module`."""
    loaded = calls.loaded
    cfg = configuration(loaded.name, loaded.readings, bounds, ("TypeOK",), settings=loaded.settings)
    return cfg.replace("SPECIFICATION Spec", f"SPECIFICATION {prefix}Spec") + substitutions(loaded.name, prefix)


def following(module: str, images: Sequence[Image], sends: Value, called: str = MODULE, prefix: str = MODULE) -> str:
    """Generate a module whose only behaviour follows `tla_states`, as far as the specification allows. Its definitions
    start with `prefix`. `tla_states` and `sends` come from a `FlatRun`."""
    written = Written(prefix)
    states = [", ".join(f"{name} |-> {written.text(value)}" for name, value in image.items()) for image in images]
    listed = ",\n".join(f"    [{state}]" for state in states)
    equal = " /\\ ".join(f"{name}' = {prefix}States[{prefix}Taken + 2].{name}" for name in images[0])
    first = " /\\ ".join(f"{name} = {prefix}States[1].{name}" for name in images[0])
    return _module(
        module,
        written,
        sends,
        f"{prefix}States == <<\n{listed}>>",
        f"Init /\\ {first}",
        f"{prefix}Taken + 1 \\in 1..{len(images) - 1} /\\ Next /\\ {equal}",
        called,
        prefix,
    )


def _one_step(module: str, before: Image, sends: Value) -> str:
    """Generate a module that takes every step of the specification from the state `before`."""
    written = Written(MODULE)
    values = " /\\ ".join(f"{name} = {written.text(value)}" for name, value in before.items())
    return _module(module, written, sends, "", values, f"{MODULE}Taken = 0 /\\ Next")


def _module(
    module: str, written: Written, sends: Value, states: str, init: str, next: str, called: str = MODULE,
    prefix: str = MODULE,
) -> str:  # fmt: skip
    sent = written.text(sends)
    return "\n".join([
        f"---- MODULE {called} ----", f"EXTENDS {module}", f"VARIABLE {prefix}Taken", *written.lines, states,
        f"{prefix}Sends == {sent}", FLAT.format(prefix),
        f"{prefix}Init == {prefix}Taken = 0 /\\ {init}",
        f"{prefix}Next == {next} /\\ {prefix}Taken' = {prefix}Taken + 1",
        f"{prefix}Spec == {prefix}Init /\\ [][{prefix}Next]_<<{prefix}Taken, vars>>", "====", "",
    ])  # fmt: skip


def _asked(
    folder: Path, text: str, time_limit: float | None, on_progress: OnProgress | None, dump: bool = False
) -> Child:
    (folder / f"{MODULE}.tla").write_text(text, encoding="utf-8")
    child = Child(time_limit, on_progress)
    child.run(tlc_command(find_java(), find_jar(), folder, MODULE, 1, None, dump), folder)
    return child


def _followed(calls: ModelCalls, bounds: Bounds, schedule: Schedule) -> tuple[list[Image], Value, list[str]]:
    """Return the run's states, the initial one first; the messages sent; and the label of each step."""
    run = Run(calls, bounds)
    flat = FlatRun(run)
    images, labels = [flat.image()], []
    for event in schedule:
        taken = run.take(event)
        labels.append(describe(event, taken.message, taken.called))
        images.append(flat.image())
    return images, flat.sends(), labels


def _instead(folder: Path, model: str, sends: Value, before: Image, wanted: Image, time_limit: float | None) -> str:
    """Describe how the specification's closest step from `before` differs from the `expected` state."""
    cfg = folder / f"{MODULE}.cfg"
    cfg.write_text(cfg.read_text(encoding="utf-8").replace("INVARIANTS\n    TypeOK\n", ""))
    child = _asked(folder, _one_step(MODULES[model], before, sends), time_limit, None, dump=True)
    if not child.finished:
        return "it cannot be asked what it does instead"
    states = [state for state in read_dump(folder / "states.dump") if state.pop(f"{MODULE}Taken") == 1]
    same_event = [state for state in states if state["past"] == wanted["past"]]
    if not same_event:
        return "no step of it sends or delivers the same here"
    nearest = min(same_event, key=lambda state: len(_differences(state, wanted)))
    return "; ".join(_differences(nearest, wanted)[:3])


def _differences(theirs: Image, ours: Image) -> list[str]:
    """List the differences between two states, by variable and process."""
    found = []
    for name in ours:
        if theirs[name] == ours[name]:
            continue
        if isinstance(ours[name], tuple) and isinstance(theirs[name], tuple):
            pairs: Iterable[tuple[str, Value, Value]] = (
                (f"{name}[{place}]", a, b)
                for place, (a, b) in enumerate(zip(theirs[name], ours[name], strict=True), 1)
                if a != b
            )
        else:
            pairs = [(name, theirs[name], ours[name])]
        for where, a, b in pairs:
            if isinstance(a, frozenset) and isinstance(b, frozenset):
                a, b = a - b, b - a
            found.append(f"{where} has {show(a)} there and {show(b)} here")
    return found
