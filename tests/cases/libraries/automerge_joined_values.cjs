// Automerge 3.5.0: two documents with the same changes show different values. Exits with 1 while the bug is there.
const A = require("@automerge/automerge");

const root = A.change(A.init("00"), (doc) => { doc.map = {}; });
const copy = (actor) => A.load(A.save(root), actor);
const set = (doc, value) => A.change(doc, (d) => { d.map.x = value; });

const one = set(copy("01"), "a");
let two = set(copy("02"), "b");
const first = A.getLastLocalChange(two);
two = A.change(two, (d) => { delete d.map.x; });
[two] = A.applyChanges(two, [A.getLastLocalChange(one)]);

let [three] = A.applyChanges(copy("03"), [first]);
three = A.loadIncremental(three, A.save(two));

console.log("same heads:", String(A.getHeads(two)) === String(A.getHeads(three)));
console.log("writer:", two.map.x, "reader:", three.map.x, "reader after save and load:", A.load(A.save(three)).map.x);
process.exit(two.map.x === three.map.x ? 0 : 1);
