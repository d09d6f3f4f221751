"""Tests of `precede tlc FILE.tla`. The sweeps use the selected TLC, so TLA2TOOLS_JAR runs them with a current one."""

import json
import os
import shutil
import subprocess
import zipfile
from importlib import resources
from pathlib import Path

import pytest

import precede
from precede.checker.cli import run
from precede.checker.support import formats
from precede.checker.support.java import JAR_VARIABLE, select_jar
from precede.checker.tlc.common.config_file import ConfigFile
from precede.checker.tlc.specs.workspace import Workspace
from tests.common.support.tla_runs import needs_java

COUNTER = "CONSTANT N\nVARIABLE x\nInit == x = 0\nNext == x < N /\\ x' = x + 1\nSmall == x < 2\n"
BASE = "CONSTANT N = 3 INIT Init NEXT Next\n"
ENDS = BASE + "CHECK_DEADLOCK FALSE\n"


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    (tmp_path / "my specs").mkdir()
    monkeypatch.chdir(tmp_path / "my specs")


def write_module(body: str, config: str | None = None, name: str = "M", encoding: str = "utf-8") -> None:
    """The body begins in line 3."""
    text = f"---- MODULE {name} ----\nEXTENDS Integers, Sequences, TLC\n{body}\n====\n"
    Path(f"{name}.tla").write_text(text, encoding=encoding)
    if config is not None:
        Path(f"{name}.cfg").write_text(config, encoding=encoding)


@pytest.mark.slow
@needs_java
def test_a_violation_with_overrides_leaves_only_the_requested_files(capsys):
    write_module(COUNTER, ENDS.replace("3", "1").replace("\n", "\r\n"), encoding="utf-8-sig")
    options = ["--constant", "N=1+2", "--invariant", "Small", "--coverage", "--trace", "t.json", "--json", "r.json"]
    assert run(["tlc", "M.tla", *options]) == 12
    printed = capsys.readouterr().out
    assert printed.startswith("violated: invariant Small\n") and max(map(len, printed.splitlines())) <= 80
    assert sorted(os.listdir()) == ["M.cfg", "M.tla", "r.json", "t.json"]
    assert [state["x"] for state in precede.read_tla_trace("t.json").states] == [0, 1, 2]
    for file, format in (("r.json", formats.TLC_SPEC), ("t.json", formats.TLA_TRACE)):
        assert set(json.loads(Path(file).read_text())) == {
            "format",
            "version",
            *filter(str.isidentifier, format.fields),
        } - {"action_variables", "processes", "lacks_end", "deepest_states", "possible", "example"}


ALGORITHM = "(* --algorithm A { variable x = 0; {\nup: x := x + 1;\ntest: assert x = 0; } } *)\n"
PROOF = "INSTANCE TLAPS\nTHEOREM T ==\nASSUME NEW y PROVE y = y\n<1>1. y = y BY PTL\n<1> QED BY <1>1\nBig == x < 9"
SPEC = "Spec == Init /\\ [][Next]_x\n"
CASES = {
    "holds": (COUNTER, ENDS, "--invariant x<9", 0, "4 distinct states"),
    "deadlock": (COUNTER, BASE, "", 11, "no action is enabled after step 3"),
    "no deadlock": (COUNTER, BASE, "--no-deadlock --invariant x<9", 0, "holds"),
    "initial state": (COUNTER, ENDS, "--invariant x>0", 12, "is false in the initial state"),
    "assertion": (COUNTER.replace("x + 1", 'x + 1 /\\ Assert(x < 2, "big")'), ENDS, "", 12,
                  'M.tla:6 fails after step 2: "big"'),
    "stuttering": (COUNTER + SPEC, None, "--constant N=1 --no-deadlock --property <>(x=1)", 13, "stutters for ever"),
    "lasso": ("VARIABLE x\nSpec == x = 0 /\\ [][x' = 1 - x]_x /\\ WF_x(x' = 1 - x)\nP == <>(x = 2)", None,
              "--property P", 13, "steps 1 to 2 repeat for ever"),
    "action property": (COUNTER + "P == [][x' < 2]_x", ENDS + "PROPERTY P", "", 12, "P does not allow step 2"),
    "evaluation": (COUNTER + "I == <<TRUE>>[x + 1]", ENDS + "INVARIANT I", "", 76, "error: M.tla:8: "),
    "assumptions": ('ASSUME PrintT("hello")', "", "", 0, '"hello"'),
    "false assumption": ("ASSUME 1 > 2", None, "", 12, "violated: assumption, M.tla:3"),
    "bad constant": (COUNTER + "ASSUME N > 0", ENDS, "--constant N=-1", 151, "M.tla:8: this assumption is false"),
    "no initial state": (COUNTER.replace("x = 0", "x \\in {}"), ENDS, "", 3, "no initial state"),
    "walks": (COUNTER, ENDS, "--simulate 3", 3, "evidence, not proof"),
    "time limit": (COUNTER, ENDS, "--constant N=2000000000 --time-limit 0.2", 3, "time limit"),
    "PlusCal": (ALGORITHM, None, "", 12, "the assertion at M.tla:5 fails after step 1"),
    "after PlusCal": (ALGORITHM + "I == z", None, "", 150, "M.tla:6: Unknown operator"),
    "bad PlusCal": (ALGORITHM.replace(":=", "="), None, "", 150, "M.tla:4: PlusCal"),
    "proofs": (COUNTER + PROOF + "\nLEMMA L == 1 < 2 BY Z3\nASSUME L!:", ENDS + "INVARIANT Big", "", 0,
               "proofs were skipped"),
    "syntax": (COUNTER + "I == (1 +)\nJ == 2", ENDS, "", 150, "M.tla:8: syntax error"),
    "lexical": (COUNTER + 'I == "open', ENDS, "", 150, "M.tla:8: syntax error"),
    "missing module": (COUNTER + "INSTANCE Other", ENDS, "", 150, "M.tla:8: the module Other is missing"),
    "bad expression": (COUNTER, ENDS, "--invariant y>0", 150, "--invariant y>0: Unknown operator"),
    "undefined": (COUNTER, ENDS + "INVARIANT Other", "", 151, "M.cfg:3: "),
    "cut off": (COUNTER, ENDS + "INVARIANT\n\xa0Small", "", 151, "M.cfg:4: the character"),
    "definition as value": (COUNTER + "Three == 3", ENDS, "--constant N=Three --invariant Small", 12, "Small is false"),
    "local definition": (COUNTER + "I == LET K == 9 IN x < K", ENDS, "--constant K=1 --invariant I", 150, "K=1: "),
    "misspelt constant": (COUNTER, ENDS + "CONSTANT Smal = 1", "--invariant x<9", 0, "sets Smal"),
    "outdated PlusCal": (ALGORITHM + "\\* BEGIN TRANSLATION\n" + COUNTER + "\\* END TRANSLATION", ENDS, "",
                         12, "in a new translation"),
    "symmetry": ("CONSTANT P\nVARIABLE x\nSpec == x \\in P /\\ [][x' \\in P]_x\n"
                 "S == Permutations(P)\nL == []<>(x \\in P)",
                 "CONSTANT P = {a, b} SPECIFICATION Spec SYMMETRY S PROPERTY L", "", 3, "with SYMMETRY"),
    "unset constant": (COUNTER, None, "", 151, "--constant N=VALUE"),
}  # fmt: skip


@needs_java
@pytest.mark.external
@pytest.mark.parametrize("case", CASES)
def test_each_outcome_has_its_exit_code_and_its_words(case, capsys):
    body, config, options, code, words = CASES[case]
    write_module(body, config)
    found, printed = run(["tlc", "M.tla", *options.split()]), capsys.readouterr()
    assert (found, words in printed.out + printed.err) == (code, True), printed
    assert printed.err.count("\n") == (code >= 150) or "precede: TLC: " in printed.err


@needs_java
@pytest.mark.external
def test_python_checks_a_specification_with_a_library():
    write_module(COUNTER, name="Counter")
    Path("lib").mkdir()
    Path("Counter.tla").rename("lib/Counter.tla")
    write_module("CONSTANT S\nVARIABLE y\nINSTANCE Counter WITH x <- y, N <- 3\nASSUME S = {1, 2}")
    result = precede.tlc("M.tla", constant={"S": {1, 2}}, invariant="Small", library="lib", workers=2)
    assert not result and result.failure.name == "Small" and result.trace.states[-1] == {"y": 2}
    assert result.trace.actions[0].location == "M.tla:5" and "<iframe" in result.trace._repr_html_()


@needs_java
@pytest.mark.external
def test_the_commands_of_the_folder_of_specifications_work_as_typed(tmp_path):
    folder = shutil.copytree(str(resources.files("precede.tla")), tmp_path / "tla")
    for config in (folder / "one_page/KS.cfg", folder / "configurations/KS-old-TLC.cfg"):  # three sends take minutes
        config.write_text(config.read_text().replace("MaxSends = 3", "MaxSends = 2"))
    blocks = [block for block in (folder / "README.md").read_text().split("```") if block.startswith("text\njava")]
    runs = []
    for place, block in zip((folder / "one_page", folder), blocks, strict=True):
        shutil.copy(select_jar().path, place / "tla2tools.jar")  # the page is for a reader who has only TLC
        runs += [subprocess.run(["sh", "-c", line], cwd=place, capture_output=True) for line in block.splitlines()[1:]]
    assert [done.returncode for done in runs] == [0, 12, 0, 0]
    assert b"484 distinct states" in runs[-1].stdout


@needs_java
@pytest.mark.parametrize(
    ("arguments", "code", "words"),
    [
        ("Other.tla", 153, "no such specification file"),
        ("M.tla --config other.cfg", 153, "no such configuration file"),
        ("M.cfg", 2, "--config"),
        ("M.tla --constant K=1", 2, "M has N"),
        ("M.tla --constant N", 2, "NAME=VALUE"),
        ("M.tla --invariant Large", 2, "no definition"),
        ("M.tla --messages net", 2, "no variable net"),
        ("M.tla --library nowhere", 153, "no such folder"),
        ("M.tla --sends 2", 2, "--sends is for a model"),
        ("rst --invariant Small", 2, "--invariant is for a specification"),
        ("M.tla --jar none.jar", 153, "--jar names none.jar"),
        ("M.tla --jar old.jar --config post.cfg", 153, "post.cfg:2: POSTCONDITION needs a newer TLC"),
    ],
)
def test_a_mistake_is_refused_before_tlc_starts(arguments, code, words, capsys):
    write_module(COUNTER, BASE)
    write_jar(Path("old.jar"), "2020-01-30")
    Path("post.cfg").write_text(BASE + "POSTCONDITION Small")
    assert run(["tlc", *arguments.split()]) == code
    assert words in capsys.readouterr().err


def test_edits_of_a_configuration_skip_comments_and_keep_the_lines():
    config = ConfigFile(
        '(* (* INIT *) A *) CONSTANTS N = {{1},\n "}"} M <- [Lib] N K = N\nINVARIANTS A \\* B\n C INIT I'
    )
    assert config.names("INVARIANT") == ("A", "C")
    config.assign("N", "= 2")
    config.assign("M", "<- Other")
    config.replace("INVARIANT", ["D"])
    assert " ".join(config.names("CONSTANT")) == "K = N N = 2 M <- Other" and config.names("INVARIANT") == ("D",)
    assert config.find_line("I") == 4


@pytest.mark.parametrize("error", ["A;", "\xa0", "`A`", "(* (* *)", '"open', '"\\d"', "\u201cA\u201d", "\f"])
def test_a_lexical_error_is_found_since_tlc_would_stop_reading_there(error):
    valid = 'CONSTANTS S = {"\xe9;\\"", -1} \\o <- [M] F (* \xe9; *)\n'
    assert ConfigFile(valid + "\\* `(*").find_unreadable() is None
    assert ConfigFile(f"{valid}INVARIANT {error}\nB").find_unreadable()[0] == 2


@needs_java
@pytest.mark.parametrize("name", ["N", "Small"])
def test_an_override_cannot_reach_into_an_instance(name, capsys):
    write_module(COUNTER, name="Counter")
    write_module("VARIABLE x\nC == INSTANCE Counter WITH N <- 1", "")
    assert run(["tlc", "M.tla", "--constant", f"{name}=5"]) == 2
    assert f"there is no constant {name}" in capsys.readouterr().err


def test_only_proofs_are_left_out_without_their_libraries(tmp_path):
    write_module(f"{PROOF}\nLEMMA TRUE\n  <1> DEFINE d == 1\nOMITTED\nASSUME TRUE")
    Workspace(Path("M.tla"), [], tmp_path).write()
    lines = [line.strip() for line in (tmp_path / "M.tla").read_text().splitlines()]
    assert lines[2:] == ["INSTANCE TLAPS", *[""] * 4, "Big == x < 9", *[""] * 3, "ASSUME TRUE", "===="]


def write_jar(path: Path, built: str) -> Path:
    path.parent.mkdir(parents=True, exist_ok=True)
    with zipfile.ZipFile(path, "w") as jar:
        jar.writestr("META-INF/MANIFEST.MF", f"Implementation-Version: 2.0 {built}\n")
        for name in ("tlc2/TLC.class", "tlc2/tool/impl/ModelConfig.class"):
            jar.writestr(name, "class")
    return path.resolve()


def test_the_option_beats_the_variable_which_beats_the_newest_installed_jar(tmp_path, monkeypatch, capsys):
    for variable in ("HOME", "USERPROFILE", "PRECEDE_CACHE_DIR"):
        monkeypatch.setenv(variable, str(tmp_path))
    monkeypatch.delenv(JAR_VARIABLE, raising=False)
    toolbox = write_jar(tmp_path / "toolbox/tla2tools.jar", "2098-01-01")
    assert select_jar().path == toolbox
    editor = write_jar(tmp_path / ".vscode/extensions/tlaplus.vscode-ide-1.0/tools/tla2tools.jar", "2099-01-01")
    assert run(["tlc", "--which"]) == 0
    assert capsys.readouterr().out == f"{editor}\nTLC, built 2099-01-01, from the VS Code extension\n"
    monkeypatch.setenv(JAR_VARIABLE, str(toolbox))
    assert (select_jar().path, select_jar(editor).path) == (toolbox, editor)
