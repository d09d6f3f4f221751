"""The names that the Python scripts of `precede trace export` import.

A script loads a model, applies the recorded events to a `Run`, and lets a `Monitor` evaluate properties after each
step. A script for replicas that are programs starts them in the environment of `build_environment`.
"""

from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.properties import select_properties
from precede.checker.core.result import FaultEvent, InternalEvent, JointEvent, ReceiveEvent, SendEvent
from precede.checker.core.scenario import parse_scenario
from precede.checker.core.semantics import Run
from precede.checker.core.semantics.event_text import describe
from precede.checker.core.semantics.monitor import Monitor
from precede.checker.core.semantics.system import ImpossibleStep
from precede.checker.core.trace.values import encode, format_record
from precede.checker.programs.control import build_environment

__all__ = [
    "Bounds",
    "FaultEvent",
    "ImpossibleStep",
    "InternalEvent",
    "JointEvent",
    "ModelCalls",
    "Monitor",
    "ReceiveEvent",
    "Run",
    "SendEvent",
    "build_environment",
    "describe",
    "encode",
    "format_record",
    "load_model",
    "parse_scenario",
    "select_properties",
]
