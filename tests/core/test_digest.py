"""A model's digest changes with its code and with nothing else, and an old digest shows no change."""

import json
import os
import shutil
import subprocess
import warnings
from pathlib import Path

import pytest

from precede import audit, read_trace
from precede.checker.core.loading import digest, load_model
from precede.checker.core.loading.digest import MODELS_FOLDER, hash_code, is_known_to_differ, model_digest
from precede.checker.support.errors import UsageError
from precede.models.catalog import CATALOG
from tests.common.support.other_pythons import install_python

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
    assert digest_of_edit() == "code-2-ee91dca025508c80"
    assert hash_code(PORTABLE_MODELS.read_bytes()) == "83842ddeb580beed"


@pytest.mark.parametrize("text", ["def broken(: {}", "x = {}" + " + 1" * 2000, "x = {}, 0x" + "f" * 5000], ids=len)
def test_a_file_that_cannot_be_analysed_counts_by_its_text(text):
    assert hash_code(text.format(1).encode()) != hash_code(text.format(2).encode())


def test_pythons_warnings_are_not_repeated_and_change_nothing():
    with warnings.catch_warnings(action="error"):
        assert hash_code(rb'pattern = "\d"') == hash_code(rb'pattern = r"\d"')


def test_the_digest_of_a_built_in_model_follows_its_own_code_and_not_the_interface(tmp_path, monkeypatch):
    model = CATALOG["rst"]()
    before = model_digest(model)
    copies = {Path(shutil.copy(file, tmp_path)) for file in digest.find_source_files(model)}
    monkeypatch.setattr(digest, "INTERFACE_FILE", tmp_path / "interface.py")
    monkeypatch.setattr(digest, "find_source_files", lambda _: copies)
    (tmp_path / "interface.py").write_text("another_hook = None")
    assert not is_known_to_differ(model, before)
    (tmp_path / "rst.py").write_text((MODELS_FOLDER / "rst.py").read_text("utf-8").replace(" + 1", " + 2"), "utf-8")
    assert is_known_to_differ(model, before)


@pytest.mark.parametrize("release", ["0.11-865e979f", "0.14-2bb22f6c"], ids=["of the text", "of the code"])
def test_the_digest_of_a_release_does_not_make_an_unchanged_model_seem_changed(release):
    stored = read_trace(RELEASED / release / "buffered-trace.json").digest
    model = load_model(f"{RELEASED / 'inputs' / 'buffered.py'}:Buffered").model
    assert stored != model_digest(model) and not is_known_to_differ(model, stored)


def test_a_released_audit_with_a_built_in_model_is_computed_again(tmp_path):
    def run_audit(model):
        return audit(SAMPLES / "log.ndjson", model=model, out=tmp_path).json["taken_from_out"]

    run_audit("rst")
    with pytest.raises(UsageError, match="`model` changed"):
        run_audit("ks")
    manifest = json.loads((tmp_path / "audit.json").read_text())
    (tmp_path / "audit.json").write_text(json.dumps(manifest | {"model": DIGESTS["rst"]}))
    assert run_audit("rst") == 0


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
@pytest.mark.parametrize("version", ["3.14"])
def test_another_python_has_the_same_digests(version, tmp_path):
    python = install_python(version, tmp_path / "other")
    (tmp_path / "precede").mkdir()
    for package in ("checker", "models"):
        (tmp_path / "precede" / package).symlink_to(MODELS_FOLDER.parent / package)
    names = [*CATALOG, f"{SAMPLES / 'mine.py'}:Mine", f"{PORTABLE_MODELS}:WithFString"]
    there = subprocess.check_output([python, "-BEsc", HASHER, *names], cwd=tmp_path)
    assert json.loads(there) == {name: model_digest(load_model(name).model) for name in names}
