"""After any edits, a job in a used process and a used folder answers as it does in a new process and a new folder."""

import importlib
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
from functools import cache
from pathlib import Path

import pytest
from hypothesis import HealthCheck, Phase, seed, settings
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, initialize, precondition, rule, run_state_machine_as_test

import precede
from tests.common.support.sampling import choose_seeds, scale_budget

CLOCKS = (Path(__file__).parent / "cases/edits/clocks.py").read_text()
MODEL = """
import json, pathlib
from counts import Clocks
from options.settings import STRICT
DATA = json.loads(pathlib.Path(__file__).with_name("data.json").read_text())
class Mine(Clocks):
    def send(self, state, message):
        step = super().send(state, message)
        if %d and STRICT and DATA:
            return step
        return step._replace(packets=[p._replace(control=dict.fromkeys(state, 0)) for p in step.packets])
"""
PROPERTY = "def small(packet):\n    return len(packet.control) <= %d\n"
EVENTS = "ann sends m1 to bob\nann sends m2 to bob\nbob delivers m%d\nbob delivers m%d\n"
FILES = {
    "mine.py": (MODEL % 1, MODEL % 0),
    "counts.py": (CLOCKS, CLOCKS.replace("if all(", "if any(")),
    "options/settings.py": ("STRICT = 1", "STRICT = 0"),
    "data.json": ("1", "0"),
    "rules.py": (PROPERTY % 9, PROPERTY % 0),
    "chat.log": (EVENTS % (1, 2), EVENTS % (2, 1)),
}
"""The right and the wrong text of each file. Both have one size."""
SEARCH = '"{0}/mine.py", sends=2, processes=2, property=["CausalOrder", "{0}/rules.py:small"]'
JOBS = {
    "check": f"precede.check({SEARCH}, strict=False, workers=1)",
    "explore": f"precede.explore({SEARCH}, out='explored')",
    "audit": "precede.audit('{0}/chat.log', out='audited')",
    "follow": "precede.audit('{0}/chat.log', model='{0}/mine.py:Mine', out='followed')",
}
ANSWER = "[result.verdict, result.exit_code, result.json.get('distinct_states'), result.json.get('local_states')]"


def write_files(folder, names, wrong):
    for name in names:
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(FILES[name][name == wrong])


@cache
def answer_anew(jobs, wrong):
    """Return the answers of a new process, which runs each job in a new folder and never sees another text."""
    with tempfile.TemporaryDirectory() as folder:
        program = ["import json, os, precede"]
        for job in jobs:
            write_files(Path(folder, job, "v0"), FILES, wrong)
            program += [f"os.chdir({os.path.join(folder, job)!r})", f"result = {JOBS[job].format('v0')}"]
            program += [f"print(json.dumps({ANSWER}))"]
        output = subprocess.check_output([sys.executable, "-c", "\n".join(program)])
    return dict(zip(jobs, map(json.loads, output.splitlines()), strict=True))


class Work(RuleBasedStateMachine):
    """A user's work. At most one file is wrong, so that no fault hides another."""

    def __init__(self, jobs, files, base, verdicts):
        super().__init__()
        self.jobs, self.files, self.verdicts = jobs, files, verdicts
        os.chdir(tempfile.mkdtemp(dir=base))
        self.folder, self.wrong = Path("v0"), None
        write_files(self.folder, FILES, None)

    @rule(data=st.data())
    def edit(self, data):
        file = self.wrong or data.draw(st.sampled_from(self.files))
        self.wrong = None if self.wrong else file
        write_files(self.folder, [file], self.wrong)
        self.run_jobs()

    @rule()
    def copy_folder(self):
        self.folder = Path(shutil.copytree(self.folder, f"{self.folder}0"))

    @rule(states=st.integers(2, 6))
    def interrupt(self, states):
        self.ask(JOBS["explore"].replace("out=", f"max_states={states}, out="))

    @rule()
    def run_jobs(self):
        for job in self.jobs:
            answer = self.ask(JOBS[job])
            assert answer == answer_anew(self.jobs, self.wrong)[job], job
            self.verdicts.add((job, answer[0]))

    def ask(self, call):
        """Return the answer. If the job refuses its folder, follow the advice to take another."""
        try:
            return eval(ANSWER, {"result": eval(call.format(self.folder))})
        except precede.PrecedeError as error:
            refusal = re.fullmatch(r"--out .*?(explored|audited|followed): .*another.*", str(error))
            assert refusal
            shutil.rmtree(refusal[1])
            return eval(ANSWER, {"result": eval(call.format(self.folder))})


def run_machine(create, examples, steps):
    limits = {"max_examples": scale_budget(examples), "stateful_step_count": steps, "phases": [Phase.generate]}
    run_state_machine_as_test(
        seed(choose_seeds(1)[0])(create),
        settings=settings(deadline=None, database=None, suppress_health_check=list(HealthCheck), **limits),
    )


@pytest.mark.parametrize(
    ("jobs", "files", "examples"),
    [
        pytest.param(("check", "explore"), ("options/settings.py",), 2, id="sample", marks=pytest.mark.quick),
        pytest.param(("check", "explore", "audit", "follow"), tuple(FILES), 15, id="all", marks=pytest.mark.fuzz),
    ],
)
def test_every_answer_is_that_of_a_new_process_in_a_new_folder(jobs, files, examples, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(sys, "dont_write_bytecode", False)
    verdicts = set()
    run_machine(lambda: Work(jobs, files, tmp_path, verdicts), examples, steps=8)
    assert len(verdicts) == 2 * len(jobs), "each job has given both verdicts"


TYPED_MODEL = (Path(__file__).parent / "cases/imports/identity/mine.py").read_text()
MODULES = {
    "knobs": "EDITED = {bit}\nVALUE = 0\nTABLE = dict(slack=0)\ndef extra():\n    return 0\n",
    "guards": "{relative}import knobs\ndef slack():\n"
    "    return {bit} + knobs.EDITED + knobs.VALUE + knobs.TABLE['slack'] + knobs.extra()\n",
    "vectors": "{relative}import guards\n"
    + TYPED_MODEL.replace("a <= b", "a <= b + ({bit} + self.slack + guards.slack()) % 2")
    + "    slack = 0\n",
    "wishes": "from {prefix}vectors import Header, Kind\ndef typed(packet):\n"
    "    return (isinstance(packet.control, Header) and packet.control.kind in list(Kind)) != {bit}\n",
}
"""In the order of their imports. Each edit of a bit, and each setting, turns a verdict round, so none hides another."""
SETTINGS = (
    "knobs.VALUE = 1",
    "knobs.TABLE['slack'] = 1",
    "knobs.extra = lambda: 1",
    "vectors.Mine.slack = 1",
)
CHECKS = (
    "precede.check(model, sends=2, strict=False, processes=2, workers=1)",
    "precede.check(model, sends=2, strict=False, processes=2, workers=1, property=typed)",
    "precede.check(model, sends=4, strict=False, processes=3, workers=1)",  # so many calls instrument the model
)


def write_modules(folder, package, names, edited):
    Path(folder, package).mkdir(exist_ok=True)
    if package and not (marker := Path(folder, package, "__init__.py")).exists():
        marker.touch()
    imports = {"relative": package and "from . ", "prefix": package and f"{package}."}
    for name in names:
        Path(folder, package, f"{name}.py").write_text(MODULES[name].format(bit=int(name in edited), **imports))


def import_statement(package):
    return f"from {package} " * bool(package) + f"import {', '.join(MODULES)}"


@cache
def answer_in_plain_python(package, edited, assignments):
    """Return the answers of a new process, which imports the modules, makes the settings, and names no file."""
    with tempfile.TemporaryDirectory() as folder:
        write_modules(folder, package, MODULES, edited)
        program = ["import json, precede", import_statement(package), *assignments]
        program += ["model, typed = vectors.Mine, wishes.typed"]
        program += [f"result = {check}; print(json.dumps({ANSWER}))" for check in CHECKS]
        output = subprocess.check_output([sys.executable, "-c", "\n".join(program)], cwd=folder)
    return [*map(json.loads, output.splitlines())]


class Session(RuleBasedStateMachine):
    """The work of a user who also imports the modules, and changes them in memory."""

    def __init__(self, base, verdicts):
        super().__init__()
        self.folder, self.verdicts = tempfile.mkdtemp(dir=base), verdicts
        os.chdir(self.folder)
        sys.path.insert(0, self.folder)
        self.edited = frozenset()

    def teardown(self):
        sys.path.remove(self.folder)
        for name in [name for name in sys.modules if name.partition(".")[0] in (*MODULES, "bundle")]:
            del sys.modules[name]

    @initialize(package=st.sampled_from(["", "bundle"]))
    def write(self, package):
        self.package, self.imported, self.assignments, self.was_edited = package, {}, frozenset(), False
        write_modules(self.folder, package, MODULES, self.edited)

    @precondition(lambda self: not self.package)
    @rule()
    def move_into_package(self):
        for name in MODULES:
            os.remove(f"{name}.py")
        self.write("bundle")

    @rule()
    def import_modules(self):
        importlib.invalidate_caches()
        exec(import_statement(self.package), self.imported)

    @rule(setting=st.sampled_from(SETTINGS), checks=st.booleans())
    def assign(self, setting, checks):
        self.import_modules()
        exec(setting, self.imported)
        self.assignments |= {setting}
        if checks:
            self.check()

    @rule(name=st.sampled_from(list(MODULES)), checks=st.booleans())
    def edit(self, name, checks):
        self.edited ^= {name}
        self.was_edited = True
        write_modules(self.folder, self.package, [name], self.edited)
        if checks:
            self.check()

    @precondition(lambda self: self.imported)
    @rule()
    def reload(self):
        for name in MODULES:
            importlib.reload(self.imported[name])
        self.assignments, self.was_edited = frozenset(), False
        self.check()

    @rule()
    def check(self):
        self.compare(str(Path(self.package, "vectors.py:Mine")), str(Path(self.package, "wishes.py:typed")))

    @precondition(lambda self: self.imported and not self.was_edited)
    @rule()
    def check_objects_with_files(self):
        self.compare(self.imported["vectors"].Mine, str(Path(self.package, "wishes.py:typed")))
        self.compare(str(Path(self.package, "vectors.py:Mine")), self.imported["wishes"].typed)

    def follow_advice(self, check, variables):
        """Return the result. Only an edit may lead to a refusal, and a reload drops the settings of its module."""
        try:
            return eval(check, variables)
        except precede.PrecedeError as error:
            assert self.was_edited
            for name in re.findall(r"importlib\.reload\((.+?)\)", str(error)):
                importlib.reload(sys.modules[name])
                self.assignments -= {one for one in SETTINGS if one.startswith(name.rpartition(".")[2])}
        return eval(check, variables)

    def compare(self, model, typed):
        for number, check in enumerate(CHECKS):
            result = self.follow_advice(check, {"precede": precede, "model": model, "typed": typed})
            expected = answer_in_plain_python(self.package, self.edited, self.assignments)[number]
            assert eval(ANSWER, {"result": result}) == expected, check
            self.verdicts.add(result.verdict)


@pytest.mark.fuzz
def test_every_answer_is_that_of_plain_python_with_the_same_settings(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(sys, "dont_write_bytecode", True)  # else `reload` misses an edit within one second
    verdicts = set()
    run_machine(lambda: Session(tmp_path, verdicts), examples=15, steps=10)
    assert verdicts == {"holds", "violated"}
