"""The five models that show their algorithm first and their other readings apart, as overrides in a subclass."""

import ast
import inspect
import random
from functools import cache

import pytest

from precede.checker.core.loading.digest import MODELS_FOLDER
from precede.checker.core.loading.labels import instrument
from precede.checker.core.loading.user_code import execute_module
from precede.models import Message, Model, Packet, Step
from precede.models.catalog import CATALOG

NAMES = ["ks", "jang", "gk", "sa", "rst"]
PROCESSES = (1, 2, 3)


@cache
def load_with_labels(file):
    code, labels = instrument(file.read_text("utf-8"), str(file))
    return execute_module(code, labels, f"compared_{file.stem}", str(file), "precede.models"), labels


class Observed:
    """A model from a file. Each call returns its result and the labels that ran, waited or changed their variable."""

    def __init__(self, file, class_name, options):
        module, self.labels = load_with_labels(file)
        self.model = getattr(module, class_name)(**options)

    def call(self, method, *arguments):
        marks = self.labels.marks
        marks[:] = bytes(len(marks))
        result = getattr(self.model, method)(*arguments)
        events = {
            (statement.label, event)
            for statement in self.labels.statements
            for event in ("fired", "changed", "waited")
            if (mark := getattr(statement, event)) is not None and marks[mark]
        }
        return result, events


def compare_on_a_run(new, old, rng, length):
    """Both models get the same calls. Packets arrive in any order, some twice, and some at their own sender."""

    def call(method, *arguments):
        found = new.call(method, *arguments)
        assert found == old.call(method, *arguments), (new.model, method, arguments)
        return found[0]

    has_facts = type(old.model).state_facts is not Model.state_facts
    states = {p: call("start", p, len(PROCESSES)) for p in PROCESSES}
    sends = dict.fromkeys(PROCESSES, 0)
    in_transit = []
    for _ in range(length):
        process, choice = rng.choice(PROCESSES), rng.random()
        if in_transit and choice < 0.6:
            packet = rng.choice(in_transit)
            process = packet.to
            result = call("receive" if isinstance(packet, Packet) else "signal", states[process], packet)
            if result and rng.random() < 0.9:
                in_transit.remove(packet)
        elif choice < 0.95:
            sends[process] += 1
            dests = frozenset(rng.sample(PROCESSES, rng.choice(PROCESSES)))
            result = call("send", states[process], Message(process, sends[process], dests))
        else:
            result = call("internal", states[process])
        if not result:
            continue
        step = result if isinstance(result, Step) else rng.choice(result)
        states[process] = step.state
        in_transit += step.packets
        if has_facts:
            call("state_facts", step.state)
        for packet in step.packets:
            kind = "control" if isinstance(packet, Packet) else "signal"
            call(f"{kind}_units", packet)
            call(f"{kind}_bytes", packet)
            if has_facts:
                call("packet_facts", packet)


@pytest.mark.parametrize("name", NAMES)
def test_the_algorithm_alone_is_the_default_reading(name):
    class_name = CATALOG[name].__name__
    options = {"K": 2} if name == "sa" else {}
    algorithm = Observed(MODELS_FOLDER / f"{name}.py", f"{class_name}Algorithm", options)
    compare_on_a_run(
        algorithm, Observed(MODELS_FOLDER / f"{name}.py", class_name, options), random.Random(1), length=80
    )
    assert algorithm.model.own_copy_modes == CATALOG[name]().own_copy_modes


@pytest.mark.parametrize("name", NAMES)
def test_the_algorithm_comes_first_and_mentions_no_reading(name):
    model = CATALOG[name]
    (algorithm,) = model.__bases__
    attributes = {n.attr for n in ast.walk(ast.parse(inspect.getsource(algorithm))) if isinstance(n, ast.Attribute)}
    assert attributes.isdisjoint(field.name for field, _ in model.readings().values())
    assert inspect.getsourcelines(algorithm)[1] < inspect.getsourcelines(model)[1]
