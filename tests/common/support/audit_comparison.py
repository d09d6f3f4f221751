"""Compares an audit on Spark, or with --follow, with the same audit in one process."""

import precede


def list_differences(first, second, path=""):
    """Yield the paths at which two JSON values differ, with both values there."""
    if isinstance(first, dict) and isinstance(second, dict) and first.keys() == second.keys():
        for name in first:
            yield from list_differences(first[name], second[name], f"{path}/{name}")
    elif isinstance(first, list) and isinstance(second, list) and len(first) == len(second):
        for index, (one, other) in enumerate(zip(first, second, strict=True)):
            label = one.get("execution", index) if isinstance(one, dict) else index
            yield from list_differences(one, other, f"{path}/{label}")
    elif first != second:
        yield f"{path}: {first!r:.200} != {second!r:.200}"


def select_findings(document):
    """Return what an audit in partitions has in common with one process: all but examples and the order of lists."""
    found = {name: value for name, value in document.items() if name not in ("crown", "control_information")}
    found |= {name: document[name] is not None for name in ("causal_pair", "fifo_pair")}
    found["notes"] = sorted(note for note in document["notes"] if not note.startswith("control information"))
    found["groups"] = sorted((group | {"example": None} for group in document["groups"]), key=str)
    found["keys"] = document["keys"] and {kind: sorted(keys) for kind, keys in document["keys"].items()}
    found["delays"] = {name: value and round(value, 5) for name, value in document["delays"].items()}
    # Of more than 100, another 100 may be listed.
    found["problems"] = sorted(
        (p for p in document["problems"] if document["problem_counts"][p["code"]] <= 100), key=str
    )
    found["violations"] = sorted(document["violations"], key=str) if document["early_deliveries"] <= 100 else None
    return found


def assert_same(logs, spark, on_spark=None, **options):
    """Assert that both give the same JSON but for the engine, and return it. `on_spark` replaces the logs there."""
    local = precede.audit(logs, **options).as_json()
    distributed = precede.audit(logs if on_spark is None else on_spark, spark=spark, **options).as_json()
    assert distributed.pop("engine").startswith("Spark on ") and local.pop("engine") == "one process"
    differences = list(list_differences(distributed, local))
    assert not differences, "\n".join(differences[:12])
    return local


def assert_same_in_partitions(log, spark, **options):
    """Assert that Spark divides the only execution, and finds what one process does. Return its document."""
    [local] = precede.audit(log, **options).as_json()["executions"]
    [divided] = precede.audit(log, spark=spark, **options).as_json()["executions"]
    assert any("audited in partitions" in note for note in divided["notes"]), divided["notes"]
    assert list(list_differences(select_findings(divided), select_findings(local))) == []
    return divided


def follow(monkeypatch, log, **options):
    """Follow a file that ends, and return the result."""
    lines = log.read_bytes().splitlines(keepends=True)
    monkeypatch.setattr("precede.checker.audit.follow.stream.stream_file", lambda path: iter(lines))
    return precede.audit(log, follow=True, **options)
