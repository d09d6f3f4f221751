"""The version of precede, which every result, trace and output folder records."""

import time

VERSION = "0.17.0"
"""Raised whenever the meaning or content of a result changes, so that old results can be recognised."""

TOOL = f"precede {VERSION}"

IMPORT_TIME = time.time()
"""When this process imported precede. A source file that has changed since may differ from the code that runs."""
