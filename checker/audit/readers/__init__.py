"""Log readers: parse the bytes of a log file into a table of events.

`encodings` decodes lines, and `detection` chooses the format. `ndjson`, `line_formats`, `json_documents`,
`clock_lines` and `shiviz` (with `regex_process`) produce `records`; `parquet_logs`, `precede_traces` and `spans` (with
`span_formats`) produce tables directly. `fields` infers what each field means. `vocabulary`, `times` and
`clock_parser` parse single values.
"""
