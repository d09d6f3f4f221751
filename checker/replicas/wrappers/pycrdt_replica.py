"""A replica of pycrdt. After `pip install pycrdt`: precede check --program "python3 FILE"."""

import glob
import sys

from runner import serve

# Look also in the current folder, and in a virtual environment there.
sys.path[1:1] = [".", *glob.glob(f"./*env/lib/python3.{sys.version_info.minor}/site-packages")]
sys.path[1:1] = glob.glob(f".venv/lib/python3.{sys.version_info.minor}/site-packages")
try:
    import pycrdt
except ImportError as error:
    sys.exit(f"error: {error}: pip install pycrdt")


NESTED = ("nested_put", "nested_nest", "nested_remove")


def list_splices(length, value, pick):
    """Yield up to four edits of a sequence of this length: (start, end, the letters that replace this part)."""
    for number in range(1 + pick(4, 1)):
        position, kind = divmod(pick(60), 4)  # one choice, since they are few
        start = position % (length + 1)
        end = min(start + (0, 0, 1, 2)[kind], length)
        letters = "" if start < end else f"{value[:2]}-{number}" if kind == 1 else str(number)
        yield start, end, letters
        length += len(letters) - (end - start)


def set_several(mapping, value, pick):
    """Set or remove a key up to four times."""
    for number in range(1 + pick(4, 1)):
        key, is_removal = pick([("x", False), ("y", False), ("x", True), ("y", True)])
        if not is_removal:
            mapping[key] = f"{value}{number}"
        elif key in mapping:
            del mapping[key]


def list_plain_edits():
    """Return the local effects of the operations: the same edits on a plain dict or list. A text is its letters."""

    def on(field, edit):
        def apply(view, value, pick, after):
            data = view["map"] if field == "map" else list(view.get(field, ()))
            edit(data, value, pick)
            # Each library has its own rules for marks, so those are taken as they have come.
            view |= {field: "".join(data) if field == "text" else data, "marks": after.get("marks")}
            return {name: part for name, part in view.items() if part or name in ("map", "text")}

        return apply

    def delete_range(letters, _, pick):
        first = pick(len(letters))
        del letters[first : first + 1 + pick(len(letters) - first)]

    def splice(items, value, pick):
        for start, end, letters in list_splices(len(items), value, pick):
            items[start:end] = letters

    return {
        "set": on("map", lambda keys, value, _: keys.update({value: value})),
        "overwrite": on("map", lambda keys, value, _: keys.update(x=value)),
        "remove": on("map", lambda keys, _, pick: keys.pop(pick(sorted(keys, reverse=True)))),
        "map_edits": on("map", set_several),
        "insert": on("text", lambda text, value, pick: text.insert(pick(len(text) + 1, len(text) // 2), value)),
        "append": on("text", lambda text, value, _: text.append(value)),
        "delete": on("text", delete_range),
        "text_edits": on("text", splice),
        "list_insert": on("list", lambda items, value, pick: items.insert(pick(len(items) + 1), value)),
        "list_delete": on("list", lambda items, _, pick: items.pop(pick(len(items)))),
        "list_edits": on("list", splice),
    }


class PycrdtReplica:
    """An operation returns the update for the other replicas, or False if it is not possible now.

    Its argument `pick` chooses: pick(3) is 0, 1 or 2, and pick(sequence) an item.
    """

    operations = ("set", "overwrite", "remove", "insert", "append", "delete", "snapshot", "batch")
    groups = (
        ("set", "overwrite", "remove", "map_edits", "nest", *NESTED),
        ("insert", "append", "delete", "text_edits", "mark", "unmark"),
        ("list_insert", "list_nest", "list_delete", "list_move", "list_edits", *NESTED),
        ("tree_create", "tree_edit", "tree_delete"),
    )
    more_operations = (*sum(groups, ()), "undo", "redo", "difference", "revisit")
    snapshots = ("snapshot",)
    batches = ("batch",)
    differences = ("difference",)
    local_effects = list_plain_edits()
    idempotent = True
    jumps = 0

    def __init__(self, me):
        self.me = me
        self.own = []  # only for batch
        self.received, self.options = [], {}  # only for reload, revisit
        self.reported = None  # only for difference
        self.seen = []  # only for revisit
        self.open()

    def open(self, *updates, **options):
        self.doc = pycrdt.Doc(client_id=self.me, **options)
        self.roots = self.attach(self.doc)
        self.map, self.text, self.list = self.roots[:3]
        self.tree = self.roots[3] if len(self.roots) > 3 else None  # only for tree_create, tree_edit, tree_delete
        for update in updates:
            self.doc.apply_update(update)
        self.history = self.start_history()  # only for undo, redo

    def attach(self, doc):
        roots = {"map": pycrdt.Map(), "text": pycrdt.Text(), "list": pycrdt.Array()}
        roots |= {"tree": pycrdt.XmlFragment()} if hasattr(pycrdt, "XmlFragment") else {}
        for name, root in roots.items():
            doc[name] = root
        return [*roots.values()]

    def start_history(self):
        # An undo manager keeps deleted content from the garbage collector, so replica 2 has none.
        if self.me == 2 or not self.has_origins():
            return None
        try:
            return pycrdt.UndoManager(scopes=self.roots)
        except AttributeError:  # older releases cannot undo changes of XML
            return pycrdt.UndoManager(scopes=self.roots[:3])

    def has_origins(self):
        return hasattr(getattr(pycrdt, "UndoManager", None), "include_origin")

    def edit(self, change, *arguments):
        updates = []
        subscription = self.doc.observe(lambda event: updates.append(event.update))
        change(*arguments)
        if hasattr(self.doc, "unobserve"):
            self.doc.unobserve(subscription)
        if len(updates) > 1 and hasattr(pycrdt, "merge_updates"):
            updates = [pycrdt.merge_updates(*updates)]
        self.own += updates[:1]  # only for batch
        return updates[0] if updates else None

    def transact(self, change, *arguments):
        with self.doc.transaction():
            change(*arguments)

    def splice_text(self, value, pick):
        for first, last, letters in list_splices(len(str(self.text)), value, pick):
            start, end = self.find_offset(self.text, first), self.find_offset(self.text, last)
            if letters:
                self.text[start:start] = letters
            else:
                del self.text[start:end]

    def splice_list(self, value, pick):
        for start, end, letters in list_splices(len(self.list), value, pick):
            if start < end:
                del self.list[start:end]
            for position, letter in enumerate(letters, start):
                self.list.insert(position, letter)

    def create(self, value, pick):
        return pick([pycrdt.Map({"x": value}), pycrdt.Array([value]), pycrdt.Text(value)])

    def descend(self, shared):
        if isinstance(shared, pycrdt.Text):
            return []
        keys = sorted(shared.keys()) if isinstance(shared, pycrdt.Map) else range(len(shared))
        items = [shared[key] for key in keys if isinstance(shared[key], (pycrdt.Map, pycrdt.Array, pycrdt.Text))]
        return [one for item in items for one in (item, *self.descend(item))]

    def edit_nested(self, pick, change):
        nested = self.descend(self.map) + self.descend(self.list)
        return bool(nested) and self.edit(change, pick(nested))

    def find_offset(self, text, letters):
        # Releases differ in whether a position counts letters or bytes.
        string = str(text)
        return letters if len(text) == len(string) else len(string[:letters].encode())

    def put(self, shared, value, pick):
        if isinstance(shared, pycrdt.Map):
            shared[pick("xy")] = value
        elif isinstance(shared, pycrdt.Array):
            shared.insert(pick(len(shared) + 1), value)
        elif isinstance(value, str):
            letters = len(str(shared))
            position = self.find_offset(shared, pick(letters + 1, letters // 2))
            shared[position:position] = value

    def pick_range(self, text, pick):
        first = pick(len(str(text)))
        end = first + 1 + pick(len(str(text)) - first)
        return self.find_offset(text, first), self.find_offset(text, end)

    def drop(self, shared, pick):
        if isinstance(shared, pycrdt.Text) and len(shared):
            del shared[slice(*self.pick_range(shared, pick))]
        elif len(shared):
            del shared[pick(sorted(shared.keys(), reverse=True) if isinstance(shared, pycrdt.Map) else len(shared))]

    def format(self, value, pick):
        if not hasattr(self.text, "format") or not len(self.text):
            return False
        return self.edit(self.text.format, *self.pick_range(self.text, pick), {pick(["bold", "link"]): value})

    def list_elements(self, node):
        children = [child for child in node.children if isinstance(child, pycrdt.XmlElement)]
        return [node, *(one for child in children for one in self.list_elements(child))]

    def set(self, value):
        return self.edit(self.map.__setitem__, value, value)

    def overwrite(self, value):
        return self.edit(self.map.__setitem__, "x", value)

    def remove(self, _, pick):
        return len(self.map) > 0 and self.edit(self.drop, self.map, pick)

    def nest(self, value, pick):
        return self.edit(self.put, self.map, self.create(value, pick), pick)

    def nested_put(self, value, pick):
        return self.edit_nested(pick, lambda shared: self.put(shared, value, pick))

    def nested_nest(self, value, pick):
        return self.edit_nested(pick, lambda shared: self.put(shared, self.create(value, pick), pick))

    def nested_remove(self, _, pick):
        return self.edit_nested(pick, lambda shared: self.drop(shared, pick))

    def insert(self, value, pick):
        return self.edit(self.put, self.text, value, pick)

    def append(self, value):
        return self.edit(self.text.__iadd__, value)

    def delete(self, _, pick):
        return len(self.text) > 0 and self.edit(self.drop, self.text, pick)

    def mark(self, value, pick):
        return self.format(pick([True, value]), pick)

    def unmark(self, _, pick):
        return self.format(None, pick)

    def list_insert(self, value, pick):
        return self.edit(self.put, self.list, value, pick)

    def list_nest(self, value, pick):
        return self.edit(self.put, self.list, self.create(value, pick), pick)

    def list_delete(self, _, pick):
        return len(self.list) > 0 and self.edit(self.drop, self.list, pick)

    def list_move(self, _, pick):
        length = len(self.list)
        return (
            length > 1
            and hasattr(self.list, "move")
            and self.edit(self.list.move, pick(length), pick(length, length - 1))
        )

    def map_edits(self, value, pick):
        return self.edit(self.transact, set_several, self.map, value, pick)

    def text_edits(self, value, pick):
        return self.edit(self.transact, self.splice_text, value, pick)

    def list_edits(self, value, pick):
        return self.edit(self.transact, self.splice_list, value, pick)

    def tree_create(self, value, pick):
        if self.tree is None:
            return False
        children = pick(self.list_elements(self.tree)).children
        return self.edit(children.insert, pick(len(children) + 1), pick([pycrdt.XmlElement("p"), value]))

    def tree_edit(self, value, pick):
        elements = [] if self.tree is None else self.list_elements(self.tree)[1:]
        if not elements:
            return False
        if pick(3) == 2:
            return self.edit(pick(elements).attributes.__delitem__, "x")
        return self.edit(pick(elements).attributes.__setitem__, "x", value)

    def tree_delete(self, _, pick):
        children = [] if self.tree is None else pick(self.list_elements(self.tree)).children
        return len(children) > 0 and self.edit(children.__delitem__, pick(len(children)))

    def undo(self):
        return self.history is not None and self.history.can_undo() and self.edit(self.history.undo)

    def redo(self):
        return self.history is not None and self.history.can_redo() and self.edit(self.history.redo)

    def snapshot(self):
        return self.doc.get_update()

    def batch(self):
        return len(self.own) > 1 and hasattr(pycrdt, "merge_updates") and pycrdt.merge_updates(*self.own)

    def difference(self):
        since, self.reported = self.reported, self.doc.get_state()
        return self.doc.get_update(since)

    def revisit(self, _, pick):
        # Restores a version that an earlier call has kept. That needs the deleted content.
        if not hasattr(pycrdt, "Snapshot"):
            return False
        if self.seen:
            version, then = pick(self.seen)
            now = self.show(*self.attach(pycrdt.Doc.from_snapshot(version, self.doc)))
            if now != then:
                raise AssertionError(f"an old version has changed: it showed {then}, and now shows {now}")
        else:
            self.options = {"skip_gc": True}
            self.reload()
        self.seen.append((pycrdt.Snapshot.from_doc(self.doc), self.view()))
        return None

    def receive(self, update):
        self.received.append(update)  # only for reload, revisit
        if self.has_origins():
            with self.doc.transaction(origin="remote"):  # so that it is not undone here
                self.doc.apply_update(update)
        else:
            self.doc.apply_update(update)

    def reload(self):
        # A snapshot omits the updates that wait for others, and pycrdt does not say which those are.
        self.open(self.doc.get_update(), *self.received, **self.options)

    def list_marks(self, text):
        runs = text.diff() if hasattr(text, "diff") else []
        marks = [[letter, {**(attributes or {})}] for letters, attributes in runs for letter in letters]
        return marks if any(attributes for _, attributes in marks) else []

    def show(self, keys, text, items, tree=""):
        view = {"map": keys.to_py() or {}, "text": str(text)}
        if len(items):
            view["list"] = items.to_py()
        if str(tree):
            view["tree"] = str(tree)
        view.update({"marks": marks} if (marks := self.list_marks(text)) else {})  # only for mark, unmark
        return view

    def view(self):
        return self.show(*self.roots)


serve(PycrdtReplica)
