"""Models that are made for one number of processes, in students' styles. Those from `LATE` on are wrong."""
import copy
from collections import Counter
from dataclasses import dataclass, field

from cut_by_slices import CutBySlices
from precede.models import Model, Packet, Step

N, NUM_PROCESSES, NODES, NAMES = 3, 4, (1, 2, 3), ["alice", "bob", "carol"]


def to_all(message, control):
    return [Packet(message.sender, d, message, control) for d in message.dests]


class GlobalN(Model):
    """N = 3 at the top of the file, and a matrix of that size."""
    def start(self, me, processes):
        return {"sent": [[0] * N for _ in range(N)], "got": [0] * N}

    def send(self, state, message):
        before = [row[:] for row in state["sent"]]
        for d in message.dests:
            state["sent"][message.sender - 1][d - 1] += 1
        return Step(state, [Packet(message.sender, d, message, before) for d in message.dests])

    def receive(self, state, packet):
        me, s = packet.to - 1, packet.sender - 1
        if any(packet.control[k][me] > state["got"][k] for k in range(N)):
            return None
        state["got"][s] += 1
        for k in range(N):
            for d in range(N):
                seen = packet.control[k][d] + (k == s and d + 1 in packet.message.dests)
                state["sent"][k][d] = max(state["sent"][k][d], seen)
        return Step(state, delivered=[packet.message])


class Asserted(Model):
    """It says by an assert that it is for three processes."""
    load = "broadcast"

    def start(self, me, processes):
        assert processes == 3, "the lab has three machines"
        return [0, 0, 0]

    def send(self, state, message):
        before = list(state)
        state[message.sender - 1] += 1
        return Step(state, [Packet(message.sender, d, message, before) for d in message.dests])

    def receive(self, state, packet):
        if all(a <= b for a, b in zip(packet.control, state)):
            state[packet.sender - 1] += 1
            return Step(state, delivered=[packet.message])


class Three(Model):
    """A vector clock for the three nodes of an assignment, as a list."""
    load = "broadcast"

    def start(self, me, processes):
        return [0] * N

    def send(self, state, message):
        before = list(state)
        state[message.sender - 1] += 1
        return Step(state, to_all(message, before))

    def receive(self, state, packet):
        if all(packet.control[k] <= state[k] for k in range(N)):
            state[packet.sender - 1] += 1
            return Step(state, delivered=[packet.message])


class ThreeCounter(Model):
    """The same with a Counter, which raises nothing for a fourth node."""
    load, processes = "broadcast", 3

    def start(self, me, processes):
        return Counter({k: 0 for k in NODES})

    def send(self, state, message):
        before = Counter(state)
        state[message.sender] += 1
        return Step(state, to_all(message, before))

    def receive(self, state, packet):
        if all(packet.control[k] <= state[k] for k in NODES):
            state[packet.sender] += 1
            return Step(state, delivered=[packet.message])


class Literal(Model):
    """[0, 0, 0], the textbook's test with a loop, and a merge by max."""
    load, processes = "broadcast", 3

    def start(self, me, processes):
        return {"id": me - 1, "vc": [0, 0, 0]}

    def send(self, state, message):
        state["vc"][state["id"]] += 1
        return Step(state, to_all(message, state["vc"].copy()))

    def ready(self, vc, ts, j):
        if ts[j] != vc[j] + 1:
            return False
        for k in range(3):
            if k != j and ts[k] > vc[k]:
                return False
        return True

    def receive(self, state, packet):
        if not self.ready(state["vc"], packet.control, packet.sender - 1):
            return None
        for k in range(3):
            state["vc"][k] = max(state["vc"][k], packet.control[k])
        return Step(state, delivered=[packet.message])


@dataclass
class Node:
    pid: int
    clock: list = field(default_factory=lambda: [0] * NUM_PROCESSES)
    queue: list = field(default_factory=list)


class FourWithQueue(Model):
    """NUM_PROCESSES = 4, and a hold-back queue."""
    direct, load, processes = False, "broadcast", NUM_PROCESSES

    def start(self, me, processes):
        return Node(me - 1)

    def send(self, state, message):
        state.clock[state.pid] += 1
        return Step(state, to_all(message, tuple(state.clock)))

    def ready(self, state, p):
        j = p.sender - 1
        return p.control[j] == state.clock[j] + 1 and all(
            p.control[k] <= state.clock[k] for k in range(NUM_PROCESSES) if k != j)

    def receive(self, state, packet):
        state.queue.append(packet)
        out, progress = [], True
        while progress:
            progress = False
            for p in list(state.queue):
                if self.ready(state, p):
                    state.queue.remove(p)
                    state.clock[p.sender - 1] += 1
                    out.append(p.message)
                    progress = True
        return Step(state, delivered=out)


class LiteralMatrix(Model):
    """Raynal, Schiper and Toueg for unicasts, with a matrix that is written out."""
    load, processes = "unicast", 3

    def start(self, me, processes):
        return {"sent": [[0, 0, 0], [0, 0, 0], [0, 0, 0]], "deliv": [0, 0, 0]}

    def send(self, state, message):
        (d,) = message.dests
        header = copy.deepcopy(state["sent"])
        state["sent"][message.sender - 1][d - 1] += 1
        return Step(state, to_all(message, header))

    def ready(self, state, st, i):
        return all(state["deliv"][k] >= st[k][i] for k in [0, 1, 2])

    def receive(self, state, packet):
        i, j, st = packet.to - 1, packet.sender - 1, packet.control
        if not self.ready(state, st, i):
            return None
        state["deliv"][j] += 1
        for a in range(3):
            for b in range(3):
                state["sent"][a][b] = max(state["sent"][a][b], st[a][b])
        state["sent"][j][i] = max(state["sent"][j][i], st[j][i] + 1)
        return Step(state, delivered=[packet.message])


class IdDict(Model):
    """A dict that is written out, with the numbers of the processes as keys."""
    load, processes = "broadcast", 3

    def start(self, me, processes):
        return {1: 0, 2: 0, 3: 0}

    def send(self, state, message):
        before = dict(state)
        state[message.sender] += 1
        return Step(state, to_all(message, before))

    def ready(self, state, c):
        return all(c[k] <= state[k] for k in c)

    def receive(self, state, packet):
        if self.ready(state, packet.control):
            state[packet.sender] += 1
            return Step(state, delivered=[packet.message])


class Named(Model):
    """A list of names, and a dict by name."""
    load, processes = "broadcast", 3

    def start(self, me, processes):
        return {name: 0 for name in NAMES}

    def send(self, state, message):
        before = dict(state)
        state[NAMES[message.sender - 1]] += 1
        return Step(state, to_all(message, before))

    def ready(self, state, c):
        return all(c[name] <= state[name] for name in NAMES)

    def receive(self, state, packet):
        if self.ready(state, packet.control):
            state[NAMES[packet.sender - 1]] += 1
            return Step(state, delivered=[packet.message])


class TheThird(Model):
    """Right ONLY for three processes: a packet carries just two numbers, one of them for `6 - me - you`."""
    load, processes = "broadcast", 3

    def start(self, me, processes):
        return [0] * 4  # item 0 is not used

    def send(self, state, message):
        me = message.sender
        packets = [Packet(me, d, message, (state[me], state[6 - me - d])) for d in message.dests]
        state[me] += 1
        return Step(state, packets)

    def ready(self, state, packet):
        own, third = packet.control
        return own == state[packet.sender] and third <= state[6 - packet.sender - packet.to]

    def receive(self, state, packet):
        if self.ready(state, packet):
            state[packet.sender] += 1
            return Step(state, delivered=[packet.message])


class AnyPair(Model):
    """Tests only the sender's entry once a counter is huge. WRONG for three or more processes."""
    load = "broadcast"

    def start(self, me, processes):
        return [0] * processes

    def send(self, state, message):
        before = list(state)
        state[message.sender - 1] += 1
        return Step(state, to_all(message, before))

    def receive(self, state, packet):
        c, s = packet.control, packet.sender - 1
        if c[s] <= state[s] and (c[s] > 10**9 or all(a <= b for a, b in zip(c, state))):
            state[s] += 1
            return Step(state, delivered=[packet.message])


class Pair(AnyPair):
    """RIGHT: with two processes, FIFO order is causal order."""
    processes = 2


class Record(Model):
    """RIGHT for any number, so it gets that theorem. Its list of three numbers is a record, and no vector."""
    load, processes = "broadcast", 3

    def start(self, me, processes):
        return {"vc": [0] * processes, "last": [0, 0, 0]}

    def send(self, state, message):
        _, _, sent = state["last"]
        before = list(state["vc"])
        before[message.sender - 1] = sent
        state["last"] = [message.sender, message.number, sent + 1]
        state["vc"][message.sender - 1] += 1
        return Step(state, to_all(message, before))

    def receive(self, state, packet):
        if all(a <= b for a, b in zip(packet.control, state["vc"])):
            state["vc"][packet.sender - 1] += 1
            return Step(state, delivered=[packet.message])


class OnlyFour(Three):
    """It declares nothing, and runs with no other number."""
    def start(self, me, processes):
        assert processes == 4
        return [0, 0, 0, 0]

    def receive(self, state, packet):
        if all(a <= b for a, b in zip(packet.control, state)):
            state[packet.sender - 1] += 1
            return Step(state, delivered=[packet.message])


class Impatient(Record):
    """CausalOrder is proved for any number. Delivery is open, and reading its record as a vector would lose both."""
    def receive(self, state, packet):
        if packet.control[packet.sender - 1] < 10**9:
            return super().receive(state, packet)


class Sliced(CutBySlices):
    """Only its delivery rule is translated."""
    processes = 3

    def start(self, me, processes):
        return {"clock": {1: 0, 2: 0, 3: 0}, "pending": []}


class AssertedSliced(CutBySlices):
    """It is refused at any size, and says by an assert that it has room for four processes."""
    def start(self, me, processes):
        assert processes <= 4
        return super().start(me, processes)


LATE = 10**9  # no run gets there, so only the induction can refuse these


class LateLiteral(Literal):
    """After LATE messages, the entry of the last process is no longer tested."""
    def ready(self, vc, ts, j):
        return ts[j] == vc[j] + 1 and all(k == j or ts[k] <= vc[k] or (k == 2 and ts[k] > LATE) for k in range(3))


class ThreeOfFour(FourWithQueue):
    """range(3) with four processes: right for 3, wrong for the declared 4."""
    def ready(self, state, p):
        j = p.sender - 1
        return p.control[j] == state.clock[j] + 1 and all(p.control[k] <= state.clock[k] for k in range(3) if k != j)


class LateMatrix(LiteralMatrix):
    """After LATE messages, the list [0, 1, 1] is used: it has three items, but not all processes."""
    def ready(self, state, st, i):
        if st[2][i] > LATE:
            return all(state["deliv"][k] >= st[k][i] for k in [0, 1, 1])
        return all(state["deliv"][k] >= st[k][i] for k in [0, 1, 2])


class LateDict(IdDict):
    """After LATE messages, a key that does not exist is read."""
    def ready(self, state, c):
        return all(c[k] <= state[k] for k in c) and (c[1] < LATE or state[4] >= 0)


class LateNamed(Named):
    """After LATE messages, carol is no longer tested."""
    def ready(self, state, c):
        return all(c[name] <= state[name] or (name == "carol" and c[name] > LATE) for name in NAMES)


class LateThird(TheThird):
    """After LATE messages, the third process is taken to be 3."""
    def ready(self, state, packet):
        own, third = packet.control
        k = 3 if own > LATE else 6 - packet.sender - packet.to
        return own == state[packet.sender] and third <= state[k]


class LateIndex(Literal):
    """After LATE messages, an IndexError just behind the end."""
    def ready(self, vc, ts, j):
        return super().ready(vc, ts, j) and (ts[j] < LATE or vc[j + 1] >= 0)


class LateAlias(LiteralMatrix):
    """[[0, 0, 0]] * 3: the three rows are one list."""
    def start(self, me, processes):
        return {"sent": [[0, 0, 0]] * 3, "deliv": [0, 0, 0]}


class LateFourth(Model):
    """Declared for four; the fourth entry is skipped only after LATE messages. It is right for three."""
    load, processes = "broadcast", 4

    def start(self, me, processes):
        return [0] * 4

    def send(self, state, message):
        before = list(state)
        state[message.sender - 1] += 1
        return Step(state, to_all(message, before))

    def receive(self, state, packet):
        c = packet.control
        if all(c[k] <= state[k] for k in range(3)) and (c[3] <= state[3] or c[3] > LATE):
            state[packet.sender - 1] += 1
            return Step(state, delivered=[packet.message])


class LateQueue(FourWithQueue):
    """With a hold-back queue; after LATE messages the fourth entry is no longer tested."""
    def ready(self, state, p):
        j = p.sender - 1
        return p.control[j] == state.clock[j] + 1 and all(
            p.control[k] <= state.clock[k] or (k == 3 and p.control[k] > LATE) for k in range(NUM_PROCESSES) if k != j)


class LateKey(IdDict):
    """After LATE messages, the key 3 is no longer tested."""
    def ready(self, state, c):
        return all(c[k] <= state[k] or (k == 3 and c[k] > LATE) for k in c)


class Triple(AnyPair):
    """WRONG."""
    processes = 3


class AtMostEight(Three):
    processes = 8

    def start(self, me, processes):
        if processes > 8:
            raise ValueError("at most 8 nodes")
        return [0] * processes
