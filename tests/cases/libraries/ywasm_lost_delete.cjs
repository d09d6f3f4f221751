// ywasm 0.18.3 forgets a deletion that arrives before the value. Exits with 1 while it does.
const Y = require("ywasm");

const [writer, reader, updates] = [new Y.YDoc({}), new Y.YDoc({}), []];
const maps = [writer.getMap("map"), reader.getMap("map")];
const observer = writer.onUpdate((update) => updates.push(update));
maps[0].set("key", "value");
maps[0].delete("key");
observer.free();

for (const update of updates.reverse()) Y.applyUpdate(reader, update);
const [written, received] = maps.map((map) => JSON.stringify(map.toJson()));
console.log(`writer: ${written}, reader: ${received}`);
process.exit(written === received ? 0 : 1);
