// A replica of TinyBase's mergeable store with one table.
import { createMergeableStore } from "tinybase/mergeable-store";

export default class TinyBaseReplica {
  static operations = ["set", "overwrite", "remove", "clear", "snapshot"];
  static snapshots = ["snapshot"];

  constructor(me) {
    this.id = `store ${me}`;
    this.store = createMergeableStore(this.id);
  }
  edit(change) {
    let changes;
    const listener = this.store.addDidFinishTransactionListener(() => { changes = this.store.getTransactionMergeableChanges(); });
    this.store.transaction(change);
    this.store.delListener(listener);
    return encode(changes);
  }

  set(value) { return this.edit(() => this.store.setCell("table", value, "cell", value)); }
  overwrite(value) { return this.edit(() => this.store.setCell("table", "x", "cell", value)); }
  remove() { return this.store.hasTables() && this.edit(() => this.store.delRow("table", this.store.getRowIds("table").sort().pop())); }
  clear() { return this.store.hasTables() && this.edit(() => this.store.delTable("table")); }
  snapshot() { return encode(this.store.getMergeableContent()); }

  receive(update) { this.store.applyMergeableChanges(decode(update)); }
  reload() { this.store = createMergeableStore(this.id).setMergeableContent(decode(this.snapshot())); }
  view() { return this.store.getTables(); }
}

// A deleted cell is `undefined`, which JSON lacks.
const encode = (data) => JSON.stringify(data, (_, value) => (value === undefined ? "$undefined" : value));
const restore = (data) => {
  if (data === null || typeof data !== "object") return data === "$undefined" ? undefined : data;
  return Array.isArray(data) ? data.map(restore) : Object.fromEntries(Object.entries(data).map(([key, item]) => [key, restore(item)]));
};
const decode = (text) => restore(JSON.parse(text));
