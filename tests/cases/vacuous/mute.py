"""A program that answers every input, and never sends or delivers."""

import sys

for line in sys.stdin:
    print("{}", flush=True)
