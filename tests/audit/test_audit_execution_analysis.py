"""The analysis of one execution, on small tables of events: its verdict, problems, notes, examples and evidence."""

import re
from collections import Counter
from unittest import mock

import pyarrow as pa
import pytest

from precede.checker.audit.handlers.handler_order import OrderRules
from precede.checker.audit.order import execution_analysis
from precede.checker.audit.order.evidence import CAUSES, UNKNOWN_CAUSE, Evidence, hides_pairs
from precede.checker.audit.tables import BROKEN, DELIVER, EVENTS, IGNORED, KIND_NAMES, OTHER, RECEIVE, SEND, UNCLEAR
from tests.common.oracles.audit_reference import Reference, random_run

KINDS = {name: kind for kind, name in enumerate(KIND_NAMES)} | {"broken": BROKEN, "noise": IGNORED, "unclear": UNCLEAR}
KEY = {"key": "k"}
SENDS = "s send a key=k time=1; s send b key=k time=2; "
SPAN_SENDS = "s SEND a key=k; s SEND b key=k; "
POLLS = "c DELIVER b time=5; c DELIVER a time=6 request_start=3 earliest_tick=3 earliest_time=3 latest_end=4"


def parse_event(line, text):
    """Convert "process kind message [column=value ...]" to a row. A kind in capitals makes it a span."""
    process, kind, message, *pairs = text.split()
    row = {"process": process, "kind": KINDS[kind.lower()], "message": message.strip("-") or None}
    for name, value in (pair.split("=") for pair in pairs):
        if name == "to":
            row["destinations"] = value.split(",")
        elif name == "failed":
            row[name] = value == "yes"
        else:
            row[name] = value.replace("_", " ") if EVENTS.field(name).type == pa.string() else float(value)
    if kind.isupper():
        tick = row.setdefault("time", line)
        row = {"sequence": line, "request": line, "tick": tick, "request_start": tick, "settled": tick} | row
    return row | {"file": 0, "line": line}


def analyse(text, **rules):
    """Analyse events that are separated by semicolons."""
    rows = [parse_event(line, event) for line, event in enumerate(text.split(";"), 1)]
    # As on a command line, a word is equal to the constant in the code, but another object.
    rules = {name: value.encode().decode() if isinstance(value, str) else value for name, value in rules.items()}
    return execution_analysis.analyse_execution("x", pa.Table.from_pylist(rows, EVENTS), rules=OrderRules(**rules))


def list_problems(analysis):
    return [f"{problem.line} {problem.code}: {problem.text}" for problem in analysis.problems]


def name_copy(analysis, copy):
    execution, paired = analysis.execution, analysis.paired
    return execution.message_name(int(paired.message_of[copy])), execution.process_name(int(paired.to[copy]))


@pytest.mark.every_change
@pytest.mark.parametrize(("columns", "rules"), [("", {}), ("time=1 end=1", {}), ("key=k", KEY)])
def test_early_deliveries_and_verdicts_are_as_defined_with_and_without_handlers(columns, rules):
    verdicts = set()
    for seed in range(24):
        run = random_run(seed, processes=3, messages=3 + seed % 5, lost=0.2)
        run = [(f"P{p}", kind, m, to and [f"P{q}" for q in to]) for p, kind, m, to in run]
        lines = (f"{p} {kind} {m or '-'} {'to=' + ','.join(to) if to else ''} {columns}" for p, kind, m, to in run)
        found, reference = analyse(";".join(lines), **rules), Reference(run)
        early, fifo = reference.early(), reference.early_in_channel()
        copies = [name_copy(found, copy) for copy in found.early]
        assert sorted(copies) == sorted(early) and {name_copy(found, copy) for copy in found.early_fifo} == fifo
        awaited = [max(reference.delivery.get((m, p), -1) for m in reference.late(x, p)) for x, p in copies]
        assert found.check.early.event.tolist() == [reference.delivery[copy] for copy in copies]
        assert found.check.early.other.tolist() == awaited and found.overtook_undelivered == awaited.count(-1)
        for copy, other, m in zip(copies, awaited, found.check.early.message.tolist(), strict=True):
            if other >= 0:
                assert found.execution.message_name(m) == run[other][2]
            else:
                assert found.execution.message_name(m) in reference.late(*copy) if columns else m == -1
        if not columns:
            ranks = found.order.rank[found.check.early.event].tolist()
            assert ranks == sorted(ranks)
        verdict = "none" if fifo else "fifo" if early else "synchronous" if reference.is_synchronous() else "causal"
        assert (found.verdict, found.problems, found.notes) == (verdict, [], [])
        assert found.check.pairs == reference.ordered_pairs()
        for pair, allowed in ((found.causal_pair, early), (found.fifo_pair, fifo)):
            assert name_copy(found, pair.early) in allowed if allowed else pair is None
        verdicts.add(verdict)
    assert verdicts >= {"none", "causal", "synchronous"}


@pytest.mark.parametrize("columns", ["", "time=1 end=1"])
def test_a_delivery_that_overtakes_only_lost_messages_is_early_and_counted_apart(columns):
    sends = "s send a to=c,d,e; s send b to=c; s send f to=c,d,e,g"
    deliveries = "c deliver f", "c deliver b", "d deliver f", "e deliver f", "g deliver f"
    found = analyse(";".join([sends, *(f"{delivery} {columns}" for delivery in deliveries)]))
    awaited = dict(zip(found.check.early.event.tolist(), found.check.early.other.tolist(), strict=True))
    assert (awaited, found.overtook_undelivered) == ({3: 4, 4: -1, 5: -1, 6: -1}, 3)
    assert (found.verdict, len(found.early_fifo)) == ("none", 4)


def test_a_lost_message_is_overtaken_also_if_it_is_the_first_event_or_comes_from_another_sender():
    found = analyse("s send a to=c; s send x to=p; p deliver x; p send b to=c; c deliver b")
    assert (found.verdict, found.overtook_undelivered, found.why_no_pairs) == ("fifo", 1, None)
    assert [column.tolist() for column in found.check.early] == [[4], [-1], [-1]]


def test_the_overtaken_delivery_may_be_the_first_line_of_the_log():
    found = analyse(f"job-1 deliver a time=9; {SENDS} job-2 deliver b time=3", **KEY)
    assert (found.check.early.other.tolist(), found.overtook_undelivered) == ([0], 0)


def test_the_example_for_handlers_violates_fifo_or_has_the_shortest_chain(monkeypatch):
    def describe(text):
        found = analyse(text, **KEY)
        pair, name = found.causal_pair, found.execution.message_name
        chain = "".join(map(name, pair.chain))
        return found.verdict, name_copy(found, pair.early), name(pair.late), chain, pair.exact, pair.deliveries

    log = "s send a key=k; s send x; p deliver x; p send b key=k; p send y; q deliver y; q send d key=k; "
    log += "c deliver d; c deliver a; e deliver b; e deliver a"
    assert describe(log) == ("fifo", ("b", "e"), "a", "x", False, (9, 10))
    more = "; s send f key=k; g deliver f; g deliver a; h deliver f; h deliver a"
    assert describe(log + more) == ("none", ("f", "g"), "a", "", True, (12, 13))
    monkeypatch.setattr(execution_analysis, "MAX_EXAMPLES", 1)
    assert describe(log) == ("fifo", ("d", "c"), "a", "xy", False, (7, 8))


def test_an_early_delivery_for_a_second_group_belongs_to_the_one_copy_at_its_process():
    log = "s send a; s send b; d deliver b; c other -; e deliver b; c deliver a group=g; c deliver b group=g; "
    found = analyse(log + "c deliver b group=h; c deliver a group=h; f deliver b")
    assert [name_copy(found, copy) for copy in found.early] == [("b", "c")]


def assert_problem(log, problem, **rules):
    """The log has exactly this problem. With a renamed copy of the log, a second one is counted even if not listed."""
    found, code = analyse(log, **rules), problem.split()[1][:-1]
    assert (list_problems(found), +found.problem_counts) == ([problem], {code: 1})
    renamed = re.sub(r"(^|; )(\S+ \w+ )(\w?)", lambda m: f"{m[1]}x{m[2]}{m[3] * 2}", log)
    package = execution_analysis.__package__
    with mock.patch(f"{package}.analysis.MAX_LISTED", 1):
        twice = analyse(log + "; " + re.sub("(key|to)=", r"\1=x", renamed), **rules)
    assert (len(twice.problems), +twice.problem_counts) == (1, {code: 2})


def judge(log, **rules):
    """Return whether the log has a violation, and its problems. All other findings must agree with these."""
    found = analyse(log, **rules)
    assert +found.problem_counts == Counter(problem.code for problem in found.problems)
    assert (found.verdict in ("race", "fifo", "none")) == found.is_violated
    assert found.overtook_undelivered == 0 and len(found.check.early.event) == len(found.early)
    return found.is_violated, list_problems(found)


HOLDS, VIOLATED = (False, []), (True, [])


class TestLines:
    def test_a_broken_line_is_a_problem_and_one_without_an_event_is_not(self):
        assert_problem("c broken - text=bad", "1 broken-line: bad")
        assert_problem("c noise -; c broken - text=bad word=bad-clock; s send a", "2 bad-clock: bad")

    def test_a_line_without_a_kind_is_a_problem_if_it_names_a_sent_message(self):
        text = "no-kind: the line names a message, but has no kind"
        assert_problem("s send a; c unclear a; c unclear b; c unclear a word=saw", f"2 {text}")
        log = "s send a; c other - text=about_a; c other - text=received_a; c other - text=received_b"
        assert judge(log) == (False, [f"3 {text}"])

    def test_names_of_processes_that_differ_only_in_case_are_a_problem(self):
        for first, second in (("mail", "Mail"), ("Mail", "mail")):
            log = f"s send a; {first} deliver a; t other -; {second} other -; u other -"
            assert_problem(log, f"4 two-spellings: {second} and {first} were taken as two processes")

    def test_a_message_needs_exactly_one_send(self):
        assert_problem("s other -; s send a; t send a", "3 sent-twice: message a is sent again (first in line 2)")
        assert_problem("s send a; c deliver b", "2 never-sent: message b is delivered or received, and never sent")

    def test_a_message_may_arrive_only_at_its_destinations_and_only_once(self):
        text = "2 not-addressed: message a is delivered at c, to which it is not addressed"
        assert_problem("s send a to=d key=k; c deliver a; d deliver a", text, **KEY)
        log = SENDS + "c receive a; c deliver a; c receive b; c receive b"
        assert_problem(log, "6 received-twice: message b arrives again at c")


class TestAttempts:
    def test_a_predecessor_that_always_fails_leaves_the_answer_open(self):
        text = "4 never-handled: b is handled, but the earlier a never is"
        assert_problem(SENDS + "c deliver a failed=yes; c deliver b", text)

    def test_it_is_a_problem_if_each_of_several_deliveries_fails_or_lacks_the_key(self):
        expected = False, ["3 none-compared: each delivery failed or lacks the key"]
        assert judge(SENDS + "c deliver a failed=yes; c deliver b failed=yes") == expected
        assert judge("s send a key=k; s send b; c deliver a failed=yes; c deliver b", **KEY) == expected
        many = ";".join(f"s send m{n}; c deliver m{n} failed=yes" for n in range(260))
        assert +analyse(many).problem_counts == {"none-compared": 1}

    def test_no_delivery_a_single_failure_or_failures_beside_a_success_are_no_problem(self):
        assert judge("s send a key=k", **KEY) == judge("s send a; c deliver a failed=yes") == HOLDS
        assert judge(SENDS + "c deliver a failed=yes; c deliver b failed=yes; d deliver a") == HOLDS

    def test_the_chosen_attempt_decides(self):
        log = SENDS + "c deliver a; c deliver b; c deliver a"
        assert (judge(log, attempt="first"), judge(log, attempt="last")) == (HOLDS, VIOLATED)

    def test_a_second_success_that_is_out_of_order_is_a_problem_unless_the_first_is_too(self):
        text = "4 delivered-twice: b is not in order with the last delivery of a"
        assert_problem(SENDS + "c deliver a; c deliver b; c deliver a", text)
        assert judge(SENDS + "c deliver b; c deliver a; c deliver a") == VIOLATED

    def test_a_second_success_that_overlaps_is_a_problem_only_in_a_check_of_keys(self):
        log = SENDS + "c deliver a time=3 end=4; c deliver b time=5 end=8; c deliver a time=6 end=7"
        assert_problem(log, "5 delivered-twice: a is not in order with the last delivery of b", **KEY)
        assert judge(SENDS + "c deliver a time=3 end=4; c deliver a time=5 end=9; c deliver b time=6 end=7") == HOLDS


class TestKeysAndReplicas:
    def test_overlapping_handlers_are_a_problem_without_keys_and_a_race_in_a_check_of_keys(self):
        handlers = "c deliver a time=3 end=9; c deliver b time=4 end=5"
        text = "4 overlap: the handler of b ends before that of the earlier a"
        assert_problem("s send a; s send b; " + handlers, text)
        assert (judge(SENDS + handlers), analyse(SENDS + handlers, **KEY).verdict) == (HOLDS, "race")

    @pytest.mark.parametrize(("first", "second"), [("time=3", ""), ("", "time=3"), ("", "")])
    def test_replicas_have_no_order_unless_both_have_times(self, first, second):
        log = f"{SENDS}job-1 deliver a {first}; job-2 deliver b {second}"
        assert_problem(log, "4 no-times: b and a are handled by different replicas", **KEY)

    def test_replicas_have_no_order_within_the_error_of_their_clocks(self):
        text = "4 clock-skew: b and a are handled by replicas whose clocks differ by 0.5 s or more"
        assert_problem(SENDS + "job-1 deliver a time=0.5; job-2 deliver b time=9", text, **KEY)
        log = SENDS + "job-1 deliver a time=3; job-2 deliver b time=4"
        assert_problem(log, "4 within-skew: b and a are too close", skew=2, **KEY)

    def test_unrelated_messages_of_a_key_that_are_handled_against_their_send_times_are_a_problem(self):
        log = "s send a key=k time=1; t send b key=k time=31; c deliver b time=40; c deliver a time=41"
        text = "4 reversed-by-time: key k: a is handled after b, although s sent it 30.0 s before t sent b"
        assert_problem(log, text, **KEY)

    def test_a_message_with_two_keys_is_a_problem(self):
        text = "2 two-keys: a is delivered with the key j, but also has the key k"
        assert_problem("s send a key=k; c deliver a key=j", text, **KEY)

    def test_disorder_between_keys_that_differ_in_case_is_a_problem(self):
        text = "3 key-spellings: b and a are not in order; their keys differ in case"
        for deliveries in ("c deliver b; c deliver a", "job-1 deliver b time=3; job-2 deliver a time=9"):
            assert_problem("s send a key=k; s send b key=K; " + deliveries, text, **KEY)

    def test_only_disorder_within_one_spelling_of_a_key_is_a_violation(self):
        log = "s send a key=K; s send b key=k; s send d key=K; c deliver d; c deliver a; c deliver b"
        assert_problem(log, "4 key-spellings: d and b are not in order; their keys differ in case", **KEY)
        assert judge(SENDS + "s send d key=K; c deliver b; c deliver a; c deliver d", **KEY) == VIOLATED


BACKWARDS = "time-order: the time of c goes backwards; by the times, causal order"
EQUAL = "equal-times: another event of its process has the same time"
NO_ROW_ORDER = {"has_row_order": False}


class TestTimes:
    def test_an_event_of_a_message_needs_a_time_if_times_give_the_order(self):
        text = "1 time-order: an event without a time; it stays behind the line before it"
        assert_problem("s send a; s send b time=1; s other -", text, order="time")

    def test_a_violation_that_only_the_lines_or_only_the_times_show_is_a_problem(self):
        log = "s send a time=9; s send b time=9; s other - time=0; c deliver b time=4; c send e; c deliver a time=3.5"
        assert judge(log + "; c send d time=3") == (False, [f"6 {BACKWARDS} holds"])
        assert judge(SENDS + "c deliver a time=4; c deliver b time=3") == (False, [f"4 {BACKWARDS} is violated"])

    def test_times_that_go_backwards_are_no_problem_if_they_give_the_same_verdict(self):
        assert judge(SENDS + "c deliver b time=5; c deliver a time=6; c send d time=3") == VIOLATED
        assert judge(SENDS + "c deliver a time=5; c deliver b time=6; c send d time=3") == HOLDS

    def test_the_lines_decide_on_request_between_equal_times_and_if_the_times_have_a_cycle(self):
        assert judge(SENDS + "c deliver b time=4; c deliver a time=3", order="lines") == VIOLATED
        assert judge(SENDS + "c deliver b time=3; c deliver a time=3") == VIOLATED
        assert judge(SENDS + "c deliver b time=5; c deliver a time=6; c send d time=7; s deliver d time=0") == VIOLATED

    def test_in_rows_without_an_order_equal_times_leave_the_answer_open(self):
        for deliveries in ("c deliver b time=3; c deliver a time=3", "c deliver a time=3; c deliver b time=3"):
            assert judge(SENDS + deliveries, **NO_ROW_ORDER) == (False, [f"4 {EQUAL}"])

    def test_a_violation_stands_if_equal_times_do_not_decide_it(self):
        log = SENDS + "c deliver b time=3; c deliver a time=4; c send d time=4"
        assert judge(log, **NO_ROW_ORDER) == (True, [f"5 {EQUAL}"])
        log = SENDS + "c deliver b time=2; c other - time=2; c deliver a time=4; c send d time=3"
        assert judge(log, **NO_ROW_ORDER) == VIOLATED

    def test_equal_times_are_listed_once_and_all_counted(self):
        found = analyse("s send a time=1; s send b time=1; s send d time=1", **NO_ROW_ORDER)
        assert (list_problems(found), found.problem_counts["equal-times"]) == ([f"2 {EQUAL}"], 2)


OPEN_OVERLAP = "s SEND a; s SEND b; c DELIVER a latest_end=9; c DELIVER b end=5"


class TestReadingsOfSpans:
    def test_spans_with_equal_times_have_no_order(self):
        text = "3 concurrent: b is handled before a, which may be the earlier one"
        assert_problem(SPAN_SENDS + "c DELIVER b time=5; c DELIVER a time=5", text, **KEY)

    def test_a_violation_that_only_polls_would_have_is_a_problem(self):
        text = "3 two-readings: b comes before a if the receive spans are polls, but not if they are handlers"
        assert_problem(SPAN_SENDS + POLLS, text)

    def test_a_violation_stands_if_both_readings_have_it(self):
        log = SPAN_SENDS + "c DELIVER b time=3; c DELIVER a time=6 earliest_tick=5 earliest_time=5 latest_end=6"
        assert judge(log) == VIOLATED

    def test_a_handler_that_may_still_run_is_a_problem_in_a_check_of_keys(self):
        log = SPAN_SENDS + "c DELIVER a latest_end=9; c DELIVER b end=5"
        assert_problem(log, "4 two-readings: b may be handled before or during a", **KEY)

    def test_a_handler_that_may_end_after_a_later_one_is_a_problem(self):
        text = "4 two-readings: the handler of b ends before that of the earlier a"
        assert_problem(OPEN_OVERLAP, text)
        assert judge(OPEN_OVERLAP) == (False, [text])

    @pytest.mark.parametrize("code", ["overlap", "concurrent", "within-skew", "clock-skew"])
    def test_each_kind_of_undecided_pair_in_the_worst_reading_is_counted(self, code):
        analysis, worst = execution_analysis.Analysis("x"), execution_analysis.Analysis("x")
        worst.problem_counts[code] = 2
        execution_analysis.report_undecided_reading(analysis, worst)
        assert analysis.problem_counts == {"two-readings": 2}

    def test_a_possible_overlap_is_not_reported_beside_a_violation_or_another_problem(self):
        assert judge(OPEN_OVERLAP + "; d DELIVER b; d DELIVER a") == VIOLATED
        assert judge(OPEN_OVERLAP + "; c broken - text=bad") == (False, ["5 broken-line: bad"])

    def test_the_keys_of_findings_that_depend_on_a_reading_are_listed_only_for_a_check_of_keys(self):
        assert analyse(SPAN_SENDS + POLLS, **KEY).uncertain_keys == ["k"]
        assert analyse(SPAN_SENDS + POLLS).uncertain_keys == []


REVERSED_SPANS = SPAN_SENDS + "c DELIVER b; c DELIVER a"
MIXED = "spans-and-lines: c has both spans and lines"
BOTH_MIXED = [f"5 {MIXED}", "6 spans-and-lines: s has both spans and lines"]


class TestSpansAndLines:
    def test_a_mixed_process_is_a_problem_if_a_message_has_both_or_keys_are_checked(self):
        assert_problem("s SEND a; c deliver a; c SEND b", f"2 {MIXED}")
        assert judge("s SEND a key=k; c DELIVER a; c other -; c send b; c send d", **KEY) == (False, [f"4 {MIXED}"])

    def test_local_events_make_no_process_mixed(self):
        assert judge("s SEND a key=k; c deliver a; s other a word=log", **KEY) == HOLDS

    def test_a_mixed_process_is_no_problem_if_causality_does_not_pass_there_and_back(self):
        assert judge("s SEND a; c DELIVER a; c send b; d deliver b") == judge("s SEND a; s send b") == HOLDS
        assert judge("s SEND a; t send b; c DELIVER a; c deliver b") == HOLDS

    def test_a_process_that_delivers_both_kinds_and_sends_is_a_problem(self):
        assert judge("s SEND a; t send b; c DELIVER a; c deliver b; c send d") == (False, [f"4 {MIXED}"])

    def test_a_violation_at_mixed_processes_stands_only_with_keys_or_handlers(self):
        lines = "; c send d; s deliver d"
        assert judge(REVERSED_SPANS + lines) == (False, BOTH_MIXED)
        assert judge(REVERSED_SPANS + lines, **KEY) == judge(f"{REVERSED_SPANS} end=4{lines}") == (True, BOTH_MIXED)

    def test_no_violation_stands_if_a_message_has_spans_and_lines(self):
        assert judge(REVERSED_SPANS + "; c send d; s deliver d; e deliver a", **KEY) == (False, BOTH_MIXED)

    def test_a_span_and_a_line_that_overlap_are_no_race(self):
        log = "s SEND a key=k; t send b key=k; c DELIVER a end=9; c deliver b time=4 end=5"
        assert judge(log, **KEY) == (False, [f"4 {MIXED}"])
        log = "c SEND a key=k; c send b key=k time=2; job-1 deliver b time=3 end=9; job-2 DELIVER a end=5"
        assert judge(log, **KEY) == (False, [f"2 {MIXED}"])

    def test_two_spans_that_overlap_are_a_race_even_at_a_mixed_process(self):
        assert judge(SPAN_SENDS + "c DELIVER a end=9; c DELIVER b end=5; c send d", **KEY) == (True, [f"5 {MIXED}"])


def order_lines(column, values, order=None):
    """Return the lines, in the order of the analysis, of local events that have these values; "-" stands for none."""
    log = ";".join(f"p other - {column}={value}" if value != "-" else "p other -" for value in values.split())
    return "".join(map(str, analyse(log, order=order).execution.line))


class TestOrderOfEvents:
    def test_a_log_with_the_newest_event_first_is_reversed(self):
        logs = "3 2 2 1", "2 2 1", "2 1 1", "2 1"
        assert [order_lines("time", times) for times in logs] == ["4321", "321", "321", "21"]

    def test_the_lines_keep_their_order_on_request_or_if_not_all_times_fall(self):
        assert order_lines("time", "3 1 1.5") == order_lines("time", "3 - 1") == "123"
        assert order_lines("time", "3 2 1", "lines") == "123"

    def test_times_give_the_order_on_request_and_lines_break_ties(self):
        logs = "2 2 2", "1 1 0 2", "- 3 - -5"
        assert [order_lines("time", times, "time") for times in logs] == ["123", "3124", "1423"]

    def test_handlers_are_ordered_by_their_start_unless_the_lines_are_trusted(self):
        assert [order_lines("end=9 time", "3 1 2", order) for order in (None, "lines")] == ["231", "123"]

    def test_spans_come_in_their_own_sequence_and_before_lines(self):
        assert [order_lines("sequence", values) for values in ("2 0 1", "2 1 0", "- 0 1")] == ["231", "321", "231"]


def test_an_unclear_event_is_local_and_a_line_without_an_event_is_dropped():
    execution = analyse("s send a; c noise -; c unclear a word=saw; c other -; c broken - text=bad").execution
    columns = execution.line, execution.kind, execution.message
    assert [column.tolist() for column in columns] == [[1, 3, 4], [SEND, OTHER, OTHER], [0, -1, -1]]
    assert analyse("c unclear a word=saw").execution.kind.tolist() == [OTHER]


@pytest.mark.parametrize("size", [2, 5, 6])
def test_a_cycle_names_at_most_five_deliveries_and_counts_the_events_that_it_blocks(size):
    ring = "; ".join(f"P{i} deliver m{i}; P{i} send m{(i + 1) % size}" for i in range(size))
    (problem,) = analyse(f"s send a; s send b; c deliver a; {ring}").problems
    named = re.findall(r"m(\d) at P\1 \(line (\d+)\)", problem.text)
    assert len(set(named)) == min(size, 5) and all(int(line) == 4 + 2 * int(i) for i, line in named)
    assert (problem.code, problem.line) == ("cycle", int(named[0][1]))
    assert f"){', ...' * (size > 5)} wait for each other's sends: {2 * size} events on or behind" in problem.text


def test_a_cycle_that_the_times_resolve_also_is_a_problem_of_time_order():
    found = analyse("c deliver b time=4; c send a time=1; q deliver a time=2; q send b time=3")
    assert found.problems[0].code == "cycle" and list_problems(found)[1:] == [f"2 {BACKWARDS} holds"]


def test_a_log_that_is_too_large_is_incomplete(monkeypatch):
    monkeypatch.setattr(execution_analysis, "MAX_PROCESSES", 2)
    assert [analyse(log).verdict for log in ("s send a", "s send a; c deliver a")] == ["synchronous"] * 2
    found = analyse("s send a; c deliver a; d deliver a")
    assert list_problems(found) == ["1 too-large: 3 processes, of which at most 2 can be checked"]
    monkeypatch.setattr(execution_analysis, "find_early_deliveries", lambda *_: None)
    other = analyse("s send a; c deliver a")
    assert list_problems(other) == ["1 too-large: too many messages are in transit at once to be checked"]
    assert found.verdict == other.verdict == "incomplete"


def test_a_note_counts_the_sends_that_were_taken_as_retries():
    found = analyse(SENDS + "s other -; s send a; s send a; s send b; c deliver a")
    assert found.notes == ["sends that repeat an id were taken as retries: 3"]


ARRIVALS = "s send a; c receive a; c receive a; c receive a; c deliver a"


def test_a_note_counts_the_repeated_arrivals():
    notes = ["repeated arrivals, which do not change the order of deliveries: 2"]
    assert analyse(ARRIVALS + "; c deliver z").notes == analyse(ARRIVALS, **KEY).notes == notes


def test_a_note_counts_the_attempts_that_were_set_aside():
    for attempt, which in (("successful", "first successful"), ("last", "last")):
        notes = analyse(ARRIVALS + "; c deliver a", attempt=attempt).notes
        assert notes == [f"the {which} attempt of each message counts; other attempts: 1"]


def test_attempts_that_do_not_count_become_local_events_and_so_do_receipts_without_one_that_counts():
    lines, kinds = [], []
    for m in range(5):
        lines.append(f"s send m{m} key=k{m}")
        kinds.append(SEND)
        for replica in range(3):
            counts = replica == m % 3
            lines += [f"job-{replica} receive m{m}", f"job-{replica} deliver m{m} failed=yes"]
            lines += [f"job-{replica} deliver m{m}"] * counts
            kinds += [RECEIVE, OTHER, DELIVER] if counts else [OTHER, OTHER]
    found = analyse(";".join([*lines, "c deliver z"]), **KEY)
    assert found.execution.kind.tolist() == [*kinds, DELIVER] and +found.problem_counts == {"never-sent": 1}


def test_without_a_key_option_the_keys_of_the_log_are_checked_on_the_side():
    log = SENDS + "t send d key=k; job-1 deliver a time=3; job-1 deliver b time=4; job-2 deliver a time=5; "
    log += "job-2 deliver d time=6"
    for attempt, early in (("first", []), ("successful", []), ("last", [4])):
        check = analyse(log, attempt=attempt).key_check
        assert (check.pairs, check.early.event.tolist(), check.not_compared["unordered"]) == (1, early, 2)
    assert analyse(log, **KEY).key_check is None and analyse("s send a; c deliver a").key_check is None


CLOCKS = ['p {} clock={{"p":1}}', 'p {} clock={{"p":2}}', 'q {} clock={{"p":2,"q":1}}', 'q {} clock={{"p":2,"q":2}}']


@pytest.mark.parametrize(
    ("form", "verdict", "codes", "notes"),
    [
        ("other - text={0}", "synchronous", ["nothing-new"], []),
        ("other - text={0}_{1}", "none", [], ["message ids were taken from the texts of the events"]),
        ("{0} {1} text={0}_{1}", "none", [], []),
    ],
)
def test_only_ids_show_that_a_receipt_without_news_was_overtaken(form, verdict, codes, notes):
    events = [("send", "m1"), ("send", "m2"), ("deliver", "m2"), ("deliver", "m1")]
    found = analyse(";".join(line.format(form.format(*event)) for line, event in zip(CLOCKS, events, strict=True)))
    assert (found.verdict, [problem.code for problem in found.problems], found.notes) == (verdict, codes, notes)
    assert found.by_clocks == bool(codes)


def test_texts_give_no_ids_if_a_clock_learns_something_without_a_receipt():
    log = 'p other - text=send_m1 clock={"p":1}; q other - text=deliver_m1 clock={"p":1,"q":1}; '
    found = analyse(log + 'q other - text=work clock={"p":1,"q":2}; p other - text=rest clock={"p":2,"q":2}')
    assert (found.by_clocks, found.notes) == (True, [])


def test_with_ids_the_other_faults_of_clocks_are_still_reported():
    found = analyse('p send a clock={"p":1}; q deliver a clock={"p":1,"q":1,"r":1}; q other - clock=?')
    assert +found.problem_counts == {"bad-clock": 1, "unknown-process": 1}


def test_a_violation_that_only_clocks_show_means_that_they_disagree():
    clocks = ['p "p":1', 'p "p":2', 'q "p":2,"q":1', 'q "q":2', 'r "q":2,"r":1', 'r "p":1,"q":2,"r":2']
    clocks += ['r "p":1,"q":2,"r":3', 't "r":3,"t":1', 't "q":2,"r":3,"t":2']  # a later violation
    found = analyse(";".join("{} other - clock={{{}}}".format(*clock.split()) for clock in clocks))
    assert "5 clocks-disagree: the clock knows less than an earlier one here" in list_problems(found)
    assert not found.is_violated


def many_senders(count):
    return ";".join(f"P{n} send m{n}; c deliver m{n}" for n in range(count))


def clocked_fan_out(count):
    pair = 's send m{0} clock={{"s":{0}}}; P{0} deliver m{0} clock={{"s":{0},"P{0}":1}}'
    return ";".join(pair.format(n + 1) for n in range(count))


DELIVERIES = "c deliver a; c deliver b; c deliver d"


@pytest.mark.parametrize(
    ("log", "rules", "cause"),
    [
        ("s send a", {}, None),
        (SENDS + "c deliver a; c deliver b", {}, None),
        ("s send a to=c; s send b to=c; c deliver b", {}, None),
        ("s send a key=1; s send b key=2; s send d; e deliver a; " + DELIVERIES, KEY, "distinct-keys"),
        ("s send a key=1; s send b key=2; c deliver a; c deliver b", KEY, "distinct-keys"),
        ("s send a key=1; s send b; s send d; " + DELIVERIES, KEY, "keyless"),
        ("s send a key=1; s send b; t send d key=1; " + DELIVERIES, KEY, "keyless"),
        ("s send a key=1; s send b key=2; t send d key=1; " + DELIVERIES, KEY, "unordered-keys"),
        (SENDS + "left deliver a; right deliver b", KEY, "processes"),
        (SENDS + "job-1 deliver a; job-2 deliver b", {}, "replicas"),
        (SENDS + "c deliver a; c deliver b failed=yes", KEY, "failed"),
        (SENDS + "c deliver a; c deliver b failed=yes", {}, "failed"),
        ("s send a batch=1; s send b batch=1; c deliver a; c deliver b", {}, "batches"),
        ("s send a; c deliver a; c other - word=unmatched_consumer", {}, "unmatched"),
        ("s send a; s send b; c deliver a", {}, "undelivered"),
        ("s send a; c deliver a failed=yes", {}, "undelivered"),
        ("s send a to=c,d; c deliver a", {}, "undelivered"),
        ("s send a; s deliver a; t send b; t deliver b", {}, "local"),
        ("s send a; s deliver a; t send b; s deliver b", {}, "unrelated"),
        ("s send a key=1; c deliver a", KEY, "unrelated"),
        (many_senders(20), {}, "unrelated"),
        (many_senders(21), {}, "many-senders"),
        (SENDS + "left deliver a; right deliver b", {}, "different-consumers"),
        (clocked_fan_out(20), {}, "clocked-exchange"),
        (clocked_fan_out(21), {}, "different-consumers"),
        (re.sub(r"(send|deliver) m\d", "other -", clocked_fan_out(2)), {}, "clocked-exchange"),
    ],
    ids=lambda value: value if value in list(CAUSES) else "",
)
def test_an_execution_without_an_ordered_pair_has_the_most_specific_cause(log, rules, cause):
    assert analyse(log, **rules).why_no_pairs == cause


def test_evidence_sums_the_executions_and_keeps_the_first_name_of_each_cause():
    evidence = Evidence()
    for execution in (("b", 0, "local"), ("d", 3, None), ("a", 0, "local"), ("e", 5, None), ("c", 0, "local")):
        evidence.add(*execution)
    assert evidence == Evidence(pairs=8, executions=5, executions_without_pairs=3, first_execution={"local": "a"})
    assert [hides_pairs(cause) for cause in (None, "local", "keyless")] == [False, False, True]


@pytest.mark.parametrize(
    ("causes", "options", "is_excused", "blamed", "prefix"),
    [
        ([None], {}, False, None, ""),
        (["unrelated"], {}, True, None, ""),
        (["unrelated"], {"logs": 2}, True, None, ""),
        (["unrelated", "unrelated"], {"logs": 2}, True, None, ""),
        (["unrelated", "unrelated"], {}, False, "unrelated", ""),
        (["unrelated", "local"], {"logs": 2}, False, "local", ""),
        (["unrelated", None], {"logs": 2}, False, None, ""),
        (["unrelated"], {"is_partial": True}, False, "unknown", ""),
        ([], {}, False, "unknown", ""),
        (["keyless"], KEY, False, "keyless", ""),
        ([None, "keyless"], KEY, False, "keyless", "in run 1, "),
        ([None, "local", "keyless"], {}, False, "keyless", "in run 2, "),
        (["local", "keyless"], KEY | {"is_partial": True}, False, "keyless", ""),
        ([None, "keyless"], {"is_partial": True}, False, None, ""),
    ],
)
def test_an_audit_holds_with_a_pair_or_an_excuse_unless_pairs_are_hidden(causes, options, is_excused, blamed, prefix):
    evidence = Evidence(**options)
    for number, cause in enumerate(causes):
        evidence.add(f"run {number}", int(cause is None), cause)
    assert evidence.excuse == (CAUSES["unrelated"].excuse if is_excused else "")
    cause = CAUSES.get(blamed, UNKNOWN_CAUSE)
    note = f"nothing was checked: {prefix}{cause.reason.format(key=options.get('key', ''))}; {cause.remedy}"
    assert evidence.check() == (("incomplete", note) if blamed else ("holds", ""))
