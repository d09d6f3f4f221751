"""A replica's operations are compared with the effects that its class states."""

import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from precede import check, replay
from precede.checker.cli import run
from precede.checker.support.errors import PrecedeError

pytestmark = pytest.mark.slow
ITEMS = Path(__file__).parents[1] / "cases" / "replicas" / "loses_local_edit.py"
STATED = """

class Stated(Items):
    local_effects = {"append": lambda view, value: [*view, value], "prepend": lambda view, value: [value, *view]}


class Syncing(Stated):
    def sync(self, peer):
        return None


class Picks(Items):
    operations = ["insert"]
    local_effects = {"insert": lambda view, value, pick: pick([[*view, value], [value, *view]])}

    def insert(self, value, pick):
        return self.place(value, pick([1, -1]))


class Misnamed(Items):
    local_effects = {"apend": lambda view: view}


class NoDict(Items):
    local_effects = ["append"]
"""


@pytest.fixture(autouse=True)
def classes(own_folder):
    Path("broken.py").write_text(ITEMS.read_text() + STATED)
    Path("fixed.py").write_text(ITEMS.read_text().replace("entry = (age", "entry = (side * age") + STATED)


def test_without_stated_effects_the_result_says_that_only_agreement_was_checked():
    result = check(replica=ITEMS, sends=2)
    assert result.holds and "only agreement was checked" in result and "LocalEffect" not in result.properties


@pytest.mark.parametrize(
    ("name", "options"),
    [
        ("Stated", {}),
        ("Syncing", {"property": "LocalEffect"}),
        ("Syncing", {"property": "LocalEffect", "search": "random", "walks": 32}),
        ("Picks", {"search": "random", "walks": 64}),
    ],
    ids=["updates", "sync", "random-sync", "random-picks"],
)
def test_a_mistake_that_all_replicas_share_is_a_violation(name, options):
    broken, fixed = (check(replica=f"{file}.py:{name}", sends=2, **options) for file in ("broken", "fixed"))
    assert (broken.exit_code, broken.properties["LocalEffect"].trace_length) == (12, 2)
    assert fixed.trace is None and fixed.properties["LocalEffect"].evaluated and "only agreement" not in fixed


def test_an_invariant_knows_what_an_operation_has_picked():
    def is_at_its_end(before, step, after):
        return step.kind != "operation" or after[(-1, 0)[step.picks[0]]] == step.value

    def took_the_usual(view, operations):
        return all(step.picks == (0,) for step in operations)

    options = {"search": "random", "walks": 16, "sends": 4, "writers": 1, "property": is_at_its_end}
    assert [check(replica=f"{file}.py:Picks", **options).exit_code for file in ("broken", "fixed")] == [12, 3]
    assert check(replica="fixed.py:Picks", sends=2, property=took_the_usual).holds


def test_a_wrong_effect_is_explained_replayed_and_exported():
    result = check(replica="broken.py:Stated", sends=2, writers=1, trace="bug.json")
    assert result.trace.violation.explanation == (
        'prepend has a wrong effect at replica 1: the view is ["a", "d"] after it and ["d", "a"] on plain data'
    )
    assert "view: [a] -> [a,d]" in result
    verdicts = [
        replay("bug.json", model=f"{file}.py:Stated", expect_fixed=True).verdict for file in ("broken", "fixed")
    ]
    assert verdicts == ["violated", "holds"]
    for code in (1, 0):
        assert run(["trace", "export", "bug.json", "-o", f"t{code}.py", "--model", "broken.py:Stated"]) == 0
        assert subprocess.run([sys.executable, f"t{code}.py"], capture_output=True).returncode == code
        shutil.copy("fixed.py", "broken.py")


@pytest.mark.external
def test_a_class_in_javascript_states_its_effects():
    Path("c.cjs").write_text(
        """module.exports = class {
          static operations = ["add"];
          static localEffects = { add: (view) => view + 1 };
          count = 0;
          add() { return (this.count = 1); }
          receive(count) { this.count = count; }
          view() { return this.count; }
        };"""
    )
    for options in ({}, {"search": "random", "walks": 32}):
        assert check(replica="c.cjs", sends=2, **options).properties["LocalEffect"].trace_length == 2


@pytest.mark.parametrize(
    ("name", "message"), [("Misnamed", "no method apend"), ("NoDict", "must be a dict"), ("Items", "state the effect")]
)
def test_a_mistake_in_the_effects_is_named(name, message):
    with pytest.raises(PrecedeError, match=message):
        check(replica=f"broken.py:{name}", property="LocalEffect")
