"""Finds the lines at which a call of a model should have looked at a buffered message again, for `reasons`."""

from __future__ import annotations

import ast

from .causes import MAX_CONDITIONS, MAX_TEXT_LENGTH
from .data import Condition
from .evaluations import Evaluation, Log


def describe_last_look(test: Evaluation) -> tuple[Condition, ...]:
    """Return the statements that led to the last test of a message, from the model's method to the test's own loop."""
    places: list[tuple[str, int, str]] = []
    if test.site.loops and isinstance(loop := test.site.loops[-1], ast.For | ast.While):
        # The loop's own node has probes in it by now, so its text comes from the sites in its first line.
        heads = (site for site in test.probe.sites if site.is_statement and site.node.lineno >= loop.lineno)
        keyword = f"for {ast.unparse(loop.target)} in" if isinstance(loop, ast.For) else "while"
        places.append((test.site.file, loop.lineno, f"{keyword} {next(heads).text}"))
    outer = test
    while outer.parent is not None:
        outer = outer.parent
        if outer.site.is_statement and outer.probe is not test.probe:
            places.insert(0, _locate(outer))
    return tuple(
        Condition(file, line, text[:MAX_TEXT_LENGTH], "is not repeated", (), depth)
        for depth, (file, line, text) in enumerate(places[:MAX_CONDITIONS] or [_locate(test)])
    )


def describe_return(log: Log) -> tuple[Condition, ...]:
    """Return the statement that ends a call which has not tested the message at all."""
    if (result := log.calls[0].result) is None:
        return ()
    return (Condition(*_locate(result), "is returned without a test of the message", (), 0),)


def _locate(evaluation: Evaluation) -> tuple[str, int, str]:
    return evaluation.site.file, evaluation.site.node.lineno, evaluation.site.text[:MAX_TEXT_LENGTH]
