"""Tests of parsing and printing TLA+ values in TLC's notation, with a round trip on values that Hypothesis
generates."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from precede.checker.tlc.common.values import (
    Function,
    Process,
    Symbol,
    TlaParseError,
    format_value,
    function,
    is_same,
    parse_state,
    parse_value,
    record,
)

VALUES = st.recursive(
    st.integers() | st.text() | st.integers(1, 20).map(Process),
    lambda inner: (
        st.lists(inner, max_size=3).map(tuple)
        | st.frozensets(inner, max_size=3)
        | st.dictionaries(st.sampled_from(["sent", "D", "x_1"]), inner, min_size=1).map(lambda f: record(**f))
        | st.dictionaries(st.integers(), inner, min_size=1, max_size=3).map(lambda f: function(f.items()))
    ),
    max_leaves=12,
)


@pytest.mark.parametrize(
    ("text", "value"),
    [
        ("-3", -3),
        ("TRUE", True),
        ('"at-send"', "at-send"),
        (r'"a \"b\" \\ c"', 'a "b" \\ c'),
        ("<<>>", ()),
        ("<< 1,\n   {} >>", (1, frozenset())),
        ("{<<1, 2>>, <<2, 1>>}", frozenset({(1, 2), (2, 1)})),
        ("[ to |-> 2,\n    D |-> {1} ]", record(to=2, D=frozenset({1}))),
        ("(2 :> 5 @@ 3 :> {})", Function(frozenset({(2, 5), (3, frozenset())}))),
        ("(1 :> 5 @@ 2 :> 6)", (5, 6)),
        ('("a" :> 1)', record(a=1)),
        ("{p0, ann, 1st}", frozenset(map(Symbol, ["p0", "ann", "1st"]))),
        ("-1..1", frozenset({-1, 0, 1})),
        ("1..1000000000", Symbol("1..1000000000")),
        ("{p1, p12}", frozenset({Process(1), Process(12)})),
        ("(p1 :> 0 @@ p2 :> 1)", Function(frozenset({(Process(1), 0), (Process(2), 1)}))),
    ],
)
def test_a_printed_value_is_read(text, value):
    assert parse_value(text) == value


def test_a_record_is_the_function_on_its_field_names():
    assert parse_value("[a |-> 1, b |-> 2]") == parse_value('("b" :> 2 @@ "a" :> 1)')
    assert parse_value("[a |-> 1]")["a"] == 1


@given(VALUES)
def test_parsing_inverts_formatting(value):
    assert parse_value(format_value(value)) == value


@pytest.mark.parametrize(
    "text",
    ["", "<<1", "{1 2}", "[a 1]", "[a |-> ]", "(1 :> 2 @@", "1 2", "1..", "/\\", '"open', "(1 -> 2)", "[a |-> 1"],
)
def test_a_malformed_value_is_refused(text):
    with pytest.raises(TlaParseError):
        parse_value(text)


def test_a_state_is_parsed_into_its_variables():
    assert parse_state("/\\ LOG = << {},\n   {1} >>\n/\\ SR = <<<<0, 0>>>>\n") == {
        "LOG": (frozenset(), frozenset({1})),
        "SR": ((0, 0),),
    }
    assert parse_state("clock = 3\n") == {"clock": 3}


def test_a_malformed_state_is_refused():
    with pytest.raises(TlaParseError):
        parse_state("Stuttering")


def test_values_are_the_same_whatever_the_order_of_members_but_true_is_not_1():
    names = [f"n{'0' * zeros}1" for zeros in range(9)]  # equal as numbers
    first, second = (parse_value(f"{{{', '.join(order)}}}") for order in (names, names[::-1]))
    assert is_same(first, second)
    assert not is_same(parse_value("[a |-> {<<1>>}]"), parse_value("[a |-> {<<TRUE>>}]"))
