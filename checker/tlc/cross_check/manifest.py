"""Reads `tla/manifest.toml`, which lists the TLC runs that ship with the specifications and their expected results.

An entry gives the model, its readings and parameters, the bounds, the properties, and the expectation: the verdict with
the counts of states and transitions and the depth, or the violated property with the length of a shortest
counterexample. Running this module writes a .cfg file for each entry into `tla/`, for use with TLC alone. An entry of
the size "generated" has no file there: its module is translated from the Python model for each run.
"""

import tomllib
from collections.abc import Mapping
from dataclasses import dataclass
from functools import cache
from importlib import resources
from pathlib import Path
from typing import Any

from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import LoadedModel, load_model
from precede.checker.core.tla_specs import SPEC_MODULES
from precede.checker.support.errors import SpecificationError
from precede.checker.support.verdicts import Verdict
from precede.models.catalog import CATALOG
from .configuration import NO_DEADLOCK_CHECK, format_configuration, select_invariants

SIZES = ("small", "large", "fails", "generated")
"""The categories of runs: the default configuration of each specification, further ones, those that must fail, and
those of models without a specification in `tla/`."""

ALLOWED_KEYS = {
    "name", "model", "size", "readings", "set", "processes", "sends", "sends_per_process", "dests", "groups",
    "channel", "self", "properties", "temporal", "verdict", "violated", "length", "states", "transitions", "depth",
}  # fmt: skip


@dataclass(frozen=True)
class ManifestEntry:
    """One TLC run of the manifest, with its expected result. An expected value that the manifest omits is None.

    `size` is one of `SIZES`. `readings` choose interpretations of ambiguous steps of the model's paper, as in "KS-2b",
    and `settings` set its parameters, as in "K=3". `temporal` names temporal formulas to check besides the
    `properties`. If the `verdict` is "violated", then `violated` names the property, and `length` counts the steps of a
    shortest counterexample. Otherwise `states`, `transitions` and `depth` give the size of the whole search.
    """

    name: str
    size: str
    model: str
    readings: tuple[str, ...]
    settings: tuple[str, ...]
    bounds: Bounds
    properties: tuple[str, ...]
    temporal: tuple[str, ...]
    verdict: str
    violated: str | None
    length: int | None
    states: int | None
    transitions: int | None
    depth: int | None

    @property
    def is_generated(self) -> bool:
        """Whether the module is translated from the model. The run then has no `module`, `path` or `configuration`."""
        return self.size == "generated"

    @property
    def module(self) -> str:
        """The name of the specification's module."""
        return SPEC_MODULES[self.model]

    @property
    def path(self) -> str:
        """The path of the .cfg file, relative to `tla/`. A small run's file has the name of its module."""
        return f"{self.name}.cfg" if self.size == "small" else f"configurations/{self.name}.cfg"

    @property
    def loaded(self) -> LoadedModel:
        """The model with its readings and parameters."""
        return load_model(self.model, self.readings, self.settings)

    @property
    def configuration(self) -> str:
        """The text of the .cfg file."""
        loaded = self.loaded
        invariants = select_invariants(self.model, self.properties)
        text = format_configuration(
            self.model, loaded.readings, self.bounds, invariants, settings=loaded.settings, temporal=self.temporal
        )
        lines = [f"Expected: {self.expectation}.", f"precede tlc {self.module}.tla --config {self.path}"]
        return "".join(f"\\* {line}\n" for line in lines) + text + NO_DEADLOCK_CHECK

    @property
    def expectation(self) -> str:
        """The expected result in words. TLC counts the initial state as generated, and the depth in states."""
        if self.verdict == Verdict.VIOLATED:
            return f"{self.violated} is violated; a shortest counterexample has {self.length} steps"
        return (
            f"no error; {self.states:,} distinct states, {self.transitions:,} transitions (states generated less one), "
            f"{self.depth} steps deep (depth less one)"
        )


@cache
def read_manifest() -> tuple[ManifestEntry, ...]:
    """Return the entries in order. Raises SpecificationError if the file is malformed."""
    text = (resources.files("precede.tla") / "manifest.toml").read_text(encoding="utf-8")
    return tuple(_parse_entry(entry) for entry in tomllib.loads(text)["run"])


def _parse_entry(entry: Mapping[str, Any]) -> ManifestEntry:
    name = str(entry.get("name"))
    if unknown := sorted(set(entry) - ALLOWED_KEYS):
        raise SpecificationError(f"manifest.toml, run {name}: {', '.join(unknown)} is not known")
    models = CATALOG if entry.get("size") == "generated" else SPEC_MODULES
    if entry.get("size") not in SIZES or entry.get("model") not in models:
        raise SpecificationError(f"manifest.toml, run {name}: size or model is missing or not known")
    bounds = Bounds(
        processes=entry["processes"],
        sends=entry["sends"],
        sends_per_process=entry.get("sends_per_process"),
        dests=entry.get("dests", "multicast"),
        groups=tuple(frozenset(group) for group in entry.get("groups", ())),
        channel=entry.get("channel", "unordered"),
        self_addressed=entry.get("self", "forbidden"),
    )
    return ManifestEntry(
        name=name,
        size=entry["size"],
        model=entry["model"],
        readings=tuple(entry.get("readings", ())),
        settings=tuple(entry.get("set", ())),
        bounds=bounds,
        properties=tuple(entry.get("properties", load_model(entry["model"]).model.claims)),
        temporal=tuple(entry.get("temporal", ())),
        verdict=entry.get("verdict", "violated" if "violated" in entry else "holds"),
        **{key: entry.get(key) for key in ("violated", "length", "states", "transitions", "depth")},
    )


def list_configurations() -> dict[str, str]:
    """Return the text of each configuration file by its path: those of the runs, and one for an old TLC."""
    files = {run.path: run.configuration for run in read_manifest() if not run.is_generated}
    expected, _, rest = files["KS.cfg"].removesuffix(NO_DEADLOCK_CHECK).split("\n", 2)
    comment = "\\* KS.cfg for a TLC that is too old for the keyword in its last line; give TLC -deadlock instead."
    return files | {"configurations/KS-old-TLC.cfg": f"{expected}\n{comment}\n{rest}"}


def main() -> None:
    """Write the configurations that the manifest lists into the folder of the specifications."""
    folder = Path(str(resources.files("precede.tla")))
    (folder / "configurations").mkdir(exist_ok=True)
    for old in (*folder.glob("*.cfg"), *folder.glob("configurations/*.cfg")):
        old.unlink()
    for path, text in list_configurations().items():
        (folder / path).write_text(text, encoding="utf-8")


if __name__ == "__main__":
    main()
