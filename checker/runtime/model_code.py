"""The code of a model: the names by which the codec knows its classes and functions, and a digest of its source.

The codec rebuilds values of the model's classes and no others. The digest identifies the algorithm, so that a node
refuses a peer or a store with different code. Neither changes with the version of Python, the version of precede, or
the layout of the source.

The names that release 0.7 had for lambdas depended on the version of Python. So that its stored states stay readable,
they are reproduced here: exactly for the running version, and by imitation for Python 3.11.
"""

import builtins
import operator
from functools import cached_property
from hashlib import sha256
from itertools import pairwise
from types import CodeType, FunctionType

from precede.models import Model
from precede.models.attribute_uses import nested_code
from precede.models.introspection import list_instructions
from precede.models.syntax import describe_syntax
from .code_walk import CodeWalk, EagerWalk, PortableWalk, RecompiledWalk, UserWalk
from .sources import Sources


class ModelCode:
    """What the code of `model` can reach, outside libraries.

    Each table maps names to what a state may refer to: `classes`, `constants` such as global functions, and
    `inner_functions`, which are lambdas and nested functions. The names of lambdas there depend on the version of
    Python, and serve to read the data of earlier releases. New data has the names of the two `portable_` tables.
    """

    def __init__(self, model: Model) -> None:
        self._model, self._sources = model, Sources()
        walk, self._user_walk = CodeWalk(model, self._sources), UserWalk(model, self._sources)
        self.classes = walk.classes
        self.constants = walk.constants
        self.inner_functions = walk.inner_functions
        self.portable_inner_functions = self._user_walk.inner_functions
        self.portable_lambdas = {
            f"def {name}": value for name, value in self._user_walk.constants.items() if "<lambda>" in name
        }
        if self.portable_inner_functions or self.portable_lambdas:
            old = Python311Walk(model, self._sources)
            old_lambdas = {name: value for name, value in old.constants.items() if "<lambda>" in name}
            self.constants = old_lambdas | self.constants
            self.inner_functions = old.inner_functions | self.inner_functions

    @cached_property
    def compares_identities(self) -> bool:
        """Whether the user's code may apply `is` or `id` to two values, of which none is a literal such as None."""
        functions = (value for value in self._user_walk.constants.values() if isinstance(value, FunctionType))
        return any(_compares_identities(function) for function in functions)

    def digest(self) -> str:
        """Return a hash of the user's source and immutable global values. Comments, docstrings and layout do not count.
        Built-in code, and code whose source Python does not have, count by their names."""
        return self._hash_walk(self._user_walk if __debug__ else RecompiledWalk(self._model, self._sources))

    def list_former_digests(self) -> list[str]:
        """Return the other digests that stores may have. Up to 0.12, that under `python -O` lacked the names which only
        assertions use. Up to 0.13, it lacked the lazy imports which the process had not used yet."""
        optimised = RecompiledWalk(self._model, self._sources) if __debug__ else self._user_walk
        return [self._hash_walk(optimised), self._hash_walk(EagerWalk(self._model, self._sources))]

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


class Python311Walk(PortableWalk):
    """A walk that names functions as `CodeWalk` does under Python 3.11."""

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
