"""The pigeonhole formula for twelve pigeons and eleven holes, which keeps Z3 busy for minutes."""

from itertools import combinations

import z3

HOLES = 11


def pigeonhole():
    """Return the formulas, which are unsatisfiable."""
    sits = [[z3.Bool(f"pigeon {p} in hole {h}") for h in range(HOLES)] for p in range(HOLES + 1)]
    alone = [z3.Not(z3.And(*pair)) for column in zip(*sits, strict=True) for pair in combinations(column, 2)]
    return [*(z3.Or(*row) for row in sits), *alone]
