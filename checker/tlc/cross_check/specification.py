"""The TLA+ modules of a model, which come with precede (in tla/), are generated from it, or are the user's own."""

import re
import threading
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, nullcontext
from functools import partial
from pathlib import Path
from typing import NamedTuple

from precede.checker.core.bounds import Bounds
from precede.checker.core.problem import Problem
from precede.checker.core.properties import UserProperty
from precede.checker.core.tla_specs import SPEC_MODULES, list_extended_modules, read_module
from precede.checker.support.errors import UsageError
from precede.checker.support.output_kinds import SOURCE
from precede.checker.support.outputs import Output, require_folder, require_outputs, write_outputs
from precede.checker.support.shell import format_command
from .configuration import NO_DEADLOCK_CHECK, format_configuration, list_functions, select_invariants, select_steps
from .custom_specs import use_specification
from .dict_forms import DictForms
from .mapping import DELIVERY_ORDER

_lock = threading.RLock()
"""Guards `SPEC_MODULES`, the global table of the name of each model's TLA+ module."""


class Specification(NamedTuple):
    """The modules for a problem, as source text by name; None stands for those of tla/."""

    problem: Problem
    modules: Mapping[str, str] | None
    file: Path | None = None
    """The first module's file if the user supplied the modules, which may then use anything that TLC offers."""
    dict_forms: DictForms | None = None
    """For the user's modules: how they represent dicts, as far as the runs of TLC have shown."""

    @property
    def has_delivery_order(self) -> bool:
        """Whether its states also record the order of deliveries, which the comparison of states leaves out."""
        return any(DELIVERY_ORDER in text for text in (self.modules or {}).values())

    @contextmanager
    def active(self) -> Iterator[None]:
        """Enter these modules in `SPEC_MODULES` as the model's specification. Other threads wait meanwhile."""
        loaded = self.problem.calls.loaded
        with _lock, use_specification(loaded, self.modules, self.dict_forms) if self.modules else nullcontext():
            yield


def is_bundled(model: object) -> bool:
    """Return whether `model` is the name of a built-in model that has a specification in tla/."""
    with _lock:
        return isinstance(model, str) and model in SPEC_MODULES


def generate_modules(problem: Problem, *, checks_fairness: bool = False, has_constants: bool = False) -> dict[str, str]:
    """Translate a model to TLA+, and return the module's text by its name. The options are `translate_source`'s.

    Raises SpecificationError for unsupported Python, or UsageError.
    """
    from precede.checker.prover.trusted.symexec.errors import Unsupported

    loaded = problem.calls.loaded
    if problem.bounds.self_addressed == "at-send":
        raise UsageError("--self at-send: a generated module has forbidden and network only; use `precede check`")
    name = re.sub(r"\W", "", type(loaded.model).__name__, flags=re.ASCII) + "Model"
    try:
        return {name: _translate(problem, name, checks_fairness, has_constants)}
    except Unsupported as error:
        if loaded.built_in and not list_functions(problem.properties):
            raise UsageError(
                f"{loaded.name} has no TLA+ specification that precede can generate: {error.what}; use `precede check "
                f"{loaded.name}`, or --spec FILE"
            ) from None
        # `instead` is the advice with which the message ends.
        error.instead += "; or give a module of your own with --spec FILE"
        raise


def _translate(problem: Problem, name: str, checks_fairness: bool, has_constants: bool) -> str:
    """Translate the source code of the model and the user's properties, or else the prover's formulas for the model.

    If both fail, the obstacle in the source is reported: the prover also refuses much that TLA+ can express.
    """
    from precede.checker.prover.solver_lock import exclusive_solver
    from precede.checker.prover.trusted.symexec.errors import Unsupported
    from ..codegen.modules import generate_module, translate_source

    loaded, properties = problem.calls.loaded, list_functions(problem.properties)
    if problem.bounds.duplicates and problem.calls.compares_objects:
        raise Unsupported("`is` or `id` may tell a duplicate from its original, which TLA+ cannot", "compare with ==")
    try:
        return translate_source(loaded, name, properties, checks_fairness=checks_fairness, has_constants=has_constants)
    except Unsupported as obstacle:
        if properties or loaded.model.semantic or not loaded.model.direct:
            raise
        try:
            with exclusive_solver():
                _compare_with_python(problem)
                return generate_module(loaded, name)
        except Unsupported:
            raise obstacle from None


def _compare_with_python(problem: Problem) -> None:
    """Raise Unsupported if random runs of a model differ from its formulas, or break a side condition of these."""
    from precede.checker.prover.invariants.base.sampling import RandomWalk, Samples, take_walks
    from precede.checker.prover.trusted.symexec.translation.algorithm import translate_direct

    loaded, load = problem.calls.loaded, problem.bounds.dests.replace("groups", "multicast")
    bounds = Bounds(processes=3, sends=3, dests=load, channel=problem.bounds.channel)
    start_walk = partial(RandomWalk, algorithm=translate_direct(loaded.model), samples=Samples())
    take_walks(loaded, bounds, lambda text: None, start_walk)


class WrittenFiles(NamedTuple):
    """What --write-spec has written: the model's module, its configuration, and all files, these two included."""

    spec: Path
    config: Path
    files: list[Path]

    def lines(self) -> list[str]:
        """Return the report for people."""
        return [
            f"wrote {self.spec}, its configuration, and the modules that it extends",
            f"TLC checks it with: {format_command('precede', 'tlc', self.spec)}",
        ]


def prepare_spec_files(problem: Problem, properties: Sequence[str | UserProperty], folder: Path) -> list[Output]:
    """Return the active modules, and lastly a configuration with these properties. Raises as `require_folder` does."""
    model = problem.calls.loaded.name
    name = SPEC_MODULES[model]
    # The abstract specifications that the model's module claims to implement.
    refined = ("CausalMulticast", "SemanticMulticast") if problem.calls.model.semantic else ("CausalMulticast",)
    files = {folder / f"{module}.tla": read_module(module) for module in (*list_extended_modules(name), *refined)}
    invariants, settings = select_invariants(model, properties), problem.calls.loaded.settings
    steps = select_steps(model, properties)
    config = format_configuration(model, {}, problem.bounds, invariants, settings=settings, temporal=steps)
    files[folder / f"{name}.cfg"] = config + NO_DEADLOCK_CHECK
    outputs = [Output("--write-spec", file, SOURCE, text.encode()) for file, text in files.items()]
    if folder.exists():  # a refusal should not have to wait for the comparison
        require_folder(folder, "--write-spec", {})
        require_outputs(outputs)
    return outputs


def write_spec_files(outputs: list[Output]) -> WrittenFiles:
    """Write what `prepare_spec_files` has returned. Raises as `write_outputs` does."""
    config = outputs[-1].path
    require_folder(config.parent, "--write-spec", {})
    write_outputs(outputs)
    return WrittenFiles(config.with_suffix(".tla"), config, [output.path for output in outputs])
