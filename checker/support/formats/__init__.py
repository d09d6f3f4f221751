"""The schema of every JSON format that precede writes: its name, its version, and a description of each field.

Each document is one JSON object that starts with `format` and `version`. A field is named by its path: `steps[].label`
is the field `label` of every entry of the list `steps`, and `properties.*.note` the field `note` of every value in
`properties`. Adding a field keeps the version; removing one, or changing its meaning, raises it. Traces of older
versions can still be read.

A *reading* is an interpretation of an ambiguous step of a paper, selected by a letter. A *label* is the paper's number
for a statement of the model. The engine *histories* explores process states with their causal pasts, not global states.
"""

from __future__ import annotations

from .audit import AUDIT
from .common import (
    BOUNDS_FIELDS,
    REPLICA_BOUNDS_FIELDS,
    SENDING_FIELDS,
    TLC_COMPARISON_FIELDS,
    Format,
    compared_model_fields,
    compared_quantity_fields,
    difference_fields,
    size_fields,
)
from .directed_search import SEEK, SHRUNK
from .proofs import BOUNDED, MINIMAL, PROOFS, THEOREM
from .spark_exploration import EXPLORATION, LEVEL, QUERY
from .starvation import SILENCE
from .study import SIMULATION, STUDY, STUDY_CLAIMS, STUDY_COMPARISON, THROUGHPUT
from .tlc import RUNS, TLA_TRACE, TLC, TLC_SPEC, VALIDATION
from .traces import REPLAY, TRACE
from .verdicts import VERDICTS

__all__ = [
    "ABLATION",
    "ASSUMPTIONS",
    "AUDIT",
    "BENCH",
    "BOUNDED",
    "COMPARE",
    "DEMO",
    "EXPLORATION",
    "GROWTH",
    "LEVEL",
    "LIST",
    "MINIMAL",
    "PROOFS",
    "QUERY",
    "REPLAY",
    "RESULT",
    "RUNS",
    "SEEK",
    "SHRUNK",
    "SILENCE",
    "SIMULATION",
    "SIZES",
    "STUDY",
    "STUDY_CLAIMS",
    "STUDY_COMPARISON",
    "THEOREM",
    "THROUGHPUT",
    "TLA_TRACE",
    "TLC",
    "TLC_SPEC",
    "TRACE",
    "VALIDATION",
    "VERDICTS",
    "Format",
]


RESULT = Format(
    "precede-result",
    1,
    {
        "engine": "what was explored: states, histories, replicas, or spark (states, by `precede explore`)",
        "search": "bfs, dfs or random; closure for the engine histories",
        "complete": "whether the whole bound was explored",
        "stopped": "what stopped the search; null when it is complete",
        "completed": "after a limit or Ctrl-C, the largest smaller bound that was explored in full; else null",
        "completed.sends": "its sends; the other bounds are those of `bounds`",
        "completed.verdict": "the verdict within it",
        "completed.properties": "by name",
        "completed.properties.*": "the verdict on the property within it",
        "completed.warnings": "the warnings on these verdicts, a string for each",
        "auto_stopped": "with `--sends auto`, why no larger bound was completed; else null",
        "model": "the model as it was named",
        "program": 'the command of `--program`, where the model is called "program" or "replica"; for the model '
        '"replica-class" the class; else null',
        "readings": "the letter of every reading of the model",
        "settings": "the parameters of the model that were set, one string each, such as K=5",
        "digest": "changes with the source of the model, its readings and its parameters",
        **BOUNDS_FIELDS,
        **REPLICA_BOUNDS_FIELDS,
        "channel": "as in the bounds",
        "scenario": "the name of the scenario, or null",
        "verdict": "holds, violated or incomplete; a violation beats incomplete",
        "exit_code": "the exit code of `precede check`",
        "shortest": "whether no run within the bound shows a violation in fewer steps than its counterexample",
        "properties": "by name",
        "properties.*.verdict": "holds, violated, incomplete or not applicable",
        "properties.*.trace_length": "steps of the counterexample, or null",
        "properties.*.counts": "how often each kind of case occurred; null unless all were counted",
        "properties.*.explanation": "what is wrong at the end of the counterexample, or null",
        "properties.*.note": "a remark, or null",
        "properties.*.evaluated": "instances on which it was evaluated, such as packets; null if not counted",
        "properties.*.skipped": "signals to which a property of packets could not be applied",
        "distinct_states": "global states",
        "transitions": "steps between them",
        "depth": "steps to the farthest state",
        "local_states": "distinct pairs of process state and causal past",
        "packets": "distinct packets that were in transit",
        "judged": "how many cases were checked; the counts are lower with light pasts; null if not counted",
        "judged.sends": "distinct messages with the causal past of their senders",
        "judged.deliveries": "distinct pairs of such a message and a process that delivers it",
        "judged.steps": "distinct process states, each with its causal past, to which a step led",
        "order": "what the model orders: causal, or semantic (only messages that depend on each other)",
        "pairs": "compatible pairs of a local state and a packet; null where states were explored",
        "pasts": "how much the pasts of histories remember: light, settled or full; else null",
        "symmetry": "with symmetry reduction: verified (on every call) or assumed (tested on some); else null",
        "orbits": "with symmetry, the number of states up to a renaming of processes; else null",
        "reduced": "whether states, transitions and depth are those of a search with partial-order reduction",
        "omission_probability": "with fingerprints, an upper bound on the chance of a missed state; else null",
        "seconds": "time of the search",
        "peak_memory_bytes": "peak memory of the whole process",
        "labels": "the labelled statements of the model, or null when they were not counted",
        "labels[].label": "the label",
        "labels[].fired": "distinct calls that executed the statement, 0 where no run is found to do so",
        "labels[].changed": "executions that changed the variable it rewrites; null where it rewrites none",
        "labels[].waited": "calls in which it made a packet wait; null if it is no wait condition",
        "notes": "remarks",
        "departures": "a sentence for each selected reading that repairs or omits what the source prints",
        **SENDING_FIELDS,
    },
)

DEMO = Format(
    "precede-demo",
    1,
    {
        "checked": f"the {RESULT.name} of each explored algorithm",
        "broken": f"the {RESULT.name} of the broken reading",
        **TLC_COMPARISON_FIELDS,
    },
)

LIST = Format(
    "precede-list",
    1,
    {
        "models": "the models",
        "models[].name": "its name on the command line",
        "models[].title": "its title",
        "models[].source": "the paper",
        "models[].status": "how it is known: read in full, found or reconstructed; empty when the model does not say",
        "models[].assumes": "what the algorithm assumes",
        "models[].load": "the widest load it is for: unicast, multicast or broadcast",
        "models[].channel": "the weakest channel it is made for",
        "models[].size": "the size of its control information",
        "models[].checked": "the properties that are checked unless others are named",
        "models[].default_sends": "the sends of `precede check` unless an option sets the bound",
        "models[].parameters": "by name, for --set",
        "models[].parameters.*.description": "what it means",
        "models[].parameters.*.default": "its value unless it is set: an integer, or sets of processes as lists",
        "models[].claims": "the claims of its paper that --property can check, by id",
        "models[].claims.*": "what is claimed",
        "models[].readings": "by id",
        "models[].readings.*.question": "what the paper leaves open",
        "models[].readings.*.default": "the letter of the default",
        "models[].readings.*.variants": "what each letter means",
        "properties": "the names of the built-in properties",
    },
)

BENCH = Format(
    "precede-bench",
    1,
    {
        "machine": "a description of the machine",
        **BOUNDS_FIELDS,
        "measurements": "one for each model and tool",
        "measurements[].model": "the model",
        "measurements[].tool": '"precede", "TLC -workers 2" or "SPIN 6.5.2"',
        "measurements[].distinct_states": "global states",
        "measurements[].transitions": "steps between them",
        "measurements[].seconds": "wall clock of the whole process",
        "measurements[].peak_memory_bytes": "of the whole process; null for TLC",
        "measurements[].bytes_per_state": "peak memory above that of the smallest problem; only for precede",
        "measurements[].compile_seconds": "to build SPIN's verifier, not part of its seconds; null for other tools",
        "measurements[].states_per_second": "distinct states divided by seconds",
        "timings": "one for each case of the suite and tool, and for the default engine on each measured model",
        "timings[].case": "the name of the case, or the model",
        "timings[].tool": '"precede" for its default engine, or what that is compared with',
        "timings[].verdict": 'the verdict of the check; "failed" or "skipped" if the tool gave none',
        "timings[].states": "global states, or else process states; null if not counted",
        "timings[].seconds": "wall clock of the whole process, the median of the rounds; null without a verdict",
        "timings[].peak_memory_bytes": "of the largest process; null for TLC",
        "timings[].ratio": "seconds divided by those of precede in the same round, the median; null if not compared",
        "timings[].note": "why the tool stopped, or what its time leaves out; else null",
    },
)

GROWTH = Format(
    "precede-growth",
    1,
    {
        "machine": "processor, cores, system and versions",
        "model": "the model as it was named",
        "readings": "the readings asked for",
        **BOUNDS_FIELDS,
        "rounds": "how often each row was measured; the engines take turns",
        "rows": "one for each number of sends and engine",
        "rows[].sends": "sends in the whole run, at most",
        "rows[].engine": "histories, histories by symmetry, states or tlc",
        "rows[].verdict": 'the verdict of the check; "not applicable" if the engine refuses the problem, "failed" if '
        "it gave no result",
        "rows[].objects": "process states for the engine histories, else global states; null if not counted",
        "rows[].steps": "pairs of a local state and a packet that can meet, or transitions",
        "rows[].seconds": "time of the whole process, as the median of the rounds; null without a result",
        "rows[].peak_memory_bytes": "peak memory of the whole process in any round; null if not measured",
        "rows[].note": "why the engine did not explore the whole bound; null where it did",
        "rows[].exit_code": "0, or the exit code of a check that gave no result",
        "rows[].explored": "whether the search came to the end of the bound",
    },
)

ABLATION = Format(
    "precede-ablation",
    1,
    {
        "model": "the model as it was named",
        "readings": "the letter of every reading of the model",
        **BOUNDS_FIELDS,
        "whole": "the verdicts on the model with all its steps, by property",
        "distinct_states": "global states of the model with all its steps; null when not all were explored",
        "mean_units": "mean size of the distinct packets in transit, in the paper's units; null: not measured",
        "mean_bytes": "the same in bytes",
        "labels": "one for each label of the model's own file, in the order of the source",
        "labels[].label": "the label of the step that is taken out",
        "labels[].statements": "the first line of each statement with this label",
        "labels[].needed_for": "safety, liveness, minimality, running (without it the model raises or breaks its "
        "contract), size (without it packets are larger on average), or the names of other properties; empty: nothing "
        "at this bound; null: not known",
        "labels[].properties": "by name, the verdicts without the step, except on those that the whole model violates",
        "labels[].properties.*.verdict": "holds, violated or incomplete",
        "labels[].properties.*.trace_length": "steps of the shortest counterexample, or null",
        "labels[].properties.*.trace": "the trace file that was written, or null",
        "labels[].complete": "whether everything was decided",
        "labels[].distinct_states": "global states without the step; null when not all were explored",
        "labels[].mean_units": "mean size of packets without the step; null: not measured",
        "labels[].mean_bytes": "the same in bytes",
        "labels[].together_with": "steps that do the same work, and must be removed too for all of `needed_for` to "
        "show; empty if removing this step is enough",
        "labels[].note": "why the model does not run, or what is not known, or null",
        "exit_code": "0 when everything was decided, 3 otherwise",
        "notes": "remarks",
    },
)

SIZES = Format(
    "precede-sizes",
    1,
    {
        "model": "the model as it was named",
        "readings": "the letter of every reading of the model",
        **BOUNDS_FIELDS,
        "complete": "whether the whole bound was explored",
        "stopped": "what stopped the search; null when it is complete",
        "exit_code": "0 when complete, 3 otherwise",
        "distinct_states": "global states",
        **size_fields("packets", "packets of messages"),
        **size_fields("signals", "packets of the protocol itself"),
        "largest": "a shortest run to a packet of the largest size; null without one",
        "largest.measure": "bytes, or units where the model gives no bytes",
        "largest.size": "its size",
        "largest.message": "the message that the packet carries",
        "largest.to": "its destination",
        "largest.trace_length": "steps of the run",
        "largest.steps": "the run, one string per step",
        "seconds": "time of the search",
        "notes": "remarks",
    },
)

ASSUMPTIONS = Format(
    "precede-assumptions",
    1,
    {
        "most_states": "the limit on the states of a cell; null for a replica",
        "differences": 'the cells, as "model switch", that differ from the stored table or are missing there; null '
        "without --check",
        "cells": "one for each model and switch",
        "cells[].model": "the model",
        "cells[].switch": "what is changed: unordered, fifo, fifo-delivery, self-network, self-at-send, duplicate, "
        "loss, crash or crash+restart; for a replica the channel and any fault, such as fifo+reload",
        "cells[].verdict": "holds, violated (CausalOrder or Integrity), stuck (Delivery), not applicable or incomplete",
        **{f"cells[].{name.replace('bounds', 'bound', 1)}": text for name, text in BOUNDS_FIELDS.items()},
        **{f"cells[].{name.replace('bounds', 'bound', 1)}": text for name, text in REPLICA_BOUNDS_FIELDS.items()},
        "needs": "absent except for a replica: the weakest channel with which it holds (unordered, fifo or "
        "causal), fails if none, or unknown",
        "cells[].property": "the violated property, or null; CausalOrder and Integrity go before Delivery",
        "cells[].trace_length": "steps of its counterexample, or null",
        "cells[].loop": "whether the counterexample is a run that goes on for ever",
        "cells[].note": "what else is violated or undecided, why there is no verdict, or, where all holds, the "
        "warnings about blocked senders; may be empty",
    },
)

COMPARE = Format(
    "precede-compare",
    1,
    {
        **compared_model_fields("a"),
        **compared_model_fields("b"),
        **BOUNDS_FIELDS,
        "complete": "whether all runs that both allow were explored, within the bound",
        "stopped": "what stopped the search; null when it is complete",
        "exit_code": "0 when complete, whether or not the two differ; 3 otherwise",
        "distinct_states": "global states of both side by side",
        "copies": "distinct packets of both, told apart by the past before their sends",
        "deliveries": "packets that one algorithm delivers while the other makes them wait",
        **difference_fields("deliveries"),
        **compared_quantity_fields("facts", "the facts that the copies carry", "a fact that the other lacks"),
        **compared_quantity_fields("units", "sizes of the copies, each in its paper's own unit", "the larger size"),
        **compared_quantity_fields("bytes", "sizes of the copies counted as by Jang et al.", "the larger size"),
        **compared_quantity_fields("state_facts", "the facts in the process states", "a fact that the other lacks"),
        "seconds": "time of the search",
        "notes": "remarks",
    },
)
