"""Copies of the example node programs, unchanged or with planted bugs, for tests of checking external programs."""

import shlex
import sys
from pathlib import Path

EXAMPLES = Path(__file__).parents[2] / "checker" / "programs" / "examples"
PYTHON = f"{shlex.quote(sys.executable)} -S"
PRINT = "    print(json.dumps(answer), flush=True)"
BUGS = {
    "drained once": ("while body :=", "if body :="),
    "own message not counted": ("clock[me] += 1", "pass"),
    "clock overwritten": ('clock[body["sender"]] += 1', 'clock = body["clock"]'),
    "early packet dropped": ('waiting.append(event["body"])', 'waiting = [event["body"]]'),
    "other senders ignored": ("t <= clock[k]", "True"),
}


def copy_example(example: str, *changes: tuple[str, str]) -> None:
    """Write an example into the current folder, with each (old, new) of `changes` replaced."""
    text = (EXAMPLES / example).read_text()
    for old, new in changes:
        assert old in text, old
        text = text.replace(old, new)
    Path(example).write_text(text)


def node(*changes: tuple[str, str], example: str = "node.py") -> str:
    """Write a modified Python example and return the command that runs it."""
    copy_example(example, *changes)
    return f"{PYTHON} {example}" + (" --state" if example == "node.py" else "")


def on_receive(statement: str) -> tuple[str, str]:
    """Return the edit that runs a statement just before the node replies to a receive."""
    return PRINT, f"    if event['type'] == 'receive': import os, time; {statement}\n{PRINT}"
