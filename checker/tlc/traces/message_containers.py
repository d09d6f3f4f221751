"""Finds the sets, bags and sequences in the states of a TLA+ run, and lists the members that each step adds or removes.

This is the first stage of drawing a counterexample as messages between processes. `message_channels` then decides which
containers hold messages. A bag (a multiset) is a function from its members to their counts.

A container's *state path* is its variable, followed by fields and `EACH`. The *path keys* fill in a path, and so select
one value. For `node[p].inbox` the path is ("node", EACH, "inbox"), and the keys of one inbox are (p, "inbox").
"""

import re
from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from itertools import pairwise
from typing import NamedTuple

from ..common.values import Function, Symbol, Value, is_record, list_pairs
from .tla_trace import Member, State, TlaTrace

MESSAGE_NAME = re.compile(
    r"(?i:chan|msg|messag|inbox|outbox|mail|mbox|network|wire|transit|in_?flight|incoming|packet|broadcast|bcast)"
    r"|(?<![a-z])(?i:net|mb$|sent$)|^M_"
)
INBOX_NAME = re.compile(r"(?i:in_?box|mailbox|incoming)")
QUEUE_NAME = re.compile(r"(?i:queue|link|buf)")
"""These name channels too, but also the queues of locks and schedulers."""
STORE_NAME = re.compile(r"(?i:log|stack|hist|ledger|journal|delivered|received|rcvd|recvd|processed|handled|seen)")
EACH = "*"
"""In a path, stands for every index of a function: ("inbox", EACH) is inbox[p] for each p."""
MAX_PATH = 4
MAX_FIELDS = 30

Keys = tuple[Value, ...]


class Difference(NamedTuple):
    """A step changed the number of equal members by `change`. Step 0 fills the container.

    `indices` are those of the member's keys that are no fields, such as the sender and the receiver of a queue.
    """

    step: int
    member: Member
    indices: Keys
    change: int


@dataclass
class Container:
    """The values at a `path`. `differences` are their changes over the run, and `indices` all that stand for `EACH`.

    They are sequences if `is_queue`, bags if `is_bag`, and else sets. `has_fixed_domain` says that a bag has a count,
    often 0, for every possible member. `negative` are the members of a bag that get a count below 0, with which some
    specifications mark a lost message. `passed` says, for a step that takes a member from the middle of a queue, how
    many equal members stay in front of it.
    """

    path: tuple[str, ...]
    differences: list[Difference] = field(default_factory=list)
    indices: set[Value] = field(default_factory=set)
    is_queue: bool = False
    is_bag: bool = False
    has_fixed_domain: bool = False
    negative: set[Value] = field(default_factory=set)
    passed: dict[tuple[int, Member], int] = field(default_factory=dict)

    @property
    def variable(self) -> str:
        """The variable that the container is part of."""
        return self.path[0]

    @property
    def name(self) -> str:
        """The variable and the fields that lead to the container, joined by dots."""
        return ".".join(part for part in self.path if part != EACH)

    @property
    def is_indexed(self) -> bool:
        """Whether there is one for each index, as with `inbox[p]`."""
        return EACH in self.path

    @property
    def is_named(self) -> bool:
        """Whether its name is that of a channel, such as msgs or inbox."""
        return bool(MESSAGE_NAME.search(self.name) or QUEUE_NAME.search(self.name))

    @property
    def is_store(self) -> bool:
        """Whether its name is that of a history, such as log or delivered."""
        return bool(STORE_NAME.search(self.name))

    @property
    def is_consumed(self) -> bool:
        """Whether some member leaves it."""
        return any(difference.change < 0 for difference in self.differences)

    @property
    def has_compound_members(self) -> bool:
        """Whether it holds records or tuples."""
        return any(isinstance(difference.member.value, Function | tuple) for difference in self.differences)

    @cached_property
    def batches(self) -> dict[int, list[Member]]:
        """For each step that takes several members out of one queue, all that it takes out of these queues."""
        removals = [one for one in self.differences if self.is_queue and one.change < 0]
        sizes = Counter((one.step, one.member.keys) for one in removals for _ in range(-one.change))
        batches: dict[int, list[Member]] = {step: [] for (step, _), size in sizes.items() if size > 1}
        for one in removals:
            if one.step in batches:
                batches[one.step].append(one.member)
        return batches


def find_containers(trace: TlaTrace) -> list[Container]:
    """Return the containers that have a member at some time."""
    found = []
    for variable, value in trace.states[0].items():
        for path in _list_paths((variable,), value):
            try:
                found.append(_read_container(trace.states, path))
            except LookupError, _NoContainer:  # a key is missing, or the value has another shape
                continue
    return [container for container in found if container.differences]


def _list_paths(path: tuple[str, ...], value: Value) -> Iterator[tuple[str, ...]]:
    """Yield the paths at which a value may have containers: through fields, and through all entries of a function."""
    if isinstance(value, frozenset | tuple | Function):
        yield path
    pairs = list_pairs(value) if len(path) < MAX_PATH else []
    indices = path.count(EACH)
    if pairs and indices < 2:  # at most a sender and a receiver
        _, first_entry = pairs[0]  # the entries of a function are alike
        yield from _list_paths((*path, EACH), first_entry)
    has_field = len(path) - indices > 1
    if is_record(value) and not has_field:
        for name, part in pairs[:MAX_FIELDS]:
            yield from _list_paths((*path, name), part)


class _NoContainer(Exception):
    """The values at a path are no sets, bags or sequences that grow or shrink."""


def _select(value: Value, path: Sequence[str], keys: Keys = ()) -> dict[Keys, Value]:
    """Return the values at a path, by their keys."""
    if not path:
        return {keys: value}
    if not isinstance(value, tuple | Function):
        raise _NoContainer
    pairs = dict(value.pairs if isinstance(value, Function) else enumerate(value, 1))
    selected = {}
    for key in pairs if path[0] == EACH else [path[0]]:
        selected.update(_select(pairs[key], path[1:], (*keys, key)))
    return selected


def _list_indices(path: Sequence[str], keys: Keys) -> Keys:
    indices: list[Value] = []
    for part, key in zip(path[1:], keys, strict=True):
        if part == EACH:
            indices += key if isinstance(key, tuple) and len(key) == 2 else (key,)  # queue[a, b] is like queue[a][b]
    return tuple(indices)


class _Change(NamedTuple):
    """The value at `keys` before and after a step."""

    step: int
    keys: Keys
    old: Value
    new: Value


def _list_changes(states: Sequence[State], path: tuple[str, ...]) -> Iterator[_Change]:
    """Yield each change of a value at a path. All states must have collections there, at the same keys."""
    variable = path[0]
    before: dict[Keys, Value] = {}
    for step, (previous, state) in enumerate(pairwise([{}, *states])):
        if previous.get(variable) is state[variable]:
            continue
        after = _select(state[variable], path[1:])
        if step and before.keys() != after.keys():
            raise _NoContainer
        for keys, new in after.items():
            if not isinstance(new, frozenset | tuple | Function):
                raise _NoContainer
            if not step or before[keys] != new:
                yield _Change(step, keys, before.get(keys, ()), new)
        before = after


def _read_container(states: Sequence[State], path: tuple[str, ...]) -> Container:
    container, changes = Container(path), list(_list_changes(states, path))
    container.indices = {index for change in changes for index in _list_indices(path, change.keys)}
    container.is_bag = any(isinstance(change.new, Function) or _is_recounted(change) for change in changes)
    container.has_fixed_domain = all(_domain(old) == _domain(new) for step, _, old, new in changes if step)
    container.is_queue = not container.is_bag and all(isinstance(change.new, tuple) for change in changes)
    if container.is_queue and not any(step and len(old) != len(new) for step, _, old, new in changes):
        raise _NoContainer  # an array, not a queue
    for step, keys, old, new in changes:
        counts = _count_members(new, container)
        counts.subtract(_count_members(old, container))
        container.differences += [
            Difference(step, Member(path[0], keys, value), _list_indices(path, keys), count)
            for value, count in counts.items()
            if count
        ]
        if container.is_queue and (position := _find_removal(old, new)):
            container.passed[step, Member(path[0], keys, old[position])] = old[:position].count(old[position])
    if container.is_bag and not container.has_compound_members and not _is_plain_bag(container, states[0]):
        raise _NoContainer
    return container


def _find_removal(old: tuple[Value, ...], new: tuple[Value, ...]) -> int | None:
    """Return the first position whose removal turns `old` into `new`, if there is one."""
    if len(old) != len(new) + 1:
        return None
    position = len(new)
    while position and old[position] == new[position - 1]:
        position -= 1
    return position if old[:position] == new[:position] else None


def _domain(value: Value) -> set[Value]:
    return {key for key, _ in (value.pairs if isinstance(value, Function) else list_pairs(value))}


def _is_recounted(change: _Change) -> bool:
    """TLC prints a bag of the numbers 1 to n like a sequence. It gives itself away when just one count changes by 1."""
    _, _, old, new = change
    if not isinstance(old, tuple) or not isinstance(new, tuple) or len(old) != len(new):
        return False
    return all(type(n) is int for n in old + new) and sum(abs(a - b) for a, b in zip(old, new, strict=True)) == 1


def _count_members(value: Value, container: Container) -> Counter[Value]:
    if not container.is_bag:
        return Counter(value)
    pairs = list_pairs(value)
    if isinstance(value, frozenset) or not all(type(count) is int for _, count in pairs):
        raise _NoContainer
    container.negative |= {member for member, count in pairs if count < 0}
    return +Counter(dict(pairs))


def _is_plain_bag(container: Container, initial: State) -> bool:
    """Tell a bag of plain values from any other function to numbers, such as a clock or a count for each process."""
    if not container.is_named or any(difference.step == 0 for difference in container.differences):
        return False
    # A record of numbers is printed like a bag of strings, but its "counts" change by any amount, and all at once.
    added = [one for one in container.differences if one.change > 0]
    is_one_by_one = len({(one.step, one.member.keys) for one in added}) == sum(one.change for one in added)
    if container.negative or not (is_one_by_one or all(isinstance(one.member.value, Symbol) for one in added)):
        return False
    if not container.has_fixed_domain:
        return True
    others = (value for name, value in initial.items() if name != container.variable)
    processes = container.indices | {key for value in others for key, _ in list_pairs(value)}
    return container.is_consumed and all(one.member.value not in processes for one in container.differences)
