"""Mutation tests of the TLA+ specifications: the comparison with the Python model detects a wrong edit.

test_manifest.py shows that the unedited specifications agree with the models at the same bound.
"""

import pytest

from precede.checker.core.bounds import Bounds
from precede.checker.search.explicit.enumeration import iter_full_states
from precede.checker.tlc.cross_check import runner
from precede.checker.tlc.cross_check.comparison import compare_states
from precede.checker.tlc.cross_check.configuration import write_specification
from precede.checker.tlc.cross_check.runner import run_tlc
from tests.common.support.slow_cases import sweep_except
from tests.common.support.tla_runs import calls_of, needs_java

pytestmark = needs_java
TWO_SENDS = Bounds(processes=3, sends=2)

EDITS = [
    ("ks", "KSLog", "LogAfterSend(L, M) == Purge(Struck(L, M.dests) \\cup {OwnEntry(M)})",
     "LogAfterSend(L, M) == Purge(L \\cup {OwnEntry(M)})"),
    ("rst", "RST", "DELIV' = [DELIV EXCEPT ![j][i] = @ + 1]", "DELIV' = [DELIV EXCEPT ![i][j] = @ + 1]"),
    ("jang", "Jang", "WithOwn(C, M) == [C EXCEPT ![M.sender] = @ \\cup {Tuple(M.number, M.dests)}]",
     "WithOwn(C, M) == [C EXCEPT ![M.sender] = {Tuple(M.number, M.dests)}]"),
]  # fmt: skip
"""Wrong edits, as (model, TLA+ module, old text, new text)."""


def mutate_specification(monkeypatch, module, old, new):
    """Make TLC read `module` with `old` replaced by `new`."""

    def write(folder, model, cfg):
        write_specification(folder, model, cfg)
        path = folder / f"{module}.tla"
        text = path.read_text()
        assert old in text, f"{module}.tla has no {old}"
        path.write_text(text.replace(old, new))

    monkeypatch.setattr(runner, "write_specification", write)


@pytest.mark.parametrize(
    ("model", "module", "old", "new"),
    sweep_except(EDITS, lambda edit: edit[0] == "rst", mark=pytest.mark.external),
    ids=[edit[0] for edit in EDITS],
)
def test_a_wrong_edit_changes_the_verdict_or_the_states(monkeypatch, tmp_path, model, module, old, new):
    calls = calls_of(model, "", TWO_SENDS)
    mutate_specification(monkeypatch, module, old, new)
    dump = tmp_path / "states.dump"
    found = run_tlc(model, calls.loaded.readings, TWO_SENDS, (), dump=dump)
    if found.verdict != "violated":
        assert found.verdict == "holds"
        assert not compare_states(model, iter_full_states(calls, TWO_SENDS), dump).equal
