"""A time limit for calls of client libraries, which would retry for minutes if their server does not answer."""

from collections.abc import Callable
from concurrent.futures import Future
from threading import Thread


def call_with_timeout[T](function: Callable[[], T], seconds: float) -> T:
    """Return the function's result, or raise its error. After `seconds`, abandon the call and raise TimeoutError."""
    outcome: Future[T] = Future()

    def call() -> None:
        try:
            outcome.set_result(function())
        except Exception as error:
            outcome.set_exception(error)

    Thread(target=call, daemon=True).start()
    return outcome.result(seconds)
