// What the wrapper reports in loro-crdt 1.20.0, with library calls alone. Each line has a result, and what it should be.
const { LoroDoc } = require("loro-crdt");

const show = (name, actual, expected) => console.log(JSON.stringify([name, actual, expected]));

{
  const doc = new LoroDoc();
  doc.getMap("map").ensureMergeableMap("child").set("x", 1);
  show("toJsonWithReplacer", doc.toJsonWithReplacer((_, value) => value), doc.toJSON());
}
{
  const doc = new LoroDoc(), tree = doc.getTree("tree"), { id } = tree.createNode();
  doc.commit();
  const version = doc.frontiers(), peer = doc.fork();
  doc.setPeerId("1");
  peer.setPeerId("2");
  tree.delete(id);
  peer.getTree("tree").createNode(id);
  doc.import(peer.export({ mode: "update" }));
  doc.revertTo(version);
  show("children after revertTo", tree.toJSON()[0].children.length, 0);
}
{
  const doc = new LoroDoc(), tree = doc.getTree("tree"), read = () => tree.roots().map((node) => node.data.get("x"));
  for (const id of ["1", "2"]) {
    const peer = new LoroDoc();
    peer.setPeerId(id);
    peer.getTree("tree").createNode().data.set("x", id);
    doc.import(peer.export({ mode: "update" }));
  }
  const version = doc.frontiers(), order = read();
  tree.delete(tree.roots()[0].id);
  doc.revertTo(version);
  show("order after revertTo", read(), order);
}
