"""Causal broadcast that survives lost and duplicated packets: it sends each one again until it is acknowledged.

Check it with: precede check --program "python3 resending.py" --sends 2 --lose 1 --merge-states
"""

import json
import sys


def ready(body, clock):
    """Is this the next message of its sender, and is everything delivered that the sender had seen?"""
    sender, stamp = body["sender"], body["clock"]
    return all(t == clock[k] + 1 if k == sender else t <= clock[k] for k, t in enumerate(stamp))


for line in sys.stdin:
    event, packets, delivered = json.loads(line), [], []
    if event["type"] == "init":
        me, clock, waiting, unacknowledged = event["me"] - 1, [0] * event["processes"], [], []
    elif event["type"] == "send":
        clock[me] += 1
        body = {"sender": me, "clock": list(clock), "text": event["message"]}
        packets = [{"to": to, "body": body, "message": event["message"]} for to in event["to"] if to != me + 1]
        unacknowledged += packets
        delivered.append(event["message"])
    elif event["type"] == "timer":
        packets = unacknowledged
    elif "got" in (body := event["body"]):
        unacknowledged = [p for p in unacknowledged if (p["to"], p["message"]) != (event["from"], body["got"])]
    else:
        packets = [{"to": event["from"], "body": {"got": body["text"]}, "ack": True}]
        if body["clock"][body["sender"]] > clock[body["sender"]] and body not in waiting:
            waiting.append(body)
        while body := next((body for body in waiting if ready(body, clock)), None):
            waiting.remove(body)
            clock[body["sender"]] += 1
            delivered.append(body["text"])
    state = {"clock": clock, "waiting": waiting, "unacknowledged": unacknowledged}
    answer = {"packets": packets, "delivered": delivered, "timer": bool(unacknowledged), "state": state}
    print(json.dumps(answer), flush=True)
