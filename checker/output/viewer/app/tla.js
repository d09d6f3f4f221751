// The page of runs among which is one of a TLA+ specification: the usual player and diagram, with panels of its own.

import { goTo, open } from "./app.js";
import { classes, html, svg } from "./dom.js";
import { isLeft } from "./layout.js";
import { arrow, entry } from "./legend.js";
import { cross, envelope, rings, shape, square } from "./marks.js";
import { aboutPacket } from "./sentences.js";
import { TlaRun } from "./tla_run.js";
import { render } from "./values.js";
import { chip, fold, link, note } from "./widgets.js";

// The table of a longer run shows this many steps before and after the current one.
const NEARBY = 40;

class TlaPage extends TlaRun {
  hiddenVariables = new Set();

  panels(view) {
    const { step } = view;
    const packet = view.selected?.startsWith("p") && this.packets[Number(view.selected.slice(1)) - 1];
    return {
      heading: [
        html("h1", {}, this.called),
        (this.verdict || this.explanation) && html("p", { class: this.isExample ? "outcome" : "verdict" }, this.verdict && chip("bad", this.verdict), this.isExample && chip("good", "possible"), " ", this.explanation),
        fold("about", "About this run", this.about.map((line) => note(line))),
      ],
      banner: this.guess && note(`Note: ${this.guess}.`),
      story: this.reason.length > 0 && [
        html("h2", {}, this.whyTitle), this.findings(this.reason),
        this.why.length > 0 && fold("why", "The whole explanation", this.findings(this.why)),
      ],
      narration: html("p", { class: "lead" }, step ? this.at(step).sentence : "The initial state", step === this.steps.length && this.ending()),
      selection: packet && [html("h2", {}, "Selected ", link("clear", () => goTo({ selected: null }), "clear")),
        html("p", { class: "lead" }, aboutPacket(this, packet, step)), html("code", {}, packet.content)],
      step: [html("h2", {}, "What each step changes"), this.table(step)],
      states: [
        html("h2", {}, step ? `The state after step ${step}` : "The initial state"),
        this.state(step, this.decisive),
        step > 0 && [html("h2", {}, `Step ${step} changes`), html("div", { class: "value latest", tabindex: "0" }, this.listChanges(step))],
        step > 0 && this.at(step).conditions.length > 0 && [html("h2", {}, `The conditions of step ${step}`), this.findings(this.at(step).conditions, "conditions")],
        this.state(step, this.variables.map(([name]) => name).filter((name) => !this.decisive.includes(name))),
        this.hiddenVariables.size > 0 && html("p", { class: "muted hidden-variables" }, "Hidden: ", [...this.hiddenVariables].map((name) => [this.toggle(name, name, "show"), " "])),
      ],
    };
  }

  // The lines of an explanation. The parts of their texts between backquotes are TLA+.
  findings(lines, kind = "") {
    const toSource = (location, file, line) => (this.pane.files.some(({ name }) => name === file)
      ? link(location, () => goTo({ place: { file, line } }), "to-line") : html("span", { class: "muted" }, location));
    return html("div", { class: classes("findings", kind), tabindex: "0" }, lines.map(({ depth, location, file, line, text, step, since }) =>
      html("div", { place: { "margin-left": `${1.1 * depth}em` } },
        text.split("`").map((part, i) => (i % 2 ? html("code", {}, part) : part)), " ",
        since && link(since, () => goTo({ step })), location && toSource(location, file, line))));
  }

  // A button that hides a variable in the state and in the changes, or shows it again.
  toggle(name, text, verb) {
    const onclick = () => {
      if (!this.hiddenVariables.delete(name)) this.hiddenVariables.add(name);
      goTo({});
    };
    return html("button", { class: `plain ${verb}`, "aria-label": `${verb} ${name}`, onclick }, text);
  }

  listChanges(step) {
    const { changes, unlisted } = this.at(step);
    const shown = changes.filter(([path]) => !this.hiddenVariables.has(path.split(/[.[]/)[0]));
    return [shown.map(change), !shown.length && note(changes.length ? "only hidden variables change" : "no change"), unlisted > 0 && note(`and ${unlisted} more`)];
  }

  ending() {
    const state = this.loop ? `the state after step ${this.loop}` : "the initial state";
    return this.stutters ? "; then the run stutters for ever" : this.loop !== null && `; this is ${state} again, and so on for ever`;
  }

  table(current) {
    const [first, last] = [Math.max(0, current - NEARBY), Math.min(this.steps.length, current + NEARBY)];
    const rows = this.steps.slice(first, last).map(({ number, action, location, sets }) =>
      html("tr", { class: classes(number === current && "current", this.loop !== null && number > this.loop && "looping") },
        html("th", { scope: "row" }, link(`${number} ${action || "a step"}`, () => goTo({ step: number })), note(location), sets.length > 0 && chip(this.isExample ? "good" : "bad", `sets ${sets.join(", ")}`)),
        html("td", { class: "value" }, this.listChanges(number))));
    return [
      first > 0 && html("p", {}, link(`${first} earlier steps`, () => goTo({ step: first }))),
      rows.length ? html("table", { class: "changes" }, html("tbody", {}, rows)) : note("The run has no step."),
      last < this.steps.length && html("p", {}, link(`${this.steps.length - last} later steps`, () => goTo({ step: last }))),
      this.loop !== null && note(`The steps from ${this.loop + 1} on, marked at the left, repeat for ever.`),
    ];
  }

  state(step, names) {
    const [before, now] = [this.valuesAt(Math.max(0, step - 1)), this.valuesAt(step)];
    return names.filter((name) => !this.hiddenVariables.has(name)).map((name) => {
      const index = now.get(name);
      const isChanged = before.get(name) !== index;
      return html("section", { class: classes("state", isChanged && "acted", this.decisive.includes(name) && "decisive"), "aria-label": name },
        html("h3", {}, name, " ", isChanged && chip("now", "changed"), this.toggle(name, "hide", "hide")),
        html("div", { class: "value" }, render(this.values[index], { before: this.values[before.get(name)] })));
    });
  }

  legend(step) {
    const { violation, packets } = this;
    const isOver = step === this.steps.length;
    return packets.length > 0 && [
      [shape("send", 22, 10, "plain"), "send"],
      [square(22, 10, "plain"), "receipt"],
      this.happenings.some((one) => one.shape === "internal") && [shape("internal", 22, 10, "plain"), "another step of the process"],
      !isOver && [envelope(22, 10, "plain"), "on its way"],
      packets.some(({ received, inferred }) => received && inferred) && [arrow("plain", "inferred"), "inferred receipt"],
      packets.some(({ lost, inferred }) => lost && !inferred) && [cross(22, 10, 4.5, "fault"), "dropped"],
      packets.some(({ lost, inferred }) => lost && inferred) && [svg("text", { x: 18, y: 15, class: "name fault" }, "?"), "gone: received or dropped"],
      isOver && packets.some(isLeft) && [arrow("plain", "left", true), "still in the network"],
      isOver && violation?.message && [arrow(this.ink(violation.message), "role-offender"), `${this.name(violation.message)}: overtakes`],
      isOver && violation?.before && [arrow(this.ink(violation.before), "role-earlier"), `${this.name(violation.before)}: is overtaken`],
      isOver && violation?.ring && [svg("g", {}, rings(22, 10)[0]), "the last step"],
    ].filter(Boolean).map(entry);
  }
}

function change([path, removed, added]) {
  const [gone, fresh] = [removed !== null && html("span", { class: "gone" }, removed), added !== null && html("span", { class: "new" }, added)];
  return html("div", {}, html("b", {}, path), gone && fresh ? [" ", gone, " → ", fresh] : gone ? [" − ", gone] : [" + ", fresh]);
}

const documents = JSON.parse(document.getElementById("data").textContent);
open(documents, {
  makeRun: (source) => source.tla && new TlaPage(source),
  onRun(run) {
    document.body.classList.toggle("tla", Boolean(run.tla));
    document.body.classList.toggle("no-diagram", Boolean(run.tla) && !run.processes);
  },
});
