"""`precede run` and `precede.run`: one run of a model in real processes.

They talk over TCP on this machine, with random delays. They ask each other questions and answer them, so an answer
could overtake its question. Their logs are then audited for causal order.
"""

import secrets
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager, suppress
from dataclasses import dataclass, replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

from precede.checker.core.job_result import JobResult
from precede.checker.core.loading import LoadedModel, load_model
from precede.checker.core.loading.prints import redirect_stdout_to_stderr
from precede.checker.core.problem_options import AnyModel, ProblemOptions
from precede.checker.support import output_kinds as kinds
from precede.checker.support.arguments import explain_arguments
from precede.checker.support.errors import ModelError, UsageError
from precede.checker.support.files import temporary_folder
from precede.checker.support.options import SEED, Integer, Number, Section, build_options, option, option_like, validate
from precede.checker.support.outputs import require_folder
from precede.checker.support.portable import refuse_in_browser
from precede.checker.support.progress import ProgressLine, counted, text_callback
from precede.checker.support.shell import format_command
from precede.checker.support.verdicts import Verdict, append_restrictions, combine_verdicts
from precede.models import Model
from .job_outputs import guard_outputs
from .jobs import LimitOptions, label_models, library_call
from .results import save_trace

if TYPE_CHECKING:
    from precede.checker.audit.output.report import AuditResult
    from precede.checker.core.trace import Trace
    from precede.checker.live.group import GroupRun
    from precede.checker.live.model_transfer import PackedModel


MAX_SECONDS = 10.0
"""The largest mean interval or delay."""
QUANTILES = {"median": 0.5, "p99": 0.99, "longest": 1}
"""The latencies that are reported, by their names in the JSON."""
STOP_REASONS = {
    "interrupted": "the run was interrupted",
    "time limit": "the time limit was reached",
    "stalled": "nothing was delivered any more",
}
"""The words for each value of `GroupRun.stopped`."""


@dataclass(frozen=True, kw_only=True)
class LiveRunOptions:
    """The options of `precede run`. Raises UsageError for a value out of range."""

    model: AnyModel
    processes: int = option(3, "Number of processes.", Integer(2, 32), "N")
    questions: int = option(300, "Questions in all; each gets one answer.", Integer(1, 1_000_000), "N")
    interval: float = option(0.005, "Mean time between a process's questions; 0 for no pause.", Number(), "SECONDS")
    delay: float = option(0.02, "Mean delay that is added to each link; 0 for none.", Number(), "SECONDS")
    size: int = option(16, "Bytes of a payload.", Integer(16, 1 << 20), "BYTES")
    seed: int = option(1, "Seed of the destinations, pauses and delays.", SEED, "S")
    readings: tuple[str, ...] = option_like(ProblemOptions, "readings")
    settings: tuple[str, ...] = option_like(ProblemOptions, "settings")
    time_limit: float | None = option_like(LimitOptions, "time_limit")
    out: str | Path | None = option(None, "Keep the logs in this folder.", metavar="DIR", section=Section.OUTPUT)

    def __post_init__(self) -> None:
        validate(self)
        for name in ("interval", "delay"):
            if not 0 <= getattr(self, name) <= MAX_SECONDS:
                raise UsageError(f"--{name} {getattr(self, name)}: give 0 to {MAX_SECONDS:.0f} seconds")


@dataclass(frozen=True, repr=False)
class LiveRunResult(JobResult):
    """What a run has measured, and the audit of its logs; that is None if nothing was delivered."""

    options: LiveRunOptions
    run: GroupRun
    audit: AuditResult | None
    omissions: tuple[str, ...] = ()
    """A clause for each thing that the model allows, and a real run never does."""

    @property
    def restrictions(self) -> list[str]:
        """What a run that holds has left out."""
        return list(self.omissions) if self.holds else []

    @property
    def verdict(self) -> Verdict:
        """`violated` by an early or repeated delivery; `incomplete` if not all was delivered, or nothing compared."""
        if self.run.repeated:
            return Verdict.VIOLATED
        audited = Verdict.INCOMPLETE if self.audit is None else self.audit.verdict
        return combine_verdicts([audited], is_complete=not self.run.stopped)

    @property
    def trace(self) -> Trace | None:
        """The events around a violation."""
        return self.audit.trace if self.audit is not None else None

    @property
    def holds(self) -> bool:
        """Whether the verdict is `holds`. The result is true only then."""
        return self.verdict == Verdict.HOLDS

    def _build_answer(self) -> str:
        """Return the verdict as a sentence: a repeated delivery, else the audit's answer, else why the run ended."""
        run = self.run
        if run.repeated:
            process, message = next(iter(run.repeated.items()))
            return f"violated: message {message} was delivered twice at process {process}"
        if self.audit is not None and (self.verdict == Verdict.VIOLATED or not run.stopped):
            return append_restrictions(self.audit.as_json()["answer"], self.restrictions)
        reason = STOP_REASONS[run.stopped or "stalled"]
        expected = counted(run.expected, "delivery", "deliveries")
        return f"incomplete: {reason}, after {len(run.latencies):,} of {expected}"

    def _find_latency(self, quantile: float) -> float | None:
        """Return the seconds within which this share of the deliveries came. The latencies are sorted."""
        latencies = self.run.latencies
        return latencies[round(quantile * (len(latencies) - 1))] if latencies else None

    def lines(self) -> Iterator[object]:
        """Yield the verdict, the measurements, and what to do next."""
        options, run = self.options, self.run
        delays = f"a mean delay of {1000 * options.delay:g} ms" if options.delay else "no added delay"
        messages = counted(run.messages, "message")
        yield f"{options.model}: {options.processes} processes on loopback, {messages}, {delays}"
        yield self._build_answer()
        if run.latencies:
            median, slow, slowest = (f"{1000 * (self._find_latency(q) or 0):,.1f} ms" for q in QUANTILES.values())
            yield ""
            yield f"  rate      {len(run.latencies) / run.seconds:,.0f} deliveries per second, for {run.seconds:.2f} s"
            yield f"  latency   median {median}, 99% within {slow}, longest {slowest}"
            yield (
                f"  bytes     {run.packet_bytes / max(run.packets, 1):,.1f} in a packet, with a payload of "
                f"{options.size:,}; {counted(run.packets, 'packet')}"
            )
        if run.stopped == "stalled":
            for process, held in run.waiting.items():
                yield f"  process {process} holds back {', '.join(held)}, ..."
        if options.out:
            yield f"\nthe logs are in {options.out}"
        if self.holds or run.stopped == "stalled":
            command = format_command("precede", "check", options.model)
            yield f"\nThis was one run. `{command}` tries all runs up to a bound."

    def as_json(self) -> dict[str, Any]:
        """Return the JSON object of `precede run`."""
        from precede.checker.support.formats import LIVE_RUN

        options, run = self.options, self.run
        return LIVE_RUN.document() | {
            "model": options.model,
            "readings": list(options.readings),
            "settings": list(options.settings),
            "processes": options.processes,
            "questions": options.questions,
            "interval": float(options.interval),
            "delay": float(options.delay),
            "size": options.size,
            "seed": options.seed,
            "verdict": self.verdict,
            "exit_code": self.exit_code,
            "answer": self._build_answer(),
            "restrictions": self.restrictions,
            "evaluated": self.audit.as_json()["evaluated"] if self.audit is not None else 0,
            "stopped": run.stopped,
            "messages": run.messages,
            "deliveries": len(run.latencies),
            "expected_deliveries": run.expected,
            "packets": run.packets,
            "packet_bytes": run.packet_bytes,
            "seconds": run.seconds,
            "latency": {name: self._find_latency(quantile) for name, quantile in QUANTILES.items()},
        }


def run_live(options: LiveRunOptions, progress: ProgressLine | None = None) -> LiveRunResult:
    """Run the workload, and audit its logs. Raises a PrecedeError for a mistake, or if the model fails."""
    refuse_in_browser("other processes")
    from precede.checker.live.group import run_group
    from precede.checker.live.member import Assignment
    from .log_audit import AuditOptions, run_audit

    [(name, model)] = label_models([options.model]).items()
    loaded = load_model(model, options.readings, options.settings)
    packed = _pack_model(name, model, loaded, options)
    secret = secrets.token_hex()  # with it, the processes recognise each other
    with temporary_folder("precede-run-") as scratch:
        logs = _prepare_logs(Path(options.out or scratch), options.processes)
        with _protect_earlier_logs(logs) as new_logs:
            assignments = [
                Assignment(
                    model=packed, me=me, processes=options.processes, questions=options.questions, size=options.size,
                    interval=options.interval, delay=options.delay, seed=options.seed, secret=secret, log=log,
                )
                for me, log in enumerate(new_logs, 1)
            ]  # fmt: skip
            totals = run_group(assignments, options.time_limit, text_callback(progress))
        audit = None
        if totals.latencies:  # something was delivered
            audit = run_audit(AuditOptions(logs=tuple(logs), together="run"), progress)  # the logs are of one execution
    return LiveRunResult(replace(options, model=name), totals, audit, tuple(_list_omissions(loaded.model)))


def _list_omissions(model: Model) -> Iterator[str]:
    from precede.checker.core.model_hooks import find_hooks

    if model.channel == "unordered":
        yield "no link reordered its packets"
    hooks = find_hooks(model)
    if "optional" in hooks:
        yield "optional steps were not taken"


def _pack_model(name: str, given: AnyModel, loaded: LoadedModel, options: LiveRunOptions) -> PackedModel:
    """Return the model for the processes. It is tried here first, so that a mistake is reported before they start."""
    from precede.checker.live.model_transfer import pack_named_model, pickle_model

    model = loaded.model
    if not isinstance(given, str):
        _require_valid_groups(model, options.processes)
        _try_to_start(lambda: model, options.processes)
        return pickle_model(name, model)
    is_configured = bool(options.readings or options.settings)
    if is_configured:
        if "@" in name:  # such as ks@oldest, which wraps ks in another model
            raise UsageError("--reading and --set cannot be given to a wrapped model here")
        _require_valid_groups(model, options.processes)
    packed = pack_named_model(loaded.name, model if is_configured else None)  # that name has the file's class
    _try_to_start(packed.unpack, options.processes)
    return packed


def _require_valid_groups(model: Model, processes: int) -> None:
    from precede.checker.runtime.destinations import list_groups

    for group in list_groups(model):
        if len(group) == 1 or not all(1 <= member <= processes for member in group):
            raise UsageError(f"--set groups: every group needs at least two members, numbered 1 to {processes}")


def _try_to_start(load: Callable[[], Model], processes: int) -> None:
    """Start process 1 of the model without a network, and raise the runtime's errors as those of the checker."""
    from precede.checker.runtime.core import Core
    from precede.checker.runtime.errors import AlgorithmError, SetupError

    try:
        with redirect_stdout_to_stderr():
            Core(load(), me=1, processes=processes)
    except SetupError as error:
        raise UsageError(str(error)) from None
    except AlgorithmError as error:
        raise ModelError(str(error)) from None


def _prepare_logs(folder: Path, processes: int) -> list[str]:
    """Create the folder, and return the log of each process. Raises UsageError if an audit would mix in old logs."""
    from precede.checker.runtime.step_records import locate_steps

    logs = [folder / f"process-{process}.ndjson" for process in range(1, processes + 1)]
    if stale := set(folder.glob("process-*.ndjson")) - set(logs):
        raise UsageError(f"--out {folder}: {min(stale).name} is from a run with more processes; name another folder")
    steps = {locate_steps(log).name: kinds.STEPS for log in logs}
    require_folder(folder, "--out", {log.name: kinds.RUN_LOG for log in logs} | steps)
    return list(map(str, logs))


@contextmanager
def _protect_earlier_logs(logs: list[str]) -> Iterator[list[str]]:
    """Provide the paths at which to write these logs. An earlier run is replaced only if the block succeeds."""
    from precede.checker.runtime.step_records import locate_steps

    paths = [Path(log) for log in logs]
    if not any(path.is_file() for path in paths):
        yield logs
        return
    files = [file for path in paths for file in (locate_steps(path), path)]
    with temporary_folder(".precede-", parent=paths[0].parent) as working:
        yield [str(Path(working, path.name)) for path in paths]
        for file in files:  # all leave first, so that even a killed process never mixes two runs
            file.unlink(missing_ok=True)
        for file in files:
            with suppress(FileNotFoundError):  # its process was stopped before it wrote
                Path(working, file.name).replace(file)


@explain_arguments
def run(
    model: AnyModel | Path,
    *,
    processes: int = LiveRunOptions.processes,
    questions: int = LiveRunOptions.questions,
    interval: float = LiveRunOptions.interval,
    delay: float = LiveRunOptions.delay,
    size: int = LiveRunOptions.size,
    seed: int = LiveRunOptions.seed,
    reading: Iterable[str] | str = (),
    set: Mapping[str, Any] | Iterable[str] | str = (),
    time_limit: float | None = None,
    out: str | Path | None = None,
    trace: str | Path | None = None,
) -> LiveRunResult:
    """Run a model in real processes on loopback, with random delays between them, and audit their logs.

    `model` is a built-in name, "path/to/file.py:Class", a class or an instance. The options are those of `precede run`,
    with times in seconds and `size` in bytes. The verdict is about this one run. A mistake, or a failure of the model,
    raises a `PrecedeError`.
    """
    options = build_options(LiveRunOptions, locals())
    with guard_outputs(locals()), library_call():
        result = run_live(options)
        save_trace(result.trace, trace)
    if result.run.stopped == "interrupted":
        raise KeyboardInterrupt
    return result
