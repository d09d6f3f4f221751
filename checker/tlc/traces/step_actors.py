"""Finds the process that takes each step of a TLA+ run: its *actor*, on whose line a diagram draws the step.

TLA+ has no processes, so this is a guess. The best evidence is the entry that a step changes in a *table*: a variable
that is a function of processes. A step that changes `state[n1]` is n1's. Next come the arguments of the action, as in
`Vote(n1)`. A party without entries in tables, as the leader in Paxos, gets a line of its own. It is named after the
action's argument, or after the role with which the action's name begins, such as TM in TMCommit.
"""

import re
from collections import Counter
from collections.abc import Collection, Iterator, Sequence
from itertools import pairwise
from typing import NamedTuple

from ..common.values import Function, Process, Symbol, Value, is_record, list_pairs
from .action_names import Effect, find_role, list_effects
from .message_addresses import name_of
from .message_containers import EACH
from .tla_trace import TlaTrace, changed_variables

OTHERS = "(others)"
"""The line for all steps that belong to no process, role or argument."""
SELF = "self"
"""The parameter that holds the process in the translation of PlusCal. It needs no guess."""
PROCESS_PARAMETER = re.compile(r"(?i:self|[pqijn]|pid|node|proc|process|rm|acc|server|replica|client|src|sender|from)|")
"""The names of parameters that usually stand for a process. The empty name matches too."""
VALUE_PARAMETER = re.compile(r"(?i:[dvxmk]|val|value|msg|cmd|key|data|text|op)\d*")
"""The names of parameters that usually stand for data."""
PARTY_PARAMETER = re.compile(
    r"(?i:[acijlnpqrsw]\d*|[cp]?id|rm|src|from|self"
    r"|.*(?:node|proc|serv|client|acc|propos|learn|lead|repl|send|recv|receiv|coord|work|peer|party|partic|user|host).*)"
)
"""The parameters whose argument, such as n1, is taken for a party even if no table has an entry for it."""
PARTY_FIELD = re.compile(
    r"(?i:who|by|.*(?:site|shard|agent|thread|member|candidate|machine|device|phil).*"
    r"|(?!.*(?:order|number|folder|buffer|counter|register)).*[eo]r)"
)
"""Further names under which a message mentions a party, such as voter."""
ROUND_PARAMETER = re.compile(r"(?i:b|bal|ballot|r|rnd|round|term|view|epoch)")
BALLOT_PARAMETER = re.compile(r"(?i:b|bal|ballot)")
"""In Paxos, a ballot stands for its leader."""
NUMBERED_NAME = re.compile(r"[A-Za-z_]+\d+")


class _Changes(NamedTuple):
    """What a step changes. `processes` are those whose entries change; if PlusCal's program counter `pc` changes for
    just one, only that. `shared` are the variables that it changes and that are neither channels nor tables."""

    processes: frozenset[str]
    shared: frozenset[str]


class Actors:
    """The evidence on who takes each step of a run. Steps count from 1, and processes are given by their names.

    A state path leads to a part of the state: a variable, then fields or indices, with EACH for any index. `channels`
    are the paths of the containers that may hold messages, and `addresses` the processes that those name. `processes`
    adds the indices of all tables. `by_state` is the best guess, then `by_argument`; `name_outsider` is for other
    parties.
    """

    def __init__(self, trace: TlaTrace, channels: Collection[tuple[str, ...]], addresses: set[str]) -> None:
        self.trace = trace
        self.channels = set(channels)
        self.addresses = addresses
        steps = range(1, len(trace.states))
        # The (parameter, value) pairs of each step's action.
        self._arguments = {step: trace.list_arguments(step) for step in steps}
        self._tables = self._find_tables()
        self.processes = addresses.union(*self._tables.values())
        self._changes = {step: self._find_changes(step) for step in steps}
        self._by_state = {step: self._choose_changed(step) for step in steps}
        self._process_parameters = {self._find_parameter(step, actor) for step, actor in self._by_state.items()}
        """The parameters that have held the actor of some step, as its changes show it."""
        roles = {step: find_role(trace, step) for step in steps}
        self._global_roles = {roles[step] for step in steps if self._changes[step].shared} - {""}
        self._global_roles -= {roles[step] for step in steps if self._changes[step].processes}
        """The roles whose steps change only global variables, and which are therefore none of the processes."""
        self._common = {name for one in self._changes.values() if one.processes for name in one.shared}
        """The global variables that steps of processes change, the tables, and counters that may only bound a run."""
        self._common |= {path[0] for path in self._tables}
        for variable in trace.states[0]:
            if _is_counter([state[variable] for state in trace.states]):
                self._common.add(variable)

    def by_state(self, step: int) -> str:
        """Return the process whose variables change in a step; "" if there is none, or no single one."""
        return self._by_state.get(step, "")

    def changes_state(self, step: int) -> bool:
        """Return whether a step changes anything but the channels."""
        return any(self._changes[step])

    def is_coordinator_step(self, step: int) -> bool:
        """Return whether a step is about the process that is its argument, as Evict(p) is, and not taken by it.

        The sign is that this process has variables, but the step changes only some that no process ever changes.
        """
        processes, shared = self._changes[step]
        return not processes and bool(shared - self._common) and self.has_variables(self.by_argument(step))

    def has_variables(self, process: str) -> bool:
        """Return whether some variable has an entry for this process."""
        return any(process in domain for domain in self._tables.values())

    def is_data(self, key: str, fields: Collection[str]) -> bool:
        """Return whether the index of a table is something like an item or a file, and no process.

        Only names tell these apart: those of the `fields` in which messages have it, or else those of its parameters.
        """
        parameters = {name for pairs in self._arguments.values() for name, value in pairs if name_of(value) == key}
        if SELF in parameters or key in self.addresses | _domain(self.trace.states[0].get("pc")):
            return False
        # A number may be in a field by chance. A parameter of one letter says less than a field.
        names = {*fields, *(name for name in parameters if len(name) > 1 or not fields or key.isdigit())} - {""}
        return bool(names) and not any(PARTY_PARAMETER.fullmatch(one) or PARTY_FIELD.fullmatch(one) for one in names)

    def changes_process(self, step: int, process: str) -> bool:
        """Return whether a step changes a variable of this process."""
        return process in self._changes[step].processes

    def by_argument(self, step: int) -> str:
        """Return the first argument of a step's action that is a process; or ""."""
        return next(self.iter_process_arguments(step), "")

    def iter_process_arguments(self, step: int) -> Iterator[str]:
        """Yield the arguments of a step's action that are processes, and may take the step."""
        if not step or find_role(self.trace, step) in self._global_roles:  # as in TMRcvPrepared(rm)
            return
        for parameter, value in self._arguments[step]:
            # A number is a process only by the name of its parameter, since ballots and rounds are numbers too.
            is_process = parameter in self._process_parameters or PROCESS_PARAMETER.fullmatch(parameter)
            if name_of(value) in self.processes and (is_process or not isinstance(value, int)):
                yield name_of(value)
                continue
            is_name = isinstance(value, Symbol | Process | str)
            if BALLOT_PARAMETER.fullmatch(parameter) or (is_name and PARTY_PARAMETER.fullmatch(parameter)):
                break  # a party without variables, which `name_outsider` names

    def name_outsider(self, step: int, excluded: str = "") -> str:
        """Return the name of the party that takes a step which changes no process; "" if it may be some process's step.

        It is an argument other than `excluded`, as in "n1" or "ballot=2"; else the action's role; else OTHERS.
        """
        if self._changes[step].processes:
            return ""
        role = find_role(self.trace, step)
        for parameter, value in self._arguments[step]:
            if not parameter or name_of(value) == excluded:
                continue
            if (role in self._global_roles or self.is_coordinator_step(step)) and name_of(value) in self.processes:
                continue
            if isinstance(value, Symbol | Process | str) and PARTY_PARAMETER.fullmatch(parameter):
                return name_of(value)
            if type(value) is int and PROCESS_PARAMETER.fullmatch(parameter):
                return str(value)
            if type(value) is int and any(one.fullmatch(parameter) for one in (ROUND_PARAMETER, PARTY_PARAMETER)):
                return f"{parameter}={value}"
        # A step that is called just Next, and changes only channels, may be anybody's.
        is_anonymous = Effect.UNKNOWN in list_effects(self.trace, step) and not self._changes[step].shared
        return role or ("" if is_anonymous else OTHERS)

    def _find_tables(self) -> dict[tuple[str, ...], frozenset[str]]:
        """Return the path and the domain of each function of processes: a variable, or a field of a record variable."""
        first, last = self.trace.states[0], self.trace.states[-1]
        domains = Counter(_domain(value) for value in first.values())
        known = self.addresses | _domain(first.get("pc"))
        known |= {name_of(value) for arguments in self._arguments.values() for _, value in arguments}

        def is_table(value: Value, later: Value) -> bool:
            domain = _domain(value)
            if not domain or domain != _domain(later):
                return False
            # TLC prints a function of strings like a record. So a record is a table only if its fields look like
            # processes or, where no message names any, if another variable has the same fields.
            has_names = domain & known or all(map(NUMBERED_NAME.fullmatch, domain))
            return not is_record(value) or bool(has_names) or (domains[domain] > 1 and not self.addresses)

        tables: dict[tuple[str, ...], frozenset[str]] = {}
        for variable, value in first.items():
            if (variable,) in self.channels:
                continue
            if is_table(value, last[variable]):
                tables[variable,] = _domain(value)
            elif is_record(value):
                later = dict(list_pairs(last[variable]))
                parts = list_pairs(value)
                tables |= {(variable, name): _domain(part) for name, part in parts if is_table(part, later.get(name))}
        return tables

    def _find_changes(self, step: int) -> _Changes:
        """Attribute each change of a step to the owner of a table's entry, or else call it global."""
        before, after = self.trace.states[step - 1 : step + 1]
        changed: dict[tuple[str, ...], set[str]] = {}
        shared = set()
        for variable in changed_variables(before, after):
            for path in self._iter_changed_paths((variable,), before.get(variable), after[variable]):
                table = next((path[:size] for size in (1, 2) if path[:size] in self._tables), None)
                if table and (owner := self._find_owner(step, self._tables[table], path[len(table) :])):
                    changed.setdefault(table, set()).add(owner)
                else:
                    shared.add(variable)
        if len(changed.get(("pc",), ())) == 1:
            return _Changes(frozenset(changed["pc",]), frozenset(shared))
        # Functions of keys or rounds also look like those of processes, so those that messages name count first.
        named = [names for table, names in changed.items() if self._tables[table] & self.addresses]
        return _Changes(frozenset().union(*(named or changed.values())), frozenset(shared))

    def _find_owner(self, step: int, domain: frozenset[str], keys: Sequence[str]) -> str:
        """Return the process to which a changed entry of a table belongs, or "". `keys` lead to it from the table.

        That is usually its first key. But in Accept(a), the entry state[round][a] is a's: the action has an argument
        that is *foreign* to the table's `domain`, and a later key names it. If none does, and such an argument is a
        known process, the entry has no owner.
        """
        arguments = {name_of(value): parameter for parameter, value in self._arguments[step]}
        if not keys or keys[0] in arguments or domain & self.addresses:
            return keys[0] if keys else ""
        foreign = [name for name in arguments if name not in domain and not VALUE_PARAMETER.fullmatch(arguments[name])]
        later = next((key for key in keys[1:] if key in foreign), "")
        if later:
            return later
        # A number may be a ballot or a round, even if a process has that number too.
        has_foreign_process = any(name in self.processes and not name.isdigit() for name in foreign)
        return "" if has_foreign_process else keys[0]

    def _iter_changed_paths(self, path: tuple[str, ...], old: Value, new: Value) -> Iterator[tuple[str, ...]]:
        """Yield the state paths at which two values differ outside the channels, down to the entries of processes."""
        around = [channel for channel in self.channels if _starts_with(channel, path)]
        if old == new or any(len(channel) == len(path) for channel in around):
            return
        olds, news = _entries(old), _entries(new)
        # Three parts reach any process's entry (variable, field, process). Go deeper only to leave out a channel.
        if (len(path) > 2 and not around) or not olds or olds.keys() != news.keys():
            yield path
            return
        for key in olds:
            yield from self._iter_changed_paths((*path, key), olds[key], news[key])

    def _find_parameter(self, step: int, process: str) -> str | None:
        """Return the first parameter of a step's action whose argument is this process; None if there is none."""
        return next((parameter for parameter, value in self._arguments[step] if name_of(value) == process), None)

    def _choose_changed(self, step: int) -> str:
        """Return `SELF`, or the one process that a step changes; of several, the first that is an argument; or ""."""
        own = [name_of(value) for parameter, value in self._arguments[step] if parameter == SELF]
        if own:
            return own[0]
        if self.trace.processes:  # a process of PlusCal that has no parameter is the only one at its label
            label = self.trace.actions[step - 1].name
            at_label = [name for name, at in _entries(self.trace.states[step - 1].get("pc")).items() if at == label]
            if len(at_label) == 1:
                return at_label[0]
        changed = self._changes[step].processes
        if len(changed) == 1:
            return next(iter(changed))
        arguments = (name_of(value) for _, value in self._arguments[step])
        return next((name for name in arguments if name in changed), "")


def _is_counter(values: Sequence[Value]) -> bool:
    return all(type(value) is int for value in values) and all(abs(new - old) <= 1 for old, new in pairwise(values))


def _starts_with(channel: Sequence[str], path: Sequence[str]) -> bool:
    return len(channel) >= len(path) and all(part in (EACH, key) for part, key in zip(channel, path, strict=False))


def _entries(value: Value) -> dict[str, Value]:
    pairs = value.pairs if isinstance(value, Function) else list_pairs(value)
    return {name_of(key): part for key, part in pairs}


def _domain(value: Value) -> frozenset[str]:
    return frozenset(_entries(value))
