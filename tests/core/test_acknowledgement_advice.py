"""Tests that the advice for an acknowledgement, written as a newcomer would, leads to a verdict in one round."""

import pytest

from precede import check
from precede.checker.support.errors import ModelError

SOURCE = """
from precede.models import Model, Packet, Signal, Step

class StopAndWait(Model):
    load, direct = "unicast", {direct}

    def start(self, me, processes):
        return ()

    def transmit(self, queue):
        return [Packet(m.sender, d, m, None) for m in queue[:1] for d in m.dests]

    def send(self, queue, message):
        return Step((*queue, message), [] if queue else self.transmit((message,)))

    def receive(self, queue, packet):
        return Step(queue, [{acknowledgement}], [packet.message])

    def {handler}(self, queue, signal):
        return Step(queue[1:], self.transmit(queue[1:]))
"""
PACKET, SIGNAL = 'Packet(packet.to, packet.sender, None, "ACK")', 'Signal(packet.to, packet.sender, "ACK")'


def check_source(folder, **parts):
    (file := folder / "mine.py").write_text(SOURCE.format(**parts))
    return check(f"{file}:StopAndWait", sends=1 if parts["direct"] else 3)


@pytest.mark.parametrize("direct", [True, False])
def test_a_packet_without_a_message_gets_all_the_advice_at_once(direct, tmp_path):
    with pytest.raises(ModelError, match=r"Signal\(sender, to, control\).* signal\(self, state, signal\)") as raised:
        check_source(tmp_path, direct=direct, acknowledgement=PACKET, handler="on_ack")
    assert ("set direct = False" in str(raised.value)) == direct


def test_a_missing_method_for_signals_is_named(tmp_path):
    with pytest.raises(ModelError, match=r"StopAndWait\.signal is missing.* signal\(self, state, signal\)"):
        check_source(tmp_path, direct=False, acknowledgement=SIGNAL, handler="on_ack")


def test_the_advice_leads_to_the_verdict(tmp_path):
    assert check_source(tmp_path, direct=False, acknowledgement=SIGNAL, handler="signal").verdict == "holds"
