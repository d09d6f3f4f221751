"""Cross-check of each compiled simulation kernel against its Python model: on the same workload, both must give the
same deliveries, waits and control information.

`slow` is the outcome of the model, and `fast` that of the kernel. `truth` is the order, causal or semantic, against
which a wait counts as needless. The algorithm SA sends extra messages (signals) when its control information exceeds
the threshold K. A form of PRS is a combination of interpretations of its ambiguous steps.
"""

import numpy as np
import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from precede.checker.simulation import digests
from precede.checker.simulation.compiled.kernels import KERNELS, simulate
from precede.checker.simulation.outcome import Outcome
from precede.checker.simulation.simulation import Simulation
from precede.checker.simulation.study.studies import PRS_VARIANTS
from precede.checker.simulation.workload import Schedule, Workload, generate_schedule
from precede.models import Model
from precede.models.catalog import CATALOG

WITHOUT_NEEDLESS_DELAY = ("rst", "prs", "jang", "ks", "ses")


class MixedSA(CATALOG["sa"]):  # type: ignore[misc,name-defined]
    """SA whose processes have different thresholds."""

    def threshold(self, i: int, n: int) -> int:
        """n + 1 for odd processes, n^2 for even ones."""
        return n + 1 if i % 2 else n * n


def run_model_and_kernel(
    name: str, load: Workload, truth: str = "causal", K: int = 0
) -> tuple[Schedule, Outcome, Outcome]:
    """Simulate one schedule with the model and with its kernel. Return the schedule and both outcomes."""
    schedule = generate_schedule(load)
    extra = {"thresholds": (K or load.processes + 1,)} if name == "sa" else {}
    model: Model = CATALOG["sa"](K=K) if name == "sa" else CATALOG[name]()
    slow = Simulation(model, schedule, truth, load.channel).run()
    return schedule, slow, simulate(name, schedule, truth, detailed=True, **extra)


def assert_same(slow: Outcome, fast: Outcome) -> None:
    assert fast.order.tolist() == slow.order.tolist()
    for part in ("delivered", "buffered", "free_since", "units", "bytes", "digest"):
        assert np.array_equal(getattr(slow, part), getattr(fast, part)), part
    assert fast.signals.tolist() == slow.signals.tolist()
    assert fast.signal_times.tolist() == slow.signal_times.tolist()
    assert fast.signal_sizes.tolist() == slow.signal_sizes.tolist()


def workload_for(name: str, **changes: object) -> Workload:
    """A workload that the algorithm is made for."""
    if name == "gk":
        changes = {"channel": "fifo", "dependence": 0.5, **changes}
    return Workload(**{"processes": 5, "warmup": 10, "measured": 90, **changes})  # type: ignore[arg-type]


@pytest.mark.slow("broadcast-gk")
@pytest.mark.parametrize("name", KERNELS)
@pytest.mark.parametrize("load", [pytest.param("unicast", marks=pytest.mark.slow), "multicast", "broadcast"])
def test_a_kernel_matches_its_model_with_long_delays(name: str, load: str) -> None:
    _, slow, fast = run_model_and_kernel(name, workload_for(name, load=load, delay=0.3))
    assert_same(slow, fast)
    assert slow.buffered.any() and slow.digest.any()


@pytest.mark.slow("rst", "prs", "ses", "sa", "gk")
@pytest.mark.parametrize("name", KERNELS)
def test_a_kernel_matches_its_model_with_more_processes(name: str) -> None:
    _, slow, fast = run_model_and_kernel(name, workload_for(name, processes=9, measured=120, delay=0.05))
    assert_same(slow, fast)


@settings(max_examples=15, deadline=None, suppress_health_check=list(HealthCheck))
@given(
    name=st.sampled_from(sorted(KERNELS)),
    processes=st.integers(2, 7),
    load=st.sampled_from(["unicast", "multicast"]),
    seed=st.integers(0, 2**40),
    delay=st.sampled_from([0.001, 0.05, 0.3, 2.0]),
    shape=st.sampled_from(["exponential", "constant", "uniform", "heavy"]),
    destinations=st.sampled_from(["uniform", "half", "binomial", "with-none"]),
    fifo=st.booleans(),
    dependence=st.sampled_from([0.0, 0.3, 1.0]),
)
def test_a_kernel_matches_its_model_on_random_workloads(
    name: str, processes: int, load: str, seed: int, delay: float, shape: str, destinations: str, fifo: bool,
    dependence: float,
) -> None:  # fmt: skip
    channel = "fifo" if name == "gk" or (fifo and name != "sa") else "unordered"
    workload = Workload(
        processes, load, seed, 5, 40, delay=delay, delay_shape=shape, destinations=destinations, channel=channel,
        dependence=dependence,
    )  # fmt: skip
    _, slow, fast = run_model_and_kernel(name, workload, "semantic" if name == "gk" else "causal")
    assert_same(slow, fast)


@pytest.mark.parametrize("K", [1, 6, 10, 25])
def test_the_sa_kernel_matches_its_model_for_each_threshold(K: int) -> None:
    _, slow, fast = run_model_and_kernel("sa", workload_for("sa", load="unicast", delay=0.2), K=K)
    assert_same(slow, fast)


SUBTRACTING_FORMS = [("PRS-2c", *others) for first, *others in PRS_VARIANTS if first == "PRS-2a"]


@pytest.mark.parametrize("form", [*PRS_VARIANTS, *SUBTRACTING_FORMS], ids=" ".join)
def test_the_prs_kernel_matches_its_model_in_each_form(form: tuple[str, ...]) -> None:
    schedule = generate_schedule(workload_for("prs", delay=0.2))
    letters = {name: reading[-1] for name, reading in zip(("barrier", "steps", "carried"), form, strict=True)}
    slow = Simulation(CATALOG["prs"](**letters), schedule, "causal").run()
    assert_same(slow, simulate("prs", schedule, "causal", detailed=True, readings=form))
    plain = simulate("prs", schedule, "causal", detailed=True)
    assert form == PRS_VARIANTS[0] or not np.array_equal(plain.units, slow.units), "the reading changes what is carried"


def test_the_sa_kernel_matches_its_model_with_mixed_thresholds(monkeypatch) -> None:
    monkeypatch.setitem(digests._EXTRACTORS_BY_ORIGIN, (__name__, "MixedSA"), digests.TRIPLE_EXTRACTORS[CATALOG["sa"]])
    schedule = generate_schedule(workload_for("sa", processes=4, load="unicast", delay=0.2))
    slow = Simulation(MixedSA(), schedule, "causal").run()
    assert_same(slow, simulate("sa", schedule, "causal", detailed=True, thresholds=(5, 16, 5, 16)))
    assert {0, 2} == set(slow.signals[:, 0]), "processes whose threshold is n^2 never send extra messages"


def test_causal_order_algorithms_deliver_the_same_copies_at_the_same_times() -> None:
    schedule = generate_schedule(workload_for("ks", delay=0.5))
    outcomes = [simulate(name, schedule, "causal", detailed=True) for name in WITHOUT_NEEDLESS_DELAY]
    for outcome in outcomes:
        assert outcome.order.tolist() == outcomes[0].order.tolist()
        assert (outcome.free_since < 0).all(), "no wait is needless"


def test_the_sa_kernel_copes_with_more_signals_in_transit_than_messages() -> None:
    schedule = generate_schedule(Workload(20, "unicast", warmup=20, measured=40, delay=1.0))
    fast = simulate("sa", schedule, thresholds=(21,))
    sent, received = np.sort(fast.signal_times[:, 0]), np.sort(fast.signal_times[:, 1][fast.signal_times[:, 1] >= 0])
    most = max(np.arange(1, len(sent) + 1) - np.searchsorted(received, sent))
    assert most > 4 * len(schedule.sent)
    assert (fast.delivered >= schedule.arrived).all()


def test_kernel_buffers_grow_when_they_are_full() -> None:
    load = workload_for("ks", processes=30, load="unicast", delay=20.0, warmup=100, measured=200)
    schedule = generate_schedule(load)
    fast = simulate("ks", schedule)
    assert (fast.delivered >= schedule.arrived).all()
    assert fast.units.max() > 8 * 30 + 64, "more entries than a list has room for at first"
