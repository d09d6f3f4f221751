"""Exports a trace of replicas as a Python script that drives their program, or a class whose file is not at hand.

The script starts one process for each replica, gives them the trace's inputs, and tests whether they fail or their
views are wrong as in the trace. A class that can be read gets a better test, from `bug_report`.
"""

import json
import re
import textwrap

from precede.checker.core.external import NO_FAILURE
from precede.checker.core.trace.data import Trace
from precede.checker.core.trace.values import printable
from precede.checker.programs.protocol import read_time
from precede.checker.support.environment import split_command
from precede.checker.support.errors import UsageError
from .execution import list_moves
from .scripts import assemble_script
from .source import CLASS_MODEL, is_javascript, split_class_name

_DRIVER = '''
try:  # only precede can pin the clock and the random numbers of a whole program in Python or Node
    from precede.scripting import build_environment

    ENVIRONMENT = build_environment("on")
except ImportError:
    ENVIRONMENT = {"PYTHONHASHSEED": "0", **os.environ}
    print("precede is not installed, so the program's clock and random numbers are not pinned")

def report_bug(bug, error=None):
    print(f"BUG: {bug}")
    if "PRECEDE_VERIFY" in os.environ:
        print("#precede", json.dumps([bug, error]))
    sys.exit(1)

class Replica:
    """One process of the program. It answers each line of JSON with one line, and prints its view after each step."""

    def __init__(self, me):
        self.me, pipe = me, subprocess.PIPE
        self.process = subprocess.Popen(COMMAND, stdin=pipe, stdout=pipe, encoding="utf-8", env=ENVIRONMENT)
        self.step("start", type="init", me=me, processes=REPLICAS)

    def step(self, label, **event):
        self.process.stdin.write(json.dumps(event, separators=(",", ":")) + "\\n")
        self.process.stdin.flush()
        watchdog = threading.Timer(60, self.process.kill)
        watchdog.start()
        line = self.process.stdout.readline()
        watchdog.cancel()
        answer = json.loads(line) if line else {"error": f"the process ended with code {self.process.wait()}"}
        if answer.get("error"):
            failure = f"replica {self.me} fails: {answer['error']} ({label})"
            if label != "start":
                report_bug(failure, str(answer["error"]))
            print(failure)
            sys.exit(2)
        self.view = answer.get("view")
        print(f"replica {self.me}: {label:<24} {json.dumps(self.view, sort_keys=True)}", flush=True)
        return [packet["body"] for packet in answer.get("packets") or ()] or answer.get("update")

    def apply(self, name, value, **more):
        return self.step(name, type="operation", name=name, value=value, **more)

    def receive(self, body, sender, **more):
        return self.step(f"receive from {sender}", type="receive", **{"from": sender}, body=body, **more)

    def reload(self, **more):
        return self.step("save and load", type="reload", **more)
'''


def to_comment_text(text: str) -> str:
    """Return text for the first lines of a script, where Python takes "encoding: x" for a declaration (PEP 263)."""
    return re.sub("coding(?=[:=])", "coding ", " ".join(printable(text).split()))


def to_replica_script(trace: Trace) -> str:
    """Return a script that needs only Python and the program. It exits with 1 if the bug shows, and else with 0.

    Raises UsageError.
    """
    violation = trace.violation
    summary = f"{trace.property_label} is violated: {violation.explanation}" if violation else "A run of replicas"
    lines = [f"# {line}" for line in textwrap.wrap(to_comment_text(summary), 116)]
    lines += [
        "#",
        "# Run this beside the program; arguments replace COMMAND. Exit code 1: the bug shows.",
        "",
        *(f"import {name}" for name in ("json", "os", "subprocess", "sys", "threading")),
        "",
        *_define_command(trace),
        f"REPLICAS = {trace.bounds.processes}",
        "",
        _DRIVER,
        "",
        *_list_steps(trace),
        "",
        *_conclude(trace),
    ]
    return "\n".join(lines) + "\n"


def _define_command(trace: Trace) -> list[str]:
    """Return the lines that define COMMAND. The trace's `title` is the program's command, or "FILE:CLASS".

    A class needs a runner: a script that loads it, and answers the lines of JSON for it.
    """
    if trace.model != CLASS_MODEL:
        try:
            words = repr(split_command(trace.title))
        except ValueError as error:
            raise UsageError(f"the trace has a wrong command: {str(error).lower()}") from None
        return [f"COMMAND = sys.argv[1:] or {f'[*map(os.path.expandvars, {words})]' if '$' in words else words}"]
    path, name = split_class_name(trace.title)
    if "." not in path:
        raise UsageError(f"the class {printable(path)[:100]} was in no file: save it, and give --model FILE:CLASS")
    if is_javascript(path):
        runner, start = assemble_script("load_class.js"), '"node", "-e", RUNNER, "--"'
    else:
        runner, start = assemble_script("load_class.py"), 'sys.executable, "-c", RUNNER'
    return [f"RUNNER = r'''\n{runner}'''", f"COMMAND = sys.argv[1:] or [{start}, {path!r}, {name!r}]"]


def _list_steps(trace: Trace) -> list[str]:
    """Return each step as a call, such as `update1 = replica1.apply('set', 'a')` or `replica2.receive(update1, 1)`.

    Packets are passed in variables and not as recorded, so the script still works if a new library encodes them anew.
    `step.taken` is the number of the packet that a step receives, duplicates or loses.
    """
    inputs = {one.step: one.input for one in trace.program.exchanges} if trace.program else {}
    replicas = {process for step in trace.steps for process in step.processes} | set(trace.compared)
    lines = [f"replica{me} = Replica({me})" for me in sorted(replicas)]
    bodies: dict[int, str] = {}  # for each packet, the script's expression for its content
    for number, (step, move) in enumerate(list_moves(trace), 1):
        if move.kind in ("duplicate", "lose"):
            bodies |= {packet.number: bodies[step.taken or 0] for packet in step.packets}
            continue
        more = [f"choices={list(move.choices)}"] if move.choices else []
        more += ["jump=True", f"time={read_time(inputs[number].encode())}"] if move.jump else []
        if move.kind == "operation":
            call = f"apply({', '.join([repr(move.what), repr(move.value), *more])})"
        else:
            packet = [bodies[step.taken or 0], str(move.sender)] if move.sender else []
            call = f"{move.kind}({', '.join([*packet, *more])})"
        variable = f"update{number}" if step.is_send else f"packets{number}"
        bodies |= {p.number: variable if step.is_send else f"{variable}[{i}]" for i, p in enumerate(step.packets)}
        statement = f"replica{move.replica}.{call}"
        lines.append(f"{variable} = {statement}" if step.packets else statement)
    return lines


def _conclude(trace: Trace) -> list[str]:
    """Return the script's last lines, which exit with 1 if the views show the bug."""
    violation = trace.violation
    if violation is None or violation.property == NO_FAILURE:
        return ['print("nothing failed")']
    if len(trace.compared) == 2:  # the two replicas whose views should have been equal
        a, b = trace.compared
        test = f"json.dumps(replica{a}.view, sort_keys=True) != json.dumps(replica{b}.view, sort_keys=True)"
        bug, otherwise = f"the views of replicas {a} and {b} differ", "the views are equal"
    else:
        exchanges = trace.program.exchanges if trace.program else ()
        answers = {one.process: one.answer for one in exchanges if one.step}  # the last one of each replica
        try:
            views = {
                me: json.loads(answer)["view"] for me, answer in answers.items() if violation.process in (me, None)
            }
        except ValueError, LookupError, TypeError, RecursionError:
            raise UsageError("the trace lacks the answers of the replicas: use the original trace") from None
        test = " and ".join(f"replica{me}.view == {view!r}" for me, view in views.items()) or "True"
        bug = f"these views violate {printable(violation.property)}"
        otherwise = "the views are not those that were recorded"
    return [f"if {test}:", f"    report_bug({bug!r})", f"print({otherwise!r})"]
