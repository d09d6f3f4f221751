"""Hierarchical organisation: Kshemkalyani, Singhal, Distributed Computing 11(2):91-111, 1998, Section 7.1.

A cluster is represented by its smallest member. The representatives run KS among themselves; below them a message goes
up from representative to representative, and down again. This is separators.py with zones made of the clusters.
"""

from __future__ import annotations

from dataclasses import dataclass

from precede.models.interface import Model, Sets, parameter, reading
from precede.models.ks import KS
from precede.models.null import Null
from precede.models.separators import Zone, Zoned


@dataclass(frozen=True)
class Hierarchical(Zoned):
    """Representatives multicast among themselves; every other process talks only to its representative."""

    title = "Kshemkalyani-Singhal, hierarchical: representatives of clusters"
    source = "A. Kshemkalyani, M. Singhal, Distributed Computing 11(2):91-111, 1998, Section 7.1"
    status = "read in full; the paper gives one paragraph, so the steps are ours"
    assumes = "reliable, asynchronous FIFO channels; fixed clusters, each with a representative"
    size = "as in KS among the representatives; none between them and the other processes"
    channel = "fifo"

    clusters: Sets = parameter((), "the clusters, which may be nested; by default {1,2}, {3,4}, ...")
    local: str = reading(
        "KS-30",
        "how does a message travel within a cluster, and when does a representative forward?",
        default="a",
        a="through the representative, like every message; it forwards on delivery",
        b="it stays there: the members, with the representative, run KS of their own",
        c="it stays there, without control information",
        d="as a, on arrival",
    )

    def orderings(self, processes: int) -> dict[Zone, Model]:
        """The zones with their algorithms. The top representatives run KS. In a cluster, the representative forms a
        zone with each member, or one zone with all of them (KS-30b and c)."""
        every = range(1, processes + 1)
        clusters = self.clusters or tuple(frozenset(every[p : p + 2]) for p in range(0, processes, 2))
        found: dict[Zone, Model] = {representatives(frozenset(every), clusters, proper=False): KS()}
        for cluster in sorted(set(clusters), key=len, reverse=True):
            top, below = min(cluster), representatives(cluster, clusters)
            if self.local in ("a", "d"):
                found |= {frozenset({top, p}): Null() for p in sorted(below - {top})}
            else:
                found[below] = KS() if self.local == "b" else Null()
        return {zone: ordering for zone, ordering in found.items() if len(zone) > 1}

    def forwards_on_arrival(self) -> bool:
        """Only under reading KS-30d."""
        return self.local == "d"


def representatives(processes: Zone, clusters: Sets, proper: bool = True) -> Zone:
    """The members of `processes` that are in no cluster within it, or represent a largest such cluster. With `proper`,
    `processes` itself does not count as a cluster."""
    within = [c for c in clusters if c < processes or (c == processes and not proper)]
    largest = [c for c in within if not any(c < other for other in within)]
    return frozenset(map(min, largest)) | processes.difference(*largest)
