"""Fixed and random Spark SQL queries over an exploration's tables, and comparable summaries of their results."""

from __future__ import annotations

import hashlib
import random

import pyarrow as pa

DUCKDB_QUERIES = [
    "SELECT count(*) FROM states;",
    "select COUNT(1), Sum(WAYS), avg(s.ways), count(DISTINCT locals), max(size(packets)), min(locals) from STATES s",
    "SELECT * FROM states ORDER BY high, low LIMIT 5 -- the first",
    "SELECT LEVEL, states, states / (1 + transitions), states % 7 - -2, (level) FROM levels ORDER BY 1 DESC",
    "SELECT count(*) FROM states a JOIN states b ON a.high = b.high AND a.low = b.low",
    "SELECT count(*) FROM states a, states b WHERE a.level < b.level",
    "SELECT l.sent, count(*) FROM states s JOIN locals l ON s.locals[0] = l.local GROUP BY l.sent ORDER BY l.sent",
    "SELECT process, count(*) n FROM states s JOIN locals l ON array_contains(s.locals, l.local) GROUP BY 1",
    "SELECT locals[2], explode(packets) FROM states",
    "SELECT p, count(*) FROM states LATERAL VIEW explode(packets) t AS p GROUP BY p HAVING count(*) > 9",
    "SELECT * FROM steps JOIN packets USING (PACKET) JOIN locals USING (local)",
    "SELECT packet, p.packet AS q, `to` FROM steps LEFT JOIN (SELECT * FROM packets WHERE units > 0) p USING (packet)",
    "SELECT * FROM steps LEFT ANTI JOIN packets USING (packet)",
    "SELECT l.* FROM locals l LEFT SEMI JOIN steps s ON s.local = l.local AND outcome = 'waits'",
    "SELECT DISTINCT packet, size(dests) FROM steps ORDER BY packet, 2 DESC LIMIT 4",
    "SELECT DISTINCT next FROM steps ORDER BY next DESC",
    "SELECT -level AS level FROM levels ORDER BY level",
    "SELECT level % 2 AS level, count(*) FROM states GROUP BY level",
    "SELECT level % 2 AS odd, count(*) AS n FROM states GROUP BY odd HAVING n > 0 ORDER BY sum(ways)",
    "SELECT event, outcome, 1 AS one, count(next) FROM steps GROUP BY ALL",
    "SELECT round((1005 + 10 * local) / 1000, 2), round(local / -2), round(local / 2000000, 6) FROM locals",
    "SELECT sum(ways), avg(ways), count(ways), max(ways) FROM states WHERE level < 0",
    "SELECT count(*) FROM packets WHERE packet NOT IN (SELECT packet FROM steps WHERE level = 0)",
    "SELECT high FROM states WHERE ways = (SELECT max(ways) FROM states) AND level BETWEEN 1 AND 9",
    """SELECT min(state), count(state) FROM model_states WHERE state LIKE '%"j":_,%' AND state NOT LIKE '%log%'""",
    "SELECT local, sum(sent) OVER (PARTITION BY process ORDER BY level) AS s, avg(sent) OVER () AS a FROM locals",
    "WITH a AS (SELECT level, count(*) FROM states GROUP BY 1), b AS (SELECT * FROM a) SELECT * FROM b",
    "SELECT CASE WHEN next IS NULL THEN 'no' END AS c, coalesce(packet, 3000000000) AS p, next > 5 AS b FROM steps",
]
"""Queries that run without Spark. Row order matters where `is_ordered` says so."""


def is_ordered(sql: str) -> bool:
    return "ORDER BY" in sql and " OVER " not in sql


def summary(sql: str, answer: pa.Table) -> dict[str, object]:
    """The names and types of the columns, the number of rows, and a digest of the rows."""
    rows = [repr(row) for row in zip(*(column.to_pylist() for column in answer.columns), strict=True)]
    types = [f"array<{t.value_type}>" if pa.types.is_list(t) else str(t) for t in answer.schema.types]
    return {
        "columns": ", ".join(f"{name} {type}" for name, type in zip(answer.column_names, types, strict=True)),
        "rows": len(rows),
        "digest": hashlib.sha256(repr(rows if is_ordered(sql) else sorted(rows)).encode()).hexdigest()[:16],
    }


GRAMMAR = {
    "QUERY": [
        "SELECT NUMBER , NUMBER AS b , TRUTH AS c , WHOLE AS d FROM TABLES WHERE TRUTH",
        "SELECT WHOLE AS a , TOTAL , TOTAL AS c FROM TABLES GROUP BY ALL ORDER BY a DIRECTION",
        "SELECT TRUTH AS a , TOTAL AS b , TOTAL AS c FROM TABLES WHERE TRUTH GROUP BY a HAVING count(*) > 1",
        "SELECT DISTINCT WHOLE AS a , NUMBER AS b FROM TABLES ORDER BY a DIRECTION , 2 DIRECTION LIMIT 20",
        "SELECT NUMBER AS a , sum( WHOLE ) OVER (PARTITION BY TRUTH ORDER BY next DIRECTION ) AS b FROM TABLES",
    ],
    "TABLES": ["steps s JOIN packets p USING (packet)", "steps s LEFT JOIN packets p USING (packet)"],
    "DIRECTION": ["", "DESC", "NULLS LAST", "DESC NULLS FIRST"],
    "TOTAL": ["sum( WHOLE )", "avg( WHOLE )", "max( NUMBER )", "count(DISTINCT WHOLE )", "round(avg( WHOLE ), 1)"],
    "NUMBER": ["WHOLE", "WHOLE / 7", "round( WHOLE / 40, 2)", "NUMBER * WHOLE", "WHOLE / ( WHOLE )"],
    "WHOLE": [
        "local", "next", "packet", "s.level", "units", "bytes", "3", "-5", "3000000000", "size(dests)", "dests[0]",
        "length(control)", "WHOLE + WHOLE", "WHOLE - WHOLE", "WHOLE * WHOLE", "WHOLE % -7", "( WHOLE )", "- WHOLE",
        "abs( WHOLE )", "coalesce( WHOLE , WHOLE )", "CASE WHEN TRUTH THEN WHOLE ELSE WHOLE END",
    ],
    "TRUTH": [
        "NUMBER < NUMBER", "WHOLE != WHOLE", "WHOLE IS NULL", "WHOLE IS NOT NULL", "NOT TRUTH", "TRUTH AND TRUTH",
        "TRUTH OR TRUTH", "WHOLE NOT IN (1, 2, next)", "WHOLE NOT BETWEEN 2 AND WHOLE", "message >= '2.1'",
        "control LIKE '%[1,_]%'", "array_contains(transmitted, WHOLE )",
    ],
}  # fmt: skip


def random_query(dice: random.Random, symbol: str = "QUERY") -> str:
    return " ".join(
        random_query(dice, word) if word in GRAMMAR else word for word in dice.choice(GRAMMAR[symbol]).split()
    )
