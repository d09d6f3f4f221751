// The labelled statements that ran: the paper's pseudo-code first, the model's Python behind it.

import { html } from "./dom.js";
import { chip, codeOf, fold, note } from "./widgets.js";

// `ran` holds [label, whether it changed its variable, lines of Python]. "RCV(4) loop 1" is a part of "RCV(4)".
export function statementList(run, ran, kind = "") {
  const steps = Map.groupBy(ran, ([label]) => label.split(" ")[0]);
  return html("ol", { class: `statements ${kind}` }, [...steps].map(([label, parts]) => {
    const python = parts.flatMap(([, , lines]) => lines.map((line) => codeOf(line)));
    const idle = parts.every(([, changed]) => changed === false) && [" ", chip("muted", "no change")];
    const text = Object.hasOwn(run.pseudoCode, label) && run.pseudoCode[label];
    const otherwise = run.chosen.filter(([, question]) => question.includes(label)).map(([, , answer]) => note(`Read differently in this run: ${answer}.`));
    return html("li", {}, html("span", { class: "label" }, label), html("div", {}, text ? fold(`python ${label}`, [text, idle], python) : [python, idle], otherwise));
  }));
}

export function statementPanel(run, step) {
  const ran = run.at(step).ran ?? [];
  if (!ran.length) return null;
  const whose = run.variantOf ? `The pseudo-code is that of ${run.variantOf}, which this model changes. ` : run.chosen.length ? "The pseudo-code shows the default reading. " : "";
  return [html("h2", {}, run.isOfProgram ? "What the program read and answered" : "What the algorithm did"), statementList(run, ran), Object.keys(run.pseudoCode).length > 0 && note(whose, "Click a line for the Python that ran.")];
}
