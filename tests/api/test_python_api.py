"""Tests of `precede.check`, the Python counterpart of the command: models, options, results and signals."""

import signal
import subprocess
import sys
from contextlib import contextmanager
from dataclasses import dataclass
from inspect import signature
from queue import SimpleQueue
from typing import NamedTuple

import pytest

import precede
from precede import check
from precede.checker.cli.commands.check import check as command
from precede.checker.support.errors import UsageError
from precede.models import Model, Packet, Step


class Count(NamedTuple):
    received: int


@dataclass(frozen=True)
class Eager(Model):
    """Delivers every message on arrival, ignoring causal order."""

    title = "no order at all"

    def start(self, me, processes):
        return Count(0)

    def send(self, state, message):
        return Step(state, tuple(Packet(message.sender, d, message, None) for d in sorted(message.dests)))

    def receive(self, state, packet):
        return Step(Count(state.received + 1), delivered=(packet.message,))


@pytest.mark.parametrize("model", [Eager, Eager(), pytest.param(f"{__file__}:Eager", id="file"), "null"])
def test_a_model_may_be_given_as_class_instance_file_or_name(model):
    result = check(model, sends=2, property="CausalOrder")
    assert not result.holds and not result and result.exit_code == 12
    assert (
        result.properties["CausalOrder"].trace_length == len(result.trace.steps) == 3
    )  # the second message overtakes the first
    assert result.json["judged"]["deliveries"] == 48  # counted at the light abstraction level


def test_a_failed_assertion_shows_the_counterexample():
    result = check(Eager, sends=2)
    with pytest.raises(AssertionError, match=r"although 1\.1[\s\S]*too early: before[\s\S]*1\.2 is delivered at 2"):
        assert result.holds, result


def test_a_locally_defined_class_works_with_a_helper_process():
    class Local(NamedTuple):
        received: int

    @dataclass(frozen=True)
    class Inner(Eager):
        def start(self, me, processes):
            return Local(0)

        def receive(self, state, packet):
            return Step(Local(state.received + 1), delivered=(packet.message,))

    assert check(Inner, sends=5, property="Integrity").holds


def test_a_function_is_a_property():
    def at_most_one(state):
        return state.received <= 1

    assert check(Eager, sends=1, property=at_most_one)
    assert check(Eager, sends=2, property=[at_most_one]).properties["at_most_one"].verdict == "violated"


def test_options_have_the_names_of_the_command():
    doubled = check("ks", sends=2, duplicate=1, reading="KS-2a", dests="unicast")
    assert doubled.properties["Integrity"].verdict == "violated" and doubled.json["readings"]["KS-2"] == "a"
    assert check("sa", sends=2, set={"K": 2}).json["settings"] == ["K=2"]


def test_mistakes_are_typed_errors_of_one_line():
    with pytest.raises(UsageError, match="did you mean ks"):
        check("kss")
    with pytest.raises(UsageError, match="give the class to choose them"):
        check(Eager(), reading="KS-2a")


def test_the_package_is_a_command_too():
    done = subprocess.run([sys.executable, "-m", "precede", "--version"], capture_output=True, text=True)
    assert done.stdout == f"precede, version {precede.__version__}\n"


def test_public_names_are_there():
    assert all(getattr(precede, name) is not None for name in precede.__all__)


def test_every_field_of_the_json_is_an_attribute():
    result = check("rst", sends=2, engine="states")
    assert (result.distinct_states, result.complete, result.bounds["sends"]) == (484, True, 2)
    with pytest.raises(AttributeError, match="no field 'states'"):
        _ = result.states


@pytest.mark.parametrize("mode", [{"engine": "z3", "steps": 4}, {"search": "directed", "runs": 200}], ids=str)
def test_z3_and_directed_search_find_the_same_violation(mode):
    result = check("rst", reading="RST-1b", property="CausalOrder", **mode)
    assert (result.holds, result.exit_code, result.properties["CausalOrder"].trace_length) == (False, 12, 4)
    assert len(result.trace.steps) == 4 and "too early: before" in result


def test_measuring_sizes_gives_no_verdict_of_holds():
    result = check("rst", sends=2, sizes=True)
    assert (result.packets["units"]["largest"], result.holds) == (9, False)


@pytest.mark.parametrize(
    "options",
    [
        {"engine": "state"},
        {"search": "BFS"},
        {"sends": "3"},
        {"steps": 3},
        {"engine": "z3", "lose": 1},
        {"walks": 0},
        {"time_limit": "5"},
        {"search": "directed", "runs": 0},
        {"sizes": True, "property": "Delivery"},
    ],
    ids=str,
)
def test_an_option_that_the_command_refuses_is_refused(options):
    with pytest.raises(UsageError, match=list(options)[-1]):
        check("rst", **options)


def test_the_function_has_every_option_of_the_command():
    flags = {each.opts[-1].lstrip("-").replace("-", "_") for each in command.params if each.expose_value}
    assert flags - {"json"} == set(signature(check).parameters)


@dataclass(frozen=True)
class Signalling(Eager):
    """Raises each signal of `PENDING` in the middle of the search."""

    def receive(self, state, packet):
        while not PENDING.empty():
            signal.raise_signal(PENDING.get())
        return super().receive(state, packet)


PENDING = SimpleQueue()  # the test for hidden state would refill a list, and so repeat the signal


@contextmanager
def pending_signal(number, handler):
    before = signal.signal(number, handler)
    PENDING.put(number)
    try:
        yield
    finally:
        while not PENDING.empty():
            PENDING.get()
        signal.signal(number, before)


@pytest.mark.parametrize(
    "mode", [{}, {"engine": "states"}, {"search": "directed"}, {"sizes": True}, {"silence": 1}], ids=str
)
def test_ctrl_c_reaches_the_caller(mode):
    with pending_signal(signal.SIGINT, signal.default_int_handler), pytest.raises(KeyboardInterrupt):
        check(Signalling(), sends=2, **mode)


def test_the_callers_handler_gets_sigterm_after_the_search_has_stopped():
    heard = []
    with pending_signal(signal.SIGTERM, lambda number, frame: heard.append(number)):
        result = check(Signalling(), sends=3, property="Integrity")
    assert (heard, result.verdict, result.stopped) == ([signal.SIGTERM], "incomplete", "interrupted")


def test_an_ignored_signal_and_the_callers_alarm_are_left_alone():
    before = signal.setitimer(signal.ITIMER_REAL, 10_000)
    try:
        with pending_signal(signal.SIGINT, signal.SIG_IGN):
            assert check(Signalling(), sends=2, property="Integrity", time_limit=1000).holds
        assert signal.getitimer(signal.ITIMER_REAL)[0] > 2000
    finally:
        signal.setitimer(signal.ITIMER_REAL, *before)


def test_a_violated_claim_is_shown_with_its_statement():
    """A claim is a statement of a paper; C-J-B1 bounds the size of Jang's control information (CI)."""
    assert 'C-J-B1 does not hold ("a component of CI has at most' in check("jang", sends=3, property="C-J-B1")
