"""The tree of a replica's histories. A `History` is one input with its reply; its parent has the inputs before it."""

import json

from precede.checker.programs.protocol import INPUT_MILLISECONDS, START_TIME, add_stamp, read_time, remove_stamp
from .protocol import Reply

UNANSWERED = Reply(b"")


class History:
    """The inputs of replica `me`: those of `parent`, then `line`. `reply` answers that line, or is `UNANSWERED`.

    `has_refused` says that the replica has refused one of these inputs, so that nobody knows which updates it has.
    """

    __slots__ = ("children", "has_refused", "line", "me", "parent", "reply")

    def __init__(self, me: int, parent: History | None, line: bytes) -> None:
        self.me, self.parent, self.line, self.reply = me, parent, line, UNANSWERED
        self.children: dict[bytes, History] | None = None
        self.has_refused = False

    def after(self, line: bytes, jump: int = 0) -> History:
        """Return this history with one more input; always the same object for the same input.

        The clock jumps by `jump` milliseconds before that input.
        """
        if jump:
            line = add_stamp(line, self.read_clock() + INPUT_MILLISECONDS + jump, is_jump=True)
        if self.children is None:
            self.children = {}
        child = self.children.get(line)
        if child is None:
            child = self.children[line] = History(self.me, self, line)
        return child

    def read_clock(self) -> int:
        """Return the time of the last input, in milliseconds."""
        time = START_TIME
        for history in self.prefixes()[1:]:
            time = advance_clock(time, history.line)
        return time

    def prefixes(self) -> list[History]:
        """Return the histories from `init` to this one."""
        path = [self]
        while (parent := path[-1].parent) is not None:
            path.append(parent)
        return path[::-1]

    def describe(self) -> str:
        """List the inputs, for an error message."""
        inputs = [json.loads(history.line) for history in self.prefixes()]
        words = [f"receive from {one['from']}" if "from" in one else one.get("name", one["type"]) for one in inputs]
        return f"{', '.join(words)} at replica {self.me}"


def advance_clock(time: int, line: bytes) -> int:
    """Return the time of the input `line`, in milliseconds, if the input before it came at `time`."""
    _, is_jump = remove_stamp(line)
    return read_time(line) if is_jump else time + INPUT_MILLISECONDS
