"""The example runs of the papers' figures, as far as the texts determine them. Their data is in examples/.

`precede trace examples` replays each one under its algorithm, to show it next to what the paper says about it.
"""

import tomllib
from dataclasses import dataclass, field, replace
from pathlib import Path

from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.property_records import CAUSAL_ORDER
from precede.checker.core.result import ReceiveEvent, Schedule, SendEvent
from precede.checker.core.scenario import Scenario, load_scenario, scripted_bounds
from precede.checker.core.semantics import Run
from precede.checker.core.semantics.explanations import find_first_violation
from precede.checker.core.trace import Trace, record_trace

FOLDER = Path(__file__).with_name("examples")


@dataclass(frozen=True)
class ExampleRun:
    """One run of a scenario under the built-in `model`.

    In `steps`, "m1" is the send of m1, and "m1@2" its delivery at process 2. `stated` pairs the number of a step, from
    1, with what the paper says about it. `chosen` lists our choices where the paper's text leaves the run open.
    `depends` gives, by a message's name, the event of its sender on which its send depends, counted from 1.
    """

    name: str
    title: str
    model: str
    intro: str
    scenario: Scenario
    steps: list[str]
    stated: list[tuple[int, str]]
    chosen: list[str]
    depends: dict[str, int] = field(default_factory=dict)

    @property
    def schedule(self) -> Schedule:
        """The steps as events."""
        messages = {message.name: message for message in self.scenario.messages}
        events: list[SendEvent | ReceiveEvent] = []
        for step in self.steps:
            name, _, receiver = step.partition("@")
            message = messages[name]
            if receiver:
                events.append(ReceiveEvent(int(receiver), message.id))
            else:  # the alternatives of a send under semantic order are: no dependency, event 1, event 2, ...
                events.append(SendEvent(message.sender, message.dests, self.depends.get(name, 0)))
        return tuple(events)

    def start(self) -> Run:
        """Return a run of the scenario that has taken no step yet."""
        bounds = scripted_bounds(self.scenario, Bounds())
        return Run(ModelCalls(load_model(self.model), bounds), bounds, self.scenario)

    def record(self) -> Trace:
        """Execute the steps and return their trace, with the first violation of causal order if there is one."""
        run, schedule = self.start(), self.schedule
        found = find_first_violation(run, schedule, CAUSAL_ORDER.name)
        trace = record_trace(
            run.calls, run.bounds, schedule, property=CAUSAL_ORDER.name if found else None, witness=found,
            scenario=self.scenario, source="precede trace examples",
        )  # fmt: skip
        if found is None or trace.violation is None:
            return trace
        return replace(trace, violation=replace(trace.violation, step=len(found.schedule)))


def load_examples() -> list[ExampleRun]:
    """Return the example runs, in the order of examples/runs.toml."""
    examples = []
    for entry in tomllib.loads((FOLDER / "runs.toml").read_text("utf-8"))["example"]:
        steps = entry.pop("run").split()
        scenario = load_scenario(FOLDER / f"{entry.pop('scenario', entry['name'])}.txt")
        stated = [(steps.index(step) + 1, text) for step, text in entry.pop("stated")]
        examples.append(ExampleRun(scenario=scenario, steps=steps, stated=stated, **entry))
    return examples
