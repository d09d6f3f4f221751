"""Names a notebook's cell as its user knows it. Python knows it by a made-up file such as 914900524.py."""

import sys


def name_source(file: str) -> str:
    """Return a name such as "Cell In[2]" for the file of a cell, and any other file unchanged."""
    try:
        words = sys.modules["IPython"].get_ipython().compile.format_code_name(file)
    except KeyError, AttributeError:  # no IPython is running, or an old one
        return file
    return " ".join(words) if words else file
