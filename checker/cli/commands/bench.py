"""`precede bench`: run the benchmark suite, or time precede, TLC and SPIN on the same problem."""

from typing import Any, get_args

import click

from precede.checker.api.benchmarks import BenchOptions, MeasuredEngine, OtherTool, plan_benchmark
from precede.checker.support.progress import ProgressLine
from ..common import completion
from ..common.declared_options import declared_option, declared_options
from ..common.options import json_option, require_command_outputs
from ..common.result_output import report


@click.command()
@click.argument("models", nargs=-1, metavar="[MODEL]...", shell_complete=completion.models)
@declared_options(BenchOptions, without=("engines", "against"))
@declared_option(BenchOptions, "against", type=click.Choice(get_args(OtherTool), case_sensitive=False))
@declared_option(BenchOptions, "engines", type=click.Choice(get_args(MeasuredEngine)))
@json_option
def bench(json_target: str | None, **values: Any) -> int:
    """Run the benchmark suite, time precede, TLC and SPIN on one problem, or time the engines on growing bounds.

    Without a model or a bound, it runs the suite, and then compares the tools on ks. The suite's cases are own-model,
    four-processes, own-four, rst, ks, six-sends, buffer, vector, plain-vector, plain-graph, readme, library, nearest,
    gk, buffer-four, buffer-six, buffer-objects, buffer-dicts, deep-counter, deep-buffer, deep-auto, deep-five,
    deep-matrix, deep-five-passes, deep-ring, deep-hops, deep-last-five, deep-rebase, deep-seen-cache,
    deep-three-parents, deep-text-order, deep-budget, deep-channel-wrap, fault-seq-wrap, fault-repeat, fault-stable-gc,
    fault-snapshot, fault-delayed-ack, fault-spill, fault-id-lease, style-matrix, style-objects, style-dicts,
    style-list, style-broker, style-gossip, style-reliable, style-flood, style-retrying, style-lossy, style-waiting,
    style-stable, losses, acknowledgements, program, crashes, echo, echo-loop, echo-acks, echo-both, echo-merged,
    first-check, prove-clocks, prove-matrix, tlc-liveness, tlc-refinement and tlc-violation.

    MODEL is one or several built-in names. At the default bound TLC takes many minutes for each. SPIN needs gcc, and is
    measured for ks and rst.

    With a range of sends, each engine explores one model at each bound, until it exceeds the time limit. The options
    --channel, --reading and --engine need a range; --rounds and --time-limit need a range or the suite.

    With --libraries, it installs old releases from npm into the temporary folder. Each of the --rounds has another
    seed, and --time-limit counts processor seconds.

    With --audit, it writes a log with planted violations into the temporary folder, and audits it on Spark.
    """
    options = BenchOptions(**values)
    require_command_outputs()
    benchmark = plan_benchmark(options)
    try:
        with ProgressLine() as progress:
            benchmark.measure(progress)
    finally:  # what was measured before an interrupt or a failure is not lost
        if benchmark.has_rows:
            report(benchmark, json_target=json_target)
    return benchmark.exit_code
