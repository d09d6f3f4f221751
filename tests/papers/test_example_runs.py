"""Tests that the papers' example runs have the values that the papers state, and that their pages show them.

A fact (m, d) says that message m must still reach process d.
"""

import random
import re
from dataclasses import replace

import pytest

import precede
from precede.checker.cli import run as run_command
from precede.checker.papers.example_runs import FOLDER, load_examples
from tests.common.support.browser import (
    click_button,
    console_messages,
    current_step,
    find,
    overflows,
    phone_screen,
    text,
)

EXAMPLES = {example.name: example for example in load_examples()}


class Observed:
    """One run of an example: its own, or a random run of its scenario. Everything is keyed by the names of messages."""

    def __init__(self, name, seed=None):
        example = EXAMPLES[name]
        run, choose = example.start(), random.Random(seed).choice
        self.names = {message.id: message.name for message in example.scenario.messages}
        self.carried, self.stored, self.past, self.deliveries, self.too_early = {}, {}, {}, [], []
        model = run.calls.model
        events = example.schedule if seed is None else iter(lambda: choose(run.enabled() or [None]), None)
        for event in events:
            past, taken = run.locals[event.process].past, run.apply(event)
            message = self.names[taken.message[:2]]
            step = f"{message}@{event.process}" if taken.deliveries else message
            if taken.deliveries:
                self.deliveries.append(step)
                self.too_early += [step] * ("CausalOrder" in taken.wrong)
            else:
                self.past[message] = {self.names[sent.id] for sent in past.sent}
                self.past[message] |= {f"{self.names[m]}@{at}" for m, at in past.delivered}
            if example.model in ("ks", "jang"):
                self.stored[step] = self.named(model.state_facts(run.locals[event.process].state))
                for transit in taken.transmitted:
                    self.carried[message, transit.packet.to] = self.named(model.packet_facts(transit.packet))

    def named(self, facts):
        return {(self.names[message], at) for message, at in facts}


def test_in_ks_figure_1_m3_violates_causal_order_and_m4_does_not():
    for seed in (None, *range(5)):
        assert Observed("ks-figure-1", seed).too_early == ["M3@3"]
    trace = EXAMPLES["ks-figure-1"].record()
    assert (trace.violation.property, trace.names.message(trace.violation.message)) == ("CausalOrder", "M3")
    assert trace.violated_after == 5 < len(trace.steps)


def test_under_ks_the_m3_of_figure_1_waits():
    seen = Observed("ks-figure-1-ordered")
    assert seen.deliveries == ["M2@2", "M1@3", "M3@3", "M4@3"] and seen.carried["M3", 3] == {("M1", 3)}
    assert EXAMPLES["ks-figure-1-ordered"].record().steps[3].waiting


def test_the_events_of_ks_figure_2_have_the_causal_relations_of_section_3_4():
    past = Observed("ks-figure-2").past
    assert all("M" in past[name] for name in past if name != "M")
    assert {name for name in past if "M@5" in past[name]} == {"e3", "e4", "e6"}
    assert {name for name in past if {"c1", "c2"} & past[name]} == {"e4", "e5", "e6", "e7", "e8"}


@pytest.mark.parametrize("seed", [None, *range(5)])
def test_in_ks_figure_2_only_e1_e2_and_the_first_later_messages_to_d_carry_the_fact(seed):
    carried = Observed("ks-figure-2", seed).carried
    assert len(carried) == 13
    assert {name for (name, _), facts in carried.items() if ("M", 5) in facts} == {"e1", "e2", "c1", "c2"}


def test_the_copies_and_the_log_of_ks_section_4_4():
    seen = Observed("ks-section-4-4")

    def dests(facts, message):
        return {at for name, at in facts if name == message}

    assert dests(seen.stored["Ma@1"], "Ma") == {2, 3, 4, 6, 8}
    copies = {to: dests(facts, "Ma") for (name, to), facts in seen.carried.items() if name == "Mb"}
    assert copies == {3: {2, 3, 6}, 4: {2, 4, 6}, 8: {2, 6, 8}, 7: {2, 6}, 11: {2, 6}}
    assert (dests(seen.stored["Mb"], "Ma"), dests(seen.stored["Mb"], "Mb")) == ({2, 6}, {3, 4, 7, 8, 11})


def test_the_receipt_of_ks_section_4_4_has_the_entries_of_the_paper():
    example = EXAMPLES["ks-section-4-4-receipt"]
    run, numbers = example.start(), (7, 9, 10, 12, 14, 20, 21)

    def entries_of_i(log):
        return {numbers[number - 1]: dests for (sender, number), dests in log if sender == 1}

    (copy,) = [run.apply(event) for event in example.schedule[:-1]][-1].transmitted
    carried, log = entries_of_i(copy.packet.control), entries_of_i(run.locals[4].state.LOG)
    assert (sorted(carried), sorted(log)) == ([7, 9, 12, 20], [9, 10, 14, 20, 21])
    assert (carried[9], log[9], carried[20], log[20]) == ({7, 11}, {2, 7, 13}, {15, 16}, {3})
    run.apply(example.schedule[-1])
    assert entries_of_i(run.locals[4].state.LOG) == {9: {7}, 21: set()}


def test_in_gk_figure_2_m3_depends_on_nothing_and_would_otherwise_wait():
    example = EXAMPLES["gk-figure-2-semantic"]
    assert not example.depends and example.intro.startswith("No send depends")
    assert replace(example, depends={"M3": 1}, steps=example.steps[:4]).record().steps[3].waiting


def test_an_entry_is_called_by_the_name_of_its_message():
    assert not any(re.search(r"\(\d+,\d+\)", example.intro) for example in EXAMPLES.values())


@pytest.mark.parametrize(
    ("kind", "waits_for"),
    [
        (1, {"m2": {"m1"}}),
        (2, {"m2": set()}),
        (3, {"m2": set()}),
        (4, {"m4": {"m1"}, "m2": {"m4"}}),
        (5, {"m5": {"m1"}, "m2": {"m5"}}),
    ],
)
def test_in_jang_figure_1_m2_carries_m1_only_in_type_1(kind, waits_for):
    for seed in (None, *range(5)):
        seen = Observed(f"jang-type-{kind}", seed)
        assert "m1" in seen.past["m2"] and not seen.too_early
        assert any(name == "m1" for name, _ in seen.carried["m2", 2]) == (kind == 1)
        assert {m: {name for name, at in seen.carried[m, 2] if at == 2} for m in waits_for} == waits_for


@pytest.mark.parametrize(("kind", "step"), [(2, "m1@3"), (3, "m4@3"), (4, "m4"), (5, "m6@3")])
def test_in_jang_figure_1_p_k_deletes_m1_in_the_stated_step(kind, step):
    stored = Observed(f"jang-type-{kind}").stored
    assert kind == 2 or ("m1", 2) in stored["m3@3"]
    assert not any(name == "m1" for name, _ in stored[step])


@pytest.mark.parametrize(
    ("name", "m3_waits"), [("gk-figure-1", True), ("gk-figure-2", True), ("gk-figure-2-semantic", False)]
)
def test_in_the_gk_figures_m3_waits_for_m1_unless_the_algorithm_knows_that_it_does_not_depend_on_it(name, m3_waits):
    seen, trace = Observed(name), EXAMPLES[name].record()
    assert "M1" in seen.past["M3"] and not seen.too_early and trace.violation is None
    assert seen.deliveries[1:] == (["M1@3", "M3@3"] if m3_waits else ["M3@3", "M1@3"])
    assert [trace.names.message(one.message) for one in trace.steps[3].waiting] == ["M3"] * m3_waits


def test_in_gk_figure_2_m3_has_m1_in_the_other_matrix_than_in_figure_1():
    def counts_of_m1(name):
        run = EXAMPLES[name].start()
        (m3,) = [run.apply(event) for event in EXAMPLES[name].schedule][3].transmitted
        return m3.packet.control.SP[0][2], m3.packet.control.SC[0][2]

    assert (counts_of_m1("gk-figure-1"), counts_of_m1("gk-figure-2-semantic")) == ((1, 0), (0, 1))


@pytest.mark.slow
@pytest.mark.parametrize("name", [name for name in EXAMPLES if EXAMPLES[name].model in ("ks", "jang")])
def test_every_run_of_a_scenario_is_ordered_and_carries_exactly_the_required_facts(name):
    example = EXAMPLES[name]
    result = precede.check(example.model, scenario=FOLDER / f"{example.scenario.name}.txt")
    assert result.holds and result.properties["Minimality"].verdict == "holds"


@pytest.fixture(scope="module")
def pages(tmp_path_factory):
    folder = tmp_path_factory.mktemp("examples")
    assert run_command(["trace", "examples", "-o", str(folder)]) == 0
    return folder


@pytest.mark.external
@pytest.mark.parametrize("name", EXAMPLES)
def test_a_page_plays_its_run_and_links_each_statement_to_its_step(browser, pages, name, monkeypatch):
    example = EXAMPLES[name]
    assert f'href="{name}.html"' in (pages / "index.html").read_text("utf-8")
    with phone_screen(browser):
        browser.get((pages / f"{name}.html").as_uri())
        assert text(browser, "h1") == example.title and example.chosen[0] in text(browser, ".lesson-card")
        for step, _ in example.stated:
            click_button(browser, f"step {step}")
            assert current_step(browser) == step
        assert not overflows(browser, "html") and console_messages(browser) == []
    script = find(browser, ".lesson-card a")[0].get_dom_attribute("href")
    assert (pages / script).read_text("utf-8") == example.scenario.text
    monkeypatch.chdir(pages)
    assert run_command(text(browser, ".lesson-card code").split()[1:]) == (12 if name == "ks-figure-1" else 0)


@pytest.mark.external
def test_the_pages_say_what_becomes_of_an_entry(browser, pages):
    for name, step, selector, said in [
        ("ks-section-4-4", 3, ".removals", "Ma → 2, 3, 4, 6, 8 in LOG loses 3, 4 and 8 by SND(3)"),
        ("ks-figure-2", 8, ".removals", "because it names no destination, and the newer c1 implies it."),
        ("ks-section-4-4", 3, ".carried", "nothing of 1, 2, 3, 4, 5, 6, 7, 8, 10, 11"),
        ("ks-section-4-4-receipt", 13, ".removals", "The newer M21 implies the empty entry."),
        ("jang-type-2", 2, ".removals", "The new entry m1 → 3 loses 3 by R4"),
        ("gk-figure-2-semantic", 4, ".carried", "SC"),
    ]:
        browser.get(f"{(pages / name).as_uri()}.html#step={step}")
        assert said in text(browser, selector) and "MCV" not in text(browser, selector)
