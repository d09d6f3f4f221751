"""A whole trace as text, for assertions on its heading and its steps."""

from precede.checker.core.trace.text import heading_lines, run_lines


def format_trace(trace, differences=False, process=None):
    return "\n".join([*heading_lines(trace), "", *run_lines(trace, differences, process)])
