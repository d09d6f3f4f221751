"""Chooses the Java for a job: the first of JAVA_HOME, the PATH and precede's cache that starts and suits it."""

import locale
import os
import re
import shutil
import sys
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from tempfile import TemporaryFile
from threading import Lock

from .errors import EnvironmentProblem
from .hooks import java_installers
from .portable import find_cache_folder, refuse_in_browser
from .subprocesses import TimeoutExpired, run_process

INSTALL_COMMAND = "precede demo --install-java"
INSTALLED_VERSION = 21
HOME_VARIABLE = "JAVA_HOME"
START_SECONDS = 30
_locale_lock = Lock()


@dataclass(frozen=True)
class JavaNeed:
    """The major versions of Java on which a `job`, such as "TLC", runs."""

    job: str
    oldest: int
    newest: int | None = None
    newest_supported: int | None = None
    """A later version may work, but is taken only if there is no other."""

    def allows(self, version: int) -> bool:
        """Return whether the job runs on this major version."""
        return self.oldest <= version <= (self.newest or version)

    def __str__(self) -> str:
        return f"{self.job} needs Java {self.oldest} {f'to {self.newest}' if self.newest else 'or newer'}"


@dataclass(frozen=True)
class Java:
    """A `command` that was found in `origin`, such as "JAVA_HOME". `version` is the major one, if it tells any."""

    command: str
    origin: str
    starts: bool
    version: int | None = None

    def suits(self, need: JavaNeed) -> bool:
        """Return whether to use it. A wrapper script that hides the version may well work, so it is tried."""
        return self.starts and (self.version is None or need.allows(self.version))

    def is_supported(self, need: JavaNeed) -> bool:
        """Return whether it suits, and is not known to be newer than the job's makers support."""
        is_too_new = self.version and need.newest_supported and self.version > need.newest_supported
        return self.suits(need) and not is_too_new

    def __str__(self) -> str:
        return f"{self.command} ({self.origin}) {f'is Java {self.version}' if self.starts else 'does not start'}"


def select_java(need: JavaNeed) -> Java:
    """Return the first Java that suits. Without one, a terminal's user may install it. Raises EnvironmentProblem."""
    refuse_in_browser("Java")
    rejected = []
    for java in list_javas():
        if java.is_supported(need):
            return java
        rejected.append(java)
    if unsupported := next((java for java in rejected if java.suits(need)), None):
        return unsupported
    found = f"no suitable Java was found: {', '.join(map(str, rejected))}" if rejected else "no Java was found"
    problem = f"{found}; {need}"
    if not need.allows(INSTALLED_VERSION):
        raise EnvironmentProblem(f"{problem}: set {HOME_VARIABLE} to one")
    if java_installers and java_installers[-1](problem):
        return select_java(need)
    raise EnvironmentProblem(f"{problem}: `{INSTALL_COMMAND}` installs one")


def has_suitable_java(need: JavaNeed) -> bool:
    """Return whether `select_java` would find a supported one without installing it."""
    return any(java.is_supported(need) for java in list_javas())


def choose_locale() -> dict[str, str]:
    """Return the environment variables that Java needs to open a path with letters beyond ASCII.

    Java takes the encoding of paths from the locale. That is ASCII in the locale C, and if any part of the user's
    locale is not installed.
    """
    if sys.platform != "linux":
        return {}
    with _locale_lock, suppress(locale.Error):
        previous = locale.setlocale(locale.LC_ALL)
        locale.setlocale(locale.LC_ALL, "")  # as Java does
        characters = locale.setlocale(locale.LC_CTYPE)
        locale.setlocale(locale.LC_ALL, previous)
        if characters not in ("C", "POSIX"):
            return {}
    return {"LC_ALL": "C.UTF-8"}


def list_javas() -> Iterator[Java]:
    """Yield each Java once, in the order of preference."""
    seen = set()
    for command, origin in _list_commands():
        if (file := os.path.realpath(command)) not in seen:
            seen.add(file)
            yield _inspect_java(command, origin)
    if (folder := find_install_folder()) and (installed := find_installed_java(folder)):
        yield installed


def find_install_folder() -> Path | None:
    """Return the folder of the Java that precede installs; None for a user without a home."""
    folder = find_cache_folder("java")
    return folder and folder / str(INSTALLED_VERSION)


def find_installed_java(folder: Path) -> Java | None:
    """Return the Java in a folder of conda's layout; None if it has none that starts."""
    command = _find_command(folder / ("Library/lib/jvm/bin" if os.name == "nt" else "lib/jvm/bin"))
    java = _inspect_java(command, "precede's cache") if command else None
    return java if java and java.starts else None


def _list_commands() -> Iterator[tuple[str, str]]:
    if home := os.environ.get(HOME_VARIABLE):
        yield _find_command(Path(home, "bin")) or os.path.join(home, "bin", "java"), HOME_VARIABLE
    for folder in filter(None, os.get_exec_path()):
        if command := _find_command(Path(folder)):
            yield command, "PATH"


def _find_command(folder: Path) -> str | None:
    command = shutil.which("java", path=str(folder))
    return command and os.path.abspath(command)  # TLC runs in another folder


def _inspect_java(command: str, origin: str) -> Java:
    # For -fullversion the launcher loads the virtual machine without starting it. Only -version is standard, though.
    for option in ("-fullversion", "-version"):
        # A pipe would stay open as long as any service that Java or its wrapper has started.
        with TemporaryFile() as output, suppress(OSError, TimeoutExpired):
            ended = run_process([command, option], START_SECONDS, stdout=output, stderr=output)
            if ended.returncode == 0:
                output.seek(0)
                version = re.search(rb'version "(?:1\.)?(\d+)', output.read())  # Java 8 says "1.8.0"
                return Java(command, origin, True, int(version[1]) if version else None)
    return Java(command, origin, starts=False)
