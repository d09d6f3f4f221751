"""Compare the outcome of an audit with --sequence with its readings of clocks, replicas and ordering groups."""

from collections.abc import Callable
from dataclasses import replace

from precede.checker.support.verdicts import Verdict
from ..readers.read_stats import mixes_zones
from ..readings import EACH_PROCESS, EACH_SERVICE, MIXED_ZONES, ONE_CLOCK, Choice, require_agreement
from .grouping import STREAM_MEANINGS, compare_wider_groups, list_guessed_fields, list_wider_rules
from .outcome import SequenceOutcome
from .rules import REGRESSION, SequenceCounts, SequenceRules

CLOSE_TIMES = Choice(
    "records of different processes are too close to be ordered, since their clocks may differ; give a smaller --skew "
    "if the clocks allow it, or --order lines if the lines have the true order",
    ONE_CLOCK,
)
SHARED_POSITIONS = Choice(
    "several replicas have the same positions, which are repeats if they share the work; choose a command below",
    {
        "the replicas share the work": {"process": EACH_SERVICE},
        "each replica gets all messages": {"process": EACH_PROCESS},
    },
)


def compare_rivals(outcome: SequenceOutcome, check: Callable[[SequenceRules], SequenceCounts]) -> SequenceOutcome:
    """Return the outcome with a choice if some reading disagrees. `check` runs the check with other rules."""
    if outcome.verdict == Verdict.INCOMPLETE:
        return replace(outcome, choice=outcome.choice or _list_undecided_readings(outcome) or outcome.ask_for_order())
    choice = _compare_clocks(outcome)
    if outcome.verdict == Verdict.HOLDS:
        choice = choice or _compare_replicas(outcome) or _compare_groups(outcome, check)
    return replace(outcome, choice=choice, is_contested=True) if choice else outcome


def _compare_clocks(outcome: SequenceOutcome) -> Choice | None:
    """Repeats and gaps are the same in any order, and so is a regression by one clock."""
    rules, counts = outcome.rules, outcome.counts
    if set(outcome.violating_kinds) - {REGRESSION}:
        return None
    is_ordered_by_times = rules.order == "time" or (rules.watches_times and len(outcome.sources) > 1)
    if is_ordered_by_times and outcome.survey and mixes_zones(outcome.survey.stats):
        return MIXED_ZONES
    with_skew = None if counts.has_close_times and not counts.is_late_by_one_clock else outcome.verdict
    return require_agreement([outcome.verdict, with_skew], CLOSE_TIMES)


def _compare_replicas(outcome: SequenceOutcome) -> Choice | None:
    rules = outcome.rules
    # In a text, the replicas may be the steps of one consumer, and `SequenceRules.list_comparisons` decides.
    if rules.allow_repeats or rules.names_consumers or rules.replicas or rules.has_statements:
        return None
    as_one = Verdict.VIOLATED if outcome.shared_positions else Verdict.HOLDS
    return require_agreement([outcome.verdict, as_one], SHARED_POSITIONS)


def _compare_groups(outcome: SequenceOutcome, check: Callable[[SequenceRules], SequenceCounts]) -> Choice | None:
    if outcome.counts.lanes < 2:
        return None
    wider = [
        (rules, check(rules)) for rules in list_wider_rules(outcome.grouping, outcome.named_meanings, outcome.rules)
    ]
    return compare_wider_groups(outcome.grouping, outcome.counts, wider)


def _list_undecided_readings(outcome: SequenceOutcome) -> Choice | None:
    """Return the commands for the records that are out of order only across the guessed consumers or streams."""
    guessed = list_guessed_fields(outcome.grouping, outcome.named_meanings, outcome.rules)
    streams = {meaning: name for name, meaning in guessed.items() if meaning in STREAM_MEANINGS}
    consumers = {meaning: name for name, meaning in guessed.items() if meaning not in STREAM_MEANINGS}
    options = {}
    if "consumers" in outcome.counts.undecided_by and consumers:
        ignored = dict.fromkeys([*consumers, "process", "service"])
        options["the consumers share the work"] = {"field": [f"{meaning}=" for meaning in ignored]}
        options["each consumer counts by itself"] = {"process": list(EACH_PROCESS)}
    elif "streams" in outcome.counts.undecided_by and "channel" in streams:
        options["the positions count across topics"] = {"field": ["channel=", "sender="]}
        options["they count within each topic"] = {"field": [f"channel={streams['channel']}"]}
    return Choice("", options) if options else None
