"""The model checker, the prover and their tools. README.md beside this file lists the packages."""

import sys

from precede.checker.support.compat import MovedModules

sys.meta_path.insert(0, MovedModules())
