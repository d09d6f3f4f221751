"""A job leaves the caller's code as it found it, and remembers nothing about that code."""

import gc
import importlib.util
import sys
import threading
import weakref
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path

import pytest

import precede
from precede.checker.core.bounds import Bounds
from precede.checker.core.code.classes import list_fields
from precede.checker.core.code.source import find_definition
from precede.checker.core.identity import freeze, shape_of
from precede.checker.core.job_scope import job_scope
from precede.checker.core.loading import load_model
from precede.checker.core.model_calls import FULLY_CHECKED_CALLS, ModelCalls
from precede.checker.core.model_calls.code_analysis.single_calls import remove_patch
from precede.checker.prover.invariants.comparison.lowering import lower_constants
from precede.checker.support.errors import PropertyError
from precede.checker.support.garbage_collection import JOB_THRESHOLDS

CLOCKS = (Path(__file__).parents[1] / "cases/imports/identity/mine.py").read_text()
SOURCE = f"""{CLOCKS}
class Listing(Mine):
    direct = False
    def internal(self, state):
        return Step(tuple(item for item in state))

def edited(self, state):
    return Step("edited")

class Box:
    def __init__(self):
        self.old = 0
    def edited(self):
        self.new = 0

BOX = Box()

class Sharing(Mine):
    def start(self, me, processes):
        return [0] * processes + [BOX]
    def receive(self, state, packet):
        return Step(state, delivered=[packet.message])

class Hasty(Mine):
    def receive(self, state, packet):
        return Step(state, delivered=[packet.message])
"""


def import_source(folder):
    (folder / "scoped.py").write_text(SOURCE)
    spec = importlib.util.spec_from_file_location("scoped", folder / "scoped.py")
    module = sys.modules["scoped"] = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module


@pytest.fixture
def module(tmp_path):
    yield import_source(tmp_path)
    del sys.modules["scoped"]


def call_until_instrumented(module):
    calls, own = ModelCalls(load_model(module.Listing), Bounds()), module.Listing.internal.__code__
    for _ in range(FULLY_CHECKED_CALLS + 2):
        calls.internal(1, (1, 2))
    assert module.Listing.internal.__code__ is not own
    return calls


@pytest.mark.parametrize("error", [ValueError, KeyboardInterrupt])
def test_neither_a_failed_job_nor_later_work_leaves_instrumented_code(module, error):
    own = module.Listing.internal.__code__
    with suppress(error), job_scope():
        calls = call_until_instrumented(module)
        raise error
    assert module.Listing.internal.__code__ is own
    calls.internal(1, (1, 2))
    assert module.Listing.internal.__code__ is own


@pytest.mark.slow
def test_checks_in_threads_agree_and_leave_no_instrumented_code(module):
    own = module.Mine.send.__code__, module.Mine.receive.__code__
    with ThreadPoolExecutor(3) as pool:
        results = [*pool.map(lambda sends: precede.check(module.Mine, sends=sends, workers=1), [2, 4] * 3)]
    assert (module.Mine.send.__code__, module.Mine.receive.__code__) == own
    assert len({result.json["local_states"] for result in results}) == 2


def test_a_patch_neither_undoes_nor_covers_an_edit(module):
    with job_scope():
        calls = call_until_instrumented(module)
        module.Listing.internal.__code__ = module.edited.__code__
        remove_patch()
        assert module.Listing.internal.__code__ is module.edited.__code__
        assert calls.internal(1, (1, 2))[0].state == "edited"


def test_lowered_constants_do_not_undo_an_edit(module):
    with lower_constants(module.Mine(), 2):
        module.Mine.send.__code__ = module.edited.__code__
    assert module.Mine.send.__code__ is module.edited.__code__


def test_the_fields_of_a_class_follow_an_edit(module):
    assert list_fields(module.Box, find_definition) == ("old",)
    module.Box.__init__.__code__ = module.Box.edited.__code__
    with job_scope():
        assert list_fields(module.Box, find_definition) == ("new",)


def test_a_shape_follows_an_edit_and_older_forms_stay_valid(module):
    form = freeze(module.Header(1, ()))
    assert not shape_of(module.Header).is_mutable
    module.Header.__eq__ = object.__eq__
    with job_scope():
        assert shape_of(module.Header).is_mutable
        assert freeze(module.Header(1, ())) == form


@pytest.mark.parametrize(
    "job",
    [
        pytest.param(lambda module: precede.check(module.Mine, sends=4, workers=1), id="long"),
        pytest.param(lambda module: precede.check(module.Sharing, sends=1, property=lambda state: True), id="global"),
        pytest.param(lambda module: precede.check(module.Hasty, sends=2), id="violated"),
        pytest.param(lambda module: precede.check(module.Hasty, sends=2)._repr_html_(), id="page"),
        pytest.param(lambda module: precede.prove(module.Mine), id="proof"),
    ],
)
@pytest.mark.slow("long", "violated", "page", "proof")
def test_a_module_is_freed_with_its_result(job, tmp_path):
    model = weakref.ref(import_source(tmp_path).Mine)
    job(sys.modules["scoped"])
    del sys.modules["scoped"]
    for _ in range(3):  # a finalizer releases further objects
        gc.collect()
    assert model() is None


@pytest.fixture
def thresholds():
    """Give the collector low thresholds, as a program has them."""
    before = gc.get_threshold()
    gc.set_threshold(701, 11, 12)
    yield gc.get_threshold()
    gc.set_threshold(*before)


def test_a_failed_job_restores_the_thresholds_of_the_collector(thresholds):
    during = []
    with pytest.raises(PropertyError):
        precede.check("rst", sends=1, property=lambda state: during.append(gc.get_threshold()[0]) or 1 / 0)
    assert (during[0], gc.get_threshold()) == (JOB_THRESHOLDS[0], thresholds)


def test_the_last_of_overlapping_jobs_restores_the_thresholds(thresholds):
    has_begun, may_end = threading.Event(), threading.Event()

    @job_scope()
    def run_job():
        has_begun.set()
        assert may_end.wait(60)
        return gc.get_threshold()[0]

    with ThreadPoolExecutor(1) as pool:
        with job_scope():
            later = pool.submit(run_job)
            assert has_begun.wait(60)
        may_end.set()
    assert (later.result(), gc.get_threshold()) == (JOB_THRESHOLDS[0], thresholds)


@pytest.mark.parametrize("own", [0, 10**6])
def test_a_job_never_collects_more_often_than_the_caller(own, thresholds):
    gc.set_threshold(own)
    with job_scope():
        assert gc.get_threshold()[0] == own


def test_thresholds_that_the_caller_sets_during_a_job_stay(thresholds):
    with job_scope():
        gc.set_threshold(900)
    assert gc.get_threshold()[0] == 900


def test_a_job_frees_its_cycles(thresholds):
    class Cycle:
        pass

    with job_scope():
        cycle = Cycle()
        cycle.itself, reference = cycle, weakref.ref(cycle)
        gc.collect(0)
        del cycle
    assert reference() is None
