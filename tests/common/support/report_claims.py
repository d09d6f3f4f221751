"""Reads the sentences of a counterexample's report back, and checks each against the run.

The oracle shares no code with the explanation: deliveries and states come from the JSON of the trace, and the lines
that ran, with the values that they left, from Python's own tracing of the unchanged model.
"""

import ast
import re
import sys
from collections import defaultdict
from contextlib import suppress
from pathlib import Path

from precede.checker.core.explanation.evaluations import show_value
from precede.checker.core.explanation.reason_text import explain_messages, explanation_lines
from precede.checker.core.problem_options import build_problem
from precede.checker.core.semantics import Run
from precede.checker.core.trace.file import trace_to_json
from precede.checker.core.trace.values import format_fields, format_value

ID = r"(\d+\.\d+)"
BARE = r"\s*(try:|def |nonlocal |global |import |from )"
"""Statements that evaluate no expression."""


class RecordedRun:
    """A trace as JSON, with what Python executes in each of its steps. Step 0 is `start`."""

    def __init__(self, model, trace):
        self.document, self.file = trace_to_json(trace), model.rpartition(":")[0]
        self.steps = dict(enumerate(self.document["steps"], 1))
        self.source = Path(self.file).read_text()
        self.lines, self.values = defaultdict(set), defaultdict(set)
        self.targets = defaultdict(list)
        self.firsts = {node.lineno for node in ast.walk(ast.parse(self.source)) if isinstance(node, ast.stmt)}
        for node in ast.walk(ast.parse(self.source)):
            if isinstance(node, ast.Assign | ast.AugAssign):
                self.targets[node.lineno].append(getattr(node, "target", None) or node.targets[0])
            elif isinstance(node, ast.Expr) and isinstance(getattr(node.value, "func", None), ast.Attribute):
                self.targets[node.lineno].append(node.value.func.value)
        calls = build_problem(model, processes=trace.bounds.processes).calls
        run = Run(calls, trace.bounds)
        self.watch(0, lambda: [calls.model.start(p, trace.bounds.processes) for p in run.processes])
        for number, event in enumerate(trace.schedule, 1):
            self.watch(number, lambda event=event: run.take(event))
        self.watch("end", lambda: (run.waiting_packets(), run.forced_internals()))

    def watch(self, step, action):
        running = {}

        def see(frame, event, _):
            if frame.f_code.co_filename != self.file:
                return None
            for target in self.targets[running.get(frame)]:
                if "(" not in (text := ast.unparse(target)):
                    with suppress(Exception):
                        self.values[step, running[frame]].add(show_value(eval(text, frame.f_globals, frame.f_locals)))
            if event == "line":
                self.lines[step].add(frame.f_lineno)
                running[frame] = next((n for n in range(frame.f_lineno, 0, -1) if n in self.firsts), None)
            return see

        previous = sys.gettrace()
        sys.settrace(see)
        try:
            action()
        finally:
            sys.settrace(previous)

    def delivered(self, process, first=1):
        """Return (step, message) for the deliveries at a process, in order."""
        pairs = ((n, one) for n, step in self.steps.items() for one in step["delivered"] if n >= first)
        return [(n, one["message"]) for n, one in pairs if one["at"] == int(process)]

    def state(self, process, step):
        """Return the fields of a process's state after a step, as text."""
        states = [*self.document["initial"], *(s for n in range(1, step + 1) for s in self.steps[n]["states"])]
        return dict(format_fields([one["state"] for one in states if one["process"] == int(process)][-1]))

    def precedes(self, first, second):
        """Return whether the send of one message happens before that of another."""
        known, pasts = defaultdict(set), {}
        for step in self.steps.values():
            if step["kind"] == "send":
                pasts[step["message"]] = set(known[step["process"]])
                known[step["process"]].add(step["message"])
            for one in step["delivered"]:
                known[one["at"]] |= {one["message"], *pasts[one["message"]]}
        return first in pasts[second]

    def is_addressed(self, message, process):
        return any(step["message"] == message and int(process) in step["dests"] for step in self.steps.values())

    def has_run(self, step, line, text):
        words = re.findall(r"\w+", " ".join(self.source.split("\n")[int(line) - 1 :][:8]))
        return int(line) in self.lines[step] and set(re.findall(r"\w+", text.removesuffix("..."))[:-1]) <= set(words)


def report_lines(trace):
    """Return the headline and the explanation, unwrapped."""
    return [trace.violation.explanation, *filter(None, explanation_lines(trace, explain_messages(trace)))]


def find_false_claims(model, trace):
    """Return the lines of a report that are false of its run, or that this function cannot read."""
    reader = ClaimReader(run := RecordedRun(model, trace))
    false = [line for line in report_lines(trace) if not reader.is_true(line)]
    return false + [call for call in trace.listing.calls if call.step and not (call.refused or is_listed(run, call))]


def is_listed(run, call):
    """Return whether a call of the listing has the statements that ran, and an assignment for each changed field."""
    listed = {one.line for one in call.lines}
    statements = {
        line for line in run.lines[call.step] & run.firsts if not re.match(BARE, run.source.split("\n")[line - 1])
    }
    before, after = (run.state(call.process, step) for step in (call.step - 1, call.step))
    changed = {name.partition(".")[0] for name in after if before.get(name) != after[name]}
    assigned = {re.match(r"\w*", one.part)[0] for one in call.assigned if one.packet is None}
    has_run = {one.line for one in call.assigned} | listed & run.firsts <= run.lines[call.step]
    return has_run and statements <= listed and ("" in assigned or changed <= assigned)


READERS = {}


def reads(pattern):
    """Register a method that checks the sentences which match a pattern."""
    return lambda method: READERS.setdefault(pattern, method)


class ClaimReader:
    """Has a method for each kind of sentence. It remembers the step, process and test that a report is speaking of."""

    def __init__(self, run):
        self.run, self.end = run, len(run.steps)
        self.tested = self.process = self.message = self.first_test = None

    def is_true(self, line):
        for pattern, method in READERS.items():
            if found := re.fullmatch(pattern, line):
                return method(self, *found.groups())
        return False

    @reads(r"process (\d+) delivers (\S+) (?:although|before) ([\d.]+), .*")
    def read_early_delivery(self, process, early, first):
        order = [message for _, message in self.run.delivered(process)]
        is_missing = early in order and first not in order[: order.index(early)]
        return is_missing and self.run.precedes(first, early) and self.run.is_addressed(first, process)

    @reads(r"process (\d+) delivers (\S+) (?:twice|a second time).*")
    def read_repeated_delivery(self, process, message):
        return [one for _, one in self.run.delivered(process)].count(message) > 1

    @reads(r".* these are n\w+ delivered: (.*)")
    def read_undelivered(self, copies):
        pairs = re.findall(rf"{ID} to (\d+)", copies)
        return pairs and all(
            self.run.is_addressed(m, p) and m not in dict(map(reversed, self.run.delivered(p))) for m, p in pairs
        )

    @reads(r"Why (\S+) is delivered at (\d+): in step (\d+), \w+ (?:let it through after .*:|delivered it\.)")
    def read_admission(self, message, process, step):
        self.tested, self.process = int(step), process
        return (int(step), message) in self.run.delivered(process)

    @reads(r"Why (\S+) (?:waits|is undelivered) at (\d+): (?:in step (\d+)|in the final state|the model)(.*)")
    def read_wait(self, message, process, step, rest):
        self.tested, self.process, self.message, self.first_test = int(step) if step else "end", process, message, None
        is_refused = any(
            (one["message"], one["at"]) == (message, int(process)) for one in self.run.steps[self.end]["waiting"]
        )
        is_own_step = not step or self.run.steps[int(step)]["process"] == int(process)
        is_missing = all(one != message for _, one in self.run.delivered(process))
        return is_missing and is_own_step and ("refuses it" in rest) == is_refused

    @reads(r" +(?:\w+\.py:(\d+): )?`(.*?)` (?:is|fails).*")
    def read_test(self, line, text):
        self.line = line or self.line
        self.first_test = self.first_test or int(self.line)
        return text == "None" or self.run.has_run(self.tested, self.line, text)

    @reads(r"These lines led to .*:|  (?:buffer|final state) of process \d+:")
    def read_title(self):
        return True

    @reads(r"    ([\w.]+) = (.*)")
    def read_field(self, name, value):
        return self.run.state(self.process, self.end)[name].startswith(value.removesuffix("..."))

    @reads(r"The state changed after this test of step (\d+)(, which has not run since)?:")
    def read_change_title(self, step, is_last):
        later = [n for n, one in self.run.steps.items() if n >= int(step) and one["process"] == int(self.process)]
        lines = [self.run.lines[n] for n in later]
        return int(step) == self.tested and (not is_last or all(self.first_test not in one for one in lines[1:]))

    @reads(r"  step (\d+) at (\d+), \w+\.py:(\d+): `(.*)` changed (\w+)\S* from (.*) to (.*)")
    def read_change(self, step, process, line, text, name, old, new):
        before, after = (self.run.state(process, n) for n in (int(step) - 1, int(step)))
        field = next(one for one in after if one.partition(".")[0] == name and before[one] != after[one])
        shows_both = all(
            set(re.findall(r"\d+", v)) <= set(re.findall(r"\d+", s[field])) for v, s in ((old, before), (new, after))
        )
        return int(step) >= self.tested and old != new and shows_both and self.run.has_run(int(step), line, text)

    @reads(r"  (?:step )?(\d+|start|end) at (\d+), \w+\.py:(\d+): `(.*)` ?(.*)")
    def read_chain_line(self, step, process, line, text, value):
        step = step if step == "end" else 0 if step == "start" else int(step)
        if step not in (0, "end") and self.run.steps[step]["process"] != int(process):
            return False
        given = re.fullmatch(r"gives (?!the header|.* = )(.*?)( \(unchanged\))?", value)
        seen = self.run.values[step, int(line)]
        return self.run.has_run(step, line, text) and not (given and seen and given[1] not in seen)

    @reads(r"After that test, process (\d+) delivered (.*)\.")
    def read_deliveries_since(self, process, messages):
        return set(re.findall(ID, messages)) <= {message for _, message in self.run.delivered(process, self.tested)}

    @reads(r"No field of the final state of process (\d+) holds (\S+)\.")
    def read_absence(self, process, message):
        return message not in re.findall(ID, " ".join(self.run.state(process, self.end).values()))

    @reads(r"((?:An extra|A second|After step|Step|The header|Without the|If|In step) .*?)\.(?: In that step, (.*))?")
    def read_experiment(self, sentence, changes):
        step = self.run.steps[number := int(re.search(r"[Ss]tep (\d+)", sentence)[1])]
        before, after = (self.run.state(step["process"], n) for n in (number - 1, number))
        facts = [int(re.search(r"process (\d+)", sentence)[1]) == step["process"]]
        facts += [before == after] if "does not change" in sentence else []
        facts += (
            [any(format_value(one["control"]) in ("-", "()", "[]") for one in step["packets"])]
            if "is empty" in sentence
            else []
        )
        facts += [any(one["message"] is None for one in step["packets"])] if "the signal" in sentence else []
        facts += [step["packets"]] if "The header" in sentence else []
        for change in changes.split("; ") if changes else ():
            name, _, text = change.partition(": ")
            field = name.partition("[")[0]
            facts.append(
                before[field] != after[field]
                and (name != field or " -> " not in text or text == f"{before[field]} -> {after[field]}")
            )
        return all(facts)
