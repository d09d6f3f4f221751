"""The print statements of a report formula. Each prints a value and the number of its `Site`, which explains it."""

from enum import Enum, auto
from typing import NamedTuple

PRINTING_MODULE = r"""---- MODULE PrecedePrinting ----
LOCAL INSTANCE TLC
LOCAL INSTANCE Naturals
PrecedePrint(p_site, p_value) == PrintT(<<"precede begins", p_site, p_value, "precede ends">>)
\* Counters of the cases of a quantifier. Nested ones have different limits, so the limit selects the register.
PrecedeCount(p_limit) == TLCGet(90 + p_limit)
PrecedeReset(p_limit) == TLCSet(90 + p_limit, 0)
PrecedeAdmit(p_limit) == TLCSet(90 + p_limit, PrecedeCount(p_limit) + 1) /\ PrecedeCount(p_limit) <= p_limit
===="""


class Kind(Enum):
    """What a printed value is."""

    FORMULA = auto()
    """The Boolean value of a formula. Its causes follow, up to the matching END."""
    CASE = auto()
    """None: one of the many cases of a quantifier follows, up to the matching END."""
    CALL = auto()
    """None: values from the body of an operator with parameters follow, up to the matching END."""
    PRIMED = auto()
    """None: values in the state after the step follow, up to the matching END."""
    CHOICE = auto()
    """None: the alternatives of a false action follow, up to the matching END. Only the nearest are shown."""
    DISTANCE = auto()
    """None: a false conjunct adds the number in `text` to the distance of its alternative from the step."""
    END = auto()
    CASE_COUNT = auto()
    TRUE_CONJUNCT = auto()
    """The number of a conjunct of the invariant that is true."""
    KEYS = auto()
    """The indices and fields in the `path` of the next site."""
    BINDING = auto()
    """The value of a quantified variable. The print site's `path` is that of the set from which it comes."""
    ARGUMENT = auto()
    """The value of a parameter."""
    TERM = auto()
    """The value of a subexpression."""
    CONTEXT = auto()
    """Like TERM, but the formula may read only a part of the value."""
    VIEW = auto()
    """The result of the operator `text`, such as Len, for the value at `path`."""
    MEMBERSHIP = auto()
    """A value that the formula looks for in the set at `path`."""
    VARIABLE = auto()
    """None: the formula reads this variable, or a part of it. Its value is in the state."""
    TYPED = auto()
    """None: the value at `path` is not in its set. The kinds below lead to the part of it that is wrong."""
    INDEX = auto()
    FIELD = auto()
    STRAY_MEMBER = auto()
    """A member of that part that is not in the set `text`."""
    NON_MEMBER = auto()
    """The value of that part, which is not in the set `text`."""
    DOMAIN = auto()
    """The domain of that part, which is not the set `text`."""


class AccessPath(NamedTuple):
    """An expression such as `log[p].term`: its `base`, and the source text of the `selectors` `[p]` and `.term`.

    `variable` is the variable of the state for which the base stands, or "". `is_primed` says that it has a prime.
    """

    base: str
    selectors: tuple[str, ...] = ()
    variable: str = ""
    is_primed: bool = False


class Site(NamedTuple):
    """A print statement about the expression `text`, at `location`. A `role` is, for example, "conjunct 2 of 3"."""

    kind: Kind
    text: str = ""
    location: str = ""
    role: str = ""
    path: AccessPath | None = None


class Sites(list[Site]):
    """The print statements that have been written, by their numbers."""

    def write_print(self, site: Site, value: str = "0") -> str:
        """Return a true formula that prints the TLA+ expression `value`."""
        self.append(site)
        return f"PrecedePrint({len(self) - 1}, {value})"

    def write_block(self, site: Site, value: str, *reports: str) -> str:
        """Return a report that prints a FORMULA, a CASE or a CALL, with other reports below it."""
        return write_sequence(self.write_print(site, value), *reports, self.write_print(Site(Kind.END)))

    def write_primed(self, report: str) -> str:
        """Return a report that makes this one in the state after the step."""
        return self.write_block(Site(Kind.PRIMED), "0", f"({report})'")


def write_sequence(*reports: str) -> str:
    """Return a report that makes these in order. The bundled TLC is slow to read long lines, so each has its own."""
    return "(" + (" /\\\n".join(report for report in reports if report != "TRUE") or "TRUE") + ")"


def write_if(test: str, then: str, otherwise: str = "TRUE") -> str:
    """Return a conditional expression."""
    return f"(IF {test} THEN {then} ELSE {otherwise})"
