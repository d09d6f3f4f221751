"""Tests that an audit on Spark gives the same result as one process, and that an interrupted or killed audit
resumes."""

import json
import os
import signal
import subprocess
import sys
import time
from pathlib import Path

import pytest

from precede.checker.audit import log_generator, runner
from precede.checker.audit.on_spark import executions, splits
from precede.checker.audit.readers.sources import ReadOptions
from precede.checker.audit.runner import AuditRequest
from precede.checker.cli import run
from precede.checker.support.errors import EnvironmentProblem
from tests.common.support.platforms import needs_posix

DATA = Path(__file__).parents[1] / "data"


@pytest.fixture(scope="module")
def logs(tmp_path_factory):
    """Several executions in every format, with broken and blank lines, in names that Spark would take for patterns."""
    folder = tmp_path_factory.mktemp("logs with [a] space")
    lines = folder / "many.ndjson"
    for number in range(6):
        log_generator.write_log(
            lines, log_generator.generate_traffic(600, 6, 3, 4, number), f"run {number}", append=number > 0
        )
    text = lines.read_text().split("\n")
    text[1000:1000] = ["", "broken", '{"process": 1, "kind": "deliver", "message": "none", "execution": "run 3"}']
    lines.write_text("\n".join(text))
    log_generator.write_log(folder / "one.parquet", log_generator.generate_traffic(1000, 6, 3, 5, 9))
    (folder / "facebook.log").write_bytes((DATA / "facebook-multiple.log").read_bytes())
    return [lines, folder / "one.parquet", folder / "facebook.log"]


def run_audit(logs, out=None, **more):
    found = runner.run_audit(AuditRequest(logs, ReadOptions(), out, **more), lambda text: None)
    return found, [json.dumps(document, sort_keys=True) for document in found.documents]


@pytest.mark.external
def test_two_workers_give_the_same_result_as_one_process(logs, tmp_path, monkeypatch):
    local_result, documents = run_audit(logs)
    assert local_result.engine == "one process" and local_result.verdict == "violated"
    monkeypatch.setattr(splits, "SPLIT_BYTES", 40000)
    monkeypatch.setattr(executions, "MAX_BATCH_EXECUTIONS", 4)
    memory = 2**30
    spark_result, spark_documents = run_audit(logs, tmp_path / "out", master="local-cluster[2,1,1024]", memory=memory)
    assert spark_documents == documents
    assert (spark_result.verdicts, spark_result.problems, spark_result.events) == (
        local_result.verdicts,
        local_result.problems,
        local_result.events,
    )
    assert len(documents) == 9 and len(list((tmp_path / "out" / "parts").iterdir())) == 3
    assert not list((tmp_path / "out").glob(".*"))
    problems = next(d for d in local_result.documents if d["execution"] == "run 3")["problems"]
    assert [(p["code"], p["line"]) for p in problems] == [("never-sent", 1003)]


@pytest.mark.external
def test_an_interrupted_audit_resumes(logs, tmp_path, monkeypatch):
    monkeypatch.setattr(runner, "MAX_BATCH_EXECUTIONS", 2)
    _, documents = run_audit(logs)
    real, audited = runner.audit, []

    def stop_at_five(name, table, options):
        audited.append(name)
        if len(audited) == 5:
            raise KeyboardInterrupt
        return real(name, table, options)

    monkeypatch.setattr(runner, "audit", stop_at_five)
    with pytest.raises(KeyboardInterrupt):
        run_audit(logs, tmp_path / "out")
    monkeypatch.setattr(runner, "audit", lambda *args: audited.append(args[0]) or real(*args))
    found, again = run_audit(logs, tmp_path / "out")
    assert again == documents and found.resumed == 4
    assert len(audited) == 5 + found.executions - 4
    same, third = run_audit(logs, tmp_path / "out")
    assert third == documents and same.resumed == found.executions == len(audited) - 1


def test_an_audit_resumes_only_with_the_same_logs_and_settings(logs, tmp_path, capsys):
    assert run(["audit", str(logs[2]), "--out", str(tmp_path / "out")]) == 3  # it has only clocks
    assert run(["audit", str(logs[2]), "--out", str(tmp_path / "out"), "--diagrams", "1"]) == 2
    assert run(["audit", str(logs[1]), "--out", str(tmp_path / "out")]) == 2
    assert capsys.readouterr().err.count("holds an audit of other logs or settings") == 2


@needs_posix
@pytest.mark.external
def test_a_killed_audit_leaves_complete_parts_and_resumes(logs, tmp_path):
    out = tmp_path / "out"
    code = (
        "import time; from precede.checker.audit import runner; runner.MAX_BATCH_EXECUTIONS = 1; real = runner.audit\n"
        "def slow(*args):\n    time.sleep(0.3)\n    return real(*args)\n"
        "runner.audit = slow\nfrom precede.checker.cli import main; main()"
    )
    child = subprocess.Popen([sys.executable, "-c", code, "audit", *map(str, logs), "--out", str(out)])
    for _ in range(1200):
        if len(list(out.glob("parts/part-*.parquet"))) >= 2:
            break
        time.sleep(0.1)
    os.kill(child.pid, signal.SIGKILL)
    child.wait()
    found, documents = run_audit(logs, out)
    assert 2 <= found.resumed < found.executions
    assert documents == run_audit(logs)[1]


@pytest.mark.external
def test_a_killed_audit_on_spark_leaves_complete_parts_and_resumes(logs, tmp_path):
    """Send SIGKILL to the driver once the audit has begun, and to the next one when it has audited two batches."""
    out = tmp_path / "out"
    code = "from precede.checker.audit.on_spark import executions; executions.MAX_BATCH_EXECUTIONS = 2\n"
    code += "from precede.checker.cli import main; main()"
    spark = ["--master", "local[2]", "--memory", "1G"]
    command = [sys.executable, "-c", code, "audit", *map(str, logs), "--out", str(out), *spark]
    for written in ("audit.json", "parts/part-000001.parquet"):
        child = subprocess.Popen(command, start_new_session=True)
        while child.poll() is None and not (out / written).exists():
            time.sleep(0.02)
        os.killpg(child.pid, signal.SIGKILL)
        assert child.wait() == -signal.SIGKILL, "it had not come to its end"
    found, documents = run_audit(logs, out, master="local[2]", memory=2**30)
    assert 4 <= found.resumed < found.executions
    assert documents == run_audit(logs)[1]
    assert not list(out.glob(".*"))


@pytest.mark.external
def test_an_interrupt_does_not_wait_for_the_running_job(logs, tmp_path):
    """The task that checks the execution never ends."""
    started = tmp_path / "started"
    code = "import pathlib, time; from precede.checker.audit.on_spark import executions\n"
    code += f"executions.audit = lambda *given: pathlib.Path({str(started)!r}).touch() or time.sleep(3600)\n"
    code += "from precede.checker.cli import main; main()"
    command = [sys.executable, "-c", code, "audit", str(logs[1]), "--master", "local[1]", "--memory", "1G"]
    with subprocess.Popen(command, stderr=subprocess.PIPE, text=True) as child:
        try:
            while child.poll() is None and not started.exists():
                time.sleep(0.05)
            child.terminate()
            assert child.communicate(timeout=300)[1].splitlines()[-1] == "precede: interrupted"
        finally:
            child.kill()
    assert child.returncode == 130


def test_a_corrupt_part_file_is_refused(logs, tmp_path):
    out = tmp_path / "out"
    run_audit(logs[2:], out)
    next(out.glob("parts/*")).write_bytes(b"PAR1")
    with pytest.raises(EnvironmentProblem, match="cannot be read"):
        run_audit(logs[2:], out)
