"""Translate Spark SQL expressions (SQLGlot nodes) to DuckDB, keeping Spark's types and column names.

`Scope.translate` turns a node of the syntax tree into a `Term`. For example, `sent + 1` becomes the SQL `(t0.c5 +
CAST(1 AS INTEGER))`, of type INTEGER, with the column name `(sent + 1)` that Spark would print.

Each `require` states a condition under which both systems agree. If it fails, the query is left to Spark.
"""

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, NamedTuple

type Node = Any
"""A node of SQLGlot's syntax tree. `node.key` is its kind, such as "add". Its children have names: "this" is the main
one or the first operand, "expression" the second operand, and "expressions" a list of operands."""

INT, LONG, DOUBLE, TEXT, BOOLEAN, INTS = "INTEGER", "BIGINT", "DOUBLE", "VARCHAR", "BOOLEAN", "INTEGER[]"
INTEGER_TYPES = (INT, LONG)
NUMERIC_TYPES = (*INTEGER_TYPES, DOUBLE)
"""Ordered from the narrowest type to the widest."""

ARITHMETIC = {"add": "+", "sub": "-", "mul": "*", "div": "/", "mod": "%"}
COMPARISONS = {"eq": "=", "neq": "<>", "lt": "<", "lte": "<=", "gt": ">", "gte": ">="}
AGGREGATES = ("count", "sum", "avg", "min", "max")
FUNCTIONS = (*AGGREGATES, "size", "array_contains", "explode", "round", "abs", "length", "coalesce")
"""The supported functions, in exactly these spellings: SQLGlot merges functions that Spark names differently."""

MAX_TERM_LENGTH = 2**20
"""The most characters in a translation. Divisors are repeated, so nested divisions would grow exponentially."""


class NeedsSpark(Exception):
    """The query contains a construct that is not translated, so Spark must run it."""


class UnknownColumn(NeedsSpark):
    """No column in scope has this `name`. Spark may still know it, for example from an outer query."""

    def __init__(self, name: str, known: list[str]) -> None:
        self.name, self.known = name, known


class Term(NamedTuple):
    """A translated expression: its SQL and type in DuckDB, and its column name in Spark (None: unknown)."""

    sql: str
    type: str
    name: str | None = None


class Column(NamedTuple):
    """A column in scope, with the name of its table. A `hidden` column needs to be qualified by that name."""

    table: str
    term: Term
    hidden: bool = False


def require(condition: object) -> None:
    """Raise NeedsSpark unless the condition holds."""
    if not condition:
        raise NeedsSpark


def allow_only(node: Node, *names: str) -> None:
    """Raise NeedsSpark if a node has a child that is not named here, such as an unknown modifier."""
    require(all(name in names or not value for name, value in node.args.items()))


def node_args(node: Node, *names: str) -> list[Any]:
    """Return the named children of a node (None if absent). Raises NeedsSpark if it has any other."""
    allow_only(node, *names)
    return [node.args.get(name) for name in names]


def only_child(node: Node, name: str = "this") -> Any:
    """Return one child of a node (None if absent). Raises NeedsSpark if it has any other."""
    allow_only(node, name)
    return node.args.get(name)


def parse_natural(node: Node) -> int | None:
    """Return the value of a node that is an unsigned integer literal, otherwise None."""
    is_digits = node is not None and node.key == "literal" and not node.is_string and node.this.isdigit()
    return int(node.this) if is_digits and len(node.this) < 20 else None


def quote_string(text: str) -> str:
    """Return a string as a DuckDB literal."""
    return "'" + text.replace("'", "''") + "'"


def cast_to_common_type(*terms: Term) -> list[Term]:
    """Cast the terms to their widest type. Raises NeedsSpark unless all are numbers or all are strings."""
    types = {term.type for term in terms}
    require(types == {TEXT} or types <= set(NUMERIC_TYPES))
    widest = max(types, key=(*NUMERIC_TYPES, TEXT).index)
    return [term if term.type == widest else _cast(term.sql, widest, term.name) for term in terms]


def _cast(sql: str, type: str, name: str | None = None) -> Term:
    return Term(f"CAST({sql} AS {type})", type, name)


def _format_name(pattern: str, *terms: Term) -> str | None:
    """Return Spark's column name for an expression of these operands; None if one of theirs is unknown."""
    names = [term.name for term in terms]
    return pattern.format(*names) if all(names) else None


def _integer_literal(value: int | None) -> Term:
    if value is None or abs(value) >= 2**63:
        raise NeedsSpark
    return _cast(str(value), INT if -(2**31) <= value < 2**31 else LONG, str(value))


@dataclass(frozen=True)
class Scope:
    """The columns that expressions may refer to. `subquery` translates an uncorrelated query of one column."""

    columns: list[Column]
    subquery: Callable[[Node], Term]

    def matches(self, name: str, table: str = "") -> list[Column]:
        """Return the columns that a name may refer to, ignoring case."""
        named = [column for column in self.columns if (column.term.name or "").lower() == name.lower()]
        if table:
            return [column for column in named if column.table == table.lower()]
        return [column for column in named if not column.hidden]

    def resolve(self, name: str, table: str = "") -> Term:
        """Return the only column that a name refers to. Raises NeedsSpark if there is not exactly one."""
        found = self.matches(name, table)
        if not found:
            raise UnknownColumn(name, [column.term.name for column in self.columns if column.term.name])
        require(name and len({column.term.sql for column in found}) == 1)
        return found[0].term

    def translate(self, node: Node, *types: str) -> Term:
        """Translate an expression, which must have one of `types` if any are given. Raises NeedsSpark."""
        require(node is not None)
        term = (
            self._translate_value(node)
            or self._translate_arithmetic(node)
            or self._translate_function(node)
            or self._translate_condition(node)
        )
        require((not types or term.type in types) and len(term.sql) <= MAX_TERM_LENGTH)
        return term

    def _translate_value(self, node: Node) -> Term | None:
        """Translate a column, literal, parenthesis, subquery, array index or CASE; return None for other nodes."""
        match node.key:
            case "column":
                allow_only(node, "this", "table")
                require(node.this.key == "identifier")
                return self.resolve(node.name, node.table)._replace(name=node.name)
            case "literal":
                return _cast(quote_string(node.this), TEXT) if node.is_string else _integer_literal(parse_natural(node))
            case "boolean":
                return _cast("TRUE" if node.this else "FALSE", BOOLEAN)
            case "paren":
                return self.translate(only_child(node))
            case "subquery":
                return self.subquery(only_child(node))
            case "bracket":
                return self._translate_index(node)
            case "case":
                return self._translate_case(node)
        return None

    def _translate_index(self, node: Node) -> Term:
        """Translate `array[3]`. DuckDB counts from 1 and gives null beyond the end; Spark counts from 0 and fails."""
        this, indices = node_args(node, "this", "expressions")
        require(len(indices) == 1 and parse_natural(indices[0]) is not None)
        array, index = self.translate(this, INTS), self.translate(indices[0], INT)
        item = f"list_extract({array.sql}, {index.sql} + 1)"
        sql = f"(CASE WHEN len({array.sql}) <= {index.sql} THEN error('no such item') ELSE {item} END)"
        return Term(sql, INT, _format_name("{}[{}]", array, index))

    def _translate_case(self, node: Node) -> Term:
        branches, default = node_args(node, "ifs", "default")
        whens, thens = zip(*(node_args(branch, "this", "true") for branch in branches), strict=True)
        values = cast_to_common_type(*map(self.translate, (*thens, default) if default else thens))
        otherwise = values.pop().sql if default else "NULL"
        tests = [self.translate(when, BOOLEAN) for when in whens]
        cases = " ".join(f"WHEN {test.sql} THEN {value.sql}" for test, value in zip(tests, values, strict=True))
        return Term(f"(CASE {cases} ELSE {otherwise} END)", values[0].type)

    def _translate_arithmetic(self, node: Node) -> Term | None:
        """Translate an arithmetic operator; return None for other nodes. Division by zero raises an SQL error."""
        if node.key == "neg":
            if (value := parse_natural(node.this)) is not None:
                return _integer_literal(-value)
            operand = self.translate(node.this, *INTEGER_TYPES)
            return Term(f"(- {operand.sql})", operand.type)
        if node.key not in ARITHMETIC:
            return None
        allow_only(node, "this", "expression", "safe")
        sign, operands = ARITHMETIC[node.key], (node.this, node.expression)
        types = INTEGER_TYPES if sign == "%" else NUMERIC_TYPES
        left, right = cast_to_common_type(*(self.translate(operand, *types) for operand in operands))
        if sign == "/":
            left, right = (_cast(term.sql, DOUBLE, term.name) for term in (left, right))
        sql = f"({left.sql} {sign} {right.sql})"
        if sign in "/%":
            sql = f"(CASE WHEN {right.sql} = 0 THEN error('division by zero') ELSE {sql} END)"
        return Term(sql, left.type, _format_name(f"({{}} {sign} {{}})", left, right))

    def _translate_function(self, node: Node) -> Term | None:
        """Translate a call of a scalar, window or aggregate function; return None for other nodes."""
        match node.key:
            case "window":
                this, partition, order, _ = node_args(node, "this", "partition_by", "order", "over")
                keys = ", ".join(self.translate(key).sql for key in partition or [])
                sort_keys = ", ".join(translate_order_by(order, lambda key: self.translate(key).sql))
                partition_by = f"PARTITION BY {keys}" if keys else ""
                order_by = f"ORDER BY {sort_keys}" if sort_keys else ""
                over = f" OVER ({partition_by} {order_by})"
                return self._translate_aggregate(this, over)._replace(name=None)
            case "arraysize" | "length":
                name, type = ("length", TEXT) if node.key == "length" else ("size", INTS)
                value = self.translate(only_child(node), type)
                return _cast(f"length({value.sql})", INT, _format_name(f"{name}({{}})", value))
            case "abs":
                value = self.translate(only_child(node), *NUMERIC_TYPES)
                return Term(f"abs({value.sql})", value.type, _format_name("abs({})", value))
            case "coalesce":
                first, others = node_args(node, "this", "expressions")
                values = cast_to_common_type(*map(self.translate, [first, *(others or [])]))
                return Term(f"coalesce({', '.join(value.sql for value in values)})", values[0].type)
            case "round":  # Spark rounds the decimal digits that it would print, not the binary number
                this, decimals = node_args(node, "this", "decimals")
                value, digits = self.translate(this, DOUBLE), parse_natural(decimals) if decimals else 0
                require(digits is not None and digits <= 8)
                sql = f"round({value.sql}::VARCHAR::DECIMAL(38, 26), {digits})::VARCHAR"
                return _cast(sql, DOUBLE, _format_name(f"round({{}}, {digits})", value))
        return self._translate_aggregate(node, "") if node.key in AGGREGATES else None

    def _translate_aggregate(self, node: Node, over: str) -> Term:
        """Translate one of the `AGGREGATES`. `over` is the translated OVER clause, or "" without a window."""
        require(node.key in AGGREGATES and node.this is not None)
        allow_only(node, "this", "big_int")
        function, argument, distinct = node.key, node.this, ""
        if argument.key == "star" and function == "count":
            allow_only(argument)
            return Term(f"(count(*){over})", LONG, "count(1)")
        if argument.key == "distinct":
            require(function == "count" and not over and len(only_child(argument, "expressions")) == 1)
            argument, distinct = argument.expressions[0], "DISTINCT "
        value = self.translate(argument, *INTEGER_TYPES) if function in ("sum", "avg") else self.translate(argument)
        name = _format_name(f"{function}({distinct}{{}})", value)
        if function == "avg":  # Spark adds doubles, so beyond 2^53 its sum depends on the order of the rows
            mean = f"CAST(sum({value.sql}){over} AS DOUBLE) / nullif(count({value.sql}){over}, 0)"
            sql = f"(CASE WHEN sum(abs({value.sql})){over} > {2**53} THEN error('not exact') ELSE {mean} END)"
            return Term(sql, DOUBLE, name)
        type = value.type if function in ("min", "max") else LONG
        return _cast(f"{function}({distinct}{value.sql}){over}", type, name)

    def _translate_condition(self, node: Node) -> Term:
        """Translate a Boolean operator, predicate or comparison. Raises NeedsSpark for any other node."""
        match node.key:
            case "and" | "or":
                parts = node_args(node, "this", "expression")
                sql = f" {node.key} ".join(self.translate(part, BOOLEAN).sql for part in parts)
            case "not":
                sql = f"NOT {self.translate(node.this, BOOLEAN).sql}"
            case "is":
                this, tested_for = node_args(node, "this", "expression")
                require(tested_for.key == "null")
                sql = f"{self.translate(this, *NUMERIC_TYPES, TEXT, INTS).sql} IS NULL"
            case "between":
                parts = node_args(node, "this", "low", "high")
                value, low, high = (self.translate(part, *NUMERIC_TYPES, TEXT) for part in parts)
                pairs = cast_to_common_type(low, value), cast_to_common_type(value, high)
                sql = " AND ".join(f"{smaller.sql} <= {larger.sql}" for smaller, larger in pairs)
            case "like":
                this, pattern, negated = node_args(node, "this", "expression", "negate")
                require(pattern.is_string)
                operator = "NOT LIKE" if negated else "LIKE"
                sql = f"{self.translate(this, TEXT).sql} {operator} {quote_string(pattern.this)}"
            case "in" if node.args.get("query"):
                value, rows = map(self.translate, node_args(node, "this", "query"))
                require(value.type == rows.type != BOOLEAN)
                sql = f"{value.sql} IN {rows.sql}"
            case "in":
                this, listed = node_args(node, "this", "expressions")
                require(listed and all(item.key in ("literal", "neg", "column") for item in listed))
                value, *items = cast_to_common_type(*map(self.translate, [this, *listed]))
                sql = f"{value.sql} IN ({', '.join(item.sql for item in items)})"
            case "arraycontains":  # DuckDB may say false, not null, when it looks for null in an empty list
                allow_only(node, "this", "expression")
                array, item = self.translate(node.this, INTS), self.translate(node.expression, INT)
                sql = f"CASE WHEN {item.sql} IS NOT NULL THEN list_contains({array.sql}, {item.sql}) END"
            case _:
                require(node.key in COMPARISONS)
                left, right = cast_to_common_type(*map(self.translate, node_args(node, "this", "expression")))
                sql = f"{left.sql} {COMPARISONS[node.key]} {right.sql}"
        return Term(f"({sql})", BOOLEAN)


def translate_order_by(order: Node, sql_of: Callable[[Node], str]) -> list[str]:
    """Translate the keys of an ORDER BY node (or None), each with its direction and the position of nulls."""
    nodes = only_child(order, "expressions") if order else []
    keys = [node_args(key, "this", "desc", "nulls_first") for key in nodes]
    translated = []
    for key, descending, nulls_first in keys:
        direction = "DESC" if descending else "ASC"
        nulls = "FIRST" if nulls_first else "LAST"
        translated.append(f"{sql_of(key)} {direction} NULLS {nulls}")
    return translated
