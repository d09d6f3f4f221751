"""The Python of the programs whose state a test lets precede read."""

import os
import sys

import pytest

PYTHON = os.environ.get("PRECEDE_TEST_PYTHON", sys.executable)
"""The interpreter of the programs. The reading depends on its version, so try each one that is supported."""
needs_reading = pytest.mark.skipif(sys.executable == PYTHON, reason="the memory of this Python cannot be read")
