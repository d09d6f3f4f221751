"""Kernels do not check their indices, so a table that is too small would corrupt a large search without an error."""

from precede.checker.core.limits import LimitMonitor, Limits
from precede.checker.core.problem_options import build_problem
from precede.checker.search.explicit.checks.property_monitors import PropertyMonitor
from precede.checker.search.explicit.decoding import Decoder
from precede.checker.search.explicit.state_space import StateSpace
from precede.checker.search.explicit.states import visited
from precede.checker.search.histories.transmission_closure import TransmissionClosure


def test_the_store_of_a_large_level_has_room_for_all_its_states(monkeypatch):
    monkeypatch.setattr(visited, "QUADRUPLE_BELOW", 0)
    store = visited.StoreRecycler().new_store(expected=100, spare=10, width=3)
    assert min(map(len, (store.row, store.parent, store.action, store.table))) >= 110


def test_each_step_has_room_to_rebuild_its_whole_list_of_received_parcels():
    problem = build_problem("rst@any", processes=2, sends=2)
    space = StateSpace(problem.calls, problem.bounds, None, judge_facts=False)
    with LimitMonitor(Limits(), None) as watch:
        closure = TransmissionClosure(space, PropertyMonitor(Decoder(space), ()), watch)
        closure.run()
    closure.rounds, steps = 50, 1000
    closure._reserve(steps)
    lists = closure.net.received
    assert len(lists.rest) - lists.size[0] >= steps * closure.rounds
