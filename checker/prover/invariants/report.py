"""Formats the result of `precede prove MODEL` (findings.py) for the terminal.

A violation is shown with its counterexample. Otherwise the report has, in this order: the scope of the theorem and the
verdict on each property; the hypotheses; the invariant; if verbose, what the proof trusts and the long test runs; the
formulas, if asked for; and, if something is not proved, where the induction fails and what to try next. If
only the delivery rule of a model with a buffer is proved, that comes first.
"""

import re
from collections.abc import Iterator, Sequence
from dataclasses import replace

from rich.text import Text

from precede.checker.core.departures import describe_departures, readings_suffix
from precede.checker.core.property_records import CAUSAL_ORDER, DELIVERY, INTEGRITY, SEND_PROGRESS
from precede.checker.core.result import describe_unchecked
from precede.checker.render import report
from precede.checker.render.report import (
    describe_bounds,
    describe_proof_scope,
    describe_uncompared,
    format_table,
    warning_lines,
)
from precede.checker.support.progress import counted
from precede.checker.support.verdicts import Verdict, append_restrictions
from ..trusted.assumptions import GENERAL_HYPOTHESES
from ..trusted.requirements import find_send_limit
from ..trusted.symexec.translation.model_interface import CONTROL, SIGNAL, STATE
from ..trusted.theories.theory import LIVENESS, REQUIRED, SYSTEM, Conjunct
from .explanation.hold_back import BufferObstacle
from .findings import ProofFindings
from .long_runs import format_long_runs
from .rule.result import RuleResult

HAS_EVERY_KEY = re.compile(r".+ always has (?:\w+|\([\w, ]+\))|(?:if k is not d, then )?\S+ of [kd] has [kd]")
"""A conjunct that only says which keys a dict has from the start. The proof needs it, but it tells a reader nothing."""
HEADINGS = {
    STATE: 'at every process ("known" messages are those in its causal past)',
    CONTROL: 'on every packet ("earlier" messages are those in the causal past of its send)',
    SIGNAL: 'on every signal ("earlier" messages are those in the causal past of its sender when it left)',
    SYSTEM: "in the whole system ({}k and d differ unless they are compared)",
}
LEGEND = {r"[\w.]+\[k\]": ", {} is the item of k", r"\b\w\.[tu]\b": ", k.t is message t of k"}
SYSTEM_LEGEND = {r"\b[qer]\b": "q, e and r are processes, ", r"\b_\b": "_ is some value, "}
"""The explanation of each symbol in a conjunct, by a regular expression that finds it."""
COMMON_NOTES = {
    REQUIRED: f'a message to d is "{REQUIRED}" until its delivery at d, or a later message to d, is in the causal past'
}
"""The footnotes that any proof may need, by the term that each explains. A strategy adds its own `notes`."""
DEFAULT_PROPERTIES = (CAUSAL_ORDER.name, DELIVERY.name, INTEGRITY.name, SEND_PROGRESS.name)
"""What a reader takes "proved" to cover, unless the verdict says otherwise."""
MAX_LOST_SHOWN = 3
"""How many of the guesses that could not be proved are printed."""
INTERNAL_ERROR = "this is a fault of precede: please report it"


def format_report(
    outcome: ProofFindings, verbose: bool = False, rule: RuleResult | None = None
) -> Iterator[str | Text]:
    """Yield the report for the terminal, with what is known about the model's delivery `rule`."""
    loaded = outcome.question.calls.loaded
    if outcome.outside and outcome.outside.is_in_property:
        rule = None  # the buffer is not the obstacle
    # The heading names the model, its readings (interpretations of ambiguous steps of a paper) and its parameters.
    details = [loaded.model.title, readings_suffix(loaded.readings, loaded.model).removeprefix(", ")]
    details += [f"{name}={value}" for name, value in loaded.settings.items()]
    heading = f"{loaded.name}: {', '.join(part for part in details if part)}".removesuffix(": ")
    if outcome.violated:
        yield from _format_violation(outcome, heading, verbose)
    elif rule and rule.proof is not None and not verbose:
        yield heading
        yield from _format_rule(rule, rule.proof, verbose)
        yield from _summarise_whole_model(outcome, rule)
    else:
        yield heading
        if rule and rule.proof is not None:
            yield from _format_rule(rule, rule.proof, verbose)
        yield from _format_verdicts(outcome)
        if rule:
            yield from _format_rule_advice(outcome, rule)
        if outcome.proved:
            yield from _format_hypotheses(outcome)
            yield from _format_proof(outcome, "the invariant", verbose)
        if outcome.formulas:
            yield from outcome.formulas.lines()
        if outcome.verdict != Verdict.PROVED:
            yield from _format_advice(outcome, verbose, rule)


def _format_proof(proof: ProofFindings, title: str, verbose: bool) -> Iterator[str]:
    """Yield the invariant under this title; if verbose, also what the proof rests on."""
    invariant = [one for one in proof.invariant if verbose or not HAS_EVERY_KEY.fullmatch(one.text)]
    hidden = [] if verbose else [one for one in invariant if one in proof.buffer_conjuncts]
    shown = [one for one in invariant if one not in hidden]
    yield from _format_conjuncts(title, shown, proof.notes)
    if hidden:
        count = counted(len(hidden), "statement")
        lead = "  and" if shown else f"\n{title} has"
        yield f"{lead} {count} about where messages are, which --verbose lists"
    if verbose:
        yield from _format_trusted_base(proof)
        yield from _format_long_runs(proof)


def _format_rule(rule: RuleResult, proof: ProofFindings, verbose: bool) -> Iterator[str]:
    verdict, *details = rule.describe_proof()
    yield append_restrictions(verdict, list_restrictions(proof))
    yield from details
    yield from _format_hypotheses(proof)
    yield from rule.describe_comparison()
    yield from _format_proof(proof, "the invariant of the rule", verbose)
    yield "\nthe whole model, with its buffer, has no proof"


def _summarise_whole_model(outcome: ProofFindings, rule: RuleResult) -> Iterator[str | Text]:
    """Yield what a reader needs to know of the whole model once its rule is proved."""
    if outcome.outside:
        where = "{}, line {}: ".format(*outcome.outside.place) if outcome.outside.place else ""
        yield f"unsupported: {where}{outcome.outside.what}"
        if isinstance(outcome.outside, BufferObstacle) and outcome.outside.rewriting:
            yield f"  {outcome.outside.rewriting}"
    else:
        yield from _format_property_table(outcome)
    if outcome.proved:
        yield from _format_hypotheses(outcome)
    if outcome.formulas:
        yield from outcome.formulas.lines()
    yield from warning_lines(outcome.warnings)
    if outcome.stopped:
        yield f"\nincomplete: {outcome.stopped}"
    yield from _format_searches(outcome)
    if outcome.remedy and not (outcome.remedy.is_limit or outcome.remedy.direct_model):
        yield from outcome.remedy.lines()
    if rule.covers(outcome) and not outcome.has_undeclared_size:
        yield "\nwith --rule this result has exit code 0; --verbose shows how to rewrite the rule as a proved model"


def _format_rule_advice(outcome: ProofFindings, rule: RuleResult) -> Iterator[str]:
    """Yield how to have the proved rule as a model, or why it is not proved, unless the verdict has said that."""
    said = f"{outcome.outside} {outcome.remedy and outcome.remedy.direct_model}"
    if rule.direct_model and rule.direct_model.partition("\n")[0] not in said:
        yield f"\nfor a model that is proved, {rule.direct_model}"
    elif rule.proof is None and rule.reason and rule.reason not in said:
        yield from ("", *rule.describe_proof())


def _format_conjuncts(title: str, conjuncts: Sequence[Conjunct], notes: dict[str, str]) -> Iterator[str]:
    """Yield the conjuncts under a heading for each holder, and the `notes` that explain their special words."""
    if not conjuncts:
        return
    yield f"\n{title} (k and d are any processes{_explain_symbols(LEGEND, [one.text for one in conjuncts])})"
    for holder, heading in HEADINGS.items():
        texts = [f"    {conjunct.text}" for conjunct in conjuncts if conjunct.holder == holder]
        if texts:
            yield from (f"  {heading.format(_explain_symbols(SYSTEM_LEGEND, texts))}", *texts)
    for term, note in (notes | COMMON_NOTES).items():  # a term is explained only if it has been printed
        if any(term in conjunct.text for conjunct in conjuncts):
            yield f"  {note}"


def _explain_symbols(legend: dict[str, str], texts: list[str]) -> str:
    """Return the explanations of those symbols of the legend that occur in the texts."""
    printed = " ".join(texts)
    explanation = ""
    for pattern, words in legend.items():
        if found := re.search(pattern, printed):
            explanation += words.format(found[0])  # the first occurrence, such as V[k], serves as the example
    return explanation


def _format_violation(outcome: ProofFindings, heading: str, verbose: bool) -> Iterator[str | Text]:
    from precede.checker.core.explanation.model_prints import format_prints
    from precede.checker.render.run_report import counterexample_lines

    trace = outcome.trace
    runs = describe_bounds(trace.bounds if trace else outcome.question.bounds)
    violated = report.format_violated(outcome.violated, trace.violation.property if trace and trace.violation else None)
    verdict = Text(f"{violated}; in a run of {runs}", report.STYLES["violated"])
    shown = counterexample_lines(trace, verbose) if trace else []
    if trace and not trace.is_excerpt:
        shown += format_prints(outcome.question.calls, trace.bounds, trace.schedule)
    yield from report.arrange_report(heading, [verdict, *warning_lines(outcome.warnings)], shown)
    yield from _format_other_verdicts(outcome)


def _format_other_verdicts(outcome: ProofFindings) -> Iterator[str | Text]:
    """Yield what Z3 has proved of a model that violates a property."""
    if outcome.falsely_proved:
        yield f"\nZ3 had proved the property of the translated model; {INTERNAL_ERROR}"
    elif outcome.proved:
        yield f"\nfor exactly {size} processes" if (size := outcome.question.size) else ""
        yield from _format_property_table(outcome)


def _format_verdicts(outcome: ProofFindings) -> Iterator[str | Text]:
    """Yield the scope of the theorem with the verdict on each property, or the unsupported code."""
    bounds = outcome.question.bounds
    if outcome.outside:
        yield str(outcome.outside)
        yield from warning_lines(outcome.warnings)
    else:
        word = "proved" if outcome.verdict == Verdict.PROVED else "open: neither proved nor refuted"
        if outcome.has_undeclared_size and outcome.proved == outcome.names:
            word = "open for other numbers of processes; proved"
        scope = describe_proof_scope(bounds, outcome.question.size)
        if outcome.question.calls.model.semantic:
            scope += ", ordering only messages that depend on each other"
        yield append_restrictions(f"{word} for {scope}", list_restrictions(outcome))
        if outcome.remedy and outcome.remedy.direct_model:
            yield outcome.remedy.direct_model
        yield from warning_lines(outcome.warnings)
        yield from _format_choices(outcome)
        yield ""
        yield from _format_property_table(outcome)
    if outcome.stopped and outcome.verdict == Verdict.PROVED:
        yield f"\nthe proof stands, but its tests in long runs are incomplete: {outcome.stopped}"
    elif outcome.stopped:
        yield f"\nincomplete: {outcome.stopped}"


def _format_choices(outcome: ProofFindings) -> Iterator[str]:
    """Yield the readings that depart from the paper, and the parameters that have kept their defaults."""
    loaded = outcome.question.calls.loaded
    yield from (f"reading: {notice}" for notice in describe_departures(loaded.name, loaded.readings))
    for name, (_, parameter) in loaded.model.parameters().items():
        if name not in loaded.settings and isinstance(value := getattr(loaded.model, name), int):
            yield f"parameter: only for {name}={value} ({parameter.description})".removesuffix(" ()")


def _format_property_table(outcome: ProofFindings) -> list[Text]:
    reasons = {name: outcome.why_unproved(name) for name in outcome.names if name not in outcome.violated}
    return format_table([name, verdict, reasons.get(name) or ""] for name, verdict in outcome.verdicts.items())


def list_restrictions(outcome: ProofFindings) -> list[str]:
    """Return the clauses on what a proof has left out. Its hypotheses are part of the theorem, and stand apart."""
    if outcome.verdict == Verdict.VIOLATED or outcome.outside:
        return []
    lemmas = [CAUSAL_ORDER.name] if outcome.has_causal_order_lemma else []
    uncompared = describe_uncompared(outcome.uncompared).removeprefix("; ")
    clauses = describe_unchecked([*lemmas, *outcome.names], DEFAULT_PROPERTIES)
    if SEND_PROGRESS.name in outcome.proved and (limit := find_send_limit(outcome.question)):
        clauses.append(f"SendProgress covers only the {counted(limit, 'send')} that the class declares")
    return [*clauses, *filter(None, [uncompared])]


def _format_hypotheses(outcome: ProofFindings) -> Iterator[str]:
    live = " and ".join(name for name in LIVENESS if name in outcome.proved)
    for text in outcome.hypotheses:
        yield f"  assumed{'' if text in GENERAL_HYPOTHESES else f' for {live}'}: {text}"


def _format_trusted_base(outcome: ProofFindings) -> Iterator[str]:
    bounds = outcome.question.bounds
    yield "\nwhat the proof rests on"
    caveat = f"; for {outcome.hard}, other seeds hit the resource limit" if outcome.hard else ""
    count_text = "1 condition" if outcome.conditions == 1 else f"{outcome.conditions} conditions, each"
    yield f"  Z3 proved {count_text} with {counted(outcome.seeds, 'seed')}{caveat}"
    if outcome.has_causal_order_lemma:
        yield "  they include those of CausalOrder, which the proof uses as a lemma"
    yield "  trusted: Z3, precede's theory of pasts and channels, and its translation of the model into formulas"
    branches = "" if outcome.uncompared else ", on every branch"
    yield f"  the translation is not verified; it agreed with Python on {outcome.values:,} values{branches}"
    for count, what, sends in (
        (outcome.explored, "process states and packets", bounds.sends),
        (outcome.global_states, "global states", outcome.global_sends),
    ):
        if count:
            runs = f"runs of {bounds.processes} processes with at most {counted(sends, 'send')}"
            yield f"  checked without Z3: the invariant holds of all {count:,} {what} in {runs}"
    yield f"  not mechanised: {'; '.join(text for text in outcome.on_paper if text not in outcome.hypotheses)}"


def _format_long_runs(outcome: ProofFindings) -> Iterator[str]:
    if outcome.long_runs:
        yield "\nlong runs of the Python model, without Z3, found no violation"
        yield from (f"  {line}" for line in format_long_runs(outcome.long_runs))


def _format_searches(outcome: ProofFindings) -> Iterator[str]:
    if outcome.holds_within_bound:
        yield f"\nnothing is violated in the runs of {describe_bounds(outcome.question.bounds)}"
    elif outcome.larger_checks:
        yield ""
    for result in outcome.larger_checks:
        runs = f"the runs of {describe_bounds(result.bounds)}"
        yield f"nothing is violated in {runs}" if result.complete else f"only some of {runs} were searched"


def _format_advice(outcome: ProofFindings, verbose: bool, rule: RuleResult | None) -> Iterator[str]:
    yield from _format_searches(outcome)
    if verbose and not outcome.proved:  # otherwise they are listed with the proof
        yield from _format_long_runs(outcome)
    if outcome.lost:
        yield "\ncandidates for the invariant that held in the sampled runs, and could not be proved"
        for conjunct, step in list(outcome.lost.items())[:MAX_LOST_SHOWN]:
            yield f"  lost at {step.where}: {conjunct.text}"
        if len(outcome.lost) > MAX_LOST_SHOWN:
            yield f"  and {len(outcome.lost) - MAX_LOST_SHOWN} more, which --json lists"
    if outcome.failure:
        yield from outcome.failure.lines()
    if outcome.remedy and rule and rule.direct_model:  # which is a remedy, and has been printed
        yield from replace(outcome.remedy, direct_model=rule.direct_model).lines()
    elif outcome.remedy:
        yield from outcome.remedy.lines()
