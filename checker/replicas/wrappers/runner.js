// The runner: serves a replica class over the line protocol of `precede check --program`. It needs only Node.

// Load the first of these packages that is installed beside this file or in the current folder.
async function library(...names) {
  const [{ createRequire }, path, url] = await Promise.all(["module", "path", "url"].map((name) => import(name)));
  for (const from of [process.argv[1] ?? "x", "x"].map((file) => path.resolve(file))) {
    for (const name of names) {
      const require = createRequire(from);
      try {
        require.resolve(name);
      } catch (error) {
        if (error.code === "ERR_PACKAGE_PATH_NOT_EXPORTED") return import(name); // only an ES module
        continue;
      }
      try {
        return require(name);
      } catch (error) {
        if (error.code !== "ERR_REQUIRE_ESM") throw error;
        return import(url.pathToFileURL(require.resolve(name)));
      }
    }
  }
  throw new Error(`${names[0]} is not installed in this folder: npm install ${names[0]}`);
}

// Turn a value into JSON data, with bytes as {"$bytes": base64}. If `exact`, `unpack` restores its maps, sets and dates.
function pack(value, exact = false) {
  const inner = (item) => pack(item, exact);
  if (value instanceof ArrayBuffer && !exact) value = new Uint8Array(value);
  if (value instanceof Uint8Array) return { $bytes: Buffer.from(value).toString("base64") };
  const isSpecial = typeof value === "bigint" || (typeof value === "number" && !Number.isFinite(value));
  if (isSpecial) return exact ? { [typeof value === "bigint" ? "$bigint" : "$number"]: String(value) } : String(value);
  if (value === null || typeof value !== "object") return value ?? null;
  if (Array.isArray(value)) return value.map(inner);
  if (exact && value instanceof Date) return { $date: value.getTime() };
  if (exact && value instanceof ArrayBuffer) return { $buffer: inner(new Uint8Array(value)) };
  if (exact && (value instanceof Map || value instanceof Set)) return { [value instanceof Map ? "$map" : "$set"]: [...value].map(inner) };
  if (value instanceof Set) return [...value].map((item) => JSON.stringify(inner(item))).sort().map((item) => JSON.parse(item));
  if (typeof value.toJSON === "function") return inner(value.toJSON());
  if (value instanceof Map) {
    const fields = Object.fromEntries([...value].map(([key, item]) => [typeof key === "object" ? JSON.stringify(inner(key)) : key, inner(item)]));
    return Object.keys(fields).length === value.size ? fields : inner(new Set(value)); // with both of the keys 1 and "1"
  }
  if (typeof value[Symbol.iterator] === "function") return [...value].map(inner);
  const entries = Object.entries(value), kind = Object.getPrototypeOf(value)?.constructor?.name ?? "Object";
  if (!entries.length && kind !== "Object") throw new TypeError(`a ${kind} has no visible fields: return its contents`);
  const fields = entries.map(([key, item]) => [key, inner(item)]);
  return exact && entries.some(([key]) => key[0] === "$") ? { $object: fields } : Object.fromEntries(fields);
}

function unpack(value) {
  if (value === null || typeof value !== "object") return value;
  if (Array.isArray(value)) return value.map(unpack);
  const entries = Object.entries(value).map(([key, item]) => [key, unpack(item)]);
  const [tag, item] = entries[0] ?? [];
  switch (tag) {
    case "$bytes": return new Uint8Array(Buffer.from(item, "base64"));
    case "$buffer": return item.buffer;
    case "$bigint": return BigInt(item);
    case "$number": return Number(item);
    case "$date": return new Date(item);
    case "$map": return new Map(item);
    case "$set": return new Set(item);
    default: return Object.fromEntries(tag === "$object" ? item : entries);
  }
}

async function serve(Replica) {
  console.log = console.info = console.debug = console.error; // standard output belongs to the protocol
  let replica, peers, panic;
  const has = (method) => typeof replica[method] === "function";
  const { error: log } = console;
  console.error = (...parts) => { // a panic in WebAssembly only logs its reason
    panic ??= /^panicked at[^]*?(?=\n\n|$)/.exec(typeof parts[0] === "string" ? parts[0] : "")?.[0];
    log(...parts);
  };
  await Replica.setup?.();

  async function answer(input) {
    const reply = {};
    if (input.type === "init") {
      try {
        replica?.close?.();
      } catch {} // it may have failed before
      replica = new Replica(input.me, input.processes);
      peers = Array.from({ length: input.processes }, (_, i) => i + 1).filter((peer) => peer !== input.me);
      for (const field of ["snapshots", "batches", "channel", "sends"]) reply[field] = Replica[field];
      reply.operations = Replica.operations ?? replica.operations ?? [];
      const missing = [...reply.operations, "receive", "view"].find((name) => !has(name));
      if (missing) throw new TypeError(`${Replica.name} has no method ${missing}`);
      Object.assign(reply, { reload: has("reload"), sync: has("sync") });
    } else if (input.type === "operation") {
      const update = await replica[input.name](input.value);
      if (update === false) reply.skip = true;
      else if (!has("sync")) reply.update = pack(update, true);
    } else if (input.type === "receive") await replica.receive(unpack(input.body), input.from);
    else await replica.reload();
    if (has("sync") && input.type !== "init" && !reply.skip) {
      reply.packets = [];
      for (const to of peers) {
        const body = pack(await replica.sync(to), true);
        if (body !== null) reply.packets.push({ to, body });
      }
    }
    if (has("sync") && has("state")) reply.state = pack(await replica.state());
    reply.view = pack(await replica.view());
    return reply;
  }

  let rest = "";
  for await (const chunk of process.stdin.setEncoding("utf8")) {
    const lines = (rest + chunk).split("\n");
    rest = lines.pop();
    for (const line of lines.filter((one) => one.trim())) {
      panic = undefined;
      const reply = await answer(JSON.parse(line)).catch((error) => {
        console.error(error);
        return { operations: line.includes('"init"') ? [] : undefined, error: panic ? `${error}: ${panic}` : String(error) };
      });
      process.stdout.write(`${JSON.stringify(reply)}\n`);
    }
  }
}
