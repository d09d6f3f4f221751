"""The ordered runs of a table of events, computed by comparing all pairs of deliveries."""

from collections import defaultdict
from itertools import combinations
from typing import NamedTuple

from precede.checker.audit.tables import DELIVER, RECEIVE, SEND


class Delivery(NamedTuple):
    start: float
    message: str
    row: int
    end: float
    sent: float | None


def list_ordered_runs(rows, find_consumer):
    """Return for each row the number of its ordered run, or None."""
    sends, lanes, failed = defaultdict(list), defaultdict(list), set()
    for row in rows:
        if row["kind"] == SEND:
            sends[row["message"]].append(row)
    for index, row in enumerate(rows):
        send = sends[row["message"]][0] if len(sends[row["message"]]) == 1 else {"key": None, "time": None}
        key = row["key"] if send["key"] is None else send["key"]
        if row["kind"] not in (DELIVER, RECEIVE) or None in (row["message"], key):
            continue
        if None in (row["time"], send["time"]):
            failed.add(row["message"])
        if row["time"] is not None:
            start = min(row[name] for name in ("time", "earliest_time") if row[name] is not None)
            end = max(row[name] for name in ("time", "earliest_time", "end", "latest_end") if row[name] is not None)
            lanes[key, find_consumer(row)].append(Delivery(start, row["message"], index, end, send["time"]))
    for lane in lanes.values():
        for first, second in combinations(sorted(lane), 2):
            if second.start <= first.end or (None not in (first.sent, second.sent) and second.sent <= first.sent):
                failed.add(second.message)
    ordered_runs = [None] * len(rows)
    for number, lane in enumerate(lanes.values()):
        for delivery in lane:
            ordered_runs[delivery.row] = None if delivery.message in failed else number
    return ordered_runs
