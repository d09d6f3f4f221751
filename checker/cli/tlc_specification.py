"""Which specification `precede tlc` uses: that of tla/, one generated from the model, or the user's own."""

from __future__ import annotations

import re
from pathlib import Path

import click

from ..errors import HOLDS, EnvironmentProblem, UsageError
from ..files import write_text
from .options import Question, apply_options

SUPPLIED_SENDS = 3
"""The default bound where states are compared one by one."""

specification_options = apply_options(
    click.option("--generate", is_flag=True,
                 help="Generate the module from the Python model, as for every model that has none in tla/."),
    click.option("--spec", type=click.Path(path_type=Path), metavar="FILE", help="Use this TLA+ module of your own."),
    click.option("--write-spec", "spec_folder", type=click.Path(path_type=Path), metavar="FOLDER",
                 help="Only write the generated module, its configuration and the modules it extends."),
)  # fmt: skip


def generated(question: Question) -> dict[str, str]:
    """The module of a model, name -> text. Raises SpecificationError (outside the subset) or UsageError."""
    from ..symbolic.lifting.tla import module_text
    from ..symbolic.lifting.values import Outside

    loaded = question.calls.loaded
    if question.bounds.self_addressed == "at-send":
        raise UsageError("--self at-send: a generated module has forbidden and network only; use `precede check`")
    name = re.sub(r"\W", "", type(loaded.model).__name__, flags=re.ASCII) + "Model"
    try:
        if not loaded.model.direct:
            _compare_with_python(question)
        return {name: module_text(loaded, name, question.bounds)}
    except Outside as error:
        if loaded.built_in:
            raise UsageError(
                f"{loaded.name} has no TLA+ specification that precede can generate: {error.what}; use `precede check "
                f"{loaded.name}`, or --spec FILE"
            ) from None
        error.instead += "; or give a module of your own with --spec FILE"
        raise


def _compare_with_python(question: Question) -> None:
    """Raise Outside where random runs show that the formulas of a model that is not direct leave something out."""
    from ..bounds import Bounds
    from ..symbolic.induction.network_samples import COMPARED, sample_protocol
    from ..symbolic.lifting.protocol import lift_protocol

    loaded, load = question.calls.loaded, question.bounds.dests.replace("groups", "multicast")
    bounds = Bounds(3, 3, dests=load, channel=question.bounds.channel)
    sample_protocol(loaded, lift_protocol(loaded.model, load), bounds, lambda text: None, COMPARED)


def write_folder(question: Question, folder: Path) -> int:
    """Write all that TLC needs for the question. A module that is there with another text is never overwritten."""
    from ..tlc.configuration import configuration, invariants_of
    from ..tlc.declared import MODULES, modules_of, source_of

    model = question.calls.loaded.name
    name = MODULES[model]
    refined = ("CausalMulticast", *["SemanticMulticast"] * question.calls.model.semantic)
    files = {folder / f"{module}.tla": source_of(module) for module in (*modules_of(name), *refined)}
    try:
        for file, text in files.items():
            if file.exists() and (not file.is_file() or file.read_text("utf-8", "replace") != text):
                raise EnvironmentProblem(f"{file} exists with another text: remove it, or name another folder")
        folder.mkdir(parents=True, exist_ok=True)
    except OSError as error:
        raise EnvironmentProblem(f"--write-spec {folder}: {error.strerror}") from None
    files[folder / f"{name}.cfg"] = configuration(model, {}, question.bounds, invariants_of(model, question.properties))
    for file, text in files.items():
        write_text(file, text)
    click.echo(f"wrote {folder / name}.tla, its configuration, and the modules that it extends")
    click.echo(f"in that folder, TLC checks it with: java -cp tla2tools.jar tlc2.TLC -deadlock {name}.tla")
    return HOLDS
