"""Checks a named file during a patch of a function, and after it."""

from unittest.mock import patch

import precede

with patch("config.slack", lambda: 1):
    print("patched", precede.check("mine.py:Mine", sends=2).verdict)
print("restored", precede.check("mine.py:Mine", sends=2).verdict)
