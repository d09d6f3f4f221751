"""Compares the listing of each step with a record from `sys.settrace`, on mutants of models in users' styles."""

import ast
import re
from collections import Counter, deque
from itertools import islice

import pytest

from precede.checker.core.explanation.step_listing import list_step
from precede.checker.core.trace import read_trace, write_trace
from precede.models import Message, Model
from tests.common.support.line_tracing import trace_calls
from tests.common.support.sampling import SEED, scale_budget
from tests.common.support.violating_mutants import MODELS, find_violating_mutants

SCALAR = r"(?<![\w.])(?:-?\d+(?:\.\d+)?|True|False)(?![\w.])"


def list_scalars(value):
    """Return the numbers, Booleans and messages in a value, in order. Raises TypeError for an unusual one."""
    if isinstance(value, Message):
        return [f"{value.sender}.{value.number}"]
    if value is None or type(value) in (bool, int, str):
        return re.findall(SCALAR, str(value))
    if isinstance(value, set | frozenset):
        parts = sorted(value)
    elif isinstance(value, dict):
        parts = value.items()
    elif isinstance(value, tuple | list | deque):
        parts = value
    elif isinstance(value, Model) or callable(value):
        raise TypeError
    else:
        parts = vars(value).values()
    return [scalar for part in parts for scalar in list_scalars(part)]


def list_executions(moments):
    """Return [moment, notes, variables after it] for each line. As for the oracle, a line does not follow itself."""
    executions, frames = [], {}
    for moment in moments:
        if moment.kind == "call":
            frames[moment.depth] = {"variables": dict(moment.variables), "last": None}
        elif moment.kind == "line":
            frame = frames[moment.depth]
            frame["variables"] |= moment.variables
            if frame["last"] is None or frame["last"][0].line != moment.line:
                frame["last"] = [moment, None, None]
                executions.append(frame["last"])
            frame["last"][1:] = moment.notes, dict(frame["variables"])
    return executions


class Comparison:
    """Asserts that listed lines are the traced ones, and counts what it has compared."""

    def __init__(self):
        self.counts = Counter()

    def compare_call(self, moments, traced):
        executions = list_executions(moments)
        places = [(moment.depth, moment.function, moment.line) for moment, _, _ in executions]
        assert places == [(line.depth, line.function, line.line) for line in traced]
        for (_, notes, variables), line in zip(executions, traced, strict=True):
            assert variables.keys() == line.after.keys() - {"__class__"}, line.line
            for name, text in variables.items():
                self.compare_value("variables", name, text, line)
            if not line.has_raised:
                self.compare_assignments(notes, line)
                self.compare_test(notes, line)

    def compare_value(self, kind, expression, text, line):
        try:
            expected = list_scalars(eval(expression, {}, line.after))
        except TypeError, KeyError, SyntaxError:  # such as an array, or an index that is a message
            return
        if " ... " not in text:
            assert re.findall(SCALAR, text) == expected, (line.line, expression, text)
            self.counts[kind] += 1

    def compare_assignments(self, notes, line):
        assigned = dict(found.groups() for note in notes if (found := re.fullmatch(r"([^`(]+?) = (.*)", note)))
        if isinstance(line.statement, ast.Assign | ast.AugAssign):
            assert any(" = " in note and not note.startswith("`") for note in notes), line.line
        for place, text in assigned.items():
            self.compare_value("assignments", place, text, line)

    def compare_test(self, notes, line):
        statement = line.statement
        if isinstance(statement, ast.If) and statement.body[0].lineno > statement.lineno:
            outcomes = [found[1] for note in notes if (found := re.match(r"`.*` is (true|false)", note))]
            assert outcomes[-1] == ("true" if line.next_line == statement.body[0].lineno else "false"), line.line
            self.counts["tests"] += 1


@pytest.mark.slow
@pytest.mark.parametrize("name", MODELS)
def test_the_listing_of_each_step_is_what_python_traces(name, tmp_path):
    comparison = Comparison()
    for _, model, checked in islice(find_violating_mutants(name, tmp_path, SEED + 2), scale_budget(2)):
        write_trace(checked, tmp_path / "run.json")
        trace = read_trace(tmp_path / "run.json")
        for traced in trace_calls(trace, model):
            calls = list_step(trace, traced.step).calls
            (call,) = (call for call in calls if call.process == traced.process and call.refused is None)
            assert call.method == traced.method
            if all(moment.kind != "cut" for moment in call.moments):
                comparison.compare_call(call.moments, traced.lines)
    assert comparison.counts["variables"] >= 20 and comparison.counts["assignments"] >= 1, comparison.counts
