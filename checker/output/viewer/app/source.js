// The source pane: the lines that a step ran, one by one, and those that an explanation quotes. It shows `run.pane`
// (source_pane.py), whatever the language. `view.place` is what the reader has asked for: { section, moment, file, line }.

import { classes, html, replace } from "./dom.js";
import { LineControls, atMoment, findMove, momentPanel, notesOf } from "./line_stepper.js";
import { framesAt } from "./moments.js";
import { breakable, fill, link, note } from "./widgets.js";

const [head, code, signs] = [html("div"), html("div", { class: "code", tabindex: "0", role: "group" }), html("p", { class: "muted small" })];
const frame = html("div", { class: "frame", tabindex: "0", role: "group", "aria-label": "Callers and local variables" });
const controls = new LineControls({ move: moveByLine, seek });
export const sourceCard = html("section", { class: "card source-card", "aria-label": "Source" }, head, controls.element, code, frame, signs);

// What the pane showed last. A file is laid out only when it changes, and scrolled only when the lines do.
let shown = {};

export function when(step, isAfter) {
  return step ? `${isAfter ? "after " : ""}step ${step}` : "start";
}

// A button that leads to a mark's step and line.
export function linkToMark(mark, text, goTo) {
  const { step, section, moment, file, line } = mark;
  return link(text, () => goTo({ step, branch: [], place: { section, moment, file, line }, keepsReason: true }), "to-line");
}

// `move` is "back", "into", "over" or "out".
export function moveByLine(move) {
  const changes = !sourceCard.hidden && findMove(shown.run, shown.step, shown.at, move);
  if (changes) shown.goTo(changes);
}

function seek(moment) {
  shown.goTo(atMoment(shown.pane, shown.at.section, moment));
}

// Beside the diagram, the pane shares one screen with the reason above it (frame.js).
export function bringSourceIntoView() {
  keepInSight(code.querySelector("[aria-current]"));
  document.querySelector(".reading .reason-card :focus")?.scrollIntoView({ block: "nearest" });
  sourceCard.closest(".reading")?.scrollIntoView({ block: "nearest" });
  sourceCard.scrollIntoView({ block: "nearest" });
}

// Bring the pane up to date. `lead` is shown above the source.
export function showSource(run, view, goTo, lead) {
  const { pane } = run;
  const { step, place } = view;
  sourceCard.hidden = !pane?.files.length;
  if (sourceCard.hidden) return;
  const isRecorded = run.isRecorded(step);
  const sections = isRecorded ? pane.sections.filter((section) => section.step === step) : [];
  const marks = run.branch.length ? [] : pane.marks;
  // Unless the reader has chosen, the pane goes to the first line of this step that is marked, or else that ran.
  const marked = marks.find((mark) => sections.includes(pane.sections[mark.section]));
  const section = [place, marked].map((target) => pane.sections[target?.section]).find((found) => sections.includes(found)) ?? sections[0];
  const index = pane.sections.indexOf(section);
  const moments = section?.moments ?? [];
  const isAsked = place?.line || (place?.section === index && moments[place.moment]);
  const wanted = isAsked ? place : marked?.section === index && marked;
  const at = moments.length ? { section: index, moment: wanted?.section === index && moments[wanted.moment] ? wanted.moment : 0 } : null;
  // A line that is asked for, but has no moment in this section, is shown without the values of another one.
  const moment = at && (!wanted || moments[wanted.moment]) ? moments[at.moment] : null;
  const ran = (section?.lines ?? []).map(([file, line]) => ({ file, line }));
  const targets = [place?.file && place, moment, wanted, ...ran].filter((target) => target?.file);
  const file = [...targets, shown].map((target) => pane.files.find(({ name }) => name === target.file)).find(Boolean) ?? pane.files[0];
  const isHere = (target) => target?.file === file.name;

  const tab = (text, isOn, to) => html("button", { "aria-pressed": String(isOn), onclick: () => goTo({ place: to }) }, text);
  const withSigns = (name) => name + (ran.some((line) => line.file === name) ? " ▸" : "") + (marks.some((mark) => mark.file === name) ? " ◆" : "");
  fill(head,
    html("h2", {}, pane.files.length === 1 ? file.name : "The source", step ? ` in step ${step}` : " at the start", sections.length === 1 && `: ${section.title}`),
    sections.length > 1 && html("div", { class: "tabs calls" }, sections.map((other) => tab(other.title, other === section, { section: pane.sections.indexOf(other) }))),
    pane.files.length > 1 && html("div", { class: "tabs files" }, pane.files.map(({ name }) => tab(withSigns(name), name === file.name, { section: index, moment: at?.moment, file: name }))),
    !ran.length && note(isRecorded ? "No line is recorded for this step." : "Lines are recorded only for the steps of the recorded run."), lead);
  controls.show(run, step, at);
  sourceCard.classList.toggle("steps-by-line", !controls.element.hidden);
  fill(frame, moment && momentPanel(moments, at.moment, seek));
  replace(signs, "▸ ran in this step", marks.length > 0 && " · ◆ in the explanation", pane.assignments && " · click a part of a state to see it written");

  const before = shown;
  shown = { run, goTo, at, pane, file: file.name, marks: marks.length, step, section, place };
  const differs = (...keys) => keys.some((key) => shown[key] !== before[key]);
  if (differs("pane", "file", "marks")) layOut(file, marks.filter(isHere), goTo);
  if (!differs("pane", "file", "marks", "step", "section", "place")) return;
  const current = [moment, place?.line && place].find(isHere)?.line;
  highlight(ran.filter(isHere), current);
  if (moment) annotate(framesAt(moments, at.moment).at(-1)?.lines.filter(isHere) ?? [], moment);
  const isDue = (mark) => mark.step === step && (mark.section === null || mark.section === index);
  marks.filter(isHere).forEach((mark, i) => {
    if (mark.note && isDue(mark)) code.querySelector(`[data-mark="${i}"]`)?.append(html("span", { class: "values" }, " ", breakable(mark.note)));
  });
  if (moment && !differs("pane", "file", "section")) keepInSight(code.children[current - 1]);
  else scrollToLines(targets.find((target) => isHere(target) && target.line)?.line);
  if (place?.line) bringSourceIntoView();
}

function layOut(file, marks, goTo) {
  const quote = (mark) => html("span", { class: "quote", "data-mark": marks.indexOf(mark) }, "◆ ", linkToMark(mark, when(mark.step, mark.is_after), goTo));
  code.setAttribute("aria-label", `Source of ${file.name}`);
  replace(code, file.lines.map((pieces, i) => {
    const quotes = marks.filter(({ line }) => line === i + 1).map(quote);
    const text = html("code", {}, pieces.map((piece, k) => k % 2 === 1 && html("span", { class: pieces[k - 1] || null }, breakable(piece))));
    const indent = text.textContent.length - text.textContent.trimStart().length;
    return html("div", { class: classes("line", quotes.length && "quoted"), "data-line": i + 1, place: { "--indent": `${indent}ch` } },
      html("span", { class: "number" }, String(i + 1)), html("span", { class: "sign" }), html("div", {}, html("div", { class: "text" }, text, quotes)));
  }));
}

function highlight(ran, current) {
  for (const added of code.querySelectorAll(".sign > *, .did, .values")) added.remove();
  for (const row of code.querySelectorAll(".ran")) row.classList.remove("ran");
  code.querySelector("[aria-current]")?.removeAttribute("aria-current");
  code.children[current - 1]?.setAttribute("aria-current", "location");
  for (const row of ran.map(({ line }) => code.children[line - 1]).filter(Boolean)) {
    row.classList.add("ran");
    replace(row.querySelector(".sign"), html("span", { role: "img", "aria-label": "ran" }, "▸"));
  }
}

// Write below each line of the current function what it did last, up to the `current` moment.
function annotate(moments, current) {
  for (const [line, executions] of Map.groupBy(moments, (moment) => moment.line)) {
    const last = executions.at(-1);
    const begin = executions.findLastIndex(({ kind }) => kind !== "result" && kind !== "return");
    const notes = executions.slice(Math.max(begin, 0)).flatMap(notesOf);
    const rows = last === current ? notes : [notes.join("; ")];
    if (notes.length) code.children[line - 1]?.querySelector(".text").after(html("div", { class: classes("did", last.kind === "failure" && "error") }, rows.map(noteRow)));
  }
}

// The parts of a note between backquotes are source. It wraps between words, and inside one only if that cannot fit.
function noteRow(text) {
  const words = (part) => part.split(/( +)/).map((word) => (word.trim() ? html("span", { class: "word" }, breakable(word)) : word));
  return html("div", {}, text.split("`").map((part, i) => html("code", { class: i % 2 === 1 && "quoted-source" }, words(part))));
}

function keepInSight(row) {
  if (!row) return;
  const margin = Math.min(36, (code.clientHeight - row.offsetHeight) / 2);
  code.scrollTop = Math.min(row.offsetTop - Math.max(0, margin), Math.max(code.scrollTop, row.offsetTop + row.offsetHeight + margin - code.clientHeight));
}

// Show `line`, and all lines that ran if they fit too.
function scrollToLines(line) {
  const wanted = code.children[line - 1];
  const all = [...code.children].filter((row) => row === wanted || row.matches(".ran"));
  if (!all.length) return;
  const [top, bottom] = [all[0].offsetTop, all.at(-1).offsetTop + all.at(-1).offsetHeight];
  const spare = code.clientHeight - (bottom - top);
  code.scrollTop = spare >= 0 ? top - spare / 2 : (wanted ?? all[0]).offsetTop - code.clientHeight / 4;
}
