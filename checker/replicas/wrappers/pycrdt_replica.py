"""A replica of pycrdt with a map and a text. After `pip install pycrdt`: precede check --program "python3 FILE"."""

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


class PycrdtReplica:
    """An operation returns the update for the other replicas, or False if it is not possible now."""

    operations = ("set", "overwrite", "remove", "insert", "append", "delete", "snapshot", "batch")
    snapshots = ("snapshot",)
    batches = ("batch",)

    def __init__(self, me):
        self.me, self.own, self.received = me, [], []
        self.open()

    def open(self):
        self.doc = pycrdt.Doc(client_id=self.me)
        self.doc["map"] = self.map = pycrdt.Map()
        self.doc["text"] = self.text = pycrdt.Text()

    def edit(self, change, *arguments):
        updates = []
        subscription = self.doc.observe(lambda event: updates.append(event.update))
        change(*arguments)
        if hasattr(self.doc, "unobserve"):
            self.doc.unobserve(subscription)
        self.own += updates[:1]
        return bool(updates) and updates[0]

    def set(self, value):
        return self.edit(self.map.__setitem__, value, value)

    def overwrite(self, value):
        return self.edit(self.map.__setitem__, "x", value)

    def remove(self):
        keys = self.view()["map"]
        return bool(keys) and self.edit(self.map.__delitem__, max(keys))

    def insert(self, value):
        middle = len(self.text) // 2
        return self.edit(self.text.__setitem__, slice(middle, middle), value)

    def append(self, value):
        return self.edit(self.text.__iadd__, value)

    def delete(self):
        return len(self.text) > 0 and self.edit(self.text.__delitem__, slice(0, 1))

    def snapshot(self):
        return self.doc.get_update()

    def batch(self):
        return len(self.own) > 1 and hasattr(pycrdt, "merge_updates") and pycrdt.merge_updates(*self.own)

    def receive(self, update):
        self.received.append(update)
        self.doc.apply_update(update)

    def reload(self):
        # A snapshot omits the updates that wait for others, and pycrdt does not say which those are.
        saved = self.snapshot()
        self.open()
        for update in (saved, *self.received):
            self.doc.apply_update(update)

    def view(self):
        return {"map": self.map.to_py() or {}, "text": str(self.text)}


serve(PycrdtReplica)
