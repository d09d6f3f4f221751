"""Random mutations of a recorded run (a *script*, see `intents`), as in coverage-guided fuzzing.

The next run follows the mutated script, then continues at random.
"""

from __future__ import annotations

from collections.abc import Callable
from random import Random

from precede.checker.core.bounds import Bounds
from precede.checker.core.result import ReceiveEvent, SendEvent
from .biases import Biases, draw_destinations
from .intents import Intent, Script

Mutation = Callable[[Script, Bounds, Biases, Random], Script]

MAX_MUTATIONS = 3


def mutate(script: Script, bounds: Bounds, biases: Biases, rng: Random) -> Script:
    """Return the script after one to `MAX_MUTATIONS` random mutations."""
    for _ in range(rng.randint(1, MAX_MUTATIONS)):
        if script:
            script = rng.choice(MUTATIONS)(script, bounds, biases, rng)
    return script


def _truncate(script: Script, bounds: Bounds, biases: Biases, rng: Random) -> Script:
    """Keep only a prefix."""
    return script[: rng.randrange(len(script))]


def _drop_event(script: Script, bounds: Bounds, biases: Biases, rng: Random) -> Script:
    """Remove one event."""
    index = rng.randrange(len(script))
    return (*script[:index], *script[index + 1 :])


def _delay_receipt(script: Script, bounds: Bounds, biases: Biases, rng: Random) -> Script:
    """Move one receipt to a later position."""
    receipts = [index for index, intent in enumerate(script) if isinstance(intent.event, ReceiveEvent)]
    if not receipts:
        return script
    index = rng.choice(receipts)
    rest = (*script[:index], *script[index + 1 :])
    later = rng.randint(index, len(rest))
    return (*rest[:later], script[index], *rest[later:])


def _readdress(script: Script, bounds: Bounds, biases: Biases, rng: Random) -> Script:
    """Give one message new destinations."""
    sends = [index for index, intent in enumerate(script) if isinstance(intent.event, SendEvent)]
    if not sends:
        return script
    index = rng.choice(sends)
    event = script[index].event
    assert isinstance(event, SendEvent)
    dests = draw_destinations(bounds, event.process, biases, rng) or event.dests
    return (*script[:index], script[index]._replace(event=event._replace(dests=dests)), *script[index + 1 :])


def _insert_send(script: Script, bounds: Bounds, biases: Biases, rng: Random) -> Script:
    """Insert a send. Its packets are received after the script has ended."""
    sender = rng.choice(biases.members)
    dests = draw_destinations(bounds, sender, biases, rng)
    index = rng.randint(0, len(script))
    new = Intent(SendEvent(sender, dests), -1 - rng.randrange(2**32))
    return (*script[:index], new, *script[index:]) if dests else script


MUTATIONS: tuple[Mutation, ...] = (_truncate, _drop_event, _delay_receipt, _delay_receipt, _readdress, _insert_send)
