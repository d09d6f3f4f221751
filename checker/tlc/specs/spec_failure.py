"""Reads from TLC's output what has failed in a user's specification, and where. `spec_errors` words the errors."""

import re

from precede.checker.support.errors import ConfigurationError, MissingDownload, SpecificationError
from precede.checker.support.java import Jar
from ..common.output import ASSUMPTION_FALSE, NO_INITIAL_STATE, WRONG_OPTION, TlcOutput
from ..common.process import PARSE_ERROR, TlcProcess, raise_crash_error
from ..traces.tla_trace import SPAN, Failure, locate_error
from . import spec_errors
from .common_mistakes import explain_mistake
from .missing_constants import explain_missing_constants, list_missing_constants
from .spec_setup import SpecSetup
from .spec_tools import Tools
from .step_probes import Parse
from .workspace import Workspace

NO_INITIAL_STATE_CODES = frozenset(NO_INITIAL_STATE)


def find_failure(
    process: TlcProcess, tools: Tools, setup: SpecSetup, workspace: Workspace, parse: Parse
) -> Failure | None:
    """Return the violation or evaluation error of a search, or None.

    Raises SpecificationError or ConfigurationError if TLC could not begin the search, UsageError if it refuses its
    options, and EnvironmentProblem if TLC itself has failed.
    """
    output = process.output
    config = setup.config
    jar = tools.run.jar
    if process.exit_status.code == PARSE_ERROR:
        error = MissingDownload if spec_errors.lacks_download(output.free_text, jar) else SpecificationError
        raise error(spec_errors.explain_parse_error(output.free_text, workspace, jar))
    if output.kind is not None:  # TLC has reported a violation
        name = output.violated or ""
        if output.kind in ("liveness", "step") and (not name or SPAN.search(name)):
            # TLC has given no name, or only a place. It is known all the same if there is just one property.
            properties = config.names("PROPERTY")
            name = properties[0] if len(properties) == 1 else ""
        if output.kind == "postcondition" and not name and "-postCondition" not in tools.run.passed.given:
            name = next(iter(config.names("POSTCONDITION")), "")  # a TLC that names none takes only one
        location = locate_assertion(output, workspace) if output.kind == "assertion" else ""
        return Failure(output.kind, name, location)
    if process.stopped or output.out_of_memory or not output.errors or output.codes & NO_INITIAL_STATE_CODES:
        return None
    if output.version is None or WRONG_OPTION in output.codes:
        raise_crash_error(process)
    spec_errors.require_fitting_libraries(output, tools.list_library_jars(workspace), jar)
    if output.codes & spec_errors.CONFIGURATION_CODES:
        file = setup.config_file
        if "is not assigned a value" in output.errors[0] and list_missing_constants(config, workspace):
            raise ConfigurationError(explain_missing_constants(file, config, workspace))
        message = spec_errors.explain_configuration_error(output, file, setup.original, workspace)
        raise ConfigurationError(setup.restore_expressions(message))
    if ASSUMPTION_FALSE not in output.codes:
        return describe_error(output, workspace, jar, parse)
    _, place = spec_errors.explain_evaluation_error(output, workspace, jar)
    # A module without behaviours is checked only for its assumptions, so there a false one is the result.
    if config.has_behaviours:
        raise ConfigurationError(f"{place}: this assumption is false for the given constants")
    return Failure("assumption", "", place)


def describe_error(output: TlcOutput, workspace: Workspace, jar: Jar, parse: Parse) -> Failure:
    """Return TLC's first evaluation error with its place, and with the definitions that TLC was evaluating."""
    message, place = spec_errors.explain_evaluation_error(output, workspace, jar)
    if formulas := parse():
        message, place = explain_mistake(output, formulas, message, place)
        calls = spec_errors.describe_calls(output, formulas.tree, workspace)
        message = f"{message.removesuffix('.')}. {calls}" if calls else message
    return Failure("error", message, place)


def locate_assertion(output: TlcOutput, workspace: Workspace) -> str:
    """Return the place of the failed assertion. That in PlusCal's message may be outdated, and comes second."""
    place = locate_error(output, workspace.locate, workspace.modules.__contains__)
    line = re.search(r"Failure of assertion at line (\d+)", output.violated or "")
    is_mapped = any(one.algorithm and one.algorithm.statements for one in workspace.modules.values())
    if is_mapped or not line or not place:
        return place.partition(" (label ")[0]
    return f"{re.sub(r':[0-9]+[^:]*$', '', place)}:{line[1]}"
