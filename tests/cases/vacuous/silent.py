"""A model that refuses every send, so that no job has anything to check."""

from precede.models import Model, Step


class Silent(Model):
    waives = ("SendProgress",)

    def start(self, me, processes):
        return 0

    def send(self, state, message):
        return None

    def receive(self, state, packet):
        return None

    def state_facts(self, *a):
        return frozenset()

    def packet_facts(self, *a):
        return frozenset()


class Labelled(Silent):
    def receive(self, state, packet):
        state += 1  # r1
        return Step(state, delivered=[packet.message])
