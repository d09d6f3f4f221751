from precede.models import Model, Packet, Step

class VectorClock:
    def __init__(self, n):
        self.n = n
        self.v = [0] * n
    def __getitem__(self, p):
        return self.v[p - 1]
    def tick(self, p):
        self.v[p - 1] += 1
    def copy(self):
        other = VectorClock(self.n)
        other.v = list(self.v)
        return other
    def __le__(self, other):
        for p in range(1, self.n):
            if self[p] > other[p]:
                return False
        return True

class Helper(Model):
    load = "broadcast"
    def start(self, me, processes):
        return VectorClock(processes)
    def send(self, clock, message):
        stamp = clock.copy()
        clock.tick(message.sender)
        return Step(clock, [Packet(message.sender, d, message, stamp) for d in message.dests])
    def receive(self, clock, packet):
        if packet.control <= clock:
            clock.tick(packet.sender)
            return Step(clock, delivered=[packet.message])
