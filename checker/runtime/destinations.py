"""Checks the argument `to` of a send, so that a node sends only as its model was checked and proved to."""

from collections.abc import Iterable, Sequence

from precede.models import Model
from .errors import SetupError
from .roster import join_numbers

MAX_REMEMBERED_SETS = 1024


class Destinations:
    """The sets of destinations to which process `me` may send. Raises SetupError."""

    def __init__(self, model: Model, me: int, members: tuple[int, ...], self_addressed: bool) -> None:
        self._name = type(model).__name__
        if self_addressed and "network" not in model.own_copy_modes:
            raise SetupError(f"self_addressed: {self._name} is not made for messages to their own sender")
        self._me, self._members, self._load = me, members, model.load
        self.everybody = frozenset(p for p in members if p != me or self_addressed)
        """The processes that `me` may address at all."""
        self._groups = self._find_own_groups(model)
        """If the model has fixed groups: the only sets that are allowed. Else None."""
        self._accepted: dict[frozenset[int], frozenset[int]] = {}
        """A cache of the sets that have passed the check."""

    def _find_own_groups(self, model: Model) -> list[frozenset[int]] | None:
        if not (groups := list_groups(model)):
            return None
        # The model numbers the members from 1, without the gaps that the application's numbers may have.
        ranked = list(enumerate(self._members, 1))
        renumbered = []
        for group in groups:
            renumbered.append(frozenset(member for rank, member in ranked if rank in group))
        return [group & self.everybody for group in renumbered if self._me in group]

    def require(self, to: int | Iterable[int] | None) -> frozenset[int]:
        """Return `to` as a set; None means everybody. Raises SetupError if the model is not made for it."""
        if to is None:
            to = self.everybody
        elif type(to) is set:
            to = frozenset(to)
        if type(to) is frozenset and to in self._accepted:
            return self._accepted[to]
        dests = self._check(to)
        if len(self._accepted) < MAX_REMEMBERED_SETS:
            self._accepted[dests] = dests
        return dests

    def _check(self, to: int | Iterable[int]) -> frozenset[int]:
        listed = list(to) if isinstance(to, Iterable) else [to]
        if not all(type(process) is int for process in listed):
            raise SetupError(f"to={to!r:.100}: give the number of a process, or several")
        dests = frozenset(sorted(listed))  # equal sets then iterate in the same order at every node
        if not dests or not dests <= self.everybody:
            raise SetupError(f"to={sorted(dests)}: {self._explain_stranger(dests)}")
        if self._load == "unicast" and len(dests) > 1:
            raise SetupError(f"to={sorted(dests)}: {self._name} is made for unicasts, so name one destination")
        if self._load == "broadcast" and dests != self.everybody:
            raise SetupError(f"to={sorted(dests)}: {self._name} is made for broadcasts, so leave out `to`")
        if self._groups is not None and dests not in self._groups:
            groups = " or ".join(str(sorted(group)) for group in self._groups) or "nobody"
            raise SetupError(f"to={sorted(dests)}: with its groups, {self._name} lets {self._me} send to {groups}")
        return dests

    def _explain_stranger(self, dests: frozenset[int]) -> str:
        if not dests:
            return "name at least one destination"
        if dests - self.everybody == {self._me}:
            return f"process {self._me} is the sender; leave it out, or start all nodes with self_addressed=True"
        if self._members[-1] == len(self._members):
            return f"the processes are 1 to {len(self._members)}"
        return f"the processes are {join_numbers(self._members)}"


def list_groups(model: Model) -> Sequence[frozenset[int]]:
    """Return the fixed groups of processes within which a model sends; most models have none."""
    return getattr(model, "groups", ()) if "groups" in model.parameters() else ()
