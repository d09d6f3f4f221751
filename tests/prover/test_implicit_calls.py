"""Code that Python runs implicitly must be shown to change nothing and to raise nothing, or the model is refused.

The faults of these models begin where no test run reaches, so only the translation can catch them.
"""

import contextlib
import io
import logging
import sys
import textwrap
from pathlib import Path
from random import Random

import pytest

from precede import prove
from precede.checker.core.code.model_code import ModelCode
from precede.checker.core.loading import load_model
from precede.checker.prover.trusted.smt.solver import check_implication
from precede.checker.prover.trusted.symexec.context import ignoring_bookkeeping
from precede.checker.prover.trusted.symexec.errors import Unsupported
from precede.checker.prover.trusted.symexec.translation.algorithm import translate_direct
from tests.common.fixtures.python_programs import function_source
from tests.common.oracles.cpython_comparison import compare_function, load

FILE = Path(__file__).parent.parent / "cases" / "prove" / "formatting.py"
LATE_FAULTS = {
    "ReprNotStr": "line 53: .* is changed in place in __repr__ or __str__ of Ticket",
    "FormattedTwice": "line 53: .* is changed in place in __repr__ or __str__ of Ticket",
    "AttrsRepr": r"line 76: \+ is applied to 'process ' and a number",
    "NumpyBool": r"line 104: __bool__ returns a Boolean that may be NumPy's",
    "HugeInt": "line 116: a number may grow too large to be formatted",
}


@pytest.mark.parametrize("name", LATE_FAULTS)
def test_a_late_fault_in_implicit_code_is_refused_with_its_line(name):
    with ignoring_bookkeeping(), pytest.raises(Unsupported, match=LATE_FAULTS[name]):
        translate_direct(load_model(f"{FILE}:{name}").model)


@pytest.mark.slow
@pytest.mark.usefixtures("without_counterexample_search")
@pytest.mark.parametrize("name", ["Correct", *LATE_FAULTS])
@pytest.mark.every_change
def test_only_the_model_without_a_late_fault_is_proved(name):
    found = prove(f"{FILE}:{name}", sends=2, seeds=1)
    assert found.verdict == ("proved" if name == "Correct" else "outside the subset"), found


BOX = "class C:\n def __init__(self, x=0): self.x = x\n"
GROWS = "self.x += 1; return"
SEEN = "SEEN = []\n"
ENUM = "import enum\nclass E(enum.Enum):\n A = 1\n"
LOG = "import io, logging\nlog = logging.Logger('test')\nlog.addHandler(out := logging.StreamHandler(io.StringIO()))\n"
TAG = "@dataclass(frozen=True)\nclass Tag:\n x: int\n def __repr__(self): SEEN.append(1); return 'tag'\n"
ORDERED = "@dataclass(order=True)\nclass A: x: int\n"
ATTRS = "import attrs, copy, functools\n@attrs.define(order=True)\nclass A: x: int\n"
LESS = " def __le__(self, other): return False\n"
SLOTS = "import copy\n@dataclass(frozen=True)\nclass Slots:\n __slots__ = ('x',)\n x: int\n"
KEYS = (
    "from collections import defaultdict\nclass K:\n def __init__(self): self.d, self.L = defaultdict(int), [0]\n"
    " def __getitem__(self, k): return self.d[k]\n"
)
EFFECT = "which Python calls implicitly"
ORDERED_DICT = "from collections import OrderedDict, defaultdict, namedtuple\nBag = namedtuple('Bag', 'items')"
REFUSED = [
    ("", "L = []; x = t >= 0 and L; L += (1 for _ in (0, 1) if not x); return L", "an iterator reads"),
    ("", "L = [i, t]; x = t >= 0 and L; L.sort(key=lambda v: v if x else 1 // 0)", "while it is sorted"),
    ("", "L = []; x = t >= 0 and L; L.append(1); return 1 if x else 0", "has changed since"),
    ("", "L = [i]; return all((t >= 0 and L, L.pop(0)))", "has changed since"),
    ("", "L = [i, t]; return '%s %s' % (L, L.pop(0))", "among the operands of %"),
    ("def f(*xs, last): return len(xs)", "L = [i, t]; return f(*L, last=L.pop(0))", "after a lone"),
    ("def f(*xs, last): return xs[0]", "x = 0; return f(*(x for _ in (0,)), last=(x := 1))", "after a lone"),
    ("", "try: return {[i], *{0: ()}[1]}\nexcept KeyError: return 0", "a key is looked up"),
    (f"{BOX} def __repr__(self): {GROWS} ''", "try: '%s %s' % (C(), {0: 1}[1])\nexcept KeyError: pass", "looked up"),
    (ORDERED_DICT, "OrderedDict(Bag((i, t)))", "has the attribute items"),
    (ORDERED_DICT, "d = OrderedDict(); d.update(Bag((i, t)))", "has the attribute items"),
    (ORDERED_DICT, "return (OrderedDict() | defaultdict(int))[i]", "may be an OrderedDict"),
    (ORDERED_DICT, "d = OrderedDict({i: t}); dict.pop(d, i); return len(list(d.items()))", "a method of dict"),
    ("class C:\n def __init__(self): self.s = set()\n @property\n def seen(self): return self.s",
     "c = C(); c.seen |= {i}", "the attribute seen"),
    (f"{KEYS} def __iter__(self): return (x + 1 for x in self.L if x < 2)", "k = K(); k.L += k", "an iterator reads"),
    (f"{KEYS} def __iter__(self): return (x + 1 for x in self.L if x < 2)", "k = K(); k.L.extend(k)", "iterator reads"),
    ("import enum, functools\nA, B = enum.IntEnum('A', 'X'), enum.IntEnum('B', 'Y')\n"
     "@functools.cache\ndef name(x): return x.name", "return name(A.X), name(B.Y)", "may confuse a member"),
    (f"{BOX} def __repr__(self): {GROWS} ''", "str([C()])", EFFECT),
    (f"{BOX} def __getitem__(self, k): {GROWS} k", "C()[0]", EFFECT),
    (f"{BOX} def __add__(self, k): {GROWS} k", "C() + 1", EFFECT),
    (f"{BOX} def __eq__(self, other): return self.x == other.x", "C() == None", "has __eq__"),
    (f"{BOX} def __eq__(self, other): return self.x == other.x", "None in [C()]", "has __eq__"),
    (f"{BOX} def __eq__(self, other): return self.x == other.x", "(C(),) == (1, 2)", "has __eq__"),
    (f"{BOX} def __bool__(self): {GROWS} True", "print(flush=C())", "is used as a number"),
    (f"{BOX} def __bool__(self): {GROWS} True", "zip(V, strict=C())", "which has __bool__"),
    (f"{BOX} def __bool__(self): {GROWS} True", "Step(0, name=C())", "the name of a step"),
    (f"{LOG}{BOX} def __bool__(self): {GROWS} True", "log.info('', stack_info=C())", "which has __bool__"),
    (f"{BOX} def __len__(self): return 2**64", "len(C())", "too large for a length"),
    (f"{BOX} __str__ = object.__hash__", "str(C())", "no plain method"),
    (f"{BOX} __repr__ = object.__str__", "str(C())", "no plain method"),
    (f"{BOX}import copyreg\ncopyreg.pickle(C, print)", "C()", "copyreg"),
    ("from functools import wraps\nRecord.__repr__ = wraps(Record.__repr__)(lambda x: 1)",
     "str(Record(1))", "no string"),
    ("import attrs\n@attrs.frozen(unsafe_hash=False, slots=False)\nclass C: x: int", "{C(1)}", "not by its fields"),
    (f"{SEEN}{ENUM} def __str__(self): SEEN.append(1); return 'a'", "str(E.A)", "a global"),
    (f"{SEEN}{ENUM} @property\n def value(self): return SEEN.pop()", "E.A.value", "attribute A"),
    (f"{ENUM} __len__ = str.__len__", "not E.A", "attribute A"),
    (f"{SEEN}{TAG}import enum\nclass E(enum.Enum): A = Tag(1)", "repr(E.A)", "a global"),
    (f"{BOX} @property\n def y(self): {GROWS} int\nc = C()", "set[c.y]()", "cannot be evaluated"),
    (f"{SEEN}{LOG}{TAG}", "try: {Tag(i): 1}[Tag(j)]\nexcept KeyError: log.exception('')", "an exception is formatted"),
    (f"{SEEN}{TAG}", "L = []\ntry: raise ValueError(L)\nexcept ValueError as e: L.append(Tag(1)); str(e)",
     "an exception is formatted"),
    ("from contextlib import suppress", "L = [KeyError]\nwith suppress(L.pop(0)):\n for x in V: pass", "is changed"),
    (f"{LOG}log.addFilter(lambda record: 1 // 0)", "log.info('')", "in a filter"),
    (f"{SEEN}{LOG}out.addFilter(SEEN.append)", "log.info('')", "in a filter"),
    (f"{LOG}class H(logging.Handler):\n def emit(self, record): 1 // 0\nlog.addHandler(H())", "log.info('')", "in a H"),
    (f"{LOG}out.emit = lambda record: 1 // 0", "log.info('')", "in a StreamHandler"),
    (f"{LOG}log.info = lambda text: 1 // 0", "log.info('')", "in a Logger"),
    (f"{LOG}class S:\n def write(self, text): pass\nout.stream = S()", "log.info('')", "in a S"),
    (f"{LOG}from collections import defaultdict", "log.info('%(x)s', defaultdict(int, {i: 1}))", "look up keys"),
    (f"{LOG}log.addHandler(logging.Handler())", "log.info('')", "may fail in a Handler"),
    (f"{LOG}log.addHandler(logging.FileHandler('no/file', delay=True))", "log.info('')", "may fail in a FileHandler"),
    (f"{BOX}from collections.abc import Sequence\nSequence.register(C)", "match C():\n case []: pass", "is registered"),
    ("", "[i] in {'t': t}", "is hashed"),
    ("", "for x in (i,):\n try: {j: t}[x]\n except KeyError as e: break\n else: return\nprint(e)", "read after `del`"),
    ("BIG = 2**64", "sorted(V, reverse=t * BIG)", "reverse"),
    (LOG, "log.info(*D)", "lacks its message"),
    ("", "print('\\ud800')", "surrogate"),
    ("", "print(f'\\ud800{i}')", "surrogate"),
    ("", "''.join('a', 'b')", "the method join"),
    ("", "'%5%%s' % (i,)", "template of %"),
    ("", "f'{i:99999999999999}'", "is formatted with"),
    ("BIG = 10**400", "f'{t + BIG:.1f}'", "as a float"),
    ("BIG = 10**5000", "str({(i, BIG)})", "too large to be formatted"),
    ("import copy", "copy.copy({i: t}.keys())", "are copied"),
    ("import copy", "for x in V: copy.deepcopy([{i: t}.values()])", "are copied"),
    (SLOTS, "copy.deepcopy([Slots(t)])", "copying a Slots fails"),
    (f"{ATTRS}@attrs.frozen(getstate_setstate=False)\nclass C: x: int", "copy.copy(C(t))", "copying a C fails"),
    (f"{ATTRS}class B: y = 2\n@attrs.define\nclass C(B):\n def __attrs_post_init__(self): self.y = 1",
     "copy.copy(C())", "loses an attribute"),
    (f"{ORDERED}@dataclass\nclass C(A):\n{LESS}", "C(i) >= C(t)", "generated __ge__"),
    (f"{ATTRS}@attrs.define\nclass C(A):\n{LESS}", "C(i) >= C(t)", "generated __ge__"),
    (f"{ORDERED}del A.__lt__, A.__gt__", "A(i) < A(t)", "is used as a number"),
    (f"{ATTRS}B = A\n@attrs.define(order=True)\nclass A: y: int\nA.__lt__ = B.__lt__", "A(i) < A(t)", ""),
    (f"{ATTRS}@attrs.define\nclass C: y: int\nC.__init__ = A.__init__", "C(t)", "no plain attrs class"),
    (f"{ATTRS}A.__attrs_post_init__ = lambda self: None", "A(t)", "no plain attrs class"),
    (f"{ATTRS}class B: __slots__ = ('x',)\n@attrs.frozen(slots=False)\nclass C(B): x: int", "C(t)", "no plain attrs"),
    (f"{ATTRS}@attrs.define\nclass C:\n @functools.cached_property\n def y(self): return 1", "C()", "__getattr__"),
    (f"{ATTRS}@attrs.frozen\nclass C: x: int\nC.__hash__.__globals__['hash'] = None", "{C(t)}", "(__hash__|is hashed)"),
    (f"{SEEN}{TAG}from collections import defaultdict\nF = list[Tag(1)]", "str(defaultdict(F))", "an object in it"),
    (f"{ATTRS}{BOX} def __eq__(self, other): return 1 // 0\n"
     "@attrs.define(order=True)\nclass B:\n x: int\n y: C = attrs.field(order=False)",
     "sorted([(B(i, C()),), (B(j, C()),)])", "has __eq__"),
    (f"{LOG}log.addHandler(None)", "log.info('')", "None in place of a Handler"),
    (f"{LOG}log.addHandler(io.StringIO())", "log.info('')", "a StringIO in place of a Handler"),
    (f"{LOG}log.addHandler([out])", "log.info('')", "a list in place of a Handler"),
    (f"{LOG}log.addHandler(logging.Formatter())", "log.info('')", "a Formatter in place of a Handler"),
    (f"{LOG}log.parent = out", "log.info('')", "a StreamHandler in place of a Logger"),
    (f"{LOG}log.addFilter(logging.Filter(('a', 'b')))", "log.info('')", "may fail in a Filter"),
    (f"{LOG}log.addFilter(f := logging.Filter('t'))\nf.nlen = 9", "log.info('')", "may fail in a Filter"),
    *((f"{LOG}log.{x}", "log.info('')", "may fail in a Logger")
      for x in ("handlers = out", "parent = log", "handle = 0")),
    *((f"{LOG}out.{x}", "log.info('')", "may fail in a StreamHandler")
      for x in ("lock = 1", "filters = 1", "emit = open")),
    (f"{LOG}import sys, types\nout.stream = types.SimpleNamespace(write=sys.exit, flush=int)",
     "log.info('')", "in place of a stream"),
    (f"{LOG}class S(str):\n def __mod__(self, x): pass\nout.setFormatter(logging.Formatter(S('%(name)s')))",
     "log.info('')", "code of the model in a S"),
    (f"{BOX} __dict__ = property(lambda self: 1 // 0)", "C()", "computes its __dict__"),
    ("import numpy as np\nfrom collections import Counter", "c = Counter({i: np.arange(n)[0] > 0}); c - c",
     "is a count"),
    ("", "print('-' * 40)", "a string is repeated"),
    ("", "type(Pair(i, t)).__name__", "the class of an object is looked up"),
]  # fmt: skip


@pytest.mark.parametrize(("definitions", "body", "message"), REFUSED, ids=range(len(REFUSED)))
def test_implicit_code_that_may_have_an_effect_is_refused(definitions, body, message):
    with pytest.raises(Unsupported, match=rf"line \d+: .*{message}"):
        compare_function(function_source(body, definitions), Random(0))


@pytest.mark.parametrize("decorator", ["attrs.define", "dataclasses.dataclass"])
def test_the_generated_repr_of_a_class_with_other_fields_is_refused(decorator):
    classes = f"import attrs, dataclasses\n@{decorator}\nclass A: x: int\n@{decorator}\nclass C: y: int\n"
    compare_function(function_source("repr(C(t))", classes), Random(0))
    with pytest.raises(Unsupported):
        compare_function(function_source("repr(C(t))", f"{classes}C.__repr__ = A.__repr__"), Random(0))


@pytest.mark.parametrize(("name", "body"), [("stdout", "print(t)"), ("stderr", "logging.info('')")])
def test_a_standard_stream_that_takes_no_text_is_refused(monkeypatch, name, body):
    with monkeypatch.context() as patch:
        patch.setattr(sys, name, io.BytesIO())
        with pytest.raises(Unsupported, match="no open text file"):
            compare_function(function_source(body, "import logging"), Random(0))


def test_the_formatter_that_pyspark_leaves_in_a_shared_handler_is_accepted(monkeypatch):
    from pyspark.logger import PySparkLogger

    PySparkLogger("spark").addHandler(shared := logging.StreamHandler())
    monkeypatch.setattr(logging.root, "handlers", [shared])
    source = function_source("logging.debug('%s', t)", "import logging")
    assert compare_function(source, Random(0), inputs=3) == {"equal": 3}


def test_a_handler_of_a_parent_logger_is_refused(monkeypatch):
    handler = logging.NullHandler()
    handler.handle = lambda record: 1 // 0
    monkeypatch.setattr(logging.getLogger("a parent"), "handlers", [handler])
    with pytest.raises(Unsupported, match="logging runs code of the model in a NullHandler"):
        compare_function(function_source("logging.getLogger('a parent.child')", "import logging"), Random(0))


@pytest.mark.parametrize(("definitions", "body"), [
    (f"{BOX} def __str__(self): return f'<{{self.x * 2}}>'\n{LOG}", "log.info('%s %d %r', C(t), i, (V, Pair(i, t)))"),
    (f"{BOX} def __eq__(self, other): return self.x == other.x", "return C() is None, C(t) == C(i)"),
    (f"{ENUM} def __str__(self): return self.name", "print(E.A, f'{t:.1f} {sum(V) * n:>4}', '%d%%' % t)"),
    ("import attrs\n@attrs.define\nclass C: x: int = attrs.field(repr=str)", "repr(C(t))"),
    (f"import numpy as np\n{BOX} def __bool__(self): return bool(self.x.all())", "return not C(np.arange(n))"),
    ("from enum import *\nA, B, C = IntEnum('A', 'X'), StrEnum('B', 'X'), Enum('C', 'X', type=str)",
     "print(A.X, B.X, C.X)"),
    ("", "L = [i, t]\nreturn (lambda a=L.pop(0), b=L.pop(0): a - b)()"),
    (f"{ORDERED}@dataclass\nclass C(A):\n{LESS}", "return C(i) <= C(t)"),
    (f"{BOX}{LESS}", "return C(i) >= C(t)"),
    (f"{ATTRS}@attrs.frozen(order=True, cache_hash=True, str=True)\nclass C: x: int",
     "return copy.deepcopy([A(t), C(t)])[1] < copy.copy(C(i)), C(i) in {C(t)}, A(i) != A(t)"),
    ("import copy\n@dataclass(frozen=True, slots=True)\nclass C: x: int",
     "return copy.deepcopy((C(t), Pair(i, t)))[0].x"),
    (f"{LOG}out.setFormatter(logging.Formatter('{{message}}', style='{{'))\nout.terminator = ''\n"
     "log.addFilter(logging.Filter('a'))\nlog.propagate = 0", "log.info('')"),
    ("import numpy as np", "return len(sorted(np.arange(n), reverse=True))"),
    ("import copy, numpy as np",
     "A = np.zeros((n, n), int)\ncopy.copy(A if t >= 0 else None)[0][0] = 1\nreturn A.tolist()"),
    ("def f(a, b, last): return a - b + last", "L = [t]; return f(*Pair(i, t), last=L.pop(0)), '%d %d' % (i, sum(V))"),
    ("", "L, M = [i], []; L.append(t); x = L and t > 0; M.append(1)\nif x: L.pop(0)\nreturn len(L)"),
    ("from collections import defaultdict", "d = defaultdict(int); d[i] += len(d); return d.get(i, 5)"),
    ("import typing", "def g(x: typing.Optional[Pair], y: list[int] | None): pass"),
])  # fmt: skip
def test_implicit_code_without_effects_is_translated(definitions, body):
    assert compare_function(function_source(body, definitions), Random(0), inputs=3) == {"equal": 3}


@pytest.mark.parametrize("body", [
    "k = K(); k.d[t] = 1; return any(k[x + 1] > 5 for x in k)",
    "d = K().d; d[t] = 1; return max(d, key=lambda x: (d[x + 1], x))",
])  # fmt: skip
def test_a_key_that_is_added_between_two_items_of_its_dict_is_an_obligation(body):
    source = function_source(body, f"{KEYS} def __iter__(self): return iter(self.d)")
    assert compare_function(source, Random(0), inputs=3) == {"error predicted": 3}


DICT = "d = defaultdict(int, {t: 1})\n"
ROWS = "rows = [defaultdict(int, {p: 1}) for p in range(n)]\na, b = rows[i - 1], rows[j - 1]\n"
LAZY = """\
import copy, itertools
from collections import Counter, defaultdict
@dataclass
class Box:
 items: list
 def __iter__(self): return (x + 1 for x in self.items if x < 2)
 @property
 def broken(self): return {0: 1}[self.items[0]]
@dataclass
class Reader:
 d: dict
 k: int
 def __iter__(self): return iter((self.k, self.d[self.k + 1]))
@dataclass
class Twice:
 x: int
 __match_args__ = ('x', 'x')
"""
BETWEEN_ITEMS = [
    ("L = [i, t]; L.sort(key=lambda x: x - L[0])", "a list is read while it is sorted"),
    ("L = [i, t]; L.sort(key=L.count)", "a list is read while it is sorted"),
    ("b = Box([i, t]); b.items.sort(key=lambda x: b == Box([]))", "a list is read while it is sorted"),
    ("match Box([]):\n case Box(size=_): pass", "size"),
    (f"{DICT}old = iter(d); d[t + 1]; list(old)", "an iterator is used"),
    (f"{DICT}new = (d[x + 1] for x in (t,)); old = iter(d); list(new); list(old)", "an iterator is used"),
    (f"{DICT}keys = d.keys(); return [(x in keys, d[x]) for x in V]", "a view of a defaultdict is kept"),
    (f"{DICT}return {{t}} <= d.keys() <= {{t, d[t + 1]}}", "a view of a defaultdict is kept"),
    ("b = Box([0]); b.items += (1 for _ in (0, 1) if b != Box([0, 1]))", "an iterator reads"),
    ("b = Box([0]); b.items += (len(copy.deepcopy(b).items) for _ in (0, 1))", "an iterator reads"),
    ("b = {'L': [0]}; b['L'] += (1 for _ in (0, 1) if b != {'L': [0, 1]})", "an iterator reads"),
    ("c = Counter({t: 1}); c.update(c.values())", "an iterator reads"),
    ("d = {t: (t + 1, 0)}; d |= d.values()", "an iterator reads"),
    (f"{DICT}dict(Reader(d, k) for k in d)", "is a pair of a dict"),
    ("b = Box([0])\nfor x in b:\n if x not in b.items: b.items.append(x)", "an iterator reads"),
    ("L = [0]\ndef len(x): L[0] += 1; return 2\nk = 0\nwhile k < len(V): k += 1", "redefines len"),
]


@pytest.mark.parametrize(("body", "message"), BETWEEN_ITEMS, ids=range(len(BETWEEN_ITEMS)))
def test_code_that_may_see_an_operation_half_done_is_refused(body, message):
    with pytest.raises(Unsupported, match=rf"line \d+: .*{message}"):
        compare_function(function_source(body, LAZY), Random(0), inputs=3)


@pytest.mark.parametrize("body", [
    "match Box([t]):\n case Box(broken=_): pass",
    "match Box([t]):\n case Box(items=[], broken=x): pass",
    "match Twice(t):\n case Twice(_, _): pass",
    f"{ROWS}for x in a:\n for y in b: a[y]",
    f"{ROWS}any(a[y] > 5 for x in a for y in b)",
    f"{ROWS}for y in (y for x in a for y in b): a[y]",
    f"{DICT}list(itertools.chain.from_iterable(Reader(d, k) for k in d))",
])  # fmt: skip
def test_an_error_of_a_read_that_no_line_shows_is_an_obligation(body):
    assert "error predicted" in compare_function(function_source(body, LAZY), Random(0), inputs=6)


@pytest.mark.parametrize("body", [
    "b = Box([i, t]); r = Reader({0: b}, t); b.items.sort(key=lambda x: x - r.k); return len(b.items)",
    "match Box([t]):\n case Box([x]): return x",
    f"{DICT}return sum(a + b for a, b in zip((d[x] for x in V), (d[x + 1] for x in V)))",
    "d = defaultdict(list, {0: [0]})\nfor x in [t][:0]:\n if x not in d[1]: d[1].append(x)\nreturn d.get(1) is None",
    "b = Box([0]); b.items.extend(1 for _ in (0, 1) if b != Box([0, 1])); return b.items",
    "b = Box([0]); b.items.extend(len(copy.deepcopy(b).items) for _ in (0, 1)); return b.items",
    "R, last = [[0], [0]], -1; R[R[0][last]].extend(1 for _ in (0, 1) if R[0]); return R",
])  # fmt: skip
def test_code_between_two_items_agrees_with_python(body):
    assert compare_function(function_source(body, LAZY), Random(0), inputs=3) == {"equal": 3}


def test_an_error_in_a_formatter_is_an_obligation():
    source = function_source("str(C(t))", f"{BOX} def __repr__(self):\n  assert self.x < 256\n  return ''")
    assert compare_function(source, Random(0)).keys() == {"equal", "error predicted"}


LOGS_A_NUMBER = """\
import copy, logging
from collections import defaultdict
from dataclasses import dataclass
import numpy as np
from precede.models import Model, Packet, Step
BIG = 10**2200
class Node:
    def __init__(self, n):
        self.x, self.y, self.clock, self.seen, self.history = 1, 1, [0] * n, set(), []
        self.last, self.counts = None, defaultdict(int)
class M(Model):
    def start(self, me, n):
        return Node(n)
    def send(self, s, message):
        s.clock[message.sender - 1] += 1
        return Step(s, [Packet(message.sender, d, message, s.clock[message.sender - 1]) for d in message.dests])
    def receive(self, s, packet):
{}
        return Step(s, delivered=[packet.message])
"""


def translate(update, logged, definitions=""):
    body = textwrap.indent(f"{update}\nlogging.debug('%s', {logged})", " " * 8)
    with ignoring_bookkeeping():
        return translate_direct(load(LOGS_A_NUMBER.format(body) + definitions).M())


@pytest.mark.parametrize(("update", "logged"), [
    ("s.x += s.x", "s.x"),
    ("s.x *= 2; s.y = s.x", "s.y"),
    ("s.x, s.y = s.y, s.x + s.y", "s.x"),
    ("s.x = BIG; s.y = s.x", "s.x * s.y"),
    ("s.clock[0] = sum(s.clock)", "s.clock"),
    ("s.clock[packet.to - 1] += packet.control", "packet.control"),
    ("s.seen.add(2 * max(s.seen, default=1))", "max(s.seen, default=0)"),
    ("s.clock[0] *= 3; s.history.append(s.clock[0])", "s.history"),
    ("box = [0]; s.history.append(box); box[0] = BIG * BIG", "s.history"),
    ("d = defaultdict(int, {0: 1}); d[BIG * BIG]", "d"),
    ("d = defaultdict(int, {0: 1}); d[BIG * BIG]", "max(d)"),
    ("d = defaultdict(int, {0: 1}); d[BIG * BIG]; s.history.append(d)", "s.history"),
    ("r = range(BIG * BIG, len(s.clock))", "r"),
    ("s.x = max(t * t for t in (*s.clock, s.x))", "s.x"),
])  # fmt: skip
def test_a_number_that_may_outgrow_the_limit_of_str_is_not_formatted(update, logged):
    with pytest.raises(Unsupported, match=r"line \d+: .*(too large to be formatted|is stored)"):
        translate(update, logged)
    translate(update, "packet.message")


@pytest.mark.parametrize(("update", "logged"), [
    ("s.x += 1; s.y += len(s.clock)", "(s.x - s.y, s.clock, packet)"),
    ("s.clock = [max(t, packet.control) + 1 for t in s.clock]", "sum(s.clock) * len(s.clock)"),
    ("s.x += sum(s.clock); s.history.append((s.x, packet))", "s.history"),
    ("s.x = (s.x * 31 + packet.control) % 2**64", "s.x"),
    ("s.x *= 2; s.y += 1", "(s.y, s.clock)"),
    ("s.seen.add(max(s.seen, default=0) + 1)", "s.seen"),
])  # fmt: skip
def test_a_number_that_grows_by_additions_may_be_formatted(update, logged):
    translate(update, logged)


def test_the_report_of_long_runs_leaves_out_a_constant_that_cannot_be_printed():
    code = load("BIG, LATE = 10**5000, 10**6\ndef code(): return BIG + LATE").code
    assert ModelCode([code]).literals == {10**6}


LOUD = f"{SEEN}{ENUM} def __repr__(self): SEEN.append(1); return ''\n"
ZERO = "z = np.zeros(len(s.clock), dtype=int)[0]\n"
IN_A_MODEL = [
    ("", "s.history.append({0: 1}.values())", "0", "items of a dict are stored"),
    ("", "s.last = ({0: 1}.keys(),)", "0", "items of a dict are stored"),
    ("", "box = []; s.history.append(box); box.append({0: 1}.keys())", "0", ""),
    ("", "s.history.append(np.array(s.clock)[1:])", "0", "a slice of an array is stored"),
    (SLOTS, "s.last = Slots(0); copy.copy(s.last)", "0", "copying a Slots"),
    (SLOTS, "box = [None]; s.last = box; box[0] = Slots(0); copy.deepcopy(s)", "0", ""),
    ("log = logging.Logger('x')", "copy.deepcopy([log])", "0", "a logger is copied"),
    (f"{SEEN}{TAG}", "s.counts[Tag(0)] += 1", "s.counts", "a global"),
    (f"{SEEN}{TAG}", "box = []; s.history.append(box if s.clock[0] else ()); box.append(Tag(0))", "s.history", ""),
    ("M.__repr__ = lambda self: 1 // 0", "box = [0]; s.history.append(box); box[0] = self", "s.history", ""),
    (LOUD, "logging.info(s.counts); s.counts[E.A] += 1", "0", "a global"),
    ("", f"{ZERO}sorted(s.clock, reverse=z > 0)", "0", "is the option reverse"),
    ("", f"{ZERO}s.clock[:].sort(reverse=z > 0)", "0", "is the option reverse"),
    ("", f"{ZERO}(z,) == ((0, 0), 1)", "0", "NumPy's, is compared with a tuple"),
    ("", f"{ZERO}([z],) != ([[0, 0]], 1)", "0", "NumPy's, is compared with a list"),
    # The body of the loop is first executed in the round in which the shapes are stable.
    ("", "-(s.x > 0)\nfor t in s.seen: s.x = max(s.x, np.int64(t))\ns.seen.add(packet.control)\ns.x += 1",
     "0", "NumPy's"),
    ("", "", "self", "the model itself is formatted"),
]  # fmt: skip


@pytest.mark.parametrize(("definitions", "update", "logged", "message"), IN_A_MODEL, ids=range(len(IN_A_MODEL)))
def test_a_step_in_which_a_library_may_fail_is_refused(definitions, update, logged, message):
    with pytest.raises(Unsupported, match=rf"line \d+: .*{message}"):
        translate(update, logged, definitions)


def test_a_statistic_is_tracked_if_reading_it_stores_a_key_that_cannot_be_printed():
    model = translate("s.counts[Tag(0)]", "s.counts", f"{SEEN}{TAG}")
    assert "state.counts" in model.translation.bookkeeping.used


def test_a_key_that_was_only_read_is_formatted_too():
    tag = "@dataclass(frozen=True)\nclass Tag:\n x: int\n def __repr__(self):\n  assert self.x == 0\n  return ''"
    model = translate("d = defaultdict(int, {Tag(0): 1}); d[Tag(packet.control)]", "d", tag)
    assertions = [one.formula for one in model.receive.obligations if "assert" in one.text]
    assert any(check_implication((), formula, resource_limit=1_000_000).follows is False for formula in assertions)


@pytest.mark.parametrize(("definitions", "update", "logged"), [
    (f"{ENUM} B = 2\n def __str__(self): return self.name", "s.counts[E.A] += 1; s.counts[E.B] += 1", "s.counts"),
    ("log = logging.getLogger('x')", "s.history.append(tuple({0: 1}.values())); copy.deepcopy([s, log])", "s.history"),
    (SLOTS, "s.history.append(Slots(0)); s.x += s.counts[packet.sender]", "(s.history, s.counts)"),
])  # fmt: skip
def test_a_statistic_may_be_copied_and_logged(definitions, update, logged):
    translate(update, logged, definitions)


KEEPS_A_HISTORY = """
import copy, dataclasses, logging
from collections import defaultdict
from precede.models import Model, Packet, Step
@dataclasses.dataclass
class Stats:
    delivered: int = 0
@dataclasses.dataclass
class Link:
    next: object = None
class Node:
    def __init__(self, n):
        self.clock, self.rows, self.stats, self.history = [0] * n, [[0] * n for _ in range(n)], Stats(), []
        self.tail = {}
class M(Model):
    def start(self, me, n):
        return Node(n)
    def send(self, s, message):
        return Step(s, [Packet(message.sender, d, message, list(s.clock)) for d in message.dests])
    def receive(self, s, packet):
        s.rows[packet.sender - 1] = list(packet.control)
{}
        logging.debug("%s", s.history)
        return Step(s, delivered=[packet.message])
"""


def keeps_history(update, tail="None"):
    return load(KEEPS_A_HISTORY.format(tail, textwrap.indent(update, " " * 8))).M()


@pytest.mark.parametrize("update", [
    "s.history.append(copy.deepcopy(s.clock)); copy.deepcopy(s)",
    "s.history.append((packet.control, copy.deepcopy(s.rows)))",
    "event = [s.clock[:]]; s.history.append(event); event.append(s.clock.copy())",
    "s.stats.delivered += 1; s.history.append(dataclasses.replace(s.stats))",
    "s.history.append(s.clock[:]); link = Link(); link.next = s.history",
])  # fmt: skip
def test_a_history_of_snapshots_may_be_logged(update):
    with ignoring_bookkeeping() as bookkeeping:
        translate_direct(keeps_history(update))
    assert "state.history" in bookkeeping.untracked


@pytest.mark.parametrize(("tail", "update"), [
    ("[None]", "new = [None]; s.tail[0] = new; s.tail = new"),
    ("[None]", "new = [None]; s.tail[0] = (Link(new),); s.tail = new"),
    ("[None]", "s = copy.deepcopy(s); new = [None]; s.tail[0] = new; s.tail = new"),
    ("{'next': None}", "new = {'next': None}; s.tail['next'] = new; s.tail = new"),
    ("defaultdict(list)", "new = defaultdict(list); s.tail[0].append(new); s.tail = new"),
    ("[None]", "s.tail[0] = s.history; s.tail = [None]"),
    ("Link()", "new = Link(); s.tail.next = new; s.tail = new"),
])  # fmt: skip
def test_a_history_that_nests_deeper_with_each_step_is_not_left_out(tail, update):
    with ignoring_bookkeeping() as bookkeeping, contextlib.suppress(Unsupported):
        translate_direct(keeps_history(f"s.history.append(s.tail); {update}", tail))
    assert "state.history" in bookkeeping.used
