"""The papers' studies: their points, the Spark job that runs them, and their tables and plots. Start at `studies`.

A *study* is named after the algorithm that it is about: jang, prs, sa, gk or ks. It consists of *points*, single
simulations, each of which yields one row of parameters and metrics (`tables.COLUMNS`). Points form named
*point groups*: the *base group* has the paper's own workloads, and each other group varies one parameter. Ids such as
J-21 and C-SA-FW1 name the ambiguities and claims of the papers (`checker/papers/registry`).
"""
