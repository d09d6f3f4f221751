"""Check the files of `precede prove --smt2` with cvc5: `python tests/common/oracles/cvc5_check.py FOLDER...`.

The exit code is 1 if cvc5 contradicts Z3 on a file. A file that it does not decide in time is counted as unknown.
"""

import argparse
import re
from collections import Counter
from pathlib import Path

import cvc5

STRATEGIES = {"unsat": ("enum-inst", "enum-inst-interleave"), "sat": ("finite-model-find", "mbqi")}


def solve(text, **options):
    """Return sat, unsat or unknown for a script, whose status is hidden from the solver."""
    solver = cvc5.Solver(cvc5.TermManager())
    for name, value in {"fresh-binders": "true", **options}.items():
        solver.setOption(name, str(value))
    parser = cvc5.InputParser(solver)
    parser.setStringInput(cvc5.InputLanguage.SMT_LIB_2_6, re.sub(r"\(set-info :status \w+\)", "", text), "condition")
    output = ""
    while not (command := parser.nextCommand()).isNull():
        output += command.invoke(solver, parser.getSymbolManager())
    assert output.split()[0] in ("sat", "unsat", "unknown"), output
    return output.split()[0]


def check(path, seconds):
    """Return confirmed, contradicted or unknown. Two strategies share the time limit."""
    text = path.read_text(encoding="utf-8")
    status = re.search(r"\(set-info :status (\w+)\)", text)[1]
    for strategy in STRATEGIES.get(status, ()):
        answer = solve(text, **{strategy: "true", "tlimit-per": max(1, round(500 * seconds))})
        if answer != "unknown":
            return "confirmed" if answer == status else "contradicted"
    return "unknown"


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folders", nargs="+", type=Path)
    parser.add_argument("--seconds", type=float, default=1, help="the time limit of one condition (default: 1)")
    arguments, total = parser.parse_args(), Counter()
    for folder in arguments.folders:
        if not (files := sorted(folder.glob("*.smt2"))):
            parser.error(f"{folder} has no .smt2 files")
        counts = Counter()
        for path in files:
            counts[answer := check(path, arguments.seconds)] += 1
            if answer != "confirmed":
                print(f"  {answer}: {path}", flush=True)
        print(f"{folder}: {counts['confirmed']} of {counts.total()} confirmed", flush=True)
        total += counts
    print(f"in all: {total['confirmed']} of {total.total()} confirmed, {total['contradicted']} contradicted")
    return int(total["contradicted"] > 0)


if __name__ == "__main__":
    raise SystemExit(main())
