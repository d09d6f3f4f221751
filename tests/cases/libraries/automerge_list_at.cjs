// @automerge/automerge 3.5.0: two replicas have the same updates, but differ. Found by precede 0.8.0.
const A = require("@automerge/automerge");
const update1 = A.getLastLocalChange(A.change(A.init("ff"), { time: 0 }, (d) => { d.text = ""; d.list = []; }));
let doc1 = A.applyChanges(A.init("01"), [update1])[0], doc2 = A.applyChanges(A.init("02"), [update1])[0];
const heads1 = A.getHeads(doc1);
doc1 = A.change(doc1, { time: 0 }, (d) => { d.list.splice(0, 0, "a"); });
doc2 = A.applyChanges(doc2, [A.getLastLocalChange(doc1)])[0];
let doc1_2 = A.changeAt(doc1, heads1, { time: 0 }, (d) => { d.x = "b"; }).newDoc;
doc2 = A.change(doc2, { time: 0 }, (d) => { d.list[0] = "d"; });
const update2 = A.getLastLocalChange(doc2);
doc2 = A.applyChanges(doc2, A.getChanges(doc1, doc1_2))[0];
doc1 = A.change(doc1_2, { time: 0 }, (d) => { d.list[0] = "c"; });
doc2 = A.applyChanges(doc2, [A.getLastLocalChange(doc1)])[0];
const heads2 = A.getHeads(doc1);
doc1 = A.change(doc1, { time: 0 }, (d) => { d.list[0] = "e"; });
doc2 = A.applyChanges(doc2, [A.getLastLocalChange(doc1)])[0];
doc1 = A.applyChanges(doc1, [update2])[0];
doc1_2 = A.changeAt(doc1, heads2, { time: 0 }, (d) => { d.x = "f"; }).newDoc;
doc2 = A.applyChanges(doc2, A.getChanges(doc1, doc1_2))[0];
require("assert").deepStrictEqual(doc1_2.list, doc2.list); // got [""] and ["e"]
