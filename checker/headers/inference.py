"""Infers the shape of a header from packets that were sampled with several numbers of processes.

That variety tells a vector, whose length follows the number of processes, from a tuple of three fields; and a process
from a counter. The shape only decides which reduced models are tried. Each of these is then checked as it stands.

Each shape gets a path such as `control.clock[<0>]` or `control{(<0>, *, <1>)}`. There `<i>` stands for the i-th process
on the way to the value (its index), `*` for any other data, and braces for a member of a collection.
"""

import re
from collections import Counter, defaultdict, deque
from collections.abc import Hashable, Iterable, Sequence
from enum import Enum
from itertools import product
from math import inf
from numbers import Integral, Real
from typing import Any, NamedTuple

import numpy as np

from precede.checker.core.model_calls.values import type_with_article
from precede.models import Message, Packet, Signal
from .derivations import DERIVATIONS, ENVELOPE, find_equal, list_subscripts
from .shapes import (
    DICTS,
    PLAIN_ROLES,
    RELAYED_ROLES,
    SEQUENCES,
    Collection,
    Entry,
    Form,
    Headers,
    Index,
    Key,
    Roles,
    Sample,
    Scalar,
    Selector,
    Shape,
    Struct,
    Variants,
    Vector,
    assign_roles,
    find_role_holders,
)

MAX_DEPTH = 7
"""Deeper values are not taken apart. A header that holds earlier headers has no greatest depth."""
MAX_VARIANTS = 8
"""With more different tags or sets of keys than this, the strings are taken for data."""
MAX_COUNTER = 10_000
"""No counter gets so far in the sampled runs. A larger number packs several, or is a hash."""
MAX_INDEX_DEPTH = 2
"""A member of a collection is searched for processes down to so many nested fields."""


class _Position(NamedTuple):
    """A path in the header, and the kinds of shapes around it."""

    path: str
    depth: int = 0
    is_indexed: bool = False  # inside a vector or a collection
    is_in_variant: bool = False
    is_in_entry: bool = False  # inside a collection whose keys vary

    def enter_field(self, suffix: str) -> _Position:
        return self._replace(path=self.path + suffix, depth=self.depth + 1)

    def enter_item(self, suffix: str) -> _Position:
        return self.enter_field(suffix)._replace(is_indexed=True)


def infer_headers(packets: Iterable[tuple[Packet | Signal, int]]) -> Headers:
    """Infer the shapes from packets and signals, each with the number of processes of its run."""
    sampled = list(packets)
    copies = [(packet, processes) for packet, processes in sampled if isinstance(packet, Packet)]
    signals = [(packet, processes) for packet, processes in sampled if isinstance(packet, Signal)]
    has_relays = any(packet.sender != packet.message.sender for packet, _ in copies)
    return Headers(
        _infer_header(copies, "control", RELAYED_ROLES if has_relays else PLAIN_ROLES),
        _infer_header(signals, "signal.control", PLAIN_ROLES),
    )


def _infer_header(packets: Sequence[tuple[Packet | Signal, int]], path: str, roles: Roles) -> Shape:
    samples = [Sample(packet.control, packet, n, find_role_holders(packet, roles)) for packet, n in packets]
    root = _infer(samples, _Position(path))
    for shape in root.walk():
        shape.named_roles = roles
    return root


def _infer(samples: Sequence[Sample], at: _Position) -> Shape:
    """Return the shape of the values at one position, with its statistics."""
    shape = _choose_shape(samples, at)
    shape.path = at.path
    for (indices, holders), count in Counter((s.indices, s.role_holders) for s in samples).items():
        shape.roles[assign_roles(indices, holders)] += count
    is_empty = all(s.value is None or (isinstance(shape, Collection) and not len(s.value)) for s in samples)
    # A constant that only some variants have still tells the receiver which variant it has got.
    is_marker = at.is_in_variant and len({repr(sample.value) for sample in samples}) == 1
    shape.is_removable = not is_empty and not is_marker
    if shape.is_removable and not at.is_indexed:
        shape.repeats = find_equal(samples, ENVELOPE, sources=samples)
    return shape


def _choose_shape(samples: Sequence[Sample], at: _Position) -> Shape:
    values = [sample.value for sample in samples]
    if all(value is None for value in values):
        return Scalar(None)
    if at.depth > MAX_DEPTH:
        return Scalar(None, opaque="nested too deeply")
    if all(isinstance(value, Real | np.bool_) for value in values):
        smallest = min(values)
        default = smallest.item() if isinstance(smallest, np.generic) else smallest
        is_packed = len({value for value in values if MAX_COUNTER < abs(value) < inf}) > MAX_VARIANTS
        return Scalar(default, at.is_indexed, opaque="a large number" if is_packed else None)
    if len(forms := _list_forms(values)) > 1:
        return _infer_variants(samples, forms, at)
    first = values[0]
    if isinstance(first, str | bytes | Enum):
        is_word = isinstance(first, Enum) or _are_words(samples)
        opaque = None if is_word else "text" if isinstance(first, str) else "bytes"
        return Scalar(min(values, key=repr), at.is_indexed, opaque=opaque)
    if isinstance(first, Message):  # the application's data, which can only be left out as a whole
        return Scalar(None)
    if vector := _infer_vector(samples, at):
        return vector
    if selectors := _list_fields(values):
        return _infer_struct(samples, selectors, at)
    if isinstance(first, (*DICTS, set, frozenset, *SEQUENCES)):
        return _infer_collection(samples, at)
    is_constant = len({repr(value) for value in values}) == 1
    return Scalar(None, opaque=None if is_constant else type_with_article(first))


def _are_words(samples: Sequence[Sample]) -> bool:
    """Return whether strings or bytes are a few words, such as the kinds of packets or the names of processes."""
    distinct = {sample.value for sample in samples}
    are_few = len(distinct) <= max(MAX_VARIANTS, *(sample.processes for sample in samples))
    return are_few and all(len(value) < 2 or re.fullmatch(r"b?'[\w -]*'", repr(value)) for value in distinct)


def _infer_variants(samples: Sequence[Sample], forms: Sequence[Form], at: _Position) -> Variants:
    inside = at._replace(is_in_variant=True)
    cases = {}
    for form in forms:
        matching = [sample for sample in samples if form.matches(sample.value)]
        cases[form] = _infer(matching, inside)
    for form, case in cases.items():
        case.is_removable = False
        for shape in case.walk():
            shape.path = shape.path.replace(at.path, at.path + _describe_form(form, forms), 1)
    return Variants(cases)


def _match_index(samples: Sequence[Sample]) -> Key | None:
    """Return an index that all these numbers repeat, counted from 1 or from 0."""
    for position, offset in product(range(len(samples[0].indices)), (0, 1)):
        if all(s.value + offset == s.indices[position] for s in samples):
            return Key(position, offset)
    return None


def _list_forms(values: Sequence[Any]) -> list[Form]:
    """Return the variants among the values: by class, then by the keys of dicts or the leading string of tuples."""
    classes = dict.fromkeys(map(type, values))
    if len(classes) > 1:
        return [Form(cls) for cls in classes]
    (cls,) = classes
    tags: Iterable[Hashable] = ()
    # Keys such as "p1" name processes or messages, and not fields.
    if issubclass(cls, DICTS) and all(
        isinstance(key, str) and not key[-1:].isdigit() for value in values for key in value
    ):
        tags = map(frozenset, values)
    elif cls in (tuple, list) and all(value and isinstance(value[0], str) for value in values):
        layouts = {tuple(map(type, value)) for value in values}
        tags = (value[0] for value in values if len(layouts) > 1)
    forms = [Form(cls, tag) for tag in dict.fromkeys(tags)]
    return forms if len(forms) <= MAX_VARIANTS else []


def _describe_form(form: Form, forms: Sequence[Form]) -> str:
    """Name a variant in a path, unless the only other one is None."""
    if isinstance(form.tag, frozenset):
        return f"(with {', '.join(sorted(form.tag))})"
    is_optional = len(forms) == 2 and Form(type(None)) in forms
    return "" if is_optional else f"({form.tag or form.cls.__name__})"


def _list_fields(values: Sequence[Any]) -> tuple[Selector, ...]:
    """Return the fields that the values have; none unless they are structs of one class, with the same fields."""
    if len(set(map(type, values))) != 1:
        return ()
    first = _list_own_fields(values[0])
    expected = set(first)
    return first if first and all(set(_list_own_fields(value)) == expected for value in values) else ()


def _list_own_fields(value: Any) -> tuple[Selector, ...]:
    if isinstance(value, tuple) and hasattr(value, "_fields"):
        return tuple(Selector(name, is_attribute=True) for name in value._fields)
    if isinstance(value, tuple | list):
        return tuple(Selector(position) for position in range(len(value)))
    if isinstance(value, DICTS):
        is_struct = all(type(key) is str for key in value)
        return tuple(map(Selector, value)) if is_struct else ()
    if isinstance(value, Enum | set | frozenset | deque) or callable(value):
        return ()
    declared = (name for cls in type(value).__mro__ for name in vars(cls).get("__slots__", ()))
    names = (*getattr(value, "__dict__", ()), *declared)
    attributes = (name for name in names if not name.startswith("__") and hasattr(value, name))
    return tuple(Selector(name, is_attribute=True) for name in attributes)


def _infer_vector(samples: Sequence[Sample], at: _Position) -> Vector | None:
    """Recognise a sequence of n items, of n + 1 with an unused first one, or of n * n numbers."""
    first, outer = samples[0].value, len(samples[0].indices)  # `outer` counts the indices that lead here
    if not isinstance(first, SEQUENCES) or len({sample.processes for sample in samples}) < 2:
        return None
    for offset in (1, 0):
        if all(len(s.value) == s.processes + 1 - offset for s in samples):
            items = [s.descend(item, k) for s in samples for k, item in enumerate(s.value, offset)]
            return Vector(type(first), _infer(items, at.enter_item(f"[<{outer}>]")), offset)
    if all(len(s.value) == s.processes**2 and isinstance(s.value[0], Real) for s in samples):
        items = [
            s.descend(x, i // s.processes + 1, i % s.processes + 1) for s in samples for i, x in enumerate(s.value)
        ]
        cell = _infer(items, at.enter_item(f"[<{outer}>, <{outer + 1}>]"))
        return Vector(type(first), cell, offset=1, is_flat_matrix=True)
    return None


def _infer_struct(samples: Sequence[Sample], selectors: Sequence[Selector], at: _Position) -> Struct:
    columns = {selector: [s.descend(selector.read(s.value)) for s in samples] for selector in selectors}
    fields = {selector: _infer(column, at.enter_field(str(selector))) for selector, column in columns.items()}
    for selector, shape in fields.items():
        if isinstance(shape, Scalar) and isinstance(shape.default, Real) and not at.is_in_entry:
            shape.key = _match_index(columns[selector])
        if at.is_indexed or shape.repeats:
            continue
        for other, source in fields.items():
            if other != selector and (derivation := find_equal(columns[selector], DERIVATIONS, columns[other])):
                shape.repeats, shape.source = derivation.format(source.path), (source, list_subscripts(derivation))
                break
    return Struct(type(samples[0].value), fields, at.is_indexed)


def _infer_collection(samples: Sequence[Sample], at: _Position) -> Collection:
    """Infer a dense table, whose keys never vary, or else a collection of entries that can be left out."""
    cls = type(samples[0].value)
    is_dict = issubclass(cls, DICTS)
    members = [s.descend(member) for s in samples for member in s.value]  # of a dict, the keys
    pattern, indices = _find_indices(members, path=(), outer=len(samples[0].indices))
    is_tuple, has_data = pattern.startswith("("), "*" in pattern
    items = []
    for sample in samples:
        for member in sample.value:
            content = sample.value[member] if is_dict else member
            items.append(sample.descend(content, *(index.read(member) for index in indices)))
    subscript = pattern[1:-1] if is_tuple else pattern
    inside = at.enter_item(f"[{subscript}]" if is_dict else f"{{{pattern}}}")
    if items and (is_dict or is_tuple) and _has_fixed_keys(samples, indices):
        return Collection(cls, _infer(items, inside), indices)
    item = _infer(items, inside._replace(is_in_entry=True))
    is_counter = is_dict and not has_data and isinstance(item, Scalar)  # such as {process: count}
    entry = Entry(item, is_counter, path=item.path, roles=item.roles)
    # A key that is more than a process says something by itself, so the value may be superfluous.
    item.is_removable &= is_dict and has_data
    item.path = f"the value of {item.path}"
    return Collection(cls, entry, indices)


def _has_fixed_keys(samples: Sequence[Sample], indices: Sequence[Index]) -> bool:
    """Return whether the receiver can know the keys of a dict, or the indices of the members, without being told."""
    key_sets, sizes = defaultdict(set), defaultdict(set)  # by what the receiver knows
    for s in samples:
        if isinstance(s.value, DICTS):
            keys = list(s.value)
        else:
            keys = [tuple(index.read(member) for index in indices) for member in s.value]
        key_sets[s.processes, s.role_holders, s.indices].add(frozenset(keys))
        sizes[s.processes].add(len(s.value))
    return all(len(seen) == 1 for seen in sizes.values()) and all(len(seen) == 1 for seen in key_sets.values())


def _find_indices(samples: Sequence[Sample], path: tuple[Selector, ...], outer: int) -> tuple[str, tuple[Index, ...]]:
    """Find where the members of a collection name processes, and return that also as a pattern: `(<0>, *, <1>)`.

    The samples are the fields at `path` in the members. The pattern numbers the indices from `outer`.
    """
    values = [sample.value for sample in samples]
    if values and all(isinstance(value, Integral) and not isinstance(value, bool) for value in values):
        # Counters outgrow the number of processes in the small systems, or do not reach it in the largest.
        most = max(sample.processes for sample in samples)
        for offset in (0, 1):
            spans_all = (min(values) + offset, max(values) + offset) == (1, most)
            if spans_all and all(s.value + offset <= s.processes for s in samples):
                return f"<{outer}>", (Index(path, offset),)
    selectors = _list_fields(values) if len(path) < MAX_INDEX_DEPTH else ()
    patterns: dict[Selector, str] = {}
    indices: tuple[Index, ...] = ()
    for selector in selectors:
        column = [s.descend(selector.read(s.value)) for s in samples]
        patterns[selector], inner = _find_indices(column, (*path, selector), outer + len(indices))
        indices += inner
    if not indices:
        return "*", ()
    named = [f"{selector.key}={text}" for selector, text in patterns.items() if text != "*"]
    is_positional = isinstance(selectors[0].key, int)
    return f"({', '.join(patterns.values() if is_positional else named)})", indices
