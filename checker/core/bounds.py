"""The bounds of a model-checking run: processes, sends, destination sets, channel guarantees and faults.

A check explores all runs within its `Bounds`, so "holds" is a statement about these runs only. Every result and trace
therefore stores them.
"""

from dataclasses import asdict, dataclass, fields, replace
from itertools import combinations
from typing import Any, ClassVar, Literal, get_args

from precede.checker.support.errors import ConfigurationError, UsageError
from precede.checker.support.progress import counted
from precede.checker.support.shell import format_command
from precede.models import Sets

Dests = Literal["unicast", "multicast", "broadcast", "groups"]
Channel = Literal["unordered", "fifo", "fifo-delivery", "fifo-arrival", "rendezvous"]
"""What a channel from one process to another promises. "fifo": packets arrive in order, but one may pass older ones
that the model makes wait. "fifo-delivery": it may not. "fifo-arrival": as "fifo-delivery" for a model with buffers or
packets of its own, and else as "unordered". "rendezvous": a send and its receipts are one step."""
SelfAddressed = Literal["forbidden", "network", "at-send"]
"""A message to its own sender is not allowed, travels like any other, or is received within the send step."""
DESTS: tuple[str, ...] = get_args(Dests)
CHANNELS: tuple[str, ...] = get_args(Channel)
SELF_ADDRESSING_MODES: tuple[str, ...] = get_args(SelfAddressed)
MAX_PROCESSES = 62
MAX_SENDS = 2000
MAX_MULTICAST_PROCESSES = 12
MAX_FAULTS = 100
MAX_OPERATIONS = 100
REPLICA_CHANNELS = ("unordered", "fifo", "causal")
"""The channels of replicas, the weakest first."""


@dataclass(frozen=True)
class Bounds:
    """The bounds of one exploration (docs/guides/checking.md). A run may have fewer sends than `sends`.

    `sends_per_process` is at most `sends`; None means no separate bound. With `dests="groups"` a message goes to the
    other members of one of its sender's `groups`. The next four fields bound the faults: how many packets may be
    duplicated or lost, and how often processes may crash or restart. With `partial_sends`, a crash may cut off any of
    the packets of the process's last step.
    """

    channels: ClassVar[tuple[str, ...]] = CHANNELS
    """The values that `channel` may have."""
    max_processes: ClassVar[int] = MAX_PROCESSES
    max_sends: ClassVar[int] = MAX_SENDS

    processes: int = 3
    sends: int = 3
    sends_per_process: int | None = None
    dests: str = "multicast"
    channel: str = "unordered"
    self_addressed: str = "forbidden"
    groups: Sets = ()
    duplicates: int = 0
    losses: int = 0
    crashes: int = 0
    restarts: int = 0
    partial_sends: bool = False

    def __post_init__(self) -> None:
        if self.channel == "causal" and "causal" not in self.channels:
            raise UsageError("--channel causal is for replicas, which list operations: see `precede node --help`")
        for value, allowed, option in (
            (self.dests, DESTS, "--dests"),
            (self.channel, self.channels, "--channel"),
            (self.self_addressed, SELF_ADDRESSING_MODES, "--self"),
        ):
            if value not in allowed:
                raise UsageError(f"{option} {value}: choose one of {', '.join(allowed)}")
        for count, option in zip(self.faults, ("--duplicate", "--lose", "--crash", "--restart"), strict=True):
            if not 0 <= count <= MAX_FAULTS:
                raise ConfigurationError(f"{option} {count}: give 0 to {MAX_FAULTS}")
        if bool(self.groups) != (self.dests == "groups"):
            raise UsageError(
                f"--dests groups and --groups go together: --groups {format_command('1,2;2,3')} names the members of "
                "each group"
            )
        if any(len(group) < 2 or not all(1 <= p <= self.processes for p in group) for group in self.groups):
            raise ConfigurationError(
                f"--groups: every group needs at least two members, numbered 1 to {self.processes}"
            )
        if self.partial_sends and self.channel == "rendezvous":
            raise UsageError("--partial-sends: a rendezvous is atomic by definition; choose another --channel")
        if self.processes < 2:
            raise ConfigurationError(f"--processes {self.processes}: at least 2 processes are needed to order messages")
        if self.sends < 1:
            raise ConfigurationError(f"--sends {self.sends}: at least 1 send is needed")
        if self.sends_per_process is not None and self.sends_per_process < 1:
            raise ConfigurationError(f"--sends-per-process {self.sends_per_process}: at least 1 is needed")
        if self.processes > self.max_processes:
            raise ConfigurationError(f"--processes {self.processes}: at most {self.max_processes} are supported")
        if self.sends > self.max_sends:
            raise ConfigurationError(f"{self.sends} sends: at most {self.max_sends:,} are supported")

    @property
    def faults(self) -> tuple[int, int, int, int]:
        """The maximum numbers of duplicates, losses, crashes and restarts."""
        return self.duplicates, self.losses, self.crashes, self.restarts

    def without_faults(self) -> Bounds:
        """Return the same bounds for runs in which nothing fails."""
        return replace(self, duplicates=0, losses=0, crashes=0, restarts=0, partial_sends=False)

    @property
    def cuts_sends(self) -> bool:
        """Whether a crash can happen and can cut a multicast short."""
        return self.partial_sends and self.crashes > 0

    @property
    def per_process(self) -> int:
        """The largest number of sends of one process."""
        return min(self.sends, self.sends_per_process or self.sends)

    def destination_sets(self, sender: int) -> tuple[frozenset[int], ...]:
        """Return the destination sets that `sender` may choose, by size and then in lexicographic order.

        Raises ConfigurationError if there are too many to enumerate.
        """
        others = [p for p in range(1, self.processes + 1) if p != sender or self.self_addressed != "forbidden"]
        if self.dests == "broadcast":
            return (frozenset(others),)
        if self.dests == "groups":
            own = {group & frozenset(others) for group in self.groups if sender in group}
            return tuple(sorted((dests for dests in own if dests), key=lambda dests: (len(dests), sorted(dests))))
        if self.dests == "multicast" and self.processes > MAX_MULTICAST_PROCESSES:
            raise ConfigurationError(
                f"--processes {self.processes} --dests multicast: trying every set of destinations is possible for "
                f"at most {MAX_MULTICAST_PROCESSES} processes; choose --dests unicast or broadcast, or list the sends "
                "in a --scenario"
            )
        sizes = (1,) if self.dests == "unicast" else range(1, len(others) + 1)
        return tuple(frozenset(c) for size in sizes for c in combinations(others, size))

    def as_json(self) -> dict[str, Any]:
        """Return the bounds in the JSON form of results and traces."""
        values = asdict(self) | {"groups": [sorted(group) for group in self.groups]}
        return {name: value for name, value in values.items() if value or name not in BOUND_FLAGS}


BOUND_FLAGS = tuple(field.name for field in fields(Bounds) if field.default is False)
"""The names of the Boolean bounds. JSON omits a false one, so that it matches data stored before that bound existed."""


def describe_send_atomicity(bounds: Bounds) -> str:
    """Return what a crash does to a multicast, to append to a description of the bounds; "" without crashes."""
    if not bounds.crashes:
        return ""
    return " (a crash may cut a send short)" if bounds.partial_sends else " (sends are atomic)"


@dataclass(frozen=True)
class LongBounds(Bounds):
    """The bounds of a single run that follows a plan. No engine has to store its states, so it may be far larger."""

    max_processes: ClassVar[int] = 130
    max_sends: ClassVar[int] = 1_000_000


@dataclass(frozen=True)
class ReplicaBounds(Bounds):
    """The bounds for checking the replicas of a replicated data type, such as a CRDT (docs/guides/libraries.md).

    Each operation at a replica broadcasts an update, so `sends` bounds the number of operations. `operations` has the
    names of those that may be used. Only the replicas 1 to `writers` make operations. `reloads` bounds how often
    replicas are saved and loaded, and `jumps` how often a replica's clock jumps ahead.
    """

    channels: ClassVar[tuple[str, ...]] = REPLICA_CHANNELS

    dests: str = "broadcast"
    operations: tuple[str, ...] = ()
    writers: int = 2
    reloads: int = 0
    jumps: int = 0

    def __post_init__(self) -> None:
        super().__post_init__()
        if not 1 <= self.writers <= self.processes:
            raise ConfigurationError(f"--writers {self.writers}: give 1 to {self.processes}, the number of replicas")
        if not 0 <= self.reloads <= MAX_FAULTS:
            raise ConfigurationError(f"--reload {self.reloads}: give 0 to {MAX_FAULTS}")
        if not 0 <= self.jumps <= MAX_FAULTS:
            raise ConfigurationError(f"--timers {self.jumps}: give 0 to {MAX_FAULTS}")

    def describe_operations(self) -> str:
        """Describe the replicas and operations: "3 replicas, 2 of them writing, with at most 3 operations (set)"."""
        own = "" if self.sends_per_process is None else f"; {self.per_process} per replica"
        operations = f"{counted(self.sends, 'operation')} ({', '.join(self.operations)}{own})"
        return f"{self.processes} replicas, {self.writers} of them writing, with at most {operations}"

    def describe(self) -> str:
        """Describe all bounds, with the channel and the faults."""
        channel = {"unordered": "unordered channels", "fifo": "FIFO channels", "causal": "causal delivery"}
        faults = (
            (self.reloads, "reload", "reloads"),
            (self.duplicates, "duplicate", "duplicates"),
            (self.losses, "loss", "losses"),
            (self.jumps, "jump of a clock", "jumps of clocks"),
        )
        limits = [f"at most {counted(count, noun, plural)}" for count, noun, plural in faults if count]
        return ", ".join([self.describe_operations(), channel[self.channel], *limits])

    def as_json(self) -> dict[str, Any]:
        """Return the bounds in the JSON form of results and traces."""
        return super().as_json() | {"operations": list(self.operations)}
