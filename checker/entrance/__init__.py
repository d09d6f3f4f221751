"""precede: does an algorithm deliver messages in causal order, in every run up to a bound?

    from precede import check

    result = check("ks", sends=3)
    assert result.holds, result

`prove("ks")` asks the same for any number of processes. `precede.models` has what a model of your own is made of.
"""

from __future__ import annotations

from importlib import import_module
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from precede.checker.api.model_check import check
    from precede.checker.api.proof import Theorem, prove
    from precede.checker.api.results import Checked
    from precede.checker.bounds import Bounds
    from precede.checker.stop_reason import StopReason
    from precede.checker.trace import read_trace
    from precede.checker.version import VERSION as __version__

__all__ = ["Bounds", "Checked", "StopReason", "Theorem", "__version__", "check", "prove", "read_trace"]

_PLACES = {
    "Bounds": ("bounds", "Bounds"),
    "Checked": ("api.results", "Checked"),
    "StopReason": ("stop_reason", "StopReason"),
    "Theorem": ("api.proof", "Theorem"),
    "__version__": ("version", "VERSION"),
    "check": ("api.model_check", "check"),
    "prove": ("api.proof", "prove"),
    "read_trace": ("trace", "read_trace"),
}


def _load(name: str) -> Any:
    """A public name, loaded when it is first used: the command line does not wait for it."""
    if name not in _PLACES:
        raise AttributeError(f"module 'precede' has no attribute {name!r}")
    module, there = _PLACES[name]
    value = globals()[name] = getattr(import_module(f"precede.checker.{module}"), there)
    return value


if not TYPE_CHECKING:  # a type checker would accept any name
    __getattr__ = _load


def __dir__() -> list[str]:
    return sorted(__all__)
