"""Correct models that assert what their FIFO channels promise."""

from precede.models import Model, Packet, Step


class InOrder(Model):
    """Vector clocks for broadcasts, which leave the order of one sender's messages to the channel."""

    load, channel = "broadcast", "fifo-delivery"

    def start(self, me, processes):
        return {p: 0 for p in range(1, processes + 1)}

    def send(self, clock, message):
        stamp = dict(clock)
        clock[message.sender] += 1
        return Step(clock, [Packet(message.sender, d, message, stamp) for d in message.dests])

    def receive(self, clock, packet):
        assert packet.control[packet.sender] == clock[packet.sender], "the channel is FIFO"
        if any(t > clock[k] for k, t in packet.control.items()):
            return None
        clock[packet.sender] += 1
        return Step(clock, delivered=[packet.message])


class NotDirect(InOrder):
    direct = False


class NeverWaits(InOrder):
    """Keeps only FIFO order. On `fifo`, a packet may overtake one that waits, but here none does."""

    channel, claims = "fifo", ("Delivery",)

    def receive(self, clock, packet):
        assert packet.control[packet.sender] == clock[packet.sender], "the channel is FIFO"
        clock[packet.sender] += 1
        return Step(clock, delivered=[packet.message])
