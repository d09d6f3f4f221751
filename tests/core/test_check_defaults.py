"""Tests of the options that a check adds so that a model's steps run, and of the verdict where some do not."""

import json
import shlex

import pytest

from precede import check
from precede.checker.api.exploration import ExploreOptions
from precede.checker.cli import run
from precede.checker.cli.commands.check import parse_check
from precede.checker.core.check_defaults import STEP_OPTIONS
from precede.checker.core.problem_options import build_problem
from precede.checker.spark.explore.exploration import describe_problem
from precede.checker.spark.explore.old_levels import lacks_default_settings
from precede.checker.support.formats import EXPLORATION
from precede.models.ks_lookahead import KSLookahead
from precede.models.sa import SA


class Mine(SA):
    pass


@pytest.mark.slow
def test_a_reading_that_miscounts_extra_messages_is_violated_by_default(tmp_path):
    result = check("sa", reading="SA-6b", trace=tmp_path / "trace.json")
    assert (result.exit_code, result.json["settings"], result.json["check_defaults"]) == (12, ["K=3"], ["--set K=3"])
    assert json.loads((tmp_path / "trace.json").read_text())["settings"] == {"K": 3}
    assert run(["trace", "replay", str(tmp_path / "trace.json")]) == 0


@pytest.mark.parametrize(
    ("arguments", "added"),
    [
        ("sa", ["--set K=3"]),
        ("sa-mixed --set L=2 --search directed", ["--set K=3"]),
        (f"'{__file__}':Mine --sends 5", ["--set K=3"]),
        ("sa --set K=0", []),
        ("sa --processes 4", []),
        ("sa --sizes", []),
        ("ks-lookahead --reading KS-13b", ["--reading KS-3a"]),
        ("ks-lookahead --reading ks-3e", []),
    ],
    ids=lambda value: str(value)[-30:],
)
def test_a_default_is_added_unless_the_user_decides(arguments, added):
    loaded = parse_check(shlex.split(arguments)).build_problem().calls.loaded
    assert [default.option for default in loaded.check_defaults] == added


def test_the_classes_and_their_instances_keep_their_defaults():
    assert (SA().K, KSLookahead().ahead, check(SA(), sends=1).json["settings"]) == (0, "e", [])
    assert build_problem("sa").calls.model.K == 0


def test_the_verdict_names_the_default_and_counts_the_steps_that_never_ran():
    result = check("sa", sends=1)
    assert str(result).splitlines()[1].endswith(", with --set K=3; 5 steps of the model were never executed")
    assert result.json["unexecuted_steps"] == ["x3", "x3 count", "x2", "x2 reset", "x2 count"]
    assert "never executed" not in check("rst", sends=2)


@pytest.mark.parametrize(
    ("body", "unexecuted"),
    [
        ("pass", ["r2"]),
        ("def receive(self, state, packet): return super().receive(state, packet)", ["r2"]),
        ("def receive(self, state, packet): return Null.receive(self, state, packet)", None),
    ],
)
def test_inherited_steps_that_never_ran_count_unless_they_are_overridden(body, unexecuted, tmp_path):
    (tmp_path / "labelled_base.py").write_text(
        "from precede.models.null import Null\n"
        "class Base(Null):\n"
        "    def receive(self, state, packet):\n"
        "        if packet.message.number > 5:  # r1\n"
        "            state = None  # r2\n"
        "        return super().receive(state, packet)\n"
    )
    (tmp_path / "mine.py").write_text(f"from labelled_base import Base, Null\nclass Mine(Base):\n    {body}\n")
    result = check(f"{tmp_path / 'mine.py'}:Mine", sends=1)
    assert (result.json["unexecuted_steps"], result.json["labels"]) == (unexecuted, None)
    assert ("1 step of the model was never executed" in result) == bool(unexecuted)


def test_a_file_that_labels_only_other_classes_has_an_empty_list_of_labels(tmp_path):
    (tmp_path / "mine.py").write_text(
        "from precede.models.rst import RST\n"
        "class Mine(RST): pass\n"
        "class Other(RST):\n"
        "    def start(self, me, processes):\n"
        "        return super().start(me, processes)  # i1\n"
    )
    assert check(f"{tmp_path / 'mine.py'}:Mine", sends=1).json["labels"] == []


def test_a_variant_of_a_built_in_model_has_the_unexecuted_steps_of_its_base():
    assert check("sa-mixed", sends=1).json["unexecuted_steps"] == ["x3", "x3 count", "x2", "x2 reset", "x2 count"]
    assert check("ks-sequence", sends=1).json["unexecuted_steps"].count("RCV(1)") == 0  # it overrides that method


def test_an_exploration_that_was_begun_without_the_default_resumes_without_it(tmp_path):
    new = ExploreOptions(model="sa", out=tmp_path).build_problem()
    assert not lacks_default_settings(new, tmp_path)
    for begun, is_old in ((build_problem("sa"), True), (new, False)):
        values = describe_problem(begun.calls, begun.bounds, begun.properties, None, False)
        (tmp_path / "exploration.json").write_text(json.dumps(EXPLORATION.document(**values)))
        assert lacks_default_settings(new, tmp_path) == is_old


@pytest.mark.slow
@pytest.mark.parametrize(("model", "step"), [(model, step) for model, steps in STEP_OPTIONS.items() for step in steps])
def test_a_step_runs_with_the_option_that_the_result_names(model, step, capsys):
    sends = "3" if model == "isolated-buffers" else "2"
    run(["check", model, *STEP_OPTIONS[model][step].split(), "--sends", sends, "--json", "-"])
    assert step not in json.loads(capsys.readouterr().out)["unexecuted_steps"]
