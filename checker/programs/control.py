"""Builds the environment in which a Python or Node program gets a virtual clock and repeatable random numbers.

The interpreters load the code in `injected/` through PYTHONPATH and NODE_OPTIONS. It acts only in a process whose
standard input and output are precede's own pipes, and reports what it sees in *remarks*: lines that begin with
`REMARK_PREFIX`, and precede an answer. `python -m` of this module runs a command in that environment.
"""

import json
import os
import subprocess
import sys
from pathlib import Path

INJECTED = Path(__file__).parent / "injected"
VARIABLE = "PRECEDE_CONTROL"
"""The environment variable that switches the injected code on. precede sets it to the inodes of its two pipes. With
"on", the code acts whatever the input is, and makes no remarks. The user may set it to "off"."""
BULK_VARIABLE = "PRECEDE_BULK"
"""With "on", the injected code answers many inputs at once, which is faster, but ignores the time and the seed of each.
With "states", it also answers `STATE_REQUEST`."""
STATE_REQUEST, OPAQUE_PREFIX = b"#state", b"#opaque "
"""A line that asks for the state digest of a Python program. The answer is that word and the digest, or else
`OPAQUE_PREFIX` and the reason why the state cannot be read."""
REMARK_PREFIX = b"#precede "
CLOCK, RANDOM, CONTROLLED = "clock", "random", "controlled"
"""Remarks: the next answer may depend on the time; the program drew random numbers; the injected code is active."""
WATCHES_REPEATS, DROPPED_REPEAT = "watches-repeats", "dropped-repeat"
"""Remarks of the adapter for Maelstrom: it reports a message that the node lists twice; it has dropped such a one."""
DROPPED_REPEATS = "the node lists a message twice, and the adapter drops such repeats"
BROADCAST, ACKNOWLEDGED = "broadcast", "acknowledged"
"""Remarks of that adapter too: it has asked for a broadcast; the node has answered one, perhaps many steps later."""
NEVER_ACKNOWLEDGED = "the node answered no `broadcast` with `broadcast_ok` in any run, which Maelstrom rejects"
NOTE, WARNING, INCOMPLETE = "note ", "warning ", "incomplete "
"""Prefixes of remarks whose text is shown with the verdict. The last also rules out "holds"."""
PAUSED = "paused "
"""The prefix of a warning that the program was denied time, so that a run may only seem to be stuck."""
SHARED = "shared "
"""The prefix of a line of the user's code that draws a random value before the first `init`."""
MAX_REMARKS = 20
"""Once this many remarks are kept, further notes and warnings are dropped."""


def build_environment(setting: str) -> dict[str, str]:
    """Return precede's environment with the control added; `setting` is the value of `VARIABLE`."""
    environment = dict(os.environ)
    if environment.get(VARIABLE) == "off":
        return environment
    preload = json.dumps((INJECTED / "preload.cjs").as_posix(), ensure_ascii=False)
    environment[VARIABLE] = setting
    environment["PYTHONPATH"] = os.pathsep.join(filter(None, [str(INJECTED), environment.get("PYTHONPATH")]))
    environment["NODE_OPTIONS"] = f"--require {preload} {environment.get('NODE_OPTIONS', '')}".strip()
    if not environment.get("PYTHONHASHSEED", "").isdigit():
        environment["PYTHONHASHSEED"] = "0"
    return environment


if __name__ == "__main__":
    try:
        sys.exit(subprocess.call(sys.argv[1:], env=build_environment("on")))
    except OSError, IndexError:
        sys.exit("give the command that starts the program, such as: python3 node.py")


def select_remarks(remarks: set[str], prefix: str) -> list[str]:
    """Return the remarks of one kind, without the prefix that names the kind."""
    return sorted(remark.removeprefix(prefix) for remark in remarks if remark.startswith(prefix))


def explain_shared_draw(remarks: set[str]) -> str | None:
    """Return a clause on a random value that all processes share, since one plays them all; None without one."""
    places = select_remarks(remarks, SHARED)
    if not places:
        return None
    return (
        f"{places[0]} draws a random value while the file is loaded, so here all processes share it, as they would not "
        "in a real system; draw it when a process starts, or make it a constant"
    )
