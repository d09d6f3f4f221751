"""Compiler and loader of kernels, the Python functions that run as native code. `kernels` is its interface."""
