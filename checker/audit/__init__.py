"""Audit recorded message logs: was causal order violated, where, and what would each algorithm have cost?

`runner` audits whole logs: it calls `execution_audit` for each `execution`, and then `totals` and `reasons`.
`file_readings` tries the ways in which several files may belong together. The packages are:

- `readers` parses logs into a table of events (`tables`), and counts what it has read.
- `matching` finds the messages, and pairs their deliveries with their sends.
- `order` gives the verdict on an execution, with `handlers` for keys, replicas and attempts.
- `replay` runs an algorithm on the log, and `output` presents the result.
- `sequences` checks a consumer's log without sends, `follow` a growing log, and `on_spark` a large one.

`problem_codes` lists the *problems*: the defects of a log that make an audit incomplete. `log_generator` writes logs
for tests and benchmarks.
"""
