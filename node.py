"""Causal broadcast by vector clocks. Check it with: precede check --program "python3 node.py"."""

import json
import sys


def ready(body, clock):
    """Is this the next message of its sender, and is everything delivered that the sender had seen?"""
    sender, stamp = body["sender"], body["clock"]
    return all(t == clock[k] + 1 if k == sender else t <= clock[k] for k, t in enumerate(stamp))


for line in sys.stdin:
    event, answer = json.loads(line), {}
    if event["type"] == "init":
        me, clock, waiting = event["me"] - 1, [0] * event["processes"], []
    elif event["type"] == "send":
        clock[me] += 1
        body = {"sender": me, "clock": clock, "text": event["message"]}
        answer["packets"] = [{"to": to, "body": body} for to in event["to"] if to != me + 1]
        answer["delivered"] = [event["message"]]
    elif event["type"] == "receive":
        waiting.append(event["body"])
        answer["delivered"] = []
        while body := next((body for body in waiting if ready(body, clock)), None):
            waiting.remove(body)
            clock[body["sender"]] += 1
            answer["delivered"].extend([body["text"]] * 2)
    if "--state" in sys.argv:  # optional: traces show it, and --merge-states needs it
        answer["state"] = {"clock": clock, "waiting": waiting}
    print(json.dumps(answer), flush=True)
