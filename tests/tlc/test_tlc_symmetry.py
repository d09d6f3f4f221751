"""Tests of comparing states with TLC under symmetry reduction, where TLC keeps one state of each orbit (a set of states
that differ only in the names of processes).

The states are those of the algorithm RST: SENT is a process's matrix of message counts, and DELIV counts its deliveries
from each sender. In TLC's notation, `(a :> x @@ b :> y)` is a function, and p1, p2, p3 are the processes.
"""

import pytest

from precede.checker.core import tla_specs
from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.result import ReceiveEvent, Schedule, SendEvent
from precede.checker.core.semantics import Run
from precede.checker.core.tla_specs import require_symmetry
from precede.checker.search.explicit.enumeration import iter_full_states
from precede.checker.support.errors import UsageError
from precede.checker.tlc.common.values import parse_state, parse_value
from precede.checker.tlc.cross_check.comparison import compare_orbits, iter_permutations
from precede.checker.tlc.cross_check.mapping import map_state
from precede.checker.tlc.cross_check.replay import get_full_state, trace_to_schedule

BOUNDS = Bounds(processes=3, sends=1, dests="unicast")
EMPTY = "[sent |-> {}, delivered |-> {}]"
MATRIX = "({0} :> ({0} :> 0 @@ {1} :> {4} @@ {2} :> 0) @@ {1} :> {3} @@ {2} :> {3})"
"""A template for SENT. Its arguments are the sender, the receiver, the third process, a row of zeros, and the number of
messages from the sender to the receiver."""


def format_state(sender: str, to: str, other: str, *, received: bool) -> str:
    """A state of RST after one send, as TLC prints it with model values for the processes."""
    zero = f"({sender} :> 0 @@ {to} :> 0 @@ {other} :> 0)"
    zero_matrix = f"({sender} :> {zero} @@ {to} :> {zero} @@ {other} :> {zero})"
    sent_matrix = MATRIX.format(sender, to, other, zero, 1)
    message = f"[sender |-> {sender}, number |-> 1, dests |-> {{{to}}}]"
    sent = f"{{[msg |-> {message}, past |-> {EMPTY}]}}"
    sender_past = f"[sent |-> {sent}, delivered |-> {{}}]"
    receiver_past = f"[sent |-> {sent}, delivered |-> {{<<<<{sender}, 1>>, {to}>>}}]" if received else EMPTY
    count = f"({sender} :> 1 @@ {to} :> 0 @@ {other} :> 0)" if received else zero
    packet = f"[to |-> {to}, msg |-> {message}, control |-> {zero_matrix}, past |-> {EMPTY}]"
    return (
        f"/\\ SENT = ({sender} :> {sent_matrix} @@ {to} :> {sent_matrix if received else zero_matrix}"
        f" @@ {other} :> {zero_matrix})\n"
        f"/\\ DELIV = ({sender} :> {zero} @@ {to} :> {count} @@ {other} :> {zero})\n"
        f"/\\ past = ({sender} :> {sender_past} @@ {to} :> {receiver_past} @@ {other} :> {EMPTY})\n"
        f"/\\ network = {{{'' if received else packet}}}\n"
    )


def format_initial_state() -> str:
    zero = "(p1 :> 0 @@ p2 :> 0 @@ p3 :> 0)"
    matrix = f"(p1 :> {zero} @@ p2 :> {zero} @@ p3 :> {zero})"
    return (
        f"/\\ SENT = (p1 :> {matrix} @@ p2 :> {matrix} @@ p3 :> {matrix})\n/\\ DELIV = {matrix}\n"
        f"/\\ past = (p1 :> {EMPTY} @@ p2 :> {EMPTY} @@ p3 :> {EMPTY})\n/\\ network = {{}}\n"
    )


SENT, RECEIVED = format_state("p1", "p2", "p3", received=False), format_state("p1", "p2", "p3", received=True)
RENAMED = format_state("p3", "p1", "p2", received=True)


def rst_calls() -> ModelCalls:
    return ModelCalls(load_model("rst"), BOUNDS)


def compare_with_dump(tmp_path, *states: str):
    """Compare precede's states with a TLC dump of `states`. In the result, `kept` counts the states of the dump."""
    dump = tmp_path / "states.dump"
    dump.write_text("".join(f"State {n}:\n{state}\n" for n, state in enumerate(states, 1)))
    return compare_orbits("rst", iter_full_states(rst_calls(), BOUNDS), dump)


def test_every_permutation_is_yielded_with_the_identity_first():
    tla_state = {
        "past": parse_value("(p1 :> 0 @@ p2 :> 7)"),
        "dests": parse_value("{p2}"),
        "pair": parse_value("<<p1, 1>>"),
    }
    assert list(iter_permutations(tla_state)) == [
        {"past": (0, 7), "dests": frozenset({2}), "pair": (1, 1)},
        {"past": (7, 0), "dests": frozenset({1}), "pair": (2, 1)},
    ]


def test_where_processes_are_numbers_there_is_one_permutation():
    tla_state = {"past": (0, 7), "dests": frozenset({2})}
    assert list(iter_permutations(tla_state)) == [tla_state]


def test_one_state_per_orbit_covers_all_states_of_precede(tmp_path):
    sets = compare_with_dump(tmp_path, format_initial_state(), SENT, RECEIVED)
    assert (sets.common, sets.only_ours, sets.only_tlc, sets.orbits, sets.kept) == (13, 0, 0, 3, 3) and sets.equal


def test_a_missing_orbit_is_counted_with_all_its_states(tmp_path):
    sets = compare_with_dump(tmp_path, format_initial_state(), SENT)
    assert (sets.common, sets.only_ours, sets.only_tlc) == (7, 6, 0) and not sets.equal


def test_a_wrong_state_is_found_under_all_names(tmp_path):
    sets = compare_with_dump(tmp_path, format_initial_state(), SENT, RECEIVED.replace("p2 :> 1", "p2 :> 2"))
    assert (sets.common, sets.only_ours, sets.only_tlc) == (7, 6, 6) and not sets.equal


def test_a_state_that_is_kept_twice_is_noticed(tmp_path):
    sets = compare_with_dump(tmp_path, format_initial_state(), SENT, RECEIVED, RENAMED)
    assert (sets.only_ours, sets.only_tlc, sets.orbits, sets.kept) == (0, 0, 3, 4) and not sets.equal


def test_a_trace_whose_names_change_on_the_way_is_one_run():
    trace = [parse_state(state) for state in (format_initial_state(), SENT, RENAMED)]
    schedule: Schedule = (SendEvent(1, frozenset({2})), ReceiveEvent(2, (1, 1)))
    assert trace_to_schedule(rst_calls(), BOUNDS, trace) == schedule
    run = Run(rst_calls(), BOUNDS)
    for event in schedule:
        run.apply(event)
    assert map_state("rst", get_full_state(run)) in iter_permutations(trace[-1])


@pytest.mark.parametrize(
    ("source", "says"),
    [
        ("ASSUME /\\ X \\in {1}\n       /\\ Procs = 1..Cardinality(Procs)\n", "the numbers 1 to n$"),
        ('ASSUME RST_1 = "a" => Procs = 1..Cardinality(Procs)\n', 'the numbers 1 to n where RST_1 = "a"$'),
        ('ASSUME RST_1 \\in {"a", "c"} => Procs = 1..Cardinality(Procs)\n', "the numbers 1 to n where RST_1"),
        ('ASSUME (RST_1 # "b" \\/ X) => Procs = 1..Cardinality(Procs)\n', "the numbers 1 to n where"),
        ("Leader == CHOOSE p \\in Procs : TRUE\n", "chooses one of the processes"),
        ('ASSUME RST_1 = "b" => Procs = 1..Cardinality(Procs)\n', None),
        ('ASSUME RST_1 \\in {"b", "c"} => Procs = 1..Cardinality(Procs)\n', None),
    ],
)
def test_symmetry_is_refused_where_processes_are_compared(monkeypatch, source, says):
    monkeypatch.setattr(tla_specs, "read_module", lambda module: source if module == "RST" else "")
    monkeypatch.setattr(tla_specs, "list_extended_modules", lambda module: (module, "CausalSystem"))
    if says is None:
        require_symmetry("rst", {}, BOUNDS)
        return
    with pytest.raises(UsageError, match=says):
        require_symmetry("rst", {"RST-1": "a"}, BOUNDS)
