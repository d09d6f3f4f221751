"""Each check is of the files as they are now: nothing of an earlier or a simultaneous one gets into its verdict."""

import os
import shutil
import subprocess
import sys

import pytest

import precede
from precede.checker.cli import run
from precede.checker.support.java import find_jar, find_java
from tests.common.support.tla_cases import CASES
from tests.common.support.tla_runs import needs_java

pytestmark = [needs_java, pytest.mark.external]
STALE = "TLC checked a translation that differs from the PlusCal algorithm"


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    """MC.tla extends Base.tla, whose algorithm counts to Top. The invariant allows 3."""
    shutil.copytree(CASES / "edited", tmp_path, dirs_exist_ok=True)
    monkeypatch.chdir(tmp_path)
    translate()
    return tmp_path


def translate():
    jar = find_jar()
    subprocess.run([find_java(jar), "-cp", jar, "pcal.trans", "-nocfg", "Base.tla"], check=True, capture_output=True)


def edit(file, old, new):
    """Change a file, but neither its size nor its time."""
    status, text = file.stat(), file.read_text()
    assert old in text and len(old) == len(new)
    file.write_text(text.replace(old, new))
    os.utime(file, ns=(status.st_atime_ns, status.st_mtime_ns))


def check():
    return precede.tlc("MC.tla", workers=1, messages="none")


@pytest.mark.every_change
def test_an_edit_of_the_configuration_or_of_an_extended_module_changes_the_verdict(folder):
    edit(folder / "MC.cfg", "Top = 3", "Top = 4")
    assert check().verdict == "violated"
    edit(folder / "MC.cfg", "Top = 4", "Top = 3")
    assert check().verdict == "holds"
    edit(folder / "Base.tla", "x <= 3", "x <= 2")
    assert check().verdict == "violated"


@pytest.mark.every_change
def test_an_old_translation_of_an_extended_module_does_not_hold_for_a_broken_algorithm(folder, capfd):
    edit(folder / "Base.tla", "x := x + 1", "x := x + 2")
    assert check().verdict == "violated"
    assert run(["tlc", "--drop-in", "MC.tla"]) == 0
    assert STALE in " ".join("".join(capfd.readouterr()).split())


def test_a_violation_in_the_old_translation_of_a_mended_algorithm_is_gone(folder):
    edit(folder / "Base.tla", "x := x + 1", "x := x + 2")
    translate()
    edit(folder / "Base.tla", "x := x + 2", "x := x + 1")
    result = check()
    assert result.holds and "a new translation of the algorithm in Base.tla" in " ".join(result.caveats)


def test_two_checks_at_once_in_one_folder_have_their_own_verdicts():
    command = [sys.executable, "-m", "precede", "tlc", "MC.tla", "--constant"]
    checks = [subprocess.Popen([*command, f"Top={top}"], stdout=subprocess.DEVNULL) for top in (3, 4)]
    assert [one.wait() for one in checks] == [0, 12]
