"""No command and no Python function replaces a file that precede did not write."""

import inspect
import os
import re
import shlex
import shutil
import subprocess
import sys
import threading
from pathlib import Path

import click
import pytest

import precede
from precede.checker.cli import cli, run
from precede.checker.cli.commands.tlc import tlc_all, tlc_drop_in
from precede.checker.cli.commands.trace_pages import write_site
from precede.checker.prover.smtlib import Query, write_queries
from precede.checker.support import output_kinds as kinds
from precede.checker.support.errors import UsageError
from precede.checker.support.outputs import Output, require_outputs
from tests.common.support.platforms import needs_posix
from tests.common.support.released import INPUTS, RELEASED, copy_samples

SAMPLES = RELEASED / "0.14-2bb22f6c"
ARGUMENTS = {
    **dict.fromkeys(["ablate", "assumptions", "bench", "check", "minimal", "prove", "run"], "clocks.py"),
    **dict.fromkeys(["demo", "list", "teach", "trace examples", "study throughput", "tlc --all"], ""),
    **dict.fromkeys([f"study {name}" for name in ("gk", "jang", "ks", "prs", "sa")], ""),
    **dict.fromkeys([f"trace {name}" for name in ("gallery", "html", "replay", "scenario", "validate")], "t.json"),
    **dict.fromkeys(["study compare", "study simulate", "tlc"], "clocks.py"),
    "audit": "log.ndjson",
    "claims": "C-KS-S4",
    "claims -o": "--findings",
    "claims --pages": "",
    "compare": "clocks.py rst",
    "explore": "clocks.py --out new",
    "node": "python",
    "prove --traces": "C-KS-T4",
    "query": "explore 'SELECT 1'",
    "study claims": "study",
    "tlc --drop-in": "Chat.tla",
    "trace draw": "t.json",
    "trace export": "t.json --to dot",
    "trace import": "trace.itf.json",
    "trace shrink": "t.json -o new.json",
}
"""What each command needs besides an output, or what it needs for one option."""
FILE_IN_FOLDER = {
    "ablate --trace-dir": "clocks-py-Clocks-without-S1-Delivery.json",
    "audit --out": "audit.json",
    "claims --pages": "jang.md",
    "claims --witnesses": "C-KS-S4.txt",
    "demo --into": "precede-demo.svg",
    "explore --out": "exploration.json",
    "prove --smt2": None,
    "prove --traces": "C-KS-T4.json",
    "run --out": "process-1.ndjson",
    "study compare --out": "table.csv",
    **{f"study {name} --out": "study.json" for name in ("gk", "jang", "ks", "prs", "sa")},
    "teach -o": "fifo.py",
    "tlc --write-spec": "ClocksModel.cfg",
    "trace examples -o": "index.html",
    "trace gallery -o": "t.html",
}
"""For an option that names a folder, one file that the command writes there; None if only the job tells its name."""
READ_ONLY = {"--scenario", "--known", "--config", "--library", "--jar", "--spec", "--baseline"}


def list_commands(group, prefix=""):
    for name, command in group.commands.items():
        if isinstance(command, click.Group):
            yield from list_commands(command, f"{name} ")
        else:
            yield prefix + name, command


def list_outputs():
    """Yield each option that takes a path, unless it is known to be an input, and whether it names a folder."""
    for name, command in [*list_commands(cli), ("tlc --all", tlc_all), ("tlc --drop-in", tlc_drop_in)]:
        for option in (each for each in command.params if isinstance(each, click.Option)):
            is_path = (
                re.fullmatch(r"FILE|DIR|FOLDER|OUT|PATH|x\.\w+", option.metavar or "") or option.type.name == "path"
            )
            if is_path and option.opts[0] not in READ_ONLY:
                yield name, option.opts[0], option.metavar in ("DIR", "FOLDER")


OUTPUTS = list(list_outputs())


def build_command(name, flag):
    return [*name.split(), *shlex.split(ARGUMENTS.get(f"{name} {flag}", ARGUMENTS[name]))]


@pytest.fixture(autouse=True)
def _in_folder_with_inputs(tmp_path, monkeypatch):
    monkeypatch.setattr("precede.checker.support.outputs.find_cache_folder", (tmp_path / "cache").joinpath)
    (tmp_path / "work").mkdir()
    monkeypatch.chdir(tmp_path / "work")
    for name in ("clocks.py", "log.ndjson", "Chat.tla"):
        shutil.copy(INPUTS / name, name)
    shutil.copy(SAMPLES / "trace.itf.json", ".")
    shutil.copy(SAMPLES / "trace.json", "t.json")


def read_files():
    return {file: file.read_bytes() for file in Path().rglob("*") if file.is_file() and file.suffix != ".pyc"}


def assert_refused(words, name, capsys):
    before = read_files()
    capsys.readouterr()
    code = run(words)
    out, err = capsys.readouterr()
    assert (code, out, err.count("\n")) == (2, "", 1), err
    assert "would overwrite" in err and name in err
    assert read_files() == before


def test_the_output_options_are_found():
    assert len(OUTPUTS) > 55 and {f"{name} {flag}" for name, flag, is_folder in OUTPUTS if is_folder} == {
        *FILE_IN_FOLDER
    }


@pytest.mark.parametrize(("name", "flag", "is_folder"), [each for each in OUTPUTS if each[1] != "--smt2"])
def test_every_output_option_refuses_a_foreign_file_and_an_input(name, flag, is_folder, capsys):
    words = build_command(name, flag)
    if name == "query":
        shutil.unpack_archive(SAMPLES / "folders.zip")
    file = Path("mine", FILE_IN_FOLDER[f"{name} {flag}"]) if is_folder else Path("mine")
    file.parent.mkdir(exist_ok=True)
    file.write_text("mine\n")
    assert_refused([*words, flag, "mine"], str(file), capsys)
    for given in (word for word in words if os.path.isfile(word) and not is_folder):
        os.link(given, "link")  # another name of the input
        assert_refused([*words, flag, "link"], "the input link", capsys)
        os.unlink("link")


CALLS = {
    **dict.fromkeys(["ablate", "assumptions", "check", "prove", "run", "study_compare", "tlc"], ("clocks.py",)),
    "audit": ("log.ndjson",),
    "claims": ("C-KS-S4",),
    "compare": ("clocks.py", "rst"),
    "demo": (),
    "explore": ("clocks.py",),
    "prove_claims": ("C-KS-T4",),
    "query": ("explore", "SELECT 1"),
    "shrink": ("t.json",),
    "study": ("ks",),
}
COMMAND_OF = {"prove_claims": "prove", "shrink": "trace shrink", "study": "study ks", "study_compare": "study compare"}


def list_output_keywords():
    for name in precede.__all__:
        if inspect.isfunction(function := getattr(precede, name)):
            for keyword in inspect.signature(function).parameters:
                flag = "-o" if keyword == "output" else "--" + keyword.replace("_", "-")
                if flag != "--smt2" and any(flag == known for _, known, _ in OUTPUTS):
                    yield name, keyword, FILE_IN_FOLDER.get(f"{COMMAND_OF.get(name, name)} {flag}")


@pytest.mark.parametrize(("name", "keyword", "inner"), list(list_output_keywords()))
def test_every_output_keyword_refuses_a_foreign_file(name, keyword, inner):
    if name == "query":
        shutil.unpack_archive(SAMPLES / "folders.zip")
    file = Path("mine", inner or "")
    file.parent.mkdir(exist_ok=True)
    file.write_text("mine\n")
    before = read_files()
    with pytest.raises(UsageError, match="would overwrite mine"):
        getattr(precede, name)(*CALLS[name], **({"out": "new"} if name == "explore" else {}) | {keyword: "mine"})
    assert read_files() == before


@pytest.mark.parametrize(
    ("line", "name"),
    [
        ("check --json clocks.py rst --sends 2", "clocks.py"),
        ("audit --json log.ndjson Chat.tla", "log.ndjson"),
        ("check clocks.py --json r.json --trace clocks.py", "clocks.py"),
        ("audit --html log.ndjson Chat.tla", "log.ndjson"),
        ("audit log.ndjson empty.log --json empty.log", "empty.log"),
        ("tlc Chat.tla --trace Order.cfg", "Order.cfg"),
        ("trace shrink t.json --local -o new.json --json t.json", "t.json"),
        ("trace export t.json -o Order.tla", "Order.cfg"),
        ("trace export t.json --model clocks.py:Clocks -o clocks.py", "clocks.py"),
        ("check --replica clocks.py:Clocks --search random --known . --trace t.json", "t.json"),
        ("check --replica clocks.py:Clocks --search random --trace found.json", "found-2.json"),
        ("study compare rst --out .", "figure.png"),
    ],
)
def test_slips_and_outputs_that_the_user_has_not_named(line, name, capsys):
    for file in ("Order.cfg", "found-2.json"):
        Path(file).write_text("mine\n")
    Path("figure.png").write_bytes(b"\x89PNG tEXtSoftware\0Matplotlib")
    Path("empty.log").touch()
    Path("runs").mkdir()
    shutil.copy(SAMPLES / "ks-result.json", "r.json")
    assert_refused(line.split(), name, capsys)


def test_conditions_do_not_replace_a_file_of_the_same_name():
    queries = [Query(name, "proved", lambda: "(assert false)") for name in "ab"]
    write_queries(queries, Path())[1].write_text("(check-sat)")
    before = read_files()
    with pytest.raises(UsageError, match="would overwrite 0002-b"):
        write_queries(queries, Path())
    assert read_files() == before


@pytest.mark.external
def test_a_dump_of_tlc_replaces_only_an_earlier_one(capsys):
    line = ["tlc", "Chat.tla", "--invariant", "InOrder", "-dump", "states"]
    assert run(line) == run(line) == 12
    Path("states.dump").write_text("mine\n")
    assert_refused(line, "states.dump", capsys)


@pytest.mark.slow
def test_a_query_replaces_its_own_results_and_no_table(capsys, tmp_path):
    shutil.unpack_archive(SAMPLES / "folders.zip")
    for sql in ("SELECT min(level) AS a FROM levels", "SELECT count(*) > 0 AS b FROM levels"):
        assert run(["query", "explore", sql, "--csv", "explore/q.csv", "--parquet", "q.parquet"]) == 0
    assert Path("explore/q.csv").read_text() == "b\nTrue\n"
    shutil.rmtree(tmp_path / "cache")  # as if an earlier release had written them
    assert run(["query", "explore", sql, "--csv", "explore/q.csv", "--parquet", "q.parquet"]) == 0
    table = str(min(Path("explore/states").rglob("*.parquet")))
    assert_refused(["query", "explore", "SELECT 1", "--parquet", table], table, capsys)


@pytest.mark.parametrize("name", ["x.py", "X.tla", "x.tex", "x.dot", "x.mmd", "x.log"])
def test_an_export_is_replaced_until_it_is_edited(name, capsys, tmp_path):
    assert run(["trace", "export", str(SAMPLES / "jang-trace.json"), "-o", name]) == 0
    first = Path(name).read_text()
    assert run(["trace", "export", "t.json", "-o", name]) == 0 and Path(name).read_text() != first
    shutil.rmtree(tmp_path / "cache")  # as on another machine
    assert run(["trace", "export", "t.json", "-o", name]) == 0
    Path(name).write_text(Path(name).read_text() + "mine\n")
    assert_refused(["trace", "export", "t.json", "-o", name], name, capsys)


@pytest.mark.slow
@pytest.mark.parametrize("name", ["x.svg", "x.png", "x.pdf", "x.json"])
def test_a_drawing_or_itf_file_of_another_run_is_replaced_on_any_machine(name, tmp_path):
    assert run(["trace", "export", str(SAMPLES / "jang-trace.json"), "-o", name]) == 0
    assert run(["trace", "export", "t.json", "-o", name]) == 0
    assert not (tmp_path / "cache" / "outputs").exists()


def test_a_course_is_written_again_until_an_exercise_is_edited():
    for version in ("first", "second"):
        write_site(Path("course"), dict.fromkeys(["a.py", "b.py"], version).items)
    Path("course/b.py").write_text("my answer")
    with pytest.raises(UsageError, match=r"b\.py, which is not known as an unedited"):
        write_site(Path("course"), dict.fromkeys(["a.py", "b.py"], "third").items)
    assert [Path("course", name).read_text() for name in ("a.py", "b.py")] == ["second", "my answer"]


@pytest.mark.slow
def test_an_audit_may_write_into_the_folder_of_its_logs_twice():
    os.renames("log.ndjson", "logs/log.ndjson")
    assert [run(["audit", "logs", "--html", "logs/r.html", "--json", "logs/r.json"]) for _ in range(2)] == [12, 12]


@pytest.mark.parametrize("release", sorted(file.parent.name for file in RELEASED.glob("*/folders.zip")))
def test_the_outputs_of_every_release_may_be_replaced(release, tmp_path):
    folder = copy_samples(release, tmp_path / "samples")
    patterns = {
        kinds.RESULT: "*result.json theorem.json silence.json comparison.json */summary.json */runs.json",
        kinds.TRACE: "*trace.json",
        kinds.ITF: "*.itf.json",
        kinds.RUN_LOG: "logs/process-*",
        kinds.STEPS: "logs/.*.crc",
        kinds.PLOTTED_VALUES: "comparison/table.csv",
        kinds.DRAWING: "audit/diagrams/*.svg",
        kinds.AUDIT: "audit/audit.json",
        kinds.STUDY: "study/study.json",
        kinds.EXPLORATION: "explore/exploration.json",
    }
    found = [(file, kind) for kind, words in patterns.items() for word in words.split() for file in folder.glob(word)]
    assert len(found) > 10
    for file, kind in found:
        require_outputs([Output("-o", file, kind)])
        for other in patterns.keys() - {kind}:
            with pytest.raises(UsageError, match="would overwrite"):
                require_outputs([Output("-o", file, other)])


@pytest.mark.slow
def test_a_comparison_replaces_its_own_files_but_no_figure_of_the_users(capsys):
    shutil.unpack_archive(SAMPLES / "folders.zip")
    line = ["study", "compare", "rst", "--processes", "3", "--seeds", "1", "--measured", "5"]
    assert run(line) == run(line) != 2
    Path("comparison/figure.png").write_bytes(b"\x89PNG tEXtSoftware\0Matplotlib")
    assert_refused(line, "figure.png", capsys)


@needs_posix
def test_a_link_stays_and_so_do_the_permissions():
    Path("private").touch(0o600)
    Path("link").symlink_to("private")
    assert run(["list", "rst", "--json", "link"]) == run(["list", "jang", "--json", "link"]) == 0
    assert Path("link").is_symlink() and '"jang"' in Path("private").read_text()
    assert Path("private").stat().st_mode & 0o777 == 0o600


@needs_posix
def test_a_named_pipe_gets_the_result():
    os.mkfifo("pipe")
    read = []
    reader = threading.Thread(target=lambda: read.append(Path("pipe").read_text()), daemon=True)
    reader.start()
    assert run(["list", "rst", "--json", "pipe"]) == 0
    reader.join(60)
    assert '"format": "precede-' in read[0]


@needs_posix
@pytest.mark.slow
@pytest.mark.parametrize("target", ["/dev/stdout", "/dev/fd/1"])
def test_standard_output_that_goes_to_a_file_is_continued(target):
    with open("all.txt", "w") as file:
        print("before", file=file, flush=True)
        line = f"-m precede check null --property CausalOrder --sends 2 --trace {target}"
        assert subprocess.run([sys.executable, *line.split()], stdout=file).returncode == 12
    assert re.match(r'before\n.*violated.*"precede-trace".*trace written', Path("all.txt").read_text(), re.DOTALL)


def test_the_log_generator_replaces_only_its_own_log(monkeypatch):
    from precede.checker.audit.log_generator import main

    for _ in range(2):
        monkeypatch.setattr(sys, "argv", ["generate", "new.ndjson", "--events", "100", "--violations", "1"])
        main()
    monkeypatch.setattr(sys, "argv", ["generate", "log.ndjson", "--events", "100", "--violations", "1"])
    with pytest.raises(SystemExit, match="2"):
        main()
    assert Path("log.ndjson").read_bytes() == (INPUTS / "log.ndjson").read_bytes()
