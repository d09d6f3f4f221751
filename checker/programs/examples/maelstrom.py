"""Runs an unchanged node of Maelstrom's broadcast workload: precede check --program "python3 maelstrom.py ./your-node".

Maelstrom is a test bench whose nodes exchange lines of JSON. This adapter translates between them and precede's own
lines. Each `init` starts a new instance. After each input the node is asked to `read`, and the new
messages count as delivered. Give `--topology total` or `line` before the node's command for another topology than
Maelstrom's grid.

precede puts a host into a node in Python or JavaScript, which controls its timers and threads. The host says
{"host": ...}, and answers each of these commands with {"output", "timer", "remarks"}, or with {"ended"}:
{"new": seed} starts an instance, {"line": text} gives it a line, {"wait": true} lets time pass, {"end": true} ends it.
"timer" says that the node may act by itself, and "remarks" are lines for precede. An answer may also have "exception",
the last one that the node did not catch.
"""

import json
import math
import os
import re
import select
import subprocess
import sys
import time
from contextlib import suppress

BASE = 1000  # Maelstrom's messages are numbers: "2.1" is 2001
NOT_SUPPORTED = 10  # Maelstrom's error code
TRY_AGAIN = (0, 11)  # its codes for a timeout, and for "temporarily unavailable"
MAX_TRIES = 3  # how often a request is made in one step, if the node answers with one of these
MAX_WAITS = 50  # how often time may pass until the node answers a client
START_SECONDS, QUIET_SECONDS = 4, 0.02  # without a host: the wait for an answer, and for more output after it
LONE_NODE = {"msg_id": 1, "node_id": "n0", "node_ids": ["n0"]}  # makes the first command an `init` for a hostless node
ONE_WORKLOAD = "precede checks only Maelstrom's broadcast workload"
OTHER_WORKLOAD = f"{ONE_WORKLOAD}, and this node seems to be for another"
UNCONTROLLED = "incomplete the node's threads and timers could not be controlled, as they can in Python and JavaScript"


class Failure(Exception):
    """The node ended, or broke the rules of the workload."""


class OtherWorkload(Failure):
    """The node seems to be written for another workload than broadcast; `reason` says why."""

    def __init__(self, reason):
        super().__init__(f"{OTHER_WORKLOAD}: {reason}")
        self.reason = reason


class Process:
    """A running node, with the end of its standard error."""

    def __init__(self, words, setting):
        pipe, environment = subprocess.PIPE, {**os.environ, "PRECEDE_CONTROL": setting}
        try:
            self.child = subprocess.Popen(words, stdin=pipe, stdout=pipe, stderr=pipe, env=environment)
        except OSError as error:
            sys.exit(f"error: cannot start {words[0]}: {error.strerror}")
        self.output = self.log = b""
        self.pipes = [self.child.stdout, self.child.stderr]

    def write(self, line):
        with suppress(OSError):  # it has ended, which the next read shows
            os.write(self.child.stdin.fileno(), line.encode() + b"\n")

    def read(self, seconds=None):
        """Return the next line; "" if the node has ended, and None if it is silent."""
        end = seconds and time.monotonic() + seconds
        while b"\n" not in self.output and self.child.stdout in self.pipes:
            if not self.pump(end and max(0, end - time.monotonic())):
                return None
        line, newline, self.output = self.output.partition(b"\n")
        return (line + newline).decode(errors="replace")

    def pump(self, seconds):
        """Read what the node has written; return False if that is nothing."""
        ready = select.select(self.pipes, [], [], seconds)[0]
        for pipe in ready:
            if not (data := os.read(pipe.fileno(), 1 << 16)):
                self.pipes.remove(pipe)
            elif pipe is self.child.stdout:
                self.output += data
            else:
                self.log = (self.log + data)[-4000:]
        return bool(ready)

    def explain_end(self, how="", cause=None):
        """End the process, and return the failure with the node's own last error."""
        while self.pipes and self.pump(0.05):
            pass
        self.close()
        lines = [line.rstrip() for line in self.log.decode(errors="replace").splitlines() if line.strip()]
        print(*lines, sep="\n", file=sys.stderr)
        errors = [line.strip(" |") for line in lines if re.match(r"(?i)[ |]*[\w.]*(error|exception|panic)\b", line)]
        cause = cause or (errors or lines or [""])[-1]
        return Failure(f"the node ended{how}" + (f": {cause[:300]}" if cause else ""))

    def close(self):
        with self.child:
            self.child.kill()


class HostedNode:
    """A node with virtual time. `give` and `wait` return what it has written when it has nothing left to do."""

    def __init__(self, words):
        self.words, self.process, self.timer, self.remarks = words, None, False, []
        self.patience = None  # how many seconds to wait for an answer; None: for ever
        self.exception = None  # as in the host's last answer, like `timer` and `remarks`

    def restart(self, seed):
        """Start a new instance. Returns False if there is no host in it."""
        if self.process:
            self.process.write('{"end": true}')
            if json.loads(self.process.read() or '{"last": true}').get("last"):
                self.close()
        if self.process:
            self.process.log = b""
            self.ask(new=seed)
            return True
        self.process = Process(self.words, "maelstrom")
        self.process.write(json.dumps({"new": seed, **envelope("c0", "n0", {"type": "init", **LONE_NODE})}))
        if not (self.process.read(START_SECONDS) or "").startswith('{"host"'):
            return False
        self.receive()
        return True

    def give(self, line):
        return self.ask(line=line)

    def wait(self):
        return self.ask(wait=True)

    def ask(self, **command):
        self.process.write(json.dumps(command))
        return self.receive()

    def receive(self):
        answer = json.loads(self.process.read(self.patience) or '{"ended": ""}')
        if "ended" in answer:
            process, self.process = self.process, None
            raise process.explain_end(answer["ended"], answer.get("cause"))
        self.timer, self.remarks, self.exception = answer["timer"], answer["remarks"], answer.get("exception")
        return answer["output"]

    def close(self):
        if self.process:
            self.process.close()
            self.process = None


class RealTimeNode(HostedNode):
    """A node without a host. It is taken to be done with an input when it has been silent for a moment."""

    def restart(self, seed):
        self.close()
        self.process, self.remarks = Process(self.words, "off"), [UNCONTROLLED]
        return True

    def give(self, line):
        self.process.write(line)
        return self.wait(QUIET_SECONDS)

    def wait(self, seconds=START_SECONDS / MAX_WAITS):
        output, end = "", time.monotonic() + 1
        while time.monotonic() < end and (line := self.process.read(seconds)) is not None:
            if not line:
                process, self.process = self.process, None
                raise process.explain_end()
            output, seconds = output + line, QUIET_SECONDS
        return output


def envelope(source, destination, body):
    return {"id": 0, "src": source, "dest": destination, "body": body}


def build_topology(kind, nodes):
    """Return the neighbours of each node."""
    side = len(nodes) if kind == "line" else math.ceil(math.sqrt(len(nodes)))

    def are_linked(i, j):
        return i != j if kind == "total" else abs(i // side - j // side) + abs(i % side - j % side) == 1

    return {one: [other for j, other in enumerate(nodes) if are_linked(i, j)] for i, one in enumerate(nodes)}


def require_ok(request, reply):
    if reply.get("type") != f"{request}_ok":
        raise Failure(f"the node answered `{request}` with {json.dumps(reply)[:100]}, whose type is not {request}_ok")


def name_of(value):
    return f"{value // BASE}.{value % BASE}"


class Run:
    """One instance of the node, from its `init` on. Process 1 is Maelstrom's n0."""

    def __init__(self, node, me, processes):
        self.node, self.me, self.nodes = node, f"n{me - 1}", [f"n{p}" for p in range(processes)]
        self.packets = []  # the messages to other nodes that precede has not been told yet
        self.replies, self.requests = {}, 0  # the unread replies to the client by request number; the last number
        self.broadcasts = {}  # the values of the broadcasts that have no reply yet, by request number
        self.partial = ""  # the node's output after its last line break
        self.delivered, self.has_answered_read = set(), False  # the values in its last answer to `read`
        self.remarks = {"watches-repeats"}

    def start(self, topology):
        require_ok("init", self.call(type="init", node_id=self.me, node_ids=self.nodes))
        try:
            require_ok("topology", self.call(type="topology", topology=build_topology(topology, self.nodes)))
        except Failure as failure:  # it has answered `init`, so it does speak Maelstrom's protocol
            reason = failure.reason if isinstance(failure, OtherWorkload) else failure
            raise OtherWorkload(f"at `topology`, {reason}") from None

    def collect(self, output):
        """Sort the node's output into packets and replies to clients."""
        *lines, self.partial = (self.partial + output).split("\n")
        for line in filter(str.strip, lines):
            try:
                message = json.loads(line)
                to, body = message["dest"], {**message["body"]}
            except (ValueError, KeyError, TypeError):
                raise Failure(f"the node printed '{line[:100]}', which is no message of Maelstrom") from None
            if message.get("src") not in self.nodes:
                raise Failure(f"the node printed '{line[:100]}', whose \"src\" is no node")
            if to in self.nodes:
                self.packets.append({"to": self.nodes.index(to) + 1, "body": body})
            elif to in ("seq-kv", "lin-kv", "lww-kv", "lin-tso"):
                raise OtherWorkload(f"it uses the service {to}; Maelstrom's services are not provided")
            elif to != "c1":
                raise Failure(f"the node wrote to {to}, which is no node")
            elif body.get("type") == "error" and body.get("code") == NOT_SUPPORTED:
                raise OtherWorkload(f"it answered with error 10, not supported: {body.get('text')}")
            elif body.get("type") == "error" and body.get("code") not in TRY_AGAIN:
                raise Failure(f"the node answered a client with error {body.get('code')}: {body.get('text')}")
            else:
                self.replies[str(body.get("in_reply_to"))] = body

    def give(self, source, body):
        self.collect(self.node.give(json.dumps(envelope(source, self.me, body))))

    def request(self, **body):
        self.requests += 1
        self.give("c1", {**body, "msg_id": self.requests})

    def call(self, **body):
        """Send a client's request, and return the reply."""
        self.request(**body)
        for _ in range(MAX_WAITS):
            if str(self.requests) in self.replies:
                return self.replies.pop(str(self.requests))
            self.collect(self.node.wait())
        if self.node.exception:
            hint = f"; it raised {self.node.exception}"
        else:
            hint = "; is it flushed?" if body["type"] == "init" else ""
        raise Failure(f"the node did not answer `{body['type']}`{hint}")

    def broadcast(self, value):
        self.broadcasts[str(self.requests + 1)] = value
        self.remarks.add("broadcast")
        self.request(type="broadcast", message=value)

    def settle_broadcasts(self):
        """Take the replies to broadcasts, which may come many steps later, and repeat those that were refused."""
        for number in sorted(self.broadcasts.keys() & self.replies.keys()):
            value, reply = self.broadcasts.pop(number), self.replies.pop(number)
            if reply.get("type") == "error":
                self.broadcast(value)
            else:
                require_ok("broadcast", reply)
                self.remarks.add("acknowledged")

    def step(self, event):
        """Give the node one of precede's inputs, and return the answer."""
        try:
            return self.play(event)
        except Failure as failure:
            if self.has_answered_read or isinstance(failure, OtherWorkload):
                raise
            raise Failure(f"{failure} ({ONE_WORKLOAD}: is this node for another?)") from None

    def play(self, event):
        """Turn a send, a receipt or a timer into Maelstrom's messages. Then ask the node what it has delivered."""
        is_idle = False
        if event["type"] == "send":
            sender, number = map(int, event["message"].split("."))
            self.broadcast(sender * BASE + number)
        elif event["type"] == "receive":
            self.give(self.nodes[event["from"] - 1], event["body"])
        else:
            for _ in range(MAX_WAITS):
                if not self.packets and not is_idle:
                    self.collect(self.node.wait())
                    is_idle = not self.node.timer
        for _ in range(MAX_TRIES):
            self.settle_broadcasts()
        values = self.read_values()
        new, self.delivered = values - self.delivered, values
        packets, self.packets = sorted(self.packets, key=lambda packet: packet["to"]), []
        for packet in packets:  # only a guess, for traces: precede finds out if a packet carries more
            numbers = values.intersection(map(int, re.findall(r"\b\d{4,7}\b", json.dumps(packet["body"]))))
            packet.update({"message": name_of(max(numbers))} if numbers else {"ack": True})
        timer = self.node.timer and not is_idle
        return {"packets": packets, "delivered": [name_of(value) for value in sorted(new)], "timer": timer}

    def read_values(self):
        """Return the node's answer to `read`. It must list only values that were broadcast, and all earlier ones."""
        replies = (self.call(type="read") for _ in range(MAX_TRIES))
        reply = next((reply for reply in replies if reply.get("type") != "error"), None)
        if reply is None:  # it may answer after a later input
            return self.delivered
        if "messages" not in reply and ("value" in reply or reply.get("type") != "read_ok"):
            raise OtherWorkload(f'its `read` gave {json.dumps(reply)[:100]}, without "messages"')
        require_ok("read", reply)
        values, self.has_answered_read = reply.get("messages") or [], True
        if not isinstance(values, list):
            raise Failure(f"the node's `read` gave {json.dumps(values)[:100]}, which is no list")
        for value in values:
            is_whole = type(value) in (int, float) and not value % 1
            if not (is_whole and 1 <= value // BASE <= len(self.nodes) and value % BASE):
                raise Failure(f"the node's `read` gave {json.dumps(value)[:100]}, which nobody has broadcast")
        if lost := self.delivered.difference(values):
            raise Failure(f"message {name_of(min(lost))} ({min(lost)}) has disappeared from the node's `read`")
        if len(set(values)) < len(values):  # Maelstrom allows that
            self.remarks.add("dropped-repeat")
        return set(map(int, values))


def main(words):
    topology = "grid"
    if words[:1] == ["--topology"]:
        topology, words = "".join(words[1:2]), words[2:]
    if not words or topology not in ("grid", "line", "total"):
        sys.exit("error: the arguments are [--topology grid|line|total] and the command that starts the node")
    node, run, reported = HostedNode(words), None, set()
    for event in map(json.loads, sys.stdin):
        try:
            if event["type"] != "init":
                answer = run.step(event)
            else:
                node, run = start_run(node, event, topology, is_first=run is None)
                answer = {"workload": "maelstrom", "atomic": True, "timer": node.timer or bool(run.packets)}
        except Failure as failure:
            answer = {"error": str(failure)}
        remarks = {*node.remarks, "controlled", f"note the topology was Maelstrom's {topology}"}
        for remark in remarks.union(run.remarks if run else ()) - reported:
            reported.add(remark)
            print("#precede", remark)
        print(json.dumps(answer), flush=True)
    node.close()


def start_run(node, event, topology, is_first):
    """Return the node and a new run of it. The first run decides whether the node works with a host."""
    try:
        node.patience = START_SECONDS if is_first else None  # it may wait in a way that the host does not see
        if node.restart(event.get("seed", event["me"])):
            run = Run(node, event["me"], event["processes"])
            run.start(topology)
            node.patience = None
            return node, run
    except Failure:
        if not is_first or isinstance(node, RealTimeNode):
            raise
    node.close()
    return start_run(RealTimeNode(node.words), event, topology, is_first)


if __name__ == "__main__":
    if "precede_virtual" in sys.modules:
        sys.modules["precede_virtual"].uninstall()
    main(sys.argv[1:])
