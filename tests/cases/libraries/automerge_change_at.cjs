// @automerge/automerge 3.5.0: two replicas have the same updates, but differ. Found by precede 0.8.0.
const A = require("@automerge/automerge");

const update1 = A.getLastLocalChange(A.change(A.init("ff"), { time: 0 }, (d) => { d.text = ""; d.list = []; }));
let doc1 = A.applyChanges(A.init("01"), [update1])[0];
let doc2 = A.applyChanges(A.init("02"), [update1])[0];
const heads1 = A.getHeads(doc1);
doc1 = A.change(doc1, { time: 0 }, (d) => { A.splice(d, ["text"], 0, 0, "a"); });
const update2 = A.getLastLocalChange(doc1);
doc1 = A.clone(doc1, "01");
const doc1_2 = A.changeAt(doc1, heads1, { time: 0 }, (d) => { d.x = "c"; }).newDoc;
doc2 = A.applyChanges(doc2, [update2])[0];
doc2 = A.applyChanges(doc2, A.getChanges(doc1, doc1_2))[0];
require("assert").deepStrictEqual(doc1_2.text, doc2.text); // got "aa" and "a"
