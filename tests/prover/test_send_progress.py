"""`prove` answers for each property that `check` judges, and proves that no sender is blocked for ever."""

from pathlib import Path

import pytest

from precede import check, prove

FILE = Path(__file__).parents[1] / "cases/prove/flow_control.py"
DEFAULTS = ["CausalOrder", "Delivery", "Integrity", "SendProgress"]
pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("without_counterexample_search")]


def attempt(name, **options):
    return prove(f"{FILE}:{name}", sends=2, seeds=1, **options)


@pytest.mark.sample(2, always=["Clocks"])
@pytest.mark.parametrize("name", ["Clocks", "Window", "UnicastWindow", "Credits", "StopAndWait"])
def test_a_right_sender_gets_all_default_properties(name):
    found = attempt(name)
    assert (found.exit_code, found.result.proved, found.restrictions) == (0, DEFAULTS, [])


@pytest.mark.sample(2, always=["FullLate"])
@pytest.mark.parametrize("name", ["FullLate", "StaleLate", "RefusedLate", "LostLate", "DoubledLate", "SilentLate"])
def test_a_sender_that_blocks_late_is_not_proved(name):
    found = attempt(name)
    assert (found.exit_code, found.result.proved) == (3, DEFAULTS[:-1])
    assert "flow_control.py, line" in found.json["properties"]["SendProgress"]["reason"]


@pytest.mark.parametrize("name", ["FullLate", "StaleLate", "RefusedLate", "LostLate", "DoubledLate", "SilentLate"])
def test_the_late_senders_do_block_once_their_numbers_are_small(name, tmp_path):
    source = FILE.read_text().replace("LATE = 1_000_000", "LATE = 0").replace(">= 16", ">= 1")
    if name == "StaleLate":  # two acknowledgements must be in transit at once
        source = source.replace(">= 1:", ">= 2:")
    (tmp_path / "early.py").write_text(source.replace("k: 8", "k: 1").replace("n > 8", "n > 1"))
    found = check(f"{tmp_path}/early.py:{name}", processes=2, sends=5, property="SendProgress")
    assert found.properties["SendProgress"].verdict == "violated"


@pytest.mark.parametrize(
    ("name", "options", "clause"),
    [
        ("Waived", {}, "SendProgress was not checked"),
        ("FullLate", {"property": "Delivery"}, "Integrity and SendProgress were not checked"),
    ],
    ids=["waives", "property"],
)
def test_the_verdict_names_what_is_left_out(name, options, clause):
    found = attempt(name, **options)
    assert found.exit_code == 0 and found.restrictions == [clause] and found.lines()[1].endswith(clause)


@pytest.mark.every_change
def test_send_progress_covers_exactly_the_sends_that_the_class_declares():
    found = attempt("Declared")
    assert found.proved and found.restrictions[0].startswith("SendProgress covers only the 1,000,000 sends")
    assert attempt("OneTooFew").result.proved == DEFAULTS[:-1]


def test_a_relay_that_delivers_twice_late_is_not_proved():
    found = prove(str(FILE.with_name("flood_twice.py")), sends=2, seeds=1)
    assert found.exit_code == 3 and "Integrity" not in found.result.proved


def test_send_progress_can_be_asked_for_alone():
    assert attempt("FullLate", property="SendProgress").result.verdicts == {
        "CausalOrder": "proved",
        "SendProgress": "open",
    }
