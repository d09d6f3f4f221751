"""Parse events that are written as sentences: "[process] verb message", followed by phrases such as "to P2".

Other styles, such as syslog's or the passive voice, are first rewritten to this form. Example: "P1 sends m1 to P2"
becomes the log record {"process": "P1", "kind": "sends", "message": "m1", "destinations": "P2"}.
"""

import re

from ..tables import SEND
from .fields import FIELD_NAMES, Record, normalise_name
from .journal_entries import MESSAGE
from .line_formats import STANDARD_STREAMS, parse_json_line, split_logger_prefix
from .vocabulary import Vocabulary

MAX_SENTENCE_LENGTH = 2000
MAX_ID_WORDS = 2
"""A message may be named by its id, or by its topic and id ("order 17"). More words are prose."""
FILLER_WORDS = ("message", "msg", "packet", "id", "process", "node", "-", "\u2013", "\u2014", "info", "debug")
PREPOSITIONS = {
    "to": "destinations",
    "->": "destinations",
    "from": "sender",
    "<-": "sender",
    "on": "channel",
    "at": "at",
}
"""The field that each preposition introduces."""

_SAID_IN_WORDS = {name for meaning in ("kind", "process", "message", "clock") for name in FIELD_NAMES[meaning]}
_REWRITES = (
    # syslog: "Mar  4 10:00:01 box shop[17]: sent m1" becomes "shop@box sent m1"
    (re.compile(r"^[A-Z][a-z]{2} ++\d\d? \d\d:\d\d:\d\d (\S++) ([\w.-]++)(?:\[\d++\])?:"), r"\2@\1"),
    # the name of a Python logger: "shop:sent m1" becomes "shop sent m1"
    (re.compile(r"^([\w.-]++):(?=[A-Za-z]++[ (])"), r"\1 "),
    # "sent id=m1 to=b" becomes "sent id m1 to b"
    (re.compile(r"\b(id|msg|message|to|from)="), r"\1 "),
)
_CALL = re.compile(r"(?<!\S)(?P<verb>[A-Za-z]++)\((?P<message>[\w.#-]++)\)")
"""Matches "send(m1)"."""
_PASSIVE = re.compile(
    r"(?i:message |msg )?(?P<message>\S++) (?:was |is )?(?P<verb>[A-Za-z]++) (?:by|at) "
    r"(?P<process>(?i:process |node )?\w[\w.-]*+)(?!:)"
)
"""Matches "m1 was delivered at P2", but not "P2 delivered at 10:00"."""
_TOKEN = re.compile(r""""[^"]*+"|'[^']*+'|\S++""")


def parse_sentence_line(line: str, words: Vocabulary) -> Record | None:
    """Parse "P1 sends m1 to P2, P3" or "[P2] delivered message m1 from P1", also if wrapped in a JSON object."""
    if len(line) > MAX_SENTENCE_LENGTH:
        return None
    envelope = parse_json_line(line, words)
    if not isinstance(envelope, dict):
        return _parse_sentence(line, words)
    text_field = next(
        (name for name in ("log", "msg", "message", MESSAGE) if isinstance(envelope.get(name), str)), None
    )
    if text_field is None:
        return None
    _, text = split_logger_prefix(envelope.pop(text_field).strip())
    event = _parse_sentence(text, words)
    if event is None:
        return None
    if envelope.get("stream") in STANDARD_STREAMS:
        del envelope["stream"]
    return envelope | {meaning: value for meaning, value in event.items() if value}


def _parse_sentence(line: str, words: Vocabulary) -> Record | None:
    """Return the fields of a sentence; None for other text."""
    all_tokens = [token.strip("[]:\"'") for token in _TOKEN.findall(_rewrite(line, words).rstrip(". "))]
    sequence_numbers = [token.removeprefix("seq=") for token in all_tokens if token.startswith("seq=")]
    tokens = [token for token in all_tokens if token and token.lower() not in FILLER_WORDS and "=" not in token]
    verb_at = _find_verb(tokens, words, needs_object=not sequence_numbers)
    if verb_at is None:
        return None
    verb, phrases = tokens[verb_at], _split_phrases(tokens[verb_at + 1 :])
    phrases["message"] = phrases["message"] or sequence_numbers
    if not 1 <= len(phrases["message"]) <= MAX_ID_WORDS:
        return None
    record: Record = {name: ("," if name == "destinations" else " ").join(phrase) for name, phrase in phrases.items()}
    if words.kind(verb) != SEND:  # as in "delivered m1 to the application"
        record.pop("destinations", None)
    return _find_extra_fields(all_tokens) | record | {"process": tokens[0] if verb_at == 1 else None, "kind": verb}


def _rewrite(line: str, words: Vocabulary) -> str:
    """Turn other styles into plain sentences in the active voice."""
    for style, replacement in _REWRITES:
        line = style.sub(replacement, line)
    line = _CALL.sub(lambda call: f"{call['verb']} {call['message']}" if words.kind(call["verb"]) else call[0], line)
    if (passive := _PASSIVE.match(line)) and words.kind(passive["verb"]):
        return f"{passive['process']} {passive['verb']} {passive['message']}{line[passive.end() :]}"
    return line


def _find_verb(tokens: list[str], words: Vocabulary, needs_object: bool) -> int | None:
    """Return the index of the verb; None if the tokens are no event. `needs_object`: no `seq=17` names the message."""

    def is_known_verb(index: int) -> bool:
        last_needed = index + 1 if needs_object else index
        return last_needed < len(tokens) and words.kind(tokens[index]) is not None

    if is_known_verb(1):  # "P1 sends m1"
        return 1
    if is_known_verb(0):  # "sends m1", where the file or the container names the process
        return 0
    # "P1 applies m1": an unknown verb counts if an id with a digit follows, so that the report can ask for its meaning.
    if len(tokens) >= 3 and tokens[1].isalpha() and tokens[1] not in PREPOSITIONS and re.search(r"\d", tokens[2]):
        return 1
    return None


def _split_phrases(tokens: list[str]) -> dict[str, list[str]]:
    """Group the words after the verb by field: "m1 to b and c" gives the message [m1] and the destinations [b, c]."""
    phrases: dict[str, list[str]] = {"message": []}
    current = phrases["message"]
    for token in tokens:
        if token.lower() in PREPOSITIONS:
            current = phrases.setdefault(PREPOSITIONS[token.lower()], [])
        elif token != "and":
            current.append(token)
    return phrases


def _find_extra_fields(tokens: list[str]) -> Record:
    """Return the `name=value` pairs that add something, such as a key, that the words of a sentence do not say."""
    pairs = (token.partition("=") for token in tokens)
    return {name: value for name, _, value in pairs if value and normalise_name(name) not in _SAID_IN_WORDS}
