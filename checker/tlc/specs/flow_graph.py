"""Answers for many starts at once whether they lead to a target, in time linear in the size of the graph.

A walk from each start would take quadratic time, which is minutes for a large specification.
"""

from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Iterator


class FlowGraph[Vertex: Hashable]:
    """The vertices that the starts lead to. `reaching` are those that lead to a target, or are one."""

    def __init__(
        self, starts: Iterable[Vertex], expand: Callable[[Vertex], Iterable[Vertex]],
        is_target: Callable[[Vertex], bool],
    ) -> None:  # fmt: skip
        self._successors: dict[Vertex, list[Vertex]] = {}
        predecessors: dict[Vertex, list[Vertex]] = defaultdict(list)

        def record(vertex: Vertex) -> list[Vertex]:
            self._successors[vertex] = list(expand(vertex))
            for successor in self._successors[vertex]:
                predecessors[successor].append(vertex)
            return self._successors[vertex]

        self._targets = set(filter(is_target, iter_reachable(starts, record)))
        self.reaching = set(iter_reachable(self._targets, predecessors.__getitem__))

    def find_targets(self, starts: Iterable[Vertex]) -> set[Vertex]:
        """Return the targets to which some of the graph's starts lead."""
        return self._targets.intersection(iter_reachable(starts, self._successors.__getitem__))


def iter_reachable[Vertex: Hashable](
    starts: Iterable[Vertex], expand: Callable[[Vertex], list[Vertex]]
) -> Iterator[Vertex]:
    """Yield each vertex that the starts lead to, once, depth first and from the left."""
    seen, pending = set(), list(starts)[::-1]
    while pending:
        if (vertex := pending.pop()) not in seen:
            seen.add(vertex)
            yield vertex
            pending += reversed(expand(vertex))
