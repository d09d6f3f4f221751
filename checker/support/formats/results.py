"""The JSON formats of `precede check` (`RESULT`, `SEEK`), `precede trace shrink`, `precede demo` and `precede list`."""

from typing import Literal, NotRequired

from .common import (
    BOUNDS_FIELDS,
    DIGEST_FIELD,
    MODEL_FIELDS,
    POSSIBLE_FIELDS,
    REPLICA_BOUNDS_FIELDS,
    RESTRICTION_FIELDS,
    SENDING_FIELDS,
    TLC_COMPARISON_FIELDS,
    CheckVerdict,
    Fields,
    Format,
    nest_fields,
)
from .json_schema import Added

RESULT = Format(
    "precede-result",
    1,
    {
        "engine": (str, "what was explored: states, histories, replicas, or spark (states, by `precede explore`)"),
        "search": (str, "bfs, dfs or random; closure for the engine histories"),
        "complete": (bool, "whether the whole bound was explored"),
        "stopped": (str | None, "what stopped the search; null when it is complete"),
        "completed": (
            Added[dict | None],
            "after a limit or Ctrl-C, the largest smaller bound that was explored in full; else null",
        ),
        "completed.sends": (int, "its sends; the bounds that are not listed here are those of `bounds`"),
        "completed.processes": (NotRequired[int], "its replicas; absent except for replicas"),
        "completed.jumps": (NotRequired[int], "its jumps of clocks; absent except for replicas"),
        "completed.verdict": (CheckVerdict, "the verdict within it"),
        "completed.properties": (dict, "by name"),
        "completed.properties.*": (CheckVerdict, "the verdict on the property within it"),
        "completed.warnings": (list[str], "the warnings on these verdicts, a string for each"),
        "completed.read_states": (NotRequired[int], "as `read_states`; absent if no variables were read"),
        "auto_stopped": (Added[str | None], "with `--sends auto`, why no larger bound was completed; else null"),
        "beyond": (Added[dict | None], "the runs of a model or a program beyond the bound; null if none was sampled"),
        "beyond.samples": (list, "one for each size and kind of run"),
        "beyond.samples[].processes": (int, "its processes"),
        "beyond.samples[].sends": (int, "the most sends of a run"),
        "beyond.samples[].backlog": (Added[int], "the most messages of one sender that one process awaited"),
        "beyond.samples[].runs": (int, "the runs that were taken"),
        "beyond.samples[].hops": (Added[int | None], "always null; up to 0.15, the hops of runs that were chains"),
        "beyond.samples[].stopped": (str | None, "why some run has no verdict, unless for lack of work; or null"),
        "beyond.declared": (Added[dict[str, int]], "the most `processes` and `sends`, if the class declares them"),
        "beyond.unreached": (
            Added[list[int]],
            "the numbers of the model, up to 2**53, that exceed the sends of all runs",
        ),
        "beyond.unsampled": (Added[list[str]], "the properties of which no run had an instance"),
        "beyond.failure": (dict | None, "the run that decides the `verdict` violated, or null"),
        "beyond.failure.property": (str, "the property that it violates"),
        "beyond.failure.explanation": (str, "what is wrong at its end"),
        "beyond.failure.processes": (int, "its processes"),
        "beyond.failure.sends": (int, "its sends"),
        "beyond.failure.trace_length": (int, "the steps of its trace"),
        "beyond.failure.steps": (Added[int], "its steps; more than those of the trace if that is an excerpt"),
        "beyond.failure.plan": (Added[list[str]], "its phases in words, if it is long"),
        "beyond.failure.command": (str, "the command, or else the Python call, that finds it again"),
        "violations": (NotRequired[list], "the worst first; absent except after a random search of replicas"),
        "violations[].label": (str, "as in the name of its trace: 2 for the second, 2.2 for a variant of that"),
        "violations[].kind": (str, "divergence, wrong result or exception"),
        "violations[].property": (str, "the property that it violates"),
        "violations[].description": (str, "what goes wrong, and what that takes"),
        "known": (
            NotRequired[dict[str, str]],
            "for each file of `--known`: still fails, no longer fails, fails differently or not checked; absent "
            "like `violations`",
        ),
        "model": (str, "the model as it was named"),
        "program": (
            Added[str | None],
            'the command of `--program`, where the model is called "program" or "replica"; for the model '
            '"replica-class" the class; else null',
        ),
        "readings": (dict[str, str], "the letter of every reading of the model"),
        "settings": (Added[list[str]], "the parameters of the model that were set, one string each, such as K=5"),
        "digest": (Added[str | None], DIGEST_FIELD),
        **BOUNDS_FIELDS,
        **REPLICA_BOUNDS_FIELDS,
        "channel": (str, "as in the bounds"),
        "scenario": (str | None, "the name of the scenario, or null"),
        "verdict": (CheckVerdict, "holds, violated or incomplete; a violation beats incomplete"),
        "exit_code": (int, "the exit code of `precede check`"),
        "shortest": (bool, "whether no run within the bound shows a violation in fewer steps than its counterexample"),
        "properties": (dict, "by name"),
        "properties.*.verdict": (CheckVerdict, "holds, violated, incomplete or not applicable"),
        "properties.*.trace_length": (int | None, "steps of the counterexample, or null"),
        "properties.*.counts": (
            dict[str, int | None],
            "how often each kind of case occurred; null unless all were counted",
        ),
        "properties.*.explanation": (str | None, "what is wrong at the end of the counterexample, or null"),
        "properties.*.note": (str | None, "a remark, or null"),
        "properties.*.evaluated": (
            Added[int | None],
            "instances on which it was evaluated, such as packets; null if not counted",
        ),
        "properties.*.skipped": (Added[int], "0; up to 0.15, the signals that a property of packets has skipped"),
        "distinct_states": (int | None, "global states"),
        "transitions": (int | None, "steps between them"),
        "depth": (int | None, "steps to the farthest state"),
        "local_states": (int | None, "distinct pairs of process state and causal past"),
        "packets": (int | None, "distinct packets that were in transit"),
        "judged": (
            Added[dict | None],
            "how many cases were checked; the counts are lower with light pasts; null if not counted",
        ),
        "judged.sends": (int, "distinct messages with the causal past of their senders"),
        "judged.deliveries": (int, "distinct pairs of such a message and a process that delivers it"),
        "judged.steps": (int, "distinct process states, each with its causal past, to which a step led"),
        "order": (Added[str], "what the model orders: causal, or semantic (only messages that depend on each other)"),
        "pairs": (int | None, "compatible pairs of a local state and a packet; null where states were explored"),
        "pasts": (str | None, "how much the pasts of histories remember: light, settled or full; else null"),
        "symmetry": (
            Added[str | None],
            "with symmetry reduction: established (from the source), verified (on every call) or assumed (tested on "
            "some); else null",
        ),
        "read_states": (
            Added[int | None],
            "if the verdict assumes that a Python program has no state outside the variables that precede read, the "
            "number of states in which it read them; else null, as always with `--black-box`",
        ),
        "orbits": (int | None, "with symmetry, the number of states up to a renaming of processes; else null"),
        "reduced": (
            Added[bool],
            "whether states, transitions and depth are those of a search with partial-order reduction",
        ),
        "omission_probability": (
            float | None,
            "with fingerprints, an upper bound on the chance of a missed state; else null",
        ),
        "seconds": (float, "time of the search"),
        "peak_memory_bytes": (int, "peak memory of the whole process"),
        "check_defaults": (
            Added[list[str]],
            'the settings and readings that precede chose so that the model\'s steps run, such as "--set K=3"',
        ),
        "unexecuted_steps": (
            Added[list[str] | None],
            "the labels of the steps that no explored run executed, or null when they were not counted",
        ),
        "labels": (list | None, "the labelled statements of the model, or null when they were not counted"),
        "labels[].label": (str, "the label"),
        "labels[].fired": (int, "distinct calls that executed the statement, 0 where no run is found to do so"),
        "labels[].changed": (
            int | None,
            "executions that changed the variable it rewrites; null where it rewrites none",
        ),
        "labels[].waited": (int | None, "calls in which it made a packet wait; null if it is no wait condition"),
        "notes": (list[str], "remarks"),
        "departures": (
            Added[list[str]],
            "a sentence for each selected reading that repairs or omits what the source prints",
        ),
        **SENDING_FIELDS,
        **POSSIBLE_FIELDS,
        **RESTRICTION_FIELDS,
    },
)

DEMO = Format(
    "precede-demo",
    1,
    {
        "checked": (list, f"the {RESULT.name} of each explored algorithm"),
        **nest_fields("checked[]", RESULT.list_all_fields()),
        "broken": (dict, f"the {RESULT.name} of the broken reading"),
        **nest_fields("broken", RESULT.list_all_fields()),
        **TLC_COMPARISON_FIELDS,
    },
)

LIST = Format(
    "precede-list",
    1,
    {
        "models": (list, "the models"),
        "models[].name": (str, "its name on the command line"),
        "models[].title": (str, "its title"),
        "models[].variant_of": (Added[str | None], "the built-in algorithm of which it is a variant, or null"),
        "models[].source": (str, "the paper"),
        "models[].status": (
            str,
            "how it is known: read in full, found or reconstructed; empty when the model does not say",
        ),
        "models[].assumes": (str, "what the algorithm assumes"),
        "models[].load": (str, "the widest load it is for: unicast, multicast or broadcast"),
        "models[].channel": (str, "the weakest channel it is made for"),
        "models[].size": (str, "the size of its control information"),
        "models[].checked": (list[str], "the properties that are checked unless others are named"),
        "models[].default_sends": (Added[int], "the sends of `precede check` unless an option sets the bound"),
        "models[].parameters": (dict, "by name, for --set"),
        "models[].parameters.*.description": (str, "what it means"),
        "models[].parameters.*.default": (
            int | list[list[int]],
            "its value unless it is set: an integer, or sets of processes as lists",
        ),
        "models[].check_defaults": (
            Added[list[str]],
            'the options that a check adds in place of the defaults of the class, such as "--set K=3"',
        ),
        "models[].claims": (dict, "the claims of its paper that --property can check, by id"),
        "models[].claims.*": (str, "what is claimed"),
        "models[].readings": (dict, "by id"),
        "models[].readings.*.question": (str, "what the paper leaves open"),
        "models[].readings.*.default": (str, "the letter of the default"),
        "models[].readings.*.variants": (dict[str, str], "what each letter means"),
        "properties": (list[str], "the names of the built-in properties"),
    },
)


def _run_size_fields(prefix: str) -> Fields:
    return {
        f"{prefix}.processes": (int, "processes"),
        f"{prefix}.sends": (int, "sends"),
        f"{prefix}.steps": (int, "the number of steps, sends included"),
        f"{prefix}.destinations": (int, "destinations of all sends together"),
    }


SHRUNK = Format(
    "precede-shrink",
    1,
    {
        **MODEL_FIELDS,
        "property": (str, "the property that the run violates"),
        "explanation": (str, "why, at the end of the smaller run"),
        "before": (dict, "the run of the trace, up to its first violation"),
        **_run_size_fields("before"),
        "after": (dict, "the smaller run"),
        **_run_size_fields("after"),
        "tried": (int, "runs that were executed"),
        "proved": (dict, "for each measure, whether exploration showed that no violating run is smaller"),
        "proved.processes": (bool, "fewer processes and no more sends"),
        "proved.sends": (bool, "as many processes and fewer sends"),
        "proved.steps": (bool, "as many processes and sends and fewer steps"),
        "reasons": (dict | None, "why that could not be shown, or null"),
        "reasons.processes": (str | None, "of processes"),
        "reasons.sends": (str | None, "of sends"),
        "reasons.steps": (str | None, "of steps"),
        "verdict": (
            Literal["proved smallest", "locally minimal", "stopped early"],
            "proved smallest, locally minimal or stopped early",
        ),
        "stopped": (str | None, "what stopped it, or null"),
        "seconds": (float, "in all"),
        "exit_code": (int, "0, or 3 where it was stopped early"),
    },
)

SEEK = Format(
    "precede-seek",
    1,
    {
        **MODEL_FIELDS,
        **BOUNDS_FIELDS,
        "seed": (int, "selects the runs"),
        "runs": (int, "runs that were done"),
        "steps": (int, "steps of all of them"),
        "sends": (Added[int], "messages sent in them; where there are none, nothing was checked"),
        "deliveries": (
            Added[int],
            "messages delivered in them; where there are none, no order of deliveries was checked",
        ),
        "kept": (NotRequired[int], "only up to 0.15: the runs that were kept, to be changed and run again"),
        "properties": (dict, "by name"),
        "properties.*.verdict": (
            Literal["violated", "incomplete"],
            "violated, or incomplete: nothing was found, which is no proof",
        ),
        "properties.*.run": (int | None, "the number of the first run that violates it, from 1; null without one"),
        "properties.*.seconds": (float | None, "time from the start of the search to that run"),
        "properties.*.found_length": (int | None, "steps of that run up to the violation"),
        "properties.*.trace_length": (int | None, "steps of that run after shrinking"),
        **nest_fields("properties.*", BOUNDS_FIELDS),
        "properties.*.bounds": (dict | None, "the bound that the shrunk run stays within"),
        "properties.*.explanation": (str | None, "what is wrong at its end"),
        "properties.*.evaluated": (
            Added[int],
            "instances on which it was evaluated, such as packets, in all runs together",
        ),
        "properties.*.skipped": (
            Added[int],
            "0; up to 0.15, the signals that a property of packets has skipped",
        ),
        "verdict": (Literal["violated", "incomplete"], "violated or incomplete"),
        "stopped": (str | None, "what ended the search before every property was violated, or null"),
        "seconds": (float, "time of the search, without shrinking"),
        "exit_code": (int, "12; 11 where only Delivery is violated; 3 where nothing is"),
        "warnings": (Added[list[str]], "empty; up to 0.15, a repeated delivery if Integrity was not checked"),
        **POSSIBLE_FIELDS,
        **RESTRICTION_FIELDS,
    },
)
