"""Joins a wrapper and its runner, from `wrappers/`, into one script that the user can edit and run without precede."""

import re
from pathlib import Path

FOLDER = Path(__file__).parent / "wrappers"
WRAPPERS = {
    "python-replica": ("register.py",),
    "javascript-replica": ("register.js",),
    "yjs": ("yjs.js", "yjs_api.js", "editing.js", "calls.js"),
    "automerge": ("automerge.js", "automerge_api.js", "editing.js", "calls.js"),
    "automerge-sync": ("automerge.js", "automerge_sync.js", "editing.js"),
    "loro": ("loro.js", "loro_api.js", "editing.js", "calls.js"),
    "pycrdt": ("pycrdt_replica.py", "pycrdt_calls.py", "pycrdt_api.py"),
}
"""The files of each wrapper of `precede node`. A later class extends an earlier one."""

_DOCSTRING = re.compile(r'\A"""(.*?)"""')  # of one line
_FINAL_SERVE = re.compile(r"^serve\(.*\n\Z", re.MULTILINE)  # in Python
_EARLIER_SERVE = re.compile(r"\n+serve\(\w+\);\n(?=.*\nserve\()", re.DOTALL)  # in JavaScript, before another one
_LAUNCHER = '''"""{purpose}"""

import os

SOURCE = {literal}

os.execvp("node", ["node", "-e", SOURCE, os.path.abspath(__file__)])
'''


def assemble_script(*files: str) -> str:
    """Return these files, all in Python or all in JavaScript, as one script that includes their runner.

    A file may end with a call of the runner's function `serve`. Only that of the last file stays.
    """
    texts = [(FOLDER / name).read_text("utf-8") for name in files]
    if files[0].endswith(".js"):
        script = _EARLIER_SERVE.sub("\n", "\n".join(texts))
        return "\n".join([script, (FOLDER / "runner.js").read_text("utf-8")])
    # The runner goes between the classes and the call. Only the first docstring stays one; the others become comments.
    (serve,) = _FINAL_SERVE.findall(texts[-1])
    first, *others = (_FINAL_SERVE.sub("", text) for text in (*texts, (FOLDER / "runner.py").read_text("utf-8")))
    script = first + "".join(_DOCSTRING.sub(r"# \1", text) for text in others)
    modules = "|".join(Path(name).stem for name in ("runner.py", *files))
    return re.sub(rf"^from (?:{modules}) import .*\n", "", script, flags=re.MULTILINE) + f"\n\n{serve}"


def build_wrapper(name: str, suffix: str = "") -> str:
    """Return the script of one of `WRAPPERS`. For the `suffix` .py, JavaScript is put into a Python launcher."""
    script = assemble_script(*WRAPPERS[name])
    if suffix == ".py" and WRAPPERS[name][0].endswith(".js"):
        return build_launcher(script, 'Starts Node with the replica below, for precede check --program "python3 FILE".')
    return script


def build_launcher(script: str, purpose: str) -> str:
    """Return a program in Python that runs a script in JavaScript. `purpose` is its docstring."""
    literal = repr(script) if '"""' in script else f'r"""\n{script}"""'
    return _LAUNCHER.format(purpose=purpose, literal=literal)
