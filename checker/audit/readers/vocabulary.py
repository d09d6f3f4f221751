"""Recognise the verbs with which logs say that a message is sent, received or delivered.

The *event kind* of a word is SEND, RECEIVE (the message arrives), DELIVER (the application gets it), or OTHER for an
event that does none of these. A compound such as "MessageSent" has the kind of its one verb, unless a part negates it,
as in "send_failed". The user adds words with --send, --receive, --deliver and --other.
"""

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from functools import lru_cache
from unicodedata import normalize

from precede.checker.support.decoding import UTF8
from ..tables import DELIVER, OTHER, RECEIVE, SEND

_VERBS = {
    SEND: "send sent snd publish pub produce broadcast bcast multicast mcast unicast emit transmit tx",
    RECEIVE: "receive recieve receipt reception recv recvd rcv rcvd rec rx arrive arrival got",
    DELIVER: "deliver delivery dlv consume handle",
}
WORD_PARTS = re.compile(r"[A-Z]?[a-z]++|[A-Z]++")
MAX_WORD_LENGTH = 60
MAX_WORD_PARTS = 4
MAX_SCANNED_LENGTH = 2000
"""The number of characters at the start of a line that are searched for a verb."""


def _inflect(verbs: str) -> set[str]:
    """Return the verbs in a string with their regular endings. Wrong forms, such as "sendded", do no harm."""
    stems = {stem for verb in verbs.split() for stem in (verb.removesuffix("e"), verb + verb[-1])}
    plain = {verb + ending for verb in verbs.split() for ending in ("", "s")}
    return plain | {stem + ending for stem in stems for ending in ("es", "ed", "ing")}


VERBS = {form: kind for kind, verbs in _VERBS.items() for form in _inflect(verbs)}
ACKNOWLEDGEMENTS = _inflect("ack nack acknowledge acknowledgement acknowledgment")
LOCAL_WORDS = _inflect("other local internal buffer hold held wait")
NEGATIONS = _inflect("not no cannot fail failure error drop retry timeout skip reject attempt duplicate delay defer")
TRANSPORT_NOUNS = {"msg", "message", "record", "event", "packet", "kafka"}
TEXT_VERBS = {verb: SEND if kind == SEND else RECEIVE for verb, kind in VERBS.items()} | {"producer": SEND}
"""The verbs of an application's own log. Only a finished handler is a delivery there: producers log "delivered"."""
TEXT_VERBS |= dict.fromkeys(("processing", "applying", "polled", "fetched", "claimed", "read"), RECEIVE)
TEXT_VERBS |= dict.fromkeys(("processed", "handled", "applied", "finished", "completed", "done"), DELIVER)
CONFIRMATIONS = {"ack", "acked", "acknowledged", "committed", "committing"}
"""The verbs of the step after the handling."""
PLAIN_WORDS = {"at", "with", "for", "from", "of", "on", "successfully", *TRANSPORT_NOUNS, *TEXT_VERBS}
"""The words that do not change the meaning of a verb beside them."""
FAILURES = _inflect("fail failure error exception nack retry retried")


@dataclass(frozen=True)
class Vocabulary:
    """The built-in verbs and the user's. `custom` maps each of the user's words, in lower case, to its event kind."""

    custom: Mapping[str, int] = field(default_factory=dict)
    ignores_payloads: bool = False
    """Whether a verb in a record's payload, as in {"type": "OrderDelivered"}, never makes that payload the event."""
    record_marks: tuple[str, ...] = ()
    """Texts by which a line that cannot be parsed looks like an event, even without a verb."""
    thousands: str | None = None
    """The mark between the groups of digits in a position, if the user has named it."""
    sought: tuple[str, ...] = ()
    """With --sequence: the fields to find in a line of text. The position comes first, then the user's other fields."""
    aliases: tuple[str, ...] = ()
    """The other names of the position, as in --sequence 'offset|pos'."""
    partition: str = "partition"
    """The field of a line of text that has its partition; "" if there is none, or positions count across partitions."""
    is_lenient: bool = False
    """Whether doubtful forms give a position, such as `orders/0:7`. That is so only in a log that has no plain one."""
    has_key: bool = False
    """Whether the user has named the key. A field that only looks like one is not used."""
    allows_repeats: bool = False
    """Whether the user expects repeats, as after a rebalance."""
    encoding: str = UTF8
    """The codec of the logs that have no byte-order mark, and of the bytes that a collector has wrapped."""

    @property
    def selects_lines(self) -> bool:
        """Whether --deliver is given, so that only the lines of text with its words are records."""
        return DELIVER in self.custom.values()

    def kind(self, word: str) -> int | None:
        """Return the event kind of a word such as "PUBLISHED", "msg_recv" or "MessageSent"; None if it is unknown."""
        word = word.strip()
        if self.custom and word.lower() in self.custom:
            return self.custom[word.lower()]
        return _builtin_kind(normalize("NFKC", word)) if len(word) <= MAX_WORD_LENGTH else None

    def is_about_transport(self, word: str) -> bool:
        """Return whether a word is a verb with at most a noun such as "message"; "MailSent" may be a business event."""
        parts = {part.lower() for part in WORD_PARTS.findall(word[:MAX_WORD_LENGTH])} - TRANSPORT_NOUNS
        return word.strip().lower() in self.custom or (len(parts) == 1 and self.kind(word) is not None)

    def find_verb(self, text: str) -> str | None:
        """Return the first word of `text` that means send, receive or deliver, in lower case; None if there is none."""
        parts = (word.lower() for word in WORD_PARTS.findall(text[:MAX_SCANNED_LENGTH]))
        return next((word for word in parts if self.custom.get(word, VERBS.get(word))), None)


def says_failure(word: str) -> bool:
    """Return whether a word such as "handler_failed" or "nack" says that the handling of a message failed."""
    parts = {part.lower() for part in WORD_PARTS.findall(word[:MAX_WORD_LENGTH])}
    return bool(parts & FAILURES) and SEND not in map(VERBS.get, parts)


@lru_cache(4096)
def _builtin_kind(word: str) -> int | None:
    if word.lower() in VERBS:
        return VERBS[word.lower()]
    parts = {part.lower() for part in WORD_PARTS.findall(word)}
    if parts & ACKNOWLEDGEMENTS or word.lower() in LOCAL_WORDS:
        return OTHER
    kinds = {VERBS[part] for part in parts if part in VERBS}
    return kinds.pop() if len(kinds) == 1 and len(parts) <= MAX_WORD_PARTS and not parts & NEGATIONS else None
