"""Writes recorded statements as a person would: with nested expressions, and with variables such as `doc1`.

The statements `<1>.get("x")` and `<2>.add(1)` become `doc1.get("x").add(1)`, if nothing else uses the result of the
first. `Printer` nests the expressions, then names the results that remain, and then writes each *code block*: the top
level, or the body of a callback or of a `with`.
"""

import re
import textwrap
from collections import Counter, defaultdict
from collections.abc import Callable
from dataclasses import replace
from itertools import count

from .recording import REFERENCE, Phase, Recording, Statement, UnsupportedRun

MAX_CALLBACK_COLUMNS = 75
"""A longer body of a callback gets a line for each statement."""
MAX_NESTED_COLUMNS = 100
"""An expression moves into another only if that stays so short, which leaves room for a variable."""
_EXPRESSIONS = "get", "item", "call", "new", "reader"
_TOP = 0
"""The `parent` of the statements at the top level."""
_PLAIN_TYPES = "", "bytes", "string", "number", "data"
_WORDS_BY_KIND = {"function": "callback", "subscribe": "subscription", "reader": "shown"}


class Printer:
    """Writes some statements of a recording. `is_query` says whether one changes nothing, so that it may move."""

    def __init__(
        self, recording: Recording, statements: list[Statement], is_query: Callable[[Statement], bool]
    ) -> None:
        self._recording, self._is_javascript = recording, recording.is_javascript
        self._by_id = {one.id: replace(one) for one in statements}
        self._queries = {one.id for one in statements if is_query(one)}
        self._uses = Counter(id for one in statements for id in one.operands)
        opaque = next((one for one in statements if one.kind == "opaque"), None)
        if opaque:
            raise UnsupportedRun(f"the class gives the library an object of its own ({opaque.name})")
        if not self._uses.keys() <= self._by_id.keys():
            raise UnsupportedRun("the class shares objects of the library between replicas or callbacks")
        self._blocks: dict[int, list[Statement]] = defaultdict(list)
        for one in self._by_id.values():
            self._blocks[one.parent].append(one)
        self._names: dict[int, str] = {}
        self._declared: set[str] = set()
        for block in reversed(self._blocks.values()):
            self._nest_expressions(block)
        self._name_variables()

    def write(self) -> list[tuple[Statement, str]]:
        """Return each statement of the top level with its text, which may have several lines."""
        return self._write_block(_TOP)

    def _nest_expressions(self, block: list[Statement]) -> None:
        """Move each result that is used once into its use, unless that changes the order of the library's work."""
        for user in list(block):
            for id in sorted(set(user.operands), reverse=True):  # an "item", such as `updates[0]`, is always nested
                source = self._by_id[id]
                if source.kind == "item" or (source in block and self._can_nest(source, user, block)):
                    user.code = user.code.replace(source.reference, source.code)
                    self._uses[id] = 0
                    if id not in self._queries:
                        self._queries.discard(user.id)
                    if source.kind != "item":
                        block.remove(source)
        block[:] = [one for one in block if one.kind != "item"]

    def _can_nest(self, source: Statement, user: Statement, block: list[Statement]) -> bool:
        """Return whether the code of `source` may move into `user`, past the statements between them."""
        if source.kind not in _EXPRESSIONS or self._uses[source.id] != 1:
            return False
        if user.kind == "attempt" or re.match(rf"{source.reference} [-+|]=", user.code):
            return False
        is_part = user.kind == "with" or re.fullmatch(rf"{source.reference}(?:\[\d+\]|\.\w+)", user.code)
        if not is_part and self._estimate_width(user.code.replace(source.reference, source.code)) > MAX_NESTED_COLUMNS:
            return False
        between = block[block.index(source) + 1 : block.index(user)]
        between = [one for one in between if one.kind not in ("function", "item")]
        if source.kind != "call":  # reading or constructing an object causes no event
            between = [one for one in between if one.kind != "subscribe"]
        if source.id not in self._queries:
            return not between and source.phase == user.phase and user.kind != "assert"
        # Replicas share nothing, so a query may also pass the steps of the others.
        me = self._get_replica(source)
        return all(one.id in self._queries or (me and self._get_replica(one) != me) for one in between)

    def _estimate_width(self, code: str) -> int:
        """Return about how long code will be, with its callbacks, before the variables have names."""
        width = len(REFERENCE.sub("", code))
        for one in (self._by_id[int(id)] for id in REFERENCE.findall(code)):
            if one.kind == "function":
                lines = [inner.code for inner in self._blocks.get(one.id, ()) if inner.code]
                width += self._estimate_width(f"(d) => {{ {'; '.join(lines)}; }}")
            else:
                width += 1 if self._is_javascript and one.kind in ("import", "parameter") else len("update1")
        return width

    def _get_replica(self, statement: Statement) -> int:
        return self._recording.get_phase(statement).replica

    def _list_used(self, statement: Statement) -> list[int]:
        """Return the ids that a statement uses, also within its callbacks and its block."""
        functions = [self._by_id[id] for id in statement.operands if self._by_id[id].kind == "function"]
        functions = [one for one in functions if one.id != statement.parent]  # a listener may unsubscribe itself
        inner = (id for one in (*functions, *self._blocks[statement.id]) for id in self._list_used(one))
        return [*statement.operands, *inner]

    def _name_variables(self) -> None:
        """Name the results. A new version of a replica's object takes over the name of one that is no longer used."""
        top, recording = self._blocks[_TOP], self._recording
        last_uses = {id: position for position, one in enumerate(top) for id in self._list_used(one)}
        positions = {one.id: position for position, one in enumerate(top)}
        viewed = {id for one in recording.statements if recording.get_phase(one).kind == "view" for id in one.operands}
        free_from: dict[str, int] = {}  # for each name so far: the position from which it may be assigned again
        for one in (one for block in list(self._blocks.values()) for one in block if self._needs_name(one)):
            me, is_in_view = self._get_replica(one), recording.get_phase(one).kind == "view"
            # Plain data that views read is the replica's document, as in Automerge.
            is_document = one.type == "data" and one.id in viewed and not is_in_view and me > 0 and one.kind != "import"
            is_object = one.id in positions and me and (is_document or one.type not in _PLAIN_TYPES)
            word = "doc" if is_document else self._choose_word(one)
            if one.kind in ("import", "parameter"):
                name = self._name_without_number(one, word)
            elif is_object and one.kind != "subscribe":
                names = (f"{word}{me}" + (f"_{n}" if n > 1 else "") for n in count(1))
                name = next(name for name in names if free_from.get(name, 0) <= positions[one.id])
            else:
                names = (f"{word}{n}" for n in count(1))
                name = next(name for name in names if name not in free_from)
            # Python would free an object whose variable is assigned again.
            is_reusable = is_object and (self._is_javascript or is_document)
            self._names[one.id] = name
            free_from[name] = last_uses.get(one.id, len(top)) if is_reusable else len(top)

    def _name_without_number(self, statement: Statement, word: str) -> str:
        if statement.kind == "import" and not self._is_javascript:
            return statement.name
        taken = {self._names.get(other.id) for other in self._blocks[statement.parent]}
        name = word
        while name in taken:
            name += "_"
        return name

    def _needs_name(self, statement: Statement) -> bool:
        if statement.kind == "function":
            return not self._is_anonymous(statement)
        # Python would free an object without a variable at once, which can end a subscription.
        is_held = not self._is_javascript and statement.kind in ("new", "subscribe") and statement.type
        return bool(self._uses[statement.id] or is_held or statement.kind == "parameter")

    def _is_anonymous(self, function: Statement) -> bool:
        kinds = [one.kind for one in self._blocks[function.id] if one.kind != "parameter"]
        return self._uses[function.id] == 1 and (self._is_javascript or kinds in ([], ["call"], ["return"]))

    def _choose_word(self, statement: Statement) -> str:
        """Return the name for a result, without a number: after its class, or else after the method that gave it."""
        if statement.value and self._recording.get_phase(statement).kind == "view":
            return "shown"
        if statement.kind == "import":
            words = re.findall(r"[A-Za-z]+", statement.name.rpartition("/")[2])
            return words[0][0].upper() if words else "library"
        if statement.kind == "parameter":
            return statement.name or "d"
        word = _WORDS_BY_KIND.get(statement.kind, statement.type)
        if word == "bytes":
            word = "state" if re.search(r"(?:state|vector)$", statement.name, re.IGNORECASE) else "update"
        elif word in _PLAIN_TYPES:
            word = re.sub(r"^(?:get|to)(?![a-z])", "", statement.name)
        words = re.findall(r"[A-Z]?[a-z]+", word)
        return str(words[-1]).lower() if words else "value"

    def _fill(self, code: str) -> str:
        """Replace each result reference by its variable, or by the text of an anonymous function."""
        return REFERENCE.sub(lambda match: self._names.get(int(match[1])) or self._write_function(int(match[1])), code)

    def _write_block(self, parent: int) -> list[tuple[Statement, str]]:
        block = [one for one in self._blocks[parent] if one.kind != "parameter"]
        block = [one for one in block if one.kind != "function" or one.id in self._names]
        if not self._is_javascript:
            self._chain_assignments(block)
        write = self._write_javascript if self._is_javascript else self._write_python
        return [(one, self._fill(one.code) if one.kind == "assert" else write(one)) for one in block]

    def _chain_assignments(self, block: list[Statement]) -> None:
        """Join `text = Text()` and its first use `doc["text"] = text` to `doc["text"] = text = Text()`."""
        for created in [one for one in block if one.kind == "new" and one.code.endswith("()")]:
            user = next((other for other in block if created.id in self._list_used(other)), created)
            if user.kind == "set" and user.code.endswith(f" = {created.reference}"):
                user.code += f" = {created.code}"
                block.remove(created)

    def _write_javascript(self, statement: Statement) -> str:
        name = self._names.get(statement.id)
        code = self._write_function(statement.id) if statement.kind == "function" else self._fill(statement.code)
        if statement.kind == "attempt":
            return f"try {{\n{textwrap.indent(code, '  ')};\n}} catch {{}}"
        if name is None:
            return f"{code};"
        if name in self._declared:
            return f"{name} = {code};"
        keyword = "let" if [*self._names.values()].count(name) > 1 else "const"
        self._declared.add(name)
        return f"{keyword} {name} = {code};"

    def _write_python(self, statement: Statement) -> str:
        name, code = self._names.get(statement.id), self._fill(statement.code)
        if statement.kind == "attempt":
            return f"try:\n    {code}\nexcept Exception:\n    pass"
        if statement.kind == "function":
            head = f"def {name}({self._write_parameters(statement.id)}):"
        elif statement.kind == "with":
            head = f"with {code} as {name}:" if name else f"with {code}:"
        else:
            return f"{name} = {code}" if name and statement.kind != "import" else code
        body = "\n".join(text for _, text in self._write_block(statement.id))
        return f"{head}\n{textwrap.indent(body or 'pass', '    ')}"

    def _write_parameters(self, function: int) -> str:
        ids = [one.id for one in self._blocks[function] if one.kind == "parameter"]
        while self._is_javascript and ids and not self._uses[ids[-1]]:
            ids.pop()
        return ", ".join(self._names[id] for id in ids)

    def _write_function(self, function: int) -> str:
        if code := self._by_id[function].code:
            return code
        parameters, lines = self._write_parameters(function), [text for _, text in self._write_block(function)]
        body = " ".join(lines)
        if not self._is_javascript:
            return f"lambda {parameters}: {body.removeprefix('return ')}" if body else "lambda *_: None"
        if len(lines) == 1 and re.match(r"return [^{]", body):
            return f"({parameters}) => {body.removeprefix('return ').removesuffix(';')}"
        if len(lines) <= 1 or len(body) <= MAX_CALLBACK_COLUMNS:
            return f"({parameters}) => {{ {body} }}" if body else "() => {}"
        return f"({parameters}) => {{\n" + textwrap.indent("\n".join(lines), "  ") + "\n}"


def advance_receipts(recording: Recording, statements: list[Statement]) -> list[Statement]:
    """Move each receipt as close as possible to the step that made its update, so that the update needs no variable.

    Each replica keeps the order of its own steps, and replicas share nothing, so none of them can tell the difference.
    Nothing moves if a clock jumps, since a script has one clock for all.
    """
    phases = recording.phases
    if any(phase.jump for phase in phases):
        return statements
    # For each call phase but the last, which stays last: the other phases whose results it uses.
    needs: dict[int, set[int]] = {index: set() for index in range(len(phases) - 1)}
    for one in statements:
        if one.phase in needs:
            needs[one.phase] |= {recording.by_id[id].phase for id in one.operands} - {one.phase}
    order: list[int] = []
    for index in needs:
        if index not in order:
            order.append(index)
            if phases[index].kind == "operation":
                _append_receipts(phases, needs, index, order)
    positions = {index: position for position, index in enumerate(order)}
    lists = [one for one in statements if one.kind == "list"]  # their declarations stay first
    others = (one for one in statements if one.kind != "list")
    return lists + sorted(others, key=lambda one: positions.get(one.phase, len(order)))


def _append_receipts(phases: list[Phase], needs: dict[int, set[int]], operation: int, order: list[int]) -> None:
    """Append to `order` each receipt of an operation, with its replica's earlier phases, if their `needs` are met."""
    for receipt in needs:
        me = phases[receipt].replica
        if phases[receipt].kind == "receive" and operation in needs[receipt] and me != phases[operation].replica:
            due = [step for step in range(receipt + 1) if phases[step].replica == me and step not in order]
            if all(needs[step] <= {*order, *due} for step in due):
                order += due
