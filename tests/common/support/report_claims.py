"""Reads the sentences of a counterexample's report back, and checks each against the run.

The oracle shares no code with the explanation: deliveries and states come from the JSON of the trace, and the lines
that ran, with the values that they left, from Python's own tracing of the unchanged model.
"""

import ast
import re
import sys
import traceback
from collections import defaultdict, namedtuple
from contextlib import suppress
from pathlib import Path

from precede.checker.core.explanation.reason_text import explain_messages, explanation_lines
from precede.checker.core.explanation.value_text import show_value
from precede.checker.core.problem_options import build_problem
from precede.checker.core.semantics import Run
from precede.checker.core.trace.file import trace_to_json
from precede.checker.core.trace.values import format_fields

ID = r"(\d+\.\d+)"
SOURCE = r"\w+\.py:(\d+)(?:: `(.*)`| \(see above\))"
CALLERS = r"((?:, (?:called )?from \w+\.py:\d+)*)"
BARE = r"\s*(try:|def |nonlocal |global |import |from )"
"""Statements that evaluate no expression."""
METHODS = ("start", "send", "receive", "signal", "internal")
Statement = namedtuple("Statement", "line callers parts")
"""A line that has just run, the lines that called it, and the parts of the call's state after it."""


class RecordedRun:
    """A trace as JSON, with what Python executes in each of its steps. Step 0 is `start`."""

    def __init__(self, model, trace):
        self.document, self.file = trace_to_json(trace), str(Path(model.rpartition(":")[0]))
        self.steps = dict(enumerate(self.document["steps"], 1))
        self.source = Path(self.file).read_text()
        self.lines, self.values = defaultdict(set), defaultdict(set)
        self.targets, self.calls = defaultdict(list), defaultdict(list)
        """`calls` has for each step the calls of the model, each as its `Statement`s."""
        texts = [part for reason in trace.reasons for line in reason.chain for part in line.parts]
        self.names = {text.partition(" = ")[0] for text in texts}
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
        sends = run.enabled_sends if trace.violation.property == "SendProgress" else tuple
        self.watch("end", lambda: (run.waiting_packets(), run.forced_internals(), sends()))

    def watch(self, step, action):
        running, states = {}, []

        def see(frame, event, _):
            if frame.f_code.co_filename != self.file:
                return None
            callers = [outer for outer, _ in traceback.walk_stack(frame) if outer.f_code.co_filename == self.file][1:]
            if event == "call" and not callers and frame.f_code.co_name in METHODS:
                states.append(frame.f_locals[frame.f_code.co_varnames[1]])
                self.calls[step].append([Statement(None, [], self.look_up(states[-1]))])
            elif running.get(frame) and states:
                lines = [running.get(outer) for outer in callers]
                self.calls[step][-1].append(Statement(running[frame], lines, self.look_up(states[-1])))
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

    def look_up(self, state):
        """Return the parts of a state that the report names, as text."""
        found = {}
        for name in self.names:
            with suppress(LookupError, AttributeError, TypeError, ValueError, SyntaxError):
                value = state
                for field, key in re.findall(r"\.?(\w+)|\[(.*?)\]", re.sub(r"^state\b", "", name)):
                    if field and not isinstance(value, dict):
                        value = getattr(value, field)
                    else:  # looking into a `defaultdict` must not change it
                        value = (dict(value) if isinstance(value, dict) else value)[field or ast.literal_eval(key)]
                found[name] = show_value(value)
        return found

    def is_last_writer(self, name, value, written, line, process, read):
        """Return whether a part has had a value from a line of the step `written` up to some line of the step `read`.

        Whatever changed it last is then this line or an earlier one. Of a state that is not changed in place, only the
        values between the steps are seen.
        """
        if written == "end":
            ran = (statement for call in self.calls["end"] for statement in call)
            return any((statement.line, statement.parts.get(name)) == (line, value) for statement in ran)
        last = len(self.steps) + 1 if read == "end" else read
        between = [n for n in range(written + 1, last) if self.steps[n]["process"] == process]
        firsts = [self.calls[n][0] for n in [*between, read] if self.calls[n]]
        if read == "end":  # the packets of all processes are offered
            firsts[-1] = next((call for call in self.calls[read] if call[0].parts.get(name) == value), firsts[-1])
        if written != read:
            seen = [statement for call in firsts[:-1] for statement in call] + [firsts[-1][0]]
            if any(statement.parts.get(name, value) != value for statement in seen):
                return False
        values = [statement.parts.get(name) for statement in self.calls[written][0]]
        if written == 0 or len(set(values)) == 1:
            return True
        lines = [statement.line for statement in self.calls[written][0]]
        ends = [index for index, number in enumerate(lines) if number == line and values[index] == value]
        return bool(ends) and (written == read or set(values[ends[-1] :]) == {value})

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
        self.named_parts, self.quoted = [], set()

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

    @reads(r"Why (\S+) is delivered at (\d+): in step (\d+), \w+ (?:let it through after .*:|delivered it\..*)")
    def read_admission(self, message, process, step):
        self.tested, self.process = int(step), process
        return (int(step), message) in self.run.delivered(process)

    @reads(r"Why process (\d+) transmits (\S+): in step (\d+), \w+ released it here:")
    def read_release(self, process, message, step):
        self.tested, self.process = int(step), process
        found = self.run.steps[self.tested]
        return found["process"] == int(process) and any(one["message"] == message for one in found["packets"])

    @reads(r"Why (\S+) (?:waits|is undelivered) at (\d+): (?:in step (\d+)|in the final state|the model)(.*)")
    def read_wait(self, message, process, step, rest):
        self.tested, self.process, self.message, self.first_test = int(step) if step else "end", process, message, None
        is_refused = any(
            (one["message"], one["at"]) == (message, int(process)) for one in self.run.steps[self.end]["waiting"]
        )
        is_own_step = not step or self.run.steps[int(step)]["process"] == int(process)
        is_missing = all(one != message for _, one in self.run.delivered(process))
        return is_missing and is_own_step and ("refuses it" in rest) == is_refused

    @reads(
        r"  \w+\.py:(\d+): `(.*)` (?:is \w+|acts as `continue`) (?:every time|once, in step (\d+) at \d+)(?:, or if)?"
    )
    def read_cure(self, line, text, step):
        """Only the line is checked here. `test_experiments` makes the change."""
        return any(self.run.has_run(one, line, text) for one in ([int(step)] if step else list(self.run.lines)))

    @reads(r" +(?:\w+\.py:(\d+): )?`(.*?)` (?:is|was|fail|takes it|ends without).*")
    def read_test(self, line, text):
        """Only the line is checked here. `test_quoted_operands` checks the outcomes and the operands."""
        self.line = line or self.line
        self.first_test = self.first_test or int(self.line)
        return text in ("None", *METHODS) or self.run.has_run(self.tested, self.line, text)

    @reads(r"the system is quiescent, and process (\d+) cannot send .*")
    @reads(r"Why process (\d+) cannot send: .*")
    def read_blocked_send(self, process):
        self.tested, self.process = "end", process
        return self.run.document["violation"]["process"] == int(process)

    @reads(r"The operands were computed here:")
    def read_title_of_operands(self):
        self.reader = int(self.process), self.tested
        return True

    @reads(r"Experiments \(not repairs\) show .*|--verbose has the whole explanation\.")
    @reads(r"The state changed:|  (?:buffer|final state) of process \d+:|  and \d+ more, which .*")
    def read_title(self):
        return True

    @reads(r"(?:This test|These tests) (?:may have )?read these parts of the state:")
    def read_title_of_tested_parts(self):
        self.reader = int(self.process), self.tested
        return True

    @reads(r"In step (\d+), process (\d+) computed the header, the latest line first:")
    def read_title_of_header(self, step, process):
        self.reader, self.written = (int(process), int(step)), None
        return self.run.steps[int(step)]["process"] == int(process) and bool(self.run.steps[int(step)]["packets"])

    @reads(r"Those lines (?:may have )?read these parts of its state:")
    def read_title_of_header_parts(self):
        return True

    @reads(r"  (.*), last written (?:in step (\d+)|at the start|(earlier in this call))(?:, without a change)?:")
    def read_parts(self, parts, step, is_final):
        self.parts, self.written = re.split(r", (?=\w[^ ]* = )", re.sub(r", and \d+ more$", "", parts)), int(step or 0)
        self.named_parts += self.parts
        if is_final:
            self.written = "end"
            return self.reader[1] == "end"
        return self.written == 0 or self.run.steps[self.written]["process"] == self.reader[0]

    @reads(r"  (.*), not written since the start")
    def read_initial_parts(self, parts):
        self.read_parts(parts, None, None)
        named = [part.split(" = ", 1) for part in self.parts]
        return all(self.run.is_last_writer(name, value, 0, None, *self.reader) for name, value in named)

    def has_run(self, step, line, text):
        """Return whether a line ran, and whether it is quoted now or has been before, but not both."""
        is_quoted_once = (line, text) not in self.quoted if text else line in dict(self.quoted)
        self.quoted.add((line, text))
        return is_quoted_once and self.run.has_run(step, line, text or "")

    def are_callers(self, places):
        lines = re.findall(r":(\d+)", places)
        return all(int(line) in self.callers and self.has_run(self.written, line, None) for line in lines)

    @reads(rf"    {SOURCE}{CALLERS}")
    def read_writer(self, line, text, callers):
        ran = [statement for call in self.run.calls[self.written] for statement in call if statement.line == int(line)]
        self.callers = {number for statement in ran for number in statement.callers}
        named = [part.split(" = ", 1) for part in self.parts]
        are_written = all(self.run.is_last_writer(*part, self.written, int(line), *self.reader) for part in named)
        return self.has_run(self.written, line, text) and are_written and self.are_callers(callers)

    @reads(rf"    called from {SOURCE}{CALLERS}")
    def read_caller(self, line, text, callers):
        return int(line) in self.callers and self.has_run(self.written, line, text) and self.are_callers(callers)

    @reads(rf"  {SOURCE}(?: (gives .*))?")
    def read_computation(self, line, text, value):
        step = self.reader[1]
        given = re.fullmatch(r"gives (?!the header|.* = )(.*?)( \(unchanged\))?", value or "")
        seen = self.run.values[step, int(line)]
        return self.has_run(step, line, text) and not (given and seen and given[1] not in seen)

    @reads(r"    ([\w.]+) = (.*)")
    def read_field(self, name, value):
        return self.run.state(self.process, self.end)[name].startswith(value.removesuffix("..."))

    @reads(r"The state changed after this test of step (\d+)(, which has not run since)?:")
    def read_change_title(self, step, is_last):
        later = [n for n, one in self.run.steps.items() if n >= int(step) and one["process"] == int(self.process)]
        lines = [self.run.lines[n] for n in later]
        return int(step) == self.tested and (not is_last or all(self.first_test not in one for one in lines[1:]))

    @reads(r"  in step (\d+), process (\d+) changed ((\w+)\S*) from (.*) to (.*), last written here:")
    def read_change(self, step, process, part, name, old, new):
        if int(step) == self.tested and f"{part} = {old}" in self.named_parts:  # it changes what the test has read
            return old != new and self.read_setting(step, process, name, new)
        self.parts, self.written = [], int(step)
        before, after = (self.run.state(process, n) for n in (int(step) - 1, int(step)))
        field = next(one for one in after if one.partition(".")[0] == name and before[one] != after[one])
        shows_both = all(
            set(re.findall(r"\d+", v)) <= set(re.findall(r"\d+", s[field])) for v, s in ((old, before), (new, after))
        )
        return int(step) >= self.tested and old != new and shows_both

    @reads(r"  in step (\d+), process (\d+) set (\w+)\S* to (.*), last written here:")
    def read_setting(self, step, process, name, new):
        self.parts, self.written = [], int(step)
        fields = [text for one, text in self.run.state(process, int(step)).items() if one.partition(".")[0] == name]
        return int(step) == self.tested and set(re.findall(r"\d+", new)) <= set(re.findall(r"\d+", " ".join(fields)))

    @reads(r"After that test, process (\d+) delivered (.*)\.")
    def read_deliveries_since(self, process, messages):
        return set(re.findall(ID, messages)) <= {message for _, message in self.run.delivered(process, self.tested)}

    @reads(r"(\S+) is lost here:")
    def read_title_of_drop(self, message):
        return message == self.message

    @reads(rf"  step (\d+) at (\d+), {SOURCE} (?:drops it|returns a state without it)")
    def read_drop(self, step, process, line, text):
        before, after = (" ".join(self.run.state(process, n).values()) for n in (int(step) - 1, int(step)))
        before, after = (re.findall(ID, state).count(self.message) for state in (before, after))
        arrives = self.run.steps[int(step)]["message"] == self.message
        return after < before + arrives and self.has_run(int(step), line, text)

    @reads(r"No field of the final state of process (\d+) holds (\S+)\.")
    def read_absence(self, process, message):
        return message not in re.findall(ID, " ".join(self.run.state(process, self.end).values()))

    @reads(r"((?:One more|A second|After step|Step|The header|Without the|If|In step) .*?)\.(?: In step \d+, (.*))?")
    def read_experiment(self, sentence, changes):
        step = self.run.steps[number := int(re.search(r"[Ss]tep (\d+)", sentence)[1])]
        before, after = (self.run.state(step["process"], n) for n in (number - 1, number))
        facts = [int(re.search(r"process (\d+)", sentence)[1]) == step["process"]]
        facts += [before == after] if "does not change" in sentence else []
        if undelivered := re.search(rf"while {ID} is still undelivered at process (\d+)", sentence):
            earlier = [message for n, message in self.run.delivered(undelivered[2]) if n <= number]
            facts += [step["packets"], undelivered[1] not in earlier]
        facts += [any(one["message"] is None for one in step["packets"])] if "the signal" in sentence else []
        facts += [step["packets"]] if "The header" in sentence else []
        if ignored := re.search(rf"ignores the (send|delivery) of {ID} in step (\d+)", sentence):
            kind, message, earlier = ignored[1], ignored[2], self.run.steps[int(ignored[3])]
            delivered = [delivery["message"] for delivery in earlier["delivered"]]
            facts.append(message in delivered if kind == "delivery" else message == earlier["message"])
        for change in changes.split("; ") if changes else ():
            name, _, text = change.partition(": ")
            field = name.partition("[")[0]
            facts.append(
                before[field] != after[field]
                and (name != field or " -> " not in text or text == f"{before[field]} -> {after[field]}")
            )
        return all(facts)
