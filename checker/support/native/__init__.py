"""Loader of kernels, the Python functions that Numba compiles. `kernels` is its interface to the rest of precede."""
