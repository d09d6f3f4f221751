"""The schema of the JSON result of `precede claims` and `precede readings`: a verdict with evidence for each row.

A *row* is a claim of a paper, or a *reading*, which is one interpretation of an ambiguous step. The *registry*
(`checker/papers`) lists all rows, with their expected verdicts and the checks that serve as evidence.
"""

from __future__ import annotations

from .common import Format

VERDICTS = Format(
    "precede-verdicts",
    1,
    {
        "kind": "claims, readings, or all for both",
        "quick": "whether only the quick part of the evidence was run",
        "complete": "whether all rows that were asked for are there; false after Ctrl-C",
        "exit_code": "the exit code of the command",
        "differences": "where the registry expects something else; null without --check",
        "differences[].id": "the row",
        "differences[].field": "verdict, or a run and what it was asked",
        "differences[].expected": "what the registry expects",
        "differences[].found": "what was found",
        "rows": "one object for each claim, or for each variant of a reading",
        "rows[].id": "the id, such as C-KS-T4 or KS-3a",
        "rows[].about": "the model that it is about",
        "rows[].question": "for a reading, the question that the paper leaves open; else null",
        "rows[].statement": "what is claimed, or what the variant is",
        "rows[].verdict": "proved, holds up to, refuted, no effect or open; null where nothing was run",
        "rows[].whole": "whether all evidence that decides it was run",
        "rows[].expected": "the verdict that the registry expects",
        "rows[].sense": "why the verdict is what it is: wrong as stated, depends on the reading, not reproduced, or "
        "possible slip in our text; or null",
        "rows[].reading": "how the paper is read for this verdict, where that is a choice; or null",
        "rows[].read": "what was read of the paper that claims it; null for a reading",
        "rows[].source_assumes": "what the source of the algorithm assumes",
        "rows[].derivation": "the test that derives a refutation a second time, without code of precede; or null",
        "rows[].engine": "the engines that decide it, such as Z3, histories, states, compare",
        "rows[].bound": "the bounds that the verdict is about, one string each; null where it is about any number",
        "rows[].assumptions": "what is assumed, one string each",
        "rows[].properties": "the verdict on each aspect; null where it was not checked",
        "rows[].properties.causal_order": "the verdict, or null",
        "rows[].properties.delivery": "the verdict, or null",
        "rows[].properties.exactness": "the verdict, or null",
        "rows[].properties.false_waits": "the verdict, or null",
        "rows[].properties.size_bound": "the verdict, or null",
        "rows[].witness": "the path of the trace that refutes the row, or null",
        "rows[].steps": "the steps of that run, or null",
        "rows[].smallest": "whether no shorter one exists at the bound; null without a run",
        "rows[].why": "an explanation for readers of the paper, or null",
        "rows[].restores": "what assumption or repair restores it; or null",
        "rows[].tried": "the experiments behind the verdict, or null",
        "rows[].seconds": "time of the engines; a run that several rows share counts for each",
        "rows[].evidence": "the checks and proofs that were run",
        "rows[].evidence[].run": "the command line, as the registry has it",
        "rows[].evidence[].command": "the command that repeats it, or null where only the registry can",
        "rows[].evidence[].engine": "the engine",
        "rows[].evidence[].bound": "the bound of the run; null for a proof",
        "rows[].evidence[].repair": "whether it shows a repair, and does not decide the row",
        "rows[].evidence[].other_reading": "whether it is about another reading, and does not decide the row",
        "rows[].evidence[].stopped": "what ended it before it was complete, or null",
        "rows[].evidence[].found": 'the outcome for each property or claim, such as "violated 6"',
        "rows[].evidence[].expected": "the outcomes that the registry expects",
        "rows[].evidence[].explanations": "an explanation of each outcome",
        "rows[].evidence[].seconds": "time of the engine",
    },
)
