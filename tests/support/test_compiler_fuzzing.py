"""Differential test of the compiler of kernels: random programs must compute what Python does."""

import random
import re
from itertools import count
from pathlib import Path
from typing import NamedTuple

import numpy as np
import pytest
from hypothesis import strategies as st

from precede.checker.support.native import kernels
from precede.checker.support.native.disk_cache import KernelCache
from tests.common.support.fuzzing import check_examples

HEAD = """
def bump(values, amount):
    values[0] = (values[0] + amount) % 100
    return values[0] - 50

def compute(row, alias, grid, table, a, b):
    c, d, mixed, pair, view = 1, a < b, 0, (a, 2), row
"""
"""`row` has 6 elements and `alias` overlaps it; `grid` is 3 by 6. `bump` shows the order of evaluation."""


class Generator:
    """Writes a program whose numbers stay far below 2**53, and whose indices are in range."""

    def __init__(self, choices: random.Random) -> None:
        self.random = choices

    def fill(self, templates: list[str], depth: int) -> str:
        """Choose a template, and replace E by expressions, L by leaves, P by elements and V by variables."""
        parts = {
            "E": lambda: self.expression(depth - 1),
            "L": lambda: self.expression(0),
            "P": lambda: self.fill(ELEMENTS, depth - 1),
            "V": lambda: self.random.choice("abcd"),
            "N": lambda: str(self.random.randint(-7, 7)),
        }
        return "".join(parts[each]() if each in parts else each for each in self.random.choice(templates))

    def expression(self, depth: int) -> str:
        return f"({self.fill(EXPRESSIONS, depth)})" if depth > 0 else self.fill(["V", "V", "N", "row[-2]"], 0)

    def block(self, depth: int, is_in_loop: bool) -> list[str]:
        lines = []
        for _ in range(self.random.randint(2, 4)):
            kind = self.random.choice(["simple", "simple", "if", "for", "while"]) if depth else "simple"
            if kind == "simple":
                lines += [self.fill(STATEMENTS, 3), self.fill(["V = (V + E) % 201 - 100"], 2)]
            elif kind == "if":
                lines += [self.fill(["if E:"], 3), *self.block(depth - 1, is_in_loop)]
                lines += [self.fill(["    return a, E, mixed", *["    break", "    continue"] * is_in_loop, ""], 2)]
                if self.random.random() < 0.5:
                    lines += [self.fill(["else:", "elif E:"], 2), *self.block(depth - 1, is_in_loop)]
            elif kind == "for":
                lines += [self.fill(LOOPS, 2), *self.block(depth - 1, True)]
            else:
                fuel = f"fuel{depth}"
                lines += [f"{fuel} = 4", self.fill([f"while {fuel} and E:", f"while {fuel}:"], 2), f"    {fuel} -= 1"]
                lines += self.block(depth - 1, True)
        return [f"    {line}" for line in lines]

    def program(self) -> str:
        return HEAD + "\n".join([*self.block(2, False), "    return a + 3 * b + len(view), c - d + pair[0], mixed\n"])


ELEMENTS = ["row[E % 12 - 6]", "alias[E % 4]", "grid[E % 6 - 3, E % 6]", "grid[-1][E % 6]", "table[1][E % 2][1]"]

EXPRESSIONS = [
    *(f"E {operator} E" for operator in ("+", "-", "&", "|", "^", "<", "<=", "==", "!=", ">", ">=", "and", "or")),
    *("E * L", "E // (L or 3)", "E % (L or -3)", "E << (L & 7)", "E >> (L & 7)", "E < E <= E", "E and E or E"),
    *("not E", "-(E + 0)", "~(E + 0)", "abs(E + 0)", "min(E, E)", "max(E, L, E)", "E if E else E", "bool(E)"),
    *("int(E / 4)", "mixed > E", "P", "P", "bump(row, E)", "len(row[E + 0 : E + 0])", "pair[E % 4 - 2]", "table[0]"),
]

STATEMENTS = [
    *("V = E % 201 - 100", "V = E > E", "V, V = V, E % 50", "V = P = E % 100", "P, P = P, P", "P ^= E & 63"),
    *("V, row[a % 6] = E % 9, L", "V //= L or 2", "mixed += E / 4", "mixed = E", "pair = (pair[1] + 0, E % 9)"),
    *(
        "view = row[E + 0 : E + 0]",
        "view = alias[: E + 0]",
        "view = view[1:]",
        "view[:] = E % 100",
        "grid[E + 0 :] = L",
        "bump(alias, E)",
    ),
    *("row[1:5] = alias", "alias[:] = row[1:5]", "grid[E % 3] = grid[E % 3]", "grid[E % 3, a + 0 : N] = L"),
]

LOOPS = [
    *("for V in range(E % 5):", "for V in range(L % 7, N, -2):", "for V in range(N, N, L or 1):", "for V in view:"),
    *("for V in (V + 0, N, V + 1):", "for view in grid:", "for V, V in ((1, V + 0), (N, 2)):"),
]


class Case(NamedTuple):
    """A program, whether its helper is inlined, the type of its arrays, and the seed of its inputs."""

    source: str
    is_inlined: bool
    dtype: str
    seed: int


def draw_case(choices: random.Random) -> Case:
    source = Generator(choices).program()
    dtype = choices.choice(["int64", "int32", "int16", "int8"])
    return Case(source, choices.choice([False, True]), dtype, choices.randint(0, 1000))


cases = st.randoms(use_true_random=False).map(draw_case)
"""The Hypothesis strategy. A failure shrinks to few statements with small expressions."""


def check_program(case: Case, file: Path) -> None:
    """Run one program both ways on several inputs. Python's arrays hold Python integers, which never wrap around."""
    source, is_inlined, dtype, seed = case
    file.write_text(source)
    plain: dict = {}
    native: dict = {"__name__": "generated"}
    # In `a, a = 1, 2` the last value wins, but early releases of Python 3.11 keep the first.
    reference = re.sub(r"\b([a-d]), \1 = ", r"_, \1 = ", source)
    for namespace, text in ((plain, reference), (native, source)):
        exec(compile(text, file, "exec"), namespace)
    native["bump"] = (kernels.inlined if is_inlined else kernels.kernel)(native["bump"])
    functions = {object: plain["compute"], dtype: kernels.kernel(native["compute"])}
    for numbers in np.random.default_rng(seed).integers(-9, 10, (20, 31)):
        results = []
        for kind, function in functions.items():
            memory, (a, b, c) = numbers.astype(kind), numbers[-3:].tolist()
            table = c, (memory[24:26], memory[26:28])
            result = function(memory[:6], memory[2:6], memory[6:24].reshape(3, 6), table, a, b)
            results.append((result, memory.tolist()))
        assert results[0] == results[1], source


@pytest.mark.parametrize("seed", range(4))
def test_a_random_kernel_computes_what_python_does(seed: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(kernels, "CACHE", KernelCache([]))
    check_program(draw_case(random.Random(seed)), tmp_path / "generated.py")


@pytest.mark.fuzz
@pytest.mark.parametrize("seed", range(4))
def test_many_random_kernels_compute_what_python_does(
    seed: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(kernels, "CACHE", KernelCache([]))
    files = (tmp_path / f"generated_{number}.py" for number in count())  # Python caches the lines of a file
    check_examples(cases, lambda case: check_program(case, next(files)), 25, seed)
