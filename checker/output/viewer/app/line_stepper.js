// The controls that move from line to line, and the panel of one moment: what its line did, its callers and its variables.

import { classes, html } from "./dom.js";
import { framesAt, isUnderWay, moveFrom } from "./moments.js";
import { codeOf, link, note } from "./widgets.js";

const MOVES = [
  ["back", "◂ line", "previous line (,)"], ["into", "line ▸", "next line, into calls (.)"],
  ["over", "over", "next line of this function (o)"], ["out", "out", "leave this function (u)"],
];

// The change of view that selects a moment of a section.
export function atMoment(pane, section, moment) {
  const { step, moments } = pane.sections[section];
  const { file, line } = moments[moment];
  return { step, place: { section, moment, file, line } };
}

// The change of view that a move makes, from `at` = { section, moment }; null if no line is left in that direction.
// Past either end of a call it goes on in the neighbouring one. In a step without lines, `at` is null.
export function findMove(run, step, at, move) {
  const sections = run.pane?.sections ?? [];
  if (at) {
    const { moments } = sections[at.section];
    const next = moveFrom(moments, at.moment, move);
    if (moments[next]) return atMoment(run.pane, at.section, next);
  }
  const isOpen = (section) => section.moments.length > 0 && run.isRecorded(section.step);
  if (move === "back") {
    const index = sections.findLastIndex((section, i) => isOpen(section) && (at ? i < at.section : section.step < step));
    return index < 0 ? null : atMoment(run.pane, index, sections[index].moments.length - 1);
  }
  const index = sections.findIndex((section, i) => isOpen(section) && (at ? i > at.section : section.step > step));
  return index < 0 ? null : atMoment(run.pane, index, 0);
}

// The controls stay in the page, so that the slider can be dragged. `act` has `move(name)` and `seek(moment)`.
export class LineControls {
  constructor(act) {
    this.buttons = MOVES.map(([move, text, label]) => html("button", { title: label, "data-move": move, onclick: () => act.move(move) }, text));
    this.slider = html("input", { type: "range", min: 0, step: 1, "aria-label": "line of this call", oninput: () => act.seek(Number(this.slider.value)) });
    this.counter = html("span", { class: "line-counter muted" });
    this.element = html("div", { class: "line-controls", role: "toolbar", "aria-label": "Lines" }, this.buttons, this.slider, this.counter);
  }

  show(run, step, at) {
    this.element.hidden = !run.pane.sections.some(({ moments }) => moments.length);
    const length = at ? run.pane.sections[at.section].moments.length : 0;
    for (const button of this.buttons) button.setAttribute("aria-disabled", !findMove(run, step, at, button.dataset.move));
    Object.assign(this.slider, { max: Math.max(0, length - 1), value: at?.moment ?? 0, disabled: !at });
    this.counter.textContent = at ? `${at.moment + 1} of ${length}` : "";
  }
}

// What a moment did, as it stands below its line.
export function notesOf({ iteration, notes }) {
  return iteration ? [`iteration ${iteration}`, ...notes] : notes;
}

// `seek(moment)` goes to another moment of the same section.
export function momentPanel(moments, index, seek) {
  const moment = moments[index];
  if (moment.kind === "cut") return note(`This call is very long: ${moment.notes.join("; ")}.`);
  const frames = framesAt(moments, index);
  const own = frames.pop();
  const changed = new Set(moment.kind === "failure" ? [] : moment.variables.map(([name]) => name));
  const caller = (frame) => [link(`${frame.name}, line ${moments[frame.index].line}`, () => seek(frame.index), "caller"), " › "];
  const variable = ([name, text]) => html("div", { class: classes("variable", changed.has(name) && "changed") }, html("dt", {}, name), html("dd", {}, codeOf(text)));
  const atLine = `${isUnderWay(moments, index) ? "in" : "after"} line ${moment.line}`;
  const when = { call: "is called", line: atLine, result: atLine, fold: "repeats", return: `ends in line ${moment.line}`, failure: `in line ${moment.line}` }[moment.kind];
  return [
    html("p", { class: "callers" }, frames.map(caller), html("b", {}, own.name), ` ${when}`),
    html("dl", { class: "variables", "aria-label": "Local variables" }, [...own.variables].map(variable)),
  ];
}
