"""What the guide promises: the chat in three processes, the lean install, and `precede run`."""

import asyncio
import json
import random
import re
import shlex
import shutil
import subprocess
import sys
import textwrap
import tomllib
import venv
from contextlib import ExitStack
from pathlib import Path

import pytest
from packaging.requirements import Requirement

from precede.checker.benchmarks import runtime as benchmark
from precede.checker.cli import run
from precede.checker.live import group
from precede.checker.support import formats
from precede.checker.support.dependencies import DISTRIBUTIONS
from tests.common.fixtures import runnable_models
from tests.common.support.json_validation import find_schema_errors
from tests.common.support.manuals import BLOCK, read_files
from tests.common.support.nodes import in_event_loop, read

ROOT = Path(__file__).parents[2]
PAGE = ROOT / "docs" / "guides" / "running.md"
GUIDE, FILES = PAGE.read_text("utf-8"), read_files(PAGE)
LEAN_INSTALL = shlex.split(re.search(r"^pip (install .*)$", GUIDE, re.MULTILINE)[1])


def test_the_examples_are_short():
    short = [name for name, text in FILES.items() if len(text.splitlines()) < 60]
    assert short == ["chat.py", "store.py", "bank.py", "members.py", "shopping.py", "joining.py", "by_hand.py"]


def test_the_loop_that_the_guide_quotes_is_that_of_the_bank():
    [loop] = [content for _, content in BLOCK.findall(GUIDE) if content.startswith("async for")]
    assert textwrap.indent(loop, "    ") in FILES["bank.py"]


def test_a_late_member_of_the_chat_sees_the_question_first(tmp_path):
    chat, question, answer = FILES["chat.py"], "Ann: Lunch?\n", "Bob: Yes!\n"
    (tmp_path / "chat.py").write_text(chat.replace(":700", ":720"))  # the tutorial's test may run at the same time
    with ExitStack() as stack:

        def join(me):
            pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "bufsize": 1, "text": True}
            member = stack.enter_context(subprocess.Popen([sys.executable, "chat.py", me], cwd=tmp_path, **pipes))
            stack.callback(member.kill)
            return member

        ann, bob = join("1"), join("2")
        ann.stdin.write("Lunch?\n")
        assert bob.stdout.readline() == question
        bob.stdin.write("Yes!\n")
        assert ann.stdout.readline() == answer
        carol = join("3")
        assert [carol.stdout.readline(), carol.stdout.readline()] == [question, answer]
        assert [(member.communicate()[0], member.returncode) for member in (carol, ann, bob)] == [("", 0)] * 3


@pytest.mark.parametrize("length", [0, 1, 3, 4, 5, 8, 9])
def test_the_transfer_to_a_new_member_marks_only_its_last_part(length):
    exec(FILES["joining.py"].removesuffix("asyncio.run(main())\n"), names := {})
    parts = list(names["split"](b"123456789"[:length], size=4))
    assert b"".join(part[1:] for part in parts) == b"123456789"[:length] and max(map(len, parts)) <= 5
    assert [part[:1] for part in parts] == [names["PART"]] * (len(parts) - 1) + [names["LAST_PART"]]


@pytest.mark.slow
@in_event_loop
async def test_one_transaction_sends_the_parts_of_large_data_to_a_member_that_starts_later(ports, tmp_path):
    exec(FILES["joining.py"].removesuffix("asyncio.run(main())\n"), names := {})
    data = random.Random(1).randbytes(9_000_000)
    async with ports.node(1, path=tmp_path / "1.db", limit=100) as one, ports.node(2) as two:
        await asyncio.gather(*(node.change_members(ports.peers(3), epoch=2) for node in (one, two)))
        async with one.transaction(item := await anext(one.with_epochs())) as transaction:
            for part in names["split"](data):
                transaction.send(part, to=item.joined)
    async with ports.node(1, path=tmp_path / "1.db", limit=100), ports.node(3, processes=3, epoch=2) as three:
        assert b"".join(part[1:] for part in await read(three, 9)) == data


def test_importing_the_runtime_loads_no_other_library():
    code = "import sys; before = set(sys.modules); import precede.runtime; print(*set(sys.modules) - before)"
    loaded = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True).stdout.split()
    packages = {name.partition(".")[0] for name in loaded} - sys.stdlib_module_names
    packages.discard("_missing_stdlib_info")  # Python generates it, and does not list it
    assert {name for name in packages if "cython" not in name} == {"precede", "msgpack"}
    parts = {name.split(".")[2] for name in loaded if name.startswith("precede.checker.")}
    assert parts == {"imports", "runtime", "support"}


def test_every_dependency_can_be_named_when_it_is_missing():
    listed = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["project"]["dependencies"]
    assert {Requirement(line).name for line in listed} == set(DISTRIBUTIONS.values())
    assert LEAN_INSTALL[-1] in listed


@pytest.mark.slow
@pytest.mark.parametrize("missing", [("py4j",), ("py4j", "pyspark")])
def test_an_audit_on_spark_names_a_missing_package(missing):
    log = str(ROOT / "tests" / "released" / "inputs" / "log.ndjson")
    code = (
        "import sys\n"
        "class Absent:\n"
        "    def find_spec(self, name, *_):\n"
        f"        if name in {missing}: raise ModuleNotFoundError(name=name)\n"
        "sys.meta_path.insert(0, Absent())\n"
        "from precede.checker.cli import run\n"
        f"sys.exit(run(['audit', {log!r}, '--master', 'local[1]']))"
    )
    ended = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True)
    assert ended.returncode == 153 and any(f"the package {name}," in ended.stderr for name in missing), ended.stderr


@pytest.mark.external
def test_the_lean_install_runs_the_store_and_names_what_a_command_lacks(tmp_path, monkeypatch):
    for name in ("checker", "models", "proofs", "tla", ".ci"):
        shutil.copytree(ROOT / name, tmp_path / "clone" / name, ignore=shutil.ignore_patterns("__pycache__"))
    for name in ("pyproject.toml", "README.md", "LICENSE"):
        shutil.copy(ROOT / name, tmp_path / "clone")
    venv.create(tmp_path / "lean")
    python, precede = tmp_path / "lean/bin/python", tmp_path / "lean/bin/precede"

    def install(*words):
        subprocess.run([sys.executable, "-m", "pip", "--python", python, *words], cwd=tmp_path / "clone", check=True)

    def use(*command):
        ended = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True)
        return ended.returncode, ended.stdout + ended.stderr

    monkeypatch.setenv("MSGPACK_PUREPYTHON", "1")  # the old msgpack has no wheel for a new Python
    install("install", "msgpack==1.0.8")
    monkeypatch.delenv("MSGPACK_PUREPYTHON")
    install(*LEAN_INSTALL, "--no-compile")
    (tmp_path / "store.py").write_text(FILES["store.py"].replace(":710", ":730"))
    assert use(python, "store.py") == (0, "comment: I like a lighthouse\nphoto: a lighthouse\n")
    line = (
        "precede: this command needs the package {0}, which is not installed: "
        "run `pip install {0}`, or install precede without --no-deps to get all its packages\n"
    )
    assert use(precede, "check", "ks") == (153, line.format("click"))
    install("install", "click", "rich")
    for command in (("check", "ks"), ("prove", "ks"), ("run", "ks"), ("audit", "store.py")):
        code, text = use(precede, *command)
        assert code == 153 and re.fullmatch(line.format(r"[\w-]+"), text), (command, text)


def run_for_json(capsys, *arguments):
    code = run([*arguments, "--json", "-"])
    document = json.loads(capsys.readouterr().out)
    assert find_schema_errors(document) == []
    return code, document


def test_run_delivers_everything_in_order(capsys):
    code, result = run_for_json(capsys, "run", "ks", "--questions", "30", "--delay", "0.005")
    assert (code, result["format"], result["verdict"]) == (0, formats.LIVE_RUN.name, "holds")
    assert (result["messages"], result["deliveries"], result["packets"]) == (60, 120, 120)


@pytest.mark.slow
def test_run_shows_a_message_overtaking_its_cause(capsys, tmp_path):
    assert run(["run", "null", "--questions", "1500", "--trace", str(tmp_path / "run.json")]) == 12
    # Real timing decides which of the many early deliveries is the example: it need not be an answer.
    assert re.search(r"violated: \w+ \S+ was delivered at process \d before ", capsys.readouterr().out)
    assert run(["trace", "show", str(tmp_path / "run.json")]) in (0, 12)


@pytest.mark.slow
@pytest.mark.parametrize(
    "arguments",
    ["sa --set K=3 --processes 4", "gk", "cykas", "serialised-broadcast", "bss-groups --set groups=1,2;2,3;1,2,3",
     "jang --reading J-3a --size 5000", shlex.quote(f"{runnable_models.__file__}:Broker")],
    ids=lambda arguments: shlex.split(arguments)[0].rpartition(":")[2],
)  # fmt: skip
def test_run_takes_other_models_with_their_options(arguments, capsys):
    assert run_for_json(capsys, "run", *shlex.split(arguments), "--questions", "20", "--delay", "0.002")[0] == 0


@pytest.mark.slow
def test_run_takes_a_file_that_has_only_one_model(capsys, tmp_path):
    file = tmp_path / "mine.py"
    file.write_text("from precede.models.rst import RST\n\nclass Mine(RST):\n    pass\n")
    code, result = run_for_json(capsys, "run", str(file), "--questions", "3", "--delay", "0")
    assert (code, result["verdict"], result["deliveries"]) == (0, "holds", 12)


@pytest.mark.slow
def test_a_run_with_a_repeated_delivery_is_violated(capsys):
    code, result = run_for_json(capsys, "run", f"{runnable_models.__file__}:Echo", "--questions", "6")
    assert (code, result["answer"]) == (12, "violated: message 1.1 was delivered twice at process 2")


@pytest.mark.slow
def test_a_run_that_stalls_is_incomplete_and_names_what_waits(capsys, monkeypatch):
    monkeypatch.setattr(group, "STALL_SECONDS", 1.0)
    assert run(["run", f"{runnable_models.__file__}:OnlyOldest", "--questions", "3", "--delay", "0"]) == 3
    printed = capsys.readouterr().out
    assert "incomplete: nothing was delivered any more, after 0 of 12" in printed
    assert "process 3 holds back 1.1, 2.1" in printed


@pytest.mark.parametrize(
    ("arguments", "code", "text"),
    [
        ("synchronous", 2, "it assumes rendezvous"),
        ("ks --delay -1", 2, "--delay -1.0: give 0 to 10 seconds"),
        ("ks --processes 1", 2, "--processes 1: give 2 to 32"),
        pytest.param(f"{runnable_models.__file__}:Forgetful", 75, "whose payload is not at", marks=pytest.mark.slow),
    ],
    ids=["rendezvous", "delay", "processes", "model"],
)
def test_a_mistake_in_run_gets_one_line(arguments, code, text, capsys):
    assert run(["run", *arguments.split()]) == code
    (line,) = capsys.readouterr().err.splitlines()
    assert text in line


def test_the_benchmark_reports_each_size(capsys, monkeypatch):
    monkeypatch.setattr(benchmark, "DELIVERIES", {3: 90, 8: 64})
    monkeypatch.setattr(benchmark, "BACKLOGS", (5, 50))
    monkeypatch.setattr(benchmark, "BUFFERS", (4, 40))
    _, result = run_for_json(capsys, "bench", "--runtime", "null")
    assert [(row["model"], row["processes"]) for row in result["throughput"]] == [("null", 3), ("null", 8)]
    assert [row["messages"] for row in result["backlogs"]] == [5, 50]
    assert [row["messages"] for row in result["buffers"]] == [4, 40]
