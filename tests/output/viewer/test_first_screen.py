"""Tests of what the page of a counterexample shows when it opens, also in a notebook."""

from html import unescape
from pathlib import Path

import pytest

from precede import check, read_trace
from precede.checker.cli import run
from precede.checker.output.viewer import build_document
from precede.checker.output.viewer.tla_document import build_tla_document
from precede.checker.render.renderer import draw_diagram
from precede.checker.tlc.common.values import parse_state
from precede.checker.tlc.traces.tla_trace import Action, Failure, build_trace
from tests.common.fixtures.example_nodes import node, on_receive
from tests.common.support.browser import find, overflows, phone_screen, text, texts

MODEL = Path(__file__).parents[2] / "cases" / "check" / "no_rescan.py"


@pytest.fixture(scope="module")
def stuck():
    return check(f"{MODEL}:M", sends=2)


def test_a_users_result_in_a_notebook_has_its_bound_and_the_viewer(stuck):
    page = stuck._repr_html_()
    assert "in runs of 3 processes with at most 2 broadcasts" in page and "Why 2.1 waits at 1" in unescape(page)
    assert "holds for all runs of 2 processes with at most 1 broadcast" in (
        check(f"{MODEL}:M", sends=1, processes=2)._repr_html_()
    )


def test_the_page_says_why_without_the_model_and_fits_a_phone(opened, stuck):
    browser = opened(stuck.trace)
    assert "skipped < len(s.holdback) is false" in text(browser, ".why")
    assert texts(browser, ".states-card .vector th")[:3] == ["0", "1", "2"]
    with phone_screen(browser):
        opened(stuck.trace)
        assert text(browser, ".outcome").startswith("violated: Delivery") and not overflows(browser, ".scroll")


FORGETFUL = """
from precede.models import Model, Packet, Step

class Forgetful(Model):
    direct = False
    load = "broadcast"
    def start(self, me, processes):
        return {"busy": False}
    def send(self, state, message):
        packets = [] if state["busy"] else [Packet(message.sender, d, message, 0) for d in message.dests]
        return Step({"busy": True}, packets)
    def receive(self, state, packet):
        return Step(state, delivered=[packet.message])
"""


@pytest.mark.slow
def test_a_message_that_its_sender_drops_does_not_wait_and_the_last_step_is_not_blamed(opened, tmp_path):
    (tmp_path / "forgetful.py").write_text(FORGETFUL)
    trace = check(str(tmp_path / "forgetful.py"), processes=2, sends=2).trace
    assert trace.steps[-1].delivered  # the ring is on a correct delivery
    page = text(opened(trace), "main")
    assert "has not left its sender, process" in page and "waits" not in page
    assert "where the violation shows" in page and "where it goes wrong" not in page


def test_a_step_that_receives_and_replies_draws_the_receipt_first(opened):
    request = '[mtype |-> "AppendEntriesRequest", msource |-> "s1", mdest |-> "s2"]'
    response = '[mtype |-> "AppendEntriesResponse", msource |-> "s2", mdest |-> "s1"]'
    states = [parse_state(f"messages = {{{inside}}}") for inside in ("", request, response)]
    trace = build_trace("Raft", "TLC", states, [Action("Append"), Action("Receive")], Failure("invariant", "Inv"))
    browser = opened(build_tla_document(trace))
    receipt, reply = find(browser, ".canvas .event rect.mark")[0], find(browser, ".canvas .event circle.mark")[-1]
    assert receipt.rect["x"] < reply.rect["x"] and abs(receipt.rect["y"] - reply.rect["y"]) < 2
    assert set(texts(browser, ".canvas .event .name")) == {"AppendEnt…Request", "AppendEn…Response"}


def test_the_step_in_which_a_program_fails_is_marked_and_is_no_wait(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    command = node(on_receive("assert False, 'broken'"))
    assert run(["check", "--program", command, "--processes", "2", "--sends", "1", "--trace", "failed.json"]) == 75
    trace = read_trace("failed.json")
    document = build_document(trace, ahead=0)
    assert document["violation"]["failure"]["text"] == "here the program fails"
    assert document["values"][document["steps"][-1]["pending"]] == [[], []]
    assert "here the program fails" in draw_diagram(trace) and 'class="held"' not in draw_diagram(trace)
