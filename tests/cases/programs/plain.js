// Causal broadcast by dependency lists. plain.js MODE
// Correct: random (ids, timestamps), async (sleeps before it answers), sync (blocking reads).
// Wrong: date and timeout give up waiting after 2 s, by the clock and by a timer.
const crypto = require("crypto"), fs = require("fs"), mode = process.argv[2];
let seen, waiting;

function answer(e) {
  const packets = [], delivered = [];
  if (e.type === "init") [seen, waiting] = [new Set(), []];
  else if (e.type === "send") {
    const body = { id: e.message, text: e.message, deps: [...seen] };
    if (mode === "random") body.id = [crypto.randomUUID(), Math.random(), crypto.randomBytes(4).toString("hex"), globalThis.crypto?.getRandomValues(new Uint8Array(2)), new Date(), performance.now(), process.hrtime.bigint()].join();
    seen.add(body.id);
    packets.push(...e.to.map((to) => ({ to, body })));
  } else {
    const entry = { ...e.body, since: mode === "date" && Date.now() };
    if (mode === "timeout") setTimeout(() => (entry.deps = []), 2000);
    waiting.push(entry);
    const isReady = (w) => w.deps.every((id) => seen.has(id)) || (mode === "date" && Date.now() - w.since > 2000);
    for (let at; (at = waiting.findIndex(isReady)) >= 0; ) {
      const [{ id, text }] = waiting.splice(at, 1);
      seen.add(id);
      delivered.push(text);
    }
  }
  return JSON.stringify({ packets, delivered });
}

(async () => {
  if (mode === "sync") {
    for (let buffer = Buffer.alloc(65536), count; (count = fs.readSync(0, buffer)); )
      for (const line of buffer.toString("utf8", 0, count).trim().split("\n")) fs.writeSync(1, answer(JSON.parse(line)) + "\n");
    return;
  }
  for await (const line of require("readline").createInterface({ input: process.stdin })) {
    if (mode === "async") await new Promise((resolve) => setTimeout(resolve, 1));
    console.log(answer(JSON.parse(line)));
  }
})();
