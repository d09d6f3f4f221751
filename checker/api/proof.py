"""`from precede import prove`: the command `precede prove MODEL` as a function, for tests, notebooks and programs."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from numbers import Integral, Real
from pathlib import Path
from typing import Any

from precede.models import Model

from ..errors import UsageError
from ..question import ask
from ..symbolic.induction.theorem import hints_of, prove_model
from ..symbolic.smtlib import prepare_folder, write_queries
from ..trace import write_trace
from .model_check import Checked, Property, several


class Theorem(Checked):
    """The answer of `prove`. As a text it is what the command prints, and it is true only where all is proved.

    `verdict` is `proved`, `violated`, `open` or `outside the subset`. Each field of the JSON is an attribute.
    """

    @property
    def proved(self) -> bool:
        """Whether every property is proved for any number of processes and messages."""
        return self.verdict == "proved"

    holds = proved


def prove(
    model: str | type[Model] | Model,
    *,
    dests: str | None = None,
    channel: str | None = None,
    reading: Iterable[str] | str = (),
    set: Mapping[str, Any] | Iterable[str] | str = (),
    property: Iterable[Property] | Property = (),
    hint: Iterable[Property] | Property = (),
    processes: int = 3,
    sends: int = 3,
    seeds: int = 3,
    effort: int = 1,
    time_limit: float | None = None,
    trace: str | Path | None = None,
    smt2: str | Path | None = None,
) -> Theorem:
    """Prove a model for any number of processes and messages, or say why not.

    `model` is a built-in name, "path/to/file.py:Class", a class or an instance. The options are those of `precede
    prove`, by the same names; `property` and `hint` may be functions, `time_limit` is in seconds, and `trace` names a
    file for a counterexample. `smt2` names a folder for the verification conditions, one SMT-LIB file each.
    A mistake raises a subclass of `precede.checker.errors.PrecedeError`.
    """
    for name, count in {"processes": processes, "sends": sends, "seeds": seeds, "effort": effort}.items():
        if not isinstance(count, Integral) or not 1 <= int(count) <= 100:
            raise UsageError(f"{name}={count!r}: give an integer from 1 to 100")
    if time_limit is not None and not (isinstance(time_limit, Real) and 0 < float(time_limit) < 10**6):
        raise UsageError(f"time_limit={time_limit!r}: give a positive number of seconds, below a million")
    question = ask(
        model, processes, sends, dests=dests, channel=channel, readings=several(reading), properties=several(property),
        settings=[f"{name}={value}" for name, value in set.items()] if isinstance(set, Mapping) else several(set),
    )  # fmt: skip
    folder = None if smt2 is None else prepare_folder(smt2)
    found = prove_model(question, hints_of(question, several(hint)), seeds=seeds, effort=effort, seconds=time_limit)
    if trace is not None and found.trace is not None:
        write_trace(found.trace, str(trace))
    if folder is not None:
        write_queries(found.queries, folder)
    return Theorem.of(found.lines(), found, found.as_json(), found.trace)
