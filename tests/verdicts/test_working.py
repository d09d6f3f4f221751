"""Tests of running the registry's evidence in worker processes and of caching its results between commands. The results
must equal those of a single process."""

from __future__ import annotations

import json
import os
from functools import partial

import pytest

from precede.checker.cli import run
from precede.checker.errors import ModelError
from precede.checker.verdicts import deciding, exploring
from precede.checker.verdicts.keeping import Kept
from precede.checker.verdicts.loading import parse_rows
from precede.checker.verdicts.outcomes import Outcome, Ran
from precede.checker.verdicts.tools import short_java
from precede.checker.verdicts.workers import Job, Workers
from registry_sessions import session_of

HERE = os.getpid()


def rows(*runs, expect="CausalOrder = 'holds'"):
    text = '[questions]\nKS-2 = "?"\n'
    for number, words in enumerate(runs):
        text += f'[[row]]\nid = "KS-2{chr(97 + number)}"\nabout = "ks"\nstatement = "."\nverdict = "holds up to"\n'
        text += f'[[row.evidence]]\nrun = "{words}"\nexpect = {{ {expect} }}\nquick = true\n'
    return parse_rows(text, "x.toml")


def without_times(found):
    return [
        (d.row.id, d.verdict, d.bounds, [(c.ran.engine, c.ran.stopped, c.outcomes) for c in d.carried]) for d in found
    ]


def test_several_processes_find_what_one_finds(monkeypatch):
    runs = [f"check {model} --sends {sends}" for model in ("ks", "rst") for sends in (1, 2)]
    alone = list(session_of(rows(*runs)).decide())
    monkeypatch.setattr(deciding, "processes_for", lambda jobs: 2)
    monkeypatch.setattr(exploring, "examine", partial(_only_elsewhere, exploring.examine))
    assert without_times(session_of(rows(*runs), side_by_side=True).decide()) == without_times(alone)


def _only_elsewhere(examine, *arguments, **options):
    assert os.getpid() != HERE
    return examine(*arguments, **options)


def test_the_run_that_refutes_is_found_again(monkeypatch):
    monkeypatch.setattr(deciding, "processes_for", lambda jobs: 2)
    wrong = rows("check ks --reading KS-2a --sends 3", expect="Minimality = 'violated 5'")
    (found,) = session_of(wrong, side_by_side=True).decide()
    shown = found.refuting
    assert found.verdict == "refuted" and shown is not None and len(shown[2].trace().steps) == 5


def answer(number):
    return Ran("states", {"asked": Outcome("holds", explanation=f"{number} in {os.getpid() == HERE}")}, None, 0.0)


def job(carry_out, group=None):
    return Job("a run", carry_out, lambda name: None, group)


def explanations(workers, jobs):
    return [workers.ran(number).outcomes["asked"].explanation for number in range(len(jobs))]


def dies_elsewhere(number):
    if os.getpid() != HERE:
        os.kill(os.getpid(), 9)
    return answer(number)


def fails(number):
    raise ModelError(f"{number} is wrong")


def test_what_a_process_that_died_had_to_do_is_done_here():
    jobs = [job(partial(dies_elsewhere if n in (1, 3) else answer, n), group=str(n // 5)) for n in range(6)]
    told = []
    with Workers(jobs, 2, lambda text: None, lambda number, ran: told.append(number)) as workers:
        found = explanations(workers, jobs)
    assert [text.startswith(str(number)) for number, text in enumerate(found)] == [True] * 6
    assert found[1] == "1 in True" and found[3] == "3 in True"
    assert sorted(told) == list(range(6))


def test_what_fails_elsewhere_is_raised_here():
    jobs = [job(partial(fails, 7))]
    with Workers(jobs, 1, print, lambda *_: None) as workers, pytest.raises(ModelError, match="7 is wrong"):
        workers.ran(0)


def test_jobs_of_a_group_are_done_by_one_process():
    def process(_):
        return Ran("Z3", {"asked": Outcome("proved", explanation=str(os.getpid()))}, None, 0.0)

    jobs = [job(partial(process, n), (None, "ks", "gk")[n % 3]) for n in range(15)]
    with Workers(jobs, 3, lambda text: None, lambda *_: None) as workers:
        found = explanations(workers, jobs)
    assert [len(set(found[group::3])) for group in (1, 2)] == [1, 1]


@pytest.fixture
def asked(monkeypatch, tmp_path):
    """The explorations that were made; the user's cache folder is an empty one."""
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    made = []
    examine = exploring.examine

    def counting(question, on_progress):
        made.append(question.properties)
        return examine(question, on_progress)

    monkeypatch.setattr(exploring, "examine", counting)
    return made


def test_what_is_kept_is_not_asked_again(asked, tmp_path):
    first, second = rows("check ks --sends 1", "check rst --sends 1")
    other = rows("check ks --sends 1", expect="Integrity = 'holds'")
    taken_over = []
    for wanted in ([first], [first, second], other):
        session = session_of(wanted, kept=Kept(tmp_path / "kept"), also=other)
        assert [found.carried[0].ran.engine for found in session.decide()] == ["histories"] * len(wanted)
        taken_over.append(session.taken_over)
    assert taken_over == [0, 1, 1]
    assert asked == [("CausalOrder", "Integrity"), ("CausalOrder",)]


def test_what_is_kept_counts_for_the_same_sources_and_the_same_user_only(asked, tmp_path, monkeypatch):
    file, decide = tmp_path / "kept", lambda: list(session_of(rows("check ks --sends 1"), kept=Kept(file)).decide())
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
    monkeypatch.setattr("precede.checker.verdicts.keeping.VERSION", "another")
    decide()
    assert len(asked) == 4


def test_a_command_goes_on_where_it_was_interrupted(asked, tmp_path, monkeypatch, capsys):
    wanted = rows("check ks --sends 2", "check rst --sends 2", "check jang --sends 2")
    monkeypatch.setattr("precede.checker.verdicts.load_registry", lambda: wanted)
    examine = exploring.examine

    def interrupted(*arguments, **options):
        if len(asked) == 2:
            raise KeyboardInterrupt
        return examine(*arguments, **options)

    command = ["readings", "--quick", "--check", "--keep", str(tmp_path / "kept"), "--json"]
    with monkeypatch.context() as patch:
        patch.setattr(exploring, "examine", interrupted)
        assert run([*command, str(tmp_path / "a")]) == 3
    assert "incomplete: interrupted; 2 of 3 rows were decided" in capsys.readouterr().out
    assert run([*command, str(tmp_path / "b")]) == 0
    assert "2 of 3 runs were taken from" in capsys.readouterr().out
    assert len(asked) == 3
    assert [row["verdict"] for row in json.loads((tmp_path / "b").read_text())["rows"]] == ["holds up to"] * 3


def test_another_file_is_left_as_it_is(tmp_path, capsys):
    (tmp_path / "notes").write_text("to do\n")
    assert run(["claims", "C-KS-T4", "--quick", "--keep", str(tmp_path / "notes")]) == 2
    assert "this file holds something else" in capsys.readouterr().err
    assert (tmp_path / "notes").read_text() == "to do\n"


def test_java_compiles_once_unless_the_user_says_how(monkeypatch):
    monkeypatch.delenv("JDK_JAVA_OPTIONS", raising=False)
    with short_java():
        assert os.environ["JDK_JAVA_OPTIONS"] == "-XX:TieredStopAtLevel=1"
    assert "JDK_JAVA_OPTIONS" not in os.environ
    monkeypatch.setenv("JDK_JAVA_OPTIONS", "-Xmx1g")
    with short_java():
        assert os.environ["JDK_JAVA_OPTIONS"] == "-Xmx1g"
    assert os.environ["JDK_JAVA_OPTIONS"] == "-Xmx1g"
