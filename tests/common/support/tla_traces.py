"""Builds runs of TLA+ specifications from the text of their states."""

from precede.checker.tlc.common.values import parse_state
from precede.checker.tlc.traces.messages import explain_no_diagram, find_messages
from precede.checker.tlc.traces.tla_trace import Action, Failure, MessageHints, TlaTrace, build_trace


def make_trace(*states: str, actions: str = "", **hints: str) -> TlaTrace:
    """Each state is "name = value; ...", and omits the variables that keep their values."""
    parsed = [parse_state("\n".join(f"/\\ {part.strip()}" for part in state.split(";"))) for state in states]
    trace = build_trace("M", "TLC", parsed, [Action(name) for name in actions.split()], Failure("invariant", "Inv"))
    return trace.with_hints(MessageHints(**hints))


def describe_steps(trace: TlaTrace) -> list[str]:
    """Return what each step does to messages."""
    messages = find_messages(trace)
    assert messages is not None, explain_no_diagram(trace)
    return [messages.describe_step(step) for step in range(1, len(trace.states))]
