// Marks in states and headers what a violation is about. Each mark rests on a finding in the document.

import { html } from "./dom.js";
import { readEntry, showFact } from "./notation.js";
import { holdsMessage, show } from "./values.js";
import { chip } from "./widgets.js";

// The redundant and missing facts among `items`, as [message, process, status], if the run violates Minimality.
export function wrongFacts(run, items) {
  if (run.violation?.property !== "Minimality" || run.branch.length) return [];
  return (items ?? []).map((index) => run.values[index]).filter(([, , status]) => status === "redundant" || status === "missing");
}

export function factChips(run, facts) {
  return facts.length > 0 && html("span", { class: "wrong-facts" }, facts.map(([message, at, status]) => chip("bad", `${status}: ${showFact(run, message, [at])}`)));
}

// The `fault` for `render` that marks the entries which assert a redundant fact.
export function faultOfFacts(run, facts) {
  return (item) => {
    const entry = readEntry(run, item);
    const isAsserted = ([message, at, status]) => status === "redundant" && message === `${entry.sender}.${entry.number}` && entry.dests?.includes(at);
    return entry && facts.some(isAsserted) && "offends";
  };
}

// The parts of a state that are known to be wrong after a step (marked_values.py), or undefined.
export function wrongParts(run, process, step) {
  const { wrong } = run.violation ?? {};
  return wrong && wrong.process === process && step >= wrong.step ? wrong : undefined;
}

// The `fault` for a state. It also marks a stuck message, a wrong part, and a value that the deciding test read.
export function faultOfState(run, process, step, facts) {
  const { violation } = run;
  if (!violation) return undefined;
  const { read, message } = violation;
  const isHere = run.isViolated(step) && (violation.process ?? process) === process;
  const isStuck = isHere && run.violatedProperty.blamesWait && run.at(violation.step).held.some(([one, at]) => one === message && at === process);
  const tested = read?.process === process && step >= read.step - 1 ? read.parts : [];
  return (item, name) => {
    if (faultOfFacts(run, facts)(item) || (isStuck && holdsMessage(item, message))) return "offends";
    if (wrongParts(run, process, step)?.parts.includes(name)) return "offends";
    return tested.includes(`${name} = ${show(item)}`) && "tested-part";
  };
}
