"""The last step of a proof: from the properties that proof_checker.py has accepted to the verdict."""

from collections.abc import Sequence

from precede.checker.support.verdicts import Verdict


def decide_verdict(asked: Sequence[str], proved: Sequence[str], violated: Sequence[str], is_supported: bool) -> Verdict:
    """Return the verdict on a whole problem, given names of properties. It is proved only if each asked one is.

    `is_supported` says that the model's code could be translated into formulas.
    """
    if violated:
        return Verdict.VIOLATED
    if not is_supported:
        return Verdict.UNSUPPORTED
    return Verdict.PROVED if list(proved) == list(asked) else Verdict.OPEN
