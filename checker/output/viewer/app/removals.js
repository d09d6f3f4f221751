// The entries that a step removes from a state: the lines that did it, and why they may (removals.py).

import { html } from "./dom.js";
import { placeOf, readEntry, showFact, useNotationOf } from "./notation.js";
import { listed } from "./sentences.js";
import { nameOfPath, notation, same, show } from "./values.js";
import { codeOf, link, note } from "./widgets.js";

export function removalsAt(run, step) {
  const removals = ((run.isRecorded(step) && run.removals?.[step]) || []).map((index) => run.values[index]);
  return removals.filter(({ kind, item }) => kind === "fact" || !isInitialEntry(readEntry(run, item)));
}

// A log starts with an empty entry for each process. That it gives way to a real one is not worth a sentence.
function isInitialEntry(entry) {
  return entry?.number === 0 && !entry.dests?.length;
}

// `isStruckOut`: a state shows an entry as removed in this step.
export function removalPanel(run, step, goTo, isStruckOut) {
  const rows = removalsAt(run, step).map((removal) => html("li", { tabindex: "-1" }, describeRemoval(run, step, removal, goTo)));
  const removes = isStruckOut || (run.isRecorded(step) && run.removals?.[step]);
  const obstacle = removes && !(run.isRecorded(step) && run.removals?.[step]?.length) && !run.compared && findObstacle(run, step);
  if (obstacle) return [html("h2", {}, "Removed entries"), note(`The page cannot say why this step removes them, because ${obstacle}.`)];
  rows.push(...describeOwnEntry(run, step));
  return rows.length > 0 && [html("h2", {}, `What ${run.who(run.at(step).process)} removes`), html("ul", { class: "removals" }, rows)];
}

// KS and Jang strike the receiver from a delivered message's entry before they store it, so no state shows that.
function describeOwnEntry(run, step) {
  const { ran, message, process } = run.at(step);
  const [label] = (run.notation && ran?.find(([one, changed]) => changed && ["R4", "RCV(3) delete"].includes(one))) || [];
  if (!label || run.deliveries.get(`${message} ${process}`) !== step) return [];
  const entry = html("code", {}, showFact(run, message, run.sends.get(message).dests));
  return [html("li", {}, "The new entry ", entry, ` loses ${placeOf(run, process)} by `, html("b", {}, label), ", because it is just delivered there.")];
}

// Why the removals of a step are not explained.
function findObstacle(run, step) {
  if (run.isOfProgram) return "precede does not see the lines of a program";
  if (!run.isRecorded(step)) return "the step is not in the recorded run";
  return run.notExecuted ?? (run.removals?.[step] && "it has room to explain only the later steps of so long a run");
}

// Lead the reader to the row about an entry. Returns whether there is one.
export function focusRemoval(run, step, process, item) {
  const index = run.at(step).process === process ? removalsAt(run, step).findIndex((removal) => same(removal.item, item)) : -1;
  const row = document.querySelectorAll(".removals > li")[index];
  row?.focus();
  return Boolean(row);
}

function describeRemoval(run, step, { kind, path, item, lines, isCertain, reasons }, goTo) {
  useNotationOf(run);
  const entry = (text) => html("code", { class: "removed" }, text);
  if (kind === "fact") return ["The fact ", entry(showFact(run, item[0], [item[1]])), ` is dropped, ${reasons[0]}.`];
  const { before, state } = run.statesAt(step)[run.at(step).process - 1];
  const [old, now] = [run.values[before], run.values[state]];
  const name = nameOfPath(old, path) || "the state";
  const { lost, newer, wasEmpty } = followEntry(run, item, now?.[path[0]]?.set);
  const prev = (value) => value.PREV?.[path[1]][path[2]];
  const isMoved = run.isBuiltIn && kind === "cell" && path[0] === "CONC" && prev(now) >= prev(old) + item; // in GK
  const shown = kind === "cell" ? `${name} = ${item}` : kind === "key" ? item.map(show).join(": ") : notation.entry(item);
  const what = lost?.length ? [html("code", {}, shown), ` in ${name} loses `, listed(lost.map((to) => placeOf(run, to)))]
    : [entry(shown), isMoved ? " has moved to PREV, and is set to 0" : kind === "cell" ? " is set to 0" : ` leaves ${name}`];
  const quoted = lines.map((index) => run.values[index]);
  const places = quoted.map(([file, line, label]) => linkToLine(run, step, file, line, label ?? `line ${line}`, goTo));
  const why = wasEmpty && newer ? [`because it names no destination, and the newer ${newer} implies it`] : mergeReasons(reasons);
  return [
    what, places.length > 0 && [" by ", isCertain ? listed(places) : places.map((place, i) => [i > 0 && " or ", place])],
    why.length > 0 && [", ", listed(why)], ".",
    !wasEmpty && newer && reasons.every((reason) => !reason.startsWith("although")) && ` The newer ${newer} implies the empty entry.`,
    quoted.map(([, , label, text]) => !label && codeOf(text, "operands")),
    !places.length && note("The line is not known."),
  ];
}

// What has become of an entry of KS or Jang in the new `log`: it has `lost` destinations, or its sender has a `newer` one.
function followEntry(run, item, log = []) {
  const entry = readEntry(run, item);
  if (!entry?.dests) return {};
  const [next] = log.map((one) => readEntry(run, one)).filter((one) => one?.sender === entry.sender && one.number >= entry.number).sort((a, b) => a.number - b.number);
  if (next?.number === entry.number) return { lost: entry.dests.filter((to) => !next.dests.includes(to)) };
  return { newer: next && run.name(`${next.sender}.${next.number}`), wasEmpty: !entry.dests.length };
}

// "because 1.2 stands for it at 2" and "… at 3" become one reason.
function mergeReasons(reasons) {
  const split = reasons.map((reason) => reason.split(/(?<=stands for it at )/));
  return [...Map.groupBy(split, ([start]) => start)].map(([start, alike]) => [start, listed(alike.flatMap((parts) => parts.slice(1)))]);
}

function linkToLine(run, step, file, line, text, goTo) {
  const isThere = (moment) => moment.file === file && moment.line === line;
  const section = run.pane?.sections.findIndex((one) => one.step === step && one.moments.some(isThere)) ?? -1;
  if (section < 0) return html("b", {}, text);
  const moment = run.pane.sections[section].moments.findLastIndex(isThere);
  return link(text, () => goTo({ step, place: { section, moment, file, line } }));
}
