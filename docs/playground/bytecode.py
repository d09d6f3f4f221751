"""Adds the bytecode of all imported modules to the archives in /built, so that a browser need not compile them.

The build runs this inside Pyodide, after a few checks, because only that Python can write its own bytecode.
"""

import importlib.util
import marshal
import site
import sys
import zipfile
from pathlib import Path

HEADER = importlib.util.MAGIC_NUMBER + (1).to_bytes(4, "little") + bytes(8)
"""The start of a .pyc file that is never compared with its source (PEP 552)."""

PACKAGES = site.getsitepackages()[0]
STANDARD_LIBRARY = next(folder for folder in sys.path if folder.endswith(".zip"))
ROOTS = {"python_stdlib.zip": STANDARD_LIBRARY, "libraries.pack": PACKAGES, "precede.pack": PACKAGES}
imported = {getattr(module, "__file__", None) for module in list(sys.modules.values())}

for file, root in ROOTS.items():
    is_standard = root == STANDARD_LIBRARY
    compression = zipfile.ZIP_DEFLATED if is_standard else zipfile.ZIP_STORED
    with zipfile.ZipFile(Path("/built", file), "a", compression) as archive:
        for name in archive.namelist():
            if name.endswith(".py") and f"{root}/{name}" in imported:
                # Only the standard library is known to work without its docstrings and assertions.
                code = compile(archive.read(name), f"{root}/{name}", "exec", optimize=2 if is_standard else 0)
                # The standard library stays in its archive, where Python looks for bytecode beside the source.
                target = f"{name}c" if is_standard else importlib.util.cache_from_source(name)
                archive.writestr(target, HEADER + marshal.dumps(code))
