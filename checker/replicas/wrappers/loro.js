// A replica of Loro. After `npm install loro-crdt`: precede check --program "node FILE"

let L, Doc;

class LoroReplica {
  static operations = ["set", "overwrite", "remove", "insert", "append", "delete", "snapshot", "batch"];
  static groups = [
    ["set", "overwrite", "remove", "map_edits", "nest", "nested_put", "nested_nest", "nested_remove", "increment", "scalar", "clear"],
    ["mergeable", "remove", "nest", "nested_put", "nested_nest", "nested_remove"],
    ["insert", "append", "delete", "text_edits", "replace", "rewrite", "cursor"],
    ["insert", "append", "delete", "text_edits", "mark", "unmark", "rich_edits", "replace", "cursor"],
    ["list_insert", "list_nest", "list_delete", "list_edits", "nested_put", "nested_nest", "nested_remove", "list_push", "list_cut", "list_fill"],
    ["movable_insert", "movable_nest", "movable_delete", "movable_set", "movable_move", "movable_edits", "nested_put", "nested_remove", "movable_cut"],
    ["tree_create", "tree_move", "tree_edit", "tree_delete", "tree_fill", "tree_write"],
  ];
  static moreOperations = [...this.groups.flat(), "undo", "redo", "difference", "fork", "revisit", "revert", "trim", "rewind", "copy", "join", "diff", "observe", "read"];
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
    if (!L.LoroMovableList) this.moreOperations = this.groups = this.differences = []; // they need version 0.15
  }

  constructor(me) {
    this.peer = String(me);
    this.edits = 0; // only for batch
    this.received = []; // only for reload, fork, trim
    this.log = []; // only for copy, replay, deep_events
    this.versions = []; // only for revert, revisit, diff, trim, join, edit_old, shallow, travel, inspect, deep_events
    this.open(new Doc());
  }
  open(doc) {
    // A snapshot omits the updates that wait for others. Older releases cannot export those.
    for (const update of this.doc?.exportPendingUpdates ? [this.doc.exportPendingUpdates()] : this.received) if (update) doc.import(update); // only for reload, fork, trim
    this.close(); // only for reload, fork, trim
    this.doc = doc;
    doc.setPeerId(doc.export ? this.peer : BigInt(this.peer));
    doc.configTextStyle?.({ bold: { expand: "after" }, link: { expand: "none" }, note: { expand: "both" } }); // only for mark, unmark, rich_edits, rich_calls, attach
    [this.map, this.text, this.roots] = [doc.getMap("map"), doc.getText("text"), {}];
    // Replica 2 does without an undo manager.
    this.history = L.UndoManager && this.peer !== "2" ? new L.UndoManager(doc, {}) : undefined; // only for undo, redo, rewind
    this.start = doc.frontiers().length ? undefined : { map: {}, text: "" }; // only for rewind
    this.mirror = null; // only for observe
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
    this.remember(); // only for revert, revisit, diff, trim, join, edit_old, shallow, travel, inspect, deep_events
    if (this.start === undefined) this.start = this.withoutIds(this.showOwn()); // only for rewind
    change();
    this.doc.commit();
    this.edits += 1; // only for batch
    const update = before ? this.doc.exportFrom(before) : this.ownSince(this.counter ?? 0);
    if (update) this.log.push(update); // only for copy, replay, deep_events
    return update;
  }
  remember() { // Keeps the version before a change, with its view.
    this.versions.unshift({ version: this.doc.frontiers(), view: this.shown ?? this.showOwn() });
    this.shown = null;
  }
  // A restored node of a tree gets a new id.
  withoutIds(view) { return JSON.parse(JSON.stringify(view, (key, value) => (["id", "parent", "fractional_index"].includes(key) || (key === "children" && !value.length) ? undefined : value))); }
  toData(item) {
    if (L.LoroCounter && item instanceof L.LoroCounter) return item.value;
    return item?.kind?.() === "Text" ? item.toString() : item?.toJSON?.() ?? item;
  }
  descend(container) {
    if (container.kind() === "Tree") return [];
    const items = container.kind() === "Map" ? container.keys().sort().map((key) => container.get(key)) : container.toArray?.() ?? [];
    return items.filter((item) => item?.kind).flatMap((item) => [item, ...this.descend(item)]);
  }
  editNested(pick, change) {
    const containers = [this.map, this.list(), this.movable()].flatMap((root) => this.descend(root)).filter((one) => !["Tree", "Counter"].includes(one.kind()));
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
    if (pick(2)) this.put(child, "new", pick); // before it is attached
    if (parent.kind() === "Map") parent.setContainer(pick(["x", "y"]), child);
    else if (parent.kind() === "MovableList" && parent.length && pick(2)) parent.setContainer(pick(parent.length), child);
    else if (parent.kind() !== "Text") parent.insertContainer(pick(parent.length + 1), child);
  }
  drop(container, pick) {
    if (container.kind() === "Map") container.delete(pick(["x", "y"]));
    else if (container.kind() === "Text" && container.length) container.delete(...pickRange(container.toString(), pick));
    else if (container.length) container.delete(pick(container.length), 1);
  }
  format({ start, length, name, value }) {
    if (value === null) this.text.unmark({ start, end: start + length }, name);
    else this.text.mark({ start, end: start + length }, name, value);
  }
  nodes(level = this.tree().roots()) { return level.flatMap((node) => [node, ...this.nodes(node.children() ?? [])]); }
  editNode(pick, change) {
    const nodes = this.nodes();
    return nodes.length > 0 && this.edit(() => change(pick(nodes), nodes));
  }
  children(parent) { return parent ? parent.children() ?? [] : this.tree().roots(); }
  pickChildIndex(parent, pick, except) { return pick(this.children(parent).filter((node) => node.id !== except).length + 1); }

  set(value) { return this.edit(() => this.map.set(value, value)); }
  overwrite(value) { return this.edit(() => this.map.set("x", value)); }
  remove(_, pick) {
    const keys = Object.keys(this.showOwn().map).sort().reverse();
    return keys.length > 0 && this.edit(() => this.map.delete(pick(keys)));
  }
  scalar(_, pick) { return this.edit(() => this.map.set("x", pickScalar(pick))); }
  clear() { return "clear" in this.map && this.edit(() => this.map.clear()); }
  nest(_, pick) { return this.edit(() => this.putContainer(this.map, pick)); }
  nested_put(value, pick) { return this.editNested(pick, (container) => this.put(container, value, pick)); }
  nested_nest(_, pick) { return this.editNested(pick, (container) => this.putContainer(container, pick)); }
  nested_remove(_, pick) { return this.editNested(pick, (container) => this.drop(container, pick)); }
  mergeable(value, pick) { // Edits a child that all replicas share. Its key never holds another value, which Loro would refuse.
    if (!("ensureMergeableMap" in this.map)) return false;
    const kind = pick(["Map", "Text", "List", "MovableList"]), maps = this.descend(this.map).filter((one) => one.kind() === "Map");
    return this.edit(() => this.put(pick([this.map, ...maps])[`ensureMergeable${kind}`](`shared${kind}`), value, pick));
  }
  increment(_, pick) { return Boolean(this.count()) && this.edit(() => this.count().increment(pick([1, 2, -1]))); }
  insert(value, pick) { return this.edit(() => this.text.insert(pickPosition(this.text.toString(), pick), value)); }
  append(value) { return this.edit(() => this.text.insert(this.text.length, value)); }
  delete(_, pick) { return this.text.length > 0 && this.edit(() => this.text.delete(...pickRange(this.text.toString(), pick))); }
  replace(value, pick) {
    if (!this.text.length || !("splice" in this.text)) return false;
    const string = this.text.toString(), [start, length] = pickRange(string, pick), bytes = (from, to) => Buffer.byteLength(string.slice(from, to));
    if (!pick(2)) return this.edit(() => this.text.splice(start, length, value));
    return this.edit(() => {
      this.text.deleteUtf8(bytes(0, start), bytes(start, start + length));
      this.text.insertUtf8(bytes(0, start), value);
    });
  }
  rewrite(value, pick) {
    const string = spliceText(this.text.toString(), value, pick, () => {}), method = pick(["update", "updateByLine"]);
    return method in this.text && this.edit(() => this.text[method](string));
  }
  mark(value, pick) { return this.text.length > 0 && this.edit(() => this.format(pickMark(this.text.toString(), value, pick))); }
  unmark(_, pick) { return this.mark(null, pick); }
  rich_edits(value, pick) { return this.edit(() => this.text.applyDelta(pickDelta(this.text.toString(), value, pick))); }
  list_push(_, pick) { return this.edit(() => this.list().push(pickScalar(pick))); }
  list_cut(_, pick) { return this.list().length > 0 && this.edit(() => this.list().delete(...pickSlice(this.list().length, pick))); }
  list_fill(_, pick) {
    const at = pick(this.list().length + 1);
    return this.list().length < 20 && this.edit(() => pickMany(pick).forEach((item, i) => this.list().insert(at + i, item)));
  }
  movable_cut(_, pick) { return this.movable().length > 0 && this.edit(() => this.movable().delete(...pickSlice(this.movable().length, pick))); }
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
      const parent = pick(2) ? node.parent() : pick([...nodes.filter((one) => !below.includes(one.id)), undefined]);
      const index = this.pickChildIndex(parent, pick, node.id), siblings = this.children(parent).filter((one) => one.id !== node.id);
      const way = "moveAfter" in node ? pick(["index", "before", "after"]) : "index";
      if (way === "before" && siblings[index]) node.moveBefore(siblings[index]);
      else if (way === "after" && index > 0) node.moveAfter(siblings[index - 1]);
      else this.tree().move(node.id, parent?.id, index);
      if (L.LoroDoc) requireSame("a moved node is elsewhere", { index }, { index: this.children(parent).findIndex((one) => one.id === node.id) });
    });
  }
  tree_edit(value, pick) { return this.editNode(pick, (node) => node.data.set("x", value)); }
  tree_write(value, pick) { return this.editNode(pick, (node) => this.put(node.data.getOrCreateContainer("title", new L.LoroText()), value, pick)); }
  tree_delete(_, pick) { return this.editNode(pick, (node) => this.tree().delete(node.id)); }
  undo() { return Boolean(this.history?.canUndo()) && this.edit(() => this.history.undo()); }
  redo() { return Boolean(this.history?.canRedo()) && this.edit(() => this.history.redo()); }
  save() { return this.doc.export ? this.doc.export({ mode: "snapshot" }) : this.doc.exportSnapshot(); }
  // After `trim`, the document cannot give others its earlier updates.
  snapshot() { return !this.isTrimmed && this.save(); }
  batch() { return !this.isTrimmed && this.edits > 1 && "export" in this.doc && this.ownSince(0); }
  difference() {
    if (this.isTrimmed || !("export" in this.doc)) return false;
    const from = this.reported;
    this.reported = this.doc.oplogVersion();
    return this.doc.export(from ? { mode: "update", from } : { mode: "update" });
  }
  fork() { return "fork" in this.doc && this.open(this.doc.fork()); }
  revisit(_, pick) { // Looks at earlier versions.
    if (!this.versions.length) return false;
    const now = this.showOwn(), isFork = pick(2) && !this.isTrimmed && "forkAt" in this.doc;
    for (let left = 1 + pick(3); left > 0; left--) {
      const { version, view } = pick(this.versions);
      if (isFork) this.compare("an old version has changed", view, this.doc.forkAt(version));
      else this.checkout(version, view);
    }
    if (!isFork) this.doc.checkoutToLatest();
    this.start = null; // only for rewind
    requireSame("looking at an old version has changed the latest", now, this.showOwn());
  }
  checkout(version, view) {
    this.doc.checkout(version);
    requireSame("an old version has changed", view, this.showOwn());
  }
  compare(complaint, view, copy) {
    requireSame(complaint, view, this.show(copy));
    copy.free();
  }
  revert(_, pick) {
    if (!("revertTo" in this.doc) || !this.versions.length) return false;
    const { version, view } = pick(this.versions), update = this.edit(() => this.doc.revertTo(version));
    if (pick(2)) requireSame("revertTo does not restore the document", this.withoutIds(view), this.withoutIds(this.showOwn()));
    return update;
  }
  diff(_, pick) {
    if (!("applyDiff" in this.doc) || !this.versions.length || this.isTrimmed) return false;
    const { version } = pick(this.versions), copy = this.doc.forkAt(version), now = this.showOwn();
    copy.configTextStyle({ bold: { expand: "after" }, link: { expand: "none" }, note: { expand: "both" } }); // only for mark, unmark, rich_edits, rich_calls, attach
    copy.applyDiff(this.doc.diff(version, this.doc.frontiers(), false));
    requireSame("a diff gives another document", this.withoutIds(now), this.withoutIds(this.show(copy)));
    this.start = null; // only for rewind
    copy.free();
  }
  trim(_, pick) { // Drops the history before some version: goes on from a shallow snapshot.
    const kept = pick(this.versions.length + 1), frontiers = kept ? this.versions[kept - 1].version : this.doc.frontiers();
    if (!frontiers.length || !("export" in this.doc)) return false;
    const copy = this.load(this.doc.export({ mode: "shallow-snapshot", frontiers }));
    requireSame("a shallow snapshot differs", this.showOwn(), this.show(copy));
    this.open(copy);
    [this.isTrimmed, this.versions] = [true, this.versions.slice(0, kept)];
  }
  rewind() { // Undoes all edits since `start`, and redoes them. No update of another replica has come in between.
    if (!this.history?.clear || this.history.canRedo()) return false;
    const end = this.withoutIds(this.showOwn());
    if (!this.start) this.history.clear();
    this.start ??= end;
    return this.edit(() => {
      const views = [end];
      while (this.history.canUndo()) {
        this.history.undo();
        views.push(this.withoutIds(this.showOwn()));
      }
      requireSame("undoing all edits does not restore the document", this.start, views.at(-1));
      while (this.history.canRedo()) {
        this.history.redo();
        const view = writeSorted(this.withoutIds(this.showOwn()));
        if (!views.map(writeSorted).includes(view)) throw new Error(`a redo gives a document that no undo has left: ${view}`);
      }
      requireSame("redoing all edits does not restore the document", end, this.withoutIds(this.showOwn()));
    });
  }
  copy(_, pick) { // Builds the document again, in one of the other ways of importing.
    if (this.isTrimmed || !this.log.length) return false;
    const copy = new Doc(), way = pick(["batch", "json", "detached"]), early = pick(this.log.length);
    if (way === "json" && !("exportJsonUpdates" in copy)) return false;
    for (const update of this.log.slice(0, early)) copy.import(update);
    if (way === "batch") copy["importBatch" in copy ? "importBatch" : "importUpdateBatch"](this.log.slice(early));
    else if (way === "json") copy.importJsonUpdates(JSON.stringify(this.doc.exportJsonUpdates(copy.oplogVersion())));
    else this.importDetached(copy, this.log.slice(early));
    this.compare(`a copy by ${way} import differs`, this.showOwn(), copy);
  }
  join(value, pick) { // A new peer starts from an export, edits, and undoes that. Its undo manager exists before the import.
    const frontiers = pick([this.doc.frontiers(), ...this.versions.map(({ version }) => version)]);
    if (this.isTrimmed || !frontiers.length || !("export" in this.doc)) return false;
    const guest = new Doc(), view = this.showOwn();
    guest.setPeerId("99");
    const history = new L.UndoManager(guest, {});
    guest.import(this.doc.export(pick([{ mode: "shallow-snapshot", frontiers }, { mode: "snapshot" }, { mode: "update" }])));
    this.start = null; // only for rewind
    if (pick(2)) requireSame("a new peer gets another document", view, this.show(guest));
    const [getter, name] = pick([["getText", "text"], ["getMap", "map"], ["getList", "list"], ["getMovableList", "movable"]]);
    this.put(guest[getter](name), value, pick);
    guest.commit();
    history.undo();
    history.free();
    requireSame("a new peer's undo does not restore the document", this.withoutIds({ view }), this.withoutIds({ view: this.show(guest) }));
    guest.free();
  }
  importDetached(doc, updates) {
    doc.detach();
    for (const update of updates) doc.import(update);
    doc.attach();
  }
  cursor(_, pick) {
    const offset = pickPosition(this.text.toString(), pick), cursor = this.text.getCursor(offset, 0)?.encode();
    const find = (encoded) => this.doc.getCursorPos(L.Cursor.decode(encoded))?.offset;
    if (cursor) requireSame("a new cursor is elsewhere", { offset }, { offset: find(cursor) });
    if (this.lastCursor && !this.isTrimmed && find(this.lastCursor) > this.text.length) throw new Error("a cursor is beyond the end");
    this.lastCursor = cursor;
  }
  read(_, pick) {
    const view = this.showOwn(), { map, text } = view, plain = (item) => this.toData(item);
    const same = (name, expected, actual) => requireSame("two ways of reading disagree", { [name]: expected }, { [name]: actual });
    same("length", text.length, this.text.length);
    const [start, length] = text ? pickRange(text, pick) : [0, 0], end = start + length;
    if (length && "slice" in this.text) same("slice", text.slice(start, end), this.text.slice(start, end));
    if (length && "charAt" in this.text) same("charAt", [...text.slice(start)][0], this.text.charAt(start));
    if (length && "sliceDelta" in this.text) same("sliceDelta", showText(readLetters(view).slice(start, end)), showText(this.text.sliceDelta(start, end)));
    if ("convertPos" in this.text) same("convertPos", Buffer.byteLength(text.slice(0, end)), this.text.convertPos(end, "utf16", "utf8"));
    same("entries", map, Object.fromEntries(this.map.entries().map(([key, item]) => [key, plain(item)])));
    same("keys", [Object.keys(map).sort(), Object.keys(map).length], [this.map.keys().sort(), this.map.size]);
    for (const [items = [], list] of [[view.list, this.list()], [view.movable, this.movable()]]) same("get", items, Array.from({ length: list.length }, (_, i) => plain(list.get(i))));
    if (L.LoroDoc) same("children", view.tree ?? [], this.readNodes(this.tree().roots()));
    for (const parent of L.LoroDoc ? [undefined, ...this.nodes()] : []) {
      this.children(parent).forEach((node, index) => same("place", [parent?.id, index], [node.parent()?.id, node.index()]));
    }
    for (const { id } of "getPathToContainer" in this.doc ? [this.map, this.list(), this.movable()].flatMap((root) => this.descend(root)) : []) {
      same("getByPath", id, this.doc.getByPath(this.doc.getPathToContainer(id).join("/"))?.id);
    }
  }
  readNodes(nodes) { return nodes.map((node) => ({ id: node.id, ...node.data.toJSON(), ...usedFields({ children: this.readNodes(this.children(node)) }) })); }
  observe() { // From now on, a mirror of the root containers follows the events, as an editor does.
    if (this.mirror || !L.LoroDoc) return false;
    const mirror = (this.mirror = this.readRoots());
    this.doc.subscribe(({ events }) => events.filter(({ path }) => path.length === 1).forEach(({ path, diff }) => this.follow(mirror[path[0]], diff)));
  }
  readRoots() { // A nested container is given by its id, and the tree by the children of each node.
    const name = (item) => item?.id ?? item, [list, movable] = [this.list(), this.movable()].map((root) => root.toArray().map(name));
    const tree = Object.fromEntries([undefined, ...this.nodes()].map((node) => [node?.id ?? "roots", this.children(node).map(name)]));
    return { map: Object.fromEntries(this.map.entries().map(([key, item]) => [key, name(item)])), text: listLetters(this.text.toDelta()), list, movable, tree };
  }
  follow(data, { type, diff, updated }) {
    if (type === "map") for (const [key, item] of Object.entries(updated)) data[key] = item?.id ?? item;
    if (type === "text") patchArray(data, diff);
    if (type === "list") patchArray(data, diff.map((part) => ({ ...part, insert: part.insert?.map((item) => item?.id ?? item) })));
    for (const { action, target, parent, index } of type === "tree" ? diff : []) {
      for (const id in data) data[id] = data[id].filter((child) => child !== target);
      if (action === "create") data[target] = [];
      if (action !== "delete") data[parent ?? "roots"]?.splice(index, 0, target);
    }
  }
  checkMirror(view) {
    const expand = (tree, id) => [id, ...(tree[id] ?? []).map((child) => expand(tree, child))];
    // Older releases report a deleted key as null, and send their events in a microtask.
    const show = ({ map, text, tree, ...lists }) => ({ map: Object.entries(map).filter(([, item]) => item != null).sort(), ...showText(text), tree: expand(tree, "roots"), ...lists });
    return new Promise(setImmediate).then(() => requireSame("the events give another document", show(this.readRoots()), show(this.mirror))).then(() => view);
  }

  receive(update) {
    this.remember(); // only for revert, revisit, diff, trim, join, edit_old, shallow, travel, inspect, deep_events
    this.start = null; // only for rewind
    this.doc.import(update);
    this.received.push(update); // only for reload, fork, trim
    this.log.push(update); // only for copy, replay, deep_events
  }
  reload() { this.open(this.load(this.save())); }
  show(doc, map = doc.getMap("map"), text = doc.getText("text")) {
    const view = { map: map.toJSON?.() ?? map.getDeepValue(), text: text.toString() };
    const { list, movable, tree, count } = L.LoroMovableList ? doc.toJSON() : {};
    if (list?.length) view.list = list;
    if (movable?.length) view.movable = movable;
    if (tree?.length) view.tree = L.LoroDoc ? this.showNodes(tree) : tree.sort((a, b) => (a.id < b.id ? -1 : 1));
    if (count) view.count = count;
    if (L.LoroMovableList && view.text) Object.assign(view, usedFields({ marks: listRuns(text.toDelta()) })); // only for mark, unmark, rich_edits, rich_calls, attach
    return view;
  }
  showNodes(nodes) { return nodes.map(({ id, meta, children = [] }) => ({ id, ...meta, ...(children.length > 0 && { children: this.showNodes(children) }) })); }
  showOwn() { return this.show(this.doc, this.map, this.text); }
  view() {
    const view = this.showOwn();
    this.shown = view; // only for revert, revisit, diff, trim, join, edit_old, shallow, travel, inspect, deep_events
    if (this.mirror) return this.checkMirror(view); // only for observe
    return view;
  }
}

serve(LoroReplica);
