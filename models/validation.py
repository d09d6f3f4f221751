"""Finds misspelt names and wrong values among the attributes of a user's model.

Python accepts `laod = "broadcast"` and `direct = "False"`, and either would silently change what is checked. The
checker and the runtime both ask `find_mistake` when they load a model.

The *interface* is the attributes and methods of `Model` that a user may define (`NAMES`). There are four kinds of
mistake, each with a `_find_*` function that yields one line for each occurrence: a misspelt name, a colon in place of
`=`, a class attribute that an inherited dataclass field overrides, and a wrong value.
"""

from __future__ import annotations

import ast
import inspect
import re
import warnings
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from contextlib import suppress
from dataclasses import MISSING, Field, fields
from difflib import get_close_matches
from functools import cached_property
from itertools import chain
from typing import Any, get_args

from .attribute_uses import Use, find_use, is_built_in_class, is_read_from_class
from .interface import Channel, Load, Model, SelfMessages
from .introspection import read_annotations, read_signature

CHOICES = {"load": get_args(Load), "channel": get_args(Channel), "self_messages": get_args(SelfMessages)}
"""The attributes that take one of a few strings, with these strings. `FLAGS` take a bool, and `TEXTS` any string."""
FLAGS = ("direct", "semantic", "self_addressed")
TEXTS = ("title", "source", "status", "assumes", "size")
HOOKS = {"optional": ("state",), "recover": ("state",), "peer_crashed": ("state", "process")}
"""The parameters of each hook: a method that `Model` lacks, and that precede calls if a model defines it."""
COLLECTIONS = {
    "claims": (),
    "waives": ("Integrity", "SendProgress"),
    "own_copy_modes": ("network", "at-send"),
    "hooks": tuple(HOOKS),
}
"""The attributes that list names, with the names that each may list. For `claims` these are the `Properties`."""
Properties = Mapping[str, tuple[str, ...]]
"""The checker's built-in properties, each with other terms by which users may ask for it."""
METHODS = HOOKS | {
    name: tuple(read_signature(member).parameters)[1:]
    for name, member in vars(Model).items()
    if inspect.isfunction(member) and not name.startswith("_")
}
"""The parameters of each method of the interface."""
REQUIRED_METHODS = ("start", "send", "receive")
CLASS_METHODS = ("readings", "parameters")
NAMES = (*CHOICES, *FLAGS, *COLLECTIONS, *TEXTS, *METHODS)

LONG_NAME = 8
"""From this length on, a name is still recognised after two typos. Shorter ones would then match unrelated words."""


def find_mistake(model: Model | type[Model], properties: Properties | None = None) -> str | None:
    """Return one line on the first misspelt attribute or wrong value of a model; None if there is none.

    For a class, this leaves out what only an instance has: what `__init__` sets, and the values of properties.
    A name that looks misspelt, but that the user's code may read, is no mistake: it gets a warning.
    Without `properties` `claims` is not examined; the runtime has no use for it.
    """
    cls = model if isinstance(model, type) else type(model)
    parts = [] if isinstance(model, type) else [part for part in vars(model).values() if isinstance(part, Model)]
    if is_built_in_class(cls):
        return next(filter(None, (find_mistake(part, properties) for part in parts)), None)
    properties = properties or {}
    mistakes = chain(
        _find_misspellings(model, cls, properties),
        _find_annotated_values(cls, properties),
        _find_ignored_defaults(model, cls),
        _find_wrong_values(model, cls, properties),
    )
    return next(mistakes, None)


def find_hidden_values(model: Model) -> dict[str, Any]:
    """Return the class attributes that the default of an inherited dataclass field hides in a model, by name.

    After `class Mine(SA): K = 5`, the inherited `__init__` still sets the K of SA.
    """
    hidden = {}
    for field in fields(model):
        written = inspect.getattr_static(type(model), field.name, MISSING)
        if written is MISSING or _is_descriptor(written) or isinstance(written, Field):
            continue
        with suppress(Exception):  # values that cannot be compared
            value = getattr(model, field.name)
            default = field.default if field.default_factory is MISSING else field.default_factory()
            if written is not default and value == default != written:
                hidden[field.name] = written
    return hidden


def _find_ignored_defaults(model: Model | type[Model], cls: type[Model]) -> Iterator[str]:
    """Yield a line for each class attribute that an inherited field overrides (`find_hidden_values`).

    `claims` is exempt: only precede reads it, and takes it from the class. A value that the model itself reads from its
    class has some effect, so it gets only a warning.
    """
    for name, value in ({} if isinstance(model, type) else find_hidden_values(model)).items():
        if name == "claims":
            continue
        shown = _show(value)
        if is_read_from_class(cls, name):
            warnings.warn(
                f"{cls.__name__}.{name} is {shown}, but self.{name} is {_show(getattr(model, name))}, since {name} is "
                "a field of a base class",
                stacklevel=1,
            )
            continue
        metadata = cls.__dataclass_fields__[name].metadata
        kind = next((kind for kind in ("parameter", "reading") if kind in metadata), None)
        declaration = f"{name}: {type(value).__name__} = {f'{kind}(...)' if kind else shown}"
        yield (
            f"{cls.__name__}.{name} = {shown} has no effect, since {name} is a field of a base class: put "
            f"@dataclass(frozen=True) above the class, and write `{declaration}`"
            + (f" with the default {shown}" if kind else "")
        )


def _find_annotated_values(cls: type[Model], properties: Properties) -> Iterator[str]:
    """Yield a line for each attribute with a colon in place of `=`, such as `load: "broadcast"`."""
    known = {*NAMES, *(field.name for field in fields(cls))}
    for owner in (base for base in cls.__mro__ if not is_built_in_class(base)):
        for name, value in read_annotations(owner).items():
            if name not in known or name in vars(owner):
                continue
            if isinstance(value, str):
                with suppress(ValueError, SyntaxError):
                    value = ast.literal_eval(value)  # under `from __future__ import annotations`
            # A string may be a real annotation, such as "str", unless it looks like a value of this attribute.
            is_type_name = isinstance(value, str) and not (
                name in CHOICES | COLLECTIONS and _fits(name, value, properties)
            )
            if not is_type_name and (isinstance(value, str | int | float) or _is_collection(value)):
                yield f"{owner.__name__}.{name} has a colon in place of =: write `{name} = {_show(value)}`"


def suggest_property(text: str, properties: Properties) -> str | None:
    """Return the built-in property that `text` probably means, such as Delivery for "liveness"; None if none."""
    names = {_normalize(term): name for name, terms in properties.items() for term in (name, *terms)}
    near = get_close_matches(_normalize(text), names, 1, 0.7)
    return names[near[0]] if near else None


def _suggest_value(attribute: str, text: str, properties: Properties) -> str | None:
    """Return the allowed value of an attribute that `text` probably means; None if none."""
    if attribute == "claims":
        return suggest_property(text, properties)
    return next(iter(get_close_matches(text.lower(), (CHOICES | COLLECTIONS)[attribute], 1, 0.75)), None)


def _find_misspellings(model: Model | type[Model], cls: type[Model], properties: Properties) -> Iterator[str]:
    """Yield a line for each member that resembles one of the interface in name and value, and that nothing reads.

    All three are required, since users are free to have a helper `signals`, or a counter `loads`.
    """
    inherited = {name for base in cls.__mro__ if is_built_in_class(base) for name in vars(base)}
    options = {field.name for field in fields(cls) if field.metadata.keys() & {"parameter", "reading"}}
    owners = [base for base in cls.__mro__[:-1] if not is_built_in_class(base)]
    namespaces: list[tuple[str, Mapping[str, Any]]] = [(owner.__name__, vars(owner)) for owner in owners]
    if not isinstance(model, type):
        namespaces.insert(0, (cls.__name__, vars(model)))
    defined: set[str] = set()
    for owner, namespace in namespaces:
        defined |= namespace.keys()  # a misspelt name is harmless if its class, or a subclass, has the right one too
        for name in list(namespace):
            if name in NAMES or name in inherited or name in options or name.startswith("_"):
                continue
            for meant in (meant for meant in NAMES if meant not in defined and _is_misspelling(name, meant)):
                if meant in REQUIRED_METHODS and getattr(cls, meant) is getattr(Model, meant):
                    yield f"{cls.__name__} does not define {meant}, but {name}: did you mean {meant}?"
                elif _could_be_meant(model, name, meant, properties):
                    advice = f"did you mean {meant}? If not, begin its name with an underscore"
                    if (use := find_use(cls, name)) is Use.NONE:
                        yield f"{owner}.{name} is never used: {advice}"
                    elif use is Use.POSSIBLE and not isinstance(model, type):
                        warnings.warn(f"{owner}.{name} may never be used: {advice}", stacklevel=1)


def _normalize(name: str) -> str:
    return re.sub(r"[-_ ]", "", name.lower())


def _is_misspelling(name: str, meant: str) -> bool:
    """Return whether `name` is `meant` with a typo, in another case or with a prefix, as in `laod` or `on_receive`."""
    written, right = _normalize(name), _normalize(meant)
    if meant in TEXTS:
        # These change no verdict, so other words (side, sources) get the benefit of the doubt.
        return _is_within_edits(written, right, 1) and len(written) <= len(right) and set(written) <= set(right)
    edits = 2 if len(right) >= LONG_NAME else 1
    return _is_within_edits(written, right, edits) or written in (f"on{right}", f"is{right}")


def _is_within_edits(a: str, b: str, edits: int) -> bool:
    """Return whether `edits` insertions, deletions, replacements or swaps of neighbours can turn `a` into `b`."""
    while a and b and a[0] == b[0]:
        a, b = a[1:], b[1:]
    if a == b or not edits or abs(len(a) - len(b)) > edits:
        return a == b
    rests = [(a[1:], b), (a, b[1:]), (a[1:], b[1:]), *([(a[2:], b[2:])] if a[:2] == b[1::-1] else [])]
    return any(_is_within_edits(*rest, edits - 1) for rest in rests)


def _could_be_meant(model: Model | type[Model], name: str, meant: str, properties: Properties) -> bool:
    """Return whether the member `name`, behind whichever decorators, could serve as the attribute `meant`."""
    member = inspect.getattr_static(model, name, None)
    if isinstance(model, type) and _is_descriptor(member):
        return False  # the instance will tell
    try:
        # A cached property would store its value in the model.
        value = member.func(model) if isinstance(member, cached_property) else getattr(model, name)
        return _fits(meant, value, properties)
    except Exception:  # a property that fails
        return False


def _is_descriptor(value: Any) -> bool:
    return hasattr(type(value), "__get__")


def _fits(attribute: str, value: Any, properties: Properties) -> bool:
    """Return whether `value` looks like one that was meant for an attribute of the interface, even if it is wrong."""
    if attribute in METHODS:
        return callable(value) and not isinstance(value, type) and _accepts(value, METHODS[attribute])
    if attribute in TEXTS:
        return isinstance(value, str)
    if attribute in FLAGS:
        return isinstance(value, bool) or (isinstance(value, str) and value.lower() in ("true", "false"))
    items = value if attribute in COLLECTIONS and _is_collection(value) else [value]
    return any(isinstance(item, str) and _suggest_value(attribute, item, properties) for item in items)


def _accepts(function: Callable[..., Any], arguments: Iterable[str]) -> bool:
    try:
        read_signature(function).bind(*arguments)
    except TypeError, ValueError:
        return False
    return True


def _is_collection(value: Any) -> bool:
    return isinstance(value, tuple | list | set | frozenset)


def _find_wrong_values(model: Model | type[Model], cls: type[Model], properties: Properties) -> Iterator[str]:
    """Yield a line for each attribute of the interface whose value has a wrong type, or is not allowed."""
    for name in (*NAMES, *CLASS_METHODS):
        try:
            value = getattr(model, name)
        except Exception:  # an absent hook; or a property that fails, which is reported where it is needed
            continue
        is_computed = isinstance(model, type) and _is_descriptor(value) and not callable(value)
        if is_computed or isinstance(value, Field) or not (advice := _advise(cls, name, value, properties)):
            continue
        # Precede can do without these, so a model may use their names for something else.
        if name in (*TEXTS, *HOOKS, "hooks") and find_use(cls, name) is not Use.NONE:
            continue
        yield f"{cls.__name__}.{name} is {_show(value)}: {advice}"


def _show(value: Any) -> str:
    return "a method" if inspect.isroutine(value) else " ".join(f"{value!r:.80}".split())


def _advise(cls: type[Model], name: str, value: Any, properties: Properties) -> str | None:
    """Return what to write in place of the value of an attribute; None if the value is right."""
    if name in TEXTS:
        return None if isinstance(value, str) else "give a string"
    if name in FLAGS:
        if inspect.isroutine(value):
            return f"put @property above it, or write {name} = True or False"
        return None if _is_boolean(value) else f"{name} must be True or False"
    if name in CHOICES:
        return _advise_choice(name, value, CHOICES[name], properties)
    if name in COLLECTIONS:
        return _advise_collection(cls, name, value, properties)
    if name in CLASS_METHODS:
        return None if callable(value) else f"Model has a method of that name; declare each with {name[:-1]}(...)"
    is_switched_off = name in HOOKS and value is None
    return None if callable(value) or is_switched_off else f"write `def {name}(self, {', '.join(METHODS[name])})`"


def _is_boolean(value: Any) -> bool:
    return isinstance(value, int) and value in (0, 1)


def _advise_choice(name: str, value: Any, allowed: Collection[str], properties: Properties) -> str | None:
    if isinstance(value, str) and value in allowed:
        return None
    near = _suggest_value(name, value, properties) if isinstance(value, str) else None
    choices = f"give one of {', '.join(allowed)}"
    return f"{choices}; did you mean {near!r}?" if near else choices


def _advise_collection(cls: type[Model], name: str, value: Any, properties: Properties) -> str | None:
    allowed = COLLECTIONS[name] or tuple(properties)
    if not allowed:
        return None
    if not _is_collection(value):
        example = (isinstance(value, str) and _suggest_value(name, value, properties)) or allowed[0]
        return f"give a tuple of names, such as {(example,)!r}"
    for item in value:
        if advice := _advise_choice(name, item, allowed, properties):
            return f"in place of {item!r:.40}, {advice}"
        if name == "hooks" and not callable(getattr(cls, item, None)):
            return f"the class has no method {item}"
    return None
