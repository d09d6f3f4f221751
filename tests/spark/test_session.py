"""Tests of the Spark session: it prints nothing, stops its Java process, and gives a one-line error if it cannot
start."""

import os
import shutil
import subprocess
import sys
from pathlib import Path
from types import SimpleNamespace

import pytest
from pyarrow import parquet

from precede.checker.cli import run
from precede.checker.spark.cluster_diagnostics import choose_worker_python, no_worker_message
from precede.checker.spark.configuration import DEFAULT_MEMORY, choose_settings, read_user_settings
from precede.checker.spark.masters import resolve_master
from precede.checker.spark.session import spark_session
from precede.checker.support.errors import EnvironmentProblem, UsageError

TESTS = Path(__file__).parents[1]
SESSION_SCRIPT = """
import signal, sys
from precede.checker.spark.session import spark_session
before = signal.getsignal(signal.SIGINT)
with spark_session("tests", "local[1]", 2**29) as session:
    process = session.sparkContext._gateway.proc
    if sys.argv[1] == "stays":
        assert session.range(3).count() == 3
    else:
        process.kill()
assert process.poll() is not None
assert signal.getsignal(signal.SIGINT) is before
"""


@pytest.mark.external
@pytest.mark.parametrize("java", ["stays", "dies"])
def test_nothing_is_said_and_nothing_is_left_behind(java: str) -> None:
    """The session prints nothing, ends its Java process and restores the SIGINT handler, even if Java dies early."""
    done = subprocess.run([sys.executable, "-c", SESSION_SCRIPT, java], capture_output=True, text=True, timeout=300)
    assert (done.returncode, done.stdout, done.stderr) == (0, "", "")


@pytest.mark.parametrize("master", ["nowhere", "local[x]", "", "local-cluster[2,1]", "mesos://127.0.0.1:0"])
def test_an_invalid_master_is_refused(master: str) -> None:
    with pytest.raises(UsageError, match="--master"), spark_session("tests", master):
        pass


def test_too_little_memory_is_refused() -> None:
    with pytest.raises(UsageError, match="512M"), spark_session("tests", "local[1]", 2**20):
        pass


@pytest.mark.slow
def test_a_failed_start_gives_a_one_line_error() -> None:
    wrong = {"spark.driver.extraJavaOptions": "-Xmx1k"}
    with (
        pytest.raises(EnvironmentProblem, match="Spark does not start") as caught,
        spark_session("tests", "local[1]", 2**29, wrong),
    ):
        pass
    assert "\n" not in str(caught.value)


def test_workers_run_the_python_that_the_user_names(monkeypatch) -> None:
    monkeypatch.delenv("PYSPARK_PYTHON", raising=False)
    assert choose_worker_python("yarn", None) is None
    monkeypatch.setenv("PYSPARK_PYTHON", "./packed/bin/python")
    assert choose_worker_python("yarn", None) == "./packed/bin/python"
    assert choose_worker_python("yarn", "configured") == "configured"
    assert choose_worker_python("local[2]", "configured") == sys.executable


def test_a_job_without_workers_names_what_they_need() -> None:
    settings = {"spark.executor.memory": "2048m", "spark.driver.host": "laptop"}
    message = no_worker_message(SimpleNamespace(master="spark://master:7077", getConf=lambda: settings))
    assert message.endswith("2048m of free memory (--memory) that can reach the driver at laptop (spark.driver.host)")


@pytest.mark.external
def test_parquet_gets_all_rows_of_a_result_above_the_limit_of_the_driver(tmp_path, monkeypatch, exploration) -> None:
    monkeypatch.setenv("PYSPARK_SUBMIT_ARGS", "--conf spark.driver.maxResultSize=10k pyspark-shell")
    query = ["query", str(exploration), "SELECT * FROM range(100000)", "--engine", "spark", "--master", "local[1]"]
    assert run([*query, "--parquet", str(tmp_path / "all.parquet")]) == 0
    assert parquet.read_metadata(tmp_path / "all.parquet").num_rows == 100_000


@pytest.mark.parametrize("variable", ["SPARK_REMOTE", "SPARK_CONNECT_MODE_ENABLED"])
def test_spark_connect_is_refused_where_a_context_is_needed(variable, monkeypatch, exploration) -> None:
    monkeypatch.setenv(variable, "sc://127.0.0.1:0")
    assert run(["query", str(exploration), "SELECT count(*) FROM states"]) == 0
    with pytest.raises(EnvironmentProblem, match=f"{variable} is set.*Spark Connect"), spark_session("explore"):
        pass


def test_a_refused_url_of_spark_connect_is_shown_without_its_token() -> None:
    with pytest.raises(UsageError) as caught, spark_session("explore", "sc://127.0.0.1:0/;token=secret"):
        pass
    assert str(caught.value).startswith("--master sc://127.0.0.1:0: explore needs a SparkContext")


DEFAULTS = """\
# spark.master yarn
spark.master      local[3]
spark.executor.memory=900m
  spark.ui.enabled : false
spark.app.name  night \\
    run
"""


@pytest.fixture
def defaults_file(tmp_path, monkeypatch) -> None:
    (tmp_path / "spark-defaults.conf").write_text(DEFAULTS, newline="\r\n")
    monkeypatch.setenv("SPARK_CONF_DIR", str(tmp_path))
    monkeypatch.delenv("PYSPARK_SUBMIT_ARGS", raising=False)


def test_flags_win_over_submit_arguments_and_those_over_the_defaults_file(defaults_file, monkeypatch) -> None:
    assert (resolve_master(None), resolve_master("yarn")) == ("local[3]", "yarn")
    monkeypatch.setenv("PYSPARK_SUBMIT_ARGS", "--master=local[4] --conf spark.a=b=c pyspark-shell")
    assert read_user_settings() == {
        "spark.master": "local[4]", "spark.executor.memory": "900m", "spark.ui.enabled": "false",
        "spark.app.name": "night run", "spark.a": "b=c",
    }  # fmt: skip


def test_a_cluster_keeps_the_heap_of_its_driver(tmp_path) -> None:
    names = ("spark.driver.memory", "spark.executor.memory")

    def choose(master: str, memory: int, user: dict[str, str]) -> list[str | None]:
        return list(map(choose_settings("audit", master, memory, tmp_path, user).get, names))

    assert choose("local[2]", 2**30, {}) == ["1024m", "1024m"]
    assert choose("yarn", 2**30, {}) == [None, "1024m"]
    assert choose("yarn", DEFAULT_MEMORY, {"spark.executor.memory": "8g"}) == [None, None]
    assert choose("yarn", 2**30, {"spark.executor.memory": "8g"}) == [None, "1024m"]


@pytest.mark.external
def test_a_session_has_the_settings_of_the_defaults_file(defaults_file) -> None:
    with spark_session("tests") as session:
        found = [session.conf.get(f"spark.{name}") for name in ("master", "executor.memory", "app.name")]
    assert found == ["local[3]", "900m", "night run"]


@pytest.mark.external
@pytest.mark.parametrize(
    "variables",
    [
        {},
        {"PYSPARK_SUBMIT_ARGS": "--conf spark.ui.enabled=true pyspark-shell"},
        {"SPARK_SUBMIT_OPTS": "-Dspark.ui.enabled=true"},
    ],
    ids=["default", "setting", "Java option"],
)
def test_the_web_page_is_on_only_if_the_user_asks_for_it(variables, tmp_path) -> None:
    script = """from precede.checker.spark.session import spark_session
with spark_session("tests", "local[1]") as session: print(session.sparkContext.uiWebUrl)"""
    environment = os.environ | {"SPARK_CONF_DIR": str(tmp_path)} | variables
    address = subprocess.check_output([sys.executable, "-c", script], env=environment, text=True, timeout=600)
    assert address.startswith("http://" if variables else "None")


@pytest.mark.parametrize(
    ("arguments", "master"),
    [("pyspark-shell", "local[*]"), ("--master 'local[3]' x", "local[3]"), ("--conf spark.master=local x", "local")],
)
def test_the_default_master_is_that_of_the_submit_arguments(arguments, master, monkeypatch) -> None:
    monkeypatch.setenv("PYSPARK_SUBMIT_ARGS", arguments)
    assert (resolve_master(None), resolve_master("local[5]")) == (master, "local[5]")


@pytest.mark.external
def test_a_command_leaves_the_session_of_its_caller_running(tmp_path, exploration) -> None:
    shutil.copytree(exploration, tmp_path / "ks33")
    script = TESTS / "cases" / "spark" / "existing_session.py"
    done = subprocess.run([sys.executable, script], cwd=tmp_path, capture_output=True, text=True, timeout=600)
    assert done.stdout.splitlines()[-2:] == ["exit 0", "3"], done.stderr


SUBMITTED = """
from pyspark.sql import SparkSession
from precede.checker.spark.masters import resolve_master
from precede.checker.spark.session import spark_session
print("resolved", resolve_master(None))
with spark_session("tests") as session:
    print("ours", session.sparkContext.master, session.conf.get("spark.executor.memory"))
    print("web page", session.sparkContext.uiWebUrl)
print("theirs", SparkSession.builder.config("spark.ui.enabled", "false").getOrCreate().sparkContext.appName)
"""


@pytest.mark.external
def test_spark_submit_chooses_the_master_and_keeps_its_java_process(tmp_path) -> None:
    import pyspark

    (script := tmp_path / "job.py").write_text(SUBMITTED)
    settings = ["spark.executor.memory=700m", "spark.driver.host=127.0.0.1"]
    command = [Path(pyspark.__file__).with_name("bin") / "spark-submit", "--master", "local[3]"]
    command += [*(word for setting in settings for word in ("--conf", setting)), script]
    environment = os.environ | {"PYSPARK_PYTHON": sys.executable, "PYSPARK_DRIVER_PYTHON": sys.executable}
    done = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True, timeout=600)
    expected = {"resolved local[3]", "ours local[3] 700m", "web page None", "theirs job.py"}
    assert done.returncode == 0 and expected <= set(done.stdout.splitlines()), done.stdout + done.stderr


THREADS = """
import os, sys
from concurrent.futures import ThreadPoolExecutor
from pyspark import SparkContext
from precede import query
before = dict(os.environ)
with ThreadPoolExecutor() as pool:
    print(*pool.map(lambda n: query(sys.argv[1], f"SELECT {n}", engine="spark", master="local[1]").rows, (1, 2)))
print(SparkContext._gateway, {name for name in os.environ.keys() - before.keys() if "PYSPARK" in name})
"""


@pytest.mark.external
def test_two_threads_share_a_new_session_and_the_last_one_ends_it(exploration) -> None:
    done = subprocess.run([sys.executable, "-c", THREADS, exploration], capture_output=True, text=True, timeout=600)
    assert (done.stdout, done.stderr) == ("[[1]] [[2]]\nNone set()\n", "")
