"""Tests of `precede minimal` for models that declare no facts: which parts of a header can go, and which cannot."""

import json
from builtins import frozendict
from collections import Counter, defaultdict
from dataclasses import dataclass, field
from itertools import permutations, product
from pathlib import Path
from random import Random

import numpy as np
import pytest

from precede import check, minimal
from precede.checker.cli import run
from precede.checker.core.loading import load_model
from precede.checker.core.problem_options import build_problem
from precede.checker.headers import random_runs, refutation, trials
from precede.checker.headers.analysis import HeaderAnalysis
from precede.checker.headers.inference import infer_headers
from precede.checker.headers.parts import describe_path, list_parts
from precede.checker.headers.reduction import build_reduced_model
from precede.checker.headers.result import LEGEND, Need, list_symbols
from precede.checker.headers.trials import find_remnant
from precede.models import Message, Packet
from tests.common.support.json_validation import find_schema_errors

CASES = Path(__file__).parents[1] / "cases" / "minimal"


@dataclass(frozen=True)
class Summed:
    cells: dict
    total: int = field(init=False)

    def __post_init__(self):
        object.__setattr__(self, "total", sum(self.cells.values()))


def to_rows(cells):
    return [[count for (k, _), count in cells.items() if k == row] for row in sorted({k for k, _ in cells})]


def draw_matrices():
    """Yield (processes, sender, receiver, counts by pairs of processes)."""
    rng = Random(0)
    for n in (3, 4):
        for sender, to in permutations(range(1, n + 1), 2):
            yield n, sender, to, {cell: rng.choice((0, 1, 7)) for cell in product(range(1, n + 1), repeat=2)}


def remove_part(encode, path):
    """Return the header of each drawn matrix without one part."""
    packets = [(Packet(i, j, Message(i, 1, frozenset({j})), encode(cells)), n) for n, i, j, cells in draw_matrices()]
    headers = infer_headers(packets)
    part = {part.path: part for part in list_parts(headers)}[path]
    reduced = build_reduced_model(load_model("null"), headers, [part])
    return [reduced.reduce_packet(packet).control for packet, _ in packets]


ENCODINGS = {
    "pairs as keys": (dict, "control[{}, {}]"),
    "rows": (to_rows, "control[{}][{}]"),
    "array": (lambda cells: np.array(to_rows(cells)), "control[{}][{}]"),
    "flat": (lambda cells: tuple(cells.values()), "control[{}, {}]"),
    "items": (lambda cells: tuple(cells.items()), "control{{(({}, {}), *)}}"),
    "counter": (lambda cells: +Counter(cells), "control[{}, {}]"),
    "defaultdict": (lambda cells: ("x", defaultdict(int, cells)), "control[1][{}, {}]"),
    "triples from 0": (lambda cells: {(k - 1, t, d - 1) for (k, d), t in cells.items() if t}, "control{{({}, *, {})}}"),
}
ROLES = {
    ("j", "j"): lambda k, d, sender, to: k == d,
    ("*", "sender"): lambda k, d, sender, to: d == sender,
    ("k", "receiver"): lambda k, d, sender, to: d == to and k not in (sender, to),
    ("k", "l"): lambda k, d, sender, to: len({k, d, sender, to}) == 4,
}


@pytest.mark.parametrize("encoding", ENCODINGS)
def test_a_part_removes_exactly_the_cells_that_its_path_names(encoding):
    encode, path = ENCODINGS[encoding]
    for roles, is_removed in ROLES.items():
        for header, (_, i, j, cells) in zip(remove_part(encode, path.format(*roles)), draw_matrices(), strict=True):
            expected = encode({cell: 0 if is_removed(*cell, i, j) else count for cell, count in cells.items()})
            assert type(header) is type(expected) and np.all(header == expected)


def test_a_constructor_does_not_compute_a_removed_field_again():
    assert len({header.total for header in remove_part(Summed, "control.total")}) == 1


def test_a_key_whose_presence_says_something_is_no_candidate():
    message = Message(1, 1, frozenset({2}))
    controls = {"n": 1}, {"n": 2}, {"n": 1, "urgent": True}, {"n": 2, "urgent": True}
    parts = list_parts(infer_headers((Packet(1, 2, message, control), 3) for control in controls))
    assert {part.path for part in parts} == {"control", "control(with n)['n']", "control(with n, urgent)['n']"}


@pytest.mark.parametrize(
    "encode", [tuple, dict.fromkeys, lambda ks: [(k, 0) for k in ks], lambda ks: {(k, 0) for k in ks}]
)
def test_a_removed_field_says_nothing_even_if_its_samples_were_the_processes(encode):
    def build_packet(numbers):
        return Packet(1, 2, Message(1, 1, frozenset({2})), {"members": encode(numbers), "other": 0})

    headers = infer_headers((build_packet(range(n)), n) for n in (3, 4))
    parts = [part for part in list_parts(headers) if part.path == "control['members']"]
    reduce_packet = build_reduced_model(load_model("null"), headers, parts).reduce_packet
    assert reduce_packet(build_packet([0, 1, 2])) == reduce_packet(build_packet([0, 1, 9]))


def test_the_roles_of_a_relayed_packet_tell_the_author_from_the_relay():
    def build_packet(author, sender, to, n):
        return Packet(sender, to, Message(author, 1, frozenset({to})), [7 * (k != to) + k for k in range(1, n + 1)])

    samples = [(build_packet(*ends, n), n) for n in (4, 5) for ends in product(range(1, n + 1), repeat=3)]
    headers = infer_headers((packet, n) for packet, n in samples if packet.sender != packet.to)
    parts = {part.path: part for part in list_parts(headers)}

    def list_removed(role, *ends):
        packet = build_packet(*ends, 5)
        reduced = build_reduced_model(load_model("null"), headers, [parts[f"control[{role}]"]]).reduce_packet(packet)
        return [k for k in range(1, 6) if reduced.control[k - 1] != packet.control[k - 1]]

    roles = "author", "relay", "receiver", "k"
    assert [list_removed(role, 2, 3, 4) for role in roles] == [[2], [3], [4], [1, 5]]
    assert [list_removed(role, 2, 2, 4) for role in roles] == [[2], [], [4], [1, 3, 5]]  # the first hop
    assert [list_removed(role, 2, 3, 2) for role in roles] == [[2], [3], [], [1, 4, 5]]  # back to the author


@pytest.fixture
def few_runs(monkeypatch):
    """Test reduced models in few and small random runs, and in no long ones."""
    monkeypatch.setattr(random_runs, "SIZES", ((3, 5), (4, 4), (5, 3)))
    monkeypatch.setattr(refutation, "ALL_RUNS", 40)


def decide(model):
    """Return the need of each part, by its path."""
    result = HeaderAnalysis(build_problem(f"{CASES}/{model}", sends=2), None, lambda text: None).decide()
    return {part.path: part.need for part in result.parts}


@pytest.mark.slow
def test_flooding_over_ordered_channels_needs_only_the_entry_of_the_author(few_runs):
    ticks = {path: need for path, need in decide("one_pass.py:OnePass").items() if "ticks" in path}
    assert ticks == {
        "control[1].ticks[author]": Need.NEEDED,
        **{f"control[1].ticks[{role}]": Need.NOT_WITHIN_BOUND for role in ("relay", "receiver", "k")},
    }


@pytest.mark.slow
@pytest.mark.parametrize("model", ["Clocks", "ChosenFunction", "ChosenMethod"])
def test_a_send_that_the_constructor_chooses_is_reduced_too(model, few_runs):
    needs = {"control[receiver]": Need.NOT_WITHIN_BOUND, "control[sender]": Need.NEEDED, "control[k]": Need.NEEDED}
    assert decide(f"chosen_send.py:{model}") == needs


@pytest.mark.slow
def test_a_removal_without_effect_decides_nothing(few_runs, monkeypatch):
    monkeypatch.setattr(trials, "build_reduced_model", lambda *given: build_reduced_model(*given[:2], ()))
    assert set(decide("chosen_send.py:Clocks").values()) == {Need.UNDECIDED}


@pytest.mark.slow
def test_a_part_is_also_noticed_in_the_arguments_of_receive(few_runs, monkeypatch):
    problem = build_problem(f"{CASES}/chosen_send.py:Clocks", sends=2)
    tester, loaded = refutation.Tester(problem, None, lambda text: None), problem.calls.loaded
    sample = tester.sample
    headers = infer_headers((p, run.bounds.processes) for run in sample(loaded, range(6)) for p in run.packets)
    monkeypatch.setattr(tester, "sample", lambda *given: (run._replace(packets=[]) for run in sample(*given)))
    assert find_remnant(tester, loaded, headers, list_parts(headers)[:1])


@pytest.mark.slow
@pytest.mark.parametrize("model", ["styles.py:Records", "styles.py:StopAndWait", "wasteful.py:Wasteful"])
def test_each_part_is_seen_in_real_packets_until_it_is_removed(model, few_runs):
    problem = build_problem(f"{CASES}/{model}", sends=2)
    tester, loaded = refutation.Tester(problem, None, lambda text: None), problem.calls.loaded
    runs = tester.sample(loaded, range(0, 40, 4))
    headers = infer_headers((packet, run.bounds.processes) for run in runs for packet in run.packets)
    whole = [part for part in list_parts(headers) if part.is_whole]
    assert whole and find_remnant(tester, loaded, headers, whole[:1])
    for part in list_parts(headers):
        assert find_remnant(tester, build_reduced_model(loaded, headers, [part]).loaded, headers, [part]) is None


@pytest.mark.parametrize(("path", "words"), [
    ("control['deps']{(receiver, *)}", "the entries of control['deps'] whose first item is the receiver"),
    ("control{(k, *, l)}", "the entries of control whose first item is k and whose third item is l"),
    ("control[*]{sender}", "the entries of control[*] equal to the sender"),
    ("control{*}[1]{k}", "the entries of [1] in the entries of control equal to k"),
    ("control.clock[k]", "control.clock[k]"),
    ("control{((*, *), receiver)}", "control{((*, *), receiver)}"),
])  # fmt: skip
def test_a_selection_of_entries_is_printed_in_words(path, words):
    assert describe_path(path) == words


def test_a_nested_selection_keeps_its_legend():
    assert list_symbols(["control{((*, *), receiver)}"], LEGEND) == ["* is anything", "{...} selects entries"]
    assert list_symbols(["control{(*, k)}"], LEGEND) == ["k is a third process"]


REMOVABLE = {
    "styles.py:HoldBack": {"control.hops", "control.clock[receiver]"},
    "styles.py:Records": {
        "control.label",
        "fanout in the entries of control.dependencies",
        "the entries of control.dependencies whose source is the receiver",
        "the entries of control.dependencies whose dest is the sender",
    },
    "styles.py:TwoDigits": {"control[0][receiver] (high)", "control[1][receiver] (low)"},
    "wasteful.py:Wasteful": {
        "control[1] (node.delivered)",
        "control[0][j][j] (sent)",
        "control[0][receiver] (sent)",
        "control[0][*][sender] (sent)",
    },
}


@pytest.mark.slow
@pytest.mark.sample(2)
@pytest.mark.parametrize("model", REMOVABLE)
def test_exactly_the_redundant_parts_are_found_although_the_bound_is_too_small(model):
    result = HeaderAnalysis(build_problem(f"{CASES}/{model}", sends=2), None, lambda text: None).decide()
    assert {part.label for part in result.removable} == REMOVABLE[model]
    assert result.exit_code == 12 and "never needed" not in str(result)


@pytest.mark.slow
def test_a_matrix_is_proved_without_its_diagonal_a_row_and_a_column(capsys):
    assert run(["minimal", f"{CASES}/full_matrix.py:M", "--sends", "2", "--json", "-"]) == 12
    document = json.loads(capsys.readouterr().out)
    assert find_schema_errors(document) == []
    assert {p["path"]: len(p["failure"]["steps"]) if p["failure"] else p["need"] for p in document["parts"]} == {
        "control[j, j]": "never needed",
        "control[receiver, *]": "never needed",
        "control[*, sender]": "never needed",
        "control[sender, receiver]": 3,
        "control[sender, k]": 4,
        "control[k, receiver]": 4,
        "control[k, l]": 6,
    }
    # For Z3, `minimal ks --sends 2` has 96 copies that need 54 facts.
    distance = document["distance"]
    assert (distance["packets"], distance["required"]["mean"]) == (96, 54 / 96)
    # An answer to a broadcast, on its way back to the sender: four counters, and nothing to wait for.
    assert (distance["excess"]["entries"], distance["excess"]["facts"], len(distance["excess"]["steps"])) == (4, 0, 3)


@pytest.fixture
def numbered_matrix():
    """Return the analysis of a header (M[sender][receiver], M) before any search, and its parts by path."""
    analysis = HeaderAnalysis(build_problem(f"{CASES.parent}/prove/reused_parameter.py:Matrix", sends=1), None, print)
    analysis.trials.headers = infer_headers(
        (Packet(i, j, Message(i, 1, frozenset({j})), (cells[i, j], to_rows(cells))), n)
        for n, i, j, cells in draw_matrices()
    )
    return analysis, {part.path: part for part in list_parts(analysis.trials.headers)}


def test_a_part_is_not_said_to_repeat_one_that_is_removed(numbered_matrix):
    analysis, parts = numbered_matrix
    cell = "control[1][sender][receiver]"
    for removed, repeats in {cell: None, "control[1][sender]": None, "control[1][j][j]": cell}.items():
        analysis.removed = (parts[removed],)
        assert analysis._describe(parts["control[0]"], Need.NEEDED).repeats == repeats


@pytest.mark.slow
def test_a_refusal_of_the_prover_has_its_line(numbered_matrix):
    analysis, parts = numbered_matrix
    analysis.removed, analysis.tester.properties = (parts["control[1][j][j]"],), ("CausalOrder",)
    analysis._prove_removed()
    assert "reused_parameter.py, line 20 is outside" in analysis.result.why_unproved
    assert analysis.result.why_unproved.endswith("run `precede prove` for advice")


@pytest.mark.slow
def test_of_two_copies_only_one_goes():
    result = minimal(f"{CASES}/styles.py:Twice", sends=2)
    parts = {part.path: part for part in result.parts}
    assert [part.path for part in result.removable] == ["control['backup'][*]", "control['clock'][receiver]"]
    assert parts["control['clock'][k]"].once_gone == ("control['backup'][*]",)
    assert (parts["control['origin']"].need, parts["control['origin']"].repeats) == ("needed", "packet.sender")


@pytest.mark.slow
def test_a_part_without_which_senders_block_is_needed():
    result = minimal(f"{CASES}/styles.py:StopAndWait")
    assert {part.label: part.failure.property if part.failure else part.need for part in result.parts} == {
        "control": "not needed within the bound",
        "signal.control[1] (count)": "not needed within the bound",
        "signal.control[0] (number)": "SendProgress",
    }


@pytest.mark.slow
@pytest.mark.parametrize(("model", "exit_code"), [("gk", 12), ("sa", 12), ("styles.py:Slim", 0)])
def test_check_decides_minimality_without_declared_facts(model, exit_code, monkeypatch):
    monkeypatch.chdir(CASES)
    result = check(model, sends=2, property="Minimality")
    assert (result.exit_code, result.properties["Minimality"].verdict) == (exit_code, result.verdict)


@pytest.mark.slow
def test_a_model_that_is_wrong_only_beyond_the_bound_gets_its_counterexample():
    result = minimal("chains-two", sends=2)
    assert (result.exit_code, result.parts) == (12, [])
    assert (result.fault.property, result.fault.bounds.processes) == ("CausalOrder", 4)


@pytest.mark.slow
def test_no_proof_counts_if_a_sender_may_block_beyond_all_runs():
    result = minimal(f"{CASES}/hidden_uses.py:Window", sends=2)
    assert not result.proved and "`send` may refuse" in result.why_unproved


@pytest.mark.slow
@pytest.mark.parametrize("model", ["SmallWindow", "MediumWindow"])
def test_a_send_that_is_refused_for_good_beyond_the_bound_is_a_fault(model):
    problem = build_problem(f"{CASES}/hidden_uses.py:{model}", sends=2)
    result = HeaderAnalysis(problem, None, lambda text: None).decide()
    assert result.fault.property == "SendProgress" and not result.removable  # a lone sender gets no acknowledgement


@pytest.mark.slow
def test_a_waived_wait_of_a_sender_is_noted(tmp_path):
    source = Path(f"{CASES}/hidden_uses.py").read_text()
    (tmp_path / "waived.py").write_text(source.replace("window = 3", "window, waives = 3, ('SendProgress',)"))
    problem = build_problem(f"{tmp_path}/waived.py:SmallWindow", sends=2)
    assert HeaderAnalysis(problem, None, lambda text: None).decide().delays_sends


@pytest.mark.slow
def test_the_report_names_the_constant_and_the_scope_of_the_proof():
    report = " ".join(str(minimal(f"{CASES}/hidden_uses.py:Weighted", sends=2)).split())
    assert "(weight) never needed (read as 1)" in report and report.count("read as") == 1
    assert "any number of processes and broadcasts, unordered channels, no self-addressed messages, no faults" in report


def test_a_stopped_analysis_calls_nothing_redundant():
    result = minimal("rst", time_limit=1e-6)
    assert (result.verdict, result.exit_code, result.parts) == ("incomplete", 3, [])


@pytest.mark.slow
def test_ctrl_c_leaves_an_incomplete_table_of_the_parts_that_are_known_to_be_needed(monkeypatch, capsys):
    def press_ctrl_c(tester, loaded):
        raise KeyboardInterrupt

    monkeypatch.setattr(refutation.Tester, "run_randomly", press_ctrl_c)  # a test of the selected parts
    assert run(["minimal", "rst", "--sends", "2", "--json", "-"]) == 3
    document = json.loads(capsys.readouterr().out)
    assert {part["need"] for part in document["parts"]} == {"needed", "undecided"}
    assert run(["minimal", "rst", "--sends", "2"]) == 3
    _, verdict, _, first_row, *_ = capsys.readouterr().out.splitlines()
    assert verdict.startswith("incomplete: interrupted") and first_row.endswith("undecided")


def test_options_for_declared_facts_are_refused(capsys):
    assert run(["minimal", "rst", "--more", "2"]) == 2
    assert "is for the declared facts" in capsys.readouterr().err


def list_paths(encode):
    packets = [(Packet(i, j, Message(i, 1, frozenset({j})), encode(cells)), n) for n, i, j, cells in draw_matrices()]
    headers = infer_headers(packets)
    return [part.path for part in list_parts(headers)], {getattr(shape, "opaque", None) for shape in headers.walk()}


def test_a_frozendict_is_taken_apart_as_a_dict_is():
    assert list_paths(frozendict) == list_paths(dict)
    assert remove_part(frozendict, "control[j, j]") == remove_part(dict, "control[j, j]")
    fields = remove_part(lambda cells: frozendict(first=cells[1, 1], other=cells[1, 2]), "control['other']")
    assert {(type(each), each["other"]) for each in fields} == {(frozendict, 0)}


@pytest.mark.parametrize(
    ("encode", "opaque"),
    [
        (lambda cells: json.dumps([*cells.values()]), "text"),
        (lambda cells: ("data", bytes(cells.values())), "bytes"),
        (lambda cells: bytearray(cells.values()), "a bytearray"),
        (lambda cells: int.from_bytes(bytes(cells.values())), "a large number"),
        (lambda cells: ("odd" if cells[1, 1] % 2 else "even", cells), None),
    ],
)
def test_a_value_that_may_have_hidden_parts_is_known_as_such(encode, opaque):
    assert list_paths(encode)[1] - {None} == {opaque} - {None}


@pytest.mark.slow
def test_nothing_is_claimed_of_a_header_that_is_text():
    result = minimal(f"{CASES}/serialised.py", sends=2)
    assert (result.exit_code, result.summary.partition(";")[0]) == (3, "control is text, and was not taken apart")
