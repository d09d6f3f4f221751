"""Model-checks an external program in any language, by exchanging lines of JSON (docs/guides/programs.md)."""

from .failures import ProgramError
from .model import Program
from .nodes import Body, Node
from .recording import Exchange, RecordedProgram, Recording

__all__ = ["Body", "Exchange", "Node", "Program", "ProgramError", "RecordedProgram", "Recording"]
