"""Marks for the tests that need more than every system has."""

import os
import sys

import pytest

needs_linux = pytest.mark.skipif(sys.platform != "linux", reason="needs Linux")
needs_posix = pytest.mark.skipif(os.name != "posix", reason="needs POSIX signals, files or a POSIX shell")
needs_fork = pytest.mark.skipif(sys.platform in ("darwin", "win32"), reason="precede does not fork on this system")
