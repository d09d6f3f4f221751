"""The tables that the kernels read and write, and the interning of values as integers."""
