"""Times the model checker SPIN on a problem that precede has solved, for `precede bench`.

The folder `promela/` has the algorithms in SPIN's language Promela, and `system.pml` with the network and the
properties. This module writes the bounds as C macros, lets SPIN generate its verifier `pan.c`, compiles and runs that,
and parses its output. The time counts only if SPIN has found exactly as many states as precede, and transitions too
if precede has just counted them.
"""

import re
import shutil
from dataclasses import replace
from pathlib import Path
from typing import NamedTuple

from precede.checker.core.bounds import Bounds
from precede.checker.support.errors import EnvironmentProblem
from precede.checker.support.files import temporary_folder
from precede.checker.support.portable import free_memory
from precede.checker.support.subprocesses import Usage
from .measurement import Measurement, Timing, run_with_cpu_time

PROMELA_FOLDER = Path(__file__).with_name("promela")
MODELS = ("ks", "rst")
MAX_PROCESSES = 6
"""Every destination set is a statement of the model, and more of them take minutes to compile."""
MAX_MESSAGES = 30
"""A set of messages is a signed 32-bit integer, with `sends` bits for each process."""

COMPILER_OPTIONS = ("-w", "-DSAFETY", "-DNOREDUCE", "-DNOFAIR", "-DNOBOUNDCHECK", "-DNOCOMP")
"""The fastest options that we found for a search that stores every state in full."""


def find_missing_program() -> str | None:
    """Return a phrase that names a program that SPIN needs and that is not installed; None if all are."""
    return next((f"`{name}` is not on the PATH" for name in ("spin", "gcc") if shutil.which(name) is None), None)


def explain_unsupported(model: str, bounds: Bounds) -> str | None:
    """Return why the Promela models cannot express this problem; None if they can."""
    if model not in MODELS:
        return f"there are Promela models of {' and '.join(MODELS)} only"
    if bounds != Bounds(bounds.processes, bounds.sends, dests=bounds.dests, groups=bounds.groups):
        return "the Promela models have reliable, unordered channels only"
    if bounds.processes > MAX_PROCESSES or bounds.processes * bounds.sends > MAX_MESSAGES:
        return f"the Promela models take up to {MAX_PROCESSES} processes, and processes x sends up to {MAX_MESSAGES}"
    return None


def generate_bound_header(bounds: Bounds) -> str:
    """Generate the file `bound.h` that `system.pml` includes. Processes are numbered from 0 there.

    `SET` is the integer type that holds a set of messages, and `FOR_ALL` applies a test to every process. `STEPS` lists
    all possible steps: `SEND(sender, destinations as a bit mask)` and `RECEIVE(process, index of a message)`.
    """
    processes = range(bounds.processes)
    sends = []
    for sender in processes:
        for destinations in bounds.destination_sets(sender + 1):  # `bounds` numbers the processes from 1
            mask = sum(1 << (destination - 1) for destination in destinations)
            sends.append(f"SEND({sender}, {mask})")
    receipts = [f"RECEIVE({j}, {m})" for j in processes for m in range(bounds.sends)]
    return (
        f"#define N {bounds.processes}\n"
        f"#define SENDS {bounds.sends}\n"
        f"#define SET {'short' if bounds.processes * bounds.sends < 16 else 'int'}\n"
        f"#define FOR_ALL(test, j, M) ({' && '.join(f'test({k}, j, M)' for k in processes)})\n"
        f"#define STEPS {' '.join(sends + receipts)}\n"
    )


class SpinRun(NamedTuple):
    """The output of SPIN's verifier, and what its search and its compilation took. A processor time may be unknown."""

    text: str
    search: Usage
    cpu_seconds: float | None
    compile_seconds: float
    compile_cpu_seconds: float | None

    @property
    def tool(self) -> str:
        """SPIN's name with its version."""
        version = re.search(r"Spin Version ([\d.]+)", self.text)
        return f"SPIN {version[1]}" if version else "SPIN"

    @property
    def states(self) -> int:
        """The number of states. Raises EnvironmentProblem if the output lacks it."""
        return _parse_count(self.text, "states, stored")

    @property
    def transitions(self) -> int:
        """The number of transitions, without the initial state, which SPIN counts as one."""
        return _parse_count(self.text, "transitions") - 1


def run_spin(model: str, bounds: Bounds, states: int, transitions: int | None) -> SpinRun:
    """Run SPIN on a problem with so many `states`, which also sizes its hash table, and `transitions`, if known.

    Raises EnvironmentProblem if SPIN or the compiler fails, or if SPIN finds a violation or other counts.
    """
    run = _build_and_search(model, bounds, "-O3", hash_bits=max(12, states.bit_length() + 1))
    text = run.text.replace("reached -DMEMLIM bound", "out of memory")
    if problem := re.search(r"^pan:(?:\d+:)? (assertion violated|invalid end state|out of memory)", text, re.M):
        raise EnvironmentProblem(f"SPIN did not explore the whole bound: {problem[1]}")
    found = f"{run.states:,} states and {run.transitions:,} transitions"
    has_transitions = transitions is None or run.transitions + 1 == _round_as_spin(transitions + 1)
    if run.states != _round_as_spin(states) or not has_transitions:
        expected = f"{states:,}" if transitions is None else f"{states:,} and {transitions:,}"
        raise EnvironmentProblem(f"SPIN found {found}, but precede {expected}, so their times cannot be compared")
    return run


def _round_as_spin(count: int) -> int:
    """SPIN prints eight digits."""
    return int(float(f"{count:.8g}"))


def measure_spin(reference: Measurement, bounds: Bounds) -> Measurement:
    """Measure SPIN on the problem that precede solved in `reference`. Raises the errors of `run_spin`."""
    run = run_spin(reference.model, bounds, reference.distinct_states, reference.transitions)
    numbers = run.states, run.transitions, max(0.001, round(run.search.seconds, 3)), run.search.peak_memory_bytes
    return Measurement(reference.model, run.tool, *numbers, compile_seconds=round(run.compile_seconds, 3))


def time_spin(model: str, bounds: Bounds, states: int, transitions: int | None) -> Timing:
    """Time SPIN's search, and its compilation apart. The arguments and errors are those of `run_spin`."""
    run = run_spin(model, bounds, states, transitions)
    note = f"{run.tool} uses one core, and took another {run.compile_seconds:.1f} s to compile"
    timing = Timing("holds", run.states, max(0.001, round(run.search.seconds, 3)), run.search.peak_memory_bytes, note)
    return replace(timing, cpu_seconds=run.cpu_seconds, compile_cpu_seconds=run.compile_cpu_seconds)


def time_spin_to_bug(model: str, bounds: Bounds) -> Timing:
    """Time SPIN from the Promela source to its first violation, which it does not shrink.

    The compiler does not optimise, since that would take longer than it saves. Raises EnvironmentProblem.
    """
    run = _build_and_search(model, bounds, "-O0", hash_bits=20)
    if not re.search(r"^pan:(?:\d+:)? assertion violated", run.text, re.M):
        raise EnvironmentProblem("SPIN found no violation")
    seconds, note = round(run.compile_seconds + run.search.seconds, 3), f"with {run.compile_seconds:.1f} s to compile"
    cpu_seconds = _add_cpu_seconds(run.compile_cpu_seconds, run.cpu_seconds)
    return Timing("violated", run.states, seconds, run.search.peak_memory_bytes, note, cpu_seconds=cpu_seconds)


def _add_cpu_seconds(*parts: float | None) -> float | None:
    return round(sum(part or 0 for part in parts), 3) or None


def _build_and_search(model: str, bounds: Bounds, optimisation: str, hash_bits: int) -> SpinRun:
    with temporary_folder("precede-spin-") as name:
        folder = Path(name)
        for file in PROMELA_FOLDER.glob("*.pml"):
            shutil.copyfile(file, folder / file.name)
        shutil.copyfile(PROMELA_FOLDER / f"{model}.pml", folder / "algorithm.pml")
        (folder / "bound.h").write_text(generate_bound_header(bounds))
        memory_limit = f"-DMEMLIM={free_memory() >> 20}"  # it then stops, instead of swapping
        compiler = "gcc", optimisation, *COMPILER_OPTIONS, memory_limit, "-o", "pan", "pan.c"
        _, generation, generation_cpu = _run_program(folder, "spin", "-a", "system.pml")
        _, compilation, compilation_cpu = _run_program(folder, *compiler)
        searched = _run_program(folder, str(folder / "pan"), "-n", f"-w{hash_bits}")
    build_seconds = generation.seconds + compilation.seconds
    return SpinRun(*searched, build_seconds, _add_cpu_seconds(generation_cpu, compilation_cpu))


def _parse_count(text: str, label: str) -> int:
    found = re.search(rf"^ *(\d+(?:\.\d+)?(?:e\+\d\d)?) {label}", text, re.M)
    if found is None:
        raise EnvironmentProblem(f"SPIN's output has no count of `{label}`")
    return int(float(found[1]))


def _run_program(folder: Path, *command: str) -> tuple[str, Usage, float | None]:
    """Run a program in `folder`, and return its output, usage and processor time. Raises EnvironmentProblem."""
    with (folder / "output").open("w+", errors="backslashreplace") as output:
        usage, cpu_seconds = run_with_cpu_time(command, cwd=folder, stdout=output, stderr=output)
        output.seek(0)
        text = output.read()
    if usage.exit_code:
        first_line = text.strip().partition("\n")[0][:200] or "no output"
        raise EnvironmentProblem(
            f"{Path(command[0]).name} ended with {usage.exit_code} ({first_line}); --against tlc leaves SPIN out"
        )
    return text, usage, cpu_seconds
