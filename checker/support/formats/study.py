"""The JSON formats of `precede study`, which simulates algorithms under random traffic to measure their costs."""

from typing import Literal

from .common import MODEL_FIELDS, RESTRICTION_FIELDS, Format
from .json_schema import Added

STUDY = Format(
    "precede-study",
    1,
    {
        "study": (str, "jang, prs, sa, gk or ks"),
        "scale": (float, "1 is the size of the study of Jang et al."),
        "seeds": (int, "runs of each point"),
        "points": (int, "points in all; the finished ones are in points/*.parquet"),
        "base_only": (Added[bool], "whether only the paper's own parameters were run, without variations"),
        "subtracting_prs": (Added[bool], 'whether the study jang also runs PRS-2c, as the algorithm "prs-2c"'),
    },
)

STUDY_CLAIMS = Format(
    "precede-study-claims",
    1,
    {
        "study": (str, "jang, prs, sa, gk or ks"),
        "scale": (float, "1 is the size of the study of Jang et al."),
        "seeds": (int, "runs of each point"),
        "missing": (int, "points that are not finished"),
        "base_only": (Added[bool], "whether only the paper's own parameters were run, without variations"),
        "limits": (
            Added[list[str]],
            "the parts of the study that are smaller than scale and seeds say, and how large they are",
        ),
        "claims": (list, "the claims, checked on each group of points"),
        "claims[].group": (str, '"base", the parameter that is varied, or a variant of PRS'),
        "claims[].claim": (str, "its id"),
        "claims[].criterion": (str, "how it is checked"),
        "claims[].verdict": (
            Literal["holds", "fails", "open", "undecided", "no data"],
            "holds, fails, open (missed, but the criterion rests on a guess), undecided or no data",
        ),
        "claims[].evaluated": (
            Added[int],
            "the finished simulations that were looked at; 0 with the verdict `no data`",
        ),
        "claims[].figures": (str, "the figures that decide it, with 95 % confidence intervals over the seeds"),
        "tables": (list, "the answers to the questions of the study"),
        "tables[].title": (str, "the question"),
        "tables[].rows": (list[list[str]], "lists of strings; the first names the columns"),
        "exit_code": (int, "0 when all points are there, 3 otherwise"),
    },
)

SIMULATION = Format(
    "precede-simulation",
    1,
    {
        **MODEL_FIELDS,
        "engine": (str, "kernel (compiled) or model (Python)"),
        "program": (Added[str | None], "the command of `--program`, or null"),
        "seeds_with_violations": (
            Added[list[int]],
            "the seeds of the runs in which a copy was delivered too early, twice or never",
        ),
        "workload": (
            dict[str, str | float | None],
            "the parameters by name, times in seconds; see checker/simulation/study/tables.py",
        ),
        "figures": (
            dict[str, float | None],
            "the figures by name, null where nothing was measured; see checker/simulation/study/tables.py",
        ),
        **RESTRICTION_FIELDS,
    },
)

THROUGHPUT = Format(
    "precede-study-throughput",
    1,
    {
        "measured": (list, "one run for each algorithm, load and size"),
        "measured[].algorithm": (str, "the compiled algorithm"),
        "measured[].load": (str, "unicast or multicast"),
        "measured[].processes": (int, "how many"),
        "measured[].deliveries": (int, "copies delivered"),
        "measured[].seconds": (float, "CPU time of the simulation"),
        "measured[].deliveries_per_second": (float, "of CPU time"),
    },
)

STUDY_COMPARISON = Format(
    "precede-study-comparison",
    1,
    {
        "workload": (dict[str, str | float | None], "the parameters that all runs share, by name; times in seconds"),
        "runs": (list, "the finished runs; a figure is null where it was not measured"),
        "runs[].model": (str, "the model as it was named"),
        "runs[].engine": (str, "kernel (compiled) or model (Python)"),
        "runs[].processes": (int, "how many"),
        "runs[].delay": (float, "the mean delay in seconds"),
        "runs[].seed": (int, "from 1"),
        "runs[].warmup": (int, "copies for each process before the measurement"),
        "runs[].measured": (int, "measured copies for each process"),
        "runs[].bytes_estimated": (
            bool,
            "whether the model reports no size, so that it is estimated from the contents",
        ),
        "runs[].bytes": (float | None, "control bytes of all packets per copy, without --header"),
        "runs[].estimated_bytes": (
            Added[float | None],
            "the same, estimated from the contents whatever the model reports: the one measure that all models have",
        ),
        "runs[].estimated_memory": (Added[float | None], "like memory, with waiting copies estimated in that way"),
        "runs[].packets": (float | None, "packets per copy, the copy included"),
        "runs[].latency": (float | None, "mean seconds from the application's send to the delivery"),
        "runs[].latency_99": (float | None, "the 99th percentile of these seconds"),
        "runs[].memory": (
            float | None,
            "mean bytes of a process: the contents of its state, and the copies that wait there",
        ),
        "runs[].processor_seconds": (float | None, "processor time of the simulation per copy"),
        "runs[].growth": (
            float | None,
            "second half of the measurement divided by the first: the larger ratio, of bytes or latency",
        ),
        "runs[].copies": (int, "copies in the whole run"),
        "runs[].cut_off": (bool, "whether the run was ended because the model sent too many packets"),
        "runs[].causal_order_violations": (
            int | None,
            "copies delivered too early; null if not counted, as in a kernel",
        ),
        "runs[].evaluated": (
            Added[int | None],
            "deliveries that could have been too early; null where the order was not checked",
        ),
        "runs[].duplicates": (int | None, "deliveries of a copy after its first; null in a kernel"),
        "runs[].never_delivered": (int | None, "copies not delivered when the run ended; null in a kernel"),
        "missing": (int, "runs that are not finished"),
        "exit_code": (int, "12: delivered too early or twice; 11: never delivered; 3: incomplete; otherwise 0"),
        **RESTRICTION_FIELDS,
    },
)
