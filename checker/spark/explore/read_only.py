"""Refuse SQL that could do more than read, before Spark runs it. Needs no more than Spark Connect offers.

Spark runs a command as soon as it gets one, so the text decides. The searches below do not skip strings and comments:
they may refuse a harmless query, but no quotation can hide anything from them.
"""

import re
from typing import TYPE_CHECKING

from precede.checker.support.errors import UsageError

if TYPE_CHECKING:
    from pyspark.sql import SparkSession

LINE_COMMENT = r"--(?>\\\n|[^\n\r])*+"
BLOCK_COMMENT = r"/\*(?>(?!/\*|\*/).)*+\*/"
FIRST_WORD = re.compile(rf"(?>\s|{LINE_COMMENT}|{BLOCK_COMMENT})*+(\w+|.?)", re.DOTALL)
"""Matches the first word after any comments. Of a nested comment, which Spark allows, it matches the slash."""
QUERY_WORDS = ("SELECT", "WITH", "VALUES", "FROM", "TABLE", "(")
LISTING_WORDS = ("SHOW", "DESCRIBE", "DESC")
WRITING_WORD = re.compile(r"\b(INSERT|UPDATE|DELETE|MERGE)\b", re.IGNORECASE)
"""Matches the statements that may begin like a query, as `WITH ... INSERT` does."""
JAVA_CALL = re.compile(r"\b(java_method|reflect|try_reflect|identifier)[`\"\s]*+(?:\(|/\*|--)", re.IGNORECASE)
"""Matches the functions that call Java, and `identifier`, which could put the name of one together."""
SCRIPT_CLAUSE = re.compile(r"\b(TRANSFORM|MAP|REDUCE)\b", re.IGNORECASE)
SCRIPT_NAME = re.compile(r"\bUSING\b(?!\s*+\()", re.IGNORECASE)
"""Matches any `USING` but that of a join."""


def require_read_only(session: SparkSession, sql: str) -> None:
    """Raise UsageError unless `sql` is a query or a listing that calls neither Java nor a script."""
    if culprit := _find_culprit(session, sql):
        raise UsageError(f"{culprit[:60]} is not a read-only query; use SELECT, WITH, VALUES, SHOW or DESCRIBE")


def _find_culprit(session: SparkSession, sql: str) -> str | None:
    """Return the word that keeps a text from being read-only, or None."""
    start = FIRST_WORD.match(sql)
    assert start is not None  # it matches the empty string
    first_word = start[1]
    if first_word.upper() not in (*QUERY_WORDS, *LISTING_WORDS):
        return f"`{first_word}`"
    if call := JAVA_CALL.search(sql):
        return f"a call of {call[1]}"
    if (clause := SCRIPT_CLAUSE.search(sql)) and SCRIPT_NAME.search(sql, clause.end()):
        return f"{clause[1]} with a script"
    writing = WRITING_WORD.search(sql)
    if writing and first_word.upper() in QUERY_WORDS and not _parses_as_query(session, sql):
        return f"`{writing[1]}`"
    return None


def _parses_as_query(session: SparkSession, sql: str) -> bool:
    """Ask Spark's own grammar, in which only a query may follow DESCRIBE QUERY. The query is not run."""
    from pyspark.errors import AnalysisException, ParseException

    try:
        session.sql(f"DESCRIBE QUERY {sql}")
    except ParseException:
        return False
    except AnalysisException:  # such as an unknown column, which is reported when the query runs
        return True
    return True
