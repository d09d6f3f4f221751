// The rest of the interface of Automerge 2 and 3: all methods of its proxies, patches, history, and the ways to save.

class WholeAutomergeReplica extends AutomergeReplica {
  static groups = [
    ...extendGroups(super.groups, { map_edits: ["map_calls"], text_edits: ["text_calls"], mark: ["rich_calls"], list_set: ["list_calls"] }),
    ["map_calls", "list_calls", "extreme", "read_draft"],
    ["rich_calls", "text_calls", "mark", "embed", "set_spans", "cursors", "misplace"],
  ];
  static moreOperations = [...new Set([...super.moreOperations, ...this.groups.flat(), "rename", "empty_change", "old_calls", "replay", "inspect", "long_history"])];
  static async setup() {
    await super.setup();
    if (!A.loadIncremental) [this.groups, this.moreOperations] = [super.groups, super.moreOperations];
  }

  toData(value) { return JSON.parse(JSON.stringify(value) ?? "null"); }
  // A check may come inside the change or after it.
  find(path) { return path.reduce((object, key) => object[key], this.draft ?? this.doc); }
  build(value, pick) { // Returns a value to store, and its JSON.
    const special = [new Date(-1234), { x: new A.Counter(1) }, [new Date(5)], [[value]], A.Text ? new A.Text("ab") : A.ImmutableString ? new A.ImmutableString(value) : value];
    const item = pick(4) === 3 ? pick(special) : pickData(value, pick);
    return [item, this.toData(item)];
  }
  callMap(path, value, pick) {
    const map = this.find(path), key = pickKey(pick), [item, data] = this.build(value, pick), way = pick(["assigning", "assigning", "deleting"]);
    if (way === "deleting") delete map[key];
    else map[key] = item;
    return () => requireResult(`${way} a key`, way === "deleting" ? null : data, this.toData(this.find([...path, key])));
  }
  callList(path, value, pick) {
    const list = this.find(path), old = this.toData(list), [at, count] = pickPart(old, pick), [item, data] = this.build(value, pick);
    return makeCall(list, "List", () => this.toData(this.find(path)), [
      ["push", [item, value], [...old, data, value]], ["unshift", [item, value], [data, value, ...old]], ["insertAt", [at, item], replacePart(old, at, 0, [data])],
      ["splice", [at, count, item, value], replacePart(old, at, count, [data, value])], ["splice", [at], old.slice(0, at)], ["pop", [], old.slice(0, -1)], ["shift", [], old.slice(1)],
      count > 0 && ["deleteAt", [at, count], replacePart(old, at, count)], count > 0 && ["fill", [item, at, at + count], [...old].fill(data, at, at + count)],
    ], pick);
  }
  callText(path, value, pick) {
    const text = this.find(path), old = String(text), [at, count] = pickPart(old, pick), string = pickString(value, pick), read = () => String(this.find(path));
    if (A.Text) { // its positions count elements
      if (text.length !== old.length) return undefined;
      return makeCall(text, "Text", read, [["insertAt", [at, "p", "q"], replacePart(old, at, 0, "pq")], count > 0 && ["deleteAt", [at, count], replacePart(old, at, count)], count > 0 && ["set", [at, "r"], replacePart(old, at, 1, "r")]], pick);
    }
    const replaced = replacePart(old, at, count, string), start = count && A.getCursor && pick(3) === 2 ? A.getCursor(this.draft, [...path], at) : at;
    const depth = pick(path.length); // the path may also start at a nested object
    return makeCall(A, "Automerge", read, [
      ["splice", [this.find(path.slice(0, depth)), path.slice(depth), at, 0, string], replacePart(old, at, 0, string)], ["splice", [this.draft, [...path], start, count, string], replaced],
      A.updateText && ["splice", [this.draft, [...path], at + count, -count], replacePart(old, at, count)],
      !old.includes("\ufffc") && ["updateText", [this.draft, [...path], replaced], replaced],
    ], pick);
  }
  callRichText(value, pick) {
    const { text } = this.draft;
    if (!text || pick(2)) return this.callText(["text"], value, pick);
    const { start, length, name, value: mark } = pickMark(text, value, pick), range = { start, end: start + length, expand: pick(["none", "before", "after", "both"]) };
    const read = () => ({ text, ...usedFields({ marks: this.listMarks(this.find([])) }) }), old = read();
    const patch = (item) => showText(patchArray(readLetters(old), [{ retain: start }, { retain: length, attributes: { [name]: item } }]));
    return makeCall(A, "Automerge", read, [["mark", [this.draft, ["text"], range, name, mark], patch(mark)], ["unmark", [this.draft, ["text"], range, name], patch(null)]], pick);
  }
  callBelow(path, value, pick) {
    const object = this.find(path), isText = (one) => (A.Text ? Boolean(one?.toSpans) : typeof one === "string");
    if (isText(object)) return this.callText(path, value, pick);
    if (object instanceof A.Counter) return makeCall(object, "Counter", () => this.find(path).value, [["increment", [2], object.value + 2], ["decrement", [3], object.value - 3]], pick);
    const isList = Boolean(object.insertAt), key = isList ? pick(object.length + 1) : pick(["x", "y"]), child = pick(3) ? object[key] : null;
    const isEditable = isText(child) || child instanceof A.Counter || (child && typeof child === "object" && A.getObjectId(child));
    if (isEditable) return this.callBelow([...path, key], value, pick);
    return isList ? this.callList(path, value, pick) : this.callMap(path, value, pick);
  }
  withDraft(change) {
    return (draft) => {
      this.draft = draft;
      change();
      this.draft = null;
    };
  }
  editByCalls(pick, call) {
    const more = extendPicks(pick), changes = [];
    repeatCalls(more, (change) => changes.push(...(this.edit(this.withDraft(change))?.changes ?? [])), () => call(more));
    return { changes };
  }

  map_calls(value, pick) { return this.editByCalls(pick, (more) => this.callBelow([], value, more)); }
  list_calls(value, pick) { return this.editByCalls(pick, (more) => this.callBelow(["list"], value, more)); }
  text_calls(value, pick) { return this.editByCalls(pick, (more) => this.callText(["text"], value, more)); }
  rich_calls(value, pick) { return !A.Text && this.editByCalls(pick, (more) => this.callRichText(value, more)); }
  old_calls(value, pick) { // Edits an earlier version in a copy. Inside the change, it must look as it did then.
    if (!A.changeAt || !this.versions.length) return false;
    const more = extendPicks(pick), { version, view: { marks, ...view } } = more(this.versions), path = view.text ? ["text"] : view.list ? ["list"] : [];
    let expected;
    const { newDoc, newHeads } = A.changeAt(A.load(A.save(this.doc), { actor: more(["00", "aa"]), allowMissingChanges: true }), version, { time: 0 }, this.withDraft(() => {
      requireSame("changeAt starts from another document", view, this.show(this.draft));
      for (let left = more(4); left > 0; left--) (marks ? this.callRichText(value, more) : this.callBelow(path, value, more))?.();
      expected = this.show(this.draft);
    }));
    if (newHeads) requireSame("changeAt stores another document", expected, this.show(A.view(newDoc, newHeads)));
    if (more(4) === 3) this.compare("the result of changeAt differs from its saved form", this.showMarked(newDoc), this.load(A.save(newDoc)));
    A.free(newDoc);
  }
  extreme(_, pick) {
    const numbers = [["an Int", new A.Int(-(2 ** 40))], ["a Uint", new A.Uint(2 ** 40)], ["a Float64", new A.Float64(3)], ["a counter", new A.Counter(2 ** 40)]];
    const [what, key, value] = pickExtreme(pick, ["a date", new Date(pick([0, -1, 2 ** 42]))], ...numbers), data = { [key]: value, list: [value, { [key]: value }] };
    if (what === "a huge number") return false; // an integer has 64 bits
    const stored = value instanceof A.Counter ? value : value.value ?? value; // a number is read without its type
    const doc = pick(2) ? A.from(data) : A.change(A.init(), (draft) => { Object.assign(draft, data); }), copy = A.load(A.save(doc));
    for (const one of [doc, copy]) {
      requireResult(`storing ${what}`, stored, one[key]);
      requireResult(`storing ${what} in a list`, [stored, { [key]: stored }], one.list);
      A.free(one);
    }
  }
  read_draft(_, pick) { // Inside a change, a list must answer as an array does.
    const { list } = this.doc, index = pick(list.length + 1), item = typeof list[index] === "string" ? list[index] : "none", isAt = (_, i) => i === index;
    const [method, ...values] = pick([
      ["at", index], ["slice", -index], ["concat", [1]], ["indexOf", item, index], ["lastIndexOf", item], ["keys"], ["values"], ["map", (one, i) => [one, i]],
      ...["find", "findIndex", "filter", "some", "every"].map((name) => [name, isAt]), ["reduce", (all, one) => [all, one], 0],
      ["pop"], ["shift"], ["splice", index, Math.min(2, list.length - index)], ["push", 1], ["unshift", 1],
    ]);
    const use = (items) => {
      const result = items[method](...values);
      return this.toData(result?.next ? [...result] : result);
    };
    return this.edit((draft) => draft.list[method] && requireSame("a list inside a change differs from an array", { [method]: use([...list]) }, { [method]: use(draft.list) }));
  }
  showSpans(spans) {
    const hasMarks = A.updateSpans.length > 3;
    const delta = spans.map((span) => (span.type === "text" ? { insert: span.value, attributes: hasMarks && span.marks } : { insert: "\ufffc" }));
    return { ...showText(delta), blocks: spans.filter((span) => span.type === "block").map((span) => span.value) };
  }
  set_spans(value, pick) { // Rewrites the spans, with their marks and the attributes of blocks.
    if (A.Text || !A.updateSpans) return false;
    const spans = this.toData(A.spans(this.doc, ["text"])), hasMarks = A.updateSpans.length > 3;
    const block = { type: "block", value: { level: pick(3), parents: pick([[], ["a"], ["a", "b"]]), attrs: pick([{}, { x: value }]) } };
    const text = { type: "text", value: pickString(value, pick) || "-", ...(hasMarks && pick(2) && { marks: { bold: true } }) };
    spans.splice(...pickPart(spans, pick), ...pick([[text], [block], [block, text], []]));
    const update = this.edit((draft) => A.updateSpans(draft, ["text"], spans));
    requireSame("updateSpans gives other spans", this.showSpans(spans), this.showSpans(A.spans(this.doc, ["text"])));
    return update;
  }
  cursors(_, pick) { // Cursors keep their order, and mean the same in a loaded copy.
    if (A.Text || !A.getCursor) return false;
    const locate = (doc) => ({ positions: (this.positions ?? []).map((cursor) => A.getCursorPosition(doc, ["text"], cursor)) });
    const found = locate(this.doc), copy = this.load(A.save(this.doc)), move = pick(["after", "before"]);
    requireSame("cursors have changed their order", { positions: [...found.positions].sort((a, b) => a - b) }, found);
    requireSame("cursors are elsewhere in a copy", found, locate(copy));
    A.free(copy);
    this.positions = [...this.doc.text.matchAll(/./gsu)].slice(0, 12).map(({ index }) => A.getCursor(this.doc, ["text"], index, move));
  }
  misplace(value, pick) { // Edits inside a surrogate pair or beyond the end. Whatever that does, it must be saved.
    if (A.Text) return false;
    let doc = A.from({ text: "😀a😀", list: [1, 2, 3] });
    const at = pick(8), change = pick([
      (draft) => A.splice(draft, ["text"], at, pick([0, 2, -2]), value), (draft) => A.mark(draft, ["text"], { start: at, end: at + pick(3) }, "bold", true),
      (draft) => draft.list.splice(at, 2, value), (draft) => draft.list.push(value, undefined),
    ]);
    isRefused(() => { doc = A.change(doc, (draft) => { change(draft); }); });
    this.compare("a copy differs after a misplaced edit", this.showMarked(doc), A.load(A.save(doc)));
    A.free(doc);
  }
  rename(_, pick) { // Goes on with a new actor, as after a restart. It sorts before, between or after the others.
    this.renames = (this.renames ?? 0) + 1;
    this.actor = pick(["00", "01", "fe"]) + this.renames.toString(16).padStart(4, "0") + this.actor.slice(-2);
    if (pick(2)) this.fork();
    else this.reload();
  }
  empty_change(value, pick) {
    this.remember();
    this.doc = A.emptyChange(this.doc, { message: value, time: pick([0, 2 ** 31, -1]) });
    return this.send([A.getLastLocalChange(this.doc)]);
  }
  replay(_, pick) { // Gives all changes to a new document in portions. Its patches and incremental saves must follow.
    const more = extendPicks(pick), way = more(["applyChanges", "loadIncremental", "encodeChange", "shuffling"]), patches = [], saves = [], view = this.view();
    const changes = way === "shuffling" ? shuffle(A.getAllChanges(this.doc), more) : [...A.getAllChanges(this.doc)], follower = more(["patches", "saves", "applyPatches"]);
    let copy = A.init({ actor: "aa", freeze: more([false, false, true]), patchCallback: (some) => { patches.push(...[some].flat()); } });
    while (changes.length) {
      const some = changes.splice(0, 1 + more(changes.length)), old = copy, before = this.show(old);
      if (way === "loadIncremental") copy = A.loadIncremental(copy, Buffer.concat(some));
      else [copy] = A.applyChanges(copy, way === "encodeChange" ? some.map((change) => A.encodeChange(A.decodeChange(change))) : some);
      requireSame("an earlier document has changed", before, this.show(old));
      if (follower === "saves" && A.saveIncremental) saves.push(more(3) ? A.saveIncremental(copy) : A.save(copy));
    }
    this.compare(`a copy by ${way} differs`, view, copy);
    if (saves.length) this.compare("incremental saves give another document", view, A.load(Buffer.concat(saves)));
    if (A.Text || follower === "saves") return;
    if (follower === "patches" || !A.applyPatches) this.followPatches("patchCallback", { map: {}, text: "" }, view, patches);
    else if (!patches.some(({ action, path }) => action === "insert" && path[0] === "text")) {
      const patched = A.change(A.init("aa"), (draft) => A.applyPatches(draft, patches));
      requireSame("applyPatches gives another document", omitKey(view, "marks"), this.show(patched));
      A.free(patched);
    }
  }
  long_history(_, pick) { // Builds a history of another document that outgrows the nodes of trees, and caches.
    const more = extendPicks(pick), keys = 1 + more(4), branches = more([0, 2, 20]);
    let doc = A.init("aa"), count = 0;
    const write = (one, prefix) => A.change(one, { time: 0 }, (draft) => { for (let key = 0; key < keys; key++) draft[prefix + key] = count++; });
    const overwrite = () => { for (let left = more(30); left > 0; left--) doc = write(doc, "k"); };
    overwrite();
    for (const branch of Array.from({ length: branches }, (_, i) => write(write(A.clone(doc, `bb${10 + i}`), `b${i}-`), `c${i}-`))) {
      doc = A.merge(doc, branch);
      A.free(branch);
    }
    if (branches) overwrite();
    const heads = A.getHeads(doc), old = this.toData(doc), stored = A.load(A.save(doc), { actor: "cc" });
    doc = write(doc, "k");
    const [follower] = A.applyChanges(stored, [A.getLastLocalChange(doc)]), copy = A.load(A.save(follower));
    requireResult("copying a long history", this.toData(doc), this.toData(copy));
    if (A.view && heads.length) requireResult("viewing a version of a long history", old, this.toData(A.view(doc, heads)));
    for (const one of [doc, follower, copy]) A.free(one);
  }
  inspect(_, pick) { // Uses the functions that describe the history and its versions.
    if (!this.versions.length) return false;
    const { version, view } = pick(this.versions), old = A.view(this.doc, version), way = pick(["toJS", "marks", "diff", "history", "changes", "from"]);
    if (way === "toJS") requireSame("toJS of an old version differs", { view: this.show(old) }, { view: this.show(A.toJS(old)) });
    if (way === "marks") requireSame("an old version has changed", view, this.showMarked(old));
    if (way === "diff" && A.diff && !A.Text) this.followPatches("a diff", { map: {}, text: "" }, view, A.diff(this.doc, [], version));
    if (way === "history") this.compare("the end of getHistory differs", this.view(), A.getHistory(this.doc).at(-1).snapshot);
    if (way === "changes") this.compare("getChanges gives another document", this.view(), A.applyChanges(A.clone(old), A.getChanges(old, this.doc))[0]);
    if (way === "from") this.compare("a document from toJS differs", this.show(this.doc), A.from(A.toJS(this.doc)));
    if (A.hasHeads) requireResult("hasHeads", true, A.hasHeads(this.doc, version));
    if (A.inspectChange) requireResult("inspectChange", version[0], A.inspectChange(this.doc, version[0]).hash);
    if (A.stats) requireResult("stats", A.getAllChanges(this.doc).length, A.stats(this.doc).numChanges);
  }
}

serve(WholeAutomergeReplica);
