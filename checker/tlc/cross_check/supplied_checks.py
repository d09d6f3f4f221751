"""Looks for reasons not to trust TLC's result on a TLA+ module that the user supplies for a cross-check.

Unlike a built-in module, the user's may draw random values, so that TLC misses runs, or use a construct that this
version of TLC evaluates wrongly.
"""

from __future__ import annotations

from pathlib import Path

from precede.checker.core.tla_specs import SPEC_MODULES
from precede.checker.support.files import temporary_folder
from precede.checker.support.java import Jar
from ..common.config_file import ConfigFile
from ..specs.checked_formulas import CheckedFormulas
from ..specs.known_defects import find_defects
from ..specs.nondeterminism import explain_nondeterminism
from ..specs.spec_setup import SpecRun
from ..specs.spec_tools import Tools
from ..specs.syntax_tree import parse_module
from ..specs.workspace import Workspace
from .configuration import write_specification
from .result import Findings


def examine_module(model: str, config: str, jar: Jar) -> Findings:
    """Parse the module that is currently the specification of `model`, and return what limits TLC's verdict on it.

    `config` is the text of TLC's configuration, which says which formulas were checked.
    """
    with temporary_folder("precede-tlc-") as name:
        sources, folder = Path(name, "sources"), Path(name)
        sources.mkdir()
        write_specification(sources, model, config)
        run = SpecRun(spec=sources / f"{SPEC_MODULES[model]}.tla", jar=jar)
        tools, workspace = Tools(run), Workspace(run.spec, (), folder)
        tree = parse_module(tools, workspace, workspace.root)
        if tree is None:
            return Findings("its parser did not export the formulas, so it is unknown what was checked")
        formulas = CheckedFormulas(tree, ConfigFile(config), lambda module, line: f"{module}.tla:{line}")
        caveats = tuple(occurrence.describe() for occurrence in find_defects(tools, workspace, formulas))
        return Findings(tools.stopped or explain_nondeterminism(formulas), caveats)
