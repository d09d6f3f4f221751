"""Changes mutable objects in place: the contents of a collection, or an attribute of a struct.

    log = state.log    # two names for one set, whose contents are in one heap variable
    log.add(x)         # `set_contents` stores `log | {x}` in that heap variable
    x in state.log     # true, because a value is read again from its heap variable before it is used

`set_contents` and `set_attribute` call `evaluator.write`, so that the translation of a loop can observe the change.
That ends in `write_heap_var`, which stores it.
"""

from precede.models import Message
from ...smt import terms as smt
from .. import values as sym
from ..errors import StoredInput, Unsupported
from ..evaluator import Evaluator
from ..introspection.classes import field_names, is_dict_struct
from ..values import Origin, SymTuple, Value
from ..values.heap import CONTENTS, OTHER_CHANGE
from ..values.preconditions import require_eager
from ..values.sites import Sharing, Site, find_ancestors, find_sites


def set_contents(evaluator: Evaluator, target: Value, contents: Value, how: str = OTHER_CHANGE) -> None:
    """Replace the contents of the collection `target`. `how` names the change, such as "append"."""
    default = getattr(target, "default", None)  # a Counter or a defaultdict stays one
    contents = sym.with_origins(contents, origins=(), default=default)  # the target keeps its own identity
    # New objects among the items get identities.
    contents = evaluator.heap.track_parts(contents, evaluator.memory, "an item", evaluator.loop_variables)
    evaluator.write(target, CONTENTS, contents, how)


def set_attribute(evaluator: Evaluator, owner: Value, name: str, value: Value) -> None:
    """Execute `owner.name = value`."""
    is_object = isinstance(owner, SymTuple) and sym.is_mutable(owner) and not is_dict_struct(owner.kind)
    if not is_object or name not in field_names(owner.kind):
        raise Unsupported(f"the attribute {name} of {sym.describe(owner)} is assigned")
    evaluator.write(owner, field_names(owner.kind).index(name), value, OTHER_CHANGE)


def write_heap_var(evaluator: Evaluator, target: Value, part: int, value: Value, how: str) -> None:
    """Store a value as field number `part` of the struct `target`, or as the CONTENTS of a collection."""
    if sym.is_frozen_dict(target):
        raise Unsupported("a frozendict is changed in place", "build a new one, as in `clock | {k: t}`")
    # An iterator or a lambda would read variables at a later time, when they may have changed.
    require_eager(sym.tuple_of(value))
    if isinstance(value, sym.Transient):
        raise Unsupported(f"{value.noun} is kept in an object")
    # `change_guard` is the condition of the change within its statement, as `ready` is in `ready and queue.pop(0)`.
    guard = evaluator.change_guard
    evaluator.heap.write(target, part, value, evaluator.memory, guard=guard, path=evaluator.path, how=how)
    _note_stored_input(evaluator, target, part, value)
    for site in sym.sites_of(target):
        invalidate_readers(evaluator, site)


def _note_stored_input(evaluator: Evaluator, target: Value, part: int, value: Value) -> None:
    """Log the outermost object of a packet that this write has added to the state, unless it buffers a message."""
    owners = [site for site in sym.sites_of(target) if site.name.startswith("state")]
    if not owners or any(sym.is_a(one, Message) for one in sym.all_parts(value)):
        return
    old = find_sites(target if owners[0].struct is None else target.items[part])
    if added := [site.name for site in find_sites(value) if site.name.startswith("control") and site not in old]:
        stored = StoredInput(min(added, key=len), owners[0].heap_vars[part], evaluator.location)
        evaluator.translation.stored_inputs[stored] = None


def invalidate_readers(evaluator: Evaluator, changed: Site) -> None:
    """Forbid further use of the iterators that were created after the changed object, and so may read it.

    Their items were computed from the old contents, whereas Python would read the new ones.
    """
    for iterator in evaluator.iterators:
        iterator.spent |= any(ancestor.serial < iterator.sites_before for ancestor in changed.ancestors)
    for ancestor in changed.ancestors:  # if it is a defaultdict, the keys that were listed are out of date too
        evaluator.defaultdicts.listings.pop(ancestor, None)


def view_of(evaluator: Evaluator, owner: Value, value: Value) -> Value:
    """Return the value as an object that cannot be changed, and that becomes unreadable when `owner` changes.

    This models views such as `d.keys()`, which follow their owner in Python. The formulas hold only a snapshot, so
    reading it after a change is refused.
    """
    sites = sym.sites_of(owner)
    name = f"a view of {sites[0].name}" if sites else "a view"
    # A change of an object makes all objects with a common ancestor unreadable, and a shared object cannot be changed.
    sharing = Sharing(ancestors={name: find_ancestors(owner)}, shared=frozenset({name}))
    site = evaluator.heap.create_site(value, evaluator.memory, name, evaluator.loop_variables, sharing)
    site.is_view = True
    return sym.with_origins(value, (Origin(smt.TRUE, site, evaluator.loop_variables),))
