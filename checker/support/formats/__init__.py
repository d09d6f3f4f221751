"""Every JSON format that precede writes: its name, its version, and the type and a description of each field.

Each document is one JSON object that starts with `format` and `version`. A field is named by its path: `steps[].label`
is the field `label` of every entry of the list `steps`, and `properties.*.note` the field `note` of every value in
`properties`. `Format.json_schema` turns these declarations into a JSON Schema.

A field is declared as `"path": (type, "description")`, and one that may be absent is `NotRequired[...]`. Adding a field
keeps the version, and its type is then `Added[...]`. Removing a field, or changing its meaning, raises the version.
Traces of older versions can still be read.
"""

__lazy_modules__ = [
    "precede.checker.support.formats.analyses",
    "precede.checker.support.formats.audit",
    "precede.checker.support.formats.proofs",
    "precede.checker.support.formats.results",
    "precede.checker.support.formats.runtime",
    "precede.checker.support.formats.spark_exploration",
    "precede.checker.support.formats.study",
    "precede.checker.support.formats.tlc",
    "precede.checker.support.formats.traces",
    "precede.checker.support.formats.verdicts",
]

import sys

from .analyses import ABLATION, ASSUMPTIONS, AUDIT_BENCH, BENCH, COMPARE, GROWTH, LIBRARY_BENCH, SILENCE, SIZES
from .audit import AUDIT, FOLLOWED_AUDIT, SEQUENCE_AUDIT
from .common import Format
from .proofs import BOUNDED, MINIMAL, MINIMAL_HEADER, PROOFS, SIZED_THEOREM, THEOREM
from .results import DEMO, LIST, RESULT, SEEK, SHRUNK
from .runtime import LIVE_RUN, RUNTIME_BENCH
from .spark_exploration import EXPLORATION, LEVEL, QUERY
from .study import SIMULATION, STUDY, STUDY_CLAIMS, STUDY_COMPARISON, THROUGHPUT
from .tlc import RUNS, TLA_TRACE, TLC, TLC_SPEC, VALIDATION, WRITTEN_SPEC
from .traces import REPLAY, TRACE
from .verdicts import VERDICTS


def list_formats() -> dict[str, Format]:
    """Return all formats by their names, such as "precede-result", in alphabetical order."""
    values = [getattr(sys.modules[__name__], name) for name in [*globals()]]  # unlike `globals`, this imports them
    by_name = {value.name: value for value in values if isinstance(value, Format)}
    return dict(sorted(by_name.items()))
