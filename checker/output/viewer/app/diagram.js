// The space-time diagram: drawn once for a layout; stepping uncovers it from the left, and highlighting sets classes.

import { eventOf } from "./causality.js";
import { classes, svg } from "./dom.js";
import { FOLD_TEXT, placeNames, wrap } from "./labels.js";
import { LANE, MOST_SQUARES, NARROWEST, SQUARES, TOP, isLeft, shiftOfRing } from "./layout.js";
import { bar, cross, envelope, head, patterns, rings, shape, square } from "./marks.js";
import { shortName } from "./parts.js";
import { aboutPacket, aboutStep, plain } from "./sentences.js";

const LONGEST_ANIMATED = 100;
const MOST_ADDRESSED = 12;
const NARROWEST_NAMED = 18;
const ENVELOPE = 12;
const RANK = { signal: 0, plain: 1 };

// `on` holds the functions to call when the reader uses the diagram. The result is `element`, an SVG.
export class Diagram {
  constructor(run, layout, causality, on) {
    Object.assign(this, { run, layout, causality, on });
    this.tight = layout.column < NARROWEST;
    this.names = layout.column < NARROWEST_NAMED && !run.focus ? null : placeNames(run, layout);
    this.packets = new Map();
    this.events = new Map();
    this.bars = [];
    this.ticks = new Map();
    this.tokens = new Map();
    this.timed = [];
    this.clips = ["arrows", "bars"].map((id) => svg("clipPath", { id }, svg("rect", { class: "uncovered", height: layout.height })));
    this.now = svg("rect", { class: "now", y: 0, width: Math.max(6, layout.column * 0.94), height: layout.below - 4, rx: 6 });
    this.element = svg(
      "svg",
      {
        xmlns: "http://www.w3.org/2000/svg", viewBox: `0 0 ${layout.width.toFixed(0)} ${layout.height.toFixed(0)}`,
        width: layout.width.toFixed(0), height: layout.height.toFixed(0), role: "group",
        "aria-label": "Space-time diagram: a line for each process, time to the right", class: classes("diagram", this.tight && "tight", run.steps.length <= LONGEST_ANIMATED && "animated"),
      },
      patterns(), this.clips, this.from(run.steps.length, this.loop()), this.now, this.ground(), this.difference(), this.from(run.violation?.step, this.chain()),
      this.waits(), this.arrows(), run.closedFolds.map((fold) => this.fold(fold)), this.marks(), this.from(run.violation?.step, this.ring()), this.from(run.steps.length, this.failure()), [...this.tokens.values()],
    );
  }

  // An element that appears in a step.
  from(step, element) {
    if (element) this.timed.push([step, element]);
    return element;
  }

  difference() {
    const { run, layout } = this;
    if (!run.firstDifference) return null;
    const x = layout.x(run.firstDifference);
    return svg("line", { x1: x, y1: TOP, x2: x, y2: layout.below - 6, class: "first-difference" });
  }

  shown(process) {
    return !this.layout.hidden.has(process);
  }

  // The background: the grid, the step numbers, the lines of the processes and the bars of joint steps.
  ground() {
    const { run, layout } = this;
    const last = layout.below - 14;
    const found = [svg("rect", { x: layout.end, y: TOP, width: layout.right - layout.end, height: last - TOP, class: "beyond" })];
    const every = [1, 5, 10, 20, 50, 100, 200, 500].find((n) => n * layout.column >= 24) || 1000;
    run.steps.forEach((step, i) => {
      if (run.foldAt(i + 1)) return;
      const x = layout.x(i + 1);
      if (layout.column >= 24) found.push(svg("line", { x1: x, y1: TOP, x2: x, y2: last, class: "grid" }));
      const text = (i + 1) % every === 0 || every === 1 ? String(i + 1) : "";
      const tick = svg("g", { class: "tick", onclick: () => this.on.step(i + 1) },
        svg("rect", { x: x - layout.column / 2, y: 2, width: layout.column, height: TOP - 6, class: "hit" }),
        svg("text", { x, y: TOP - 9, "text-anchor": "middle" }, text));
      this.ticks.set(i + 1, tick);
      found.push(tick);
    });
    found.push(svg("text", { x: layout.end + 4, y: TOP - 9, class: "tick-end" }, run.violation?.failure?.isNext ? "" : "end"));
    for (let process = 1; process <= run.processes; process += 1) found.push(...this.line(process));
    run.steps.forEach((step, i) => {
      if (step.kind !== "joint" || run.foldAt(i + 1)) return;
      const ys = [layout.y(step.processes[0] ?? 1), layout.y(step.processes.at(-1) ?? run.processes)];
      found.push(...[-2, 2].map((d) => this.from(i + 1, svg("line", { x1: layout.x(i + 1) + d, y1: ys[0], x2: layout.x(i + 1) + d, y2: ys[1], class: "joint" }))));
    });
    return svg("g", { "aria-hidden": "true" }, found);
  }

  // A band in place of like steps, with the sentence on them. A click leads to the first one, which opens the fold.
  fold([first, last, text]) {
    const { layout } = this;
    const [x1, x2, bottom] = [layout.x(first - 0.5) + 3, layout.x(last + 0.5) - 3, layout.below - 8];
    const [x, leading, label] = [(x1 + x2) / 2, FOLD_TEXT + 2, `steps ${first} to ${last}: ${text}`];
    const lines = wrap(text, x2 - x1 - 8, Math.floor((bottom - TOP) / leading));
    const top = (TOP + bottom - lines.length * leading) / 2 + FOLD_TEXT;
    return this.from(first, svg("g", { class: "fold", role: "img", "aria-label": label, onclick: () => this.on.step(first) }, svg("title", {}, label),
      svg("rect", { x: x1, y: TOP, width: x2 - x1, height: bottom - TOP, rx: 6 }),
      svg("text", { x, y: TOP - 9, "text-anchor": "middle", class: "tick-end" }, `${first}–${last}`),
      lines.map((line, i) => svg("text", { x, y: top + i * leading, "text-anchor": "middle", "font-size": FOLD_TEXT }, line))));
  }

  line(process) {
    const { run, layout } = this;
    const y = layout.y(process);
    const parts = [];
    const line = (x1, x2, kind) => svg("line", { x1, y1: y, x2, y2: y, class: classes("process", kind, !this.shown(process) && "collapsed") });
    parts.push(line(0, layout.end), line(layout.end, layout.right, "after"), svg("text", { x: 4, y: y - 20, class: "print-name" }, run.who(process)));
    if (run.stamp && this.shown(process)) parts.push(svg("text", { x: 4, y: y + 17, class: "name stamp" }, run.stamp.ofState(run.values[run.initial[process - 1]])));
    for (const { kind, number } of run.steps.filter((step) => step.process === process && ["crash", "restart"].includes(step.kind))) {
      parts.push(this.from(number, line(layout.x(number), layout.end, kind === "crash" && "down")));
    }
    return parts;
  }

  // The steps of a liveness counterexample that repeat for ever: a shaded band and an arrow back to its start.
  loop() {
    const { run, layout } = this;
    if (run.loop === null) return null;
    const last = layout.below - 14;
    const [x1, x2, y] = [layout.x(run.loop + 0.5), layout.end, layout.below + 14];
    const steps = run.loop + 1 < run.steps.length ? `steps ${run.loop + 1} to ${run.steps.length} repeat` : `step ${run.loop + 1} repeats`;
    return svg("g", { "aria-hidden": "true" },
      svg("rect", { x: x1, y: TOP, width: x2 - x1, height: last - TOP, class: "loop-ground" }),
      svg("path", { d: `M${x2} ${last}V${y}H${x1}V${last}`, class: "loop-line" }),
      head(x1, y, x1, last, "plain", 0, false),
      svg("text", { x: x2 - 6, y: y - 5, "text-anchor": "end", class: "name small" }, `${steps} for ever`),
    );
  }

  // The causal chain between the two sends of a violation: a broad band along messages and process lines.
  chain() {
    const { run, layout, causality } = this;
    const chain = run.violation ? run.violation.chain : [];
    const points = [];
    chain.forEach((message, i) => {
      const send = causality.send(message);
      if (send === undefined) return;
      points.push(place(send));
      const next = chain[i + 1] && causality.send(chain[i + 1]);
      const at = next && next % 100;
      if (next && at !== send % 100 && causality.delivery(message, at)) points.push(place(causality.delivery(message, at)));
    });
    function place(event) {
      return `${layout.x(Math.floor(event / 100)).toFixed(1)},${layout.y(event % 100)}`;
    }
    if (points.length < 2) return null;
    return svg("g", {}, svg("title", {}, `the causal chain: ${chain.map((message) => run.name(message)).join(", then ")}`), svg("polyline", { points: points.join(" "), class: "chain" }));
  }

  waits() {
    const { run, layout } = this;
    return svg("g", {}, run.bars.filter((one) => this.shown(one.process)).map((one) => {
      const { x1, x2, y } = layout.edges(one);
      const name = layout.lane < LANE ? null : shortName(run, one.message, one.kind) + this.carried(run.packets[one.packet - 1]);
      const blanks = one.ready?.map(([since, until]) => [layout.x(since), until === null ? x2 : layout.x(until)]);
      const select = () => this.on.select(one.packet ? `p${one.packet}` : `e${one.since}.${one.process}`);
      const element = svg("g", { class: "wait", onclick: select }, svg("title", {}, `${run.name(one.message, one.kind)} ${one.held ? "is undelivered at" : one.packet ? "waits at" : "has not left"} ${run.who(one.process)}${one.held || one.packet ? "" : ", its sender"}${one.ready?.length ? ` until step ${one.ready.at(-1)[0]}` : ""}`),
        bar(x1, x2, y, layout.y(one.process), { ...one, ink: run.ink(one.message), name, blanks, height: layout.lane - 3 }));
      for (const part of element.querySelectorAll("line, rect, path")) part.setAttribute("clip-path", "url(#bars)");
      this.bars.push({ element, packet: one.packet });
      return this.from(Math.floor(one.since), element);
    }));
  }

  // What a lesson writes on a packet, such as its vector clock.
  carried(packet) {
    return packet && this.run.stamp ? ` ${this.run.stamp.ofPacket(this.run.values[packet.control])}` : "";
  }

  arrows() {
    const order = this.run.packets.filter((packet) => this.shown(packet.to) && this.shown(packet.sender) && !packet.isFolded);
    order.sort((a, b) => (RANK[a.role] ?? 2) - (RANK[b.role] ?? 2) || a.number - b.number);
    return svg("g", { "clip-path": "url(#arrows)" }, order.map((packet) => this.arrow(packet)));
  }

  arrow(packet) {
    const { run, layout } = this;
    const [x1, y1] = layout.start(packet);
    const [x2, y2] = layout.landing(packet);
    const waits = packet.waitsAfter !== null;
    const hollow = isLeft(packet) || packet.role === "signal";
    const gap = waits || packet.message === null ? 4.5 : packet.received !== null || packet.lost !== null ? 7 : 1;
    const bend = layout.bend(packet);
    const [bx, by] = bend ? [(x1 + x2) / 2, (y1 + y2) / 2 + 2 * bend] : [x1, y1];
    const d = `M${x1.toFixed(1)} ${y1}${bend ? `Q${bx.toFixed(1)} ${by} ` : "L"}${x2.toFixed(1)} ${y2}`;
    const name = this.names && this.names.inTransit.get(packet.number);
    const label = aboutPacket(run, packet, packet.sent);
    const element = svg("g",
      {
        class: classes("packet", `role-${packet.role}`, isLeft(packet) && "left", packet.inferred && "inferred", run.focus?.packets.has(packet.number) === false && "aside"), role: "img", tabindex: "-1", "aria-label": label,
        onclick: () => this.on.select(`p${packet.number}`), onpointerenter: () => this.on.look(`p${packet.number}`), onpointerleave: () => this.on.look(null),
      },
      svg("title", {}, label), svg("path", { d, class: "hit" }), svg("path", { d, class: "halo" }), svg("path", { d, class: `shaft ink-${packet.ink}` }),
      head(bx, by, x2, y2, packet.ink, gap, hollow),
      name && svg("text", { x: name.x, y: name.y, class: `name ink-${packet.ink}` }, shortName(run, packet.message, packet.kind)),
      waits && svg("circle", { cx: x2, cy: y2, r: 3.4, class: `mark hollow ink-${packet.ink}` }),
      packet.lost !== null && !waits && (packet.inferred ? svg("text", { x: x2, y: y2 + 5, class: "name fault" }, "?") : cross(x2, y2, 4.5, "fault")),
    );
    this.packets.set(packet.number, element);
    if (!this.tight) this.tokens.set(packet, svg("g", { class: "token away", "aria-hidden": "true", onclick: () => this.on.select(`p${packet.number}`) }, envelope(0, 0, packet.ink),
      run.packets.length <= MOST_ADDRESSED && svg("text", { x: 10, y: -3, class: `name small ink-${packet.ink}` }, `${packet.message || !packet.kind ? "" : `${shortName(run, null, packet.kind)} `}to ${run.names.processes[packet.to - 1] ?? packet.to}${this.carried(packet)}`)));
    return this.from(packet.sent, element);
  }

  marks() {
    const { run, layout } = this;
    return svg("g", {}, run.happenings.map((happening, i) => {
      if (!this.shown(happening.process) || run.foldAt(happening.step)) return null;
      const [x, y] = [layout.x(happening.step) + (happening.shift ?? 0), layout.y(happening.process)];
      const event = eventOf(happening.step, happening.process);
      const isDelivery = happening.shape === "delivery";
      const squares = happening.delivered.slice(0, MOST_SQUARES).map((message, k) => square(x + SQUARES * (k + (isDelivery ? 0 : 1)), y, run.ink(message)));
      const name = this.names && this.names.marks[i];
      const stamp = this.names && this.names.stamps[i];
      const caption = this.names && this.names.captions[i];
      const step = run.steps[happening.step - 1];
      const label = `step ${happening.step}: ${plain(aboutStep(run, step))}`;
      const element = svg("g",
        {
          class: classes("event", run.focus?.steps.has(happening.step) === false && "aside"), role: "img", tabindex: "-1", "aria-label": label, onclick: () => this.on.select(`e${happening.step}.${happening.process}`),
          onpointerenter: () => this.on.look(`e${happening.step}.${happening.process}`), onpointerleave: () => this.on.look(null),
        },
        svg("title", {}, label), svg("circle", { cx: x, cy: y, r: 13, class: "hit" }), shape(happening.shape, x, y, happening.ink), squares,
        name && svg("text", { x: name.x, y: name.y, class: `name ink-${happening.ink}` }, happening.text),
        stamp && svg("text", { x: stamp.x, y: stamp.y, class: "name stamp" }, stamp.text),
        caption && svg("text", { x: caption.x, y: caption.y, "text-anchor": "middle", class: "caption" }, caption.text),
        step.kind === "duplicate" && this.twice(step),
      );
      if (!this.events.has(event)) this.events.set(event, []);
      this.events.get(event).push(element);
      return this.from(happening.step, element);
    }));
  }

  // Where a packet on its way is duplicated.
  twice(step) {
    const [x, y] = this.layout.onWay(this.run.packets[step.taken - 1], this.run.steps.indexOf(step) + 1);
    return [svg("circle", { cx: x, cy: y, r: 8, class: "mark hollow fault" }), svg("text", { x, y: y + 4, "text-anchor": "middle", class: "digit fault" }, "2")];
  }

  ring() {
    const ring = this.run.violation && this.run.violation.ring;
    if (!ring || !this.shown(ring[1])) return null;
    return svg("g", { class: "violated-here", "aria-hidden": "true" }, rings(this.layout.x(ring[0]) + shiftOfRing(this.run), this.layout.y(ring[1])));
  }

  // The step after the last one, in which the model fails: its column, and its process if that is known.
  failure() {
    const { run, layout } = this;
    if (!run.violation?.failure?.isNext) return null;
    const [{ process }, x] = [run.violation.failure, this.failureColumn()];
    return svg("g", { class: "violated-here", "aria-hidden": "true" }, svg("line", { x1: x, y1: TOP, x2: x, y2: layout.below - 14, class: "failure" }),
      svg("text", { x, y: TOP - 9, "text-anchor": "middle", class: "fails" }, `${run.steps.length + 1} fails`), process && rings(x, layout.y(process)));
  }

  failureColumn() {
    return this.layout.end + 0.6 * this.layout.slotWidth;
  }

  // Show the state after `step` steps: what comes later is hidden. `hasFailed`: the failing step after them is current.
  showStep(step, hasFailed = false) {
    const { run, layout } = this;
    const middle = hasFailed ? this.failureColumn() : layout.x(step || 0.5);
    this.now.setAttribute("x", (middle - Math.max(6, layout.column * 0.94) / 2).toFixed(1));
    this.now.classList.toggle("start", step === 0 && !hasFailed);
    const isOver = step === run.steps.length;
    this.element.classList.toggle("over", isOver);
    this.element.classList.toggle("violated", run.isViolated(step));
    [layout.x(step + 0.5) + 5, layout.x(step + 0.97)].forEach((x, i) => this.clips[i].firstChild.setAttribute("width", isOver ? layout.width : x));
    for (const [since, element] of this.timed) element.classList.toggle("later", since > step);
    this.ticks.forEach((tick, number) => tick.classList.toggle("current", number === step && !hasFailed));
    this.moveEnvelopes(step);
  }

  // An envelope waits unseen at either end of its arrow, so that it glides from and to there. Envelopes that would
  // cover each other are stacked.
  moveEnvelopes(step) {
    const { run, layout } = this;
    const put = (token, x, y) => token.style.setProperty("transform", `translate(${x}px, ${y}px)`);
    const flying = [];
    for (const [packet, token] of this.tokens) {
      const lands = packet.waitsAfter ?? packet.received ?? packet.lost ?? run.steps.length;
      if (!token.classList.toggle("away", step < packet.sent || step >= lands)) flying.push([token, ...layout.onWay(packet, step + 0.5), packet]);
      else if (step === packet.sent - 1) put(token, ...layout.start(packet));
      else if (step === lands) put(token, ...layout.landing(packet));
    }
    let free = 0;
    for (const [token, x, y, packet] of flying.sort((a, b) => a[2] - b[2])) {
      const stacked = Math.min(Math.max(y, free), y + 2 * ENVELOPE);
      const clear = layout.offLines(stacked, packet);
      put(token, x, clear);
      // The address gives way to the long names of a TLA+ run. The title of the arrow has it too.
      const address = run.tla && token.querySelector("text");
      if (address) address.style.setProperty("display", clear >= free && this.names.isFree(address.textContent, x + 10, clear - 3) ? "" : "none");
      free = Math.max(free, clear + ENVELOPE);
    }
  }

  // Light the causal past and future of what is looked at: null for nothing.
  light(seen) {
    const { run, causality } = this;
    if (seen === null && !this.element.classList.contains("lit")) return;
    this.element.classList.toggle("lit", seen !== null);
    for (const [number, element] of this.packets) {
      const packet = run.packets[number - 1];
      const send = causality.send(packet.message);
      const delivery = causality.delivery(packet.message, packet.to);
      mark(element, seen && {
        self: seen.packet === number || (seen.message !== null && seen.message === packet.message),
        past: seen.past.has(send) && (seen.past.has(delivery) || delivery === seen.at),
        open: seen.past.has(send) && !seen.past.has(delivery) && delivery !== seen.at,
        future: seen.future.has(send) || seen.at === send,
      });
    }
    for (const [event, elements] of this.events) {
      for (const element of elements) mark(element, seen && { self: event === seen.at, past: seen.past.has(event), open: false, future: seen.future.has(event) });
    }
    for (const one of this.bars) {
      const packet = one.packet && run.packets[one.packet - 1];
      one.element.classList.toggle("dim", Boolean(seen) && !(packet && packet.message === seen.message));
    }
  }
}

function mark(element, seen) {
  const list = element.classList;
  list.toggle("self", Boolean(seen && seen.self));
  list.toggle("in-past", Boolean(seen && !seen.self && seen.past));
  list.toggle("in-past-open", Boolean(seen && !seen.self && seen.open));
  list.toggle("in-future", Boolean(seen && !seen.self && seen.future));
  list.toggle("dim", Boolean(seen && !seen.self && !seen.past && !seen.open && !seen.future));
}
