"""Random runs of replicated services, and a brute-force check of order per key that shares no code with the audit.

A run is a list of records in order of time. A delivery has a start `time`, an `end` and a `status`.
"""

import json
import random
from itertools import permutations

REPLICAS = [("shop", "s0"), ("shop", "s1"), ("ledger", "l0"), ("ledger", "l1"), ("mail", "m0")]


def random_keyed_run(seed, messages=10):
    """Return a run in which services send to each other's topics, and each message is handled once with success."""
    rng = random.Random(seed)
    disorder, durations = rng.choice([0, 0, 0.3]), rng.choice([[0], [1], [1, 1, 1, 25]])
    records, pending, sent, time = [], [], 0, 0
    while sent < messages or pending:
        time += 10
        if sent < messages and (not pending or rng.random() < 0.5):
            (service, pod), sent = rng.choice(REPLICAS), sent + 1
            message = {"id": f"m{sent}", "topic": rng.choice(["ledger", "ledger", "mail"])}
            key = {"key": rng.choice("aab")} if sent == 1 or rng.random() < 0.9 else {}
            records.append({"service": service, "pod": pod, "event": "send", "time": time, **message, **key})
            pending.append(message)
            continue
        message = rng.choice(pending) if rng.random() < disorder else pending[0]
        service, pod = rng.choice([replica for replica in REPLICAS if replica[0] == message["topic"]])
        status = "error" if rng.random() < 0.15 else "ok"
        times = {"time": time, "end": time + rng.choice(durations)}
        records.append({"service": service, "pod": pod, "event": "consume", **times, "status": status, **message})
        if status == "ok":
            pending.remove(message)
    return records


def check_keys(records, attempt="successful", skew=0):
    """Return the keys with an early delivery, a race and an undecided pair, and the ordered and unordered pairs."""
    known, past, keys, counting = {}, {}, {}, {}
    sent, unordered = {r["id"]: r["time"] for r in records if r["event"] == "send"}, 0
    for r in records:
        own = known.setdefault(r["pod"], set())
        if r["event"] == "send":
            past[r["id"]], keys[r["id"]] = set(own), r.get("key")
        elif attempt == "last" or (r["id"] not in counting and (attempt == "first" or r["status"] == "ok")):
            counting[r["id"]] = r
        own |= past[r["id"]] | {r["id"]}
    found, pairs = {"early": set(), "race": set(), "undecided": set()}, 0
    for a, b in permutations(counting.values(), 2):
        key = keys[a["id"]]
        if key is None or key != keys[b["id"]] or a["service"] != b["service"]:
            continue
        error, is_ordered = 0 if a["pod"] == b["pod"] else skew, a["id"] in past[b["id"]]
        pairs += is_ordered
        if not is_ordered and b["id"] not in past[a["id"]] and sent[a["id"]] < sent[b["id"]]:
            unordered += 1
            if sent[b["id"]] - sent[a["id"]] > skew + 1 and a["time"] - b["time"] > error:
                found["undecided"].add(key)
        overlap = min(a["end"] - b["time"], b["end"] - a["time"])
        if overlap > error:
            found["race"].add(key)
        elif is_ordered and a["time"] - b["end"] > error:
            found["early"].add(key)
        elif overlap > 0 or (is_ordered and b["time"] - a["end"] < error):
            found["undecided"].add(key)
    return found, pairs, unordered


def to_ndjson(records):
    return "".join(json.dumps(record) + "\n" for record in records)


def to_otlp(records):
    """Return one request on each line; times are seconds."""

    def attributes(values):
        return [{"key": key, "value": {"stringValue": value}} for key, value in values.items() if value]

    lines = []
    for number, r in enumerate(records):
        is_send, context = r["event"] == "send", f"a{r['id'][1:]:0>15}"
        span = {
            "spanId": context if is_send else f"b{number:015}",
            "kind": 4 if is_send else 5,
            "links": [] if is_send else [{"spanId": context}],
            "startTimeUnixNano": str(r["time"] * 10**9),
            "endTimeUnixNano": str(r.get("end", r["time"]) * 10**9),
            "status": {"code": 2 * (r.get("status") == "error")},
            "attributes": attributes({"messaging.destination.name": r["topic"], "key": r.get("key")}),
        }
        resource = {"attributes": attributes({"service.name": r["service"], "k8s.pod.name": r["pod"]})}
        lines.append({"resourceSpans": [{"resource": resource, "scopeSpans": [{"spans": [span]}]}]})
    return to_ndjson(lines)
