"""Import the counterexample of any TLA+ specification as a `TlaTrace`: TLC's saved output, its JSON dump, or ITF."""

import re
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

from precede.checker.support.errors import EnvironmentProblem
from precede.checker.support.files import read_text
from precede.checker.tlc.common.output import TlcOutput
from precede.checker.tlc.common.plain_output import parse_saved_output
from precede.checker.tlc.common.values import MAX_DEPTH, TlaParseError, Value, function, list_pairs, parse_value
from precede.checker.tlc.traces.tla_trace import (
    SPAN,
    Action,
    Failure,
    State,
    StepDetails,
    TlaTrace,
    build_trace,
)
from .from_itf import MAX_FILE_BYTES, parse_spec_states

ROOT_MODULE = re.compile(r"^Parsing file (?:.*[/\\])?(?P<module>\w+)\.tla", re.MULTILINE)
QUINT_PREFIX = "mbt::"
QUINT_ACTION = "mbt::actionTaken"
QUINT_PICKS = "mbt::nondetPicks"


def read_output(path: Path) -> tuple[TlcOutput, str]:
    """Return TLC's saved output, which must have a counterexample, and the name of the specification.

    Raises EnvironmentProblem.
    """
    text = read_text(path, "TLC output", MAX_FILE_BYTES)
    output = parse_saved_output(text)
    if output.unreadable:
        raise EnvironmentProblem(f"{path}: a state of TLC cannot be read: {output.unreadable[:200]}")
    if output.kind == "assertion" and not output.trace:
        raise EnvironmentProblem(f"{path}: TLC printed no states for the failed assertion; `precede tlc` gets them")
    if not output.trace:
        raise EnvironmentProblem(f"{path}: neither an ITF trace nor TLC output with a counterexample")
    named = ROOT_MODULE.search(text) or SPAN.search(text)
    return output, named["module"] if named else path.stem


def trace_from_json_dump(dump: dict[str, Any], states: list[dict[str, Any]], name: str) -> TlaTrace:
    """Return the run in a file of `-dumpTrace json`, whose `states` are known.

    The dump names no violation, and writes sets as sequences and model values as strings.
    """
    actions: dict[int, Action] = {}
    back_to = None
    edges = dump["counterexample"].get("action")
    for edge in edges if isinstance(edges, list) else ():
        # An edge is [[number of a state, the state], action, [number of the next state, that state]]. One from the last
        # state to an earlier one closes a cycle.
        match edge:
            case [[int(source), _], {"name": str(action), **more}, [int(target), _]] if 1 <= target <= len(states):
                actions[source] = Action(action, _format_location(more))
                if target <= source == len(states):
                    back_to = target - 1
    parsed: list[State] = [{variable: _parse_json(raw) for variable, raw in state.items()} for state in states]
    steps = [actions.get(number, Action()) for number in range(1, len(states) + 1)]
    stutters = back_to == len(states) - 1
    return build_trace(
        module=name,
        source="TLC",
        states=parsed,
        actions=steps,
        failure=None,
        back_to=None if stutters else back_to,
        stutters=stutters,
    )


def _format_location(action: object) -> str:
    match action:
        case {"location": {"module": str(module), "beginLine": int(line)}}:
            return f"{module}.tla:{line}"
    return ""


def _parse_json(raw: object, depth: int = 0) -> Value:
    if depth > MAX_DEPTH:
        raise EnvironmentProblem("a value of TLC's counterexample is nested too deeply")
    if isinstance(raw, list):
        return tuple(_parse_json(part, depth + 1) for part in raw)
    if isinstance(raw, dict):
        return function((_parse_key(key), _parse_json(part, depth + 1)) for key, part in raw.items())
    if not isinstance(raw, int | str):
        raise EnvironmentProblem(f"{raw!r} in TLC's counterexample is no TLA+ value")
    return raw


def _parse_key(key: str) -> Value:
    """Return the argument of a function, which the dump writes in TLA+ notation unless it is a string."""
    try:
        return parse_value(key) if re.match(r"-?\d+$|<<|[\[{(]", key) else key
    except TlaParseError:
        return key


def trace_from_itf(itf: dict[str, Any], name: str) -> TlaTrace:
    """Return the run in an ITF file of Apalache, Quint or precede. Raises EnvironmentProblem."""
    states, loop = parse_spec_states(itf)
    actions, details = [], {}
    for step, (state, raw) in enumerate(zip(states, itf["states"], strict=True)):
        meta = raw.get("#meta")
        action = state.pop(QUINT_ACTION, meta.get("action") if isinstance(meta, dict) else None)
        actions.append(Action(action if isinstance(action, str) else ""))
        if step and (picks := _list_picks(state.get(QUINT_PICKS))):
            details[step] = StepDetails(arguments=picks)
    for index, state in enumerate(states):  # Quint's own variables were read above, and are no part of the model
        states[index] = {key: value for key, value in state.items() if not key.startswith(QUINT_PREFIX)}
    if not states[0]:
        raise EnvironmentProblem("the first state of the ITF trace has no variable")
    meta = itf.get("#meta")
    failure = None
    if isinstance(meta, dict) and meta.get("status") == "violation":  # Quint does not say of which formula
        failure = Failure("invariant" if loop is None else "liveness")
    build = partial(build_trace, module=name, source="an ITF file", states=states, actions=actions[1:], failure=failure)
    trace = build()
    if loop is not None and trace.states[loop] != trace.states[-1]:  # the file omits the step that closes the cycle
        trace = build(back_to=loop)
    return replace(trace, loop=loop, details=details)


def _list_picks(picks: Value) -> tuple[tuple[str, Value], ...]:
    """Return the values that Quint chose for a step's `nondet` names. Each is the variant Some(value) or None."""
    options = ((str(name), dict(list_pairs(option))) for name, option in list_pairs(picks))
    return tuple(
        (name, option["value"]) for name, option in options if option.get("tag") == "Some" and "value" in option
    )
