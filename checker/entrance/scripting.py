"""The names that the Python scripts of `precede trace export` import.

A test loads a model, starts a `Run`, and gives it with the recorded events to `assert_holds`. That of an excerpt
gives its `Plan` to `assert_plan_holds`. A script for replicas that are programs starts them in the environment of
`build_environment`.
"""

from precede.checker.core.bounds import Bounds, LongBounds
from precede.checker.core.loading import load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.result import FaultEvent, InternalEvent, JointEvent, ReceiveEvent, SendEvent
from precede.checker.core.scenario import parse_scenario
from precede.checker.core.semantics import Run
from precede.checker.core.trace.plan import Fault, Hold, Phase, Plan, Send
from precede.checker.core.trace.regression import assert_holds, locate
from precede.checker.programs.control import build_environment
from precede.checker.search.beyond.replay import assert_plan_holds

__all__ = [
    "Bounds",
    "Fault",
    "FaultEvent",
    "Hold",
    "InternalEvent",
    "JointEvent",
    "LongBounds",
    "ModelCalls",
    "Phase",
    "Plan",
    "ReceiveEvent",
    "Run",
    "Send",
    "SendEvent",
    "assert_holds",
    "assert_plan_holds",
    "build_environment",
    "load_model",
    "locate",
    "parse_scenario",
]
