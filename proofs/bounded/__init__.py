"""Bounded model checking: Z3 searches for a shortest run that violates a property, without enumerating states.

This is the engine of `precede check --engine z3`. The modules `rst`, `ks`, `jang`, `gk` and `sa` encode the built-in
models of these names by hand, using `booleans` and the interface in `algorithm`. `unrolling` encodes runs, `history`
their causal pasts and `properties` the violations; `search` drives the solver.

A message is identified by its *origin*, the number of the step that sends it, so a sender's later ones have larger
origins. States and copies are `Bits`: mappings from keys to `Bit`s, each a Python bool or a Z3 formula. The solver
chooses who acts: `event.at[p]` says that p does, `event.message[q]` that the message is q, `event.sender[k]` that k
sent it, and `event.dests[d]` that it goes to d. `readings["KS-2"]` is the letter of the reading chosen for KS-2.
"""

from collections.abc import Mapping

from .algorithm import Algorithm
from .gk import GK
from .jang import Jang
from .ks import KS
from .properties import PROPERTIES
from .rst import RST
from .sa import SA
from .search import Finding, FoundStep, search
from .unrolling import Bounds

ALGORITHMS: Mapping[str, type[Algorithm]] = {cls.name: cls for cls in (RST, KS, Jang, GK, SA)}

__all__ = ["ALGORITHMS", "PROPERTIES", "Algorithm", "Bounds", "Finding", "FoundStep", "search"]
