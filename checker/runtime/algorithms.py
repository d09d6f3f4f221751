"""Loads the model that a node runs, and says what all nodes of a group must have in common, whoever its members are.

That `Identity` is the algorithm and the group's name. Nodes compare it as a text, their *description*. For a user's
model it has a digest of the code.
"""

import re
from collections.abc import Container
from dataclasses import fields
from difflib import get_close_matches
from functools import cached_property, lru_cache
from pathlib import Path
from types import ModuleType
from typing import Any
from zlib import crc32

from precede.checker.imports.files import import_for_good
from precede.models import Model
from precede.models.catalog import CATALOG
from precede.models.centralised import Centralised
from precede.models.references import split_file_reference
from precede.models.validation import find_mistake
from precede.models.wrapped import WRAPPERS, wrapped
from .code_walk import describe_plain_value
from .errors import SetupError
from .model_code import ModelCode
from .roster import Roster
from .value_text import normalise_repr

AnyModel = str | type[Model] | Model
"""A built-in name such as "ks", "path/to/file.py:Class", a subclass of Model, or an instance of one."""
MAX_NAME_LENGTH = 200
_DIGEST = re.compile(r" with code ([0-9a-f]{12}) for ")
_MEMBERS = re.compile(r" for (?:\d+|the) processes")


def load_model(spec: AnyModel) -> Model:
    """Return the model that `spec` names. Raises SetupError if there is none, or if it cannot run over a network."""
    model: Any = _find_by_name(spec) if isinstance(spec, str) else spec
    if isinstance(model, type) and issubclass(model, Model):
        try:
            model = model()
        except TypeError as error:
            raise SetupError(f"{model.__name__} cannot be made without arguments ({error}): give an instance") from None
    if not isinstance(model, Model):
        raise SetupError(f"{spec!r} is not a model: give a built-in name, or a subclass of precede.models.Model")
    if mistake := find_mistake(model):
        raise SetupError(mistake)
    for method in ("start", "send", "receive"):
        if getattr(type(model), method) is getattr(Model, method):
            raise SetupError(f"{type(model).__name__} does not define {method}")
    name = spec if isinstance(spec, str) else type(model).__name__
    if model.channel == "rendezvous":
        raise SetupError(
            f"{name} cannot run over a network: it assumes rendezvous, where a send and its receipt are one step"
        )
    if type(model).joint is not Model.joint:
        raise SetupError(f"{name} cannot run over a network: it has joint steps, which change all processes at once")
    return model


def has_claim(model: Model, property: str) -> bool:
    """Return whether a model says that it has this property."""
    claims = model.claims  # `find_mistake` has not examined it
    return isinstance(claims, Container) and property in claims


def keeps_total_order(model: Model) -> bool:
    """Return whether any two members deliver their common messages in one order, which a hand-over must then keep."""
    # Its paper does not claim that, but one process puts all messages into a row.
    is_sequenced = isinstance(model, Centralised) and model.path == "a"
    return is_sequenced or has_claim(model, "TotalOrder")


def _find_by_name(spec: str) -> Any:
    name, _, wrapper = spec.partition("@")
    if name in CATALOG and not wrapper:
        return CATALOG[name]
    if name in CATALOG and wrapper in WRAPPERS:
        try:
            return wrapped(CATALOG[name](), wrapper)
        except ValueError as error:
            raise SetupError(f"{spec}: {error}") from None
    path, class_name = split_file_reference(spec) or (spec, "")
    if not class_name:
        similar = get_close_matches(spec.lower(), CATALOG, 1, 0.5)
        hint = f"did you mean {similar[0]}?" if similar else "`precede list` names them."
        raise SetupError(f"no built-in model is called {spec!r}: {hint} Give your own as a class, or as file.py:Class")
    module = _import_file(Path(path))
    if not hasattr(module, class_name):
        raise SetupError(f"{path} has no class {class_name!r}")
    return getattr(module, class_name)


def _import_file(path: Path) -> ModuleType:
    """Import a file for good. A node is part of an application, and shares the modules that this has imported."""
    try:
        path.open("rb").close()
    except OSError as error:
        raise SetupError(f"cannot read {path}: {error.strerror}") from None
    if path.suffix != ".py":
        raise SetupError(f"{path} is not a Python file")
    try:
        return import_for_good(path)
    except Exception as error:
        raise SetupError(f"{path} cannot be loaded: {type(error).__name__}: {error}") from error


def is_built_in(model: Model) -> bool:
    """Return whether a model comes with precede, with all that it wraps. Its values are then known to be immutable."""
    parts = (part for part in vars(model).values() if isinstance(part, Model))
    return type(model).__module__.startswith("precede.models.") and all(map(is_built_in, parts))


def find_code(model: Model) -> ModelCode:
    """Return the code of a model. That of a built-in one never changes, so it is found only once."""
    return _find_built_in_code(model) if is_built_in(model) else ModelCode(model)


_find_built_in_code = lru_cache(maxsize=64)(ModelCode)


def describe_algorithm(model: Model, code: ModelCode) -> str:
    """Return the text that must be equal at all nodes, such as "SA(K=5)" or "Mine() with code 1f3a07c2d9e4".

    A user's model is identified by its code, unless it has an attribute `version`.
    """
    text = _describe_value(model)
    if is_built_in(model):
        return text
    version = getattr(model, "version", None)
    return f"{text} version {version}" if isinstance(version, int | str) else f"{text} with code {code.digest()}"


def read_algorithm(description: str) -> str:
    """Return the part of a description that names the algorithm."""
    return _MEMBERS.split(description)[0]


def advise_on_code(own: str, other: str) -> str:
    """Return a sentence to append to a refusal if two descriptions have different digests of code; else ""."""
    if _DIGEST.findall(own) == _DIGEST.findall(other):
        return ""
    return (
        ". Restore the model's code. To allow edits, give its class an attribute such as `version = 1` before a "
        "group's first start"
    )


def explain_missing_source(model: Model) -> str | None:
    """Return a warning if nodes cannot notice a change of the model's code, and no `version` stands in for that."""
    if is_built_in(model) or isinstance(getattr(model, "version", None), int | str) or find_code(model).has_source:
        return None
    return "the model has no source file, so its code is not compared with that of its peers or its stored state"


def _describe_value(value: Any) -> str:
    """Like `repr`, but without fields that have their default."""
    if isinstance(value, Model):
        changed = [field.name for field in fields(value) if getattr(value, field.name) != field.default]
        names = changed + _list_other_settings(value)
        settings = ", ".join(f"{name}={_describe_value(getattr(value, name))}" for name in names)
        return f"{type(value).__name__}({settings})"
    if isinstance(value, frozenset):
        return "{" + ", ".join(sorted(map(_describe_value, value))) + "}"
    if isinstance(value, tuple):
        return "(" + ", ".join(map(_describe_value, value)) + ")"
    return type(value).__qualname__ if " at 0x" in repr(value) else normalise_repr(repr(value))


def _list_other_settings(model: Model) -> list[str]:
    """Return the attributes that a model's own `__init__` may have set: public, immutable, and no cached result."""
    declared = {field.name for field in fields(model)}
    return [
        name
        for name, value in sorted(vars(model).items())
        if name not in declared
        and not name.startswith("_")
        and not isinstance(getattr(type(model), name, None), cached_property)
        and describe_plain_value(value) is not None
    ]


class Identity:
    """The identity of a group that runs `model`. `name` is None for a group without one. Raises SetupError."""

    def __init__(self, model: Model, code: ModelCode, self_addressed: bool, name: str | None) -> None:
        if name is not None and not (isinstance(name, str) and name.isprintable() and 0 < len(name) <= MAX_NAME_LENGTH):
            raise SetupError(f"group={name!r:.60}: give a name of 1 to {MAX_NAME_LENGTH} printable characters")
        self.code, self.algorithm = code, describe_algorithm(model, code)
        self._settings = ", with self-addressed messages" if self_addressed else ""
        if name is not None:
            self._settings += f', in the group "{name}"'
        self.checksum = crc32((self.algorithm + self._settings).encode())
        """The number by which envelopes name the group."""

    def describe(self, roster: Roster) -> str:
        """Return the text that the nodes of an epoch compare, such as "KS() for 3 processes"."""
        return self.algorithm + self.describe_group(roster)

    def describe_group(self, roster: Roster) -> str:
        """Return the part of a description that follows the algorithm."""
        if roster.epoch > 1:
            return f" for the processes {roster} of epoch {roster.epoch}{self._settings}"
        return f" for {len(roster.members)} processes{self._settings}"
