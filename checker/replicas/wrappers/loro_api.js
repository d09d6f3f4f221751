// The rest of the interface of Loro 1: all methods of its containers, branches, options, and the ways to export.

class WholeLoroReplica extends LoroReplica {
  static groups = [
    ...extendGroups(super.groups, { nest: ["map_calls"], text_edits: ["text_calls"], mark: ["rich_calls"], list_edits: ["list_calls"], movable_edits: ["movable_calls"], tree_edit: ["tree_calls"] }),
    ["map_calls", "list_calls", "attach", "extreme"],
    ["tree_create", "tree_calls", "tree_move", "tree_delete"],
    ["movable_insert", "movable_calls", "movable_move", "movable_set", "movable_delete"],
  ];
  static moreOperations = [...new Set([...super.moreOperations, ...this.groups.flat(), "configure", "edit_old", "undo_options", "undo_group", "undo_shared", "misplace", "deep_events", "twin", "replay", "shallow", "slice", "travel", "inspect"])];
  static async setup() {
    await super.setup();
    if (L.LoroMovableList && !L.LoroDoc?.prototype.export) [this.groups, this.moreOperations] = [super.groups, super.moreOperations];
  }

  buildContainer(pick) {
    const common = [L.LoroMap, L.LoroText, L.LoroList, L.LoroMovableList];
    return new (pick([...common, L.LoroTree, L.LoroCounter ?? L.LoroMap, ...common]))();
  }
  callMap(map, value, pick) {
    const old = map.toJSON(), key = pickKey(pick), data = pickData(value, pick), child = this.buildContainer(pick), nested = { ...old, [key]: this.toData(child) };
    if (pick(6) === 5 && "ensureMergeableMap" in map && map.isAttached()) return this.call(map[`ensureMergeable${child.kind()}`](`shared${child.kind()}`), value, pick);
    return makeCall(map, "Map", () => map.toJSON(), [
      ["set", [key, data], { ...old, [key]: data }], ["delete", [key], omitKey(old, key)],
      ["setContainer", [key, child], nested], !(key in old) && ["getOrCreateContainer", [key, child], nested],
    ], pick);
  }
  callList(list, value, pick) {
    const old = list.toJSON(), [at, count] = pickPart(old, pick), data = pickData(value, pick), child = this.buildContainer(pick), empty = this.toData(child);
    const isItem = at < old.length, to = isItem && pick(old.length), move = isItem && ["move", [at, to], replacePart(replacePart(old, at, 1), to, 0, [old[at]])];
    return makeCall(list, list.kind(), () => list.toJSON(), [
      ["insert", [at, data], replacePart(old, at, 0, [data])], ["push", [data], [...old, data]], ["delete", [at, count], replacePart(old, at, count)],
      ["insertContainer", [at, child], replacePart(old, at, 0, [empty])], ["pushContainer", [child], [...old, empty]],
      count > 2 ? ["clear", [], []] : ["pop", [], old.slice(0, -1)], move, move,
      isItem && ["set", [at, data], replacePart(old, at, 1, [data])], isItem && ["setContainer", [at, child], replacePart(old, at, 1, [empty])],
    ], pick);
  }
  callText(text, value, pick) {
    const old = text.toString(), [at, count] = pickPart(old, pick), string = pickString(value, pick);
    const [inserted, deleted, replaced] = [replacePart(old, at, 0, string), replacePart(old, at, count), replacePart(old, at, count, string)];
    const [byte, bytes] = [old.slice(0, at), old.slice(at, at + count)].map((part) => Buffer.byteLength(part)), isAttached = text.isAttached();
    return makeCall(text, "Text", () => text.toString(), [
      ["insert", [at, string], inserted], ["delete", [at, count], deleted], ["push", [string], old + string], ["splice", [at, count, string], replaced],
      ["insertUtf8", [byte, string], inserted], ["deleteUtf8", [byte, bytes], deleted],
      isAttached && [pick(["update", "updateByLine"]), [replaced], replaced],
      isAttached && ["applyDelta", [[{ retain: at }, { delete: count }, { insert: string }]], replaced],
    ], pick);
  }
  callRichText(text, value, pick) {
    if (!text.length || pick(2)) return this.callText(text, value, pick);
    const { start, length, name, value: mark } = pickMark(text.toString(), value, pick), range = { start, end: start + length }, old = text.toDelta();
    const patch = (item) => showText(patchArray(listLetters(old), [{ retain: start }, { retain: length, attributes: { [name]: item } }]));
    return makeCall(text, "Text", () => showText(text.toDelta()), [["mark", [range, name, mark], patch(mark)], ["unmark", [range, name], patch(null)]], pick);
  }
  callTree(tree, value, pick) {
    const nodes = this.nodes(tree.roots()), way = nodes.length ? pick(["create", "move", "create", "move", "data", "delete"]) : "create";
    let node = way === "create" ? undefined : pick(nodes);
    if (way === "data") return this.callBelow(node.data, value, pick);
    const below = node ? this.nodes([node]).map(({ id }) => id) : [];
    const parent = way === "delete" ? node.parent() : pick(2) ? pick([undefined, ...nodes.filter(({ id }) => !below.includes(id))]) : undefined;
    const read = () => (parent ? parent.children() ?? [] : tree.roots()).map(({ id }) => id);
    const others = read().filter((id) => id !== node?.id), index = pick(3) ? pick(others.length + 1) : undefined;
    if (way === "create") node = parent ? parent.createNode(index) : tree.createNode(undefined, index);
    else if (way === "delete") tree.delete(node.id);
    else if (pick(2)) node.move(parent, index);
    else tree.move(node.id, parent?.id, index);
    const children = way === "delete" ? others : replacePart(others, index ?? others.length, 0, [node.id]);
    return () => requireSame(`Tree.${way} goes wrong`, { children }, { children: read() });
  }
  call(container, value, pick) {
    switch (container.kind?.() ?? "Counter") {
      case "Map": return this.callMap(container, value, pick);
      case "Text": return this.callText(container, value, pick);
      case "Tree": return this.callTree(container, value, pick);
      case "Counter": return makeCall(container, "Counter", () => container.value, [["increment", [2], container.value + 2], ["decrement", [0.5], container.value - 0.5]], pick);
      default: return this.callList(container, value, pick);
    }
  }
  callBelow(root, value, pick) { return this.call(pick(2) ? pick([root, ...this.descend(root)]) : root, value, pick); }
  callAny(doc, view, value, pick) { // prefers the data that the run has used
    const getters = { text: "getText", list: "getList", movable: "getMovableList", tree: "getTree", map: "getMap" };
    const used = Object.keys(getters).filter((name) => Object.keys(view[name] ?? {}).length), name = pick(used.length ? used : Object.keys(getters));
    const root = doc[getters[name]](name);
    return name === "text" && view.marks ? this.callRichText(root, value, pick) : this.callBelow(root, value, pick);
  }
  editByCalls(pick, call) {
    const more = extendPicks(pick), isLabelled = more(4) === 3;
    const transact = (change) => {
      change();
      this.doc.commit(...(isLabelled ? [{ message: more(["a", "é"]), timestamp: 5000 * more(9) }] : [])); // that keeps commits apart
    };
    return this.edit(() => repeatCalls(more, transact, () => call(more)));
  }
  adopt(doc, peer = "99") { // Prepares a copy for edits. It is freed with the replica.
    doc.setPeerId(peer);
    doc.configTextStyle({ bold: { expand: "after" }, link: { expand: "none" }, note: { expand: "both" } }); // only for mark, unmark, rich_edits, rich_calls
    (this.copies ??= []).push(doc);
    return doc;
  }
  close() {
    super.close();
    for (const copy of this.copies?.splice(0) ?? []) copy.free();
  }
  duplicate(doc, way) { // Returns a copy, of which nothing has been read yet. Loro decodes a snapshot lazily.
    if (way === "fork") return this.adopt(doc.fork());
    if (way === "forkAt") return this.adopt(doc.forkAt(doc.frontiers()));
    if (way === "fromSnapshot") return this.adopt(Doc.fromSnapshot(doc.export({ mode: "snapshot" })));
    return this.adopt(this.load(doc.export(way === "shallow-snapshot" ? { mode: way, frontiers: doc.frontiers() } : { mode: way })));
  }
  requireView(complaint, view, doc) { requireSame(complaint, view, this.show(doc)); }
  hasHistory() { return !this.isTrimmed && this.doc.frontiers().length > 0; }
  listVersions() { return [{ version: this.doc.frontiers(), view: this.showOwn() }, ...this.versions]; }

  map_calls(value, pick) { return this.editByCalls(pick, (more) => this.callBelow(this.map, value, more)); }
  list_calls(value, pick) { return this.editByCalls(pick, (more) => this.callBelow(this.list(), value, more)); }
  movable_calls(value, pick) { return this.editByCalls(pick, (more) => this.callBelow(this.movable(), value, more)); }
  tree_calls(value, pick) { return this.editByCalls(pick, (more) => this.callTree(this.tree(), value, more)); }
  text_calls(value, pick) { return this.editByCalls(pick, (more) => this.callText(this.text, value, more)); }
  rich_calls(value, pick) { return this.editByCalls(pick, (more) => this.callRichText(this.text, value, more)); }
  attach(value, pick) { // Edits a container that is in no document, and then inserts it.
    const more = extendPicks(pick), child = this.buildContainer(more), isText = child instanceof L.LoroText;
    for (let left = 1 + more(4); left > 0; left--) (isText ? this.callRichText(child, value, more) : this.call(child, value, more))();
    const read = (one) => this.withoutIds(isText ? showText(one.toDelta()) : { data: one.roots ? this.readNodes(one.roots()) : this.toData(one) }), expected = read(child);
    return this.edit(() => requireSame("attaching changes a container", expected, read(this.map.setContainer("x", child))));
  }
  extreme(_, pick) {
    const [what, key, value] = pickExtreme(pick), doc = this.adopt(new Doc(), pick(["1", "0", "18446744073709551614"]));
    doc.getMap("map").set(key, value);
    if (typeof value === "string") doc.getText("text").insert(0, value);
    doc.commit();
    const copy = this.duplicate(doc, pick(["update", "snapshot", "shallow-snapshot"]));
    requireResult(`storing ${what}`, value, copy.getMap("map").get(key));
    requireResult(`toJSON of ${what}`, { [key]: value }, copy.getMap("map").toJSON());
    if (typeof value === "string") requireResult("storing a text", value, copy.getText("text").toString());
  }
  configure(value, pick) { // None of these may change what a document shows.
    const view = this.showOwn(), [method, ...values] = pick([
      ["setRecordTimestamp", true], ["setChangeMergeInterval", 0], ["setNextCommitMessage", value], ["setNextCommitTimestamp", 1000 * pick(9)], ["commit", { message: value }],
      ["compactChangeStore"], ["freeHistoryCache"], ["freeDiffCalculator"], ["reclaimMemory"], ["setDecodedValueCacheLimit", 1], ["setHideEmptyRootContainers", true],
    ].filter(([name]) => name in this.doc));
    this.doc[method](...values);
    requireSame(`${method} changes the document`, view, this.showOwn());
  }
  batch() { return !this.branches && super.batch(); } // it would lack the updates of the branches
  edit_old(value, pick) { // Edits an earlier version as another peer, and merges that.
    if (!this.hasHistory()) return false;
    const more = extendPicks(pick), { version, view } = more(this.listVersions()), isDetached = more(2);
    const branch = isDetached ? this.doc.fork() : this.doc.forkAt(version), from = branch.oplogVersion();
    if (isDetached) {
      branch.setDetachedEditing(true);
      branch.checkout(version);
    }
    this.branches = (this.branches ?? 0) + 1;
    this.adopt(branch, String(more([0n, 2n ** 63n]) + BigInt(100 * this.branches + Number(this.peer))));
    for (let left = 1 + more(3); left > 0; left--) this.callAny(branch, view, value, more)();
    const update = branch.export({ mode: "update", from });
    this.receive(update);
    if (isDetached) branch.checkoutToLatest();
    if (isDetached) this.requireView("a detached edit gives another document", this.showOwn(), branch);
    return update;
  }
  undo_options(_, pick) {
    const [method, ...values] = pick([["setMergeInterval", 0], ["setMaxUndoSteps", 1 + pick(3)], ["clear"], ["clearRedo"], ["clearUndo"]]);
    if (!this.history?.[method]) return false;
    this.history[method](...values);
    this.hasLostSteps ||= method !== "setMergeInterval";
  }
  rewind() { return !this.hasLostSteps && super.rewind(); }
  undo_shared(_, pick) {
    const more = extendPicks(pick), [doc, peer] = shuffle(["1", "2"], more).map((id) => this.adopt(new Doc(), id)), limit = more([100, 100, 1, 2, 3]);
    const kind = more(["Text", "List", "MovableList", "Map", "Tree", "Counter"].filter((name) => `get${name}` in doc));
    const [own, other] = [doc, peer].map((one) => one[`get${kind}`]("data")), bit = (letter) => 2 ** (letter.charCodeAt(0) - 97);
    const [put, drop, read] = {
      Map: [(map, letter) => map.set(letter, 1), (letter) => own.delete(letter), () => own.keys()],
      Counter: [(count, letter) => count.increment(bit(letter)), (letter) => own.decrement(bit(letter)), () => [..."abcdefghijklmnopq"].filter((letter) => own.value & bit(letter))],
      Tree: [(tree, letter) => tree.createNode().data.set("x", letter), (letter) => own.delete(own.roots()[read().indexOf(letter)].id), () => own.roots().map((node) => node.data.get("x"))],
    }[kind] ?? [(list, letter) => this.put(list, letter, more), (letter) => own.delete(read().indexOf(letter), 1), () => this.toData(own)];
    const history = new L.UndoManager(doc, { mergeInterval: 0, maxUndoSteps: limit }), commit = (edit) => (letter) => { edit(letter); doc.commit(); };
    function addAtPeer(letter) {
      if (more(2)) peer.import(doc.export({ mode: "update" }));
      put(other, letter);
      doc.import(peer.export({ mode: "update" }));
    }
    checkSharedUndo(kind, { add: commit((letter) => put(own, letter)), remove: commit(drop), addAtPeer, read }, history, limit, more);
    history.free();
  }
  misplace(value, pick) { // A copy must survive a call that is refused, and give a peer what it shows.
    if (this.isTrimmed) return false;
    const copy = this.duplicate(this.doc, "fork"), [text, list, tree] = [copy.getText("text"), copy.getMovableList("movable"), copy.getTree("tree")];
    text.insert(0, "😀");
    const at = pick([1, text.length + 1]), unknown = [{ peer: "77", counter: 5 }], node = tree.createNode();
    isRefused(pick([
      () => text.insert(at, value), () => text.delete(at, 1), () => text.mark({ start: 0, end: at }, "bold", true), () => text.applyDelta([{ retain: at }, { insert: value }]),
      () => list.move(0, list.length), () => list.set(list.length, value), () => list.delete(list.length, 1), () => node.move(node.createNode()),
      () => node.createNode(2), () => node.move(undefined, 999), () => copy.checkout(unknown), () => copy.forkAt(unknown),
    ]));
    copy.checkoutToLatest();
    this.requireView("a peer differs after a misplaced call", this.show(copy), this.duplicate(copy, "update"));
  }
  deep_events(_, pick) { // A new document imports and checks out. Plain data follows the events of its nested containers.
    if (!this.hasHistory()) return false;
    const more = extendPicks(pick), copy = this.adopt(new Doc()), mirror = { map: {}, list: [], movable: [] }, events = [];
    const { version } = more(this.listVersions()), early = this.log.slice(0, more(this.log.length + 1));
    copy.subscribe((batch) => { events.push(...batch.events); });
    for (const update of [...early, this.doc.export({ mode: more(["update", "snapshot"]) })]) copy.import(update);
    if (more(2)) copy.checkout(version);
    if (more(2)) copy.checkoutToLatest();
    const kindOf = (item) => item?.id?.split(":").at(-1), start = (item) => (kindOf(item) ? { Map: {}, Text: "", Counter: 0, Tree: "tree" }[kindOf(item)] ?? [] : item);
    const read = (item) => (kindOf(item) === "Tree" ? "tree" : item?.toArray?.().map(read) ?? (kindOf(item) === "Map" ? Object.fromEntries(item.keys().map((key) => [key, read(item.get(key))])) : this.toData(item)));
    const withoutNulls = (data) => JSON.parse(JSON.stringify(data, (_, item) => item ?? undefined)); // older releases report a deleted key so
    return new Promise(setImmediate).then(() => {
      for (const { path, diff: { type, diff, updated, increment } } of events) {
        const key = path.at(-1), parent = path.slice(0, -1).reduce((data, step) => data?.[step], mirror);
        if (parent?.[key] === undefined) continue; // in a tree, or another root
        if (type === "map") for (const [name, item] of Object.entries(updated)) parent[key][name] = start(item);
        if (type === "list") patchArray(parent[key], diff.map((part) => ({ ...part, insert: part.insert?.map(start) })));
        if (type === "text") parent[key] = showText(patchArray(readLetters({ text: parent[key] }), diff)).text;
        if (type === "counter") parent[key] += increment;
      }
      requireSame("deep events give another document", withoutNulls({ map: read(copy.getMap("map")), list: read(copy.getList("list")), movable: read(copy.getMovableList("movable")) }), withoutNulls(mirror));
    });
  }
  undo_group(value, pick) { // A copy goes back and forth between steps of several commits.
    const more = extendPicks(pick), copy = this.duplicate(this.doc, "snapshot"), history = new L.UndoManager(copy, { mergeInterval: 0 });
    const read = () => this.withoutIds(this.show(copy)), views = [read()];
    for (let left = 2 + more(8), height = 0; left > 0; left--) {
      const way = more(["edit", ...(height ? ["undo", "undo"] : []), ...(views[height + 1] ? ["redo"] : [])]);
      if (way !== "edit") {
        history[way]();
        requireSame(`${way} of a group does not restore the document`, views[(height += way === "undo" ? -1 : 1)], read());
        continue;
      }
      history.groupStart?.();
      for (let calls = 1 + more(3); calls > 0; calls--) {
        this.callAny(copy, views[height], value, more);
        if (history.groupStart || calls === 1) copy.commit();
      }
      history.groupEnd?.();
      views.splice(++height, Infinity, read());
      if (writeSorted(views[height]) === writeSorted(views[height - 1])) break; // that may or may not count as a step
    }
    history.free();
  }
  twin(value, pick) { // Edits a copy that has just been loaded, and passes that on without a commit.
    if (!this.hasHistory()) return false;
    const more = extendPicks(pick), way = more(["snapshot", "shallow-snapshot", "fork", "forkAt", "fromSnapshot"]), view = this.showOwn();
    const copy = this.duplicate(this.duplicate(this.doc, "fork"), way), reference = this.duplicate(this.doc, "update");
    for (let left = 1 + more(3); left > 0; left--) this.callAny(copy, view, value, more)();
    const next = more(["fork", "snapshot", "import", "setPeerId", "checkout"]);
    if (next === "import") copy.import(this.doc.export({ mode: "update", from: this.doc.version() }));
    if (next === "setPeerId") copy.setPeerId("98");
    if (next === "checkout") copy.checkout(this.doc.frontiers());
    if (next === "checkout") copy.checkoutToLatest();
    const last = next === "fork" || next === "snapshot" ? this.duplicate(copy, next) : copy;
    reference.import(copy.export({ mode: "update", from: reference.version() }));
    this.requireView("an edited copy differs from its updates", this.show(reference), last);
  }
  replay(_, pick) { // Gives all updates to a document that nobody reads: in any order, or with reloads in between.
    if (!this.hasHistory()) return false;
    const more = extendPicks(pick), way = more(["snapshot", "fork", "shuffle", "checkout"]), updates = way === "shuffle" ? shuffle(this.log, more) : [...this.log];
    let copy = this.adopt(new Doc()), waiting = [];
    while (updates.length) {
      const some = [...waiting, ...updates.splice(0, 1 + more(updates.length))], before = copy.frontiers();
      if (more(2) && copy.importBatch) copy.importBatch(some);
      else some.forEach((update) => copy.import(update));
      if (way === "checkout") copy.checkout(before);
      else if (way !== "shuffle") [copy, waiting] = [this.duplicate(copy, way), some]; // a copy omits what is pending
    }
    if (way === "checkout") copy.checkoutToLatest();
    this.requireView(`imports with ${way} give another document`, this.showOwn(), copy);
  }
  shallow(_, pick) { // Does with a shallow snapshot what one does with a document.
    if (!this.hasHistory()) return false;
    const versions = this.listVersions().filter(({ version }) => version.length), age = pick(versions.length), [now] = versions, later = versions[pick(age + 1)];
    const full = this.duplicate(this.doc, "fork"), saved = full.export({ mode: "shallow-snapshot", frontiers: versions[age].version });
    const way = pick(["checkout", "snapshot", "fork", "trimming again", "revertTo", "updates", "import", "catching up"]);
    const loader = pick(["import", "import", "fromSnapshot", ...(full.importBatch ? ["importBatch"] : [])]);
    let copy = this.adopt(loader === "fromSnapshot" ? Doc.fromSnapshot(saved) : new Doc());
    if (loader !== "fromSnapshot") copy[loader](loader === "import" ? saved : [saved]);
    if (way === "checkout") {
      copy.checkout(later.version);
      this.requireView("an old version of a shallow document is wrong", later.view, copy);
      copy.checkoutToLatest();
    } else if (way === "revertTo") {
      copy.revertTo?.(later.version);
      full.import(copy.export({ mode: "update", from: full.version() }));
    } else if (way === "updates" || way === "import") {
      const behind = this.adopt(full.forkAt(later.version));
      behind.import(way === "import" ? saved : copy.export({ mode: "update", from: behind.version() }));
      copy = behind;
    } else if (way === "catching up") {
      copy = this.adopt(this.load(this.adopt(full.forkAt(later.version)).export({ mode: "shallow-snapshot", frontiers: versions[age].version })));
      if (copy.import(full.export(pick([{ mode: "update", from: copy.version() }, { mode: "update" }, { mode: "snapshot" }])))?.pending?.size) return;
    } else if (way === "trimming again") copy = this.adopt(this.load(copy.export({ mode: "shallow-snapshot", frontiers: later.version })));
    else copy = this.duplicate(copy, way);
    this.requireView(`a shallow document differs after ${way}`, way === "revertTo" ? this.show(full) : now.view, copy);
  }
  slice(_, pick) { // Cuts the history at any operation, even inside a commit.
    if (!this.hasHistory()) return false;
    const full = this.duplicate(this.doc, "fork"), [peer, end] = pick([...full.version().toJSON()].filter(([, count]) => count).sort());
    const version = [{ peer, counter: end - 1 - pick(end) }], vector = full.frontiersToVV(version), copy = this.adopt(new Doc()), isJson = pick(2);
    const spans = [...vector.toJSON()].sort().map(([peer, len]) => ({ id: { peer, counter: 0 }, len }));
    if (isJson) copy.importJsonUpdates(full.exportJsonUpdates(copy.version(), vector, !pick(2)));
    else copy.import(full.export({ mode: "updates-in-range", spans }));
    if (pick(2)) this.requireView("forkAt differs from a part of the updates", this.show(copy), this.adopt(full.forkAt(version)));
    full.checkout(version);
    this.requireView("a checkout differs from a part of the updates", this.show(copy), full);
    if (isJson) copy.importJsonUpdates(full.exportJsonUpdates(vector, full.oplogVersion()));
    else copy.import(full.export(pick([{ mode: "update", from: vector }, { mode: "update" }, { mode: "snapshot" }])));
    this.requireView("two parts of the updates give another document", this.showOwn(), copy);
  }
  travel(_, pick) { // Goes between any versions, forwards and backwards. A second document follows by diffs.
    if (!this.hasHistory()) return false;
    const versions = this.listVersions(), copy = this.duplicate(this.doc, pick(["snapshot", "update"]));
    const from = pick(versions), to = pick(versions), way = pick(["diff", "fork", "snapshot", "forkAt"]);
    copy.checkout(from.version);
    if (way === "snapshot") this.requireView("the snapshot of a detached document differs", versions[0].view, this.duplicate(copy, way));
    else if (way !== "diff") this.duplicate(copy, way).toJSON();
    else if (copy.applyDiff) {
      const follower = this.adopt(copy.forkAt(from.version));
      follower.applyDiff(copy.diff(from.version, to.version, pick([false, true])));
      requireSame("a diff gives another document", this.withoutIds(to.view), this.withoutIds(this.show(follower)));
    }
    if (pick(3) === 2) requireSame(`${way} changes a detached document`, { view: from.view }, { view: this.show(copy) });
    copy.checkout(to.version);
    this.requireView("an old version has changed", to.view, copy);
  }
  inspect(_, pick) { // Uses the functions that describe the history, containers and positions.
    if (!this.hasHistory()) return false;
    const doc = pick(2) ? this.duplicate(this.doc, "snapshot") : this.doc, version = doc.frontiers(), name = (ids) => ({ ids: ids.map(writeSorted).sort() });
    if (this.position) requireResult("a cursor in a copy", this.doc.getCursorPos(this.position)?.offset, doc.getCursorPos(this.position)?.offset);
    requireSame("vvToFrontiers is wrong", name(version), name(doc.vvToFrontiers(doc.frontiersToVV(version))));
    const { peer, counter, lamport, length } = doc.getChangeAt(pick(version));
    requireResult("getChangeAtLamport", counter, doc.getChangeAtLamport(peer, lamport)?.counter);
    doc.getOpsInChange({ peer, counter });
    doc.exportJsonInIdSpan?.({ peer, counter: counter + pick(length), length: 1 });
    doc.findIdSpansBetween?.(pick(this.listVersions()).version, version);
    for (const id of doc.getChangedContainersIn?.({ peer, counter }, length) ?? []) doc.getPathToContainer(id);
    if (doc.toJsonWithReplacer && pick(3) === 2) requireResult("toJsonWithReplacer", doc.toJSON().map ?? {}, doc.toJsonWithReplacer((_, item) => item).map ?? {});
    const roots = [doc.getText("text"), doc.getList("list"), doc.getMovableList("movable"), doc.getMap("map")];
    const containers = roots.flatMap((root) => [root, ...this.descend(root)]), sequences = containers.filter((one) => one.length);
    for (const one of containers) if (one.isDeleted) requireResult("isDeleted", false, one.isDeleted());
    if (!sequences.length) return;
    const sequence = pick(sequences), [offset] = pickPart(this.toData(sequence), pick);
    this.position = sequence.getCursor(offset, 0);
    if (this.position) requireResult("getCursorPos", offset, doc.getCursorPos(this.position)?.offset);
  }
}

serve(WholeLoroReplica);
