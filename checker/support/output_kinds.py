"""The kinds of files that precede writes, and how each is recognised, whichever release wrote it."""

from typing import NamedTuple


class Kind(NamedTuple):
    """A kind of output. `signature` is a regular expression that matches the start of such a file.

    People edit some kinds, such as scripts. For those the signature does not show that a file is still precede's.
    """

    noun: str
    signature: bytes = b""
    is_editable: bool = False


def _document(formats: bytes) -> bytes:
    return rb'\{\s*"format":\s*"precede-(%b)"' % formats


_NO_RESULT = rb"(tla-)?trace|exploration(-level)?|study|kept-runs|steps"

RESULT = Kind("a result", _document(rb'(?!(%b)")[a-z-]+' % _NO_RESULT))
TRACE = Kind("a trace", _document(rb"(tla-)?trace"))
ASSUMPTIONS = Kind("a table of assumptions", _document(b"assumptions"))
KEPT_RUNS = Kind("a cache of results", _document(b"kept-runs"))
EXPLORATION = Kind("an exploration", _document(b"exploration"))
STUDY = Kind("a study", _document(b"study"))
AUDIT = Kind("an audit", rb'\{\s*"(?!format"|#meta"|process": ")')
"""It has no field `format`. The audit itself refuses a description of other logs or options."""
STEPS = Kind("a record of steps", _document(b"steps"))
RUN_LOG = Kind("a log of a run", rb'\{"process": "\d+", "kind": [^\n]*, "topic": "(question|answer)"\}\n')
ITF = Kind("an ITF file", rb'\{\n "#meta": \{\n  ("format": "ITF",\n  "source": "precede|"source": ")')
PAGE = Kind(
    "a page",
    rb'<!DOCTYPE html>\n<html lang="en">\n<head>\n<meta charset="utf-8">\n'
    rb"""<meta http-equiv="Content-Security-Policy" content="default-src 'none'; [^\n]*\n<meta name="viewport" """,
)
DRAWING = Kind(
    "a drawing",
    rb'<svg xmlns="http://www.w3.org/2000/svg" role="img" viewBox="[^"]*" width="[^"]*" height="[^"]*" font-family='
    rb"|\x89PNG.*tEXtSoftware\0precede|%PDF.*/Creator \(precede\)",
)
PLOT = Kind("a plot", rb"<\?xml.*<dc:title>precede</dc:title>|\x89PNG.*tEXtSoftware\0precede")
PLOTTED_VALUES = Kind("a table", rb"(panel,line,x|delay,processes,model,figure),mean,low,high,seeds")
FINDINGS = Kind("a page of findings", rb"# Findings\n\n\d+ claims of the papers|<!-- Written by `precede claims")
CONDITION = Kind("a verification condition", rb"; A verification condition of precede")
TLC_FILE = Kind("a file of TLC", rb"State 1:|strict digraph DiskGraph")
PLANTED = Kind("a list of planted violations", rb'\{"early": ')
NEW_FILE = Kind("a file", rb"(?!)")
"""For a file that only a second one beside it would show to be ours, if that one is missing."""

SOURCE = Kind("a source file", is_editable=True)
"""A script, a test, an exercise, a specification or its configuration, or the text of a diagram."""
SCENARIO = Kind("a scenario", rb"# ", is_editable=True)
CSV = Kind("a table", is_editable=True)
PARQUET = Kind("a Parquet file", rb"PAR1", is_editable=True)
