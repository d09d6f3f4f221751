"""A replica to start from: a last-writer-wins register. Check it with: precede check --program "python3 FILE"."""

from runner import serve


class Register:
    """An operation returns the update for the other replicas, or False if it is not possible now."""

    operations = ("write", "clear")

    def __init__(self, me):
        self.me, self.latest = me, (0, 0, None)

    def write(self, value):
        self.latest = (self.latest[0] + 1, self.me, value)
        return self.latest

    def clear(self):
        return self.view() is not None and self.write(None)

    def receive(self, update):
        self.latest = max(self.latest, update, key=lambda entry: entry[:2])

    def view(self):
        return self.latest[2]


serve(Register)
