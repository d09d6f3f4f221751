// An example run of a paper, with what the paper states about it and what its text leaves open.

import { goTo, open } from "./app.js";
import { html } from "./dom.js";
import { fold, link, note } from "./widgets.js";

const documents = JSON.parse(document.getElementById("data").textContent);
const { called, example } = documents[0];

function heading() {
  return [
    html("nav", {}, html("a", { href: "index.html" }, example.index)),
    html("h1", {}, called),
    html("p", { class: "intro" }, example.intro),
  ];
}

function statements() {
  const stated = example.stated.map(([step, text]) => html("li", {}, text, " ", link(`step ${step}`, () => goTo({ step, branch: [] }), "to-step")));
  return [
    html("h2", {}, "What the paper states"),
    html("ul", { class: "story" }, stated),
    fold("chosen", "What its text leaves open", html("ul", { class: "story" }, example.chosen.map((text) => html("li", {}, text))), true),
    note("To check every run of ", html("a", { href: example.script }, "this scenario"), ": ", html("code", {}, example.command)),
  ];
}

open(documents, { panels: () => ({ heading: heading(), lesson: statements() }) });
