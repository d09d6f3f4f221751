// What the wrapper reports in @automerge/automerge 3.5.0, with library calls alone. Each line has a result, and what it
// should be.
const A = require("@automerge/automerge");

function show(name, compute, expected) {
  try {
    console.log(JSON.stringify([name, compute(), expected]));
  } catch (error) {
    console.log(JSON.stringify([name, String(error), expected]));
  }
}
const edit = (data, change) => A.change(A.from(data), (draft) => { change(draft); });
const bold = (start) => (draft) => A.mark(draft, ["text"], { start, end: start + 1 }, "bold", true);
const bytes = A.getLastLocalChange(A.from({ x: new Uint8Array([1]) }));

show("an Int", () => A.from({ x: new A.Int(3) }).x, 3);
show("fill", () => edit({ list: [0] }, (draft) => draft.list.fill({ x: new A.Counter(1) }, 0, 1)).list, [{ x: 1 }]);
show("applyPatches", () => edit({ x: 1 }, (draft) => A.applyPatches(draft, [{ action: "del", path: ["x"] }])), {});
show("updateSpans", () => edit({ text: "a👩\u200d🚀" }, (draft) => A.updateSpans(draft, ["text"], [{ type: "text", value: "a" }])).text, "a");
show("marksAt", () => A.marksAt(edit({ text: "😀ab" }, bold(2)), ["text"], 2), { bold: true });
show("encodeChange", () => A.encodeChange(A.decodeChange(bytes)).length, bytes.length);
show("freeze", () => A.change(A.from({ list: [] }, { freeze: true }), (draft) => { draft.list.push(new Uint8Array([1])); }).list.length, 1);
show("marks of a view", () => {
  const doc = A.from({ text: "a" }), heads = A.getHeads(doc);
  return A.marks(A.view(A.change(doc, bold(0)), heads), ["text"]);
}, []);
show("diff after changeAt", () => {
  let doc = A.from({ text: "" });
  const heads = [];
  for (const letter of "ab") {
    heads.push(A.getHeads(doc));
    doc = A.change(doc, (draft) => A.splice(draft, ["text"], 0, 0, letter));
  }
  doc = A.changeAt(doc, heads[1], (draft) => { draft.x = 1; }).newDoc;
  return A.diff(doc, heads[1], A.getHeads(doc)).filter(({ path }) => path[0] === "text").map(({ action, value }) => [action, value]);
}, [["splice", "b"]]);
