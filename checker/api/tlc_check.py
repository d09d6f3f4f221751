"""The two jobs of `precede tlc` and `precede.tlc`, which run TLC, the model checker of TLA+.

- For a file FILE.tla, `run_spec_check` lets TLC check that specification, with `SpecOptions`.
- For a model, `run_cross_check` explores the Python model, lets TLC explore a TLA+ specification of the same algorithm,
  and compares the two results, with `TlcOptions`. The specification is *bundled* (it comes with precede, in tla/), or
  else *supplied*: generated from the model's code, or written by the user.

`select_options` tells from the argument which job is meant. `run_drop_in` is the first job for a script that expects
TLC's own output and exit code.
"""

import os
import time
from collections import deque
from collections.abc import Callable, Iterable, Mapping, Sequence, Set
from contextlib import suppress
from dataclasses import dataclass, fields, replace
from pathlib import Path
from typing import TYPE_CHECKING, Any, Literal, TypedDict, Unpack, overload

from precede.checker.core.bounds import Channel, Dests, SelfAddressed
from precede.checker.core.claims import refuse_paper
from precede.checker.core.limits import Limits
from precede.checker.core.problem import Problem
from precede.checker.core.problem_options import (
    PROBLEM_FIELDS,
    AnyModel,
    ProblemOptions,
    Property,
    add_implied_properties,
)
from precede.checker.core.properties import add_integrity
from precede.checker.core.trace.values import printable
from precede.checker.support.arguments import explain_arguments
from precede.checker.support.errors import SpecificationError, UsageError
from precede.checker.support.options import (
    SEED,
    FilePath,
    Integer,
    Section,
    convert_arguments,
    flag_of,
    option,
    option_like,
    refuse_other_options,
    several,
    validate,
)
from precede.checker.support.portable import cpu_count
from precede.checker.support.progress import ProgressLine
from precede.checker.support.stop_reason import raise_if_interrupted
from precede.checker.support.verdicts import Verdict
from precede.models.catalog import CATALOG
from .job_outputs import guard_outputs
from .jobs import LimitOptions, library_call
from .results import save_trace

if TYPE_CHECKING:
    from rich.text import Text

    from precede.checker.search.outcome import CheckOutcome
    from precede.checker.tlc.cross_check.outcome import CrossCheck
    from precede.checker.tlc.specs.spec_result import SpecResult
    from precede.checker.tlc.traces.tla_trace import MessageHints

DEFAULT_DEPTH = 100
MAX_DEPTH = 60_000
"""TLC takes no longer runs than 65,535 states."""
DEFAULT_SENDS = 3
"""The bound whose states are compared one by one, before random walks with more sends."""


@dataclass(frozen=True, kw_only=True)
class RunOptions:
    """The options that say how TLC runs, for a model as for a specification."""

    workers: int | Literal["auto"] = option(
        1,
        "TLC's worker threads, or auto for all cores; with one its counterexample is a shortest one. The bundled TLC "
        "checks temporal properties with one.",
        Integer(1, words=("auto",)),
        "N",
        section=Section.SEARCH,
    )
    coverage: bool = option(False, "Let TLC count how often each action is taken.")
    simulate: int | None = option(
        None,
        "Let TLC take N random walks instead of exploring everything; nothing is compared.",
        Integer(1),
        "N",
        section=Section.SEARCH,
    )
    depth: int | None = option(
        None,
        f"Steps of a random walk, at most.  [default: {DEFAULT_DEPTH}]",
        Integer(1, MAX_DEPTH),
        "D",
        section=Section.SEARCH,
    )
    seed: int | None = option(None, "Seed of --simulate.  [default: 0]", SEED, "S", section=Section.SEARCH)
    time_limit: float | None = option_like(LimitOptions, "time_limit")
    memory_limit: int | None = option_like(LimitOptions, "memory_limit", help="Java's heap, such as 2G.")
    trace: str | Path | None = None
    jar: str | Path | None = option(
        None,
        "The tla2tools.jar.  [default: TLA2TOOLS_JAR, that of --install, VS Code or the Toolbox, or the bundled one]",
        FilePath(),
        "FILE",
    )

    def __post_init__(self) -> None:
        validate(self)
        for name in ("depth", "seed"):
            if self.simulate is None and getattr(self, name) is not None:
                raise UsageError(f"--{name} {getattr(self, name)}: it is about --simulate, the random walks")

    @property
    def threads(self) -> int:
        """The number that `workers` stands for."""
        return cpu_count() if self.workers == "auto" else self.workers


@dataclass(frozen=True, kw_only=True)
class TlcOptions(RunOptions, ProblemOptions):
    """The options of `precede tlc MODEL`. Raises UsageError for a value out of range, or for options that conflict."""

    sends: int | None = option_like(
        ProblemOptions,
        "sends",
        help="Sends in the whole run, at most: by default 3, and then random walks with 8.",
    )
    generate: bool = option(
        False, "Generate the module from the Python model, as for every model that has none in tla/."
    )
    spec: str | Path | None = option(None, "Use this TLA+ module of your own.", FilePath(), "FILE")
    write_spec: str | Path | None = option(
        None,
        "Write the generated module, its configuration and the modules it extends, if its states for 2 sends are the "
        "model's.",
        FilePath(),
        "FOLDER",
    )
    states: bool = option(False, "Compare the states one by one in the whole bound, however many they are.")
    temporal: bool = option(
        False, "Let TLC check the refinement of CausalMulticast, and liveness under fairness, as well."
    )
    symmetry: bool = option(
        False, "Let TLC count states as one if they differ only by a renaming of processes.", section=Section.SEARCH
    )

    def __post_init__(self) -> None:
        super().__post_init__()
        refuse_paper(self.properties, "only some lemmas have a TLA+ counterpart")
        for name in ("temporal", "symmetry", "states"):
            if self.simulate is not None and getattr(self, name):
                raise UsageError(f"--{name} and --simulate exclude each other: random walks are finite samples")
        if self.spec is not None and (self.generate or self.write_spec is not None):
            raise UsageError("--spec names a module of your own, and --generate and --write-spec make one: choose one")
        if self.write_spec is not None and self.trace is not None:
            raise UsageError("--write-spec checks no property, so there is no result for --trace")
        if self.write_spec is not None:
            used = PROBLEM_FIELDS | {"write_spec", "generate", "jar", "time_limit", "memory_limit"}
            refuse_other_options(self, used, "is for a check, and --write-spec checks no property")

    @property
    def has_default_bound(self) -> bool:
        """Whether the user has left it to precede which runs to check."""
        chosen = self.processes, self.sends, self.sends_per_process, self.scenario, self.simulate, self.write_spec
        return all(value is None for value in chosen)

    @property
    def takes_default_settings(self) -> bool:
        """Whether precede may choose the model's parameters, as `precede check` does so that all its steps run.

        It may not where the user's files or a symmetry fix the parameters.
        """
        return self.spec is None and self.write_spec is None and not self.symmetry


@dataclass(frozen=True, kw_only=True)
class SpecOptions(RunOptions):
    """The options of `precede tlc FILE.tla`. Raises UsageError for a value out of range."""

    file: str | Path
    config: str | Path | None = option(
        None, "The configuration of FILE.tla.  [default: the one beside it]", FilePath(), "FILE.cfg"
    )
    constant: tuple[str, ...] = option(
        (), "Set a constant of FILE.tla, in place of the configuration's value; may be repeated.", metavar="NAME=VALUE"
    )
    invariant: tuple[str, ...] = option(
        (),
        "A definition or expression to check in place of the configuration's invariants; may be repeated. "
        "--property does the same for temporal properties.",
        metavar="NAME",
    )
    properties: tuple[str, ...] = option_like(ProblemOptions, "properties")
    possible: tuple[str, ...] = option(
        (),
        "Ask whether a definition or state predicate of FILE.tla is true in some run, and show a shortest one. The "
        "check fails if there is none; may be repeated.",
        metavar="EXPRESSION",
    )
    deadlock: bool | None = option(
        None, "Whether a deadlock of FILE.tla is a violation.  [default: as in the configuration]"
    )
    library: tuple[str | Path, ...] = option(
        (), "A folder or jar with more modules; may be repeated.", FilePath(), "DIR"
    )
    messages: str | None = option(
        None,
        "In a TLA+ run: the variables that hold the messages, with commas, or none.  [default: a guess]",
        metavar="VARIABLE",
    )
    sender: str | None = option(
        None,
        "A message's sender: a field (from, msg.from), a tuple position, or index1 or index2 of its queue.",
        metavar="FIELD",
    )
    receiver: str | None = option(None, "The same for its receiver.", metavar="FIELD")
    tlc_options: tuple[str, ...] = option((), "One word of the options for TLC and Java.", metavar="WORD")
    verbose: bool = option(False, "For FILE.tla, print the whole explanation of a violation after its reason.")

    def __post_init__(self) -> None:
        if not all(isinstance(formula, str) for formula in (*self.invariant, *self.properties, *self.possible)):
            raise UsageError("an invariant or property of a specification is the name of a definition, or TLA+ text")
        super().__post_init__()


def _find_specification(model: object) -> Path | None:
    """Return the file if the argument names a specification rather than a model; the suffix .tla may be left out."""
    name = os.fspath(model) if isinstance(model, str | os.PathLike) else ""
    if name.lower().endswith(".tla"):
        return Path(name)
    if name.endswith(".cfg"):
        raise UsageError(f"{name} is a configuration: name the module, and give this file with --config")
    return Path(f"{name}.tla") if name not in CATALOG and os.path.isfile(f"{name}.tla") else None


def select_options(model: Any, values: Mapping[str, Any]) -> TlcOptions | SpecOptions:
    """Return the options for a model or a specification. `values` may have the fields of both types.

    Raises UsageError for a field that is set, but belongs to the other type.
    """
    file = _find_specification(model)
    own, other = (SpecOptions, TlcOptions) if file else (TlcOptions, SpecOptions)
    names = {field.name for field in fields(own)}
    for field in fields(other):
        if field.name not in names and values.get(field.name, field.default) != field.default:
            purpose = "a model; a specification has --config and --constant" if file else "a specification, FILE.tla"
            flag = values[field.name][0] if field.name == "tlc_options" else flag_of(other, field.name)
            raise UsageError(f"{flag} is for {purpose}")
    chosen = {name: value for name, value in values.items() if name in names}
    return SpecOptions(file=file, **chosen) if file else TlcOptions(model=model, **chosen)


def translate_command_line(arguments: Iterable[str], value_counts: Mapping[str, int]) -> list[str]:
    """Replace the options of TLC and Java by those of `precede tlc`. Raises UsageError if one lacks its value.

    `value_counts` has the command's own options, each with the number of words that follow it.
    """
    from precede.checker.tlc.specs.tlc_options import is_tlc_option, read_option, translate_option

    words, options, names, is_tlcs = deque(arguments), list[str](), list[str](), False
    while words and words[0] != "--":
        if (count := value_counts.get(words[0].partition("=")[0])) is not None:
            options += [words.popleft() for _ in range(1 if "=" in words[0] else min(1 + count, len(words)))]
        elif is_tlc_option(words[0]):
            is_tlcs, option = True, read_option(words, lambda word: os.path.isfile(f"{word.removesuffix('.tla')}.tla"))
            translated = translate_option(*option)
            options += [f"--tlc-options={word}" for word in option] if translated is None else translated
        elif (word := words.popleft()) != "tlc2.TLC":
            (options if word.startswith("-") else names).append(word)
    if is_tlcs:  # for TLC a name is a module, also if a model has that name or the file is missing
        names = [f"{name}.tla" if os.path.isfile(f"{name}.tla") or not _may_be_model(name) else name for name in names]
    return [*names, *options, *words]


def _may_be_model(name: str) -> bool:
    return name in CATALOG or ":" in name or name.lower().endswith((".tla", ".cfg", ".py"))


def run_spec_check(
    options: SpecOptions, progress: ProgressLine | None = None, print_line: Callable[[Text], None] | None = None
) -> SpecResult:
    """Let TLC check a specification. Raises a PrecedeError for a mistake that keeps TLC from starting its search.

    Given both, `print_line` gets the verdict of a violation before it is explained, and the result's text omits it.
    """
    from precede.checker.support.java import select_jar
    from precede.checker.tlc.common.class_archive import provide_archive
    from precede.checker.tlc.common.process import Simulation
    from precede.checker.tlc.specs.spec_progress import SpecProgress
    from precede.checker.tlc.specs.spec_runner import run_specification
    from precede.checker.tlc.specs.spec_setup import SpecRun
    from precede.checker.tlc.specs.tlc_options import PassedOptions
    from precede.checker.tlc.traces.tla_trace import MessageHints

    depth, passed = options.depth or DEFAULT_DEPTH, PassedOptions(options.tlc_options)
    walks = Simulation(options.simulate, depth, options.seed or 0) if options.simulate else None
    if walks and passed.given.keys() & {"-simulate", "-generate", "-depth", "-seed"}:
        raise UsageError("--simulate takes --depth and --seed, and TLC's -simulate takes -depth and -seed: choose one")
    run = SpecRun(
        spec=Path(options.file),
        config=None if options.config is None else Path(options.config),
        constants=options.constant,
        invariants=options.invariant,
        properties=options.properties,
        deadlock=options.deadlock,
        libraries=[Path(library) for library in options.library],
        jar=select_jar(options.jar),
        workers=options.threads,
        coverage=options.coverage,
        simulation=walks or passed.find_simulation(),
        passed=passed,
        time_limit=options.time_limit,
        memory_limit=options.memory_limit,
        hints=MessageHints(options.messages, options.sender, options.receiver),
        verbose=options.verbose,
    )
    if options.time_limit is None and os.path.isfile(run.spec):  # to make the archive may take longer than the limit
        run = replace(run, start_options=provide_archive(run.jar))
    if options.possible:
        from precede.checker.tlc.specs.questions import answer_questions

        show_counts = SpecProgress(progress, None).show_counts if progress else None
        return answer_questions(run, options.possible, lambda each: run_specification(each, show_counts))
    if progress is None:
        return run_specification(run)
    display = SpecProgress(progress, print_line)
    result = run_specification(run, display.show_counts, display.announce, display.print_violation)
    return display.omit_printed(result)


def run_drop_in(
    words: Sequence[str],
    jar: str | Path | None,
    hints: MessageHints,
    verbose: bool,
    report: Callable[[SpecResult | None], object],
) -> int:
    """Run TLC with these words of its command line or Java's, and return its exit code, whatever happens afterwards.

    If that is 0 although the verdict is "violated", return the code that TLC has for such a violation.

    `report` gets precede's result, or None if TLC ended before its search. Any failure of precede's part, also of
    `report`, is one line on standard error. Words that are no run of TLC only go to Java, without a report.
    Raises EnvironmentProblem if there is no Java or no TLC.
    """
    from precede.checker.tlc.common.relay import RelayedTlc
    from precede.checker.tlc.specs.drop_in import TlcCommandLine, check_answer, has_answer

    command_line = TlcCommandLine(words, jar)
    search = RelayedTlc(command_line.command)
    if command_line.jar is None:
        return search.wait().exit_status.code
    result = None
    try:
        try:
            result = check_answer(command_line.describe_run(hints, verbose), search.wait)
        except Exception:
            if has_answer(search.wait()):
                raise
        report(result)
    except BaseException as error:  # also the SystemExit with which rich answers a closed pipe
        search.wait()
        cause = "interrupted" if isinstance(error, KeyboardInterrupt) else str(error) or type(error).__name__
        with suppress(Exception):  # standard error may be closed
            ProgressLine().log(
                printable(f"TLC's answer stands, but precede's own part failed: {' '.join(cause.split())}")
            )
    return search.wait().exit_status.code if result is None else result.exit_code


def _format_constants(given: Mapping[str, Any] | Iterable[str] | str) -> tuple[str, ...]:
    """Return constants as NAME=VALUE. A string is TLA+ text; Booleans, sets, ranges and sequences are translated."""

    def format_constant(value: object) -> str:
        if isinstance(value, Set | range):
            return f"{{{', '.join(sorted(map(format_constant, value)))}}}"
        if isinstance(value, list | tuple):
            return f"<<{', '.join(map(format_constant, value))}>>"
        return str(value).upper() if isinstance(value, bool) else str(value)

    if isinstance(given, Mapping):
        return tuple(f"{name}={format_constant(value)}" for name, value in given.items())
    return several(given)


def run_cross_check(options: TlcOptions, progress: ProgressLine | None = None) -> CrossCheck:
    """Compare with TLC, let it take random walks, or write its input. Raises a PrecedeError for a mistake.

    Unless the user has chosen what to explore, the samples of `precede check` are taken meanwhile, and can refute.
    """
    from precede.checker.search.beyond.outcome import add_verdict
    from precede.checker.search.outcome import CheckOutcome
    from precede.checker.tlc.cross_check.outcome import CrossCheck
    from .beyond_bound import Advisor, sample_ahead, take_samples
    from .check_options import CheckOptions

    started, problem = time.monotonic(), options.build_problem()
    if not options.has_default_bound:
        return _compare_with_tlc(options, problem, progress)
    as_check = CheckOptions(**{name: getattr(options, name) for name in PROBLEM_FIELDS})
    sampled = problem if options.properties else add_implied_properties(problem)
    sampled = replace(sampled, limits=Limits(seconds=options.time_limit))
    advisor = Advisor(
        sampled,
        is_command=progress is not None,
        searched="TLC and precede find no violation within the bound",
        without_samples=(f"--sends {DEFAULT_SENDS}", f"sends={DEFAULT_SENDS}"),
    )
    with sample_ahead(as_check, sampled) as begun:
        result = _compare_with_tlc(options, problem, progress)
        if not result.holds or result.precede is None:
            return result
        samples = take_samples(as_check, sampled, time.monotonic() - started, progress, begun, advisor)
    if samples.has_failed:
        outcome = CheckOutcome(result.specification.problem, result.precede, verbose=False)
        refutation = add_verdict(outcome, samples, advisor.explain(samples))
        return CrossCheck(result.specification, list(refutation.lines()), refutation=refutation)
    if samples.stopped:
        result.walks_stopped = samples.stopped
    elif samples.taken:
        result.text.append("; ".join([f"precede {samples.describe_coverage()}", *samples.restrictions]))
    return result


def _compare_with_tlc(options: TlcOptions, problem: Problem, progress: ProgressLine | None) -> CrossCheck:
    from precede.checker.core.tla_specs import require_expressible, require_symmetry
    from precede.checker.tlc.common.process import Simulation
    from precede.checker.tlc.cross_check import job as cross_check
    from precede.checker.tlc.cross_check import specification as specs
    from precede.checker.tlc.cross_check.configuration import list_functions, require_specification
    from precede.checker.tlc.cross_check.custom_specs import read_modules
    from precede.checker.tlc.cross_check.dict_forms import DictForms
    from precede.checker.tlc.cross_check.outcome import CrossCheck
    from precede.checker.tlc.cross_check.runner import list_temporal_formulas
    from precede.checker.tlc.specs.spec_progress import SpecProgress

    started = time.monotonic()
    # Nobody has tested a supplied specification, so all its states are compared.
    is_supplied = any((options.generate, options.spec, options.write_spec)) or not specs.is_bundled(options.model)
    problem = options.build_problem()
    is_supplied |= any(item.words is not None for item in list_functions(problem.properties))  # the user's own
    is_exhaustive = options.simulate is None and options.scenario is None
    needs_states = is_supplied and is_exhaustive
    is_default = is_exhaustive and options.sends is None and (is_supplied or options.sends_per_process is None)
    if is_default and (is_supplied or problem.bounds.sends > DEFAULT_SENDS):
        problem = options.build_problem(sends=DEFAULT_SENDS)
    # A small bound may miss what `precede check` finds. If that check gives a `refutation`, TLC gets its bound.
    default_check = _run_default_check(options, problem, progress)
    is_refuted = default_check is not None and default_check.verdict == Verdict.VIOLATED
    refutation = default_check if is_refuted else None
    is_default &= refutation is None and options.sends_per_process is None
    bounds = problem.bounds if refutation is None else cross_check.widen_bounds(problem.bounds, refutation.result)
    if bounds != problem.bounds:
        problem = options.build_problem(processes=bounds.processes, sends=bounds.sends)
        needs_states = False  # both stop at the violation, and all states of this bound may be too many
    modules = None
    if options.spec:
        modules = read_modules(Path(options.spec))
    elif is_supplied:
        try:
            modules = specs.generate_modules(
                problem, checks_fairness=options.temporal, has_constants=options.write_spec is not None
            )
        except SpecificationError as refusal:
            if refutation is None:
                raise
            lines = [*refutation.lines(), f"\nTLC was not run: {refusal}"]
            return CrossCheck(specs.Specification(problem, None), lines, refutation=refutation)
    file = Path(options.spec) if options.spec else None
    specification = specs.Specification(problem, modules, file, DictForms() if file else None)
    loaded = problem.calls.loaded
    with specification.active():
        # Refuse what the specification cannot express: a scenario, these bounds and readings, or a property.
        require_specification(loaded.name, (), problem.scenario)
        require_expressible(loaded.name, loaded.readings, problem.bounds, loaded.settings)
        require_specification(loaded.name, problem.properties)
        formulas = list_temporal_formulas(loaded.name) if options.temporal else ()
        if options.symmetry:
            require_symmetry(loaded.name, loaded.readings, problem.bounds, loaded.settings, formulas)
        depth = options.depth or DEFAULT_DEPTH
        walks = Simulation(options.simulate, depth, options.seed or 0) if options.simulate else None
        display = SpecProgress(progress) if isinstance(progress, ProgressLine) else None
        run = cross_check.TlcRun(
            problem, specification, options.threads, formulas, options.symmetry, options.coverage, walks,
            options.time_limit, options.memory_limit, display.show_counts if display else progress, options.jar,
            display, started, adds_integrity=not options.properties,
        )  # fmt: skip
        if options.write_spec is not None:
            return cross_check.compare_and_write(run, Path(options.write_spec))
        if walks is not None:
            return cross_check.simulate_with_tlc(run)
        compares_states, reports_replay = options.states or needs_states, options.trace is not None
        if is_default:
            may_narrow = options.dests is None and problem.bounds.dests == "multicast"
            result = cross_check.cross_check_by_default(run, compares_states, reports_replay, may_narrow)
        else:
            result = cross_check.cross_check_with_tlc(run, compares_states, reports_replay)
    if default_check is not None and not is_refuted and not default_check.result.complete:
        result.text.append(f"\nthe default bound of `precede check` was not completed: {default_check.result.stopped}")
    return result


def _run_default_check(options: TlcOptions, problem: Problem, progress: ProgressLine | None) -> CheckOutcome | None:
    """Do what a plain `precede check` does; None if the user has chosen what to explore, or the problem covers it."""
    from precede.checker.search.default_check import check_briefly, find_default_bounds

    if not options.has_default_bound:
        return None
    default = find_default_bounds(problem)
    if default.processes <= problem.bounds.processes and default.sends <= problem.bounds.sends:
        return None
    if not options.properties:
        problem = replace(problem, properties=add_integrity(problem.properties, problem.calls.model))
    outcome = check_briefly(problem, default, Limits(seconds=options.time_limit), progress)
    raise_if_interrupted(outcome.result.stopped)
    return outcome


class CommonKeywords(TypedDict, total=False):
    """The keywords of `tlc` for both a model and a specification."""

    workers: int | Literal["auto"]
    coverage: bool
    simulate: int | None
    depth: int | None
    seed: int | None
    time_limit: float | None
    memory_limit: int | None
    trace: str | Path | None
    jar: str | Path | None


@overload
def tlc(
    model: AnyModel, *, processes: int | None = ..., sends: int | None = ..., sends_per_process: int | None = ...,
    dests: Dests | None = ..., groups: str | None = ..., channel: Channel | None = ..., self: SelfAddressed = ...,
    set: Mapping[str, Any] | Iterable[str] | str = ..., reading: Iterable[str] | str = ...,
    property: Iterable[Property] | Property = ..., generate: bool = ..., spec: str | Path | None = ...,
    write_spec: str | Path | None = ..., states: bool = ..., temporal: bool = ..., symmetry: bool = ...,
    **common: Unpack[CommonKeywords],
) -> CrossCheck: ...  # fmt: skip


@overload
def tlc(
    model: str | Path, *, config: str | Path | None = ..., constant: Mapping[str, Any] | Iterable[str] | str = ...,
    invariant: Iterable[str] | str = ..., property: Iterable[str] | str = ..., deadlock: bool | None = ...,
    library: Iterable[str | Path] | str | Path = ..., messages: str | None = ..., sender: str | None = ...,
    receiver: str | None = ..., tlc_options: Iterable[str] | str = ..., verbose: bool = ...,
    possible: Iterable[str] | str = ..., **common: Unpack[CommonKeywords],
) -> SpecResult: ...  # fmt: skip


@explain_arguments
def tlc(  # type: ignore[misc]  # mypy does not match Unpack with the keywords below
    model: AnyModel | Path,
    *,
    processes: int | None = None,
    sends: int | None = None,
    sends_per_process: int | None = None,
    dests: Dests | None = None,
    groups: str | None = None,
    channel: Channel | None = None,
    self: SelfAddressed | None = None,
    set: Mapping[str, Any] | Iterable[str] | str = (),
    reading: Iterable[str] | str = (),
    property: Iterable[Property] | Property = (),
    generate: bool = False,
    spec: str | Path | None = None,
    write_spec: str | Path | None = None,
    workers: int | Literal["auto"] = TlcOptions.workers,
    states: bool = False,
    temporal: bool = False,
    symmetry: bool = False,
    coverage: bool = False,
    simulate: int | None = None,
    depth: int | None = None,
    seed: int | None = None,
    time_limit: float | None = None,
    memory_limit: int | None = None,
    trace: str | Path | None = None,
    jar: str | Path | None = None,
    config: str | Path | None = None,
    constant: Mapping[str, Any] | Iterable[str] | str = (),
    invariant: Iterable[str] | str = (),
    possible: Iterable[str] | str = (),
    deadlock: bool | None = None,
    library: Iterable[str | Path] | str | Path = (),
    messages: str | None = None,
    sender: str | None = None,
    receiver: str | None = None,
    tlc_options: Iterable[str] | str = (),
    verbose: bool = False,
) -> CrossCheck | SpecResult:
    """Let TLC check a specification; or explore a model, let TLC check its specification, and compare. Needs Java.

    For a file that ends in .tla the result is a `SpecResult`. `constant` maps names to values, of which a string is
    TLA+ text, and `invariant` and `property` replace those of the configuration. `tlc_options` are the words of
    those options of TLC and Java that have no keyword, such as `["-continue", "-Xss64m"]`.

    `possible` asks whether each of these state predicates is true in some run; the result's `possible` has the answers.

    Otherwise `model` is a built-in name, "path/to/file.py:Class", a class or an instance; unless it is a name with a
    module in tla/, the specification is generated from its code. The options are those of `precede tlc`, without
    faults, which no specification has. `time_limit` is in seconds, `memory_limit` in bytes, and `trace` names a file
    for TLC's counterexample. A mistake raises a `PrecedeError`. Cross-checks from several threads take turns.
    """
    constant, invariant = _format_constants(constant), several(invariant)
    library, possible = several(library), several(possible)
    arguments = {name: value for name, value in locals().items() if name != "model"}
    converted = convert_arguments(TlcOptions, arguments) | convert_arguments(SpecOptions, arguments)
    options = select_options(model, converted)
    result: CrossCheck | SpecResult
    with guard_outputs(locals()), library_call():
        if isinstance(options, SpecOptions):
            result = run_spec_check(options)
            raise_if_interrupted(result.stopped)
        else:
            result = run_cross_check(options)
            raise_if_interrupted(result.walks_stopped or result.states_left_out)
        if trace is not None:
            save_trace(result.trace, trace)
    return result
