"""Directed runs in which a chain of messages overtakes a withheld one. They show a dependency that is not passed on.

The *overtaking chain* (1, 2, 3, 4) has three hops. Process 1 sends a message to 4, which is withheld. Then 1 sends to
2, 2 to 3, and 3 to 4, and all their packets and signals arrive at once. The withheld message arrives last.
"""

from __future__ import annotations

from collections.abc import Iterator
from itertools import pairwise, permutations
from random import Random
from typing import NamedTuple

from precede.checker.core.bounds import Bounds
from precede.checker.core.causal_past import MessageId
from precede.checker.core.loading import LoadedModel
from precede.checker.core.properties import UserProperty
from precede.checker.core.result import SendEvent
from precede.checker.core.semantics import Run, Transit
from precede.checker.core.semantics.monitor import Monitor
from .search import GuidedSearch
from .walks import PATIENCE, Biases, Walk

PROMPT = Biases(
    sends=0, members=(), is_uniform=False, warm_up=0, quiet=0, same_sender=0.0, next_sender="chain", target=None,
    aim="any", single_destination=1.0, slow_channel=(), all_catch_up=True, skip=0.0, disorder=0.0, internal_step=0.0,
    last_alternative=1.0, fault=0.0, is_prompt=True,
)  # fmt: skip
"""The rules of a run without random sends and faults, whose packets arrive in the order of their transmission."""


class Chain(NamedTuple):
    """The sends of a run. The first message is withheld from the process `target`."""

    sends: tuple[SendEvent, ...]
    target: int


def list_chains(bounds: Bounds, hops: int) -> Iterator[Chain]:
    """Yield each chain of so many hops through distinct processes, if the bounds allow its sends.

    Each message has as few destinations as possible. If the withheld one must also go to the next process of the chain,
    as a broadcast does, it is the first hop.
    """
    for path in permutations(range(1, bounds.processes + 1), hops + 1):
        pairs = [(path[0], path[-1]), *pairwise(path)]
        sends = [SendEvent(sender, _choose_destinations(bounds, sender, to)) for sender, to in pairs]
        if hops > 1 and path[1] in sends[0].dests:
            del sends[1]
        of_first_sender = sum(send.process == path[0] for send in sends)
        if all(send.dests for send in sends) and len(sends) <= bounds.sends and of_first_sender <= bounds.per_process:
            yield Chain(tuple(sends), path[-1])


def _choose_destinations(bounds: Bounds, sender: int, to: int) -> frozenset[int]:
    """Return the smallest destination set that has `to`; an empty one if the sender is in no group with it."""
    if bounds.dests in ("unicast", "multicast"):
        return frozenset({to})
    return next((dests for dests in bounds.destination_sets(sender) if to in dests), frozenset())


class ChainWalk(Walk):
    """Takes the sends of a chain. Between them, it takes every step that needs no withheld packet.

    It `overtakes` if its last send causally follows the withheld message, which the target has not delivered by then.
    A model prevents that if it refuses a send, transmits only in optional steps, or passes the message on in a batch.
    """

    def __init__(self, run: Run, monitor: Monitor, chain: Chain, rng: Random) -> None:
        super().__init__(run, monitor, PROMPT, rng)
        self._sends = chain.sends
        self._withheld_copy = (chain.sends[0].process, 1), chain.target
        self.overtakes = False

    def _take_steps(self) -> None:
        """Follow the chain until the model refuses a send, and then let the withheld message arrive."""
        is_linked = True
        previous: MessageId | None = None
        for send in self._sends:
            if not self._try_chain_send(send):
                break
            undelivered = self.run.undelivered()
            is_linked &= previous is None or (previous, send.process) not in undelivered
            previous = send.process, self.run.locals[send.process].sent
            if send is self._sends[-1]:
                self.overtakes = is_linked and self._withheld_copy in undelivered
            self._settle(self._try_timely_step)
        self._settle(self._try_any_step)

    def _try_chain_send(self, send: SendEvent) -> bool:
        for _ in range(PATIENCE):  # the sender may have to wait for a token
            if alternatives := self.run.send_alternatives(send.process, send.dests):
                return self._try_event(send._replace(alternative=self._choose_alternative(alternatives)))
            if not self._try_timely_step():
                break
        return False

    def _is_late(self, transit: Transit) -> bool:
        return transit.copy == self._withheld_copy  # also if another process relays it


class ChainSearch(GuidedSearch):
    """A search whose i-th run follows the i-th chain of so many `hops`. It has no further runs."""

    def __init__(
        self, loaded: LoadedModel, bounds: Bounds, properties: tuple[str | UserProperty, ...], seed: int, hops: int
    ) -> None:
        super().__init__(loaded, bounds, properties, seed)
        self._chains = list(list_chains(bounds, hops))
        self.overtaking_runs = 0

    def _plan_walk(self, run: Run, monitor: Monitor, number: int, rng: Random) -> Walk:
        return ChainWalk(run, monitor, self._chains[number - 1], rng)

    def _count_events(self, walk: Walk) -> None:
        super()._count_events(walk)
        self.overtaking_runs += isinstance(walk, ChainWalk) and walk.overtakes
