"""A differential test: a random model that the analysis establishes must behave alike under every renaming."""

import re
import textwrap
from pathlib import Path
from random import Random

import pytest

from tests.common.fixtures.symmetry_models import build_model, explain_asymmetric_calls, has_asymmetric_run
from tests.common.support.sampling import choose_seeds

GRAMMAR = {
    "PROCESS": ["me", "src", "s.peer", "k", "k", "k", "j"],
    "TABLE": ["s.clock", "c.clock", "s.sparse", "c.sparse", "alias"],
    "SET": ["m.dests", "s.peers", "c.peers", "{PROCESS}", "(SET - SET)", "{j for j in ITEMS if TEST}"],
    "ITEMS": ["SET", "TABLE", "range(1, s.n + 1)", "sorted(SET)", "[PROCESS for j in SET]", "(q for q in SET if TEST)"],
    "LIST": ["line", "line", "line[1:]", "[PROCESS, PROCESS]", "(LIST + LIST)", "[j for j in SOURCE]", "list(SOURCE)"],
    "SOURCE": ["ITEMS", "LIST", "LIST", "order"],
    "PLACE": ["x", "s.count", "TABLE[PROCESS]", "s.clock[k]", "s.vector[PROCESS - 1]"],
    "NUMBER": [
        "1", "m.number", "PLACE", "PLACE", "c.vector[k - 1]", "c.clock[k]", "len(SET)", "TABLE.get(PROCESS, 0)",
        "sum(NUMBER for j in ITEMS)", "(NUMBER // NUMBER)", "max(TABLE.values())",
    ],
    "TEST": [
        "PROCESS == PROCESS", "PROCESS in ITEMS", "NUMBER < NUMBER", "not NUMBER", "any(TEST for k in ITEMS)",
        "(TEST or TEST)", "TABLE == TABLE", "TABLE.get(PROCESS) is None",
    ],
    "STATEMENT": [
        "PLACE = NUMBER", "PLACE += NUMBER", "PLACE += NUMBER", "PLACE |= NUMBER", "x = max(x, NUMBER)",
        "s.clock[j] = min(NUMBER, s.clock[j])", "s.sparse[k] = s.sparse.get(k, 1) + NUMBER", "s.peer = PROCESS",
        "j = PROCESS", "s.peers.add(PROCESS)", "s.peers.discard(PROCESS)", "s.peers.update(ITEMS)", "alias = TABLE",
        "alias = dict(TABLE)", "s.sparse = {PROCESS: NUMBER for k in ITEMS}", "return None",
        "line.append(PROCESS) if len(line) < 9 else None", "line = LIST",
        "line.extend(list(SOURCE)) if len(line) < 9 else None",
        "line.remove(PROCESS)", "j = line.pop()",
        "s.peer = LIST[0]", "order[PROCESS] = NUMBER", "order.pop(PROCESS, 0)", "break",
    ],
}  # fmt: skip
CONFUSIONS = {"PROCESS": "NUMBER", "NUMBER": "PROCESS"}


def expand(text: str, rng: Random) -> str:
    """Replace the symbols of the grammar, and now and then confuse a process with a number."""

    def choose(match: re.Match[str]) -> str:
        symbol = CONFUSIONS.get(match[0], match[0]) if rng.random() < 0.02 else match[0]
        return expand(rng.choice(GRAMMAR[symbol]), rng)

    return re.sub("[A-Z]{3,}", choose, text)


def draw_block(rng: Random, header: str, depth: int) -> str:
    inner = ["if TEST:", "if TEST:", "for j in ITEMS:", "for j, x in TABLE.items():", "for j in SOURCE:"]
    body = [
        draw_block(rng, rng.choice(inner), depth - 1) if depth and rng.random() < 0.4 else "STATEMENT"
        for _ in range(rng.randint(1, 2))
    ]
    return header + "\n" + textwrap.indent("\n".join(body), " ")


@pytest.mark.every_change
def test_established_random_models_behave_alike_under_every_renaming(tmp_path: Path) -> None:
    seeds, established, asymmetric = choose_seeds(150), 0, 0
    for seed in seeds:
        rng = Random(seed)
        loop = draw_block(rng, rng.choice(["for k in ITEMS:", "for k in SOURCE:"]), depth=2)
        start = "x, j, k, alias, line, order = 0, me, src, s.clock, [me, src], {}\norder[me] = 0\nalias = TABLE"
        end = rng.choice(["", "for q in line: s.peer = q", "for q in order: s.peer = q"])
        lines = expand(f"{start}\n{loop}\ns.count += x\n{end}", rng)
        model = build_model(tmp_path / f"random_{seed}.py", lines)
        if explain_asymmetric_calls(model) is None:
            established += 1
            assert not has_asymmetric_run(model, runs=6), lines
        else:
            asymmetric += has_asymmetric_run(model, runs=2)
    print(f"of {len(seeds)} models, {established} are established, and {asymmetric} others are seen to be asymmetric")
    assert min(established, asymmetric) >= len(seeds) // 20
