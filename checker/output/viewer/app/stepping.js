// A model stepped through by hand: the page of a run, where every enabled step can be taken, from any of its states.

import { change, open, step } from "./app.js";
import { classes, html } from "./dom.js";
import { download } from "./saving.js";

const TOKEN = new URLSearchParams(location.search).get("token");
const ENDED = "precede step is no longer running, so no step can be taken, and nothing saved. The arrow keys still show the run so far.";
const branches = [];
let now = JSON.parse(document.getElementById("data").textContent)[0];
let said = null;
let busy = false;

async function ask(what, path) {
  const answer = await fetch(what, { method: "POST", headers: { "X-Token": TOKEN, "Content-Type": "application/json" }, body: JSON.stringify({ path }) })
    .catch(() => Promise.reject(new Error(ENDED)));
  const text = await answer.text();
  if (!answer.ok) throw new Error(text.trim() || `the server says ${answer.status}`);
  return text;
}

// Follow a path of choices and show its state after `at` steps.
async function follow(path, at) {
  if (busy) return;
  busy = true;
  try {
    const found = JSON.parse(await ask("/run", path));
    remember(path);
    now = found;
    said = null;
  } catch (error) {
    said = error.message;
  }
  busy = false;
  change(now.run, Math.min(at, now.path.length));
}

// A run that is left for another is kept, unless the new one goes on from it.
function remember(path) {
  const isPrefix = (a, b) => a.every((place, i) => b[i] === place);
  if (now.path.length && !isPrefix(now.path, path) && !branches.some((old) => isPrefix(now.path, old.path))) {
    branches.push({ path: now.path, labels: now.path.map((place, i) => now.choices[i][place]) });
  }
  for (let i = branches.length - 1; i >= 0; i -= 1) if (isPrefix(branches[i].path, path)) branches.splice(i, 1);
}

function panel(at) {
  const choices = now.choices[at] || [];
  const taken = now.path[at];
  const rows = choices.map((label, place) =>
    html("li", { class: classes(place === taken && "taken") },
      html("button", { class: "plain", onclick: () => (place === taken ? follow(now.path, at + 1) : follow([...now.path.slice(0, at), place], at + 1)) }, label),
      place === taken ? html("span", { class: "chip now" }, "taken") : taken !== undefined ? html("span", { class: "chip muted" }, "branch") : null));
  return [
    html("h2", {}, "Take a step"),
    said && html("p", { class: "failed-request", role: "alert" }, said),
    choices.length ? html("ol", { class: "others choices" }, rows) : html("p", { class: "muted" }, "Nothing is enabled within the bounds."),
    !now.run.violation && actions(),
    branches.length ? html("details", { open: true }, html("summary", {}, "Branches"), html("ul", { class: "others" }, branches.map(branch))) : null,
  ];
}

function actions() {
  return html("p", { class: "actions" },
    html("button", { disabled: !now.path.length, onclick: () => follow(now.path.slice(0, -1), now.path.length - 1) }, "undo the last step"), " ",
    html("button", { disabled: !now.path.length, onclick: () => save("/trace", "run.json") }, "save as trace"), " ",
    html("button", { disabled: !now.path.length, onclick: () => save("/scenario", "run.txt") }, "save as scenario"));
}

// At a violation the reason takes the place of the choices, so the actions move to the diagram.
function panels(run, view) {
  return { others: panel(view.step), ...(run.violation && { banner: actions() }) };
}

function branch({ path, labels }) {
  return html("li", {}, html("button", { class: "plain", onclick: () => follow(path, path.length) }, `${path.length} steps, to: ${labels[labels.length - 1]}`));
}

async function save(what, name) {
  try {
    download(new Blob([await ask(what, now.path)], { type: "text/plain" }), name);
    said = null;
  } catch (error) {
    said = error.message;
    change(now.run, step());
  }
}

function followAddress() {
  const wanted = new URLSearchParams(location.hash.slice(1));
  const path = (wanted.get("path") || "").split(".").filter(Boolean).map(Number);
  if (String(path) !== String(now.path)) follow(path, Number(wanted.get("step") ?? path.length));
}

open([now.run], { panels, address: () => ({ path: now.path.join(".") }) });
addEventListener("hashchange", followAddress);
followAddress();
