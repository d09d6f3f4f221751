"""A broadcast that includes its sender: the declaration, the hint, and proofs. test_theory_mutants.py has mutants."""

import re
from pathlib import Path
from random import Random

import pytest

from precede import check, minimal, prove
from precede.checker.cli import run
from precede.checker.core.problem_options import build_problem
from precede.checker.core.result import SendEvent
from precede.checker.core.semantics import Run
from precede.checker.live.conversations import plan_conversations
from precede.checker.prover.invariants.self_messages import interpret
from precede.checker.prover.trusted.smt.terms import expand
from precede.checker.prover.trusted.symexec.translation.algorithm import translate_direct
from precede.checker.prover.trusted.theories import self_messages as theory
from precede.checker.prover.trusted.theories.base.axioms import COUNTER_AXIOMS, STATE_KNOWN
from precede.checker.prover.trusted.theories.base.conditions import DirectConditions
from precede.checker.runtime.core import Core
from precede.checker.runtime.errors import SetupError
from precede.checker.support.errors import ModelError, PrecedeError, UsageError
from tests.common.fixtures.own_copies import Buffering, CountsOwnOnDelivery, Waiting

CASES = Path(__file__).parents[1] / "cases" / "prove"
COPIED, SHARED_SLICE = (f"{CASES}/shared_slice.py:{name}" for name in ("Copied", "SharedSlice"))
RING_RELAY = f"{CASES}/ring_relay.py:RingRelay"
TEXTBOOK = CASES / "textbook.py"
LINE, AT_SEND = 'self_messages = "network"', 'self_messages = "at-send"'


def test_the_declaration_is_the_default_and_the_option_overrides_it():
    modes = [build_problem(Waiting, self_addressed=mode).bounds.self_addressed for mode in (None, "forbidden")]
    assert modes == ["network", "forbidden"]
    assert build_problem("bss").bounds.self_addressed == "forbidden"


def test_a_wrong_declaration_is_refused():
    with pytest.raises(PrecedeError, match="self_messages"):
        build_problem(type("Wrong", (Waiting,), {"self_messages": True}))


def test_the_runtime_follows_the_declaration():
    assert Core(Waiting, me=1, processes=3).everybody == {1, 2, 3}
    assert Core(Waiting, me=1, processes=3, self_addressed=False).everybody == {2, 3}
    assert {(*each.questions, each.answer) for each in plan_conversations(Waiting(), 3, 3, 0)} == {
        (frozenset({1, 2, 3}),) * 2
    }
    for self_addressed in (None, True):
        with pytest.raises(SetupError, match="at-send"):
            Core(CountsOwnOnDelivery, me=1, processes=3, self_addressed=self_addressed)


@pytest.mark.slow
@pytest.mark.parametrize("job", [check, prove, minimal])
def test_a_failure_that_self_messages_cure_begins_with_the_line_to_add(job):
    result = job(COPIED, sends=2)
    assert result.verdict == "violated" and LINE in str(result).splitlines()[0]
    with pytest.raises(ModelError, match=f"not a message addressed to.*{LINE}"):
        job(RING_RELAY, sends=1)


@pytest.mark.slow
def test_the_hinted_line_cures_a_right_model_and_uncovers_the_bug_of_a_wrong_one(tmp_path):
    (line,) = re.findall("`(.*)`", str(check(SHARED_SLICE, sends=2)).splitlines()[0])
    source = (CASES / "shared_slice.py").read_text().replace("(Model):\n", f"(Model):\n    {line}\n")
    (tmp_path / "declared.py").write_text(source)
    assert check(f"{tmp_path}/declared.py:Copied", sends=2).holds
    wrong = check(f"{tmp_path}/declared.py:SharedSlice", sends=3)
    assert (wrong.trace.violation.property, len(wrong.trace.steps)) == ("CausalOrder", 3)
    assert "hint:" not in str(wrong)


def write_variant(folder, name, old, new):
    """Copy textbook.py with one replacement, and return the name of its class `name`."""
    (folder / "variant.py").write_text(TEXTBOOK.read_text().replace(old, new))
    return f"{folder}/variant.py:{name}"


@pytest.mark.slow
@pytest.mark.parametrize(("name", "lines"), [
    ("DeliversAtSend", ["direct = False", AT_SEND]), ("NoWait", ["direct = False", AT_SEND]),
    ("HoldsBack", ["direct = False", LINE]), ("NotDirect", [AT_SEND]),
])  # fmt: skip
def test_the_first_error_names_all_lines_to_add(name, lines, tmp_path):
    with pytest.raises(ModelError) as raised:
        check(f"{TEXTBOOK}:{name}", sends=2)
    assert re.findall("`(.*?)`", str(raised.value)) == lines
    added = "".join(f"    {line}\n" for line in lines)
    assert check(write_variant(tmp_path, name, "(Model):\n", f"(Model):\n{added}"), sends=2).holds


def test_no_hint_if_a_buffer_is_all_that_needs_declaring():
    class Undeclared(Buffering):
        direct, self_messages = True, "forbidden"

        def is_ready(self, node, packet):
            return all(packet.control[k] <= count for k, count in enumerate(node["delivered"]) if k + 1 != node["me"])

    with pytest.raises(ModelError, match=r"must set direct = False$"):
        check(Undeclared, processes=2, sends=2)


def test_a_failure_in_the_first_step_is_one_line_and_the_error(capsys):
    assert run(["check", f"{TEXTBOOK}:DeliversAtSend", "--self=at-send", "--sends=1"]) == 75
    out, err = capsys.readouterr()
    assert out.splitlines() == ["the model fails in step 1: send 1.1 from 1 to 1,2,3"]
    assert "direct = False" in err and "--self" not in err
    assert check(f"{TEXTBOOK}:NotDirect", self="at-send", sends=1).holds


@pytest.mark.slow
def test_a_send_that_delivers_is_refused_at_its_line_and_proved_without_that(tmp_path):
    result = prove(f"{TEXTBOOK}:NotDirect", self="at-send", sends=2, seeds=1)
    assert result.exit_code == 150 and "`send` that delivers" in result.outside["what"]
    assert ", delivered=[message]" in TEXTBOOK.read_text().splitlines()[result.outside["line"] - 1]
    assert prove(write_variant(tmp_path, "NotDirect", ", delivered=[message]", ""), sends=2, seeds=1).proved


def test_a_failure_that_stays_gets_no_hint():
    class Deaf(Waiting):
        self_messages = "forbidden"

        def receive(self, node, packet):
            return None

    result = check(Deaf, sends=1)
    assert result.verdict == "violated" and "hint:" not in str(result)


@pytest.mark.slow
def test_the_textbook_broadcast_is_proved(capsys):
    assert run(["prove", COPIED, "--self", "network", "--sends=2", "--seeds=1"]) == 0
    assert "self-addressed messages through the network" in " ".join(capsys.readouterr().out.split())


@pytest.mark.slow
def test_at_send_is_proved_only_of_a_model_that_is_right_with_a_late_own_copy():
    result = prove(Waiting, self="at-send", sends=2, seeds=1)
    assert result.proved and result.bounds["self_addressed"] == "at-send"
    assert check(CountsOwnOnDelivery, self="network", sends=2).verdict == "violated"
    assert prove(CountsOwnOnDelivery, sends=2, seeds=1).verdict == "open"


@pytest.mark.slow
def test_minimal_examines_runs_with_own_copies():
    result = minimal(COPIED, self="network", processes=2, sends=2)
    assert result.bounds.self_addressed == "network" and result.parts and not result.fault


@pytest.mark.parametrize("options", [
    {"crash": 1}, {"channel": "rendezvous"}, {"self": "at-send", "channel": "fifo"}, {"formulas": True},
    {"property": lambda state: True},
])  # fmt: skip
def test_what_the_theory_does_not_cover_is_refused(options):
    with pytest.raises(UsageError, match=r"--self|oneself"):
        prove(Buffering, **options)


@pytest.mark.slow
def test_a_model_with_relays_is_refused():
    result = prove("eager-relay", self="network", processes=2, sends=1)
    assert result.exit_code == 150 and "messages to oneself" in result.outside["what"]
    assert result.outside["what"].endswith("that relays messages")


@pytest.mark.slow
def test_a_model_with_batches_is_refused_for_those():
    result = prove("no-waiting", self="network", processes=2, sends=1)
    assert result.exit_code == 150 and result.outside["what"].endswith("the packet of another message carries")


def test_no_other_theory_covers_own_copies():
    problem = build_problem(Waiting)
    encoding = translate_direct(problem.calls.model)
    assert not DirectConditions(encoding, problem.bounds).covers(problem)
    assert theory.SelfDirectConditions(encoding, problem.bounds).covers(problem)


@pytest.mark.slow
@pytest.mark.parametrize("load", ["multicast", "broadcast"])
def test_the_axioms_and_the_counters_after_a_step_are_true_in_real_runs(load):
    problem = build_problem("rst", 3, 7, dests=load, self_addressed="network", readings=["RST-3b"])
    encoding = translate_direct(problem.calls.model)
    conditions, own_receipts = theory.SelfDirectConditions(encoding, problem.bounds), 0
    for seed in range(6):
        real, rng = Run(problem.calls, problem.bounds), Random(seed)
        while events := [*real.enabled_receives() * 4, *(e for e in real.enabled() if isinstance(e, SendEvent))]:
            event = rng.choice(events)
            p = event.process
            before = p, real.states[p], real.pasts[p]
            taken = real.take(event)
            if isinstance(event, SendEvent):
                step, sample = "send", interpret(encoding, 3, before, sent=taken.message)
            else:
                step, sample = "receive", interpret(encoding, 3, before, (taken.taken.packet, taken.taken.sent.past))
                own_receipts += taken.message.sender == p
            # The counters' own axioms also speak of messages that are still to be sent; test_clocks.py has those.
            for axiom in set(theory.step_axioms(step, load)) - set(COUNTER_AXIOMS):
                assert sample.evaluate(axiom), axiom
            after, definitions = (
                interpret(encoding, 3, (p, real.states[p], real.pasts[p])),
                conditions.define_past_after(step),
            )
            (k,) = STATE_KNOWN.axes
            for term in (STATE_KNOWN(k), theory.SENT()):
                for q in real.processes:
                    assert sample.evaluate(expand(term, definitions), {k: q}) == after.evaluate(term, {k: q})
    assert own_receipts > 10


def test_no_hint_is_given_for_a_send_that_fails_with_own_messages_too(tmp_path):
    source = (CASES.parent / "models" / "barrier_bug.py").read_text()
    source = source.replace("        header =", "        assert message.number < 3\n        header =")
    (file := tmp_path / "m.py").write_text(source.replace("if all(", "if True or all("))
    with pytest.raises(ModelError) as caught:
        check(str(file), property="Delivery")
    assert "AssertionError" in str(caught.value) and "hint:" not in str(caught.value)


def test_the_hint_names_delivery_since_another_violation_may_stay():
    model = f"{Path(__file__).parents[1]}/cases/check/tuple_order.py"
    hint, verdict, *_ = str(check(model)).splitlines()
    assert hint.startswith("hint: the violation of Delivery disappears if") and LINE in hint
    assert verdict.startswith("violated: CausalOrder, Delivery;")
    cured = check(model, sends=3, self="network").properties
    assert (cured["Delivery"].verdict, cured["CausalOrder"].verdict) == ("holds", "violated")
