"""Runs a program in CPython and in the symbolic executor, and compares both on arbitrary inputs.

The executor may refuse a program. Otherwise it gives formulas for the result, and obligations: formulas that exclude
exceptions. Wherever these hold, CPython must raise no error and must return the value of the formulas, with the same
types and in each order that the formulas assert.

Formulas are evaluated on a finite `interpretation`, with an `assignment` of values to their bound variables. A
symbolic collection is a union of branches, each like a comprehension: an item, bound variables and a test.
"""

import ast
import linecache
import warnings
from collections import Counter, deque
from contextlib import suppress
from dataclasses import replace
from functools import cmp_to_key
from itertools import product
from types import SimpleNamespace

import numpy as np

from precede.checker.prover.invariants.base.sampling import Samples
from precede.checker.prover.invariants.comparison.step_evaluation import bind_queue_heads, evaluate_steps
from precede.checker.prover.trusted.smt import terms as smt
from precede.checker.prover.trusted.smt.evaluation import Interpretation
from precede.checker.prover.trusted.smt.terms import DEST
from precede.checker.prover.trusted.symexec import magnitudes
from precede.checker.prover.trusted.symexec import values as sym
from precede.checker.prover.trusted.symexec.context import Translation
from precede.checker.prover.trusted.symexec.encoding import shapes
from precede.checker.prover.trusted.symexec.encoding.concrete import field_values
from precede.checker.prover.trusted.symexec.encoding.shapes import Entries, Fields, Fixed, Scalar, Vector
from precede.checker.prover.trusted.symexec.encoding.tabulation import tabulate
from precede.checker.prover.trusted.symexec.loops.buffer_loops import translate_with_loops
from precede.checker.prover.trusted.symexec.loops.queue_scans import QueueScans
from precede.checker.prover.trusted.symexec.operations.iteration import iterate
from precede.checker.prover.trusted.symexec.paths.forking import follow_paths
from precede.checker.prover.trusted.symexec.translation.handlers import SymbolicProtocol
from precede.checker.prover.trusted.symexec.translation.methods import create_evaluator
from precede.checker.prover.trusted.symexec.translation.model_interface import CONTROL, ME, NUMBER, SENDER, STATE
from precede.checker.prover.trusted.symexec.values import SymString, Words, all_parts
from precede.checker.prover.trusted.symexec.values.scopes import OneShotIterator, Slice
from precede.models import Message, Packet

INT, PROCESS = Scalar(smt.INT), Scalar(smt.PROCESS)
VECTOR, PAIR = Vector(tuple, INT), Fields(tuple, (PROCESS, INT))
ARGUMENTS = Fields(tuple, (
    Fixed(smt.PROCESS_COUNT), PROCESS, PROCESS, PROCESS, INT, VECTOR, VECTOR, Vector(tuple, VECTOR),
    Entries(frozenset, PROCESS), Entries(frozenset, PAIR), Entries(tuple, PAIR),
))  # fmt: skip
"""The symbolic types of a generated function's arguments: the number of processes, three process ids, an integer, two
vectors, a matrix, a set of processes, and a set and a queue of (process, integer) pairs."""
NUMBERS = (0, 1, 2, 3, -1, -300, 60, 255, 256, 257, 1000, 2**31, 2**64, 2**64 + 1)
"""The integers from which inputs are drawn, including values at the limits of fixed-width types."""
MAX_READS = 150_000
"""Evaluating quantifiers is exponential. An input that needs more table reads is counted as skipped."""
MAX_ITERATIONS = 1_000
"""A generated `while` loop may never end. More iterations than these count as an error, so an obligation must fail."""


class TooCostly(Exception):
    """Evaluating the formulas on one input needs more than `MAX_READS` table reads."""


class MeteredTables(dict):
    """Tables of an interpretation that raise TooCostly after `MAX_READS` reads."""

    reads = 0

    def get(self, *args):
        self.reads += 1
        if self.reads > MAX_READS:
            raise TooCostly
        return super().get(*args)


def load(source, tree=None, **names):
    """Execute a module whose source only `linecache` has, as in a notebook."""
    linecache.cache["generated.py"] = len(source), None, source.splitlines(keepends=True), "generated.py"
    names["__name__"] = __name__
    with warnings.catch_warnings(action="ignore"):
        exec(compile(tree or source, "generated.py", "exec"), names)
    return SimpleNamespace(**names)


class IntegerRecorder(ast.NodeTransformer):
    """Collects the integers that a program computes: the quantifiers of its formulas range over these."""

    def __init__(self, source):
        self.seen, self.iterations, tree = set(), 0, ast.parse(source)
        self.visit(tree.body[-1])
        hooks = {"record": self.record, "count_iteration": self.count_iteration}
        self.code = load(source, ast.fix_missing_locations(tree), **hooks).code

    def visit(self, node):
        """Wrap each expression that may give an integer in a call of `record`, and count the iterations of `while`."""
        if isinstance(node, ast.pattern):
            return node
        is_read = isinstance(node, ast.Name) and isinstance(node.ctx, ast.Load)
        self.generic_visit(node)
        if isinstance(node, ast.While):
            node.body.insert(0, ast.Expr(ast.Call(ast.Name("count_iteration", ast.Load()), [], [])))
        computes = is_read or isinstance(node, ast.BinOp | ast.UnaryOp | ast.Call | ast.Constant)
        return ast.Call(ast.Name("record", ast.Load()), [node], []) if computes else node

    def record(self, value, depth=4):
        """Record the integers in `value`, down to `depth` levels of nesting, and return it unchanged."""
        if isinstance(value, int | np.integer):
            self.seen.add(int(value))
        elif depth and isinstance(value, tuple | list | set | frozenset | range | dict | deque):
            for item in value.items() if isinstance(value, dict) else value:
                self.record(item, depth - 1)
        return value

    def count_iteration(self):
        """Count one iteration of a `while` loop, and stop a loop that does not end."""
        self.iterations += 1
        self.check_termination()

    def check_termination(self):
        """Raise TimeoutError if the latest run has had more than `MAX_ITERATIONS` iterations."""
        if self.iterations > MAX_ITERATIONS:
            raise TimeoutError

    def integers(self, arguments):
        """Run the program on `arguments`; return the integers that it meets, with 0 and the process ids."""
        self.seen, self.iterations = set(range(arguments[0] + 1)), 0
        with suppress(Exception):
            self.record(list(self.code(*self.record(arguments))))
        return sorted(self.seen)


def random_arguments(random, size=None):
    """Return random Python values of the types in `ARGUMENTS`."""
    n, numbers = size or random.choice([1, 2, 2, 3, 3, 4, 8]), random.sample(NUMBERS, random.choice([2, 3, 5]))
    everyone = range(1, n + 1)
    V, W, *M = (tuple(random.choices(numbers, k=n)) for _ in range(n + 2))
    pairs = list(product(everyone, numbers))
    D, S, Q = (random.sample(of, random.randint(0, len(of))) for of in (everyone, pairs, pairs))
    return n, *random.choices(everyone, k=3), numbers[0], V, W, tuple(M), frozenset(D), frozenset(S), tuple(Q)


def obligations_hold(handler, interpretation):
    """Return whether all obligations that `handler` has collected are true in `interpretation`."""
    bind_queue_heads(handler, interpretation)
    formulas = (one.formula for one in handler.obligations)
    return all(
        interpretation.evaluate(smt.forall([x for x in one.free if x not in interpretation.variables], one))
        for one in formulas
    )


def instances(branch, interpretation, assignment):
    """Return the item of a branch with each assignment that passes its test, in the order of the branch."""
    keys = product(*(interpretation.domains[x.sort] for x in branch.bound))
    found = {
        key: full
        for key in keys
        if interpretation.evaluate(branch.test, full := assignment | dict(zip(branch.bound, key, strict=True)))
    }
    order = branch.ahead and cmp_to_key(
        lambda a, b: -1 if interpretation.tables.get(branch.ahead, {}).get(a + b) else 1
    )
    return [(branch.item, found[key]) for key in sorted(found, key=order)]


def matches(value, actual, interpretation, assignment, typed=True):
    """Return whether a symbolic value denotes the Python value."""
    if isinstance(value, smt.Term):
        return interpretation.evaluate(value, assignment) == actual and (
            not typed or type(actual) is (bool if value.sort == smt.BOOL else int)
        )
    if isinstance(value, sym.Maybe):
        return (
            matches(value.value, actual, interpretation, assignment, typed)
            if interpretation.evaluate(value.test, assignment)
            else actual is None
        )
    if isinstance(value, sym.TruthOnly):
        return bool(interpretation.evaluate(value.test, assignment)) == bool(actual)
    if isinstance(value, SymString):
        return Words(value.words).select([interpretation.evaluate(test, assignment) for test in value.tests]) == actual
    if isinstance(value, sym.FormattedString):
        return type(actual) is str
    if isinstance(value, Slice):
        return matches(value.items(), actual, interpretation, assignment, typed)
    if not isinstance(value, sym.SymTuple | sym.SymCollection):
        return value == actual
    kind = value.default.kind if getattr(value, "default", None) else vars(value.kind).get("real", value.kind)
    if typed and kind not in (type(actual), object, sym.Keys, sym.Mixed):
        return False
    if isinstance(value, sym.SymTuple):
        parts = actual if isinstance(actual, list) else field_values(actual)
        return len(parts) == len(value.items) and all(
            matches(item, part, interpretation, assignment, typed)
            for item, part in zip(value.items, parts, strict=True)
        )
    return hasattr(actual, "__iter__") and collection_matches(value, actual, interpretation, assignment, typed)


def collection_matches(value, actual, interpretation, assignment, typed):
    """Return whether a symbolic collection has the items of the Python one, in the same order if it asserts an
    order."""
    symbolic_items = [one for branch in value.branches for one in instances(branch, interpretation, assignment)]
    real_items = list(actual.items() if isinstance(actual, dict) else actual)

    def same(one, item, typed=typed):
        return matches(one[0], item, interpretation, one[1], typed)

    if isinstance(actual, set | frozenset) and not value.distinct:  # the formulas may name an item twice
        complete = all(any(same(one, item) for one in symbolic_items) for item in real_items)
        return complete and all(any(same(one, item, False) for item in real_items) for one in symbolic_items)
    if len(symbolic_items) != len(real_items) or (value.ascending and real_items != sorted(real_items)):
        return False
    if (
        value.vector
        or value.padded
        or value.ordered
        or value.by_variables
        or [bool(b.ahead) for b in value.branches] == [True]
    ):
        return all(map(same, symbolic_items, real_items))
    for one in symbolic_items:
        if (index := next((i for i, item in enumerate(real_items) if same(one, item)), None)) is None:
            return False
        del real_items[index]
    return True


def require_excess(recorded):
    """Assert that a model which stores the arguments' numbers is refused. No obligation covers the limit of `str`."""
    for place in (magnitudes.OTHER, magnitudes.KEYS):
        recorded.note_stored(place, smt.PROCESS_COUNT)  # which is bounded by the horizon
    assert recorded.find_excess()


def compare_function(source, random, inputs=12, by_paths=False, size=None):
    """Count the outcomes of the function `code` on random inputs. Raises Unsupported; AssertionError on a mismatch.

    `by_paths` executes it as a delivery rule is executed, with the process i for the sender. With a `size`, it is
    translated and run for only that number of processes.
    """
    protocol = SymbolicProtocol(translation=Translation(size))
    code, run = load(source).code, create_evaluator(protocol, ("generated.py", 1), QueueScans())
    symbolic = list(shapes.arbitrary_value(ARGUMENTS, "in").items)
    if by_paths:
        value = follow_paths(run, lambda one: one.call(code, symbolic, {}), smt.process_of(symbolic[1]))
    else:
        value = run.call(code, symbolic, {})
    if is_lazy := isinstance(value.value if isinstance(value, sym.Maybe) else value, OneShotIterator):
        value = iterate(run, value)
    for part in all_parts(value):
        if isinstance(part, sym.Unreadable):
            raise part.error
    handler = SimpleNamespace(obligations=run.obligations, choices=run.head_choices.made.values())
    recorder, outcomes = IntegerRecorder(source), Counter()
    for _ in range(inputs):
        tabulate(ARGUMENTS, arguments := random_arguments(random, size), "in", tables := {})
        interpretation = Interpretation(arguments[0], recorder.integers(arguments), tables, {ME: 1})
        interpretation.tables = MeteredTables(interpretation.tables)
        try:
            recorder.check_termination()
            actual = tuple(code(*arguments)) if is_lazy else code(*arguments)
        except Exception as error:
            actual = error
        if isinstance(actual, ValueError) and "for integer string conversion" in str(actual):
            if obligations_hold(handler, interpretation):
                require_excess(protocol.translation.magnitudes)
            outcomes["skipped"] += 1
            continue
        try:
            if holds := obligations_hold(handler, interpretation):
                assert not isinstance(actual, Exception) and matches(value, actual, interpretation, {}), (
                    arguments,
                    actual,
                )
            outcomes[outcome(holds, actual)] += 1
        except TooCostly:
            outcomes["skipped"] += 1
    return outcomes


def outcome(obligations_held, actual):
    """Return the label under which one input is counted. `actual` is CPython's result or exception."""
    return "equal" if obligations_held else "error predicted" if isinstance(actual, Exception) else "obligation fails"


def random_backlog(random, n):
    """Return up to 20 packets for process n. Each names the number that must be delivered before it."""
    packets = []
    for sender in random.sample(range(1, n), min(2, n - 1)):
        numbers = sorted(random.sample([x for x in NUMBERS if x > 0], random.choice([1, 3, 10])))
        for before, number in zip([0, *numbers], numbers, strict=False):
            packets.append(Packet(sender, n, Message(sender, number, frozenset({n})), before))
    return random.sample(packets, len(packets))


def compare_model(source, random, inputs=3):
    """As `compare_function`, for `M.receive`: its step must be one move followed by iterations of the loop."""
    model, outcomes = load(source).M(), Counter()
    protocol = translate_with_loops(model, "multicast")
    for _ in range(inputs):
        packet, *backlog = random_backlog(random, n := random.choice([2, 3, 7]))
        state = model.start(n, n)._replace(clock=tuple(random.choices([0, 0, 2], k=n)), buffer=frozenset(backlog))
        try:
            actual = model.receive(state, packet)
        except Exception as error:
            actual = error
        outcomes[outcome(replay(protocol, state, packet, actual), actual)] += 1
    return outcomes


def replay(protocol, start, packet, actual):
    """Return True if the formulas allow the real step, False if an obligation fails. Else raise AssertionError."""
    n, raised = len(start.clock), isinstance(actual, Exception)
    dests = {(*p.message[:2], n): True for p in (packet, *start.buffer)}
    numbers = sorted({*range(n + 1), *(number for _, number, _ in dests)})
    todo, seen = [(protocol.handler("receive"), start, ())], set()
    while todo:
        handler, state, delivered = todo.pop()
        tabulate(protocol.state, state, STATE, tables := {DEST: dests})
        tabulate(protocol.control, packet.control, CONTROL, tables)
        interpretation = Interpretation(
            n, numbers, tables, {ME: n, SENDER: packet.sender, NUMBER: packet.message.number}
        )
        if not obligations_hold(handler, interpretation):
            return False
        for move in handler.moves:
            for after, _, more in evaluate_steps(protocol, replace(handler, moves=[move]), interpretation, Samples()):
                so_far = () if raised else delivered + more
                if not move.next_loop and not raised and (after, so_far) == (actual.state, actual.delivered):
                    return True
                if (
                    move.next_loop
                    and (raised or so_far == actual.delivered[: len(so_far)])
                    and (after, so_far) not in seen
                ):
                    seen.add((after, so_far))
                    todo.append((move.next_loop, after, so_far))
    raise AssertionError((start, packet, actual))
