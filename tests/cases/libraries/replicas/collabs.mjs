// A replica of Collabs with a map and a text.
import { CRuntime, CText, CValueMap } from "@collabs/collabs";

export default class CollabsReplica {
  static operations = ["set", "overwrite", "remove", "insert", "append", "delete", "snapshot"];
  static snapshots = ["snapshot"];

  constructor(me) {
    [this.me, this.sessions] = [me, 0];
    this.open();
  }
  open(saved) { // Collabs asks for a new replica ID in each session
    this.doc = new CRuntime({ debugReplicaID: `r${this.me}s${this.sessions++}` });
    this.map = this.doc.registerCollab("map", (init) => new CValueMap(init));
    this.text = this.doc.registerCollab("text", (init) => new CText(init));
    if (saved) this.doc.load(saved);
  }
  edit(change) {
    let message;
    const stop = this.doc.on("Send", (event) => { message = event.message; });
    this.doc.transact(change);
    stop();
    return { message };
  }

  set(value) { return this.edit(() => this.map.set(value, value)); }
  overwrite(value) { return this.edit(() => this.map.set("x", value)); }
  remove() { return this.map.size > 0 && this.edit(() => this.map.delete([...this.map.keys()].sort().pop())); }
  insert(value) { return this.edit(() => this.text.insert(this.text.length >> 1, value)); }
  append(value) { return this.edit(() => this.text.insert(this.text.length, value)); }
  delete() { return this.text.length > 0 && this.edit(() => this.text.delete(0, 1)); }
  snapshot() { return { saved: this.doc.save() }; }

  receive({ message, saved }) { return saved ? this.doc.load(saved) : this.doc.receive(message); }
  reload() { this.open(this.doc.save()); }
  view() { return { map: Object.fromEntries(this.map), text: this.text.toString() }; }
}
