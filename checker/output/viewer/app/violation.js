// Why a run goes wrong, or answers its question. The reason is the terminal's (reason.py), and is only laid out here.

import { html } from "./dom.js";
import { storyOf } from "./sentences.js";
import { linkToMark } from "./source.js";
import { breakable, codeOf, fold, link, note } from "./widgets.js";

const MAX_DEPTH = 5;

// Once the reader has followed a link of these panels to an earlier step, they stay.
function isShown(view, step) {
  return view.keepsReason || view.step >= step;
}

function linkToStep(step, goTo, text = `step ${step}`) {
  return step && link(text, () => goTo({ step, keepsReason: true }), "to-step");
}

// The reader of a paper's algorithm or of a lesson did not write the lines, and gets the story first.
export function leadsWithReason(run) {
  return Boolean(run.diagnosis) && !run.isBuiltIn && !run.hasNamedIndices;
}

// The events that make up the violation, and the readings under which it happens.
export function storyPanel(run, view, goTo) {
  if (!run.violation || !isShown(view, run.violation.step)) return null;
  const { property } = run.violation;
  const meaning = run.properties.find(({ name }) => name === property)?.meaning;
  const story = storyOf(run).map(([text, at]) => html("li", {}, text, " ", linkToStep(at, goTo)));
  const parts = [
    story.length > 0 && html("ol", { class: "story" }, story),
    ...run.chosen.map(([id, question, answer]) => html("p", {}, html("b", {}, `Reading ${id}: `), `${question} Here: ${answer}.`)),
    run.reference && run.beside.differences.slice(0, 1).map(([step, text]) => firstDifference(run, step, text, view, goTo)),
    meaning && note(`${property} says: ${meaning}`),
  ].filter(Boolean);
  return parts.length > 0 && [html("h2", {}, "What goes wrong"), parts];
}

function firstDifference(run, step, text, view, goTo) {
  return html("p", {}, html("b", {}, `First difference from ${run.beside.names[1]}`, step > 0 && [", in ", linkToStep(step, goTo)], ": "),
    text, step < view.step && ` The page marks what differs after step ${view.step}.`);
}

export function reasonPanel(run, view, goTo) {
  if (!run.diagnosis || !isShown(view, run.violation?.step ?? run.diagnosis.step)) return null;
  const { why, whole } = run.diagnosis;
  const reason = html("div", { class: "why" }, layOutRows(run, why, goTo));
  reason.querySelector(".rows-of-reason")?.classList.add("deciding");
  return [
    reason,
    whole.length > 0 && fold("whole", "The whole explanation, as with --verbose", html("div", { class: "whole" }, layOutRows(run, whole, goTo))),
  ];
}

// Each row without indentation is a paragraph, and the indented rows after it form a block.
function layOutRows(run, rows, goTo) {
  const parts = [];
  let block, table;
  for (const { depth, pieces, cells } of rows) {
    const content = pieces?.map((piece) => layOutPiece(run, piece, goTo));
    if (!depth) {
      parts.push(html("p", {}, content));
      block = null;
      continue;
    }
    if (!block) parts.push((block = html("div", { class: "rows-of-reason" })));
    if (!cells) block.append(html("div", { place: { "--depth": Math.min(depth, MAX_DEPTH) } }, content));
    else if (cells[0]) table.append(html("tr", {}, html("th", { scope: "row" }, cells[0]), cells.slice(1).map((cell) => html("td", {}, breakable(cell)))));
    else block.append((table = html("table", {}, html("tr", {}, html("td"), cells.slice(1).map((cell) => html("th", { scope: "col" }, cell))))));
  }
  return parts;
}

function layOutPiece(run, [kind, text, target], goTo) {
  if (kind === "code") return codeOf(text);
  if (kind === "line") return linkToMark(run.pane.marks[target], text, goTo);
  return kind === "step" ? linkToStep(target, goTo, text) : breakable(text);
}
