"""Turn OpenTelemetry's spans into events in partitions of bounded size, with the results of one process.

Each task owns a *span range*, some consecutive spans in order of their start, and gets copies of the other spans that
it needs.

- `parsing` makes tables of spans, and `interpretation` runs the other steps;
- `references` sorts the spans, and finds the parents, link targets and ancestors that lie in other ranges;
- `dependencies` says which spans the rules read for each span, and `copies` follows that from range to range;
- `assembly` sorts the provisional events, and applies the rules that need the whole log;
- `ranges` has the addresses of spans and the limits of a task.

Tasks exchange blocks (see `datasets`), each addressed to a range. The names of streams are in quotes.
`readers.span_relations` says which spans are adopted.
"""
