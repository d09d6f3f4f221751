"""Log readers: parse the bytes of a log file into a table of events (`tables.EVENTS`).

- `sources` finds the files and reads them (start here). `encodings` decodes lines, `detection` chooses the format, and
  `read_stats` counts how much was understood.
- `ndjson`, `line_formats`, `sentences`, `csv_tables`, `console_records`, `json_documents`, `clock_lines` and `shiviz`
  parse lines into dicts, which `records` converts to the table. `parquet_logs` and `precede_traces` give tables
  directly.
- `fields` infers what each field means, with the other modules named `*_fields`. `vocabulary`, `times` and
  `clock_parser` parse single values.
- `spans` reads OpenTelemetry's traces, with the modules named `span_*`, `instrumentations` and `handler_ends`.
"""
