"""Tests that the cache of `--keep` knows what each result depends on: all of it, and little else."""

import sys
from pathlib import Path

import pytest

from precede.checker.cli.evidence import build_task
from precede.checker.papers import dependencies
from precede.checker.papers.dependencies import PACKAGE_FOLDERS, find_dependencies, hash_dependencies
from precede.checker.papers.loader import load_registry
from precede.checker.papers.rows import Evidence
from precede.checker.papers.tasks import TaskContext
from precede.checker.support.portable import use_workers

TOP = PACKAGE_FOLDERS["precede.checker"].parent
HOOKS = {TOP / "checker/support/signals.py"}
"""The package installs this for Ctrl-C. It cannot change a result."""


def make_task(command, name):
    row = load_registry()[0]
    return build_task(row, Evidence(command, {name: None}))


EXAMPLES = {
    "search": ("check gk --sends 2", "CausalOrder"),
    "lemma": ("check ks --sends 2", "C-KS-L1"),
    "ks proof": ("prove", "C-KS-T4"),
    "sa proof": ("prove", "C-SA-T4"),
}


@pytest.mark.parametrize(
    ("edited", "repeated"),
    [
        ("checker/audit/runner.py", []),
        ("checker/cli/commands/check.py", []),
        ("checker/papers/findings.toml", []),
        ("models/flooding.py", []),
        ("models/gk.py", ["search", "lemma"]),  # the lemmas about all four papers are in one package
        ("models/ks.py", ["lemma"]),
        ("checker/search/dispatch.py", ["search", "lemma"]),
        ("proofs/papers/sa/sa_theorems.py", ["sa proof"]),
        ("proofs/framework/conditions.py", ["ks proof", "sa proof"]),
    ],
)
@pytest.mark.slow
def test_an_edit_repeats_only_the_tasks_that_it_can_affect(edited, repeated, monkeypatch):
    def hash_examples():
        dependencies._hash_files.cache_clear()
        return {title: hash_dependencies(make_task(run, name), [name]) for title, (run, name) in EXAMPLES.items()}

    before, read = hash_examples(), Path.read_bytes
    with monkeypatch.context() as patch:
        patch.setattr(Path, "read_bytes", lambda path: read(path) + b"\n" * (path == TOP / edited))
        after = hash_examples()
    assert (TOP / edited).is_file() and hash_examples() == before
    assert [title for title in EXAMPLES if before[title] != after[title]] == repeated


@pytest.mark.slow
def test_a_task_depends_on_a_module_from_which_its_model_imports_only_a_type():
    task = make_task("check majority-echo --sends 1", "CausalOrder")
    assert TOP / "models/eager_relay.py" in find_dependencies(task, ["CausalOrder"]).files


@pytest.mark.slow
def test_full_checks_do_not_reuse_the_results_of_sampled_checks(monkeypatch):
    tasks, hashes = [], []
    for value in ("0", "1", "0"):
        monkeypatch.setenv("PRECEDE_FULL_CHECKS", value)
        tasks.append(make_task("check rst --sends 1", "CausalOrder"))
        hashes.append(hash_dependencies(tasks[-1], ["CausalOrder"]))
    assert hashes[0] == hashes[2] != hashes[1]
    assert tasks[0] is tasks[2] is not tasks[1]


@pytest.mark.slow
def test_a_file_of_the_registry_is_never_taken_from_the_current_folder(tmp_path, monkeypatch):
    (tmp_path / "models").mkdir()
    (tmp_path / "models/sa_witness.py").write_text("raise SystemExit")
    monkeypatch.chdir(tmp_path)
    task = make_task("check models/sa_witness.py:SAWitness --sends 1", "CausalOrder")
    assert TOP / "models/sa_witness.py" in find_dependencies(task, ["CausalOrder"]).files


@pytest.mark.slow
def test_every_task_of_the_registry_declares_its_dependencies():
    evidence = [(row, one) for row in load_registry() for one in row.evidence]
    hashes = {hash_dependencies(build_task(row, one), list(one.expect)) for row, one in evidence}
    assert len(hashes) > 100


@pytest.mark.slow
@pytest.mark.parametrize(
    ("command", "name"),
    [
        *EXAMPLES.values(),
        ("check rst@any --sends 2 --engine states", "Delivery"),
        ("check rst --search directed --reading RST-1b", "CausalOrder"),
        ("check cykas --sends 2 --silence 1", "silence ends"),
        ("check jang --sizes --sends 2", "units"),
        ("compare ks jang --sends 2", "deliveries"),
        ("behaviour rst --reading RST-1b --sends 2", "behaviour"),
        ("check ks --engine z3 --steps 3", "CausalOrder"),
        ("minimal ks --sends 1", "minimal"),
        ("prove rst --reading RST-1b", "CausalOrder"),
    ],
)
def test_a_task_runs_no_file_that_it_does_not_declare(command, name):
    """Python's profiler is the oracle: it reports the file of every function that is called."""
    task, executed = make_task(command, name), set()

    def record(frame, event, argument):
        executed.add(frame.f_code.co_filename)

    with use_workers(1):
        task.run([name], TaskContext(seeds=1))  # so that the traced run imports nothing
        sys.setprofile(record)
        try:
            task.run([name], TaskContext(seeds=1))
        finally:
            sys.setprofile(None)
    ours = {Path(file) for file in executed if any(map(Path(file).is_relative_to, PACKAGE_FOLDERS.values()))}
    assert len(ours) > 5 and ours - find_dependencies(task, [name]).files <= HOOKS
