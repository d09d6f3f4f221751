"""Replicas as users meet them: classes and programs, traces, scripts, assumptions, and mistakes."""

import json
import random
import shutil
import subprocess
import sys
from collections import OrderedDict
from dataclasses import dataclass
from pathlib import Path

import pytest

from precede import check, read_trace
from precede.checker.cli import run as run_precede
from precede.checker.programs.protocol import ProtocolViolation
from precede.checker.replicas.protocol import parse_interface, parse_reply
from precede.checker.replicas.scripts import FOLDER
from precede.checker.replicas.wrappers.runner import pack
from precede.checker.support.errors import PrecedeError
from tests.common.fixtures import toy_replicas as toys

needs_node = pytest.mark.skipif(not shutil.which("node"), reason="Node is not installed")


@pytest.fixture
def run(capsys):
    def run_command(*words):
        code = run_precede(list(words))
        return code, " ".join("".join(capsys.readouterr()).split())

    return run_command


def toy(name):
    return f"{toys.__file__}:{name}"


def run_script(*words):
    return subprocess.run([sys.executable, "-I", "-S", *words], capture_output=True, text=True)


@pytest.mark.parametrize(
    ("example", "file", "command"),
    [
        ("python-replica", "a b.py", sys.executable),
        pytest.param("javascript-replica", "r.mjs", "node", marks=needs_node),
        pytest.param("javascript-replica", "r.py", sys.executable, marks=[needs_node, pytest.mark.external]),
    ],
    ids=["python", "javascript", "javascript-from-python"],
)
def test_a_program_is_recognised_as_a_replica(run, example, file, command):
    run("node", example, "-o", file)
    code, text = run("check", "--program", f"{command} '{file}'", "--sends", "2", "--duplicate", "1", "--verbose")
    assert code == 0 and "Convergence holds" in text and "CausalOrder" not in text


@pytest.mark.slow
def test_a_divergence_is_shown_replayed_and_exported(run):
    options = "--operations", "add", "--reload", "1", "--duplicate", "1", "--sends", "2", "--trace", "t.json"
    code, text = run("check", "--replica", toy("ForgetsOnReload"), *options)
    assert code == 12 and "add(a)" in text and "reload" in text
    assert 'replica 1: ["a", "d"] replica 2: ["a"]' in text
    assert read_trace("t.json").compared == (1, 2) and read_trace("t.json").bounds.reloads == 1
    assert run("trace", "replay", "t.json")[0] == 2
    assert run("trace", "replay", "t.json", "--model", toy("ForgetsOnReload"))[0] == 0
    code, text = run("trace", "replay", "t.json", "--model", toy("Log"))
    assert code == 12 and "Convergence is not violated" in text
    for words in (["show"], ["html", "-o", "t.html"], ["draw", "-o", "t.svg"], ["export", "-o", "bug.py"]):
        assert run("trace", words[0], "t.json", *words[1:])[0] == 0
    run("trace", "export", "t.json", "-o", "fixed.py", "--model", toy("Log"))
    assert "BUG" in run_script("bug.py").stdout and run_script("fixed.py").returncode == 0


def test_a_segmentation_fault_gives_the_shortest_run_and_exit_code_75():
    result = check(replica=toys.Segfaults, operations="add", writers=1)
    assert (result.exit_code, len(result.trace.steps)) == (75, 3)
    assert "SIGSEGV" in result.trace.violation.explanation or sys.platform == "win32"


def test_a_local_class_may_send_objects_and_an_invariant_may_see_steps():
    @dataclass(frozen=True)
    class Update:
        values: frozenset

    class Grows:
        operations = ("add",)

        def __init__(self):
            self.values = set()

        def add(self, value):
            print("this is no answer")
            self.values.add(value)
            return {(1, 2): Update(frozenset(self.values))}

        def receive(self, update):
            self.values |= update[1, 2].values

        def view(self):
            return self.values

    def one_at_a_time(before, step, after):
        return step.kind != "receive" or len(after) <= len(before) + 1

    found = check(replica=Grows, sends=2, property=[one_at_a_time, "Convergence"]).properties
    assert (found["one_at_a_time"].trace_length, found["Convergence"].verdict) == (3, "holds")


@pytest.mark.parametrize(
    ("name", "needs"),
    [
        ("DropsOwnOrder", "fifo"),
        *(pytest.param(*case, marks=pytest.mark.slow) for case in
          [("Log", "unordered"), ("DropsEarly", "causal"), ("HealsLate", "fails"), ("Gossip", "unordered")]),
    ],
)  # fmt: skip
def test_assumptions_names_the_weakest_channel_that_suffices(run, name, needs):
    options = "--sends", "1" if name == "Gossip" else "2", "--operations", "add", "--json", "a.json"
    assert run("assumptions", "--replica", toy(name), *options)[0] == (12 if needs == "fails" else 0)
    assert json.loads(Path("a.json").read_text())["needs"] == needs


class Blind(toys.Log):
    def view(self):
        return []


class Chatty(toys.Gossip):
    def sync(self, peer):
        return sorted(self.values)


class Leaky(toys.Log):
    seen = []  # noqa: RUF012

    def view(self):
        self.seen.append(0)
        return len(self.seen)


CONTENTS = {}


class SendsOnlyKeys:
    """It converges only because its instances share `CONTENTS`."""

    operations = ("put",)

    def __init__(self):
        self.keys = set()

    def put(self, value):
        CONTENTS[value] = value.upper()
        self.keys.add(value)
        return value

    async def receive(self, key):
        self.keys.add(key)

    def view(self):
        return {key: CONTENTS.get(key) for key in self.keys}


class ClearsLocally(SendsOnlyKeys):
    operations = ("put", "clear")

    def clear(self):
        self.keys.clear()

    def view(self):
        return self.keys


def test_views_are_equal_only_if_their_values_are():
    def show(view):
        return json.dumps(pack(view, False), sort_keys=True)

    assert show(1.0) == show(1) != show(True)
    assert show(OrderedDict(a=1, b=1)) != show(OrderedDict(b=1, a=1))
    assert show({1: "a", "1": "c"}) != show({1: "b", "1": "c"})
    assert show(reversed("ab")) == '["b", "a"]'


@needs_node
def test_javascript_keeps_the_types_of_updates_and_the_contents_of_views():
    test = """
    const { deepStrictEqual, notDeepStrictEqual, throws } = require("assert");
    const update = [new Map([[1, new Set([2n])]]), new Date(5), -Infinity, { $set: 1 }, new ArrayBuffer(2)];
    deepStrictEqual(unpack(JSON.parse(JSON.stringify(pack(update, true)))), update);
    for (const view of [(x) => new Set([x]).keys(), (x) => new Map([[{ x }, 0]]), (x) => new Map([[1, x], ["1", 0]])])
      notDeepStrictEqual(pack(view(1)), pack(view(2)));
    throws(() => pack({ text: new (class { #hidden })() }), /no visible fields/);
    """
    subprocess.run(["node", "-e", (FOLDER / "runner.js").read_text() + test], check=True)


def test_a_replica_that_was_not_controlled_is_said_to_be(monkeypatch):
    monkeypatch.setenv("PRECEDE_CONTROL", "off")
    assert "were not controlled" in check(replica=ClearsLocally, operations="put", sends=1)


def test_the_first_version_of_a_trace_of_replicas_opens(run):
    sample = str(Path(__file__).parents[1] / "released" / "replica-trace.json")
    assert read_trace(sample).compared == (1, 2)
    for words in (["show"], ["html", "-o", "t.html"], ["export", "-o", "bug.py"]):
        assert run("trace", words[0], sample, *words[1:])[0] == 0


@pytest.mark.parametrize(
    ("replica", "options", "reason"),
    [
        (Blind, {"sends": 1}, "changed a view"),
        (Chatty, {}, "fall silent"),
        (toys.Log, {"max_states": 2}, "limit"),
        (ClearsLocally, {"sends": 2}, "clear changed a view but sent nothing"),
    ],
)
def test_nothing_holds_that_was_not_checked(replica, options, reason):
    result = check(replica=replica, **options)
    assert result.exit_code == 3 and reason in result


@pytest.mark.parametrize(
    ("options", "code", "message"),
    [
        ({"replica": toys.Log, "operations": "ad"}, 2, "it has add, snapshot, batch"),
        ({"replica": toys.Counter, "reload": 1}, 2, "give it a method reload"),
        ({"replica": toys.Log, "property": "CausalOrder"}, 2, "properties of a replica are"),
        ({"replica": toys.Log, "property": lambda view: view[0] == "a"}, 76, "raised IndexError"),
        ({"replica": toys.Log, "crash": 1}, 2, "--crash cannot be used with a replica"),
        ({"replica": toys.Log(1)}, 2, "not an instance"),
        ({"replica": Leaky}, 75, "answered differently"),
        ({"replica": SendsOnlyKeys, "sends": 1}, 75, "must share nothing"),
        ({"model": "rst", "channel": "causal"}, 2, "is for replicas"),
        ({"model": "rst", "reload": 1}, 2, "is for replicas"),
    ],
)
def test_a_mistake_gets_one_line(options, code, message):
    with pytest.raises(PrecedeError, match=message) as raised:
        check(**options)
    assert raised.value.exit_code == code and "\n" not in str(raised.value)


def test_any_reply_is_parsed_or_refused():
    generator = random.Random(0)
    names = ["view", "update", "skip", "packets", "state", "error", "operations", "snapshots", "channel", "sends", "x"]
    values = [None, 1, True, "a", [], ["a"], [[]], {}, [{"to": 2, "body": 0}], [{"to": []}], float("nan"), "\ud800"]
    refused = 0
    for _ in range(1500):
        line = json.dumps({name: generator.choice(values) for name in generator.sample(names, 3)}).encode()
        for parse in (parse_reply, parse_interface):
            try:
                parse(line[: generator.choice([None, None, None, 9])])
            except ProtocolViolation:
                refused += 1
    assert 0 < refused < 3000
