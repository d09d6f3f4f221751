"""Small specifications on which plain TLC misleads, by a defect or by a doubtful default, get the right verdict.

They use the selected TLC, so TLA2TOOLS_JAR runs them with a current one.
"""

import re
import shlex
import zipfile
from dataclasses import replace
from pathlib import Path

import pytest

import precede
from precede.checker.cli import run
from precede.checker.support.errors import ConfigurationError, SpecificationError
from precede.checker.support.java import LATEST_FIX, Jar, select_jar
from precede.checker.support.stop_reason import INTERRUPTED
from precede.checker.tlc.common.config_file import ConfigFile
from precede.checker.tlc.common.output import TlcOutput
from precede.checker.tlc.specs import spec_tools
from precede.checker.tlc.specs.checked_formulas import CheckedFormulas
from precede.checker.tlc.specs.known_defects import DEFECTS, NOT_FIXED, find_defects
from precede.checker.tlc.specs.pluscal_names import repair_return_labels, require_clear_names
from precede.checker.tlc.specs.spec_runner import run_specification
from precede.checker.tlc.specs.spec_setup import SpecRun
from precede.checker.tlc.specs.syntax_tree import parse_module
from precede.checker.tlc.specs.workspace import Module, Workspace
from tests.common.support.java import needs_java

CASES = Path(__file__).parents[1] / "cases" / "tla" / "misleading"
ROWS = {
    "Totals.tla --no-deadlock": (12, "violated: invariant Conserved"),
    "Stage.tla": (12, "violated: property Refines"),
    "Summed.tla --invariant Small": (12, "Small is false after step 2"),
    "Parcels.tla --invariant Once": (12, "violated: invariant Once"),
    "Member.tla --invariant NoNine": (12, "violated: invariant NoNine"),
    "Stamp.tla --invariant NotAhead": (12, "violated: invariant NotAhead"),
    "Links.tla --invariant Small": (12, "violated: invariant Small"),
    "Gate.tla --invariant Closed": (12, "violated: invariant Closed"),
    "Depth.tla": (0, "holds: Small and no deadlock, within the constraint Bound"),
    "Via.tla": (0, "holds: no deadlock"),
    "Relay.tla --invariant Small --no-deadlock": (12, "violated: invariant Small"),
    "Leads.tla --property AllEnd --no-deadlock": (0, "holds: AllEnd"),
    "Edit.tla --invariant NoNine": (12, "violated: invariant NoNine"),
    "Maps.tla --invariant Differ": (12, "violated: invariant Differ"),
    "Windows.tla --invariant Differ": (12, "violated: invariant Differ"),
    "Nobody.tla --property Recovers": (0, "holds: Recovers"),
    "Retry.tla": (3, "the constraint Bound cuts off behaviours"),
    "Boss.tla": (12, "in a second search without SYMMETRY Perms"),
    r"Boss.tla --possible '\E n \in holder : n # Boss'": (12, r"possible: \E n \in holder : n # Boss"),
    "Mended.tla --invariant Small": (0, "holds: Small and no deadlock; in a new translation"),
    "Mended.tla --possible 'n = 3'": (12, "never"),
    "Lamp.tla --property Returns": (0, "SPECIFICATION FairSpec was assumed"),
    "Lamp.tla": (0, "holds: no deadlock; no invariant was checked: --invariant can name TypeOK"),
    "Wake.tla --invariant OnlyFirst": (150, "the parameter k of the macro visit"),
    "Local.tla --invariant AtMostOne": (150, "n in the procedure raise is ambiguous"),
    "Twice.tla --invariant Covered": (3, "changes a variable that it also lists as UNCHANGED"),
    "Cursor.tla --invariant NoneLost --no-deadlock": (12, "`cursor' = 2` ran in step 2, `Skip`"),
    "Seats.tla --possible 'visits = 4'": (0, "within the constraint Bound, but the last state is outside it"),
    "Resume.tla": (12, "violated: invariant NeverPaid"),
    "Halve.tla": (12, "violated: invariant NoDebt"),
    "Escaped.tla": (12, "violated: invariant NoTab"),
    "Permit.tla": (12, "violated: invariant Shut"),
    "Lately.tla --invariant SomePairFits": (12, "violated: invariant SomePairFits"),
    "Lately.tla --config Arrive.cfg": (12, "violated: invariant StaysHome"),
    "Lately.tla --config Spread.cfg": (12, "violated: invariant StaysLow"),
}
"""The exit code and some words of the answer."""
IN_CI = ("Totals", "Stamp", "Links", "Gate", "Depth", "Retry", "Wake", "Local", "Twice", "Mended.tla --invariant")
IN_CI += ("Summed", "Parcels", "Member", "Resume", "Halve", "Escaped", "Permit")


@pytest.fixture(autouse=True)
def folder(monkeypatch):
    monkeypatch.chdir(CASES)


@pytest.fixture
def impatient(monkeypatch):
    """Give a second search up after three seconds."""
    monkeypatch.setattr(spec_tools, "MIN_RECHECK_SECONDS", 3)
    monkeypatch.setattr(spec_tools, "RECHECK_FACTOR", 0)


@needs_java
@pytest.mark.external
@pytest.mark.parametrize(
    "line", [line if line.startswith(IN_CI) else pytest.param(line, marks=pytest.mark.release_only) for line in ROWS]
)
def test_the_verdict_is_right(line, capsys):
    code = run(["tlc", *shlex.split(line)])
    printed = " ".join("".join(capsys.readouterr()).split())
    assert code == ROWS[line][0] and ROWS[line][1] in printed, printed


@needs_java
@pytest.mark.external
@pytest.mark.parametrize(
    ("file", "formula"),
    [
        ("Capped.tla", {"invariant": "Small"}),
        ("Kept.tla", {"invariant": "Small"}),
        pytest.param("Fair.tla", {"property": "Never"}, marks=pytest.mark.release_only),
    ],
)
def test_a_defect_without_a_rewriting_is_incomplete_and_a_current_tlc_refuses(file, formula):
    result = precede.tlc(file, **formula)
    if select_jar().is_old:
        assert result.exit_code == 3 and "precede tlc --install" in result.stopped
        assert "no violation was found" not in " ".join(str(result).split())
    else:
        assert result.verdict == "error"


@needs_java
@pytest.mark.external
@pytest.mark.release_only
def test_a_domain_that_an_old_tlc_gets_wrong_is_incomplete():
    assert precede.tlc("Lately.tla", invariant="HasNoKey").exit_code == (12 if select_jar().is_current else 3)


@needs_java
@pytest.mark.external
def test_an_interrupt_of_a_second_search_is_no_failure(monkeypatch):
    def stop_second(self, search, patience=None, **options):
        process = run_tlc(self, search, patience, **options)
        if not options.get("is_first"):
            process.stopped = self.stopped = INTERRUPTED
        return process

    run_tlc = spec_tools.Tools.run_tlc
    monkeypatch.setattr(spec_tools.Tools, "run_tlc", stop_second)
    spec = SpecRun(spec=Path("Variations.tla"), jar=select_jar(), invariants=["EnabledPrimedCall => TRUE"])
    assert run_specification(spec).stopped == INTERRUPTED


@needs_java
@pytest.mark.external
@pytest.mark.parametrize(
    "draw",
    [
        "RandomSubset(9, 1..999)",
        pytest.param("RandomElement(1..999999)", marks=pytest.mark.release_only),
        pytest.param("TLCEval(RandomSubset(9, 1..999))", marks=pytest.mark.release_only),
    ],
)
def test_a_random_constant_does_not_differ_from_itself(draw, tmp_path):
    file = tmp_path / "Drawn.tla"
    file.write_text(
        "---- MODULE Drawn ----\nEXTENDS Naturals, Randomization, TLC\nCONSTANT Key\nVARIABLE k\n"
        f"Draw == {draw}\nInit == k = Key\nNext == UNCHANGED k\nSame == k = Key\n====\n"
    )
    file.with_suffix(".cfg").write_text("INIT Init NEXT Next CONSTANT Key <- Draw INVARIANT Same")
    result = precede.tlc(file)
    is_drawn_once = "TLCEval" in draw and not select_jar().is_old
    reason = "draws at random" if is_drawn_once else "draws a random constant anew at each use"
    assert result.exit_code == 3 and reason in result.stopped


@needs_java
@pytest.mark.external
@pytest.mark.release_only
def test_a_loop_that_closes_only_in_the_view_is_no_violation(impatient):
    result = precede.tlc("Rounds.tla")
    assert result.exit_code == 3 and "with VIEW View, TLC reported a violation of liveness" in result.stopped


@needs_java
@pytest.mark.external
def test_two_specifications_are_a_question_only_if_the_answer_depends_on_it(tmp_path):
    file = tmp_path / "Lamp.tla"
    file.write_text((CASES / "Lamp.tla").read_text().replace("TypeOK ==", "Spec == Init /\\ [][Next]_x\nTypeOK =="))
    with pytest.raises(ConfigurationError, match="is Spec the specification, or FairSpec"):
        precede.tlc(file, property="Returns")
    assert precede.tlc(file, invariant="x < 3").holds
    file.with_suffix(".cfg").write_text("SPECIFICATION FairSpec")
    assert precede.tlc(file, property="Returns").holds


@needs_java
@pytest.mark.external
@pytest.mark.release_only
def test_an_invariant_that_only_the_edited_algorithm_defines_is_checked(tmp_path):
    text = (CASES / "Mended.tla").read_text().replace("n = 0;", "n = 0, top = 2;\ndefine Low == n <= top end define;")
    (tmp_path / "Mended.tla").write_text(text.replace("Small == n <= 2", "Small == Low"))
    assert precede.tlc(tmp_path / "Mended.tla", invariant="Low").holds


@needs_java
@pytest.mark.external
def test_each_variation_of_a_wrong_value_is_found_and_repaired(tmp_path):
    issues = {"Clash": 362, "Edit": 1145, "Printed": 726, "Enabled": 725, "Sets": 1407, "Windows": 1432}
    names = re.findall(rf"^((?:{'|'.join(issues)})\w+) ==", Path("Variations.tla").read_text(), re.MULTILINE)
    assert precede.tlc("Variations.tla", invariant=names).holds
    # Alone too, since the rewriting for one may have repaired another.
    run = SpecRun(spec=Path("Variations.tla"), jar=Jar(Path("of unknown age")))
    workspace = Workspace(run.spec, (), tmp_path)
    tree = parse_module(spec_tools.Tools(replace(run, jar=select_jar())), workspace, "Variations")
    for name in names:
        formulas = CheckedFormulas(tree, ConfigFile(f"INIT Init NEXT Next INVARIANT {name}"), workspace.locate)
        found = {one.defect.issue for one in find_defects(run.jar, workspace, formulas, TlcOutput())}
        assert issues[re.match("[A-Z][a-z]+", name)[0]] in found, name


RUNS = {
    "INIT Init NEXT Count ACTION_CONSTRAINT NextIsShallow INVARIANT AtMostThree": 0,
    "INIT Init NEXT Count CONSTRAINT Small INVARIANT IsLevel": 3,
    "INIT Init NEXT Count CONSTRAINT Small PROPERTY AlwaysLevel": 3,
    "SPECIFICATION Cycling PROPERTY NoneFaulty": 0,
    "SPECIFICATION Cycling PROPERTY Watched": 0,
    "SPECIFICATION Cycling PROPERTY SwitchedOff CONSTANT IsOne = FALSE": 0,
    "SPECIFICATION Cycling PROPERTY AllRecover": 0,
    "SPECIFICATION Avoiding INVARIANT Small": 3,
    "SPECIFICATION Optional INVARIANT Small": 3,
    "SPECIFICATION Avoiding PROPERTY ReachesNine": 13,
    "SPECIFICATION Assuming INVARIANT Small": 12,
    "SPECIFICATION Noticing INVARIANT Small": 12,
    "SPECIFICATION Spelled PROPERTY ReachesNine": (3, 75),
    "INIT Init NEXT Kept INVARIANT Small": 0,
    "INIT Through NEXT Assigned INVARIANT Small": 0,
    "INIT Chosen NEXT Kept INVARIANT NotTwo": 12,
    "INIT Init NEXT Kept INVARIANT CanPick": 0,
    "INIT Drawn NEXT Kept INVARIANT IsDrawn": 3,
    "INIT Init NEXT Hidden VIEW Parity INVARIANT NotNine": 12,
    "INIT Init NEXT Hidden VIEW Parity INVARIANT NotNine CONSTANT Edited = 8": 0,
    "SPECIFICATION Avoiding VIEW Parity INVARIANT AtMostThree": 3,
}
"""Configurations of Runs.tla with their exit codes; of two, the first is that with the bundled TLC."""


@needs_java
@pytest.mark.external
@pytest.mark.parametrize(
    "config", [one if one.endswith("NotNine") else pytest.param(one, marks=pytest.mark.release_only) for one in RUNS]
)
def test_a_variation_of_a_defect_in_the_search_gets_the_right_verdict(config, tmp_path):
    (tmp_path / "Runs.cfg").write_text(config)
    result = precede.tlc("Runs.tla", config=tmp_path / "Runs.cfg", deadlock=False, messages="none")
    codes = RUNS[config]
    assert result.exit_code == (codes if isinstance(codes, int) else codes[not select_jar().is_old]), result
    assert "TLC reports a violation (invariant IsLevel)" not in str(result.stopped)


@needs_java
@pytest.mark.external
def test_a_doubtful_example_is_not_called_absent():
    text = " ".join(str(precede.tlc("Runs.tla", config="Avoiding.cfg", possible="x = 4")).split())
    assert "incomplete: x = 4 may be true in runs of Runs.tla with Avoiding.cfg: TLC reports such a run, but" in text


def write_jar(file: Path, built: str, *classes: str) -> Jar:
    with zipfile.ZipFile(file, "w") as archive:
        archive.writestr("META-INF/MANIFEST.MF", f"Implementation-Version: 2.0 {built}\n")
        for name in classes:
            archive.writestr(f"tlc2/{name}.class", "class")
    return Jar(file)


def test_a_late_build_of_the_stable_branch_has_the_old_defects(tmp_path):
    stable = write_jar(tmp_path / "stable.jar", "2024-08-05", "tool/impl/Tool")
    current = write_jar(tmp_path / "current.jar", "2026-12-31", "tool/impl/Tool", "module/TLCGetSet")
    assert {615, 726, 1145} <= {defect.issue for defect in DEFECTS if defect.affects(stable)}
    assert {defect.issue for defect in DEFECTS if defect.affects(current)} == {297, 525, 648, 725, 819}
    assert max(defect.fixed for defect in DEFECTS if defect.fixed != NOT_FIXED) == LATEST_FIX


def test_only_the_unit_whose_label_was_renamed_returns_to_the_new_name():
    def write(first: str, second: str) -> str:
        call = '{0}(self) == /\\ pc[self] = "{0}"\n  /\\ stack\' = <<[pc        |->  "{1}"]>>\n\n'
        return (
            "\\* BEGIN TRANSLATION\n\\* Label End of process p at line 7 col 6 changed to End_\n"
            f"{call.format('A', first)}{call.format('End_', 'Done')}p(self) == A(self) \\/ End_(self)\n\n"
            f"{call.format('B', second)}{call.format('End', 'Done')}\\* END TRANSLATION\n"
        )

    assert (
        repair_return_labels(write("End", "End")) == write("End_", "End") == repair_return_labels(write("End_", "End"))
    )


ALGORITHMS = {
    "macro a() { with (j = 1; k \\in S) { x := k } } macro b() { a() } macro c(k) { b() }": "k of the macro c",
    "macro a() begin with j \\in {1, 2}, k = j do x := k end with end macro; macro c(k) begin a() end macro": "k of",
    "macro a(k) { with (j \\in S) { x := k } } macro c(k) { a(k) }": None,
    "macro a() { with (j \\in {i \\in S : \\E m \\in S, k \\in S : k = i}) { x := j } } macro c(i) { a() }": None,
    "procedure p(n) { A: skip } procedure q() variable m, n; { B: skip } procedure r() { C: x := n }": "procedure r",
    "macro up() { n := 1 } procedure p(n) { A: skip } procedure q(n) { B: skip } procedure r() { C: up() }": "ambig",
    "procedure p(n) { A: n := 1 } procedure q(n) { B: n := 2 } procedure r() { C: x := [n |-> x.n] }": None,
    "variable n; procedure p(n) { A: skip } procedure q(n) { B: skip } procedure r() { C: n := 1 }": None,
}


@pytest.mark.parametrize("text", ALGORITHMS)
def test_a_name_of_an_algorithm_is_refused_if_it_is_captured_or_ambiguous(text):
    module = Module(Path("A.tla"), f"(* --algorithm a {{ {text} }} *)")
    if ALGORITHMS[text] is None:
        require_clear_names(module)
    else:
        with pytest.raises(SpecificationError, match=ALGORITHMS[text]):
            require_clear_names(module)
