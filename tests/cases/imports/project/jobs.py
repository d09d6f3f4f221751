"""The jobs that are repeated after each edit. `python jobs.py OUT check prove` gives the answers of a new process."""
import importlib
import json
import re
import sys

import precede

MODEL = "src/causal/model.py:Clocks"


def follow_advice():
    try:
        precede.check(MODEL, sends=1, strict=False)
    except precede.PrecedeError as error:
        for name in re.findall(r"importlib\.reload\((.+?)\)", str(error)):
            try:
                importlib.reload(sys.modules[name])
            except (SyntaxError, ImportError, OSError):
                break


def answers(names, out, model=MODEL, test=None):
    jobs = {
        "check": lambda: precede.check(model, sends=2, strict=False).verdict,
        "property": lambda: precede.check(model, sends=2, strict=False, property="props.py:small").verdict,
        "mixed": lambda: precede.check(model, sends=2, strict=False, property=test).verdict,
        "prove": lambda: precede.prove(model).verdict,
        "explore": lambda: precede.explore(model, sends=2, out=f"{out}/explore").verdict,
        "tlc": lambda: precede.tlc(model, sends=2).verdict,
        "audit": lambda: precede.audit("logs", model=model, out=f"{out}/audit").exit_code,
        "replay": lambda: precede.replay("run.json", model=model).verdict,
        "study": lambda: [
            (row["bytes"], row["causal_order_violations"])
            for row in precede.study_compare([model], processes=[3], seeds=1, out=f"{out}/study").rows
        ],
    }
    found = {}
    for name in names:
        try:
            found[name] = jobs[name]()
        except precede.PrecedeError as error:
            found[name] = f"{type(error).__name__}: {error}"
    return json.dumps(found)


if __name__ == "__main__":
    print(answers(sys.argv[2:], sys.argv[1]))
