"""Audits on Spark, with the results of one process. Everything here needs only DataFrames, as Spark Connect offers.

The driver lists the logs, detects their formats from samples, and collects counts and examples. The executors do the
rest, and need no folder in common:

- `reading` parses the logs, through `spark_readers` or `splits`, and `statistics` counts what was understood;
- `audit.distributed.spans` turns spans into events;
- `executions` gives each small execution to one task, and has `audit.distributed` divide each large one;
- for --sequence, `sequence_columns` or `sequence_records` select the records, and `sequence_windows` checks them.

`job` opens the session, and runs these steps. `datasets` moves the events between tasks as the blocks of
`distributed.datasets`.
"""
