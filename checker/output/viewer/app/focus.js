// What stands out in the diagram of a long run: the causal chain of its violation, and the waits that it is about.

import { barsOf } from "./parts.js";

const MAX_SHORT_RUN = 12; // in steps

// Whether a run is long, and its violation names a message.
export function canFocus(run) {
  return !run.tla && !run.byHand && run.steps.length > MAX_SHORT_RUN && Boolean(run.violation?.message);
}

// Give a run its `focus`: the numbers of the `packets` and `steps` that stand out. Only their waits keep a bar.
export function focusOnChain(run) {
  const { chain, message, before, process, step, explained = [] } = run.violation;
  const links = chain.slice(1).map((later, i) => [chain[i], run.sends.get(later).process]);
  const copies = [[message, process], [before, process], ...explained, ...links].filter(([one]) => run.sends.has(one));
  const matters = (one, at) => copies.some((copy) => copy[0] === one && (copy[1] ?? at) === at);
  // A message may reach its process through a relay, or in a batch.
  const isRelayed = (one) => copies.some((copy) => copy[0] === one) && run.packets.some((packet) => packet.message === one && packet.sender !== run.sends.get(one).process);
  const packets = run.packets.filter((packet) => [packet.message, ...packet.carries].some((one) => matters(one, packet.to) || isRelayed(one)));
  const steps = [step, ...copies.flatMap(([one, at]) => [run.sends.get(one).number, run.deliveries.get(`${one} ${at}`)]), ...packets.flatMap(({ sent, received, lost }) => [sent, received, lost])];
  run.focus = { packets: new Set(packets.map(({ number }) => number)), steps: new Set(steps) };
  run.bars = barsOf(run, (bar) => matters(bar.message, bar.process) || (!bar.held && !bar.packet && copies.some(([one]) => one === bar.message)));
}
