"""Support for batches, atomic delivery, optional steps, recovery and failure detection (docs/guides/protocols.md).

A *hook* is one of the methods `optional`, `recover` and `peer_crashed`, which a model may define.
"""

from __future__ import annotations

import inspect
from collections.abc import Iterable, Iterator
from types import CodeType
from typing import Any, NamedTuple

from precede.models import Message, Model, Packet, Signal, Step
from .identity import Shape, deduplicate, freeze, thaw
from .incarnations import tag_of

HOOKS = {"optional": ("state",), "recover": ("state",), "peer_crashed": ("state", "process")}
"""The parameters of each hook."""

MAX_CUT_PACKETS = 10
"""With --partial-sends, the most packets of one step: a crash can cut off any subset of them."""


class AtomicDelivery(tuple[Message, ...]):
    """Messages that one step delivers at once. They are checked as a set, so their order here means nothing."""

    __slots__ = ()


def atomic(messages: Iterable[Message]) -> tuple[Message, ...]:
    """Return the value of `Step.delivered` that delivers `messages` atomically."""
    ordered = sorted(messages, key=lambda m: (m.sender, m.number, tag_of(m), sorted(m.dests)))
    return AtomicDelivery(ordered) if len(ordered) > 1 else tuple(ordered)


class OptionalStep(Step):
    """An internal step that fairness does not force."""

    __slots__ = ()


class Crashed(NamedTuple):
    """The control information of a *crash notice*: the signal by which the failure detector reports a crash."""

    process: int
    kind: str = "crash notice"


def is_crash_notice(packet: Packet | Signal) -> bool:
    """Return whether a packet comes from the failure detector. It is then neither lost, duplicated nor queued."""
    return type(packet.control) is Crashed


def messages_in(control: Any) -> tuple[Message, ...]:
    """Return the distinct messages inside a packet's control information."""
    found, stack = [], [freeze(control)]
    while stack:
        form = stack.pop()
        if isinstance(form, Message):
            found.append(form)
        elif type(form) is tuple and form and type(form[0]) is Shape and issubclass(form[0].kind, Message):
            found.append(thaw(form))
        elif isinstance(form, tuple | frozenset):
            stack += form
    return deduplicate(filter(is_well_formed, found))


def is_well_formed(message: Any) -> bool:
    """Return whether a value is a `Message` with fields of the right types."""
    if not isinstance(message, Message) or not isinstance(message.dests, frozenset):
        return False
    return all(isinstance(number, int) and 0 <= number < 2**31 for number in message[:2])


def find_hooks(model: Model) -> tuple[frozenset[str], dict[str, str]]:
    """Return the hooks of a model, and for each other method with a hook's name the reason why it is none.

    A model that is older than the hooks may have a helper of the same name. So a method is a hook only if the model
    does not use it itself, and if its parameters fit. The attribute `hooks`, a tuple of names, overrides this test.
    """
    defined = [name for name in HOOKS if inspect.isroutine(getattr(type(model), name, None))]
    declared = getattr(model, "hooks", None) if defined else None
    if isinstance(declared, tuple | list) and all(name in defined for name in declared):
        return frozenset(declared), {}
    helpers = {name: reason for name in defined if (reason := _explain_helper(model, name, defined))}
    return frozenset(defined) - helpers.keys(), helpers


def _explain_helper(model: Model, name: str, defined: list[str]) -> str | None:
    """Return why the method `name` is a helper of the model, and how to make it a hook; None if it is a hook."""
    try:
        inspect.signature(getattr(model, name)).bind(*HOOKS[name])
    except (TypeError, ValueError):
        return f"its parameters differ from `def {name}(self, {', '.join(HOOKS[name])})`"
    members = (member for cls in type(model).__mro__ for key, member in vars(cls).items() if key != name)
    if any(name in code.co_names for code in _reachable_code(members, getattr(type(model), name))):
        return f"the model uses that name itself; if precede should call it too, list it: hooks = {tuple(defined)!r}"
    return None


def _reachable_code(members: Iterable[Any], excluded: Any) -> Iterator[CodeType]:
    """Yield the code of methods and properties, of their nested functions, and of the functions of their own modules
    that they name."""
    stack, seen = list(members), {id(excluded)}
    while stack:
        member = stack.pop()
        if id(member) in seen:
            continue
        seen.add(id(member))
        if not inspect.isfunction(member):
            if isinstance(member, property) or inspect.ismethoddescriptor(member):
                stack += filter(None, (getattr(member, part, None) for part in ("fget", "func", "__wrapped__")))
            continue
        stack += [member.__wrapped__] if hasattr(member, "__wrapped__") else []
        codes = [member.__code__]
        for code in codes:
            yield code
            codes += [constant for constant in code.co_consts if isinstance(constant, CodeType)]
            named = map(member.__globals__.get, code.co_names)
            stack += [
                value for value in named if callable(value) and getattr(value, "__module__", "") == member.__module__
            ]
