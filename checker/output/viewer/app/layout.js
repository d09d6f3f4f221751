// Where everything of the diagram goes: columns for steps, rows for processes, lanes for waits.
// A wait is drawn as a bar below the line of its process; a lane is a height for such bars.
// A slot is a place after the last step, for a packet that is still in transit. Lengths are in pixels.

const LEFT = 16;
const FIRST_ROW = 62;
const ROW = 76;
const LOW_ROW = 54; // without captions, rows can be closer, and leave more of the screen to the data
const HIDDEN_ROW = 30;
const COMPACT_HEIGHT = 170; // from the first to the last process, where all must be in view with the states below them
const FIRST_LANE = 10;
const LOST_AFTER = 0.6; // the share of its way at which the arrow of a lost packet ends
const ROOM_FOR_LOOP = 34;
const MARGIN = 8;

const FOLD = 116; // the width of a fold

export const LANE = 17;
const NARROW_LANE = 6;
export const TOP = 30; // the height of the row of step numbers
const CURVE = 30; // the height of the arc of a message to oneself
export const LABEL = 13; // the font size of a name
export const SQUARES = 13; // the distance between the squares of deliveries in one step
export const MOST_SQUARES = 4;

// How far the square of the wrong delivery lies to the right of its step. The last square stands for all further ones.
export function shiftOfRing({ violation, happenings }) {
  const [step, process] = violation.ring;
  const { shape, delivered = [] } = happenings.find((one) => one.step === step && one.process === process) ?? {};
  if (!Number.isInteger(violation.ringed) || !delivered.length) return 0;
  return SQUARES * (Math.min(violation.ringed, MOST_SQUARES - 1) + (shape === "delivery" ? 0 : 1));
}
const LONG_NAMES = 100, LEGIBLE = 120; // the usual column of a run with long names, and one with room for twenty letters
export const NARROWEST = 28; // with narrower columns, lanes are narrow and arrows between processes are straight
const MOST_WIDE_LANES = 4;
const BENDS = [0, -15, 15, -22, 22, 30];
const LONGEST_BENT = 60; // in steps: how much of an arrow is tested for clashes
const CLEAR = 13; // the distance that an envelope keeps from the line of a third process
const NEAR = 9; // the distance that an arrow keeps from an event of a third process
const WIDEST = 150; // the widest column at zoom 1

export class Layout {
  // `column` is the width of a step in pixels; `hidden` holds the processes that are collapsed.
  constructor(run, column, hidden) {
    this.run = run;
    this.column = column;
    this.hidden = hidden;
    this.lane = column < NARROWEST || run.bars.some((bar) => bar.lane >= MOST_WIDE_LANES) ? NARROW_LANE : LANE;
    this.slots = slotsOf(run);
    this.bars = new Map(run.bars.filter((bar) => bar.packet).map((bar) => [bar.packet, bar]));
    this.rows = [];
    this.below = FIRST_ROW;
    const usual = run.tla || run.stamp || run.happenings.some(({ caption }) => caption) ? ROW : LOW_ROW + (run.processes > 3 ? 0 : 10);
    const row = run.isCompact ? Math.max(HIDDEN_ROW, Math.min(usual, Math.floor(COMPACT_HEIGHT / (run.processes - 1)))) : usual;
    let y = FIRST_ROW;
    for (let process = 1; process <= run.processes; process += 1) {
      const lanes = Math.max(0, ...run.bars.filter((bar) => bar.process === process).map((bar) => bar.lane + 1));
      this.rows.push(y);
      y += hidden.has(process) ? HIDDEN_ROW : row + Math.max(0, lanes - 1) * this.lane;
      this.below = hidden.has(process) ? this.rows[this.rows.length - 1] + 16 : this.rows[this.rows.length - 1] + FIRST_LANE + Math.max(1, lanes) * this.lane + 16;
    }
    this.end = this.x(run.steps.length + 1);
    this.right = this.end + (this.slots ? (this.slots + 0.4) * this.slotWidth : 0) + 22;
    this.width = this.right + MARGIN;
    this.height = this.below + (run.loop === null ? 0 : ROOM_FOR_LOOP) + 6;
  }

  get slotWidth() {
    return this.column * 0.75;
  }

  x(step) {
    let x = LEFT + (step - 0.4) * this.column;
    for (const [first, last] of this.run.closedFolds) {
      const count = last - first + 1;
      x += Math.max(0, Math.min(count, step - first + 0.5)) * (FOLD / count - this.column);
    }
    return x;
  }

  y(process) {
    return this.rows[process - 1];
  }

  start(packet) {
    if (packet.copiedFrom === null) return [this.x(packet.sent || 0.4) + (packet.startShift ?? 0), this.y(packet.sender)];
    return this.onWay(this.run.packets[packet.copiedFrom - 1], packet.sent);
  }

  // Where a packet reaches its process's line, or is lost, or, beyond the end, is still in transit.
  landing(packet) {
    const y = this.y(packet.to);
    if (packet.waitsAfter !== null) return [this.x(packet.waitsAfter + 0.5), y];
    if (packet.received !== null) return [this.x(packet.received), y];
    if (packet.lost !== null) {
      const from = this.start(packet)[1];
      return [this.x(packet.lost), from === y ? from - CURVE : from + LOST_AFTER * (y - from)];
    }
    return [this.end + (packet.slot + 0.6) * this.slotWidth, y];
  }

  // Where a packet is at a step: on its arrow, or on its bar if it waits by then.
  onWay(packet, step) {
    const [x1, y1] = this.start(packet);
    const [x2, y2] = this.landing(packet);
    const x = this.x(step);
    if (x > x2 && this.bars.has(packet.number)) return [x, this.edges(this.bars.get(packet.number)).y + this.lane / 2 - 1.5];
    const t = x2 > x1 ? (x - x1) / (x2 - x1) : 1;
    return [x, y1 + t * (y2 - y1) + 4 * t * (1 - t) * this.bend(packet)];
  }

  // How far the middle of an arrow lies below the straight line; a message to oneself is an arc. An arrow bends so that
  // neither its envelope nor an event lies where it crosses the line of a third process, which would seem to receive it.
  bend(packet) {
    const [[x1, y1], [x2, y2]] = [this.start(packet), this.landing(packet)];
    if (y1 === y2) return -CURVE;
    if (this.column < NARROWEST || x1 === x2) return 0;
    const crossed = this.rows.flatMap((y, i) => ((y - y1) * (y - y2) < 0 ? [[y, i + 1]] : []));
    const steps = Array.from({ length: Math.min(Math.ceil((x2 - x1) / this.column), LONGEST_BENT) }, (_, i) => packet.sent + i);
    const meets = (bend, step, row, near) => {
      const t = (this.x(step) - x1) / (x2 - x1);
      return t < 1 && Math.abs(y1 + t * (y2 - y1) + 4 * t * (1 - t) * bend - row) < near;
    };
    const clashes = (bend) => crossed.reduce((sum, [row, process]) => sum
      + 3 * steps.filter((step) => this.run.at(step)?.process === process && meets(bend, step, row, NEAR)).length
      + steps.filter((step) => meets(bend, step + 0.5, row, CLEAR)).length, 0);
    const bends = BENDS.map((bend) => Math.sign(y2 - y1) * bend);
    const counts = bends.map(clashes);
    return bends[counts.indexOf(Math.min(...counts))] || 0;
  }

  // The height for an envelope near `y` that is clear of the lines of processes that have nothing to do with it.
  offLines(y, { sender, to }) {
    const row = this.rows.find((one, i) => i + 1 !== sender && i + 1 !== to && Math.abs(one - y) < CLEAR);
    return row === undefined ? y : row + (Math.sign(y - row) || Math.sign(to - sender)) * CLEAR;
  }

  edges(bar) {
    return {
      x1: this.x(bar.since),
      x2: bar.until === null ? this.end : this.x(bar.until),
      y: this.y(bar.process) + FIRST_LANE + (this.hidden.has(bar.process) ? 0 : bar.lane * this.lane),
    };
  }
}

// Whether a packet is still in transit when the run ends.
export function isLeft(packet) {
  return packet.waitsAfter === null && packet.received === null && packet.lost === null;
}

// The columns after the end: for the packets in transit, and for a step in which the model fails.
function slotsOf(run) {
  return Math.max(run.violation?.failure?.isNext ? 1 : 0, ...run.packets.filter((packet) => isLeft(packet) && !packet.isFolded).map((packet) => packet.slot + 1));
}

// The width of a step at zoom 1: as wide as the page allows, within what is readable.
export function usualColumn(run, room) {
  const longest = Math.max(3, ...run.happenings.map((happening) => happening.text.length));
  const captions = run.happenings.some((happening) => happening.caption) ? 70 : 0;
  const narrowest = Math.max(0.62 * LABEL * longest + 6, captions);
  const fitting = fittingColumn(run, room);
  return fitting >= narrowest ? Math.min(fitting, WIDEST) : narrowest + 32;
}

// A page opens with the whole run in sight, unless that would cut the names of TLA+ actions to a few letters.
export function openingColumn(run, room) {
  return Math.max(fittingColumn(run, room), run.closedFolds.length ? NARROWEST : 0, run.tla && usualColumn(run, room) >= LONG_NAMES ? LEGIBLE : 0);
}

export function fittingColumn(run, room) {
  const slots = slotsOf(run);
  const columns = run.closedFolds.reduce((count, [first, last]) => count - (last - first + 1), run.steps.length);
  const left = Math.max(room / 4, room - FOLD * run.closedFolds.length);
  return (left - LEFT - MARGIN - 22) / (columns + 0.6 + (slots ? 0.75 * (slots + 0.4) : 0));
}
