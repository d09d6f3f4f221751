"""Encodes the states of one run as TLA+ text whose size grows no faster than the run, for trace validation.

The states are written into a TLA+ module. Two things keep that text small.

A causal past holds the messages that were sent before it, each with its own past, and so on. Written out, it doubles
with every send. In one run a message has only one past, so a *flat* past just lists its messages (`FlatRun`).
`FLAT_OPERATORS` redefines the specification's operators to look the nested pasts up in one table of all sends.

Each large value is written once, as a named definition, and a set that differs little from a recent one is written as
that difference (`ValueWriter`).
"""

from collections import deque
from collections.abc import Iterable, Iterator
from functools import lru_cache
from hashlib import blake2b
from typing import Any, cast

from precede.checker.core.causal_past import Past, Sent
from precede.checker.core.semantics import Run
from precede.checker.core.tla_specs import SPEC_MODULES, collect_definitions
from precede.models import Message
from ..common.values import Function, Value, format_value
from .mapping import map_sent, map_state
from .replay import get_full_state
from .state_mappings import TlaState

MAX_INLINE_LENGTH = 60
"""A value with more characters than this gets a definition of its own."""
RECENT_SETS = 24
"""The number of recent sets that are tried as the base of a difference."""
SMALL_SET = 4

FLAT_OPERATORS = """\
{0}LeftOut == [sent |-> {{[msg |-> [sender |-> "left out", number |-> "left out", dests |-> "left out"],
                           past |-> EmptyPast]}},
                delivered |-> {{}}]
{0}Named(s) == [msg |-> s.msg, past |-> {0}LeftOut]
{0}PastOf(s) == (CHOOSE r \\in {0}Sends : r.msg = s.msg).past
{0}AfterSend(before, msg) == [before EXCEPT !.sent = @ \\cup {{[msg |-> msg, past |-> {0}LeftOut]}}]
{0}AfterDeliveries(before, S, d) ==
    [sent      |-> before.sent \\cup {{{0}Named(s) : s \\in S}} \\cup UNION {{s.past.sent : s \\in S}},
     delivered |-> before.delivered \\cup UNION {{s.past.delivered \\cup {{<<Id(s.msg), d>>}} : s \\in S}}]
{0}AfterDelivery(before, s, d) == {0}AfterDeliveries(before, {{s}}, d)
{0}SentBefore(i, message) == CHOOSE s \\in {0}Sends : s.msg = message
{0}IsPast(h, procs) ==
    /\\ DOMAIN h = {{"sent", "delivered"}}
    /\\ \\A s \\in h.sent : IsMessage(s.msg, procs)
    /\\ \\A f \\in h.delivered : \\E s \\in h.sent : f[1] = Id(s.msg) /\\ f[2] \\in s.msg.dests
{0}Required(h) ==
    (UNION {{{{Id(s.msg)}} \\X s.msg.dests : s \\in h.sent}}) \\
        (h.delivered \\cup
            UNION {{UNION {{AddressedTo({0}PastOf(s), d) \\X {{d}} : d \\in s.msg.dests}} : s \\in h.sent}})
{0}CausalOrder ==
    \\A d \\in Procs : \\A s \\in past[d].sent :
        <<Id(s.msg), d>> \\in past[d].delivered => AddressedTo({0}PastOf(s), d) \\subseteq DeliveredAt(past[d], d)"""
"""TLA+ operators on flat pasts; {0} is the prefix of their names. Any other property that reads the nested past of a
message makes TLC report an error, so it never holds merely because that past is missing."""
REPLACED_OPERATORS = (
    "AfterSend", "AfterDelivery", "AfterDeliveries", "SentBefore", "IsPast", "Required", "CausalOrder",
)  # fmt: skip
_PLACEHOLDER_PAST: Any = Past(frozenset({Sent(Message(*cast(Any, ("left out",) * 3)), Past())}))
"""Stands for the nested past of each message in a flat past. It is `LeftOut` of `FLAT_OPERATORS`."""


def format_substitutions(model: str, prefix: str) -> str:
    """Return the .cfg lines that replace the operators of the model's specification by `FLAT_OPERATORS`."""
    known = collect_definitions(SPEC_MODULES[model])
    lines = [f"    {name} <- {prefix}{name}" for name in REPLACED_OPERATORS if name in known]
    return "\n".join(["CONSTANTS", *lines, ""])


class FlatRun:
    """A view of a run that maps its states to TLA+ values with flat pasts."""

    def __init__(self, run: Run) -> None:
        self._run = run
        # Keyed by id, since comparing two pasts can take exponential time. Holding the past keeps its id in use.
        self._flat: dict[int, tuple[Past, Past]] = {}

    def map_current_state(self) -> TlaState:
        """Return the run's current state as values of the specification's variables."""
        run, state = self._run, get_full_state(self._run)
        locals_ = tuple(
            local._replace(past=self._flatten_past(local.past), held=frozenset(map(self._flatten_sent, local.held)))
            for local in state.locals
        )
        transit = tuple(t._replace(sent=None if t.sent is None else self._flatten_sent(t.sent)) for t in state.transit)
        return map_state(run.calls.loaded.name, state._replace(locals=locals_, transit=transit), run.bounds.channel)

    def map_sends(self) -> Value:
        """Return the messages sent so far, each with the past before its send."""
        own = (sent for p, local in self._run.locals.items() for sent in local.past.sent if sent.message.sender == p)
        return frozenset(map_sent(self._flatten_sent(sent)) for sent in own)

    def _flatten_sent(self, sent: Sent) -> Sent:
        return sent._replace(past=self._flatten_past(sent.past))

    def _flatten_past(self, past: Past) -> Past:
        if id(past) not in self._flat:
            messages = frozenset(_without_past(sent.message) for sent in past.sent)
            self._flat[id(past)] = past, past._replace(sent=messages)
        _, flat = self._flat[id(past)]
        return flat


@lru_cache(maxsize=100_000)
def _without_past(message: Message) -> Sent:
    return Sent(message, _PLACEHOLDER_PAST)


class ValueWriter:
    """Formats values as TLA+ text. Large parts become names, whose definitions accumulate in `lines`."""

    def __init__(self, prefix: str) -> None:
        """`prefix` starts the name of each definition."""
        self.lines: list[str] = []
        self._prefix = prefix
        self._names: dict[bytes, str] = {}
        """The text or the name that stands for each value written so far, by `_content_hash`."""
        self._keys: dict[int, tuple[Value, bytes]] = {}  # holds the value, so that its id is not reused
        self._sets: deque[tuple[str, frozenset[str]]] = deque(maxlen=RECENT_SETS)
        """The name of each recently defined set, with the texts of its members."""

    def format(self, value: Value) -> str:
        """Return the text of a short value, or the name of a definition for a long one."""
        if not isinstance(value, tuple | frozenset | Function):
            return format_value(value)
        key = self._content_hash(value)
        if key not in self._names:
            text = self._format_set(value) if isinstance(value, frozenset) else self._format_function(value)
            if len(text) > MAX_INLINE_LENGTH:
                self.lines.append(f"{self._prefix}{len(self.lines) + 1} == {text}")
                text = f"{self._prefix}{len(self.lines)}"
                if isinstance(value, frozenset):
                    self._sets.append((text, frozenset(map(self.format, value))))
            self._names[key] = text
        return self._names[key]

    def _format_function(self, value: Value) -> str:
        if isinstance(value, tuple):
            return f"<<{', '.join(map(self.format, value))}>>"
        pairs = sorted(value.pairs, key=lambda pair: self._sort_key(pair[0]))
        if pairs and all(isinstance(argument, str) for argument, _ in pairs):
            return f"[{', '.join(f'{argument} |-> {self.format(part)}' for argument, part in pairs)}]"
        return f"({' @@ '.join(f'{self.format(argument)} :> {self.format(part)}' for argument, part in pairs)})"

    def _format_set(self, value: frozenset[Value]) -> str:
        parts = [self.format(part) for part in sorted(value, key=self._sort_key)]
        literal = f"{{{', '.join(parts)}}}"
        if len(parts) <= SMALL_SET or len(literal) <= MAX_INLINE_LENGTH:
            return literal
        return min([literal, *self._format_differences(parts)], key=len)

    def _format_differences(self, parts: list[str]) -> Iterator[str]:
        """Yield the set with these elements as a difference from each recently written set."""
        members = frozenset(parts)
        for name, before in self._sets:
            removed, added = sorted(before - members), [part for part in parts if part not in before]
            reduced = f"({name} \\ {{{', '.join(removed)}}})" if removed else name
            yield f"{reduced} \\cup {{{', '.join(added)}}}" if added else reduced

    def _sort_key(self, value: Value) -> tuple[int, object]:
        """Return a key for a fixed order: numbers, then strings, then compound values."""
        if isinstance(value, int):
            return 0, value
        return (1, value) if isinstance(value, str) else (2, self._content_hash(value))

    def _content_hash(self, value: Value) -> bytes:
        """Return a hash that identifies a value, and tells 1 from TRUE; it is built from those of the parts."""
        if not isinstance(value, tuple | frozenset | Function):
            return _digest(type(value).__name__, [format_value(value).encode()])
        if id(value) not in self._keys:
            parts: Iterable[bytes] = map(self._content_hash, value.pairs if isinstance(value, Function) else value)
            key = _digest(type(value).__name__, parts if isinstance(value, tuple) else sorted(parts))
            self._keys[id(value)] = value, key
        _, key = self._keys[id(value)]
        return key


def _digest(kind: str, parts: Iterable[bytes]) -> bytes:
    return blake2b(b"%s %s" % (kind.encode(), b"".join(parts)), digest_size=16).digest()
