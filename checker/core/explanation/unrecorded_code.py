"""Notices each function of the model that runs without probes, whatever the reason.

`sys.monitoring` reports every call. So no list is needed of the ways in which a function can be missed.
"""

import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from os.path import basename
from threading import get_ident
from types import CodeType

from precede.checker.support.notebook_cells import name_source
from .evaluations import Log
from .probes import has_probes

TOOL_IDS = (4, 3)
"""`sys.monitoring` reserves the others for debuggers, coverage and profilers."""
COMPREHENSION_NAMES = ("<genexpr>", "<listcomp>", "<setcomp>", "<dictcomp>")


@contextmanager
def watch_calls(log: Log, is_of_model: Callable[[str], bool]) -> Iterator[None]:
    """Tell `log` of the calls without probes in this context, in the modules whose names `is_of_model` accepts."""
    monitoring, thread = sys.monitoring, get_ident()

    def watch(code: CodeType, offset: int) -> object:
        module = sys._getframe(1).f_globals.get("__name__") or ""
        if not is_of_model(module):  # nearly all calls are those of the probes, which need not be reported again
            return monitoring.DISABLE if module.startswith("precede.checker.") else None
        if not log.is_paused and get_ident() == thread and _lacks_probes(code):
            log.add_unrecorded(f"{code.co_name} ({basename(name_source(code.co_filename))}:{code.co_firstlineno})")
        return None

    tool = next(number for number in TOOL_IDS if monitoring.get_tool(number) is None)
    monitoring.use_tool_id(tool, "precede")
    try:
        monitoring.register_callback(tool, monitoring.events.PY_START, watch)
        monitoring.set_events(tool, monitoring.events.PY_START)
        yield
    finally:
        monitoring.set_events(tool, 0)
        monitoring.free_tool_id(tool)


def _lacks_probes(code: CodeType) -> bool:
    """Return False also for a comprehension, which is part of its function, and for a method that a dataclass adds."""
    is_generated = code.co_filename.startswith("<") and code.co_name.startswith("__")
    return not (has_probes(code) or is_generated or code.co_name in COMPREHENSION_NAMES)
