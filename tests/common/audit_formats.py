"""Writers that encode one execution from `audit_reference.random_run` in every log format that has message ids."""

import csv
import gzip
import io
import json

import pyarrow as pa
from pyarrow import parquet


def to_records(events):
    return [
        {"process": f"p{p}", "kind": kind, "message": m, "destinations": d and [f"p{q}" for q in d], "time": i + 0.5}
        for i, (p, kind, m, d) in enumerate(events)
    ]


def ndjson(records):
    return "".join(json.dumps({k: v for k, v in record.items() if v is not None}) + "\n" for record in records)


def to_csv(events, separator):
    out = io.StringIO()
    writer = csv.writer(out, delimiter=separator)
    writer.writerows([["Export of the test run"], [], ["Node", "Action", "Message ID", "To", "Time (s)"]])
    for p, kind, m, d, time in map(dict.values, to_records(events)):
        writer.writerows([[p, kind.upper(), m, ", ".join(d or ()), str(time).replace(".", ",")], [""] * 5])
    return out.getvalue()


def to_parquet(events):
    out = io.BytesIO()
    parquet.write_table(pa.Table.from_pylist(to_records(events)), out)
    return out.getvalue()


def to_service_log(events):
    words = {"send": "MessagePublished", "deliver": "consuming", "other": "ack"}
    return ndjson(
        {"host": "box", "service": f"p{p}", "message": "at work", "data": {"op": words[k], "id": m}}
        for p, k, m, _ in events
    )


def to_numbered_log(events, field):
    """Return a log with sequence numbers per sender as ids; `field` names the sender or its topic."""
    ids = {}
    for p, kind, m, _ in events:
        if kind == "send":
            ids[m] = {field: f"p{p}", "seq": 1 + sum(one[field] == f"p{p}" for one in ids.values())}
    return ndjson({"node": f"p{p}", "type": kind, **ids.get(m, {})} for p, kind, m, _ in events)


def to_prefixed_log(events, prefix):
    return "".join(prefix.format(row.pop("process")) + ndjson([row]) for row in to_records(events))


def sentences(events):
    said = (f"p{p} {k}s {m}" + (f" to {', '.join(f'p{q}' for q in d)}" if d else "") for p, k, m, d in events if m)
    return "".join(f"2024-02-29 10:00:00,000 INFO {line}\n" for line in said)


def spans(events):
    """OTLP JSON; each service exports its spans in the reverse of their order."""
    services = {}
    for i, (p, kind, m, _) in enumerate(events):
        span = {"spanId": m if kind == "send" else f"s{i}", "name": kind, "startTimeUnixNano": str(17 * 10**17 + i)}
        span |= {"send": {"kind": 4}, "deliver": {"kind": 5, "links": [{"spanId": m}]}, "other": {"kind": 1}}[kind]
        services.setdefault(f"p{p}", []).insert(0, span)
    return json.dumps({"resourceSpans": [
        {"resource": {"attributes": [{"key": "service.name", "value": {"stringValue": name}}]},
         "scopeSpans": [{"spans": found}]}
        for name, found in services.items()
    ]})  # fmt: skip


LINE_WRITERS = {
    "NDJSON": lambda events: ndjson(to_records(events)),
    "PowerShell": lambda events: ndjson(to_records(events)).replace("\n", "\r\n").encode("utf-16"),
    "services": to_service_log,
    "a line for each destination": lambda events: ndjson(
        row | {"destinations": d} for row in to_records(events) for d in row["destinations"] or [None]
    ),
    "numbers for each sender": lambda events: to_numbered_log(events, "sender"),
    "numbers for each topic": lambda events: to_numbered_log(events, "topic"),
    "docker compose": lambda events: to_prefixed_log(events, "\x1b[36m{}-1  | \x1b[0m"),
    "kubectl": lambda events: to_prefixed_log(events, "[pod/{}-7d4b9c-x2x/app] 2024-02-29T10:00:00.123456789Z "),
    "CSV": lambda events: to_csv(events, ",").encode("utf-8-sig"),
    "CSV with semicolons": lambda events: to_csv(events, ";").replace("\r\n", "\r"),
    "TSV": lambda events: to_csv(events, "\t").encode("utf-16-le"),
    "logfmt": lambda events: "".join(
        f'level=info node=p{p} event={k} id={m or ""} msg="a b"\n' for p, k, m, _ in events
    ),
    "sentences": sentences,
}
WRITERS = LINE_WRITERS | {
    "gzip": lambda events: gzip.compress(ndjson(to_records(events)).encode()),
    "JSON array": lambda events: json.dumps(to_records(events), indent=2),
    "JSON object": lambda events: json.dumps({"version": 1, "events": to_records(events)}),
    "Parquet": to_parquet,
    "OpenTelemetry": spans,
}
