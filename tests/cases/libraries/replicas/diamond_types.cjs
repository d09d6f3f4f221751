// A replica of Diamond Types, which has only a text.
const { Doc } = require("diamond-types-node");

module.exports = class DiamondReplica {
  static operations = ["insert", "append", "delete", "snapshot"];
  static snapshots = ["snapshot"];
  static channel = "causal"; // a patch is refused before its parents

  constructor(me) {
    this.agent = `agent ${me}`;
    this.doc = new Doc(this.agent);
  }
  close() { this.doc.free(); }
  edit(change) {
    const before = this.doc.getLocalVersion();
    change();
    return this.doc.getPatchSince(before);
  }

  insert(value) { return this.edit(() => this.doc.ins(this.doc.len() >> 1, value)); }
  append(value) { return this.edit(() => this.doc.ins(this.doc.len(), value)); }
  delete() { return this.doc.len() > 0 && this.edit(() => this.doc.del(0, 1)); }
  snapshot() { return this.doc.toBytes(); }

  receive(patch) { this.doc.mergeBytes(patch); }
  reload() {
    const saved = this.snapshot();
    this.close();
    this.doc = Doc.fromBytes(saved, this.agent);
  }
  view() { return this.doc.get(); }
};
