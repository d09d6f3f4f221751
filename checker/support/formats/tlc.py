"""The JSON formats of the commands that run TLC, the model checker of TLA+.

- `TLC` is for `precede tlc MODEL`: precede explores the Python model, TLC its specification, and the two are compared.
- `TLC_SPEC` is for `precede tlc FILE.tla`, which checks any specification.
- `WRITTEN_SPEC` is for `precede tlc MODEL --write-spec`, which only writes the specification.
- `TLA_TRACE` is the file for a run of any specification.
- `VALIDATION` says whether a specification allows a recorded run of its Python model.
- `RUNS` is for `precede tlc --all`, which repeats the runs that the manifest lists with their expected results.
"""

from typing import Literal, NotRequired

from .common import (
    BOUNDS_FIELDS,
    POSSIBLE_FIELDS,
    RESTRICTION_FIELDS,
    TLC_COMPARISON_FIELDS,
    CheckVerdict,
    Fields,
    Format,
    nest_fields,
)
from .json_schema import Added
from .results import RESULT

TLC = Format(
    "precede-tlc",
    1,
    {
        "agree": (
            bool,
            "whether all figures that can be compared are equal, and the sets of states if they were compared; "
            "false if a field or variable has no counterpart",
        ),
        **TLC_COMPARISON_FIELDS,
        "state_sets": (
            dict | None,
            "null, or the comparison of the two sets of states; with symmetry, TLC's states are taken in all renamings",
        ),
        "state_sets.sends": (Added[int], "the bound on sends of both sets; that of the counts may be larger"),
        "state_sets.common": (int, "states in both"),
        "state_sets.only_precede": (int, "states that only precede found"),
        "state_sets.only_tlc": (int, "states that only TLC found"),
        "state_sets.orbits": (int | None, "the states up to the names of processes; null without symmetry"),
        "state_sets.kept": (int | None, "the states that TLC kept; null without symmetry"),
        "state_sets.run_precede": (
            Added[list[str] | None],
            "the steps of a shortest run to a state that only precede found, or null",
        ),
        "state_sets.run_tlc": (
            Added[list[str] | None],
            "the same for a state that only TLC found; steps that the Python model cannot take are names of actions",
        ),
        "state_sets.fields_only_precede": (
            Added[list[str]],
            "the fields of the Python state or of its packets that the specification lacks, as paths with dots",
        ),
        "state_sets.fields_only_tlc": (Added[list[str]], "the variables and their fields that the Python model lacks"),
        "state_sets.fields_left_out": (
            Added[list[str]],
            "the fields that need no variable: they never change, or a built-in specification omits them on purpose",
        ),
        "first_difference": (
            Added[dict | None],
            "the first step at which the two differ; null if there is none, or it was not found",
        ),
        "first_difference.steps": (list[str], "a run that ends in it; empty if the initial states differ"),
        "first_difference.taken_by": (Literal["both", "precede", "tlc"], "who can take it: both, precede or tlc"),
        "first_difference.action": (str | None, "the specification's action; null if it takes no such step"),
        "first_difference.values": (list, "what differs after it; a side that cannot take it keeps its state"),
        "first_difference.values[].path": (str, "a part of a variable, such as clock[2][1]"),
        "first_difference.values[].precede": (str | None, "its value in Python, in TLA+ syntax; null if absent"),
        "first_difference.values[].tlc": (str | None, "its value in the specification; null if absent"),
        "first_difference.before": (
            dict[str, str],
            "for a send or receipt of only one side: the process's variables and the packet's control, by path",
        ),
        "states_left_out": (
            Added[str | None],
            "why the sets of states were not compared though it was asked for; null otherwise",
        ),
        "walks": (Added[dict | None], "the random walks after the default bound, if the Python model took them all"),
        "walks.sends": (int, "their bound on sends"),
        "walks.walks": (int, "how many"),
        "walks.steps": (int, "their steps in all"),
        "executed": (
            Literal["there", "gone", "not judged"] | None,
            "whether the violation shows when the Python model replays TLC's steps: there, gone or not "
            "judged; null unless a simulation or a trace was requested",
        ),
        "precede": (dict | None, "the result of precede, a precede-result; null with a simulation"),
        **nest_fields("precede", RESULT.list_all_fields()),
        "tlc": (dict, "the result of TLC; the fields that it shares with a result mean the same"),
        "tlc.engine": (str, "tlc"),
        "tlc.version": (str | None, "the version of TLC as it names itself"),
        "tlc.workers": (int, "its worker threads"),
        "tlc.complete": (bool, "whether the whole bound was explored"),
        "tlc.stopped": (str | None, "what stopped it, or null"),
        "tlc.caveats": (Added[list[str]], "the known defects of this TLC that a module given with --spec may meet"),
        "tlc.model": (str, "the model"),
        "tlc.readings": (dict[str, str], "the letter of every reading of the model"),
        **nest_fields("tlc", BOUNDS_FIELDS),
        "tlc.channel": (str, "as in the bounds"),
        "tlc.verdict": (CheckVerdict, "holds, violated or incomplete"),
        "tlc.exit_code": (int, "the exit code for the verdict"),
        "tlc.invariants": (list[str], "the invariants that were checked"),
        "tlc.temporal": (list[str], "the temporal formulas that were checked"),
        "tlc.symmetry": (bool, "whether states that differ in the names of processes only were taken for one"),
        "tlc.simulation": (dict | None, "the random walks instead of a search of everything, or null"),
        "tlc.simulation.walks": (int, "how many"),
        "tlc.simulation.depth": (int, "the most steps of one walk"),
        "tlc.simulation.seed": (int, "the seed that selects them"),
        "tlc.violated_invariant": (str | None, "the first that failed, or null"),
        "tlc.violated_formula": (str | None, "the temporal formula that failed, or null"),
        "tlc.violated_property": (str | None, "the property that it checks, or null"),
        "tlc.trace_length": (int | None, "steps of the counterexample, or null"),
        "tlc.loop": (int | None, "null, or the number of steps before the part of the run that repeats for ever"),
        "tlc.distinct_states": (int | None, "global states"),
        "tlc.transitions": (int | None, "states generated less the initial one"),
        "tlc.depth": (int | None, "TLC's depth less one: steps to the farthest state"),
        "tlc.queue": (int | None, "states that were left unexpanded"),
        "tlc.coverage": (list | None, "the actions of the specification, or null if they were not counted"),
        "tlc.coverage[].action": (str, "its name"),
        "tlc.coverage[].taken": (
            int | None,
            "how often it was taken; null under fairness, where TLC evaluates actions more often",
        ),
        "tlc.coverage[].states": (int | None, "how many states it was the first to reach; null with a simulation"),
        "tlc.coverage[].never": (bool, "whether it was never taken"),
        "tlc.seconds": (float, "time of the whole Java process"),
        **RESTRICTION_FIELDS,
    },
)

VIOLATION_FIELDS: Fields = {
    "violation": (dict | None, "what TLC found, or null"),
    "violation.kind": (str, "invariant, deadlock, assertion, step, liveness, postcondition, assumption or error"),
    "violation.name": (str, "the violated formula, or the message of an assertion or error; may be empty"),
    "violation.location": (str, "the file and line of an assertion, assumption or error; may be empty"),
    "loop": (
        int | None,
        "null, or the number of steps before those that repeat for ever; if none follows, the run stutters",
    ),
}

WRITTEN_SPEC = Format(
    "precede-written-spec",
    1,
    {
        "verdict": (Literal["not applicable"], "nothing was checked"),
        "exit_code": (int, "0"),
        "model": (str, "the model that was translated"),
        "spec": (str, "the file of the generated module"),
        "config": (str, "the file of its configuration"),
        "files": (list[str], "all files that were written: these two, and the modules that it extends or refines"),
        **RESTRICTION_FIELDS,
    },
)

FINDING_FIELDS = {
    "why[].depth": (int, "the indentation of the line: a deeper one explains the one before it"),
    "why[].location": (str, "the file and line of a formula; may be empty"),
    "why[].role": (str, "its role in the formula around it, such as conjunct 2 of 3; may be empty"),
    "why[].expression": (str, "the formula or subexpression, abridged; empty for a remark"),
    "why[].outcome": (str, "its value in the last state or step, and those of its quantified variables, in words"),
    "why[].step": (int | None, "the step that last changed it, 0 if none did; null if it is no part of a variable"),
}
REASON_FIELDS = {name.replace("why", "reason"): entry for name, entry in FINDING_FIELDS.items()}
CONDITION_FIELDS = {name.replace("why", "steps[].conditions"): entry for name, entry in FINDING_FIELDS.items()}
ASSIGNMENT_FIELDS = {name.replace("why", "steps[].assignments"): entry for name, entry in FINDING_FIELDS.items()}

TLC_SPEC = Format(
    "precede-tlc-spec",
    1,
    {
        "spec": (str, "the file of the specification"),
        "config": (str | None, "the file of the configuration, or null"),
        "jar": (str, "the tla2tools.jar that ran"),
        "tlc": (str, "its version and the day of its build"),
        "workers": (int, "TLC's worker threads"),
        "invariants": (list[str], "the invariants that were checked"),
        "properties": (list[str], "the temporal properties that were checked"),
        "constraints": (list[str], "the state and action constraints that bound the search"),
        "view": (Added[str | None], "the VIEW of the configuration, or null"),
        "symmetry": (Added[str | None], "the SYMMETRY of the configuration, or null"),
        "caveats": (
            Added[list[str]],
            "the clauses that qualify the verdict: on VIEW, SYMMETRY, overridden definitions and defects of TLC",
        ),
        "checks_deadlock": (bool, "whether a state without a successor is a violation"),
        "simulation": (dict | None, "the random walks instead of a search of everything, or null"),
        "simulation.walks": (int, "how many; 2**63 - 1 without a limit"),
        "simulation.depth": (int, "the most states of one walk"),
        "simulation.seed": (int, "the seed that selects them"),
        "verdict": (
            Literal["holds", "violated", "incomplete", "error"],
            "holds, violated, incomplete, or error if TLC could not evaluate an expression",
        ),
        "exit_code": (int, "the exit code of the command"),
        "complete": (bool, "whether all states were explored"),
        "stopped": (str | None, "why the verdict is incomplete, or null"),
        "evaluated": (
            Added[dict[str, int]],
            "for each formula, the states or steps on which it could have failed; empty unless TLC finished",
        ),
        **VIOLATION_FIELDS,
        "violations": (
            Added[list],
            "the first 1,000 violations that TLC reported; it goes on after one with -continue",
        ),
        "violations[].kind": (str, "as in violation"),
        "violations[].name": (str, "the violated formula, or the message of an assertion; may be empty"),
        "violations[].steps": (int, "the steps to the last state that TLC printed for it"),
        "violations[].state": (str, "that state in TLA+ notation; may be empty"),
        "violation_count": (Added[int], "how many violations TLC reported"),
        "why": (Added[list], "the lines that say why the invariant or action property is false; else empty"),
        **FINDING_FIELDS,
        "reason": (Added[list], "the short form of `why`, with the steps that led there"),
        **REASON_FIELDS,
        "trace_length": (int | None, "steps of the counterexample, or null"),
        "distinct_states": (int | None, "as TLC last reported them, or null"),
        "generated_states": (int | None, "states with repetitions, the initial ones included, or null"),
        "transitions": (int | None, "generated states less the initial ones, or null"),
        "depth": (int | None, "TLC's depth: the states of a shortest run to the farthest one, or null"),
        "queue": (int | None, "states that were left unexpanded, or null"),
        "coverage": (list | None, "the actions of the specification, or null if they were not counted"),
        "coverage[].action": (str, "its name"),
        "coverage[].taken": (int | None, "how often it was taken, or evaluated for a fairness condition"),
        "coverage[].states": (int | None, "how many states it was the first to reach; null with a simulation"),
        "coverage[].never": (bool, "whether it was never taken"),
        "printed": (list[str], "the first 1,000 lines from Print and PrintT"),
        "warnings": (list[str], "the notes under the result, a string for each"),
        "seconds": (float, "time of the whole Java process"),
        **POSSIBLE_FIELDS,
        **RESTRICTION_FIELDS,
    },
)

TLA_TRACE = Format(
    "precede-tla-trace",
    1,
    {
        "module": (str, "the name of the specification"),
        "source": (str, "the tool that found the run"),
        **VIOLATION_FIELDS,
        "why": (NotRequired[list], "the lines that say why the invariant or action property is false"),
        **FINDING_FIELDS,
        "reason": (NotRequired[list], "the short form of `why`, with the steps that led there"),
        **REASON_FIELDS,
        "sources": (NotRequired[dict[str, list[str]]], "the lines of each file that the run cites, by its name"),
        "lacks_end": (NotRequired[bool], "true if the invariant is false in a state that TLC has not printed"),
        "example": (NotRequired[str], "if the run answers `--possible`: the state predicate that is true at its end"),
        "deepest_states": (NotRequired[int], "if the run is a longest one of the search: the states at its depth"),
        "processes": (NotRequired[list[str]], "the processes of a PlusCal algorithm"),
        "action_variables": (
            NotRequired[dict[str, list[str]]],
            "for some actions, the variables that they read or change; the diagram tells parties apart by them",
        ),
        "messages": (dict, "where the messages are"),
        "messages.variable": (str | None, "as --messages gave it, or null to guess"),
        "messages.sender": (str | None, "as --sender gave it, or null to guess"),
        "messages.receiver": (str | None, "as --receiver gave it, or null to guess"),
        "initial": (dict[str, str], "the value of each variable, as a string in TLA+ notation"),
        "steps": (list, "the steps; a lasso ends with the one that closes it"),
        "steps[].action": (str, "the name of the action, with its arguments if TLC gave them; may be empty"),
        "steps[].location": (str, "its file and line; may be empty"),
        "steps[].changed": (
            dict[str, str],
            "the new value of each variable that changed, as a string in TLA+ notation",
        ),
        "steps[].executed": (NotRequired[list[str]], "the lines that ran in the step, each as file:line"),
        "steps[].conditions": (NotRequired[list], "the conditions that the step passed, with their values before it"),
        **CONDITION_FIELDS,
        "steps[].assignments": (
            NotRequired[list],
            "the conjuncts that gave values to variables, and their effect",
        ),
        **ASSIGNMENT_FIELDS,
        "steps[].details": (NotRequired[dict], "what TLC or Quint said about the step, beyond its states"),
        "steps[].details.actions": (
            list[str],
            "each action that can have taken the step, after the definitions that lead to it, separated by spaces",
        ),
        "steps[].details.arguments": (str, "a TLA+ sequence of <<parameter, value>>"),
        "steps[].details.needed": (
            str | None,
            "a TLA+ sequence of <<variable, indices, message>>: what the step is impossible without; null if unknown",
        ),
        "steps[].details.cleared": (
            NotRequired[str],
            "in the same form: the only members of sequences that the step empties without needing them",
        ),
    },
)

VALIDATION = Format(
    "precede-validation",
    1,
    {
        "model": (str, "the model of the trace"),
        "steps": (int, "the number of steps of the trace"),
        "refused": (
            int | None,
            "the first step that the specification does not allow, 0 for the initial state; null if none",
        ),
        "stopped": (str | None, "what stopped TLC, or null"),
        "explanation": (str, "all of this in a sentence"),
        "tlc": (str | None, "the version of TLC as it names itself"),
        "seconds": (float, "time of the whole Java process"),
        "exit_code": (int, "0 allowed, 1 not allowed, 3 stopped"),
    },
)

RUNS = Format(
    "precede-tlc-runs",
    1,
    {
        "agree": (bool, "whether all figures are those of the manifest and those of precede"),
        "runs": (list, "the runs, in the order of the manifest"),
        "runs[].name": (str, "the name of the run, which is that of its .cfg file"),
        "runs[].model": (str, "the model"),
        "runs[].expected": (str, "the verdict that the manifest has"),
        "runs[].verdict": (CheckVerdict, "that of TLC"),
        "runs[].violated": (str | None, "the property that TLC found violated, or null"),
        "runs[].trace_length": (int | None, "steps of the counterexample, or null"),
        "runs[].distinct_states": (int | None, "global states, or null"),
        "runs[].transitions": (int | None, "states generated less the initial one, or null"),
        "runs[].depth": (int | None, "steps to the farthest state, or null"),
        "runs[].seconds": (float, "time of the whole Java process"),
        "runs[].differences": (list[str], "where the manifest, TLC and precede differ, one string each"),
        "runs[].tlc": (str | None, "the version of TLC as it names itself"),
    },
)
