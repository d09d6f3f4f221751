r"""Writes the TLA+ with which TLC takes the steps of a counterexample again, for `step_probes`.

A counterexample shows states, but not which definitions took a step, or which messages the step read. To find out, a
step is tried again from its state with some messages taken away. If it then fails, it needed them. The
*candidate messages* are the messages in that state, and one such attempt is a *trial*. A step has these:

    0       the state as it is: print the calls of each way to take the step
    1       without any of the candidates: if the step is still possible, it needs none
    k + 1   without candidate k, and without those that earlier trials found needless

All trials are made in one run of TLC, as one chain of states; the added variable `precede_probe` has the step and the
trial. In each, TLC evaluates the user's Next, compares every successor with the counterexample's next state, prints
what it finds, and then moves on. Added names begin with Precede or p_, to avoid those of the user.

The user's definitions are rewritten to record their calls in a register. TLC tries the disjuncts of an action depth
first, each with all that follows it. So `push \/ (pop /\ FALSE)` keeps the register equal to the calls on the current
branch.
"""

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from ..common.config_file import KEYWORDS, ConfigFile
from ..common.values import Process, Symbol, Value, format_value, map_leaves, record
from ..traces.message_containers import Container
from ..traces.tla_trace import Member, TlaTrace
from .action_calls import ActionDefinition, NextAction
from .spec_tools import Search
from .syntax_tree import rewrite_nodes
from .workspace import HEADER, STRING, Module

MAX_WAYS = 16
"""The most ways to take one step that are printed."""
CALLS_MODULE = r"""---- MODULE PrecedeCalls ----
LOCAL INSTANCE TLC
LOCAL INSTANCE Sequences
PrecedePush(entry) == \E calls \in {TLCGet(1)} : TLCSet(1, Append(calls, entry)) \/ (TLCSet(1, calls) /\ FALSE)
PrecedeEnter(name) == name \in TLCGet(2) /\ PrecedePush(<<name>>)
===="""
"""The operators with which a rewritten definition records its start (PrecedeEnter), and its end with its arguments."""
STEPS_MODULE = r"""---- MODULE PrecedeSteps ----
LOCAL INSTANCE TLC
LOCAL INSTANCE Sequences
LOCAL INSTANCE Integers
LOCAL INSTANCE FiniteSets
$DATA
\* Registers: 1 the calls so far, 2 the definitions that may be entered, 3 the ways found, 4 the definitions in them.
PrecedeSay(words) == PrintT(<<"precede begins">> \o words \o <<"precede ends">>)
RECURSIVE PrecedeWithout(_, _, _), PrecedeText(_)
PrecedeWithout(value, members, depth) ==
  IF members = {} THEN value ELSE
  LET one == PrecedeMembers[CHOOSE i \in members : TRUE]
      gone == {PrecedeMembers[i].p_value : i \in members}
      At(key) == {i \in members : PrecedeMembers[i].p_keys[depth] = key}
  IN TLCEval(CASE Len(one.p_keys) >= depth ->
                    [k \in DOMAIN value |-> PrecedeWithout(value[k], TLCEval(At(k)), depth + 1)]
               [] OTHER -> CASE one.p_kind = "p_set" -> value \ gone
                             [] one.p_kind = "p_queue" -> SelectSeq(value, LAMBDA m : m \notin gone)
                             [] one.p_kind = "p_bag" -> [m \in DOMAIN value \ gone |-> value[m]]
                             [] OTHER -> [m \in DOMAIN value |-> IF m \in gone THEN 0 ELSE value[m]])
\* A text that does not depend on the order of fields. Unlike values, texts can be compared whatever their types.
PrecedeText(value) ==
  LET first == SubSeq(ToString(value), 1, 1)
  IN CASE first \in {"<", "[", "("} ->
            "f" \o ToString({PrecedeText(k) \o ":" \o PrecedeText(value[k]) : k \in DOMAIN value})
       [] first = "{" -> ToString({PrecedeText(m) : m \in value})
       [] OTHER -> ToString(value)
PrecedeSame(a, b) == IF PrecedeByText THEN \A i \in DOMAIN b : PrecedeText(a[i]) = PrecedeText(b[i]) ELSE a = b
PrecedeAbsent(probe) ==
  LET members == PrecedeSteps[probe.p_step].p_members
  IN CASE probe.p_trial = 0 -> {}
       [] probe.p_trial = 1 -> {members[k] : k \in DOMAIN members}
       [] OTHER -> probe.p_needless \cup {members[probe.p_trial - 1]}
PrecedeFirst(step) == [p_step |-> step, p_trial |-> 0, p_needless |-> {}]
PrecedeBefore(probe) ==
  PrecedeWithout(PrecedeStates[PrecedeSteps[probe.p_step].p_number], TLCEval(PrecedeAbsent(probe)), 1)
PrecedeBegin(probe) ==
  /\ PrecedeSay(<<"trial", PrecedeSteps[probe.p_step].p_number, probe.p_trial>>)
  /\ TLCSet(1, <<>>) /\ TLCSet(3, {})
  /\ IF probe.p_trial = 0 THEN TLCSet(2, PrecedeNames) /\ TLCSet(4, {}) ELSE TLCSet(2, TLCGet(4))
PrecedeNote(probe, state) ==
  \E step \in {PrecedeSteps[probe.p_step]}, calls \in {TLCGet(1)}, absent \in {PrecedeAbsent(probe)} :
  \E names \in {{calls[i][1] : i \in DOMAIN calls}} :
    /\ Cardinality(TLCGet(3)) < (IF probe.p_trial = 0 THEN $MAX_WAYS ELSE 1)
    /\ step.p_names \subseteq names
    /\ PrecedeSame(PrecedeWithout(state, absent, 1), PrecedeWithout(PrecedeStates[step.p_number + 1], absent, 1))
    /\ ToString(calls) \notin TLCGet(3)
    /\ TLCSet(3, TLCEval(TLCGet(3) \cup {ToString(calls)}))
    /\ IF probe.p_trial = 0 THEN TLCSet(4, TLCEval(TLCGet(4) \cup names)) /\ PrecedeSay(<<"calls", calls>>)
                            ELSE PrecedeSay(<<"possible">>)
\* The set of the next probe, which is empty after the last.
PrecedeFollowing(probe) ==
  LET step == PrecedeSteps[probe.p_step]
      possible == TLCGet(3) # {}
      later == ((probe.p_trial + 1)..(Len(step.p_members) + 1)) \ step.p_skipped
      done == later = {} \/ step.p_members = <<>> \/ (probe.p_trial = 0 /\ ~possible) \/ (probe.p_trial = 1 /\ possible)
  IN IF ~done THEN {[probe EXCEPT !.p_trial = CHOOSE t \in later : \A u \in later : t <= u,
                                  !.p_needless = IF possible THEN TLCEval(PrecedeAbsent(probe)) ELSE @]}
     ELSE IF PrecedeSay(<<"done">>) /\ probe.p_step < Len(PrecedeSteps) THEN {PrecedeFirst(probe.p_step + 1)} ELSE {}
===="""
"""The trials. $DATA stands for the definitions of `ProbeWriter._collect_data`. The main operators are:

    PrecedeWithout     a state without some candidates
    PrecedeAbsent      the candidates that a trial takes away
    PrecedeBefore      the state from which it starts
    PrecedeBegin       resets the registers for it
    PrecedeNote        prints a successor's calls, or "possible", if it is the counterexample's next state
    PrecedeFollowing   the next trial
"""


@dataclass
class StepProbe:
    """The questions about step `number`: its action must call `name`, if one is given, and may need the `candidates`.
    The `skipped` trials ended in an evaluation error before."""

    number: int
    name: str
    candidates: Sequence[Member]
    skipped: set[int] = field(default_factory=set)


@dataclass
class ProbeWriter:
    """Builds the input for the run of TLC that makes the trials on a `trace`, which `search` has found.

    `containers` has the container that holds each candidate. With `compares_texts`, states are compared as text, since
    `=` is an error in TLC for values of different types.
    """

    search: Search
    trace: TlaTrace
    action: NextAction
    containers: Mapping[Member, Container]
    compares_texts: bool = False

    def build_search(self, probes: Sequence[StepProbe]) -> Search:
        """Return the search that answers these step probes in order."""
        search = Search(self.search.workspace.copy(), ConfigFile(self.search.config.text), is_probe=True)
        workspace, config = search.workspace, search.config
        rewrite_nodes(workspace, [(one.body, _write_recording(one)) for one in self.action.definitions.values()])
        for name, module in workspace.modules.items():
            if name == workspace.root or "PrecedeEnter" in module.text:
                extend_module(module, "PrecedeCalls, PrecedeSteps" if name == workspace.root else "PrecedeCalls")
        constants: dict[str, str] = {}
        data = format_probe_data(self._collect_data(probes), self.search, constants)
        workspace.add_module(CALLS_MODULE)
        workspace.add_module(STEPS_MODULE.replace("$MAX_WAYS", str(MAX_WAYS)).replace("$DATA", data))
        for definition in self._list_root_definitions():
            workspace.define(definition, "the counterexample")
        configure_probe(config, constants)
        return search

    def _list_root_definitions(self) -> list[str]:
        """Return the variable, the initial predicate and the next-state action to add to the user's module.

        PrecedeTry ends in FALSE: it is evaluated only for what it prints, and the next trial is the one successor.
        """
        variables = list(self.trace.states[0])

        def assign(probe: str, prime: str = "") -> str:
            values = (f"{name}{prime} = precede_state[{index}]" for index, name in enumerate(variables, 1))
            conjuncts = " /\\ ".join([f"precede_probe{prime} = {probe}", *values])
            return f"\\E precede_state \\in {{PrecedeBefore({probe})}} : {conjuncts}"

        successor = ", ".join(f"{name}'" for name in variables)
        noted = f"\\E precede_state \\in {{<<{successor}>>}} : PrecedeNote(precede_probe, precede_state)"
        following = "\\E precede_next \\in PrecedeFollowing(precede_probe) : " + assign("precede_next", prime="'")
        return [
            "VARIABLE precede_probe",
            f"PrecedeInit == {assign('PrecedeFirst(1)')}",
            f"PrecedeTry == ({self.action.text}) /\\ ({noted}) /\\ FALSE",
            f"PrecedeNext == PrecedeBegin(precede_probe) /\\ (PrecedeTry \\/ ({following}))",
        ]

    def _collect_data(self, probes: Sequence[StepProbe]) -> dict[str, Value]:
        """Return the states, the candidates and the probes, by the names of their definitions."""
        variables = list(self.trace.states[0])
        members = list(dict.fromkeys(member for probe in probes for member in probe.candidates))
        numbers = {member: number for number, member in enumerate(members, 1)}
        states = self.trace.states[: probes[-1].number + 1]
        # A state is the tuple of its values, so a member names its variable by a position, counted from 1.
        state_tuples = tuple(tuple(map(state.get, variables)) for state in states)
        member_records = tuple(
            record(
                p_keys=(variables.index(member.variable) + 1, *member.keys),
                p_value=member.value,
                p_kind=_name_kind(self.containers[member]),
            )
            for member in members
        )
        step_records = []
        for probe in probes:
            step = record(
                p_number=probe.number,
                p_names=frozenset(filter(None, [probe.name])),
                p_members=tuple(numbers[member] for member in probe.candidates),
                p_skipped=frozenset(probe.skipped),
            )
            step_records.append(step)
        return {
            "States": state_tuples,
            "Members": member_records,
            "Steps": tuple(step_records),
            "Names": frozenset(self.action.definitions),
            "ByText": self.compares_texts,
        }


def _write_recording(definition: ActionDefinition) -> str:
    """Return the template for a body that records its calls."""
    name, arguments = definition.name, ", ".join(definition.parameters) or definition.process
    escaped = arguments.replace("{", "{{").replace("}", "}}")
    return f'(PrecedeEnter("{name}") /\\ ({{}}) /\\ PrecedePush(<<"{name}", << {escaped} >>>>))'


def _name_kind(container: Container) -> str:
    if container.is_bag:
        return "p_counts" if container.has_fixed_domain else "p_bag"
    return "p_queue" if container.is_queue else "p_set"


def format_probe_data(data: Mapping[str, Value], search: Search, constants: dict[str, str]) -> str:
    """Define each value of a run as Precede<name>, for a module that the user's module extends.

    A model value is a name that only the configuration introduces, such as n1 in `Nodes = {n1}`. TLA+ text cannot
    mention it, so it is replaced by a new constant. `constants` collects these: the constant's name for each value.

    TLC orders strings as it first meets them, and CHOOSE depends on that order. It would meet those of the added module
    first, so they are computed, as Tail("#ann"). A string that is also an identifier has its rank from the parser.
    """
    code = "\n".join(module.code for module in search.workspace.modules.values())
    literals = {found[0][1:-1] for found in STRING.finditer(code)} - set(re.findall(r"\w+", STRING.sub(" ", code)))
    model_values = set(search.config.names("CONSTANT"))

    def hide(part: Value) -> Value:
        if isinstance(part, Symbol | Process) and (text := format_value(part)) in model_values:
            return Symbol(constants.setdefault(text, f"PrecedeValue{len(constants)}"))
        return Symbol(f"Tail({format_value(f'#{part}')})") if part in literals else part

    definitions = [f"Precede{name} == {format_value(map_leaves(value, hide))}" for name, value in data.items()]
    lines = [*(f"CONSTANT {constant}" for constant in constants.values()), *definitions]
    # The bundled TLC looks for PlusCal in each line, in a time that grows with the square of the line's length.
    return re.sub(rf"{STRING.pattern}|,|@@", "\\g<0>\n", "\n".join(lines))


def configure_probe(config: ConfigFile, constants: Mapping[str, str]) -> None:
    """Let TLC explore PrecedeInit and PrecedeNext, and check nothing. `constants` has one for each model value."""
    for keyword in set(KEYWORDS.values()) - {"CONSTANT"}:
        config.replace(keyword)
    for model_value, constant in constants.items():
        config.assign(constant, f"= {model_value}")
    config.replace("INIT", ["PrecedeInit"])
    config.replace("NEXT", ["PrecedeNext"])


def extend_module(module: Module, names: str) -> None:
    """Add modules to the end of a module's EXTENDS. TLC orders strings as it first meets them, so these come last."""
    header = HEADER.search(module.code)
    start = header.end() if header else 0
    extends = re.compile(r"\s*EXTENDS\s+\w+(?:\s*,\s*\w+)*").match(module.code, start)
    end, addition = (extends.end(), f", {names}") if extends else (start, f" EXTENDS {names} ")
    module.text = module.text[:end] + addition + module.text[end:]
