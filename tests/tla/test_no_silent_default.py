"""Tests that the translation to TLA+ refuses what it cannot translate, with the line, and never leaves it out."""

import textwrap
from pathlib import Path

import pytest

from precede.checker.cli import run
from precede.checker.core.loading import load_model
from precede.checker.prover.trusted.symexec.errors import Unsupported
from precede.checker.tlc.codegen.modules import translate_source
from tests.common.support.tla_runs import needs_java
from tests.common.support.translated_calls import compare_calls

CLOSURE = str(Path(__file__).parents[1] / "cases" / "tla" / "closure.py")
MODEL = """
import collections, contextlib, dataclasses, functools
from precede.models import Model, Packet, Step

FIRST, SECOND, SEEN = {{"a": 1}}, {{"a": 2}}, []

def drain(state):
    while state["held"]:
        yield state["held"].pop(0)

def count():
    n = 0
    while True:
        yield n

async def settle(state):
    state["n"] = 1

@dataclasses.dataclass
class Cached:
    n: int

    @functools.cached_property
    def double(self):
        return 2 * self.n

class Doubling:
    def __setattr__(self, name, value):
        object.__setattr__(self, name, 2 * value)

@dataclasses.dataclass
class Parity:
    n: int

    def __eq__(self, other):
        return self.n % 2 == other.n % 2

class M(Model):
    direct, load = False, "broadcast"

    def start(self, me, processes):
        return {{"me": me, "n": 0, "held": []}}

    def send(self, state, message):
        return Step(state, [Packet(message.sender, d, message, ("data", 1, 2)) for d in message.dests])

    def receive(self, state, packet):  # receive
        state["held"].append(packet.message)
{body}
        delivered, state["held"] = state["held"], []
        return Step(state, delivered=delivered)
"""
# The line that the refusal names is marked with `#!`.
REFUSED = {
    "undefined name": ('state["n"] = missing  #!', "no value for `missing`"),
    "name from a comprehension": ('any((m := x) for x in state["held"])\nstate["n"] = m.number  #!', "value for `m`"),
    "outer name in a comprehension": ('m = 0\nany((m := x.number) for x in state["held"])  #!', "`:=`"),
    "function from a loop": ('for k in (1, 2):\n    f = lambda: 1\nstate["n"] = f()  #!', "no value for `f`"),
    "changed default": ('k = 1\nf = lambda k=k: k\nk = 2\nstate["n"] = f()  #!', "default of `k`"),
    "attribute of a function": ('f = lambda: 1\nstate["n"] = len(f.__name__)  #!', "`__name__` of a function"),
    "missing setting": ('state["n"] = self.limit  #!', "`limit` is not found"),
    "surplus argument": ('state["n"] = (lambda: 1)(2)  #!', "an argument too many"),
    "effect in assert": ('assert state["held"].pop()  #!', "assertions and output are left out"),
    "effect in print": ("""print(f"{state['held'].pop()!r}")  #!""", "assertions and output are left out"),
    "global list": ("SEEN.append(1)  #!", "outside the state"),
    "either list": ('a, b = [], []\n(a if state["me"] == 1 else b).append(1)  #!', "changed in place"),
    "either table": ('state["n"] = (FIRST if state["me"] == 1 else SECOND)["a"]  #!', "table that varies"),
    "formatted None": ('state["n"] = len(str(None))  #!', "formatting"),
    "varying type": ('x = packet if state["me"] == 1 else 1\nstate["n"] = int(type(x) is Packet)  #!', "type varies"),
    "star pattern": ('match packet.control:  #!\n    case ("data", *rest):\n        state["n"] = 1', "the pattern"),
    "try with a defaultdict": (
        'd = collections.defaultdict(int)\ntry:  #!\n    state["n"] = d[1]\nexcept KeyError:\n    state["n"] = 1',
        "raises KeyError",
    ),
    "first of a generator": ("next(drain(state))  #!", "may not run to its end"),
    "unused generator": ("drain(state)  #!", "may not run to its end"),
    "loop beside a generator": ('n = 0\nfor m in drain(state):  #!\n    n += len(state["held"])', "generator changes"),
    "lazy filter": ('for k in (k for k in (1, 2) if state["n"] == 0):  #!\n    state["n"] = k', "its generator reads"),
    "iterator used twice": ('g = (k for k in (1, 2))  #!\nstate["n"] = sum(g) + sum(g)', "used more than once"),
    "iterator in a loop": ('g = iter([1])  #!\nfor k in (1, 2):\n    state["n"] += sum(g)', "used more than once"),
    "stale generator": (
        'g = (state["n"] == k for k in (0, 2))  #!\nstate["n"] = 1\nstate["n"] = int(any(g))',
        "may change before it is used up",
    ),
    "lazy filter in a variable": (
        'g = (k for k in (1, 2) if state["n"] == 0)  #!\nfor k in g:\n    state["n"] = k',
        "may change before it is used up",
    ),
    "numbered lazy filter": (
        'for _, k in enumerate(k for k in (1, 2) if state["n"] == 0):  #!\n    state["n"] = k',
        "its generator reads",
    ),
    "argument used twice": ('f = lambda g: sum(g) + sum(g)\nstate["n"] = f(iter([1]))  #!', "used more than once"),
    "coroutine": ("settle(state).send(None)  #!", "settle is a coroutine"),
    "cached property": ('state["n"] = Cached(1).double  #!', "`double` is cached"),
    "__setattr__": ("Doubling().n = 1  #!", "__setattr__"),
    "partial": ('state["n"] = functools.partial(max, 1)(2)  #!', "partial is called"),
    "context manager": ('with contextlib.nullcontext():  #!\n    state["n"] = 1', "the statement `with"),
    "local decorator": ("@functools.cache\ndef f():  #!\n    return 1", "is not translated"),
    "failure of the translator": ("from math import nothing  #!", "precede's translator fails"),
}


def write_model(folder, body, name="model"):
    file = folder / f"{name}.py"
    file.write_text(MODEL.format(body=textwrap.indent(body, " " * 8)))
    return file


def assert_refused(file, marker, cause):
    (line,) = (number for number, text in enumerate(file.read_text().splitlines(), 1) if marker in text)
    with pytest.raises(Unsupported, match=f"line {line}: .*{cause}"):
        translate_source(load_model(f"{file}:M"), "M")


@pytest.mark.parametrize(("body", "cause"), REFUSED.values(), ids=REFUSED)
def test_what_is_not_translated_is_refused_with_its_line(tmp_path, body, cause):
    assert_refused(write_model(tmp_path, body), "#!", cause)


def test_a_method_that_never_returns_is_not_one_that_waits(tmp_path):
    assert_refused(write_model(tmp_path, "raise ValueError"), "# receive", "no way to return from receive")


def test_an_endless_generator_is_not_a_dead_path(tmp_path):
    file = write_model(tmp_path, 'if state["me"] == 1:\n    state["n"] = next(count())')
    assert_refused(file, "while True", "no way out of a loop")


def test_a_refusal_outlasts_the_rounds_of_a_loop(tmp_path):
    body = """
def pick(me):
    if me == 1:
        return len
    return 0
for k in (1, 2):
    if k == state["me"]:
        pick(k)  #!
    state["n"] = k"""
    assert_refused(write_model(tmp_path, body), "#!", "len is used as data")


def test_a_refused_model_gets_no_files(tmp_path, capsys):
    file = write_model(tmp_path, 'state["n"] = missing')
    assert run(["tlc", f"{file}:M", "--write-spec", str(tmp_path / "out")]) == 150
    assert "unsupported" in capsys.readouterr().err
    assert not (tmp_path / "out").exists()


def test_formulas_whose_side_condition_fails_give_no_module(tmp_path, capsys):
    text = """
from contextlib import suppress
from precede.models import Model, Packet, Step

class M(Model):
    load = "broadcast"

    def start(self, me, processes):
        return 0

    def send(self, state, message):
        with suppress(KeyError):  # only the formulas have this
            state = next(iter(message.dests))  # and they assume that there is only one
        return Step(state, [Packet(message.sender, d, message, 0) for d in message.dests])

    def receive(self, state, packet):
        return Step(state, delivered=[packet.message])
"""
    (tmp_path / "first.py").write_text(text)
    assert run(["tlc", str(tmp_path / "first.py"), "--write-spec", str(tmp_path / "out")]) == 150
    assert "unsupported" in capsys.readouterr().err


def test_the_module_of_a_returned_function_has_its_steps():
    text = translate_source(load_model(CLOSURE), "M")
    assert "OnWrite(" in text.partition("OnReceive(state, packet) ==")[2]


@needs_java
@pytest.mark.external
def test_tlc_finds_the_violation_behind_a_returned_function(tmp_path, capsys):
    assert run(["tlc", CLOSURE, "--sends=2", "--processes=2", "--write-spec", str(tmp_path)]) == 0
    assert run(["tlc", str(tmp_path / "ClosureModel.tla")]) == 12
    assert "CausalOrder" in capsys.readouterr().out


TRANSLATED = (
    'def adder(k):\n    return lambda n: n + k\nk = 5\nstate["n"] = adder(1)(state["n"]) + adder(state["me"])(k)',
    """
def counter(n):
    def step():
        nonlocal n
        n += 1
        return n
    return step
a, b = counter(state["n"]), counter(state["me"])
for k in (1, 2):
    a()
state["n"] = a() + 2 * b()""",
    """
def choose(state):
    if state["me"] == 1:
        return lambda: state["held"].clear()
    return lambda: state["held"].extend(list(state["held"][:0]))
choose(state)()""",
    'state["n"] += int(Parity(state["me"]) in [Parity(5)])',
)


@needs_java
@pytest.mark.external
def test_returned_functions_and_own_equality_compute_in_tla_what_they_compute_in_python(tmp_path):
    names = [f"{write_model(tmp_path, body, f'model{number}')}:M" for number, body in enumerate(TRANSLATED)]
    agreement, output = compare_calls([CLOSURE, *names], tmp_path)
    assert agreement == dict.fromkeys([CLOSURE, *names], True), output
