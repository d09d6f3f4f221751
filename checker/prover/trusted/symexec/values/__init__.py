"""Symbolic values: what the prover computes with when it runs a model's Python code for any number n of processes.

Other modules import this package as `sym`. With `me` the number of the running process, and S a set of processes:

    me + 1                      a `Term`: an SMT number or Boolean
    (me, 0)                     a `SymTuple`: a known number of `items`
    {p for p in S if p != me}   a `SymCollection`, of unknown size: `RANK(p) for p if member(p) and p != ME`
    x if late else None         a `Maybe`; `evaluator.unwrap` takes x out, with the obligation that it is there
    "busy" if late else "idle"  a `SymString`: one of a few strings

None, strings, functions, classes and the model stand for themselves. The `kind` of a value is its Python class. A
process p is a term of the sort PROCESS, and RANK(p) is the number, from 1 to n, by which Python code knows it.

- A *struct* is an object with fixed fields, or a dict whose keys are fixed strings. It is a `SymTuple` of its fields.
- A `SymCollection` is a union of *branches*, each a comprehension `item for bound if test` over SMT variables. The
  items of a dict are pairs (key, value). The order of the items is unknown, unless a flag of the collection gives it.
- A *vector* has one item for each process. A *padded* vector has one more in front, so that 1 to n are its indexes.
- A *queue* (`ordered`) has an unknown length and a known order: the predicate `ahead` compares two items of a branch.
- An untracked value is left out of the formulas, and the contents of an *unreadable* one are unknown at this point.

A symbolic value is an immutable snapshot. The identity of a mutable object is its *site*, which a value names in its
`origins`; sites have serial numbers in the order of their creation. The current contents are in *heap variables*:
hidden variables, one for a collection and one for each field of a struct. `evaluator.track` gives new objects their
sites, `evaluator.resolve` brings a snapshot up to date, and `heap.writes` logs all changes. `plain_copy(value)` has
no origins, and so is a new object with the same contents.

The names below come from four modules: `representation` has the classes, `strings` those for strings, `formulas` asks
questions such as `x in S`, and `merging` builds `a if test else b`. The other modules are imported by their own names.
"""

from .formulas import (
    any_item,
    branches,
    compares_fields,
    contains,
    drop_branches,
    equal,
    filter_branches,
    find_by_key,
    has_any,
    has_several,
    split_optional,
    subset,
    to_bool,
    to_int,
    unordered_branches,
)
from .merging import merge, merge_cases
from .representation import (
    BY_NUMBER,
    FROZEN,
    ITERABLE_ONLY,
    LOGGER,
    MISSING,
    MUTABLE_COLLECTIONS,
    SEQUENCES,
    SETS,
    VECTOR_KINDS,
    Branch,
    Default,
    FormattedString,
    Intrinsic,
    KeyedStruct,
    Keys,
    Maybe,
    Mixed,
    Opaque,
    Origin,
    PerProcess,
    SymCollection,
    SymTuple,
    Transient,
    TruthOnly,
    Unpadded,
    Unreadable,
    Untracked,
    Value,
    all_parts,
    describe,
    direct_parts,
    field_of,
    forget_indexes,
    group_members,
    holds_queues,
    is_a,
    is_array,
    is_boolean,
    is_frozen_dict,
    is_integer,
    is_message_queue,
    is_mutable,
    is_ordered,
    is_padded,
    is_process_set,
    is_sequence,
    is_vector,
    key_of,
    map_terms,
    origins_of,
    pad,
    plain_copy,
    sites_of,
    substitute,
    terms_of,
    tuple_of,
    unpad,
    value_of,
    vector,
    with_default,
    with_origins,
    without_none,
)
from .strings import EnumWord, SymString, Words, is_word, merge_strings, possible_words, strings_equal
