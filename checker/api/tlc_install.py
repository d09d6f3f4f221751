"""Installs a current TLC: for `precede tlc --install`, for `precede demo --install-tlc`, and after an offer."""

from contextlib import suppress
from functools import partial

from precede.checker.support.errors import EnvironmentProblem
from precede.checker.support.java import Jar, select_jar
from precede.checker.support.progress import ProgressLine
from precede.checker.support.tlc_download import PATIENCE_SECONDS, download_tlc
from precede.checker.tlc.trial import require_known_answers

BRIEF_PATIENCE_SECONDS = 5
"""For a download that is only the beginning of a command, which can do without it."""


def install_tlc(progress: ProgressLine, patience: float = PATIENCE_SECONDS) -> Jar:
    """Download TLC and the CommunityModules, try them, and use them from now on. Raises EnvironmentProblem.

    `patience` is the number of seconds to wait for any answer of a server.
    """
    return download_tlc(partial(require_known_answers, show=progress.update), progress.update, patience)


def install_tlc_if_possible(progress: ProgressLine) -> None:
    """Install TLC, and log one line: which TLC is installed, or else why not, and which one stays."""
    try:
        jar = install_tlc(progress, BRIEF_PATIENCE_SECONDS)
    except EnvironmentProblem as error:
        former = "no TLC"
        with suppress(EnvironmentProblem):
            former = select_jar().version
        progress.log(f"going on with {former}, since {error}")
    else:
        progress.log(f"installed {jar.version}, and the CommunityModules")
