"""Run the README's examples and each main command of the installed precede, on any platform, and check the answers.

The commands run in an empty folder with a space in its name, on files with the line ends of Windows.
"""

import json
import os
import re
import shutil
import subprocess
import sys
import sysconfig
import tempfile
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
SAMPLES = ROOT / "tests" / "released" / "inputs"
README_FILE = re.compile(r"^```\w+\n((?:#|\\\*) (\w+\.\w+)\n.*?)^```", re.DOTALL | re.MULTILINE)
MORE_FILES = {
    "stuck.py": """\
from clocks import Clocks
class Stuck(Clocks):
    def receive(self, seen, packet):
        while not all(packet.control[k] <= seen[k] for k in seen):
            pass
        return super().receive(seen, packet)
""",
    "leaving.py": """\
import os
from clocks import Clocks
class Leaving(Clocks):
    def send(self, seen, message):
        os._exit(0)
""",
}
MAX_SECONDS = 900
"""For one command. An emulator on a busy machine is slow."""
VARIABLES = os.environ | {"PATH": sysconfig.get_path("scripts") + os.pathsep + os.environ["PATH"]}


def list_commands(folder: Path) -> Iterator[tuple[int, str, list[str]]]:
    """Yield the exit code of each command, a text that it must print, and its arguments."""
    yield 0, "precede-demo.html", ["demo"]
    yield 12, "Why 2.1 is delivered at 3", ["check", "thrifty.py:Thrifty", "--trace", "trace.json"]
    yield 0, "105 distinct process states", ["check", "clocks.py:Clocks"]
    yield 12, "`coins` is -1", ["tlc", "Purse.tla", "--invariant", "Solvent"]
    yield 0, "proved for any number", ["prove", "clocks.py:Clocks"]
    yield 0, "holds: causal order", ["run", "clocks.py:Clocks", "--out", "logs"]
    yield 0, "holds: causal order", ["audit", "logs", "--model", "clocks.py:Clocks"]
    if sys.platform == "win32" and "HADOOP_HOME" not in os.environ:
        yield 153, "WSL", ["audit", "logs", "--master", "local[1]"]
    else:
        yield 0, "holds: causal order", ["audit", "logs", "--master", "local[1]"]
    yield 0, "holds", ["check", str(folder / "clocks.py")]
    yield 75, "receive", ["check", "stuck.py:Stuck", "--answer-limit", "1"]
    yield 3, "the time limit", ["check", "stuck.py:Stuck", "--answer-limit", "600", "--time-limit", "8"]
    yield 75, "before the command was done", ["check", "leaving.py:Leaving"]
    yield 0, "holds", ["check", "ks"]
    yield 0, "holds", ["check", "ks", "--sends", "3", "--engine", "states"]
    yield 12, "violated", ["check", "rst", "--reading", "RST-1b", "--trace", "trace.json"]
    yield 0, "the same", ["trace", "replay", "trace.json"]
    yield 0, "", ["trace", "html", "trace.json", "-o", "trace.html"]
    yield 12, "violated", ["check", "--program", f'"{sys.executable}" "{SAMPLES / "eager.py"}"', "--sends", "2"]
    yield 0, "proved", ["prove", "bss"]
    yield 0, "holds", ["tlc", "rst", "--sends", "2"]
    yield 12, "violat", ["audit", str(SAMPLES / "log.ndjson")]
    yield 0, "", ["study", "simulate", "ks", "--engine", "kernel"]


def write_files(folder: Path, line_end: str) -> None:
    """Write the files of the README, and `MORE_FILES`."""
    folder.mkdir()
    readme = (ROOT / "README.md").read_text("utf-8")
    for name, text in ({name: text for text, name in README_FILE.findall(readme)} | MORE_FILES).items():
        (folder / name).write_text(text, "utf-8", newline=line_end)


def run(command: list[str] | str, folder: Path) -> tuple[int | None, str]:
    """Run a command, or a line in the system's shell. Return its exit code (None if it does not end) and its output."""
    print("$", command if isinstance(command, str) else " ".join(command), flush=True)
    options = {"cwd": folder, "env": VARIABLES, "shell": isinstance(command, str), "timeout": MAX_SECONDS}
    try:
        ended = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, **options)
    except subprocess.TimeoutExpired:
        return None, ""
    output = ended.stdout.decode("ascii", "backslashreplace").replace("\r\n", "\n")
    print(output, end="", flush=True)
    return ended.returncode, output


def run_precede(arguments: list[str], folder: Path) -> tuple[int | None, str]:
    """Run precede with this Python."""
    return run([sys.executable, "-m", "precede", *arguments], folder)


def paste_printed_commands(folder: Path) -> Iterator[tuple[str, bool]]:
    """Paste the commands below a counterexample into each shell. Yield what was tried, and whether it worked."""
    groups = ["--sends", "2", "--dests", "groups", "--groups", "1,2,3;2,3"]
    _, output = run_precede(["check", f"{folder / 'thrifty.py'}:Thrifty", *groups], folder)
    commands = re.findall(r"^  (precede (?:.*\\\n)*.*)", output.partition("line by line:")[2], re.MULTILINE)[:2]
    shells = {"the shell": lambda line: line}
    if sys.platform == "win32" and shutil.which("pwsh"):
        shells["PowerShell"] = lambda line: ["pwsh", "-NoProfile", "-Command", f"{line}; exit $LASTEXITCODE"]
    for name, wrap in shells.items():
        yield f"the printed commands work in {name}", [run(wrap(line), folder)[0] for line in commands] == [12, 0]


def find_digest(folder: Path) -> str | None:
    """Return the digest of the README's model in this folder."""
    run_precede(["check", "clocks.py", "--sends", "2", "--json", "result.json"], folder)
    result = folder / "result.json"
    return json.loads(result.read_bytes())["digest"] if result.exists() else None


def try_everything(parent: Path) -> Iterator[tuple[str, bool]]:
    """Yield each expectation, and whether it was met."""
    folder, folder_with_lf = parent / "My Work", parent / "lf"
    write_files(folder, "\r\n")
    write_files(folder_with_lf, "\n")
    for expected, text, arguments in list_commands(folder):
        code, output = run_precede(arguments, folder)
        is_right = code == expected and text in " ".join(output.split()) and "Traceback" not in output
        yield f"{' '.join(arguments)} prints {text!r} and exits with {expected} (it was {code})", is_right
    yield from paste_printed_commands(folder)
    yield "line ends do not change the digest", find_digest(folder) == find_digest(folder_with_lf) is not None


def main() -> int:
    """Try everything, and return 1 if an expectation was not met."""
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as parent:
        outcomes = list(try_everything(Path(parent)))
    failed = [expectation for expectation, is_met in outcomes if not is_met]
    print("".join(f"FAILED: {expectation}\n" for expectation in failed), end="")
    print(f"{len(outcomes) - len(failed)} passed, {len(failed)} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
