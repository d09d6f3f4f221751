"""Models that use what Python 3.12 to 3.15 have added get the answers of their older spellings."""

import importlib
import shutil
import subprocess
import sys
import warnings
from contextlib import ExitStack
from pathlib import Path

import pytest

from precede import check, prove
from precede.checker.core.loading import load_model
from precede.checker.core.loading.digest import model_digest
from precede.checker.core.loading.transfer import dump_with_code
from precede.checker.core.model_calls.hidden_state import find_variables
from precede.checker.prover.trusted.symexec.errors import Unsupported
from precede.checker.prover.trusted.symexec.translation.algorithm import translate_direct
from precede.checker.runtime.codec import Codec
from precede.checker.runtime.model_code import ModelCode
from precede.checker.runtime.step_records import _write_canonically
from precede.checker.spark.session import _silence_loggers
from precede.checker.support.errors import ModelError, SpecificationError, UsageError
from precede.checker.tlc.codegen.source.algorithm import translate_model
from precede.models.introspection import FROZEN_DICT
from tests.common.support.tla_runs import needs_java
from tests.common.support.translated_calls import compare_calls

CASES = Path(__file__).parents[1] / "cases/python"
NAMES = ("replaced", "deferred", "fields", "generics", "templates", "frozen", "lazily", "starred", "unpacked")
REPLICA = """
class Set:
    operations = ["add"]
    def __init__(self, me: Unknown, processes: Unknown):
        self.items = set()
    def add(self, value: Unknown):
        self.items.add(value)
        return value
    def receive(self, update: Unknown):
        self.items.add(update)
    def view(self) -> Unknown:
        return sorted(self.items)
"""


def case(name, *values):
    return pytest.param(name, *values, id=name)


def edit(name, old, new):
    text = Path(f"{name}.py").read_text()
    assert old in text
    Path(f"{name}.py").write_text(text.replace(old, new))


@pytest.fixture(autouse=True)
def in_folder_of_cases(tmp_path, monkeypatch, own_imports):
    shutil.copytree(CASES, tmp_path, dirs_exist_ok=True)
    monkeypatch.chdir(tmp_path)
    sys.path.insert(0, str(tmp_path))


@pytest.mark.slow
@pytest.mark.parametrize("name", [case(name) for name in NAMES if name != "fields"])
def test_a_check_gives_the_verdict_and_the_explanation(name, monkeypatch):
    monkeypatch.setattr("precede.checker.core.model_calls.FULLY_CHECKED_CALLS", 2)  # then its code is analysed
    assert check(f"{name}.py:Right", sends=2).holds
    wrong = check(f"{name}.py:Wrong", sends=3)
    assert wrong.exit_code == 12 and "let it through after" in " ".join(str(wrong).split())
    assert "not recorded" not in " ".join(str(wrong).split())


@pytest.mark.slow
@pytest.mark.parametrize("name", [case("fields"), case("generics"), case("lazily")])
def test_annotations_and_lazy_imports_do_not_hinder_a_proof_or_a_translation(name):
    assert prove(f"{name}.py:Right").exit_code == 0
    if name != "generics":  # it has a `match`
        translate_model(load_model(f"{name}.py:Right").model)


NEW_SPELLINGS = (
    "frozen.py:Right", "starred.py:Right", "unpacked.py:Right", "frozen_clocks.py:FrozenClock",
    "frozen_clocks.py:Rebound",
)  # fmt: skip


@pytest.mark.slow
@pytest.mark.parametrize("model", NEW_SPELLINGS)
def test_frozendicts_and_unpacking_comprehensions_are_proved(model):
    assert prove(model, sends=2, seeds=1).exit_code == 0


@needs_java
@pytest.mark.external
def test_frozendicts_and_unpacking_comprehensions_compute_the_same_in_tla(tmp_path):
    names = [*NEW_SPELLINGS, "frozen_clocks.py:FrozenJunk"]
    agreement, output = compare_calls(names, tmp_path)
    assert agreement == dict.fromkeys(names, True), output


@pytest.mark.every_change
def test_a_late_change_of_a_stored_frozendict_is_refused():
    with pytest.raises(Unsupported, match="a frozendict is changed in place"):
        translate_direct(load_model("frozen_clocks.py:ChangedLate").model)


@pytest.mark.slow
def test_a_late_bug_in_an_unpacking_comprehension_is_not_proved():
    assert not prove("frozen_clocks.py:UnpackLate", sends=2, seeds=1).result.proved


@pytest.mark.parametrize("translate", [translate_direct, translate_model])
@pytest.mark.parametrize(("name", "line"), [case("templates", 15)])
def test_new_syntax_is_refused_with_its_line(translate, name, line):
    with pytest.raises(Unsupported, match=f"{name}.py, line {line}: the syntax of"):
        translate(load_model(f"{name}.py:Right").model)


@pytest.mark.slow
@pytest.mark.parametrize(("name", "old", "new"), [case("replaced", "copy", "dataclasses")])
def test_the_hint_for_a_new_function_leads_to_a_proof(name, old, new):
    with pytest.raises(Unsupported, match=f"is called; use `{new}"):
        translate_direct(load_model(f"{name}.py:Right").model)
    edit(name, old, new)
    assert prove(f"{name}.py:Right").exit_code == 0


@pytest.mark.parametrize("annotation", ["Unknown", "'Node' | None", "open('evaluated', 'x').close()"])
def test_the_annotations_of_methods_and_properties_are_not_evaluated(annotation):
    edit("deferred", "MutableMapping[int, int]", annotation)
    Path("small.py").write_text(f"def Small(state: {annotation}): return max(state.values()) < 2")
    assert check("deferred.py:Right", sends=2, property=["small.py:Small"]).exit_code == 12
    assert not Path("evaluated").exists()


def test_the_prover_ignores_the_annotations_of_a_local_function():
    edit("deferred", "before = dict(state)", "def stamp() -> Unknown: return dict(state)\n        before = stamp()")
    translate_direct(load_model("deferred.py:Right").model)


def test_a_colon_in_place_of_an_equals_sign_is_found_beside_an_undefined_annotation():
    edit("deferred", 'load = "broadcast"', 'load: "broadcast"; other: Unknown')
    with pytest.raises(SpecificationError, match="has a colon in place of ="):
        load_model("deferred.py:Right")


@pytest.mark.slow
@pytest.mark.parametrize("name", [case("deferred"), case("fields"), case("generics"), case("lazily")])
def test_a_model_travels_to_another_process(name):
    model = load_model(f"{name}.py:Right").model
    data = dump_with_code(model, model, [value for _, value in find_variables(model).values()])
    program = "import pickle, sys; print(pickle.load(sys.stdin.buffer)[0].start(1, 2))"
    assert b"{1: 0, 2: 0}" in subprocess.check_output([sys.executable, "-P", "-c", program], input=data)


@pytest.mark.slow
def test_a_replica_may_have_undefined_annotations():
    Path("growing.py").write_text(REPLICA)
    assert check(replica=importlib.import_module("growing").Set, processes=2, sends=2).holds


@pytest.mark.parametrize(
    ("statement", "prefix"),
    [
        ("lazy from parts.rules import caught_up", ""),
        ("lazy from parts import rules", "rules."),
        ("lazy import parts.rules; lazy import parts.frozen", "parts.rules."),
    ],
)
def test_the_digest_of_a_node_covers_a_lazy_import_before_its_first_use(statement, prefix):
    shutil.copytree(CASES, "parts")
    edit("lazily", "lazy from rules import caught_up, next_of_sender", statement)
    edit("lazily", "caught_up(", f"{prefix}caught_up(")
    Path("eagerly.py").write_text(Path("lazily.py").read_text().replace("lazy ", ""))
    lazy, eager = (ModelCode(importlib.import_module(name).Right()).digest() for name in ("lazily", "eagerly"))
    for name in [name for name in sys.modules if name.partition(".")[0] == "parts"]:
        del sys.modules[name]
    assert lazy == eager


def test_a_node_with_a_lazy_import_knows_its_digest_of_release_0_13():
    assert "a613892ef574" in ModelCode(load_model("lazily.py:Right").model).list_former_digests()


def test_the_digest_of_a_result_covers_a_lazy_import():
    before = model_digest(load_model("lazily.py:Right").model)
    edit("rules", "all(", "any(")
    assert model_digest(load_model("lazily.py:Right").model) != before


@pytest.mark.parametrize("is_used", [False, True])
def test_an_edit_behind_a_lazy_import_of_the_caller_is_followed(is_used):
    module = importlib.import_module("lazily")
    assert not is_used or module.caught_up({}, None)
    assert check("lazily.py:Right", sends=2).holds
    edit("rules", "all(", "any(")
    if is_used:  # then the caller has imported it
        with pytest.raises(UsageError, match=r"importlib\.reload\(rules\), then importlib\.reload\(lazily\)"):
            check("lazily.py:Right", sends=2)
        importlib.reload(sys.modules["rules"])
        importlib.reload(module)
    assert check("lazily.py:Right", sends=2).exit_code == 12


def test_a_setting_of_a_lazily_imported_name_is_not_dropped_in_silence():
    importlib.import_module("lazily").caught_up = lambda state, packet: True
    edit("lazily", "before", "stamp")
    with pytest.raises(UsageError, match=r"importlib\.reload\(lazily\)"):
        check("lazily.py:Right", sends=2)


@pytest.mark.parametrize("kind", ["types.MappingProxyType", "frozendict"])
def test_a_global_inside_a_frozen_mapping_is_named(kind):
    edit("frozen", "frozendict(state)", "BOARD[0].update({message: dict(state)})")
    edit("frozen", "packet.control", "BOARD[0][packet.message]")
    edit("frozen", "class Right", f"import types\nBOARD = {kind}({{0: {{}}}})\nclass Right")
    with pytest.raises(ModelError, match="outside its state, in the global BOARD"):
        check("frozen.py:Right", sends=2)


def test_the_runtime_carries_a_frozendict():
    codec, value = Codec(ModelCode(load_model("frozen.py:Right").model)), FROZEN_DICT({2: [1], 1: FROZEN_DICT()})
    assert repr(codec.decode(codec.pack(codec.flatten(value)))) == repr(value)


def test_the_checksum_of_a_recorded_header_ignores_the_order_of_a_frozendict():
    codec = Codec(ModelCode(load_model("frozen.py:Right").model))
    headers = {1: 2, 3: 4}, {3: 4, 1: 2}, {1: 4, 3: 2}
    first, reordered, other = (_write_canonically(codec.flatten(FROZEN_DICT(header))) for header in headers)
    assert first == reordered != other


@pytest.mark.slow
def test_a_spark_job_does_not_advise_a_pandas_that_python_3_15_lacks(monkeypatch):
    from pyspark.sql.pandas.utils import require_minimum_pandas_version

    monkeypatch.setattr("pandas.__version__", "3.0.1")
    with warnings.catch_warnings(action="error"), ExitStack() as cleanup:
        _silence_loggers(cleanup)
        require_minimum_pandas_version()
