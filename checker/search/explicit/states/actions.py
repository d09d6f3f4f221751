"""The numbering of transitions. A transition is stored as an *action*: place * MAX_ALTERNATIVES + alternative.

The *place* says what happens, and the alternative which of the model's possible reactions is taken. The alternative
of a crash is the mask of the packets that it cuts off. With n processes that each choose among `width` destination
sets, the places are, in order:

- n * width sends: process * width + choice;
- n internal steps, one joint step of all processes, n crashes and n restarts;
- three for each packet in transit, in the order of the state vector: its receipt, its duplication and its loss.

So with n = 2 and width = 1, place 1 is the send of process 2, and place 9 the receipt of the first packet.
"""

from typing import Final, Literal, NamedTuple

MAX_ALTERNATIVES = 1024

PLACES_PER_PACKET = 3
RECEIPT, DUPLICATION, LOSS = range(PLACES_PER_PACKET)
"""The offsets among the places of one packet."""
PACKET_ACTIONS: Final = ("receive", "duplicate", "lose")
"""Their kinds in an `Action`."""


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


class Action(NamedTuple):
    """An action taken apart. A field that its kind does not have is 0."""

    kind: Literal["send", "internal", "joint", "crash", "restart", "receive", "duplicate", "lose"]
    alternative: int
    process: int = 0  # that sends, takes an internal step, crashes or restarts
    choice: int = 0  # of the destination set
    packet_index: int = 0  # among the packets of the state vector


def split_action(action: int, places: ActionPlaces, width: int) -> Action:
    """Return the parts of an action, for Python code. Kernels compare its place with `places`."""
    place, alternative = divmod(action, MAX_ALTERNATIVES)
    if place < places.internal:
        return Action("send", alternative, process=place // width, choice=place % width)
    if place < places.joint:
        return Action("internal", alternative, process=place - places.internal)
    if place == places.joint:
        return Action("joint", alternative)
    if place < places.restart:
        return Action("crash", alternative, process=place - places.crash)
    if place < places.packet:
        return Action("restart", alternative, process=place - places.restart)
    index, offset = divmod(place - places.packet, PLACES_PER_PACKET)
    return Action(PACKET_ACTIONS[offset], alternative, packet_index=index)
