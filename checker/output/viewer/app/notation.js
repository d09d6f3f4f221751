// How a run writes indices, messages and the entries of logs. A tuple gets a meaning only if the document states one.

import { notation, show } from "./values.js";

// An entry of KS or Jang as { sender, number, dests }; null for any other value. A pair in Jang's DC has no `dests`.
export function readEntry(run, item) {
  if (!run.notation || !Array.isArray(item)) return null;
  const [sender, number, dests, ...rest] = Array.isArray(item[0]) ? [...item[0], ...item.slice(1)] : item;
  const isEntry = [sender, number].every(Number.isInteger) && !rest.length && (dests === undefined ? run.notation === "jang" : dests?.set);
  return isEntry ? { sender, number, dests: dests?.set } : null;
}

// "1.1 → 2, 3": the message must still reach these processes.
export function showFact(run, message, dests) {
  return `${run.name(message)} → ${dests.map((to) => placeOf(run, to)).join(", ") || "nobody"}`;
}

export function placeOf(run, process) {
  return run.names.processes[process - 1] ?? String(process);
}

function showEntry(run, item) {
  const entry = readEntry(run, item);
  if (!entry) return show(item);
  const { sender, number, dests } = entry;
  if (!number && !dests?.length) return `nothing of ${placeOf(run, sender)}`;
  return dests ? showFact(run, `${sender}.${number}`, dests) : run.name(`${sender}.${number}`);
}

// Write all values in the notation of this run, until another one is chosen.
export function useNotationOf(run) {
  notation.index = (i) => (run.hasNamedIndices ? run.who(i + 1) : String(i + (run.firstIndex ?? 1)));
  notation.message = (message) => run.names.messages?.[message] ?? message;
  notation.entry = (item) => showEntry(run, item);
  notation.blank = (item) => readEntry(run, item)?.number === 0 && showEntry(run, item).split("nothing of ")[1];
  notation.optional = run.isBuiltIn ? ["MCV", "ECV"] : []; // GK's copies carry them only under some readings
}
