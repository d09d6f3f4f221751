// A replica of Automerge. After `npm install @automerge/automerge` (or the older `automerge`):
// precede check --program "node FILE". With version 2, the argument stable selects the interface with the class Text.

let A, origin;

class AutomergeReplica {
  static operations = ["set", "overwrite", "remove", "insert", "append", "delete", "snapshot", "batch"];
  static groups = [
    ["set", "overwrite", "remove", "map_edits", "nest", "nested_put", "nested_nest", "nested_remove", "nested_edits"],
    ["overwrite", "remove", "scalar", "special", "nested_write"],
    ["counter", "increment", "overwrite", "scalar", "remove"],
    ["insert", "append", "delete", "text_edits", "replace", "rewrite", "cursor"],
    ["insert", "append", "delete", "text_edits", "mark", "unmark", "rich_edits", "replace", "embed", "block_edit", "rewrite_spans"],
    ["list_insert", "list_set", "list_delete", "list_edits", "list_push", "list_cut", "list_fill", "list_counter"],
    ["list_insert", "list_nest", "list_set", "list_delete", "nested_put", "nested_nest", "nested_remove", "nested_edits", "nested_write"],
  ];
  static moreOperations = [...this.groups.flat(), "difference", "fork", "revisit", "edit_old", "copy", "diff", "abort", "read"];
  static snapshots = ["snapshot"];
  static batches = ["batch"];
  static differences = ["difference"];
  static localEffects = listPlainEdits(this.moreOperations);
  static idempotent = true;
  static jumps = 0; // all changes have the time 0
  static async setup() {
    A = await library("@automerge/automerge", "automerge");
    if (A.Text && !process.argv.includes("stable")) A = A.next ?? A;
    // A position in an A.Text counts elements, which its string does not show.
    if (A.Text) for (const name of ["insert", "delete"]) delete this?.localEffects?.[name]; // only for localEffects
    // All replicas start from one change, so that they edit the same text and list. Since 3.0, a string is a text.
    const empty = A.init("ff");
    origin = changesOf(empty, A.change(empty, { time: 0 }, (doc) => { [doc.text, doc.list] = [A.Text ? new A.Text() : "", []]; }));
  }

  constructor(me) {
    this.actor = me.toString(16).padStart(2, "0");
    this.own = []; // only for batch
    this.versions = []; // only for edit_old, revisit, diff, old_calls, empty_change, inspect
    this.doc = A.init(this.actor);
    this.apply(origin);
  }
  close() { if (A.loadIncremental) A.free(this.doc); }
  apply(changes) {
    const result = A.applyChanges(this.doc, changes);
    this.doc = Array.isArray(result) ? result[0] : result;
  }
  edit(change) {
    const before = this.doc;
    this.remember(); // only for edit_old, revisit, diff, old_calls, empty_change, inspect
    this.doc = A.change(before, { time: 0 }, (doc) => { change(doc); });
    return this.doc === before ? null : this.send(changesOf(before, this.doc));
  }
  remember() { // Keeps the version before a change, with its view.
    if (A.view) this.versions.push({ version: A.getHeads(this.doc), view: this.shown ?? this.view() });
    this.shown = null;
  }
  send(changes) {
    this.own.push(...changes); // only for batch
    return { changes };
  }
  load(saved) { return A.load(saved, A.loadIncremental ? { actor: this.actor, allowMissingChanges: true } : this.actor); }
  keys() { return Object.keys(this.doc).filter((key) => key !== "text" && key !== "list").sort(); }
  paths(object, path) { // of the maps and lists in an object, itself included
    if (!isCollection(object)) return [];
    return [path, ...Object.keys(object).sort().flatMap((key) => this.paths(object[key], [...path, Array.isArray(object) ? Number(key) : key]))];
  }
  editNested(pick, change) {
    const paths = [...this.keys().flatMap((key) => this.paths(this.doc[key], [key])), ...this.paths(this.doc.list, ["list"]).slice(1)];
    return paths.length > 0 && this.edit((doc) => change(pick(paths).reduce((object, key) => object[key], doc)));
  }
  create(value, pick) { return pick([{ x: value }, [value], {}, []]); }
  put(object, value, pick) {
    if (Array.isArray(object)) object.splice(pick(object.length + 1), 0, value);
    else object[pick(["x", "y"])] = value;
  }
  drop(object, pick) {
    const key = Array.isArray(object) ? null : pick(["x", "y"]);
    if (key === null && object.length) object.splice(pick(object.length), 1);
    else if (key !== null && key in object) delete object[key];
  }
  write(doc, value, pick) { // A position in an A.Text counts its elements.
    const position = A.Text ? pick(doc.text.length + 1, doc.text.length >> 1) : pickPosition(doc.text, pick);
    return A.Text ? doc.text.insertAt(position, value) : A.splice(doc, ["text"], position, 0, value);
  }
  format(doc, { start, length, name, value }) {
    const range = { start, end: start + length, expand: { bold: "after", link: "none", note: "both" }[name] };
    if (value === null) A.unmark(doc, ["text"], range, name);
    else A.mark(doc, ["text"], range, name, value);
  }

  set(value) { return value !== "" && this.edit((doc) => { doc[value] = value; }); }
  overwrite(value) { return this.edit((doc) => { doc.x = value; }); }
  remove(_, pick) {
    const keys = this.keys().reverse();
    return keys.length > 0 && this.edit((doc) => delete doc[pick(keys)]);
  }
  scalar(_, pick) { return this.edit((doc) => { doc.x = pickScalar(pick); }); }
  special(value, pick) {
    const values = [new A.Counter(1), new Date(1234), ...(A.loadIncremental ? [new Uint8Array([0, 255])] : []), ...(A.RawString && !A.Text ? [new A.RawString(value)] : [])];
    return this.edit((doc) => { doc[pick(["x", "count"])] = pick(values); });
  }
  nest(value, pick) { return this.edit((doc) => this.put(doc, this.create(value, pick), pick)); }
  nested_put(value, pick) { return this.editNested(pick, (object) => this.put(object, value, pick)); }
  nested_nest(value, pick) { return this.editNested(pick, (object) => this.put(object, this.create(value, pick), pick)); }
  nested_remove(_, pick) { return this.editNested(pick, (object) => this.drop(object, pick)); }
  nested_edits(value, pick) { // Edits an object in the change that makes it.
    return this.edit((doc) => {
      const [parent, key] = pick([[doc, "x"], [doc.list, 0]]);
      parent[key] = this.create(value, pick);
      this.put(parent[key], this.create(value, pick), pick);
      this.drop(pick([parent[key], parent]), pick);
    });
  }
  nested_write(value, pick) { // Every string is a text.
    const texts = [[this.doc.x, "x"], ...this.doc.list.map((item, index) => [item, "list", index])].filter(([item]) => typeof item === "string");
    if (A.Text || !texts.length) return false;
    const [string, ...path] = pick(texts);
    return this.edit((doc) => spliceText(string, value, pick, (...edit) => A.splice(doc, [...path], ...edit)));
  }
  counter(_, pick) { // At the key x, it meets values of other types. Before version 2, nothing may overwrite a counter.
    const start = pick(10), key = A.loadIncremental ? pick(["count", "x", "x"]) : "count";
    return !(this.doc[key] instanceof A.Counter) && this.edit((doc) => { doc[key] = new A.Counter(start); });
  }
  increment(_, pick) {
    const amount = pick([1, 2, -1]), keys = ["count", "x"].filter((key) => this.doc[key] instanceof A.Counter);
    return keys.length > 0 && this.edit((doc) => doc[pick(keys)].increment(amount));
  }
  insert(value, pick) { return (value !== "" || !A.Text) && this.edit((doc) => this.write(doc, value, pick)); }
  append(value) {
    const { length } = this.doc.text;
    return (value !== "" || !A.Text) && this.edit((doc) => (A.Text ? doc.text.insertAt(length, value) : A.splice(doc, ["text"], length, 0, value)));
  }
  delete(_, pick) {
    const { text } = this.doc;
    return text.length > 0 && this.edit((doc) => (A.Text ? doc.text.deleteAt(pick(text.length)) : A.splice(doc, ["text"], ...pickRange(text, pick), "")));
  }
  replace(value, pick) { return !A.Text && this.doc.text !== "" && this.edit((doc) => A.splice(doc, ["text"], ...pickRange(this.doc.text, pick), value)); }
  rewrite(value, pick) {
    if (A.Text || !A.updateText || this.doc.text.includes("\ufffc")) return false;
    return this.edit((doc) => A.updateText(doc, ["text"], spliceText(this.doc.text, value, pick, () => {})));
  }
  embed(_, pick) { return !A.Text && "splitBlock" in A && this.edit((doc) => A.splitBlock(doc, ["text"], pickPosition(this.doc.text, pick), { level: 1 })); }
  block_edit(_, pick) {
    const blocks = A.Text ? [] : [...this.doc.text.matchAll(/\ufffc/g)].map(({ index }) => index);
    return blocks.length > 0 && this.edit((doc) => (pick(2) ? A.updateBlock(doc, ["text"], pick(blocks), { level: 2 }) : A.joinBlock(doc, ["text"], pick(blocks))));
  }
  rewrite_spans(value, pick) { // Gives the whole new text, with its blocks.
    if (A.Text || !A.updateSpans) return false;
    const text = spliceText(this.doc.text, value, pick, () => {}), parts = text.split(/(\ufffc)/).filter(Boolean);
    const spans = parts.map((part) => (part === "\ufffc" ? { type: "block", value: { level: 1 } } : { type: "text", value: part }));
    const update = this.edit((doc) => A.updateSpans(doc, ["text"], spans));
    requireSame("updateSpans gives another text", { text }, { text: this.doc.text });
    return update;
  }
  mark(value, pick) { return !A.Text && this.doc.text !== "" && this.edit((doc) => this.format(doc, pickMark(this.doc.text, value, pick))); }
  unmark(_, pick) { return this.mark(null, pick); }
  rich_edits(value, pick) {
    return !A.Text && this.edit((doc) => walkDelta(pickDelta(this.doc.text, value, pick), (start, part) => {
      if (!part.retain) A.splice(doc, ["text"], start, part.delete ?? 0, part.insert ?? "");
      for (const [name, value] of Object.entries(part.attributes ?? {})) this.format(doc, { start, length: part.retain ?? part.insert.length, name, value });
    }));
  }
  list_push(_, pick) { return this.edit((doc) => doc.list.push(pickScalar(pick))); }
  list_cut(_, pick) { return this.doc.list.length > 0 && this.edit((doc) => doc.list.deleteAt(...pickSlice(doc.list.length, pick))); }
  list_fill(_, pick) { return this.doc.list.length < 20 && this.edit((doc) => doc.list.insertAt(pick(doc.list.length + 1), ...pickMany(pick))); }
  list_counter(_, pick) {
    const index = pick(this.doc.list.length + 1);
    return Boolean(A.loadIncremental) && this.edit((doc) => (this.doc.list[index] instanceof A.Counter ? doc.list[index].increment(1) : (doc.list[index] = new A.Counter(0))));
  }
  list_insert(value, pick) { return this.edit((doc) => this.put(doc.list, value, pick)); }
  list_nest(value, pick) { return this.edit((doc) => this.put(doc.list, this.create(value, pick), pick)); }
  list_set(value, pick) { return this.doc.list.length > 0 && this.edit((doc) => { doc.list[pick(doc.list.length)] = value; }); }
  list_delete(_, pick) { return this.doc.list.length > 0 && this.edit((doc) => this.drop(doc.list, pick)); }
  map_edits(value, pick) { return this.edit((doc) => setSeveral(value, pick, (key, item) => { doc[key] = item; }, (key) => key in doc && delete doc[key])); }
  text_edits(value, pick) { return !A.Text && this.edit((doc) => spliceText(this.doc.text, value, pick, (...edit) => A.splice(doc, ["text"], ...edit))); }
  list_edits(value, pick) { return this.edit((doc) => spliceSeveral(doc.list.length, value, pick, (at, count, items) => doc.list.splice(at, count, ...items))); }
  snapshot() { return { saved: A.save(this.doc) }; }
  batch() { return this.own.length > 1 && { changes: this.own }; }
  difference() {
    if (!A.saveSince) return false;
    const since = this.reported ?? [];
    this.reported = A.getHeads(this.doc);
    return { saved: A.saveSince(this.doc, since) };
  }
  fork() {
    if (!A.loadIncremental) return false;
    const copy = A.clone(this.doc, this.actor);
    this.close();
    this.doc = copy;
    this.isClone = true; // only for copy
  }
  revisit(_, pick) { // Looks at an earlier version.
    if (!this.versions.length) return false;
    const { version, view: { marks, ...view } } = pick(this.versions), old = A.view(this.doc, version);
    requireSame("an old version has changed", view, this.show(old));
    if (pick(2)) this.compare("a clone of an old version differs", { marks, ...view }, A.clone(old));
  }
  compare(complaint, view, copy) {
    requireSame(complaint, view, this.showMarked(copy));
    if (A.loadIncremental) A.free(copy);
  }
  copy(_, pick) { // Brings the state of the last call up to date, in one of the other ways.
    if (!A.loadIncremental || A.getMissingDeps(this.doc, []).length) return false;
    let copy = this.copied ? A.load(this.copied) : A.init();
    const way = pick(["merge", "sync", "decoded changes", ...(A.saveSince ? ["saveSince"] : []), ...(A.saveBundle ? ["bundle"] : [])]);
    if (way === "merge") copy = A.merge(copy, this.doc);
    else if (way === "sync") copy = this.synchronize(copy);
    else if (way === "saveSince") copy = A.loadIncremental(copy, A.saveSince(this.doc, A.getHeads(copy)));
    else if (way === "bundle") copy = A.loadIncremental(copy, A.saveBundle(this.doc, A.topoHistoryTraversal(this.doc)));
    else [copy] = A.applyChanges(copy, A.getAllChanges(this.doc).filter((change) => A.decodeChange(change).hash));
    const describe = (doc) => ({ heads: [...A.getHeads(doc)].sort(), conflicts: this.listConflicts(doc) });
    requireSame("a copy differs", describe(this.doc), describe(copy));
    this.compare("a copy differs", this.view(), copy);
    this.copied = A.save(this.doc);
  }
  listConflicts(doc) { // of all maps and lists. A lookup is slow, so only the start of a long list is read.
    // The nested objects of a clone still belong to its original, which is freed.
    const objects = this.isClone ? [doc] : this.paths(doc, []).map((path) => path.reduce((object, key) => object[key], doc));
    const listKeys = (object) => (Array.isArray(object) ? [...object.keys()].slice(0, 10) : Object.keys(object).sort());
    return objects.flatMap((object) => listKeys(object).map((key) => [key, A.getConflicts(object, key)])).filter(([, values]) => values);
  }
  synchronize(copy) {
    let [mine, theirs, question, answer] = [A.initSyncState(), A.initSyncState()];
    for (let round = 0; round < 20; round++) {
      [theirs, question] = A.generateSyncMessage(copy, theirs);
      if (question) [this.doc, mine] = A.receiveSyncMessage(this.doc, mine, question);
      [mine, answer] = A.generateSyncMessage(this.doc, mine);
      if (answer) [copy, theirs] = A.receiveSyncMessage(copy, theirs, answer);
      if (!question && !answer) return copy;
    }
    throw new Error("the sync protocol has not ended after 20 rounds");
  }
  diff(_, pick) { // Applies the patches between two versions to plain data, as an editor does.
    if (A.Text || !A.diff || !this.versions.length) return false;
    const versions = [{ version: A.getHeads(this.doc), view: this.view() }, ...this.versions];
    const from = pick(versions, this.versions.length), to = pick(versions);
    this.followPatches("a diff", from.view, to.view, A.diff(this.doc, from.version, to.version));
  }
  followPatches(source, from, to, patches) {
    const patched = this.patchView(from, patches);
    if (to.text.includes("\ufffc")) patched.marks = to.marks; // no patch gives the marks of a block
    requireSame(`the patches of ${source} give another document`, to, patched);
  }
  patchView(from, patches) {
    const data = structuredClone({ ...from.map, list: from.list ?? [] }), letters = readLetters(from);
    for (const patch of JSON.parse(JSON.stringify(patches))) {
      if (patch.path[0] === "text") this.patchText(letters, patch);
      else this.patchData(data, patch);
    }
    return { ...this.show(data), ...showText(letters) };
  }
  patchText(letters, { action, path: [, retain, inBlock], value, values, length = 1, marks, ...unmarked }) {
    const format = ({ start, end, name, value = null }) => patchArray(letters, [{ retain: start }, { retain: end - start, attributes: { [name]: value } }]);
    if (inBlock !== undefined) return letters;
    if (action === "mark") marks.forEach(format);
    if (action === "unmark") format(unmarked);
    if (action === "del") letters.splice(retain, length);
    if (action === "splice" || action === "insert") patchArray(letters, [{ retain }, { insert: value ?? "\ufffc".repeat(values.length), attributes: marks }]);
    return letters;
  }
  patchData(data, { path: [key, ...path], ...patch }) { // Returns the new data.
    const { action, value, values, length = 1 } = patch;
    if (typeof data === "string" && !path.length) return showText(this.patchText(readLetters({ text: data }), { ...patch, path: ["", key] })).text;
    if (typeof data !== "object" || data === null) throw new Error(`the path of a patch leads to no object: ${JSON.stringify(patch)}`);
    if (path.length) data[key] = this.patchData(data[key], { ...patch, path });
    else if (action === "put") data[key] = value;
    else if (action === "inc") data[key] += value;
    else if (action === "insert") data.splice(key, 0, ...values);
    else if (action === "del" && Array.isArray(data)) data.splice(key, length);
    else if (action === "del") delete data[key];
    return data;
  }
  abort(value, pick) { // An exception in a change rolls it back.
    const stop = new Error("stop"), before = this.view();
    try {
      A.change(this.doc, { time: 0 }, (doc) => {
        this.pickChange(value || "-", pick)(doc);
        throw stop;
      });
    } catch (error) {
      if (error !== stop) throw error;
    }
    this.compare("an aborted change has left a trace", before, this.load(A.save(this.doc)));
  }
  cursor(_, pick) {
    if (A.Text || !A.getCursor || !this.doc.text) return false;
    const [index] = pickRange(this.doc.text, pick), cursor = A.getCursor(this.doc, ["text"], index);
    requireSame("a new cursor is elsewhere", { index }, { index: A.getCursorPosition(this.doc, ["text"], cursor) });
    if (this.lastCursor && A.getCursorPosition(this.doc, ["text"], this.lastCursor) > this.doc.text.length) throw new Error("a cursor is beyond the end");
    this.lastCursor = cursor;
  }
  read(_, pick) {
    const view = this.view(), same = (name, expected, actual) => requireSame("two ways of reading disagree", { [name]: expected }, { [name]: actual });
    if (A.toJS) same("toJS", this.show(this.doc), this.show(A.toJS(this.doc)));
    if (!A.Text && view.text && !view.text.includes("\ufffc")) {
      const letters = readLetters(view), [index] = pickRange(view.text, pick);
      if (A.spans) same("spans", showText(letters), showText(A.spans(this.doc, ["text"]).map((span) => ({ insert: span.value, attributes: span.marks }))));
      if (A.marksAt) same("marksAt", listRuns([letters[index]]), listRuns([{ ...letters[index], attributes: A.marksAt(this.doc, ["text"], index) }]));
    }
    if (!A.Text && A.spans && view.text?.includes("\ufffc")) { // a block has no marks in the spans
      const texts = A.spans(this.doc, ["text"]).filter((span) => span.type === "text").map((span) => ({ insert: span.value, attributes: span.marks }));
      same("spans around blocks", showText(readLetters(view).filter((letter) => letter.insert !== "\ufffc")), showText(texts));
    }
    const { list } = this.doc, index = pick(list.length + 1);
    // Automerge does not say whether a search for a number finds a counter with that value.
    const isAmbiguous = list.some((one) => one instanceof A.Counter && one.value === list[index]);
    const item = isAmbiguous || typeof list[index] === "object" ? "none" : list[index] ?? "none";
    const use = pick([(items) => [...items], (items) => items.slice(index), (items) => items.indexOf(item), (items) => items.includes(item), (items) => [...items.entries()]]);
    this.doc = A.change(this.doc, (doc) => same("the list inside a change", JSON.parse(JSON.stringify(use(list))), JSON.parse(JSON.stringify(use(doc.list)))));
  }
  pickChange(value, pick) {
    return pick([
      (doc) => this.put(doc, value, pick),
      (doc) => this.put(doc.list, value, pick),
      (doc) => this.write(doc, value, pick),
      (doc) => this.drop(doc, pick),
      (doc) => this.drop(doc.list, pick),
      (doc) => !A.Text && doc.text && A.splice(doc, ["text"], ...pickRange(doc.text, pick), ""),
    ]);
  }
  edit_old(value, pick) { // Makes a change that is concurrent to the replica's later ones.
    if (!A.changeAt || !this.versions.length || value === "") return false;
    const before = this.doc, change = this.pickChange(value, pick), { version } = pick(this.versions);
    this.shown = null;
    this.doc = A.changeAt(before, version, { time: 0 }, (doc) => { change(doc); }).newDoc;
    return this.send(A.getChanges(before, this.doc));
  }

  receive({ changes, saved }) {
    this.remember(); // only for edit_old, revisit, diff, old_calls, empty_change, inspect
    if (saved && A.loadIncremental) this.doc = A.loadIncremental(this.doc, saved);
    else this.apply(changes ?? A.getAllChanges(A.load(saved)));
  }
  reload() {
    // Before version 2, a saved document omits the changes that wait for others, and nothing promises otherwise.
    if (!A.loadIncremental && Object.keys(A.Backend.getMissingDeps(A.Frontend.getBackendState(this.doc))).length) return;
    const saved = A.save(this.doc);
    this.close();
    this.doc = this.load(saved);
  }
  show({ text, list, ...map }) { return JSON.parse(JSON.stringify({ map, text: String(text), list: list?.length ? list : undefined })); }
  listMarks(doc) {
    const marks = A.Text || !doc.text ? [] : A.marks(doc, ["text"]);
    const attributesAt = (index) => Object.fromEntries(marks.filter(({ start, end }) => start <= index && index < end).map((mark) => [mark.name, mark.value]));
    const delta = marks.length ? doc.text.split("").map((insert, index) => ({ insert, attributes: attributesAt(index) })) : [];
    return listRuns(delta);
  }
  showMarked(doc) {
    const view = this.show(doc);
    Object.assign(view, usedFields({ marks: this.listMarks(doc) })); // only for mark, unmark, rich_edits, rich_calls, set_spans
    return view;
  }
  view() {
    const view = this.showMarked(this.doc);
    this.shown = view; // only for edit_old, revisit, diff, old_calls, empty_change, inspect
    return view;
  }
}

function changesOf(before, after) {
  return A.getLastLocalChange ? [A.getLastLocalChange(after)] : A.getChanges(before, after);
}

function isCollection(value) {
  return Array.isArray(value) || value?.constructor === Object;
}

serve(AutomergeReplica);
