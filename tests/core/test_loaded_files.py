"""Tests that each job loads the user's files as they are now, with the caller's imports and settings."""

import importlib
import os
import py_compile
import re
import sqlite3
import subprocess
import sys
import threading
import time
from contextlib import closing
from pathlib import Path

import pytest

import precede
from precede.checker.core.job_scope import job_scope
from precede.checker.core.loading import load_model
from precede.checker.core.loading.digest import model_digest
from precede.checker.core.loading.named_files import run_file
from precede.checker.imports import process
from precede.checker.imports.process import MAX_WRITING_SECONDS
from precede.checker.live.model_transfer import pickle_model
from precede.checker.output.viewer.statements import statement_texts
from precede.checker.runtime import algorithms

CLOCKS = (Path(__file__).parents[1] / "cases/edits/clocks.py").read_text()
THRIFTY = CLOCKS.replace("dict(state)", "{k: n * (k == message.sender) for k, n in state.items()}")
CHILD = "from counts import Clocks\nclass Mine(Clocks):\n    pass\n"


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
    time.sleep(0.01)  # a tick of the file system's clock, so that an import is seen to come later


def verdict(model, **options):
    return precede.check(model, sends=2, workers=1, **options).verdict


def list_reloads(model, **options):
    """Return the modules that the refusal of a check names."""
    with pytest.raises(precede.PrecedeError, match=r"your import of \w+ may be older than") as refusal:
        verdict(model, **options)
    return re.findall(r"importlib\.reload\((\w+)\)", str(refusal.value))


def follow_advice(model, **options):
    """Reload the modules that the refusal of a check names, and return their names."""
    names = list_reloads(model, **options)
    for name in names:
        importlib.reload(sys.modules[name])
    return names


@pytest.fixture(params=["source", "bytecode"])
def bytecode(request, monkeypatch):
    """Run a test with and without cached bytecode."""
    monkeypatch.setattr(sys, "dont_write_bytecode", request.param == "source")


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


@pytest.mark.every_change
@pytest.mark.parametrize("edited", [THRIFTY, CLOCKS + "    size = 'small'"], ids=["method", "attribute"])
def test_a_class_from_before_an_edit_is_refused_until_it_is_imported_again(notebook, bytecode, edited):
    write({"counts.py": CLOCKS + "    size = 'large'" * (edited != THRIFTY), "mine.py": CHILD})
    mine = importlib.import_module("mine")
    old = mine.Mine
    write({"counts.py": edited})
    assert list_reloads("mine.py") == follow_advice(old) == ["counts", "mine"]
    with pytest.raises(precede.PrecedeError, match="uses Clocks from before a reload of counts: import it"):
        verdict(old)
    assert verdict(mine.Mine) == verdict("mine.py") == ("violated" if edited == THRIFTY else "holds")


@pytest.mark.every_change
def test_a_property_from_before_an_edit_is_refused_for_a_built_in_model(notebook):
    text = "import functools\n@functools.cache\ndef limit(): return 1\ndef rule(packet): return limit() == %d"
    write({"settings.py": text % 1})
    settings = importlib.import_module("settings")
    old = settings.rule
    assert verdict("rst", property=old) == "holds"
    write({"settings.py": text % 0})
    assert follow_advice("rst", property=old) == ["settings"]
    with pytest.raises(precede.PrecedeError, match="uses rule from before a reload of settings"):
        verdict("rst", property=old)
    assert verdict("rst", property=settings.rule) == "violated"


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
    assert [list_reloads(model, property=rule)[0] for model, rule in mixed] == ["kinds"] * 2
    assert follow_advice(files[0], property=files[1]) == ["kinds", "mine"]
    assert verdict(files[0], property=files[1]) == "violated"
    with pytest.raises(precede.PrecedeError, match="uses Header from before a reload of kinds"):
        verdict(files[0], property=cell["plain"])


@pytest.mark.every_change
def test_a_value_that_the_caller_has_set_counts(notebook):
    write({"settings.py": "STRICT = 1", "mine.py": tuned("import settings", strict="settings.STRICT")})
    write({"rules.py": "import settings\ndef strict(packet):\n    return settings.STRICT == 1"})
    mine = importlib.import_module("mine")
    mine.settings.STRICT = 0
    assert verdict("mine.py") == verdict(mine.Clocks, property="rules.py:strict") == "violated"


@pytest.mark.every_change
@pytest.mark.parametrize("is_refused_first", [False, True])
def test_a_reload_clears_an_edit_also_if_a_setting_follows_it(notebook, bytecode, is_refused_first):
    write({"settings.py": "STRICT = 1", "mine.py": tuned("import settings", strict="settings.STRICT")})
    settings = importlib.import_module("settings")
    importlib.import_module("mine")
    settings.STRICT = 0
    write({"settings.py": "STRICT = True"})
    assert not is_refused_first or list_reloads("mine.py") == ["settings"]
    importlib.reload(settings).STRICT = 0
    assert verdict("mine.py") == "violated"


@pytest.mark.every_change
@pytest.mark.parametrize("is_replaced", [False, True], ids=["in-place", "replaced"])
def test_an_edit_after_a_reload_is_refused(notebook, bytecode, is_replaced):
    write({"settings.py": "STRICT = 1", "mine.py": tuned("import settings", strict="settings.STRICT")})
    importlib.reload(importlib.import_module("settings"))
    Path("new" if is_replaced else "settings.py").write_text("STRICT = 0")
    if is_replaced:
        os.replace("new", "settings.py")
    assert follow_advice("mine.py") == ["settings"] and verdict("mine.py") == "violated"


@pytest.mark.every_change
def test_a_reload_that_has_failed_clears_nothing(notebook):
    write({"mine.py": CLOCKS})
    importlib.import_module("mine")
    write({"mine.py": "1 / 0\n" + THRIFTY})
    with pytest.raises(ZeroDivisionError):
        follow_advice("mine.py")
    assert list_reloads("mine.py") == ["mine"]


@pytest.mark.parametrize(
    ("edited", "is_shown"),
    [("1 / 0\nSTRICT = 0", True), ("N = 1 / 0\nSTRICT = 0", False), ("STRICT = int(open('level').read())", False)],
    ids=["shown", "missing-variable", "missing-file"],
)
def test_a_reload_that_has_left_an_old_value_clears_nothing(notebook, bytecode, monkeypatch, edited, is_shown):
    write({"settings.py": "STRICT = 1", "mine.py": tuned("import settings", strict="settings.STRICT")})
    settings = importlib.import_module("settings")
    write({"settings.py": edited})
    with pytest.raises((ZeroDivisionError, FileNotFoundError)) as failure:
        importlib.reload(settings)
    monkeypatch.setattr(sys, "last_traceback", failure.tb if is_shown else None, raising=False)
    assert list_reloads("mine.py") == ["settings"]
    write({"settings.py": "STRICT = False"})
    assert follow_advice("mine.py") == ["settings"] and verdict("mine.py") == "violated"


@pytest.mark.parametrize(
    "top",
    [
        "import pathlib; STRICT = min(int(file.read_text()) for file in pathlib.Path('conf').glob('*.txt'))",
        "import glob; STRICT = min(int(open(name).read()) for name in glob.glob('conf/*.txt'))",
        "import os; STRICT = min(int(open(f'conf/{name}').read()) for name in os.listdir('conf'))",
        "def read(name):\n with open(f'conf/{name}.txt') as file: return int(file.read())\nSTRICT = read('a')",
        "def read(name):\n with open('conf/%s.txt' % name) as file: return int(file.read())\nSTRICT = read('a')",
        "STRICT = dict(x=int(open('conf/a.txt').read()))['x']",
    ],
    ids=["glob-method", "glob", "listdir", "f-string", "template", "key-like-a-mode"],
)
def test_a_change_of_a_listed_file_or_of_one_with_a_computed_name_is_refused(notebook, top):
    write({"conf/a.txt": "1", "mine.py": tuned(top)})
    mine = importlib.import_module("mine")
    assert verdict(mine.Clocks) == "holds"
    write({"results.txt": "holds"})
    assert verdict(mine.Clocks) == "holds"
    write({"conf/a.txt": "0"})
    assert follow_advice(mine.Clocks) == ["mine"] and verdict(mine.Clocks) == "violated"


def test_a_value_that_an_editor_has_replaced_is_refused_although_the_file_was_read(notebook, bytecode, monkeypatch):
    write({"settings.py": "STRICT = 1", "mine.py": tuned("import settings", strict="settings.STRICT")})
    monkeypatch.setattr(process, "find_start", process.take_moment)  # the folder is older than Python
    importlib.import_module("settings")
    write({"saved": "STRICT = 0"})
    os.replace("saved", "settings.py")
    time.sleep(0.01)
    py_compile.compile("settings.py")
    assert follow_advice("mine.py") == ["settings"] and verdict("mine.py") == "violated"


def test_a_value_that_was_computed_before_a_setting_is_refused_in_the_first_job(notebook):
    write({"settings.py": "STRICT = 1", "mine.py": tuned("import settings; STRICT = sum([settings.STRICT])")})
    importlib.import_module("mine").settings.STRICT = 0
    assert follow_advice("mine.py") == ["mine"] and verdict("mine.py") == "violated"


def test_a_folder_with_an_optional_file_is_refused_in_the_first_job(notebook):
    write({"other/lax": "", "mine.py": tuned("import os; STRICT = not os.path.exists('lax')")})
    mine = importlib.import_module("mine")
    os.chdir("other")
    assert follow_advice(mine.Clocks) == ["mine"] and verdict(mine.Clocks) == "violated"


def test_no_result_has_notes_on_imports():
    assert precede.check("rst", sends=1).import_notes == precede.compare("rst", "rst", sends=1).import_notes == []


@pytest.mark.every_change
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
def test_the_first_check_after_an_edit_is_refused_until_its_advice_is_followed(notebook, bytecode, before, after):
    write({"settings.py": before, "mine.py": IMPORTS["a name"][1]})
    importlib.import_module("mine")
    write({"settings.py": after})
    assert follow_advice("mine.py") == ["settings", "mine"] and verdict("mine.py") == "violated"


@pytest.mark.every_change
@pytest.mark.parametrize(
    "top",
    [
        "import os; STRICT = int(os.environ.get('LEVEL', 1))",
        "from os import getenv; STRICT = getenv('LEVEL', '1') == '1'",
        "import os\ndef read(name): return int(os.getenv(f'LE{name}', 1))\nSTRICT = read('VEL')",
        "import os\ndef read(name):\n text = os.getenv(f'LE{name}', 1)\n return int(text)\nSTRICT = read('VEL')",
        "import os; COPY = os.environ.copy(); STRICT = int(COPY.get('level'.upper(), 1))",
        "import os, click; APP = click.Group(); STRICT = int(os.getenv('LEVEL', 1))",
    ],
    ids=["environ", "getenv", "helper", "long-helper", "copy", "library"],
)
def test_an_import_from_before_a_change_of_the_environment_is_outdated(notebook, monkeypatch, top):
    write({"mine.py": tuned(top)})
    mine = importlib.import_module("mine")
    monkeypatch.setenv("LEVEL", "0")
    assert list_reloads(mine.Clocks) == follow_advice("mine.py") == ["mine"]
    assert verdict("mine.py") == verdict(mine.Clocks) == "violated"
    monkeypatch.setenv("LEVEL", "1")
    assert follow_advice("mine.py") == ["mine"]
    mine.STRICT = 0
    assert verdict("mine.py") == "violated"


@pytest.mark.parametrize(
    "top",
    [
        "import os\ndef read(name): return int(os.getenv(f'LE{name}', 1))\nSTRICT = read('VEL')",
        "import os; os.environ['LEVEL'] = '00'; STRICT = sum([int(os.environ['LEVEL'])])",
    ],
    ids=["helper", "own"],
)
def test_a_variable_that_was_set_before_it_was_read_is_no_change(notebook, monkeypatch, top):
    write({"mine.py": tuned(top)})
    monkeypatch.setenv("LEVEL", "0")
    importlib.import_module("mine")
    assert verdict("mine.py") == "violated"


@pytest.mark.every_change
def test_a_setting_counts_although_its_default_comes_from_the_environment(notebook, monkeypatch):
    write({"mine.py": tuned("import os; STRICT = int(os.environ.get('LEVEL', 1))")})
    mine = importlib.import_module("mine")
    assert [verdict("mine.py") for mine.STRICT in (0, 1, 0)] == ["violated", "holds", "violated"]
    monkeypatch.setenv("LEVEL", "01")
    importlib.reload(mine).STRICT = 0
    assert verdict("mine.py") == "violated"


@pytest.mark.every_change
@pytest.mark.parametrize("is_checked_first", [False, True])
@pytest.mark.parametrize("change", ["write", "folder"])
def test_an_import_from_before_a_change_of_its_data_is_refused(notebook, bytecode, change, is_checked_first):
    write({"level": "1", "other/level": "0", "mine.py": tuned("STRICT = int(open('level').read())")})
    mine = importlib.import_module("mine")
    assert not is_checked_first or verdict(mine.__file__) == "holds"
    if change == "write":
        write({"level": "0"})
    else:
        os.chdir("other")
    assert list_reloads(mine.Clocks) == follow_advice(mine.__file__) == ["mine"]
    assert verdict(mine.__file__) == "violated"
    Path("level").write_text("1")
    importlib.reload(mine)
    assert verdict(mine.Clocks) == "holds"


@pytest.mark.parametrize("folder", ["pathlib.Path(__file__).parent", "pathlib.Path(inspect.getfile(lambda: 0)).parent"])
def test_another_folder_is_no_change_for_data_beside_the_module(notebook, folder):
    top = f"import inspect, pathlib; STRICT = int(({folder} / 'level').read_text())"
    write({"level": "1", "empty/nothing": "", "mine.py": tuned(top)})
    mine = importlib.import_module("mine")
    os.chdir("empty")
    assert verdict(mine.Clocks) == "holds"


def test_a_reload_clears_the_refusal_of_a_module_that_rewrites_its_data(notebook):
    write({"level": "1", "mine.py": tuned("STRICT = int(open('level').read())\nopen('level', 'w').write(str(STRICT))")})
    importlib.import_module("mine")
    write({"level": "0"})
    assert follow_advice("mine.py") == ["mine"] and verdict("mine.py") == "violated"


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
def test_an_import_that_has_copied_a_value_before_it_was_set_is_refused(notebook, top):
    write({"settings.py": "STRICT = 1\ndef get(): return STRICT", "mine.py": tuned(top)})
    mine = importlib.import_module("mine")
    assert verdict("mine.py") == "holds"
    sys.modules["settings"].STRICT = 0
    assert list_reloads(mine.Clocks) == follow_advice("mine.py") == ["mine"]
    assert verdict("mine.py") == "violated"


def test_a_counter_or_a_registry_that_an_import_has_used_may_change(notebook):
    text = "CALLS, SEEN = 0, []\ndef note():\n global CALLS\n CALLS += 1\n SEEN.append(CALLS)\n return 1"
    write({"settings.py": text, "mine.py": tuned("import settings; STRICT = settings.note()")})
    mine = importlib.import_module("mine")
    assert verdict("mine.py") == "holds"
    mine.settings.note()
    assert verdict("mine.py") == "holds"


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
    assert verdict("mine.py") == "holds"
    write({"mine.py": tuned("from settings import STRICT", strict="not STRICT")})
    assert verdict("mine.py") == "violated"
    write({"level": "0"})
    with pytest.raises(precede.PrecedeError, match="AssertionError"):
        verdict("mine.py")


@pytest.mark.every_change
def test_an_edit_is_refused_although_another_process_has_cached_its_bytecode(notebook, monkeypatch):
    monkeypatch.setattr(sys, "dont_write_bytecode", False)
    write({"settings.py": "STRICT = 1", "mine.py": IMPORTS["a name"][1]})
    importlib.import_module("mine")
    time.sleep(2 * MAX_WRITING_SECONDS)
    write({"settings.py": "STRICT = 0"})
    py_compile.compile("settings.py")
    assert list_reloads("mine.py") == ["settings", "mine"]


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
    assert follow_advice("mine.py") == ["settings"] and verdict("mine.py") == "violated"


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


@pytest.mark.every_change
def test_a_copy_of_a_constant_that_was_edited_and_replaced_in_place_is_refused(notebook):
    write({"settings.py": "STRICT = 1", "mine.py": IMPORTS["a name"][1]})
    mine = importlib.import_module("mine")
    assert verdict(mine.Clocks) == "holds"
    write({"settings.py": "STRICT = 0"})
    sys.modules["settings"].STRICT = 0  # as by %autoreload
    assert follow_advice(mine.Clocks) == ["mine"] and verdict(mine.Clocks) == "violated"


@pytest.mark.every_change
def test_a_change_of_an_unrelated_input_drops_no_setting(notebook, monkeypatch):
    text = "import os\nTABLE = {}\nLOG_LEVEL = os.getenv('LOG_LEVEL')"
    write({"settings.py": text, "mine.py": tuned("import settings", strict="settings.TABLE.get('strict', 1)")})
    importlib.import_module("settings").TABLE["strict"] = 0
    monkeypatch.setenv("LOG_LEVEL", "DEBUG")
    assert list_reloads("mine.py") == ["settings"]
    monkeypatch.delenv("LOG_LEVEL")
    assert verdict("mine.py") == "violated"


def test_a_setting_counts_after_a_constant_was_edited_and_replaced_in_place(notebook):
    write({"settings.py": "STRICT = 1", "mine.py": tuned("import settings", strict="settings.STRICT")})
    settings = importlib.import_module("settings")
    assert verdict("mine.py") == "holds"
    write({"settings.py": "STRICT = 0"})
    assert [verdict("mine.py") for settings.STRICT in (0, 1)] == ["violated", "holds"]  # the first is %autoreload's


@pytest.mark.every_change
@pytest.mark.parametrize("changed", ["level", "settings.py"])
def test_a_module_that_writes_a_file_is_not_run_again(notebook, changed):
    text = "STRICT = int(open('level').read())\nLOG = open('log', 'w')"
    write({"settings.py": text, "level": "1", "mine.py": IMPORTS["a name"][1]})
    with importlib.import_module("settings").LOG as log:
        log.write("kept")
    write({changed: "0" if changed == "level" else text + "\nSTRICT = 0"})
    assert list_reloads("mine.py") == ["settings"] and Path("log").read_text() == "kept"


@pytest.mark.every_change
def test_a_setting_that_python_does_not_pass_on_is_refused_until_the_copy_has_it(notebook):
    write({"settings.py": "STRICT = 1", "mine.py": tuned("from settings import STRICT")})
    mine = importlib.import_module("mine")
    sys.modules["settings"].STRICT = 0
    assert list_reloads("mine.py") == ["mine"]
    mine.STRICT = 0
    assert verdict("mine.py") == "violated"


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


def edit_and_unload_settings(imports_again):
    write({"settings.py": "STRICT = 1", "mine.py": tuned("from settings import STRICT")})
    importlib.import_module("mine")
    write({"settings.py": "STRICT = 0"})
    del sys.modules["settings"]
    if imports_again:
        importlib.import_module("settings")


@pytest.mark.every_change
@pytest.mark.parametrize("imports_again", [False, True])
def test_an_edit_counts_after_the_caller_has_unloaded_the_module(notebook, monkeypatch, imports_again):
    monkeypatch.setattr(sys, "dont_write_bytecode", True)
    edit_and_unload_settings(imports_again)
    assert follow_advice("mine.py") == ["mine"] and verdict("mine.py") == "violated"


@pytest.mark.every_change
@pytest.mark.parametrize("imports_again", [False, True])
def test_an_import_from_stale_bytecode_is_refused_after_unloading(notebook, monkeypatch, imports_again):
    monkeypatch.setattr(sys, "dont_write_bytecode", False)
    edit_and_unload_settings(imports_again)
    if not imports_again:
        assert follow_advice("mine.py") == ["mine"]
    assert sys.modules["settings"].STRICT == 1  # Python has missed an edit of equal size and time
    assert follow_advice("mine.py") == ["settings", "mine"] and verdict("mine.py") == "violated"


def test_a_reload_that_reads_the_environment_reaches_the_importers(notebook, monkeypatch):
    write({"settings.py": "import os; STRICT = 'LAX' not in os.environ", "mine.py": IMPORTS["a name"][1]})
    importlib.import_module("mine")
    monkeypatch.setenv("LAX", "1")
    importlib.reload(sys.modules["settings"])
    assert follow_advice("mine.py") == ["mine"] and verdict("mine.py") == "violated"


@pytest.mark.slow
def test_a_file_may_declare_its_encoding(notebook):
    text = "# coding: latin-1" + tuned("\nSTRICT = ord('\xe9') == 0xE9", inside="len(state)  # s1\n        pass")
    Path("mine.py").write_bytes(text.encode("latin-1"))
    assert verdict("mine.py") == "holds"
    assert statement_texts(load_model("mine.py").model)
    assert precede.ablate("mine.py", sends=2).json["labels"]


def test_a_script_in_a_package_gets_its_neighbour(notebook):
    write({"counts.py": CLOCKS, "v2/__init__.py": "", "v2/counts.py": THRIFTY, "v2/mine.py": CHILD})
    assert verdict("v2/mine.py") == "violated"


def test_a_node_refuses_the_callers_import_of_its_edited_file(notebook):
    write({"mine.py": CLOCKS})
    mine = importlib.import_module("mine")
    write({"mine.py": THRIFTY})
    with pytest.raises(precede.PrecedeError, match=r"importlib\.reload\(mine\)"):
        algorithms.load_model("mine.py:Clocks")
    assert importlib.reload(mine).Clocks is type(algorithms.load_model("mine.py:Clocks"))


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
