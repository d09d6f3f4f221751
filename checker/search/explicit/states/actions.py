"""The numbering of transitions. A transition is stored as an *action*: place * MAX_ALTERNATIVES + alternative.

The *place* says what happens, and the *alternative* which of the model's possible reactions is taken. The alternative
of a crash is the mask of the packets that it cuts off. With n processes that each choose among `width` destination
sets, the places are, in order:

- n * width sends: process * width + choice;
- n internal steps, one joint step of all processes, n crashes and n restarts;
- three for each packet in transit, in the order of the state vector: its receipt, its duplication and its loss.

So with n = 2 and width = 1, place 1 is the send of process 2, and place 9 the receipt of the first packet.
"""

from __future__ import annotations

from typing import NamedTuple

MAX_ALTERNATIVES = 1024

PLACES_PER_PACKET = 3
RECEIPT, DUPLICATION, LOSS = range(PLACES_PER_PACKET)
"""The offsets among the places of one packet."""


class ActionPlaces(NamedTuple):
    """The first place of each kind of action. The sends begin at 0."""

    internal: int
    joint: int
    crash: int
    restart: int
    packet: int


def number_places(processes: int, width: int) -> ActionPlaces:
    """Return the places for this many processes, each with at most `width` destination sets."""
    internal = processes * width
    joint = internal + processes
    crash = joint + 1
    restart = crash + processes
    return ActionPlaces(internal, joint, crash, restart, packet=restart + processes)
