"""The lock that lets threads take turns with Z3 and with the prover."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from threading import RLock

import z3

from precede.checker.support.portable import hold_while_forking

_lock = RLock()
hold_while_forking(_lock)


@contextmanager
def exclusive_solver() -> Iterator[None]:
    """Wait until no other thread uses Z3's global context or the prover's caches. Start time limits inside it."""
    with _lock:
        # The garbage collector may free a formula in any thread, while Z3 runs in this one.
        z3.Z3_enable_concurrent_dec_ref(z3.main_ctx().ref())
        yield
