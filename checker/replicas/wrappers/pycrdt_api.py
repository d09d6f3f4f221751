"""The rest of the interface of pycrdt: all methods of its types, deep events, undo, and the tools for updates."""

import random

from pycrdt_replica import PycrdtReplica, patch, pycrdt, require_same, to_plain
from runner import serve


def extend_groups(groups, **additions):
    """Return groups of operations with further ones. Each keyword is a member of the groups that get its value."""
    return [(*group, *(additions[name] for name in group if name in additions)) for group in groups]


def extend_picks(pick):
    """Return a `pick` that never runs out. The first choices are those of precede, which it can shrink."""
    seeded, own = random.Random(60 * pick(60) + pick(60)), [pick] * 10
    return lambda among: own.pop()(among) if own else seeded.choice(range(among) if isinstance(among, int) else among)


def pick_part(length, pick):
    """Return the start and the end of a short part of a sequence, which may be empty."""
    start = pick(length + 1)
    return start, min(start + pick([1, 1, 2, 3, 0, 9]), length)


def require_result(what, expected, actual):
    """Raise an error unless the library's latest result is the expected one. An exported script asserts the same."""
    require_same(f"{what} goes wrong", {"result": expected}, {"result": actual})


def make_call(target, kind, read, calls, pick):
    """Make one of the `calls` that this release has: (method, arguments, what `read` must give afterwards), or False.

    Returns the function that checks that.
    """
    method, arguments, expected = pick([call for call in calls if call and hasattr(target, call[0])])
    getattr(target, method)(*arguments)
    return lambda: require_result(f"{kind}.{method}", expected, read())


class WholePycrdtReplica(PycrdtReplica):
    """Adds the operations that draw from all methods, and compare each call with plain data."""

    groups = (
        *extend_groups(PycrdtReplica.groups, nest="map_calls", text_edits="text_calls", list_edits="list_calls"),
        ("tree_calls", "tree_create", "tree_edit", "tree_delete"),
        ("map_calls", "list_calls", "extreme", "subdocument", "deep_events"),
        ("rich_calls", "text_calls", "mark", "embed", "cursors"),
    )
    more_operations = (
        *dict.fromkeys(sum(groups, PycrdtReplica.more_operations)),
        *("rename", "undo_scope", "undo_shared", "replay", "exchange"),
    )

    def build(self, value, pick, depth=0):
        # Returns a value or a new type, and its contents. A dict of two keys would be encoded in a varying order.
        kind = "data" if depth > 1 else pick(["data", "data", "data", "map", "array", "text"])
        if kind == "data":
            return [pick([value, value, "", 0, None, True, -1.5, 2**40, "é😀", [], {"x": [value, None]}])] * 2
        if kind == "text":
            return pycrdt.Text(value + "b"), value + "b"
        item, data = self.build(value, pick, depth + 1)
        return (pycrdt.Map({"x": item}), {"x": data}) if kind == "map" else (pycrdt.Array([item, 1]), [data, 1])

    def call_map(self, keys, value, pick):
        old, key, (item, data) = {**keys.to_py()}, pick(["x", "x", "y", "z", "é😀"]), self.build(value, pick)
        rest = {other: old[other] for other in old if other != key}
        calls = [
            ("__setitem__", (key, item), old | {key: data}),
            ("update", ({key: item},), old | {key: data}),
            ("pop", (key, None), rest),
            key in old and ("__delitem__", (key,), rest),
        ]
        return make_call(keys, "Map", keys.to_py, calls, pick)

    def list_splices(self, old, item, data, pick):
        start, end = pick_part(len(old), pick)
        return [
            ("insert", (start, item), [*old[:start], data, *old[start:]]),
            ("append", (item,), [*old, data]),
            start < end and ("__delitem__", (slice(start, end),), old[:start] + old[end:]),
            start < end and ("__setitem__", (start, item), [*old[:start], data, *old[start + 1 :]]),
            start < end and ("pop", (start - len(old),), old[:start] + old[start + 1 :]),
        ]

    def call_array(self, items, value, pick):
        old, (item, data) = [*items.to_py()], self.build(value, pick)
        at = pick(len(old) + 1)
        calls = [
            *self.list_splices(old, item, data, pick),
            ("extend", ([value, item],), [*old, value, data]),
            ("__setitem__", (slice(at, at), [item, value]), [*old[:at], data, value, *old[at:]]),
            ("__delitem__", (slice(at, None),), old[:at]) if at else ("clear", (), []),
        ]
        return make_call(items, "Array", items.to_py, calls, pick)

    def call_text(self, text, value, pick):
        old, string = str(text), pick([value, value, value + "bc", value + "\n", "", "中文", "😀", "e\u0301"])
        first, last = pick_part(len(old), pick)
        part = slice(self.find_offset(text, first), self.find_offset(text, last))
        calls = [
            ("insert", (part.start, string), old[:first] + string + old[first:]),
            ("__iadd__", (string,), old + string),
            ("__setitem__", (part, string), old[:first] + string + old[last:]),
            ("__delitem__", (part,), old[:first] + old[last:]),
            last - first > 3 and ("clear", (), ""),
        ]
        return make_call(text, "Text", lambda: str(text), calls, pick)

    def read_letters(self, text):
        runs = [(part if isinstance(part, str) else "*", {**(marks or {})}) for part, marks in text.diff()]
        return [[letter, marks] for letters, marks in runs for letter in letters]

    def call_rich_text(self, text, pick, embed=None):
        old, name, mark = self.read_letters(text), pick(["bold", "link"]), pick([True, None, "a"])
        first, last = pick_part(len(old), pick)
        widths = [1 if len(text) == len(old) else len(letter.encode()) for letter, _ in old]
        start, end, new = sum(widths[:first]), sum(widths[:last]), {name: mark} if mark else {}
        marked = [[letter, {key: marks[key] for key in marks if key != name} | new] for letter, marks in old]
        calls = [
            ("insert", (start, "pq", {name: mark}), [*old[:first], ["p", new], ["q", new], *old[first:]]),
            ("format", (start, end, {name: mark}), old[:first] + marked[first:last] + old[last:]),
            ("__delitem__", (slice(start, end),), old[:first] + old[last:]),
            embed and ("insert_embed", (start, embed, {name: mark}), [*old[:first], ["*", new], *old[first:]]),
        ]
        return make_call(text, "Text", lambda: self.read_letters(text), calls, pick)

    def call_node(self, node, value, pick):
        if hasattr(node, "attributes") and pick(3) == 2:  # only one, since two are printed in a varying order
            calls = [("__setitem__", ("x", value), value), ("__delitem__", ("x",), None)]
            return make_call(node.attributes, "attributes", lambda: node.attributes.get("x"), calls, pick)
        if isinstance(node, pycrdt.XmlText):
            old = str(node)
            start, end = pick_part(len(old), pick) if old.isascii() else (0, 0)
            calls = [("insert", (start, value), old[:start] + value + old[start:])]
            calls += [("__delitem__", (slice(start, end),), old[:start] + old[end:])]
            return make_call(node, "XmlText", lambda: str(node), calls, pick)
        if len(node.children) and pick(2):
            return self.call_node(node.children[pick(len(node.children))], value, pick)
        child, data = pycrdt.XmlText(value), value
        if pick(2):
            child, data = pycrdt.XmlElement("p", {"x": "1"}, [child]), f'<p x="1">{value}</p>'
        calls = self.list_splices([*map(str, node.children)], child, data, pick)
        return make_call(node.children, "children", lambda: [*map(str, node.children)], calls, pick)

    def call_below(self, root, value, pick):
        if hasattr(root, "children"):
            return self.call_node(root, value, pick)
        shared = pick([root, *self.descend(root)]) if pick(2) else root
        if isinstance(shared, pycrdt.Text):
            return self.call_text(shared, value, pick)
        return (self.call_map if isinstance(shared, pycrdt.Map) else self.call_array)(shared, value, pick)

    def repeat_calls(self, doc, pick, call):
        # Makes a few calls, or seldom many, in one transaction or in one each.
        count = pick([1, 2, 3, 4] * 7 + [12, 40])
        if pick(2):
            with doc.transaction():
                for _ in range(count):
                    call(pick)()
        else:
            for _ in range(count):
                call(pick)()

    def edit_below(self, root, value, pick):
        more = extend_picks(pick)
        return self.edit(self.repeat_calls, self.doc, more, lambda _: self.call_below(root, value, more))

    def load(self, *updates, client_id=99):
        doc = pycrdt.Doc(client_id=client_id)
        roots = self.attach(doc)
        for update in updates:
            doc.apply_update(update)
        return doc, roots

    def map_calls(self, value, pick):
        return self.edit_below(self.map, value, pick)

    def list_calls(self, value, pick):
        return self.edit_below(self.list, value, pick)

    def text_calls(self, value, pick):
        return self.edit_below(self.text, value, pick)

    def tree_calls(self, value, pick):
        return self.tree is not None and self.edit_below(self.tree, value, pick)

    def rich_calls(self, _, pick):
        if not hasattr(self.text, "diff"):
            return False
        more = extend_picks(pick)
        return self.edit(self.repeat_calls, self.doc, more, lambda _: self.call_rich_text(self.text, more))

    def embed(self, value, pick):
        # In a text of its own, since the string of a text does not show its embedded objects.
        if not hasattr(self.text, "insert_embed"):
            return False
        more, (doc, roots) = extend_picks(pick), self.load()
        is_xml = len(roots) > 3 and more(2)
        text = roots[3].children.append(pycrdt.XmlText()) if is_xml else roots[1]
        for _ in range(1 + more(8)):
            self.call_rich_text(text, more, {"image": value})()
        _, copies = self.load(doc.get_update(), client_id=98)
        copy = copies[3].children[0] if is_xml else copies[1]
        return require_same("a copy differs", {"embeds": self.read_letters(text)}, {"embeds": self.read_letters(copy)})

    def extreme(self, _, pick):
        values = {
            "an integer": pick([1, -1]) * (2 ** pick(54) - pick(2)),
            "a large integer": pick([2**53 + 1, 2**63 - 1, -(2**63)]),
            "a float": pick([0.1, 1e-320, 2**31 + 0.5, 2.0**63, 1e300, float("inf")]),
            "a string": pick(["\ufeffa", "a\0b", "\U0010ffff", '"\\', "😀" * 3000]),
            "bytes": pick([b"", b"\0\xff"]),
        }
        what, (doc, roots) = pick([*values]), self.load(client_id=pick([1, 0, 2**32 - 1, 2**53 - 1]))
        value = pick([values[what], [values[what]], {"": values[what]}])
        roots[0]["x"] = value
        roots[2].append(value)
        copy, copies = self.load(doc.get_update())
        require_result(f"storing {what}", value, copies[0]["x"])
        require_result("the state of a copy", doc.get_state(), copy.get_state())
        require_result(f"to_py of {what}", [value], copies[2].to_py())

    def subdocument(self, value, pick):
        (doc, roots), inner = self.load(), pycrdt.Doc({"text": pycrdt.Text(value)})
        roots[2].append(0)
        root, key = pick([(0, "x"), (2, 0)])
        roots[root][key] = inner
        copy, copies = self.load(doc.get_update(), client_id=98)
        require_result("reading a subdocument", value, str(roots[root][key]["text"]))
        require_same("a subdocument changes", {"guid": True}, {"guid": copies[root][key].guid == inner.guid})
        del copies[root][key]
        doc.apply_update(copy.get_update())
        require_result("deleting a subdocument", 0, len(roots[root]))

    def deep_events(self, value, pick):
        # A copy is edited, and plain data follows the events of its nested types.
        def follow(events):
            for event in sorted(events, key=lambda event: len(event.path)):
                parent, key = mirror, "root"
                for step in event.path:
                    parent, key = parent[key], step
                if isinstance(event.target, pycrdt.Array):
                    patch(parent[key], event.delta, lambda items: [*map(to_plain, items)])
                elif isinstance(event.target, pycrdt.Text):
                    parent[key] = str(event.target)
                for name, change in event.keys.items() if isinstance(event.target, pycrdt.Map) else ():
                    parent[key].pop(name, None)
                    parent[key].update({name: to_plain(change["newValue"])} if "newValue" in change else {})

        more, (doc, roots) = extend_picks(pick), self.load(self.doc.get_update())
        root = roots[more([0, 2])]
        mirror, subscription = {"root": root.to_py()}, root.observe_deep(follow)
        self.repeat_calls(doc, more, lambda _: self.call_below(root, value, more))
        root.unobserve(subscription)
        require_same("deep events give another document", {"root": root.to_py()}, mirror)

    def cursors(self, _, pick):
        # A cursor stays with its item while others are inserted and deleted.
        if not hasattr(self.text, "sticky_index"):
            return False
        _, roots = self.load()
        items, index, at = roots[pick([1, 2])], 1 + pick(3), pick(5)
        items[0:0] = "abcd" if isinstance(items, pycrdt.Text) else [*"abcd"]
        is_after = not pick(2)
        stored = items.sticky_index(index, pycrdt.Assoc.AFTER if is_after else pycrdt.Assoc.BEFORE).to_json()
        if at < 4 and pick(2):
            del items[at]
            index -= at < index
        else:
            items.insert(at, "x")
            index += at < index + is_after
        return require_result("a sticky index", index, pycrdt.StickyIndex.from_json(stored, items).get_index())

    def rename(self, _, pick):
        # Goes on with a new id, as after a restart.
        self.me = pick([0, 2**31]) + self.me % 2**31 + 100
        self.reload()

    def undo_scope(self, value, pick):
        # A copy goes back and forth between edits of one type.
        if not self.has_origins():
            return False
        more, (doc, roots) = extend_picks(pick), self.load(self.doc.get_update())
        root = more([root for root in roots[:3] if len(root)] or roots)
        try:
            history = pycrdt.UndoManager(scopes=[root], capture_timeout_millis=0)
        except AttributeError:  # older releases cannot undo changes of XML
            return False
        views, height = [self.show(*roots)], 0
        for _ in range(2 + more(10)):
            way = more(["edit", *["undo"] * (2 if height else 0), *["redo"] * len(views[height + 1 :])])
            height += -1 if way == "undo" else 1
            if way != "edit":
                getattr(history, way)()
                require_same(f"{way} of one step does not restore the document", views[height], self.show(*roots))
                continue
            with doc.transaction():
                for _ in range(more([1, 1, 2])):
                    self.call_below(root, value, more)
            views[height:] = [self.show(*roots)]
            if views[-1] == views[-2]:  # that may or may not count as a step
                break
        return None

    def undo_shared(self, _, pick):
        # An undo takes back only the own edit, whatever another peer has added since.
        if not self.has_origins():
            return False
        more, (doc, roots), (peer, others) = extend_picks(pick), self.load(), self.load(client_id=98)
        own, other = more([(roots[1], others[1]), (roots[2], others[2])])
        history = pycrdt.UndoManager(scopes=[own], capture_timeout_millis=0)
        expected, stacks = set(), {"undo": [], "redo": []}
        for letter in "abcdefghijkl"[: 3 + more(10)]:
            way = more(["add", "peer", *(["remove"] if expected else []), *(way for way in stacks if stacks[way])])
            item = stacks[way].pop() if way in stacks else more(sorted(expected)) if way == "remove" else letter
            expected ^= {item}
            if way in stacks:
                getattr(history, way)()
                stacks["redo" if way == "undo" else "undo"].append(item)
            elif way == "peer":
                peer.apply_update(doc.get_update())
                other.insert(more(len(other) + 1), item)
                with doc.transaction(origin="remote"):
                    doc.apply_update(peer.get_update())
            else:
                stacks = {"undo": [*stacks["undo"], item], "redo": []}
                if way == "add":
                    own.insert(more(len(own) + 1), item)
                else:
                    del own[own.to_py().index(item)]
            require_same("undo beside a peer goes wrong", {"items": sorted(expected)}, {"items": sorted(own.to_py())})
        return None

    def replay(self, _, pick):
        # Gives all updates to a new document in portions. A second one follows its updates.
        if not self.log or not hasattr(pycrdt, "merge_updates"):
            return False
        more, (copy, roots), forwarded = extend_picks(pick), self.load(), []
        updates, is_merged = [*self.log], more(2)
        subscription = copy.observe(lambda event: forwarded.append(event.update))
        while updates:
            some = [updates.pop(0) for _ in range(1 + more(len(updates)))]
            with copy.transaction():
                for update in [pycrdt.merge_updates(*some)] if is_merged else some:
                    copy.apply_update(update)
        copy.unobserve(subscription)
        if self.is_complete():
            view, how = {"view": self.view()}, "merged" if is_merged else "in one transaction"
            require_same(f"updates {how} give another document", view, {"view": self.show(*roots)})
            require_same("forwarded updates differ", view, {"view": self.show(*self.load(*forwarded)[1])})
        return None

    def is_complete(self):
        # pycrdt does not say whether an update waits. None does if the document has all that the updates have.
        merged, state = pycrdt.merge_updates(*self.log), self.doc.get_state()
        return pycrdt.get_update(merged, state)[0] == 0  # the number of clients with further content

    def exchange(self, value, pick):
        # Three new peers edit, and send each other their whole state, or a difference by the sync protocol.
        more, peers = extend_picks(pick), [self.load(client_id=number) for number in (1, 2, 3)]
        root, is_whole = more(len(self.roots)), more(2) or not hasattr(pycrdt, "handle_sync_message")

        def send(sender, receiver):
            if is_whole:
                receiver.apply_update(sender.get_update())
            else:
                reply = pycrdt.handle_sync_message(pycrdt.create_sync_message(receiver)[1:], sender)
                pycrdt.handle_sync_message(reply[1:], receiver)

        for _ in range(1 + more(15)):
            number = more(3)
            (doc, roots), (other, others) = peers[number], peers[number - 1 - more(2)]
            self.call_below(roots[root], value, more)
            send(doc, other)
            if more(3) < 2:
                send(other, doc)
                require_same("peers differ after an exchange", self.show(*roots), self.show(*others))


serve(WholePycrdtReplica)
