"""Export traces to the formats of other tools, and import their counterexamples.

Exporters: `itf` (the Informal Trace Format of Apalache and Quint), `shiviz`, `mermaid`, `dot`, `python` (a replay
script) and `tla` (a module for TLC). Importers: `from_itf`, `from_tlc` (TLC's text output) and `from_dump` (TLC's
JSON); `from_spec` turns the states of our TLA+ specifications into a run of the model.
"""

from .formats import FORMATS, export

__all__ = ["FORMATS", "export"]
