// A lesson of `precede teach`. The first document is its run; each other one is a run without one step of the algorithm.

import { goTo, open } from "./app.js";
import { html } from "./dom.js";
import { MEANINGS, STAMPS } from "./meanings.js";
import { nextPanel } from "./panels.js";
import { count, listed } from "./sentences.js";
import { chip, fold, link, note } from "./widgets.js";

const documents = JSON.parse(document.getElementById("data").textContent);
const { lesson } = documents[0];
// The index of the answer given, "skipped", or null.
let answer = new URLSearchParams(location.hash.slice(1)).get("answer");

function heading() {
  // Tab passes over the numbers: the index, which comes before them, has the same links.
  const pages = lesson.contents.map(([href, title], i) => html("a", { href, title, tabindex: "-1", "aria-label": `${i + 1}. ${title}`, "aria-current": i + 1 === lesson.number && "page" }, String(i + 1)));
  return [
    html("nav", { "aria-label": "Lessons" }, html("a", { href: "index.html" }, lesson.course), html("span", {}, pages)),
    html("h1", {}, `${lesson.number}. ${lesson.title}`),
    html("p", { class: "intro" }, lesson.intro),
  ];
}

function give(given) {
  answer = String(given);
  goTo({ step: lesson.ask_after + 1 });
}

function question() {
  // The run stops here, so on a small screen the question must come into view.
  requestAnimationFrame(() => document.querySelector(".lesson-card").scrollIntoView({ block: "nearest" }));
  return [
    html("h2", {}, "What do you think?"),
    html("p", { class: "lead question" }, lesson.question),
    html("ul", { class: "options" }, lesson.answers.map(([text], i) => html("li", {}, html("button", { onclick: () => give(i) }, text)))),
    link("Just show me", () => give("skipped")),
  ];
}

function reply() {
  const given = lesson.answers[Number(answer)];
  const right = lesson.answers[lesson.right];
  const verdict = given && (given === right ? chip("good", "Right") : chip("open", "Not quite"));
  return [note(lesson.question), html("p", { class: "reply" }, verdict, " ", given && given !== right ? [given[1], " The right choice: ", html("b", {}, right[0])] : [html("b", {}, right[0]), " ", right[1]])];
}

function onward(run, view) {
  const [href, title] = lesson.contents[lesson.number] ?? ["index.html"];
  if (view.step < run.steps.length) return html("p", {}, html("button", { class: "primary", onclick: () => goTo({ step: view.step + 1 }) }, "What happens next?"));
  return html("p", {}, html("a", { class: "primary", href }, title ? `Next lesson: ${title}` : "That was the last lesson"));
}

function exercise({ title, task, hint, file, properties, commands, isInPlayground, address }) {
  const prose = (text) => text.split("`").map((part, i) => (i % 2 ? html("code", {}, part) : part));
  const offer = (name) => html("a", { href: name, download: name }, name);
  const inTerminal = [
    html("p", {}, "Mend ", offer(file), properties.length > 0 && [", with ", listed(properties.map(offer)), " beside it,"], " until these checks hold without a warning:"),
    html("ul", {}, commands.map((command) => html("li", {}, html("code", {}, command)))),
    fold(`hint ${file}`, "Hint", html("p", {}, prose(hint))),
  ];
  return [
    html("h3", {}, `Exercise: ${title}`),
    html("p", { class: "task" }, prose(task)),
    isInPlayground ? html("p", {}, html("a", { href: address }, "Open it in the playground")) : inTerminal,
  ];
}

function lessonPanel(run, view) {
  if (run.switch) {
    const { words, harm, within } = run.switch;
    return [
      html("h2", {}, `Switched off: ${words}`),
      html("p", {}, `Without this step, ${harm}. This is a shortest such run with ${within}: ${count(run.steps.length, "step")}.`),
      onward(run, view), link("Switch it on again", () => goTo({ trace: 0, step: Infinity })),
    ];
  }
  if (view.branch.length) return null;
  if (answer === null && view.step === lesson.ask_after) return question();
  const isOver = view.step === run.steps.length;
  return [
    isOver && [html("h2", {}, "What this run shows"), html("p", { class: "moral" }, lesson.moral)],
    onward(run, view),
    view.step > lesson.ask_after && reply(),
    isOver && lesson.exercises.map(exercise),
  ];
}

function switches(view) {
  const flip = (trace) => {
    goTo(trace === view.trace ? { trace: 0, step: Infinity } : { trace, step: Infinity });
    scrollTo(0, 0);
  };
  const rows = documents.map((one, i) => one.switch && html("li", {}, html("button", { role: "switch", "aria-checked": String(i !== view.trace), onclick: () => flip(i) },
    html("i", { "aria-hidden": "true" }), one.switch.words)));
  const body = [note("Switch off one step of the algorithm, and see the shortest run that goes wrong."), html("ul", { class: "options" }, rows)];
  // The steps would give the answer away, so they are folded until it is given.
  return documents.length > 1 && fold("switches", "Break it yourself", body, answer !== null || view.trace > 0);
}

open(documents, {
  onRun: (run) => {
    run.hasNamedIndices = true;
    run.stamp = STAMPS[lesson.algorithm];
  },
  limit: (run) => (answer === null && !run.switch ? lesson.ask_after : Infinity),
  address: () => ({ answer }),
  inWords: (run, state) => html("p", { class: "meaning" }, MEANINGS[lesson.algorithm](run, state)),
  panels: (run, view) => ({
    heading: heading(),
    lesson: lessonPanel(run, view),
    switches: switches(view),
    others: answer !== null && (view.branch.length > 0 || run.choices(view.step)?.length > 1) && nextPanel(run, view, goTo),
    properties: null,
  }),
});
