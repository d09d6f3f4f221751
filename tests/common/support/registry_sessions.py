"""A factory of sessions that decide the registry's claims and parse their evidence as the command line does."""

from functools import partial

from precede.checker.cli.evidence import build_task
from precede.checker.papers import Session

session_of = partial(Session, task_of=build_task)
