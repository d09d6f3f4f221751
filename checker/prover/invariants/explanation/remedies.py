"""Chooses the one remedy that fits a failed induction, from the condition that failure_analysis.py has found.

The first of these that applies is chosen:

1. A proof succeeds with hints that fit the samples: add that *invariant*.
2. The condition is false only near a constant of the code: *search* beyond it, or *rewrite* it if no search gets there.
3. A known limit of the theory applies, or a side condition of the translation fails: name it, with its line.
4. No small state breaks the condition, and the search hit a resource limit: raise the *effort*.
5. Otherwise name the open condition, and advise to *search* a larger bound.

No rewrite is sure to help in case 3, so it advises none. With a limit of the theory, and in case 5, the
text names the variables that no guess determines, unless these are all.
"""

from collections.abc import Callable, Sequence
from dataclasses import replace
from pathlib import Path

from precede.checker.core.bounds import MAX_PROCESSES, MAX_SENDS
from precede.checker.support.errors import PrecedeError
from precede.checker.support.files import temporary_folder
from precede.checker.support.shell import format_command
from ...notation.variables import Variable
from ...trusted.symexec.errors import CHECK_COVERS
from ...trusted.symexec.translation.handlers import SymbolicProtocol
from ..base.event_clocks import find_event_clocks
from ..outcome import Outcome
from .diagnosis import Remedy
from .failure_analysis import FailureAnalysis
from .hint_synthesis import write_hints
from .small_states import SmallState
from .source_lines import SourceLine

HINT_FILE = "hints.py"
Prove = Callable[[Sequence[str]], Outcome]
"""Repeats the proof attempt with further hints, each given as file.py:function."""


def choose_remedy(analysis: FailureAnalysis, flags: Sequence[str], prove: Prove) -> Remedy:
    """Return the remedy. `flags` are the options of `precede check` that configure the model."""
    outcome, undetermined = analysis.outcome, analysis.find_undetermined()
    if remedy := _suggest_hints(analysis, undetermined, prove):
        return remedy
    if analysis.threshold and analysis.state:
        return _pass_threshold(analysis, analysis.threshold, analysis.state, flags)
    if undetermined and (clock := _name_event_clock(analysis)):
        return clock
    unexplained = _describe_undetermined(analysis, undetermined)
    if outcome.rewrite:
        limit = _name_known_limit(analysis, outcome.rewrite)
        return replace(limit, text=f"{limit.text}. It {unexplained}") if unexplained else limit
    if analysis.is_side_condition():
        text = f"the proof cannot show that {analysis.condition.text}"
        if collection := analysis.find_encoded_collection():
            text = f"{text}, in {collection}"
        return _name_limit(text, analysis.name_subject(), analysis.find_statement())
    if not analysis.state and outcome.hit_limit:
        text = f"Z3 gave up at its resource limit. Repeat the command with a higher --effort; {CHECK_COVERS}"
        return Remedy("effort", text, statement=analysis.find_statement())
    reason = f"precede finds no invariant with which to show that {analysis.condition.text}"
    return suggest_larger_bound(outcome, flags, f"{reason}, and {unexplained or 'does not know why'}")


def _describe_undetermined(analysis: FailureAnalysis, undetermined: Sequence[Variable]) -> str | None:
    """Return a clause on the variables without an exact meaning. None if these are none or all, which tells nothing."""
    names = dict.fromkeys(variable.name for variable in undetermined)
    others = (one for one in analysis.select_numeric(analysis.induction.vocabulary.variables) if one.name not in names)
    return f"has found no exact meaning for {', '.join(names)}" if names and any(others) else None


def format_check_command(outcome: Outcome, flags: Sequence[str], processes: int, sends: int) -> str:
    """Return the command that checks the open properties at this bound. `flags` configure the model."""
    words = ["precede", "check", outcome.question.calls.loaded.name, *flags]
    words += [word for name in outcome.names if name not in outcome.proved for word in ("--property", name)]
    return format_command(*words, "--processes", processes, "--sends", sends)


def suggest_larger_bound(outcome: Outcome, flags: Sequence[str], reason: str) -> Remedy:
    """Return the advice to check one more send exhaustively than the proof attempt has."""
    bounds = outcome.question.bounds
    completed = (result.bounds for result in outcome.larger_checks if result.complete)
    sends = max([bounds.sends, *(larger.sends for larger in completed if not bounds.crashes)])
    command = format_check_command(outcome, flags, outcome.question.size or max(bounds.processes, 3), sends + 1)
    return Remedy("search", f"{reason}. For more evidence without a proof, check all runs of the next bound", command)


def _pass_threshold(analysis: FailureAnalysis, constant: int, state: SmallState, flags: Sequence[str]) -> Remedy:
    """Advise a search beyond the constant if `check` can go so far, and otherwise its removal."""
    name, statement = analysis.name_subject(), analysis.find_statement()
    if constant in state.size.processes:
        unit, processes, sends = "processes", constant + 1, 8
    else:  # the messages of one process must exceed the constant, and the others send too
        unit, processes, sends = "messages", len(state.size.processes), 3 * constant
    if processes <= MAX_PROCESSES and constant < MAX_SENDS:
        command = format_check_command(analysis.outcome, flags, processes, min(sends, MAX_SENDS))
        text = f"search larger runs: the induction step holds in small states, but not at about {constant} {unit}"
        return Remedy("search", text, f"{command} --search directed", variable=name, statement=statement)
    text = (
        f"rewrite this line without the limit {constant}{f' on {name}' if name else ''}. A proof covers runs of "
        "any size, and no search reaches that number; to see what happens there, make it 2 and run `precede check`"
    )
    return Remedy("rewrite", text, variable=name, statement=statement)


def _name_known_limit(analysis: FailureAnalysis, text: str) -> Remedy:
    """Name the limit of the theory that `text` describes, with the line of the first variable that it mentions."""
    for variable in analysis.induction.vocabulary.variables.values():
        if f" {variable.symbol.name} " in text:
            return _name_limit(text, variable.name, _find_computation(analysis, variable))
    return _name_limit(text, variable=None, statement=None)


def _find_computation(analysis: FailureAnalysis, variable: Variable) -> SourceLine | None:
    """Return a line that changes the variable after the start."""
    steps = dict.fromkeys(method.location for method, _ in analysis.induction.steps if method.name != "start")
    return analysis.source.find_change(variable.name, *steps)


def _name_event_clock(analysis: FailureAnalysis) -> Remedy | None:
    """Name a vector that ticks at deliveries in a model that is not direct. A Lamport time has templates."""
    encoding = analysis.induction.strategy.encoding
    if isinstance(encoding, SymbolicProtocol):
        ticks = find_event_clocks(encoding)
        for variable in analysis.select_variables(clock for clock in ticks if clock.takes):
            text = f"{variable.name} ticks at deliveries too. Such a clock is proved only in a direct model"
            return _name_limit(text, variable.name, analysis.source.find_change(variable.name, ticks[variable.symbol]))
    return None


def _suggest_hints(analysis: FailureAnalysis, variables: Sequence[Variable], prove: Prove) -> Remedy | None:
    """Write hints about the variables, and return those that a proof uses, if one succeeds with them."""
    if not (hints := write_hints(variables, analysis.induction)):
        return None
    with temporary_folder() as folder:
        file = Path(folder, "suggested_hints.py")
        file.write_text("\n".join(hints.values()), encoding="utf-8")
        try:
            trial = prove([f"{file}:{name}" for name in hints])
        except PrecedeError:  # a guessed hint may raise, as by reading a key that a dict lacks
            return None
    texts = {conjunct.text for conjunct in trial.invariant}
    used = tuple(name for name in hints if f"{file}:{name}" in texts)
    proves_more = analysis.name not in trial.reasons and set(trial.proved) > set(analysis.outcome.proved)
    if not (proves_more and used):
        return None
    text = (
        f"add this invariant, with which precede has just proved {', '.join(trial.proved)}. Save it as "
        f"{HINT_FILE}, and repeat the command with {' '.join(f'--hint {HINT_FILE}:{name}' for name in used)}"
    )
    return Remedy("invariant", text, code="\n".join(hints[name] for name in used), hints=used)


def _name_limit(text: str, variable: str | None, statement: SourceLine | None) -> Remedy:
    return Remedy("rewrite", text, variable=variable, statement=statement, is_limit=True)
