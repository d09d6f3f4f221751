"""The version of precede, which every result, trace and output folder records."""

VERSION = "0.8.0"
"""Raised whenever the meaning or content of a result changes, so that old results can be recognised."""

TOOL = f"precede {VERSION}"
