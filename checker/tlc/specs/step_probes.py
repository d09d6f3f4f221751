"""Asks TLC which action takes each step of a counterexample, with which arguments, and which messages it needs.

The answers give the steps their names, and the diagram its arrows. Most TLA+ specifications never remove a message, so
the states do not show who read it. A step *needs* a message if it is no longer possible once that message is taken out
of the state. Where a step could do with any of several, as with a quorum among more replies, the newest that suffice
are kept.

A *step probe* is these questions about one step. TLC answers them in numbered trials, which `probe_module` explains.

Nothing here affects the verdict. If TLC cannot repeat a step, a note says so, and the step has no details. Messages
that are never removed then get no diagram, in which they would seem to be still in transit.
"""

import re
from collections import Counter, defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import NamedTuple

from precede.checker.support.errors import EnvironmentProblem
from precede.checker.support.stop_reason import INTERRUPTED
from ..common.values import TlaParseError, Value, format_value, parse_value
from ..traces.action_names import GENERIC_NAME, Effect, find_effect, list_effects
from ..traces.message_containers import Container, find_containers
from ..traces.messages import NO_MESSAGES, find_messages
from ..traces.step_actors import SELF
from ..traces.tla_trace import Action, Locate, Member, MessageHints, StepDetails, TlaTrace
from .action_calls import ActionDefinition, NextAction, find_next_action
from .checked_formulas import BEHAVIOUR, CheckedFormulas
from .nondeterminism import list_statistics
from .probe_module import ProbeWriter, StepProbe
from .spec_errors import explain_failed_run
from .spec_tools import Search, Tools
from .syntax_tree import Node

MAX_STEPS = 300
"""Longer runs are not drawn as pictures, and so are not probed."""
MAX_CANDIDATES = 100
"""Only this many of the newest messages are tried for each step."""
MAX_RUNS = 8
"""The most starts of TLC. An evaluation error ends it, and it then starts again after that trial."""
PATIENCE_SECONDS = 60
MAX_ARGUMENT = 20
"""In the name of a step, an argument of more characters is replaced by the name of its parameter."""
MAX_ALTERNATIVES = 3
PRINTED_ANSWER = re.compile(r'<<\s*"precede begins",(.*?),\s*"precede ends"\s*>>', re.DOTALL)
AS_COUNTER = r"(?:\|->|\+|==)\s*(?:Bag)?Cardinality\(\s*{0}\s*\)(?!\s*[<>=#\\*])|Cardinality\(\s*{0}\s*\)\s*\+"
"""Matches where the size of the variable {0} numbers new messages. A send then needs all old ones, but reads none."""
INCOMPARABLE = re.compile(r"Attempted to (?:check equality|compare)")

AS_IT_IS, WITHOUT_ANY, WITHOUT_FIRST = range(3)
"""The first trials of a step, by the messages that they leave out."""

Parse = Callable[[], CheckedFormulas | None]
"""Returns the parsed specification. Its first call may start Java."""


class Call(NamedTuple):
    """A call of a definition, with the calls that it made."""

    name: str
    arguments: tuple[Value, ...]
    calls: tuple[Call, ...]


@dataclass
class _Answer:
    """The `ways` to take a step, each as its outermost calls, and the trials in which it stayed `possible`."""

    ways: list[tuple[Call, ...]] = field(default_factory=list)
    possible: set[int] = field(default_factory=set)
    is_complete: bool = False


def probe_steps(tools: Tools, search: Search, parse: Parse, trace: TlaTrace, locate: Locate) -> TlaTrace:
    """Return the trace with the details of its steps, and the names of their actions."""
    try:
        trace = _probe_steps(tools, search, parse, trace, locate)
        # Two parties with a channel each way are told apart by the variables that their actions use.
        shared = [one for one in find_containers(trace) if one.is_consumed and not one.is_indexed]
        if len(shared) > 1 and not tools.stopped and (formulas := parse()):
            trace = replace(trace, action_variables=_list_action_variables(formulas, trace))
    except (KeyboardInterrupt, EnvironmentProblem, OSError) as error:
        return _omit_receipts(tools, trace, str(error) or INTERRUPTED)
    return trace


def _list_action_variables(formulas: CheckedFormulas, trace: TlaTrace) -> dict[str, list[str]]:
    """Return the variables that the definition of each action of a run mentions outside UNCHANGED."""

    def expand(node: Node) -> list[Node]:
        return [] if node.builtin == "UNCHANGED" else formulas.expand(node)

    definitions = formulas.tree.definitions
    names = sorted({action.name.partition("(")[0] for action in trace.actions} & definitions.keys())
    return {name: formulas.list_variables(*formulas.meanings(definitions[name]), expand=expand) for name in names}


def _probe_steps(tools: Tools, search: Search, parse: Parse, trace: TlaTrace, locate: Locate) -> TlaTrace:
    if not 0 < len(trace.actions) <= MAX_STEPS or trace.hints.variable == NO_MESSAGES:
        return trace
    containers = [one for one in find_containers(trace) if _may_hold_messages(one, trace)]
    formulas = parse()
    if formulas is None or set(formulas.tree.variables) != trace.states[0].keys():
        return _omit_receipts(tools, trace, tools.stopped or "precede does not know all variables of the run")
    if "level" in list_statistics(formulas, formulas.roots(*BEHAVIOUR)):
        return _omit_receipts(tools, trace, 'the steps depend on TLCGet("level")')
    action = find_next_action(formulas.tree, search.config, search.workspace)
    if action is None:
        return _omit_receipts(tools, trace, "precede did not find the next-state action")
    trace = replace(trace, actions=tuple(_leave_instance(one, action.definitions, locate) for one in trace.actions))
    # Probing takes seconds, so do without it unless there are messages, or it can improve the name of a step.
    if not (containers or any(_is_vague(one.name, action.definitions) for one in trace.actions)):
        return trace
    # A queue shows by itself who takes a message. The candidates of a step are the members of the other containers,
    # and those that it may throw away: a batch that it takes out of a queue, or a queue's only member.
    unordered = [one for one in containers if not one.is_queue and (one.is_named or one.has_compound_members)]
    # If the size of a container numbers its messages, the trials say nothing about the steps that add to it.
    numbering = {one.variable for one in unordered if search.workspace.mentions(AS_COUNTER.format(one.variable))}
    owners = {difference.member: one for one in containers for difference in one.differences}
    sole = _find_sole_members(containers, trace)
    probes = []
    for number, members in enumerate(_iter_members(unordered, len(trace.actions)), 1):
        name = trace.actions[number - 1].name.partition("(")[0]
        batches = [member for one in containers for member in one.batches.get(number, ())]
        candidates = [*members, *batches, *sole[number]][-MAX_CANDIDATES:]
        namesakes = [one for one in action.definitions if one.rpartition("!")[2] == name]
        probes.append(StepProbe(number, name if namesakes == [name] else "", candidates))
    answers, failure = _run_probes(tools, ProbeWriter(search, trace, action, owners), probes)
    # A path is the chain of calls from Next to the action that names the step; there is one for each way.
    actions = list(trace.actions)
    details = {}
    for probe in probes:
        answer = answers.get(probe.number)
        if answer and answer.ways:
            paths = _list_paths(answer, actions[probe.number - 1], action)
            needed = None if _sends_to_any(unordered, numbering, probe.number) else _list_needed(probe, answer)
            tried = [member for member in sole[probe.number] if member in probe.candidates]
            # A queue's only member is thrown away unread (cleared) if the step is possible without it.
            cleared: tuple[Member, ...] = ()
            if needed is not None:
                cleared = tuple(member for member in tried if member not in needed)
            # Ways that differ only in their arguments count as one action.
            names = tuple(dict.fromkeys(_list_names(path) for path in paths if path))
            arguments = tuple(_list_common_arguments(paths, action.definitions)) if paths else ()
            details[probe.number] = StepDetails(names, arguments, needed, cleared)
            actions[probe.number - 1] = _name_step(actions[probe.number - 1], paths, action.definitions, locate)
    trace = replace(trace, actions=tuple(actions), details=details)
    unanswered = [
        probe.number for probe in probes if probe.number not in details or not answers[probe.number].is_complete
    ]
    if not unanswered:
        return trace
    cause = failure or f"a further run of TLC could not take step {unanswered[0]} again"
    if not _has_lasting_messages(trace):
        tools.note_omission("some steps have only TLC's name, and no inferred receipts", cause)
    return _omit_receipts(tools, trace, cause)


def _has_lasting_messages(trace: TlaTrace) -> bool:
    """Return whether the run's diagram has messages that are never removed, whose receipts only the probes show."""
    messages = find_messages(trace)
    lasting = {container.name for container in find_containers(trace) if not container.is_consumed}
    return messages is not None and not lasting.isdisjoint(messages.variables)


def _omit_receipts(tools: Tools, trace: TlaTrace, cause: str) -> TlaTrace:
    """Return a trace that could not be probed. It has no diagram if that would call read messages unread."""
    if not _has_lasting_messages(trace):
        return trace
    tools.note_omission("there is no diagram, since it is unknown which messages were read", cause)
    return replace(trace, hints=MessageHints(NO_MESSAGES))


def _is_vague(label: str, definitions: Mapping[str, ActionDefinition]) -> bool:
    """Return whether TLC's name for a step lacks its arguments, or is that of a choice among actions."""
    name, parenthesis, _ = label.partition("(")
    if GENERIC_NAME.fullmatch(name):
        return len(definitions) > 1
    one = definitions.get(name.rpartition("!")[2])
    return one is not None and (bool(one.parameters and not parenthesis) or (one.is_choice and not one.is_action))


def _leave_instance(labelled: Action, definitions: Mapping[str, ActionDefinition], locate: Locate) -> Action:
    """Return a step such as `I!Send` with the line of Send. TLC gives that of the INSTANCE."""
    instance, _, name = labelled.name.partition("(")[0].rpartition("!")
    namesakes = [one for key, one in definitions.items() if key.rpartition("!")[2] == name]
    if not instance or len(namesakes) != 1:
        return labelled
    span = namesakes[0].body.span
    return labelled._replace(location=locate(span.module, span.line))


def _find_sole_members(containers: Sequence[Container], trace: TlaTrace) -> dict[int, list[Member]]:
    """Return, by step, the members whose removal empties a queue, unless the step is named like a receipt."""
    sole = defaultdict(list)
    for queue in (one for one in containers if one.is_queue):
        for removal in (one for one in queue.differences if one.change < 0 and one.step not in queue.batches):
            step, member = removal.step, removal.member
            left = sum(one.change for one in queue.differences if one.step <= step and one.member.keys == member.keys)
            if not left and list_effects(trace, step) != {Effect.RECEIPT}:
                sole[step].append(member)
    return sole


def _may_hold_messages(container: Container, trace: TlaTrace) -> bool:
    """Follow the user's --messages, or else guess.

    A container qualifies if it is named like a channel. Unless it is named like a log (`is_store`), it also does if it
    holds records or tuples, or is one queue for each process, from which members leave.
    """
    if trace.hints.variable:
        return bool({container.variable, container.name} & set(trace.hints.variable.replace(" ", "").split(",")))
    is_inbox = container.is_indexed and container.is_queue and container.is_consumed
    return container.is_named or (not container.is_store and (container.has_compound_members or is_inbox))


def _sends_to_any(containers: Sequence[Container], variables: set[str], step: int) -> bool:
    """Return whether a step adds a member to one of these variables."""
    additions = (one for container in containers for one in container.differences if one.change > 0)
    return any(one.step == step and one.member.variable in variables for one in additions)


def _iter_members(containers: Sequence[Container], steps: int) -> Iterator[list[Member]]:
    """Yield the members of the containers before each step, the oldest first."""
    differences = sorted((one for container in containers for one in container.differences), key=lambda one: one.step)
    counts = Counter[Member]()
    for step in range(steps):
        for difference in differences:
            if difference.step == step:
                counts[difference.member] += difference.change
        yield list(+counts)


def _run_probes(tools: Tools, writer: ProbeWriter, probes: Sequence[StepProbe]) -> tuple[dict[int, _Answer], str]:
    """Return the answers by step, and why the last run that failed did so, or "".

    A trial that TLC cannot evaluate counts as one in which the step is impossible.
    """
    answers: dict[int, _Answer] = {}
    failure = tools.stopped or ""
    pending, deadline = list(probes), tools.seconds + PATIENCE_SECONDS
    for _ in range(MAX_RUNS):
        if not pending or tools.stopped or tools.seconds >= deadline:
            break
        search = writer.build_search(pending)
        process = tools.run_tlc(search, patience=deadline - tools.seconds)
        failure = failure if process.finished else explain_failed_run(process, search.workspace)
        last_trial = _read_answers("\n".join(process.output.printed), answers)
        if process.finished or process.stopped or last_trial is None:
            break
        # An evaluation error has ended TLC in this trial. Go on from its step, and avoid the error.
        step, trial = last_trial
        pending = [probe for probe in pending if probe.number >= step]
        # TLC cannot compare values of different types, but it can compare their texts.
        if not writer.compares_texts and any(map(INCOMPARABLE.search, process.output.errors)):
            writer.compares_texts = True
        elif trial == AS_IT_IS:
            del answers[pending.pop(0).number]
        else:
            for probe in pending if trial == WITHOUT_ANY else pending[:1]:  # that trial only saves time
                probe.skipped.add(trial)
    return answers, failure


def _read_answers(printed: str, answers: dict[int, _Answer]) -> tuple[int, int] | None:
    """Add what TLC printed to the answers. Return the step and the number of the last trial that it began."""
    step = trial = 0
    for answer_text in PRINTED_ANSWER.findall(printed):
        try:
            words = parse_value(f"<<{answer_text}>>")
        except TlaParseError:  # an argument that TLC does not enumerate
            continue
        match words:
            case ("trial", int(step), int(trial)) if trial == AS_IT_IS:
                answers[step] = _Answer()
            case ("calls", tuple(entries)) if step in answers:
                answers[step].ways.append(_nest_calls(entries))
            case ("possible",) if step in answers:
                answers[step].possible.add(trial)
            case ("done",) if step in answers:
                answers[step].is_complete = True
    return (step, trial) if step else None


def _nest_calls(entries: Sequence[tuple[Value, ...]]) -> tuple[Call, ...]:
    """Turn <<name>> at the start of each call and <<name, arguments>> at its end into a tree.

    A definition that TLC evaluated as a mere condition, and found false, has a start without an end.
    """
    # A stack of the calls that have begun: the name of each, and the calls that have ended inside it.
    names, levels = [""], [list[Call]()]
    for name, *arguments in entries:
        if not arguments:
            names.append(name)
            levels.append([])
        elif name in names[1:]:
            start = len(names) - 1 - names[::-1].index(name)
            inner = tuple(call for level in levels[start:] for call in level)
            del names[start:], levels[start:]
            levels[-1].append(Call(name, arguments[0], inner))
    return tuple(call for level in levels for call in level)


def _list_needed(probe: StepProbe, answer: _Answer) -> tuple[Member, ...] | None:
    """Return the messages without which the step was impossible; None if not all trials were made."""
    if not answer.is_complete:
        return None
    if WITHOUT_ANY in answer.possible:
        return ()
    return tuple(member for trial, member in enumerate(probe.candidates, WITHOUT_FIRST) if trial not in answer.possible)


def _list_paths(answer: _Answer, labelled: Action, action: NextAction) -> list[list[Call]]:
    """Return the path of each way that agrees with TLC's name for a step.

    There is none if that action cannot report its calls, as under ENABLED. Then TLC's name stands.
    """
    name = labelled.name.partition("(")[0].rpartition("!")[2]
    ways = [way for way in answer.ways if name not in action.names or _find_call(way, name)]
    return [_follow_choices(way, name, action.definitions) for way in ways]


def _follow_choices(calls: Sequence[Call], label: str, definitions: Mapping[str, ActionDefinition]) -> list[Call]:
    """Return the chain of calls from the outermost one to the action after which the step is to be named.

    It leads to `label`, TLC's own name for the step, and then on while a definition only chooses among others. So it
    never reaches a helper such as Send, whose caller assigns variables.
    """
    path = _find_call(calls, label) or list(calls[:1])
    # TLC sees through Prepare(b) == Send(...), but the outer name says more. That of a PlusCal process does not.
    while path[1:]:
        outer = definitions[path[-2].name]
        if outer.parameters in ([], [SELF]) or outer.is_choice:
            break
        path.pop()
    while path:
        definition = definitions[path[-1].name]
        is_next = len(path) == 1 or GENERIC_NAME.fullmatch(definition.name.rpartition("!")[2])
        chosen = [call for call in path[-1].calls if call.name in definition.choices]
        if not chosen or (definition.is_action and not is_next):
            break
        # Of `Outer == Inner /\ UNCHANGED x`, the outer name says more, unless only the inner one tells of a receipt.
        effects = [find_effect((call.name,)) for call in (path[-1], chosen[0])]
        is_wrapper = definition.has_unchanged and not definition.is_action
        if not definition.is_choice and not (is_wrapper and effects == [Effect.OTHER, Effect.RECEIPT]):
            break
        path.append(chosen[0])
    return path


def _find_call(calls: Sequence[Call], name: str) -> list[Call]:
    for call in calls:
        if call.name.rpartition("!")[2] == name:
            return [call]
        if inner := _find_call(call.calls, name):
            return [call, *inner]
    return []


def _list_names(path: Sequence[Call]) -> tuple[str, ...]:
    return tuple(call.name for call in path)


def _list_common_arguments(
    paths: Sequence[Sequence[Call]], definitions: Mapping[str, ActionDefinition]
) -> list[tuple[str, Value]]:
    """Return the arguments on which all ways to take a step agree, those of the innermost call first."""
    arguments_by_path = []
    for path in paths:
        pairs: list[tuple[str, Value]] = []
        for call in reversed(path):
            # A definition without parameters has an argument only if it is a single PlusCal process: its identifier.
            parameters = definitions[call.name].parameters or [SELF]
            pairs += zip(parameters, call.arguments, strict=False)
        arguments_by_path.append(pairs)
    first, *others = arguments_by_path
    common = list(dict.fromkeys(first))
    for other in others:
        common = [pair for pair in common if pair in other]
    return common


def _name_step(
    labelled: Action, paths: Sequence[Sequence[Call]], definitions: Mapping[str, ActionDefinition], locate: Locate
) -> Action:
    """Name a step after its action, with the short arguments; if several actions explain it, after all of them."""
    names = list(dict.fromkeys(path[-1].name for path in paths if path))
    if not names or not all(paths):
        return labelled
    if len(names) > 1:
        more = " or ..." if names[MAX_ALTERNATIVES:] else ""
        return labelled._replace(name=" or ".join(names[:MAX_ALTERNATIVES]) + more)
    definition = definitions[names[0]]
    # Of two parameters with one name, that of the innermost call comes last, and so stays.
    values = dict(reversed(_list_common_arguments(paths, definitions)))
    texts = {parameter: format_value(value) for parameter, value in values.items()}
    short = {parameter: text for parameter, text in texts.items() if len(text) <= MAX_ARGUMENT}
    shown = [short.get(name, name) for name in definition.parameters]
    arguments = f"({', '.join(shown)})" if shown else ""
    name = labelled.name.partition("(")[0]
    if name == definition.name or name.endswith(f"!{definition.name}"):
        return labelled._replace(name=name + arguments)
    span = definition.body.span
    return Action(definition.name + arguments, locate(span.module, span.line))
