"""The trace viewer: an HTML page that plays a run, with its states, the reasons for waits, and alternative steps."""

from .document import build_document
from .html_builder import render_page

__all__ = ["build_document", "render_page"]
