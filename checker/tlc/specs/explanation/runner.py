"""Lets TLC evaluate the report on a violated formula, in one short run from the violating state or step."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path

from precede.checker.support.errors import EnvironmentProblem
from ...common.config_file import ConfigFile
from ...traces.findings import Finding, limit_findings
from ...traces.tla_trace import Locate, State, TlaTrace
from ..nondeterminism import find_varying_operator
from ..probe_module import configure_probe, extend_module, format_probe_data
from ..spec_tools import Search, Tools
from ..step_probes import Parse
from ..syntax_tree import Level
from ..workspace import Module
from .companions import Companions
from .formula_reports import FormulaReports
from .reader import read_findings
from .sites import PRINTING_MODULE, write_sequence

PATIENCE_SECONDS = 60


class NoExplanation(Exception):
    """The explanation cannot be computed, for the reason in the message. The violation stands."""


def explain_invariant(
    tools: Tools, search: Search, parse: Parse, trace: TlaTrace, locate: Locate
) -> tuple[Finding, ...]:
    """Return why the invariant of a trace, which `search` has found, is false in its last state.

    For an action property, return why it is false in the last step. Raises NoExplanation, also after Ctrl-C.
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
    is_step = trace.failure is not None and trace.failure.kind == "step"
    reports = FormulaReports(companions, locate, Level.ACTION if is_step else Level.STATE)
    name = trace.failure.name if trace.failure else ""
    # TLC does not always say which of several properties forbids a step. The report on a true one is empty.
    names = search.config.names("PROPERTY") if is_step and name not in tree.symbols else [name]
    report = write_sequence(*(_write_report(reports, name) for name in names))
    companions.insert_all()
    _evaluate_in_states(probe, report, tree.variables, trace.states[-2:] if is_step else [last])
    process = tools.run_tlc(probe, patience=PATIENCE_SECONDS)
    findings = read_findings("\n".join(process.output.printed), reports.sites, trace.states, reports.level)
    if not findings and process.finished:
        raise NoExplanation(f"TLC found no false part of it in the last {'step' if is_step else 'state'} alone")
    if not findings:
        raise NoExplanation(process.stopped or "TLC could not evaluate its parts")
    return limit_findings(findings if process.finished else [*findings, Finding(outcome="TLC could evaluate no more")])


def _write_report(reports: FormulaReports, name: str) -> str:
    """Return the report on the invariant or property with this name. Raises NoExplanation."""
    companions, formulas = reports.companions, reports.companions.formulas
    symbol = formulas.tree.symbols.get(name)
    callee = None if symbol is None else companions.resolve(formulas.overrides.get(symbol, symbol), [])
    if callee is None:
        raise NoExplanation("its definition was not found in your modules")
    if operator := find_varying_operator(formulas, [callee.body]):
        raise NoExplanation(f"it uses {operator}, whose value the counterexample does not show")
    return companions.write_call(callee, "invariant", lambda body, _: reports.write_invariant(body))


def _evaluate_in_states(probe: Search, report: str, variables: Sequence[str], states: Sequence[State]) -> None:
    """Make the search evaluate the report in one state, or in the step between two, and find no successor."""
    workspace, constants = probe.workspace, dict[str, str]()
    values = format_probe_data(tuple(tuple(state[name] for name in variables) for state in states), probe, constants)
    lines = [
        "---- MODULE PrecedeLastState ----",
        *(f"LOCAL INSTANCE {one}" for one in ("TLC", "Integers", "Sequences")),
    ]
    lines += [f"CONSTANT {constant}" for constant in constants.values()]
    lines += [f"PrecedeStates == {values}", "===="]
    for name, text in (("PrecedeLastState", "\n".join(lines)), ("PrecedePrinting", PRINTING_MODULE)):
        workspace.modules[name] = Module(Path(f"{name}.tla"), text)
    extend_module(workspace.modules[workspace.root], "PrecedeLastState")
    initial = " /\\ ".join(f"{name} = PrecedeStates[1][{n}]" for n, name in enumerate(variables, 1))
    step = " /\\ ".join(f"{name}' = PrecedeStates[{len(states)}][{n}]" for n, name in enumerate(variables, 1))
    workspace.define(f"PrecedeInit == {initial}", "the counterexample")
    # As a conjunct of an action, TLC would try every witness of an \E. As a condition, it stops at the first.
    workspace.define(f"PrecedeNext == {step} /\\ IF {report} THEN FALSE ELSE FALSE", "the explanation")
    configure_probe(probe.config, constants)
