"""Asks the prover whether a model without some parts of its header is correct for any number of processes."""

from dataclasses import replace
from pathlib import Path

from precede.checker.core.loading import LoadedModel
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.problem import Problem
from precede.checker.core.property_records import DELIVERY
from precede.checker.prover.trusted.requirements import PROVABLE
from precede.checker.support.errors import ModelError
from precede.checker.support.notebook_cells import name_source
from precede.checker.support.stop_reason import raise_if_interrupted
from precede.checker.support.verdicts import Verdict
from .reduction import MODULE_PREFIX
from .refutation import Failure, Tester, convert_error
from .result import HeaderResult

PROOF_SENDS = 2
"""The bound of the prover's own searches. It is small, since larger ones have been made by then."""
MAY_BLOCK = "`send` may refuse a message as far as the prover can tell"
"""Why a proof does not count: a model that never sends again would satisfy all other properties."""


class RemovalProver:
    """Tries to prove the `required` properties of reduced models. The assumptions of a proof go into `result`."""

    def __init__(self, tester: Tester, required: tuple[str, ...], result: HeaderResult) -> None:
        self._tester, self._required, self._result = tester, required, result
        self._why_unproved: dict[type, str | None] = {}  # by the class of a reduced model; None if it is proved

    @property
    def goals(self) -> tuple[str, ...]:
        """The properties to prove: the required ones, and Delivery if the original model has it."""
        return tuple(name for name in self._tester.properties if name in (*self._required, DELIVERY.name))

    def find_obstacle(self) -> str | None:
        """Return why no version of this model can be proved; None if an attempt is worthwhile."""
        if self._result.delays_sends:
            return MAY_BLOCK
        unprovable = [name for name in self._required if name not in PROVABLE]
        if unprovable:
            return f"the prover does not cover {unprovable[0]}"
        if not self._tester.accepts_any_size:
            return "the prover does not cover a model that needs a certain number of processes"
        return None

    def attempt(self, loaded: LoadedModel) -> Failure | None:
        """Try a proof, as a test that only a counterexample fails. `explain_missing_proof` then has the outcome."""
        from precede.checker.prover.invariants.theorem import prove_model

        tester = self._tester
        bounds = replace(tester.bounds, processes=3, sends=min(PROOF_SENDS, tester.bounds.sends))
        problem = Problem(ModelCalls(loaded, bounds), bounds, self.goals, checks_senders=True)
        try:
            outcome = prove_model(problem, seeds=1, seconds=tester.seconds_left(), on_text=tester.show)
        except ModelError as error:
            return convert_error(error, bounds)
        raise_if_interrupted(outcome.stopped)
        if outcome.verdict == Verdict.PROVED:
            self._why_unproved[type(loaded.model)] = None
            self._result.hypotheses = list(outcome.hypotheses)
            # The code that removes the parts is generated, and has no file that the user could open.
            self._result.uncompared = [(file, line) for file, line in outcome.uncompared if Path(file).is_file()]
            return None
        tester.seconds_left()  # raises if the time limit has ended the attempt
        if outcome.violated:
            trace, name, explanation = outcome.trace, outcome.violated[0], outcome.explanation or ""
            schedule = tuple(step.event for step in trace.steps) if trace else ()
            return Failure(name, explanation, trace.bounds if trace else bounds, schedule)
        refusal = outcome.outside and _describe_refusal(outcome.outside.what, outcome.outside.place)
        reason = MAY_BLOCK if set(self.goals) <= set(outcome.proved) else "no inductive invariant was found"
        self._why_unproved[type(loaded.model)] = refusal or outcome.stopped or reason
        return None

    def explain_missing_proof(self, loaded: LoadedModel) -> str | None:
        """Return why the attempt has not proved this model; None if it has."""
        return self._why_unproved.get(type(loaded.model), "the attempt has failed")


def _describe_refusal(construct: str, place: tuple[str, int] | None) -> str:
    """Say why the prover refuses a reduced model. A line of the generated code would mean nothing to the user."""
    if place and MODULE_PREFIX not in place[0]:
        file, line = place
        where = f"{name_source(file)}, line {line}"
        return f"{where} is outside the provable subset: {construct}; run `precede prove` for advice"
    return f"the code is outside the provable subset: {construct}"
