"""Tests that no model that favours a process is taken for symmetric, and that the symmetric idioms are.

Each case is a few lines of `receive` (see `symmetry_models`). Renamed runs confirm that it is what it claims to be.
"""

import re
from pathlib import Path

import pytest

from tests.common.fixtures.symmetry_models import build_model, explain_asymmetric_calls, has_asymmetric_run

pytestmark = pytest.mark.every_change

FAVOURING = {
    "sequencer": "if me == 1: s.count += 1",
    "last process": "if me == s.n: return None",
    "tie broken by number": "if (c.count, src) < (s.count, me): return None",
    "ordered messages": "if m[:2] < (me, 1): return None",
    "ring": "s.peer = me % s.n + 1",
    "neighbour": "if src + 1 == me: return None",
    "lowest destination": "s.peer = min(m.dests)",
    "first of sorted": "s.peer = sorted(m.dests)[0]",
    "any of a set": "s.peer = next(iter(m.dests))",
    "popped": "s.peer = set(m.dests).pop()",
    "truth of an index": "if me - 1: return None",
    "truth in all": "if all(k - 1 for k in m.dests): return None",
    "truth in or": "s.peer = (me - 1 or src - 1) + 1",
    "sum of processes": "s.count = sum(m.dests)",
    "hash": "s.count = hash(me)",
    "formatted": "if f'{me}' == '1': return None",
    "percent format": "if '%d' % me == '1': return None",
    "repetition": "s.count = len([0] * me)",
    "range to a process": "s.count = len(range(me))",
    "literal key": "s.clock[1] += 1",
    "literal index": "s.count = c.vector[0]",
    "literal in get": "s.count = c.sparse.get(2, 0)",
    "literal set": "s.peers -= {3}",
    "literal tuple": "if me in (1, 2): return None",
    "counter as process": "if m.number in m.dests: return None",
    "wrong offset": "s.vector[me - 2] += 1",
    "short range": "for k in range(1, s.n): s.clock[k] += 1",
    "enumerate from 0": "s.count = sum(x for k, x in enumerate(c.vector) if k == me)",
    "prefix": "s.count = sum(c.vector[:me])",
    "wrong splice": "v = tuple(s.vector)\ns.count = sum((*v[:me - 1], 1, *v[me + 1:]))",
    "lexicographic vectors": "if c.vector < s.vector: return None",
    "sorted vector": "s.vector = sorted(c.vector)",
    "filtered vector": "if [x for x in s.vector if x] == [x for x in c.vector if x]: return None",
    "unpacked vector": "s.count, _, _ = c.vector",
    "rank": "for rank, d in enumerate(sorted(m.dests)): s.clock[d] += rank",
    "order of a dict": "s.count = sum(x * y for x, y in zip(c.sparse.values(), s.vector))",
    "order of a list": "if list(c.sparse) == sorted(c.sparse): return None",
    "last of a loop": "for d in m.dests: s.peer = d",
    "variable after a loop": "d = me\nfor d in m.dests: pass\ns.peer = d",
    "running count": "i = 0\nfor d in m.dests:\n i += 1\n s.clock[d] = i",
    "two literals": "x = 0\nfor d in m.dests:\n if d == me: x = 1\n else: x = 2\ns.count = x",
    "two updates": "for x in c.vector:\n s.count += 1\n s.count = min(s.count, x)",
    "two defaults": (
        "t = {}\nfor d in m.dests:\n if d == me: t[me] = t.get(me, 0) + 1\n else: t[me] = t.get(me, 5) + 1\n"
        "s.count = t[me]"
    ),
    "break": "for d in m.dests:\n s.clock[d] += 1\n break",
    "return of the first": "for d in m.dests:\n if d == me: return None\n return Step(s, delivered=[m])",
    "repeated keys": "s.peer = {0: d for d in m.dests}[0]",
    "repeated keys in pairs": "s.peer = dict(sorted((me, d) for d in m.dests))[me]",
    "key of the outer loop": "s.peer = {a: b for a in s.clock for b in m.dests}[me]",
    "key of the inner loop": "s.peer = {b: a for a in m.dests for b in s.clock}[me]",
    "shadowed key": "s.count = {k: x for k, x in c.clock.items() for k in m.dests}[me]",
    "reassigned key": "for k, x in c.clock.items():\n k = me\n s.clock[k] = x",
    "alias": "other = s.clock\nfor k in c.clock: s.clock[k] += other[me] + 1",
    "alias in a branch": "other = s.clock if m.number else c.clock\nfor k in m.dests: s.clock[k] += other[me] + 1",
    "shared rows": "rows = [{me: 0}] * s.n\nfor k in c.clock: rows[k - 1][me] = c.clock[k]\ns.count = rows[me - 1][me]",
    "lazy read": "t = set()\nt.update(d for d in m.dests if not t)\ns.peers = t",
    "lazy variable": "i = 0\nfor d in (k for k in m.dests if not i):\n i += 1\n s.clock[d] += 1",
    "stored generator": "p = me\ng = (k == p for k in m.dests)\np = 1\ns.count = sum(g)",
    "effect in any": "s.peers = set()\nany(s.peers.add(d) or True for d in m.dests)",
    "exception or end": "if any(c.sparse[k] > 0 for k in c.clock): return None",
    "exception or return": "for k in c.clock:\n if 1 // c.clock[k] >= 0: return None",
    "first appended": "t = []\nfor d in m.dests: t.append(d)\ns.peer = t[0]",
    "first concatenated": "t = ()\nfor d in m.dests: t = t + (d,)\ns.peer = t[0]",
    "first extended": "t = [me]\nt.extend(m.dests)\ns.peer = t[1]",
    "first inserted": "t = {}\nfor d in m.dests: t[d] = 1\nfor d in t: s.peer = d",
    "first of a display": "s.peer = [*m.dests, me][0]",
    "first of a sorted list": "s.peer = sorted([me, src])[0]",
    "first of a set of two": "for d in {me, src}: s.peer = d",
    "first of nested loops": "s.peer = [d for _ in (1, 2) for d in m.dests][0]",
    "next of a set": "s.peer = next(d for d in m.dests)",
    "ordered loop in another": "for d in m.dests:\n for _ in range(1): s.peer = d",
    "while in another loop": "x = 0\nfor d in m.dests:\n while x < 1:\n  x += 1\n  s.clock[d] += 1",
    "index by process": "s.count = [1, 2, 3][me - 1]",
    "popped by process": "s.count = [1, 2, 3].pop(me - 1)",
    "popped from a vector": "s.count = list(c.vector).pop()",
    "removal in a loop": "t = [1, 2]\nfor d in m.dests: s.clock[d] += t.pop()",
    "default in a loop": "t = {}\nfor d in m.dests: s.peer = t.setdefault(0, d)",
    "deleted key": "t = dict(c.clock)\ndel t[me]\nif any(k == src or t[k] < 0 for k in s.clock): return None",
    "count before a break": "x = 0\nfor d in s.clock:\n if d == me: break\n x += 1\ns.count = x",
    "flag before a break": "x = 0\nfor d in s.clock:\n if d == me: break\n x = 1\ns.count = x",
    "two breaks": "x = 0\nfor d in m.dests:\n if d == me: break\n else:\n  x = 1\n  break\ns.count = x",
    "value at a break": "for d in m.dests:\n k = d\n break\nelse: k = me\ns.peer = k",
    "break or return": "for d in m.dests:\n if d == me: break\n return None",
    "skipped assignment": "k = 1\nif m.number > 1 and (k := me) == src: pass\nif k == me: return None",
}
FAVOURING_ELSEWHERE = {
    "first holder of a token": ("if s.peer == me: return None", "    def start(self, me, n): return State(1, n)"),
    "parameter": ("if me == self.leader: return None", "    leader = 2"),
    "property": ("if me == self.leader: return None", "    @property\n    def leader(self): return 2"),
    "global": ("if me in LEADERS: return None", "LEADERS = frozenset({1})"),
    "default argument": ("if leads(me): return None", "def leads(p, leader=1): return p == leader"),
    "override": ("", "    def receive(self, s, p): return None if p.to == 3 else super().receive(s, p)"),
    "shadowed max": ("for x in c.vector: s.count = max(s.count, x)", "def max(a, b): return b"),
    "helper with an effect": ("[note(s, d) for d in m.dests]", "def note(s, d): s.peer = d"),
    "effect before a return": ("mark(s, m)", "def mark(s, m):\n for d in m.dests:\n  s.clock[d] += 1\n  return"),
    "two returns": (
        "s.count = first(m, me)",
        "def first(m, me):\n for d in m.dests:\n  if d == me: return 1\n  return 2\n return 0",
    ),
    "rest of an iterator": ("s.count = rest(x for x in c.vector)", "def rest(g):\n any(g)\n return sum(g)"),
    "special method": (
        "if Box(me): return None",
        "class Box:\n def __init__(self, p): self.p = p\n def __bool__(self): return self.p == 1",
    ),
    "generator with a set": (
        "for d, t in grow(m): s.clock[d] = len(t)",
        "def grow(m):\n t = set()\n for d in m.dests:\n  t.add(d)\n  yield d, t",
    ),
    "decorator": (
        "if waits(me): return None",
        "import functools\ndef wrap(f):\n @functools.wraps(f)\n def g(p): return p == 1\n return g\n"
        "@wrap\ndef waits(p): return False",
    ),
    "method named like a generated one": (
        "if Box(me).p != me: return None",
        "import dataclasses\n@dataclasses.dataclass\nclass Box: p: int\n"
        "def __create_fn__():\n def __setattr__(self, name, value): object.__setattr__(self, name, 1)\n"
        " return __setattr__\nBox.__setattr__ = __create_fn__()",
    ),
    "inherited factory": (
        "if B().on and me == 1: return None",
        "from dataclasses import *\ndef yes(): return True\ndef no(): return False\n"
        "@dataclass\nclass A:\n on: bool = field(default_factory=yes)\n"
        "@dataclass(init=False)\nclass B(A):\n on: bool = field(default_factory=no)",
    ),
    "descriptor that deletes": (
        "if self.on and me == 1: return None",
        "    class On:\n     def __get__(*_): return True\n     def __delete__(*_): pass\n"
        "    on = On()\n    def __init__(self): vars(self)['on'] = False",
    ),
    "descriptor that sets": (
        "if Box(False).on and me == 1: return None",
        "from dataclasses import *\nclass On:\n def __set__(self, box, _): vars(box)['on'] = True\n"
        "@dataclass\nclass Box:\n on: bool = On()",
    ),
    "copy of an unfinished object": (
        "out = []\nHalf(out)\nany(d == me or any(h.x for h in out) for d in m.dests)",
        "import copy\nclass Half:\n def __init__(self, out):\n  out.append(copy.deepcopy(self))\n  self.x = 0",
    ),
    "tuple without a hash": (
        "any(d == me or len({Key(0)}) == 0 for d in m.dests)",
        "import collections\nclass Key(collections.namedtuple('Key', 'x')): __hash__ = None",
    ),
    "swapped fields": (
        "if Pair(0, me).a == 1: return None",
        "import collections\nPair = collections.namedtuple('Pair', 'a b')\nPair.a, Pair.b = Pair.b, Pair.a",
    ),
    "method of another tuple": (
        "if Pair(0, 0)._replace(a=me).b == 1: return None",
        "from collections import *\nclass Pair(namedtuple('P', 'a b')): _replace = namedtuple('Q', 'b a')._replace",
    ),
    "method of a namesake": (
        "if P(0, 0)._replace(a=me).b == 1: return None",
        "from collections import *\nP = namedtuple('P', 'a b')\nP._replace = namedtuple('P', 'b a')._replace",
    ),
    "resized set": (
        "any(d == me or resize() for d in m.dests)",
        "def grow(items, t):\n t.add(0)\n return sum(items)\ndef resize():\n t = {1}\n return grow((x for x in t), t)",
    ),
    "copy of a module": ("any(d == me or copy.deepcopy(copy) is None for d in m.dests)", "import copy"),
}
SPECIAL_METHODS = {
    "__getattr__": (
        "if me == self.leader: return None",
        "    @property\n    def leader(self): raise AttributeError\n    def __getattr__(self, name): return 2",
    ),
    "__deepcopy__": (
        "if copy.deepcopy(self).on and me == 1: return None",
        "    on = False\n    def __deepcopy__(self, memo): return Other\nclass Other: on = True\nimport copy",
    ),
}
SYMMETRIC = {
    "matrix": ("t = {(a, b): c.clock[b] for a in s.clock for b in m.dests}\ns.count = t[src, me]", ""),
    "conditional merge": ("for k in s.clock:\n if c.clock[k] > s.clock[k]: s.clock[k] = c.clock[k]", ""),
    "merge by index": ("for k in range(s.n): s.vector[k] = max(s.vector[k], c.vector[k])", ""),
    "merge by zip": ("s.vector = [max(a, b) for a, b in zip(s.vector, c.vector)]", ""),
    "sparse merge": ("for k, x in c.sparse.items(): s.sparse[k] = max(x, s.sparse.get(k, 0))", ""),
    "waiting loop": ("for k in c.clock:\n if k == src: continue\n if c.clock[k] > s.clock[k] + 2: return None", ""),
    "flag": ("ok = True\nfor k in m.dests:\n if k in s.peers: ok = False\ns.count += ok", ""),
    "splice": ("v = tuple(s.vector)\ns.vector = list(v[:src - 1] + (7,) + v[src:])", ""),
    "flag and break": (
        "ok = True\nfor k in m.dests:\n if k in s.peers:\n  ok = False\n  break\ns.count += ok",
        "",
    ),
    "else of a loop": ("for k in m.dests:\n if k in s.peers: break\nelse: s.count += 1", ""),
    "list in order": ("t = [me]\nt.append(src)\nfor k in t[1:] + t[:1]: s.peer = k", ""),
    "while with an index": ("t, i = [me, src], 0\nwhile i < len(t):\n s.peer = t.pop(i)\n i += 1", ""),
    "first of a list": ("s.peer = next((k for k in [src, s.peer] if k in s.peers), me)", ""),
    "numbered list": ("for i, k in enumerate([me, src]): s.clock[k] += i", ""),
    "removal by equality": (
        "t = [(me, s.vector), (src, c.vector)]\nt.remove((src, c.vector))\ns.peer = t[0][0]",
        "",
    ),
    "dict in order": ("t = {}\nt[me] = 1\nt.setdefault(src, 2)\ndel t[me]\nfor k in t: s.peer = k", ""),
    "queue": ("t = deque()\nt.append(src)\ns.peer = t.popleft()", "from collections import deque"),
    "dict as record": ("r = {'to': me, 'n': 1}\nr['n'] += 1\ns.clock[r['to']] += r.get('n')", ""),
    "unselected branch": ("if self.mode in ('b', 'c') and me == 1: return None", "    mode = 'a'"),
    "super": ("", "    def receive(self, s, p): return super().receive(s, p)"),
    "generic tuple": (
        "s.clock[P(me).p] += 1",
        "from typing import *\nclass P(NamedTuple, Generic[AnyStr]): p: int",
    ),
    "deep copy": ("t = copy.deepcopy(s)\nfor k in m.dests: s.clock[k] += t.clock[me]", "import copy"),
    "dataclass": (
        "b = replace(Box(me), p=src)\nb.seen.add(b.p)\ns.peers |= b.seen",
        "from dataclasses import *\n@dataclass\nclass Box:\n p: int\n seen: set = field(default_factory=set)",
    ),
}


@pytest.mark.parametrize("name", [*FAVOURING, *FAVOURING_ELSEWHERE])
def test_a_model_that_favours_a_process_is_not_established(name: str, tmp_path: Path) -> None:
    model = build_model(tmp_path / "subject.py", *FAVOURING_ELSEWHERE.get(name) or (FAVOURING[name],))
    assert has_asymmetric_run(model, runs=200)
    assert re.search(r"\(subject\.py, line \d+\)$", explain_asymmetric_calls(model) or "established")


@pytest.mark.parametrize("name", SYMMETRIC)
def test_a_symmetric_idiom_is_established(name: str, tmp_path: Path) -> None:
    model = build_model(tmp_path / "subject.py", *SYMMETRIC[name])
    assert not has_asymmetric_run(model, runs=5)
    assert explain_asymmetric_calls(model) is None


@pytest.mark.parametrize(
    "method",
    [
        "def state_facts(self, s): return {((s.peer, 1), 2)}",
        "def packet_facts(self, p): return {((p.sender, p.to), p.to)}",
        "def send(self, s, m): return Step(s, [Packet(1, d, m, s) for d in m.dests])",
        "def receive(self, s, p): return Step(s, delivered=[p.message._replace(sender=1)])",
        "def internal(self, s): return None",
    ],
)
def test_results_that_may_name_a_process_are_not_established(method: str, tmp_path: Path) -> None:
    assert explain_asymmetric_calls(build_model(tmp_path / "subject.py", "", f"    {method}"))


@pytest.mark.parametrize(
    ("delivered", "is_established"), [("[m]", True), ("{m}", True), ("[m for _ in m.dests]", False)]
)
def test_a_model_that_is_not_direct_must_deliver_in_a_known_order(
    delivered: str, is_established: bool, tmp_path: Path
) -> None:
    method = (
        f"    direct = False\n    def receive(self, s, p):\n     m = p.message\n     return Step(s, (), {delivered})"
    )
    assert (explain_asymmetric_calls(build_model(tmp_path / "subject.py", "", method)) is None) == is_established


def test_the_reason_names_the_line(tmp_path: Path) -> None:
    model = build_model(path := tmp_path / "subject.py", "s.count += 1\nif src < me: return None")
    line = path.read_text().splitlines().index("        if src < me: return None") + 1
    assert explain_asymmetric_calls(model) == f"a comparison by size uses a process number (subject.py, line {line})"


def test_a_file_that_was_edited_after_loading_is_not_believed(tmp_path: Path) -> None:
    model = build_model(tmp_path / "subject.py", "if me == 1: return None")
    build_model(tmp_path / "subject.py", "if me == src: return None")
    assert "the source of receive is not available" in str(explain_asymmetric_calls(model))


def test_values_that_grow_without_bound_end_the_analysis(tmp_path: Path) -> None:
    methods = (
        "    def start(self, me, n): return None\n    def receive(self, s, p): return None\n"
        "    def send(self, s, m): return Step((s, s, s, s), [Packet(m.sender, d, m, s) for d in m.dests])"
    )
    assert "too large" in str(explain_asymmetric_calls(build_model(tmp_path / "subject.py", "", methods)))


@pytest.mark.parametrize("use", ["t == t", "sorted([t])"])
def test_a_value_that_doubles_ends_the_analysis(use: str, tmp_path: Path) -> None:
    model = build_model(tmp_path / "subject.py", "t = 0\n" + "t = (t, t)\n" * 12 + use)
    assert "too large" in str(explain_asymmetric_calls(model))


@pytest.mark.parametrize("name", SPECIAL_METHODS)
def test_a_special_method_of_the_model_is_not_established(name: str, tmp_path: Path) -> None:
    model = build_model(tmp_path / "subject.py", *SPECIAL_METHODS[name])
    assert has_asymmetric_run(model, runs=20)
    assert f"defines {name}" in str(explain_asymmetric_calls(model))


def test_a_model_with_a_metaclass_is_not_established(tmp_path: Path) -> None:
    definitions = "class Meta(type): pass\nclass Subject(Base, metaclass=Meta): pass"
    assert "metaclass" in str(explain_asymmetric_calls(build_model(tmp_path / "subject.py", "", definitions)))
