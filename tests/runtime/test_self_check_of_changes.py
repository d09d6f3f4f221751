"""precede explores real cores that change their members, and finds bugs that are planted in that protocol."""

import pytest

from precede import check
from precede.checker.support.errors import ModelError
from precede.runtime import StateLost
from tests.common.fixtures.changing_members import (
    ChangingMembers,
    Request,
    Send,
    TimeOut,
    agreement,
    causal_order,
    exactly_once,
    nothing_undeliverable,
    same_epoch,
)
from tests.common.fixtures.runnable_models import Broker
from tests.common.support.core_snapshots import clear_caches
from tests.common.support.planted_bugs import edit_method

pytestmark = pytest.mark.slow

TWO, THREE = (1, 2), (1, 2, 3)
NO_MESSAGES = {1: [Request(TWO)], 2: [Request(TWO)]}
ONE_IN_EACH_EPOCH = {1: [Send("old", (2,)), Request(TWO), Send("new", (2,), epoch=2)], 2: [Request(TWO)]}
RESENDING = ONE_IN_EACH_EPOCH | {1: [*ONE_IN_EACH_EPOCH[1], TimeOut()]}
HALF_SENT = ONE_IN_EACH_EPOCH | {3: [Send("question", TWO)]}
ANSWERED = {1: [Send("answer", (2,)), Request(TWO)], 2: [Request(TWO)], 3: [Send("question", TWO)]}
ASKED = NO_MESSAGES | {3: ANSWERED[3]}
ASKED_TWICE = ANSWERED | {3: [Send("question", TWO), Send("another", TWO)]}
HALF_LOST = ANSWERED | {3: [Send("lost", (2,)), Send("question", (1,))]}
THROUGH_THE_BROKER = {1: [], 2: [Send("old", (3,)), Request((2, 3))], 3: [Request((2, 3))]}
JOINING = {1: [Send("old", (2,)), Request(THREE)], 2: [Request(THREE)], 3: [Send("new", (2,), epoch=2)]}
REVISING = {1: [Request(THREE), Request(TWO)], 2: [Request(THREE), Request(TWO)], 3: [Request(THREE)]}
WAVERING = {1: [Request(TWO), Request(THREE), Request(TWO)], 2: [Request(TWO), Request(THREE)] * 2}
TO_THE_THIRD = (1, 3), (2, 3)
"""Links that are cut, to keep a search small."""

PROBLEMS = {
    "a half-sent broadcast": ChangingMembers("ks", THREE, HALF_SENT, {}),
    "two half-sent broadcasts": ChangingMembers("ks", THREE, ASKED_TWICE, {}),
    "the answerer restarts": ChangingMembers("ks", THREE, ANSWERED, {1: ["restart"]}, TO_THE_THIRD),
    "a survivor restarts": ChangingMembers("ks", THREE, ASKED, {2: ["restart"]}, TO_THE_THIRD),
    "a handed message is lost": ChangingMembers("ks", THREE, ASKED, {2: ["loss"]}, TO_THE_THIRD),
    "a cause is lost": ChangingMembers("ks", THREE, HALF_LOST, {}),
    "the broker dies": ChangingMembers(Broker, THREE, THROUGH_THE_BROKER, {}),
    "three phases are drained": ChangingMembers("abcast", TWO, ONE_IN_EACH_EPOCH, {2: ["restart"]}),
    "both restart": ChangingMembers("ks", THREE, ONE_IN_EACH_EPOCH, {1: ["restart"], 2: ["restart"]}),
    "frames are lost": ChangingMembers("ks", THREE, RESENDING, {1: ["loss"], 2: ["loss"]}),
    "two frames to one member are lost": ChangingMembers("ks", THREE, NO_MESSAGES, {2: ["loss", "loss"]}),
    "a member is added": ChangingMembers("ks", TWO, JOINING, {}),
    "a second death": ChangingMembers("ks", (1, 2, 3, 4), REVISING, {}),
    "conflicting requests": ChangingMembers("ks", TWO, WAVERING, {}),
}
ALL_ACCOUNTED_FOR = [causal_order, exactly_once, "SendProgress"]
PROPERTIES = dict.fromkeys(PROBLEMS, (*ALL_ACCOUNTED_FOR, nothing_undeliverable, agreement)) | {
    "a cause is lost": ALL_ACCOUNTED_FOR,
    "two frames to one member are lost": ["SendProgress"],
    "a second death": [same_epoch, "SendProgress"],
    "conflicting requests": [same_epoch],  # the change rightly waits until the requests are equal
}

BUGS = {
    "the hand-over is turned off": (
        ("transition.Transition.advance", "self._epoch.hand_over(self.own.change)", "pass"),
        "a handed message is lost", agreement,
    ),
    "kept messages are not restored": (
        ("retention.Retention.restore", 'list_records(stored, "kept")', "()"), "a survivor restarts", agreement,
    ),
    "handed messages are not restored": (
        ("handover.Handover.restore", 'list_records(stored, "handed")', "()"), "a survivor restarts", agreement,
    ),
    "a waiting message is dropped": (
        ("core.Core._begin_epoch", "ended.undeliverable", "()"), "a cause is lost", exactly_once,
    ),
    "a gap is overlooked": (
        ("handover.Handover._find_gap", "if last <= known:", "if True:"), "a cause is lost", causal_order,
    ),
    "copies are not handed over": (
        ("epoch.Epoch.freeze", "self._copies.take(rank)", "()"), "the broker dies", exactly_once,
    ),
    "acknowledgements are not awaited": (
        ("transition.Transition._has_caught_up", " and not link.unacknowledged", ""),
        "a handed message is lost", agreement,
    ),
    "the model is frozen before it rests": (
        ("transition.Transition.advance", "self._is_drained(self.own)", "True"),
        "three phases are drained", nothing_undeliverable,
    ),
    "missing packets are not awaited": (
        # Either wait makes up for the other.
        ("transition.Transition._has_caught_up", "< theirs.packets", "< 0", " and not link.unacknowledged", ""),
        "frames are lost", exactly_once,
    ),
    "progress is not repeated": (
        ("transition.Transition.tick", "self.untold.update(self._epoch.peers)", "pass"),
        "frames are lost", "SendProgress",
    ),
    "a member that is behind gets no answer": (
        ("succession.Succession._answer_earlier", "self._behind.add(sender)", "pass"),
        "two frames to one member are lost", "SendProgress",
    ),
    "the request is not stored": (
        ("succession.Succession.read_record", "self.transition.read_record()", "None"), "both restart", StateLost,
    ),
    "progress with another change counts": (
        ("transition.Transition._has_caught_up", "theirs.change != own.change", "False"),
        "conflicting requests", StateLost,
    ),
    "a member that is ready may ask for any change": (
        ("transition.Transition.request", "if self._promised and", "if False and"), "conflicting requests", same_epoch,
    ),
    "a member that has revised its request does not follow": (
        ("transition.Transition.follow", "if change in self._promised:", "if change == self.own.change:"),
        "a second death", "SendProgress",
    ),
}  # fmt: skip
"""The edit of one method, the problem, and the property that breaks or the error with which a survivor stops."""
WITHOUT_LAST_DELIVERIES = "epoch.Epoch.finish", "deliver_handed(deliverable)", "deliver_handed([]); rest += deliverable"
"""The hand-over would deliver what a model that was frozen too early has left."""


def explore(problem, properties):
    model = PROBLEMS[problem]
    survivors = ",".join(map(str, sorted(model.survivors)))  # only they must finish
    bounds = {"processes": len(model.scripts), "sends": 1, "dests": "groups", "groups": survivors}
    try:
        return check(model, property=properties, engine="states", workers=1, **bounds)
    finally:
        clear_caches()


@pytest.mark.parametrize("problem", PROBLEMS)
def test_the_change_holds(problem):
    result = explore(problem, PROPERTIES[problem])
    assert result.holds, result


@pytest.mark.parametrize("bug", BUGS)
def test_a_planted_bug_is_found(bug, monkeypatch):
    edit, problem, broken = BUGS[bug]
    monkeypatch.setattr(*edit_method(*edit))
    # Only the verdict counts here. Recording each line of this model for the report takes ten times as long.
    monkeypatch.setattr("precede.checker.core.explanation.reasons.add_explanations", lambda trace, *_: trace)
    if broken is nothing_undeliverable:
        monkeypatch.setattr(*edit_method(*WITHOUT_LAST_DELIVERIES))
    if broken is StateLost:
        with pytest.raises(ModelError, match="StateLost"):
            explore(problem, [exactly_once])
    else:
        result = explore(problem, [broken])
        assert result.exit_code in (11, 12), result
