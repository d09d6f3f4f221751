"""The data classes of the registry of verdicts on the papers: rows, their evidence, and the expected outcomes."""

import re
import shlex
from dataclasses import dataclass, field

from precede.checker.support.shell import format_command
from precede.models import Model
from precede.models.catalog import CATALOG

EVIDENCE_COMMANDS = ("check", "prove", "compare", "behaviour", "minimal", "tlc", "study")
CHECK_MODES = {"--silence": "silence", "--sizes": "sizes", "--engine z3": "bounded", "--search directed": "seek"}
"""The options that make `check` another kind of evidence, each with the name of that kind."""
"""The possible first words of an evidence command. All but `behaviour` are commands of precede."""

ASPECTS = ("causal order", "delivery", "exactness", "false waits", "size bound")
"""The aspects on which a reading gets separate verdicts."""

VERDICT_QUALIFIERS = {
    "wrong as stated": "false in the words of the paper and under its own assumptions; what is true instead is told",
    "depends on the reading": "the verdict is that of the reading most favourable to the authors; another one fails",
    "not reproduced": "we did not find it, with an algorithm or a load that we had to guess",
    "possible slip in our text": "false as our text prints it; the text around it says what is meant",
}
"""The qualifiers of a verdict (`RegistryRow.sense`), with their meanings."""

OUTCOME_WORDS = (
    "holds", "violated", "incomplete", "not applicable", "proved", "refuted", "open", "same", "differs", "failed",
)  # fmt: skip
"""The possible outcomes of an engine, apart from a measured number."""

_EXPECTATION = re.compile(
    rf"(?P<verdict>{'|'.join(OUTCOME_WORDS)})(?: (?P<steps>\d+))?|(?P<figure>\d+)|(?P<unknown>.*\?)"
)


@dataclass(frozen=True)
class ExpectedOutcome:
    """An expected outcome: a verdict with the counterexample's length in `steps`, or a measured number (`figure`).

    `?` is a placeholder that matches no outcome.
    """

    verdict: str
    steps: int | None = None
    figure: int | None = None

    @property
    def text(self) -> str:
        """The notation of the registry: "violated 6", "holds" or "9"."""
        if self.figure is not None:
            return str(self.figure)
        return self.verdict if self.steps is None else f"{self.verdict} {self.steps}"


def parse_expected(text: str) -> ExpectedOutcome | None:
    """Parse an expectation such as "violated 6"; return None if the string is not one."""
    found = _EXPECTATION.fullmatch(text)
    if found is None:
        return None
    if found["unknown"]:
        return ExpectedOutcome("?")
    if found["figure"]:
        return ExpectedOutcome("measured", figure=int(found["figure"]))
    return ExpectedOutcome(found["verdict"], int(found["steps"]) if found["steps"] else None)


@dataclass(frozen=True)
class Evidence:
    """A command line, with the outcome that it must give for each named property."""

    run: str  # the command without "precede", such as "check ks --sends 3"
    expect: dict[str, ExpectedOutcome]  # by the name of the property or claim
    quick: bool = False  # it is also run under --quick
    repair: bool = False  # it shows how to fix a refuted statement, and does not decide the row
    other_reading: bool = False  # it checks the statement under another reading, and does not decide the row
    asks: dict[str, str] = field(default_factory=dict)  # a property's aspect, if its name does not imply it
    against: str | None = None  # the second problem of a `behaviour` comparison

    @property
    def engine(self) -> str:
        """The kind of evidence: one of `CHECK_MODES`, or else the first word of the command."""
        return next((kind for option, kind in CHECK_MODES.items() if option in self.run), self.run.split()[0])

    @property
    def decides(self) -> bool:
        """Whether this evidence counts towards the verdict, being about neither a repair nor another reading."""
        return not (self.repair or self.other_reading)

    @property
    def is_search(self) -> bool:
        """Whether this is a random search, for which finding nothing proves nothing."""
        return self.engine == "seek" or (self.engine == "check" and "--search random" in self.run)

    @property
    def arguments(self) -> list[str]:
        """The command's arguments, without its first word."""
        return shlex.split(self.run)[1:]

    @property
    def command(self) -> str | None:
        """The shell command that reproduces this evidence; None for `behaviour`, which exists only in the registry."""
        if self.engine == "behaviour":
            return None
        words = ["precede", *shlex.split(self.run)]
        if self.engine in ("check", "bounded", "seek"):
            words += [word for name in self.expect for word in ("--property", name)]
        return format_command(*words, *(self.expect if self.run == "prove" else ()))


def find_model(name: str) -> type[Model]:
    """Return the built-in model that a row names. "ks@oldest" is the model ks inside a wrapper."""
    return CATALOG[name.partition("@")[0]]


@dataclass(frozen=True)
class RegistryRow:
    """A claim (its id starts with C-) or a reading (such as KS-3a), with its evidence."""

    id: str
    about: str  # its model
    statement: str
    verdict: str  # the verdict that the evidence is expected to give
    evidence: tuple[Evidence, ...]
    question: str | None = None  # for a reading: the ambiguity that it resolves
    assumptions: tuple[str, ...] = ()
    why: str = ""  # explains the verdict
    restores: str = ""  # a repair that makes a refuted statement true
    tried: str = ""  # what was checked
    claimed: tuple[str, ...] | None = None  # the properties that decide it; None for those that the paper claims
    sense: str = ""  # one of `VERDICT_QUALIFIERS`, or empty
    reading: str = ""  # how we interpret the paper, if there is a choice
    compares: tuple[str, ...] = ()  # any further models that it concerns
    derivation: str = ""  # a test that derives a refutation again from the paper's pseudo-code, without precede's code

    @property
    def is_claim(self) -> bool:
        """Whether this is a statement of a paper, rather than a reading."""
        return self.id.startswith("C-")

    @property
    def is_theorem(self) -> bool:
        """Whether this is a numbered theorem of a paper, such as C-KS-T4."""
        return re.fullmatch(r"C-\w+-T\d+", self.id) is not None

    @property
    def deciding(self) -> tuple[Evidence, ...]:
        """The evidence that counts towards the verdict: all except that about a repair or another reading."""
        return tuple(evidence for evidence in self.evidence if evidence.decides)
