"""Starts a standalone Spark cluster for tests from the installed PySpark, on the loopback interface only."""

import os
import re
import subprocess
import sys
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path

import pyspark

HOME = Path(pyspark.__file__).parent
LOOPBACK = "127.0.0.1"
STARTUP_SECONDS = 180


@contextmanager
def cluster(scratch: Path, workers: int = 2, before: Sequence[str] = (), memory: str = "1g") -> Iterator[str]:
    """Start a master and its workers, and yield the master's URL. On exit, stop each process by its id.

    `before` is a command prefix for the workers, used to make them see other files than the driver.
    """
    started: list[subprocess.Popen[bytes]] = []

    def start(name: str, kind: str, *arguments: str, before: Sequence[str] = ()) -> Path:
        log = scratch / f"{name}.log"
        command = [*before, str(HOME / "bin" / "spark-class"), f"org.apache.spark.deploy.{kind}", "--host", LOOPBACK]
        environment = os.environ | {
            "SPARK_HOME": str(HOME), "SPARK_LOCAL_IP": LOOPBACK, "SPARK_LOG_DIR": str(scratch),
            "PYSPARK_PYTHON": sys.executable,
        }  # fmt: skip
        with log.open("wb") as log_file:
            started.append(
                subprocess.Popen(
                    [*command, "--port", "0", "--webui-port", "0", *arguments],
                    stdout=log_file, stderr=log_file, env=environment, start_new_session=True,
                )
            )  # fmt: skip
        return log

    try:
        log = start("master", "master.Master")
        url = wait_for_log(log, rf"Starting Spark master at (spark://{re.escape(LOOPBACK)}:\d+)")
        for number in range(workers):
            place = ["--work-dir", str(scratch / f"worker{number}"), "--cores", "1", "--memory", memory]
            log = start(f"worker{number}", "worker.Worker", *place, url, before=before)
            wait_for_log(log, "(Successfully registered with master)")
        yield url
    finally:
        for process in reversed(started):
            with suppress(ProcessLookupError):
                process.terminate()
        for process in started:
            try:
                process.wait(timeout=30)
            except subprocess.TimeoutExpired:
                process.kill()
                process.wait()


@contextmanager
def connect_server(scratch: Path) -> Iterator[str]:
    """Start a Spark Connect server with two cores, and yield its URL. On exit, stop it by its id."""
    settings = {
        "spark.connect.grpc.binding.address": LOOPBACK, "spark.connect.grpc.binding.port": 0,
        "spark.driver.host": LOOPBACK, "spark.ui.enabled": "false", "spark.sql.shuffle.partitions": 2,
        "spark.local.dir": scratch,
    }  # fmt: skip
    command = [str(HOME / "bin" / "spark-submit"), "--master", "local[2]"]
    command += [word for name, value in settings.items() for word in ("--conf", f"{name}={value}")]
    command += ["--class", "org.apache.spark.sql.connect.service.SparkConnectServer", "spark-internal"]
    environment = os.environ | {"SPARK_HOME": str(HOME), "SPARK_LOCAL_IP": LOOPBACK, "PYSPARK_PYTHON": sys.executable}
    with (log := scratch / "connect.log").open("wb") as output:
        server = subprocess.Popen(command, stdout=output, stderr=output, env=environment, cwd=scratch)
    try:
        port = wait_for_log(log, r"Spark Connect server started at: \S*:(\d+)")
        yield f"sc://{LOOPBACK}:{port}"
    finally:
        server.terminate()
        server.wait()


def wait_for_log(log: Path, pattern: str) -> str:
    """Wait until a log matches `pattern`, and return the first group."""
    start_time = time.monotonic()
    while time.monotonic() - start_time < STARTUP_SECONDS:
        found = re.search(pattern, log.read_text(errors="replace"))
        if found:
            return found[1]
        time.sleep(0.2)
    raise TimeoutError(log.read_text(errors="replace")[-2000:])


def shadow_prefix(folder: Path) -> list[str]:
    """Return a command prefix that hides `folder` behind an empty one."""
    rights = ["unshare", "--mount"] if os.getuid() == 0 else ["unshare", "--user", "--map-root-user", "--mount"]
    return [*rights, "sh", "-c", 'mount -t tmpfs other "$0" && exec "$@"', str(folder)]


def can_shadow(folder: Path) -> bool:
    """Whether this machine allows `shadow_prefix`."""
    try:
        return subprocess.run([*shadow_prefix(folder), "true"], capture_output=True, timeout=60).returncode == 0
    except OSError:
        return False


def run_precede(*arguments: str, seconds: float = 900) -> subprocess.CompletedProcess[str]:
    command = [sys.executable, "-m", "precede", *arguments]
    return subprocess.run(command, capture_output=True, text=True, timeout=seconds)
