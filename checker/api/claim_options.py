"""The options of `precede claims` and `precede.claims`. The job itself is in `papers.claim_check`, a higher layer."""

from dataclasses import dataclass
from pathlib import Path

from precede.checker.support.options import FilePath, option, validate


@dataclass(frozen=True, kw_only=True)
class ClaimsOptions:
    """The options of `precede claims`."""

    ids: tuple[str, ...] = ()
    """The rows to decide, or prefixes of their ids; empty for all. Only the ids of claims begin with "C-"."""
    check: bool = option(False, "Compare with the registry; exit code 12 on any difference.")
    quick: bool = option(False, "Run only the quick searches and proofs.")
    witnesses: str | Path | None = option(
        None,
        "Write the counterexample to each refuted row into this folder: ID.json, ID.txt, ID.svg.",
        FilePath(),
        "FOLDER",
    )
    keep: str | Path | None = option(
        None,
        "Cache results in this file and reuse those in it, for example to resume after Ctrl-C.",
        FilePath(),
        "FILE",
    )
    only_readings: bool = option(
        False, "Decide the readings of ambiguous steps instead of the claims.", keyword="readings"
    )
    both: bool = option(False, "Decide claims and readings; a run that both need is made once.", keyword="all")

    def __post_init__(self) -> None:
        validate(self)

    @property
    def kind(self) -> str:
        """The rows of the registry among which the ids select: "claims", "readings" or "all"."""
        names_claims = any(map(_is_claim_id, self.ids))
        names_readings = self.only_readings or not all(map(_is_claim_id, self.ids))
        if self.both or (names_claims and names_readings):
            return "all"
        return "readings" if names_readings else "claims"


def _is_claim_id(id: str) -> bool:
    return id.upper().partition("-")[0] in ("C", "")
