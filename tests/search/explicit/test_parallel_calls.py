"""Tests of the workers that share the model calls: whatever a model does, the outcome equals that of one process."""

import functools
import os
import pickle
import signal
import subprocess
import sys
import time
from pathlib import Path

import psutil
import pytest

import precede
import precede.models.ks
from precede.checker.core.job_scope import job_scope
from precede.checker.core.limits import LimitMonitor, Limits
from precede.checker.core.loading import load_model
from precede.checker.core.loading.named_files import run_file
from precede.checker.core.loading.transfer import dump_with_code
from precede.checker.core.model_calls.hidden_state import find_variables
from precede.checker.core.model_calls.portability import depends_on_interpreter
from precede.checker.core.model_calls.snapshots import PureModel
from precede.checker.search.explicit.calls import parallel_calls
from precede.checker.support.errors import ImpureModel, ModelError
from precede.checker.support.portable import cpu_quota, current_memory
from precede.checker.support.process_pool import ProcessPool, Task
from precede.models import Model
from tests.common.support import forced_workers
from tests.common.support.forced_workers import force_workers
from tests.common.support.platforms import SIGKILL, needs_posix

MODELS = """
import collections, dataclasses, enum, functools, os, sys, time
from typing import NamedTuple
from precede.models import Model, Packet, Step
from precede.models.rst import RST

class Phase(enum.Enum):
    IDLE, SENT, HEARD = range(3)

@dataclasses.dataclass(slots=True)
class Process:
    me: int
    clock: collections.defaultdict
    log: list
    phase: Phase
    unset: object

class Note(NamedTuple):
    text: str
    weight: float

UNSET = object()

@functools.cache
def note(sender):
    return Note(f"from {sender}", sender / 2)

class Mutable(Model):
    '''Delivers in the order of each sender, which violates causal order.'''

    def start(self, me, processes):
        return Process(me, collections.defaultdict(lambda: 0), [], Phase.IDLE, UNSET)

    def send(self, state, message):
        state.phase = Phase.SENT
        packets = []
        for to in sorted(message.dests):
            state.clock["to", to] += 1  # S1
            packets.append(Packet(state.me, to, message, [state.clock["to", to]]))
        return Step(state, packets)

    def receive(self, state, packet):
        assert state.unset is UNSET
        if packet.control[0] != state.clock.get(packet.sender, 0) + 1:  # R1
            return None
        state.clock[packet.sender] += 1  # R2
        state.log.append(note(packet.sender))
        state.phase = Phase.HEARD
        return Step(state, (), (packet.message,))

class Late(RST):
    def receive(self, state, packet):
        if sum(state.DELIV) == 2:
            self.act(state, packet)
        return super().receive(state, packet)

class Raises(Late):
    def act(self, state, packet):
        raise ArithmeticError(f"{state} gets too much")

class Prints(Late):
    def act(self, state, packet):
        print(state, packet.message[:2])

class WritesToDescriptor(Late):
    def act(self, state, packet):
        os.write(2, b"%d" % packet.sender)

SEEN = set()

class Logs(Late):
    def act(self, state, packet):
        SEEN.add((state, packet))

class Exits(Late):
    def act(self, state, packet):
        os._exit(0)

class Hangs(Late):
    def act(self, state, packet):
        open("hanging", "w").close()
        while True:
            time.sleep(0.01)

FIRST = Note("first", 0)

class ComparesIdentity(RST):
    '''Violates causal order as long as FIRST stays one object.'''

    def start(self, me, processes):
        return super().start(me, processes), FIRST

    def send(self, state, message):
        step = super().send(state[0], message)
        return Step((step.state, state[1]), step.packets)

    def receive(self, state, packet):
        if packet.message.number == 3 and state[1] is FIRST:
            return Step(state, (), (packet.message,))
        step = super().receive(state[0], packet)
        return step and Step((step.state, state[1]), (), step.delivered)

MAIN = os.getpid()

class DiesInWorker(Late):
    def act(self, state, packet):
        if os.getpid() != MAIN:
            os.kill(os.getpid(), 9)

class ImpureInWorker(RST):
    def receive(self, state, packet):
        if os.getpid() != MAIN and os.urandom(1)[0] % 2:
            return None
        return super().receive(state, packet)

class DiffersInWorker(RST):
    def receive(self, state, packet):
        return super().receive(state, packet) if os.getpid() == MAIN else None
"""


@pytest.fixture(autouse=True)
def _models(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    Path("models.py").write_text(MODELS, encoding="utf-8")


def run_check(model: str, workers: int, **options: object) -> tuple[dict[str, object], str]:
    """Return the result as JSON without time and memory, and the steps of its counterexample as text."""
    result = precede.check(model, workers=workers, **{"sends": 3, "dests": "unicast"} | options)
    measures = {"seconds": 0, "peak_memory_bytes": 0, "notes": 0}
    return result.json | measures, str(result.trace and result.trace.steps)


PROBLEMS = {
    "facts": ("ks", {}),
    "violation": ("rst", {"reading": "RST-1b", "engine": "states", "dests": "multicast", "sends": 2}),
    "mutable": ("models.py:Mutable", {"property": "Integrity"}),
    "mutable states": ("models.py:Mutable", {"engine": "states", "dests": "multicast", "sends": 2}),
    "alternatives": ("ks", {"reading": "KS-16b", "dests": "multicast", "channel": "fifo"}),
    "symmetry": ("ks", {"assume_symmetry": True, "dests": "multicast"}),
    "restarts": ("ks", {"sends": 2, "crash": 1, "restart": 1, "property": ["CausalOrder", "Integrity"]}),
    "signals": ("hybrid-buffering", {"sends": 2, "lose": 1}),
    "buffers": ("mattern-fuenfrocken", {"engine": "histories"}),
    "semantic": ("gk", {"dests": None, "sends": 2}),
    "wrapped": ("ks@oldest", {"dests": "multicast", "sends": 2}),
}
STARTS = [("fork", 2), ("fork", 8), ("spawn", 2)]
QUICK = {("facts", "fork", 2), ("mutable states", "fork", 2), ("violation", "fork", 8)}
CASES = [(name, *start) for name in PROBLEMS for start in STARTS]


@pytest.mark.sample(8)
@pytest.mark.parametrize(
    ("name", "start", "workers"), [c if c in QUICK else pytest.param(*c, marks=pytest.mark.slow) for c in CASES]
)
def test_verdicts_counts_labels_and_counterexamples_are_the_same(name, start, workers, monkeypatch) -> None:
    model, options = PROBLEMS[name]
    log = force_workers(monkeypatch, start, processors=workers)
    alone = run_check(model, 1, **options)
    assert not log.pids
    assert run_check(model, workers, **options) == alone
    assert log.merged > 3 and not log.has_given_up and len(log.pids) % workers == 0 and not log.survivors()


@pytest.mark.parametrize("limit", [{}, {"max_states": 300}], ids=["complete", "stopped"])
@pytest.mark.parametrize("start", ["fork", pytest.param("spawn", marks=pytest.mark.slow)])
def test_merging_blocks_while_a_kernel_runs_changes_no_result(start, limit, monkeypatch) -> None:
    collect, early = parallel_calls.ParallelCaller.collect, []

    def collect_when_ready(caller, batch):
        for block in batch.blocks:
            assert batch.pool.wait(block.task, 60)
        collect(caller, batch)
        early.append(batch.done)

    monkeypatch.setattr(parallel_calls.ParallelCaller, "collect", collect_when_ready)
    monkeypatch.setattr("precede.checker.search.histories.closure.BATCH_SIZE", 32)
    force_workers(monkeypatch, start, processors=3)
    assert run_check("ks", 3, engine="histories", **limit) == run_check("ks", 1, engine="histories", **limit)
    assert sum(early) > 50


@pytest.mark.parametrize(("processors", "started"), [(1, 0), (2, 2)])
def test_no_more_workers_start_than_there_are_processors(processors, started, monkeypatch) -> None:
    log = force_workers(monkeypatch, processors=processors)
    run_check("rst", 8, sends=2)
    assert len(log.pids) == started


def test_a_constant_keeps_its_identity_for_any_number_of_workers(monkeypatch) -> None:
    force_workers(monkeypatch)
    assert run_check("models.py:ComparesIdentity", 2, property="CausalOrder")[0]["verdict"] == "violated"


def load_using(expression: str) -> Model:
    Path("using.py").write_text(
        f"{MODELS}\nimport decimal\nclass Using(RST):\n    def internal(self, x):\n        return {expression}"
    )
    return load_model("using.py:Using").model


@pytest.mark.parametrize(
    ("expression", "may_fork", "may_spawn"),
    [
        ("x is UNSET or x is not Phase.IDLE or type(x) is Note or x is True or x.time", True, True),
        ("Mutable", True, True),
        ("x is FIRST", False, True),
        ("[y for y in x if y is not x[0]]", False, True),
        ("x is (FIRST if x else None)", False, True),
        ("id(x)", False, True),
        ("hash(x)", True, False),
        ("decimal.Decimal(x) / 3", True, False),
    ],
)
def test_only_a_model_that_cannot_tell_the_difference_runs_in_workers(expression, may_fork, may_spawn) -> None:
    model = load_using(expression)
    assert (not PureModel(model).identity, not depends_on_interpreter(model)) == (may_fork, may_spawn)


@pytest.mark.every_change
@pytest.mark.parametrize("size", [None, 8])
@job_scope()
def test_a_cache_that_has_created_a_class_is_not_copied(size) -> None:
    module = run_file(Path("models.py")).module
    module.note = functools.lru_cache(size)(eval("lambda name: collections.namedtuple(name, '')", vars(module)))
    model = module.Mutable()
    reachable = [value for _, value in find_variables(model).values()]
    assert dump_with_code(model, model, reachable)
    module.note("New")
    with pytest.raises(pickle.PicklingError, match="cache"):
        dump_with_code(model, model, reachable)


def test_the_error_of_a_model_is_that_of_the_first_failing_call(monkeypatch) -> None:
    log, messages = force_workers(monkeypatch, processors=3), set()
    for workers in (1, 3):
        with pytest.raises(ModelError, match="gets too much") as raised:
            run_check("models.py:Raises", workers)
        messages.add(str(raised.value))
    assert len(messages) == 1 and log.has_given_up and not log.survivors()


@pytest.mark.slow("WritesToDescriptor")
@pytest.mark.parametrize("model", ["Prints", "WritesToDescriptor"])
def test_a_model_prints_as_in_one_process(model, monkeypatch, capfd) -> None:
    log = force_workers(monkeypatch)
    run_check("rst", 1)  # it may announce that it compiles kernels
    capfd.readouterr()
    alone = run_check(f"models.py:{model}", 1, verbose=True), capfd.readouterr()
    shared, printed = run_check(f"models.py:{model}", 2, verbose=True), capfd.readouterr()
    assert shared == alone[0] and log.merged and not printed.out
    if model == "Prints":  # the checks of the contract repeat some calls
        assert [*dict.fromkeys(printed.err.splitlines())] == [*dict.fromkeys(alone[1].err.splitlines())] != []
    assert printed.err


@pytest.mark.slow
def test_a_model_that_changes_a_variable_changes_it_in_this_process(monkeypatch) -> None:
    log, module = force_workers(monkeypatch), run_file(Path("models.py")).module
    seen = module.SEEN
    run_check(module.Logs, 2)
    with_workers = set(seen)
    run_check(module.Logs, 1)
    assert seen == with_workers != set() and log.has_given_up


@pytest.mark.slow
def test_a_killed_worker_does_not_change_the_result(monkeypatch) -> None:
    log = force_workers(monkeypatch)
    assert run_check("models.py:DiesInWorker", 2) == run_check("models.py:DiesInWorker", 1)
    assert len(log.pids) > 4 and not log.survivors()


def test_a_broken_contract_counts_even_if_only_a_worker_sees_it(monkeypatch) -> None:
    force_workers(monkeypatch, block_size=64)
    with pytest.raises(ImpureModel, match="two answers"):
        run_check("models.py:ImpureInWorker", 2, engine="states", dests="multicast")


@pytest.mark.slow
def test_spawned_workers_whose_results_differ_are_not_used(monkeypatch) -> None:
    log = force_workers(monkeypatch, "spawn")
    monkeypatch.setattr(parallel_calls, "COMPARED_BLOCKS", 1)
    assert run_check("models.py:DiffersInWorker", 2) == run_check("models.py:DiffersInWorker", 1)
    assert log.has_given_up


@pytest.mark.slow
def test_the_copy_of_a_model_in_a_spawned_worker_is_called_only_once_too() -> None:
    source = Path(precede.models.ks.__file__).read_text("utf-8").replace("\nfrom .", "\nfrom precede.models.")
    Path("own.py").write_text(source, "utf-8")
    model = load_model("own.py:KS").model
    Path("copy").write_bytes(dump_with_code(model, model, [value for _, value in find_variables(model).values()]))
    code = """
from precede.checker.core.loading.transfer import load_with_code
from precede.checker.core.model_calls.code_analysis.single_calls import PureModel, SingleCaller
SingleCaller(PureModel(load_with_code(open("copy", "rb").read())))  # raises NotAnalysable
"""
    subprocess.run([sys.executable, "-c", code], check=True)


def start_python(code: str, start: str, *arguments: str) -> subprocess.Popen[str]:
    """Run a script without a `__main__` guard, in which `pool` tells what the forced workers do."""
    folder = str(Path(forced_workers.__file__).parents[3])
    head = f"import sys, pytest; sys.path.append({folder!r}); import precede\n"
    head += "from tests.common.support import forced_workers\n"
    Path("script.py").write_text(f"{head}pool = forced_workers.force_workers(pytest.MonkeyPatch(), {start!r})\n{code}")
    pipe = subprocess.PIPE
    return subprocess.Popen(
        [sys.executable, "script.py", *arguments], stdout=pipe, stderr=pipe, text=True, start_new_session=True
    )


def start_command(model: str, start: str, *options: str) -> subprocess.Popen[str]:
    code = "from precede.checker.cli import main\nmain()"
    return start_python(code, start, "check", f"models.py:{model}", "--sends", "3", "--engine", "states", *options)


def assert_session_ends(leader: int) -> None:
    def members() -> list[int]:
        found = []
        for process in psutil.process_iter(["status"]):
            try:
                found += [process.pid] * (os.getsid(process.pid) == leader and process.info["status"] != "zombie")
            except OSError:
                continue
        return found

    deadline = time.monotonic() + 20
    while members() and time.monotonic() < deadline:
        time.sleep(0.05)
    assert not members()


@pytest.mark.slow
def test_spawned_workers_get_the_classes_of_a_script_and_do_not_run_it_again() -> None:
    Path("helper.py").write_text("open('runs', 'a').write('helper ')\nLIMIT = 0\n")
    code = f"""{MODELS}
import helper
open("runs", "a").write("script ")
helper.LIMIT = 1

class Limited(Mutable):
    def receive(self, state, packet):
        import helper as again
        assert helper.LIMIT == again.LIMIT == 1
        return super().receive(state, packet)

measures = dict(seconds=0, peak_memory_bytes=0, notes=0)
one, two = (precede.check(Limited, sends=2, engine="states", workers=n).json | measures for n in (1, 2))
print(one == two, one["verdict"], pool.merged > 3, pool.has_given_up)
"""
    assert start_python(code, "spawn").communicate()[0] == "True violated True False\n"
    assert Path("runs").read_text() == "helper script "


@pytest.mark.slow
@pytest.mark.parametrize("start", ["fork", "spawn"])
def test_a_model_that_ends_python_is_reported_as_in_one_process(start) -> None:
    alone, shared = (start_command("Exits", start, "--workers", workers) for workers in "12")
    assert alone.communicate()[1].splitlines()[-1] == shared.communicate()[1].splitlines()[-1]
    assert alone.returncode == shared.returncode == ModelError.exit_code
    assert_session_ends(shared.pid)


@pytest.mark.slow
@pytest.mark.parametrize("start", ["fork", "spawn"])
@needs_posix
@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM, SIGKILL])
def test_a_signal_ends_a_hanging_model_as_in_one_process_and_leaves_no_worker(start, number) -> None:
    outcomes = []
    for workers in "12":
        Path("hanging").unlink(missing_ok=True)
        child = start_command("Hangs", start, "--workers", workers, "--no-strict")  # a sample would hang first
        while not Path("hanging").exists():
            assert child.poll() is None
            time.sleep(0.02)
        time.sleep(0.5)  # until the earlier blocks are merged
        child.send_signal(number)
        output, errors = child.communicate()
        assert "Traceback" not in errors
        outcomes.append((child.returncode, "the last call of the model was broken off" in output))
        assert_session_ends(child.pid)
    assert outcomes[0] == outcomes[1] and outcomes[0][1] == (number != signal.SIGKILL)


@pytest.mark.slow
@needs_posix
@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM, SIGKILL])
def test_a_signal_ends_a_sample_that_hangs_beside_the_search(number) -> None:
    child = start_command("Hangs", "fork", "--workers", "2")
    while not Path("hanging").exists():
        assert child.poll() is None
        time.sleep(0.02)
    child.send_signal(number)
    _, errors = child.communicate()
    assert child.returncode in ([-number] if number == SIGKILL else [3, 130])  # 130 if the search has not begun
    assert "Traceback" not in errors
    assert_session_ends(child.pid)


@pytest.mark.slow
def test_the_time_limit_ends_a_model_that_hangs_in_a_worker(monkeypatch) -> None:
    log = force_workers(monkeypatch)
    run_check("rst", 1, engine="states")  # loads the kernels
    # The search must reach the call that hangs, also where earlier tests have made this process slow to fork.
    alone, shared = (run_check("models.py:Hangs", n, time_limit=10, engine="states")[0] for n in (1, 2))
    reason, _, place = str(alone["stopped"]).partition(" (")  # the line that a worker runs is not known
    assert reason == shared["stopped"] and "broken off" in reason and "models.py, line" in place
    assert log.pids and not log.survivors()


def test_the_memory_limit_counts_the_workers(monkeypatch) -> None:
    force_workers(monkeypatch)
    hoard, pool = [], ProcessPool()
    with LimitMonitor(Limits(memory_bytes=current_memory() + (50 << 20)), None) as watch:
        assert not watch.must_stop(0, 0, 0, 0)
        watch.replace_pool(pool)
        pool.fork(2, lambda: lambda request: hoard.append(request * (60 << 20)) or b"done")
        pool.submit([task := Task(b"x")], is_urgent=False)
        assert pool.wait(task, 60) and task.reply == b"done"
        assert watch.must_stop(0, 0, 0, 0) and "memory limit" in watch.reason
    assert pool.is_stopped


@pytest.mark.parametrize(
    ("line", "files", "expected"),
    [
        ("0::/a/b", {"a/b/cpu.max": "max 100000", "a/cpu.max": "250000 100000"}, 3),
        ("0::/elsewhere", {"cpu.max": "50000 100000"}, 1),
        ("0::/", {"cpu.max": "max 100000"}, None),
        ("3:cpu,cpuacct:/", {"cpu,cpuacct/cpu.cfs_quota_us": "400", "cpu,cpuacct/cpu.cfs_period_us": "100"}, 4),
        ("3:cpu:/", {"cpu/cpu.cfs_quota_us": "-1", "cpu/cpu.cfs_period_us": "100000"}, None),
    ],
)
def test_the_quota_of_a_container_limits_the_default_number_of_workers(line, files, expected, tmp_path) -> None:
    for name, text in (files | {"membership": f"4:memory:/x\n{line}"}).items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(f"{text}\n")
    assert cpu_quota(tmp_path, tmp_path / "membership") == expected
