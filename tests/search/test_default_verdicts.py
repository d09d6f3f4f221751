"""A violation is never only a warning, and "holds" names what it has left out."""

import shutil
from pathlib import Path

import pytest

import precede
from precede.checker.cli import run
from precede.models import Signal
from precede.models.null import Null

CASES = Path(__file__).parents[1] / "cases" / "verdict"


@pytest.fixture(autouse=True)
def cases(tmp_path, monkeypatch):
    monkeypatch.chdir(shutil.copytree(CASES, tmp_path / "cases"))


def explore(model, **options):
    return precede.explore(model, out="states", **options)


def derive(base, line):
    Path("mine.py").write_text(f"import slips\n\nclass Mine(slips.{base}):\n    {line}\n")
    return "mine.py:Mine"


def list_violated(result):
    return [name for name, found in result.properties.items() if found.verdict == "violated"]


@pytest.mark.slow
@pytest.mark.parametrize("job", [precede.check, explore, precede.prove])
@pytest.mark.parametrize(
    ("model", "name"),
    [("slips.py:Blocked", "SendProgress"), ("mute.py:Mute", "SendProgress"), ("slips.py:Twice", "Integrity")],
)
def test_a_blocked_sender_or_a_repeated_delivery_is_the_verdict(job, model, name):
    result = job(model, sends=2)
    assert (result.exit_code, list_violated(result), result.warnings) == (12, [name], [])
    assert result.trace.violation.property == name


@pytest.mark.slow
@pytest.mark.samples
@pytest.mark.parametrize(
    "options", [{"property": "SendProgress", "sends": 2}, {"search": "directed", "sends": 30}], ids=str
)
def test_random_runs_find_a_sender_that_is_blocked_beyond_the_bound(options):
    Path("mute.py").write_text(Path("mute.py").read_text().replace("< 1:", "< 6:"))
    result = precede.check("mute.py:Mute", **options)
    assert (result.exit_code, list_violated(result)) == (12, ["SendProgress"])
    assert result.trace.violation.explanation.endswith("after its first 6 messages")


@pytest.mark.slow
def test_no_theorem_stands_if_a_sender_is_blocked_beyond_the_bound():
    Path("mute.py").write_text(Path("mute.py").read_text().replace("< 1:", "< 10:"))
    result = precede.prove("mute.py:Mute")
    assert (result.exit_code, result.trace.violation.property) == (12, "SendProgress")


def write_refusing(condition, declaration=""):
    text = Path("mute.py").read_text().replace("state[message.sender] < 1", f"not ({condition})")
    Path("mute.py").write_text(f"{text}\n    {declaration}\n")
    return "mute.py:Mute"


@pytest.mark.slow
@pytest.mark.samples
@pytest.mark.parametrize(
    ("job", "condition"),
    [
        (precede.check, "message.sender > 4"),
        (precede.prove, "message.sender > 4"),
        (precede.prove, "message.sender > 1 and message.number > 6"),
    ],
)
def test_the_samples_find_that_only_some_senders_are_blocked(job, condition):
    result = job(write_refusing(condition), sends=2)
    assert (result.exit_code, result.trace.violation.property) == (12, "SendProgress")


@pytest.mark.slow
@pytest.mark.samples
@pytest.mark.parametrize("job", [precede.check, precede.prove])
def test_a_log_of_a_declared_size_is_no_false_alarm(job):
    assert job(write_refusing("message.number > 6", "sends = 6"), sends=2).exit_code == 0


@pytest.mark.slow
@pytest.mark.samples
def test_a_blocked_sender_answers_no_question():
    result = precede.check(write_refusing("message.sender > 4"), sends=2, possible=lambda packet: False)
    assert result.possible["<lambda>"]["answer"] == "never"


@pytest.mark.slow
def test_a_sender_that_only_waits_makes_progress():
    result = precede.check("slips.py:Acked", sends=3)
    assert result and result.properties["SendProgress"].verdict == "holds"


@pytest.mark.slow
@pytest.mark.parametrize(("base", "name"), [("Blocked", "SendProgress"), ("Twice", "Integrity")])
def test_the_verdict_names_a_waived_property(base, name):
    result = precede.check(derive(base, f"waives = ({name!r},)"), processes=2, sends=2)
    assert result and f"{name} was not checked" in result.restrictions


@pytest.mark.slow
def test_the_verdict_names_the_defaults_that_claims_or_options_leave_out():
    assert "Delivery was not checked" in precede.check("slips.py:ExactClaimed", sends=2).restrictions
    result = precede.check("slips.py:Blocked", sends=2, property="CausalOrder")
    assert result and "Delivery, Integrity and SendProgress were not checked" in result.restrictions


def test_only_integrity_and_send_progress_can_be_waived():
    with pytest.raises(precede.PrecedeError, match="give one of Integrity, SendProgress"):
        precede.check(derive("Thrifty", "waives = ('CausalOrder',)"))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("model", "options"),
    [
        ("slips.py:Sized", {"property": "props.py:ack_is_small"}),
        ("slips.py:Sized", {"property": "props.py:ack_is_small", "search": "directed"}),
        ("slips.py:Sized", {"possible": "props.py:is_ack_of_second"}),
        ("slips.py:Acked", {"possible": "props.py:is_ack"}),
    ],
)
def test_a_property_that_raises_on_a_signal_is_an_error(model, options):
    with pytest.raises(precede.PrecedeError, match=r"isinstance\(packet, Signal\)") as raised:
        precede.check(model, sends=2, **options)
    assert raised.value.exit_code == 76


def test_the_advised_test_for_signals_works():
    def is_early(packet):
        return isinstance(packet, Signal) or packet.message.number < 3

    assert precede.check("slips.py:Acked", processes=2, sends=2, property=is_early)


@pytest.mark.parametrize(
    ("model", "options", "text", "code"),
    [("hooks.py:Timeout", {}, r"def optional\(self, state\)", 150), ("clocks.py", {"restart": 1}, "add --crash 1", 2)],
)
def test_what_would_have_no_effect_is_refused(model, options, text, code):
    with pytest.raises(precede.PrecedeError, match=text) as raised:
        precede.check(model, sends=2, **options)
    assert raised.value.exit_code == code


@pytest.mark.slow
def test_agreement_under_crashes_is_checked_with_partial_sends():
    arguments = ["check", "reliable.py", "--sends", "1", "--processes", "3", "--crash", "1", "--set", "bug=1"]
    assert run(arguments) == 12
    assert run([*arguments, "--no-partial-sends"]) == 0


def test_a_model_that_refuses_every_send_fails_within_the_bound():
    class Silent(Null):
        def send(self, state, message):
            return None

    result = precede.check(Silent, sends=2)
    assert (result.exit_code, result.properties["SendProgress"].trace_length) == (12, 0)
    assert "beyond the bound" not in result
