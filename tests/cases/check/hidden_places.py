"""Tests that the checker detects mutable data that a model keeps outside its process state.

Each subclass of `Fifo` hides the set of delivered messages in another place. Expected: a model error for each,
except for `PureCaches`, for which Delivery holds.
"""
import array
import contextvars
import functools
import queue
import threading
from collections import namedtuple

from precede.models import Model, Packet, Step


class Fifo(Model):
    """Delivers in FIFO order. A subclass supplies `seen`, the keys (10 * sender + number) of delivered messages."""
    def start(self, me, processes):
        return me

    def send(self, state, m):
        return Step(state, tuple(Packet(m.sender, d, m, None) for d in m.dests))

    def receive(self, state, p):
        key = 10 * p.sender + p.message.number
        if p.message.number == 1 or key - 1 in self.seen(state):
            self.add(state, key)
            return Step(state, (), (p.message,))

    def add(self, state, key): self.seen(state).add(key)


class LateImport(Fifo):
    def seen(self, state):
        import late_store
        return late_store.SEEN


@functools.cache
def store(process): return set()


class Singleton(Fifo):
    def seen(self, state): return store(state)


class ThreadLocal(Fifo):
    local = threading.local()
    def seen(self, state): return vars(self.local).setdefault("seen", set())


class Context(Fifo):
    variable = contextvars.ContextVar("seen", default=())
    def seen(self, state): return self.variable.get()
    def add(self, state, key): self.variable.set((*self.variable.get(), key))


class InQueue(Fifo):
    keys = queue.Queue()
    def seen(self, state): return self.keys.queue
    def add(self, state, key): self.keys.put(key)


class InArray(Fifo):
    keys = array.array("i")
    def seen(self, state): return self.keys
    def add(self, state, key): self.keys.append(key)


class Underscores(Fifo):
    _seen_ = set()
    def seen(self, state): return self._seen_


class Process(namedtuple("Process", "me")):
    pass


class OnTuple(Fifo):
    """Hides the set in an attribute of the state, which tuple equality ignores."""
    def start(self, me, processes):
        state = Process(me)
        state.seen = set()
        return state

    def seen(self, state): return state.seen


@functools.cache
def numbers_below(n): return list(range(n))


@functools.cache
def state_class(): return namedtuple("State", "count")


class PureCaches(Fifo):
    """The control: its caches change no answer."""
    def receive(self, state, p):
        return Step(state_class()(len(numbers_below(p.sender))), (), (p.message,))
