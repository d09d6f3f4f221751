"""The callbacks with which an application lets signals, such as Ctrl-C, cancel the queries of `solver`.

The proofs handle no signal themselves. The package `precede` installs the checker's callbacks when it is imported.
"""

from collections.abc import Callable
from contextlib import AbstractContextManager, nullcontext
from typing import NamedTuple


class Cancellation(NamedTuple):
    """How the solver learns of a request to stop. With the defaults, it never does."""

    defer_interrupts: Callable[[], AbstractContextManager[None]] = nullcontext
    """Returns a context in which a request to stop is held back."""
    deliver_interrupts: Callable[[], None] = lambda: None
    """Acts on a request that was held back, usually by raising KeyboardInterrupt."""
    cancel_on_signal: Callable[[Callable[[], object]], AbstractContextManager[None]] = lambda cancel: nullcontext()
    """Returns a context in which a signal calls the given function, from another thread."""


installed = [Cancellation()]
"""The solver uses the last of these."""
