"""Everyday Python and its libraries are translated exactly, with CPython as the oracle, or refused with a rewrite.

The snippets are function bodies with the arguments of `function_source`. a and b are arrays of small numbers, and A is
such a matrix.
"""

import textwrap
from random import Random

import pytest

from precede.checker.prover.trusted.symexec.errors import Unsupported
from tests.common.fixtures.python_programs import function_source
from tests.common.oracles.cpython_comparison import compare_function
from tests.common.support.sampling import SEED, scale_budget

LIBRARIES = """\
import heapq, logging
from abc import ABC, abstractmethod
from collections import OrderedDict, deque
from contextlib import suppress
from dataclasses import dataclass, field
from enum import IntEnum
from itertools import zip_longest
from typing import Protocol
import attrs
import numpy as np
log = logging.getLogger("snippet")
class NotYet(Exception):
    "The packet must wait."
class Counted(Exception):
    def __init__(self, box): box.x += 1
class Level(IntEnum):
    LOW = 0
    HIGH = 1
class Shape(ABC):
    @abstractmethod
    def size(self): ...
class Sized(Protocol):
    def size(self): ...
class Box(Shape):
    def __init__(self, x):
        super().__init__()
        self.x = x
    def size(self): return self.x
    def __bool__(self): return self.x > 0
    def __or__(self, other): return Box(max(self.x, other.x))
    def __iadd__(self, more):
        self.x += more
        return self
class Bag(Sized):
    def __init__(self, x): self.x = x
    def size(self): return self.x + 1
class Noisy:
    def __init__(self): self.shown = 0
    def __str__(self):
        self.shown += 1
        return "noisy"
@attrs.define
class Site:
    _t: int
    seen: set = attrs.Factory(set)
@attrs.frozen
class Stamp:
    k: int
    t: int = 5
@attrs.define
class Converted:
    t: int = attrs.field(converter=abs)
@dataclass(frozen=True)
class Tag:
    t: int
    def __repr__(self): return "tag"
def first(items):
    yield next(x for x in sorted(items))
@dataclass(order=True)
class Entry:
    t: int
    note: int = field(compare=False)
"""
ARRAYS = (
    "a, b = np.array([x % 7 for x in V]), np.array([x % 5 for x in W])\nA = np.array([[x % 3 for x in r] for r in M])\n"
)
DICT = "T = {d: V[d - 1] for d in D}\n"


def compare(body, inputs=6, seed=1):
    source = LIBRARIES + function_source(textwrap.dedent(body))
    return compare_function(source, Random(seed), inputs)


EXACT = [
    "L = [t]\nlog.debug('%s', L.pop(0))\nlogging.info(f'{t:>4} {V!r}' + ','.join(map(str, V)) + '%d' % i)\nreturn L",
    "x = Box(i)\ny = x\ny += t\nreturn (x | Box(j)).size(), isinstance(x, Shape), 1 if x else 2, Bag(t).size()",
    "s = Site(t=t)\ns.seen.add(i)\nreturn s._t, s.seen, Site(1).seen, attrs.evolve(Stamp(i), k=j) == Stamp(j, t)",
    "T = OrderedDict()\nT[i] = t\nreturn dict(T), j in T",
    "x = Level.LOW if t > 0 else Level.HIGH\nreturn x == Level.LOW, Level.HIGH.value",
    "return Entry(i, t) < Entry(j, 0), Entry(i, t) <= Entry(j, 0)",
    "match {'k': 'a', 't': t}:\n case {'k': 'b'}: return 0\n case {'u': _}: return 1\n"
    " case {'k': 'a', 't': int(x)}: return x",
    "match i, j, t:\n case x, *rest: return x, rest",
    DICT + "try:\n x = T[i]\n T[k] = 7\n y = T[j]\n"
    "except KeyError as e:\n log.info('%s', e)\n return 0, T\nreturn x + y, T",
    DICT + "try:\n if T[i] > 0 and T[j] > 0: return 1\nexcept LookupError:\n return 2\nelse:\n return 3",
    DICT + "with suppress(KeyError):\n del T[i]\n T[j] += 1\nreturn T",
    "R = deque(Q)\ntry:\n x = R.popleft()\nexcept IndexError:\n x = (1, 0)\nreturn x, list(R)",
    "try:\n return next(d for d in sorted(D))\nexcept StopIteration:\n return 0",
    DICT + "def get():\n try:\n  return T[i]\n except KeyError:\n  return -1\n"
    "try:\n return get() + T[j]\nexcept KeyError:\n return -2",
    DICT + "for d in (i, j):\n try:\n  x = T[d]\n except KeyError:\n  break\nelse:\n return 1\nreturn 0",
    "def test():\n for a, b in zip(V, W):\n  if a > b + t: raise NotYet(f'{a} > {b}')\n return i\n"
    "try:\n x = test()\nexcept NotYet as e:\n log.info('%s', e)\n return 0\nelse:\n return x",
    "L = [t]\ntry:\n L.append(i)\n for row in M:\n  for x in row:\n   if x == t: raise NotYet\n L.append(j)\n"
    "except NotYet:\n L.append(0)\nreturn L",
    "def test():\n if i < j: raise ValueError(i)\n if i < k: raise NotYet()\n"
    "try:\n test()\nexcept NotYet:\n return 1\nexcept Exception:\n return 2\nreturn 3",
    "return [a - b for a, b in zip_longest(V, W, fillvalue=0)]",
    "H = []\nfor x in ((t, 1), (i, 2), (j, 3)):\n heapq.heappush(H, x)\nreturn heapq.heappop(H), H[0], len(H)",
    "H = list(S)\nheapq.heapify(H)\nheapq.heappush(H, (n + 1, t))\nreturn heapq.heappop(H), set(H)",
    ARRAYS + "c = np.maximum(a, b)\nc[i - 1] += 1\nreturn c.tolist(), a.tolist(), bool((a <= b).all()), int(a.sum())",
    ARRAYS + "c = a\nc += b\nnp.minimum(b, 2, out=b)\nreturn a.tolist(), b.tolist(), np.array_equal(a, b)",
    ARRAYS + "row = A[i - 1]\nA[i - 1] = a\nA += 1\na[0] = 9\nreturn row.tolist(), A.tolist()",
    ARRAYS + "A[:, j - 1] = np.maximum(A[:, i - 1], a)\nA[i - 1, j - 1] += 2\nreturn A.tolist(), A.T.tolist()",
    ARRAYS + "B = A.copy()\nB[i - 1, [d - 1 for d in D]] += 1\nreturn A.tolist(), B.tolist(), B.max(axis=0).tolist()",
    ARRAYS + "m = np.arange(n) != i - 1\nb[~m] = 9\nreturn bool(np.all(a[m] <= b[m])), np.where(m, a, b).tolist()",
    ARRAYS + "return bool(np.any(np.delete(a, i - 1) > np.delete(b, i - 1))), bool((a[:i] == b[:i]).all())",
    "Z = np.zeros((n + 1, n + 1), dtype=int)\nZ[i, j] = 1\nZ[:, k] += 2\n"
    "return (Z + np.eye(n + 1, dtype=int)).tolist()",
    "return (i > 0) & (j < 0), (i > 0) | (j < 0), (i > j) & (t > 0), (i > j) | (t > 0)",
    ARRAYS + "c = np.asarray(a)\nc[0] = 9\nreturn a.tolist(), np.asarray(a > 2, dtype=int).tolist()",
]  # fmt: skip


@pytest.mark.parametrize("body", EXACT)
def test_the_formulas_agree_with_cpython(body):
    assert compare(body, inputs=3).keys() == {"equal"}


@pytest.mark.slow
@pytest.mark.parametrize("body", EXACT)
def test_the_formulas_agree_with_cpython_on_many_inputs(body):
    assert compare(body, inputs=scale_budget(20), seed=2 + SEED).keys() - {"skipped"} == {"equal"}


@pytest.mark.parametrize("body", [
    DICT + "log.debug('%s', T[i])",
    DICT + "try:\n return T[i]\nexcept IndexError:\n return 0",
    DICT + "try:\n return T[i]\nexcept KeyError:\n return T[j]",
    "try:\n if i in D: raise ValueError\nexcept NotYet:\n return 0",
])  # fmt: skip
def test_an_exception_that_nothing_handles_is_an_obligation(body):
    assert compare(body, inputs=12).keys() == {"equal", "error predicted"}


@pytest.mark.parametrize("body", [
    DICT + "L = [1]\ntry:\n x = L.pop(0) + T[i]\nexcept KeyError:\n pass\nreturn L",
    DICT + "try:\n return any(T[d] > 0 for d in (i, j))\nexcept KeyError:\n return None",
    "L = []\ndef test():\n L.append(t)\n if i in D: raise NotYet\ntry:\n test()\nexcept NotYet:\n pass\nreturn L",
    "B = Box(t)\ntry:\n if i in D: raise Counted(B)\nexcept Counted:\n pass\nreturn B.x",
])  # fmt: skip
def test_a_look_up_after_an_effect_or_in_a_generator_must_not_raise(body):
    assert compare(body, inputs=12).keys() == {"equal", "obligation fails"}


@pytest.mark.parametrize("view", ["a[:]", "a.T", "A[0]"])
def test_a_list_does_not_find_an_array_by_another_view_of_it(view):
    assert "equal" not in compare(ARRAYS + f"L = [(1, {view})]\nL.remove((1, {view}))", inputs=3)


@pytest.mark.parametrize(
    "body",
    [ARRAYS + "return int(-a[0]), int((a[0] > 2) + b[0])", DICT + "O = OrderedDict()\nreturn (T | {i: 5})[i]"],
    ids=["one Boolean in arithmetic", "a union of plain dicts"],
)
def test_a_harmless_neighbour_of_a_refused_operation_is_translated(body):
    assert compare(body).keys() == {"equal"}


FROZEN = DICT + "F = frozendict(T)\n"
PYTHON_315 = {
    "list": "return sorted([*(d, d + 10) for d in D if d != i])",
    "set": "return {*(d, t) for d in D}, {*{*(d, e) for e in D} for d in D}",
    "generator": "return all(*(d > 1, V[d - 1] > t) for d in D)",
    "dict": "return {**{d: V[d - 1]} for d in D}",
    "names in use": "part1, key1 = t, i\nreturn {*(part1, d) for d in D}, {**{d: part1 + key1} for d in D}",
    "reads": FROZEN + "return dict(F), F.get(i, t), i in F, len(F), bool(F), F == T, {**F}",
    "rebinding": FROZEN + "G = F\nG |= {i: t}\nreturn dict(F), dict(G), isinstance(G, frozendict)",
    "a copy": FROZEN + "T[i] = t\nreturn dict(F), T",
    "classes": FROZEN + "return [isinstance(x, dict) for x in (F, F | T, T | F, F.copy(), dict(F), {**F})]",
    "fromkeys": "F = frozendict.fromkeys(D, t)\nreturn dict(F), isinstance(F, dict)",
    "fixed keys": "match frozendict(k=i, t=t):\n case {'t': x}: return x",
}


@pytest.mark.parametrize("name", PYTHON_315)
def test_the_spellings_of_python_315_are_exact(name):
    assert compare(PYTHON_315[name]).keys() == {"equal"}


@pytest.mark.parametrize("change", [
    "F[i] = t", "del F[i]", "F.update(T)", "F.clear()", "change = F.pop", "G = F | T\nG[i] = t",
    "for d in D: F[d] = t", "G = frozendict(k=i)\nG['k'] = t", "G = F if i > 1 else T\nG[i] = t",
])  # fmt: skip
def test_a_change_of_a_frozendict_is_refused(change):
    with pytest.raises(Unsupported, match="frozendict"):
        compare(FROZEN + change)


def test_a_handler_does_not_get_the_stop_iteration_of_a_generator():
    body = "try:\n return list(first(D))\nexcept StopIteration:\n return []"
    assert compare(body, inputs=12).keys() == {"equal", "error predicted"}


REFUSED = {
    "log.debug('%s', Noisy())": "changed in place in __repr__ or __str__ of Noisy",
    "return '%d %d' % (i,)": "template of %",
    "return '%s' % V[:i]": "template of %",
    "log.warning('x', stacklevel='a')": "is used as a number",
    "x = np.where(i > 1, 1, 2)": "array of a single number",
    "x = np.zeros_like(i)": "array of a single number",
    ARRAYS + "return abs(a[0] > 2)": "may be NumPy's, is the argument of abs",
    ARRAYS + "return V[a[0] > 2]": "may be NumPy's, is an index",
    "return list(zip_longest((i, j), (k,)))": "paired by their positions",
    "x = np.full((), i)": "array of a single number",
    ARRAYS + "return V[: a[0] > 2]": "may be NumPy's, is an index",
    ARRAYS + "return V[a[0] > 2 if i > 1 else None]": "may be NumPy's, is an index",
    ARRAYS + "return list(range(a[0] > 2))": "may be NumPy's, is an argument of range",
    "R = deque(maxlen=3)\nR.append(Noisy())\nprint(R)": "a deque with a maxlen",
    "try:\n if i > 1: raise NotYet(Tag(i))\nexcept NotYet as e:\n print(e)": "an exception is formatted",
    "try:\n for d in D: raise NotYet(Tag(d))\nexcept NotYet as e:\n print(e)": "an exception is formatted",
    "try:\n {Tag(i): 1}[Tag(j)]\nexcept KeyError as e:\n print(e)": "an exception is formatted",
    "return Shape()": "abstract class Shape",
    "return Converted(t).t": "has converter",
    "return Level.LOW == t": "member of Level is used as a number",
    "return 1 if Level.LOW else 2": "member of Level is used as a number",
    "return OrderedDict([(i, 1), (j, 2)]) == OrderedDict([(j, 2), (i, 1)])": "as a whole",
    "H = []\nheapq.heappush(H, i)\nH.append(j)\nreturn heapq.heappop(H)": "may not be a heap",
    ARRAYS + "m = a > 2\nm += b\nreturn m.tolist()": "that is not of numbers",
    ARRAYS + "A[1:, 0] = 9\nreturn A.tolist()": "some rows of a matrix",
    "return [0, *V] == list(W)": "compared",
    "L = [0]\nfor d in D:\n x = [2]\n if d > 1: return L, [1]\nreturn L, L": "depends on the order of the loop",
    "return np.zeros(n)": "type float",
    "return np.zeros(n, dtype=np.uint8)": "type uint8",
    ARRAYS + "c = A[:, 0]\nA[0, 0] = 9\nreturn c.tolist()": "another name may refer to it",
    ARRAYS + "c = A.T\nc[0][0] = 9\nreturn A.tolist()": "another name may refer to it",
    ARRAYS + "c = a[:i]\nc += 1\nreturn a.tolist()": "is indexed by position",
    ARRAYS + "L = list(V)\nL += a\nreturn L": "array is added to a list",
    ARRAYS + "return 1 if a <= b else 0": "array is used as a truth value",
    ARRAYS + "return (i, a) == (i, b)": "an array is compared as a part",
    ARRAYS + "return (a[0] > 0) + (b[0] > 0)": "may be NumPy's",
    ARRAYS + "return isinstance(a[0], int)": "may be NumPy's",
    ARRAYS + "return (a[:i] <= b[:j]).all()": "may differ in length",
    ARRAYS + "return np.all(x > 0 for x in V)": "iterator is used as an array",
}


@pytest.mark.parametrize("body", REFUSED)
def test_what_the_formulas_would_get_wrong_is_refused(body):
    with pytest.raises(Unsupported, match=REFUSED[body]):
        compare(body)
