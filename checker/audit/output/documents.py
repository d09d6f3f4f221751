"""Describe the analysis of one execution as JSON, with the names and line numbers of the log.

The `Analysis` knows events, messages and processes only as indices into arrays. `DocumentBuilder` turns it into the
execution's entry in the output of `precede audit --json`, from which the text report is made too, and into the rows of
the tables that --out stores.
"""

from collections.abc import Sequence
from math import isfinite
from typing import Any, NamedTuple

import numpy as np

from ..execution import Array, Execution
from ..handlers.findings import describe_groups, list_keys
from ..handlers.handler_order import OrderCheck, Pairs, join_pairs
from ..matching.span_readings import count_uncertain_spans
from ..order.analysis import Analysis
from ..order.causal_chains import ViolatingPair
from ..order.crowns import Crown
from ..replay.costs import TOO_LARGE_NOTE, compute_costs
from ..tables import MAX_VIOLATIONS, VIOLATION_COLUMNS, shorten


class Delays(NamedTuple):
    """How long each early delivery should have waited. The arrays are parallel to `Analysis.early`."""

    events: Array  # by how many events of its process the awaited delivery is later; -1 if it never happens
    time: Array  # by how much time, in the log's unit; NaN if unknown


def compute_delays(analysis: Analysis) -> Delays:
    """Return how long each early copy would have been held back until all its predecessors were delivered."""
    execution, paired = analysis.execution, analysis.paired
    here, until = analysis.check.early.event, analysis.check.early.other
    if execution is None or paired is None or not len(analysis.early):
        return Delays(np.zeros(0, np.int64), np.zeros(0))
    is_local = execution.process[until] == execution.process[here]  # between two processes, there is no count
    between = np.where(is_local, paired.position[until] - paired.position[here], 0)
    time = np.where(until >= 0, execution.time[until] - execution.time[here], np.nan)
    time = np.where(np.abs(execution.time[here]) > 1e9, time.round(6), time)  # the precision of seconds since 1970
    return Delays(np.where(until >= 0, between, -1), time)


def summarise_delays(analysis: Analysis, delays: Delays) -> dict[str, Any]:
    """Return the `delays` field of an execution's JSON document."""
    waits = delays.events[delays.events >= 0]
    time = delays.time[np.isfinite(delays.time)]
    return {
        "held": len(waits),
        "held_for_ever": int((delays.events < 0).sum()),
        "events_total": int(waits.sum()),
        "events_most": int(waits.max(initial=0)),
        "time_total": float(time.sum()) if len(time) else None,
        "time_most": float(time.max()) if len(time) else None,
    }


FROM_IDS, FROM_CLOCKS = "ids", "vector clocks"
"""The values of the JSON field `messages_from`, which says how deliveries were matched with their sends."""
SHOWN_VIOLATIONS = 100  # in the document of an execution
NOTHING_COMPARED: dict[str, Any] = {
    "ordered_pairs": 0, "not_compared": {}, "compares_clocks": False,
    "uncertain_spans": 0, "races": 0, "groups": [], "keys": None,
    "within_key": None, "why_no_pairs": None, "reversed_by_time": 0,
}  # fmt: skip
"""The fields of `_describe_check` if no check ran. They also complete the documents that older versions stored."""
CLOCKS_ONLY_NOTE = (
    "messages were inferred from vector clocks. An overtaken message does not change its receiver's clock, so "
    "violations of causal order and of FIFO do not show"
)


class DocumentBuilder:
    """Builds the JSON document and table rows of one analysed execution. `files` are the names of the logs."""

    def __init__(self, analysis: Analysis, files: Sequence[str]) -> None:
        self.analysis = analysis
        self.files = files
        self.delays: Delays = compute_delays(analysis)

    def document(self, is_long: bool = False, needs_costs: bool = True) -> dict[str, Any]:
        """Return one entry of `executions` in the JSON of an audit; `support.formats.audit` describes each field.

        `is_long` selects the faster, compiled way to compute the bytes that ordering algorithms would have added.
        Without `needs_costs`, these are left out.
        """
        analysis = self.analysis
        costs = compute_costs(analysis, is_long) if needs_costs else {}
        notes = [CLOCKS_ONLY_NOTE] if analysis.by_clocks else list(analysis.notes)
        if any(cost is None for cost in costs.values()):
            notes.append(TOO_LARGE_NOTE)
        return {
            "execution": analysis.name,
            "verdict": analysis.verdict,
            "well_formed": not analysis.problem_counts,
            "messages_from": FROM_CLOCKS if analysis.by_clocks else FROM_IDS,
            **self.count_sizes(),
            "problem_counts": dict(sorted(analysis.problem_counts.items())),
            "problems": [one._asdict() | {"file": self.files[one.file]} for one in analysis.problems],
            "not_told": dict(sorted(analysis.ambiguities.items())),
            "early_deliveries": len(analysis.early),
            "early_before_undelivered": analysis.overtook_undelivered,
            "early_in_channel": len(analysis.early_fifo),
            **self.describe_examples(),
            "violations": self.violation_rows(SHOWN_VIOLATIONS),
            "delays": summarise_delays(analysis, self.delays),
            "control_information": costs,
            "notes": notes,
            **self._describe_check(),
        }

    def describe_examples(self) -> dict[str, Any]:
        """Return the fields with the crown and the simplest violations."""
        return {
            "crown": self._describe_crown(self.analysis.crown),
            "causal_pair": self.describe_pair(self.analysis.causal_pair),
            "fifo_pair": self.describe_pair(self.analysis.fifo_pair),
        }

    def _describe_check(self) -> dict[str, Any]:
        """Return the fields on what was compared, and the findings by consumer and topic and by key (--key).

        A finding is an early delivery, a race (two handlers of one key overlap), or undecided (the log does not
        show which of two deliveries came first). An ordered pair is two deliveries that had to be in order.
        """
        # `handlers` knows the consumer, topic and key of each delivery.
        handlers = self.analysis.handlers
        check, by_likely_key = self.analysis.check, self.analysis.key_check
        if handlers is None:
            return dict(NOTHING_COMPARED)
        kinds = {"early": check.early, "race": check.races, "undecided": check.undecided}
        keys = {kind: list_keys(handlers, pairs) for kind, pairs in kinds.items()}
        groups_by_kind = (describe_groups(handlers, kind, pairs, self.files) for kind, pairs in kinds.items())
        within = None
        if by_likely_key:
            # No --key was given, but a field looks like a key. Say how much would remain if it were given.
            # `by_likely_key` is the result of the same check with that field as the key.
            involved = np.concatenate([by_likely_key.early.event, by_likely_key.races.other])
            within = {"early": int(np.isin(check.early.event, involved).sum()), **count_key_findings(by_likely_key)}
        groups = [group for by_event in groups_by_kind for group in by_event.values()]
        not_compared = {cause: count for cause, count in check.not_compared.items() if count}
        return {
            "ordered_pairs": check.pairs,
            "why_no_pairs": self.analysis.why_no_pairs,
            "not_compared": not_compared,
            "reversed_by_time": len(check.reversed.event),
            "compares_clocks": check.uses_clocks,
            "uncertain_spans": count_uncertain_spans(handlers.table),
            "races": len(check.races.event),
            "groups": groups,
            "keys": add_uncertain_keys(keys, self.analysis.uncertain_keys) if handlers.rules.key else None,
            "within_key": within,
        }

    def count_sizes(self) -> dict[str, Any]:
        """Return the numbers of processes, events, messages, copies, and copies that are never delivered."""
        execution, paired = self.analysis.execution, self.analysis.paired
        if execution is None or paired is None:
            processes = 0 if execution is None else len(execution.processes)
            events = 0 if execution is None else execution.events
            return {"processes": processes, "events": events, "messages": 0, "copies": 0, "undelivered": 0}
        # Remote calls carry causality, but do not count as messages.
        calls = len(self.analysis.handlers.calls) if self.analysis.handlers else 0
        copies = int((paired.copy_end - paired.copy_start).sum()) - calls
        return {
            "processes": len(execution.processes),
            "events": count_log_events(execution),
            "messages": int((paired.send >= 0).sum()) - calls,
            "copies": copies,
            "undelivered": copies + calls - int(paired.deliveries.sum()),
        }

    def violation_rows(self, limit: int = MAX_VIOLATIONS) -> list[dict[str, Any]]:
        """Return at most `limit` early deliveries as rows of `VIOLATIONS`, without the execution's name."""
        rows = self._describe_violations("early", self.analysis.check.early, min(limit, len(self.analysis.early)))
        against_fifo = set(self.analysis.early_fifo.tolist())
        columns = (array[:limit].tolist() for array in (self.analysis.early, *self.delays))
        for row, copy, events, time in zip(rows, *columns, strict=False):
            row["fifo"] = copy in against_fifo
            row["held_events"] = None if row["late_line"] is None else events
            row["held_time"] = time if isfinite(time) else None
        return rows

    def race_rows(self, limit: int = MAX_VIOLATIONS) -> list[dict[str, Any]]:
        """Like `violation_rows`, for the handlers that overlap."""
        races = self.analysis.check.races
        return self._describe_violations("race", races.select(np.argsort(races.event, kind="stable")), limit)

    def _describe_violations(self, kind: str, pairs: Pairs, limit: int) -> list[dict[str, Any]]:
        execution, handlers = self.analysis.execution, self.analysis.handlers
        if execution is None:
            return []
        rows, columns = [], dict.fromkeys(column.name for column in VIOLATION_COLUMNS)
        # `here` is the event of the early delivery, and `until` that of the delivery for which it should have waited.
        for here, until in zip(pairs.event[:limit].tolist(), pairs.other[:limit].tolist(), strict=True):
            has_late = until >= 0  # otherwise the awaited message is never delivered
            key = handlers.key_of_message[execution.message[here]] if handlers else -1
            row = {
                "kind": kind,
                "key": handlers.key_names[key].as_py() if handlers and key >= 0 else None,
                "early": execution.message_name(int(execution.message[here])),
                "process": execution.process_name(int(execution.process[here])),
                "early_file": self.files[int(execution.file[here])],
                "early_line": int(execution.line[here]),
                "late": execution.message_name(int(execution.message[until])) if has_late else None,
                "late_file": self.files[int(execution.file[until])] if has_late else None,
                "late_line": int(execution.line[until]) if has_late else None,
            }
            rows.append(columns | row)
        return rows

    def _describe_event(self, event: int) -> dict[str, Any] | None:
        execution = self.analysis.execution
        if event < 0 or execution is None:
            return None
        return {
            "process": execution.process_name(int(execution.process[event])),
            "file": self.files[int(execution.file[event])],
            "line": int(execution.line[event]),
            "text": execution.event_text(event),
        }

    def describe_pair(self, pair: ViolatingPair | None) -> dict[str, Any] | None:
        """Return a violating pair, with its events and causal chain, in the precede-audit format."""
        execution, paired = self.analysis.execution, self.analysis.paired
        if pair is None or execution is None or paired is None:
            return None
        # `pair.early` is a copy, and `pair.late` a message. Their deliveries are at one process, unless the pair names
        # others.
        early = int(paired.message_of[pair.early])
        late_copies = (c for c in paired.copies(pair.late) if paired.to[c] == paired.to[pair.early])
        first, second = pair.deliveries or (int(paired.delivered[c]) for c in (pair.early, next(late_copies)))
        return {
            "late": execution.message_name(pair.late),
            "early": execution.message_name(early),
            "process": execution.process_name(int(paired.to[pair.early])),
            "late_sent": self._describe_event(int(paired.send[pair.late])),
            "early_sent": self._describe_event(int(paired.send[early])),
            "early_delivered": self._describe_event(first),
            "late_delivered": self._describe_event(second),
            "chain": self._describe_chain(pair.chain, int(paired.send[early])),
            "smallest": pair.exact,
        }

    def _describe_chain(self, messages: Sequence[int], last: int) -> list[dict[str, Any]]:
        """Describe a chain that ends at event `last`: each message with its send and the delivery that continues it."""
        execution, paired = self.analysis.execution, self.analysis.paired
        assert execution is not None and paired is not None
        links = []
        next_events = [int(paired.send[m]) for m in messages[1:]] + [last]
        for m, next_event in zip(messages, next_events, strict=False):
            target = execution.process[next_event]
            delivered = next((int(paired.delivered[c]) for c in paired.copies(m) if paired.to[c] == target), -1)
            links.append(self._describe_send(m) | {"delivered": self._describe_event(delivered)})
        return links

    def _describe_send(self, m: int) -> dict[str, Any]:
        execution, paired = self.analysis.execution, self.analysis.paired
        assert execution is not None and paired is not None
        return {"message": execution.message_name(m), "sent": self._describe_event(int(paired.send[m]))}

    def _describe_crown(self, crown: Crown | None) -> dict[str, Any] | None:
        """Describe each message of a crown, with the chain from its send to a delivery of the next."""
        if crown is None:
            return None
        links = [
            self._describe_send(m)
            | {"chain": self._describe_chain(chain, e), "next_delivered": self._describe_event(e)}
            for m, chain, e in zip(crown.messages, crown.chains, crown.reached, strict=True)
        ]
        return {"size": len(crown.messages), "messages": links, "smallest": crown.exact}


def add_uncertain_keys(keys: dict[str, list[str]], uncertain: list[str]) -> dict[str, list[str]]:
    """Return the keys of each kind of finding. Those that depend on how an ambiguous span is read are undecided."""
    decided = {*keys["early"], *keys["race"]}
    undecided = [*keys["undecided"], *(key for key in uncertain if key not in decided)]
    return keys | {"undecided": list(dict.fromkeys(undecided))}


def count_key_findings(check: OrderCheck) -> dict[str, int]:
    """Return the fields of `within_key` that come from the check of the likeliest key alone."""
    return {
        "findings": len(join_pairs(check.early, check.races).event),
        "undecided": len(check.undecided.event),
        "unordered": check.not_compared["unordered"],
        "reversed": len(check.reversed.event),
    }


def format_violation(pair: dict[str, Any]) -> str:
    """Return a sentence that explains a result of `describe_pair`. The wording depends on the length of its chain."""
    early, late = _display_name("message", pair["early"]), _display_name("message", pair["late"])
    sender = _display_name("process", pair["early_sent"]["process"])
    chain = [_display_name("message", link["message"]) for link in pair["chain"]]
    if not chain:
        why = f"which {sender} had sent first"
    elif chain == [late]:
        why = f"which {sender} had seen when it sent {early}"
    elif len(chain) == 1:
        first = _display_name("process", pair["late_sent"]["process"])
        why = f"although {first} sent {late} before {chain[0]}, and {sender} had seen {chain[0]} when it sent {early}"
    else:
        why = f"although {sender} sent {early} after seeing {chain[-1]}, which causally follows {late}"
    other = (pair["late_delivered"] or pair)["process"]
    where = "" if other == pair["process"] else f" at {_display_name('process', other)}"
    return f"{early} was delivered at {_display_name('process', pair['process'])} before {late}{where}, {why}"


def _display_name(noun: str, name: str) -> str:
    """Shorten a name from the log. Prefix a bare number with `noun`, to tell process 2 from message 2."""
    return f"{noun} {shorten(name)}" if name.isdecimal() else shorten(name)


def count_log_events(execution: Execution) -> int:
    """Count the events as the log has them: an event that both delivers and sends counts once."""
    return execution.events if execution.source is None else len(set(execution.source.tolist()))
