"""A fixture that runs each test of external programs in its own folder and checks that no child process is left."""

import tempfile

import psutil
import pytest

from precede.checker.programs import reply_cache


@pytest.fixture(autouse=True)
def own_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    monkeypatch.setattr(reply_cache, "RECHECK_DELAY_SECONDS", 0)
    before = set(psutil.Process().children())
    yield
    assert set(psutil.Process().children()) <= before
