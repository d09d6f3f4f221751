"""Writes the report formulas that print the values in a comparison, and the part of a value that has the wrong type."""

from ..syntax_tree import CONJUNCTIONS, DISJUNCTIONS, Level, Node
from .companions import Callee, Companions
from .sites import AccessPath, Kind, Site, Sites, write_if, write_sequence

SELECTIONS = ("$FcnApply", "$RcdSelect")
ENUMERATIONS = ("$SetEnumerate", "$Tuple", "$RcdConstructor", "$Pair")
LAZY_OPERATORS = (*CONJUNCTIONS, *DISJUNCTIONS, "=>", "$Case", "$Except", "$Nop", "ENABLED", "UNCHANGED")
"""Their operands may be undefined, or may have no meaning on their own."""
TYPES = ("$SetOfFcns", "$SetOfRcds", "$CartesianProd", "SUBSET", "Seq", "Nat", "Int", "Real", "STRING", "BOOLEAN")
"""These sets are not printed: their text says more, and they may be too large to enumerate."""
SET_OPERATORS = ("\\union", "\\", "UNION", "$SetEnumerate", "$SetOfAll")
WHOLE_READERS = ("=", "/=", "Cardinality")
"""The operators for which every change of an operand matters."""
VIEWS = {("Sequences", "Head"): "Head", ("Sequences", "Len"): "Len"}
"""For these and DOMAIN, the explanation says since which step their value, not the operand's, has stayed."""
MAX_UNFOLDINGS = 2
"""Through how many definitions a value is followed."""


class ValueReports:
    """Writes reports on expressions that are not taken apart as Boolean formulas."""

    def __init__(self, companions: Companions, sites: Sites) -> None:
        self.companions, self.sites = companions, sites
        self.formulas, self.tree = companions.formulas, companions.tree
        self.tables: set[Node] = set()
        """The symbols whose values may be too long to print, such as that of a log."""

    def write_term(self, node: Node, unfoldings: int = MAX_UNFOLDINGS, kind: Kind = Kind.TERM) -> str:
        """Return the report that prints the value of an expression, and then those from which it was computed.

        `kind` is TERM if the formula reads the whole value, and else CONTEXT.
        """
        symbol, builtin = node.operator, node.builtin
        is_literal = (symbol is None and node.tag != "LetInNode") or builtin in ("TRUE", "FALSE")
        is_bound = symbol is not None and symbol.tag == "FormalParamNode" and not node.operands
        if is_literal or is_bound:
            return "TRUE"
        if self._is_type(node):
            return self.write_variables(node)
        if builtin == "'":
            return self.write_parts(node, unfoldings, kind)
        parts = self.write_parts(node, unfoldings, kind)
        if builtin in ENUMERATIONS or symbol in self.tables or self._is_selection(node) or self._name_view(node):
            return parts
        site = Site(Kind.TERM, self._label(node))
        return write_sequence(self.sites.write_print(site, self.companions.quote(node)), parts)

    def write_parts(self, node: Node, unfoldings: int = MAX_UNFOLDINGS, kind: Kind = Kind.TERM) -> str:
        """Return the report on the values from which an expression is computed; for `x[p].f`, on that part itself."""
        companions, builtin, operands = self.companions, node.builtin, node.operands
        if self._is_selection(node):
            return self._write_selection(node, unfoldings, kind)
        if view := self._name_view(node):
            value = self.write_with_path(Site(Kind.VIEW, view), companions.quote(node), operands[0])
            return write_sequence(value, self.write_term(operands[0], unfoldings, Kind.CONTEXT))
        if node.tag == "LetInNode":
            return companions.write_let(node, self.write_parts(node.body, unfoldings, kind))
        if builtin == "'":
            operand = operands[0]
            value = self.write_term(operand, unfoldings, kind)
            if value == "TRUE":  # a parameter, whose value is known only before the step
                value = self.sites.write_print(Site(Kind.TERM, companions.abridge(operand)), companions.quote(operand))
            return self.sites.write_primed(value)
        if builtin == "$IfThenElse":
            test, then, otherwise = (self.write_term(operand, unfoldings, kind) for operand in operands)
            return write_sequence(test, write_if(companions.quote(operands[0]), then, otherwise))
        if builtin in LAZY_OPERATORS or node.find("boundSymbols") is not None:
            return self.write_variables(node)
        kinds = self._list_kinds(node, kind)
        reports = [self.write_term(operand, unfoldings, one) for operand, one in zip(operands, kinds, strict=True)]
        symbol, callee = self.formulas.symbol_of(node), companions.find_callee(node)
        if callee and unfoldings and callee.body.level >= Level.STATE:
            rest = unfoldings - 1
            reports.append(
                companions.write_call(callee, (rest, kind), lambda body, _: self._write_body(callee, body, rest, kind))
            )
        elif symbol is not None:
            reports += map(self.write_variables, self.formulas.meanings(symbol))
        return write_sequence(*reports)

    def write_parameter(self, node: Node) -> str:
        """Return the report on a parameter or a quantified variable; none for any other expression."""
        if node.operator is None or node.operator.tag != "FormalParamNode" or node.operands:
            return "TRUE"
        return self.sites.write_print(Site(Kind.TERM, node.operator.name), self.companions.quote(node))

    def write_changes(self, node: Node) -> str:
        """Return the report on the old and the new value of an expression, or of the items of a tuple, that change."""
        if node.builtin == "$Tuple":
            return write_sequence(*map(self.write_changes, node.operands))
        if (callee := self.companions.find_callee(node)) and not callee.arguments:
            return self.companions.write_call(callee, "changes", lambda body, _: self.write_changes(body))
        value = self.write_term(node)
        report = write_sequence(value, self.sites.write_primed(value))
        return write_if(f"UNCHANGED {self.companions.quote(node)}", "TRUE", report)

    def write_variables(self, node: Node) -> str:
        """Return the report that names the variables which an expression may read."""
        variables = self.formulas.list_variables(node)
        return write_sequence(*(self.sites.write_print(Site(Kind.VARIABLE, one)) for one in variables))

    def write_arguments(self, callee: Callee) -> str:
        """Return the report on the parameters of a call, except those that just pass on a bound variable's name."""
        reports = []
        for parameter, argument in zip(callee.definition.parameters, callee.arguments, strict=True):
            is_renamed = self.companions.abridge(argument) != parameter.name
            is_long = argument.operator in self.tables or self._is_type(argument)
            if is_renamed and argument.tag != "OpArgNode" and not is_long:
                site = Site(Kind.ARGUMENT, parameter.name)
                reports.append(self.sites.write_print(site, self.companions.quote(argument)))
            if argument.level >= Level.STATE:
                reports.append(self.write_parts(argument, kind=Kind.CONTEXT))
        return write_sequence(*reports)

    def write_with_path(self, site: Site, value: str, node: Node) -> str:
        """Return the report that prints a value at a print site whose access path is the expression `node`."""
        base, selections = self._split_path(node)
        keys, selectors = [], []
        for selection in selections:
            if selection.builtin == "$RcdSelect":
                name = selection.operands[1].findtext("StringValue")
                keys.append(f'"{name}"')
                selectors.append(f".{name}")
                continue
            key = selection.operands[1]
            is_tuple = key.builtin == "$Tuple"  # that of f[a, b] has no text of its own
            form, parts = ("<<{}>>", key.operands) if is_tuple else ("{}", [key])
            keys.append(form.format(", ".join(map(self.companions.quote, parts))))
            selectors.append(f"[{form.format(', '.join(map(self.companions.abridge, parts)))}]")
        plain = self._skip_prime(base)
        path = AccessPath(self._label(base), tuple(selectors), self.find_variable(plain), plain is not base)
        return write_sequence(
            self.sites.write_print(Site(Kind.KEYS), f"<<{', '.join(keys)}>>"),
            self.sites.write_print(site._replace(path=path), value),
        )

    def write_non_member(self, node: Node) -> str:
        """Return the report on the part of x that is to blame for a false `x \\in S` or `x \\subseteq S`."""
        left, right = node.operands
        write = self._write_stray_member if node.builtin == "\\subseteq" else self._write_mismatch
        value = self.companions.quote(left)
        return write_sequence(self.write_with_path(Site(Kind.TYPED), "0", left), write(right, value))

    def write_lookup(self, node: Node, value: str) -> str:
        """Return the report on whether a set in a variable has a value; none for any other set."""
        return self.write_with_path(Site(Kind.MEMBERSHIP), value, node) if self._is_in_variable(node) else "TRUE"

    def _write_mismatch(self, expected: Node, value: str) -> str:
        """Follow a value that is not in the set `expected` into its first entry, field or member that is wrong."""
        companions, operands = self.companions, expected.operands
        whole = self.sites.write_print(Site(Kind.NON_MEMBER, companions.abridge(expected)), value)
        if self._is_type(expected) and (callee := companions.find_callee(expected)):
            return write_sequence(whole, companions.write_call(callee, "type", self._write_mismatch, value))
        operator, key = self._name_operator(expected), companions.make_name()
        if operator == "SUBSET":
            return self._write_stray_member(operands[0], value)
        if operator in ("$SetOfFcns", "Seq"):
            search = f"\\E {key} \\in DOMAIN {value} : {self._write_entry(operands[-1], value, key, Kind.INDEX)}"
            if operator == "Seq":
                return write_if(search, "TRUE", whole)
            domain = self.sites.write_print(Site(Kind.DOMAIN, companions.abridge(operands[0])), f"DOMAIN {value}")
            return write_if(f"DOMAIN {value} = {companions.quote(operands[0])}", write_if(search, "TRUE"), domain)
        if operator == "$SetOfRcds":
            fields = {f'"{name.findtext("StringValue")}"': part for name, part in (pair.operands for pair in operands)}
            search = " \\/ ".join(self._write_entry(part, value, name, Kind.FIELD) for name, part in fields.items())
            has_fields = f"DOMAIN {value} = {{{', '.join(fields)}}}"
            return write_sequence(whole, write_if(f"{has_fields} /\\ ({search})", "TRUE"))
        return write_sequence(whole, self.write_term(expected, kind=Kind.CONTEXT))

    def _write_entry(self, expected: Node, value: str, key: str, kind: Kind) -> str:
        """Return a formula that says whether `value[key]` is wrong, and if so reports on it."""
        entry = f"{value}[{key}]"
        report = write_sequence(self.sites.write_print(Site(kind), key), self._write_mismatch(expected, entry))
        return write_if(f"{entry} \\in {self.companions.quote(expected)}", "FALSE", report)

    def _write_stray_member(self, expected: Node, value: str) -> str:
        member = self.companions.make_name()
        found = self.sites.write_print(Site(Kind.STRAY_MEMBER, self.companions.abridge(expected)), member)
        report = write_sequence(found, self._write_mismatch(expected, member))
        test = f"{member} \\in {self.companions.quote(expected)}"
        return write_if(f"\\E {member} \\in {value} : {write_if(test, 'FALSE', report)}", "TRUE")

    def _write_body(self, callee: Callee, body: Node, unfoldings: int, kind: Kind) -> str:
        """Report on a definition's body. Its parameters are not shown, so no label may depend on their names."""
        report = self.write_parts(body, unfoldings, kind)
        return self.sites.write_block(Site(Kind.CALL), "0", report) if callee.arguments else report

    def _write_selection(self, node: Node, unfoldings: int, kind: Kind) -> str:
        base, selections = self._split_path(node)
        reports = [self.write_with_path(Site(kind), self.companions.quote(node), node)]
        reports += [self.write_term(selection.operands[1], unfoldings) for selection in selections]
        if not self.find_variable(self._skip_prime(base)):
            reports.append(self.write_parts(base, unfoldings, Kind.CONTEXT))
        return write_sequence(*reports)

    def _list_kinds(self, node: Node, kind: Kind) -> list[Kind]:
        """Return for each operand whether all of it is read (TERM), given that for the node itself."""
        operator, operands = self._name_operator(node), node.operands
        if operator in ("\\in", "\\notin"):  # of a value that has the wrong type, the wrong part is reported
            return [Kind.CONTEXT if self._is_type(operands[1]) else Kind.TERM, Kind.CONTEXT]
        if operator in ENUMERATIONS:
            return [kind] * len(operands)
        if operator in ("\\union", "\\intersect", "\\", "\\subseteq"):
            return [kind if one.builtin in SELECTIONS else Kind.CONTEXT for one in operands]
        return [Kind.TERM if operator in WHOLE_READERS else Kind.CONTEXT] * len(operands)

    def _name_view(self, node: Node) -> str:
        """Return the operator, if a node is Head, Len or DOMAIN of a part of a variable; else ""."""
        view = "DOMAIN" if node.builtin == "DOMAIN" else VIEWS.get(self.formulas.origin(node), "")
        return view if view and node.operands and self._is_in_variable(node.operands[0]) else ""

    def _is_in_variable(self, node: Node) -> bool:
        return bool(self.find_variable(self._skip_prime(self._split_path(node)[0])))

    def _skip_prime(self, node: Node) -> Node:
        return node.operands[0] if node.builtin == "'" else node

    def _label(self, node: Node) -> str:
        """Return the text of a node. The variable of an instance must not pass for its namesake in the state."""
        symbol, text = node.operator, self.companions.abridge(node)
        if node.builtin == "'" and (variable := self.find_variable(node.operands[0])):
            return f"{variable}'"
        if symbol is None or not symbol.is_variable:
            return text
        return self.find_variable(node) or (f"{symbol.span.module}!{text}" if text in self.tree.variables else text)

    def _is_selection(self, node: Node) -> bool:
        return node.builtin in SELECTIONS or bool(self.find_variable(node))

    def _split_path(self, node: Node) -> tuple[Node, list[Node]]:
        """Return `x`, and the nodes `x[p]` and `x[p].f`, for `x[p].f`."""
        selections: list[Node] = []
        while node.builtin in SELECTIONS:
            selections.insert(0, node)
            node = node.operands[0]
        return node, selections

    def find_variable(self, node: Node) -> str:
        """Return the variable of the state that a node names, in every instance of its module; or ""."""
        names = set()
        for symbol in (one.operator for one in self.formulas.walk([node])):
            if symbol is None or not symbol.is_variable:
                return ""
            if self.tree.symbols.get(symbol.name) is symbol:
                names.add(symbol.name)
        return names.pop() if len(names) == 1 else ""

    def _name_operator(self, node: Node) -> str:
        symbol = node.operator
        return "" if symbol is None else symbol.name

    def _is_type(self, node: Node) -> bool:
        """Return whether an expression is one of `TYPES`, or is made of them."""
        operator = self._name_operator(node)
        if operator in SET_OPERATORS:
            return any(map(self._is_type, node.operands))
        if operator == "$SubsetOf" and node.level is Level.CONSTANT:
            return self._is_type(node.findall("boundSymbols/bound/*")[-1])
        if node.tag == "LetInNode":
            return self._is_type(node.body)
        callee = self.companions.find_callee(node)
        return operator in TYPES or (callee is not None and self._is_type(callee.body))
