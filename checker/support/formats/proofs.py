"""The JSON formats of the commands that use the solver Z3.

- `PROOFS` is for `prove CLAIM`, which checks the written proofs of the papers' statements. A *verification condition*
  is one formula that Z3 must prove; a *witness* shows that assumptions can be met, or that a claim is false.
- `BOUNDED` is for `check --engine z3`, which searches all runs of a fixed length.
- `MINIMAL_HEADER` says which parts of any model's header are needed.
- `MINIMAL` is for `precede minimal`. It compares the *facts* ("process d must still get message m") that a model keeps
  with the smallest set that prevents violations in every continuation of the run. That set depends only on the *past*:
  the sends that have influenced a state or a *copy*, which is a message to one destination. The Propagation Constraints
  are Kshemkalyani and Singhal's definition of that set.
- `THEOREM` is for `prove MODEL`, which guesses an invariant and proves it. Guesses that are not inductive are *lost*.
  *Long runs* are random runs of hundreds of messages that test the result. A *direct* model has no buffers, relays or
  control messages (*signals*).

Each entry maps the path of a field to its type and description. In a path, `[]` stands for every item of a list, and
`*` for every value of a map. `Added` marks a field that earlier releases lack. A *reading* is an interpretation of an
ambiguous step in an algorithm's paper, and a letter names it.
"""

from __future__ import annotations

from typing import Literal

from .common import BOUNDS_FIELDS, SENDING_FIELDS, CheckVerdict, Fields, Format, nest_fields
from .json_schema import Added

PROOFS = Format(
    "precede-proofs",
    1,
    {
        "seeds": (int, "with how many seeds of the solver each verification condition was decided"),
        "claims": (list, "the claims, one object each"),
        "claims[].id": (str, "the id, such as C-KS-T4"),
        "claims[].source": (str, "the paper and the place in it"),
        "claims[].statement": (str, "what it says"),
        "claims[].formula": (str | None, "what is proved, where the statement does not say it as it is; or null"),
        "claims[].verdict": (Literal["proved", "refuted", "open"], "proved, refuted (false as printed) or open"),
        "claims[].repaired": (str | None, "for a refuted claim, the statement that is proved instead, or null"),
        "claims[].assumptions": (list[str], "what is assumed, one string each"),
        "claims[].on_paper": (list[str], "the names of the arguments that are not mechanised"),
        "claims[].conditions": (int, "how many verification conditions were decided"),
        "claims[].evaluated": (Added[int], "how many of them bear on the verdict: for a refutation, those to refute"),
        "claims[].unproved": (
            list[str],
            "the names of those that are not proved, of conditions of a refutation that are not "
            "refuted with every seed, and of witnesses without a model",
        ),
        "claims[].witness": (str | None, "the path of the trace that refutes it, or null"),
        "claims[].seconds": (float, "solver time, without conditions that were decided earlier in the same run"),
    },
)

BOUNDED = Format(
    "precede-bounded",
    1,
    {
        "model": (str, "the model as it was named"),
        "readings": (dict[str, str], "the letter of every reading of the model"),
        "settings": (dict[str, int | list[list[int]]], "the parameters that were set, by name"),
        **BOUNDS_FIELDS,
        "steps": (int, "steps of a run, at most"),
        "complete": (bool, "whether every property was decided for all runs of so many steps, or violated"),
        "stopped": (str | None, "what stopped the search; null when it is complete"),
        "verdict": (CheckVerdict, "holds, violated or incomplete; a violation beats incomplete"),
        "exit_code": (int, "that of `precede bounded`"),
        "properties": (dict, "by name"),
        "properties.*.verdict": (CheckVerdict, "holds, violated or incomplete"),
        "properties.*.trace_length": (int | None, "steps of the shortest counterexample, or null"),
        "properties.*.holds_up_to": (int, "steps of the longest runs for which it was shown to hold"),
        "properties.*.explanation": (str | None, "what is wrong at the end of the counterexample, or null"),
        "properties.*.evaluated": (
            Added[int],
            "runs shown by Z3 in which it could have failed; it looks for one, so 0 or 1",
        ),
        "properties.*.note": (Added[str | None], "why nothing was checked, or null"),
        "properties.*.seconds": (float, "time of the solver queries for it"),
        "seconds": (float, "time of the whole search"),
    },
)

_MINIMAL_COUNT_FIELDS: Fields = {
    "count": (int, "how many distinct ones there are, told apart by their pasts"),
    "decided": (int, "how many of them were examined"),
    "facts": (int, "facts of their smallest sets: each has a continuation that ends against causal order without it"),
    "indistinguishable": (int, "facts without which no algorithm at all that sees only the others does what is right"),
}

MINIMAL = Format(
    "precede-minimal",
    1,
    {
        "model": (str, "the model as it was named"),
        "readings": (dict[str, str], "the letter of every reading of the model"),
        "settings": (dict[str, str], "the parameters that were set, by name"),
        **BOUNDS_FIELDS,
        "more_sends": (int, "sends of a continuation, at most"),
        "complete": (bool, "whether all states and copies at the bound were examined"),
        "stopped": (str | None, "why not; null when they were"),
        "verdict": (
            Literal["holds", "violated", "incomplete"],
            "holds, violated or incomplete; a violation beats incomplete",
        ),
        "exit_code": (int, "that of `precede minimal`"),
        "evaluated": (
            Added[int],
            "the examined states and copies with a message in their past, which could have had a wrong fact",
        ),
        "pasts": (int, "distinct pasts, up to the names of the processes"),
        "pasts_decided": (int, "how many of them were examined"),
        "disordered": (int, "states and copies whose past is itself against causal order, which are left out"),
        "states": (dict, "process states"),
        **nest_fields("states", _MINIMAL_COUNT_FIELDS),
        "copies": (dict, "copies of messages in transit"),
        **nest_fields("copies", _MINIMAL_COUNT_FIELDS),
        "sizes": (
            dict[str, int],
            "how many states and copies have a smallest set of so many facts, by the number of facts",
        ),
        "continuations": (
            dict[str, int],
            "how many of the shortest continuations have so many steps, by the number of steps",
        ),
        "not_unique": (int, "states and copies with another smallest set"),
        "not_required": (int, "states and copies whose smallest set is not what the Propagation Constraints require"),
        "missing": (dict, "states and copies in which the model lacks a fact of the smallest set"),
        "missing.count": (int, "how many"),
        "missing.explanation": (str | None, "one with the smallest past, and what goes wrong; or null"),
        "redundant": (dict, "states and copies in which the model has a fact that is not in the smallest set"),
        "redundant.count": (int, "how many"),
        "redundant.explanation": (str | None, "one with the smallest past; or null"),
        "questions": (int, "continuations that Z3 was asked for"),
        "seconds": (float, "time of the whole command"),
    },
)

_FAILURE_FIELDS: Fields = {
    "property": (str, "the violated property; NoFailure for an error, and size if the rest of the header grows"),
    "explanation": (str, "what goes wrong"),
    "steps": (list[str], "the steps of the run; empty if there is none, or it is too long"),
    "shortest": (bool, "whether no run with as many processes and sends, or within the bound, violates it sooner"),
}
_HEADER_SIZE_FIELDS: Fields = {"mean": (float, "the mean over the packets"), "most": (int, "the maximum")}

MINIMAL_HEADER = Format(
    "precede-minimal-header",
    1,
    {
        "model": (str, "the model as it was named"),
        "readings": (dict[str, str], "the letter of every reading of the model"),
        "settings": (dict[str, str], "the parameters that were set, by name"),
        **BOUNDS_FIELDS,
        "verdict": (
            Literal["holds", "violated", "incomplete"],
            "holds if no part can go; violated if one can, or the model is wrong; or incomplete",
        ),
        "exit_code": (int, "that of `precede minimal`"),
        "complete": (bool, "whether the analysis was finished and decided every part"),
        "stopped": (str | None, "why not; or null"),
        "evaluated": (int, "the sampled packets and signals from which the parts were inferred"),
        "parts": (list, "first the parts that can go together, then the others"),
        "parts[].path": (str, "where it stands in the header, such as control[j][j]"),
        "parts[].name": (str | None, "for an item of a plain tuple, its name in the model's code; or null"),
        "parts[].need": (
            Literal["never needed", "not needed within the bound", "needed", "keeps the rest small", "undecided"],
            "never needed (proved), not needed within the bound, needed, keeps the rest small, or undecided",
        ),
        "parts[].repeats": (str | None, "an expression that it equalled in all samples; or null"),
        "parts[].read_as": (str | None, "the constants that replace it; null if they are 0, None or empty"),
        "parts[].once_gone": (list[str], "the paths of other parts that are missing too in its failure"),
        "parts[].failure": (dict | None, "what goes wrong without it; null if it can go"),
        **nest_fields("parts[].failure", _FAILURE_FIELDS),
        "tested": (list[str], "the properties that hold within the bound without all parts that can go"),
        "evidence": (list[str], "the runs beyond the bound in which they were tested too"),
        "proved": (list[str], "the properties that are proved without the parts that are never needed"),
        "hypotheses": (list[str], "what that proof assumes"),
        "why_unproved": (str | None, "why the proof without all parts that can go has failed; or null"),
        "distance": (dict | None, "the headers beside those of the optimal algorithm; null if not measured"),
        "distance.packets": (int, "distinct pairs of a packet and its causal past"),
        "distance.complete": (bool, "whether these are all within the bound"),
        "distance.carried": (dict, "entries of a header: non-zero counters, members of collections, and single fields"),
        **nest_fields("distance.carried", _HEADER_SIZE_FIELDS),
        "distance.reduced": (dict, "the same without the parts that can go"),
        **nest_fields("distance.reduced", _HEADER_SIZE_FIELDS),
        "distance.required": (dict, "the facts that causal order requires on the packet"),
        **nest_fields("distance.required", _HEADER_SIZE_FIELDS),
        "distance.excess": (dict | None, "a packet with the most entries beyond its facts; null if none has any"),
        "distance.excess.to": (int, "its receiver"),
        "distance.excess.entries": (int, "its entries"),
        "distance.excess.facts": (int, "its required facts"),
        "distance.excess.steps": (list[str], "a shortest run that transmits it"),
        "needless_wait": (dict | None, "a run in which a message waits longer than causal order requires; or null"),
        **nest_fields("needless_wait", _FAILURE_FIELDS),
        "delays_sends": (bool, "whether the model refuses a send in some state"),
        "fault": (dict | None, "a run in which the model is wrong with its whole header; or null"),
        **nest_fields("fault", _FAILURE_FIELDS),
        "seconds": (float, "time of the whole command"),
    },
)

THEOREM = Format(
    "precede-theorem",
    1,
    {
        "model": (str, "the model as it was named"),
        "readings": (dict[str, str], "the letter of every reading of the model"),
        "settings": (dict[str, int | list[list[int]]], "the parameters that were set, by name"),
        **BOUNDS_FIELDS,
        "verdict": (
            Literal["proved", "violated", "open", "outside the subset"],
            "proved, violated, open or outside the subset; a proof is about any number of processes and sends",
        ),
        "exit_code": (int, "that of `precede prove`"),
        "stopped": (str | None, "what ended the attempt early, or null"),
        **SENDING_FIELDS,
        "properties": (dict, "by name"),
        "properties.*.verdict": (Literal["proved", "violated", "open"], "proved, violated or open"),
        "properties.*.reason": (str | None, "why no proof was found, or null"),
        "properties.*.evaluated": (
            Added[int],
            "instances that could have violated it, within the bounds and in the long runs",
        ),
        "properties.*.skipped": (Added[int], "signals in those runs that a property of packets was not applied to"),
        "invariant": (list, "the conjuncts on which the proved properties rest"),
        "invariant[].about": (
            str,
            "state (every process state), control (every copy), signal or system (every global state)",
        ),
        "invariant[].text": (str, "the conjunct in words"),
        "formulas": (Added[dict | None], "with --formulas, the invariant of the proved properties; otherwise null"),
        "formulas.conjuncts": (list, "those of `invariant`, and the lemmas that the theory adds"),
        "formulas.conjuncts[].about": (str, "state (a process i), control or signal (a packet m), system or lemma"),
        "formulas.conjuncts[].text": (str, "the conjunct in words"),
        "formulas.conjuncts[].formula": (str, "the conjunct as a formula, in the model's names"),
        "formulas.conjuncts[].latex": (str, "that formula for LaTeX's math mode"),
        "formulas.definitions": (dict[str, str], "the meaning of each function that is no variable of the model"),
        "formulas.notes": (list[str], "the conventions of the notation"),
        "formulas.removed": (int | None, "how many conjuncts were not needed; null if the reduction did not finish"),
        "formulas.latex": (str, "the formulas, definitions and notes as a LaTeX fragment that needs amsmath"),
        "failure": (Added[dict | None], "where the induction for the first open property fails, or null"),
        "failure.step": (str, "the method or loop"),
        "failure.file": (str, "its file"),
        "failure.line": (int, "the line of the statement concerned, or else the first line of the step"),
        "failure.text": (str, "what could not be shown"),
        "failure.state": (list[str], "lines that describe a small state in which that is false; it may be unreachable"),
        "remedy": (Added[dict | None], "what to do about an open result; null otherwise, or if the attempt stopped"),
        "remedy.kind": (Literal["search", "invariant", "rewrite", "effort"], "search, invariant, rewrite or effort"),
        "remedy.text": (str, "the advice in words"),
        "remedy.command": (str | None, "for a search, the command"),
        "remedy.code": (str | None, "for an invariant, the Python source of hints with which a proof has succeeded"),
        "remedy.hints": (list[str], "the names of the functions in `code`"),
        "remedy.variable": (str | None, "the variable concerned, or null"),
        "remedy.file": (str | None, "the file of the statement concerned, or null"),
        "remedy.line": (int | None, "its line"),
        "lost": (list, "the candidates that were dropped, in this order"),
        "lost[].text": (str, "the conjunct in words"),
        "lost[].step": (str, "the method that was not shown to preserve it: start, send, receive, signal or internal"),
        "lost[].file": (str | None, "the file of that method"),
        "lost[].line": (int | None, "its first line"),
        "outside": (dict | None, "the code that cannot be translated into formulas, or null"),
        "outside.file": (str | None, "its file"),
        "outside.line": (int | None, "its line"),
        "outside.what": (str, "the unsupported construct"),
        "outside.instead": (str, "what to write instead"),
        "obstacles": (Added[list], "all unsupported code that was found; the first is `outside`"),
        "obstacles[].file": (str | None, "its file"),
        "obstacles[].line": (int | None, "its line"),
        "obstacles[].what": (str, "the unsupported construct"),
        "obstacles[].instead": (str, "what to write instead"),
        "obstacles[].curable": (bool, "false if no rewrite of the algorithm will be translated"),
        "trace_length": (int | None, "steps of the counterexample, or null"),
        "explanation": (str | None, "what is wrong at the end of the counterexample, or null"),
        "on_paper": (
            list[str],
            "all that Z3 is not asked for: the arguments that are not mechanised, and the hypotheses",
        ),
        "hypotheses": (
            Added[list[str]],
            "what the theorem assumes about a run besides its load and channels, one string each",
        ),
        "long_runs": (Added[dict | None], "the concrete runs that tested the properties, proved or open; or null"),
        "long_runs.runs": (list, "the runs; after the violation of an open property, its run is repeated without it"),
        "long_runs.runs[].workload": (str, "stream, random traffic, backlog, dialogue or crashes"),
        "long_runs.runs[].processes": (int, "the number of processes"),
        "long_runs.runs[].messages": (int, "how many messages were sent"),
        "long_runs.runs[].steps": (int, "how many steps were taken"),
        "long_runs.runs[].backlog": (int, "the most packets in transit on one channel"),
        "long_runs.runs[].stopped": (str | None, "why the run is shorter than planned, or null"),
        "long_runs.runs[].violated": (Added[str | None], "the property whose violation ends the run, or null"),
        "long_runs.runs[].crashes": (Added[int], "how many processes crashed"),
        "long_runs.evaluated": (Added[dict[str, int]], "for each property, the instances that could have violated it"),
        "long_runs.constants_beyond": (
            list[int],
            "integer constants of the code that no run's number of messages exceeds",
        ),
        "long_runs.sampled": (list[str], "the properties that read the past, and so were checked only at some steps"),
        "long_runs.never_ran": (list, "the lines of the model that no long run executed, by file"),
        "long_runs.never_ran[].file": (str, "the source file"),
        "long_runs.never_ran[].lines": (list[int], "the line numbers"),
        "seeds": (int, "with how many seeds of the solver each verification condition was proved"),
        "conditions": (int, "how many verification conditions were proved"),
        "hard": (int, "for how many of them Z3 gave no answer with some seed, so that it was given another"),
        "calls": (int, "how many calls of the model were compared with its formulas"),
        "values": (int, "how many numbers and Booleans were compared in them"),
        "explored": (int, "in how many process states and copies within the bounds the invariant was evaluated"),
        "global_states": (int, "the same for global states, with one send less; 0 for a direct model"),
        "seconds": (float, "time of the whole attempt"),
    },
)
