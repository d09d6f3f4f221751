"""`precede tlc` says why a run is a deadlock or violates liveness. Expected lines are read off the modules."""

from dataclasses import replace
from itertools import dropwhile, takewhile

import pytest

import precede
from precede.checker.tlc.specs import counterexamples
from precede.checker.tlc.specs.spec_tools import Tools
from precede.checker.tlc.traces.findings import Finding
from precede.checker.tlc.traces.tla_trace import trace_from_output
from precede.checker.tlc.traces.trace_text import title_findings
from tests.common.support.tla_cases import CASES
from tests.common.support.tla_runs import needs_java

pytestmark = [needs_java, pytest.mark.external]
FOLDER = CASES / "explained"


def check(module, **options):
    return precede.tlc(FOLDER / f"{module}.tla", messages="none", workers=1, **options)


def list_lines(result):
    """Return the number of the line in the module, or 0, and the text, for each line of the explanation."""
    return [(int(one.location.partition(":")[2].partition(" ")[0] or 0), one.text) for one in result.trace.why]


def list_guards(result):
    """Return the lines of a deadlock about its guards."""
    rest = dropwhile(lambda one: not one.role, result.trace.why)
    return list(takewhile(lambda one: not one.outcome.startswith("what assigns"), rest))


def find_waiting_desk(trace):
    """Return the first desk whose last job is never done, and the step that submitted it. TLC's runs vary."""
    for desk in ("d1", "d2"):
        idle = max(index for index, state in enumerate(trace.states) if dict(state["job"].pairs)[desk] == "none")
        if idle < trace.loop:
            return desk, idle + 1
    raise AssertionError("no desk waits")


def test_an_action_without_fairness_is_named_after_one_more_run(monkeypatch, tmp_path):
    searches, run_tlc = [], Tools.run_tlc

    def record(tools, search, *arguments, **options):
        searches.append(search)
        return run_tlc(tools, search, *arguments, **options)

    monkeypatch.setattr(Tools, "run_tlc", record)
    result = check("Printer")
    (desk, step), lines = find_waiting_desk(result.trace), list_lines(result)
    printing = next(one for one, job in result.trace.states[-1]["job"].pairs if job == "printing")
    assert lines[:3] == [
        (13, f'`Served` is false for d = "{desk}"'),
        (13, f'`job[d] = "queued"` is true after step {step}' + ", where the run stops" * (step == result.trace.loop)),
        (13, f'`job[d] = "none"` stays false for ever, from step {step} on'),
    ]
    assert (9, f'`Finish("{printing}")` stays enabled, but no fairness condition covers it') in lines
    assert (11, "the specification has only `\\A d \\in Desks : WF_vars(Start(d))`") in lines
    assert "a guard" not in str(result).partition("stays enabled")[0]
    assert sum("PrecedeLastState" in search.workspace.modules for search in searches) == 1
    assert f'Finish("{printing}")' in [one["expression"] for one in result.as_json()["why"]]
    assert "Why the property is false:" in str(result)
    result.trace.write(tmp_path / "t.json")
    assert precede.read_tla_trace(tmp_path / "t.json") == result.trace


def test_weak_fairness_does_not_force_an_action_that_is_disabled_now_and_then():
    result = check("Printer", config=FOLDER / "PrinterWeak.cfg")
    states, loop = result.trace.states, result.trace.loop
    busy = next(index for index in range(loop, len(states)) if states[index]["busy"])
    (desk, _), lines = find_waiting_desk(result.trace), list_lines(result)
    assert lines[0] == (13, f'`Served` is false for d = "{desk}"')
    start = next(number for number, (line, _) in enumerate(lines) if line == 8)
    assert [(line, text.partition(",")[0]) for line, text in lines[start : start + 3]] == [
        (8, f'`Start("{desk}")` is enabled now and then'),
        (12, f'`WF_vars(Start(d))` for d = "{desk}" does not force it: this fairness is weak'),
        (8, "`~busy` is false there"),
    ]
    assert lines[start + 1][1].endswith(f"disabled after step {busy}")


@pytest.mark.parametrize("has_loop", [True, False])
def test_a_property_that_a_prefix_violates_blames_no_fairness(has_loop, monkeypatch):
    def cut(*arguments):
        """A current TLC prints only the prefix."""
        trace = trace_from_output(*arguments)
        return replace(trace, states=trace.states[:3], actions=trace.actions[:2], loop=None)

    if not has_loop:
        monkeypatch.setattr(counterexamples, "trace_from_output", cut)
    lines = list_lines(check("Once", property="StaysBroken"))
    assert [one for one in lines if one[0]] == [
        (9, "`StaysBroken` is false after step 2, whatever follows"),
        (9, '`seal = "broken"` is true after step 1'),
        (9, '`seal = "broken"` is false after step 2'),
    ]


def test_another_disjunct_satisfies_the_fairness_that_a_refinement_needs_for_one():
    result = check("Doors", property="Refines", deadlock=False)
    loop, first = result.trace.loop, result.trace.states[result.trace.loop]
    shut = loop if first == result.trace.states[0] else loop + 1
    when = f"after step {shut}" if shut else "in the initial state"
    lines = list_lines(result)
    assert lines[2] == (8, "`SF_door(Lock)` is false")
    assert lines[-2:] == [
        (7, f'`Lock("front")` is enabled now and then, as {when}, but is not taken on the loop'),
        (9, f'`WF_doors(Step(e))` for e = "front" is satisfied by step {loop + 1} instead'),
    ]


def test_a_closed_branch_of_a_fair_action_is_named():
    why = check("Blink", property="Settles").trace.why
    assert why[1].outcome.endswith("and again on each round of the loop")
    assert [(one.location, one.expression) for one in why if one.role] == [("Blink.tla:6", "n = 2")]


def test_an_undefined_value_in_one_part_leaves_the_others_whole():
    assert list_lines(check("Idle", property="Shipped"))[1:9] == [
        (10, "`n = 2` stays false for ever, from the start"),
        (0, "`n` is 0"),
        (0, "no action can change the last state"),
        (6, "`Work` is enabled, but changes nothing"),
        (6, "`n' = n` gives the old value"),
        (0, "what blocks other steps in the initial state:"),
        (7, "a guard of `Ship`, `Ready(Head(queue))`, is false"),
        (5, "`n > 0` is false"),
    ]


def test_an_action_that_changes_nothing_has_its_branch_and_no_constant_guard():
    lines = list_lines(check("Pump", property="Fills"))
    start = lines.index((5, "`Fill(1)` is enabled, but changes nothing"))
    assert lines[start + 1 : start + 4] == [
        (6, "its condition, `level < p`, is false"),
        (0, "`level` is 1"),
        (7, "so this branch, `level' = p`, is chosen"),
    ]
    guards = [text for _, text in lines if "guard" in text]
    assert guards == ["a guard of another alternative of `Fill(1)`, `rung`, is false"]


def test_fairness_that_misses_a_step_or_cannot_be_analysed_is_quoted():
    lines = list_lines(check("Pump", config=FOLDER / "PumpBell.cfg"))
    assert (12, "`WF_level(Ring)` does not cover it, because the step leaves `level` unchanged") in lines
    assert (13, "`\\E p \\in {1} : WF_level(Fill(p))` may state fairness, but precede cannot analyse it") in lines
    assert not any("no fairness" in text for _, text in lines)


def test_a_deadlock_begins_with_the_actions_that_got_furthest():
    result = check("Tools")
    assert list_lines(result)[0][1].endswith('in step 2 disabled `TakeSecond("ida")`, which is never enabled again')
    assert list_lines(result)[1:3] == [
        (10, 'a guard of `TakeSecond("ida")`, `holder[Second[w]] = "shelf"`, is false'),
        (0, '`holder["drill"]` is "joe"'),
    ]
    assert result.trace.why[2].step == 2
    guards = [one.expression for one in list_guards(result) if one.depth == 0]
    assert guards == [*['holder[Second[w]] = "shelf"'] * 2, "stage[w] = 0", "stage[w] = 2"]
    assert list_guards(result)[-3].role == 'a guard of `PutBack("ida")` and `PutBack("joe")`'
    assert "Why no action is enabled:" in str(result)


def test_each_way_to_be_disabled_is_found_and_an_undefined_argument_is_not_evaluated():
    guards = [(one.role, one.expression[:12], one.outcome) for one in list_guards(check("Stuck")) if one.depth == 0]
    assert guards == [
        ("a conjunct of `Twice`", "UNCHANGED <<", "cannot be satisfied"),
        ("a guard of `Branch(1)`", "big", "is false"),
        ("a guard of `Branch(2)` for j = 7", "j < n", "is false"),
        ("a guard of `Receive`", "\\E m \\in net", "is false: it ranges over an empty set"),
        ("a guard of `Serve(Head(queue))`", "queue # <<>>", "is false"),
        ("a guard of `n = 9 /\\ n' = 0 /\\ UNCHANGED <<net, queue>>`", "n = 9", "is false"),
    ]


def test_a_blocked_branch_has_the_condition_that_chose_it():
    why = list_guards(check("Collect"))
    assert [(one.depth, one.expression, one.outcome) for one in why] == [
        (0, "\\E m \\in box : ...", "is false: it ranges over an empty set"),
        (1, "box", "is {}"),
        (1, "got <= 2", "is true"),
        (2, "got", "is 2"),
    ]


def test_a_predicate_is_taken_apart_in_a_later_state_of_the_loop():
    result = check("Poll", property="Rests")
    assert list_lines(result)[2:4] == [(9, "`at # 2` is false"), (0, "`at` is 2")]
    assert (
        5,
        "a condition in `Look`, `open`, is false in step 2; the loop never takes the other branch",
    ) in list_lines(result)
    both = replace(result.trace, failure=result.trace.failure._replace(name="Passes and Rests"))
    assert title_findings(both) == "Why Rests is false"


def test_a_disabled_action_in_a_property_has_its_guard_and_a_changing_value_has_no_step():
    why = check("Poll", property="Passes").trace.why
    assert ("its guard", "at = 3", "is false") in [(one.role, one.expression, one.outcome) for one in why]
    assert [one.step for one in why[:7] if one.expression == "at"] == [None, None]


def test_the_action_that_the_run_led_up_to_comes_before_a_crash():
    why = check("Crash", property="Ends").trace.why
    assert [one.expression for one in why if "covers" in one.outcome] == ["Finish"]
    assert why[-1] == Finding(0, "Crash.tla:4", outcome="also enabled, without fairness: `Die`")


def test_a_fair_loop_is_shown_where_the_goal_is_nearest_and_leads_to_the_forgotten_update():
    result = check("Probe", property="Detected")
    lines, nearest = list_lines(result), result.trace.loop + result.trace.states[result.trace.loop]["at"]
    assert lines[2:4] == [(0, f"after step {nearest}, it is false"), (11, "conjunct 2 of 2, `~mark`, is false")]
    assert [text for _, text in lines if text.startswith("what assigns")][:2] == [
        "what assigns `mark`:",
        "what assigns `dirty`:",
    ]
    last = max(step for step, action in enumerate(result.trace.actions, 1) if action.name == "Pass")
    assert (7, f"`dirty' = dirty` last ran in step {last}, `Pass`, and changed nothing") in lines


def test_a_deadlock_names_what_assigns_its_guard():
    lines = list_lines(check("Gate"))
    start = lines.index((0, "what assigns `key`:"))
    assert lines[start : start + 4] == [
        (0, "what assigns `key`:"),
        (6, "`key' = FALSE` last ran in step 1, `Enter`"),
        (0, "an assignment never ran in `Force` at Gate.tla:8"),
        (0, "UNCHANGED kept it, the latest first, in `Leave` at Gate.tla:7"),
    ]


def test_the_trail_from_the_goal_leads_to_an_assignment_that_changed_nothing():
    why = check("Votes", property="Decides", deadlock=False).trace.why
    assert why[3] == Finding(
        0, "Votes.tla:6", "", "sent' = sent + 0", "last ran in step 1, `Vote`, and changed nothing"
    )
    guards = [one.expression for one in why if one.role]
    assert guards == ["got > 0", "got < sent", 'at = "new"']


def test_the_only_enabled_action_is_blamed_although_only_a_bound_variable_links_it_to_the_goal():
    lines = list_lines(check("Votes", config=FOLDER / "VotesPosted.cfg", deadlock=False))
    assert lines[3] == (13, "`Post` stays enabled, but no fairness condition covers it")


def test_the_step_that_disabled_the_awaited_action_comes_before_a_request_of_another_process():
    lines = list_lines(check("Evict", property="Served", deadlock=False))
    assert lines[7] == (7, "`Evict(1)` in step 2 disabled `Read(1)`, which is never enabled again")
    assert [text for _, text in lines if "`Ask(2)`" in text] == ["also enabled, without fairness: `Ask(2)`"]


def test_a_step_that_changes_nothing_has_its_values_and_quantifier_and_no_other_guards():
    lines = list_lines(check("Shrink", property="Small"))
    start = lines.index((5, "`Shrink` is enabled, but changes nothing for p = 1, d = 1"))
    assert [line for line, _ in lines[start + 1 : start + 4]] == [5, 6, 7]
    assert not any("guard" in text for _, text in lines)


def test_a_skipped_branch_in_an_instance_has_its_condition_and_its_call():
    lines = list_lines(check("Wake"))
    start = lines.index((0, "what assigns `left`:"))
    condition = "the condition of an assignment that was skipped, `who \\in asleep`, was false in step 2, `Ring`"
    assert lines[start + 1 : start + 3] == [
        (3, "`asleep' = asleep \\cup {who}` last ran in step 1, `Doze`"),
        (4, f"{condition}, in the call `Left!Notify(2)` at Wake.tla:7"),
    ]


def test_the_disjunct_that_fairness_lacks_is_named_before_an_action_that_cannot_help():
    lines = list_lines(check("Inbox", property="Done", deadlock=False))
    start = lines.index((7, "`Step(1)` stays enabled, but no fairness condition covers it"))
    assert lines[start + 1] == (7, "its disjunct, `Accept(p)`, is enabled, and in no fairness condition")
    assert lines[start + 2][0] == 12
    assert [lines[start + 2][1].count(part) for part in ("Greet(p)", "neither", "\\A p \\in {1}")] == [1, 1, 1]
    assert [text for _, text in lines if "Tick" in text] == ["also enabled, without fairness: `Tick`"]


def test_pluscal_is_cited_by_its_labels_and_its_advice_makes_the_property_hold(tmp_path):
    def check_text(text):
        (tmp_path / "Turn.tla").write_text(text)
        return precede.tlc(tmp_path / "Turn.tla", property="Enters", messages="none", workers=1)

    unfair = (FOLDER / "Turn.tla").read_text()
    weak = unfair.replace("process (Guest", "fair process (Guest")
    for text, line, advice in [(unfair, 4, "`fair process`"), (weak, 5, "`enter:+`")]:
        result = check_text(text)
        assert [one.location for one in result.trace.why if one.expression == "enter"] == ["Turn.tla:5 (label enter)"]
        assert [at for at, said in list_lines(result) if said.startswith(f"in PlusCal, {advice}")] == [line]
    for strong in (weak.replace("enter:", "enter:+"), unfair.replace("process (Guest", "fair+ process (Guest")):
        assert check_text(strong).verdict == "holds"


def test_an_algorithm_without_processes_is_made_fair_as_advised(tmp_path):
    file = tmp_path / "Set.tla"
    text = "---- MODULE Set ----\n(* --algorithm Set {\nvariables x = 0;\n{ a: x := 1; } } *)\nSet == <>(x = 1)\n===="
    file.write_text(text)
    lines = list_lines(precede.tlc(file, property="Set", workers=1))
    assert (2, "in PlusCal, `--fair algorithm` would make the algorithm fair") in lines
    file.write_text(text.replace("--algorithm", "--fair algorithm"))
    assert precede.tlc(file, property="Set", workers=1).verdict == "holds"


def test_a_refinement_shows_its_abstract_variable_before_and_after_the_step():
    texts = [text for _, text in list_lines(check("Auction", property="Refines"))]
    assert {'`winners` is {"amy"}', '`winners\'` is {"amy", "ben"}'} <= set(texts[:4])
