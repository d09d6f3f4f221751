"""Runs an application's SQL on a node's database, and keeps it away from the node's tables and transactions."""

import sqlite3
from collections.abc import Mapping, Sequence
from typing import Any

RESERVED_PREFIX = "precede_"
Parameters = Sequence[Any] | Mapping[str, Any]

_HARMLESS_ACTIONS = (sqlite3.SQLITE_READ, sqlite3.SQLITE_ANALYZE, sqlite3.SQLITE_SAVEPOINT)
_INSPECTING_PRAGMAS = (
    "foreign_key_check",
    "foreign_key_list",
    "index_info",
    "index_list",
    "index_xinfo",
    "integrity_check",
    "quick_check",
    "table_info",
    "table_list",
    "table_xinfo",
)
_READABLE_PRAGMAS = ("data_version", "freelist_count", "page_count", "page_size", "schema_version", "user_version")


class ApplicationSql:
    """The application's access to `database`. Statements that do not come through `execute` are not restricted."""

    def __init__(self, database: sqlite3.Connection) -> None:
        self._database = database
        self._is_executing = False
        self._refusal: str | None = None
        database.set_authorizer(self._authorize)

    def execute(self, sql: str, parameters: Parameters) -> list[tuple[Any, ...]]:
        """Return the rows of one statement. Raises sqlite3.Error; ProgrammingError if the statement is not allowed."""
        self._is_executing, self._refusal = True, None
        try:
            # Only compiling a statement authorizes it. With the space, it never matches a cached one of the node.
            return self._database.execute(" " + sql, parameters).fetchall()
        except sqlite3.DatabaseError:
            if self._refusal:
                raise sqlite3.ProgrammingError(self._refusal) from None
            raise
        finally:
            self._is_executing = False

    def _authorize(self, action: int, first: str | None, second: str | None, *_: str | None) -> int:
        """SQLite calls this for each action of a statement, with details such as the names of a table and a column."""
        if self._is_executing and (refusal := _explain_refusal(action, first or "", second)):
            self._refusal = refusal
            return sqlite3.SQLITE_DENY
        return sqlite3.SQLITE_OK


def _explain_refusal(action: int, first: str, second: str | None) -> str | None:
    """Return why an action is not allowed, if so. For the arguments, see https://sqlite.org/c3ref/c_alter_table.html."""
    if action in _HARMLESS_ACTIONS:
        return None
    if action == sqlite3.SQLITE_TRANSACTION:
        return f"{first} is not allowed: the node begins and ends the transaction"
    if action in (sqlite3.SQLITE_ATTACH, sqlite3.SQLITE_DETACH):
        return "ATTACH and DETACH are not allowed: a commit is atomic only within the node's file"
    if action == sqlite3.SQLITE_PRAGMA:
        only_reads = first.lower() in _INSPECTING_PRAGMAS or (first.lower() in _READABLE_PRAGMAS and second is None)
        return None if only_reads else f"PRAGMA {first} is not allowed: the node manages the settings of its file"
    names = [first] if action == sqlite3.SQLITE_UPDATE else [first, second or ""]  # a column may have any name
    for name in names:
        if name.lower().startswith(RESERVED_PREFIX):
            return f"{name} cannot be created or changed: names that start with {RESERVED_PREFIX} belong to the node"
    return None
