"""Tests of packaging: the wheel, built from the sdist, and a git URL install a precede that works anywhere."""

import os
import re
import shutil
import subprocess
import sys
import sysconfig
import tarfile
import venv
import zipfile
from functools import cache
from pathlib import Path

import numpy
import pytest

from precede.checker.support.version import VERSION

ROOT = Path(__file__).parent.parent
pytestmark = [
    pytest.mark.external,
    pytest.mark.skipif(not (ROOT / ".git").exists(), reason="needs a git checkout"),
]
COMMANDS = {
    "check ks --sends 2": 0,
    "check rst --reading RST-1b --trace run.json": 12,
    "trace html run.json -o run.html --max-states 100": 0,
    "teach": 0,
    "trace examples": 0,
    "check jang --scenario precede-examples/jang-type-5.txt": 0,
    "node python -o node.py": 0,
    "audit run.json": 12,
    "claims --findings": 0,
    "claims MR-1a --quick --check": 0,
    "tlc rst --sends 1": 0,
}
"""Commands with their expected exit codes; 12 means that a property is violated."""


def run_command(*command, cwd=ROOT, code=0):
    """Run a command, assert that it exits with `code`, and return its standard output.

    With the checkout on PYTHONPATH, pip would take precede for installed.
    """
    environment = {name: value for name, value in os.environ.items() if name != "PYTHONPATH"}
    ended = subprocess.run(command, cwd=cwd, env=environment, capture_output=True, text=True)
    assert ended.returncode == code, f"{command}: {ended.stdout}{ended.stderr}"
    return ended.stdout


@pytest.fixture(scope="module")
def tracked():
    """The paths of the files that git tracks."""
    return {name for name in run_command("git", "ls-files", "-z").split("\0") if (ROOT / name).is_file()}


@pytest.fixture(scope="module")
def built(tracked, tmp_path_factory):
    """A repository of the tracked files as they are now, its sdist, and the wheel built from that sdist."""
    source = tmp_path_factory.mktemp("source")
    for name in tracked:
        (source / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(ROOT / name, source / name)
    for words in ("init", "add -f .", "-c user.name=test -c user.email=test@localhost commit -m test"):
        run_command("git", *words.split(), cwd=source)
    (source / "models/__pycache__").mkdir()
    (source / "models/__pycache__/ks.pyc").touch()
    run_command(sys.executable, "-m", "build", cwd=source)
    (wheel,), (sdist,) = source.glob("dist/*.whl"), source.glob("dist/*.tar.gz")
    return {"wheel": wheel, "sdist": sdist, "git": f"git+{source.as_uri()}", "editable": f"--editable={source}"}


def read_wheel(file):
    """Return the contents of the package's files in a wheel, by their paths within the package."""
    with zipfile.ZipFile(file) as wheel:
        names = [name for name in wheel.namelist() if name.startswith("precede/")]
        return {name.removeprefix("precede/"): wheel.read(name) for name in names}


@pytest.mark.every_change
def test_the_sdist_has_every_tracked_file(built, tracked):
    with tarfile.open(built["sdist"]) as sdist:
        assert tracked - {name.removeprefix(f"precede-{VERSION}/") for name in sdist.getnames()} == set()


@pytest.mark.every_change
def test_the_wheel_has_the_files_of_the_four_folders_and_no_others(built, tracked):
    source_files = {name for name in tracked if name.startswith(("models/", "checker/", "proofs/", "tla/"))}
    source_files -= {name for name in tracked if name.endswith(".svg")}  # only the manual shows these pictures
    wheel_files = read_wheel(built["wheel"]).keys()
    modules = {"__init__.py", "__main__.py", "log_generator.py", "pytest_plugin.py", "runtime.py", "scripting.py"}
    assert wheel_files == source_files | modules | {"py.typed"}


@pytest.fixture(scope="module")
def install(built, tmp_path_factory):
    """A function that returns an environment in which one kind of package is installed.

    The environment borrows the dependencies of this one, which take minutes to install, but not its precede.
    """

    @cache
    def install_once(kind):
        home = tmp_path_factory.mktemp(kind) / "environment"
        venv.create(home)
        pip = sys.executable, "-m", "pip", "--python", home / "bin/python"
        run_command(*pip, "install", "--no-deps", built[kind], cwd=home.parent)
        site = Path(sysconfig.get_path("purelib", "venv", {"base": home}))
        (site / "z.pth").write_text(str(Path(numpy.__file__).parents[1]))
        return home

    return install_once


USER_FILE = """\
from precede import StopReason, check, prove, read_trace
result = check("ks", sends=3, engine="states", set={"K": 5})
is_late: bool = result.stop_reason is StopReason.TIME_LIMIT and prove("bss").proved
check("ks", sends="three")
check("ks", engine="state")
prove("bss", seed=3)
code: str = result.exit_code
read_trace("run.json").stepz
from precede import chek
"""


@pytest.mark.parametrize("kind", ["wheel", "editable"])
@pytest.mark.every_change("wheel")
def test_mypy_finds_the_mistakes_in_a_users_file(kind, install, tmp_path):
    home = install(kind)
    (tmp_path / "mine.py").write_text(USER_FILE)
    mypy = sys.executable, "-m", "mypy", "--strict", "--python-executable", home / "bin/python"
    errors = run_command(*mypy, "mine.py", cwd=tmp_path, code=1)
    assert re.findall(r"^(\S+): error", errors, re.MULTILINE) == [f"mine.py:{line}" for line in range(4, 10)], errors
    run_command(home / "bin/precede", "check", "ks", "--sends", "2", cwd=tmp_path)


@pytest.mark.every_change
def test_the_main_commands_run_in_an_empty_folder(install, tmp_path):
    home = install("wheel")
    python = home / "bin/python"
    location = run_command(python, "-c", "import precede.checker as c; print(c.__file__)", cwd=tmp_path)
    assert location.startswith(str(home))
    for command, code in COMMANDS.items():
        run_command(home / "bin/precede", *command.split(), cwd=tmp_path, code=code)


def test_a_git_url_installs_the_same_files_as_the_wheel(built, install, tmp_path):
    home = install("git")
    (package,) = home.glob("lib/*/site-packages/precede")
    installed = {
        path.relative_to(package).as_posix(): path.read_bytes()
        for path in package.rglob("*")
        if path.is_file() and "__pycache__" not in path.parts
    }
    expected = read_wheel(built["wheel"])
    assert installed.keys() == expected.keys()
    assert [name for name in expected if installed[name] != expected[name]] == []
    run_command(home / "bin/precede", "check", "ks", "--sends", "2", cwd=tmp_path)
