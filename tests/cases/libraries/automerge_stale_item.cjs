// After changeAt, Automerge 3.5.0 shows an empty item, although the saved document is right. Exits with 1 while it does.
const A = require("@automerge/automerge");

let writer = A.from({ text: "", list: [] }, "01");
const start = A.getHeads(writer);
writer = A.change(writer, (doc) => { doc.list.push("a"); });
const other = A.change(A.clone(writer, "02"), (doc) => { doc.list[0] = "d"; });
writer = A.changeAt(writer, start, (doc) => { doc.x = "b"; }).newDoc;
writer = A.change(writer, (doc) => { doc.list[0] = "c"; });
const before = A.getHeads(writer);
writer = A.change(writer, (doc) => { doc.list[0] = "e"; });
[writer] = A.applyChanges(writer, [A.getLastLocalChange(other)]);
writer = A.changeAt(writer, before, (doc) => { doc.x = "f"; }).newDoc;

const [shown, saved] = [writer, A.load(A.save(writer))].map((doc) => JSON.stringify(doc.list));
console.log(`shown: ${shown}, after save and load: ${saved}`);
process.exit(shown === saved ? 0 : 1);
