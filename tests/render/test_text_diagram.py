"""The space-time diagram in text: what it shows, and that any chart fits its width."""

import io
import random
from pathlib import Path

import pytest
from rich.cells import cell_len

from precede import check
from precede.checker import papers
from precede.checker.core.trace import read_trace
from precede.checker.render.chart import Arrow, Chart, Row, Wait
from precede.checker.render.text import draw_text
from precede.checker.render.trace_chart import chart_of
from precede.checker.support.progress import wrap_for_terminal
from tests.common.support.sampling import choose_seeds

STORED = Path(papers.__file__).parent / "counterexamples"
CASES = Path(__file__).parents[1] / "cases" / "models"


def drawn(chart: Chart, width: int = 80, ascii_only: bool = False) -> str:
    return "\n".join(map(str, draw_text(chart, width, ascii_only=ascii_only)))


def stored(name: str) -> Chart:
    return chart_of(read_trace(STORED / f"{name}.json"))


def test_an_overtaking_message_crosses_the_multicast_that_it_overtakes():
    assert drawn(stored("RST-1b")).splitlines() == [
        "     process 1   process 2   process 3",
        "  1      ●─ 1.1 ───┬───────────╮ ┃  send 1.1 to 2,3",
        "  2      ┃         ╰►●         │ ┃  deliver 1.1",
        "  3      ┃           ●─ 2.1 ─╮ │ ┃  send 2.1 to 3",
        "  4      ┃           ┃       ╰─│►✗  deliver 2.1",
        "         ┃           ┃         │ ┃  too early: before 1.1",
        "         ┃           ┃         ▼ ┃  still in transit: 1.1",
    ]


def test_the_ascii_form_has_the_same_layout():
    text = drawn(stored("RST-1b"), ascii_only=True)
    assert "  4      |           |       '-:>X  deliver 2.1" in text
    assert drawn(stored("IB-1a"), ascii_only=True).isascii()


def test_control_messages_carry_their_kind_and_a_message_waits_at_its_sender():
    chart = stored("IB-1a")
    assert {arrow.label for arrow in chart.arrows if arrow.control} == {"ack", "permit"}
    assert chart.waits == [Wait(1, 7, None, "2.1", highlighted=True)]
    assert "still waiting: 2.1" in drawn(chart)


def test_faults_a_rendezvous_and_a_loop():
    rows = [Row((0,), "send"), Row((), "copy"), Row((), "lose"), Row((1,), "crash", "crash"), Row((0,), "idle")]
    rows += [Row((1,), "restart", "restart"), Row((1,), "receive"), Row((0, 1), "meet")]
    arrows = [Arrow(0, 1, 0, 2, "m", lost=True), Arrow(0, 1, 1, 6, "m", copy_of=0), Arrow(1, 0, 7, 7, "n")]
    assert drawn(Chart(["a", "b"], rows, arrows, loop=7)).splitlines() == [
        "     a           b",
        "  1  ●─ m ─────╮ ┃  send",
        "  2  ┃       ╭─┤ ┃  copy",
        "  3  ┃       │ × ┃  lose",
        "  4  ┃       │   ■  crash",
        "  5  ●       │      idle",
        "  6  ┃       │   □  restart",
        "  7  ┃       ╰──►●  receive",
        "     ┃           ┃  the loop begins",
        "  8  ●◄────── n ─●  meet",
        "     ┃           ┃  back to step 8, for ever",
    ]


def test_a_long_run_of_many_processes_keeps_its_violation():
    rows = [Row((i % 40,), f"step {i}") for i in range(1000)]
    rows[700] = Row((39,), "deliver late", "wrong", "too early")
    arrows = [Arrow(20, 39, 300, None, "early", highlighted=True), Arrow(30, 39, 310, 700, "late", highlighted=True)]
    text = drawn(Chart([f"n{i}" for i in range(40)], rows, arrows))
    for part in ("n20", "n30", "n39", "others", "step 300", "step 310", "✗", "steps not shown", "in transit: early"):
        assert part in text
    assert len(text.splitlines()) < 80


def random_chart(rng: random.Random) -> Chart:
    def word() -> str:
        return "".join(rng.choices("ab 名\x1b\n", k=rng.choice([0, 1, 3, 9, 90])))

    def span() -> tuple[int, int | None]:
        start = rng.randrange(length)
        return start, rng.choice([None, start, rng.randrange(start, length)])

    count, length = rng.choice([1, 2, 3, 5, 8, 30]), rng.choice([1, 5, 20, 90])
    marks = ["event", "minor", "wrong", "crash", "restart"]
    rows = [Row((rng.randrange(count),), word(), rng.choice(marks)) for _ in range(length)]
    arrows = []
    for _ in range(rng.randrange(2 * length)):
        sent, ended = span()
        control, highlighted, waits, lost, earlier = (rng.random() < 0.15 for _ in range(5))
        ends = rng.randrange(count), rng.randrange(count)
        times = None if earlier else sent, ended
        arrows.append(Arrow(*ends, *times, word(), control, highlighted, sent if waits else None, lost))
    waits = [Wait(rng.randrange(count), *span(), word()) for _ in range(rng.randrange(4))]
    return Chart([word() for _ in range(count)], rows, arrows, waits, rng.choice([None, 0, length]))


@pytest.mark.parametrize("seeds", [range(25), pytest.param(choose_seeds(300), marks=pytest.mark.slow)])
def test_any_chart_fits_its_width_and_has_no_control_characters(seeds):
    for seed in seeds:
        rng = random.Random(seed)
        width = rng.choice([40, 60, 80, 120])
        for line in draw_text(random_chart(rng), width):
            assert cell_len(line.plain) <= width, seed
            assert line.plain.isprintable(), seed


@pytest.mark.slow
def test_only_a_message_that_its_receiver_keeps_is_said_to_wait():
    dropped = drawn(chart_of(check(f"{CASES / 'drop_old.py'}:DropOld").trace), width=100)
    assert (dropped.count(": not delivered"), dropped.count("it waits")) == (3, 0)
    kept = drawn(chart_of(check(f"{CASES / 'wrong_name.py'}:Rescan").trace), width=100)
    assert (kept.count(": not delivered"), kept.count("it waits")) == (0, 2)


def test_a_notice_on_a_terminal_keeps_the_rows_of_its_diagram():
    terminal = io.StringIO()
    terminal.isatty = lambda: True
    notice = "found so far\n" + "  1      ┃       ┃       ●  send 3.1 to 2\n" * 20
    assert wrap_for_terminal(notice, terminal) == notice
