"""Offers the user of a terminal to install what a command lacks: Java, or the CommunityModules of TLA+."""

from __future__ import annotations

import os
import sys
import threading
from collections.abc import Callable
from typing import NoReturn

from precede.checker.support.errors import Interrupted
from precede.checker.support.hooks import java_installers
from precede.checker.support.progress import ProgressLine, wrap_for_terminal
from precede.checker.support.signals import on_interrupt, suspend_deadlines


def offer_java(problem: str) -> bool:
    """Ask, once in a command, and return whether Java was installed. Raises EnvironmentProblem if that fails."""
    if not _can_ask():
        return False
    from precede.checker.support.java_install import describe_installation, install_java

    java_installers.remove(offer_java)
    return _offer(problem, describe_installation(), install_java)


def offer_tlc(problem: str) -> bool:
    """Like `offer_java`, for the downloads of `precede tlc --install`."""
    from precede.checker.support.tlc_download import install_tlc

    what = "a current TLC and the CommunityModules from github.com/tlaplus, and use them from now on"
    return _can_ask() and _offer(problem, what, lambda progress: install_tlc(progress.update))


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
