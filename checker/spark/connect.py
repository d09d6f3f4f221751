"""Sessions over Spark Connect, which offers DataFrames and SQL but no SparkContext.

With Spark Connect, Python is only a client of a remote server, at a URL such as sc://HOST:PORT/;token=SECRET. `session`
uses this module for the jobs that need no more than DataFrames. It opens a new session, or copies the caller's, so that
a job's settings and views do not leak. It also gives up quickly on a server that does not answer, and keeps tokens out
of messages.
"""

import os
import re
import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from typing import TYPE_CHECKING, Any

from precede.checker.support.errors import EnvironmentProblem, UsageError
from .timeouts import call_with_timeout

if TYPE_CHECKING:
    from pyspark.sql import SparkSession

SCHEME = "sc://"
MODE_VARIABLE = "SPARK_CONNECT_MODE_ENABLED"
"""The variable that makes `pyspark.sql.functions` build expressions for Spark Connect. PySpark sets it."""
CONNECT_SECONDS = 20.0
"""The time to wait for a server's first reply. The client itself would retry for ten minutes."""


def is_connect(spark: Any) -> bool:
    """Return whether a session or DataFrame belongs to Spark Connect. Imports nothing."""
    return any(cls.__module__.startswith("pyspark.sql.connect") for cls in type(spark).__mro__)


def find_running_session() -> SparkSession | None:
    """Return the Spark Connect session that this process has opened, if there is one."""
    if "pyspark.sql.connect.session" not in sys.modules:
        return None
    from pyspark.errors import PySparkException
    from pyspark.sql.connect.session import SparkSession as RemoteSession

    with suppress(PySparkException):
        session: Any = RemoteSession.active()
        return None if session.is_stopped else session
    return None


def hide_parameters(text: str) -> str:
    """Return a text without the parameters of the sc: URLs in it, which may include a token."""
    return re.sub(r"(sc://[^/;\s]*)\S*", r"\1", text)


def describe_server(spark: Any) -> str:
    """Return the address of a session's server, without its port and parameters."""
    return f"{SCHEME}{spark.client.host}"


@contextmanager
def open_session(url: str) -> Iterator[SparkSession]:
    """Provide a new session on the server at `url`. Raises EnvironmentProblem, or UsageError for a malformed URL."""
    from pyspark.errors import PySparkException, PySparkImportError

    address = hide_parameters(url)
    try:
        from pyspark.sql.connect.session import SparkSession as RemoteSession
    except ImportError, PySparkImportError:
        raise EnvironmentProblem(f"{address}: Spark Connect needs `pip install 'pyspark[connect]'`") from None
    with ExitStack() as stack:
        if MODE_VARIABLE not in os.environ:
            os.environ[MODE_VARIABLE] = "1"
            stack.callback(os.environ.pop, MODE_VARIABLE, None)
        try:
            session: Any = RemoteSession.builder.remote(url).create()
        except PySparkException, ValueError:
            raise UsageError(f"{address}: write sc://HOST:PORT, or sc://HOST:PORT/;NAME=VALUE;...") from None
        stack.callback(_forget, session)
        _require_answer(session, address)
        stack.callback(_release, session)
        yield session


@contextmanager
def copy_session(host: Any) -> Iterator[SparkSession]:
    """Provide a session on the server of `host`, with views and settings of its own. Raises EnvironmentProblem."""
    from pyspark.errors import PySparkException

    _require_answer(host, describe_server(host))
    session = None
    for method in ("cloneSession", "newSession"):  # a clone keeps the credentials that were set in the session
        if session is None and hasattr(type(host), method):
            with suppress(PySparkException):
                session = getattr(host, method)()
    if session is None:
        advice = "name its server with master='sc://HOST:PORT' instead"
        raise EnvironmentProblem(f"this version of Spark Connect cannot copy a session; {advice}")
    try:
        yield session
    finally:
        _release(session)
        session.client.close()


def _require_answer(session: Any, address: str) -> None:
    """Raise EnvironmentProblem unless the server answers within `CONNECT_SECONDS`."""
    try:
        call_with_timeout(lambda: session.conf.get("spark.sql.session.timeZone"), CONNECT_SECONDS)
    except TimeoutError:
        problem = f"no Spark Connect server answered within {CONNECT_SECONDS:g} s; check HOST:PORT"
        raise EnvironmentProblem(f"{address}: {problem}") from None
    except Exception as error:
        problem = hide_parameters(" ".join(str(error).split())[:300])
        raise EnvironmentProblem(f"{address}: {problem}") from None


def _release(session: Any) -> None:
    """Let the server cancel a session's jobs and drop its state. Waits only briefly, since the server may be gone."""
    with suppress(Exception):
        call_with_timeout(session.client.release_session, CONNECT_SECONDS)


def _forget(session: Any) -> None:
    """Close a session, so that PySpark no longer offers it as the active one."""
    session.client.close()
    if "SPARK_LOCAL_REMOTE" not in os.environ:  # else `stop` would also end the user's own local server
        session.stop()
