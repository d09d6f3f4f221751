"""Message sizes in the algorithm of Sanchez and Alvarez (DISC 2000), under two readings of when extra messages are
sent.

This file implements their Section 3 and a small simulation, independently of precede.

Each user message carries its sender's matrix M of delivery constraints. A process whose matrix has more than k non-zero
entries sheds a column by sending it in an extra (control) message. The paper can be read as sending one such message,
or as many as needed. C-SA-SZ is its claim that messages have size O(k).
"""

import heapq
import random
from itertools import accumulate


def mean_entries(n: int, repeat: bool, sends: int = 40) -> float:
    """The mean number of non-zero entries on the later half of the user messages, with the threshold k = n + 1.

    Each of n processes sends `sends` messages to random others; intervals and delays are exponential with one mean.
    A process with more than k entries sends one extra message, or with `repeat` as many as it takes.
    """
    draw, k = random.Random(n), n + 1
    M = [[[0] * n for _ in range(n)] for _ in range(n)]  # M[p][j][i]: j must have delivered so many messages of i
    DELIV = [[0] * n for _ in range(n)]
    waiting: list[list[tuple[int, bool, list[list[int]]]]] = [[] for _ in range(n)]
    sizes: list[int] = []
    intervals = ((p, [draw.expovariate(1) for _ in range(sends)]) for p in range(n))
    events = [(at, draw.random(), "send", p) for p, times in intervals for at in accumulate(times)]
    heapq.heapify(events)

    def entries(matrix: list[list[int]]) -> int:
        return sum(n - column.count(0) for column in matrix)

    def send(now: float, i: int, j: int, is_user: bool) -> None:
        carried = [list(column) if is_user or d == j else [0] * n for d, column in enumerate(M[i])]
        if is_user:
            sizes.append(entries(carried))
        M[i][j] = [M[i][j][i] + 1 if a == i else 0 for a in range(n)]
        heapq.heappush(events, (now + draw.expovariate(1), draw.random(), "arrive", (i, j, is_user, carried)))

    def shed(now: float, i: int) -> None:
        while entries(M[i]) > k:
            send(now, i, max(range(n), key=lambda j: n - M[i][j].count(0)), is_user=False)
            if not repeat:
                return

    while events:
        now, _, kind, what = heapq.heappop(events)
        if kind == "send":
            send(now, what, draw.choice([j for j in range(n) if j != what]), is_user=True)
            shed(now, what)
            continue
        i, j, is_user, carried = what
        waiting[j].append((i, is_user, carried))
        while ready := next((m for m in waiting[j] if all(map(int.__ge__, DELIV[j], m[2][j]))), None):
            waiting[j].remove(ready)
            i, is_user, carried = ready
            DELIV[j][i] += 1
            if is_user:
                M[j] = [list(map(max, *both)) for both in zip(M[j], carried, strict=True)]
                M[j][j] = [0] * n
                shed(now, j)
    assert not any(waiting)  # every message is delivered in the end
    late = sizes[len(sizes) // 2 :]
    return sum(late) / len(late)


def test_C_SA_SZ_repeated_extra_messages_bound_the_size_by_k():
    assert all(mean_entries(n, repeat=True) <= n + 1 for n in (5, 10, 15))


def test_C_SA_SZ_one_extra_message_for_each_detection_gives_no_size_of_order_k():
    """The mean grows faster than k: it is about k at n = 5, and more than nine times k at n = 20."""
    by_k = [mean_entries(n, repeat=False) / (n + 1) for n in (5, 10, 20)]
    assert by_k[0] < 2 < 3 < by_k[1] < 5 < 9 < by_k[2]
