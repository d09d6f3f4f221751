"""A model's digest changes with its code and with nothing else, and the digests of releases stay valid."""

import json
import os
import shutil
import subprocess
import sys
import warnings
from pathlib import Path

import pytest

from precede import audit, read_trace
from precede.checker.core.loading import digest, load_model
from precede.checker.core.loading.digest import MODELS_FOLDER, has_digest, hash_code, model_digest
from precede.models.catalog import CATALOG

RELEASED = Path(__file__).parents[1] / "released"
SAMPLES = RELEASED / "0.11-865e979f" / "digests"
DIGESTS = json.loads((SAMPLES / "digests.json").read_text())
PORTABLE_MODELS = Path(__file__).parents[1] / "cases" / "runtime" / "portable_models.py"

MINE = '''\
"""Mine."""
from precede.models.null import Null
from {helper} import LIMIT, merge

class Mine(Null):
    """A class."""

    def describe(self, x):
        """A method."""
        match x:  # s1
            case None:
                return f"{{x!r:>{{LIMIT}}}} of " "all", 0, "# text"
        if x:
            x = merge(x)
        del x
'''
HELPER = '''\
LIMIT = 3
"""A constant."""
def merge(x):
    return x + 1  # one more
'''


@pytest.fixture
def digest_of_edit(tmp_path):
    """Return a function that gives the digest of MINE, in a new folder, after a replacement in both of its files."""

    def compute(old="", new=""):
        folder = tmp_path / str(len(list(tmp_path.iterdir())))
        folder.mkdir()
        (folder / "mine.py").write_text(MINE.format(helper="digest_helper").replace(old, new), "utf-8")
        (folder / "digest_helper.py").write_text(HELPER.replace(old, new), "utf-8")
        return model_digest(load_model(f"{folder / 'mine.py'}:Mine").model)

    return compute


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ('"""Mine."""', '\ufeff"""Another text,\n\nof three lines, by Fünfrocken."""'),
        ('"""A class."""', ""),
        ("A method.", "A function."),
        ("A constant.", "The limit."),
        ("# s1", "# s2"),
        ("  # one more", ""),
        ("x + 1", "(\n x\n + 1)"),
        (' of " "all"', ' of all"'),
        ("\n", "\r\n"),
    ],
)
def test_docstrings_comments_and_layout_do_not_count(old, new, digest_of_edit):
    assert old in MINE + HELPER and digest_of_edit(old, new) == digest_of_edit()


def test_each_change_of_code_gives_another_digest(digest_of_edit):
    edits = [
        ("", ""), ("= 3", "= 4"), ("x + 1", "x + True"), ("x + 1", "x + 1.0"), ("x + 1", "1 + x"), ("!r", "!s"),
        (":>", ":<"), (", 0,", ", False,"), (", 0,", ", None,"), ("# text", "# other"), ("case None", "case False"),
        ("del x", "    del x"), ("def describe", "async def describe"), ("self, x", "self, *, x"),
    ]  # fmt: skip
    assert len({digest_of_edit(old, new) for old, new in edits}) == len(edits)


def test_a_class_without_methods_counts_too(tmp_path):
    file, digests = tmp_path / "mine.py", set()
    for channel in ("fifo", "unordered"):
        file.write_text(f"from precede.models.bss import BSS\nclass Mine(BSS):\n    channel = {channel!r}\n")
        digests.add(model_digest(load_model(f"{file}:Mine").model))
    assert len(digests) == 2


def test_the_digest_of_a_users_model_is_pinned(digest_of_edit):
    """Traces and folders store it, so it must never change."""
    assert digest_of_edit() == "code-dd07b4038ce63dcc"
    assert hash_code(PORTABLE_MODELS.read_bytes()) == "83842ddeb580beed"


@pytest.mark.parametrize("text", ["def broken(: {}", "x = {}" + " + 1" * 2000, "x = {}, 0x" + "f" * 5000], ids=len)
def test_a_file_that_cannot_be_analysed_counts_by_its_text(text):
    assert hash_code(text.format(1).encode()) != hash_code(text.format(2).encode())


def test_pythons_warnings_are_not_repeated_and_change_nothing():
    with warnings.catch_warnings(action="error"):
        assert hash_code(rb'pattern = "\d"') == hash_code(rb'pattern = r"\d"')


@pytest.mark.parametrize("name", ["rst", "bss"], ids=["rewritten", "not rewritten"])
def test_a_built_in_model_keeps_its_released_digest_until_its_code_changes(name, tmp_path, monkeypatch):
    file, text = tmp_path / f"{name}.py", (MODELS_FOLDER / f"{name}.py").read_text("utf-8")
    files = {tmp_path / each.name for each in digest.find_source_files(CATALOG[name]())}
    for each in files:
        shutil.copy(MODELS_FOLDER / each.name, each)
    monkeypatch.setattr(digest, "MODELS_FOLDER", tmp_path)
    monkeypatch.setattr(digest, "_collect_files", lambda namespaces: files)
    file.write_text(text.replace('"""', '"""Corrected. ', 1) + "# a comment\n", "utf-8")
    assert model_digest(CATALOG[name]()) == DIGESTS[name]
    file.write_text(text.replace(" + 1", " + 2"), "utf-8")
    assert not has_digest(CATALOG[name](), DIGESTS[name])


@pytest.mark.slow
@pytest.mark.every_change
def test_built_in_models_have_the_digests_of_the_release():
    """If this fails after a change of code, see "Editing a model" in docs/contributing.md."""
    released = {name: value for name, value in DIGESTS.items() if ".py" not in name}
    assert {name: model_digest(load_model(name).model) for name in released} == released


@pytest.mark.parametrize(
    "release", ["0.9-adc1aefa", "0.10-af6c6dc9", "0.11-865e979f", "0.12-2b086250", "0.13-5302a803", "0.14-2bb22f6c"]
)
@pytest.mark.parametrize("name", ["thrifty", "buffered"])
def test_a_released_trace_knows_the_users_unchanged_file(release, name, monkeypatch):
    monkeypatch.chdir(RELEASED / release)
    monkeypatch.syspath_prepend(RELEASED / release)
    monkeypatch.delitem(sys.modules, "clocks", raising=False)
    trace = read_trace(f"{name}-trace.json")
    model = load_model(trace.model).model
    sys.modules.pop("clocks", None)
    assert has_digest(model, trace.digest) and model_digest(model).startswith("code-")


def test_a_released_audit_with_a_users_model_is_computed_again(tmp_path, monkeypatch):
    monkeypatch.chdir(shutil.copytree(SAMPLES, tmp_path / "samples"))
    manifest = json.loads(Path("audit/audit.json").read_text())
    assert manifest["model"] == DIGESTS["mine.py:Mine"]
    log = manifest["logs"][0]  # an audit recognises its log by absolute path and modification time
    log["path"] = str(Path(log["path"]).resolve())
    os.utime(log["path"], ns=(log["changed"], log["changed"]))
    Path("audit/audit.json").write_text(json.dumps(manifest))
    source = Path("mine.py").read_text()

    def resume(text):
        Path("mine.py").write_text(text)
        return audit("log.ndjson", model="mine.py:Mine", out="audit").json["taken_from_out"]

    assert resume(source) == 0
    assert resume(source.replace("A user's", "My")) == 0


HASHER = """
import json, sys
from precede.checker.core.loading import load_model
from precede.checker.core.loading.digest import model_digest
json.dump({name: model_digest(load_model(name).model) for name in sys.argv[1:]}, sys.stdout)
"""


@pytest.mark.external
@pytest.mark.skipif(not shutil.which("micromamba"), reason="needs micromamba, which installs other Pythons")
@pytest.mark.parametrize("version", ["3.12.3", "3.15"])
def test_another_python_has_the_same_digests(version, tmp_path):
    create = ["micromamba", "create", "--yes", "--override-channels", "--channel", "conda-forge"]
    subprocess.run([*create, "--prefix", tmp_path / "other", f"python={version}"], check=True)
    (tmp_path / "precede").mkdir()
    for package in ("checker", "models"):
        (tmp_path / "precede" / package).symlink_to(MODELS_FOLDER.parent / package)
    names = [*CATALOG, f"{SAMPLES / 'mine.py'}:Mine", f"{PORTABLE_MODELS}:WithFString"]
    there = subprocess.check_output([tmp_path / "other/bin/python", "-BEsc", HASHER, *names], cwd=tmp_path)
    assert json.loads(there) == {name: model_digest(load_model(name).model) for name in names}
