// A replica of Yjs with a map and a text. After `npm install yjs`: precede check --program "node FILE"

let Y;

class YjsReplica {
  static operations = ["set", "overwrite", "remove", "insert", "append", "delete", "snapshot", "batch"];
  static snapshots = ["snapshot"];
  static batches = ["batch"];
  static async setup() {
    Y = await library("yjs");
  }

  constructor(me) {
    this.me = me;
    this.own = [];
    this.open();
  }
  open(saved) {
    this.doc = new Y.Doc();
    [this.map, this.text] = [this.doc.getMap("map"), this.doc.getText("text")];
    if (saved) Y.applyUpdate(this.doc, saved);
    this.doc.clientID = this.me;
  }
  edit(change) {
    const keep = (update) => this.own.push(update);
    const before = this.own.length;
    this.doc.on("update", keep);
    this.doc.transact(change);
    this.doc.off("update", keep);
    return this.own.length > before && this.own[before];
  }

  set(value) { return this.edit(() => this.map.set(value, value)); }
  overwrite(value) { return this.edit(() => this.map.set("x", value)); }
  remove() {
    const key = Object.keys(this.map.toJSON()).sort().pop();
    return key !== undefined && this.edit(() => this.map.delete(key));
  }
  insert(value) { return this.edit(() => this.text.insert(this.text.length >> 1, value)); }
  append(value) { return this.edit(() => this.text.insert(this.text.length, value)); }
  delete() { return this.text.length > 0 && this.edit(() => this.text.delete(0, 1)); }
  snapshot() { return Y.encodeStateAsUpdate(this.doc); }
  batch() { return this.own.length > 1 && "mergeUpdates" in Y && Y.mergeUpdates(this.own); }

  receive(update) { Y.applyUpdate(this.doc, update); }
  reload() { this.open(this.snapshot()); }
  view() { return { map: this.map.toJSON(), text: this.text.toString() }; }
}

serve(YjsReplica);
