"""Tests of docs/reference/features.md: each command takes or refuses each feature as the page says.

A cell that begins with "no" must be refused. Every other cell must give a result, for the example of its row.
"""

import re
import shlex
from pathlib import Path

import pytest

from precede.checker.cli import run
from tests.common.support.tla_runs import needs_java

pytestmark = pytest.mark.slow

PAGE = (Path(__file__).parent.parent / "docs/reference/features.md").read_text("utf-8")
RESULT_CODES = {0, 11, 12}
REFUSAL_CODES = {2, 150}
INCOMPLETE = 3

MODELS = """
from precede.models import Joint, Model, Packet, Step

class Clocks(Model):
    load = "broadcast"
    def start(self, me, processes):
        return {k: 0 for k in range(1, processes + 1)}
    def send(self, seen, message):
        before = dict(seen)
        seen[message.sender] += 1
        return Step(seen, [Packet(message.sender, d, message, before) for d in message.dests])
    def receive(self, seen, packet):
        if all(packet.control[k] <= seen[k] for k in seen):
            seen[packet.sender] += 1
            return Step(seen, delivered=[packet.message])

class Atomic(Clocks):
    direct = False
    def receive(self, seen, packet):
        if step := super().receive(seen, packet):
            return Step(step.state, delivered={packet.message})

class WithJoint(Clocks):
    direct = False
    def joint(self, states):
        return [Joint("nothing", states)] if len(states) > 9 else []

class WithOptional(Clocks):
    direct = False
    def optional(self, seen):
        return None

def of_state(state):
    return all(state[k] >= 0 for k in state)

def of_all(states):
    return len(states) > 1
"""
SCENARIOS = {
    "sends.txt": "processes 2\nm1: 1 -> 2\nm2: 1 -> 2\n",
    "arrivals.txt": "processes 2\nm1: 1 -> 2\nm2: 1 -> 2\narrive at 2: m2, m1\n",
}

EXAMPLES = {
    "your own Python class": ["mine.py:Clocks"],
    "signals, buffers, relays, internal steps": ["sa"],
    "semantic order": ["gk"],
    "atomic delivery of a set": ["mine.py:Atomic"],
    "rendezvous": ["synchronous"],
    "joint steps": ["mine.py:WithJoint"],
    "optional steps": ["mine.py:WithOptional"],
    "messages to oneself": ["rst --reading RST-3b --self network"],
    "losses and duplicates": ["rst --lose 1", "rst --duplicate 1"],
    "crashes": ["rst --crash 1"],
    "restarts": ["rst --crash 1 --restart 1"],
    "a scenario": ["rst --scenario sends.txt"],
    "your own property of a state or packet": ["mine.py:Clocks --property mine.py:of_state"],
    "TotalOrder, or your own property across processes": [
        "rst --reading RST-3b --self network --property TotalOrder",
        "mine.py:Clocks --property mine.py:of_all",
    ],
}
"""For each row, the arguments that name a model or a problem with that feature."""
BOUND = "--processes 2 --sends 2"
COMMANDS = {
    "check": f"check {{}} {BOUND}",
    "--engine z3": "check {} --engine z3 --processes 2 --steps 4",
    "prove": f"prove {{}} --seeds 1 {BOUND}",
    "tlc": f"tlc {{}} {BOUND}",
    "explore": f"explore {{}} --out tables {BOUND}",
    "study simulate": "study simulate --load broadcast {} --processes 3 --measured 5",
    "run": "run {} --processes 2 --questions 2 --delay 0 --interval 0",
}
SPECIAL_EXAMPLES = {
    ("signals, buffers, relays, internal steps", "study simulate"): ["sa --load unicast"],
    ("semantic order", "study simulate"): ["gk --load unicast --channel fifo --dependence 0.5"],
    ("rendezvous", "study simulate"): ["synchronous --load unicast"],
    ("TotalOrder, or your own property across processes", "prove"): [
        "rst --property TotalOrder",
        "mine.py:Clocks --property mine.py:of_all",
    ],
    ("TotalOrder, or your own property across processes", "tlc"): ["mine.py:Clocks --property mine.py:of_all"],
    # These proofs take many seconds, and this `run` needs a declaration. tests/prover/ has them.
    ("messages to oneself", "prove"): [],
    ("messages to oneself", "run"): [],
    ("signals, buffers, relays, internal steps", "prove"): [],
    ("semantic order", "prove"): [],
}
"""The cells that need other arguments than the rest of their row."""


def read_cells() -> dict[tuple[str, str], str]:
    """The cells of the page's table by row and column, without links and code marks."""
    table = next(block for block in PAGE.split("\n\n") if block.startswith("|"))
    plain = re.sub(r"\[(.*?)\]\(.*?\)", r"\1", table).replace("`", "")
    (_, *columns), _, *rows = ([cell.strip() for cell in line.strip("|").split("|")] for line in plain.splitlines())
    return {(row, column): cell for row, *cells in rows for column, cell in zip(columns, cells, strict=True)}


def list_cases() -> list[object]:
    """A command line for each example of each cell, and whether the page says that it is refused."""
    cases: list[object] = []
    for (row, column), cell in read_cells().items():
        is_refused = cell.startswith("no")
        runs_tlc = column == "tlc" and not is_refused
        for example in SPECIAL_EXAMPLES.get((row, column), EXAMPLES[row]):
            command = COMMANDS[column].format(example)
            marks = [pytest.mark.external, needs_java] if runs_tlc else []
            cases.append(pytest.param(command, is_refused, id=f"{column}: {example}", marks=marks))
    return cases


@pytest.fixture(autouse=True)
def inputs(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """A working folder with the models and the scenarios."""
    for name, text in {"mine.py": MODELS, **SCENARIOS}.items():
        (tmp_path / name).write_text(text, encoding="utf-8")
    monkeypatch.chdir(tmp_path)


def run_command(command: str) -> int:
    """Run a command line, and return its exit code. A scenario brings its own bound."""
    return run(shlex.split(command.replace(BOUND, "") if "--scenario" in command else command))


@pytest.mark.parametrize(("command", "is_refused"), list_cases())
def test_a_command_takes_a_feature_unless_its_cell_says_no(command: str, is_refused: bool) -> None:
    assert run_command(command) in (REFUSAL_CODES if is_refused else RESULT_CODES)


@pytest.mark.parametrize(
    "command",
    [
        "check cykas --engine z3",
        "check gk-ks --engine z3",
        "prove rst --channel rendezvous",
        "tlc rst --channel rendezvous",
        "tlc ks-dynamic --generate",
        "tlc mine.py:Clocks --self at-send",
    ],
)
def test_what_a_cell_excludes_is_refused(command: str) -> None:
    assert run_command(f"{command} --processes 2") in REFUSAL_CODES


ALL_EXAMPLES = [*(example for examples in EXAMPLES.values() for example in examples), "rst --scenario arrivals.txt"]
REFUSED_BY_MODE = {
    "--engine states": (),
    "--engine histories": ("synchronous", "WithJoint", "arrivals.txt", "TotalOrder", "of_all"),
    "--symmetry": (
        "sa", "gk", "Atomic", "synchronous", "WithJoint", "WithOptional", "--lose", "--duplicate", "--crash",
        "--scenario", "--property",
    ),
    "--search random --walks 3": (),
    "--search directed --runs 3": ("--scenario",),
}  # fmt: skip
"""The engines of docs/guides/checking.md: for each, the words that mark the examples which it refuses."""


@pytest.mark.parametrize("mode", REFUSED_BY_MODE)
def test_a_mode_of_check_refuses_only_what_the_page_lists(mode: str) -> None:
    codes = {example: run_command(f"check {example} {mode} {BOUND}") for example in ALL_EXAMPLES}
    listed = {example for example in codes if set(re.split("[ :]", example)) & set(REFUSED_BY_MODE[mode])}
    assert {example for example, code in codes.items() if code not in {*RESULT_CODES, INCOMPLETE}} == listed
    assert {codes[example] for example in listed} <= REFUSAL_CODES
