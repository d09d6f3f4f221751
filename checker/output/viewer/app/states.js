// The states of the processes, and the control information of the selected packet; of two algorithms side by side.

import { classes, html } from "./dom.js";
import { factChips, faultOfFacts, faultOfState, wrongFacts } from "./faults.js";
import { showFact, useNotationOf } from "./notation.js";
import { focusRemoval, removalsAt } from "./removals.js";
import { aboutPacket, aboutStep, count, whyItWaits } from "./sentences.js";
import { render } from "./values.js";
import { areWaitsIncidental, explainedWait } from "./waits.js";
import { chip, fold, link, note } from "./widgets.js";

const STATUS = { required: ["required", "good"], redundant: ["redundant", "open"], missing: ["missing", "bad"], needed: ["required", "muted"] };

// `other` is the run beside this one, or null. `inWords(run, state)`, if given, says what a state means.
// The key below the states also explains the marks in `headers`, the contents of another panel.
export function statePanel(run, other, view, inWords, headers) {
  if (!run.hasStates) return null;
  const sides = [run, other].filter(Boolean).map((one) => {
    const step = Math.min(view.step, one.steps.length);
    // At the violation, the marks are those of the explanation, if it has any.
    const isExplained = one.violation?.step === step && !view.selected && one.pane && one.diagnosis?.read?.parts.length > 0;
    return { run: one, states: one.statesAt(step), wait: areWaitsIncidental(one, view) || isExplained ? null : explainedWait(one, { ...view, step }) };
  });
  const cards = run.initial.map((_, i) => {
    if (view.hidden.has(i + 1)) return null;
    const acted = view.hasFailed ? run.violation.failure.process === i + 1 : view.step > 0 && sides[0].states[i].since === view.step;
    const values = sides.map((side) => side.run.values[side.states[i].state]);
    const compares = other && run.beside.comparable && sides[0].states[i].since <= other.steps.length;
    const bodies = sides.map((side, k) => stateOf(side, i + 1, view.hasFailed ? view.step + 1 : view.step, compares ? values[1 - k] : rivalView(run, sides[0].states, i + 1, view.step), inWords));
    return html("section", { class: classes("state", acted && "acted"), "aria-label": run.who(i + 1) },
      html("h3", {}, run.who(i + 1), run.names.processes.length > 0 && !run.isOfLog && !run.compared && !inWords && html("span", { class: "muted" }, ` (process ${i + 1})`), acted && chip("now", view.hasFailed ? "fails in this step" : "took this step"),
        factChips(run, wrongFacts(run, run.at(sides[0].states[i].since).items?.[i + 1]))),
      html("div", { class: other && "sides" }, bodies));
  });
  const signs = [["offends", "redundant"], ["tested-part", "read by the deciding test"], ["new", "changed"], ["gone", "removed"], ["blocks", "makes a message wait"], ["differs", run.reference ? `differs under ${run.beside.names[1]}` : "differs between the two"]];
  const stopped = other?.steps.length < view.step && note(`The right side stops after step ${other.steps.length}: it cannot take the next one.`);
  // The source pane may be in the middle of the step.
  const moment = run.pane && view.step > 0 && ` after step ${view.step}`;
  const used = signs.filter(([kind]) => hasMark([cards, headers], kind));
  return [html("h2", {}, run.isOfLog ? "The latest log entry of each process" : run.compared ? "What each replica shows" : "What each process stores", moment), other && sideNames(run), stopped, html("div", { class: "state-list" }, cards), html("p", { class: "signs" }, used.map(([kind, text]) => html("span", { class: kind }, text))),
    run.notation && !inWords && html("p", { class: "muted small" }, html("code", {}, "m → 2, 3"), " means: m must still reach 2 and 3.")];
}

// Whether a value in the contents of a panel has a mark of this kind.
export function hasMark(contents, kind) {
  return [contents].flat(Infinity).some((part) => part instanceof Element && part.querySelector(`.value .${kind}`));
}

// The value with which a state should agree: that under the usual algorithm or, for Convergence, the view of another replica.
function rivalView(run, states, process, step) {
  const { reference } = run;
  if (reference && states[process - 1].since <= reference.steps.length) return reference.values[reference.statesAt(step)[process - 1].state];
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
  const { i, j, MCV, ECV, internal, pending, ...taught } = value; // a lesson needs neither the process's number nor GK's events
  const shown = inWords ? taught : value;
  const marks = {
    before: run.values[since === step && !run.isOfLog ? before : state], other, lit, part: run.partOf?.({ process }, value),
    fault: faultOfState(run, process, step, wrongFacts(run, run.at(since).items?.[process])),
    onGone: run.partOf && removalsAt(run, step).length ? (item) => focusRemoval(run, step, process, item) : undefined,
  };
  useNotationOf(run);
  const rendered = render(shown, marks);
  return html("div", {},
    inWords?.(run, value),
    !(inWords && !Object.keys(shown).length) && html("div", { class: "value" }, rendered),
    items?.length > 0 && fold(`items ${process}`, "required facts", itemTable(run, items)));
}

function itemTable(run, items) {
  return html("table", { class: "items" }, html("tbody", {}, items.map((index) => run.values[index]).map(([message, at, status, why]) =>
    html("tr", {}, html("td", { class: "item" }, showFact(run, message, [at])), html("td", {}, chip(STATUS[status][1], STATUS[status][0]), " ", why)))));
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
  const findTwin = (rival) => rival?.packets.find((one) => one.sent === packet.sent && one.to === packet.to && one.message === packet.message);
  const [twin, usual] = [findTwin(other), run.reference?.values[findTwin(run.reference)?.control]];
  const sides = twin ? [[run, packet], [other, twin]] : [[run, packet]];
  const values = sides.map(([one, { control }]) => one.values[control]);
  if (values.every((value) => value === null)) return null;
  return html("div", { class: "carried" }, html("h3", {}, title), twin && sideNames(run), html("div", { class: twin && "sides" }, sides.map(([one, copy], k) => {
    const lit = one.at(step)?.waiting.find((wait) => wait.packet === copy)?.blockers.map(([path]) => path);
    const size = [[copy.units, "unit"], [copy.bytes, "byte"]].filter(([number]) => number !== null).map((pair) => count(...pair)).join(", ");
    const facts = wrongFacts(one, one.packetItems[copy.number]);
    useNotationOf(one);
    return html("div", {}, factChips(one, facts), html("div", { class: "value" }, render(values[k], { lit, fault: faultOfFacts(one, facts), other: twin && run.beside.comparable ? values[1 - k] : usual, part: one.partOf?.({ packet: copy.number }, values[k]) })), size && note(size));
  })));
}
