// A run as the page shows it, built from a document (document.py, entries.py): the recorded run, or a branch of it.
// A branch is a list: the number of recorded steps that it keeps, then the index of each edge that it follows.

import { barsOf, happeningsOf, placeInSlots, shortenNames } from "./parts.js";
import { showContents } from "./values.js";

export const HUES = 8;

// What the run of a model has in common with that of a TLA+ specification (tla_run.js).
export class BaseRun {
  // The folds that are drawn as such, each [first step, last step, text]. focus.js chooses them.
  closedFolds = [];

  foldAt(step) {
    return this.closedFolds.find((fold) => isWithin(step, fold));
  }

  // What is known after so many steps.
  at(step) {
    return step === 0 ? this.atStart : this.steps[step - 1];
  }

  who(process) {
    return this.names.processes[process - 1] ?? `process ${process}`;
  }

  isViolated(step) {
    return Boolean(this.violation) && step >= this.violation.step;
  }

  isRecorded(step) {
    return !this.branch.length || step <= this.branch[0];
  }
}

// A document stores each value once, in `values`, and refers to it by index. Processes, steps and packets count from 1.
export class Run extends BaseRun {
  constructor(source, branch = []) {
    super();
    Object.assign(this, source, { source, branch, steps: [], packets: [], sends: new Map(), deliveries: new Map(), inTransit: new Set() });
    this.shortNames = shortenNames(Object.values(this.names.messages));
    this.clocks = Array.from({ length: this.processes + 1 }, () => new Array(this.processes + 1).fill(0));
    this.atStart = { ...source.atStart, node: this.graph?.recorded[0], waiting: [], held: [], withheld: [] };
    source.steps.slice(0, branch[0]).forEach((step, i) => this.add({ ...step, node: this.graph?.recorded[i + 1] }));
    if (branch.length) this.follow(branch);
    this.hues = huesOf(source, this.sends.keys());
    for (const packet of this.packets) Object.assign(packet, { role: this.roleOf(packet), ink: this.ink(packet.message) });
    placeInSlots(this.packets, this.violation?.failure);
    this.bars = barsOf(this);
    this.happenings = happeningsOf(this);
    if (this.violation) this.violation = { ...this.violation, chain: this.chain(this.violation.before, this.violation.message) };
  }

  // The last step that can be shown. A step in which the model fails has no outcome, and is not among `steps`.
  get lastStep() {
    return this.branch.length ? this.steps.length : lastStepOf(this.source);
  }

  // A signal (message null) is named by its kind, if that is known.
  name(message, kind) {
    return message ? this.names.messages[message] ?? message : kind ?? "a signal";
  }

  kindOf(content) {
    const [kind, carries] = this.values[content]?.slice(6) ?? [];
    return kind ?? (carries?.length ? `[${carries.map((one) => this.name(one)).join(" ")}]` : this.signalKind);
  }

  // What a signal says besides its kind, in brackets; "" for a message, and for a batch, whose name says it.
  contentsOf(content) {
    const [message, , , control, , , kind, carries] = this.values[content] ?? [];
    if (message !== null || (carries?.length && !kind)) return "";
    return showContents(this.values[control], this.kindOf(content));
  }

  // The colour of a message, by the name that the style sheets use: the number of a hue, or "signal".
  ink(message) {
    return message ? String(this.hues.get(message) ?? this.hues.size % HUES) : "signal";
  }

  isDelivered(message, process, step) {
    return this.deliveries.get(`${message} ${process}`) <= step;
  }

  // The messages that must precede this one, oldest first.
  before(message) {
    const { after, clock } = this.sends.get(message);
    return after ?? [...this.sends.values()].filter((send) => send.count <= clock[send.process] && send.message !== message).map((send) => send.message);
  }

  // The index of each process's state after so many steps and before the last of them.
  statesAt(step) {
    const found = this.initial.map((state) => ({ state, before: state, since: 0 }));
    for (const { states, kind, number } of this.steps.slice(0, step)) {
      for (const [process, state] of states) {
        found[process - 1] = { state, before: kind === "restart" ? state : found[process - 1].state, down: kind === "crash", since: number };
      }
    }
    return found;
  }

  // The steps that can follow, each with the branch that takes it; null where the page does not hold them.
  choices(step) {
    const edges = this.graph?.nodes[this.at(step).node][3];
    if (!edges) return null;
    const isRecorded = this.isRecorded(step);
    const prefix = isRecorded ? [step] : this.branch.slice(0, step - this.branch[0] + 1);
    return edges.map(([move, node, ...wrong], index) => {
      const [, broken, outlook] = this.graph.nodes[node];
      const isNext = this.steps[step]?.move === move && this.steps[step].node === node;
      const rejoins = isRecorded && this.source.steps[step]?.move === move && this.graph.recorded[step + 1] === node;
      const violates = [...wrong, ...broken].some((one) => this.values[one].property === this.source.violation?.property);
      return { step: this.action(move), branch: isNext ? this.branch : rejoins ? [] : [...prefix, index], outlook: violates ? "now" : ["never", "later", "unknown"][outlook] };
    });
  }

  action(move) {
    const [action, taken] = this.values[move];
    return { delivered: [], met: [], message: null, ...this.values[action], from: this.values[taken]?.[1], signal: this.kindOf(taken), contents: this.contentsOf(taken) };
  }

  // Append a step: take its packet out of the network, put in those that it transmits, and note what waits afterwards.
  add(record) {
    const [, content, transmitted, states, ran] = this.values[record.move];
    const number = this.steps.length + 1;
    const step = { ...record, ...this.action(record.move), number, states, ran: this.statements(ran), processes: states.map(([process]) => process) };
    const taken = record.taken ? this.packets[record.taken - 1] : [...this.inTransit].find((packet) => packet.content === content);
    step.taken = taken?.number;
    if (taken && step.kind !== "duplicate") {
      taken[step.kind === "lose" ? "lost" : "received"] = number;
      this.inTransit.delete(taken);
    }
    step.cut = (step.cut ?? []).map((cut) => {
      const packet = [...this.inTransit].findLast((one) => one.content === cut);
      this.inTransit.delete(packet);
      return Object.assign(packet, { lost: number });
    });
    step.packets = transmitted.map((one, i) => this.transmit(one, step, step.met.includes(i)));
    const [waits, held] = this.values[record.pending];
    const reasons = new Map(waits.map((wait) => [this.values[wait][0], this.values[wait]]));
    step.held = held;
    step.waiting = [...this.inTransit].filter((packet) => reasons.has(packet.content)).map((packet) => {
      const [, tests, blockers] = reasons.get(packet.content);
      return { packet, tests, blockers: this.values[blockers] };
    });
    this.arrive(number, reasons);
    this.tick(step);
    step.withheld = this.withheld(step);
    this.steps.push(step);
    return step;
  }

  // A packet that its process would refuse is drawn as arrived; on a FIFO channel, not before the older ones.
  arrive(number, refused) {
    const occupied = new Set();
    for (const packet of this.inTransit) {
      if (packet.waitsAfter !== null) continue;
      const channel = `${packet.sender} ${packet.to}`;
      if (refused.has(packet.content) && !occupied.has(channel)) packet.waitsAfter = number;
      else if (this.isFifo) occupied.add(channel);
    }
  }

  // The messages that wait at their senders after a step: they are sent, but no packet has carried them yet.
  withheld(step) {
    const isNew = step.kind === "send" && step.dests.some((to) => !step.held.some(([message, at]) => message === step.message && at === to));
    return [...(this.steps.at(-1)?.withheld ?? []), ...(isNew ? [step.message] : [])].filter((message) => {
      const { process, dests } = this.sends.get(message);
      const isDelivered = step.delivered.some(([one, at]) => one === message && (at !== process || dests.length === 1));
      return !isDelivered && !step.packets.some((packet) => packet.message === message || packet.carries.includes(message)) && !(step.kind === "crash" && step.process === process);
    });
  }

  statements(index) {
    return this.values[index].map((one) => this.values[one]);
  }

  // Make a packet. `sent`, `waitsAfter`, `received` and `lost` are numbers of steps, or null if that has not happened.
  // `isMet`: it is received in the step that sends it. `copiedFrom` is the number of the packet that it duplicates.
  transmit(content, step, isMet) {
    const [message, sender, to, control, units, bytes, , carries = []] = this.values[content];
    const packet = {
      number: this.packets.length + 1, content, message, sender, to, control, units, bytes, carries, sent: step.number, kind: this.kindOf(content), contents: this.contentsOf(content),
      waitsAfter: null, received: isMet ? step.number : null, lost: null, copiedFrom: step.kind === "duplicate" ? step.taken : null,
    };
    this.packets.push(packet);
    if (!isMet) this.inTransit.add(packet);
    return packet;
  }

  // Vector clocks that count sends; only a delivery passes one on.
  tick(step) {
    if (step.kind === "send") {
      step.count = this.clocks[step.process][step.process] += 1;
      step.clock = [...this.clocks[step.process]];
      this.sends.set(step.message, step);
    }
    for (const [message, at] of step.delivered) {
      this.clocks[at] = this.clocks[at].map((count, k) => Math.max(count, this.sends.get(message).clock[k]));
      if (!this.deliveries.has(`${message} ${at}`)) this.deliveries.set(`${message} ${at}`, step.number);
    }
  }

  // Append the steps of a branch from the stored part of the state graph, and find the violation that this run shows.
  follow([kept, ...path]) {
    const found = this.violation && this.loop === null && this.violation.step <= kept ? [this.violation] : [];
    for (const index of path) {
      const last = this.at(this.steps.length);
      const [move, node, ...wrong] = this.graph.nodes[last.node][3][index];
      const [pending, inState] = this.graph.nodes[node];
      const broken = [...wrong, ...inState].map((one) => this.values[one]);
      const truths = this.properties.map(({ name, staysViolated }, k) => {
        const wasViolated = staysViolated && last.truths[k] === false;
        return last.truths[k] === null ? null : !wasViolated && !broken.some((one) => one.property === name);
      });
      const { number, processes } = this.add({ move, pending, node, truths, others: [] });
      found.push(...broken.map((one) => ({ ...one, step: number, reasons: [], ring: processes.includes(one.process) ? [number, one.process] : null })));
    }
    const violation = found.find((one) => one.property === this.violation?.property) ?? found[0] ?? null;
    if (!violation || violation !== this.violation) this.diagnosis = null;
    this.violation = violation;
    this.loop = null;
  }

  // The entry of `properties` that the violation is about.
  get violatedProperty() {
    return this.properties.find(({ name }) => name === this.violation.property) ?? {};
  }

  roleOf({ message, to }) {
    const { violation } = this;
    if (message === null) return "signal";
    if (!violation || (this.violatedProperty.blamesOneCopy && (violation.process ?? to) !== to)) return "plain";
    return message === violation.message ? "offender" : message === violation.before ? "earlier" : "plain";
  }

  // A shortest chain of messages from one to another: each is sent after its sender sent or delivered the one before.
  chain(first, last) {
    const chains = new Map(this.sends.has(first) ? [[first, [first]]] : []);
    for (const [message, chain] of chains) {
      if (message === last) return chain;
      const sent = this.sends.get(message);
      for (const [other, { process, number, after }] of this.sends) {
        if (chains.has(other) || (after && !after.includes(message))) continue;
        if (process === sent.process ? sent.number < number : this.isDelivered(message, process, number - 1)) chains.set(other, [...chain, other]);
      }
    }
    return [];
  }
}

export function isWithin(step, [first, last]) {
  return first <= step && step <= last;
}

export function lastStepOf(source) {
  return source.steps.length + (source.violation?.failure?.isNext ? 1 : 0);
}

export function isBranch(source, [kept, ...path]) {
  return path.length > 0 && path.reduce((node, index) => source.graph?.nodes[node]?.[3]?.[index]?.[1], source.graph?.recorded[kept]) !== undefined;
}

// A message has one colour in every step and branch. Blue (0) and orange (1) are kept for the messages of a violation,
// except in a run that is made by hand, whose violation is not known in advance.
function huesOf(source, sent) {
  const { before, message } = (!source.byHand && source.violation) || {};
  const hues = new Map([[before, 0], [message, 1]].filter(([one]) => one));
  const free = [...Array(HUES).keys()].filter((hue) => ![...hues.values()].includes(hue));
  const recorded = source.steps.map(({ move }) => source.values[source.values[move][0]].message);
  [...new Set([...recorded, ...sent])].filter((one) => one && !hues.has(one)).forEach((one, i) => hues.set(one, free[i % free.length]));
  return hues;
}
