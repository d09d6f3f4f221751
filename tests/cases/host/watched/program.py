"""`python program.py BEFORE AFTER` runs two statements around its own work, and prints all that it can observe."""
import json
import os
import subprocess
import sys
import traceback

opened, hooks = [], []


def watch(event, arguments):
    if event == "sys.addaudithook":
        hooks.append(event)
    if event == "open" and isinstance(arguments[0], str | os.PathLike):
        if os.path.abspath(arguments[0]).startswith(os.getcwd()):
            opened.append(os.path.basename(arguments[0]))


sys.addaudithook(watch)
exec(sys.argv[1])
import proxies
import shop

try:
    import broken
except ZeroDivisionError as error:
    frames = len(traceback.extract_tb(error.__traceback__))
exec(sys.argv[2])
other = subprocess.run([sys.executable, "-c", "import shop"], capture_output=True, text=True)
print(json.dumps({
    "opened": opened,
    "audit hooks": hooks,
    "finders": [getattr(finder, "__name__", type(finder).__name__) for finder in sys.meta_path],
    "path": [len(sys.path_hooks), *sys.path],
    "loader": type(shop.__loader__).__name__,
    "frames": frames,
    "touched": proxies.TOUCHED,
    "has lock": "BlockingIOError" in other.stderr,
    "environment": sorted(os.environ),
}))
