"""Tells from the name of a TLA+ action what it does to a message: receives, drops or duplicates it.

The diagram of a counterexample must show whether a message that leaves a channel was received or lost. If the step
changes nothing else, its name is the only evidence: HandleVote receives, and DropMessage loses. The words in the
patterns are those of public specifications.
"""

import re
from enum import Enum, auto

from .tla_trace import TlaTrace

WORD_START = r"(?:(?<![A-Za-z])|(?=[A-Z][a-z]))(?i:{})"
"""Matches at the start of a word of a name in camel case or with underscores."""
LOSS_NAME = re.compile(WORD_START.format("lose|loss|lost|drop|discard|crash|restart|reboot|disconnect|partition"))
FAULT_NAME = re.compile(WORD_START.format("fail|fault|kill|reset|timeout|expire|clear|purge|omit"))
RECEIPT_NAME = re.compile(
    WORD_START.format("recv|rcv|receive(?!r)|handle|deliver|read(?!y)|consume|take|process(?-i:[A-Z_])|on(?-i:[A-Z_])")
)
REPLY_NAME = re.compile(WORD_START.format("reply|respond"))
DUPLICATION_NAME = re.compile(WORD_START.format("dup"))
GENERIC_NAME = re.compile(r"\w*Next\w{0,3}|Next\w*|(?i:next|step|action)\d*|")
"""A name that says nothing about a step, such as Next, or no name."""
ROLE_NAME = re.compile(
    r"(TM|(?i:coordinator|coord|leader|master|primary|server|client|proposer|learner|producer|consumer|sender|receiver"
    r"|broker|controller|manager))(?=[A-Z_])"
)


class Effect(Enum):
    """What a name says about an action."""

    RECEIPT = auto()
    LOSS = auto()
    FAULT = auto()
    """Such as Timeout or Reset, which may drop a message, but may also be the receiver's reaction to it."""
    DUPLICATION = auto()
    OTHER = auto()
    UNKNOWN = auto()
    """The step has no name of its own, as when TLC calls it Next."""


def list_effects(trace: TlaTrace, step: int) -> set[Effect]:
    """Return the effect of each action that can have taken a step, counted from 1."""
    details = trace.details.get(step)
    return set(map(find_effect, details.actions if details and details.actions else [(name_action(trace, step),)]))


def is_response(trace: TlaTrace, step: int) -> bool:
    """Return whether a step's name says that it acts on a message."""
    return list_effects(trace, step) == {Effect.RECEIPT} or bool(REPLY_NAME.search(name_action(trace, step)))


def find_role(trace: TlaTrace, step: int) -> str:
    """Return the role with which the name of a step's action begins, such as TM in TMCommit; or ""."""
    role = ROLE_NAME.match(name_action(trace, step))
    return role[1] if role else ""


def name_action(trace: TlaTrace, step: int) -> str:
    """Return the name of a step's action, without its arguments."""
    return trace.actions[step - 1].name.partition("(")[0]


def find_effect(names: tuple[str, ...]) -> Effect:
    """`names` are the definitions from the outermost to the action itself. DropStale inside Receive is a receipt."""
    if any(RECEIPT_NAME.match(name) for name in names):
        return Effect.RECEIPT
    for name in reversed(names):
        if DUPLICATION_NAME.search(name):
            return Effect.DUPLICATION
        if LOSS_NAME.search(name):
            return Effect.LOSS
        if RECEIPT_NAME.search(name):
            return Effect.RECEIPT
        if FAULT_NAME.search(name):
            return Effect.FAULT
    return Effect.UNKNOWN if all(GENERIC_NAME.fullmatch(name) for name in names) else Effect.OTHER
