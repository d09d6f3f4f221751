"""The trace viewer: an HTML page that plays a run, with its states, the reasons for waits, and alternative steps.

A *viewer document* is the JSON object that the page shows for one run. Its `Pool` stores each JSON value, a
*pool entry*, once. A wait is a packet that its receiver refuses for now, and its *blocking values* cause the refusal.

Python computes the documents, and the ES modules in `app/` display them; start with `run.js` and `app.js`.
"""

from .document import build_document
from .html_builder import render_page

__all__ = ["build_document", "render_page"]
