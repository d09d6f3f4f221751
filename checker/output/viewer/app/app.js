// The viewer's controller. Every control changes the view (address.js) through show(); update() then redraws what depends on the change.

import { read, remember, stepOf, write } from "./address.js";
import { originNote, selectable } from "./assignments.js";
import { Causality, eventOf } from "./causality.js";
import { Diagram } from "./diagram.js";
import { html, replace } from "./dom.js";
import { canFocus, closeFolds, findOpenFold, focusOnChain } from "./focus.js";
import { build, findFirstChoice } from "./frame.js";
import { listenToKeys } from "./keys.js";
import { Layout, fittingColumn, openingColumn, usualColumn } from "./layout.js";
import { legend } from "./legend.js";
import { decodeMoments } from "./moments.js";
import { useNotationOf } from "./notation.js";
import { differencePanel, failedPacketPanel, heading, narration, nextPanel, propertyPanel, sentPanel, stepList } from "./panels.js";
import { Player } from "./player.js";
import { removalPanel } from "./removals.js";
import { Run } from "./run.js";
import { picture, savePng, saveSvg } from "./saving.js";
import { bringSourceIntoView, moveByLine, showSource, sourceCard } from "./source.js";
import { statementPanel } from "./statements.js";
import { hasMark, selectionPanel, statePanel } from "./states.js";
import { leadsWithReason, reasonPanel, storyPanel } from "./violation.js";
import { waitPanel } from "./waits.js";
import { fill, link, makeScrollersFocusable } from "./widgets.js";

// parts: the page's elements (frame.js). sources: the documents, one for each run. run: the one that is shown.
// other: the run of a second algorithm beside it, or null. drawn: what draw() made last.
let parts, sources, extension, player, view, run, other, drawn;

// Show the runs of these documents. An extension (stepping.js, lesson.js) may have:
//   panels(run, view)  panels by name, in place of the usual ones     address()  more to keep in the address
//   limit(run, view)   the last step that may be shown now            inWords(run, state)  what a state means
//   onRun(run)         called before another run is shown           makeRun(source)  a run with its own panels and legend
export function open(documents, extended = {}) {
  [sources, extension] = [documents, extended];
  for (const { pane } of sources) if (pane) decodeMoments(pane);
  player = new Player(
    () => {
      show({ step: view.step + 1 });
      return view.step < limit();
    },
    () => view.step >= run.steps.length && view.step === limit() && show({ step: 0 }),
  );
  const act = {
    goTo, moveByLine, zoomBy, changeTheme, selectNext, leaveBranch, goToSource, goToExplanation, fit: () => show({ zoom: "fit" }), stepBy: (by) => goTo({ step: view.step + by }),
    play: () => player.toggle(), speedBy: (by) => player.speedBy(by), saveAsSvg: () => save(saveSvg), saveAsPng: () => save(savePng),
  };
  parts = build(act, player, extension.panels ? [] : sources.map((one) => one.called));
  listenToKeys(act, parts.help);
  listen();
  update(read(sources, opensAtEnd));
}

// A counterexample opens at its end, and so do an example, and every run of a TLA+ specification. A lesson opens at its start.
function opensAtEnd(source) {
  return !extension.panels && Boolean(source.violation || source.tla || source.example || source.exampleRemark);
}

// Show another run in place of the only one, after `step` steps.
export function change(source, step) {
  sources = [source];
  goTo({ step });
}

export function step() {
  return view.step;
}

export function goTo(changes) {
  player.pause();
  show(changes);
}

function show(changes) {
  const isOther = (changes.trace ?? view.trace) !== view.trace;
  const isWhole = isOther && opensAtEnd(sources[changes.trace]);
  const leavesPlace = ["step", "trace", "branch", "selected"].some((name) => name in changes);
  // The entry of the history is made before the page scrolls, so that Back restores that too.
  if (changes.keepsReason || changes.place?.origin?.index >= 0) remember();
  update({ ...view, ...(leavesPlace && { place: null }), ...("zoom" in changes && { isWhole: false }), ...(isOther && { step: isWhole ? Infinity : 0, isWhole, branch: [], selected: null, zoom: 1, hidden: new Set(), beside: null, keepsReason: false }), ...changes });
  write(view, sources, extension.address?.());
}

function limit() {
  return Math.min(lastStep(), extension.limit?.(run, view) ?? Infinity);
}

function lastStep() {
  return run.lastStep ?? run.steps.length;
}

// The number of steps whose outcome is shown. A step in which the model fails has none.
function completed() {
  return Math.min(view.step, run.steps.length);
}

function update(next, isFromAddress = false) {
  const before = view;
  view = next;
  const source = sources[view.trace];
  const isNew = run?.source !== source || String(view.branch) !== String(before.branch) || view.beside !== before.beside || view.showsAll !== before.showsAll
    || findOpenFold(source, view.step) !== findOpenFold(source, before.step);
  const isOther = run?.source !== source;
  if (isNew) showRun(source);
  if (isOther || isFromAddress) parts.arrange((run.byHand ? run.diagnosis : leadsWithReason(run) && !extension.panels) ? "staged" : "usual");
  if (view.place?.line) makeRoomForSource();
  view.step = Math.max(0, Math.min(limit(), view.step));
  if (!(stepOf(run, view.selected) <= view.step)) view.selected = null;
  if (view.theme) document.documentElement.dataset.theme = view.theme;
  else delete document.documentElement.dataset.theme;
  showPanels();
  if (isNew || view.zoom !== before.zoom || view.isWhole !== before.isWhole || String([...view.hidden]) !== String([...before.hidden])) draw();
  showStep();
  if (isNew || view.step !== before.step || view.zoom !== before.zoom) bringIntoView();
  makeScrollersFocusable();
  if (isNew || view.step !== before.step) announce(`Step ${view.step} of ${lastStep()}.`, ".narration p, .reason, .difference, .story li, .removals li, .question, .reply, .moral, .origin span, .line[aria-current]");
  else if (view.place !== before.place) announce("", ".origin span, .line[aria-current], .callers, .variable.changed");
  else if (view.selected !== before.selected) announce("", ".selection-card .lead");
}

function showRun(source) {
  run = extension.makeRun?.(source) || new Run(source, view.branch);
  other = source.beside && (view.beside ?? source.beside.shown) && !view.branch.length ? new Run(source.beside.run) : null;
  if (other) other.hues = run.hues;
  // Alone, a changed algorithm still shows where its values depart from those of the usual one.
  run.reference = !other && run.violation && source.beside?.comparable && !view.branch.length ? new Run(source.beside.run) : null;
  run.firstDifference = other && source.beside.differences[0]?.[0];
  for (const one of [other, run].filter(Boolean)) extension.onRun?.(one);
  if (offersFocus() && !view.showsAll) focusOnChain(run);
  if (offersFocus() && !view.showsAll && !other) closeFolds(run, view.step);
  run.isCompact = Boolean(run.focus) || leadsWithReason(run);
  useNotationOf(run);
  document.title = run.called;
  document.body.classList.toggle("built-in", Boolean(run.isBuiltIn));
  document.body.classList.toggle("example", Boolean(run.example));
  document.body.classList.toggle("two", Boolean(other));
  parts.toSource.hidden = !run.pane?.files.length;
  parts.toExplanation.hidden = !run.diagnosis;
  run.partOf = (owner, value) => selectable(run, view, goTo, owner, value);
  parts.counter.style.setProperty("min-width", `${7 + 2 * String(run.steps.length).length}ch`);
  parts.slider.max = lastStep();
  parts.choice.selectedIndex = view.trace;
  replace(parts.list, stepList(run, goTo));
}

function buildPanels() {
  const hasFailed = view.step > run.steps.length;
  const settled = { ...view, step: completed(), hasFailed };
  const sent = hasFailed ? failedPacketPanel(run) : sentPanel(run, other, view.step);
  const states = statePanel(run, other, settled, extension.inWords, sent);
  return {
    heading: heading(run, !extension.panels),
    banner: banner(),
    narration: narration(run, view, Boolean(extension.panels)),
    story: storyPanel(run, view, goTo),
    reason: reasonPanel(run, view, goTo),
    removals: !hasFailed && removalPanel(run, view.step, goTo, hasMark(states, "gone")),
    difference: differencePanel(run, other, settled, goTo),
    waits: !hasFailed && waitPanel(run, view, goTo),
    sent,
    step: !hasFailed && statementPanel(run, view.step),
    selection: selectionPanel(run, other, settled, goTo),
    others: !hasFailed && nextPanel(run, view, goTo),
    properties: !hasFailed && propertyPanel(run, view.step, goTo),
    states,
    ...extension.panels?.(run, settled),
  };
}

function showPanels() {
  document.body.classList.toggle("in-source", Boolean(view.place?.line));
  const wasOnPart = document.activeElement?.matches(".part");
  const panels = run.panels?.(view) ?? buildPanels();
  for (const [name, panel] of Object.entries(parts.panels)) fill(panel, panels[name]);
  parts.skip.hidden = !findFirstChoice();
  showSource(run, view, goTo, originNote(run, view, goTo));
  if (wasOnPart) document.querySelector(".part[aria-current]")?.focus({ preventScroll: true });
}

// The source opens beside the diagram. The arrangement then stays, so that the page does not jump with each step.
function makeRoomForSource() {
  if (!run.tla) parts.arrange("staged with-source");
}

function goToSource() {
  makeRoomForSource();
  bringSourceIntoView();
  sourceCard.querySelector(".code").focus({ preventScroll: true });
}

function goToExplanation() {
  if (parts.panels.reason.hidden) goTo({ step: Infinity });
  parts.panels.reason.scrollIntoView({ block: "nearest" });
  parts.panels.reason.querySelector("button")?.focus({ preventScroll: true });
}

// A lesson is about all of its run.
function offersFocus() {
  return !extension.panels && canFocus(run);
}

function banner() {
  const focus = offersFocus() && link(view.showsAll ? "Show only what matters" : "Show everything", () => goTo({ showsAll: !view.showsAll }), "show-all");
  if (view.branch.length) return [`Your own run: it leaves the recorded one ${view.branch[0] ? `after step ${view.branch[0]}` : "at the start"}. `, link("Back to the recorded run", leaveBranch), focus];
  return [run.beside && link(other ? `Show ${run.beside.names[0]} alone` : `Compare with ${run.beside.names[1]}, side by side`, () => goTo({ beside: !other })), focus];
}

function leaveBranch() {
  if (view.branch.length) goTo({ branch: [], step: Math.min(view.step, view.branch[0]) });
}

// Screen readers hear what the panels say.
function announce(first, selector) {
  parts.said.textContent = [first, ...[...document.querySelectorAll(selector)].map((element) => element.textContent)].join(" ");
}

function draw() {
  const buttons = run.initial.map((_, i) => html("button",
    { class: "process-name", "aria-pressed": String(view.hidden.has(i + 1)), title: `${view.hidden.has(i + 1) ? "show" : "collapse"} ${run.who(i + 1)}`, onclick: () => toggle(i + 1) },
    run.who(i + 1)));
  fill(parts.names, buttons);
  const room = roomForDiagram();
  const [usual, fitting] = [usualColumn(run, room), fittingColumn(run, room)];
  const layout = new Layout(run, view.zoom === "fit" ? fitting : Math.min(usual * view.zoom, view.isWhole && !run.hasOpenFold ? openingColumn(run, room) : Infinity), view.hidden);
  const causality = new Causality(run);
  const diagram = new Diagram(run, layout, causality, { step: (to) => goTo({ step: to }), select: (selected) => goTo({ selected }), look });
  drawn = { layout, causality, diagram, room, zoom: layout.column / usual };
  replace(parts.canvas, diagram.element);
  buttons.forEach((button, i) => button.style.setProperty("top", `${layout.rows[i] - 14}px`));
  parts.names.style.setProperty("height", `${layout.height}px`);
}

function roomForDiagram() {
  return Math.max(120, parts.scroll.clientWidth - parts.names.offsetWidth - 2);
}

function toggle(process) {
  const hidden = new Set(view.hidden);
  if (!hidden.delete(process) && hidden.size < run.processes - 1) hidden.add(process);
  show({ hidden });
}

function showStep() {
  drawn.diagram.showStep(completed(), view.step > run.steps.length);
  parts.slider.value = view.step;
  parts.counter.textContent = `step ${view.step} of ${lastStep()}`;
  parts.slider.setAttribute("aria-valuetext", `${parts.counter.textContent}: ${parts.panels.narration.firstChild.textContent}`);
  for (const button of [parts.first, parts.back]) button.setAttribute("aria-disabled", view.step === 0);
  for (const button of [parts.next, parts.last]) button.setAttribute("aria-disabled", view.step === limit());
  parts.list.querySelector("[aria-current]")?.removeAttribute("aria-current");
  const entries = [...parts.list.firstChild.children];
  for (const entry of entries) entry.toggleAttribute("hidden", entry.dataset.step > view.step && !run.byHand);
  entries.findLast((entry) => entry.dataset.step <= completed()).setAttribute("aria-current", "step");
  parts.list.parentNode.hidden = !entries[1] || entries[1].hidden;
  parts.canvas.querySelectorAll(".selected").forEach((element) => element.classList.remove("selected"));
  for (const element of elementsOf(view.selected)) element.classList.add("selected");
  look(null);
}

function bringIntoView() {
  const { layout, room } = drawn;
  const x = layout.x(completed() || 1);
  if (x < parts.scroll.scrollLeft + layout.column || x > parts.scroll.scrollLeft + room - 1.5 * layout.column) parts.scroll.scrollLeft = x - 0.6 * room;
  const y = layout.y(run.at(completed()).process ?? 1);
  if (y < parts.scroll.scrollTop + 30 || y > parts.scroll.scrollTop + parts.scroll.clientHeight - 30) parts.scroll.scrollTop = y - parts.scroll.clientHeight / 2;
  parts.list.scrollTop = parts.list.querySelector("[aria-current]").offsetTop - parts.list.clientHeight / 2;
  const { states } = parts.panels;
  document.body.style.setProperty("--header", `${parts.header.offsetHeight}px`);
  const card = states.querySelector(".acted");
  if (card && !run.tla) states.scrollTop = Math.min(card.offsetTop, card.offsetTop + card.offsetHeight + 8 - states.clientHeight);
}

// The diagram's elements of a selection.
function elementsOf(selected) {
  if (!selected) return [];
  if (selected.startsWith("p")) return [drawn.diagram.packets.get(Number(selected.slice(1)))].filter(Boolean);
  const [step, process] = selected.slice(1).split(".").map(Number);
  return drawn.diagram.events.get(eventOf(step, process)) || [];
}

// The causal past and future of a message's send, or of an event.
function seen(what) {
  if (!what) return null;
  const { causality } = drawn;
  const packet = what.startsWith("p") ? run.packets[Number(what.slice(1)) - 1] : null;
  if (packet && packet.message === null) return { at: null, packet: packet.number, message: null, past: new Set(), future: new Set() };
  const [step, process] = packet ? [] : what.slice(1).split(".").map(Number);
  const at = packet ? causality.send(packet.message) : eventOf(step, process);
  return { at, packet: packet && packet.number, message: packet && packet.message, past: causality.pastOf(at), future: causality.futureOf(at) };
}

function look(what) {
  const lit = seen(what ?? view.selected);
  drawn.diagram.light(lit);
  replace(parts.legend, run.legend ? run.legend(view.step) : legend(run, completed(), lit !== null));
}

function zoomBy(factor) {
  show({ zoom: Math.min(8, Math.max(0.005, drawn.zoom * factor)) });
}

function selectNext(by) {
  const all = run.packets.filter((packet) => drawn.diagram.packets.has(packet.number));
  const packets = all.filter((packet, i) => packet.sent <= view.step || i === 0);
  if (!packets.length) return;
  const here = packets.findIndex((packet) => view.selected === `p${packet.number}`);
  const packet = packets.at(here < 0 ? Math.min(0, by) : (here + by) % packets.length);
  goTo({ selected: `p${packet.number}`, step: Math.max(view.step, packet.sent) });
}

function changeTheme() {
  const dark = view.theme ? view.theme === "dark" : matchMedia("(prefers-color-scheme: dark)").matches;
  show({ theme: dark ? "light" : "dark" });
}

// A saved picture shows the run up to the current step; from the start, where that is nothing, the whole run.
function save(how) {
  const diagram = new Diagram(run, drawn.layout, drawn.causality, {});
  diagram.showStep(completed() || run.steps.length);
  parts.canvas.append(diagram.element);
  const names = drawn.layout.rows.map((y, i) => ({ text: run.who(i + 1), y }));
  const remark = run.chosen?.length && `not the default reading: ${run.chosen.map(([id]) => id).join(" ")}`;
  how(picture(diagram.element, names, remark), (run.called || "run").replace(/[^\w.-]+/g, "-").slice(0, 60));
  diagram.element.remove();
}

function listen() {
  addEventListener("hashchange", () => update(read(sources, opensAtEnd), true));
  new ResizeObserver(() => requestAnimationFrame(() => {
    if (roomForDiagram() === drawn.room || matchMedia("print").matches) return;
    draw();
    showStep();
  })).observe(parts.scroll);
  parts.scroll.addEventListener("wheel", (event) => {
    if (!event.ctrlKey) return;
    event.preventDefault();
    zoomBy(event.deltaY < 0 ? 1.15 : 1 / 1.15);
  }, { passive: false });
  let from = null;
  parts.scroll.addEventListener("pointerdown", (event) => {
    if (event.button === 0 && !event.target.closest(".packet, .event, .wait, .tick, button")) from = [event.clientX, event.clientY, parts.scroll.scrollLeft, parts.scroll.scrollTop];
  });
  addEventListener("pointermove", (event) => {
    if (from) [parts.scroll.scrollLeft, parts.scroll.scrollTop] = [from[2] + from[0] - event.clientX, from[3] + from[1] - event.clientY];
  });
  addEventListener("pointerup", () => (from = null));
}
