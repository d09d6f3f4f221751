// Starts the control (see ../control.py) if this process talks to precede, and is not a tool that only starts the program.
"use strict";
const fs = require("fs");

const LAUNCHER = /(^|[\\/])((npm|npx|pnpm|pnpx|yarn|corepack|tsx|cross-env)(-cli)?(\.[cm]?js)?|tsx[\\/]dist[\\/]cli\.[cm]?js)$/;
const setting = process.env.PRECEDE_CONTROL;

function isProgram() {
  if (parseInt(process.versions.node) < 18 || !require("worker_threads").isMainThread || LAUNCHER.test(process.argv[1] || "")) return false;
  try {
    return ["on", "maelstrom", [0, 1].map((file) => fs.fstatSync(file, { bigint: true }).ino).join(" ")].includes(setting);
  } catch {
    return false;
  }
}

if (isProgram()) require(setting === "maelstrom" ? "./host.cjs" : "./streams.cjs");
