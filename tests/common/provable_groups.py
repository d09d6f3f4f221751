"""Inputs for the prover's tests: vector clocks for overlapping groups, in four coding styles."""

from itertools import combinations

from precede.models import Model, Step
from provable_counters import copies


def group_of(message):
    return frozenset({message.sender, *message.dests})


class GroupsAll(Model):
    """A copy carries the vectors as they were before its send."""

    def start(self, me, n):
        groups = [frozenset(c) for size in range(2, n + 1) for c in combinations(range(1, n + 1), size)]
        return frozenset((g, (0,) * n) for g in groups)

    def stamp(self, old, m):
        return old + 1

    def noted(self, clocks, m):
        return frozenset(
            (g, tuple(self.stamp(x, m) if g == group_of(m) and k == m.sender else x for k, x in enumerate(V, 1)))
            for g, V in clocks
        )

    def send(self, clocks, m):
        return Step(self.noted(clocks, m), copies(m, clocks))

    def receive(self, clocks, packet):
        own = dict(clocks)
        for g, T in packet.control:
            if packet.to in g and any(a > b for a, b in zip(T, own[g], strict=True)):
                return None
        both = frozenset((g, tuple(map(max, T, own[g]))) for g, T in self.noted(packet.control, packet.message))
        return Step(both, (), (packet.message,))


class GroupsNumbers(GroupsAll):
    def stamp(self, old, m):
        return m.number


class GroupsPairs(Model):
    """A counter exists only once its sender has used the group."""

    def start(self, me, n):
        return frozenset()

    def noted(self, pairs, m):
        counts = dict(pairs)
        counts[group_of(m), m.sender] = counts.get((group_of(m), m.sender), 0) + 1
        return counts

    def send(self, pairs, m):
        return Step(frozenset(self.noted(pairs, m).items()), copies(m, pairs))

    def receive(self, pairs, packet):
        own, theirs = dict(pairs), self.noted(packet.control, packet.message)
        if all(x <= own.get((g, k), 0) for (g, k), x in packet.control if packet.to in g):
            for key, x in theirs.items():
                own[key] = max(x, own.get(key, 0))
            return Step(frozenset(own.items()), (), (packet.message,))


class GroupsUsed(Model):
    """A vector exists only once its group has been used."""

    def start(self, me, n):
        return n, frozenset()

    def noted(self, clocks, m, n):
        found = dict(clocks)
        V = list(found.get(group_of(m), (0,) * n))
        V[m.sender - 1] += 1
        return found | {group_of(m): tuple(V)}

    def send(self, state, m):
        n, clocks = state
        return Step((n, frozenset(self.noted(clocks, m, n).items())), copies(m, clocks))

    def receive(self, state, packet):
        n, own = state[0], dict(state[1])
        if any(T[k] > own.get(g, (0,) * n)[k] for g, T in packet.control if packet.to in g for k in range(n)):
            return None
        theirs = self.noted(packet.control, packet.message, n)
        both = own | {g: tuple(map(max, T, own.get(g, T))) for g, T in theirs.items()}
        return Step((n, frozenset(both.items())), (), (packet.message,))
