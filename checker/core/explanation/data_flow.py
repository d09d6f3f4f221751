"""Follows values through the calls of one run, from the lines that assigned them to the expressions that read them.

It gives each `Evaluation` its origins, as `assignments` defines them. Code without probes, such as a library's, is
taken to read all of its arguments.
"""

import ast
import builtins
import re
from collections import defaultdict, deque
from collections.abc import Iterable, Sequence, Set
from functools import lru_cache
from itertools import chain, count, islice
from types import CodeType
from typing import Any, NamedTuple

from precede.models import Model, Packet, Signal, Step
from ..property_functions import ALL_STATES
from .assignments import UNCHANGED, Assignments, Link, StateRead
from .causes import called_name
from .condition_text import find_sequence, indexed_source
from .evaluations import DECISIONS, Evaluation, Log, Probe, find_deferred_code, list_passed
from .last_writers import LastWriters, Location, StateReference
from .parts import SEQUENCES, WHOLE, has_fields, is_atom, normalise_key, parts_of
from .probes import has_probes
from .value_text import format_object, show_value

COPIERS = ("dict", "list", "tuple", "copy", "deepcopy", "replace", "_replace")
ITERATORS = ("enumerate", "items", "iter", "keys", "list", "values", "zip")
REARRANGERS = ("filter", "list", "reversed", "sorted", "tuple")
KEYED_METHODS = ("get", "pop", "setdefault")
MUTATORS = ("add", "append", "clear", "discard", "extend", "insert", "pop", "remove", "reverse", "sort", "update")
"""Methods that count as assignments even if they change nothing. Other calls count if they change an argument."""
UNKNOWN = object()


class _Argument(NamedTuple):
    """The value of an evaluation or, after `*` or `**`, its item under `key`. It is passed with `keyword`, if any."""

    evaluation: Evaluation
    key: Any
    keyword: str | None
    value: Any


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
        self._writers: dict[Log, LastWriters] = {}
        self._writers_by_process: dict[int, LastWriters] = {}
        """Those of the latest call at each process."""
        self._variables: defaultdict[Probe, dict[str, tuple[Any, set[Link]]]] = defaultdict(dict)
        self._results: defaultdict[Evaluation | None, set[Link]] = defaultdict(set)
        """What functions have returned or yielded to an expression that is still running."""
        self._old_texts: dict[Evaluation, str] = {}
        self._old_parts: dict[Evaluation, Any] = {}
        """Both are kept for a container that a call or an assignment may be about to change."""

    def begin(self, probe: Probe, parameters: dict[str, Any]) -> None:
        """Give each parameter the origins of its argument."""
        if len(probe.log.calls) == 1:
            self._begin_call(probe.log, probe.log.state)
        arguments = [argument for argument in probe.arguments if argument in self.origins]
        passed = list(list_passed(parameters))
        bound = _bind_arguments(passed, arguments)
        used = {argument.evaluation for argument in bound if argument}
        self._variables[probe] = {name: (value, set()) for name, value in probe.parameters.items()}
        for (name, key, value), argument in zip(passed, bound, strict=True):
            origins = self._read_argument(argument) if argument else set()
            if not (argument or isinstance(value, Packet | Model) or self._writers[probe.log].has(value)):
                # It is a default, or a function such as `map` or `sorted` has taken it out of another argument.
                origins = self.read(other for other in arguments if other not in used)
            if key is None:
                self._variables[probe][name] = value, origins
            elif origins and arguments:
                move = Link(arguments[0], next(self._clock), origins, is_move=True, assigned=value)
                self.assignments.assign(probe.parameters[name], key, move)

    def _read_argument(self, argument: _Argument) -> set[Link]:
        evaluation = argument.evaluation
        if argument.key is WHOLE:
            return {self._link(evaluation)}
        key = normalise_key(evaluation.value, argument.key)
        return self._read_part(evaluation, evaluation.value, key, self.origins[evaluation])

    def leave(self, evaluation: Evaluation) -> None:
        """Find the origins of a value, and record what its expression has assigned."""
        site, value, iterable = evaluation.site, evaluation.value, evaluation.iterable
        is_received = iterable is not None or site.role == "entered"  # from code that ran outside its expression
        origins = self._results.pop(evaluation.parent if is_received else evaluation, set())
        if iterable:  # a packet is known by its header, wherever it was kept
            origins |= set() if isinstance(value, Packet) else self._read_item(iterable, evaluation.index)
        elif evaluation.received:
            origins.add(self._link(evaluation.received))
        elif not (is_received or _is_passed_on(evaluation) or _is_deferred_call(evaluation)):
            origins |= self._find_origins(evaluation)
        if (sequence := find_sequence(evaluation)) and self._is_item_of(evaluation, sequence):
            evaluation.sequence = sequence
        if site.role in DECISIONS:
            origins |= self.read_contents(evaluation, value, origins)
        self.origins[evaluation], self.times[evaluation] = origins, next(self._clock)
        if site.role == "result":
            self._results[evaluation.parent].add(self._link(evaluation))
        if is_received and site.target:
            self._assign(site.target, value, origins, evaluation)
        elif isinstance(site.node, ast.NamedExpr):
            self._assign(site.node.target, value, origins, evaluation)
        if not is_atom(value):
            self._old_parts[evaluation] = parts_of(value)
            is_argument = evaluation.parent and isinstance(evaluation.parent.site.node, ast.Call)
            if is_argument and not isinstance(value, tuple | frozenset):
                self._old_texts[evaluation] = format_object(value)

    def _is_item_of(self, use: Evaluation, sequence: Evaluation) -> bool:
        """Return whether the variable of a loop still has the item at its position in the sequence of that name."""
        index = use.variable.origin.index if use.variable else 0
        return index < len(sequence.value) and sequence.value[index] is use.value and self._is_current(sequence)

    def _is_current(self, place: Evaluation) -> bool:
        """Return whether a variable, an attribute or an item would now give the object that it gave before."""
        match place.site.node, place.operands:
            case ast.Name(name), _:
                value, _ = self._look_up(place.probe, name)
                is_item = place.sequence is None or self._is_item_of(place, place.sequence)
                return is_item and (value is UNKNOWN or value is place.value)
            case ast.Attribute(_, name), [owner]:
                return parts_of(owner.value).get(name, place.value) is place.value and self._is_current(owner)
            case ast.Subscript(_, index), [owner, key] if not isinstance(index, ast.Slice):
                position = normalise_key(owner.value, key.value)
                is_there = position is not WHOLE and parts_of(owner.value).get(position) is place.value
                return is_there and self._is_current(owner)
        return False

    def store(self, value: Evaluation, updated: Any) -> None:
        """Record an assignment, an update such as `+=`, or a `del`."""
        for target in value.site.targets:
            if value.site.role != "update":
                self._assign(target, value.value, self.origins[value], value)
                continue
            if isinstance(target, ast.Name):
                old, origins = self._look_up(value.probe, target.id)
            else:
                container, key, origins = self._find_target(target, value.probe)
                old, updated = self._get_old_and_new(container, key)
                if old is not UNKNOWN:
                    origins |= self._read_part(container, container.value, key, self.origins[container], old)
            is_in_place = old is updated and not is_atom(old)  # then the old contents are gone
            contents = set() if is_in_place else self.read_contents(value, old, origins)
            link = self._assign(target, updated, origins | contents | self.read([value]), value)
            if is_in_place:
                link.is_store = True
                self.assignments.assign(updated, WHOLE, link)

    def read(self, evaluations: Iterable[Evaluation]) -> set[Link]:
        """Return the origins of values with all their parts. Of a comprehension's iterable, only the items count.

        Their parts count where the comprehension uses them.
        """
        found = set[Link]()
        for evaluation in evaluations:
            is_iterable = evaluation.site.role == "iterable" and not evaluation.iterable
            if evaluation.iterable:
                found |= self.origins.get(evaluation, set())
            elif not is_iterable or self.is_empty(evaluation):
                origins = self.origins.get(evaluation, set())
                found |= origins | self.read_contents(evaluation, evaluation.value, origins)
        return found

    def read_contents(self, reader: Evaluation, value: Any, origins: Set[Link]) -> set[Link]:
        """Return the origins of all parts of a value. A packet in it is left out: each is read by itself."""
        writers, found, pending, seen = self._writers[reader.probe.log], set[Link](), [(value, origins)], set[int]()
        while pending:
            container, origins = pending.pop()
            if location := writers.find(container, origins):
                is_certain = container is not value or not _may_be_partly_used(reader, value)
                found |= self._link_reads(reader, container, location, is_certain)
            elif _is_all_states(reader.probe.log, container):
                found |= self._link_reads(reader, reader.probe.log.state, Location(()), is_certain=False)
            elif not (is_atom(container) or id(container) in seen):
                seen.add(id(container))
                found.update(self.assignments.list_links(container))
                parts = ((key, part) for key, part in parts_of(container).items() if not isinstance(part, Packet))
                pending += [(part, self.assignments.read_part(container, key, set())) for key, part in parts]
        return found

    def take_results(self) -> set[Link]:
        """Return the origins of what the last call of the model has returned or yielded."""
        return self._results.pop(None, set())

    def find_updates(self, log: Log, state: Any, origins: Set[Link]) -> set[Link]:
        """Return the links with which a call has written the `state` that it returned, with these origins.

        Earlier executions of the same expressions count too, if the state was computed from them, as in a loop.
        """
        writers = LastWriters(self.assignments, None, state, origins, self._writers[log]).list_writers_at_start()
        pending = [link for link in writers if link.log is log]
        sites, reached = {link.evaluation.site for link in pending}, set[Link]()
        while pending:
            link = pending.pop()
            if link.log is log and link not in reached:
                reached.add(link)
                pending += link.inputs
        return {link for link in reached if link.evaluation.site in sites}

    def _begin_call(self, log: Log, state: Any) -> None:
        """Find the writers of the state that a method of the model gets."""
        self._results.clear()
        previous = self._writers_by_process.get(log.process)
        self._writers[log] = LastWriters(self.assignments, log, state, self.state_origins, previous)
        self._writers_by_process[log.process] = self._writers[log]

    def _link(self, evaluation: Evaluation) -> Link:
        inputs, is_move = self.origins[evaluation], _is_move(evaluation)
        return Link(evaluation, next(self._clock), inputs, is_move=is_move, assigned=evaluation.value)

    def _link_access(self, reader: Evaluation, value: Any, location: Location) -> set[Link]:
        """Return the origins of a value that is taken from the state. The contents of a container count only later."""
        if is_atom(value):
            return self._link_reads(reader, value, location)
        return {StateReference(reader, next(self._clock), set(), is_move=True, assigned=value, location=location)}

    def _link_reads(self, reader: Evaluation, value: Any, location: Location, is_certain: bool = True) -> set[Link]:
        """Return a link for each of the parts of the state that make up a value."""
        links = set[Link]()
        for path, shown, writer in self._writers[reader.probe.log].list_writers(location, value):
            inputs = {writer} if writer and writer.log is reader.probe.log else set()
            time = next(self._clock)
            read = StateRead(reader, time, inputs, is_move=True, assigned=value, path=path, shown=shown, writer=writer)
            read.is_certain = is_certain
            links.add(read)
        return links

    def _read_part(
        self, reader: Evaluation, container: Any, key: Any, origins: Set[Link], part: Any = UNKNOWN
    ) -> set[Link]:
        """Return the origins of `container[key]`, given those of the container. `part` is its value, if it is gone."""
        writers = self._writers[reader.probe.log]
        if part is UNKNOWN and key is not WHOLE:
            part = parts_of(container).get(key, UNKNOWN)
        if _is_all_states(reader.probe.log, container) and key == reader.probe.log.process - 1:
            return {*origins, *self._link_access(reader, part, Location(()))}
        outer = writers.find(container, origins)
        if key is WHOLE or (outer and part is UNKNOWN):
            return {*origins, *self.read_contents(reader, container, origins)}
        if outer is None:
            return self.assignments.read_part(container, key, origins)
        return {*origins, *self._link_access(reader, part, writers.enter(outer, container, key, part))}

    def _read_item(self, iterable: Evaluation, index: int) -> set[Link]:
        """Return the origins of the item that a loop takes at a position. A counter only controls, and has none."""
        value = iterable.value
        if isinstance(value, range):
            return set()
        if called_name(iterable) in ITERATORS and not (iterable.callee or isinstance(value, SEQUENCES)):
            sources = [operand for operand in iterable.operands if not isinstance(operand.value, int)]
            return {link for source in sources for link in self._read_item(source, index)}
        key = WHOLE
        if isinstance(value, dict):
            key = next(islice(dict.keys(value), index, None), WHOLE)
        elif isinstance(value, SEQUENCES):
            key = normalise_key(value, index)
        return self._read_part(iterable, value, key, self.origins.get(iterable, set()))

    def is_empty(self, iterable: Evaluation) -> bool:
        """Return whether an iterable is an empty collection, or a view of one."""
        source = iterable.operands[0] if called_name(iterable) in ITERATORS and iterable.operands else iterable
        return source.truth is False

    def _look_up(self, probe: Probe, name: str) -> tuple[Any, set[Link]]:
        """Return the value and the origins of a variable."""
        return self._find_scope(probe, name).get(name, (UNKNOWN, set()))

    def _find_scope(self, probe: Probe, name: str) -> dict[str, tuple[Any, set[Link]]]:
        """Return the variables of a call or, if only that has the name, of an enclosing function's call."""
        if name not in probe.free_names:
            return self._variables[probe]
        calls = chain([probe], (call for call in reversed(probe.log.calls) if call.sites is probe.sites))
        return next((self._variables[call] for call in calls if name in self._variables[call]), self._variables[probe])

    def _find_target(self, node: ast.expr, probe: Probe) -> tuple[Evaluation, Any, set[Link]]:
        """For `container[key]` or `container.key`, return the container, the key, and the origins of the key."""
        assert isinstance(node, ast.Attribute | ast.Subscript)
        container = probe.latest[node.value]
        if isinstance(node, ast.Attribute):
            return container, node.attr, set()
        index = probe.latest.get(node.slice)
        if index is None:  # it is a slice
            return container, WHOLE, set()
        return container, normalise_key(container.value, index.value), self.read([index])

    def _get_old_and_new(self, container: Evaluation, key: Any) -> tuple[Any, Any]:
        """Return a part as it was when its container was evaluated, and as it is now."""
        if key is WHOLE:
            return UNKNOWN, UNKNOWN
        return self._old_parts.get(container, {}).get(key, UNKNOWN), parts_of(container.value).get(key, UNKNOWN)

    def _find_origins(self, evaluation: Evaluation) -> set[Link]:
        node = evaluation.site.node
        operands = [operand for operand in evaluation.operands if operand in self.origins]
        match node:
            case ast.Name(name):  # if it has another value, `with`, `match` or a nested function has bound it
                value, origins = self._look_up(evaluation.probe, name)
                if self._is_state_parameter(evaluation.probe, name) and not origins:
                    return self._link_access(evaluation, value, Location(()))
                return origins if value is evaluation.value or value is UNKNOWN else set()
            case ast.Attribute(owner) | ast.Subscript(owner) if owner in evaluation.probe.latest:
                container, key, _ = self._find_target(node, evaluation.probe)
                origins = self._read_part(evaluation, container.value, key, self.origins[container])
                return origins | self.read(operands[1:])  # the index, or the bounds of a slice
            case ast.NamedExpr() | ast.IfExp() | ast.BoolOp() if operands:
                return self.read(operands[:-1]) | self.origins[operands[-1]]
            case ast.Call(ast.Name("isinstance" | "type")):  # these read no contents, such as a packet's header
                return {link for operand in operands for link in self.origins[operand]}
            case ast.Call(ast.Attribute(_, method)) if method in KEYED_METHODS and len(operands) > 1:
                if isinstance(operands[0].value, dict):
                    return self._call_keyed_method(evaluation, *operands)
        if isinstance(node, ast.Call) and (changes := self._record_mutations(evaluation, operands)):
            return {earlier for change in changes for earlier in change.inputs}  # the old contents are gone
        if isinstance(node, ast.Call | ast.Tuple | ast.List | ast.Dict) and self._is_new(evaluation):
            return self._build(evaluation, operands)
        return self.read(operands)

    def _is_state_parameter(self, probe: Probe, name: str) -> bool:
        """Return whether a variable has got the state from precede, perhaps through a decorator of the method."""
        value, _ = self._look_up(probe, name)
        if value is not probe.log.state:
            return False
        if probe.log.state_parameter is not None:
            return probe is probe.log.calls[0] and name == probe.log.state_parameter
        is_in_method = probe is probe.log.calls[0] or isinstance(next(iter(probe.passed), None), Model)
        return not is_atom(value) or (is_in_method and list(probe.parameters)[1:2] == [name])

    def _is_new(self, evaluation: Evaluation) -> bool:
        """Return whether an expression has made its value, perhaps by a constructor with expression probes."""
        variables = self._variables[evaluation.callee].values() if evaluation.callee else []
        is_constructed = any(value is evaluation.value for value, _ in list(variables)[:1])
        is_of_state = self._writers[evaluation.probe.log].has(evaluation.value)
        is_known = is_of_state or self.assignments.is_known(evaluation.value)
        return is_constructed or not (is_atom(evaluation.value) or is_known)

    def _build(self, evaluation: Evaluation, operands: Sequence[Evaluation]) -> set[Link]:
        """Record which operand gives each part of a new container, as in `State(clock, log=())`. Return its origins."""
        value, parts = evaluation.value, parts_of(evaluation.value)
        original, nodes = _match_parts(evaluation, operands)
        if original:
            self._copy(original, evaluation)
        given = {}
        for key, node in nodes.items():
            operand = evaluation.probe.latest.get(node)
            if operand and operand in operands and key in parts and operand.value is parts[key]:
                given[key] = operand
        followed = [original, *given.values(), *_list_constructor_arguments(evaluation)]
        origins = self.read(operand for operand in operands if operand not in followed)
        if isinstance(value, Packet | Signal):  # only its header is followed, and its line is always of interest
            inputs = self.origins[given["control"]] if "control" in given else origins
            inputs = inputs | self.assignments.read_part(value, "control", set())
            gives = f"gives the header {show_value(value.control)}"
            header = Link(evaluation, next(self._clock), inputs, gives, is_header=True)
            self.assignments.assign(value, "control", header)
            return set()
        for key, operand in given.items():
            if not (evaluation.callee and self.assignments.last_of(value, key)):  # else its constructor has assigned it
                link = self._link(operand)
                if has_fields(value):
                    link.setting = f"{key} = {show_value(operand.value)}"
                    link.value = f"gives {link.setting}"
                self.assignments.assign(value, key, link)
        if _is_constructor_call(evaluation):
            default = Link(evaluation, next(self._clock), set(), assigned=value)
            for key in parts:
                if key not in nodes and not self.assignments.last_of(value, key):
                    self.assignments.assign(value, key, default)
        return origins | (self.origins[original] if original else set())

    def _copy(self, original: Evaluation, copy: Evaluation) -> None:
        """Give a copy the history of its original. The copy of a part of the state reads what it does not share."""
        writers, old_parts = self._writers[copy.probe.log], parts_of(original.value)
        self.assignments.copy(original.value, copy.value, *([] if called_name(copy) == "deepcopy" else [1]))
        outer = writers.find(original.value, self.origins[original])
        if outer is None:
            return
        for key, part in parts_of(copy.value).items():
            if key in old_parts:
                location = writers.enter(outer, original.value, key, old_parts[key])
                find_inputs = self._link_access if writers.has(part) else self._link_reads
                inputs = find_inputs(copy, part, location)
                move = Link(copy, next(self._clock), inputs, is_move=True, assigned=part)
                self.assignments.assign(copy.value, key, move)

    def _call_keyed_method(self, call: Evaluation, owner: Evaluation, *arguments: Evaluation) -> set[Link]:
        """Handle `get`, `pop` and `setdefault` of a dict, which concern only one part."""
        key, old_parts = arguments[0].value, self._old_parts[owner]
        origins, is_changed = self.read(arguments), (key in old_parts) != (key in parts_of(owner.value))
        if key in old_parts or not is_changed:
            origins |= self._read_part(call, owner.value, key, self.origins[owner], old_parts.get(key, UNKNOWN))
        if is_changed:
            link = Link(call, next(self._clock), origins, _describe_whole(owner), is_store=True)
            self.assignments.assign(owner.value, key, link)
            if key not in old_parts:
                return self._read_part(call, owner.value, key, self.origins[owner])
        return origins

    def _record_mutations(self, call: Evaluation, operands: Sequence[Evaluation]) -> list[Link]:
        """Record the arguments that a call without probes has changed, as `heappush(heap, x)` does."""
        method, links = getattr(getattr(call.site.node, "func", None), "attr", ""), []
        for operand in filter(self._old_texts.__contains__, operands):
            is_same = self._old_texts[operand] == format_object(operand.value)
            is_mutator = operand is operands[0] and method in MUTATORS and not call.callee
            # If code with expression probes has assigned something meanwhile, the change is its own.
            if is_mutator or not (is_same or self._has_assigned_since(operand)):
                inputs = self.read(other for other in operands if other is not operand)
                gives = _describe_whole(operand) + UNCHANGED * is_same
                links.append(Link(call, next(self._clock), inputs, gives, is_store=True))
                for key in _list_changed_keys(method, operand.value, operands[-1].value):
                    if key is WHOLE:
                        self._writers[call.probe.log].keep_moved(operand.value, self._old_parts[operand], links[-1])
                    self.assignments.assign(operand.value, key, links[-1])
        return links

    def _has_assigned_since(self, operand: Evaluation) -> bool:
        # The parts of a new item, as in `heappush(heap, (stamp, message))`, have links too, but these store nothing.
        stores = (link for _, link in self.assignments.walk(operand.value) if link.is_store)
        return any(link.time > self.times[operand] for link in stores)

    def _assign(self, target: ast.expr, value: Any, origins: set[Link], evaluation: Evaluation) -> Link:
        """Record that a target gets a value, which is that of `evaluation` or a part of it."""
        link = Link(evaluation, next(self._clock), origins, assigned=value)
        if isinstance(target, ast.Name):
            link.variable, link.is_move = target.id, evaluation.site.role != "update" and _is_move(evaluation)
            if value is not UNKNOWN and not evaluation.iterable:
                _describe_assignment(link, target.id, value)
            is_local = target.id not in evaluation.site.nonlocals
            scope = self._variables[evaluation.probe] if is_local else self._find_scope(evaluation.probe, target.id)
            scope[target.id] = value, {link}
        elif isinstance(target, ast.Tuple | ast.List):
            self._unpack(target.elts, value, origins, evaluation)
        elif isinstance(target, ast.Attribute | ast.Subscript) and target.value in evaluation.probe.latest:
            self._assign_part(target, link)
        return link

    def _unpack(self, targets: Sequence[ast.expr], value: Any, origins: set[Link], evaluation: Evaluation) -> None:
        has_star = any(isinstance(target, ast.Starred) for target in targets)
        is_exact = isinstance(value, tuple | list) and len(value) == len(targets) and not has_star
        for position, target in enumerate(targets):
            key, part = (normalise_key(value, position), value[position]) if is_exact else (WHOLE, UNKNOWN)
            inputs = self._read_part(evaluation, value, key, origins)
            self._assign(target.value if isinstance(target, ast.Starred) else target, part, inputs, evaluation)

    def _assign_part(self, target: ast.Attribute | ast.Subscript, link: Link) -> None:
        probe = link.evaluation.probe
        container, key, key_origins = self._find_target(target, probe)
        link.inputs, link.is_store = {*link.inputs, *key_origins}, True
        old, new = self._get_old_and_new(container, key)
        if new is UNKNOWN or isinstance(target.ctx, ast.Del):
            link.value, key = _describe_whole(container), key if isinstance(container.value, dict) else WHOLE
            self._writers[probe.log].keep_moved(container.value, self._old_parts.get(container, {}), link)
        else:
            suffix = f".{key}" if isinstance(target, ast.Attribute) else f"[{probe.latest[target.slice].shown}]"
            _describe_assignment(link, indexed_source(container) + suffix, new)
            is_in_place = old is new and not is_atom(old)  # then the old value is gone
            if old is not UNKNOWN and not is_in_place and format_object(old) == format_object(new):
                link.value += UNCHANGED
        self.assignments.assign(container.value, key, link)


def _bind_arguments(passed: Sequence[tuple[str, Any, Any]], operands: Sequence[Evaluation]) -> list[_Argument | None]:
    """Return the argument for each item of `list_passed`: the same object, under its keyword or else the next one."""
    unused = dict(enumerate(argument for operand in operands for argument in _unpack_argument(operand)))
    bound: list[_Argument | None] = []
    for name, key, value in passed:
        same = [index for index, argument in unused.items() if argument.value is value]
        keyword = key if isinstance(key, str) else name
        named = [index for index in same if unused[index].keyword == keyword]
        fitting = named or [index for index in same if unused[index].keyword is None]
        bound.append(unused.pop(fitting[0]) if fitting else None)
    return bound


def _unpack_argument(operand: Evaluation) -> list[_Argument]:
    """Return the arguments that an operand gives to a call: several if it follows `*` or `**`."""
    call, node, value = operand.parent.site.node if operand.parent else None, operand.site.node, operand.value
    if not isinstance(call, ast.Call):
        return [_Argument(operand, WHOLE, None, value)]
    if node in _list_starred(call) and isinstance(value, dict):
        return [_Argument(operand, key, key, item) for key, item in dict.items(value)]
    if node in _list_starred(call) and isinstance(value, SEQUENCES):
        return [_Argument(operand, index, None, item) for index, item in enumerate(value)]
    return [_Argument(operand, WHOLE, next((one.arg for one in call.keywords if one.value is node), None), value)]


def _list_starred(call: ast.Call) -> list[ast.expr]:
    """Return the expressions after `*` and `**` in a call."""
    starred = [argument.value for argument in call.args if isinstance(argument, ast.Starred)]
    return starred + [keyword.value for keyword in call.keywords if keyword.arg is None]


def _list_changed_keys(method: str, container: Any, argument: Any) -> list[Any]:
    """Return the keys that a method such as `append` has assigned; `WHOLE` if they are not known."""
    if method == "append" and isinstance(container, list | deque):
        return [len(container) - 1]
    is_merge = method == "update" and isinstance(container, dict) and isinstance(argument, dict)
    return list(argument) if is_merge and argument is not container else [WHOLE]


def _is_deferred_call(evaluation: Evaluation) -> bool:
    """Return whether a call only gives arguments to code with probes that runs later, as that of a generator does."""
    deferred = find_deferred_code(evaluation.value) if isinstance(evaluation.site.node, ast.Call) else None
    return deferred is not None and has_probes(deferred if isinstance(deferred, CodeType) else deferred.f_code)


def _is_constructor_call(evaluation: Evaluation) -> bool:
    """Return whether a call makes a struct of the model from arguments without stars, and otherwise from defaults."""
    node, value = evaluation.site.node, evaluation.value
    if not isinstance(node, ast.Call) or isinstance(value, dict | Step) or not has_fields(value):
        return False
    return called_name(evaluation) in (type(value).__name__, "cls") and not _list_starred(node)


def _list_constructor_arguments(call: Evaluation) -> list[Evaluation]:
    """Return the operands that went to a constructor with probes, whose own links tell what it has read of them."""
    passed = call.callee.passed if call.callee else []
    if not passed or passed[0] is not call.value:  # the `self` of a constructor is the result of the call
        return []
    addresses = {id(value) for value in passed[1:]}
    return [operand for operand in call.operands if id(operand.value) in addresses]


def _is_all_states(log: Log, value: Any) -> bool:
    """Return whether a value is the argument `states` or `final_states` of a property."""
    return log.state_parameter in ALL_STATES and value is log.calls[0].parameters.get(log.state_parameter, UNKNOWN)


def _is_rearranged(reader: Evaluation) -> bool:
    """Return whether a value's items are taken one by one from a call such as `sorted`, which hides their keys."""
    names = set()
    while reader.parent and called_name(reader.parent) in (*ITERATORS, *REARRANGERS):
        reader = reader.parent
        names.add(called_name(reader))
    is_taken_apart = reader.site.role == "iterable" or (bool(reader.site.targets) and called_name(reader) != "tuple")
    return is_taken_apart and not names.isdisjoint(REARRANGERS)


def _may_be_partly_used(reader: Evaluation, value: Any) -> bool:
    """Return whether it is unknown which parts of a value count: it is a struct, is rearranged, or is measured."""
    if len(parts_of(value)) > 1 and _is_rearranged(reader):
        return True
    user = reader.parent.site.node if reader.parent else None
    is_truth_test = reader.site.role == "test" or isinstance(user, ast.BoolOp | ast.UnaryOp)
    is_measured = is_truth_test or (reader.parent is not None and called_name(reader.parent) == "len")
    if is_measured and reader.value is value and parts_of(value):
        return True
    return has_fields(value) and (not isinstance(value, dict) or value is reader.probe.log.state)


def _is_passed_on(evaluation: Evaluation) -> bool:
    """Return whether a value is the result of a function with probes, whose own origins therefore tell all."""
    result = evaluation.callee.result if evaluation.callee else None
    is_call = isinstance(evaluation.site.node, ast.Call | ast.Attribute | ast.Await)
    is_call = is_call and called_name(evaluation) not in vars(builtins)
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
    return _describe_value(indexed_source(container), show_value(container.value), container)


def _describe_assignment(link: Link, name: str, value: Any) -> None:
    shown = show_value(value)
    link.setting, link.value = f"{name} = {shown}", _describe_value(name, shown, link.evaluation)


def _describe_value(name: str, shown: str, evaluation: Evaluation) -> str:
    """Say what an assignment gave. The name is left out if its statement begins with it, and assigns nothing else."""
    statement = _unparse(evaluation.site.statement) if evaluation.site.statement else ""
    is_obvious = re.match(rf"{re.escape(name)}( \S?= |\.\w+\()", statement)
    return f"gives {shown}" if is_obvious else f"gives {name} = {shown}"


_unparse = lru_cache(maxsize=1024)(ast.unparse)
