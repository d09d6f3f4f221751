"""Tests of starting and stopping TLC, with a shell script in place of Java. Every failure must give a one-line error
and the right exit code.

`java(output, commands)` installs the script, which prints the output and then runs the shell commands. A message of TLC
is (message code, severity, text).
"""

import os
import signal
import subprocess
import sys
import threading
import time
import zipfile
from pathlib import Path
from types import SimpleNamespace

import pytest

from precede.checker.core.bounds import Bounds
from precede.checker.support.errors import (
    ConfigurationError,
    EnvironmentProblem,
    ModelError,
    PrecedeError,
    SpecificationError,
    UsageError,
)
from precede.checker.support.progress import Progress
from precede.checker.tlc.common import process
from precede.checker.tlc.cross_check.configuration import format_configuration
from precede.checker.tlc.cross_check.result import LIVENESS_FORMULA
from precede.checker.tlc.cross_check.runner import build_tlc_command, run_tlc
from tests.common.support.fake_tlc import DEPTH, PROGRESS, STARTED, SUCCESS, TOTALS, VIOLATED, format_messages
from tests.common.support.platforms import needs_posix

BOUNDS = Bounds(processes=2, sends=1)
READINGS = {"RST-1": "a", "RST-2": "a", "RST-3": "a"}


def run_tlc_on_rst(**options):
    return run_tlc("rst", READINGS, BOUNDS, ("CausalOrder", "Delivery"), **options)


def error_message(kind: type[PrecedeError]) -> str:
    with pytest.raises(kind) as caught:
        run_tlc_on_rst()
    text = str(caught.value)
    assert "\n" not in text and len(text) < 500
    return text


def exits_soon(pid: int) -> bool:
    """Return whether the process is gone, or a zombie, within five seconds."""
    for _ in range(100):
        try:
            os.kill(pid, 0)
            if Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0] == "Z":
                return True
        except ProcessLookupError, FileNotFoundError:
            return True
        time.sleep(0.05)
    return False


def test_a_finished_run_is_counted_in_steps(java):
    java(format_messages(STARTED, SUCCESS, TOTALS, DEPTH))
    result = run_tlc_on_rst()
    assert (result.verdict, result.exit_code) == ("holds", 0)
    assert (result.distinct_states, result.transitions, result.depth, result.queue) == (7, 8, 2, 0)


def test_a_violation_of_not_stuck_is_a_stuck_state(java):
    """NotStuck is the TLA+ invariant that checks the property Delivery."""
    state = (2217, 4, "1: <Initial predicate>\n/\\ network = {}\n")
    java(format_messages(STARTED, VIOLATED, state, TOTALS, DEPTH), "exit 12")
    result = run_tlc_on_rst()
    assert (result.verdict, result.violated_property, result.exit_code) == ("violated", "Delivery", 11)
    assert result.trace_length == 0


@pytest.fixture
def run_out_of_time(monkeypatch, tmp_path):
    """Runs TLC on a clock that passes the time limit when the fake Java has reached its command `lingering`."""
    clock = SimpleNamespace(monotonic=lambda: float((tmp_path / "lingers").exists()), sleep=time.sleep)
    monkeypatch.setattr(process, "time", clock)
    yield lambda: run_tlc_on_rst(time_limit=0.5)
    assert not (tmp_path / "slept").exists(), "Java was not ended"


def lingering(folder: Path) -> str:
    """Shell commands that wait for a child process, and leave a file if nobody ends them."""
    return f"cd '{folder}'; sleep 120 & echo $! > pid; touch lingers; wait; touch slept"


def test_progress_is_passed_on_while_tlc_is_silent(java, tmp_path):
    java(format_messages(STARTED, PROGRESS), lingering(tmp_path))
    seen: list[Progress] = []

    def three_times(progress: Progress) -> None:
        if progress.states:
            seen.append(progress)
        if len(seen) == 3:
            raise KeyboardInterrupt

    run_tlc_on_rst(on_progress=three_times)
    assert {(p.states, p.transitions, p.frontier, p.depth) for p in seen} == {(900, 999, 80, 2)}
    assert len({p.seconds for p in seen}) == 3


@needs_posix
def test_the_time_limit_ends_java_with_its_children_and_the_run_is_incomplete(java, tmp_path, run_out_of_time):
    java(format_messages(STARTED, PROGRESS), lingering(tmp_path))
    result = run_out_of_time()
    assert (result.verdict, result.exit_code, result.distinct_states) == ("incomplete", 3, 900)
    assert "time limit of 0.5 s" in result.stopped
    assert exits_soon(int((tmp_path / "pid").read_text()))


@needs_posix
def test_ctrl_c_ends_java_and_the_run_is_incomplete(java, tmp_path):
    java(format_messages(STARTED, PROGRESS), lingering(tmp_path))
    result = run_tlc_on_rst(
        on_progress=lambda _: (tmp_path / "lingers").exists() and signal.raise_signal(signal.SIGINT)
    )
    assert (result.verdict, result.stopped, result.exit_code) == ("incomplete", "interrupted", 3)
    assert exits_soon(int((tmp_path / "pid").read_text()))


@needs_posix
def test_a_request_to_terminate_ends_java_too(java, tmp_path):
    java(format_messages(STARTED), f"echo $$ > '{tmp_path}/pid'; exec sleep 60")
    ask = (
        "from precede.checker.tlc.cross_check.runner import run_tlc; "
        "from precede.checker.core.bounds import Bounds; "
        f"print(run_tlc('rst', {READINGS}, Bounds(processes=2, sends=1), ()).stopped)"
    )
    child = subprocess.Popen([sys.executable, "-c", ask], stdout=subprocess.PIPE, text=True)
    pid = tmp_path / "pid"
    while not (pid.exists() and pid.read_text().strip()):
        time.sleep(0.05)
    child.terminate()
    assert child.communicate(timeout=30)[0].strip() == "interrupted"
    assert exits_soon(int(pid.read_text()))


def test_lack_of_memory_is_incomplete(java):
    java(format_messages(STARTED, PROGRESS, (1001, 1, "Java ran out of memory.")), "exit 153")
    result = run_tlc_on_rst()
    assert (result.verdict, result.exit_code, result.stopped) == ("incomplete", 3, "TLC ran out of memory")


def test_a_parse_error_is_named(java):
    java(
        format_messages(STARTED) + '***Parse Error***\nWas expecting "=="\nEncountered "Facts" at line 158\n',
        "exit 150",
    )
    assert 'Encountered "Facts" at line 158' in error_message(SpecificationError)


def test_a_parse_error_ends_with_its_cause(java):
    java(
        format_messages(STARTED) + "***Parse Error***\nPrecedence conflict\nResidual stack trace follows:\n", "exit 150"
    )
    assert error_message(SpecificationError).endswith("Precedence conflict")


def test_a_refused_configuration_is_named(java):
    java(
        format_messages(
            STARTED, (2229, 1, "The invariant Nonsense specified in the configuration file\nis not defined")
        ),
        "exit 151",
    )
    assert "The invariant Nonsense specified in the configuration file is not defined" in error_message(
        ConfigurationError
    )


def test_an_evaluation_error_is_named(java):
    java(format_messages(STARTED, (2102, 1, "Attempted to apply the tuple\n<<>>\nto argument 17"), TOTALS), "exit 75")
    assert "Attempted to apply the tuple <<>> to argument 17" in error_message(ModelError)


def test_a_killed_java_is_named(java):
    java(format_messages(STARTED, PROGRESS), "kill -9 $$")
    assert "killed by signal 9" in error_message(EnvironmentProblem)


def test_a_java_that_does_not_start_tlc_says_why(java):
    java("", "echo 'Picked up JAVA_TOOL_OPTIONS: -Xshare' >&2; echo 'Could not find main class' >&2; exit 1")
    assert error_message(EnvironmentProblem) == "TLC did not start (exit code 1): Could not find main class"


@pytest.mark.parametrize(
    ("does", "says"),
    [
        ("echo 'Error occurred'; echo 'Not enough space'; exit 1", "(exit code 1): Error occurred Not enough space"),
        ("kill -9 $$", "(killed by signal 9): it does not say why"),
    ],
)
def test_a_startup_error_on_standard_output_is_reported(java, does, says):
    java("", does)
    assert error_message(EnvironmentProblem) == f"TLC did not start {says}"


def test_a_java_that_is_too_old_is_named(java):
    java("", "echo 'java.lang.UnsupportedClassVersionError: tlc2/TLC' >&2; exit 1")
    assert "too old" in error_message(EnvironmentProblem)


def test_a_java_killed_after_its_final_output_gives_no_verdict(java):
    """The files of a killed TLC, such as its dump of states, may be truncated."""
    java(format_messages(STARTED, SUCCESS, TOTALS, DEPTH), "kill -9 $$")
    assert "killed by signal 9" in error_message(EnvironmentProblem)


@needs_posix
def test_java_that_is_killed_by_its_process_id_has_no_verdict(java, tmp_path):
    java(format_messages(STARTED, PROGRESS), f"echo $$ > '{tmp_path}/pid'; exec sleep 60")

    def kill() -> None:
        while not (tmp_path / "pid").exists() or not (tmp_path / "pid").read_text().strip():
            time.sleep(0.02)
        os.kill(int((tmp_path / "pid").read_text()), signal.SIGTERM)

    threading.Thread(target=kill).start()
    assert "killed by signal 15" in error_message(EnvironmentProblem)


def test_the_time_limit_applies_after_java_closes_its_output(java, tmp_path, run_out_of_time):
    java(format_messages(STARTED, SUCCESS, TOTALS, DEPTH), f"exec >&-; {lingering(tmp_path)}")
    assert run_out_of_time().verdict == "incomplete"


def test_a_violation_with_a_truncated_trace_has_no_trace(java, tmp_path, run_out_of_time):
    java(
        format_messages(STARTED, VIOLATED, (2217, 4, "1: <Initial predicate>\n/\\ network = {}\n")), lingering(tmp_path)
    )
    result = run_out_of_time()
    assert (result.verdict, result.trace, result.trace_length) == ("violated", (), None)
    assert "time limit" in result.stopped


def test_a_parser_failure_does_not_block_java_on_its_pipe(java, monkeypatch):
    """The output after the failure is larger than the buffer of a pipe."""

    def broken(text, read_source) -> None:
        raise IndexError(text[:9])

    monkeypatch.setattr("precede.checker.tlc.common.output.parse_coverage_entry", broken)
    java(
        format_messages(STARTED, (2772, 0, "<Send line 7>"))
        + "more\n" * 100_000
        + format_messages(SUCCESS, TOTALS, DEPTH)
    )
    assert "cannot be read: IndexError" in error_message(EnvironmentProblem)


TOTALS_WITH_QUEUE = (2199, 0, "9 states generated, 7 distinct states found, 2 states left on queue.")
ERROR = (2103, 1, "TLC has found a bug in itself")


@pytest.mark.parametrize(
    "messages",
    [
        (STARTED, SUCCESS),
        (STARTED, SUCCESS, (2199, 0, "many states")),
        (STARTED, TOTALS, VIOLATED),
        (STARTED, SUCCESS, TOTALS_WITH_QUEUE, DEPTH),
        (STARTED, ERROR, SUCCESS, TOTALS, DEPTH),
    ],
)
def test_output_that_cannot_be_read_is_never_a_verdict(java, messages):
    java(format_messages(*messages))
    assert "cannot be read" in error_message(EnvironmentProblem)


def test_a_java_that_cannot_be_executed_is_named(java, without_java, tmp_path, monkeypatch):
    monkeypatch.setenv("PATH", str(tmp_path))
    (tmp_path / "java").write_text("#!/no/such/shell\n")
    assert f"{tmp_path}/java (PATH) does not start" in error_message(EnvironmentProblem)


def test_no_java_is_named(java, without_java):
    assert error_message(EnvironmentProblem).startswith("no Java was found; TLC needs Java 8 or newer")


def test_java_home_comes_first(java, tmp_path, monkeypatch):
    java("", "exit 1")
    home = tmp_path / "home"
    (home / "bin").mkdir(parents=True)
    (home / "bin" / "java").write_text(
        f"#!/bin/sh\ncat <<'END'\n{format_messages(STARTED, SUCCESS, TOTALS, DEPTH)}END\n"
    )
    (home / "bin" / "java").chmod(0o755)
    monkeypatch.setenv("JAVA_HOME", str(home))
    assert run_tlc_on_rst().verdict == "holds"


def test_a_missing_jar_is_named(java, monkeypatch):
    monkeypatch.setenv("TLA2TOOLS_JAR", "/no/such.jar")
    assert error_message(EnvironmentProblem) == "TLA2TOOLS_JAR names /no/such.jar, where there is no file"


def test_no_jar_at_all_is_named(java, monkeypatch):
    monkeypatch.delenv("TLA2TOOLS_JAR")
    monkeypatch.setattr("precede.checker.support.java.list_downloads", list)
    monkeypatch.setattr("precede.checker.support.java.find_spec", lambda name: None)
    assert "run `precede tlc --install`, or set TLA2TOOLS_JAR" in error_message(EnvironmentProblem)


@pytest.mark.parametrize(
    ("model", "properties"), [("path/to/mine.py:Mine", ("CausalOrder",)), ("rst", ("path/to/mine.py:fine",))]
)
def test_a_model_or_property_without_a_specification_is_refused(java, model, properties):
    java()
    with pytest.raises(UsageError, match="precede check"):
        run_tlc(model, READINGS, BOUNDS, properties)


def test_the_specification_and_its_configuration_are_what_tlc_gets(java, tmp_path):
    java(
        format_messages(STARTED, SUCCESS, TOTALS, DEPTH),
        f"cp RST.tla RST.cfg CausalSystem.tla CausalHistory.tla '{tmp_path}'",
    )
    run_tlc_on_rst()
    assert (tmp_path / "RST.cfg").read_text().split("\n") == [
        "SPECIFICATION Spec",
        "CONSTANTS",
        "    Procs = {1, 2}",
        "    MaxSends = 1",
        "    MaxSendsPerProcess = 1",
        '    Load = "multicast"',
        "    Groups = {}",
        '    Channel = "unordered"',
        '    Self = "forbidden"',
        '    RST_1 = "a"',
        '    RST_2 = "a"',
        '    RST_3 = "a"',
        "INVARIANTS",
        "    TypeOK",
        "    CausalOrder",
        "    NotStuck",
        "",
    ]


def test_sends_per_process_reach_the_configuration():
    assert "MaxSendsPerProcess = 2\n" in format_configuration(
        "rst", {}, Bounds(sends=5, sends_per_process=2), ("TypeOK",)
    )


def test_the_memory_limit_is_the_heap_of_java():
    command = build_tlc_command("java", Path("t.jar"), Path("."), "KS", 2, 3 * 2**30, False)
    assert "-Xmx3072m" in command and command[command.index("-workers") + 1] == "2" and "-dump" not in command


def test_a_specification_without_a_step_is_no_evidence(java):
    one = (2199, 0, "1 states generated, 1 distinct states found, 0 states left on queue.")
    java(format_messages(STARTED, SUCCESS, one, (2194, 0, "The depth of the complete state graph search is 1.")))
    result = run_tlc_on_rst()
    assert (result.verdict, result.exit_code, result.complete) == ("incomplete", 3, True)
    assert result.stopped == "nothing was checked: the specification allows no step; raise the bounds, such as --sends"


@pytest.mark.parametrize(
    ("built", "temporal", "workers"),
    [
        (None, (), 4),
        (None, (LIVENESS_FORMULA,), 1),
        ("unknown", (LIVENESS_FORMULA,), 1),
        ("2025-03-01", (LIVENESS_FORMULA,), 4),
    ],
)
def test_an_old_tlc_checks_temporal_properties_with_one_worker(java, tmp_path, monkeypatch, built, temporal, workers):
    """`built` is the build date of TLC's jar (None: the bundled jar), and `workers` the number of workers that TLC must
    get."""
    java(format_messages(STARTED, SUCCESS, TOTALS, DEPTH), f'echo "$@" > {tmp_path}/arguments')
    monkeypatch.delenv("TLA2TOOLS_JAR", raising=False)
    if built:
        with zipfile.ZipFile(tmp_path / "other.jar", "w") as jar:
            jar.writestr("META-INF/MANIFEST.MF", f"Implementation-Version: 2.0 {built}\r\n")
        monkeypatch.setenv("TLA2TOOLS_JAR", str(tmp_path / "other.jar"))
    assert run_tlc_on_rst(workers=4, temporal=temporal).workers == workers
    assert f"-workers {workers} " in (tmp_path / "arguments").read_text()
