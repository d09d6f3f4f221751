"""Writes hints, as Python source, for integer variables that no invariant template describes.

The templates compare a variable with a count of messages. Here it may be any linear function of such a count or of
another variable, with coefficients fitted to the sampled runs. Failing that, it may have bounds or a fixed remainder.
An example is `def about_count(process, state, past): return state.count == 2 * past.count_from(process) + 1`.
A hint that fits is only a guess: remedies.py offers it after a proof with it has succeeded.
"""

import re
from collections.abc import Iterator, Sequence
from itertools import permutations, product
from math import gcd
from typing import NamedTuple

from ...notation.variables import Variable, add_offset
from ...trusted.smt.terms import INT, PROCESS, Term
from ...trusted.symexec.translation.model_interface import CONTROL, ME, NUMBER, SENDER, STATE, TO
from ...trusted.theories.base.axioms import COPY_PAST, COUNT_TO, STATE_PAST
from ...trusted.theories.components import choose_letters
from ..induction import Induction

MAX_SAMPLES = 200
MIN_LINE_POINTS = 4
"""Fewer points lie on a line by chance."""
NAMED_PROCESSES = {STATE: {ME: "process"}, CONTROL: {SENDER: "packet.message.sender", TO: "packet.to"}}
PARAMETERS = ("process", "state", "packet", "past")


class _Quantity(NamedTuple):
    """A number that a hint can compute, as a term and as a Python expression."""

    term: Term
    code: str


def write_hints(variables: Sequence[Variable], induction: Induction) -> dict[str, str]:
    """Return the source of a function, by its name, for each variable about which something fits the samples."""
    hints: dict[str, str] = {}
    for variable in variables:
        symbol = variable.symbol
        if not variable.python or symbol.sort != INT or symbol.role not in NAMED_PROCESSES:
            continue
        induction.search.budget.on_progress(f"looking for a hint about {variable.name}")
        if tests := _fit_variable(variable, induction):
            name = "_".join(["about", *re.findall(r"\w+", variable.name)])
            name += str(len(hints)) if name in hints else ""
            hints[name] = _write_function(name, *variable.python, tests)
    return hints


def _write_function(name: str, expression: str, loops: Sequence[str], tests: Sequence[str]) -> str:
    """Return the source of a hint which says that an expression passes the tests, at all indices of its `loops`."""
    body = " and ".join(f"{expression} {test}" for test in tests)
    if loops:
        body = "\n        ".join(["all(", body, *loops]) + "\n    )"
    # A parameter is needed if it occurs as a whole word, but not as an attribute or at the start of a string.
    parameters = [word for word in PARAMETERS if re.search(rf"(?<![.'\w]){word}\b", body)]
    return f"def {name}({', '.join(parameters)}):\n    return {body}\n"


def _fit_variable(variable: Variable, induction: Induction) -> list[str]:
    """Return comparisons, such as "== 2 * state.count", that are true of the variable in the samples."""
    symbol = variable.symbol
    samples = induction.samples.interpretations[symbol.role]
    points = []  # samples with values for the indices, at which the variable exists
    for sample in samples[:: 1 + len(samples) // MAX_SAMPLES]:  # at most MAX_SAMPLES, evenly spaced
        for values in product(*(sample.domains[sort] for sort in symbol.takes)):
            indices = dict(zip(symbol.axes, values, strict=True))
            if sample.evaluate(variable.present, indices):
                points.append((sample, indices))
    stored = [sample.evaluate(symbol(*symbol.axes), at) for sample, at in points]

    def pair_with(quantity: _Quantity) -> set[tuple[int, int]]:
        """Return the pairs (x, y) of the quantity's and the variable's value at the same point."""
        return set(zip((sample.evaluate(quantity.term, at) for sample, at in points), stored, strict=True))

    if len(set(stored)) < 2:
        return [f"== {value}" for value in set(stored)]
    siblings = list(_list_siblings(variable, induction))
    counts = _list_counts(variable) if induction.has_pasts else ()
    for quantity in (*counts, *siblings):
        if code := fit_line(pair_with(quantity), quantity.code):
            return [f"== {code}"]
    # No equation fits, so look for a lower bound, a fixed remainder, and an order relative to other variables.
    tests = [f">= {min(stored)}"] if min(stored) > 1 else []
    if (stride := gcd(*(value - stored[0] for value in stored))) > 1:
        tests.append(f"% {stride} == {stored[0] % stride}")
    for sibling in siblings:
        differences = [y - x for x, y in pair_with(sibling)]
        if max(differences) <= 0:
            tests.append(f"<= {sibling.code}")
        if min(differences) >= 0:
            tests.append(f">= {sibling.code}")
    return tests


def fit_line(points: set[tuple[int, int]], code: str) -> str | None:
    """Return an expression a * x + b through all points (x, y), with `code` for x; None if there is none.

    The point at x = 0 may lie off the line, because "nothing yet" is often stored as a special value.
    """
    values = dict(sorted(points))
    is_function = len(values) == len(points)
    if not is_function or len(points) < MIN_LINE_POINTS:
        return None
    (x0, y0), (x1, y1), *_ = [(x, y) for x, y in values.items() if x]
    slope = (y1 - y0) // (x1 - x0)
    offset = y0 - slope * x0
    if not slope or any(y != slope * x + offset for x, y in points if x):
        return None
    line = add_offset(code if slope == 1 else f"{slope} * {code}", offset)
    return line if values.get(0, offset) == offset else f"({line} if {code} else {values[0]})"


def _list_counts(variable: Variable) -> Iterator[_Quantity]:
    """Yield the counts of messages in the causal past; for a packet, also with its own message."""
    symbol = variable.symbol
    indices = zip(symbol.axes, choose_letters(symbol.takes), strict=True)
    processes = {axis: letter for axis, letter in indices if axis.sort == PROCESS} | NAMED_PROCESSES[symbol.role]
    past = STATE_PAST if symbol.role == STATE else COPY_PAST
    is_packet, after_send = symbol.role == CONTROL, COPY_PAST.after_send(SENDER)
    if is_packet:
        yield _Quantity(NUMBER, "packet.message.number")
    for k, name in processes.items():
        count = f"past.count_from({name})"
        yield _Quantity(past.known(k), count)
        if is_packet:
            yield _Quantity(after_send.known(k), f"({count} + ({name} == packet.message.sender))")
    for (k, name), (d, to) in permutations(processes.items(), 2):
        count = f"past.count_from({name}, {to})"
        latest = f"max([number for sender, number in past.to({to}) if sender == {name}], default=0)"
        yield _Quantity(COUNT_TO(k, past.known(k), d), count)
        yield _Quantity(past.latest(k, d), latest)
        if is_packet:
            is_own = f"{name} == packet.message.sender and {to} in packet.message.dests"
            yield _Quantity(COUNT_TO(k, after_send.known(k), d), f"({count} + ({is_own}))")
            yield _Quantity(after_send.latest(k, d), f"(packet.message.number if {is_own} else {latest})")


def _list_siblings(variable: Variable, induction: Induction) -> Iterator[_Quantity]:
    """Yield the other integers of the same state or packet that have the same indices, or none."""
    for symbol, other in induction.vocabulary.variables.items():
        is_alike = symbol.role == variable.symbol.role and symbol.takes in ((), variable.symbol.takes)
        if is_alike and symbol.sort == INT and other.python and other is not variable:
            yield _Quantity(symbol(*symbol.axes), other.python.expression)
