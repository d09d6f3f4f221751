// loro-crdt 1.14.0 leaves an update pending when a snapshot brings what it waits for. Exits with 1 while it does.
const { LoroDoc } = require("loro-crdt");

const [writer, reader] = [new LoroDoc(), new LoroDoc()];
writer.getText("text").insert(0, "a");
const snapshot = writer.export({ mode: "snapshot" });
const before = writer.oplogVersion();
writer.getText("text").delete(0, 1);

reader.import(writer.export({ mode: "update", from: before }));
reader.import(snapshot);
const [written, received] = [writer, reader].map((doc) => doc.getText("text").toString());
console.log(`writer: "${written}", reader: "${received}"`);
process.exit(written === received ? 0 : 1);
