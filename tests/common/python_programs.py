"""Hypothesis strategies for small Python programs: functions, and models that drain a buffer in a loop.

Both come from grammars in which `<name>` is a nonterminal and ` ¦ ` separates alternatives. About one operand in 25 has
a random type, so that many programs raise.
"""

import re
import textwrap

from hypothesis import strategies as st

PRELUDE = """\
import operator
from dataclasses import dataclass, replace
from functools import cache, reduce
from itertools import chain, product
from typing import NamedTuple
from precede.models import Model, Packet, Step
class Pair(NamedTuple):
    k: int
    t: int
@dataclass(frozen=True)
class Record:
    k: int
    t: int = 256
@cache
def cached(x, y=0):
    return x
def lazily(items):
    yield from items
"""
LOCALS = {
    "x": "V[0]", "ok": "True", "mode": "'a'", "L": "list(W)", "A": "set(D)", "T": "{d: V[d - 1] for d in D}",
    "out": "[]", "K": "[list(row) for row in M]", "g": "(e + x for e in V)", "last": "None", "R": "list(Q)",
}  # fmt: skip
"""The variables that statements change, with their first values."""
ATOMS = {
    "int": "t ¦ x ¦ 0 ¦ 1 ¦ -1 ¦ 256 ¦ n ¦ k ¦ V[k - 1] ¦ L[k - 1] ¦ t ¦ 2 ** 64",
    "process": "k ¦ i ¦ j ¦ k",
    "bool": "k in D ¦ ok ¦ t > 255 ¦ k == i ¦ True ¦ t > x ¦ k in A",
    "vector": "V ¦ W ¦ L",
    "set": "D ¦ A ¦ {i, j} ¦ frozenset()",
    "ints": "V ¦ D ¦ (i, t) ¦ out ¦ g ¦ () ¦ L",
    "pair": "(k, t) ¦ Pair(k, t) ¦ (i, x)",
    "pairs": "S ¦ Q ¦ enumerate(V, 1) ¦ T.items() ¦ Q ¦ R",
    "dict": "T ¦ {} ¦ {k: t}",
    "other": "None ¦ mode ¦ last ¦ Record(k, t) ¦ [t] ¦ '' ¦ M",
}
EXPRESSIONS = {
    "int": """<int> + <int> ¦ <int> - <int> ¦ <int> * <int> ¦ <int> // <int> ¦ <int> % <int> ¦ -<int> ¦ abs(<int>)
        ¦ <int> if <bool> else <int> ¦ <int> or <int> ¦ int(<bool>) ¦ <vector>[<process> - 1] ¦ <ints>[<int>]
        ¦ len(<ints>) ¦ len(<pairs>) ¦ sum(<ints>) ¦ sum(<ints>, <int>) ¦ max(<int>, <int>) ¦ min(<ints>) ¦ <pair>[1]
        ¦ max(<ints>, default=<int>) ¦ min(<ints>, key=lambda t: <any>) ¦ min(<int>, <int>, default=0)
        ¦ <dict>[<process>] ¦ <dict>.get(<int>, <int>) ¦ next(iter(<ints>), <int>) ¦ next(<ints>) ¦ sorted(<ints>)[-1]
        ¦ list(<ints>)[0] ¦ <ints>.count(<int>) ¦ reduce(max, <ints>, <int>) ¦ cached(<int>, <any>) ¦ <pair>.t
        ¦ (lambda t, k=k: <int>)(<int>) ¦ K[<process> - 1][<process> - 1]""",
    "process": "<process> if <bool> else <process> ¦ min(<set>, default=i) ¦ <pair>[0] ¦ <process> % n + 1 ¦ 1 ¦ n",
    "bool": """<int> < <int> ¦ <int> == <int> ¦ <int> <= <int> < <int> ¦ not <any> ¦ <bool> and <bool>
        ¦ <bool> or <bool> ¦ <int> in <ints> ¦ <pair> in <pairs> ¦ <any> in <dict> ¦ <any> in <set> ¦ <set> <= <set>
        ¦ <set> > <set> ¦ <pair> < <pair> ¦ <any> == <any> ¦ <ints> != <ints> ¦ <other> is None ¦ mode == 'c'
        ¦ any(<bool> for k, t in <pairs>) ¦ all(<bool> for t in <ints>) ¦ all(<ints>) ¦ <set>.isdisjoint(<ints>)
        ¦ isinstance(<any>, (bool, Pair, set, list)) ¦ len(<set>) >= n - 1 ¦ len(<ints>) == 1 ¦ <dict> == <dict>
        ¦ len(<set>) < len(<set>) ¦ any(a > b + 50 for a in out for b in out) ¦ <bool> & <bool>""",
    "vector": """tuple(<int> for k, t in enumerate(<vector>, 1)) ¦ list(map(max, <vector>, <vector>)) ¦ (<int>,) * n
        ¦ (*<vector>[: k - 1], <int>, *<vector>[k:]) ¦ M[<process> - 1] ¦ list(zip(*M))[k - 1] ¦ <vector>[:]
        ¦ <vector> if <bool> else <vector> ¦ range(n)""",
    "set": """<set> | <set> ¦ <set> & <set> ¦ <set> - <set> ¦ <set> ^ <set> ¦ frozenset(<ints>) ¦ {<any>}
        ¦ {k for k, t in <pairs> if <bool>} ¦ <set>.union(<ints>) ¦ <set>.intersection(*M) ¦ <dict>.keys()
        ¦ <set> if <bool> else <set> ¦ {<bool>, <int>}""",
    "ints": """<vector> ¦ <set> ¦ <dict> ¦ <dict>.values() ¦ [<int> for k, t in <pairs> if <bool>] ¦ tuple(<ints>)
        ¦ <int> for t in <ints> ¦ sorted(<ints>) ¦ sorted(<ints>, key=lambda t: <any>, reverse=<bool>)
        ¦ reversed(<ints>) ¦ <ints>[<int>:] ¦ <ints>[:<int>] ¦ <ints> + <ints> ¦ [*<ints>, <int>] ¦ lazily(<ints>)
        ¦ range(<int> % 3, <int> % 7) ¦ range(1, n) ¦ range(n, 0, -1) ¦ filter(None, <ints>) ¦ chain(<ints>, <ints>)
        ¦ <ints> if <bool> else <ints> ¦ [<int> for k in D for t in <ints>] ¦ (<ints>, 0)[0]""",
    "pair": """<process>, <int> ¦ Pair(t=<int>, k=<process>) ¦ min(<pairs>) ¦ max(<pairs>, default=<pair>)
        ¦ max(<pairs>, key=operator.itemgetter(1)) ¦ list(<pairs>)[0] ¦ <pair>._replace(t=<int>) ¦ max(<pair>, <pair>)
        ¦ <pair> if <bool> else <pair> ¦ <process>, <other>""",
    "pairs": """[<pair> for k, t in <pairs> if <bool>] ¦ {<pair> for k, t in <pairs>} ¦ sorted(<pairs>) ¦ Q[1:]
        ¦ tuple(reversed(<pairs>)) ¦ list(<dict>.items()) ¦ *<pairs>, <pair> ¦ <pair>, <pair> ¦ product(D, <ints>)
        ¦ zip(range(1, n + 1), <ints>) ¦ S & set(<pairs>) ¦ S | {<pair>} ¦ list(<pairs>)[:1] ¦ enumerate(<ints>, 1)
        ¦ <pairs> if <bool> else <pairs> ¦ sorted(<pairs>, key=lambda e: e[0])""",
    "dict": """dict(<pairs>) ¦ {<int>: <int> for k, t in <pairs>} ¦ <dict> | <dict> ¦ {**<dict>, <any>: <int>}
        ¦ dict.fromkeys(<ints>, <int>) ¦ dict(sorted(<pairs>)) ¦ <dict>.copy() ¦ dict(<dict> if <bool> else None)""",
    "other": """<any> if <bool> else None ¦ 'b' if <bool> else mode ¦ <dict>.get(<process>) ¦ <any> and <any>
        ¦ replace(<other>, t=<int>) ¦ replace(<pair>, t=0) ¦ [<any>, <any>] ¦ [<any> for k in D]""",
}
STATEMENTS = """x = <int> ¦ x += <int> ¦ x = max(x, <int>) ¦ ok = <bool> ¦ ok = False ¦ mode = 'c' ¦ last = <any>
    ¦ L[<process> - 1] = <int> ¦ L[k - 1] += <int> ¦ L = <vector> ¦ A.add(<process>) ¦ A.discard(<process>)
    ¦ A.remove(<process>) ¦ A |= <set> ¦ A = <set> ¦ T[<process>] = <int> ¦ T[k] = max(T.get(k, 0), t) ¦ del T[k]
    ¦ T.pop(k, 0) ¦ x = T.pop(k) ¦ T.setdefault(k, <int>) ¦ T.update(<pairs>) ¦ out.append(<int>) ¦ out.append(t)
    ¦ out += <ints> ¦ out = [<int>] + out ¦ out = list(reversed(out)) ¦ R = [e for e in R if e != (k, t)] ¦ R.pop(0)
    ¦ R.append(<pair>) ¦ K[k - 1][i - 1] = <int> ¦ K[k - 1] = L ¦ L = K[k - 1] ¦ g = <ints> ¦ x, *out = <ints>
    ¦ (x,) = <ints> ¦ assert <bool> ¦ <any> ¦ return None"""
BLOCKS = """for k, t in <pairs>: ¦ if <bool>: ¦ for k, t in Q: ¦ for k in <set>: ¦ for t in <ints>: ¦ if <bool>:
    ¦ if (x := <int>) > t: ¦ match <pair>:"""
PATTERNS = "(1, x) ¦ Pair(_, t=0 | 256) ¦ [_, x] if <bool> ¦ (_, None) ¦ Pair(x, k=1) ¦ tuple()"


def _choose(draw, alternatives):
    return draw(st.sampled_from(re.split(r"\s+¦ ", alternatives)))


def _expand(draw, template, depth):
    def expression(match):
        kind = match[1]
        if kind == "any" or draw(st.sampled_from(range(25))) == 24:
            kind = draw(st.sampled_from(list(ATOMS)))
        is_atom = depth == 0 or (depth == 1 and draw(st.booleans()))
        return f"({_expand(draw, _choose(draw, (ATOMS if is_atom else EXPRESSIONS)[kind]), depth - 1)})"

    return re.sub(r"<(\w+)>", expression, template)


def _draw_block(draw, depth, in_loop):
    lines = []
    for _ in range(draw(st.sampled_from([1, 1, 2]))):
        if depth and draw(st.sampled_from(range(4))) < depth:
            head = _expand(draw, _choose(draw, BLOCKS), 1)
            body = _draw_block(draw, depth - 1, in_loop or head.startswith("for"))
            if head.startswith("match"):
                body = f"case {_expand(draw, _choose(draw, PATTERNS), 0)}:\n{textwrap.indent(body, ' ')}"
            lines += [head, textwrap.indent(body, " ")]
            if not head.startswith("match") and draw(st.sampled_from(range(5))) == 4:
                lines += ["else:", textwrap.indent(_draw_block(draw, 0, in_loop), " ")]
        else:
            lines.append(_expand(draw, _choose(draw, STATEMENTS + " ¦ break ¦ continue" * 3 * in_loop), 1))
    return "\n".join(lines)


def function_source(body):
    """Return a module whose function `code` has this body. Vectors V, W; matrix M; sets D, S; queue Q."""
    return f"{PRELUDE}def code(n, i, j, k, t, V, W, M, D, S, Q):\n{textwrap.indent(body, ' ')}\n"


@st.composite
def functions(draw):
    """Draw the body of a function: one nested expression, or statements that return the variables they use."""
    is_expression = draw(st.booleans())
    body = (
        _expand(draw, "return <any>", draw(st.sampled_from([2, 2, 3])))
        if is_expression
        else _draw_block(draw, 3, False)
    )
    words = set(re.findall(r"\w+", body))
    used = [name for name in LOCALS if name in words or (name == "x" and "g" in words)]
    result = [] if is_expression else [f"return [{', '.join(name for name in used if name != 'g')}]"]
    return "\n".join([*(f"{name} = {LOCALS[name]}" for name in used), body, *result])


MODEL = """\
class Node(NamedTuple):
    clock: tuple
    buffer: frozenset
    extra: object
def due(p, clock):
    return p.control <= clock[p.sender - 1]
class M(Model):
    direct = False
    def start(self, me, n):
        return Node((0,) * n, frozenset(), {first})
    def send(self, state, m):
        return Step(state, tuple(Packet(m.sender, d, m, m.number - 1) for d in m.dests))
    def receive(self, state, packet):
        clock, buffer, out = state.clock, state.buffer | {{packet}}, []
        extra = {before}
        {loop}
        {after}
        return Step(Node(clock, buffer, {stored}), (), tuple({delivered}))
"""
LOOPS = [
    "while ready := [p for p in buffer if due(p, clock)]:\n p = min(ready)\n {}",
    "while True:\n for p in sorted(buffer):\n  if due(p, clock):\n   {}\n   break\n else:\n  break",
    "more = True\nwhile more:\n more = False\n for p in sorted(buffer):\n  if due(p, clock):\n   {}; more = True",
    "while ready := sorted(p for p in buffer if due(p, clock)):\n for p in ready:\n  {}",
]
EXTRAS = [
    ("0", "packet.sender", "p.control ¦ max(extra, p.control) ¦ p.sender", "extra > 255 ¦ clock[extra - 1] is None"),
    ("'a'", "'a' if packet.to > 1 else 'b'", "'c' if p.control > 255 else extra", "extra == 'c' ¦ extra == 'd'"),
    ("None", "True if packet.to > 1 else None", "None ¦ p.control > 255 ¦ 'c'", "extra is None ¦ extra == 'c'"),
    ("False", "False", "extra or p.control > 255 ¦ not extra", "extra"),
]
"""A further loop variable: its initial value in the state, its value before the loop, its updates, and tests of it."""
APPEND = """out.append(p.message) ¦ out = [*out, p.message] ¦ out += [p.message] if p.control < 256 else []
    ¦ out = [p.message] + out ¦ out = list(reversed(out)) + [p.message]
    ¦ out.append(p.message); assert p.control < 256"""
TESTS = """any(a.number > b.number + 50 for a in out for b in out) ¦ len(out) > 3 ¦ len(clock) > 6
    ¦ {m.number + 1 for m in out} & {m.number for m in out} ¦ any(a.sender != b.sender for a, b in product(out, out))"""
DELIVERED = """out ¦ m for m in out if m.number < 256 ¦ map(lambda m: m, out) ¦ reversed(out) ¦ sorted(out) ¦ set(out)
    ¦ m for m in out if all(o.number < m.number + 50 for o in out) ¦ out[1:] ¦ filter(None, out) ¦ lazily(out)"""


@st.composite
def buffer_models(draw):
    """Draw a module whose model `M` drains a buffer in `receive`. One or two parts of it are unusual."""
    unusual = draw(st.sets(st.sampled_from(["append", "after", "delivered", "extra"]), min_size=1, max_size=2))
    first, before, updates, tests = draw(st.sampled_from(EXTRAS))
    body = [
        "buffer -= {p}",
        "clock = tuple(max(t, p.message.number) if k == p.sender else t for k, t in enumerate(clock, 1))",
        _choose(draw, APPEND) if "append" in unusual else "out.append(p.message)",
        f"extra = {_choose(draw, updates)}" if "extra" in unusual else "pass",
    ]
    test = _choose(draw, tests if "extra" in unusual else TESTS)
    effect = _choose(draw, "clock = (0,) * len(clock) ¦ out = [] ¦ raise ValueError ¦ pass")
    return PRELUDE + MODEL.format(
        first=first,
        before=_choose(draw, f"{before} ¦ state.extra"),
        loop=draw(st.sampled_from(LOOPS)).format("; ".join(body)).replace("\n", "\n" + " " * 8),
        after=f"if {test}: {effect}" if "after" in unusual else "",
        stored=_choose(draw, "extra ¦ state.extra"),
        delivered=_choose(draw, DELIVERED) if "delivered" in unusual else "out",
    )
