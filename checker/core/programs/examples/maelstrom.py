"""Runs a node of Maelstrom's broadcast workload: precede check --program "python3 maelstrom.py ./your-node".

The node must handle one input after the other, without threads or timers, forget everything at each `init`, and answer
`read` with its messages in the order of delivery. A packet that passes a message on has it in the field `message`.
"""

import json
import subprocess
import sys

node = subprocess.Popen(sys.argv[1:], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
BASE = 1_000_000  # Maelstrom's messages are numbers: "2.1" is 2000001

for line in sys.stdin:
    event, source = json.loads(line), "c1"
    if event["type"] == "init":
        me, nodes, seen = f"n{event['me']}", [f"n{p + 1}" for p in range(event["processes"])], 0
        topology = {one: [other for other in nodes if other != one] for one in nodes}
        bodies = [{"type": "init", "node_id": me, "node_ids": nodes}, {"type": "topology", "topology": topology}]
    elif event["type"] == "send":
        sender, number = map(int, event["message"].split("."))
        bodies = [{"type": "broadcast", "message": sender * BASE + number}]
    else:
        source, bodies = f"n{event['from']}", [event["body"]]
    for src, body in [*((source, body) for body in bodies), ("c2", {"type": "read"})]:
        request = body | {"msg_id": 1} if src[0] == "c" else body
        print(json.dumps({"src": src, "dest": me, "body": request}), file=node.stdin, flush=True)
    packets = []
    while (out := json.loads(node.stdout.readline()))["dest"] != "c2":  # the answer to `read` ends the step
        if out["dest"] in nodes:
            value = out["body"].get("message")
            name = f"{value // BASE}.{value % BASE}" if isinstance(value, int) else None
            packets.append({"to": int(out["dest"][1:]), "body": out["body"], "message": name})
    delivered = [f"{value // BASE}.{value % BASE}" for value in (out["body"]["messages"] or [])[seen:]]
    seen += len(delivered)
    print(json.dumps({"packets": packets, "delivered": delivered}), flush=True)
