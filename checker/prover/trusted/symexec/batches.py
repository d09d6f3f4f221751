"""Translates a model whose packets carry a list of earlier messages, which `receive` delivers in that order.

Causal order then rests on the order of lists, and of dicts. The ordinary interpreter forgets it in three places:

- A dict has no order there. Here, one that holds Messages keeps the order of insertion, as a queue does.
- `sorted` with a key gives no order there. Here it does for messages, if no two of them have the same key.
- A `for` loop may not read a list to which it appends. Here it may, if no iteration depends on what the others add:

      for m in packet.control:
          if m not in past:      # the other iterations add other messages, so this test could be made before the loop
              past.append(m)

  The body is executed for an arbitrary item, from the values before the loop, and its additions are recorded. It is
  then executed again, with the additions of all earlier items in place. If Z3 shows that it adds the same, then by
  induction every iteration does, and the loop appends all these additions in the order of its items.

Any other loop is left to the ordinary interpreter. A *slot* holds the contents of a mutable object (see `heap`).
"""

from __future__ import annotations

import ast
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Any

from precede.models import Message, Model, Packet, Step
from ..smt import terms as smt
from ..smt.solver import is_valid
from ..smt.terms import Term
from . import scopes
from . import values as sym
from .algorithm import CONTROL, ME, NUMBER, SENDER, STATE, symbolic_message
from .exceptions import Raised
from .heap import LOST, Sharing, find_sites, map_parts
from .item_order import leaves
from .protocol import FROM, Handler, MethodInterpreter, SymbolicProtocol
from .statements import FALLS_THROUGH, Flow
from .values import Branch, SymCollection, SymTuple, Unsupported, Value

KEYED_BY_ID = "a dict has each message under its own (sender, number)"
NO_TIES = "no two messages have the same key of sorting"
CONSTANTS = (smt.RANK, smt.DEST, smt.PROCESS_COUNT.data)
Additions = dict[str, list[Branch]]
"""For each variable or slot, the items that an iteration adds to it."""


@dataclass(frozen=True)
class KeyOrder:
    """The `ahead` predicate of items that are sorted by the tuple `numbers`, which are terms over `bound`."""

    bound: tuple[Term, ...]
    numbers: tuple[Term, ...]

    def key_at(self, values: Sequence[Term]) -> list[Term]:
        """Return the key of the item with these values of its variables."""
        return [smt.substitute(number, dict(zip(self.bound, values, strict=True))) for number in self.numbers]

    def __call__(self, *values: Term) -> Term:
        """Return the formula "the item of the first half of the values comes before that of the second half"."""
        first, second = self.key_at(values[: len(self.bound)]), self.key_at(values[len(self.bound) :])
        is_less = smt.FALSE
        for a, b in reversed(list(zip(first, second, strict=True))):
            is_less = smt.or_(smt.lt(a, b), _has_smaller_summands(a, b), smt.and_(smt.eq(a, b), is_less))
        return is_less


def _has_smaller_summands(a: Term, b: Term) -> Term:
    """Return a formula that implies a < b for sums, as a proper subset has a smaller `len`. Z3 needs this hint."""
    if a.op != "sum" or a.data != b.data:
        return smt.FALSE
    (bound, small), (others, large) = smt.open_binder(a), smt.open_binder(b)
    large = smt.substitute(large, dict(zip(others, bound, strict=True)))
    return smt.and_(smt.forall(bound, smt.le(small, large)), smt.exists(bound, smt.lt(small, large)))


def _is_fixed_in_call(term: Term, variables: set[Term]) -> bool:
    """Return whether a term depends only on these variables and on the arguments, which no substitution changes."""
    return term.free.keys() <= variables and all(s.role in (STATE, CONTROL) or s in CONSTANTS for s in term.symbols)


class _NotIndependent(Exception):
    """A loop does more than add items that are independent of each other."""


@dataclass
class _Recording:
    """What one iteration adds to the objects and the variables that are older than it."""

    scope: scopes.Scope
    names: set[str]  # the variables that hold a tuple or a frozenset before the loop, and that its body assigns
    first_site: int
    outer_path: Term
    bound: tuple[Term, ...]
    additions: Additions = field(default_factory=dict)
    writers: dict[str, Callable[[Value], None]] = field(default_factory=dict)
    """For each variable or slot, a function that gives it a new value."""


class BatchInterpreter(MethodInterpreter):
    """The interpreter for a model with `Traffic.batches`."""

    _recording: _Recording | None = None

    # Messages in dicts

    def track_input(self, name: str, value: Value, sharing: Sharing) -> Value:
        """Track an argument, in whose dicts the key (sender, number) determines its Message."""
        return super().track_input(name, _with_keyed_messages(value) if name in (STATE, CONTROL) else value, sharing)

    def handlers(
        self, model: Model, handler: Handler, protocol: SymbolicProtocol
    ) -> list[tuple[Handler, MethodInterpreter]]:
        """Translate a method, and require of each state and packet that it makes what `track_input` assumes."""
        found = super().handlers(model, handler, protocol)
        for move in handler.moves:
            packets = (one for one in sym.branches(move.packets) if sym.is_a(one.item, Packet))
            for test, value in [(smt.TRUE, move.state), *((x.test, sym.field_of(x.item, "control")) for x in packets)]:
                for entry in _entries_keyed_by_id(value):
                    is_own = sym.equal(sym.value_of(entry.item), _message_named(sym.key_of(entry.item)))
                    self.require(smt.implies(smt.and_(move.guard, test, entry.test), is_own), KEYED_BY_ID)
        return found

    def execute(self, node: ast.stmt) -> Flow:
        """Execute one statement. The lists in a method's Step become tuples, so that they merge with an empty one."""
        flow = super().execute(node)
        if not isinstance(node, ast.Return) or len(self._calls) > 1:
            return flow
        return flow._replace(exits=[one._replace(value=_with_tuples(one.value)) for one in flow.exits])

    def with_item(self, value: Value, index: Value, item: Value) -> Value:
        """Evaluate `value[index] = item`. In a dict of messages, an old key keeps its place and a new one goes last."""
        changed, entry = super().with_item(value, index, item), sym.tuple_of(index, item)
        if not _is_ordered_dict(value) or not _has_message(entry) or find_sites(entry):
            return changed
        replaced = sym.filter_branches(value, lambda old: sym.equal(sym.key_of(old), index))
        differs = (smt.and_(old.test, smt.not_(sym.equal(sym.value_of(old.item), item))) for old in replaced)
        if not is_valid(smt.not_(smt.and_(self.path, smt.or_(*differs)))):
            return changed  # a value may be overwritten, and the order is given up
        new = Branch((), smt.not_(sym.contains(value, index)), entry)
        return SymCollection(dict, (*value.branches, new), ordered=True)

    def members(self, value: Value) -> Value:
        """Return the result of iterating; for a dict of messages, its keys in their order."""
        found = super().members(value)
        return replace(found, ordered=True) if _is_ordered_dict(value) else found

    def call_method(self, value: Value, name: str, args: list[Value], keywords: dict[str, Value]) -> Value:
        """Evaluate a method. The values and the items of a dict of messages are in its order."""
        if name in ("values", "items") and not args and not keywords and _is_ordered_dict(value):
            entries = self.map_items(value, sym.value_of) if name == "values" else value
            return self.view_of(value, SymCollection(object, entries.branches, ordered=True))
        return super().call_method(value, name, args, keywords)

    def _sorted(self, iterable: Value, /, *, key: Value = None, reverse: Value = smt.FALSE) -> SymCollection:
        """Evaluate `sorted`. Messages that are sorted by a key of numbers form a queue."""
        items = self.iterate(iterable)
        found = super()._sorted(items, key=key, reverse=reverse)
        is_plain = key is not None and reverse is smt.FALSE and isinstance(items, SymCollection)
        if not is_plain or len(items.branches) != 1 or not _has_message(items.branches[0].item):
            return found
        (branch,), (keyed,) = items.branches, sym.branches(self.sort_keys(items, key))
        numbers = tuple(leaves(sym.substitute(keyed.item, dict(zip(keyed.bound, branch.bound, strict=True)))))
        variables = {*branch.bound, ME, SENDER, NUMBER, FROM}
        if not all(isinstance(x, Term) and x.sort == smt.INT and _is_fixed_in_call(x, variables) for x in numbers):
            return found
        order, twin = KeyOrder(branch.bound, numbers), branch.freshen()
        ties = smt.and_(branch.test, twin.test, smt.all_equal(order.key_at(twin.bound), numbers))
        self.require(smt.implies(ties, smt.all_equal(branch.bound, twin.bound)), NO_TIES)
        return SymCollection(list, (branch._replace(ahead=order),), ordered=True)

    # Loops that append

    def _execute_for(self, node: ast.For, items: Value, source: Any) -> Flow:
        """Execute a loop over a list of messages by its additions, if that is possible."""
        has_exit = any(isinstance(n, ast.Break | ast.Return) for n in scopes.walk_scope(node.body))
        is_queue = isinstance(items, SymCollection) and items.ordered
        if is_queue and not (has_exit or self._recording or self.depth or self.loop_variables):
            variables, obligations, writes = dict(self.scope.variables), len(self.obligations), len(self.heap.writes)
            try:
                for branch in sym.branches(items):
                    self._append_for_all(node, branch)
                if not self._disturbs(node, source, {one.slot for one in self.heap.writes[writes:]}):
                    return FALLS_THROUGH
            except (_NotIndependent, Unsupported):
                pass
            self.scope.variables = variables
            del self.obligations[obligations:], self.heap.writes[writes:]
        before = self._copy_additions()
        flow = super()._execute_for(node, items, source)
        if not isinstance(items, SymTuple) and self._copy_additions() != before:
            raise _NotIndependent  # an inner loop is summarised by trial executions, whose additions are not real
        return flow

    def _find_raised(self, statement: ast.stmt, handlers: list[ast.ExceptHandler]) -> list[Raised]:
        """Make the trial execution of a statement in a `try`, and undo what it has recorded."""
        before = self._copy_additions()
        found = super()._find_raised(statement, handlers)
        if self._recording:
            self._recording.additions = before
        return found

    def _copy_additions(self) -> Additions:
        """Return what the iteration that is being recorded has added so far."""
        return {name: list(added) for name, added in self._recording.additions.items()} if self._recording else {}

    def _append_for_all(self, node: ast.For, branch: Branch) -> None:
        """Execute the iterations for one branch of the items: a single item, or a part of a queue."""
        obligations = len(self.obligations)
        first = self._record_iteration(node, branch, lambda: None)
        if branch.bound:
            del self.obligations[obligations:]  # those of the second execution cover every iteration
            names = {x: smt.fresh(x.sort) for x in branch.bound}
            twin = Branch(tuple(names.values()), smt.TRUE, None, branch.ahead)
            is_earlier = smt.and_(twin.is_ahead_of(branch), smt.not_(smt.all_equal(twin.bound, branch.bound)))

            def of_earlier_item(added: Branch) -> Branch:
                test = smt.and_(smt.substitute(added.test, names), is_earlier)
                return Branch(twin.bound, test, sym.substitute(added.item, names), branch.ahead)

            second = self._record_iteration(node, branch, partial(self._add, first, of_earlier_item))
            if not branch.ahead or not self._are_same(first.additions, second.additions):
                raise _NotIndependent
        self._add(first, lambda added: Branch(branch.bound, added.test, added.item, branch.ahead).freshen())
        self.scope.variables |= {n: self.order_error(n) for n in self.rebound_names(node) if n not in first.names}

    def _add(self, recording: _Recording, for_items: Callable[[Branch], Branch]) -> None:
        """Give each variable and slot the additions of an iteration, which `for_items` extends to many items."""
        for name, added in recording.additions.items():
            old = self.read(name)
            is_ordered = old.kind not in sym.SETS and (sym.is_ordered(old) or _is_ordered_dict(old))
            if old.kind not in sym.SETS and (len(added) > 1 or not is_ordered):
                raise _NotIndependent
            branches = (*sym.branches(old), *map(for_items, added))
            recording.writers[name](SymCollection(old.kind, branches, ordered=is_ordered))

    def _record_iteration(self, node: ast.For, branch: Branch, prepare: Callable[[], None]) -> _Recording:
        """Call `prepare`, execute the body for the branch's item, and undo both. Return what the body has added."""
        scope, heap = self.scope, self.heap
        original, writes, rebound = dict(scope.variables), len(heap.writes), self.rebound_names(node)
        targets = scopes.assigned_names([node.target])
        names = {n for n in rebound if n not in targets and sym.is_a(original.get(n), tuple, frozenset)}
        prepare()
        scope.variables |= {n: self.order_error(n) for n in rebound if n not in names}
        before = dict(scope.variables)
        self._recording = recording = _Recording(scope, names, heap.count, self.path, branch.bound)
        try:
            with self.assuming(branch.test, branch.bound):
                self._execute_iteration(node, branch.item)
        finally:
            self._recording = None
        # Nothing else may have changed, but for other names of a changed object, which the real change loses again.
        lost = {one.slot for one in heap.writes[writes:] if one.how == LOST}
        changed = {name for name, value in before.items() if scope.variables.get(name) is not value}
        if changed - recording.additions.keys() - lost - (set(rebound) - names):
            raise _NotIndependent
        scope.variables = original
        del heap.writes[writes:]
        return recording

    def bind(self, name: str, value: Value) -> None:
        """Give a variable a value, and record that if it belongs to a loop that is being recorded."""
        if (recording := self._recording) and self.scope is recording.scope and name in recording.names:
            self._record(recording, name, value, partial(self.bind, name))
        super().bind(name, value)

    def _write(self, target: Value, part: int, value: Value, how: str) -> None:
        """Change an object, and record that if it is older than an iteration that is being recorded."""
        recording, origins = self._recording, sym.origins_of(target)
        if recording and any(one.site and one.site.serial < recording.first_site for one in origins):
            (test, site, indexes), *others = origins
            if others or test is not smt.TRUE or indexes != () or part >= len(site.initial):
                raise _NotIndependent
            self._record(recording, [*site.initial][part], value, lambda new: self._write(target, part, new, how))
        super()._write(target, part, value, how)

    def _record(self, recording: _Recording, name: str, new: Value, writer: Callable[[Value], None]) -> None:
        """Record what `new` has more than the variable or slot `name`. Raises _NotIndependent for another change."""
        old, outer = self.read(name), smt.conjuncts(recording.outer_path)
        is_plain = sym.is_a(old, tuple, list, dict, *sym.SETS) and sym.is_a(new, old.kind)
        if not is_plain or getattr(old, "default", None) or find_sites(new) or self.loop_variables != recording.bound:
            raise _NotIndependent
        before, after = list(sym.branches(old)), list(sym.branches(new))
        kept, added = after[: len(before)], after[len(before) :]
        keeps_order = old.kind in sym.SETS or sym.is_ordered(new)
        if list(map(_canonical, kept)) != list(map(_canonical, before)) or not keeps_order:
            raise _NotIndependent
        if any(one.bound for one in added):
            raise _NotIndependent
        path = smt.and_(*(part for part in smt.conjuncts(self.path) if part not in outer))
        recording.additions.setdefault(name, []).extend(one._replace(test=smt.and_(path, one.test)) for one in added)
        recording.writers[name] = writer

    def _are_same(self, first: Additions, second: Additions) -> bool:
        """Return whether two executions of an iteration provably add the same items."""
        if {name: len(added) for name, added in first.items()} != {name: len(added) for name, added in second.items()}:
            return False
        pairs = (pair for name in first for pair in zip(first[name], second[name], strict=True))
        same = (smt.and_(smt.eq(a.test, b.test), smt.implies(a.test, sym.equal(a.item, b.item))) for a, b in pairs)
        return is_valid(smt.implies(self.path, smt.and_(*same)))


def _with_tuples(step: Value) -> Value:
    """Return a Step with tuples for its lists of packets and of deliveries, and any other value as it is."""
    if not sym.is_a(step, Step):
        return step
    state, *effects = step.items
    return SymTuple(Step, (state, *(replace(x, kind=tuple) if sym.is_a(x, list) else x for x in effects)))


def _canonical(branch: Branch) -> Branch:
    """Return the branch with standard names for its variables."""
    names = {x: smt.variable(f"item{i}", x.sort) for i, x in enumerate(branch.bound)}
    item = sym.substitute(branch.item, names)
    return Branch(tuple(names.values()), smt.substitute(branch.test, names), item, branch.ahead)


def _is_ordered_dict(value: Value) -> bool:
    """Return whether the value is a plain dict whose order is known, as that of an empty one is."""
    is_dict = isinstance(value, SymCollection) and value.kind is dict and not value.default
    return is_dict and (value.ordered or not value.branches)


def _has_message(value: Value) -> bool:
    return sym.is_a(value, Message) or (isinstance(value, SymTuple) and any(map(_has_message, value.items)))


def _message_named(key: Value) -> Value:
    """Return the Message that a key (sender, number) identifies, or None for any other key."""
    match key:
        case SymTuple(items=(Term() as sender, Term() as number)) if sender.data == smt.RANK and number.sort == smt.INT:
            return symbolic_message(smt.process_of(sender), number)
    return None


def _is_keyed_by_id(entry: Branch) -> bool:
    return sym.is_a(sym.value_of(entry.item), Message) and _message_named(sym.key_of(entry.item)) is not None


def _entries_keyed_by_id(value: Value) -> Iterator[Branch]:
    """Yield the entries `(sender, number): message` of a dict, or of the dicts among the fields of a record."""
    if isinstance(value, SymCollection) and value.kind is dict:
        yield from filter(_is_keyed_by_id, sym.branches(value))
    for part in value.items if isinstance(value, SymTuple) else ():
        yield from _entries_keyed_by_id(part)


def _with_keyed_messages(value: Value) -> Value:
    """Return the value in which each of these entries has the Message that its key identifies."""
    if isinstance(value, SymTuple):
        return map_parts(value, lambda part, *_: _with_keyed_messages(part))
    if not (isinstance(value, SymCollection) and value.kind is dict):
        return value

    def with_message(entry: Value, _: str, branch: Branch | None) -> Value:
        key = sym.key_of(entry)
        return sym.tuple_of(key, _message_named(key)) if branch and _is_keyed_by_id(branch) else entry

    return map_parts(value, with_message)
