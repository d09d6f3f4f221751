// Replaces the clocks, the timers and the sources of random numbers of the Node program that precede checks.
// precede runs a program many times on the same inputs, and needs the same answers. So all clocks read `virtual.now`,
// all random numbers come from one seed, and a timer is only an entry in `virtual.timers`. The users of this module
// (streams.cjs, host.cjs) set the time and the seed, and fire the timers. Each use of the clock or of random numbers
// adds a remark, a short text that they pass on to precede (../control.py).
"use strict";
const crypto = require("crypto");
const timersModule = require("timers");
const timerPromises = require("timers/promises");
const { performance } = require("perf_hooks");
const { promisify } = require("util");

const EPOCH = 1_800_000_000_000;
const UPTIME = 1_000_000; // the value of the monotonic clocks at EPOCH
const BUSY_READS = 1000; // a program that reads the clock this often in one step is waiting for it

const virtual = {
  EPOCH,
  now: EPOCH, // in milliseconds
  reads: 0,
  remarks: new Set(), // what precede is told with the next answer
  hasSeed: false, // whether the first run has begun
  timers: new Map(),
  onTimerSet() {},
  real: { setTimeout, clearTimeout, setImmediate },
};

// Each read moves the clock a little, so that a loop which waits for it ends.
function readClock() {
  virtual.remarks.add("clock");
  return (virtual.now += ++virtual.reads < BUSY_READS ? 0.001 : 1);
}

// Makes `owner[name]` call `before` with its `this` and its arguments first. `before` may return other arguments.
function intercept(owner, name, before) {
  if (typeof owner?.[name] !== "function") return; // an older Node lacks it
  owner[name] = new Proxy(owner[name], { apply: (real, self, values) => Reflect.apply(real, self, before(self, ...values) ?? values) });
}

// Replaces the getter of `owner[name]` by one that passes the value through `change`.
function interceptGetter(owner, name, change) {
  const { get } = Object.getOwnPropertyDescriptor(owner ?? {}, name) ?? {};
  if (get) Object.defineProperty(owner, name, { get() { return change(get.call(this)); } });
}

// Returns the function that adds this remark.
const remarkOn = (remark) => () => void virtual.remarks.add(remark);
const remarkOnClock = (what) => remarkOn(`incomplete the program reads ${what}, which was not controlled`);

// Returns the places of the running calls, such as "/a/b.js:3:14", the innermost first, without ours and Node's.
const listCallers = () => (String(new Error().stack).match(/[^\s(]+:\d+:\d+/g) ?? []).filter((place) => !/^node:|[\\/]injected[\\/]\w+\.cjs:/.test(place));

// Patches what the language itself offers. Each context of `vm` has a `global` of its own.
function patchLanguage(global) {
  const { Date: RealDate, Temporal, Intl } = global;
  RealDate.now = () => Math.floor(readClock());
  global.Date = RealDate.prototype.constructor = new Proxy(RealDate, {
    construct: (target, values, subclass) => Reflect.construct(target, values.length ? values : [RealDate.now()], subclass),
    apply: () => new RealDate(RealDate.now()).toString(),
  });
  global.Math.random = random;
  if (Temporal) {
    const instant = () => Temporal.Instant.fromEpochMilliseconds(RealDate.now());
    const zoned = (zone = Temporal.Now.timeZoneId()) => instant().toZonedDateTimeISO(zone);
    Object.assign(Temporal.Now, { instant, zonedDateTimeISO: zoned });
    for (const kind of ["DateTime", "Date", "Time"]) Temporal.Now[`plain${kind}ISO`] = (zone) => zoned(zone)[`toPlain${kind}`]();
  }
  const formats = Intl?.DateTimeFormat.prototype;
  interceptGetter(formats, "format", (format) => (date = RealDate.now()) => format(date));
  intercept(formats, "formatToParts", (_, date = RealDate.now()) => [date]);
}

function patchContexts() {
  const { Script } = require("vm"), { runInContext } = Script.prototype, patched = new WeakSet();
  intercept(Script.prototype, "runInContext", (_, context) => {
    if (patched.has(context)) return;
    const global = runInContext.call(new Script("globalThis"), context);
    if (global.Date !== Date) patchLanguage(global); // else the program has passed in its own
    patched.add(context);
  });
}

// Remarks on the time stamps that Node takes from the real clock. Libraries read those of files for their caches.
function watchStamps() {
  for (const [owner, name] of [[Event, "timeStamp"], [require("buffer").File, "lastModified"]]) {
    const remark = remarkOnClock(`${owner?.name}.${name}`);
    interceptGetter(owner?.prototype, name, (value) => (remark(), value));
  }
  const remark = remarkOnClock("the time of a file");
  const isUsers = (place) => place && !place.includes("node_modules");
  for (const name of ["atimeMs", "mtimeMs", "ctimeMs", "birthtimeMs"]) {
    // The constructor assigns the field, which then becomes a getter of the object.
    Object.defineProperty(Object.getPrototypeOf(require("fs").Stats.prototype), name, {
      set(value) {
        const get = () => (virtual.hasSeed && isUsers(listCallers()[0]) && remark(), value);
        Object.defineProperty(this, name, { get, set: (other) => (value = other), enumerable: true, configurable: true });
      },
    });
  }
}

function patchClocks() {
  const uptime = () => readClock() - EPOCH + UPTIME;
  performance.now = Object.getPrototypeOf(performance).now = uptime;
  intercept(performance, "mark", (_, name, options) => [name, { ...options, startTime: options?.startTime ?? uptime() }]);
  intercept(performance, "measure", (_, name, start, end) => {
    const options = typeof start === "object" && start ? start : { start };
    const hasEnd = (end ?? options.end) !== undefined || (options.start !== undefined && options.duration !== undefined);
    if (!hasEnd) return [name, { ...options, end: uptime() }];
  });
  intercept(performance, "eventLoopUtilization", remarkOnClock("the utilization of its event loop"));
  Object.defineProperty(performance, "timeOrigin", { value: EPOCH - UPTIME, configurable: true });
  process.uptime = require("os").uptime = () => uptime() / 1000;
  // The program has used the processor all the time since it started.
  const { resourceUsage } = process, microseconds = () => Math.round(uptime() * 1000);
  process.cpuUsage = process.threadCpuUsage = ({ user } = { user: 0 }) => ({ user: microseconds() - user, system: 0 });
  process.resourceUsage = () => ({ ...resourceUsage(), userCPUTime: microseconds(), systemCPUTime: 0 });
  process.hrtime = ([seconds, nanoseconds] = [0, 0]) => {
    const elapsed = Math.round(uptime() * 1e6) - seconds * 1e9 - nanoseconds;
    return [Math.floor(elapsed / 1e9), elapsed % 1e9];
  };
  process.hrtime.bigint = () => BigInt(Math.round(uptime() * 1e6));
}

let a, b, c, counter; // the state of the generator, which is sfc32

function next32() {
  const result = (a + b + counter++) | 0;
  a = b ^ (b >>> 9);
  b = (c + (c << 3)) | 0;
  c = (((c << 21) | (c >>> 11)) + result) | 0;
  return result >>> 0;
}

virtual.reseed = (seed, isOfRun = true) => {
  virtual.hasSeed = isOfRun;
  [a, b, c, counter] = [0, seed | 0, 0x9e3779b9 | 0, 1];
  for (let i = 0; i < 15; i++) next32();
};

virtual.saveRandom = () => [a, b, c, counter];
virtual.restoreRandom = (state) => ([a, b, c, counter] = state);

// One process plays all, so they share a value that the user's code draws before the first `init`.
function noteDraw() {
  virtual.remarks.add("random");
  if (virtual.hasSeed) return;
  const place = listCallers().find((one) => !/node_modules.(uuid|nanoid|ulid)\b/.test(one));
  if (place && !place.includes("node_modules")) virtual.remarks.add(`shared ${place.replace(/^.*[\\/]|:\d+$/g, "").replace(/:(?=\d+$)/, ", line ")}`);
}

// Returns a number in [0, 1) with 53 random bits.
function random() {
  noteDraw();
  return ((next32() >>> 5) * 2 ** 26 + (next32() >>> 6)) / 2 ** 53;
}

function fill(target, offset = 0, size = undefined) {
  noteDraw();
  const unit = target.BYTES_PER_ELEMENT ?? 1;
  const all = ArrayBuffer.isView(target) ? new Uint8Array(target.buffer, target.byteOffset, target.byteLength) : new Uint8Array(target);
  const bytes = all.subarray(offset * unit, size === undefined ? undefined : (offset + size) * unit);
  for (let i = 0; i < bytes.length; i++) bytes[i] = next32();
  return target;
}

function makeUUID(version) {
  const bytes = fill(Buffer.alloc(16));
  if (version === 7) bytes.writeUIntBE(Math.floor(readClock()), 0, 6);
  bytes[6] = (bytes[6] & 15) | (version << 4);
  bytes[8] = (bytes[8] & 63) | 128; // the variant
  return bytes.toString("hex").replace(/(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
}

// Lets a function take a callback as its last argument, in place of returning its result.
const withCallback = (compute) => (...values) => {
  const callback = typeof values.at(-1) === "function" && values.pop();
  return callback ? process.nextTick(callback, null, compute(...values)) : compute(...values);
};

function patchRandom() {
  virtual.reseed(0, false);
  const randomUUID = () => makeUUID(4);
  Object.assign(crypto, {
    randomUUID,
    randomFillSync: fill,
    randomFill: withCallback(fill),
    randomBytes: withCallback((size) => fill(Buffer.alloc(size))),
    randomInt: withCallback((low, high) => (high === undefined ? Math.floor(random() * low) : low + Math.floor(random() * (high - low)))),
  });
  for (const name of ["pseudoRandomBytes", "prng", "rng"]) Object.defineProperty(crypto, name, { value: crypto.randomBytes, configurable: true, writable: true });
  if (crypto.randomUUIDv7) crypto.randomUUIDv7 = () => makeUUID(7);
  if (crypto.webcrypto) Object.assign(crypto.webcrypto, { randomUUID, getRandomValues: (target) => fill(target) });
}

// Remarks on the random numbers that native code draws.
function watchRandom() {
  const remark = (what) => remarkOn(`warning the program calls ${what}, whose random numbers were not controlled`);
  const names = ["generateKey", "generateKeyPair", "generatePrime"].flatMap((name) => [name, `${name}Sync`]);
  for (const name of [...names, "createDiffieHellman", "createDiffieHellmanGroup", "getDiffieHellman", "createECDH"]) intercept(crypto, name, remark(name));
  intercept(crypto.webcrypto?.subtle, "generateKey", remark("generateKey"));
  intercept(URL, "createObjectURL", remark("createObjectURL"));
  const fs = require("fs"), remarkOnDevice = remarkOn("warning the program reads random numbers from a device, which were not controlled");
  for (const [owner, name] of [[fs, "open"], [fs, "openSync"], [fs.promises, "open"]]) {
    intercept(owner, name, (_, path) => void (/^\/dev\/u?random$/.test(path) && remarkOnDevice()));
  }
}

// Replaces SQLite's functions of the time and of chance in a database, before its first statement.
function patchSqlite() {
  const { emitWarning } = process;
  process.emitWarning = () => {}; // some versions call the module experimental
  const Database = process.getBuiltinModule?.("node:sqlite")?.DatabaseSync;
  process.emitWarning = emitWarning;
  if (!Database?.prototype.function) return;
  const { prepare } = Database.prototype, patched = new WeakSet();
  let helper;
  // Returns the function `name` with the virtual time for "now", at these positions of its arguments.
  const replace = (name, ...positions) => (...values) => {
    for (const position of positions) {
      const given = position < values.length ? String(values[position]).toLowerCase() : "now";
      // A modifier in this place follows an implied "now".
      if (["now", "subsec", "subsecond"].includes(given)) values.splice(position, +(given === "now"), new Date().toISOString());
    }
    const statement = prepare.call((helper ??= new Database(":memory:")), `SELECT ${name}(${values.map(() => "?")}) AS result`);
    statement.setReadBigInts(true); // a number would come back as a REAL
    return statement.get(...values).result;
  };
  const patch = (database) => {
    if (patched.has(database)) return;
    // An index may call these, which SQLite allows only for a deterministic function.
    const define = (name, deterministic, body) => database.function(name, { varargs: true, useBigIntArguments: true, deterministic }, body);
    for (const name of ["date", "time", "datetime", "julianday", "unixepoch"]) define(name, true, replace(name, 0));
    define("strftime", true, replace("strftime", 1));
    define("timediff", true, replace("timediff", 0, 1));
    for (const [suffix, name] of [["date", "date"], ["time", "time"], ["timestamp", "datetime"]]) define(`current_${suffix}`, false, replace(name, 0));
    define("random", false, () => fill(Buffer.alloc(8)).readBigInt64LE());
    define("randomblob", false, (size) => fill(Buffer.alloc(Math.max(1, Number(size)))));
    patched.add(database);
  };
  for (const name of ["prepare", "exec", "createTagStore"]) intercept(Database.prototype, name, patch);
  intercept(Database.prototype, "close", (database) => void patched.delete(database));
}

let lastTimerId = 0;

// Stands in for Node's Timeout object. As there, a delay that is out of range counts as 1 ms.
class Timer {
  constructor(repeats, callback, delay, values) {
    Object.assign(this, { id: ++lastTimerId, repeats, callback, values, delay: delay >= 1 && delay < 2 ** 31 ? +delay : 1, isRef: true });
    this.refresh();
  }
  refresh() {
    this.deadline = virtual.now + this.delay;
    virtual.timers.set(this.id, this);
    virtual.onTimerSet();
    return this;
  }
  fire() {
    virtual.now = Math.max(virtual.now, this.deadline);
    if (this.repeats) this.refresh();
    else this.close();
    this.callback(...this.values);
  }
  close() { virtual.timers.delete(this.id); return this; }
  ref() { this.isRef = true; return this; }
  unref() { this.isRef = false; return this; }
  hasRef() { return this.isRef; }
  [Symbol.toPrimitive]() { return this.id; }
  [Symbol.dispose]() { this.close(); }
}

// Returns the timer that is due first, if there is one.
virtual.nextTimer = () => {
  let first;
  for (const timer of virtual.timers.values()) if (!first || timer.deadline < first.deadline) first = timer;
  return first;
};

function patchTimers() {
  const clear = (timer) => void (virtual.timers.delete(+timer) || timer instanceof Timer || virtual.real.clearTimeout(timer));
  const sleep = (delay, value, { signal } = {}) =>
    new Promise((resolve, reject) => {
      const timer = new Timer(false, resolve, delay, [value]);
      const abort = () => (timer.close(), reject(Object.assign(new Error("The operation was aborted"), { name: "AbortError" })));
      if (signal?.aborted) abort();
      else signal?.addEventListener("abort", abort, { once: true });
    });
  const functions = {
    setTimeout: (callback, delay, ...values) => new Timer(false, callback, delay, values),
    setInterval: (callback, delay, ...values) => new Timer(true, callback, delay, values),
    clearTimeout: clear,
    clearInterval: clear,
  };
  functions.setTimeout[promisify.custom] = sleep;
  Object.assign(globalThis, functions);
  Object.assign(timersModule, functions);
  timerPromises.setTimeout = sleep;
  timerPromises.setInterval = async function* (delay, value, options) {
    for (;;) yield await sleep(delay, value, options);
  };
  if (timerPromises.scheduler) timerPromises.scheduler.wait = (delay, options) => sleep(delay, undefined, options);
  AbortSignal.timeout = (delay) => {
    const controller = new AbortController();
    new Timer(false, () => controller.abort(Object.assign(new Error("The operation timed out"), { name: "TimeoutError" })), delay, []).unref();
    return controller.signal;
  };
}

// Remarks on threads and processes, which have clocks of their own. `severity` is "warning" or "incomplete".
function watchOthers(severity) {
  const remark = remarkOn(`${severity} the program starts threads or processes, whose clocks and random numbers were not controlled`);
  const children = require("child_process");
  process.on("worker", remark);
  for (const [owner, name] of [[children.ChildProcess.prototype, "spawn"], [children, "spawnSync"], [children, "execSync"], [children, "execFileSync"]]) {
    intercept(owner, name, remark);
  }
}

// Routes all ways of writing to standard output through `write(buffer)`.
virtual.replaceOutput = (write) => {
  const fs = require("fs");
  const take = (data, offset, length) => {
    const isText = typeof data === "string";
    let bytes = isText ? Buffer.from(data) : Buffer.from(data.buffer, data.byteOffset, data.byteLength);
    if (!isText && typeof offset === "number") bytes = bytes.subarray(offset, typeof length === "number" ? offset + length : undefined);
    write(bytes);
    return bytes.length;
  };
  const takeAll = (parts) => take(Buffer.concat(parts));
  const ways = { writeSync: take, write: take, writev: takeAll, writevSync: takeAll, writeFileSync: take, appendFileSync: take };
  for (const [name, way] of Object.entries(ways)) {
    fs[name] = new Proxy(fs[name], {
      apply(real, self, [file, ...values]) {
        if (file !== 1 && file !== "/dev/stdout") return real.call(self, file, ...values);
        const count = way(...values);
        if (typeof values.at(-1) === "function") process.nextTick(values.at(-1), null, count, values[0]);
        return count;
      },
    });
  }
  const stream = new (require("stream").Writable)({ write: (bytes, _, done) => (write(bytes), done()) });
  Object.defineProperty(process, "stdout", { value: Object.assign(stream, { fd: 1 }), configurable: true });
};

// Makes `process.stdin` a new stream, and returns it. `onRead` is called when the program wants input.
virtual.replaceInput = (onRead) => {
  const stream = new (require("stream").Readable)({ read: onRead });
  Object.defineProperty(process, "stdin", { value: Object.assign(stream, { fd: 0, ref() {}, unref() {} }), configurable: true });
  return stream;
};

// Calls a synchronous read or write again until the pipe, which may be non-blocking, is ready.
virtual.retry = (call) => {
  for (;;) {
    try {
      return call();
    } catch (error) {
      if (error.code !== "EAGAIN") throw error;
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 0.2);
    }
  }
};

const { writeSync } = require("fs");
virtual.writeAll = (bytes) => {
  for (let done = 0; done < bytes.length; ) done += virtual.retry(() => writeSync(1, bytes, done));
};

virtual.install = (severity) => {
  patchLanguage(globalThis);
  patchContexts();
  patchClocks();
  patchRandom();
  patchSqlite();
  watchStamps();
  watchRandom();
  patchTimers();
  watchOthers(severity);
};

module.exports = virtual;
