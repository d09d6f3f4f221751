"""Ordinary logs, in the shapes of public reports, are read, and each command that their audit prints is followed."""

import shutil
from pathlib import Path

import pytest

from precede import audit
from precede.checker.audit.readers.csv_tables import find_header
from precede.checker.audit.readers.vocabulary import Vocabulary
from precede.checker.cli import run as run_cli
from tests.common.support.platforms import split_command


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(shutil.copytree(Path(__file__).parents[1] / "cases" / "logs" / "reported", tmp_path / "logs"))


@pytest.fixture
def run(capsys):
    """Run a command, or the one at the end of a line of advice. Return its exit code and its lines."""

    def run(text):
        arguments = split_command(text.rpartition("precede audit ")[2])
        return run_cli(["audit", *arguments]), capsys.readouterr().out.splitlines()

    return run


@pytest.mark.parametrize("name", ["received_at", "sent_at", "consumedAt", "Received", "ack_time"])
@pytest.mark.parametrize("separator", ",;\t")
def test_the_name_of_a_column_may_have_a_verb(name, separator, run):
    text = Path("received-at.csv").read_text()
    Path("log.csv").write_text(text.replace("received_at", name).replace(",", separator))
    code, lines = run("log.csv --sequence offset")
    assert code == 12 and "got offset 8 after 9" in lines[0]


def test_the_rows_below_such_a_header_may_all_have_json(run):
    rows = [f'2026-01-01T10:00:0{n},{event},m1,"{{""n"":1}}"' for n, event in enumerate(["a,send", "b,deliver"])]
    Path("log.csv").write_text("\n".join(["received_at,process,event,message,payload", *rows]))
    [log] = audit("log.csv").as_json()["logs"]
    assert (log["format"], log["events"]) == ("CSV", 2)


def test_a_table_of_messages_may_have_a_column_sent_at():
    [log] = audit("sent-at.csv").as_json()["logs"]
    assert (log["format"], log["events"]) == ("CSV", 2)


@pytest.mark.parametrize("lines", [["node,send,message"], ["node,send,message", "other,receive,message"]])
def test_an_event_with_known_names_is_no_header(lines):
    assert find_header(list(enumerate(lines, 1)), (), Vocabulary()) is None


@pytest.mark.parametrize("separator", ["|", "\x01", ";", " "])
@pytest.mark.parametrize(
    ("name", "exit_code", "answer"),
    [("fix-healthy.log", 0, "rises for each `49`"), ("fix-reset.log", 12, "1 after 495 (line 7) for key VENUE")],
)
def test_the_two_sides_of_a_fix_session_are_told_apart(name, exit_code, answer, separator, run):
    Path(name).write_text(Path(name).read_text().replace("|", separator))
    code, (_, advice, *_) = run(f"{name} --sequence 34")
    assert code == (exit_code or 3) and advice.endswith("--key 49")
    code, (headline, *_) = run(advice)
    assert code == exit_code and answer in headline


@pytest.mark.parametrize("options", ["", "--field text="])
def test_the_advice_for_the_members_of_a_group_leads_to_their_repeats(options, run):
    code, lines = run(f"member1.log member2.log --sequence Offset --deliver got --other starting,stopping {options}")
    assert code == 3 and "--deliver WORD" not in lines[0]
    for _ in range(1 if options else 2):  # one question is about the files, and the other about the wording
        code, lines = run(next(line for line in lines if "precede audit " in line))
    assert code == 12 and "in demo/1; 3 repeats in 11 records" in lines[0]


def test_the_field_in_which_records_of_one_position_differ_is_named(run):
    code, (headline, *_) = run("updates.json --sequence message_id")
    assert code == 3 and "the consumer's (`update_id`), so" in headline


def test_sorting_by_time_is_not_advised_while_the_times_rise(run):
    code, lines = run("watch.log --sequence version")
    assert code == 12 and not any("--order time" in line for line in lines)


@pytest.mark.parametrize(("twin", "exit_code"), [("ok", 0), ("bad", 12)])
@pytest.mark.parametrize(
    ("name", "field"), [("heads", "receipt"), ("rpc", "params.result.number"), ("monitor", "note"), ("fetch", "offset")]
)
def test_two_swapped_records_are_found_in_the_output_of_a_client(name, field, twin, exit_code):
    assert audit(f"{name}-{twin}.log", sequence=field).exit_code == exit_code


@pytest.mark.slow
@pytest.mark.parametrize(("twin", "exit_code"), [("ok", 0), ("bad", 12)])
def test_bare_numbers_need_a_parser(twin, exit_code, run):
    assert run(f"bare-{twin}.log --sequence number")[0] == 153
    assert audit(f"bare-{twin}.log", sequence="number", parser=r"(?<number>\d+)").exit_code == exit_code


@pytest.mark.slow
def test_the_advice_for_a_browsers_console_finds_the_swap(run):
    code, lines = run("console-bad.log --sequence got")
    assert code == 3 and run(next(line for line in lines if "precede audit" in line))[0] == 12
    assert run("console-ok.log --sequence got")[0] == 0
