"""Finds a model's *hooks*: the methods `optional`, `recover` and `peer_crashed`, which precede calls if they exist.

A model may also have a *helper* of its own that happens to be called `recover`. The two are told apart by reading
the model's bytecode for a use of the name.
"""

import inspect

from precede.checker.support.errors import SpecificationError, UsageError
from precede.models import Model
from precede.models.attribute_uses import uses_attribute
from precede.models.introspection import read_signature
from precede.models.validation import HOOKS
from .bounds import Bounds


def find_hooks(model: Model) -> frozenset[str]:
    """Return those methods with a hook's name that the model does not use itself, or else its attribute `hooks`."""
    declared = _read_declaration(model)
    if declared is not None:
        return declared
    return frozenset(name for name in _list_defined(model) if not uses_attribute(type(model), name))


def require_clear_hooks(model: Model, bounds: Bounds) -> None:
    """Raise SpecificationError for a hook with wrong parameters, and UsageError for what may be a hook or a helper.

    Taking a hook for a helper would leave out steps, and the reverse would call a method out of place.
    """
    is_called = {"optional": True, "recover": bounds.restarts > 0, "peer_crashed": bounds.crashes > 0}
    hooks, owner = find_hooks(model), type(model).__name__
    for name in _list_defined(model):
        others = tuple(hook for hook in HOOKS if hook in hooks and hook != name)
        fits = _has_parameters_of_hook(model, name)
        if name in hooks and not fits:
            raise SpecificationError(
                f"precede cannot call {owner}.{name}, since its parameters differ from `def {name}(self, "
                f"{', '.join(HOOKS[name])})`. Change them, or write hooks = {others!r} in the class if it is no hook"
            )
        if name not in hooks and fits and is_called[name] and _read_declaration(model) is None:
            raise UsageError(
                f"{owner} uses the name `{name}` itself, so precede cannot tell whether that method is its hook. In "
                f"the class, write hooks = {(*others, name)!r} if it is, or hooks = {others!r} if not"
            )


def _list_defined(model: Model) -> list[str]:
    return [name for name in HOOKS if inspect.isroutine(getattr(type(model), name, None))]


def _read_declaration(model: Model) -> frozenset[str] | None:
    """Return the attribute `hooks`; None if there is none, or the model uses that name for something else."""
    defined = _list_defined(model)
    declared = getattr(model, "hooks", None) if defined else None
    is_valid = isinstance(declared, tuple | list) and all(name in defined for name in declared)
    return frozenset(declared or ()) if is_valid else None


def _has_parameters_of_hook(model: Model, name: str) -> bool:
    try:
        read_signature(getattr(model, name)).bind(*HOOKS[name])
    except TypeError, ValueError:
        return False
    return True
