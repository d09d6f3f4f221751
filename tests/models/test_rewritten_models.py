"""The five models that show their algorithm first and their other readings apart, as overrides in a subclass.

The oracle is the released text of each file, which has the readings as tests inside the steps. Digests are still
computed from that text, so the two must behave alike. PRS has gained a reading, and must keep the others.
"""

import ast
import inspect
import pickle
import random
import zipfile
from dataclasses import fields, replace
from functools import cache

import pytest

from precede.checker.analyses.step_removal import find_labelled_steps, remove_step
from precede.checker.core.loading.digest import EQUIVALENT_SOURCES, MODELS_FOLDER, hash_code, make_imports_relative
from precede.checker.core.loading.labels import instrument
from precede.checker.core.loading.user_code import execute_module
from precede.models import Message, Model, Packet, Step
from precede.models.catalog import CATALOG
from precede.models.released import ARCHIVE
from tests.common.support.sampling import SEED, scale_budget

NAMES = ["ks", "jang", "gk", "sa", "rst"]
EXTENDED = ["prs"]
PROCESSES = (1, 2, 3)
PARAMETERS = {"sa": {"K": (0, 1, 2)}, "gk": {"internal_events": (0, 2), "chained": (0, 1)}}


@cache
def load_with_labels(file):
    code, labels = instrument(file.read_text("utf-8"), str(file))
    return execute_module(code, labels, f"compared_{file.stem}", str(file), "precede.models"), labels


@cache
def released_file(name):
    return zipfile.Path(ARCHIVE, f"{name}.py")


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


def compare_on_a_run(new, old, rng, length=40):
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


def choose_options(name, rng, combinations):
    """Yield the constructor arguments for each released variant of each reading, and then for random combinations."""
    released = getattr(load_with_labels(released_file(name))[0], CATALOG[name].__name__)
    letters = {field.name: list(reading.variants) for field, reading in released.readings().values()}
    chosen = [{field: letter} for field in letters for letter in letters[field]]
    for _ in range(combinations):
        changed = rng.sample(list(letters), rng.randint(2, len(letters)))
        chosen.append({field: rng.choice(letters[field]) for field in changed})
    for options in chosen:
        yield options | {field: rng.choice(values) for field, values in PARAMETERS.get(name, {}).items()}


@pytest.mark.parametrize(
    ("combinations", "length", "seed"), [(5, 20, 5), pytest.param(scale_budget(100), 40, SEED, marks=pytest.mark.fuzz)]
)
@pytest.mark.parametrize("name", NAMES + EXTENDED)
def test_all_readings_have_the_steps_and_label_counts_of_the_released_text(name, combinations, length, seed):
    rng, class_name = random.Random(seed), CATALOG[name].__name__
    for options in choose_options(name, rng, combinations):
        new = Observed(MODELS_FOLDER / f"{name}.py", class_name, options)
        old = Observed(released_file(name), class_name, options)
        assert (new.model.self_addressed, new.model.own_copy_modes) == (
            old.model.self_addressed,
            old.model.own_copy_modes,
        )
        compare_on_a_run(new, old, rng, length)


@pytest.mark.parametrize("name", NAMES + EXTENDED)
def test_the_table_of_labels_keeps_its_rows_and_columns(name):
    class_name = CATALOG[name].__name__
    new, old = (
        list(load_with_labels(file)[1].counts({}, {class_name, f"{class_name}Algorithm"}))
        for file in (MODELS_FOLDER / f"{name}.py", released_file(name))
    )
    if name == "jang":  # the released text has S5 before S4, where reading J-2b runs it
        s5 = [count.label for count in old].index("S5")
        old.insert(s5, old.pop(s5 + 1))
    assert new == old


@pytest.mark.parametrize("name", NAMES)
def test_the_algorithm_alone_is_the_default_reading(name):
    class_name = CATALOG[name].__name__
    options = {"K": 2} if name == "sa" else {}
    algorithm = Observed(MODELS_FOLDER / f"{name}.py", f"{class_name}Algorithm", options)
    compare_on_a_run(algorithm, Observed(released_file(name), class_name, options), random.Random(1), length=80)
    assert algorithm.model.own_copy_modes == CATALOG[name]().own_copy_modes


@pytest.mark.parametrize("name", NAMES)
def test_the_algorithm_comes_first_and_mentions_no_reading(name):
    model = CATALOG[name]
    (algorithm,) = model.__bases__
    attributes = {n.attr for n in ast.walk(ast.parse(inspect.getsource(algorithm))) if isinstance(n, ast.Attribute)}
    assert attributes.isdisjoint(field.name for field, _ in model.readings().values())
    assert inspect.getsourcelines(algorithm)[1] < inspect.getsourcelines(model)[1]


@pytest.mark.parametrize("name", NAMES)
def test_the_class_keeps_its_fields_and_the_methods_that_subclasses_override(name):
    new = CATALOG[name]
    old = getattr(load_with_labels(released_file(name))[0], new.__name__)
    assert [(f.name, f.default, f.metadata) for f in fields(new)] == [
        (f.name, f.default, f.metadata) for f in fields(old)
    ]
    for method, function in inspect.getmembers(old, inspect.isfunction):
        assert list(inspect.signature(getattr(new, method)).parameters) == list(inspect.signature(function).parameters)
    last = fields(new)[-1]
    changed = replace(new(), **{last.name: 1 if name == "gk" else "b"})
    assert pickle.loads(pickle.dumps(changed)) == changed != new() and type(changed) is new


def test_the_code_that_is_compared_here_is_the_one_declared_equivalent():
    """If this fails after an edit that changes no behaviour, put the new hash into EQUIVALENT_SOURCES. After one that
    does, delete the entry, and record the stored counterexamples again."""
    files = [MODELS_FOLDER / f"{name}.py" for name in NAMES + EXTENDED]
    assert {file.name: hash_code(make_imports_relative(file.read_bytes())) for file in files} == EQUIVALENT_SOURCES


@pytest.mark.slow
@pytest.mark.parametrize("name", NAMES)
def test_ablation_can_remove_the_same_steps_as_in_the_released_text(name):
    """A step whose statement stays in the algorithm, and goes only in an override, would seem needed for nothing."""

    def removable(file):
        source, class_name = file.read_text("utf-8"), CATALOG[name].__name__
        steps = find_labelled_steps(source, str(file), {class_name, f"{class_name}Algorithm"})
        return {step.label for step in steps if not remove_step(source, str(file), step).obstacles}

    assert removable(MODELS_FOLDER / f"{name}.py") == removable(released_file(name))
