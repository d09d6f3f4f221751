"""Turn logs of OpenTelemetry's spans into events on Spark, with the steps of `distributed.spans`."""

from __future__ import annotations

from collections.abc import Sequence

from ..distributed.datasets import Dataset
from ..distributed.spans.interpretation import interpret_parsed
from ..distributed.spans.parsing import SpanParser
from ..readers.detection import SPANS
from ..readers.sources import Log
from .reading import Context, parse_blocks


def interpret_spans(context: Context, logs: Sequence[Log]) -> tuple[Dataset, list[Log]]:
    """Parse those logs that hold spans, and return the results of `interpret_parsed`.

    Raises EnvironmentProblem or UsageError.
    """
    parsed = parse_blocks(context, [log for log in logs if log.format == SPANS], SpanParser(context.options.fields))
    return interpret_parsed(parsed, logs, context.options, context.progress)
