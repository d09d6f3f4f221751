"""Auditing the message logs of a real system, for `precede audit` and `precede.audit`.

`run_audit` chooses among the checks of the package `audit`: causal order or `sequence`, each on whole logs or with
`follow`. Each `option(...)` of `AuditOptions` is both a flag of the command and a keyword of the function.
"""

import math
import re
from collections import deque
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, replace
from os import PathLike
from pathlib import Path
from typing import TYPE_CHECKING, Any, Literal, get_args

from precede.checker.core.problem_options import AnyModel, ProblemOptions
from precede.checker.support.arguments import explain_arguments
from precede.checker.support.decoding import UTF8, resolve_encoding
from precede.checker.support.errors import UsageError
from precede.checker.support.files import temporary_folder
from precede.checker.support.hooks import page_renderers
from precede.checker.support.options import (
    Duration,
    Integer,
    Section,
    as_settings,
    build_options,
    flag_of,
    option,
    option_like,
    refuse_options,
)
from precede.checker.support.output_kinds import PAGE
from precede.checker.support.outputs import write_output
from precede.checker.support.progress import ProgressLine, text_callback
from precede.checker.support.shell import format_command
from precede.checker.support.verdicts import Verdict
from .job_outputs import require_job_outputs
from .jobs import SparkOptions, library_call

if TYPE_CHECKING:
    from pandas import DataFrame as PandasFrame  # type: ignore[import-untyped]
    from pyspark.sql import DataFrame as SparkFrame
    from pyspark.sql import SparkSession

    from precede.checker.audit.handlers.handler_order import OrderRules
    from precede.checker.audit.output.report import AuditResult
    from precede.checker.audit.readers.sources import Log, ReadOptions
    from precede.checker.audit.runner import AuditRequest
    from precede.checker.audit.sequences.advice import Setup, Variant
    from precede.checker.audit.sequences.outcome import SequenceOutcome
    from precede.checker.audit.sequences.rules import SequenceRules

LogFormat = Literal["NDJSON", "JSON", "CSV", "logfmt", "sentences", "clocks", "OpenTelemetry", "Jaeger", "Zipkin"]
Attempt = Literal["first", "last", "successful"]
LOG_FORMATS = get_args(LogFormat)
EventOrder = Literal["lines", "time", "merge"]
Thousands = Literal[",", "."]
READING_OPTIONS = (
    "send", "receive", "deliver", "other", "fields", "format", "order", "parser", "delimiter", "together", "attempt",
    "skew", "separate", "process", "encoding",
)  # fmt: skip
"""The options that a suggested command repeats."""
PATH_FIELD = re.compile(r"process=\((word(?: \w+)+|path(?: [1-9]\d?)?)\)")
"""Matches the --field that says which part of a file's path names its process."""
MAX_FOLLOWED_LINES = 1000
"""How many of its last lines the result of `follow` keeps."""


@dataclass(frozen=True, kw_only=True)
class AuditOptions(SparkOptions):
    """The options of `precede audit`. Raises UsageError for a value out of range, or for options that conflict.

    `send`, `receive`, `deliver` and `other` list the log's words for these kinds of event. `readings` (interpretations
    of a paper's ambiguous steps) and `settings` (parameters) configure `model`.
    """

    logs: tuple[str, ...] = ()
    """Files, folders or URLs; "-" is standard input."""
    key: str | None = option(
        None,
        "Only messages with the same value of this field must be in order, across all replicas of a consumer group.",
        metavar="FIELD",
    )
    sequence: str | None = option(
        None,
        "Check a consumer's log without the sends: this field, an offset, version or log position, must rise for each "
        "consumer and partition, or with --key for each key. A position of several fields: term,index. A field that "
        "was renamed: 'offset|pos'.",
        metavar="FIELD",
    )
    gaps: bool = option(False, "With --sequence: numbers that are skipped are violations too.")
    allow_repeats: bool = option(False, "With --sequence: a position that comes again is no violation.")
    thousands: Thousands | None = option(
        None, "With --sequence: the mark between thousands in a position such as 1.202.", get_args(Thousands)
    )
    attempt: Attempt = option("successful", "Which delivery of a message counts.", get_args(Attempt))
    skew: float | None = option(
        None, "How far the clocks of two processes may differ: 50ms, or seconds.  [default: 100ms]", metavar="TIME"
    )
    """In seconds."""
    verbose: bool = option(False, "Also print crowns, and the bytes that algorithms would add.", section=Section.OUTPUT)
    follow: bool = option(False, "Check the log while it is written, and print each violation at once.")
    window: int = option(100_000, "How many messages --follow remembers.", Integer(1), "N")
    model: AnyModel | None = option(
        None, "Replay the log through this model, such as ks or file.py:Class.", metavar="NAME"
    )
    readings: tuple[str, ...] = option_like(
        ProblemOptions, "readings", help="A reading of the model of --model; may be repeated."
    )
    settings: tuple[str, ...] = option_like(
        ProblemOptions, "settings", help="A parameter of the model of --model; may be repeated."
    )
    send: tuple[str, ...] = option((), "The log's words for a send.", metavar="WORD,...", section=Section.READING)
    receive: tuple[str, ...] = option(
        (), "Its words for the arrival of a message.", metavar="WORD,...", section=Section.READING
    )
    deliver: tuple[str, ...] = option(
        (), "Its words for the delivery to the application.", metavar="WORD,...", section=Section.READING
    )
    other: tuple[str, ...] = option(
        (), "Its words for events that are none of these.", metavar="WORD,...", section=Section.READING
    )
    fields: tuple[str, ...] = option(
        (),
        "The log's field for process, kind, message, destinations, sender, channel, partition, clock, time, end, "
        "duration, status, instance, namespace, service, group, trace, execution or text.",
        metavar="MEANING=NAME",
        section=Section.READING,
        keyword="field",
        convert=as_settings,
    )
    format: LogFormat | None = option(
        None,
        f"{', '.join(LOG_FORMATS)}.  [default: the one that explains most lines]",
        LOG_FORMATS,
        "NAME",
        section=Section.READING,
    )
    encoding: str | None = option(
        None,
        "The encoding of the logs that have no byte-order mark, such as cp1252 or shift_jis.  [default: UTF-8]",
        metavar="NAME",
        section=Section.READING,
    )
    order: EventOrder | None = option(
        None,
        "The order of a process's events; merge interleaves the lines of several files by time.  [default: lines]",
        get_args(EventOrder),
        section=Section.READING,
    )
    out: str | Path | None = option(
        None,
        "Store the table of violations here. Without --sequence, also diagrams and ShiViz logs; a second run resumes.",
        metavar="DIR",
        section=Section.OUTPUT,
    )
    parser: str | None = option(
        None,
        "A pattern for one event, with the groups host and clock, or kind and message (also host, to, sender, "
        "channel, time, event); or the name of a known one: chord, broadcast, simpledb, facebook, ewd998.",
        metavar="REGEX",
        section=Section.READING,
    )
    delimiter: str | None = option(
        None, "The separator between the executions of a ShiViz log.", metavar="REGEX", section=Section.READING
    )
    parse_limit: float = option(
        60.0, "The time limit for one regular expression on one log.", Duration(), "SECONDS", section=Section.LIMITS
    )
    together: str | None = option(
        None, "The execution for all events, of any log, that name none.", metavar="NAME", section=Section.READING
    )
    separate: bool = option(False, "The logs are separate runs, even if they could be one.", section=Section.READING)
    process: tuple[str, ...] = option(
        (),
        "These processes, files or folders are one process; may have wildcards, and be repeated. `each`: no two are. "
        "With --sequence, `service`: the replicas of each service share the work.",
        metavar="NAME=A,B,...",
        section=Section.READING,
        convert=as_settings,
    )
    diagrams: int = option(5, "Diagrams of an execution in --out, at most (0 to 100).", Integer(0, 100), "N")
    html: str | Path | None = option(
        None,
        "Write one page with the verdict and the violations to step through.",
        metavar="FILE",
        section=Section.OUTPUT,
    )
    master: str | None = option_like(
        SparkOptions,
        "master",
        help="Let Spark read and distribute: local[*], spark://HOST:PORT, sc://HOST:PORT, ...  "
        "[default: one process, or local[*] if the logs do not fit in memory]",
    )
    frame: SparkFrame | None = None
    """The Spark DataFrame to audit. The only log is then a sample of its rows."""

    def __post_init__(self) -> None:
        super().__post_init__()
        is_number = isinstance(self.skew, int | float) and not isinstance(self.skew, bool)
        if self.skew is not None and not (is_number and 0 <= self.skew < math.inf):
            raise UsageError(f"--skew {self.skew!r}: give a number of seconds, 0 or more")
        if self.key is not None and not (isinstance(self.key, str) and self.key):
            raise UsageError("--key needs the name of a field")
        self._check_sequence_options()
        if self.key and self.model:
            raise UsageError("--model replays the order of all messages; leave out --key or --model")
        if (self.readings or self.settings) and not self.model:
            raise UsageError("--reading and --set are about the model of --model, which is not given")
        if self.together and self.separate:
            raise UsageError("--together and --separate contradict each other; leave out one")
        if self.follow and self.order == "merge":
            raise UsageError("--order merge is for several files, and --follow reads one log")
        if self.follow and any(map(PATH_FIELD.fullmatch, self.fields)):
            raise UsageError("paths name the processes of several files, and --follow reads one log")
        if self.delimiter and not self.parser:
            raise UsageError("--delimiter is about the expression of --parser, which is not given")
        ignores_failures = self.sequence and set(self.fields) == {"status="}  # a --field that suits --parser
        names_fields = not all(map(PATH_FIELD.fullmatch, self.fields))
        if self.parser and ((names_fields and not ignores_failures) or self.format):
            raise UsageError("--parser names the fields by its groups; leave out --field and --format")
        if not (self.follow or self.logs):
            raise UsageError("name a LOG: a file, a folder, or - for standard input")
        self._refuse_unused_options()
        if self.follow and any("://" in log for log in self.logs):
            raise UsageError("--follow reads a local file or a pipe, not a URL")
        if self.follow and (len(self.logs) > 1 or (self.logs and Path(self.logs[0]).is_dir())):
            raise UsageError("--follow reads one log")

    def _refuse_unused_options(self) -> None:
        """Raise UsageError for an option that this kind of audit would ignore."""
        if self.follow:
            for name in ("out", "html", "model", "master", "spark", "order"):
                if getattr(self, name) and not (name == "order" and (self.key or self.sequence)):
                    raise UsageError(f"--{name} needs the whole log; leave out --follow or --{name}")
            refuse_options(
                self, ("verbose", "parse_limit", "memory", "separate"), "is for an audit of a whole log, not --follow"
            )
        else:
            refuse_options(self, ["window"], "needs --follow")
        if self.sequence:
            reason = "is for an audit of sends and deliveries, not --sequence"
            refuse_options(self, ("verbose", "diagrams"), reason)
            if self.process not in ((), ("each",), ("service",)):
                raise UsageError("with --sequence, --process takes either `each` or `service`")
        if not self.out:
            refuse_options(self, ["diagrams"], "needs --out")
        if self.frame is not None:
            reason = "cannot be used with a Spark DataFrame, which is audited in its own session"
            refuse_options(self, ("master", "memory"), reason)

    def _check_sequence_options(self) -> None:
        if self.sequence is None:
            if self.gaps or self.allow_repeats:
                raise UsageError("--gaps and --allow-repeats are about the field of --sequence, which is not given")
            refuse_options(self, ["thousands"], "needs --sequence")
            return
        if not (isinstance(self.sequence, str) and all(self.sequence.split("|"))):
            raise UsageError("--sequence needs the name of a field")
        if self.sequence == self.key:
            raise UsageError("--sequence and --key name the same field; the key says whose positions must rise")
        for name in ("model", "html", "attempt"):
            if getattr(self, name) != getattr(AuditOptions, name):
                raise UsageError(f"--{name} is for an audit of sends and deliveries; leave out --sequence or --{name}")
        if self.follow and self.delimiter:
            raise UsageError("--delimiter needs the whole log; leave out --follow or --delimiter")
        if self.follow and self.order == "time":
            raise UsageError("--order time needs the whole log; leave out --follow or --order")

    def build_sequence_rules(self) -> SequenceRules:
        """Return what --sequence checks."""
        from precede.checker.audit.sequences.rules import SequenceRules
        from precede.checker.audit.tables import MAX_VIOLATIONS

        assert self.sequence is not None
        names_channel = any(pair.startswith(("channel=", "topic=")) for pair in self.fields)
        field, order = self.sequence.partition("|")[0], self.build_rules()
        rules = SequenceRules(field, order.key, self.order, self.gaps, self.allow_repeats, names_channel)
        rules = rules._replace(max_listed=MAX_VIOLATIONS) if self.out else rules
        return rules._replace(skew=order.skew, replicas=next(iter(self.process), None))

    def build_read_options(self) -> ReadOptions:
        """Return the settings of the log readers. Raises UsageError for a word or field with two meanings."""
        from precede.checker.audit.readers.sequence_fields import (
            counts_within_partition,
            list_record_marks,
            split_compound,
        )
        from precede.checker.audit.readers.shiviz import resolve_parser
        from precede.checker.audit.readers.sources import ReadOptions
        from precede.checker.audit.readers.vocabulary import Vocabulary

        words, fields = self._parse_words(), self._parse_fields()
        path_field = next(filter(None, map(PATH_FIELD.fullmatch, self.fields)), None)
        if path_field:
            del fields["process"]
        if self.key:
            fields["key"] = self.key
        position, *aliases = (self.sequence or "").split("|")
        if position:
            fields["sequence"] = position
        parser = resolve_parser(self.parser, self.delimiter, position) if self.parser else None
        # For --sequence, readers of text need the signs of a damaged record, and the fields to seek in a line.
        marks = list_record_marks(position) if position else ()
        named = {meaning: split_compound(name) if meaning == "key" else [name] for meaning, name in fields.items()}
        others = [name for meaning, names in named.items() for name in names if name and meaning != "sequence"]
        sought = (*reversed(split_compound(position)), *others) if position else ()
        has_partitions = sought and counts_within_partition(sought[0], bool(self.key))
        vocabulary = Vocabulary(
            words,
            ignores_payloads=bool(self.sequence),
            record_marks=marks,
            thousands=self.thousands,
            sought=sought,
            aliases=tuple(aliases),
            has_key=bool(fields.get("key")),
            allows_repeats=self.allow_repeats,
            encoding=self._resolve_encoding(),
            partition=fields.get("partition", "partition" if has_partitions else ""),
        )
        # One reader takes all three formats of spans.
        format = "OpenTelemetry" if self.format in ("Jaeger", "Zipkin") else self.format
        return ReadOptions(
            parser,
            self.parse_limit,
            self.together,
            fields=fields,
            words=vocabulary,
            format=format,
            separate=self.separate,
            naming=path_field[1] if path_field else None,
            processes=self._parse_processes(),
        )

    def _resolve_encoding(self) -> str:
        try:
            return UTF8 if self.encoding is None else resolve_encoding(self.encoding)
        except LookupError, TypeError:
            examples = "cp1252, cp1250, latin-1, shift_jis, gbk or utf-16-le"
            raise UsageError(f"--encoding {self.encoding}: unknown; give a name such as {examples}") from None

    def _parse_processes(self) -> dict[str, str]:
        """Return the process for each pattern of --process."""
        processes: dict[str, str] = {}
        for pair in (pair for pair in self.process if pair != "each" and not self.sequence):
            name, _, patterns = pair.partition("=")
            if not (name and all(patterns.split(","))):
                raise UsageError(f"--process {pair}: write NAME=FILE,FILE, such as shop=producer.log,consumer.log")
            for pattern in patterns.split(","):
                if processes.setdefault(pattern, name) != name:
                    raise UsageError(f"--process gives {pattern} to both {processes[pattern]} and {name}")
        return processes

    def _parse_words(self) -> dict[str, int]:
        """Return the kind of event, as an index into KIND_NAMES, for each word that the user has named."""
        from precede.checker.audit.tables import KIND_NAMES

        words: dict[str, int] = {}
        for kind, kind_name in enumerate(KIND_NAMES):
            for word in (word.strip().lower() for listed in getattr(self, kind_name) for word in listed.split(",")):
                if words.setdefault(word, kind) != kind:
                    raise UsageError(f"`{word}` is given to both --{KIND_NAMES[words[word]]} and --{kind_name}")
        return words

    def _parse_fields(self) -> dict[str, str]:
        """Return the log's field for each meaning, such as "process", that --field names."""
        from precede.checker.audit.readers.fields import FIELD_NAMES
        from precede.checker.audit.readers.shiviz import GROUP_FIELDS

        fields: dict[str, str] = {}
        for pair in self.fields:
            meaning, equals, name = pair.partition("=")
            if meaning not in GROUP_FIELDS or not equals:
                raise UsageError(
                    f"--field {pair}: write MEANING=NAME, where MEANING is one of {', '.join(FIELD_NAMES)}"
                )
            if name and name in fields.values():
                raise UsageError(f"--field {pair}: the field {name} has a meaning already")
            fields[GROUP_FIELDS[meaning]] = name
        return fields

    def build_rules(self) -> OrderRules:
        """Return what must be in order. --field key=NAME means the same as --key NAME."""
        from precede.checker.audit.handlers.handler_order import DEFAULT_SKEW, OrderRules

        named = [pair.removeprefix("key=") for pair in self.fields if pair.startswith("key=")]
        key, skew = self.key or next(iter(named), None) or None, DEFAULT_SKEW if self.skew is None else float(self.skew)
        return OrderRules(key, self.attempt, skew, self.order, keeps_processes="each" in self.process)

    def format_command(self, *further: str) -> str:
        """Return the command that reads the same logs in the same way, with any `further` options of these names."""
        words = ["precede", "audit", *self.logs]
        of_sequences = ("sequence", "key", "gaps", "allow_repeats", "thousands", "master", "follow", "window")
        for name in dict.fromkeys((*(of_sequences if self.sequence else ()), *further, *READING_OPTIONS)):
            if (value := getattr(self, name)) != getattr(AuditOptions, name):
                for one in value if isinstance(value, tuple) else [value]:
                    words += [flag_of(self, name)] if one is True else [flag_of(self, name), str(one)]
        return format_command(*words)

    def _change(self, field: str | Iterable[str] = (), naming: str | None = None, **changes: Any) -> AuditOptions:
        """Return these options with some changed. `field` and `naming` go to --field, and `process` is added."""
        for pair in filter(None, (naming, *as_settings(field))):
            meaning, fields = pair.partition("=")[0], changes.get("fields", self.fields)
            changes["fields"] = (*(one for one in fields if not one.startswith(f"{meaning}=")), pair)
        changes["process"] = (*self.process, *changes.get("process", ()))
        if changes.get("order") == "time":  # sorting needs the whole log
            changes = {"logs": self.logs or ("-",), "follow": False, "window": AuditOptions.window} | changes
        return replace(self, **changes)

    def restate(self, **changes: Any) -> str:
        """Return the command that checks the same, with the options of `_change`."""
        from precede.checker.audit.readers.parquet_logs import FRAME_NAME

        if self.logs and Path(self.logs[0]).name == FRAME_NAME:  # no command can name a DataFrame
            changed = self._change(**changes)
            values = {"field": list(changed.fields), "process": list(changed.process)}
            keywords = (f"{name}={values.get(name, value)!r}" for name, value in changes.items())
            return f"audit(..., {', '.join(keywords)})"
        of_model = ("model", "readings", "settings") if isinstance(self.model, str) else ()
        return self._change(**changes).format_command("key", "master", "follow", "window", *of_model)

    def apply_variant(self, variant: Variant) -> Setup:
        """Return the setup of an audit with --sequence whose options differ so from these. Raises UsageError."""
        from precede.checker.audit.sequences.advice import Setup

        changes = variant.list_changes()
        options = self._change(**changes, out=None)
        return Setup(options.build_read_options(), options.build_sequence_rules(), self.restate(**changes))


def run_audit(
    options: AuditOptions, progress: ProgressLine | None = None, on_line: Callable[[str], None] | None = None,
    needs_json: bool = True,
) -> AuditResult:  # fmt: skip
    """Audit the logs; with `follow`, pass each finding to `on_line` at once. Raises a PrecedeError for a mistake.

    The result has the trace of one violation; with `html`, all that the page shows. Without `needs_json`, it may
    lack what the text does not show.
    """
    from precede.checker.audit import runner
    from precede.checker.audit.output.report import AuditResult
    from precede.checker.audit.readers.sources import locate_logs
    from precede.checker.audit.replay.conformance import ModelChoice
    from precede.checker.spark.storage import parse_storage_path

    require_job_outputs({"logs": options.logs, "html": options.html})
    if options.follow:
        return _follow(options, on_line)
    out = parse_storage_path(str(options.out), "--out") if options.out else None
    algorithm = ModelChoice(options.model, options.readings, options.settings) if options.model else None
    read_options = options.build_read_options()
    with locate_logs(options.logs, read_options) as paths:
        request = runner.AuditRequest(
            paths=paths,
            read_options=read_options,
            rules=options.build_rules(),
            algorithm=algorithm,
            out=out,
            diagrams=options.diagrams,
            traces=runner.MAX_TRACES if options.html else 1,
            needs_costs=bool(needs_json or options.verbose or options.html or out),
            command=options.format_command(),
            restate=options.restate,
            master=options.master,
            memory=options.memory,
            spark=options.spark,
            frame=options.frame,
        )
        if options.sequence:
            return _audit_sequences(options, request, text_callback(progress))
        audited = runner.run_audit(request, text_callback(progress))
    result = AuditResult(audited.verdict, audited, verbose=options.verbose)
    if options.html:
        page = page_renderers[-1](result)  # a hook, since pages belong to a higher layer
        write_output(options.html, page, PAGE, "--html")
    return result


def _audit_sequences(options: AuditOptions, request: AuditRequest, progress: Callable[[str], None]) -> AuditResult:
    """Check that positions rise in whole logs, and store the violations if the `request` has a folder."""
    from precede.checker.audit.on_spark.cluster import Cluster
    from precede.checker.audit.output.store import SequenceStore, note_unstored_violations
    from precede.checker.audit.readers.exclusions import list_unread_options, offer_without_stray_files
    from precede.checker.audit.readings import Choice
    from precede.checker.audit.runner import describe_inputs
    from precede.checker.audit.sequences.advice import compare_alternatives
    from precede.checker.audit.sequences.report import SequenceResult
    from precede.checker.audit.sequences.runner import audit_sequences

    paths, own = request.paths, request.read_options
    cluster = Cluster(options.master, options.memory, options.spark, options.frame)
    store = SequenceStore(request.out) if request.out else None

    def claim_store(logs: Sequence[Log]) -> None:
        if store:
            checks = {name: getattr(options, name) for name in ("sequence", "gaps", "allow_repeats", "thousands")}
            store.claim(describe_inputs(request, logs) | checks | {"replicas": list(options.process)})

    def audit_variant(setup: Setup) -> SequenceOutcome:
        reading = replace(setup.reading, piped=own.piped, scratch=own.scratch)
        return audit_sequences(paths, reading, setup.rules, progress, cluster)

    outcome = audit_sequences(paths, own, options.build_sequence_rules(), progress, cluster, claim_store)
    outcome, alternative = compare_alternatives(outcome, options.apply_variant, audit_variant)
    readings = outcome.choice.list_readings(options.restate) if outcome.choice else []
    if outcome.verdict == Verdict.INCOMPLETE and outcome.survey:
        unread = Choice("", list_unread_options(outcome.survey, paths)).list_readings(options.restate)
        readings += unread
        outcome.unread_reasons = [*offer_without_stray_files(outcome.survey, unread), *outcome.unread_reasons]
    result = SequenceResult(outcome, options.format_command(), alternative, readings)
    if store:
        counts = (outcome.counts.findings[kind] for kind in outcome.violating_kinds)
        outcome.notes = [*outcome.notes, *note_unstored_violations(counts)]
        store.finish(result.as_json(), result.tabulate_violations())
    return result


def _follow(options: AuditOptions, on_line: Callable[[str], None] | None) -> AuditResult:
    """Audit one growing log. The result has only the verdict and the last lines, since the log may be endless."""
    from precede.checker.audit.follow.stream import follow, stream_file, stream_stdin
    from precede.checker.audit.output.report import AuditResult
    from precede.checker.audit.sequences.follow import follow_sequences
    from precede.checker.core.trace.values import printable

    lines: deque[str] = deque(maxlen=MAX_FOLLOWED_LINES)

    def add_line(line: str) -> None:
        lines.append(printable(line))
        if on_line is not None:
            on_line(lines[-1])

    log = options.logs[0] if options.logs else "-"
    name, chunks = ("stdin", stream_stdin()) if log == "-" else (log, stream_file(Path(log)))
    if options.sequence:
        reading, rules = options.build_read_options(), options.build_sequence_rules()
        configure = options.apply_variant
        verdict, advice = follow_sequences(
            chunks, name, reading, rules, options.window, add_line, configure, options.restate
        )
        return AuditResult(verdict, None, lines, **advice)
    fields: dict[str, Any] = {}
    reading = options.build_read_options()
    order = options.build_rules()
    verdict = follow(chunks, name, reading, options.window, add_line, order, fields.update, options.restate)
    return AuditResult(verdict, None, lines, **fields)


@explain_arguments
def audit(
    logs: str | Path | Iterable[str | Path] | PandasFrame | SparkFrame = (),
    *,
    key: str | None = None,
    sequence: str | None = None,
    gaps: bool = False,
    allow_repeats: bool = False,
    thousands: Thousands | None = None,
    attempt: Attempt = "successful",
    skew: float | None = None,
    verbose: bool = False,
    follow: bool = False,
    on_line: Callable[[str], None] | None = None,
    window: int = AuditOptions.window,
    model: AnyModel | None = None,
    set: Mapping[str, Any] | Iterable[str] | str = (),
    reading: Iterable[str] | str = (),
    send: Iterable[str] | str = (),
    receive: Iterable[str] | str = (),
    deliver: Iterable[str] | str = (),
    other: Iterable[str] | str = (),
    field: Mapping[str, str] | Iterable[str] | str = (),
    format: LogFormat | None = None,
    encoding: str | None = None,
    order: EventOrder | None = None,
    out: str | Path | None = None,
    parser: str | None = None,
    delimiter: str | None = None,
    parse_limit: float = AuditOptions.parse_limit,
    together: str | None = None,
    separate: bool = False,
    process: Mapping[str, str] | Iterable[str] | str = (),
    diagrams: int = AuditOptions.diagrams,
    html: str | Path | None = None,
    master: str | None = None,
    memory: int = SparkOptions.memory,
    spark: SparkSession | None = None,
) -> AuditResult:
    """Check whether the recorded message logs of a real system are causally ordered.

    `logs` names files, folders or URLs such as s3://BUCKET/PATH, or "-" for standard input; or it is an Arrow table, or
    a pandas or Spark DataFrame, with a row for each event or span. A Spark DataFrame is audited in its own session, and
    never collected. Its rows have no order, so it needs `order`, unless spans or vector clocks give the order.
    The options are those of `precede audit`; `field` may be a mapping such as {"process": "host"}, `skew` and
    `parse_limit` are in seconds, and `memory` is in bytes. With `spark`, that session does the work, and stays running
    and unchanged. `follow` reads until a pipe ends, or until Ctrl-C, and passes each finding to `on_line` at once. A
    mistake raises a `PrecedeError`.
    """
    arguments = dict(locals())
    if on_line is not None and not follow:
        raise UsageError("on_line needs follow=True; otherwise the result has the lines")
    if to_spark := getattr(type(logs), "to_spark", None):  # pandas on Spark
        logs = to_spark(logs)
    with library_call(), _as_paths(logs) as paths:
        if follow and hasattr(logs, "columns"):
            raise UsageError("follow reads a growing log, not a DataFrame")
        frame = logs if _is_spark_frame(logs) else None
        return run_audit(build_options(AuditOptions, arguments | {"logs": paths, "frame": frame}), on_line=on_line)


def _is_spark_frame(logs: object) -> bool:
    return hasattr(type(logs), "sparkSession")


@contextmanager
def _as_paths(logs: Any) -> Iterator[tuple[str, ...]]:
    """Provide the names of the logs. A table in memory, or a sample of a Spark DataFrame, becomes a temporary file."""
    if not hasattr(logs, "columns"):
        yield tuple(map(str, [logs] if isinstance(logs, str | PathLike) else logs))
        return
    from precede.checker.audit.readers.detection import SAMPLE_LINES
    from precede.checker.audit.readers.parquet_logs import FRAME_NAME, write_frame, write_sample

    with temporary_folder() as folder:
        if not _is_spark_frame(logs):
            write_frame(logs, Path(folder, FRAME_NAME))
        elif logs.isStreaming:
            raise UsageError("a streaming DataFrame has no end")
        else:
            write_sample(logs, Path(folder, FRAME_NAME), SAMPLE_LINES)
        yield (str(Path(folder, FRAME_NAME)),)
