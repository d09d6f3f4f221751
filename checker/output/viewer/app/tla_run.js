// The run of a TLA+ specification (tla_document.py), with the members of Run that the diagram and the player need.

import { MOST_SQUARES, SQUARES } from "./layout.js";
import { placeInSlots, shortenNames } from "./parts.js";
import { BaseRun, HUES } from "./run.js";

export class TlaRun extends BaseRun {
  constructor(source) {
    super();
    Object.assign(this, source, { source, branch: [], bars: [], names: { processes: source.processNames } });
    this.initial = source.processNames;
    this.atStart = {};
    this.stutters = source.loop === source.steps.length;
    this.loop = this.stutters ? null : source.loop;
    this.labels = new Map(source.copies.map(({ message, label }) => [message, label]));
    this.shortNames = shortenNames([...this.labels.values(), ...source.steps.flatMap(({ unread = [] }) => unread.map(([, label]) => label))]);
    const [early, late] = (source.overtaking ?? []).map((number) => source.copies[number - 1]);
    this.hues = new Map(early ? [[late.message, 0], [early.message, 1]] : []);
    for (const message of this.labels.keys()) if (!this.hues.has(message)) this.hues.set(message, 2 + (this.hues.size % (HUES - 2)));
    this.packets = source.copies.map((copy, i) =>
      ({ ...copy, number: i + 1, waitsAfter: null, ink: this.ink(copy.message), role: copy === early ? "offender" : copy === late ? "earlier" : "plain" }));
    placeInSlots(this.packets);
    this.steps = source.steps.map((step, i) => ({
      ...step, number: i + 1, kind: step.processes.length || step.events ? "tla" : "joint", process: step.processes[0], sends: [], receipts: [],
      sentence: [step.action || "A step", step.events].filter(Boolean).join(": "),
    }));
    for (const packet of this.packets) {
      if (packet.copiedFrom === null) this.steps[packet.sent - 1]?.sends.push(packet);
      this.steps[packet.received - 1]?.receipts.push(packet);
    }
    // A step of no process has its name above the first line, and a bar across all lines unless it moves a message.
    const nameOnly = (step) => (this.processes ? [{ ...this.happeningsAt(step, 1)[0], shape: "none" }] : []);
    this.happenings = this.steps.flatMap((step) => (step.process ? step.processes.flatMap((process) => this.happeningsAt(step, process)) : nameOnly(step)));
    const last = this.steps.at(-1);
    const ring = last?.process && source.marksLastStep ? [last.number, last.process] : null;
    this.violation = source.verdict ? { step: this.steps.length, ring, chain: [], message: early?.message, before: late?.message } : null;
  }

  // A step that receives and sends has two marks: the receipts, and to the right of them the sends.
  happeningsAt(step, process) {
    const delivered = step.receipts.filter(({ to }) => to === process).map(({ message }) => message);
    const packets = step.sends.filter(({ sender }) => sender === process);
    const sent = [...new Set(packets.map(({ message }) => message))];
    // A message without a receiver, which no process reads, has no arrow.
    const unread = (step.unread ?? []).filter(([sender]) => sender === process).map(([, label]) => label);
    const mark = (shape, messages, labels = []) => {
      const names = [...labels, ...messages.map((message) => this.name(message))];
      const text = names.length ? this.shortNames.get(names[0]) + (names.length > 1 ? ",…" : "") : "";
      return { step: step.number, process, shape, delivered: [], sent: [], text, caption: names.length ? "" : step.action, ink: this.ink(messages[0]) };
    };
    const receipt = delivered.length > 0 && { ...mark("delivery", delivered), delivered };
    const send = (sent.length > 0 || unread.length > 0) && { ...mark("send", sent, unread), sent };
    if (!(receipt && send)) return [receipt || send || mark("internal", [])];
    const shift = SQUARES * Math.min(delivered.length, MOST_SQUARES);
    for (const packet of packets) packet.startShift = shift;
    return [{ ...receipt, isNamedLeft: true }, { ...send, shift, isNamedLeft: false }];
  }

  name(message) {
    return this.labels.get(message);
  }

  ink(message) {
    return message ? String(this.hues.get(message)) : "plain";
  }

  // The index of each variable's value after so many steps.
  valuesAt(step) {
    return new Map([...this.variables, ...this.steps.slice(0, step).flatMap(({ changed }) => changed)]);
  }
}
