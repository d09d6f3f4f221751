"""Writes a verification condition about a model as SMT-LIB text that a person can read, for `precede prove --smt2`.

The formulas are those that Z3 gets (trusted/smt/script.py). There, functions are numbered and every subterm has a name.
Here, functions have the model's names, and short subterms stand in place:

    (let ((s0 (f0 f1))) (let ((s1 (<= s0 3))) s1))      becomes      (<= (state.V me) 3)
"""

import re
from collections import Counter
from collections.abc import Iterator, Sequence
from itertools import zip_longest

from .notation.text import IN_ASCII
from .notation.vocabulary import Vocabulary
from .trusted.smt.script import Script
from .trusted.smt.terms import Symbol, Term, and_, not_, open_binder, substitute, variable
from .trusted.theories.components import choose_letters

MAX_INLINE = 200
"""A longer subterm gets a name, so that repeating it cannot blow up a file."""


def render_terms(
    hypotheses: Sequence[Term],
    goal: Term,
    invariant: Sequence[Term],
    vocabulary: Vocabulary | None = None,
    titles: Sequence[str] = (),
) -> str:
    """Return the declarations and assertions of a condition about a model: Z3's formulas, in the model's names.

    `titles` describe the conjuncts of the `invariant`.
    """
    sections: list[tuple[str, Sequence[Term]]]
    sections = [(f"invariant: {title or ''}", [term]) for term, title in zip_longest(invariant, titles)]
    script, body = _ReadableScript(), list[str]()
    for title, terms in (*sections, ("axioms and step", hypotheses), ("negated goal", [not_(goal)])):
        body += [format_comment(title), *(f"(assert {script.render(term)})" for term in terms)]
    names = script.choose_names(vocabulary)
    # A comment matches as a whole, and so stays as it is.
    text = re.sub(r";.*|\bf\d+\b", lambda match: names.get(match[0], match[0]), "\n".join([*script.lines, *body]))
    return "\n".join([*(script.legend(names, vocabulary) if vocabulary else ()), text])


class _ReadableScript(Script):
    """An SMT-LIB script with nested terms, whose numbered names can be replaced by those of the model."""

    def render(self, term: Term, bound: Sequence[Term] = ()) -> str:
        """Render a term, with a `let` only for long subterms, and add the declarations it needs to `lines`."""
        texts: dict[Term, str] = {}
        lets: list[str] = []

        def visit(part: Term) -> str:
            is_quantifier = not bound and _is_plain_quantifier(part)
            if not part.args and not is_quantifier:
                return Script.render(self, part, bound)
            if part not in texts:
                if is_quantifier:
                    texts[part] = self._render_quantifier(part)
                elif part.op == "not" and part.args[0].op == "and":
                    *premises, last = part.args[0].args
                    texts[part] = f"(=> {visit(and_(*premises))} {visit(not_(last))})"
                else:
                    function = part.op if part.data is None else self._declare(part)
                    texts[part] = f"({function} {' '.join(map(visit, part.args))})"
                if len(texts[part]) > MAX_INLINE and part is not term:
                    lets.append(f"(let ((s{len(lets)} {texts[part]}))\n  ")
                    texts[part] = f"s{len(lets) - 1}"
            return texts[part]

        body = visit(term)
        return "".join(lets) + body + ")" * len(lets)

    def _render_quantifier(self, term: Term) -> str:
        """Write an outermost quantifier in place. Inner ones stay macros, as they may occur very often."""
        is_universal = term.op == "not"
        bound, body = open_binder(term.args[0] if is_universal else term)
        letters = choose_letters(tuple(x.sort for x in bound))
        named = {x: variable(f"?{letter}", x.sort) for x, letter in zip(bound, letters, strict=True)}
        text = self.render(substitute(not_(body) if is_universal else body, named), list(named.values()))
        declarations = " ".join(f"({x.data} {x.sort})" for x in named.values())
        return f"({'forall' if is_universal else 'exists'} ({declarations}) {text})"

    def choose_names(self, vocabulary: Vocabulary | None) -> dict[str, str]:
        """Return a distinct, legal name for each numbered one."""
        names, uses = {}, Counter[str]()
        for (op, sort, data), numbered in self._names.items():
            if isinstance(data, Symbol):
                wanted = vocabulary.name(data) if vocabulary else data.name
            elif op == "var":  # generated variables are numbered, as the bound ones are
                wanted = f"some{sort}" if data[-1].isdigit() else data
            else:
                wanted = f"{op}_term"
            name = re.sub(r"[^\w.]+", "_", wanted).rstrip("_").encode("ascii", "backslashreplace").decode()
            name = name.replace("\\", "%")
            uses[name] += 1
            names[numbered] = name if uses[name] == 1 else f"{name}!{uses[name]}"
        return names

    def legend(self, names: dict[str, str], vocabulary: Vocabulary) -> Iterator[str]:
        """Yield comments that relate each function to the notation of `--formulas`, and define that."""
        yield format_comment("i is the process `me` that takes the step; the packet m has message `number` of `sender`")
        symbols = {data: names[name] for (_, _, data), name in self._names.items() if isinstance(data, Symbol)}
        for symbol, name in symbols.items():
            letters = choose_letters(symbol.takes)
            text = vocabulary.apply(symbol, letters).translate(IN_ASCII)
            if text.partition("(")[0] != name:
                yield format_comment(f"({' '.join((name, *letters))}) is {text}")
        yield from (format_comment(f"{one.head}: {one.meaning}") for one in vocabulary.list_definitions(symbols))


def _is_plain_quantifier(term: Term) -> bool:
    """Return whether the term is a quantifier, or its negation, into which no compound term is substituted."""
    inner = term.args[0] if term.op == "not" else term
    return inner.op == "exists" and not any(argument.args for argument in inner.args)


def format_comment(text: str) -> str:
    """Return the text as an SMT-LIB comment of one line."""
    return "; " + " ".join(text.split())
