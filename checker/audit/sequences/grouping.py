"""Name the fields by which an audit with --sequence has grouped the records, and doubt those that are only guessed.

One counter that runs backwards would hold if a field happens to be called `source`. So the records are also checked
without each such field. That reading is dropped if the groups evidently have counters of their own.
"""

from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import Any

from precede.checker.support.verdicts import Verdict
from ..readers.fields import FieldLayout, normalise_inner_name
from ..readers.sequence_fields import is_consumer_group, is_counter, is_offset
from ..readings import Choice, require_agreement
from ..tables import shorten
from .positions import parse_position
from .rules import GAP, SequenceCounts, SequenceRules

CONSUMER_MEANINGS = ("group", "service", "process")
"""The first of these that a log has names the consumer."""
STREAM_MEANINGS = ("channel", "partition", "sender")
KEY_MEANINGS = ("key", "subkey")
FAR = 10
"""A counter is not taken to fall by half, and by so many times the number of all records."""


def list_grouping_fields(layouts: Sequence[FieldLayout], has_key: bool) -> dict[str, str]:
    """Return the meaning of each field whose values set ordering groups apart, the widest groups first."""
    fields: dict[str, str] = {}
    for layout in layouts:
        for meaning in _list_meanings(layout, has_key):
            for name in layout.sampled_fields(meaning):
                fields.setdefault(name, meaning)
    return fields


def _list_meanings(layout: FieldLayout, has_key: bool) -> Iterator[str]:
    yield from ("execution", "namespace")
    yield from [meaning for meaning in CONSUMER_MEANINGS if layout.sampled_fields(meaning)][:1]
    yield from STREAM_MEANINGS
    yield from KEY_MEANINGS if has_key else ()


def describe_grouping(names: Sequence[str]) -> str:
    """Return a phrase such as "for each `topic` and `partition`", or "in the whole log" without names."""
    if not names:
        return "in the whole log"
    *others, last = (f"`{shorten(name)}`" for name in names)
    return f"for each {', '.join(others)} and {last}" if others else f"for each {last}"


def list_guessed_fields(grouping: Mapping[str, str], named: Collection[str], rules: SequenceRules) -> dict[str, str]:
    """Return the grouping fields that only their names suggest. The user has `named` the fields of some meanings.

    An offset counts within its topic and partition by definition, and so does NATS within a stream. A consumer group
    is no part of the data.
    """
    guessed = {}
    for name, meaning in grouping.items():
        is_stream = meaning == "partition" or "topic" in normalise_inner_name(name)
        is_certain = (is_stream and is_offset(rules.field)) or is_consumer_group(name)
        is_certain |= meaning == "channel" and rules.numbering == "stream"
        if not (is_certain or meaning in KEY_MEANINGS or meaning in named):
            guessed[name] = meaning
    return guessed


def list_wider_rules(grouping: Mapping[str, str], named: Collection[str], rules: SequenceRules) -> list[SequenceRules]:
    """Return the rules without each guessed field of the streams, and without all of them."""
    guessed = [one for one in STREAM_MEANINGS if one in list_guessed_fields(grouping, named, rules).values()]
    absent = frozenset(STREAM_MEANINGS).difference(grouping.values())
    choices = [[meaning] for meaning in guessed] + ([guessed] if guessed[1:] else [])
    return [rules._replace(dropped=absent.union(some), gaps=False, skew=0) for some in choices if rules.guesses_fields]


def list_falls(counts: SequenceCounts) -> list[tuple[int, int]]:
    """Return the higher and the lower position of each example of disorder, if both are whole numbers."""
    pairs = ((parse_position(one.other_value), parse_position(one.value)) for one in counts.examples if one.kind != GAP)
    return [(high[0], low[0]) for high, low in pairs if high and low and len(high) == len(low) == 1]


def _have_own_counters(apart: SequenceCounts, joined: SequenceCounts, rules: SequenceRules) -> bool:
    """Return whether groups that are `joined` have many of the same positions, or positions that lie far apart."""
    collisions = joined.copies + joined.ties - apart.copies - apart.ties
    disorder = joined.count_disorder(allow_repeats=False) - apart.count_disorder(allow_repeats=False)
    if 3 * collisions >= joined.records or (collisions > 1 and 2 * collisions >= disorder):
        return True
    falls = list_falls(joined) if is_counter(rules.field) else []
    return bool(falls) and all(high - low > max(FAR * joined.records, low) for high, low in falls)


def compare_wider_groups(
    grouping: Mapping[str, str], counts: SequenceCounts, wider: Sequence[tuple[SequenceRules, SequenceCounts]]
) -> Choice | None:
    """Return a choice if a log that holds with these `counts` is out of order under some of `list_wider_rules`."""
    verdicts, options = [Verdict.HOLDS], dict[str, dict[str, Any]]()
    stated: dict[str, str] = {}
    for rules, joined in wider:
        is_worse = joined.count_disorder(rules.allow_repeats) > counts.count_disorder(rules.allow_repeats)
        if is_worse and not _have_own_counters(counts, joined, rules):
            dropped = {meaning: name for name, meaning in grouping.items() if meaning in rules.dropped}
            fields = [f"{meaning}=" for meaning in dropped]
            fields += ["text="] if rules.has_statements and not counts.copies else []  # else it divides the lines still
            rest = [name for name, meaning in grouping.items() if meaning not in dropped]
            options[f"`{shorten(rules.field)}` counts {describe_grouping(rest)}"] = {"field": fields}
            verdicts.append(Verdict.VIOLATED)
            stated |= dropped
    apart = {f"it counts {describe_grouping(list(grouping))}": {"field": list(map("=".join, stated.items()))}}
    return require_agreement(verdicts, Choice(ask_for_grouping(list(stated.values())), options | apart))


def ask_for_grouping(names: Sequence[str]) -> str:
    """Return the reason for incomplete if the answer depends on some fields."""
    return f"the answer depends on whether the positions count {describe_grouping(names)}; choose a command below"
