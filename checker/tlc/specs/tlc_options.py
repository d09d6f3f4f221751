"""Reads the options of TLC's own command line, and of Java's: `java -Xmx4g tlc2.TLC -config MC.cfg -deadlock MC`.

Each is mapped to an option of precede (`translate_option`), or passed on (`PassedOptions`), or refused. The lists
follow `handleParameters` of the class tlc2.TLC, in the builds of January 2020 and April 2026.
"""

import os
import random
import re
from collections import deque
from collections.abc import Callable, Iterable
from pathlib import Path

from precede.checker.support.errors import UsageError
from precede.checker.support.java import Jar
from precede.checker.support.output_kinds import TLC_FILE
from precede.checker.support.outputs import Output
from ..common.process import UNLIMITED_WALKS, Simulation

VALUE_COUNTS = {
    **dict.fromkeys(("-cleanup", "-continue", "-deadlock", "-debug", "-debugger", "-difftrace", "-generate"), 0),
    **dict.fromkeys(("-generateSpecTE", "-gzip", "-help", "-modelcheck", "-noGenerateSpecTE", "-noTE", "-noTEBin"), 0),
    **dict.fromkeys(("-noGenerateSpecTEBin", "-nowarning", "-simulate", "-terse", "-tool", "-view"), 0),
    **dict.fromkeys(("-aril", "-checkpoint", "-config", "-coverage", "-depth", "-dfid", "-dump", "-fp", "-fpbits"), 1),
    **dict.fromkeys(("-fpmem", "-inv", "-invlevel", "-lncheck", "-maxSetSize", "-messagesAsErrors", "-metadir"), 1),
    **dict.fromkeys(("-postCondition", "-recover", "-seed", "-suppressMessages", "-teSpecOutDir", "-userFile"), 1),
    **dict.fromkeys(("-workers", "-cp", "-classpath", "-jar"), 1),
    **dict.fromkeys(("-dumpTrace", "-loadTrace"), 2),
}
"""How many words follow each option, at least. The last three with one are Java's."""
SPELLINGS = {name.lower(): name for name in VALUE_COUNTS}
WALKS = ("-simulate", "-generate")
OPTIONAL_VALUES = {**dict.fromkeys(WALKS, "num=|file=|stats=|^sched="), "-generateSpecTE": "^nomonolith$"}
JAVA_OPTION = re.compile(r"-[DX].+|-(?:[ed]s?a|(?:en|dis)ableassertions|server|verbose|javaagent|agentlib)(?::.*)?")
WITHOUT_EFFECT = ("-modelcheck", "-difftrace", "-noGenerateSpecTE", "-noTE", "-noGenerateSpecTEBin", "-noTEBin")
"""They ask for what precede does anyway."""
LAYOUTS = ("-tool", "-terse", "-view")
"""They change how TLC prints, and precede must read whole states."""
WITH_PATH = ("-dump", "-dumpTrace", "-loadTrace", "-metadir", "-recover", "-teSpecOutDir", "-userFile")
ONLY_ONCE = (*WITH_PATH, "-checkpoint", "-cleanup", "-generateSpecTE")
"""A second search must not overwrite the files of the first, nor use its checkpoint."""
LEVEL_INVARIANT = 'LET T_ == INSTANCE TLC N_ == INSTANCE Naturals IN N_!<(T_!TLCGet("level"), {})'


def is_tlc_option(word: str) -> bool:
    """Return whether a word that is no option of precede is for TLC or Java. TLC's may also have two dashes."""
    return word[1:].partition("=")[0].lower() in SPELLINGS if word.startswith("--") else bool(re.match("-.", word))


def read_option(words: deque[str], names_module: Callable[[str], bool] = lambda word: False) -> list[str]:
    """Remove the first option and its values from `words`, and return them. Raises UsageError if a value is missing.

    An unknown option gets all words up to the next option or the name of the module.
    """
    name = words.popleft()
    if name.startswith("--"):
        name, *attached = name[1:].split("=", 1)
        words.extendleft(attached)
    name = SPELLINGS.get(name.lower(), name)
    if name not in VALUE_COUNTS:
        option = [name]
        while words and not (JAVA_OPTION.fullmatch(name) or words[0].startswith("-") or names_module(words[0])):
            option.append(words.popleft())
        return option
    count = VALUE_COUNTS[name]
    if name == "-dump" and len(words) > 1 and words[0].startswith("dot"):
        count = 2
    elif name in OPTIONAL_VALUES and words and re.search(OPTIONAL_VALUES[name], words[0]):
        count = 1
    if len(words) < count:
        raise UsageError(f"{name} needs {'a value' if count == 1 else 'a format and a file'}")
    return [name, *(words.popleft() for _ in range(count))]


def translate_option(name: str, *values: str) -> list[str] | None:
    """Return the arguments of `precede tlc` that mean the same as an option of TLC or Java; None if there are none."""
    if name in ("-config", "-workers"):
        return [f"-{name}={values[0].lower() if name == '-workers' else values[0]}"]
    if name in ("-cp", "-classpath", "-jar") or name.startswith("-DTLA-Library="):
        paths = (values[0] if values else name.partition("=")[2]).split(os.pathsep)
        if name == "-jar":
            tlc: str | None = paths[0]
        else:
            tlc = next((path for path in paths if Jar(Path(path)).has_tlc), None)
        arguments = []
        for path in paths:
            if path == tlc:
                arguments.append(f"--jar={path}")
            elif os.path.exists(path):  # Java and TLC skip an entry that does not exist
                arguments.append(f"--library={path}")
        return arguments
    return {"-deadlock": ["--no-deadlock"], "-coverage": ["--coverage"], "-help": ["--help"]}.get(name)


class PassedOptions:
    """The options that precede has none of its own for, sorted by the runs of TLC that get them. Raises UsageError.

    `java` and `always` are for every run, `search` for the user's search and its repetitions, and `once` for the first
    search alone. Paths are made absolute, since TLC runs in a temporary folder.
    """

    def __init__(self, words: Iterable[str] = ()) -> None:
        self.java: list[str] = []
        self.always: list[str] = []
        self.search: list[str] = []
        self.once: list[str] = []
        self.invariants: list[str] = []
        """Expressions to check besides the invariants of the configuration."""
        self.given: dict[str, list[str]] = {}
        """The values of each option, as it was last given."""
        pending = deque(words)
        while pending:
            self._add(*read_option(pending))
        if self.keeps_checkpoints and "-fp" not in self.given:
            self.once += ["-fp", "0"]  # TLC draws its fingerprint function, and a checkpoint is good for only one
        if self.keeps_checkpoints and not self.given.keys() & {"-metadir", "-recover"}:
            self.once += ["-metadir", os.path.abspath("states")]
        if "-teSpecOutDir" in self.given:
            self.once.append("-generateSpecTE")  # the default, except with -tool

    def _add(self, name: str, *given: str) -> None:
        values = self.given[name] = [*given]
        if name == "-debugger":
            raise UsageError("-debugger: TLC would stop in a temporary copy of the modules; start TLC itself for that")
        if not name.startswith("-") or translate_option(name, *values) is not None:
            raise UsageError(f"tlc_options: give {name} with a keyword of its own")
        if name == "-recover" and not os.path.isdir(values[0]):
            raise UsageError(f"-recover {values[0]}: there is no such folder")
        if name in WITH_PATH and not values[-1].startswith(("${metadir}", "class,")):
            values = [*values[:-1], os.path.abspath(values[-1])]
        if JAVA_OPTION.fullmatch(name):
            self.java.append(name)
        elif name in ("-inv", "-invlevel"):
            self.invariants.append(values[0] if name == "-inv" else LEVEL_INVARIANT.format(self._read_number(name)))
        elif name in WALKS:
            files = [re.sub("(?<=file=)[^,]+", lambda file: os.path.abspath(file[0]), value) for value in values]
            self.once += [name, *files]
            self.search += [
                name,
                *filter(None, (re.sub("(?:^|,)file=[^,]*", "", value).strip(",") for value in values)),
            ]
        elif name == "-maxSetSize":
            self.always += [name, *values]
        elif name in ONLY_ONCE and name != "-loadTrace":
            self.once += [name, *values]
        elif name not in (*WITHOUT_EFFECT, *LAYOUTS, "-nowarning", "-suppressMessages"):  # see `hides_warning`
            self.search += [name, *values]

    def list_outputs(self, spec_folder: Path) -> list[Output]:
        """Return the files that TLC writes for these options, as far as their names are known beforehand."""
        outputs = []
        for name in self.given.keys() & {"-dump", "-dumpTrace", "-userFile"}:
            *formats, file = self.given[name]
            ending = "" if name != "-dump" else ".dot" if formats else ".dump"
            if not file.startswith(("${metadir}", "class,")):
                outputs.append(Output(name, Path(file.removesuffix(ending) + ending), TLC_FILE))
        if "-generateSpecTE" in self.once:
            outputs += [
                Output("-generateSpecTE", spec_folder / name, TLC_FILE) for name in ("SpecTE.tla", "SpecTE.cfg")
            ]
        return [output for output in outputs if output.path.is_file()]

    def _read_number(self, name: str, default: int = 0) -> int:
        text = self.given[name][0] if name in self.given else str(default)
        if not re.fullmatch(r"-?[0-9]{1,19}", text):
            raise UsageError(f"{name} {text}: give an integer")
        return int(text)

    @property
    def keeps_checkpoints(self) -> bool:
        """Whether TLC keeps its files in a folder of the user's, with checkpoints from which a search can go on."""
        return bool(self.given.keys() & {"-metadir", "-recover"}) or self._read_number("-checkpoint") > 0

    def find_simulation(self) -> Simulation | None:
        """Return the random walks that -simulate or -generate ask for, with TLC's defaults; or None."""
        if not self.given.keys() & WALKS:
            return None
        walks = re.search(r"num=([0-9]{1,18})\b", " ".join(word for name in WALKS for word in self.given.get(name, ())))
        depth, seed = self._read_number("-depth", 100), self._read_number("-seed", random.getrandbits(31))
        return Simulation(int(walks[1]) if walks else UNLIMITED_WALKS, depth, seed)

    def hides_warning(self, code: int) -> bool:
        """Return whether the user does not want to see a warning. TLC must print it, since a verdict can rest on it."""
        codes = re.findall(r"\d+", "".join(self.given.get("-suppressMessages", ())))
        return "-nowarning" in self.given or str(code) in codes

    def explain_partial_search(
        self, seconds: float, has_properties: bool, has_postcondition: bool = False
    ) -> str | None:
        """Return why a search that TLC calls complete after `seconds` need not be; or None."""
        properties = dict(option[2:].partition("=")[::2] for option in self.java if option.startswith("-D"))
        limit = properties.get("tlc2.TLC.stopAfter", "")
        if limit.isdecimal() and seconds >= int(limit):
            return f"the time of -Dtlc2.TLC.stopAfter={limit} was reached"
        if properties.get("tlc2.tool.impl.Tool.probabilistic", "").lower() == "true":
            return "with -Dtlc2.tool.impl.Tool.probabilistic, TLC takes only one of the possible steps"
        if "-loadTrace" in self.given:
            return "with -loadTrace, TLC explores only the states of that trace"
        if has_properties and [value.lower() for value in self.given.get("-lncheck", ())] == ["off"]:
            return "with -lncheck off, TLC does not check liveness"
        if has_properties and "-dfid" in self.given:
            return "with -dfid, TLC does not check liveness"
        if (has_postcondition or "-postCondition" in self.given) and "-dfid" in self.given:
            return "with -dfid, TLC does not check postconditions"
        return None

    def list_caveats(self) -> list[str]:
        """Return the clauses with which these options qualify "holds"."""
        unknown = [name for name in self.given if name not in VALUE_COUNTS and not JAVA_OPTION.fullmatch(name)]
        caveats = [f"assuming that {name}, which precede does not know, hides no state" for name in unknown]
        if "-recover" in self.given:
            caveats.append("going on from a checkpoint of the same modules and configuration")
        return caveats

    def list_notes(self) -> list[str]:
        """Return a note for each option that was not followed."""
        return [f"{name} is ignored, since precede prints the result itself" for name in LAYOUTS if name in self.given]
