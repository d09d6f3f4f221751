// A replica of Loro. After `npm install loro-crdt`: precede check --program "node FILE"

let L, Doc;

class LoroReplica {
  static operations = ["set", "overwrite", "remove", "insert", "append", "delete", "snapshot", "batch"];
  static groups = [
    ["set", "overwrite", "remove", "map_edits", "nest", "nested_put", "nested_nest", "nested_remove", "increment"],
    ["insert", "append", "delete", "text_edits", "mark", "unmark"],
    ["list_insert", "list_nest", "list_delete", "list_edits", "nested_put", "nested_nest", "nested_remove"],
    ["movable_insert", "movable_nest", "movable_delete", "movable_set", "movable_move", "movable_edits", "nested_put", "nested_remove"],
    ["tree_create", "tree_move", "tree_edit", "tree_delete", "tree_fill"],
  ];
  static moreOperations = [...this.groups.flat(), "undo", "redo", "difference", "fork", "revisit", "revert", "trim"];
  static snapshots = ["snapshot"];
  static batches = ["batch"];
  static differences = ["difference"];
  // A trimmed document takes no update, and shows no version, from before its start.
  static refusals = ["shallow history"]; // only for trim
  static localEffects = listPlainEdits(this.moreOperations);
  static idempotent = true;
  static jumps = 0; // only the undo manager depends on the clock
  static async setup() {
    L = await library("loro-crdt");
    Doc = L.LoroDoc ?? L.Loro;
    if (!L.LoroDoc) this.moreOperations = this.groups = this.differences = []; // they need version 1
  }

  constructor(me) {
    this.peer = String(me);
    this.edits = 0; // only for batch
    this.received = []; // only for reload, fork, trim
    this.versions = []; // only for revert
    this.seen = []; // only for revisit
    this.open(new Doc());
  }
  open(doc) {
    // A snapshot omits the updates that wait for others. Older releases cannot export those.
    for (const update of this.doc?.exportPendingUpdates ? [this.doc.exportPendingUpdates()] : this.received) if (update) doc.import(update); // only for reload, fork, trim
    this.close(); // only for reload, fork, trim
    this.doc = doc;
    doc.setPeerId(doc.export ? this.peer : BigInt(this.peer));
    doc.configTextStyle?.({ bold: { expand: "after" }, link: { expand: "none" } }); // only for mark, unmark
    [this.map, this.text, this.roots] = [doc.getMap("map"), doc.getText("text"), {}];
    // Replica 2 does without an undo manager.
    this.history = doc.export && this.peer !== "2" ? new L.UndoManager(doc, {}) : undefined; // only for undo, redo
  }
  // These are opened only when an operation needs them. Once they are open, a snapshot is imported in another way.
  list() { return (this.roots.list ??= this.doc.getList("list")); }
  movable() { return (this.roots.movable ??= this.doc.getMovableList("movable")); }
  tree() { return (this.roots.tree ??= this.doc.getTree("tree")); }
  count() { return (this.roots.count ??= this.doc.getCounter?.("count")); }
  close() { for (const handle of [this.history, this.map, this.text, ...Object.values(this.roots ?? {}), this.doc]) handle?.free?.(); }
  load(saved) {
    const doc = new Doc();
    doc.import(saved);
    return doc;
  }
  ownSince(counter) {
    const version = this.doc.oplogVersion();
    const len = (version.get(this.peer) ?? 0) - counter;
    version.free();
    this.counter = counter + len;
    return len > 0 ? this.doc.export({ mode: "updates-in-range", spans: [{ id: { peer: this.peer, counter }, len }] }) : null;
  }
  edit(change) {
    const before = this.doc.export ? null : this.doc.version(); // before 1.0, there are no ranges
    this.versions.push(this.doc.frontiers()); // only for revert
    change();
    this.doc.commit();
    this.edits += 1; // only for batch
    return before ? this.doc.exportFrom(before) : this.ownSince(this.counter ?? 0);
  }
  descend(container) {
    const items = container.kind() === "Map" ? container.keys().sort().map((key) => container.get(key)) : container.toArray?.() ?? [];
    return items.filter((item) => item?.kind).flatMap((item) => [item, ...this.descend(item)]);
  }
  editNested(pick, change) {
    const containers = [this.map, this.list(), this.movable()].flatMap((root) => this.descend(root));
    return containers.length > 0 && this.edit(() => change(pick(containers)));
  }
  editSeveral(list, value, pick) {
    return this.edit(() => spliceSeveral(list.length, value, pick, (at, count, items) => (count ? list.delete(at, count) : items.forEach((item, i) => list.insert(at + i, item)))));
  }
  put(container, value, pick) {
    if (container.kind() === "Map") container.set(pick(["x", "y"]), value);
    else if (container.kind() === "Text") container.insert(pickPosition(container.toString(), pick), value);
    else container.insert(pick(container.length + 1), value);
  }
  putContainer(parent, pick) {
    const child = new (pick([L.LoroMap, L.LoroText, L.LoroList, L.LoroMovableList]))();
    if (parent.kind() === "Map") parent.setContainer(pick(["x", "y"]), child);
    else if (parent.kind() !== "Text") parent.insertContainer(pick(parent.length + 1), child);
  }
  drop(container, pick) {
    if (container.kind() === "Map") container.delete(pick(["x", "y"]));
    else if (container.kind() === "Text" && container.length) container.delete(...pickRange(container.toString(), pick));
    else if (container.length) container.delete(pick(container.length), 1);
  }
  format(pick, change) {
    if (!this.text.length) return false;
    const [start, length] = pickRange(this.text.toString(), pick);
    return this.edit(() => change({ start, end: start + length }, pick(["bold", "link"])));
  }
  nodes(level = this.tree().roots()) { return level.flatMap((node) => [node, ...this.nodes(node.children() ?? [])]); }
  editNode(pick, change) {
    const nodes = this.nodes();
    return nodes.length > 0 && this.edit(() => change(pick(nodes), nodes));
  }
  pickChildIndex(parent, pick, except) { return pick((parent ? parent.children() ?? [] : this.tree().roots()).filter((node) => node.id !== except).length + 1); }

  set(value) { return this.edit(() => this.map.set(value, value)); }
  overwrite(value) { return this.edit(() => this.map.set("x", value)); }
  remove(_, pick) {
    const keys = Object.keys(this.view().map).sort().reverse();
    return keys.length > 0 && this.edit(() => this.map.delete(pick(keys)));
  }
  nest(_, pick) { return this.edit(() => this.putContainer(this.map, pick)); }
  nested_put(value, pick) { return this.editNested(pick, (container) => this.put(container, value, pick)); }
  nested_nest(_, pick) { return this.editNested(pick, (container) => this.putContainer(container, pick)); }
  nested_remove(_, pick) { return this.editNested(pick, (container) => this.drop(container, pick)); }
  increment(_, pick) { return Boolean(this.count()) && this.edit(() => this.count().increment(pick([1, 2, -1]))); }
  insert(value, pick) { return this.edit(() => this.text.insert(pickPosition(this.text.toString(), pick), value)); }
  append(value) { return this.edit(() => this.text.insert(this.text.length, value)); }
  delete(_, pick) { return this.text.length > 0 && this.edit(() => this.text.delete(...pickRange(this.text.toString(), pick))); }
  mark(value, pick) { return this.format(pick, (range, name) => this.text.mark(range, name, pick([true, value]))); }
  unmark(_, pick) { return this.format(pick, (range, name) => this.text.unmark(range, name)); }
  list_insert(value, pick) { return this.edit(() => this.put(this.list(), value, pick)); }
  list_nest(_, pick) { return this.edit(() => this.putContainer(this.list(), pick)); }
  list_delete(_, pick) { return this.list().length > 0 && this.edit(() => this.drop(this.list(), pick)); }
  movable_insert(value, pick) { return this.edit(() => this.put(this.movable(), value, pick)); }
  movable_nest(_, pick) { return this.edit(() => this.putContainer(this.movable(), pick)); }
  movable_delete(_, pick) { return this.movable().length > 0 && this.edit(() => this.drop(this.movable(), pick)); }
  movable_set(value, pick) { return this.movable().length > 0 && this.edit(() => this.movable().set(pick(this.movable().length), value)); }
  movable_move(_, pick) {
    const { length } = this.movable();
    return length > 1 && this.edit(() => this.movable().move(pick(length), pick(length, length - 1)));
  }
  map_edits(value, pick) { return this.edit(() => setSeveral(value, pick, (key, item) => this.map.set(key, item), (key) => this.map.delete(key))); }
  text_edits(value, pick) {
    return this.edit(() => spliceText(this.text.toString(), value, pick, (at, count, string) => (count ? this.text.delete(at, count) : this.text.insert(at, string))));
  }
  list_edits(value, pick) { return this.editSeveral(this.list(), value, pick); }
  movable_edits(value, pick) { return this.editSeveral(this.movable(), value, pick); }
  tree_fill(_, pick) { // Gives a node many children, which a library may store in another way than a few.
    const nodes = this.nodes(), parent = pick([undefined, ...nodes]);
    return nodes.length < 20 && this.edit(() => Array.from({ length: 20 }, () => this.tree().createNode(parent?.id)));
  }
  tree_create(_, pick) {
    const parent = pick([undefined, ...this.nodes()]);
    return this.edit(() => this.tree().createNode(parent?.id, this.pickChildIndex(parent, pick)));
  }
  tree_move(_, pick) {
    return this.editNode(pick, (node, nodes) => {
      const below = this.nodes([node]).map((one) => one.id);
      const parent = pick([...nodes.filter((one) => !below.includes(one.id)), undefined]);
      this.tree().move(node.id, parent?.id, this.pickChildIndex(parent, pick, node.id));
    });
  }
  tree_edit(value, pick) { return this.editNode(pick, (node) => node.data.set("x", value)); }
  tree_delete(_, pick) { return this.editNode(pick, (node) => this.tree().delete(node.id)); }
  undo() { return Boolean(this.history?.canUndo()) && this.edit(() => this.history.undo()); }
  redo() { return Boolean(this.history?.canRedo()) && this.edit(() => this.history.redo()); }
  save() { return this.doc.export ? this.doc.export({ mode: "snapshot" }) : this.doc.exportSnapshot(); }
  // After `trim`, the document cannot give others its earlier updates.
  snapshot() { return !this.isTrimmed && this.save(); }
  batch() { return !this.isTrimmed && this.edits > 1 && "export" in this.doc && this.ownSince(0); }
  difference() {
    if (this.isTrimmed) return false;
    const from = this.reported;
    this.reported = this.doc.oplogVersion();
    return this.doc.export(from ? { mode: "update", from } : { mode: "update" });
  }
  fork() { this.open(this.doc.fork()); }
  revisit(_, pick) { // Looks at a version that an earlier call has kept.
    if (this.seen.length) {
      const { version, view } = pick(this.seen);
      if (pick(2) && !this.isTrimmed) requireSame(view, this.show(this.doc.forkAt(version)));
      else {
        this.doc.checkout(version);
        requireSame(view, this.view());
        this.doc.checkoutToLatest();
      }
    }
    this.seen.push({ version: this.doc.frontiers(), view: this.view() });
  }
  revert(_, pick) { return "revertTo" in this.doc && this.versions.length > 0 && this.edit(() => this.doc.revertTo(pick(this.versions.slice().reverse()))); }
  trim() { // Drops the history: goes on from a shallow snapshot.
    if (!this.doc.frontiers().length) return false;
    this.open(this.load(this.doc.export({ mode: "shallow-snapshot", frontiers: this.doc.frontiers() })));
    [this.isTrimmed, this.versions, this.seen] = [true, [], []];
  }

  receive(update) {
    this.doc.import(update);
    this.received.push(update); // only for reload, fork, trim
  }
  reload() { this.open(this.load(this.save())); }
  show(doc, map = doc.getMap("map"), text = doc.getText("text")) {
    const view = { map: map.toJSON?.() ?? map.getDeepValue(), text: text.toString() };
    const { list, movable, tree, count } = doc.export ? doc.toJSON() : {};
    if (list?.length) view.list = list;
    if (movable?.length) view.movable = movable;
    if (tree?.length) view.tree = tree;
    if (count) view.count = count;
    if (doc.export && text.length) Object.assign(view, usedFields({ marks: listRuns(text.toDelta()) })); // only for mark, unmark
    return view;
  }
  view() { return this.show(this.doc, this.map, this.text); }
}

serve(LoroReplica);
