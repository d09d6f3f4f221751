"""Rewrites the bodies of the loops of `buffer_idioms` that pop entries and append them again, or count those skipped.

The body is made a tree of `if` statements, and a *leaf block* is one of its innermost blocks. The *rotation marks* of a
leaf are its statements that change the counter or put the entry back. They tell whether it skips the entry, which stays
in the queue, or *handles* it. The new loop goes through a copy of the queue, and removes only the entries that it
handles.

In between, the queue has other contents than in Python. So the new code calls `hide_queue` and `show_queue` of
`library.intrinsics`, between which any use of the queue is refused. `enter_queue` checks the class of the queue, and
may forget its order. The examples below leave these calls out.
"""

import ast
from collections import deque
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from itertools import dropwhile, filterfalse

from .indexed_entries import without_index
from .trees import (
    Block,
    NoMatch,
    build_assignment,
    build_call,
    build_check,
    build_method_call,
    build_read,
    build_repetition,
    has_break_or_return,
    require_match,
    variables_in,
    walk_block,
)

MAX_LEAVES = 16
"""The statements after an `if` are copied into both its branches, so the tree may grow quickly."""


def rewrite_pass(queue: ast.expr, body: Block) -> Block:
    """Rewrite the body of `for _ in range(len(queue))`, which pops each entry once and may append it again.

        for _ in range(len(Q)):        for p in list(Q):
            p = Q.popleft()                if ready(p):
            if ready(p):                       Q.remove(p)
                deliver(p)                     deliver(p)
            else:
                Q.append(p)

    A whole pass keeps the order of the entries that stay. A `break` or `return` may leave the queue rotated, so its
    order is then forgotten.
    """
    entry, kind, rest = _split_popped(queue, body)
    has_break = has_break_or_return(rest)

    def puts_back(statement: ast.stmt) -> bool:
        return ast.unparse(statement) == f"{ast.unparse(queue)}.append({entry})"

    def rewrite_leaf(leaf: Block) -> Block:
        marks = [i for i, statement in enumerate(leaf) if puts_back(statement)]
        if not marks:
            return [*_remove(queue, entry), *_hide(queue), *leaf]
        # The pop and the append cancel out, unless the entry is appended twice, or is lost at an earlier exit.
        require_match(len(marks) == 1 and not has_break_or_return(leaf[: marks[0]]))
        return [*_hide(queue), *filterfalse(puts_back, leaf)]

    tree = _map_leaves(rest, puts_back, rewrite_leaf, _hide(queue))
    search = ast.For(ast.Name(entry, ast.Store()), build_call(list, queue), [*_show_at_exits(tree), _show()], [])
    enter = build_check("enter_queue", queue, kind, has_break)
    enter.forgets_order = has_break  # type: ignore[attr-defined]  # a mark for `_rewrite_loop` at an enclosing `while`
    return [enter, search, _show()]


def rewrite_search(queue: ast.expr, counter: str, body: Block) -> Block:
    """Rewrite the body of `while counter < len(queue)`, which rotates the queue or else indexes it by the counter.

    The result repeats a `for` loop over the queue until that handles no entry. The marks of a leaf are:

        counter += 1, and Q.append(p) if rotating     it skips the entry
        counter = 0                                   it handles the entry, and starts the search again
        none (only if rotating)                       it drops the entry, for example as a duplicate
    """
    require_match(not has_break_or_return(body))
    try:
        entry, kind, rest = _split_popped(queue, body)
        search = _Search(queue, counter, entry, rotates=True)
    except NoMatch:
        kind = None
        search = _Search(queue, counter, entry=f"the entry at {counter}", rotates=False)
        rest = without_index(queue, counter, search.entry, body)
    tree = search.rewrite_tree(rest)
    if search.drops_entries:  # known only now, and it changes how the queue is hidden
        tree = search.rewrite_tree(rest)
    require_match(counter not in variables_in(tree))

    loop = ast.For(ast.Name(search.entry, ast.Store()), build_call(list, queue), [*tree, _show()], [])
    loop.is_search = True  # type: ignore[attr-defined]  # `loops.inner_loops` then checks that skipping has no effect
    enter = build_check("enter_queue", queue, kind, search.rotates)
    return [enter, build_repetition(search.flag, [loop, _show()])]


@dataclass
class _Search:
    """Rewrites the leaves of one search. `entry` is the variable for the current entry."""

    queue: ast.expr
    counter: str
    entry: str
    rotates: bool
    drops_entries: bool = False
    """Set when a leaf without marks is met."""

    @property
    def flag(self) -> str:
        """The new variable that says whether the `for` loop has handled an entry."""
        return f"whether an entry was found for {self.counter}"

    def rewrite_tree(self, body: Block) -> Block:
        """Return the body as a tree of `if` statements, with rewritten leaves."""
        hide = _hide(self.queue, is_read_only=self.drops_entries) if self.rotates else []
        return _map_leaves(body, self._is_mark, partial(self._rewrite_leaf, hide), hide)

    def _skip_marks(self) -> list[str]:
        put_back = [f"{ast.unparse(self.queue)}.append({self.entry})"] if self.rotates else []
        return sorted([f"{self.counter} += 1", *put_back])

    def _is_mark(self, statement: ast.stmt) -> bool:
        return ast.unparse(statement) in (*self._skip_marks(), f"{self.counter} = 0")

    def _rewrite_leaf(self, hide: Block, leaf: Block) -> Block:
        """Return the leaf without its marks. Unless it skips the entry, it ends with `flag = True; break`."""
        marks = sorted(map(ast.unparse, filter(self._is_mark, leaf)))
        others = list(filterfalse(self._is_mark, leaf))
        if not self.rotates:  # the index must be used before it changes
            from_first_mark = list(dropwhile(lambda statement: not self._is_mark(statement), leaf))
            require_match(self.entry not in variables_in(from_first_mark))
        if marks == self._skip_marks():
            return [*hide, *others]
        remove = _remove(self.queue, self.entry) if self.rotates else []
        leave = [build_assignment(self.flag, True), ast.Break()]
        if marks == [f"{self.counter} = 0"]:
            return [*remove, *others, *leave]
        # The entry is dropped. The original goes on counting, whereas the new loop tests the skipped entries again. The
        # two agree only if those tests give the same results, so no variable and no object may change.
        require_match(self.rotates and not marks and not variables_in(others, ast.Store))
        self.drops_entries = True
        return [*hide, *others, *remove, *leave]


def _map_leaves(
    block: Block, is_mark: Callable[[ast.stmt], bool], rewrite_leaf: Callable[[Block], Block], hide: Block
) -> Block:
    """Turn a loop body into a tree of `if` statements, and rewrite each leaf with the function `rewrite_leaf`.

    The statements after an `if` are copied into both its branches, so that each leaf shows all that happens to the
    entry. `is_mark` recognises the statements that the caller must find in the leaves, here `i += 1`:

        if ready(p):          if ready(p):
            deliver(p)            deliver(p)
            continue          else:
        i += 1                    i += 1

    The statements `hide` are inserted before the tests. Raises NoMatch if there is no marked statement, if one is
    inside a statement other than `if`, or if there are more than MAX_LEAVES leaves.
    """
    leaves = 0

    def has_mark(node: ast.stmt) -> bool:
        return any(isinstance(x, ast.stmt) and (is_mark(x) or isinstance(x, ast.Continue)) for x in ast.walk(node))

    def visit(statements: Block) -> Block:
        nonlocal leaves
        for i, node in enumerate(statements):
            if isinstance(node, ast.Continue | ast.Break | ast.Return):  # the later statements never run
                statements = statements[:i] if isinstance(node, ast.Continue) else statements[: i + 1]
                break
            if has_mark(node) and not is_mark(node):
                require_match(isinstance(node, ast.If) and not any(map(has_mark, statements[:i])))
                require_match(not has_break_or_return(statements[:i]))
                assert isinstance(node, ast.If)
                yes, no = (visit([*branch, *statements[i + 1 :]]) for branch in (node.body, node.orelse))
                return [*hide, *statements[:i], ast.copy_location(ast.If(node.test, yes, no), node)]
        leaves += 1
        require_match(leaves <= MAX_LEAVES)
        return rewrite_leaf(statements)

    require_match(any(isinstance(x, ast.stmt) and is_mark(x) for x in walk_block(block)))
    return visit(block)


def _split_popped(queue: ast.expr, body: Block) -> tuple[str, type | None, Block]:
    """For a body that begins with `entry = queue.popleft()`, return `entry`, the queue's class and the rest."""
    classes = {f"{ast.unparse(queue)}.popleft()": deque, f"{ast.unparse(queue)}.pop(0)": list}
    match body:
        case [ast.Assign([ast.Name(entry)], source), *rest] if ast.unparse(source) in classes:
            require_match(entry not in variables_in(rest, ast.Store))
            return entry, classes[ast.unparse(source)], rest
    raise NoMatch


def _show_at_exits(block: Block) -> Block:
    """Make the queue readable again before each statement that leaves an iteration."""
    changed: Block = []
    for node in block:
        if isinstance(node, ast.If):
            node = ast.copy_location(ast.If(node.test, _show_at_exits(node.body), _show_at_exits(node.orelse)), node)
        changed += [_show(), node] if isinstance(node, ast.Break | ast.Return) else [node]
    return changed


def _remove(queue: ast.expr, entry: str) -> Block:
    return [_show(), build_method_call(queue, "remove", build_read(entry))]


def _show() -> ast.stmt:
    return build_check("show_queue")


def _hide(queue: ast.expr, is_read_only: bool = False) -> Block:
    """Return the statements after which any use of the queue is refused, until `_show`.

    At this point the original code has popped the entry and rotated the queue, and the new code has not, so a read
    would tell them apart. With `is_read_only`, changes of existing objects are refused too.
    """
    return [_show(), build_check("hide_queue", queue, is_read_only)]
