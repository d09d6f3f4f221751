"""Tests of `prove` for models whose clocks tick at deliveries as well as at sends.

`SES` is the algorithm of Schiper, Eggli and Sandoz; with `ticks="b"` its clock also ticks at deliveries.
"""

import pytest

from precede.checker.prover.invariants.base.event_clocks import counts_events
from precede.checker.prover.trusted.symexec.translation.algorithm import translate_direct
from precede.models import Model, Step
from precede.models.ses import SES
from tests.common.fixtures.provable_counters import copies
from tests.common.support.model_proofs import is_late_bug_refuted, require_proof


class Stamps(Model):
    """A correct model with the state (clock, M). M[k][d] is the clock of k at its latest known send to d."""

    def start(self, me, n):
        return 0, ((0,) * n,) * n

    def stamp(self, clock, m):
        return clock + 1

    def noted(self, M, m, stamp):
        row = tuple(stamp if d in m.dests else x for d, x in enumerate(M[m.sender - 1], 1))
        return (*M[: m.sender - 1], row, *M[m.sender :])

    def send(self, state, m):
        stamp = self.stamp(state[0], m)
        return Step((state[0] + 1, self.noted(state[1], m, stamp)), copies(m, (stamp, state[1])))

    def receive(self, state, packet):
        (clock, M), (stamp, T) = state, packet.control
        if all(a[packet.to - 1] <= b[packet.to - 1] for a, b in zip(T, M, strict=True)):
            both = tuple(tuple(map(max, a, b)) for a, b in zip(M, T, strict=True))
            return Step((clock + 1, self.noted(both, packet.message, stamp)), (), (packet.message,))


class Wrapping(Stamps):
    """A wrong model: its timestamps wrap around at 256."""

    def stamp(self, clock, m):
        return (clock + 1) % 256


class Numbering(Stamps):
    """A correct model that uses the message's number as its timestamp, and so would notice a renumbering."""

    def stamp(self, clock, m):
        return m.number


def test_messages_are_numbered_as_events_only_if_the_model_cannot_notice():
    """The prover numbers messages by event counts only if a clock ticks at every step and `m.number` is only an id."""
    assert [counts_events(translate_direct(x)) for x in (Stamps(), SES(ticks="b"), SES(), Numbering())] == [
        True,
        True,
        False,
        False,
    ]


@pytest.mark.slow
@pytest.mark.parametrize("model", [SES(ticks="b"), Stamps, Numbering], ids=["SES", "Stamps", "Numbering"])
def test_correct_event_clocks_are_proved(model):
    require_proof(model)


@pytest.mark.slow
def test_a_wrapping_clock_makes_a_condition_false():
    assert is_late_bug_refuted(Wrapping, Stamps, "CausalOrder")
