"""Check that a refactoring changes no answer: run the same commands with an earlier commit and with the working tree.

Exit codes and JSON documents, and so all verdicts and counts, must be equal. Timings and the version are left out. A
field that only the working tree has is listed, but is no difference. The exit code is 1 if anything differs.

With --promise, the commit is the last release. Only what breaks a program that follows its manual counts: another exit
code, or the loss of a name or of a JSON field that the manual shows (docs/compatibility.md). The release run does this,
by a test. A command `python FILE` runs a program in users' style, which must also print the same. `flags COMMAND` and
`import PATH` list the names that a command or an import path of the manual offers.

Besides precede's own commands there are `formulas MODEL`, `symmetry MODEL` and `tla MODEL`, which only translate or
analyse a model, and so are quick. answers.py computes all answers. Those of a commit are cached.
"""

import argparse
import ast
import difflib
import hashlib
import io
import json
import os
import re
import shutil
import subprocess
import sys
import tarfile
import tempfile
from collections.abc import Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from functools import cache
from pathlib import Path
from typing import Any, NamedTuple

ROOT = Path(__file__).resolve().parents[1]
WORKER = Path(__file__).resolve().with_name("answers.py")
CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "precede-answers"
SOURCE_FOLDERS = ("checker", "models", "proofs", "tla")
MEASUREMENTS = ("seconds", "memory_bytes", "per_second")
"""The endings of the names of fields that differ from run to run."""
INCIDENTAL_FIELDS = {"tool", "file", "machine"}
"""Fields that name the version, or the place of its sources."""
ONE_SLIP = "check tests/cases/check/asymmetric.py:OneSlip --symmetry --engine states"
NO_ROW = "prove tests/cases/prove/unproved/norow.py:NoRow --seeds 1 --sends 2"
PROGRAMS = "tests/cases/promise"
"""The folder of the Python programs, `run_*.py`, and of their modules. They print no text for people."""
EXACT_PARTS = {"/exit code", "/standard output", "/json"}
"""The parts of an answer that must stay as they are, except that a JSON document is compared by its fields."""
LAST_RELEASE = "f0bdf146"
"""Its manual gives the names and the models to compare. When it changes, empty `INTENDED_BREAKS`."""
INTENDED_BREAKS = {
    "import precede /names/ReplayResult/ending": "the verdict of a regression test judges the whole repair",
    "import precede /names/ReplayResult/is_prevented": "a regression test skips the steps that have become impossible",
    "import precede.runtime /names/Core/accepts": "only peers of 0.15 had other descriptions, and they are refused",
    **{
        f"python {PROGRAMS}/run_{name}.py /standard output": "the user's properties are sampled beyond the bound"
        for name in ("class", "collect")
    },
}
"""The commands, or single parts of their answers, that may break the promise, each with the reason."""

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
MODEL_KINDS = ("ks", "gk", "sa")
"""A direct model, one with semantic order, and one with signals. The kind decides the engine, and so the fields."""
LONG_VIOLATIONS = (
    "tests/cases/speed/trigger.py --lose 1",
    "tests/cases/speed/trigger.py --lose 1 --property CausalOrder --property Delivery",
    "tests/cases/speed/trigger.py --lose 1 --search directed",
    "tests/cases/speed/deep.py:RareOrder --sends 6",
    "tests/cases/speed/deep.py:RoomForFour --sends 6",
    "tests/cases/speed/deep.py:RoomForFour --sends auto",
    "tests/cases/speed/deep.py:ThreeBits --sends 8",
    "tests/cases/speed/sequencer.py",
    "tests/cases/beyond/both.py:Stale --crash 1",
    "manual/README/thrifty.py:Thrifty --processes 4 --sends 8",
    "manual/README/clocks.py:Clocks --sends 9 --lose 1 --time-limit 20",
    "rst --sends 4 --lose 1 --duplicate 1",
    "rst --sends 5 --reading RST-1b",
)
"""Checks that are violated, and long enough for directed runs, which may end them."""
OTHER_COMMANDS = (
    "list",
    ONE_SLIP,
    "check tests/cases/speed/deep.py:Right --sends 5",
    "check cykas --silence 2",
    "check --program 'python3 tests/released/inputs/eager.py' --sends 2",
    "check --replica tests/released/inputs/register.py:Register",
    "trace replay tests/released/0.5-f77ba0f7/trace.json",
    "ablate rst --sends 2",
    "ablate ks --sends 2",
    "compare ks jang --sends 2",
    "minimal ks --sends 2",
    "prove bss --seeds 1",
    "prove rst --seeds 1",
    "prove rst --reading RST-1b",
    NO_ROW,
    "prove C-KS-L1 --seeds 1",
    "tlc rst --sends 2",
    "tlc tests/released/inputs/Chat.tla --invariant InOrder",
    "explore ks --sends 2 --out explored",
    *(f"study simulate {model} --engine {engine}" for model in PAPER_MODELS for engine in ("model", "kernel")),
    "study compare rst ks jang sa --processes 4 --seeds 1 --measured 20 --warmup 5",
)
LOG_FOLDERS = ("tests/data/logs", "tests/data/telemetry")

USER_PAGE = re.compile(r"(README|(docs|models)/(?!internals/|contributing).*)\.md")
CODE = re.compile(r"^```.*?^```|`[^`\n]+`", re.DOTALL | re.MULTILINE)
MANUAL_FILE = re.compile(r"^```python\n(# ([\w-]+\.py)\n.*?)^```$", re.DOTALL | re.MULTILINE)
TEST_MODELS = (
    *(f"tests/cases/{folder}/**/*.py" for folder in ("faults", "minimal", "natural", "prove")),
    *(f"tests/common/fixtures/{name}.py" for name in ("holdback_*", "ordinary_styles", "provable*", "symmetry_models")),
)
"""The files of the tests that have models in users' style."""
PROVED_MODELS = ("manual/", "tests/cases/natural/", "tests/cases/prove/styles/", "tests/cases/prove/plain_")
"""The beginnings of the paths of those that are also proved. Proofs of all would take hours."""
MAX_DIFF_LINES = 12


class Difference(NamedTuple):
    """A field, by its path, with its value before and after."""

    path: str
    before: Any
    after: Any


ABSENT = "(absent)"


def open_archive(commit: str, *paths: str) -> tarfile.TarFile:
    """Return these files and folders of a commit."""
    return tarfile.open(fileobj=io.BytesIO(subprocess.check_output(["git", "archive", commit, *paths], cwd=ROOT)))


@cache
def read_manual() -> dict[str, str]:
    """Return the text of each page for users of the last release, by its path."""
    with open_archive(LAST_RELEASE, "*.md") as archive:
        pages = filter(USER_PAGE.fullmatch, archive.getnames())
        return {page: archive.extractfile(page).read().decode() for page in pages}


@cache
def find_in_manual(pattern: str) -> frozenset[str]:
    """Return the matches of a regular expression in the code that the manual shows, in blocks or in the text."""
    code = "\n".join(CODE.findall("\n".join(read_manual().values())))
    return frozenset(re.findall(pattern, code))


@cache
def read_model_files() -> dict[str, str]:
    """Return the text of each file with models in users' style, by its path. The manual's are in `manual/PAGE/`."""
    paths = sorted(path for pattern in TEST_MODELS for path in ROOT.glob(pattern))
    files = {str(path.relative_to(ROOT)): path.read_text() for path in paths}
    for page, content in read_manual().items():
        files |= {f"manual/{page.removesuffix('.md')}/{name}": text for text, name in MANUAL_FILE.findall(content)}
    return files


def list_user_models() -> list[str]:
    """Return the models of these files as `path.py:Class`. They are recognised by the names of their base classes."""
    from precede.models.catalog import CLASSES

    bases = {
        (path, node.name): {word for base in node.bases for word in re.findall(r"\w+", ast.unparse(base))}
        for path, text in read_model_files().items()
        for node in ast.parse(text).body
        if isinstance(node, ast.ClassDef)
    }
    models = {"Model", *(location.rpartition(".")[2] for location in CLASSES.values())}
    while subclasses := {name for (_, name), names in bases.items() if names & models} - models:
        models |= subclasses
    return [f"{path}:{name}" for (path, name), names in bases.items() if names & models]


def list_promised_commands() -> list[str]:
    """Return the commands for --promise: the manual's names and models, each kind of search and job, and programs."""
    commands = [f"flags {name}" for name in sorted(find_in_manual(r"\bprecede ([a-z][a-z-]*)"))]
    commands += [f"import {path}" for path in sorted(find_in_manual(r"\bprecede(?:\.\w+)*"))]
    commands += [f"check {model} --sends 2 --strict" for model in list_user_models() if model.startswith("manual/")]
    commands += [f"check {name} {search}" for name in MODEL_KINDS for search in SEARCHES]
    commands += [f"check {arguments}" for arguments in LONG_VIOLATIONS]
    commands += [f"python {PROGRAMS}/{file.name}" for file in sorted((ROOT / PROGRAMS).glob("run_*.py"))]
    logs = [path.relative_to(ROOT) for folder in LOG_FOLDERS for path in sorted((ROOT / folder).iterdir())]
    return [*commands, *OTHER_COMMANDS, *(f"audit {log} --verbose" for log in logs)]


def list_commands() -> list[str]:
    """Return all commands: those for --promise, every built-in model, each reading once, and users' models."""
    from precede.models.catalog import CATALOG

    commands = [f"check {name} --sends 2" for name in CATALOG]
    first_model_by_reading: dict[str, str] = {}
    for name in CATALOG:
        for field, reading in CATALOG[name].readings().values():
            for letter in reading.variants.keys() - {field.default}:
                first_model_by_reading.setdefault(f"{reading.id}{letter}", name)
    commands += [f"check {name} --sends 2 --reading {id}" for id, name in sorted(first_model_by_reading.items())]
    commands += [f"check {name} {search}" for name in PAPER_MODELS if name not in MODEL_KINDS for search in SEARCHES]
    commands += list_promised_commands()
    models = list_user_models()
    commands += [f"{kind} {model}" for kind in ("formulas", "symmetry", "tla") for model in (*CATALOG, *models)]
    commands += [f"check {model} --sends 2" for model in models if not model.startswith("manual/")]
    return [*commands, *(f"prove {model} --seeds 1" for model in models if model.startswith(PROVED_MODELS))]


def select_commands(commands: list[str], texts: list[str]) -> list[str]:
    """Keep the commands that contain all these texts. A text that is the name of a command matches only that name."""
    names = {command.split()[0] for command in commands}
    return [
        command
        for command in commands
        if all(command.split()[0] == text if text in names else text in command for text in texts)
    ]


def read_inputs(command: str) -> list[bytes]:
    """Return the contents of the files that a command names, and of the files with models that these import."""
    files = read_model_files()
    named = [PROGRAMS] if PROGRAMS in command else re.findall(r"(?:tests|manual)/[\w./-]+", command)
    models = [path for path in named if path in files]
    for path in models:  # grows
        imported = re.findall(r"\w+", " ".join(re.findall(r"^(?:from|import) .*", files[path], re.MULTILINE)))
        models += [other for other in files if Path(other).stem in imported and other not in models]
    others = [file for path in named for file in (ROOT / path, *sorted((ROOT / path).rglob("*"))) if file.is_file()]
    return [*(files[path].encode() for path in models), *(file.read_bytes() for file in others)]


def name_answer_file(command: str) -> str:
    """Return the name of the file for a command's answer: a digest of all that it depends on, except the sources."""
    parts = [command.encode(), sys.version.encode(), WORKER.read_bytes(), *read_inputs(command)]
    return hashlib.sha256(b"\0".join(parts)).hexdigest() + ".json"


def install_sources(commit: str | None, folder: Path) -> None:
    """Lay out the sources of a commit, or else of the working tree, as the package `precede` in the folder."""
    package = folder / "precede"
    if commit is None:
        for name in SOURCE_FOLDERS:
            shutil.copytree(ROOT / name, package / name)
    else:
        with open_archive(commit, *SOURCE_FOLDERS) as sources:
            sources.extractall(package)
    shutil.copytree(package / "checker" / "entrance", package, dirs_exist_ok=True)


def compute_answers(commit: str | None, answer_files: Mapping[str, Path]) -> None:
    """Write each command's answer into its file, with the sources of a commit or else of the working tree."""
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name).resolve()
        install_sources(commit, folder / "sources")
        (folder / "tests").symlink_to(ROOT / "tests")
        for path, text in read_model_files().items():
            if path.startswith("manual/"):
                (folder / path).parent.mkdir(parents=True, exist_ok=True)
                (folder / path).write_text(text)
        search_path = os.pathsep.join([str(folder / "sources"), str(folder)])
        environment = os.environ | {"PYTHONPATH": search_path, "PYTHONHASHSEED": "0"}
        work = json.dumps(answer_files, default=str)
        subprocess.run([sys.executable, WORKER], input=work, text=True, cwd=folder, env=environment, check=True)


def collect_answers(commit: str | None, commands: list[str]) -> dict[str, Any]:
    """Return the answers of a commit, from the cache where it has them; or else those of the working tree."""
    with tempfile.TemporaryDirectory() as scratch:
        folder = Path(scratch) if commit is None else CACHE / commit
        folder.mkdir(parents=True, exist_ok=True)
        files = {command: folder / name_answer_file(command) for command in commands}
        if missing := {command: file for command, file in files.items() if not file.exists()}:
            compute_answers(commit, missing)
        return {command: json.loads(file.read_text()) for command, file in files.items()}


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


def find_breaks(before: Any, after: Any, path: str = "") -> Iterator[Difference]:
    """Yield what breaks a program that reads the answer: another exit code or output, or a lost name or field."""
    name = path.rpartition("/")[2]
    if isinstance(before, dict) and isinstance(after, dict):
        for field, value in before.items():
            yield from find_breaks(value, after.get(field, ABSENT), f"{path}/{field}")
    elif isinstance(before, list) and isinstance(after, list):
        for old, new in zip(before, after, strict=False):
            yield from find_breaks(old, new, f"{path}[]")
    elif after is ABSENT:
        # The site lists all flags and public names, but not all fields, and nothing else of a module.
        if not path.startswith(("/json/", "/defined/")) or name in find_in_manual(r"\w+"):
            yield Difference(path, before, after)
    elif before not in (after, None) and path in EXACT_PARTS:
        yield Difference(path, before, after)


def format_difference(difference: Difference) -> str:
    """Show a changed field: two values, or for texts of several lines the beginning of their diff."""
    path, old, new = difference
    if isinstance(old, str) and isinstance(new, str) and "\n" in old + new:
        lines = list(difflib.unified_diff(old.splitlines(), new.splitlines(), n=0, lineterm=""))[2:]
        return "\n    ".join([f"  {path}:", *lines[:MAX_DIFF_LINES]])
    return f"  {path}: {old!r:.200} -> {new!r:.200}"


def report_differences(before: Mapping[str, Any], after: Mapping[str, Any]) -> int:
    """Print how the answers to the same commands differ, and return the exit code."""
    added_fields, differing = set(), 0
    for command in before:
        differences = list(find_differences(before[command], after[command]))
        added_fields |= {each.path.rpartition("/")[2] for each in differences if each.before is ABSENT}
        if changed := [each for each in differences if each.before is not ABSENT]:
            differing += 1
            print(command, *map(format_difference, changed), sep="\n")
    failing = sum(before[command].get("json", True) is None for command in before)
    print(f"new fields: {', '.join(sorted(added_fields)) or 'none'}")
    print(f"{differing} of {len(before)} commands differ; {failing} wrote no JSON before, so only exit codes count")
    return 1 if differing else 0


def report_breaks(before: Mapping[str, Any], after: Mapping[str, Any]) -> int:
    """Print where the answers break the promise to programs, and return the exit code."""
    broken = 0
    for command in before:
        breaks = []
        for each in find_breaks(before[command], after[command]):
            if reason := INTENDED_BREAKS.get(command) or INTENDED_BREAKS.get(f"{command} {each.path}"):
                print(f"{command} {each.path}\n  intended: {reason}")
            else:
                breaks.append(each)
        if breaks:
            broken += 1
            print(command, *map(format_difference, breaks), sep="\n")
    print(f"{broken} of {len(before)} commands break the promise to programs")
    return 1 if broken else 0


def main() -> int:
    """Compare the answers, print the differences, and return the exit code."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("commit", nargs="?", default=LAST_RELEASE, help="default: the last release")
    parser.add_argument("--promise", action="store_true", help="report only what breaks a program")
    parser.add_argument(
        "--only",
        action="append",
        default=[],
        metavar="TEXT",
        help="run only the commands with this name, such as formulas, or else with this text; repeat it to narrow down",
    )
    options = parser.parse_args()
    commands = select_commands(list_promised_commands() if options.promise else list_commands(), options.only)
    if not commands:
        parser.error(f"no command matches {' and '.join(options.only)}")
    revision = f"{options.commit}^{{commit}}"
    commit = subprocess.check_output(["git", "rev-parse", revision], cwd=ROOT, text=True).strip()
    print(f"running {len(commands)} commands with {options.commit} and with the working tree", flush=True)
    with ThreadPoolExecutor(2) as pool:
        before, after = pool.map(lambda source: collect_answers(source, commands), (commit, None))
    return report_breaks(before, after) if options.promise else report_differences(before, after)


if __name__ == "__main__":
    sys.exit(main())
