"""How the user's model gets from `precede run` into the processes that it starts.

A model with a name, such as "ks" or "mine.py:Mine", is loaded by each process itself. A class or an instance may exist
only in the caller's script or notebook, so it is pickled with its code.

The checker's own loader is imported late, so that a process with a named model starts quickly.
"""

from dataclasses import fields, replace
from typing import Any, NamedTuple

from precede.checker.runtime.algorithms import load_model
from precede.checker.runtime.errors import SetupError
from precede.checker.support.errors import UsageError
from precede.models import Model


class PackedModel(NamedTuple):
    """A model in a form that `pickle` can carry."""

    name: str
    settings: dict[str, Any]
    """Values for the readings and parameters of the named model."""
    pickled: bytes | None = None
    """The model itself with its code, if it cannot be loaded by its name."""

    def unpack(self) -> Model:
        """Return the model. Raises SetupError if it cannot be loaded."""
        if self.pickled is None:
            model = load_model(self.name)
            return replace(model, **self.settings) if self.settings else model
        from precede.checker.core.loading.transfer import load_with_code

        try:
            return load_model(load_with_code(self.pickled))
        except ImportError as error:
            raise SetupError(f"{self.name} cannot be loaded: {error}") from error


def pack_named_model(name: str, configured: Model | None) -> PackedModel:
    """Pack a model by its name, with the readings and parameters of `configured` if the user has set any."""
    if configured is None:
        return PackedModel(name, {})
    settable = [field.name for field in fields(configured) if field.metadata]  # only these two kinds have metadata
    return PackedModel(name, {field: getattr(configured, field) for field in settable})


def pickle_model(name: str, model: Model) -> PackedModel:
    """Pack a model together with its code. Raises UsageError if it uses a lock or an open file."""
    from precede.checker.core.loading.transfer import dump_with_code
    from precede.checker.core.model_calls.hidden_state import find_variables

    try:
        data = dump_with_code(model, model, [value for _, value in find_variables(model).values()])
    except Exception as error:
        raise UsageError(
            f"{type(model).__name__} cannot be copied into other processes ({error}): put the class into a file, and "
            'give "path/to/file.py:Class"'
        ) from None
    return PackedModel(name, {}, data)
