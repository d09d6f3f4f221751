"""The searches that test the answer of the first: without a defect of TLC, a reduction, or a guess of precede."""

from collections.abc import Sequence
from dataclasses import replace

from precede.checker.support.errors import ConfigurationError
from precede.checker.support.java import HOW_TO_UPDATE
from precede.checker.support.stop_reason import raise_if_interrupted
from ..common.config_file import ConfigFile
from ..common.output import ASSUMPTION_FALSE, TlcOutput
from ..common.process import TlcProcess
from ..traces.tla_trace import SPAN
from .candidates import list_other_specifications
from .checked_formulas import BEHAVIOUR
from .known_defects import avoid_defects, find_defects
from .spec_session import Session
from .spec_tools import Search


def avoid_known_defects(session: Session, search: Search, first: TlcProcess) -> TlcProcess:
    """Repeat a `search` in a copy that avoids the defects which its `first` run may have met. Return the run to trust.

    If they cannot be avoided, set the session's `doubt`. Raises KeyboardInterrupt if that ends the second search.
    """
    output, tools = first.output, session.tools
    has_answer = first.finished or output.kind or (output.errors and not first.stopped)
    if not has_answer or output.out_of_memory or tools.stopped or session.formulas is None:
        return first
    found = find_defects(session.run.jar, session.workspace, session.formulas, output)
    found = [one for one in found if not (one.trigger.is_repaired and session.has_started(first))]
    occurrences = [one for one in found if one.defect.issue not in session.avoided_defects]
    if not occurrences:
        return first
    cause = "; ".join(occurrence.describe() for occurrence in occurrences)
    is_error = not _has_verdict(first)
    is_symptom = any(occurrence.defect.symptom for occurrence in occurrences)
    workspace = session.workspace.copy()
    if (options := avoid_defects(workspace, occurrences)) is not None:
        second = tools.run_tlc(replace(search, workspace=workspace, java_options=options), tools.patience)
        raise_if_interrupted(second.stopped)
        # An error may be due to the rewriting, unless the first search had one that the defect explains.
        is_next_error = is_error and is_symptom and second.output.has_begun and not second.stopped
        if _has_verdict(second) or is_next_error:
            # The defects may still hide something in the states that a reduction has merged.
            if not is_error and not session.reductions and _summarize(second.output) == _summarize(output):
                return first
            session.use_rewriting(workspace, options)
            session.avoided_defects |= {occurrence.defect.issue for occurrence in occurrences}
            is_rewritten = not all(occurrence.trigger.is_repaired for occurrence in occurrences)
            how = "a copy that was rewritten" if is_rewritten else "a second search,"
            session.caveats.append(f"in {how} because {cause}")
            return avoid_known_defects(session, search, second)
        cause += f", and a search that avoids this {'did not finish' if second.stopped else 'failed'}"
    if is_symptom or not is_error:  # any other error is most likely the user's
        session.doubt = cause if session.run.jar.is_current else f"{cause}; {HOW_TO_UPDATE}"
    return first


def _has_verdict(process: TlcProcess) -> bool:
    return bool(process.finished or process.output.kind or ASSUMPTION_FALSE in process.output.codes)


def _summarize(output: TlcOutput) -> tuple[object, ...]:
    """Return what two searches have in common if they have found the same. The lines in their messages may differ."""
    violated = SPAN.sub("", output.violated or "")
    return output.kind, violated, output.distinct, output.generated, output.trace, ASSUMPTION_FALSE in output.codes


def repeat_without(session: Session, keywords: Sequence[str], patience: float | None) -> TlcProcess:
    """Return a search without these reductions. It is given up after `patience` seconds, since it may never end."""
    search = replace(session.search, workspace=session.workspace.copy(), config=ConfigFile(session.config.text))
    for keyword in keywords:
        search.config.replace(keyword)
    return avoid_known_defects(session, search, session.tools.run_tlc(search, patience))


def require_one_answer(session: Session, first: TlcProcess) -> None:
    """Without a configuration, raise ConfigurationError if another specification may give another answer."""
    if session.setup.config_file or not first.finished or session.tools.stopped or session.formulas is None:
        return
    for name in list_other_specifications(session.formulas):
        search = session.search.copy()
        for keyword in BEHAVIOUR:
            search.config.replace(keyword)
        search.config.replace("SPECIFICATION", [name])
        other = session.tools.run_tlc(search, session.tools.patience)
        # One that TLC cannot evaluate was not meant to be checked.
        is_different = other.finished and bool(other.output.kind) != bool(first.output.kind)
        if session.tools.stopped:
            session.caveats.append(f"{name} may be the specification too, and was not checked")
        elif is_different or other.stopped:
            file, (assumed, *_) = (
                session.run.spec.with_suffix(".cfg"),
                session.config.names("SPECIFICATION") or ["Next"],
            )
            raise ConfigurationError(
                f"{session.run.spec}: is {assumed} the specification, or {name}? The answer "
                f"{'depends' if is_different else 'may depend'} on it: write, for example, SPECIFICATION {name} "
                f"into {file}"
            )
