"""Decides which of the caller's modules a job takes as they are, and notes what it has assumed about those."""

from __future__ import annotations

from collections.abc import Collection, Iterable
from types import ModuleType

from .dependencies import list_closure, list_dependencies
from .edits import accept_patched, examine_source
from .findings import Doubt, Finding
from .inputs import Inputs
from .namespaces import get_home_name
from .notes import add_note, warn


class Examination:
    """The findings on some modules of the caller, among which are all that they import."""

    def __init__(self, modules: Iterable[ModuleType], pinned: Collection[ModuleType] = ()) -> None:
        """The caller has passed objects of the `pinned` modules, so a copy of one would split a class in two."""
        self._pinned = pinned
        self.findings = {module: self._examine_source(module) for module in modules}
        self._inputs: dict[ModuleType, Inputs] = {}
        self._importers: dict[ModuleType, list[ModuleType]] = {}
        for module, findings in self.findings.items():
            if get_home_name(module) == "__main__":  # it is still running
                continue
            for dependency in list_dependencies(module):
                self._importers.setdefault(dependency, []).append(module)
            if all(finding.doubt is not Doubt.EDITED for finding in findings):
                self._inputs[module] = Inputs(module)
                findings += self._inputs[module].findings

    def _examine_source(self, module: ModuleType) -> list[Finding]:
        finding = examine_source(module)
        if finding and finding.doubt is Doubt.EDITED:
            is_worth_keeping = module in self._pinned or finding.warning is not None
            if accept_patched(module, is_lenient=is_worth_keeping):
                finding = examine_source(module)
        return [finding] if finding else []

    def list_affected(self, module: ModuleType) -> list[ModuleType]:
        """Return a module, and those that import it, directly or not."""
        affected = [module]
        for known in affected:  # the list grows
            affected += [importer for importer in self._importers.get(known, ()) if importer not in affected]
        return affected

    def is_outdated(self, module: ModuleType) -> bool:
        """Return whether a job needs a copy of a module for the sake of its own file or inputs."""
        doubt = max((finding.doubt for finding in self.findings[module]), default=Doubt.UNKNOWN)
        if doubt in (Doubt.UNKNOWN, Doubt.EDITED):
            return doubt is Doubt.EDITED
        affected = self.list_affected(module)
        if any(other in self._pinned for other in affected):
            return False
        inputs = [self._inputs[other] for other in affected if other in self._inputs]
        return doubt is Doubt.EDITED_OR_SET or all(not one.has_settings and one.is_safe_to_repeat() for one in inputs)

    def explain(self, module: ModuleType) -> str:
        """Return the strongest reason against a module, as a clause."""
        strongest = max(self.findings[module], key=lambda finding: finding.doubt)
        return f"your import of {get_home_name(module)} {strongest.reason}"

    def has_differences(self, module: ModuleType) -> bool:
        """Return whether a variable of a module is seen to differ from what a new import would give it."""
        return module not in self._inputs or self._inputs[module].has_settings

    def note_assumptions(self, module: ModuleType) -> None:
        """Say in the result why a module that the job takes as it is may not be what a new import would give."""
        for finding in self.findings[module]:
            add_note(f"taking your import of {{}}, which {finding.reason}", get_home_name(module))

    def warn_of_differences(self, module: ModuleType, is_taken: bool) -> None:
        """Log the warnings that apply, given whether the job takes the module or a copy."""
        for finding in self.findings[module]:
            if finding.warning and is_taken == (finding.doubt < Doubt.EDITED_OR_SET):
                warn(finding.warning)


def note_assumptions(modules: Iterable[ModuleType]) -> None:
    """Say in the result why the modules of an object that is checked as it is may differ from a new import."""
    closure = list_closure(modules)
    examination = Examination(closure, pinned=closure)
    for module in closure:
        examination.note_assumptions(module)
