"""`precede prove MODEL`: a proof of a model for any number of processes, from its Python code alone."""

from __future__ import annotations

from typing import Any

import click

from .options import STDOUT, apply_options, ask, probe_targets, time_limit_option, write_json

model_proof_options = apply_options(
    click.option("--dests", type=click.Choice(["unicast", "multicast", "broadcast"]),
                 help="Whom a message may address.  [default: the widest load of the model]"),
    click.option("--channel", type=click.Choice(["unordered", "fifo", "fifo-delivery", "fifo-arrival"]),
                 help="What the channels promise.  [default: the weakest that the model is made for]"),
    click.option("--reading", "readings", multiple=True, metavar="ID",
                 help="A reading, such as RST-2c; may be repeated."),
    click.option("--set", "settings", multiple=True, metavar="NAME=VALUE", help="A parameter of the model."),
    click.option("--property", "properties", multiple=True, metavar="NAME",
                 help="A property to prove besides CausalOrder, or path.py:name for your own; may be repeated.  "
                 "[default: what the model claims]"),
    click.option("--hint", "hints", multiple=True, metavar="PATH.py:NAME",
                 help="A property of states or packets that the invariant may use; may be repeated."),
    click.option("--processes", type=int, default=3, show_default=True, metavar="N",
                 help="Processes of the runs that are explored before and after the proof."),
    click.option("--sends", type=int, default=3, show_default=True, metavar="T", help="Sends in these runs, at most."),
    click.option("--effort", type=click.IntRange(1, 100), default=1, show_default=True, metavar="N",
                 help="Try N times as hard before the answer is open."),
    time_limit_option,
    click.option("--trace", "trace_target", metavar="FILE", help="Write the counterexample, if there is one."),
)  # fmt: skip


def names_a_model(name: str) -> bool:
    """Whether an argument of `precede prove` is a model and no claim."""
    from precede.models.catalog import CATALOG

    return ":" in name or name.endswith(".py") or name.partition("@")[0] in CATALOG


def answer_about_model(
    model: str, seeds: int, json_target: str | None, *, hints: tuple[str, ...], effort: int, time_limit: float | None,
    trace_target: str | None, smt2: str | None = None, **asked: Any,
) -> int:  # fmt: skip
    """Try to prove a model, print the answer and write the files; returns the exit code."""
    probe_targets(json_target, trace_target)
    question = ask(model, **asked)
    from ..progress import ProgressLine
    from ..report import console
    from ..symbolic.induction.theorem import hints_of, prove_model
    from ..symbolic.smtlib import prepare_folder, write_queries
    from ..trace import write_trace

    functions = hints_of(question, hints)
    folder = None if smt2 is None else prepare_folder(smt2)
    with ProgressLine() as progress:
        found = prove_model(question, functions, seeds=seeds, effort=effort, seconds=time_limit, on_text=progress.text)
    out = console()
    out.quiet = json_target == STDOUT
    try:
        for line in found.lines():
            out.print(line)
    finally:
        try:
            if trace_target is not None and found.trace is not None:
                write_trace(found.trace, trace_target)
                out.print(f"\ntrace written to {trace_target}")
            elif trace_target is not None:
                missing = "trace" if found.violated else "counterexample"
                out.print(f"\nno {missing}, so nothing was written to {trace_target}")
            if folder is not None:
                out.print(f"\nverification conditions written to {folder}: {len(write_queries(found.queries, folder))}")
        finally:
            write_json(json_target, found.as_json())
    return found.exit_code
