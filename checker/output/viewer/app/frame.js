// The page's frame: every part of it, with what its controls do.

import { html, svg } from "./dom.js";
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

// Put the frame into the page and return its parts. `act` holds what the controls do, `names` the runs to choose from.
export function build(act, player, names) {
  const parts = { panels: {} };
  const panel = (name) => (parts.panels[name] = html("div", { class: name }));
  const card = (name, label) => (parts.panels[name] = html("section", { class: `card ${name}-card`, "aria-label": label }));
  parts.names = html("div", { class: "names" });
  parts.canvas = html("div", { class: "canvas" });
  parts.scroll = html("div", { class: "scroll", tabindex: "0", "aria-label": "Space-time diagram. Left and right: steps. Up and down: messages.", role: "group" }, parts.names, parts.canvas);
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
  const diagramCard = html("section", { class: "card diagram-card", "aria-label": "Diagram" },
    html("div", { class: "toolbar", role: "toolbar", "aria-label": "Steps and view" },
      html("div", { class: "group" }, player.button, player.speed),
      html("div", { class: "group" }, parts.first, parts.back, parts.next, parts.last), html("div", { class: "slide" }, parts.slider), parts.counter,
      html("div", { class: "group" }, button("−", "narrower (-)", () => act.zoomBy(0.8)), button("+", "wider (+)", () => act.zoomBy(1.25)), button("fit", "fit the whole run (f)", act.fit)),
      html("div", { class: "group" }, button("SVG", "save the diagram as SVG", act.saveAsSvg), button("PNG", "save the diagram as PNG", act.saveAsPng)),
      html("div", { class: "group" }, button("◐", "light or dark (t)", act.changeTheme), button("?", "keys and signs", () => parts.help.showModal())),
    ),
    panel("banner"), parts.scroll, panel("narration"), parts.legend);
  const told = html("div", {}, card("difference", "Differences"), card("waits", "Why is it not delivered?"), card("sent", "Control information"),
    card("step", "Statements"), html("section", { class: "card list-card", "aria-label": "The story so far" }, html("h2", {}, "The story so far"), parts.list));
  const asked = html("div", {}, card("lesson", "Lesson"), card("selection", "Selected"), card("switches", "Break it yourself"), card("others", "What happens next?"), card("properties", "Properties"));
  document.body.append(
    html("header", { class: "page" }, panel("heading"), names.length > 1 && html("label", { class: "choice" }, "run ", parts.choice)),
    html("main", {}, html("div", { class: "main-column" }, diagramCard, card("story", "What goes wrong"), html("div", { class: "pair" }, asked, told)),
      html("div", { class: "side-column" }, sourceCard, card("states", "States"))),
    parts.said, parts.help);
  return parts;
}
