"""Runs TLC again on a counterexample, to confirm or complete it before it is reported.

TLC can print a run that does not violate the temporal property: with SYMMETRY (tlaplus/tlaplus#644) or a VIEW, which
merge states, and in a simulation (tlaplus/tlaplus#204). Older versions also do not say which of several properties is
violated, and print no run to a failed assertion.

Each function here edits a copy of the user's `Search`, and lets `tools` run it.
"""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from ..common.output import TlcOutput
from ..common.process import TlcProcess
from ..common.values import Value
from .probe_module import format_probe_data
from .spec_tools import Search, Tools

ASSERT_REPLACEMENT = "PrecedeAssert"
STATES_MODULE = "PrecedeStates"


class Confirmation(NamedTuple):
    """The property that an exhaustive search found violated, and the `process` that has its counterexample."""

    name: str
    process: TlcProcess


def confirm_violation(tools: Tools, search: Search, output: TlcOutput) -> Confirmation | None:
    """Check each property alone on the states of a counterexample, and return the first that is violated; or None.

    A CONSTRAINT keeps TLC on these states, so the searches are small. It does not affect whether an action counts as
    enabled for fairness, so a violation that is found is one of the whole specification.
    """
    if search.config.sections("ALIAS") and not tools.stopped:  # the printed states do not have the variables
        search = search.copy()
        search.config.replace("ALIAS")
        states = tools.run_tlc(search).output.trace
    else:
        states = output.trace
    return find_violated_property(tools, search, output.kind, states) if states else None


def find_violated_property(
    tools: Tools, search: Search, kind: str | None, states: Sequence[Mapping[str, Value]] = ()
) -> Confirmation | None:
    """Check each property alone, on these `states` or else on all, and return the first with this kind of violation."""
    for name in search.config.names("PROPERTY"):
        if tools.stopped:
            break
        alone = search.with_only("PROPERTY", name)
        process = _search_among_states(tools, alone, states) if states else tools.run_tlc(alone)
        if process.finished and process.output.kind == kind:
            return Confirmation(name, process)
    return None


def repeat_for_assertion(tools: Tools, search: Search, first: TlcOutput) -> TlcOutput | None:
    """Run again with Assert replaced by an ordinary evaluation error, for which an old TLC prints the states."""
    search = search.copy()
    search.workspace.define(f"{ASSERT_REPLACEMENT}(condition_, message_) == CASE condition_ -> TRUE", "Assert")
    search.config.assign("Assert", f"<- [TLC] {ASSERT_REPLACEMENT}")
    second = tools.run_tlc(search).output
    is_same = first.call_stack.strip() in second.call_stack
    return second if second.has_totals and is_same else None


def _search_among_states(tools: Tools, search: Search, states: Sequence[Mapping[str, Value]]) -> TlcProcess:
    """Run a search on these states alone.

    `=` is an error in TLC if a variable has values of different types, such as 0 and "none". Their texts can always be
    compared, but come second, since equal values may be printed in different orders.
    """
    for comparison in ("left = right", "ToString(left) = ToString(right)"):
        restricted = search.copy()
        _restrict_to_states(restricted, states, comparison)
        process = tools.run_tlc(restricted)
        if process.finished or tools.stopped:
            break
    return process


def _restrict_to_states(search: Search, states: Sequence[Mapping[str, Value]], comparison: str) -> None:
    """Add a constraint that admits only these states, and let none of them be merged with another."""
    workspace, config = search.workspace, search.config
    variables = sorted(states[0])
    constants: dict[str, str] = {}
    rows = tuple(tuple(state[name] for name in variables) for state in states)
    data = format_probe_data({"Rows": rows}, search, constants)
    # The values are in a module of their own, since the user's may not extend Integers and TLC, which they need.
    lines = [f"---- MODULE {STATES_MODULE} ----", "EXTENDS Integers, Sequences, TLC", data]
    workspace.add_module("\n".join([*lines, f"Same(left, right) == {comparison}", "===="]))
    is_listed = f"PrecedeRun!Same(<<{', '.join(variables)}>>, PrecedeRun!PrecedeRows[precede_index])"
    for definition in (
        *(f"CONSTANT {constant}" for constant in constants.values()),
        f"PrecedeRun == INSTANCE {STATES_MODULE}",
        f"PrecedeInRun == \\E precede_index \\in DOMAIN PrecedeRun!PrecedeRows : {is_listed}",
    ):
        workspace.define(definition, "the counterexample")
    for model_value, constant in constants.items():
        config.assign(constant, f"= {model_value}")
    config.replace("CONSTRAINT", ["PrecedeInRun", *config.names("CONSTRAINT")])
    config.replace("SYMMETRY")
    config.replace("VIEW")
