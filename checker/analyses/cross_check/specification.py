"""The TLA+ specification of a cross-check: that of tla/, one generated from the model, or the user's own."""

from __future__ import annotations

import re
import threading
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, nullcontext
from pathlib import Path
from typing import NamedTuple

from precede.checker.core.bounds import Bounds
from precede.checker.core.problem import Problem
from precede.checker.core.tla_specs import SPEC_MODULES, list_extended_modules, read_module
from precede.checker.support.errors import EnvironmentProblem, UsageError
from precede.checker.support.files import write_text
from precede.checker.tlc.configuration import format_configuration, select_invariants
from precede.checker.tlc.custom_specs import use_specification

_lock = threading.RLock()


class Specification(NamedTuple):
    """The modules for a problem, as source text by name; None stands for those of tla/."""

    problem: Problem
    modules: Mapping[str, str] | None

    @contextmanager
    def active(self) -> Iterator[None]:
        """Make these modules the model's specification. The table is global, so other threads wait meanwhile."""
        with _lock, use_specification(self.problem.calls.loaded, self.modules) if self.modules else nullcontext():
            yield


def is_bundled(model: object) -> bool:
    """Return whether `model` is the name of a built-in model that has a specification in tla/."""
    with _lock:
        return isinstance(model, str) and model in SPEC_MODULES


def generate_modules(problem: Problem) -> dict[str, str]:
    """Translate a model to TLA+. Raises SpecificationError for unsupported Python, or UsageError."""
    from precede.checker.prover.solver_lock import exclusive_solver
    from precede.checker.prover.symexec.values import Unsupported
    from precede.checker.prover.tla_codegen.modules import generate_module

    loaded = problem.calls.loaded
    if problem.bounds.self_addressed == "at-send":
        raise UsageError("--self at-send: a generated module has forbidden and network only; use `precede check`")
    name = re.sub(r"\W", "", type(loaded.model).__name__, flags=re.ASCII) + "Model"
    try:
        with exclusive_solver():
            if not loaded.model.direct:
                _compare_with_python(problem)
            return {name: generate_module(loaded, name, problem.bounds)}
    except Unsupported as error:
        if loaded.built_in:
            raise UsageError(
                f"{loaded.name} has no TLA+ specification that precede can generate: {error.what}; use `precede check "
                f"{loaded.name}`, or --spec FILE"
            ) from None
        error.instead += "; or give a module of your own with --spec FILE"
        raise


def _compare_with_python(problem: Problem) -> None:
    """Raise Unsupported where random runs show that the formulas of a model that is not direct leave something out."""
    from precede.checker.prover.invariants.network.sampling import COMPARED_RUNS, sample_protocol
    from precede.checker.prover.symexec.protocol import translate_protocol

    loaded, load = problem.calls.loaded, problem.bounds.dests.replace("groups", "multicast")
    bounds = Bounds(3, 3, dests=load, channel=problem.bounds.channel)
    sample_protocol(loaded, translate_protocol(loaded.model, load), bounds, lambda text: None, COMPARED_RUNS)


def write_specification(problem: Problem, folder: Path) -> list[str]:
    """Write the active modules and a configuration, and return a report. Never overwrites a module that differs."""
    model = problem.calls.loaded.name
    name = SPEC_MODULES[model]
    refined = ("CausalMulticast", *["SemanticMulticast"] * problem.calls.model.semantic)
    files = {folder / f"{module}.tla": read_module(module) for module in (*list_extended_modules(name), *refined)}
    try:
        for file, text in files.items():
            if file.exists() and (not file.is_file() or file.read_text("utf-8", "replace") != text):
                raise EnvironmentProblem(f"{file} exists with another text: remove it, or name another folder")
        folder.mkdir(parents=True, exist_ok=True)
    except OSError as error:
        raise EnvironmentProblem(f"--write-spec {folder}: {error.strerror}") from None
    files[folder / f"{name}.cfg"] = format_configuration(
        model, {}, problem.bounds, select_invariants(model, problem.properties)
    )
    for file, text in files.items():
        write_text(file, text)
    return [
        f"wrote {folder / name}.tla, its configuration, and the modules that it extends",
        f"in that folder, TLC checks it with: java -cp tla2tools.jar tlc2.TLC -deadlock {name}.tla",
    ]
