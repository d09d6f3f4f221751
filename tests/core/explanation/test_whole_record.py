"""The record of a step is whole in any style of Python, or it says where it is not."""

import textwrap
from pathlib import Path

import pytest

from precede import check, read_trace
from precede.checker.cli import run
from precede.checker.core.trace import write_trace
from tests.common.support.report_claims import report_lines

CASES = Path(__file__).parents[2] / "cases" / "recorded"
MODEL = """\
import asyncio, contextlib, functools, operator, typing
from precede.models import Model, Packet, Step
class Node(typing.NamedTuple):
    me: int
    clock: tuple
    colour: str = "red"
def traced(function):
    @functools.wraps(function)
    def wrapper(*args, **kwargs):
        return function(*args, **kwargs)
    return wrapper
def ready(node, stamp, slack=0):
    return stamp[0] <= node.clock[0] + slack
{helpers}
class M(Model):
    load = "broadcast"
    def start(self, me, processes):
        return Node(me, (0, 0))
    def send(self, node, message):
        return Step(node, [Packet(node.me, d, message, node.clock) for d in message.dests])
    {decorator}
    def receive(self, node, packet):
        if {test}:
            return Step(node, delivered=[packet.message])
"""
"""Its test is always true, so the second message overtakes the first."""


def check_style(folder, test, helpers="", decorator=""):
    file = folder / "m.py"
    file.write_text(MODEL.format(helpers=textwrap.dedent(helpers), test=test, decorator=decorator))
    return check(str(file), processes=2, sends=2).trace


def list_tested_parts(trace):
    return [
        (part, line.step, line.line) for line in trace.reasons[0].chain if line.role == "test" for part in line.parts
    ]


def list_notes(trace, step):
    moments = (moment for call in trace.listing.calls if call.step == step for moment in call.moments)
    return [(moment.function, moment.line, note) for moment in moments for note in moment.notes]


STYLES = {
    "plain": ("ready(node, packet.control)",),
    "decorator": ("wrapped(node, stamp=packet.control)", "wrapped = traced(traced(ready))"),
    "decorated method": ("ready(node, packet.control)", "", "@traced"),
    "closure": (
        "make(node)(packet.control)",
        """
        def make(node):
            def test(stamp):
                return stamp[0] <= node.clock[0]
            return test""",
    ),
    "returned lambda": ("make()(node, packet.control)", "def make():\n return lambda n, s: s[0] <= n.clock[0]"),
    "global lambda": ("test(node, packet.control)", "test = lambda n, s: s[0] <= n.clock[0]"),
    "partial": ("functools.partial(ready, node)(packet.control)",),
    "global partial": ("test(node, packet.control)", "test = functools.partial(ready, slack=0)"),
    "generator": ("next(tests(node, packet.control))", "def tests(n, s):\n yield ready(n, s)"),
    "loop over a generator": (
        "test(node, packet.control)",
        """
        def counts(node):
            yield node.clock[0]
        def test(node, stamp):
            for count in counts(node):
                return stamp[0] <= count""",
    ),
    "coroutine": (
        "asyncio.run(outer(node, packet.control))",
        """
        async def inner(node, stamp):
            await asyncio.sleep(0)
            return ready(node, stamp)
        async def outer(node, stamp):
            other = asyncio.create_task(asyncio.sleep(0))
            async with asyncio.Lock():
                found = await inner(node, stamp)
            await other
            return found""",
    ),
    "async generator": (
        "asyncio.run(outer(node, packet.control))",
        """
        async def tests(node, stamp):
            await asyncio.sleep(0)
            yield ready(node, stamp)
        async def outer(node, stamp):
            async for found in tests(node, stamp):
                if not found:
                    return False
            return all([found async for found in tests(node, stamp)])""",
    ),
    "property": (
        "View(node, packet.control).is_ready",
        """
        class View:
            def __init__(self, node, stamp):
                self.node, self.stamp = node, stamp
            @property
            def is_ready(self):
                return ready(self.node, self.stamp)""",
    ),
    "context manager": (
        "test(node, packet.control)",
        """
        @contextlib.contextmanager
        def first(node):
            yield node.clock[0]
        def test(node, stamp):
            with first(node) as count:
                return stamp[0] <= count""",
    ),
}


@pytest.mark.parametrize("style", STYLES)
def test_each_style_reads_the_part_that_the_plain_model_reads(style, tmp_path):
    trace = check_style(tmp_path, *STYLES[style])
    assert [(part, step) for part, step, _ in list_tested_parts(trace)] == [("clock[0] = 0", 0)]
    assert not any("may have" in line or "not recorded" in line for line in report_lines(trace))
    assert [file.name for file in trace.listing.files] == ["m.py"]


def test_a_struct_that_a_library_gets_may_have_been_read(tmp_path):
    trace = check_style(tmp_path, "operator.attrgetter('clock')(node)[0] >= 0")
    write_trace(trace, tmp_path / "t.json")
    assert "This test may have read these parts of the state:" in report_lines(read_trace(tmp_path / "t.json"))


@pytest.mark.parametrize(
    ("test", "helpers", "name"),
    [
        ("globals()['rea' + 'dy'](node, packet.control)", "", "ready (m.py:12)"),
        ("tests[0](node)", "tests = [lambda n: n.clock[0] >= 0, lambda n: False]", "<lambda> (m.py:14)"),
        ("made(node)", "exec('def made(n): return n.clock[0] >= 0')", "made (<string>:1)"),
        ("next(both(node))", "def none():\n yield from ()\ndef both(n):\n x = yield from none()\n yield n.me", None),
    ],
)
def test_unrecorded_code_is_named_in_the_report_the_listing_and_the_page(test, helpers, name, tmp_path, capsys):
    name = name or "the use of `yield` (m.py:17)"
    file, page = tmp_path / "t.json", tmp_path / "t.html"
    write_trace(check_style(tmp_path, test, helpers), file)
    report = "\n".join(report_lines(read_trace(file)))
    assert f"This code of the model ran, but is not recorded: {name}." in report
    assert "test read these" not in report
    assert run(["trace", "show", str(file), "--step", "3"]) == 0
    assert f"{name} runs here, but is not recorded" in " ".join(capsys.readouterr().out.replace("|", "").split())
    assert run(["trace", "html", str(file), "-o", str(page)]) == 0
    assert "runs here, but is not recorded" in page.read_text()


def test_a_method_without_any_record_is_named(tmp_path):
    helpers = "exec('def swap(_): return lambda m, node, p: Step(node, delivered=[p.message])')"
    report = report_lines(check_style(tmp_path, "True", helpers, "@swap"))
    assert "This code of the model ran, but is not recorded: <lambda> (<string>:1)." in report[-1]


def test_coroutines_have_their_tests_and_lines():
    trace = check(f"{CASES}/async_stuck.py", sends=3).trace
    assert [(one.line, one.outcome) for one in trace.reasons[0].conditions] == [(33, "is false")]  # it ends too soon
    assert [(line.role, line.step, line.line) for line in trace.reasons[0].chain[:2]] == [
        ("operand", 5, 36),
        ("test", 5, 18),
    ]
    assert {("turn", 28, "self.vc[0] = 1"), ("settle", 34, "body = 1.1")} <= set(list_notes(trace, 5))


@pytest.mark.parametrize(
    ("model", "bounds", "parts"),
    [
        ("decorated", {"sends": 2}, [("clock[0] = 0", 0, 13)]),
        (
            "acked_twice",
            {"sends": 1, "duplicate": 1},
            [
                ("early = {1.1: {1: 0, 2: 0, 3: 0}}", 4, 27),
                ("seen[1] = 1", 3, 36),
                ("seen[2] = 0", 0, 47),
                ("seen[3] = 0", 0, 47),
            ],
        ),
        (
            "acked_crash",
            {"sends": 2, "processes": 2, "crash": 1, "restart": 1},
            [("early = {2.1: {1: 0, 2: 0}}", 6, 27), ("seen[1] = 0", 5, 65), ("seen[2] = 0", 5, 65)],
        ),
    ],
)
def test_a_test_behind_a_decorator_reads_only_its_own_parts(model, bounds, parts):
    assert list_tested_parts(check(f"{CASES}/{model}.py", **bounds).trace) == parts


def test_a_default_is_written_by_the_line_that_makes_the_new_state(tmp_path):
    source = (
        (CASES / "acked_crash.py")
        .read_text()
        .replace("if stamp[msg.sender] <", "if len(self.early) > 9 or stamp[msg.sender] <")
    )
    (tmp_path / "m.py").write_text(source)
    trace = check(str(tmp_path / "m.py"), sends=2, processes=2, crash=1, restart=1).trace
    assert ("early = {}", 5, 65) in list_tested_parts(trace)


@pytest.mark.slow
@pytest.mark.usefixtures("own_imports")
def test_a_later_change_begins_at_the_value_that_the_test_read():
    (change,) = check(f"{CASES}/ses/ses.py").trace.reasons[0].changes
    assert change.value == "changed clock.time[2] from 1 to 2"


def test_a_header_with_the_number_of_its_message_is_not_said_to_ignore_a_send():
    assert not any("ignores" in line for line in report_lines(check(f"{CASES}/fifo_number.py", processes=2).trace))


def test_a_comparison_of_numpy_values_has_its_outcome(tmp_path):
    notes = list_notes(check(f"{CASES}/np_early.py", sends=2).trace, 3)
    assert ("in_order", 17, "`self.vc[src] < ts[src]` is true: self.vc[0] = 0, ts[0] = 2") in notes
    trace = check_style(tmp_path, "(numpy.array(node.clock) >= 0).all()", "import numpy")
    assert any(note.startswith("`numpy.array(node.clock) >= 0` is [") for _, _, note in list_notes(trace, 3))


def test_a_test_for_emptiness_is_not_said_to_have_read_the_items():
    result = check(str(CASES / "heap_if.py"), sends=2)
    assert "This test may have read these parts of the state: heap[3] = [(2,3.2)], last written in step 3" in result
