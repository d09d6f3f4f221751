"""Which Java and which Spark a job gets. Scripts stand in for the versions of Java, and empty jars for Spark's."""

import os
import shutil
import subprocess
import sys
import zipfile
from pathlib import Path

import pytest

from precede.checker.spark.installation import choose_java_variables, find_java_need, require_matching_spark
from precede.checker.support.errors import EnvironmentProblem
from precede.checker.support.java import find_java
from precede.checker.support.java_choice import JavaNeed, select_java
from tests.common.support.java import needs_java, require_java_for_spark, write_fake_java
from tests.common.support.platforms import needs_posix, write_shell_script

pytestmark = needs_posix

ROOT = Path(__file__).parents[2]
FOLDERS = ("home/bin", "first", "second", "java/21/lib/jvm/bin")
SPARK = JavaNeed("Spark", 17, 22)
STUB = "echo 'Unable to locate a Java Runtime.' >&2; exit 1"


@pytest.fixture
def put_javas(tmp_path, monkeypatch):
    """A function that puts versions into JAVA_HOME, two folders of the path and the cache, and returns the commands."""
    monkeypatch.setenv("JAVA_HOME", str(tmp_path / "home"))
    monkeypatch.setenv("PATH", f"{tmp_path}/first:{tmp_path}/second")
    monkeypatch.setenv("PRECEDE_CACHE_DIR", str(tmp_path))

    def put(*versions):
        files = [tmp_path / folder / "java" for folder in FOLDERS]
        for file, version in zip(files, versions, strict=False):
            file.parent.mkdir(parents=True)
            if version == STUB:
                write_shell_script(file, STUB)
            elif version:
                write_fake_java(file, f": > '{tmp_path}/started'", version)
        return list(map(str, files))

    return put


@pytest.fixture
def old_spark(tmp_path, monkeypatch):
    """SPARK_HOME, with the names of the files of Spark 4.0.5."""
    for folder in ("bin", "conf", "jars"):
        (tmp_path / folder).mkdir()
    for jar in ("spark-core_2.13-4.0.5.jar", "hadoop-client-api-3.4.1.jar"):
        (tmp_path / "jars" / jar).touch()
    monkeypatch.setenv("SPARK_HOME", str(tmp_path))
    return tmp_path


@pytest.mark.parametrize(
    ("versions", "for_tlc", "for_spark"),
    [
        (("17.0.2+8", "21", "21", "21"), 0, 0),
        (("1.8.0_402-b06", "11.0.2", "22-ea", "21"), 0, 2),
        ((None, "25+36", None, "21"), 1, 3),
        (("1.7.0", STUB, "17", "21"), 2, 2),
        (("secret", "17"), 0, 0),
    ],
)
def test_the_first_java_that_suits_is_chosen_without_being_started(put_javas, tmp_path, versions, for_tlc, for_spark):
    commands = put_javas(*versions)
    assert (find_java(), select_java(SPARK).command) == (commands[for_tlc], commands[for_spark])
    assert not (tmp_path / "started").exists()


def test_a_java_is_chosen_although_a_process_of_its_own_keeps_its_output_open(put_javas):
    command = put_javas(STUB)[0]
    write_shell_script(Path(command), "/bin/sleep 600 & echo 'openjdk full version \"17.0.2\"' >&2")
    assert select_java(SPARK).version == 17


def test_one_line_says_what_was_found_and_what_is_needed(put_javas, old_spark):
    home, first, second, _ = put_javas("1.8.0", STUB, "25")
    with pytest.raises(EnvironmentProblem) as raised:
        choose_java_variables()
    assert str(raised.value) == (
        f"no suitable Java was found: {home} (JAVA_HOME) is Java 8, {first} (PATH) does not start, {second} (PATH) is "
        "Java 25; Spark 4.0.5 needs Java 17 to 22: `precede demo --install-java` installs one"
    )


def test_a_spark_with_a_newer_hadoop_takes_java_25(old_spark):
    (old_spark / "jars/hadoop-client-api-3.4.1.jar").rename(old_spark / "jars/hadoop-client-api-3.5.0.jar")
    assert [version for version in (11, 17, 25) if find_java_need().allows(version)] == [17, 25]


def test_a_tlc_gets_a_java_that_can_load_its_classes(put_javas, tmp_path):
    with zipfile.ZipFile(tmp_path / "tlc.jar", "w") as jar:
        jar.writestr("tlc2/TLC.class", bytes.fromhex("cafebabe 0000 0037"))
    commands = put_javas("10", "11")
    assert find_java(tmp_path / "tlc.jar") == commands[1]


def test_a_java_that_the_settings_of_spark_name_stays_the_choice(put_javas, old_spark):
    put_javas("1.8.0")
    (old_spark / "conf/spark-env.sh").write_text("export JAVA_HOME=/opt/java17\n")
    assert choose_java_variables() == {}


@pytest.mark.slow
def test_a_spark_home_of_another_minor_version_is_named(old_spark, monkeypatch):
    monkeypatch.setattr("pyspark.__version__", "4.0.1")
    require_matching_spark()
    monkeypatch.setattr("pyspark.__version__", "4.3.0")
    with pytest.raises(EnvironmentProblem, match=r"SPARK_HOME names Spark 4.0.5 in .*, but PySpark is 4.3.0: unset"):
        require_matching_spark()
    monkeypatch.delenv("SPARK_HOME")
    require_matching_spark()


@pytest.mark.external
def test_spark_runs_despite_a_lost_java_home_a_stub_and_a_space_in_the_temporary_folder(tmp_path):
    require_java_for_spark()
    write_shell_script(tmp_path / "java", STUB)
    (temporary := tmp_path / "ann's tmp").mkdir()
    path = f"{tmp_path}:{os.environ['PATH']}:{Path(select_java(find_java_need()).command).parent}"
    variables = os.environ | {"JAVA_HOME": "gone", "PATH": path, "TMPDIR": str(temporary)}
    shutil.copy(ROOT / "tests/cases/setup/chat.log", tmp_path)
    command = [sys.executable, "-m", "precede", "audit", "chat.log", "--master", "local[1]"]
    ended = subprocess.run(command, cwd=tmp_path, env=variables, capture_output=True, text=True)
    assert ended.returncode == 12, ended.stderr


@pytest.mark.slow
def test_without_java_a_test_that_needs_it_is_skipped_and_another_failure_stays(put_javas, tmp_path):
    (tmp_path / "test_two.py").write_text(
        "from precede.checker.cli import run\n"
        "def test_tlc(capsys): assert (run(['tlc', '--all']), capsys.readouterr())[0] == 0\n"
        "def test_wrong(): assert False\n"
    )
    command = [sys.executable, "-m", "pytest", "-rfs", "-p", "tests.common.support.java", tmp_path]
    out = subprocess.run([*command, "-n0"], cwd=ROOT, capture_output=True, text=True).stdout
    assert "1 failed, 1 skipped" in out and "::test_wrong" in out and "no suitable Java here" in out


@pytest.mark.parametrize(
    ("spark", "versions", "chosen"),
    [("4.2.0", ("26", "25", "21"), 1), ("4.1.1", ("26", "25", "21"), 2), ("4.2.0", ("11", "26", "27"), 1)],
)
def test_spark_prefers_a_java_that_its_version_supports(put_javas, old_spark, spark, versions, chosen):
    (old_spark / "jars/hadoop-client-api-3.4.1.jar").rename(old_spark / "jars/hadoop-client-api-3.5.0.jar")
    (old_spark / "jars/spark-core_2.13-4.0.5.jar").rename(old_spark / f"jars/spark-core_2.13-{spark}.jar")
    commands = put_javas(*versions)
    assert select_java(find_java_need()).command == commands[chosen]


@needs_java
@pytest.mark.external
@pytest.mark.parametrize(("variable", "value"), [("LC_ALL", "C"), ("LANG", "xx_XX.UTF-8")])
def test_tlc_runs_in_a_folder_whose_name_the_locale_cannot_spell(tmp_path, variable, value):
    (folder := tmp_path / "Übung").mkdir()
    shutil.copy(ROOT / "tests/cases/python/Purse.tla", folder)
    variables = {name: text for name, text in os.environ.items() if not name.startswith("LC_")} | {variable: value}
    command = [sys.executable, "-m", "precede", "tlc", "Purse.tla", "--invariant", "Inv"]
    assert subprocess.run(command, cwd=folder, env=variables).returncode == 12
