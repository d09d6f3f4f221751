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

// Turn a value into JSON data, with bytes as {"$bytes": base64}.
function pack(value) {
  if (value instanceof Uint8Array) return { $bytes: Buffer.from(value).toString("base64") };
  if (typeof value === "bigint") return String(value);
  if (typeof value === "number" && !Number.isFinite(value)) return String(value);
  if (value === null || typeof value !== "object") return value ?? null;
  if (Array.isArray(value)) return value.map(pack);
  if (value instanceof Set) return [...value].map((item) => JSON.stringify(pack(item))).sort().map((item) => JSON.parse(item));
  if (typeof value.toJSON === "function") return pack(value.toJSON());
  return Object.fromEntries((value instanceof Map ? [...value] : Object.entries(value)).map(([key, item]) => [key, pack(item)]));
}

function unpack(value) {
  if (value === null || typeof value !== "object") return value;
  if (Array.isArray(value)) return value.map(unpack);
  if ("$bytes" in value) return new Uint8Array(Buffer.from(value.$bytes, "base64"));
  return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, unpack(item)]));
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
      else if (!has("sync")) reply.update = pack(update);
    } else if (input.type === "receive") await replica.receive(unpack(input.body), input.from);
    else await replica.reload();
    if (has("sync") && input.type !== "init" && !reply.skip) {
      reply.packets = [];
      for (const to of peers) {
        const body = pack(await replica.sync(to));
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
