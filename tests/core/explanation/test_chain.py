"""Tests of the chain of lines that led to a decision, and of the listing. The expected values are worked out from the
source of each model and its run."""

import json
import re
import shutil
from functools import cache
from pathlib import Path

import pytest

from precede import check, read_trace
from precede.checker.cli import run
from precede.checker.core.explanation.reason_text import add_listing
from precede.checker.core.trace import write_trace
from precede.checker.papers.counterexample_files import FOLDER
from precede.checker.support.errors import EnvironmentProblem
from tests.common.support.report_claims import find_false_claims, report_lines

MODELS = Path(__file__).parents[2] / "cases" / "models"
NAMES = {"no_wait": "NoWait", "hash_dag": "HashDag", "barrier": "Barrier", "outbox": "Outbox"}


@cache
def trace_of(name):
    return check(f"{MODELS}/{name}_bug.py", sends=4 if name == "no_wait" else 3).trace


def steps_and_lines(lines):
    return [(one.step, one.line) for one in lines]


@pytest.mark.parametrize("name", NAMES)
def test_a_report_is_true(name):
    assert find_false_claims(f"{MODELS}/{name}_bug.py:{NAMES[name]}", trace_of(name)) == []


def test_an_assignment_that_changes_nothing_is_in_the_chain():
    assert report_lines(trace_of("barrier"))[1:] == [
        "Why 1.2 is delivered at 2: in step 3, receive let it through after this test:",
        '  barrier_bug.py:17: `all(s["delivered"][k] >= n for k, n in packet.control)` is true: packet.control = {}',
        "In step 2, process 1 computed the header, the latest line first:",
        "  barrier_bug.py:14: `return Step(s, [Packet(message.sender, d, message, header) "
        "for d in message.dests])` gives the header {}",
        '  barrier_bug.py:11: `header = frozenset(s["barrier"])` gives {}',
        "Those lines read these parts of its state:",
        "  barrier = {}, last written in step 1, without a change:",
        '    barrier_bug.py:13: `s["barrier"] = set()`',
        "The header that process 1 transmits in step 2 would be the same if process 1 had recorded nothing in step 1.",
    ]


@cache
def default_trace(name):
    return check(f"{MODELS}/{name}.py").trace


def list_writers(trace, role):
    lines = (line for line in trace.reasons[0].chain if line.role == role)
    return [(line.parts, line.step, line.line, [caller.line for caller in line.callers]) for line in lines]


@pytest.mark.parametrize(
    ("name", "role", "writers"),
    [
        ("outer_packet", "test",
         [(("local_clock[2] = 2",), 8, 39, []), (("local_clock[0] = 0", "local_clock[1] = 0"), 0, 6, [24])]),
        ("wrong_name", "test",
         [(("clock.values[2] = 2",), 8, 9, [47]), (("clock.values[0] = 0", "clock.values[1] = 0"), 0, 29, [])]),
        ("shared_rows", "test", [(("M[1][2] = 0",), 0, 7, [27]), (("me = 2",), 0, 6, [27])]),
        ("fifo_seq", "header", [(("lsn = 1",), 1, 19, [])]),
    ],
)  # fmt: skip
def test_each_part_that_was_read_has_its_last_writer_and_the_callers(name, role, writers):
    assert list_writers(default_trace(name), role) == writers


@pytest.mark.parametrize(
    ("name", "lines"), [("outer_packet", [28, 27]), ("shared_rows", [32, 31]), ("fifo_seq", [20, 18])]
)
def test_a_header_has_the_lines_that_computed_it(name, lines):
    assert [line.line for line in default_trace(name).reasons[0].chain if line.role == "computation"] == lines


@pytest.mark.parametrize(
    ("name", "field"), [("TwoFields", "clock"), ("TwoArguments", "clock"), ("LastOnly", "seen"), ("Scratch", "state")]
)
def test_only_the_field_that_the_test_read_is_named(name, field):
    writers = list_writers(check(f"{MODELS}/shared_values.py:{name}", sends=3).trace, "test")
    assert {re.match(r"\w+", part)[0] for parts, *_ in writers for part in parts} == {field}


def test_no_line_is_quoted_that_only_controls_or_ran_after_the_test():
    assert {line.line for line in default_trace("wrong_name").reasons[0].chain} == {9, 29, 33}


def test_a_value_of_a_later_iteration_is_not_quoted():
    trace = check(f"{MODELS}/kept_in_buffer.py", sends=2, property="Integrity").trace
    assert {line.line for line in trace.reasons[0].chain} == {8, 11, 12, 21}


def test_a_header_that_differs_in_an_experiment_gets_no_sentence():
    trace = default_trace("no_merge")
    assert trace.lost_dependency is None and not any("would be the same" in line for line in report_lines(trace))


def test_fewer_destinations_are_named_as_such():
    last = report_lines(check("rst", reading="RST-1b", sends=2).trace)[-2]
    assert last.startswith("After step 2, the state of process 2 would be the same if 1.1 had gone only to 2.")


def test_an_array_is_shown_on_one_line_and_its_module_not_at_all():
    lines = report_lines(check(f"{MODELS}/wrong_axis.py", sends=2).trace)
    assert lines[2].endswith("is true: needed = [0,0,0], s['got'] = [0,0,0]") and "\ufffd" not in "".join(lines)


def test_the_end_of_a_constructor_is_no_line_of_the_chain():
    assert "None" not in [line.text for line in default_trace("short_range").reasons[0].chain]


def test_a_part_is_left_out_if_one_around_it_was_written_later():
    parts = [part for parts, *_ in list_writers(default_trace("unused_replace"), "test") for part in parts]
    assert [part.partition(" = ")[0] for part in parts] == ["pending", "clock[0]", "clock[1]", "clock[2]"]


def test_the_listing_shows_a_result_that_is_not_used():
    notes = [moment.notes for moment in default_trace("unused_replace").listing.calls[-1].moments if moment.line == 17]
    assert notes[0][-1] == "gives S(me=2, clock=(2,0,0), pending=(((0,0,0),3.1))), which is not used"


def test_the_report_ends_with_commands_that_list_the_deciding_step(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    shutil.copy(MODELS / "barrier_bug.py", tmp_path)
    assert run(["check", "barrier_bug.py", "--sends", "2"]) == 12
    title, writing, listing = capsys.readouterr().out.splitlines()[-3:]
    assert (title, listing) == ("to list step 3 line by line:", "  precede trace show run.json --step 3")
    assert (run(writing.split()[1:]), capsys.readouterr().out.splitlines()[-2:]) == (12, [title, listing])
    assert run(listing.split()[1:]) == 0 and 's["delivered"][packet.sender] += 1' in capsys.readouterr().out


def test_the_chain_leads_to_the_line_that_ordered_a_list_in_the_packet():
    (reason,) = trace_of("no_wait").reasons
    assert reason.message == (2, 2) and {(4, 12), (3, 24)} <= set(steps_and_lines(reason.chain))


def test_a_filter_over_the_keys_of_a_buffer_is_the_test_and_nothing_is_said_to_be_forgotten():
    trace = trace_of("hash_dag")
    assert (29, "is true") in [(one.line, one.outcome) for one in trace.reasons[0].conditions]
    assert trace.lost_dependency.kind == "unprotected" and "forg" not in "".join(report_lines(trace))


def test_a_message_that_waits_at_its_sender_has_its_test_and_the_later_change():
    assert report_lines(trace_of("outbox"))[1:11] == [
        "Why 3.2 waits at 3: in step 3, send held it back after this test:",
        '  outbox_bug.py:23: `s["busy"] or not s["outbox"]` is true',
        '    `s["busy"]` is true',
        "This test read these parts of the state:",
        "  busy = True, last written in step 1:",
        '    outbox_bug.py:25: `s["busy"] = True`',
        "    called from outbox_bug.py:13: `return Step(s, self._flush(s))`",
        "The state changed after this test of step 3, which has not run since:",
        "  in step 4, process 3 changed busy from True to False, last written here:",
        '    outbox_bug.py:19: `s["busy"] = False`',
    ]


def test_a_header_that_holds_the_overtaken_message_is_not_called_the_same_as_with_other_destinations(tmp_path):
    source = (MODELS / "no_wait_bug.py").read_text().replace('    load = "broadcast"\n', "")
    source = source.replace("packet.control + [packet.message]", "[packet.message] + packet.control")
    (file := tmp_path / "m.py").write_text(source.replace("out.append(m)", "out += [m] * (packet.to in m.dests)"))
    trace = check(str(file), sends=2, property="CausalOrder").trace
    assert trace.reasons[0].chain and "is the same" not in report_lines(trace)[-1]


def test_any_early_delivery_has_a_chain():
    (reason,) = check(f"{MODELS}/barrier_bug.py", sends=2, property="FifoOrder").trace.reasons
    assert steps_and_lines(reason.chain) == [(2, 14), (2, 11), (1, 13)]


def test_a_model_that_uses_is_gets_its_chain_with_a_duplicate():
    trace = check(f"{MODELS}/twice.py:Twice", duplicate=1, sends=2, property="Integrity").trace
    assert trace.reasons[0].chain and find_false_claims(f"{MODELS}/twice.py:Twice", trace) == []


def unusual(name, property, **options):
    return check(f"{MODELS}/unusual.py:{name}", property=property, **{"sends": 2} | options).trace


def test_of_two_alternatives_with_one_state_the_one_that_was_taken_is_described():
    trace = unusual("EitherOrder", "CausalOrder", processes=2)
    *_, given = [moment.notes for moment in trace.listing.calls[-1].moments if moment.line == 25]
    assert given[-1] == "out = [{}.{}, {}.{}]".format(*(n for message, _ in trace.steps[-1].delivered for n in message))


def test_a_test_after_the_yield_of_the_step_is_no_reason():
    trace = unusual("MayPostpone", "Delivery", sends=1)
    assert trace.reasons[0].conditions == ()


def test_a_nested_function_assigns_a_nonlocal_variable():
    ((parts, *_),) = list_writers(unusual("CountsGaps", "CausalOrder"), "test")
    assert parts == ("seen[0] = 0", "seen[1] = 0", "seen[2] = 0")


def test_a_state_with_names_and_numbers_as_keys_is_listed():
    assigned = {one.part for call in unusual("MixedKeys", "Delivery").listing.calls for one in call.assigned}
    assert assigned == {"", "count", "state[0]"}


def test_a_failure_of_the_explanation_keeps_the_verdict_and_is_reported(monkeypatch, tmp_path):
    monkeypatch.setattr("precede.checker.core.explanation.reasons.build_listing", lambda *_: 1 / 0)
    trace = unusual("CountsGaps", "CausalOrder")
    assert (trace.violation.property, trace.reasons) == ("CausalOrder", ())
    line = "The verdict stands, but its explanation failed: ZeroDivisionError: division by zero"
    assert report_lines(trace).count(line) == 1
    write_trace(trace, tmp_path / "run.json")
    assert report_lines(read_trace(tmp_path / "run.json")).count(line) == 1


def test_numbers_that_begin_anew_after_a_restart_are_pointed_out():
    trace = check("rst", sends=2, crash=1, restart=1, property="CausalOrder").trace
    assert "count from 1 again after step 3" in report_lines(trace)[-1]


STORES = """
import copy, heapq
from precede.models import Model, Packet, Step
class Box:
    def __init__(self):
        self.n = 0
def bump(row):
    row[0] += 1
class M(Model):
    load = "broadcast"
    def start(self, me, processes):
        return {{"a": [[0], [0]], "b": {{1: 0, 2: 0}}, "c": Box(), "other": 0}}
    def send(self, s, message):
        header = copy.deepcopy({read})
        {statement}
        s["other"] += 1
        return Step(s, [Packet(message.sender, d, message, header) for d in message.dests])
    def receive(self, s, packet):
        if packet.control != "never":
            return Step(s, delivered=[packet.message])
"""


@pytest.mark.parametrize(
    ("statement", "read", "line"),
    [
        ('row = s["a"][1]; row[0] = 5', 's["a"]', 15),
        ('bump(s["a"][0])', 's["a"][0][0]', 8),
        ('heapq.heappush(s["a"][0], 3)', 's["a"]', 15),
        ('s["b"].update({1: 0})', 's["b"][1]', 15),
        ('s["b"].pop(2, None)', 's["b"].get(2)', 15),
        ('del s["a"][:1]', 'len(s["a"])', 15),
        ('s["c"].n, s["b"][1] = 4, 4', 's["c"]', 15),
        ('s = {**s, "b": {}}', 's["b"]', 15),
        ('s = copy.deepcopy(s); s["b"][1] |= 2', 's["b"]', 15),
    ],
)
def test_each_way_to_change_a_state_is_followed_into_the_next_step(tmp_path, statement, read, line):
    (file := tmp_path / "m.py").write_text(STORES.format(statement=statement, read=read))
    trace = check(str(file), processes=2, sends=2, property="CausalOrder", engine="states").trace
    chain = steps_and_lines(trace.reasons[0].chain)
    assert (1, line) in chain and all(number != 16 for _, number in chain)


def test_the_listing_has_the_lines_of_each_call_and_what_they_assigned():
    (file,), calls = trace_of("barrier").listing
    start, _, _, first, _, receipt = calls
    assert file == ("barrier_bug.py", (MODELS / "barrier_bug.py").read_text())
    assert [(one.part, one.line) for one in start.assigned] == [("delivered", 8), ("barrier", 8)]
    assigned = [(one.part, one.line, one.packet) for one in first.assigned]
    assert assigned == [("delivered[1]", 12, None), ("barrier", 13, None), ("", 11, 1), ("", 11, 2)]
    assert [(one.line, one.outcomes) for one in receipt.lines] == [(17, (True,)), (18, ()), (19, ()), (20, ())]


def test_an_immutable_state_is_assigned_only_where_a_part_is_computed():
    files, calls = add_listing(read_trace(FOLDER / "RST-1b.json")).listing
    source = dict(files)["rst.py"].splitlines()
    send = next(call for call in calls if call.method == "send")
    assert [(one.part, source[one.line - 1][-2:]) for one in send.assigned if one.packet is None] == [("SENT", "s2")]


def test_a_stored_trace_keeps_its_chain_and_listing(tmp_path):
    write_trace(trace := trace_of("outbox"), tmp_path / "t.json")
    stored = read_trace(tmp_path / "t.json")
    assert (stored.reasons, stored.listing) == (trace.reasons, trace.listing)


@pytest.mark.parametrize(("field", "value"), [("step", 99), ("lines", [{"file": "", "line": 1, "outcomes": [1]}])])
def test_a_malformed_listing_is_refused(tmp_path, field, value):
    write_trace(trace_of("outbox"), file := tmp_path / "t.json")
    document = json.loads(file.read_text())
    document["listing"]["calls"][0][field] = value
    file.write_text(json.dumps(document))
    with pytest.raises(EnvironmentProblem, match=re.escape(f"listing.calls[0].{field}")):
        read_trace(file)
