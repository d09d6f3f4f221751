"""Formats the commands and options that precede prints for the user to paste into a shell.

That is a POSIX shell, or on Windows either of cmd.exe and PowerShell.
"""

import re
import shlex
import sys

PASTED_TEXT = re.compile(r"""`precede [^`]*`|(?<![\w-])--[a-z][a-z-]* (?:(?:'[^']*'|"[^"]*")+|[^ -])""")
"""What a line break would spoil in prose: a command in backticks, or an option with its value."""


def format_command(*words: object) -> str:
    """Return a command, or a part of one, with each word quoted if a shell would change it: `--groups '1,2;2,3'`."""
    quote = _quote_for_windows if sys.platform == "win32" else shlex.quote
    return " ".join(quote(str(word)) for word in words)


def _quote_for_windows(word: str) -> str:
    """Use double quotes, which both shells know. No quoting keeps both from expanding `%name%` and `$name`."""
    if re.fullmatch(r"[\w+=:./\\-]+", word):
        return word
    # Backslashes are escapes only before a quote, and so also at the end of the word.
    escaped = re.sub(r'(\\+)(?="|\Z)', r"\1\1", word).replace('"', '""')
    return f'"{escaped}"'


def format_redirection(command: str, file: object) -> str:
    """Return the line that runs `command` with a file as its standard input."""
    if sys.platform == "win32":  # PowerShell has no <
        return f"{format_command('type', file)} | {command}"
    return f"{command} < {format_command(file)}"


def can_continue_lines() -> bool:
    """Return whether a command may go on after a backslash. The two shells of Windows have no such sign in common."""
    return sys.platform != "win32"
