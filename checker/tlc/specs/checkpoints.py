"""Records what the states in one of TLC's checkpoints were checked for.

With -recover, TLC does not look at those states again. They may have violated an invariant (-continue), or have been
checked for another one. So a checkpoint gets a digest of the search that made it, as long as that has found nothing.
"""

import hashlib
from contextlib import suppress
from pathlib import Path

from ..common.output import TlcOutput
from .outside_inputs import digest_outside_inputs
from .spec_setup import SpecRun
from .spec_tools import Search

DIGEST_FILE = "precede-search.sha256"


class Checkpoints:
    """The checkpoints of a search that is about to start. `has_unchecked_states` is about the one that it recovers."""

    def __init__(self, run: SpecRun, search: Search) -> None:
        given, modules = run.passed.given, {name: module.text for name, module in search.workspace.modules.items()}
        options = (search.checks_deadlock, given.get("-fp", ["0"]), run.passed.explain_partial_search(0, True))
        inputs = digest_outside_inputs(search.workspace, search.config)
        identity = (modules, search.config.text, options, *(inputs or ()))
        self._digest = hashlib.sha256(ascii(identity).encode()).hexdigest().encode()
        self._recovered = given.get("-recover", [None])[0]
        self.has_unchecked_states = self._recovered is not None
        if self._recovered is not None and inputs is not None:
            with suppress(OSError):
                self.has_unchecked_states = Path(self._recovered, DIGEST_FILE).read_bytes() != self._digest
        self._may_hide_violation = self.has_unchecked_states or "-continue" in given
        self.update_digest(TlcOutput())  # TLC will write its further checkpoints into the recovered folder

    def update_digest(self, output: TlcOutput) -> None:
        """Write the digest beside the last checkpoint; remove it if one of the states so far may be a violation."""
        if folder := output.checkpoint or self._recovered:
            with suppress(OSError):  # TLC deletes the folder after a complete search
                if self._may_hide_violation or output.kind or output.errors or output.unreadable:
                    Path(folder, DIGEST_FILE).unlink()
                else:
                    Path(folder, DIGEST_FILE).write_bytes(self._digest)
