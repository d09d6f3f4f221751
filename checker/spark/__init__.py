"""Spark sessions and storage (local or HDFS) for all distributed jobs, and the jobs `explore` and `query`.

Every job reads and writes Parquet with documented schemas, runs on `local[*]` or on any cluster, and gives the same
result with any number of workers.
"""
