"""Tests of running the registry's evidence in worker processes and of caching its results between commands. The results
must equal those of a single process.

A row of the registry is a claim of a paper or an interpretation of one of its steps. Its evidence is a list of commands
with expected results, and a job is one such run.
"""

import json
import os
from functools import partial

import pytest

from precede.checker.cli import run
from precede.checker.papers import engine_tasks
from precede.checker.papers import session as sessions
from precede.checker.papers.loader import parse_rows
from precede.checker.papers.result_cache import ResultCache
from precede.checker.papers.tasks import Outcome, TaskResult, fast_java_startup
from precede.checker.papers.workers import Job, WorkerPool
from precede.checker.prover.invariants.trial import StrategyTrial
from precede.checker.support.errors import ModelError
from tests.common.support.platforms import needs_posix
from tests.common.support.registry_sessions import session_of

PARENT_PID = os.getpid()


def make_rows(*runs, expect="CausalOrder = 'holds'"):
    text = '[questions]\nKS-2 = "?"\n'
    for number, words in enumerate(runs):
        text += f'[[row]]\nid = "KS-2{chr(97 + number)}"\nabout = "ks"\nstatement = "."\nverdict = "holds up to"\n'
        text += f'[[row.evidence]]\nrun = "{words}"\nexpect = {{ {expect} }}\nquick = true\n'
    return parse_rows(text, "x.toml")


def without_times(found):
    return [
        (d.row.id, d.verdict, d.bounds, [(c.result.engine, c.result.stopped, c.outcomes) for c in d.carried])
        for d in found
    ]


@needs_posix
def test_several_processes_find_what_one_finds(monkeypatch):
    runs = [f"check {model} --sends {sends}" for model in ("ks", "rst") for sends in (1, 2)]
    sequential_results = list(session_of(make_rows(*runs)).decide())
    monkeypatch.setattr(sessions, "worker_count", lambda jobs: 2)
    monkeypatch.setattr(engine_tasks, "model_check", partial(_examine_in_worker_only, engine_tasks.model_check))
    assert without_times(session_of(make_rows(*runs), side_by_side=True).decide()) == without_times(sequential_results)


def _examine_in_worker_only(examine, *arguments, **options):
    assert os.getpid() != PARENT_PID
    return examine(*arguments, **options)


def test_the_counterexample_is_available_after_a_parallel_run(monkeypatch):
    monkeypatch.setattr(sessions, "worker_count", lambda jobs: 2)
    wrong = make_rows("check ks --reading KS-2a --sends 3", expect="Minimality = 'violated 5'")
    (found,) = session_of(wrong, side_by_side=True).decide()
    refutation = found.refuting
    assert found.verdict == "refuted" and refutation is not None and len(refutation[2].trace().steps) == 5


def make_result(number):
    """Return a result whose explanation has the job's number, and True if the job ran in the parent process."""
    return TaskResult(
        "states", {"asked": Outcome("holds", explanation=f"{number} in {os.getpid() == PARENT_PID}")}, None, 0.0
    )


def make_job(carry_out, group=None):
    return Job("a run", carry_out, lambda name: None, group)


def explanations(workers, jobs):
    return [workers.wait_for(number).outcomes["asked"].explanation for number in range(len(jobs))]


def die_in_worker(number):
    if os.getpid() != PARENT_PID:
        os.kill(os.getpid(), 9)
    return make_result(number)


def raise_model_error(number):
    raise ModelError(f"{number} is wrong")


@needs_posix
def test_the_parent_runs_the_jobs_of_a_dead_worker():
    jobs = [make_job(partial(die_in_worker if n in (1, 3) else make_result, n), group=str(n // 5)) for n in range(6)]
    reported_jobs = []
    with WorkerPool(jobs, 2, lambda text: None, lambda number, ran: reported_jobs.append(number)) as workers:
        found = explanations(workers, jobs)
    assert [text.startswith(str(number)) for number, text in enumerate(found)] == [True] * 6
    assert found[1] == "1 in True" and found[3] == "3 in True"
    assert sorted(reported_jobs) == list(range(6))


@needs_posix
def test_an_exception_in_a_worker_is_raised_in_the_parent():
    jobs = [make_job(partial(raise_model_error, 7))]
    with WorkerPool(jobs, 1, print, lambda *_: None) as workers, pytest.raises(ModelError, match="7 is wrong"):
        workers.wait_for(0)


@needs_posix
def test_jobs_of_a_group_are_done_by_one_process():
    def process(_):
        return TaskResult("Z3", {"asked": Outcome("proved", explanation=str(os.getpid()))}, None, 0.0)

    jobs = [make_job(partial(process, n), (None, "ks", "gk")[n % 3]) for n in range(15)]
    with WorkerPool(jobs, 3, lambda text: None, lambda *_: None) as workers:
        found = explanations(workers, jobs)
    assert [len(set(found[group::3])) for group in (1, 2)] == [1, 1]


@pytest.fixture
def asked(monkeypatch, tmp_path):
    """A list that records the properties of each exploration. The user's cache folder is replaced by an empty one."""
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    explorations = []
    examine = engine_tasks.model_check

    def counting(problem, on_progress):
        explorations.append(problem.properties)
        return examine(problem, on_progress)

    monkeypatch.setattr(engine_tasks, "model_check", counting)
    return explorations


def test_cached_results_are_not_recomputed(asked, tmp_path):
    first, second = make_rows("check ks --sends 1", "check rst --sends 1")
    other = make_rows("check ks --sends 1", expect="Integrity = 'holds'")
    taken_over = []
    for rows in ([first], [first, second], other):
        session = session_of(rows, kept=ResultCache(tmp_path / "kept"), also=other)
        assert [found.carried[0].result.engine for found in session.decide()] == ["histories"] * len(rows)
        taken_over.append(session.taken_over)
    assert taken_over == [0, 1, 1]
    assert asked == [("CausalOrder", "Integrity"), ("CausalOrder",)]


@pytest.mark.slow
def test_the_cache_is_valid_only_for_the_same_sources_and_user(asked, tmp_path, monkeypatch):
    file, decide = (
        tmp_path / "kept",
        lambda: list(session_of(make_rows("check ks --sends 1"), kept=ResultCache(file)).decide()),
    )
    decide()
    head, entry = file.read_text().splitlines()
    file.write_text(f"{head}\n{entry.replace('holds', 'violated')}\n{entry[:-9]}\n[1]\nnull\n")
    decide()
    assert len(asked) == 2
    decide()
    assert len(asked) == 2
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "other"))
    decide()
    assert len(asked) == 3
    monkeypatch.setattr("precede.checker.papers.dependencies.VERSION", "another")
    decide()
    assert len(asked) == 4


@pytest.mark.slow
def test_a_process_does_not_use_the_cache_for_sources_that_changed_after_their_import(asked, tmp_path, monkeypatch):
    def decide(model):
        list(session_of(make_rows(f"check {model} --sends 1"), kept=ResultCache(tmp_path / "kept")).decide())

    decide("ks")
    monkeypatch.setattr("precede.checker.papers.dependencies.IMPORT_TIME", 0)
    decide("ks")
    decide("rst")
    assert len(asked) == 3 and len((tmp_path / "kept").read_text().splitlines()) == 2


@pytest.mark.slow
def test_an_interrupted_proof_ends_the_command_and_is_not_cached(asked, tmp_path, monkeypatch):
    def interrupt(*_):
        raise KeyboardInterrupt

    monkeypatch.setattr(StrategyTrial, "_prove_by_induction", interrupt)
    rows = make_rows("prove bss", expect="CausalOrder = 'proved'")
    with pytest.raises(KeyboardInterrupt):
        list(session_of(rows, kept=ResultCache(tmp_path / "kept")).decide())
    assert len((tmp_path / "kept").read_text().splitlines()) == 1


def test_an_interrupted_command_resumes_from_the_cache(asked, tmp_path, monkeypatch, capsys):
    rows = make_rows("check ks --sends 2", "check rst --sends 2", "check jang --sends 2")
    monkeypatch.setattr("precede.checker.papers.claim_check.load_registry", lambda: rows)
    examine = engine_tasks.model_check

    def interrupted(*arguments, **options):
        if len(asked) == 2:
            raise KeyboardInterrupt
        return examine(*arguments, **options)

    command = ["claims", "--readings", "--quick", "--check", "--keep", str(tmp_path / "kept"), "--json"]
    with monkeypatch.context() as patch:
        patch.setattr(engine_tasks, "model_check", interrupted)
        assert run([*command, str(tmp_path / "a")]) == 3
    assert "incomplete: interrupted; 2 of 3 rows were decided" in capsys.readouterr().out
    assert run([*command, str(tmp_path / "b")]) == 0
    printed = capsys.readouterr().out
    assert "2 of 3 runs were taken from" in printed and printed.count(" cached\n") == 2
    assert len(asked) == 3
    decided = json.loads((tmp_path / "b").read_text())["rows"]
    assert [row["verdict"] for row in decided] == ["holds up to"] * 3
    assert [row["evidence"][0]["cached"] for row in decided] == [True, True, False]


def test_a_file_that_is_not_a_cache_is_not_overwritten(tmp_path, capsys):
    (tmp_path / "notes").write_text("to do\n")
    assert run(["claims", "C-KS-T4", "--quick", "--keep", str(tmp_path / "notes")]) == 2
    assert "is not a cache of results of precede" in capsys.readouterr().err
    assert (tmp_path / "notes").read_text() == "to do\n"


def test_the_json_result_does_not_overwrite_the_cache(tmp_path, capsys):
    (tmp_path / "link").symlink_to(tmp_path / "kept")
    assert (
        run(["claims", "C-KS-T4", "--quick", "--keep", str(tmp_path / "kept"), "--json", str(tmp_path / "link")]) == 2
    )
    assert "--json and --keep name the same file" in capsys.readouterr().err


def test_java_compiles_once_unless_the_user_says_how(monkeypatch):
    monkeypatch.delenv("JDK_JAVA_OPTIONS", raising=False)
    with fast_java_startup():
        assert os.environ["JDK_JAVA_OPTIONS"] == "-XX:TieredStopAtLevel=1"
    assert "JDK_JAVA_OPTIONS" not in os.environ
    monkeypatch.setenv("JDK_JAVA_OPTIONS", "-Xmx1g")
    with fast_java_startup():
        assert os.environ["JDK_JAVA_OPTIONS"] == "-Xmx1g"
    assert os.environ["JDK_JAVA_OPTIONS"] == "-Xmx1g"
