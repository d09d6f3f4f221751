"""A program for FIFO channels. If a packet comes out of order, it creates the file that its argument names, and ends."""
import json
import sys

for line in sys.stdin:
    event, answer = json.loads(line), {}
    if event["type"] == "init":
        me, sent, got = event["me"], 0, 0
    elif event["type"] == "send":
        sent += 1
        body = {"number": sent, "text": event["message"]}
        answer["packets"] = [{"to": to, "body": body} for to in event["to"] if to != me]
    elif event["type"] == "receive":
        got += 1
        if event["body"]["number"] != got:
            open(sys.argv[1], "w").close()
            sys.exit("out of order")
        answer["delivered"] = [event["body"]["text"]]
    print(json.dumps(answer), flush=True)
