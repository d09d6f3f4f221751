"""The JSON format of `precede claims`, which decides whether the statements of the modelled papers are true."""

from typing import Literal

from .common import Format
from .json_schema import Added

RowVerdict = Literal["proved", "holds up to", "refuted", "no effect", "open"]

VERDICTS = Format(
    "precede-verdicts",
    1,
    {
        "kind": (str, "claims, readings, or all for both"),
        "quick": (bool, "whether only the quick part of the evidence was run"),
        "complete": (bool, "whether all rows that were asked for are there; false after Ctrl-C"),
        "exit_code": (int, "the exit code of the command"),
        "differences": (list | None, "where the registry expects something else; null without --check"),
        "differences[].id": (str, "the row"),
        "differences[].field": (str, "verdict, or a run and what it was asked"),
        "differences[].expected": (str, "what the registry expects"),
        "differences[].found": (str, "what was found"),
        "rows": (list, "one object for each claim, or for each variant of a reading"),
        "rows[].id": (str, "the id, such as C-KS-T4 or KS-3a"),
        "rows[].about": (str, "the model that it is about"),
        "rows[].question": (str | None, "for a reading, the question that the paper leaves open; else null"),
        "rows[].statement": (str, "what is claimed, or what the variant is"),
        "rows[].verdict": (
            RowVerdict | None,
            "proved, holds up to, refuted, no effect or open; null where nothing was run",
        ),
        "rows[].whole": (bool, "whether all evidence that decides it was run"),
        "rows[].expected": (RowVerdict, "the verdict that the registry expects"),
        "rows[].sense": (
            Added[str | None],
            "why the verdict is what it is: wrong as stated, depends on the reading, not reproduced, or "
            "possible slip in our text; or null",
        ),
        "rows[].reading": (
            Added[str | None],
            "how the paper is read for this verdict, where that is a choice; or null",
        ),
        "rows[].read": (Added[str | None], "what was read of the paper that claims it; null for a reading"),
        "rows[].source_assumes": (Added[str], "what the source of the algorithm assumes"),
        "rows[].derivation": (
            Added[str | None],
            "the test that derives a refutation a second time, without code of precede; or null",
        ),
        "rows[].engine": (list[str], "the engines that decide it, such as Z3, histories, states, compare"),
        "rows[].bound": (
            list[str] | None,
            "the bounds that the verdict is about, one string each; null where it is about any number",
        ),
        "rows[].assumptions": (list[str], "what is assumed, one string each"),
        "rows[].properties": (dict, "the verdict on each aspect; null where it was not checked"),
        "rows[].properties.causal_order": (RowVerdict | None, "the verdict, or null"),
        "rows[].properties.delivery": (RowVerdict | None, "the verdict, or null"),
        "rows[].properties.exactness": (RowVerdict | None, "the verdict, or null"),
        "rows[].properties.false_waits": (RowVerdict | None, "the verdict, or null"),
        "rows[].properties.size_bound": (RowVerdict | None, "the verdict, or null"),
        "rows[].witness": (str | None, "the path of the trace that refutes the row, or null"),
        "rows[].steps": (int | None, "the steps of that run, or null"),
        "rows[].smallest": (bool | None, "whether no shorter one exists at the bound; null without a run"),
        "rows[].why": (str | None, "an explanation for readers of the paper, or null"),
        "rows[].restores": (str | None, "what assumption or repair restores it; or null"),
        "rows[].tried": (str | None, "the experiments behind the verdict, or null"),
        "rows[].seconds": (float, "time of the engines; a run that several rows share counts for each"),
        "rows[].evidence": (list, "the checks and proofs that were run"),
        "rows[].evidence[].run": (str, "the command line, as the registry has it"),
        "rows[].evidence[].command": (str | None, "the command that repeats it, or null where only the registry can"),
        "rows[].evidence[].engine": (str, "the engine"),
        "rows[].evidence[].bound": (str | None, "the bound of the run; null for a proof"),
        "rows[].evidence[].repair": (bool, "whether it shows a repair, and does not decide the row"),
        "rows[].evidence[].other_reading": (
            Added[bool],
            "whether it is about another reading, and does not decide the row",
        ),
        "rows[].evidence[].stopped": (str | None, "what ended it before it was complete, or null"),
        "rows[].evidence[].found": (dict[str, str], 'the outcome for each property or claim, such as "violated 6"'),
        "rows[].evidence[].expected": (dict[str, str], "the outcomes that the registry expects"),
        "rows[].evidence[].explanations": (dict[str, str], "an explanation of each outcome"),
        "rows[].evidence[].seconds": (float, "time of the engine"),
        "rows[].evidence[].cached": (Added[bool], "whether the result and its time come from the file of --keep"),
    },
)
