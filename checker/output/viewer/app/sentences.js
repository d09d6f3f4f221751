// A run in sentences. Each function returns a list of texts and elements; the name of a message has its colour.

import { html } from "./dom.js";
import { holdsMessage } from "./values.js";

const MOST_NAMED = 3;
const MAX_NAMED_DELIVERIES = 10;

// A template whose values may be elements or lists.
export function words(texts, ...values) {
  return texts.flatMap((text, i) => [text, values[i] ?? ""]).flat(Infinity).filter((part) => part !== "");
}

export function plain(sentence) {
  return [sentence].flat(Infinity).map((part) => part.textContent ?? part).join("");
}

export function named(run, message, kind) {
  return message || kind ? html("span", { class: `message ink-${run.ink(message)}` }, run.name(message, kind)) : "a signal";
}

// A message by its name, or a signal with its contents.
function withContents(run, { message, kind, contents }) {
  return [named(run, message, kind), contents ? [kind ? "" : " ", html("span", { class: "contents" }, contents)] : ""];
}

export function listed(parts) {
  return parts.map((part, i) => [i === 0 ? "" : i === parts.length - 1 ? " and " : ", ", part]);
}

export function count(number, noun) {
  return `${number} ${noun}${number === 1 ? "" : "s"}`;
}

// A process at the start of a sentence. A name from a log keeps its spelling.
function subject(run, process) {
  return run.names.processes[process - 1] ?? `Process ${process}`;
}

function whom(run, processes) {
  if (run.names.processes.length || processes.length === 1) return listed(processes.map((process) => run.who(process)));
  return words`processes ${listed(processes.map(String))}`;
}

function abridged(parts, limit = MOST_NAMED) {
  return listed(parts.length > limit ? [...parts.slice(0, limit), `${parts.length - limit} more`] : parts);
}

function some(run, messages, limit) {
  return abridged(messages.map((message) => named(run, message)), limit);
}

function destinations(packets) {
  return [...new Set(packets.map(({ to }) => to))];
}

export function aboutStep(run, step) {
  if (step.sentence) return [step.sentence];
  const [who, message] = [subject(run, step.process), withContents(run, { ...step, kind: step.signal })];
  const here = step.delivered.filter(([, at]) => at === step.process).map(([one]) => one);
  const there = step.delivered.filter(([, at]) => at !== step.process).map(([one, at]) => words`; ${run.who(at)} delivers ${named(run, one)} at once`);
  const signals = (step.packets ?? []).filter((packet) => !packet.message && (packet.kind || packet.contents) && step.kind !== "duplicate");
  const answers = [...Map.groupBy(signals, ({ kind, contents }) => `${kind} ${contents}`).values()].map((alike) =>
    words`, and sends ${withContents(run, alike[0])} to ${whom(run, destinations(alike))}`);
  const others = (step.packets ?? []).filter((packet) => packet.message && step.kind !== "duplicate" && !(step.kind === "send" && packet.message === step.message));
  const transmits = [...Map.groupBy(Map.groupBy(others, ({ message }) => message).values(), (copies) => destinations(copies).join()).values()].map((alike) =>
    words`, and transmits ${some(run, alike.map(([copy]) => copy.message), MAX_NAMED_DELIVERIES)} to ${whom(run, destinations(alike[0]))}`);
  const delivers = [here.length ? words`, and delivers ${some(run, here, MAX_NAMED_DELIVERIES)}${step.atomic ? " atomically" : ""}` : "", transmits, answers, there];
  switch (step.kind) {
    case "send": {
      if (run.compared) return words`${who} does ${message}, and sends the update.`;
      const depends = step.after ? words`; it depends on ${step.after.length ? some(run, step.after) : "no other message"}` : "";
      return words`${who} sends ${message} to ${whom(run, step.dests)}${delivers}${depends}.`;
    }
    case "receive":
      if (here.length === 1 && here[0] === step.message) return words`${who} delivers ${message}${transmits}${answers}.`;
      return words`${who} receives ${message} from ${run.who(step.from)}${delivers}.`;
    case "internal":
      if (run.compared) return step.called === "reload" ? words`${who} is saved and loaded.` : words`${who} does ${step.called}.`;
      return words`${who} takes a step by itself${step.called && ` (${step.called})`}${delivers}.`;
    case "joint": return words`All processes take a step together${step.called && ` (${step.called})`}.`;
    case "crash": {
      const cut = (step.cut ?? []).filter((packet) => packet.to).map((packet) => words`${named(run, packet.message)} to ${run.who(packet.to)}`);
      const unsent = cut.length ? words`, before it has transmitted ${listed(cut)},` : "";
      return words`${who} crashes${unsent} and loses ${step.called ? "all but its stable storage" : "its state"}.`;
    }
    case "restart": return words`${who} restarts ${step.called ? "from its stable storage" : "in its initial state"}.`;
    default: return words`The network ${step.kind}s ${message} on its way from ${run.who(step.from)} to ${run.who(step.process)}.`;
  }
}

// A message, or a signal (null), that is not delivered at a process after so many steps, and what precedes it in causal
// order, if the algorithm is to keep that. That need not be its reason, so no sentence here claims a cause.
export function whyItWaits(run, step, message, at) {
  const place = run.who(at);
  const refused = run.at(step).waiting.filter(({ packet }) => packet.message === message && packet.to === at);
  // A model that has taken a message may have dropped it, so only a refused packet is said to wait.
  const verb = !refused.length ? "is undelivered" : refused.some(({ packet }) => hasArrived(packet, step)) ? "waits" : "is on its way, and would have to wait";
  if (!message) return words`${refused[0]?.packet.kind ? words`The ${named(run, null, refused[0].packet.kind)}` : "A signal"} ${verb} at ${place}: the algorithm does not take it.`;
  const waits = words`${named(run, message)} ${verb} at ${place}`;
  const send = run.sends.get(message);
  if (!send.dests.includes(at)) return words`${waits}, which is none of its destinations.`;
  if (run.isDelivered(message, at, step)) return words`Another copy of ${waits}, which has delivered that message already.`;
  if (!run.isCausal) return words`${waits}.${signalsAbout(run, step, message)}`;
  const unseen = run.before(message).filter((other) => !run.isDelivered(other, at, step));
  const missing = unseen.filter((other) => run.sends.get(other).dests.includes(at));
  if (!missing.length && send.after) return words`${waits}, although no message on which it depends is missing there.`;
  if (!missing.length) {
    const elsewhere = unseen.filter((other) => run.sends.get(other).process !== at);
    const late = run.isBuiltIn && inTransit(run, step).find((packet) => !packet.message && packet.to === at && packet.sent < send.number);
    const hint = late ? words` An earlier control message, ${named(run, null, late.kind)} from ${run.who(late.sender)}, has not ${hasArrived(late, step) ? "been taken" : "arrived"} yet.`
      : elsewhere.length ? words` ${some(run, elsewhere)} came before it, but ${elsewhere.length > 1 ? "are" : "is"} not addressed to ${place}.` : "";
    return words`${waits}, although causal order would allow its delivery.${hint}${signalsAbout(run, step, message)}`;
  }
  const [first, ...rest] = missing.reverse();
  const link = send.after ? "on which it depends"
    : run.sends.get(first).process === send.process ? "which its sender had sent before"
      : run.isDelivered(first, send.process, send.number - 1) ? "which its sender had seen" : "which came before a message that its sender had seen";
  const more = rest.length ? words` ${some(run, rest)} must come first too.` : "";
  return words`${waits}; ${named(run, first)}, ${link}, ${whereabouts(run, step, first, at)}.${more}`;
}

// The signals in transit that mention a message, as a sentence.
function signalsAbout(run, step, message) {
  const signals = inTransit(run, step).filter((packet) => !packet.message && holdsMessage(run.values[packet.control], message));
  const told = signals.map((packet) => words`${withContents(run, packet)} from ${run.who(packet.sender)} to ${run.who(packet.to)}`);
  return told.length ? words` Not received yet: ${abridged(told)}.` : "";
}

function inTransit(run, step) {
  return run.packets.filter(({ sent, received, lost }) => sent <= step && (received ?? lost ?? Infinity) > step);
}

// Like `whyItWaits`, for a message that has not left its sender. That may have dropped it, so it is not said to wait.
export function whyItIsWithheld(run, step, message) {
  const { process } = run.sends.get(message);
  const unsent = words`${named(run, message)} has not left its sender, ${run.who(process)}`;
  if (!run.isCausal) return words`${unsent}.${signalsAbout(run, step, message)}`;
  const open = run.before(message).flatMap((other) => run.sends.get(other).dests.filter((at) => !run.isDelivered(other, at, step)).map((at) => [other, at]));
  if (open.length) return words`${unsent}; ${named(run, open.at(-1)[0])}, which came before it, has not been delivered at ${run.who(open.at(-1)[1])} yet.`;
  const flying = inTransit(run, step);
  const news = flying.find((packet) => packet.to === process && !packet.message) ?? flying.find((packet) => !packet.message);
  const why = news ? words`, and ${news.kind && "the "}${withContents(run, news)} from ${run.who(news.sender)} to ${run.who(news.to)} has not been received yet`
    : ", and no control message is on its way";
  return words`${unsent}. Every message before it has been delivered${why}.`;
}

function hasArrived(packet, step) {
  return (packet.waitsAfter ?? packet.received ?? Infinity) <= step;
}

function whereabouts(run, step, message, at) {
  const copies = run.packets.filter((packet) => (packet.message === message || packet.carries.includes(message)) && packet.to === at && packet.sent <= step);
  if (run.at(step).waiting.some(({ packet }) => copies.includes(packet) && hasArrived(packet, step))) return "waits there too";
  if (copies.length && copies.every(({ lost }) => lost !== null && lost <= step)) return "was lost";
  return !copies.length || copies.some((packet) => hasArrived(packet, step)) ? "has not been delivered there yet" : "has not arrived yet";
}

// The way of a packet, as far as it is known after so many steps.
export function aboutPacket(run, packet, step) {
  const events = [[packet.sent, packet.copiedFrom === null ? "sent in" : "duplicated in"], [packet.waitsAfter, "has to wait after"], [packet.lost, packet.inferred ? "gone in" : "lost in"], [packet.received, packet.inferred ? "inferred to be received in" : "received in"]];
  const known = events.filter(([when]) => when && when <= Math.max(step, packet.sent)).map(([when, what]) => `${what} step ${when}`);
  return `${run.name(packet.message, packet.kind)}${packet.contents ?? ""} from ${run.who(packet.sender)} to ${run.who(packet.to)}: ${known.join(", ")}`;
}

// The overtaken message may follow in the very step that violates causal order.
function notDelivered(run, place) {
  const { before, process, step } = run.violation;
  return run.isDelivered(before, process, step) ? `is delivered ${place} only after it` : `has not been delivered ${place}`;
}

// How the violation comes about: [sentence, its step or null].
export function storyOf(run) {
  const { property, message, before, process, chain, step, reasons } = run.violation;
  if (property !== "CausalOrder" || !chain.length || !process) {
    const left = [...run.inTransit].filter((packet) => !hasArrived(packet, step)).map((packet) => words`${withContents(run, packet)} to ${run.who(packet.to)}`);
    return [
      ...reasons.map((reason) => [reason, null]),
      ...run.at(step).withheld.filter((one) => one === message).map((one) => [words`No packet of ${named(run, one)} has left its sender.`, run.sends.get(one).number]),
      run.loop !== null && [`Everything from step ${run.loop + 1} on repeats for ever.`, run.loop + 1],
      property === "Delivery" && left.length > 0 && step === run.steps.length && [words`Still in transit: ${abridged(left, MAX_NAMED_DELIVERIES)}.`, null],
    ].filter(Boolean);
  }
  const found = chain.flatMap((later, i) => {
    const [send, earlier] = [run.sends.get(later), chain[i - 1]];
    const who = subject(run, send.process);
    const sends = words`sends ${named(run, later)} to ${whom(run, send.dests)}`;
    if (!earlier) return [[words`${who} ${sends}.`, send.number]];
    const then = [words`${who} then ${sends}, so ${named(run, earlier)} can have influenced ${named(run, later)}.`, send.number];
    if (run.sends.get(earlier).process === send.process) return [then];
    return [[words`${who} delivers ${named(run, earlier)}.`, run.deliveries.get(`${earlier} ${send.process}`)], then];
  });
  return [...found, [words`${subject(run, process)} delivers ${named(run, message)} too early: ${named(run, before)} ${notDelivered(run, "there")}.`, step]];
}
