// delta-crdts 0.10.3: a removal from an add-wins set has no effect elsewhere, even in order. Exits with 1 while so.
const CRDT = require("delta-crdts");

const [writer, reader] = ["writer", "reader"].map(CRDT("aworset"));
reader.apply(writer.add("a"));
reader.apply(writer.remove("a"));
console.log("writer:", writer.value(), "reader:", reader.value());
process.exit(writer.value().size === reader.value().size ? 0 : 1);
