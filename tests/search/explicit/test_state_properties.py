"""Tests that a user's property of process states is also checked after a restart and after a joint step.

A joint step changes all processes at once. Both kinds of step reset a state to "new" but keep its causal past, which
violates `new_only_without_past`.
"""

import pytest

from precede import check
from precede.models import Joint, Model, Packet, Step


class Remembers(Model):
    """The state is "new" until the process sends or receives."""

    def start(self, me, processes):
        return "new"

    def send(self, state, message):
        return Step("used", tuple(Packet(message.sender, d, message, 0) for d in sorted(message.dests)))

    def receive(self, state, packet):
        return Step("used", delivered=(packet.message,))


class Resets(Remembers):
    """All processes together may become new again."""

    direct = False

    def joint(self, states):
        return [Joint("reset", ("new",) * len(states))] if "used" in states else []


def new_only_without_past(state, past):
    return state == "used" or not past.sent


@pytest.mark.parametrize("engine", ["states", "histories"])
def test_the_state_after_a_restart_is_checked(engine):
    result = check(Remembers, processes=2, sends=1, crash=1, restart=1, engine=engine, property=[new_only_without_past])
    assert result.verdict == "violated"


def test_the_states_after_a_joint_step_are_checked():
    result = check(Resets, processes=2, sends=1, property=[new_only_without_past])
    assert len(result.trace.steps) == 2
