"""The list of a random search, and `--known`, which sets earlier violations aside and must hide no other."""

import json
import re
import venv
from pathlib import Path
from types import SimpleNamespace

import pytest

from precede import check
from precede.checker.cli import run
from precede.checker.replicas.invariants import describe_difference
from precede.checker.replicas.search import known
from precede.checker.replicas.search.plans import REORDERING
from precede.checker.support.errors import UsageError
from tests.common.fixtures import toy_replicas as toys
from tests.replicas.test_reports import CrashBesideLoss

pytestmark = pytest.mark.slow
RELEASES = Path(__file__).parents[1] / "cases" / "replicas" / "releases.py"


def sample(replica, **options):
    replica = f"{RELEASES}:{replica}" if isinstance(replica, str) else replica
    return check(replica=replica, **{"search": "random", "sends": 4, "walks": 96, "workers": 1} | options)


def list_kinds(result):
    return [(one["label"], one["kind"]) for one in result.violations]


def test_the_worst_violation_comes_first_and_all_can_be_set_aside():
    first = sample("Everything", trace="bug.json")
    assert list_kinds(first) == [("1", "divergence"), ("2", "wrong result"), ("3", "exception")]
    assert first.lines()[0] == "violated: 1 divergence, 1 wrong result and 1 exception" and "NoFailure" not in first
    files = ["bug.json", "bug-2.json", "bug-3.json"]
    command = ["check", "--replica", f"{RELEASES}:Everything", "--search", "random", "--sends", "4", "--walks", "96"]
    assert run([*command, "--known", *files, "--workers", "1", "--seed", "7", "--json", "out.json"]) == 0
    result = json.loads(Path("out.json").read_text())
    assert (result["verdict"], result["known"]) == ("incomplete", dict.fromkeys(files, "still fails"))
    assert list_kinds(sample("Everything", known=files[::2])) == [("1", "wrong result")]
    assert run([*command, "--known", *files, "--trace", "bug.json"]) == 2


@pytest.mark.parametrize(
    ("release", "code", "status", "new"),
    [
        ("Correct", 0, "no longer fails", None),
        ("Forgets", 12, "no longer fails", "add and forget"),
        ("DoublesAndForgets", 12, "still fails", "add and forget"),
        ("DoubleLoses", 12, "still fails", "add and double"),
        ("DoubleRaises", 75, "fails differently", "gone"),
    ],
)
def test_a_known_bug_hides_no_other_bug_of_the_next_release(release, code, status, new):
    Path("known").mkdir()
    check(replica=f"{RELEASES}:Doubles", operations="add,double", sends=2, workers=1, trace="known/bug.json")
    result = sample(release, known="known")
    assert (result.exit_code, list(result.known.values())) == (code, [status])
    assert [new in one["description"] for one in result.violations] == [True] * bool(new), result


def test_a_known_wrong_view_does_not_hide_an_exception_after_it():
    options = {"sends": 3, "walks": 64}
    sample(CrashBesideLoss, trace="bug.json", **options)
    assert sample(CrashBesideLoss, known="bug.json", **options).exit_code == 75
    assert sample(CrashBesideLoss, known=".", **options).exit_code == 0


@pytest.mark.parametrize(
    ("replica", "options"), [(toys.Mirror, {"writers": 1}), (toys.CountsTwice, {"duplicate": 1}), (toys.Expires, {})]
)
def test_traces_with_sync_packets_duplicates_and_jumps_are_recognised(replica, options):
    sample(replica, trace="bug.json", walks=32, **options)
    result = sample(replica, known=".", walks=32, **options)
    assert (result.exit_code, set(result.known.values())) == (0, {"still fails"}), result


def test_a_failure_that_does_not_recur_leaves_doubt_unless_a_known_one_explains_it(monkeypatch):
    check(replica=f"{RELEASES}:Doubles", operations="add,double", sends=2, workers=1, trace="bug.json")
    monkeypatch.setattr("precede.checker.replicas.search.confirmation.confirm_failure", lambda problem, failure: None)
    codes = [sample(name, known="bug.json", walks=32).exit_code for name in ("Doubles", "Forgets")]
    assert codes == [0, 3]


def test_known_needs_a_random_search_and_traces_of_replicas():
    check("null", sends=2, property="CausalOrder", trace="model.json")
    with pytest.raises(UsageError, match="no counterexample of replicas"):
        sample("Correct", known="model.json")
    with pytest.raises(UsageError, match="needs --search random"):
        check(replica=f"{RELEASES}:Correct", known="model.json")


def test_the_run_of_a_wrong_result_does_not_name_no_failure():
    result = sample("Everything", operations="add,count", walks=16)
    assert (result.exit_code, list_kinds(result)) == (75, [("1", "wrong result")]) and "NoFailure" not in result


def test_an_invisible_character_is_shown_as_its_escape():
    result = check(replica=f"{RELEASES}:Joins", operations="add", sends=1, workers=1)
    assert '["b\\u200d"] at replica 2' in result and not {"\u200d", "\ufffd"} & set(result), result


def test_an_error_in_a_package_names_that_package():
    Path("crdt").mkdir()
    Path("crdt/orset.py").write_text("def add(): raise KeyError\n")
    members = "operations = ['add']", "def add(self): orset.add()", "def receive(self, x): 0", "def view(self): 0"
    Path("orset.py").write_text("\n    ".join(["from crdt import orset\nclass R:", *members]))
    assert check(replica="orset.py", sends=1, workers=1).trace.replica_error.endswith("(crdt/orset.py, line 1)")


def test_only_a_known_reordering_lends_its_symptom_to_another(monkeypatch):
    def build_violation(symptom, *features):
        failure = SimpleNamespace(name="Convergence", kind="Convergence", error=None, features=frozenset(features))
        return SimpleNamespace(name="Convergence", trace=symptom, failure=failure, features=failure.features)

    monkeypatch.setattr(known, "name_symptom", str)
    bugs = known.KnownBugs(SimpleNamespace(grouped=()))
    bugs._failing = [build_violation("changed", REORDERING, "add", "set"), build_violation("repeated", "add")]
    assert [bugs.covers(build_violation(one, REORDERING, "add")) for one in ("changed", "repeated")] == [True, False]


class OneErrorOfTwoBugs:
    """`verify` is wrong after two renames and an edit, and the third time if nothing else was done."""

    operations = ("add", "cut", "rename", "verify")
    groups = (("add",), ("cut",))

    def __init__(self):
        self.calls = []

    def add(self):
        self.calls.append("add")

    def cut(self):
        self.calls.append("cut")

    def rename(self):
        self.calls.append("rename")

    def verify(self):
        if self.calls == ["verify"] * 2 or (self.calls.count("rename") > 1 and "add" in self.calls):
            raise ValueError("the size is wrong: 1 instead of 2")
        self.calls.append("verify")

    def receive(self, update):
        pass

    def view(self):
        return 0


def test_a_shorter_run_with_another_cause_does_not_replace_a_violation():
    first = sample(OneErrorOfTwoBugs, sends=12, seed=6, trace="bug.json")
    causes = [(one["label"], one["description"].split(", with ")[1].split(":")[0]) for one in first.violations]
    assert causes == [("1", "verify"), ("1.2", "add, rename and verify")]
    assert sample(OneErrorOfTwoBugs, sends=12, seed=6, known=".").violations == []


def test_a_known_complaint_is_set_aside_whatever_operations_lead_to_it():
    sample(OneErrorOfTwoBugs, operations="verify", sends=3, walks=16, trace="bug.json")
    result = sample(OneErrorOfTwoBugs, sends=12, seed=6, known="bug.json")
    assert (result.exit_code, result.violations) == (0, [])


class LosesInTwoParts:
    """Updates of `left` and `right` never reach the part `a` of another replica, nor those of `other` the part `b`."""

    operations = ("left", "right", "other")
    groups = (("left",), ("right",), ("other",))

    def __init__(self):
        self.parts = {"a": 0, "b": 0}

    def left(self):
        self.parts["a"] += 1
        return "left"

    def right(self):
        self.parts["a"] += 2
        return "right"

    def other(self):
        self.parts["b"] += 1
        return "other"

    def receive(self, update):
        pass

    def view(self):
        return self.parts


def test_a_divergence_is_known_by_the_part_that_differs_and_hides_none_in_another_part():
    sample(LosesInTwoParts, operations="left", walks=16, trace="bug.json")
    assert sample(LosesInTwoParts, operations="left,right", known="bug.json").exit_code == 0
    found = sample(LosesInTwoParts, known="bug.json").violations
    assert found and all("b is" in one["description"] for one in found)


def test_the_page_and_the_exports_of_a_wrong_result_do_not_name_no_failure():
    sample("Everything", operations="add,count", walks=16, trace="bug.json")
    for command, name in (("html", "a.html"), ("export", "a.svg"), ("export", "a.mmd"), ("export", "a.py")):
        assert run(["trace", command, "bug.json", "-o", name]) == 0
        assert "NoFailure" not in Path(name).read_text(), name
    assert run(["trace", "export", "bug.json", "--to", "itf", "-o", "a.json"]) == 0
    meta = json.loads(Path("a.json").read_text())["#meta"]
    assert meta["description"].endswith(": the replica's own check is violated")
    meta["precede"] = json.loads(meta["precede"])
    assert meta["precede"]["violation"].pop("property") == "NoFailure" and "NoFailure" not in str(meta)


@pytest.mark.parametrize(
    ("one", "other", "text"),
    [
        (["x" * 90, {"t": "a"}], ["x" * 90, {"t": "b"}], 'k[1].t is "a" at 1 and "b" at 2'),
        (["x" * 90], ["x" * 90, 5], "k[1] is missing at 1 and 5 at 2"),
        ("x" * 90 + "a", "x" * 90 + "b", f'k is ...{"x" * 20}a" at 1 and ...{"x" * 20}b" at 2'),
    ],
)
def test_of_long_values_the_first_difference_is_shown(one, other, text):
    assert describe_difference([json.dumps({"k": one}), json.dumps({"k": other})], ["at 1", "at 2"]) == text


def test_an_export_runs_with_the_interpreter_of_the_checked_program(capsys):
    venv.create("v", symlinks=True)
    next(Path("v").glob("lib/*/site-packages")).joinpath("only_there.py").write_text("")
    assert run(["node", "python-replica", "-o", "replica.py"]) == 0
    source = Path("replica.py").read_text()
    broken = re.sub(
        r"(    def receive\(self.*\n)", r"\1        return __import__('only_there') and None\n", source, count=1
    )
    Path("replica.py").write_text(broken)
    assert check(program="v/bin/python replica.py", sends=1, workers=1, trace="bug.json").exit_code == 12
    assert run(["trace", "export", "bug.json", "-o", "bug.py"]) == 0
    assert "the test shows the bug" in capsys.readouterr().out


def test_replaying_and_shrinking_a_wrong_result_do_not_name_no_failure(capsys):
    sample("Everything", operations="add,count", walks=16, trace="bug.json")
    for command in ("replay",), ("shrink", "-o", "small.json"):
        assert run(["trace", *command, "bug.json", "--model", f"{RELEASES}:Everything"]) == 0
        text = " ".join(capsys.readouterr().out.split())
        assert "the replica's own check is" in text and "NoFailure" not in text


def test_the_wrapper_of_yjs_does_not_check_the_private_snapshot_of_a_list():
    assert run(["node", "yjs", "-o", "replica.js"]) == 0
    assert "Y.snapshot(" in (source := Path("replica.js").read_text()) and "typeListToArraySnapshot" not in source


class TwoBugsInOneDocument:
    """The peers lose a `bump`, and apply a `tag` twice."""

    operations = ("bump", "tag")
    groups = (("bump",),)

    def __init__(self):
        self.counter, self.tags = 0, []

    def bump(self):
        self.counter += 1
        return ["bump"]

    def tag(self, value):
        self.tags.append(value)
        return ["tag", value]

    def receive(self, update):
        self.tags += update[1:] * 2

    def view(self):
        return {"doc": {"counter": self.counter, "tags": sorted(self.tags)}}


class OneComplaintOfTwoFields:
    operations = ("count", "tag")

    def count(self):
        raise AssertionError("the export is wrong, in counter: [1] instead of [2]")

    def tag(self):
        raise AssertionError("the export is wrong, in tags: [] instead of [x]")

    def receive(self, update):
        pass

    def view(self):
        return 0


@pytest.mark.parametrize("replica", [TwoBugsInOneDocument, OneComplaintOfTwoFields])
def test_a_known_bug_hides_none_in_another_field(replica):
    sample(replica, operations=replica.operations[0], walks=20, trace="bug.json")
    result = sample(replica, walks=60, known="bug.json")
    assert result.exit_code != 0 and any("tag" in one["description"] for one in result.violations)
