"""Finds out where a Spark job is to run, and validates that choice, without starting Spark.

A job runs either on a SparkContext, whose cluster is named by a *master* such as local[4], or as a client of a Spark
Connect server. `master` is the value of --master, and `spark` a session that the caller has passed; both may be None.
"""

import os
import re
from typing import TYPE_CHECKING, Any

from precede.checker.support.errors import EnvironmentProblem, UsageError
from . import connect, internals
from .configuration import LOCAL_MASTER, read_user_settings

if TYPE_CHECKING:
    from pyspark.sql import SparkSession

VALID_MASTER = re.compile(r"local|local\[(\*|\d+)(,\d+)?\]|local-cluster\[\d+,\d+,\d+\]|(spark|k8s|sc)://\S+|yarn")
SINGLE_JVM_MASTER = re.compile(r"local(\[(\*|[1-9][0-9]*)\])?")
"""Matches the masters that have no separate executor processes."""
MIN_MEMORY = 512 * 2**20
NO_CONNECT = "needs a SparkContext, which Spark Connect does not offer"


def check_options(master: str | None, memory: int) -> None:
    """Raise UsageError for an invalid Spark master, or for too little `memory` (in bytes)."""
    if master is not None and not VALID_MASTER.fullmatch(master):
        raise UsageError(
            f"--master {connect.hide_parameters(master)}: write local[N], local[*], local-cluster[N,CORES,MIB], "
            "spark://HOST:PORT, k8s://URL, yarn, or sc://HOST:PORT for Spark Connect"
        )
    if memory < MIN_MEMORY:
        raise UsageError("--memory: Spark needs 512M at least")


def check_session(spark: Any) -> None:
    """Raise UsageError unless `spark` is a running SparkSession, classic or of Spark Connect. Connects to nothing."""
    from pyspark.sql import SparkSession

    if connect.is_connect(spark) and hasattr(spark, "is_stopped"):
        is_stopped = spark.is_stopped is True
    elif isinstance(spark, SparkSession):
        is_stopped = spark.sparkContext is not internals.find_running_context()
    else:
        raise UsageError(f"spark: give a pyspark.sql.SparkSession, not a {type(spark).__name__}")
    if is_stopped:
        raise UsageError("spark: this session has been stopped")


def is_submitted() -> bool:
    """Return whether spark-submit has started this process, and nobody has opened a session in it yet."""
    return "PYSPARK_GATEWAY_PORT" in os.environ and not (internals.find_running_context() or _connect_variable())


def resolve_master(master: str | None) -> str:
    """Return the master of a job that needs a SparkContext, without starting Spark.

    It is the first of: `master`, the master of the running session, of spark-submit, of PYSPARK_SUBMIT_ARGS, of
    spark-defaults.conf, local[*].
    """
    if master is not None:
        return master
    if context := internals.find_running_context():
        return str(context.master)
    if is_submitted():
        return internals.read_submitted_settings().get("spark.master", LOCAL_MASTER)
    return read_user_settings().get("spark.master", LOCAL_MASTER)


def find_connect_server(master: str | None, spark: SparkSession | None) -> SparkSession | str | None:
    """Return the Spark Connect session or URL that a job is to use; None if it runs on a SparkContext."""
    if spark is not None:
        return spark if connect.is_connect(spark) else None
    if internals.find_running_context():
        return None
    if master is not None:
        return master if master.startswith(connect.SCHEME) else None
    url = os.environ.get("SPARK_REMOTE") or read_user_settings().get("spark.remote", "")
    return connect.find_running_session() or (url if url.startswith(connect.SCHEME) else None)


def describe_cluster(master: str | None, spark: SparkSession | None) -> str:
    """Return the master, or the Spark Connect server without any token, on which `dataframe_session` runs."""
    server = find_connect_server(master, spark)
    if server is None:
        return connect.hide_parameters(resolve_master(master))
    return connect.hide_parameters(server) if isinstance(server, str) else connect.describe_server(server)


def refuse_connect(job: str, master: str | None, spark: SparkSession | None) -> None:
    """Raise UsageError if an argument asks for Spark Connect, and EnvironmentProblem if the environment does."""
    if connect.is_connect(spark):
        raise UsageError(f"spark: {job} {NO_CONNECT}; pass a classic session")
    if master and master.startswith(connect.SCHEME) and not internals.find_running_context():
        raise UsageError(f"--master {connect.hide_parameters(master)}: {job} {NO_CONNECT}")
    if variable := _connect_variable():
        advice = "unset it, and name a cluster with --master"
        raise EnvironmentProblem(f"{variable} is set, but here {job} {NO_CONNECT}: {advice}")


def _connect_variable() -> str | None:
    """Return the name of the environment variable that makes PySpark use Spark Connect, if there is one."""
    if internals.find_running_context() is None:
        if "SPARK_REMOTE" in os.environ:
            return "SPARK_REMOTE"
        if os.environ.get("SPARK_API_MODE", "").lower() == "connect":
            return "SPARK_API_MODE"
    return connect.MODE_VARIABLE if connect.MODE_VARIABLE in os.environ else None
