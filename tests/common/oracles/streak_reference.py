"""The streaks of a table of events, computed row by row."""

from collections import defaultdict
from itertools import pairwise

from precede.checker.audit.tables import DELIVER, RECEIVE, SEND


def list_streaks(rows, find_consumer):
    """Return for each row the index of the first delivery of its streak, or None if it is no delivery."""
    sends, lanes = defaultdict(list), defaultdict(list)
    for row in rows:
        if row["kind"] == SEND:
            sends[row["message"]].append(row)
    streaks = [None] * len(rows)
    for index, row in enumerate(rows):
        if row["kind"] not in (DELIVER, RECEIVE) or row["message"] is None:
            continue
        streaks[index] = index
        send = sends[row["message"]][0] if len(sends[row["message"]]) == 1 else {"key": None, "time": None}
        key = row["key"] if send["key"] is None else send["key"]
        if key is not None and row["time"] is not None:
            times = [row[name] for name in ("time", "earliest_time", "end", "latest_end") if row[name] is not None]
            start = min(row["time"], row["time"] if row["earliest_time"] is None else row["earliest_time"])
            lanes[key, find_consumer(row)].append((start, index, max(times), send["time"]))
    for lane in lanes.values():
        lane.sort(key=lambda delivery: delivery[:2])
        for (_, before, end, sent_before), (start, index, _, sent) in pairwise(lane):
            if start > end and None not in (sent, sent_before) and sent > sent_before:
                streaks[index] = streaks[before]
    return streaks
