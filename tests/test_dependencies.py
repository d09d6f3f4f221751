"""precede works with the lowest and newest allowed versions, and with only a few packages."""

import os
import re
import shutil
import subprocess
import sys
import tomllib
import venv
from pathlib import Path

import pytest
from packaging.requirements import Requirement
from packaging.utils import canonicalize_name

from precede.checker.cli.kernel_workloads import format_sample_log
from tests.common.support.manuals import extract_files
from tests.common.support.platforms import needs_posix

ROOT = Path(__file__).parent.parent
PROJECT = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]

COMMANDS = {
    "check ks --sends 2": 0,
    "check rst --reading RST-1b --engine states": 12,
    "prove bss": 0,
    "prove C-KS-T3 C-KS-FP --condition-limit 120": 0,  # Z3 4.13 leaves both open
    "study simulate ks --processes 4 --measured 50 --engine kernel": 0,
    "audit log": 12,
    "explore rst --sends 2 --out tables": 0,
}
"""Commands with their exit codes."""
needs_micromamba = pytest.mark.skipif(not shutil.which("micromamba"), reason="needs micromamba, which installs Python")


def requirements(lines):
    """Parse the requirements that apply to this Python."""
    return [each for each in map(Requirement, lines) if each.marker is None or each.marker.evaluate()]


def output(*command, cwd, code=0):
    """Run a command, assert that it exits with `code`, and return its standard output."""
    environment = os.environ | {"PRECEDE_CACHE_DIR": str(cwd / "kernels"), "PYTHONDONTWRITEBYTECODE": ""}
    environment.pop("PYTHONPATH", None)  # with the checkout on it, pip would take precede for installed
    ended = subprocess.run(command, cwd=cwd, env=environment, capture_output=True, text=True)
    assert ended.returncode == code, f"{command}: {ended.stdout}{ended.stderr}"
    return ended.stdout


def install_python(folder, package):
    """Install a Python into `folder`/environment."""
    channel = ("--override-channels", "--channel", "conda-forge")
    output("micromamba", "create", "--yes", "--prefix", folder / "environment", *channel, package, "pip", cwd=folder)


def copy_sources(folder):
    """Copy what an installation needs into `folder`."""
    for name in ("checker", "models", "proofs", "tla", ".ci"):  # the last has the build backend
        shutil.copytree(ROOT / name, folder / name, ignore=shutil.ignore_patterns("__pycache__"))
    for name in ("pyproject.toml", "README.md", "LICENSE"):
        shutil.copy(ROOT / name, folder)


def install_and_use(folder, pins=()):
    """Install a copy of the sources into `folder`/environment, and use each large dependency once."""
    copy_sources(folder / "source")
    python = folder / "environment/bin/python"
    output(python, "-m", "pip", "install", "--no-compile", "./source", *pins, cwd=folder)
    print(output(python, "--version", cwd=folder), output(python, "-m", "pip", "freeze", cwd=folder))
    (folder / "log").write_text("".join(format_sample_log()))
    for command, code in COMMANDS.items():
        output(python, "-m", "precede", *command.split(), cwd=folder, code=code)
    # The command shows the warnings of a library to the user.
    output(python, "-W", "error::FutureWarning", "-m", "precede", "audit", "log", cwd=folder, code=12)
    assert list((folder / "kernels").rglob("*.kernel")), "the kernels ran as plain Python"
    for engine in ("auto", "spark"):
        query = ("query", "tables", "SELECT count(*) AS n FROM states", "--engine", engine)
        assert "484" in output(python, "-m", "precede", *query, cwd=folder).split()


@pytest.mark.external
@pytest.mark.release_only
def test_the_lowest_versions_work(tmp_path):
    venv.create(tmp_path / "environment", with_pip=True)
    floors = [
        f"{each.name}=={bound.version}"
        for each in requirements(PROJECT["dependencies"])
        for bound in each.specifier
        if bound.operator in (">=", "==")
    ]
    assert len(floors) == len(requirements(PROJECT["dependencies"]))
    install_and_use(tmp_path, floors)


@pytest.mark.external
@pytest.mark.release_only
@needs_micromamba
def test_the_newest_versions_work_on_the_newest_python(tmp_path):
    install_python(tmp_path, "python")
    install_and_use(tmp_path)


@needs_posix
@pytest.mark.external
def test_the_small_installation_of_the_manual_checks_and_proves(tmp_path):
    copy_sources(tmp_path)
    manual = (ROOT / "docs/troubleshooting.md").read_text("utf-8")
    line = re.search(r"^python3 (-m venv .* --no-deps \.)$", manual, re.MULTILINE)[1]
    output("sh", "-c", f'"$0" {line}', sys.executable, cwd=tmp_path)
    installed = output(".venv/bin/pip", "freeze", cwd=tmp_path)
    assert not re.search("llvmlite|pandas|pyarrow|pyspark|scipy", installed)

    for name, text in extract_files((ROOT / "README.md").read_text("utf-8")).items():
        (tmp_path / name).write_text(text, "utf-8")
    precede = tmp_path / ".venv/bin/precede"
    assert "holds for all runs" in output(precede, "check", "clocks.py:Clocks", cwd=tmp_path)
    report = output(precede, "check", "thrifty.py:Thrifty", "--trace", "run.json", cwd=tmp_path, code=12)
    assert "too early: before 1.1" in report
    output(precede, "trace", "html", "run.json", "-o", "run.html", cwd=tmp_path)
    assert "proved for any number" in output(precede, "prove", "clocks.py:Clocks", cwd=tmp_path)

    run = [precede, "run", "clocks.py:Clocks", "--questions", "2"]
    refused = subprocess.run(run, cwd=tmp_path, capture_output=True, text=True)
    assert refused.returncode == 153 and "`pip install msgpack`" in refused.stderr, refused.stderr


def test_the_workflows_and_the_version_file_name_the_required_python():
    version = (ROOT / ".python-version").read_text("utf-8").strip()
    workflows = "".join(file.read_text("utf-8") for file in (ROOT / ".github/workflows").iterdir())
    assert PROJECT["requires-python"] == f">={version}"
    assert set(re.findall(r'python-version: "(.*)"', workflows)) == {version}


@pytest.mark.external
@pytest.mark.release_only
def test_the_z3_of_each_other_system_decides_all_written_theorems(tmp_path):
    lines = [line for line in (ROOT / ".ci/constraints.txt").read_text().splitlines() if line.startswith("z3-solver")]
    (pin,) = (each for each in map(Requirement, lines) if not each.marker.evaluate())
    output(sys.executable, "-m", "pip", "install", "--target", tmp_path, f"{pin.name}{pin.specifier}", cwd=tmp_path)
    # Python looks in the current folder first, so the commands import that Z3.
    version = output(sys.executable, "-c", "import z3; print(z3.get_version_string())", cwd=tmp_path)
    assert version.strip() in pin.specifier
    table = output(sys.executable, "-m", "precede", "prove", "--seeds", "1", cwd=tmp_path, code=12)  # some are false
    assert " is open: " not in table


def test_the_lock_file_pins_an_allowed_version_of_every_dependency():
    lines = [line for line in (ROOT / ".ci/constraints.txt").read_text().splitlines() if not line.startswith("#")]
    pinned = {canonicalize_name(each.name): next(iter(each.specifier)).version for each in requirements(lines)}
    extras = PROJECT["optional-dependencies"]
    for each in requirements(PROJECT["dependencies"] + extras["test"] + extras["docs"]):
        assert pinned[canonicalize_name(each.name)] in each.specifier, each
