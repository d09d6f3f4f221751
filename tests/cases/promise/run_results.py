"""Catches an error, reads the attributes of a result, replays its trace, and exits with its code."""

import sys

import precede

try:
    precede.check("missing.py")
except precede.PrecedeError as error:
    print("refused", int(error.exit_code))
result = precede.check("rst", reading="RST-1b", sends=2, trace="trace.json")
print(result.verdict, result.holds, result.json["verdict"], len(result.trace.steps))
print(int(precede.replay("trace.json").exit_code))
sys.exit(result.exit_code)
