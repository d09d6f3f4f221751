"""Model-checks an external program in any language, by exchanging lines of JSON (docs/guides/programs.md).

`model` adapts a program to the interface in `core.external`, and `search/` checks it. The modules share these terms:

- An *input* is one line to the program: `init`, a message to send, a packet to receive, or the timer. The program
  answers each with one *reply*: the packets that it transmits, the messages that it delivers, and its timer.
- A program's memory cannot be copied, so a state (`Node`) is the sequence of inputs that a process has had.
- A *program instance* is one running child process. `init` resets it, so it can serve many sequences.
- A *stamp* ends an input, with the virtual time, and for `init` a seed. In a *clock jump* that time leaps ahead, to
  reach code behind a timeout.
- `control` defines the remarks by which the code in `injected/` says what it sees.
"""

from precede.checker.core.external import Body, Exchange, ProgramError, Recording
from .model import Program
from .nodes import Node
from .recording import RecordedProgram

__all__ = ["Body", "Exchange", "Node", "Program", "ProgramError", "RecordedProgram", "Recording"]
