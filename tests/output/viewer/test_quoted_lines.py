"""The links of a reason come from its data: each leads to the execution that is quoted, whatever the texts say."""

import json

from precede import check
from precede.checker.core.trace.file import trace_to_json
from precede.checker.core.trace.parser import parse_trace
from precede.checker.output.viewer import build_document

TWICE = """from precede.models import Model, Packet, Step


class Twice(Model):
    def start(self, me, n):
        return {"note": "", "spare": {"note": ""}}

    def label(self, owner):
        owner["note"] = "see step 1, twice.py:9: `x` "

    def send(self, state, message):
        self.label(state)
        self.label(state["spare"])
        yield Step(state, [Packet(message.sender, d, message, state["note"]) for d in message.dests])

    def receive(self, state, packet):
        if packet.control:
            yield Step(state, delivered=[packet.message])
"""


def build_page(tmp_path, edit=lambda document: document):
    (tmp_path / "twice.py").write_text(TWICE)
    trace = check(tmp_path / "twice.py", processes=2, sends=2).trace
    page = build_document(parse_trace(edit(json.loads(json.dumps(trace_to_json(trace))))), ahead=0)
    return page["pane"], [
        piece for row in page["diagnosis"]["whole"] or page["diagnosis"]["why"] for piece in row["pieces"]
    ]


def test_a_helper_that_runs_twice_with_equal_values_is_linked_to_the_call_that_wrote(tmp_path):
    pane, pieces = build_page(tmp_path)
    (mark,) = (pane["marks"][piece.target] for piece in pieces if piece[:2] == ("line", "twice.py:9"))
    lines = [pane["moments"][index].line for index in pane["sections"][mark["section"]]["moments"]]
    assert lines.count(9) >= 2 and lines.index(12) < mark["moment"] < lines.index(13)


def test_a_value_that_reads_like_a_step_or_a_line_is_no_link(tmp_path):
    _, pieces = build_page(tmp_path)
    assert any(piece.kind == "text" and "see step 1, twice.py:9: `x` " in piece.text for piece in pieces)
    assert [piece.target for piece in pieces if piece.kind == "step"] == [3, 2]


def test_a_moment_that_the_listing_lacks_leaves_the_line_with_its_note(tmp_path):
    def edit(document):
        document["reasons"][0]["conditions"][0]["execution"]["moment"] = 999
        return document

    pane, _ = build_page(tmp_path, edit)
    assert pane["marks"][0]["moment"] is None and pane["marks"][0]["note"].startswith("packet.control is ")
