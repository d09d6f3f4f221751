"""The calls of a model at one process: copies, snapshots, the choice of a step, and the errors for its mistakes."""

import threading
from itertools import count

import pytest

from precede.checker.runtime.algorithms import find_code, load_model
from precede.checker.runtime.codec import Codec
from precede.checker.runtime.process import Outcome, Process, Transmission
from precede.models import Message, Model, Packet, Signal, Step
from precede.models.gk import GKAlgorithm
from precede.models.null import Null, NullState
from precede.runtime import AlgorithmError

OWN = Message(2, 1, frozenset({1, 3}))
FIRST, SECOND = Message(1, 1, frozenset({2})), Message(1, 2, frozenset({2, 3}))
ARRIVED = Packet(1, 2, FIRST, None)
COPIES = [Packet(2, 1, OWN, "a"), Packet(2, 3, OWN, "b")]
NO_STEP = "must return a Step, several of them, or None"


class Scripted(Model):
    """Each method returns what its function in `script` makes of the state."""

    direct = False

    def start(self, me, processes):
        return self.script.get("start", lambda *place: place)(me, processes)

    def send(self, state, message):
        return self.script["send"](state)

    def receive(self, state, packet):
        return self.script["receive"](state)

    def signal(self, state, signal):
        return self.script["signal"](state)

    def internal(self, state):
        return self.script["internal"](state)


class Direct(Scripted):
    direct = True


class Semantic(Direct):
    semantic = True


CODE = find_code(Scripted())


def start_script(cls=Scripted, me=2, processes=3, **script):
    model = cls()
    vars(model)["script"] = script
    return Process(model, Codec(CODE), me, processes)


def start_built_in(name):
    model = load_model(name)
    return Process(model, Codec(find_code(model)), 2, 3)


CALLS = {
    "send": lambda process: process.send(OWN, None),
    "receive": lambda process: process.receive(ARRIVED),
    "signal": lambda process: process.receive(Signal(1, 2, None)),
    "internal": lambda process: next(process.list_internal_steps(), None),
}


def call(method, result, cls=Scripted):
    return CALLS[method](start_script(cls, **{method: lambda state: result}))


def read_error(function, *arguments, **options):
    with pytest.raises(AlgorithmError) as caught:
        function(*arguments, **options)
    return str(caught.value)


@pytest.mark.parametrize("method", CALLS)
class TestEveryMethod:
    def test_the_first_alternative_is_taken(self, method):
        steps = [Step("first"), Step("second")]
        for result in (steps[0], steps, tuple(steps), iter(steps)):
            assert call(method, result) == Outcome("first", None, [], (), False)

    def test_no_alternative_means_waiting(self, method):
        assert [call(method, result) for result in (None, [], (), iter([]))] == [None] * 4

    def test_a_result_that_is_no_step_is_refused(self, method):
        for result in (5, False, [None], ("state", [])):
            assert read_error(call, method, result) == f"Scripted.{method} {NO_STEP}"

    def test_an_exception_is_reported_with_its_innermost_place_and_200_characters(self, method):
        def fail(state):
            raise ValueError("x" * 300)

        place = f"line {fail.__code__.co_firstlineno + 1} of {fail.__code__.co_filename}"
        text = read_error(CALLS[method], start_script(**{method: fail}))
        assert text == f"Scripted.{method} raised ValueError: {'x' * 200} ({place})"

    def test_a_value_that_cannot_be_stored_is_named(self, method):
        for step in (Step(threading.Lock()), Step(0, [Signal(2, 1, threading.Lock())])):
            text = read_error(call, method, step)
            assert text.startswith(f"Scripted.{method} returns a state or packet that holds a _thread.lock, which")


@pytest.mark.parametrize(
    ("start", "text"),
    [
        (lambda *_: None, "must return the initial state"),
        (lambda *_: Step(0), "must return the initial state"),
        (lambda *_: 1 / 0, "raised ZeroDivisionError"),
    ],
)
def test_start_must_return_a_state(start, text):
    assert read_error(start_script, start=start).startswith(f"Scripted.start {text}")


def test_an_outcome_has_the_packets_with_the_messages_that_they_carry():
    packets = [Packet(2, 1, OWN, (4, 5)), Signal(2, 2, "token"), Signal(2, 3, [SECOND, FIRST])]
    copy, token, batch = call("send", Step(0, packets)).transmissions
    assert (copy, token) == (Transmission(1, OWN, (4, 5), []), Transmission(2, None, "token", []))
    assert (batch.to, batch.message, batch.carried) == (3, None, [SECOND, FIRST])


def test_the_number_of_a_process_is_compared_by_value():
    process = start_script(me=300, processes=300, send=lambda state: Step(0, [Signal(int("300"), 300, None)]))
    assert process.send(OWN, None).transmissions == [Transmission(300, None, None, [])]


@pytest.mark.parametrize(("kind", "is_atomic"), [(tuple, False), (list, False), (set, True), (frozenset, True)])
def test_only_a_set_is_delivered_atomically(kind, is_atomic):
    delivered = kind([SECOND, FIRST])
    assert call("receive", Step(0, delivered=delivered)) == Outcome(0, None, [], tuple(delivered), is_atomic)


@pytest.mark.parametrize(
    ("step", "text"),
    [
        (Step(0, delivered=[FIRST, OWN]), f"delivers {OWN}, which is no message to 2"),
        (Step(0, delivered=["x" * 99]), f"delivers '{'x' * 59}, which is no message to 2"),
        (Step(0, ["x" * 99]), f"transmits '{'x' * 59}: give Signals, and Packets with one Message each"),
        (
            Step(0, [Packet(2, 1, 7, 8)]),
            f"transmits {Packet(2, 1, 7, 8)}: give Signals, and Packets with one Message each",
        ),
        (Step(0, [Signal(1, 3, None)]), "transmits from 1 to 3, at process 2"),
        (Step(0, [Signal(3, 1, None)]), "transmits from 3 to 1, at process 2"),
        (Step(0, [Signal(2, 0, None)]), "transmits from 2 to 0, at process 2"),
        (Step(0, [Signal(2, 4, None)]), "transmits from 2 to 4, at process 2"),
    ],
)
def test_a_wrong_delivery_or_packet_is_named(step, text):
    assert read_error(call, "signal", step) == f"Scripted.signal {text}"


class TestDirectModels:
    def test_one_copy_for_each_destination_and_one_delivery_are_accepted(self):
        equal_copies = [packet._replace(message=Message(*OWN)) for packet in COPIES]
        assert [sent.to for sent in call("send", Step(0, equal_copies), Direct).transmissions] == [1, 3]
        assert call("receive", Step(0, delivered=[FIRST]), Direct).delivered == (FIRST,)
        assert call("send", None, Direct) is call("receive", None, Direct) is None

    def test_a_message_may_have_hundreds_of_destinations(self):
        message = Message(2, 1, frozenset(range(3, 301)))
        step = Step(0, [Packet(2, to, message, None) for to in message.dests])
        assert (
            len(start_script(Direct, processes=300, send=lambda state: step).send(message, None).transmissions) == 298
        )

    @pytest.mark.parametrize(
        "step",
        [
            Step(0),
            Step(0, COPIES[:1]),
            Step(0, COPIES[:1] * 2),
            Step(0, COPIES * 2),
            Step(0, [COPIES[0], Signal(2, 3, None)]),
            Step(0, [COPIES[0], Packet(2, 2, OWN, None)]),
            Step(0, [COPIES[0], Packet(2, 3, SECOND, None)]),
            Step(0, [COPIES[0], Packet(2, 3, OWN._replace(number=2), None)]),
            Step(0, COPIES, [FIRST]),
        ],
    )
    def test_any_other_send_is_refused(self, step):
        text = "Direct.send must transmit one packet to each destination, or the model say direct = False"
        assert read_error(call, "send", step, Direct) == text
        assert call("send", step)

    @pytest.mark.parametrize(
        "step", [Step(0), Step(0, (), [SECOND]), Step(0, (), [FIRST, FIRST]), Step(0, COPIES[:1], [FIRST])]
    )
    def test_any_other_receipt_is_refused(self, step):
        text = "Direct.receive must only deliver the packet's message, or the model say direct = False"
        assert read_error(call, "receive", step, Direct) == text
        assert call("receive", step)

    def test_only_a_model_that_is_not_direct_and_defines_them_has_internal_steps(self):
        class Quiet(Null):
            direct = False

        processes = start_script(), start_script(Direct), start_built_in(Quiet), start_built_in("null")
        assert [process.has_internal_steps for process in processes] == [True, False, False, False]

    def test_a_built_in_model_gives_the_same_outcomes_as_a_users_subclass(self, monkeypatch):
        class Mine(Null):
            pass

        steps = [Step(NullState(7), delivered=(FIRST,)), Step(NullState(8), delivered=(FIRST,))]
        expected = Outcome(NullState(7), None, [], (FIRST,), False)
        for process in (start_built_in(Null), start_built_in(Mine)):
            assert process.send(OWN, None).transmissions == [Transmission(to, OWN, None, []) for to in (1, 3)]
            for result, outcome in ((steps[0], expected), (steps, expected), (iter(steps), expected), ([], None)):
                monkeypatch.setattr(Null, "receive", lambda *_, result=result: result)
                assert process.receive(ARRIVED) == outcome


class TestDependencies:
    def start(self, steps):
        return start_script(Semantic, send=lambda state: steps, receive=lambda state: Step("got", delivered=[FIRST]))

    def test_the_alternative_with_the_wanted_dependency_is_taken(self):
        process = self.start([Step(event, COPIES, depends_on=event) for event in (1, 0, 2, 1000)])
        assert [process.send(OWN, int(event)).state for event in ("0", "1", "2", "1000")] == [0, 1, 2, 1000]
        assert process.receive(ARRIVED).state == "got"

    def test_a_missing_dependency_is_a_mistake_unless_no_send_is_possible(self):
        process = self.start([Step(0, COPIES, depends_on=0)])
        assert read_error(process.send, OWN, 3) == "Semantic.send offers no step that depends on event 3"
        assert process.receive(ARRIVED).state == "got"
        assert self.start([]).send(OWN, 3) is None
        assert read_error(self.start([5]).send, OWN, 3) == f"Semantic.send {NO_STEP}"

    def test_gk_builds_only_the_wanted_alternative_and_the_given_model_stays_as_it_is(self, monkeypatch):
        built, emission, model = [], GKAlgorithm.emission, load_model("gk")
        process = start_built_in(model)
        monkeypatch.setattr(GKAlgorithm, "emission", lambda *given: built.append(given[-1]) or emission(*given))
        for number, event in enumerate((0, 1, 0, 2), 1):
            process.take(process.send(OWN._replace(number=number), event))
        assert built == [0, 1, 0, 2] and "dependencies" not in vars(model)


def test_at_most_200_internal_steps_are_listed():
    process = start_script(internal=lambda state: map(Step, count()))
    assert [outcome.state for outcome in process.list_internal_steps()] == list(range(200))


class TestStates:
    def test_a_change_in_place_counts_only_when_its_step_is_taken(self):
        seen = []

        def append(state):
            seen.append(list(state))
            state.append(FIRST)
            return Step(state)

        process = start_script(start=lambda *place: list(place), send=append)
        process.send(OWN, None)
        outcome = process.send(OWN, None)
        assert process.list_kept_messages() == []
        process.take(outcome)
        process.send(OWN, None)
        assert seen == [[2, 3], [2, 3], [2, 3, FIRST]] and process.list_kept_messages() == [FIRST]

    @pytest.mark.parametrize("kind", [tuple, list])
    def test_a_step_changes_the_state_if_its_value_differs(self, kind):
        steps = [Step(kind([number])) for number in (4, 5, 6)]
        process = start_script(start=lambda *_: kind([5]), internal=lambda state: steps)
        assert list(map(process.changes_state, process.list_internal_steps())) == [True, False, True]

    @pytest.mark.parametrize("kind", [tuple, list])
    def test_a_packed_state_is_restored(self, kind):
        process = start_script(send=lambda state: Step(state, [Signal(2, 1, repr(state))]))
        process.restore_state(start_script(start=lambda *_: kind([7, FIRST])).pack_state())
        assert process.send(OWN, None).transmissions[0].control == repr(kind([7, FIRST]))
