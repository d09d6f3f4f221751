"""Rewrites the unpacking in a comprehension, which Python 3.15 allows, as one more loop.

    [*row for row in rows]         [part for row in rows for part in row]
    {**one for one in dicts}       {key: part for one in dicts for key, part in {**one}.items()}

Python evaluates both forms in the same order. The display `{**one}` demands a mapping, as the original does.
"""

import ast
from itertools import count


def expand_unpacking(tree: ast.Module) -> ast.Module:
    """Change each comprehension of the tree that unpacks its element, and return the tree."""
    for node in reversed([*ast.walk(tree)]):  # inner ones first, so that an outer one sees their new variables
        match node:
            case ast.ListComp() | ast.SetComp() | ast.GeneratorExp() if isinstance(node.elt, ast.Starred):
                items, part = node.elt.value, _choose_name("part", node)
                node.elt = _locate(ast.Name(part, ast.Load()), items)
                _add_loop(node.generators, ast.Name(part, ast.Store()), items, items)
            case ast.DictComp(mapping, None):
                names = _choose_name("key", node), _choose_name("part", node)
                node.key, node.value = (_locate(ast.Name(name, ast.Load()), mapping) for name in names)
                pairs = ast.Call(ast.Attribute(ast.Dict([None], [mapping]), "items", ast.Load()), [], [])
                target = ast.Tuple([ast.Name(name, ast.Store()) for name in names], ast.Store())
                _add_loop(node.generators, target, pairs, mapping)
    return tree


def _choose_name(stem: str, comprehension: ast.AST) -> str:
    """Return a name that the comprehension does not mention. Its scope is the comprehension, so it hides nothing."""
    used = {node.id for node in ast.walk(comprehension) if isinstance(node, ast.Name)}
    return next(name for number in count(1) if (name := f"{stem}{number}") not in used)


def _add_loop(loops: list[ast.comprehension], target: ast.expr, items: ast.expr, source: ast.expr) -> None:
    loops.append(ast.comprehension(_locate(target, source), _locate(items, source), [], is_async=0))


def _locate(new: ast.expr, source: ast.expr) -> ast.expr:
    return ast.fix_missing_locations(ast.copy_location(new, source))
