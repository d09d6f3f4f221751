// Three bugs of pycrdt 0.14.13 also occur in ywasm 0.28.0, which has the same core, Yrs.
// Each line of the output is [name, actual, expected].
const Y = require("ywasm");

const report = (...line) => console.log(JSON.stringify(line));
const open = (clientID, options) => {
  const [doc, updates] = [new Y.YDoc({ clientID, ...options }), []];
  doc.on("update", (update) => updates.push(update));
  return [doc, updates];
};

{
  const [[writer, updates], [reader]] = [open(1), open(2)];
  const [text, map, copy] = [writer.getText("text"), writer.getMap("map"), reader.getText("text")];
  text.insert(0, "a");
  map.set("key", "value");
  text.insert(1, "b");
  for (const index of [1, 2, 0]) Y.applyUpdate(reader, updates[index]);
  report("lost text", copy.toString(), text.toString());
  text.insert(2, "c");
  Y.applyUpdate(reader, updates[3]);
  report("after a further append", copy.toString(), text.toString());
  map.set("other key", "value");
  Y.applyUpdate(reader, updates[4]);
  report("after a new key of the map", copy.toString(), text.toString());
}
{
  const [[writer], [reader]] = [open(1, { gc: false }), open(2)];
  const text = writer.getText("text");
  text.insert(0, "a");
  const version = Y.snapshot(writer);
  text.insert(1, "c");
  Y.applyUpdate(reader, Y.encodeStateFromSnapshotV1(writer, version));
  report("old version", reader.getText("text").toString(), "a");
}
{
  const [[one, fromOne], [two, fromTwo]] = [open(1), open(2)];
  const [listOne, listTwo] = [one.getArray("list"), two.getArray("list")];
  const manager = new Y.YUndoManager({});
  manager.addToScope([listOne]);
  listTwo.insert(0, [new Y.YMap({ x: "a" })]);
  Y.applyUpdate(one, fromTwo[0], "remote");
  listOne.get(0).set("x", "b");
  listOne.delete(0, 1);
  manager.undo();
  for (const update of fromOne) Y.applyUpdate(two, update, "remote");
  report("undo", listTwo.toJson(), listOne.toJson());
}
