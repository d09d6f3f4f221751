"""`precede explore` writes a model's state space as Parquet tables, using Spark. `precede query` runs SQL on them.

An *exploration* is a breadth-first search that commits each level to a folder. It uses the tables and the terms of
`search.explicit`. Only the driver, this process, calls the model, and numbers the *local objects*: local states,
packets and local steps. A *fingerprint* here has 128 bits, in two hash lanes called high and low.

- The search: `exploration` (start here), `search`, `paths`, `level_tasks`, `jobs`.
- The workers: `worker`, `survey`, `shuffle`, `packed_states`, `replication`, `state_vectors`, `fingerprints`.
- The folder on disk: `folder`, `tables`, `local_tables`, `step_table`, `level_checks`, `old_levels`, `journal`.
- Queries: `queries`, `read_only`, and `spark.duckdb_sql` without Spark.
"""
