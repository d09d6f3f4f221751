"""A folder from before version 0.6.0 answers queries, and an exploration computes its levels again."""

import json

import pytest

from precede import explore, query
from precede.checker.spark.explore.resuming import OLD_LEVELS_NOTE


def mark_as_old(folder):
    for file in (folder / "levels").glob("*.json"):
        file.write_text(json.dumps(json.loads(file.read_text()) | {"tool": "precede 0.5.0"}))


@pytest.mark.slow
def test_old_levels_answer_queries_and_stay_until_the_new_ones_are_whole(tmp_path):
    def count_states():
        return query(tmp_path, "select count(*) from states").rows

    options = {"processes": 2, "sends": 2, "channel": "fifo", "out": tmp_path}
    whole = explore("rst", **options)
    mark_as_old(tmp_path)
    assert OLD_LEVELS_NOTE in explore("rst", max_states=5, **options).notes
    assert count_states() == [[whole.distinct_states]]
    again = explore("rst", **options)
    assert (again.verdict, again.labels) == ("holds", whole.labels) and count_states() == [[whole.distinct_states]]
    assert OLD_LEVELS_NOTE not in explore("rst", **options).notes
