"""The definitions and lemmas of Gambhire and Kshemkalyani (GK) under other readings than the default ones.

`gk` explains the prefix MC, the vectors ECV and MCV, and the matrices PREV and CONC. GK-6c and the like are readings.

Definition 3 requires MCV to cover all events on which an event depends. Definition 5 computes it: MCV moves up to ECV
if the event depends on one beyond MCV, which step E1 tests.

Example: process 1 sends a, b and c, and c depends only on a. Definition 5 moves MCV up to ECV, {1: 3}, so c also waits
for b. The *smallest* MCV that Definition 3 allows is {1: 1}. The claims that end in "-smallest" ask which results
survive with that vector, and those in "-before" whether the lemmas hold just before an event.
"""

from precede.checker.core.causal_past import Past
from precede.models.gk import GKState
from .gk import definition_5_meets_definition_3, last_event_kind
from .gk_events import (
    Counts,
    Vector,
    as_counts,
    count_sent_within,
    event_clocks,
    has_sends_of_its_deliveries,
    is_in_prefix,
    known_events,
    known_pasts,
    known_pasts_before_last,
    last_clocks,
    matrix_difference,
    matrix_sum,
    semantic_past,
    vector_leq,
)
from .registry import gk_claim


@gk_claim("C-GK-L1-send-events", "MCV(e) <= ECV(e), and events on which e depends are in MCV(e), for sends")
def definition_5_meets_definition_3_at_send_events(process: int, past: Past) -> bool:
    """Lemma 1 at sends only (GK-6c), which is all that Theorem 1 uses of it."""
    return last_event_kind(past) != "send" or definition_5_meets_definition_3(process, past)


@gk_claim("C-GK-D1", "the semantic relation is part of happens-before, if e ->s f means that f depends on e")
def dependencies_go_forward(process: int, past: Past) -> bool:
    """Definition 1, following its second half (GK-10a)."""
    ECV = last_clocks(process, past).ECV
    number = len(past.events)
    return all(
        position <= ECV.get(owner, 0) and (owner, position) != (process, number)
        for owner, position in semantic_past(process, past, number)
    )


@gk_claim("C-GK-D1-words", "the semantic relation is part of happens-before, if e ->s f means that e depends on f")
def dependencies_go_backward(process: int, past: Past) -> bool:
    """Definition 1, following its first words (GK-10b): the relation then points backwards in time."""
    # A relation that points backwards is part of happens-before only if it is empty.
    return not past.events or past.events[-1].depends_on == 0


@gk_claim("C-GK-E1-transitive", "E1 gives the same answer if indirect dependencies count too")
def latest_transitive_is_enough(process: int, past: Past) -> bool:
    """Step E1, at sends and internal events, if dependencies via other processes count too (GK-11b)."""
    if last_event_kind(past) not in ("send", "internal"):
        return True
    *_, previous, _ = event_clocks(process, past)
    own_MCV = previous.MCV.get(process, 0)
    dependencies = semantic_past(process, past, len(past.events))
    latest = max((position for owner, position in dependencies if owner == process), default=0)
    # E1 tests whether the latest local dependency is beyond MCV: once among all, once among the direct ones.
    return (latest > own_MCV) == (past.events[-1].depends_on > own_MCV)


@gk_claim(
    "C-GK-E1-set",
    "MCV(e) includes all dependencies of e, even if e depends on every local event up to its latest dependency",
)
def latest_is_enough_for_a_set(process: int, past: Past) -> bool:
    """Step E1 if only the latest of a set of direct dependencies is known (GK-11c): any earlier event may be in it."""
    if last_event_kind(past) not in ("send", "internal"):
        return True
    MCV = last_clocks(process, past).MCV
    possible = range(1, past.events[-1].depends_on + 1)
    depends_on = {(process, number) for number in possible}
    for number in possible:
        depends_on |= semantic_past(process, past, number)
    return all(is_in_prefix(event, MCV) for event in depends_on)


def count_earlier_messages(process: int, past: Past, prefix: Vector, n: int) -> Counts:
    """Return the matrix of the messages sent within `prefix`, without the one that the last event sends."""
    known = known_pasts_before_last if last_event_kind(past) == "send" else known_pasts
    return count_sent_within(known(process, past), prefix, n)


@gk_claim("C-GK-L2-before", "just before e, SENT_PREV + SENT_CONC = SENT_ECV of e, its message left out")
def matrices_count_the_past_before(process: int, before: GKState, past: Past) -> bool:
    """Lemma 2, read as a statement about the state just before an event (GK-14c)."""
    ECV = last_clocks(process, past).ECV
    return matrix_sum(before.PREV, before.CONC) == count_earlier_messages(process, past, ECV, len(before.DELIV))


@gk_claim("C-GK-L3-before", "just before e, SENT_PREV counts the messages up to MCV(e), its own left out")
def PREV_counts_MC_before(process: int, before: GKState, past: Past) -> bool:
    """Lemma 3, read as a statement about the state just before an event (GK-14c)."""
    MCV = last_clocks(process, past).MCV
    return as_counts(before.PREV) == count_earlier_messages(process, past, MCV, len(before.DELIV))


@gk_claim("C-GK-L4-before", "just before e, SENT_CONC counts the messages in (MCV(e), ECV(e)], except that of e")
def CONC_counts_the_rest_before(process: int, before: GKState, past: Past) -> bool:
    """Lemma 4, read as a statement about the state just before an event (GK-14c)."""
    (ECV, MCV), n = last_clocks(process, past), len(before.DELIV)
    in_EC, in_MC = (count_earlier_messages(process, past, prefix, n) for prefix in (ECV, MCV))
    return as_counts(before.CONC) == matrix_difference(in_EC, in_MC)


def smallest_MCV(process: int, past: Past) -> Vector:
    """Return the smallest vector that satisfies Definition 3 at the last event (reading GK-18c)."""
    smallest: dict[int, int] = {}
    for owner, position in semantic_past(process, past, len(past.events)):
        smallest[owner] = max(position, smallest.get(owner, 0))
    return smallest


@gk_claim(
    "C-GK-P1-smallest", "the smallest MCV of a send is within ECV, and includes all events on which the send depends"
)
def smallest_MCV_is_enough(process: int, past: Past) -> bool:
    """Proposition 1 for the smallest MCV (GK-18c)."""
    if last_event_kind(past) != "send":
        return True
    smallest, depends_on = smallest_MCV(process, past), semantic_past(process, past, len(past.events))
    ECV = last_clocks(process, past).ECV
    return vector_leq(smallest, ECV) and all(is_in_prefix(event, smallest) for event in depends_on)


@gk_claim("C-GK-D5-smallest", "at sends, the MCV of Definition 5 is the smallest that meets Definition 3")
def definition_5_is_the_smallest(process: int, past: Past) -> bool:
    """Check whether Definition 5 gives the smallest admissible MCV, as reading GK-18c demands."""
    return last_event_kind(past) != "send" or vector_leq(last_clocks(process, past).MCV, smallest_MCV(process, past))


@gk_claim("C-GK-PR2-smallest", "from one send of a process to the next the smallest MCV does not decrease")
def smallest_MCV_does_not_decrease(process: int, past: Past) -> bool:
    """Property 2 for the smallest MCV. If it fails, the growing matrices of Figure 3 cannot track that MCV."""
    sends = [number for number, event in enumerate(past.events, 1) if event.kind == "send"]
    if len(sends) < 2 or sends[-1] != len(past.events):
        return True
    previous_past = past._replace(events=past.events[: sends[-2]])
    return vector_leq(smallest_MCV(process, previous_past), smallest_MCV(process, past))


@gk_claim("C-GK-DS-smallest", "the smallest MC of a send holds the sends of its deliveries")
def smallest_MC_is_a_prefix(process: int, past: Past) -> bool:
    """The remark between Definitions 4 and 5, for the smallest MCV."""
    if last_event_kind(past) != "send":
        return True
    return has_sends_of_its_deliveries(smallest_MCV(process, past), known_events(process, past))
