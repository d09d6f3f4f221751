"""The result of `precede prove MODEL`, and its rendering as text and as JSON.

A proof is an inductive invariant, a list of conjuncts, whose verification conditions Z3 has proved. A copy is a message
to one destination. A hint is a candidate conjunct from the user. The verdict "open" means neither proved nor refuted,
and "outside the subset" means that the prover cannot translate the model's Python code.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from typing import Any

from rich.text import Text

from precede.checker.core.bounds import describe_send_atomicity
from precede.checker.core.departures import readings_suffix
from precede.checker.core.job_result import JobResult
from precede.checker.core.problem import Problem
from precede.checker.core.properties import property_name
from precede.checker.core.result import SendingReport
from precede.checker.core.trace import Trace
from precede.checker.render import report
from precede.checker.render.report import CHANNEL_TEXT, describe_bounds, format_table, warning_lines
from precede.checker.render.run_report import counterexample_lines
from precede.checker.support.errors import VIOLATED
from precede.checker.support.formats import THEOREM
from precede.checker.support.progress import counted
from precede.checker.support.verdicts import Verdict, verdict_exit_code
from ..long_runs import LongRuns
from ..smtlib import Query
from ..trusted.symexec import hypotheses as translation_hypotheses
from ..trusted.symexec.algorithm import CONTROL, STATE
from ..trusted.symexec.protocol import SIGNAL
from ..trusted.symexec.values import Unsupported
from .base.candidates import Conjunct
from .base.conditions import LIVENESS, SYSTEM, Condition
from .ghost_counters.strategy import TERMINATION_HYPOTHESIS

HEADINGS = {
    STATE: 'at every process ("known" messages are those in its causal past)',
    CONTROL: 'on every copy ("earlier" messages are those in the causal past of its send)',
    SIGNAL: 'on every signal ("earlier" messages are those in the causal past of its sender when it left)',
    SYSTEM: "in the whole system (q, e and r are processes, _ is some value; k and d differ unless they are compared)",
}
MAX_LOST_SHOWN = 3
INTERNAL_ERROR = "this is a fault of precede: please report it"
NEEDS_CAUSAL_ORDER = "its proof needs CausalOrder"
FINITE_PAST_LEMMA = "a causal past is finite"
CRASH_LEMMA = "a crashed process, and a packet that its crash cuts off, behave like slow ones that have not moved yet"
CRASH_LIVENESS_LEMMA = (
    "at the end of a fair run, each packet that no crash has cut off has reached its receiver if that is up and "
    "accepts it, and a process that lacks a message which it is owed lacks an earliest one"
)
_GENERAL_HYPOTHESES = (TERMINATION_HYPOTHESIS, *translation_hypotheses.ALL)
"""The hypotheses on which every property relies. Fairness matters only to liveness."""
FAIR_RECEIPTS = "a copy that stays ready is received in the end (weak fairness)"
FAIR_STEPS = "finitely many messages are sent, and a step that stays possible is taken in the end (weak fairness)"


@dataclass
class Outcome(JobResult):
    """The result of a proof attempt; `formats.THEOREM` describes its JSON form."""

    question: Problem  # the model, the properties to prove, and the bound for the checks without Z3
    seeds: int  # with how many random seeds Z3 must prove each condition
    proved: list[str] = field(default_factory=list)  # names of properties, as is `violated`
    violated: list[str] = field(default_factory=list)
    reasons: dict[str, str] = field(default_factory=dict)  # by property, why its proof failed
    invariant: list[Conjunct] = field(default_factory=list)
    guessed: list[Conjunct] = field(default_factory=list)  # the candidates that held in the sampled runs
    lost: dict[Conjunct, Condition] = field(default_factory=dict)  # dropped candidates, with the failed condition
    uses: dict[Condition, tuple[Conjunct, ...]] = field(default_factory=dict)
    """Each proved condition, with the conjuncts that its proof uses."""
    notes: dict[str, str] = field(default_factory=dict)
    """An explanation of each special term that conjuncts may use."""
    lemmas: list[str] = field(default_factory=list)
    """Steps of the proof that are argued by hand, not checked by Z3."""
    queries: list[Query] = field(default_factory=list)
    """The verification conditions that `--smt2` writes."""
    long_runs: LongRuns | None = None
    trace: Trace | None = None
    violation_code: int = VIOLATED
    outside: Unsupported | None = None  # the error for code that cannot be translated
    stopped: str | None = None  # why the attempt ended early
    holds_within_bound: bool = False  # whether model checking found no violation before the proof
    calls: int = 0  # calls of the model in which the formulas were compared with Python
    values: int = 0  # values compared in those calls
    conditions: int = 0  # proved verification conditions
    hard: int = 0  # those of them at which Z3 hit its resource limit with some seed
    explored: int = 0  # process states and copies in which the invariant was rechecked without Z3
    global_states: int = 0  # the same for global states
    seconds: float = 0.0
    sending: SendingReport | None = None  # senders that the model blocks
    falsely_proved: list[str] = field(default_factory=list)  # proved by Z3, but violated in a long run
    evaluated_within_bound: Counter[str] = field(default_factory=Counter)  # by property, in model checking
    skipped_within_bound: Counter[str] = field(default_factory=Counter)
    rewrite: str | None = None  # how to write the model so that a proof which has failed may succeed
    hit_limit: bool = False  # whether a proof failed at a limit that `--effort` raises
    only_for_copies: list[str] = field(default_factory=list)  # proved properties that cannot be applied to signals
    has_causal_order_lemma: bool = False  # whether CausalOrder is none of the properties, but was proved for their sake

    @property
    def skipped(self) -> Counter[str]:
        """For each property of packets, the signals to which it could not be applied."""
        return self.skipped_within_bound + (self.long_runs.skipped_signals if self.long_runs else Counter())

    @property
    def evaluated(self) -> Counter[str]:
        """For each property, the instances that could have violated it: within the bound, and in the long runs."""
        return self.evaluated_within_bound + (self.long_runs.evaluated if self.long_runs else Counter())

    @property
    def warnings(self) -> list[str]:
        """Blocked senders and unreached sends, found within the bound or in a long run."""
        return self.sending.warnings if self.sending else []

    @property
    def names(self) -> list[str]:
        """The properties that were to be proved."""
        return [property_name(p) for p in self.question.properties]

    @property
    def global_sends(self) -> int:
        """The bound on sends for rechecking global conjuncts. It is lower, because plain Python explores these runs."""
        return max(1, self.question.bounds.sends - 1)

    @property
    def verdict(self) -> Verdict:
        """`proved`, `violated`, `open` or `outside the subset`."""
        if self.violated:
            return Verdict.VIOLATED
        if self.outside:
            return Verdict.UNSUPPORTED
        return Verdict.PROVED if self.proved == self.names else Verdict.OPEN

    @property
    def exit_code(self) -> int:
        """0 proved; 11, 12 or 13 violated, as for `precede check`; 3 open; 150 outside the subset."""
        if self.verdict == Verdict.UNSUPPORTED:
            return Unsupported.exit_code
        return verdict_exit_code(self.verdict, [self.violation_code])

    @property
    def verdicts(self) -> dict[str, Verdict]:
        """The verdict on each property, and on a hint that is violated."""
        found = {name: Verdict.PROVED if name in self.proved else Verdict.OPEN for name in self.names}
        return found | dict.fromkeys(self.violated, Verdict.VIOLATED)

    @property
    def on_paper(self) -> list[str]:
        """Everything that Z3 does not check: the arguments that are not mechanised, and the hypotheses."""
        fair = FAIR_RECEIPTS if self.question.calls.model.direct else FAIR_STEPS
        fairness = [fair] if any(name in self.proved for name in LIVENESS) else []
        crashes = [CRASH_LEMMA] if self.question.bounds.crashes else []
        crashes += [CRASH_LIVENESS_LEMMA] if crashes and fairness else []
        return [FINITE_PAST_LEMMA, *self.lemmas, *crashes, *fairness] if self.proved else []

    @property
    def hypotheses(self) -> list[str]:
        """The theorem's assumptions about a run, besides its load and its channels."""
        return [text for text in self.on_paper if text in (FAIR_RECEIPTS, FAIR_STEPS, *_GENERAL_HYPOTHESES)]

    @property
    def explanation(self) -> str | None:
        """The description of the violation at the end of the counterexample, if there is one."""
        if self.trace and self.trace.violation:
            return self.trace.violation.explanation
        return str(self.long_runs.violation) if self.long_runs and self.long_runs.violation else None

    def lines(self) -> Iterator[str | Text]:
        """Yield the report for the terminal."""
        loaded = self.question.calls.loaded
        details = [loaded.model.title, readings_suffix(loaded.readings, loaded.model).removeprefix(", ")]
        details += [f"{name}={value}" for name, value in loaded.settings.items()]
        heading = f"{loaded.name}: {', '.join(part for part in details if part)}".removesuffix(": ")
        if self.long_runs and self.long_runs.violation:
            yield heading
            yield from self._format_long_violation(self.long_runs)
        elif self.violated:
            runs = describe_bounds(self.trace.bounds if self.trace else self.question.bounds)
            verdict = Text(f"violated: {', '.join(self.violated)}; in a run of {runs}", report.STYLES["violated"])
            shown = counterexample_lines(self.trace) if self.trace else []
            yield from report.arrange_report(heading, [verdict, *warning_lines(self.warnings)], shown)
        else:
            yield heading
            yield from self._format_verdicts()
            if self.proved:
                yield from self._format_hypotheses()
                yield from _format_conjuncts("the invariant", self.invariant, self.notes)
                yield from self._format_trusted_base()
                yield from self._format_long_runs()
            if self.verdict != Verdict.PROVED and self.holds_within_bound:
                yield from self._format_advice()

    def _format_long_violation(self, long_runs: LongRuns) -> Iterator[str | Text]:
        for name, violation in long_runs.violations.items():
            run = long_runs.find_run(name)
            yield f"violated: {name}; in a long run ({run.workload}) of {run}"
            yield f"  {violation}"
        if self.trace is None:
            yield "no violating run fits into a trace"
        elif self.trace.violation and len(long_runs.violations) > 1:
            yield f"the counterexample is the run that violates {self.trace.violation.property}"
        if self.falsely_proved:
            yield f"Z3 had proved the property of the translated model; {INTERNAL_ERROR}"
        else:
            yield ""
            yield from self._format_property_table()

    def _format_verdicts(self) -> Iterator[str | Text]:
        """Yield the scope of the theorem with the verdict on each property, or the unsupported code."""
        bounds = self.question.bounds
        if self.outside:
            yield str(self.outside)
            yield from warning_lines(self.warnings)
        else:
            word = "proved" if self.verdict == Verdict.PROVED else "open: neither proved nor refuted"
            scope = f"any number of processes and {bounds.dests}s, {CHANNEL_TEXT[bounds.channel]}"
            scope += ", no self-addressed messages, "
            scope += f"any number of crashes{describe_send_atomicity(bounds)}" if bounds.crashes else "no faults"
            if self.question.calls.model.semantic:
                scope += ", ordering only messages that depend on each other"
            scope += "" if self.has_causal_order_lemma else report.unchecked_order_suffix(self.names)
            yield f"{word} for {scope}"
            yield from warning_lines(self.warnings)
            yield ""
            yield from self._format_property_table()
        if self.stopped:
            yield f"\nincomplete: {self.stopped}"

    def _format_property_table(self) -> list[Text]:
        reasons = {name: self._why_unproved(name) for name in self.names if name not in self.violated}
        reasons |= dict.fromkeys(
            self.only_for_copies, "of copies; signals are skipped, as it cannot be applied to them"
        )
        return format_table([name, verdict, reasons.get(name) or ""] for name, verdict in self.verdicts.items())

    def _why_unproved(self, name: str) -> str | None:
        if name in self.reasons or name in (*self.proved, *self.violated) or "CausalOrder" not in self.reasons:
            return self.reasons.get(name)
        if "CausalOrder" in self.names:
            return NEEDS_CAUSAL_ORDER
        return f"{NEEDS_CAUSAL_ORDER} as a lemma: {self.reasons['CausalOrder']}"

    def _format_hypotheses(self) -> Iterator[str]:
        if self.hypotheses:
            yield "\nhypotheses (assumed, not proved)"
        live = " and ".join(name for name in LIVENESS if name in self.proved)
        for text in self.hypotheses:
            yield f"  {text}" if text in _GENERAL_HYPOTHESES else f"  for {live}: {text}"

    def _format_trusted_base(self) -> Iterator[str]:
        bounds = self.question.bounds
        yield "\nwhat the proof rests on"
        caveat = f"; for {self.hard}, other seeds hit the resource limit" if self.hard else ""
        count_text = "1 condition" if self.conditions == 1 else f"{self.conditions} conditions, each"
        yield f"  Z3 proved {count_text} with {counted(self.seeds, 'seed')}{caveat}"
        if self.has_causal_order_lemma:
            yield "  they include those of CausalOrder, which the proof uses as a lemma"
        yield "  trusted: Z3, precede's theory of pasts and channels, and its translation of the model into formulas"
        yield f"  the translation is not verified; it agreed with Python on {self.values:,} values in random runs"
        for count, what, sends in (
            (self.explored, "process states and copies", bounds.sends),
            (self.global_states, "global states", self.global_sends),
        ):
            if count:
                runs = f"runs of {bounds.processes} processes with at most {counted(sends, 'send')}"
                yield f"  checked without Z3: the invariant holds of all {count:,} {what} in {runs}"
        yield f"  not mechanised: {'; '.join(text for text in self.on_paper if text not in self.hypotheses)}"

    def _format_long_runs(self) -> Iterator[str]:
        if self.long_runs:
            yield "\nlong runs of the Python model, without Z3, found no violation"
            yield from (f"  {line}" for line in self.long_runs.lines())

    def _format_advice(self) -> Iterator[str]:
        if self.lost:
            yield "\nguesses that held in the sampled runs, and could not be proved; the first often points to a bug"
            for conjunct, step in list(self.lost.items())[:MAX_LOST_SHOWN]:
                yield f"  lost at {step.where}: the guess that {conjunct.text}"
            if len(self.lost) > MAX_LOST_SHOWN:
                yield f"  and {len(self.lost) - MAX_LOST_SHOWN} more, which --json lists"
        elif self.reasons and not self.proved:
            title = "guesses that held in the sampled runs; they are not proved, and would not be enough"
            yield from _format_conjuncts(title, self.guessed, self.notes)
        yield f"\nnothing is violated in the runs of {describe_bounds(self.question.bounds)}"
        if not self.proved:  # otherwise they are listed with the proof
            yield from self._format_long_runs()
        if self.rewrite:
            yield f"next: {self.rewrite}"
        elif self.reasons:
            more_effort = "; or try --effort 5, since the search hit a limit" if self.hit_limit else ""
            yield (
                "next: look for a larger counterexample with `precede check --search directed`; or say what a variable "
                f"means with --hint file.py:function{more_effort}"
            )

    def as_json(self) -> dict[str, Any]:
        """Return the versioned JSON object of `precede prove MODEL --json`."""
        loaded, outside, trace = self.question.calls.loaded, self.outside, self.trace
        return THEOREM.document(
            model=loaded.name,
            readings=loaded.readings,
            settings={n: x if isinstance(x, int) else list(map(sorted, x)) for n, x in loaded.settings.items()},
            bounds=self.question.bounds.as_json(),
            verdict=self.verdict,
            exit_code=self.exit_code,
            stopped=self.stopped,
            warnings=self.warnings,
            sending=self.sending and self.sending._asdict(),
            properties={
                name: {
                    "verdict": verdict,
                    "reason": self._why_unproved(name),
                    "evaluated": self.evaluated[name],
                    "skipped": self.skipped[name],
                }
                for name, verdict in self.verdicts.items()
            },
            invariant=[{"about": conjunct.holder, "text": conjunct.text} for conjunct in self.invariant],
            lost=[{"text": c.text, "step": x.step, **_location_json(x.place)} for c, x in self.lost.items()],
            outside=outside and _obstacle_json(outside),
            obstacles=[
                _obstacle_json(one) | {"curable": one.is_curable}
                for one in ([outside, *outside.others] if outside else ())
            ],
            trace_length=len(trace.steps) if trace else None,
            explanation=self.explanation,
            hypotheses=self.hypotheses,
            long_runs=self.long_runs and self.long_runs.as_json(),
            on_paper=self.on_paper,
            global_states=self.global_states,
            **{name: getattr(self, name) for name in ("seeds", "conditions", "hard", "calls", "values", "explored")},
            seconds=round(self.seconds, 3),
        )


def _obstacle_json(error: Unsupported) -> dict[str, Any]:
    return {"what": error.what, "instead": error.instead, **_location_json(error.place)}


def _location_json(location: tuple[str, int] | None) -> dict[str, Any]:
    return dict(zip(("file", "line"), location or (None, None), strict=True))


def _format_conjuncts(title: str, conjuncts: Sequence[Conjunct], notes: dict[str, str]) -> Iterator[str]:
    if not conjuncts:
        return
    yield f"\n{title} (k and d are any processes, V[k] is the item of k, k.t is message t of k)"
    for holder, heading in HEADINGS.items():
        if texts := [f"    {conjunct.text}" for conjunct in conjuncts if conjunct.holder == holder]:
            yield from (f"  {heading}", *texts)
    yield from (f"  {note}" for word, note in notes.items() if any(word in conjunct.text for conjunct in conjuncts))
    if any("required" in conjunct.text for conjunct in conjuncts):
        yield '  a message to d is "required" until its delivery at d, or a later message to d, is in the causal past'
