"""`precede tlc FILE.tla` says "holds" only after TLC evaluated something, and "violated" only for a real violation.

The sweeps use the selected TLC, so TLA2TOOLS_JAR runs them with a current one.
"""

import subprocess
from pathlib import Path

import pytest

import precede
from precede.checker.cli import run
from precede.checker.support.java import find_java, select_jar
from precede.checker.tlc.common.plain_output import parse_saved_output
from precede.checker.tlc.specs import spec_tools
from tests.common.support.tla_runs import needs_java

CASES = Path(__file__).parents[1] / "cases" / "tla"
sweep = pytest.mark.external


@pytest.mark.external("Two.tla --property Small-3-the initial state; if you mean every state, it is violated")
@needs_java
@pytest.mark.parametrize(
    ("arguments", "code", "words"),
    [
        ("Two.tla --property Small", 3, "the initial state; if you mean every state, it is violated"),
        pytest.param("Swap.tla --invariant NotNegative", 12, "in a new translation of the algorithm", marks=sweep),
        pytest.param("Moved.tla", 0, "holds: no deadlock and assertions", marks=sweep),
        pytest.param("Sym.tla", 0, "holds: Each", marks=sweep),
        pytest.param("Kettle.tla --simulate 20", 3, "incomplete", marks=sweep),
        pytest.param("Two.tla", 13, "violated: temporal property Bad", marks=sweep),
    ],
)
def test_specifications_on_which_tlc_alone_misleads(arguments, code, words, capsys, monkeypatch):
    monkeypatch.chdir(CASES)
    assert run(["tlc", *arguments.split()]) == code
    assert words in " ".join(capsys.readouterr().out.split())


@needs_java
@sweep
def test_a_false_postcondition_does_not_hide_the_invariant():
    if not select_jar().knows_keyword("POSTCONDITION"):
        pytest.skip("this TLC has no POSTCONDITION")
    result = precede.tlc(CASES / "Two.tla", config="TwoPostInv.cfg")
    assert (result.failure.title, result.trace.states[-1]) == ("invariant Small", {"x": 2})


def format_messages(*messages: tuple[int, int, str]) -> str:
    return "".join(f"@!@!@STARTMSG {n}:{level} @!@!@\n{text}\n@!@!@ENDMSG {n} @!@!@\n" for n, level, text in messages)


def list_states(*values: int) -> list[tuple[int, int, str]]:
    return [(2217, 4, f"{number}: <Next>\nx = {value}") for number, value in enumerate(values, 1)]


SMALL = (2110, 1, "Invariant Small is violated.")
POSTCONDITION = (2404, 1, "Postcondition Post at line 15, col 9 to line 15, col 31 of module Two is false.")


@pytest.mark.parametrize(
    "later", [[POSTCONDITION], [(2114, 1, "Deadlock reached."), *list_states(0, 7)], [SMALL, *list_states(0, 7)]]
)
def test_the_first_violation_is_kept_with_its_own_states(later):
    output = parse_saved_output(format_messages(SMALL, *list_states(0, 1, 2), *later))
    assert (output.kind, output.violated, [state["x"] for state in output.trace]) == ("invariant", "Small", [0, 1, 2])


def test_a_false_postcondition_does_not_hide_an_evaluation_error():
    output = parse_saved_output(format_messages((1000, 1, "Attempted to divide by 0."), *list_states(0), POSTCONDITION))
    assert (output.kind, output.errors, output.trace) == (None, ["Attempted to divide by 0."], [{"x": 0}])


CYCLE = r"""
VARIABLE x
Next == x' = (x + 1) % 3
Spec == x = 0 /\ [][Next]_x /\ WF_x(Next)
Small == x < 2
Often == []<>(x = 1)
Avoids(n) == x # n /\ Often
"""
"""x is 0, 1, 2, 0, and so on: 3 states and 3 steps."""


def check_module(folder: Path, body: str, config: str, **options):
    (folder / "Cycle.tla").write_text(f"---- MODULE Cycle ----\nEXTENDS Integers, TLC\n{CYCLE}\n====\n")
    (folder / "M.tla").write_text(f"---- MODULE M ----\nEXTENDS Cycle\n{body}\n====\n")
    (folder / "M.cfg").write_text(config)
    return precede.tlc(folder / "M.tla", **options)


CHECK_P = "SPECIFICATION Spec PROPERTY P "
BROKEN_LATER = "the initial state; if you mean every state, it is violated"
VACUOUS = {
    "behind a definition": ("Q == Small\nP == Q", CHECK_P, BROKEN_LATER),
    "conjoined": (r"P == Small /\ Often", CHECK_P, "Small in P is a state predicate"),
    "in a list": ("P == /\\ Often\n     /\\ \\/ x = 0\n        \\/ x = 1\n     /\\ [](x < 3)", CHECK_P, BROKEN_LATER),
    "under a quantifier": (r"P == \A n \in {1, 2} : LET m == n IN x # m /\ <>(x = m)", CHECK_P, BROKEN_LATER),
    "with a parameter": ("P == Avoids(2)", CHECK_P, BROKEN_LATER),
    "in an instance": ("C == INSTANCE Cycle\nP == C!Small /\\ C!Often", CHECK_P, BROKEN_LATER),
    "beside a specification": (r"P == Small /\ Spec", CHECK_P, BROKEN_LATER),
    "by an override": ("P == Often", CHECK_P + "CONSTANT Often <- Small", "P is a state predicate"),
    "false premise": (r"P == \A n \in {1, 2} : x = n => <>(x = 7)", CHECK_P, "makes the rest irrelevant"),
    "true alternative": (r"P == x = 0 \/ <>(x = 7)", CHECK_P, "makes the rest irrelevant"),
    "negated condition": (r"P == ~(x = 1 /\ Often)", CHECK_P, "makes the rest irrelevant"),
    "quantified condition": (r"P == \E n \in {1} : x = n => <>(x = 7)", CHECK_P, "makes the rest irrelevant"),
    "named condition": ("If(n) == x = n => <>(x = 7)\nP == If(1) \\/ <>(x = 9)", CHECK_P, "makes the rest irrelevant"),
    "constant property": ("P == 1 < 2", CHECK_P, "P depends on no variable"),
    "constant invariant": ("I == TRUE", "SPECIFICATION Spec INVARIANT I", "I depends on no variable"),
    "no formula": ("", "SPECIFICATION Spec CHECK_DEADLOCK FALSE", "there is no invariant, property or assertion"),
    "no initial state": ("I == x \\in {}", "INIT I NEXT Next INVARIANT Small", "there is no initial state"),
    "initial states excluded": ("C == x > 0", "SPECIFICATION Spec CONSTRAINT C", "C excludes every initial state"),
    "states excluded": ("C == x = 0", "SPECIFICATION Spec INVARIANT Small CONSTRAINT C", "C excludes every step"),
    "steps excluded": ("C == x' < x", "SPECIFICATION Spec INVARIANT Small ACTION_CONSTRAINT C", "excludes every step"),
    "cycles excluded": ("P == <>(x = 7)", CHECK_P + "CONSTRAINT Small", "the constraint Small cuts off behaviours"),
    "initial state cut off": (
        "S == x \\in 0..3 /\\ [][Next]_x /\\ WF_x(Next)\nC == x < 3\nP == Often",
        "SPECIFICATION S PROPERTY P CONSTRAINT C", "the constraint C cuts off behaviours",
    ),
    "impossible fairness": (
        "S == Spec /\\ WF_x(x' = 5)\nP == <>(x = 7)", "SPECIFICATION S PROPERTY P", "no behaviour satisfies"
    ),
    "no step": (
        "I == x = 0\nN == x > 0 /\\ Next\nP == [][x' = 7]_x", "INIT I NEXT N PROPERTY P CHECK_DEADLOCK FALSE",
        "none changes the state",
    ),
}  # fmt: skip


@needs_java
@sweep
@pytest.mark.parametrize("case", VACUOUS)
@pytest.mark.every_change(
    "no step", "no initial state", "steps excluded", "constant invariant", "conjoined", "false premise",
    "impossible fairness",
)  # fmt: skip
def test_no_error_without_an_evaluation_is_incomplete(case, tmp_path):
    body, config, reason = VACUOUS[case]
    result = check_module(tmp_path, body, config)
    assert (result.verdict, result.exit_code) == ("incomplete", 3), result
    opening = " was not checked: " if result.evaluated.get("no deadlock") else "nothing was checked: "
    assert opening in result.stopped and reason in result.stopped
    assert not any(count for name, count in result.as_json()["evaluated"].items() if name != "no deadlock")


@needs_java
@sweep
@pytest.mark.every_change
def test_a_module_without_behaviours_and_assumptions_does_not_hold(tmp_path):
    (tmp_path / "M.tla").write_text("---- MODULE M ----\nWrong == FALSE\n====\n")
    assert "nothing was checked: the configuration names no behaviour" in precede.tlc(tmp_path / "M.tla").stopped


MEANINGFUL = {
    "refinement": ("C == INSTANCE Cycle\nP == C!Spec", CHECK_P, "P (with x = 0 as initial predicate)"),
    "true in all states": ("P == x < 3", CHECK_P, "also checked as an invariant"),
    "conjunct true in all states": (r"P == x < 3 /\ Often", CHECK_P, "x < 3 also checked as an invariant"),
    "true premise": ("P == x = 0 => <>(x = 2)", CHECK_P, "with its condition evaluated in the initial state"),
    "true negated condition": (r"P == ~(x = 0 /\ <>(x = 7))", CHECK_P, "with its condition evaluated"),
    "part switched off": (r"P == Often /\ (1 > 2 => <>(x = 7))", CHECK_P, "holds: P and no deadlock"),
    "temporal conjuncts": (r"P == Often /\ [](x < 3)", CHECK_P, "holds: P and no deadlock"),
    "all states initial": (
        "I == x \\in 0..2\nC == x < 3\nP == []C", "INIT I NEXT Next PROPERTY P CONSTRAINT C", "within the constraint C"
    ),
}  # fmt: skip


@needs_java
@sweep
@pytest.mark.parametrize("case", MEANINGFUL)
def test_a_property_that_was_evaluated_holds(case, tmp_path):
    body, config, words = MEANINGFUL[case]
    result = check_module(tmp_path, body, config)
    assert result.holds and words in " ".join(str(result).split()), result
    assert result.as_json()["evaluated"] == {"P": 3, "no deadlock": 3}


TURNS = r"""
CONSTANT Nodes
VARIABLE turn
Pass == x' = -1 - x /\ turn' \in {[n \in Nodes |-> [on |-> n = m]] : m \in Nodes}
Turns == x = 0 /\ turn = [n \in Nodes |-> [on |-> FALSE]] /\ [][Pass]_<<x, turn>> /\ WF_<<x, turn>>(Pass)
Some == []<>(\E n \in Nodes : turn[n].on)
Never == <>(x = 7)
Perms == Permutations(Nodes)
"""


@needs_java
@sweep
@pytest.mark.parametrize(("more", "options"), [("", {}), ("SYMMETRY Perms", {}), ("", {"simulate": 5, "depth": 20})])
def test_a_real_violation_of_liveness_survives_the_recheck_and_is_named(more, options, tmp_path):
    config = f"CONSTANT Nodes = {{a, p2}} SPECIFICATION Turns PROPERTIES Some Never {more}"
    result = check_module(tmp_path, TURNS, config, **options)
    assert (result.exit_code, result.failure and result.failure.name) == (13, "Never"), result
    assert result.trace.loop is not None and not result.trace.stutters


@needs_java
@sweep
def test_a_violated_conjunct_is_named_after_its_property(tmp_path):
    result = check_module(tmp_path, r"P == Often /\ [][x' > x]_x", "SPECIFICATION Spec PROPERTIES Often P")
    assert (result.exit_code, result.failure.name, len(result.trace.actions)) == (12, "P", 3)


@needs_java
@sweep
def test_an_invariant_about_the_constants_was_evaluated(tmp_path):
    result = check_module(tmp_path, "CONSTANT N\nI == N > 0", "SPECIFICATION Spec CONSTANT N = 2 INVARIANT I")
    assert result.holds and result.evaluated == {"I": 1, "no deadlock": 3}, result


@needs_java
@sweep
def test_a_simulated_violation_is_confirmed_although_a_variable_changes_its_type(tmp_path):
    body = r"""N == x' = IF DOMAIN x = {"a"} THEN [b |-> 1] ELSE [a |-> "none"]
S == x = [a |-> 0] /\ [][N]_x /\ WF_x(N)
P == <>[](DOMAIN x = {"b"})"""
    assert check_module(tmp_path, body, "SPECIFICATION S PROPERTY P", simulate=5, depth=20).exit_code == 13


@needs_java
@sweep
@pytest.mark.parametrize(
    ("step", "goal", "code", "note"),
    [
        ("(x + 1) % 4", 3, 0, "second search without VIEW"),
        ("(x + 1) % 4", 7, 13, "second search without VIEW"),
        ("x + 1", -1, 3, "a search without the VIEW did not finish"),
    ],
)
def test_a_cycle_among_the_states_of_a_view_is_checked_again(step, goal, code, note, tmp_path, monkeypatch):
    if "did not finish" in note:
        monkeypatch.setattr(spec_tools, "MIN_RECHECK_SECONDS", 3)
        monkeypatch.setattr(spec_tools, "RECHECK_FACTOR", 0)
    body = f"N == x' = {step}\nS == x = 0 /\\ [][N]_x /\\ WF_x(N)\nParity == x % 2\nP == <>(x = {goal})"
    result = check_module(tmp_path, body, "SPECIFICATION S PROPERTY P VIEW Parity")
    assert result.exit_code == code and note in " ".join(str(result).split()), result


ALGORITHM = r"""(* --algorithm count {
variables y = 0;
fair process (worker \in {1, 2}) {
  one: y := 5 - (2 - 1);
  two: await \/ y = 4 /\ self = 1
             \/ y = 4;
       assert y > 0;
} } *)
"""
EDITS = {
    "layout and comments": ("one: y := 5 - (2 - 1);", "\\* first\n\n  one: y := (5-(2 - 1));", "holds", False),
    "parentheses": ("5 - (2 - 1)", "(5 - 2) - 1", "violated", True),
    "initial value": ("y = 0", "y = 1", "holds", True),
    "fairness removed": ("fair process", "process", "incomplete", False),
    "fairness strengthened": ("one:", "one:+", "holds", True),
    "label renamed": ("two:", "last:", "holds", True),
    "syntax error": ("y := 5", "y = 5", "incomplete", False),
}
"""The old and the new text, the verdict, and whether it is that of a new translation."""


@pytest.fixture(scope="module")
def translated(tmp_path_factory):
    """The text of a module with ALGORITHM, as the PlusCal translator leaves it."""
    file = tmp_path_factory.mktemp("pluscal") / "A.tla"
    file.write_text(f"---- MODULE A ----\nEXTENDS Integers, TLC\n{ALGORITHM}====\n")
    command = [find_java(), "-cp", select_jar().path, "pcal.trans", "-nocfg", file.name]
    subprocess.run(command, cwd=file.parent, check=True, capture_output=True)
    return file.read_text()


@needs_java
@sweep
@pytest.mark.parametrize("case", EDITS)
def test_an_algorithm_that_was_edited_after_its_translation_is_translated_anew(case, translated, tmp_path):
    old, new, verdict, is_renewed = EDITS[case]
    (tmp_path / "A.tla").write_text(translated.replace(old, new, 1))
    result = precede.tlc(tmp_path / "A.tla", property="Termination")
    assert (result.verdict, "in a new translation" in " ".join(result.caveats)) == (verdict, is_renewed), result


@needs_java
@sweep
def test_other_fairness_does_not_affect_an_invariant(translated, tmp_path):
    (tmp_path / "A.tla").write_text(translated.replace("fair process", "process"))
    result = precede.tlc(tmp_path / "A.tla", invariant="y < 5")
    assert result.holds and "in the fairness of Spec" in " ".join(result.warnings)
