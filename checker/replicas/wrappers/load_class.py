"""Serve a replica class. The arguments are FILE and NAME; an empty NAME selects the only replica class in FILE.

A FILE that ends in .pickle holds the caller's module path, and then the class itself.
"""

import contextlib
import os
import pickle
import sys
import types

from runner import serve

path, name = sys.argv[1:]
sys.path[0] = os.path.dirname(os.path.abspath(path))
sys.modules.pop("runner", None)
with open(path, "rb") as file, contextlib.redirect_stdout(sys.stderr):
    if path.endswith(".pickle"):
        sys.path[:] = pickle.load(file)
        found = [pickle.load(file)]
    else:
        module = sys.modules["replica_file"] = types.ModuleType("replica_file")
        module.__file__ = path
        exec(compile(file.read(), path, "exec"), vars(module))
        classes = {key: one for key, one in vars(module).items() if isinstance(one, type)}
        found = [one for key, one in classes.items() if key == name or (not name and hasattr(one, "operations"))]
if len(found) != 1:
    sys.exit(f"error: name the replica class as {path}:Class; the file has {', '.join(classes) or 'no class'}")
serve(found[0])
