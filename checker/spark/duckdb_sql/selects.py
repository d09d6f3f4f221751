"""Translate a Spark SQL SELECT to DuckDB. No user identifier reaches DuckDB: tables become t0, t1, columns c0, c1.

`translate_query` first checks the text, then parses it, and translates it clause by clause. For example, `SELECT states
FROM levels` becomes `SELECT t0.c1 AS c0 FROM (...) AS t0`; the result gets its column name back afterwards.

Each `require` states a condition under which both systems agree. If it fails, the query is left to Spark. The same
happens if a node of SQLGlot's tree has a child that `node_args`, `only_child` or `allow_only` does not name.
"""

import logging
import re
from collections.abc import Iterator
from dataclasses import dataclass, field
from itertools import count, pairwise
from typing import NamedTuple

from precede.checker.support.errors import UsageError
from . import expressions
from .expressions import (
    AGGREGATES,
    BOOLEAN,
    DOUBLE,
    INT,
    INTS,
    Column,
    NeedsSpark,
    Node,
    Scope,
    Term,
    UnknownColumn,
    allow_only,
    node_args,
    only_child,
    require,
)

SAFE_QUERY = re.compile(
    r"(?>'[^'\\\0$]*+'(?!\s*')"  # a plain string that no other follows
    r"|`\w++`"  # a quoted name
    r"|--[^\n\r\\$]*+(?![\r\\])"  # a plain comment
    r"|/(?!\*)|[\w\s,.()\[\]*+%<>=-]|!="  # a character of a word or operator, but no block comment
    r")*+;?\s*",
    re.ASCII,
)
"""Matches queries without escapes, variables, hints or rare operators, which the two parsers might read differently."""

WORDS_BEFORE_PARENTHESIS = {
    *expressions.FUNCTIONS, "select", "distinct", "from", "join", "on", "using", "where", "by", "having", "as", "in",
    "over", "and", "or", "not", "between", "when", "then", "else",
}  # fmt: skip
"""Any other word before a parenthesis is taken for a function that is not translated."""
OPERAND_ENDS = ("VAR", "IDENTIFIER", "NUMBER", "R_PAREN", "R_BRACKET", "END")
"""The types of token that can end an operand. A plus sign after one of them is an addition."""
AMBIGUOUS_OPERATORS = re.compile(r"\b(isnull|notnull|mod|minus)\b", re.IGNORECASE)
"""Words that only one of the two parsers may treat as an operator."""

IMPLICIT_NAMES = re.compile(r"all|col|default|grouping__id|_metadata|(?:session_)?user|current_\w+|local\w+")
"""Matches what Spark may understand in place of a column that no table has."""

JOINS = {
    "": "INNER", "INNER": "INNER", "CROSS": "INNER", "LEFT": "LEFT", "LEFT OUTER": "LEFT",
    "SEMI": "SEMI", "LEFT SEMI": "SEMI", "ANTI": "ANTI", "LEFT ANTI": "ANTI",
}  # fmt: skip
MAX_QUERY_LENGTH = 20_000
"""The most characters in a query to translate."""


class Relation(NamedTuple):
    """A DuckDB query whose columns are c0, c1 and so on. `columns` holds their types and their names in Spark."""

    sql: str
    columns: list[Term]


def format_select_list(terms: list[Term]) -> str:
    """Return the list after SELECT, with the terms named c0, c1 and so on."""
    return ", ".join(f"{term.sql} AS c{index}" for index, term in enumerate(terms))


def translate_query(sql: str, tables: dict[str, Relation]) -> Relation:
    """Translate a query on `tables`. Raises NeedsSpark if it is unsupported or possibly invalid.

    Raises UsageError for a column that Spark would certainly not find either.
    """
    require(len(sql) <= MAX_QUERY_LENGTH and SAFE_QUERY.fullmatch(sql) and not AMBIGUOUS_OPERATORS.search(sql))
    try:
        tree = _parse(sql)
        result = SelectTranslator(tables).translate_select(tree, outermost=True)
    except UnknownColumn as unknown:
        require(_is_undefined(unknown.name.lower(), sql, tree, tables))
        known = ", ".join(dict.fromkeys(unknown.known))
        raise UsageError(f"the query has no column `{unknown.name}`; the columns are {known}") from None
    except RecursionError:
        raise NeedsSpark from None
    require(all(column.name for column in result.columns))
    return result


def _is_undefined(name: str, sql: str, tree: Node, tables: dict[str, Relation]) -> bool:
    """Return whether neither Spark, nor a table of the query, nor the query itself can give a meaning to a name."""
    used = (tables.get(node.name.lower()) for node in tree.walk() if node.key == "table")
    is_stored = any(column.name == name for table in filter(None, used) for column in table.columns)
    references = sum(node.key == "column" and node.name.lower() == name for node in tree.walk())
    is_only_referred_to = references == re.findall(r"\w+", sql.lower()).count(name)  # and so is no alias
    return name.isidentifier() and is_only_referred_to and not (is_stored or IMPLICIT_NAMES.fullmatch(name))


def _parse(sql: str) -> Node:
    """Return the syntax tree. Raises NeedsSpark for text that SQLGlot may read differently from Spark."""
    import sqlglot

    logging.getLogger("sqlglot").setLevel(logging.CRITICAL)
    try:
        tokens, tree = sqlglot.tokenize(sql, read="spark"), sqlglot.parse_one(sql, read="spark")
    except Exception:  # Spark will report the syntax error
        raise NeedsSpark from None
    require(tokens and tokens[0].token_type.name in ("SELECT", "WITH") and tokens[-1].text != ",")
    for first, second in pairwise(tokens):
        before, after = first.token_type.name, second.token_type.name
        if after == "L_PAREN" and re.match(r"\w", first.text):
            require(first.text.lower().split()[-1] in WORDS_BEFORE_PARENTHESIS)
        require(after != "PLUS" or before in OPERAND_ENDS)  # the parser drops a plus sign, and stray commas
        require(before != "COMMA" or after not in ("COMMA", "FROM", "R_PAREN"))
    return tree


@dataclass(frozen=True)
class SelectTranslator:
    """Translates queries on `tables`. Every method raises NeedsSpark for an unsupported construct."""

    tables: dict[str, Relation]
    numbers: Iterator[int] = field(default_factory=count)  # for t0, t1, ...; shared with nested queries

    def translate_select(self, node: Node, outermost: bool = False) -> Relation:
        """Translate a SELECT with its WITH clause. Only the outermost one may have ORDER BY and LIMIT."""
        require(node.key == "select")
        clauses = ("with_", "distinct", "expressions", "from_", "joins", "laterals", "where", "group", "having")
        allow_only(node, *clauses, *(("order", "limit") if outermost else ()))
        with_clause = node.args.get("with_")
        inner = SelectTranslator(dict(self.tables), self.numbers)
        definitions = []
        for table in only_child(with_clause, "expressions") if with_clause else []:
            query, alias = node_args(table, "this", "alias")
            require(_alias_name(alias) not in inner.tables)
            relation, name = inner.translate_select(query), f"t{next(self.numbers)}"
            definitions.append(f"{name} AS ({relation.sql})")
            inner.tables[_alias_name(alias)] = relation._replace(sql=f"SELECT * FROM {name}")
        body = inner._translate_body(node, outermost)
        return body._replace(sql=f"WITH {', '.join(definitions)} {body.sql}") if definitions else body

    def _make_scope(self, columns: list[Column]) -> Scope:
        def subquery(node: Node) -> Term:
            relation = self.translate_select(node)
            require(len(relation.columns) == 1)
            return Term(f"({relation.sql})", relation.columns[0].type)

        return Scope(columns, subquery)

    def _translate_body(self, node: Node, outermost: bool) -> Relation:
        """Translate a SELECT without its WITH clause. HAVING and ORDER BY see both input and output columns."""
        clauses = ("distinct", "where", "group", "having", "order", "limit")
        distinct, where, group, having, order, limit = map(node.args.get, clauses)
        source, columns = self._translate_from(node)
        inputs = self._make_scope(columns)
        terms = [term for item in node.expressions for term in self._translate_select_item(item, inputs)]
        outputs = self._make_scope([Column("", term) for term in terms])
        both = self._make_scope(inputs.columns + outputs.columns)
        require(terms)
        if distinct:
            allow_only(distinct)  # no DISTINCT ON
        merges_rows = group or distinct or any(_contains_node(item, *AGGREGATES) for item in node.expressions)
        require(_count_explodes(node) <= (0 if merges_rows else 1))  # DuckDB would zip two lists, and not cross them
        selected = [_refuse_negative_zero(term) for term in terms] if distinct else terms
        sql = f"{'SELECT DISTINCT' if distinct else 'SELECT'} {format_select_list(selected)} FROM {source}"
        if where:
            sql += f" WHERE {inputs.translate(where.this, BOOLEAN).sql}"
        if group:
            grouped = _translate_group_by(node, inputs, outputs)
            grouped += [_refuse_negative_zero(key) for key in grouped if key.type == DOUBLE]
            sql += f" GROUP BY {', '.join(term.sql for term in grouped)}"
        if having:
            require(group and not any(_contains_node(item, "window") for item in node.expressions))
            sql += f" HAVING {both.translate(having.this, BOOLEAN).sql}"
        if order or (outermost and merges_rows):
            keys = expressions.translate_order_by(order, lambda key: _translate_sort_key(key, node, outputs, both))
            tie_breakers = map(str, range(1, len(terms) + 1))  # all columns, so that every run gives the same order
            sql += f" ORDER BY {', '.join([*keys, *tie_breakers])}"
        return Relation(sql + _translate_limit(limit), terms)

    def _translate_select_item(self, item: Node, scope: Scope) -> list[Term]:
        """Return the output columns of one item after SELECT: `*`, `table.*`, or an expression with its alias."""
        if item.key == "star":
            allow_only(item)
            return [column.term for column in scope.columns if not column.hidden]
        if item.key == "column" and item.this.key == "star":
            allow_only(item, "this", "table")
            allow_only(item.this)
            own = [column for column in scope.columns if column.table == item.table.lower()]
            require(own and not any(column.hidden for column in scope.columns))
            return [column.term for column in own]
        value, alias = node_args(item, "this", "alias") if item.key == "alias" else (item, None)
        term = self._translate_explode(value, scope) if value.key == "explode" else scope.translate(value)
        return [term._replace(name=alias.name) if alias else term]

    def _translate_explode(self, node: Node, scope: Scope) -> Term:
        """Translate `explode(array)`, which gives one row per item. Spark names that column "col"."""
        require(node.key == "explode")
        return Term(f"unnest({scope.translate(only_child(node), INTS).sql})", INT, "col")

    def _translate_from(self, node: Node) -> tuple[str, list[Column]]:
        """Return the FROM clause with its joins and lateral views, and the columns that it brings into scope."""
        require(node.args.get("from_"))
        sql, columns = self._translate_table(only_child(node.args["from_"]))
        for join in node.args.get("joins") or []:
            joined, columns = self._translate_join(join, columns)
            sql += joined
        for lateral in node.args.get("laterals") or []:
            function, view, alias = node_args(lateral, "this", "view", "alias")
            require(view and alias and len(alias.columns) == 1)
            name = f"t{next(self.numbers)}"
            sql += f" CROSS JOIN {self._translate_explode(function, self._make_scope(columns)).sql} AS {name}(c0)"
            columns = [*columns, Column(alias.name.lower(), Term(f"{name}.c0", INT, alias.columns[0].name))]
        return sql, columns

    def _translate_table(self, node: Node) -> tuple[str, list[Column]]:
        """Return a table or subquery under a fresh name such as t3, and its columns."""
        this, alias = node_args(node, "this", "alias")
        if node.key == "subquery":
            relation, label = self.translate_select(this), _alias_name(alias)
        else:
            require(node.key == "table" and this.key == "identifier" and this.name.lower() in self.tables)
            relation, label = self.tables[this.name.lower()], _alias_name(alias) or this.name.lower()
        name = f"t{next(self.numbers)}"
        columns = [Column(label, term._replace(sql=f"{name}.c{at}")) for at, term in enumerate(relation.columns)]
        return f"({relation.sql}) AS {name}", columns

    def _translate_join(self, join: Node, left: list[Column]) -> tuple[str, list[Column]]:
        """Translate one join. The columns of USING come first in the result, and only once."""
        this, on, using, side, kind = node_args(join, "this", "on", "using", "side", "kind")
        kind = JOINS.get(f"{side or ''} {kind or ''}".strip().upper())
        require(kind)
        table, right = self._translate_table(this)
        condition = self._make_scope(left + right).translate(on, BOOLEAN).sql if on else "TRUE"
        if using:
            require(all(other.kind != "CROSS" for other in join.parent.args["joins"]))  # a comma binds less tightly
            scopes = self._make_scope(left), self._make_scope(right)
            left_keys, right_keys = ([scope.resolve(name.name) for name in using] for scope in scopes)
            require([key.type for key in left_keys] == [key.type for key in right_keys])
            require(len(set(left_keys)) == len(left_keys))
            condition = " AND ".join(f"{a.sql} = {b.sql}" for a, b in zip(left_keys, right_keys, strict=True))
            rank = {key: position for position, key in enumerate(left_keys)}
            left = sorted(left, key=lambda column: rank.get(column.term, len(rank)))
            right = [column._replace(hidden=column.term in right_keys) for column in right]
        return f" {kind} JOIN {table} ON {condition}", left if kind in ("SEMI", "ANTI") else left + right


def _contains_node(node: Node, *keys: str) -> bool:
    return any(part.key in keys for part in node.walk())


def _alias_name(alias: Node) -> str:
    """Return a table alias in lower case, or "". Raises NeedsSpark if the alias also names columns."""
    return str(only_child(alias).name).lower() if alias else ""


def _translate_limit(limit: Node) -> str:
    """Return the LIMIT clause with a leading space, or "" if there is none. Spark's limit is a 32-bit integer."""
    if not limit:
        return ""
    rows = expressions.parse_natural(only_child(limit, "expression"))
    require(rows is not None and rows < 2**31)
    return f" LIMIT {rows}"


def _count_explodes(select: Node) -> int:
    return sum(item.unalias().key == "explode" for item in select.expressions)


def _refuse_negative_zero(key: Term) -> Term:
    """Return a key of DISTINCT or GROUP BY that raises an SQL error for -0.0, which only Spark turns into 0.0 there."""
    if key.type != DOUBLE:
        return key
    is_negative_zero = f"{key.sql} = 0 AND signbit({key.sql})"
    return key._replace(sql=f"(CASE WHEN {is_negative_zero} THEN error('negative zero') ELSE {key.sql} END)")


def _translate_group_by(select: Node, inputs: Scope, outputs: Scope) -> list[Term]:
    """Translate the GROUP BY keys. A name refers to an input column in preference to an output column."""
    keys, by_all = node_args(select.args["group"], "expressions", "all")
    items, terms = select.expressions, [column.term for column in outputs.columns]
    require(len(terms) == len(items))  # so that terms and items correspond, which `*` may prevent
    if by_all:
        require(not keys and not inputs.matches("all"))
        require(not any(_contains_node(item, "window", "subquery") for item in items))
        return [term for term, item in zip(terms, items, strict=True) if not _contains_node(item, *AGGREGATES)]
    translated = []
    for key in keys or []:
        if (position := expressions.parse_natural(key)) is not None:
            require(1 <= position <= len(terms))
            translated.append(terms[position - 1])
        else:
            require(_contains_node(key, "column"))
            is_output = key.key == "column" and not inputs.matches(key.name, key.table)
            translated.append((outputs if is_output else inputs).translate(key))
    return translated


def _translate_sort_key(key: Node, select: Node, outputs: Scope, both: Scope) -> str:
    """Translate a key of ORDER BY: to its position if it is an output column, else to an expression."""
    if (position := expressions.parse_natural(key)) is not None:
        return str(position)
    if key.key == "column" and not key.table and outputs.matches(key.name):
        return str(outputs.columns.index(Column("", outputs.resolve(key.name))) + 1)
    require(not select.args.get("distinct") and not _count_explodes(select))
    require(select.args.get("group") if _contains_node(key, *AGGREGATES) else _contains_node(key, "column"))
    return both.translate(key).sql
