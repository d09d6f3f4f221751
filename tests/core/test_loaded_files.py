"""Tests of the cache of user files that have been executed."""

from pathlib import Path

from precede.checker.core.loading.user_code import run_file


def test_a_file_is_executed_once_however_its_path_is_spelt(tmp_path, monkeypatch):
    (tmp_path / "mine.py").write_text("x = 1")
    monkeypatch.chdir(tmp_path)
    assert run_file(Path("mine.py")) is run_file(tmp_path / "mine.py")


def test_a_loaded_file_names_its_own_source_after_a_change_of_folder(tmp_path, monkeypatch):
    (tmp_path / "other").mkdir()
    (tmp_path / "mine.py").write_text("def f(): return 1")
    (tmp_path / "other/mine.py").write_text("def f(): return 2")
    monkeypatch.chdir(tmp_path)
    run_file(Path("mine.py"))
    monkeypatch.chdir(tmp_path / "other")
    module = run_file(tmp_path / "mine.py").module
    assert Path(module.__file__).read_text() == Path(module.f.__code__.co_filename).read_text() == "def f(): return 1"
