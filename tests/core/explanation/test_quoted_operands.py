"""A quoted test and its operands come from one evaluation, in random models with loops, flags and helpers.

`report_claims` asks of a quoted test only whether its line ran in the step. Here Python's own tracing gives the
variables at each execution of a line, and each quoted expression is evaluated again with those of one execution.
"""

import ast
import copy
import random
import re
import sys
from collections import Counter
from dataclasses import dataclass, field

import pytest

from precede import check
from precede.checker.core.problem_options import build_problem
from precede.checker.core.semantics import Run
from tests.common.support.sampling import SEED, scale_budget
from tests.core.explanation.test_listed_mutants import SCALAR, list_scalars

MODEL = """\
from precede.models import Model, Packet, Step
def below(a, b):
    return a {op} b
def part(stamp, clock, low, high):
    for k in range(low, high):
        if stamp[k] > clock[k] and k >= {small}:
            return False
    return True
def ready(stamp, clock):
{ready}
class M(Model):
    direct, load = False, "broadcast"
    def start(self, me, n):
        return {{"clock": [0] * n, "queue": []}}
    def send(self, state, message):
        stamp = tuple(state["clock"])
        state["clock"][message.sender - 1] += 1
        return Step(state, [Packet(message.sender, d, message, stamp) for d in sorted(message.dests)])
    def receive(self, state, packet):
        clock, queue, out = state["clock"], state["queue"], []
        queue.append((packet.control, packet.message))
{scan}
        return Step(state, delivered=out)
"""
READY = [
    "return all(a {op} b for a, b in zip(stamp, clock))",
    "return below(stamp[0], clock[0]) {connective} below(stamp[1], clock[1])",
    "return part(stamp, clock, 0, 1) {connective} part(stamp, clock, 1, 2)",
    "ok = True\nfor a, b in zip(stamp, clock):\n    ok = ok and below(a, b)\nreturn ok",
    "late = False\nfor k in range(2):\n    for j in range(k + 1):\n        if stamp[j] > clock[k]:\n"
    "            late = True\nreturn not late",
    "for a, b in zip(stamp, clock):\n    a -= {small}\n    if not a {op} b:\n        return False\nreturn True",
    "left = list(clock)\nfor a, b in zip(stamp, left):\n    left[1] += 1\n    left[0] += 1\n    if not a {op} b:\n"
    "        return False\nreturn True",
    "n = sum(stamp)\ngap = n - sum(clock)\nn = n + 1\nreturn gap {op} n - 1 - sum(stamp)",
]
DELIVER = "queue.remove((stamp, message))\nclock[message.sender - 1] += 1\nout.append(message)"
SCANS = [
    "progress = True\nwhile progress and queue:\n    progress = False\n    for stamp, message in queue[:{count}]:\n"
    "        if ready(stamp, clock):\n{deliver}\n            progress = True",
    "done = False\nwhile not done and len(queue) > 0:\n    done = True\n    for stamp, message in queue[-{count}:]:\n"
    "        if ready(stamp, clock):\n{deliver}\n            done = False",
    "for turn in range({count}):\n    for stamp, message in list(queue):\n"
    "        if ready(stamp, clock) {connective} ready(stamp, [{small}, 0]):\n{deliver}",
    "for stamp, message in list(queue):\n    fine = ready(stamp, clock)\n    for turn in range({count}):\n"
    "        if fine and message not in out:\n{deliver}",
]


def indent(text, levels):
    return "\n".join("    " * levels + line for line in text.split("\n"))


def write_random_model(rng):
    choices = {"op": rng.choice(["<=", "<=", "<", "=="]), "connective": rng.choice(["and", "or"])}
    choices |= {"small": rng.choice([0, 1]), "count": rng.choice([1, 1, 2])}
    ready, scan = rng.choice(READY).format(**choices), rng.choice(SCANS).format(deliver=indent(DELIVER, 3), **choices)
    return MODEL.format(ready=indent(ready, 1), scan=indent(scan, 2), **choices)


@dataclass(eq=False)
class Execution:
    """The variables at the start of a line, or at an item of a generator expression in it.

    `callers` are the executions that were under way, and `arguments` the values that its function was given.
    """

    time: int
    line: int
    variables: dict
    callers: list
    arguments: list = field(default_factory=list)

    def evaluate(self, text):
        return eval(text, dict(self.variables))


def trace_step(model, trace, number):
    """Return the executions in one step, which is a receipt."""
    calls = build_problem(model, processes=2).calls
    run = Run(calls, trace.bounds)
    for event in trace.schedule[: number - 1]:
        run.take(event)
    state = copy.deepcopy(run.states[trace.schedule[number - 1].process])
    packet = run.take(trace.schedule[number - 1]).taken.packet
    executions, running, arguments = [], {}, {}

    def see(frame, event, _):
        if frame.f_code.co_filename != model:
            return None
        is_generator = frame.f_code.co_name == "<genexpr>"
        own = copy.deepcopy({name: value for name, value in frame.f_locals.items() if name not in ("self", ".0")})
        if event == "call":
            arguments[frame] = list(own.values())
        elif event == ("return" if is_generator else "line"):
            outer = running.get(frame.f_back)
            variables = (outer.variables if is_generator else frame.f_globals) | own
            callers = [*outer.callers, outer] if outer else []
            running[frame] = Execution(len(executions), frame.f_lineno, variables, callers, arguments[frame])
            executions.append(running[frame])
        return see

    previous = sys.gettrace()
    sys.settrace(see)
    try:
        calls.model.receive(state, packet)
    finally:
        sys.settrace(previous)
    return executions


def has_value(execution, expression, text):
    try:
        value = execution.evaluate(expression)
    except NameError, IndexError:
        return False
    return list_scalars(value) == re.findall(SCALAR, {"true": "True", "false": "False"}.get(text, text))


def has_row(execution, row):
    """Return whether all of "a = stamp[0] = 1, b = 2" is true at one execution. What a value came from is past."""
    row = re.sub(r" \(from (?:[^()]|\([^()]*\))*\)", "", row)
    equations = (equation.split(" = ") for equation in re.split(r", (?=[a-z]\S* = )", row))
    return all(has_value(execution, name, value) for *names, value in equations for name in names)


def list_operands(node):
    """Return the texts of what `and`, `or` and `not` connect."""
    parts = node.values if isinstance(node, ast.BoolOp) else [node.operand] if isinstance(node, ast.UnaryOp) else []
    return [text for part in parts for text in list_operands(part)] or [ast.unparse(node)]


def decide(node, known):
    """Return the truth of a formula, given that of some operands; None if they leave it open."""
    if isinstance(node, ast.UnaryOp):
        inner = decide(node.operand, known)
        return None if inner is None else not inner
    if not isinstance(node, ast.BoolOp):
        return known.get(ast.unparse(node))
    values, decisive = [decide(part, known) for part in node.values], isinstance(node.op, ast.Or)
    return decisive if decisive in values else None if None in values else not decisive


def is_true(condition):
    return condition.outcome.partition(" ")[2] not in ("false", "[]")


class Comparison:
    """Asserts that conditions fit the `executions` of their step, and counts the kinds that it has compared."""

    def __init__(self):
        self.counts, self.executions = Counter(), []

    def compare(self, conditions, parent=None, parent_executions=()):
        """Compare the first conditions of one depth, each with those under it."""
        starts = [index for index, one in enumerate(conditions) if one.depth == conditions[0].depth]
        for start, stop in zip(starts, [*starts[1:], len(conditions)], strict=False):
            one, under = conditions[start], conditions[start + 1 : stop]
            fitting = [e for e in self.list_candidates(one, parent, parent_executions) if self.has_outcome(e, one)]
            assert fitting, one
            for row in (row for row in one.values if not row.startswith("and ")):
                assert any(has_row(execution, row) for execution in fitting), one
                self.counts["rows"] += 1
            node = ast.parse(one.test, mode="eval").body
            if isinstance(node, ast.BoolOp):
                operands = [cause for cause in under if cause.depth == one.depth + 1]
                known = {ast.unparse(ast.parse(cause.test)): is_true(cause) for cause in operands}
                assert known.keys() <= set(list_operands(node)), one
                assert decide(node, known) is is_true(one) or (stop == len(conditions) and self.is_cut), one
                fitting = [e for e in fitting if all(self.has_outcome(e, cause) for cause in operands)]
                self.counts["formulas"] += 1
            self.compare(under, one, fitting)

    @staticmethod
    def has_outcome(execution, condition):
        value = condition.outcome.partition(" ")[2]
        return value == "returned" or has_value(execution, condition.test, value)

    def list_candidates(self, condition, parent, parent_executions):
        """Return the executions that a condition may quote: within one of its parent, or before it if it is past."""
        own = [execution for execution in self.executions if execution.line == condition.line]
        if parent is None:
            return own
        node = ast.parse(parent.test, mode="eval").body
        if isinstance(node, ast.BoolOp):
            return parent_executions
        if isinstance(node, ast.Name):
            assert condition.outcome.startswith("was "), condition
            self.counts["earlier tests"] += 1
            return [e for e in own if any(e.time < later.time for later in parent_executions)]
        if isinstance(node, ast.Call) and node.func.id in ("ready", "part", "below"):
            self.counts["helpers"] += 1
            given = {e: [e.evaluate(ast.unparse(argument)) for argument in node.args] for e in parent_executions}
            # The execution of the helper's own line that is under way has the helper's arguments.
            return [
                e
                for e in own
                for caller, callee in zip(e.callers, [*e.callers[1:], e], strict=False)
                if given.get(caller) == callee.arguments
            ]
        return [e for e in own if any(one is e or one in e.callers for one in parent_executions)]


@pytest.mark.slow
def test_each_quoted_operand_has_the_value_of_the_quoted_evaluation(tmp_path):
    rng, comparison = random.Random(SEED), Comparison()
    for number in range(scale_budget(40)):
        file = tmp_path / f"m{number}.py"
        file.write_text(write_random_model(rng))
        trace = check(str(file), processes=2, sends=3).trace
        assert trace is None or trace.explanation_error is None
        for reason in trace.reasons if trace else ():
            comparison.executions = trace_step(str(file), trace, reason.step)
            comparison.is_cut = len(reason.conditions) == 8
            comparison.compare(reason.conditions)
    # A helper or a flag is quoted only if no test in it decides by itself, which is rare.
    rows, *nested = (comparison.counts[kind] for kind in ("rows", "formulas", "helpers", "earlier tests"))
    assert rows >= 3 and sum(nested) >= 3
