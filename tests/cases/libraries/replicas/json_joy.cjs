// A replica of json-joy's JSON CRDT with a map and a text.
const { Model, Patch } = require("json-joy/lib/json-crdt");

const origin = Model.create(undefined, 100000); // lower session IDs are reserved
origin.api.set({ map: {}, text: "" });
const start = origin.toBinary();

module.exports = class JsonJoyReplica {
  static operations = ["set", "overwrite", "remove", "insert", "append", "delete"];
  static channel = "causal";

  constructor(me) { this.model = Model.load(start, 100000 + me); }
  edit(change) {
    change(this.model.api.obj(["map"]), this.model.api.str(["text"]));
    return this.model.api.flush().toBinary();
  }

  set(value) { return this.edit((map) => map.set({ [value]: value })); }
  overwrite(value) { return this.edit((map) => map.set({ x: value })); }
  remove() {
    const key = Object.keys(this.view().map).sort().pop();
    return key !== undefined && this.edit((map) => map.del([key]));
  }
  insert(value) { return this.edit((_, text) => text.ins(text.length() >> 1, value)); }
  append(value) { return this.edit((_, text) => text.ins(text.length(), value)); }
  delete() { return this.view().text !== "" && this.edit((_, text) => text.del(0, 1)); }

  receive(patch) { this.model.applyPatch(Patch.fromBinary(patch)); }
  reload() { this.model = Model.fromBinary(this.model.toBinary()); }
  view() { return this.model.view(); }
};
