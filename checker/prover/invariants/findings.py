"""The findings of an attempt to prove a model: what was proved, with which invariant, and how it was tested.

theorem.py fills them in, stage by stage. report.py formats them as text, and outcome.py as JSON.
"""

from collections import Counter
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from precede.checker.core.job_result import Judgement
from precede.checker.core.problem import Problem
from precede.checker.core.property_records import CAUSAL_ORDER, SEND_PROGRESS
from precede.checker.core.result import Result, SendingReport
from precede.checker.core.trace import Trace
from precede.checker.search.beyond.result import Samples
from precede.checker.support.errors import VIOLATED
from precede.checker.support.verdicts import Verdict
from ..smtlib import Query
from ..trusted.assumptions import (
    CRASH_LEMMA,
    CRASH_LIVENESS_LEMMA,
    FAIR_RECEIPTS,
    FAIR_STEPS,
    FINITE_PAST_LEMMA,
    GENERAL_HYPOTHESES,
)
from ..trusted.requirements import list_goals
from ..trusted.symexec.errors import Unsupported
from ..trusted.theories.theory import LIVENESS, Condition, Conjunct
from ..trusted.verdict import decide_verdict
from .explanation.diagnosis import Failure, Remedy
from .induction import Induction

if TYPE_CHECKING:
    from .explanation.listing import Listing

NEEDS_CAUSAL_ORDER = "its proof needs CausalOrder"


@dataclass
class ProofFindings(Judgement):
    """All that a proof attempt has found out so far, and its verdict."""

    question: Problem  # the model, the properties to prove, and the bound for the checks without Z3
    seeds: int  # with how many random seeds Z3 must prove each condition

    # The verdict. Properties are given by their names.
    proved: list[str] = field(default_factory=list)
    violated: list[str] = field(default_factory=list)
    reasons: dict[str, str] = field(default_factory=dict)  # by property, why its proof failed
    outside: Unsupported | None = None  # the error for code that cannot be translated
    stopped: str | None = None  # why the attempt ended early
    has_undeclared_size: bool = False  # whether the only number of processes was inferred from the model's errors
    seconds: float = 0.0

    # The proof.
    invariant: list[Conjunct] = field(default_factory=list)  # that of the proved properties
    buffer_conjuncts: list[Conjunct] = field(default_factory=list)  # those of it that only track waiting messages
    uses: dict[Condition, tuple[Conjunct, ...]] = field(default_factory=dict)  # the conjuncts that prove each condition
    conditions: int = 0  # proved verification conditions
    hard: int = 0  # those of them at which Z3 hit its resource limit with some seed
    has_causal_order_lemma: bool = False  # whether CausalOrder is none of the properties, but was proved for their sake
    lemmas: list[str] = field(default_factory=list)  # the steps that are argued by hand, not checked by Z3
    notes: dict[str, str] = field(default_factory=dict)  # an explanation of each special term in the conjuncts
    queries: list[Query] = field(default_factory=list)  # the verification conditions, for `--smt2`
    formulas: Listing | None = None  # the reduced invariant, for `--formulas`

    # A violation.
    trace: Trace | None = None  # the counterexample
    violation_code: int = VIOLATED  # the exit code for the kind of violation
    falsely_proved: list[str] = field(default_factory=list)  # proved by Z3, but violated in a long run
    hint: str | None = None  # a line before the report, if the violation may be due to an option

    # A failed proof.
    guessed: list[Conjunct] = field(default_factory=list)  # the candidates that held in the sampled runs
    lost: dict[Conjunct, Condition] = field(default_factory=dict)  # dropped candidates, with the failed condition
    hit_limit: bool = False  # whether a proof failed at a limit that `--effort` raises
    rewrite: str | None = None  # a known limit of the theory, at which a proof has failed
    induction: Induction | None = None  # the search behind this result, until it has been explained
    failure: Failure | None = None  # where the induction fails
    remedy: Remedy | None = None  # what to do about that

    # The tests without Z3.
    holds_within_bound: bool = False  # whether model checking found no violation before the proof
    evaluated_within_bound: Counter[str] = field(default_factory=Counter)  # by property, in model checking
    sending: SendingReport | None = None  # senders that the model blocks
    larger_checks: list[Result] = field(default_factory=list)  # exhaustive searches that found nothing after the proof
    long_runs: Samples | None = None
    explored: int = 0  # process states and copies in which the invariant was evaluated
    global_states: int = 0  # the same for global states
    calls: int = 0  # calls of the model in which the formulas were compared with Python
    values: int = 0  # values compared in those calls
    uncompared: list[tuple[str, int]] = field(default_factory=list)  # (file, line) of the branches that none has taken

    @property
    def trace_length(self) -> int | None:
        """The steps of the counterexample, if one is recorded."""
        return len(self.trace.steps) if self.trace else None

    @property
    def evaluated(self) -> Counter[str]:
        """For each property, the instances that could have violated it: within the bound, and in the long runs."""
        # A check that meets no refusal does not look for blocked senders. Each send of a run is an instance then.
        sends = Counter({SEND_PROGRESS.name: self.sending.reached or 0} if self.sending else {})
        return (self.evaluated_within_bound | sends) + (self.long_runs.evaluated if self.long_runs else Counter())

    @property
    def warnings(self) -> list[str]:
        """A line if no run within the bound has all its sends."""
        return self.sending.warnings if self.sending and not self.violated else []

    @property
    def names(self) -> list[str]:
        """The properties that were to be proved."""
        return list_goals(self.question)

    @property
    def global_sends(self) -> int:
        """The bound on sends for rechecking global conjuncts. It is lower, because plain Python explores these runs."""
        return max(1, self.question.bounds.sends - 1)

    @property
    def verdict(self) -> Verdict:
        """`proved`, `violated`, `open` or `outside the subset`."""
        verdict = decide_verdict(self.names, self.proved, self.violated, is_supported=self.outside is None)
        return Verdict.OPEN if verdict == Verdict.PROVED and self.has_undeclared_size else verdict

    @property
    def failure_codes(self) -> list[int]:
        """11, 12 or 13, as for `precede check`."""
        return [self.violation_code]

    @property
    def verdicts(self) -> dict[str, Verdict]:
        """The verdict on each property, and on a hint that is violated."""
        found = {name: Verdict.PROVED if name in self.proved else Verdict.OPEN for name in self.names}
        return found | dict.fromkeys(self.violated, Verdict.VIOLATED)

    @property
    def on_paper(self) -> list[str]:
        """Everything that Z3 does not check: the arguments that are not mechanised, and the hypotheses."""
        # A direct model delivers each packet as it receives it, so only its receipts must be fair.
        fair = FAIR_RECEIPTS if self.question.calls.model.direct else FAIR_STEPS
        fairness = [fair] if any(name in self.proved for name in LIVENESS) else []
        crashes = [CRASH_LEMMA] if self.question.bounds.crashes else []
        crashes += [CRASH_LIVENESS_LEMMA] if crashes and fairness else []
        return [FINITE_PAST_LEMMA, *self.lemmas, *crashes, *fairness] if self.proved else []

    @property
    def hypotheses(self) -> list[str]:
        """The theorem's assumptions about a run, besides the kinds of its sends and channels."""
        return [text for text in self.on_paper if text in (FAIR_RECEIPTS, FAIR_STEPS, *GENERAL_HYPOTHESES)]

    @property
    def explanation(self) -> str | None:
        """The description of the violation at the end of the counterexample, if there is one."""
        return self.trace.violation.explanation if self.trace and self.trace.violation else None

    def why_unproved(self, name: str) -> str | None:
        """Return why the proof of a property has failed; None if it has not, or was never tried."""
        is_decided = name in (*self.proved, *self.violated)
        if is_decided or name in self.reasons or CAUSAL_ORDER.name not in self.reasons:
            return self.reasons.get(name)
        if CAUSAL_ORDER.name in self.names:
            return NEEDS_CAUSAL_ORDER
        return f"{NEEDS_CAUSAL_ORDER} as a lemma: {self.reasons[CAUSAL_ORDER.name]}"
