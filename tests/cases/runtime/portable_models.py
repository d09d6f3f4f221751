"""Models with constructs that versions of Python compile, name or print differently. Their digests are pinned."""

import enum
import functools
from abc import ABC
from collections import defaultdict, namedtuple
from dataclasses import dataclass, field
from typing import ClassVar, Generic, NamedTuple, Protocol, TypedDict, TypeVar

from precede.models import Model
from precede.models.ks import KS

LIMIT = 3
NEW_IN_UNICODE_15 = "\U0001fae8"
PICK = (lambda a, b: a, lambda a, b: b, lambda: lambda: 7)
SCALES = [lambda x, k=k: k * x for k in (2, 3)]
Pair = namedtuple("Pair", "left right", defaults=[0])
Colour = enum.Enum("Colour", "RED GREEN")
T = TypeVar("T")


class OnlyInAnnotations:
    size = 1


@dataclass
class Entry:
    count: int = 0
    other: OnlyInAnnotations | None = None
    seen: dict = field(default_factory=lambda: defaultdict(lambda: "seen"))
    seen2: dict = field(default_factory=lambda: defaultdict(lambda: "seen2"))


@dataclass(frozen=True, slots=True, order=True)
class Stamp(Generic[T]):
    unit: ClassVar[str] = "tick"
    time: T
    colour: Colour = Colour.RED
    limit: int = LIMIT


class Header(NamedTuple):
    stamp: OnlyInAnnotations
    pair: Pair = Pair(1)


class Options(TypedDict):
    other: OnlyInAnnotations


class Sized(Protocol):
    def size(self) -> int: ...


class Marker(ABC):
    """Has nothing but a docstring."""


class Mode(enum.IntFlag):
    SEND = enum.auto()
    RECEIVE = enum.auto()


@functools.cache
def double(value):
    return 2 * value


class WithDataclass(KS):
    def entry(self):
        return Entry(), Stamp(LIMIT)


class WithFString(KS):
    def label(self, names, width):
        return f"to {', '.join(names)}", f"{names!r:>{width}} it's\n{{{width=}}}" "!", f"{'a' if names else 'b'}"


class WithClasses(Model):
    def parts(self):
        class Local:
            header: Header

        def inner(options: Options) -> Sized:
            return double(options)

        first = second = Marker
        del (first, second)
        return Local, inner, Mode.SEND


class WithNewCharacter(Model):
    def text(self):
        return NEW_IN_UNICODE_15 + u"\U0001fae8"


class WithLambdas(Model):
    def start(self, me, processes):
        plain = defaultdict(lambda: "plain")
        rows = [defaultdict(lambda: f"row {me}") for _ in range(processes)]
        return plain, rows[0], defaultdict(functools.partial(SCALES[1], 5)), defaultdict(PICK[2]())


class WithReorderedLambdas(Model):
    def start(self, me, processes):
        ((first, second),) = [(defaultdict(lambda: "first"), each) for each in [defaultdict(lambda: "second")]]
        same = defaultdict(lambda: "same"), defaultdict(lambda: "same")
        return first, second, *same, defaultdict(lambda: "third"), Entry().seen, Entry().seen2
