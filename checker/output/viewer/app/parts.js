// The bars and marks of a run's diagram. A test compares them with those of `precede trace draw`.

import { isLeft } from "./layout.js";

const MOST_NAMES = 2;
const LONGEST_NAME = 17;
const LONGEST_LAST_WORD = 13;

export function shortName(run, message, kind) {
  const name = run.name(message, kind ?? "signal");
  return run.shortNames.get(name) ?? withoutMiddle(name);
}

// A short form of each name. Names that would look alike keep the part in which they differ, as in render/svg.py.
export function shortenNames(names) {
  const alike = Map.groupBy(new Set(names), withoutMiddle);
  return new Map([...alike].flatMap(([short, group]) => {
    const start = Math.max([...group[0], ""].findIndex((_, i) => group.some((name) => name[i] !== group[0][i])) - 2, 4);
    const forms = group.length === 1 ? [short] : group.map((name) => `${name.slice(0, 4)}…${name.slice(start, start + 8)}…${name.slice(-4)}`);
    return group.map((name, i) => [name, new Set(forms).size === group.length ? forms[i] : name]);
  }));
}

function withoutMiddle(name) {
  if (name.length <= LONGEST_NAME) return name;
  const word = name.match(/[A-Z][a-z]+[^A-Z]*$/)?.[0];
  const tail = word?.length <= LONGEST_LAST_WORD ? word : name.slice(-8);
  return `${name.slice(0, LONGEST_NAME - 1 - tail.length)}…${tail}`;
}

// Packets that are in transit to one process at the end stand side by side. If the model fails in the next step, the
// first slot is that step's, so that no other packet seems to arrive before it.
export function placeInSlots(packets, failure) {
  const left = packets.filter(isLeft);
  const isReceived = ({ message, sender, to }) => message === failure.message && to === failure.process && sender === (failure.sender ?? sender);
  const failing = failure?.isReceipt && left.find(isReceived);
  if (failing) failing.slot = 0;
  const taken = new Map();
  for (const packet of left.filter((one) => one !== failing)) {
    packet.slot = taken.get(packet.to) ?? (failure?.isNext ? 1 : 0);
    taken.set(packet.to, packet.slot + 1);
  }
}

// The spans [since, until] of steps in which a packet that has waited no longer has to. `until` is null at the end of the run.
function readySpans(run, packet) {
  const end = packet.received ?? packet.lost;
  const spans = [];
  let wasRefused = true;
  for (const { number, waiting } of run.steps.slice(packet.waitsAfter, end === null ? undefined : end - 1)) {
    const isRefused = waiting.some((wait) => wait.packet === packet);
    if (wasRefused && !isRefused) spans.push([number, end]);
    if (isRefused && !wasRefused) spans.at(-1)[1] = number;
    wasRefused = isRefused;
  }
  return spans;
}

// A bar for each packet that waits and each message that its receiver or its sender keeps; bars that overlap get different lanes.
// `isShown(bar)` selects among them.
export function barsOf(run, isShown = () => true) {
  const bars = run.packets.filter((packet) => packet.waitsAfter !== null).map(({ message, to, waitsAfter, received, lost, number, kind }) =>
    ({ message, kind, process: to, since: waitsAfter + 0.5, until: received ?? lost, held: false, packet: number, lost: lost !== null, ready: readySpans(run, run.packets[number - 1]) }));
  let open = new Map();
  for (const step of run.steps) {
    const now = new Map();
    const kept = [...step.held.map((one) => [...one, true]), ...step.withheld.map((message) => [message, run.sends.get(message).process, false])];
    for (const [message, process, held] of kept) {
      const key = `${message} ${process} ${held}`;
      now.set(key, open.get(key) ?? { message, process, since: step.number, until: null, held, packet: null, lost: false });
      if (!open.delete(key)) bars.push(now.get(key));
    }
    for (const bar of open.values()) bar.until = step.number;
    open = now;
  }
  for (const bar of open.values()) {
    const dropped = run.violation?.drops?.[`${bar.message} ${bar.process}`];
    if (bar.held && dropped >= bar.since) bar.until = dropped;
  }
  return assignLanes(run, bars.filter(isShown));
}

function assignLanes(run, bars) {
  const freeFrom = Array.from({ length: run.processes + 1 }, () => []);
  for (const bar of bars.sort((a, b) => a.process - b.process || a.since - b.since)) {
    bar.lane = [...freeFrom[bar.process], 0].findIndex((step) => step < bar.since);
    freeFrom[bar.process][bar.lane] = bar.until ?? Infinity;
  }
  return bars;
}

// A happening is the mark of one step on the line of one process that takes part in it.
// `text` names its messages, `caption` is the model's name for the step, if any, and `ink` is its colour.
export function happeningsOf(run) {
  return run.steps.flatMap((step) => {
    const at = (process, shape, message = null, caption = "") => {
      const delivered = step.delivered.filter((one) => one[1] === process).map((one) => one[0]);
      const named = shape !== "send" && delivered.length ? delivered : message ? [message] : [];
      const hasBar = shape === "arrival" && !delivered.length && step.held.some((one) => one[0] === message && one[1] === process);
      const kind = step.kind === "receive" && !named.length && step.signal;
      const text = hasBar ? "" : kind ? shortName(run, null, kind) : named.slice(0, MOST_NAMES).map((one) => shortName(run, one)).join(",") + (named.length > MOST_NAMES ? "..." : "");
      if (shape === "arrival") shape = delivered.length ? "delivery" : message ? "arrival" : "signal";
      return { step: step.number, process, shape, delivered, text, caption, ink: run.ink(named[0]) };
    };
    if (step.kind === "duplicate" || step.kind === "lose") return [at(step.process, "none")];
    if (step.kind === "joint") return step.processes.map((process) => at(process, "joint", null, process === 1 ? step.called : ""));
    if (step.kind === "receive") return [at(step.process, "arrival", step.message)];
    const met = step.met.map((i) => step.packets[i]).filter((packet) => packet.to !== step.process);
    return [at(step.process, step.kind, step.message, step.called), ...met.map((packet) => at(packet.to, "arrival", packet.message))];
  });
}
