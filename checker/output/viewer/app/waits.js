// Why does it wait? The sentence, the values that hold the packet back, and the statement that tested them.

import { html } from "./dom.js";
import { named, whyItWaits } from "./sentences.js";
import { statementList } from "./statements.js";
import { notation, partAt, render, show } from "./values.js";
import { link, note } from "./widgets.js";

const MOST_TOLD = 4;

// The wait that is explained in full: that of the selected packet, of the one that the violation is about, or else the newest.
export function explainedWait(run, view) {
  const { waiting } = run.at(view.step);
  return waiting.find(({ packet }) => view.selected === `p${packet.number}`) ?? waiting.find(({ packet }) => packet.role === "offender") ?? waiting.at(-1);
}

// What is held back after this step, as [message, process, packet]; the wait that is explained in full comes first.
function heldBack(run, view) {
  const { waiting, held } = run.at(view.step);
  const first = explainedWait(run, view);
  return [...(first ? [first, ...waiting.filter((one) => one !== first)] : []).map(({ packet }) => [packet.message, packet.to, packet.number]), ...held];
}

export function firstReason(run, view) {
  return heldBack(run, view).slice(0, 1).map(([message, at]) => html("p", { class: "reason" }, whyItWaits(run, view.step, message, at)));
}

// What `firstReason` leaves to say: its evidence, and the other waits.
export function waitDetails(run, view, goTo) {
  const wait = explainedWait(run, view);
  const others = heldBack(run, view).slice(1);
  return [
    ...(wait ? evidence(run, view.step, wait) : []),
    ...others.slice(0, MOST_TOLD).map(([message, at, number]) =>
      html("p", {}, html("span", { class: "reason" }, whyItWaits(run, view.step, message, at)), " ", number && link("show", () => goTo({ selected: `p${number}` })))),
    others.length > MOST_TOLD && note(`${others.length - MOST_TOLD} more wait. Select one in the diagram to see why.`),
  ].filter(Boolean);
}

export function waitPanel(run, view, goTo) {
  const details = waitDetails(run, view, goTo);
  return details.length > 0 && [html("h2", {}, "Why does it wait?"), details];
}

function evidence(run, step, { packet, tests, blockers }) {
  const control = run.values[packet.control];
  const state = run.values[run.statesAt(step)[packet.to - 1].state];
  const lit = (value, path) => {
    if (path[0] === "#number") return html("mark", {}, "its message number");
    const { name, part, isEntry } = partAt(value, path);
    return [isEntry && "the entry ", html("mark", {}, isEntry ? notation.entry(part) : name ? `${name} = ${show(part)}` : show(part)), isEntry && name && ` in ${name}`];
  };
  const compared = blockers.map(([carried, stored]) =>
    html("p", {}, named(run, packet.message), " carries ", lit(control, carried), stored ? [`, but ${run.who(packet.to)} has `, lit(state, stored), "."] : ", which holds it back."));
  return [
    blockers.length > 0 && html("div", { class: "evidence" }, html("div", { class: "value" }, render(control, { lit: blockers.map(([carried]) => carried) })), html("div", {}, compared)),
    run.values[tests].length > 0 && statementList(run, run.statements(tests), "tested"),
  ];
}
