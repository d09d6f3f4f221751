"""Times the model checker SPIN on a problem that precede has solved, for `precede bench`.

The folder `promela/` has the algorithms in SPIN's language Promela, and `system.pml` with the network and the
properties. This module writes the bounds as C macros, lets SPIN generate its verifier `pan.c`, compiles and runs that,
and parses its output. The time counts only if SPIN has found exactly as many states and transitions as precede.
"""

from __future__ import annotations

import re
import shutil
from pathlib import Path

from precede.checker.core.bounds import Bounds
from precede.checker.support.errors import EnvironmentProblem
from precede.checker.support.files import temporary_folder
from precede.checker.support.portable import free_memory
from precede.checker.support.subprocesses import Usage, run_measured
from .measurement import Measurement, Timing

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
    sends = [f"SEND({i}, {sum(1 << d - 1 for d in to)})" for i in processes for to in bounds.destination_sets(i + 1)]
    receipts = [f"RECEIVE({j}, {m})" for j in processes for m in range(bounds.sends)]
    return (
        f"#define N {bounds.processes}\n"
        f"#define SENDS {bounds.sends}\n"
        f"#define SET {'short' if bounds.processes * bounds.sends < 16 else 'int'}\n"
        f"#define FOR_ALL(test, j, M) ({' && '.join(f'test({k}, j, M)' for k in processes)})\n"
        f"#define STEPS {' '.join(sends + receipts)}\n"
    )


def measure_spin(reference: Measurement, bounds: Bounds) -> Measurement:
    """Measure SPIN on the problem that precede solved in `reference`, which also sizes SPIN's hash table.

    Raises EnvironmentProblem if SPIN or the compiler fails, or if SPIN's verdict or counts differ from precede's.
    """
    hash_bits = max(12, reference.distinct_states.bit_length() + 1)
    text, build_time, search = _build_and_search(reference.model, bounds, "-O3", hash_bits)
    text = text.replace("reached -DMEMLIM bound", "out of memory")
    if problem := re.search(r"^pan:(?:\d+:)? (assertion violated|invalid end state|out of memory)", text, re.M):
        raise EnvironmentProblem(f"SPIN did not explore the whole bound: {problem[1]}")
    states, transitions = _parse_count(text, "states, stored"), _parse_count(text, "transitions")
    # SPIN prints eight digits, and counts the initial state as a transition
    if (states, transitions) != (float(f"{reference.distinct_states:.8g}"), float(f"{reference.transitions + 1:.8g}")):
        raise EnvironmentProblem(
            f"SPIN found {states:,} states and {transitions - 1:,} transitions, but precede "
            f"{reference.distinct_states:,} and {reference.transitions:,}, so their times cannot be compared"
        )
    version = re.search(r"Spin Version ([\d.]+)", text)
    tool, seconds = f"SPIN {version[1]}" if version else "SPIN", max(0.001, round(search.seconds, 3))
    numbers = states, transitions - 1, seconds, search.peak_memory_bytes
    return Measurement(reference.model, tool, *numbers, compile_seconds=round(build_time, 3))


def time_spin_to_bug(model: str, bounds: Bounds) -> Timing:
    """Time SPIN from the Promela source to its first violation, which it does not shrink.

    The compiler does not optimise, since that would take longer than it saves. Raises EnvironmentProblem.
    """
    text, build_time, search = _build_and_search(model, bounds, "-O0", hash_bits=20)
    if not re.search(r"^pan:(?:\d+:)? assertion violated", text, re.M):
        raise EnvironmentProblem("SPIN found no violation")
    seconds, note = round(build_time + search.seconds, 3), f"with {build_time:.1f} s to compile"
    return Timing("violated", _parse_count(text, "states, stored"), seconds, search.peak_memory_bytes, note)


def _build_and_search(model: str, bounds: Bounds, optimisation: str, hash_bits: int) -> tuple[str, float, Usage]:
    """Return the output of SPIN's verifier, the seconds to build it, and the usage of its search."""
    with temporary_folder("precede-spin-") as name:
        folder = Path(name)
        for file in PROMELA_FOLDER.glob("*.pml"):
            shutil.copyfile(file, folder / file.name)
        shutil.copyfile(PROMELA_FOLDER / f"{model}.pml", folder / "algorithm.pml")
        (folder / "bound.h").write_text(generate_bound_header(bounds))
        memory_limit = f"-DMEMLIM={free_memory() >> 20}"  # it then stops, instead of swapping
        compiler = "gcc", optimisation, *COMPILER_OPTIONS, memory_limit, "-o", "pan", "pan.c"
        build_time = sum(_run_program(folder, *words)[1].seconds for words in (("spin", "-a", "system.pml"), compiler))
        text, search = _run_program(folder, str(folder / "pan"), "-n", f"-w{hash_bits}")
    return text, build_time, search


def _parse_count(text: str, label: str) -> int:
    found = re.search(rf"^ *(\d+(?:\.\d+)?(?:e\+\d\d)?) {label}", text, re.M)
    if found is None:
        raise EnvironmentProblem(f"SPIN's output has no count of `{label}`")
    return int(float(found[1]))


def _run_program(folder: Path, *command: str) -> tuple[str, Usage]:
    """Run a program in `folder`, and return its output and usage. Raises EnvironmentProblem if it fails."""
    with (folder / "output").open("w+", errors="backslashreplace") as output:
        usage = run_measured(command, cwd=folder, stdout=output, stderr=output)
        output.seek(0)
        text = output.read()
    if usage.exit_code:
        first_line = text.strip().partition("\n")[0][:200] or "no output"
        raise EnvironmentProblem(
            f"{Path(command[0]).name} ended with {usage.exit_code} ({first_line}); --against tlc leaves SPIN out"
        )
    return text, usage
