"""Builds models that wrap a model with a buffer, and problems about them."""

import linecache
from collections.abc import Iterator
from dataclasses import is_dataclass, replace
from typing import Any

from precede.checker.core.bounds import Bounds
from precede.checker.core.code.declared_fields import is_frozen
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.problem import Problem
from precede.models import Model
from ...trusted.symexec.translation.rule_model import RuleModel
from .buffer_search import Field


def wrap_model[Wrapper: Model](kind: type[Wrapper], model: Model, *fields: Any) -> Wrapper:
    """Return `kind(model, *fields)`, with the name and the assumptions of the model.

    Analyses of a model's code enter only the user's modules, and follow `__wrapped__` as they do for a decorator.
    """
    members = {name: getattr(model, name) for name in ("load", "channel", "claims", "self_messages", "own_copy_modes")}
    wrapper: Wrapper = type(type(model).__name__, (kind,), members | {"__module__": model.__module__})(model, *fields)
    vars(wrapper)["__wrapped__"] = model
    return wrapper


def with_model(problem: Problem, model: Model, bounds: Bounds) -> Problem:
    """Return the problem for a wrapper of its model, and for other bounds."""
    loaded = replace(problem.calls.loaded, model=model, labels=None, built_in=False, inherited_steps=())
    return replace(problem, calls=ModelCalls(loaded, bounds), bounds=bounds, checks_senders=False)


def build_rule(model: Model, buffer: Field, state: Any, *, must_keep: bool = True) -> RuleModel:
    """Return the rule of a model that has this buffer. `state` is any state of the model.

    The functions that reach the buffer are written as source, so that they are translated like any code of the model.
    """
    lines = ["def read_buffer(part0):", f"    return part0{''.join(buffer)}", "def with_buffer(part0, buffer):"]
    lines += [f"    {statement}" for statement in _write_replacement(state, buffer, 0)]
    source = "\n".join([*lines, "    return part0\n"])
    file = f"(the buffer state{''.join(buffer)} of a {type(state).__name__}, {hash(source):x})"
    linecache.cache[file] = len(source), None, source.splitlines(keepends=True), file
    names: dict[str, Any] = {"__name__": model.__module__, "replace": replace}
    exec(compile(source, file, "exec", dont_inherit=True), names)
    return wrap_model(RuleModel, model, names["read_buffer"], names["with_buffer"], must_keep)


def _write_replacement(record: Any, path: Field, depth: int) -> Iterator[str]:
    """Yield statements that put `buffer` at this path in a record. The variable for a record is named by its depth."""
    name = f"part{depth}"
    if not path:
        yield f"{name} = buffer"
        return
    selector, inner = path[0], f"part{depth + 1}"
    yield f"{inner} = {name}{selector}"
    yield from _write_replacement(eval(f"record{selector}", {"record": record}), path[1:], depth + 1)
    if hasattr(record, "_replace"):
        yield f"{name} = {name}._replace({selector[1:]}={inner})"
    elif isinstance(record, tuple):
        items = (inner if selector == f"[{i}]" else f"{name}[{i}]" for i in range(len(record)))
        yield f"{name} = {', '.join(items)},"
    elif is_dataclass(record) and is_frozen(type(record)):
        yield f"{name} = replace({name}, {selector[1:]}={inner})"
    else:
        yield f"{name}{selector} = {inner}"
