"""Spark jobs: distributed state-space exploration, the papers' simulations at full size, and audits of message logs.

Every job reads and writes Parquet with documented schemas, runs on `local[*]` or on any cluster, and gives the same
result with any number of workers.
"""
