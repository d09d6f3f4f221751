"""The lock that lets threads take turns with Z3 and with the prover.

Neither Z3's global context nor the prover's caches of terms are thread-safe. So each function of the Python API that
uses Z3 runs inside `exclusive_solver`, and a program may call them from several threads.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from threading import RLock

import z3

from precede.checker.support.portable import hold_while_forking

_lock = RLock()
hold_while_forking(_lock)  # or a forked child could inherit the lock from a thread that it does not have


@contextmanager
def exclusive_solver() -> Iterator[None]:
    """Wait until no other thread uses Z3's global context or the prover's caches. Start time limits inside it."""
    with _lock:
        # The garbage collector may free a formula in any thread, while Z3 runs in this one.
        z3.Z3_enable_concurrent_dec_ref(z3.main_ctx().ref())
        yield
