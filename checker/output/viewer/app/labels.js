// Where the names of messages stand: beside their mark, where they cross the fewest arrows and bars.

import { LABEL, NARROWEST, isLeft, shiftOfRing } from "./layout.js";
import { shortName } from "./parts.js";

const SMALL = 10.5; // the font size of a caption, and of the address on an envelope
export const FOLD_TEXT = 12; // that of the text on a fold
const CAPTION_GAP = 4;
let ruler = null;

// Names are placed one after another, each avoiding those before it. A spot is a possible place: { x, y, width }.
export function placeNames(run, layout) {
  const shown = (process) => !layout.hidden.has(process);
  const fits = (spot) => spot.x >= 0 && spot.x + spot.width <= layout.width;
  // A name that fits on neither side of its mark moves along the line until it is inside the picture.
  const inside = (spots) => (spots.some(fits) || layout.column < NARROWEST ? spots.filter(fits)
    : spots.map((spot) => ({ ...spot, x: Math.max(0, Math.min(spot.x, layout.width - spot.width)) })));
  const near = new Near(Math.max(120, 2 * layout.column));
  for (const packet of run.packets) {
    if (shown(packet.to) && shown(packet.sender) && !packet.isFolded) near.add("arrows", [...layout.start(packet), ...layout.landing(packet)]);
  }
  for (const bar of run.bars) {
    const { x1, x2, y } = layout.edges(bar);
    if (shown(bar.process)) near.add("bars", [x1, y, x2, y + layout.lane]);
  }
  for (const fold of run.closedFolds) near.add("bars", [layout.x(fold[0] - 0.5), 0, layout.x(fold[1] + 0.5), layout.height]);
  const { ring } = run.violation ?? {};
  if (ring) near.add("bars", [layout.x(ring[0]) - 14, layout.y(ring[1]) - 14, layout.x(ring[0]) + shiftOfRing(run) + 14, layout.y(ring[1]) + 14]);
  // Captions, and the question marks of messages that are gone, have fixed places, which the names avoid.
  const gone = run.packets.filter(({ lost, inferred }) => lost && inferred).map((packet) => layout.landing(packet));
  const captions = run.happenings.map(({ caption, text, step, process }) => {
    if (!caption || !shown(process) || run.foldAt(step) || layout.column < NARROWEST) return null;
    const [short, x, above] = [shorten(caption, layout.column - CAPTION_GAP), layout.x(step), layout.y(process) - (text ? 32 : 17)];
    const half = widthOf(short, SMALL, 400) / 2;
    const isCovered = !text && gone.some(([gx, gy]) => Math.abs(gx + 4 - x) < half + 4 && Math.abs(gy + 4 - above) < 16);
    const y = isCovered ? layout.y(process) + 25 : above;
    if (!text) near.add("names", [x - half, y - SMALL, x + half, y + 3]);
    return { text: short, x, y };
  });
  for (const [x, y] of gone) near.add("names", [x, y - 7, x + 8, y + 7]);
  const place = (happening) => {
    if (!happening.text || !shown(happening.process) || run.foldAt(happening.step) || run.focus?.steps.has(happening.step) === false) return null;
    const away = ring && ring[0] === happening.step && ring[1] === happening.process ? 15 : 7;
    const spots = around(happening.text, layout.x(happening.step) + (happening.shift ?? 0), layout.y(happening.process), away, happening.isNamedLeft ?? happening.shape === "send");
    // Of two marks in one step, each keeps its name on its own side.
    const allowed = happening.isNamedLeft === undefined ? spots : spots.slice(0, 2);
    return best(happening.caption ? spots.slice(0, 1) : inside(allowed), near);
  };
  // Sends are named first: where there is no room for all names, an arrow still has one at its start.
  const sends = run.happenings.map((happening) => happening.shape === "send" && place(happening));
  const marks = run.happenings.map((happening, i) => (happening.shape === "send" ? sends[i] : place(happening)));
  const inTransit = new Map();
  for (const packet of run.packets) {
    if ((packet.message || packet.kind) && shown(packet.to) && isLeft(packet) && !packet.isFolded && run.focus?.packets.has(packet.number) !== false) {
      const { failure } = run.violation ?? {};
      const away = failure?.message === packet.message && failure?.process === packet.to ? 15 : 6;
      inTransit.set(packet.number, best(inside(around(shortName(run, packet.message, packet.kind), ...layout.landing(packet), away, false)), near));
    }
  }
  const stamps = run.happenings.map(({ step, process }) => {
    const state = run.stamp && shown(process) && run.at(step).states.find(([at]) => at === process);
    const text = state && run.stamp.ofState(run.values[state[1]]);
    const spot = text && best(inside(around(text, layout.x(step), layout.y(process), 7, false)), near, true);
    return spot && { text, ...spot };
  });
  // Whether a small text at this place is inside the picture, and covers no name.
  const isFree = (text, x, y) => {
    const width = widthOf(text, SMALL, 650);
    return fits({ x, width }) && !near.count("names", [x, y - SMALL, x + width, y + 3], overlap);
  };
  return { marks, inTransit, stamps, captions, isFree };
}

function widthOf(text, size, weight) {
  ruler ??= { context: document.createElement("canvas").getContext("2d"), family: getComputedStyle(document.body).fontFamily };
  ruler.context.font = `${weight} ${size}px ${ruler.family}`;
  return ruler.context.measureText(text).width;
}

// The lines of a small text within a width. If they are too many, the last one ends in "…".
export function wrap(text, room, maxLines) {
  const lines = [];
  for (const word of text.split(" ")) {
    if (lines.length && widthOf(`${lines.at(-1)} ${word}`, FOLD_TEXT, 400) <= room) lines.push(`${lines.pop()} ${word}`);
    else lines.push(shorten(word, room * SMALL / FOLD_TEXT));
  }
  return lines.length > maxLines ? [...lines.slice(0, maxLines - 1), "…"] : lines;
}

// A caption without as much of its middle as it takes to fit. The title of its mark has the whole text.
function shorten(text, room) {
  let short = text;
  for (let kept = Math.min(text.length - 1, Math.floor(room / 4)); kept > 1 && widthOf(short, SMALL, 400) > room; kept -= 1) {
    short = `${text.slice(0, (kept + 1) >> 1)}…${text.slice(-(kept >> 1))}`;
  }
  return short;
}

// Arrows and bars, [x1, y1, x2, y2], found by the part of the picture, from left to right, that they cross.
class Near {
  constructor(width) {
    this.width = width;
    this.parts = { arrows: new Map(), bars: new Map(), names: new Map() };
  }

  add(kind, segment) {
    const [first, last] = [segment[0], segment[2]].map((x) => Math.floor(x / this.width)).sort((a, b) => a - b);
    for (let place = first; place <= last; place += 1) {
      if (!this.parts[kind].has(place)) this.parts[kind].set(place, []);
      this.parts[kind].get(place).push(segment);
    }
  }

  // How many cross a box; one that lies in two parts may count twice, in the same way for every box there.
  count(kind, box, meets) {
    let found = 0;
    for (let place = Math.floor(box[0] / this.width); place <= Math.floor(box[2] / this.width); place += 1) {
      for (const segment of this.parts[kind].get(place) || []) if (meets(segment, box)) found += 1;
    }
    return found;
  }
}

function around(text, x, y, away, toTheLeft) {
  const width = widthOf(text, LABEL, 700) + 2;
  const sides = toTheLeft ? [x - away - width, x + away] : [x + away, x - away - width];
  return sides.flatMap((side) => [y - away - 2, y + away + LABEL - 3].map((height) => ({ x: side, y: height, width })));
}

// The least disturbing spot. A name that would cover another is left out (null), unless it is needed.
function best(spots, near, isNeeded = false) {
  let found = null;
  let least = Infinity;
  for (const spot of spots) {
    const box = [spot.x, spot.y - LABEL + 2, spot.x + spot.width, spot.y + 2];
    const covered = near.count("names", box, overlap);
    if (covered && !isNeeded) continue;
    const disturbs = 5 * covered + 5 * near.count("bars", box, overlap) + near.count("arrows", box, crosses);
    if (disturbs < least) [found, least] = [spot, disturbs];
  }
  if (found) near.add("names", [found.x, found.y - LABEL + 2, found.x + found.width, found.y + 2]);
  return found;
}

function overlap(a, b) {
  return a[0] < b[2] && b[0] < a[2] && a[1] < b[3] && b[1] < a[3];
}

function crosses(segment, box) {
  const x1 = segment[0], y1 = segment[1], x2 = segment[2], y2 = segment[3];
  if (Math.max(y1, y2) < box[1] || Math.min(y1, y2) > box[3]) return false;
  const left = Math.max(Math.min(x1, x2), box[0]);
  const right = Math.min(Math.max(x1, x2), box[2]);
  if (left > right) return false;
  if (x1 === x2) return Math.min(y1, y2) <= box[3] && Math.max(y1, y2) >= box[1];
  const slope = (y2 - y1) / (x2 - x1);
  const heights = [y1 + (left - x1) * slope, y1 + (right - x1) * slope];
  return Math.min(...heights) <= box[3] && Math.max(...heights) >= box[1];
}
