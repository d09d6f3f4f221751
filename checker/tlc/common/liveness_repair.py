"""Corrects the class of TLC that can make it miss a violation of liveness (tlaplus/tlaplus#1523).

TLC puts the states of a strongly connected component into a hash table, and scans its buckets. A look-up during that
scan enlarges the table if it is just three quarters full, as with 96 or 192 states, and the scan then skips half of
them. No text of a specification shows this. So precede does what the makers' fix does, in a copy of the compiled class
that comes before the jar on the class path: `getLoc` no longer enlarges the table. Insertions still keep room in it.

A second search with other fingerprints would be no remedy: it can miss the cycle too, and doubles the time.
"""

import re
from pathlib import Path

from precede.checker.support.java import Jar

ISSUE, FIXED = 1523, "2026-11-28"
FEWEST_STATES = 96
"""The size of the smallest component in which TLC can miss a cycle."""
TABLE_CLASS = "tlc2/tool/liveness/TableauNodePtrTable.class"
GROWING_LOOK_UP = re.compile(
    rb"(?<=\x2a\xb4..\x2a\xb4..\xa1\x00\x07)"  # if (count >= thresh)
    rb"\x2a[\xb6\xb7].."  # grow();
    rb"(?=\x1f\x88\x12.\x7e\x2a\xb4..\x70\x36\x04"  # int loc = ((int) k & 0x7FFFFFFF) % length, as the fifth local
    rb"\x2a\xb4..\x15\x04\x32\x3a\x05\x19\x05\xc7\x00\x05\x02\xac)",  # if (nodes[loc] == null) return -1;
    re.DOTALL,
)
"""The call of `grow` in `getLoc` (The Java Virtual Machine Specification, chapter 6)."""
NO_OPERATIONS = bytes(4)


def repair_table_class(jar: Jar) -> bytes | None:
    """Return the corrected class; None if this TLC does not have the defect in the known form."""
    code, count = GROWING_LOOK_UP.subn(NO_OPERATIONS, jar.read(TABLE_CLASS))
    return code if count == 1 else None


def write_repair(jar: Jar, folder: Path) -> list[Path]:
    """Write the corrected class below `folder`, if there is one. Return what must precede the jar on the class path."""
    if (code := repair_table_class(jar)) is None:
        return []
    classes = folder.absolute() / "precede-classes"
    (classes / TABLE_CLASS).parent.mkdir(parents=True, exist_ok=True)
    (classes / TABLE_CLASS).write_bytes(code)
    return [classes]
