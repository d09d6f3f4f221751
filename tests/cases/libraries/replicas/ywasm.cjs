// A replica of ywasm with a map and a text.
const Y = require("ywasm");

module.exports = class YwasmReplica {
  static operations = ["set", "overwrite", "remove", "insert", "append", "delete", "snapshot"];
  static snapshots = ["snapshot"];
  static setup() { Y.setPanicHook(); }

  constructor(me) {
    this.me = me;
    this.open();
  }
  open() {
    this.doc = new Y.YDoc({ clientID: this.me });
    [this.map, this.text] = [this.doc.getMap("map"), this.doc.getText("text")];
  }
  close() { for (const handle of [this.map, this.text, this.doc]) handle.free(); }
  edit(change) {
    let update = false;
    const record = (bytes) => { update = bytes; };
    const observer = this.doc.onUpdate?.(record); // newer releases have `on` and `off` instead
    if (!observer) this.doc.on("update", record);
    change();
    if (observer) observer.free();
    else this.doc.off("update", record);
    return update;
  }

  set(value) { return this.edit(() => this.map.set(value, value)); }
  overwrite(value) { return this.edit(() => this.map.set("x", value)); }
  remove() {
    const key = Object.keys(this.map.toJson()).sort().pop();
    return key !== undefined && this.edit(() => this.map.delete(key));
  }
  insert(value) { return this.edit(() => this.text.insert(this.text.length() >> 1, value)); }
  append(value) { return this.edit(() => this.text.insert(this.text.length(), value)); }
  delete() { return this.text.length() > 0 && this.edit(() => this.text.delete(0, 1)); }
  snapshot() { return Y.encodeStateAsUpdate(this.doc); }

  receive(update) { Y.applyUpdate(this.doc, update); }
  view() { return { map: this.map.toJson(), text: this.text.toString() }; }
};
