"""The Z3 sorts and variables that the hand-written proofs share. Processes and messages are uninterpreted sorts."""

from collections.abc import Callable

import z3

Process = z3.DeclareSort("Process")
Message = z3.DeclareSort("Message")
Bool = z3.BoolSort()
Relation = Callable[..., z3.BoolRef]

p, q, d, e = z3.Consts("p q d e", Process)
m, n, k, x = z3.Consts("m n k x", Message)
"""The variables of quantifiers."""
i, j = z3.Consts("i j", Process)
M, M1, M2 = z3.Consts("M M1 M2", Message)
"""In an action, i sends the message M, and j receives it. M1 and M2 are any two messages."""
