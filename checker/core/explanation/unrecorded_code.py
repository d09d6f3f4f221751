"""Notices each function of the model that runs without probes, whatever the reason.

Python reports every call to a profile function. So no list is needed of the ways in which a function can be missed.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from os.path import basename
from types import CodeType, FrameType

from precede.checker.support.notebook_cells import name_source
from .evaluations import Log
from .probes import has_probes

COMPREHENSION_NAMES = ("<genexpr>", "<listcomp>", "<setcomp>", "<dictcomp>")


@contextmanager
def watch_calls(log: Log, is_of_model: Callable[[str], bool]) -> Iterator[None]:
    """Tell `log` of the calls without probes in this context, in the modules whose names `is_of_model` accepts."""

    def watch(frame: FrameType, event: str, _: object) -> None:
        if event != "call" or log.is_paused or not is_of_model(frame.f_globals.get("__name__") or ""):
            return
        code = frame.f_code
        if _lacks_probes(code):
            log.add_unrecorded(f"{code.co_name} ({basename(name_source(code.co_filename))}:{code.co_firstlineno})")

    previous = sys.getprofile()
    sys.setprofile(watch)
    try:
        yield
    finally:
        sys.setprofile(previous if callable(previous) else None)


def _lacks_probes(code: CodeType) -> bool:
    """Return False also for a comprehension, which is part of its function, and for a method that a dataclass adds."""
    is_generated = code.co_filename.startswith("<") and code.co_name.startswith("__")
    return not (has_probes(code) or is_generated or code.co_name in COMPREHENSION_NAMES)
