"""The trace viewer: an HTML page that plays a run, with its states, the reasons for waits, and alternative steps."""

from .building import render_page
from .document import build_document

__all__ = ["build_document", "render_page"]
