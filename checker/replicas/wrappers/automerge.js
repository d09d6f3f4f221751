// A replica of Automerge. After `npm install @automerge/automerge` (or the older `automerge`):
// precede check --program "node FILE". With version 2, the argument next selects the interface that has marks.

let A, origin;

class AutomergeReplica {
  static operations = ["set", "overwrite", "remove", "insert", "append", "delete", "snapshot", "batch"];
  static groups = [
    ["set", "overwrite", "remove", "map_edits", "nest", "nested_put", "nested_nest", "nested_remove", "counter", "increment"],
    ["insert", "append", "delete", "text_edits", "mark", "unmark"],
    ["list_insert", "list_nest", "list_set", "list_delete", "list_edits", "nested_put", "nested_nest", "nested_remove"],
  ];
  static moreOperations = [...this.groups.flat(), "difference", "fork", "revisit", "edit_old"];
  static snapshots = ["snapshot"];
  static batches = ["batch"];
  static differences = ["difference"];
  static localEffects = listPlainEdits(this.moreOperations);
  static idempotent = true;
  static jumps = 0; // all changes have the time 0
  static async setup() {
    A = await library("@automerge/automerge", "automerge");
    if (process.argv.includes("next")) A = A.next ?? A;
    // A position in an A.Text counts elements, which its string does not show.
    if (A.Text) for (const name of ["insert", "delete"]) delete this?.localEffects?.[name]; // only for localEffects
    // All replicas start from one change, so that they edit the same text and list. Since 3.0, a string is a text.
    const empty = A.init("ff");
    origin = changesOf(empty, A.change(empty, { time: 0 }, (doc) => { [doc.text, doc.list] = [A.Text ? new A.Text() : "", []]; }));
  }

  constructor(me) {
    this.actor = me.toString(16).padStart(2, "0");
    this.own = []; // only for batch
    this.versions = []; // only for edit_old
    this.seen = []; // only for revisit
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
    if (A.changeAt) this.versions.push(A.getHeads(before)); // only for edit_old
    this.doc = A.change(before, { time: 0 }, (doc) => { change(doc); });
    return this.doc === before ? null : this.send(changesOf(before, this.doc));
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
  format(pick, change) {
    if (A.Text || !A.mark || !this.doc.text) return false;
    const [start, length] = pickRange(this.doc.text, pick), [name, expand] = pick([["bold", "after"], ["link", "none"], ["note", "both"]]);
    return this.edit((doc) => change(doc, { start, end: start + length, expand }, name));
  }

  set(value) { return value !== "" && this.edit((doc) => { doc[value] = value; }); }
  overwrite(value) { return this.edit((doc) => { doc.x = value; }); }
  remove(_, pick) {
    const keys = this.keys().reverse();
    return keys.length > 0 && this.edit((doc) => delete doc[pick(keys)]);
  }
  nest(value, pick) { return this.edit((doc) => this.put(doc, this.create(value, pick), pick)); }
  nested_put(value, pick) { return this.editNested(pick, (object) => this.put(object, value, pick)); }
  nested_nest(value, pick) { return this.editNested(pick, (object) => this.put(object, this.create(value, pick), pick)); }
  nested_remove(_, pick) { return this.editNested(pick, (object) => this.drop(object, pick)); }
  counter(_, pick) { return !(this.doc.count instanceof A.Counter) && this.edit((doc) => { doc.count = new A.Counter(pick(10)); }); }
  increment(_, pick) { return this.doc.count instanceof A.Counter && this.edit((doc) => doc.count.increment(pick([1, 2, -1]))); }
  insert(value, pick) { return (value !== "" || !A.Text) && this.edit((doc) => this.write(doc, value, pick)); }
  append(value) {
    const { length } = this.doc.text;
    return (value !== "" || !A.Text) && this.edit((doc) => (A.Text ? doc.text.insertAt(length, value) : A.splice(doc, ["text"], length, 0, value)));
  }
  delete(_, pick) {
    const { text } = this.doc;
    return text.length > 0 && this.edit((doc) => (A.Text ? doc.text.deleteAt(pick(text.length)) : A.splice(doc, ["text"], ...pickRange(text, pick), "")));
  }
  mark(value, pick) { return this.format(pick, (doc, range, name) => A.mark(doc, ["text"], range, name, pick([true, value]))); }
  unmark(_, pick) { return this.format(pick, (doc, range, name) => A.unmark(doc, ["text"], range, name)); }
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
  }
  revisit(_, pick) { // Looks at a version that an earlier call has kept.
    if (!A.view) return false;
    if (this.seen.length) {
      const { version, view } = pick(this.seen);
      requireSame(view, this.show(A.view(this.doc, version)));
    }
    this.seen.push({ version: A.getHeads(this.doc), view: this.show(this.doc) });
  }
  edit_old(value, pick) { // Makes a change that is concurrent to the replica's later ones.
    if (!this.versions.length || value === "") return false;
    const before = this.doc, change = pick([(doc) => this.put(doc, value, pick), (doc) => this.put(doc.list, value, pick), (doc) => this.write(doc, value, pick)]);
    this.doc = A.changeAt(before, pick(this.versions), { time: 0 }, (doc) => { change(doc); }).newDoc;
    return this.send(A.getChanges(before, this.doc));
  }

  receive({ changes, saved }) {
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
  listMarks() {
    const marks = A.Text || !A.marks ? [] : A.marks(this.doc, ["text"]);
    const attributesAt = (index) => Object.fromEntries(marks.filter(({ start, end }) => start <= index && index < end).map((mark) => [mark.name, mark.value]));
    const delta = marks.length ? this.doc.text.split("").map((insert, index) => ({ insert, attributes: attributesAt(index) })) : [];
    return listRuns(delta);
  }
  view() {
    const view = this.show(this.doc);
    Object.assign(view, usedFields({ marks: this.listMarks() })); // only for mark, unmark
    return view;
  }
}

function changesOf(before, after) {
  return A.getLastLocalChange ? [A.getLastLocalChange(after)] : A.getChanges(before, after);
}

function isCollection(value) {
  return Array.isArray(value) || (typeof value === "object" && value !== null && !(value instanceof A.Counter));
}

serve(AutomergeReplica);
