"""Right models, and slips of them that need more than the default bound."""

from precede.models import Model, Packet, Step


class Base(Model):
    """Right: vector clocks and a hold-back list."""
    direct, load = False, "broadcast"

    def start(self, me, processes):
        return {"clock": [0] * processes, "held": []}

    def header(self, state, message):
        return tuple(state["clock"])

    def ready(self, state, p):
        return all(a <= b for a, b in zip(p.control, state["clock"]))

    def send(self, state, message):
        header = self.header(state, message)
        state["clock"][message.sender - 1] += 1
        return Step(state, [Packet(message.sender, d, message, header) for d in message.dests])

    def receive(self, state, packet):
        state["held"].append(packet)
        out = []
        while ready := [p for p in state["held"] if self.ready(state, p)]:
            state["held"].remove(ready[0])
            state["clock"][ready[0].sender - 1] += 1
            out.append(ready[0].message)
        return Step(state, delivered=out)


class Changed(Model):
    """Right: names only the senders that it has heard from since its last send."""
    load = "broadcast"

    def start(self, me, processes):
        return {"clock": {k: 0 for k in range(1, processes + 1)}, "recent": set()}

    def send(self, state, message):
        needs = {k: t for k, t in state["clock"].items() if k in state["recent"] or k == message.sender}
        state["clock"][message.sender] += 1
        state["recent"] = set()
        return Step(state, [Packet(message.sender, d, message, needs) for d in message.dests])

    def receive(self, state, packet):
        if all(state["clock"][k] >= t for k, t in packet.control.items()):
            state["clock"][packet.sender] += 1
            state["recent"].add(packet.sender)
            return Step(state, delivered=[packet.message])


class Matrix(Model):
    """Right."""
    def start(self, me, processes):
        ids = range(1, processes + 1)
        return {"sent": {a: {b: 0 for b in ids} for a in ids}, "got": {a: 0 for a in ids}}

    def send(self, s, message):
        for d in message.dests:
            s["sent"][message.sender][d] += 1
        return Step(s, [Packet(message.sender, d, message, s["sent"]) for d in message.dests])

    def ready(self, s, p):
        return all(s["got"][k] + (k == p.sender) >= row[p.to] for k, row in p.control.items())

    def newer(self, mine, theirs):
        return max(mine, theirs)

    def receive(self, s, p):
        if self.ready(s, p):
            s["got"][p.sender] += 1
            for a, row in p.control.items():
                for b, t in row.items():
                    s["sent"][a][b] = self.newer(s["sent"][a][b], t)
            return Step(s, delivered=[p.message])


class StepByFive(Matrix):
    """Wrong: a merge distrusts a jump of more than five."""
    def newer(self, mine, theirs):
        return theirs if mine < theirs <= mine + 5 else mine


class NeighboursOnly(Matrix):
    """Wrong with 8 processes: only senders within a distance of 6 are compared."""
    def ready(self, s, p):
        return all(s["got"][k] + (k == p.sender) >= row[p.to] for k, row in p.control.items() if abs(k - p.to) <= 6 or k == p.sender)


class Saturating(Base):
    """Wrong: a count in the header stops at 100,000."""
    def header(self, state, message):
        return tuple(min(t, 100_000) for t in state["clock"])


class TooFarAhead(Base):
    """Wrong, Delivery: a packet that is 20 ahead of its sender's count is taken for garbage."""
    def receive(self, state, packet):
        if packet.control[packet.sender - 1] > state["clock"][packet.sender - 1] + 20:
            return Step(state)
        return super().receive(state, packet)


class BatchLimit(Base):
    """Wrong, Delivery: one call delivers at most 32 messages."""
    def receive(self, state, packet):
        state["held"].append(packet)
        out = []
        while ready := [p for p in state["held"] if self.ready(state, p)]:
            state["held"].remove(ready[0])
            state["clock"][ready[0].sender - 1] += 1
            out.append(ready[0].message)
            if len(out) == 32:
                break
        return Step(state, delivered=out)


class ForgetsWhenCrowded(Changed):
    """Wrong with 5 processes and 6 sends: the set of recent senders is emptied when it has four members."""
    def receive(self, state, packet):
        if len(state["recent"]) >= 4:
            state["recent"] = set()
        return super().receive(state, packet)


class GivesUp(Base):
    """Wrong, CausalOrder: with more than 12 waiting, everything is released."""
    def ready(self, state, p):
        return len(state["held"]) > 12 or super().ready(state, p)


class Resync(Model):
    """Vector clocks; a count that is far ahead is taken for a restart, and ignored."""
    load = "broadcast"

    def start(self, me, processes):
        return {k: 0 for k in range(1, processes + 1)}

    def send(self, s, message):
        before = dict(s)
        s[message.sender] += 1
        return Step(s, [Packet(message.sender, d, message, before) for d in message.dests])

    def receive(self, s, packet):
        if all(t <= s[k] or t > s[k] + 13 for k, t in packet.control.items()):  # the fault
            s[packet.sender] += 1
            return Step(s, delivered=[packet.message])


class SkipsTenth(Resync):
    """Wrong, Delivery: the tenth message of a sender is never delivered."""
    def receive(self, s, packet):
        if packet.message.number != 10 and all(t <= s[k] for k, t in packet.control.items()):
            s[packet.sender] += 1
            return Step(s, delivered=[packet.message])


class TwoFaults(SkipsTenth):
    """Wrong, CausalOrder too: from the 150th message of a sender on, nothing waits."""
    def receive(self, s, packet):
        if packet.message.number >= 150:
            return Step(s, delivered=[packet.message])
        return super().receive(s, packet)


class Hearsay(Model):
    """Schiper, Eggli and Sandoz; a note is passed on once, and dropped by the next receiver."""
    load = "unicast"

    def start(self, me, processes):
        return {"time": [0] * processes, "own": {}, "heard": {}}

    def send(self, s, message):
        (d,) = message.dests
        s["time"][message.sender - 1] += 1
        header = (list(s["time"]), dict(s["own"]), dict(s["heard"]))
        s["own"][d] = tuple(s["time"])
        return Step(s, [Packet(message.sender, d, message, header)])

    def receive(self, s, packet):
        time, own, heard = packet.control
        for notes in (own, heard):
            if packet.to in notes and any(a > b for a, b in zip(notes[packet.to], s["time"])):
                return None
        s["time"] = [max(a, b) for a, b in zip(s["time"], time)]
        for d, note in own.items():  # the fault: `heard` is not merged
            s["heard"][d] = tuple(map(max, note, s["heard"].get(d, note)))
        return Step(s, delivered=[packet.message])


def clocks_agree(final_states):
    return len({tuple(s["clock"]) for s in final_states if s is not None}) == 1
