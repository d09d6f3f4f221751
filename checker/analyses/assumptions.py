"""Computes the table of which algorithm needs which assumption about the network, by model checking at a small bound.

A *switch* changes one assumption: the channel order, self-addressed messages, or a fault. A *table cell* is the verdict
on CausalOrder, Delivery, Integrity and SendProgress for one model under one switch: rst is "stuck" under "loss".
"""

import json
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path
from typing import Any

from precede.checker.core.bounds import Bounds
from precede.checker.core.check_defaults import find_default_reading
from precede.checker.core.limits import Limits
from precede.checker.core.loading import LoadedModel, load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.problem import STATE_SEARCH, Problem
from precede.checker.core.problem_options import AnyModel
from precede.checker.core.property_records import CAUSAL_ORDER, DELIVERY, INTEGRITY, SEND_PROGRESS
from precede.checker.core.result import Result
from precede.checker.search.beyond.sample import STALLED
from precede.checker.search.beyond.sampling import sample_beyond
from precede.checker.search.dispatch import model_check
from precede.checker.search.vacuity_checks import add_sending_report
from precede.checker.support.errors import ConfigurationError, EnvironmentProblem, ModelError, UsageError
from precede.checker.support.files import read_bytes
from precede.checker.support.formats import ASSUMPTIONS
from precede.checker.support.progress import Progress, format_progress
from precede.checker.support.stop_reason import raise_if_interrupted
from precede.checker.support.verdicts import Verdict
from precede.checker.support.version import TOOL
from precede.models import Model
from precede.models.catalog import CATALOG

STORED_TABLE = Path(__file__).parents[1] / "assumptions.json"
"""The file with the computed table of all built-in models."""

PROPERTIES = (CAUSAL_ORDER.name, DELIVERY.name, INTEGRITY.name)
PROCESSES = 3
SENDS = 3
REDUCED_SENDS = 2
"""The smaller bound on sends, for cells with many more states: faults, and multicasts that include the sender."""

MAX_STATES = 2_000_000
MAX_FILE_BYTES = 2**24
DEFAULT_TOOL_VERSION = "precede 0.1.0"
"""The version assumed for a table that names none."""

SWITCHES: dict[str, dict[str, Any]] = {
    "unordered": {"channel": "unordered"},
    "fifo": {"channel": "fifo"},
    "fifo-delivery": {"channel": "fifo-delivery"},
    "self-network": {"self_addressed": "network"},
    "self-at-send": {"self_addressed": "at-send"},
    "duplicate": {"duplicates": 1},
    "loss": {"losses": 1},
    "crash": {"crashes": 1},
    "crash+restart": {"crashes": 1, "restarts": 1},
}
"""The fields of `Bounds` that each switch sets. All others keep the model's defaults.

With "fifo", a packet that has to wait may be overtaken on its channel; with "fifo-delivery" it may not. A message to
oneself goes through the "network", or is delivered "at-send".
"""
ABBREVIATIONS = {CAUSAL_ORDER.name: "CO", INTEGRITY.name: "int", DELIVERY.name: "stuck", SEND_PROGRESS.name: "blocked"}
NOTHING_IN_TRANSIT = "no packet is ever in transit, so none can be duplicated or lost"
NOTHING_SENT = "no message was ever sent"


@dataclass(frozen=True)
class Cell:
    """One model under one switch: holds | violated | stuck (Delivery) | not applicable | incomplete.

    `property` is the violated one; safety takes priority over Delivery. `trace_length` counts the steps of its
    counterexample, and `loop` says that this is an infinite run, not a stuck state. `note` names what else is violated
    or undecided, or why there is no verdict. `beyond` says that only a sampled run beyond the bound violates it.
    """

    model: str
    switch: str
    verdict: str
    bound: Bounds
    property: str | None = None
    trace_length: int | None = None
    loop: bool = False
    note: str = ""
    beyond: bool = False

    def format(self) -> str:
        """Format the cell for the printed table."""
        if self.property is None:
            return "n/a" if self.verdict == "not applicable" else self.verdict
        return (
            f"{ABBREVIATIONS[self.property]} {self.trace_length}{'*' if self.loop else ''}{'+' if self.beyond else ''}"
        )

    def as_json(self) -> dict[str, Any]:
        """Return the cell as a JSON object."""
        return vars(self) | {"bound": self.bound.as_json()}


@dataclass
class Table:
    """Cells by model and switch. `tool` is the version of precede that last wrote the table."""

    cells: dict[tuple[str, str], Cell] = field(default_factory=dict)
    tool: str = TOOL

    def update(self, cells: Iterable[Cell]) -> None:
        """Add cells, replacing any with the same model and switch."""
        self.cells |= {(cell.model, cell.switch): cell for cell in cells}

    def get_row(self, model: str) -> dict[str, Cell]:
        """Return the cells of one model, by switch."""
        return {switch: self.cells[model, switch] for switch in SWITCHES if (model, switch) in self.cells}

    @property
    def models(self) -> list[str]:
        """The built-in models in catalog order, then the others."""
        present = dict.fromkeys(model for model, _ in self.cells)
        built_in = [name for name in CATALOG if name in present]
        others = [name for name in present if name not in CATALOG]
        return built_in + others

    def list_cells(self) -> list[Cell]:
        """Return all cells, row by row."""
        return [cell for model in self.models for cell in self.get_row(model).values()]

    def differences(self, other: Table) -> list[str]:
        """Return the cells, as "model switch", that differ in `other` or are missing; see `find_unlisted_models`."""
        unlisted = self.find_unlisted_models(other)
        compared = [c for c in self.list_cells() if c.model not in unlisted]
        return [f"{c.model} {c.switch}" for c in compared if other.cells.get((c.model, c.switch)) != c]

    def find_own_failures(self) -> list[Cell]:
        """Return the cells with a violation under the channel that the model is made for, and without a fault."""
        # The column of a fault keeps the model's own channel.
        own = [(model, cell.bound.channel) for (model, switch), cell in self.cells.items() if switch == "loss"]
        return [self.cells[key] for key in own if key in self.cells and self.cells[key].property]

    def find_unlisted_models(self, other: Table) -> list[str]:
        """Return the user's own models for which `other` has no cells. They are not compared."""
        return [model for model in self.models if model not in CATALOG and not other.get_row(model)]

    def as_json(self, differences: list[str] | None = None) -> dict[str, Any]:
        """Return the table as a JSON object, with its `differences` from the stored table if it was compared."""
        cells = [cell.as_json() for cell in self.list_cells()]
        return ASSUMPTIONS.document(tool=self.tool, most_states=MAX_STATES, differences=differences, cells=cells)

    def as_text(self) -> str:
        """Return the JSON text with one cell on each line, so that a changed cell is a changed line."""
        document = self.as_json()
        cells = ",\n".join(f"  {json.dumps(cell)}" for cell in document.pop("cells"))
        head = json.dumps(document, indent=1).removesuffix("\n}")
        return f'{head},\n "cells": [\n{cells}\n ]\n}}\n'


def read_table(path: Path) -> Table:
    """Read a table from a file. Raises EnvironmentProblem if it is damaged or has another format version."""
    table = Table()
    try:
        document = json.loads(read_bytes(path, "table", MAX_FILE_BYTES))
        if (document["format"], document["version"]) != (ASSUMPTIONS.name, ASSUMPTIONS.version):
            raise EnvironmentProblem(f"{path}: not a {ASSUMPTIONS.name} of version {ASSUMPTIONS.version}")
        table.update(_parse_cell(entry) for entry in document["cells"])
        table.tool = str(document.get("tool", DEFAULT_TOOL_VERSION))
    except ValueError, TypeError, LookupError, RecursionError, UsageError, ConfigurationError:
        raise EnvironmentProblem(f"{path}: not a table of assumptions, or a damaged one") from None
    return table


def _parse_cell(entry: Mapping[str, Any]) -> Cell:
    groups = tuple(map(frozenset, entry["bound"]["groups"]))
    bound = Bounds(**{**entry["bound"], "groups": groups})
    fields = {**entry, "bound": bound}
    fields.pop("warning", None)  # up to 0.15, it repeated the start of the note
    cell = Cell(**fields)
    if cell.switch not in SWITCHES or cell.property not in (None, *ABBREVIATIONS):
        raise ValueError
    return cell


def build_cell_bounds(model: Model, switch: str, sends: int | None = None) -> Bounds:
    """Return the bounds of a cell. `sends` overrides the default for the model and the switch."""
    changed = SWITCHES[switch]
    # Faults, and multicasts to oneself, give many more states. A model's `load` says whom its messages may address.
    is_cheap = "channel" in changed or (model.load == "unicast" and "self_addressed" in changed)
    default = SENDS if is_cheap else REDUCED_SENDS
    defaults: dict[str, Any] = {"dests": model.load, "channel": model.channel, "self_addressed": model.self_messages}
    return Bounds(processes=PROCESSES, sends=default if sends is None else sends, **defaults | changed)


def compute_cells(
    spec: AnyModel, sends: int | None = None, on_text: Callable[[str, str], None] = lambda where, text: None
) -> Iterator[Cell]:
    """Yield one model's cell for each switch. Raises KeyboardInterrupt on Ctrl-C, and the search's errors."""
    # Some built-in models are checked with a particular reading: an interpretation of an ambiguous step of the paper.
    reading = find_default_reading(spec, ())
    loaded = load_model(spec, [reading.value] if reading else [])
    for switch in SWITCHES:
        show = partial(on_text, f"{loaded.name} {switch}")
        yield _compute_cell(loaded, switch, build_cell_bounds(loaded.model, switch, sends), show)


def _compute_cell(loaded: LoadedModel, switch: str, bound: Bounds, on_text: Callable[[str], None]) -> Cell:
    try:
        result = _explore(loaded, bound, on_text)
        # In a rendezvous a send and its receipt are one step, so a fault may find no packet to act on. If a search
        # without the fault has just as many transitions, "holds" would say nothing about it.
        if bound.channel == "rendezvous" and (bound.duplicates or bound.losses) and result.verdict == Verdict.HOLDS:
            faultless = _explore(loaded, replace(bound, duplicates=0, losses=0), on_text)
            if faultless.transitions == result.transitions:
                return Cell(loaded.name, switch, "not applicable", bound, note=NOTHING_IN_TRANSIT)
        cell = result_to_cell(loaded.name, switch, result)
        return _add_samples(cell, _pose(loaded, bound), on_text) if cell.verdict == Verdict.HOLDS else cell
    except UsageError as error:  # the model has no self-addressed messages, or none that its send can deliver
        if bound.self_addressed == "forbidden":  # the error has another cause
            raise
        return Cell(loaded.name, switch, "not applicable", bound, note=str(error))
    except ModelError as error:  # a fault may lead a model out of its contract
        if not any(bound.faults):
            raise
        return Cell(loaded.name, switch, "incomplete", bound, note=f"the model failed: {error}")


def _pose(loaded: LoadedModel, bound: Bounds) -> Problem:
    problem = Problem(ModelCalls(loaded, bound), bound, PROPERTIES, search=STATE_SEARCH, limits=Limits(MAX_STATES))
    return replace(problem, checks_senders=SEND_PROGRESS.name not in loaded.model.waives)


def _add_samples(cell: Cell, problem: Problem, on_text: Callable[[str], None]) -> Cell:
    """Let the samples of `precede check` decide a cell that holds within its bound. Raises the model's errors."""
    samples = sample_beyond(problem, on_text)
    raise_if_interrupted(samples.stopped)
    if samples.error:
        raise samples.error
    if (trace := samples.violation) is None:
        if samples.stopped:
            return replace(cell, verdict="incomplete", note=samples.stopped)
        return replace(cell, note="; ".join([*samples.restrictions, *[STALLED] * samples.has_stalled]))
    return replace(
        cell, verdict="stuck" if samples.violated == DELIVERY.name else "violated", property=samples.violated,
        trace_length=trace.count_steps(), loop=trace.loop is not None, note=f"with {trace.describe_size()}",
        beyond=True,
    )  # fmt: skip


def _explore(loaded: LoadedModel, bound: Bounds, on_text: Callable[[str], None]) -> Result:
    """Check one cell. Where all else holds, also check SendProgress, unless the model waives it."""

    def on_progress(counts: Progress) -> None:
        on_text(format_progress(counts))

    problem = _pose(loaded, bound)
    result = model_check(problem, on_progress)
    if result.verdict == Verdict.HOLDS and problem.checks_senders:
        result = add_sending_report(problem, result, on_progress)
        raise_if_interrupted(result.sending.stopped if result.sending else None)
    raise_if_interrupted(result.stopped)
    return result


def result_to_cell(model: str, switch: str, result: Result) -> Cell:
    """Summarise the result of an exploration as a cell."""
    bound = result.bounds
    violated = [p for p in result.properties if p.verdict == Verdict.VIOLATED]
    if not violated:
        if result.complete and not result.transitions:
            return Cell(model, switch, "not applicable", bound, note=NOTHING_SENT)
        if result.verdict == Verdict.INCOMPLETE:
            return Cell(model, switch, "incomplete", bound, note=result.stopped or "")
        return Cell(model, switch, "holds", bound)
    worst = min(violated, key=lambda p: (p.name == DELIVERY.name, p.trace_length))
    notes = [f"also {p.name}, by {p.trace_length} steps" for p in violated if p is not worst]
    undecided = [p.name for p in result.properties if p.verdict == Verdict.INCOMPLETE]
    if undecided:
        notes.append(f"undecided: {', '.join(undecided)}; {result.stopped}")
    verdict = "stuck" if worst.name == DELIVERY.name else "violated"
    return Cell(model, switch, verdict, bound, worst.name, worst.trace_length, worst.is_lasso, "; ".join(notes))
