"""The trace viewer: an HTML page that plays a run, with its states, the reasons for waits, and alternative steps."""

from .building import page
from .document import document_of

__all__ = ["document_of", "page"]
