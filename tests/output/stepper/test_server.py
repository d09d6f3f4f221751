"""Tests of the HTTP server of `precede step`. A path, a list of indices into the enabled steps, identifies a run. The
server listens on the loopback interface and answers only its own page.

Message 2.1 is the first message of process 2. The model "null", and "rst" under the reading (interpretation of the
paper) RST-1b, violate causal order. A replay reports a violation as "there" if it occurs again.
"""

import json
import subprocess
import sys
import threading
import urllib.error
import urllib.request
from dataclasses import replace
from http.client import HTTPConnection

import pytest

from precede.checker.cli import run
from precede.checker.core.bounds import Bounds
from precede.checker.core.scenario import parse_scenario
from precede.checker.core.trace.parser import parse_trace
from precede.checker.core.trace.replay import replay
from precede.checker.output.interchange.from_itf import read_itf, trace_from_precede_itf
from precede.checker.output.interchange.itf import to_itf
from precede.checker.output.interchange.python import to_python
from precede.checker.output.stepper import Stepper
from precede.checker.output.stepper.handlers import parse_path, replay_path
from precede.checker.output.stepper.server import HEADERS, MAX_REQUEST_BYTES, StepServer
from precede.checker.render.style import violation_position
from precede.checker.search.directed.scenario_export import format_scenario
from precede.checker.support.errors import UsageError
from tests.common.fixtures.schedules import calls_of, write_user_model
from tests.common.support.platforms import needs_posix
from tests.common.support.trace_text import format_trace

BOUNDS = Bounds(3, 3)


def labels_to_path(calls, labels, bounds=BOUNDS):
    """The path that takes the steps with these labels."""
    path = []
    for label in labels:
        path.append(replay_path(calls, bounds, None, path).choices[-1].index(label))
    return path


VIOLATING_STEPS = ("send 1.1 to 2,3", "receive 1.1 at 2", "send 2.1 to 3", "receive 2.1 at 3")


def test_a_path_is_the_run_of_its_choices():
    calls = calls_of("ks", BOUNDS)
    path = labels_to_path(calls, VIOLATING_STEPS[:3])
    followed = replay_path(calls, BOUNDS, None, path)
    assert [step.label for step in followed.trace.steps] == list(VIOLATING_STEPS[:3])
    assert len(followed.choices) == 4 and "receive 2.1 at 3" not in followed.choices[-1]
    assert followed.choices[0] == (
        "send 1.1 to 2", "send 1.1 to 3", "send 1.1 to 2,3", "send 2.1 to 1", "send 2.1 to 3", "send 2.1 to 1,3",
        "send 3.1 to 1", "send 3.1 to 2", "send 3.1 to 1,2",
    )  # fmt: skip


def test_a_violating_step_is_recorded_as_the_violation_of_the_run():
    calls = calls_of("rst", BOUNDS, ("RST-1b",))
    path = labels_to_path(calls, VIOLATING_STEPS)
    trace = replay_path(calls, BOUNDS, None, path).trace
    found = trace.violation
    assert (found.property, found.process, found.message, found.before) == ("CausalOrder", 3, (2, 1), (1, 1))
    assert replay_path(calls, BOUNDS, None, path[:-1]).trace.violation is None


def test_a_violation_is_kept_when_the_run_continues(tmp_path):
    """The trace file records the step of the violation. Replay, the text form and the exports all use that step."""
    calls = calls_of("null", BOUNDS)
    path = labels_to_path(calls, (*VIOLATING_STEPS, "receive 1.1 at 3", "send 3.1 to 1"))
    trace = parse_trace(json.loads(Stepper(calls, BOUNDS).trace(path)))
    assert (trace.violation.property, trace.violation.step, len(trace.steps)) == ("CausalOrder", 4, 6)
    assert replay(trace).violation == "there"
    text = format_trace(trace)
    assert text.index("4  receive 2.1 at 3") < text.index("Here CausalOrder is violated") < text.index("5  receive 1.1")
    assert violation_position(trace) == (3, 3)
    assert Stepper(calls, BOUNDS).state(path)["run"]["violation"]["ring"] == [4, 3]
    (tmp_path / "x.json").write_text(to_itf(trace))
    assert trace_from_precede_itf(read_itf(tmp_path / "x.json")) == trace
    with pytest.raises(AssertionError, match="CausalOrder is violated"):
        exec(to_python(trace), {"__name__": "__main__"})
    assert "m3" not in format_scenario(trace), "what came after the violation is not needed to show it"


def test_a_deadlock_stays_the_violation_after_a_further_send():
    """A message that was lost stays undelivered, whatever is sent later."""
    bounds = replace(BOUNDS, losses=1)
    calls = calls_of("null", bounds)
    path = labels_to_path(calls, ("send 1.1 to 3", "lose 1.1 to 3", "send 2.1 to 1", "receive 2.1 at 1"), bounds)
    trace = replay_path(calls, bounds, None, path).trace
    assert (trace.violation.property, trace.violation.step) == ("Delivery", 2)
    assert replay(trace).violation == "there"
    with pytest.raises(AssertionError, match="Delivery is violated"):
        exec(to_python(trace), {"__name__": "__main__"})


@pytest.mark.parametrize("path", [[99], [-1], [0] * 301, [2, 0, 77]])
def test_an_invalid_path_is_refused(path):
    with pytest.raises(UsageError):
        replay_path(calls_of("ks", BOUNDS), BOUNDS, None, path)


@pytest.mark.parametrize("found", [None, [], {}, {"path": "0"}, {"path": [1.5]}, {"path": [True]}, {"path": [0] * 301}])
def test_a_request_that_brings_no_path_is_refused(found):
    with pytest.raises(UsageError):
        parse_path(found)


@pytest.fixture(scope="module")
def server():
    stepping = Stepper(calls_of("rst", BOUNDS, ("RST-1b",)), BOUNDS)
    with StepServer(stepping) as server:
        thread = threading.Thread(target=server.serve_forever, daemon=True)
        thread.start()
        yield server
        server.shutdown()
        thread.join()


def send_request(server, method, path, body=None, headers=None, host=None):
    connection = HTTPConnection("127.0.0.1", server.port, timeout=30)
    given = {"X-Token": server.token} if headers is None else headers
    connection.putrequest(method, path, skip_host=True)
    connection.putheader("Host", host or f"127.0.0.1:{server.port}")
    data = b"" if body is None else body if isinstance(body, bytes) else json.dumps(body).encode()
    for name, value in {"Content-Length": str(len(data)), **given}.items():
        connection.putheader(name, value)
    connection.endheaders(data)
    answer = connection.getresponse()
    return answer.status, answer.read().decode(), answer.headers


def test_the_page_requires_the_token(server):
    with urllib.request.urlopen(server.address, timeout=30) as answer:
        text = answer.read().decode()
    assert text.startswith("<!DOCTYPE html>") and "connect-src 'self'" in text
    with pytest.raises(urllib.error.HTTPError, match="403"):
        urllib.request.urlopen(server.address[:-1], timeout=30)


def test_the_server_returns_a_run_a_trace_and_a_scenario(server):
    path = labels_to_path(server.stepper.calls, VIOLATING_STEPS)
    status, text, headers = send_request(server, "POST", "/run", {"path": path})
    found = json.loads(text)
    assert status == 200 and found["run"]["violation"]["property"] == "CausalOrder" and len(found["choices"]) == 5
    assert {name: headers[name] for name in HEADERS} == HEADERS
    status, text, _ = send_request(server, "POST", "/trace", {"path": path})
    assert [step.label for step in parse_trace(json.loads(text)).steps] == list(VIOLATING_STEPS)
    status, text, _ = send_request(server, "POST", "/scenario", {"path": path})
    assert status == 200 and len(parse_scenario(text, "saved").messages) == 2


@pytest.mark.parametrize(
    ("method", "path", "more", "status"),
    [
        ("POST", "/run", {"headers": {}}, 403),
        ("POST", "/run", {"headers": {"X-Token": "wrong"}}, 403),
        ("POST", "/run", {"host": "evil.example"}, 403),
        ("POST", "/run", {"host": "evil.example:80"}, 403),
        ("GET", "/", {}, 403),
        ("POST", "/elsewhere", {"body": {"path": []}}, 404),
        ("POST", "/run", {"body": b"\xff"}, 400),
        ("POST", "/run", {"body": b"[" * 20_000}, 400),
        ("POST", "/run", {"body": {"path": [99]}}, 422),
        ("POST", "/run", {"body": {"path": "x"}}, 422),
        ("POST", "/scenario", {"body": {"path": []}}, 422),
        ("POST", "/run", {"body": b" " * (MAX_REQUEST_BYTES + 1)}, 413),
        ("PUT", "/run", {}, 501),
    ],
)
def test_invalid_requests_get_an_error_status_without_a_traceback(server, method, path, more, status):
    found, text, _ = send_request(server, method, path, **more)
    assert found == status and "Traceback" not in text


def test_another_site_is_refused_even_with_the_token(server):
    headers = {"X-Token": server.token, "Origin": "http://evil.example"}
    assert send_request(server, "POST", "/run", {"path": []}, headers)[0] == 403
    headers["Origin"] = f"http://127.0.0.1:{server.port}"
    assert send_request(server, "POST", "/run", {"path": []}, headers)[0] == 200


def test_it_listens_on_the_loopback_interface_only(server):
    assert server.server_address[0] == "127.0.0.1"


@needs_posix
def test_the_command_prints_an_address_and_ends_with_ctrl_c(tmp_path):
    import signal

    command = [sys.executable, "-m", "precede", "step", write_user_model(tmp_path), "--sends", "2"]
    process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
    try:
        first = process.stdout.readline()
        with urllib.request.urlopen(first.rsplit(": ", 1)[1].strip(), timeout=30) as answer:
            assert answer.status == 200
        process.send_signal(signal.SIGINT)
        assert process.wait(timeout=30) == 0 and process.stderr.read() == ""
    finally:
        process.kill()
        process.communicate(timeout=30)  # closes the pipes


def test_a_port_in_use_gives_an_error(server, capsys):
    assert run(["step", "ks", "--port", str(server.port)]) == 153
    assert "cannot be served" in capsys.readouterr().err
