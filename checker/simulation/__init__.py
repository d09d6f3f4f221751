"""The papers' simulation studies: measure the cost of control information at scale, under seeded random workloads.

`workload` generates the sends and arrivals. `simulation` runs any model on them in Python; `kernels` runs seven
compiled algorithms. `points` and `job` distribute runs over Spark; `claims` and `result_tables` evaluate the results.
"""
