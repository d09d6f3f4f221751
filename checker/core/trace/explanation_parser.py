"""Reads the parts of an untrusted trace file that quote the model's source: its explanations and its listing.

`n` is the number of processes, and `steps` that of the trace's steps. Everything raises `TraceFormatError`.
"""

from .explanation_data import (
    CHAIN_ROLES,
    LOSS_KINDS,
    MAX_CHAIN_LINES,
    MAX_CHAIN_PARTS,
    MAX_LOSS_ROWS,
    MAX_NOTES,
    MAX_OUTCOMES,
    MAX_REASONS,
    MOMENT_KINDS,
    NO_MESSAGE,
    REASON_KINDS,
    AssignedPart,
    ChainLine,
    Condition,
    ExecutedLine,
    Execution,
    Listing,
    LostDependency,
    MissedDelivery,
    ModelCall,
    Moment,
    Reason,
    SourceFile,
    SourceLine,
)
from .fields import MAX_VALUES, JsonFields
from .values import MAX_EXACT_INT

MAX_CONDITIONS = MAX_PARAMETERS = 100
MAX_FILES = 1000
MAX_CALL_DEPTH = 10_000


def parse_reasons(top: JsonFields, n: int, steps: int) -> tuple[Reason, ...]:
    """Parse the tests in the model's source that explain why messages are stuck, or were delivered wrongly."""
    reasons = []
    for one in top.objects("reasons", MAX_REASONS):
        kind = one.choice("kind", REASON_KINDS)
        message = NO_MESSAGE if kind == "property" else one.message("message", n)
        first_step = 0 if kind in ("property", "blocked") else 1
        where = message, one.integer("process", 1, n), one.integer("step", first_step, steps)
        reason = Reason(
            kind,
            *where,
            one.string("method"),
            _parse_conditions(one, "conditions"),
            one.messages("since", n),
            _parse_missed_delivery(one.object("missed"), steps) if "missed" in one.names() else None,
            chain=_parse_chain(one, "chain", n, steps),
            changes=_parse_chain(one, "changes", n, steps),
            drop=_parse_chain(one, "drop", n, steps),
            is_retested="is_retested" in one.names() and one.boolean("is_retested"),
            is_undecided="is_undecided" in one.names() and one.boolean("is_undecided"),
            cures=_parse_chain(one, "cures", n, steps),
            unrecorded=tuple(one.strings("unrecorded", MAX_CHAIN_PARTS)) if "unrecorded" in one.names() else (),
            parameters=tuple(one.strings("parameters", MAX_PARAMETERS)) if "parameters" in one.names() else (),
        )
        reasons.append(reason)
    return tuple(reasons)


def parse_loss(fields: JsonFields, n: int, steps: int) -> LostDependency:
    """Parse what the experiments have found."""
    kind = fields.choice("kind", LOSS_KINDS)
    lines = tuple(SourceLine(*_parse_line(one), one.string("text")) for one in fields.objects("lines", MAX_LOSS_ROWS))
    where = fields.integer("step", 1, steps), fields.integer("process", 1, n)
    observation = fields.string("observation") if "observation" in fields.names() else ""
    return LostDependency(kind, *where, tuple(fields.strings("values", MAX_LOSS_ROWS)), lines, observation)


def parse_listing(fields: JsonFields, n: int, steps: int) -> Listing:
    """Parse the model's source, and what its calls ran. A file, line or packet that they name may not exist."""
    files = tuple(SourceFile(one.string("name"), one.string("text")) for one in fields.objects("files", MAX_FILES))
    return Listing(files, tuple(_parse_call(one, n, steps) for one in fields.objects("calls", MAX_VALUES)))


def _parse_call(fields: JsonFields, n: int, steps: int) -> ModelCall:
    lines = tuple(
        ExecutedLine(*_parse_line(one), one.booleans("outcomes", MAX_OUTCOMES))
        for one in fields.objects("lines", MAX_VALUES)
    )
    moments = tuple(map(_parse_moment, fields.objects("moments", MAX_VALUES))) if "moments" in fields.names() else ()
    assigned = tuple(_parse_assigned(part, len(moments)) for part in fields.objects("assigned", MAX_VALUES))
    # The call in which the model fails comes after the last step.
    where = fields.integer("step", 0, steps + 1), fields.integer("process", 1, n), fields.string("method")
    return ModelCall(*where, lines, assigned, fields.optional_integer("refused", 1, MAX_EXACT_INT), moments)


def _parse_assigned(fields: JsonFields, moments: int) -> AssignedPart:
    moment = fields.optional_integer("moment", 0, moments - 1) if "moment" in fields.names() else None
    packet = fields.optional_integer("packet", 1, MAX_EXACT_INT)
    return AssignedPart(fields.string("part"), *_parse_line(fields), packet, moment)


def _parse_moment(fields: JsonFields) -> Moment:
    names = fields.names()
    variables = fields.object("variables") if "variables" in names else JsonFields({}, fields.where)
    return Moment(
        fields.choice("kind", MOMENT_KINDS),
        fields.integer("depth", 0, MAX_CALL_DEPTH),
        fields.string("function"),
        *_parse_line(fields),
        iteration=fields.integer("iteration", 0, MAX_EXACT_INT) if "iteration" in names else 0,
        notes=tuple(fields.strings("notes", MAX_NOTES)) if "notes" in names else (),
        variables=tuple((name, variables.string(name)) for name in variables.names()),
        notes_before=fields.integer("notes_before", 0, MAX_NOTES) if "notes_before" in names else 0,
    )


def _parse_chain(reason: JsonFields, name: str, n: int, steps: int) -> tuple[ChainLine, ...]:
    lines = reason.objects(name, MAX_CHAIN_LINES) if name in reason.names() else ()
    return tuple(_parse_chain_line(line, n, steps) for line in lines)


def _parse_chain_line(fields: JsonFields, n: int, steps: int) -> ChainLine:
    where = fields.integer("step", 0, steps), fields.integer("process", 1, n), *_parse_line(fields)
    line = ChainLine(*where, fields.string("text"), fields.string("value"), fields.boolean("is_final"))
    if "role" not in fields.names():
        return line
    callers = fields.objects("callers", MAX_CHAIN_PARTS)
    return line._replace(
        role=fields.choice("role", CHAIN_ROLES),
        parts=tuple(fields.strings("parts", MAX_CHAIN_PARTS)),
        callers=tuple(SourceLine(*_parse_line(caller), caller.string("text")) for caller in callers),
        is_uncertain="is_uncertain" in fields.names() and fields.boolean("is_uncertain"),
        execution=_parse_execution(fields),
    )


def _parse_missed_delivery(fields: JsonFields, steps: int) -> MissedDelivery:
    places, tests = _parse_conditions(fields, "places"), _parse_conditions(fields, "tests")
    return MissedDelivery(fields.integer("step", 1, steps), fields.string("method"), places, tests)


def _parse_conditions(owner: JsonFields, name: str) -> tuple[Condition, ...]:
    return tuple(
        Condition(
            *_parse_line(one),
            test=one.string("test"),
            outcome=one.string("outcome"),
            values=tuple(one.strings("values", MAX_CONDITIONS)),
            depth=one.integer("depth", 0, MAX_CONDITIONS),
            execution=_parse_execution(one),
        )
        for one in owner.objects(name, MAX_CONDITIONS)
    )


def _parse_execution(owner: JsonFields) -> Execution | None:
    if "execution" not in owner.names():
        return None
    fields = owner.object("execution")
    return Execution(fields.integer("moment", 0, MAX_VALUES), fields.optional_integer("refused", 1, MAX_EXACT_INT))


def _parse_line(fields: JsonFields) -> tuple[str, int]:
    return fields.string("file"), fields.integer("line", 1, MAX_EXACT_INT)
