"""Tests of the command line's layout: modes such as `check --sizes`, grouped help, and shell completion."""

import json
import re

import pytest
from click.shell_completion import ShellComplete

from precede.checker.cli import cli, run
from precede.checker.cli.help.pages import COMMAND_GROUPS, COMMON_OPTIONS
from precede.models.catalog import CLASSES


def run_and_capture(line, capsys):
    code = run(line.split())
    return code, capsys.readouterr().out


@pytest.mark.parametrize(
    ("line", "reason"),
    [
        ("check ks --steps 3", "--steps needs --engine z3"),
        ("check ks --runs 3 --no-strict", "--runs cannot be used with --no-strict"),
        ("check ks --engine z3 --lose 1", "--lose cannot be used with --engine z3"),
        ("check ks --engine z3 --steps 99", "--steps 99: give 1 to 40"),
        ("check ks --sizes --search dfs", "--search cannot be used with --sizes"),
        ("bench rst --rounds 2", "--rounds needs a range of sends"),
        ("bench rst --case ks", "--case needs the suite"),
        ("bench --libraries --case ks", "the bugs are yjs-297"),
        ("bench --libraries --runtime", "cannot be used with --libraries"),
        ("bench --case fast", "the cases are own-model, four-processes"),
        ("bench --baseline no-such-command", "there is no such command"),
        ("bench --sends many", "write a number such as 5, or a range"),
        ("bench --sends 3..2", "from fewer sends to more"),
        ("claims -o page.md", "--output needs --findings"),
    ],
)
def test_an_option_that_does_not_fit_the_mode_is_refused(line, reason, capsys):
    assert run(line.split()) == 2
    (error,) = capsys.readouterr().err.splitlines()
    assert reason in error


@pytest.mark.slow
def test_prove_accepts_every_channel_that_the_function_accepts(capsys):
    code, out = run_and_capture("prove synchronous --channel rendezvous --sends 2 --seeds 1 --json -", capsys)
    assert (code, json.loads(out)["verdict"]) == (0, "proved")


def test_the_help_of_check_lists_every_option_in_one_group(capsys):
    flags = [each.opts[-1] for each in cli.commands["check"].params if each.name != "model"]
    _, sections = run_and_capture("check --help", capsys)[1].split("Model and properties:")
    assert sorted(re.findall(r"^  (?:-\w, )?(--[a-z-]+)", sections, re.MULTILINE)) == sorted([*flags, "--help"])
    faults = sections.partition("Faults:")[2].partition("External programs:")[0]
    assert re.findall(r"^  (--[a-z-]+)", faults, re.MULTILINE) == [
        "--duplicate",
        "--lose",
        "--crash",
        "--restart",
        "--partial-sends",
    ]


@pytest.mark.slow
def test_claims_and_readings_are_decided_together(capsys):
    claims, readings, both = (
        run_and_capture(f"claims --list {flag}", capsys)[1] for flag in ("", "--readings", "--all")
    )
    rows = [len(re.findall(r"^  [A-Z]+-", text, re.MULTILINE)) for text in (claims, readings, both)]
    assert rows[2] == rows[0] + rows[1] > 600 and f"in total {rows[0]} claims and {rows[1]} readings: " in both
    document = json.loads(run_and_capture("claims RST-1b C-KS-V2 --quick --json -", capsys)[1])
    assert {row["id"] for row in document["rows"]} >= {"RST-1b", "C-KS-V2"}


def test_the_help_lists_every_visible_command_in_one_group(capsys):
    grouped = [name for commands in COMMAND_GROUPS.values() for name in commands]
    assert sorted(grouped) == sorted(cli.commands)
    assert re.findall(r"^  ([a-z][a-z-]+)  +[A-Z]", run_and_capture("--help", capsys)[1], re.MULTILINE) == grouped


def test_the_list_has_each_algorithm_once_with_its_variants_under_it(capsys):
    table = run_and_capture("list", capsys)[1].partition("\n\n")[0]
    shown = {}
    for name, below in re.findall(r"^(\S+) .*((?:\n .*)*)", table, re.MULTILINE):
        shown |= {name: None} | dict.fromkeys(re.findall(r"[\w-]+", below.partition("variants:")[2]), name)
    models = json.loads(run_and_capture("list --json -", capsys)[1])["models"]
    assert [model["name"] for model in models] == list(CLASSES)
    assert shown == {model["name"]: model["variant_of"] for model in models}
    assert (shown["ks-sparse"], shown["bss-groups"], shown["bss"]) == ("ks", "bss", None)
    assert [name for name in CLASSES if name.rpartition("-")[0] in CLASSES and not shown[name]] == []


def list_command_names(command=cli, name=""):
    yield name
    for word, below in getattr(command, "commands", {}).items():
        yield from list_command_names(below, f"{name} {word}".strip())


@pytest.mark.parametrize("columns", [80, 100])
def test_every_short_help_fits_one_screen_and_points_to_the_long_one(columns, capsys, monkeypatch):
    monkeypatch.setenv("COLUMNS", str(columns))
    for name in (*list_command_names(), "tlc --all", "tlc --which", "tlc --install"):
        code, text = run_and_capture(f"{name} -h", capsys)[:2]
        lines = text.splitlines()
        assert code == 0 and len(lines) <= 30 and max(map(len, lines)) <= columns, text
        assert lines[-1].startswith(f"`{' '.join(['precede', *name.split()])} --help`")
        if name in COMMON_OPTIONS:
            shown = re.findall(r"^  (?:-\w, )?(--[a-z-]+)", text, re.MULTILINE)
            assert sorted(shown) == sorted(COMMON_OPTIONS[name].split()), name


def test_tables_need_verbose_but_steps_that_never_ran_are_always_named(capsys):
    short, long = (run_and_capture(f"check ks --sends 1 {flag}", capsys)[1] for flag in ("", "--verbose"))
    assert "peak memory" in long and "SND(1)" in long and "peak memory" not in short and "SND(1)" not in short
    assert "never executed: RCV(4) first test" in short


@pytest.mark.parametrize(
    ("line", "offered"),
    [
        ("check bs", ["bss", "bss-groups", "bss-changed"]),
        ("check ks --reading ks-2", ["KS-2a", "KS-2b"]),
        ("check rst --reading KS", []),
        ("check ks --property Ca", ["CausalOrder"]),
        ("check sa --property C-SA-COL", ["C-SA-COL"]),
    ],
)
def test_the_shell_completes_models_readings_and_properties(line, offered):
    *words, prefix = line.split()
    found = ShellComplete(cli, {}, "precede", "_PRECEDE_COMPLETE").get_completions(words, prefix)
    assert [item.value for item in found] == offered
