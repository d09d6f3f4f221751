"""Models that fail only beyond a threshold, and some that only seem to."""

from precede.models import Joint, Model, Packet, Signal, Step
from precede.models.bss import BSS
from precede.models.ks import KS
from tests.common.fixtures.provable_loops import Walrus

BITS = 11


class Crowded(BSS):
    """Delivers at once if there are more than 20 processes."""

    def is_next(self, T, V, i):
        return len(V) > 20 or super().is_next(T, V, i)


class Overflowing(BSS):
    """Delivers at once after a sender's first 2048 messages."""

    def is_next(self, T, V, i):
        return T[i - 1] > 1 << BITS or super().is_next(T, V, i)


class Lagging(BSS):
    """Delivers at once a message that is more than 500 ahead of the receiver."""

    window = 500

    def is_next(self, T, V, i):
        return T[i - 1] - V[i - 1] > self.window or super().is_next(T, V, i)


class Stalling(BSS):
    """Never delivers a sender's message 12."""

    def is_next(self, T, V, i):
        return T[i - 1] != 12 and super().is_next(T, V, i)


class Repeating(Walrus):
    """Repeats the deliveries of the step that receives message 12."""

    def receive(self, state, packet):
        step = super().receive(state, packet)
        return step._replace(delivered=step.delivered * (1 + (packet.message.number == 12)))


class Forgetful(KS):
    """Declares no control information about the messages of processes 4 and above."""

    def state_facts(self, state):
        return frozenset(fact for fact in super().state_facts(state) if fact[0][0] < 4)


class Unreached(BSS):
    """Has a bug behind a constant that is too large for any run."""

    def is_next(self, T, V, i):
        if T[i - 1] > 2**32:
            return True
        return super().is_next(T, V, i)


class Laborious(BSS):
    """Has the same states and steps as BSS, but computes for longer at each send."""

    def send(self, state, message):
        for _ in "many" * 250:
            sorted(state.V)
        return super().send(state, message)


class Plain(Model):
    """Delivers each message on arrival, unless it `waits`. The state counts the deliveries."""

    load, claims = "unicast", ("Delivery",)

    def start(self, me, processes):
        return 0

    def send(self, state, message):
        return Step(state, [Packet(message.sender, d, message, None) for d in message.dests])

    def waits(self, state, packet):
        return False

    def receive(self, state, packet):
        return None if self.waits(state, packet) else Step(state + 1, delivered=[packet.message])


class DeafLast(Plain):
    """Only processes above 2 stall, so no run of two processes shows it."""

    def waits(self, state, packet):
        return packet.to > 2 and packet.message.number == 200


class Late(Plain):
    def waits(self, state, packet):
        return packet.message.number == 700


class NeedsSuccessor(Plain):
    """Message 40 waits for a later one, on which Delivery must not depend."""

    def waits(self, state, packet):
        return packet.message.number == 40 and state < 40


class Heartbeat(Plain):
    """Never becomes quiescent, and stalls at message 30. The state is a counter of beats modulo `period`."""

    direct, period = False, 3

    def internal(self, state):
        return Step((state + 1) % self.period)

    def receive(self, state, packet):
        return None if packet.message.number == 30 else Step(state, delivered=[packet.message])


class Patient(Heartbeat):
    """Delivers message 30 in the end, but later than a sampled run waits."""

    period = 10**6

    def receive(self, state, packet):
        is_waiting = packet.message.number == 30 and state < self.period - 1
        return None if is_waiting else Step(state, delivered=[packet.message])

    def internal(self, state):
        return Step(state + 1) if state < self.period - 1 else None


class Retrying(Heartbeat):
    """Answers message 30 with a signal that the two processes pass back and forth for ever."""

    internal = Model.internal

    def receive(self, state, packet):
        if packet.message.number == 30:
            return Step(state, [Signal(packet.to, packet.sender, "again")])
        return Step(state, delivered=[packet.message])

    def signal(self, state, signal):
        return Step(state, [Signal(signal.to, signal.sender, "again")])


class Together(Plain):
    """Message 30 waits for a joint step."""

    def waits(self, state, packet):
        return packet.message.number == 30 and state < 1000

    def joint(self, states):
        return Joint(tuple(state + 1000 for state in states))


class Crashing(Plain):
    def waits(self, state, packet):
        return 1 // (packet.message.number - 50) > 1


class Acknowledging(Model):
    """Stop-and-wait. A copy carries 0, and its acknowledgement the number of the message."""

    direct, load = False, "unicast"

    def start(self, me, processes):
        return False

    def send(self, is_busy, message):
        (to,) = message.dests
        return None if is_busy else Step(True, (Packet(message.sender, to, message, 0),))

    def receive(self, is_busy, packet):
        return Step(is_busy, (Signal(packet.to, packet.sender, packet.message.number),), (packet.message,))

    def signal(self, is_busy, signal):
        return Step(False)


def small(packet):
    return packet.control < 60


def below_a_trillion(packet):
    return packet.control < 10**12


def small_on_copies(packet):
    return isinstance(packet, Signal) or packet.control < 60


class Spinning(BSS):
    """Never returns from the receipt of message 12."""

    def is_next(self, T, V, i):
        while T[i - 1] == 12:
            sorted(T)
        return super().is_next(T, V, i)


class Touching(Model):
    """Right, since a call that refuses has no effect. In place, it would lose count."""

    load = "broadcast"

    def start(self, me, processes):
        return [0] * processes

    def send(self, state, message):
        stamp = tuple(state)
        state[message.sender - 1] += 1
        return Step(state, [Packet(message.sender, d, message, stamp) for d in message.dests])

    def receive(self, state, packet):
        is_ready = all(need <= have for need, have in zip(packet.control, state))
        state[packet.sender - 1] += 1
        return Step(state, delivered=[packet.message]) if is_ready else None


class Starving(Plain):
    """A token goes round at random, but nobody may send more than eight messages."""

    direct = False

    def start(self, me, processes):
        return me, processes, me == 1

    def send(self, state, message):
        return super().send(state, message) if state[2] and message.number <= 8 else None

    def receive(self, state, packet):
        return Step(state, delivered=[packet.message])

    def internal(self, state):
        me, processes, holds = state
        return [Step((me, processes, False), [Signal(me, d, None)]) for d in range(1, processes + 1) if holds and d != me]

    def signal(self, state, signal):
        return Step((*state[:2], True))
