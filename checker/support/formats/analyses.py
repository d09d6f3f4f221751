"""The JSON formats of the commands that measure and compare: `bench`, `ablate`, `assumptions`, `compare` and others."""

from typing import Literal, NotRequired

from .common import (
    BOUNDS_FIELDS,
    MODEL_FIELDS,
    REPLICA_BOUNDS_FIELDS,
    CheckVerdict,
    Format,
    compared_model_fields,
    compared_quantity_fields,
    difference_fields,
    size_fields,
)
from .json_schema import Added

BENCH = Format(
    "precede-bench",
    1,
    {
        "machine": (dict[str, str | int | None], "a description of the machine"),
        **BOUNDS_FIELDS,
        "measurements": (list, "one for each model and tool"),
        "measurements[].model": (str, "the model"),
        "measurements[].tool": (str, '"precede", "TLC -workers 2" or "SPIN 6.5.2"'),
        "measurements[].distinct_states": (int, "global states"),
        "measurements[].transitions": (int, "steps between them"),
        "measurements[].seconds": (float, "wall clock of the whole process"),
        "measurements[].peak_memory_bytes": (int | None, "of the whole process; null for TLC"),
        "measurements[].bytes_per_state": (
            float | None,
            "peak memory above that of the smallest problem; only for precede",
        ),
        "measurements[].compile_seconds": (
            Added[float | None],
            "to build SPIN's verifier, not part of its seconds; null for other tools",
        ),
        "measurements[].states_per_second": (int, "distinct states divided by seconds"),
        "timings": (
            Added[list],
            "one for each case of the suite and tool, and for the default engine on each measured model",
        ),
        "timings[].case": (str, "the name of the case, or the model"),
        "timings[].tool": (str, '"precede" for its default engine, or what that is compared with'),
        "timings[].verdict": (
            Literal[CheckVerdict, "proved", "open", "outside the subset", "failed", "skipped"],
            'the verdict of the check or proof; "failed" or "skipped" if the tool gave none',
        ),
        "timings[].states": (int | None, "global states, or else process states; null if not counted"),
        "timings[].seconds": (
            float | None,
            "wall clock of the whole process, the median of the rounds; null without a verdict",
        ),
        "timings[].peak_memory_bytes": (int | None, "of the largest process; null for TLC"),
        "timings[].ratio": (
            float | None,
            "seconds divided by those of precede in the same round, the median; null if not compared",
        ),
        "timings[].cpu_seconds": (
            Added[float | None],
            "processor time of all the tool's processes, the median of the rounds; null for TLC and on Windows",
        ),
        "timings[].compile_cpu_seconds": (
            Added[float | None],
            "processor time to build SPIN's verifier, if the other times leave that out; else null",
        ),
        "timings[].note": (str | None, "why the tool stopped, or what its time leaves out; else null"),
    },
)

AUDIT_BENCH = Format(
    "precede-audit-bench",
    1,
    {
        "machine": (dict[str, str | int | None], "a description of the machine"),
        "case": (
            Literal["spans", "clocks", "sequence", "frequent-key", "local-events", "local-sequence", "local-parts"],
            "the kind of log that was generated and audited",
        ),
        "gzip": (Added[bool], "whether the log was a folder of gzip files"),
        "timings": (list, "one for each size and tool"),
        "timings[].tool": (str, '"precede", or "window query" for a query written by hand'),
        "timings[].size": (int, "the uncompressed bytes of spans or NDJSON, or else the number of rows"),
        "timings[].start": (float, "when the run began, in seconds since 1970"),
        "timings[].seconds": (float, "wall clock, with Spark already started"),
        "timings[].cpu_seconds": (float, "processor time of the driver and the processes that it has started"),
        "timings[].driver_memory": (int, "the peak memory of the driver's Python and Java together, in bytes"),
        "timings[].worker_memory": (int, "the peak memory of the largest Python worker, in bytes"),
        "timings[].longest_task": (float, "the seconds of the longest Spark task"),
        "timings[].shuffled": (Added[int], "the bytes that Spark's tasks wrote for shuffles, after compression"),
        "timings[].is_exact": (bool, "whether it found each planted violation once, and nothing else"),
    },
)

LIBRARY_BENCH = Format(
    "precede-library-bench",
    1,
    {
        "machine": (dict[str, str | int | None], "a description of the machine"),
        "limit": (float, "the processor seconds after which a search gave up"),
        "timings": (list, "one for each bug and tool"),
        "timings[].bug": (str, "the library, and the number of its issue or pull request"),
        "timings[].tool": (str, '"naive fuzzer", "precede: failing run" or "precede: report"'),
        "timings[].cpu_seconds": (list[float | None], "for each seed: the time to the bug; null if it was not found"),
    },
)

GROWTH = Format(
    "precede-growth",
    1,
    {
        "machine": (dict[str, str | int | None], "processor, cores, system and versions"),
        "model": (str, "the model as it was named"),
        "readings": (list[str], "the readings asked for"),
        **BOUNDS_FIELDS,
        "rounds": (int, "how often each row was measured; the engines take turns"),
        "rows": (list, "one for each number of sends and engine"),
        "rows[].sends": (int, "sends in the whole run, at most"),
        "rows[].engine": (str, "histories, histories by symmetry, states or tlc"),
        "rows[].verdict": (
            Literal[CheckVerdict, "failed"],
            'the verdict of the check; "not applicable" if the engine refuses the problem, "failed" if '
            "it gave no result",
        ),
        "rows[].objects": (
            int | None,
            "process states for the engine histories, else global states; null if not counted",
        ),
        "rows[].steps": (int | None, "pairs of a local state and a packet that can meet, or transitions"),
        "rows[].seconds": (
            float | None,
            "time of the whole process, as the median of the rounds; null without a result",
        ),
        "rows[].peak_memory_bytes": (int | None, "peak memory of the whole process in any round; null if not measured"),
        "rows[].note": (Added[str | None], "why the engine did not explore the whole bound; null where it did"),
        "rows[].exit_code": (Added[int], "0, or the exit code of a check that gave no result"),
        "rows[].explored": (Added[bool], "whether the search came to the end of the bound"),
    },
)

ABLATION = Format(
    "precede-ablation",
    1,
    {
        **MODEL_FIELDS,
        **BOUNDS_FIELDS,
        "whole": (dict[str, CheckVerdict], "the verdicts on the model with all its steps, by property"),
        "distinct_states": (
            int | None,
            "global states of the model with all its steps; null when not all were explored",
        ),
        "mean_units": (
            Added[float | None],
            "mean size of the distinct packets in transit, in the paper's units; null: not measured",
        ),
        "mean_bytes": (Added[float | None], "the same in bytes"),
        "labels": (list, "one for each label of the model's own file, in the order of the source"),
        "labels[].label": (str, "the label of the step that is taken out"),
        "labels[].statements": (list[str], "the first line of each statement with this label"),
        "labels[].needed_for": (
            list[str] | None,
            "safety, liveness, minimality, running (without it the model raises or breaks its "
            "contract), size (without it packets are larger on average), or the names of other properties; "
            "empty: nothing "
            "at this bound; null: not known",
        ),
        "labels[].properties": (
            dict,
            "by name, the verdicts without the step, except on those that the whole model violates",
        ),
        "labels[].properties.*.verdict": (CheckVerdict, "holds, violated or incomplete"),
        "labels[].properties.*.trace_length": (int | None, "steps of the shortest counterexample, or null"),
        "labels[].properties.*.trace": (str | None, "the trace file that was written, or null"),
        "labels[].complete": (bool, "whether everything was decided"),
        "labels[].distinct_states": (int | None, "global states without the step; null when not all were explored"),
        "labels[].mean_units": (Added[float | None], "mean size of packets without the step; null: not measured"),
        "labels[].mean_bytes": (Added[float | None], "the same in bytes"),
        "labels[].together_with": (
            Added[list[str]],
            "steps that do the same work, and must be removed too for all of `needed_for` to "
            "show; empty if removing this step is enough",
        ),
        "labels[].note": (str | None, "why the model does not run, or what is not known, or null"),
        "exit_code": (int, "that of a check if the model is wrong; else 0 when everything was decided, or 3"),
        "notes": (list[str], "remarks"),
    },
)

SIZES = Format(
    "precede-sizes",
    1,
    {
        **MODEL_FIELDS,
        **BOUNDS_FIELDS,
        "complete": (bool, "whether the whole bound was explored"),
        "stopped": (str | None, "what stopped the search; null when it is complete"),
        "exit_code": (int, "0 when complete, 3 otherwise"),
        "distinct_states": (int, "global states"),
        **size_fields("packets", "packets of messages"),
        **size_fields("signals", "packets of the protocol itself"),
        "largest": (dict | None, "a shortest run to a packet of the largest size; null without one"),
        "largest.measure": (str, "bytes, or units where the model gives no bytes"),
        "largest.size": (int, "its size"),
        "largest.message": (str, "the message that the packet carries"),
        "largest.to": (int, "its destination"),
        "largest.trace_length": (int, "steps of the run"),
        "largest.steps": (list[str], "the run, one string per step"),
        "seconds": (float, "time of the search"),
        "notes": (list[str], "remarks"),
    },
)

ASSUMPTIONS = Format(
    "precede-assumptions",
    1,
    {
        "most_states": (int | None, "the limit on the states of a cell; null for a replica"),
        "differences": (
            list[str] | None,
            'the cells, as "model switch", that differ from the stored table or are missing there; null '
            "without --check",
        ),
        "cells": (list, "one for each model and switch"),
        "cells[].model": (str, "the model"),
        "cells[].switch": (
            str,
            "what is changed: unordered, fifo, fifo-delivery, self-network, self-at-send, duplicate, "
            "loss, crash or crash+restart; for a replica the channel and any fault, such as fifo+reload",
        ),
        "cells[].verdict": (
            Literal[CheckVerdict, "stuck"],
            "holds, violated (CausalOrder, Integrity or SendProgress), stuck (Delivery), not applicable or incomplete",
        ),
        **{
            path.replace("bounds", "cells[].bound", 1): declaration
            for path, declaration in (BOUNDS_FIELDS | REPLICA_BOUNDS_FIELDS).items()
        },
        "needs": (
            NotRequired[Literal["unordered", "fifo", "causal", "fails", "unknown"]],
            "absent except for a replica: the weakest channel with which it holds (unordered, fifo or "
            "causal), fails if none, or unknown",
        ),
        "cells[].property": (
            str | None,
            "the violated property, or null; CausalOrder and Integrity go before Delivery",
        ),
        "cells[].trace_length": (int | None, "steps of its counterexample, or null"),
        "cells[].loop": (bool, "whether the counterexample is a run that goes on for ever"),
        "cells[].note": (str, "what else is violated or undecided, or why there is no verdict; may be empty"),
        "cells[].beyond": (Added[bool], "whether only a sampled run beyond the bound violates it; `note` has its size"),
        "cells[].warning": (NotRequired[str], "only in releases up to 0.15: that a sender can be blocked"),
    },
)

COMPARE = Format(
    "precede-compare",
    1,
    {
        **compared_model_fields("a"),
        **compared_model_fields("b"),
        **{
            f"{side}.refutation": (Added[str | None], "if no delivery differs: how a sampled run of it fails; or null")
            for side in "ab"
        },
        **BOUNDS_FIELDS,
        "complete": (bool, "whether all runs that both allow were explored, within the bound"),
        "stopped": (str | None, "what stopped the search; null when it is complete"),
        "exit_code": (int, "0 when complete, whether or not the two differ; 3 otherwise"),
        "distinct_states": (int | None, "global states of both side by side"),
        "copies": (int, "distinct packets of both, told apart by the past before their sends"),
        "deliveries": (dict, "packets that one algorithm delivers while the other makes them wait"),
        **difference_fields("deliveries"),
        **compared_quantity_fields("facts", "the facts that the copies carry", "a fact that the other lacks"),
        **compared_quantity_fields("units", "sizes of the copies, each in its paper's own unit", "the larger size"),
        **compared_quantity_fields("bytes", "sizes of the copies counted as by Jang et al.", "the larger size"),
        **compared_quantity_fields("state_facts", "the facts in the process states", "a fact that the other lacks"),
        "seconds": (float, "time of the search"),
        "notes": (list[str], "remarks"),
    },
)


SILENCE = Format(
    "precede-silence",
    1,
    {
        **MODEL_FIELDS,
        **BOUNDS_FIELDS,
        "verdict": (
            Literal["holds", "violated", "incomplete"],
            "holds if every silence within the bound ends, even if it grows; else violated or incomplete",
        ),
        "complete": (bool, "whether the whole bound was explored; if not, the rounds are lower bounds"),
        "stopped": (str | None, "what stopped the search; null when it is complete"),
        "exit_code": (int, "11 or 13 if a silence need never end, else 3 if the search was stopped, else 0"),
        "rounds": (
            list[int | None],
            "the longest silence with at most 0, 1, ... further sends of the others; null means for ever",
        ),
        "process": (int | None, "the silent process in the run of `steps`; null if no process is ever silent"),
        "begins": (int, "the number of steps before that process wants to send"),
        "steps": (list[str], "a run with the longest silence, one string per step"),
        "states": (int, "states visited; one that occurs in several rounds counts in each"),
        "seconds": (float, "time of the search"),
    },
)
