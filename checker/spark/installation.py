"""Finds the installation of Spark that PySpark will start, and the environment that gives it a suitable Java."""

import os
import re
import shutil
from importlib.util import find_spec
from pathlib import Path

from precede.checker.support.errors import EnvironmentProblem
from precede.checker.support.java_choice import HOME_VARIABLE, JavaNeed, select_java

OLDEST_JAVA = 17
NEWEST_SUPPORTED_JAVA = {"4.0": 21, "4.1": 21, "4.2": 25}
NEWEST_JAVA_OF_OLD_HADOOP = 22
FIRST_NEW_HADOOP = (3, 4, 3)
"""Earlier versions call `Subject.getSubject`, which raises since Java 23 (HADOOP-19212)."""


def find_spark_home() -> Path:
    """Return SPARK_HOME, or else the folder of PySpark."""
    package = find_spec("pyspark")
    return Path(os.environ.get("SPARK_HOME") or (Path(package.origin).parent if package and package.origin else ""))


def find_configuration_folder() -> Path:
    """Return the folder from which spark-submit reads its settings."""
    return Path(os.environ.get("SPARK_CONF_DIR") or find_spark_home() / "conf")


def find_java_need() -> JavaNeed:
    """Return the versions of Java on which this Spark runs."""
    hadoop = _find_jar_version("hadoop-client-api")
    is_old = hadoop and tuple(map(int, hadoop.split("."))) < FIRST_NEW_HADOOP
    spark = _find_jar_version("spark-core")
    supported = NEWEST_SUPPORTED_JAVA.get(spark.rpartition(".")[0], max(NEWEST_SUPPORTED_JAVA.values()))
    return JavaNeed(f"Spark {spark}".strip(), OLDEST_JAVA, NEWEST_JAVA_OF_OLD_HADOOP if is_old else None, supported)


def require_matching_spark() -> None:
    """Raise EnvironmentProblem if SPARK_HOME has no Spark, or one of another minor version than PySpark."""
    from pyspark import __version__

    if not (home := os.environ.get("SPARK_HOME")):
        return
    advice = "unset SPARK_HOME to use the Spark that comes with PySpark"
    if not os.path.isdir(Path(home, "bin")):
        raise EnvironmentProblem(f"SPARK_HOME names {home}, where there is no Spark: {advice}")
    version = _find_jar_version("spark-core")
    if version and version.split(".")[:2] != __version__.split(".")[:2]:
        raise EnvironmentProblem(f"SPARK_HOME names Spark {version} in {home}, but PySpark is {__version__}: {advice}")


def choose_java_variables() -> dict[str, str]:
    """Return the environment variables that make Spark's scripts start the chosen Java. Raises EnvironmentProblem."""
    script = find_configuration_folder() / "spark-env.sh"
    if os.access(script, os.R_OK) and re.search(rb"^[^#\n]*\bJAVA_HOME=", script.read_bytes(), re.MULTILINE):
        return {}  # Spark runs this script, which would override any choice
    java = select_java(find_java_need())
    if java.origin == HOME_VARIABLE:
        return {}
    # A command on the PATH may be a wrapper without a home. To Spark, an empty JAVA_HOME is none.
    variables = {HOME_VARIABLE: ""} if HOME_VARIABLE in os.environ else {}
    if shutil.which("java") != java.command:
        variables["PATH"] = os.pathsep.join([os.path.dirname(java.command), *os.get_exec_path()])
    return variables


def _find_jar_version(name: str) -> str:
    """Return the version of one of Spark's libraries, such as "4.0.5"; empty if unknown."""
    files = " ".join(jar.name for jar in find_spark_home().glob(f"jars/{name}*.jar"))
    version = re.search(r"-(\d+\.\d+\.\d+)", files)
    return version[1] if version else ""
