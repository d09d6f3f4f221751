"""Prints Z3's answer and resource count for each query of the written proofs, after a history that RUN chooses.

    PYTHONHASHSEED=RUN python -m tests.common.support.resource_counts RUN [CLAIM...] | sort

must print the same for every number RUN. Run 0 just proves the claims. Each other run first declares sorts and solves
a problem in Z3's default context, takes the claims in an order of its own, and makes fresh constants between them.
"""

import random
import sys
from unittest.mock import patch

import z3


def disturb(generator: random.Random) -> None:
    """Change all that Z3's default context counts: sorts, terms and fresh names."""
    names = ["Message", "Process", "Event", f"Other{generator.random()}"]
    for name in generator.sample(names, len(names)):
        x, y = z3.Consts("x y", z3.DeclareSort(name))
        solver = z3.Solver()
        solver.add(z3.Exists([x, y], x != y), *(z3.FreshBool() for _ in range(generator.randrange(100))))
        solver.check()


def print_counts(run: int, ids: tuple[str, ...]) -> None:
    """Prove the claims with the first seed, and print one line for each query."""
    generator = random.Random(run)
    if run:
        disturb(generator)
    from precede.proofs.catalog import by_id  # declares the sorts of the proofs
    from precede.proofs.framework import conditions
    from precede.proofs.framework.prover import Prover

    names, solve = [], conditions._solve

    def solve_and_print(*arguments):
        result = solve(*arguments)
        print(names[-1], result.is_satisfiable, result.resources, sep="\t", flush=True)
        return result

    claims, prover = by_id(ids), Prover((0,), on_condition=names.append)
    with patch.object(conditions, "_solve", solve_and_print):
        for claim in generator.sample(claims, len(claims)) if run else claims:
            if run:
                disturb(generator)
            prover.prove(claim)


if __name__ == "__main__":
    print_counts(int(sys.argv[1]), tuple(sys.argv[2:]))
