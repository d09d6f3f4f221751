"""Memoises model calls for the sampler, the shrinker and the prover, whose random runs repeat the same calls."""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

from precede.checker.core.bounds import Bounds
from precede.checker.core.identity import freeze_snapshot
from precede.checker.core.loading import LoadedModel
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.scenario import Scenario
from precede.checker.core.semantics import Run
from precede.checker.core.semantics.local_steps import LocalState, Transit, after_receive, after_send
from precede.models import Message, Step

MAX_CACHED_CALLS = 400_000
"""The cache is emptied when it holds this many results."""
MAX_SHARED_STEPS = 50_000
"""Likewise for the table of `SharingRun`, whose entries have causal pasts."""


class CachedCalls(ModelCalls):
    """Calls the model once for each distinct call, or twice if the first does not count as coverage."""

    def __init__(self, loaded: LoadedModel, bounds: Bounds) -> None:
        super().__init__(loaded, bounds)
        self._counted: dict[Any, Any] = {}
        """The answers of the calls that count as coverage, by method and hashable arguments."""
        self._uncounted: dict[Any, Any] = {}
        """Likewise for the calls under `marks_apart`. A run that makes one of them has to call the model again."""
        self._cache = self._counted

    def clear(self) -> None:
        """Free the memory of all answers."""
        self._counted.clear()
        self._uncounted.clear()

    @contextmanager
    def marks_apart(self) -> Iterator[None]:
        """Use fresh label counts inside the block, and keep its answers apart too."""
        before, self._cache = self._cache, self._uncounted
        try:
            with super().marks_apart():
                yield
        finally:
            self._cache = before

    def _call(self, method: str, validate: Callable[..., Any], *arguments: Any) -> Any:
        if self.program:  # an external program has its own cache
            return super()._call(method, validate, *arguments)
        key = method, *map(self.freeze_state if self.identity else freeze_snapshot, arguments)
        known = self._counted.get(key) or self._cache.get(key)
        if known is None:
            if len(self._cache) >= MAX_CACHED_CALLS:
                self._cache.clear()
            known = self._cache[key] = (super()._call(method, validate, *arguments),)
        return known[0]


class SharingRun(Run):
    """A run that takes its local steps from the table `shared`, where earlier runs have left theirs.

    All runs begin with the same objects, so a local state that is reached in the same way is the same object, and is
    looked up by its `id`. Each entry keeps the objects of its key alive.
    """

    def __init__(self, calls: ModelCalls, bounds: Bounds, scenario: Scenario | None, shared: dict[Any, Any]) -> None:
        super().__init__(calls, bounds, scenario)
        if len(shared) >= MAX_SHARED_STEPS:
            shared.clear()
        self._shared, self.locals = shared, dict(shared.setdefault("start", self.locals))

    def _share(self, key: tuple[Any, ...], compute: Callable[..., Any], *arguments: Any) -> Any:
        if (known := self._shared.get(key)) is None:
            known = self._shared[key] = compute(*arguments), arguments, [*self.locals.values()]
        return known[0]

    def _send_steps(self, process: int, dests: frozenset[int]) -> Any:
        return self._share((id(self.locals[process]), dests), super()._send_steps, process, dests)

    def _receive_steps(self, transit: Transit, local: LocalState | None = None) -> Any:
        receiver = local or self.locals[transit.packet.to]
        return self._share((id(receiver), id(transit.packet)), super()._receive_steps, transit, receiver)

    def _after_send(self, local: LocalState, step: Step, message: Message, *options: bool) -> Any:
        return self._share((id(local), id(step), message), after_send, local, step, message, *options)

    def _after_receive(self, local: LocalState, step: Step, transit: Transit, batches: bool = True) -> Any:
        key = id(local), id(step), id(transit.sent), transit.carried
        return self._share(key, after_receive, local, step, transit, batches)
