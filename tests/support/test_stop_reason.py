"""Tests of `result.stopped`, the message that says why a search ended early. It is a string that also carries a
`StopReason`, which `reason_of` returns."""

import json
import pickle

import pytest

from precede import check
from precede.checker.papers.tasks import TaskResult, deserialize_result, serialize_result
from precede.checker.support.stop_reason import INTERRUPTED, StopReason, reason_of


@pytest.mark.parametrize(
    ("options", "reason", "sentence"),
    [
        ({"max_states": 1}, StopReason.STATE_LIMIT, "the limit of 1 state was reached"),
        ({"memory_limit": 1}, StopReason.MEMORY, "the memory limit of 1 bytes was reached"),
        ({"time_limit": 1e-9}, StopReason.TIME_LIMIT, "the time limit of 1e-09 s was reached"),
        ({"time_limit": 1e-9, "engine": "z3"}, StopReason.TIME_LIMIT, "the time limit"),
        ({"search": "random", "walks": 2}, StopReason.OTHER, "all 2 random walks are taken: evidence, not proof"),
        ({}, None, None),
    ],
)
def test_a_stopped_result_has_a_reason_and_the_message_of_earlier_releases(options, reason, sentence):
    result = check("rst", sends=2, **options)
    assert reason_of(result.stopped) is reason
    assert result.stopped == json.loads(json.dumps(result.json))["stopped"] == sentence


def test_the_reason_survives_concatenation_and_serialisation():
    stopped = INTERRUPTED + "; the last call of the model was broken off"
    from_worker = deserialize_result(
        serialize_result(TaskResult("states", {}, None, 0.0, stopped=stopped)), None
    ).stopped
    for copy in (pickle.loads(pickle.dumps(stopped)), from_worker):
        assert (copy, reason_of(copy)) == (stopped, StopReason.INTERRUPT)


def test_the_reason_is_not_inferred_from_the_text():
    assert reason_of("interrupted") is StopReason.OTHER
