"""Lets cloudpickle, and PySpark's copy of it, send code with deferred annotations and lazy imports."""

import typing
from io import BytesIO
from operator import itemgetter
from types import FunctionType
from typing import Any, ForwardRef

from precede.models.introspection import LAZY_IMPORT, copy_without_annotations


class DeferredValues:
    """A mixin for cloudpickle's `Pickler`."""

    def reducer_override(self, value: Any) -> Any:
        """Return how to rebuild a value, as `__reduce__` does; NotImplemented leaves it to the usual pickling."""
        if type(value) is ForwardRef:  # the type of a field, which holds all globals of its module
            return ForwardRef, (value.__forward_arg__,)
        if type(value) is typing.TypeAliasType:  # pickle would import its module
            return ForwardRef, (value.__name__,)
        if type(value) is LAZY_IMPORT:
            return itemgetter(0), ([value.resolve()],)
        reduced = super().reducer_override(value)  # type: ignore[misc]
        if isinstance(value, type) and reduced is not NotImplemented and len(reduced) > 2:
            # Its closure holds the whole class, also what cannot be pickled. PySpark 4.0's cloudpickle keeps it.
            attributes, _ = reduced[2]
            attributes.pop("__annotate_func__", None)
        return reduced

    def _dynamic_function_reduce(self, function: FunctionType) -> Any:
        reduce = super()._dynamic_function_reduce  # type: ignore[misc]
        try:
            return reduce(function)
        except Exception:  # it evaluates the annotations; any other error comes again
            return reduce(copy_without_annotations(function))


def pickle_with_code(value: Any, pickler: type) -> bytes:
    """Pickle a value with this `Pickler` class of cloudpickle. Raises whatever pickling raises."""
    with BytesIO() as file:
        type("Pickler", (DeferredValues, pickler), {})(file).dump(value)
        return file.getvalue()
