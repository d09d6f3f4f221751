"""The workload of `precede run`: one process asks a question, another answers it, and others hear both.

Every process computes the same plan from the seed, so each knows what to send, and how many deliveries to expect.

The answer causally follows the question, so a listener that hears the answer first has seen a violation of causal
order. A model's `load` says whether it can send to one process, to all, or to any set; some also have fixed `groups`.
"""

import random
import struct
from typing import NamedTuple

from precede.checker.runtime.destinations import list_groups
from precede.models import Model

HEADER = struct.Struct("!?Id")
"""A payload begins with: whether it is an answer, the number of its conversation, and the time of its send."""


class Conversation(NamedTuple):
    """`asker` sends one question to each set of `questions`. `answerer` gets the last one, and sends to `answer`."""

    asker: int
    questions: tuple[frozenset[int], ...]
    answerer: int
    answer: frozenset[int]


def plan_conversations(model: Model, processes: int, count: int, seed: int) -> list[Conversation]:
    """Return `count` conversations with destinations that `model` is made for. The processes ask in turn."""
    draw, everybody, groups = random.Random(seed), range(1, processes + 1), list_groups(model)
    askers = list(everybody)
    if groups:  # a process outside all groups has nobody to ask
        members = {member for group in groups for member in group}
        askers = [p for p in everybody if p in members]
    conversations = []
    for number in range(count):
        asker = askers[number % len(askers)]
        audience = [p for p in everybody if p != asker]
        if groups:
            audience = sorted(draw.choice([group for group in groups if asker in group]) - {asker})
        elif model.load != "broadcast":
            size = 2 if model.load == "unicast" else draw.randint(2, max(2, len(audience)))
            audience = draw.sample(audience, min(size, len(audience)))
        answerer = draw.choice(audience)
        conversations.append(_address_messages(model, asker, answerer, listeners=frozenset(audience) - {answerer}))
    return conversations


def _address_messages(model: Model, asker: int, answerer: int, listeners: frozenset[int]) -> Conversation:
    """Return a conversation in which the `listeners` hear both the question and the answer."""
    if model.load != "unicast":
        if model.self_messages != "forbidden":
            listeners |= {asker, answerer}
        return Conversation(asker, (listeners | {answerer},), answerer, answer=listeners | {asker})
    if listeners:  # there is only one, and it is asked before the answerer
        return Conversation(asker, (listeners, frozenset({answerer})), answerer, answer=listeners)
    return Conversation(asker, (frozenset({answerer}),), answerer, answer=frozenset({asker}))


def count_deliveries(conversations: list[Conversation], process: int) -> int:
    """Return how many messages of the plan are addressed to a process."""
    return sum(process in dests for each in conversations for dests in (*each.questions, each.answer))
