"""A specification writes its files once, and where plain TLC would write them."""

import shutil
import subprocess
from pathlib import Path

import pytest

from precede.checker.cli import run
from precede.checker.support.java import select_jar
from precede.checker.tlc.specs.side_effects import find_working_folder
from precede.checker.tlc.specs.spec_runner import run_specification
from precede.checker.tlc.specs.spec_setup import SpecRun
from precede.checker.tlc.specs.tlc_options import PassedOptions
from precede.checker.tlc.specs.workspace import Workspace
from tests.common.support.tla_runs import needs_java

CASES = Path(__file__).parents[1] / "cases" / "tla" / "drop_in"
JSON_CLASS = """
import java.nio.file.*;
import tlc2.value.impl.*;

public class Json {
  public static Value JsonSerialize(StringValue file, Value value) throws Exception {
    String text = value.toString().replace("<<", "[").replace(">>", "]").replace(" ", "");
    Files.writeString(Path.of(file.val.toString()), text);
    return BoolValue.ValTrue;
  }
}
"""


@pytest.fixture(scope="module")
def library(tmp_path_factory):
    """A folder with the module Json, if the TLC is too old to have it."""
    folder, jar = tmp_path_factory.mktemp("library"), select_jar()
    if jar.is_old:
        (folder / "Json.tla").write_text("---- MODULE Json ----\nJsonSerialize(file, value) == FALSE\n====\n")
        (folder / "Json.java").write_text(JSON_CLASS)
        subprocess.run(["javac", "-J-XX:TieredStopAtLevel=1", "-cp", jar.path, folder / "Json.java"], check=True)
    return folder


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    shutil.copytree(CASES, tmp_path / "specs")
    monkeypatch.chdir(tmp_path)


@needs_java
@pytest.mark.external
@pytest.mark.parametrize("mode", [[], ["--drop-in"]], ids=["default", "drop-in"])
def test_a_file_is_written_into_the_current_folder(mode, library):
    assert run(["tlc", *mode, f"-DTLA-Library={library}", str(Path("specs/Census.tla").absolute())]) == 0
    assert Path("cases.json").read_text() == "[1,2,3]"
    assert mode or sorted(path.name for path in Path().iterdir()) == ["cases.json", "specs"]


@needs_java
@pytest.mark.external
def test_the_runs_for_an_explanation_do_not_overwrite_a_file_with_an_absolute_path(library, tmp_path):
    file, spec = tmp_path / "last.json", Path("specs/Census.tla")
    text = spec.read_text().replace("Small == n < 3", f'Small == JsonSerialize("{file}", <<n>>) /\\ n < 2')
    spec.write_text(text.replace('"cases.json", <<1, 2, 3>>', f'"{file}", <<0>>'))
    written = []

    def take_file(summary):
        written.append(file.read_text())
        file.unlink()

    result = run_specification(SpecRun(spec=spec, jar=select_jar(), libraries=[library]), announce_violation=take_file)
    assert (written, file.exists()) == (["[2]"], False)
    assert "`n` is 2" in str(result)


def test_a_specification_whose_input_is_beside_it_is_searched_there(tmp_path):
    spec = Path("specs/Census.tla")
    Path("specs/cases.json").write_text("[]")
    assert find_working_folder(Workspace(spec, [], tmp_path)) == Path()
    spec.write_text(spec.read_text().replace("JsonSerialize", "JsonDeserialize"))
    assert find_working_folder(Workspace(spec, [], tmp_path)) == Path("specs")
    Path("cases.json").write_text("[]")
    assert find_working_folder(Workspace(spec, [], tmp_path)) == Path()


def test_only_the_first_search_writes_the_files_of_its_walks(tmp_path):
    passed = PassedOptions(["-simulate", "file=walk,num=3"])
    assert (passed.once, passed.search) == (["-simulate", f"file={tmp_path / 'walk'},num=3"], ["-simulate", "num=3"])
