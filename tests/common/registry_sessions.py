"""Sessions that read the evidence of the registry as the command line does."""

from functools import partial

from precede.checker.cli.evidence import build_task
from precede.checker.verdicts import Session

session_of = partial(Session, task_of=build_task)
