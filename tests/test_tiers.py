"""Tests of how tests are run: CI's selection, the skips that it allows, and the release command."""

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

from tests.common.support import tiers
from tests.common.support.journal import append_entry
from tests.common.support.pinned_failures import is_pinned
from tests.common.support.sampling import EFFORT, SEED, draw_cases, fill_budget
from tests.common.support.tiers import CI_SHARDS, STALE_IDS, find_shard, find_stale_ids, parse_ci_shard

ROOT = Path(__file__).parent.parent


def test_the_budget_of_a_mutant_goes_to_many_functions_before_many_cases_of_one():
    durations = {f"many[{case}]": 0.95 for case in range(9)} | {"single": 2.45, "long": 60.0}
    assert fill_budget(durations, 5) == ["many[0]", "many[1]", "single"]
    assert set(fill_budget(durations, 72)) == set(durations)


def test_a_mutant_is_caught_by_a_verdict_but_not_by_wording_or_a_number_of_conditions():
    verdicts = ["assert ('holds' == 'violated' or False)", "Failed: DID NOT RAISE Unsupported", "assert 0 == 12"]
    pinned = [
        "AssertionError: Regex pattern did not match.",
        "assert 'it holds' == 'it is true'",
        "assert (2 == 2 and 'each other' in 'precede: no')",
        "assert 41 == 42\n +  where 41 = Outcome().conditions",
    ]
    assert list(filter(is_pinned, verdicts + pinned)) == pinned


def test_an_id_is_stale_if_its_test_was_renamed_or_its_file_moved(tmp_path):
    for file in ("collected.py", "other.py"):
        (tmp_path / file).touch()
    recorded = ["collected.py::test[1]", "collected.py::test[2]", "other.py::test", "moved.py::test"]
    assert find_stale_ids(recorded, ["collected.py::test[1]"], tmp_path) == ["collected.py::test[2]", "moved.py::test"]


def test_every_recorded_duration_belongs_to_a_test(pytestconfig):
    stale = pytestconfig.stash[STALE_IDS]
    if (SEED, EFFORT, sys.platform) != (0, 1, "linux"):  # these choose other cases, or give them other ids
        stale = [test for test in stale if "[" not in test]
    assert stale == [], "give these tests their new ids in tests/durations.txt, or delete the lines of removed ones"


def test_no_id_has_the_path_of_the_checkout(request):
    """The id decides the shard, so shards that run in different folders could all leave such a test out."""
    assert [item.nodeid for item in request.session.items if str(ROOT) in item.nodeid] == []


def test_a_sample_has_every_value_before_it_repeats_one_and_other_seeds_reach_all_cases():
    cases = {f"{model}-{bound}": {model, bound} for model in "abc" for bound in "123"}
    samples = [draw_cases(cases, 3, seed) for seed in range(20)]
    assert {"".join(sorted("".join(sample))) for sample in samples} == {"---123abc"}
    assert set().union(*samples) == set(cases)
    assert samples[0] == draw_cases(dict(reversed(cases.items())), 3, 0)


def test_every_recorded_test_has_its_turn_once_in_a_cycle_of_commits():
    assert {find_shard(test, CI_SHARDS) for test in tiers.read_durations()} == set(range(1, CI_SHARDS + 1))


@pytest.mark.slow
def test_the_shard_changes_with_each_commit_also_in_a_shallow_clone(project, tmp_path, tmp_path_factory, monkeypatch):
    shallow_shards = set()
    for commits in range(1, 6):
        project(*["pass"] * commits)
        monkeypatch.chdir(tmp_path)
        assert parse_ci_shard("HEAD") == commits + 1
        monkeypatch.chdir(tmp_path_factory.mktemp("clone"))
        subprocess.run(["git", "clone", "-q", "--depth=1", tmp_path.as_uri(), "."], check=True)
        shallow_shards.add(parse_ci_shard("HEAD"))
    assert len(shallow_shards) > 1


@pytest.mark.parametrize("is_long", [True, pytest.param(False, marks=pytest.mark.quick)])
def test_a_long_record_moves_a_test_into_the_sweep_unless_it_is_marked_quick(is_long, request, monkeypatch):
    monkeypatch.setattr(tiers, "read_durations", lambda: {request.node.nodeid: 9.0})
    tiers.mark_long_tests([request.node])
    assert bool(request.node.get_closest_marker("sweep")) == is_long


KINDS_OF_TESTS = """
import pytest
@pytest.mark.every_change
def test_marked(): pass
def test_cheap(): pass
@pytest.mark.parametrize("case", range(6))
def test_new(case): pass
@pytest.mark.release_only
def test_new_cluster(): pass
"""


@pytest.mark.slow
def test_ci_runs_the_marked_cheap_and_new_tests_and_the_shard_of_the_commit(project, tmp_path, monkeypatch):
    def list_tests(shard):
        command = [sys.executable, "-m", "pytest", "-q", "--collect-only", f"--ci={shard}"]
        return re.findall(r"::test_(\S+)", subprocess.check_output(command, cwd=tmp_path, text=True))

    monkeypatch.setenv("PYTHONPATH", str(ROOT))
    project(*["pass"] * 1000)
    (tmp_path / "tests/search").mkdir(parents=True)
    (tmp_path / (vital := "tests/search/test_vital.py")).write_text(KINDS_OF_TESTS)
    records = {f"test_some.py::test_{number}": 1 for number in range(1000)}
    records |= {f"{vital}::test_marked": 50, f"{vital}::test_cheap": 1}
    tiers.write_durations(records, tmp_path / "tests" / "durations.txt")

    always, first = list_tests(0), list_tests("HEAD")
    assert always == ["marked", "cheap", *(f"new[{case}]" for case in range(6))]
    assert first[:8] == always, "the longest file comes first"
    project(*["pass"] * 1001)
    assert set(first) & set(list_tests("HEAD")) == set(always) and 8 < len(first) < 25
    assert list_tests(2) == [*first, "1000"]


@pytest.fixture
def project(tmp_path):
    """A function that commits long tests with the given bodies to a new repository."""

    def commit(*bodies):
        tests = [f"@pytest.mark.sweep\ndef test_{number}(): {body}\n" for number, body in enumerate(bodies)]
        (tmp_path / "test_some.py").write_text("import os, pytest\n" + "".join(tests))
        settings = "[pytest]\nmarkers = sweep\n every_change\n release_only\naddopts = -p tests.common.support.tiers\n"
        (tmp_path / "pytest.ini").write_text(settings)
        (tmp_path / ".gitignore").write_text("build/\n__pycache__/\n*.mark\n")
        identity = ["-c", "user.name=test", "-c", "user.email=test@localhost"]
        for arguments in (["init", "-q"], ["add", "."], [*identity, "commit", "-qm", "tests"]):
            subprocess.run(["git", *arguments], cwd=tmp_path, check=True)

    return commit


def release(folder, *options):
    """Return the exit code and the counts of the summary, or else the error."""
    command = [sys.executable, ROOT / ".ci" / "release.py", *options]
    done = subprocess.run(command, cwd=folder, capture_output=True, text=True)
    counts = re.search(r"(\d+ passed, .*); the tests took", done.stdout)
    return done.returncode, counts[1] if counts else done.stderr


@pytest.mark.slow
@pytest.mark.parametrize(("ci", "summary"), [("", "3 skipped"), ("true", "1 failed, 1 skipped, 1 error")])
def test_ci_fails_where_an_oracle_is_missing(project, tmp_path, ci, summary):
    project("pytest.skip('no Java here')", "pytest.skip('no TeX: apt-get install it')")
    (tmp_path / "test_file.py").write_text("import pytest\npytest.importorskip('no_such_solver')\n")
    command = [sys.executable, "-m", "pytest", "-q", "-m", "sweep", "--continue-on-collection-errors"]
    environment = os.environ | {"CI": ci, "PYTHONPATH": str(ROOT)}
    done = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True)
    assert done.stdout.splitlines()[-1].startswith(summary)


@pytest.mark.slow
@pytest.mark.parametrize("workers", ["0", "2"])
def test_a_release_run_resumes_with_the_tests_that_have_not_passed(project, tmp_path, workers):
    project("open('once.mark', 'x').close()", "assert os.path.exists('mended.mark')", "pytest.skip('no TeX')")
    assert release(tmp_path, "-n", workers) == (1, "1 passed, 1 failed, 1 skipped, 0 not run")
    (tmp_path / "mended.mark").touch()
    summary = "2 passed, 0 failed, 1 skipped, 0 not run; 1 failed in an earlier attempt"
    assert release(tmp_path, "-n", workers) == (0, summary)


@pytest.mark.slow
def test_recording_only_raises_durations_and_moves_no_test_into_another_tier(project, tmp_path):
    cases = {  # the record, the measured seconds, and the new record
        "faster": (9.0, 0.1, 9.0),
        "slower": (2.0, 5.0, 5.0),
        "new": (None, 3.0, 3.0),
        "cheap": (0.4, 0.9, 0.9),
        "disturbed": (0.4, 1.5, 0.4),
        "quick": (None, 3.0, None),
        "removed": (7.0, 7.0, None),
    }
    ids = {name: f"tests/search/test_vital.py::test_{name}" for name in cases}
    long_tests = [f"@pytest.mark.sweep\ndef test_{name}(): pass\n" for name in list(cases)[:5]]
    (tmp_path / "tests/search").mkdir(parents=True)
    (tmp_path / "tests/search/test_vital.py").write_text(f"import pytest\n{''.join(long_tests)}def test_quick(): pass")
    file = tmp_path / "tests/durations.txt"
    file.write_text("".join(f"{old} {ids[name]}\n" for name, (old, _, _) in cases.items() if old))
    project()
    head = subprocess.check_output(["git", "rev-parse", "HEAD"], cwd=tmp_path, text=True)[:12]
    journal = tmp_path / "build/release/whole.ndjson"
    journal.parent.mkdir(parents=True)
    for name, (_, seconds, _) in cases.items():
        commit = f"{head} (seed {SEED}, effort {EFFORT:g})"
        append_entry(journal, commit=commit, test=ids[name], outcome="passed", seconds=seconds)

    command = [sys.executable, ROOT / ".ci/release.py", "--summary", "--record"]
    printed = subprocess.check_output(command, cwd=tmp_path, text=True)
    assert tiers.read_durations(file) == {ids[name]: new for name, (_, _, new) in cases.items() if new}
    assert re.findall("not recorded.*: (.*)", printed) == [f"1.5 {ids['disturbed']}", f"3.0 {ids['quick']}"]


@pytest.mark.slow
def test_a_stopped_or_partial_run_is_incomplete_and_a_crash_is_a_failure(project, tmp_path):
    project("pass", "raise KeyboardInterrupt", "os._exit(1)")
    assert release(tmp_path) == (3, "1 passed, 0 failed, 0 skipped, 2 not run")
    assert release(tmp_path, "-n", "1", "-k", "test_2") == (1, "1 passed, 1 failed, 0 skipped, 1 not run")


@pytest.mark.slow
def test_results_of_two_commits_are_never_mixed(project, tmp_path):
    project("pass")
    assert release(tmp_path) == release(tmp_path, "--summary") == (0, "1 passed, 0 failed, 0 skipped, 0 not run")
    (tmp_path / "edited.py").touch()
    code, error = release(tmp_path)
    assert code == 2 and "uncommitted changes" in error
    project("pass", "pass")
    code, error = release(tmp_path)
    assert code == 2 and "has results of commit" in error


@pytest.mark.slow
@pytest.mark.parametrize("setting", ["PYTEST_ADDOPTS=-v", "PYTEST_ADDOPTS=-k test_0", "PYTHONOPTIMIZE=1"])
def test_neither_the_environment_nor_the_folder_hides_a_failure(project, tmp_path, monkeypatch, setting):
    project("pass", "exec('assert False')")
    monkeypatch.setenv(*setting.split("="))
    (tmp_path / "empty").mkdir()
    assert release(tmp_path / "empty") == (1, "1 passed, 1 failed, 0 skipped, 0 not run")


@pytest.mark.slow
def test_a_failure_in_a_shard_counts_although_the_test_has_passed_before(project, tmp_path):
    project("open('once.mark', 'x').close()")
    assert release(tmp_path)[0] == 0
    (tmp_path / "build/release/shard-1-of-1.ndjson").write_text(
        (tmp_path / "build/release/whole.ndjson").read_text().replace("passed", "failed", 1)
    )
    assert release(tmp_path, "--summary") == (1, "0 passed, 1 failed, 0 skipped, 0 not run")


@pytest.mark.slow
@pytest.mark.parametrize("workers", ["0", "1"])
def test_an_edit_stops_the_run_even_if_it_is_undone_and_only_earlier_results_stay(project, tmp_path, workers):
    wait = "\n while not os.path.exists('build/release/whole.ndjson'): pass\n "
    project("pass", f"{wait}open('test_some.py', 'a').write('# edited'); os.system('git checkout -q .')", "pass")
    assert release(tmp_path, "-n", workers) == (3, "1 passed, 0 failed, 0 skipped, 2 not run")


@pytest.mark.slow
def test_a_crash_of_pytest_after_the_last_test_is_a_failure(project, tmp_path):
    (tmp_path / "conftest.py").write_text("def pytest_sessionfinish(session): assert session.config.option.collectonly")
    project("pass")
    assert release(tmp_path) == release(tmp_path, "--summary") == (1, "1 passed, 1 failed, 0 skipped, 0 not run")


@pytest.mark.slow
def test_a_checkout_is_not_tested_with_the_sources_of_another(project, tmp_path):
    project("pass")
    (tmp_path / "checker").mkdir()
    code, error = release(tmp_path)
    assert code == 2 and "does not import precede from this checkout" in error


@pytest.mark.slow
def test_a_test_that_crashes_its_worker_runs_once_and_the_others_go_on(project, tmp_path):
    hook = "def pytest_xdist_make_scheduler(config, log): return Scheduling(config, log)"
    (tmp_path / "conftest.py").write_text(f"from tests.common.support.shared_spark import Scheduling\n{hook}\n")
    project("pass", "open('runs.mark', 'a', buffering=1).write('run\\n'); os._exit(1)", "pass", "pass")
    assert release(tmp_path, "-n", "1") == (1, "3 passed, 1 failed, 0 skipped, 0 not run")
    assert (tmp_path / "runs.mark").read_text() == "run\n"


@pytest.mark.slow
@pytest.mark.parametrize(("options", "effort"), [("--shard 3/2", "1"), ("--sumary", "1"), ("", "ten"), ("", "0")])
def test_a_typing_mistake_is_a_usage_error(project, tmp_path, monkeypatch, options, effort):
    project("pass")
    monkeypatch.setenv("PRECEDE_TEST_EFFORT", effort)
    code, error = release(tmp_path, *options.split())
    assert code == 2 and "Traceback" not in error
