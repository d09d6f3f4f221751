"""Tests of parsing TLC's coverage report into one count for each named action of the specification.

A line of the report names a definition and its source location, and ends with "new states:steps". Four numbers in
parentheses locate one disjunct of the definition: its first line and column, then its last line and column.
"""

import pytest

from precede.checker.tlc.common import coverage
from precede.checker.tlc.common.coverage import CoverageEntry, parse_coverage_entry, sum_action_counts

SOURCE = r"""---- MODULE Relay ----
Move == \E packet \in AllInTransit : Receive(packet)

Step == \/ \E i \in Procs : Pass(i, [d |-> Len(x)]) \/ Take(i)

Next ==
    \/ \E i \in Procs : \E Dests \in DestinationSets(i) : Send(i, Dests)
    \/ \E packet \in network : Receive(packet)
    \/ Move
===="""
"""The TLA+ module to which the source locations in the tests refer."""


@pytest.fixture(autouse=True)
def relay(monkeypatch):
    """Make the parser read `SOURCE` as the module Relay."""
    monkeypatch.setattr(coverage, "read_module", lambda module: SOURCE if module == "Relay" else "")


@pytest.mark.parametrize(
    ("head", "name"),
    [
        ("<Move line 2, col 1 to line 2, col 4 of module Relay>", "Receive"),
        ("<Step line 4, col 1 to line 4, col 4 of module Relay>", "Step"),
        ("<Next line 6, col 1 to line 6, col 4 of module Relay (8 8 8 46)>", "Receive"),
        ("<Next line 6, col 1 to line 6, col 4 of module Relay (7 8 7 74)>", "Send"),
        ("<Next line 6, col 1 to line 6, col 4 of module Relay (7 5 8 46)>", "Next"),
        ("<Next line 6, col 1 to line 6, col 4 of module Relay (90 1 91 2)>", "Next"),
        ("<Init line 5, col 1 to line 5, col 4 of module Elsewhere>", "Init"),
    ],
)
def test_an_action_that_only_applies_an_operator_takes_its_name(head, name):
    assert parse_coverage_entry(f"{head}: 3:15") == CoverageEntry(name, 3, 15)


def test_an_action_that_was_never_taken_keeps_its_name_since_others_may_apply_the_same_operator():
    assert parse_coverage_entry("<Move line 2, col 1 to line 2, col 4 of module Relay>: 0:0").action == "Move"


def test_another_message_is_no_action():
    assert parse_coverage_entry("<TypeOK line 30, col 1 to line 30, col 6 of module RST>") is None


def test_counts_of_the_same_action_are_summed():
    """An entry is (action, new states, steps), and a sum is (action, steps, new states, whether it was never taken)."""
    reports = [
        CoverageEntry("Send", 1, 2),
        CoverageEntry("Receive", 0, 4),
        CoverageEntry("Send", 3, 5),
        CoverageEntry("Pass", 0, 0),
    ]
    counts = sum_action_counts(reports, counts_states=True, counts_steps=True)
    assert counts == (("Send", 7, 4, False), ("Receive", 4, 0, False), ("Pass", 0, 0, True))


def test_counts_that_tlc_does_not_provide_are_none():
    (walks,) = sum_action_counts([CoverageEntry("Send", 0, 2)], counts_states=False, counts_steps=True)
    (fair,) = sum_action_counts([CoverageEntry("Send", 1, 2)], counts_states=True, counts_steps=False)
    assert walks == ("Send", 2, None, False) and fair == ("Send", None, 1, False)
