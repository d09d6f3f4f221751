"""A counterexample of TLC points only at what matters. The expected values are read off tests/cases/tla/pointed."""

import pytest

import precede
from precede.checker.tlc.traces.findings import list_set_in
from precede.checker.tlc.traces.messages import find_messages
from precede.checker.tlc.traces.trace_text import counterexample_lines, trace_lines
from tests.common.support.tla_cases import CASES
from tests.common.support.tla_runs import needs_java
from tests.common.support.tla_traces import describe_steps, make_trace


def find_run(module, **options):
    return precede.tlc(CASES / "pointed" / f"{module}.tla", workers=1, **options).trace


def list_marks(trace):
    return [list_set_in(trace.why, step) for step in range(1, len(trace.states))]


def list_names(trace):
    return [action.name for action in trace.actions]


@needs_java
@pytest.mark.external
class TestWithTlc:
    def test_membership_in_a_filtered_set_leads_to_the_entry_that_decides_it(self):
        trace = find_run("Guests", invariant="BillPresent", messages="none")
        assert list_marks(trace) == [['place["ada"]'], [], ["billed"]]

    def test_a_step_that_changes_only_unread_parts_is_not_marked(self):
        trace = find_run("Desk", invariant="Quiet", messages="none")
        assert list_marks(trace) == [["seen", "banned", "Head(queue)", "DOMAIN table", 'table["a"].n'], [], ["clock"]]
        assert [(one.text, one.step) for one in trace.why if "contain" in one.outcome and one.step is not None] == [
            ('`seen` contains "a"', 1),
            ('`seen` does not contain "b"', 1),
            ('`banned` does not contain "b"', 0),
            ('`banned` contains "a"', 1),
        ]

    def test_an_action_that_only_adds_unchanged_is_looked_into(self):
        trace = find_run("Kiosk", invariant="Unfed")
        assert list_names(trace) == ["Ask", "HandleOrder", "Cook", "ReceiveSoup"]
        assert describe_steps(trace)[1] == "kiosk receives order"

    @pytest.mark.parametrize(("behaviour", "third"), [("Whole", "Cook"), ("Single", "Stove")])
    def test_an_embedded_module_is_looked_into(self, behaviour, third, tmp_path):
        (tmp_path / "M.cfg").write_text(f"SPECIFICATION {behaviour} INVARIANT Unfed")
        trace = find_run("Market", config=tmp_path / "M.cfg")
        assert list_names(trace) == ["Ask", "HandleOrder", third, "ReceiveSoup"]

    @pytest.mark.parametrize(
        ("module", "invariant", "processes"),
        [("Quiz", "Going", ["Host", "p1", "p2"]), ("Bell", "Asleep", ["1", "2", "3"])],
    )
    def test_a_single_pluscal_process_has_its_own_line(self, module, invariant, processes):
        assert find_messages(find_run(module, invariant=invariant)).processes == processes

    def test_steps_without_messages_have_their_arguments(self):
        assert list_names(find_run("Tools")) == ['TakeFirst("ida")', 'TakeFirst("joe")']

    @pytest.mark.parametrize("alias", ["[level |-> level]", "[level |-> 0, fills |-> fills']"])
    def test_an_alias_does_not_change_the_explanation(self, alias, tmp_path):
        """An old TLC has no ALIAS, and shows the variables. TLA2TOOLS_JAR runs this with a current one."""
        source = (CASES / "pointed" / "Tank.tla").read_text()
        (tmp_path / "Tank.tla").write_text(source.replace("[level |-> level]", alias))
        result = precede.tlc(tmp_path / "Tank.tla", config=CASES / "pointed" / "Tank.cfg", workers=1)
        assert (result.trace.why[-1].text, result.trace.why[-1].step) == ('`level["t1"]` is 4', 2)
        assert list_names(result.trace) == ['Fill("t1")'] * 2
        has_alias = not any("ALIAS needs" in warning for warning in result.warnings)
        last = result.trace.states[-1]
        assert set(last) == ({"level"} if has_alias and "fills" not in alias else {"level", "fills"})
        assert (last["level"] == 0) is (has_alias and "fills" in alias)

    def test_an_item_is_no_process(self):
        assert find_messages(find_run("Prices", invariant="Current")) is None


@pytest.mark.parametrize(("field", "is_drawn"), [("key", False), ("order", False), ("worker", True), ("voter", True)])
def test_the_field_that_holds_the_key_of_a_table_says_whether_it_is_a_process(field, is_drawn):
    trace = make_trace(
        "state = (x1 :> 0 @@ x2 :> 0); msgs = {}",
        f"state = (x1 :> 1 @@ x2 :> 0); msgs = {{[{field} |-> x1]}}",
        "msgs = {}",
        actions="Change Handle",
    )
    assert (find_messages(trace) is not None) is is_drawn


@pytest.mark.parametrize(("variable", "is_expected"), [("files", False), ("msgs", True)])
def test_advice_on_a_missing_diagram_comes_last_and_only_where_there_may_be_messages(variable, is_expected):
    trace = make_trace(f"{variable} = {{}}", f"{variable} = {{1}}", actions="Add")
    report, shown = ("\n".join(map(str, lines(trace))) for lines in (counterexample_lines, trace_lines))
    assert ("no diagram" in report) is is_expected
    assert "no diagram" not in report.partition("the last state")[0]
    assert "no diagram" in shown.partition("the last state")[2]


def test_the_initial_state_is_listed_beside_a_diagram():
    trace = make_trace("net = {}; x = 7", 'net = {[from |-> "a", to |-> "b"]}', "net = {}", actions="Send Receive")
    assert find_messages(trace) is not None
    for lines in (counterexample_lines, trace_lines):
        assert "x = 7" in "\n".join(map(str, lines(trace))).partition("the last state")[0]
