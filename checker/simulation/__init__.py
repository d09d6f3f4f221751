"""The papers' simulation studies: measure the cost of control information at scale, under seeded random workloads.

`workload` generates the sends and arrivals. `simulation` runs any model on them in Python; `compiled/` runs seven
compiled algorithms. `study/` repeats the papers' studies on Spark, and `compare/` compares any models on one workload.
"""
