from precede.models import Model, Packet, Step
class Hub(Model):
    direct, load, channel = False, "unicast", "fifo-delivery"
    def start(self, me, processes):
        return {"q": [], "n": 0}
    def send(self, state, message):
        return Step(state, [Packet(message.sender, 1, message, "up")])
    def receive(self, state, packet):
        if packet.control == "up":
            state["q"].append(packet.message)
            return Step(state)
        return Step(state, delivered=[packet.message])
    def internal(self, state):
        if state["q"]:
            m = max(state["q"])
            state["q"] = [x for x in state["q"] if x != m]
            return Step(state, [Packet(1, d, m, "down") for d in m.dests], name="forward")
