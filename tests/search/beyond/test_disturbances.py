"""The answer of the samples does not depend on what becomes of their worker, and Ctrl-C does not lose a violation."""

import os
import signal
from pathlib import Path

import pytest

from precede.checker import cli
from precede.checker.core.problem_options import build_problem
from precede.checker.search.beyond import counterexample, sampling
from precede.checker.search.beyond.subject import play_plan
from tests.common.support.platforms import needs_linux

LIMITS = Path(__file__).parents[2] / "cases/search/limits.py"
pytestmark = [pytest.mark.slow, pytest.mark.samples, needs_linux]

DISTURBANCES = {"dies": lambda: os.kill(os.getpid(), signal.SIGKILL), "prints": lambda: os.write(1, b"noise\n")}


def sample(monkeypatch, workers):
    monkeypatch.setattr(sampling, "worker_count", lambda: workers)
    return sampling.sample_beyond(build_problem(f"{LIMITS}:Buffered"), effort=0.02).as_json()


@pytest.mark.parametrize("name", DISTURBANCES)
def test_a_sample_that_the_worker_spoils_is_taken_again(name, tmp_path, monkeypatch, capfd):
    expected = sample(monkeypatch, workers=1)
    main, take_sample, disturbed = os.getpid(), sampling.take_sample, tmp_path / "disturbed"
    os.mkfifo(disturbed)
    sizes = []

    def take_disturbed_sample(subject, size, *others):
        sizes.append(size)
        if os.getpid() == main and len(sizes) == 1:
            disturbed.read_bytes()  # waits for the worker, whose samples this process might otherwise all take
        elif os.getpid() != main and len(sizes) == 2:
            disturbed.write_bytes(b"")
            DISTURBANCES[name]()
        return take_sample(subject, size, *others)

    monkeypatch.setattr(sampling, "take_sample", take_disturbed_sample)
    monkeypatch.setattr(sampling, "can_fork", lambda: True)  # earlier tests may have left idle threads
    assert sample(monkeypatch, workers=2) == expected and "noise" not in capfd.readouterr().out


@pytest.mark.parametrize(("presses", "code", "verdict"), [(1, 11, "violated: Delivery"), (2, 3, "incomplete")])
def test_ctrl_c_while_a_long_run_is_recorded(presses, code, verdict, monkeypatch, capsys):
    def play_with_ctrl_c(player, plan):
        if isinstance(getattr(player.run.on_step, "__self__", None), counterexample.ExcerptRecorder):
            for _ in range(presses):
                signal.raise_signal(signal.SIGINT)
            pressed.append(True)
        return play_plan(player, plan)

    pressed = []
    monkeypatch.setattr(counterexample, "play_plan", play_with_ctrl_c)
    monkeypatch.setattr(counterexample, "MAX_WHOLE_STEPS", 100)
    assert cli.run(["check", f"{LIMITS}:Byte", "--sends", "1", "--workers", "1"]) == code
    assert any(line.startswith(verdict) for line in capsys.readouterr().out.splitlines())
    assert len(pressed) == (presses == 1)
