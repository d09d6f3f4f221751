"""A guessed command or option is pointed to the real one."""

import re

import pytest

from precede.checker.cli import run
from precede.checker.cli.help.guesses import MEANT, TRACE_COMMANDS

GUESSES = {
    "verify ks": "`precede check ks` or `precede prove ks`",
    "help": "`precede --help`",
    "help prove": "`precede prove --help`",
    "simulate ks": "`precede study simulate ks`",
    "trace run.json": "`precede trace show run.json`",
    "trace shw": "'show'",
    "show ks": "`precede list ks`",
    "show run.json": "`precede trace show run.json`",
    "diff ks jang": "`precede compare ks jang`",
    "papers": "`precede claims --list`",
    "export ks --tla": "`precede tlc ks --write-spec FOLDER`",
    "new mine --from ks": "`precede list ks`",
    "check KS -n 3": "'--processes'",
    "check ks -m 3": "'--sends'",
    "prove rst --lose 1": "No proof covers this fault",
    "check ks --liveness": "'--property Delivery'",
}


@pytest.mark.parametrize("guess", GUESSES)
def test_a_guess_is_refused_with_what_it_means(guess, capsys):
    assert run(guess.split()) == 2
    assert GUESSES[guess] in capsys.readouterr().err


@pytest.mark.parametrize("guess", sorted({*MEANT, *TRACE_COMMANDS}))
def test_each_suggested_command_exists(guess, capsys):
    run([guess])
    suggested = re.findall("`precede (.*?)`", capsys.readouterr().err)
    assert {run([*command.split(), "--help"]) for command in suggested} == {0}
