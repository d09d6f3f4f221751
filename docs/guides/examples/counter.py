"""A replicated counter that converges, but counts two concurrent increments as one."""


class Counter:
    operations = ["increment"]
    count = 0

    def increment(self):
        self.count += 1
        return self.count

    def receive(self, update):
        self.count = max(self.count, update)

    def view(self):
        return self.count


def no_increment_is_lost(view, operations):
    return view == len(operations)
