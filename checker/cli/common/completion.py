"""Shell completion: the callbacks that Click calls when the user presses Tab. They run no file of the user's."""

from collections.abc import Iterable

import click
from click.shell_completion import CompletionItem

from precede.models.catalog import CATALOG, CLASSES


def models(context: click.Context, parameter: click.Parameter, prefix: str) -> list[CompletionItem]:
    """Complete the name of a built-in model, or else a file name."""
    return _match_prefix(CLASSES, prefix) or [CompletionItem(prefix, type="file")]


def readings(context: click.Context, parameter: click.Parameter, prefix: str) -> list[CompletionItem]:
    """Complete a reading of the models on the command line, and show its meaning."""
    meanings = {
        f"{reading.id}{letter}": meaning
        for name in _find_named_models(context)
        for _, reading in CATALOG[name].readings().values()
        for letter, meaning in reading.variants.items()
    }
    return [CompletionItem(item.value, help=meanings[item.value]) for item in _match_prefix(meanings, prefix)]


def properties(context: click.Context, parameter: click.Parameter, prefix: str) -> list[CompletionItem]:
    """Complete a built-in property or a claim about the models on the command line, or else a file name."""
    from precede.checker.core.properties import BUILT_IN_PROPERTIES
    from precede.checker.papers.properties import CLAIMS

    named = set(_find_named_models(context))
    claims = [claim.id for claim in CLAIMS.values() if named.intersection(claim.models)]
    return _match_prefix([*BUILT_IN_PROPERTIES, *claims], prefix) or [CompletionItem(prefix, type="file")]


def _find_named_models(context: click.Context) -> list[str]:
    """Return the built-in models that the command line names so far; all if it names none."""
    words = [*context.params.values(), *context.args]
    return [name for name in CLASSES if name in words] or list(CLASSES)


def _match_prefix(names: Iterable[str], prefix: str) -> list[CompletionItem]:
    return [CompletionItem(name) for name in names if name.lower().startswith(prefix.lower())]
