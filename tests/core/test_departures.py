"""Tests that `check` says where a default reading departs from the printed source."""

import pytest

from precede import check
from precede.checker.cli.commands.check import parse_check
from precede.checker.core.departures import DEPARTURES
from precede.models.catalog import CATALOG
from tests.common.support.platforms import split_command


def test_the_reading_of_ks_lookahead_without_lookahead_says_so():
    result = check("ks-lookahead", sends=1, reading="KS-3e")
    assert "(switched off)" in str(result) and "precede check ks-lookahead --reading KS-3a" in str(result)
    assert [notice.split()[0] for notice in result.departures] == ["KS-3e", "KS-2b"]


def test_the_literal_reading_and_an_unchanged_algorithm_get_no_notice():
    assert check("ks", sends=1, reading="KS-2a").departures == check("rst", sends=1).departures == []


@pytest.mark.parametrize("id", DEPARTURES)
def test_a_departure_is_a_default_and_its_command_selects_the_literal_readings(id):
    name = next(n for n, m in CATALOG.items() if id[:-1] in m.readings() and m.readings()[id[:-1]][0].default == id[-1])
    (notice,) = (each for each in check(name, processes=2, sends=1, reading=id).departures if each.startswith(id))
    options = parse_check(split_command(notice.partition("precede check ")[2]))
    assert (options.model, options.readings) == (name, DEPARTURES[id].literal)
    assert notice not in check(name, processes=2, sends=1, reading=options.readings).departures
