// Leads from a part of a state or header to the moment that last wrote it (model_source.py).

import { html } from "./dom.js";
import { isRecord, same } from "./values.js";
import { link } from "./widgets.js";

// The `part` with which `render` makes the parts of a value selectable; undefined if the run has no assignments.
// `owner` is { process } for a state, or { packet } for a header.
export function selectable(run, view, goTo, owner, value) {
  if (!run.pane?.assignments || !run.isRecorded(view.step)) return undefined;
  const keys = (run.keyNames ??= new Map(run.pane.keys.map(([key, name]) => [JSON.stringify(key), name])));
  const asked = view.place?.origin;
  return {
    name: isRecord(value) ? "" : "state",
    read: (whole) => whole,
    nameKey: (key) => keys.get(JSON.stringify(key)),
    isSelected: (name) => asked?.part.name === name && asked.owner.process === owner.process && asked.owner.packet === owner.packet,
    select: (part) => goToAssignment(run, goTo, { owner, part, from: view.step }, run.pane.assignments.length),
  };
}

// Whether one name is the other, or that of a part of it.
function isWithin(name, whole) {
  return whole === "" || name === whole || name.startsWith(`${whole}.`) || name.startsWith(`${whole}[`);
}

// The index of the last assignment of a part, among the first `end` and up to a step; -1 if there is none.
function findAssignment(run, { owner, part, from }, end) {
  let packet = owner.packet && run.packets[owner.packet - 1];
  while (packet?.copiedFrom) packet = run.packets[packet.copiedFrom - 1];
  return run.pane.assignments.slice(0, end).findLastIndex(([section, process, number, name]) =>
    run.pane.sections[section].step <= from && (packet ? number === packet.number : number === null && process === owner.process)
    && (isWithin(name, part.name) || isWithin(part.name, name)));
}

// A crash or a restart replaces a state without an assignment. The line is named only if the part still has its value.
function isUnchanged(run, { owner, part, from }, since) {
  const valueAt = (step) => part.read(run.values[run.statesAt(step)[owner.process - 1].state]);
  return !owner.process || (same(valueAt(since), valueAt(from)) && !run.steps.slice(since, from).some(({ kind, process }) => kind === "crash" && process === owner.process));
}

function goToAssignment(run, goTo, origin, end) {
  const index = findAssignment(run, origin, end);
  const [section, , , name, file, line, moment] = run.pane.assignments[index] ?? [];
  const step = run.pane.sections[section]?.step;
  const isLast = end === run.pane.assignments.length;
  if (index < 0 || (isLast && !isUnchanged(run, origin, step))) goTo({ place: { origin } });
  else goTo({ step, place: { section, moment, file, line, origin: { ...origin, index, name, isLast } } });
}

// What the source pane says about the selected part.
export function originNote(run, view, goTo) {
  const origin = view.place?.origin;
  if (!origin) return null;
  const { owner, part, from, index, name, isLast } = origin;
  const packet = run.packets[owner.packet - 1];
  const whose = packet ? `the header of ${run.name(packet.message, packet.kind)} to ${run.who(packet.to)}` : `the state of ${run.who(owner.process)}`;
  const shorten = (one) => (isRecord(run.values[packet ? packet.control : run.statesAt(from)[owner.process - 1].state]) ? one : one.replace(/^state/, ""));
  const what = shorten(part.name) ? [html("code", {}, shorten(part.name)), ` in ${whose}`] : whose.replace("the", "The");
  if (index === undefined) return html("p", { class: "origin" }, what, owner.process && isUnchanged(run, origin, 0) ? " has its initial value. No line that assigns it is recorded." : ": the line that gave it this value is not recorded.");
  const assigned = name === part.name ? "" : shorten(name) ? [", which assigns ", html("code", {}, shorten(name))] : ", which assigns all of it";
  return html("p", { class: "origin" },
    html("span", {}, what, ` was ${isLast ? "last" : "also"} assigned ${view.step ? `in step ${view.step}` : "at the start"}, in line ${view.place.line}`, assigned, "."), " ",
    findAssignment(run, origin, index) >= 0 && [link("Earlier assignment", () => goToAssignment(run, goTo, origin, index)), " "],
    from !== view.step && link(`Back to step ${from}`, () => goTo({ step: from })));
}
