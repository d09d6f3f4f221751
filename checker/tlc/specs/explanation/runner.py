"""Lets TLC evaluate the report on a violated invariant, in one short run whose only state is the violating one."""

from __future__ import annotations

from pathlib import Path

from precede.checker.support.errors import EnvironmentProblem
from ...common.config_file import ConfigFile
from ...common.values import format_value
from ...traces.findings import Finding, limit_findings
from ...traces.tla_trace import Locate, State, TlaTrace
from ..probe_module import configure_probe, extend_module
from ..spec_recheck import name_model_values
from ..spec_tools import Search, Tools
from ..step_probes import Parse
from ..workspace import Module
from .companions import Companions
from .formula_reports import FormulaReports
from .reader import read_findings
from .sites import PRINTING_MODULE

PATIENCE_SECONDS = 60


class NoExplanation(Exception):
    """The explanation cannot be computed, for the reason in the message. The violation stands."""


def explain_invariant(
    tools: Tools, search: Search, parse: Parse, trace: TlaTrace, locate: Locate
) -> tuple[Finding, ...]:
    """Return why the invariant of a trace, which `search` has found, is false in its last state.

    Raises NoExplanation, also after Ctrl-C.
    """
    try:
        return _explain_invariant(tools, search, parse, trace, locate)
    except KeyboardInterrupt:
        raise NoExplanation("interrupted") from None
    except (EnvironmentProblem, OSError) as error:
        raise NoExplanation(str(error)) from error
    except (LookupError, ValueError, RecursionError) as error:  # the result of a long search must not get lost
        raise NoExplanation("precede cannot follow its syntax tree") from error


def _explain_invariant(
    tools: Tools, search: Search, parse: Parse, trace: TlaTrace, locate: Locate
) -> tuple[Finding, ...]:
    if tools.stopped or (formulas := parse()) is None:
        raise NoExplanation(tools.stopped or "TLC's parser did not export the formulas")
    tree, last = formulas.tree, trace.states[-1]
    if not set(tree.variables) <= last.keys():
        raise NoExplanation("the counterexample does not show all variables")
    probe = Search(search.workspace.copy(), ConfigFile(search.config.text), is_probe=True)
    companions = Companions(formulas, probe.workspace)
    reports = FormulaReports(companions, locate)
    symbol = tree.symbols.get(trace.failure.name if trace.failure else "")
    callee = None if symbol is None else companions.resolve(formulas.overrides.get(symbol, symbol), [])
    if callee is None:
        raise NoExplanation("its definition was not found in your modules")
    report = companions.write_call(callee, "invariant", lambda body, _: reports.write_invariant(body))
    companions.insert_all()
    _evaluate_in_state(probe, report, {name: last[name] for name in tree.variables})
    process = tools.run_tlc(probe, patience=PATIENCE_SECONDS)
    findings = read_findings("\n".join(process.output.printed), reports.sites, trace.states)
    if not findings and process.finished:
        raise NoExplanation("TLC found no false part of it in the last state alone")
    if not findings:
        raise NoExplanation(process.stopped or "TLC could not evaluate its parts")
    return limit_findings(findings if process.finished else [*findings, Finding(outcome="TLC could evaluate no more")])


def _evaluate_in_state(probe: Search, report: str, state: State) -> None:
    """Make the search start in this state, evaluate the report there, and find no successor."""
    workspace, constants = probe.workspace, dict[str, str]()
    values = name_model_values(tuple(state.values()), set(probe.config.names("CONSTANT")), constants)
    lines = ["---- MODULE PrecedeLastState ----", "LOCAL INSTANCE TLC", "LOCAL INSTANCE Integers"]
    lines += [f"CONSTANT {constant}" for constant in constants.values()]
    lines += [f"PrecedeState == {format_value(values)}", "===="]
    for name, text in (("PrecedeLastState", "\n".join(lines)), ("PrecedePrinting", PRINTING_MODULE)):
        workspace.modules[name] = Module(Path(f"{name}.tla"), text)
    extend_module(workspace.modules[workspace.root], "PrecedeLastState")
    initial = " /\\ ".join(f"{name} = PrecedeState[{index}]" for index, name in enumerate(state, 1))
    workspace.define(f"PrecedeInit == {initial}", "the counterexample")
    # As a conjunct of an action, TLC would try every witness of an \E. As a condition, it stops at the first.
    workspace.define(f"PrecedeNext == IF {report} THEN FALSE ELSE UNCHANGED <<{', '.join(state)}>>", "the explanation")
    configure_probe(probe.config, constants)
