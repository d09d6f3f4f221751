"""Log readers: parse the bytes of a log file into a table of events (`tables.EVENTS`).

- `sources` finds the files and reads them (start here). `encodings` decodes lines, `detection` chooses the format,
  `folders`, `transaction_logs`, `part_files` and `row_order` are for tables in folders.
  `rotation` orders other files, `rotated_copies` mends them, and `date_order` settles their dates.
- `read_stats` counts how much was understood, `record_shape` finds the unread lines that could be records, and
  `exclusions` has the commands for these.
- `ndjson`, `line_formats`, `sentences`, `csv_tables`, `console_records`, `json_documents`, `clock_lines`, `shiviz`
  and `text_lines` parse lines into dicts, which `records` converts to the table, and `conversions` column by column.
  `parquet_logs` and `precede_traces` give tables directly. `journal_entries` converts the fields of systemd's journal.
- `fields` lists the meanings of fields. `field_sample` and `sequence_sample` infer them, with the modules named
  `*_fields`. `vocabulary`, `times` and `clock_parser` parse single values.
- `spans` reads OpenTelemetry's traces, with the modules named `span_*`, `instrumentations` and `handler_ends`.

A *log record* is one line or row of a log, as a dict in which a nested field is called "outer.inner". A *log entry* is
a line number with its record, or with `Skipped`. A *meaning* is one of the audit's standard fields, such as process or
key, and a *field layout* says which fields of a log have each. Among the arguments, `words` has the log's verbs, `file`
is its index, and `default` names the execution of events that name none. The *sampled fields* are those that the first
records have. A name in parentheses, such as "(line)", is a *pseudo-field* that a reader has added. --sequence checks
that a position, such as an offset, rises; only then are `words.sought` (the user's fields, the position first) and
`words.ignores_payloads` set.

A span has a parent, and may have *span links* to other spans, such as the send of a message that it consumes. A
"receive" span fetches messages, and a "process" span is a handler. What a consumer's span really covers is its
*extent*: that of a poll is only the wait for a message. Spans first become drafts, provisional events whose times are
in nanoseconds.
"""
