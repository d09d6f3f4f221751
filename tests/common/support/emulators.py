"""Installs precede for Windows' Python under Wine, and for ARM under qemu. micromamba provides both Pythons."""

import os
import re
import shlex
import shutil
import subprocess
import sys
import tomllib
from collections.abc import Collection, Iterator
from contextlib import contextmanager
from importlib.util import find_spec
from pathlib import Path

from packaging.requirements import Requirement

ROOT = Path(__file__).parents[3]
PYTHON = f"{sys.version_info.major}.{sys.version_info.minor}"
QEMU = shutil.which("qemu-aarch64-static") or shutil.which("qemu-aarch64")
DEBIAN_12_GLIBC = 36
"""The minor version."""
WINDOWS_PYTHON = "3.14"
"""conda-forge has no newer one for Windows. The sources run on it for the sake of the playground."""
WINDOWS_CHECKOUT = r"C:\My Work\precede"


def list_pins(markers: dict[str, str], names: Collection[str]) -> list[str]:
    """Return the lock file's versions of these packages, on a platform with these values of environment markers."""
    lines = (ROOT / ".ci/constraints.txt").read_text("utf-8").splitlines()
    pins = (Requirement(line) for line in lines if not line.startswith("#"))
    applying = (pin for pin in pins if pin.marker is None or pin.marker.evaluate(markers))
    return [f"{pin.name}{pin.specifier}" for pin in applying if pin.name in names]


def create_environment(prefix: Path, platform: str, *packages: str) -> None:
    """Unpack packages of conda-forge for another platform."""
    command = ["micromamba", "create", "--yes", "--quiet", "--no-pyc", "--prefix", prefix, "--platform", platform]
    command += ["--override-channels", "--channel", "conda-forge", *packages]
    subprocess.run(command, check=True, env=os.environ | {"CONDA_OVERRIDE_GLIBC": f"2.{DEBIAN_12_GLIBC}"})


def install_wheels(site: Path, python: str, platforms: list[str], requirements: list[str]) -> None:
    """Unpack the wheels of another platform. pip evaluates markers for this one, so the requirements have none."""
    command = [sys.executable, "-m", "pip", "install", "--quiet", "--no-compile", "--only-binary=:all:"]
    command += ["--target", site, "--python-version", python, *(f"--platform={name}" for name in platforms)]
    subprocess.run([*command, *requirements], check=True)


class Wine:
    """A Windows in `folder`. Use it inside `running`."""

    def __init__(self, folder: Path) -> None:
        self.drive = folder / "drive_c"
        self.site = self.drive / "python/Lib/site-packages"
        self.checkout = self.drive / "My Work/precede"
        of_linux = ("JAVA_HOME", "HADOOP_HOME", "XDG_", "PYTHON", "PIP_", "PRECEDE_", "TMP", "TEMP")
        self.variables = {name: value for name, value in os.environ.items() if not name.startswith(of_linux)} | {
            "WINEPREFIX": str(folder),
            "WINEDEBUG": "-all",
            # Wine 8's C library lacks functions that NumPy calls, and Python comes with Microsoft's. No debugger.
            "WINEDLLOVERRIDES": "ucrtbase=n,b;winedbg.exe=d",
            "WINEPATH": r"C:\python;C:\python\Library\bin;C:\java\Library\lib\jvm\bin",
        }

    def run(self, *command: str) -> subprocess.CompletedProcess[str]:
        """Run a program of Windows, and return its exit code and all its output."""
        options = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
        return subprocess.run(["wine", *command], env=self.variables, text=True, errors="replace", **options)

    @contextmanager
    def running(self) -> Iterator[None]:
        """Keep Wine's services running, and afterwards end all processes of this Windows.

        Otherwise the first program that needs a service would start it, and the service would keep its pipes open.
        """
        quiet = {"env": self.variables} | dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.DEVNULL)
        subprocess.run(["wineserver", "--persistent"], **quiet)
        try:
            subprocess.run(["wine", "winecfg", "-v", "win10"], check=True, **quiet)
            desktop = subprocess.Popen(["wine", "explorer", "/desktop"], **quiet)
            yield
        finally:
            subprocess.run(["wineserver", "--kill"], **quiet)
        desktop.wait()

    def install_tools(self) -> None:
        """Install Python, Java, and the dependencies of precede."""
        create_environment(self.drive / "python", "win-64", f"python={WINDOWS_PYTHON}")
        create_environment(self.drive / "java", "win-64", "openjdk=17")
        shutil.rmtree(self.drive / "python/lib", ignore_errors=True)  # for Windows, this is the same name as Lib
        # Wine 8 lacks VariantToString and CopyFile2.
        (self.drive / "python/DLLs/_wmi.pyd").unlink()
        (self.site / "sitecustomize.py").write_text("import _winapi\ndel _winapi.CopyFile2\n")
        project = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["project"]
        names = {Requirement(line).name for line in project["dependencies"]} - {"pyspark"} | {"colorama"}
        markers = {"sys_platform": "win32", "platform_machine": "AMD64", "python_full_version": f"{WINDOWS_PYTHON}.0"}
        install_wheels(self.site, WINDOWS_PYTHON, ["win_amd64"], [*list_pins(markers, names), "pip", "setuptools"])

    def install_precede(self) -> None:
        """Clone the commit that is checked out, with the line ends of Windows, and install it as editable."""
        (self.site / "pyspark").symlink_to(Path(find_spec("pyspark").origin).parent)  # pure Python, and without a wheel
        subprocess.run(["git", "clone", "--quiet", "--no-checkout", ROOT, self.checkout], check=True)
        (self.checkout / ".git/info").mkdir(exist_ok=True)
        (self.checkout / ".git/info/attributes").write_text("* eol=crlf\n")  # overrules .gitattributes
        subprocess.run(["git", "reset", "--quiet", "--hard"], cwd=self.checkout, check=True)
        for file in (self.checkout / "pyproject.toml", self.checkout / ".ci/build_backend.py"):
            file.write_bytes(re.sub(rb"\b3(\.|, )15\b", rb"3\g<1>14", file.read_bytes()))  # admit WINDOWS_PYTHON
        offline = ("--no-index", "--no-deps", "--no-build-isolation")
        ended = self.run("python", "-m", "pip", "install", *offline, "-e", WINDOWS_CHECKOUT)
        assert ended.returncode == 0, ended.stdout


def install_for_arm(folder: Path) -> Path:
    """Install precede in `folder` with the wheels that Debian 12 on ARM gets. Return a script that is its Python."""
    home, site, script = folder / "python", folder / "site", folder / "arm-python"
    create_environment(home, "linux-aarch64", f"python={PYTHON}", "sysroot_linux-aarch64=2.34", "libstdcxx")
    names = ("numpy", "llvmlite", "z3-solver", "networkx", "click", "rich", "psutil", "cloudpickle", "msgpack")
    platforms = [f"manylinux_2_{minor}_aarch64" for minor in range(17, DEBIAN_12_GLIBC + 1)]
    pins = list_pins({"platform_machine": "aarch64"}, names)
    install_wheels(site, PYTHON, [*platforms, "manylinux2014_aarch64"], pins)
    shutil.copytree(ROOT / "checker/entrance", site / "precede")
    for package in ("checker", "models", "proofs", "tla"):
        shutil.copytree(ROOT / package, site / "precede" / package)
    # Bytecode is the same on all processors, and this one makes it twenty times as fast.
    compiler = [sys.executable, "-m", "compileall", "-qq", "-x", "/(tests?|site-packages|lib2to3|idlelib)/"]
    subprocess.run([*compiler, home / f"lib/python{PYTHON}", site])
    command = [QEMU, "-L", home / "aarch64-conda-linux-gnu/sysroot", "-0", script]
    command += ["-E", f"PYTHONHOME={home}", "-E", f"PYTHONPATH={site}", home / f"bin/python{PYTHON}"]
    script.write_text(f'#!/bin/sh\nexec {shlex.join(map(str, command))} "$@"\n')
    script.chmod(0o755)
    return script
