"""Follows the imports of the user's modules, so that a job looks at no other module of the caller."""

import sys
from collections.abc import Iterable, Mapping
from pathlib import Path
from types import ModuleType

from .namespaces import get_home_name
from .places import belongs_to_user, get_place
from .process import find_start
from .records import find_record
from .syntax import list_prefixes


def list_imported(names: Iterable[str], modules: Mapping[str, ModuleType] | None = None) -> list[ModuleType]:
    """Return the user's modules with these names, by default from `sys.modules`. The running program is left out.

    The name "*" stands for a computed one. It could mean any module, but only an edited one can make a difference.
    """
    modules = sys.modules if modules is None else modules
    names = list(names)
    if "*" in names:
        names += [name for name, module in list(modules.items()) if belongs_to_user(module) and _is_recent(module)]
    return [modules[name] for name in names if name != "__main__" and belongs_to_user(modules.get(name))]


def _is_recent(module: ModuleType) -> bool:
    place = get_place(module)
    return place.endswith(".py") and find_start().has_changed(Path(place))


def list_closure(roots: Iterable[ModuleType], modules: Mapping[str, ModuleType] | None = None) -> list[ModuleType]:
    """Return these modules with all their packages and dependencies, direct or not."""
    found = list(dict.fromkeys(roots))
    known = set(found)
    for module in found:  # the list grows
        names = (*list_prefixes(get_home_name(module))[:-1], *find_record(module).imports)
        more = [other for other in dict.fromkeys(list_imported(names, modules)) if other not in known]
        found += more
        known.update(more)
    return found
