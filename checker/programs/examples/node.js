// Causal broadcast by vector clocks. Check it with: precede check --program "node node.js"
let me, clock, waiting;

// Is this the next message of its sender, and is everything delivered that the sender had seen?
const ready = (body) => body.clock.every((t, k) => (k === body.sender ? t === clock[k] + 1 : t <= clock[k]));

const handlers = {
  init(event) {
    [me, clock, waiting] = [event.me - 1, Array(event.processes).fill(0), []];
    return {};
  },
  send({ message, to }) {
    clock[me] += 1;
    const body = { sender: me, clock, text: message };
    return { packets: to.filter((p) => p !== me + 1).map((p) => ({ to: p, body })), delivered: [message] };
  },
  receive(event) {
    const delivered = [];
    waiting.push(event.body);
    while (waiting.some(ready)) {
      const [body] = waiting.splice(waiting.findIndex(ready), 1);
      clock[body.sender] += 1;
      delivered.push(body.text);
    }
    return { delivered };
  },
};

require("readline").createInterface({ input: process.stdin }).on("line", (line) => {
  const event = JSON.parse(line);
  const answer = handlers[event.type](event);
  if (process.argv[2] === "--state") answer.state = { clock, waiting }; // optional, for traces and --merge-states
  process.stdout.write(JSON.stringify(answer) + "\n");
});
