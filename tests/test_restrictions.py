"""A verdict names what its run has left out or assumed, and its JSON lists the same clauses."""

import json
import shutil
import sys
from dataclasses import replace
from pathlib import Path

import pyarrow as pa
import pytest

import precede
from precede.checker import programs
from precede.checker.core.result import RestrictionKind
from precede.checker.render.report import format_verdict
from precede.checker.spark.explore.queries import QueryResult
from precede.checker.support.errors import ImpureModel
from precede.models.rst import RST
from tests.common.support.audit_comparison import follow
from tests.common.support.platforms import needs_posix
from tests.common.support.tla_runs import needs_java

CASES = Path(__file__).parent / "cases" / "restrictions"
EXAMPLES = Path(programs.__file__).with_name("examples")
ONLY_DELIVERY = "CausalOrder and Integrity were not checked"
PICKS = "only one choice of each `pick` was tried (--search random tries others)"
SHORT = {"processes": 3, "measured": 30}
pytestmark = pytest.mark.slow


@pytest.fixture(autouse=True)
def own_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def stated(result, line=0):
    """Return the restrictions of the JSON, each of which must stand once in this line of the text."""
    clauses = result.json["restrictions"]
    assert [str(result).splitlines()[line].count(clause) for clause in clauses] == [1] * len(clauses), result
    assert result.restrictions == clauses
    return clauses


def write(name, *lines):
    Path(name).write_text("".join(f"{line}\n" for line in lines))
    return Path(name)


def test_a_check_of_a_model_has_a_restriction_only_if_one_applies():
    assert stated(precede.check("rst", sends=2), 1) == []
    assert stated(precede.check("rst", sends=2, property="Delivery"), 1) == [ONLY_DELIVERY]


@pytest.mark.parametrize(("model", "ending"), [("rst", ", slow timers; one seed"), ("null", ", slow timers")])
def test_a_violation_states_the_scope_but_not_the_coverage(model, ending):
    plain = replace(precede.check(model, sends=2).result, scenario="one seed")  # a clause may occur in a user's name
    result = plain.with_restrictions(RestrictionKind.COVERAGE, ["one seed"])
    result = result.with_restrictions(RestrictionKind.SCOPE, ["slow timers"])
    assert format_verdict(result) == format_verdict(plain) + ending
    assert result.restrictions == ending.removeprefix(", ").split("; ")


@needs_posix
@pytest.mark.parametrize(("copies", "integrity"), [(1, "holds"), (2, "not applicable")])
def test_integrity_is_not_claimed_if_the_adapter_has_dropped_a_repeat(copies, integrity):
    write("node.py", (CASES / "doubling.py").read_text().replace("* 2", f"* {copies}"))
    adapter = shutil.copy(EXAMPLES / "maelstrom.py", ".")
    result = precede.check(program=[sys.executable, adapter, sys.executable, "node.py"], processes=2)
    assert (result.exit_code, result.properties["Integrity"].verdict) == (0, integrity)
    assert ("drops such repeats" in stated(result, 1)[0]) == (copies == 2)


def test_own_deliveries_that_were_dropped_are_named_and_the_advice_checks_them():
    write(
        "node.py",
        "import json, sys",
        "for got in map(json.loads, sys.stdin):",
        "    if got['type'] == 'init': me, answer = got['me'], {}",
        "    elif got['type'] == 'receive': answer = {'delivered': [got['body']]}",
        "    else:",
        "        packets = [{'to': to, 'body': got['message']} for to in got['to'] if to != me]",
        "        answer = {'packets': packets, 'delivered': [got['message']]}",
        "    print(json.dumps(answer), flush=True)",
    )
    options = {"program": [sys.executable, "node.py"], "processes": 2, "sends": 2, "channel": "fifo"}
    assert stated(precede.check(**options), 1) == ["deliveries of own messages were not checked (--self network)"]
    assert precede.check(**options, self="network").restrictions == []


@pytest.mark.parametrize("name", ["Picked", "Skipping"])
def test_untried_choices_are_named_and_a_random_search_tries_them(name):
    options = {"replica": f"{CASES / 'replicas.py'}:{name}", "processes": 2}
    result = precede.check(**options, sends=2)
    assert result.holds and stated(result, 1) == [PICKS]
    assert precede.check(**options, sends=4, search="random", walks=100).verdict == "violated"


def test_a_comparison_by_repr_is_named_and_the_contents_show_the_fault():
    result = precede.check(replica=f"{CASES / 'replicas.py'}:Printed", processes=2, sends=2)
    assert result.exit_code == 3 and "objects of Log were compared only by their repr" in result
    write("shown.py", (CASES / "replicas.py").read_text().replace("return self.log", "return self.log.items"))
    assert precede.check(replica="shown.py:Printed", processes=2, sends=2).verdict == "violated"


@pytest.mark.parametrize(
    ("name", "options", "unread"),
    [("skipped.log", {"sequence": "n", "parser": r'<applied n="(?<n>\d+)"'}, "retry"), ("wording.log", {}, "fast")],
)
def test_an_audit_counts_its_unread_lines(name, options, unread, monkeypatch):
    result = precede.audit(CASES / name, **options)
    first, *others = stated(result)
    assert result.holds and first == "1 line was not read"
    assert stated(follow(monkeypatch, CASES / name, **options), -1) == [first, *others]
    clean = write(name, *(line for line in (CASES / name).read_text().splitlines() if unread not in line), "")
    assert stated(precede.audit(clean, **options)) == others


def test_an_audit_names_a_message_of_which_it_knows_no_receiver():
    log = write("a.log", *(f"ann sends m{n}" for n in (1, 2, 3)), "bob delivers m2", "bob delivers m3")
    assert stated(precede.audit(log)) == ["not compared: 1 send that no consumer matches"]


def test_a_regression_names_what_it_assumes(monkeypatch):
    binlog = write("b.ndjson", *(json.dumps({"source": {"pos": n}}) for n in (5, 6, 1)))
    assert stated(precede.audit(binlog, sequence="source.pos")) == ["assuming no failover to another MySQL server"]
    repeat = write("c.ndjson", *(json.dumps({"seq": n}) for n in (1, 2, 3, 4, 1)))
    result = follow(monkeypatch, repeat, sequence="seq", window=2, allow_repeats=True)
    assert stated(result, -1) == ["a repeat from before the --window counts as a regression"]


def test_a_real_run_names_its_ordered_links():
    assert stated(precede.run("rst", processes=2, questions=3, delay=0), 1) == ["no link reordered its packets"]


def test_a_simulation_begins_with_its_violations_or_restrictions():
    class WithJoint(RST):
        def joint(self, states):
            return ()

    result = precede.simulate("null", **SHORT)
    assert (str(result).splitlines()[0], result.exit_code) == ("violated: 66 early deliveries in 1 run", 12)
    assert str(precede.simulate("rst", **SHORT)).split()[0] == "runs"
    assert stated(precede.simulate(WithJoint, **SHORT)) == ["joint steps were not taken"]
    compiled = precede.simulate("rst", engine="kernel", **SHORT)
    assert stated(compiled) == ["the order of deliveries was not checked (--engine model)"]


def test_a_comparison_names_its_compiled_forms_and_their_stand_in():
    result = precede.study_compare(["rst"], processes=[101], seeds=1, warmup=1, measured=2)
    assert result.json["restrictions"] == [line for line in str(result).splitlines() if line.startswith("rst: ")]
    assert [clause.split()[-1] for clause in result.restrictions] == ["model)", "jang"]


def test_csv_keeps_all_digits():
    assert QueryResult(pa.table({"time": [1700000000.25, 2.0]}), 9).as_csv() == "time\n1700000000.25\n2\n"


@needs_posix
def test_a_directed_search_names_the_repeats_that_the_adapter_drops():
    command = [sys.executable, shutil.copy(EXAMPLES / "maelstrom.py", "."), sys.executable, str(CASES / "doubling.py")]
    [clause] = stated(precede.check(program=command, processes=2, search="directed", runs=3), 1)
    assert "drops such repeats" in clause
    assert stated(precede.check("rst", search="directed", runs=3), 1) == []


@needs_posix
@pytest.mark.parametrize("options", [{}, {"search": "directed", "runs": 3}], ids=["exhaustive", "directed"])
def test_a_node_that_counts_its_sleeps_is_not_accused(options):
    text = (CASES.parent / "programs" / "batching.py").read_text().replace("time.time() + PERIOD", "1000")
    write("node.py", text.replace("time.time() > due", "(due := due - 1) < 0"))
    command = [sys.executable, shutil.copy(EXAMPLES / "maelstrom.py", "."), sys.executable, "node.py"]
    result = precede.check(program=command, processes=2, **options)
    assert result.exit_code == 3 and "paused between inputs" in str(result).splitlines()[1], result


def test_state_in_a_bounded_cache_is_refused_and_a_pure_one_is_not():
    with pytest.raises(ImpureModel, match="seen_by"):
        precede.check(f"{CASES}/shared_state.py:SharesCache", sends=2)
    assert precede.check(f"{CASES}/shared_state.py:ReadsCache", sends=2).holds


def test_a_simulation_names_a_variable_that_changes_only_in_long_runs():
    result = precede.simulate(f"{CASES}/shared_state.py:SharesLate", **SHORT)
    assert stated(result) == ["assuming that the changes to the global LATE affect no step"]


@pytest.mark.slow
def test_a_comparison_names_a_variable_that_changes_only_in_long_runs():
    model = f"{shutil.copy(CASES / 'shared_state.py', 'mine.py')}:SharesLate"
    result = precede.study_compare([model], seeds=2, **SHORT)
    clause = "mine.py:SharesLate: assuming that the changes to the global LATE affect no step"
    assert result.json["restrictions"] == [clause] and clause in str(result)


def test_a_proof_lists_its_restrictions():
    left_out = "CausalOrder, Integrity and SendProgress were not checked"
    assert stated(precede.prove("null", property="Delivery"), 1) == [left_out]


@needs_java
@pytest.mark.external
def test_a_written_module_says_what_it_omits():
    [clause] = precede.tlc("null", write_spec="out").json["restrictions"]
    assert "omits assertions" in clause and clause in " ".join(str(precede.tlc("null", write_spec="out")).split())


@needs_java
@pytest.mark.external
def test_a_cross_check_has_the_restrictions_of_its_search():
    assert stated(precede.tlc("rst", sends=1, property="Delivery"), -1) == [ONLY_DELIVERY]


@pytest.mark.parametrize("has_resources", [False, True])
def test_spans_without_their_resources_are_said_to_count_as_one_replica(has_resources, monkeypatch):
    rows = []
    for second, (id, parent, host) in enumerate(
        [("a1", "", "z"), ("a2", "", "z"), ("b2", "a2", "x"), ("b1", "a1", "y")]
    ):
        kind = "Consumer" if parent else "Producer"
        row = {"TraceId": "1", "SpanId": id, "ParentSpanId": parent, "SpanKind": kind, "ServiceName": kind}
        row |= {"Timestamp": 17 * 10**17 + second * 10**9, "Duration": 10**6, "SpanAttributes": {"n": "1"}}
        rows.append(row | {"ResourceAttributes": {"host.name": host}} if has_resources else row)
    result = precede.audit(write("spans.ndjson", *map(json.dumps, rows)))
    assert result.verdict == ("incomplete" if has_resources else "violated")
    assert ["one replica" in clause for clause in result.restrictions] == ([] if has_resources else [True])
    for each in (result, precede.audit("spans.ndjson", sequence="n"), follow(monkeypatch, Path("spans.ndjson"))):
        assert (each.verdict == "violated") != has_resources, each
        assert any("one replica" in clause for clause in each.json["restrictions"]) != has_resources, each
        assert ("`ResourceAttributes`" in str(each)) != has_resources
