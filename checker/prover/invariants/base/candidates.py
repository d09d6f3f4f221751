"""Guesses what each variable of a model means, as candidate conjuncts for the invariant.

A component such as the vector V, and a template such as "the count of known messages of k", are both evaluated at
a few hundred *sample points*: a state from a random run, with values for the indices such as k. That discards most
guesses cheaply. If the two always agree, the only candidate is "V[k] is the count of known messages of k". If no
template fits exactly, a few bounds ("V[k] is at most ...") take its place.

The search calls `select_strongest`, and again after it has dropped a candidate, to get the next best.
"""

from collections.abc import Callable, Container, Iterable, Iterator
from random import Random
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from ...trusted.smt import terms as smt
from ...trusted.smt.evaluation import Interpretation, compile_term, holds_in_all
from ...trusted.smt.terms import BOOL, INT, PROCESS, Term
from ...trusted.theories.components import Component
from ...trusted.theories.theory import Conjunct
from . import templates
from .templates import Template, describe_constant

MARGIN = 20
"""How far from its sampled value a number without a bound is taken to range, so that the gain of a bound is finite."""
Dropped = Container[Term | None]
"""The `template` of each candidate that Z3 could not prove: its statement without the restriction to a case."""
SAMPLE_POINTS = 700
MAX_MAGNITUDE = 10**9
"""Larger values are clipped, so that floats hold them and their sums exactly."""
type AtPoints = NDArray[Any]
"""A number or a Boolean for each sample point."""
Point = tuple[Interpretation, tuple[int, ...]]
"""A sample, and values for the indices."""


class _Comparison(NamedTuple):
    """A relation between the component and a template, with the lowest and highest value that it allows."""

    formula: Term
    text: str
    low: AtPoints | float = -np.inf
    high: AtPoints | float = np.inf


class Bound(NamedTuple):
    """A candidate, with the lowest and the highest value that it allows at each sample point."""

    conjunct: Conjunct
    low: AtPoints
    high: AtPoints


class Restricted(NamedTuple):
    """A candidate about some indices only, such as k = d, with the mask of the sample points that have such indices."""

    conjunct: Conjunct
    region: AtPoints


class SamplePoints:
    """The sample points of one component. All results are cached."""

    def __init__(self, component: Component, samples: list[Interpretation], on_progress: Callable[[str], None]) -> None:
        self._name, self._samples, self._on_progress = component.text, samples, on_progress
        self._assignments = [
            (sample, sample.variables | dict(zip(component.symbol.axes, at, strict=True)))
            for sample, at in dict.fromkeys(_draw_points(component, samples))
        ]
        self._values: dict[Term, AtPoints] = {}
        self._verdicts: dict[Conjunct, bool] = {}

    def evaluate(self, term: Term) -> AtPoints:
        """Return the term's value at each point, as a float."""
        if term not in self._values:
            self._on_progress(f"looking for the meaning of: {self._name}")
            evaluate = compile_term(term)
            values = np.array([evaluate(sample, variables) for sample, variables in self._assignments])
            self._values[term] = values.clip(-MAX_MAGNITUDE, MAX_MAGNITUDE).astype(float)
        return self._values[term]

    def holds_in_all_samples(self, conjunct: Conjunct) -> bool:
        """Return whether a candidate holds everywhere in the samples, not only at the points. That is slower."""
        if conjunct not in self._verdicts:
            self._on_progress(f"trying on the samples: {conjunct.text}")
            self._verdicts[conjunct] = holds_in_all(conjunct.formula, self._samples)
        return self._verdicts[conjunct]


def _draw_points(component: Component, samples: list[Interpretation]) -> list[Point]:
    """Pick random points at which the component exists; at a third of them it is not 0 or False."""
    rng, axes = Random(0), component.symbol.axes
    # A field of an entry exists only at the keys of its collection. Any other component exists everywhere.
    innermost_entry = smt.conjuncts(component.present)[-1]
    nonzero, entries = list[Point](), list[Point]()
    for sample in samples:
        nonzero += [(sample, at) for at, value in sorted(sample.tables.get(component.symbol, {}).items()) if value]
        keys = [()] if innermost_entry is smt.TRUE else sorted(sample.tables.get(innermost_entry.data, ()))
        entries += [(sample, key) for key in keys]
    # Sets and matrices are sparse, so uniform points alone would mostly miss their entries.
    points = rng.sample(nonzero, min(len(nonzero), SAMPLE_POINTS // 3))
    if entries:
        for sample, key in rng.choices(entries, k=SAMPLE_POINTS - len(points)):
            # The indices after the key are random, up to just outside the sampled range.
            domains = {sort: list(values) for sort, values in sample.domains.items()}
            domains[INT] = [-1, *domains[INT], domains[INT][-1] + 1]
            points.append((sample, (*key, *(rng.choice(domains[axis.sort]) for axis in axes[len(key) :]))))
    return points


class CandidateGenerator:
    """Generates the candidates for one component. Booleans count as 0 or 1, so that an implication is a bound too.

    `load` is unicast, multicast or broadcast. `custom_templates` replace those of templates.py.
    """

    def __init__(
        self,
        component: Component,
        interpretations: list[Interpretation],
        load: str,
        on_progress: Callable[[str], None],
        custom_templates: Iterable[Template] | None = None,
    ) -> None:
        self.component = component
        self.points = SamplePoints(component, interpretations, on_progress)
        self.values = self.points.evaluate(component.value)
        self._cases = [(case, self.points.evaluate(case.term) > 0) for case in templates.case_splits(component)]
        """Conditions on the indices, such as k = d, each with the mask of the points that satisfy it."""
        # Templates to compare the component with are tried on demand, by `_find_exact`.
        to_compare = standard_templates(component, load) if custom_templates is None else list(custom_templates)
        self._untried_templates = iter(to_compare)
        self._bounds: list[Bound] = []  # the equations and inequalities from those tried so far
        self._exact: Conjunct | None = None  # one of them that determines the whole component
        # Templates that are complete statements are checked at once.
        self._set_statements: list[Conjunct] = []  # such as "it names only messages in the causal past"
        self._number_statements: list[Restricted] = []  # such as "it is the number of a message to d"
        if component.symbol.sort == BOOL:
            for template in templates.known_message_templates(component):
                self._set_statements += [case.conjunct for case in self._check_statement(template)[:1]]
        elif component.symbol.sort == INT and custom_templates is None:
            for template in templates.predicate_templates(component):
                self._number_statements += self._check_statement(template)

    def select_strongest(self, dropped: Dropped) -> list[Conjunct]:
        """Greedily select a few candidates that constrain the samples as tightly as all that are not `dropped`."""
        if exact := self._find_exact(dropped):
            return [exact]
        holds = self.points.holds_in_all_samples
        chosen = [one for one in self._set_statements if one.template not in dropped and holds(one)]
        bounds, is_determined = self._select_bounds(dropped)
        for conjunct in bounds:
            if all(conjunct.formula is not other.formula for other in chosen):
                chosen.append(conjunct)
        # Where the bounds leave a nonzero value open, add the other statements, the widest first.
        is_loose = ~is_determined & (self.values != 0)
        for conjunct, region in sorted(self._number_statements, key=lambda one: -one.region.sum()):
            if conjunct.template not in dropped and (is_loose & region).any() and holds(conjunct):
                chosen.append(conjunct)
                is_loose &= ~region
        return chosen

    def _select_bounds(self, dropped: Dropped) -> tuple[list[Conjunct], AtPoints]:
        """Return the bounds that narrow the component most, and the mask of the points where they leave one value."""
        remaining = [bound for bound in self._bounds if bound.conjunct.template not in dropped]
        # [low, high] is the range that the chosen bounds leave to the component at each sample point.
        low, high = self.values - MARGIN, self.values + MARGIN
        if self.component.symbol.sort == BOOL:
            low, high = np.zeros_like(self.values), np.ones_like(self.values)
            if len(remaining) < len(self._bounds):  # after a failure, offer implications in place of equivalences
                remaining = [bound for bound in remaining if not (bound.low == bound.high).any()]
        # Repeatedly take the bound with the greatest gain: the length that it cuts off the ranges, over all points.
        # For ranges [0, 9] and [0, 9], "at most 4" at the first point and "at most 7" at the second gains 5 + 2.
        chosen = []
        while remaining:
            gains = [np.maximum(b.low - low, 0).sum() + np.maximum(high - b.high, 0).sum() for b in remaining]
            best = remaining[int(np.argmax(gains))]
            remaining = [b for b, gain in zip(remaining, gains, strict=True) if gain > 0 and b is not best]
            if max(gains) > 0 and self.points.holds_in_all_samples(best.conjunct):
                chosen.append(best.conjunct)
                low, high = np.maximum(low, best.low), np.minimum(high, best.high)
        return chosen, low >= high

    def _find_exact(self, dropped: Dropped) -> Conjunct | None:
        """Return a candidate that determines the whole component. Templates are tried only until one is found."""
        if self._exact is None or self._exact.template in dropped:
            self._exact = None
            for template in self._untried_templates:
                bounds = list(self._compare_with_template(template))
                self._bounds += bounds
                equations = (bound.conjunct for bound in bounds if (bound.low == bound.high).all())
                self._exact = next(filter(self.points.holds_in_all_samples, equations), None)
                if self._exact:
                    break
        return self._exact

    def _restrict_to_cases(self, holds: AtPoints, term: Term, text: str) -> Iterator[Restricted]:
        """Yield `term` as a candidate for each case (such as k = d) in which it holds, with the mask of its points.

        `holds` is the mask of the points at which `term` is true.
        """
        component = self.component
        for case, region in self._cases:
            if region.any() and holds[region].all():
                formula = smt.forall(component.symbol.axes, smt.implies(smt.and_(component.present, case.term), term))
                # A mere bound for some of the indices often holds by chance, so the search tries it last.
                is_doubtful = case.term is not smt.TRUE and term.op != "="
                yield Restricted(Conjunct(component.holder, formula, case.text + text, term, is_doubtful), region)

    def _check_statement(self, template: Template) -> list[Restricted]:
        """Return the candidates of a template that is a complete statement, each with its mask of sample points."""
        holds = self.points.evaluate(template.term) > 0
        return list(self._restrict_to_cases(holds, template.term, f"{self.component.text} {template.text}"))

    def _compare_with_template(self, template: Template) -> Iterator[Bound]:
        """Yield each relation of component and template (=, <=, >=, off by one) that holds at the sample points."""
        for formula, text, low, high in list(self._list_comparisons(template)):
            holds = (low <= self.values) & (self.values <= high)
            for conjunct, region in self._restrict_to_cases(holds, formula, text):
                yield Bound(conjunct, np.where(region, low, -np.inf), np.where(region, high, np.inf))

    def _list_comparisons(self, template: Template) -> Iterator[_Comparison]:
        term, words, when = template
        stored, name = self.component.value, self.component.text
        value = self.points.evaluate(term)
        if when:  # the template offers only a lower bound, and only where the condition `when` holds
            least = np.where(self.points.evaluate(when) > 0, value, -np.inf)
            yield _Comparison(smt.implies(when, smt.le(term, stored)), f"{name} is at least {words}", low=least)
        elif term.op == "const" and stored.sort == BOOL:  # the component is always true, or always false
            text = describe_constant(self.component, term.data)
            yield _Comparison(stored if term.data else smt.not_(stored), text, value, value)
        elif stored.sort == BOOL:
            yield _Comparison(smt.eq(stored, term), f"{name} exactly if {words}", value, value)
            yield _Comparison(smt.implies(stored, term), f"{name} only if {words}", high=value)
            yield _Comparison(smt.implies(term, stored), f"{name} if {words}", low=value)
        else:
            yield _Comparison(smt.eq(stored, term), f"{name} is {words}", value, value)
            if stored.sort == INT:
                yield _Comparison(smt.le(stored, term), f"{name} is at most {words}", high=value)
                yield _Comparison(smt.le(term, stored), f"{name} is at least {words}", low=value)
                for offset, more in ((1, "more"), (-1, "less")):
                    text = f"{name} is one {more} than {words}"
                    yield _Comparison(smt.eq(stored, smt.plus(term, offset)), text, value + offset, value + offset)


def standard_templates(component: Component, load: str) -> list[Template]:
    """Return the templates for a component of this sort, simplest first."""
    if component.symbol.sort == PROCESS:
        return [Template(process, name) for process, name in component.processes.items()]
    if component.symbol.sort == BOOL:
        return list(templates.boolean_templates(component, load))
    return [*templates.integer_templates(component, load), *templates.resettable_templates(component, load)]
