"""The shipped wrappers find public bugs in the faulty releases of real libraries, and none in the fixed ones.

The tests are marked `sweep` because they install these releases.
"""

import json
import os
import re
import shutil
import socket
import subprocess
import sys
import zipfile
from functools import cache
from pathlib import Path

import pytest

from precede import bench, check, shrink
from precede.checker.core.trace import write_trace
from precede.checker.output.interchange import export
from precede.checker.replicas.bug_report.verification import export_verified_test
from precede.checker.replicas.scripts import build_wrapper
from tests.common.fixtures.replica_runs import play_run

pytestmark = pytest.mark.external


def has_wheel(package, python):
    """Return whether pip finds a wheel of a release for that version of Python."""
    options = ["--dry-run", "--no-deps", "--only-binary", ":all:", "--python-version", python, "--target", "unused"]
    command = [sys.executable, "-m", "pip", "install", *options, package]
    return subprocess.run(command, capture_output=True).returncode == 0


def download(package, folder, oldest_python="3.11"):
    """Install a release of PyPI ("name==version") or of npm in the folder, and return that."""
    if "==" in package:
        options = ["--quiet", "--no-compile", "--only-binary", package.partition("==")[0], "--target", folder]
        command = [sys.executable, "-m", "pip", "install", *options, package]
    elif shutil.which("npm"):
        command = ["npm", "install", "--prefix", folder, "--ignore-scripts", "--no-audit", "--silent", package]
    else:
        pytest.skip("npm is not installed")
    done = subprocess.run(command, stderr=subprocess.PIPE, text=True)
    # pip says the same if the index cannot be reached. Each of these releases has a wheel for the oldest Python, so
    # finding that one shows that the index answers.
    if f"No matching distribution found for {package}" in done.stderr and has_wheel(package, oldest_python):
        pytest.skip(f"{package} has no wheel for this Python")
    assert done.returncode == 0, done.stderr
    return folder


def test_only_an_index_that_answers_can_show_that_a_wheel_is_missing(tmp_path, monkeypatch):
    (project := tmp_path / "index/ancient").mkdir(parents=True)
    with zipfile.ZipFile(project / "ancient-1-cp38-none-any.whl", "w") as wheel:
        wheel.writestr("ancient-1.dist-info/METADATA", "Metadata-Version: 2.1\nName: ancient\nVersion: 1\n")
        wheel.writestr("ancient-1.dist-info/WHEEL", "Wheel-Version: 1.0\n")
    (project / "index.html").write_text('<a href="ancient-1-cp38-none-any.whl">wheel</a>')
    for name in [name for name in os.environ if name.startswith("PIP_") or name.lower().endswith("_proxy")]:
        monkeypatch.delenv(name)
    for name, value in {"CONFIG_FILE": os.devnull, "RETRIES": "0", "DISABLE_PIP_VERSION_CHECK": "1"}.items():
        monkeypatch.setenv(f"PIP_{name}", value)

    def download_from(index):
        monkeypatch.setenv("PIP_INDEX_URL", index)
        with pytest.raises((pytest.skip.Exception, AssertionError)) as raised:
            download("ancient==1", tmp_path / "release", oldest_python="3.8")
        return raised.type

    assert download_from(project.parent.as_uri()) is pytest.skip.Exception
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))  # without `listen`, it refuses every connection
        assert download_from(f"http://127.0.0.1:{closed.getsockname()[1]}") is AssertionError


@pytest.fixture(scope="module")
def install(tmp_path_factory):
    """A function that gives the test its own folder with a release. Each release is downloaded only once."""
    download_once = cache(lambda package: download(package, tmp_path_factory.mktemp("release")))

    def install_release(package, wrapper=None):
        """Return the folder; or write the wrapper there, and return its command."""
        folder = Path(re.sub(r"\W", "_", package)).absolute()
        shutil.copytree(download_once(package), folder, symlinks=True, copy_function=os.link)
        if wrapper is None:
            return folder
        program, file = (sys.executable, folder / "replica.py") if "==" in package else ("node", folder / "replica.js")
        file.write_text(build_wrapper(wrapper))
        return [program, str(file)]

    return install_release


def run_script(result, command):
    """Run the exported test in the folder of the wrapper that `command` starts."""
    script = Path(command[-1]).with_name("reproduce.py")
    script.write_text(export(result.trace, "python")[".py"])
    return subprocess.run([sys.executable, "-S", script], capture_output=True, cwd=script.parent).returncode


def run_beside(command, text, name):
    """Run a script in the folder of the wrapper that `command` starts, and return its exit code."""
    script = Path(command[-1]).with_name(name)
    script.write_text(text)
    return subprocess.run([command[0], script], capture_output=True).returncode


TABLE = {
    "automerge-classic": (
        "automerge", "automerge@1.0.1-preview.6", "automerge@1.0.1-preview.7", {"operations": "set,overwrite"},
        ("Convergence", 6),
    ),
    "automerge": (
        "automerge", "@automerge/automerge@2.0.3", "@automerge/automerge@2.1.4", {"operations": "set", "reload": 1},
        ("Convergence", 5),
    ),
    "pycrdt": ("pycrdt", "pycrdt==0.8.17", "pycrdt==0.8.31", {"operations": "set,append"}, ("Convergence", 4)),
    "loro": (
        "loro", "loro-crdt@1.13.9", "loro-crdt@1.14.0", {"operations": "set,append,batch", "sends": 4},
        ("NoFailure", 8),
    ),
}  # fmt: skip


@pytest.mark.sample(2)
@pytest.mark.parametrize(("wrapper", "faulty", "fixed", "options", "expected"), TABLE.values(), ids=TABLE)
def test_the_table_of_faulty_and_fixed_releases(install, wrapper, faulty, fixed, options, expected):
    command = install(faulty, wrapper)
    found = check(program=command, answer_limit=60, **options)
    assert (found.trace.violation.property, len(found.trace.steps)) == expected
    assert run_script(found, command) == 1
    command = install(fixed, wrapper)
    result = check(program=command, answer_limit=60, **options)
    assert result.holds, result
    assert run_script(found, command) == 0


def test_yjs_converges_but_a_key_that_is_only_overwritten_can_vanish(install):
    def key_stays(before, after):
        return "x" not in before["map"] or "x" in after["map"]

    command = install("yjs@13.6.33", "yjs")
    found = check(program=command, operations="overwrite", property=[key_stays, "Convergence"], answer_limit=60)
    assert (found.properties["key_stays"].trace_length, found.properties["Convergence"].verdict) == (5, "holds")
    assert run_script(found, command) == 1
    assert check(program=command, operations="overwrite", property=key_stays, channel="causal", answer_limit=60).holds


def test_waku_sds_delivers_the_messages_of_one_sender_out_of_order(install):
    def in_order(view):
        sent_among_two, sent_among_three = ["a", "c", "e"], ["a", "d", "g"]
        return view in (sent_among_two[: len(view)], sent_among_three[: len(view)])

    def check_release(version):
        replica = shutil.copy(Path(__file__).with_name("sds.mjs"), install(f"@waku/sds@{version}"))
        return check(replica=replica, writers=1, property=in_order, answer_limit=60)

    found = check_release("0.0.8")
    assert found.trace.violation.explanation.endswith('["a", "g", "d"]'), found
    assert check_release("0.0.7").holds


def test_the_sync_protocol_of_automerge_converges_unless_a_packet_is_lost(install):
    command = install("@automerge/automerge@3.5.0", "automerge-sync")
    assert check(program=command, operations="overwrite", answer_limit=60).holds
    assert check(program=command, sends=1, lose=1, answer_limit=60).properties["Convergence"].trace_length == 2


@pytest.mark.sample(2)
@pytest.mark.parametrize(
    "package", ["loro-crdt@1.14.0", "loro-crdt@1.20.0", "pycrdt==0.14.13", "yjs@13.4.14", "automerge@1.0.1-preview.7"]
)
def test_a_reload_keeps_the_updates_that_wait_for_others(install, package):
    command = install(package, re.match(r"\w+", package)[0])
    result = check(program=command, operations="set,remove", sends=2, reload=1, answer_limit=60)
    assert result.holds, result


CASES = Path(__file__).parents[1] / "cases" / "libraries"
SCRIPTS = [
    (
        "@automerge/automerge@3.5.0",
        "automerge_joined_values.cjs",
        1,
        "writer: a reader: ab reader after save and load: a",
    ),
    (
        "@automerge/automerge@3.6.0-alpha.0",
        "automerge_joined_values.cjs",
        0,
        "writer: a reader: a reader after save and load: a",
    ),
    ("pycrdt==0.13.1", "pycrdt_lost_text.py", 0, "writer: ab, reader: ab"),
    ("pycrdt==0.14.0", "pycrdt_lost_text.py", 1, "writer: ab, reader: a"),
    ("pycrdt==0.14.13", "pycrdt_lost_text.py", 1, "writer: ab, reader: a"),
    ("@collabs/collabs@0.13.4", "collabs_early_message.mjs", 1, "writer: ab, reader: a"),
    ("ywasm@0.18.3", "ywasm_lost_delete.cjs", 1, 'writer: {}, reader: {"key":"value"}'),
    ("ywasm@0.28.0", "ywasm_lost_delete.cjs", 0, "writer: {}, reader: {}"),
    ("delta-crdts@0.10.3", "delta_crdts_lost_remove.cjs", 1, "writer: Set(0) {} reader: Set(1) { 'a' }"),
    ("loro-crdt@1.14.0", "loro_pending_delete.cjs", 1, 'writer: "", reader: "a"'),
    ("loro-crdt@1.20.0", "loro_pending_delete.cjs", 0, 'writer: "", reader: ""'),
]


@pytest.mark.parametrize(("package", "script", "code", "line"), SCRIPTS, ids=[row[0] for row in SCRIPTS])
def test_a_script_shows_each_bug_of_the_results_page_without_precede(install, package, script, code, line):
    program = [sys.executable, "-S"] if script.endswith(".py") else ["node"]
    done = subprocess.run([*program, shutil.copy(CASES / script, install(package))], capture_output=True, text=True)
    assert (done.returncode, done.stdout.splitlines()[-1:]) == (code, [line]), done.stderr


CLASSES = [
    ("@collabs/collabs@0.13.4", "collabs.mjs", "append,snapshot", ("NoFailure", 5)),
    ("ywasm@0.18.3", "ywasm.cjs", "set,remove", ("Convergence", 4)),
    ("ywasm@0.28.0", "ywasm.cjs", "set,append", ("Convergence", 6)),
    ("delta-crdts@0.10.3", "delta_crdts.cjs", "set,remove", ("Convergence", 4)),
    ("diamond-types-node@1.0.2", "diamond_types.cjs", "insert,delete,snapshot", None),
    ("loro==1.19.0", "loro_replica.py", "append,delete,snapshot", None),
]


@pytest.mark.parametrize(("package", "file", "operations", "expected"), CLASSES, ids=[row[0] for row in CLASSES])
def test_the_replica_classes_of_the_results_page(install, package, file, operations, expected):
    replica = shutil.copy(CASES / "replicas" / file, install(package))
    result = check(replica=replica, operations=operations, answer_limit=60)
    assert (None if result.holds else (result.trace.violation.property, len(result.trace.steps))) == expected


INPUTS = Path(__file__).parents[1] / "cases" / "replicas"


def test_a_sync_protocol_is_checked_with_two_replicas_first(install):
    replica = shutil.copy(INPUTS / "tinybase_sync.mjs", install("tinybase@7.3.1"))
    result = check(replica=replica, time_limit=300, answer_limit=60)
    assert (result.exit_code, result.bounds["processes"], result.bounds["sends"]) == (12, 2, 1)


def test_a_declared_refusal_uncovers_the_panic_behind_it(install):
    replica = Path(shutil.copy(INPUTS / "loro_shallow.cjs", install("loro-crdt@1.13.7")))
    assert "shallow history" in check(replica=replica, reload=1, answer_limit=60).trace.violation.explanation
    declaration = 'static refusals = ["shallow history"];\n  static channel'
    replica.write_text(replica.read_text().replace("static channel", declaration))
    assert "panicked" in check(replica=replica, reload=1, answer_limit=60).trace.violation.explanation


def test_a_jump_of_the_clock_separates_the_steps_of_an_undo_manager(install):
    replica = shutil.copy(INPUTS / "yjs_nested_undo_default.cjs", install("yjs@13.6.15"))
    options = {"replica": replica, "sends": 4, "writers": 1, "answer_limit": 60}
    assert check(**options).exit_code == 12 and check(**options, timers=0).holds


SAMPLED = {
    "loro": ("loro", "loro-crdt@1.13.7", "loro-crdt@1.13.6", "movable_insert,movable_delete,movable_move", "NoFailure"),
    "automerge": ("automerge", "@automerge/automerge@2.0.2", "@automerge/automerge@2.1.4", "append", "StableReload"),
    "yjs": ("yjs", "yjs@13.6.15", "yjs@13.6.33", "tree_create,tree_edit,tree_delete,undo", "Convergence"),
}


@pytest.mark.sample(1)
@pytest.mark.parametrize(("wrapper", "faulty", "fixed", "operations", "name"), SAMPLED.values(), ids=SAMPLED)
def test_random_runs_find_a_public_bug_and_its_test_tells_the_releases_apart(
    install, wrapper, faulty, fixed, operations, name
):
    """The operations are given only to save time: `--sends auto` finds these bugs without them."""
    command = install(faulty, wrapper)
    # After a value of two letters, a second operation fails in that Automerge, and a failure is reported first.
    options = {"operations": operations, "property": name, "sends": 1 if wrapper == "automerge" else 30}
    found = check(program=command, search="random", walks=2000, answer_limit=60, **options)
    assert found.trace.violation.property == name
    fixed_command = install(fixed, wrapper)
    assert (run_script(found, command), run_script(found, fixed_command)) == (1, 0)
    test = export_verified_test(found.trace, None, None, Path(command[-1]).parent, "bug.mjs")
    assert len(test.text.splitlines()) <= 30 and "class " not in test.text
    assert [run_beside(one, test.text, "bug.mjs") for one in (command, fixed_command)] == [1, 0]


@pytest.mark.sample(1)
@pytest.mark.parametrize("version", ["0.8.31", "0.10.9", "0.12.20"])
def test_the_wrapper_of_pycrdt_leaves_out_what_an_old_release_lacks(install, version):
    command = install(f"pycrdt=={version}", "pycrdt")
    assert check(program=command, operations="all", sends=2, writers=1, channel="fifo", answer_limit=60).holds


def test_the_wrapper_of_pycrdt_has_marks_trees_and_old_versions(install):
    command = install("pycrdt==0.14.13", "pycrdt")
    options = {"program": command, "search": "random", "walks": 300, "channel": "causal", "answer_limit": 60}
    correct = check(operations="insert,delete,mark,unmark,tree_create,tree_edit,tree_delete", **options)
    assert correct.trace is None and "never possible" not in str(correct)
    found = check(operations="append,revisit", **options)
    test = export_verified_test(found.trace, None, None, Path(command[-1]).parent)
    assert "shows the bug" in test.message and "def step" not in test.text


NEWEST = {
    "yjs": "yjs@13.6.33", "loro": "loro-crdt@1.20.0", "automerge": "@automerge/automerge@3.5.0",
    "pycrdt": "pycrdt==0.14.13",
}  # fmt: skip
PYCRDT, AUTOMERGE = NEWEST["pycrdt"], NEWEST["automerge"]
KNOWN_RUNS = {
    "pycrdt-lost-text": (PYCRDT, "pycrdt==0.13.1", "1.append 1.set 1.append 2<1 2<2 2<0"),
    "pycrdt-undo": (PYCRDT, None, "2.list_nest 1<0 1.nested_put 1.list_delete 1.undo 2<0 2<1 2<2"),
    "pycrdt-old-version": (PYCRDT, None, "1.append 1.revisit 1.append 1.revisit"),
    "automerge-two-counters": (AUTOMERGE, None, "1.counter:2 2.counter 1<0 2<0 2.increment 1<1"),
    "automerge-list-at": (
        AUTOMERGE, None,
        "1.list_insert 1.edit_old 1.list_set 2<0 2.list_set 1.list_set 1<0 1.edit_old:0:3 2<1 2<2 2<3 2<4",
    ),
    "automerge-change-at": (AUTOMERGE, "@automerge/automerge@3.6.0-alpha.0", "1.insert 1.fork 1.edit_old 2<0 2<2"),
    "automerge-counter": (
        AUTOMERGE, "@automerge/automerge@3.6.0-alpha.0", "1.counter 1.increment 2.counter 2.remove 2<0 2<1 1<0 1<1",
    ),
    "loro-pending": ("loro-crdt@1.16.4", NEWEST["loro"], "1.append 1.snapshot 1.delete 2<2 2<1"),
    "yjs-642": ("yjs@13.6.15", NEWEST["yjs"], "1.list_nest 1~nested_put 1.list_delete 1.undo 2<0 2<1 2<2 2<3"),
}  # fmt: skip


@pytest.mark.sample(4)
@pytest.mark.parametrize("bug", KNOWN_RUNS)
def test_a_bug_is_exported_as_at_most_20_lines_of_library_calls(install, bug):
    (faulty, fixed, steps), wrapper = KNOWN_RUNS[bug], bug.partition("-")[0]
    command, name = install(faulty, wrapper), "bug.py" if wrapper == "pycrdt" else "bug.js"
    trace = play_run(command, steps, "Convergence" if "<" in steps else "NoFailure")
    test = export_verified_test(trace, None, None, Path(command[-1]).parent, name)
    lines = test.text.splitlines()
    assert len(lines) <= 20 and max(map(len, lines)) <= 120 and "class " not in test.text, test.message
    assert run_beside(command, test.text, name) == 1
    assert not fixed or run_beside(install(fixed, wrapper), test.text, name) == 0


COMPUTED_RUNS = {
    "yjs-marks": ("yjs@13.5.52", "1.rich_edits:4:0:0:0:0:2 1.reload 1.mark:3", "LocalEffect"),
    "loro-tree": ("loro-crdt@1.8.0", "1.tree_create 1.tree_create:2 1.undo_group:0:14:2", "NoFailure"),
    "loro-lost-mark": ("loro-crdt@1.10.4", "1.rich_edits:4:2:2:2", "LocalEffect", ["a😀"]),
    "automerge-abort": ("@automerge/automerge@2.2.1", "2.abort", "NoFailure"),
    "automerge-patches": (
        "@automerge/automerge@2.2.1",
        "1.insert 1.mark 1.rich_calls:8:0:4:0:0:0:0:0:0:0:0:2 1.diff",
        "NoFailure",
    ),
}
"""The faulty release, and the arguments of `play_run`. The newest release has none of these bugs."""


@pytest.mark.sample(2)
@pytest.mark.parametrize("bug", COMPUTED_RUNS)
def test_a_script_takes_along_only_the_functions_of_the_wrapper_that_it_needs(install, bug):
    (faulty, *run), wrapper = COMPUTED_RUNS[bug], bug.partition("-")[0]
    command = install(faulty, wrapper)
    test = export_verified_test(play_run(command, *run), None, None, Path(command[-1]).parent)
    assert "class " not in test.text and test.text.count("\n") <= (100 if "patches" in bug else 45), test.message
    assert [run_beside(one, test.text, "bug.js") for one in (command, install(NEWEST[wrapper], wrapper))] == [1, 0]


def test_a_script_in_python_compares_marks_letter_by_letter(install):
    command = install(NEWEST["pycrdt"], "pycrdt")
    trace = play_run(command, "1.text_calls:3:0:2 1.rich_calls:0:0:2 2<1 2<0")
    text = export_verified_test(trace, None, None, Path(command[-1]).parent, "bug.py").text
    assert re.findall(r"(?:def|class) (\w+)", text) == ["show_marks"]
    in_order = re.sub(r"for update in .*:", "for update in updates1:", text)
    assert [run_beside(command, one, "bug.py") for one in (text, in_order)] == [1, 0]


EXPORTED = [
    ("@automerge/automerge@3.5.0", "automerge_change_at.cjs", 1),
    ("@automerge/automerge@3.6.0-alpha.0", "automerge_change_at.cjs", 0),
    ("@automerge/automerge@3.6.0-alpha.0", "automerge_list_at.cjs", 1),
    ("@automerge/automerge@3.5.0", "automerge_counter.cjs", 1),
    ("@automerge/automerge@3.6.0-alpha.0", "automerge_counter.cjs", 0),
    ("@automerge/automerge@3.5.0", "automerge_two_counters.cjs", 1),
    ("@automerge/automerge@3.6.0-alpha.0", "automerge_two_counters.cjs", 1),
    ("pycrdt==0.14.13", "pycrdt_undo.py", 1),
    ("pycrdt==0.14.13", "pycrdt_old_version.py", 1),
    ("pycrdt==0.14.13", "pycrdt_accent.py", 1),
]


@pytest.mark.parametrize(("package", "script", "code"), EXPORTED)
def test_an_exported_test_shows_each_further_bug_of_the_results_page(install, package, script, code):
    program = [sys.executable, "-S"] if script.endswith(".py") else ["node"]
    done = subprocess.run([*program, shutil.copy(CASES / script, install(package))], capture_output=True, text=True)
    assert (done.returncode, "AssertionError" in done.stderr) == (code, code == 1)


@pytest.mark.parametrize(
    ("script", "shown", "saved"), [("counter", "2", "1"), ("item", '[""]', '["e"]')], ids=["counter", "item"]
)
def test_the_live_bugs_of_automerge_leave_the_saved_document_right(install, script, shown, saved):
    copy = shutil.copy(CASES / f"automerge_stale_{script}.cjs", install("@automerge/automerge@3.5.0"))
    done = subprocess.run(["node", copy], capture_output=True, text=True)
    assert (done.returncode, done.stdout) == (1, f"shown: {shown}, after save and load: {saved}\n")


def test_the_unused_containers_of_the_wrapper_do_not_hide_a_pending_update_of_loro(install):
    command = install("loro-crdt@1.16.4", "loro")
    found = check(program=command, operations="append,delete,snapshot", writers=1, answer_limit=60)
    assert found.properties["Convergence"].trace_length == 5


SEVERAL_EDITS = {
    "yjs-297": ("yjs", "yjs@13.5.5", "yjs@13.5.9", "list_insert,list_delete,list_edits"),
    "yjs-308": ("yjs", "yjs@13.5.9", "yjs@13.6.33", "set,batch"),
    "loro-635": ("loro", "loro-crdt@1.3.2", "loro-crdt@1.20.0", "tree_fill,tree_move"),
}


@pytest.mark.sample(2)
@pytest.mark.parametrize(("wrapper", "faulty", "fixed", "operations"), SEVERAL_EDITS.values(), ids=SEVERAL_EDITS)
def test_random_runs_find_a_bug_that_needs_several_edits_in_one_update(install, wrapper, faulty, fixed, operations):
    command, fixed_command = install(faulty, wrapper), install(fixed, wrapper)
    # A batch must overtake the updates in it, which few runs try.
    size = {"walks": 640, "sends": 4, "writers": 1} if "batch" in operations else {"walks": 256, "sends": 10}
    found = check(program=command, search="random", reload=0, operations=operations, answer_limit=60, **size)
    assert (run_script(found, command), run_script(found, fixed_command)) == (1, 0)


@pytest.mark.parametrize("wrapper", NEWEST)
def test_the_edits_of_a_wrapper_have_their_stated_effects(install, wrapper):
    operations = "set,remove,map_edits,insert,delete,text_edits,list_insert,list_delete,list_edits"
    options = {"search": "random", "walks": 32, "channel": "causal", "answer_limit": 60}
    result = check(program=install(NEWEST[wrapper], wrapper), operations=operations, **options)
    assert result.trace is None and result.properties["LocalEffect"].evaluated > 100, result


@pytest.mark.parametrize("wrapper", NEWEST)
def test_library_calls_alone_repeat_what_a_wrapper_reports_on_the_newest_release(install, wrapper):
    script = shutil.copy(next(CASES.glob(f"{wrapper}_findings.*")), install(NEWEST[wrapper]))
    lines = subprocess.check_output([sys.executable if wrapper == "pycrdt" else "node", script]).splitlines()
    assert lines and [name for name, actual, expected in map(json.loads, lines) if actual == expected] == []


def test_ywasm_has_three_bugs_of_pycrdt_and_only_some_updates_bring_the_lost_text_back(install):
    script = shutil.copy(CASES / "ywasm_findings.cjs", install("ywasm@0.28.0"))
    lines = map(json.loads, subprocess.check_output(["node", script]).splitlines())
    assert {name: actual == expected for name, actual, expected in lines} == {
        "lost text": False,
        "after a further append": False,
        "after a new key of the map": True,
        "old version": False,
        "undo": False,
    }


WHOLE_INTERFACE = {
    "yjs-248": ("yjs@13.4.1", "misplace"),
    "loro-906": ("loro-crdt@1.10.4", "undo_shared"),
    "pycrdt-636": ("pycrdt==0.14.1", "tree_calls"),
}


@pytest.mark.sample(2)
@pytest.mark.parametrize("bug", WHOLE_INTERFACE)
def test_an_operation_of_many_calls_fails_only_in_the_faulty_release(install, bug):
    (faulty, operation), wrapper = WHOLE_INTERFACE[bug], bug.partition("-")[0]
    options = {"operations": operation, "search": "random", "walks": 64, "sends": 6, "channel": "causal"}
    commands = (install(release, wrapper) for release in (faulty, NEWEST[wrapper]))
    assert [check(program=command, answer_limit=60, **options).exit_code for command in commands] == [75, 3]


def test_a_wrong_result_of_one_call_is_exported_as_library_calls(install):
    command = install(PYCRDT, "pycrdt")
    trace = play_run(command, "1.extreme:0:0:0:2:0:0:0:2", "NoFailure")
    text = export_verified_test(trace, None, None, Path(command[-1]).parent, "bug.py").text
    assert "class " not in text and run_beside(command, text, "bug.py") == 1
    assert run_beside(command, text.replace(str(2**63 - 1), "5"), "bug.py") == 0


OPEN_BUGS = {
    "yjs": [
        "1.undo_scope:1:1:1:1:1:1:1:1:6:6:1:1:1:7:4:1:1:1:-1 1.rename "
        "1.undo_scope:1:1:1:3:3:2:1:1:3:1:1:1:1:1:1:1:2:1:1:1:1:1:2:5:-1 "
        "1.undo_scope:1:1:1:1:3:1:1:1:1:1:1:1:2:3:1:1:1:3:1:6:1:1:1:2:-1"
    ],
    "loro": ["2.mergeable 2.inspect:0:0:0:0:3", "2.mergeable 2.remove 2.revert:2"],
}
"""A run for each bug that the results page names for these releases, and that 256 random runs meet."""


@pytest.mark.sample(1)
@pytest.mark.parametrize("wrapper", OPEN_BUGS)
def test_no_operation_of_a_wrapper_raises_an_alarm_on_the_newest_release(install, wrapper):
    command, files = install(NEWEST[wrapper], wrapper), {}
    for number, steps in enumerate(OPEN_BUGS[wrapper]):
        write_trace(play_run(command, steps, "NoFailure"), Path(file := f"{number}.json"))
        files[file] = "still fails"
    result = check(program=command, search="random", walks=256, known=list(files), answer_limit=60)
    assert (result.exit_code, result.violations, result.known) == (0, [], files), result


def test_the_text_that_pycrdt_loses_is_known_whichever_operation_has_made_it(install):
    command = install(PYCRDT, "pycrdt")
    write_trace(play_run(command, "1.list_insert 1.set 1.list_insert 2<2 2<1 2<0"), "bug.json")
    options = {"operations": "set,list_insert,list_cut,undo", "walks": 200, "sends": 8, "writers": 1, "reload": 0}
    result = check(program=command, search="random", known="bug.json", answer_limit=60, **options)
    assert (result.exit_code, result.known) == (0, {"bug.json": "still fails"}), result


CHECKED_RUNS = {
    "yjs-500": ("yjs@13.5.51", "yjs@13.5.52", "1~overwrite 1~remove " * 3 + "1~overwrite 1.rewind", "an undo"),
    "loro-1013": ("loro-crdt@1.13.2", NEWEST["loro"], "1.append 1.append 1.join:2", "a new peer's undo"),
    "loro-1029": ("loro-crdt@1.13.2", NEWEST["loro"], "1.mergeable 1.rewind 1.mergeable", "non-mergeable"),
    "automerge-conflict": (
        "@automerge/automerge@3.2.6", AUTOMERGE, "1.scalar 2.counter:0:2 2<0 2.increment 2.copy", "in conflicts",
    ),
}  # fmt: skip


@pytest.mark.sample(2)
@pytest.mark.parametrize("bug", CHECKED_RUNS)
def test_a_check_of_a_wrapper_fails_only_in_the_faulty_release(install, bug):
    *releases, steps, error = CHECKED_RUNS[bug]
    faulty, fixed = (play_run(install(one, bug.partition("-")[0]), steps, "NoFailure").violation for one in releases)
    assert error in faulty.replica_error and fixed.replica_error is None


@pytest.mark.skipif(not shutil.which("npm"), reason="npm is not installed")
@pytest.mark.sample(1)
@pytest.mark.parametrize("bug", SEVERAL_EDITS)
def test_the_search_reports_a_bug_behind_others_without_being_told_its_operations(bug):
    timings = bench(libraries=True, case=bug, time_limit=300).as_json()["timings"]
    fuzzed, sampled, reported = (row["cpu_seconds"][0] for row in timings)
    assert sampled <= reported and fuzzed is not None


def test_the_cleanup_of_yjs_travels_with_the_next_update(install):
    # Both make a letter bold, so one mark is redundant. Replica 2 deletes it when it gets the other.
    trace = play_run(install(NEWEST["yjs"], "yjs"), "2.observe 1.append 2<0 1.mark 2.mark 2<1 2.set")
    *_, receipt, operation = (json.loads(one.answer) for one in trace.program.exchanges)
    assert (receipt.get("unsent"), operation.get("unsent"), len(operation["update"])) == (True, None, 2)


def test_shrinking_removes_the_needless_calls_inside_one_operation(install):
    command = install(NEWEST["yjs"], "yjs")
    trace = play_run(command, "1.map_calls:0:3:60 1~nested_edits:0:0:3 1~nested_edits:2 1.rewind", "NoFailure")
    small = shrink(trace, program=command, answer_limit=60).trace
    long, short = (export_verified_test(one, None, None, Path(command[-1]).parent).text for one in (trace, small))
    assert long.count("\n") > 300 and short.count("\n") <= 17 and "class " not in short
    assert run_beside(command, short, "bug.js") == 1


def test_the_known_bugs_of_one_release_do_not_hide_a_regression_in_the_next(install):
    options = {"operations": "set,append,revisit", "search": "random", "walks": 128, "sends": 8, "answer_limit": 60}
    old, new = install("pycrdt==0.13.1", "pycrdt"), install(PYCRDT, "pycrdt")
    assert check(program=old, trace="bug.json", **options).exit_code == 75
    assert check(program=old, known=".", **options).exit_code == 0
    result = check(program=new, known=".", **options)
    assert ([one["kind"] for one in result.violations], result.known) == (["divergence"], {"bug.json": "still fails"})


def test_loro_has_two_bugs_in_one_operation_and_the_one_that_stays_does_not_hide_the_other(install):
    options = {"operations": "insert,nest,travel", "search": "random", "walks": 64, "sends": 6, "answer_limit": 60}
    old, new = install("loro-crdt@1.8.1", "loro"), install("loro-crdt@1.8.3", "loro")
    # The older release gets one report for each bug, and none has variants of the other.
    reports = check(program=old, **options).violations
    kinds = {(one["label"][0], "a diff gives another document" in one["description"]) for one in reports}
    assert kinds in ({("1", False), ("2", True)}, {("1", True), ("2", False)}), reports
    check(program=new, trace="bug.json", **options)
    assert check(program=new, known=".", **options).exit_code == 0
    result = check(program=old, known=".", **options)
    assert set(result.known.values()) == {"still fails"}
    assert {"a diff gives another document" in one["description"] for one in result.violations} == {True}, result


RANDOM = {"search": "random", "walks": 300, "sends": 8}
COMMANDS = {
    "pycrdt-lost-text": (PYCRDT, RANDOM | {"operations": "set,append"}, "but text is"),
    "pycrdt-old-version": (PYCRDT, RANDOM | {"operations": "append,revisit"}, "an old version has changed"),
    "pycrdt-undo": (
        PYCRDT,
        {"operations": "list_nest,nested_put,list_delete,undo", "sends": 4, "processes": 2, "channel": "causal"},
        "[{}] at replica",
    ),
    "automerge-counter": (
        AUTOMERGE, {"operations": "counter,increment", "search": "random", "walks": 200, "sends": 6},
        "is 1 at replica 1 and 2 at replica 2",
    ),
    "automerge-item": (
        AUTOMERGE,
        {"operations": "list_insert,list_set,edit_old", "search": "random", "walks": 64, "sends": 12, "seed": 3}
        | {"processes": 2, "channel": "causal", "reload": 0, "timers": 0},
        '""',
    ),
}  # fmt: skip


@pytest.mark.parametrize("bug", COMMANDS)
def test_the_results_page_has_a_quick_command_for_a_live_bug(install, bug):
    package, options, symptom = COMMANDS[bug]
    result = check(program=install(package, bug.partition("-")[0]), answer_limit=60, **options)
    assert symptom in result.trace.violation.explanation, result


@pytest.mark.parametrize(("release", "verdict"), [("yjs@13.5.27", "violated"), (NEWEST["yjs"], "incomplete")])
def test_the_cleanup_of_marks_makes_a_reader_differ_only_in_an_old_release_of_yjs(install, release, verdict):
    options = {"operations": "insert,mark,unmark,undo", "search": "random", "walks": 400, "sends": 10, "reload": 0}
    command = install(release, "yjs")
    result = check(program=command, property="Convergence", answer_limit=60, **options)
    assert result.properties["Convergence"].verdict == verdict, result
    if result.trace:
        script = export_verified_test(result.trace, None, None, Path(command[-1]).parent).text
        assert [run_beside(one, script, "bug.js") for one in (command, install(NEWEST["yjs"], "yjs"))] == [1, 0]


def test_a_class_without_the_workaround_for_accents_shows_that_bug(install, monkeypatch):
    monkeypatch.chdir(install(PYCRDT))
    replica = shutil.copy(CASES / "replicas" / "pycrdt_accents.py", ".")
    assert check(replica=replica, search="random", walks=100, sends=6, channel="causal").verdict == "violated"
