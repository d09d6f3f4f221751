"""Twenty edits, after each of which an IPython session must answer as a new process in a new folder does.

The session reloads the modules that a refusal names.

`python edits.py AUTORELOAD JOB...` changes the files, and writes the answers of each round to rounds.json.
AUTORELOAD is the argument of %autoreload.
"""
import json
import subprocess
import sys
from pathlib import Path

from IPython.core.interactiveshell import InteractiveShell

C, R, M, K = (f"src/causal/{name}.py" for name in ("config", "rules", "model", "kinds"))
READ = "import pathlib\nSLACK = int(pathlib.Path(__file__).with_name('slack.txt').read_text())"
EDITS = [  # file, old text (None: the whole file), new text, further jobs
    (C, "0", "0", "prove tlc study"),
    (C, "0", "1", "prove tlc study"),
    (C, "1", "0", ""),
    (R, "all(", "any(", "prove"),
    (R, "any(", "all(", ""),
    (R, "<=", "<", ""),
    (R, "<", "<=", ""),
    (M, "state[packet.sender] += 1", "state[packet.sender] += 2", "prove"),
    (M, "+= 2", "+= 1", ""),
    ("props.py", "<= 9", "<= 0", ""),
    (K, "    counts: dict", "    count: dict", ""),
    (K, "    count: dict", "    counts: dict\n    hops: int = 0", ""),
    (R, "have):", "have)", ""),
    (R, "have)\n    return", "have):\n    return", ""),
    (C, "SLACK = 0", READ, ""),
    ("src/causal/slack.txt", None, "0", ""),
    ("src/causal/slack.txt", None, "1", ""),
    (R, ".config", ".limits", ""),
    ("src/causal/limits.py", None, "SLACK = 0\n", ""),
    (M, "causal.rules", ".rules", ""),
]


def edit(file, old, new):
    path = Path(file)
    assert old is None or old in path.read_text()
    path.write_text(new if old is None else path.read_text().replace(old, new))


def cell(code):
    shell.run_cell(code).raise_error()
    return json.loads(shell.user_ns.pop("answer", "null"))


def run(*arguments):
    return subprocess.run([sys.executable, *arguments], stdout=subprocess.PIPE, text=True).stdout


autoreload, *wanted = sys.argv[1:]
if "audit" in wanted:
    run("-m", "precede", "run", M, "--questions", "10", "--out", "logs")
if "replay" in wanted:
    edit(C, "0", "1")
    run("-m", "precede", "check", M, "--sends", "2", "--trace", "run.json")
    edit(C, "1", "0")
shell, rounds = InteractiveShell.instance(), []
cell(f"%load_ext autoreload\n%autoreload {autoreload}")
cell("import jobs, precede\nfrom causal.model import Clocks\nfrom causal.kinds import Kind")
for number, (file, old, new, more) in enumerate(EDITS, 1):
    edit(file, old, new)
    names = [name for name in f"check property explore audit replay {more}".split() if name in wanted]
    fresh = json.loads(run("jobs.py", f"fresh{number}", *names))
    cell("jobs.follow_advice()")
    named = cell(f"answer = jobs.answers({names}, 'used{number}')")
    mixed = cell("answer = jobs.answers(['mixed'], '', test=lambda packet: packet.control.kind != Kind.LATER)")
    rounds.append({"fresh": fresh, "named": named, **mixed})
Path("rounds.json").write_text(json.dumps(rounds))
