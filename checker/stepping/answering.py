"""Request handlers of the interactive stepper: replay the user's choices, and return the run as JSON or as a file.

Each request carries a path, the list of all choices so far. A choice is the zero-based index of an enabled step.
"""

from __future__ import annotations

from typing import Any

from ..bounds import Bounds
from ..calls import ModelCalls
from ..errors import UsageError
from ..page import build_document, render_page
from ..scenario import Scenario
from ..seeking.scenario_text import format_scenario
from ..trace.file import serialize_trace
from .following import MAX_PATH_LENGTH, ReplayedPath, replay_path

MAIN = "stepping.js"


class Stepper:
    """The request handlers for one model and its bounds. Stateless: each request carries its whole path."""

    def __init__(self, calls: ModelCalls, bounds: Bounds, scenario: Scenario | None = None) -> None:
        """If `scenario` is given, all runs follow it."""
        self.calls = calls
        self.bounds = bounds
        self.scenario = scenario

    def page(self) -> str:
        """Return the HTML page that shows the initial state."""
        return render_page([self.state([])], f"step: {self.calls.loaded.name}", MAIN, "'self'")

    def state(self, path: list[int]) -> dict[str, Any]:
        """Return the run of a path as a JSON object, with the steps enabled in each state."""
        followed = self._replay(path)
        return {
            "path": path,
            "choices": followed.choices,
            "run": build_document(followed.trace, f"{self.calls.loaded.name}, by hand", self.calls.loaded, ahead=0)
            | {"byHand": True},
        }

    def trace(self, path: list[int]) -> str:
        """Return the run of a path as the contents of a trace file."""
        return serialize_trace(self._replay(path).trace)

    def scenario_text(self, path: list[int]) -> str:
        """Return the run of a path as a scenario. Raises ConfigurationError if that is impossible."""
        return format_scenario(self._replay(path).trace)

    def _replay(self, path: list[int]) -> ReplayedPath:
        return replay_path(self.calls, self.bounds, self.scenario, path)


def parse_path(body: object) -> list[int]:
    """Return the path in a request's JSON body. Raises UsageError if it has no valid path."""
    path = body.get("path") if isinstance(body, dict) else None
    if not isinstance(path, list) or len(path) > MAX_PATH_LENGTH or not all(type(place) is int for place in path):
        raise UsageError(f"a request brings a path: a list of at most {MAX_PATH_LENGTH} whole numbers")
    return path
