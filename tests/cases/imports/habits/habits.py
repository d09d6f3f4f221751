"""Small projects with everyday habits. Each is written into a new folder, and run by this Python in a new process.

`python habits.py [NAME...]` prints the last lines of each. All models are right unless a case says otherwise.
"""
import os
import subprocess
import sys
import tempfile
from pathlib import Path

MODEL = """
from precede.models import Model, Packet, Step

class Mine(Model):
    load = "broadcast"
    def start(self, me, processes):
        return {k: 0 for k in range(1, processes + 1)}
    def send(self, state, message):
        before = dict(state)
        state[message.sender] += 1
        return Step(state, [Packet(message.sender, d, message, before) for d in message.dests])
    def receive(self, state, packet):
        if all(packet.control[k] <= state[k] + SLACK for k in state):
            state[packet.sender] += 1
            return Step(state, delivered=[packet.message])
"""
HEAD = "import precede\ndef show(model='mine.py', **more): print(precede.check(model, sends=2, strict=False, **more).verdict)\n"
PACKAGE = {  # as after `pip install -e .`; src is on PYTHONPATH
    "src/vc/__init__.py": "",
    "src/vc/config.py": "SLACK = 0",
    "src/vc.egg-info/PKG-INFO": "Metadata-Version: 2.1\nName: vc\nVersion: 1.0\n",
    "src/vc/mine.py": "from vc.config import SLACK" + MODEL,
    "main.py": "show('src/vc/mine.py')",
}
FLAT = {"mine.py": "from common import SLACK" + MODEL}
SHARED = "import common\nshow(property=lambda state: common.SLACK == 0)"


def shared(text, before=""):
    """A property that uses the model's module, which nobody has edited."""
    return FLAT | {"common.py": "SLACK = 0\n" + text, "main.py": "import common\n" + before + SHARED}


CASES = {
    "version": PACKAGE | {"src/vc/__init__.py": "from importlib.metadata import version\n__version__ = version(__name__)"},
    "same-name": PACKAGE | {"src/vc/vc.py": "CLOCK = 1"},
    "model-named-as-package": PACKAGE | {"src/vc/vc.py": PACKAGE["src/vc/mine.py"], "main.py": "show('src/vc/vc.py')"},
    "types": PACKAGE | {"src/vc/types.py": "Pid = int", "src/vc/config.py": "from types import SimpleNamespace\nSLACK = 0"},
    "logging": PACKAGE | {
        "src/vc/logging.py": "import logging\nlog = logging.getLogger('vc')",
        "src/vc/config.py": "from .logging import log\nSLACK = 0",
    },
    "resources": PACKAGE | {
        "src/vc/slack.txt": "0",
        "src/vc/config.py": "from importlib.resources import files\nSLACK = int((files('vc') / 'slack.txt').read_text())",
    },
    "shared-logger": shared("import logging\nlog = logging.getLogger(__name__)"),
    "shared-random": shared("import random, time\nrng = random.Random(1)\nSTARTED = time.time()"),
    "shared-memo": shared("MEMO = {}\ndef square(n): return MEMO.setdefault(n, n * n)", "common.square(2)\n"),
    "shared-lru": shared("import functools\n@functools.cache\ndef square(n): return n * n", "common.square(2)\n"),
    "shared-flag": shared("import enum\nclass F(enum.Flag):\n    A = 1\n    B = 2", "common.F.A | common.F.B\n"),
    "shared-types": shared(
        "import abc, dataclasses, typing\nT = typing.TypeVar('T')\nclass A(abc.ABC, typing.Generic[T]): pass\n"
        "class N(typing.NamedTuple):\n    a: int\n"
        "@dataclasses.dataclass\nclass D:\n    a: list[N] = dataclasses.field(default_factory=list)"
    ),
    "collect": {  # the caller reads what a property file has noted
        "mine.py": "SLACK = 0" + MODEL,
        "stats.py": "SEEN = set()",
        "props.py": "import stats\ndef note(packet):\n    stats.SEEN.add(sum(packet.control.values()))\n    return True",
        "main.py": "import stats\nshow(property='props.py:note')\nprint(stats.SEEN)",
    },
    "heavy": FLAT | {
        "common.py": "SLACK = 0\nTABLE = b'x' * 30_000_000",
        "main.py": "import gc, tracemalloc\nshow()\ntracemalloc.start()\n"
        "for _ in range(5): precede.check('mine.py', sends=1, strict=False); gc.collect()\n"
        "print('growth:', tracemalloc.get_traced_memory()[0] > 45_000_000)",
    },
    "results-file": FLAT | {  # the module opens the file of results when it is imported
        "common.py": "SLACK = 0\nOUT = open('results.txt', 'w', buffering=1)",
        "main.py": "import common\nfor n in (1, 2): print(n, precede.check('mine.py', sends=n, strict=False).verdict, file=common.OUT)\n"
        "print(repr(open('results.txt').read()))",
    },
    "start-method": FLAT | {
        "common.py": "import multiprocessing\nmultiprocessing.set_start_method('spawn')\nSLACK = 0",
        "main.py": "show(); show()",
    },
    "pickled-setting": {  # the stored mode is LAX, so the right verdict is "violated"
        "kinds.py": "import enum\nclass Mode(enum.Enum):\n    STRICT = 0\n    LAX = 1",
        "mine.py": "import pickle\nfrom kinds import Mode\nSLACK = int(pickle.load(open('mode.pkl', 'rb')) == Mode.LAX)" + MODEL,
        "main.py": "import kinds, pathlib, pickle\npathlib.Path('mode.pkl').write_bytes(pickle.dumps(kinds.Mode.LAX))\nshow()",
    },
    "pickled-cache": FLAT | {  # the module keeps a table on disk, which plain Python reads afterwards
        "common.py": "import pathlib, pickle\nclass Table: slack = 0\nfile = pathlib.Path('table.pkl')\n"
        "if not file.exists(): file.write_bytes(pickle.dumps(Table()))\nSLACK = pickle.loads(file.read_bytes()).slack",
        "main.py": "import subprocess, sys\nshow()\nsubprocess.run([sys.executable, 'common.py'])",
    },
    "pool": FLAT | {  # a wrong model, whose results come back from other processes
        "common.py": "SLACK = 1",
        "main.py": "from concurrent.futures import ProcessPoolExecutor\ndef job(n): return precede.check('mine.py', sends=n, strict=False)\n"
        "if __name__ == '__main__':\n with ProcessPoolExecutor(1) as pool: print([one.verdict for one in pool.map(job, (1, 2))])",
    },
    "threads": {  # a is right and b is wrong
        "a/mine.py": FLAT["mine.py"], "a/common.py": "SLACK = 0", "b/mine.py": FLAT["mine.py"], "b/common.py": "SLACK = 1",
        "main.py": "from concurrent.futures import ThreadPoolExecutor\ndef job(f): return precede.check(f + '/mine.py', sends=2, strict=False)\n"
        "print([one.verdict[0] for one in ThreadPoolExecutor(4).map(job, 'ab' * 6)])",
    },
    "venv-inside": FLAT | {
        ".venv/lib/python3.11/site-packages/library.py": "print('library imported')",
        "common.py": "import library\nSLACK = 0",
        "main.py": "import sys\nsys.path.append('.venv/lib/python3.11/site-packages')\nshow()\n"
        "open('common.py', 'a').write('+1')\nshow()",
    },
    "coverage": PACKAGE | {
        "main.py": "import coverage\nc = coverage.Coverage(source_pkgs=['vc'])\nc.start()\nshow('src/vc/mine.py')\nc.stop()\n"
        "print([(f, c.analysis2(f'src/vc/{f}.py')[3]) for f in ('mine', 'config')])",
    },
}

for name in sys.argv[1:] or CASES:
    with tempfile.TemporaryDirectory() as folder:
        for file, text in CASES[name].items():
            path = Path(folder, file)
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(HEAD * (file == "main.py") + text)
        done = subprocess.run(
            [sys.executable, "-u", "main.py"], cwd=folder, env=os.environ | {"PYTHONPATH": f"{folder}/src"},
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=120,
        )
        lines = done.stdout.replace(folder + "/", "").splitlines()
        print(f"{name}:", " | ".join(lines[-1 if "Traceback" in done.stdout else -4 :]), flush=True)
