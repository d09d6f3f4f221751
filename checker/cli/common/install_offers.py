"""Offers the user of a terminal to install what a command lacks: Java, or a current TLC with its modules."""

__lazy_modules__ = ["precede.checker.support.java"]

import os
import sys
import threading
from collections.abc import Callable
from pathlib import Path
from typing import NoReturn

from precede.checker.support.errors import Interrupted
from precede.checker.support.hooks import java_installers
from precede.checker.support.java import INSTALL_COMMAND, find_download_folder, select_jar
from precede.checker.support.progress import ProgressLine, wrap_for_terminal
from precede.checker.support.signals import on_interrupt, suspend_deadlines

TLC_DOWNLOAD = "a current TLC and the CommunityModules from github.com/tlaplus, and use them from now on"
OFFERED_FILE = "offered"
"""In the folder of the downloads. It says that the user has been asked."""


def offer_java(problem: str) -> bool:
    """Ask, once in a command, and return whether Java was installed. Raises EnvironmentProblem if that fails."""
    if not _can_ask():
        return False
    from precede.checker.support.java_install import describe_installation, install_java

    java_installers.remove(offer_java)
    return _offer(problem, describe_installation(), install_java)


def offer_tlc(problem: str) -> bool:
    """Like `offer_java`, for the downloads of `precede tlc --install`."""
    if not _can_ask():
        return False
    from precede.checker.api.tlc_install import install_tlc

    return _offer(problem, TLC_DOWNLOAD, install_tlc)


def offer_tlc_once(given: str | Path | None) -> bool:
    """Offer to replace an outdated TLC that the user has not chosen. Return whether this was the one time to ask.

    `given` is the value of --jar. If the installation fails, the command goes on with the outdated TLC.
    """
    if not _can_ask() or (jar := select_jar(given)).is_chosen or jar.is_current or not _record_offer():
        return False
    from precede.checker.api.tlc_install import install_tlc_if_possible

    problem = (
        f"{jar.version}, gets some specifications wrong, and precede can make up only for the known ones. This "
        f"question comes once; `{INSTALL_COMMAND}` works at any time"
    )
    _offer(problem, TLC_DOWNLOAD, install_tlc_if_possible)
    return True


def _record_offer() -> bool:
    """Return False if the user has been asked before, or if that could not be remembered."""
    if (folder := find_download_folder()) is None:
        return False
    try:
        folder.mkdir(parents=True, exist_ok=True)
        (folder / OFFERED_FILE).touch(exist_ok=False)
    except OSError:
        return False
    return True


def _offer(problem: str, what: str, install: Callable[[ProgressLine], object]) -> bool:
    with on_interrupt(_raise_interrupted), suspend_deadlines(), ProgressLine() as progress:
        progress.log(problem)
        question = wrap_for_terminal(f"Install {what}? [y/N]", sys.stderr)
        print(question, end=" ", file=sys.stderr, flush=True)
        if sys.stdin.readline().strip().lower() not in ("y", "yes"):
            return False
        install(progress)
    return True


def _can_ask() -> bool:
    """Return whether somebody can answer. A job in the background would be suspended if it read from the terminal."""
    has_terminal = all(stream is not None and stream.isatty() for stream in (sys.stdin, sys.stderr))
    if not has_terminal or threading.current_thread() is not threading.main_thread():
        return False
    try:
        return sys.platform == "win32" or os.tcgetpgrp(sys.stdin.fileno()) == os.getpgrp()
    except OSError:  # this terminal does not control the process
        return True


def _raise_interrupted(frame: object) -> NoReturn:
    raise Interrupted
