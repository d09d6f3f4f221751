"""Puts the sentences of a proof into a textbook's words, for the terminal.

The templates compose conjuncts mechanically, and the theories say "copy" for a packet that carries a message. The JSON
document keeps those sentences, as programs may compare them with those of an earlier release.
"""

from __future__ import annotations

import re

WITH_OWN_MESSAGE = "earlier or present"
"""The templates' adjective for the messages in the causal past of a send, together with the one that it sends."""
HAS_EVERY_KEY = re.compile(
    r"(?:[^:]+: )?it is always so that .+ has (?:\w+|\([\w, ]+\))|(?:if k is not d, then )?\S+ of [kd] has [kd]"
)
"""A conjunct that only says which keys a dict has from the start. The proof needs it, but it tells a reader nothing."""
_REWRITES = {
    r"it is (always|never) so that ([^`]+?) has ": r"\2 \1 has ",
    r"it is (always|never) so that (.+)": r"\2 is \1 true",
    f"is {WITH_OWN_MESSAGE}": "is earlier or the packet's own message",
    f"{WITH_OWN_MESSAGE} (event.*)": r"earlier \1, counting the packet's own send too",
    f"{WITH_OWN_MESSAGE} (.*)": r"earlier \1, counting the packet's own message too",
    "copies and signals": "packets and signals",
    # Only after these words, since a variable of the model may be called `copy`.
    r"\b(a|the|this|that|each|every|own|last|next|older|oldest) copy\b": r"\1 packet",
    r"\b(the|its|of|and) copies\b": r"\1 packets",
}


def reword(sentence: str) -> str:
    """Return a conjunct, a verification condition or a hypothesis in plain words."""
    for pattern, replacement in _REWRITES.items():
        sentence = re.sub(pattern, replacement, sentence)
    return sentence
