from precede.models import Model, Packet, Signal, Step

class Hub(Model):
    """Clients hand their messages to process 1 in a signal. It sends them on, also to itself."""
    direct, load = False, "unicast"
    def start(self, me, processes):
        return me
    def send(self, state, message):
        return Step(state, [Signal(state, 1, message)])
    def signal(self, state, signal):
        return Step(state, [Packet(1, d, signal.control, None) for d in signal.control.dests])
    def receive(self, state, packet):
        return Step(state, delivered=[packet.message])
