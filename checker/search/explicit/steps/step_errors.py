"""Turns a breach of the model's contract that a kernel has recorded into an exception, or into a repeated search."""

from collections.abc import Callable
from contextlib import suppress
from functools import wraps
from typing import NoReturn

from precede.checker.core.model_calls import ModelCalls
from precede.checker.support.errors import ModelError
from .local_steps import NOT_ADDRESSED, OTHER_DESTINATIONS, UNKNOWN_EVENT


class ForwardingNeeded(ModelError):
    """A model has used a message that the search did not track. `ModelCalls.forwards` is now set: search again."""


def retry_with_forwarding[**Parameters, Found](search: Callable[Parameters, Found]) -> Callable[Parameters, Found]:
    """Decorate a search so that it starts again if the model turns out to need stored and carried messages.

    Tracking them adds states, so a model that never uses one does not pay for it (see `protocol_tables`).
    """

    @wraps(search)
    def run(*args: Parameters.args, **kwargs: Parameters.kwargs) -> Found:
        with suppress(ForwardingNeeded):
            return search(*args, **kwargs)
        return search(*args, **kwargs)

    return run


def raise_step_error(calls: ModelCalls, code: int, process: int, *, tracks_forwarding: bool) -> NoReturn:
    """Raise the ModelError for a code of `StepRules.error`. `process` counts from 1."""
    subject = f"{calls.loaded.name}: process {process}"
    if code == UNKNOWN_EVENT:
        raise ModelError(f"{subject} depends on an event that has not happened there yet")
    if code == NOT_ADDRESSED:
        raise ModelError(f"{subject} delivers its own message, which is not addressed to it")
    if not tracks_forwarding and not calls.loaded.built_in:
        calls.forwards = True
        calls.forget_marks()
        raise ForwardingNeeded(f"{subject} uses a message from a batch, or one that it has stored")
    what = "that it has neither sent nor received"
    if code == OTHER_DESTINATIONS:
        what = "with other destinations than those that it was sent to"
    elif program := calls.program:
        program.require_known_messages()
        what += "; a packet carries the one message that it names, and at most that one's causal past"
    else:
        what += "; to pass on several messages in one packet, put the Message objects into its control information"
    raise ModelError(f"{subject} delivers or passes on a message {what}")
