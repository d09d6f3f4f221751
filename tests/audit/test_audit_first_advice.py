"""Routine and excluded lines raise no doubt, and the first command that an audit prints gives a verdict."""

import json
import re
from pathlib import Path

import pytest

import precede
from precede.checker.cli import run
from tests.common.fixtures.audit_logs import write_log
from tests.common.support.platforms import split_command


@pytest.fixture(autouse=True)
def in_new_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def follow_first_command(text):
    return run(split_command(re.search(r"precede (audit .*)", text)[1]))


@pytest.mark.parametrize(
    ("between", "code"),
    [
        ({"level": "info", "msg": "partitions revoked"}, 0),
        ({"level": "info", "msg": "offsets committed", "offset": 4}, 0),
        ({"level": "warn", "msg": "partitions revoked"}, 3),
        ({"level": "info", "msg": "will retry later"}, 3),
        ({"level": "info", "msg": "put back", "offset": 4}, 3),
    ],
    ids=str,
)
def test_a_routine_line_of_the_level_info_reports_no_failure(between, code):
    records = [{"level": "info", "msg": "message processed", "offset": n} for n in (1, 2, 3, 4, 5, 6, 4, 5, 6, 7)]
    records[6:6] = [between]
    records.append({"level": "info", "msg": "offsets committed", "offset": 8})
    log = write_log(Path(), "\n".join(map(json.dumps, records)))
    assert precede.audit(log, sequence="offset", allow_repeats=True).exit_code == code


def test_the_level_info_does_not_turn_a_possible_retry_into_a_violation():
    lines = ["Received seq=1", "Received seq=2", "put back", "Received seq=2", "Received seq=3"]
    log = write_log(Path(), "".join(f"INFO {line}\n" for line in lines), "x.log")
    assert precede.audit(log, sequence="seq").exit_code == 3


def test_an_excluded_line_reports_no_failure():
    took = "Took record off stream. Partition: 0, Offset: {}".format
    library = "[Sarama]2026/11/17 09:30:09 parcels/0 :: Reader begins at offset 3."
    log = write_log(Path(), "\n".join([*map(took, (2, 3, 4)), library, *map(took, (3, 5))]), "x.log")
    assert precede.audit(log, sequence="offset", deliver="took", other="sarama").exit_code == 12


@pytest.mark.parametrize(("fetched", "code"), [((1, 2, 3, 4, 5, 6), 0), ((1, 2, 41003, 4, 5, 6), 12)])
def test_the_choice_of_lines_comes_first_if_only_some_have_a_topic(fetched, code):
    lines = (f"request topic:parcels offset:{n}\nFetched item at offset {got}\n" for n, got in enumerate(fetched, 1))
    result = precede.audit(write_log(Path(), "".join(lines), "app.log"), sequence="offset")
    assert "--deliver WORD" in result.json["answer"] and follow_first_command(str(result)) == code
    assert follow_first_command(result.json["templates"]["as_one_stream"]) == 12


@pytest.mark.parametrize(
    ("log", "options"),
    [
        ("process,kind,id\na,send,1\na,send,2\nb,deliver,1\nb,deliver,2\n", {}),
        ("offset\n1\n2\n", {"sequence": "offset"}),
    ],
    ids=["sends", "sequence"],
)
def test_a_folder_with_other_files_leads_with_the_command(log, options):
    files = {"shop.csv": log, "settings.json": '{\n  "retries": 3\n}\n', "notes.txt": "Paged at half past nine.\n"}
    for name, text in files.items():
        write_log(Path(), text, name)
    result = precede.audit(".", **options)
    assert result.exit_code == 3 and follow_first_command(result.json["answer"]) == 0
    assert str(result).count("precede audit") == 1
