"""Recognise the verbs with which logs say that a message is sent, received or delivered."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from functools import lru_cache
from unicodedata import normalize

from ..tables import DELIVER, OTHER, RECEIVE, SEND

_VERBS = {
    SEND: "send sent snd publish pub produce broadcast bcast multicast mcast unicast emit transmit tx",
    RECEIVE: "receive recieve receipt reception recv recvd rcv rcvd rec rx arrive arrival got",
    DELIVER: "deliver delivery dlv consume handle",
}
_PARTS = re.compile(r"[A-Z]?[a-z]++|[A-Z]++")
LONGEST_WORD = 60
MOST_PARTS = 4
LOOKED_AT = 2000
"""The number of characters at the start of a line that are searched for a verb."""


def _tenses(verbs: str) -> set[str]:
    stems = {stem for verb in verbs.split() for stem in (verb.removesuffix("e"), verb + verb[-1])}
    plain = {verb + ending for verb in verbs.split() for ending in ("", "s")}
    return plain | {stem + ending for stem in stems for ending in ("es", "ed", "ing")}


VERBS = {form: kind for kind, verbs in _VERBS.items() for form in _tenses(verbs)}
ACKNOWLEDGEMENTS = _tenses("ack nack acknowledge acknowledgement acknowledgment")
LOCAL = _tenses("other local internal buffer hold held wait")
NEGATIONS = _tenses("not no cannot fail failure error drop retry timeout skip reject attempt duplicate delay defer")


@dataclass(frozen=True)
class Words:
    """The built-in verbs and the user's. `custom` maps each of the user's words, in lower case, to its event kind."""

    given: Mapping[str, int] = field(default_factory=dict)

    def kind(self, word: str) -> int | None:
        """Return the event kind of a word such as "PUBLISHED", "msg_recv" or "MessageSent"; None if it is unknown."""
        word = word.strip()
        if self.given and word.lower() in self.given:
            return self.given[word.lower()]
        return _known(normalize("NFKC", word)) if len(word) <= LONGEST_WORD else None

    def verb_in(self, text: str) -> str | None:
        """Return the first word of `text` that means send, receive or deliver, in lower case; None if there is none."""
        found = (word.lower() for word in _PARTS.findall(text[:LOOKED_AT]))
        return next((word for word in found if self.given.get(word, VERBS.get(word))), None)


@lru_cache(4096)
def _known(word: str) -> int | None:
    if word.lower() in VERBS:
        return VERBS[word.lower()]
    parts = {part.lower() for part in _PARTS.findall(word)}
    if parts & ACKNOWLEDGEMENTS or word.lower() in LOCAL:
        return OTHER
    kinds = {VERBS[part] for part in parts if part in VERBS}
    return kinds.pop() if len(kinds) == 1 and len(parts) <= MOST_PARTS and not parts & NEGATIONS else None
