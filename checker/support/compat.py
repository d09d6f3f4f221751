"""Old import paths: a module that a released version had is still found, with a warning that names its new place."""

from __future__ import annotations

import sys
import warnings
from collections.abc import Sequence
from importlib import import_module
from importlib.machinery import ModuleSpec
from types import ModuleType
from typing import Any

PACKAGE = "precede.checker."

MODULES = {
    "ablating": "analyses.step_removal",
    "ablation": "analyses.ablation",
    "assumptions": "analyses.assumptions",
    "bench": "analyses.benchmark",
    "bounded": "symbolic.bounded",
    "cli.exchanging": "cli.trace_files",
    "cli.looking": "cli.trace_pages",
    "comparison": "analyses.comparison",
    "contract": "calls.contract",
    "engine.agreeing": "engine.symmetry_check",
    "engine.answers": "engine.model_answers",
    "engine.asking": "engine.missing_calls",
    "engine.bundles": "engine.arrays",
    "engine.compacted": "engine.hash_compaction",
    "engine.completing": "engine.local_steps",
    "engine.cycles": "engine.fair_cycles",
    "engine.enabling": "engine.enabled_actions",
    "engine.entering": "engine.visited",
    "engine.expanding": "engine.successors",
    "engine.explaining": "engine.witnesses",
    "engine.helping": "engine.second_process",
    "engine.judging": "engine.property_bits",
    "engine.memory": "portable",
    "engine.moving": "engine.rows",
    "engine.naming": "engine.renaming_hashes",
    "engine.orbits": "engine.process_symmetry",
    "engine.preparing": "engine.step_batches",
    "engine.sharing": "engine.shared_blocks",
    "engine.spilling": "engine.disk_rows",
    "engine.weights": "engine.past_detail",
    "explained": "run.explanations",
    "format_parts": "formats.parts",
    "formats_of_audit": "formats.audit",
    "formats_of_exploring": "formats.exploring",
    "formats_of_proofs": "formats.proofs",
    "formats_of_seeking": "formats.seeking",
    "formats_of_study": "formats.study",
    "formats_of_tlc": "formats.tlc",
    "formats_of_verdicts": "formats.verdicts",
    "growth": "analyses.growth",
    "histories.applying": "histories.applicability",
    "histories.comparing": "histories.symmetry_check",
    "histories.confirming": "histories.confirmation",
    "histories.filing": "histories.index",
    "histories.labelled": "histories.label_coverage",
    "histories.noting": "histories.violations",
    "labels": "loading.labels",
    "local": "run.local",
    "minimal": "symbolic.minimal",
    "minimal_cuts": "symbolic.past_as_run",
    "packet_size": "calls.packet_size",
    "pipeline.audit.columns": "pipeline.audit.readers.columns",
    "pipeline.audit.compiled": "engine.compiled",
    "pipeline.audit.expressions": "pipeline.audit.readers.expressions",
    "pipeline.audit.matching": "pipeline.audit.readers.matching",
    "pipeline.audit.ndjson": "pipeline.audit.readers.ndjson",
    "pipeline.audit.own_traces": "pipeline.audit.readers.own_traces",
    "pipeline.audit.shiviz": "pipeline.audit.readers.shiviz",
    "pipeline.compiling": "engine.compiled",
    "pipeline.explore.asking": "engine.space",
    "pipeline.explore.wire": "trace.values",
    "refutations": "symbolic.refutations",
    "scenario_order": "scenario.order",
    "seeking.exhausting": "seeking.smaller_bounds",
    "seeking.mutating": "seeking.mutations",
    "seeking.preferring": "seeking.preferences",
    "seeking.reducing": "seeking.reductions",
    "seeking.remembering": "seeking.call_cache",
    "seeking.scripting": "seeking.scenario_text",
    "seeking.searching": "seeking.search",
    "seeking.walking": "seeking.walks",
    "selection": "loading.readings",
    "settings": "loading.settings",
    "side_by_side": "analyses.joint_run",
    "sizes": "analyses.sizes",
    "system": "run.system",
    "tlc.listed": "analyses.tlc_runs",
    "trace.rejudge": "run.violations",
    "trace.story": "trace.consistency",
    "user_code": "loading.user_code",
    "values": "calls.values",
    "verdicts.asking": "cli.evidence",
}
"""Old name and new name, both within `precede.checker`."""

NAMES = {
    "report": {"comparison_lines": "tlc.text", "state_set_lines": "tlc.text"},
    "tlc.mapping": {"as_it_is": "tlc.shape", "fields_of": "tlc.shape"},
}
"""For a module that has stayed: the functions that have left it, and their new modules."""


def moved_name(module: str, name: str) -> Any:
    """The function that `module` had under this name, with a warning. Raises AttributeError for any other name."""
    new = NAMES[module.removeprefix(PACKAGE)].get(name)
    if new is None:
        raise AttributeError(f"module {module!r} has no attribute {name!r}")
    warnings.warn(f"{module}.{name} has moved to {PACKAGE}{new}", DeprecationWarning, stacklevel=2)
    return getattr(import_module(PACKAGE + new), name)


class MovedModules:
    """A finder and loader for `sys.meta_path`. The old name and the new one give the same module object."""

    def find_spec(self, name: str, path: Sequence[str] | None, target: ModuleType | None = None) -> ModuleSpec | None:
        """How to load `name` if it is an old name, else None."""
        is_old = name.startswith(PACKAGE) and name.removeprefix(PACKAGE) in MODULES
        return ModuleSpec(name, self) if is_old else None  # type: ignore[arg-type]

    def create_module(self, spec: ModuleSpec) -> None:
        """Let Python make an empty module; `exec_module` replaces it."""

    def exec_module(self, module: ModuleType) -> None:
        """Warn, and put the module from the new place under the old name."""
        old = module.__name__
        new = PACKAGE + MODULES[old.removeprefix(PACKAGE)]
        warnings.warn(f"{old} has moved to {new}", DeprecationWarning, stacklevel=2)
        sys.modules[old] = import_module(new)
