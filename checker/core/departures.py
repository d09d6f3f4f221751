"""The default readings that depart from what their source prints, and the notices that tell a user so.

Most defaults only choose among interpretations that the text allows. Those listed here repair or omit something, so a
verdict on them is no verdict on the printed text. Results and traces therefore carry a notice.
"""

from collections.abc import Mapping
from typing import NamedTuple

from precede.models import Model


class Departure(NamedTuple):
    """How a default reading departs from its source.

    `difference` says what the reading does, as a clause. `literal` are the readings that follow the source instead, and
    `source` is how the notice refers to that. `title_suffix` corrects the model's title, if that names what the reading
    omits.
    """

    difference: str
    literal: tuple[str, ...]
    source: str = "the text as printed"
    title_suffix: str = ""


DEPARTURES = {
    "KS-2b": Departure("repairs a test of RCV(4), which is never true in our copy of the paper", ("KS-2a",)),
    "KS-3e": Departure("omits the lookahead, which loses causal order", ("KS-3a",), title_suffix=" (switched off)"),
    "KS-8b": Departure("also sends the names of deleted entries, which the paper does not mention", ("KS-8a",)),
    "KS-4c": Departure("measures single entries, where the paper bounds their union", ("KS-4a",)),
    "KS-25c": Departure("hands the last broadcast over with the token, which the paper does not say", ("KS-25a",)),
    "KS-26b": Departure("hands the vector over with the token, which the paper does not say", ("KS-26a",)),
    "GK-3b": Departure("counts all copies of a multicast in R3, where the paper prints one", ("GK-3a",)),
    "IB-1b": Departure("adds a flush after each receipt", ("IB-1a",), "the algorithm as we found it"),
    "CY-1b": Departure(
        "makes the receiver wait, while the authors describe Cykas as enforced at the sender",
        ("CY-1c", "CY-2c"),
        "the sender-only reading",
    ),
}
"""The departure of each such default reading, by its id with letter."""


def find_departures(readings: Mapping[str, str]) -> dict[str, Departure]:
    """Return the departures among the selected readings (id -> letter), by id with letter."""
    return {id + letter: DEPARTURES[id + letter] for id, letter in readings.items() if id + letter in DEPARTURES}


def qualify_title(title: str, readings: Mapping[str, str]) -> str:
    """Return a model's title, corrected for what the selected readings omit."""
    return title + "".join(departure.title_suffix for departure in find_departures(readings).values())


def is_literal(reading: str) -> bool:
    """Return whether a reading, such as "KS-3a", follows its source where the default does not."""
    return any(reading in departure.literal for departure in DEPARTURES.values())


def describe_departures(model: str, readings: Mapping[str, str]) -> list[str]:
    """Return a sentence for each selected reading that departs from the source, with the command that follows it."""
    return [
        f"{id} {departure.difference}; for {departure.source}: "
        f"precede check {model} {' '.join(f'--reading {literal}' for literal in departure.literal)}"
        for id, departure in reversed(find_departures(readings).items())  # a variant's own reading comes first
    ]


def credit_title(title: str, status: str) -> str:
    """Return a model's title, "Authors: idea". If its `status` is "reconstructed", say so beside the authors."""
    authors, colon, idea = title.partition(": ")
    return f"{authors} (reconstructed){colon}{idea}" if title and status.startswith("reconstructed") else title


def readings_suffix(readings: Mapping[str, str], model: Model | type[Model] | None = None) -> str:
    """Return ", readings KS-2a KS-10b", without the default readings of `model`; "" if none is left."""
    defaults = {} if model is None else {id: field.default for id, (field, _) in model.readings().items()}
    chosen = " ".join(f"{id}{letter}" for id, letter in readings.items() if letter != defaults.get(id))
    return f", readings {chosen}" if chosen else ""
