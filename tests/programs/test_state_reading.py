"""precede reads the state of a Python program. Wherever the program keeps something, it is seen, or nothing is read."""

import shlex
import shutil
import sys
from contextlib import closing
from pathlib import Path
from textwrap import indent

import pytest

from precede import check
from precede.checker.programs.child import ChildProcess
from precede.checker.programs.control import STATE_REQUEST
from precede.checker.programs.search import driver, guess_testing
from precede.checker.render.report import format_verdict
from precede.checker.support.errors import UsageError
from tests.common.fixtures.example_nodes import copy_example
from tests.common.support.other_pythons import install_python

INIT = b'{"type":"init","me":1,"processes":2,"seed":1,"time":1800000000001}'
TIMER = b'{"type":"timer","time":1800000060001}'
ANSWER = 'print("{}", flush=True)'


def read_states(source, inputs=(INIT, TIMER, TIMER, INIT), python=sys.executable):
    """Return what the injected code says after each input."""
    Path("program.py").write_text(f"import json, sys\n{source}\n")
    Path("helper.py").write_text("count = 0\ndef bump():\n    global count\n    count += 1\n")
    child = ChildProcess([str(python), "program.py"], 60, set(), "states")
    with closing(child):
        return [child.request(line) and child.request(STATE_REQUEST).decode() for line in inputs]


def read_refusal(source, python=sys.executable):
    """Return what the injected code says after the first input, also if the program has begun another line."""
    Path("program.py").write_text(f"import json, sys\n{source}\n")
    child = ChildProcess([str(python), "program.py"], 60, set(), "states")
    with closing(child):
        child.request(INIT)
        return (child.request(STATE_REQUEST).strip() or child.request(b"")).decode()


def in_loop(reset, step, before=""):
    """Return a program that runs `reset` on init, and `step` on any other input."""
    body = f'if json.loads(line)["type"] == "init":\n{indent(reset, "    ")}\nelse:\n{indent(step, "    ")}\n{ANSWER}'
    return f"{before}\nfor line in sys.stdin:\n{indent(body, '    ')}"


def in_function(source):
    return f"def main():\n{indent(source, '    ')}\nmain()"


def slow(cases, fast=()):
    return [pytest.param(name, marks=() if name in fast else pytest.mark.slow) for name in cases]


CLOSURE = "def make():\n    n = 0\n    def bump():\n        nonlocal n\n        n += 1\n    return bump"
DATACLASS = (
    "from dataclasses import dataclass, field\n@dataclass\nclass C:\n    items: list = field(default_factory=list)"
)
SUBCLASS = "class B: pass\nclass C(B): pass\nc = C()"
COUNTER = "def f():\n    n = 0\n    while True:\n        yield (n := n + 1)"
SEEN = {
    "global": in_loop("n = 0", "n += 1"),
    "local": in_function(in_loop("n = 0", "n += 1")),
    "cell": in_function(in_loop("n = 0", "n = (lambda: n + 1)()")),
    "global of a function": in_loop("n = 0", "bump()", "def bump():\n    global n\n    n += 1"),
    "global of a new function": in_loop("n = 0", "def bump():\n    global n\n    n += 1\nbump()"),
    "read only in a handler": in_loop("n = 0", "try:\n    n = 1 / 0\nexcept ZeroDivisionError:\n    n += 1"),
    "closure": in_loop("bump = make()", "bump()", CLOSURE),
    "default argument": in_loop("def bump(seen=[]): seen.append(0)", "bump()"),
    "function attribute": in_loop("f.n = 0", "f.n += 1", "def f(): pass"),
    "class attribute": in_loop("C.n = 0", "C.n += 1", "class C: pass"),
    "base class": in_loop("type(c).__base__.n = 0", "type(c).__base__.n += 1", SUBCLASS),
    "instance": in_loop("c = C(); c.n = 0", "c.n += 1", "class C: pass"),
    "slot": in_loop("c = C(); c.n = 0", "c.n += 1", "class C: __slots__ = ('n',)"),
    "attribute of a list": in_loop("c = C(); c.n = 0", "c.n += 1", "class C(list): pass"),
    "dataclass": in_loop("c = C()", "c.items.append(0)", DATACLASS),
    "named tuple": in_loop("c = C(0)", "c = C(c.n + 1)", "import collections\nC = collections.namedtuple('C', 'n')"),
    "typed dict": in_loop("c = C(n=0)", "c['n'] += 1", "import typing\nclass C(typing.TypedDict):\n    n: int"),
    "enum": in_loop("c = C.A", "c = C(c.value + 1)", "import enum\nC = enum.Enum('C', 'A B D')"),
    "counter": in_loop("c = collections.Counter()", "c.update('a')", "import collections"),
    "deque": in_loop("c = collections.deque([0, 1, 2])", "c.rotate()", "import collections"),
    "bound method": in_loop("add = [].append", "add(0)"),
    "partial": in_loop("add = partial(list.append, [])", "add(0)", "from functools import partial"),
    "generator's variable": in_loop("g = f()", "next(g)", COUNTER),
    "generator's position": in_loop("g = f()", "next(g)", "def f():\n    yield\n    yield"),
    "generator's loop": in_loop("g = f()", "next(g)", "def f():\n    for _ in range(9):\n        yield"),
    "generator's list": in_loop("g = f()", "next(g)", "def f():\n    for _ in [0] * 9:\n        yield"),
    "generator's delegate": in_loop("g = f()", "next(g)", "def f():\n    yield from (0,) * 9"),
    "generator expression": in_loop("g = (0 for _ in [0] * 9)", "next(g)"),
    "iterator": in_loop("g = iter([0, 0, 0])", "next(g)"),
    "itertools.count": in_loop("g = itertools.count()", "next(g)", "import itertools"),
    "own module": in_loop("helper.count = 0", "helper.bump()", "import helper"),
    "late import": in_loop("import helper; helper.count = 0", "import helper; helper.bump()"),
    "library module": in_loop("json.n = 0", "json.n += 1"),
    "library function": in_loop("json.dumps.n = 0", "json.dumps.n += 1"),
    "library class": in_loop("json.JSONEncoder.n = 0", "json.JSONEncoder.n += 1"),
    "computed name": in_loop("setattr(json, k, 0)", "setattr(json, k, getattr(json, k) + 1)", "k = 'ab'[::-1]"),
    "builtins": in_loop("builtins.n = 0", "builtins.n = n + 1", "import builtins"),
    "arguments": in_loop("del sys.argv[1:]", "sys.argv.append('')"),
    "stream": in_loop("sys.stdin.n = 0", "sys.stdin.n += 1"),
    "type": in_loop("n = 1", "n = 1.0 if n is True else True"),
    "sharing": in_loop("a = [[], [], []]", "a = [a[0], a[0], a[1]]"),
    "order of a dict": in_loop("d = dict.fromkeys('abc')", "d[k] = d.pop(k := next(iter(d)))"),
    "order of an OrderedDict": in_loop(
        "d = OrderedDict.fromkeys('abc')", "d.move_to_end(next(iter(d)))", "from collections import OrderedDict"
    ),
    "read only in finally": in_function(in_loop("n = 0", "try:\n    m = 1\nfinally:\n    n += 1")),
    "written on one path": in_loop("n = 0", "if not line:\n    n = 0\nn += 1"),
    "read in a comprehension": in_function(in_loop("n = 0", "[n := n + 1 for _ in 'a']")),
    "read in a class body": in_loop("n = 0", "class C:\n    m = n + 1\nn = C.m"),
    "deleted": in_loop("a = b = 0", "try:\n    del a\nexcept NameError:\n    del b"),
    "hidden built-in": in_loop(
        "min, max = BOTH", "try:\n    del min\nexcept NameError:\n    del max", "BOTH = min, max"
    ),
    "generator's name": in_loop("g = (_ for _ in ())", "g.__name__ += '.'"),
    "where a set pops": in_loop("s = {1, 2, 3}", "s.add(s.pop())"),
}  # fmt: skip


@pytest.mark.parametrize("place", slow(SEEN, ("global of a new function", "generator's loop", "computed name")))
def test_what_a_program_keeps_changes_its_digest(place):
    states = read_states(SEEN[place], (INIT, TIMER, TIMER, INIT, TIMER, TIMER, INIT))
    assert all(state.startswith("#state ") for state in states), states
    assert len(set(states[3:6])) == 3 and states[3] == states[6]


COPIES = {
    "string": ("a = b = str(10**9)", "b = str(10**9)", "a is b"),
    "integer": ("a = b = int('100000')", "b = int('100000')", "a is b"),
    "float": ("a = b = float('1')", "b = float('1')", "a is not b"),
    "tuple": ("a = b = tuple('ab')", "b = tuple('ab')", "a is (b if line else None)"),
    "constant": ("a = (lambda: 'one')()", "a = ''.join(['o', 'ne'])", "a is (lambda: 'one')()"),
    "operator": ("from operator import is_; a = b = str(10**9)", "b = str(10**9)", "is_(a, b)"),
}


@pytest.mark.parametrize("kind", slow(COPIES, ("string",)))
def test_an_equal_copy_changes_the_digest_of_a_program_that_compares_identities(kind):
    reset, step, test = COPIES[kind]
    states = read_states(in_loop(reset, f"is_same = {test}\n{step}"))
    assert all(state.startswith("#state ") for state in states), states
    assert states[0] != states[1] == states[2] and states[0] == states[3]


COUNTING_LOOPS = {
    "enumerate": f"for _, line in enumerate(sys.stdin):\n    {ANSWER}",
    "outer loop": f"for _ in range(9):\n    input()\n    {ANSWER}",
    "outer loop over a list": f"for _ in [0] * 9:\n    input()\n    {ANSWER}",
    "position": f"input()\n{ANSWER}\n" * 5,
    "recursion": f"def serve():\n    input()\n    {ANSWER}\n    serve()\nserve()",
    "operand": f"def serve(n):\n    input()\n    {ANSWER}\n[serve(0), serve(0), serve(0), serve(0), serve(0)]",
}


@pytest.mark.parametrize("loop", slow(COUNTING_LOOPS, ("enumerate",)))
def test_what_only_a_frame_keeps_changes_the_digest(loop):
    states = read_states(COUNTING_LOOPS[loop])
    assert all(state.startswith("#state ") for state in states) and len(set(states)) == 4, states


USE = f"event = json.loads(line); kind = event['type']; {ANSWER}"
ANNOTATED = "import argparse, logging, typing\nclass C:\n    def f(self): pass\nc: typing.Optional[C] = None"
PURE_CALLS = "dataclasses.is_dataclass([].copy()); math.gcd(2, 3); any(each for each in line)"
FORGETTING_LOOPS = {
    "for": f"for line in sys.stdin:\n    {USE}",
    "function": in_function(f"for line in sys.stdin:\n    {USE}\n    [kind for _ in event]"),
    "bytes": f"for line in sys.stdin.buffer:\n    {USE}",
    "readline": f"while True:\n    line = sys.stdin.readline()\n    {USE}",
    "input": f"while True:\n    try:\n        line = input()\n    except EOFError:\n        break\n    {USE}",
    "next": f"while True:\n    line = next(sys.stdin)\n    {USE}",
    "sentinel": f"for line in iter(sys.stdin.readline, ''):\n    {USE}",
    "map": f"for line in map(str.strip, sys.stdin):\n    {USE}",
    "generator": f"def read():\n    for line in sys.stdin:\n        yield line\nfor line in read():\n    {USE}",
    "method": f"class C:\n    def read(self): return input()\nread = C().read\nwhile line := read():\n    {USE}",
    "identity": f"NONE = object()\nfor line in sys.stdin:\n    line is NONE\n    {USE}",
    "annotations": f"{ANNOTATED}\nfor line in sys.stdin:\n    {USE}",
    "pure library": f"import dataclasses, math\nfor line in sys.stdin:\n    {PURE_CALLS}\n    {USE}",
    "unused clock": f"import os, time\nDEBUG = os.environ.get('DEBUG')\nfor line in sys.stdin:\n    {USE}",
}


@pytest.mark.parametrize("loop", slow(FORGETTING_LOOPS, ("function",)))
def test_the_last_input_is_no_part_of_the_state(loop):
    states = read_states(FORGETTING_LOOPS[loop], [INIT, TIMER] * 40)  # CPython rewrites code that runs often
    assert len(set(states)) == 1 and states[0].startswith("#state "), set(states)


FINALLY = "def f():\n    try:\n        yield\n    finally:\n        pass"
THREAD = "import _thread, time\n_thread.start_new_thread(time.sleep, (99,))\ntime.sleep(1)"
BUMP = "def bump(*_):\n    global n\n    n += 1\n    return 'bumped'\n"
COPYING = "import copy, copyreg\nclass C: pass\ncopyreg.pickle(C, bump)"
WEAK = "import weakref\nclass C: pass\nc = C()\n"
HINTED = "import typing\ndef f(x: '[n]'): pass"
ONE_STEP = f"input(); {ANSWER}; input()"
RUN_NODE = "import runpy\nfor n in range(9):\n    runpy.run_path('node.py')"
ABSTRACT = "import abc, collections.abc\nclass A(abc.ABC): pass\n"
HOOKED = "import abc\nclass A(abc.ABC):\n    __subclasshook__ = classmethod(lambda cls, other: bool(line))"
OVERLOADED = "import typing\ndef f(): pass"
FRACTIONS = "import fractions, itertools\nc = itertools.count(fractions.Fraction(1, 2))"
OPAQUE = {
    "abstract class": (in_loop("pass", "A.register(int)", ABSTRACT), "register"),
    "abstract class of the library": (in_loop("pass", "collections.abc.Sized.register(int)", ABSTRACT), "register"),
    "cache of subclasses": (in_loop("pass", "isinstance(0, A)", HOOKED), "__subclasshook__"),
    "audit hook": (in_loop("n = 0", "pass", BUMP + "n = 0\nsys.addaudithook(bump)"), "addaudithook"),
    "error handler": (
        in_loop("n = 0", "'\\xe9'.encode('ascii', 'x')", BUMP + "import codecs\ncodecs.register_error('x', bump)"),
        "register_error",
    ),
    "codec": (in_loop("n = 0", "'a'.encode('x')", BUMP + "import codecs\ncodecs.register(bump)"), "register"),
    "garbage collector": (in_loop("n = 0", "pass", BUMP + "import gc\ngc.callbacks.append(bump)"), "bump"),
    "warning": (in_loop("n = 0", "pass", BUMP + "import warnings\nwarnings.showwarning = bump"), "bump"),
    "overloads": (in_loop("pass", "typing.get_overloads(f) or typing.overload(f)", OVERLOADED), "get_overloads"),
    "capacity": (in_loop("a = []", "a.__sizeof__(); a.extend(range(99)); del a[50:]"), "__sizeof__"),
    "extension": (in_loop("pass", "packer.compress(b'a')", "import zlib\npacker = zlib.compressobj()"), "Compress"),
    "iterator of a dict": (in_loop("pass", "next(keys)", "keys = iter(dict.fromkeys('ab'))"), "dict_keyiterator"),
    "generator of random numbers": (in_loop("pass", "r.random()", "import random\nr = random.Random(1)"), "Random"),
    "file": (in_loop("pass", "open('count', 'a').write('.')"), "a file"),
    "open file": (in_loop("pass", "file.write('.')", "import io\nfile = io.StringIO()"), "StringIO"),
    "environment": (in_loop("pass", "os.environ['N'] = '1'", "import os"), "module os"),
    "clock": (in_loop("pass", "time()", "from time import time"), "a clock"),
    "random": (in_loop("pass", "draw()", "from random import random as draw"), "random numbers"),
    "logging": (in_loop("pass", "log.setLevel(log.level + 1)", "import logging\nlog = logging.getLogger()"), "logging"),
    "cache": (in_loop("pass", "f(line)", "import functools\nf = functools.cache(len)"), "_lru_cache_wrapper"),
    "array": (in_loop("pass", "a.append(0)", "import array\na = array.array('b')"), "array"),
    "context": (in_loop("pass", "v.set(1)", "import contextvars\nv = contextvars.ContextVar('v')"), "ContextVar"),
    "cycle": (in_loop("pass", "next(c)", "import itertools\nc = itertools.cycle('ab')"), "cycle"),
    "count": (in_loop("pass", "next(c)", FRACTIONS), "a count"),
    "thread": (in_loop("pass", "pass", THREAD), "threads"),
    "globals": (in_loop("n = 0", "globals()['n'] += 1"), "globals"),
    "eval": (in_loop("n = 0", "exec('n += 1')"), "exec"),
    "frame": (in_loop("n = 0", "sys._getframe().f_globals['n'] += 1"), "_getframe"),
    "function's globals": (in_loop("n = 0", "(lambda: 0).__globals__['n'] += 1"), "__globals__"),
    "all modules": (in_loop("n = 0", "sys.modules[__name__].n += 1"), "uses"),
    "setting of sys": (in_loop("pass", "sys.setrecursionlimit(sys.getrecursionlimit() + 1)"), "recursionlimit"),
    "finalizer": (in_loop("c = C()", "c = C()", "class C:\n    def __del__(self): pass"), "__del__"),
    "finally": (in_loop("g = f()", "g = f()", FINALLY), "generator"),
    "reduce": (f"import functools\nfunctools.reduce(lambda n, line: {ANSWER} or n + 1, sys.stdin, 0)", "cannot follow"),
    "zip": (f"for _ in zip(range(9), sys.stdin):\n    {ANSWER}", "cannot follow"),
    "patched library": (in_loop("n = 0", "json.dumps({0})", BUMP + "json.JSONEncoder.default = bump"), "bump"),
    "copy function": (in_loop("n = 0", "copy.copy(C())", BUMP + COPYING), "bump"),
    "weak reference": (in_loop("pass", "c = None", BUMP + WEAK + "r = weakref.ref(c, bump)"), "bump"),
    "weakref.finalize": (in_loop("pass", "c = None", BUMP + WEAK + "weakref.finalize(c, bump)"), "bump"),
    "dead finalizer": (in_loop("pass", "c = None", "exec('class C:\\n def __del__(self): 0')\nc = C()"), "__del__"),
    "dead finally": (in_loop("pass", "g = None", f"exec({FINALLY!r})\nnext(g := f())"), "generator"),
    "type hints": (in_loop("n = 0", "n = typing.get_type_hints(f)['x']", HINTED), "get_type_hints"),
    "field": (in_loop("pass", "fields(C)[0].repr += 1", DATACLASS + "\nfrom dataclasses import fields"), "fields"),
    "runpy": (f"open('node.py', 'w').write({ONE_STEP!r})\n{RUN_NODE}", "runpy"),
    "early answer": (f"for line in sys.stdin:\n    {ANSWER}\n    print(end=' ')", "exactly one answer"),
}  # fmt: skip


@pytest.mark.parametrize("place", slow(OPAQUE, ("reduce", "environment", "patched library")))
def test_what_cannot_be_read_gives_no_digest(place):
    source, reason = OPAQUE[place]
    answer = read_refusal(source)
    assert answer.startswith("#opaque ") and reason in answer, answer


def test_an_interpreter_with_the_jit_compiler_gives_no_digest(monkeypatch):
    monkeypatch.setenv("PYTHON_JIT", "1")
    (answer,) = read_states(in_loop("pass", "pass"), [INIT])
    assert answer.startswith("#opaque runs on a Python whose JIT" if sys._jit.is_available() else "#state ")


@pytest.mark.slow
def test_an_interpreter_without_ctypes_gives_no_digest(monkeypatch):
    Path("missing").mkdir()
    Path("missing/_ctypes.py").write_text("raise ImportError")
    monkeypatch.setenv("PYTHONPATH", str(Path("missing").resolve()))
    assert read_states(in_loop("pass", "pass"), [INIT]) == ["#opaque runs on a Python without ctypes"]


DEFERRED = "import dataclasses, functools\nclass C:\n    a: n\ndef f(x: n): pass"
FREEZING = f"{DEFERRED}\nfreeze = dataclasses.dataclass(frozen=True)"
NEW_OPAQUE = {
    "lazy import": (in_loop("pass", "helper.bump()", "lazy import helper"), "lazy_import"),
    "deferred annotation": (in_loop("n = 0", "n = f.__annotate__(1)['x']", "def f(x: [n]): pass"), "__annotate__"),
    "late dataclass": (in_loop("n = 0", "dataclasses.dataclass(C)", DEFERRED), "dataclasses.dataclass"),
    "late decorator": (
        in_loop("n = 0", "freeze(C)", FREEZING),
        "wrap",
    ),
    "late dispatch": (in_loop("n = 0", "functools.singledispatch(len).register(f)", DEFERRED), "singledispatch"),
    "late method": (in_loop("n = 0", "functools.singledispatchmethod(len).register(f)", DEFERRED), "register"),
}


@pytest.mark.parametrize("place", NEW_OPAQUE)
def test_what_only_a_new_python_can_hide_gives_no_digest(place):
    source, reason = NEW_OPAQUE[place]
    (answer,) = read_states(source, [INIT])
    assert answer.startswith("#opaque ") and reason in answer, answer


def test_what_a_frozen_dict_holds_changes_the_digest():
    states = read_states(in_loop("d = frozendict(items=[])", "d['items'].append(0)"))
    assert states[0].startswith("#state ") and len(set(states)) == 3 and states[0] == states[3], states


@pytest.mark.external
@pytest.mark.skipif(not shutil.which("micromamba"), reason="needs micromamba, which installs other Pythons")
@pytest.mark.parametrize("version", ["3.11", "3.12", "3.13", "3.14"])
def test_the_state_is_read_on_an_older_python(version, tmp_path):
    python = install_python(version, tmp_path / "other")
    for place, source in SEEN.items():
        states = read_states(source, (INIT, TIMER, TIMER, INIT, TIMER, TIMER, INIT), python)
        assert states[3].startswith("#state ") and len(set(states[3:6])) == 3 and states[3] == states[6], place
    for loop, source in COUNTING_LOOPS.items():
        states = read_states(source, python=python)
        assert all(state.startswith("#state ") for state in states) and len(set(states)) == 4, loop
    for kind, (reset, step, test) in COPIES.items():
        states = read_states(in_loop(reset, f"is_same = {test}\n{step}"), python=python)
        assert states[0] != states[1] == states[2] and states[0] == states[3], kind
    for place, (source, reason) in OPAQUE.items():
        answer = read_refusal(source, python)
        assert answer.startswith("#opaque ") and reason in answer, place
    for loop, source in FORGETTING_LOOPS.items():
        (state,) = set(read_states(source, [INIT, TIMER] * 40, python))
        assert state.startswith("#state "), loop


ECHO = {"processes": 2, "sends": 1, "self": "network", "property": ["Agreement", "Delivery", "Integrity"]}
HIDING_PLACES = {
    "global": ("", "acks"),
    "class": ("class Box: pass\n", "Box.acks"),
    "library": ("", "json.acks"),
    "environment": ("import os\n", "os.environ['ACKS']"),
}


def check_echo(monkeypatch, *changes, **options):
    """Check majority echo with acknowledgements as if its sequences were too many to be tested, even by a sample."""
    monkeypatch.setattr(driver, "INITIAL_SEARCH_STATES", 20)
    monkeypatch.setattr(guess_testing, "READ_SEQUENCES", 0)
    monkeypatch.setattr(guess_testing, "TOO_MANY_SEQUENCES", 0)
    monkeypatch.setattr(guess_testing, "sample_chunks", lambda *_, count: iter(()))
    copy_example("majority_echo.py", *changes)
    return check(program=f"{shlex.quote(sys.executable)} majority_echo.py loop acks", **ECHO, **options).result


def test_the_verdict_says_that_it_rests_on_the_reading(monkeypatch):
    result = check_echo(monkeypatch)
    assert result.verdict == "holds" and "precede read the program's variables" in " ".join(result.notes)
    assert ", assuming that the program has no state outside the variables that were read" in format_verdict(result)
    assert result.as_json()["read_states"] == result.read_states > 0


def test_a_black_box_is_not_read(monkeypatch):
    monkeypatch.delattr(guess_testing, "StateReader")
    result = check_echo(monkeypatch, black_box=True)
    assert (result.verdict, result.as_json()["read_states"]) == ("incomplete", None)


def test_only_a_program_can_be_a_black_box():
    with pytest.raises(UsageError, match="--black-box is about a program"):
        check("bss", black_box=True)


BUG = """\
    is_ack = "ack" in event.get("body", ())
    if event["type"] == "init":
        {reset}
    elif is_ack and event["from"] == me:
        {mark}
    elif is_ack and {is_marked} and not delivered:
        delivered = sorted(done)
"""
"""A process delivers again if its own acknowledgement has come before another one."""
HIDDEN_MARKS = {
    "identity": ("", "a = b = str(10**9)", "b = str(10**9)", "a is not b"),
    "abstract class": (
        "import abc\nclass A(abc.ABC): pass\n", "C = type('C', (), {})", "A.register(C)", "issubclass(C, A)"
    ),
    "closure": (
        "def make():\n    marks = []\n    return marks.append, lambda: bool(marks)\n", "mark, is_marked = make()",
        "mark(0)", "is_marked()",
    ),
    "iterator": ("", "marks = iter([0])", "next(marks, 0)", "not marks.__length_hint__()"),
    "file": ("import tempfile\nfile = tempfile.TemporaryFile()\n", "file.seek(0)", "file.seek(1)", "file.tell()"),
    "extension": ("import array\n", "marks = array.array('b')", "marks.append(0)", "marks"),
}  # fmt: skip


@pytest.mark.slow
@pytest.mark.parametrize("place", HIDDEN_MARKS)
def test_a_wrong_program_with_hidden_state_is_refuted(monkeypatch, place):
    monkeypatch.setattr(driver, "INITIAL_SEARCH_STATES", 20)
    monkeypatch.setattr(guess_testing, "READ_SEQUENCES", 0)
    before, reset, mark, is_marked = HIDDEN_MARKS[place]
    bug = BUG.format(reset=reset, mark=mark, is_marked=is_marked)
    changes = ("options = ", before + "options = "), ("    answer = {", bug + "    answer = {")
    copy_example("majority_echo.py", *changes)
    result = check(program=f"{shlex.quote(sys.executable)} majority_echo.py loop acks", **ECHO).result
    assert [p.name for p in result.properties if p.verdict == "violated"] == ["Integrity"]


NODE_ECHO = """\
const make = () => { let isMarked = false; return [() => { isMarked = true; }, () => isMarked]; };
let me, all, done, mark, isMarked;
require("readline").createInterface({input: process.stdin}).on("line", (line) => {
  const event = JSON.parse(line), answer = {packets: [], delivered: []};
  if (event.type === "init") {
    [me, done, [mark, isMarked]] = [event.me, [], make()];
    all = Array.from({length: event.processes}, (_, index) => index + 1);
  } else if (event.type === "send") {
    answer.packets = all.map((to) => ({to, body: {name: event.message}}));
  } else if (event.body.name) {
    done.push(event.body.name);
    answer.delivered = [event.body.name];
    answer.packets = all.flatMap((to) => [1, 2].map((ack) => ({to, body: {ack}})));
  } else if (event.from === me) {
    mark();
  } else if (IS_WRONG && isMarked()) {
    answer.delivered = done;
  }
  console.log(JSON.stringify(answer));
});
"""


@pytest.mark.external
@pytest.mark.skipif(not shutil.which("node"), reason="needs Node")
@pytest.mark.parametrize(("is_wrong", "verdict"), [("true", "violated"), ("false", "holds")])
def test_a_program_in_node_is_never_read(monkeypatch, is_wrong, verdict):
    monkeypatch.setattr(driver, "INITIAL_SEARCH_STATES", 20)
    monkeypatch.setattr(guess_testing, "READ_SEQUENCES", 0)
    Path("echo.js").write_text(NODE_ECHO.replace("IS_WRONG", is_wrong))
    result = check(program="node echo.js", **ECHO).result
    assert (result.verdict, result.read_states) == (verdict, None)


@pytest.mark.parametrize("place", slow(HIDING_PLACES, ("global",)))
def test_a_bug_in_one_order_of_late_acknowledgements_is_found_or_left_open(monkeypatch, place):
    before, acks = HIDING_PLACES[place]
    bug = (
        '    is_ack = "ack" in event.get("body", ())\n'
        f'    {acks} = "" if event["type"] == "init" else {acks} + str(event.get("from")) * is_ack\n'
        f'    if {acks} == f"{{me}}{{3 - me}}" and is_ack and not delivered: delivered = sorted(done)\n'
    )
    result = check_echo(monkeypatch, ("options = ", before + "options = "), ("    answer = {", bug + "    answer = {"))
    if place == "environment":
        assert result.verdict == "incomplete" and "which uses the module os" in " ".join(result.notes)
    else:
        assert [p.name for p in result.properties if p.verdict == "violated"] == ["Integrity"]


@pytest.mark.slow
def test_a_program_that_cannot_be_read_is_still_tested_on_each_sequence(monkeypatch):
    monkeypatch.setattr(driver, "INITIAL_SEARCH_STATES", 20)
    monkeypatch.setattr(guess_testing, "READ_SEQUENCES", 0)
    copy_example("majority_echo.py", ("    answer = {", "    globals()\n    answer = {"))
    result = check(program=f"{shlex.quote(sys.executable)} majority_echo.py loop acks", **ECHO).result
    assert result.verdict == "holds" and "which uses globals" in " ".join(result.notes)


@pytest.mark.slow
def test_a_crash_of_the_reading_leaves_the_program_a_black_box(monkeypatch):
    monkeypatch.setattr(driver, "INITIAL_SEARCH_STATES", 20)
    monkeypatch.setattr(guess_testing, "READ_SEQUENCES", 0)
    crash = "import os\nif m := sys.modules.get('precede_memory'):\n    m.read_entries = lambda *_: os._exit(139)\n"
    copy_example("majority_echo.py", ("options = ", crash + "options = "))
    result = check(program=f"{shlex.quote(sys.executable)} majority_echo.py loop acks", **ECHO).result
    assert result.verdict == "holds" and "could not read the state" in " ".join(result.notes)
