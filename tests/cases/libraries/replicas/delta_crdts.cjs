// A replica of delta-crdts with an add-wins set, a multi-value register and a list (RGA).
const CRDT = require("delta-crdts");
const { decode, encode } = require("delta-crdts-msgpack-codec");

const TYPES = ["aworset", "mvreg", "rga"];

module.exports = class DeltaReplica {
  static operations = ["set", "overwrite", "remove", "insert", "append", "delete", "snapshot"];
  static snapshots = ["snapshot"];

  constructor(me) { for (const type of TYPES) this[type] = CRDT(type)(`replica ${me}`); }
  edit(type, method, ...parameters) { return { [type]: encode(this[type][method](...parameters)) }; }

  set(value) { return this.edit("aworset", "add", value); }
  overwrite(value) { return this.edit("mvreg", "write", value); }
  remove() { return this.aworset.value().size > 0 && this.edit("aworset", "remove", [...this.aworset.value()].sort().pop()); }
  insert(value) { return this.edit("rga", "insertAt", this.rga.value().length >> 1, value); }
  append(value) { return this.edit("rga", "push", value); }
  delete() { return this.rga.value().length > 0 && this.edit("rga", "removeAt", 0); }
  snapshot() { return Object.fromEntries(TYPES.map((type) => [type, encode(this[type].state())])); }

  receive(deltas) { for (const [type, delta] of Object.entries(deltas)) this[type].apply(decode(Buffer.from(delta))); }
  view() { return Object.fromEntries(TYPES.map((type) => [type, this[type].value()])); }
};
