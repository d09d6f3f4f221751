"""A queue for each sender is proved like one buffer, in each usual spelling. A bug that shows late is never proved."""

import re
from pathlib import Path

import pytest

from precede import check, prove
from precede.checker.core.problem_options import build_problem
from precede.checker.prover.invariants.network.sampling import observe_traffic
from precede.checker.prover.trusted.smt import terms as smt
from precede.checker.prover.trusted.smt.solver import is_valid
from precede.checker.prover.trusted.symexec.errors import Unsupported
from precede.checker.prover.trusted.symexec.loops.buffer_loops import translate_with_loops
from precede.checker.prover.trusted.symexec.loops.iteration_moves import OTHER_ENTRIES_STAY
from tests.common.support.model_proofs import require_proof, sample_short_runs

FILE = Path(__file__).parents[1] / "cases/prove/sender_queues.py"
STYLES = re.findall(r"^class (\w+)\((?!Model)", FILE.read_text(), re.MULTILINE)
LATE = 1_000_000
pytestmark = pytest.mark.slow


def write_mutant(folder, name, old, new):
    """Write the models with the first `old` after the head of the class `name` replaced, and return that model."""
    before, head, rest = FILE.read_text().partition(f"class {name}(")
    assert old in rest
    (folder / "changed.py").write_text(before + head + rest.replace(old, new, 1))
    return f"{folder / 'changed.py'}:{name}"


@pytest.mark.sample(4, always=["ScannedDefaults", "Heads", "FromZero"])
@pytest.mark.parametrize("name", STYLES)
def test_the_formulas_agree_with_python_on_every_branch(name):
    strategy, samples = sample_short_runs(f"{FILE}:{name}")
    assert samples.calls > 30 and not samples.violations
    assert not (strategy.compare_branches(samples) + strategy.compare_lowered()).uncompared


@pytest.mark.sample(1, always=["BackPressure"])
@pytest.mark.parametrize("name", STYLES)
def test_the_style_is_proved(name):
    assert require_proof(f"{FILE}:{name}").outcome.proved == ["CausalOrder", "Delivery"]


LATE_BUGS = {
    "a skipped sender": ("ByNumber", "while node.vc", "while (k != 2 or node.vc[k] < LATE) and node.vc"),
    "a wrong queue": ("Heads", "[packet.sender - 1]", "[packet.sender - 1 if packet.message.number <= LATE else 0]"),
    "a wrong key": ("ByNumber", "[packet.control[packet.sender]]", "[min(packet.control[packet.sender], LATE)]"),
    "a packet jumps the queue": (
        "OneHeadEach", "node.queues[packet.sender - 1].append((packet.message, packet.control))",
        "new, old = [(packet.message, packet.control)], node.queues[packet.sender - 1]; "
        "node.queues[packet.sender - 1] = new + old if packet.message.number > LATE else old + new",
    ),
}  # fmt: skip


@pytest.mark.usefixtures("without_counterexample_search")
@pytest.mark.sample(1, always=["a skipped sender"])
@pytest.mark.parametrize("bug", LATE_BUGS)
def test_a_late_bug_is_not_proved(bug, tmp_path):
    name, old, new = LATE_BUGS[bug]
    found = prove(write_mutant(tmp_path, name, old, new.replace("LATE", str(LATE))), sends=2, seeds=1)
    assert found.verdict == "open" and "Delivery" not in found.result.proved


@pytest.mark.parametrize("bug", LATE_BUGS)
def test_the_late_bug_is_real_once_its_number_is_small(bug, tmp_path):
    name, old, new = LATE_BUGS[bug]
    assert (
        check(write_mutant(tmp_path, name, old, new.replace("LATE", "1")), processes=3, sends=4).verdict == "violated"
    )


@pytest.mark.every_change("Heads")
@pytest.mark.parametrize("name", ["Heads", "OneHeadEach", "HeadByHelper"])
def test_a_test_of_the_heads_alone_is_refused_if_packets_overtake(name):
    """Even without a search for a counterexample, the formulas do not take the head for the oldest message."""
    with pytest.raises(Unsupported, match=r"only one item can come first|the method pop"):
        sample_short_runs(f"{FILE}:{name}", channel="unordered")


SCAN_ENDS = "                        progress = True\n"
KEY_TEST = """defaultdict(list)
    def send(self, node, message):
        return None if message.sender in node.queues else super().send(node, message)
"""
SCAN = "for p in list(queue):\n                    if self"
LIMITED_SCAN = """seen = []
                for p in list(queue):
                    seen.append(p)
                    if len(seen) < 50 and self"""
HEAD_TEST = "                while queue and self.is_ready(node, queue[0]):\n"


@pytest.mark.every_change
@pytest.mark.parametrize(("name", "old", "new", "message"), [
    ("ScannedLists", SCAN_ENDS, f"{SCAN_ENDS}                    elif p.to == 50: break\n", "stops at an entry"),
    ("ScannedLists", "list(queue)", "queue", "changes what it iterates over"),
    ("ScannedLists", SCAN_ENDS, f"{SCAN_ENDS}                node.vc[1] += 0\n", "more code after its inner loop"),
    ("Heads", HEAD_TEST, f"                node.vc[packet.sender] += 0\n{HEAD_TEST}", "before its inner loop"),
    ("Enumerated", "break", "continue", "an iteration that changes nothing"),
    ("Heads", "          progress = True", "          progress = node.vc[1] < 50", "in the last pass"),
    ("ByNumber", "self.deliver(", "node.queues[k] = dict(queue); self.deliver(", "replaces or deletes a queue"),
    ("ScannedDefaults", "defaultdict(list)", KEY_TEST, "keys of a defaultdict"),
    ("ScannedByNumber", "progress = False", "progress = False; number = 0", "has a value before"),
    ("ScannedLists", "          progress = True", "          progress = p.sender < 50", "in the last pass"),
    ("ScannedLists", SCAN, LIMITED_SCAN, "made anew for each sender"),
], ids=[
    "break", "no copy", "code after", "code before", "endless", "last pass", "replaced", "keys", "target", "last scan",
    "local list",
])  # fmt: skip
def test_a_loop_over_the_queues_that_the_steps_would_not_cover_is_refused(name, old, new, message, tmp_path):
    problem = build_problem(write_mutant(tmp_path, name, old, new))
    traffic = observe_traffic(build_problem(f"{FILE}:{name}").calls.loaded, problem.bounds)
    with pytest.raises(Unsupported, match=rf"changed.py, line \d+: .*{message}"):
        translate_with_loops(problem.calls.model, "broadcast", traffic=traffic)


ONE_READY = """
    def receive(self, node, packet):
        self.store(node, packet)
        out, progress = [], True
        while progress and TEST:
            progress = False
            for k, queue in node.queues.items():
                for p in [p for t, p in queue.items() if t == 1 and k == node.vc[packet.to] + 1]:
                    node.vc[packet.to] += 1
                    out.append(p.message)
                    progress = True
        return Step(node, delivered=out)

    def unused("""


@pytest.mark.every_change
@pytest.mark.parametrize(("test", "holds"), [("node.vc[packet.to] < 50", False), ("any(node.queues.values())", True)])
def test_the_outer_test_must_stay_true_for_a_sender_that_becomes_ready_during_the_pass(test, holds, tmp_path):
    """Only one entry is ready at a time. Python handles that of sender 51 without testing again, so a step must too."""
    problem = build_problem(write_mutant(tmp_path, "ByNumber", "\n    def receive(", ONE_READY.replace("TEST", test)))
    traffic = observe_traffic(build_problem(f"{FILE}:ByNumber").calls.loaded, problem.bounds)
    (loop,) = translate_with_loops(problem.calls.model, "broadcast", traffic=traffic).loops
    p, q = smt.fresh(smt.PROCESS), smt.fresh(smt.PROCESS)
    same_rank = smt.and_(smt.le(smt.RANK(p), smt.RANK(q)), smt.le(smt.RANK(q), smt.RANK(p)))
    ranks_differ = smt.forall([p, q], smt.implies(same_rank, smt.eq(p, q)))
    stay = [one.formula for one in loop.obligations if one.text == OTHER_ENTRIES_STAY]
    assert all(is_valid(smt.implies(ranks_differ, formula)) for formula in stay) == holds
