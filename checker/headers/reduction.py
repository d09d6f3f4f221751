"""Builds the reduced model: a subclass that removes some parts from the header of every packet that it transmits.

A removed entry is left out of its collection. Any other removed value is replaced by a constant, so that the receiver's
code still runs but learns nothing from it. The subclass is generated as source in the provable subset of Python. The
prover therefore needs no theory of removals, and proves exactly the code that the searches have run.

A `Part` is a shape (a position in the header) with a *pattern*, which has a condition for each process that indexes it:
in `control[receiver][*]`, a row of a matrix, the first must be the packet's receiver, and the second may be any.
"""

import copy
import dataclasses
import inspect
import linecache
import math
import sys
import traceback
from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from itertools import combinations, count
from types import ModuleType
from typing import Any, NamedTuple

import numpy as np

from precede.checker.core.loading import LoadedModel
from precede.checker.core.model_hooks import find_hooks
from precede.models import Model, Packet, Signal, Step
from .parts import ANY, SAME, Part, collect_cells, is_outer_table
from .shapes import (
    AUTHOR,
    DICTS,
    RECEIVER,
    RELAY,
    SENDER,
    Collection,
    Entry,
    Form,
    Headers,
    Scalar,
    Shape,
    Struct,
    Variants,
    Vector,
)

MODULE_PREFIX = "precede_reduced_"
_module_numbers = count(1)

MODULE = """
def reduce_packet(packet):
    sender, receiver, control = packet.sender, packet.to, packet.control
    if isinstance(packet, Packet):
        return Packet(sender, receiver, packet.message, {packet})
    return Signal(sender, receiver, {signal})

def reduce_step(step):
    return step._replace(packets=tuple(reduce_packet(packet) for packet in step.packets))

def reduce_steps(steps):
    if steps is None:
        return None
    if isinstance(steps, Step):
        return reduce_step(steps)
    return [reduce_step(step) for step in steps]

class Reduced(Original):
    hooks = {hooks!r}
"""
METHOD = """
    def {name}(self, {parameters}):
        return reduce_steps({original}({parameters}))
"""
GENERATOR = """
    def {name}(self, {parameters}):
        for step in {original}({parameters}):
            yield reduce_step(step)
"""
"""A generator must stay one, since it may change a state again after it has yielded it."""
PARAMETERS = {
    "send": "state, message",
    "receive": "state, packet",
    "signal": "state, signal",
    "internal": "state",
    "optional": "state",
}
"""The methods that can transmit in a run without faults."""
BUILT_IN_MODULES = ("builtins", "types")
ROLE_HOLDERS = {SENDER: "sender", RELAY: "sender", RECEIVER: "receiver", AUTHOR: "packet.message.sender"}
"""The expression in the generated code for the process that has each index role."""


class ReducedModel(NamedTuple):
    """A model without some parts of its header, and the function that removes them from one packet."""

    loaded: LoadedModel
    reduce_packet: Callable[[Packet], Packet]


def build_reduced_model(loaded: LoadedModel, headers: Headers, parts: Sequence[Part]) -> ReducedModel:
    """Return the model without these parts."""
    if not parts:
        return ReducedModel(loaded, lambda packet: packet)
    original, writer = type(loaded.model), ExpressionWriter(parts)
    hooks = find_hooks(loaded.model)
    packet, signal = (writer.reduce(shape, "control", ()) for shape in headers)
    source = "".join(writer.functions) + MODULE.format(packet=packet, signal=signal, hooks=tuple(sorted(hooks)))
    model = copy.copy(loaded.model)
    for name in ["send"] if loaded.model.direct else PARAMETERS:
        if name in vars(model) and (name in hooks or hasattr(Model, name)):
            # The constructor has chosen a function. As an attribute of the instance, it would hide the new method.
            callee = f"chosen_{name}"
            writer.globals[callee] = vars(model).pop(name)
        elif name in hooks or (hasattr(Model, name) and getattr(original, name) is not getattr(Model, name)):
            callee = f"super().{name}"
        else:
            continue
        template = GENERATOR if inspect.isgeneratorfunction(getattr(loaded.model, name)) else METHOD
        source += template.format(name=name, original=callee, parameters=PARAMETERS[name])
    module = _execute(source, {"Original": original, "Packet": Packet, "Signal": Signal, "Step": Step} | writer.globals)
    module.Reduced.__name__ = original.__name__  # for error messages
    object.__setattr__(model, "__class__", module.Reduced)
    return ReducedModel(dataclasses.replace(loaded, model=model, inherited_steps=()), module.reduce_packet)


def is_raised_by_reduction(error: BaseException) -> bool:
    """Return whether the cause of a ModelError lies in the removal itself, and so says nothing about the model."""
    frames = traceback.extract_tb(error.__cause__.__traceback__) if error.__cause__ else []
    return any(MODULE_PREFIX in frame.filename and frame.name == "reduce_packet" for frame in frames)


def _execute(source: str, names: dict[str, Any]) -> ModuleType:
    """Run source as a module. It is kept in `linecache`, like a notebook's cell, where the prover can read it."""
    module = ModuleType(f"{MODULE_PREFIX}{next(_module_numbers)}")
    module.__file__ = file = f"{module.__name__}.py"
    linecache.cache[file] = len(source), None, source.splitlines(keepends=True), file
    vars(module).update(names)
    sys.modules[module.__name__] = module
    exec(compile(source, file, "exec", dont_inherit=True), vars(module))
    return module


class ExpressionWriter:
    """Writes expressions, and collects the `globals` and the source of the `functions` to which they refer.

    For example, without `control[receiver]` a vector clock is transmitted as
    `[(0 if key1 + 1 == receiver else item1) for key1, item1 in enumerate(control)]`.

    The writer follows the tree of shapes. In all its methods, `value` is the source of the expression for the original
    value, and `indices` are the sources of the expressions for the processes that lead to it.
    """

    def __init__(self, parts: Sequence[Part]) -> None:
        self.parts = parts
        self._removed_shapes = {cell.shape for cell in collect_cells(parts)}  # wholly, or at some indices
        self.globals: dict[str, Any] = {}
        self.functions: list[str] = []
        self._numbers = count(1)

    def reduce(self, shape: Shape, value: str, indices: tuple[str, ...], is_removed: bool = False) -> str:
        """Return the value without the parts. `is_removed` says that one of them encloses it."""
        if is_removed and isinstance(shape, Scalar) and shape.key and shape not in self._removed_shapes:
            # Of a pair (k, count) that is there for every process k, the k stays. It is written as the index that it
            # repeats, because the value itself may differ from that in a run that was not sampled.
            position, offset = shape.key
            return f"{indices[position]} - 1" if offset else indices[position]
        if is_removed or any(part.shape is shape and part.is_whole for part in self.parts):
            return self._rebuild(shape, value, indices, is_removed=True)
        has_inner_part = any(part.shape in child.walk() for child in shape.children for part in self.parts)
        kept = self._rebuild(shape, value, indices, is_removed=False) if has_inner_part else value
        if condition := self._write_condition(shape, indices):
            return f"({self._rebuild(shape, value, indices, is_removed=True)} if {condition} else {kept})"
        return kept

    def _write_condition(self, shape: Shape, indices: tuple[str, ...]) -> str:
        """Return the test whether a part of this shape covers these indices; "" if the shape has no part."""
        tests = (" and ".join(_compare_roles(part, indices)) or "True" for part in self.parts if part.shape is shape)
        return " or ".join(tests)

    def _rebuild(self, shape: Shape, value: str, indices: tuple[str, ...], is_removed: bool) -> str:
        """Return a copy of the value, made of its reduced contents."""
        match shape:
            case Scalar():
                return self._refer_to(shape.default)
            case Struct():
                return self._rebuild_struct(shape, value, indices, is_removed)
            case Vector():
                return self._rebuild_vector(shape, value, indices, is_removed)
            case Collection():
                return self._rebuild_collection(shape, value, indices, is_removed)
            case Variants() if not is_removed:
                cases = ((form, self.reduce(case, value, indices)) for form, case in shape.cases.items())
                branches = (f"{new} if {self._test_form(form, value)} else " for form, new in cases if new != value)
                return f"({''.join(branches)}{value})"
        return "None"

    def _test_form(self, form: Form, value: str) -> str:
        if form.tag is None:
            return f"isinstance({value}, {self._refer_to(form.cls)})"
        tag = f"frozenset({value})" if issubclass(form.cls, DICTS) else f"{value}[0]"
        return f"{tag} == {self._refer_to(form.tag)}"

    def _rebuild_struct(self, shape: Struct, value: str, indices: tuple[str, ...], is_removed: bool) -> str:
        cls = shape.cls
        fields = {at: self.reduce(field, f"{value}{at}", indices, is_removed) for at, field in shape.fields.items()}
        if issubclass(cls, DICTS):
            return self._convert_dict(cls, value, ", ".join(f"{at.key!r}: {new}" for at, new in fields.items()))
        if not next(iter(fields)).is_attribute:
            items = ", ".join(fields.values())
            if cls is tuple:
                return f"({items},)"
            return f"[{items}]" if cls is list else f"{self._refer_to(cls)}([{items}])"
        changed = {str(at.key): new for at, new in fields.items() if new != f"{value}{at}"}
        keywords = ", ".join(f"{name}={new}" for name, new in changed.items())
        if issubclass(cls, tuple):
            return f"{value}._replace({keywords})"
        function = self._refer_to(dataclasses.replace) if _is_plain_dataclass(cls) else self._write_setter(cls, changed)
        return f"{function}({value}, {keywords})"

    def _write_setter(self, cls: type, changed: dict[str, str]) -> str:
        """Define a function that copies an object with new attributes. Its constructor might compute them again."""
        name = f"replace{next(self._numbers)}"
        is_frozen = any("__setattr__" in vars(base) for base in cls.__mro__ if base.__module__ not in BUILT_IN_MODULES)
        assignment = "object.__setattr__(new_, {0!r}, {0})" if is_frozen else "new_.{0} = {0}"
        body = [f"new_ = {self._refer_to(copy.copy)}(old_)", *map(assignment.format, changed), "return new_"]
        self.functions.append("\n    ".join([f"def {name}(old_, {', '.join(changed)}):", *body]) + "\n")
        return name

    def _rebuild_vector(self, shape: Vector, value: str, indices: tuple[str, ...], is_removed: bool) -> str:
        key, item = self._create_variables()
        own_indices = [f"{key} + 1" if shape.offset else key]
        if shape.is_flat_matrix:
            own_indices = [f"{key} {op} {self._refer_to(math.isqrt)}(len({value})) + 1" for op in ("//", "%")]
        new = self.reduce(shape.item, item, (*indices, *own_indices), is_removed)
        return self._convert_items(shape.cls, f"{new} for {key}, {item} in enumerate({value})")

    def _rebuild_collection(self, shape: Collection, value: str, indices: tuple[str, ...], is_removed: bool) -> str:
        key, item = self._create_variables()
        member = key if shape.is_dict else item
        for index in shape.indices:
            field = member + "".join(map(str, index.path))
            indices += (f"{field} + 1" if index.offset else field,)
        if isinstance(shape.item, Entry):  # a removed entry is filtered out
            condition = "True" if is_removed else self._write_condition(shape.item, indices)
            new = self.reduce(shape.item.content, item, indices)
            test = f" if not ({condition})" if condition else ""
        elif is_removed and is_outer_table(shape):  # a table with fixed keys that is in no other goes with its keys
            new, test = item, " if False"
        else:
            new, test = self.reduce(shape.item, item, indices, is_removed), ""
        if shape.is_dict:
            return self._convert_dict(shape.cls, value, f"{key}: {new} for {key}, {item} in {value}.items(){test}")
        return self._convert_items(shape.cls, f"{new} for {item} in {value}{test}")

    def _convert_items(self, cls: type, items: str) -> str:
        if cls is np.ndarray:
            return f"{self._refer_to(np.array)}([{items}])"
        displays: dict[type, str] = {list: f"[{items}]", set: f"{{{items}}}"}
        return displays.get(cls) or f"{self._refer_to(cls)}({items})"

    def _convert_dict(self, cls: type, old: str, items: str) -> str:
        factory = f"{old}.default_factory, " if cls is defaultdict else ""
        return f"{{{items}}}" if cls is dict else f"{self._refer_to(cls)}({factory}{{{items}}})"

    def _create_variables(self) -> tuple[str, str]:
        number = next(self._numbers)
        return f"key{number}", f"item{number}"

    def _refer_to(self, constant: Any) -> str:
        """Return a literal, a built-in name, or the name of a new global."""
        if constant is None or type(constant) in (int, bool, str):
            return repr(constant)
        if constant in (tuple, list, dict, set, frozenset):
            return str(constant.__name__)
        name = f"CONSTANT{next(self._numbers)}"
        self.globals[name] = constant
        return name


def _compare_roles(part: Part, indices: tuple[str, ...]) -> Iterator[str]:
    """Yield the comparisons that hold exactly if the indices match the pattern of the part.

    An item of a pattern is a named role such as "receiver", `ANY` process, or a letter. Equal letters are one process:
    `SAME` is any, as in the diagonal `control[j][j]`, and k, l, ... are different ones without a named role.
    """
    named = part.shape.named_roles
    lettered = []
    for role, index in zip(part.pattern, indices, strict=True):
        if role in named:
            yield f"{index} == {ROLE_HOLDERS[role]}"
            if AUTHOR in named and role != AUTHOR:  # on the first hop, or on the way back, the author has two roles
                yield f"{index} != {ROLE_HOLDERS[AUTHOR]}"
        elif role != ANY:
            lettered.append((role, index))
            if role != SAME:
                yield from (f"{index} != {ROLE_HOLDERS[other]}" for other in named)
    for (role, index), (other_role, other_index) in combinations(lettered, 2):
        yield f"{index} {'==' if role == other_role else '!='} {other_index}"


def _is_plain_dataclass(cls: Any) -> bool:
    """Return whether the constructor is a generated one that only stores each field."""
    if "__dataclass_params__" not in vars(cls) or hasattr(cls, "__post_init__"):
        return False
    is_generated = cls.__dataclass_params__.init and cls.__init__.__code__.co_filename == "<string>"
    return bool(is_generated) and all(field.init for field in dataclasses.fields(cls))
