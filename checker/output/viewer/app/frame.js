// The page's frame: every part of it, with what its controls do.

import { html, replace, svg } from "./dom.js";
import { helpDialog } from "./keys.js";
import { sourceCard } from "./source.js";

function button(text, label, onclick) {
  return html("button", { onclick, "aria-label": label, title: label }, text);
}

// A triangle to the left (-1) or to the right (1), before a bar where it leads to the end.
function arrowIcon(way, toTheEnd) {
  const points = way > 0 ? "5,3 13,9 5,15" : "13,3 5,9 13,15";
  const bar = toTheEnd && svg("rect", { x: way > 0 ? 13 : 3, y: 3, width: 2.4, height: 12 });
  return svg("svg", { width: 18, height: 18, viewBox: "0 0 18 18", class: "icon", "aria-hidden": "true" }, svg("polygon", { points }), bar);
}

export function findFirstChoice() {
  return document.querySelector(".lesson-card :is(button, a), .others-card button");
}

// The controls that are seldom needed. Escape or a click elsewhere closes the menu.
function buildMenu(act, player, help) {
  const row = (kind, title, ...controls) => html("div", { class: `menu-row ${kind}` }, html("span", { class: "muted" }, title), controls);
  const menu = html("details", { class: "menu" }, html("summary", {}, "More"), html("div", {},
    row("", "Speed", player.speed),
    row("of-diagram", "Zoom", button("−", "narrower (-)", () => act.zoomBy(0.8)), button("+", "wider (+)", () => act.zoomBy(1.25)), button("fit", "fit the whole run (f)", act.fit)),
    row("of-diagram", "Save", button("SVG", "save the diagram as SVG", act.saveAsSvg), button("PNG", "save the diagram as PNG", act.saveAsPng)),
    row("", "Theme", button("light or dark", "light or dark (t)", act.changeTheme)),
    row("", "Help", button("keys", "keys and signs", () => help.showModal()))));
  addEventListener("pointerdown", ({ target }) => (menu.open &&= menu.contains(target)));
  addEventListener("keydown", ({ key }) => (menu.open &&= key !== "Escape"));
  return menu;
}

// Put the frame into the page and return its parts. `act` holds what the controls do, `names` the runs to choose from.
export function build(act, player, names) {
  const parts = { panels: {} };
  const panel = (name) => (parts.panels[name] = html("div", { class: name }));
  const card = (name, label) => (parts.panels[name] = html("section", { class: `card ${name}-card`, "aria-label": label }));
  parts.names = html("div", { class: "names" });
  parts.canvas = html("div", { class: "canvas" });
  parts.scroll = html("div", { class: "scroll", tabindex: "0", "aria-label": "Space-time diagram. Left and right: steps. p and n: messages.", role: "group" }, parts.names, parts.canvas);
  parts.slider = html("input", { type: "range", min: 0, step: 1, "aria-label": "step", oninput: () => act.goTo({ step: Number(parts.slider.value) }) });
  parts.counter = html("span", { class: "counter" });
  parts.legend = html("div", { class: "legend" });
  parts.list = html("div", { class: "list" });
  parts.said = html("div", { class: "said", role: "status", "aria-live": "polite" });
  parts.help = helpDialog();
  parts.first = button(arrowIcon(-1, true), "first state (Home)", () => act.goTo({ step: 0 }));
  parts.back = button(arrowIcon(-1, false), "step back (left arrow)", () => act.stepBy(-1));
  parts.next = button(arrowIcon(1, false), "next step (right arrow)", () => act.stepBy(1));
  parts.last = button(arrowIcon(1, true), "last state (End)", () => act.stepBy(Infinity));
  parts.choice = html("select", { onchange: () => act.goTo({ trace: parts.choice.selectedIndex }) }, names.map((name) => html("option", {}, name)));
  parts.toExplanation = html("button", { onclick: act.goToExplanation }, "Explanation");
  parts.toSource = html("button", { onclick: act.goToSource }, "Source");
  parts.skip = html("button", { class: "skip", onclick: () => findFirstChoice().focus() }, "Go to the choices");
  parts.header = html("header", { class: "page" }, parts.skip, panel("heading"), names.length > 1 && html("label", { class: "choice" }, "run ", parts.choice));
  const diagramCard = html("section", { class: "card diagram-card", "aria-label": "Diagram" },
    html("div", { class: "toolbar", role: "toolbar", "aria-label": "Steps and view" },
      html("div", { class: "group" }, player.button, parts.first, parts.back, parts.next, parts.last), html("div", { class: "slide" }, parts.slider), parts.counter,
      html("div", { class: "group further" }, parts.toExplanation, parts.toSource, buildMenu(act, player, parts.help))),
    parts.scroll, panel("banner"), panel("narration"), parts.legend);
  const pair = (...columns) => html("div", { class: "pair" }, columns.map((cards) => html("div", {}, cards)));
  const chosen = [card("lesson", "Lesson"), card("selection", "Selected")];
  const asked = [card("story", "What goes wrong"), card("difference", "Differences"), card("switches", "Break it yourself"), card("others", "What happens next?")];
  const told = [card("removals", "Removed entries"), card("waits", "Why is it not delivered?"), card("step", "Statements")];
  const listCard = html("section", { class: "card list-card", "aria-label": "The story so far" }, html("h2", {}, "The story so far"), parts.list);
  const [sent, states, reason, properties] = [card("sent", "Control information"), card("states", "States"), card("reason", "The reason"), card("properties", "Properties")];
  const column = (...cards) => html("div", { class: "main-column" }, cards);
  const main = html("main");
  const arrangements = {
    // The states stay in view, beside everything else.
    usual: () => [column(diagramCard, pair([chosen, asked], [sent, told]), reason, pair(listCard, properties), sourceCard), states],
    // The diagram and the states stay in view, beside the reason.
    staged: () => [html("div", { class: "stage" }, diagramCard, states), column(reason, chosen, sent, asked, told, listCard, properties, sourceCard)],
    // The same, but the reason leaves most of its screen to the source.
    "staged with-source": () => [html("div", { class: "stage" }, diagramCard, states), column(html("div", { class: "reading" }, reason, sourceCard), chosen, sent, asked, told, listCard, properties)],
  };
  parts.arrange = (name) => {
    if (main.className === name) return;
    const focused = document.activeElement;
    replace(main, arrangements[name]()).className = name;
    focused?.focus({ preventScroll: true });
  };
  parts.arrange("usual");
  document.body.append(parts.header, main, parts.said, parts.help);
  return parts;
}
