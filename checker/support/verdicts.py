"""The verdicts of all jobs, the rule that "holds" needs evidence, and the precedence of exit codes.

A job decides several properties, and these functions combine the verdicts on them into one verdict and one exit code.
"""

from collections.abc import Iterable
from enum import StrEnum
from typing import NamedTuple

from .errors import DISAGREE, HOLDS, INCOMPLETE, STUCK, UNFAIR_CYCLE, VIOLATED, ModelError, SpecificationError


class Verdict(StrEnum):
    """What a job says about one property, or about all of them. A member is the string that JSON has for it."""

    HOLDS = "holds"
    """Nothing within the stated bound violates the property, and at least one instance could have."""
    VIOLATED = "violated"
    INCOMPLETE = "incomplete"
    """No violation was found, but the job was stopped, took samples, or had nothing to evaluate."""
    NOT_APPLICABLE = "not applicable"
    """The property has no meaning for this model or under these assumptions."""
    PROVED = "proved"
    """The property holds without a bound."""
    OPEN = "open"
    """The prover found neither a proof nor a counterexample."""
    REFUTED = "refuted"
    """A paper's claim, or a verification condition, is false."""
    UNSUPPORTED = "outside the subset"
    """The model uses Python that the prover cannot translate."""
    ERROR = "error"
    """TLC could not evaluate an expression."""
    AGREE = "agree"
    """Two things that should be the same are, such as a trace and its replay. It says nothing about a property."""
    DISAGREE = "disagree"

    def __repr__(self) -> str:
        """Return the string in quotes, so that a printed dict of verdicts reads like the JSON."""
        return repr(self.value)


class CheckedVerdict(NamedTuple):
    """A verdict that has passed `require_evidence`. `note` says why it was changed, and is empty if it was not."""

    verdict: Verdict
    note: str = ""


def require_evidence(verdict: str, evaluated: int, *, reason: str, remedy: str) -> CheckedVerdict:
    """Turn "holds" or "proved" into "incomplete" if no instance was evaluated. Every job's verdicts pass through here.

    `evaluated` counts the instances that could have violated the property, such as packets, states or pairs of
    messages. `reason` says why there were none and `remedy` what to change, each as a clause without a full stop.
    """
    if evaluated == 0 and verdict in (Verdict.HOLDS, Verdict.PROVED):
        return CheckedVerdict(Verdict.INCOMPLETE, f"nothing was checked: {reason}; {remedy}")
    return CheckedVerdict(Verdict(verdict))


def append_restrictions(sentence: str, restrictions: Iterable[str]) -> str:
    """Return the sentence of a verdict followed by these restrictions.

    A *restriction* is a short clause on what this very run has left out or assumed, such as "3 lines were not read".
    It changes no exit code. A job's JSON has the same clauses in `restrictions`.
    """
    return "; ".join([sentence, *restrictions])


def combine_verdicts(verdicts: Iterable[str], is_complete: bool = True) -> Verdict:
    """Return the verdict of a bounded check from those on its properties.

    A violation beats "incomplete", and "holds" requires that the whole bound was explored (`is_complete`). Properties
    that are not applicable are ignored; if there are no others, the verdict is "not applicable".
    """
    applicable = set(verdicts) - {Verdict.NOT_APPLICABLE}
    if Verdict.VIOLATED in applicable:
        return Verdict.VIOLATED
    if not applicable:
        return Verdict.NOT_APPLICABLE
    return Verdict.HOLDS if is_complete and applicable == {Verdict.HOLDS} else Verdict.INCOMPLETE


EXIT_CODE_PRECEDENCE = (DISAGREE, VIOLATED, STUCK, UNFAIR_CYCLE, INCOMPLETE, HOLDS)
"""The exit codes of findings, the worst first. Safety comes before liveness, as in TLC."""


def worst_exit_code(codes: Iterable[int]) -> int:
    """Return the exit code of a job whose parts have these codes; 0 if there are none.

    The code of an error, such as 75, beats all findings. Among errors, the first one counts.
    """

    def rank(code: int) -> int:
        return EXIT_CODE_PRECEDENCE.index(code) if code in EXIT_CODE_PRECEDENCE else -1

    return min(codes, key=rank, default=HOLDS)  # of equal ranks, `min` returns the first


EXIT_CODES: dict[str, int] = {
    Verdict.HOLDS: HOLDS,
    Verdict.PROVED: HOLDS,
    Verdict.AGREE: HOLDS,
    Verdict.INCOMPLETE: INCOMPLETE,
    Verdict.OPEN: INCOMPLETE,
    Verdict.NOT_APPLICABLE: INCOMPLETE,
    Verdict.VIOLATED: VIOLATED,
    Verdict.REFUTED: VIOLATED,
    Verdict.DISAGREE: DISAGREE,
    Verdict.ERROR: ModelError.exit_code,
    Verdict.UNSUPPORTED: SpecificationError.exit_code,
    # What `precede trace shrink` says of its run:
    "proved smallest": HOLDS,
    "locally minimal": HOLDS,
    "stopped early": INCOMPLETE,
}
"""The exit code of each verdict, in every command. A result is true in Python exactly if that code is 0."""


def verdict_exit_code(verdict: str, failures: Iterable[int] = ()) -> int:
    """Return the exit code for a verdict. For a violation, a difference or an error, `failures` may say what kind."""
    if verdict == Verdict.ERROR:
        return next((code for code in failures if code not in EXIT_CODE_PRECEDENCE), EXIT_CODES[verdict])
    kinds = failures if verdict in (Verdict.VIOLATED, Verdict.DISAGREE) else ()
    return worst_exit_code(kinds) or EXIT_CODES[verdict]
