"""Tests that a replica class with a misspelt member or a wrong value is refused, in Python and in JavaScript."""

import shutil

import pytest

from precede import check
from precede.checker.support.errors import PrecedeError

SOURCES = {
    "py": "class Mine:\n    operations = ('add',)\n    def add(self, value): return value\n"
    "    def receive(self, update): pass\n    def view(self): return 0\n    MEMBER\n",
    "js": "export class Mine {\n  static operations = ['add'];\n  add(value) { return value; }\n"
    "  receive(update) {}\n  view() { return 0; }\n  MEMBER\n}\n",
}
in_node = [pytest.mark.external, pytest.mark.skipif(not shutil.which("node"), reason="Node is not installed")]


def check_with(member, language, folder):
    file = folder / ("mine.py" if language == "py" else "mine.mjs")
    file.write_text(SOURCES[language].replace("MEMBER", member))
    return check(replica=f"{file}:Mine", sends=1)


@pytest.mark.parametrize(
    ("language", "member", "remedy"),
    [
        ("py", "chanel = 'fifo'", "did you mean channel"),
        ("py", "def relaod(self): pass", "did you mean reload"),
        ("py", "idempotent = 'False'", "must be true or false"),
        pytest.param("js", "static more_operations = [];", "did you mean moreOperations", marks=in_node),
        pytest.param("js", "Reload() {}", "did you mean reload", marks=in_node),
    ],
)
def test_a_mistake_is_refused_with_the_remedy(language, member, remedy, tmp_path):
    with pytest.raises(PrecedeError, match=remedy):
        check_with(member, language, tmp_path)


@pytest.mark.parametrize(
    ("language", "member"),
    [
        ("py", "channels = 2\n    def count(self): return self.channels"),
        pytest.param("js", "static channels = 2; count() { return Mine.channels; }", marks=in_node),
    ],
)
def test_a_similar_name_that_the_class_reads_is_its_own(language, member, tmp_path):
    assert "changed a view" in check_with(member, language, tmp_path)  # it ran, and its view is constant
