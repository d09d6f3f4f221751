"""TLA+ expressions as trees, with constructors that simplify as a person would: `x - 1 + 1` is `x`."""

import json
import re
from collections import Counter
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence, Sized
from dataclasses import dataclass, replace
from functools import cached_property

OPEN, LOGIC, RELATION, ARITHMETIC, ATOM = range(5)
"""How tightly an expression binds. An OPEN one, such as IF, extends as far to the right as it can."""
KEYWORDS = re.compile(
    "ACTION|ASSUME|ASSUMPTION|AXIOM|BOOLEAN|BY|CASE|CHOOSE|CONSTANTS?|DEFS?|DEFINE|DOMAIN|ELSE|ENABLED|EXCEPT|EXTENDS|"
    "FALSE|HAVE|HIDE|IF|IN|INSTANCE|LAMBDA|LEMMA|LET|LOCAL|MODULE|NEW|OBVIOUS|OMITTED|ONLY|OTHER|PICK|PROOF|PROVE|QED|"
    "RECURSIVE|STATE|STRING|SUBSET|TAKE|TEMPORAL|THEN|THEOREM|TRUE|UNCHANGED|UNION|USE|VARIABLES?|WITH|WITNESS"
)


class Name:
    """A bound name. Two are distinct even with the same `hint`; the printer numbers them, as TLA+ has no shadowing."""

    def __init__(self, hint: str) -> None:
        self.hint = hint


class Operator(Name):
    """A definition of the module. Its body is set once it is known, and may refer to the operator itself."""

    def __init__(self, hint: str, comment: str = "") -> None:
        super().__init__(hint)
        self.comment = comment
        self.parameters: Sequence[Name] = ()
        self.body: Expr = NONE


@dataclass(frozen=True)
class Node:
    """A compound expression, or a literal.

    In `form`, `$0` stands for the first argument, `&0` for the same in parentheses if it needs them, and `^0` for the
    same outside the scope of `binds`. A newline is where the line may break. Without arguments, `form` is plain text.
    """

    form: str
    args: tuple[Expr, ...] = ()
    level: int = ATOM
    binds: tuple[Name, ...] = ()
    tag: str = ""
    """Which constructor made it, for those that are simplified later."""
    fields: tuple[str, ...] = ()
    """The field names of a TLA+ record."""

    @cached_property
    def uses(self) -> Counter[Name]:
        """How often each free name is evaluated, where 2 also stands for "in a loop"."""
        total: Counter[Name] = Counter()
        for position, argument in enumerate(self.args):
            repeats = self.binds and self.tag != "let" and f"^{position}" not in self.form
            for name, count in count_uses(argument).items():
                if name not in self.binds:
                    total[name] += 2 if repeats else count
        return total


Expr = Name | Node
Definition = tuple[Name, Expr]
TRUE, FALSE, NONE, EMPTY, EMPTY_SET, PROCESSES = map(Node, ("TRUE", "FALSE", "None", "<<>>", "{}", "N"))
OPPOSITES = {"=": "#", "<": ">=", ">": "<=", "\\in": "\\notin"}
OPPOSITES |= {second: first for first, second in OPPOSITES.items()}


def count_uses(expr: Expr) -> Counter[Name]:
    """Count the uses of each free name, operators included."""
    return Counter([expr]) if isinstance(expr, Name) else expr.uses


def list_free_names(expr: Expr) -> list[Name]:
    """Return the free names, without operators."""
    return [name for name in count_uses(expr) if not isinstance(name, Operator)]


def match(expr: Expr, tag: str) -> tuple[Expr, ...]:
    """Return the arguments if the expression has this tag, else nothing."""
    return expr.args if isinstance(expr, Node) and expr.tag == tag else ()


def is_simple(expr: Expr) -> bool:
    """Return whether an expression is too short to deserve a name: a literal or a name, perhaps plus a number."""
    base, _ = split_offset(expr)
    return isinstance(base, Name) or not base.args


def is_identifier(text: str) -> bool:
    """Return whether TLA+ accepts the text as the name of a field."""
    return bool(re.fullmatch(r"(?![WS]F_)\w*[A-Za-z]\w*", text, re.ASCII)) and not KEYWORDS.fullmatch(text)


def number(value: int) -> Node:
    """An integer."""
    return Node(str(value), level=ATOM if value >= 0 else ARITHMETIC, tag="number")


def get_number(expr: Expr) -> int | None:
    """Return the value of an integer literal, or None."""
    return int(expr.form) if isinstance(expr, Node) and expr.tag == "number" else None


def evaluate_number(expr: Expr) -> int | None:
    """Return the value of an integer literal or a named one, perhaps negated or plus a literal; or None."""
    base, offset = split_offset(expr)
    if isinstance(base, Operator):
        value = evaluate_number(base.body)
    elif len(negated := match(base, "-")) == 1:
        value = evaluate_number(negated[0])
        value = value and -value
    else:
        value = evaluate_number(base) if base is not expr else get_number(base)
    return None if value is None else value + offset


def string(text: str) -> Node:
    """A string."""
    return Node(json.dumps(text, ensure_ascii=False), tag="string")


def _enumerate(items: Iterable[Expr]) -> Node:
    args = tuple(items)
    return Node(",\n".join(f"${n}" for n in range(len(args))), args)


def call(operator: str | Operator, *args: Expr) -> Expr:
    """`operator(args)`."""
    head = Node(operator) if isinstance(operator, str) else operator
    return Node("$0($1)", (head, _enumerate(args)), tag="call") if args else head


def get_callee(expr: Expr) -> str:
    """Return the name of the predefined operator that the expression calls, or ""."""
    head = next(iter(match(expr, "call")), None)
    return head.form if isinstance(head, Node) else ""


def sequence(items: Sequence[Expr]) -> Node:
    """`<<a, b>>`."""
    form = ",\n  ".join(f"${n}" for n in range(len(items)))
    return Node(f"<<{form}>>", tuple(items), tag="sequence") if items else EMPTY


def set_of(items: Sequence[Expr]) -> Node:
    """`{a, b}`."""
    return Node("{$0}", (_enumerate(items),)) if items else EMPTY_SET


def record(fields: Mapping[str, Expr]) -> Expr:
    """`[a |-> x, b |-> y]`, or the same function in another notation if a name is no identifier."""
    if not all(map(is_identifier, fields)):
        return call("ToFunction", sequence([sequence([string(name), part]) for name, part in fields.items()]))
    form = ",\n ".join(f"{name} |-> ${n}" for n, name in enumerate(fields))
    return Node(f"[{form}]", tuple(fields.values()), tag="record", fields=tuple(fields)) if fields else EMPTY


def name_field(hint: str, taken: Collection[str]) -> str:
    """Return a field name that is not taken."""
    return name_field(f"{hint}_", taken) if hint.strip() in taken else hint.strip()


def pack(fields: Mapping[str, Expr]) -> Expr:
    """The results of an operator: a TLA+ record, unless there is only one."""
    return next(iter(fields.values())) if len(fields) == 1 else record(fields)


def unpack(packed: Expr, fields: Sized, field: str) -> Expr:
    """One of the results that `pack` has combined."""
    return packed if len(fields) == 1 else select(packed, field)


def selector(key: str | Expr) -> Node:
    """`.field` or `[key]`."""
    if isinstance(key, str):
        return Node(f".{key}") if is_identifier(key) else selector(string(key))
    return Node("[$0]", (_enumerate(parts) if len(parts := match(key, "sequence")) > 1 else key,))


def select(base: Expr, key: str | Expr) -> Expr:
    """`base.field` or `base[key]`."""
    if isinstance(key, str):
        if isinstance(base, Node) and key in base.fields:
            return base.args[base.fields.index(key)]
    elif 1 <= (position := get_number(key) or 0) <= len(items := match(base, "sequence")):
        return items[position - 1]
    return Node("&0$1", (base, selector(key)), tag="select")


def update(base: Expr, key: str | Expr, new: Expr) -> Expr:
    """`[base EXCEPT !key = new]`. Nested updates become one path, as in `!.a[k]`, and the old part is written `@`."""
    old, path = select(base, key), selector(key)
    if (inner := match(new, "except")) and inner[0] == old and (change := match(inner[1], "change")):
        path, new = Node("$0$1", (path, change[0])), change[1]
    else:
        new = _abbreviate(new, old)
    return _except(base, Node("!$0 =\n  $1", (path, new), tag="change"))


def _except(base: Expr, changes: Expr) -> Node:
    if earlier := match(base, "except"):
        base, changes = earlier[0], _enumerate([earlier[1], changes])
    return Node("[$0 EXCEPT\n   $1]", (base, changes), tag="except")


def _abbreviate(expr: Expr, old: Expr) -> Expr:
    if expr == old and match(old, "select"):
        return Node("@")
    if isinstance(expr, Name) or expr.binds or expr.tag == "except":
        return expr
    return replace(expr, args=tuple(_abbreviate(argument, old) for argument in expr.args))


def infix(left: Expr, symbol: str, right: Expr, level: int = ARITHMETIC) -> Node:
    """`left symbol right`."""
    return Node(f"&0 {symbol}\n  &1", (left, right), level, tag=symbol)


def prefix(symbol: str, operand: Expr) -> Node:
    """`DOMAIN operand` and the like."""
    return Node(f"{symbol} &0", (operand,), ARITHMETIC, tag=symbol)


def relate(left: Expr, symbol: str, right: Expr) -> Node:
    """A comparison. An offset that both sides have is dropped."""
    (first, offset), (second, other) = split_offset(left), split_offset(right)
    return infix(first, symbol, second, RELATION) if offset == other else infix(left, symbol, right, RELATION)


def split_offset(expr: Expr) -> tuple[Expr, int]:
    """Split `x + 1` into x and 1."""
    for symbol, sign in (("+", 1), ("-", -1)):
        if len(args := match(expr, symbol)) == 2 and (offset := get_number(args[1])) is not None:
            return args[0], sign * offset
    return expr, 0


def shift(expr: Expr, offset: int) -> Expr:
    """`expr + offset`."""
    if (value := get_number(expr)) is not None:
        return number(value + offset)
    base, earlier = split_offset(expr)
    offset += earlier
    return infix(base, "+" if offset > 0 else "-", number(abs(offset))) if offset else base


def interval(low: Expr, high: Expr) -> Node:
    """`low..high`."""
    return Node("&0..&1", (low, high), ARITHMETIC, tag="..")


def negate(test: Expr) -> Expr:
    """`~test`."""
    if test in (TRUE, FALSE):
        return FALSE if test == TRUE else TRUE
    if isinstance(test, Node) and test.tag in OPPOSITES:
        return relate(test.args[0], OPPOSITES[test.tag], test.args[1])
    return inner[0] if (inner := match(test, "~")) else Node("~&0", (test,), RELATION, tag="~")


def conjoin(*tests: Expr) -> Expr:
    """The conjunction, which TLC evaluates from left to right."""
    return _join("/\\", TRUE, tests)


def disjoin(*tests: Expr) -> Expr:
    """The disjunction."""
    return _join("\\/", FALSE, tests)


def _join(symbol: str, neutral: Expr, tests: Sequence[Expr]) -> Expr:
    parts = tuple(part for test in tests for part in match(test, symbol) or (test,) if part != neutral)
    if negate(neutral) in parts:
        return negate(neutral)
    if len(parts) < 2:
        return parts[0] if parts else neutral
    return Node(f" {symbol} ".join(f"&{n}" for n in range(len(parts))), parts, LOGIC, tag=symbol)


def choose(test: Expr, then: Expr, otherwise: Expr) -> Expr:
    """`IF test THEN then ELSE otherwise`."""
    if test == TRUE or then == otherwise:
        return then
    if test == FALSE:
        return otherwise
    if inner := match(test, "~"):
        return choose(inner[0], otherwise, then)
    return Node("IF $0\nTHEN $1\nELSE $2", (test, then, otherwise), OPEN, tag="if")


def choose_boolean(test: Expr, then: Expr, otherwise: Expr) -> Expr:
    """The same for Booleans, as a conjunction or disjunction if one of them is constant."""
    if then == otherwise:
        return then
    if then in (TRUE, test):
        return disjoin(test, otherwise)
    if otherwise in (FALSE, test):
        return conjoin(test, then)
    if then == FALSE:
        return conjoin(negate(test), otherwise)
    return disjoin(negate(test), then) if otherwise == TRUE else choose(test, then, otherwise)


def quantify(symbol: str, name: Name, domain: Expr, body: Expr) -> Node:
    r"""`\A name \in domain : body`, or the same with another symbol."""
    return Node(f"{symbol} $0 \\in ^1 :\n  $2", (name, domain, body), OPEN, (name,))


def function(name: Name, domain: Expr, body: Expr) -> Expr:
    r"""`[name \in domain |-> body]`, computed at once: else old versions of TLC can ignore a later EXCEPT on it."""
    return call("TLCEval", Node("[$0 \\in ^1 |->\n   $2]", (name, domain, body), binds=(name,)))


def subset(name: Name, domain: Expr, test: Expr) -> Expr:
    r"""`{name \in domain : test}`."""
    return domain if test == TRUE else Node("{$0 \\in ^1 :\n   $2}", (name, domain, test), binds=(name,))


def image(name: Name, domain: Expr, item: Expr) -> Expr:
    r"""`{item : name \in domain}`."""
    return domain if item is name else Node("{&2 :\n   $0 \\in ^1}", (name, domain, item), binds=(name,))


def abstract(names: Sequence[Name], body: Expr) -> Node:
    """`LAMBDA names : body`."""
    return Node("LAMBDA $0 :\n  $1", (_enumerate(names), body), OPEN, tuple(names))


def evaluate_arguments_once(operators: Iterable[Operator]) -> None:
    """Let these operators, and all that they use, bind each argument as the member of a singleton set.

    Inside ENABLED, which fairness needs, TLC evaluates an argument anew at each use. Loops then take exponential time.
    """
    found = list(operators)
    for operator in found:
        found += [name for name in count_uses(operator.body) if isinstance(name, Operator) and name not in found]
        arguments = [Name(f"{name.hint}_") for name in operator.parameters]
        for name, argument in zip(operator.parameters, arguments, strict=True):
            operator.body = call("Only", image(name, set_of([argument]), operator.body))
        operator.parameters = arguments


def substitute(expr: Expr, name: Name, value: Expr) -> Expr:
    """Replace a free name."""
    if name not in count_uses(expr):
        return expr
    if isinstance(expr, Name):
        return value
    args = tuple(substitute(argument, name, value) for argument in expr.args)
    if expr.tag in ("except", "if", "~", "/\\", "\\/"):
        rebuild: dict[str, Callable[..., Expr]]
        rebuild = {"except": _except, "if": choose, "~": negate, "/\\": conjoin, "\\/": disjoin}
        return rebuild[expr.tag](*args)
    return replace(expr, args=args)


def let(definitions: Sequence[Definition], body: Expr) -> Expr:
    """`LET definitions IN body`, without the unused ones, and with each in the branch that uses it.

    TLC evaluates a definition only when it is used, so one may stand outside the test that makes it meaningful.
    """
    for name, value in reversed(definitions):
        body = _define(name, value, body)
    return body


def _define(name: Name, value: Expr, body: Expr) -> Expr:
    uses = count_uses(body)[name]
    if not uses or isinstance(body, Name) or (uses == 1 and _reads_well_in_place(name, value, body)):
        return substitute(body, name, value)
    if body.tag in ("if", "/\\", "\\/") and sum(name in count_uses(part) for part in body.args) == 1:
        return replace(body, args=tuple(_define(name, value, part) for part in body.args))
    line = Node("$0 ==\n  $1", (name, value))
    lines, names = ((line, *body.args), (name, *body.binds)) if body.tag == "let" else ((line, body), (name,))
    form = "LET " + "\n    ".join(f"${n}" for n in range(len(names))) + f"\nIN  ${len(names)}"
    return Node(form, lines, OPEN, names, "let")


def _reads_well_in_place(name: Name, value: Expr, body: Expr) -> bool:
    """A value that is used once needs no name if it is short, a whole test or branch, or is updated further."""
    if isinstance(body, Name) or match(value, "select") or get_callee(value) == "Append":
        return True
    position, part = next((n, part) for n, part in enumerate(body.args) if name in count_uses(part))
    if part is not name:
        return _reads_well_in_place(name, value, part)
    if body.tag == "except":
        return position == 0 and bool(match(value, "except"))
    return body.tag in ("if", "let", "~", "/\\", "\\/", "record")
