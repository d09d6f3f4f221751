from limits import Buffered, Step


class Pausing(Buffered):
    """Wrong: after its second send, a process tidies up in two internal steps, and takes no packet between them."""

    def start(self, me, processes):
        return super().start(me, processes) | {"stage": 0}

    def send(self, state, message):
        state["stage"] += message.number == 2
        return super().send(state, message)

    def internal(self, state):
        if state["stage"] in (1, 2):
            return Step(state | {"stage": state["stage"] + 1})

    def receive(self, state, packet):
        return None if state["stage"] == 2 else super().receive(state, packet)
