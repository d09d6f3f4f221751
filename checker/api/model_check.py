"""`from precede import check`: the command `precede check` as a function, for tests, notebooks and programs."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import nullcontext
from dataclasses import replace
from inspect import signature
from numbers import Integral, Real
from pathlib import Path
from types import SimpleNamespace
from typing import TYPE_CHECKING, Any, Self

import click

from precede.models import Model

from ..answer import answer
from ..cli.check import check as command
from ..cli.check_modes import DIRECTED, SIZES, Z3, Mode, mode_of
from ..cli.options import Seconds, Size
from ..engine.limits import Limits, signals_passed_on
from ..errors import UsageError
from ..programs.model import program_of
from ..question import DEFAULT_RUNS, DEFAULT_STEPS, SENDS_BEFORE_SILENCE, Question, Search, ask
from ..result import Result
from ..stop_reason import raise_if_interrupted

if TYPE_CHECKING:
    from ..trace import Trace

Property = str | Callable[..., bool]


class Checked(str):
    """The answer of `check`. As a text it is what the command prints, so that `assert result.holds, result` shows the
    counterexample; it is true where the result holds."""

    result: Any
    """The engine's own result: a `Result`, unless Z3, directed search or sizes were asked for."""
    json: dict[str, Any]
    """What the command writes with `--json`. Each field is also an attribute, such as `distinct_states`."""
    trace: Trace | None
    """The shortest counterexample as a recorded run (for sizes, the run to a largest packet); None without one."""

    @classmethod
    def of(cls, lines: Iterable[object], result: Any, json: dict[str, Any], trace: Trace | None) -> Self:
        """An answer whose text consists of `lines`."""
        checked = cls("\n".join(str(line) for line in lines))
        checked.result, checked.json, checked.trace = result, json, trace
        return checked

    @property
    def holds(self) -> bool:
        """Whether the whole bound was explored, there was something to judge, and nothing is violated."""
        return self.verdict == "holds"

    @property
    def verdict(self) -> str:
        """`holds`, `violated`, `incomplete` or `not applicable`; the last one also for sizes, which judge nothing."""
        return str(self.json.get("verdict", "not applicable"))

    @property
    def properties(self) -> dict[str, Any]:
        """For each property by name, an object with its `verdict` and `trace_length`."""
        if isinstance(self.result, Result):
            return {found.name: found for found in self.result.properties}
        return {name: SimpleNamespace(name=name, **found) for name, found in self.json.get("properties", {}).items()}

    def __getattr__(self, name: str) -> Any:
        fields = vars(self).get("json", {})
        if name not in fields:
            raise AttributeError(f"the result has no field {name!r}; it has {', '.join(fields)}")
        return fields[name]

    def __bool__(self) -> bool:
        return self.holds

    def __repr__(self) -> str:
        return str(self)

    def _repr_html_(self) -> str | None:
        shown = self.result if isinstance(self.result, Result) else self.trace
        return None if shown is None else shown._repr_html_()


def check(
    model: str | type[Model] | Model | None = None,
    *,
    program: str | Path | Sequence[str | Path] | None = None,
    merge_states: bool = False,
    timers: int | None = None,
    answer_limit: float | None = None,
    processes: int | None = None,
    sends: int | None = None,
    sends_per_process: int | None = None,
    dests: str | None = None,
    groups: str | None = None,
    channel: str | None = None,
    self: str = "forbidden",
    duplicate: int = 0,
    lose: int = 0,
    crash: int = 0,
    restart: int = 0,
    set: Mapping[str, Any] | Iterable[str] | str = (),
    reading: Iterable[str] | str = (),
    property: Iterable[Property] | Property = (),
    scenario: str | Path | None = None,
    engine: str = "auto",
    steps: int | None = None,
    fingerprints: bool = False,
    symmetry: bool = False,
    assume_symmetry: bool = False,
    search: str = "bfs",
    seed: int = 0,
    walks: int = 10_000,
    runs: int | None = None,
    sizes: bool = False,
    silence: int | None = None,
    verbose: bool = False,
    max_states: int | None = None,
    time_limit: float | None = None,
    memory_limit: int | None = None,
    trace: str | Path | None = None,
) -> Checked:
    """Explore every run of a model within a bound and judge its properties.

    `model` is a built-in name, "path/to/file.py:Class", a class or an instance. The options are those of `precede
    check`, by the same names and with the same defaults; `set` may be a mapping such as {"K": 5}, `property` a function
    or several, `memory_limit` is in bytes. `trace` names a file for the shortest counterexample. Raises what the
    command says in one line, as a subclass of `precede.checker.errors.PrecedeError`.

    `program` takes the place of `model`: the command that starts a program, as one text or as a list of words.

    Ctrl-C and SIGTERM stop the search and then act as elsewhere in your program: by default, Ctrl-C raises
    KeyboardInterrupt and SIGTERM ends the process.
    """
    mode = _mode(dict(locals()))
    if silence is not None:  # with the default bounds of Delivery, whatever the model claims
        sends, property = SENDS_BEFORE_SILENCE if sends is None else sends, "Delivery"
    steps = DEFAULT_STEPS if steps is None else steps
    running = program_of(program, merge_states, timers, answer_limit)
    subject = running or model
    if subject is None or (running is not None and model is not None):
        raise UsageError('give either a model, as in check("ks"), or a program, as in check(program="node node.js")')
    question = ask(
        subject, processes, steps if engine == "z3" and sends is None else sends, sends_per_process, dests, groups,
        channel, self, duplicate, lose, crash, restart,
        settings=[f"{name}={value}" for name, value in set.items()] if isinstance(set, Mapping) else several(set),
        readings=several(reading), properties=several(property),
        scenario=None if scenario is None else Path(scenario),
    )  # fmt: skip
    question = replace(question, limits=Limits(max_states, time_limit, memory_limit))
    with signals_passed_on(), running or nullcontext():
        if silence is not None:
            found = _silences(question, silence)
        elif mode is SIZES:
            found = _measured(question)
        elif mode is Z3:
            found = _searched_by_z3(question, steps, sends, time_limit)
        elif mode is DIRECTED:
            found = _sought(question, runs or DEFAULT_RUNS, seed, time_limit)
        else:
            how = Search(
                engine, search, "fingerprints" if fingerprints else "rows", symmetry, seed, walks, assume_symmetry
            )
            said = answer(replace(question, search=how))
            lines = [*said.result_lines(verbose), *said.run_lines()]
            found = Checked.of(lines, said.result, said.result.as_json(), said.trace)
    if trace is not None and found.trace is not None:
        from ..trace import write_trace

        write_trace(found.trace, str(trace))
    return found


def _mode(options: Mapping[str, Any]) -> Mode | None:
    """The mode that the arguments of `check` select. Raises UsageError for arguments that the command would refuse."""
    parameters = {each.opts[-1].lstrip("-").replace("-", "_"): each for each in command.params}
    values, given = {}, {}
    for keyword, declared in signature(check).parameters.items():
        parameter, value = parameters[keyword], options[keyword]
        values[str(parameter.name)] = value
        if value != declared.default:
            _require_type(keyword, value, parameter.type)
            given[str(parameter.name)] = parameter
    mode = mode_of(values, given)
    for parameter in mode.command.params if mode else ():  # a mode may have narrower ranges
        if parameter.name in given:
            _require_type(parameter.opts[-1].lstrip("-"), values[parameter.name], parameter.type)
    return mode


def _require_type(keyword: str, value: Any, kind: click.ParamType[Any]) -> None:
    if isinstance(kind, click.types.IntParamType | Size) and not isinstance(value, Integral):
        raise UsageError(f"{keyword}={value!r}: give an integer")
    if isinstance(kind, Seconds | Size) and not (isinstance(value, Real) and float(value) > 0):
        raise UsageError(f"{keyword}={value!r}: give a positive number")
    if isinstance(kind, click.IntRange | click.Choice):
        try:
            kind.convert(value, None, None)
        except click.BadParameter as error:
            raise UsageError(f"{keyword}: {error.message}") from None


def _silences(question: Question, later: int) -> Checked:
    from ..analyses.silence import measure_silence
    from ..analyses.silence_report import silence_json, silence_lines

    found = measure_silence(question.calls, later, question.limits)
    return Checked.of(silence_lines(question, found), found, silence_json(question, found), found.trace)


def _measured(question: Question) -> Checked:
    from ..analyses.sizes import measure_sizes
    from ..analyses.sizes_report import run_to_largest, size_lines, sizes_json

    measured = measure_sizes(question.calls, question.bounds, limits=question.limits)
    trace = run_to_largest(question, measured)
    lines = [*size_lines(question, measured), *_run_lines(trace)]
    return Checked.of(lines, measured, sizes_json(question, measured, trace), trace)


def _searched_by_z3(question: Question, steps: int, sends: int | None, seconds: float | None) -> Checked:
    from ..symbolic.bounded_answer import BoundedAnswer
    from ..symbolic.bounded_search import search_steps

    result = search_steps(question, steps, sends, seconds, lambda text: None)
    raise_if_interrupted(result.stopped)
    said = BoundedAnswer(result)
    return Checked.of([*said.result_lines(), *said.run_lines()], result, result.as_json(), said.trace)


def _sought(question: Question, runs: int, seed: int, seconds: float | None) -> Checked:
    from ..seeking.found import lines, seek

    result = seek(question.calls.loaded, question.bounds, question.properties, runs=runs, seed=seed, seconds=seconds)
    return Checked.of([*lines(result), *_run_lines(result.shortest)], result, result.as_json(), result.shortest)


def _run_lines(trace: Trace | None) -> list[str]:
    from ..trace.text import show_run

    return [] if trace is None else ["", show_run(trace, differences=True)]


def several(given: Any) -> tuple[Any, ...]:
    """One value, or several, as a tuple."""
    return (given,) if isinstance(given, str) or callable(given) else tuple(given)
