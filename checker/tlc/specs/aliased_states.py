"""Gets the variables of a counterexample although the configuration has an ALIAS.

With `ALIAS Shown`, TLC prints the record Shown in place of each state. It may hide variables, or show other values
under their names. The explanation and the probe searches need the true states. So:

1. Before TLC runs, `extend_alias` gives the alias one more field, `FIELD`, which holds all variables.
2. `list_true_states` reads that field from TLC's counterexample, which is then explained and probed.
3. `restore_alias` puts the user's records back, for display.
"""

from collections.abc import Sequence
from dataclasses import replace

from ..common.values import list_pairs
from ..traces.tla_trace import State, TlaTrace
from .spec_tools import Search
from .syntax_tree import SyntaxTree

FIELD = "precede_variables"
ERROR_FIELD = "_ALIASEvalError"
"""Where TLC cannot evaluate the alias, it prints the variables and this field."""


def extend_alias(search: Search, tree: SyntaxTree) -> None:
    """Add the variables to the ALIAS of a search. A mistaken ALIAS is left for TLC to report."""
    for name in search.config.names("ALIAS")[:1]:
        if name in tree.definitions and tree.definitions[name].find("params/*") is None and tree.variables:
            variables = ", ".join(f"{one} |-> {one}" for one in tree.variables)
            value = f'IF precede_field = "{FIELD}" THEN [{variables}] ELSE {name}[precede_field]'
            fields = f'(DOMAIN {name}) \\cup {{"{FIELD}"}}'
            search.workspace.define(f"PrecedeAlias == [precede_field \\in {fields} |-> {value}]", f"ALIAS {name}")
            search.config.replace("ALIAS", ["PrecedeAlias"])


def list_true_states(trace: TlaTrace, printed: Sequence[State]) -> tuple[State, ...]:
    """Return the variables in each state of a trace, which was built from the `printed` states."""
    if not any(FIELD in state or ERROR_FIELD in state for state in printed):
        return trace.states
    states = []
    for state in printed:
        pairs = list_pairs(state[FIELD]) if FIELD in state else state.items()
        states.append({str(name): value for name, value in pairs if name != ERROR_FIELD})
    # TLC ends a cycle with "Back to state n" and does not print that state again, but a `TlaTrace` ends with it.
    if trace.loop is not None and not trace.stutters:
        states.append(states[trace.loop])
    return tuple(states)


def omit_added_field(state: State) -> State:
    """Return a state that TLC has printed as the user's own ALIAS shows it, without the field of `extend_alias`."""
    return {name: value for name, value in state.items() if name != FIELD}


def restore_alias(trace: TlaTrace, aliased: Sequence[State]) -> TlaTrace:
    """Return the trace with the `aliased` states, as the user's ALIAS shows them, in place of the true ones.

    `trace.details[step].needed` are the messages without which a step is impossible, each a member of a collection in
    some `variable`. If the alias hides or changes that variable before the step, `needed` becomes None, for unknown.
    """
    states = tuple(map(omit_added_field, aliased))
    details = dict(trace.details)
    for step, one in trace.details.items():
        true, shown = trace.states[step - 1], states[step - 1]
        if any(true[member.variable] != shown.get(member.variable) for member in one.needed or ()):
            details[step] = one._replace(needed=None)
    return replace(trace, states=states, details=details)
