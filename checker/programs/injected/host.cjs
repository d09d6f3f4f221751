// Hosts a Maelstrom node in JavaScript for the adapter (../examples/maelstrom.py, which defines the commands).
// precede needs the node to give the same output for the same inputs, and at once. So its timers run on the virtual
// clock of virtual.cjs. For each command, `serve` gives the node a line or fires its timers, lets the event loop run
// until nothing is left to do (`settle`), and answers with what the node has written.
// Each run needs a new instance of the node.
// A new instance of a CommonJS node is its modules, loaded again. Any other node needs a new process.
"use strict";
const fs = require("fs");
const Module = require("module");
const virtual = require("./virtual.cjs");
const { real, remarks, timers } = virtual;

const SILENCE = 10_000; // how many milliseconds a silent node is given to transmit: as long as Maelstrom waits at its end
const TOGETHER = 50; // timers that are due within this time after one that transmits fire with it
const MAX_FIRINGS = 1100; // in one command, so that a fast, silent timer cannot keep the adapter waiting

const { readSync } = fs;
const exit = process.exit.bind(process);
const chunk = Buffer.alloc(1 << 16);
let incoming = "", output = [], input, failure, isListening;

function readCommand() {
  while (!incoming.includes("\n")) {
    const count = virtual.retry(() => readSync(0, chunk));
    if (!count) exit(0);
    incoming += chunk.latin1Slice(0, count);
  }
  const command = JSON.parse(incoming);
  incoming = "";
  return command;
}

const answer = (value) => virtual.writeAll(Buffer.from(JSON.stringify(value) + "\n"));
const nextTurn = () => new Promise(real.setImmediate);
const isBusy = () => process.getActiveResourcesInfo().some((kind) => kind === "Immediate" || /Req|Job/.test(kind));

// Waits until the node has nothing left to do but for its input and its timers.
async function settle() {
  do await nextTurn();
  while (!failure && isBusy());
}

async function fire(timer) {
  virtual.reads = 0;
  real.setImmediate(() => timer.fire());
  await settle();
}

// Fires timers until the node writes something. Returns whether it has stayed silent for long.
async function passTime() {
  const pending = [...timers.values()].map((timer) => [timer, timer.deadline]).sort((one, other) => one[1] - other[1]);
  const end = Math.max(virtual.now + SILENCE, ...pending.map(([, deadline]) => deadline));
  for (let count = 0; count < MAX_FIRINGS && !output.length && !failure; count++) {
    const timer = virtual.nextTimer();
    if (!timer || timer.deadline > end) return (virtual.now = Math.max(virtual.now, end)), true;
    await fire(timer);
  }
  // Fire the timers that are due very soon too, unless they were cleared or set again meanwhile.
  const limit = virtual.now + TOGETHER;
  for (const [timer, deadline] of pending) if (timers.has(timer.id) && timer.deadline === deadline && deadline <= limit) await fire(timer);
  return false;
}

// Resets the clock, the random numbers and the streams for a new instance.
function prepare(seed) {
  timers.clear();
  remarks.clear();
  virtual.reseed(seed);
  [virtual.now, virtual.reads, output, isListening] = [virtual.EPOCH, 0, [], false];
  input = virtual.replaceInput(() => (isListening = true));
}

const ownModules = new Set(Object.keys(require.cache));
const nodeModules = () => Object.keys(require.cache).filter((file) => !ownModules.has(file));
// Whether a module can be loaded again: JSON or CommonJS, without native code, TypeScript or ES imports.
const isPlain = (file) => file.endsWith(".json") || (!/\.(node|mjs|[cm]?ts)$/.test(file) && !/\bimport\s*[("'{*]|^(import|export)\s/m.test(fs.readFileSync(file, "utf8")));

// Answers the adapter and carries out its commands. `globals` and `listeners` are those from before the node's start.
async function serve(globals, listeners) {
  let canReload;
  for (let isIdle = false; ; ) {
    if (failure) {
      answer({ ended: "", cause: failure });
      exit(1);
    }
    answer({ output: Buffer.concat(output.splice(0)).toString(), timer: !isIdle && (timers.size > 0 || remarks.has("clock")), remarks: [...remarks].filter((each) => each !== "clock") });
    const command = readCommand();
    [isIdle, virtual.reads] = [false, 0];
    if (command.end) {
      canReload ??= Boolean(process.mainModule) && nodeModules().every(isPlain);
      answer({ ended: "", last: !canReload });
      if (!canReload) exit(0);
      prepare(readCommand().new);
      // Remove what the old instance has left behind, and load the main module again.
      for (const file of nodeModules()) delete require.cache[file];
      for (const name of Reflect.ownKeys(globalThis)) if (!globals.has(name)) delete globalThis[name];
      for (const event of process.eventNames()) for (const each of process.listeners(event)) if (!listeners.has(each)) process.off(event, each);
      for (const stream of [process.stdout, process.stderr]) for (const event of ["resize", "error", "drain"]) stream.removeAllListeners(event);
      real.setImmediate(() => Module._load(process.argv[1], null, true));
    } else if (command.line) {
      virtual.now += 1;
      real.setImmediate(() => input.push(command.line + "\n"));
    } else isIdle = await passTime();
    await settle();
  }
}

function fail(error) {
  if (process.listenerCount("uncaughtException") > 1) return; // the node handles it
  console.error(error);
  failure ??= error instanceof Error ? String(error) : JSON.stringify(error);
}

// Start-up. This file is loaded before the node's first line, which runs once the first `settle` below waits.
process.env.PRECEDE_CONTROL = "off";
answer({ host: "node" });
virtual.install("incomplete");
virtual.replaceOutput((bytes) => output.push(Buffer.from(bytes)));
for (const name of ["read", "readSync", "readFileSync"]) {
  // The adapter then runs the node without a host.
  fs[name] = new Proxy(fs[name], { apply: (...call) => (call[2][0] === 0 ? exit(1) : Reflect.apply(...call)) });
}
process.on("uncaughtException", fail);
prepare(readCommand().new);
const globals = new Set(Reflect.ownKeys(globalThis));
const listeners = new Set(process.eventNames().flatMap((event) => process.listeners(event)));
(async () => {
  await settle();
  for (let count = 0; count < 200 && !isListening && !failure && !timers.size; count++) await new Promise((resolve) => real.setTimeout(resolve, 10)); // a loader may use a thread
  await settle();
  await serve(globals, listeners);
})();
