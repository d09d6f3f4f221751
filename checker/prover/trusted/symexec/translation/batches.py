"""Translates a model whose packets carry a list of earlier messages, a batch, which `receive` delivers in that order.

Causal order then rests on the order of lists and dicts, which the evaluator otherwise forgets. The extension
`OrderedMessages` keeps the order in two places:

    past[(k, t)] = message                       a dict of messages keeps the order of insertion, as a queue does
    sorted(past, key=lambda m: len(deps[m]))     a queue; proof obligation: no two messages have the same key

The extension `AppendingLoops` keeps it in a third: a loop that reads the list to which it appends.

A list or tuple keeps its order if it has no repetitions, grows at its end and is filtered by comprehensions. A dict may
only grow by `d[key] = value`, where an old key keeps its value. Of a key for `sorted`, the proof knows only that a
proper subset has a smaller `len`. The iterations of a `for` loop must be independent, and each may add at most one item
to each list or dict. The model must not buffer carried messages, nor have a `while` loop over a buffer.
"""

import ast
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace

from precede.models import Message, Model, Packet, Step
from ...smt import terms as smt
from ...smt.solver import is_valid
from ...smt.terms import Term
from .. import values as sym
from ..evaluator import Extension, Flow, Proceed
from ..loops.appending_loops import AppendingLoops, is_ordered_dict
from ..operations.iteration import iterate, map_items
from ..operations.objects import view_of
from ..operations.sorting import sort_keys
from ..values import Branch, SymCollection, SymTuple, Value
from ..values.item_order import leaves
from ..values.sites import Sharing, find_sites, map_parts
from .handlers import Handler, SymbolicProtocol
from .methods import Translated, translate_method
from .model_interface import CONTROL, FROM, ME, NUMBER, SENDER, STATE, symbolic_message

KEYED_BY_ID = "a dict has each message under its own (sender, number)"
"""This and the next are the descriptions of proof obligations."""
NO_TIES = "no two messages have the same key of sorting"
CONSTANTS = (smt.RANK, smt.DEST, smt.PROCESS_COUNT.data)
"""The SMT functions that never change: the number of a process, the destinations of a message, the count of processes.
"""


def translate_batch_method(model: Model, handler: Handler, protocol: SymbolicProtocol) -> Translated:
    """Translate a method, with the order of dicts and of sorted messages kept.

    `on_track_input` assumes that a dict has each message under its own (sender, number). That is justified by
    induction: it becomes a proof obligation for each state and packet that the method returns.
    """
    translated = translate_method(model, handler, protocol, AppendingLoops(), OrderedMessages())
    ((_, evaluator),) = translated  # pairs of a handler and the evaluator that has executed it; here just one
    for move in handler.moves:
        packets = [branch for branch in sym.branches(move.packets) if sym.is_a(branch.item, Packet)]
        # The control information on each packet counts under the test that the packet is sent.
        controls = [(packet.test, sym.field_of(packet.item, "control")) for packet in packets]
        for test, value in [(smt.TRUE, move.state), *controls]:
            for entry in _entries_keyed_by_id(value):
                is_own = sym.equal(sym.value_of(entry.item), _message_named(sym.key_of(entry.item)))
                evaluator.require(smt.implies(smt.and_(move.guard, test, entry.test), is_own), KEYED_BY_ID)
    return translated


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
        # Compare as Python compares tuples: a0 < b0 or (a0 == b0 and (a1 < b1 or ...)), built from the end.
        is_less = smt.FALSE
        for a, b in reversed(list(zip(first, second, strict=True))):
            is_less = smt.or_(smt.lt(a, b), _has_smaller_summands(a, b), smt.and_(smt.eq(a, b), is_less))
        return is_less


def _has_smaller_summands(a: Term, b: Term) -> Term:
    """Return a formula that implies a < b for sums, as a proper subset has a smaller `len`. Z3 needs this hint.

    The formula says that no summand of a exceeds its counterpart in b, and that at least one is smaller.
    """
    # Both must be sums over variables of the same sorts (`data`). `open_binder` gives the variables and the summand.
    if a.op != "sum" or a.data != b.data:
        return smt.FALSE
    (bound, small), (others, large) = smt.open_binder(a), smt.open_binder(b)
    large = smt.substitute(large, dict(zip(others, bound, strict=True)))
    return smt.and_(smt.forall(bound, smt.le(small, large)), smt.exists(bound, smt.lt(small, large)))


def _is_fixed_in_call(term: Term, variables: set[Term]) -> bool:
    """Return whether a term depends only on these variables and on the arguments, which no substitution changes."""
    # The `role` of an SMT function says which argument it encodes.
    return term.free.keys() <= variables and all(s.role in (STATE, CONTROL) or s in CONSTANTS for s in term.symbols)


class OrderedMessages(Extension):
    """Keeps the order of dicts of messages, and of messages that are sorted by a key."""

    def on_track_input(self, proceed: Proceed[Value], name: str, value: Value, sharing: Sharing) -> Value:
        """Prepare an argument of the method. Its dicts `{(sender, number): message}` get the Message of each key.

        That is an assumption, which `translate_batch_method` has the proof justify.
        """
        return proceed(name, _with_keyed_messages(value) if name in (STATE, CONTROL) else value, sharing)

    def on_execute(self, proceed: Proceed[Flow], node: ast.stmt) -> Flow:
        """Execute one statement. In a Step that the method returns, lists become tuples.

        Only values of one class can be merged, and another `return` may have `()` in the same place.
        """
        flow = proceed(node)
        if not isinstance(node, ast.Return) or len(self.evaluator.call_stack) > 1:
            return flow
        return flow._replace(exits=[jump._replace(value=_with_tuples(jump.value)) for jump in flow.exits])

    def on_with_item(self, proceed: Proceed[Value], value: Value, index: Value, item: Value) -> Value:
        """Evaluate `value[index] = item`. In a dict of messages, an old key keeps its place and a new one goes last."""
        changed, entry = proceed(value, index, item), sym.tuple_of(index, item)
        # Only immutable entries are supported; `find_sites` lists the mutable objects in one.
        if not is_ordered_dict(value) or not _has_message(entry) or find_sites(entry):
            return changed
        # The old entries with this key, and for each the condition that it has another value.
        replaced = sym.filter_branches(value, lambda old: sym.equal(sym.key_of(old), index))
        differs = (smt.and_(old.test, smt.not_(sym.equal(sym.value_of(old.item), item))) for old in replaced)
        if not is_valid(smt.not_(smt.and_(self.evaluator.path, smt.or_(*differs)))):
            return changed  # a value may be overwritten, and the order is given up
        # An existing entry stays as it is, so the assignment only appends one if the key is missing.
        new = Branch((), smt.not_(sym.contains(value, index)), entry)
        return SymCollection(dict, (*value.branches, new), ordered=True)

    def on_members(self, proceed: Proceed[Value], value: Value) -> Value:
        """Return the result of iterating; for a dict of messages, its keys in their order."""
        members = proceed(value)
        return replace(members, ordered=True) if is_ordered_dict(value) else members

    def on_call_method(
        self, proceed: Proceed[Value], value: Value, name: str, args: list[Value], keywords: dict[str, Value]
    ) -> Value:
        """Evaluate a method. The values and the items of a dict of messages are in its order."""
        if name in ("values", "items") and not args and not keywords and is_ordered_dict(value):
            entries = map_items(self.evaluator, value, sym.value_of) if name == "values" else value
            return view_of(self.evaluator, value, SymCollection(sym.ITERABLE_ONLY, entries.branches, ordered=True))
        return proceed(value, name, args, keywords)

    def on_sort(
        self, proceed: Proceed[SymCollection], iterable: Value, /, *, key: Value = None, reverse: Value = smt.FALSE
    ) -> SymCollection:
        """Evaluate `sorted`. Messages that are sorted by a key of numbers form a queue."""
        items = iterate(self.evaluator, iterable)
        unordered = proceed(items, key=key, reverse=reverse)
        is_plain = key is not None and reverse is smt.FALSE and isinstance(items, SymCollection)
        if not is_plain or len(items.branches) != 1 or not _has_message(items.branches[0].item):
            return unordered
        # `keyed` is the branch with the key in place of the item. `numbers` is that key as a flat tuple of terms, over
        # the variables of `branch`.
        (branch,), (keyed,) = items.branches, sym.branches(sort_keys(self.evaluator, items, key))
        numbers = tuple(leaves(sym.substitute(keyed.item, dict(zip(keyed.bound, branch.bound, strict=True)))))
        # `KeyOrder` keeps the key as it is, so it may mention only the item and the variables that are fixed for the
        # call: the running process, and the sender, the number and the transmitter of the received message.
        variables = {*branch.bound, ME, SENDER, NUMBER, FROM}
        if not all(sym.is_integer(x) and _is_fixed_in_call(x, variables) for x in numbers):
            return unordered
        # `twin` is a second arbitrary item. If equal keys imply the same item, the keys alone determine the order, and
        # the order of the input, which `sorted` keeps for ties, is irrelevant.
        order, twin = KeyOrder(branch.bound, numbers), branch.freshen()
        ties = smt.and_(branch.test, twin.test, smt.all_equal(order.key_at(twin.bound), numbers))
        self.evaluator.require(smt.implies(ties, smt.all_equal(branch.bound, twin.bound)), NO_TIES)
        return SymCollection(list, (branch._replace(ahead=order),), ordered=True)


def _with_tuples(step: Value) -> Value:
    """Return a Step with tuples for its lists of packets and of deliveries, and any other value as it is."""
    if not sym.is_a(step, Step):
        return step
    state, *effects = step.items
    return SymTuple(Step, (state, *(replace(x, kind=tuple) if sym.is_a(x, list) else x for x in effects)))


def _has_message(value: Value) -> bool:
    return sym.is_a(value, Message) or (isinstance(value, SymTuple) and any(map(_has_message, value.items)))


def _message_named(key: Value) -> Value:
    """Return the Message that a key (sender, number) identifies, or None for any other key."""
    # The sender must be the number of a process, a term RANK(p).
    match key:
        case SymTuple(items=(Term() as sender, Term(sort=smt.INT) as number)) if sender.applies(smt.RANK):
            return symbolic_message(smt.process_of(sender), number)
    return None


def _is_keyed_by_id(entry: Branch) -> bool:
    """Return whether these entries of a dict have the form `(process, number): Message`."""
    return sym.is_a(sym.value_of(entry.item), Message) and _message_named(sym.key_of(entry.item)) is not None


def _entries_keyed_by_id(value: Value) -> Iterator[Branch]:
    """Yield the entries `(sender, number): message` of a dict, or of the dicts among the fields of a struct."""
    if isinstance(value, SymCollection) and value.kind is dict:
        yield from filter(_is_keyed_by_id, sym.branches(value))
    for part in value.items if isinstance(value, SymTuple) else ():
        yield from _entries_keyed_by_id(part)


def _with_keyed_messages(value: Value) -> Value:
    """Return the value in which each dict entry `(sender, number): message` has the Message that its key identifies."""
    if isinstance(value, SymTuple):
        return map_parts(value, lambda part, *_: _with_keyed_messages(part))
    if not (isinstance(value, SymCollection) and value.kind is dict):
        return value

    def with_message(entry: Value, _: str, branch: Branch | None) -> Value:
        key = sym.key_of(entry)
        return sym.tuple_of(key, _message_named(key)) if branch and _is_keyed_by_id(branch) else entry

    return map_parts(value, with_message)
