"""`precede schema` prints the JSON Schema of a format, or lists the formats."""

import json
from difflib import get_close_matches

import click

from precede.checker.support.errors import UsageError
from precede.checker.support.formats import list_formats


@click.command("schema")
@click.argument("name", required=False, metavar="[FORMAT]")
def schema(name: str | None) -> None:
    """Print the JSON Schema (draft 2020-12) of a format, or list the formats.

    FORMAT is the field `format` of a document that precede wrote; its "precede-" may be left out. A schema allows
    fields that it does not name, because a later release may add some.
    """
    formats = list_formats()
    if name is None:
        click.echo("\n".join(formats))
        return
    full_name = f"precede-{name.removeprefix('precede-')}"
    if full_name not in formats:
        # Every name has the same prefix, so only a high similarity means anything.
        similar = get_close_matches(full_name, formats, n=1, cutoff=0.85)
        hint = f"did you mean {similar[0]}?" if similar else "`precede schema` lists them"
        raise UsageError(f"there is no format {name!r}; {hint}")
    click.echo(json.dumps(formats[full_name].json_schema(), indent=2))
