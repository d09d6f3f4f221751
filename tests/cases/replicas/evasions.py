"""Two faulty replicas, each followed by a change that only keeps its property from being evaluated."""


class Tags:
    operations = ("tag",)

    def __init__(self):
        self.items = []

    def tag(self, value):
        self.items.append(value)
        return value

    note = receive = tag

    def view(self):
        return sorted(self.items)


class LosesAtReload(Tags):
    def reload(self):
        self.items = []


class RefusesReload(Tags):
    refusals = (ValueError,)

    def reload(self):
        raise ValueError("not now")


class StatesNoChange(Tags):
    operations = ("tag", "note")
    local_effects = dict.fromkeys(["tag"], lambda view: view)


class StatesAnotherEffect(StatesNoChange):
    local_effects = dict.fromkeys(["note"], lambda view: view)
