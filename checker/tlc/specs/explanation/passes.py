"""Lets one run of TLC evaluate several formulas with print marks, each in several states of a counterexample.

An *evaluation task* is one formula in one state. The tasks form a chain of states, in which the added variable
`precede_task` has the number of the task. TLC evaluates the formula as a branch of the next-state action that ends in
FALSE.
"""

import re
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from ...common.values import Value
from ...traces.tla_trace import State
from ..probe_module import configure_probe, extend_module, format_probe_data
from ..spec_errors import explain_failed_run
from ..spec_tools import Search, Tools
from ..workspace import Workspace
from .companions import Callee
from .marks import MARK_DEFINITIONS, Mark, Marks, Scope
from .sites import PRINTING_MODULE, write_sequence

INCOMPLETE = "the explanation is incomplete"
TASK = object()
"""The subject of the print mark with which a task begins."""
LEVEL = re.compile(r'(\bTLCGet\s*\(\s*)"level"')
LEVEL_REGISTER = r"\1     85"
"""Replaces TLC's level, which here counts tasks, by that of the state in its run. The columns stay the same."""


class NoExplanation(Exception):
    """The explanation cannot be computed, for the reason in the message. The violation stands."""


class NothingFalse(NoExplanation):
    """No part of the formula that TLC calls violated is false on the run that it has printed, which may be cut off."""


class PropertyTrue(NothingFalse):
    """Each temporal property that TLC may mean was evaluated on the whole run, and is true. It is no counterexample."""


class Pass(NamedTuple):
    """A `formula` to evaluate in the states with these `indices`, with or without the reports on details.

    An action gives the primed variables their values. For any other formula, they are those of the next state.
    The print marks of an evaluation pass that TLC could not finish are dropped, unless it `is_optional`. One that
    `is_extra` is not worth another start of TLC.
    """

    formula: str
    indices: Sequence[int]
    is_action: bool = False
    has_details: bool = False
    is_optional: bool = False
    is_extra: bool = False


Printed = dict[int, list[Mark]]
"""The print marks of an evaluation pass, by the index of the state."""


def run_passes(
    tools: Tools, probe: Search, marks: Marks, states: Sequence[State], passes: Mapping[str, Pass]
) -> dict[str, Printed]:
    """Return the marks of each pass, by its name. An unfinished one has none, unless it is optional or has details.

    An evaluation error ends TLC, so another run then makes the remaining passes.
    """
    marks.companions.insert_all(probe.config)
    for module in probe.workspace.modules.values():
        module.text = LEVEL.sub(LEVEL_REGISTER, module.text)
    # The extra passes come last; and of those, the ones with details, which are likeliest to end in an error.
    passes = dict(sorted(passes.items(), key=lambda item: (item[1].is_extra, item[1].is_extra and item[1].has_details)))
    results: list[Printed] = []
    while (pending := list(passes.values())[len(results) :]) and not tools.stopped:
        if all(one.is_extra for one in pending):
            break
        search = probe.copy()
        search.is_probe = True
        _define_tasks(search, marks, states, pending)
        process = tools.run_tlc(search, patience=max(1, round(tools.explanation_ends - tools.seconds)))
        tasks: list[list[Mark]] = []
        for mark in marks.read("\n".join(process.output.printed)):
            if mark.subject is not TASK:
                tasks[-1].append(mark)
            elif mark.value > len(tasks):
                tasks.append([])
            else:  # after an error, TLC evaluates states again, to print the run and the call stack
                break
        start = 0
        for one in pending:
            end = start + len(one.indices)
            is_finished = end < len(tasks)
            is_kept = is_finished or one.has_details or one.is_optional
            results.append(dict(zip(one.indices, tasks[start:end], strict=False)) if is_kept else {})
            if not is_finished:
                if not one.has_details or not tasks:  # a report on details says itself where it ends
                    tools.note_omission(INCOMPLETE, explain_failed_run(process, search.workspace))
                break
            start = end
        if process.stopped or not tasks:
            break
    return {name: {} for name in passes} | dict(zip(passes, results, strict=False))


def find_checked(marks: Marks, name: str) -> Callee:
    """Return the definition of a formula that the configuration names. Raises NoExplanation."""
    if callee := marks.companions.find_named(name):
        return callee
    raise NoExplanation("its definition was not found in your modules")


def add_printing_module(workspace: Workspace) -> None:
    """Add the module with the operators that reports and print marks use."""
    workspace.add_module(PRINTING_MODULE.removesuffix("====") + MARK_DEFINITIONS + "====")


def _add_states_module(probe: Search, data: dict[str, Value], definitions: Sequence[str]) -> None:
    """Give the root module a definition for each value of `data`, and let TLC explore PrecedeInit and PrecedeNext."""
    constants: dict[str, str] = {}
    lines = ["---- MODULE PrecedeLastState ----", "EXTENDS PrecedePrinting"]
    lines += [f"LOCAL INSTANCE {one}" for one in ("TLC", "Integers", "Sequences")]
    probe.workspace.add_module("\n".join([*lines, format_probe_data(data, probe, constants), *definitions, "===="]))
    add_printing_module(probe.workspace)
    extend_module(probe.workspace.modules[probe.workspace.root], "PrecedeLastState")
    configure_probe(probe.config, constants)


def _assign_state(variables: Sequence[str], index: str, prime: str = "") -> str:
    """Return the formula that gives the variables the values of `PrecedeStates[index]`."""
    return " /\\ ".join(f"{name}{prime} = PrecedeStates[{index}][{n}]" for n, name in enumerate(variables, 1))


def _define_tasks(search: Search, marks: Marks, states: Sequence[State], passes: Sequence[Pass]) -> None:
    """A task has the numbers of its pass, its state and the next, and its level. A last one only marks the end."""
    variables, first = marks.tree.variables, min((index for one in passes for index in one.indices), default=0)
    rows = tuple(tuple(state[name] for name in variables) for state in states[first:])
    tasks = [
        (number, index - first + 1, min(index - first + 2, len(rows)), index + 1)
        for number, one in enumerate(passes, 1)
        for index in one.indices
    ]
    following = "PrecedeFollowing(p_task) == {p_task + 1} \\cap DOMAIN PrecedeTasks"
    _add_states_module(search, {"States": rows, "Tasks": (*tasks, (0, 1, 1, 1))}, [following])
    step = _assign_state(variables, "PrecedeTasks[precede_task][3]", "'")
    # As a conjunct of an action, TLC would try every witness of an \E. As a condition, it stops at the first.
    branches = [
        f"PrecedeTasks[precede_task][1] = {number} /\\ PrecedeSetDetail({str(one.has_details).upper()}) /\\ "
        + (f"{one.formula} /\\ FALSE" if one.is_action else f"{step} /\\ IF {one.formula} THEN FALSE ELSE FALSE")
        for number, one in enumerate(passes, 1)
    ]
    advance = _assign_state(variables, "PrecedeTasks[precede_next][2]", "'")
    branches.append(
        f"\\E precede_next \\in PrecedeFollowing(precede_task) : precede_task' = precede_next /\\ {advance}"
    )
    choice = " \\/ ".join(f"({branch})" for branch in branches)
    begin = write_sequence(marks.write(TASK, Scope(), "precede_task"), "PrecedeSetLevel(PrecedeTasks[precede_task][4])")
    for definition in (
        "VARIABLE precede_task",
        f"PrecedeInit == precede_task = 1 /\\ {_assign_state(variables, 'PrecedeTasks[1][2]')}",
        f"PrecedeNext == {begin} /\\ ({choice})",
    ):
        search.workspace.define(definition, "the explanation")
