"""Tests of `prove` for models whose signals (control messages) carry ordering constraints or a token.

Capitalised model names are classes in `provable_signals.py`; `sa` is the built-in model of that name, which sends extra
messages to keep its matrix small. Ids such as SA-2b are readings: interpretations of ambiguous steps of a paper, listed
in the model. The subclasses from `Forgetting` to `Wrapping` have bugs that only very large runs show, so their verdict
must be "open": neither proved nor refuted.
"""

import pytest

from precede import prove
from precede.checker.core.problem_options import build_problem
from precede.checker.prover.invariants.trial import StrategyTrial
from precede.checker.prover.trusted.smt import terms
from precede.checker.prover.trusted.symexec.errors import Unsupported
from precede.checker.prover.trusted.symexec.loops import recursion_steps
from precede.checker.prover.trusted.symexec.translation.prompt_protocol import translate_prompt
from precede.checker.prover.trusted.theories.theory import SYSTEM, Conjunct
from precede.models import Signal, Step
from precede.models.sa import SA
from precede.models.serialised_broadcast import SerialisedBroadcast
from precede.models.serialised_multicast import SerialisedMulticast
from tests.common.fixtures import provable_signals as signals
from tests.common.support.model_proofs import (
    count_compared_calls,
    has_late_counterexample,
    is_late_bug_refuted,
    parse_options,
    prove_claims_of,
    record_unproved_queries,
    require_proof,
)

sweep = pytest.mark.slow
BUILT_IN = ["sa", "sa-mixed", "serialised-multicast", "serialised-broadcast"]
STYLES = ["AtLeisure", "AllAtOnce", "Recursive", "Looping", "Ledger", "Tickets", "Named", "Previous"]


def run_prove(words):
    """Prove the model named first in `words`. The other words are readings."""
    model, *readings = words.split()
    return prove(getattr(signals, model, model), sends=2, seeds=1, reading=readings)


@pytest.mark.slow
def test_a_token_that_numbers_the_broadcasts_is_proved():
    found = run_prove("Floor")
    assert found.proved and "there is at most one token: in a signal, or at a process where has_floor is true" in found
    assert {"about": "signal", "text": "signal is the count of all messages sent before it"} in found.invariant


@sweep
@pytest.mark.parametrize("name", STYLES)
@pytest.mark.every_change
def test_every_style_is_translated_and_agrees_with_python(name):
    assert count_compared_calls(getattr(signals, name)) > 20


@sweep
@pytest.mark.sample(1, always=[*BUILT_IN, "Ledger"])
@pytest.mark.parametrize("words", [
    *BUILT_IN, *STYLES, "sa SA-2b SA-3a", "sa SA-4d unicast", "sa SA-7b SA-11c SA-13b", "sa K=100",
    "sa SA-4b SA-11b SA-11singleb SA-11ownb K=2 fifo", "serialised-multicast fifo-delivery",
])  # fmt: skip
def test_correct_models_are_proved_without_hints(words):
    model, *options = words.split()
    require_proof(getattr(signals, model, model), **parse_options(options))


@sweep
@pytest.mark.sample(3)
@pytest.mark.parametrize(
    "words",
    [
        "sa SA-1b",
        "sa SA-1c",
        "sa SA-6b",
        "sa SA-6c",
        "sa SA-6d",
        "sa SA-9b",
        "serialised-multicast KS-26a",
        "serialised-broadcast KS-25ownx",
    ],
)
def test_the_wrong_readings_are_violated(words):
    assert run_prove(words).verdict == "violated"


class Forgetting(SA):
    """Reduces the other processes' counts in an extra message modulo 1000."""

    def replaced(self, i, M, j):
        after, extra = super().replaced(i, M, j)
        return after, extra._replace(control=tuple(x if a == i else x % 1000 for a, x in enumerate(extra.control, 1)))


class Tiring(SA):
    """Refuses a sender's signals once its delivery count for that sender is 1000."""

    def signal(self, state, signal):
        return None if state.DELIV[signal.sender - 1] == 1000 else super().signal(state, signal)


class Barren(SA):
    """Its recursive function yields no result with 50 or more processes."""

    def cleared(self, i, M, moment):
        victims = self.victims(i, M) if moment == "delivery" else []
        if not victims and len(M) < 50:
            yield M, ()
        for j in victims:
            after, extra = self.replaced(i, M, j)
            yield from ((last, (extra, *more)) for last, more in self.cleared(i, after, moment))


class Clinging(SerialisedMulticast):
    """Keeps its state, and so the token, in internal steps if there are 50 processes."""

    def internal(self, state):
        for step in super().internal(state):
            yield step._replace(state=state) if len(state.SR) == 50 else step


class Skipping(SerialisedBroadcast):
    """Erases the predecessor on the sender's own copy of message 1000."""

    def with_own(self, state, packet):
        if packet.control.t == 1000:
            packet = packet._replace(control=packet.control._replace(last=(0, 0)))
        return super().with_own(state, packet)


class Hoarding(SerialisedBroadcast):
    """Drops the sender's own copy of message 1000."""

    def with_own(self, state, packet):
        if packet.control.t == 1000:
            return Step(state)
        return super().with_own(state, packet)


class Forging(signals.Floor):
    """Sends additional tokens when its count reaches 1000."""

    def send(self, state, message):
        return [
            step._replace(
                packets=(*step.packets, *(Signal(state.me, d, 1001) for d in message.dests if state.heard == 1000))
            )
            for step in super().send(state, message)
        ]


class Wrapping(signals.Ledger):
    """Reduces the counts on the token modulo 256."""

    def signal(self, state, signal):
        return Step((state[0], tuple(x % 256 for x in signal.control), state[2]))


LATE_BUGS = [
    (Forgetting, [], "lost at the recursion after a step"), (Tiring, ["CausalOrder"], "the oldest packet in transit"),
    (Barren, [], "the function gives a result"), (Clinging, [], "at most one token"), (Forging, [], "lost at send"),
    (Wrapping, [], "lost at signal"), (Skipping, [], "lost at send"), (Hoarding, ["CausalOrder"], "lost at send"),
]  # fmt: skip
"""Each wrong model with the properties that are still proved, and with a text of the report."""
BUILT_IN_NAMES = {SA: "sa", SerialisedMulticast: "serialised-multicast", SerialisedBroadcast: "serialised-broadcast"}


@sweep
@pytest.mark.parametrize(("model", "proved"), [bug[:2] for bug in LATE_BUGS])
def test_a_bug_that_no_short_run_shows_makes_a_condition_false(model, proved):
    correct = BUILT_IN_NAMES.get(model.__base__, model.__base__)
    assert is_late_bug_refuted(model, correct, "Delivery" if proved else "CausalOrder")


@sweep
@pytest.mark.sample(1)
@pytest.mark.parametrize(("model", "proved", "named"), LATE_BUGS)
@pytest.mark.usefixtures("without_counterexample_search")
def test_the_induction_fails_for_a_bug_that_no_short_run_shows(model, proved, named):
    with record_unproved_queries() as queries:
        found = prove_claims_of(model)
    assert (found.verdict, found.result.proved, found.stopped) == ("open", proved, None) and named in found, found
    # In Forging's condition, a candidate says that each other process has sent all messages. So there is only one.
    processes = 2 if model is Forging else 3
    assert any(has_late_counterexample(query, processes=processes) for query in queries)


RECURSION = """
from precede.models import Signal
from tests.common.fixtures.provable_signals import Flushing, put

class Mine(Flushing):
    def flushed(self, state):
        got, signals = self.down(state.me, state.got)
        return {}

    def down(self, me, got):
        if got[me - 1] < 9:
            return got, ()
        last, more = self.down(me, put(got, me, got[me - 1] - 1))
        first = Signal(me, 1, ("flush", got))
        return {}
"""
"""The source of a model with two gaps: the results of the caller `flushed` (outer) and of `down` (inner)."""
STORED, PASSED = "state._replace(got=got), signals", "last, (first, *more)"
CALLS = [
    (STORED, PASSED), (STORED, "last, (first,)"), (STORED, "got, (first, *more)"), (STORED, "last, (*more, *more)"),
    (STORED, "put(last, me, 0), (first, *more)"), (STORED, "last, (Signal(me, 1, ('flush', last)), *more)"),
    ("state, signals", PASSED), ("state._replace(got=got), ()", PASSED),
    ("state._replace(got=put(got, 1, 0)), signals", PASSED), (f"{STORED} if len(got) < 50 else ()", PASSED),
    ("state._replace(got=got), tuple(x for x in signals if x.to < 50)", PASSED),
    ("state._replace(got=got if len(signals) < 50 else state.got), signals", PASSED),
]  # fmt: skip
"""Pairs of return expressions for `RECURSION`. Only the first pair passes the results on unchanged, like a loop."""


@pytest.mark.parametrize(("outer", "inner"), [*CALLS[:2], *(pytest.param(*one, marks=sweep) for one in CALLS[2:])])
def test_a_recursion_is_supported_only_if_it_is_a_sequence_of_iterations(tmp_path, outer, inner):
    (tmp_path / "mine.py").write_text(RECURSION.format(outer, inner))
    model = build_problem(f"{tmp_path / 'mine.py'}:Mine").calls.model
    if (outer, inner) == (STORED, PASSED):
        assert translate_prompt(model, "multicast").handler(recursion_steps.RECURSION_AFTER).moves
    else:
        with pytest.raises(Unsupported, match=r"recursi|attribute to"):
            translate_prompt(model, "multicast")


@sweep
def test_lost_iterations_are_caught_by_comparison_with_python(monkeypatch):
    monkeypatch.setattr(
        recursion_steps,
        "find_result_fields",
        lambda *args, old=recursion_steps.find_result_fields: _without_iterations(old, *args),
    )
    assert "differ from Python" in run_prove("sa")


def _without_iterations(find_result_fields, use, *rest):
    use.recursion.iterations = []
    return find_result_fields(use, *rest)


@sweep
def test_a_false_invariant_is_caught_by_evaluating_it_on_runs(monkeypatch):
    false = Conjunct(SYSTEM, terms.FALSE, "")
    monkeypatch.setattr(StrategyTrial, "_prove_by_induction", lambda self, *_: (self.outcome.names, [false]))
    assert "false in a run" in run_prove("Floor").stopped


class Beforehand(signals.Recursive):
    """Calls the recursive function before its send, which the prover supports."""

    def send(self, state, message):
        state, extras = self.flushed(state)
        step = super().send(state, message)
        return step._replace(packets=(*extras, *step.packets))


class Stale(Beforehand):
    """Chooses a receiver from the state before the recursion, and signals to it afterwards."""

    def send(self, state, message):
        quietest = min(message.dests, key=lambda d: (state.got[d - 1], d))
        late = Signal(state.me, quietest, ("flush", (0,) * len(state.got)))
        step = super().send(state, message)
        return step._replace(packets=(*step.packets, late))


@sweep
def test_a_step_may_not_use_what_it_chose_before_the_recursion():
    assert translate_prompt(Beforehand(), "multicast").handler(recursion_steps.RECURSION_BEFORE).moves
    with pytest.raises(Unsupported, match="both the arguments and the results"):
        translate_prompt(Stale(), "multicast")
