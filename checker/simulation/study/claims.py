"""Test whether simulations confirm what Jang et al. claim in their Figures 2 and 3. Start at `CLAIMS`, at the end.

The paper compares the control information of three algorithms (Jang, RST, PRS), in bytes and in dependents, its word
for entries (the column `units`). Each claim becomes a criterion on 95 % confidence intervals over seeds. For example,
"Jang has fewer bytes than RST" holds if the interval of the ratio Jang / RST lies below 1 at every load and size. A
single seed gives no interval, so it decides nothing.

PRS is our reconstruction. If the rows have it in two readings, a claim gets the verdict that favours the authors.
"""

from collections.abc import Callable, Iterable
from dataclasses import dataclass
from functools import partial
from itertools import pairwise, product
from typing import NamedTuple

from precede.checker.support.verdicts import Verdict, require_evidence
from .points import SUBTRACTING_PRS
from .statistics import Estimate, NothingMeasured, ResultRows, Row, estimate_mean, find_crossing, fit_exponent
from .studies import LOADS

HOLDS, VIOLATED, OPEN, UNDECIDED, UNKNOWN = "holds", "fails", "open", "undecided", "no data"
VERDICTS_BY_FAVOUR = (HOLDS, UNDECIDED, VIOLATED, UNKNOWN)
OUR_PRS = "not reproduced, but PRS is our reconstruction"
OUR_LIMIT = "above the limit, but the limit is ours"
"""Values of `Claim.doubt`. The paper on PRS was not available, and "nearly linearly" has no number in Jang's."""
SENDER_BYTES = 2
"""The bytes of a process id."""
MAX_LINEAR_EXPONENT = 1.25
"""Growth like n^b counts as nearly linear if b is below this."""
PRS_BREAK_EVEN = 4 / 6
"""The share of n^2 dependents at which PRS (6 bytes each) is as large as RST (n^2 of 4 bytes each)."""


@dataclass(frozen=True)
class ClaimResult:
    """The verdict on a claim, and in `figures` the numbers behind it. The verdict is holds, fails, no data, open (see
    `Claim`), or undecided (an interval contains the limit, or there is only one seed). `evaluated` counts the finished
    simulations from which the figures come."""

    claim: str
    criterion: str
    verdict: str
    figures: str
    evaluated: int = 0


class Evaluation(NamedTuple):
    """The verdict by a claim's criterion, and the numbers behind it as text."""

    verdict: str
    figures: str


Estimates = dict[str, Estimate]
"""Estimates by a description of their point, such as "unicast, n = 10"."""


class MissingPoint(LookupError):
    """A claim needs a simulation point that is not finished."""


@dataclass(frozen=True)
class Claim:
    """A paper's claim, its statistical criterion, and a function that evaluates the criterion.

    If the criterion rests on a guess of ours, missing it refutes nothing: the claim is open, and `doubt` says why. The
    registry of claims takes its verdicts on these claims from here.
    """

    id: str
    statement: str
    criterion: str
    evaluate: Callable[[ResultRows], Evaluation]
    doubt: str = ""


def evaluate_claims(rows: ResultRows, missing: int = 0) -> list[ClaimResult]:
    """Evaluate all claims on the rows of one group. If any points are `missing`, no claim is decided, because each
    claim is about all points."""
    checked = require_evidence(Verdict.HOLDS, len(rows), reason="no point is finished", remedy="run the study first")
    if checked.verdict != Verdict.HOLDS:
        return [ClaimResult(claim.id, claim.criterion, UNKNOWN, checked.note) for claim in CLAIMS]
    results = []
    for claim in CLAIMS:
        verdict, figures = _evaluate_favourably(claim, rows)
        if missing and verdict in (HOLDS, VIOLATED):
            verdict, figures = UNDECIDED, f"{figures}; {missing} points are missing"
        elif verdict == VIOLATED and claim.doubt:
            verdict, figures = OPEN, f"{figures}; {claim.doubt}"
        results.append(ClaimResult(claim.id, claim.criterion, verdict, figures, 0 if verdict == UNKNOWN else len(rows)))
    return results


def _evaluate_favourably(claim: Claim, rows: ResultRows) -> Evaluation:
    """Evaluate a claim with the default reading of PRS, or with PRS-2c if that gives a better verdict."""
    default = _evaluate(claim, rows)
    subtracting = [row | {"algorithm": "prs"} for row in rows.where(algorithm=SUBTRACTING_PRS).rows]
    others = [row for row in rows.rows if row["algorithm"] not in ("prs", SUBTRACTING_PRS)]
    verdict, figures = _evaluate(claim, ResultRows([*subtracting, *others]))
    if subtracting and VERDICTS_BY_FAVOUR.index(verdict) < VERDICTS_BY_FAVOUR.index(default.verdict):
        return Evaluation(verdict, f"with PRS-2c: {figures}. With the default reading: {default.figures}")
    return default


def _evaluate(claim: Claim, rows: ResultRows) -> Evaluation:
    try:
        return claim.evaluate(rows)
    except (NothingMeasured, MissingPoint) as reason:
        return Evaluation(UNKNOWN, str(reason))
    except IndexError, ValueError, ZeroDivisionError, KeyError:
        return Evaluation(UNKNOWN, "not all points are there")


def _available_loads(rows: ResultRows) -> list[str]:
    return [load for load in LOADS if len(rows.where(load=load))]


def _select_point(rows: ResultRows, algorithm: str, load: str, n: int) -> ResultRows:
    found = rows.where(algorithm=algorithm, load=load, processes=n)
    if not len(found):
        raise MissingPoint(f"there is no finished point of {algorithm}, {load}, n = {n}")
    return found


def _ratio_by_seed(rows: ResultRows, one: str, other: str, load: str, n: int, metric: str) -> dict[int, float]:
    """Return `metric` of algorithm `one` divided by that of `other`, for each seed that both have, in seed order."""
    left, right = (_select_point(rows, algorithm, load, n).by_seed(metric) for algorithm in (one, other))
    return {seed: left[seed] / right[seed] for seed in sorted(left.keys() & right.keys())}


def _check_limit(estimates: Estimates, limit: float, below: bool = True) -> Evaluation:
    """Check that all intervals lie below (or above) `limit`. The figures are those of the worst estimate."""
    if not estimates:
        raise MissingPoint("there is no finished point of unicast or multicast")
    verdicts = {_compare_with_limit(estimate, limit, below) for estimate in estimates.values()}
    worst_verdict = min(verdicts, key=(VIOLATED, UNDECIDED, HOLDS).index)
    extreme, select = ("largest", max) if below else ("smallest", min)
    point = select(estimates, key=lambda name: estimates[name].mean)
    note = _single_seed_note(estimates.values())
    return Evaluation(worst_verdict, f"{extreme}: {estimates[point].format(3)} ({point}){note}")


def _compare_with_limit(estimate: Estimate, limit: float, below: bool) -> str:
    """Return whether an interval lies on the claimed side of `limit`, on the other side, or contains it."""
    is_below, is_above = estimate.high < limit, estimate.low > limit
    if estimate.seeds < 2 or not (is_below or is_above):
        return UNDECIDED
    return HOLDS if is_below == below else VIOLATED


def _require_sizes(rows: ResultRows) -> list[int]:
    """Return the numbers of processes for a claim about growth. Raises MissingPoint if there are fewer than two."""
    sizes = rows.values("processes")
    if len(sizes) < 2:
        raise MissingPoint("growth shows only in finished points with different numbers of processes")
    return sizes


def _single_seed_note(estimates: Iterable[Estimate]) -> str:
    return "; one seed has no interval" if any(e.seeds < 2 for e in estimates) else ""


def _check_jang_is_lowest(rows: ResultRows, metric: str) -> Evaluation:
    """Check that Jang's `metric` is below those of RST and PRS at every load and size."""
    ratios = {}
    for other, load, n in product(("rst", "prs"), _available_loads(rows), rows.values("processes")):
        by_seed = _ratio_by_seed(rows, "jang", other, load, n, metric)
        ratios[f"of {other}, {load}, n = {n}"] = estimate_mean(by_seed.values())
    return _check_limit(ratios, 1.0)


def _check_multicast_advantage(rows: ResultRows) -> Evaluation:
    """Check that Jang's dependents, relative to those of RST and PRS, are fewer in multicast than in unicast."""
    gains = {}
    for other, n in product(("rst", "prs"), rows.values("processes")):
        multicast = _ratio_by_seed(rows, "jang", other, "multicast", n, "units")
        unicast = _ratio_by_seed(rows, "jang", other, "unicast", n, "units")
        seeds = sorted(multicast.keys() & unicast.keys())
        gains[f"against {other}, n = {n}"] = estimate_mean(multicast[seed] / unicast[seed] for seed in seeds)
    return _check_limit(gains, 1.0)


def _jang_means(rows: ResultRows, metric: Callable[[Row], float | None]) -> Estimates:
    """Return the mean of a metric of Jang's algorithm at each load and size."""
    points = product(_available_loads(rows), rows.values("processes"))
    return {f"{load}, n = {n}": _select_point(rows, "jang", load, n).mean(metric) for load, n in points}


def _check_every_sender(rows: ResultRows) -> Evaluation:
    """Check that a copy of Jang's algorithm carries a dependent of every process."""
    return _check_limit(_jang_means(rows, lambda row: row["senders"] / row["processes"]), 0.999, below=False)


def _check_dependent_count(rows: ResultRows) -> Evaluation:
    """Check that a copy has more dependents than a send has destinations. A run may have measured no send."""
    ratios = _jang_means(rows, lambda row: row["units"] / row["copies_per_send"] if row["copies_per_send"] else None)
    return _check_limit(ratios, 1.0, below=False)


def _check_dependent_size(rows: ResultRows) -> Evaluation:
    """Check Jang's bytes per dependent against 4 of RST and 6 of PRS. In favour of the authors' claim, each dependent
    also counts the id of its sender, which the column `bytes` leaves out."""
    sizes = _jang_means(rows, lambda row: row["bytes"] / row["units"] + SENDER_BYTES)
    verdict, figures = _check_limit(sizes, 6.0, below=False)
    return Evaluation(verdict, f"RST 4, PRS 6 bytes; Jang, with {SENDER_BYTES} for the sender, {figures}")


def _check_break_even(rows: ResultRows) -> Evaluation:
    """Check that PRS's dependents, as a share of n^2, grow with n and end near `PRS_BREAK_EVEN`.

    The paper's sentence names no load. It follows one about multicasts, so unicasts alone must not decide.
    """
    texts, holds, seed_note = [], {}, ""
    for load in _available_loads(rows):
        points = (_select_point(rows, "prs", load, n) for n in _require_sizes(rows))
        shares = [point.mean(lambda row: row["units"] / row["processes"] ** 2) for point in points]
        grows = all(smaller.mean < larger.mean for smaller, larger in pairwise(shares))
        holds[load] = grows and 0.8 * PRS_BREAK_EVEN <= shares[-1].mean <= 1.25 * PRS_BREAK_EVEN
        trend = "growing" if grows else "not growing"
        texts.append(f"{load}: {shares[0].format(3)} to {shares[-1].format(3)} of n^2, {trend}")
        seed_note = seed_note or _single_seed_note(shares)
    if seed_note:
        return Evaluation(UNDECIDED, "; ".join(texts) + seed_note)
    return Evaluation(HOLDS if holds and all(holds.values()) else VIOLATED, "; ".join(texts))


def _check_prs_overtakes_rst(rows: ResultRows) -> Evaluation:
    """Check the number of processes at which PRS's bytes pass those of RST, in unicast."""
    sizes = _require_sizes(rows)
    seeds = rows.values("seed")
    ratios = {n: _prs_ratio_by_seed(rows, n) for n in sizes}
    by_seed = (find_crossing(sizes, [ratios[n][seed] for n in sizes]) for seed in seeds)
    crossings = [size for size in by_seed if size is not None]
    text = f"PRS / RST bytes {estimate_mean(ratios[sizes[0]].values()).format(3)} at n = {sizes[0]}, "
    text += f"{estimate_mean(ratios[sizes[-1]].values()).format(3)} at n = {sizes[-1]}; "
    if len(seeds) < 2:
        return Evaluation(UNDECIDED, text + "one seed has no interval")
    if len(crossings) < len(seeds):
        return Evaluation(VIOLATED, text + "PRS does not pass RST in between")
    passed_at = estimate_mean(crossings)
    return Evaluation(HOLDS if 20 <= passed_at.mean <= 30 else VIOLATED, f"{text}equal at n = {passed_at.format(1)}")


def _prs_ratio_by_seed(rows: ResultRows, n: int) -> dict[int, float]:
    prs, rst = (_select_point(rows, algorithm, "unicast", n).by_seed("bytes") for algorithm in ("prs", "rst"))
    return {seed: prs[seed] / rst[seed] for seed in prs}


def _check_linear_growth(rows: ResultRows, metric: str) -> Evaluation:
    """Check that the fitted exponent of Jang's `metric` in n is below `MAX_LINEAR_EXPONENT`."""
    exponents = {}
    for load in _available_loads(rows):
        sizes = _require_sizes(rows)
        by_size = [_select_point(rows, "jang", load, n).by_seed(metric) for n in sizes]
        curves = ([by_seed[seed] for by_seed in by_size] for seed in by_size[0])
        exponents[load] = estimate_mean(fit_exponent(sizes, curve) for curve in curves)
    figures = "; ".join(f"{load}: n^{exponent.format(3)}" for load, exponent in exponents.items())
    verdict = _check_limit(exponents, MAX_LINEAR_EXPONENT).verdict
    return Evaluation(verdict, figures + _single_seed_note(exponents.values()))


CLAIMS = (
    Claim("C-J-F1", "Jang has the fewest dependents, in unicast and multicast",
          "dependents of a copy, Jang's by RST's and by PRS's: the interval is below 1",
          partial(_check_jang_is_lowest, metric="units")),
    Claim("C-J-F1 (advantage)", "the advantage is larger in multicast",
          "the same ratio in multicast by that in unicast: the interval is below 1", _check_multicast_advantage),
    Claim("C-J-F2", "there is at least one dependent of each sender",
          "distinct senders on a copy by n: the interval is above 0.999", _check_every_sender),
    Claim("C-J-F2 (number)", "there are more dependents than destination processes",
          "dependents of a copy by destinations of its message: the interval is above 1", _check_dependent_count),
    Claim("C-J-F3", "a dependent of RST is the smallest, of Jang the largest",
          "bytes by dependents of Jang, with 2 for the sender: the interval is above 6, which is PRS's",
          _check_dependent_size),
    Claim("C-J-F4", "PRS's dependents approach (4/6) n^2",
          "PRS's dependents by n^2 grow with n and reach 0.8 to 1.25 times 4/6 at the largest n, under each load",
          _check_break_even, OUR_PRS),
    Claim("C-J-F5", "Jang's bytes are below RST's and PRS's",
          "bytes of a copy, Jang's by RST's and by PRS's: the interval is below 1",
          partial(_check_jang_is_lowest, metric="bytes")),
    Claim("C-J-F6", "in unicast PRS has more bytes than RST beyond n = 25",
          "the ratio passes 1 between n = 20 and n = 30", _check_prs_overtakes_rst, OUR_PRS),
    Claim("C-J-F7", "Jang's bytes grow nearly linearly",
          f"the exponent of a fit a * n^b to the bytes of a copy: the interval is below {MAX_LINEAR_EXPONENT}",
          partial(_check_linear_growth, metric="bytes"), OUR_LIMIT),
    Claim("C-J-B3", "Jang's dependents grow nearly linearly",
          f"the exponent of a fit to the dependents of a copy: the interval is below {MAX_LINEAR_EXPONENT}",
          partial(_check_linear_growth, metric="units"), OUR_LIMIT),
)  # fmt: skip
