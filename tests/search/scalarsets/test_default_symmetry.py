"""Tests of which models are established, and that a search that relies on it answers as one without symmetry."""

import inspect
import re
from pathlib import Path
from typing import Any

import pytest

from precede import check
from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import load_model
from precede.checker.search import dispatch
from precede.checker.search.histories import applicability, symmetry_reduction
from precede.checker.search.scalarsets.analysis import explain_not_established
from precede.checker.support.errors import UsageError
from precede.models import ks, rst

ROOT = Path(__file__).parents[3]
ONE_SLIP = f"{ROOT}/tests/cases/check/asymmetric.py:OneSlip"


@pytest.fixture
def all_long(monkeypatch: pytest.MonkeyPatch) -> None:
    """Let small searches count as long."""
    monkeypatch.setattr(applicability, "MIN_CHOICES", 1)


def comparable_fields(document: dict[str, Any]) -> dict[str, Any]:
    labels = [{key: bool(value) for key, value in label.items()} for label in document["labels"] or ()]
    return document | dict.fromkeys(("symmetry", "seconds", "peak_memory_bytes", "notes")) | {"labels": labels}


@pytest.mark.parametrize(("module", "name"), [(ks, "KS"), (rst, "RST")], ids=["ks", "rst"])
def test_a_copy_of_a_built_in_model_is_established(module: Any, name: str, tmp_path: Path) -> None:
    (tmp_path / "mine.py").write_text(inspect.getsource(module).replace("\nfrom .", "\nfrom precede.models."))
    assert explain_not_established(load_model(f"{tmp_path}/mine.py:{name}").model) is None


@pytest.mark.parametrize(
    ("page", "blocks", "name"),
    [("README.md", 1, "Clocks"), ("docs/tutorial.md", 1, "Mine"), ("docs/tutorial.md", 2, "Mine")],
)
def test_the_models_of_the_manual_are_established(page: str, blocks: int, name: str, tmp_path: Path) -> None:
    code = re.findall(r"```python\n(.*?)```", (ROOT / page).read_text(), re.DOTALL)
    (tmp_path / "mine.py").write_text("\n".join(code[:blocks]))
    assert explain_not_established(load_model(f"{tmp_path}/mine.py:{name}").model) is None


@pytest.mark.parametrize(("model", "reading"), [("ks", "KS-6c"), ("rst", "RST-5b")])
@pytest.mark.every_change
def test_readings_that_take_destinations_in_order_are_not_established(model: str, reading: str) -> None:
    assert f"({model}.py, line" in str(explain_not_established(load_model(model, [reading]).model))


def test_the_bound_decides_which_searches_are_long() -> None:
    assert all(map(applicability.is_long_search, (Bounds(3, 5), Bounds(3, 6), Bounds(4, 3), Bounds(4, 4))))
    assert not any(map(applicability.is_long_search, (Bounds(3, 4), Bounds(4, 2))))


@pytest.mark.usefixtures("all_long")
@pytest.mark.parametrize(
    "options",
    [
        {"model": "ks", "sends": 3},
        {"model": "ks", "sends": 3, "reading": "KS-2a"},
        {"model": "ks", "sends": 2, "self": "at-send"},
        {"model": "rst", "sends": 3, "reading": "RST-1b"},
        {"model": "rst", "sends": 3, "processes": 4, "dests": "unicast"},
        {"model": "rst", "sends": 3, "channel": "fifo-delivery", "engine": "histories"},
        {"model": "bss", "sends": 4, "sends_per_process": 2},
    ],
    ids=lambda options: "-".join(map(str, options.values())),
)
def test_verdicts_and_counts_are_those_of_the_search_without_symmetry(options: dict[str, Any]) -> None:
    reduced, plain = check(**options), check(**options, no_symmetry=True)
    assert (reduced.as_json()["symmetry"], plain.as_json()["symmetry"]) == ("established", None)
    assert "symmetry established from the source" in " ".join(str(reduced).split())
    assert comparable_fields(reduced.as_json()) == comparable_fields(plain.as_json())


@pytest.mark.usefixtures("all_long")
def test_a_send_that_leads_only_to_dropped_states_is_not_made():
    """Of the six unicasts among three processes, 1 to 2 stands for every sender, and 2 to 1 for every receiver."""
    reduced, plain = (check("rst", sends=1, dests="unicast", no_symmetry=off).as_json() for off in (False, True))
    calls = [next(label["fired"] for label in one["labels"] if label["label"] == "s1") for one in (reduced, plain)]
    assert calls == [2, 6]
    assert reduced["packets"] == plain["packets"] == 6


STORING = """
from precede.models import Model, Packet, Step

class Storing(Model):
    def start(self, me, n):
        ps = range(1, n + 1)
        return {start}

    def send(self, s, m):
        return Step(s, [Packet(m.sender, d, m, {control}) for d in m.dests])

    def receive(self, s, packet):
        src, me, m, c = packet
        {update}
        return Step(s, delivered=[m])
"""


@pytest.mark.parametrize(
    ("start", "control", "update"),
    [
        ("{}", "0", "for d in sorted(m.dests): s[d] = 1"),
        ("()", "0", "s += tuple(sorted(m.dests))"),
        ("0", "sorted(m.dests)", ""),
        ("[None] * n", "0", "s[src - 1] = (0, sorted(m.dests))"),
        ("{k: 0 for k in ps}", "0", "s = {src: 0, **s}"),
        ("{k: 0 for k in set(ps)}", "0", ""),
        ("{k: 0 for k in ps if k == me}", "0", "for d in m.dests: s[d] = 1"),
        ("{(k, k): 0 for k in ps}", "0", "for d in m.dests: s[src, d] = 1"),
        ("{(a, b): 0 for a in ps for b in ps}", "0", "for d in m.dests: s[None, d] = 1"),
    ],
)
@pytest.mark.every_change
def test_a_stored_order_that_may_vary_is_not_established(start: str, control: str, update: str, tmp_path: Path) -> None:
    (tmp_path / "mine.py").write_text(STORING.format(start=start, control=control, update=update))
    reason = explain_not_established(load_model(f"{tmp_path}/mine.py:Storing").model)
    assert re.match(r"a (state|packet) holds a \w+ whose order", str(reason))


@pytest.mark.usefixtures("all_long")
def test_a_matrix_with_pairs_as_keys_is_established_and_keeps_its_counts(tmp_path: Path) -> None:
    start = "{(a, b): 0 for a in ps for b in ps}"
    update = "s = {k: max(x, c[k]) for k, x in s.items()}; s[src, me] += any(s[k, me] == 0 for k in m.dests)"
    (tmp_path / "mine.py").write_text(STORING.format(start=start, control="s", update=update))
    options: dict[str, Any] = {"model": f"{tmp_path}/mine.py:Storing", "sends": 2, "property": "Integrity"}
    reduced, plain = check(**options).as_json(), check(**options, no_symmetry=True).as_json()
    assert reduced["symmetry"] == "established"
    assert comparable_fields(reduced) == comparable_fields(plain)


def is_not_third(state: Any) -> bool:
    return state.j != 3 or sum(state.DELIV) < 2


@pytest.mark.usefixtures("all_long")
@pytest.mark.parametrize(
    "options",
    [{"engine": "states"}, {"groups": "1,2;2,3"}, {"crash": 1, "engine": "histories"}, {"property": is_not_third}],
    ids=lambda options: next(iter(options)),
)
@pytest.mark.every_change
def test_other_searches_stay_without_symmetry(options: dict[str, Any]) -> None:
    document = check("rst", sends=2, **options).as_json()
    assert document["symmetry"] is document["omission_probability"] is None


@pytest.mark.usefixtures("all_long")
@pytest.mark.parametrize("engine", ["auto", "states"])
def test_the_option_symmetry_verifies_every_call(engine: Any) -> None:
    assert check("rst", sends=2, symmetry=True, engine=engine).as_json()["symmetry"] == "verified"


@pytest.mark.every_change
@pytest.mark.usefixtures("all_long")
def test_a_note_says_why_symmetry_is_not_established() -> None:
    document = check(ONE_SLIP, sends=2).as_json()
    assert document["symmetry"] is None
    assert any("not established" in note and "asymmetric.py, line" in note for note in document["notes"])


@pytest.mark.usefixtures("all_long")
@pytest.mark.every_change
def test_a_mistake_of_the_analysis_leads_to_the_plain_search(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(dispatch, "explain_unknown_symmetry", lambda problem: None)
    options: dict[str, Any] = {"sends": 3, "reading": "RST-5b", "property": "NoNeedlessDelay"}
    monkeypatch.setattr(symmetry_reduction, "ESTABLISHED_SAMPLING_FACTOR", 1)
    document = check("rst", **options).as_json()
    assert document["symmetry"] is None and dispatch.SYMMETRY_GIVEN_UP in document["notes"]
    assert comparable_fields(document) == comparable_fields(check("rst", **options, no_symmetry=True).as_json())


def test_symmetry_cannot_be_both_on_and_off() -> None:
    with pytest.raises(UsageError, match="cannot be used with"):
        check("rst", symmetry=True, no_symmetry=True)
