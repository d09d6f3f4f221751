"""The built-in models by name: the papers' algorithms, their variants, older algorithms, and `null` and `oracle`."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from importlib import import_module

from .interface import Model

CLASSES = {
    "rst": "rst.RST",
    "ks": "ks.KS",
    "jang": "jang.Jang",
    "gk": "gk.GK",
    "sa": "sa.SA",
    "ks-hardware": "ks_hardware.KSHardware",
    "ks-lookahead": "ks_lookahead.KSLookahead",
    "ks-complement": "ks_complement.KSComplement",
    "ks-sender-once": "ks_encodings.KSSenderOnce",
    "ks-sparse": "ks_encodings.KSSparse",
    "ks-dynamic": "ks_dynamic.KSDynamic",
    "ks-differences": "ks_differences.KSDifferences",
    "ks-clock": "ks_clock.KSClock",
    "ks-sequence": "ks_sequence.KSSequence",
    "ks-broadcast": "ks_broadcast.KSBroadcast",
    "serialised-broadcast": "serialised_broadcast.SerialisedBroadcast",
    "serialised-multicast": "serialised_multicast.SerialisedMulticast",
    "synchronous": "synchronous.Synchronous",
    "chains-two": "chains_two.ChainsTwo",
    "centralised": "centralised.Centralised",
    "hierarchical": "hierarchical.Hierarchical",
    "gk-ks": "gk_ks.GKKS",
    "sa-mixed": "sa_mixed.SAMixed",
    "sa-phases": "sa_phases.SAPhases",
    "ses": "ses.SES",
    "bss": "bss.BSS",
    "bss-groups": "bss_groups.BSSGroups",
    "bss-changed": "bss_changed.BSSChanged",
    "birman-joseph": "birman_joseph.BirmanJoseph",
    "birman-joseph-stable": "birman_joseph_stable.BirmanJosephStable",
    "psync": "psync.Psync",
    "psync-requests": "psync_requests.PsyncRequests",
    "prs": "prs.PRS",
    "mattern-fuenfrocken": "mattern_fuenfrocken.MatternFuenfrocken",
    "mostefaoui-raynal": "mostefaoui_raynal.MostefaouiRaynal",
    "separators": "separators.Separators",
    "kimkim": "kimkim.KimKim",
    "differential-clocks": "differential_clocks.DifferentialClocks",
    "abcast": "abcast.ABCAST",
    "lamport": "lamport.Lamport",
    "hybrid-buffering": "hybrid_buffering.HybridBuffering",
    "cykas": "cykas.Cykas",
    "isolated-buffers": "isolated_buffers.IsolatedBuffers",
    "flooding": "flooding.Flooding",
    "no-waiting": "no_waiting.NoWaiting",
    "eager-relay": "eager_relay.EagerRelay",
    "majority-echo": "majority_echo.MajorityEcho",
    "partisan": "partisan.Partisan",
    "null": "null.Null",
    "oracle": "oracle.Oracle",
}
"""name -> module and class, in the order in which they are listed."""

VARIANTS = {
    "ks": (
        *("ks-hardware", "ks-lookahead", "ks-complement", "ks-sender-once", "ks-sparse", "ks-dynamic"),
        *("ks-differences", "ks-clock", "ks-sequence", "ks-broadcast", "serialised-broadcast", "serialised-multicast"),
        *("synchronous", "chains-two", "centralised", "hierarchical"),
    ),
    "gk": ("gk-ks",),
    "sa": ("sa-mixed", "sa-phases"),
    "bss": ("bss-groups", "bss-changed", "differential-clocks"),
    "birman-joseph": ("birman-joseph-stable",),
    "psync": ("psync-requests",),
}
"""algorithm -> the models that `precede list` shows under it, as its variants."""


class Catalog(Mapping[str, type[Model]]):
    """The classes by name. A module is imported when it is first asked for: a check needs one of them."""

    def __getitem__(self, name: str) -> type[Model]:
        module, _, cls = CLASSES[name].partition(".")
        model: type[Model] = getattr(import_module(f".{module}", __spec__.parent), cls)
        return model

    def __contains__(self, name: object) -> bool:
        return name in CLASSES

    def __iter__(self) -> Iterator[str]:
        return iter(CLASSES)

    def __len__(self) -> int:
        return len(CLASSES)


CATALOG = Catalog()
