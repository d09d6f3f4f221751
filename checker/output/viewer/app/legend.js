// The legend below the diagram: every mark that the diagram shows at this step, and no other.

import { html, svg } from "./dom.js";
import { isLeft } from "./layout.js";
import { bar, cross, envelope, head, rings, shape, square } from "./marks.js";

const STEPS = {
  internal: "step of a process by itself",
  joint: "step of all processes together",
  crash: "crash; the line is broken while the process is down",
  restart: "restart in the initial state",
};
const OFFENDERS = {
  CausalOrder: "delivered too early",
  FifoOrder: "delivered too early",
  Delivery: "is not delivered",
  NoNeedlessDelay: "held back although it could be delivered",
  Minimality: "the message that the wrong fact is about",
  Integrity: "delivered twice",
};

const MOST_KINDS = 5;
const LIGHTS = [["self", "selected"], ["in-past", "its causal past"], ["in-past-open", "sent in its past, not delivered in it"], ["in-future", "its causal future"], ["dim", "unrelated to it"]];

export function legend(run, step, isLit) {
  const happenings = run.happenings.filter((happening) => happening.step <= step);
  const shapes = new Set(happenings.map((happening) => happening.shape));
  const packets = run.packets.filter((packet) => packet.sent <= step);
  const bars = run.bars.filter((one) => one.since < step + 1);
  const kinds = [...new Set(packets.flatMap(({ message, kind }) => (!message && kind ? [kind] : [])))].slice(0, MOST_KINDS);
  const isOver = step === run.steps.length;
  const { violation } = run;
  const entries = [
    [shape("send", 22, 10, "plain"), run.compared ? "operation" : "send"],
    !run.compared && [square(22, 10, "plain"), "delivery to the application"],
    !isOver && [envelope(22, 10, "plain"), "on its way"],
    (shapes.has("arrival") || shapes.has("signal") || bars.some((one) => one.packet || one.held)) && [shape("arrival", 22, 10, "plain"), "arrival"],
    packets.some((packet) => packet.message === null) && [arrow("signal", "", true), `${kinds.join(", ") || "signal"}: a control message of the algorithm`],
    ...Object.entries(STEPS).map(([kind, text]) => shapes.has(kind) && [shape(kind, 22, 10, "plain"), text]),
    bars.some((one) => one.packet) && [sample(false), "has to wait"],
    bars.some((one) => one.ready?.[0]?.[0] <= step) && [sample(false, [[4, 40]]), "no longer has to"],
    bars.some((one) => !one.held && !one.packet) && [sample(false), "has not left its sender"],
    bars.some((one) => one.held) && [sample(true), "received, but not yet delivered"],
    packets.some((packet) => packet.lost && packet.lost <= step) && [cross(22, 10, 4.5, "fault"), "a packet is lost"],
    packets.some((packet) => packet.copiedFrom) && [svg("text", { x: 18, y: 14, class: "digit fault" }, "2"), "a packet is duplicated"],
    isOver && packets.some((packet) => isLeft(packet) && packet.message) && [arrow("plain", "left", true), "still on its way"],
    run.firstDifference && [svg("line", { x1: 22, y1: 0, x2: 22, y2: 20, class: "first-difference" }), "first difference"],
    ...(run.isViolated(step) ? [
      violation.message && [arrow(run.ink(violation.message), "role-offender"), `${run.name(violation.message)}: ${Object.hasOwn(OFFENDERS, violation.property) ? OFFENDERS[violation.property] : "the message that this is about"}`],
      violation.before && [arrow(run.ink(violation.before), "role-earlier"), `${run.name(violation.before)}: should have come first`],
      violation.chain.length > 1 && !isLit && [svg("polyline", { points: "6,10 38,10", class: "chain" }), "the causal chain between them"],
      run.focus && !isLit && [arrow("plain", "aside"), "other messages, without their waits"],
      violation.ring && [rings(22, 10)[0], violation.failure?.text ?? "where the violation shows"],
      violation.failure?.isNext && [svg("line", { x1: 22, y1: 0, x2: 22, y2: 20, class: "failure" }), "the step that fails"],
    ] : []),
    ...(isLit ? LIGHTS.map(([kind, text]) => [arrow("plain", kind), text]) : []),
  ];
  return entries.filter(Boolean).map(entry);
}

export function entry([marks, text]) {
  return html("span", { class: "entry" }, svg("svg", { width: 35, height: 18, viewBox: "0 -1 44 22", class: "diagram over violated", "aria-hidden": "true" }, marks), text);
}

export function arrow(ink, kind, hollow = false) {
  const d = "M3 10L36 10";
  return svg("g", { class: kind }, svg("path", { d, class: "halo" }), svg("path", { d, class: `shaft ink-${ink}` }), head(3, 10, 41, 10, ink, 0, hollow));
}

function sample(held, blanks) {
  return bar(4, 40, 3, 3, { ink: "plain", held, blanks, until: null, lost: false, name: null }).slice(1);
}
