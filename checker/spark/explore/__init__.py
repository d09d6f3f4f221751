"""`precede explore` writes a model's state space as Parquet tables, using Spark. `precede query` runs SQL on them.

- The search: `exploration` (start here), `search`, `jobs`.
- The workers: `worker`, `shuffle`, `replication`, `state_vectors`, `fingerprints`.
- The folder on disk: `folder`, `tables`, `local_tables`, `level_checks`, `old_levels`, `journal`.
- Queries: `queries`, `read_only`, and `spark.duckdb_sql` without Spark.
"""
