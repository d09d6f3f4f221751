"""The code of a model: the names by which the codec knows its classes and functions, and a digest of its source.

The codec rebuilds values of the model's classes and no others. The digest identifies the algorithm, so that a node
refuses a peer or a store with different code. Neither changes with the version of Python, the version of precede, or
the layout of the source.

Releases up to 39dc329b hashed the text of `ast.unparse`, built-in code included. That digest and their names for
lambdas depended on the version of Python. So that their stores and frames stay readable, both are reproduced here:
exactly for the running version, and by imitation for Python 3.11.
"""

from __future__ import annotations

import ast
import builtins
import inspect
import operator
import textwrap
from collections.abc import Callable
from copy import deepcopy
from functools import cached_property
from hashlib import sha256
from itertools import pairwise
from tokenize import TokenError
from types import CodeType, FunctionType
from typing import Any

from precede.models import Model
from precede.models.attribute_uses import nested_code
from precede.models.introspection import LAZY_IMPORT, list_instructions
from precede.models.released import read_released_text
from precede.models.syntax import describe_syntax
from .code_walk import CodeWalk, EagerWalk, PortableWalk, RecompiledWalk, UserWalk, is_dataclass_method
from .sources import Sources

_GENERATED_REPR = "__create_fn__.<locals>.__repr__"
"""Under Python 3.11, this text entered the digest for each dataclass with a generated `__repr__`."""
_QUOTES = ("'", '"', '"""', "'''")
_EXTENDED_MODULES = {"precede.models.prs": "prs.py"}
"""The built-in modules that have gained code since 39dc329b, with the names of their released texts."""


class ModelCode:
    """What the code of `model` can reach, outside libraries.

    Each table maps names to what a state may refer to: `classes`, `constants` such as global functions, and
    `inner_functions`, which are lambdas and nested functions. The names of lambdas there depend on the version of
    Python, and serve to read the data of earlier releases. New data has the names of the two `portable_` tables.
    """

    def __init__(self, model: Model) -> None:
        self._model, self._sources = model, Sources()
        self._walk, self._user_walk = CodeWalk(model, self._sources), UserWalk(model, self._sources)
        self.classes = self._walk.classes
        self.constants = self._walk.constants
        self.inner_functions = self._walk.inner_functions
        self.portable_inner_functions = self._user_walk.inner_functions
        self.portable_lambdas = {
            f"def {name}": value for name, value in self._user_walk.constants.items() if "<lambda>" in name
        }
        if self.portable_inner_functions or self.portable_lambdas:
            old = self._python_311_walk
            old_lambdas = {name: value for name, value in old.constants.items() if "<lambda>" in name}
            self.constants = old_lambdas | self.constants
            self.inner_functions = old.inner_functions | self.inner_functions

    @cached_property
    def compares_identities(self) -> bool:
        """Whether the user's code may apply `is` or `id` to two values, of which none is a literal such as None."""
        functions = (value for value in self._user_walk.constants.values() if isinstance(value, FunctionType))
        return any(_compares_identities(function) for function in functions)

    @cached_property
    def _python_311_walk(self) -> Python311Walk:
        return Python311Walk(self._model, self._sources)

    def digest(self) -> str:
        """Return a hash of the user's source and immutable global values. Comments, docstrings and layout do not count.
        Built-in code, and code whose source Python does not have, count by their names."""
        return self._hash_walk(self._user_walk if __debug__ else RecompiledWalk(self._model, self._sources))

    def optimised_digest(self) -> str:
        """Return the digest of releases up to 0.12 under `python -O`. It lacks the names that only assertions use."""
        return self._hash_walk(RecompiledWalk(self._model, self._sources) if __debug__ else self._user_walk)

    @property
    def has_source(self) -> bool:
        """Whether the digest covers the text of the user's subclasses of `Model`."""
        classes = (each for each in self._user_walk.classes.values() if issubclass(each, Model))
        return all(map(self._sources.has_source, classes))

    def _hash_walk(self, walk: UserWalk) -> str:
        sources = self._sources
        texts = [*map(sources.describe, walk.definitions), *map(describe_syntax, walk.list_table_statements())]
        # Which characters `repr` escapes depends on the version of Unicode, so escape them all.
        lines = {text.encode("ascii", "backslashreplace") for text in (*texts, *walk.scalars, *walk.built_ins)}
        return sha256(b"\n".join(sorted(lines))).hexdigest()[:12]

    def released_digests(self) -> set[str]:
        """Return the digests that earlier releases gave this model, which their stores and frames carry: the one under
        this version of Python, and as far as it can be reproduced the one under Python 3.11."""
        imitation = self._python_311_walk
        classes = {each for each in imitation.definitions if isinstance(each, type)}
        generated = [_GENERATED_REPR for cls in classes if is_dataclass_method(vars(cls).get("__repr__"))]
        own = _compute_released_digest(self._walk, ast.unparse, [])
        digests = {own, _compute_released_digest(imitation, _unparse_as_python_311, generated)}
        if LAZY_IMPORT:
            digests |= {self._hash_walk(EagerWalk(self._model, self._sources))} - {self.digest()}
        return digests


class Python311Walk(PortableWalk):
    """A walk that imitates `CodeWalk` under Python 3.11."""

    def _visit_methods(self, cls: type, members: list[Any]) -> None:
        super()._visit_methods(cls, members)
        if "__slots__" in vars(cls) and is_dataclass_method(vars(cls).get("__setattr__")):
            # `slots=True` copies the class, and this method of a frozen one led to the original.
            self.definitions.append(cls)
            self._visit_plain_defaults(cls)

    def _name_function(self, function: FunctionType) -> str:
        if function.__name__ != "<lambda>":
            return function.__qualname__
        found = self._sources.find_function(function.__code__, function.__globals__)
        return found[0].qualname if found else function.__qualname__

    def _name_inner_functions(self, codes: list[CodeType], outer: FunctionType) -> list[tuple[str, CodeType]]:
        return self._sort_by_source(codes, outer)


def _compares_identities(function: FunctionType) -> bool:
    for code in nested_code(function.__code__):
        for previous, instruction in pairwise(list_instructions(code)):
            name = instruction.argval
            if instruction.opname == "IS_OP" and "CONST" not in previous.opname and "__old" not in previous.argrepr:
                return True  # `__old0__` belongs to the checker's code for coverage
            if instruction.opname == "LOAD_GLOBAL":
                value = function.__globals__.get(name, vars(builtins).get(name))
                if value is id or value is operator.is_ or value is operator.is_not:
                    return True
        if not {"is_", "is_not"}.isdisjoint(code.co_names):
            return True
    return False


def _compute_released_digest(walk: CodeWalk, unparse: Callable[[ast.AST], str], generated: list[str]) -> str:
    sources = [_normalise_source(definition, unparse) for definition in walk.definitions]
    definitions = [text for text in sources if text is not None]
    tables = set(map(unparse, walk.list_table_statements()))
    texts = sorted(definitions + generated) + sorted(set(walk.scalars)) + sorted(tables)
    return sha256(ascii(texts).encode()).hexdigest()[:12]


def _normalise_source(definition: Any, unparse: Callable[[ast.AST], str]) -> str | None:
    """Return the source of a class or function without comments and docstrings; only its name if there is none.

    Return None for built-in code that the earlier releases did not have.
    """
    tree: ast.AST | None
    if file_name := _EXTENDED_MODULES.get(definition.__module__):
        statements = ast.parse(read_released_text(file_name) or b"").body
        tree = next((each for each in statements if getattr(each, "name", None) == definition.__name__), None)
    else:
        try:
            tree = ast.parse(textwrap.dedent(inspect.getsource(definition)))
        except (OSError, TypeError, SyntaxError, TokenError):
            return str(definition.__qualname__)
    return None if tree is None else unparse(_DocstringRemover().visit(tree))


class _DocstringRemover(ast.NodeTransformer):
    def visit_Expr(self, node: ast.Expr) -> ast.Expr | None:
        return None if isinstance(node.value, ast.Constant) else node


def _unparse_as_python_311(tree: ast.AST) -> str:
    """Like `ast.unparse`, but an f-string gets quotes that do not occur inside it."""
    return ast.unparse(_FStringWriter().visit(deepcopy(tree)))


class _FStringWriter(ast.NodeTransformer):
    """Replaces each f-string by a name that is spelled like it."""

    def visit_JoinedStr(self, node: ast.JoinedStr) -> ast.Name:
        parts = list(map(self._write_part, node.values))
        quotes = [quote for quote in _QUOTES if not any(quote in part for part in parts)] or ["'''"]
        for part in parts:  # Python prefers a quote with which the part does not end
            quotes = [q for q in quotes if not part.endswith(q[0])] + [q for q in quotes if part.endswith(q[0])]
        return ast.Name(f"f{quotes[0]}{''.join(parts)}{quotes[0]}", ast.Load())

    def _write_part(self, node: ast.expr) -> str:
        if isinstance(node, ast.JoinedStr):
            return "".join(map(self._write_part, node.values))
        if not isinstance(node, ast.FormattedValue):
            text = ast.literal_eval(node).replace("{", "{{").replace("}", "}}")
            return "".join(repr(character)[1:-1] for character in text)
        value = ast.unparse(self.visit(node.value))
        if isinstance(node.value, ast.IfExp | ast.Lambda):
            value = f"({value})"
        space = " " if value.startswith("{") else ""
        conversion = f"!{chr(node.conversion)}" if node.conversion > 0 else ""
        specification = f":{self._write_part(node.format_spec)}" if node.format_spec else ""
        return "{" + space + value + conversion + specification + "}"
