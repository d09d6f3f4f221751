"""What a trace stores of the model's source: the explanation of its violation, and the listing of its calls.

The package `explanation` finds these records, `explanation_parser` reads them from a file, and a `Trace` holds them.
"""

from typing import NamedTuple

from ..causal_past import MessageId

MAX_REASONS = 3
"""How many stuck messages are explained."""
REASON_KINDS = ("refused", "passed over", "untested", "admitted", "released", "blocked", "property")
TAKES = "takes it"
"""The outcome of the last condition of a reason of the kind "released", if the message had waited."""
ENDS = "ends without `return`"
"""The outcome of a condition that names a function whose last line is reached."""
NO_MESSAGE = (0, 0)
"""The message of a reason of the kind "property"."""
LOSS_KINDS = ("unrecorded", "forgotten", "unprotected", "unsent", "ignored", "unforwarded", "reordered", "released")
MAX_LOSS_ROWS = 6
"""How many values, and how many lines, a `LostDependency` has at most."""
CHAIN_ROLES = ("operand", "test", "computation", "header", "experiment", "")
MAX_CURES = 2
ONCE = "once"
"""Ends the value of an experiment that changes only one execution of its line."""
MAX_CHAIN_LINES, MAX_CHAIN_PARTS = 100, 9
"""The most lines of a chain, and the most parts and callers of one line."""
MAX_OUTCOMES = 20
"""How many outcomes of its tests an `ExecutedLine` has at most."""
MOMENT_KINDS = ("call", "line", "return", "cut")
MAX_NOTES = 25
"""How many notes a `Moment` has at most."""


class Execution(NamedTuple):
    """Locates a quoted line in the listing, given its step and process: it has the index `moment` in the `ModelCall`
    with this `refused`. A line has none if its call is not listed, or its trace is of 0.15 or older."""

    moment: int
    refused: int | None = None


class Condition(NamedTuple):
    """A test in the model's source and its `outcome`, such as "is false".

    `values` has a row, such as "stamp[2] = 2, clock[2] = 0", for each time that it had this outcome. A condition of a
    greater `depth` explains the one before it. `execution` is that of the first row.
    """

    file: str
    line: int
    test: str
    outcome: str
    values: tuple[str, ...]
    depth: int
    execution: Execution | None = None


class MissedDelivery(NamedTuple):
    """A buffered message passes its `tests` in the final state, and has done so since `method` ran in step `step`.

    `places` are where that call last looked at the message, or else where it returned.
    """

    step: int
    method: str
    places: tuple[Condition, ...]
    tests: tuple[Condition, ...]


class ChainLine(NamedTuple):
    """A line that `process` ran in `step`, which is 0 for `start`. `value` says what it gave, or is empty.

    If it `is_final`, it ran after the last step, in a call that gave no further one. `role` says why it is quoted:

    - "operand": it computed a variable that a deciding test read.
    - "test": it last wrote the `parts` of the state that a deciding test read, such as "clock[2] = 1".
    - "computation": it computed a header.
    - "header": it last wrote the `parts` of the state that this computation read.
    - "experiment": the run goes well if it is changed as `value` says. `step` is the first one that this affects.
    - "": it is a later change of the state, or a line of a trace of 0.10.

    `callers` are the model's lines that called a writer, the innermost first. If it `is_uncertain`, some of the `parts`
    may not have been read.
    """

    step: int
    process: int
    file: str
    line: int
    text: str
    value: str
    is_final: bool = False
    role: str = ""
    parts: tuple[str, ...] = ()
    callers: tuple[SourceLine, ...] = ()
    is_uncertain: bool = False
    execution: Execution | None = None


class Reason(NamedTuple):
    """The tests with which `method`, in or after step `step` (from 1), decided about a message at a process.

    `kind` says what these `conditions` are:

    - "admitted": the tests that let the message through to its wrong delivery.
    - "blocked": those by which `send` declines it in the last state.
    - "released": those before its sender or a relay transmitted it, and then the line that took it from a buffer there.
    - "refused": those by which the model declines to receive its packet, which stays in transit.
    - "passed over": the test after which the message last stayed in the model's own buffer.
    - "untested": no test of the buffered message is known, so they are the last test of the step that brought it.
    - "property": those by which the user's property, named in `method`, is false after that step, or at the start.

    `since` has what the process delivered later. `chain` has the lines that led to the decision, and `changes` those
    that changed the state after the tests, both the latest first. `is_retested`: the first test has run again since.
    `unrecorded` names code of the model that ran without a record. If that hides the whole call, `method` is empty.
    `drop` has the line that left the message out of the state, if that has happened. `parameters` are those of a
    property. If it `is_undecided`, no flip of a test has changed the outcome, and the conditions are only what was last
    tested. `cures` are the experiments with which the run goes well. Only traces up to 0.15 have `missed`.
    """

    kind: str
    message: MessageId
    process: int
    step: int
    method: str
    conditions: tuple[Condition, ...]
    since: tuple[MessageId, ...] = ()
    missed: MissedDelivery | None = None
    chain: tuple[ChainLine, ...] = ()
    changes: tuple[ChainLine, ...] = ()
    is_retested: bool = False
    unrecorded: tuple[str, ...] = ()
    drop: tuple[ChainLine, ...] = ()
    parameters: tuple[str, ...] = ()
    is_undecided: bool = False
    cures: tuple[ChainLine, ...] = ()


class SourceLine(NamedTuple):
    """A line of the model's source."""

    file: str
    line: int
    text: str


class LostDependency(NamedTuple):
    """The `step` (from 1) of `process` that experiments on a violation of causal order have singled out.

    `observation` is a sentence that says what they showed; traces before 0.10 lack it. `kind` classifies it:

    - "unrecorded": after a send or a delivery, the state is the same as in a run without the dependency.
    - "forgotten": the state protected the overtaken message until this step, which removed something from it.
    - "unprotected": the same, but nothing was removed.
    - "unsent": the process transmits a header that is empty, or the same as in a run without the dependency.
    - "ignored": the early message's header differs from that in such a run. The step is its delivery.
    - "unforwarded": one more copy of the overtaken message, transmitted in this step, keeps the order.
    - "reordered": it forwards or delivers the early message before the overtaken one, which came first.
    - "released": it transmits a signal without which the early message is not delivered.

    `values` are the changes of the state, or the contents of the packet. `lines` are the chain's lines in that step.
    """

    kind: str
    step: int
    process: int
    values: tuple[str, ...]
    lines: tuple[SourceLine, ...]
    observation: str = ""


class SourceFile(NamedTuple):
    """A file of the model's source. `name` has no folder."""

    name: str
    text: str


class ExecutedLine(NamedTuple):
    """A line that a call ran, with the first `outcomes` of the tests in it."""

    file: str
    line: int
    outcomes: tuple[bool, ...]


class AssignedPart(NamedTuple):
    """A `part` of the new state, or of the header of the packet with the number `packet`, and the line that assigned
    it, even to its old value. A part is named as `diff_values` names it; "" is the whole value.

    `moment` is the index of the call's moment that assigned it; None if that is cut out, or the trace is older.
    """

    part: str
    file: str
    line: int
    packet: int | None
    moment: int | None = None


class Moment(NamedTuple):
    """One execution of one line of the model. `kind` is one of:

    - "call": a function begins, or a generator is resumed. `variables` has all its parameters.
    - "line": a statement, or the head of one such as `if` or `for`. The moments of the functions that it calls follow.
    - "return": the function returns, yields or raises, as `notes` say.
    - "cut": it stands for the middle of a very long call, and its note says how many moments are left out.
    - "result" and "fold": no trace stores these. `explanation/timeline.py` and `folding.py` add them for a reader.

    `depth` is 0 in the model's method. The callers of a moment are the latest moments before it of each smaller depth.
    `iteration` counts from 1 where a loop begins one, and is otherwise 0. `notes` say what the line assigned and how
    its tests ended. `variables` has (name, text) for the function's variables that are new or changed after the line.
    For a call, `notes_before` says how many notes of the calling line precede it. Traces before 0.12 lack that.
    """

    kind: str
    depth: int
    function: str
    file: str
    line: int
    iteration: int = 0
    notes: tuple[str, ...] = ()
    variables: tuple[tuple[str, str], ...] = ()
    notes_before: int = 0


class ModelCall(NamedTuple):
    """What the call that gave `process` its `step` ran and assigned, in order. Step 0 is `start`.

    If `refused` is the number of a packet, it is instead the call that refuses this packet after that step.
    `lines` has each line once, and `moments` each execution of it. Traces before 0.11 lack the latter.
    """

    step: int
    process: int
    method: str
    lines: tuple[ExecutedLine, ...]
    assigned: tuple[AssignedPart, ...]
    refused: int | None = None
    moments: tuple[Moment, ...] = ()


class Listing(NamedTuple):
    """The source of a model, and all its calls in one run."""

    files: tuple[SourceFile, ...]
    calls: tuple[ModelCall, ...]
