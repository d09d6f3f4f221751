const require = (await import("module")).createRequire((await import("path")).resolve(process.argv[1]));
let elapsed = 0; // milliseconds on the pinned clock
Date.now = () => 1800000000000 + elapsed;
performance.now = () => 1000000 + elapsed;
globalThis.Date = new Proxy(Date, { construct: (Real, values) => new Real(...(values.length ? values : [Date.now()])) });
let seed = 1; // of the pinned random numbers
const nextRandom = () => (seed = (Math.imul(seed, 1664525) + 1013904223) >>> 0) / 2 ** 32;
const fillRandom = (array) => Object.assign(array, array.map(() => nextRandom() * 256 ** array.BYTES_PER_ELEMENT));
Math.random = () => nextRandom();
require("crypto").randomFillSync = require("crypto").webcrypto.getRandomValues = (array) => fillRandom(array);
require("crypto").randomBytes = (size) => fillRandom(Buffer.alloc(size));
require("crypto").randomUUID = require("crypto").webcrypto.randomUUID = () => `${fillRandom(Buffer.alloc(4)).toString("hex")}-0000-4000-8000-000000000000`;
require("module").syncBuiltinESMExports();
CLASS

function pickUsual(among, usual = 0) { return Array.isArray(among) ? among[usual] : usual; }
function picks(...choices) { // Selects among alternatives; the choice 0 selects the usual one.
  return (among, usual = 0) => {
    const choice = choices.shift(), index = choice ? (choice - 1) % (among.length ?? among) : usual;
    return Array.isArray(among) ? among[index] : index;
  };
}
function isSent(update) { return update != null && update !== false; }
function toData(view) { // as JSON data, without any order that has no meaning
  return JSON.parse(JSON.stringify(view ?? null, (_, value) => {
    if (value instanceof Set) return [...value].map((item) => JSON.stringify(toData(item))).sort().map((item) => JSON.parse(item));
    return value instanceof Map ? Object.fromEntries(value) : typeof value === "bigint" ? String(value) : value;
  }));
}
STEPS
