// The states of the processes, and the control information of the selected packet; of two algorithms side by side.

import { classes, html } from "./dom.js";
import { aboutPacket, aboutStep, count, whyItWaits } from "./sentences.js";
import { render } from "./values.js";
import { explainedWait } from "./waits.js";
import { chip, fold, link, note } from "./widgets.js";

const STATUS = { required: ["required", "good"], redundant: ["redundant", "open"], missing: ["missing", "bad"], needed: ["required", "muted"] };

// `other` is the run beside this one, or null. `inWords(run, state)`, if given, says what a state means.
export function statePanel(run, other, view, inWords) {
  if (!run.hasStates) return null;
  const sides = [run, other].filter(Boolean).map((one) => {
    const step = Math.min(view.step, one.steps.length);
    return { run: one, states: one.statesAt(step), wait: explainedWait(one, { ...view, step }) };
  });
  const cards = run.initial.map((_, i) => {
    if (view.hidden.has(i + 1)) return null;
    const acted = view.step > 0 && !view.hasFailed && sides[0].states[i].since === view.step;
    const values = sides.map((side) => side.run.values[side.states[i].state]);
    const compares = other && run.beside.comparable && sides[0].states[i].since <= other.steps.length;
    const bodies = sides.map((side, k) => stateOf(side, i + 1, view.hasFailed ? view.step + 1 : view.step, compares ? values[1 - k] : rivalView(run, sides[0].states, i + 1, view.step), inWords));
    return html("section", { class: classes("state", acted && "acted"), "aria-label": run.who(i + 1) },
      html("h3", {}, run.who(i + 1), run.names.processes.length > 0 && !run.isOfLog && !run.compared && !inWords && html("span", { class: "muted" }, ` (process ${i + 1})`), acted && chip("now", "took this step")),
      html("div", { class: other && "sides" }, bodies));
  });
  const signs = [["new", "changed in this step"], ["gone", "removed in this step"], ["blocks", "makes a message wait"], ["differs", "differs between the two"]];
  const stopped = other?.steps.length < view.step && note(`The right side stops after step ${other.steps.length}: it cannot take the next one.`);
  // The source pane may be in the middle of the step.
  const moment = run.pane && view.step > 0 && ` after step ${view.step}`;
  const used = signs.filter(([kind]) => cards.some((card) => card?.querySelector(`.${kind}`)));
  return [html("h2", {}, run.isOfLog ? "The latest log entry of each process" : run.compared ? "What each replica shows" : "What each process stores", moment), other && sideNames(run), stopped, cards, html("p", { class: "signs" }, used.map(([kind, text]) => html("span", { class: kind }, text))),
    run.firstIndex === 1 && !inWords && cards.some((card) => card?.querySelector(".matrix, .vector, .rows")) && note("Vectors and matrices are indexed from 1, as in the paper.")];
}

// Where Convergence is violated: the view of the replica with which this one should agree.
function rivalView(run, states, process, step) {
  const rival = run.isViolated(step) && run.compared?.includes(process) && run.compared.find((one) => one !== process);
  return rival ? run.values[states[rival - 1].state] : undefined;
}

function sideNames(run) {
  return html("div", { class: "sides side-names" }, run.beside.names.map((name) => html("b", {}, name)));
}

function stateOf({ run, states, wait }, process, step, other, inWords) {
  const { state, before, down, since } = states[process - 1];
  const value = run.values[state];
  if (down || value === null) return note(down ? "Down: its state is lost." : run.isOfLog ? "Nothing yet." : "No state is recorded.");
  const lit = wait?.packet.to === process ? wait.blockers.map(([, stored]) => stored).filter(Boolean) : [];
  const items = !run.branch.length && !inWords && run.at(since).items[process];
  const { j, ...withoutOwnNumber } = value;
  const shown = inWords ? withoutOwnNumber : value;
  return html("div", {},
    inWords?.(run, value),
    !(inWords && !Object.keys(shown).length) && html("div", { class: "value" }, render(shown, { before: run.values[since === step && !run.isOfLog ? before : state], other, lit, part: run.partOf?.({ process }, value) })),
    items?.length > 0 && fold(`items ${process}`, "What must still reach whom", itemTable(run, items)));
}

function itemTable(run, items) {
  return html("table", { class: "items" }, html("tbody", {}, items.map((index) => run.values[index]).map(([message, at, status, why]) =>
    html("tr", {}, html("td", { class: "item" }, `${run.name(message)} → ${run.names.processes[at - 1] ?? at}`), html("td", {}, chip(STATUS[status][1], STATUS[status][0]), " ", why)))));
}

export function selectionPanel(run, other, view, goTo) {
  if (!view.selected) return null;
  const head = html("h2", {}, "Selected ", link("clear", () => goTo({ selected: null }), "clear"));
  if (view.selected.startsWith("e")) {
    const step = parseInt(view.selected.slice(1), 10);
    return [head, html("p", { class: "lead" }, aboutStep(run, run.at(step))), link(`Go to step ${step}`, () => goTo({ step }))];
  }
  const packet = run.packets[Number(view.selected.slice(1)) - 1];
  const copies = run.packets.filter((one) => one.message && one.message === packet.message && one !== packet && one.sent <= view.step);
  const isHeld = run.at(view.step).held.some(([message, at]) => message === packet.message && at === packet.to);
  const items = !run.branch.length && run.packetItems[packet.number];
  const title = items && items.some((index) => run.values[index][2] === "needed") ? "What the history requires it to say" : "Why each item is there";
  return [
    head,
    html("p", { class: "lead" }, aboutPacket(run, packet, view.step)),
    isHeld && html("p", {}, whyItWaits(run, view.step, packet.message, packet.to)),
    copies.length > 0 && html("p", {}, "Other copies: ", copies.map((one) => [link(`to ${run.who(one.to)}`, () => goTo({ selected: `p${one.number}` })), " "])),
    carried(run, other, packet, view.step, "Control information"),
    items?.length > 0 && fold("packet items", title, itemTable(run, items)),
  ];
}

// What a packet carries, and its twin in the other run.
export function carried(run, other, packet, step, title) {
  const twin = other?.packets.find((one) => one.sent === packet.sent && one.to === packet.to && one.message === packet.message);
  const sides = twin ? [[run, packet], [other, twin]] : [[run, packet]];
  const values = sides.map(([one, { control }]) => one.values[control]);
  if (values.every((value) => value === null)) return null;
  return html("div", { class: "carried" }, html("h3", {}, title), twin && sideNames(run), html("div", { class: twin && "sides" }, sides.map(([one, copy], k) => {
    const lit = one.at(step)?.waiting.find((wait) => wait.packet === copy)?.blockers.map(([path]) => path);
    const size = [[copy.units, "unit"], [copy.bytes, "byte"]].filter(([number]) => number !== null).map((pair) => count(...pair)).join(", ");
    return html("div", {}, html("div", { class: "value" }, render(values[k], { lit, other: twin && run.beside.comparable ? values[1 - k] : undefined, part: one.partOf?.({ packet: copy.number }, values[k]) })), size && note(size));
  })));
}
