"""Which papers we read, and what their algorithms assume.

A claim is never called refuted if we did not read its paper or had to reconstruct the algorithm. `is_second_hand`
identifies such rows of the registry for the module `rules`.
"""

from typing import NamedTuple

from .rows import RegistryRow, find_model


class Paper(NamedTuple):
    """A paper that we read in full. `read` describes our copy of it, including what it lacks."""

    title: str
    read: str


PAPERS = {
    "C-KS-": Paper(
        "Kshemkalyani, Singhal: Necessary and sufficient conditions on information for causal message ordering and "
        "their optimal implementation (Distributed Computing 11(2), 1998)",
        "the paper in full, as a text converted by machine, which loses some signs and primes; no figures",
    ),
    "C-J-": Paper(
        "Jang, Park, Cho, Yoon: An efficient causal order algorithm for message delivery in distributed system "
        "(FTDCS 1997)",
        "the paper in full, as two texts converted by machine, which differ in an index of step S2; no figures",
    ),
    "C-GK-": Paper(
        "Gambhire, Kshemkalyani: Reducing false causality in causal message ordering (HiPC 2000)",
        "the paper in full, as a text converted by machine; not the thesis that has the proofs of its lemmas",
    ),
    "C-SA-": Paper(
        "Sanchez, Alvarez: A lightweight asynchronous algorithm for causal delivery using extra message insertion "
        "(DISC 2000)",
        "the paper in full, as a text converted by machine",
    ),
}
"""The papers that we read, by the prefix of their claims' ids."""

SECOND_HAND = {
    "found": "is known from public texts and code, not from its paper",
    "reconstructed": "is reconstructed from abstracts and summaries of its paper",
}
"""Our source for an algorithm whose paper we did not read, by the prefix of the model's `status`."""


def paper_of(row: RegistryRow) -> Paper | None:
    """Return the paper that makes the claim; None if we did not read it, or if the row is a reading."""
    return next((paper for prefix, paper in PAPERS.items() if row.id.startswith(prefix)), None)


def describe_sources(row: RegistryRow) -> str:
    """Describe what we read for a claim: its paper, and our sources for the other algorithms that it is about."""
    paper = paper_of(row)
    first_hand = paper.read if paper else ""
    return "; ".join(filter(None, [first_hand, describe_second_hand_sources(row)]))


def describe_second_hand_sources(row: RegistryRow) -> str:
    """Describe our sources for the row's algorithms whose papers we did not read; "" if there are none."""
    texts = []
    for name in dict.fromkeys((row.about, *row.compares)):
        texts += [f"{name} {text}" for kind, text in SECOND_HAND.items() if find_model(name).status.startswith(kind)]
    return "; ".join(texts)


def assumed_by_paper(row: RegistryRow) -> str:
    """Return the assumptions of the row's algorithm, according to its source."""
    return find_model(row.about).assumes


def is_second_hand(row: RegistryRow) -> bool:
    """Return whether a failure may be our fault: we did not read the paper, or reconstructed an algorithm of the row.

    A reading of our own reconstruction claims nothing about a paper, so it can be refuted.
    """
    if not row.is_claim:
        return any(_is_reconstructed(name) for name in row.compares)
    return paper_of(row) is None or any(_is_reconstructed(name) for name in (row.about, *row.compares))


def _is_reconstructed(name: str) -> bool:
    return find_model(name).status.startswith("reconstructed")
