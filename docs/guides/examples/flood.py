"""A node for Maelstrom's broadcast workload. It never resends, so a lost packet can leave a message undelivered."""

import json
import sys


def send(src, dest, **body):
    print(json.dumps({"src": src, "dest": dest, "body": body}), flush=True)


seen = set()
for got in map(json.loads, sys.stdin):
    body, me = got["body"], got["dest"]
    if body["type"] == "topology":
        peers = body["topology"][me]
    if body["type"] == "broadcast" and body["message"] not in seen:
        seen.add(body["message"])
        for peer in peers:
            send(me, peer, type="broadcast", message=body["message"])
    if "msg_id" in body:
        send(me, got["src"], type=body["type"] + "_ok", in_reply_to=body["msg_id"], messages=list(seen))
