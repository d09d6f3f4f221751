// @automerge/automerge 3.5.0: two replicas have the same updates, but differ. Found by precede 0.8.0.
const A = require("@automerge/automerge");

const update1 = A.getLastLocalChange(A.change(A.init("ff"), { time: 0 }, (d) => { d.text = ""; d.list = []; }));
let doc1 = A.applyChanges(A.init("01"), [update1])[0];
let doc2 = A.applyChanges(A.init("02"), [update1])[0];
doc1 = A.change(doc1, { time: 0 }, (d) => { d.count = new A.Counter(0); });
const update2 = A.getLastLocalChange(doc1);
doc1 = A.change(doc1, { time: 0 }, (d) => { d.count.increment(1); });
doc2 = A.change(doc2, { time: 0 }, (d) => { d.count = new A.Counter(0); });
const update3 = A.getLastLocalChange(doc2);
doc2 = A.change(doc2, { time: 0 }, (d) => { delete d.count; });
const update4 = A.getLastLocalChange(doc2);
doc2 = A.applyChanges(doc2, [update2])[0];
doc2 = A.applyChanges(doc2, [A.getLastLocalChange(doc1)])[0];
doc1 = A.applyChanges(doc1, [update3])[0];
doc1 = A.applyChanges(doc1, [update4])[0];
require("assert").deepStrictEqual(doc1.count?.toJSON(), doc2.count?.toJSON()); // got 0 and 1
