"""The schemas of the JSON results of the Z3-based commands. Each maps the path of a field to its description.

`PROOFS`: the written proofs of the papers' claims. `BOUNDED`: bounded model checking. `MINIMAL`: smallest sets of
control information. `THEOREM`: the automatic proof of a model. A *reading* is an interpretation of an ambiguous step of
a paper. A *copy* is a message on its way to one destination, and a *fact* says "process d must still get message m".
"""

from __future__ import annotations

from .common import BOUNDS_FIELDS, SENDING_FIELDS, Format

PROOFS = Format(
    "precede-proofs",
    1,
    {
        "seeds": "with how many seeds of the solver each verification condition was decided",
        "claims": "the claims, one object each",
        "claims[].id": "the id, such as C-KS-T4",
        "claims[].source": "the paper and the place in it",
        "claims[].statement": "what it says",
        "claims[].formula": "what is proved, where the statement does not say it as it is; or null",
        "claims[].verdict": "proved, refuted (false as printed) or open",
        "claims[].repaired": "for a refuted claim, the statement that is proved instead, or null",
        "claims[].assumptions": "what is assumed, one string each",
        "claims[].on_paper": "the names of the arguments that are not mechanised",
        "claims[].conditions": "how many verification conditions were decided",
        "claims[].unproved": "the names of those that are not proved, of conditions of a refutation that are not "
        "refuted with every seed, and of witnesses without a model",
        "claims[].witness": "the path of the trace that refutes it, or null",
        "claims[].seconds": "solver time, without conditions that were decided earlier in the same run",
    },
)

BOUNDED = Format(
    "precede-bounded",
    1,
    {
        "model": "the model as it was named",
        "readings": "the letter of every reading of the model",
        "settings": "the parameters that were set, by name",
        **BOUNDS_FIELDS,
        "steps": "steps of a run, at most",
        "complete": "whether every property was decided for all runs of so many steps, or violated",
        "stopped": "what stopped the search; null when it is complete",
        "verdict": "holds, violated or incomplete; a violation beats incomplete",
        "exit_code": "that of `precede bounded`",
        "properties": "by name",
        "properties.*.verdict": "holds, violated or incomplete",
        "properties.*.trace_length": "steps of the shortest counterexample, or null",
        "properties.*.holds_up_to": "steps of the longest runs for which it was shown to hold",
        "properties.*.explanation": "what is wrong at the end of the counterexample, or null",
        "properties.*.note": "why nothing was checked, or null",
        "properties.*.seconds": "time of the solver queries for it",
        "seconds": "time of the whole search",
    },
)

_MINIMAL_COUNT_FIELDS = {
    "count": "how many distinct ones there are, told apart by their pasts",
    "decided": "how many of them were examined",
    "facts": "facts of their smallest sets: each has a continuation that ends against causal order without it",
    "indistinguishable": "facts without which no algorithm at all that sees only the others does what is right",
}

MINIMAL = Format(
    "precede-minimal",
    1,
    {
        "model": "the model as it was named",
        "readings": "the letter of every reading of the model",
        "settings": "the parameters that were set, by name",
        **BOUNDS_FIELDS,
        "more_sends": "sends of a continuation, at most",
        "complete": "whether all states and copies at the bound were examined",
        "stopped": "why not; null when they were",
        "verdict": "holds, violated or incomplete; a violation beats incomplete",
        "exit_code": "that of `precede minimal`",
        "pasts": "distinct pasts, up to the names of the processes",
        "pasts_decided": "how many of them were examined",
        "disordered": "states and copies whose past is itself against causal order, which are left out",
        **{f"{kind}.{key}": text for kind in ("states", "copies") for key, text in _MINIMAL_COUNT_FIELDS.items()},
        "states": "process states",
        "copies": "copies of messages in transit",
        "sizes": "how many states and copies have a smallest set of so many facts, by the number of facts",
        "continuations": "how many of the shortest continuations have so many steps, by the number of steps",
        "not_unique": "states and copies with another smallest set",
        "not_required": "states and copies whose smallest set is not what the Propagation Constraints require",
        "missing": "states and copies in which the model lacks a fact of the smallest set",
        "missing.count": "how many",
        "missing.explanation": "one with the smallest past, and what goes wrong; or null",
        "redundant": "states and copies in which the model has a fact that is not in the smallest set",
        "redundant.count": "how many",
        "redundant.explanation": "one with the smallest past; or null",
        "questions": "continuations that Z3 was asked for",
        "seconds": "time of the whole command",
    },
)

THEOREM = Format(
    "precede-theorem",
    1,
    {
        "model": "the model as it was named",
        "readings": "the letter of every reading of the model",
        "settings": "the parameters that were set, by name",
        **BOUNDS_FIELDS,
        "verdict": "proved, violated, open or outside the subset; a proof is about any number of processes and sends",
        "exit_code": "that of `precede prove`",
        "stopped": "what ended the attempt early, or null",
        **SENDING_FIELDS,
        "properties": "by name",
        "properties.*.verdict": "proved, violated or open",
        "properties.*.reason": "why no proof was found, or null",
        "invariant": "the conjuncts on which the proved properties rest",
        "invariant[].about": "state (every process state), control (every copy), signal or system (every global state)",
        "invariant[].text": "the conjunct in words",
        "lost": "the candidates that were dropped, in this order",
        "lost[].text": "the conjunct in words",
        "lost[].step": "the method that was not shown to preserve it: start, send, receive, signal or internal",
        "lost[].file": "the file of that method",
        "lost[].line": "its first line",
        "outside": "the code that cannot be translated into formulas, or null",
        "outside.file": "its file",
        "outside.line": "its line",
        "outside.what": "the unsupported construct",
        "outside.instead": "what to write instead",
        "trace_length": "steps of the counterexample, or null",
        "explanation": "what is wrong at the end of the counterexample, or null",
        "on_paper": "all that Z3 is not asked for: the arguments that are not mechanised, and the hypotheses",
        "hypotheses": "what the theorem assumes about a run besides its load and channels, one string each",
        "long_runs": "the concrete runs that tested what Z3 proved, or null",
        "long_runs.runs": "the runs; a violation, if there is one, ends the last",
        "long_runs.runs[].workload": "random traffic, backlog or dialogue",
        "long_runs.runs[].processes": "the number of processes",
        "long_runs.runs[].messages": "how many messages were sent",
        "long_runs.runs[].steps": "how many steps were taken",
        "long_runs.runs[].backlog": "the most packets in transit on one channel",
        "long_runs.runs[].stopped": "why the run is shorter than planned, or null",
        "long_runs.constants_beyond": "integer constants of the code that no run's number of messages exceeds",
        "long_runs.sampled": "the properties that read the past, and so were checked only at some steps",
        "long_runs.never_ran": "the lines of the model that no long run executed, by file",
        "long_runs.never_ran[].file": "the source file",
        "long_runs.never_ran[].lines": "the line numbers",
        "seeds": "with how many seeds of the solver each verification condition was proved",
        "conditions": "how many verification conditions were proved",
        "hard": "for how many of them Z3 gave no answer with some seed, so that it was given another",
        "calls": "how many calls of the model were compared with its formulas",
        "values": "how many numbers and Booleans were compared in them",
        "explored": "in how many process states and copies within the bounds the invariant was evaluated",
        "global_states": "the same for global states, with one send less; 0 for a direct model",
        "seconds": "time of the whole attempt",
    },
)
