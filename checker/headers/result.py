"""The result of `precede minimal` for the parts of a header, as text and as JSON."""

import re
import textwrap
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from enum import StrEnum
from typing import TYPE_CHECKING, Any

from rich.text import Text

from precede.checker.core.bounds import Bounds
from precede.checker.core.causal_past import format_message_id, id_of
from precede.checker.core.departures import readings_suffix
from precede.checker.core.job_result import JobResult
from precede.checker.core.loading import LoadedModel
from precede.checker.core.property_records import MINIMALITY
from precede.checker.core.trace.values import encode, format_record
from precede.checker.render.report import describe_bounds, describe_proof_scope, describe_uncompared, format_table
from precede.checker.support.formats import MINIMAL_HEADER
from precede.checker.support.progress import counted, join_with_and
from precede.checker.support.verdicts import Verdict, append_restrictions, require_evidence
from .parts import describe_path

if TYPE_CHECKING:
    from .distance import Distance
    from .refutation import Failure

OPTIMALITY = "the optimality of Kshemkalyani and Singhal"
MAX_PRINTED_STEPS = 24
INDEX = r"(?:[\[({=]|, |is |to |the )%s(?:[\])}, ]|$)"
"""A regular expression for a word as a whole index in a path, as the k in `control[k]` or "whose source is k"."""
LEGEND = {
    r"\*": "* is anything",
    INDEX % "j": "j is any process",
    INDEX % "k": "k is a third process",
    INDEX % "l": "l a fourth",
    r"\{": "{...} selects entries",
}
"""The explanation of each symbol in a path, by a regular expression that finds it."""
RELAY_LEGEND = {
    INDEX % "author": "the author made the message",
    INDEX % "relay": "a relay is another process that passes it on",
    INDEX % "k": "k is neither author, relay nor receiver",
    INDEX % "l": "l is another such process",
}


def list_symbols(paths: list[str], legend: dict[str, str]) -> list[str]:
    """Return the explanations of the symbols that remain when these paths are put into words."""
    printed = " ".join(map(describe_path, paths))
    return [text for pattern, text in legend.items() if re.search(pattern, printed)]


class Need(StrEnum):
    """Whether a part of the header is needed. A member is the string that JSON has for it."""

    NEVER = "never needed"
    NOT_WITHIN_BOUND = "not needed within the bound"
    NEEDED = "needed"
    SAVES_SPACE = "keeps the rest small"
    UNDECIDED = "undecided"


@dataclass(frozen=True)
class PartResult:
    """One part of the header. `name` is the variable that holds it in the model's code, if its `path` has no name.

    `repeats` is an expression that it equalled in all sampled packets. `failure` is what goes wrong without it and the
    parts `once_gone`. `read_as` names the constants that replace it, unless they are 0, None or empty.
    """

    path: str
    name: str | None
    need: Need
    repeats: str | None = None
    failure: Failure | None = None
    once_gone: tuple[str, ...] = ()
    read_as: str | None = None

    @property
    def label(self) -> str:
        """The path in words, with the name if there is one."""
        return describe_path(self.path) + (f" ({self.name})" if self.name else "")


@dataclass(repr=False)
class HeaderResult(JobResult):
    """The result of `precede minimal` for the parts of a header. It is true if every part is needed."""

    loaded: LoadedModel
    bounds: Bounds
    parts: list[PartResult] = field(default_factory=list)
    """First the parts that can go together, then the others. Each has a `path`, a `need` and a `failure`."""
    properties: tuple[str, ...] = ()
    """The properties that the model keeps without the removable parts; empty until that has been tested."""
    evidence: list[str] = field(default_factory=list)
    """The runs beyond the bound in which that was tested."""
    proved: tuple[str, ...] = ()
    """The properties that are proved of the model without the parts that are never needed."""
    hypotheses: list[str] = field(default_factory=list)
    """What that proof assumes."""
    uncompared: list[tuple[str, int]] = field(default_factory=list)
    """The file and line of each branch of the model that this proof has never compared with Python."""
    why_unproved: str | None = None
    distance: Distance | None = None
    """The sizes of the headers, beside those of the optimal algorithm."""
    needless_wait: Failure | None = None
    """A run in which the model holds a message back longer than causal order requires."""
    delays_sends: bool = False
    """Whether the model refuses a send in some state."""
    fault: Failure | None = None
    """A run in which the model is wrong even with its whole header."""
    hint: str | None = None
    """A line before the report, if the `fault` may be due to an option."""
    opaque: str | None = None
    """A clause on a value in the header that may have parts, which were not examined."""
    evaluated: int = 0
    """The number of sampled packets and signals."""
    stopped: str | None = None
    seconds: float = 0.0
    has_relays: bool = False
    """Whether processes pass on the messages of others. Paths then tell the author from the relay."""
    verbose: bool = False
    """Whether the text has all tests, the run for each needed part, and the distance from the optimum."""
    trace = None  # each part has a run of its own

    @property
    def removable(self) -> list[PartResult]:
        """The parts that can go together."""
        return [part for part in self.parts if part.need in (Need.NEVER, Need.NOT_WITHIN_BOUND)]

    @property
    def _is_removal_proved(self) -> bool:
        return all(part.need is Need.NEVER for part in self.removable)

    @property
    def why_incomplete(self) -> str | None:
        """Why some question is unanswered; None if none is."""
        if self.stopped or self.fault:
            return self.stopped
        undecided = [part.label for part in self.parts if part.need is Need.UNDECIDED]
        if undecided:
            return f"it is not known whether {undecided[0]} is needed"
        if self.opaque:
            return self.opaque
        remedy = "look at why `send` returns no step"
        return require_evidence(Verdict.HOLDS, self.evaluated, reason="no packet is sent", remedy=remedy).note or None

    @property
    def verdict(self) -> Verdict:
        """`violated` if a part is not needed or the model is wrong; else `holds` or `incomplete`."""
        if self.removable or self.fault:
            return Verdict.VIOLATED
        return Verdict.INCOMPLETE if self.why_incomplete else Verdict.HOLDS

    @property
    def holds(self) -> bool:
        """Whether every part is needed."""
        return self.verdict == Verdict.HOLDS

    @property
    def summary(self) -> str:
        """The reason for the verdict, in one clause."""
        if self.fault:
            clause = "" if self.fault.property == MINIMALITY.name else " even with its whole header"
            return f"the model violates {self.fault.property}{clause}"
        if self.removable:
            labels = ", ".join(part.label for part in self.removable)
            return f"{'' if self._is_removal_proved else 'within the bound, '}the header does not need {labels}"
        if reason := self.why_incomplete:
            return reason
        return "no part of the header can go" if self.parts else "the sampled headers are empty"

    @property
    def restrictions(self) -> list[str]:
        """What "holds" does not mean, or what the advice to remove parts assumes."""
        if self.holds:
            return [f"that is weaker than {OPTIMALITY}"]
        return ["assuming no duplicates or losses"] if self.removable and not self.fault else []

    def lines(self) -> Iterator[str | Text]:
        """Yield the answer, the table of parts, and what is proved or tested of the model without those that can go."""
        loaded, model = self.loaded, self.loaded.model
        yield from filter(None, [self.hint])
        heading = f"{loaded.name}{': ' if model.title else ''}{model.title}{readings_suffix(loaded.readings, model)}"
        if self.removable and not self.fault:
            labels = join_with_and([part.label for part in self.removable])
            answer = f"{labels} can go" if self._is_removal_proved else f"{labels} can go, up to {self._bound}"
            yield append_restrictions(answer, self.restrictions)
            yield heading
        else:
            yield heading
            yield append_restrictions(f"{self.verdict}: {self.summary}", self.restrictions)
        if self.fault:
            yield from _format_failure(self.fault)
            return
        details = (self._format_runs, self._format_distance) if self.verbose else ()
        for section in (self._format_parts, self._format_evidence, *details, self._format_wait):
            if lines := list(section()):
                yield from ("", *lines)
        if self.removable and (reason := self.stopped or self.opaque):
            yield from ("", f"the rest is incomplete: {reason}")

    @property
    def _bound(self) -> str:
        return f"{self.bounds.processes} processes and {counted(self.bounds.sends, 'send')}"

    def _format_parts(self) -> Iterator[str | Text]:
        yield from format_table([part.label, self._format_need(part)] for part in self.parts)
        legend = LEGEND | RELAY_LEGEND if self.has_relays else LEGEND
        if symbols := list_symbols([part.path for part in self.parts], legend):
            yield f"  ({', '.join(symbols)})"

    def _format_need(self, part: PartResult) -> str:
        if part in self.removable:
            text = part.need.value if part.need is Need.NEVER else f"not needed up to {self._bound}"
            return f"{text} (read as {part.read_as})" if part.read_as else text
        if part.need is not Need.NEEDED:
            return part.need.value
        others = " and ".join(map(describe_path, part.once_gone))
        text = f"needed if you remove {others}" if others else "needed"
        return f"{text}, but repeats {part.repeats}" if part.repeats else text

    def _format_evidence(self) -> Iterator[str]:
        if not self.removable:
            return
        yield f"without {'that part' if len(self.removable) == 1 else f'these {len(self.removable)} parts together'}"
        if self.proved:
            scope = "" if self._is_removal_proved else ', if only those go that are "never needed"'
            proved = ", ".join(self.proved) + describe_uncompared(self.uncompared)
            yield f"  proved for {describe_proof_scope(self.bounds, size=None)}{scope}: {proved}"
            yield from (f"    assumed: {hypothesis}" for hypothesis in self.hypotheses)
        if self.why_unproved:
            yield f"  not proved{' for all of them' if self.proved else ''}: {self.why_unproved}"
        if self.verbose or not self._is_removal_proved:
            yield f"  tested: {', '.join(self.properties)}"
            yield from (f"    in {runs}" for runs in (f"all runs of {describe_bounds(self.bounds)}", *self.evidence))

    def _format_runs(self) -> Iterator[str]:
        for part in self.parts:
            if failure := part.failure:
                heading = f"without {' and '.join((part.label, *map(describe_path, part.once_gone)))}"
                outcome = "the model fails" if failure.error else f"{failure.property} is violated"
                yield f"{heading}, {outcome}{_format_length(failure)}" if part.need is Need.NEEDED else heading
                yield from _format_failure(failure)

    def _format_distance(self) -> Iterator[str | Text]:
        if (distance := self.distance) is None:
            return
        packets = f"{'all' if distance.is_complete else 'the first'} {distance.packets:,} packets"
        yield f"distance from the optimum, over {packets} of {self._bound}"
        sizes = {"entries in the header (counters of 0 are free)": distance.carried}
        if self.removable:
            sizes["without the parts that are not needed"] = distance.reduced
        sizes["facts that causal order requires, as ks carries"] = distance.required
        rows = [[name, f"{size.mean:.2f}", str(size.most)] for name, size in sizes.items()]
        yield from format_table([["", "mean", "most"], *rows], right=(1, 2))
        if excess := distance.excess:
            packet = f"{format_message_id(id_of(excess.packet.message))} to {excess.packet.to}"
            facts = ", ".join(f"{format_message_id(message)} must reach {d}" for message, d in sorted(excess.required))
            entries = counted(excess.entries, "entry", "entries")
            yield f"  the largest excess: {packet} has {entries} for {counted(len(excess.required), 'fact')}"
            yield from _format_steps(excess.steps, "    ")
            yield f"    carried: {format_record(encode(excess.packet.control))}"
            yield f"    required: {facts or 'nothing'}"
        model = self.loaded.model
        if not model.direct or model.semantic or self.bounds.channel != "unordered" or self.needless_wait:
            yield "  ordered channels, signals, relays, longer waits or a weaker order can take the place of facts"

    def _format_wait(self) -> Iterator[str]:
        if self.needless_wait:
            yield f"a message waits longer than causal order requires{_format_length(self.needless_wait)}"
            yield from _format_failure(self.needless_wait) if self.verbose else ()
        elif self.verbose and self.properties and self.evaluated:
            yield f"no message waits at its receiver longer than causal order requires, up to {self._bound}"
        if self.delays_sends:
            yield "the model makes senders wait, which causal order does not require"

    def as_json(self) -> dict[str, Any]:
        """Return the versioned JSON object that `--json` prints."""
        parts = [
            vars(part) | {"once_gone": list(part.once_gone), "failure": _failure_json(part.failure)}
            for part in self.parts
        ]
        return MINIMAL_HEADER.document(
            model=self.loaded.name,
            readings=self.loaded.readings,
            settings={key: str(value) for key, value in self.loaded.settings.items()},
            bounds=self.bounds.as_json(),
            verdict=self.verdict,
            exit_code=self.exit_code,
            complete=self.why_incomplete is None,
            stopped=self.why_incomplete,
            evaluated=self.evaluated,
            restrictions=self.restrictions,
            parts=parts,
            tested=list(self.properties),
            evidence=self.evidence,
            proved=list(self.proved),
            hypotheses=self.hypotheses,
            uncompared_branches=[{"file": file, "line": line} for file, line in self.uncompared],
            why_unproved=self.why_unproved,
            distance=self.distance and _distance_json(self.distance),
            needless_wait=_failure_json(self.needless_wait),
            delays_sends=self.delays_sends,
            fault=_failure_json(self.fault),
            seconds=round(self.seconds, 3),
        )


def _format_length(failure: Failure) -> str:
    if not failure.steps:
        return ""
    return f" after {counted(len(failure.steps), 'step')}{'' if failure.is_shortest else ' (the shortest run found)'}"


def _format_failure(failure: Failure) -> list[str]:
    return [*_format_steps(failure.steps, "  "), f"  {failure.explanation}"]


def _format_steps(steps: Sequence[str], indent: str) -> list[str]:
    """Join the steps of a run into lines, and leave out the middle of a long one."""
    if len(steps) > MAX_PRINTED_STEPS:
        steps = [*steps[: MAX_PRINTED_STEPS // 2], "...", *steps[-MAX_PRINTED_STEPS // 2 :]]
    return textwrap.wrap("; ".join(steps), 116, initial_indent=indent, subsequent_indent=indent)


def _failure_json(failure: Failure | None) -> dict[str, Any] | None:
    if failure is None:
        return None
    return {
        "property": failure.property,
        "explanation": failure.explanation,
        "steps": list(failure.steps),
        "shortest": failure.is_shortest,
    }


def _distance_json(distance: Distance) -> dict[str, Any]:
    excess = None
    if worst := distance.excess:
        excess = {
            "to": worst.packet.to,
            "entries": worst.entries,
            "facts": len(worst.required),
            "steps": [*worst.steps],
        }
    sizes = {name: getattr(distance, name)._asdict() for name in ("carried", "reduced", "required")}
    return {"packets": distance.packets, "complete": distance.is_complete, **sizes, "excess": excess}
