"""Installs conda-forge's OpenJDK into precede's cache, for `precede demo --install-java`.

One process at a time fills a temporary folder, and one rename makes the Java visible, once it has started there. The
download is a child process, `java_download`: the threads of its library could be neither stopped nor forked.
"""

import os
import re
import shutil
import sys
import time
from pathlib import Path

from .errors import EnvironmentProblem
from .java_choice import INSTALLED_VERSION, find_install_folder, find_installed_java
from .portable import lock_file, refuse_in_browser
from .progress import ProgressLine
from .subprocesses import PIPE, ManagedProcess

CHANNEL_VARIABLE = "PRECEDE_CONDA_CHANNEL"
LOCK_POLL_SECONDS = 0.2
OWNER_FILE = "installed-by-precede"
"""Only a folder with this file is ever replaced, since PRECEDE_CACHE_DIR may name a folder with the user's own Java."""


def describe_installation() -> str:
    """Return what `install_java` downloads, and where it goes. Raises EnvironmentProblem without a cache folder."""
    source = CHANNEL_VARIABLE if os.environ.get(CHANNEL_VARIABLE) else "conda-forge"
    return f"OpenJDK {INSTALLED_VERSION} from {source} (about 250 MB, 560 MB on disk) into {_require_folder().parent}"


def install_java(progress: ProgressLine) -> None:
    """Install Java, unless another process does so first. Raises EnvironmentProblem."""
    refuse_in_browser("Java")
    folder = _require_folder()
    try:
        folder.parent.mkdir(parents=True, exist_ok=True)
        with folder.with_name("lock").open("ab") as lock:
            _wait_for_lock(lock.fileno(), progress)
            if not find_installed_java(folder):
                _replace_folder(folder, lock.fileno(), progress)
    except OSError as error:
        cause = f"cannot write to {folder.parent}: {error.strerror}"
        raise EnvironmentProblem(f"Java was not installed: {cause}; PRECEDE_CACHE_DIR names another folder") from None
    progress.log(f"Java {INSTALLED_VERSION} is installed")


def _require_folder() -> Path:
    if folder := find_install_folder():
        return folder
    raise EnvironmentProblem("there is no home folder for Java: set PRECEDE_CACHE_DIR to a writable folder")


def _wait_for_lock(descriptor: int, progress: ProgressLine) -> None:
    while True:
        try:
            return lock_file(descriptor)
        except BlockingIOError:
            progress.update("waiting for another installation of Java")
            time.sleep(LOCK_POLL_SECONDS)


def _replace_folder(folder: Path, lock: int, progress: ProgressLine) -> None:
    if os.path.lexists(folder) and not (folder / OWNER_FILE).is_file():
        raise EnvironmentProblem(
            f"Java was not installed: {folder} exists, and precede did not install it; move it, or set "
            "PRECEDE_CACHE_DIR to another folder"
        )
    partial = folder.with_name("precede-partial")
    shutil.rmtree(partial, ignore_errors=True)  # that of an installation that was killed
    partial.mkdir()
    try:
        _download(partial, folder, lock, progress)
        if not find_installed_java(partial / folder.name):
            raise EnvironmentProblem("Java was not installed: the downloaded one does not start on this system")
        (partial / folder.name / OWNER_FILE).touch()
        if folder.exists():
            folder.rename(partial / "damaged")
        (partial / folder.name).rename(folder)
    finally:
        shutil.rmtree(partial, ignore_errors=True)


def _download(partial: Path, folder: Path, lock: int, progress: ProgressLine) -> None:
    # With -P, a file in the user's folder cannot take the place of a module.
    command = [sys.executable, "-P", "-X", "utf8", "-m", f"{__spec__.parent}.java_download", str(partial), str(folder)]
    error_file = partial / "errors"
    # The child inherits the lock, since it may write for a moment longer if this process is killed.
    inherited = () if sys.platform == "win32" else (lock,)
    with (
        error_file.open("wb") as errors,
        ManagedProcess(command, stdout=PIPE, stderr=errors, text=True, pass_fds=inherited) as child,
    ):
        for line in child.stdout or ():
            progress.update(line.strip())
        code = child.wait()
    if code:
        lines = error_file.read_text("utf-8", "replace").strip().splitlines() or [f"exit status {code}"]
        cause = re.sub(r"(?<=//)[^/\s]*@", "", lines[-1])  # a mirror's address may have a password
        raise EnvironmentProblem(f"Java was not installed: {cause}")
