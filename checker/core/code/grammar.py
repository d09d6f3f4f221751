"""The syntax for which the analyses of a model's source were written: that of Python 3.11, and type parameters.

A later Python may add a kind of node, add a field to a node, make a field optional, or allow a star in a new place. An
analysis could overlook each of these, and draw a wrong conclusion. So this file lists the known syntax, and not the
new. Before you extend it, teach the new syntax to all users of `source`.
"""

import ast
from collections.abc import Iterator

NODES = {
    "FunctionDef", "AsyncFunctionDef", "ClassDef", "Return", "Delete", "Assign", "AugAssign", "AnnAssign", "For",
    "AsyncFor", "While", "If", "With", "AsyncWith", "Match", "Raise", "Try", "TryStar", "Assert", "Import",
    "ImportFrom", "Global", "Nonlocal", "Expr", "Pass", "Break", "Continue",

    "BoolOp", "NamedExpr", "BinOp", "UnaryOp", "Lambda", "IfExp", "Dict", "Set", "ListComp", "SetComp", "DictComp",
    "GeneratorExp", "Await", "Yield", "YieldFrom", "Compare", "Call", "FormattedValue", "JoinedStr", "Constant",
    "Attribute", "Subscript", "Starred", "Name", "List", "Tuple", "Slice",

    "And", "Or", "Add", "Sub", "Mult", "MatMult", "Div", "Mod", "Pow", "LShift", "RShift", "BitOr", "BitXor", "BitAnd",
    "FloorDiv", "Invert", "Not", "UAdd", "USub", "Eq", "NotEq", "Lt", "LtE", "Gt", "GtE", "Is", "IsNot", "In", "NotIn",

    "MatchValue", "MatchSingleton", "MatchSequence", "MatchMapping", "MatchClass", "MatchStar", "MatchAs", "MatchOr",

    "Load", "Store", "Del", "comprehension", "ExceptHandler", "arguments", "arg", "keyword", "alias", "withitem",
    "match_case",
}  # fmt: skip
FIELDS = {
    "arg", "args", "asname", "attr", "bases", "body", "cases", "cause", "cls", "comparators", "context_expr",
    "conversion", "ctx", "decorator_list", "defaults", "elt", "elts", "exc", "finalbody", "format_spec", "func",
    "generators", "guard", "handlers", "id", "ifs", "is_async", "items", "iter", "key", "keys", "keywords",
    "kw_defaults", "kwarg", "kwd_attrs", "kwd_patterns", "kwonlyargs", "left", "level", "lower", "module", "msg",
    "name", "names", "op", "operand", "ops", "optional_vars", "orelse", "pattern", "patterns", "posonlyargs", "rest",
    "right", "simple", "slice", "step", "subject", "target", "targets", "test", "type", "upper", "value", "values",
    "vararg",
}  # fmt: skip
OPTIONAL_FIELDS = {
    "AnnAssign.value", "Assert.msg", "Constant.value", "ExceptHandler.name", "ExceptHandler.type",
    "FormattedValue.format_spec", "ImportFrom.module", "MatchAs.name", "MatchAs.pattern", "MatchMapping.rest",
    "MatchSingleton.value", "MatchStar.name", "Raise.cause", "Raise.exc", "Return.value", "Slice.lower", "Slice.step",
    "Slice.upper", "Yield.value", "alias.asname", "arguments.kwarg", "arguments.vararg", "keyword.arg",
    "match_case.guard", "withitem.optional_vars",
}  # fmt: skip
STARRED_FIELDS = ("args", "bases", "elts")
IGNORED_FIELDS = ("annotation", "kind", "returns", "type_comment", "type_params")


def find_unknown_syntax(node: ast.AST, around: ast.stmt | ast.expr) -> Iterator[ast.stmt | ast.expr]:
    """Yield the innermost statement or expression for each piece of unknown syntax in `node`, a part of `around`."""
    kind = type(node).__name__
    around = node if isinstance(node, ast.stmt | ast.expr) else around
    if kind not in NODES:
        yield around
    for name, value in ast.iter_fields(node):
        if name in IGNORED_FIELDS:
            continue
        children = [child for child in (value if isinstance(value, list) else [value]) if isinstance(child, ast.AST)]
        is_new = name not in FIELDS and bool(value)
        is_missing = name in FIELDS and value is None and f"{kind}.{name}" not in OPTIONAL_FIELDS
        has_new_star = name not in STARRED_FIELDS and ast.Starred in map(type, children)
        if is_new or is_missing or has_new_star:
            yield around
        for child in children:
            yield from find_unknown_syntax(child, around)


def build_pair(node: ast.DictComp) -> ast.Tuple:
    """Return the key and the value of a dict comprehension in the known syntax, as one expression."""
    assert node.value is not None  # `{**each for each in dicts}` has no value, and is unknown syntax
    return ast.copy_location(ast.Tuple([node.key, node.value], ast.Load()), node)
