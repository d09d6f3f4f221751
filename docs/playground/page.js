// The page: examples, buttons and the report. The build defines EXAMPLES (`list_examples` in build.py).
// Sources and reports only ever become text nodes. The page of a counterexample gets a sandboxed frame.

import { html, replace } from "../../checker/output/viewer/app/dom.js";
import { openViewer, showDiagram } from "./counterexample.js";
import { Editor } from "./editor.js";
import { decode, encode, load, save, watch } from "./projects.js";
import { Runner } from "./runner.js";

const LOCATION = /(\b\w+\.py(?::|, line )\d+)/;
const SOLVED = "Solved";
const INTRODUCTION = "Check tries every run of this model up to a bound, and draws a run that goes wrong. Prove covers any number of processes and messages. Both run in your browser, and your code stays there.";
const FROM_LINK = "This model came with a link. Read it before you press Check or Prove: only then does its code run.";

const element = (id) => document.getElementById(id);
const editor = new Editor(element("editor"), element("tabs"), onEdit);
const runner = new Runner(showProgress, showAnswer);
let example;
let stored; // the example's project as this tab has last read or written it
let isRunning = false;
let hasRunLink = false;

const readProject = () => ({ files: editor.files, arguments: element("arguments").value.trim() });
// The listed exercise that is open, also if its code came with a link.
const findExercise = () => example.exercise && EXAMPLES.find(({ exercise }) => exercise === example.exercise);
const isSame = (first, second) => JSON.stringify([first.files, first.arguments]) === JSON.stringify([second.files, second.arguments]);

// What a button runs, and the verdict on it, is decided in precede_playground/buttons.py.
async function run(button) {
  if (isRunning || location.protocol === "file:") return;
  const [project, started] = [readProject(), example];
  hasRunLink ||= !EXAMPLES.includes(example);
  clearResult();
  setRunning(true);
  replace(element("status"), button === "check" ? "Checking…" : "Proving…");
  element("status").scrollIntoView({ block: "nearest" });
  const exercise = findExercise()?.id;
  const answer = await runner.run({ files: project.files, line: project.arguments, button, exercise, columns: countColumns() });
  setRunning(false);
  if (example !== started) return;
  showAnswer(answer);
  if (!isSame(project, readProject())) return onEdit();
  element("answer").classList.remove("outdated");
  element("result").scrollIntoView({ block: "nearest" });
}

// How many characters fit into a line of the report.
function countColumns() {
  const probe = element("report").appendChild(html("span", {}, "0".repeat(10)));
  const characterWidth = probe.getBoundingClientRect().width / 10;
  probe.remove();
  return Math.floor(element("report").clientWidth / characterWidth);
}

function setRunning(value) {
  isRunning = value;
  // Unlike `disabled`, this keeps the keyboard's focus on the button.
  for (const id of ["check", "prove"]) element(id).setAttribute("aria-disabled", value);
  element("stop").setAttribute("aria-disabled", !value);
}

function showProgress(text, share) {
  element("activity").hidden = text === null;
  element("progress").textContent = text;
  if (share === undefined) element("bar").removeAttribute("value");
  else element("bar").value = share;
}

function clearResult() {
  for (const id of ["status", "sentence", "report"]) replace(element(id));
  element("answer").classList.remove("outdated");
  element("caption").hidden = true;
  showDiagram(null);
}

function showAnswer({ kind, verdict, sentence, reports, code, page }) {
  const next = verdict === SOLVED && EXAMPLES[EXAMPLES.indexOf(findExercise()) + 1];
  replace(
    element("status"),
    html("span", { class: kind }, verdict),
    next && html("button", { class: "plain", onclick: () => (location.hash = `example=${next.id}`) }, "Next exercise"),
    page && html("button", { class: "plain", onclick: () => openViewer(page) }, "Show source and states"),
  );
  replace(element("sentence"), sentence);
  element("caption").hidden = !page || code !== "0" || !kind; // without a kind, the command was no check
  showDiagram(page);
  replace(element("report"), reports.map(formatReport));
}

function formatReport({ command, text }) {
  // No line ends inside a word of the command, such as after the dashes of an option.
  const words = command?.split(/( )/).map((word) => (word === " " ? word : html("span", {}, word)));
  return [
    html("pre", {}, text.split(LOCATION).map((part, index) => (index % 2 ? linkToLine(part) : part))),
    command && html("p", { class: "muted" }, "In a terminal: ", html("code", { class: "command" }, words)),
  ];
}

function linkToLine(place) {
  const [name, number] = place.split(/:|, line /);
  return name in editor.files ? html("button", { class: "plain", onclick: () => editor.goToLine(name, Number(number)) }, place) : place;
}

function onEdit() {
  const project = readProject();
  markOutdated();
  if (save(example.id, isSame(project, example) ? null : project)) stored = project;
  else replace(element("status"), "This browser does not keep your edits. Share gives you a link to them.");
}

// All tabs with this example show one text. Otherwise, an edit here would be saved over those of the others.
function takeEditsOfOtherTab() {
  const project = example && (load(example.id) ?? example);
  if (!project || isSame(project, stored)) return;
  stored = project;
  showProject(project);
  markOutdated();
}

function showProject(project) {
  if (Object.keys(editor.files).join() === Object.keys(project.files).join()) editor.overwrite(project.files);
  else editor.open(project.files);
  element("arguments").value = project.arguments;
}

function markOutdated() {
  if (!isRunning && element("report").hasChildNodes()) replace(element("status"), html("span", { class: "muted" }, "Changed since this report"));
  element("answer").classList.add("outdated");
  element("sharing").hidden = true;
}

// Text in which `code` stands between backticks.
const prose = (text) => text.split("`").map((part, index) => (index % 2 ? html("code", {}, part) : part));

function describeExample() {
  if (!example.exercise) return html("p", {}, EXAMPLES.includes(example) ? INTRODUCTION : FROM_LINK);
  const { lesson, task, hint } = example.exercise;
  return [
    html("h2", {}, example.title),
    !EXAMPLES.includes(example) && html("p", {}, FROM_LINK),
    html("p", {}, prose(task)),
    html("p", {}, "Press Check to see what goes wrong, and mend the model until it is solved. ", html("a", { href: `../course/lesson-${lesson}.html` }, `Lesson ${lesson}`), " has the idea."),
    html("details", {}, html("summary", {}, "Hint"), prose(hint)),
  ];
}

function openExample(chosen) {
  runner.stop();
  if (hasRunLink) runner.start(); // its code may have changed precede itself
  hasRunLink = false;
  example = chosen;
  stored = load(example.id) ?? example;
  editor.open(stored.files);
  element("arguments").value = stored.arguments;
  element("sharing").hidden = true;
  const listed = [...new Set([...EXAMPLES, example])];
  const options = (group) => listed.filter((item) => item.group === group).map((item) => html("option", { value: item.id, selected: item === example }, item.title));
  replace(element("examples"), [...new Set(listed.map((item) => item.group))].map((label) => html("optgroup", { label }, options(label))));
  replace(element("about"), describeExample());
  clearResult();
}

// The fragment is `example=ID` or `model=...`. Edits are stored under the id, which for a link is its whole text.
async function openAddress() {
  const fragment = new URLSearchParams(location.hash.slice(1));
  const model = fragment.get("model");
  if (model === null) return openExample(EXAMPLES.find(({ id }) => id === fragment.get("example")) ?? EXAMPLES[0]);
  try {
    const project = await decode(model);
    const { exercise, title = "The shared model" } = EXAMPLES.find((item) => item.exercise && item.id === project.exercise) ?? {};
    openExample({ ...project, id: model, group: "From a link", title, exercise });
  } catch {
    openExample(EXAMPLES[0]);
    replace(element("about"), html("p", { role: "alert" }, "The model in this link cannot be read. Perhaps a part of the link was cut off."));
  }
}

async function share() {
  element("sharing").hidden = false;
  element("link").value = "";
  try {
    element("link").value = new URL(`#model=${await encode({ ...readProject(), exercise: findExercise()?.id })}`, location.href);
  } catch (error) {
    return replace(element("shared"), error.message);
  }
  element("link").select();
  const isCopied = await navigator.clipboard?.writeText(element("link").value).then(() => true, () => false);
  replace(element("shared"), `This link holds your model and its options. ${isCopied ? "It has been copied." : "Copy it:"}`);
}

function reset() {
  showProject(example);
  onEdit();
}

element("check").onclick = () => run("check");
element("prove").onclick = () => run("prove");
element("stop").onclick = () => runner.stop();
element("share").onclick = share;
element("reset").onclick = reset;
element("examples").onchange = ({ target }) => (location.hash = `example=${target.value}`);
element("arguments").oninput = onEdit;
onkeydown = ({ key, ctrlKey, metaKey, target }) => {
  if (key === "Enter" && (ctrlKey || metaKey || target === element("arguments"))) run("check");
};
onhashchange = openAddress;
watch(takeEditsOfOtherTab);
setRunning(false);
showProgress(null);
openAddress().then(() => {
  if (location.protocol !== "file:") runner.start();
  else replace(element("status"), "A browser cannot start Python from a page on disk. Serve this folder, as with `python -m http.server --bind 127.0.0.1`.");
});
