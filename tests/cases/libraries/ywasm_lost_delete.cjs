// ywasm 0.18.3 and 0.23.5 forget a deletion that arrives before the value; 0.28.0 does not. Exits with 1 if it does.
const Y = require("ywasm");

const [writer, reader, updates] = [new Y.YDoc({}), new Y.YDoc({}), []];
const maps = [writer.getMap("map"), reader.getMap("map")];
const record = (update) => updates.push(update);
if (writer.onUpdate) writer.onUpdate(record);
else writer.on("update", record); // the name in newer releases
maps[0].set("key", "value");
maps[0].delete("key");
if (updates.length !== 2) throw new Error(`expected 2 updates, not ${updates.length}`);

for (const update of updates.reverse()) Y.applyUpdate(reader, update);
const [written, received] = maps.map((map) => JSON.stringify(map.toJson()));
console.log(`writer: ${written}, reader: ${received}`);
process.exit(written === received ? 0 : 1);
