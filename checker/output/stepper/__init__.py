"""The interactive stepper of `precede step`: the user runs a model in the browser by choosing each step.

`handlers` turns a list of choices into a run, and `server` serves it over local HTTP.
"""

from .handlers import Stepper
from .server import serve

__all__ = ["Stepper", "serve"]
