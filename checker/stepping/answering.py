"""Request handlers of the interactive stepper: replay the user's choices, and return the run as JSON or as a file.

Each request carries a path, the list of all choices so far. A choice is the zero-based index of an enabled step.
"""

from __future__ import annotations

from typing import Any

from ..bounds import Bounds
from ..calls import ModelCalls
from ..errors import UsageError
from ..page import document_of, page
from ..scenario import Scenario
from ..seeking.scenario_text import scenario_of
from ..trace.file import as_text
from .following import LONGEST, Followed, follow

MAIN = "stepping.js"


class Stepping:
    """The request handlers for one model and its bounds. Stateless: each request carries its whole path."""

    def __init__(self, calls: ModelCalls, bounds: Bounds, scenario: Scenario | None = None) -> None:
        """If `scenario` is given, all runs follow it."""
        self.calls = calls
        self.bounds = bounds
        self.scenario = scenario

    def page(self) -> str:
        """Return the HTML page that shows the initial state."""
        return page([self.state([])], f"step: {self.calls.loaded.name}", MAIN, "'self'")

    def state(self, path: list[int]) -> dict[str, Any]:
        """Return the run of a path as a JSON object, with the steps enabled in each state."""
        followed = self._follow(path)
        return {
            "path": path,
            "choices": followed.choices,
            "run": document_of(followed.trace, f"{self.calls.loaded.name}, by hand", self.calls.loaded, ahead=0)
            | {"byHand": True},
        }

    def trace(self, path: list[int]) -> str:
        """Return the run of a path as the contents of a trace file."""
        return as_text(self._follow(path).trace)

    def scenario_text(self, path: list[int]) -> str:
        """Return the run of a path as a scenario. Raises ConfigurationError if that is impossible."""
        return scenario_of(self._follow(path).trace)

    def _follow(self, path: list[int]) -> Followed:
        return follow(self.calls, self.bounds, self.scenario, path)


def path_of(found: object) -> list[int]:
    """Return the path in a request's JSON body. Raises UsageError if it has no valid path."""
    path = found.get("path") if isinstance(found, dict) else None
    if not isinstance(path, list) or len(path) > LONGEST or not all(type(place) is int for place in path):
        raise UsageError(f"a request brings a path: a list of at most {LONGEST} whole numbers")
    return path
