"""Turns the output of a report formula into the lines of an explanation, and finds the steps that set its values."""

import re
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from typing import NamedTuple

from precede.checker.support.progress import counted, join_with_and
from ...common.values import Function, Symbol, TlaParseError, Value, format_value, is_same, list_pairs, parse_variable
from ...traces.changes import format_index
from ...traces.findings import LEFT_OUT, MAX_NAME, Finding, shorten
from ...traces.tla_trace import State
from ..syntax_tree import Level
from .sites import AccessPath, Kind, Site

PRINTED_VALUE = re.compile(r'<<\s*"precede begins",\s*(\d+),(.*?),\s*"precede ends"\s*>>', re.DOTALL)
TIE = 50
"""A second disjunct is shown too if its distance from a step is greater by less than this."""
MAX_KEY = 24
"""In `log[p]`, p is replaced by its value if that has at most this many characters."""
VIEWS: dict[str, tuple[str, Callable[[list[tuple[Value, Value]]], Value]]] = {
    "Head": ("Head({})", lambda pairs: dict(pairs).get(1)),
    "Len": ("Len({})", len),
    "DOMAIN": ("DOMAIN {}", lambda pairs: frozenset(dict(pairs))),
}
"""How each operator is written, and what it reads of the pairs of a sequence or function."""


class _Part(NamedTuple):
    """A value with a `label` such as `log[1].term`. If it is a part of a `variable`, `keys` lead to it."""

    label: str
    variable: str = ""
    keys: tuple[Value, ...] = ()
    is_primed: bool = False


@dataclass
class _Block:
    """A formula or a case, with its `bindings` such as "p = 1", the `arguments` of a call, and the `lines` below it.

    The `distance` of an alternative of an action grows with its false conjuncts.
    """

    site: Site
    value: Value = None
    bindings: list[str] = field(default_factory=list)
    arguments: list[str] = field(default_factory=list)
    lines: list[_Block | Finding] = field(default_factory=list)
    cases: int | None = None
    distance: int = 0


def read_findings(printed: str, sites: Sequence[Site], states: Sequence[State], level: Level) -> list[Finding]:
    """Return the explanation in TLC's output, which may end early. `states` are those of the counterexample.

    The report was made in the last of them; or, if `level` is ACTION, in the step that leads to it.
    """
    reader = _Reader(states, level)
    for number, text in PRINTED_VALUE.findall(printed):
        try:
            value = parse_variable(text)  # its cache helps, since many reports print the same large value
        except TlaParseError:  # a set that TLC does not enumerate
            value = Symbol(" ".join(text.split()))
        reader.read(sites[int(number)], value)
    findings = list(_iter_findings(reader.blocks[0], 0))
    if findings and (numbers := reader.true_conjuncts):
        form = "conjuncts {} are true" if numbers[1:] else "conjunct {} is true"
        findings.append(Finding(outcome=form.format(join_with_and(numbers))))
    return findings


class _Reader:
    """Builds the tree of blocks. `blocks` are those that have not ended, the outermost first."""

    def __init__(self, states: Sequence[State], level: Level) -> None:
        self._run, self._level = states, level
        self.blocks = [_Block(Site(Kind.FORMULA))]
        self.true_conjuncts: list[str] = []
        self._keys: Value = ()  # those of the next site's path: the values of p and "term" for `log[p].term`
        self._mistyped = _Part("")
        """The part of a value that is not in its set, as far as it has been narrowed down."""
        self._is_reported = True
        """Whether a line says so already."""

    def read(self, site: Site, value: Value) -> None:
        """Take in one printed value."""
        block, part = self.blocks[-1], self._resolve(site.path) if site.path else _Part(site.text)
        match site.kind:
            case Kind.FORMULA | Kind.CASE:
                self.blocks.append(_Block(site._replace(text=self._prime(site.text)), value))
                block.lines.append(self.blocks[-1])
            case Kind.CALL | Kind.PRIMED:  # these have no line of their own
                self.blocks.append(replace(block, site=site))
            case Kind.CHOICE:
                self.blocks.append(_Block(site))
            case Kind.DISTANCE:
                block.distance += int(site.text)
            case Kind.END:
                self._end_block()
            case Kind.CASE_COUNT:
                block.cases = value
            case Kind.TRUE_CONJUNCT:
                self.true_conjuncts.append(str(value))
            case Kind.KEYS:
                self._keys = value
            case Kind.ARGUMENT:
                block.arguments.append(f"{site.text} = {shorten(format_value(value), MAX_NAME)}")
            case Kind.BINDING:
                block.bindings.append(f"{site.text} = {format_value(value)}")
                if part.variable and block.site.kind is Kind.FORMULA:
                    self._add(part.label, f"contains {site.text}", self._find_addition(part, value))
            case Kind.VARIABLE:
                if state := self._list_states(part)[-1]:
                    self._add_value(_Part(site.text, site.text), state[site.text], site.kind)
            case Kind.TERM | Kind.CONTEXT:  # a value of which the formula reads all, or only a part
                if part.variable or not self._is_inside(Kind.CALL):
                    self._add_value(part, value, site.kind)
            case Kind.VIEW:
                form, view = VIEWS[site.text]
                step = self._find_true_since(part, lambda one: is_same(view(list_pairs(one)), value))
                self._add(form.format(part.label), f"is {format_value(value)}", step)
            case Kind.MEMBERSHIP:
                self._add_membership(part, value)
            case Kind.TYPED:
                self._mistyped, self._is_reported = part, True
            case _:
                self._read_mismatch(site, value)

    def _end_block(self) -> None:
        block = self.blocks.pop()
        parent = self.blocks[-1]
        if block.site.kind is Kind.PRIMED:
            parent.cases = block.cases
        elif block.site.kind is Kind.CHOICE:
            alternatives = [line for line in block.lines if isinstance(line, _Block)]
            first, *others = sorted(alternatives, key=lambda alternative: alternative.distance)
            is_tie = bool(others and others[0].site.role) and others[0].distance - first.distance < TIE
            parent.lines += [first, others.pop(0)] if is_tie else [first]
            parent.distance += first.distance
            if others:
                parent.lines.append(Finding(outcome=f"{LEFT_OUT}{counted(len(others), f'other {block.site.text}')}"))

    def _read_mismatch(self, site: Site, value: Value) -> None:
        """Follow a false `x \\in S`, which starts with a TYPED site, down to the part of x that is wrong."""
        part, text = self._mistyped, format_value(value)
        match site.kind:
            case Kind.INDEX | Kind.FIELD:
                label = part.label + format_index(value, site.kind is Kind.FIELD)
                self._mistyped = part._replace(label=label, keys=(*part.keys, value))
            case Kind.STRAY_MEMBER:
                step = self._find_addition(part, value)
                self._add(part.label, f"contains {text}, which is not in `{site.text}`", step)
                self._mistyped = _Part("(that member)")
            case Kind.DOMAIN:
                self._add(f"DOMAIN {part.label}", f"is {text}, and not `{site.text}`", None)
            case Kind.NON_MEMBER if not self._is_reported:
                self._add(part.label, f"is {text}, which is not in `{site.text}`", self._find_change(part, value))
        self._is_reported = site.kind not in (Kind.INDEX, Kind.FIELD)

    def _add_value(self, part: _Part, value: Value, kind: Kind) -> None:
        text, step = format_value(value), self._find_change(part, value)
        if step and kind is not Kind.TERM and isinstance(value, tuple | frozenset | Function):
            step = None  # that step may have changed only a part that the formula does not read
        if text != part.label and re.search("[A-Za-z]", part.label):  # a model value, or `0..3`, speaks for itself
            self._add(part.label, f"is {text}", step)

    def _add_membership(self, part: _Part, member: Value) -> None:
        members = _select(self._list_states(part)[-1], part)
        if isinstance(members, frozenset) and self._find_change(part, members):  # or else its value says it all
            is_member = member in members
            outcome = f"{'contains' if is_member else 'does not contain'} {format_value(member)}"
            self._add(part.label, outcome, self._find_true_since(part, lambda one: _has(one, member) is is_member))

    def _add(self, expression: str, outcome: str, step: int | None) -> None:
        finding, lines = Finding(expression=self._prime(expression), outcome=outcome, step=step), self.blocks[-1].lines
        if (undated := finding._replace(step=None)) in lines:
            lines[lines.index(undated)] = finding
        elif not any(isinstance(one, Finding) and one._replace(step=None) == undated for one in lines):
            lines.append(finding)

    def _list_states(self, part: _Part) -> Sequence[State]:
        """Return the run up to the state in which a part has just been evaluated."""
        is_primed = part.is_primed or self._is_inside(Kind.PRIMED)
        if self._level is Level.ACTION:
            return self._run if is_primed else self._run[:-1]
        return [{}] if is_primed else self._run  # that step was only attempted, so its state is unknown

    def _is_inside(self, kind: Kind) -> bool:
        return any(block.site.kind is kind for block in self.blocks)

    def _prime(self, expression: str) -> str:
        """Add a prime to an expression if it was evaluated in the state after the step."""
        if not expression or not self._is_inside(Kind.PRIMED):
            return expression
        return f"{expression}'" if re.fullmatch(r'[\w!.,"()[\]]+', expression) else f"({expression})'"

    def _resolve(self, path: AccessPath) -> _Part:
        """Fill in the keys that were printed last."""
        if not isinstance(self._keys, tuple):
            return _Part(path.base + "".join(path.selectors))
        label, is_in_call = path.base, self._is_inside(Kind.CALL)
        for selector, key in zip(path.selectors, self._keys, strict=True):
            is_replaced = selector.startswith("[") and (is_in_call or len(format_value(key)) <= MAX_KEY)
            label += format_index(key, is_field=False) if is_replaced else selector
        return _Part(label, path.variable, self._keys, path.is_primed)

    def _find_change(self, part: _Part, value: Value) -> int | None:
        """Return the step since which a part of a variable has had this value; None for any other expression."""
        return self._find_true_since(part, lambda one: is_same(one, value))

    def _find_addition(self, part: _Part, member: Value) -> int | None:
        """Return the step since which a set in a variable has had this member; None for any other set."""
        return self._find_true_since(part, lambda one: _has(one, member))

    def _find_true_since(self, part: _Part, test: Callable[[Value], bool]) -> int | None:
        """Return the step since which a part has passed a test; None if it fails it now. A run may be long."""
        states = self._list_states(part)
        failing = (index for index in reversed(range(len(states))) if not test(_select(states[index], part)))
        since = next(failing, -1) + 1
        return since if since < len(states) else None


def _has(members: Value, member: Value) -> bool:
    return isinstance(members, frozenset) and member in members


def _select(state: State, part: _Part) -> Value | None:
    value = state.get(part.variable)
    for key in part.keys:
        value = dict(list_pairs(value)).get(key)
    return value


def _iter_findings(parent: _Block, depth: int) -> Iterator[Finding]:
    for line in parent.lines:
        if isinstance(line, Finding):
            yield line._replace(depth=depth)
        else:
            yield Finding(depth, line.site.location, line.site.role, line.site.text, _describe_outcome(line))
            yield from _iter_findings(line, depth + 1)


def _describe_outcome(block: _Block) -> str:
    words = [f"is {'true' if block.value else 'false'}"] if block.site.kind is Kind.FORMULA else []
    if block.bindings:
        words.append(f"for {', '.join(block.bindings)}")
    if block.arguments:  # a parameter may have the name of a quantified variable, and another value
        words.append(f"(in its definition, {', '.join(block.arguments)})")
    if block.cases == 0:
        words.append("because its set is empty")
    elif block.cases:
        shown = sum(isinstance(line, _Block) for line in block.lines)
        words.append(f"({counted(block.cases, 'case')}{f', of which {shown} follow' if shown < block.cases else ''})")
    return " ".join(words)
