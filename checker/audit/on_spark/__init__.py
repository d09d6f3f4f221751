"""Audits on Spark, with the results of one process. Everything here needs only DataFrames, as Spark Connect offers.

The driver lists the logs, detects their formats from samples, and collects counts and examples. The executors do the
rest, and need no folder in common:

- `reading` parses the logs, through `spark_readers` or `splits`, and `statistics` counts what was understood;
- `span_parsing` and `span_groups` turn spans into events: joins bring each send together with its deliveries;
- `numbering` replaces the strings of a large execution by numbers, and `key_windows` checks each of its keys;
- `executions` follows causality through each execution, and decides the keys that are not plainly in order;
- for --sequence, `sequence_columns` or `sequence_records` select the records, and `sequence_windows` checks them.

`job` opens the session, and runs these steps.
"""
