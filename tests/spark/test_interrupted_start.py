"""Tests that a command which is stopped while Spark starts, or later, says so and leaves no process behind."""

import os
import signal
import subprocess
import sys
import time
from pathlib import Path

import pytest

from tests.common.support.platforms import SIGKILL, needs_linux
from tests.common.support.released import unpack_folders

RELEASED = Path(__file__).parents[1] / "released" / "0.7-39dc329b"
COMMANDS = {
    "study": ["study", "jang", "--out", "out"],
    "audit": ["audit", str(RELEASED.parent / "inputs" / "log.ndjson"), "--master", "local[1]"],
    "query": ["query", "released/explore", "SELECT * FROM levels", "--engine", "spark"],
    "explore": ["explore", "rst", "--out", "out", "--master", "local-cluster[1,1,2048]"],
}
MOMENTS = {"script": b"spark.launcher.Main", "java": b"spark.deploy.SparkSubmit", "workers": b"daemon"}
"""For a moment of a job, a word in the command line of a process that starts then."""

pytestmark = [pytest.mark.external, pytest.mark.skipif(sys.platform != "linux", reason="reads /proc")]


def list_processes(folder: Path) -> dict[int, bytes]:
    """Return the command lines of the processes that have inherited this temporary folder, whoever their parent is."""
    found = {}
    for process in Path("/proc").glob("[0-9]*"):
        try:
            if f"TMPDIR={folder}\0".encode() in (process / "environ").read_bytes():
                found[int(process.name)] = (process / "cmdline").read_bytes()
        except OSError:
            continue
    return found


def wait_until(condition) -> bool:
    deadline = time.monotonic() + 120
    while not condition() and time.monotonic() < deadline:
        time.sleep(0.02)
    return time.monotonic() < deadline


@needs_linux
@pytest.mark.parametrize(
    ("command", "moment", "number"),
    [
        ("study", "script", signal.SIGINT),
        ("study", "java", signal.SIGTERM),
        ("study", "java", SIGKILL),
        ("study", "workers", signal.SIGTERM),
        ("audit", "java", signal.SIGINT),
        ("query", "java", signal.SIGTERM),
        ("explore", "java", signal.SIGTERM),
    ],
)
def test_no_process_is_left(command, moment, number, tmp_path):
    unpack_folders(RELEASED.name, tmp_path / "released")
    arguments = [sys.executable, "-m", "precede", *COMMANDS[command]]
    environment = os.environ | {"TMPDIR": str(tmp_path)}
    with subprocess.Popen(arguments, cwd=tmp_path, env=environment, stderr=subprocess.PIPE, text=True) as process:
        try:
            assert wait_until(lambda: any(MOMENTS[moment] in line for line in list_processes(tmp_path).values()))
            process.send_signal(number)
            errors = process.communicate(timeout=120)[1]
            assert wait_until(lambda: not list_processes(tmp_path))
        finally:
            for left in list_processes(tmp_path):
                os.kill(left, signal.SIGKILL)
    if command == "explore":  # like every search that is stopped, it reports what it has found: incomplete
        assert (process.returncode, errors) == (3, "")
    elif number != signal.SIGKILL:
        assert (process.returncode, errors.splitlines()[-1]) == (130, "precede: interrupted")
        assert "Traceback" not in errors
    assert command != "study" or "points; starting Spark" in errors, "the progress also goes into a pipe"
