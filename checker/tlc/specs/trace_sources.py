"""Adds to a counterexample what only the user's files can tell: their text, and the processes of an algorithm."""

import re
from dataclasses import replace

from ..common.values import Function, list_pairs, natural_order
from ..traces.action_names import GENERIC_NAME, name_action
from ..traces.findings import Finding, split_place
from ..traces.message_addresses import name_of
from ..traces.step_actors import SELF
from ..traces.tla_trace import MAX_SOURCE_LINES, MAX_TEXT, Action, TlaTrace
from .workspace import Workspace

LABEL = re.compile(r" \(label (\w+)\)$")
NAMED_STEP = re.compile(r"(?<=in step )(?P<step>\d+), `(?P<name>[^`(]*)[^`]*`")


def add_sources(trace: TlaTrace, workspace: Workspace) -> TlaTrace:
    """Return the trace with the files that it cites, and with its processes if its steps are those of PlusCal."""
    places = [one.location for one in trace.actions] + [one.location for one in trace.reason]
    places += [trace.failure.location] if trace.failure else []
    places += [place for step in trace.executed.values() for place in step]
    places += [one.location for findings in trace.conditions.values() for one in findings]
    cited = {split_place(place)[0] for place in places}
    sources = {}
    for module in workspace.modules.values():
        if module.path.name in cited or str(module.path) in cited:
            lines = re.split(r"\r\n?|\n", module.original)[:MAX_SOURCE_LINES]
            sources[module.path.name] = [line[:MAX_TEXT] for line in lines]
    is_algorithm = any(" (label " in action.location for action in trace.actions)
    processes = _list_processes(trace) if is_algorithm else ()
    actions = tuple(_omit_label(_move_to_label(action, workspace)) for action in trace.actions)
    reason = tuple(_rename_steps(one, trace) for one in trace.reason)
    why = tuple(_rename_steps(one, trace) for one in trace.why)
    return replace(trace, sources=sources, processes=processes, actions=actions, reason=reason, why=why)


def _move_to_label(action: Action, workspace: Workspace) -> Action:
    """Return a step of PlusCal with the line of its label, and any other step as it is."""
    (file, line), label = split_place(action.location), LABEL.search(action.location)
    for module in workspace.modules.values():
        if module.algorithm and module.path.name == file and line:
            start = module.algorithm.find_step_start(line, label[1] if label else "")
            return action._replace(location=action.location.replace(f"{file}:{line}", f"{file}:{start}", 1))
    return action


def _rename_steps(finding: Finding, trace: TlaTrace) -> Finding:
    """Call a step in an explanation as the list of steps does, unless only the explanation knows its action."""

    def rename(found: re.Match[str]) -> str:
        step = int(found["step"])
        if not 0 < step <= len(trace.actions):  # the text is in a string of the specification
            return found[0]
        listed = name_action(trace, step)
        is_vaguer = GENERIC_NAME.fullmatch(listed) and not GENERIC_NAME.fullmatch(found["name"])
        return found[0] if is_vaguer or listed == found["name"] else f"{step}, `{trace.actions[step - 1].name}`"

    return finding._replace(outcome=NAMED_STEP.sub(rename, finding.outcome))


def _list_processes(trace: TlaTrace) -> tuple[str, ...]:
    """The translation has no `pc` if each process is one loop with one label. Then only those that move are known."""
    counters = trace.states[0].get("pc")
    values = [key for key, _ in (counters.pairs if isinstance(counters, Function) else list_pairs(counters))]
    values += [value for details in trace.details.values() for name, value in details.arguments if name == SELF]
    return tuple(sorted({name_of(value)[:MAX_TEXT] for value in values}, key=natural_order))


def _omit_label(action: Action) -> Action:
    """Most steps are named after their labels already."""
    return action._replace(location=action.location.removesuffix(f" (label {action.name.partition('(')[0]})"))
