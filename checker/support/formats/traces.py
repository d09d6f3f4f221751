"""The JSON formats of a trace file, which records one run, and of the result of executing that run again.

A trace has the model and its bounds, the initial state of each process, and then the steps, each with the packets that
it transmits, the messages that it delivers, and the new states.
"""

from typing import Any, Literal, NotRequired

from .common import BOUNDS_FIELDS, DIGEST_FIELD, REPLICA_BOUNDS_FIELDS, RESTRICTION_FIELDS, Fields, Format
from .json_schema import Added


def _line_fields(path: str) -> Fields:
    return {
        f"{path}[].file": (str, "the name of its source file, without the folder"),
        f"{path}[].line": (int, "its line"),
    }


def _execution_fields(path: str) -> Fields:
    return {
        f"{path}[].execution": (NotRequired[dict], "where the listing has it, among the calls of its step and process"),
        f"{path}[].execution.moment": (int, "the index of the moment in its call"),
        f"{path}[].execution.refused": (int | None, "the field `refused` of that call"),
    }


def _chain_fields(path: str, meaning: str, kind: object = Added[list]) -> Fields:
    return {
        path: (kind, meaning),
        f"{path}[].step": (int, "the step that ran it; 0 for `start`"),
        f"{path}[].process": (int, "the process that ran it"),
        **_line_fields(path),
        f"{path}[].text": (str, "its source"),
        f"{path}[].value": (str, 'what it gave, such as "gives seen[1] = 2"; may be empty'),
        f"{path}[].is_final": (bool, "whether it ran after the last step, in a call that gave no further one"),
        f"{path}[].role": (
            Added[str],
            'it computed an "operand" of a test, wrote what a "test" read, is the "computation" of a header, '
            'wrote what a "header" read, or was changed in an "experiment"; or empty',
        ),
        f"{path}[].parts": (Added[list[str]], 'the parts of the state that it last wrote, such as "seen[1] = 2"'),
        f"{path}[].callers": (Added[list], "the model's lines that called it, the innermost first"),
        **_line_fields(f"{path}[].callers"),
        f"{path}[].callers[].text": (str, "its source"),
        f"{path}[].is_uncertain": (NotRequired[bool], "true if some of these parts may not have been read"),
        **_execution_fields(path),
    }


def _condition_fields(path: str) -> Fields:
    return {
        **_line_fields(path),
        f"{path}[].test": (str, "its source"),
        f"{path}[].outcome": (str, 'such as "is false"'),
        f"{path}[].values": (list[str], "the values of its operands, for each time it had this outcome"),
        f"{path}[].depth": (int, "from 0; a deeper test explains the one before it"),
        **_execution_fields(path),
    }


TRACE = Format(
    "precede-trace",
    2,
    {
        "source": (str, 'which command or tool found the run: "precede check", "TLC"'),
        "digest": (Added[str | None], f"{DIGEST_FIELD}; null if unknown"),
        "model": (str, "the model as it was named: a built-in name, or path/to/file.py:Class"),
        "title": (str, "the model's own title"),
        "readings": (dict[str, str], 'the letter of every reading of the model: {"RST-1": "a"}'),
        "settings": (dict[str, Any], "the value of every parameter of the model, encoded like a state"),
        **BOUNDS_FIELDS,
        **REPLICA_BOUNDS_FIELDS,
        "scenario": (dict | None, "null, or the script that the run follows"),
        "scenario.name": (str, "its name"),
        "scenario.text": (str, "its text"),
        "program": (NotRequired[dict], "the program that made the run; the trace of a model lacks this field"),
        "program.command": (str, "the command that started it; precede never runs it because a trace names it"),
        "program.merge_states": (bool, "whether --merge-states was given"),
        "program.timers": (int, "the bound --timers"),
        "program.atomic": (NotRequired[bool], "true if --atomic was given; else absent"),
        "program.batches": (
            NotRequired[Literal["mentioned", "known"]],
            'what packets were taken to carry: the messages "mentioned" in them, or all "known" to '
            "their sender; absent if only the one that they name",
        ),
        "program.exchanges": (list, "every input of the run with its answer, in order"),
        "program.exchanges[].step": (int, "the number of the step; 0 before the first"),
        "program.exchanges[].process": (int, "the process that got the input"),
        "program.exchanges[].input": (str, "the line that the program read"),
        "program.exchanges[].answer": (str, "the line that it answered with"),
        "names": (
            NotRequired[dict],
            "the names that a log or a scenario gives; a trace without names lacks this field",
        ),
        "names.processes": (list, "empty, or the name of every process"),
        "names.processes[].process": (int, "the process"),
        "names.processes[].name": (str, "its name"),
        "names.messages": (list, "the messages that have a name"),
        "names.messages[].message": (str, '"sender.number"'),
        "names.messages[].name": (str, "its name"),
        "compared": (
            NotRequired[list[int]],
            "the two replicas whose views violate Convergence; absent in other traces",
        ),
        "removed_step": (NotRequired[str], "the label of the step that `precede ablate` has removed; else absent"),
        "sides": (NotRequired[list[str]], "the names of the two models of `precede compare`; else absent"),
        "plan": (NotRequired[list], "the phases of a long sampled run; else absent"),
        "plan[].sends": (list, "the sends that the phase repeats"),
        "plan[].sends[].process": (int, "the sender"),
        "plan[].sends[].dests": (list[int], "the destinations"),
        "plan[].times": (int, "how often they are repeated"),
        "plan[].hold": (dict, "which packets are withheld meanwhile"),
        "plan[].hold.sources": (list[int], "their senders; empty if none is withheld"),
        "plan[].hold.targets": (list[int], "their receivers"),
        "plan[].hold.kind": (str, '"all", the "first" of each link, the "signals", or "some" at random'),
        "plan[].hold.period": (int, "they are released after every so many repetitions; 0 for never"),
        "plan[].order": (str, 'which of several free packets arrives first: the "oldest", the "newest", or "random"'),
        "plan[].own_steps": (str, 'the internal steps that are taken: "forced", "none", or "optional" ones too'),
        "plan[].faults": (list, "the faults of the phase"),
        "plan[].faults[].kind": (str, "duplicate, lose, crash or restart"),
        "plan[].faults[].delay": (int, "the steps of the phase before it"),
        "plan[].faults[].is_harsh": (bool, "whether a crash cuts off packets, or a duplicate arrives last"),
        "plan[].seed": (int, "it decides all that is left to chance"),
        "whole_steps": (
            NotRequired[int],
            "if `steps` is only an excerpt of the run of the `plan`, the steps of that run; else absent. A joint step "
            "then stands for each stretch that is left out, and a long collection is replaced by its length",
        ),
        "violation": (dict | None, "null, or what is wrong"),
        "violation.property": (str, "the violated property"),
        "violation.explanation": (str, "why it is violated"),
        "violation.process": (int | None, "the process where it shows, or null"),
        "violation.message": (str | None, "the offending message, or null"),
        "violation.before": (str | None, "the message that it should have waited for, or null"),
        "violation.loop": (int | None, "null, or the number of steps before the part of the run that repeats for ever"),
        "violation.step": (
            Added[int | None],
            "the number of the step that violates it, where the run goes on after it; null: the last one",
        ),
        "violation.failing_step": (
            NotRequired[dict],
            "the step after the last one, if the model raises an exception in it; else absent",
        ),
        "violation.failing_step.label": (str, "the step in words"),
        "violation.failing_step.message": (str | None, "the message that it receives, or null"),
        "violation.failing_step.process": (
            int | None,
            "the process; null for a send, a joint step or a packet's fault",
        ),
        "violation.failing_step.event": (
            NotRequired[dict],
            "enough to take the step again; absent before 0.11",
        ),
        "violation.failing_step.event.kind": (str, "as in `steps`"),
        "violation.failing_step.event.process": (int | None, "as in `steps`; of a send, the sender"),
        "violation.failing_step.event.dests": (list[int], "the destinations of a send; else empty"),
        "violation.failing_step.event.sender": (int | None, "as in `steps`"),
        "violation.failing_step.event.place": (int, "as in `steps`"),
        "violation.failing_step.event.alternative": (int, "as in `steps`"),
        "violation.replica_error": (NotRequired[str], "the error with which a replica fails; else absent"),
        "violation.about_last_step": (
            NotRequired[bool],
            "true if a property of replicas compares the views before and after the last step; else absent",
        ),
        "failure": (NotRequired[dict], "the error of the model or of a property with which the run ends; else absent"),
        "failure.exception": (str, 'the error in one line: "Mine.send raised KeyError: 3 (mine.py, line 8)"'),
        "failure.frames": (list, "the user's own running functions, outermost first; empty for a wrong result"),
        **_line_fields("failure.frames"),
        "failure.frames[].function": (str, "the name of the function"),
        "failure.frames[].text": (str, "the source of that line; empty if there is none"),
        "failure.frames[].values": (list, "what the line reads, and then the other local variables"),
        "failure.frames[].values[].name": (str, 'a variable, or an expression such as "message.sender"'),
        "failure.frames[].values[].value": (str, "its value as text, cut short if it is long"),
        "failure.frames[].omitted": (int, "how many frames of a deep stack are left out before this one"),
        "failure.stopped_after": (
            float | None,
            "null, or the seconds of processor time after which a call that did not return was stopped",
        ),
        "example": (NotRequired[dict], "what the run shows to be possible; absent unless it answers `--possible`"),
        "example.question": (str, "the function that is true at its end"),
        "example.explanation": (str, "where, and for which arguments"),
        "reasons": (
            NotRequired[list],
            "for a user's model, the tests that hold back the first stuck messages, or let a wrong delivery through",
        ),
        "reasons[].kind": (
            Literal["refused", "passed over", "untested", "admitted", "released", "blocked", "property"],
            "the message (or a control message to its process) is refused in the last state, was passed over in a "
            "buffer, or was admitted for delivery; "
            "released: the process has transmitted it, before its wrong delivery; "
            "blocked: `send` refuses the next message in the last state; "
            "untested: no test of it was found, and the conditions are the last test of the step that brought it; "
            "property: the conditions make the user's property false that `method` names",
        ),
        "reasons[].message": (str, "the message; empty for a property"),
        "reasons[].process": (int, "the process that decided about it"),
        "reasons[].step": (int, "the step in which, or after which, it did"),
        "reasons[].method": (str, 'the method of the model that was called, such as "receive"'),
        "reasons[].conditions": (list, "the tests, each followed by those that explain it"),
        **_condition_fields("reasons[].conditions"),
        "reasons[].since": (list[str], "the messages that the process delivered after it passed this one over"),
        **_chain_fields("reasons[].chain", "the lines that gave the tests and the header their values"),
        **_chain_fields("reasons[].changes", "lines that changed the state of the process after the tests"),
        **_chain_fields("reasons[].drop", "the line that left the message out of the state", NotRequired[list]),
        **_chain_fields(
            "reasons[].cures", "lines with whose change the run delivers everything in order", NotRequired[list]
        ),
        "reasons[].is_undecided": (
            NotRequired[bool],
            "true if no deciding test was found, and the conditions are only what was last tested",
        ),
        "reasons[].is_retested": (Added[bool], "whether the first test has, or may have, run again since"),
        "reasons[].unrecorded": (NotRequired[list[str]], "code of the model that ran in the run, but is not recorded"),
        "reasons[].parameters": (NotRequired[list[str]], "for a property, the names of its parameters"),
        "reasons[].missed": (
            NotRequired[dict],
            "up to 0.15: present if the buffered message is known to be deliverable in the final state",
        ),
        "reasons[].missed.step": (int, "the step since which it could"),
        "reasons[].missed.method": (str, "the method that was called in that step"),
        "reasons[].missed.places": (list, "where that call last looked at the message, or else where it returned"),
        **_condition_fields("reasons[].missed.places"),
        "reasons[].missed.tests": (list, "the tests that the message passes in the final state"),
        **_condition_fields("reasons[].missed.tests"),
        "lost_dependency": (
            NotRequired[dict],
            "for a user's model that violates CausalOrder, the step that experiments have singled out, if any",
        ),
        "lost_dependency.kind": (
            Literal[
                "unrecorded", "forgotten", "unprotected", "unsent", "ignored", "unforwarded", "reordered", "released"
            ],
            "the dependency is not recorded in the state, is removed from it, stops having an effect although nothing "
            "is removed, is not put on a packet, or is on the packet in vain; "
            "or a message is not passed on, is taken out of turn, or is released by a signal",
        ),
        "lost_dependency.step": (int, "the step"),
        "lost_dependency.process": (int, "the process that takes it"),
        "lost_dependency.values": (list[str], "the changes of its state, or the contents of the packet"),
        "lost_dependency.lines": (list, "the lines of that step that led to the violation"),
        **_line_fields("lost_dependency.lines"),
        "lost_dependency.lines[].text": (str, "the text of that line"),
        "lost_dependency.observation": (Added[str], "a sentence that says what the experiments showed"),
        "explanation_error": (NotRequired[str], "the exception, if precede failed to explain the counterexample"),
        "listing": (NotRequired[dict], "for a counterexample of a user's model, its source and what each step ran"),
        "listing.files": (list, "the files of which a line ran"),
        "listing.files[].name": (str, "its name, without the folder"),
        "listing.files[].text": (str, "its contents"),
        "listing.calls": (list, "the calls of the model, in order"),
        "listing.calls[].step": (int, "its step; 0 for `start`, and one after the last for a call that fails"),
        "listing.calls[].process": (int, "the process"),
        "listing.calls[].method": (str, 'the method, such as "receive"'),
        "listing.calls[].lines": (list, "the lines that it ran"),
        **_line_fields("listing.calls[].lines"),
        "listing.calls[].lines[].outcomes": (list[bool], "the first 20 outcomes of the tests in it"),
        "listing.calls[].assigned": (list, "what it assigned, in order, even if the value stayed the same"),
        "listing.calls[].assigned[].part": (str, 'a part of the state or header, such as "seen[2]"; "" is the whole'),
        **_line_fields("listing.calls[].assigned"),
        "listing.calls[].assigned[].packet": (int | None, "the packet whose header it is; null for the state"),
        "listing.calls[].assigned[].moment": (Added[int | None], "its index in `moments`; null if that is cut out"),
        "listing.calls[].moments": (Added[list], "each execution of a line, in order"),
        "listing.calls[].moments[].kind": (str, '"call", "line", "return", or "cut" for the middle of a long call'),
        "listing.calls[].moments[].depth": (int, "how many calls lie between it and the model's method"),
        "listing.calls[].moments[].function": (str, "the name of its function"),
        **_line_fields("listing.calls[].moments"),
        "listing.calls[].moments[].iteration": (NotRequired[int], "from 1, if a loop begins an iteration"),
        "listing.calls[].moments[].notes": (NotRequired[list[str]], "what it assigned, and how its tests ended"),
        "listing.calls[].moments[].variables": (NotRequired[dict[str, str]], "the new or changed local variables"),
        "listing.calls[].moments[].notes_before": (NotRequired[int], "how many notes of its line precede a call"),
        "listing.calls[].refused": (int | None, "if not null, it gave no step, but refuses this packet after `step`"),
        "initial": (list, "the initial state of every process"),
        "initial[].process": (int, "the process"),
        "initial[].state": (Any, "its state, encoded as `checker.core.trace.values` says"),
        "steps": (list, "in order"),
        "steps[].number": (int, "from 1"),
        "steps[].label": (str, '"send 1.1 to 2,3", "receive 1.1 at 3", "receive signal from 2 at 3" and so on'),
        "steps[].kind": (
            Literal["send", "receive", "internal", "joint", "duplicate", "lose", "crash", "restart"],
            "send, receive, internal, joint, duplicate, lose, crash or restart",
        ),
        "steps[].process": (
            int | None,
            "the acting process; of a packet duplicated or lost, its destination; null for joint",
        ),
        "steps[].message": (
            str | None,
            '"sender.number" of what is sent, received, duplicated or lost; null for a signal',
        ),
        "steps[].dests": (list[int], "the destinations of the message, empty without one"),
        "steps[].packet": (int | None, "the number of the packet that is received, duplicated or lost; else null"),
        "steps[].sender": (
            int | None,
            "the process that transmitted that packet; may be null if message and process identify it",
        ),
        "steps[].place": (
            int,
            "its position from 0 among the packets in transit on its channel, oldest first; "
            "for a crash, a bit mask of the packets of the process's last step that are cut off",
        ),
        "steps[].alternative": (
            int,
            "which of the model's steps was taken, from 0 (a deterministic model has only that one)",
        ),
        "steps[].name": (str, "what the model calls an internal or joint step"),
        "steps[].packets": (list, "the packets and signals transmitted, also by the receivers of a rendezvous"),
        "steps[].packets[].number": (int, "from 1 over the whole run, in the order of transmission"),
        "steps[].packets[].sender": (int, "who transmits it"),
        "steps[].packets[].to": (int, "the destination"),
        "steps[].packets[].message": (str | None, "the message that it carries; null for a signal"),
        "steps[].packets[].control": (Any, "the control information, encoded like a state"),
        "steps[].packets[].units": (
            int | None,
            "its size in the paper's own units; null where the model does not define it",
        ),
        "steps[].packets[].bytes": (
            int | None,
            "its size as Jang et al. count it; null where the model does not define it",
        ),
        "steps[].packets[].met": (bool, "whether the same step received it, as in a rendezvous"),
        "steps[].packets[].carries": (
            NotRequired[list[str]],
            "the messages inside its control information; absent if there are none",
        ),
        "steps[].cut": (
            NotRequired[list[int]],
            "the numbers of the packets that a crash cuts off; absent if there are none",
        ),
        "steps[].atomic": (NotRequired[bool], "true if the step delivers its messages atomically; else absent"),
        "steps[].delivered": (list, "the messages delivered by this step, in order; if atomically, in a causal order"),
        "steps[].delivered[].message": (str, "the message"),
        "steps[].delivered[].at": (int, "the process that delivers it"),
        "steps[].waiting": (list, "the packets in transit whose delivery condition does not hold after this step"),
        "steps[].waiting[].packet": (int, "the number of the packet"),
        "steps[].waiting[].message": (str | None, "its message; null for a signal"),
        "steps[].waiting[].at": (int, "the process that it is for"),
        "steps[].held": (list, "the messages that have arrived and are not delivered after this step"),
        "steps[].held[].message": (str, "the message"),
        "steps[].held[].at": (int, "the process where it is held"),
        "steps[].states": (list, "the new state of each process that takes part; the others are unchanged"),
        "steps[].states[].process": (int, "the process"),
        "steps[].states[].state": (Any, "its whole state; null while it is down"),
        "steps[].states[].down": (bool, "whether it is down"),
    },
)

REPLAY = Format(
    "precede-replay",
    1,
    {
        "same": (bool, "whether every step was possible and gave the same packets, deliveries, waits and state"),
        "steps": (int, "the number of steps of the trace"),
        "step": (int | None, "the first step that differs, 0 for an initial state; null if none does"),
        "difference": (str | None, "what differs there, or null"),
        "violation": (
            Literal["there", "gone", "not judged", "none recorded"],
            "there, gone, not judged or none recorded",
        ),
        "explanation": (str, "all of this in a sentence"),
        "exit_code": (
            int,
            "0 when the replay is the same and the violation is not gone, 12 otherwise; with --expect-fixed, "
            "0 when it is gone, 12 while it recurs, 11 if the run then gets stuck, and else 3",
        ),
        **RESTRICTION_FIELDS,
    },
)
