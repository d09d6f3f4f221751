from precede.models import Model, Packet, Step

class Post(Model):
    direct = False
    def start(self, me, processes):
        everybody = range(1, processes + 1)
        return {"owed": {d: {k: 0 for k in everybody} for d in everybody}, "got": {k: 0 for k in everybody}, "tray": []}
    def send(self, state, message):
        for d in message.dests:
            state["owed"][d][message.sender] += 1
        stamp = {d: dict(row) for d, row in state["owed"].items()}
        return Step(state, [Packet(message.sender, d, message, stamp) for d in message.dests])
    def ready(self, state, letter):
        need = letter.control[letter.to]
        if need[letter.sender] != state["got"][letter.sender] + 1:
            return False
        return all(need[k] <= state["got"][k] for k in need if k != letter.sender)
    def receive(self, state, packet):
        state["tray"].append(packet)
        out = []
        while letter := next((x for x in state["tray"] if self.ready(state, x)), None):
            state["tray"].remove(letter)
            state["got"][letter.sender] += 1
            for d, row in letter.control.items():
                for k, n in row.items():
                    state["owed"][d][k] = max(state["owed"][d][k], n)
            out.append(letter.message)
        return Step(state, delivered=out)
