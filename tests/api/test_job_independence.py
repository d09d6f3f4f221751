"""A check of a Python model loads only the base of precede, and none of the other jobs."""

import json
import subprocess
import sys

import pytest

BASE = {"imports", "support", "core", "search", "render"}
FRONT_ENDS = {
    "api", "api.beyond_bound", "api.check_modes", "api.check_options", "api.job_outputs", "api.jobs", "api.model_check",
    "api.paper_notes", "api.results", "cli", "cli.commands", "cli.commands.check", "cli.supervisor",
}  # fmt: skip
SHARED_BY_COMMANDS = ("cli.common", "cli.help")

MODELS = """\
from precede.models import Model, Packet, Step

class Clocks(Model):
    load = "broadcast"
    def start(self, me, processes):
        return {k: 0 for k in range(1, processes + 1)}
    def send(self, seen, message):
        before = dict(seen)
        seen[message.sender] += 1
        return Step(seen, [Packet(message.sender, d, message, before) for d in message.dests])
    def receive(self, seen, packet):
        if self.is_ready(seen, packet):
            seen[packet.sender] += 1
            return Step(seen, delivered=[packet.message])
    def is_ready(self, seen, packet):
        return all(packet.control[k] <= seen[k] for k in seen)

class Eager(Clocks):
    def is_ready(self, seen, packet):
        return True

def below_two(state):
    return max(state.values()) < 2
"""
OPTIONS = "--sends 2 --workers 1 --trace trace.json --json result.json"
COMMANDS = {
    "ks": 0,
    "ks --property Delivery --engine states --verbose": 0,
    "null": 12,
    "mine.py:Clocks": 0,
    "mine.py:Eager": 12,
    "mine.py:Clocks --property mine.py:below_two": 12,
}
CALLS = {
    '"ks"': 0,
    '"null"': 12,
    '"mine.py:Clocks"': 0,
    "mine.Eager": 12,
    "mine.Clocks, property=mine.below_two": 12,
}


def run_and_list_modules(folder, imports, expressions):
    """Evaluate the expressions in a new interpreter. Return their values, and the modules loaded below the checker."""
    (folder / "mine.py").write_text(MODELS)
    code = (
        f"import json, sys; {imports}\nvalues = [{', '.join(expressions)}]\nprint(json.dumps([values, [*sys.modules]]))"
    )
    process = subprocess.run([sys.executable, "-c", code], cwd=folder, capture_output=True, text=True)
    assert process.returncode == 0, process.stderr
    values, modules = json.loads(process.stdout.splitlines()[-1])
    assert not {"z3", "pyspark", "duckdb", "pyarrow"} & set(modules)
    return values, {name.removeprefix("precede.checker.") for name in modules if name.startswith("precede.checker.")}


def list_foreign(modules):
    outside = (name for name in modules - FRONT_ENDS if name.partition(".")[0] not in BASE)
    return sorted(name for name in outside if not name.startswith(SHARED_BY_COMMANDS))


@pytest.mark.slow
def test_the_command_loads_no_other_job(tmp_path):
    commands = [f"run({f'check {words} {OPTIONS}'.split()})" for words in COMMANDS]
    codes, modules = run_and_list_modules(tmp_path, "from precede.checker.cli import run", commands)
    assert codes == list(COMMANDS.values()) and (tmp_path / "trace.json").exists()
    assert {"search.dispatch", "render.run_report"} <= modules and list_foreign(modules) == []


@pytest.mark.slow
def test_the_function_loads_no_other_job_and_no_command(tmp_path):
    calls = [f"check({arguments}, sends=2, workers=1, trace='trace.json').exit_code" for arguments in CALLS]
    codes, modules = run_and_list_modules(tmp_path, "import mine; from precede import check", calls)
    assert codes == list(CALLS.values()) and (tmp_path / "trace.json").exists()
    assert "search.dispatch" in modules and "cli" not in modules and list_foreign(modules) == []
