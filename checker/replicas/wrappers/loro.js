// A replica of Loro with a map and a text. After `npm install loro-crdt`: precede check --program "node FILE"

let Doc;

class LoroReplica {
  static operations = ["set", "overwrite", "remove", "insert", "append", "delete", "snapshot", "batch"];
  static snapshots = ["snapshot"];
  static batches = ["batch"];
  static async setup() {
    const loro = await library("loro-crdt");
    Doc = loro.LoroDoc ?? loro.Loro;
  }

  constructor(me) {
    this.peer = String(me);
    this.edits = 0;
    this.received = [];
    this.open();
  }
  open(saved) {
    this.doc = new Doc();
    if (saved) this.doc.import(saved);
    this.doc.setPeerId(this.doc.export ? this.peer : BigInt(this.peer));
    [this.map, this.text] = [this.doc.getMap("map"), this.doc.getText("text")];
  }
  close() { for (const handle of [this.map, this.text, this.doc]) handle.free?.(); }
  ownSince(counter) {
    const version = this.doc.oplogVersion();
    const len = version.get(this.peer) - counter;
    version.free();
    this.counter = counter + len;
    return this.doc.export({ mode: "updates-in-range", spans: [{ id: { peer: this.peer, counter }, len }] });
  }
  edit(change) {
    const before = this.doc.export ? null : this.doc.version(); // before 1.0, there are no ranges
    change();
    this.doc.commit();
    this.edits += 1;
    return before ? this.doc.exportFrom(before) : this.ownSince(this.counter ?? 0);
  }

  set(value) { return this.edit(() => this.map.set(value, value)); }
  overwrite(value) { return this.edit(() => this.map.set("x", value)); }
  remove() {
    const key = Object.keys(this.view().map).sort().pop();
    return key !== undefined && this.edit(() => this.map.delete(key));
  }
  insert(value) { return this.edit(() => this.text.insert(this.text.length >> 1, value)); }
  append(value) { return this.edit(() => this.text.insert(this.text.length, value)); }
  delete() { return this.text.length > 0 && this.edit(() => this.text.delete(0, 1)); }
  snapshot() { return this.doc.export ? this.doc.export({ mode: "snapshot" }) : this.doc.exportSnapshot(); }
  batch() { return this.edits > 1 && "export" in this.doc && this.ownSince(0); }

  receive(update) {
    this.received.push(update);
    this.doc.import(update);
  }
  reload() { // A snapshot omits the updates that wait for others. Older releases cannot export those.
    const saved = this.snapshot();
    const waiting = this.doc.exportPendingUpdates ? [this.doc.exportPendingUpdates()] : this.received;
    this.close();
    this.open(saved);
    for (const update of waiting) if (update) this.doc.import(update);
  }
  view() { return { map: this.map.toJSON?.() ?? this.map.getDeepValue(), text: this.text.toString() }; }
}

serve(LoroReplica);
