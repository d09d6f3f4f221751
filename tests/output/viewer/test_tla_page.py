"""Tests of the page for the run of a TLA+ specification, in a browser.

tests/tlc/conftest.py also checks the labels of every counterexample that TLC finds in the tests of that folder.
"""

from dataclasses import replace
from pathlib import Path

import pytest

from precede import read_tla_trace
from precede.checker.output.viewer.tla_document import build_tla_document
from precede.checker.tlc.common.values import parse_state
from precede.checker.tlc.traces.findings import Finding
from precede.checker.tlc.traces.tla_trace import Action, Failure, build_trace
from tests.common.support.label_faults import FIND_LABEL_FAULTS
from tests.common.support.tla_cases import INVARIANTS, find_counterexample
from tests.common.support.tla_runs import needs_java
from tests.common.support.tla_traces import make_trace

CHAT = Path(__file__).parents[2] / "released" / "tla-trace.json"


def texts(browser, selector):
    return [element.text for element in browser.find_elements("css selector", selector)]


def test_the_page_opens_at_the_violation_with_the_overtaken_message(opened):
    browser = opened(build_tla_document(read_tla_trace(CHAT)))
    assert texts(browser, ".process-name") == ["ann", "bob", "carol"]
    assert "answer overtakes question at carol" in texts(browser, ".verdict")[0]
    overtaken = browser.find_element("css selector", ".canvas .packet.role-earlier:not(.later)")
    assert overtaken.get_attribute("aria-label").startswith("question from ann to carol")
    browser.find_element("css selector", ".changes button").click()
    assert texts(browser, ".narration") == ["Say: ann sends question to bob, carol"]


@pytest.mark.external
def test_a_step_of_no_process_has_its_name_in_the_diagram(opened):
    states = ("net = {}; lease = TRUE", 'net = {[from |-> "a", to |-> "b"]}', "lease = FALSE", "net = {}")
    document = build_tla_document(make_trace(*states, actions="Send Expire Receive"))
    browser = opened(document, fragment="#step=3")
    assert document["steps"][1]["processes"] == [] and texts(browser, ".canvas .caption") == ["Expire"]


def test_a_run_without_messages_shows_its_states_as_text_and_no_diagram(opened, rst_1b):
    states = [parse_state('x = "<b>a</b>"'), parse_state("x = {1}")]
    trace = build_trace("M", "TLC", states, [Action("<i>Up</i>")], Failure("liveness"), stutters=True)
    browser = opened(build_tla_document(trace), rst_1b)
    assert not browser.find_element("css selector", ".scroll").is_displayed()
    assert texts(browser, ".changes td") == ['x "<b>a</b>" → {1}']
    assert texts(browser, ".narration") == ["<i>Up</i>; then the run stutters for ever"]
    assert (
        opened(build_tla_document(trace), rst_1b, fragment="#trace=2")
        .find_element("css selector", ".scroll")
        .is_displayed()
    )


@needs_java
@pytest.mark.external
@pytest.mark.parametrize("module", ["Vote", "explained/Ping"])
def test_no_label_overlaps_or_is_cut_and_the_headline_names_the_invariant_once(opened, module):
    trace = find_counterexample(module)
    browser = opened(build_tla_document(trace))
    headline = f"violated: invariant {INVARIANTS[module]} is false after step {len(trace.actions)}"
    assert " ".join(texts(browser, ".verdict")[0].split()) == headline
    assert browser.execute_script(FIND_LABEL_FAULTS) == []


@pytest.mark.external
@pytest.mark.parametrize("rounds", [1, 4])
def test_long_labels_in_wide_letters_do_not_overlap(opened, rounds):
    states = ["net = {}; n = (a :> 0 @@ b :> 0)"]
    for k in range(1, rounds + 1):
        sent = f"net = {{[from |-> a, to |-> b, typ |-> WOMBAT_WANTS_MORE_MEMORY_{k}]}}"
        counts = [(2 * k - 1, 2 * k - 2), (2 * k, 2 * k - 2), (2 * k, 2 * k - 1), (2 * k, 2 * k)]
        nets = ["net = {}", sent, "net = {}", "net = {}"]
        states += [f"{net}; n = (a :> {a} @@ b :> {b})" for net, (a, b) in zip(nets, counts, strict=True)]
    actions = "WARM_UP_THE_WHOLE_MACHINE_NOW Send Receive MAKE_ROOM_FOR_MANY_MORE_WOMBATS " * rounds
    browser = opened(build_tla_document(make_trace(*states, actions=actions)))
    assert texts(browser, ".event .name")[:2] == ["WOMBAT_W…MEMORY_1"] * 2
    assert browser.execute_script(FIND_LABEL_FAULTS) == []


@pytest.mark.external
def test_a_long_run_opens_with_legible_names_of_actions(opened):
    trace = make_trace(*(f"pc = <<{n}, 0>>" for n in range(17)), actions="Timeout(1) " * 16)
    browser = opened(build_tla_document(replace(trace, processes=("1", "2"), failure=Failure("invariant", "Inv"))))
    captions = browser.find_elements("css selector", ".caption")
    assert [one.get_attribute("textContent") for one in captions] == ["Timeout(1)"] * 16


@pytest.mark.external
def test_a_value_of_the_explanation_leads_to_the_step_that_set_it(opened):
    why = (Finding(expression="x", outcome='is "<b>"', step=1),)
    browser = opened(build_tla_document(replace(make_trace("x = 0; y = 0", 'x = "<b>"', "y = 1"), why=why)))
    assert texts(browser, ".findings div") == ['x is "<b>" since step 1']
    browser.find_element("css selector", ".findings button").click()
    assert texts(browser, ".changes .current .chip") == ["sets x"]


@pytest.mark.external
def test_the_reason_and_the_changes_are_in_sight_beside_a_tall_diagram_and_a_large_state(opened):
    constants = "; ".join(f"c{n} = {n}" for n in range(30))
    sent = ", ".join(f"[from |-> a, to |-> p{n}]" for n in range(20))
    trace = make_trace(f"{constants}; net = {{}}; z = 0", f"net = {{{sent}}}", "z = 1", actions="Send Stop")
    why = tuple(Finding(expression=f"c{n}", outcome=f"is {n}") for n in range(30))
    browser = opened(build_tla_document(replace(trace, why=why)))
    assert texts(browser, ".latest div") == ["z 0 → 1"]
    is_in_sight = "return document.querySelector(arguments[0]).getBoundingClientRect().bottom <= innerHeight"
    assert all(browser.execute_script(is_in_sight, part) for part in (".verdict", ".findings", ".latest"))


@pytest.mark.external
def test_a_step_shows_its_conditions_with_their_values(opened):
    passed = (Finding(0, "M.tla:3", "", "x # <b>", "was true"), Finding(1, "", "", "x", "was 0", 0))
    browser = opened(build_tla_document(replace(make_trace("x = 0", "x = 1", "x = 2"), conditions={1: passed})))
    assert texts(browser, ".conditions div") == []
    browser.find_element("css selector", ".changes button").click()
    assert texts(browser, ".conditions div") == ["x # <b> was true M.tla:3", "x was 0 from the start"]


def make_stuck_run():
    """The guard on line 200 reads z, the last of 31 variables, which line 2 has set."""
    trace = make_trace("; ".join([*(f"c{n} = {n}" for n in range(30)), "z = 0"]), "z = 1", "c0 = 1", actions="Set Up")
    reason = (
        Finding(0, "M.tla:200", "a guard of `Go`", "z = 0", "is false"),
        Finding(1, "", "", "z", "is 1", 1),
        Finding(0, "M.tla:2", "", "z' = 1", "ran in step 1, `Set`"),
    )
    sources, executed = {"M.tla": [f"<b>{n}" for n in range(1, 201)]}, {1: ("M.tla:1", "M.tla:2"), 2: ("M.tla:4",)}
    return build_tla_document(replace(trace, why=reason, reason=reason, sources=sources, executed=executed))


@pytest.mark.external
def test_the_source_shows_the_step_just_taken_and_the_guard_of_the_reason(opened):
    browser = opened(make_stuck_run())
    assert texts(browser, ".line.ran code") == ["<b>4"]
    browser.find_element("css selector", ".findings .to-line").click()
    assert texts(browser, ".line[aria-current] .quote") == ["◆ after step 2 a guard of Go, z = 0, is false; z is 1"]
    browser.execute_script("document.querySelector('[data-line=\"2\"] .quote button').click()")
    assert texts(browser, ".line.ran code") == ["<b>1", "<b>2"]


@pytest.mark.external
def test_the_decisive_variable_is_in_sight_and_another_can_be_hidden(opened):
    browser = opened(make_stuck_run())
    bottom = "return document.querySelector('.state[aria-label=z]').getBoundingClientRect().bottom <= innerHeight"
    assert browser.execute_script(bottom)
    for verb, states, change in [("hide", 30, "only hidden variables change"), ("show", 31, "c0 0 → 1")]:
        browser.execute_script(f"document.querySelector('[aria-label=\"{verb} c0\"]').click()")
        assert (len(texts(browser, ".state")), texts(browser, ".changes td")[1]) == (states, change)
