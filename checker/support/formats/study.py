"""The JSON schemas of simulations. Each maps the path of a field to its description.

A *study* repeats a paper's experiment, and is named by its authors; a *point* is one setting of it. A *copy* is a
message to one destination. A *reading* is an interpretation of an ambiguous step of a paper, selected by a letter.
"""

from __future__ import annotations

from .common import Format

STUDY = Format(
    "precede-study",
    1,
    {
        "study": "jang, prs, sa, gk or ks",
        "scale": "1 is the size of the study of Jang et al.",
        "seeds": "runs of each point",
        "points": "points in all; the finished ones are in points/*.parquet",
        "base_only": "whether only the paper's own parameters were run, without variations",
    },
)

STUDY_CLAIMS = Format(
    "precede-study-claims",
    1,
    {
        "study": "jang, prs, sa, gk or ks",
        "scale": "1 is the size of the study of Jang et al.",
        "seeds": "runs of each point",
        "missing": "points that are not finished",
        "base_only": "whether only the paper's own parameters were run, without variations",
        "limits": "the parts of the study that are smaller than scale and seeds say, and how large they are",
        "claims": "the claims, checked on each group of points",
        "claims[].group": '"base", the parameter that is varied, or a variant of PRS',
        "claims[].claim": "its id",
        "claims[].criterion": "how it is checked",
        "claims[].verdict": "holds, fails, open (missed, but the criterion rests on a guess), undecided or no data",
        "claims[].evaluated": "the finished simulations that were looked at; 0 with the verdict `no data`",
        "claims[].figures": "the figures that decide it, with 95 % confidence intervals over the seeds",
        "tables": "the answers to the questions of the study",
        "tables[].title": "the question",
        "tables[].rows": "lists of strings; the first names the columns",
        "exit_code": "0 when all points are there, 3 otherwise",
    },
)

SIMULATION = Format(
    "precede-simulation",
    1,
    {
        "model": "the model as it was named",
        "readings": "the letter of every reading of the model",
        "engine": "kernel (compiled) or model (Python)",
        "program": "the command of `--program`, or null",
        "seeds_with_violations": "the seeds of the runs in which a copy was delivered too early, twice or never",
        "workload": "the parameters by name, times in seconds; see checker/simulation/tables.py",
        "figures": "the figures by name, null where nothing was measured; see checker/simulation/tables.py",
    },
)

THROUGHPUT = Format(
    "precede-study-throughput",
    1,
    {
        "measured": "one run for each algorithm, load and size",
        "measured[].algorithm": "the compiled algorithm",
        "measured[].load": "unicast or multicast",
        "measured[].processes": "how many",
        "measured[].deliveries": "copies delivered",
        "measured[].seconds": "CPU time of the simulation",
        "measured[].deliveries_per_second": "of CPU time",
    },
)

STUDY_COMPARISON = Format(
    "precede-study-comparison",
    1,
    {
        "workload": "the parameters that all runs share, by name; times in seconds",
        "runs": "the finished runs; a figure is null where it was not measured",
        "runs[].model": "the model as it was named",
        "runs[].engine": "kernel (compiled) or model (Python)",
        "runs[].processes": "how many",
        "runs[].delay": "the mean delay in seconds",
        "runs[].seed": "from 1",
        "runs[].warmup": "copies for each process before the measurement",
        "runs[].measured": "measured copies for each process",
        "runs[].bytes_estimated": "whether the model reports no size, so that it is estimated from the contents",
        "runs[].bytes": "control bytes of all packets per copy, without --header",
        "runs[].packets": "packets per copy, the copy included",
        "runs[].latency": "mean seconds from the application's send to the delivery",
        "runs[].latency_99": "the 99th percentile of these seconds",
        "runs[].memory": "mean bytes of a process: the contents of its state, and the copies that wait there",
        "runs[].processor_seconds": "processor time of the simulation per copy",
        "runs[].growth": "second half of the measurement divided by the first: the larger ratio, of bytes or latency",
        "runs[].copies": "copies in the whole run",
        "runs[].cut_off": "whether the run was ended because the model sent too many packets",
        "runs[].causal_order_violations": "copies delivered too early; null if not counted, as in a kernel",
        "runs[].evaluated": "deliveries that could have been too early; null where the order was not checked",
        "runs[].duplicates": "deliveries of a copy after its first; null in a kernel",
        "runs[].never_delivered": "copies not delivered when the run ended; null in a kernel",
        "missing": "runs that are not finished",
        "exit_code": "12: delivered too early or twice; 11: never delivered; 3: incomplete; otherwise 0",
    },
)
