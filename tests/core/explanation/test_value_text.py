"""The text of a value follows each change of it, although texts are cached."""

from collections import deque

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
