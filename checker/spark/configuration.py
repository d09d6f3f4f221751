"""Decide with which Spark settings a job runs, without starting Spark.

As in Spark itself, a flag wins over `PYSPARK_SUBMIT_ARGS`, and that over `spark-defaults.conf`. precede's own defaults
fill only what none of them sets.
"""

import os
import re
import shlex
from collections.abc import Iterator
from pathlib import Path

from precede.checker.core.model_calls.full_checks import FULL_CHECKS_VARIABLE, checks_every_call
from precede.checker.support.decoding import decode_text
from precede.checker.support.errors import EnvironmentProblem
from .installation import find_configuration_folder

LOCAL_MASTER = "local[*]"
DEFAULT_MEMORY = 2 * 2**30
"""The default of --memory, in bytes. Unlike any other value, it yields to the memory in Spark's configuration."""
LOOPBACK_MASTER = re.compile(r"spark://(localhost|127(\.\d+){3})(:\d+)?")
"""Matches a standalone cluster on this machine that other machines cannot reach."""
PYTHON_BOUND_JOBS = ("explore", "study")
"""Jobs in which Java only moves bytes, so its optimising compiler would cost more time than it saves."""
SUBMIT_FLAGS = {
    "--master": "spark.master",
    "--remote": "spark.remote",
    "--name": "spark.app.name",
    "--driver-memory": "spark.driver.memory",
    "--executor-memory": "spark.executor.memory",
    "--driver-java-options": "spark.driver.extraJavaOptions",
}
"""The flags of spark-submit that stand for a setting which precede reads or would set."""
PROPERTY = re.compile(r"(?P<name>[^\s=:#!][^\s=:]*)\s*[=:]?\s*(?P<value>.*)")
"""A line of Java's properties: `name value`, `name=value` or `name: value`."""
COMMENT_OR_CONTINUATION = re.compile(r"^[ \t]*[#!].*|\\\n[ \t]*", re.MULTILINE)
ESCAPED_CHARACTER = re.compile(r"\\(.)")
LOG4J_PROPERTIES = """\
rootLogger.level = error
rootLogger.appenderRef.stderr.ref = stderr
appender.stderr.type = Console
appender.stderr.name = stderr
appender.stderr.target = SYSTEM_ERR
appender.stderr.layout.type = PatternLayout
appender.stderr.layout.pattern = %p %c{1}: %m%n
"""
"""A Log4j configuration that logs only errors."""


def read_user_settings() -> dict[str, str]:
    """Return the settings of `spark-defaults.conf` and `PYSPARK_SUBMIT_ARGS`. Raises EnvironmentProblem."""
    settings: dict[str, str] = {}
    file = _find_defaults_file()
    for flag, value in _list_submit_arguments():
        if flag in SUBMIT_FLAGS:
            settings[SUBMIT_FLAGS[flag]] = value
        elif flag in ("--conf", "-c"):
            name, _, setting = value.partition("=")
            settings[name] = setting
        elif flag == "--properties-file":
            file = Path(value)
    return (_read_properties(file) if file else {}) | settings


def _list_submit_arguments() -> Iterator[tuple[str, str]]:
    """Yield the flags in `PYSPARK_SUBMIT_ARGS` with their values."""
    try:
        words = shlex.split(os.environ.get("PYSPARK_SUBMIT_ARGS", ""))
    except ValueError:  # unbalanced quotes, which the start of Spark reports
        return
    for word, following in zip(words, [*words[1:], ""], strict=False):
        if word.startswith("-"):
            flag, equals, value = word.partition("=")
            yield flag, value if equals else following


def _find_defaults_file() -> Path | None:
    """Return the `spark-defaults.conf` that spark-submit would read, or None if there is none."""
    file = find_configuration_folder() / "spark-defaults.conf"
    return file if os.path.isfile(file) else None


def _read_properties(file: Path) -> dict[str, str]:
    """Parse a file in the format of Java's properties. Raises EnvironmentProblem."""
    try:
        text = decode_text(file.read_bytes())
    except OSError as error:
        raise EnvironmentProblem(f"{file}: cannot be read: {error.strerror}") from None
    matches = (PROPERTY.fullmatch(line.strip()) for line in COMMENT_OR_CONTINUATION.sub("", text).splitlines())
    return {match["name"]: ESCAPED_CHARACTER.sub(r"\1", match["value"]) for match in matches if match}


def is_on_this_machine(master: str) -> bool:
    """Return whether all processes of a master run on this machine, and so need no other address than loopback."""
    return master.startswith("local") or bool(LOOPBACK_MASTER.fullmatch(master))


def choose_settings(job: str, master: str, memory: int, scratch: Path, user: dict[str, str]) -> dict[str, str]:
    """Return the settings that precede adds to the `user`'s. Writes the Log4j configuration into `scratch`.

    `job` is a name such as "audit", `memory` the heap of an executor in bytes, and `scratch` a temporary folder.
    """
    log4j_file = scratch / "log4j2.properties"
    log4j_file.write_text(LOG4J_PROPERTIES, encoding="utf-8")
    escaped = re.sub(r'["\\]', r"\\\g<0>", str(scratch))  # Spark splits the options into words, as a shell does
    java = f'-Dlog4j2.configurationFile={log4j_file.as_uri()} -Djava.io.tmpdir="{escaped}"'
    if job in PYTHON_BOUND_JOBS and has_one_jvm(master):
        java += " -XX:TieredStopAtLevel=1"
    heaps = _choose_heaps(master, memory)
    defaults = heaps | {
        "spark.app.name": f"precede {job}",
        "spark.ui.showConsoleProgress": "false",
        "spark.sql.warehouse.dir": f"file://{scratch / 'warehouse'}",
        "spark.driver.extraJavaOptions": java,
    }
    # A cluster's workers do not inherit the environment, so pass on two switches for debugging: that for checking every
    # call of a model, and that for how the compiled functions (kernels) run.
    if checks_every_call():
        defaults[f"spark.executorEnv.{FULL_CHECKS_VARIABLE}"] = "1"
    if kernel_mode := os.environ.get("PRECEDE_KERNELS"):  # not so PRECEDE_CACHE_DIR, a path on this machine
        defaults["spark.executorEnv.PRECEDE_KERNELS"] = kernel_mode
    if is_on_this_machine(master):
        defaults |= {"spark.driver.host": "127.0.0.1", "spark.driver.bindAddress": "127.0.0.1"}
    if master.startswith("local"):
        defaults |= {"spark.local.dir": str(scratch), "spark.executor.extraJavaOptions": java}
    unset = {name: value for name, value in defaults.items() if name not in user}
    return unset if memory == DEFAULT_MEMORY else unset | heaps


def has_one_jvm(master: str) -> bool:
    """Return whether the driver is the only executor of a master."""
    return master == "local" or master.startswith("local[")


def _choose_heaps(master: str, memory: int) -> dict[str, str]:
    """Return the settings for --memory, the heap of an executor. The driver is one only with a local master."""
    if master.startswith("local-cluster"):  # local-cluster[N,CORES,MIB]: its workers have just that memory
        *_, mebibytes = master.rstrip("]").split(",")
        return {"spark.executor.memory": f"{mebibytes.strip()}m"}
    roles = ("executor", "driver") if has_one_jvm(master) else ("executor",)
    return {f"spark.{role}.memory": f"{memory // 2**20}m" for role in roles}
