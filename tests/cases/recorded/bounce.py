from precede.models import Model, Packet, Signal, Step

class Acknowledges(Model):
    """It only acknowledges a message, and so loses it."""
    direct, load, claims = False, "unicast", ("Delivery",)
    def start(self, me, processes):
        return {"me": me, "back": []}
    def send(self, state, message):
        return Step(state, [Packet(state["me"], d, message, None) for d in message.dests])
    def receive(self, state, packet):
        if packet.message.number == 2:
            return Step(state, delivered=[packet.message])
        return Step(state, [Signal(state["me"], packet.sender, packet.message)])
    def signal(self, state, signal):
        return Step(state)

class Retries(Acknowledges):
    def signal(self, state, signal):
        return self.send(state, signal.control)

class TakesBack(Acknowledges):
    def signal(self, state, signal):
        state["back"].append(signal.control)
        return Step(state)
