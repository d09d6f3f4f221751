// The search of the gallery, and its chapters by paper or by what goes wrong.

import { html, replace } from "./dom.js";
import { count } from "./sentences.js";

const MOST_UNFOLDED = 30;
const [tools, search, status, chosen, chapters] = [".tools", "input", "[role=status]", ".chosen", ".chapters"].map((selector) => document.querySelector(selector));
const headlines = new Map([...document.querySelectorAll(".chosen a")].map((link) => [link.href, link.textContent]));
const cards = new Map([...chapters.querySelectorAll("article")].map((card) => [card, simplified(`${card.textContent} ${headlines.get(card.firstChild.href) ?? ""}`)]));
let by = "paper";

function simplified(text) {
  return text.toLowerCase().replaceAll("ü", "ue").normalize("NFD").replace(/\p{M}/gu, "");
}

function grouped(some, key) {
  return [...Map.groupBy(some, (card) => card.dataset[key])].sort((a, b) => b[1].length - a[1].length);
}

function arrange() {
  const wanted = simplified(search.value).split(/\s+/).filter(Boolean);
  const found = [...cards.keys()].filter((card) => wanted.every((word) => cards.get(card).includes(word)));
  replace(chapters, grouped(found, by).map(([title, chapter], i) => html("details", { open: found.length <= MOST_UNFOLDED || (wanted.length > 0 && i === 0) },
    html("summary", {}, `${title} `, html("span", {}, count(chapter.length, "run"))),
    grouped(chapter, by === "paper" ? "failure" : "paper").map(([heading, section]) => [html("h3", {}, heading), html("div", { class: "cards" }, section)]))));
  status.textContent = !wanted.length ? count(cards.size, "run") : found.length ? `${found.length} of ${count(cards.size, "run")}` : "No run has all of these words.";
  if (chosen) chosen.hidden = wanted.length > 0;
  for (const button of tools.querySelectorAll("button")) button.setAttribute("aria-pressed", button.dataset.by === by);
}

for (const button of tools.querySelectorAll("button")) {
  button.addEventListener("click", () => {
    by = button.dataset.by;
    arrange();
    if (chosen && !chosen.hidden) document.getElementById("all").scrollIntoView();
  });
}
search.addEventListener("input", arrange);
// After "back", the browser restores the words of the search.
addEventListener("pageshow", () => search.value && arrange());
status.textContent = count(cards.size, "run");
tools.hidden = false;
