"""`precede check --program` explores the runtime's real core, and finds bugs that are planted in it."""

import sys
from pathlib import Path

import pytest

from precede import check
from precede.checker import programs
from precede.checker.core.external import ProgramError
from tests.common.fixtures import runnable_models
from tests.common.support import planted_bugs

pytestmark = pytest.mark.slow

PROGRAM = Path(programs.__file__).parent / "examples" / "runtime_node.py"
SCENARIOS = Path(__file__).parents[1] / "scenarios"
CARELESS = f"{runnable_models.__file__}:Careless"

PLANTER = """
import runpy
setattr(*runpy.run_path({editor!r})["edit_method"](*{edit!r}))
runpy.run_path({program!r})
"""

ONE_MESSAGE = {"processes": 2, "sends": 1}
TWO_MESSAGES = {"processes": 2, "sends": 2}
ONE_WAY = {"scenario": SCENARIOS / "two-in-a-row.txt"}
SAFETY = {"property": "Integrity"}  # a restarted sender can use up any number of timers before the loss
QUESTION_AND_ANSWER = {"scenario": SCENARIOS / "question-and-answer.txt"}
LOSS_AND_DUPLICATE = {"lose": 1, "duplicate": 1}
HIDDEN_STATE = {"merge_states": False}  # the bug remembers something that the program does not report as its state

PROBLEMS = {
    "two messages": (["ks"], TWO_MESSAGES | LOSS_AND_DUPLICATE),
    "the receiver restarts": (["ks", "restart=2"], ONE_WAY | LOSS_AND_DUPLICATE | {"timers": 2}),
    "both restart": (["ks", "restart=1", "restart=2"], ONE_MESSAGE | LOSS_AND_DUPLICATE | SAFETY | {"timers": 3}),
    "an answer amid a loss": (["ks"], QUESTION_AND_ANSWER | {"lose": 1}),
    "an answer amid a restart": (["ks", "restart=2"], QUESTION_AND_ANSWER | {"duplicate": 1}),
}
"""The arguments of the program, and the bounds."""

BUGS = {
    "a duplicate is taken again": (
        ("link.Link.put_in_order", "if number == self.received + 1:", "if number <= self.received + 1:"),
        ["null"], ONE_MESSAGE | {"duplicate": 1}, "StateLost",
    ),
    "a gap is ignored": (
        ("link.Link.put_in_order", "if number == self.received + 1:", "if number > self.received:"),
        ["null"], TWO_MESSAGES, "CausalOrder",
    ),
    "nothing is resent": (
        ("link.Link.tick", "if not self.awaits_status:", "self._resend_after = None\n    if True:"),
        ["ks"], ONE_MESSAGE | {"lose": 1}, "Delivery",
    ),
    "packets are not stored": (
        ("link.Link.enqueue", "if self._journal:", "if False:"),
        ["ks", "restart=1"], ONE_MESSAGE, "StorageError",
    ),
    "a confirmation is not stored": (
        ("inbox.Inbox.confirm", "if self._journal:", "if False:"), ["ks", "restart=2"], ONE_MESSAGE, "Integrity",
    ),
    "a refused call is not undone": (
        ("process.Process._copy_state", "self._codec.decode(self._packed_state)",
         "vars(self).setdefault(self._packed_state.hex(), self._codec.decode(self._packed_state))"),
        [CARELESS], {"scenario": SCENARIOS / "question-answer-thanks.txt"} | HIDDEN_STATE, "CausalOrder",
    ),
    "waiting packets are not offered again": (
        ("backlog.Backlog.forget_refusals", "if self._refused:", "if False:"), ["ks"], QUESTION_AND_ANSWER, "Delivery",
    ),
}  # fmt: skip
"""The edit of one method, the arguments of the program, the bounds, and the property that breaks or the error."""


@pytest.mark.parametrize("problem", PROBLEMS)
def test_the_core_holds(problem):
    arguments, bounds = PROBLEMS[problem]
    result = check(program=[sys.executable, PROGRAM, *arguments], merge_states=True, **bounds)
    assert result.holds, result


@pytest.mark.parametrize("bug", BUGS)
def test_a_planted_bug_is_found(bug, tmp_path):
    edit, arguments, bounds, expected = BUGS[bug]
    script = tmp_path / "planted.py"
    script.write_text(PLANTER.format(editor=planted_bugs.__file__, edit=edit, program=str(PROGRAM)))
    options = {"program": [sys.executable, script, *arguments], "merge_states": True, **bounds}
    if expected in ("StateLost", "StorageError"):
        with pytest.raises(ProgramError, match=expected):
            check(**options)
    else:
        assert check(**options, property=expected).exit_code in (11, 12)
