"""A replica of Loro for Python with a map and a text."""

from loro import ExportMode, LoroDoc


class LoroReplica:
    operations = ("set", "overwrite", "remove", "insert", "append", "delete", "snapshot")
    snapshots = ("snapshot",)

    def __init__(self, me):
        self.doc = LoroDoc()
        self.doc.peer_id = me
        self.map, self.text = self.doc.get_map("map"), self.doc.get_text("text")

    def edit(self, change, *arguments):
        before = self.doc.oplog_vv
        change(*arguments)
        self.doc.commit()
        return self.doc.export(ExportMode.Updates(before))

    def set(self, value):
        return self.edit(self.map.insert, value, value)

    def overwrite(self, value):
        return self.edit(self.map.insert, "x", value)

    def remove(self):
        keys = self.map.keys()
        return bool(keys) and self.edit(self.map.delete, max(keys))

    def insert(self, value):
        return self.edit(self.text.insert, self.text.len_unicode // 2, value)

    def append(self, value):
        return self.edit(self.text.insert, self.text.len_unicode, value)

    def delete(self):
        return self.text.len_unicode > 0 and self.edit(self.text.delete, 0, 1)

    def snapshot(self):
        return self.doc.export(ExportMode.Snapshot())

    def receive(self, update):
        self.doc.import_(update)

    def view(self):
        return self.doc.get_deep_value()
