// What stands out in the diagram of a long run: the causal chain of its violation, and the waits that it is about.
// Like steps are folded (like_steps.py).

import { barsOf, placeInSlots } from "./parts.js";
import { isWithin } from "./run.js";

const MAX_SHORT_RUN = 12; // in steps

// Whether a run is long, and has folds or a violation that names a message.
export function canFocus(run) {
  return !run.tla && !run.byHand && run.steps.length > MAX_SHORT_RUN && Boolean(run.violation?.message || run.folds.length);
}

// Give a run its `focus`: the numbers of the `packets` and `steps` that stand out. Only their waits keep a bar.
export function focusOnChain(run) {
  if (!run.violation?.message) return;
  const { chain, message, before, process, step } = run.violation;
  const links = chain.slice(1).map((later, i) => [chain[i], run.sends.get(later).process]);
  const copies = [[message, process], [before, process], ...(run.diagnosis?.explained ?? []), ...links].filter(([one]) => run.sends.has(one));
  const matters = (one, at) => copies.some((copy) => copy[0] === one && (copy[1] ?? at) === at);
  // A message may reach its process through a relay, or in a batch.
  const isRelayed = (one) => copies.some((copy) => copy[0] === one) && run.packets.some((packet) => packet.message === one && packet.sender !== run.sends.get(one).process);
  const packets = run.packets.filter((packet) => [packet.message, ...packet.carries].some((one) => matters(one, packet.to) || isRelayed(one)));
  const steps = [step, ...(run.diagnosis?.steps ?? []), ...copies.flatMap(([one, at]) => [run.sends.get(one).number, run.deliveries.get(`${one} ${at}`)]), ...packets.flatMap(({ sent, received, lost }) => [sent, received, lost])];
  run.focus = { packets: new Set(packets.map(({ number }) => number)), steps: new Set(steps) };
  run.bars = barsOf(run, (bar) => matters(bar.message, bar.process) || (!bar.held && !bar.packet && copies.some(([one]) => one === bar.message)));
}

// The fold that the reader has stepped into, if any.
export function findOpenFold(source, step) {
  return source.folds?.find((fold) => isWithin(step, fold));
}

// Close the other folds. A packet `isFolded` if it is sent in one, does not stand out, and lands in no step that is drawn.
export function closeFolds(run, step) {
  const open = findOpenFold(run, step);
  run.hasOpenFold = Boolean(open);
  run.closedFolds = run.folds.filter((fold) => fold !== open && run.isRecorded(fold[1]));
  for (const packet of run.packets) {
    const lands = packet.waitsAfter ?? packet.received ?? packet.lost;
    packet.isFolded = Boolean(run.foldAt(packet.sent) && (lands === null || run.foldAt(lands))) && !run.focus?.packets.has(packet.number);
  }
  if (open && run.focus) { // the reader has asked for these steps
    for (const { number } of run.steps.slice(open[0] - 1, open[1])) run.focus.steps.add(number);
    for (const { number, sent } of run.packets) if (isWithin(sent, open)) run.focus.packets.add(number);
  }
  placeInSlots(run.packets.filter(({ isFolded }) => !isFolded), run.violation?.failure);
  if (!run.focus) run.bars = barsOf(run, (bar) => !run.foldAt(Math.floor(bar.since)));
}
