// Automerge 3.5.0 shows an increment twice, although the saved document is right. Exits with 1 while it does.
const A = require("@automerge/automerge");

const other = A.change(A.init("01"), (doc) => { doc.count = new A.Counter(1); });
let writer = A.change(A.init("02"), (doc) => { doc.count = new A.Counter(0); });
[writer] = A.applyChanges(writer, A.getAllChanges(other));
writer = A.change(writer, (doc) => { doc.count.increment(1); });

const [shown, saved] = [writer, A.load(A.save(writer))].map((doc) => doc.count.value);
console.log(`shown: ${shown}, after save and load: ${saved}`);
process.exit(shown === saved ? 0 : 1);
