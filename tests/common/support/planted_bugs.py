"""Edits a method of the runtime in memory, to show that a search can find the bug."""

import importlib
import inspect
import textwrap


def edit_method(place, old, new):
    """Return the arguments of `setattr` that replace `old` by `new` in a method, such as "link.Link.tick"."""
    module_name, class_name, method = place.split(".")
    module = importlib.import_module(f"precede.checker.runtime.{module_name}")
    owner = getattr(module, class_name)
    source = textwrap.dedent(inspect.getsource(getattr(owner, method)))
    assert source.count(old) == 1
    namespace = dict(vars(module))
    exec(source.replace(old, new), namespace)
    return owner, method, namespace[method]
