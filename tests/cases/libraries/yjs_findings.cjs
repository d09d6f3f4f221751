// What the wrapper reports in yjs 13.6.33, with library calls alone. Each line has a result, and what it should be.
const Y = require("yjs");

const show = (name, actual, expected) => console.log(JSON.stringify([name, actual, expected]));

const writer = new Y.Doc(), reader = new Y.Doc();
writer.getText().insert(0, "abcd");
writer.getText().format(0, 2, { bold: true });
Y.applyUpdate(reader, Y.encodeStateAsUpdate(writer));
for (const doc of [writer, reader]) doc.getText().delete(1, 1);
show("a deletion in a loaded text", reader.getText().toDelta(), writer.getText().toDelta());
