"""A compatibility alias: programs that precede 0.1 exported import the run monitor from this module."""

from precede.checker.core.semantics.monitor import Monitor

__all__ = ["Monitor"]
