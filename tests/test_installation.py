"""The README's two commands find wheels on the systems that it names, and tell an older Python what is wrong."""

import ast
import os
import shutil
import subprocess
import sys
import tomllib
from pathlib import Path

import pytest
from packaging.requirements import Requirement

from tests.common.support.platforms import needs_posix

ROOT = Path(__file__).parent.parent
LOCK = ROOT / ".ci/constraints.txt"
PROJECT = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["project"]
FIRST_COMMAND = PROJECT["dependencies"]
SECOND_COMMAND = FIRST_COMMAND + PROJECT["optional-dependencies"]["test"]

SYSTEMS = {
    "Windows, x64": ("x86_64-pc-windows-msvc", "win32", "AMD64"),
    "macOS 13, ARM": ("aarch64-apple-darwin", "darwin", "arm64"),
    "macOS 13, Intel": ("x86_64-apple-darwin", "darwin", "x86_64"),
    "Debian 12, ARM": ("aarch64-manylinux_2_36", "linux", "aarch64"),
    "Debian 12, x86-64": ("x86_64-manylinux_2_36", "linux", "x86_64"),
}
"""uv's name, `sys_platform` and `platform_machine`. Later systems, such as Ubuntu 24.04, take the same wheels."""
PYTHON = "3.15"
PYSPARK_NEEDS = ["grpcio-status", "zstandard"]
"""What `pyspark[connect]` adds. PySpark itself is pure Python, and has no wheel anywhere."""
TOO_OLD = "precede needs Python 3.15 or newer, and this is Python 3.9"


@pytest.fixture(scope="module")
def uv(tmp_path_factory):
    folder = tmp_path_factory.mktemp("uv")
    subprocess.run([sys.executable, "-m", "pip", "install", "--quiet", "--target", folder, "uv"], check=True)
    return shutil.which("uv", path=folder / "bin")


def resolve(uv, requirements, system, *options):
    """Return the versions that uv chooses."""
    command = [uv, "pip", "compile", "-", "--quiet", "--no-annotate", "--no-header", "--python", sys.executable]
    command += ["--python-platform", SYSTEMS[system][0], "--python-version", PYTHON, *options]
    text = "\n".join(line for line in requirements if not line.startswith("pyspark"))
    variables = os.environ | {"MACOSX_DEPLOYMENT_TARGET": "13.0"}
    ended = subprocess.run(command, input=text, env=variables, capture_output=True, text=True)
    assert ended.returncode == 0, ended.stderr
    return ended.stdout.split()


@pytest.mark.external
@pytest.mark.release_only
@pytest.mark.parametrize("system", SYSTEMS)
def test_both_commands_find_wheels(uv, system):
    """pip takes the newest version that fits, with or without a wheel. So choose first, and then demand wheels."""
    for requirements, options in ((FIRST_COMMAND, ()), (SECOND_COMMAND + PYSPARK_NEEDS, ("-c", LOCK))):
        chosen = resolve(uv, requirements, system, *options)
        assert resolve(uv, chosen, system, "--no-deps", "--only-binary", ":all:") == chosen


def select(lines, system):
    _, platform, machine = SYSTEMS[system]
    markers = {"sys_platform": platform, "platform_machine": machine}
    markers |= {"python_version": PYTHON, "python_full_version": f"{PYTHON}.9"}
    return [need for need in lines if need.marker is None or need.marker.evaluate(markers)]


def test_every_system_gets_one_locked_version_of_all_but_two_packages():
    needs = [*map(Requirement, SECOND_COMMAND)]
    locked = [Requirement(line) for line in LOCK.read_text("utf-8").splitlines() if not line.startswith("#")]
    missing = set()
    for system in SYSTEMS:
        selected, pins = select(needs, system), select(locked, system)
        for need in selected:
            (pin,) = (specifier for pin in pins if pin.name == need.name for specifier in pin.specifier)
            assert pin.version in need.specifier, (system, need)
        missing |= {(name, system) for name in {n.name for n in needs} - {n.name for n in selected}}
    assert missing == {("llvmlite", "macOS 13, Intel"), ("uvloop", "Windows, x64")}


def test_every_system_but_linux_on_arm_is_tested_with_the_z3_that_users_get():
    """When uv regenerates the lock file, it may give every system the version of Linux on ARM."""
    locked = [Requirement(line) for line in LOCK.read_text("utf-8").splitlines() if line.startswith("z3-solver")]
    pins = {system: str(pin.specifier) for system in SYSTEMS for pin in select(locked, system)}
    assert pins == dict.fromkeys(SYSTEMS, "==5.5.0.0") | {"Debian 12, ARM": "==4.15.4.0"}


def test_the_build_backend_refuses_an_older_python_before_it_imports_what_that_lacks():
    source = (ROOT / ".ci/build_backend.py").read_text("utf-8")
    ast.parse(source, feature_version=(3, 7))
    older = "import sys; sys.version_info, sys.version, sys.modules['tomllib'] = (3, 9), '3.9.6 (default)', None\n"
    ended = subprocess.run([sys.executable, "-c", older + source], capture_output=True, text=True)
    assert (ended.returncode, ended.stderr.count("\n")) == (1, 1) and TOO_OLD in ended.stderr


@needs_posix
@pytest.mark.external
@pytest.mark.release_only
@pytest.mark.skipif(not shutil.which("micromamba"), reason="needs micromamba, which installs an older Python")
def test_python_and_pip_as_old_as_those_of_macos_say_what_is_wrong(tmp_path):
    channel = ("--override-channels", "--channel", "conda-forge")
    subprocess.run(["micromamba", "create", "-yq", "-p", tmp_path / "old", *channel, "python=3.9", "pip"], check=True)
    for version in ("23.0.1", "21.2.4"):
        install = [tmp_path / "old/bin/python", "-m", "pip", "install"]
        subprocess.run([*install, "--quiet", f"pip=={version}"], check=True)
        ended = subprocess.run([*install, "-e", ROOT], capture_output=True, text=True)
        assert ended.returncode == 1 and TOO_OLD in ended.stderr and "Traceback" not in ended.stderr


@pytest.mark.external
@pytest.mark.release_only
def test_uv_installs_the_tools_of_the_tests_by_default_and_git_ignores_its_lock(uv, tmp_path):
    for name in ("checker", "models", "proofs", "tla", ".ci"):
        shutil.copytree(ROOT / name, tmp_path / name, ignore=shutil.ignore_patterns("__pycache__"))
    for name in ("pyproject.toml", "README.md", "LICENSE"):
        shutil.copy(ROOT / name, tmp_path)
    command = [uv, "export", "--no-hashes", "--python", sys.executable]  # prints what `uv sync` would install
    ended = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True)
    assert "\npytest-xdist==" in ended.stdout, ended.stderr
    assert (tmp_path / "uv.lock").exists() and "/uv.lock" in (ROOT / ".gitignore").read_text("utf-8").split()
