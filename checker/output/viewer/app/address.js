// Read and write the view, which says what the reader looks at. It is kept after the # of the page's address, so that a link restores it.
//   trace     the index of the run                     step    how many of its steps are shown
//   branch    other steps that were chosen (run.js)    hidden  the processes that are collapsed
//   selected  a packet or an event (see stepOf)        zoom    a factor, or "fit"
//   beside    whether a second algorithm's run is shown too; null leaves that to the document
//   place     what the source pane shows (source.js); the address keeps its section and moment
//   showsAll  whether a long run is drawn in full, and not only its causal chain (focus.js)
//   keepsReason  whether the reason is shown also before the step that it is about (violation.js)
//   isWhole   whether the diagram shrinks to fit the page, which it does until the reader zooms

import { isBranch, lastStepOf } from "./run.js";

// Chromium drops all changes of the address beyond 200 in ten seconds, which a dragged slider reaches. So beyond half
// of that, the address is written only when the view has come to rest.
const WRITE_LIMIT = 100, LIMIT_PERIOD_MS = 10_000, REST_MS = 200;
let writeTimes = [], pendingAddress = null, restTimer;

// An address that still waits belongs to the entry of the history that the reader has just left.
addEventListener("popstate", dropPendingAddress);

// `opensAtEnd(run)` says whether a run is shown in whole if the address names no step.
export function read(runs, opensAtEnd) {
  const found = new URLSearchParams(location.hash.slice(1));
  const trace = whole(found.get("trace"), 1, runs.length, 1) - 1;
  const run = runs[trace];
  const asked = (found.get("branch") || "").split(".").map(Number);
  const branch = isBranch(run, asked) ? asked : [];
  const steps = branch.length ? branch[0] + branch.length - 1 : lastStepOf(run);
  const step = found.get("step") === "end" ? steps : whole(found.get("step"), 0, steps, null);
  const isWhole = step === null && opensAtEnd(run);
  const [section, moment] = (found.get("moment") ?? "").split(".").map(Number);
  const { file, line } = (run.pane?.sections[section]?.step === step && run.pane.sections[section].moments[moment]) || {};
  return {
    trace,
    place: line ? { section, moment, file, line } : null,
    branch,
    step: step ?? (isWhole ? steps : 0),
    isWhole: isWhole && !found.has("zoom"),
    showsAll: found.get("all") === "1",
    keepsReason: found.get("why") === "1",
    selected: found.get("select"),
    beside: found.has("beside") ? found.get("beside") === "1" : null,
    zoom: found.get("zoom") === "fit" ? "fit" : Math.min(8, Math.max(0.005, Number(found.get("zoom")) || 1)),
    hidden: new Set((found.get("hide") || "").split(",").map(Number).filter((p) => Number.isInteger(p) && p >= 1 && p <= run.processes)),
    theme: ["light", "dark"].includes(found.get("theme")) ? found.get("theme") : null,
  };
}

// `more`: what else is to be kept, by name.
export function write(view, runs, more = {}) {
  const found = new URLSearchParams();
  if (runs.length > 1) found.set("trace", view.trace + 1);
  found.set("step", view.step);
  if (Number.isInteger(view.place?.moment)) found.set("moment", `${view.place.section}.${view.place.moment}`);
  if (view.selected) found.set("select", view.selected);
  if (view.branch.length) found.set("branch", view.branch.join("."));
  if (view.beside !== null) found.set("beside", Number(view.beside));
  if (view.showsAll) found.set("all", 1);
  if (view.keepsReason) found.set("why", 1);
  if (view.zoom === "fit") found.set("zoom", "fit");
  else if (Math.abs(view.zoom - 1) > 0.001) found.set("zoom", Number(view.zoom.toFixed(4)));
  if (view.hidden.size) found.set("hide", [...view.hidden].sort((a, b) => a - b).join(","));
  if (view.theme) found.set("theme", view.theme);
  for (const [name, value] of Object.entries(more)) if (value) found.set(name, value);
  const address = `#${found.toString().replaceAll("%2C", ",")}`;
  dropPendingAddress();
  if (address !== location.hash) replaceAddress(address);
}

function replaceAddress(address) {
  const now = performance.now();
  writeTimes = writeTimes.filter((time) => now - time < LIMIT_PERIOD_MS);
  if (writeTimes.length < WRITE_LIMIT) {
    writeTimes.push(now);
    changeHistory("replaceState", address);
  } else {
    pendingAddress = address;
    restTimer = setTimeout(writePendingAddress, REST_MS);
  }
}

function writePendingAddress() {
  if (pendingAddress) changeHistory("replaceState", pendingAddress);
  dropPendingAddress();
}

function dropPendingAddress() {
  clearTimeout(restTimer);
  pendingAddress = null;
}

// Let the browser's Back return to the present view.
export function remember() {
  writePendingAddress();
  changeHistory("pushState", location.href);
}

function changeHistory(method, address) {
  try {
    history[method](null, "", address);
  } catch {
    // A page inside a notebook has no address of its own.
  }
}

// A selection is a packet (p3) or a step at a process (e2.1). The step in which it appears; undefined if there is none.
export function stepOf(run, selected) {
  if (/^p[1-9]\d*$/.test(selected)) return run.packets[Number(selected.slice(1)) - 1]?.sent;
  return run.happenings.find(({ step, process }) => selected === `e${step}.${process}`)?.step;
}

function whole(text, low, high, otherwise) {
  const number = text === null || text === "" ? NaN : Number(text);
  return Number.isInteger(number) && number >= low && number <= high ? number : otherwise;
}
