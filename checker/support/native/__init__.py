"""Loader of compiled kernels. `kernels` is its interface to the rest of precede."""
