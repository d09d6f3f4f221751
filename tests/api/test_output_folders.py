"""A job in a used `--out` folder gives the result of a new folder, and replaces an earlier result only as a whole."""

import json
import os
import runpy
import shutil
from pathlib import Path

import pytest

import precede
from precede.checker.api.paper_study import StudyOptions, run_study
from precede.checker.audit import runner
from precede.checker.cli import run
from precede.checker.simulation.compare import plan
from precede.checker.simulation.study import job
from precede.checker.simulation.study.points import run_point
from precede.checker.simulation.study.tables import finished_keys
from precede.checker.support.errors import ModelError, UsageError
from tests.common.support.released import unpack_folders

pytestmark = pytest.mark.slow
TESTS = Path(__file__).parents[1]
BUG = "delivered=out", "delivered=sorted(out)"


@pytest.fixture(autouse=True)
def in_copy_of_cases(tmp_path, monkeypatch):
    monkeypatch.chdir(shutil.copytree(TESTS / "cases" / "again", tmp_path / "work"))


def edit(file, old, new):
    text = Path(file).read_text()
    assert old in text
    Path(file).write_text(text.replace(old, new))


def read_visible_files(folder):
    return {path: path.read_bytes() for path in Path(folder).rglob("[!.]*.*") if ".next" not in path.parts}


def explore(model="queue_model.py", out="out", **options):
    result = precede.explore(model, sends=2, out=out, **options)
    return result.exit_code, "\n".join(result.as_json()["notes"])


def query_states(folder):
    return precede.query(folder, "SELECT count(*) FROM states")


def interrupt(module, name, after, start):
    """Call `start`, and interrupt it once a function has been called `after` times."""
    real, calls = getattr(module, name), []

    def call(*arguments):
        if len(calls) == after:
            raise KeyboardInterrupt
        calls.append(arguments)
        return real(*arguments)

    with pytest.MonkeyPatch.context() as patch, pytest.raises(KeyboardInterrupt):
        patch.setattr(runner, "MAX_BATCH_EXECUTIONS", 1)
        patch.setattr(module, name, call)
        start()


@pytest.mark.parametrize(
    ("file", "change", "options"),
    [("queue_model.py", BUG, {}), ("limit.py", ("<= 9", "<= 0"), {"model": "ks", "property": "limit.py:small"})],
    ids=["model", "property"],
)
def test_an_exploration_follows_an_edit_in_both_directions(file, change, options):
    assert explore(**options)[0] == 0
    edit(file, *change)
    assert explore(**options)[0] == explore(out="new", **options)[0] == 12
    assert query_states("out").rows == query_states("new").rows
    edit(file, *reversed(change))
    assert explore(**options)[0] == 0
    assert "resumed" not in explore(**options)[1]


@pytest.mark.parametrize(
    ("line", "file", "text"),
    [
        ("from parts.flags import STRICT", "parts/flags.py", "STRICT = 1"),
        ("import json, pathlib; STRICT = json.loads(pathlib.Path('parts/a.json').read_text())", "parts/a.json", "1"),
    ],
    ids=["imported", "data"],
)
def test_an_unfinished_exploration_resumes_in_a_copy_until_a_file_changes(line, file, text, monkeypatch):
    Path("parts").mkdir()
    Path(file).write_text(text)
    edit("tuned.py", "from settings import STRICT", line)
    assert explore("tuned.py", max_states=3)[0] == 3
    monkeypatch.chdir(shutil.copytree(".", "../copy"))
    assert "resumed at level" in explore("tuned.py", max_states=20)[1]
    edit(file, "1", "0")
    code, notes = explore("tuned.py")
    assert code == 12 and f"not resumed: {Path(file)} changed" in notes


def test_a_file_that_a_property_opens_in_a_call_counts():
    Path("limit.txt").write_text("9")
    edit("limit.py", "9", "int(Path('limit.txt').read_text())\nfrom pathlib import Path")
    assert explore("ks", property="limit.py:small", max_states=20)[0] == 3
    edit("limit.txt", "9", "0")
    code, notes = explore("ks", property="limit.py:small")
    assert code == 12 and "not resumed: limit.txt changed" in notes


def test_the_work_of_an_object_is_not_resumed():
    assert explore("ks", property=runpy.run_path("limit.py")["small"], max_states=20)[0] == 3
    edit("limit.py", "9", "0")
    code, notes = explore("ks", property=runpy.run_path("limit.py")["small"])
    assert code == 12 and "cannot see whether small has changed" in notes


def test_tables_stay_until_a_new_search_has_finished():
    explore()
    before = read_visible_files("out")
    edit("queue_model.py", "message.sender - 1", "message.sender + 0")
    with pytest.raises(ModelError):
        explore()
    edit("queue_model.py", "+ 0", "- 1")
    edit("queue_model.py", *BUG)
    assert "keeps the tables of the earlier search" in explore(max_states=20)[1]
    assert read_visible_files("out") == before and "of an earlier search" in query_states("out").notes[0]
    code, notes = explore()
    assert code == 12 and "resumed at level" in notes and "earlier" not in str(query_states("out").notes)


@pytest.mark.parametrize(("to_the_end", "packets"), [(False, "48"), (True, "96")])
def test_a_query_says_if_the_search_ended_early(to_the_end, packets, capsys, caplog):
    edit("limit.py", "9", "0")
    explore("ks", property="limit.py:small", to_the_end=to_the_end)
    assert run(["query", "out", "SELECT count(*) FROM packets"]) == 0
    printed = capsys.readouterr()
    assert packets in printed.out and ("ended early" in printed.err) != to_the_end
    query_states("out")
    assert ("ended early" in caplog.text) != to_the_end


@pytest.fixture
def logs():
    for name in "ab":
        Path("logs", name).mkdir(parents=True)
        shutil.copy("chat.log", Path("logs", name))
    return Path("logs")


def test_logs_under_another_name_are_counted_once(logs):
    precede.audit(logs, out="out")
    assert "for the 4 deliveries" in str(precede.audit(logs.absolute(), out="out"))
    precede.audit(logs.absolute(), out="new")
    assert {path.name for path in Path("out").rglob("*")} == {path.name for path in Path("new").rglob("*")}


def test_an_audit_of_another_version_stays_until_it_is_computed_again(logs):
    precede.audit(logs, out="out")
    edit("out/audit.json", '"precede ', '"precede 0.')
    before = read_visible_files("out")
    interrupt(runner, "audit", 1, lambda: precede.audit(logs, out="out"))
    assert read_visible_files("out") == before
    assert [precede.audit(logs, out="out").as_json()["taken_from_out"] for _ in range(2)] == [1, 2]


def test_a_new_audit_replaces_old_diagrams_but_not_the_files_of_the_user():
    Path("chat.log").write_text("a sends m1 to b\na sends m2 to b\nb delivers m2\nb delivers m1\n")
    precede.audit("chat.log", out="kept")
    ours = set(Path("kept").glob("*/*"))
    users = {Path("kept", name) for name in ("diagrams/mine.pdf", "diagrams/ticket-42.svg", "shiviz/before.log")}
    users |= {Path("kept/shiviz/chat-20260201.log"), Path("kept/diagrams/chat-20260201-1200.svg")}
    for file in (*users, Path("kept/diagrams/old-26f8fa27-9.svg"), Path("kept/shiviz/old-26f8fa27.log")):
        file.touch()
    precede.audit(Path("chat.log").absolute(), out="kept")
    assert set(Path("kept").glob("*/*")) == ours | users


def test_an_edited_log_is_named():
    precede.audit("chat.log", out="out")
    edit("chat.log", "\n", "\n\n")
    with pytest.raises(UsageError, match=r"chat\.log changed"):
        precede.audit("chat.log", out="out")


@pytest.mark.skipif(os.name != "posix", reason="needs the time of the last change of an inode")
def test_a_replaced_log_with_the_same_size_and_time_is_audited_again():
    precede.audit("chat.log", out="out")
    os.replace(shutil.copy2("chat.log", "other.log"), "chat.log")
    assert precede.audit("chat.log", out="out").as_json()["taken_from_out"] == 0


@pytest.mark.parametrize("is_edited", [False, True])
def test_an_unfinished_audit_resumes_only_with_the_same_model(logs, is_edited):
    Path("mine.py").write_text("from precede.models.rst import RST\nclass Mine(RST): pass\n")
    interrupt(runner, "audit", 1, lambda: precede.audit(logs, model="mine.py:Mine", out="out"))
    edit("mine.py", "pass", "..." if is_edited else "pass")
    report = precede.audit(logs, model="mine.py:Mine", out="out").as_json()
    assert report["taken_from_out"] == (0 if is_edited else 1)
    assert ("mine.py changed" in str(report["notes"])) == is_edited


def test_an_audit_follows_an_imported_constant():
    precede.run("tuned.py:Tuned", questions=3, out="logs")
    assert precede.audit("logs", model="tuned.py:Tuned", out="kept").exit_code == 0
    edit("settings.py", "True", "False")
    assert precede.audit("logs", model="tuned.py:Tuned", out="kept").exit_code == 12
    assert json.loads(Path("kept/summary.json").read_text())["exit_code"] == 12


def test_logs_stay_until_a_new_run_has_ended():
    precede.run("rst", questions=2, out="logs")
    before = read_visible_files("logs")
    edit("queue_model.py", "out = []", "out = [1 / 0]")
    with pytest.raises(ModelError):
        precede.run("queue_model.py:Queue", questions=2, out="logs")
    assert read_visible_files("logs") == before
    precede.run("ks", questions=3, out="logs")
    assert read_visible_files("logs") != before and precede.audit("logs", model="ks").exit_code == 0


def test_a_study_of_another_version_stays_until_it_is_computed_again(monkeypatch):
    def run_without_spark(points, out, *_):
        (out / "points").mkdir(exist_ok=True)
        missing = [point for point in points if point.key not in finished_keys(out)]
        for point in missing:
            job.write_point(out, run_point(point))
        return len(missing)

    monkeypatch.setattr(job, "run_points", run_without_spark)
    shutil.copytree(unpack_folders("0.11-865e979f", Path("released")) / "study", "out")
    for name in ("figure-2.svg", "ks-vs-rst.svg"):
        Path("out/figures", name).touch()
    before = read_visible_files("out")
    options = StudyOptions(name="jang", out="out", scale=0.0002, seeds=1, base_only=True)
    interrupt(job, "write_point", 4, lambda: run_study(options))
    assert read_visible_files("out") == before
    assert [run_study(options).new_points for _ in range(2)] == [26, 0]
    assert Path("out/figures/ks-vs-rst.svg").exists() and not Path("out/figures/figure-2.svg").exists()
    assert precede.study_claims("out").exit_code == 0


def test_an_interrupted_comparison_keeps_the_earlier_table():
    options = {"processes": 3, "seeds": 2, "measured": 20, "warmup": 5, "out": "out"}
    precede.study_compare("queue_model.py", **options)
    before = read_visible_files("out")
    interrupt(plan, "measure", 1, lambda: precede.study_compare("queue_model.py", **options))
    assert read_visible_files("out") == before
