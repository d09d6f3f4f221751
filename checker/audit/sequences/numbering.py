"""Tell from the fields of a log what its positions count: the messages of a whole stream, of each key, or bytes.

A stream of NATS numbers its messages through all their subjects, as a partition of Kafka does through all keys. But a
plain `seq` beside a `subject` may as well count for each subject. Only names decide, and not the values, so that
--follow knows at the first line what an audit of the whole log knows.
"""

from collections.abc import Sequence

from precede.checker.support.errors import UsageError
from ..readers.fields import FieldLayout, normalise_name, to_string
from ..readers.sequence_fields import is_beside_subject, is_stream_sequence, is_subject
from ..tables import shorten
from .positions import POSTGRES_LSN
from .rules import Numbering, SequenceRules


def choose_numbering(rules: SequenceRules, layouts: Sequence[FieldLayout]) -> Numbering:
    """Return what the positions of these logs count. Raises UsageError if gaps are sought between byte positions."""
    numberings = set()
    for layout in layouts:
        for name in layout.sampled_fields("sequence"):
            is_lsn = name.endswith("source.lsn") or POSTGRES_LSN.fullmatch(to_string(layout.examples[name]))
            if rules.gaps and is_lsn:
                why = "is a byte position in a database's log, and does not rise by one"
                raise UsageError(f"`{shorten(rules.field)}` {why}; leave out --gaps")
            numberings.add(_choose_for_log(rules, layout, name))
    return "unclear" if len(numberings) > 1 else next(iter(numberings), "usual")


def _choose_for_log(rules: SequenceRules, layout: FieldLayout, name: str) -> Numbering:
    channels = layout.sampled_fields("channel")
    if is_stream_sequence(name):
        if "stream" in normalise_name(rules.key or ""):  # an event store, with a stream for each entity
            return "usual"
        is_clear = rules.names_channel or channels or not rules.key or any(map(is_subject, layout.examples))
        return "stream" if is_clear else "unclear"
    if not is_beside_subject(name, layout.examples):
        return "usual"
    if any(map(is_subject, channels)):
        return "usual" if rules.names_channel else "unclear"
    if rules.names_channel:
        return "stream"
    if channels and "stream" not in normalise_name(channels[0]):  # beside a topic, the subject is that of a mail
        return "usual"
    return "stream" if channels and (not rules.key or is_subject(rules.key)) else "unclear"
