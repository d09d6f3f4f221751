"""Run `handlers.checks` on a log with keys, retries or handlers that take time, and report what they leave open.

A message may be delivered in several attempts, of which one is *chosen* to count. A pair of deliveries that the log
does not decide becomes a problem, which makes the audit incomplete.
"""

from dataclasses import replace

import numpy as np

from ..execution import Array
from ..handlers.checks import check_order
from ..handlers.handler_order import Handlers, OrderCheck, Pairs, join_pairs
from ..handlers.unordered_pairs import add_unordered_pairs
from ..matching import message_pairs
from ..matching.message_pairs import pair_messages
from ..tables import OTHER, RECEIVE, shorten
from .analysis import Analysis, report_faults, report_pairs
from .causal_chains import ViolatingPair, find_chain

NONE_COMPARED = "each delivery failed or lacks the key"


def check_likely_key(handlers: Handlers) -> OrderCheck:
    """Return what --key would find with the field that looks like a key."""
    chosen = handlers.choose(per_key=True)
    check = check_order(handlers, chosen, per_key=True)
    add_unordered_pairs(check, handlers, chosen)
    return check


def compare_attempts(analysis: Analysis, handlers: Handlers, chosen: Array) -> None:
    """Fill in `analysis.check` for the `chosen` attempts, and report each pair that it leaves open."""
    rules, per_key = handlers.rules, bool(handlers.rules.key)
    check = analysis.check = check_order(handlers, chosen, per_key)
    report_pairs(analysis, handlers, "never-handled", check.skipped, "{} is handled, but the earlier {} never is")
    text = "{} is handled before {}, which may be the earlier one"
    report_pairs(analysis, handlers, "concurrent", check.concurrent, text)
    if handlers.execution.scope.is_whole and compares_nothing(check.not_compared, len(chosen)):
        analysis.report_at(handlers.execution, int(chosen[0]), "none-compared", NONE_COMPARED)
    if per_key:
        add_unordered_pairs(check, handlers, chosen)
        _report_reversed(analysis, handlers)
        _report_other_keys(analysis, handlers)
        _report_key_spellings(analysis, handlers, chosen)
    else:
        if not len(handlers.key_names):  # if the log has keys, `key_check` tells whether the overlap matters
            text = "the handler of {} ends before that of the earlier {}"
            report_pairs(analysis, handlers, "overlap", check.races, text)
        check.races = Pairs()  # without --key, overlapping handlers are no violation
    _report_undecided(analysis, handlers)
    if rules.attempt == "successful":
        _report_repeated_successes(analysis, handlers, chosen)
    check.undecided = join_pairs(check.undecided, check.skipped, check.concurrent, check.reversed)


def compares_nothing(not_compared: dict[str, int], attempts: int) -> bool:
    """Return whether each of several attempts was left out, so that "no violation" would say nothing."""
    return not_compared.get("failed", 0) + not_compared.get("keyless", 0) == attempts > 1


def record_early_copies(analysis: Analysis) -> None:
    """Fill in the copies that the early deliveries of `analysis.check` deliver."""
    check = analysis.check
    analysis.early, analysis.early_fifo = (find_copies(analysis, pairs) for pairs in (check.early, check.early_fifo))
    analysis.overtook_undelivered = int((check.early.other < 0).sum())


def _report_reversed(analysis: Analysis, handlers: Handlers) -> None:
    """Report the pairs that only the times of their sends put in order, each at its later delivery."""
    execution, pairs = handlers.execution, analysis.check.reversed

    def describe(index: int) -> str:
        late, early = pairs.message[index], execution.message[pairs.event[index]]
        late_name, early_name = map(execution.show_message, (late, early))
        late_sender, early_sender = map(execution.show_process, handlers.sender[[late, early]])
        late_sent, early_sent = execution.time[handlers.paired.send[[late, early]]]
        key = shorten(handlers.key_names[handlers.key_of_message[late]].as_py())
        return (
            f"key {key}: {late_name} is handled after {early_name}, although {late_sender} sent it "
            f"{(early_sent - late_sent) / handlers.unit:,.1f} s before {early_sender} sent {early_name}"
        )

    analysis.report_each(execution, pairs.other, "reversed-by-time", describe)


def _report_undecided(analysis: Analysis, handlers: Handlers) -> None:
    """Report the pairs at different replicas that the times do not decide, by cause."""
    pairs = analysis.check.undecided
    is_untimed = np.isnan(handlers.start[pairs.event]) | np.isnan(handlers.start[pairs.other])
    untimed, timed = pairs.select(is_untimed), pairs.select(~is_untimed)
    report_pairs(analysis, handlers, "no-times", untimed, "{} and {} are handled by different replicas")
    if handlers.rules.mixes_zones:
        report_pairs(analysis, handlers, "mixed-zones", timed, "{} and {} are handled by different replicas")
    elif np.isinf(handlers.skew):
        text = f"{{}} and {{}} are handled by replicas whose clocks differ by {handlers.contradiction:.3g} s or more"
        report_pairs(analysis, handlers, "clock-skew", timed, text)
    else:
        is_equal = handlers.start[timed.event] == handlers.start[timed.other]
        is_equal &= handlers.end[timed.event] == handlers.end[timed.other]
        report_pairs(analysis, handlers, "coarse-times", timed.select(is_equal), "{} and {} have the same time")
        report_pairs(analysis, handlers, "within-skew", timed.select(~is_equal), "{} and {} are too close")


def _report_repeated_successes(analysis: Analysis, handlers: Handlers, chosen: Array) -> None:
    """Report what is in order by the first successful attempt of each message, but not by the last one.

    That is harmless only if handling a message twice has no effect, which a log cannot show.
    """
    check, per_key = analysis.check, bool(handlers.rules.key)
    last = handlers.choose_last_if_different(chosen, per_key)
    if last is None:
        return
    by_last = check_order(handlers, last, per_key, "last attempts")
    unordered = join_pairs(by_last.early, by_last.concurrent)
    if per_key:
        unordered = join_pairs(unordered, by_last.races, by_last.undecided)
    unordered = unordered.without(check.early.event, check.races.event, check.undecided.event)
    report_pairs(analysis, handlers, "delivered-twice", unordered, "{} is not in order with the last delivery of {}")
    check.undecided = join_pairs(check.undecided, unordered)


def keep_only(analysis: Analysis, handlers: Handlers, chosen: Array) -> None:
    """Turn the attempts that are not `chosen` into local events, and pair the events again.

    Then report the events that could not be paired (pairing faults), except those that are merely repeated attempts.
    """
    execution, fault = handlers.execution, handlers.paired.fault.copy()
    fault[handlers.attempts] = 0
    dropped = handlers.attempts[~np.isin(handlers.attempts, chosen, kind="table")]
    # If attempts were dropped, on Spark in any partition, then a repeated arrival is no fault either.
    is_arrival = fault == message_pairs.RECEIVED_TWICE
    if execution.scope.is_positive("dropped attempts", len(dropped), is_needed=bool(is_arrival.any())):
        fault[is_arrival] = 0
    if len(dropped):
        kind = execution.kind.copy()
        # A receipt would become the delivery at a process where no attempt counts, so it goes too.
        copy = execution.message.astype(np.int64) * len(execution.processes) + execution.process
        kind[(kind == RECEIVE) & np.isin(copy, np.setdiff1d(copy[dropped], copy[chosen]))] = OTHER
        kind[dropped] = OTHER
        analysis.execution = replace(execution, kind=kind)
        analysis.paired = pair_messages(analysis.execution)
        which = "first successful" if handlers.rules.attempt == "successful" else handlers.rules.attempt
        analysis.note_count(f"the {which} attempt of each message counts; other attempts", len(dropped))
    report_faults(analysis, execution, handlers.paired._replace(fault=fault))


def _report_other_keys(analysis: Analysis, handlers: Handlers) -> None:
    """Report the messages with two keys. Each was compared under one of them only, which may be the wrong one."""
    execution, events = handlers.execution, handlers.find_other_keys()

    def describe(index: int) -> str:
        message, here = execution.message[events[index]], shorten(handlers.table["key"][events[index]].as_py())
        elsewhere = shorten(handlers.key_names[handlers.key_of_message[message]].as_py())
        return f"{execution.show_message(message)} is delivered with the key {here}, but also has the key {elsewhere}"

    analysis.report_each(execution, events, "two-keys", describe)


def _report_key_spellings(analysis: Analysis, handlers: Handlers, chosen: Array) -> None:
    """Report what is in order only if keys that differ in case are different keys, which a log cannot show."""
    merged = handlers.with_keys_in_lower_case()
    if merged is None:
        return
    check = check_order(merged, chosen, per_key=True, name="keys in lower case")
    pairs = join_pairs(check.early, check.races)
    key = handlers.key_of_message
    pairs = pairs.select(key[handlers.execution.message[pairs.event]] != key[pairs.message])
    report_pairs(analysis, handlers, "key-spellings", pairs, "{} and {} are not in order; their keys differ in case")


def find_copies(analysis: Analysis, pairs: Pairs) -> Array:
    """Return the copy that each event delivers. A process that delivers a message for two groups has only one."""
    execution, paired = analysis.execution, analysis.paired
    assert execution is not None and paired is not None
    copies = paired.copy[pairs.event]
    for i in np.flatnonzero(copies < 0):
        event = pairs.event[i]
        copies[i] = next(c for c in paired.copies(execution.message[event]) if paired.to[c] == execution.process[event])
    return copies  # type: ignore[no-any-return]


def link_handlers(analysis: Analysis, pairs: Pairs, index: int) -> ViolatingPair:
    """Return one of `pairs` with a shortest causal chain between its sends."""
    handlers, (event, other, late) = analysis.handlers, (int(column[index]) for column in pairs)
    assert handlers is not None
    first, last = (int(handlers.paired.send[m]) for m in (late, handlers.execution.message[event]))
    chain = find_chain(handlers.execution, handlers.order, handlers.role, first, last) or ()
    copy = int(find_copies(analysis, pairs.select(np.array([index])))[0])
    return ViolatingPair(copy, late, chain, exact=not chain, deliveries=(event, other))
