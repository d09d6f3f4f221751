"""Every command that measures headers estimates those of a model without methods for sizes."""

from pathlib import Path

import pytest

import precede

CASES = Path(__file__).parents[1] / "cases" / "verdict"
CLOCKS = f"{CASES / 'clocks.py'}:Clocks"


@pytest.mark.slow
def test_a_step_that_only_prunes_is_needed_for_size():
    result = precede.ablate(f"{CASES / 'pruned.py'}:Pruned", processes=2)
    assert [removal.needed_for for removal in result.removals] == [("size",)]
    assert "bytes are estimated" in str(result)


@pytest.mark.slow
def test_all_commands_give_a_clock_of_three_keys_and_counters_24_bytes():
    assert precede.check(CLOCKS, sends=2, sizes=True).json["packets"]["bytes"]["mean"] == 24
    compared = precede.compare(CLOCKS, CLOCKS, sends=2)
    assert compared.json["bytes"]["mean_a"] == 24 and "bytes are estimated" in str(compared)
    simulated = precede.simulate(CLOCKS, processes=3, measured=10)
    assert simulated.figures["bytes"] == 24 and "bytes are estimated" in str(simulated)
