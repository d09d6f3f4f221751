// The panels that tell the run. None of them says anything about a step that has not been shown yet.

import { classes, html } from "./dom.js";
import { aboutStep, count, named } from "./sentences.js";
import { carried } from "./states.js";
import { firstReason, waitDetails } from "./waits.js";
import { chip, fold, link, note } from "./widgets.js";

const OUTLOOKS = { now: ["bad", "violated at once"], later: ["open", "can still be violated"], never: ["good", "cannot be violated from here"], unknown: ["muted", "not known"] };
const MOST_CARRIED = 3;

// `showsVerdict`: a counterexample says at once what it violates.
export function heading(run, showsVerdict) {
  const { violation } = run;
  return [
    html("h1", {}, run.title || run.called),
    showsVerdict && violation && html("p", { class: "outcome verdict", tabindex: "0" }, chip("bad", `violated: ${violation.property}`), " ", violation.explanation),
    run.example && !run.branch.length && html("p", { class: "outcome", tabindex: "0" }, chip("good", `possible: ${run.example.question}`), " ", run.example.explanation),
    run.isBeyondBound && html("p", { class: "outcome" }, chip("open", "beyond the bound"), " This sampled run lies outside the bound within which the check holds."),
    run.plan && html("ol", { class: "plan", tabindex: "0", "aria-label": "The plan of the run" }, run.plan.map((line) => html("li", {}, line))),
    run.exampleRemark && !run.branch.length && html("p", { class: "outcome" }, chip("good", "an example"), ` The check holds within its bounds, and this is one of its runs. ${run.exampleRemark}`),
    run.exhibit !== undefined && html("p", {}, html("a", { href: "index.html" }, "Gallery"), run.exhibit && ` › ${run.exhibit}`),
    fold("about", ["About this run", run.chosen.length > 0 && ` (${run.chosen.map(([id]) => id).join(", ")})`], [
      run.chosen.map(([id, question, answer, literal]) => note(`${literal ? `This run follows the source, from which precede's default departs` : `This run uses another reading than precede's default`} (${id}): ${question} Here: ${answer}.`)),
      run.about.map((line) => note(line)),
      run.isTooLargeForPane && note("The page does not show the source: this run is too large to record its lines."),
      run.notExecuted && !run.isOfLog && !run.compared && note(`The page shows only what the trace holds, because ${run.notExecuted}.`),
    ]),
  ];
}

// `showsVerdict`: the heading has none, so it is said here.
export function narration(run, view, showsVerdict) {
  const { step } = view;
  if (step > run.steps.length) return failureNarration(run.violation, step);
  if (step === 0) return html("p", { class: "lead" }, "Nothing has happened yet.", run.steps.length > 0 && html("span", { class: "muted" }, " Press Play, or go step by step."));
  const now = run.at(step);
  const isFirstSend = now === run.sends.values().next().value && run.name(now.message) === now.message;
  return [
    html("p", { class: "lead" }, aboutStep(run, now), run.violation?.step === step && run.violation.failure?.isNext && [" ", chip("bad", "the next step fails")]),
    showsVerdict && run.isViolated(step) && verdictLine(run.violation, step),
    firstReason(run, view),
    isFirstSend && note(named(run, now.message), ` means: from process ${now.process}, its message number ${now.count}. Click an arrow to see what it carries.`),
    now.alternative && !now.after && note(`The algorithm allows several outcomes here; this is alternative ${now.alternative}, counted from 0.`),
  ];
}

// The explanation describes the state at the violation, and may be false of a later one.
function verdictLine({ property, explanation, step: violated }, step) {
  const parts = step > violated ? [chip("bad", `${property} was violated in step ${violated}`)] : [chip("bad", `${property} is violated`), " ", explanation];
  return html("p", { class: "verdict" }, parts);
}

function failureNarration({ failure }, step) {
  return html("p", { class: "lead" }, `Step ${step}: ${failure.label}`);
}

// The packet that the model was given in the step in which it fails.
export function failedPacketPanel(run) {
  const { message, process } = run.violation.failure;
  const packet = message && [...run.inTransit].find((one) => one.message === message && one.to === process);
  const shown = packet && carried(run, null, packet, run.steps.length, [named(run, message), ` from ${run.who(packet.sender)}`]);
  return shown && [html("h2", {}, "What travels with it"), shown];
}

export function sentPanel(run, other, step) {
  const packets = run.at(step).packets ?? [];
  const alike = !other && packets.length > 1 && packets.every((one) => one.message && one.message === packets[0].message && one.control === packets[0].control);
  const shown = packets.slice(0, alike ? 1 : MOST_CARRIED).map((packet) =>
    carried(run, other, packet, step, alike ? ["every copy of ", named(run, packet.message)] : [named(run, packet.message, packet.kind), ` to ${run.who(packet.to)}`]));
  const taken = run.at(step).kind === "receive" && run.packets[run.at(step).taken - 1];
  if (taken) shown.unshift(carried(run, other, taken, step, [named(run, taken.message, taken.kind), ` from ${run.who(taken.sender)}, received`]));
  return shown.some(Boolean) && [html("h2", {}, "What travels with it"), shown, !alike && packets.length > MOST_CARRIED && note("Click an arrow for the other packets.")];
}

export function differencePanel(run, other, view, goTo) {
  if (!other) return null;
  const { differences, names } = run.beside;
  const reached = differences.filter(([step]) => step <= view.step);
  const step = Math.min(view.step, other.steps.length);
  const waits = (one) => one.at(step).waiting.map(({ packet }) => `${packet.message} ${packet.to}`).join();
  return [
    html("h2", {}, "Where the two differ"),
    reached.map(([at, text], i) => html("p", { class: "difference" }, chip("differs", i ? `step ${at}` : `first difference: step ${at}`), " ", text)),
    !differences.length && html("p", {}, "Both take every step of this run, and the same messages wait."),
    differences.length > 0 && !reached.length && html("p", {}, link("Go to the first difference", () => goTo({ step: differences[0][0] }))),
    waits(other) !== waits(run) && waits(other) && [html("h3", {}, `Under ${names[1]}`), firstReason(other, { ...view, step }), waitDetails(other, { ...view, step }, goTo)],
  ];
}

export function nextPanel(run, view, goTo) {
  const { step } = view;
  const isBranch = run.branch.length > 0;
  const goesOn = step < run.steps.length;
  if (!goesOn && !run.graph) return null;
  const choices = run.choices(step);
  const canHint = run.source.violation && choices?.some(({ outlook }) => outlook !== "unknown");
  const row = (choice) => html("li", {}, html("button", { onclick: () => goTo({ branch: choice.branch, step: step + 1 }) },
    aboutStep(run, choice.step), choice.step.alternative && !choice.step.after && ` (${choice.step.called ?? `alternative ${choice.step.alternative}`})`, view.hints && canHint && [" ", chip(...OUTLOOKS[choice.outlook])]));
  const labels = run.at(step).others.map((label) => run.values[label]);
  return [
    html("h2", {}, "What happens next?"),
    goesOn && html("p", { class: "actions" }, html("button", { class: "primary", onclick: () => goTo({ step: step + 1 }) }, "Show the next step"),
      run.violation && !run.isViolated(step) ? link("Skip to the outcome", () => goTo({ step: run.violation.step })) : link("Skip to the end", () => goTo({ step: run.steps.length }))),
    !goesOn && !isBranch && html("p", {}, "The recorded run ends here."),
    choices?.length > 0 && [note(goesOn ? "Or choose yourself what else could have happened:" : "Choose how it goes on:"), html("ul", { class: "options" }, choices.map(row))],
    choices?.length === 0 && run.graph.allSends && note("Nothing more can happen within the bounds of this run."),
    !choices && run.graph && html("p", { class: "edge" }, "The explored neighbourhood ends here: this page holds no other steps from this state. ", html("code", {}, "--max-states"), " makes a page with more, and ", html("code", {}, "precede step"), " can take any step."),
    !choices && labels.length > 0 && note(`Possible here, besides sends: ${labels.join("; ")}.`),
    !run.graph && run.isOfProgram && note("To try other steps, make this page again with --program COMMAND."),
    canHint && html("p", {}, link(view.hints ? `Hide the outlook for ${run.source.violation.property}` : "Show where each choice leads", () => goTo({ hints: !view.hints }), "hints")),
    run.graph && html("p", { class: "muted small" }, `This page holds ${count(run.graph.nodes.length, "state")}`, run.graph.complete ? ": all that can be reached within the bounds." : " around the recorded run; the others were not explored.",
      !run.graph.allSends && " In a run of this size, only its own sends are offered."),
  ];
}

export function propertyPanel(run, step, goTo) {
  const rows = run.properties.map(({ name, meaning }, k) => {
    const truths = [run.atStart, ...run.steps.slice(0, step)].map((state) => state.truths[k]);
    if (run.isViolated(step) && name === run.violation.property && (run.loop !== null || truths[step] === null)) truths[step] = false;
    if (typeof truths[step] !== "boolean") return null;
    const first = truths.indexOf(false);
    return html("tr", { class: classes(!truths[step] && "broken") },
      html("th", { scope: "row" }, meaning ? fold(`meaning ${name}`, name, note(meaning)) : name),
      html("td", {}, truths[step] ? chip("good", "✓ holds here") : chip("bad", "✗ violated"), " ", first >= 0 && first < step && link(`first violated in step ${first}`, () => goTo({ step: first }))));
  });
  return rows.some(Boolean) && [html("h2", {}, "Properties after this step"), html("table", { class: "properties" }, html("tbody", {}, rows))];
}

// An entry for each step that is not folded, and one for each fold, which leads to its first step.
export function stepList(run, goTo) {
  const entry = (step, number, text) => html("li", { "data-step": step }, link([html("span", { class: "number" }, String(number)), html("span", {}, text)], () => goTo({ step })));
  const steps = run.steps.map((step) => {
    const [first, last, text] = run.foldAt(step.number) ?? [];
    return first ? first === step.number && entry(first, `${first}–${last}`, text) : entry(step.number, step.number, aboutStep(run, step));
  });
  return html("ol", { class: "steps" }, entry(0, 0, "The start."), steps);
}
