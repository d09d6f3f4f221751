"""Neither `prove` nor TLC on a written module passes what `check` refutes within the same bound."""

from pathlib import Path

import pytest

from precede import check, prove
from precede.checker.cli import run
from precede.checker.support.java import find_jar, find_java
from precede.checker.tlc.common.process import TlcProcess, build_tlc_command
from precede.checker.tlc.cross_check.configuration import NO_DEADLOCK_CHECK, formula_to_property
from tests.common.support.tla_runs import needs_java

CASES = Path(__file__).parent / "cases"
STAYS, SORTS = "prove/rules/small.py:Stays", "tla/sorted_out.py:Queue"
WRONG_MODELS = [
    STAYS, SORTS, "natural/cbcast_dict.py:M", "natural/mutable_object.py:M",
    "natural/dataclass_clock.py:M", "tla/closure.py:Closure", "prove/rules/mutants.py:OnePass",
    "prove/rules/mutants.py:CountsOnce", "tla/release_orders.py:Reversed", "tla/release_orders.py:ByDict",
    "tla/release_orders.py:Later",
]  # fmt: skip


def list_refuted(model):
    result = check(model, sends=3, workers=1).result
    refuted = [str(one.name) for one in result.properties if one.verdict == "violated"]
    assert refuted
    return refuted


@pytest.mark.slow
@pytest.mark.sample(6, always=[STAYS])
@pytest.mark.parametrize("name", WRONG_MODELS)
def test_prove_refutes_all_that_check_does(name):
    result = prove(f"{CASES}/{name}", sends=3, seeds=1, rule=True)
    assert result.result.violated == list_refuted(f"{CASES}/{name}") and result.exit_code in (11, 12)
    assert str(result).startswith("violated: ") or result.result.hint


@needs_java
@pytest.mark.external
@pytest.mark.sample(3, always=[SORTS])
@pytest.mark.parametrize("name", WRONG_MODELS)
def test_tlc_refutes_each_such_property_in_the_written_module(name, tmp_path):
    for refuted in list_refuted(f"{CASES}/{name}"):
        folder = tmp_path / refuted
        assert run(["tlc", f"{CASES}/{name}", "--sends=3", f"--property={refuted}", f"--write-spec={folder}"]) == 0
        (config,) = folder.glob("*.cfg")
        config.write_text(config.read_text().removesuffix(NO_DEADLOCK_CHECK))  # the bundled TLC has only a flag for it
        tlc = TlcProcess(None, None)  # plain TLC, as `precede tlc FILE` would spend most of its time on the explanation
        tlc.run(build_tlc_command(find_java(), find_jar(None), folder, config.stem, 1, None, False, []), folder)
        assert formula_to_property(tlc.output.violated or "nothing") == refuted
