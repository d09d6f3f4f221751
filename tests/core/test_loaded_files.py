"""Tests that each job loads the user's files as they are now, with the caller's imports and settings."""

import importlib
import os
import py_compile
import sqlite3
import subprocess
import sys
import threading
from contextlib import closing
from pathlib import Path

import pytest

import precede
from precede.checker.core.job_scope import job_scope
from precede.checker.core.loading import load_model
from precede.checker.core.loading.digest import model_digest
from precede.checker.core.loading.named_files import run_file
from precede.checker.live.model_transfer import pickle_model
from precede.checker.runtime import algorithms

CLOCKS = (Path(__file__).parents[1] / "cases/edits/clocks.py").read_text()
THRIFTY = CLOCKS.replace("dict(state)", "{k: n * (k == message.sender) for k, n in state.items()}")
CHILD = "from counts import Clocks\nclass Mine(Clocks):\n    pass\n"
ANEW = "importing {} anew, without any settings of yours, since your import of settings is older than settings.py"
RELOAD = "call importlib.reload(settings) and set it again"


@pytest.fixture
def notebook(tmp_path, monkeypatch):
    """Work in an empty folder that is first on Python's path."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.syspath_prepend(tmp_path)
    yield
    for name in ("counts", "kinds", "mine", "settings"):
        sys.modules.pop(name, None)


def write(files):
    """Write files that all have one time, as after quick edits."""
    for name, text in files.items():
        Path(name).parent.mkdir(parents=True, exist_ok=True)
        Path(name).write_text(text)
        os.utime(name, (1e9, 1e9))


def verdict(model, **options):
    return precede.check(model, sends=2, workers=1, **options).verdict


def tuned(top="", inside="pass", strict="STRICT"):
    """Return a model that is right if the expression `strict` is true."""
    header = f"{inside}; before = {{k: n * ({strict} or k == message.sender) for k, n in state.items()}}"
    return top + "\n" + CLOCKS.replace("before = dict(state)", header)


def test_a_file_is_executed_once_however_its_path_is_spelt(tmp_path, monkeypatch):
    (tmp_path / "mine.py").write_text("x = 1")
    monkeypatch.chdir(tmp_path)
    with job_scope():
        assert run_file(Path("mine.py")).module is run_file(tmp_path / "mine.py").module


def test_a_loaded_file_names_its_own_source_after_a_change_of_folder(tmp_path, monkeypatch):
    (tmp_path / "other").mkdir()
    (tmp_path / "mine.py").write_text("def f(): return 1")
    (tmp_path / "other/mine.py").write_text("def f(): return 2")
    monkeypatch.chdir(tmp_path)
    with job_scope():
        run_file(Path("mine.py"))
        monkeypatch.chdir(tmp_path / "other")
        module = run_file(tmp_path / "mine.py").module
    assert Path(module.__file__).read_text() == Path(module.f.__code__.co_filename).read_text() == "def f(): return 1"


OWN_FOLDER = "import os, sys; sys.path.append(os.path.dirname(__file__) + '/lib')"
IMPORTS = {
    "a name": ("settings.py", tuned("from settings import STRICT")),
    "in a function": ("settings.py", tuned(inside="from settings import STRICT")),
    "importlib": ("settings.py", tuned("import importlib; STRICT = importlib.import_module('settings').STRICT")),
    "a plain folder": ("lib/settings.py", tuned("import lib.settings", strict="lib.settings.STRICT")),
    "a package": ("package/settings.py", tuned("from package import STRICT")),
    "an added folder": ("lib/settings.py", tuned(f"{OWN_FOLDER}; from settings import STRICT")),
    "a name of Python's": ("token.py", tuned("from token import STRICT")),
    "a resource": (
        "lib/n",
        tuned("from importlib.resources import files; STRICT = '1' in (files('lib') / 'n').read_text()"),
    ),
    "data": ("data.txt", tuned("STRICT = '1' in open(__file__.replace('mine.py', 'data.txt')).read()")),
}


@pytest.mark.every_change
@pytest.mark.parametrize("style", IMPORTS)
def test_each_job_and_each_model_gets_its_own_imports(notebook, style):
    file, model = IMPORTS[style]
    path = list(sys.path)
    for folder in "ab":
        write({f"{folder}/mine.py": model, f"{folder}/{file}": "STRICT = 1"})
        write({f"{folder}/package/__init__.py": "from .settings import STRICT"})
    py_compile.compile(f"b/{file}")
    assert verdict("b/mine.py") == "holds"
    write({f"b/{file}": "STRICT = 0"})
    assert verdict("b/mine.py") == "violated"
    with job_scope():
        models = [load_model(f"{folder}/mine.py").model for folder in "ab"]
    assert [verdict(model) for model in models] == ["holds", "violated"]
    assert sys.path == path and "settings" not in sys.modules


@pytest.mark.slow
def test_a_proof_is_about_the_present_text_of_an_imported_file(notebook):
    write({"counts.py": CLOCKS, "mine.py": CHILD})
    assert precede.prove("mine.py", property="CausalOrder").exit_code == 0
    write({"counts.py": THRIFTY})
    assert precede.prove("mine.py", property="CausalOrder").exit_code == 12


def test_the_caller_keeps_its_import_and_its_class_is_checked_as_it_is(notebook):
    write({"counts.py": CLOCKS, "mine.py": CHILD})
    counts = importlib.import_module("counts")
    write({"counts.py": THRIFTY})
    assert (verdict("mine.py"), verdict(counts.Clocks)) == ("violated", "holds")
    assert sys.modules["counts"] is counts


@pytest.mark.slow
def test_two_folders_with_neighbours_of_one_name_are_proved_and_compared(notebook):
    write({"a/counts.py": CLOCKS, "a/mine.py": CHILD, "b/counts.py": THRIFTY, "b/mine.py": CHILD})
    assert [precede.prove(f"{folder}/mine.py:Mine").verdict for folder in "ab"] == ["proved", "violated"]
    lines = str(precede.compare("a/mine.py:Mine", "b/mine.py:Mine", sends=2)).splitlines()
    assert ["deliveries", "0", "6"] in map(str.split, lines)


@pytest.mark.slow
@pytest.mark.parametrize("wrong_file", ["v2/counts.py", "counts.py"])
def test_the_command_and_python_find_the_same_neighbour(notebook, wrong_file):
    write({"counts.py": CLOCKS, "v2/mine.py": CHILD} | {wrong_file: THRIFTY})
    assert verdict("v2/mine.py") == "violated"
    for options in ([], ["-P"]):  # with -P, the path is that of the installed command
        command = [sys.executable, *options, "-m", "precede", "check", "v2/mine.py", "--sends", "2"]
        assert subprocess.run(command, capture_output=True).returncode == 12


def test_a_node_gets_the_edited_neighbour_of_its_model(notebook):
    write({"settings.py": "STRICT = 7", "v2/mine.py": f"from settings import STRICT\n{CLOCKS}    size = str(STRICT)"})
    for value in "12":
        write({"v2/settings.py": f"STRICT = {value}"})
        assert algorithms.load_model("v2/mine.py:Clocks").size == value


def test_a_library_in_a_folder_of_its_own_is_imported_once(notebook):
    write({"kinds.py": "", "kinds-1.dist-info/RECORD": "kinds.py,,\n", "v2/mine.py": "import kinds"})
    assert run_file(Path("v2/mine.py")).module.kinds is sys.modules["kinds"]


def test_a_file_with_the_name_of_a_library_can_import_that_library(notebook):
    write({"queue.py": "import queue"})
    assert run_file(Path("queue.py")).module.queue is importlib.import_module("queue")


KINDS = """
import dataclasses, enum, functools, typing
class Header(dict): pass
class Kind(enum.Enum): A = 1
class Pair(typing.NamedTuple): a: int = 0
@dataclasses.dataclass(frozen=True)
class Box: items: tuple = dataclasses.field(default_factory=tuple)
@functools.cache
def one(): return 1
"""
TYPED = "from kinds import Header\n" + CLOCKS.replace("dict(state)", "Header(state)")
PLAIN = "from kinds import Header\ndef plain(packet):\n    return not isinstance(packet.control, Header)\n"


@pytest.mark.every_change
def test_a_model_and_its_property_share_their_classes_or_are_refused(notebook):
    write({"kinds.py": KINDS, "mine.py": TYPED, "other/rules.py": PLAIN})
    cell = {"__name__": "__main__"}
    exec(PLAIN + "from mine import Clocks", cell)
    files = "mine.py", "other/rules.py:plain"
    mixed = [(files[0], cell["plain"]), (cell["Clocks"], files[1])]
    assert [verdict(model, property=rule) for model, rule in (files, *mixed)] == ["violated"] * 3
    write({"kinds.py": KINDS.replace("return 1", "return 2")})
    for model, rule in mixed:
        with pytest.raises(precede.PrecedeError, match=r"(mine|rules)\.py: your import of kinds .*reload\(kinds\)"):
            verdict(model, property=rule)
    assert verdict(files[0], property=files[1]) == "violated"


@pytest.mark.every_change
def test_a_value_that_the_caller_has_set_counts(notebook):
    write({"settings.py": "STRICT = 1", "mine.py": tuned("import settings", strict="settings.STRICT")})
    write({"rules.py": "import settings\ndef strict(packet):\n    return settings.STRICT == 1"})
    mine = importlib.import_module("mine")
    mine.settings.STRICT = 0
    assert verdict("mine.py") == verdict(mine.Clocks, property="rules.py:strict") == "violated"


@pytest.mark.every_change
def test_an_edited_module_is_imported_anew_and_named_until_it_is_reloaded(notebook, caplog):
    write({"settings.py": "STRICT = 1", "mine.py": tuned("import settings", strict="settings.STRICT")})
    settings = importlib.import_module("settings")
    assert precede.check("mine.py", sends=2).import_notes == []
    settings.STRICT = 0
    write({"settings.py": "STRICT = True"})
    result = precede.check("mine.py", sends=2)
    assert result.holds and f"note: {ANEW.format('settings')}" in result
    assert result.json["restrictions"] == [ANEW.format("settings")]
    assert [message.split(": ")[-1] for message in caplog.messages] == [RELOAD]
    importlib.reload(settings).STRICT = 0
    result = precede.check("mine.py", sends=2)
    assert (result.verdict, result.import_notes) == ("violated", [])


@pytest.mark.every_change
@pytest.mark.parametrize("writes_bytecode", [False, True], ids=["source", "bytecode"])
@pytest.mark.parametrize(
    ("before", "after"),
    [
        ("STRICT = 1", "STRICT = 0"),
        ("def f(): return 1\nSTRICT = f()", "def f(): return 0\nSTRICT = f()"),
        ("STRICT = sum([1])", "STRICT = sum([0])"),
        ("class A:\n class B: n = 1\nSTRICT = A.B.n", "class A:\n class B: n = 0\nSTRICT = A.B.n"),
    ],
    ids=["constant", "function", "computed", "nested"],
)
def test_the_first_check_after_an_edit_is_about_the_file(notebook, monkeypatch, before, after, writes_bytecode):
    monkeypatch.setattr(sys, "dont_write_bytecode", not writes_bytecode)
    write({"settings.py": before, "mine.py": IMPORTS["a name"][1]})
    importlib.import_module("mine")
    write({"settings.py": after})
    result = precede.check("mine.py", sends=2)
    (note,) = result.import_notes
    assert (result.verdict, note.replace("may be", "is")) == ("violated", ANEW.format("settings, mine"))


@pytest.mark.every_change
@pytest.mark.parametrize(
    "top",
    [
        "import os; STRICT = int(os.environ.get('LEVEL', 1))",
        "from os import getenv; STRICT = getenv('LEVEL', '1') == '1'",
    ],
    ids=["environ", "getenv"],
)
def test_an_import_from_before_a_change_of_the_environment_is_outdated(notebook, monkeypatch, top):
    write({"mine.py": tuned(top)})
    mine = importlib.import_module("mine")
    monkeypatch.setenv("LEVEL", "0")
    assert verdict("mine.py") == "violated"
    passed = precede.check(mine.Clocks, sends=2)
    assert passed.holds and "your import of mine, which may be older than the environment variable LEVEL" in passed


@pytest.mark.every_change
def test_a_setting_counts_although_its_default_comes_from_the_environment(notebook, monkeypatch):
    write({"mine.py": tuned("import os; STRICT = int(os.environ.get('LEVEL', 1))")})
    monkeypatch.setenv("LEVEL", "01")
    mine = importlib.import_module("mine")
    assert [verdict("mine.py") for mine.STRICT in (0, 1, 0)] == ["violated", "holds", "violated"]


@pytest.mark.every_change
@pytest.mark.parametrize(
    "top",
    [
        "import settings; STRICT = settings.STRICT",
        "import settings; STRICT = bool(settings.STRICT * 2)",
        "import settings; STRICT = settings.get()",
        "from settings import *",
        "try:\n from settings import STRICT\nexcept ImportError:\n STRICT = 1",
    ],
    ids=["attribute", "derived", "function", "star", "try"],
)
def test_each_result_says_that_an_import_has_copied_a_value_before_it_was_set(notebook, top):
    write({"settings.py": "STRICT = 1\ndef get(): return STRICT", "mine.py": tuned(top)})
    mine = importlib.import_module("mine")
    assert "your setting" not in precede.check("mine.py", sends=2)
    sys.modules["settings"].STRICT = 0
    note = "note: taking your import of mine, which may be older than your setting of settings.STRICT"
    for result in (precede.check("mine.py", sends=2), precede.check(mine.Clocks, sends=2), precede.simulate("mine.py")):
        assert note in str(result)


@pytest.mark.every_change
def test_what_a_file_puts_into_the_environment_does_not_outlive_its_job(notebook):
    top = "import os; STRICT = int(os.environ.setdefault('LEVEL', open('.env').read()))"
    for level, expected in (("1", "holds"), ("0", "violated")):
        write({"mine.py": tuned(top), ".env": level})
        assert verdict("mine.py") == expected and "LEVEL" not in os.environ


ONLY_ONCE = "import json, sys\nassert not hasattr(json, 'mark')\njson.mark = STRICT = int(open('level').read())"


@pytest.mark.every_change
def test_a_module_that_runs_only_once_is_taken_from_the_last_job_while_its_inputs_last(notebook, request):
    request.addfinalizer(lambda: delattr(sys.modules["json"], "mark"))
    write({"settings.py": ONLY_ONCE, "level": "1", "mine.py": IMPORTS["a name"][1]})
    assert precede.check("mine.py", sends=2).import_notes == []
    write({"mine.py": tuned("from settings import STRICT", strict="not STRICT")})
    result = precede.check("mine.py", sends=2)
    assert result.verdict == "violated" and "taking settings from an earlier job" in result
    write({"level": "0"})
    with pytest.raises(precede.PrecedeError, match="AssertionError"):
        verdict("mine.py")


@pytest.mark.every_change
def test_a_computed_value_from_the_environment_gets_a_note_and_is_renewed_after_a_seen_change(notebook, monkeypatch):
    write({"mine.py": tuned("import os\ndef read(name): return int(os.environ[name])\nSTRICT = read('LEVEL')")})
    monkeypatch.setenv("LEVEL", "1")
    importlib.import_module("mine").STRICT = 0
    result = precede.check("mine.py", sends=2)
    assert result.verdict == "violated" and "which may be older than the environment variable LEVEL" in result
    monkeypatch.setenv("LEVEL", "01")
    assert verdict("mine.py") == "holds"


@pytest.mark.every_change
def test_an_edit_gets_a_note_if_another_process_has_cached_its_bytecode(notebook, monkeypatch):
    monkeypatch.setattr(sys, "dont_write_bytecode", False)
    write({"settings.py": "STRICT = sum([1])", "mine.py": IMPORTS["a name"][1]})
    importlib.import_module("mine")
    write({"settings.py": "STRICT = sum([0])"})
    py_compile.compile("settings.py")
    assert "your import of settings, which may be older than settings.py" in precede.check("mine.py", sends=2)


def test_a_module_that_creates_its_tables_is_not_run_again(notebook):
    write({"schema.sql": "DROP TABLE IF EXISTS t; CREATE TABLE t (n)"})
    reset = "db = sqlite3.connect('app.db'); db.executescript(open('schema.sql').read()); db.close()"
    write({"settings.py": f"import sqlite3\nSTRICT = 1\n{reset}", "mine.py": IMPORTS["a name"][1]})
    importlib.import_module("settings")
    with closing(sqlite3.connect("app.db", isolation_level=None)) as database:
        assert verdict("mine.py") == "holds"
        database.execute("INSERT INTO t VALUES (7)")
    assert verdict("mine.py") == "holds"
    with closing(sqlite3.connect("app.db")) as database:
        assert database.execute("SELECT n FROM t").fetchall() == [(7,)]


def test_a_library_keeps_the_variable_that_its_import_has_set(notebook, monkeypatch):
    monkeypatch.setenv("LEVEL", "0")
    write({"kinds.py": "import os; os.environ['LEVEL'] = '1'", "kinds-1.dist-info/RECORD": "kinds.py,,\n"})
    write({"mine.py": "import kinds"})
    run_file(Path("mine.py"))
    assert os.environ["LEVEL"] == "1"


@pytest.mark.every_change
def test_a_module_that_runs_only_once_sets_its_variables_for_each_job(notebook, request):
    request.addfinalizer(lambda: delattr(sys.modules["json"], "mark"))
    write({"settings.py": f"{ONLY_ONCE}\nimport os; os.environ['LEVEL'] = '0'", "level": "1"})
    write({"mine.py": tuned("import os, settings", strict="int(os.getenv('LEVEL', 1))")})
    assert [verdict("mine.py") for _ in range(3)] == ["violated"] * 3 and "LEVEL" not in os.environ


@pytest.mark.every_change
@pytest.mark.parametrize(
    ("text", "old", "new"),
    [
        (
            "import functools\nclass A:\n @functools.cached_property\n def n(self): return 1\nf = lambda: A().n",
            "1",
            "0",
        ),
        ("def hide(g): return lambda: g()\n@hide\ndef f(): return 1", "1", "0"),
        ("def g(n=1): pass\ndef h(n=0): pass\ndef f(n=1): return n", "f(n=1)", "f(n=0)"),
        ("N = 0\nN = 1\nf = lambda: N", "N = 0\nN = 1", "N = 1\nN = 0"),
    ],
    ids=["cached-property", "decorated", "default", "order"],
)
def test_an_edit_counts_although_no_difference_is_seen_in_memory(notebook, text, old, new):
    write({"settings.py": text, "mine.py": tuned("import settings", strict="settings.f()")})
    importlib.import_module("settings")
    assert verdict("mine.py") == "holds"
    write({"settings.py": text.replace(old, new)})
    assert verdict("mine.py") == "violated"


@pytest.mark.every_change
@pytest.mark.parametrize(
    "top",
    [
        "from settings import TABLE as alias; alias[0] = 1",
        "import settings; setattr(settings, 'strict'.upper(), 1)",
        "import os; os.environ['level'.upper()] = '1'",
    ],
    ids=["alias", "setattr", "environment"],
)
def test_an_indirect_assignment_ends_with_its_job_beside_an_idle_thread(notebook, top):
    write({"settings.py": "STRICT, TABLE = 0, {0: 0}", "mine.py": top})
    settings, has_ended = importlib.import_module("settings"), threading.Event()
    threading.Thread(target=has_ended.wait, daemon=True).start()
    run_file(Path("mine.py"))
    has_ended.set()
    assert (settings.STRICT, settings.TABLE, os.getenv("LEVEL")) == (0, {0: 0}, None)


def test_a_job_does_not_undo_what_another_thread_assigns(notebook):
    shared = "import threading\nTICKS, QUEUE, STRICT = 0, [], 0\nGO, DONE = threading.Event(), threading.Event()"
    write({"settings.py": shared})
    top = "import settings; settings.STRICT = 1; settings.GO.set(); settings.DONE.wait()"
    write({"mine.py": tuned(top, strict="1")})
    settings, has_ended = importlib.import_module("settings"), threading.Event()

    def work():
        settings.GO.wait()
        settings.TICKS += 1
        settings.QUEUE.append("order")
        settings.DONE.set()
        has_ended.wait()

    threading.Thread(target=work, daemon=True).start()
    try:
        run_file(Path("mine.py"))
    finally:
        has_ended.set()
    assert (settings.TICKS, settings.QUEUE, settings.STRICT) == (1, ["order"], 0)


def test_a_setting_counts_after_a_constant_was_edited_and_replaced_in_place(notebook):
    write({"settings.py": "STRICT = 1", "mine.py": tuned("import settings", strict="settings.STRICT")})
    settings = importlib.import_module("settings")
    assert verdict("mine.py") == "holds"
    write({"settings.py": "STRICT = 0"})
    assert [verdict("mine.py") for settings.STRICT in (0, 1)] == ["violated", "holds"]  # the first is %autoreload's


def test_a_module_that_calls_a_library_is_not_run_again_for_the_environment(notebook, monkeypatch):
    text = "import os, click\nAPP = click.Group()\nSTRICT = int(os.getenv('LEVEL', 1))"
    write({"settings.py": text, "mine.py": IMPORTS["a name"][1]})
    importlib.import_module("settings")
    monkeypatch.setenv("LEVEL", "0")
    note = "taking your import of settings, which may be older than the environment variable LEVEL"
    assert note in precede.check("mine.py", sends=2).import_notes


def test_a_module_that_writes_a_file_is_not_run_again_for_its_data(notebook, caplog):
    text = "STRICT = int(open('level').read())\nLOG = open('log', 'w')"
    write({"settings.py": text, "level": "1", "mine.py": IMPORTS["a name"][1]})
    with importlib.import_module("settings").LOG as log:
        log.write("kept")
    write({"level": "0"})
    assert "your import of settings, which may be older than level" in precede.check("mine.py", sends=2)
    assert Path("log").read_text() == "kept" and len(caplog.messages) == 1


@pytest.mark.every_change
def test_a_setting_that_python_does_not_pass_on_gets_a_note(notebook, caplog):
    write({"settings.py": "STRICT = 1", "mine.py": tuned("from settings import STRICT")})
    mine = importlib.import_module("mine")
    sys.modules["settings"].STRICT = 0
    assert verdict("mine.py") == verdict(mine.Clocks) == "holds"
    mine.STRICT = 0
    assert verdict("mine.py") == "violated"
    assert [message.split(": ")[-1] for message in caplog.messages] == ["set mine.STRICT too"]


@pytest.mark.every_change
def test_a_file_runs_again_for_another_setting_or_environment(notebook, monkeypatch):
    top = "import os; from settings import STRICT; STRICT *= 'LAX' not in os.environ"
    write({"settings.py": "STRICT = 1", "mine.py": tuned(top)})
    settings = importlib.import_module("settings")
    assert [verdict("mine.py") for settings.STRICT in (1, 0, 1)] == ["holds", "violated", "holds"]
    monkeypatch.setenv("LAX", "1")
    assert verdict("mine.py") == "violated"


def test_the_callers_import_counts_its_labelled_steps_and_keeps_its_code(notebook):
    write({"mine.py": CLOCKS.replace("before = dict(state)", "before = dict(state)  # s1")})
    expected = precede.check("mine.py", sends=2).json["labels"]
    mine = importlib.import_module("mine")
    code, names = mine.Clocks.send.__code__, set(vars(mine))
    assert expected and precede.check("mine.py", sends=2).json["labels"] == expected
    assert mine.Clocks.send.__code__ is code and set(vars(mine)) == names


def test_a_file_can_unpickle_its_own_classes(notebook):
    write({"v2/kinds.py": KINDS, "v2/mine.py": "import pickle, kinds; found = pickle.loads(b'ckinds\\nKind\\n.')"})
    module = run_file(Path("v2/mine.py")).module
    assert module.found is module.kinds.Kind and "kinds" not in sys.modules


def test_the_digest_is_that_of_the_loaded_text(notebook):
    write({"counts.py": CLOCKS, "mine.py": CHILD})
    model = load_model("mine.py").model
    digest = model_digest(model)
    write({"counts.py": THRIFTY})
    assert model_digest(model) == digest != model_digest(load_model("mine.py").model)


@pytest.mark.slow
def test_a_copy_of_a_model_in_another_process_imports_its_own_neighbour(notebook):
    write({"settings.py": "STRICT = 1", "v2/settings.py": "STRICT = 0", "v2/mine.py": IMPORTS["in a function"][1]})
    program = (
        "import sys, precede; from precede.checker.core.loading.transfer import load_with_code; "
        "sys.exit(precede.check(load_with_code(sys.stdin.buffer.read()), sends=2).exit_code)"
    )
    data = pickle_model("mine", load_model("v2/mine.py").model).pickled
    assert subprocess.run([sys.executable, "-c", program], input=data).returncode == 12


def test_a_failing_import_names_the_module_as_the_user_does(notebook):
    write({"counts.py": "", "mine.py": CHILD})
    with pytest.raises(precede.PrecedeError, match="line 1: ImportError: cannot import name 'Clocks' from 'counts' "):
        verdict("mine.py")


def test_an_error_in_an_imported_file_names_its_line(notebook):
    write({"counts.py": "import json\njson.loads(',')", "mine.py": CHILD})
    with pytest.raises(precede.PrecedeError, match=r"JSONDecodeError.*raised in .*counts\.py, line 2"):
        verdict("mine.py")


@pytest.mark.every_change
@pytest.mark.parametrize(
    "place", ["settings.STRICT", "settings.TABLE[0]", "settings.BOX.strict", "settings.C.n", "settings.C.a[0]"]
)
def test_what_a_file_assigns_in_another_module_does_not_outlive_it(notebook, place):
    lax, strict = (tuned(f"import settings; {line}", strict=place) for line in ("pass", f"{place} = 1"))
    values = "STRICT, TABLE, BOX = 0, {0: 0}, types.SimpleNamespace(strict=0)"
    write({"settings.py": f"import types\n{values}\nclass C: n, a = 0, [0]"})
    write({"mine.py": strict, "lax.py": lax})
    importlib.import_module("settings")
    assert [verdict("mine.py"), verdict("lax.py")] == ["holds", "violated"]
    importlib.import_module("mine")
    write({"mine.py": lax})
    with pytest.raises(precede.PrecedeError, match="has assigned in settings"):
        verdict("mine.py")


@pytest.mark.every_change
@pytest.mark.parametrize("imports_again", [False, True])
def test_an_edit_counts_after_the_caller_has_unloaded_the_module(notebook, imports_again):
    write({"settings.py": "STRICT = 1", "mine.py": tuned("from settings import STRICT")})
    importlib.import_module("mine")
    write({"settings.py": "STRICT = 0"})
    del sys.modules["settings"]
    if imports_again:
        importlib.import_module("settings")
    assert verdict("mine.py") == "violated"


def test_a_reload_that_reads_the_environment_reaches_the_importers(notebook, monkeypatch):
    write({"settings.py": "import os; STRICT = 'LAX' not in os.environ", "mine.py": IMPORTS["a name"][1]})
    importlib.import_module("mine")
    monkeypatch.setenv("LAX", "1")
    importlib.reload(sys.modules["settings"])
    assert verdict("mine.py") == "violated"


def test_a_script_in_a_package_gets_its_neighbour(notebook):
    write({"counts.py": CLOCKS, "v2/__init__.py": "", "v2/counts.py": THRIFTY, "v2/mine.py": CHILD})
    assert verdict("v2/mine.py") == "violated"


def test_a_node_keeps_what_its_file_assigns(notebook):
    write({"settings.py": "STRICT = 0", "mine.py": tuned("import settings; settings.STRICT = 1")})
    settings = importlib.import_module("settings")
    algorithms.load_model("mine.py:Clocks")
    assert settings.STRICT == 1


@pytest.mark.slow
def test_an_ablation_keeps_the_settings_and_leaves_no_variant(notebook):
    write({"mine.py": tuned("STRICT = 0", inside="len(state)  # s1\n        pass")})
    precede.ablate("mine.py", sends=2)
    assert type(load_model("mine.py").model).__module__ == "mine"
    importlib.import_module("mine").STRICT = 1
    assert [step["needed_for"] for step in precede.ablate("mine.py", sends=2).json["labels"]] == [[]]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("top", "place"),
    [
        ("TABLE = {0: 0}", "TABLE[0]"),
        ("import numpy; TABLE = numpy.zeros((2, 2)).T", "TABLE[0][0]"),
        ("class Box: pass\nBOX = Box(); BOX.strict = 0", "BOX.strict"),
        ("class A:\n class B: strict = 0", "A.B.strict"),
    ],
    ids=["dict", "array", "object", "class"],
)
def test_an_ablation_keeps_a_setting_inside_a_value(notebook, top, place):
    write({"mine.py": tuned(top, inside="len(state)  # s1\n        pass", strict=f"bool({place})")})
    exec(f"import mine; mine.{place} = 1")
    assert [step["needed_for"] for step in precede.ablate("mine.py", sends=2).json["labels"]] == [[]]
