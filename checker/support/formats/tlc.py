"""The schemas of the JSON results of cross-checks with the model checker TLC: of one model, one trace, or many runs.

Each maps the path of a field to its description. The *manifest* lists the project's TLC runs with their expected
results. A *reading* is an interpretation of an ambiguous step of a paper, selected by a letter.
"""

from __future__ import annotations

from .common import TLC_COMPARISON_FIELDS, Format

TLC = Format(
    "precede-tlc",
    1,
    {
        "agree": "whether all figures that can be compared are equal, and the sets of states if they were compared",
        **TLC_COMPARISON_FIELDS,
        "state_sets": "null, or the comparison of the two sets of states; with symmetry, TLC's states are taken in "
        "all renamings",
        "state_sets.common": "states in both",
        "state_sets.only_precede": "states that only precede found",
        "state_sets.only_tlc": "states that only TLC found",
        "state_sets.orbits": "the states up to the names of processes; null without symmetry",
        "state_sets.kept": "the states that TLC kept; null without symmetry",
        "state_sets.run_precede": "the steps of a shortest run to a state that only precede found, or null",
        "state_sets.run_tlc": "the same for a state that only TLC found; steps that the Python model cannot take are "
        "names of actions",
        "states_left_out": "why the sets of states were not compared though it was asked for; null otherwise",
        "executed": "whether the violation shows when the Python model replays TLC's steps: there, gone or not "
        "judged; null unless a simulation or a trace was requested",
        "precede": "the result of precede, a precede-result; null with a simulation",
        "tlc": "the result of TLC; the fields that it shares with a result mean the same",
        "tlc.engine": "tlc",
        "tlc.version": "the version of TLC as it names itself",
        "tlc.workers": "its worker threads",
        "tlc.complete": "whether the whole bound was explored",
        "tlc.stopped": "what stopped it, or null",
        "tlc.model": "the model",
        "tlc.readings": "the letter of every reading of the model",
        "tlc.bounds": "as in a result",
        "tlc.channel": "as in the bounds",
        "tlc.verdict": "holds, violated or incomplete",
        "tlc.exit_code": "the exit code for the verdict",
        "tlc.invariants": "the invariants that were checked",
        "tlc.temporal": "the temporal formulas that were checked",
        "tlc.symmetry": "whether states that differ in the names of processes only were taken for one",
        "tlc.simulation": "the random walks instead of a search of everything, or null",
        "tlc.simulation.walks": "how many",
        "tlc.simulation.depth": "the most steps of one walk",
        "tlc.simulation.seed": "the seed that selects them",
        "tlc.violated_invariant": "the first that failed, or null",
        "tlc.violated_formula": "the temporal formula that failed, or null",
        "tlc.violated_property": "the property that it checks, or null",
        "tlc.trace_length": "steps of the counterexample, or null",
        "tlc.loop": "null, or the number of steps before the part of the run that repeats for ever",
        "tlc.distinct_states": "global states",
        "tlc.transitions": "states generated less the initial one",
        "tlc.depth": "TLC's depth less one: steps to the farthest state",
        "tlc.queue": "states that were left unexpanded",
        "tlc.coverage": "the actions of the specification, or null if they were not counted",
        "tlc.coverage[].action": "its name",
        "tlc.coverage[].taken": "how often it was taken; null under fairness, where TLC evaluates actions more often",
        "tlc.coverage[].states": "how many states it was the first to reach; null with a simulation",
        "tlc.coverage[].never": "whether it was never taken",
        "tlc.seconds": "time of the whole Java process",
    },
)

VIOLATION_FIELDS = {
    "violation": "what TLC found, or null",
    "violation.kind": "invariant, deadlock, assertion, step, liveness, postcondition, assumption or error",
    "violation.name": "the violated formula, or the message of an assertion or error; may be empty",
    "violation.location": "the file and line of an assertion, assumption or error; may be empty",
    "loop": "null, or the number of steps before those that repeat for ever; if none follows, the run stutters",
}

TLC_SPEC = Format(
    "precede-tlc-spec",
    1,
    {
        "spec": "the file of the specification",
        "config": "the file of the configuration, or null",
        "jar": "the tla2tools.jar that ran",
        "tlc": "its version and the day of its build",
        "workers": "TLC's worker threads",
        "invariants": "the invariants that were checked",
        "properties": "the temporal properties that were checked",
        "constraints": "the state and action constraints that bound the search",
        "checks_deadlock": "whether a state without a successor is a violation",
        "simulation": "the random walks instead of a search of everything, or null",
        "simulation.walks": "how many",
        "simulation.depth": "the most states of one walk",
        "simulation.seed": "the seed that selects them",
        "verdict": "holds, violated, incomplete, or error if TLC could not evaluate an expression",
        "exit_code": "the exit code of the command",
        "complete": "whether all states were explored",
        "stopped": "why the verdict is incomplete, or null",
        "evaluated": "for each formula, the states or steps on which it could have failed; empty unless TLC finished",
        **VIOLATION_FIELDS,
        "trace_length": "steps of the counterexample, or null",
        "distinct_states": "as TLC last reported them, or null",
        "generated_states": "states with repetitions, the initial ones included, or null",
        "transitions": "generated states less the initial ones, or null",
        "depth": "TLC's depth: the states of a shortest run to the farthest one, or null",
        "queue": "states that were left unexpanded, or null",
        "coverage": "the actions of the specification, or null if they were not counted",
        "coverage[].action": "its name",
        "coverage[].taken": "how often it was taken, or evaluated for a fairness condition",
        "coverage[].states": "how many states it was the first to reach; null with a simulation",
        "coverage[].never": "whether it was never taken",
        "printed": "the first 1,000 lines from Print and PrintT",
        "warnings": "the notes under the result, a string for each",
        "seconds": "time of the whole Java process",
    },
)

TLA_TRACE = Format(
    "precede-tla-trace",
    1,
    {
        "module": "the name of the specification",
        "source": "the tool that found the run",
        **VIOLATION_FIELDS,
        "messages": "where the messages are",
        "messages.variable": "as --messages gave it, or null to guess",
        "messages.sender": "as --sender gave it, or null to guess",
        "messages.receiver": "as --receiver gave it, or null to guess",
        "initial": "the value of each variable, as a string in TLA+ notation",
        "steps": "the steps; a lasso ends with the one that closes it",
        "steps[].action": "the name of the action, with its arguments if TLC gave them; may be empty",
        "steps[].location": "its file and line; may be empty",
        "steps[].changed": "the new value of each variable that changed, as a string in TLA+ notation",
    },
)

VALIDATION = Format(
    "precede-validation",
    1,
    {
        "model": "the model of the trace",
        "steps": "the number of steps of the trace",
        "refused": "the first step that the specification does not allow, 0 for the initial state; null if none",
        "stopped": "what stopped TLC, or null",
        "explanation": "all of this in a sentence",
        "tlc": "the version of TLC as it names itself",
        "seconds": "time of the whole Java process",
        "exit_code": "0 allowed, 1 not allowed, 3 stopped",
    },
)

RUNS = Format(
    "precede-tlc-runs",
    1,
    {
        "agree": "whether all figures are those of the manifest and those of precede",
        "runs": "the runs, in the order of the manifest",
        "runs[].name": "the name of the run, which is that of its .cfg file",
        "runs[].model": "the model",
        "runs[].expected": "the verdict that the manifest has",
        "runs[].verdict": "that of TLC",
        "runs[].violated": "the property that TLC found violated, or null",
        "runs[].trace_length": "steps of the counterexample, or null",
        "runs[].distinct_states": "global states, or null",
        "runs[].transitions": "states generated less the initial one, or null",
        "runs[].depth": "steps to the farthest state, or null",
        "runs[].seconds": "time of the whole Java process",
        "runs[].differences": "where the manifest, TLC and precede differ, one string each",
        "runs[].tlc": "the version of TLC as it names itself",
    },
)
