"""Runs the user's own sitecustomize, then starts the control (see ../control.py) if this process is the program.

Any version of Python may load this file. The other files of this folder need Python 3.8, and only its library.
"""

import os
import sys

LAUNCHERS = ("conda", "hatch", "pdm", "pip", "pipenv", "pipx", "poetry", "tox")


def _is_program(setting):
    """Return whether this process talks to precede, and is not a tool that only starts the program."""
    words = getattr(sys, "argv", None) or [""]
    if sys.version_info < (3, 8) or os.path.basename(words[0]) in LAUNCHERS:
        return False
    try:
        return setting in ("on", "maelstrom", str(os.fstat(0).st_ino) + " " + str(os.fstat(1).st_ino))
    except OSError:
        return False


def _start():
    folder, setting = os.path.dirname(os.path.abspath(__file__)), os.environ.get("PRECEDE_CONTROL")
    control = None
    if _is_program(setting):
        control = __import__("precede_host" if setting == "maelstrom" else "precede_streams")
    sys.path[:] = [entry for entry in sys.path if os.path.abspath(entry) != folder]
    this = sys.modules.pop("sitecustomize")
    try:
        __import__("sitecustomize")
    except ImportError as error:
        if "sitecustomize" not in str(error):
            raise
    finally:
        sys.modules.setdefault("sitecustomize", this)
        if control:
            control.install()


_start()
