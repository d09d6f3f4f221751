r"""No TLA+ of ours depends on the precedence of SUBSET, UNION or DOMAIN, which TLC changed in November 2026.

They bound more tightly than any infix operator. Now SUBSET and UNION are on a par with `\cup`, and DOMAIN with `..`, so
`SUBSET S \ T` is an error, and `SUBSET 1..3` has another meaning. These tests need no Java.
"""

import ast
import re
from pathlib import Path

import pytest

from precede.checker.core.loading import load_model
from precede.checker.tlc.codegen.modules import translate_source
from precede.checker.tlc.common.config_file import blank_comments

ROOT = Path(__file__).parents[2]
TOKEN = re.compile(r'"(?:[^"\\\n]|\\.)*"|-{4,}|<<|>>|\|->|->|/\\|\\/|\\[A-Za-z]*|\.\.|\w+|\S')
BRACKETS = {"(": 1, "[": 1, "{": 1, "<<": 1, ")": -1, "]": -1, "}": -1, ">>": -1}
TIGHTER = {"..", "+", "-", "*", "%", r"\X", r"\times", r"\o", r"\div"}
SET_OPERATORS = {"\\", r"\cup", r"\union", r"\cap", r"\intersect"}
RIVALS = {"DOMAIN": TIGHTER, "SUBSET": TIGHTER | SET_OPERATORS, "UNION": TIGHTER | SET_OPERATORS}


def find_rivals(text: str) -> list[tuple[str, str]]:
    """Return each of the three operators whose operand is followed by an infix operator that competes for it."""
    tokens, found = TOKEN.findall(text), []
    for start, operator in enumerate(tokens):
        depth = 0
        for index in range(start + 1, len(tokens) - 1) if operator in RIVALS else ():
            depth += BRACKETS.get(tokens[index], 0)
            following = tokens[index + 1]
            if depth == 0 and tokens[index] not in (*RIVALS, ".", "!") and following not in ("(", "[", ".", "!", "'"):
                found += [(operator, following)] if following in RIVALS[operator] else []
                break
    return found


@pytest.mark.parametrize(("text", "rivals"), {
    r"SUBSET Receivers(i) \ {{}}": [("SUBSET", "\\")],
    "UNION {F(s) : s \\in h.sent}\n    \\cup T": [("UNION", r"\cup")],
    r"S \cup UNION past'[i].sent \cap T": [("UNION", r"\cap")],
    r"SUBSET 1..3": [("SUBSET", "..")],
    r"SUBSET DOMAIN f \X T": [("SUBSET", r"\X"), ("DOMAIN", r"\X")],
    r"(SUBSET S) \ {{}} \cup UNION {T \ U} /\ DOMAIN f \ {k} \subseteq SUBSET (1..3)": [],
}.items())  # fmt: skip
def test_the_forms_are_recognised(text, rivals):
    assert find_rivals(text) == rivals


def test_no_module_depends_on_it():
    modules = [*(ROOT / "tla").rglob("*.tla"), *(ROOT / "checker/benchmarks/models").glob("*.txt")]
    assert len(modules) > 42
    assert [file.name for file in modules if find_rivals(blank_comments(file.read_text("utf-8")))] == []


def test_no_example_of_the_manual_depends_on_it():
    pages = [ROOT / "README.md", ROOT / "tla/README.md", *(ROOT / "docs").rglob("*.md")]
    modules = [text for page in pages for text in re.findall(r"(?s)---- MODULE.*?====", page.read_text("utf-8"))]
    assert modules and [text for text in modules if find_rivals(blank_comments(text))] == []


def test_no_text_that_the_sources_write_depends_on_it():
    files = [*(ROOT / "checker/tlc").rglob("*.py"), *(ROOT / "checker/prover/tla_notation").glob("*.py")]
    sources = [text for file in files if re.search("SUBSET|UNION", text := file.read_text("utf-8"))]
    nodes = (node for source in sources for node in ast.walk(ast.parse(source)) if isinstance(node, ast.Constant))
    texts = [node.value for node in nodes if isinstance(node.value, str) and " " in node.value]
    assert texts and [text for text in texts if find_rivals(text)] == []


@pytest.mark.parametrize("model", ["oracle", "psync"])
def test_no_generated_module_depends_on_it(model):
    text = blank_comments(translate_source(load_model(model), "M"))
    assert "UNION" in text and find_rivals(text) == []
