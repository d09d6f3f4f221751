"""Draws the phases of sampled runs. They are guesses at where a model breaks, and decide nothing.

A trial plays one opening, and then several endings on forks of that run. For a size with a mark, the opening is a
*pump*: a long phase that stops just below the mark, so that the endings cross it in different ways.
"""

from collections.abc import Container, Sequence
from itertools import pairwise
from random import Random

from precede.checker.core.semantics.system import FAULT_KINDS
from precede.checker.core.trace.plan import Fault, Hold, Phase, Send
from ..directed.walks import list_own_steps
from .sizes import Size
from .subject import Subject

ORDERS = ("oldest", "newest", "newest", "random")
BACKLOG, STREAM, DIALOGUE = ("a", "a", "z", "first", 0), ("a", "", "", "all", 0), ("ab", "a", "z", "all", 7)
PUMPS = (
    STREAM, BACKLOG, DIALOGUE, ("a", "a", "z", "all", 0), ("a", "z", "abz", "all", 0), ("ab", "", "", "all", 0),
    ("ab", "a", "z", "first", 0), ("a", "a", "abz", "all", 3), ("ab", "ab", "z", "all", 0), ("abz", "", "", "all", 0),
    ("a", "b", "z", "all", 0), ("abz", "abz", "abz", "some", 2), ("a", "z", "a", "first", 0),
)  # fmt: skip
"""For three processes a, b and z: the senders, the sources and the targets of the hold, its kind and its period."""
PLAIN_TRIALS = 3
"""The first trials have no random detail, since a large mark may leave no work for others."""
AGING_PERIOD = 7
"""In one of so many trials, from the next one on, a message grows old while the others talk."""
MAX_SECOND_MARK = 1100
PROGRAM_SEEDS = 20_000
"""With more, the seed of a process would not fit into 31 bits."""
MAX_WIDE_CROWD = 18
"""With more processes, a round in which each sends to all may use up the work of its size."""
MAX_CHAIN = 8
MAX_CLOSING_SENDS = 4
QUIET_PERIOD = 3
"""One of so many endings has faults in a row, after which nothing is sent."""


class Trial:
    """Draws the phases of the trial with this `number`, from 0."""

    def __init__(self, subject: Subject, size: Size, seed: int, number: int) -> None:
        self._subject, self._size, self._number = subject, size, number
        self._random = random = Random(f"{seed} {size.processes} {size.mark} {size.is_fast} {number}")
        self._count, calls = size.processes, subject.problem.calls
        self._everyone = frozenset(range(1, self._count + 1))
        self._cast = random.sample(sorted(self._everyone), self._count)
        # The first and the last are often special.
        self._cast.sort(key=(self._count, 1, 0)[number % 3].__ne__)
        self._width = random.choice((1, 1, 2, self._count))
        self._own_steps, self._has_optional = list_own_steps(calls), "optional" in calls.hooks
        # The search has tried the seed 0, and its replies are known.
        self.program_seed = random.randrange(PROGRAM_SEEDS) if calls.program and number else 0
        self._faults = [kind for kind, most in zip(FAULT_KINDS, subject.bounds.faults, strict=True) if most]

    def draw_opening(self) -> list[Phase]:
        """Return the phases that the endings share."""
        if self._size.mark:
            return self._draw_pumps()
        random, number = self._random, self._number
        if self._count <= 4 or number % 2 == 0:
            return [self._draw_short(Phase()) for _ in range(random.randint(0, 2) if number else 0)]
        is_wide = number == 1 and self._count <= MAX_WIDE_CROWD
        widths = (self._count,) if is_wide else (self._width, self._count)
        sends = self._list_sends([self._draw_send(p, random.choice(widths)) for p in self._cast])
        if number % 4 == 3:  # all send concurrently
            return [Phase(sends, hold=Hold(self._everyone, self._everyone))]
        if number % 8 == 5:
            return [Phase(sends)]
        # The numbers of messages pass those of the processes.
        return [Phase(sends), Phase(self._list_sends([self._draw_send(1, self._count)]), self._count)]

    def draw_ending(self, opening: Sequence[Phase], number: int) -> list[Phase]:
        """Return the phases of the ending with this number. The first one only crosses the mark.

        In the second, the others then send to those from whom packets are withheld.
        """
        random, last = self._random, opening[-1] if opening else Phase()
        phases = []
        if self._size.mark and (number < 2 or random.random() < 0.5):
            phases.append(last._replace(times=random.choice((2, 4, 8, 16, 32)) if number > 1 else 8, faults=()))
        others = self._everyone - last.hold.sources - last.hold.targets
        if number == 1 and phases and last.hold.sources and others:
            sends = [self._draw_send(p, self._width, min(last.hold.targets)) for p in sorted(others)]
            phases.append(last := Phase(self._list_sends(sends), hold=last.hold._replace(period=0)))
        elif number or not phases:
            for _ in range(random.randint(0 if phases else 1, 3)):
                phases.append(last := self._draw_short(last))
        # A window that has not opened again shows only if its sender goes on.
        earlier = list(dict.fromkeys(send for phase in (*opening[-1:], *phases) for send in phase.sends))
        closing = (*earlier[: MAX_CLOSING_SENDS - 1], self._draw_send(random.choice(self._cast), self._width))
        order = random.choice(ORDERS) if number else last.order
        end = Phase(self._list_sends(closing), order=order, seed=random.getrandbits(16))
        if self._faults and number % QUIET_PERIOD == QUIET_PERIOD - 1:
            # Later messages often make up for what faults have lost, so here they strike the last send and its relays.
            faults = tuple(Fault(random.choice(self._faults), delay, True) for delay in range(1, random.randint(2, 4)))
            return [*phases, end, Phase(end.sends[-1:], faults=faults, seed=end.seed)]
        return [*phases, end]

    def _list_sends(self, sends: Sequence[Send]) -> tuple[Send, ...]:
        """Leave out the sends of a process that is in no group."""
        return tuple(send for send in sends if send.dests)

    def _draw_send(self, sender: int, width: int, first: int = 0, avoided: Container[int] = ()) -> Send:
        """Return a send to at most `width` processes, with the process `first` if that is one."""
        random = self._random
        others = [p for p in self._cast if p not in (sender, first) and p not in avoided]
        if width < self._count:
            others = random.sample(others, min(len(others), random.randint(1, width)))
        wanted = [first, *others][:width] if first not in (0, sender) else others
        wanted = wanted or [sender % self._count + 1]
        if self._subject.bounds.self_addressed != "forbidden" and random.random() < 0.3:
            wanted.insert(random.randrange(2), sender)
        return self._subject.address(sender, wanted, self._count)

    # Short phases.

    def _draw_short(self, before: Phase) -> Phase:
        """Return a burst, a chain, a detour or a round of all. It often withholds what the phase `before` does."""
        random, times = self._random, 1
        kind = random.choice(("burst", "chain", "chain", "detour", "detour", "round"))
        sender = random.choice(self._cast[: random.choice((1, self._count))])
        sends = [self._draw_send(sender, self._width)]
        if kind == "burst":
            times = random.choice((1, 2, 3, 5, max(9, self._count)))
        elif kind == "round":
            senders = random.sample(self._cast, random.choice((self._count, min(self._count, MAX_CHAIN))))
            sends = [self._draw_send(p, self._width) for p in senders]
        elif kind == "chain":
            for _ in range(random.randint(1, MAX_CHAIN)):
                sender, dests = sends[-1]
                next_sender = random.choice((sender, *random.choices(sorted(dests) or self._cast, k=2)))
                sends.append(self._draw_send(next_sender, self._width))
        hold = before.hold._replace(period=0) if before.hold.sources and random.random() < 0.5 else None
        if kind == "detour":
            sends, hold = self._draw_detour(sender)
        return self._finish_phase(sends, times, hold or self._draw_hold(sends[0].process), len(sends) * times)

    def _draw_detour(self, sender: int) -> tuple[list[Send], Hold]:
        """Return sends that lead to a target through others, while the first one is withheld from it."""
        random = self._random
        target, *others = random.sample([p for p in self._cast if p != sender], self._count - 1)
        if self._size.mark and sender != self._cast[-1] and random.random() < 0.5:  # it is the target of the pump
            target, others = self._cast[-1], [p for p in self._cast[:-1] if p != sender]
        path = [sender, *others[: random.randint(1, 5)], target]
        width = random.choice((1, self._width))
        sends = [self._draw_send(sender, width, target)]
        for source, to in pairwise(path):
            sends += [self._draw_send(source, width, to, (target,))] * random.choice((1, 1, 1, 2))
        if len(sends[0].dests) > 1 and path[1] in sends[0].dests and random.random() < 0.5:
            del sends[1]
        sources = frozenset(random.choice(([sender], [sender], path[:-2] or path[:1])))
        return sends, Hold(sources, frozenset([target]), random.choice(("all", "all", "first")))

    def _draw_hold(self, sender: int) -> Hold:
        random, everyone = self._random, self._everyone
        one, other = (
            frozenset([random.choice((sender, random.choice(self._cast)))]),
            frozenset([random.choice(self._cast)]),
        )
        if "signal" in self._own_steps and random.random() < 0.3:
            return Hold(random.choice((other, everyone)), everyone, "signals")
        choices = (one, other), (everyone, other), (one, everyone), (everyone, everyone)
        (links,) = random.choices(choices, weights=(2, 3, 1, 1))
        return Hold() if random.random() < 0.2 else Hold(*links, random.choice(("all", "all", "all", "first", "some")))

    def _finish_phase(self, sends: Sequence[Send], times: int, hold: Hold, sends_before_faults: int) -> Phase:
        """Draw the order, the own steps and the faults of a phase."""
        random, own_steps = self._random, ["forced"] * 3
        if "internal" in self._own_steps:
            own_steps += ["none", *["optional"] * (3 * self._has_optional)]
        faults, delay = [], 0
        while self._faults and random.random() < 0.5:
            delay += random.randint(0, random.choice((2, sends_before_faults * min(self._count, 4))))
            faults.append(Fault(random.choice(self._faults), delay, random.random() < 0.6))
        choices = random.choice(ORDERS), random.choice(own_steps), tuple(faults), random.getrandbits(16)
        return Phase(self._list_sends(sends), times, hold, *choices)

    # Long phases.

    def _draw_pumps(self) -> list[Phase]:
        """Return a pump to the mark, often after a short phase or another pump."""
        random, mark, number = self._random, self._size.mark, self._number
        if number < PLAIN_TRIALS:
            pump = self._draw_pump(PUMPS[number], is_plain=True)
            # The faults come first, so that a duplicate is old when it arrives.
            faults = tuple(Fault(kind, 1, True) for kind in self._faults if kind == "duplicate" and number != 1)
            return [pump._replace(times=max(1, mark - 2), faults=faults)]
        if number % AGING_PERIOD == PLAIN_TRIALS and self._count > 2:
            return self._draw_aging(is_plain=number == PLAIN_TRIALS)
        pump = self._draw_pump(PUMPS[number % len(PUMPS)], is_plain=False)
        if number % 3 == 0:
            return self._draw_two_pumps(pump)
        # A message that is withheld from the start grows old during the pump.
        old = [self._draw_send(p, self._count) for p in sorted(pump.hold.sources) or self._cast[-1:]]
        early = self._list_sends(random.choice(((), (), old, old, self._draw_short(pump).sends)))
        times = (mark - len(early) - random.randint(1, 3)) // random.choice((1, 1, max(1, len(pump.sends))))
        return [pump._replace(sends=early, faults=()), pump._replace(times=max(1, times))]

    def _draw_aging(self, is_plain: bool) -> list[Phase]:
        """Return a message from a to z that is withheld, and a pump among the others."""
        a, b, *_, z = self._cast
        hold, tell = Hold(frozenset([a]), frozenset([z])), self._draw_send(a, 1, b)
        answer = self._draw_send(b, 1, a)
        first = self._list_sends([self._draw_send(a, self._width, z), tell])
        sends = [tell, answer] if is_plain else self._random.choice(([tell], [answer], [tell, answer]))
        return [Phase(first, hold=hold), Phase(self._list_sends(sends), max(1, self._size.mark - 3), hold)]

    def _draw_two_pumps(self, pump: Phase) -> list[Phase]:
        """Return two long phases: one goes past a number, and the next up to one. Either number may be the mark."""
        random, mark = self._random, self._size.mark
        numbers = [number for number in self._subject.numbers.limits if number <= max(mark, MAX_SECOND_MARK)]
        affordable = [number for number in numbers if number <= 4 * mark]
        marks = [mark, random.choice((mark, *sorted(affordable)))]
        random.shuffle(marks)
        first = self._draw_pump(random.choice((BACKLOG, STREAM, *PUMPS)), is_plain=False)
        pause = Phase(order=random.choice(ORDERS), seed=random.getrandbits(16))
        between = [pause] if random.random() < 0.7 else []
        return [first._replace(times=marks[0] + 2), *between, pump._replace(times=max(1, marks[1] - 2))]

    def _draw_pump(self, pattern: tuple[str, str, str, str, int], is_plain: bool) -> Phase:
        random, (*words, kind, period) = self._random, pattern
        roles = dict(zip("abz", (*self._cast[:2], self._cast[-1]), strict=True))
        senders, sources, targets = (list(dict.fromkeys(roles[role] for role in word)) for word in words)
        hold = Hold(frozenset(sources), frozenset(targets), kind, period) if sources else Hold()
        plain_width = 1 if pattern == STREAM else self._count  # the cheapest stream gets furthest
        width = plain_width if is_plain else self._width
        sends = [self._draw_send(p, width, roles["z"] if is_plain or random.random() < 0.6 else 0) for p in senders]
        if len(senders) > 1 and roles["b"] not in sends[0].dests and (is_plain or random.random() < 0.5):
            sends.insert(1, self._draw_send(roles["a"], 1, roles["b"]))  # b must hear of a
        if is_plain:
            return Phase(self._list_sends(sends), 1, hold, "oldest" if pattern == BACKLOG else "newest")
        return self._finish_phase(sends, 1, hold, self._size.mark)
