"""Compiled versions of seven algorithms, and the event loop that runs them. Start at `kernels`.

An algorithm is a named tuple of arrays, its `state`, with the functions of `kernel_interface`. Kernels cannot allocate,
so a message or signal in transit borrows a *pool cell*: a row of the arrays that hold control information.

In all modules, `i` is the sender and `j` the receiver, from 0. `m` is a message, `c` a copy, and `w` a word of a bit
set. Comments such as SND(1) or s1 are the labels of the same steps in the Python model in `models/`. Tests compare the
two by a *control digest*, a hash of each copy's control information.
"""
