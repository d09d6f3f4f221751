"""Translate a Spark SQL SELECT to DuckDB. No user identifier reaches DuckDB: tables become t0, t1, columns c0, c1."""

from __future__ import annotations

import logging
import re
from collections.abc import Iterator
from dataclasses import dataclass, field
from itertools import count, pairwise
from typing import Any, NamedTuple

from .terms import (
    AGGREGATES,
    FUNCTIONS,
    INT,
    INTS,
    TRUTH,
    Column,
    NeedsSpark,
    Scope,
    Term,
    natural,
    parts,
    require,
    sort_keys,
)

PLAIN = re.compile(
    r"(?:'[^'\\\0$]*+'(?!\s*')|`\w++`|--[^\n\r\\$]*+(?![\r\\])|/(?!\*)|[\w\s,.()\[\]*+%<>=-]|!=)*+;?\s*", re.ASCII
)
"""Matches queries without escapes, variables, hints or rare operators, which the two parsers might read differently."""

BEFORE_BRACKETS = {
    *FUNCTIONS, "select", "distinct", "from", "join", "on", "using", "where", "by", "having", "as", "in", "over",
    "and", "or", "not", "between", "when", "then", "else",
}  # fmt: skip
OPERAND_ENDS = ("VAR", "IDENTIFIER", "NUMBER", "R_PAREN", "R_BRACKET", "END")
OTHER_OPERATORS = re.compile(r"\b(isnull|notnull|mod|minus)\b", re.IGNORECASE)
"""Words that only one of the two parsers may treat as an operator."""

JOINS = {
    "": "INNER", "INNER": "INNER", "CROSS": "INNER", "LEFT": "LEFT", "LEFT OUTER": "LEFT",
    "SEMI": "SEMI", "LEFT SEMI": "SEMI", "ANTI": "ANTI", "LEFT ANTI": "ANTI",
}  # fmt: skip
LONGEST = 20_000
"""The most characters in a query to translate."""


class Relation(NamedTuple):
    """A DuckDB query whose columns are c0, c1 and so on. `columns` holds their types and their names in Spark."""

    sql: str
    columns: list[Term]


def selection(terms: list[Term]) -> str:
    """Return the list after SELECT, with the terms named c0, c1 and so on."""
    return ", ".join(f"{term.sql} AS c{place}" for place, term in enumerate(terms))


def translated(sql: str, tables: dict[str, Relation]) -> Relation:
    """Translate a query on `tables`. Raises NeedsSpark if it is unsupported or possibly invalid."""
    require(len(sql) <= LONGEST and PLAIN.fullmatch(sql) and not OTHER_OPERATORS.search(sql))
    try:
        answer = Translation(tables).select(_parsed(sql), outermost=True)
    except RecursionError:
        raise NeedsSpark from None
    require(all(column.name for column in answer.columns))
    return answer


def _parsed(sql: str) -> Any:
    import sqlglot

    logging.getLogger("sqlglot").setLevel(logging.CRITICAL)
    try:
        tokens, tree = sqlglot.tokenize(sql, read="spark"), sqlglot.parse_one(sql, read="spark")
    except Exception:  # Spark will report the syntax error
        raise NeedsSpark from None
    require(tokens and tokens[0].token_type.name in ("SELECT", "WITH") and tokens[-1].text != ",")
    for first, second in pairwise(tokens):
        kinds = first.token_type.name, second.token_type.name
        if kinds[1] == "L_PAREN" and re.match(r"\w", first.text):
            require(first.text.lower().split()[-1] in BEFORE_BRACKETS)
        require(kinds[1] != "PLUS" or kinds[0] in OPERAND_ENDS)  # the parser drops a plus sign, and stray commas
        require(kinds[0] != "COMMA" or kinds[1] not in ("COMMA", "FROM", "R_PAREN"))
    return tree


def _has(node: Any, *keys: str) -> bool:
    return any(part.key in keys for part in node.walk())


def _alias(alias: Any) -> str:
    """Return a table alias in lower case, or "". Raises NeedsSpark if the alias also names columns."""
    return str(parts(alias, "this")[0].name).lower() if alias else ""


@dataclass(frozen=True)
class Translation:
    """Translates queries on `tables`. Every method raises NeedsSpark for an unsupported construct."""

    tables: dict[str, Relation]
    numbers: Iterator[int] = field(default_factory=count)

    def select(self, node: Any, outermost: bool = False) -> Relation:
        """Translate a SELECT with its WITH clause. Only the outermost one may have ORDER BY and LIMIT."""
        require(node.key == "select")
        clauses = ("with_", "distinct", "expressions", "from_", "joins", "laterals", "where", "group", "having")
        common = parts(node, *clauses, *(("order", "limit") if outermost else ()))[0]
        inner = Translation(dict(self.tables), self.numbers)
        definitions = []
        for table in parts(common, "expressions")[0] if common else []:
            query, alias = parts(table, "this", "alias")
            require(_alias(alias) not in inner.tables)
            relation, name = inner.select(query), f"t{next(self.numbers)}"
            definitions.append(f"{name} AS ({relation.sql})")
            inner.tables[_alias(alias)] = relation._replace(sql=f"SELECT * FROM {name}")
        body = inner._body(node, outermost)
        return body._replace(sql=f"WITH {', '.join(definitions)} {body.sql}") if definitions else body

    def _scope(self, columns: list[Column]) -> Scope:
        def subquery(node: Any) -> Term:
            relation = self.select(node)
            require(len(relation.columns) == 1)
            return Term(f"({relation.sql})", relation.columns[0].type)

        return Scope(columns, subquery)

    def _body(self, node: Any, outermost: bool) -> Relation:
        distinct, where, group, having, order, limit = map(
            node.args.get, ("distinct", "where", "group", "having", "order", "limit")
        )
        source, columns = self._from(node)
        scope = self._scope(columns)
        terms = [term for item in node.expressions for term in self._selected(item, scope)]
        exploded = sum(item.unalias().key == "explode" for item in node.expressions)
        is_plain = not (group or distinct or any(_has(item, *AGGREGATES) for item in node.expressions))
        require(terms and exploded <= is_plain and not (distinct and parts(distinct)))
        outputs = self._scope([Column("", term) for term in terms])
        both = self._scope(columns + outputs.columns)
        sql = f"SELECT {'DISTINCT ' * bool(distinct)}{selection(terms)} FROM {source}"
        if where:
            sql += f" WHERE {scope.term(where.this, TRUTH).sql}"
        if group:
            sql += f" GROUP BY {', '.join(term.sql for term in self._groups(node, terms, scope, outputs))}"
        if having:
            require(group and not any(_has(item, "window") for item in node.expressions))
            sql += f" HAVING {both.term(having.this, TRUTH).sql}"

        def sort_key(key: Any) -> str:
            if (place := natural(key)) is not None:
                return str(place)
            if key.key == "column" and not key.table and outputs.matches(key.name):
                return str(terms.index(outputs.find(key.name)) + 1)
            require(not (distinct or exploded) and (group if _has(key, *AGGREGATES) else _has(key, "column")))
            return both.term(key).sql

        if order or (outermost and not is_plain):  # the columns break ties, so that every run gives the same order
            sql += f" ORDER BY {', '.join([*sort_keys(order, sort_key), *map(str, range(1, len(terms) + 1))])}"
        if limit:
            rows = natural(*parts(limit, "expression"))
            require(rows is not None and rows < 2**31)
            sql += f" LIMIT {rows}"
        return Relation(sql, terms)

    def _selected(self, item: Any, scope: Scope) -> list[Term]:
        if item.key == "star":
            parts(item)
            return [column.term for column in scope.columns if not column.hidden]
        if item.key == "column" and item.this.key == "star":
            parts(parts(item, "this", "table")[0])
            own = [column for column in scope.columns if column.table == item.table.lower()]
            require(own and not any(column.hidden for column in scope.columns))
            return [column.term for column in own]
        value, alias = parts(item, "this", "alias") if item.key == "alias" else (item, None)
        term = self._exploded(value, scope) if value.key == "explode" else scope.term(value)
        return [term._replace(name=alias.name) if alias else term]

    def _exploded(self, node: Any, scope: Scope) -> Term:
        require(node.key == "explode")
        return Term(f"unnest({scope.term(parts(node, 'this')[0], INTS).sql})", INT, "col")

    def _groups(self, node: Any, terms: list[Term], scope: Scope, outputs: Scope) -> list[Term]:
        """Translate the GROUP BY keys. A name refers to an input column in preference to an output column."""
        keys, by_all = parts(node.args["group"], "expressions", "all")
        require(len(terms) == len(node.expressions))
        if by_all:
            require(not (keys or scope.matches("all") or any(_has(e, "window", "subquery") for e in node.expressions)))
            return [term for term, item in zip(terms, node.expressions, strict=True) if not _has(item, *AGGREGATES)]
        found = []
        for key in keys or []:
            if (place := natural(key)) is not None:
                require(1 <= place <= len(terms))
                found.append(terms[place - 1])
            else:
                require(_has(key, "column"))
                is_output = key.key == "column" and not scope.matches(key.name, key.table)
                found.append((outputs if is_output else scope).term(key))
        return found

    def _from(self, node: Any) -> tuple[str, list[Column]]:
        require(node.args.get("from_"))
        sql, columns = self._table(*parts(node.args["from_"], "this"))
        for join in node.args.get("joins") or []:
            joined, columns = self._join(join, columns)
            sql += joined
        for lateral in node.args.get("laterals") or []:
            function, view, alias = parts(lateral, "this", "view", "alias")
            require(view and alias and len(alias.columns) == 1)
            name = f"t{next(self.numbers)}"
            sql += f" CROSS JOIN {self._exploded(function, self._scope(columns)).sql} AS {name}(c0)"
            columns = [*columns, Column(alias.name.lower(), Term(f"{name}.c0", INT, alias.columns[0].name))]
        return sql, columns

    def _table(self, node: Any) -> tuple[str, list[Column]]:
        this, alias = parts(node, "this", "alias")
        if node.key == "subquery":
            relation, called = self.select(this), _alias(alias)
        else:
            require(node.key == "table" and this.key == "identifier" and this.name.lower() in self.tables)
            relation, called = self.tables[this.name.lower()], _alias(alias) or this.name.lower()
        name = f"t{next(self.numbers)}"
        columns = [Column(called, term._replace(sql=f"{name}.c{at}")) for at, term in enumerate(relation.columns)]
        return f"({relation.sql}) AS {name}", columns

    def _join(self, join: Any, left: list[Column]) -> tuple[str, list[Column]]:
        """Translate one join. The columns of USING come first in the result, and only once."""
        this, on, using, side, kind = parts(join, "this", "on", "using", "side", "kind")
        kind = JOINS.get(f"{side or ''} {kind or ''}".strip().upper())
        require(kind)
        table, right = self._table(this)
        condition = self._scope(left + right).term(on, TRUTH).sql if on else "TRUE"
        if using:
            require(all(other.kind != "CROSS" for other in join.parent.args["joins"]))  # a comma binds less tightly
            ours, theirs = ([self._scope(columns).find(name.name) for name in using] for columns in (left, right))
            require([key.type for key in ours] == [key.type for key in theirs] and len(set(ours)) == len(ours))
            condition = " AND ".join(f"{one.sql} = {other.sql}" for one, other in zip(ours, theirs, strict=True))
            left = sorted(left, key=lambda column: ours.index(column.term) if column.term in ours else len(ours))
            right = [column._replace(hidden=column.term in theirs) for column in right]
        return f" {kind} JOIN {table} ON {condition}", left if kind in ("SEMI", "ANTI") else left + right
