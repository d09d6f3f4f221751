"""Tests of models that the papers suggest but do not work out: semantic order on KS, compact encodings of KS packets,
and variants of SA. Simulations of random workloads compare them with the original algorithms.

KS is Kshemkalyani and Singhal's algorithm, whose packets carry a set of log entries, O_M. GK (Gambhire and
Kshemkalyani) orders only semantically dependent messages. SA (Sanchez and Alvarez) sends extra control messages when
its matrix has more non-zero entries than a threshold; with phases, one round of them empties all matrices.
"""

import pytest

from precede.checker.simulation.compiled.kernels import simulate
from precede.checker.simulation.simulation import Simulation
from precede.checker.simulation.workload import Workload, generate_schedule
from precede.models import Message, Packet
from precede.models.gk_ks import GKKS
from precede.models.ks import KS
from precede.models.ks_encodings import KSSenderOnce, KSSparse
from precede.models.sa_mixed import SAMixed
from precede.models.sa_phases import SAPhases
from tests.common.support.sampling import choose_seeds

SEEDS = [1, *(pytest.param(seed + 2, marks=pytest.mark.slow) for seed in choose_seeds(5))]


@pytest.mark.parametrize("seed", SEEDS)
def test_gk_on_ks_logs_delivers_at_the_same_times_as_gk(seed):
    schedule = generate_schedule(
        Workload(5, seed=seed, warmup=0, measured=40, delay=0.2, channel="fifo", dependence=0.3)
    )
    outcome, violations = Simulation(GKKS(), schedule, "semantic", "fifo").run_with_violations()
    assert violations == (0, 0, 0)
    assert (
        list(outcome.delivered) == list(simulate("gk", schedule).delivered) != list(simulate("ks", schedule).delivered)
    )


@pytest.mark.parametrize(("model", "size"), [(KSSenderOnce(), 22), (KSSparse(), 28)], ids=["once", "sparse"])
def test_an_encoding_keeps_every_entry_also_an_empty_one(model, size):
    O_M = frozenset({((1, 1), frozenset({2, 3})), ((1, 4), frozenset()), ((2, 7), frozenset({3}))})
    packet = Packet(1, 2, Message(1, 5, frozenset({2})), model.encoded(O_M))
    assert model.plain(packet).control == O_M
    assert (KS().control_bytes(model.plain(packet)), model.control_bytes(packet)) == (24, size)


@pytest.mark.parametrize("seed", SEEDS)
def test_phases_keep_order_and_threshold_with_fewer_extra_messages(seed):
    schedule = generate_schedule(Workload(6, "unicast", seed, warmup=0, measured=40, delay=0.2))
    outcome, violations = Simulation(SAPhases(), schedule, "causal").run_with_violations()
    assert violations == (0, 0, 0) and outcome.units.max() == 7
    assert 0 < len(outcome.signals) < len(simulate("sa", schedule, thresholds=(7,)).signals)


def test_a_process_with_the_threshold_n_squared_sends_no_extra_messages():
    outcome = Simulation(SAMixed(first=2), generate_schedule(Workload(4, "unicast", warmup=0, measured=20))).run()
    assert set(outcome.signals[:, 0] + 1) == {3, 4}
