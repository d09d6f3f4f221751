"""Boolean encoding of the Sanchez-Alvarez (SA) algorithm of `models/sa.py` for bounded model checking.

A process keeps a matrix M, where M[a, b] counts the messages from a that b must deliver first, and attaches it to each
message (as Mm). DELIV[a] counts its deliveries from a. The idea of SA is to keep M sparse. Any message to b carries
column b and waits for it, so its sender can replace that column by one entry, "wait for this message". When M has more
than K non-zero entries, a process sends an extra message, a control message (signal), just for this purpose. A step
sends at most one to each process, since that leaves only one entry in its column.

Counters are unary, and `or_zero(n, keep)` clears the counter n unless `keep` holds. Labels such as d1 are the model's
steps. `self.readings["SA-1"]` is the letter of the chosen interpretation of the ambiguous step SA-1.
"""

from collections.abc import Hashable, Mapping
from typing import ClassVar

from .algorithm import Algorithm, Event, Messages, StepResult
from .booleans import (
    Bit,
    Bits,
    Count,
    and_not,
    at_least,
    both,
    conj,
    count_true,
    disj,
    either,
    is_at_most,
    load_count,
    neg,
    or_zero,
    plus_one,
)
from .rst import Matrix, increment, load_matrix, maximum, select_variable, store_matrix, store_row

THRESHOLD_CHECKS = {"a": ("delivery", "send"), "b": ("delivery",), "c": ("send",), "d": ("before a send",)}
"""For each reading of SA-4: when the number of non-zero entries of M is compared with the threshold K."""
Extras = dict[int, tuple[Bit, Bits]]
"""For each process: whether an extra message goes to it, and its contents."""


class SA(Algorithm):
    """The SA algorithm: a copy carries the matrix M. When M fills up, an extra message shrinks a column."""

    name = "sa"
    encoded: ClassVar[Mapping[str, str]] = {
        "SA-1": "abc", "SA-2": "ab", "SA-3": "ab", "SA-4": "abcd", "SA-6": "abcd", "SA-7": "a", "SA-9": "ab",
        "SA-11": "ab", "SA-11single": "a", "SA-11own": "ab", "SA-13": "ab",
    }  # fmt: skip
    parameters = frozenset({"K"})
    has_signals = True

    @property
    def is_symmetric(self) -> bool:
        """False: ties between equally full columns go to the lowest or highest process."""
        return False

    @property
    def signals_first(self) -> bool:
        """True under reading SA-4d, which checks the threshold before the copies are sent."""
        return self.readings["SA-4"] == "d"

    def send(self, messages: Messages, event: Event, before: Bits) -> StepResult:
        """Encode the send, steps u1 and u2, and the threshold check."""
        M, extras = self.enforce_threshold(messages, event, load_matrix(messages, before), "before a send")
        reset = M  # the columns of the destinations are cleared, except for the sender's row
        for j in messages.processes:
            stays = {a: neg(and_not(event.dests[j], event.sender[a])) for a in messages.processes}
            reset = {(a, b): or_zero(n, stays[a]) if b == j else n for (a, b), n in reset.items()}
        counted = increment(reset, event.sender, event.dests)
        attached = {"a": M, "b": reset, "c": counted}[self.readings["SA-1"]]  # the version that the copy carries
        M, later_extras = self.enforce_threshold(messages, event, counted, "send")
        after = {**select_variable(before, "DELIV"), **store_matrix(M)}
        return StepResult(after, dict.fromkeys(messages.processes, store_matrix(attached)), {**extras, **later_extras})

    def is_ready(self, messages: Messages, state: Bits, at: int, copy: Bits, sender: Mapping[int, Bit]) -> Bit:
        """Return the delivery condition d1."""
        return conj(is_at_most(load_count(copy, "M", a, at), load_count(state, "DELIV", a)) for a in messages.processes)

    def receive(self, messages: Messages, event: Event, before: Bits, copy: Bits) -> StepResult:
        """Encode the delivery, step d2, and the threshold check."""
        M, Mm = load_matrix(messages, before), load_matrix(messages, copy)
        # If the receiver knows the destinations, it repeats the sender's reset and count on the carried matrix.
        if self.readings["SA-9"] == "a":
            Mm = {(a, d): or_zero(n, either(event.sender[a], neg(event.dests[d]))) for (a, d), n in Mm.items()}
            Mm = increment(Mm, event.sender, event.dests)
        # Merge, and clear the receiver's own column, which is now satisfied.
        M = maximum(M, Mm)
        M = {(a, b): or_zero(n, neg(event.at[b])) for (a, b), n in M.items()}
        DELIV = {a: plus_one(load_count(before, "DELIV", a), event.sender[a]) for a in messages.processes}
        M, extras = self.enforce_threshold(messages, event, M, "delivery")
        return StepResult({**store_matrix(M), **store_row(DELIV, "DELIV")}, emitted=extras)

    def signal_is_ready(self, messages: Messages, state: Bits, at: int, signal: Bits) -> Bit:
        """Return the condition of x3: an extra message waits like any other."""
        return self.is_ready(messages, state, at, signal, {})

    def receive_signal(self, messages: Messages, event: Event, before: Bits, signal: Bits) -> StepResult:
        """Encode the receipt of an extra message, step x3."""
        # Only the readings SA-6a and SA-6d count extra messages in DELIV.
        if self.readings["SA-6"] not in "ad":
            return StepResult(before)
        DELIV = {a: plus_one(load_count(before, "DELIV", a), event.sender[a]) for a in messages.processes}
        return StepResult({**store_matrix(load_matrix(messages, before)), **store_row(DELIV, "DELIV")})

    def enforce_threshold(self, messages: Messages, event: Event, M: Matrix, moment: str) -> tuple[Matrix, Extras]:
        """Shrink M if the reading checks the threshold at this `moment`. Return M and the extra messages sent."""
        extras: Extras = {j: (False, {}) for j in messages.processes}
        if moment not in THRESHOLD_CHECKS[self.readings["SA-4"]]:
            return M, {}
        # SA-3a replaces one column; SA-3b repeats that as needed. No column is replaced twice, so n rounds suffice.
        rounds = len(messages.processes) if self.readings["SA-3"] == "b" else 1
        continues: Bit = True
        for _ in range(rounds):
            selected = self.choose_column(messages, event, M, continues)
            for j, is_selected in selected.items():
                # Column j becomes the extra message to j if this round selects it.
                already_sent, old = extras[j]
                contents = self.extra_contents(M, j)
                column = {name: either(old.get(name, False), both(is_selected, bit)) for name, bit in contents.items()}
                extras[j] = (either(already_sent, is_selected), {**old, **column})
            # The next round takes place only if this one has lowered the number of entries.
            before, M = M, self.replace_column(event, M, selected)
            old_entries, new_entries = count_entries(before), count_entries(M)
            has_shrunk = disj(and_not(at_least(old_entries, n), at_least(new_entries, n)) for n in range(1, len(M) + 1))
            continues = both(has_shrunk, disj(selected.values()))
        return M, extras

    def extra_contents(self, M: Matrix, j: int) -> dict[Hashable, Bit]:
        """Return the contents of the extra message to j: column j, the only part of M that j tests."""
        return store_matrix({(a, b): n for (a, b), n in M.items() if b == j})

    def choose_column(self, messages: Messages, event: Event, M: Matrix, continues: Bit) -> dict[int, Bit]:
        """Select the column to replace: the first or last of those with the most entries."""
        K = self.settings.get("K", 0) or len(messages.processes) + 1  # SA-2a acts above K entries, and SA-2b at K
        over_threshold = at_least(count_entries(M), K + 1 if self.readings["SA-2"] == "a" else K)
        # A candidate has at least two entries, since one remains, and is not the own column (unless SA-11own b).
        counts = {j: count_true(at_least(M[a, j], 1) for a in messages.processes) for j in messages.processes}
        allowed = {j: True if self.readings["SA-11own"] == "b" else neg(event.at[j]) for j in messages.processes}

        def is_fullest(j: int) -> Bit:
            no_fuller = (either(neg(allowed[l]), is_at_most(counts[l], counts[j])) for l in messages.processes)
            return conj([allowed[j], at_least(counts[j], 2), *no_fuller])

        fullest = {j: is_fullest(j) for j in messages.processes}
        # Ties go to the lowest process (SA-11a) or to the highest.
        order = list(messages.processes) if self.readings["SA-11"] == "a" else list(reversed(messages.processes))
        return {
            j: conj([continues, over_threshold, fullest[j], *(neg(fullest[l]) for l in order[: order.index(j)])])
            for j in order
        }

    def replace_column(self, event: Event, M: Matrix, selected: Mapping[int, Bit]) -> Matrix:
        """Return M with the selected column cleared except for the acting process's entry."""
        M = {(a, b): or_zero(n, neg(and_not(selected[b], event.at[a]))) for (a, b), n in M.items()}
        # Only the readings SA-6a and SA-6c count the extra message in M.
        return increment(M, event.at, selected) if self.readings["SA-6"] in "ac" else M


def count_entries(M: Matrix) -> Count:
    """Return the number of non-zero entries."""
    return count_true(at_least(n, 1) for n in M.values())
