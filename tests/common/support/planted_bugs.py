"""Edits a method of the runtime in memory, to show that a search can find the bug."""

import importlib
import inspect
import textwrap


def edit_method(place, *texts):
    """Return the arguments of `setattr` that edit a method, such as "link.Link.tick". `texts` are old, new, ..."""
    module_name, class_name, method = place.split(".")
    module = importlib.import_module(f"precede.checker.runtime.{module_name}")
    owner = getattr(module, class_name)
    source = textwrap.dedent(inspect.getsource(getattr(owner, method)))
    for old, new in zip(texts[::2], texts[1::2], strict=True):
        assert source.count(old) == 1
        source = source.replace(old, new)
    namespace = dict(vars(module))
    exec(source, namespace)
    return owner, method, namespace[method]
