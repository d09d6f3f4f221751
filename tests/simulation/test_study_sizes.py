"""Tests of the sizes that `study compare` estimates, and of studies that have nothing to evaluate."""

import enum
import hashlib
import json
import uuid
from array import array
from collections import Counter, OrderedDict, UserString, deque
from dataclasses import dataclass
from datetime import datetime
from decimal import Decimal
from fractions import Fraction
from ipaddress import IPv6Address
from pathlib import Path

import numpy as np
import pytest

import precede
from precede.checker.cli import run
from precede.checker.core.value_sizes import estimate_size
from precede.checker.simulation.compare import figure, plan
from precede.checker.simulation.compare.report import load_candidates
from precede.checker.simulation.study.claims import evaluate_claims
from precede.checker.simulation.study.statistics import ResultRows
from precede.checker.simulation.workload import Workload

HASH_GRAPH = f"{Path(__file__).parents[1] / 'cases' / 'check' / 'x_fullhash.py'}:M"
HASH = hashlib.sha256(b"")


class Tag(enum.StrEnum):
    ACKNOWLEDGEMENT = "acknowledgement"


@dataclass(frozen=True, slots=True)
class Acknowledgement:
    pass


class Digest:
    """Hashes by content and has its own repr, so that traces show it as one value."""

    def __init__(self, content):
        self.content = content

    def __hash__(self):
        return hash(self.content)

    def __repr__(self):
        return "a digest"


SIZES = [
    (None, 0), (True, 4), (-7, 4), (2**32 - 1, 4), (2**32, 5), (int(HASH.hexdigest(), 16), 32), (0.5, 8), (1j, 16),
    ("", 0), ("größe", 7), (HASH.hexdigest(), 64), (HASH.digest(), 32), (bytearray(9), 9), (UserString("abcde"), 5),
    (uuid.UUID(int=1), 16), (datetime(2026, 1, 1), 8), (Fraction(1, 2**40), 10), (Decimal("1" * 40), 20),
    (IPv6Address("ffff::1"), 16), (range(1000), 12), (Tag.ACKNOWLEDGEMENT, 4), (Acknowledgement(), 4),
    (Digest(HASH.digest()), 32), ({"ab": [1, None, (2, "c")]}, 11), (deque([b"abc"]), 3), (Counter("aab"), 10),
    (OrderedDict(key={1, 2}), 11), (np.zeros((3, 3), np.int64), 36), (np.zeros(32, np.uint8), 32), (np.zeros(2), 16),
    (np.array([HASH.hexdigest()]), 64), (np.array([b"abcdefghijk"], object), 11), (np.uint64(2**63), 8),
    (array("H", [1, 2, 3]), 6), ([(1, "größe", frozenset({2, -(2**40)})), 3, "ab"], 27), ([(1, True, None)], 8),
    ([[Tag.ACKNOWLEDGEMENT], [1]], 8),
]  # fmt: skip


@pytest.mark.parametrize(("value", "size"), SIZES, ids=[type(value).__name__ for value, _ in SIZES])
def test_a_value_has_the_size_of_its_contents(value, size):
    assert estimate_size(value) == size


def test_a_long_chain_and_a_cycle_have_a_size():
    chain = None
    for _ in range(5000):
        chain = (HASH.digest(), chain)
    ring = Digest([HASH.digest()])
    ring.content.append(ring)
    assert (estimate_size(chain), estimate_size(ring), estimate_size([ring, ring])) == (5000 * 32, 32, 64)


def test_a_hash_graph_pays_for_its_hashes():
    load = plan.with_run_length(Workload(5, load="broadcast", seed=1), None, 100)
    models = load_candidates([HASH_GRAPH, "ks"])
    graph, ks = (plan.measure(plan.Task(name, model, load, "model")) for name, model in models.items())
    assert 1.8 < graph["bytes"] / len(HASH.hexdigest()) < 2.4 and graph["bytes"] > ks["bytes"]
    assert graph["memory"] > load.warmup * len(HASH.hexdigest())  # it remembers the hash of every message


ONE_COPY_EACH = ["--processes", "2", "--warmup", "0", "--measured", "1", "--interval-shape", "constant", "--delay", "0"]


def test_a_comparison_in_which_no_message_follows_another_is_incomplete(tmp_path, monkeypatch, capsys):
    monkeypatch.setattr(figure, "render_figure", lambda points, caption: {})
    output = ["--out", str(tmp_path), "--json", str(tmp_path / "runs.json")]
    assert run(["study", "compare", "null", "--seeds", "1", *ONE_COPY_EACH, *output]) == 3
    assert "incomplete: null: nothing was checked" in capsys.readouterr().out
    assert [row["evaluated"] for row in json.loads((tmp_path / "runs.json").read_text())["runs"]] == [0]


def test_a_simulation_counts_the_deliveries_that_could_have_been_early():
    """With two processes, each copy follows another one, except for the first that each process gets."""
    idle = precede.simulate("null", processes=2, warmup=0, measured=1, interval_shape="constant", delay=0)
    assert idle.figures["evaluated"] == 0 and "nothing was checked" in str(idle)
    busy = precede.simulate("null", processes=2, warmup=0, measured=10)
    assert busy.figures["evaluated"] == busy.figures["deliveries"] - 2 and "nothing was checked" not in str(busy)


def test_no_claim_is_decided_without_a_point():
    assert {(claim.verdict, claim.evaluated) for claim in evaluate_claims(ResultRows([]))} == {("no data", 0)}


def test_a_history_whose_entries_share_their_predecessors_is_measured_at_once():
    entry = (1,)
    for _ in range(60):
        entry = (entry, entry)
    assert estimate_size(entry) == 4 * 2**60
