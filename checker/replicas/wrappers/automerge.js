// A replica of Automerge with a map and a text. After `npm install @automerge/automerge` (or the older `automerge`):
// precede check --program "node FILE"

let A, origin;

class AutomergeReplica {
  static operations = ["set", "overwrite", "remove", "insert", "append", "delete", "snapshot", "batch"];
  static snapshots = ["snapshot"];
  static batches = ["batch"];
  static async setup() {
    A = await library("@automerge/automerge", "automerge");
    // All replicas start from one change, so that they edit the same text. Since 3.0, a string is a text.
    const empty = A.init("ff");
    origin = changesOf(empty, A.change(empty, { time: 0 }, (doc) => { doc.text = A.Text ? new A.Text() : ""; }));
  }

  constructor(me) {
    this.actor = me.toString(16).padStart(2, "0");
    this.own = [];
    this.doc = A.init(this.actor);
    this.apply(origin);
  }
  close() { if (A.loadIncremental) A.free(this.doc); }
  apply(changes) {
    const result = A.applyChanges(this.doc, changes);
    this.doc = Array.isArray(result) ? result[0] : result;
  }
  edit(change) {
    const before = this.doc;
    this.doc = A.change(before, { time: 0 }, (doc) => { change(doc); });
    const changes = changesOf(before, this.doc);
    this.own.push(...changes);
    return { changes };
  }
  splice(index, value) {
    if (!A.Text) return this.edit((doc) => A.splice(doc, ["text"], index, value ? 0 : 1, value));
    return this.edit((doc) => (value ? doc.text.insertAt(index, value) : doc.text.deleteAt(index)));
  }
  load(saved) { return A.load(saved, A.loadIncremental ? { actor: this.actor, allowMissingChanges: true } : this.actor); }

  set(value) { return this.edit((doc) => { doc[value] = value; }); }
  overwrite(value) { return this.edit((doc) => { doc.x = value; }); }
  remove() {
    const key = Object.keys(this.view().map).sort().pop();
    return key !== undefined && this.edit((doc) => delete doc[key]);
  }
  insert(value) { return this.splice(this.doc.text.length >> 1, value); }
  append(value) { return this.splice(this.doc.text.length, value); }
  delete() { return this.doc.text.length > 0 && this.splice(0, ""); }
  snapshot() { return { saved: A.save(this.doc) }; }
  batch() { return this.own.length > 1 && { changes: this.own }; }

  receive({ changes, saved }) {
    if (saved && A.loadIncremental) this.doc = A.loadIncremental(this.doc, saved);
    else this.apply(changes ?? A.getAllChanges(A.load(saved)));
  }
  reload() {
    const saved = A.save(this.doc);
    this.close();
    this.doc = this.load(saved);
  }
  view() {
    const { text, ...map } = this.doc;
    return { map, text: String(text) };
  }
}

function changesOf(before, after) {
  return A.getLastLocalChange ? [A.getLastLocalChange(after)] : A.getChanges(before, after);
}

serve(AutomergeReplica);
