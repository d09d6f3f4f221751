// Play, pause and speed.

import { html } from "./dom.js";

const SPEEDS = [0.5, 1, 2, 4, 16];
const MILLISECONDS = 1800;

export class Player {
  // `advance()` shows the next step and says whether another can follow; `rewind()` is called when playing starts.
  constructor(advance, rewind) {
    Object.assign(this, { advance, rewind, timer: null });
    this.button = html("button", { class: "primary play", title: "Space", onclick: () => this.toggle() }, "Play");
    this.speed = html("select", { "aria-label": "speed", title: "speed", onchange: () => this.speedBy(0) }, SPEEDS.map((speed) => html("option", { selected: speed === 1 }, `${speed}×`)));
  }

  toggle() {
    if (this.timer !== null) return this.pause();
    this.rewind();
    this.button.textContent = "Pause";
    return this.tick();
  }

  pause() {
    clearTimeout(this.timer);
    this.timer = null;
    this.button.textContent = "Play";
  }

  speedBy(by) {
    this.speed.selectedIndex = Math.max(0, Math.min(SPEEDS.length - 1, this.speed.selectedIndex + by));
    document.documentElement.style.setProperty("--glide", `${Math.min(600, this.interval / 4)}ms`);
    if (this.timer !== null) this.schedule();
  }

  get interval() {
    return MILLISECONDS / SPEEDS[this.speed.selectedIndex];
  }

  tick() {
    if (this.advance()) this.schedule();
    else this.pause();
  }

  schedule() {
    clearTimeout(this.timer);
    this.timer = setTimeout(() => this.tick(), this.interval);
  }
}
