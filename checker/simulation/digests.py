"""Hash the control information of a Python model's packet as its kernel does, so that tests can compare the two.

Each function lists the same triples of integers as the `*_digest` function of the kernel. Their order does not matter,
since their hashes are summed. `k` is a sender and `d` a destination; the other names are those of the models.
"""

from collections.abc import Callable, Iterable
from typing import Any

from precede.models import Model, Packet
from precede.models.gk import GK
from precede.models.jang import Jang
from precede.models.ks import KS
from precede.models.prs import PRS
from precede.models.rst import RST
from precede.models.sa import SA
from precede.models.ses import SES
from .random_streams import hash_triple

Triple = tuple[int, int, int]
DIGEST_MODULUS = 2**64


def packet_digest(model: Model, packet: Packet, processes: int) -> int:
    """Hash a packet's control information exactly as the model's kernel does; 0 if the model has no kernel."""
    cls = type(model)
    # The loader counts labelled steps in a copy of the built-in module, whose classes are other objects.
    extract = _EXTRACTORS_BY_ORIGIN.get((cls.__module__.removesuffix("__counted"), cls.__name__))
    if extract is None:
        return 0
    return sum(int(hash_triple(*triple)) for triple in extract(packet.control, processes)) % DIGEST_MODULUS


def _matrix_triples(matrix: Iterable[Iterable[int]], first: int = 0) -> Iterable[Triple]:
    return ((first + k, d, x) for k, row in enumerate(matrix) for d, x in enumerate(row) if x)


def _prs_triples(CBM: Any, n: int) -> Iterable[Triple]:
    return ((d, k - 1, y) for d, pairs in enumerate(CBM) for k, y in pairs)


def _ses_triples(control: Any, n: int) -> Iterable[Triple]:
    yield from ((0, k, x) for k, x in enumerate(control.tm) if x)
    yield from ((d, k, x) for d, v in control.V for k, x in enumerate(v) if x)


def _gk_triples(control: Any, n: int) -> Iterable[Triple]:
    yield from _matrix_triples(control.SP)
    yield from _matrix_triples(control.SC, n)


def _entry_triples(entries: Iterable[tuple[int, int, frozenset[int]]]) -> Iterable[Triple]:
    for k, t, D in entries:
        yield k - 1, t, 0
        yield from ((k - 1, t, d) for d in D)


def _jang_triples(control: Any, n: int) -> Iterable[Triple]:
    yield from _entry_triples(control.CI)
    yield from ((n + k - 1, t, 0) for k, t in control.DC)


TRIPLE_EXTRACTORS: dict[type[Model], Callable[[Any, int], Iterable[Triple]]] = {
    RST: lambda ST, n: _matrix_triples(ST),
    PRS: _prs_triples,
    SES: _ses_triples,
    SA: lambda M, n: _matrix_triples(M),
    GK: _gk_triples,
    KS: lambda O_M, n: _entry_triples((k, t, D) for (k, t), D in O_M),
    Jang: _jang_triples,
}
_EXTRACTORS_BY_ORIGIN = {(cls.__module__, cls.__name__): extract for cls, extract in TRIPLE_EXTRACTORS.items()}
