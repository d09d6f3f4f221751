"""Convert a sequence of states of one of our TLA+ specifications, from any tool, into a run of the Python model."""

from __future__ import annotations

from collections.abc import Sequence

from precede.checker.core.bounds import Bounds
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.result import Counterexample
from precede.checker.core.trace import Trace, record_trace
from precede.checker.core.trace.replay import replay
from precede.checker.support.errors import SpecificationError
from precede.checker.tlc.configuration import require_specification
from precede.checker.tlc.mapping import TlaState
from precede.checker.tlc.replay import trace_to_schedule


def trace_from_states(
    calls: ModelCalls,
    bounds: Bounds,
    states: Sequence[TlaState],
    *,
    loop: int | None = None,
    property: str | None = None,
    source: str,
) -> Trace:
    """Return the trace through these states, the initial one first. `loop` is the zero-based index of the state that a
    lasso returns to, and `property` the one that the tool reports as violated.

    Raises UsageError if the model has no specification, and SpecificationError if the states do not fit it or the
    property holds in them.
    """
    require_specification(calls.loaded.name, ())
    try:
        schedule = trace_to_schedule(calls, bounds, states, loop)
    except (KeyError, TypeError, AttributeError) as error:
        raise SpecificationError(
            f"these are no states of the specification of {calls.loaded.name}: {type(error).__name__} {error}"
        ) from None
    explanation = f"{source} found that {property} does not hold here"
    witness = None if property is None else Counterexample(schedule, explanation, loop=loop)
    trace = record_trace(calls, bounds, schedule, property=property, witness=witness, source=source)
    if property is not None and replay(trace).violation == "gone":
        raise SpecificationError(
            f"{source} says that {property} does not hold, and in the Python model's run it does; is "
            "the file cut off before the last state?"
        )
    return trace
