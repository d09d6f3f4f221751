"""The rules for logged vector clocks, event by event on dictionaries."""

from typing import NamedTuple


class Event(NamedTuple):
    host: str
    own: int
    line: int
    clock: dict


def check_clocks(events):
    """Return the (line, code) of each problem, and the (line, message) of each delivery."""
    events, problems, deliveries = sorted(events), [], {}
    named = {(event.host, event.own): event.clock for event in reversed(events)}
    last = {event.host: event.own for event in events}
    for before, (host, own, line, clock) in zip([None, *events], events, strict=False):
        known = before.clock if before and before.host == host else {}
        if not known and own > 2:
            continue
        if known and own > before.own + 1:
            problems.append((line, "gap"))
        if not _covers(clock, known.items()):
            problems.append((line, "clock-decreases"))
        news = [(name, value) for name, value in clock.items() if name != host and value > known.get(name, 0)]
        for one in news:
            if any(_covers(named.get(other, {}), [one]) and not _covers(named.get(one, {}), [other]) for other in news):
                continue
            if one in named:
                deliveries.setdefault((host, one), (line, f"{one[0]}:{one[1]}"))
                problems += [] if _covers(clock, named[one].items()) else [(line, "clocks-disagree")]
            elif one[1] > last.get(one[0], 0):
                problems.append((line, "ahead-of-owner" if one[0] in last else "unknown-process"))
    return sorted(problems), sorted(deliveries.values())


def _covers(clock, entries):
    return all(clock.get(name, 0) >= value for name, value in entries)
