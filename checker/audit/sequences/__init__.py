"""`precede audit --sequence FIELD`: check a consumer's log alone, by an offset, version or log position in its records.

The log needs no sends: the numbers in that field, the *positions*, must rise. The records that are compared are those
of the messages that a consumer took. An ordering group is a set of them whose positions must rise, such as those of
one consumer, one *source stream* (a partition of a topic, say) and one key. `readers.message_fields` says which fields
of a record are details.

- `rules` defines the check, `positions` parses the numbers, and `records` selects the records that are compared.
- `query` is the check of a whole log, in the table operations of `rows`. `check` runs it in one process, and
  `on_spark.sequence_windows` on Spark.
- `runner` audits whole logs, and `follow` a growing one, with `monitor`.
- `outcome` gives the verdict, and `report` presents it. `field_summary` and `mixed_logs` survey the logs' fields.
- `grouping` names the fields of the ordering groups, and `advice` tries others on `samples` of the logs.
"""
