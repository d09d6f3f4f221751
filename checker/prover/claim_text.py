"""Describes the hand-written proof of a paper's claim: its statement, verification conditions and source locations."""

from __future__ import annotations

import inspect
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from precede.proofs import catalog
from precede.proofs.framework.pasts import Pasts, some_pasts
from precede.proofs.framework.steps import ALL_STEPS
from precede.proofs.framework.theorem import Theorem


def describe_claim(claim: Theorem, with_formulas: bool = False) -> Iterator[str]:
    """Yield lines with a claim's statement, conditions and invariant, and the function that defines each."""
    home = next(file for file in catalog.MODULES if any(claim is one for one in file.THEOREMS))
    yield f"{claim.id} states: {claim.statement}"
    if claim.formula:
        yield f"  the formula says: {claim.formula}"
    yield f"  stated in {_format_path(home.__file__ or '')}"
    parts: list[tuple[str, Any, list[tuple[str, Any]]]] = []
    if claim.refutation:
        refuted = [(c.name, c.goal) for c in claim.refutation.conditions()]
        parts.append(("conditions to refute", claim.refutation.conditions, refuted))
    parts.append(("conditions to prove", claim.conditions, [(c.name, c.goal) for c in claim.conditions(ALL_STEPS)]))
    general = dict(some_pasts().facts())
    for one in claim.rests_on:
        facts = one.invariant(one.state)
        own = [(name, formula) for name, formula in facts if with_formulas or name not in general]
        rest = [(f"and {len(facts) - len(own)} facts about all causal pasts ({_format_location(Pasts.facts)})", None)]
        parts.append((f"the invariant {one.name}", one.invariant, own + rest * (len(own) < len(facts))))
    for title, function, named in parts:
        if named:
            yield f"  {title} ({_format_location(function)})"
        for name, formula in named:
            yield f"    {name}"
            if with_formulas:
                yield from (f"      {line}" for line in formula.sexpr().splitlines())


def _format_location(function: Any) -> str:
    code = inspect.unwrap(getattr(function, "func", function)).__code__
    name = "" if code.co_name == "<lambda>" else f", function {code.co_name}"
    return f"{_format_path(code.co_filename)}, line {code.co_firstlineno}{name}"


def _format_path(file: str) -> str:
    return f"proofs/{Path(file).relative_to(Path(catalog.__file__).parent).as_posix()}"
