"""Maelstrom broadcast node that resends until it is acknowledged. retry.py threads|asyncio|timer [once|raises]
once: it does not resend. raises: it ends with an exception on its second message."""
import asyncio, json, sys, threading, time
style, bug = sys.argv[1], "".join(sys.argv[2:])
have, unacknowledged, lock = set(), set(), threading.Lock()

def send(dest, **body):
    with lock: print(json.dumps({"src": me, "dest": dest, "body": body}), flush=True)

def resend():
    for peer, value in sorted(unacknowledged if bug != "once" else ()): send(peer, type="copy", value=value)

def handle(line):
    global me, peers
    m = json.loads(line); b, more = m["body"], {}
    if b["type"] == "init": me = b["node_id"]
    if b["type"] == "topology": peers = b["topology"][me]
    if b["type"] == "read": more["messages"] = list(have)
    if b["type"] == "ack": unacknowledged.discard((m["src"], b["of"]))
    if b["type"] == "copy": send(m["src"], type="ack", of=b["value"])
    if (value := b.get("message", b.get("value"))) and value not in have:
        if have and bug == "raises": raise OverflowError("no room")
        have.add(value)
        for peer in set(peers) - {m["src"]}: unacknowledged.add((peer, value)); send(peer, type="copy", value=value)
    if "msg_id" in b: send(m["src"], type=b["type"] + "_ok", in_reply_to=b["msg_id"], **more)

def loop():
    while True: time.sleep(0.5); resend()

def tick():
    resend(); threading.Timer(0.5, tick).start()

async def main():
    async def again():
        while True: await asyncio.sleep(0.5); resend()
    task = asyncio.create_task(again())
    while line := await asyncio.to_thread(sys.stdin.readline): handle(line)

if style == "asyncio": asyncio.run(main())
else:
    tick() if style == "timer" else threading.Thread(target=loop, daemon=True).start()
    for line in sys.stdin: handle(line)
