"""Building dicts and looking up their keys, also for `Counter` and `defaultdict`, as SMT formulas for the prover.

A dict is a collection of pairs (key, value). For `d = {p: V[p] for p in processes if ready[p]}`:

    d[k]           V(k), with the proof obligation ready(k)
    d.get(k, 0)    V(k) if ready(k) else 0
    d[k] = x       the pair (k, x), and the old pairs whose key is not k

`deduplicate` rewrites the branches so that each key occurs once, with the obligation that two pairs with one key are
equal. A dict whose keys are fixed strings is a struct instead, so that its values can have different types.
"""

from collections import Counter, defaultdict
from dataclasses import replace

from ...smt import terms as smt
from ...smt.solver import is_valid
from ...smt.terms import Term
from .. import values as sym
from ..encoding.cells import deduplicate, ignore_obligation
from ..encoding.shape_inference import infer_shape
from ..encoding.shapes import arbitrary_value
from ..errors import MissingShape, Unsupported
from ..evaluator import Evaluator
from ..introspection.classes import field_names, has_fixed_keys, is_dict_struct, is_struct, own_method
from ..state import Listing
from ..values import Branch, SymCollection, SymTuple, Value
from ..values.item_order import begins_with_variables, leaves
from ..values.preconditions import require_hashable, require_one_type
from ..values.sites import as_constant, find_ancestors
from .iteration import empty_collection, to_set, unpack
from .objects import view_of

UNKNOWN_KEYS = "keys that were read"
"""The prefix of the predicates that stand for the keys which reading has added to a defaultdict."""


def is_counter(value: Value) -> bool:
    """Return whether the value is a Counter."""
    return isinstance(value, SymCollection) and value.default is not None and value.default.kind is Counter


def is_defaultdict(value: Value) -> bool:
    """Return whether the value is a defaultdict."""
    return isinstance(value, SymCollection) and value.default is not None and value.default.kind is defaultdict


def default_value(default: sym.Default) -> Value:
    """Return a new value for a missing key: a list with a 0 for each process, 0, False, or an empty collection."""
    if isinstance(default.value, sym.PerProcess):
        zeros = sym.vector(default.value.kind, lambda p: smt.ZERO)
        return sym.pad(smt.ZERO, zeros) if default.value.is_padded else zeros
    return default.value if isinstance(default.value, Term) else empty_collection(default.value)


def lookup_key(mapping: SymCollection, key: Value) -> list[tuple[Term, Value]]:
    """Return a pair (condition, value) for each branch of the dict that may have the key."""
    # Python raises TypeError for a key such as a list, where the formulas would find no entry.
    require_hashable(key)
    entries = sym.find_by_key(mapping, lambda item: sym.equal(sym.key_of(item), key))
    return [(test, sym.value_of(item)) for test, item in entries]


def get_or_default(mapping: SymCollection, key: Value, default: Value) -> Value:
    """Evaluate `mapping.get(key, default)`."""
    # The first true case counts. Unlike `d[k]`, `get` ignores the default of a defaultdict, and adds no key.
    return sym.merge_cases([*lookup_key(mapping, key), (smt.TRUE, default)])


def to_dict(evaluator: Evaluator, value: Value) -> SymCollection:
    """Evaluate `dict(value)`."""
    value = with_all_keys(evaluator, value)
    if isinstance(value, SymCollection) and value.kind is dict:
        # The copy is a plain dict. If it kept the default, a read that raises KeyError would be proved safe.
        return sym.with_default(value, None)
    if isinstance(value, sym.Maybe):
        return to_dict(evaluator, evaluator.unwrap(value))
    # An OrderedDict takes an object with `items` for a mapping, and not for a sequence of pairs.
    is_object = isinstance(value, SymTuple) and is_struct(value.kind) and not is_dict_struct(value.kind)
    has_items = is_object and (hasattr(value.kind, "items") or "items" in field_names(value.kind))
    if has_items and evaluator.translation.uses_ordered_dicts:
        raise Unsupported(f"{sym.describe(value)} has the attribute items, and may be made into an OrderedDict")
    items = evaluator.members(value)
    # Python would take an object with `keys` for a mapping, and not for a sequence of pairs.
    if hasattr(items.kind, "keys"):
        raise Unsupported(f"{sym.describe(items)} has the attribute keys, and is made into a dict")
    pairs = tuple(_key_and_value(evaluator, branch) for branch in sym.unordered_branches(items))
    if isinstance(items, SymCollection):
        return _dict_of_unknown_size(evaluator, items, pairs)
    # A known number of pairs: add them one by one, so that the last one with a key wins.
    result = SymCollection(dict, ())
    for pair in pairs:
        result = merge_dicts(evaluator, result, SymCollection(dict, (pair,)))
    return result


def _dict_of_unknown_size(evaluator: Evaluator, source: SymCollection, pairs: tuple[Branch, ...]) -> SymCollection:
    """Return the dict with these branches of pairs, which come from `source`, so that each key occurs once."""
    # In `{flag: f(flag) for flag in ...}`, the key is the only variable, a Boolean, so no key repeats. The values may
    # then be of a type that `deduplicate` cannot handle, such as the results of a model's method.
    if len(pairs) == 1 and sym.is_boolean(key := sym.key_of(pairs[0].item)) and pairs[0].bound == (key,):
        return SymCollection(dict, pairs, distinct=True)
    # Python keeps the last pair with each key. Usually the order is unknown, so they must all be equal. It is known
    # if the pairs are in the order of their bound variables (`by_variables`), of which all but the last make up a
    # numeric key, as in `dict(sorted(pairs))`. Both Python and `deduplicate` then keep the greatest last variable.
    keys = [b._replace(bound=b.bound[:-1], item=sym.key_of(b.item)) for b in pairs]
    numeric = all(isinstance(x, Term) for b in keys for x in leaves(b.item))
    last_wins = numeric and source.by_variables and begins_with_variables(keys)
    return deduplicate(SymCollection(dict, pairs), ignore_obligation if last_wins else evaluator.require)


def _key_and_value(evaluator: Evaluator, branch: Branch) -> Branch:
    """Return the branch with its item unpacked into a pair, whose key must be hashable."""
    # Python unpacks each pair between two insertions, where an `__iter__` of the user could see the dict half filled.
    item = sym.without_none(branch.item)
    if own_method(item, "__iter__"):
        raise Unsupported(f"{sym.describe(item)} is a pair of a dict")
    # Python unpacks only the items that exist, so only those must be pairs.
    with evaluator.assuming(branch.test):
        key, value = unpack(evaluator, branch.item, 2)
    require_hashable(key)
    return branch._replace(item=sym.tuple_of(key, value))


def merge_dicts(evaluator: Evaluator, old: SymCollection, new: SymCollection) -> SymCollection:
    """Evaluate `{**old, **new}`.

    The result has the pairs of `new`, and those pairs of `old` whose key is not in `new`.
    """
    old, new = sym.plain_copy(old), sym.plain_copy(new)
    # Python keeps the old key object, which matters if two keys are equal like 1 and True.
    require_one_type(to_set(evaluator, old), to_set(evaluator, new))
    added = tuple(sym.branches(new))
    # An overwritten pair must go, not just be shadowed: `len` and loops would still count it.
    union = SymCollection(dict, added + sym.drop_branches(old, lambda item: sym.contains(new, sym.key_of(item))))
    return deduplicate(union, evaluator.require) if any(branch.bound for branch in union.branches) else union


def with_all_keys(evaluator: Evaluator, value: Value, is_kept: bool = False) -> Value:
    """Return a dict as a collection of pairs with all its keys; any other value as it is.

    In Python, reading `d[k]` adds the key k to a defaultdict. The formulas do not record that as a change. So wherever
    the set of keys matters, as in `len(d)`, the result has an unknown set of further keys, each with the default value.
    A proof then covers whichever keys were really read.

    `is_kept` says that the caller stores the result as the defaultdict's new contents. A mutable default is then marked
    as a constant, which no code may change. Otherwise it is as `missing_item` gives it.
    """
    if has_fixed_keys(value):
        pairs = map(sym.tuple_of, field_names(value.kind), value.items)
        return SymCollection(dict, tuple(Branch.single(pair) for pair in pairs))
    # Reading adds no key to other dicts. Without branches there is no type of key, and `_item_or_default` allows no
    # read.
    if not is_defaultdict(value) or not value.branches:
        return value
    extra = _arbitrary_keys(evaluator, value)
    stored = value.branches
    if evaluator.translation.fills_in_queues and sym.holds_queues(value):
        # It may be encoded with a queue for every process, so an empty queue counts only if its key has been read.
        def is_there(entry: Value) -> Term:
            key, queue = entry.items
            return smt.or_(sym.to_bool(queue), sym.contains(SymCollection(set, (extra,)), key))

        stored = sym.filter_branches(value, is_there)
        if is_valid(sym.contains(value, extra.item)):
            return _note_listing(evaluator, value, sym.with_default(replace(value, branches=stored), value.default))
    # Reading never overwrites, so a stored key must not get the default as a second value.
    is_unstored = smt.and_(extra.test, smt.not_(sym.contains(value, extra.item)))
    default = as_constant(default_value(value.default)) if is_kept else missing_item(evaluator, value)
    defaults = Branch(extra.bound, is_unstored, sym.tuple_of(extra.item, default))
    entries = SymCollection(dict, (*stored, defaults))
    return _note_listing(evaluator, value, sym.with_default(deduplicate(entries, evaluator.require), value.default))


def assume_keys_read(term: Term) -> Term:
    """Return the term for the case that all keys of the defaultdicts have been read."""
    return smt.expand(term, {symbol: smt.TRUE for symbol in term.symbols if symbol.name.startswith(UNKNOWN_KEYS)})


def _note_listing(evaluator: Evaluator, value: SymCollection, entries: SymCollection) -> SymCollection:
    """Remember the entries under the identity of this defaultdict and its aliases, and return them.

    If a loop now goes through the dict, `_item_or_default` requires that the body reads only these keys.
    """
    listings = evaluator.defaultdicts.listings
    for site in find_ancestors(value):
        others = [listing for listing in listings.get(site, []) if listing.origins != value.origins]
        listings[site] = [*others, Listing(value.origins, entries, evaluator.path)]
    return entries


def _key_branches(mapping: SymCollection) -> tuple[Branch, ...]:
    return tuple(branch._replace(item=sym.key_of(branch.item)) for branch in mapping.branches)


def _arbitrary_keys(evaluator: Evaluator, mapping: SymCollection) -> Branch:
    """Return an arbitrary set of keys of the same shape as the stored ones; in a loop, another in each iteration."""
    shape = infer_shape(to_set(evaluator, SymCollection(sym.ITERABLE_ONLY, _key_branches(mapping))))
    # Each use gets a new name. With a shared one, Z3 could prove `len(d)` unchanged across a read that adds a key.
    name = f"{UNKNOWN_KEYS} {evaluator.translation.next_serial(UNKNOWN_KEYS)}"
    keys: SymCollection = arbitrary_value(shape, name, evaluator.loop_variables)
    (branch,) = keys.branches
    return branch


def _require_no_key_added_in_loop(evaluator: Evaluator, mapping: SymCollection, key: Value) -> None:
    """Require that reading the key adds it to no defaultdict that a loop goes through, which is a RuntimeError.

    The rows of a matrix have one site, so `mapping` may be any of the listed dicts. Either a listing of `mapping`
    itself has the key, or all have it.
    """
    sites = find_ancestors(mapping)
    listings = [listing for site, listing in evaluator.defaultdicts.iterated if site in sites]
    if listings:
        own = (smt.and_(one.path, sym.contains(one.entries, key)) for one in listings if one.origins == mapping.origins)
        in_all = smt.and_(*(sym.contains(one.entries, key) for one in listings))
        evaluator.require(smt.or_(in_all, *own), "reading adds no key to the dict of the loop")


def _item_or_default(evaluator: Evaluator, mapping: SymCollection, key: Value) -> Value:
    """Evaluate `mapping[key]` for a Counter or a defaultdict, without adding the key."""
    assert mapping.default
    if is_defaultdict(mapping):  # `with_all_keys` takes the type of the keys that were read from the other keys
        keys = SymCollection(set, _key_branches(mapping))
        wider = replace(keys, branches=(*keys.branches, Branch.single(key)))
        if infer_shape(keys) != infer_shape(wider):
            # The unknown keys could not include this one. Requiring false demands that this read is never reached.
            evaluator.require(smt.FALSE, "a defaultdict is read only with the type of keys that are assigned in it")
        _require_no_key_added_in_loop(evaluator, mapping, key)
        evaluator.note_added_keys(find_ancestors(mapping))
        # A key that is certainly there gives the stored object itself, which code may then change.
        is_mutable = sym.is_mutable(default_value(mapping.default))
        if is_mutable and mapping.branches and is_valid(smt.implies(evaluator.path, sym.contains(mapping, key))):
            return sym.merge_cases(lookup_key(mapping, key))
    return sym.merge_cases([*lookup_key(mapping, key), (smt.TRUE, missing_item(evaluator, mapping))])


def missing_item(evaluator: Evaluator, mapping: SymCollection) -> Value:
    """Return the value of a missing key.

    Python would store a mutable default in the dict, which is not recorded. So `view_of` refuses any change of it, and
    any use after the dict has changed.
    """
    assert mapping.default
    value = default_value(mapping.default)
    return view_of(evaluator, mapping, value) if sym.is_mutable(value) else value


def dict_item(evaluator: Evaluator, mapping: Value, key: Value) -> Value:
    """Evaluate `mapping[key]`."""
    if isinstance(mapping, SymTuple):  # its keys are fixed strings
        if type(key) is str and key in field_names(mapping.kind):
            return mapping.items[field_names(mapping.kind).index(key)]
        mapping = with_all_keys(evaluator, mapping)
    if mapping.default not in (None, sym.FROZEN):
        return _item_or_default(evaluator, mapping, key)
    cases = lookup_key(mapping, key)
    has_key = smt.or_(*(test for test, _ in cases))
    # A KeyError that the model catches is a branch. Any other must be proved impossible, since the merged value below
    # is meaningless for a missing key.
    evaluator.raise_unless(has_key, KeyError, key)
    evaluator.require(has_key, "the dict has the key")
    if not cases:
        raise MissingShape("a key is looked up in a dict that is empty")
    return sym.merge_cases(cases)
