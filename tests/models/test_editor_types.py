"""Tests that pyright and mypy accept the manual's models and find a user's slips, and that `help` explains fields."""

import json
import os
import pydoc
import re
import shutil
import subprocess
import sys

import pytest

from precede.checker.api.proof import Theorem
from precede.checker.support import formats
from precede.models import Joint, Message, Model, Packet, Signal, Step
from precede.models.introspection import read_annotations
from tests.common.support.manuals import read_files
from tests.common.support.one_page import CLASS_NAMES, ROOT
from tests.test_tutorial import BLOCKS, files_before

SLIPS = """\
from precede import check
from precede.models import Message, Model, Packet, Step, Steps


class Typed(Model):
    load = "broadcats"  # slip
    channel = "FIFO"  # slip
    self_messages = "allowed"  # slip

    def start(self, me: int, processes: int) -> dict[int, int]:
        return {k: 0 for k in range(1, processes + 1)}

    def send(self, state: dict[int, int], message: Message) -> Steps:
        return Step(state, Packet(message.sender, 2, message, None))  # slip

    def receive(self, state: dict[int, int], packet: Packet) -> Steps:
        if packet.message.seq > 1:  # slip
            return False  # slip
        return Step(state, delivered=[packet])  # slip


check(Typed, send=3)  # slip
check(Typed, dests="brodcast")  # slip
print(check(Typed).hold)  # slip
print(check(Typed).holds, check(Typed).local_states)
"""


def model_files():
    """Return the files of the manual that define a model, and the one-page models, by a name that Python can import.

    The files of a page import each other, so their names begin with that of the page. The tutorial's file is taken in
    each of its versions.
    """
    pages = {
        re.sub(r"\W", "_", str(page.relative_to(ROOT))): read_files(page)
        for page in (ROOT / "README.md", *(ROOT / "docs").rglob("*.md"))
        if page.name != "tutorial.md"
    }
    places = [place for place, (kind, _) in enumerate(BLOCKS, 1) if kind == "python"]
    pages |= {f"tutorial_{place}": files_before(place) for place in places}
    pages["page"] = {f"{name}.py": (ROOT / f"models/one_page/{name}.py").read_text("utf-8") for name in CLASS_NAMES}
    found = {}
    for page, files in pages.items():
        for name, text in files.items():
            for module in (sibling.removesuffix(".py") for sibling in files):
                text = text.replace(f"from {module} import", f"from {page}_{module} import")
            if name.endswith(".py") and re.search(r"^class \w+\(", text, re.MULTILINE) and is_about_models(text, page):
                found[f"{page}_{name}"] = text
    return found


def is_about_models(text, page):
    return "precede.models" in text or f"from {page}_" in text


def pyright_errors(folder):
    if shutil.which("node") is None:
        pytest.skip("node is not installed")
    command = [sys.executable, "-m", "pyright", "--outputjson", "--pythonpath", sys.executable, "."]
    environment = os.environ | {"PYRIGHT_PYTHON_IGNORE_WARNINGS": "1"}  # or it asks PyPI for a newer version
    report = json.loads(subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True).stdout)
    return [
        (item["file"].rpartition("/")[2], item["range"]["start"]["line"] + 1, item["message"])
        for item in report["generalDiagnostics"]
        if item["severity"] == "error"
    ]


def mypy_errors(folder):
    printed = subprocess.run([sys.executable, "-m", "mypy", "."], cwd=folder, capture_output=True, text=True).stdout
    return [(file, int(line), text) for file, line, text in re.findall(r"^(\S+):(\d+): error: (.*)", printed, re.M)]


@pytest.mark.external
@pytest.mark.parametrize("find_errors", [pyright_errors, mypy_errors], ids=["pyright", "mypy"])
def test_a_type_checker_accepts_every_model_of_the_manual_and_finds_each_slip(find_errors, tmp_path):
    files = model_files()
    assert {"README_md_clocks.py", "docs_guides_proving_md_by_index.py", "page_ks.py"} < set(files)
    typo = files["README_md_clocks.py"].replace("packet.sender", "packet.sendr")
    for name, text in (files | {"slips.py": SLIPS, "typo.py": typo}).items():
        (tmp_path / name).write_text(text, "utf-8")
    expected = {("slips.py", number) for number, line in enumerate(SLIPS.splitlines(), 1) if line.endswith("# slip")}
    if find_errors is pyright_errors:  # mypy does not infer the types of an override's parameters
        expected |= {("typo.py", number) for number, line in enumerate(typo.splitlines(), 1) if "sendr" in line}
    errors = find_errors(tmp_path)
    assert {error[:2] for error in errors} == expected, [error for error in errors if error[:2] not in expected]


def test_type_checkers_know_every_json_field_as_an_attribute_of_a_result():
    declared = {name for cls in Theorem.__mro__ for name in (*vars(cls), *read_annotations(cls))}
    for name in ("RESULT", "SEEK", "SIZES", "SILENCE", "BOUNDED", "EXPLORATION", "THEOREM"):
        assert set(filter(str.isidentifier, getattr(formats, name).fields)) - declared == set(), name


@pytest.mark.parametrize("cls", [Message, Packet, Signal, Step, Joint, Model])
def test_help_explains_every_field(cls):
    text = pydoc.render_doc(cls, renderer=pydoc.plaintext)
    assert "Alias for field" not in text
    assert [field for field in cls.__annotations__ if not re.search(rf" {field}: [\w`]+ \w", text)] == []
