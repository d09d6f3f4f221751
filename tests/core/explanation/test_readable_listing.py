"""A listing reads in the order of time, folds what repeats, and names classes and shared objects."""

import json
import shutil
from pathlib import Path

import pytest

from precede import read_trace
from precede.checker.cli import run
from precede.checker.output.viewer import build_document
from precede.checker.render import report

CASES = Path(__file__).parents[2] / "cases"
MODEL = """\
from precede.models import Model, Packet, Step
class M(Model):
    direct = False
    def start(self, me, processes):
        row = [0]
        return {"rows": [row, row], "own": [0] * 20}
    def send(self, state, message):
        return Step(state, [Packet(message.sender, d, message, 7) for d in message.dests])
    def odd(self, n):
        return n % 2
    def down(self, n):
        return n and 1 + self.down(n - 1)
    def receive(self, state, packet):
"""
"""The first line of `receive` is line 14. It delivers nothing, which violates Delivery in step 2."""


@pytest.fixture
def precede(tmp_path, monkeypatch, capsys):
    """Run a command in a folder with the cases, and return its lines, without indentation and bars."""
    shutil.copytree(CASES / "listed", tmp_path, dirs_exist_ok=True)
    shutil.copy(CASES / "failures" / "np_recursion.py", tmp_path)
    shutil.copy(CASES / "failures" / "recurse.py", tmp_path)
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(report, "WIDTH", 400)

    def call(command):
        capsys.readouterr()
        run(command.split())
        return [" ".join(line.replace("| ", "").split()) for line in capsys.readouterr().out.splitlines() if line]

    return call


@pytest.fixture
def show(precede):
    def call(check, step):
        precede(f"check {check} --trace run.json")
        return precede(f"trace show run.json --step {step}")

    return call


@pytest.fixture
def show_body(show):
    """List the receipt of `MODEL` with these lines, from the first of them to before the last `return`."""

    def call(*body):
        Path("m.py").write_text(MODEL + "".join(f"        {line}\n" for line in (*body, "return Step(state)")))
        lines = show("m.py --processes 2 --sends 1", 2)
        return lines[next(i for i, line in enumerate(lines) if line.startswith(("14 ", "-- "))) : -2]

    return call


def page_moments(step):
    """Return (kind, line, notes, variables) for the moments of a step on the page of run.json."""
    pane = json.loads(json.dumps(build_document(read_trace("run.json"), ahead=0)["pane"]))
    section = next(section for section in pane["sections"] if section["step"] == step)
    moments = [pane["moments"][index] for index in section["moments"]]
    return [(moment[0], moment[4], moment[6], dict(moment[7])) for moment in moments]


def folds(lines):
    return [line.strip(". ") for line in lines if line.startswith("...")]


def iterations(lines):
    return [int(line.split()[2]) for line in lines if line.startswith("-- iteration")]


@pytest.mark.usefixtures("own_imports")
def test_a_call_precedes_the_result_of_its_line_and_both_places_of_a_list_are_shown(show, precede):
    lines = show("ses_alias/ses.py --sends 3", 3)
    assert lines[lines.index("27 self.time[self.me] += 1") :][1:3] == [
        "-> self.time[0] = 2",
        "-> changes clock.time and clock.table.rows[2] of the state, which are one list",
    ]
    moments = page_moments(3)[5:10]
    assert [moment[:2] for moment in moments] == [
        ("line", 21), ("call", 26), ("line", 27), ("return", 27), ("result", 21)
    ]  # fmt: skip
    assert moments[0][3] == {} and "time=[1,0,0]" in moments[1][3]["self"] and "time=[2,0,0]" in moments[4][3]["self"]

    shown = precede("trace show run.json")
    assert shown.index("process 1 process 2 process 3") < [line[:4] for line in shown].index("Why ")
    assert sum("`return Step(state, [Packet(" in line for line in shown) == 1
    assert sum("`self.time[self.me] += 1`" in line for line in shown) == 1
    assert "clock.py:27 (see above)" in precede("trace show run.json --verbose")
    assert "me = 2, not written since the start" in shown and not any("process.py:16" in line for line in shown)
    assert any("process.py:16: `" in line for line in precede("trace show run.json --verbose"))


def test_the_last_line_of_a_with_block_has_its_result_before_the_exit(show):
    lines = show("ticking.py --sends 2", 1)
    resumption = next(i for i, line in enumerate(lines) if line.startswith("ticking resumes"))
    assert lines[resumption - 2].startswith("31 packets = ") and lines[resumption - 1].startswith("-> packets = ")


def test_the_tests_of_a_line_lie_between_its_calls(show_body):
    lines = show_body("found = [n for n in (1, 2) if self.odd(n)]")
    assert [line for line in lines if line.startswith(("->", "with"))] == [
        *["with n = 1", "-> returns 1", "-> `self.odd(n)` is true"],
        *["with n = 2", "-> returns 0", "-> `self.odd(n)` is false"],
        "-> found = [1]",
    ]


def test_notes_that_are_cut_keep_their_places_among_the_calls(show_body):
    lines = show_body("found = [n for n in range(40) if self.odd(n)]")
    outcomes = {lines[i - 3]: line for i, line in enumerate(lines) if line.startswith("-> `self.odd")}
    assert outcomes == {
        f"with n = {n}": f"-> `self.odd(n)` is {'true' if n % 2 else 'false'}" for n in (*range(12), *range(29, 40))
    }


def test_in_a_trace_that_does_not_say_when_they_came_the_notes_follow_all_calls(show_body, precede):
    show_body("found = [n for n in (1, 2) if self.odd(n)]")
    document = json.loads(Path("run.json").read_text())
    for moment in document["listing"]["calls"][-1]["moments"]:
        moment.pop("notes_before", None)
    Path("run.json").write_text(json.dumps(document))
    assert precede("trace show run.json --step 2")[-6:-2] == [
        "-> returns 0", "-> `self.odd(n)` is true", "-> `self.odd(n)` is false", "-> found = [1]"
    ]  # fmt: skip


@pytest.mark.parametrize(
    ("statement", "is_shared"),
    [
        ('state["rows"][0].append(1)', True),
        ('state["rows"][0] += [1]', True),
        ('row = state["rows"][1]; del row[0]', True),
        ('state["rows"][0] = [1]', False),
        ('state["own"][0] = 1', False),
    ],
)
def test_only_a_change_of_a_shared_object_names_its_places(show_body, statement, is_shared):
    notes = [line for line in show_body(statement) if "of the state" in line]
    assert notes == ["-> changes rows[0] and rows[1] of the state, which are one list"] * is_shared


@pytest.mark.slow
def test_an_object_keeps_the_name_of_its_class(precede):
    lines = precede("check isis_min.py --processes 2 --sends 2")
    assert any("`isinstance(body, Offer)` is false: body = Final(priority=21, msg=1.1)" in line for line in lines)


@pytest.mark.parametrize(
    ("body", "shown", "folded"),
    [
        (["for _ in range(7):", "    pass"], [1, 2, 7], ["4 more iterations with the same lines and values"]),
        (["for n in range(7):", "    pass"], [*range(1, 8)], []),
        (["for n in range(30):", "    pass"], [1, 2, 30], ["27 more iterations with the same lines"]),
        (["for n in range(20):", '    state["own"][n] = 1'], [*range(1, 21)], []),
        (
            ["for n in range(30):", "    if n == 14:", "        pass"],
            [1, 2, 15, 30],
            ["12 more iterations with the same lines", "14 more iterations with the same lines"],
        ),
    ],
)
def test_a_loop_is_folded_apart_from_iterations_that_differ_or_write_the_state(show_body, body, shown, folded):
    lines = show_body(*body)
    assert (iterations(lines), folds(lines)) == (shown, folded)


def test_a_rare_branch_of_a_loop_is_shown_each_time(show_body):
    lines = show_body("for n in range(16):", "    if n in (0, 7):", "        rare = n")
    assert sum("rare = n" in line for line in lines) == 2


def test_a_branch_that_one_round_of_a_recursion_takes_is_shown(show_body):
    lines = show_body("def down(n):", "    if n == 8:", "        rare = n", "    return n and down(n - 1)", "down(14)")
    assert sum("rare = n" in line for line in lines) == 1


def test_a_fold_on_the_page_has_the_variables_that_its_iterations_leave(show_body):
    show_body("for n in range(30):", "    if n < 20:", "        last = n")
    (fold,) = (moment for moment in page_moments(2) if moment[0] == "fold")
    assert fold[2:] == (["18 more iterations with the same lines"], {"n": "19", "last": "19"})


@pytest.mark.parametrize(("depth", "shown", "folded"), [(4, [4, 3, 2, 1, 0], None), (30, [30, 29, 0], 28)])
def test_a_long_recursion_keeps_its_first_round_and_its_last(show_body, depth, shown, folded):
    lines = show_body(f"n = self.down({depth})")
    assert [int(line.split()[-1]) for line in lines if line.startswith("with n")] == shown
    assert [int(line.split()[-1]) for line in lines if line.startswith("-> returns")] == shown[::-1]
    assert folds(lines) == ([f"{folded} more rounds of the recursion, before the last one"] if folded else [])


@pytest.mark.slow
def test_an_endless_loop_shows_two_iterations_and_counts_the_rest(show):
    lines = show("layers_loop.py --processes 2 --sends 1 --answer-limit 1", 3)
    assert iterations(lines) == [1, 1, 2] and len(lines) < 90  # the first is of the loop around it
    begun = max(moment.iteration for moment in read_trace("run.json").listing.calls[-1].moments)
    assert folds(lines) == [
        f"at least {begun - 3} more iterations with the same lines and values",
        "the rest of the call is left out",
    ]


@pytest.mark.slow
def test_an_endless_recursion_shows_one_round_and_its_true_depth(show):
    lines = show("np_recursion.py --sends 2", 4)
    called = [line.partition(",")[0] for line in lines if ", np_recursion.py:" in line and "in_order" not in line]
    assert called == ["receive", "arrive", "hand_over", "scan", "hand_over"]
    depth = sum(1 + frame.omitted for frame in read_trace("run.json").failure.frames)
    assert folds(lines) == [f"the recursion goes on for {depth - len(called):,} more calls"] and depth > 500


def test_the_frames_of_a_recursion_follow_the_diagram_each_once(precede):
    lines = precede("check recurse.py --processes 2 --sends 1")
    frames = [line for line in lines if line.startswith("File ")]
    assert "RecursionError" in lines[0] and lines.index("process 1 process 2") < lines.index(frames[0])
    assert len(frames) == len(set(frames)) and sum(line.startswith("state = ") for line in lines) == 1


def test_a_signal_whose_content_is_a_message_carries_it(precede):
    lines = precede("check acked_lost.py --sends 1 --lose 1")
    assert "4 receive a signal that carries 1.1 from 3 at 1" in lines and not any("Message" in line for line in lines)


def test_a_lock_is_named_with_the_standard_class_that_has_it(precede):
    lines = precede("check fifo_pq_orig.py --processes 2 --sends 2")
    assert "state.early[2] is a queue.PriorityQueue, and state.early[2].mutex is a lock" in lines[0]
