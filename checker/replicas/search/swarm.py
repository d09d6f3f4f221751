"""Draws the plans of random runs by swarm testing (Groce et al., ISSTA 2012).

Each plan uses a random subset of the features, since a bug that needs a few of them in quick succession is rare in runs
that mix them all. `Swarm.draw` picks the features, and `_PlanWriter` the steps. It draws the rates of its events anew
for each plan, so that some plans are calm and others chaotic. The shares and rates are heuristics.
"""

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from itertools import islice
from random import Random

from precede.checker.programs.protocol import JUMP_NAMES
from ..problem import ReplicaProblem
from .plans import (
    CHOICES_PER_OPERATION,
    DUPLICATE,
    JUMP,
    LOSS,
    MAX_CHOICE,
    RELOAD,
    REORDERING,
    SUFFIXES,
    VALUES,
    Network,
    Plan,
    Step,
    list_features,
    plain_value,
)

UNRESTRICTED_EVERY = 8
"""One in so many plans avoids nothing, since a bug of another kind may need all the features of a known one."""
AVOIDED_RATE = 0.4
"""The features of a known violation are always avoided if this share of the runs with them fail, and otherwise in
proportion. A rare violation wastes few runs, and avoiding it would only hide other bugs with these features."""
SHORTEST_RUN = 4
"""The fewest operations before the closing ones. A plan with all features is as long as the bound allows."""
BROAD_RUNS = 48
"""The first so many plans alternate between all features, and all operations of the next group with a few general ones.
That shows the easy bugs soonest."""
LATE_BROAD_SHARE = 0.05
"""The share of the later plans that use all features."""
FAVOURED_GENERAL = 4
"""The first so many general operations are three times as likely between the edits. A wrapper lists there the
transfers and undo, whose moment matters, and after them many checks, which work as well at the end."""
NARROW_SHARE = 0.55
"""The share of the other plans that repeat only two to four operations of one group, and at most two general ones."""
CLOSING_SHARE = 0.5
"""The share of the plans that end with several general operations, once each. Many of those check the document, and at
the end they see all the damage without coming between the edits."""
OPERATIONS_PER_CLOSING = 5
"""At most one in so many operations of the bound is such a closing one."""
SOLO_SHARE = 0.25
"""The share of the plans without receipts, if operations have stated effects. Receipts take most of the time, and a
wrong effect seldom needs one."""


class Swarm:
    """Draws plans within the bounds of a problem. `avoid` steers them away from violations that are known."""

    def __init__(self, problem: ReplicaProblem, seed: int) -> None:
        self._problem, self._seed = problem, seed
        bounds, interface = problem.bounds, problem.interface
        # The library declares groups of operations that work on the same data, such as those on a list.
        groups = []
        for declared in interface.groups:
            groups.append([name for name in declared if name in bounds.operations])
        self._groups = [group for group in groups if group]
        self._general = [name for name in bounds.operations if name not in self._problem.grouped]
        shares = {
            RELOAD: 0.4 if bounds.reloads else 0,
            JUMP: 0.6 if bounds.jumps else 0,
            REORDERING: 0.5 if bounds.channel != "causal" and not interface.sync else 0,
            DUPLICATE: 0.25 if bounds.duplicates else 0,
            LOSS: 0.25 if bounds.losses else 0,
            VALUES: 0.4,
        }
        self._shares = {feature: share for feature, share in shares.items() if share}
        """For each feature that is no operation: the share of the plans that use it."""
        # For the features of each known violation: how many runs had them all, and how many of those failed.
        self._tried: Counter[frozenset[str]] = Counter()
        self._failed: Counter[frozenset[str]] = Counter()

    def avoid(self, features: frozenset[str]) -> None:
        """Draw fewer plans that have all these features, as long as many of them fail."""
        if features and features not in self._tried:
            self._tried[features] = self._failed[features] = 1
        # The same general features may fail with other kinds of data too. Those start as if five runs had passed.
        if general := features - self._problem.grouped:
            self._tried.setdefault(general, 5)

    def note(self, plan: Plan, has_failed: bool) -> None:
        """Count the outcome of a plan, which ends at its failure if it has one."""
        used = list_features(plan, self._problem.interface.sync) if self._tried else frozenset()
        for features in filter(used.issuperset, self._tried):
            self._tried[features] += 1
            self._failed[features] += has_failed

    def draw(self, number: int) -> Plan:
        """Return the plan with this number."""
        random = Random(f"{self._seed} {number}")
        is_early = bool(self._groups) and number < BROAD_RUNS
        is_whole_group = is_early and number % 2 == 1
        is_broad = not is_whole_group if is_early else bool(self._groups) and random.random() < LATE_BROAD_SHARE
        if is_whole_group:
            group = self._groups[(self._seed + number // 2) % len(self._groups)]
            features = group + self._draw_general(random, 2)
        else:
            features = list(self._problem.bounds.operations) if is_broad else self._draw_operations(random)
        features += [feature for feature, share in self._shares.items() if random.random() < share or is_broad]
        closing = [] if is_broad else self._draw_closing(random)
        if number % UNRESTRICTED_EVERY:
            features, closing = self._remove_avoided(random, features, closing)
        if random.random() < 0.5:  # general operations need data, so the others come twice as often
            features += [name for name in features if name in self._problem.grouped]
        shortest = self._problem.bounds.sends if is_broad or is_whole_group else SHORTEST_RUN
        return _PlanWriter(self._problem, random, features, is_uniform=is_early).write(closing, shortest)

    def _remove_avoided(self, random: Random, features: list[str], closing: list[str]) -> tuple[list[str], list[str]]:
        """Return both lists without one feature of each known violation that they could repeat."""
        for avoided, tried in self._tried.items():
            if avoided.issubset(features + closing) and random.random() * AVOIDED_RATE < self._failed[avoided] / tried:
                removed = random.choice(sorted(avoided.difference(features) or avoided))  # a closing one if possible
                features = [name for name in features if name != removed]
                closing = [name for name in closing if name != removed]
        return features, closing

    def _draw_closing(self, random: Random) -> list[str]:
        if not self._groups or random.random() >= CLOSING_SHARE:
            return []
        transfers = self._problem.interface.transfers  # they would carry nothing new
        names = [name for name in self._general if name not in transfers]
        return random.sample(names, min(len(names), self._problem.bounds.sends // OPERATIONS_PER_CLOSING))

    def _draw_general(self, random: Random, count: int) -> list[str]:
        return random.sample(self._general + 2 * self._general[:FAVOURED_GENERAL], min(len(self._general), count))

    def _draw_operations(self, random: Random) -> list[str]:
        """Draw some operations of one or two groups, and a few general ones."""
        if not self._groups:
            return _draw_subset(random, self._general, random.choice((0.3, 0.5, 0.8, 1)))
        if random.random() < NARROW_SHARE:
            first, *others = random.choice(self._groups)
            names = random.sample(others, min(len(others), random.choice((1, 2, 2, 3))))
            names += [first] if len(names) < 2 or random.random() < 0.6 else []
            return names + self._draw_general(random, random.choice((0, 1, 1, 2)))
        groups = random.sample(self._groups, min(len(self._groups), random.choice((1, 1, 1, 2))))
        names = [name for group in groups for name in _draw_subset(random, group, random.choice((0.4, 0.6, 0.9)))]
        names += [group[0] for group in groups if random.random() < 0.6]  # the first usually makes the data
        share = min(random.choice((1, 2, 4)) / (len(self._general) or 1), 0.6)
        return [*dict.fromkeys(names), *(name for name in self._general if random.random() < share)]


def _draw_subset(random: Random, names: Sequence[str], share: float) -> list[str]:
    """Return about this share of the names, and at least one."""
    return [name for name in names if random.random() < share] or [random.choice(names)]


class _PlanWriter:
    """Writes one plan with the given features."""

    def __init__(self, problem: ReplicaProblem, random: Random, features: Iterable[str], is_uniform: bool) -> None:
        """If the plan `is_uniform`, its choices favour nothing, and so reach the most branches of its operations."""
        bounds = self._bounds = problem.bounds
        self._random, self._is_sync, features = random, problem.interface.sync, list(features)
        self._names = [name for name in features if name in bounds.operations]
        # The replicas and their channels.
        is_solo = problem.local_effect and not self._is_sync and random.random() < SOLO_SHARE
        self._soloist = random.randint(1, min(2, bounds.writers)) if is_solo else None  # the only replica with steps
        self._processes = 2 if is_solo else random.randint(2, bounds.processes)
        channel = random.choice((bounds.channel, bounds.channel, "fifo")) if REORDERING in features else "causal"
        self._network = Network(self._processes, channel)
        # The faults: how many are still allowed, and how likely each is at an opportunity.
        limits = {RELOAD: bounds.reloads, JUMP: bounds.jumps, DUPLICATE: bounds.duplicates, LOSS: bounds.losses}
        self._spare = {feature: limit if feature in features else 0 for feature, limit in limits.items()}
        reload_rate, jump_rate = random.choice((0.1, 0.3)), random.choice((0.3, 0.5, 0.9))
        self._rates = {RELOAD: reload_rate, JUMP: jump_rate, DUPLICATE: 0.2, LOSS: 0.1}
        # The unusual values.
        self._suffixes = _draw_subset(random, SUFFIXES, 0.4) if VALUES in features else []
        self._may_be_empty = VALUES in features and random.random() < 0.3
        # Most bugs need several operations on one item. Therefore a share of the choices is 0, the usual one, and in
        # some plans an operation tends to repeat the choices that it made first (`_habits`, by its name).
        self._usual_share = 0 if is_uniform else random.choice((0, 0, 0.2, 0.5, 0.8, 0.95))
        self._habits: dict[str, tuple[int, ...]] | None = {} if not is_uniform and random.random() < 0.2 else None
        # The plan so far.
        self._steps: list[Step] = []
        self._made: Counter[int] = Counter()  # the operations of each replica
        self._received: list[Step] = []  # the receipts so far, one of which a duplicate repeats

    def write(self, closing: Sequence[str], shortest: int) -> Plan:
        """Return the plan: operations with random receipts between them, all other receipts, and the `closing` ones."""
        random, bounds = self._random, self._bounds
        writer_count = min(random.choice((1, *(2, self._processes) * 3)), bounds.writers)  # seldom only one
        writers = [self._soloist] if self._soloist else list(range(1, writer_count + 1))
        # Some checks, such as a listener for events, cover only what follows their first call.
        opening = closing if closing and random.random() < 0.35 else ()
        room = bounds.sends - len(opening) - len(closing)
        length = random.randint(min(shortest, room), room) if self._names else 0
        receipt_rate, catch_up_rate = random.choice((0, 0.3, 0.6)), random.choice((0.05, 0.2, 0.4))
        me = first_writer = random.choice(writers)
        stay_rate = random.choice((0.2, 0.5, 0.8))  # the probability that the same replica makes the next operation
        for label, name in enumerate(opening):
            self._operate(first_writer, label, name)
        for label, name in enumerate(islice(self._draw_names(), length), len(opening)):
            me = me if random.random() < stay_rate else random.choice(writers)
            self._operate(me, label, name)
            while random.random() < receipt_rate:
                self._receive(self._draw_replica())
            if random.random() < catch_up_rate:
                self._catch_up()
            self._reload_perhaps()
        self._catch_up()
        for label, name in enumerate(closing, len(opening) + length):
            self._operate(first_writer, label, name)
        if closing:
            self._catch_up()
        self._reload_perhaps()
        return Plan(self._processes, tuple(self._steps))

    def _draw_names(self) -> Iterator[str]:
        """Yield names of operations, independently or in shuffled rounds.

        A given order of four different operations is ten times as likely in a round of four as in four single draws.
        """
        random, is_in_rounds = self._random, self._random.random() < 0.6
        while True:
            yield from random.sample(self._names, len(self._names) if is_in_rounds else 1)

    def _draw_replica(self) -> int:
        return self._soloist or self._random.randint(1, self._processes)

    def _spend(self, feature: str) -> bool:
        """Decide whether a fault happens now."""
        happens = self._spare[feature] > 0 and self._random.random() < self._rates[feature]
        if happens:
            self._spare[feature] -= 1
        return happens

    def _draw_jump(self) -> int:
        return self._random.choice(list(JUMP_NAMES)) if self._spend(JUMP) else 0

    def _operate(self, me: int, label: int, name: str) -> None:
        if self._made[me] >= self._bounds.per_process:
            return
        self._made[me] += 1
        random, value = self._random, plain_value(label)
        if self._may_be_empty and random.random() < 0.2:
            value, self._may_be_empty = "", False  # once only, since no value occurs twice
        elif self._suffixes and random.random() < 0.5:
            value += random.choice(self._suffixes)
        choices = tuple([self._draw_choice() for _ in range(CHOICES_PER_OPERATION)])
        if self._habits is not None and random.random() < 0.8:
            choices = self._habits.setdefault(name, choices)
        self._steps.append(Step("operation", me, label, name, value, choices, jump=self._draw_jump()))
        if not self._soloist:
            self._network.send(me, label)

    def _draw_choice(self) -> int:
        return 0 if self._random.random() < self._usual_share else 1 + int(self._random.random() * MAX_CHOICE)

    def _reload_perhaps(self) -> None:
        if self._spend(RELOAD):
            self._steps.append(Step("reload", self._draw_replica()))

    def _receive(self, me: int) -> None:
        """Let a replica take a random packet, if there is one."""
        random, network = self._random, self._network
        if self._is_sync:
            faults = (kind for kind, fault in (("duplicate", DUPLICATE), ("lose", LOSS)) if self._spend(fault))
            kind = next(faults, "receive")
            self._steps.append(Step(kind, me, random.randrange(MAX_CHOICE)))
            return
        if not network.waiting[me]:
            return
        label = random.choice(network.waiting[me])
        label = label if network.offers(me, label) else network.waiting[me][0]  # every channel offers the oldest
        network.take(me, label)
        # Only on a FIFO channel does a loss differ from a long delay.
        if self._bounds.channel == "fifo" and self._spend(LOSS):
            self._steps.append(Step("lose", me, label))
            return
        self._received.append(Step("receive", me, label))
        self._steps.append(Step("receive", me, label, jump=self._draw_jump() if random.random() < 0.1 else 0))
        if self._spend(DUPLICATE):
            self._steps.append(random.choice(self._received))

    def _catch_up(self) -> None:
        """Deliver all that is in transit, so that views can be compared."""
        if self._is_sync:
            for _ in range(self._random.randrange(4 * self._processes)):
                self._receive(self._draw_replica())
            self._steps.append(Step("drain", 1))
            return
        for me, labels in self._network.waiting.items():
            while labels:
                self._receive(me)
