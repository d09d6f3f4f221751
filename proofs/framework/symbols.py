"""The Z3 sorts and variables that the hand-written proofs share, and the declaration of their states.

Processes and messages are uninterpreted sorts. A *state* is a dataclass whose fields are functions from terms to a
term, each declared with `symbol`, or other states.
"""

from collections.abc import Callable
from dataclasses import field, fields
from typing import Any, TypeVar, get_type_hints

import z3

Process = z3.DeclareSort("Process")
Message = z3.DeclareSort("Message")
Bool = z3.BoolSort()
Relation = Callable[..., z3.BoolRef]
Table = Callable[..., z3.ExprRef]  # a function whose values are messages or events
State = TypeVar("State")

p, q, d, e = z3.Consts("p q d e", Process)
m, n, k, x = z3.Consts("m n k x", Message)
"""The variables of quantifiers."""
i, j = z3.Consts("i j", Process)
M, M1, M2 = z3.Consts("M M1 M2", Message)
"""In an action, i sends the message M, and j receives it. M1 and M2 are any two messages."""


def symbol(*sorts: z3.SortRef, name: str = "") -> Any:
    """Declare a field of a state: the sorts of its arguments and of its value, and its name in Z3 if that differs."""
    return field(metadata={"sorts": sorts, "name": name})


def arbitrary[State](kind: type[State], suffix: str = "") -> State:
    """Return an arbitrary state, made of uninterpreted functions. Different suffixes give independent states."""
    values = {}
    for part in fields(kind):  # type: ignore[arg-type]
        if part.metadata:
            values[part.name] = z3.Function((part.metadata["name"] or part.name) + suffix, *part.metadata["sorts"])
        else:
            values[part.name] = arbitrary(get_type_hints(kind)[part.name], suffix)
    return kind(**values)
