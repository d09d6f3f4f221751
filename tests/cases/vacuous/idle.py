"""A replica whose only operation is never possible."""


class Idle:
    operations = ("write",)

    def __init__(self, me):
        pass

    def write(self, value):
        return False

    def receive(self, update):
        pass

    def view(self):
        return 0
