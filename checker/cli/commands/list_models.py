"""`precede list`: an overview of the built-in algorithms, or all that is known about the named ones.

`_describe_model` collects what is known of a model as a JSON object, an entry, from which the text is formatted too.
"""

import textwrap
from importlib.resources import files
from typing import Any

import click

from precede.checker.core.check_defaults import find_default_reading, find_default_setting
from precede.checker.core.loading import load_model
from precede.checker.core.problem import DEFAULT_PROCESSES, DEFAULT_SENDS, SMALLER_DEFAULT_SENDS
from precede.checker.core.property_records import find_own_bounds
from precede.checker.support.formats import LIST
from precede.checker.support.outputs import STDOUT
from precede.models.catalog import CATALOG, VARIANTS
from ..common import completion
from ..common.options import json_option, require_command_outputs, write_json

VARIANT_OF = {variant: name for name, variants in VARIANTS.items() for variant in variants}
"""For each model that is a variation of another, such as ks-lookahead, the name of that one."""
ONE_PAGE = {"ks": "KS", "jang": "Jang", "gk": "GK", "sa": "SA"}
"""The models that are also written on one page, each with the name of its TLA+ module."""


@click.command("list")
@click.argument("names", nargs=-1, metavar="[MODEL]...", shell_complete=completion.models)
@json_option
def list_models(names: tuple[str, ...], json_target: str | None) -> None:
    """List the built-in algorithms with their variants, or describe the named ones: paper, assumptions, readings."""
    require_command_outputs()
    from precede.checker.core.properties import BUILT_IN_PROPERTIES

    models = {name: load_model(name).model for name in names or CATALOG}
    described = [_describe_model(name, model) for name, model in models.items()]
    write_json(json_target, LIST.document(models=described, properties=list(BUILT_IN_PROPERTIES)))
    if json_target != STDOUT:
        from precede.checker.render.report import make_console

        out = make_console()
        if names:
            lines = [line for entry in described for line in _format_entry(entry)]
        else:
            lines = _format_overview(described, out.width)
        for line in lines:
            out.print(line)


def _describe_model(name: str, model: Any) -> dict[str, Any]:
    from precede.checker.core.properties import add_integrity, default_properties
    from precede.checker.papers.properties import CLAIMS

    defaults = find_default_reading(name, ()), find_default_setting(model, (), DEFAULT_PROCESSES)
    sends = SMALLER_DEFAULT_SENDS.get(name, DEFAULT_SENDS)
    return {
        "name": name,
        "title": model.title,
        "variant_of": VARIANT_OF.get(name),
        "source": model.source,
        "status": model.status,
        "assumes": model.assumes,
        "load": model.load,
        "channel": model.channel,
        "size": model.size,
        "checked": list(add_integrity(default_properties(model), model)),
        "check_defaults": [default.option for default in defaults if default is not None],
        "default_sends": own.sends if (own := find_own_bounds(model.claims)) else sends,
        "parameters": {
            key: {"description": parameter.description, "default": _default_to_json(field.default)}
            for key, (field, parameter) in model.parameters().items()
        },
        "claims": {claim.id: claim.statement for claim in CLAIMS.values() if name in claim.models},
        "readings": {
            reading.id: {"question": reading.question, "default": field.default, "variants": reading.variants}
            for field, reading in model.readings().values()
        },
    }


def _default_to_json(value: Any) -> Any:
    return [sorted(part) for part in value] if isinstance(value, tuple) else value


def _format_overview(entries: list[dict[str, Any]], width: int) -> list[Any]:
    """Return a line for each algorithm, and under it the names of its variants, wrapped to `width` columns."""
    from precede.checker.render.report import format_table

    algorithms = [entry for entry in entries if entry["variant_of"] is None]
    rows = format_table([(entry["name"], entry["load"], _format_title(entry)) for entry in algorithms], indent=0)
    wrapper = textwrap.TextWrapper(
        min(width, 100), initial_indent="  variants: ", subsequent_indent=" " * 12, break_on_hyphens=False
    )
    lines: list[Any] = []
    for entry, row in zip(algorithms, rows, strict=True):
        lines += [row, *wrapper.wrap(", ".join(VARIANTS.get(entry["name"], ())))]
    return [*lines, "", "`precede list NAME` describes an algorithm or a variant."]


def _format_title(entry: dict[str, Any]) -> str:
    sends = entry["default_sends"]
    return f"{entry['title']} [default: {sends} sends]" if sends < DEFAULT_SENDS else str(entry["title"])


def _source_rows(name: str) -> list[tuple[str, str]]:
    """Return the files of a paper's algorithm: first the short ones to read and copy, then those with all readings."""
    models, specifications, module = files("precede.models"), files("precede.tla"), f"{ONE_PAGE[name]}.tla"
    return [
        ("one page", str(models / "one_page" / f"{name}.py")),
        ("", str(specifications / "one_page" / module)),
        ("in full", str(models / f"{name}.py")),
        ("", str(specifications / module)),
    ]


def _format_theorems(name: str) -> list[Any]:
    from precede.checker.papers.loader import load_registry
    from precede.checker.render.report import format_table

    theorems = [row for row in load_registry() if row.is_theorem and row.about == name] if name in ONE_PAGE else []
    if not theorems:
        return []
    rows = format_table([(row.id, row.verdict, row.statement) for row in theorems], indent=4)
    return ["  theorems, with their recorded verdicts", *rows]


def _format_entry(entry: dict[str, Any]) -> list[Any]:
    from rich.text import Text

    from precede.checker.render.report import format_table

    title = f"   {entry['title']}" if entry["title"] else ""
    lines = [Text(entry["name"], style="bold").append(title, style="not bold")]
    if entry["name"] in ONE_PAGE:
        lines += format_table(_source_rows(entry["name"]))
    checked = f"{', '.join(entry['checked'])}, by default with {entry['default_sends']} sends"
    checked += "".join(f" and {option}" for option in entry["check_defaults"])
    keys = ("source", "status", "assumes", "load", "channel", "size")
    lines += format_table([(key, entry[key]) for key in keys if entry[key]])
    lines += format_table([("checked", checked)])
    lines += _format_theorems(entry["name"])
    for key, parameter in entry["parameters"].items():
        default = "none" if parameter["default"] == [] else parameter["default"]
        lines += format_table([(f"--set {key}", f"{parameter['description']} (default {default})")])
    lines += format_table([("claims", ", ".join(entry["claims"]) or "none")])
    if entry["readings"]:
        lines.append(Text("  readings of ambiguous steps, for --reading"))
    for id, reading in entry["readings"].items():
        lines += format_table([(id, reading["question"])])
        variants = [(f"{id}{letter}", f"{text} (default)" if letter == reading["default"] else text)
                    for letter, text in reading["variants"].items()]  # fmt: skip
        lines += format_table(variants, indent=4)
    if entry["variant_of"] is not None:
        lines += format_table([("variant of", entry["variant_of"])])
    if entry["name"] in VARIANTS:
        lines.append(Text("  variants"))
        lines += format_table([(name, CATALOG[name].title) for name in VARIANTS[entry["name"]]], indent=4)
    return [*lines, Text()]
