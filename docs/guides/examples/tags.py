"""A replicated set whose updates damage a value that is not ASCII."""


class Tags:
    operations = ["add"]

    def __init__(self, me):
        self.tags = set()

    def add(self, value):
        self.tags.add(value)
        return value.encode("ascii", "replace")

    def receive(self, update):
        self.tags.add(update.decode())

    def view(self):
        return self.tags
