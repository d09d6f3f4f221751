"""Finds a model's *hooks*: the methods `optional`, `recover` and `peer_crashed`, which precede calls if they exist.

A model may also have a *helper* of its own that happens to be called `recover`. The two are told apart by their
parameters, and by reading the model's bytecode for a use of the name.
"""

from __future__ import annotations

import inspect

from precede.checker.support.errors import UsageError
from precede.models import Model
from precede.models.attribute_uses import uses_attribute
from precede.models.introspection import read_signature
from precede.models.validation import HOOKS
from .bounds import Bounds


def find_hooks(model: Model) -> tuple[frozenset[str], dict[str, str]]:
    """Return the hooks of a model, and for each other method with a hook's name the reason why it is none.

    A model that is older than the hooks may have a helper of the same name. So a method is a hook only if the model
    does not use it itself, and if its parameters fit. The attribute `hooks`, a tuple of names, overrides this test.
    """
    defined = [name for name in HOOKS if inspect.isroutine(getattr(type(model), name, None))]
    declared = getattr(model, "hooks", None) if defined else None
    if isinstance(declared, tuple | list) and all(name in defined for name in declared):
        return frozenset(declared), {}
    reasons = {name: _explain_helper(model, name, defined) for name in defined}
    helpers = {name: reason for name, reason in reasons.items() if reason}
    return frozenset(defined) - helpers.keys(), helpers


def require_clear_hooks(model: Model, bounds: Bounds) -> None:
    """Raise UsageError if a fault of `bounds` would call a method that may be a hook or a helper of the model.

    Taking a hook for a helper would give a false counterexample, and the reverse would call a method out of place.
    """
    faults = {"recover": ("--restart", bounds.restarts), "peer_crashed": ("--crash", bounds.crashes)}
    hooks, helpers = find_hooks(model)
    for name, (option, limit) in faults.items():
        if not limit or name not in helpers:
            continue
        others = tuple(hook for hook in HOOKS if hook in hooks)
        if _has_parameters_of_hook(model, name):
            raise UsageError(
                f"{option}: {type(model).__name__} uses the name `{name}` itself, so precede cannot tell whether that "
                f"method is its hook. In the class, write hooks = {(*others, name)!r} if it is, or hooks = {others!r} "
                "if not"
            )
        if not uses_attribute(type(model), name):  # nothing would ever call it, so it was probably meant as the hook
            raise UsageError(
                f"{option}: precede cannot call {type(model).__name__}.{name}, since {helpers[name]}. Change them, or "
                f"write hooks = {others!r} in the class if that method is no hook"
            )


def _has_parameters_of_hook(model: Model, name: str) -> bool:
    try:
        read_signature(getattr(model, name)).bind(*HOOKS[name])
    except (TypeError, ValueError):
        return False
    return True


def _explain_helper(model: Model, name: str, defined: list[str]) -> str | None:
    """Return why the method `name` is a helper of the model, and how to make it a hook; None if it is a hook."""
    if not _has_parameters_of_hook(model, name):
        return f"its parameters differ from `def {name}(self, {', '.join(HOOKS[name])})`"
    if uses_attribute(type(model), name):
        return f"the model uses that name itself; if precede should call it too, list it: hooks = {tuple(defined)!r}"
    return None
