"""The invariant as `precede prove MODEL --formulas` prints it: numbered formulas with definitions, and their LaTeX."""

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import count, groupby
from typing import Any, NamedTuple

from precede.checker.render.text import prefers_ascii
from precede.checker.render.tikz import escape_tex
from precede.checker.support.progress import counted
from ...notation.latex import break_lines, to_latex
from ...notation.text import IN_ASCII, abbreviate, format_formula
from ...notation.vocabulary import Definition
from ...trusted.smt import terms as smt
from ...trusted.symexec.translation.model_interface import CONTROL, SIGNAL, STATE
from ...trusted.theories.components import LETTERS
from ...trusted.theories.ghost_counters.token import AT_MOST_ONE_TOKEN
from ...trusted.theories.network.conditions import NetworkConditions
from ...trusted.theories.theory import SYSTEM, Conjunct
from ..induction import Induction

LEMMA = "lemma"
"""In place of a holder: a statement that the theory adds to the invariant by itself."""
HEADINGS = {
    STATE: "for every process i",
    CONTROL: "for every packet m that carries a message",
    SIGNAL: "for every signal m",
    SYSTEM: "in every global state",
    LEMMA: "lemmas about the network, and about any process i, which are proved too",
}
RANGES = {
    smt.PROCESS: "the processes 1 to n",
    smt.INT: "the integers",
    smt.GROUP: "the sets of processes",
    smt.BOOL: "the Booleans",
}
CONVENTIONS = {
    r"\[[a-z]": "a sequence with an item for each process is indexed by the process",
    r"\bm\b": "the causal past of m is that of its sender just before the send",
    r"\bm\.sender\b": "m.sender is the sender of the message in m",
    r"\bm\.number\b": "m.number is the number of the message in m, among those of its sender",
    r"\bm\.to\b": "m.to is the receiver of m",
}
"""Notes on the notation, each under a regular expression for the formulas that need it."""
VARIABLE_IN_PROSE = re.compile(r"(?<![\w'.\\])([b-z](?:\.\w+)*)(?![\w'])")
"""A word of one letter other than "a", perhaps with fields, as in m.sender."""
PROTECTED_PUNCTUATION = re.compile(r"\{(?:\\string)?([,;:])\}")
"""A punctuation mark in the braces that `escape_tex` adds, which only a figure needs."""
NEW_ROW, CONTINUED_ROW = " \\\\\n", " \\notag \\\\\n  &\\qquad "
"""The line breaks in LaTeX's `align`: between two formulas, and inside one."""
MESSAGE_NAME = re.compile(r"\b[kq]\.[tu]\b")


class Formula(NamedTuple):
    """A conjunct: what it is `about` (a key of HEADINGS), in words, and as a formula."""

    about: str
    text: str
    formula: str


@dataclass(frozen=True)
class Listing:
    """An invariant for a reader. `removed` counts the conjuncts that were not needed; None if it was not reduced."""

    conjuncts: list[Formula]
    definitions: list[Definition]
    notes: list[str]
    removed: int | None

    def lines(self) -> Iterator[str]:
        """Yield the formulas as text, and then as LaTeX."""
        size = sum(one.about != LEMMA for one in self.conjuncts)
        if self.removed is None:
            status = "not reduced"
        elif self.removed:
            status = f"reduced from {size + self.removed} and checked again"
        else:
            status = "and no proof was found with fewer"
        yield f"\nthe invariant as formulas: {counted(size, 'conjunct')}" + (f", {status}" if size else "")
        if not self.conjuncts:
            return
        numbers = count(1)
        for about, group in groupby(self.conjuncts, lambda one: one.about):
            yield f"  {HEADINGS[about]}"
            for one in group:
                yield f"    ({next(numbers)}) {one.formula.translate(IN_ASCII) if prefers_ascii() else one.formula}"
        if self.definitions or self.notes:
            yield "  where"
        yield from (f"    {one.head}: {one.meaning}" for one in self.definitions)
        yield from (f"    {note}" for note in self.notes)
        yield "\nthe same in LaTeX, with \\usepackage{amsmath}\n"
        yield from self._format_latex()

    def _format_latex(self) -> Iterator[str]:
        if not self.conjuncts:
            return
        for about, group in groupby(self.conjuncts, lambda one: one.about):
            yield f"{_format_prose(HEADINGS[about].capitalize())}:"
            yield r"\begin{align}"
            rows = ("  & " + CONTINUED_ROW.join(map(to_latex, break_lines(one.formula))) for one in group)
            yield from NEW_ROW.join(rows).splitlines()
            yield r"\end{align}"
        if not self.definitions and not self.notes:
            return
        yield "Notation:"
        yield r"\begin{itemize}"
        yield from (rf"  \item ${to_latex(one.head)}$: {_format_prose(one.meaning)}" for one in self.definitions)
        yield from (rf"  \item {_format_prose(note)}" for note in self.notes)
        yield r"\end{itemize}"

    def as_json(self) -> dict[str, Any]:
        """Return the field `formulas` of a theorem."""
        return {
            "conjuncts": [one._asdict() | {"latex": to_latex(one.formula)} for one in self.conjuncts],
            "definitions": {one.head: one.meaning for one in self.definitions},
            "notes": self.notes,
            "removed": self.removed,
            "latex": "\n".join(self._format_latex()),
        }


def list_invariant(invariant: Sequence[Conjunct], induction: Induction, removed: int | None) -> Listing:
    """Write the conjuncts in the user's names, with the definitions and notes that they need."""
    vocabulary = induction.vocabulary
    conjuncts = sorted([*invariant, *_find_lemmas(induction)], key=lambda one: list(HEADINGS).index(one.holder))
    conjuncts = [replace(one, formula=abbreviate(one.formula)) for one in conjuncts]
    formulas = [Formula(one.holder, one.text, format_formula(one.formula, vocabulary)) for one in conjuncts]
    symbols = {symbol for one in conjuncts for symbol in one.formula.symbols}
    # The notes: ranges of variables, conventions, remarks on the model's variables, and the strategy's own terms.
    size = induction.theory.size
    notes = [f"there are exactly n = {size} processes"] if size else []
    notes += _declare_variables(" ".join(one.formula for one in formulas))
    for pattern, note in CONVENTIONS.items():
        if any(re.search(pattern, one.formula) for one in formulas):
            notes.append(note)
    notes += sorted({variable.note for variable in map(vocabulary.find_variable, symbols) if variable} - {""})
    notes += [one.text for one in invariant if one.formula.data == AT_MOST_ONE_TOKEN]  # it says who has the token
    for term, note in induction.strategy.notes.items():
        if any(term in one.text for one in invariant):
            notes += map(str.strip, note.splitlines())
    definitions = vocabulary.list_definitions(symbols)
    if any(MESSAGE_NAME.search(text) for text in (*notes, *(one.meaning for one in definitions))):
        notes.append("k.t is message t of k")
    return Listing(formulas, definitions, notes, removed)


def _format_prose(text: str) -> str:
    """Return a sentence as LaTeX, with its one-letter variables in math mode."""
    parts = VARIABLE_IN_PROSE.split(text)  # prose and variables alternate
    latex = "".join(f"${to_latex(part)}$" if index % 2 else escape_tex(part) for index, part in enumerate(parts))
    return PROTECTED_PUNCTUATION.sub(r"\1", latex)


def _declare_variables(formulas: str) -> Iterator[str]:
    """Yield a note for each sort of which the text has variables. Fields and strings, as in `i.t`, are no variables."""
    words = set(re.findall(r"'[^']*'|\.?\w+", formulas))
    for sort, values in RANGES.items():
        letters = LETTERS[sort]
        numbered = sorted(word for word in words if re.fullmatch(rf"{letters[0]}\d+", word))
        names = [name for name in (*letters, *numbered) if name in words]
        if names:
            yield f"{', '.join(names)} {'ranges' if len(names) == 1 else 'range'} over {values}"


def _find_lemmas(induction: Induction) -> Iterator[Conjunct]:
    """Yield the lemmas that the theory of networks adds by itself. The invariant is inductive only with them."""
    theory = induction.theory
    if not isinstance(theory, NetworkConditions):
        return
    yield from (Conjunct(LEMMA, formula, text) for text, formula in theory.basic_invariants.items())
    for symbol, definition in theory.redundant_fields.items():
        variable, value = induction.vocabulary.variables.get(symbol), symbol(*symbol.axes)
        if variable and definition is not value:
            formula = smt.forall(symbol.axes, smt.implies(variable.present, smt.eq(value, definition)))
            yield Conjunct(LEMMA, formula, f"{variable.name} repeats what is known of its message")
