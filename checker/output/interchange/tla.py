"""Export a trace as a TLA+ module.

If the model has a specification, the module extends it with `TraceSpec`, whose only behaviour is the recorded run as
far as the specification allows it, like the trace modules that TLC writes. Its configuration has the violated property.
For other models the module just defines the constant `Trace`, the sequence of states.
"""

import re
from typing import Any

from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.semantics import Run
from precede.checker.core.tla_specs import COMMENT, SPEC_MODULES, read_module, require_expressible
from precede.checker.core.trace.data import Trace
from precede.checker.core.trace.replay import load_trace_model
from precede.checker.core.trace.values import Value as Encoded
from precede.checker.core.trace.values import printable, unwrap_list
from precede.checker.support.errors import PrecedeError, UsageError
from precede.checker.tlc.common.values import Function, Value, function, record
from precede.checker.tlc.cross_check.configuration import format_configuration, require_specification, select_invariants
from precede.checker.tlc.cross_check.trace_encoding import FlatRun, ValueWriter, format_substitutions
from precede.checker.tlc.cross_check.trace_validation import generate_trace_module
from .states import GlobalState, global_states

PREFIX = "Trace"
"""The prefix of the names that the module defines."""
MODULE_NAME = re.compile(r"[A-Za-z][A-Za-z0-9_]{0,60}")
_IMPORT = re.compile(r"\b(?:EXTENDS|INSTANCE)\s+(\w+(?:\s*,\s*\w+)*)")


def to_tla(trace: Trace, module: str) -> tuple[str, str | None]:
    """Return the source of the named module and its TLC configuration, which is None without a specification. Raises
    UsageError if TLA+ does not allow the name."""
    if not MODULE_NAME.fullmatch(module):
        raise UsageError(f"{module!r} is not a valid TLA+ module name: letters, digits and _, a letter first")
    try:
        return _trace_spec_module(trace, module)
    except PrecedeError:
        return _constant_module(trace, module), None


def _trace_spec_module(trace: Trace, module: str) -> tuple[str, str]:
    """Return the module and configuration. Raises PrecedeError if no specification fits the trace."""
    trace.require_all_steps()
    require_specification(trace.model, (), trace.scenario)
    loaded = load_trace_model(trace)
    require_expressible(trace.model, loaded.readings, trace.bounds, loaded.settings)
    calls = ModelCalls(loaded, trace.bounds)
    run = Run(calls, trace.bounds)
    flat = FlatRun(run)
    states = [flat.map_current_state()]
    for event in trace.schedule:
        run.take(event)
        states.append(flat.map_current_state())
    text = generate_trace_module(SPEC_MODULES[trace.model], states, flat.map_sends(), module, PREFIX)
    invariants = select_invariants(trace.model, [trace.violation.property] if trace.violation else [])
    cfg = format_configuration(loaded.name, loaded.readings, trace.bounds, invariants, settings=loaded.settings)
    cfg = cfg.replace("SPECIFICATION Spec", f"SPECIFICATION {PREFIX}Spec") + format_substitutions(loaded.name, PREFIX)
    return _add_header(trace, text), cfg


def explain_missing_invariant(trace: Trace, has_specification: bool) -> str | None:
    """Return why TLC will not find the trace's violation in its export; None if it will."""
    if not has_specification:
        return "no specification in tla/ fits this run, so the module only lists its states"
    if trace.loop is not None:
        return "the violation is an infinite run, and the module ends after its last step"
    if trace.violation and select_invariants(trace.model, [trace.violation.property]) == ("TypeOK",):
        return "the specification does not define this property"
    return None


def read_needed_modules(model: str) -> dict[str, str]:
    """Return a model's specification and the modules that it extends or instantiates, by the names of their files."""
    modules = [SPEC_MODULES[model]]
    for name in modules:  # the list grows
        clauses = _IMPORT.findall(COMMENT.sub("", read_module(name)))
        imported = dict.fromkeys(re.findall(r"\w+", " ".join(clauses)))
        modules += [other for other in imported if other not in modules and read_module(other)]
    return {f"{name}.tla": read_module(name) for name in modules}


def _constant_module(trace: Trace, module: str) -> str:
    writer, values = ValueWriter(PREFIX), _ValueCache()
    states = ",\n".join(f"    {writer.format(_encode_state(state, values))}" for state in global_states(trace))
    head = f"---- MODULE {module} ----\nEXTENDS Integers, Sequences, TLC"
    return _add_header(trace, "\n".join([head, *writer.lines, f"Trace == <<\n{states}>>", "====", ""]))


def _add_header(trace: Trace, text: str) -> str:
    """Prepend a description of the trace. TLA+ ignores text before a module."""
    header = f"{trace.title} ({trace.model}), {len(trace.steps)} steps, found by {trace.source}"
    return f"{_header_safe(header)}\n{text}"


def _header_safe(text: str) -> str:
    """Return the text as ASCII, which TLA+ requires, without dashes that could start a module."""
    return re.sub(r"-{2,}", "-", _to_ascii(text))


def _to_ascii(text: str) -> str:
    return printable(text).encode("ascii", "replace").decode()


class _ValueCache:
    """Converts the states and headers of one trace to TLA+ values, each only once."""

    def __init__(self) -> None:
        self._known: dict[int, Value] = {}

    def convert(self, encoded: Encoded) -> Value:
        """Return a TLA+ value. It is cached by identity, as the trace keeps it alive."""
        if id(encoded) not in self._known:
            self._known[id(encoded)] = _to_tla_value(encoded)
        return self._known[id(encoded)]


def _encode_state(state: GlobalState, values: _ValueCache) -> Function:
    return record(
        step=state.number,
        action="initial state" if state.step is None else _header_safe(state.step.label),
        states=tuple(map(values.convert, state.states)),
        delivered=frozenset(state.delivered),
        transit=frozenset((p.sender, p.to, p.message or "signal", values.convert(p.control)) for p in state.in_transit),
    )


def _to_tla_value(encoded: Encoded) -> Value:
    """Convert a model's value, which a trace stores encoded as JSON data, to a TLA+ value."""
    if encoded is None:
        return "none"
    if isinstance(items := unwrap_list(encoded), list):
        return tuple(map(_to_tla_value, items))
    if isinstance(encoded, str):
        return _to_ascii(encoded)
    if isinstance(encoded, float):
        return repr(encoded)
    return _dict_to_tla(encoded) if isinstance(encoded, dict) else encoded


def _dict_to_tla(encoded: dict[str, Any]) -> Value:
    """Convert a JSON object of a trace: a tagged value such as {"set": [1, 2]}, or else the fields of a struct."""
    match list(encoded.items()):
        case [("set", list(members))]:
            return frozenset(map(_to_tla_value, members))
        case [("map", list(pairs))]:
            return function((_to_tla_value(key), _to_tla_value(item)) for key, item in pairs)
        case [("int", str(digits))]:
            return int(digits, 16)
        case [("text", str(text))]:
            return _to_ascii(text)
    if all(re.fullmatch(r"[A-Za-z][A-Za-z0-9_]*", name) for name in encoded):
        return record(**{name: _to_tla_value(part) for name, part in encoded.items()})
    return tuple((_to_ascii(name), _to_tla_value(part)) for name, part in encoded.items())
