"""Models in ordinary, mutable Python: aliases and changes in place are translated exactly or refused, the textbook
algorithms are proved, and their wrong variants get counterexamples."""

import inspect
import re
from collections import Counter, defaultdict
from pathlib import Path
from random import Random

import pytest
from hypothesis import note

from precede import prove
from precede.checker.core.loading import load_model
from precede.checker.prover.invariants.network.relations import find_relations
from precede.checker.prover.trusted.symexec.errors import Unsupported
from precede.checker.prover.trusted.symexec.loops.buffer_loops import translate_with_loops
from precede.checker.prover.trusted.symexec.loops.iteration_moves import OTHER_ENTRIES_STAY
from precede.checker.prover.trusted.symexec.translation.algorithm import translate_direct
from precede.checker.tlc.codegen.modules import generate_module
from precede.checker.tlc.cross_check.python_values import map_value
from tests.common.fixtures import holdback_queue, provable_mutable
from tests.common.fixtures.mutating_programs import mutating_bodies, mutating_source
from tests.common.oracles.cpython_comparison import compare_function, load
from tests.common.support.fuzzing import check_examples
from tests.common.support.model_proofs import count_compared_calls, require_proof
from tests.common.support.sampling import scale_budget

NATURAL = {
    path.stem: (f"{path}:M", "unicast" if "wait" in path.stem else "broadcast")
    for path in sorted(Path(__file__).parents[1].glob("cases/natural/*.py"))
}
SETS = "G = defaultdict(set)\nG[j].add(j)\n"
EXACT = [
    "T = {k: frozenset({k, i}) for k in D}\nreturn any(x > j for x in T.get(j, ())), {x for x in T.get(i, [])}",
    "K = L = list(V)\nK[i - 1] = 9\nreturn L",
    "L = list(V)\nsame(L)[i - 1] = 9\nreturn L, bump(L, j), L",
    "def g(X): return [X]\nL = list(V)\nK = g(L)\nL[i - 1] = 9\nreturn K",
    "def g(L): L[i - 1] = 9\nL = list(V)\ng(L)\nreturn L",
    "L = [[0] * n] * n\nL[i - 1][j - 1] = 1\nreturn L",
    "r = [0] * n\nL = [r for _ in V]\nL[i - 1][j - 1] = 1\nreturn L",
    "L = [list(r) for r in M]\nK = list(L)\nL[i - 1][j - 1] = 9\nreturn K",
    "L = [list(r) for r in M]\nL[i - 1] = L[j - 1]\nL[i - 1][j - 1] = 9\nreturn L",
    "L = [list(r) for r in M]\nfor row in L: row[i - 1] += 1\nreturn L",
    "A = set(D)\nB = A\nB |= {i}\nreturn frozenset(A)",
    "o = Node(list(V), {})\nout = [o.row, o.tick(i)[:], o.tick(j)]\no.merge(W)\nreturn out, o",
    "L = list(V)\nreturn t > 1 and bump(L, i), L",
    "P = [0] * (n + 1)\nP[i] = t\nfor k, x in enumerate(P): P[k] = x + 1\nreturn P, P[1:], len(P)",
    "C = Counter()\nfor k in D: C[k] += 1\nC |= Counter({i: t})\nreturn C, C[j]",
    "C = Counter(D)\nC.update([i])\nC.update({k: t for k in D})\nreturn C, C <= Counter({j: 2}), C >= Counter(D)",
    "C, E = Counter({k: V[k - 1] - 1 for k in D}), Counter({i: t - 2, j: 1})\nreturn C - E, C + E, C & E, bool(E - C)",
    "C = E = Counter(D)\nC += Counter({i: t - 2})\nC -= Counter({j: 1})\nreturn E",
    "C = Counter(D)\nC.subtract({i: t})\nC.subtract([j])\nE = C.copy()\nE &= Counter({i: 1, j: 2})\nreturn C, E",
    "from copy import copy as same\nimport operator\nL = list(V)\nsame(L)[0] = 9\nreturn L, operator.le(i, j)",
    "L = [(i, t)]\nfor x in S:\n if x not in L: L.append(x)\nreturn L",
    "L = list(Q)\nfor k, x in L:\n if x > 1:\n  L.remove((k, x))\n  return k, L\nreturn i, L",
    "def g(L, e):\n K = list(L)\n K.remove(e)\n return {k for k, _ in K}\n"
    "L = [(k, Counter(D)) for k in D]\nreturn {e[0]: g(L, e) for e in L}",
    "T = {k: Node([k, t], {}) for k in D}\no = Node(list(V), {}) if t > 1 else None\nreturn T, o",
    "o = Node(list(V), {})\no.tick(i)\nreturn len(o), [x for x in o], t in o",
    "q = deque(Q)\nq.append((i, t))\nreturn q.popleft(), q",
    "r = dict(me=i, row=list(V))\ns = {**r, 'me': j}\nr['row'][0] = t\nreturn r, s, copy.deepcopy(s)",
    "T = {}\nfor d in D: T[d] = list(V)\nfor d in T: T[d][i - 1] = t\nreturn T",
    "H = {k: V[k - 1] for k in D}\nH.update((k, max(H.get(k, 0), x)) for k, x in enumerate(W, 1))\nreturn H",
    "H = {}\nH.update((k, len(H)) for k in (i, j))\nreturn H",
    "A = [t]\nsum([[k] for k in D if k > 2], A).append(i)\nreturn A",
    "K = sorted([[k] for k in D])\nfor r in K: r[0] = -r[0]\nreturn K",
    SETS + "if i not in G[i]: G[i].add(i)\nreturn i in G[j], j in G[i]",
]
REFUSED = {
    "L = []\nL += (x for x in (t, t) if x not in L)\nreturn L": "reads the collection that it changes",
    "L = []\ng = filter(lambda x: not L, (t, t))\nL.extend(g)\nreturn L": "reads the collection that it changes",
    "L = []\nfor x in (k for k in D if not L):\n if x not in L: L.append(x)\nreturn L": "an iterator reads",
    "a, b = Box(list(V)), Box(list(V))\nb.first += 1\nreturn a == b": "by __eq__",
    SETS + "len(G[i])\nH = G.copy()\nG[i].add(i)\nreturn i in H[i]": "a shallow copy",
    SETS + "len(G[i])\ny = G.get(i, set())\nG[i].add(i)\nreturn i in y": "another name may refer",
    "T, L = {}, list(V)\nfor d in D: T[d] = L\nT.get(i, [0] * n)[0] = 1\nreturn T": "another name may refer",
    "T, L = {}, list(V)\nfor d in D: T[d] = L\nL[0] = 1\nreturn T": "another name may refer",
    "L = copy.deepcopy([[0] * n] * n)\nL[0][0] = 1\nreturn L": "another name may refer",
    "L = list(V)\nreturn [bump(L, k) for k in D]": "in a comprehension",
    "L = list(V)\ng = (x for x in L)\nL[0] = 1\nreturn list(g)": "after a variable changed",
    "def g():\n L = list(V)\n yield L\n L[0] = 1\nreturn [x[0] for x in g()]": "in a generator",
    "return Node(V, 0) == Node(V, 0)": "by identity",
    "U = set(D)\nfor k in U: U.discard(k)\nreturn U": "changes what it iterates over",
    "out = []\nother = out\nfor k in D:\n if not other: out.append(k)\nreturn out": "depends on the order",
    "from precede import check\nreturn i": "imported in a function",
    "return defaultdict(lambda: 1)[i]": "not 0 or empty",
}
MODEL = """\
from precede.models import Model, Packet, Step
ROW = [0]
class M(Model):
    def start(self, me, n):
        return {{"me": me, "a": [0] * n, "b": [0] * n, "M": {matrix}, "row": ROW}}
    def send(self, s, m):
        {send}
        return Step(s, [Packet(s["me"], d, m, {control}) for d in m.dests])
    def receive(self, s, p):
        {receive}
        return Step(s, [], [p.message])
"""
HARMLESS = {"matrix": "[[0] * n for _ in range(n)]", "send": "pass", "control": "None", "receive": "pass"}


def translate(model):
    return translate_direct(model) if model.direct else translate_with_loops(model, model.load)


@pytest.mark.slow
@pytest.mark.parametrize("body", EXACT)
def test_a_change_is_seen_under_every_name(body):
    assert compare_function(mutating_source(body), Random(0), inputs=6) == {"equal": 6}


@pytest.mark.parametrize("body", REFUSED)
def test_a_change_that_cannot_be_followed_is_refused(body):
    with pytest.raises(Unsupported, match=REFUSED[body]):
        compare_function(mutating_source(body), Random(0))


@pytest.mark.parametrize(("shares", "changes"), [
    ({"matrix": "[[0] * n] * n"}, {"receive": "s['M'][0][0] += 1"}),
    ({"receive": "s['a'] = s['b']"}, {"send": "s['b'][0] += 1"}),
    ({"receive": "s['a'] = s['M'][0]"}, {"send": "s['a'][0] += 1"}),
    ({"control": "(s['a'], s['a'])"}, {"receive": "p.control[0][0] += 1"}),
    ({"control": "(s['a'], s['a'])", "receive": "s['a'], s['b'] = p.control"}, {"send": "s['a'][0] += 1"}),
])  # fmt: skip
def test_an_object_that_an_earlier_step_has_stored_twice_must_not_change(shares, changes):
    translate(load(MODEL.format_map(HARMLESS | shares)).M())
    translate(load(MODEL.format_map(HARMLESS | {"control": "(s['a'], s['b'])"} | changes)).M())
    with pytest.raises(Unsupported, match=r"line \d+: .* another name may refer to it"):
        translate(load(MODEL.format_map(HARMLESS | shares | changes)).M())


@pytest.mark.slow
@pytest.mark.every_change
def test_a_loop_that_changes_an_object_with_another_name_is_refused():
    source = (Path(__file__).parents[1] / "cases/prove/reused_parameter.py").read_text()
    with pytest.raises(Unsupported, match=r"the loop changes .* another name may refer"):
        translate(load(source).Matrix())
    before, loop = source.split("while True")
    aliased = before + "s.M = p.control[1]\n        while True" + re.sub(r"\bp\b", "r", loop)
    with pytest.raises(Unsupported, match=r"the loop changes .* another name may refer"):
        translate(load(aliased).Matrix())


@pytest.mark.parametrize("loop", [
    "return [E[i] for k in iter(E)]", "for k, x in E.items(): y = E[i]", "return list(map(lambda k: E[i], E))",
])  # fmt: skip
def test_reading_must_add_no_key_to_a_defaultdict_that_is_iterated(loop):
    outcomes = compare_function(mutating_source(f"E = defaultdict(int)\nE[j] = 1\n{loop}"), Random(1), inputs=8)
    assert outcomes.keys() == {"equal", "error predicted"}


@pytest.mark.parametrize(("receive", "reason"), [
    ("return Step(s, [], {p.message})", "atomically"),
    ("return None\n    def recover(self, s):", "recovers from crashes"),
    ("return None\n    def peer_crashed(self, s, p):", "told of crashes"),
])  # fmt: skip
def test_crashes_and_atomic_delivery_are_refused(receive, reason):
    with pytest.raises(Unsupported, match=reason):
        translate(load(MODEL.format_map(HARMLESS | {"receive": receive})).M())


def test_tla_refuses_a_defaultdict_that_is_only_local():
    changes = {"send": "e = defaultdict(int); e[s['me']] = 1", "control": "dict(e)"}
    model = load("from collections import defaultdict\n" + MODEL.format_map(HARMLESS | changes)).M
    with pytest.raises(Unsupported, match="keys that reading adds"):
        generate_module(load_model(model), "M")


def test_tla_leaves_out_the_entries_that_reading_adds_to_a_defaultdict():
    changes = {"matrix": "defaultdict(int)", "receive": "s['M'][p.sender] += s['M'][s['me']]"}
    model = load("from collections import defaultdict\n" + MODEL.format_map(HARMLESS | changes).replace("ROW}", "0}")).M
    assert re.search(r"#\s+0|\b0\s+#", generate_module(load_model(model), "M").split("M_after_receive")[1])
    assert map_value(defaultdict(int, {1: 0, 2: 5})) == {(2, 5)}


@pytest.mark.parametrize(("item", "is_found"), [("e", True), ("(e[0], e[1])", True), ("copy.deepcopy(e)", False)])
def test_a_list_finds_an_object_by_its_identity_and_not_by_its_contents(item, is_found):
    body = "L = [(k, Box(k)) for k in m.dests]; [drop(L, e) for e in L]"
    box = "import copy\nclass Box:\n    def __init__(self, x):\n        self.x = x\n"
    box += f"def drop(L, e):\n    K = list(L)\n    K.remove({item})\n"
    send = translate(load(box + MODEL.format_map(HARMLESS | {"send": body})).M()).send
    assert ("the list has the item exactly once" not in [one.text for one in send.obligations]) == is_found


def test_an_entry_of_a_dict_is_described_by_its_key():
    changes = {"matrix": "{}", "receive": "s['M'][p.sender] = p.message.number"}
    model = load(MODEL.format_map(HARMLESS | changes).replace("ROW}", "0}")).M()
    (relation,) = find_relations(translate_with_loops(model, "multicast"), ())
    assert relation.describe(["d", "k"]) == "M of d has k"


@pytest.mark.slow
@pytest.mark.parametrize("change", ["", "; r.pending = list(r.pending)", "; r.pending = copy.deepcopy(r.pending)"])
def test_an_inner_loop_must_not_replace_the_other_entries_by_copies(change):
    source = inspect.getsource(holdback_queue).replace("r.pending.remove(p)", "r.pending.remove(p)" + change)
    (loop,) = translate(load("import copy\n" + source).Alg()).loops
    assert (OTHER_ENTRIES_STAY in [one.text for one in loop.obligations]) == ("deepcopy" in change)


def test_a_global_must_not_change_through_the_state():
    with pytest.raises(Unsupported, match=r"line 7: state\.row is changed in place"):
        translate(load(MODEL.format_map(HARMLESS | {"send": "s['row'][0] += 1"})).M())


@pytest.mark.parametrize("count", [12, pytest.param(150, marks=pytest.mark.fuzz)])
@pytest.mark.every_change("12")
def test_generated_programs_with_aliases_agree_with_cpython(count):
    outcomes = Counter()

    def agrees(body):
        note(body)
        try:
            outcomes["compared"] += compare_function(mutating_source(body), Random(body), inputs=4)["equal"] > 0
        except Unsupported:
            outcomes["refused"] += 1

    check_examples(mutating_bodies(), agrees, count)
    assert outcomes["compared"] >= scale_budget(count) // 3, outcomes


@pytest.mark.slow
@pytest.mark.parametrize("name", provable_mutable.MISTAKES)
def test_a_textbook_algorithm_is_translated_and_agrees_with_python(name):
    assert count_compared_calls(getattr(provable_mutable, name)) > 20


@pytest.mark.slow
@pytest.mark.sample(2)
@pytest.mark.parametrize("name", provable_mutable.MISTAKES)
def test_a_textbook_algorithm_is_proved(name):
    require_proof(getattr(provable_mutable, name))


@pytest.mark.slow
@pytest.mark.parametrize("name", provable_mutable.MISTAKES)
def test_a_wrong_variant_gets_a_counterexample(name, tmp_path):
    source, (right, wrong) = (
        inspect.getsource(provable_mutable).partition("\nMISTAKES")[0],
        provable_mutable.MISTAKES[name],
    )
    assert source.count(right) == 1
    (file := tmp_path / "wrong.py").write_text(source.replace(right, wrong))
    found = prove(f"{file}:{name}")
    assert found.verdict == "violated" and found.trace, found


@pytest.mark.slow
@pytest.mark.parametrize("name", NATURAL)
def test_a_natural_model_is_translated_and_agrees_with_python(name):
    assert count_compared_calls(NATURAL[name][0], dests=NATURAL[name][1]) > 20


@pytest.mark.slow
@pytest.mark.sample(1)
@pytest.mark.parametrize("name", NATURAL)
def test_a_natural_model_is_proved(name):
    found = prove(NATURAL[name][0], dests=NATURAL[name][1], seeds=1)
    assert found.proved, found
