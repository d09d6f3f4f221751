"""Finds the variables that a loop changes, from its syntax tree, and gives them their new values.

    for k, t in stamp:
        late = t > clock[k]    # rebinds `late`, and the loop rebinds k and t
        clock[k] = t           # mutates the object `clock`
        out.append(k)          # mutates `out`, which only grows: the loop never reads it

The body is executed for one arbitrary item, so the prover must know which variables other iterations may have changed.
Each of them gets a value that covers all iterations, or else holds an `order_error`, which refuses the model if the
code reads the variable.

`rebound_names` must miss no variable. `mutated_names` is only a first guess, because the evaluator also logs each
change of an object when it happens.
"""

import ast
from collections.abc import Collection, Iterable

from ...smt import terms as smt
from ...smt.terms import Term
from .. import values as sym
from ..checkpoints import Checkpoint
from ..errors import DEPENDS_ON_ORDER, HAS_ALIAS, Unsupported
from ..evaluator import Evaluator
from ..introspection.names import assigned_names, mentioned_names, root_name, walk_scope
from ..operations.collection_methods import APPENDING_METHODS, MUTATING_METHODS
from ..operations.objects import invalidate_readers
from ..rewriting.indexed_entries import find_queue_of_removal
from ..values import Value
from ..values.heap import LOST, RENEWED, Write
from ..values.scopes import YIELDED, Scope
from ..values.sites import CONSTANT, Sharing, Variables, find_objects, forget_origins, heap_vars_of
from . import loop_variables
from .loop_variables import Parts, split_parts, variable_of


def rebound_names(evaluator: Evaluator, *code: ast.AST) -> list[str]:
    """Return the variables that the code may give another value. `L += [x]` changes the list, and not L."""
    names, nodes = assigned_names(code), list(walk_scope(code))
    augmented = [n.target.id for n in nodes if isinstance(n, ast.AugAssign) and isinstance(n.target, ast.Name)]
    # A generator collects what it yields in the hidden variable YIELDED.
    names += [YIELDED for node in nodes if isinstance(node, ast.Yield | ast.YieldFrom)]
    variables = evaluator.scope.variables
    in_place = {name for name in augmented if sym.is_a(variables.get(name), *sym.MUTABLE_COLLECTIONS)}
    # A list or a set counts only if something other than `+=` and the like assigns its variable.
    return [name for name in dict.fromkeys(names) if name not in in_place or names.count(name) > augmented.count(name)]


def mutated_names(*code: ast.AST) -> list[str]:
    """Return the variables through which the code evidently changes an object."""
    targets = []
    for node in walk_scope(code):
        if isinstance(node, ast.Subscript) and not isinstance(node.ctx, ast.Load):
            targets.append(node.value)
        if isinstance(node, ast.Attribute) and node.attr in MUTATING_METHODS:
            targets.append(node.value)
        if isinstance(node, ast.AugAssign):
            targets.append(node.target)
        if queue := find_queue_of_removal(node):  # what `del queue[i]` has been rewritten to
            targets.append(queue)
    return [name for name in map(root_name, targets) if name]


def only_grows(name: str, loop: ast.For, scope: Scope) -> bool:
    """Return whether the loop adds to this collection and never reads it.

    Each mention must be as in `xs += ys`, `xs.append(y)` or `xs = xs + ys`, and no local function may capture it.
    """
    additions = 0  # the mentions of the name that only add to it
    for node in walk_scope(loop.body):
        match node:
            case ast.AugAssign(ast.Name(target), ast.Add() | ast.BitOr()) if target == name:
                additions += 1
            case ast.Expr(ast.Call(ast.Attribute(ast.Name(target), method))) if target == name:
                additions += 1 if method in APPENDING_METHODS else 0
            case ast.Assign([ast.Name(target)], ast.BinOp(ast.Name(left), ast.Add() | ast.BitOr())):
                additions += 2 if target == left == name else 0
    return additions == mentioned_names(loop).count(name) and name not in scope.captured


def order_error(evaluator: Evaluator, name: str) -> Unsupported:
    """Return the error for reading a variable whose value depends on the order of the current loop."""
    return Unsupported(f"{name} {DEPENDS_ON_ORDER}").at(evaluator.location)


def order_errors(evaluator: Evaluator, names: Iterable[str]) -> dict[str, Unsupported]:
    """Return an `order_error` for each variable, to be stored as its value and raised if the code reads it."""
    return {name: order_error(evaluator, name) for name in names}


def has_exit(loop: ast.For) -> bool:
    """Return whether the body of the loop has a `break` or a `return`."""
    return any(isinstance(node, ast.Break | ast.Return) for node in walk_scope(loop.body))


def has_break(loop: ast.For) -> bool:
    """Return whether the body of the loop has a `break`."""
    return any(isinstance(node, ast.Break) for node in walk_scope(loop.body))


def renew(evaluator: Evaluator, name: str, value: Value, sharing: Sharing) -> None:
    """Give a variable or a heap variable the value that it has in an arbitrary iteration of a loop, or after the loop.

    The objects in that value get new sites, as `sharing` describes them. The value may also be an Unsupported error,
    which makes the variable unreadable.
    """
    if (site := evaluator.heap.sites.get(name)) is None:  # an ordinary variable, not one of the heap
        evaluator.bind(name, evaluator.track(value, sharing, name))
        return
    # The heap variable of a struct holds a field, which may be an object. That of a collection holds its own contents.
    indexes = tuple(dict.fromkeys((*evaluator.loop_variables, *site.indexes)))
    if site.struct:
        value = evaluator.heap.track(value, evaluator.memory, name, indexes, sharing)
    else:
        value = evaluator.heap.track_parts(value, evaluator.memory, name, indexes, sharing)
    evaluator.memory[name] = value
    evaluator.heap.writes.append(Write(name, evaluator.path, LOST if isinstance(value, Unsupported) else RENEWED))
    invalidate_readers(evaluator, site)


def _find_changing_values(evaluator: Evaluator, node: ast.stmt, written: Collection[str]) -> Variables:
    """Return the present values of the variables that the loop assigns, and of the heap variables that it changes.

    These heap variables are the `written` ones, and those of the collections that the loop's text mutates, as
    `buffer.remove(p)` does.
    """
    variables, sites = evaluator.scope.variables, evaluator.heap.sites
    mutated = map(evaluator.scope.find, mutated_names(node))
    collections = [value for value in mutated if sym.is_a(value, list, set, dict) or sym.is_array(value)]
    changed = {heap_var for value in collections for heap_var in heap_vars_of(value)} | set(written)
    # A heap variable with indexes other than the variables of the enclosing loops stands for many objects, such as all
    # rows of a matrix, and is not carried.
    enclosing = set(evaluator.loop_variables)
    heap_vars = [name for name in variables if name in changed and set(sites[name].indexes) <= enclosing]
    names = [*rebound_names(evaluator, node), *heap_vars]
    return {name: evaluator.resolve(variables[name]) for name in names if name in variables}


class Carried:
    """The variables and heap variables that pass from one iteration of a loop to the next.

    `values` has their values before the loop, and `parts` the same values split into parts. `names` also lists the
    variables that first get a value in the loop. The argument `written` has the heap variables that an earlier
    execution of the loop `node` has changed.

    The translation replaces all objects inside these values by new ones, so other references to the old objects become
    unreadable: `inside` has their heap variables. That is exact only if no iteration makes two of the values share an
    object, or adds an older one, which `require_separate` checks.
    """

    def __init__(self, evaluator: Evaluator, node: ast.stmt, written: Collection[str]) -> None:
        variables, sites = evaluator.scope.variables, evaluator.heap.sites
        self.evaluator = evaluator
        self._before = Checkpoint(evaluator)
        values = _find_changing_values(evaluator, node, written)
        # An object that lies within a carried value, such as the list `state.buffer`, is carried as a part of that
        # value, and not by its own heap variables.
        contents = Sharing().widen(values, given=smt.FALSE)  # FALSE skips the test for aliases
        self.inside = [name for name in evaluator.heap.heap_vars_in(variables) if contents.covers(sites[name])]
        # A view such as `d.values()` changes only by becoming unreadable.
        self.inside += [name for name in values if name in sites and sites[name].is_view and name not in self.inside]
        self.values: Variables = {name: x for name, x in values.items() if name not in self.inside}
        self.names = list(dict.fromkeys([*rebound_names(evaluator, node), *self.values]))
        self.sharing = Sharing().widen(self.values, evaluator.path, overlaps=False)
        """The aliases within the values before the loop. The unknown values get the same."""
        self.parts = {at: x for name, value in self.values.items() for at, x in split_parts(value, (name,))}

    def set_parts(self, new: Parts) -> None:
        """Give these parts of the variables new values, and make the heap variables `inside` unreadable."""
        evaluator = self.evaluator
        for name in dict.fromkeys(map(variable_of, new)):
            value = loop_variables.with_parts(evaluator.resolve(evaluator.scope.variables.get(name)), new, (name,))
            if name in self.names:
                # `forget_origins` strips the objects of their identities, so `renew` gives them new sites.
                renew(evaluator, name, forget_origins(value), self.sharing)
            else:
                self._replace_constant(name, value)
        for name in self.inside:
            error = Unsupported(f"the loop changes {name}, and {HAS_ALIAS}")
            renew(evaluator, name, error.at(evaluator.location), self.sharing)

    def _replace_constant(self, name: str, value: Value) -> None:
        """Give a new value to a variable that the loop is assumed only to read, as `loop_homes` does.

        For a heap variable, the new objects in the value are marked as possible aliases of its object: they get its
        ancestors. Changing one then makes the heap variable unreadable, which counts as a change of it.
        """
        ancestors = {}
        if site := self.evaluator.heap.sites.get(name):
            tracked = self.evaluator.track(value, name=name)  # `find_objects` lists only objects that have a site
            ancestors = {occurrence.place: site.ancestors for occurrence in find_objects(tracked, name)}
        renew(self.evaluator, name, value, Sharing(ancestors))

    def find_other_heap_vars(self) -> set[str]:
        """Return the heap variables that the executed iterations have changed, and that are not carried yet."""
        writes = self._before.writes_to_older_objects()
        return {write.heap_var for write in writes if write.how != RENEWED} - {*self.values, *self.inside}

    def require_separate(self, names: Iterable[str], given: Term, results: Collection[str] = ()) -> None:
        """Raise Unsupported if an iteration has put an object into these variables twice, or one older than the loop.

        `given` is the condition under which the iteration runs. In the variables `results`, an object may occur twice.
        Constants, whose site is CONSTANT, are always allowed, since they cannot be changed.
        """
        values = {name: self.evaluator.read(name) for name in names}
        sharing = Sharing().widen(values, given)
        newly_shared = [place for place in sharing.shared - self.sharing.shared if not place.startswith(tuple(results))]
        from_before_loop = sharing.before(self._before.first_site).ancestors
        older = [place for place, sites in from_before_loop.items() if sites - {CONSTANT}]
        if newly_shared or older:
            raise Unsupported(f"the loop stores an object in {min(newly_shared + older)} that has another name")
