"""Examines a TLA+ module that the user supplies for a cross-check: its errors, and reasons not to trust TLC on it.

Unlike a built-in module, the user's may draw random values, so that TLC misses runs, or use a construct that this
version of TLC evaluates wrongly.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from precede.checker.core.tla_specs import CUSTOM_SOURCES, SPEC_MODULES
from precede.checker.support.files import temporary_folder
from precede.checker.support.java import Jar
from ..common.config_file import ConfigFile
from ..common.output import TlcOutput
from ..common.process import PARSE_ERROR, TlcProcess
from ..specs import spec_errors
from ..specs.checked_formulas import parse_formulas
from ..specs.known_defects import find_defects
from ..specs.nondeterminism import explain_nondeterminism
from ..specs.spec_failure import describe_error, locate_assertion
from ..specs.spec_setup import SpecRun
from ..specs.spec_tools import Tools
from ..specs.workspace import Workspace
from .configuration import write_specification
from .result import Findings


@contextmanager
def _open_workspace(model: str, config: str, jar: Jar) -> Iterator[tuple[Tools, Workspace]]:
    """Yield the tools for the module that is currently the specification of `model`, with all that it imports."""
    with temporary_folder("precede-tlc-") as name:
        sources, folder = Path(name, "sources"), Path(name)
        sources.mkdir()
        write_specification(sources, model, config)
        run = SpecRun(spec=sources / f"{SPEC_MODULES[model]}.tla", jar=jar)
        yield Tools(run), Workspace(run.spec, (), folder)


def examine_module(model: str, config: str, jar: Jar) -> Findings:
    """Parse the module that is currently the specification of `model`, and return what limits TLC's verdict on it.

    `config` is the text of TLC's configuration, which says which formulas were checked.
    """
    with _open_workspace(model, config, jar) as (tools, workspace):
        formulas = parse_formulas(tools, workspace, ConfigFile(config), lambda module, line: f"{module}.tla:{line}")
        if formulas is None:
            return Findings("its parser did not export the formulas, so it is unknown what was checked")
        caveats = tuple(occurrence.describe() for occurrence in find_defects(jar, workspace, formulas, TlcOutput()))
        return Findings(tools.stopped or explain_nondeterminism(formulas), caveats)


def explain_module_error(model: str, file: Path, jar: Jar, config: str, process: TlcProcess) -> str | None:
    """Word an error of the module in `file` as `precede tlc FILE.tla` does; None if TLC itself has failed."""
    output = process.output
    with _open_workspace(model, config, jar) as (tools, whole):
        # An error is located in the user's own modules, even if it surfaces in one of tla/.
        own = whole.copy()
        own.modules = {name: module for name, module in own.modules.items() if name in CUSTOM_SOURCES}
        for name, module in own.modules.items():
            module.path = file if name == own.root else file.with_name(f"{name}.tla")
        if process.exit_status.code == PARSE_ERROR:
            return spec_errors.explain_parse_error(output.free_text, own, jar, has_libraries=False)
        if output.kind == "assertion":
            return f"{locate_assertion(output, own) or file}: the assertion {output.violated} failed"
        if output.version is None or not output.errors:
            return None
        if output.codes & spec_errors.CONFIGURATION_CODES:  # precede has written the configuration
            return f"{file}: {spec_errors.clean_error(output.errors[0], own)}"
        failure = describe_error(output, own, jar, lambda: parse_formulas(tools, whole, ConfigFile(config), own.locate))
        return f"{failure.location}: {failure.name}"
