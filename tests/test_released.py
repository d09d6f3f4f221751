"""Tests of the released samples that are not in the folder of every release."""

from precede import replay
from tests.common.support.released import RELEASED


def test_a_trace_of_the_first_release_replays():
    assert replay(RELEASED / "trace.json").same
