"""A store and a peer refuse each edit of a model, except for the kinds that the reference names."""

import runpy
from contextlib import nullcontext
from pathlib import Path

import pytest

from precede.runtime import Core, PeerRefused, StorageError

ROOT = Path(__file__).parents[2]
EDITS = runpy.run_path(str(ROOT / "tests" / "cases" / "runtime" / "edits.py"))
NOT_COMPARED = {
    "functools.partial": "a `partial`",
    "dataclass of settings": "`Settings(9)`",
    "plain object of settings": "values inside objects",
    "SimpleNamespace": "values inside objects",
    "enum chosen by a constant": "which enum member",
    "constant that names min or max": "library function",
    "second file: imported in a method": "code that a method imports",
    "second file: lib.rules.function": "`package.module.function`",
}
"""The words of the reference for each change that a node accepts."""
pytestmark = pytest.mark.slow


def write_model(folder, name, value):
    slack, top, inside, rules = (part.replace("$", value) for part in (EDITS["CHANGES"] | EDITS["HARMLESS"])[name])
    (folder / "lib").mkdir(parents=True)
    (folder / ("lib/rules.py" if "lib.rules" in top else "rules.py")).write_text(rules)
    (folder / "edited.py").write_text(EDITS["MODEL"].format(top=top, inside=inside, slack=slack))
    return f"{folder / 'edited.py'}:Mine"


@pytest.mark.parametrize("name", [*EDITS["CHANGES"], *EDITS["HARMLESS"]])
def test_an_edit_is_refused_unless_it_is_harmless_or_documented(tmp_path, name):
    before, after = (write_model(tmp_path / value, name, value) for value in "09")
    is_refused = name == "a type hint" or name in EDITS["CHANGES"].keys() - NOT_COMPARED.keys()
    first, peer = Core(before, me=1, processes=2, stored={}), Core(after, me=2, processes=2)
    with pytest.raises(StorageError, match="`version = 1`") if is_refused else nullcontext():
        Core(after, me=1, processes=2, stored=first.take_output().changes)
    with pytest.raises(PeerRefused) if is_refused else nullcontext():
        peer.receive(first.build_greeting(2))


def test_the_reference_names_each_change_that_is_accepted():
    text = (ROOT / "docs" / "guides" / "running.md").read_text("utf-8")
    sentence = text.partition("It does not compare")[2].partition(". ")[0]
    assert [words for words in NOT_COMPARED.values() if words not in sentence] == []
