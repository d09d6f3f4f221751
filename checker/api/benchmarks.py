"""Timing precede itself: the options of `precede bench`, and the function `precede.bench`.

The options select a mode, so None stands for most defaults. The first row that applies counts:

    --audit                 audits of generated logs
    --libraries             the search for known bugs of replication libraries
    --runtime               the library that runs a model over TCP
    a range of --sends      the search engines as the bound grows ("growth")
    a model or a bound      precede beside TLC and SPIN on that problem ("tools")
    none of these           a suite of typical jobs, followed by the tools on ks

`plan_benchmark` checks that the mode can run on this machine, and returns a report, which then measures itself.
"""

import re
import shlex
import shutil
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import dataclass
from importlib.util import find_spec
from pathlib import Path
from typing import TYPE_CHECKING, Literal, get_args

from precede.checker.core.bounds import Bounds, Channel, Dests
from precede.checker.core.problem import DEFAULT_PROCESSES
from precede.checker.core.problem_options import ProblemOptions
from precede.checker.support.arguments import explain_arguments
from precede.checker.support.errors import EnvironmentProblem, UsageError
from precede.checker.support.options import (
    Duration,
    Integer,
    build_options,
    option,
    option_like,
    refuse_options,
    refuse_other_options,
    require_allowed,
    several,
    validate,
)
from .jobs import library_call, name_models

if TYPE_CHECKING:
    from precede.checker.benchmarks.reports import BenchReport

AuditCase = Literal["spans", "clocks", "sequence", "frequent-key", "local-events", "local-sequence", "local-parts"]
OtherTool = Literal["tlc", "spin"]
MeasuredEngine = Literal["histories", "histories by symmetry", "states", "tlc"]

DEFAULT_SENDS = 5
DEFAULT_WORKERS = 2
DEFAULT_SECONDS = 60.0
DEFAULT_SIZES = {
    "spans": ("50M", "500M"),
    "clocks": ("50M", "500M"),
    "sequence": ("5M",),
    "frequent-key": ("5M",),
    "local-events": ("300M",),
    "local-sequence": ("300M",),
    "local-parts": ("300M",),
}
"""The sizes of the generated logs, for each case of --audit."""
FACTORS = {"": 1, "K": 10**3, "M": 10**6, "G": 10**9}
RANGE_OPTIONS = ("channel", "readings", "engines")
"""The fields that only a range of sends uses."""


@dataclass(frozen=True, kw_only=True)
class BenchOptions:
    """The options of `precede bench`. Raises UsageError for one that is out of range, or that the mode would ignore."""

    models: tuple[str, ...] = ()
    processes: int | None = option(None, f"Number of processes.  [default: {DEFAULT_PROCESSES}]", Integer(), "N")
    sends: int | range | str | None = option(
        None,
        f"The most sends in a run, or a range such as 1..5 to see how the time grows.  [default: {DEFAULT_SENDS}]",
        metavar="T|FROM..TO",
    )
    dests: Dests | None = option_like(
        ProblemOptions, "dests", help="Whom a message may address.  [default: the widest in common]"
    )
    channel: Channel | None = option_like(ProblemOptions, "channel")
    readings: tuple[str, ...] = option_like(ProblemOptions, "readings")
    engines: tuple[MeasuredEngine, ...] = option(
        (), "An engine to be measured; may be repeated.  [default: all but tlc]", keyword="engine"
    )
    workers: int | None = option(
        None,
        f"The cores for TLC, and for precede where it is compared with TLC or SPIN.  [default: {DEFAULT_WORKERS}]",
        Integer(1),
        "N",
    )
    against: tuple[OtherTool, ...] = option(
        (), "Compare only with this tool.  [default: TLC, and SPIN where it is installed]"
    )
    cases: tuple[str, ...] = option(
        (), "Run only this case of the suite, or bug of --libraries; may be repeated.", metavar="NAME", keyword="case"
    )
    baseline: str | Path | None = option(
        None, "Pair the suite's cases with another installation, such as old/.venv/bin/precede.", metavar="COMMAND"
    )
    rounds: int | None = option(
        None, "Measure R times, alternating the tools, and report the median time.  [default: 1]", Integer(1), "R"
    )
    time_limit: float | None = option(
        None, f"The time limit for one run of precede or TLC.  [default: {DEFAULT_SECONDS:g}]", Duration(), "SECONDS"
    )
    runtime: bool = option(False, "Measure precede.runtime instead: deliveries per CPU second, and bytes.")
    libraries: bool = option(
        False, "Measure the time to known bugs of Yjs, Loro and Automerge, beside a naive fuzzer. Needs npm."
    )
    audit_case: AuditCase | None = option(
        None,
        "Measure an audit on Spark against a window query: of spans, of events with vector clocks, or with --sequence. "
        "The local cases measure one process against DuckDB.",
        get_args(AuditCase),
        keyword="audit",
    )
    sizes: tuple[int | str, ...] = option(
        (),
        "With --audit: the bytes of spans or NDJSON, else the rows, such as 500M or 5G; may be repeated.  "
        "[default: 50M and 500M of spans or clocks, 300M in a local case, or 5M rows]",
        metavar="N",
        keyword="size",
    )
    master: str | None = option(
        None, "With --audit: where Spark runs.  [default: a standalone master with two workers]", metavar="URL"
    )
    gzip: bool = option(False, "With --audit spans or clocks: write a folder of gzip files. --size counts their text.")

    def __post_init__(self) -> None:
        validate(self)
        for engine in self.engines:
            require_allowed("engine", engine, get_args(MeasuredEngine))
        for tool in self.against:
            require_allowed("against", tool, get_args(OtherTool))
        if self.audit_case:
            self._validate_audit(self.audit_case)
            return
        refuse_options(self, ("sizes", "master", "gzip"), "needs --audit")
        if self.libraries:
            self._accept_only("--libraries", ("libraries", "cases", "rounds", "time_limit"))
        elif self.runtime:
            reason = "needs the checker's benchmarks, without --runtime"
            refuse_other_options(self, ("runtime", "models", "rounds"), reason)
        elif isinstance(sends := self.parse_sends(), range):
            self._validate_growth(sends)
        else:
            self._validate_tools()

    def _accept_only(self, flag: str, used: tuple[str, ...]) -> None:
        """Refuse a model, and all fields but those `used` by the mode that `flag` selects."""
        if self.models:
            raise UsageError(f"a MODEL cannot be used with {flag}")
        refuse_other_options(self, used, f"cannot be used with {flag}")

    def _validate_audit(self, case: AuditCase) -> None:
        self._accept_only("--audit", ("audit_case", "sizes", "master", "gzip"))
        if case not in ("spans", "clocks"):
            refuse_options(self, ["gzip"], f"cannot be used with --audit {case}")
        if case.startswith("local-"):
            refuse_options(self, ["master"], f"cannot be used with --audit {case}")

    def _validate_growth(self, sends: range) -> None:
        is_ascending = bool(sends) and sends.start >= 1 and sends.step == 1
        if len(self.models) > 1 or not is_ascending:
            raise UsageError(f"--sends {self.sends}: a range goes from fewer sends to more, and takes one model")
        refuse_options(self, ("workers", "against", "cases", "baseline"), "cannot be used with a range of sends")

    def _validate_tools(self) -> None:
        needs_range = "needs a range of sends, such as --sends 1..5"
        refuse_options(self, RANGE_OPTIONS, needs_range)
        if not self.is_suite:
            refuse_options(self, ("cases", "baseline"), "needs the suite, which takes no model or bound")
            refuse_options(self, ("rounds", "time_limit"), f"{needs_range}, or the suite")

    @property
    def is_suite(self) -> bool:
        """Whether no option names a problem to compare the tools on, or a tool to compare with."""
        return not (self.models or self.against) and (self.processes, self.sends, self.dests) == (None, None, None)

    def parse_sends(self) -> int | range:
        """Return the bound on sends, or the range of bounds: "1..5" is range(1, 6). Raises UsageError."""
        if isinstance(self.sends, range):
            return self.sends
        text = str(DEFAULT_SENDS if self.sends is None else self.sends)
        if ends := re.fullmatch(r"([1-9][0-9]{0,8})(?:\.\.|-|:)([0-9]{1,9})", text):
            return range(int(ends[1]), int(ends[2]) + 1)
        try:
            return int(text)
        except ValueError:
            raise UsageError(f"--sends {text}: write a number such as 5, or a range such as 1..5") from None


def plan_benchmark(options: BenchOptions) -> BenchReport:
    """Return the benchmark that the options select, with nothing measured yet. Raises a PrecedeError for a mistake."""
    from precede.checker.benchmarks.reports import AuditBenchmark

    if options.audit_case:
        sizes = [_parse_size(str(size)) for size in options.sizes or DEFAULT_SIZES[options.audit_case]]
        return AuditBenchmark(options.audit_case, sizes, options.master, is_compressed=options.gzip)
    if options.libraries:
        return _plan_libraries(options)
    if options.runtime:
        return _plan_runtime(options)
    sends, processes = options.parse_sends(), DEFAULT_PROCESSES if options.processes is None else options.processes
    if isinstance(sends, range):
        return _plan_growth(options, processes, sends)
    return _plan_tools(options, processes, sends)


def _parse_size(text: str) -> int:
    if found := re.fullmatch(r"([1-9][0-9]{0,11})([KMG]?)B?", text.upper()):
        return int(found[1]) * FACTORS[found[2]]
    raise UsageError(f"--size {text}: write a number such as 500K, 50M or 5G")


def _plan_libraries(options: BenchOptions) -> BenchReport:
    from precede.checker.benchmarks.libraries import BUGS, LibraryBenchmark
    from precede.checker.replicas.check import open_sampled_problem

    if unknown := set(options.cases) - BUGS.keys():
        raise UsageError(f"--case {min(unknown)}: the bugs are {', '.join(BUGS)}")
    bugs, seconds = list(dict.fromkeys(options.cases or BUGS)), options.time_limit or DEFAULT_SECONDS
    return LibraryBenchmark(bugs, options.rounds or 1, seconds, open_sampled_problem)


def _plan_runtime(options: BenchOptions) -> BenchReport:
    from precede.checker.benchmarks.reports import RuntimeBenchmark
    from precede.checker.benchmarks.runtime import MODELS
    from precede.checker.runtime.algorithms import load_model
    from precede.checker.runtime.errors import SetupError
    from precede.models.catalog import CATALOG

    for name in options.models:
        if name not in CATALOG:
            raise UsageError(f"--runtime measures built-in models, and {name} is none; `precede run` takes any")
        try:
            load_model(name)
        except SetupError as error:
            raise UsageError(str(error)) from None
    return RuntimeBenchmark(options.models or MODELS, options.rounds or 1)


def _plan_growth(options: BenchOptions, processes: int, sends: range) -> BenchReport:
    from precede.checker.benchmarks.reports import GrowthBenchmark
    from precede.checker.core.loading import load_model

    name = options.models[0] if options.models else "ks"
    model = load_model(name, options.readings).model
    bounds = Bounds(processes, sends[-1], dests=options.dests or model.load, channel=options.channel or model.channel)
    engines = options.engines or [engine for engine in get_args(MeasuredEngine) if engine != "tlc"]
    seconds = options.time_limit or DEFAULT_SECONDS
    return GrowthBenchmark(name, options.readings, bounds, engines, seconds, sends.start, options.rounds or 1)


def _plan_tools(options: BenchOptions, processes: int, sends: int) -> BenchReport:
    """Plan the suite, the comparison with TLC and SPIN, or both: the whole suite ends with a comparison on ks."""
    from precede.checker.analyses.comparison import common_channel, common_load
    from precede.checker.benchmarks.reports import ToolBenchmark
    from precede.checker.benchmarks.suite import CASES, Suite
    from precede.checker.core.loading import load_model
    from precede.checker.core.tla_specs import require_expressible
    from precede.checker.tlc.cross_check.configuration import require_specification

    if unknown := set(options.cases) - CASES.keys():
        raise UsageError(f"--case {min(unknown)}: the cases are {', '.join(CASES)}")
    seconds, workers = options.time_limit or DEFAULT_SECONDS, options.workers or DEFAULT_WORKERS
    suite = Suite(options.rounds or 1, seconds, workers, _parse_baseline(options.baseline))
    runnable = (name for name in CASES if name != "library" or find_spec("sortedcontainers"))
    cases = list(dict.fromkeys(options.cases or runnable)) if options.is_suite else []

    models = options.models or ("ks",)
    loaded_models = [load_model(model) for model in models]
    channel = common_channel(*loaded_models)
    bounds = Bounds(processes, sends, dests=options.dests or common_load(*loaded_models), channel=channel)
    with_tlc = not options.against or "tlc" in options.against
    if with_tlc:
        for loaded in loaded_models:
            require_specification(loaded.name, ())
            require_expressible(loaded.name, loaded.readings, bounds)
    spin_models, notes = _select_spin_models(models, bounds, options.against)
    compared_models = () if options.cases else models
    return ToolBenchmark(suite, cases, compared_models, bounds, with_tlc, spin_models, notes)


def _parse_baseline(given: str | Path | None) -> list[str]:
    """Return the command with an absolute path, as cases run in other folders. Raises UsageError if it is not found."""
    if given is None:
        return []
    text = str(given)
    with suppress(ValueError):  # unbalanced quotes, or no word at all
        program, *arguments = [text] if shutil.which(text) else shlex.split(text)
        if path := shutil.which(program):
            return [str(Path(path).absolute()), *arguments]
    raise UsageError(f"--baseline {text}: there is no such command")


def _select_spin_models(
    models: tuple[str, ...], bounds: Bounds, against: tuple[str, ...]
) -> tuple[list[str], list[str]]:
    """Return the models that SPIN can be measured on, and a note on each other model.

    With `--against spin`, such another model raises UsageError or EnvironmentProblem.
    """
    from precede.checker.benchmarks import spin

    if against and "spin" not in against:
        return [], []
    measured, notes = [], []
    for model in models:
        unsupported = spin.explain_unsupported(model, bounds)
        reason = unsupported or spin.find_missing_program()
        if reason is None:
            measured.append(model)
        elif against:
            raise (UsageError if unsupported else EnvironmentProblem)(f"--against spin: {reason}")
        else:
            notes.append(f"SPIN was not measured for {model}: {reason}")
    return measured, notes


@explain_arguments
def bench(
    models: str | Path | Iterable[str | Path] = (),
    *,
    processes: int | None = None,
    sends: int | range | str | None = None,
    dests: Dests | None = None,
    channel: Channel | None = None,
    reading: Iterable[str] | str = (),
    engine: Iterable[MeasuredEngine] | MeasuredEngine = (),
    workers: int | None = None,
    against: Iterable[OtherTool] | OtherTool = (),
    case: Iterable[str] | str = (),
    baseline: str | Path | None = None,
    rounds: int | None = None,
    time_limit: float | None = None,
    runtime: bool = False,
    libraries: bool = False,
    audit: AuditCase | None = None,
    size: Iterable[int | str] | int | str = (),
    master: str | None = None,
    gzip: bool = False,
) -> BenchReport:
    """Time precede: on the suite, against TLC and SPIN, on growing bounds, as a runtime, on libraries or on audits.

    The options are those of `precede bench`, with `time_limit` in seconds; `sends` may be a range, as in `range(1, 6)`
    or "1..5". `models` are names, because whole commands are timed. A mistake raises a `PrecedeError`.
    """
    options = build_options(BenchOptions, locals() | {"models": name_models(several(models))})
    with library_call():
        report = plan_benchmark(options)
        report.measure()
    return report
