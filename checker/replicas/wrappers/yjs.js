// A replica of Yjs. After `npm install yjs`: precede check --program "node FILE"

let Y, canFormat;

class YjsReplica {
  static operations = ["set", "overwrite", "remove", "insert", "append", "delete", "snapshot", "batch"];
  static groups = [
    ["set", "overwrite", "remove", "map_edits", "nest", "nested_put", "nested_nest", "nested_remove"],
    ["insert", "append", "delete", "text_edits", "mark", "unmark"],
    ["list_insert", "list_nest", "list_delete", "list_edits", "nested_put", "nested_nest", "nested_remove"],
    ["tree_create", "tree_edit", "tree_delete"],
  ];
  static moreOperations = [...this.groups.flat(), "undo", "redo", "difference", "revisit"];
  static snapshots = ["snapshot"];
  static batches = ["batch"];
  static differences = ["difference"];
  static localEffects = listPlainEdits(this.moreOperations);
  static idempotent = true;
  static jumps = 0; // only the undo manager reads the clock
  static async setup() {
    Y = await library("yjs");
    new Y.Doc().transact((transaction) => { canFormat = "_needFormattingCleanup" in transaction; }); // only for mark, unmark
  }

  constructor(me) {
    this.me = me; // only for reload
    this.own = []; // only for batch
    this.open(me);
  }
  open(me, saved) {
    const doc = (this.doc = new Y.Doc());
    [this.map, this.text, this.list, this.tree] = [doc.getMap("map"), doc.getText("text"), doc.getArray("list"), doc.getXmlFragment("tree")];
    // After a receipt, Yjs deletes redundant marks in an update of its own, which nobody could send here. Turn that off.
    doc.on("afterTransaction", (transaction) => { transaction._needFormattingCleanup = false; }); // only for mark, unmark
    if (saved) this.receive(saved);
    doc.clientID = me;
    // An undo manager keeps deleted content from the garbage collector, so replica 2 has none.
    this.history = me !== 2 && new Y.UndoManager([this.map, this.text, this.list, this.tree]); // only for undo, redo
    this.seen = []; // only for revisit
  }
  capture(action) {
    const updates = [], keep = (update) => updates.push(update);
    this.doc.on("update", keep);
    action();
    this.doc.off("update", keep);
    this.own.push(...updates); // only for batch
    return updates.length > 1 ? Y.mergeUpdates(updates) : updates[0];
  }
  edit(change) { return this.capture(() => this.doc.transact(change)); }
  create(value, pick) {
    const kind = pick(["map", "array", "text"]);
    if (kind === "text") return new Y.Text(value);
    const type = kind === "map" ? new Y.Map() : new Y.Array();
    if (kind === "map") type.set("x", value);
    else type.push([value]);
    return type;
  }
  descend(type) {
    const items = type instanceof Y.Map ? [...type.keys()].sort().map((key) => type.get(key)) : type.toArray?.() ?? [];
    return items.filter((item) => item instanceof Y.AbstractType).flatMap((item) => [item, ...this.descend(item)]);
  }
  editNested(pick, change) {
    const types = [...this.descend(this.map), ...this.descend(this.list)];
    return types.length > 0 && this.edit(() => change(pick(types)));
  }
  put(type, value, pick) {
    if (type instanceof Y.Map) type.set(pick(["x", "y"]), value);
    else if (type instanceof Y.Array) type.insert(pick(type.length + 1), [value]);
    else if (typeof value === "string") type.insert(pickPosition(type.toString(), pick), value);
  }
  drop(type, pick) {
    if (type instanceof Y.Map) type.delete(pick(["x", "y"]));
    else if (type instanceof Y.Array && type.length) type.delete(pick(type.length), 1);
    else if (type.length) type.delete(...pickRange(type.toString(), pick));
  }
  format(value, pick) { return canFormat && this.text.length > 0 && this.edit(() => this.text.format(...pickRange(this.text.toString(), pick), { [pick(["bold", "link"])]: value })); }
  elements(node = this.tree) { return node instanceof Y.XmlFragment ? [node, ...node.toArray().flatMap((child) => this.elements(child))] : []; }

  set(value) { return this.edit(() => this.map.set(value, value)); }
  overwrite(value) { return this.edit(() => this.map.set("x", value)); }
  remove(_, pick) {
    const keys = [...this.map.keys()].sort().reverse();
    return keys.length > 0 && this.edit(() => this.map.delete(pick(keys)));
  }
  nest(value, pick) { return this.edit(() => this.map.set(pick(["x", "y"]), this.create(value, pick))); }
  nested_put(value, pick) { return this.editNested(pick, (type) => this.put(type, value, pick)); }
  nested_nest(value, pick) { return this.editNested(pick, (type) => this.put(type, this.create(value, pick), pick)); }
  nested_remove(_, pick) { return this.editNested(pick, (type) => this.drop(type, pick)); }
  insert(value, pick) { return this.edit(() => this.put(this.text, value, pick)); }
  append(value) { return this.edit(() => this.text.insert(this.text.length, value)); }
  delete(_, pick) { return this.text.length > 0 && this.edit(() => this.drop(this.text, pick)); }
  mark(value, pick) { return this.format(pick([true, value]), pick); }
  unmark(_, pick) { return this.format(null, pick); }
  list_insert(value, pick) { return this.edit(() => this.put(this.list, value, pick)); }
  list_nest(value, pick) { return this.edit(() => this.put(this.list, this.create(value, pick), pick)); }
  list_delete(_, pick) { return this.list.length > 0 && this.edit(() => this.drop(this.list, pick)); }
  map_edits(value, pick) { return this.edit(() => setSeveral(value, pick, (key, item) => this.map.set(key, item), (key) => this.map.delete(key))); }
  text_edits(value, pick) {
    return this.edit(() => spliceText(this.text.toString(), value, pick, (at, count, string) => (count ? this.text.delete(at, count) : this.text.insert(at, string))));
  }
  list_edits(value, pick) {
    return this.edit(() => spliceSeveral(this.list.length, value, pick, (at, count, items) => (count ? this.list.delete(at, count) : this.list.insert(at, items))));
  }
  tree_create(value, pick) {
    const parent = pick(this.elements());
    return this.edit(() => parent.insert(pick(parent.length + 1), [pick(2) ? new Y.XmlText(value) : new Y.XmlElement("p")]));
  }
  tree_edit(value, pick) {
    const nodes = this.elements().slice(1);
    return nodes.length > 0 && this.edit(() => (pick(3) < 2 ? pick(nodes).setAttribute("x", value) : pick(nodes).removeAttribute("x")));
  }
  tree_delete(_, pick) {
    const parent = pick(this.elements());
    return parent.length > 0 && this.edit(() => parent.delete(pick(parent.length), 1));
  }
  undo() { return this.history && this.history.undoStack.length > 0 && this.capture(() => this.history.undo()); }
  redo() { return this.history && this.history.redoStack.length > 0 && this.capture(() => this.history.redo()); }
  snapshot(_, pick) {
    const isVersion2 = pick(2) && "convertUpdateFormatV2ToV1" in Y;
    return isVersion2 ? Y.convertUpdateFormatV2ToV1(Y.encodeStateAsUpdateV2(this.doc)) : Y.encodeStateAsUpdate(this.doc);
  }
  batch(_, pick) {
    if (this.own.length < 2 || !("mergeUpdates" in Y)) return false;
    const all = Y.mergeUpdates(this.own), stored = pick([null, ...this.own]);
    // A server without a document has stored one update, and asks for what that lacks.
    return stored ? Y.mergeUpdates([stored, Y.diffUpdate(all, Y.encodeStateVectorFromUpdate(stored))]) : all;
  }
  difference(_, pick) {
    const since = this.reported;
    this.reported = Y.encodeStateVector(this.doc);
    return since && pick(2) && "diffUpdate" in Y ? Y.diffUpdate(Y.encodeStateAsUpdate(this.doc), since) : Y.encodeStateAsUpdate(this.doc, since);
  }
  revisit(_, pick) { // Restores a version that an earlier call has kept. That needs the deleted content.
    if (!Y.createDocFromSnapshot) return false;
    this.doc.gc = false;
    if (this.seen.length) {
      const { version, view } = pick(this.seen);
      requireSame(view, this.show(Y.createDocFromSnapshot(this.doc, version)));
    }
    this.seen.push({ version: Y.snapshot(this.doc), view: this.view() });
  }

  receive(update) { Y.applyUpdate(this.doc, update, "remote"); }
  reload() {
    // Before 13.5, a saved state omits the updates that wait for others, and nothing promises otherwise.
    if (["pendingStack", "pendingDeleteReaders"].some((name) => this.doc.store[name]?.length) || this.doc.store.pendingClientsStructRefs?.size) return;
    this.open(this.me, Y.encodeStateAsUpdate(this.doc));
  }
  show(doc) {
    const view = { map: doc.getMap("map").toJSON(), text: doc.getText("text").toString() };
    if (doc.getArray("list").length) view.list = doc.getArray("list").toJSON();
    if (doc.getXmlFragment("tree").toString()) view.tree = doc.getXmlFragment("tree").toString();
    Object.assign(view, usedFields({ marks: listRuns(doc.getText("text").toDelta()) })); // only for mark, unmark
    return view;
  }
  view() { return this.show(this.doc); }
}

serve(YjsReplica);
