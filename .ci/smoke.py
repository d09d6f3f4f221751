"""Run each main command of the installed precede in an empty folder, on any platform, and compare its exit code."""

import subprocess
import sys
import tempfile
from pathlib import Path

SAMPLES = Path(__file__).resolve().parents[1] / "tests" / "released" / "f77ba0f7"
COMMANDS = (
    (0, ["check", "ks"]),
    (0, ["check", "ks", "--sends", "3", "--engine", "states"]),
    (12, ["check", "rst", "--reading", "RST-1b", "--trace", "trace.json"]),
    (0, ["trace", "replay", "trace.json"]),
    (0, ["trace", "html", "trace.json", "-o", "trace.html"]),
    (12, ["check", "--program", f'"{sys.executable}" "{SAMPLES / "eager.py"}"', "--sends", "2"]),
    (0, ["prove", "bss"]),
    (0, ["tlc", "rst", "--sends", "2"]),
    (12, ["audit", str(SAMPLES / "log.ndjson")]),
    (0, ["study", "simulate", "ks", "--engine", "kernel"]),
)
"""The expected exit code and the arguments of each command."""


def main() -> int:
    """Run all commands, and return 1 if one of them ended otherwise than expected."""
    failed = 0
    with tempfile.TemporaryDirectory() as folder:
        for expected, arguments in COMMANDS:
            print("$ precede", *arguments, flush=True)
            code = subprocess.run([sys.executable, "-m", "precede", *arguments], cwd=folder).returncode
            if code != expected:
                print(f"FAILED: exit code {code} instead of {expected}", flush=True)
                failed += 1
    print(f"{len(COMMANDS) - failed} passed, {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
