"""Check that a refactoring changes no answer: run the same commands with an earlier commit and with the working tree.

Exit codes and JSON documents, and so all verdicts and counts, must be equal. Timings and the version are left out. A
field that only the working tree has is listed, but is no difference. The exit code is 1 if anything differs.
"""

from __future__ import annotations

import argparse
import io
import json
import os
import shlex
import shutil
import subprocess
import sys
import tarfile
import tempfile
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import redirect_stderr, redirect_stdout
from pathlib import Path
from typing import Any, NamedTuple

ROOT = Path(__file__).resolve().parents[1]
SOURCE_FOLDERS = ("checker", "models", "proofs", "tla")
MEASUREMENTS = ("seconds", "memory_bytes", "per_second")
"""The endings of the names of fields that differ from run to run."""
INCIDENTAL_FIELDS = {"tool", "file", "machine"}
"""Fields that name the version, or the place of its sources."""

SEARCHES = (
    "--sends 3",
    "--sends 3 --engine states",
    "--sends 3 --engine states --search dfs",
    "--sends 3 --symmetry",
    "--sends 3 --fingerprints",
    "--sends 3 --search random --walks 200",
    "--sends 3 --search directed --runs 100",
    "--sends 2 --channel fifo",
    "--sends 2 --self network",
    "--sends 2 --duplicate 1",
    "--sends 2 --lose 1",
    "--sends 2 --crash 1 --partial-sends",
    "--sends 2 --crash 1 --restart 1",
    "--sends 2 --sizes",
    "--engine z3 --steps 4",
)
"""The options of `check` that are tried on each of the papers' algorithms."""
PAPER_MODELS = ("rst", "ks", "jang", "gk", "sa")
OTHER_COMMANDS = (
    "list",
    "check cykas --silence 2",
    "check --program 'python3 tests/released/f77ba0f7/eager.py' --sends 2",
    "check --replica tests/released/f77ba0f7/register.py:Register",
    "trace replay tests/released/f77ba0f7/trace.json",
    "ablate rst --sends 2",
    "ablate ks --sends 2",
    "compare ks jang --sends 2",
    "minimal ks --sends 2",
    "prove bss --seeds 1",
    "prove rst --seeds 1",
    "prove rst --reading RST-1b",
    "prove C-KS-L1 --seeds 1",
    "tlc rst --sends 2",
    "tlc tests/released/f77ba0f7/Chat.tla --invariant InOrder",
    "explore ks --sends 2 --out explored",
    *(f"study simulate {model} --engine {engine}" for model in PAPER_MODELS for engine in ("model", "kernel")),
    "study compare rst ks jang sa --processes 4 --seeds 1 --measured 20 --warmup 5",
)
LOG_FOLDERS = ("tests/data/logs", "tests/data/telemetry")


class Difference(NamedTuple):
    """A field, by its path, with its value before and after."""

    path: str
    before: Any
    after: Any


ABSENT = "(absent)"


def list_commands() -> list[str]:
    """Return the commands: every built-in model, each reading once, every kind of search, and every other job."""
    from precede.models.catalog import CATALOG

    commands = [f"check {name} --sends 2" for name in CATALOG]
    first_model_by_reading: dict[str, str] = {}
    for name in CATALOG:
        for field, reading in CATALOG[name].readings().values():
            for letter in reading.variants.keys() - {field.default}:
                first_model_by_reading.setdefault(f"{reading.id}{letter}", name)
    commands += [f"check {name} --sends 2 --reading {id}" for id, name in sorted(first_model_by_reading.items())]
    commands += [f"check {name} {search}" for name in PAPER_MODELS for search in SEARCHES]
    logs = [path.relative_to(ROOT) for folder in LOG_FOLDERS for path in sorted((ROOT / folder).iterdir())]
    return [*commands, *OTHER_COMMANDS, *(f"audit {log} --verbose" for log in logs)]


def run_commands(commands: list[str]) -> dict[str, Any]:
    """Run the commands with the precede that this process imports; return the exit code and the JSON of each."""
    from precede.checker.cli import run

    answers, output = {}, Path("answer.json")
    for command in commands:
        output.unlink(missing_ok=True)
        with redirect_stdout(io.StringIO()), redirect_stderr(io.StringIO()):
            exit_code = run([*shlex.split(command), "--json", str(output)])
        document = output.read_text().replace(str(Path.cwd()), ".") if output.exists() else "null"
        answers[command] = {"exit code": exit_code, "json": json.loads(document)}
    return answers


def install_sources(commit: str | None, folder: Path) -> None:
    """Lay out the sources of a commit, or else of the working tree, as the package `precede` in the folder."""
    package = folder / "precede"
    if commit is None:
        for name in SOURCE_FOLDERS:
            shutil.copytree(ROOT / name, package / name)
    else:
        archive = subprocess.check_output(["git", "archive", commit, *SOURCE_FOLDERS], cwd=ROOT)
        with tarfile.open(fileobj=io.BytesIO(archive)) as sources:
            sources.extractall(package)
    shutil.copytree(package / "checker" / "entrance", package, dirs_exist_ok=True)


def collect_answers(commit: str | None, commands: list[str]) -> dict[str, Any]:
    """Run the commands with the sources of a commit, or else of the working tree, in a process of their own."""
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name).resolve()
        install_sources(commit, folder / "sources")
        (folder / "tests").symlink_to(ROOT / "tests")
        program = (
            "import json, pathlib, sys, compare_answers\n"
            "answers = compare_answers.run_commands(json.load(sys.stdin))\n"
            "pathlib.Path('answers.json').write_text(json.dumps(answers))"
        )
        search_path = os.pathsep.join([str(folder / "sources"), str(Path(__file__).resolve().parent)])
        environment = os.environ | {"PYTHONPATH": search_path, "PYTHONHASHSEED": "0"}
        arguments = [sys.executable, "-c", program]
        subprocess.run(arguments, input=json.dumps(commands), text=True, cwd=folder, env=environment, check=True)
        return dict(json.loads((folder / "answers.json").read_text()))


def find_differences(before: Any, after: Any, path: str = "") -> Iterator[Difference]:
    """Yield the fields that were added, removed or changed, except measurements."""
    if isinstance(before, dict) and isinstance(after, dict):
        for name in before | after:
            if name not in INCIDENTAL_FIELDS and not name.endswith(MEASUREMENTS):
                yield from find_differences(before.get(name, ABSENT), after.get(name, ABSENT), f"{path}/{name}")
    elif isinstance(before, list) and isinstance(after, list) and len(before) == len(after):
        for old, new in zip(before, after, strict=True):
            yield from find_differences(old, new, f"{path}[]")
    elif before != after:
        yield Difference(path, before, after)


def main() -> int:
    """Compare the answers, print the differences, and return the exit code."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("commit", help="the commit before the refactoring")
    parser.add_argument("--only", default="", metavar="TEXT", help="run only the commands that contain this text")
    options = parser.parse_args()
    commands = [command for command in list_commands() if options.only in command]
    if not commands:
        parser.error(f"no command contains {options.only!r}")
    print(f"running {len(commands)} commands with {options.commit} and with the working tree", flush=True)
    with ThreadPoolExecutor(2) as pool:
        before, after = pool.map(collect_answers, (options.commit, None), (commands, commands))

    added_fields, differing = set(), 0
    for command in commands:
        differences = list(find_differences(before[command], after[command]))
        added_fields |= {each.path.rpartition("/")[2] for each in differences if each.before is ABSENT}
        if changed := [each for each in differences if each.before is not ABSENT]:
            differing += 1
            print(f"precede {command}")
            for path, old, new in changed:
                print(f"  {path}: {old!r:.200} -> {new!r:.200}")
    failing = sum(before[command]["json"] is None for command in commands)
    print(f"new fields: {', '.join(sorted(added_fields)) or 'none'}")
    print(f"{differing} of {len(commands)} commands differ; {failing} wrote no JSON before, so only exit codes count")
    return 1 if differing else 0


if __name__ == "__main__":
    sys.exit(main())
