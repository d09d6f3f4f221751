"""Follows values through the calls of one run, from the lines that assigned them to the expressions that read them.

It gives each `Evaluation` its origins, as `assignments` defines them. Code without probes, such as a library's, is
taken to read all of its arguments.
"""

from __future__ import annotations

import ast
import builtins
import re
from collections import defaultdict
from collections.abc import Iterable, Sequence, Set
from functools import lru_cache
from itertools import chain, count
from typing import Any

from precede.models import Packet, Signal, Step
from .assignments import UNCHANGED, Assignments, Link
from .causes import called_name
from .condition_text import indexed_source
from .evaluations import DECISIONS, Evaluation, Probe, format_object, show_value
from .parts import WHOLE, has_fields, is_atom, normalise_key, parts_of

COPIERS = ("dict", "list", "tuple", "copy", "deepcopy", "replace", "_replace")
ITERATORS = ("enumerate", "items", "iter", "keys", "list", "values", "zip")
KEYED_METHODS = ("get", "pop", "setdefault")
MUTATORS = ("add", "append", "clear", "discard", "extend", "insert", "pop", "remove", "reverse", "sort", "update")
"""Methods that count as assignments even if they change nothing. Other calls count if they change an argument."""
UNKNOWN = object()


class DataFlow:
    """The `Observer` of all calls of one run."""

    def __init__(self) -> None:
        self.assignments = Assignments()
        self.origins: dict[Evaluation, set[Link]] = {}
        self.times: dict[Evaluation, int] = {}
        """When each evaluation got its value, on the clock of the links."""
        self.state_origins: Set[Link] = set()
        """The origins of the state in the next call of the model."""
        self._clock = count(1)
        self._variables: defaultdict[Probe, dict[str, tuple[Any, set[Link]]]] = defaultdict(dict)
        self._results: defaultdict[Evaluation | None, set[Link]] = defaultdict(set)
        """What functions have returned or yielded to an expression that is still running."""
        self._old_texts: dict[Evaluation, str] = {}
        self._old_parts: dict[Evaluation, Any] = {}
        """Both are kept for a container that a call or an assignment may be about to change."""

    def begin(self, probe: Probe, parameters: dict[str, Any]) -> None:
        """Give each parameter the origins of the arguments that are the same object."""
        if len(probe.log.calls) == 1:
            self._results.clear()
        arguments = [one for one in probe.caller.operands if one in self.origins] if probe.caller else []
        for index, (name, value) in enumerate(parameters.items()):
            # If there is none, a function such as `map` or `sorted` has taken the value out of one of its arguments.
            origins = {self._link(one) for one in arguments if one.value is value} or self.read(arguments)
            is_state = len(probe.log.calls) == 1 and index == 1
            self._variables[probe][name] = value, {*self.state_origins} if is_state else origins

    def leave(self, evaluation: Evaluation) -> None:
        """Find the origins of a value, and record what its expression has assigned."""
        site, value, iterable = evaluation.site, evaluation.value, evaluation.iterable
        origins = self._results.pop(evaluation.parent if iterable else evaluation, set())
        if iterable:
            origins |= self.origins[iterable]
        elif not _is_passed_on(evaluation):
            origins |= self._find_origins(evaluation)
        if site.role in (*DECISIONS, "iterable") and not iterable:
            origins |= self.assignments.read_contents(value)
        self.origins[evaluation], self.times[evaluation] = origins, next(self._clock)
        if site.role == "result":
            self._results[evaluation.parent].add(self._link(evaluation))
        elif site.role == "test":
            self._record_skips(evaluation)
        if target := site.target if iterable else isinstance(site.node, ast.NamedExpr) and site.node.target:
            self._assign(target, value, origins, evaluation)
        if not is_atom(value):
            self._old_parts[evaluation] = parts_of(value)
            is_argument = evaluation.parent and isinstance(evaluation.parent.site.node, ast.Call)
            if is_argument and not isinstance(value, tuple | frozenset):
                self._old_texts[evaluation] = format_object(value)

    def store(self, value: Evaluation, updated: Any) -> None:
        """Record an assignment, an update such as `+=`, or a `del`."""
        for target in value.site.targets:
            if value.site.role != "update":
                self._assign(target, value.value, self.origins[value], value)
                continue
            if isinstance(target, ast.Name):
                old, origins = self._look_up(value.probe, target.id)
            else:
                container, key, origins = self._read_target(target, value.probe)
                old, updated = self._get_old_and_new(container, key)
            is_in_place = old is updated and not is_atom(old)
            contents = set() if is_in_place else self.assignments.read_contents(old)
            link = self._assign(target, updated, origins | contents | self.read([value]), value)
            if is_in_place:
                self.assignments.assign(updated, WHOLE, link)

    def read(self, evaluations: Iterable[Evaluation]) -> set[Link]:
        """Return the origins of values with all their parts."""
        contents = self.assignments.read_contents
        return {link for one in evaluations for link in (*self.origins.get(one, ()), *contents(one.value))}

    def take_results(self) -> set[Link]:
        """Return the origins of what the last call of the model has returned or yielded."""
        return self._results.pop(None, set())

    def _link(self, evaluation: Evaluation, value: str = "") -> Link:
        return Link(evaluation, next(self._clock), self.origins[evaluation], value, _is_move(evaluation))

    def _look_up(self, probe: Probe, name: str) -> tuple[Any, set[Link]]:
        """Return the value and the origins of a variable."""
        return self._find_scope(probe, name).get(name, (UNKNOWN, set()))

    def _find_scope(self, probe: Probe, name: str) -> dict[str, tuple[Any, set[Link]]]:
        """Return the variables of a call or, if only that has the name, of an enclosing function's call."""
        calls = chain([probe], (call for call in reversed(probe.log.calls) if call.sites is probe.sites))
        return next((self._variables[call] for call in calls if name in self._variables[call]), self._variables[probe])

    def _read_target(self, node: ast.expr, probe: Probe) -> tuple[Evaluation, Any, set[Link]]:
        """For `container[key]` or `container.key`, return the container, the key, and the origins of part and key."""
        assert isinstance(node, ast.Attribute | ast.Subscript)
        container = probe.latest[node.value]
        index = probe.latest.get(node.slice) if isinstance(node, ast.Subscript) else None
        key = node.attr if isinstance(node, ast.Attribute) else WHOLE
        key = normalise_key(container.value, index.value) if index else key
        origins = self.assignments.read_part(container.value, key, self.origins[container])
        return container, key, origins | self.read([index] if index else [])

    def _get_old_and_new(self, container: Evaluation, key: Any) -> tuple[Any, Any]:
        """Return a part as it was when its container was evaluated, and as it is now."""
        if key is WHOLE:
            return UNKNOWN, UNKNOWN
        return self._old_parts.get(container, {}).get(key, UNKNOWN), parts_of(container.value).get(key, UNKNOWN)

    def _find_origins(self, evaluation: Evaluation) -> set[Link]:
        node, operands = evaluation.site.node, [one for one in evaluation.operands if one in self.origins]
        match node:
            case ast.Name(name):  # if it has another value, `with`, `match` or a nested function has bound it
                value, origins = self._look_up(evaluation.probe, name)
                return origins if value is evaluation.value or value is UNKNOWN else set()
            case ast.Attribute(owner) | ast.Subscript(owner) if owner in evaluation.probe.latest:
                bounds = self.read(operands[1:])  # of a slice
                return self._read_target(node, evaluation.probe)[2] | bounds
            case ast.NamedExpr() | ast.IfExp() | ast.BoolOp() if operands:
                return self.read(operands[:-1]) | self.origins[operands[-1]]
            case ast.Call(ast.Attribute(_, method)) if method in KEYED_METHODS and len(operands) > 1:
                if isinstance(operands[0].value, dict):
                    return self._call_keyed_method(evaluation, *operands)
        if isinstance(node, ast.Call | ast.Tuple | ast.List | ast.Dict) and self._is_new(evaluation):
            origins = self._build(evaluation, operands)
        else:
            origins = self.read(operands)
        if isinstance(node, ast.Call):
            self._record_mutations(evaluation, operands)
        return origins

    def _is_new(self, evaluation: Evaluation) -> bool:
        """Return whether an expression has made its value, perhaps by a constructor with probes."""
        variables = self._variables[evaluation.callee].values() if evaluation.callee else []
        is_constructed = any(value is evaluation.value for value, _ in list(variables)[:1])
        return is_constructed or not (is_atom(evaluation.value) or self.assignments.is_known(evaluation.value))

    def _build(self, evaluation: Evaluation, operands: Sequence[Evaluation]) -> set[Link]:
        """Record which operand gives each part of a new container, as in `State(clock, log=())`. Return its origins."""
        value, parts = evaluation.value, parts_of(evaluation.value)
        original, nodes = _match_parts(evaluation, operands)
        if original:
            is_deep = called_name(evaluation) == "deepcopy"
            self.assignments.copy(original.value, value, *([] if is_deep else [1]))
        evaluated = {key: evaluation.probe.latest.get(node) for key, node in nodes.items() if key in parts}
        given = {key: one for key, one in evaluated.items() if one and one in operands and one.value is parts[key]}
        origins = self.read(one for one in operands if one is not original and one not in given.values())
        if isinstance(value, Packet | Signal):  # only its header is followed, and its line is always of interest
            inputs = self.origins[given["control"]] if "control" in given else origins
            inputs = inputs | self.assignments.read_part(value, "control", set())
            link = Link(evaluation, next(self._clock), inputs, f"gives the header {show_value(value.control)}")
            self.assignments.assign(value, "control", link)
            return set()
        for key, operand in given.items():
            if not (evaluation.callee and self.assignments.last_of(value, key)):  # else its constructor has assigned it
                link = self._link(operand, f"gives {key} = {show_value(operand.value)}" if has_fields(value) else "")
                self.assignments.assign(value, key, link)
        return origins | (self.origins[original] if original else set())

    def _call_keyed_method(self, call: Evaluation, owner: Evaluation, *arguments: Evaluation) -> set[Link]:
        """Handle `get`, `pop` and `setdefault` of a dict, which concern only one part."""
        key = arguments[0].value
        origins = self.read(arguments) | self.assignments.read_part(owner.value, key, self.origins[owner])
        if (key in self._old_parts[owner]) != (key in parts_of(owner.value)):
            self.assignments.assign(owner.value, key, Link(call, next(self._clock), origins, _describe_whole(owner)))
        return origins

    def _record_mutations(self, call: Evaluation, operands: Sequence[Evaluation]) -> None:
        """Record the arguments that a call without probes has changed, as `heappush(heap, x)` does."""
        method = getattr(getattr(call.site.node, "func", None), "attr", "")
        for operand in (one for one in operands if one in self._old_texts):
            is_same = self._old_texts[operand] == format_object(operand.value)
            is_mutator = operand is operands[0] and method in MUTATORS
            # If code with probes has assigned something meanwhile, the change is its own.
            if is_mutator or not (is_same or self._has_assigned_since(operand)):
                others = [one for one in operands if one is not operand]
                inputs = {link for one in others for link in (self.origins[one] if one.entry else self.read([one]))}
                link = Link(call, next(self._clock), inputs, _describe_whole(operand) + UNCHANGED * is_same)
                is_appended = method == "append" and isinstance(operand.value, list)
                self.assignments.assign(operand.value, len(operand.value) - 1 if is_appended else WHOLE, link)

    def _has_assigned_since(self, operand: Evaluation) -> bool:
        return any(link.time > self.times[operand] for link in self.assignments.read_contents(operand.value))

    def _assign(self, target: ast.expr, value: Any, origins: set[Link], evaluation: Evaluation) -> Link:
        """Record that a target gets a value, which is that of `evaluation` or a part of it."""
        link = Link(evaluation, next(self._clock), origins)
        if isinstance(target, ast.Name):
            link.is_move = evaluation.site.role != "update" and _is_move(evaluation)
            if value is not UNKNOWN and not evaluation.iterable:
                link.value = _describe_value(target.id, value, evaluation)
            is_local = target.id not in evaluation.site.nonlocals
            scope = self._variables[evaluation.probe] if is_local else self._find_scope(evaluation.probe, target.id)
            scope[target.id] = value, {link}
        elif isinstance(target, ast.Tuple | ast.List):
            has_star = any(isinstance(part, ast.Starred) for part in target.elts)
            is_exact = isinstance(value, tuple | list) and len(value) == len(target.elts) and not has_star
            for position, part in enumerate(target.elts):
                found = self.assignments.read_part(
                    value, normalise_key(value, position) if is_exact else WHOLE, origins
                )
                part = part.value if isinstance(part, ast.Starred) else part
                self._assign(part, value[position] if is_exact else UNKNOWN, found, evaluation)
        elif isinstance(target, ast.Attribute | ast.Subscript) and target.value in evaluation.probe.latest:
            container, key, _ = self._read_target(target, evaluation.probe)
            index = evaluation.probe.latest.get(target.slice) if isinstance(target, ast.Subscript) else None
            link.inputs = origins | self.read([index] if index else [])
            old, new = self._get_old_and_new(container, key)
            if new is UNKNOWN or isinstance(target.ctx, ast.Del):
                link.value, key = _describe_whole(container), key if isinstance(container.value, dict) else WHOLE
            else:
                is_in_place = old is new and not is_atom(old)  # then the old value is gone
                is_same = old is not UNKNOWN and not is_in_place and format_object(old) == format_object(new)
                name = indexed_source(container) + (f"[{index.shown}]" if index else f".{key}")
                link.value = _describe_value(name, new, evaluation) + UNCHANGED * is_same
            self.assignments.assign(container.value, key, link)
        return link

    def _record_skips(self, test: Evaluation) -> None:
        """Make a test an origin of all that the branch which it did not take would have assigned."""
        link = Link(test, next(self._clock), self.origins[test], is_skip=True)
        for name, *keys in _list_targets(test.site.branches[not test.truth].code):
            value, origins = self._look_up(test.probe, name)
            if not keys and name in self._variables[test.probe]:
                others = {one for one in origins if not (one.is_skip and one.evaluation.site is test.site)}
                self._variables[test.probe][name] = value, {*others, link}
            while len(keys) > 1 and keys[0] is not WHOLE and keys[0] in parts_of(value):
                value = parts_of(value)[keys.pop(0)]
            if keys and value is not UNKNOWN:
                self.assignments.assign(value, keys[0], link)


def _is_passed_on(evaluation: Evaluation) -> bool:
    """Return whether a value is the result of a function with probes, whose own origins therefore tell all."""
    result = evaluation.callee.result if evaluation.callee else None
    is_call = isinstance(evaluation.site.node, ast.Call | ast.Attribute) and called_name(evaluation) not in vars(
        builtins
    )
    return is_call and result is not None and result.value is evaluation.value


def _is_move(evaluation: Evaluation) -> bool:
    """Return whether an expression computes nothing: it names values, or packs them into a struct."""
    match evaluation.site.node:
        case ast.Name() | ast.Attribute() | ast.Subscript(_, ast.Constant(str())):
            return True
        case ast.Subscript():  # as in `__getitem__`
            return evaluation.site.role == "result"
        case ast.Call() if evaluation.site.role in ("iterable", "result") and called_name(evaluation) in ITERATORS:
            return all(map(_is_move, (evaluation.iterable or evaluation).operands))
        case ast.Tuple([_, *_]) | ast.List([_, *_]):
            return True  # its parts have links of their own
        case ast.Call() | ast.Dict() if not evaluation.iterable:
            is_result = evaluation.site.role == "result" and _is_passed_on(evaluation)
            is_struct = has_fields(evaluation.value) and not evaluation.entry
            return is_result or isinstance(evaluation.value, Step) or is_struct
    return False


def _match_parts(new: Evaluation, operands: Sequence[Evaluation]) -> tuple[Evaluation | None, dict[Any, ast.expr]]:
    """Return the operand that a new container is a copy of, if any, and by key the expressions for its other parts."""
    value, latest = new.value, new.probe.latest
    match new.site.node:
        case ast.Dict(keys, values):
            pairs = zip(keys, values, strict=True)
            original = latest.get(values[0]) if keys and keys[0] is None and None not in keys[1:] else None
            return original, {latest[key].value: part for key, part in pairs if key and key in latest}
        case ast.Tuple(items) | ast.List(items) if not any(isinstance(item, ast.Starred) for item in items):
            return None, dict(enumerate(items))
        case ast.Call(_, arguments, keywords):
            named = {keyword.arg: keyword.value for keyword in keywords}
            if called_name(new) not in COPIERS:
                is_struct = has_fields(value) and not isinstance(value, dict)
                return None, dict(zip(parts_of(value), arguments if is_struct else (), strict=False)) | named
            alike = (one for one in operands if isinstance(one.value, dict) == isinstance(value, dict))
            return next((one for one in alike if parts_of(one.value).keys() & parts_of(value).keys()), None), named
    return None, {}


def _describe_whole(container: Evaluation) -> str:
    return _describe_value(indexed_source(container), container.value, container)


def _describe_value(name: str, value: Any, evaluation: Evaluation) -> str:
    """Say what an assignment gave. The name is left out if its statement begins with it, and assigns nothing else."""
    statement = _unparse(evaluation.site.statement) if evaluation.site.statement else ""
    is_obvious = re.match(rf"{re.escape(name)}( \S?= |\.\w+\()", statement)
    return f"gives {'' if is_obvious else f'{name} = '}{show_value(value)}"


_unparse = lru_cache(maxsize=1024)(ast.unparse)


@lru_cache(maxsize=1024)
def _list_targets(code: tuple[ast.stmt, ...]) -> list[tuple[Any, ...]]:
    """Return what statements may assign, each as a variable's name and the keys below it. A computed key is `WHOLE`."""
    targets = []
    for node in (node for statement in code for node in ast.walk(statement)):
        match node:
            case ast.Call(ast.Attribute(owner, method)) if method in MUTATORS:
                target, keys = owner, list[Any]([WHOLE])
            case ast.Name() | ast.Attribute() | ast.Subscript() if not isinstance(node.ctx, ast.Load):
                target, keys = node, []
            case _:
                continue
        while isinstance(target, ast.Attribute | ast.Subscript):
            key = target.attr if isinstance(target, ast.Attribute) else getattr(target.slice, "value", WHOLE)
            target, keys = target.value, [key if isinstance(key, str) else WHOLE, *keys]
        targets += [(target.id, *keys)] if isinstance(target, ast.Name) else []
    return targets
