"""First-order terms (`terms`), their translation to Z3 (`solver`), and their values in a concrete state (`evaluation`).

There are four sorts: BOOL, INT, PROCESS and GROUP. A process is not an integer: RANK gives its number, from 1 to
PROCESS_COUNT, and PROCESS_OF is the inverse. A *process group* is a set of processes as one value, so that it can be
the key of a dict. In a concrete state, a process is its number, and a group is an integer whose bit p - 1 says if p is
a member.
"""
