"""The remedy of a refusal leads to a proof when it is followed. test_open_results.py follows those of open results."""

import re
from pathlib import Path
from textwrap import dedent, indent

import pytest

from precede import prove
from precede.checker.core.problem_options import build_problem
from precede.checker.prover.invariants.base.event_clocks import find_event_clocks
from precede.checker.prover.invariants.explanation import failure_analysis, remedies
from precede.checker.prover.invariants.network import houdini
from precede.checker.prover.invariants.network.sampling import observe_traffic
from precede.checker.prover.trusted.symexec.context import ignoring_bookkeeping
from precede.checker.prover.trusted.symexec.errors import NOT_COVERED
from precede.checker.prover.trusted.symexec.loops.buffer_loops import translate_with_loops
from precede.checker.prover.trusted.theories.theory import WAITS_LONG_ENOUGH

CASES = Path(__file__).parents[1] / "cases" / "prove"
STYLES = Path(__file__).parents[1] / "common" / "fixtures" / "holdback_styles.py"
LOOP = """\
        {append}
        out = []
        {head}
            {remove}
            {deliver}
            out.append(ready[0].message)
        return Step({result})
"""
REWRITES = {
    "gap_sum.py:GapSum": (
        "        origin, stamp =",
        "all(t == peer.time[k] + 1 if k == p.sender - 1 else t <= peer.time[k] for k, t in enumerate(p.control))",
        "peer.time[ready[0].sender - 1] += 1", "peer, delivered=out",
    ),
    "dag_index.py:DagIndex": (
        "        name = (packet", "p.control[0] <= g.present",
        "g.attach((ready[0].message.sender, ready[0].message.number), *ready[0].control)", "g, delivered=out",
    ),
}  # fmt: skip
"""What the user supplies: where the new code begins, the test of a packet, its delivery, and the Step's arguments."""


RULES = {
    "stable_matrix.py:StableMatrix": (
        "s['buffer']", 31,
        "all(t == s['matrix'][s['i']][k] + 1 if k == packet.sender - 1 else t <= s['matrix'][s['i']][k] "
        "for k, t in enumerate(packet.control))",
        "s['matrix'][packet.sender - 1] = list(packet.control); s['matrix'][s['i']][packet.sender - 1] += 1",
    ),
    "tick_merge.py:TickMerge": (
        "s['buffer']", 36, "self._ready(s, packet)",
        "s['clock'][s['me']] += 1\n"
        "for k, t in packet.control.items(): s['clock'][k] = max(s['clock'].get(k, 0), t)",
    ),
    "dot_graph.py:DotGraph": (
        "s.graph", 35, "all(s.version[k] >= n for k, n in packet.control[1])",
        "dot, context = packet.control; s.version[dot[0]] = dot[1]\n"
        "s.context = [d for d in s.context if d not in context] + [dot]",
    ),
    "styles/heap_per_sender.py:M": (
        "st['pending']", 26, "all(w <= v for w, v in zip(pkt.control, st['V']))", "st['V'][pkt.sender] += 1",
    ),
}  # fmt: skip
"""The buffer and its line, and what the user fills in: the test of a packet, and its delivery."""


def refuse(model, **options):
    result = prove(model, processes=2, sends=1, seeds=1, **options)
    assert result.exit_code == 150
    return result.outside


@pytest.mark.slow
@pytest.mark.parametrize("name", RULES)
def test_the_printed_direct_model_is_proved(name, tmp_path):
    buffer, line, test, deliver = RULES[name]
    obstacle = refuse(f"{CASES}/{name}")
    advice = obstacle["instead"]
    assert obstacle["what"].startswith(f"the hold-back buffer {buffer} is an obstacle") and obstacle["line"] == line
    assert prove_direct_model(name, advice, test, deliver, ', "pending": {p: [] for p in ids}', tmp_path)


@pytest.mark.slow
@pytest.mark.usefixtures("without_counterexample_search")
def test_a_proof_that_stays_open_at_the_buffer_leads_with_the_direct_model(tmp_path):
    name = "reorder_maps.py:PerSender"
    result = prove(f"{CASES}/{name}", sends=2, seeds=1)
    advice = "\n".join(map(str, result.lines()[2:])).partition("\n\n")[0]
    assert result.verdict == "open" and "hold-back buffer s['inbox']" in advice.splitlines()[0]
    assert result.remedy["direct_model"] == advice
    test, deliver = "all(s['have'][j] >= n for j, n in pkt.control.items())", "s['have'][pkt.sender] += 1"
    assert prove_direct_model(name, advice, test, deliver, ', "inbox": {k: {} for k in ids}', tmp_path)


def prove_direct_model(name, advice, test, deliver, initial_buffer, tmp_path):
    """Fill in the printed class, and return whether it is proved."""
    assert "proves the rule, and not the loop" in advice and "`precede check` covers within its bound" in advice
    code = dedent("\n".join(line for line in advice.splitlines() if line.startswith("    ")))
    code = code.replace("(...)", f"({test})").replace("        ...", indent(deliver, " " * 8))
    file, cls = name.split(":")
    source = (CASES / file).read_text()
    if " out of start" in advice:
        source = source.replace(initial_buffer, "")
    (tmp_path / "direct.py").write_text(f"{source}\n{code}\n")
    return prove(f"{tmp_path}/direct.py:Direct{cls}", sends=2, seeds=1).proved


@pytest.mark.slow
@pytest.mark.parametrize(("model", "is_buffer", "is_direct"), [
    (f"{STYLES}:ListOfQueues", True, True),  # the type of the initial buffer
    (f"{STYLES}:LocalRecursion", True, True),
    (f"{STYLES}:QueuesOnDemand", True, True),  # a library function is applied to the buffer
    ("abcast", True, False),  # it has signals
    (f"{STYLES}:CrossingOff", False, False),  # its header has a formatted string
    (f"{CASES}/ses_list.py", False, False),  # a loop of `send`
], ids=lambda value: Path(str(value)).name)  # fmt: skip
def test_the_buffer_is_named_only_for_its_own_obstacles(model, is_buffer, is_direct):
    obstacle = refuse(model, property=["CausalOrder"])
    assert ("hold-back buffer" in obstacle["what"], "direct = True" in obstacle["instead"]) == (is_buffer, is_direct)


@pytest.mark.slow
def test_the_printed_loop_without_enumerate_and_slices_is_proved(tmp_path):
    advice = refuse(f"{CASES}/cut_by_slices.py")["instead"].splitlines()[-1]
    head, _, remove = re.findall("`(.*?)`", advice)
    source = re.sub("for i, held in enumerate.*", head, (CASES / "cut_by_slices.py").read_text())
    (tmp_path / "removing.py").write_text(re.sub(r'state\["pending"\] = .*', remove, source))
    assert prove(f"{tmp_path}/removing.py", sends=2, seeds=1).proved


def follow(name, folder):
    """Write the model with the printed loop in place of the rest of `receive`, and return its name."""
    file, cls = name.split(":")
    start, test, deliver, result = REWRITES[name]
    advice = refuse(f"{CASES}/{name}")["instead"].splitlines()[-1]
    append, head, remove, _ = re.findall("`(.*?)`", advice)
    source = (CASES / file).read_text()
    if "make g.parked a list" in advice:
        source = re.sub("parked: dict.*", "parked: list = field(default_factory=list)", source)
    loop = LOOP.format(append=append, head=head.replace("...", test), remove=remove, deliver=deliver, result=result)
    (folder / file).write_text(source[: source.index(start)] + loop)
    return f"{folder / file}:{cls}"


@pytest.mark.slow
@pytest.mark.parametrize(("name", "line", "buffer"), [
    ("gap_sum.py:GapSum", 40, "peer.held"),
    ("dag_index.py:DagIndex", 46, "g.parked"), ("dag_index_2.py:DagIndex", 46, "g.parked"),
])  # fmt: skip
def test_a_refused_loop_over_a_buffer_gets_the_covered_form_in_its_own_names(name, line, buffer):
    obstacle = refuse(f"{CASES}/{name}")
    assert obstacle["line"] == line and f"`while ready := [p for p in {buffer} if ...]:`" in obstacle["instead"]
    assert ("stack is a work list" in obstacle["what"]) == name.startswith("dag_index")


@pytest.mark.slow
def test_the_printed_loop_is_translated_for_a_buffer_that_was_a_dict(tmp_path):
    assert translate(follow("dag_index.py:DagIndex", tmp_path)).loops


@pytest.mark.slow
def test_the_printed_loop_is_proved(tmp_path):
    assert prove(follow("gap_sum.py:GapSum", tmp_path), sends=2, seeds=1).proved


@pytest.mark.slow
def test_a_model_that_relays_gets_a_reason_and_no_remedy():
    obstacle = refuse(f"{CASES}/one_pass.py:OnePass")
    assert (obstacle["line"], obstacle["instead"]) == (51, NOT_COVERED) and "this call has extended" in obstacle["what"]


def test_a_refusal_without_a_remedy_names_the_subset_and_what_check_covers():
    advice = refuse(f"{CASES}/rules/relay_queue.py")["instead"]
    page, anchor = re.search(r"(docs/\S+)#([\w-]+)", advice).groups()
    assert f"\n## {anchor.replace('-', ' ').capitalize()}\n" in (CASES.parents[2] / page).read_text(encoding="utf-8")
    assert advice.endswith("`precede check` covers all runs within a bound")


@pytest.mark.slow
def test_a_loop_that_accumulates_is_not_told_to_mark_first():
    assert refuse(f"{CASES}/piggyback.py")["instead"] == NOT_COVERED


@pytest.mark.slow
def test_routing_over_a_tree_is_named_as_a_kind_without_a_proof():
    assert refuse(f"{CASES}/tree_routing.py")["instead"].startswith("no proof covers this kind of algorithm")


@pytest.mark.slow
@pytest.mark.usefixtures("without_counterexample_search")
def test_an_open_condition_about_entries_names_their_collection_and_its_line():
    remedy = prove(f"{CASES}/heap_sequencer.py", sends=2, seeds=1).remedy
    assert remedy["text"].endswith("two entries with the same key are equal, in heap")
    assert "heappush" in Path(remedy["file"]).read_text().splitlines()[remedy["line"] - 1]


def replace_code(name, first, after, code, folder):
    """Write a model of rules/ with this code from the text `first` up to the text `after`, and return its file."""
    source = (CASES / "rules" / name).read_text()
    (folder / name).write_text(source[: source.index(first)] + code + source[source.index(after) :])
    return str(folder / name)


@pytest.mark.slow
def test_a_loop_that_changes_what_it_reads_is_proved_once_it_marks_first(tmp_path):
    assert refuse(f"{CASES}/rules/purges.py")["instead"].startswith("mark first and change afterwards")
    code = """old = [(k, t) for k, t in latest if any(j == k and u > t for j, u in latest)]
        for entry in old:
            latest.remove(entry)
    """
    assert prove(replace_code("purges.py", "for k, t in list", "def send", code, tmp_path), sends=2, seeds=1).proved


@pytest.mark.slow
@pytest.mark.usefixtures("without_counterexample_search")
@pytest.mark.parametrize("without_delivery_rule", [None])  # in place of the fixture, so that the rule is proved
def test_the_rule_of_a_loop_with_several_results_is_proved_once_each_has_its_test(without_delivery_rule, tmp_path):
    assert "one `if any(... for k in ...): return ...` for each" in refuse(f"{CASES}/rules/drop_old.py")["instead"]
    code = """if any(k == origin and stamp[k] <= mine[k] for k in mine):
            return DROP
        if any(stamp[k] > mine[k] + (k == origin) for k in mine):
            return BUFFER
        """
    result = prove(replace_code("drop_old.py", "for k in mine", "return ACCEPT", code, tmp_path), sends=2, seeds=1)
    assert result.proved or result.rule["proved"] == list(result.properties), result


@pytest.mark.slow
def test_an_obstacle_in_a_loop_that_has_the_covered_form_gets_no_remedy(tmp_path):
    source = (CASES / "ses_kept.py").read_text().replace("out.append(ready", "print(hash(len(time))); out.append(ready")
    (tmp_path / "hashed.py").write_text(source)
    assert refuse(f"{tmp_path}/hashed.py:SesKept")["instead"] == NOT_COVERED


def translate(name):
    problem = build_problem(name)
    model = problem.calls.model
    with ignoring_bookkeeping():
        return translate_with_loops(model, model.load, traffic=observe_traffic(problem.calls.loaded, problem.bounds))


@pytest.mark.slow
@pytest.mark.usefixtures("without_counterexample_search")
def test_a_clock_that_ticks_at_deliveries_is_named_with_its_line(monkeypatch):
    # The real search takes over a minute to fail at this condition.
    monkeypatch.setattr(
        houdini.NetworkSearch, "_prove", lambda _, condition, __: None if condition.text == WAITS_LONG_ENOUGH else ()
    )
    monkeypatch.setattr(failure_analysis.FailureAnalysis, "_find_state", lambda *_: None)
    monkeypatch.setattr(remedies, "write_hints", lambda *_: {})
    result = prove(f"{CASES}/ses_kept.py:SesKept", sends=2, seeds=1)
    assert (result.verdict, result.remedy["variable"], result.remedy["line"]) == ("open", "time", 32)
    assert "\nnot covered: " in str(result) and "\nnext: " not in str(result)


@pytest.mark.slow
def test_a_clock_that_counts_only_messages_is_not_named():
    assert not find_event_clocks(translate(f"{CASES}/styles/ready_list.py:M"))
