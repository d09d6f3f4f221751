"""The properties of replicas: Convergence, StableReload, LocalEffect, NoFailure, and the user's invariants.

A user's invariant is a Python function that returns True or False. Its parameters say what it is about: `(view)` one
replica, `(views)` all at once, and `(before, after)` the views around one step.
"""

import inspect
import json
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from itertools import zip_longest
from pathlib import Path
from typing import Any, NamedTuple

from precede.checker.core.external import NO_FAILURE, excerpt
from precede.checker.core.loading.named_files import run_file
from precede.checker.core.loading.prints import redirect_stdout_to_stderr
from precede.checker.core.loading.user_code import format_exception, format_names, raise_if_stop
from precede.checker.support.errors import PropertyError, SpecificationError, UsageError
from precede.models.introspection import read_signature
from precede.models.references import split_file_reference
from .histories import History

CONVERGENCE, STABLE_RELOAD, LOCAL_EFFECT = "Convergence", "StableReload", "LocalEffect"
BUILT_IN = (CONVERGENCE, STABLE_RELOAD, LOCAL_EFFECT, NO_FAILURE)
MEANINGS = {
    CONVERGENCE: "Replicas that have received the same causally complete set of updates have equal views. In a sync "
    "protocol, all views are equal whenever no packet is in transit.",
    STABLE_RELOAD: "Saving and loading a replica does not change its view, unless an update is waiting for another.",
    LOCAL_EFFECT: "An operation changes the view of its own replica as the same edit changes plain data.",
    NO_FAILURE: "No input makes a replica raise an exception, panic, end or hang.",
}
SIGNATURES = "(view), (views), (view, operations), (before, after) or (before, step, after)"
MAX_VALUE_LENGTH = 80
MAX_DIFFERENCES = 3
MAX_CACHED_VERDICTS = 200_000
_MISSING = object()


class ReplicaStep(NamedTuple):
    """A step as an invariant sees it. `kind` is "operation" (with `name` and `value`), "receive" (with `sender`) or
    "reload". `picks` has the index that each call of `pick` in an operation has selected."""

    replica: int
    kind: str
    name: str | None = None
    value: str | None = None
    sender: int | None = None
    picks: tuple[int, ...] = ()

    @classmethod
    def from_history(cls, history: History) -> ReplicaStep:
        """Return the last step of a history."""
        event = json.loads(history.line)
        name, value, sender = map(event.get, ("name", "value", "from"))
        return cls(history.me, event["type"], name, value, sender, history.reply.picks)


def list_own_operations(history: History) -> list[ReplicaStep]:
    """Return the operations that a replica has made, the oldest first."""
    steps = []
    while history.parent is not None:
        steps.append(ReplicaStep.from_history(history))
        history = history.parent
    return [step for step in reversed(steps) if step.kind == "operation"]


@dataclass(frozen=True)
class Invariant:
    """A function of the user. `roles` says what its parameters get, as in `SIGNATURES`."""

    name: str
    function: Callable[..., Any]
    roles: tuple[str, ...]
    _verdicts: dict[object, bool] = field(default_factory=dict, compare=False)
    """The results so far, by the arguments as text."""

    @property
    def is_global(self) -> bool:
        """Whether it gets the views of all replicas."""
        return self.roles == ("views",)

    @property
    def sees_operations(self) -> bool:
        """Whether it gets a view with the operations that the replica has made and received."""
        return "operations" in self.roles

    @property
    def is_local(self) -> bool:
        """Whether the history of one replica decides it."""
        return not self.is_global and not self.sees_operations

    @property
    def evaluated(self) -> int:
        """The number of distinct arguments on which it has been evaluated, up to `MAX_CACHED_VERDICTS`."""
        return len(self._verdicts)

    def holds_after(self, history: History) -> bool:
        """Evaluate an invariant on one view, or on a step, at the end of a history. Raises PropertyError."""
        if self.roles == ("view",):
            return self._evaluate(history.reply.view, lambda: {"view": json.loads(history.reply.view)})
        if history.parent is None:
            return True
        before, after = history.parent.reply.view, history.reply.view

        def arguments() -> dict[str, Any]:
            step = ReplicaStep.from_history(history)
            return {"before": json.loads(before), "after": json.loads(after), "step": step}

        step_key = (history.me, history.line, history.reply.picks) if "step" in self.roles else None
        return self._evaluate((before, after, step_key), arguments)

    def holds_for(self, views: tuple[str, ...]) -> bool:
        """Evaluate a global invariant on the views of all replicas, as JSON strings. Raises PropertyError."""
        return self._evaluate(views, lambda: {"views": [json.loads(view) for view in views]})

    def holds_with(self, view: str, operations: tuple[ReplicaStep, ...]) -> bool:
        """Evaluate an invariant on a view, as JSON, and the operations behind it. Raises PropertyError."""
        return self._evaluate((view, operations), lambda: {"view": json.loads(view), "operations": list(operations)})

    def _evaluate(self, key: object, build_arguments: Callable[[], dict[str, Any]]) -> bool:
        verdict = self._verdicts.get(key)
        if verdict is None:
            arguments = [build_arguments()[role] for role in self.roles]
            shown = excerpt(", ".join(map(repr, arguments)), 200)
            try:
                with redirect_stdout_to_stderr():
                    verdict = self.function(*arguments)
            except BaseException as error:
                raise_if_stop(error)
                raise PropertyError(f"the property {self.name} raised {format_exception(error)}, for {shown}") from None
            if not isinstance(verdict, bool):
                returned = excerpt(repr(verdict), 60)
                raise PropertyError(f"the property {self.name} returned {returned}, not True or False, for {shown}")
            if len(self._verdicts) < MAX_CACHED_VERDICTS:
                self._verdicts[key] = verdict
        return verdict


def load_invariant(spec: str | Callable[..., Any]) -> Invariant:
    """Return the invariant for a function or "path/to/file.py:function". Raises UsageError or SpecificationError."""
    if callable(spec):
        name, function = getattr(spec, "__name__", type(spec).__name__), spec
    else:
        name, function = spec, _load_function(spec)
    return Invariant(name, function, _assign_roles(name, function))


def _load_function(spec: str) -> Any:
    path, attribute = split_file_reference(spec) or (spec, "")
    if not path.endswith(".py") and not attribute:
        raise UsageError(
            f"--property {spec}: the properties of a replica are {', '.join(BUILT_IN)}, and "
            "your own, given as path/to/file.py:function"
        )
    members = vars(run_file(Path(path)).module)
    if not callable(members.get(attribute)):
        names = format_names([key for key, value in members.items() if inspect.isfunction(value)])
        raise UsageError(f"{path} has no function {attribute!r}; its functions: {names}")
    return members[attribute]


def _assign_roles(name: str, function: Callable[..., Any]) -> tuple[str, ...]:
    """Return the roles of a function's required parameters: by their names if those are roles, else by their number."""
    try:
        parameters = read_signature(function).parameters.values()
    except TypeError, ValueError:
        raise SpecificationError(f"the property {name} must be a function of {SIGNATURES}") from None
    names = tuple(one.name for one in parameters if one.default is one.empty and "POSITIONAL_" in one.kind.name)
    if len(names) == 2 and "operations" in names:
        return tuple(one if one == "operations" else "view" for one in names)
    usual = {1: ("view",), 2: ("before", "after"), 3: ("before", "step", "after")}.get(len(names))
    is_mistaken = len(names) == 2 and {"step", "state", "past"} & set(names)  # probably meant for a model
    if usual is None or is_mistaken:
        raise SpecificationError(f"the property {name} takes ({', '.join(names)}); give it {SIGNATURES}")
    return names if set(names) in (set(usual), {"views"}) else usual


def describe_difference(views: Sequence[str], labels: Sequence[str]) -> str:
    """Say where two views, given as JSON, differ: 'text is "ab" at 1 and "a" at 3'."""

    found = list(_find_differences("", json.loads(views[0]), json.loads(views[1])))
    parts = []
    for difference in found[:MAX_DIFFERENCES]:
        path, one, other = _narrow(*difference)
        parts.append(f"{excerpt(path, 80) or 'the view'} is {one} {labels[0]} and {other} {labels[1]}")
    return "; ".join(parts) + (f"; and {len(found) - MAX_DIFFERENCES} more" if len(found) > MAX_DIFFERENCES else "")


def _narrow(path: str, one: Any, other: Any) -> tuple[str, str, str]:
    """Return a path and two values as text. Of values that are too long, return the first part that differs."""
    texts = ["missing" if x is _MISSING else json.dumps(x, ensure_ascii=False, sort_keys=True) for x in (one, other)]
    if max(map(len, texts)) > MAX_VALUE_LENGTH:
        if isinstance(one, list) and isinstance(other, list):
            items = enumerate(zip_longest(one, other, fillvalue=_MISSING))
            inner = (found for at, pair in items for found in _find_differences(f"{path or 'the view'}[{at}]", *pair))
            if len(path) < 80:
                return _narrow(*next(inner))
        equal = next(at for at, pair in enumerate(zip_longest(*texts)) if pair[0] != pair[1])
        if (start := equal - MAX_VALUE_LENGTH // 4) > 0:
            texts = [f"...{text[start:]}" for text in texts]
    return path, excerpt(texts[0], MAX_VALUE_LENGTH), excerpt(texts[1], MAX_VALUE_LENGTH)


def _find_differences(path: str, one: Any, other: Any) -> Iterator[tuple[str, Any, Any]]:
    if isinstance(one, dict) and isinstance(other, dict) and len(path) < 80:
        for key in sorted(one.keys() | other.keys()):
            inner = f"{path}.{key}" if path else key
            yield from _find_differences(inner, one.get(key, _MISSING), other.get(key, _MISSING))
    elif one is _MISSING or other is _MISSING or json.dumps(one, sort_keys=True) != json.dumps(other, sort_keys=True):
        yield path, one, other
