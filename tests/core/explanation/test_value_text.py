"""The text of a value follows each change of it, although texts are cached."""

from collections import deque
from dataclasses import dataclass

from precede.checker.core.explanation import value_text
from precede.checker.core.explanation.value_text import format_object


def test_text_follows_changes_in_place_at_each_depth():
    inner = [1]
    middle = [inner]
    outer = [middle]
    for value, template in (inner, "[{}]"), (middle, "[[{}]]"), (outer, "[[[{}]]]"), ((inner,), "([{}])"):
        for item in 1, True, 1.0, *range(1000, 1010):
            inner[0] = item
            assert format_object(value) == template.format(item)


def test_text_is_not_that_of_an_earlier_item_at_the_same_address():
    for number in range(1000, 1010):
        assert format_object([number + 0.5]) == f"[{number}.5]"


def test_collections_of_the_same_items_have_their_own_texts():
    values = [1, 2], deque([1, 2]), {1, 2}, {1: 2}, {1: 3}, [[1], 2], [[1, 2]]
    texts = ["[1,2]", "deque[1,2]", "{1,2}", "{1: 2}", "{1: 3}", "[[1],2]", "[[1,2]]"]
    assert list(map(format_object, values)) == texts


def test_text_follows_a_renamed_key_a_moved_item_and_an_attribute():
    @dataclass
    class Entry:
        stamp: list

    value = [{"a": 1}, [1], [], Entry([0])]
    assert format_object(value) == "[{a: 1}, [1], [], Entry(stamp=[0])]"
    value[0]["b"] = value[0].pop("a")
    assert format_object(value) == "[{b: 1}, [1], [], Entry(stamp=[0])]"
    value[2].append(value[1].pop())
    assert format_object(value) == "[{b: 1}, [], [1], Entry(stamp=[0])]"
    value[3].stamp[0] = 2
    assert format_object(value) == "[{b: 1}, [], [1], Entry(stamp=[2])]"


def test_text_follows_an_array_in_a_list():
    value = [bytearray(b"a")]
    before = format_object(value)
    value[0][0] += 1
    assert format_object(value) != before


def test_an_unchanged_buffer_is_encoded_once(monkeypatch):
    encoded = []
    monkeypatch.setattr(value_text, "encode", lambda value, **_: encoded.append(value))
    state = {"held": [([number, 0], number) for number in range(100)]}
    for _ in range(5):
        format_object(state)
    assert encoded == [state]
