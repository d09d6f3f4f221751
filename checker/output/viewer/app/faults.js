// Marks in states and headers what the violation or its explanation names, and nothing else.

import { html } from "./dom.js";
import { readEntry, showFact } from "./notation.js";
import { show } from "./values.js";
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

// The `fault` for a state. It also marks the values that the explanation lists as read by the deciding test.
export function faultOfState(run, process, step, facts) {
  const { read } = run.diagnosis ?? {};
  const tested = read?.process === process && step >= read.step - 1 ? read.parts : [];
  return (item, name) => faultOfFacts(run, facts)(item) || (tested.includes(`${name} = ${show(item)}`) && "tested-part");
}
