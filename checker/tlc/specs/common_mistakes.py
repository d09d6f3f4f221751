"""Names the cause of those evaluation errors for which TLC's own words mislead, or give no line."""

import re

from precede.checker.support.progress import join_with_and
from ..common.output import TlcOutput
from ..traces.tla_trace import STACK_ENTRY
from .checked_formulas import BEHAVIOUR, CheckedFormulas
from .syntax_tree import CONJUNCTIONS, DEFINITION, DISJUNCTIONS, EXISTS, Level, Node
from .value_flow import ValueFlow

UNDEFINED = re.compile(r"In evaluation, the identifier (\w+) is either undefined or not an operator")
UNASSIGNED = re.compile(r"Successor state is not completely specified .* not (?:assigned|defined): (\w+)")
UNION = re.compile(r"Attempted to enumerate S \\cup T when S: (.*) and T: (.*) are not both enumerable")
KINDS = {
    "a record": re.compile(r"\[\w+ \|->"),
    "a sequence": re.compile("<<"),
    "a function": re.compile(r"\(.* :> "),
    "a string": re.compile('"'),
    "a number": re.compile(r"-?\d+$"),
}
"""How TLC's text of a value begins, for values that are no sets."""
NO_SETS = ("$RcdConstructor", "$Tuple", "$FcnConstructor", "$Except", "StringNode", "NumeralNode")
"""The expressions whose value is never a set."""
SETS = ("$SetEnumerate", "$SetOfAll", "$SubsetOf", "$SetOfRcds")
"""Those whose value always is one."""
BRANCHES = ("", *DISJUNCTIONS, EXISTS, "$IfThenElse", "$Case", "$Pair")
"""The operators of which each operand that is an action may make a step alone; "" stands for a call or a LET."""


def explain_mistake(output: TlcOutput, formulas: CheckedFormulas, message: str, place: str) -> tuple[str, str]:
    """Return a better `message` and `place` for TLC's first error, or else the same."""
    if (undefined := UNDEFINED.match(message)) and undefined[1] in formulas.tree.variables:
        return _explain_undefined(undefined[1], output, formulas) or message, place
    if unassigned := UNASSIGNED.search(message):
        return _explain_unassigned(unassigned[1], formulas, message, place)
    if union := UNION.match(message):
        kinds = [next((kind for kind in KINDS if KINDS[kind].match(value)), "a set") for value in union.groups()]
        if kinds != ["a set", "a set"]:  # else one of them is infinite, as TLC says
            message = f"this takes the union of {kinds[0]} and {kinds[1]}, {union[1]} \\cup {union[2]}"
            message += "; to add one element e to a set S, write S \\cup {e}"
            places = [place] if place.rpartition(":")[2][:1].isdigit() else _locate_unions(formulas) or [place]
            others = f" (or the union at {join_with_and(places[1:])} does)" if places[1:] else ""
            return message + others, places[0]
    return message, place


def _explain_undefined(variable: str, output: TlcOutput, formulas: CheckedFormulas) -> str | None:
    """Return why a variable has no value where TLC reads it; None if TLC has not said where that is."""
    stack = STACK_ENTRY.findall(output.call_stack)
    if not stack:
        return None
    line, column, module = stack[-1]
    primes = (node.span for node in formulas.walk(formulas.checked) if node.builtin in ("'", "UNCHANGED"))
    is_primed = any(span.module == module and span.contains(int(line), int(column)) for span in primes)
    if is_primed and not output.initial_states and not output.trace:  # TLC has not got as far as a step
        return f"the initial predicate has a primed variable: write {variable} in place of {variable}'"
    name = f"{variable}'" if is_primed else variable
    return f"{name} is read before it has a value; TLC takes conjuncts in their order, and needs `{name} = ...` first"


def _explain_unassigned(variable: str, formulas: CheckedFormulas, message: str, place: str) -> tuple[str, str]:
    """Name the alternatives of the next-state action that never mention the next value of a variable."""
    flow = ValueFlow(formulas, formulas.checked)

    def assigns(action: Node) -> bool:
        primed = [node for node in formulas.walk([action]) if node.builtin in ("'", "UNCHANGED")]
        return variable in formulas.list_variables(*primed, expand=flow.expand)

    def split(action: Node) -> list[Node]:
        """Return the parts of an action of which each must give the variable a value."""
        if not assigns(action):
            return []
        parts = [part for part in formulas.expand(action) if part.level is Level.ACTION]
        if action.builtin not in CONJUNCTIONS:
            return parts if action.builtin in BRANCHES else []
        assigning = list(filter(assigns, parts))
        return assigning if len(assigning) == 1 else []

    conjuncts = formulas.list_conjuncts(formulas.roots("SPECIFICATION"))
    steps = [node.operands[0] for node in conjuncts if node.builtin == "[]"]
    roots = [*formulas.roots("NEXT"), *(step.operands[0] for step in steps if step.builtin == "$SquareAct")]
    lacking = [node for node in formulas.walk(roots, split) if not assigns(node)]
    names = {node: _name_action(node, formulas) for node in lacking}
    if not lacking or any(f"by action {name} " in message for name, _ in names.values()):
        return message, place
    (name, first), *others = dict.fromkeys(names.values())
    also = f" (nor does {join_with_and([f'{other} at {at}' for other, at in others])})" if others else ""
    return f"{name} gives {variable}' no value{also}; to keep it, add UNCHANGED {variable}", first


def _name_action(action: Node, formulas: CheckedFormulas) -> tuple[str, str]:
    """Return the name and the place of the definition that an action applies, looking through its quantifiers."""
    while action.builtin == EXISTS:
        action = action.operands[0]
    symbol = formulas.symbol_of(action)
    if symbol is None or symbol.tag != DEFINITION:
        return "this alternative", formulas.locate(action)
    return symbol.name, formulas.locate(symbol.body.skip_instances())


def _locate_unions(formulas: CheckedFormulas) -> list[str]:
    """Return the places of the unions with an operand that is no set; else of those with one that may be none."""
    unions = [node for node in formulas.walk(formulas.roots(*BEHAVIOUR)) if node.builtin == "\\union"]
    operands = [(union, formulas.unfold(operand)) for union in unions for operand in union.operands]
    certain = [union for union, operand in operands if (operand.builtin or operand.tag) in NO_SETS]
    likely = [union for union in unions if not any(one.builtin in SETS for one in union.operands)]
    return list(dict.fromkeys(map(formulas.locate, certain or likely or unions)))
