"""Mistakes of programs and replicas that the runs of the default bound do not show by themselves."""

import sys
from pathlib import Path

import pytest

import precede
from precede.checker.programs import examples

CASES = Path(__file__).parents[1] / "cases" / "verdict"
ADAPTER = Path(next(iter(examples.__path__))) / "maelstrom.py"

pytestmark = pytest.mark.slow


def test_a_program_that_delivers_its_own_messages_twice_violates_integrity():
    program = [sys.executable, CASES / "node_own.py"]
    result = precede.check(program=program, processes=2, sends=1)
    assert (result.exit_code, result.properties["Integrity"].verdict) == (12, "violated")
    assert precede.check(program=program, processes=2, sends=1, self="forbidden").exit_code == 3


@pytest.mark.parametrize(("mode", "code"), [("noack", 3), ("nosrc", 75), ("badinit", 75), ("busy", 0)])
def test_a_maelstrom_node_passes_only_if_maelstrom_would_accept_it(mode, code):
    program = [sys.executable, ADAPTER, sys.executable, CASES / "maelstrom_node.py", mode]
    try:
        assert precede.check(program=program, processes=2).exit_code == code
    except precede.PrecedeError as error:
        assert error.exit_code == code


def test_views_that_are_equal_only_as_text_do_not_converge():
    result = precede.check(replica=f"{CASES / 'replicas.py'}:Opaque", processes=2, sends=2)
    assert result.exit_code == 3 and "compared only by their repr" in result
