"""The names that the Python scripts of `precede trace export` import.

A test loads a model, starts a `Run`, and gives it with the recorded events to `assert_holds`. A script for replicas
that are programs starts them in the environment of `build_environment`.
"""

from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.result import FaultEvent, InternalEvent, JointEvent, ReceiveEvent, SendEvent
from precede.checker.core.scenario import parse_scenario
from precede.checker.core.semantics import Run
from precede.checker.core.trace.regression import assert_holds, locate
from precede.checker.programs.control import build_environment

__all__ = [
    "Bounds",
    "FaultEvent",
    "InternalEvent",
    "JointEvent",
    "ModelCalls",
    "ReceiveEvent",
    "Run",
    "SendEvent",
    "assert_holds",
    "build_environment",
    "load_model",
    "locate",
    "parse_scenario",
]
