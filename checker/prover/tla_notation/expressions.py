r"""Formats a symbolic Python value, such as the state after a step, as a TLA+ definition.

    (k, t), Entry(k, t)              <<k, t>>, [sender |-> k, number |-> t]
    a vector of V(p) + 1             [k \in Procs |-> V[k] + 1]
    {p for p in S if p != me}        {k \in Procs : k \in S /\ k # i}
    [f(x) for x in queue if p(x)]    Each(SelectSeq(queue, p), f)

A dict is the set of its pairs, and None is the string "none". Each(s, f), which maps a sequence, and Listed(S), a
sequence of the items of a set, are TLA+ operators of our own. The base class, in terms.py, formats the numbers and
formulas inside a value. `i` is the process that takes the step. A collection consists of branches, each a
comprehension `item for bound if test`; `symexec.values` defines the other classes. `lay_out` breaks long lines.
"""

import re

from precede.models import Message
from ..trusted.smt import terms as smt
from ..trusted.smt.terms import BOOL, Term
from ..trusted.symexec import values as sym
from ..trusted.symexec.encoding.shapes import arbitrary_value
from ..trusted.symexec.errors import Unsupported
from ..trusted.symexec.operations.dicts import default_value, is_defaultdict
from ..trusted.symexec.values import LOGGER, SEQUENCES, Branch, Maybe, SymCollection, SymString, SymTuple, Value
from .layout import enclose, format_record, join_with, lay_out, quote
from .stored_values import find_queue, key_expressions
from .terms import DOMAINS, Names, TermWriter

_ACCESS = re.compile(r"[\w.\[\]]+")
"""A name with fields and indexes, such as `M[i][d]`."""
_STORED_SET = re.compile(r"[\w.]+(\[(i|packet.to)\])?")
"""A set of the running process or of its packet, such as `seen[i]` or `msg.dests`."""


class DefinitionWriter(TermWriter):
    """Formats one definition. The argument `names` has the text of every variable in scope."""

    def format_definition(self, head: str, value: Value) -> str:
        """Format `head == value`. Long subterms get names in a LET."""
        body = self._format_value(value, self.free_names)
        if self._lets:
            lets = "\n".join(let.definition for let in self._lets.values())
            body = enclose("LET ", lets, "\n") + enclose("IN  ", body, "")
        return lay_out(f"{head} ==", body, by="    ")

    def _format_value(self, value: Value, names: Names) -> str:
        """Format any symbolic Python value. None becomes the string "none"."""
        match value:
            case Term():
                return self._format_term(value, names)
            case None | str():
                return quote(value)
            case SymString():
                cases = zip(value.words, value.tests, strict=False)
                tests = (f"IF {self._format_term(test, names)} THEN {quote(word)} ELSE" for word, test in cases)
                return enclose("(", lay_out(*tests, quote(value.words[-1])), ")")
            case Maybe():
                test = self._format_term(value.test, names)
                return _format_if(test, self._format_value(value.value, names), quote(None))
            case SymTuple():
                return self._format_struct(value, names)
            case SymCollection():
                return self._format_collection(_drop_defaults(value) if is_defaultdict(value) else value, names)
        if value is LOGGER:  # a logger that the model has stored
            return quote("logger")
        raise Unsupported("a value has no fixed type")

    def _format_struct(self, struct: SymTuple, names: Names) -> str:
        """Format a tuple or a struct. The message of this step is written as its name, and not field by field."""
        fields = [self._format_value(item, names) for item in struct.items]
        message = self.dests.removesuffix(".dests")
        sender = "i" if message == "msg" else f"{message}.sender"  # "msg" is the message that i sends
        if struct.kind is Message and fields == [sender, f"{message}.number", self.dests]:
            return message
        return format_record(struct.kind, fields)

    def _format_collection(self, value: SymCollection, names: Names) -> str:
        """Format a collection as a sequence, as a set, or for a vector as a function of processes.

        `freshen` gives a branch new variables, so that they cannot be mistaken for any in `names`.
        """
        if value.ascending:  # TLC chooses numbers, and tuples of them, in Python's order
            if not all(_sorts_as_in_python(branch.item) for branch in value.branches):
                raise Unsupported("TLC sorts records and sets in another order than Python", "keep them in a frozenset")
            return enclose("Listed(", self._format_union(value.branches, names), ")")
        if value.padded:
            first, rest = (self._format_value(part, names) for part in sym.unpad(value))
            return join_with(" \\o", [enclose("<<", first, ">>"), rest])
        if value.vector:
            (branch,) = value.branches
            return self._format_vector(branch.freshen(), names)
        if value.kind in SEQUENCES:
            sequences = [self._format_sequence(branch.freshen(), names) for branch in value.branches]
            return join_with(" \\o", sequences) or "<<>>"
        return self._format_union(value.branches, names)

    def _format_vector(self, branch: Branch, names: Names) -> str:
        """Format the only branch of a vector, `item for p`, as a function of processes."""
        (p,) = branch.bound
        names = self._name_variables([p], names)
        body, index = self._format_value(branch.item, names), f"[{names[p]}]"
        vector = body.removesuffix(index)
        if body.endswith(index) and _ACCESS.fullmatch(vector) and index not in vector:
            return vector  # [k \in Procs |-> V[k]] is just V
        return lay_out(f"[{names[p]} \\in Procs |->", body, tail="]")

    def _format_sequence(self, branch: Branch, names: Names) -> str:
        """Format a branch as a sequence: at most one item, items in no known order, or items from a stored queue."""
        if not branch.bound:
            singleton = enclose("<<", self._format_value(branch.item, names), ">>")
            if branch.test is smt.TRUE:
                return singleton
            return _format_if(self._format_term(branch.test, names), singleton, "<<>>")
        if branch.ahead is None:
            return enclose("Listed(", self._format_set(branch, names), ")")
        return self._format_queue_items(branch, names)

    def _format_queue_items(self, branch: Branch, names: Names) -> str:
        """Format a branch over a stored queue Q."""
        assert isinstance(branch.ahead, smt.Symbol)  # only packets that carry earlier messages have other orders
        queue, shape = find_queue(self.roots, branch.ahead)
        # The branch's variables are the key of an entry, which the LAMBDAs call item_.
        names = {**names, **dict(zip(branch.bound, key_expressions(shape.item, "item_"), strict=True))}
        # Filter by the test, except for its part "the entry is in the queue".
        sorts = tuple(x.sort for x in branch.bound)
        in_queue = smt.Symbol(branch.ahead.name.removesuffix(".ahead"), sorts, BOOL)(*branch.bound)
        tests = [part for part in smt.conjuncts(branch.test) if part is not in_queue]
        if tests:
            queue = lay_out(f"SelectSeq({queue}, LAMBDA item_ :", self._format_term(smt.and_(*tests), names), tail=")")
        # Map to the item, unless that has the same text as the stored entry itself.
        stored = arbitrary_value(shape, in_queue.data.name).branches[0]
        item = self._format_value(branch.item, names)
        renamed = {x: names[y] for x, y in zip(stored.bound, branch.bound, strict=True)}
        if item == self._format_value(stored.item, {**names, **renamed}):
            return queue
        return lay_out(f"Each({queue}, LAMBDA item_ :", item, tail=")")

    def _format_set(self, branch: Branch, names: Names) -> str:
        """Format a branch as a set, in general as {item : k \\in {k \\in Procs : test}}, and shorter if possible."""
        bound, names = branch.bound, self._name_variables(branch.bound, names)
        test = self._format_term(branch.test, names)
        item = self._format_value(branch.item, names)
        if not bound:
            singleton = enclose("{", item, "}")
            return singleton if branch.test is smt.TRUE else _format_if(test, singleton, "{}")
        variables = names[bound[0]] if len(bound) == 1 else f"<<{', '.join(names[x] for x in bound)}>>"
        domain = " \\X ".join(DOMAINS[x.sort] for x in bound)
        member, _, container = test.partition(" \\in ")
        if len(bound) == 1 and member == variables and _STORED_SET.fullmatch(container):
            domain = container  # {k \in Procs : k \in S} is just S
        elif branch.test is not smt.TRUE:
            domain = lay_out(f"{{{variables} \\in {domain} :", test, tail="}")
        generator = f"{variables} \\in {domain}"
        return domain if item == variables else lay_out(enclose("{", item, " :"), generator, tail="}")


def _format_if(test: str, yes: str, no: str) -> str:
    return lay_out(f"(IF {test}", f"THEN {yes}", f"ELSE {no})")


def _drop_defaults(mapping: SymCollection) -> SymCollection:
    """Return a defaultdict without the entries that merely reading it could have added.

    The Python states with which TLC's states are compared lose them too (`map_value` in state_mappings.py).
    """
    assert mapping.default
    default = default_value(mapping.default)

    def differs(entry: Value) -> Term:
        """Return the formula "the value is not the default". For a nested dict that means "not empty"."""
        value = sym.value_of(entry)
        if isinstance(value, SymCollection) and value.default:
            return sym.to_bool(_drop_defaults(value) if is_defaultdict(value) else value)
        return smt.not_(sym.equal(value, default))

    return SymCollection(dict, sym.filter_branches(mapping, differs))


def _sorts_as_in_python(value: Value) -> bool:
    """Return whether the value consists only of scalars, plain tuples and vectors."""
    if isinstance(value, SymCollection):
        return value.vector and _sorts_as_in_python(value.branches[0].item)
    is_tuple = isinstance(value, SymTuple) and value.kind is tuple
    return isinstance(value, Term) or (is_tuple and all(map(_sorts_as_in_python, value.items)))
