"""Formats symbolic values and SMT terms as TLA+ expressions, and lays them out in lines.

A process is represented by its number, and a value has the same structure as in Python.
"""

from __future__ import annotations

import re
from collections.abc import Container, Mapping, Sequence
from itertools import count
from typing import Any, NamedTuple

from precede.models import Message

from ...tlc.supplied import variable_name
from . import terms as f
from .algorithm import DEST, NUMBER, STATE
from .groups import MEMBER
from .queues import Choice
from .shapes import Cell, Entries, Fields, Fixed, Shape, cells, field_names, generic
from .terms import BOOL, INT, PROCESS, Binder, Term
from .texts import Text
from .tla_syntax import access, enclosed, joined, key_numbers, laid_out, plus, quoted, record, selectors
from .values import Branch, Many, Maybe, Outside, Row, Value

DOMAINS = {PROCESS: "Procs", INT: "Numbers", BOOL: "BOOLEAN", f.GROUP: "(SUBSET Procs)"}
LETTERS = {PROCESS: "kdqr", INT: "tuv", BOOL: "b", f.GROUP: "gh"}
INFIX = {"and": "/\\", "or": "\\/", "div": "\\div", "mod": "%"}
RULE = "-" * 79
Names = Mapping[Term, str]


class Verbatim(NamedTuple):
    """A value that is given as TLA+ text."""

    text: str


class Named:
    """The `kind` of a SymTuple that is formatted as a record with these fields."""

    def __init__(self, names: tuple[str, ...]) -> None:
        self._fields = names


def variables_of(state: Shape) -> dict[str, tuple[tuple[int, ...], str, Shape]]:
    """Return the TLA+ variables for a state, each with its indexes in the state, its path and its shape."""
    if isinstance(state, Fields) and state.kind is not Maybe and (names := field_names(state.kind)):
        parts = enumerate(state.named(STATE))
        return {variable_name(names[i]): ((i,), *x) for i, x in parts if not isinstance(x[1], Fixed)}
    return {"state": ((), STATE, state)}


def is_unchanged(shape: Shape, path: str, after: Sequence[Cell]) -> bool:
    """Return whether a step with these cells leaves a part of the state syntactically unchanged."""
    return set(cells(shape, generic(shape, path), path, lambda *_: None)) <= set(after)


class Writer:
    """Formats one definition. `roots` has each stored value's expression and shape by path, `free_names` the free
    variables' expressions, and `dests` the message's destinations. Bound names avoid the `reserved` ones."""

    def __init__(self, roots: Mapping[str, tuple[str, Shape]], given: Names, dests: str, taken: Container[str]) -> None:
        self.roots, self.given, self.dests, self.taken = roots, given, dests, taken
        self._helpers: dict[Term, tuple[str, str]] = {}
        self._sizes: dict[Term, int] = {}

    def definition(self, head: str, value: Value, choices: Sequence[Choice] = ()) -> str:
        """Format `head == value`. Long subterms, and the keys of queue heads, get names in a LET."""
        for number, (bound, _, branch) in enumerate(choices, 1):
            anything = Branch((), f.TRUE, Row(tuple, tuple(f.TRUE if x.sort == BOOL else f.ONE for x in bound)))
            name, keys = f"First_{number}", self._value(Many(tuple, (branch, anything)), self.given)
            self._helpers[bound[0]] = name, laid_out(f"{name} ==", enclosed("Head(", keys, ")"))
            self.given = {**self.given, **{x: f"{name}[{i}]" for i, x in enumerate(bound, 1)}}
        body = self._value(value, self.given)
        if self._helpers:
            lets = "\n".join(text for _, text in self._helpers.values())
            body = enclosed("LET ", lets, "\n") + enclosed("IN  ", body, "")
        return laid_out(f"{head} ==", body, by="    ")

    def _bind(self, bound: Sequence[Term], names: Names) -> dict[Term, str]:
        names = dict(names)
        for x in bound:
            options = (letter + str(i or "") for i in count() for letter in LETTERS[x.sort])
            names[x] = next(name for name in options if name not in self.taken and name not in names.values())
        return names

    def _value(self, value: Value, names: Names) -> str:
        if isinstance(value, Term):
            return self._term(value, names)
        if value is None or isinstance(value, str):
            return quoted(value)
        if isinstance(value, Text):
            tests = (
                f"IF {self._term(x, names)} THEN {quoted(w)} ELSE"
                for w, x in zip(value.words, value.tests, strict=False)
            )
            return enclosed("(", laid_out(*tests, quoted(value.words[-1])), ")")
        if isinstance(value, Verbatim):
            return value.text
        if isinstance(value, Row):
            parts, msg = [self._value(item, names) for item in value.items], self.dests.removesuffix(".dests")
            is_given = parts[1:] == [f"{msg}.number", self.dests] and parts[0] == (
                "i" if msg == "msg" else f"{msg}.sender"
            )
            return msg if value.kind is Message and is_given else record(value.kind, parts)
        if isinstance(value, Maybe):
            return laid_out(
                f"(IF {self._term(value.test, names)}", f"THEN {self._value(value.value, names)}", 'ELSE "none")'
            )
        if not isinstance(value, Many):
            raise Outside("a value has no fixed type")
        if value.ascending:  # TLC chooses numbers, and tuples of them, in Python's order
            if not all(_is_plain(branch.item) for branch in value.branches):
                raise Outside("TLC sorts records and sets in another order than Python", "keep them in a frozenset")
            return enclosed("Listed(", self._value(Many(set, value.branches), names), ")")
        if not value.vector and value.kind is tuple:
            return joined(" \\o", [self._sequence(branch.opened(), names) for branch in value.branches]) or "<<>>"
        if not value.vector:
            return joined(" \\cup", [self._set(branch.opened(), names) for branch in value.branches]) or "{}"
        (p,), _, item, _ = value.branches[0].opened()
        names = self._bind([p], names)
        body = self._value(item, names)
        whole = re.fullmatch(rf"([\w.\[\]]+)\[{names[p]}\]", body)
        if whole and f"[{names[p]}]" not in whole[1]:
            return whole[1]
        return laid_out(f"[{names[p]} \\in Procs |->", body, tail="]")

    def _sequence(self, branch: Branch, names: Names) -> str:
        if not branch.bound:
            one = enclosed("<<", self._value(branch.item, names), ">>")
            return (
                one
                if branch.test is f.TRUE
                else laid_out(f"(IF {self._term(branch.test, names)}", f"THEN {one}", "ELSE <<>>)")
            )
        if branch.ahead is None:
            return enclosed("Listed(", self._set(branch, names), ")")
        queue, shape = self._queue(branch.ahead)
        names = {**names, **dict(zip(branch.bound, key_numbers(shape.item, "item_"), strict=True))}
        has = f.Symbol(branch.ahead.name.removesuffix(".ahead"), tuple(x.sort for x in branch.bound), BOOL)(
            *branch.bound
        )
        if tests := [part for part in f.conjuncts(branch.test) if part is not has]:
            queue = laid_out(f"SelectSeq({queue}, LAMBDA item_ :", self._term(f.and_(*tests), names), tail=")")
        stored = generic(shape, has.data.name).branches[0]
        item = self._value(branch.item, names)
        if item == self._value(
            stored.item, {**names, **{x: names[y] for x, y in zip(stored.bound, branch.bound, strict=True)}}
        ):
            return queue
        return laid_out(f"Each({queue}, LAMBDA item_ :", item, tail=")")

    def _queue(self, ahead: f.Symbol) -> tuple[str, Any]:
        """Return the expression and the shape of the collection to which a function belongs."""
        path = next(path for path in self.roots if f"{ahead.name}.".startswith(f"{path}."))
        text, shape = self.roots[path]
        while isinstance(shape, Fields):
            parts = zip(shape.named(path), selectors(shape), strict=True)
            path, shape, text = next((p, s, text + x) for (p, s), x in parts if f"{ahead.name}.".startswith(f"{p}."))
        return text, shape

    def _set(self, branch: Branch, names: Names) -> str:
        bound, names = branch.bound, self._bind(branch.bound, names)
        test, item = self._term(branch.test, names), self._value(branch.item, names)
        if not bound:
            one = enclosed("{", item, "}")
            return one if branch.test is f.TRUE else laid_out(f"(IF {test}", f"THEN {one}", "ELSE {})")
        pattern = names[bound[0]] if len(bound) == 1 else f"<<{', '.join(names[x] for x in bound)}>>"
        chosen = " \\X ".join(DOMAINS[x.sort] for x in bound)
        whole = re.fullmatch(rf"{pattern} \\in ([\w.]+(\[(i|packet.to)\])?)", test)
        if whole and len(bound) == 1:
            chosen = whole[1]
        elif branch.test is not f.TRUE:
            chosen = laid_out(f"{{{pattern} \\in {chosen} :", test, tail="}")
        return chosen if item == pattern else laid_out(enclosed("{", item, " :"), f"{pattern} \\in {chosen}", tail="}")

    def _size(self, term: Term) -> int:
        """Estimate the number of operators in the text, where a long subterm counts as its name."""
        if term not in self._sizes:
            parts = [term.data.body] if isinstance(term.data, Binder) else term.args
            self._sizes[term] = bool(parts) + sum(1 if self._is_long(p) else self._size(p) for p in parts)
        return self._sizes[term]

    def _is_long(self, term: Term) -> bool:
        return self._size(term) > 16

    def _operand(self, term: Term, names: Names, of_junction: bool = False) -> str:
        if self._is_long(term):
            return self._named(term, names)
        text = self._term(term, names)
        loose = term.op in ("and", "or") or text.startswith(("\\", "IF"))
        atom = term.op in ("var", "max", "min", "greatest") or not re.search(r"[\s-]", text)
        return enclosed("(", text, ")") if loose or not (atom or of_junction) else text

    def _named(self, term: Term, names: Names) -> str:
        params = {x: f.variable(f"p{i}", x.sort) for i, x in enumerate(x for x in term.free if x not in self.given)}
        general = f.substitute(term, params)
        if general not in self._helpers:
            inner = self._bind(list(params.values()), self.given)
            body = self._term(general, inner)
            name = f"{'Test' if term.sort == BOOL else 'Value'}_{len(self._helpers) + 1}"
            head = f"{name}({', '.join(inner[x] for x in params.values())})".removesuffix("()")
            self._helpers[general] = name, laid_out(f"{head} ==", body)
        return f"{self._helpers[general][0]}({', '.join(names[x] for x in params)})".removesuffix("()")

    def _term(self, term: Term, names: Names) -> str:
        op, args = term.op, term.args
        if op in ("const", "var"):
            return names[term] if op == "var" else str(term.data).upper()
        if op == "not" and args[0].op in ("=", "<="):
            return joined(" #" if args[0].op == "=" else " >", [self._operand(x, names) for x in args[0].args])
        if isinstance(term.data, Binder) or (op == "not" and args[0].op == "exists"):
            return self._quantifier(term, names)
        parts = [self._operand(x, names, op in ("and", "or", "ite", "max", "min")) for x in args]
        if op == "apply":
            return self._read(term, parts)
        if op == "ite":
            test, yes, no = (enclosed(f"{w} ", x, "") for w, x in zip(("IF", "THEN", "ELSE"), parts, strict=True))
            return laid_out(test, yes, no, by="")
        if op in ("max", "min"):
            return enclosed(f"{op.title()}(", joined(",", parts), ")")
        if op == "+" and args[1].op == "const":
            return plus(parts[0], args[1].data)[1:-1]
        return enclosed("~", parts[0], "") if op == "not" else joined(f" {INFIX.get(op, op)}", parts)

    def _quantifier(self, term: Term, names: Names) -> str:
        if term.op == "greatest":
            numbers = Many(set, tuple(Branch(*case) for case in f.contenders(term)))
            return enclosed("Greatest(", self._value(numbers, names), ")")
        bound, body = f.opened(term.args[0] if term.op == "not" else term)
        if term.op == "group":
            return self._set(Branch(bound, body, bound[0]), names)
        if term.op == "sum":
            return enclosed("Sum(", self._set(Branch(bound, f.TRUE, Row(tuple, (body, *bound))), names), ")")
        if body.op == "apply" and body.args == bound and body.data.name in self.roots:
            text, shape = self.roots[body.data.name]
            if isinstance(shape, Entries):
                return f"{text} {'=' if term.op == 'not' else '#'} {'<<>>' if shape.kind in (tuple, sorted) else '{}'}"
        names = self._bind(bound, names)
        ranges = ", ".join(f"{names[x]} \\in {DOMAINS[x.sort]}" for x in bound)
        if term.op == "exists":
            return laid_out(f"\\E {ranges} :", self._term(body, names))
        *given, last = f.conjuncts(body)
        sides = [*([f.and_(*given)] if given else []), f.not_(last)]
        return laid_out(f"\\A {ranges} :", joined(" =>", [self._operand(x, names, True) for x in sides]))

    def _read(self, term: Term, args: list[str]) -> str:
        if term is f.FIRST or term.data == f.NUMBERED:
            return f"Numbered({args[0]})" if args else "1"
        if term is f.COUNT or term.data == f.RANK:
            return args[0] if args else "Cardinality(Procs)"
        if term.data == MEMBER:
            return f"{args[1]} \\in {args[0]}"
        if term.data == DEST:
            return f"{args[2]} \\in {self.dests}" if term.args[1] is NUMBER else f"GoesTo({', '.join(args)})"
        path = next(path for path in self.roots if f"{term.data.name}.".startswith(f"{path}."))
        return access(term, iter(args), path, *self.roots[path])


def _is_plain(value: Value) -> bool:
    if isinstance(value, Many):
        return value.vector and _is_plain(value.branches[0].item)
    return isinstance(value, Term) or (
        isinstance(value, Row) and value.kind is tuple and all(map(_is_plain, value.items))
    )
