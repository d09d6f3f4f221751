"""Replicas with violations that a new process cannot confirm."""

from itertools import count

calls = count()


class Varying:
    """A register in which the last arrival wins. The update of `tag` is never the same twice, and the third fails."""

    operations = ["write", "tag"]

    def __init__(self, me):
        self.value, self.tags = None, 0

    def write(self, value):
        self.value = value
        return value

    def tag(self):
        self.tags += 1
        if self.tags == 3:
            raise ValueError("too many tags")
        return next(calls)

    def receive(self, update):
        if isinstance(update, str):
            self.value = update

    def view(self):
        return self.value


class VaryingFirst(Varying):
    """Its violation of Convergence is rare, so the search meets the failure of `tag` first."""

    def write(self, value, pick):
        return super().write(value) if pick(60) == 59 else False


class WearsOut:
    """Fails on a long value, but only in a process that has played many runs."""

    operations = ["add"]

    def __init__(self, me):
        self.items, self.is_worn = set(), next(calls) > 60

    def add(self, value):
        if self.is_worn and len(value) > 1:
            raise MemoryError
        self.items.add(value)
        return value

    def receive(self, update):
        self.items.add(update)

    def view(self):
        return self.items
